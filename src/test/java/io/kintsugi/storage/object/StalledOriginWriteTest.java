package io.kintsugi.storage.object;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.object.ObjectContract.CopyRunning;
import io.kintsugi.contract.object.ObjectContract.PartStored;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.storage.object.ObjectFakeOrigin.Fault;
import io.kintsugi.storage.object.support.DataPathConfig;
import io.vertx.core.Future;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests writes whose quorum needs an origin that hangs, fails or is slow. The layout is 2+1 on
/// three origins unless a test changes that.
@Tag("slow")
class StalledOriginWriteTest extends ObjectTestBase {
  private static final int LARGE = 3 * STRIPE;

  @BeforeEach
  void useThreeOrigins() {
    fixture.catalog.objects.layout = new ErasureLayout(2, 1);
    useOrigins(3);
  }

  private void useOrigins(int count) {
    for (int i = 0; i < fixture.origins.size(); i++) {
      fixture.origins.get(i).selectable = i < count;
    }
  }

  /// Every first placement includes this origin.
  private ObjectFakeOrigin hang(Fault fault) {
    var origin = fixture.origins.get(2);
    origin.fault = fault;
    origin.confirmsStall = true;
    return origin;
  }

  private static void assertDurableElsewhere(Segment segment, ErasureLayout layout) {
    assertThat(segment.layout()).isEqualTo(layout);
    assertThat(segment.locations())
        .hasSize(layout.shards())
        .allMatch(location -> location.durable() && !location.originId().equals("disk-2"));
  }

  @ParameterizedTest
  @EnumSource(
      names = {"WRITE_HANGS", "WRITE_STALLS", "FLUSH_HANGS", "WRITE_BREAKS", "WRITE_REFUSED"})
  void narrowsTheLayoutWithoutSpareOrigin(Fault fault) throws Exception {
    hang(fault);
    var body = ObjectFixture.randomBytes(1, LARGE);

    var stored = fixture.put("k", body);

    var segment = fixture.segment("k", 0);
    assertDurableElsewhere(segment, new ErasureLayout(1, 1));
    assertThat(segment.writeId()).isGreaterThan(stored.versionId());
    assertThat(manifest(segment).draft().version()).isEqualTo(stored.versionId());
    assertThat(manifest(segment).etag()).isEqualTo(md5(body));
    assertContent("k", body);
  }

  @Test
  void keepsTheLayoutWithSpareOriginWhenEveryNodeIsNeeded() {
    fixture.catalog.objects.layout = new ErasureLayout(4, 2);
    useOrigins(7);
    var nodes = List.of("a", "b", "c", "a", "b", "c", "c");
    IntStream.range(0, 7).forEach(i -> fixture.origins.get(i).group = nodes.get(i));
    hang(Fault.FLUSH_HANGS);
    var body = ObjectFixture.randomBytes(1, LARGE);

    var stored = fixture.put("k", body);

    assertThat(fixture.segment("k", 0).writeId()).isNotEqualTo(stored.versionId());
    assertDurableElsewhere(fixture.segment("k", 0), new ErasureLayout(4, 2));
    assertContent("k", body);
  }

  @Test
  void finishesPartsCopiesAndEncryptedObjects() throws Exception {
    var body = ObjectFixture.randomBytes(1, LARGE);
    fixture.put("source", body);
    hang(Fault.WRITE_HANGS);

    fixture.call(() ->
        Future.all(
            fixture.putPartAsync("k", ObjectFixture.UPLOAD, 1, body),
            fixture.copyAsync("source", "copy", null, null),
            fixture.putEncrypted("secret", body, body.length())));

    var part = fixture.catalog.uploads.committedParts.getFirst().segments().getFirst();
    assertDurableElsewhere(part, new ErasureLayout(1, 1));
    assertThat(manifest(part).partMd5()).isEqualTo(md5(body));
    assertContent("copy", body);
    assertContent("secret", body);
  }

  @Test
  void rewritesEachSegmentOfAnObject() throws Exception {
    redeploy(new DataPathConfig(STRIPE, 1_500, 30_000, 1_000, 200, 131_072, 2_000));
    hang(Fault.WRITE_REFUSED);
    var body = ObjectFixture.randomBytes(1, 3 * STRIPE);

    fixture.put("k", body);

    assertDurableElsewhere(fixture.segment("k", 1), new ErasureLayout(1, 1));
    assertContent("k", body);
  }

  @Test
  void partThatIsTooLargeToRewriteFailsAtOnceAndItsRetrySucceeds() throws Exception {
    redeploy(new DataPathConfig(STRIPE, 1_500, 600_000, 1_000, 200, 131_072, 2_000));
    var origin = hang(Fault.WRITE_HANGS);
    var body = ObjectFixture.randomBytes(1, LARGE);
    Supplier<Future<PartStored>> put =
        () -> fixture.putPartAsync("k", ObjectFixture.UPLOAD, 1, body);

    assertThatThrownBy(() -> fixture.call(put)).hasMessageContaining("has stalled");
    assertThat(origin.stalled).isTrue();
    fixture.call(put);

    var part = fixture.catalog.uploads.committedParts.getFirst().segments().getFirst();
    assertDurableElsewhere(part, new ErasureLayout(1, 1));
  }

