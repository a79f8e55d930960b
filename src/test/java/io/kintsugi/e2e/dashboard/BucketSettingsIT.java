package io.kintsugi.e2e.dashboard;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.gateway.rest.OpenApiValidator;
import io.kintsugi.gateway.rest.RestTestClient;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.openqa.selenium.By;
import org.openqa.selenium.Keys;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.CORSRule;
import software.amazon.awssdk.services.s3.model.S3Exception;

/// Tests the settings of buckets and trees in the dashboard and the REST API, against what S3
/// clients see and do.
@Tag("long")
class BucketSettingsIT extends DashboardFixture {
  private static final String BUCKETS = "/api/v1/buckets/";

  private OpenApiValidator openApi;
  private NodeS3Client s3Client;
  private S3Client s3;

  @BeforeAll
  void connectS3() {
    openApi = new OpenApiValidator(rest.get("/openapi.json").json());
    var key = admin("POST", "/api/v1/keys", json("{'user':'admin','grants':{'*':'owner'}}"));
    var credentials =
        AwsBasicCredentials.create(key.getString("access_key"), key.getString("secret_key"));
    s3Client = new NodeS3Client(node.s3Url(), StaticCredentialsProvider.create(credentials));
    s3 = s3Client.client();
  }

  @AfterAll
  void disconnectS3() {
    s3Client.close();
  }

  private static String json(String singleQuoted) {
    return singleQuoted.replace('\'', '"');
  }

  private static String policy(String effect, String principal, String action, String resource) {
    return json(
        "{'Statement':[{'Effect':'%s','Principal':{'AWS':'%s'},'Action':'s3:%s','Resource':'arn:aws:s3:::%s'}]}"
            .formatted(effect, principal, action, resource));
  }

  private String tokenOfNewUser(String user, String grants) {
    admin("POST", "/api/v1/users", json("{'name':'%s','permissions':[]}".formatted(user)));
    var body = json("{'user':'%s','grants':%s}".formatted(user, grants));
    return admin("POST", "/api/v1/tokens", body).getString("token");
  }

  /// Calls an operation below a bucket, and checks the response against the OpenAPI document.
  private RestTestClient.Response send(
      String token, String method, String bucket, String suffix, @Nullable String body) {
    var response = call(token, method, BUCKETS + bucket + suffix, body == null ? null : json(body));
    openApi.assertConforms(method, BUCKETS + "{name}" + suffix, response.status(), response.json());
    return response;
  }

  private JsonObject settings(String bucket) {
    return send(adminToken, "GET", bucket, "/settings", null).data();
  }

  private void clickOn(String selector) {
    browser.click(By.cssSelector(selector));
  }

  private void submitDialog(String label) {
    browser.click(label);
    browser.awaitAbsent("dialog");
  }

