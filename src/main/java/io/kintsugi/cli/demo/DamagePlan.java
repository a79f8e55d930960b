package io.kintsugi.cli.demo;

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
record DamagePlan(String emptied, List<Blow> blows, List<String> lost) {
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

    boolean fits(DemoShardFile shard) {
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

  private static final List<Kind> WITHIN =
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
  static final int LOSSES = 2;

  /// @param other the second shard of a swap, otherwise null
  record Blow(Kind kind, DemoShardFile shard, @Nullable DemoShardFile other) {}

  /// All shards of one write.
  record Stored(String object, int k, int m, List<DemoShardFile> shards) {
    boolean hasBytes() {
      return shards.getFirst().hasBlocks();
    }

    boolean isWhole() {
      return shards.stream().map(DemoShardFile::index).distinct().count() == k + m;
    }

    /// A timed-out shard write may have completed next to its replacement. The files alone do not
    /// show which of the two the catalog references.
    boolean isPlain() {
      return shards.size() == k + m;
    }
  }

  static DamagePlan plan(List<Stored> stored, String emptied, int beyond, long seed) {
    var random = new Random(seed);
    var shuffled = new ArrayList<>(stored);
    Collections.shuffle(shuffled, random);
    var blows = new ArrayList<Blow>();
    var lost = new ArrayList<String>();
    // An empty object is readable without any shard, so it cannot be lost.
    var breakable =
        shuffled.stream().filter(object -> object.hasBytes() && object.isPlain()).toList();
    var doomed = breakable.subList(0, Math.min(beyond, breakable.size()));
    for (var object : doomed) {
      lost.add(object.object());
      destroy(object, emptied, random, blows);
    }
    var packs = PackDamagePlan.plan(stored, emptied, Set.copyOf(lost), random);
    var spared = packs.stream().map(blow -> blow.shard().writeId()).collect(toSet());
    doomed.forEach(object -> spared.add(object.shards().getFirst().writeId()));
    var rest =
        shuffled.stream()
            .filter(object -> object.m() >= LOSSES && object.isPlain())
            .filter(object -> !spared.contains(object.shards().getFirst().writeId()))
            .toList();
    breakOne(rest, emptied, random, blows);
    // Pack faults come last, because other faults need the pack to exist.
    blows.addAll(packs);
    return new DamagePlan(emptied, List.copyOf(blows), List.copyOf(lost));
  }

  /// Damages one shard per object, using the least recently used applicable kind.
  private static void breakOne(
      List<Stored> objects, String emptied, Random random, List<Blow> blows) {
    var kinds = new ArrayList<>(WITHIN);
    var left = new ArrayDeque<>(objects);
    while (!left.isEmpty()) {
      var object = left.remove();
      for (var kind : kinds) {
        var shard = pick(object, kind, emptied, random);
        var other = kind == Kind.SWAP && shard != null ? pickOther(left, emptied, random) : null;
        if (shard != null && (kind != Kind.SWAP || other != null)) {
          blows.add(new Blow(kind, shard, other));
          kinds.remove(kind);
          kinds.add(kind);
          break;
        }
      }
    }
  }

  /// Picks a swappable shard and removes its object from the queue, because the swap damages it
  /// too.
  private static @Nullable DemoShardFile pickOther(
      ArrayDeque<Stored> left, String emptied, Random random) {
    for (var object : left) {
      var shard = pick(object, Kind.SWAP, emptied, random);
      if (shard != null) {
        left.remove(object);
        return shard;
      }
    }
    return null;
  }

  private static void destroy(Stored object, String emptied, Random random, List<Blow> blows) {
    var shards = new ArrayList<>(object.shards());
    Collections.shuffle(shards, random);
    int gone = (int) shards.stream().filter(shard -> shard.origin().equals(emptied)).count();
    shards.removeIf(shard -> shard.origin().equals(emptied));
    for (int i = 0; gone <= object.m() && i < shards.size(); i++) {
      blows.add(new Blow(Kind.DESTROY, shards.get(i), null));
      gone++;
    }
  }

  private static @Nullable DemoShardFile pick(
      Stored object, Kind kind, String emptied, Random random) {
    var fitting =
        object.shards().stream()
            .filter(shard -> !shard.origin().equals(emptied) && kind.fits(shard))
            .toList();
    return fitting.isEmpty() ? null : fitting.get(random.nextInt(fitting.size()));
  }

  /// Returns the number of affected shards per kind.
  Map<Kind, Integer> counts() {
    var counts = new EnumMap<Kind, Integer>(Kind.class);
    for (var blow : blows) {
      counts.merge(blow.kind(), blow.other() == null ? 1 : 2, Integer::sum);
    }
    return counts;
  }

  /// Returns the objects that are certain to be damaged by a fault or by the wiped origin.
  List<String> hit(List<Stored> stored) {
    var names = new TreeSet<String>();
    for (var blow : blows) {
      names.add(blow.shard().object());
      if (blow.other() != null) {
        names.add(blow.other().object());
      }
    }
    for (var object : stored) {
      if (object.shards().stream().anyMatch(shard -> shard.origin().equals(emptied))) {
        names.add(object.object());
      }
    }
    doubtful(stored).forEach(names::remove);
    return List.copyOf(names);
  }

  /// Returns the objects with duplicate shards, which may or may not be damaged.
  static Set<String> doubtful(List<Stored> stored) {
    return stored.stream().filter(object -> !object.isPlain()).map(Stored::object).collect(toSet());
  }
}
