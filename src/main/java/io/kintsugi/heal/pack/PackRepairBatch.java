package io.kintsugi.heal.pack;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.OriginRank;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.MendMany;
import io.kintsugi.contract.catalog.CatalogHealContract.Mended;
import io.kintsugi.contract.catalog.CatalogHealContract.Move;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.Depth;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.heal.pack.PackRepairVerifier.Wanted;
import io.kintsugi.heal.queue.HealClaim.End;
import io.kintsugi.heal.repair.HealResultFactory;
import io.kintsugi.heal.repair.RepairContext;
import io.kintsugi.heal.repair.SegmentRepair;
import io.kintsugi.heal.repair.ShardLocationCommitter;
import io.kintsugi.heal.repair.ShardObservation;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Repairs many small packed segments together, with batched reads and writes per origin and one
/// catalog transaction.
///
/// A batch performs the same checks as [SegmentRepair]. A segment that fails any of them drops out
/// with its catalog rows unchanged and is then repaired individually.
public final class PackRepairBatch {
  private static final Logger LOG = LoggerFactory.getLogger(PackRepairBatch.class);

  /// Limits the record bytes held in memory at once.
  private static final long BYTES_MAX = 4L << 20;

  private static final Comparator<PackRepairItem> BY_SOURCE =
      Comparator.comparing((PackRepairItem item) -> item.source.originId())
          .thenComparing(item -> item.place().pack())
          .thenComparingLong(item -> item.place().offset());

  private final RepairContext bench;
  private final RuntimeEnvironment env;
  private final boolean readBack;
  private final List<SegmentRepair> repairs;
  private final Map<SegmentRepair, End> ends = new LinkedHashMap<>();
  private final PackRepairVerifier looks;
  private final PackRepairTransfer transfer;
  private Map<String, OriginState> origins = Map.of();

  public PackRepairBatch(RepairContext bench, boolean readBack, List<SegmentRepair> repairs) {
    this.bench = bench;
    env = bench.env();
    this.readBack = readBack;
    this.repairs = List.copyOf(repairs);
    looks = new PackRepairVerifier(bench);
    transfer = new PackRepairTransfer(bench);
  }

  /// Returns the repairs that succeeded and were committed. Never fails.
  public Future<Map<SegmentRepair, End>> run() {
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .compose(found -> {
          var known = new HashMap<String, OriginState>();
          found.origins().forEach(origin -> known.put(origin.id(), origin));
          origins = known;
          return mend();
        })
        .recover(cause -> {
          LOG.info("Pack repair batch failed error={}", KintsugiException.from(cause).text());
          return Future.succeededFuture();
        })
        .map(_ -> ends);
  }

  private Future<Void> mend() {
    long began = env.nanos();
    var items = new ArrayList<PackRepairItem>();
    for (var repair : repairs) {
      if (!repair.isBrokenOff()) {
        items.add(new PackRepairItem(repair));
      }
    }
    var proven = new ArrayList<PackRepairItem>();
    return lookAtLost(items)
        .compose(this::lookAtOthers)
        .compose(left -> copy(pieces(left).iterator(), proven))
        .compose(_ -> {
          CrashPoint.HEAL_PROVEN.pass();
          return settle(proven, began);
        })
        .onComplete(_ -> release(items));
  }

  /// Sorts by source position so that each pack is read sequentially.
  private static List<List<PackRepairItem>> pieces(List<PackRepairItem> items) {
    var sorted = new ArrayList<>(items);
    sorted.sort(BY_SOURCE);
    var pieces = new ArrayList<List<PackRepairItem>>();
    long bytes = BYTES_MAX;
    for (var item : sorted) {
      long next = item.recordBytes() * item.lost.size();
      if (bytes + next > BYTES_MAX) {
        pieces.add(new ArrayList<>());
        bytes = 0;
      }
      pieces.getLast().add(item);
      bytes += next;
    }
    return pieces;
  }

  /// Adds to `verified` the items whose new copies are durable and have been verified.
  private Future<Void> copy(Iterator<List<PackRepairItem>> pieces, List<PackRepairItem> proven) {
    if (!pieces.hasNext()) {
      return Future.succeededFuture();
    }
    return transfer
        .read(pieces.next(), !readBack)
        .compose(found -> {
          CrashPoint.HEAL_READ.pass();
          return transfer.write(found, origins);
        })
        .compose(written -> {
          CrashPoint.HEAL_BUILT.pass();
          return readBack ? lookAtWritten(written) : Future.succeededFuture(written);
        })
        .compose(sound -> {
          proven.addAll(sound);
          return copy(pieces, proven);
        });
  }

  private void release(List<PackRepairItem> items) {
    for (var item : items) {
      item.written.forEach(to -> bench.session().release(to.attemptId()));
    }
  }

