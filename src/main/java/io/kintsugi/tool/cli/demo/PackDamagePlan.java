package io.kintsugi.tool.cli.demo;

import io.kintsugi.tool.cli.demo.DamagePlan.Kind;
import io.kintsugi.tool.cli.demo.DamagePlan.ObjectShards;
import io.kintsugi.tool.cli.demo.DamagePlan.ShardFault;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;

/// Chooses one pack to delete and one to truncate in the demo, without making any further object
/// unrecoverable.
final class PackDamagePlan {
  private PackDamagePlan() {}

  /// Returns one fault per affected shard.
  ///
  /// @param lost objects that are already unrecoverable
  static List<ShardFault> plan(
      List<ObjectShards> stored, String wipedOrigin, Set<String> lost, Random random) {
    var parity = new HashMap<String, Integer>();
    var packs = new TreeMap<Path, List<DemoShardFile>>();
    for (var object : stored) {
      for (var shard : object.shards()) {
        parity.put(shard.writeId(), object.m());
        if (shard.packed() && !shard.origin().equals(wipedOrigin)) {
          packs.computeIfAbsent(shard.path(), _ -> new ArrayList<>()).add(shard);
        }
      }
    }
    var shuffled = new ArrayList<>(packs.values());
    shuffled.forEach(
        shards -> shards.sort(Comparator.comparingLong(DemoShardFile::offset).reversed()));
    Collections.shuffle(shuffled, random);
    var faults = new ArrayList<ShardFault>();
    var damagedWrites = new HashSet<String>();
    delete(shuffled, lost, parity, faults, damagedWrites);
    truncate(shuffled, lost, parity, faults, damagedWrites);
    return faults;
  }

  private static void delete(
      List<List<DemoShardFile>> packs,
      Set<String> lost,
      Map<String, Integer> parity,
      List<ShardFault> faults,
      Set<String> damagedWrites) {
    for (var pack : packs) {
      if (pack.stream().allMatch(shard -> canLose(shard, lost, parity, damagedWrites))) {
        pack.forEach(shard -> addFault(Kind.DELETE_PACK, shard, faults, damagedWrites));
        packs.remove(pack);
        return;
      }
    }
  }

  /// Cuts off at most half of one pack's shards.
  private static void truncate(
      List<List<DemoShardFile>> packs,
      Set<String> lost,
      Map<String, Integer> parity,
      List<ShardFault> faults,
      Set<String> damagedWrites) {
    for (var pack : packs) {
      int before = faults.size();
      for (var shard : pack.subList(0, Math.ceilDiv(pack.size(), 2))) {
        if (!canLose(shard, lost, parity, damagedWrites)) {
          break;
        }
        addFault(Kind.TRUNCATE_PACK, shard, faults, damagedWrites);
      }
      if (faults.size() > before) {
        return;
      }
    }
  }

  private static boolean canLose(
      DemoShardFile shard,
      Set<String> lost,
      Map<String, Integer> parity,
      Set<String> damagedWrites) {
    return lost.contains(shard.object())
        || (parity.getOrDefault(shard.writeId(), 0) >= DamagePlan.MAX_LOSSES
            && !damagedWrites.contains(shard.writeId()));
  }

  private static void addFault(
      Kind kind, DemoShardFile shard, List<ShardFault> faults, Set<String> damagedWrites) {
    faults.add(new ShardFault(kind, shard, null));
    damagedWrites.add(shard.writeId());
  }
}
