package io.kintsugi.e2e.retention;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.CommandRunner;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.gateway.rest.RestTestClient;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.assertj.core.groups.Tuple;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.LifecycleRule;
import software.amazon.awssdk.services.s3.model.ObjectIdentifier;
import software.amazon.awssdk.services.s3.model.PutObjectRequest;
import software.amazon.awssdk.services.s3.model.S3Error;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.model.Tagging;

/// Tests tags, lifecycle filters and Object Lock with the AWS SDK (F6).
@ExtendWith(NodeLogs.class)
class TaggingAndObjectLockIT {
  private static final Instant LATER = Instant.parse("2200-01-01T00:00:00Z");

  private static final String DENY_BYPASS =
      """
      {"Version": "2012-10-17", "Statement": [{"Effect": "Deny", "Principal": "*",
        "Action": ["s3:BypassGovernanceRetention", "s3:GetObjectRetention"],
        "Resource": "arn:aws:s3:::governance/*"}]}
      """;

  @TempDir private static Path data;
  private static Path config;
  private static RunningNode node;
  private static NodeS3Client store;
  private static S3Client s3;

  @BeforeAll
  static void start(@TempDir Path configDirectory) throws IOException {
    config = Files.writeString(configDirectory.resolve("kintsugi.toml"), "");
    node = RunningNode.start(data, "--watch", "--config", config.toString());

    store = new NodeS3Client(node.s3Url());
    s3 = store.client();
  }

  @AfterAll
  static void stop() {
    store.close();
    node.close();
  }

  private static Tagging tagging(Map<String, String> tags) {
    return Tagging.builder()
        .tagSet(
            tags.entrySet().stream()
                .map(tag ->
                    software.amazon.awssdk.services.s3.model.Tag.builder()
                        .key(tag.getKey())
                        .value(tag.getValue())
                        .build())
                .toList())
        .build();
  }

  private static Map<String, String> tagsOf(String bucket, String key, @Nullable String version) {
    return s3.getObjectTagging(r -> r.bucket(bucket).key(key).versionId(version)).tagSet().stream()
        .collect(Collectors.toMap(tag -> tag.key(), tag -> tag.value()));
  }

  private static String put(String bucket, String key, Consumer<PutObjectRequest.Builder> options) {
    return s3.putObject(
            options.andThen(r -> r.bucket(bucket).key(key)), RequestBody.fromString("content"))
        .versionId();
  }

  private static void completeUpload(String bucket, String key, String uploadId) {
    var etag =
        s3.uploadPart(
                r -> r.bucket(bucket).key(key).uploadId(uploadId).partNumber(1),
                RequestBody.fromString("part"))
            .eTag();
    s3.completeMultipartUpload(r ->
        r.bucket(bucket)
            .key(key)
            .uploadId(uploadId)
            .multipartUpload(
                m -> m.parts(CompletedPart.builder().partNumber(1).eTag(etag).build())));
  }

  private static void createLocked(String bucket) {
    s3.createBucket(r -> r.bucket(bucket).objectLockEnabledForBucket(true));
  }

  private static void setDefaultRetention(String bucket, String mode, int days) {
    s3.putObjectLockConfiguration(r ->
        r.bucket(bucket)
            .objectLockConfiguration(c ->
                c.objectLockEnabled("Enabled")
                    .rule(rule -> rule.defaultRetention(d -> d.mode(mode).days(days)))));
  }

  private static void setVersioning(String bucket, String status) {
    s3.putBucketVersioning(r -> r.bucket(bucket).versioningConfiguration(v -> v.status(status)));
  }

  private static void setRetention(String bucket, String mode, Instant until, boolean bypass) {
    s3.putObjectRetention(r ->
        r.bucket(bucket)
            .key("k")
            .bypassGovernanceRetention(bypass)
            .retention(t -> t.mode(mode).retainUntilDate(until)));
  }

  private static void delete(String bucket, String key, String version, boolean bypass) {
    s3.deleteObject(
        r -> r.bucket(bucket).key(key).versionId(version).bypassGovernanceRetention(bypass));
  }

