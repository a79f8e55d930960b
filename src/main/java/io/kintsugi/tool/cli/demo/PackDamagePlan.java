package io.kintsugi.tool.cli.demo;

import io.kintsugi.tool.cli.demo.DamagePlan.Kind;
import io.kintsugi.tool.cli.demo.DamagePlan.ObjectShards;
import io.kintsugi.tool.cli.demo.DamagePlan.ShardFault;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;

/// Chooses one pack to delete and one to truncate in the demo, without making any further object
/// unrecoverable.
final class PackDamagePlan {
  private final Set<String> lost;
  private final List<ShardFault> faults = new ArrayList<>();
  private final Set<String> damagedWrites = new HashSet<>();

  private PackDamagePlan(Set<String> lost) {
    this.lost = lost;
  }

  /// Returns one fault per affected shard.
  ///
  /// @param lost objects that are already unrecoverable
  static List<ShardFault> plan(
      List<ObjectShards> stored, String wipedOrigin, Set<String> lost, Random random) {
    var packs = new TreeMap<Path, List<DemoShardFile>>();
    for (var object : stored) {
      for (var shard : object.shards()) {
        if (shard.packed() && !shard.origin().equals(wipedOrigin)) {
          packs.computeIfAbsent(shard.path(), _ -> new ArrayList<>()).add(shard);
        }
      }
    }
    var shuffled = new ArrayList<>(packs.values());
    shuffled.forEach(
        shards -> shards.sort(Comparator.comparingLong(DemoShardFile::offset).reversed()));
    Collections.shuffle(shuffled, random);
    var plan = new PackDamagePlan(lost);
    plan.delete(shuffled);
    plan.truncate(shuffled);
    return plan.faults;
  }

  private void delete(List<List<DemoShardFile>> packs) {
    for (var pack : packs) {
      if (pack.stream().allMatch(this::canLose)) {
        pack.forEach(shard -> addFault(Kind.DELETE_PACK, shard));
        packs.remove(pack);
        return;
      }
    }
  }

  /// Cuts off at most half of one pack's shards.
  private void truncate(List<List<DemoShardFile>> packs) {
    for (var pack : packs) {
      int before = faults.size();
      for (var shard : pack.subList(0, Math.ceilDiv(pack.size(), 2))) {
        if (!canLose(shard)) {
          break;
        }
        addFault(Kind.TRUNCATE_PACK, shard);
      }
      if (faults.size() > before) {
        return;
      }
    }
  }

  private boolean canLose(DemoShardFile shard) {
    return lost.contains(shard.object())
        || (shard.m() >= DamagePlan.MAX_LOSSES && !damagedWrites.contains(shard.writeId()));
  }

  private void addFault(Kind kind, DemoShardFile shard) {
    faults.add(new ShardFault(kind, shard, null));
    damagedWrites.add(shard.writeId());
  }
}
