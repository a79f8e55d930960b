package io.kintsugi.storage.object;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.shard.ShardHeaders;
import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.object.ObjectContract.RestripeResult;
import io.kintsugi.contract.object.ObjectContract.RestripeSegment;
import io.kintsugi.contract.object.ObjectContract.Transition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.format.ShardBlock;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.storage.object.support.DataPathConfig;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.util.List;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests restriping of segments that were written with a narrow layout during an outage (T9).
class RestripeHandlerTest extends ObjectTestBase {
  private Buffer putNarrow() {
    fixture.origins.subList(4, 7).forEach(origin -> origin.selectable = false);
    var body = ObjectFixture.randomBytes(1, 2 * STRIPE + 5);
    fixture.put("k", body);
    fixture.origins.forEach(origin -> origin.selectable = true);
    return body;
  }

  private RestripeSegment restripeRequest(Segment segment) {
    fixture.catalog.grantClaim(7, segment);
    return new RestripeSegment(ObjectFixture.BUCKET, "k", segment.writeId(), segment, 7, 1, null);
  }

  @Test
  @DisplayName("Restriping changes the layout but preserves data and metadata")
  void widensNarrowSegment() {
    var body = putNarrow();
    var old = fixture.segment("k", 0);
    assertThat(old.layout()).isEqualTo(new ErasureLayout(2, 2));
    var oldManifest = manifest(old);
    var response =
        fixture.call(() ->
            fixture.env().bus().request(ObjectContract.RESTRIPE_SEGMENT, restripeRequest(old)));
    assertThat(response.outcome()).isEqualTo(RestripeResult.Outcome.RESTRIPED);
    var swap = fixture.catalog.objects.swaps.getFirst();
    assertThat(swap.oldWriteId()).isEqualTo(old.writeId());
    assertThat(swap.taskId()).isEqualTo(7);
    assertThat(swap.segment().layout()).isEqualTo(new ErasureLayout(3, 2));
    assertThat(fixture.get("k").bytes()).isEqualTo(body);
    var rewritten = manifest(fixture.segment("k", 0));
    assertThat(rewritten.etag()).isEqualTo(oldManifest.etag());
    assertThat(rewritten.draft().version()).isEqualTo(old.writeId());
    assertThat(rewritten.draft().attributes()).isEqualTo(oldManifest.draft().attributes());
    assertThat(rewritten.draft().created()).isEqualTo(oldManifest.draft().created());
    assertThat(rewritten.draft().writeId()).isNotEqualTo(oldManifest.draft().writeId());
  }