  private static void assertError(String expected, Runnable call) {
    assertThatThrownBy(call::run)
        .isInstanceOfSatisfying(
            S3Exception.class,
            e ->
                assertThat(e.statusCode() + " " + e.awsErrorDetails().errorCode())
                    .isEqualTo(expected));
  }

  @Test
  void tagsBelongToOneVersionAndAreNotMetadata() {
    store.createBucket("tags");
    setVersioning("tags", "Enabled");
    var first = put("tags", "k", r -> r.tagging("a=1&b%20%C3%BC=x%2By&empty"));
    put("tags", "k", _ -> {});
    assertThat(tagsOf("tags", "k", null)).isEmpty();
    assertThat(tagsOf("tags", "k", first)).isEqualTo(Map.of("a", "1", "b ü", "x+y", "empty", ""));
    var read = s3.getObjectAsBytes(r -> r.bucket("tags").key("k").versionId(first)).response();
    assertThat(read.tagCount()).isEqualTo(3);
    assertThat(read.metadata()).isEmpty();
    assertThat(read.sdkHttpResponse().headers().toString()).doesNotContain("x+y");

    s3.putObjectTagging(
        r -> r.bucket("tags").key("k").versionId(first).tagging(tagging(Map.of("c", "3"))));
    assertThat(tagsOf("tags", "k", first)).isEqualTo(Map.of("c", "3"));
    assertThat(tagsOf("tags", "k", null)).isEmpty();
    s3.deleteObjectTagging(r -> r.bucket("tags").key("k").versionId(first));
    assertThat(tagsOf("tags", "k", first)).isEmpty();
  }

  @Test
  void copiesAndUploadsGetTheirTags() {
    store.createBucket("copies");
    put("copies", "k", r -> r.tagging("from=source"));
    for (var directive : List.of("COPY", "REPLACE")) {
      s3.copyObject(r ->
          r.sourceBucket("copies")
              .sourceKey("k")
              .destinationBucket("copies")
              .destinationKey(directive)
              .taggingDirective(directive)
              .tagging("new=request"));
    }
    assertThat(tagsOf("copies", "COPY", null)).isEqualTo(Map.of("from", "source"));
    assertThat(tagsOf("copies", "REPLACE", null)).isEqualTo(Map.of("new", "request"));
    completeUpload(
        "copies",
        "parts",
        s3.createMultipartUpload(r -> r.bucket("copies").key("parts").tagging("a=1")).uploadId());
    assertThat(tagsOf("copies", "parts", null)).isEqualTo(Map.of("a", "1"));
  }

  @Test
  void invalidTagsChangeNothing() {
    store.createBucket("limits");
    var longest = Map.of("k".repeat(128), "v".repeat(256));
    put("limits", "k", r -> r.tagging(tagging(longest)));
    var eleven = IntStream.range(0, 11).boxed().collect(Collectors.toMap(i -> "k" + i, _ -> "v"));
    for (var tags :
        List.of(
            eleven,
            Map.of("k".repeat(129), ""),
            Map.of("k", "v".repeat(257)),
            Map.of("aws:k", ""),
            Map.of("k", "<"),
            Map.of("", "v"))) {
      assertError(
          "400 InvalidTag",
          () -> s3.putObjectTagging(r -> r.bucket("limits").key("k").tagging(tagging(tags))));
    }
    assertError("400 InvalidArgument", () -> put("limits", "k", r -> r.tagging("a=1&a=2")));
    assertError(
        "404 NoSuchKey",
        () -> s3.putObjectTagging(r -> r.bucket("limits").key("none").tagging(tagging(longest))));
    assertThat(tagsOf("limits", "k", null)).isEqualTo(longest);
  }