  @Test
  void ownerConfiguresBucketOverRestAndS3SeesIt() {
    var owner = tokenOfNewUser("olga", "{'olga-*':'owner','shared':'write'}");
    assertThat(send(owner, "POST", "olga-1", "", "{'object_lock':true}").status()).isEqualTo(201);
    assertThat(
            List.of(
                send(owner, "POST", "olga-1", "", "{}"),
                send(owner, "POST", "shared", "", "{}"),
                send(owner, "POST", "olga-2", "", "{'layout':{'k':1,'m':3}}"),
                send(owner, "PUT", "olga-1", "", "{'quota':{'max_objects':'none'}}"),
                send(adminToken, "POST", ".blocks", "", "{}")))
        .extracting(RestTestClient.Response::status)
        .containsExactly(409, 403, 403, 403, 400);
    var limited =
        call(adminToken, "PATCH", "/api/v1/users/olga", json("{'quota':{'max_buckets':1}}"));
    openApi.assertConforms("PATCH", "/api/v1/users/{name}", 200, limited.json());
    assertThat(send(owner, "POST", "olga-2", "", "{}").json().encode()).contains("QUOTA_EXCEEDED");

    admin("PUT", BUCKETS + "shared", "{}");
    var changes =
        Map.of(
            "/versioning", "{'status':'Enabled'}",
            "/encryption", "{'enabled':true}",
            "/object-lock", "{'enabled':true,'default_retention':{'mode':'GOVERNANCE','years':2}}",
            "/tagging", "{'tags':{'team':'a'}}",
            "/public-access-block", "{'flags':['BlockPublicPolicy']}",
            "/policy", "{'document':''}",
            "/cors", "{'rules':[{'origins':['https://a.example'],'methods':['PUT']}]}");
    changes.forEach((suffix, body) -> {
      assertThat(send(owner, "PUT", "olga-1", suffix, body).status()).as(suffix).isEqualTo(200);
      assertThat(send(owner, "PUT", "shared", suffix, body).status()).as(suffix).isEqualTo(403);
      assertThat(send(owner, "PUT", "olga-9", suffix, body).status()).as(suffix).isEqualTo(404);
    });

    assertThat(s3.getBucketAcl(b -> b.bucket("olga-1")).owner().id()).isEqualTo("olga");
    assertThat(s3.getBucketEncryption(b -> b.bucket("olga-1")).toString()).contains("AES256");
    assertThat(s3.getObjectLockConfiguration(b -> b.bucket("olga-1")).toString())
        .contains("GOVERNANCE", "Years=2");
    assertThat(s3.getBucketTagging(b -> b.bucket("olga-1")).toString()).contains("Key=team");
    assertThat(s3.getPublicAccessBlock(b -> b.bucket("olga-1")).toString())
        .contains("BlockPublicPolicy=true");
    assertThat(s3.getBucketCors(b -> b.bucket("olga-1")).toString()).contains("https://a.example");
    assertThat(send(owner, "GET", "shared", "/settings", null).data().fieldNames())
        .contains("tagging")
        .doesNotContain("policy");
    assertThat(admin("GET", "/api/v1/audit?user=olga", null).encode()).contains("putBucketCors");

    admin("PUT", BUCKETS + "olga-1", json("{'quota':{'max_objects':5}}"));
    assertThat(send(owner, "DELETE", "olga-1", "", null).status()).isEqualTo(403);
    admin("PUT", BUCKETS + "olga-1", json("{'quota':{'max_objects':'none'}}"));
    assertThat(send(owner, "DELETE", "olga-1", "", null).status()).isEqualTo(200);
  }

  @Test
  void policiesBindSettingsAsInS3() {
    admin("PUT", BUCKETS + "bound", "{}");
    admin("PUT", BUCKETS + "bound/content?key=secret", "x");
    var owner = tokenOfNewUser("paul", "{'bound':'owner'}");
    s3.putBucketPolicy(
        b -> b.bucket("bound").policy(policy("Deny", "paul", "PutBucketTagging", "bound")));
    assertThat(send(owner, "PUT", "bound", "/tagging", "{'tags':{}}").status()).isEqualTo(403);

    var manager = tokenOfNewUser("mia", "{}");
    var statements = new JsonArray();
    for (var text :
        List.of(
            policy("Allow", "mia", "PutLifecycleConfiguration", "bound"),
            policy("Deny", "mia", "DeleteObject", "bound/kept/*"))) {
      statements.addAll(new JsonObject(text).getJsonArray("Statement"));
    }
    s3.putBucketPolicy(
        b -> b.bucket("bound").policy(JsonObject.of("Statement", statements).encode()));
    var path = "/admin/policy/retention/buckets/bound";
    var rules = json("{'rules':[{'id':'r','prefix':'%s','expire_at':'2020-01-01T00:00:00Z'}]}");
    assertThat(call(manager, "PUT", path, rules.formatted("kept/")).status()).isEqualTo(403);
    var preview = call(manager, "POST", path + "/dry-run", rules.formatted("s")).data();
    assertThat(preview.getJsonObject("expired").getJsonObject("objects").getInteger("count"))
        .isOne();
    assertThat(preview.getJsonArray("examples")).isEmpty();
    assertThat(call(manager, "PUT", path, rules.formatted("tmp/")).status()).isEqualTo(200);
  }

