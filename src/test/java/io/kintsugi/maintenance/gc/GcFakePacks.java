package io.kintsugi.maintenance.gc;

import static io.kintsugi.testing.InMemoryCatalog.handle;

import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogGcContract.MoveRecords;
import io.kintsugi.contract.catalog.CatalogGcContract.RecordsMoved;
import io.kintsugi.contract.catalog.CatalogGcContract.SparsePack;
import io.kintsugi.contract.catalog.CatalogGcContract.SparsePacks;
import io.kintsugi.contract.catalog.CatalogGcContract.VerifySample;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.DamageReported;
import io.kintsugi.contract.catalog.CatalogPackContract;
import io.kintsugi.contract.catalog.CatalogPackContract.RecordRow;
import io.kintsugi.contract.catalog.CatalogPackContract.RecordRows;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.OriginGcContract;
import io.kintsugi.contract.origin.OriginGcContract.CopyRecords;
import io.kintsugi.contract.origin.OriginGcContract.RecordCopied;
import io.kintsugi.contract.origin.OriginGcContract.RecordsCopied;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.testing.InMemoryCatalog;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;

/// Fakes the catalog and origin calls for compacting sparse packs on origin `a`.
final class GcFakePacks {
  static final String SESSION = InMemoryCatalog.sessionId(1);
  static final String NEW_PACK = "packs/" + SESSION + "-9";

  /// Records by pack name; moved records are removed.
  final Map<String, List<RecordRow>> liveRecords = new ConcurrentHashMap<>();

  /// Unlisted records are healthy.
  final Map<Long, ShardStatus> statusByOffset = new ConcurrentHashMap<>();

  final List<MoveRecords> moves = new CopyOnWriteArrayList<>();
  final List<Damage> damages = new CopyOnWriteArrayList<>();
  final List<VerifySample> verifyStats = new CopyOnWriteArrayList<>();
  volatile boolean full;

  /// Simulates a crash between the copy and the location update.
  volatile boolean refuseMoves;

  /// The number of moves to apply without delivering a response.
  final AtomicInteger lostResponses = new AtomicInteger();

  private final List<String> log;

  GcFakePacks(MessageBus bus, List<String> log) {

    this.log = log;

    handle(
        bus,
        CatalogGcContract.FIND_SPARSE_PACKS,
        request -> {
          log.add(request.originId() + " sparse? " + request.livePercent());
          return new SparsePacks(
              request.originId().equals("a")
                  ? liveRecords.entrySet().stream()
                      .filter(pack -> !pack.getValue().isEmpty())
                      .map(pack ->
                          new SparsePack(pack.getKey(), 1_000_000, 10, pack.getValue().size()))
                      .toList()
                  : List.of());
        });
    handle(
        bus,
        CatalogPackContract.LIST_RECORDS,
        request -> {
          var rows =
              liveRecords.getOrDefault(request.pack(), List.of()).stream()
                  .filter(row -> row.offset() > request.after())
                  .limit(request.max())
                  .toList();
          var next = rows.size() == request.max() ? rows.getLast().offset() : null;
          return new RecordRows(rows, next, true);
        });
    handle(bus, CatalogGcContract.MOVE_RECORDS, this::move);
    handle(bus, OriginGcContract.COPY_RECORDS.at("a"), this::copy);
    handle(
        bus,
        CatalogGcContract.RECORD_VERIFY_STATS,
        request -> {
          verifyStats.addAll(request.samples());
          return new EmptyResponse();
        });
    handle(
        bus,
        CatalogHealContract.REPORT_DAMAGE,
        request -> {
          damages.addAll(request.damages());
          return new DamageReported(request.damages().size());
        });
  }

  private RecordsCopied copy(CopyRecords request) {
    log.add("a copies " + request.records().size());
    var copied = new ArrayList<RecordCopied>();
    for (var record : request.records()) {
      var status = statusByOffset.getOrDefault(record.offset(), ShardStatus.HEALTHY);
      boolean healthy = status == ShardStatus.HEALTHY;
      var packed =
          healthy && !full ? new PackLocation(NEW_PACK, record.offset(), record.sizeBytes()) : null;
      var detail = healthy ? (full ? "STORAGE_ERROR: full" : null) : "flipped";
      copied.add(new RecordCopied(packed, status, false, detail));
    }
    return new RecordsCopied(copied, true);
  }

  private RecordsMoved move(MoveRecords request) {
    moves.add(request);
    if (refuseMoves) {
      throw KintsugiException.of(FailureCode.CONFLICT, "the session is closed");
    }
    var rows = liveRecords.getOrDefault(request.pack(), List.of());
    for (var move : request.moves()) {
      rows.removeIf(row -> row.attemptId().equals(move.oldAttemptId()));
    }
    if (lostResponses.getAndUpdate(left -> Math.max(0, left - 1)) > 0) {
      throw KintsugiException.of(FailureCode.TIMEOUT, "response lost");
    }
    return new RecordsMoved(request.moves().size());
  }
}