  @Test
  void everyGatewayInstanceSeesBucketTagsAtOnce() {
    var initial = tagging(Map.of("a", "1")).tagSet();
    s3.createBucket(r -> r.bucket("shared").createBucketConfiguration(c -> c.tags(initial)));
    assertThat(s3.getBucketTagging(r -> r.bucket("shared")).tagSet()).isEqualTo(initial);
    // Connections are distributed over the instances in turn.
    try (var second = new NodeS3Client(node.s3Url());
        var third = new NodeS3Client(node.s3Url())) {
      var readers = List.of(second.client(), third.client());
      for (int i = 0; i < 5; i++) {
        var tags = tagging(Map.of("round", "r" + i));
        s3.putBucketTagging(r -> r.bucket("shared").tagging(tags));
        readers.forEach(reader ->
            assertThat(reader.getBucketTagging(r -> r.bucket("shared")).tagSet())
                .isEqualTo(tags.tagSet()));
      }
      s3.deleteBucket(r -> r.bucket("shared"));
      store.createBucket("shared");
      readers.forEach(reader ->
          assertError("404 NoSuchTagSet", () -> reader.getBucketTagging(r -> r.bucket("shared"))));
    }
  }

  @Test
  void lifecycleFilterSurvivesRestAndSelectsTheExpirationHeader() throws Exception {
    store.createBucket("expiring");
    var rule =
        LifecycleRule.builder()
            .id("a rule")
            .status("Enabled")
            .expiration(e -> e.days(2))
            .filter(f ->
                f.and(a ->
                    a.prefix("p/")
                        .tags(tagging(Map.of("tmp", "yes")).tagSet())
                        .objectSizeGreaterThan(1L)))
            .build();
    s3.putBucketLifecycleConfiguration(
        r -> r.bucket("expiring").lifecycleConfiguration(c -> c.rules(rule)));
    var path = "/admin/policy/retention/buckets/expiring";
    node.rest().put(path, node.rest().get(path).toString());
    assertThat(s3.getBucketLifecycleConfiguration(r -> r.bucket("expiring")).rules())
        .containsExactly(rule);

    var written =
        s3.putObject(
            r -> r.bucket("expiring").key("p/tagged").tagging("tmp=yes"),
            RequestBody.fromString("content"));
    put("expiring", "p/plain", _ -> {});
    var head = s3.headObject(r -> r.bucket("expiring").key("p/tagged"));
    assertThat(head.expiration()).isEqualTo(written.expiration()).endsWith("rule-id=\"a%20rule\"");
    var expiry =
        ZonedDateTime.parse(
            head.expiration().split("\"", -1)[1], DateTimeFormatter.RFC_1123_DATE_TIME);
    assertThat(Duration.between(head.lastModified(), expiry.toInstant()))
        .isBetween(Duration.ofDays(2), Duration.ofDays(2).plusSeconds(1));
    assertThat(s3.headObject(r -> r.bucket("expiring").key("p/plain")).expiration()).isNull();
  }

  @Test
  void objectLockNeedsVersioningAndKeepsItEnabled() throws Exception {
    store.createBucket("later");
    put("later", "k", _ -> {});
    assertError(
        "404 ObjectLockConfigurationNotFoundError",
        () -> s3.getObjectLockConfiguration(r -> r.bucket("later")));
    assertError(
        "400 InvalidRequest", () -> put("later", "k", r -> r.objectLockLegalHoldStatus("ON")));
    assertError("400 InvalidRequest", () -> setRetention("later", "GOVERNANCE", LATER, false));
    assertError("409 InvalidBucketState", () -> setDefaultRetention("later", "GOVERNANCE", 1));

    setVersioning("later", "Enabled");
    assertError("400 InvalidRetentionPeriod", () -> setDefaultRetention("later", "GOVERNANCE", 0));
    assertError("400 MalformedXML", () -> setDefaultRetention("later", "governance", 1));
    setDefaultRetention("later", "GOVERNANCE", 1);
    assertError("409 InvalidBucketState", () -> setVersioning("later", "Suspended"));
    node.rest().expectError("PUT", "/api/v1/buckets/later", "{\"versioning\":\"Suspended\"}", 409);

    assertError(
        "404 NoSuchObjectLockConfiguration",
        () -> s3.getObjectRetention(r -> r.bucket("later").key("k")));
    setRetention("later", "COMPLIANCE", LATER, false);
    put("later", "k", _ -> {});
    assertError("403 AccessDenied", () -> delete("later", "k", "null", true));
  }

