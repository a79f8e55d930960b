package io.kintsugi.e2e.encryption;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.e2e.support.CommandRunner;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.NodeShardFiles;
import io.kintsugi.e2e.support.RotationClient;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.StoredText;
import io.kintsugi.testing.BlockForgery;
import io.kintsugi.tool.cli.CliResult;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import software.amazon.awssdk.awscore.AwsRequestOverrideConfiguration;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.BucketVersioningStatus;
import software.amazon.awssdk.services.s3.model.ChecksumAlgorithm;
import software.amazon.awssdk.services.s3.model.CompleteMultipartUploadResponse;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.MetadataDirective;
import software.amazon.awssdk.services.s3.model.ObjectAttributes;
import software.amazon.awssdk.services.s3.model.Part;
import software.amazon.awssdk.services.s3.model.PutObjectResponse;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.model.S3Response;
import software.amazon.awssdk.services.s3.model.ServerSideEncryption;
import software.amazon.awssdk.services.s3.model.ServerSideEncryptionRule;

/// Tests server-side encryption with the AWS SDK against one node.
@ExtendWith(NodeLogs.class)
class EncryptionIT {
  private static final String BUCKET = "vault";
  private static final String FORGED = "forged";
  private static final int FORGED_BYTES = 1_100_000;
  private static final String SSE = "x-amz-server-side-encryption";
  private static final String KEY = "the-customer-key-of-32-bytes-ok!";
  private static final int PART_BYTES = 5 << 20;
  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  /// Occurs only in objects that are never stored unencrypted.
  private static final String SECRET = "confidential";

  private static final String PUBLIC = "unclassified";

  @TempDir private static Path data;
  @TempDir private static Path treeDirectory;
  private static RunningNode node;
  private static NodeS3Client store;
  private static S3Client s3;

  enum Mode {
    PLAIN(Map.of(), Map.of()),
    SSE_S3(Map.of(SSE, "AES256"), Map.of()),
    SSE_C(customerHeaders(KEY), customerHeaders(KEY));

    @SuppressWarnings("ImmutableEnumChecker") // Both maps are unmodifiable.
    final Map<String, String> write;

    @SuppressWarnings("ImmutableEnumChecker")
    final Map<String, String> read;

    Mode(Map<String, String> write, Map<String, String> read) {
      this.write = write;
      this.read = read;
    }
  }

  @BeforeAll
  static void start() throws Exception {
    node = RunningNode.startCachingAll(data);
    store = new NodeS3Client(node.s3Url());
    s3 = store.client();
    store.createBucket(BUCKET);
    store.createBucket(FORGED);
    node.rest().put("/api/v1/buckets/" + FORGED, "{\"layout\":{\"k\":2,\"m\":2}}");
  }

  private static void reconnect() {
    store.close();
    store = new NodeS3Client(node.s3Url());
    s3 = store.client();
  }

  /// Other tests expect every object to be intact.
  @AfterEach
  void deleteForgedObjects() {
    for (var object : s3.listObjectsV2(b -> b.bucket(FORGED)).contents()) {
      s3.deleteObject(b -> b.bucket(FORGED).key(object.key()));
    }
  }

  @AfterAll
  static void stop() {
    store.close();
    node.close();
  }

  @ParameterizedTest
  @EnumSource(names = {"SSE_S3", "SSE_C"})
  void objectsOfEverySizeClassRoundTrip(Mode mode) {
    for (int size : List.of(0, 1, 16_328, 16_329, 131_072, 700_000)) {
      var key = mode + "/size-" + size;
      var body = text(SECRET, size);

      var stored = put(BUCKET, key, mode, body);

      assertMode(stored, mode);
      assertThat(stored.eTag().contains(HexFormat.of().formatHex(md5(body))))
          .isEqualTo(mode == Mode.SSE_S3);
      assertContent(BUCKET, key, mode, body);
      var head =
          s3.headObject(b -> b.bucket(BUCKET).key(key).overrideConfiguration(with(mode.read)));
      assertMode(head, mode);
      assertThat(head.contentLength()).isEqualTo(size);
      assertThat(head.eTag()).isEqualTo(stored.eTag());
      assertThat(s3.listObjectsV2(b -> b.bucket(BUCKET).prefix(key)).contents().getFirst().size())
          .isEqualTo(size);
    }
    var body = text(SECRET, 700_000);
    assertRange(mode + "/size-700000", mode, body, 16_327, 16_328);
    assertRange(mode + "/size-700000", mode, body, 300_001, 699_999);
  }

