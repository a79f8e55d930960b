package io.kintsugi.object;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.ObjectContract;
import io.kintsugi.contract.ObjectContract.RestripeSegment;
import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.FailureCode;
import io.kintsugi.format.PartialManifest;
import io.kintsugi.format.ShardDigest;
import io.kintsugi.format.ShardFooter;
import io.kintsugi.format.ShardFormat;
import io.kintsugi.format.StripeLayout;
import io.kintsugi.object.ObjectFakeOrigin.Fault;
import io.kintsugi.testing.BlockForgery;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Tests that reads which create new segments never take data from a forged block, whatever the
/// format of the source.
class ForgedBlockReadTest extends ObjectTestBase {
  private static final int BLOCK_1 = StripeLayout.FILE_HEADER_BYTES + StripeLayout.BLOCK_BYTES;

  private final Buffer body = ObjectFixture.randomBytes(1, STRIPE + 50_000);

  @ParameterizedTest
  @EnumSource
  void copyFallsBackToParity(ShardFormat format) {
    var segment = store(format, body);
    forge(segment, 0);

    fixture.call(() -> fixture.copyAsync("k", "copy", null, null));

    assertContent("copy", body);
    assertThat(fixture.segment("copy", 0).format()).isEqualTo(ShardFormat.TAGGED.number());
    awaitReported(0);
  }

  @ParameterizedTest
  @EnumSource
  void partCopyFallsBackToParity(ShardFormat format) throws Exception {
    forge(store(format, body), 0);

    assertPartCopy(STRIPE, STRIPE + 100);

    awaitReported(0);
  }

  @ParameterizedTest
  @EnumSource
  void restripeFallsBackToParity(ShardFormat format) {
    var segment = store(format, body);
    forge(segment, 1);

    fixture.call(() -> restripe(segment));

    assertThat(fixture.segment("k", 0).format()).isEqualTo(ShardFormat.TAGGED.number());
    assertContent("k", body);
    awaitReported(1);
  }

  @ParameterizedTest
  @EnumSource
  void nothingIsWrittenFromMoreThanMForgedShards(ShardFormat format) {
    var segment = store(format, body);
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
  void untaggedShardThatChangesAfterItsVerificationIsNotCopied() throws Exception {
    var segment = store(ShardFormat.UNTAGGED, body);
    assertPartCopy(0, 100);
    forge(segment, 0);

    assertPartCopy(STRIPE, STRIPE + 100);

    awaitReported(0);
  }

  @Test
  void partCopiesShareOneVerificationOfUntaggedShards() throws Exception {
    store(ShardFormat.UNTAGGED, body);
    assertPartCopy(0, 100);
    long sentBefore = sentBytes();

    assertPartCopy(100, 200);

    assertThat(sentBytes() - sentBefore).isLessThanOrEqualTo(3L * StripeLayout.BLOCK_BYTES);
  }

  @Test
  void copyOfUntaggedSegmentReportsOutageAsUnavailable() {
    var segment = store(ShardFormat.UNTAGGED, body);
    for (var location : segment.locations().subList(0, 3)) {
      fixture.origin(location.originId()).fault = Fault.UNREACHABLE;
    }

    var failure = fixture.expectFailure(() -> fixture.copyAsync("k", "copy", null, null));

    assertThat(failure.code()).isEqualTo(FailureCode.UNAVAILABLE);
    assertNoDamage();
  }

  @Test
  void untaggedShardsStayReadable() {
    store(ShardFormat.UNTAGGED, body);
    assertContent("k", body);
    assertNoDamage();
  }

  @Test
  void downloadComparesUntaggedSingleBlockWithCatalog() {
    var small = ObjectFixture.randomBytes(2, 200_000);
    var segment = store(ShardFormat.UNTAGGED, small);
    edit(segment, 0, file -> BlockForgery.forgePayload(file, StripeLayout.FILE_HEADER_BYTES));

    assertContent("k", small);

    awaitReported(0);
  }

  @Test
  void onlyDownloadsSkipLocalTagsWhenConfigured() throws Exception {
    extraConfig.put("verifyLocalTags", false);
    redeploy(CONFIG);
    forge(store(ShardFormat.TAGGED, body), 0);

    assertThat(fixture.get("k").bytes().equals(body)).isFalse();
    fixture.call(() -> fixture.copyAsync("k", "copy", null, null));
    assertContent("copy", body);
  }

  @Test
  void downloadsNeverSkipTagsOfSegmentWithRemoteOrigin() throws Exception {
    var segment = store(ShardFormat.TAGGED, body);
    fixture.origin(segment.locations().getFirst().originId()).kind = OriginKind.NFS;
    extraConfig.put("verifyLocalTags", false);
    redeploy(CONFIG);
    forge(segment, 0);

    assertContent("k", body);
  }

  private long sentBytes() {
    return fixture.origins.stream().mapToLong(origin -> origin.sentBytes.get()).sum();
  }

  private void assertPartCopy(int from, int to) throws Exception {
    var part = fixture.call(() -> fixture.copyPartAsync("k", from, to - 1));
    assertThat(part.etag()).isEqualTo(md5(body.getBuffer(from, to)));
  }

  private Future<?> restripe(Segment segment) {
    fixture.catalog.objects.layout = new ErasureLayout(4, 2);
    var request = new RestripeSegment(ObjectFixture.BUCKET, "k", segment.writeId(), segment, 7, 1);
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

  private Segment store(ShardFormat format, Buffer content) {
    fixture.put("k", content);
    if (format == ShardFormat.UNTAGGED) {
      var old = Objects.requireNonNull(fixture.catalog.objects.entry(ObjectFixture.BUCKET, "k"));
      var segments = List.of(rewriteUntagged(old.segments().getFirst()));
      fixture.catalog.objects.replace(
          "k", new ObjectEntry(old.bucket(), old.key(), old.versionId(), old.info(), segments));
    }
    return fixture.segment("k", 0);
  }

  /// Turns the shards into those that format 1 prescribes for the same write.
  private Segment rewriteUntagged(Segment segment) {
    var manifest = manifest(segment);
    var old = manifest.draft();
    var draft =
        new PartialManifest(
            ShardFormat.UNTAGGED,
            old.writeId(),
            old.bucket(),
            old.key(),
            old.version(),
            old.upload(),
            old.segment(),
            old.created(),
            old.attributes(),
            old.geometry());
    var layout = draft.layout();
    var digests = new ArrayList<String>();
    for (var location : segment.locations()) {
      edit(
          segment,
          location.index(),
          file -> {
            BlockForgery.setFormat(file, ShardFormat.UNTAGGED.number());
            for (int block = 0; block < layout.stripes(); block++) {
              BlockForgery.stripTag(file, (int) layout.blockOffset(block));
            }
            var digest = new ShardDigest(draft.header(location.index()));
            digest.update(file, StripeLayout.FILE_HEADER_BYTES, (int) layout.shardBlocksBytes());
            digests.add(digest.finish());
          });
    }
    var footer = ShardFooter.encode(draft.seal(manifest.etag(), null, digests), ObjectFixture.KEY);
    for (var location : segment.locations()) {
      fixture.shardFile(segment, location).setBytes((int) layout.footerOffset(), footer);
    }
    return new Segment(
        0,
        segment.writeId(),
        0,
        segment.sizeBytes(),
        segment.layout(),
        footer.length,
        ShardDigest.ofFooter(footer),
        digests,
        segment.shardBytes(),
        segment.locations(),
        ShardFormat.UNTAGGED.number());
  }
}