  /// Keeps the items whose reported copies are confirmed damaged and whose origins are writable.
  private Future<List<PackRepairItem>> lookAtLost(List<PackRepairItem> items) {
    var wanted = new ArrayList<Wanted>();
    var certain = new HashMap<Wanted, ShardObservation>();
    for (var item : items) {
      for (var at : item.lostPlaces()) {
        var want = new Wanted(item.segment, at);
        var known = ShardObservation.withoutLook(at, origins.get(at.originId()));
        if (known == null) {
          wanted.add(want);
        } else {
          certain.put(want, known);
        }
      }
    }
    return looks
        .look(wanted, Depth.DEEP)
        .map(seen -> {
          seen.putAll(certain);
          var left = new ArrayList<PackRepairItem>();
          for (var item : items) {
            if (takeIn(item, seen)) {
              left.add(item);
            }
          }
          return left;
        });
  }

  private boolean takeIn(PackRepairItem item, Map<Wanted, ShardObservation> seen) {
    for (var at : item.lostPlaces()) {
      var known = seen.get(new Wanted(item.segment, at));
      var home = origins.get(at.originId());
      boolean goes =
          known != null && known.isDamaged() && home != null && OriginRank.takesShards(home);
      if (!goes) {
        return false;
      }
      item.found.put(at.index(), requireNonNull(known));
    }
    return true;
  }

  /// Checks only existence and size of the unreported copies. The source is verified when it is
  /// read.
  private Future<List<PackRepairItem>> lookAtOthers(List<PackRepairItem> items) {
    var wanted = new ArrayList<Wanted>();
    var away = new HashSet<PackRepairItem>();
    for (var item : items) {
      for (var at : item.segment.locations()) {
        if (item.lost.contains(at.index())) {
          continue;
        }
        if (ShardObservation.withoutLook(at, origins.get(at.originId())) == null) {
          wanted.add(new Wanted(item.segment, at));
        } else {
          away.add(item);
        }
      }
    }
    return looks
        .look(wanted, Depth.QUICK)
        .map(seen -> {
          var bad = new HashSet<String>();
          seen.forEach((want, known) -> {
            if (!known.isHealthy()) {
              bad.add(want.segment().writeId());
            }
          });
          return items.stream()
              .filter(item -> !away.contains(item) && !bad.contains(item.segment.writeId()))
              .toList();
        });
  }

  private Future<List<PackRepairItem>> lookAtWritten(List<PackRepairItem> items) {
    var wanted = new ArrayList<Wanted>();
    for (var item : items) {
      item.written.forEach(to -> wanted.add(new Wanted(item.segment, to)));
    }
    return looks
        .look(wanted, Depth.FORENSIC)
        .map(seen ->
            items.stream()
                .filter(item ->
                    item.written.stream()
                        .allMatch(to -> {
                          var known = seen.get(new Wanted(item.segment, to));
                          return known != null && known.isHealthy();
                        }))
                .toList());
  }

  private Future<Void> settle(List<PackRepairItem> items, long began) {
    var byTask = new HashMap<Long, PackRepairItem>();
    var mended = new ArrayList<Mended>();
    var results = new HashMap<PackRepairItem, End>();
    var times = new HealResultFactory.Times(env.nanos() - began, 1, readBack ? 1 : 0);
    String owner = null;
    for (var item : items) {
      var claim = item.repair.claim();
      if (item.repair.isBrokenOff()) {
        continue;
      }
      owner = claim.owner();
      byTask.put(claim.task().taskId(), item);
      var layout = item.segment.layout();
      var result = HealResultFactory.of(layout, item.found.values(), layout.shards(), false, times);
      long bytes = item.lost.size() * item.segment.shardBytes();
      results.put(item, new End(End.HEALED, result, null, 0, false, bytes));
      var moves = item.written.stream().map(to -> new Move(item.replacedBy(to), to)).toList();
      mended.add(
          new Mended(
              claim.task().taskId(),
              claim.task().attempt(),
              item.segment.writeId(),
              moves,
              result));
    }
    if (owner == null) {
      return Future.succeededFuture();
    }
    var session = owner;
    return ShardLocationCommitter.insist(
            env, CatalogHealContract.MEND_MANY, new MendMany(session, mended))
        .<Void>map(response -> {
          CrashPoint.HEAL_MOVED.pass();
          for (long id : response.taskIds()) {
            var item = byTask.get(id);
            if (item != null) {
              ends.put(item.repair, requireNonNull(results.get(item)));
            }
          }
          return null;
        })
        .onFailure(cause -> {
          if ("session".equals(KintsugiException.from(cause).detail("what"))) {
            bench.session().lost(session);
          }
        });
  }
}
