package io.kintsugi.gc;

import io.kintsugi.common.WriteSession;
import io.kintsugi.common.WriteSessionManager;
import io.kintsugi.contract.GcContract.Compaction;
import io.kintsugi.contract.HealContract;
import io.kintsugi.contract.HealContract.DamageReported;
import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogGcContract.FindSparse;
import io.kintsugi.contract.catalog.CatalogGcContract.MoveRecords;
import io.kintsugi.contract.catalog.CatalogGcContract.NoteVerdicts;
import io.kintsugi.contract.catalog.CatalogGcContract.PackSeen;
import io.kintsugi.contract.catalog.CatalogGcContract.RecordMove;
import io.kintsugi.contract.catalog.CatalogGcContract.RecordsMoved;
import io.kintsugi.contract.catalog.CatalogGcContract.SparsePack;
import io.kintsugi.contract.catalog.CatalogGcContract.Verdict;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.catalog.CatalogPackContract;
import io.kintsugi.contract.catalog.CatalogPackContract.ListRecords;
import io.kintsugi.contract.catalog.CatalogPackContract.RecordRow;
import io.kintsugi.contract.catalog.CatalogPackContract.Scope;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListPacks;
import io.kintsugi.contract.origin.OriginGcContract;
import io.kintsugi.contract.origin.OriginGcContract.CopyRecords;
import io.kintsugi.contract.origin.OriginGcContract.RecordCopied;
import io.kintsugi.contract.origin.OriginGcContract.RecordCopy;
import io.kintsugi.contract.origin.OriginGcContract.RecordsCopied;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.format.WriteId;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Compacts the sparse packs of one origin: verifies and copies their live records into an open
/// pack, then updates the locations. The old pack becomes garbage when its last record has moved.
///
/// A crash before the location update leaves only unreferenced bytes, so no progress is stored.
final class PackCompactor {
  private static final Logger LOG = LoggerFactory.getLogger(PackCompactor.class);
  private static final Scope EVERYTHING = new Scope(List.of(), true);
  private static final int PACKS_PER_REQUEST = 64;
  private static final int RECORDS_PER_PAGE = 1024;
  private static final int RECORDS_PER_BATCH = 64;
  private static final long BYTES_PER_BATCH = 2L << 20;

  /// Keeps compaction from delaying the other GC work.
  private static final long BYTES_PER_PASS = 256L << 20;

  private final RuntimeEnvironment env;
  private final GcThrottle pace;
  private final WriteSessionManager sessions;
  private final String originId;
  private final int livePercent;
  private long sparsePacks;
  private long reclaimableBytes;
  private @Nullable String pack;
  private long movedRecords;
  private long movedBytes;

  /// @param livePercent packs with less live data than this are compacted
  PackCompactor(
      RuntimeEnvironment env,
      GcThrottle pace,
      WriteSessionManager sessions,
      String originId,
      int livePercent) {
    this.env = env;
    this.pace = pace;
    this.sessions = sessions;
    this.originId = originId;
    this.livePercent = livePercent;
  }

  Compaction figures() {
    return new Compaction(sparsePacks, reclaimableBytes, pack, movedRecords, movedBytes);
  }

  Future<Void> run(GcTaskContext turn) {
    long before = movedRecords;
    return ask(turn, OriginContract.LIST_PACKS.at(originId), new ListPacks(turn.incarnation()))
        .compose(packs ->
            find(
                turn,
                packs.packs().stream()
                    .filter(found -> !found.open())
                    .map(found -> new PackSeen(found.name(), found.sizeBytes()))
                    .toList(),
                new ArrayList<>()))
        .compose(sparse -> {
          sparsePacks = sparse.size();
          reclaimableBytes = sparse.stream().mapToLong(PackCompactor::deadBytes).sum();
          return rewrite(turn, sparse, 0, movedBytes + BYTES_PER_PASS);
        })
        .onComplete(_ -> {
          pack = null;
          if (movedRecords > before) {
            LOG.info("Packs compacted origin={} records={}", originId, movedRecords - before);
          }
        });
  }

