package io.kintsugi.storage.object.write;

import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.contract.origin.OriginContract.RecordsWritten;
import io.kintsugi.contract.origin.OriginContract.ShardRecord;
import io.kintsugi.contract.origin.OriginContract.WriteRecords;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.LingerTimer;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.AsyncResult;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/// Batches the small shards of concurrent writes so that they share one request and one flush. It
/// keeps one request in flight per origin and queues new shards for the next.
public final class PackWriteBatcher {
  private static final int MAX_BATCH_BYTES = 4 << 20;
  private static final int MAX_BATCH_RECORDS = 512;

  private static final long MAX_LINGER_NANOS = 12_000_000;

  private static final long LINGER_NANOS_PER_RECORD = 2_000_000;

  private final RuntimeEnvironment env;
  private final PackPlacementCache placements;
  private final Map<OriginRef, OriginQueue> queues = new HashMap<>();

  private final Map<String, Demand> demandByClass = new HashMap<>();

  /// The small writes of one storage class. Those of another go to other origins, so no batch waits
  /// for them.
  static final class Demand {
    /// The number of small writes between their start and their commit.
    private int activeWrites;

    /// A decaying peak of `activeWrites`, which predicts the batch size.
    private int expectedWrites;

    void onWriteFinished() {
      activeWrites--;
    }
  }

  public PackWriteBatcher(RuntimeEnvironment env, PackPlacementCache placements) {
    this.env = env;
    this.placements = placements;
  }

  Demand onWriteStarted(String storageClass) {
    var demand = demandOf(storageClass);
    demand.activeWrites++;
    demand.expectedWrites = Math.max(demand.expectedWrites, demand.activeWrites);
    return demand;
  }

  private Demand demandOf(String storageClass) {
    return demandByClass.computeIfAbsent(storageClass, _ -> new Demand());
  }

  void add(PackedShardSender shard, String storageClass) {
    var origin = new OriginRef(shard.location().originId(), shard.location().incarnation());
    queues.computeIfAbsent(origin, _ -> new OriginQueue(origin, demandOf(storageClass))).add(shard);
  }

  /// The queue for one origin incarnation. Its size is bounded by the memory permits of the writes.
  private final class OriginQueue {
    private final OriginRef origin;
    private final Demand demand;
    private final ArrayDeque<PackedShardSender> waiting = new ArrayDeque<>();
    private final LingerTimer linger = new LingerTimer(env, this::flush);
    private boolean requestInFlight;
    private long lastLatencyNanos;
    private int lastExtraRecords;

    OriginQueue(OriginRef origin, Demand demand) {
      this.origin = origin;
      this.demand = demand;
    }

    void add(PackedShardSender shard) {
      shard.onQueued();
      waiting.add(shard);
      scheduleFlush();
    }

    /// Flushes once 5/8 of the expected writes are queued, since the rest are usually committing. A
    /// single write is sent immediately. Expected writers may have stalled, so the wait is limited
    /// to half the last flush latency, plus an allowance if the last batch was large.
    private void scheduleFlush() {
      if (requestInFlight || waiting.isEmpty()) {
        return;
      }
      if (waiting.size() >= 5 * Math.min(demand.expectedWrites, MAX_BATCH_RECORDS) / 8) {
        linger.flushNow();
      } else {
        long nanos = lastLatencyNanos / 2 + lastExtraRecords * LINGER_NANOS_PER_RECORD;
        linger.flushWithin(Duration.ofNanos(Math.min(MAX_LINGER_NANOS, nanos)));
      }
    }

    private void flush() {
      var batch = new ArrayList<PackedShardSender>();
      var records = new ArrayList<ShardRecord>();
      int bytes = 0;
      while (!waiting.isEmpty() && records.size() < MAX_BATCH_RECORDS) {
        var record = waiting.element().record();
        if (record != null) {
          if (bytes + record.bytes().sizeBytes() > MAX_BATCH_BYTES) {
            break;
          }
          bytes += record.bytes().sizeBytes();
          records.add(record);
          batch.add(waiting.element());
        }
        waiting.remove();
      }
      // Decay the estimate when concurrency drops.
      demand.expectedWrites =
          Math.max(
              demand.activeWrites, demand.expectedWrites - Math.ceilDiv(demand.expectedWrites, 8));
      if (records.isEmpty()) {
        queues.remove(origin, this);
        return;
      }
      requestInFlight = true;
      lastExtraRecords = records.size() - 1;
      long requestedNanos = env.nanos();
      env.bus()
          .request(
              OriginContract.WRITE_RECORDS.at(origin.originId()),
              new WriteRecords(origin.incarnation(), records))
          .onComplete(response -> {
            requestInFlight = false;
            lastLatencyNanos = env.nanos() - requestedNanos;
            scheduleFlush();
            completeBatch(batch, response);
          });
    }

    private void completeBatch(
        List<PackedShardSender> batch, AsyncResult<RecordsWritten> response) {
      if (response.failed()) {
        failBatch(batch, KintsugiException.from(response.cause()));
        return;
      }
      var written = response.result().records();
      if (written.size() != batch.size()) {
        failBatch(
            batch,
            KintsugiException.of(
                FailureCode.INTERNAL_ERROR,
                "The origin returned the wrong number of record results"));
        return;
      }
      for (int i = 0; i < batch.size(); i++) {
        if (written.get(i).failureCode() != null) {
          placements.avoid(origin.originId());
        }
        batch.get(i).onResponse(written.get(i));
      }
    }

    /// The records may have been written, but without confirmation they do not count as durable.
    private void failBatch(List<PackedShardSender> batch, KintsugiException reason) {
      placements.avoid(origin.originId());
      batch.forEach(shard -> shard.drop(reason));
    }
  }
}
