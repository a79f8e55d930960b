package io.kintsugi.e2e.recovery;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.core.format.ShardDigest;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.tool.extract.ExtractRun;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.utils.Md5Utils;

/// Fills a node, kills it, and compares what `kintsugi extract` finds with what the node served.
@ExtendWith(NodeLogs.class)
class ExtractIT {
  private static final int PART_BYTES = 5 * 1024 * 1024;
  private static final byte[] CUSTOMER_KEY = NodeS3Client.randomBytes(0, 32);

  @TempDir private Path data;
  @TempDir private Path output;
  private int seed;

  @Test
  @Tag("smoke")
  void extractsWhatTheNodeServed() throws Exception {
    List<String> served;
    try (var node = RunningNode.start(data);
        var store = new NodeS3Client(node.s3Url())) {
      fill(store);
      served = describe(store.client());
      store.put("plain", "last", NodeS3Client.randomBytes(1, 10));
      node.killJvmAndPostgres();
    }
    List<Path> disks;
    try (var files = Files.walk(data, 3)) {
      disks =
          files
              .filter(file -> file.endsWith(OriginMarker.FILE_NAME))
              .map(Path::getParent)
              .sorted()
              .toList();
    }
    var key = Map.of("KINTSUGI_CLUSTER_KEY_FILE", data.resolve("cluster.key").toString());
    var customerKey = Files.write(output.resolve("customer.key"), CUSTOMER_KEY).toString();

    var all =
        ExtractRun.of(
                disks, output.resolve("all"), key, "--versions", "--customer-key-file", customerKey)
            .expectExit(0);
    assertThat(describe(all)).containsExactlyInAnyOrderElementsOf(served);
    assertThat(output.resolve("all/plain/last")).hasBinaryContent(NodeS3Client.randomBytes(1, 10));

    var degraded =
        ExtractRun.of(
                disks.subList(2, disks.size()),
                output.resolve("degraded"),
                key,
                "--customer-key-file",
                customerKey)
            .expectExit(0);
    var current =
        served.stream()
            .filter(line -> line.startsWith("true") && !line.endsWith("marker"))
            .toList();
    assertThat(describe(degraded)).containsExactlyInAnyOrderElementsOf(current);

    var keyless = ExtractRun.of(disks, output.resolve("keyless"), Map.of()).expectExit(1);
    assertThat(keyless.result().err()).contains("not authenticated", "SSE-S3", "SSE-C");
    assertThat(describe(keyless))
        .containsExactlyInAnyOrderElementsOf(
            current.stream().filter(line -> !line.contains("sse-")).toList());

    for (var disk : disks) {
      Files.move(
          disk.resolve("journal"), Files.createTempDirectory(output, "removed").resolve("journal"));
    }
    var footers =
        ExtractRun.of(disks, output.resolve("footers"), key, "--customer-key-file", customerKey)
            .expectExit(1);
    assertThat(footers.result().err()).contains("none of the disks holds a journal");
    assertThat(withoutVersionIds(describe(footers))).containsAll(withoutVersionIds(current));
  }

  private void fill(NodeS3Client store) throws Exception {
    var s3 = store.client();
    for (var bucket : List.of("plain", "versioned", "again")) {
      store.createBucket(bucket);
    }
    store.put("again", "earlier", random(100));
    s3.deleteObject(b -> b.bucket("again").key("earlier"));
    s3.deleteBucket(b -> b.bucket("again"));
    store.createBucket("again");
    for (int size : List.of(0, 1, 131_072, 131_073, 2_500_000)) {
      s3.putObject(
          b ->
              b.bucket("plain")
                  .key("size/" + size)
                  .contentType("image/png")
                  .metadata(Map.of("owner", "me")),
          RequestBody.fromBytes(random(size)));
      s3.putObject(
          b -> b.bucket("plain").key("sse-s3/" + size).serverSideEncryption("AES256"),
          RequestBody.fromBytes(random(size)));
    }
    s3.putObject(
        b ->
            b.bucket("plain")
                .key("sse-c")
                .sseCustomerAlgorithm("AES256")
                .sseCustomerKey(base64(CUSTOMER_KEY))
                .sseCustomerKeyMD5(customerKeyMd5()),
        RequestBody.fromBytes(random(200_000)));
    for (var key : List.of("size", "size", "deleted", "folder/", "Grüße")) {
      store.put("plain", key, random(200_000));
    }
    s3.deleteObject(b -> b.bucket("plain").key("deleted"));
    s3.copyObject(b ->
        b.sourceBucket("plain")
            .sourceKey("size")
            .destinationBucket("again")
            .destinationKey("copy"));
    upload(s3, "multipart", null, true);
    upload(s3, "sse-s3/multipart", "AES256", true);
    upload(s3, "open", null, false);

    store.put("versioned", "k", random(10));
    s3.putBucketVersioning(
        b -> b.bucket("versioned").versioningConfiguration(v -> v.status("Enabled")));
    for (var key : List.of("k", "k", "hidden", "reverted", "reverted")) {
      store.put("versioned", key, random(1000));
    }
    s3.deleteObject(b -> b.bucket("versioned").key("hidden"));
    var newest = s3.headObject(b -> b.bucket("versioned").key("reverted")).versionId();
    store.put("versioned", "reverted", random(10));
    s3.deleteObject(b -> b.bucket("versioned").key("reverted").versionId(newest));
    s3.putBucketVersioning(
        b -> b.bucket("versioned").versioningConfiguration(v -> v.status("Suspended")));
    store.put("versioned", "k", random(10));
  }