  @ParameterizedTest
  @ValueSource(ints = {5_000, 900_000})
  @DisplayName("T9: every segment of a large object is restriped from its own range")
  void restripesLaterSegments(int tailBytes) throws Exception {
    redeploy(new DataPathConfig(1_000_000, 1_500, 30_000, 1_000, 200, 131_072, 2_000));
    fixture.catalog.objects.strategy = PlacementStrategy.REPLICATED;
    fixture.origins.subList(3, 7).forEach(origin -> origin.selectable = false);
    var body = ObjectFixture.randomBytes(1, 2_000_000 + tailBytes);
    fixture.put("k", body);
    fixture.origins.subList(0, 5).forEach(origin -> origin.selectable = true);
    for (int ordinal : new int[] {2, 1, 0}) {
      var old = fixture.segment("k", ordinal);
      var response =
          fixture.call(() ->
              fixture.env().bus().request(ObjectContract.RESTRIPE_SEGMENT, restripeRequest(old)));
      assertThat(response.outcome()).isEqualTo(RestripeResult.Outcome.RESTRIPED);
    }
    assertThat(fixture.get("k").bytes()).isEqualTo(body);
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 5_000, 900_000})
  @DisplayName("C1: replicated segments extend to new origins, and small ones stay packed")
  void extendsReplicasToNewOrigins(int size) {
    fixture.catalog.objects.strategy = PlacementStrategy.REPLICATED;
    fixture.requiredAcks = 2;
    fixture.origins.subList(3, 7).forEach(origin -> origin.selectable = false);
    var body = ObjectFixture.randomBytes(1, size);
    fixture.put("k", body);
    var old = fixture.segment("k", 0);
    assertThat(old.layout()).isEqualTo(new ErasureLayout(1, 2));
    var unneeded =
        fixture.call(() ->
            fixture.env().bus().request(ObjectContract.RESTRIPE_SEGMENT, restripeRequest(old)));
    assertThat(unneeded.outcome()).isEqualTo(RestripeResult.Outcome.UNNEEDED);
    fixture.origins.subList(0, 5).forEach(origin -> origin.selectable = true);
    var response =
        fixture.call(() ->
            fixture.env().bus().request(ObjectContract.RESTRIPE_SEGMENT, restripeRequest(old)));
    assertThat(response.outcome()).isEqualTo(RestripeResult.Outcome.RESTRIPED);
    var rewritten = fixture.segment("k", 0);
    assertThat(rewritten.layout()).isEqualTo(new ErasureLayout(1, 4));
    assertThat(rewritten.locations()).allMatch(ShardLocation::durable).hasSize(5);
    assertThat(rewritten.locations())
        .allMatch(location -> (location.packed() == null) == (size > 131_072));
    assertThat(fixture.get("k").bytes()).isEqualTo(body);
    assertThat(manifest(rewritten).etag()).isEqualTo(manifest(old).etag());
  }

  @Test
  @DisplayName("C1: restriping never reduces the number of durable replicas")
  void preservesDurableReplicaCount() {
    fixture.catalog.objects.strategy = PlacementStrategy.REPLICATED;
    fixture.origins.subList(3, 7).forEach(origin -> origin.selectable = false);
    fixture.put("k", ObjectFixture.randomBytes(1, 5_000));
    var old = fixture.segment("k", 0);
    assertThat(old.locations()).allMatch(ShardLocation::durable).hasSize(3);
    fixture.origins.subList(0, 5).forEach(origin -> origin.selectable = true);
    fixture.origins.subList(1, 5).forEach(origin -> origin.flushMillis = 1_500);
    var response =
        fixture.call(() ->
            fixture.env().bus().request(ObjectContract.RESTRIPE_SEGMENT, restripeRequest(old)));
    assertThat(response.outcome()).isEqualTo(RestripeResult.Outcome.RESTRIPED);
    assertThat(fixture.segment("k", 0).locations())
        .filteredOn(ShardLocation::durable)
        .hasSizeGreaterThanOrEqualTo(3);
  }

  @ParameterizedTest
  @CsvSource({
    "900000,2,2,2",
    "900000,2,3,2",
    "900000,3,4,3",
    "900000,1,1,1",
    "5000,3,3,1",
    "0,3,1,1"
  })
  void followsLayoutChange(int sizeBytes, int k, int m, int expectedK) {
    var body = ObjectFixture.randomBytes(1, sizeBytes);
    fixture.put("k", body);
    var old = fixture.segment("k", 0);
    var degraded = old.withLocations(old.locations().subList(1, old.locations().size()));
    fixture.catalog.objects.layout = new ErasureLayout(k, m);
    fixture.call(() ->
        fixture.env().bus().request(ObjectContract.RESTRIPE_SEGMENT, restripeRequest(degraded)));
    assertThat(fixture.segment("k", 0).layout()).isEqualTo(new ErasureLayout(expectedK, m));
    assertThat(fixture.get("k").bytes()).isEqualTo(body);
  }

  @Test
  void runningReadContinuesAfterOldEncodingIsDeleted() throws Exception {
    redeploy(new DataPathConfig(1_000_000, 1_500, 30_000, 1_000, 200, 131_072, 2_000));
    var body = ObjectFixture.randomBytes(1, 12_000_000);
    fixture.put("k", body);
    var source =
        fixture.call(() ->
            Future.succeededFuture(
                fixture.env().streams().listen(StreamTransport.SHARD_WINDOW_BYTES)));
    var download =
        fixture.call(() -> {
          var started = fixture.getAsync("k", new ByteRange(7L, 11_500_000L, null), source);
          source.pause();
          return Future.succeededFuture(started);
        });
    fixture.awaitUntil(() -> fixture.origins.stream().anyMatch(origin -> origin.reads.get() > 0));

    var old = fixture.segment("k", 10);
    fixture.catalog.objects.layout = new ErasureLayout(2, 2);
    fixture.call(
        () -> fixture.env().bus().request(ObjectContract.RESTRIPE_SEGMENT, restripeRequest(old)));
    for (var location : old.locations()) {
      fixture.origin(location.originId()).files.remove(ObjectFixture.shardName(old, location));
    }

    var result =
        fixture.call(() -> {
          source.resume();
          return download;
        });
    assertThat(result.streamFailure()).isNull();
    assertThat(result.bytes()).isEqualTo(body.getBuffer(7, 11_500_001));
    assertThat(fixture.healEvents).isEmpty();
  }

  @Test
  void failsWithTooFewOrigins() {
    putNarrow();
    fixture.origins.subList(4, 7).forEach(origin -> origin.selectable = false);
    var old = fixture.segment("k", 0);
    var failure =
        fixture.expectFailure(() ->
            fixture
                .env()
                .bus()
                .request(ObjectContract.RESTRIPE_SEGMENT, restripeRequest(old))
                .mapEmpty());
    assertThat(failure.code()).isEqualTo(FailureCode.UNAVAILABLE);
    assertThat(fixture.catalog.objects.swaps).isEmpty();
  }

  @Test
  void skipsFullWidthSegment() {
    fixture.put("k", ObjectFixture.randomBytes(1, 2 * STRIPE));
    var fullWidth = fixture.segment("k", 0);
    var response =
        fixture.call(() ->
            fixture
                .env()
                .bus()
                .request(ObjectContract.RESTRIPE_SEGMENT, restripeRequest(fullWidth)));
    assertThat(response.outcome()).isEqualTo(RestripeResult.Outcome.UNNEEDED);
    assertThat(fixture.catalog.objects.swaps).isEmpty();
  }

  @Test
  @DisplayName("A shard that fails read-back verification is never referenced")
  void doesNotSwapAfterFailedReadBack() {
    putNarrow();
    var old = fixture.segment("k", 0);
    fixture.origins.get(5).failsVerification = true;
    fixture.origins.get(6).failsVerification = true;
    fixture.origins.get(4).failsVerification = true;
    var failure =
        fixture.expectFailure(() ->
            fixture
                .env()
                .bus()
                .request(ObjectContract.RESTRIPE_SEGMENT, restripeRequest(old))
                .mapEmpty());
    assertThat(failure.code()).isEqualTo(FailureCode.UNAVAILABLE);
    assertThat(fixture.catalog.objects.swaps).isEmpty();
  }

  /// Corrupts a byte and recomputes the block header, as a faulty writer would.
  private void forge(Segment segment, int index) {
    fixture.flipBit(
        segment, index, StripeLayout.FILE_HEADER_BYTES + StripeLayout.BLOCK_HEADER_BYTES + 5);
    var file = fixture.shardFile(segment, segment.locations().get(index));
    var bytes = file.getBytes();
    ShardBlock.encodeHeader(
        bytes,
        StripeLayout.FILE_HEADER_BYTES,
        ShardHeaders.of(segment, index),
        0,
        ObjectFixture.KEY);
    file.setBytes(0, bytes);
  }

  @Test
  @DisplayName("Data that does not match its MD5 is not restriped")
  void doesNotSwapOnMd5Mismatch() {
    var body = putNarrow();
    var old = fixture.segment("k", 0);
    forge(old, 0);
    assertThat(fixture.get("k").bytes())
        .as("block checksums do not detect the corruption")
        .isNotEqualTo(body);
    var failure =
        fixture.expectFailure(() ->
            fixture
                .env()
                .bus()
                .request(ObjectContract.RESTRIPE_SEGMENT, restripeRequest(old))
                .mapEmpty());
    assertThat(failure.code()).isEqualTo(FailureCode.CORRUPT);
    assertThat(fixture.catalog.objects.swaps).isEmpty();
  }

  /// Gives the last four origins to the class `archive`, and leaves three for new objects.
  private List<String> defineArchive(ErasureLayout layout) {
    var ids = fixture.origins.subList(3, 7).stream().map(origin -> origin.id).toList();
    fixture.catalog.storageClasses.put(StorageClass.of("archive", ids, layout));
    fixture.catalog.objects.layout = new ErasureLayout(2, 1);
    return ids;
  }

  private Future<RestripeResult> startTransition(Transition transition) {
    var old = fixture.segment("k", 0);
    fixture.catalog.grantClaim(7, old);
    return fixture
        .env()
        .bus()
        .request(
            ObjectContract.RESTRIPE_SEGMENT,
            new RestripeSegment(
                ObjectFixture.BUCKET, "k", old.writeId(), old, 7, 1, null, transition));
  }

  private RestripeResult.Outcome moveToArchive(boolean sourcesVerified, String... avoid) {
    return fixture
        .call(() -> startTransition(new Transition("archive", List.of(avoid), sourcesVerified)))
        .outcome();
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 5_000, 900_000})
  void transitionWritesEveryShardInTheClassAndLaterRestripesStayThere(int size) {
    var archive = defineArchive(new ErasureLayout(2, 1));
    var body = ObjectFixture.randomBytes(1, size);
    fixture.put("k", body);
    fixture.origin(archive.get(1)).flushMillis = 400;

    assertThat(moveToArchive(false, archive.getFirst()))
        .isEqualTo(RestripeResult.Outcome.RESTRIPED);

    var moved = fixture.catalog.objects.swaps.getLast().segment();
    assertThat(moved.storageClass()).isEqualTo("archive");
    assertThat(moved.locations())
        .hasSize(size > 131_072 ? 3 : 2)
        .allMatch(location -> location.durable() && (location.packed() == null) == (size > 131_072))
        .extracting(ShardLocation::originId)
        .isSubsetOf(archive.subList(1, 4));
    assertThat(fixture.get("k").bytes()).isEqualTo(body);

    fixture.catalog.storageClasses.put(
        StorageClass.of("archive", archive, new ErasureLayout(2, 2)).withVersion(1));
    fixture.call(() ->
        fixture
            .env()
            .bus()
            .request(ObjectContract.RESTRIPE_SEGMENT, restripeRequest(fixture.segment("k", 0))));

    var widened = fixture.catalog.objects.swaps.getLast().segment();
    assertThat(widened.storageClass()).isEqualTo("archive");
    assertThat(widened.layout().m()).isEqualTo(2);
    assertThat(widened.locations()).extracting(ShardLocation::originId).isSubsetOf(archive);
  }

  @Test
  void transitionNeedsVerifiedSourcesUnlessTheMd5ConfirmsThem() {
    defineArchive(new ErasureLayout(2, 2));
    var body = ObjectFixture.randomBytes(1, 900_000);
    fixture.put("k", body);
    forge(fixture.segment("k", 0), 0);
    assertThat(moveToArchive(false)).isEqualTo(RestripeResult.Outcome.UNCONFIRMED);

    fixture.call(() -> fixture.putEncrypted("k", body, body.length()));
    assertThat(moveToArchive(false)).isEqualTo(RestripeResult.Outcome.UNCONFIRMED);
    assertThat(fixture.catalog.objects.swaps).isEmpty();

    assertThat(moveToArchive(true)).isEqualTo(RestripeResult.Outcome.RESTRIPED);
    assertThat(fixture.get("k").bytes()).isEqualTo(body);
  }

  @Test
  void transitionIsNotSwappedWithoutEveryShardOrWithABadRemoteOne() throws Exception {
    var archive = defineArchive(new ErasureLayout(2, 2));
    fixture.put("k", ObjectFixture.randomBytes(1, 900_000));
    var cloud = fixture.origin(archive.getLast());
    cloud.kind = OriginKind.S3;
    cloud.failsVerification = true;
    redeploy(new DataPathConfig(1_000_000, 1_500, 30_000, 1_000, 200, 131_072, 2_000));

    assertThat(
            fixture
                .expectFailure(
                    () -> startTransition(new Transition("archive", List.of(), false)).mapEmpty())
                .text())
        .contains("verification failed on origin " + cloud.id);
    assertThat(
            fixture
                .expectFailure(() ->
                    startTransition(new Transition("archive", List.of(cloud.id), false)).mapEmpty())
                .text())
        .contains("storage class archive", "only 3 origins");
    assertThat(fixture.catalog.objects.swaps).isEmpty();
  }
}
