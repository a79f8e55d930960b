package io.kintsugi.e2e.minio;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.e2e.support.BucketEvents;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.gateway.rest.OpenApiValidator;
import io.kintsugi.monitoring.alert.WebhookReceiver;
import io.kintsugi.testing.MisbehavingS3;
import io.kintsugi.testing.ScriptedS3Source;
import io.kintsugi.testing.ScriptedS3Source.Entry;
import io.kintsugi.testing.ScriptedS3Source.Fault;
import io.kintsugi.testing.ScriptedS3Source.SourceData;
import io.kintsugi.tool.cli.CliResult;
import io.kintsugi.tool.cli.connection.AdminApiClient;
import io.vertx.core.json.JsonObject;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.S3Exception;

/// Imports from a scripted source, through the CLI and the REST API (F6).
@ExtendWith(NodeLogs.class)
class ImportIT {
  private static final String IMPORTS = "/api/v1/imports";
  private static final String AWS_ID =
      "3HL4kqtJlcpXroDTDmJ+rmSpXd3dIbrHY/MTRCxf3vjVBH40Nr8X8gdRQBpUMLUo";
  private static final String LOCK =
      "<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled><Rule>"
          + "<DefaultRetention><Mode>COMPLIANCE</Mode><Days>9</Days></DefaultRetention>"
          + "</Rule></ObjectLockConfiguration>";
  private static final String LEGAL_HOLD = "x-amz-object-lock-legal-hold";
  private static final byte[] PART = NodeS3Client.randomBytes(1, 5 << 20);

  @TempDir private static Path data;
  private static RunningNode node;
  private static NodeS3Client store;
  private static ScriptedS3Source source;

  @BeforeAll
  static void start() throws Exception {
    source = new ScriptedS3Source();
    node = RunningNode.start(data);
    store = new NodeS3Client(node.s3Url());
  }

  @AfterAll
  static void stop() {
    store.close();
    node.close();
    source.close();
    assertThat(source.methods).isSubsetOf("GET", "HEAD");
    assertThat(node.outputLines()).noneMatch(line -> line.contains(ScriptedS3Source.SECRET_KEY));
  }

  private static S3Client s3() {
    return store.client();
  }

  private static String uuid() {
    return UUID.randomUUID().toString();
  }

  private static byte[] bytes(String text) {
    return text.getBytes(UTF_8);
  }

  private static CliResult cli(String command) {
    var environment =
        Map.of(
            "KINTSUGI_URL", node.httpUrl(),
            "KINTSUGI_SOURCE_ACCESS_KEY", ScriptedS3Source.ACCESS_KEY,
            "KINTSUGI_SOURCE_SECRET_KEY", ScriptedS3Source.SECRET_KEY);
    var result = CliResult.run(environment, command.split(" ", -1));
    assertThat(result.toString()).doesNotContain(ScriptedS3Source.SECRET_KEY);
    return result;
  }

  private static JsonNode run(int exitCode, String command) {
    var result = cli("--json import " + command);
    assertThat(result.code()).as("%s: %s", command, result).isEqualTo(exitCode);
    return AdminApiClient.readTree(result.out());
  }

  private static String begin(int exitCode, String bucketAndOptions) {
    return run(exitCode, "start " + source.url() + " --bucket " + bucketAndOptions)
        .path("id")
        .asText();
  }

  private static List<String> issues(JsonNode task) {
    var found = new ArrayList<String>();
    task.at("/pass/issues")
        .forEach(
            issue -> found.add(issue.path("code").asText() + " " + issue.path("key").asText("")));
    return found;
  }

  /// Lists one entry per page, which shows their order and pages by the imported ids.
  private static List<String> history(String bucket) {
    var lines = new ArrayList<String>();
    for (var page : s3().listObjectVersionsPaginator(r -> r.bucket(bucket).maxKeys(1))) {
      page.versions()
          .forEach(
              v -> lines.add(v.key() + " " + v.versionId() + " " + v.lastModified() + v.eTag()));
      page.deleteMarkers()
          .forEach(m -> lines.add(m.key() + " " + m.versionId() + " " + m.lastModified()));
    }
    return lines;
  }

  private static void assertEqualToSource(String bucket) {
    var entries = source.bucket(bucket).listed();
    assertThat(history(bucket))
        .containsExactlyElementsOf(
            entries.stream()
                .map(e ->
                    e.key + " " + e.id + " " + e.modified + (e.isMarker() ? "" : e.quotedEtag()))
                .toList());
    for (var entry : entries) {
      if (!entry.isMarker()) {
        var read = s3().getObjectAsBytes(r -> r.bucket(bucket).key(entry.key).versionId(entry.id));
        assertThat(Arrays.equals(read.asByteArray(), entry.content())).as(entry.key).isTrue();
      }
    }
  }