  @ParameterizedTest
  @EnumSource(names = {"SSE_S3", "SSE_C"})
  void multipartUploadWithGapsAndReplacedPartRoundTrips(Mode mode) {
    var key = mode + "/multipart";
    var body = text(SECRET, PART_BYTES + 70_000);
    var upload = new Upload(BUCKET, key, mode);
    upload.put(2, text(SECRET, 10));
    upload.put(9, Arrays.copyOfRange(body, PART_BYTES, body.length));
    upload.put(2, Arrays.copyOf(body, PART_BYTES));
    upload.put(10, new byte[0]);
    upload.etags.remove(10);

    assertThat(s3.listParts(b -> b.bucket(BUCKET).key(key).uploadId(upload.id)).parts())
        .extracting(Part::size)
        .containsExactly((long) PART_BYTES, 70_000L, 0L);
    var completed = upload.complete();
    assertThat(completed.serverSideEncryptionAsString()).isEqualTo(mode.write.get(SSE));
    assertContent(BUCKET, key, mode, body);

    var copy =
        s3.copyObject(b ->
            b.sourceBucket(BUCKET)
                .sourceKey(key)
                .destinationBucket(BUCKET)
                .destinationKey(key)
                .metadataDirective(MetadataDirective.REPLACE)
                .overrideConfiguration(withSource(mode, mode.write)));
    assertThat(copy.copyObjectResult().eTag())
        .as("a copy keeps the parts")
        .isEqualTo(completed.eTag());

    assertContent(BUCKET, key, mode, body);
    assertRange(key, mode, body, PART_BYTES - 1, PART_BYTES);
    assertRange(key, mode, body, PART_BYTES + 20_000, PART_BYTES + 20_000);
    assertThat(
            s3.getObjectAsBytes(b ->
                    b.bucket(BUCKET)
                        .key(key)
                        .range("bytes=-9")
                        .overrideConfiguration(with(mode.read)))
                .asByteArray())
        .isEqualTo(Arrays.copyOfRange(body, body.length - 9, body.length));
    assertThat(
            s3.getObjectAsBytes(b ->
                    b.bucket(BUCKET).key(key).partNumber(2).overrideConfiguration(with(mode.read)))
                .asByteArray())
        .isEqualTo(Arrays.copyOfRange(body, PART_BYTES, body.length));
  }

  @Test
  void checksumsOfAnUploadNeedItsCustomerKey() {
    var key = "checksummed";
    var right = Mode.SSE_C.read;
    var id =
        s3.createMultipartUpload(b ->
                b.bucket(BUCKET)
                    .key(key)
                    .checksumAlgorithm(ChecksumAlgorithm.SHA256)
                    .overrideConfiguration(with(right)))
            .uploadId();
    var stored =
        s3.uploadPart(
            b ->
                b.bucket(BUCKET)
                    .key(key)
                    .uploadId(id)
                    .partNumber(1)
                    .checksumAlgorithm(ChecksumAlgorithm.SHA256)
                    .overrideConfiguration(with(right)),
            RequestBody.fromBytes(text(SECRET, 100)));
    var part =
        CompletedPart.builder()
            .partNumber(1)
            .eTag(stored.eTag())
            .checksumSHA256(stored.checksumSHA256())
            .build();
    Consumer<Map<String, String>> list =
        headers ->
            s3.listParts(
                b -> b.bucket(BUCKET).key(key).uploadId(id).overrideConfiguration(with(headers)));
    Consumer<Map<String, String>> complete =
        headers ->
            s3.completeMultipartUpload(b ->
                b.bucket(BUCKET)
                    .key(key)
                    .uploadId(id)
                    .multipartUpload(u -> u.parts(part))
                    .overrideConfiguration(with(headers)));

    for (var request : List.of(list, complete)) {
      assertFails(() -> request.accept(Map.of()), 400, "InvalidRequest");
      assertFails(() -> request.accept(customerHeaders("x".repeat(32))), 403, "AccessDenied");
      request.accept(right);
    }
    // A client repeats the completion if the response is lost.
    complete.accept(right);
  }

  @Test
  void bucketDefaultReadsBackAsItWasSent() {
    var bucket = "read-back";
    store.createBucket(bucket);
    var plain =
        ServerSideEncryptionRule.builder()
            .applyServerSideEncryptionByDefault(d -> d.sseAlgorithm(ServerSideEncryption.AES256))
            .bucketKeyEnabled(false)
            .build();
    var withBucketKey = plain.copy(r -> r.bucketKeyEnabled(true));
    var unblocked =
        plain.copy(r -> r.blockedEncryptionTypes(t -> t.encryptionTypeWithStrings("NONE")));
    for (var rule : List.of(plain, unblocked, withBucketKey)) {
      s3.putBucketEncryption(
          b -> b.bucket(bucket).serverSideEncryptionConfiguration(c -> c.rules(rule)));
      var stored = s3.getBucketEncryption(b -> b.bucket(bucket));
      assertThat(stored.serverSideEncryptionConfiguration().rules()).containsExactly(rule);
    }
    assertMode(put(bucket, "key", Mode.PLAIN, text(SECRET, 10)), Mode.SSE_S3);
  }

  @ParameterizedTest
  @EnumSource
  void copiesIntoEveryMode(Mode from) {
    var body = text(PUBLIC, 200_000);
    var source = "copy/" + from;
    put(BUCKET, source, from, body);
    for (var to : Mode.values()) {
      var key = source + "/" + to;
      var copied =
          s3.copyObject(b ->
              b.sourceBucket(BUCKET)
                  .sourceKey(source)
                  .destinationBucket(BUCKET)
                  .destinationKey(key)
                  .overrideConfiguration(withSource(from, to.write)));
      assertMode(copied, to);
      assertContent(BUCKET, key, to, body);

      var upload = new Upload(BUCKET, key, to);
      var part =
          s3.uploadPartCopy(b ->
              b.sourceBucket(BUCKET)
                  .sourceKey(source)
                  .copySourceRange("bytes=50000-149999")
                  .destinationBucket(BUCKET)
                  .destinationKey(key)
                  .uploadId(upload.id)
                  .partNumber(1)
                  .overrideConfiguration(withSource(from, to.read)));
      assertMode(part, to);
      upload.etags.put(1, part.copyPartResult().eTag());
      upload.complete();
      assertContent(BUCKET, key, to, Arrays.copyOfRange(body, 50_000, 150_000));
    }
  }

