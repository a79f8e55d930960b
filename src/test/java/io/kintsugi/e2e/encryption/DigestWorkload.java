package io.kintsugi.e2e.encryption;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.e2e.encryption.EncryptionIT.Mode;
import io.kintsugi.e2e.support.BucketEvents;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.SoftDeleteAdmin;
import io.kintsugi.gateway.s3.SignedForm;
import io.kintsugi.monitoring.alert.WebhookReceiver;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import software.amazon.awssdk.awscore.AwsRequestOverrideConfiguration;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.ChecksumAlgorithm;
import software.amazon.awssdk.services.s3.model.ChecksumMode;
import software.amazon.awssdk.services.s3.model.CompleteMultipartUploadRequest;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.ObjectAttributes;
import software.amazon.awssdk.services.s3.model.PutObjectResponse;
import software.amazon.awssdk.utils.Md5Utils;

/// Writes encrypted objects in every way, and looks for their digests in the node's database.
final class DigestWorkload implements AutoCloseable {
  private static final String SHA256 = "SHA-256";

  private final RunningNode node;
  private final String bucket;
  private final WebhookReceiver webhook = new WebhookReceiver();
  private final Map<String, String> namesByDigest = new HashMap<>();
  private final Map<String, CompleteMultipartUploadRequest> completions = new TreeMap<>();
  private long seed;

  DigestWorkload(RunningNode node, String bucket) {
    this.node = node;
    this.bucket = bucket;
    seed = bucket.hashCode();
  }

  /// The events stay in their target's backlog until [#assertEventsArrive].
  void write() throws Exception {
    var admin = new SoftDeleteAdmin(node, bucket);
    admin.createBucket();
    webhook.status = 503;
    BucketEvents.subscribe(node, bucket, webhook, "s3:ObjectCreated:*");
    try (var store = new NodeS3Client(node.s3Url())) {
      var s3 = store.client();
      for (var mode : List.of(Mode.SSE_S3, Mode.SSE_C)) {
        put(s3, mode, "soft-deleted", 100);
        s3.deleteObject(b -> b.bucket(bucket).key(mode + "/soft-deleted"));
      }
      s3.putBucketVersioning(
          b -> b.bucket(bucket).versioningConfiguration(v -> v.status("Enabled")));
      for (var mode : List.of(Mode.SSE_S3, Mode.SSE_C)) {
        write(s3, mode);
      }
    }
    postForm();
    await()
        .until(() ->
            !new NodeDatabase(node.data())
                .query("SELECT 1 FROM notification_outbox WHERE target = '" + bucket + "'")
                .isEmpty());
  }

  private void write(S3Client s3, Mode mode) {
    put(s3, mode, "striped", 300_000);
    var first = put(s3, mode, "packed", 100);
    var second = put(s3, mode, "packed", 100);
    s3.deleteObject(b -> b.bucket(bucket).key(mode + "/packed").versionId(second.versionId()));
    s3.putObjectTagging(
        b -> b.bucket(bucket).key(mode + "/packed").tagging(t -> t.tagSet(List.of())));
    for (var target : List.of("packed", "copy")) {
      s3.copyObject(b ->
          b.sourceBucket(bucket)
              .sourceKey(mode + "/packed")
              .sourceVersionId(first.versionId())
              .destinationBucket(bucket)
              .destinationKey(mode + "/" + target)
              .overrideConfiguration(EncryptionIT.withSource(mode, mode.write)));
    }
    var completion = upload(s3, mode, "parts");
    completions.put(completion.key(), completion);
    var completed = s3.completeMultipartUpload(completion);
    namesByDigest.put(completed.eTag().substring(1, 33), "ETag of " + completion.key());
    namesByDigest.put(
        completed.checksumSHA256().substring(0, 43), "checksum of " + completion.key());
    upload(s3, mode, "open");
  }

