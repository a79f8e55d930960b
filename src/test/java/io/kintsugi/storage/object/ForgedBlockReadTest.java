package io.kintsugi.storage.object;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.object.ObjectContract.RestripeSegment;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.storage.object.ObjectFakeOrigin.Fault;
import io.kintsugi.testing.BlockForgery;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.time.Duration;
import java.util.List;
import java.util.function.Consumer;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;

/// Tests that no read takes data from a forged block.
class ForgedBlockReadTest extends ObjectTestBase {
  private static final int BLOCK_1 = StripeLayout.FILE_HEADER_BYTES + StripeLayout.BLOCK_BYTES;

  private final Buffer body = ObjectFixture.randomBytes(1, STRIPE + 50_000);

  @Test
  void copyFallsBackToParity() {
    var segment = store(body);
    forge(segment, 0);

    fixture.call(() -> fixture.copyAsync("k", "copy", null, null));

    assertContent("copy", body);
    awaitReported(0);
  }

  @Test
  void partCopyFallsBackToParity() throws Exception {
    forge(store(body), 0);

    assertPartCopy(STRIPE, STRIPE + 100);

    awaitReported(0);
  }

  @Test
  void restripeFallsBackToParity() {
    var segment = store(body);
    forge(segment, 1);

    fixture.call(() -> restripe(segment));

    assertContent("k", body);
    awaitReported(1);
  }

  @Test
  void nothingIsWrittenFromMoreThanMForgedShards() {
    var segment = store(body);
    List.of(0, 3, 4).forEach(index -> forge(segment, index));

    assertThat(
            List.of(
                fixture.expectFailure(() -> fixture.copyAsync("k", "copy", null, null)),
                fixture.expectFailure(() -> fixture.copyPartAsync("k", STRIPE, STRIPE + 9)),
                fixture.expectFailure(() -> restripe(segment))))
        .allMatch(failure -> failure.is(FailureCode.CORRUPT));
    assertThat(fixture.catalog.objects.entry(ObjectFixture.BUCKET, "copy")).isNull();
    assertThat(fixture.catalog.objects.swaps).isEmpty();
  }

  @Test
  void shardThatChangesBetweenPartCopiesIsNotCopied() throws Exception {
    var segment = store(body);
    assertPartCopy(0, 100);
    forge(segment, 0);

    assertPartCopy(STRIPE, STRIPE + 100);

    awaitReported(0);
  }

  @Test
  void copyReportsOutageAsUnavailable() {
    var segment = store(body);
    for (var location : segment.locations().subList(0, 3)) {
      fixture.origin(location.originId()).fault = Fault.UNREACHABLE;
    }

    var failure = fixture.expectFailure(() -> fixture.copyAsync("k", "copy", null, null));

    assertThat(failure.code()).isEqualTo(FailureCode.UNAVAILABLE);
    assertNoDamage();
  }

  @Test
  void downloadOfSingleBlockFallsBackToParity() {
    var small = ObjectFixture.randomBytes(2, 200_000);
    var segment = store(small);
    edit(segment, 0, file -> BlockForgery.forgePayload(file, StripeLayout.FILE_HEADER_BYTES));

    assertContent("k", small);

    awaitReported(0);
  }

  @Test
  void shardOfAnotherFormatIsNotServed() {
    var segment = store(body);
    edit(
        segment,
        0,
        file -> {
          BlockForgery.setFormat(file, 1);
          BlockForgery.stripTag(file, BLOCK_1);
          BlockForgery.forgePayload(file, BLOCK_1);
        });

    assertContent("k", body);

    awaitReported(0);
  }

  @Test
  void shortRangeFallsBackToParity() {
    forge(store(body), 0);

    var download = fixture.get("k", (long) STRIPE, STRIPE + 9L, null);

    assertThat(download.bytes()).isEqualTo(body.getBuffer(STRIPE, STRIPE + 10));
    awaitReported(0);
  }

  @Test
  void encryptedDownloadFallsBackToParity() {
    var large = ObjectFixture.randomBytes(3, 4 * STRIPE);
    fixture.call(() -> fixture.putEncrypted("k", large, large.length()));
    forge(fixture.segment("k", 0), 1);

    assertContent("k", large);
    awaitReported(1);
  }

  /// The holder of a data key can write valid ciphertext, but not its tags.
  @Test
  void validCiphertextWithWrongTagsIsNeitherServedNorCopied() {
    fixture.call(() -> fixture.putEncrypted("k", body, body.length()));
    var segment = fixture.segment("k", 0);
    for (int index : List.of(1, 3, 4)) {
      edit(segment, index, file -> BlockForgery.stripTag(file, BLOCK_1));
    }

    assertThat(
            List.of(
                fixture.expectFailure(() -> fixture.getAsync("k", STRIPE + 1L, null, null)),
                fixture.expectFailure(() -> fixture.getAsync("k", null, null, 30_000L)),
                fixture.expectFailure(() -> fixture.copyAsync("k", "copy", null, null)),
                fixture.expectFailure(() -> fixture.copyPartAsync("k", 0, body.length() - 1))))
        .allMatch(failure -> failure.is(FailureCode.CORRUPT));
  }

  private void assertPartCopy(int from, int to) throws Exception {
    var part = fixture.call(() -> fixture.copyPartAsync("k", from, to - 1));
    assertThat(part.etag()).isEqualTo(md5(body.getBuffer(from, to)));
  }

  private Future<?> restripe(Segment segment) {
    fixture.catalog.objects.layout = new ErasureLayout(4, 2);
    fixture.catalog.grantClaim(7, segment);
    var request =
        new RestripeSegment(ObjectFixture.BUCKET, "k", segment.writeId(), segment, 7, 1, null);
    return fixture.env().bus().request(ObjectContract.RESTRIPE_SEGMENT, request);
  }

  private void awaitReported(int index) {
    Awaitility.await()
        .atMost(Duration.ofSeconds(30))
        .untilAsserted(() ->
            assertThat(fixture.catalog.damages()).map(Damage::shardIndex).containsOnly(index));
  }

  private void forge(Segment segment, int index) {
    edit(segment, index, file -> BlockForgery.forgePayload(file, BLOCK_1));
  }

  private void edit(Segment segment, int index, Consumer<byte[]> change) {
    var file = fixture.shardFile(segment, segment.locations().get(index));
    var bytes = file.getBytes();
    change.accept(bytes);
    file.setBytes(0, bytes);
  }

  private Segment store(Buffer content) {
    fixture.put("k", content);
    return fixture.segment("k", 0);
  }
}
