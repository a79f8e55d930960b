package io.kintsugi.storage.origin.placement;

import static io.kintsugi.contract.model.shard.StorageClass.STANDARD;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.LayoutContract.ChangeLayout;
import io.kintsugi.contract.model.bucket.LayoutMode;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.origin.OriginCapacityContract.OriginSpace;
import io.kintsugi.contract.origin.OriginCapacityContract.PoolSpace;
import io.kintsugi.contract.origin.OriginContract.GroupLimit;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.PlacementRequest;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.contract.origin.PoolConfig;
import io.kintsugi.contract.origin.StorageClassContract.ChangeClass;
import io.kintsugi.contract.origin.StorageClassContract.ListEdit;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.testing.TestPools;
import io.kintsugi.testing.TopologyFixture;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/// Checks what the planner accepts against the real placement, and the reasons of its refusals. The
/// first letter of an id names its node or disk.
class StorageClassPlannerProperties {
  private static final List<String> NAMES = List.of("x", "Y", "z", "standard", "glacier", "none");
  private static final List<String> S3_NAMES = List.of(STANDARD, "glacier", "COLD");
  private static final AcceptedRisks WEAKER = AcceptedRisks.of(Risk.WEAKER_CLASS);

  private static PoolSpace space(List<OriginState> pool) {
    return TestPools.of(pool).space();
  }

  private static List<OriginState> divide(List<OriginState> pool, StorageClasses classes) {
    return pool.stream()
        .map(each -> each.withStorageClass(classes.classOfOrigin(each.id())))
        .toList();
  }

  private static List<String> place(
      List<OriginState> pool, StorageClasses classes, String name, ErasureLayout layout) {
    var strategy = PlacementStrategy.ROUND_ROBIN;
    var request =
        new PlacementRequest(layout.shards(), List.of(), strategy, 1, 0)
            .withGroupLimit(GroupLimit.ofNewSegment(layout.m()))
            .withStorageClass(name);
    return PlacementPolicy.decide(
            divide(pool, classes), Map.of(), PoolConfig.DEFAULT, request, strategy)
        .chosen()
        .stream()
        .map(OriginRef::originId)
        .toList();
  }

  private static <T> T pick(Random random, List<T> values) {
    return values.get(random.nextInt(values.size()));
  }

  private static ListEdit randomEdit(
      Random random, List<String> present, List<String> all, int max) {
    return new ListEdit(
        IntStream.range(0, random.nextInt(max + 1)).mapToObj(_ -> pick(random, all)).toList(),
        present.stream().filter(_ -> random.nextInt(5) == 0).toList());
  }

  private static StorageClasses with(StorageClasses classes, StorageClass next) {
    var all = new ArrayList<>(classes.defined());
    all.removeIf(each -> each.name().equals(next.name()));
    all.add(next);
    return new StorageClasses(all);
  }

  @Test
  void noSequenceOfAcceptedChangesLeavesAClassOrABucketUnwritable() {
    int accepted = 0;
    for (long seed = 0; seed < 150; seed++) {
      var random = new Random(seed);
      int[] sizes = random.ints(random.nextInt(3, 7), 1, 4).toArray();
      var pool =
          random.nextBoolean() ? TopologyFixture.nodes(sizes) : TopologyFixture.directories(sizes);
      var ids = new ArrayList<>(pool.stream().map(OriginState::id).toList());
      ids.add("unknown");
      var bucket = TestPools.bucket("b", "2+1", LayoutMode.FIXED, 1);
      var classes = StorageClasses.NONE;
      for (int step = 0; step < 40; step++) {
        var name = pick(random, NAMES);
        var current = classes.find(name);
        var request =
            new ChangeClass(
                name,
                randomEdit(
                    random,
                    current == null ? List.of() : current.origins(),
                    ids,
                    current == null ? 4 : 1),
                random.nextInt(3) > 0
                    ? null
                    : new ErasureLayout(random.nextInt(1, 4), random.nextInt(3)),
                randomEdit(
                    random,
                    current == null ? List.of() : current.s3Names(),
                    S3_NAMES,
                    random.nextInt(2)),
                random.nextBoolean() ? null : pick(random, NAMES),
                null,
                ListEdit.NONE,
                random.nextBoolean() ? WEAKER : AcceptedRisks.NONE);
        var planner = new StorageClassPlanner(classes, space(pool), List.of(bucket));
        StorageClass next;
        try {
          next = current == null ? planner.create(request) : planner.change(request);
        } catch (KintsugiException _) {
          continue;
        }
        accepted++;
        if (current != null && next.layout().m() == 0 && current.layout().m() > 0) {
          assertThat(request.accepted()).as("seed %d", seed).isEqualTo(WEAKER);
        }
        classes = with(classes, next);
        assertSound(pool, classes, bucket, "seed " + seed + ": " + classes);
      }
    }
    assertThat(accepted).isGreaterThan(500);
  }