  @Test
  void invalidSettingsAreRefusedWithTheirCause() {
    admin("PUT", BUCKETS + "strict", "{}");
    var refusals =
        List.of(
            List.of("/tagging", "{'tags':{'<b>':'x'}}", "only letters"),
            List.of("/cors", "{'rules':[{'origins':['*a*'],'methods':['GET']}]}", "wildcards"),
            List.of("/cors", "{'rules':[{'origins':['\\uffff'],'methods':['GET']}]}", "not valid"),
            List.of("/object-lock", "{'enabled':false}", "cannot be turned off"),
            List.of("/object-lock", "{'enabled':true}", "enable versioning first"),
            List.of(
                "/object-lock",
                "{'enabled':true,'default_retention':{'mode':'COMPLIANCE'}}",
                "years"),
            List.of("/policy", "{'document':'{\\n\\n,}'}", "\"line\":\"3\""));
    for (var refusal : refusals) {
      var response = send(adminToken, "PUT", "strict", refusal.get(0), refusal.get(1));
      assertThat(response.status()).as(refusal.get(1)).isIn(400, 409);
      assertThat(response.response().body()).contains(refusal.get(2));
    }
    send(adminToken, "PUT", "strict", "/public-access-block", "{'flags':['BlockPublicPolicy']}");
    var exposing =
        JsonObject.of("document", policy("Allow", "*", "GetObject", "strict/*")).encode();
    assertThat(send(adminToken, "PUT", "strict", "/policy", exposing).status()).isEqualTo(403);
  }

  @Test
  void onlyOneOfConcurrentChangesToARevisionSucceeds() {
    admin("PUT", BUCKETS + "raced", "{}");
    admin(
        "POST",
        "/api/v1/notifications/targets",
        json("{'name':'raced','url':'http://192.0.2.1/'}"));
    var notifications = "/api/v1/notifications/buckets/raced";
    // The first round creates the document, and the second replaces it.
    for (int round = 0; round < 2; round++) {
      assertOneWins(
          BUCKETS + "raced/tagging",
          settings("raced").getJsonObject("tagging"),
          "'tags':{'n':'" + round + "-%d'}");
      assertOneWins(
          notifications,
          admin("GET", notifications, null),
          "'rules':[{'id':'" + round + "-%d','target':'raced','events':['s3:ObjectCreated:*']}]");
    }
  }

  private void assertOneWins(String path, JsonObject read, String fields) {
    var body = json("{'revision':'" + read.getString("revision") + "'," + fields + "}");
    var statuses =
        IntStream.range(0, 6)
            .mapToObj(i ->
                CompletableFuture.supplyAsync(
                    () -> call(adminToken, "PUT", path, body.formatted(i)).status(),
                    Thread::startVirtualThread))
            .toList();
    assertThat(statuses.stream().map(CompletableFuture::join))
        .containsOnlyOnce(200)
        .containsOnly(200, 412);
  }

