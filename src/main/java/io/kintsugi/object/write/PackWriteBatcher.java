package io.kintsugi.object.write;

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
  private static final int REQUEST_BYTES_MAX = 4 << 20;
  private static final int REQUEST_RECORDS_MAX = 512;

  private static final long LINGER_NANOS_MAX = 12_000_000;

  private static final long LINGER_NANOS_EACH = 2_000_000;

  private final RuntimeEnvironment env;
  private final PackPlacementCache places;
  private final Map<OriginRef, Lane> lanes = new HashMap<>();

  /// The number of small writes between their start and their commit.
  private int underWay;

  /// A decaying peak of `activeWrites`, which predicts the batch size.
  private int expected;

  public PackWriteBatcher(RuntimeEnvironment env, PackPlacementCache places) {
    this.env = env;
    this.places = places;
  }

  void begun() {
    underWay++;
    expected = Math.max(expected, underWay);
  }

  void ended() {
    underWay--;
  }

  void add(PackedShardSender shard) {
    var to = new OriginRef(shard.location().originId(), shard.location().incarnation());
    lanes.computeIfAbsent(to, Lane::new).add(shard);
  }

  /// The queue for one origin incarnation. Its size is bounded by the memory permits of the writes.
  private final class Lane {
    private final OriginRef origin;
    private final ArrayDeque<PackedShardSender> waiting = new ArrayDeque<>();
    private final LingerTimer linger = new LingerTimer(env, this::ask);
    private boolean asking;
    private long lastNanos;
    private int lastCompany;

    Lane(OriginRef origin) {
      this.origin = origin;
    }

    void add(PackedShardSender shard) {
      waiting.add(shard);
      advance();
    }

    /// Flushes once 5/8 of the expected writes are queued, since the rest are usually committing. A
    /// single write is sent immediately. Expected writers may have stalled, so the wait is limited
    /// to half the last flush latency, plus an allowance if the last batch was large.
    private void advance() {
      if (asking || waiting.isEmpty()) {
        return;
      }
      if (waiting.size() >= 5 * Math.min(expected, REQUEST_RECORDS_MAX) / 8) {
        linger.end();
      } else {
        long nanos = lastNanos / 2 + lastCompany * LINGER_NANOS_EACH;
        linger.atMost(Duration.ofNanos(Math.min(LINGER_NANOS_MAX, nanos)));
      }
    }

    private void ask() {
      var sent = new ArrayList<PackedShardSender>();
      var records = new ArrayList<ShardRecord>();
      int bytes = 0;
      while (!waiting.isEmpty() && records.size() < REQUEST_RECORDS_MAX) {
        var record = waiting.element().record();
        if (record != null) {
          if (bytes + record.bytes().sizeBytes() > REQUEST_BYTES_MAX) {
            break;
          }
          bytes += record.bytes().sizeBytes();
          records.add(record);
          sent.add(waiting.element());
        }
        waiting.remove();
      }
      // Decay the estimate when concurrency drops.
      expected = Math.max(underWay, expected - Math.ceilDiv(expected, 8));
      if (records.isEmpty()) {
        lanes.remove(origin, this);
        return;
      }
      asking = true;
      lastCompany = records.size() - 1;
      long askedNanos = env.nanos();
      env.bus()
          .request(
              OriginContract.WRITE_RECORDS.at(origin.originId()),
              new WriteRecords(origin.incarnation(), records))
          .onComplete(response -> {
            asking = false;
            lastNanos = env.nanos() - askedNanos;
            advance();
            settle(sent, response);
          });
    }

    private void settle(List<PackedShardSender> sent, AsyncResult<RecordsWritten> response) {
      if (response.failed()) {
        lose(sent, KintsugiException.from(response.cause()));
        return;
      }
      var written = response.result().records();
      if (written.size() != sent.size()) {
        lose(
            sent,
            KintsugiException.of(FailureCode.INTERNAL_ERROR, "The origin returned the wrong number of record results"));
        return;
      }
      for (int i = 0; i < sent.size(); i++) {
        if (written.get(i).failedCode() != null) {
          places.shun(origin.originId());
        }
        sent.get(i).written(written.get(i));
      }
    }

    /// The records may have been written, but without confirmation they do not count as durable.
    private void lose(List<PackedShardSender> sent, KintsugiException reason) {
      places.shun(origin.originId());
      sent.forEach(shard -> shard.drop(reason));
    }
  }
}