  private PutObjectResponse put(S3Client s3, Mode mode, String name, int sizeBytes) {
    var key = mode + "/" + name;
    var body = newBody(key, sizeBytes);
    var response =
        s3.putObject(
            b ->
                b.bucket(bucket)
                    .key(key)
                    .metadata(Map.of("md5chksum", Md5Utils.md5AsBase64(body)))
                    .checksumAlgorithm(ChecksumAlgorithm.SHA256)
                    .overrideConfiguration(EncryptionIT.with(mode.write)),
            RequestBody.fromBytes(body));
    assertThat(response.checksumSHA256()).isEqualTo(base64(Digests.newDigest(SHA256).digest(body)));
    assertThat(response.eTag().contains(hex(Md5Utils.computeMD5Hash(body))))
        .isEqualTo(mode == Mode.SSE_S3);
    return response;
  }

  private CompleteMultipartUploadRequest upload(S3Client s3, Mode mode, String name) {
    var key = mode + "/" + name;
    var body = newBody(key, 200_000);
    var id =
        s3.createMultipartUpload(b ->
                b.bucket(bucket)
                    .key(key)
                    .metadata(Map.of("md5chksum", Md5Utils.md5AsBase64(body)))
                    .checksumAlgorithm(ChecksumAlgorithm.SHA256)
                    .overrideConfiguration(EncryptionIT.with(mode.write)))
            .uploadId();
    var part =
        s3.uploadPart(
            b ->
                b.bucket(bucket)
                    .key(key)
                    .uploadId(id)
                    .partNumber(1)
                    .checksumAlgorithm(ChecksumAlgorithm.SHA256)
                    .overrideConfiguration(EncryptionIT.with(mode.read)),
            RequestBody.fromBytes(body));
    var listed =
        CompletedPart.builder()
            .partNumber(1)
            .eTag(part.eTag())
            .checksumSHA256(part.checksumSHA256())
            .build();
    return CompleteMultipartUploadRequest.builder()
        .bucket(bucket)
        .key(key)
        .uploadId(id)
        .multipartUpload(u -> u.parts(listed))
        .overrideConfiguration(EncryptionIT.with(mode.read))
        .build();
  }

  private void postForm() throws Exception {
    var sse = "x-amz-server-side-encryption";
    var fields = SignedForm.fields(bucket, "SSE_S3/form", "{\"" + sse + "\": \"AES256\"},");
    fields.put(sse, "AES256");
    var request =
        HttpRequest.newBuilder(URI.create(node.s3Url() + "/" + bucket))
            .header("Content-Type", SignedForm.CONTENT_TYPE)
            .POST(BodyPublishers.ofByteArray(SignedForm.body(fields, newBody("form", 100))));
    try (var http = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build()) {
      var response = http.send(request.build(), BodyHandlers.ofString());
      assertThat(response.statusCode()).as(response.body()).isEqualTo(204);
    }
  }

  private byte[] newBody(String name, int sizeBytes) {
    var body = NodeS3Client.randomBytes(seed++, sizeBytes);
    for (var algorithm : List.of("MD5", SHA256)) {
      var digest = Digests.newDigest(algorithm).digest(body);
      for (var form : List.of(hex(digest), base64(digest), new String(digest, ISO_8859_1))) {
        namesByDigest.put(form, algorithm + " of " + name);
      }
    }
    return body;
  }

  /// Returns the responses of all requests that show a digest, and asserts that conditions hold.
  List<String> read() {
    var seen = new ArrayList<String>();
    try (var store = new NodeS3Client(node.s3Url())) {
      var s3 = store.client();
      s3.listObjectsV2(b -> b.bucket(bucket)).contents().forEach(o -> seen.add(o.key() + o.eTag()));
      for (var version : s3.listObjectVersions(b -> b.bucket(bucket)).versions()) {
        var headers = headersOf(version.key());
        var head =
            s3.headObject(b ->
                b.bucket(bucket)
                    .key(version.key())
                    .versionId(version.versionId())
                    .ifMatch(version.eTag())
                    .checksumMode(ChecksumMode.ENABLED)
                    .overrideConfiguration(headers));
        assertThat(head.eTag()).matches("\"[0-9a-f]{32}(-1)?\"");
        seen.add(version.key() + head.eTag() + head.checksumSHA256() + head.metadata());
      }
      completions.forEach((key, completion) -> {
        seen.add(s3.completeMultipartUpload(completion).eTag());
        seen.add(
            s3.getObjectAttributes(b ->
                    b.bucket(bucket)
                        .key(key)
                        .objectAttributes(ObjectAttributes.OBJECT_PARTS)
                        .overrideConfiguration(headersOf(key)))
                .objectParts()
                .parts()
                .getFirst()
                .checksumSHA256());
      });
      for (var upload : s3.listMultipartUploads(b -> b.bucket(bucket)).uploads()) {
        s3.listParts(b ->
                b.bucket(bucket)
                    .key(upload.key())
                    .uploadId(upload.uploadId())
                    .overrideConfiguration(headersOf(upload.key())))
            .parts()
            .forEach(part -> seen.add(upload.key() + part.eTag() + part.checksumSHA256()));
      }
    }
    return seen;
  }