  @Test
  void writesThatHoldTheWholeMemoryBudgetAllFinish() throws Exception {
    redeploy(CONFIG, 7_000_000);
    hang(Fault.WRITE_HANGS);
    var body = ObjectFixture.randomBytes(1, LARGE);

    fixture.call(() ->
        Future.all(
            fixture.putAsync("a", body, LARGE, WritePrecondition.NONE),
            fixture.putAsync("b", body, LARGE, WritePrecondition.NONE)));

    assertContent("a", body);
    assertContent("b", body);
  }

  @Test
  void smallObjectMovesToAnotherOrigin() {
    var origin = hang(Fault.FLUSH_HANGS);
    var body = ObjectFixture.randomBytes(1, 1000);

    for (int i = 0; origin.batchSizes.isEmpty(); i++) {
      fixture.put("k", body);
      assertDurableElsewhere(fixture.segment("k", 0), new ErasureLayout(1, 1));
      assertThat(i).isLessThan(100);
      fixture.call(() -> fixture.delay(50));
    }

    assertThat(origin.stalled).isTrue();
    assertContent("k", body);
  }

  @Test
  void reportsStalledOriginThatTheQuorumDoesNotNeed() {
    fixture.catalog.objects.layout = new ErasureLayout(1, 2);
    var origin = hang(Fault.FLUSH_HANGS);

    fixture.put("k", ObjectFixture.randomBytes(1, 1000));

    fixture.awaitUntil(() -> origin.stalled);
  }

  @Test
  void waitsForSlowOrigin() {
    var origin = fixture.origins.get(2);
    origin.shardFlushMillis = 1_000;

    fixture.put("k", ObjectFixture.randomBytes(1, LARGE));

    assertThat(fixture.segment("k", 0).layout()).isEqualTo(new ErasureLayout(2, 1));
  }

  @Test
  void slowCopyAnnouncesTheVersionIdThatItWillHave() {
    var enable = new UpdateBucket(ObjectFixture.BUCKET, null, null, null, null, null, "Enabled");
    fixture.call(() -> fixture.env().bus().request(CatalogContract.UPDATE_BUCKET, enable));
    var source = fixture.put("from", ObjectFixture.randomBytes(1, 200_000));
    fixture.origins.forEach(origin -> origin.shardFlushMillis = 2_200);
    var announced = new CopyOnWriteArrayList<CopyRunning>();

    var copy =
        fixture.call(() -> {
          fixture.env().bus().subscribe(ObjectContract.COPY_RUNNING, announced::add);
          return fixture.copyAsync("from", "to", null, null);
        });

    assertThat(copy.publicId()).isNotNull();
    assertThat(announced)
        .containsOnly(new CopyRunning("to", copy.publicId(), source.publicId(), null));
  }

  @Test
  void suspectsNoOriginWhileAllAreSlow() {
    fixture.origins.forEach(origin -> origin.shardFlushMillis = 1_000);
    fixture.origins.get(2).shardFlushMillis = 1_400;

    fixture.put("k", ObjectFixture.randomBytes(1, 200_000));

    assertThat(fixture.origins).allMatch(origin -> origin.stallChecks.get() == 0);
  }

  @Test
  void leavesOriginThatAnotherWriterReportedEvenIfAllAreSlow() {
    fixture.origins.forEach(origin -> origin.shardFlushMillis = 2_000);
    var origin = hang(Fault.FLUSH_HANGS);

    fixture.call(() -> {
      fixture.putAsync("k", ObjectFixture.randomBytes(1, 200_000), 200_000, WritePrecondition.NONE);
      return fixture
          .pollUntil(() -> !fixture.origins.getFirst().files.isEmpty(), 1500)
          .compose(_ -> {
            origin.stalled = true;
            fixture.env().bus().publish(OriginContract.ORIGIN_CHANGED, origin.state());
            return fixture.pollUntil(() -> origin.stallChecks.get() > 0, 250);
          });
    });
  }

  @Test
  void suspectsNoOriginWhileTheClientIsSlow() {
    var body = ObjectFixture.randomBytes(1, STRIPE);

    fixture.call(() -> {
      fixture.putWithoutEnd("k", body, LARGE);
      return fixture.delay(1_000);
    });

    assertThat(fixture.origins).allMatch(origin -> origin.stallChecks.get() == 0);
  }

  @ParameterizedTest
  @ValueSource(ints = {1000, LARGE})
  void waitsForStalledOriginWithoutAlternative(int size) {
    fixture.catalog.objects.layout = new ErasureLayout(1, 1);
    useOrigins(2);
    var origin = fixture.origins.get(1);
    origin.stalled = true;
    origin.confirmsStall = true;
    origin.flushMillis = 900;
    origin.shardFlushMillis = 900;

    fixture.put("k", ObjectFixture.randomBytes(1, size));

    assertThat(fixture.segment("k", 0).locations()).hasSize(2).allMatch(ShardLocation::durable);
  }

  @Test
  void neverCommitsBelowTheQuorum() {
    hang(Fault.WRITE_REFUSED);
    fixture.origins.get(0).fault = Fault.GONE;
    assertThat(failingPut(LARGE).code()).isEqualTo(FailureCode.UNAVAILABLE);

    assertThat(fixture.catalog.objects.commits).isEmpty();
  }

  @Test
  void doesNotNarrowIfTheBucketRefuses() {
    hang(Fault.WRITE_REFUSED);
    fixture.catalog.objects.onShortage = "refuse";
    assertThat(failingPut(LARGE).code()).isEqualTo(FailureCode.UNAVAILABLE);

    assertThat(fixture.catalog.objects.commits).isEmpty();
  }
}