  @Test
  void complianceVersionSurvivesEveryDeletion() throws Exception {
    createLocked("compliance");
    assertError(
        "400 InvalidArgument", () -> put("compliance", "k", r -> r.objectLockMode("COMPLIANCE")));
    var locked =
        put(
            "compliance",
            "k",
            r -> r.objectLockMode("COMPLIANCE").objectLockRetainUntilDate(LATER));
    assertError(
        "403 AccessDenied",
        () -> setRetention("compliance", "COMPLIANCE", LATER.minusSeconds(1), true));
    assertError("403 AccessDenied", () -> setRetention("compliance", "GOVERNANCE", LATER, true));
    assertError(
        "400 InvalidArgument", () -> setRetention("compliance", "COMPLIANCE", Instant.EPOCH, true));
    setRetention("compliance", "COMPLIANCE", LATER.plusSeconds(1), false);
    s3.deleteObjectTagging(r -> r.bucket("compliance").key("k"));

    assertError("403 AccessDenied", () -> delete("compliance", "k", locked, true));
    var free = put("compliance", "k", _ -> {});
    var versions =
        Stream.of(locked, free)
            .map(id -> ObjectIdentifier.builder().key("k").versionId(id).build())
            .toList();
    var result =
        s3.deleteObjects(r ->
            r.bucket("compliance")
                .bypassGovernanceRetention(true)
                .delete(d -> d.objects(versions)));
    assertThat(result.errors())
        .extracting(S3Error::versionId, S3Error::code)
        .containsExactly(Tuple.tuple(locked, "AccessDenied"));
    assertThat(result.deleted()).hasSize(1);
    node.rest().delete("/api/v1/buckets/compliance/content?key=k");
    node.rest().expectError("DELETE", "/api/v1/buckets/compliance", 409);

    var read = s3.getObjectAsBytes(r -> r.bucket("compliance").key("k").versionId(locked));
    assertThat(read.asUtf8String()).isEqualTo("content");
    assertThat(read.response().objectLockModeAsString()).isEqualTo("COMPLIANCE");
    assertThat(read.response().objectLockRetainUntilDate()).isEqualTo(LATER.plusSeconds(1));
  }

  @Test
  void bypassOverridesGovernanceButNotALegalHold() {
    createLocked("governance");
    var version =
        put(
            "governance",
            "k",
            r ->
                r.objectLockMode("GOVERNANCE")
                    .objectLockRetainUntilDate(LATER)
                    .objectLockLegalHoldStatus("ON"));
    assertError(
        "403 AccessDenied",
        () -> setRetention("governance", "GOVERNANCE", LATER.minusSeconds(1), false));
    setRetention("governance", "GOVERNANCE", LATER.minusSeconds(1), true);
    assertError("403 AccessDenied", () -> delete("governance", "k", version, true));
    var copy =
        s3.copyObject(r ->
            r.sourceBucket("governance")
                .sourceKey("k")
                .destinationBucket("governance")
                .destinationKey("copy"));
    delete("governance", "copy", copy.versionId(), false);

    s3.putObjectLegalHold(r -> r.bucket("governance").key("k").legalHold(h -> h.status("OFF")));
    assertThat(
            s3.getObjectLegalHold(r -> r.bucket("governance").key("k"))
                .legalHold()
                .statusAsString())
        .isEqualTo("OFF");
    assertError("403 AccessDenied", () -> delete("governance", "k", version, false));
    s3.putBucketPolicy(r -> r.bucket("governance").policy(DENY_BYPASS));
    assertError("403 AccessDenied", () -> delete("governance", "k", version, true));
    assertError(
        "403 AccessDenied",
        () -> setRetention("governance", "GOVERNANCE", LATER.minusSeconds(2), true));
    assertThat(s3.headObject(r -> r.bucket("governance").key("k")).objectLockMode()).isNull();
    s3.deleteBucketPolicy(r -> r.bucket("governance"));
    delete("governance", "k", version, true);
    s3.deleteBucket(r -> r.bucket("governance"));
  }