  @Test
  void copyComputesChecksumOfPlaintext() {
    var body = text(SECRET, 300_000);
    put(BUCKET, "summed", Mode.SSE_C, body);

    var copied =
        s3.copyObject(b ->
            b.sourceBucket(BUCKET)
                .sourceKey("summed")
                .destinationBucket(BUCKET)
                .destinationKey("summed-copy")
                .checksumAlgorithm("SHA256")
                .overrideConfiguration(withSource(Mode.SSE_C, Mode.SSE_S3.write)));

    assertThat(copied.copyObjectResult().checksumSHA256())
        .isEqualTo(base64(Digests.newDigest("SHA-256").digest(body)));
  }

  @Test
  void selfCopyChangesEncryptionOnlyOnRequest() {
    var body = text(SECRET, 1000);
    put(BUCKET, "self", Mode.SSE_C, body);

    selfCopy(MetadataDirective.COPY, withSource(Mode.SSE_C, Mode.SSE_S3.write));
    assertContent(BUCKET, "self", Mode.SSE_S3, body);

    selfCopy(MetadataDirective.REPLACE, with(Map.of()));
    assertContent(BUCKET, "self", Mode.SSE_S3, body);

    var restored =
        s3.copyObject(b ->
            b.sourceBucket(BUCKET)
                .sourceKey("self")
                .sourceVersionId("null")
                .destinationBucket(BUCKET)
                .destinationKey("self"));
    assertThat(restored.serverSideEncryptionAsString()).isEqualTo("AES256");
    assertContent(BUCKET, "self", Mode.SSE_S3, body);
  }

  private static void selfCopy(
      MetadataDirective directive, Consumer<AwsRequestOverrideConfiguration.Builder> headers) {
    s3.copyObject(b ->
        b.sourceBucket(BUCKET)
            .sourceKey("self")
            .destinationBucket(BUCKET)
            .destinationKey("self")
            .metadataDirective(directive)
            .overrideConfiguration(headers));
  }

  /// The ETag of an SSE-C object is not the MD5 of its body.
  @Test
  void contentMd5IsVerifiedWithACustomerKey() {
    var body = text(SECRET, 100);
    var headers = new HashMap<>(Mode.SSE_C.write);
    headers.put("Content-MD5", base64(md5(body)));
    var upload = new Upload(BUCKET, "digest", Mode.SSE_C);

    upload.put(1, body, headers);
    assertFails(() -> upload.put(1, new byte[100], headers), 400, "BadDigest");
  }

  @Test
  void everyAccessRequiresTheRightCustomerKey() {
    put(BUCKET, "locked", Mode.SSE_C, text(SECRET, 100));
    put(BUCKET, "open", Mode.SSE_S3, text(SECRET, 100));
    var wrong = customerHeaders("x".repeat(32));

    assertReadsFail("locked", Map.of(), 400, "InvalidRequest");
    assertReadsFail("locked", wrong, 403, "AccessDenied");
    assertReadsFail("open", Mode.SSE_C.read, 400, "InvalidRequest");
    assertThat(attributesSize("locked", Mode.SSE_C.read)).isEqualTo(100);

    var encrypted = new Upload(BUCKET, "parts", Mode.SSE_C);
    var plain = new Upload(BUCKET, "parts", Mode.PLAIN);
    assertFails(() -> encrypted.put(1, new byte[1], Map.of()), 400, "InvalidRequest");
    assertFails(() -> encrypted.put(1, new byte[1], wrong), 400, "InvalidRequest");
    assertFails(() -> plain.put(1, new byte[1], Mode.SSE_C.read), 400, "InvalidRequest");
    assertFails(() -> plain.put(1, new byte[1], Mode.SSE_S3.write), 400, "InvalidArgument");
  }

  private static void assertReadsFail(
      String key, Map<String, String> headers, int status, String code) {
    assertFails(
        () ->
            s3.getObjectAsBytes(
                b -> b.bucket(BUCKET).key(key).overrideConfiguration(with(headers))),
        status,
        code);
    assertFails(() -> attributesSize(key, headers), status, code);
    assertFails(
        () ->
            s3.copyObject(b ->
                b.sourceBucket(BUCKET)
                    .sourceKey(key)
                    .destinationBucket(BUCKET)
                    .destinationKey("stolen")
                    .overrideConfiguration(with(asSource(headers)))),
        status,
        code);
    assertThatThrownBy(() ->
            s3.headObject(b -> b.bucket(BUCKET).key(key).overrideConfiguration(with(headers))))
        .isInstanceOfSatisfying(
            S3Exception.class, e -> assertThat(e.statusCode()).isEqualTo(status));
  }

  private static long attributesSize(String key, Map<String, String> headers) {
    return s3.getObjectAttributes(b ->
            b.bucket(BUCKET)
                .key(key)
                .objectAttributes(ObjectAttributes.OBJECT_SIZE)
                .overrideConfiguration(with(headers)))
        .objectSize();
  }

