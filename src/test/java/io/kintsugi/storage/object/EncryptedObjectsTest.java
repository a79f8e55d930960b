package io.kintsugi.storage.object;

import static io.kintsugi.storage.object.ObjectFixture.randomBytes;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.object.ObjectContract.ObjectStored;
import io.kintsugi.core.FailureCode;
import io.kintsugi.storage.object.support.DataPathConfig;
import io.vertx.core.buffer.Buffer;
import java.util.Random;
import org.junit.jupiter.api.Test;

/// Tests the encrypted data path where small segments or a small memory budget are needed.
class EncryptedObjectsTest extends ObjectTestBase {
  private ObjectStored put(String key, Buffer body) {
    return fixture.call(() -> fixture.putEncrypted(key, body, body.length()));
  }

  @Test
  void rangesCrossChunksBatchesAndSegments() throws Exception {
    redeploy(new DataPathConfig(500_003, 1_500, 30_000, 1_000, 200, 131_072, 2_000));
    var body = randomBytes(1, 1_600_000);

    assertThat(put("k", body).info().etag()).isEqualTo(md5(body));

    assertThat(fixture.segment("k", 3).offset()).isEqualTo(1_500_009);
    assertContent("k", body);
    var random = new Random(2);
    for (int round = 0; round < 30; round++) {
      int first = random.nextInt(body.length());
      int end = Math.min(body.length(), first + 1 + random.nextInt(1 << random.nextInt(21)));
      var download = fixture.get("k", (long) first, end - 1L, null);
      assertThat(download.streamFailure()).isNull();
      assertThat(download.head().offset()).isEqualTo(first);
      assertThat(download.bytes().equals(body.getBuffer(first, end)))
          .as("%d-%d", first, end)
          .isTrue();
    }
  }

  @Test
  void bodyOfWrongSizeCreatesNoObject() {
    for (int declared : new int[] {299_999, 300_001}) {
      var failure =
          fixture.expectFailure(() -> fixture.putEncrypted("k", randomBytes(1, 300_000), declared));

      assertThat(failure.code()).isEqualTo(FailureCode.INVALID_REQUEST);
    }
    assertThat(fixture.catalog.objects.entry(ObjectFixture.BUCKET, "k")).isNull();
  }

  /// The budget admits one transfer, so a leaked permit would fail the next one.
  @Test
  void pausedReadStopsOriginsAndReleasesMemoryWhenCancelled() throws Exception {
    redeploy(CONFIG, 4_000_000);
    var body = randomBytes(1, 30 * STRIPE);
    put("k", body);

    fixture.call(() -> fixture.pauseAfterFirstBuffer("k"));
    long sent = fixture.origins.stream().mapToLong(origin -> origin.sentBytes.get()).sum();
    assertThat(sent).isLessThan(15L * STRIPE);
    fixture.call(() -> fixture.cancelAfterFirstBuffer("k"));

    assertContent("k", body);
  }
}
