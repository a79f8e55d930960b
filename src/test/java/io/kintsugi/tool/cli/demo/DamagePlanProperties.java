package io.kintsugi.tool.cli.demo;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.tool.cli.demo.DamagePlan.Kind;
import io.kintsugi.tool.cli.demo.DamagePlan.ObjectShards;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Checks that the demo's damage exceeds parity only for the chosen objects.
class DamagePlanProperties {
  private static final int ORIGINS = 8;
  private static final String WIPED_ORIGIN = "disk-3";

  static LongStream seeds() {
    return LongStream.range(0, 50);
  }

  private static List<ObjectShards> stored(long seed, int count) {
    var random = new Random(seed);
    return IntStream.range(0, count).mapToObj(i -> stored(random, "b/object-" + i)).toList();
  }

  private static ObjectShards stored(Random random, String object) {
    boolean copies = random.nextBoolean();
    int k = copies ? 1 : 6;
    var origins = new ArrayList<>(IntStream.rangeClosed(1, ORIGINS).boxed().toList());
    Collections.shuffle(origins, random);
    long blockBytes = copies && random.nextInt(4) == 0 ? 0 : 1_000;
    int head = copies ? DemoShardFile.HEADER_BYTES : DemoShardFile.BLOCKS_OFFSET;
    // Small objects share packs, at different offsets.
    long offset = copies ? 2_048L * random.nextInt(10_000) : 0;
    var shards =
        IntStream.range(0, k + 2)
            .mapToObj(i ->
                new DemoShardFile(
                    Path.of(copies ? "packs/" + origins.get(i) : object + "." + i),
                    "disk-" + origins.get(i),
                    object,
                    i,
                    k,
                    2,
                    offset,
                    head + blockBytes + 500,
                    500,
                    copies,
                    object))
            .toList();
    return new ObjectShards(object, k, 2, shards);
  }

  /// Counts the missing or corrupt shards per object.
  private static Map<String, Integer> losses(List<ObjectShards> stored, DamagePlan damage) {
    var losses = new HashMap<String, Integer>();
    for (var object : stored) {
      losses.put(
          object.object(),
          (int) object.shards().stream().filter(s -> s.origin().equals(WIPED_ORIGIN)).count());
    }
    for (var fault : damage.faults()) {
      assertThat(fault.shard().origin()).isNotEqualTo(WIPED_ORIGIN);
      assertThat(fault.kind().appliesTo(fault.shard())).as("%s", fault).isTrue();
      losses.merge(fault.shard().object(), 1, Integer::sum);
      if (fault.other() != null) {
        losses.merge(fault.other().object(), 1, Integer::sum);
      }
    }
    return losses;
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void damageStaysWithinParity(long seed) {
    var stored = stored(seed, 60);
    var damage = DamagePlan.plan(stored, WIPED_ORIGIN, 0, seed);
    assertThat(damage.lost()).isEmpty();
    assertThat(losses(stored, damage).values()).allMatch(lost -> lost <= 2);
    assertThat(damage.counts().keySet()).doesNotContain(Kind.DESTROY).hasSize(10);
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void onlyChosenObjectsAreLost(long seed) {
    var stored = stored(seed, 60);
    var damage = DamagePlan.plan(stored, WIPED_ORIGIN, 10, seed);
    assertThat(damage.lost()).hasSize(10).doesNotHaveDuplicates();
    losses(stored, damage)
        .forEach((object, lost) ->
            assertThat(lost > 2).as(object).isEqualTo(damage.lost().contains(object)));
  }

  /// An object with duplicate shards is affected only by pack faults and the wiped origin.
  @ParameterizedTest
  @MethodSource("seeds")
  void skipsObjectsWithDuplicateShards(long seed) {
    var stored = new ArrayList<>(stored(seed, 60));
    var once = stored.getFirst();
    var shards = new ArrayList<>(once.shards());
    shards.add(shards.getFirst());
    var twice = new ObjectShards(once.object(), once.k(), once.m(), shards);
    stored.set(0, twice);
    var damage = DamagePlan.plan(stored, WIPED_ORIGIN, 10, seed);
    assertThat(twice.hasAllShards()).isTrue();
    assertThat(damage.lost()).doesNotContain(twice.object());
    assertThat(damage.damagedObjects(stored)).doesNotContain(twice.object());
    assertThat(DamagePlan.ambiguousObjects(stored)).containsExactly(twice.object());
    assertThat(damage.faults())
        .filteredOn(fault -> fault.shard().object().equals(twice.object()))
        .allMatch(fault -> fault.kind() == Kind.DELETE_PACK || fault.kind() == Kind.TRUNCATE_PACK);
  }

  @ParameterizedTest
  @MethodSource("seeds")
  void planIsDeterministic(long seed) {
    var stored = stored(seed, 30);
    assertThat(DamagePlan.plan(stored, WIPED_ORIGIN, 3, seed))
        .isEqualTo(DamagePlan.plan(stored, WIPED_ORIGIN, 3, seed));
  }
}