  @Test
  void bucketDefaultAppliesToEveryNewVersion() throws Exception {
    var bucket = "by-default";
    var body = text(SECRET, 5000);
    store.createBucket(bucket);
    s3.putBucketVersioning(b ->
        b.bucket(bucket).versioningConfiguration(v -> v.status(BucketVersioningStatus.ENABLED)));
    var before = put(bucket, "key", Mode.PLAIN, text(PUBLIC, 10));
    assertFails(() -> setDefault(bucket, ServerSideEncryption.AWS_KMS), 501, "NotImplemented");

    setDefault(bucket, ServerSideEncryption.AES256);

    var rule =
        s3.getBucketEncryption(b -> b.bucket(bucket)).serverSideEncryptionConfiguration().rules();
    assertThat(rule.getFirst().applyServerSideEncryptionByDefault().sseAlgorithm())
        .isEqualTo(ServerSideEncryption.AES256);
    var byDefault = put(bucket, "key", Mode.PLAIN, body);
    assertMode(byDefault, Mode.SSE_S3);
    assertMode(put(bucket, "key", Mode.SSE_C, body), Mode.SSE_C);
    var old =
        s3.getObjectAsBytes(b -> b.bucket(bucket).key("key").versionId(byDefault.versionId()));
    assertThat(old.asByteArray()).isEqualTo(body);
    assertMode(
        s3.headObject(b -> b.bucket(bucket).key("key").versionId(before.versionId())), Mode.PLAIN);
    assertMode(s3.createMultipartUpload(b -> b.bucket(bucket).key("parts")), Mode.SSE_S3);

    assertThat(rest("PUT", bucket, "rest", body).statusCode()).isEqualTo(200);
    assertContent(bucket, "rest", Mode.SSE_S3, body);
    assertThat(rest("GET", bucket, "rest", new byte[0]).body().getBytes(ISO_8859_1))
        .isEqualTo(body);
    var refused = rest("GET", bucket, "key", new byte[0]);
    assertThat(refused.statusCode()).isEqualTo(400);
    assertThat(refused.body()).contains("SSE-C");
    assertThat(rest("HEAD", bucket, "key", new byte[0]).statusCode()).isEqualTo(400);

    s3.deleteBucketEncryption(b -> b.bucket(bucket));
    assertFails(
        () -> s3.getBucketEncryption(b -> b.bucket(bucket)),
        404,
        "ServerSideEncryptionConfigurationNotFoundError");
    assertMode(put(bucket, "key", Mode.PLAIN, text(PUBLIC, 10)), Mode.PLAIN);
  }

  private static void setDefault(String bucket, ServerSideEncryption algorithm) {
    var rule =
        ServerSideEncryptionRule.builder()
            .applyServerSideEncryptionByDefault(d -> d.sseAlgorithm(algorithm))
            .build();
    s3.putBucketEncryption(
        b -> b.bucket(bucket).serverSideEncryptionConfiguration(c -> c.rules(rule)));
  }

  @Test
  void treeRefusesEncryptionButExchangesCopies() throws Exception {
    node.rest()
        .post(
            "/api/v1/origins",
            "{\"id\":\"disk\",\"origin_type\":\"local\",\"role\":\"files\",\"path\":\"%s\"}"
                .formatted(treeDirectory));
    node.rest().put("/api/v1/trees/files", "{\"sources\":[{\"origin\":\"disk\"}],\"writes\":true}");
    s3.headBucket(b -> b.bucket("files"));
    var body = text(PUBLIC, 40_000);
    put(BUCKET, "exported", Mode.SSE_C, body);

    assertFails(() -> put("files", "a", Mode.SSE_S3, body), 501, "NotImplemented");
    assertFails(() -> put("files", "a", Mode.SSE_C, body), 501, "NotImplemented");
    assertFails(() -> new Upload("files", "a", Mode.SSE_S3), 501, "NotImplemented");
    assertFails(() -> setDefault("files", ServerSideEncryption.AES256), 501, "NotImplemented");
    assertThat(treeDirectory.resolve("a")).doesNotExist();

    s3.copyObject(b ->
        b.sourceBucket(BUCKET)
            .sourceKey("exported")
            .destinationBucket("files")
            .destinationKey("a")
            .overrideConfiguration(withSource(Mode.SSE_C, Map.of())));
    assertThat(treeDirectory.resolve("a")).hasBinaryContent(body);
    assertContent("files", "a", Mode.PLAIN, body);
    s3.copyObject(b ->
        b.sourceBucket("files")
            .sourceKey("a")
            .destinationBucket(BUCKET)
            .destinationKey("imported")
            .overrideConfiguration(with(Mode.SSE_C.write)));
    assertContent(BUCKET, "imported", Mode.SSE_C, body);
  }