  private void upload(S3Client s3, String key, @Nullable String encryption, boolean complete) {
    var id =
        s3.createMultipartUpload(b -> b.bucket("plain").key(key).serverSideEncryption(encryption))
            .uploadId();
    var parts = new TreeMap<Integer, CompletedPart>();
    for (int number : complete ? List.of(2, 1, 2) : List.of(1)) {
      var etag =
          s3.uploadPart(
                  b -> b.bucket("plain").key(key).uploadId(id).partNumber(number),
                  RequestBody.fromBytes(random(complete && number == 1 ? PART_BYTES : 777)))
              .eTag();
      parts.put(number, CompletedPart.builder().partNumber(number).eTag(etag).build());
    }
    if (complete) {
      s3.completeMultipartUpload(b ->
          b.bucket("plain").key(key).uploadId(id).multipartUpload(u -> u.parts(parts.values())));
    }
  }

  private static List<String> describe(S3Client s3) {
    var lines = new ArrayList<String>();
    for (var bucket : s3.listBuckets().buckets()) {
      var listing = s3.listObjectVersions(b -> b.bucket(bucket.name()));
      for (var v : listing.versions()) {
        var object =
            s3.getObjectAsBytes(b -> {
              b.bucket(bucket.name()).key(v.key()).versionId(v.versionId());
              if (v.key().equals("sse-c")) {
                b.sseCustomerAlgorithm("AES256")
                    .sseCustomerKey(base64(CUSTOMER_KEY))
                    .sseCustomerKeyMD5(customerKeyMd5());
              }
            });
        lines.add(
            join(
                v.isLatest(),
                bucket.name(),
                v.key(),
                "<" + v.versionId() + " " + v.lastModified().getEpochSecond() + ">",
                v.eTag().replace("\"", ""),
                object.response().metadata(),
                ShardDigest.ofFooter(object.asByteArray())));
      }
      listing
          .deleteMarkers()
          .forEach(
              m -> lines.add(join(m.isLatest(), bucket.name(), m.key(), m.versionId(), "marker")));
    }
    return lines;
  }

  private static List<String> describe(ExtractRun run) throws IOException {
    var lines = new ArrayList<String>();
    for (var entry : run.manifest()) {
      if (entry.deleteMarker()) {
        lines.add(join(entry.current(), entry.bucket(), entry.key(), entry.version(), "marker"));
      } else if (!entry.key().equals("last")) {
        long modified = Files.getLastModifiedTime(run.file(entry)).toInstant().getEpochSecond();
        lines.add(
            join(
                entry.current(),
                entry.bucket(),
                entry.key(),
                "<" + entry.version() + " " + modified + ">",
                entry.etag(),
                entry.metadata(),
                run.sha256(entry)));
      }
    }
    return lines;
  }

  /// Footers record neither null versions nor when an upload was completed.
  private static List<String> withoutVersionIds(List<String> lines) {
    return lines.stream().map(line -> line.replaceAll("<.*>", "")).toList();
  }

  private static String join(Object... fields) {
    return Stream.of(fields).map(String::valueOf).collect(Collectors.joining(" "));
  }

  private byte[] random(int size) {
    return NodeS3Client.randomBytes(++seed, size);
  }

  private static String base64(byte[] bytes) {
    return Base64.getEncoder().encodeToString(bytes);
  }

  private static String customerKeyMd5() {
    return Md5Utils.md5AsBase64(CUSTOMER_KEY);
  }
}
