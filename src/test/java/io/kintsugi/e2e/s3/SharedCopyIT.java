package io.kintsugi.e2e.s3;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.metadata.catalog.BucketUsageAudit;
import io.kintsugi.tool.extract.ExtractRun;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.CopyObjectResult;
import software.amazon.awssdk.services.s3.model.ObjectAttributes;
import software.amazon.awssdk.utils.Md5Utils;

/// Tests that copies within a bucket write no data, and outlive their sources and the catalog.
@ExtendWith(NodeLogs.class)
class SharedCopyIT {
  private static final int SPLIT = (5 << 20) + 1;
  private static final int SIZE = SPLIT + 300_000;
  private static final byte[] BODY = NodeS3Client.randomBytes(1, SIZE);

  @TempDir private Path data;
  @TempDir private Path output;

  /// The content of each `bucket/key`.
  private final Map<String, byte[]> expected = new TreeMap<>();

  private @Nullable NodeS3Client store;

  @AfterEach
  void closeClient() {
    if (store != null) {
      store.close();
    }
  }

  private S3Client s3() {
    return Objects.requireNonNull(store).client();
  }

  @Test
  void namesShareTheirDataUntilTheLastOneIsGone() throws Exception {
    try (var node = RunningNode.start(data)) {
      store = new NodeS3Client(node.s3Url());
      var buckets = List.of(new Bucket("plain", null), new Bucket("encrypted", "AES256"));
      var open = new ArrayList<Bucket.Upload>();
      for (var bucket : buckets) {
        s3().createBucket(b -> b.bucket(bucket.name));
        renamesWithoutWriting(bucket);
        if (open.isEmpty()) {
          await("three shared names and one written copy")
              .until(() -> storedBytes(node) == 2L * SIZE);
        }
        writesPartsThatAreNoWholeSource(bucket);
        open.add(leavesUploadWithDeletedSource(bucket));
      }
      sharesWithTheSameCustomerKey();
      assertCountsMatch();

      node.terminate();
      assertExtracted();
      TestPostgres.remove(data.resolve("postgres"));
      TestPostgres.installTemplate(data);
      RunningNode.forgetDatabase(data);
      node.restart();
      store.close();
      store = new NodeS3Client(node.s3Url());
      node.rest().post("/admin/catalog/rebuild", "{}");
      await()
          .atMost(Duration.ofSeconds(60))
          .until(() -> node.rest().get("/admin/catalog").path("state").asText().equals("ready"));
      assertCountsMatch();

      for (var upload : open) {
        upload.complete();
      }
      for (var bucket : buckets) {
        bucket.assertCopiedParts("renamed");
        bucket.readAndDeleteAll();
      }
      assertCountsMatch();
      assertThat(query("SELECT count(*) FROM segment WHERE live")).containsExactly("0");
    }
  }

  private void renamesWithoutWriting(Bucket bucket) throws Exception {
    bucket.put("original");
    var written = segments();
    bucket.rename("original", "copy");
    var upload = bucket.new Upload("in-parts").copy("copy", 0, SPLIT).copy("copy", SPLIT, SIZE);
    bucket.delete("copy");
    upload.complete();
    bucket.new Upload("again").copy("in-parts", 0, SPLIT).copy("in-parts", SPLIT, SIZE).complete();
    bucket.rename("again", "renamed");
    bucket.assertCopiedParts("renamed");

    var crc = new CRC32C();
    crc.update(BODY);
    var summed = copyWithChecksum(bucket, "CRC32C");
    assertThat(ByteBuffer.wrap(Base64.getDecoder().decode(summed.checksumCRC32C())).getInt())
        .isEqualTo((int) crc.getValue());
    assertThat(segments()).isEqualTo(written);

    // A replica or an import could not store this checksum with parts.
    var hashed = copyWithChecksum(bucket, "SHA256");
    assertThat(Base64.getDecoder().decode(hashed.checksumSHA256()))
        .isEqualTo(MessageDigest.getInstance("SHA-256").digest(BODY));
    assertThat(hashed.eTag()).doesNotContain("-");
  }

  private CopyObjectResult copyWithChecksum(Bucket bucket, String algorithm) {
    expected.put(bucket.name + "/" + algorithm, BODY);
    return s3().copyObject(b ->
            b.sourceBucket(bucket.name)
                .sourceKey("renamed")
                .destinationBucket(bucket.name)
                .destinationKey(algorithm)
                .serverSideEncryption(bucket.encryption)
                .checksumAlgorithm(algorithm))
        .copyObjectResult();
  }