  @Test
  void noFileOrLogContainsPlaintextOrCustomerKey() throws Exception {
    for (var mode : Mode.values()) {
      for (int size : List.of(3000, 400_000)) {
        var body = text(mode == Mode.PLAIN ? PUBLIC : SECRET, size);
        put(BUCKET, "grep-" + mode + size, mode, body);
        assertContent(BUCKET, "grep-" + mode + size, mode, body);
      }
    }
    await("journal and cache written")
        .atMost(TIMEOUT)
        .untilAsserted(() -> {
          assertThat(readJournal().contains("grep-SSE_C400000")).as("journaled").isTrue();
          assertThat(filesContaining("cache", List.of(PUBLIC))).isNotEmpty();
        });

    var forbidden =
        List.of(
            SECRET, KEY, base64(KEY.getBytes(ISO_8859_1)), base64(md5(KEY.getBytes(ISO_8859_1))));
    assertThat(filesContaining("origins", List.of(PUBLIC))).isNotEmpty();
    for (var directory : List.of("origins", "cache", "postgres/data/pg_wal")) {
      assertThat(filesContaining(directory, forbidden)).isEmpty();
    }
    assertThat(readJournal()).doesNotContain(forbidden);
    assertThat(String.join("\n", node.outputLines())).doesNotContain(forbidden);
  }

  @Test
  void databaseHasNoDigestOfAnEncryptedObject() throws Exception {
    try (var workload = new DigestWorkload(node, "digests")) {
      workload.write();
      var responses = workload.read();
      workload.assertDigestsAreIn(responses);
      assertThat(workload.findInDump()).isEmpty();
      workload.assertEventsArrive();

      var rotation = new RotationClient(node);
      assertThat(rotation.confirm(rotation.rotate(data.resolve("new.key"))).code()).isZero();
      assertThat(workload.read()).isEqualTo(responses);

      var env = Map.of("KINTSUGI_URL", node.httpUrl());
      var rebuild = CliResult.run(env, "rebuild-catalog", "--from-empty");
      assertThat(rebuild.code()).as("%s", rebuild).isZero();
      assertThat(workload.read()).isEqualTo(responses);
      assertThat(workload.findInDump()).isEmpty();
      assertThat(workload.findInFiles(".")).isEmpty();
    }
  }

  private static String readJournal() throws Exception {
    var text = new StringBuilder();
    for (int disk = 1; Files.isDirectory(data.resolve("origins/disk-" + disk)); disk++) {
      try (var files = Files.list(data.resolve("origins/disk-" + disk + "/journal"))) {
        for (var file :
            files.filter(path -> path.getFileName().toString().contains("-")).toList()) {
          text.append(StoredText.read(file));
        }
      }
    }
    return text.toString();
  }

  @Test
  @Tag("long")
  void offlineCacheServesCiphertextWhenShardsAreLost() throws Exception {
    var body = text(SECRET, 654_321);
    put(BUCKET, "cached", Mode.SSE_C, body);
    assertContent(BUCKET, "cached", Mode.SSE_C, body);
    var versionId =
        new NodeDatabase(data)
            .query("SELECT replace(version_id::text, '-', '') FROM object WHERE key = 'cached'")
            .getFirst();

    await("object cached")
        .atMost(TIMEOUT)
        .ignoreExceptions()
        .until(() -> {
          try (var files = Files.walk(data.resolve("cache"))) {
            return files.anyMatch(file -> file.endsWith(versionId));
          }
        });

    for (var shard : new NodeShardFiles(data).shards(BUCKET, "cached")) {
      Files.delete(shard);
    }

    assertContent(BUCKET, "cached", Mode.SSE_C, body);
    assertRange("cached", Mode.SSE_C, body, 400_000, 500_000);
    s3.deleteObject(b -> b.bucket(BUCKET).key("cached"));
  }

  private static List<String> filesContaining(String directory, List<String> texts)
      throws Exception {
    var command = new ArrayList<>(List.of("grep", "-rlsF"));
    texts.forEach(text -> command.addAll(List.of("-e", text)));
    command.add(data.resolve(directory).toString());
    assertThat(data.resolve(directory)).isDirectory();
    try (var output = new ProcessBuilder(command).start().inputReader(ISO_8859_1)) {
      return output.lines().toList();
    }
  }

  /// The layout is 2+2, so each shard has three blocks.
  private static List<Path> putForForgery(String key, Mode mode, byte[] body) throws Exception {
    put(FORGED, key, mode, body);
    node.rest().awaitFullRedundancy();
    return new NodeShardFiles(data).shards(FORGED, key);
  }

  private static int blockOffset(int block) {
    return StripeLayout.FILE_HEADER_BYTES + block * StripeLayout.BLOCK_BYTES;
  }

  private static void edit(Path file, Consumer<byte[]> change) throws Exception {
    var bytes = Files.readAllBytes(file);
    change.accept(bytes);
    Files.write(file, bytes, StandardOpenOption.WRITE);
  }

  private static void forge(Path shard, int block) throws Exception {
    edit(shard, file -> BlockForgery.forgePayload(file, blockOffset(block)));
  }

  @ParameterizedTest
  @CsvSource({"PLAIN, 0", "PLAIN, 1", "PLAIN, 2", "SSE_S3, 1", "SSE_C, 2"})
  void forgedBlockIsReplacedByParityAndHealed(Mode mode, int block) throws Exception {
    var key = mode + "-" + block;
    var body = NodeS3Client.randomBytes(block, FORGED_BYTES);
    var shard = putForForgery(key, mode, body).getFirst();
    var original = Files.readAllBytes(shard);
    forge(shard, block);

    int first = block * 2 * StripeLayout.PAYLOAD_BYTES;
    assertRange(FORGED, key, mode, body, Math.max(0, first - 5_000), first + 10);

    // A read that avoids a slow origin does not see the forgery, so keep reading.
    await("shard healed")
        .atMost(TIMEOUT)
        .until(() -> {
          assertContent(FORGED, key, mode, body);
          var current = new NodeShardFiles(data).shards(FORGED, key).getFirst();
          return Arrays.equals(original, Files.readAllBytes(current));
        });
  }

