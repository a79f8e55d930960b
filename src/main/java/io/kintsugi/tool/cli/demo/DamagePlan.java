package io.kintsugi.tool.cli.demo;

import static java.util.stream.Collectors.toSet;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// The shard faults that the demo injects, derived from a random seed. Every object stays
/// recoverable except those in `lost`.
///
/// @param wipedOrigin the origin whose files are all deleted
/// @param lost the objects that are deliberately damaged beyond their parity
record DamagePlan(String wipedOrigin, List<ShardFault> faults, List<String> lost) {
  enum Kind {
    DELETE_DATA("data shards deleted"),
    FLIP_DATA("bits flipped in data"),
    FLIP_PARITY("bits flipped in parity"),
    FLIP_HEADER("bits flipped in headers"),
    FLIP_FOOTER("bits flipped in footers"),
    TRUNCATE("shards truncated"),
    SWAP("shards swapped"),
    DELETE_PARITY("parity shards deleted"),
    DELETE_PACK("shards in a deleted pack"),
    TRUNCATE_PACK("shards cut off a truncated pack"),
    DESTROY("shards destroyed beyond parity");

    final String label;

    Kind(String label) {
      this.label = label;
    }

    boolean appliesTo(DemoShardFile shard) {
      return switch (this) {
        case DELETE_DATA -> shard.isData() && !shard.packed();
        case DELETE_PARITY -> !shard.isData() && !shard.packed();
        case FLIP_DATA -> shard.isData() && shard.hasBlocks();
        case FLIP_PARITY -> !shard.isData() && shard.hasBlocks();
        case TRUNCATE, SWAP -> !shard.packed();
        case DELETE_PACK, TRUNCATE_PACK -> shard.packed();
        case FLIP_HEADER, FLIP_FOOTER, DESTROY -> true;
      };
    }
  }

  private static final List<Kind> RECOVERABLE_KINDS =
      List.of(
          Kind.DELETE_DATA,
          Kind.FLIP_DATA,
          Kind.FLIP_PARITY,
          Kind.FLIP_HEADER,
          Kind.FLIP_FOOTER,
          Kind.TRUNCATE,
          Kind.SWAP,
          Kind.DELETE_PARITY);

  /// A recoverable object loses its shard on the wiped origin and at most one more.
  static final int MAX_LOSSES = 2;

  /// @param other the second shard of a swap, otherwise null
  record ShardFault(Kind kind, DemoShardFile shard, @Nullable DemoShardFile other) {}

  /// All shards of one write.
  record ObjectShards(String object, int k, int m, List<DemoShardFile> shards) {
    boolean hasBytes() {
      return shards.getFirst().hasBlocks();
    }

    boolean hasAllShards() {
      return shards.stream().map(DemoShardFile::index).distinct().count() == k + m;
    }

    /// A timed-out shard write may have completed next to its replacement. The files alone do not
    /// show which of the two the catalog references.
    boolean hasNoDuplicates() {
      return shards.size() == k + m;
    }
  }

  static DamagePlan plan(
      List<ObjectShards> stored, String wipedOrigin, int unrecoverableCount, long seed) {
    var random = new Random(seed);
    var shuffled = new ArrayList<>(stored);
    Collections.shuffle(shuffled, random);
    var faults = new ArrayList<ShardFault>();
    var lost = new ArrayList<String>();
    // An empty object is readable without any shard, so it cannot be lost.
    var breakable =
        shuffled.stream().filter(object -> object.hasBytes() && object.hasNoDuplicates()).toList();
    var unrecoverable = breakable.subList(0, Math.min(unrecoverableCount, breakable.size()));
    for (var object : unrecoverable) {
      lost.add(object.object());
      destroy(object, wipedOrigin, random, faults);
    }
    var packs = PackDamagePlan.plan(stored, wipedOrigin, Set.copyOf(lost), random);
    var alreadyDamaged = packs.stream().map(fault -> fault.shard().writeId()).collect(toSet());
    unrecoverable.forEach(object -> alreadyDamaged.add(object.shards().getFirst().writeId()));
    var remaining =
        shuffled.stream()
            .filter(object -> object.m() >= MAX_LOSSES && object.hasNoDuplicates())
            .filter(object -> !alreadyDamaged.contains(object.shards().getFirst().writeId()))
            .toList();
    damageOneShardEach(remaining, wipedOrigin, random, faults);
    // Pack faults come last, because other faults need the pack to exist.
    faults.addAll(packs);
    return new DamagePlan(wipedOrigin, List.copyOf(faults), List.copyOf(lost));
  }