  private static void sweep() throws Exception {
    var path = "/admin/policy/retention/sweep";
    node.rest().post(path, "");
    await().until(() -> node.rest().get(path).path("state").asText().equals("completed"));
  }

  private static Entry addHistory(SourceData bucket) {
    bucket.add("a b+ü", "null", bytes("before versioning"));
    bucket.add("a b+ü", AWS_ID, bytes("second"));
    bucket.add("a b+ü", uuid());
    bucket.add("a b+ü", "0123456789abcdef0123456789abcdef", bytes(""));
    bucket.add("a b+ü", uuid());
    return bucket.add("big", uuid(), PART, bytes("tail"));
  }

  @Test
  @Tag("smoke")
  void keepsHistoryLocksAndSettingsAndClientsUseTheOldIds() throws Exception {
    var bucket = source.bucket("records").versioned();
    bucket.settings.put("object-lock", LOCK);
    bucket.settings.put(
        "lifecycle",
        "<LifecycleConfiguration><Rule><ID>old</ID><Status>Enabled</Status><Prefix>tmp</Prefix>"
            + "<Expiration><Days>1</Days></Expiration>"
            + "<Transition><Days>1</Days><StorageClass>WARM</StorageClass></Transition>"
            + "</Rule></LifecycleConfiguration>");
    bucket.settings.put(
        "tagging", "<Tagging><TagSet><Tag><Key>a</Key><Value>b</Value></Tag></TagSet></Tagging>");
    bucket.settings.put(
        "encryption",
        "<ServerSideEncryptionConfiguration><Rule><ApplyServerSideEncryptionByDefault>"
            + "<SSEAlgorithm>aws:kms</SSEAlgorithm></ApplyServerSideEncryptionByDefault></Rule>"
            + "</ServerSideEncryptionConfiguration>");
    var big = addHistory(bucket);
    big.fault = Fault.CUT_ONCE;
    big.tags.put("team", "blue");
    big.headers.putAll(
        Map.of(
            "x-amz-meta-camera",
            "old",
            "cache-control",
            "no-cache",
            LEGAL_HOLD,
            "ON",
            "x-amz-object-lock-mode",
            "GOVERNANCE",
            "x-amz-object-lock-retain-until-date",
            "2099-01-01T00:00:00.000Z"));
    bucket.add("tmp", uuid(), bytes("expired long ago"));

    var dryRun = run(0, "start " + source.url() + " --bucket records --dry-run");
    assertThat(dryRun.at("/pass/copied").asInt()).isEqualTo(7);
    assertThat(issues(dryRun)).containsExactly("setting ", "setting ");
    assertThat(dryRun.at("/pass/issues").toString()).contains("class WARM does not exist here");
    node.rest().expectError("GET", "/api/v1/buckets/records", 404);
    var id = begin(0, "records");
    sweep();

    assertEqualToSource("records");
    var head = s3().headObject(r -> r.bucket("records").key("big").partNumber(1));
    assertThat(head.versionId()).isEqualTo(big.id);
    assertThat(head.contentLength()).isEqualTo(PART.length);
    assertThat(head.metadata()).containsEntry("camera", "old");
    assertThat(head.cacheControl()).isEqualTo("no-cache");
    assertThat(head.serverSideEncryptionAsString()).isEqualTo("AES256");
    assertThat(head.objectLockRetainUntilDate()).isEqualTo("2099-01-01T00:00:00Z");
    assertThat(
            s3().getObjectTagging(r -> r.bucket("records").key("big").versionId(big.id)).tagSet())
        .hasSize(1);
    assertThat(s3().getBucketTagging(r -> r.bucket("records")).tagSet()).hasSize(1);
    var rules = node.rest().get("/admin/policy/retention/buckets/records");
    assertThat(rules.at("/rules/0/expire_after").asText()).isEqualTo("24h");
    assertThat(rules.at("/warnings/0").asText()).contains("warm does not exist here");
    assertThatThrownBy(
            () -> s3().deleteObject(r -> r.bucket("records").key("big").versionId(big.id)))
        .isInstanceOf(S3Exception.class);
    assertThat(new NodeDatabase(data).query("SELECT t::text FROM import_task t").toString())
        .doesNotContain(ScriptedS3Source.SECRET_KEY);
    new OpenApiValidator(new JsonObject(node.rest().text("/openapi.json")))
        .assertConforms(
            "GET", IMPORTS + "/{id}", 200, new JsonObject(node.rest().text(IMPORTS + "/" + id)));

    int downloads = source.downloads.get();
    assertThat(run(0, "finish " + id).path("state").asText()).isEqualTo("finished");
    assertThat(source.downloads).hasValue(downloads);
    sweep();
    assertThat(store.find("records", "tmp")).isNull();
    // The default retention has not been added to the imported versions.
    var marker = bucket.listed().getFirst();
    var deleted = s3().deleteObject(r -> r.bucket("records").key(marker.key).versionId(marker.id));
    assertThat(deleted.deleteMarker()).isTrue();
    s3().deleteObject(r -> r.bucket("records").key(marker.key).versionId(AWS_ID));
    assertThat(history("records").toString()).doesNotContain(AWS_ID, marker.id);
  }