  @Test
  void shardOfAnotherFormatWithoutTagsIsNotServed() throws Exception {
    var body = NodeS3Client.randomBytes(4, FORGED_BYTES);
    edit(
        putForForgery("stripped", Mode.PLAIN, body).getFirst(),
        file -> {
          BlockForgery.setFormat(file, 1);
          for (int block = 0; block < 3; block++) {
            BlockForgery.stripTag(file, blockOffset(block));
            BlockForgery.forgePayload(file, blockOffset(block));
          }
        });

    assertContent(FORGED, "stripped", Mode.PLAIN, body);
  }

  @Test
  void blocksAndShardsOfAnotherObjectAreRejected() throws Exception {
    var body = NodeS3Client.randomBytes(5, FORGED_BYTES);
    var shards = putForForgery("victim", Mode.PLAIN, body);
    var others = putForForgery("donors", Mode.PLAIN, NodeS3Client.randomBytes(6, FORGED_BYTES));
    var donor = Files.readAllBytes(others.getFirst());

    // Shard 0 keeps its header fields and takes the donor's tag and payload.
    edit(
        shards.getFirst(),
        file -> {
          int tag = blockOffset(1) + 40;
          System.arraycopy(donor, tag, file, tag, StripeLayout.BLOCK_BYTES - 40);
          BlockForgery.updateChecksum(file, blockOffset(1));
        });
    Files.write(shards.get(1), Files.readAllBytes(others.get(1)));

    s3.copyObject(b ->
        b.sourceBucket(FORGED)
            .sourceKey("victim")
            .destinationBucket(FORGED)
            .destinationKey("copy"));
    assertContent(FORGED, "copy", Mode.PLAIN, body);
    assertContent(FORGED, "victim", Mode.PLAIN, body);
  }

  @Test
  void forgedParityIsNotUsedToRebuildMissingData() throws Exception {
    var body = NodeS3Client.randomBytes(7, FORGED_BYTES);
    var shards = putForForgery("parity", Mode.PLAIN, body);
    // Whichever parity shard the read prefers has a forged block.
    forge(shards.get(2), 0);
    forge(shards.get(3), 1);
    Files.delete(shards.getFirst());

    assertContent(FORGED, "parity", Mode.PLAIN, body);
  }

  @Test
  void moreThanMForgedShardsFailTheRead() throws Exception {
    var shards = putForForgery("lost", Mode.PLAIN, NodeS3Client.randomBytes(8, FORGED_BYTES));
    for (int index : List.of(0, 2, 3)) {
      forge(shards.get(index), 0);
    }

    assertFails(() -> store.get(FORGED, "lost"), 500, "InternalError");
  }

  @ParameterizedTest
  @EnumSource
  void forgedPackRecordsAreNeverServed(Mode mode) throws Exception {
    var body = NodeS3Client.randomBytes(9, 16);
    putForForgery("one-intact", mode, body);
    putForForgery("none-intact", mode, body);
    forgeRecords("one-intact", 2);
    forgeRecords("none-intact", 3);

    assertContent(FORGED, "one-intact", mode, body);
    assertFails(() -> assertContent(FORGED, "none-intact", mode, body), 500, "InternalError");
  }