  private void writesPartsThatAreNoWholeSource(Bucket bucket) {
    bucket.put("source");
    var mixed = bucket.new Upload("mixed").copy("source", 7, SPLIT + 7).put(10);
    var partial = bucket.new Upload("partial").copy("source", 0, 1000);
    var aborted = bucket.new Upload("aborted").copy("source", 0, 1000);
    bucket.delete("source");
    mixed.complete();
    partial.complete();
    s3().abortMultipartUpload(b -> b.bucket(bucket.name).key("aborted").uploadId(aborted.id));
  }

  private Bucket.Upload leavesUploadWithDeletedSource(Bucket bucket) {
    bucket.put("deleted");
    var upload = bucket.new Upload("open").copy("deleted", 0, 9);
    upload.parts.clear();
    upload.content.reset();
    upload.copy("deleted", 0, SIZE);
    bucket.delete("deleted");
    return upload;
  }

  private void sharesWithTheSameCustomerKey() throws Exception {
    var secret = NodeS3Client.randomBytes(2, 32);
    var key = Base64.getEncoder().encodeToString(secret);
    var md5 = Md5Utils.md5AsBase64(secret);
    s3().putObject(
            b ->
                b.bucket("plain")
                    .key("a")
                    .sseCustomerAlgorithm("AES256")
                    .sseCustomerKey(key)
                    .sseCustomerKeyMD5(md5),
            RequestBody.fromBytes(BODY));
    var written = segments();
    s3().copyObject(b ->
        b.sourceBucket("plain")
            .sourceKey("a")
            .copySourceSSECustomerAlgorithm("AES256")
            .copySourceSSECustomerKey(key)
            .copySourceSSECustomerKeyMD5(md5)
            .destinationBucket("plain")
            .destinationKey("b")
            .sseCustomerAlgorithm("AES256")
            .sseCustomerKey(key)
            .sseCustomerKeyMD5(md5));
    s3().deleteObject(b -> b.bucket("plain").key("a"));
    var copy =
        s3().getObjectAsBytes(b ->
            b.bucket("plain")
                .key("b")
                .sseCustomerAlgorithm("AES256")
                .sseCustomerKey(key)
                .sseCustomerKeyMD5(md5));
    assertThat(copy.asByteArray()).isEqualTo(BODY);
    assertThat(segments()).isEqualTo(written);
    s3().deleteObject(b -> b.bucket("plain").key("b"));
  }

  private void assertExtracted() throws Exception {
    List<Path> disks;
    try (var files = Files.walk(data, 3)) {
      disks = files.filter(f -> f.endsWith(OriginMarker.FILE_NAME)).map(Path::getParent).toList();
    }
    var key = Map.of("KINTSUGI_CLUSTER_KEY_FILE", data.resolve("cluster.key").toString());
    var run = ExtractRun.of(disks, output.resolve("all"), key).expectExit(0);
    assertThat(run.manifest())
        .extracting(entry -> entry.bucket() + "/" + entry.key())
        .containsExactlyInAnyOrderElementsOf(expected.keySet());
    expected.forEach(
        (name, body) -> assertThat(output.resolve("all").resolve(name)).hasBinaryContent(body));
  }

  private static long storedBytes(RunningNode node) throws Exception {
    return node.rest()
        .get("/api/v1/pool/capacity")
        .path("layouts")
        .path(0)
        .path("stored_bytes")
        .asLong();
  }

  private List<String> query(String sql) throws Exception {
    return new NodeDatabase(data).query(sql);
  }

  private List<String> segments() throws Exception {
    return query("SELECT write_id FROM segment WHERE live ORDER BY 1");
  }

  private void assertCountsMatch() throws Exception {
    assertThat(query(BucketUsageAudit.MISMATCHES)).isEmpty();
    assertThat(query(BucketUsageAudit.RETAINED_MISMATCHES)).isEmpty();
  }

  private static String md5(byte[] bytes) {
    return HexFormat.of().formatHex(Md5Utils.computeMD5Hash(bytes));
  }

  /// A bucket whose objects all have the same encryption. Every source has the content [#BODY].
  private final class Bucket {
    final String name;
    final @Nullable String encryption;