  private static long deadBytes(SparsePack sparse) {
    return sparse.sizeBytes() - sparse.liveBytes();
  }

  private Future<List<SparsePack>> find(
      GcTaskContext turn, List<PackSeen> packs, List<SparsePack> sparse) {
    if (packs.isEmpty()) {
      return Future.succeededFuture(sparse);
    }
    int some = Math.min(packs.size(), PACKS_PER_REQUEST);
    var request = new FindSparse(originId, turn.incarnation(), packs.subList(0, some), livePercent);
    return ask(turn, CatalogGcContract.FIND_SPARSE, request)
        .compose(found -> {
          sparse.addAll(found.packs());
          return find(turn, packs.subList(some, packs.size()), sparse);
        });
  }

  private Future<Void> rewrite(
      GcTaskContext turn, List<SparsePack> sparse, int at, long limitBytes) {
    if (at == sparse.size() || movedBytes >= limitBytes) {
      return Future.succeededFuture();
    }
    var next = sparse.get(at);
    pack = next.name();
    long begun = movedRecords;
    return rewrite(turn, next.name(), -1)
        .compose(_ -> {
          if (movedRecords - begun >= next.liveRecords()) {
            CrashPoint.COMPACT_LEFT.pass();
            sparsePacks--;
            reclaimableBytes -= deadBytes(next);
          }
          return rewrite(turn, sparse, at + 1, limitBytes);
        });
  }

  private Future<Void> rewrite(GcTaskContext turn, String from, long after) {
    var request = new ListRecords(originId, from, after, RECORDS_PER_PAGE, EVERYTHING);
    return ask(turn, CatalogPackContract.LIST_RECORDS, request)
        .compose(page -> {
          var rows =
              page.records().stream()
                  .filter(row -> row.incarnation().equals(turn.incarnation()))
                  .toList();
          var next = page.nextAfter();
          return inBatches(turn, from, rows)
              .compose(_ -> next == null ? Future.succeededFuture() : rewrite(turn, from, next));
        });
  }

  private Future<Void> inBatches(GcTaskContext turn, String from, List<RecordRow> rows) {
    if (rows.isEmpty()) {
      return Future.succeededFuture();
    }
    int count = 0;
    long bytes = 0;
    while (count < rows.size() && count < RECORDS_PER_BATCH && bytes < BYTES_PER_BATCH) {
      bytes += rows.get(count++).sizeBytes();
    }
    var batch = rows.subList(0, count);
    var rest = rows.subList(count, rows.size());
    long begun = env.nanos();
    return sessions
        .take()
        .compose(session -> copy(turn, session, from, batch))
        .compose(_ -> rest(batch.size(), begun))
        .compose(_ -> inBatches(turn, from, rest));
  }

  /// Holds the write session's low-water mark until the batch is committed.
  private Future<Void> copy(
      GcTaskContext turn, WriteSession session, String from, List<RecordRow> rows) {
    var hold = session.hold();
    var attempts = new ArrayList<WriteId>();
    var copies = new ArrayList<RecordCopy>();
    for (var row : rows) {
      var attempt = attempts.isEmpty() ? hold.first() : session.draw();
      attempts.add(attempt);
      var name = StoragePaths.shard(WriteId.parse(row.writeId()), row.shardIndex(), attempt);
      copies.add(new RecordCopy(name, row.offset(), row.sizeBytes(), row.footerSha256()));
    }
    var request = new CopyRecords(turn.incarnation(), from, copies);
    return ask(turn, OriginGcContract.COPY_RECORDS.at(originId), request)
        .compose(copied ->
            Future.all(move(turn, session, from, moves(rows, attempts, copied)), tell(rows, copied))
                .map(copied))
        .onComplete(_ -> hold.release())
        .compose(this::refused);
  }