  @Test
  void catchUpFollowsTheSourceButKeepsWhatClientsWrote() throws Exception {
    var bucket = source.bucket("plain");
    for (var key : List.of("both", "gone", "hidden", "replaced", "retagged", "tagged-here")) {
      bucket.add(key, "null", bytes("old " + key));
    }
    var id = begin(0, "plain");
    store.put("plain", "both", bytes("client"));
    store.put("plain", "only-here", bytes("client"));
    var tag = software.amazon.awssdk.services.s3.model.Tag.builder().key("a").value("b").build();
    s3().putObjectTagging(r -> r.bucket("plain").key("tagged-here").tagging(t -> t.tagSet(tag)));
    bucket.add("both", "null", bytes("new"));
    bucket.add("replaced", "null", bytes("new"));
    bucket.entries.removeIf(entry -> Set.of("gone", "tagged-here").contains(entry.key));
    bucket.listed().get(3).tags.put("k", "v");
    bucket.listed().get(1).fault = Fault.UNLISTED;

    assertThat(issues(run(1, "finish " + id)))
        .containsOnly("different both", "different hidden", "different tagged-here");
    assertThat(issues(run(1, "sync " + id)))
        .containsOnly("conflict both", "changed hidden", "conflict tagged-here");

    assertThat(s3().listObjectsV2(r -> r.bucket("plain")).contents())
        .extracting(
            object -> object.key() + "=" + new String(store.get("plain", object.key()), UTF_8))
        .containsExactly(
            "both=client",
            "hidden=old hidden",
            "only-here=client",
            "replaced=new",
            "retagged=old retagged",
            "tagged-here=old tagged-here");
    assertThat(s3().getObjectTagging(r -> r.bucket("plain").key("retagged")).tagSet()).hasSize(1);
  }

  @Test
  void restoreBringsBackWhatTheImportRemovedButNotWhatAClientDeleted() {
    var bucket = fill(source.bucket("undone"), 6);
    var id = begin(0, "undone");
    var before = Instant.now();
    bucket.entries.removeFirst();
    bucket.add("k1", "null", bytes("junk"));
    bucket.add("k2", "null", PART, bytes("junk in parts"));
    assertThat(run(0, "sync " + id).at("/pass/deleted").asInt()).isOne();
    run(0, "finish " + id);
    s3().deleteObject(r -> r.bucket("undone").key("k5"));

    var restore = cli("buckets restore undone --to " + before);

    assertThat(restore.code()).as("%s", restore).isZero();
    assertThat(s3().listObjectsV2(r -> r.bucket("undone")).contents())
        .extracting(
            object -> object.key() + "=" + new String(store.get("undone", object.key()), UTF_8))
        .containsExactly("k0=old", "k1=old", "k2=old", "k3=old", "k4=old");
  }