  /// Asserts that the responses have the right digests of all but the deleted objects.
  void assertDigestsAreIn(List<String> responses) {
    var shown = new HashSet<String>();
    responses.forEach(response -> shown.addAll(findIn(response)));
    assertThat(shown)
        .containsAll(
            namesByDigest.values().stream()
                .filter(name -> !name.matches(".*soft-deleted|SHA-256 of form|MD5 of SSE_C/open"))
                .toList());
  }

  private static Consumer<AwsRequestOverrideConfiguration.Builder> headersOf(String key) {
    return EncryptionIT.with(Mode.valueOf(key.substring(0, key.indexOf('/'))).read);
  }

  /// Open uploads hold up the retirement of a key.
  void abortUploads() {
    try (var store = new NodeS3Client(node.s3Url())) {
      for (var upload : store.client().listMultipartUploads(b -> b.bucket(bucket)).uploads()) {
        store
            .client()
            .abortMultipartUpload(
                b -> b.bucket(bucket).key(upload.key()).uploadId(upload.uploadId()));
      }
    }
  }

  void assertEventsArrive() {
    webhook.status = 200;
    await()
        .atMost(Duration.ofMinutes(2))
        .untilAsserted(() ->
            assertThat(
                    webhook.requests.stream().flatMap(request -> findIn(request.body()).stream()))
                .contains("MD5 of SSE_C/striped", "ETag of SSE_S3/parts", "MD5 of form"));
  }

  /// Searches the rows of all tables, which a file may have in compressed form.
  List<String> findInDump() throws Exception {
    var database = new NodeDatabase(node.data());
    var found = new ArrayList<String>();
    for (var table : database.query("SELECT relid::regclass FROM pg_stat_user_tables")) {
      var rows = String.join("\n", database.query("SELECT r::text FROM " + table + " r"));
      findIn(rows).forEach(name -> found.add(name + " in " + table));
    }
    return found;
  }

  /// Searches a directory below that of PostgreSQL, which has its tables, WAL and logs.
  List<String> findInFiles(String directory) throws Exception {
    new NodeDatabase(node.data()).execute("CHECKPOINT");
    var found = new ArrayList<String>();
    var options = new ArrayList<>(List.of("env", "LC_ALL=C", "grep", "-rlsaFf"));
    // A raw digest with a line break cannot be a pattern.
    var patterns =
        namesByDigest.keySet().stream().filter(digest -> !digest.contains("\n")).toList();
    var file = Files.write(node.data().resolve("digest-patterns"), patterns, ISO_8859_1);
    var root = node.data().resolve("postgres").resolve(directory);
    assertThat(root).isDirectory();
    options.addAll(List.of(file.toString(), root.toString()));
    try (var output = new ProcessBuilder(options).start().inputReader(ISO_8859_1)) {
      output.lines().forEach(found::add);
    }
    return found;
  }

  private List<String> findIn(String text) {
    return namesByDigest.entrySet().stream()
        .filter(digest -> text.contains(digest.getKey()))
        .map(Map.Entry::getValue)
        .toList();
  }

  private static String hex(byte[] bytes) {
    return HexFormat.of().formatHex(bytes);
  }

  private static String base64(byte[] bytes) {
    return Base64.getEncoder().encodeToString(bytes);
  }

  @Override
  public void close() {
    webhook.close();
  }
}