  @Test
  void bucketIsCreatedProtectedAndDeleted() {
    open("buckets");
    browser.click("Create bucket");
    browser.type("dialog [name=name]", "album");
    clickOn("dialog [name=versioning]");
    submitDialog("Create");
    admin("PUT", BUCKETS + "album/content?key=a", "old");
    admin("PUT", BUCKETS + "album/content?key=a", "new");

    open("buckets?bucket=album&settings=layout");
    browser.awaitText("#layout", "Survives 2 lost shards, but no lost disk");
    clickOn("#layout button");
    browser.awaitText(
        "dialog", "Survives 1 lost shard, but no lost disk · 1 TB takes 1.33 TB · room for");
    clickOn("dialog [value='3+1']");
    browser.click("Change layout");
    browser.assertAccessibleInBothThemes();
    assertThat(settings("album").getJsonObject("bucket").getString("layout_mode"))
        .isEqualTo("auto");
    clickOn("dialog [name=confirm_lower_protection]");
    submitDialog("Change layout");
    browser.awaitText("#layout", "3+1");

    browser.click("Protection");
    clickOn("#encryption button");
    browser.awaitText("#encryption", "Enabled");
    clickOn("#object-lock button");
    browser.select("mode", "Compliance");
    browser.type("dialog [name=period]", "3");
    clickOn("dialog [name=confirm_compliance]");
    clickOn("dialog [name=confirm]");
    submitDialog("Enable");
    browser.awaitText("#object-lock", "locked for 3 days in compliance mode");
    browser.assertAccessible();
    admin("PUT", BUCKETS + "album/content?key=0-locked", "new");

    open("buckets?bucket=album&settings=general");
    browser.click("Set quota");
    browser.type("dialog [name=max_bytes]", "2 GB", Keys.ENTER);
    browser.awaitText("#usage", "9 B of 2 GB");
    browser.assertAccessible();
    browser.click("Delete bucket");
    browser.awaitText("dialog", "2 objects and 1 old version (9 B)");
    browser.type("dialog [name=confirmation]", "album", Keys.ENTER);
    browser.awaitText("dialog", "2 versions were deleted, and 1 could not be, such as 0-locked");
    submitDialog("Cancel");

    admin("PUT", BUCKETS + "scratch", "{}");
    admin("PUT", BUCKETS + "scratch/content?key=a", "x");
    open("buckets?bucket=scratch&settings=general");
    browser.awaitText("#usage", "1 B");
    browser.click("Delete bucket");
    browser.type("dialog [name=confirmation]", "scratch", Keys.ENTER);
    browser.awaitText("#buckets", "album");
    assertThat(call(adminToken, "GET", BUCKETS + "scratch", null).status()).isEqualTo(404);
  }

  @Test
  void publicPolicyIsConfirmedMarkedAndNeverOverwrittenUnseen() {
    admin("PUT", BUCKETS + "site", "{}");
    open("buckets?bucket=site&settings=access");
    browser.click("Give access");
    browser.select("preset", "Anyone can download");
    browser.type("dialog [name=prefix]", MARKUP + "/");
    clickOn("dialog [name=confirm_public]");
    submitDialog("Give access");
    browser.awaitText("#policy", "site/" + MARKUP + "/*");
    assertThat(s3.getBucketPolicyStatus(b -> b.bucket("site")).policyStatus().isPublic()).isTrue();
    browser.assertAccessible();
    open("buckets");
    browser.awaitText("#buckets", "site Public");
    browser.assertAccessible();

    open("buckets?bucket=site&settings=access");
    browser.click("Edit as JSON");
    browser.type("dialog [name=document]", policy("Allow", "ann", "Fly", "site/*"));
    browser.click("Check and save");
    browser.awaitText("dialog", "invalid action: s3:Fly");
    var theirs = policy("Allow", "bob", "PutObject", "site/*");
    s3.putBucketPolicy(b -> b.bucket("site").policy(theirs));
    browser.type("dialog [name=document]", policy("Allow", "ann", "GetObject", "site/*"));
    browser.click("Check and save");
    browser.awaitText("dialog", "Someone else has changed the policy");
    assertThat(s3.getBucketPolicy(b -> b.bucket("site")).policy()).isEqualTo(theirs);
    submitDialog("Check and save");
    browser.awaitText("#policy", "ann");

    browser.click("Make private");
    browser.awaitText("dialog", "Make site private?");
    submitDialog("Make private");
    assertThatThrownBy(() -> s3.getBucketPolicy(b -> b.bucket("site")))
        .isInstanceOf(S3Exception.class);
    assertPageWasNotReloadedOrTakenOver();
  }