  @Test
  void finishReportsItsDeletionsAndEveryDeletedVersionCanBeRestored() throws Exception {
    var bucket = source.bucket("older").versioned();
    bucket.add("a", "00000000-0000-0000-0000-0000000000a1", bytes("first"));
    bucket.add("a", "00000000-0000-0000-0000-0000000000a2", bytes("second"));
    bucket.add("b", "00000000-0000-0000-0000-0000000000b1", bytes("other"));
    IntStream.range(0, 20).forEach(i -> bucket.add("k" + i, "null", bytes("stays")));
    var id = begin(0, "older");
    bucket.entries.subList(0, 3).clear();

    var finish = cli("import finish " + id).out();

    assertThat(finish).contains("Deleted 3 versions in older");
    var goBack =
        finish.substring(finish.indexOf("buckets restore older --to ")).lines().findFirst();
    assertThat(cli(goBack.orElseThrow()).code()).isZero();
    assertThat(store.get("older", "a")).asString(UTF_8).isEqualTo("second");

    var paged = new ArrayList<String>();
    for (var after = ""; after != null; ) {
      var page = node.rest().get("/api/v1/buckets/older/history?retained=true&limit=1" + after);
      paged.add(page.at("/objects/0/key").asText() + page.at("/objects/0/size"));
      after = page.hasNonNull("next") ? "&after=" + page.path("next").asText() : null;
    }
    assertThat(paged).containsExactly("a6", "a5", "b5");
    assertThat(cli("buckets retained older --prefix b").out().lines()).hasSize(2);
    var listed = AdminApiClient.readTree(cli("--json buckets retained older --prefix a").out());
    assertThat(listed.path("versions")).hasSize(2);

    var versionId = listed.at("/versions/1/version_id").asText();
    var restore = cli("buckets restore older --key a --version-id " + versionId);

    assertThat(restore.code()).as("%s", restore).isZero();
    assertThat(store.get("older", "a")).asString(UTF_8).isEqualTo("first");
    assertThat(s3().listObjectVersions(r -> r.bucket("older").prefix("a")).versions()).hasSize(2);
    assertThat(cli("buckets restore older").err()).contains("choose a time");
  }

  @Test
  void importsFromAProviderThatMisbehaves() {
    var site = source.bucket("site");
    site.add("app.js", "null", bytes("packed")).headers.put("content-encoding", "gzip");
    site.add("big.js", "null", PART, bytes("tail")).headers.put("content-encoding", "gzip");
    site.add("plain", "null", bytes("text"));
    source.bucket("history").versioned().add("k", uuid(), bytes("text"));
    try (var provider = new MisbehavingS3(URI.create(source.url()))) {
      provider.listsVersionsLikeGoogle = true;

      var task = run(1, "start " + provider.endpoint() + " --bucket site --bucket history");

      assertEqualToSource("site");
      assertThat(s3().headObject(r -> r.bucket("site").key("app.js")).contentEncoding())
          .isEqualTo("gzip");
      assertThat(task.at("/pass/issues").toString()).contains("history", "does not list versions");
      assertThat(issues(task)).hasSize(1);
    }
  }

  @Test
  void passOverAnUnchangedBucketAsksForNoVersion() {
    var bucket = source.bucket("unchanged").versioned();
    addHistory(bucket);
    var id = begin(0, "unchanged");
    int requests = source.objectRequests.get();

    assertThat(run(0, "sync " + id).path("lag_seconds").isNumber()).isTrue();
    assertThat(source.objectRequests).hasValue(requests);
  }

  @Test
  void progressCountsTheBytesOfAVersionThatIsStillInTransit() {
    var only = source.bucket("halfway").add("key", "null", PART);
    only.fault = Fault.STALL;
    var id = begin(0, "halfway --detach");

    var task =
        await()
            .until(
                () -> run(0, "status " + id),
                found -> found.at("/progress/fraction").asDouble() > 0.4);
    assertThat(task.at("/progress/fraction").asDouble()).isLessThan(0.6);
    assertThat(task.at("/pass/total_bytes").asInt()).isEqualTo(PART.length);
    assertThat(cli("import status " + id).out()).contains("0 of 1 versions", "/s", "left");
    only.fault = Fault.NONE;
    run(0, "status --wait " + id);
  }

  @Test
  void denyOfAnotherServerThanMinioStillAppliesToKeys() {
    source
        .bucket("denied")
        .settings
        .put(
            "policy",
            """
            {"Version": "2012-10-17", "Statement": [{"Effect": "Deny", "Principal": "*",
             "Action": "s3:DeleteObject", "Resource": "arn:aws:s3:::denied/*"}]}
            """);
    begin(0, "denied");

    assertThatThrownBy(() -> s3().deleteObject(r -> r.bucket("denied").key("key")))
        .hasMessageContaining("403");
  }

  @Test
  void eventsNameVersionsByTheIdsOfTheSource() throws Exception {
    var bucket = source.bucket("announced").versioned();
    var id = begin(0, "announced");
    try (var webhook = new WebhookReceiver()) {
      BucketEvents.subscribe(
          node, "announced", webhook, "s3:ObjectCreated:*", "s3:ObjectRemoved:*");
      bucket.add("key", "null", bytes("before versioning"));
      bucket.add("key", AWS_ID, bytes("second"));
      var parts = bucket.add("key", uuid(), PART, bytes("tail"));
      var marker = bucket.add("key", uuid());

      run(0, "sync " + id);
      var tag = software.amazon.awssdk.services.s3.model.Tag.builder().key("a").value("b").build();
      for (var version : List.of(AWS_ID, "null")) {
        s3().putObjectTagging(r ->
            r.bucket("announced").key("key").versionId(version).tagging(t -> t.tagSet(tag)));
        s3().deleteObject(r -> r.bucket("announced").key("key").versionId(version));
      }

      await().atMost(BucketEvents.TIMEOUT).until(() -> webhook.requests.size() >= 8);
      assertThat(webhook.requests)
          .extracting(request -> BucketEvents.objectOf(request.json()).getString("versionId", ""))
          .containsExactly("", AWS_ID, parts.id, marker.id, AWS_ID, AWS_ID, "", "");
    }
  }