  private static List<RecordMove> moves(
      List<RecordRow> rows, List<WriteId> attempts, RecordsCopied copied) {
    var moves = new ArrayList<RecordMove>();
    for (int i = 0; i < rows.size(); i++) {
      var row = rows.get(i);
      var packed = copied.markerVerified() ? copied.records().get(i).packed() : null;
      if (packed != null && copied.records().get(i).evidence() == ShardStatus.HEALTHY) {
        moves.add(
            new RecordMove(
                row.writeId(),
                row.shardIndex(),
                row.attemptId(),
                attempts.get(i).toString(),
                packed));
      }
    }
    return moves;
  }

  private Future<?> move(
      GcTaskContext turn, WriteSession session, String from, List<RecordMove> moves) {
    if (moves.isEmpty()) {
      return Future.succeededFuture();
    }
    var request =
        new MoveRecords(
            turn.epoch(), session.sessionId(), originId, turn.incarnation(), from, moves);
    return ask(turn, CatalogGcContract.MOVE_RECORDS, request)
        // The call is idempotent, so retry once in case the response was lost.
        .recover(cause ->
            KintsugiException.from(cause).is(FailureCode.TIMEOUT)
                ? ask(turn, CatalogGcContract.MOVE_RECORDS, request)
                : Future.failedFuture(cause))
        .onSuccess(response -> count(response, moves));
  }

  private void count(RecordsMoved response, List<RecordMove> moves) {
    CrashPoint.COMPACT_MOVED.pass();
    movedRecords += response.moved();
    movedBytes += moves.stream().mapToLong(move -> move.packed().sizeBytes()).sum();
  }

  /// Queues damaged records for healing and updates the origin's verification statistics.
  private Future<?> tell(List<RecordRow> rows, RecordsCopied copied) {
    var damages = new ArrayList<Damage>();
    int verified = 0;
    int bad = 0;
    for (int i = 0; i < rows.size(); i++) {
      var record = copied.records().get(i);
      boolean wrong =
          record.evidence() == ShardStatus.CORRUPT || record.evidence() == ShardStatus.STALE;
      verified += wrong || record.evidence() == ShardStatus.HEALTHY ? 1 : 0;
      bad += wrong ? 1 : 0;
      if (wrong || (record.evidence() == ShardStatus.MISSING && copied.markerVerified())) {
        damages.add(damage(rows.get(i), record));
      }
    }
    var weighed =
        env.bus()
            .request(
                CatalogGcContract.NOTE_VERDICTS,
                new NoteVerdicts(List.of(new Verdict(originId, verified, bad))));
    return damages.isEmpty() ? weighed : Future.all(weighed, report(damages));
  }

  private Damage damage(RecordRow row, RecordCopied found) {
    var detail = found.detail() == null ? "found during compaction" : found.detail();
    return new Damage(
        row.writeId(),
        row.shardIndex(),
        row.attemptId(),
        originId,
        found.evidence(),
        found.manifestOnly(),
        detail);
  }

  private Future<?> report(List<Damage> damages) {
    return env.bus()
        .request(CatalogHealContract.REPORT_DAMAGE, new ReportDamage(damages, "scan", null, null))
        .onSuccess(response ->
            env.bus()
                .publish(
                    HealContract.DAMAGE_REPORTED, new DamageReported("scan", response.reported())));
  }

  /// Stops compaction when the origin cannot write copies.
  private Future<Void> refused(RecordsCopied copied) {
    return copied.records().stream()
        .filter(record -> record.evidence() == ShardStatus.HEALTHY && record.packed() == null)
        .findFirst()
        .<Future<Void>>map(record ->
            Future.failedFuture(
                KintsugiException.of(
                    FailureCode.UNAVAILABLE, "Cannot copy pack record: " + record.detail())))
        .orElse(Future.succeededFuture());
  }

  private Future<Void> rest(int records, long begun) {
    Promise<Void> rested = Promise.promise();
    env.after(pace.rest(records, env.nanos() - begun), rested::complete);
    return rested.future();
  }

  private <Q extends Record, A extends Record> Future<A> ask(
      GcTaskContext turn, RpcMethod<Q, A> call, Q request) {
    return turn.ask(env, call, request);
  }
}