  private static void assertSound(
      List<OriginState> pool, StorageClasses classes, Bucket bucket, String context) {
    assertThat(classes.defined().stream().flatMap(each -> each.origins().stream()))
        .as(context)
        .doesNotHaveDuplicates()
        .doesNotContain("unknown");
    assertThat(classes.defined().stream().flatMap(each -> each.s3Names().stream()))
        .as(context)
        .doesNotHaveDuplicates();
    for (var each : classes.defined()) {
      assertThat(each.name()).isIn("x", "y", "z");
      assertThat(place(pool, classes, each.name(), each.layout()))
          .as(context)
          .hasSize(each.layout().shards())
          .isSubsetOf(each.origins());
      var last = classes.find(classes.overflowChain(each.name()).getLast());
      assertThat(last == null ? null : last.overflow()).as(context).isNull();
    }
    var applied = classes.apply(null, bucket);
    assertThat(place(pool, classes, applied.storageClass(), applied.layout()))
        .as(context)
        .hasSize(applied.layout().shards());
  }

  private static ChangeClass request(
      String name, String origins, @Nullable String layout, @Nullable String overflow) {
    return new ChangeClass(
        name,
        origins.isEmpty() ? ListEdit.NONE : ListEdit.adding(List.of(origins.split(" ", -1))),
        layout == null ? null : TestPools.layout(layout),
        ListEdit.NONE,
        overflow,
        null,
        ListEdit.NONE,
        AcceptedRisks.NONE);
  }

  private static void assertWeaker(Runnable change, String consequence) {
    assertThatThrownBy(change::run)
        .hasMessageContaining(consequence)
        .satisfies(refusal -> assertThat(Risk.refusedBy(refusal)).isEqualTo(Risk.WEAKER_CLASS));
  }

  @Test
  void classInAClusterIsCountedInNodes() {
    var planner =
        new StorageClassPlanner(
            StorageClasses.NONE, space(TopologyFixture.nodes(4, 3, 3)), List.of());
    assertThat(planner.create(request("x", "a1 b1 c1", null, null)).layout()).hasToString("2+1");
    assertThatThrownBy(() -> planner.create(request("x", "a1 a2 b1", "2+1", null)))
        .hasMessageContaining(
            "needs 3 failure domains, and its origins offer 2 (at most 1 count per node");
    assertWeaker(() -> planner.create(request("x", "a1 a2 a3", "2+1", null)), "no lost node");
    assertWeaker(() -> planner.create(request("x", "a1", null, null)), "no lost disk");
  }

  @Test
  void dataThatCouldNotFollowIsNotStranded() {
    var pool =
        TestPools.of(
                IntStream.range(0, 8)
                    .mapToObj(i -> TestPools.disk("d" + i, 100, 70))
                    .toArray(OriginSpace[]::new))
            .space();
    var request = request("x", "d0 d1 d2", null, null);
    var fixed = List.of(TestPools.bucket("b", "6+2", LayoutMode.FIXED, 400));
    assertThatThrownBy(
            () -> new StorageClassPlanner(StorageClasses.NONE, pool, fixed).create(request))
        .hasMessageContaining("fixed layout 6+2 needs 8 failure domains and STANDARD would have 5");
    var automatic = List.of(TestPools.bucket("b", "6+2", LayoutMode.AUTO, 400));
    var planner = new StorageClassPlanner(StorageClasses.NONE, pool, automatic);
    assertThatThrownBy(() -> planner.create(request))
        .hasMessageContaining(
            "of data would belong in storage class STANDARD, which would have room for");
    assertThatThrownBy(() -> planner.create(request("x", "d0 d1 d2 d3 d4 d5", null, null)))
        .hasMessageContaining("writes to bucket b and others like it would stop");
    assertThatThrownBy(() -> planner.create(request("x", "d0 d1 d2 d3 d4 d5 d6 d7", null, null)))
        .hasMessageContaining("give one class the S3 name STANDARD");
  }

  @Test
  void weakerOverflowLayoutOrBucketClassNeedsAcceptanceOnce() {
    var pool = TopologyFixture.directories(1, 1, 1, 1, 1, 1, 1, 1, 1);
    var weak = StorageClass.of("weak", List.of("a1", "b1", "c1"), TestPools.layout("2+1"));
    var strong =
        StorageClass.of("strong", List.of("d1", "e1", "f1", "g1"), TestPools.layout("2+2"));
    var classes = new StorageClasses(List.of(weak, strong));
    var planner = new StorageClassPlanner(classes, space(pool), List.of());
    assertThat(planner.change(request("weak", "", null, "strong")).overflow()).isNotNull();
    assertWeaker(
        () -> planner.change(request("strong", "", null, "weak")), "1 lost disk instead of 2");
    assertWeaker(
        () -> planner.change(request("strong", "", "3+1", null)), "1 lost disk instead of 2");

    var overflowing = with(classes, strong.withOverflow(new StorageClass.Overflow("weak", 80)));
    var later = new StorageClassPlanner(overflowing, space(pool), List.of());
    assertThat(later.change(request("strong", "h1", null, null)).origins()).contains("h1");

    var move = new ChangeLayout(UpdateBucket.ofStorageClass("b", "weak"), AcceptedRisks.NONE);
    var check = new BucketChangeCheck(classes, space(divide(pool, classes)), move);
    check.require(inStrong(0));
    assertWeaker(() -> check.require(inStrong(1)), "Cannot move bucket b: in storage class weak");
    assertThatThrownBy(() -> check.require(inStrong(5_000)))
        .hasMessageContaining("could fill storage class weak");
  }

  private static Bucket inStrong(long gigabytes) {
    var bucket = TestPools.bucket("b", "1+1", LayoutMode.AUTO, gigabytes);
    return bucket.inClass("strong", bucket.layout());
  }
}