  @Test
  void copyThatKeptTheCompositeChecksumOfItsOriginalIsImported() {
    var copy = source.bucket("renamed").add("copy", "null", bytes("once in two parts"));
    copy.headers.put("x-amz-checksum-crc32", "AAAAAA==-2");

    var id = begin(0, "renamed");

    assertEqualToSource("renamed");
    run(0, "finish " + id);
  }

  @Test
  void bucketThatLeftTheSourceFailsTheVerificationUntilItIsDeletedHere() throws Exception {
    try (var other = new ScriptedS3Source()) {
      other.bucket("scratch");
      var id = run(0, "start " + other.url()).path("id").asText();
      other.removeBucket("scratch");
      assertThat(issues(run(1, "finish " + id))).containsExactly("different ");

      s3().deleteBucket(r -> r.bucket("scratch"));

      assertThat(issues(run(0, "finish " + id))).isEmpty();
    }
  }

  private static SourceData fill(SourceData bucket, int keys) {
    for (int i = 0; i < keys; i++) {
      bucket.add(
          "k" + i, bucket.settings.containsKey("versioning") ? uuid() : "null", bytes("old"));
    }
    return bucket;
  }

  private static void assertHeld(String command, String reason) {
    var pass = run(1, command).path("pass");
    assertThat(pass.path("deleted").asInt()).isZero();
    assertThat(pass.path("held_buckets").size()).isOne();
    assertThat(pass.path("issues").toString()).contains(reason);
  }

  @Test
  void recreatedBucketKeepsItsVersionsAndSettings() {
    var bucket = fill(source.bucket("books").versioned(), 2);
    var tags = "<Tagging><TagSet><Tag><Key>a</Key><Value>old</Value></Tag></TagSet></Tagging>";
    bucket.settings.put("tagging", tags);
    bucket.add("k1", uuid());
    var id = begin(0, "books");
    var before = history("books");
    source.removeBucket("books");
    assertHeld("sync " + id, "no longer lists");
    assertThat(cli("import sync " + id + " --confirm-deletions books:2").err()).contains("never");

    // Only the missing versioning shows that this is another bucket.
    var again = fill(source.bucket("books"), 1);
    again.settings.put("tagging", tags.replace("old", "new"));
    assertHeld("sync " + id, "created again");
    assertThat(cli("tasks").out()).containsPattern(id + " .*failing");
    run(1, "finish --quick " + id);
    run(0, "sync " + id + " --keep-copies books");

    assertThat(cli("tasks").out()).doesNotContainPattern(id + " .*failing");
    run(0, "finish " + id);
    assertThat(history("books")).containsAll(before).hasSize(4);
    assertThat(s3().getBucketTagging(r -> r.bucket("books")).tagSet().getFirst().value())
        .isEqualTo("old");
  }

  @Test
  void policyThatIsHeldOrCannotBeTranslatedPublishesNothing() {
    var open =
        """
        {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": "*",
         "Action": "s3:GetObject", "Resource": "arn:aws:s3:::posters/*"}]}
        """;
    var bucket = fill(source.bucket("posters"), 2);
    bucket.settings.put("policy", open);
    var id = begin(0, "posters");

    bucket.settings.put("policy", "{\"Statement\": 1}");
    run(1, "sync " + id);
    assertThatThrownBy(() -> store.get("posters", "k1")).hasMessageContaining("403");
    bucket.settings.put("policy", open);
    run(0, "sync " + id);
    assertThat(s3().getBucketPolicy(r -> r.bucket("posters")).policy()).isEqualTo(open.strip());

    bucket.created = bucket.created.plusSeconds(1);
    bucket.entries.clear();
    bucket.settings.put("policy", open.replace("posters/*", "posters/public/*"));
    bucket.add("private", "null", bytes("of the next owner"));
    assertHeld("sync " + id, "created again");
    assertThatThrownBy(() -> s3().getBucketPolicy(r -> r.bucket("posters")))
        .hasMessageContaining("404");

    run(0, "sync " + id + " --confirm-deletions posters:2");
    run(0, "sync " + id);
    assertThat(s3().getBucketPolicy(r -> r.bucket("posters")).policy()).contains("public/*");
    bucket.settings.remove("policy");
    run(1, "sync " + id);
    assertThatThrownBy(() -> s3().getBucketPolicy(r -> r.bucket("posters")))
        .hasMessageContaining("404");
  }