  @Test
  void defaultRetentionAppliesToEveryKindOfWrite() throws Exception {
    createLocked("default");
    var uploadId = s3.createMultipartUpload(r -> r.bucket("default").key("parts")).uploadId();
    setDefaultRetention("default", "COMPLIANCE", 3);
    var start = Instant.now().truncatedTo(ChronoUnit.MILLIS);
    put("default", "put", _ -> {});
    s3.copyObject(r ->
        r.sourceBucket("default")
            .sourceKey("put")
            .destinationBucket("default")
            .destinationKey("copy"));
    completeUpload("default", "parts", uploadId);
    node.rest().put("/api/v1/buckets/default/content?key=rest", "{}");
    for (var key : List.of("put", "copy", "parts", "rest")) {
      var retention = s3.getObjectRetention(r -> r.bucket("default").key(key)).retention();
      assertThat(retention.modeAsString()).as(key).isEqualTo("COMPLIANCE");
      assertThat(retention.retainUntilDate().minus(Duration.ofDays(3)))
          .as(key)
          .isBetween(start, Instant.now());
    }
    put("default", "own", r -> r.objectLockMode("GOVERNANCE").objectLockRetainUntilDate(LATER));
    assertThat(s3.headObject(r -> r.bucket("default").key("own")).objectLockRetainUntilDate())
        .isEqualTo(LATER);
  }

  @Test
  void capRefusesEveryLongerRetentionAndKeepsExistingOnes() throws Exception {
    var refused = "400 InvalidRetentionPeriod";
    createLocked("capped");
    var version =
        put("capped", "k", r -> r.objectLockMode("GOVERNANCE").objectLockRetainUntilDate(LATER));
    var earlierUpload = startLockedUpload();
    setDefaultRetention("capped", "COMPLIANCE", 31);
    setCap("30d");
    try {
      assertError(
          refused,
          () ->
              put(
                  "capped",
                  "new",
                  r -> r.objectLockMode("COMPLIANCE").objectLockRetainUntilDate(LATER)));
      assertError(
          refused,
          () ->
              s3.copyObject(r ->
                  r.sourceBucket("capped")
                      .sourceKey("k")
                      .destinationBucket("capped")
                      .destinationKey("new")
                      .objectLockMode("COMPLIANCE")
                      .objectLockRetainUntilDate(LATER)));
      assertError(refused, TaggingAndObjectLockIT::startLockedUpload);
      assertError(refused, () -> completeUpload("capped", "parts", earlierUpload));
      assertThat(postLockedForm("capped")).contains("InvalidRetentionPeriod", "maximum of 30 days");
      assertError(refused, () -> setRetention("capped", "GOVERNANCE", LATER.plusSeconds(1), false));
      assertError(refused, () -> setRetention("capped", "COMPLIANCE", LATER, true));
      assertError(refused, () -> setDefaultRetention("capped", "COMPLIANCE", 32));
      // The default retention is older than the cap.
      assertError(refused, () -> put("capped", "new", _ -> {}));
      node.rest().expectError("PUT", "/api/v1/buckets/capped/content?key=new", "{}", 400);
      assertThat(s3.listObjectVersions(r -> r.bucket("capped")).versions()).hasSize(1);

      assertError("403 AccessDenied", () -> delete("capped", "k", version, false));
      setRetention("capped", "GOVERNANCE", LATER, false);
      s3.putObjectTagging(r -> r.bucket("capped").key("k").tagging(tagging(Map.of("a", "b"))));
      setDefaultRetention("capped", "COMPLIANCE", 30);
      put("capped", "new", _ -> {});
      setRetention("capped", "COMPLIANCE", Instant.now().plus(Duration.ofDays(30)), true);
    } finally {
      setCap("unlimited");
    }
  }

  private static String startLockedUpload() {
    return s3.createMultipartUpload(r ->
            r.bucket("capped")
                .key("parts")
                .objectLockMode("COMPLIANCE")
                .objectLockRetainUntilDate(LATER))
        .uploadId();
  }

  private static void setCap(String cap) throws IOException {
    long before = reloadCount();
    Files.writeString(config, "[s3]\nmax_lock_retention = \"" + cap + "\"\n");
    await().atMost(Duration.ofSeconds(60)).until(() -> reloadCount() > before);
  }