    Bucket(String name, @Nullable String encryption) {
      this.name = name;
      this.encryption = encryption;
    }

    void put(String key) {
      s3().putObject(
              b -> b.bucket(name).key(key).serverSideEncryption(encryption),
              RequestBody.fromBytes(BODY));
    }

    void delete(String key) {
      s3().deleteObject(b -> b.bucket(name).key(key));
      expected.remove(name + "/" + key);
    }

    void rename(String from, String to) {
      s3().copyObject(b ->
          b.sourceBucket(name)
              .sourceKey(from)
              .destinationBucket(name)
              .destinationKey(to)
              .serverSideEncryption(encryption));
      expected.put(name + "/" + to, BODY);
      delete(from);
    }

    /// The client verifies the checksum that comes with the part.
    void assertCopiedParts(String key) {
      var last =
          s3().getObjectAsBytes(b -> b.bucket(name).key(key).partNumber(2).checksumMode("ENABLED"));
      assertThat(last.asByteArray()).isEqualTo(Arrays.copyOfRange(BODY, SPLIT, SIZE));
      assertThat(last.response().checksumCRC32()).isNotNull();
      var attributes =
          s3().getObjectAttributes(
                  b -> b.bucket(name).key(key).objectAttributes(ObjectAttributes.OBJECT_PARTS));
      assertThat(attributes.objectParts().parts())
          .extracting(part -> part.size().intValue())
          .containsExactly(SPLIT, SIZE - SPLIT);
    }

    void readAndDeleteAll() {
      for (var object : s3().listObjectsV2(b -> b.bucket(name)).contents()) {
        assertThat(s3().getObjectAsBytes(b -> b.bucket(name).key(object.key())).asByteArray())
            .as(object.key())
            .isEqualTo(expected.get(name + "/" + object.key()));
        delete(object.key());
      }
      assertThat(expected.keySet()).noneMatch(key -> key.startsWith(name + "/"));
    }

    final class Upload {
      final String key;
      final String id;
      final List<CompletedPart> parts = new ArrayList<>();
      final ByteArrayOutputStream content = new ByteArrayOutputStream();

      Upload(String key) {
        this.key = key;
        id =
            s3().createMultipartUpload(b ->
                    b.bucket(name)
                        .key(key)
                        .serverSideEncryption(encryption)
                        .checksumAlgorithm("CRC32"))
                .uploadId();
      }

      Upload copy(String source, int from, int to) {
        var part =
            s3().uploadPartCopy(b ->
                    b.sourceBucket(name)
                        .sourceKey(source)
                        .copySourceRange("bytes=" + from + "-" + (to - 1))
                        .destinationBucket(name)
                        .destinationKey(key)
                        .uploadId(id)
                        .partNumber(parts.size() + 1))
                .copyPartResult();
        return add(Arrays.copyOfRange(BODY, from, to), part.eTag(), part.checksumCRC32());
      }

      Upload put(int size) {
        var bytes = NodeS3Client.randomBytes(3, size);
        var part =
            s3().uploadPart(
                    b ->
                        b.bucket(name)
                            .key(key)
                            .uploadId(id)
                            .partNumber(parts.size() + 1)
                            .checksumAlgorithm("CRC32"),
                    RequestBody.fromBytes(bytes));
        return add(bytes, part.eTag(), part.checksumCRC32());
      }

      private Upload add(byte[] bytes, String etag, String checksum) {
        assertThat(etag).contains(md5(bytes));
        content.writeBytes(bytes);
        var part = CompletedPart.builder().partNumber(parts.size() + 1);
        parts.add(part.eTag(etag).checksumCRC32(checksum).build());
        return this;
      }

      void complete() {
        assertThat(s3().listParts(b -> b.bucket(name).key(key).uploadId(id)).parts())
            .hasSameSizeAs(parts);
        var completed =
            s3().completeMultipartUpload(
                    b -> b.bucket(name).key(key).uploadId(id).multipartUpload(u -> u.parts(parts)));
        var digests = new StringBuilder();
        parts.forEach(part -> digests.append(part.eTag().replace("\"", "")));
        assertThat(completed.eTag())
            .contains(md5(HexFormat.of().parseHex(digests)) + "-" + parts.size());
        expected.put(name + "/" + key, content.toByteArray());
      }
    }
  }
}