  @Test
  void bucketThatIsRecreatedDuringAPassReplacesNothing() {
    var bucket = fill(source.bucket("swapped"), 5);
    var id = begin(0, "swapped");
    var before = history("swapped");
    bucket.onList =
        marker -> {
          if (!marker.isEmpty()) {
            bucket.created = bucket.created.plusSeconds(1);
            bucket.entries.clear();
            bucket.add("k4", "null", bytes("new"));
          }
        };

    assertHeld("sync " + id, "created again");
    assertHeld("sync " + id + " --confirm-deletions swapped:2", "5 of 5");
    assertHeld("sync " + id + " --confirm-deletions swapped:2", "swapped:5");
    assertThat(cli("import sync " + id + " --confirm-deletions swapped").err()).contains("number");
    assertHeld("finish --force " + id, "created again");

    assertThat(history("swapped")).isEqualTo(before);
    run(0, "sync " + id + " --confirm-deletions swapped:5");
    assertEqualToSource("swapped");
  }

  @Test
  void bucketThatIsEmptiedDuringAPassIsHeldUntilAllIsRestored() {
    var bucket = fill(source.bucket("emptied"), 7);
    var id = begin(0, "emptied");
    bucket.onList = marker -> bucket.entries.removeIf(_ -> marker.equals("k5"));
    assertThat(run(0, "sync " + id).at("/pass/deleted").asInt()).isZero();
    bucket.onList = _ -> {};
    assertHeld("sync " + id, "7 of 7");

    fill(bucket, 6);
    assertHeld("sync " + id, "1 of 7");
    bucket.add("k0", "null", bytes("new"));
    bucket.add("k6", "null", bytes("new"));
    assertHeld("sync " + id, "1 of 7");
    assertThat(store.get("emptied", "k0")).isEqualTo(bytes("new"));
    assertThat(store.get("emptied", "k6")).isEqualTo(bytes("old"));

    fill(bucket, 7);
    run(0, "sync " + id);
    assertEqualToSource("emptied");
  }

  @Test
  void firstWriteToAnEmptiedBucketReplacesNothing() {
    var bucket = fill(source.bucket("initialized"), 5);
    var id = begin(0, "initialized");
    bucket.entries.clear();
    bucket.add("k0", "null", bytes("new"));

    assertHeld("sync " + id, "5 of 5");
    assertHeld("sync " + id, "5 of 5");

    assertThat(store.get("initialized", "k0")).isEqualTo(bytes("old"));
  }

  @Test
  void mergeDoesNotExtendToBucketsThatTheSourceNamesLater() throws Exception {
    try (var other = new ScriptedS3Source()) {
      var id = run(0, "start --merge " + other.url()).path("id").asText();
      store.createBucket("private");
      store.put("private", "own", bytes("own"));
      fill(other.bucket("private"), 1);

      assertThat(run(1, "sync " + id).toString()).contains("exists here");

      assertThat(history("private")).hasSize(1);
    }
  }

  @Test
  void rolledBackSourceDoesNotReplaceANewerCopy() {
    var bucket = fill(source.bucket("rewound"), 1);
    var snapshot = bucket.entries.getFirst();
    bucket.add("k0", "null", bytes("new"));
    var id = begin(0, "rewound");
    bucket.entries.set(0, snapshot);

    assertHeld("sync " + id, "earlier state");
    run(0, "sync " + id + " --keep-copies rewound");

    assertThat(issues(run(1, "sync " + id))).containsExactly("conflict k0");
    assertThat(store.get("rewound", "k0")).isEqualTo(bytes("new"));
    bucket.add("k0", "null", bytes("newest"));
    run(0, "sync " + id);
    assertEqualToSource("rewound");
  }

  @Test
  void deletionsAddUpOverPassesAndAForcedFinishKeepsTheHeldOnes() {
    var bucket = fill(source.bucket("shrinking"), 4);
    var id = begin(0, "shrinking");
    for (int i = 0; i < 2; i++) {
      bucket.entries.removeFirst();
      assertThat(run(0, "sync " + id).at("/pass/deleted").asInt()).isOne();
    }
    assertThat(cli("import sync " + id + " --confirm-deletions shrinking:1").err())
        .contains("No deletion is held");
    bucket.entries.removeFirst();
    assertHeld("sync " + id, "Unusually many");
    bucket.add("order", "null", bytes("late"));

    assertThat(run(0, "finish --force " + id).path("state").asText()).isEqualTo("finished");

    begin(0, "shrinking --merge");
    assertThat(history("shrinking")).hasSize(3);
  }

