package io.kintsugi.e2e.fault;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.e2e.support.ExpectedObjects;
import io.kintsugi.e2e.support.ExpectedObjects.Content;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RawPutRequest;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import software.amazon.awssdk.core.sync.RequestBody;

/// One S3 client of [SoakScenario]. It works at a fixed pace on keys of its own, and its live data
/// are bounded: by their number in one bucket, and by retention rules in the other two.
final class SoakClient {
  static final String PLAIN = "plain";
  static final String VERSIONED = "versioned";
  static final String EXPIRING = "expiring";

  private static final Duration STEP_INTERVAL = Duration.ofMillis(125);
  private static final int SMALL_KEYS = 60;
  private static final int LARGE_KEYS = 6;
  private static final int PART_BYTES = 5 << 20;

  private final String s3Url;
  private final NodeS3Client store;
  private final ExpectedObjects expected;
  private final String prefix;
  private final Random random;

  /// @param expected the model of [#PLAIN]
  SoakClient(String s3Url, NodeS3Client store, ExpectedObjects expected, int number) {
    this.s3Url = s3Url;
    this.store = store;
    this.expected = expected;
    prefix = "client-" + number + "/";
    random = new Random(number);
  }

  /// Returns the number of steps taken. Fails at the first error response or wrong content.
  long runUntil(long endNanos) throws Exception {
    long steps = 0;
    for (long due = System.nanoTime(); System.nanoTime() < endNanos; steps++) {
      due += STEP_INTERVAL.toNanos();
      Thread.sleep(Duration.ofNanos(due - System.nanoTime()));
      step(steps);
    }
    return steps;
  }

  private void step(long number) throws Exception {
    var s3 = store.client();
    var small = prefix + "small/" + random.nextInt(SMALL_KEYS);
    var large = prefix + "large/" + random.nextInt(LARGE_KEYS);
    var unique = prefix + number;
    int choice = random.nextInt(1000);
    if (choice < 250) {
      putWithAttributes(EXPIRING, unique);
    } else if (choice < 480) {
      putWithAttributes(VERSIONED, small);
    } else if (choice < 520) {
      s3.deleteObject(b -> b.bucket(VERSIONED).key(small));
    } else if (choice < 620) {
      expected.put(store, small, content(random.nextInt(60_000)));
    } else if (choice < 660) {
      expected.delete(store, choice < 656 ? small : large);
    } else if (choice < 675) {
      expected.put(store, large, content(140_000 + random.nextInt(1_500_000)));
    } else if (choice < 677) {
      var sizes = List.of(PART_BYTES, 1 + random.nextInt(2_000_000));
      expected.multipart(store, large, new Content(random.nextLong(), sizes));
    } else if (choice < 682) {
      abandonMultipartUpload(unique);
    } else if (choice < 687) {
      disconnectDuringUpload(unique);
    } else if (choice < 692) {
      disconnectDuringDownload(large);
    } else if (choice < 712) {
      s3.listObjectsV2(b -> b.bucket(EXPIRING).prefix(prefix).maxKeys(100));
    } else if (choice < 722) {
      s3.listObjectVersions(b -> b.bucket(VERSIONED).prefix(prefix).maxKeys(100));
    } else {
      read(choice < 745 ? large : small);
    }
  }

  private Content content(int sizeBytes) {
    return new Content(random.nextLong(), List.of(sizeBytes));
  }

  /// Incompressible metadata and tags make the journal reach a snapshot every few minutes.
  private void putWithAttributes(String bucket, String key) {
    var tags =
        IntStream.range(0, 9)
            .mapToObj(tag -> "tag" + tag + "=" + randomText(189))
            .collect(Collectors.joining("&"));
    store
        .client()
        .putObject(
            b ->
                b.bucket(bucket).key(key).metadata(Map.of("note", randomText(1_350))).tagging(tags),
            RequestBody.fromBytes(content(random.nextInt(8_000)).bytes()));
  }

  private String randomText(int bytes) {
    return Base64.getUrlEncoder()
        .encodeToString(NodeS3Client.randomBytes(random.nextLong(), bytes));
  }

  private void read(String key) {
    var content = expected.contentOf(key);
    var actual = store.find(PLAIN, key);
    assertThat(actual == null ? content.isNone() : content.matches(actual))
        .as("%s is %s", key, content)
        .isTrue();
  }

  private void abandonMultipartUpload(String key) {
    var s3 = store.client();
    var id = s3.createMultipartUpload(b -> b.bucket(EXPIRING).key(key)).uploadId();
    s3.uploadPart(
        b -> b.bucket(EXPIRING).key(key).uploadId(id).partNumber(1),
        RequestBody.fromBytes(content(200_000).bytes()));
  }

  private void disconnectDuringUpload(String key) throws Exception {
    try (var put = RawPutRequest.open(RawPutRequest.presignUrl(s3Url, EXPIRING, key), "4000000")) {
      put.send(new byte[random.nextInt(2_000_000)]);
    }
  }

  private void disconnectDuringDownload(String key) throws Exception {
    if (!expected.contentOf(key).isNone()) {
      try (var body = store.client().getObject(b -> b.bucket(PLAIN).key(key))) {
        body.skipNBytes(1_000);
        body.abort();
      }
    }
  }
}
