package io.kintsugi.e2e.dashboard;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.LoginClient;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.gateway.rest.OpenApiValidator;
import io.kintsugi.gateway.rest.RestTestClient.Response;
import io.kintsugi.tool.cli.CliResult;
import io.vertx.core.json.JsonObject;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.URLEncoder;
import java.nio.file.Files;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import java.util.zip.ZipEntry;
import java.util.zip.ZipFile;
import javax.sound.sampled.AudioFileFormat;
import javax.sound.sampled.AudioFormat;
import javax.sound.sampled.AudioInputStream;
import javax.sound.sampled.AudioSystem;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.ExtendWith;
import org.openqa.selenium.By;
import org.openqa.selenium.Keys;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.core.sync.RequestBody;

/// Tests the object browser and the REST operations behind it (F7).
@ExtendWith(NodeLogs.class)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class ObjectBrowserIT extends DashboardFixture {
  private static final String VAULT = "/api/v1/buckets/vault";
  private static final String PLAIN = "/api/v1/buckets/plain";
  private static final String TREE = "/api/v1/trees/files";
  private static final String PASSWORD = "correct horse battery";
  private static final String FUTURE = "2999-01-01T00:00:00Z";
  private static final String ONE_DAY = "{\"expires_in\":\"1d\"}";

  private OpenApiValidator openApi;
  private NodeS3Client s3;

  @BeforeAll
  void createBuckets() throws IOException {
    openApi = new OpenApiValidator(rest.get("/openapi.json").json());
    var key = admin("POST", "/api/v1/keys", "{\"grants\":{\"*\":\"owner\"}}");
    var credentials =
        AwsBasicCredentials.create(key.getString("access_key"), key.getString("secret_key"));
    s3 = new NodeS3Client(node.s3Url(), StaticCredentialsProvider.create(credentials));
    s3.client().createBucket(r -> r.bucket("vault").objectLockEnabledForBucket(true));
    admin("PUT", PLAIN, "{}");
    Files.createDirectories(temp.resolve("nas/files"));
    var path = temp.resolve("nas").toString();
    var origin = JsonObject.of("id", "nas", "origin_type", "local", "role", "files", "path", path);
    admin("POST", "/api/v1/origins", origin.encode());
    admin("PUT", TREE, json("{'sources':[{'origin':'nas','path':'files'}],'writes':true}"));
  }

  @AfterAll
  void closeClient() {
    try (var _ = s3) {}
  }

  private static String json(String singleQuoted) {
    return singleQuoted.replace('\'', '"');
  }

  private static String encode(String key) {
    return URLEncoder.encode(key, UTF_8).replace("+", "%20");
  }

  private void put(String base, String key, String content) {
    admin("PUT", base + "/content?key=" + encode(key), content);
  }

  /// Writes a version to the bucket with Object Lock, and returns its id.
  private String putVersion(String key, String content) {
    return s3.client()
        .putObject(r -> r.bucket("vault").key(key), RequestBody.fromString(content))
        .versionId();
  }

  private String read(String base, String key) {
    return call(adminToken, "GET", base + "/content?key=" + encode(key), null).response().body();
  }

  /// Expects success and a response that matches the OpenAPI document.
  private JsonObject checked(String token, String method, String path, @Nullable String body) {
    var response = call(token, method, path, body);
    assertThat(response.status()).as(response.response().body()).isEqualTo(200);
    var template =
        path.split("\\?", 2)[0].replaceFirst("^/api/v1/(buckets|trees)/\\w+", "/api/v1/$1/{name}");
    openApi.assertConforms(method, template, 200, response.json());
    return response.data();
  }

  private static List<String> column(JsonObject page, String list, String field) {
    return page.getJsonArray(list).stream()
        .map(entry -> ((JsonObject) entry).getString(field))
        .toList();
  }

  private List<String> versionsOf(String key) {
    var page = checked(adminToken, "GET", VAULT + "/versions?prefix=" + key, null);
    return column(page, "versions", "version_id");
  }

  private JsonObject createToken(String singleQuoted) {
    return admin("POST", "/api/v1/tokens", json(singleQuoted));
  }

  /// Creates a user whose only rights are these statements, and returns a token.
  private String createUser(String name, String statements) {
    var policy =
        JsonObject.of(
            "document", json("{'Version':'2012-10-17','Statement':[" + statements + "]}"));
    admin("PUT", "/api/v1/access-policies/" + name, policy.encode());
    admin("POST", "/api/v1/users", JsonObject.of("name", name).encode());
    admin("PATCH", "/api/v1/users/" + name, json("{'add_policies':['" + name + "']}"));
    return createToken("{'user':'" + name + "'}").getString("token");
  }

  private static String statement(String effect, String action, String resource, String condition) {
    return "{'Effect':'%s','Action':'s3:%s','Resource':'arn:aws:s3:::%s','Condition':{%s}}"
        .formatted(effect, action, resource, condition);
  }

  private void awaitEnded(String link) {
    await().until(() -> rest.get(link).status(), status -> status == 403);
  }

  private void select(String name) {
    var box = "[aria-label='Select " + name + "']";
    browser.awaitText(box, "");
    browser.driver().findElement(By.cssSelector(box)).click();
  }

  @Test
  @Tag("long")
  void usageAddsUpAllPagesAndShowsOnlyWhatTheCallerMayList() throws Exception {
    var base = "/api/v1/buckets/filled";
    admin("PUT", base, json("{'soft_delete':'1d'}"));
    put(base, "big/" + MARKUP + "/a", "x".repeat(70_000));
    put(base, "big/private/a", "x".repeat(1_000));
    put(base, "gone/a", "x".repeat(30_000));
    admin("DELETE", base + "/content?key=gone/a", null);
    put(base, "a/note", "x".repeat(5_000));
    // More versions than a page has, in a folder that spans two pages.
    new NodeDatabase(node.data())
        .execute(
            """
            INSERT INTO version (version_id, bucket_id, key, seq, size_bytes, etag, headers, metadata,
                                 created, segments, part_sizes, null_version, noncurrent, marker)
            SELECT gen_random_uuid(), bucket_id, 'a/note', -n, 0, '', '{}', '{}', created, 0, '{}', false, true, true
              FROM bucket, generate_series(1, 10000) n WHERE name = 'filled'
            """);
    var first = checked(adminToken, "GET", base + "/usage", null);
    assertThat(first.getJsonObject("unfinished").getString("prefix")).isEqualTo("a/");

    var usage =
        CliResult.run(
            Map.of("KINTSUGI_URL", node.httpUrl(), "KINTSUGI_TOKEN", adminToken),
            "buckets",
            "usage",
            "filled",
            "--limit",
            "2");
    assertThat(usage.out().replaceAll(" +", " "))
        .containsSubsequence(
            "big/ 71.0 kB 71.0 kB 0 B 0 B 0 B 2",
            "gone/ 30.0 kB 0 B 0 B 30.0 kB 0 B 1",
            "(other prefixes) 5.0 kB",
            "(total) 106.0 kB");

    open("buckets?bucket=filled");
    browser.click("Usage");
    browser.awaitText("#usage-state", "Counted 4 versions");
    assertThat(textOf("#usage")).containsSubsequence("big/", "gone/", "a/", "Total", "106");
    browser.assertAccessible();
    browser.click("big/");
    browser.awaitText("#usage", MARKUP);
    assertPageWasNotReloadedOrTakenOver();

    var underBig = "'StringLike':{'s3:prefix':'big/*'}";
    var limited = createUser("una", statement("Allow", "ListBucket*", "filled", underBig));
    var page = checked(limited, "GET", base + "/usage?prefix=big/", null);
    assertThat(column(page, "prefixes", "prefix")).hasSize(2);
    assertThat(page.getJsonObject("total").getMap())
        .containsEntry("total_bytes", 71_000)
        .containsEntry("retained_bytes", null)
        .containsEntry("shared_bytes", null);
    var mayList = statement("Allow", "ListBucket*", "filled", "");
    var reader = createUser("ulf", mayList);
    var rest = base + "/usage?after=" + first.getString("next");
    assertThat(column(checked(reader, "GET", rest, null), "prefixes", "prefix"))
        .containsExactly("big/", "a/");
    var hidden = "'StringLike':{'s3:prefix':'big/private/*'}";
    var denied =
        createUser("udo", mayList + "," + statement("Deny", "ListBucket", "filled", hidden));
    var currentOnly = createUser("uma", statement("Allow", "ListBucket", "filled", ""));
    assertThat(
            List.of(
                call(limited, "GET", base + "/usage", null),
                call(denied, "GET", base + "/usage?prefix=big/", null),
                call(currentOnly, "GET", base + "/usage", null),
                call(limited, "GET", rest + "&prefix=big/", null),
                call(adminToken, "GET", base + "/usage?after=1.2", null),
                call(adminToken, "GET", base + "/usage?prefix=%00", null),
                call(adminToken, "GET", "/api/v1/buckets/absent/usage", null)))
        .extracting(Response::status)
        .containsExactly(403, 403, 403, 400, 400, 400, 404);
    new NodeDatabase(node.data()).execute("DELETE FROM version WHERE seq < 0");
  }

  @Test
  void folderAndSelectionMoveWithoutOverwritingUnasked() {
    Stream.of("mv/a/1", "mv/a/2", "mv/b/2", "mv/note").forEach(key -> put(PLAIN, key, key));
    open("buckets?bucket=plain&prefix=mv/");
    browser.awaitText("#objects", "note");

    browser.click("Rename");
    browser.type("dialog [name=target]", "mv/a/in");
    browser.click("Move");
    browser.awaitText("dialog", "inside a folder that is moved");
    browser.type("dialog [name=target]", "mv/b");
    browser.assertAccessible();
    browser.click("Move");
    browser.awaitText("dialog", "1 left in place");
    assertThat(textOf("dialog")).contains("Moved 1 object", "mv/a/2", "exists");
    assertThat(List.of("mv/b/1", "mv/a/2", "mv/b/2"))
        .map(key -> read(PLAIN, key))
        .containsExactly("mv/a/1", "mv/a/2", "mv/b/2");
    browser.click("Close");

    put(PLAIN, "mv/b/note", "old");
    select("note");
    browser.click("Move selected");
    browser.type("dialog [name=target]", "mv/b/");
    browser.click(By.cssSelector("dialog [name=overwrite]"));
    browser.click("Move");
    browser.awaitAbsent("dialog");
    browser.awaitAbsent("[aria-label='Select note']");
    assertThat(read(PLAIN, "mv/b/note")).isEqualTo("mv/note");
    browser.takeConsoleErrors();

    var started =
        call(adminToken, "POST", PLAIN + "/moves", json("{'source':'mv/a/','target':'mv/b'}"));
    var moves = "/api/v1/buckets/{name}/moves";
    openApi.assertConforms("POST", moves, 202, started.json());
    var path = PLAIN + "/moves/" + started.data().getString("id");
    await().until(() -> admin("GET", path, null).getInteger("left") == 1);
    for (var method : List.of("GET", "DELETE")) {
      openApi.assertConforms(
          method, moves + "/{id}", 200, call(adminToken, method, path, null).json());
    }
    assertThat(admin("GET", "/api/v1/audit", null).encode()).contains("/plain/mv/a/ to=mv/b/");
  }

  @Test
  void shareLinkGivesOneObjectUntilItIsReplacedOrExpires() {
    put(PLAIN, "shared.html", "<script>0123456789</script>");
    var share = PLAIN + "/share?key=shared.html";
    var link = checked(adminToken, "POST", share, ONE_DAY).getString("path");

    var response = rest.get(link);
    assertThat(response.response().body()).isEqualTo("<script>0123456789</script>");
    assertThat(response.header("content-type")).isEqualTo("application/octet-stream");
    assertThat(response.header("content-disposition")).startsWith("attachment");
    assertThat(rest.call("GET", link, null, "Range", "bytes=8-10").response().body())
        .isEqualTo("012");
    assertThat(rest.call("GET", link, null, "Range", "bytes=8-10", "If-Range", "\"old\"").status())
        .isEqualTo(200);
    var secret = link.substring(link.indexOf('=') + 1);
    assertThat(
            List.of(
                rest.get(link + "&key=other"),
                rest.get(link + "&as=application/pdf"),
                rest.get(link.substring(0, link.length() - 4)),
                call(secret, "GET", "/api/v1/session", null),
                call(adminToken, "POST", share, json("{'expires_in':'7d1s'}")),
                call(adminToken, "POST", PLAIN + "/share?key=missing", ONE_DAY)))
        .extracting(Response::status)
        .containsExactly(400, 400, 403, 401, 400, 404);
    assertThat(admin("GET", "/api/v1/audit", null).encode())
        .contains("plain/shared.html expires_at=")
        .doesNotContain(secret);

    awaitEnded(admin("POST", share, json("{'expires_in':'1s'}")).getString("path"));
    assertThat(rest.get(link).status()).isEqualTo(200);
    put(PLAIN, "shared.html", "not shared");
    assertThat(rest.call("HEAD", link, null).status()).isEqualTo(403);
    assertThat(rest.call("GET", link, null, "Accept", "text/html").response().body())
        .startsWith("This link has expired");
  }

  @Test
  void selectionIsDownloadedAsAnArchiveWithTheRightsOfEachObject() throws IOException {
    Stream.of("zip/a,b", "zip/in/../x", "zip/in/secret", "zip/other")
        .forEach(key -> put(PLAIN, key, key.repeat(50_000)));
    open("buckets?bucket=plain&prefix=zip/");
    select("a,b");
    select("in/");
    browser.click("Download selected");
    var file = temp.resolve("downloads/zip.zip");
    await().until(() -> Files.exists(file) && Files.size(file) > 0);
    try (var zip = new ZipFile(file.toFile())) {
      assertThat(zip.stream().map(ZipEntry::getName))
          .containsExactly("in/__/x", "in/secret", "a,b", "renamed-keys.json");
      assertThat(zip.getInputStream(zip.getEntry("a,b"))).hasContent("zip/a,b".repeat(50_000));
    }

    var allowed = statement("Allow", "*", "plain*", "");
    var token = createUser("zoe", allowed + "," + statement("Deny", "*", "plain/*secret", ""));
    assertThat(call(token, "GET", PLAIN + "/archive?prefix=zip/", null).status()).isEqualTo(403);
    assertThat(call(token, "GET", PLAIN + "/archive?entry=zip/other", null).status())
        .isEqualTo(200);
    assertThat(call(token, "GET", PLAIN + "/archive?prefix=no/", null).status()).isEqualTo(404);
  }

  @Test
  void folderOfATreeIsDownloadedAsAnArchive() throws IOException {
    Stream.of("album/a", "album/in/b", "albums").forEach(key -> put(TREE, key, key));
    open("buckets?tree=files");
    select("album/");
    browser.click("Download selected");
    var file = temp.resolve("downloads/files.zip");
    await().until(() -> Files.exists(file) && Files.size(file) > 0);
    try (var zip = new ZipFile(file.toFile())) {
      assertThat(zip.stream().map(ZipEntry::getName)).containsExactly("album/a", "album/in/b");
      assertThat(zip.getInputStream(zip.getEntry("album/in/b"))).hasContent("album/in/b");
    }
  }

  @Test
  void shareLinkOfATreeNeverGivesALaterFileOfTheSameName() {
    put(TREE, "report", "public");
    var link = admin("POST", TREE + "/share?key=report", ONE_DAY).getString("path");
    assertThat(rest.get(link).response().body()).isEqualTo("public");

    admin("DELETE", TREE + "/content?key=report", null);
    put(TREE, "report", "secret");

    assertThat(rest.get(link).status()).isEqualTo(403);
    assertThat(rest.call("HEAD", link, null).status()).isEqualTo(403);
  }

  @Test
  void shareLinkEndsWithTheCredentialOrTheRightOfItsCreator() {
    put(PLAIN, "lent", "content");
    put(TREE, "lent", "in a tree");
    var token = createToken("{'grants':{'files':'read'}}");
    var ofToken =
        checked(token.getString("token"), "POST", TREE + "/share?key=lent", ONE_DAY)
            .getString("path");
    var annsToken = createUser("ann", statement("Allow", "GetObject", "plain/lent", ""));
    var ofAnnsToken =
        checked(annsToken, "POST", PLAIN + "/share?key=lent", ONE_DAY).getString("path");
    var password = JsonObject.of("password", PASSWORD).encode();
    admin("PUT", "/api/v1/users/ann/password", password);
    var logins = new LoginClient(node);
    var session = LoginClient.Session.of(logins.signIn("ann", PASSWORD));
    var ofPassword =
        logins
            .call(session, "POST", PLAIN + "/share?key=lent", new JsonObject(ONE_DAY))
            .data()
            .getString("path");
    logins.call(session, "DELETE", "/api/v1/session", null);
    assertThat(
            Stream.of(ofToken, ofAnnsToken, ofPassword)
                .map(each -> rest.get(each).response().body()))
        .containsExactly("in a tree", "content", "content");

    admin("DELETE", "/api/v1/tokens/" + token.getString("id"), null);
    awaitEnded(ofToken);
    admin("PUT", "/api/v1/users/ann/password", password);
    awaitEnded(ofPassword);
    admin("PATCH", "/api/v1/users/ann", json("{'disabled':true}"));
    awaitEnded(ofAnnsToken);
    admin("PATCH", "/api/v1/users/ann", json("{'disabled':false}"));
    var afterEnabling =
        checked(annsToken, "POST", PLAIN + "/share?key=lent", ONE_DAY).getString("path");
    await().until(() -> rest.get(afterEnabling).status(), status -> status == 200);
    assertThat(rest.get(ofAnnsToken).status()).isEqualTo(403);
    admin("PATCH", "/api/v1/users/ann", json("{'remove_policies':['ann']}"));
    awaitEnded(afterEnabling);
  }

  @Test
  void longestKeysCanBeListedAndShared() {
    var key = "\u0001".repeat(1_024);
    put(PLAIN, key, "long");
    admin("GET", PLAIN + "/objects?prefix=" + encode(key) + "&after=" + encode(key), null);
    var link = admin("POST", PLAIN + "/share?key=" + encode(key), ONE_DAY).getString("path");
    assertThat(rest.get(link).response().body()).isEqualTo("long");
    admin("DELETE", PLAIN + "/content?key=" + encode(key), null);
  }

  @Test
  void latestVersionsFillAPageHoweverLongTheirHistories() {
    Stream.of("a", "a", "a", "a", "b", "c", "d").forEach(name -> putVersion("latest/" + name, "x"));
    admin("DELETE", VAULT + "/content?key=latest/b", null);
    var listing = VAULT + "/versions?prefix=latest/&latest=true&limit=3";

    var page = checked(adminToken, "GET", listing, null);

    assertThat(column(page, "versions", "key")).containsExactly("latest/a", "latest/b", "latest/c");
    var last = checked(adminToken, "GET", listing + "&after=" + page.getString("next"), null);
    assertThat(column(last, "versions", "key")).containsExactly("latest/d");
  }

  @Test
  void restoreKeepsHistoryEncryptionAndTags() {
    var first =
        s3.client()
            .putObject(
                r ->
                    r.bucket("vault")
                        .key("kept")
                        .tagging("team=blue")
                        .metadata(Map.of("author", "ann"))
                        .serverSideEncryption("AES256"),
                RequestBody.fromString("first"))
            .versionId();
    var second = putVersion("kept", "second");

    var restored =
        checked(adminToken, "POST", VAULT + "/object/restore?key=kept&version_id=" + first, null);

    assertThat(versionsOf("kept")).containsExactly(restored.getString("version_id"), second, first);
    assertThat(read(VAULT, "kept")).isEqualTo("first");
    var details = checked(adminToken, "GET", VAULT + "/object?key=kept", null);
    assertThat(details.getString("encryption")).isEqualTo("SSE-S3");
    assertThat(details.getJsonObject("tags")).isEqualTo(JsonObject.of("team", "blue"));
    assertThat(details.getJsonObject("metadata")).isEqualTo(JsonObject.of("author", "ann"));
    // Without versioning the copy would overwrite the version that has no id.
    put(PLAIN, "kept", "only");
    var overwrite = PLAIN + "/object/restore?key=kept&version_id=null";
    assertThat(call(adminToken, "POST", overwrite, null).status()).isEqualTo(409);
  }

  @Test
  void versionsTagsAndLocksEachNeedTheirOwnAction() {
    var version = "?key=own&version_id=" + putVersion("own", "x");
    var token =
        createUser(
            "bob",
            String.join(
                ",",
                statement("Allow", "ListBucket", "vault", ""),
                statement("Allow", "GetObject", "vault/*", ""),
                statement("Allow", "PutObject", "vault/*", ""),
                statement("Allow", "DeleteObject", "vault/*", ""),
                statement(
                    "Allow",
                    "PutObjectTagging",
                    "vault/*",
                    "'StringEquals':{'s3:RequestObjectTag/a':'b'}"),
                statement(
                    "Allow",
                    "PutObjectRetention",
                    "vault/*",
                    "'StringEquals':{'s3:object-lock-mode':'GOVERNANCE'}")));
    var retention = "{'mode':'%s','until':'" + FUTURE + "'}";

    assertThat(
            List.of(
                call(token, "GET", VAULT + "/versions", null),
                call(token, "GET", VAULT + "/content" + version, null),
                call(token, "GET", VAULT + "/object" + version, null),
                call(token, "GET", VAULT + "/shards" + version, null),
                call(token, "POST", VAULT + "/share" + version, ONE_DAY),
                call(token, "POST", VAULT + "/object/restore" + version, null),
                call(token, "DELETE", VAULT + "/content" + version, null),
                call(token, "PUT", VAULT + "/object/tags" + version, json("{'tags':{'a':'b'}}")),
                call(token, "PUT", VAULT + "/object/tags?key=own", json("{'tags':{'a':'c'}}")),
                call(token, "PUT", VAULT + "/object/legal-hold?key=own", json("{'enabled':true}")),
                call(
                    token,
                    "PUT",
                    VAULT + "/object/retention?key=own",
                    json(retention.formatted("COMPLIANCE")))))
        .extracting(Response::status)
        .containsOnly(403);
    checked(token, "PUT", VAULT + "/object/tags?key=own", json("{'tags':{'a':'b'}}"));
    checked(
        token, "PUT", VAULT + "/object/retention?key=own", json(retention.formatted("GOVERNANCE")));
    assertThat(checked(token, "GET", VAULT + "/object?key=own", null).fieldNames())
        .doesNotContain("tags", "retention", "legal_hold");
  }

  @Test
  void onlyAnOwnerWhoAsksBypassesGovernance() {
    var id = putVersion("locked", "x");
    var version = "?key=locked&version_id=" + id;
    var bypass = "&bypass_governance=true";
    var writer = createToken("{'grants':{'vault':'write'}}").getString("token");
    var owner = createToken("{'grants':{'vault':'owner'}}").getString("token");
    var retention = VAULT + "/object/retention" + version;
    var governance = "{'mode':'GOVERNANCE','until':'%s'}";
    checked(writer, "PUT", retention, json(governance.formatted(FUTURE)));
    var batch = json("{'objects':[{'key':'locked','version_id':'" + id + "'}]}");

    assertThat(
            List.of(
                call(writer, "DELETE", retention + bypass, null),
                call(writer, "DELETE", VAULT + "/content" + version + bypass, null),
                call(owner, "DELETE", retention, null),
                call(owner, "DELETE", VAULT + "/content" + version, null)))
        .extracting(Response::status)
        .containsOnly(403);
    assertThat(
            List.of(
                call(owner, "PUT", retention, json(governance.formatted("2001-01-01T00:00:00Z"))),
                call(owner, "PUT", retention, json(governance.formatted("soon"))),
                call(owner, "PUT", VAULT + "/object/tags" + version, json("{'tags':{'<':''}}")),
                call(owner, "GET", VAULT + "/object?key=locked&version_id=%00", null),
                call(owner, "GET", VAULT + "/content" + version + "&as=text/html", null),
                call(owner, "POST", VAULT + "/delete", json("{'objects':[{'key':'\\u0000'}]}"))))
        .extracting(Response::status)
        .containsOnly(400);
    var bypassAll = VAULT + "/delete?bypass_governance=true";
    assertThat(column(checked(writer, "POST", bypassAll, batch), "refused", "code"))
        .containsExactly("FORBIDDEN");
    checked(owner, "POST", bypassAll, batch);
    assertThat(versionsOf("locked")).isEmpty();
  }

  @Test
  void bucketPolicyMakesABucketOneOfTheUsersOwn() {
    var token = createUser("cleo", statement("Allow", "ListAllMyBuckets", "*", ""));
    assertThat(checked(token, "GET", "/api/v1/session/buckets", null).getJsonArray("buckets"))
        .isEmpty();
    assertThat(call(token, "GET", TREE + "/rights", null).status()).isEqualTo(403);
    assertThat(call(token, "GET", "/api/v1/trees/missing/rights", null).status()).isEqualTo(403);
    var policy =
        "{'Statement':[{'Effect':'Allow','Principal':{'AWS':'cleo'},'Action':'s3:ListBucket','Resource':'arn:aws:s3:::files'}]}";

    s3.client().putBucketPolicy(r -> r.bucket("files").policy(json(policy)));

    assertThat(column(checked(token, "GET", "/api/v1/session/buckets", null), "buckets", "name"))
        .containsExactly("files");
    assertThat(checked(token, "GET", TREE + "/rights", null).getJsonArray("actions"))
        .containsExactly("s3:ListBucket");
  }

  @Test
  @Tag("long")
  void deletedObjectIsRestoredSharedTaggedAndLocked() {
    putVersion("papers/will", "the content");
    admin("DELETE", VAULT + "/content?key=papers/will", null);
    open("buckets?bucket=vault&prefix=papers/");
    browser.awaitText("#objects", "Nothing here yet");
    browser.driver().findElement(By.name("deleted")).click();
    browser.click("Restore");
    browser.click("Share");
    browser.click("Create link");
    browser.awaitText("#share-link", node.httpUrl());
    var link = textOf("#share-link code").substring(node.httpUrl().length());
    assertThat(rest.get(link).response().body()).isEqualTo("the content");
    assertThat(versionsOf("papers/will")).hasSize(3);
    browser.click("Done");

    browser.click("will");
    browser.click("Edit tags");
    browser.type("[name=key0]", "__proto__");
    browser.type("[name=value0]", "blue", Keys.ENTER);
    browser.awaitAbsent("dialog");
    browser.click("Set retention");
    browser.click("Save");
    browser.awaitAbsent("dialog");
    browser.awaitText("#lock", "Governance, until");
    browser.awaitText("#shards li", "Verified\nLast verified");
    assertThat(textOf("#shards")).doesNotContain("never");
    assertThat(admin("GET", VAULT + "/object?key=papers/will", null).getJsonObject("tags"))
        .isEqualTo(JsonObject.of("__proto__", "blue"));
    browser.assertAccessible();

    browser.click("Delete version");
    browser.type("[name=confirmation]", "delete", Keys.ENTER);
    browser.awaitText("dialog [role=alert]", "protected by a retention");
    browser.driver().findElement(By.name("bypass")).click();
    browser.click("Delete version");
    browser.awaitText("main", "This object has been deleted");
    assertThat(versionsOf("papers/will")).hasSize(2);
    assertThat(rest.get(link).status()).isEqualTo(403);
  }

  @Test
  @Tag("long")
  void folderIsPagedSearchedAndDeletedWithOddKeys() {
    IntStream.range(10, 40).parallel().forEach(i -> put(PLAIN, "odd/f" + i, "x"));
    Stream.of("odd//a", "odd/..", "odd/x\ny", "odd/" + MARKUP)
        .forEach(key -> put(PLAIN, key, "at " + key));
    put(PLAIN, "odd/", "");
    put(PLAIN, "odd-one-out", "x");
    open("buckets?bucket=plain&prefix=odd/&size=25");
    browser.awaitText("#objects", MARKUP);
    browser.awaitText("#objects", "Folder marker");
    browser.click("Next page");
    browser.awaitText("#objects", "x\\u000ay");
    browser.click("Previous page");
    browser.awaitText("#objects", "f10");
    browser.type("[name=search]", "f29", Keys.ENTER);
    browser.click("Jump to this name");
    browser.awaitText("#objects", "f39");
    assertThat(textOf("#objects")).contains("f29").doesNotContain("f28");
    browser.click("First page");
    browser.click("/");
    browser.click("a");
    browser.awaitText("#preview", "at odd//a");

    open("buckets?bucket=plain&search=odd");
    select("odd/");
    browser.click("Delete selected");
    browser.awaitText("dialog", "This deletes 35 objects");
    browser.assertAccessible();
    browser.type("[name=confirmation]", "delete", Keys.ENTER);
    browser.awaitAbsent("dialog");
    assertThat(column(admin("GET", PLAIN + "/objects?prefix=odd", null), "objects", "key"))
        .containsExactly("odd-one-out");
    assertPageWasNotReloadedOrTakenOver();
  }

  @Test
  void hostileContentIsPreviewedWithoutRunning() throws IOException {
    var script = "<script>top.intact = false; localStorage.setItem('taken', 'over')</script>";
    put(TREE, "a.html", script + "\r\n" + "x".repeat(300_000));
    put(
        PLAIN,
        "a.svg",
        "<svg xmlns='http://www.w3.org/2000/svg' width='42' height='9'>" + script + "</svg>");
    put(PLAIN, "a.png", script);
    put(PLAIN, "a.pdf", script);
    var silence = new ByteArrayOutputStream();
    var format = new AudioFormat(8_000, 8, 1, false, false);
    var samples = new AudioInputStream(new ByteArrayInputStream(new byte[80_000]), format, 80_000);
    AudioSystem.write(samples, AudioFileFormat.Type.WAVE, silence);
    s3.put("plain", "a.wav", silence.toByteArray());

    open("buckets?tree=files&key=a.html");
    browser.awaitText("#preview", script + "\nxxx");
    browser.awaitText("#preview", "The first 200 kB of 300 kB");
    open("buckets?bucket=plain&key=a.png");
    browser.awaitText("#preview", "No preview");
    open("buckets?bucket=plain&key=a.svg");
    awaitScript("document.querySelector('#preview img')?.naturalWidth === 42");
    open("buckets?bucket=plain&key=a.wav");
    awaitScript("document.querySelector('audio')?.readyState > 0");
    awaitScript("document.querySelector('audio').seekable.end(0) === 10");
    open("buckets?bucket=plain&key=a.pdf");
    // Chromium puts its viewer into an empty document of its own making.
    var frame = "document.querySelector('#preview iframe')?.contentDocument";
    awaitScript("%s === null || %s?.contentType === 'application/pdf'".formatted(frame, frame));

    var pdf = call(adminToken, "GET", PLAIN + "/content?key=a.pdf&as=application/pdf", null);
    assertThat(pdf.header("content-type")).isEqualTo("application/pdf");
    assertThat(pdf.header("x-content-type-options")).isEqualTo("nosniff");
    assertThat(pdf.header("content-security-policy")).startsWith("sandbox; default-src 'none'");
    open("buckets?bucket=plain");
    awaitScript("localStorage.getItem('taken') === null");
    assertPageWasNotReloadedOrTakenOver();
  }

  @Test
  void deletedDataIsFoundRestoredAndPurged() {
    var base = "/api/v1/buckets/diary";
    open("buckets");
    browser.click("Create bucket");
    browser.type("dialog [name=name]", "diary");
    browser.click(By.name("soft_delete"));
    browser.click("Create");
    browser.awaitText("#buckets", "7 days");
    Stream.of("a", "a.bak", "b", "old/" + MARKUP).forEach(key -> put(base, key, "good"));
    var beforeDamage = Instant.now();
    Stream.of("b", "ransom").forEach(key -> put(base, key, "junk"));
    deleteAll(base, "a", "a.bak", "old/" + MARKUP);

    browser.click("diary");
    browser.click("History");
    browser.awaitText("#activity", "Deletes 3");
    select("a");
    browser.click("Restore selected");
    confirmRestore("Come back\n1 object\n", "1 came back");
    assertThat(keysOf(base)).containsExactly("a", "b", "ransom");

    browser.click(By.cssSelector("#activity .u-over"));
    browser.awaitText(".page-header", "As it was at");
    open("buckets?bucket=diary&history=true&at=" + beforeDamage);
    browser.awaitText("#history", "Overwritten");
    browser.assertAccessible();
    browser.click("Restore bucket");
    browser.click(By.name("remove_newer"));
    assertThat(read(base, "b")).isEqualTo("junk");
    confirmRestore("Disappear\n1 object", "2 came back, 1 changed, 1 removed");
    assertThat(read(base, "b")).isEqualTo("good");
    browser.click("Undo");
    confirmRestore("Disappear\n2 objects", "1 came back, 1 changed, 2 removed");
    assertThat(read(base, "b")).isEqualTo("junk");

    deleteAll(base, "a", "b", "ransom");
    admin("DELETE", base, null);
    admin("PUT", base, "{}");
    open("buckets");
    browser.click("Browse and restore");
    browser.awaitText(".page-header", "before it was emptied");
    browser.driver().executeScript("location.hash += arguments[0]", "&at=" + Instant.now());
    browser.awaitText("#history", "after its deletion");
    var earlier = "location.hash = location.hash.replace(/&at=.*/, arguments[0])";
    browser.driver().executeScript(earlier, "&at=" + beforeDamage);
    browser.click("old/");
    browser.awaitText("#history", MARKUP);
    browser.click("Restore folder");
    browser.awaitText("dialog", "Nothing has changed yet");
    browser.click("Restore");
    browser.awaitText("dialog .field-error", "Another bucket has this name now");
    browser.type("dialog [name=as]", "diary2");
    confirmRestore("Come back\n1 object\n", "1 came back, 0 changed");

    open("buckets?bucket=diary2&settings=protection");
    browser.click("Purge");
    browser.type("dialog [name=confirmation]", "diary2", Keys.ENTER);
    browser.awaitText("#soft-delete", "Retained now: 0 versions");
    assertThat(read(base + "2", "old/" + MARKUP)).isEqualTo("good");
    assertThat(keysOf(base)).isEmpty();
    assertPageWasNotReloadedOrTakenOver();
  }

  @Test
  @Tag("long")
  void deletedBucketComesBackWithItsOldVersionsInOneStep() {
    var base = "/api/v1/buckets/ledger";
    admin("PUT", base, json("{'soft_delete':'7d','versioning':'Enabled'}"));
    Stream.of("first", "second").forEach(content -> put(base, "a.txt", content));
    Stream.of("b.txt", "gone").forEach(key -> put(base, key, "other"));
    deleteAll(base, "gone");
    open("buckets?bucket=ledger&settings=general");
    browser.click("Delete bucket");
    browser.type("dialog [name=confirmation]", "ledger", Keys.ENTER);

    browser.click(By.xpath("//*[@id='deleted-buckets']//tr[contains(., 'ledger')]//button"));
    browser.awaitText("dialog", "before it was emptied");
    browser.awaitText("dialog", "Left behind\n0 objects");
    browser.assertAccessibleInBothThemes();
    confirmRestore("Come back\n2 objects and 2 old versions", "2 came back");

    assertThat(keysOf(base)).containsExactly("a.txt", "b.txt");
    assertThat(read(base, "a.txt")).isEqualTo("second");
    assertThat(admin("GET", base + "/versions", null).getJsonArray("versions")).hasSize(5);
  }

  @Test
  @Tag("long")
  void burstIsBrowsedPreviewedSearchedAndUndone() {
    var base = "/api/v1/buckets/notes";
    admin("POST", base, json("{'encryption':true}"));
    admin("PUT", base, json("{'soft_delete':'7d'}"));
    Stream.of("a.txt", "ab.txt", "b.txt").forEach(key -> put(base, key, "good " + key));
    put(base, "a.txt", "junk");
    deleteAll(base, "ab.txt", "b.txt");
    open("buckets?bucket=notes&history=true");

    browser.click("Browse before this");
    browser.awaitText("#history", "Overwritten");
    browser.assertAccessibleInBothThemes();
    browser.click("Preview");
    browser.awaitText("dialog #preview", "good a.txt");
    browser.click("Download");
    await()
        .untilAsserted(() -> assertThat(temp.resolve("downloads/a.txt")).hasContent("good a.txt"));
    browser.click(By.cssSelector("dialog .btn-close"));

    browser.type("#history [name=search]", "ab", Keys.ENTER);
    browser.click("Restore what the search finds");
    confirmRestore("Come back\n1 object\nChange\n0 objects", "1 came back, 0 changed");
    browser.click("Restore to just before this");
    confirmRestore("Come back\n1 object\nChange\n1 object", "1 came back, 1 changed");
    assertThat(read(base, "a.txt")).isEqualTo("good a.txt");
  }

  /// In Berlin, 02:30 on 26 October 2025 was both 00:30 and 01:30 UTC.
  @Test
  void historyTellsTheTwoOfARepeatedHourApart() throws Exception {
    var base = "/api/v1/buckets/autumn";
    admin("PUT", base, json("{'soft_delete':'7d'}"));
    Stream.of("summer", "winter").forEach(content -> put(base, "season", content));
    new NodeDatabase(node.data())
        .execute(
            """
            WITH b AS (UPDATE bucket SET created = '2025-01-01', retained_since = '2025-01-01'
                        WHERE name = 'autumn' RETURNING bucket_id),
                 r AS (UPDATE retained_version SET deleted_at = '2025-10-26 01:10Z' WHERE bucket_id = (TABLE b))
            UPDATE version SET committed = timestamptz '2025-10-26 01:10Z' - retained::int * interval '1 hour'
             WHERE bucket_id = (TABLE b)
            """);
    setTimeZone("Europe/Berlin");
    try {
      open("buckets?bucket=autumn&history=true&at=2025-10-26T01:30:00Z");
      browser.awaitText(".page-header", "26 Oct 2025, 02:30:00 CET");
      browser.awaitText("#bursts", "26 Oct 2025, 02:10:00 CET");
      browser.click("Show");
      browser.awaitText("#history", "Unchanged");

      browser.select("zone", "CEST, before the clocks went back");
      browser.click("Show");
      browser.awaitText(".page-header", "26 Oct 2025, 02:30:00 CEST");
      browser.awaitText("#history", "Overwritten");

      open("buckets?bucket=autumn&history=true&at=2024-07-01T10:00:00Z");
      browser.awaitText("#history", "1 Jul 2024, 12:00:00 CEST is outside the history");
    } finally {
      open("buckets");
      setTimeZone("");
    }
  }

  private void setTimeZone(String id) {
    browser.driver().executeCdpCommand("Emulation.setTimezoneOverride", Map.of("timezoneId", id));
  }

  private void deleteAll(String base, String... keys) {
    Stream.of(keys).forEach(key -> admin("DELETE", base + "/content?key=" + encode(key), null));
  }

  private List<String> keysOf(String base) {
    return column(admin("GET", base + "/objects", null), "objects", "key");
  }

  private void confirmRestore(String dryRun, String outcome) {
    browser.awaitText("dialog", dryRun);
    browser.click("Restore");
    browser.awaitText("#restores tbody tr", outcome);
    browser.awaitText("#restores tbody tr", "Completed");
  }

  private void awaitScript(String condition) {
    await()
        .atMost(Duration.ofSeconds(60))
        .until(() -> Boolean.TRUE.equals(browser.driver().executeScript("return " + condition)));
  }

  @Test
  @Order(Integer.MAX_VALUE)
  void userWithAPrefixSeesAndDeletesOnlyWhatThePolicyAllows() {
    Stream.of("home/dora/a", "home/dora/keep", "home/eve/a").forEach(key -> put(PLAIN, key, "x"));
    var token =
        createUser(
            "dora",
            String.join(
                ",",
                statement(
                    "Allow",
                    "ListBucket",
                    "plain",
                    "'StringLike':{'s3:prefix':'home/${aws:username}/*'}"),
                statement("Allow", "*", "plain/home/${aws:username}/*", ""),
                statement("Deny", "DeleteObject", "plain/*/keep", "")));
    assertThat(column(checked(token, "GET", "/api/v1/session/buckets", null), "buckets", "name"))
        .containsExactly("plain");
    assertThat(checked(token, "GET", PLAIN + "/rights", null).getJsonArray("actions")).isEmpty();
    var founder = createUser("fay", statement("Allow", "CreateBucket", "fay-*", ""));
    assertThat(List.of(token, founder))
        .map(each -> checked(each, "GET", "/api/v1/session/buckets", null).getBoolean("may_create"))
        .containsExactly(false, true);
    open("buckets");
    browser.click("Sign out");
    browser.type("[name=token]", token, Keys.ENTER);
    browser.awaitText("main", "plain");
    assertThat(textOf("main")).doesNotContain("vault", "files", "Create bucket");
    browser.click("plain");
    browser.awaitText("#objects", "Folders that you can open");
    browser.takeConsoleErrors();
    assertThat(textOf("main")).doesNotContain("Upload", "Settings", "eve");

    browser.click("home/dora/");
    browser.click("keep");
    browser.awaitText("#details", "home/dora/keep");
    assertThat(textOf("main")).contains("Share").doesNotContain("Delete", "Shard map");
    browser.click("dora");
    select("a");
    select("keep");
    browser.click("Delete selected");
    browser.type("[name=confirmation]", "delete", Keys.ENTER);

    browser.awaitText("dialog", "1 refused\nhome/dora/keep");
    browser.assertAccessible();
    assertThat(column(admin("GET", PLAIN + "/objects?prefix=home/", null), "objects", "key"))
        .containsExactly("home/dora/keep", "home/eve/a");
    assertThat(browser.takeConsoleErrors()).isEmpty();
  }
}