  @Test
  void lifecycleRulesOfTheSourceCannotExpireHeldOrKeptCopies() {
    var bucket = fill(source.bucket("expired"), 3);
    bucket.settings.put(
        "lifecycle",
        "<LifecycleConfiguration><Rule><ID>all</ID><Status>Enabled</Status><Prefix>k</Prefix>"
            + "<Expiration><Days>1</Days></Expiration></Rule></LifecycleConfiguration>");
    Runnable readRules = () -> s3().getBucketLifecycleConfiguration(r -> r.bucket("expired"));
    var id = begin(0, "expired");
    bucket.entries.clear();
    assertHeld("sync " + id, "rules are left out");
    assertThatThrownBy(readRules::run).hasMessageContaining("404");

    fill(bucket, 3);
    run(0, "sync " + id);
    readRules.run();

    source.removeBucket("expired");
    assertHeld("sync " + id, "no longer lists");
    assertThatThrownBy(readRules::run).hasMessageContaining("404");

    source.bucket("expired").settings.putAll(bucket.settings);
    assertHeld("sync " + id, "3 of 3");
    run(0, "sync " + id + " --keep-copies expired");
    run(0, "finish " + id);
    assertThatThrownBy(readRules::run).hasMessageContaining("404");
  }

  @Test
  void resumedPassCountsTheLossesBeforeItsCheckpoint() {
    var bucket = fill(source.bucket("resumed"), 6);
    var id = begin(0, "resumed");
    bucket.entries.removeFirst();
    var last = bucket.add("z", "null", bytes("stalls"));
    last.fault = Fault.STALL;
    run(0, "sync --detach " + id);
    await().until(() -> last.stalled);
    assertThat(cli("tasks pause " + id).code()).isZero();
    assertThat(cli("import finish --force " + id).err()).contains("it is paused", "cancel it");
    assertThat(store.find("resumed", "k0")).isNotNull();
    last.fault = Fault.NONE;
    assertThat(cli("tasks resume " + id).code()).isZero();

    assertThat(run(0, "status --wait " + id).at("/pass/versions").asInt()).isEqualTo(6);
    assertEqualToSource("resumed");
  }

  @Test
  void followingImportThatSkipsSomethingIsFailingAndEndsWithoutItsSource() throws Exception {
    String id;
    try (var other = new ScriptedS3Source()) {
      id = run(0, "start --every 1h " + other.url()).path("id").asText();
      store.createBucket("declared");
      other.bucket("declared");
      run(1, "sync " + id);
      assertThat(cli("tasks").out()).containsPattern(id + " .*failing");
      other.error = "AccessDenied";
      assertThat(run(1, "finish --force " + id).path("reason").asText()).contains("tasks cancel");
    }

    assertThat(run(0, "finish --force " + id).path("reason").asText()).contains("unreachable");
  }

  @Test
  void damagedOrUnreadableVersionIsListedAndInsertedLater() {
    var bucket = source.bucket("gaps").versioned();
    var damaged = bucket.add("key", uuid(), bytes("first"));
    var secret = bucket.add("sse-c", uuid(), bytes("secret"));
    bucket.add("key", uuid(), bytes("second"));
    damaged.fault = Fault.WRONG_BYTES;
    secret.fault = Fault.CUSTOMER_KEY;

    var id = begin(1, "gaps");

    assertThat(issues(run(0, "status " + id))).containsOnly("corrupt key", "customer-key sse-c");
    assertThat(history("gaps")).hasSize(1);
    damaged.fault = Fault.NONE;
    secret.fault = Fault.NONE;
    assertThat(issues(run(1, "verify " + id))).containsOnly("different key", "different sse-c");
    run(0, "sync " + id);
    assertEqualToSource("gaps");
  }

  @Test
  void badInputIsRefusedAndFailedImportResumes() throws Exception {
    source.bucket("taken").add("key", "null", bytes("more than the quota"));
    store.createBucket("taken");
    var start = "import start " + source.url() + " --bucket taken";
    assertThat(cli(start).err()).contains("exist here: taken");
    assertThat(cli(start + " --access-key wrong").err()).contains("rejects the credentials");
    assertThat(cli(start + "-not").err()).contains("NoSuchBucket");
    assertThat(cli("import start http://user:password@host").err())
        .contains("credentials")
        .doesNotContain("password");
    assertThat(cli("buckets set taken --quota 5").code()).isZero();

    var id = begin(1, "taken --merge");

    assertThat(cli("import status " + id).out()).contains("failed", "quota");
    assertThat(cli("tasks").out()).containsPattern(id + ".*failing");
    assertThat(cli("buckets set taken --quota 500").code()).isZero();
    assertThat(cli("tasks resume " + id).code()).isZero();
    run(0, "status --wait " + id);
    assertEqualToSource("taken");
  }