  /// Forges the first `count` replicas in place, because their packs are still being appended to.
  private static void forgeRecords(String key, int count) throws Exception {
    var records =
        new NodeDatabase(data)
            .query(
                ("SELECT concat(origin_id, '/', container, ' ', at_offset, ' ', length) FROM location"
                        + " JOIN object ON version_id = write_id WHERE key = '%s' AND shard_index < %d")
                    .formatted(key, count));
    assertThat(records).hasSize(count);
    for (var record : records) {
      var fields = record.split(" ", -1);
      var path = data.resolve("origins").resolve(fields[0]);
      try (var pack = FileChannel.open(path, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
        long offset = Long.parseLong(fields[1]);
        var bytes = new byte[Integer.parseInt(fields[2])];
        pack.read(ByteBuffer.wrap(bytes), offset);
        BlockForgery.forgePayload(bytes, ShardHeader.BYTES);
        pack.write(ByteBuffer.wrap(bytes), offset);
      }
    }
  }

  @Test
  void restripeKeepsObjectsReadable() throws Exception {
    var objects = populate("restriped");

    node.rest().put("/api/v1/buckets/restriped", "{\"layout\":{\"k\":3,\"m\":3}}");

    await("segments restriped")
        .atMost(TIMEOUT)
        .until(() ->
            new NodeDatabase(data).query("SELECT 1 FROM segment WHERE live AND m = 3").size()
                == objects.size());
    objects.forEach(Runnable::run);
  }

  /// The crash leaves complete shards without a commit, so only their footers describe the object.
  @Test
  void rebuildRestoresJournaledAndUnjournaledObjects() throws Exception {
    var objects = populate("rebuilt");
    setDefault("rebuilt", ServerSideEncryption.AES256);
    var upload = new Upload("rebuilt", "two-parts", Mode.SSE_C);
    var parts = text(SECRET, PART_BYTES + 100);
    upload.put(1, Arrays.copyOf(parts, PART_BYTES));
    upload.put(3, Arrays.copyOfRange(parts, PART_BYTES, parts.length));
    upload.complete();
    var body = text(SECRET, 300_000);
    crashDuring(CrashPoint.WRITE_DURABLE, () -> put("rebuilt", "unjournaled", Mode.SSE_C, body));
    node.killPostgres();
    new CommandRunner(data).runChecked("rm", "-r", data.resolve("postgres").toString());
    TestPostgres.installTemplate(data);
    RunningNode.forgetDatabase(data);
    node.restart();
    reconnect();

    node.rest().post("/admin/catalog/rebuild", "{}");
    await("catalog fence lifted")
        .atMost(TIMEOUT)
        .until(() -> node.rest().get("/admin/catalog").path("state").asText().equals("ready"));

    objects.forEach(Runnable::run);
    assertContent("rebuilt", "unjournaled", Mode.SSE_C, body);
    assertContent("rebuilt", "two-parts", Mode.SSE_C, parts);
    assertRange("rebuilt", "two-parts", Mode.SSE_C, parts, PART_BYTES + 1, PART_BYTES + 2);
    assertMode(put("rebuilt", "later", Mode.PLAIN, body), Mode.SSE_S3);
  }

  @Test
  @Tag("long")
  void crashInMidWriteKeepsOldVersionAndLeavesNoPlaintext() throws Exception {
    var body = text(SECRET, 300_000);
    put(BUCKET, "crashed", Mode.SSE_C, body);

    crashDuring(
        CrashPoint.SHARD_WRITTEN, () -> put(BUCKET, "crashed", Mode.SSE_S3, text(SECRET, 900_000)));
    node.restart();
    reconnect();

    assertContent(BUCKET, "crashed", Mode.SSE_C, body);
    assertThat(filesContaining("origins", List.of(SECRET))).isEmpty();
  }

  private static void crashDuring(CrashPoint point, ThrowingCallable write) throws Exception {
    node.terminate();
    assertThat(node.restartWithCrashPoint(point.externalName() + ":1:serving")).isTrue();
    reconnect();
    assertThatThrownBy(write).isInstanceOf(SdkException.class);
    assertThat(node.awaitExit(TIMEOUT)).isTrue();
  }

  /// Losing two more disks after the heal proves that the rebuilt shards are used.
  @Test
  @Tag("long")
  void healRebuildsLostDiskWithoutKeys() throws Exception {
    var objects = populate("healed");
    node.rest().awaitFullRedundancy();
    var shards = new NodeShardFiles(data).shards("healed", "SSE_C-400000");
    var disk = data.resolve("origins").relativize(shards.getFirst()).getName(0).toString();
    var lost = data.resolve("origins").resolve(disk);

    Files.move(lost, data.resolve("lost-" + disk));
    Files.createDirectory(lost);
    node.rest().post("/api/v1/origins/" + disk + "/replace", "");
    await("shard rebuilt")
        .atMost(TIMEOUT)
        .ignoreExceptions()
        .until(() ->
            new NodeShardFiles(data).shards("healed", "SSE_C-400000").size() == shards.size());
    node.rest().awaitFullRedundancy();

    Files.move(shards.get(1), data.resolve("hidden-1"));
    Files.move(shards.get(2), data.resolve("hidden-2"));
    objects.forEach(Runnable::run);
    node.rest().awaitFullRedundancy();
  }

  @Test
  @Tag("long")
  void drainMovesShardsWithoutKeys() throws Exception {
    var objects = populate("drained");
    var rest = node.rest();

    rest.post(
        "/api/v1/origins",
        "{\"id\":\"spare\",\"origin_type\":\"local\",\"path\":\"%s\"}"
            .formatted(data.resolve("origins/spare")));
    rest.post("/api/v1/origins/disk-8/drain", "{}");
    await("origin drained")
        .atMost(TIMEOUT)
        .until(() ->
            rest.get("/api/v1/origins/disk-8/drain").path("state").asText().equals("drained"));

    objects.forEach(Runnable::run);
  }

  /// Stores packed, striped and multipart objects of one segment each, and returns their checks.
  private static List<Runnable> populate(String bucket) {
    store.createBucket(bucket);
    var checks = new ArrayList<Runnable>();
    for (var mode : List.of(Mode.SSE_S3, Mode.SSE_C)) {
      for (int size : List.of(0, 2000, 400_000)) {
        put(bucket, mode + "-" + size, mode, text(SECRET, size));
        checks.add(() -> assertContent(bucket, mode + "-" + size, mode, text(SECRET, size)));
      }
      var upload = new Upload(bucket, mode + "-parts", mode);
      upload.put(4, text(SECRET, 200_000));
      upload.complete();
      checks.add(() -> assertContent(bucket, mode + "-parts", mode, text(SECRET, 200_000)));
    }
    return checks;
  }

  private static final class Upload {
    final String bucket;
    final String key;
    final Mode mode;
    final String id;
    final Map<Integer, String> etags = new HashMap<>();

    Upload(String bucket, String key, Mode mode) {
      this.bucket = bucket;
      this.key = key;
      this.mode = mode;
      var created =
          s3.createMultipartUpload(
              b -> b.bucket(bucket).key(key).overrideConfiguration(with(mode.write)));
      assertMode(created, mode);
      id = created.uploadId();
    }

    void put(int number, byte[] body) {
      put(number, body, mode.read);
    }

    void put(int number, byte[] body, Map<String, String> headers) {
      var part =
          s3.uploadPart(
              b ->
                  b.bucket(bucket)
                      .key(key)
                      .uploadId(id)
                      .partNumber(number)
                      .overrideConfiguration(with(headers)),
              RequestBody.fromBytes(body));
      assertMode(part, mode);
      etags.put(number, part.eTag());
    }

    CompleteMultipartUploadResponse complete() {
      var parts =
          etags.keySet().stream()
              .sorted()
              .map(n -> CompletedPart.builder().partNumber(n).eTag(etags.get(n)).build())
              .toList();
      return s3.completeMultipartUpload(
          b -> b.bucket(bucket).key(key).uploadId(id).multipartUpload(u -> u.parts(parts)));
    }
  }

  private static PutObjectResponse put(String bucket, String key, Mode mode, byte[] body) {
    return s3.putObject(
        b -> b.bucket(bucket).key(key).overrideConfiguration(with(mode.write)),
        RequestBody.fromBytes(body));
  }

  private static void assertContent(String bucket, String key, Mode mode, byte[] body) {
    var object =
        s3.getObjectAsBytes(b -> b.bucket(bucket).key(key).overrideConfiguration(with(mode.read)));
    assertMode(object.response(), mode);
    assertThat(Arrays.mismatch(object.asByteArray(), body)).as(key).isEqualTo(-1);
  }

  private static void assertRange(String key, Mode mode, byte[] body, int first, int last) {
    assertRange(BUCKET, key, mode, body, first, last);
  }

  private static void assertRange(
      String bucket, String key, Mode mode, byte[] body, int first, int last) {
    var range = first + "-" + last;
    var object =
        s3.getObjectAsBytes(b ->
            b.bucket(bucket)
                .key(key)
                .range("bytes=" + range)
                .overrideConfiguration(with(mode.read)));
    assertThat(object.response().contentRange()).isEqualTo("bytes " + range + "/" + body.length);
    assertThat(object.asByteArray()).isEqualTo(Arrays.copyOfRange(body, first, last + 1));
  }

  /// The response repeats the encryption headers of the write, except for the key.
  private static void assertMode(S3Response response, Mode mode) {
    var expected = new HashMap<>(mode.write);
    expected.remove(SSE + "-customer-key");
    var actual = new HashMap<String, String>();
    response
        .sdkHttpResponse()
        .forEachHeader((name, values) -> {
          if (name.startsWith(SSE) || name.matches("x-kintsugi-(data-key|cipher-parts)")) {
            actual.put(name, values.getFirst());
          }
        });
    assertThat(actual).isEqualTo(expected);
  }

  private static void assertFails(ThrowingCallable request, int status, String code) {
    assertThatThrownBy(request)
        .isInstanceOfSatisfying(
            S3Exception.class,
            e ->
                assertThat(e.statusCode() + " " + e.awsErrorDetails().errorCode())
                    .as(e.getMessage())
                    .isEqualTo(status + " " + code));
  }

  private static HttpResponse<String> rest(String method, String bucket, String key, byte[] body)
      throws Exception {
    var url = node.httpUrl() + "/api/v1/buckets/" + bucket + "/content?key=" + key;
    var request =
        HttpRequest.newBuilder(URI.create(url))
            .method(method, HttpRequest.BodyPublishers.ofByteArray(body));
    try (var http = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build()) {
      return http.send(request.build(), HttpResponse.BodyHandlers.ofString(ISO_8859_1));
    }
  }

  static Consumer<AwsRequestOverrideConfiguration.Builder> with(Map<String, String> headers) {
    return request -> headers.forEach(request::putHeader);
  }

  static Consumer<AwsRequestOverrideConfiguration.Builder> withSource(
      Mode source, Map<String, String> headers) {
    return with(asSource(source.read)).andThen(with(headers));
  }

  private static Map<String, String> asSource(Map<String, String> headers) {
    var renamed = new HashMap<String, String>();
    headers.forEach(
        (name, value) -> renamed.put(name.replace("x-amz-", "x-amz-copy-source-"), value));
    return renamed;
  }

  private static Map<String, String> customerHeaders(String key) {
    var bytes = key.getBytes(ISO_8859_1);
    return Map.of(
        SSE + "-customer-algorithm", "AES256",
        SSE + "-customer-key", base64(bytes),
        SSE + "-customer-key-md5", base64(md5(bytes)));
  }

  /// Returns numbered lines, so that misplaced data is detected and any fragment can be found.
  private static byte[] text(String marker, int sizeBytes) {
    var text = new StringBuilder();
    for (int line = 0; text.length() < sizeBytes; line++) {
      text.append(marker).append(line).append('\n');
    }
    return text.substring(0, sizeBytes).getBytes(ISO_8859_1);
  }

  private static byte[] md5(byte[] bytes) {
    return Digests.newDigest("MD5").digest(bytes);
  }

  private static String base64(byte[] bytes) {
    return Base64.getEncoder().encodeToString(bytes);
  }
}