  @Test
  void newRulesJoinThoseThatClientsHaveAddedMeanwhile() {
    admin("PUT", BUCKETS + "rules", "{}");
    admin(
        "POST", "/api/v1/notifications/targets", json("{'name':'hook','url':'http://192.0.2.1/'}"));
    open("buckets?bucket=rules&settings=cors");
    browser.awaitText("#cors", "No CORS rules");
    browser.click("Add rule");
    browser.type("dialog [name=origins]", "https://mine.example");
    var theirs =
        CORSRule.builder().allowedOrigins("https://theirs.example").allowedMethods("GET").build();
    s3.putBucketCors(b -> b.bucket("rules").corsConfiguration(c -> c.corsRules(theirs)));
    submitDialog("Save");
    assertThat(s3.getBucketCors(b -> b.bucket("rules")).corsRules())
        .flatExtracting(CORSRule::allowedOrigins)
        .containsExactly("https://theirs.example", "https://mine.example");
    browser.assertAccessible();

    browser.click("Notifications");
    browser.awaitText("#notifications", "No notifications");
    browser.click("Add notification");
    browser.select("target", "hook");
    browser.type("dialog [name=suffix]", ".jpg", Keys.ENTER);
    browser.awaitText("#notifications", "*.jpg");
    assertThat(s3.getBucketNotificationConfiguration(b -> b.bucket("rules")).toString())
        .contains("hook");
    browser.assertAccessible();
  }

  @Test
  void ownerWithoutPermissionsSeesAndConfiguresOnlyTheirBuckets() {
    admin("PUT", BUCKETS + "nina-1", "{}");
    admin("PUT", BUCKETS + "not-hers", "{}");
    browser.click("Sign out");
    signInAs(tokenOfNewUser("nina", "{'nina-*':'owner'}"));
    try {
      open("buckets");
      browser.awaitText("#buckets", "nina-1");
      assertThat(textOf("#buckets")).doesNotContain("not-hers");
      browser.takeConsoleErrors();
      browser.click("Settings");
      browser.click("Add tag");
      browser.type("dialog [name=key]", "__proto__", Keys.ENTER);
      browser.awaitText("#tags", "__proto__");
      for (var tab :
          List.of("Layout", "Protection", "Lifecycle", "Access", "CORS", "Notifications")) {
        browser.click(tab);
        browser.awaitText("main [aria-current]", tab);
        browser.awaitAbsent("main .spinner-border");
      }
      assertThat(browser.takeConsoleErrors()).isEmpty();
    } finally {
      browser.click("Sign out");
      signInWithToken(browserToken.getString("token"));
      browser.driver().executeScript("window.intact = true");
    }
  }

  private void signInAs(String token) {
    browser.type("[name=token]", token, Keys.ENTER);
    browser.awaitText(".account", "nina");
  }

  @Test
  void treeIsCreatedVerifiedAndRemovedWithoutItsFiles() throws IOException {
    var file = Files.writeString(Files.createDirectory(temp.resolve("nas")).resolve("a.txt"), "a");
    var origin =
        JsonObject.of(
            "id",
            "nas",
            "origin_type",
            "local",
            "role",
            "files",
            "path",
            temp.resolve("nas").toString());
    admin("POST", "/api/v1/origins", origin.encode());
    open("buckets");
    browser.click("Create tree");
    browser.type("dialog [name=name]", "archive", Keys.ENTER);
    browser.awaitText("#trees", "archive");
    assertThat(send(adminToken, "PUT", "archive", "/encryption", "{'enabled':true}").status())
        .isEqualTo(404);
    assertThat(settings("archive").getValue("bucket")).isNull();

    open("buckets?tree=archive&settings=general");
    clickOn("#tree-options button");
    var concurrent = json("{'sources':[{'origin':'nas'}],'conflicts':'newest'}");
    admin("PUT", "/api/v1/trees/archive", concurrent);
    browser.type("dialog [name=verify]", "7d", Keys.ENTER);
    browser.awaitText("#tree-options", "Every 7d");
    assertThat(admin("GET", "/api/v1/trees/archive", null).getString("conflicts"))
        .isEqualTo("newest");
    browser.assertAccessible();

    browser.click("Verification");
    browser.awaitText("#verification", "Never verified");
    browser.click("Verify now");
    browser.awaitText("#verification", "No damage found");
    browser.assertAccessible();

    browser.click("General");
    browser.click("Remove tree");
    browser.type("dialog [name=confirmation]", "archive", Keys.ENTER);
    browser.awaitAbsent("dialog, #trees");
    assertThat(admin("GET", "/api/v1/trees", null).getJsonArray("trees")).isEmpty();
    assertThat(file).hasContent("a");
  }
}