  @Test
  @Tag("long")
  void continuesAfterPauseAndAfterKillInTheMiddleOfAnUpload() throws Exception {
    var big = addHistory(source.bucket("crash").versioned());
    big.fault = Fault.STALL;
    var id = begin(0, "crash --detach");
    await().until(() -> big.stalled);
    assertThat(cli("tasks pause " + id).code()).isZero();
    assertThat(s3().listMultipartUploads(r -> r.bucket("crash")).uploads()).isEmpty();
    big.stalled = false;
    assertThat(cli("tasks resume " + id).code()).isZero();
    await().until(() -> big.stalled);
    var upload = s3().listMultipartUploads(r -> r.bucket("crash")).uploads().getFirst().uploadId();
    var parts =
        await()
            .until(
                () -> s3().listParts(r -> r.bucket("crash").key("big").uploadId(upload)).parts(),
                found -> !found.isEmpty());
    var part = CompletedPart.builder().partNumber(1).eTag(parts.getFirst().eTag()).build();
    assertThatThrownBy(() ->
            s3().completeMultipartUpload(r ->
                r.bucket("crash").key("big").uploadId(upload).multipartUpload(u -> u.parts(part))))
        .hasMessageContaining("Status Code: 404");

    node.killJvm();
    big.fault = Fault.NONE;
    restart();

    assertThat(issues(run(0, "status --wait " + id))).isEmpty();
    assertEqualToSource("crash");
    assertThat(s3().listMultipartUploads(r -> r.bucket("crash")).uploads()).isEmpty();
  }

  private static void restart() {
    node.restart();
    store.close();
    store = new NodeS3Client(node.s3Url());
    await().atMost(Duration.ofSeconds(30)).until(() -> cli("import list").code() == 0);
  }

  @Test
  @Tag("long")
  void idsTimesAndTheImportItselfSurviveTheLossOfTheDatabase() throws Exception {
    var bucket = source.bucket("recovered").versioned();
    addHistory(bucket);
    var id = begin(0, "recovered");
    var held = fill(source.bucket("held"), 3);
    var heldId = begin(0, "held");
    held.entries.clear();
    assertHeld("sync " + heldId, "3 of 3");
    // The node dies with a version that only its shards describe.
    node.terminate();
    assertThat(node.restartWithCrashPoint("write.durable")).isTrue();
    await().atMost(Duration.ofSeconds(30)).until(() -> cli("import list").code() == 0);
    bucket.add("big", uuid(), NodeS3Client.randomBytes(2, 300_000));
    cli("import sync --detach " + id);
    assertThat(node.awaitExit(Duration.ofSeconds(30))).isTrue();
    node.killPostgres();
    Files.move(data.resolve("postgres"), data.resolve("lost"));
    RunningNode.forgetDatabase(data);
    List<String> disks;
    try (var origins = Files.list(data.resolve("origins"))) {
      disks = origins.map(Path::toString).sorted().toList();
    }

    var recovery = RunningNode.recover(data, disks);

    assertThat(recovery.exitCode()).as("%s", recovery.lines()).isZero();
    int downloads = source.downloads.get();
    restart();
    run(0, "status --wait " + id);
    run(0, "finish " + id);
    assertEqualToSource("recovered");
    assertThat(source.downloads).hasValue(downloads);
    fill(held, 2);
    assertHeld("sync " + heldId, "1 of 3");
  }

  @Test
  @Tag("long")
  void waitsForASourceThatIsDownAndObeysTheLimit() throws Exception {
    var bucket = source.bucket("outage");
    var id = begin(0, "outage --limit 64KiB --every 5s");
    source.error = "SlowDown";
    bucket.add("key", "null", PART);
    await()
        .atMost(Duration.ofSeconds(60))
        .until(() -> run(0, "status " + id).path("reason").asText().contains("SlowDown"));
    int downloads = source.downloads.get();
    source.error = null;
    await().atMost(Duration.ofSeconds(60)).until(() -> source.downloads.get() > downloads);
    await().during(Duration.ofSeconds(2)).until(() -> store.find("outage", "key") == null);

    run(0, "set " + id + " --limit 0 --every off");

    run(0, "status --wait " + id);
    assertEqualToSource("outage");
  }
}