  /// Damages one shard per object, using the least recently used applicable kind.
  private static void damageOneShardEach(
      List<ObjectShards> objects, String wipedOrigin, Random random, List<ShardFault> faults) {
    var kinds = new ArrayList<>(RECOVERABLE_KINDS);
    var remaining = new ArrayDeque<>(objects);
    while (!remaining.isEmpty()) {
      var object = remaining.remove();
      for (var kind : kinds) {
        var shard = pick(object, kind, wipedOrigin, random);
        var other =
            kind == Kind.SWAP && shard != null
                ? pickSwapPartner(remaining, wipedOrigin, random)
                : null;
        if (shard != null && (kind != Kind.SWAP || other != null)) {
          faults.add(new ShardFault(kind, shard, other));
          kinds.remove(kind);
          kinds.add(kind);
          break;
        }
      }
    }
  }

  /// Picks a swappable shard and removes its object from the queue, because the swap damages it
  /// too.
  private static @Nullable DemoShardFile pickSwapPartner(
      ArrayDeque<ObjectShards> remaining, String wipedOrigin, Random random) {
    for (var object : remaining) {
      var shard = pick(object, Kind.SWAP, wipedOrigin, random);
      if (shard != null) {
        remaining.remove(object);
        return shard;
      }
    }
    return null;
  }

  private static void destroy(
      ObjectShards object, String wipedOrigin, Random random, List<ShardFault> faults) {
    var shards = new ArrayList<>(object.shards());
    Collections.shuffle(shards, random);
    int losses = (int) shards.stream().filter(shard -> shard.origin().equals(wipedOrigin)).count();
    shards.removeIf(shard -> shard.origin().equals(wipedOrigin));
    for (int i = 0; losses <= object.m() && i < shards.size(); i++) {
      faults.add(new ShardFault(Kind.DESTROY, shards.get(i), null));
      losses++;
    }
  }

  private static @Nullable DemoShardFile pick(
      ObjectShards object, Kind kind, String wipedOrigin, Random random) {
    var candidates =
        object.shards().stream()
            .filter(shard -> !shard.origin().equals(wipedOrigin) && kind.appliesTo(shard))
            .toList();
    return candidates.isEmpty() ? null : candidates.get(random.nextInt(candidates.size()));
  }

  /// Returns the number of affected shards per kind.
  Map<Kind, Integer> counts() {
    var counts = new EnumMap<Kind, Integer>(Kind.class);
    for (var fault : faults) {
      counts.merge(fault.kind(), fault.other() == null ? 1 : 2, Integer::sum);
    }
    return counts;
  }

  /// Returns the objects that are certain to be damaged by a fault or by the wiped origin.
  List<String> damagedObjects(List<ObjectShards> stored) {
    var names = new TreeSet<String>();
    for (var fault : faults) {
      names.add(fault.shard().object());
      if (fault.other() != null) {
        names.add(fault.other().object());
      }
    }
    for (var object : stored) {
      if (object.shards().stream().anyMatch(shard -> shard.origin().equals(wipedOrigin))) {
        names.add(object.object());
      }
    }
    ambiguousObjects(stored).forEach(names::remove);
    return List.copyOf(names);
  }

  /// Returns the objects with duplicate shards, which may or may not be damaged.
  static Set<String> ambiguousObjects(List<ObjectShards> stored) {
    return stored.stream()
        .filter(object -> !object.hasNoDuplicates())
        .map(ObjectShards::object)
        .collect(toSet());
  }
}
