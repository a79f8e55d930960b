package io.kintsugi.maintenance.heal.pack;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.placement.OriginRank;
import io.kintsugi.common.shard.WriteSession;
import io.kintsugi.common.shard.WriteSessionManager;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.CompleteHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.HealedSegment;
import io.kintsugi.contract.catalog.CatalogHealContract.ShardMove;
import io.kintsugi.contract.model.heal.HealOutcome;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.maintenance.heal.pack.PackRepairVerifier.RecordRef;
import io.kintsugi.maintenance.heal.repair.HealClaim.RepairOutcome;
import io.kintsugi.maintenance.heal.repair.HealResultFactory;
import io.kintsugi.maintenance.heal.repair.SegmentRepair;
import io.kintsugi.maintenance.heal.repair.ShardLocationCommitter;
import io.kintsugi.maintenance.heal.repair.ShardObservation;
import io.kintsugi.maintenance.heal.throttle.HealThrottle;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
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
  public static final long MAX_CHUNK_BYTES = 4L << 20;

  private static final Comparator<PackRepairItem> BY_SOURCE =
      Comparator.comparing((PackRepairItem item) -> item.source.originId())
          .thenComparing(item -> item.sourcePackLocation().pack())
          .thenComparingLong(item -> item.sourcePackLocation().offset());

  private final WriteSessionManager sessions;
  private final WriteSession session;
  private final RuntimeEnvironment env;
  private final BooleanSupplier readBackRequired;
  private final List<SegmentRepair> repairs;
  private final Map<SegmentRepair, RepairOutcome> outcomes = new LinkedHashMap<>();
  private final PackRepairVerifier verifier;
  private final PackRepairTransfer transfer;
  private Map<String, OriginState> origins = Map.of();
  private boolean allReadBack = true;

  /// @param repairs one or more repairs that were claimed under the same session
  public PackRepairBatch(
      RuntimeEnvironment env,
      HealThrottle throttle,
      KeyRing keys,
      WriteSessionManager sessions,
      BooleanSupplier readBackRequired,
      List<SegmentRepair> repairs) {
    this.sessions = sessions;
    session = repairs.getFirst().claim().session();
    this.env = env;
    this.readBackRequired = readBackRequired;
    this.repairs = List.copyOf(repairs);
    verifier = new PackRepairVerifier(env, throttle);
    transfer = new PackRepairTransfer(env, throttle, keys);
  }

  /// Returns the repairs that succeeded and were committed. Never fails.
  ///
  /// @param chunkBytes the most that is written at once
  public Future<Map<SegmentRepair, RepairOutcome>> run(long chunkBytes) {
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .compose(response -> {
          origins = response.byId();
          return repairAll(chunkBytes);
        })
        .recover(cause -> {
          LOG.info("Pack repair batch failed error={}", KintsugiException.from(cause).text());
          return Future.succeededFuture();
        })
        .map(_ -> outcomes);
  }

  private Future<Void> repairAll(long chunkBytes) {
    long startNanos = env.nanos();
    var items = new ArrayList<PackRepairItem>();
    for (var repair : repairs) {
      if (!repair.isAborted()) {
        items.add(new PackRepairItem(repair, origins));
      }
    }
    var verified = new ArrayList<PackRepairItem>();
    var reservation = session.reserve();
    return confirmDamage(items)
        .compose(this::checkRemainingCopies)
        .compose(
            remaining -> copyChunks(splitIntoChunks(remaining, chunkBytes).iterator(), verified))
        .compose(_ -> {
          CrashPoint.HEAL_VERIFIED.hit();
          return commit(verified, startNanos);
        })
        .onComplete(_ -> reservation.release());
  }

  /// Sorts by source position so that each pack is read sequentially.
  private static List<List<PackRepairItem>> splitIntoChunks(
      List<PackRepairItem> items, long chunkBytes) {
    var sorted = new ArrayList<>(items);
    sorted.sort(BY_SOURCE);
    var chunks = new ArrayList<List<PackRepairItem>>();
    long bytes = chunkBytes;
    for (var item : sorted) {
      long itemBytes = item.recordBytes() * item.damagedIndexes.size();
      if (bytes + itemBytes > chunkBytes) {
        chunks.add(new ArrayList<>());
        bytes = 0;
      }
      chunks.getLast().add(item);
      bytes += itemBytes;
    }
    return chunks;
  }

  /// Adds to `verified` the items whose new copies are durable and have been verified.
  private Future<Void> copyChunks(
      Iterator<List<PackRepairItem>> chunks, List<PackRepairItem> verified) {
    if (!chunks.hasNext()) {
      return Future.succeededFuture();
    }
    boolean readBack = readBackRequired.getAsBoolean();
    allReadBack &= readBack;
    return transfer
        .readAndRebuild(chunks.next())
        .compose(rebuilt -> {
          CrashPoint.HEAL_READ.hit();
          return transfer.write(rebuilt, origins);
        })
        .compose(written -> {
          CrashPoint.HEAL_BUILT.hit();
          return readBack ? verifyWritten(written) : Future.succeededFuture(written);
        })
        .compose(intact -> {
          verified.addAll(intact);
          return copyChunks(chunks, verified);
        });
  }

  /// Keeps the items whose reported copies are confirmed damaged and whose origins are writable.
  private Future<List<PackRepairItem>> confirmDamage(List<PackRepairItem> items) {
    var refs = new ArrayList<RecordRef>();
    var inferred = new HashMap<RecordRef, ShardObservation>();
    for (var item : items) {
      for (var location : item.damagedLocations()) {
        var ref = new RecordRef(item.segment, location);
        var observation =
            ShardObservation.inferFromMetadata(location, origins.get(location.originId()));
        if (observation == null) {
          refs.add(ref);
        } else {
          inferred.put(ref, observation);
        }
      }
    }
    return verifier
        .verify(refs, VerifyDepth.DEEP)
        .map(observations -> {
          observations.putAll(inferred);
          var remaining = new ArrayList<PackRepairItem>();
          for (var item : items) {
            if (acceptIfRepairable(item, observations)) {
              remaining.add(item);
            }
          }
          return remaining;
        });
  }

  private boolean acceptIfRepairable(
      PackRepairItem item, Map<RecordRef, ShardObservation> observations) {
    for (var location : item.damagedLocations()) {
      var observation = observations.get(new RecordRef(item.segment, location));
      var origin = origins.get(location.originId());
      boolean repairable =
          observation != null
              && observation.isDamaged()
              && origin != null
              && OriginRank.acceptsShards(origin);
      if (!repairable) {
        return false;
      }
      item.damagedCopies.put(location.index(), requireNonNull(observation));
    }
    return true;
  }

  /// Checks only existence and size of the unreported copies. The source is verified when it is
  /// read.
  private Future<List<PackRepairItem>> checkRemainingCopies(List<PackRepairItem> items) {
    var refs = new ArrayList<RecordRef>();
    var unavailable = new HashSet<PackRepairItem>();
    for (var item : items) {
      for (var location : item.segment.locations()) {
        if (item.damagedIndexes.contains(location.index())) {
          continue;
        }
        if (ShardObservation.inferFromMetadata(location, origins.get(location.originId()))
            == null) {
          refs.add(new RecordRef(item.segment, location));
        } else {
          unavailable.add(item);
        }
      }
    }
    return verifier
        .verify(refs, VerifyDepth.QUICK)
        .map(observations -> {
          var unhealthyWriteIds = new HashSet<String>();
          observations.forEach((ref, observation) -> {
            if (!observation.isHealthy()) {
              unhealthyWriteIds.add(ref.segment().writeId());
            }
          });
          return items.stream()
              .filter(item ->
                  !unavailable.contains(item)
                      && !unhealthyWriteIds.contains(item.segment.writeId()))
              .toList();
        });
  }

  private Future<List<PackRepairItem>> verifyWritten(List<PackRepairItem> items) {
    var refs = new ArrayList<RecordRef>();
    for (var item : items) {
      item.written.forEach(target -> refs.add(new RecordRef(item.segment, target)));
    }
    return verifier
        .verify(refs, VerifyDepth.DEEP)
        .map(observations ->
            items.stream()
                .filter(item ->
                    item.written.stream()
                        .allMatch(target -> {
                          var observation = observations.get(new RecordRef(item.segment, target));
                          return observation != null && observation.isHealthy();
                        }))
                .toList());
  }

  private Future<Void> commit(List<PackRepairItem> items, long startNanos) {
    var byTask = new HashMap<Long, PackRepairItem>();
    var healed = new ArrayList<HealedSegment>();
    var results = new HashMap<PackRepairItem, RepairOutcome>();
    var timings = new HealResultFactory.Timings(env.nanos() - startNanos, 1, allReadBack ? 1 : 0);
    for (var item : items) {
      var claim = item.repair.claim();
      if (item.repair.isAborted()) {
        continue;
      }
      byTask.put(claim.task().taskId(), item);
      var layout = item.segment.layout();
      var result =
          HealResultFactory.create(
              layout, item.damagedCopies.values(), layout.shards(), false, timings);
      long bytes = item.damagedIndexes.size() * item.segment.shardBytes();
      results.put(item, new RepairOutcome(HealOutcome.HEALED, result, null, 0, false, bytes));
      var moves =
          item.written.stream()
              .map(target -> new ShardMove(item.replacedAttemptId(target), target))
              .toList();
      healed.add(
          new HealedSegment(
              claim.task().taskId(),
              claim.task().attempt(),
              item.segment.writeId(),
              moves,
              result));
    }
    if (healed.isEmpty()) {
      return Future.succeededFuture();
    }
    return ShardLocationCommitter.requestWithRetry(
            env, CatalogHealContract.COMPLETE_HEALS, new CompleteHeals(session.sessionId(), healed))
        .<Void>map(response -> {
          CrashPoint.HEAL_MOVED.hit();
          for (long id : response.taskIds()) {
            var item = byTask.get(id);
            if (item != null) {
              outcomes.put(item.repair, requireNonNull(results.get(item)));
            }
          }
          return null;
        })
        .onFailure(cause -> {
          if (KintsugiException.from(cause).is(FailureReason.SESSION)) {
            sessions.invalidate(session, KintsugiException.from(cause).text());
          }
        });
  }
}