  private static long reloadCount() {
    return node.outputLines().stream()
        .filter(line -> line.contains("applied=[s3.max_lock_retention]"))
        .count();
  }

  private static String postLockedForm(String bucket) {
    s3.putBucketPolicy(r ->
        r.bucket(bucket)
            .policy(
                """
                {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": "*",
                  "Action": ["s3:PutObject", "s3:PutObjectRetention"], "Resource": "arn:aws:s3:::%s/*"}]}
                """
                    .formatted(bucket)));
    var field = "--b\r\nContent-Disposition: form-data; name=\"%s\"\r\n\r\n%s\r\n";
    var form =
        field.formatted("key", "new")
            + field.formatted("x-amz-object-lock-mode", "COMPLIANCE")
            + field.formatted("x-amz-object-lock-retain-until-date", LATER)
            + field.formatted("file", "content")
            + "--b--\r\n";
    try (var client = new RestTestClient(URI.create(node.s3Url()).getPort())) {
      return client
          .call("POST", "/" + bucket, form, "Content-Type", "multipart/form-data; boundary=b")
          .response()
          .body();
    }
  }

  /// Resets the journal to an earlier copy, so that the last writes exist only in shard footers.
  @Test
  @Tag("long")
  void rebuildRestoresConfigurationTagsAndLocks(@TempDir Path saved) throws Exception {
    createLocked("rebuilt");
    setDefaultRetention("rebuilt", "GOVERNANCE", 1);
    var tags = tagging(Map.of("a", "1"));
    s3.putBucketTagging(r -> r.bucket("rebuilt").tagging(tags));
    var journaled = put("rebuilt", "k", r -> r.tagging("old=1"));
    setRetention("rebuilt", "COMPLIANCE", LATER, true);
    s3.putObjectTagging(r -> r.bucket("rebuilt").key("k").tagging(tags));
    var shell = new CommandRunner(saved);
    shell.runChecked(
        "sh",
        "-c",
        "cd \"$0\" && cp -a --parents origins/*/journal \"$1\"",
        data.toString(),
        saved.toString());
    var held =
        put(
            "rebuilt",
            "small",
            r -> r.tagging("b=2").objectLockLegalHoldStatus("ON").cacheControl("no-cache"));
    s3.putObject(
        r -> r.bucket("rebuilt").key("large").tagging("c=3"),
        RequestBody.fromBytes(NodeS3Client.randomBytes(1, 500_000)));

    store.close();
    node.killJvmAndPostgres();
    shell.runChecked(
        "sh",
        "-c",
        "cd \"$0\" && rm -r postgres origins/*/journal && cp -a \"$1\"/origins .",
        data.toString(),
        saved.toString());
    node.restart();
    node.rest().post("/admin/catalog/rebuild", "{}");
    await()
        .atMost(Duration.ofMinutes(2))
        .until(() -> node.rest().get("/admin/catalog").path("state").asText().equals("ready"));
    store = new NodeS3Client(node.s3Url());
    s3 = store.client();

    assertThat(node.rest().get("/admin/catalog").at("/rebuild/uncertain").toString())
        .contains("small", "large");
    assertThat(s3.getBucketTagging(r -> r.bucket("rebuilt")).tagSet()).isEqualTo(tags.tagSet());
    assertError("409 InvalidBucketState", () -> setVersioning("rebuilt", "Suspended"));
    assertThat(tagsOf("rebuilt", "k", null)).isEqualTo(Map.of("a", "1"));
    assertThat(tagsOf("rebuilt", "small", null)).isEqualTo(Map.of("b", "2"));
    assertThat(tagsOf("rebuilt", "large", null)).isEqualTo(Map.of("c", "3"));
    assertError("403 AccessDenied", () -> delete("rebuilt", "k", journaled, true));
    assertError("403 AccessDenied", () -> delete("rebuilt", "small", held, true));
    var imported = s3.headObject(r -> r.bucket("rebuilt").key("small"));
    assertThat(imported.cacheControl()).isEqualTo("no-cache");
    assertThat(imported.objectLockModeAsString()).isEqualTo("GOVERNANCE");
  }
}
