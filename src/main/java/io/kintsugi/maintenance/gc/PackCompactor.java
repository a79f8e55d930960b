package io.kintsugi.maintenance.gc;

import io.kintsugi.common.shard.WriteSession;
import io.kintsugi.common.shard.WriteSessionManager;
import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogGcContract.FindSparsePacks;
import io.kintsugi.contract.catalog.CatalogGcContract.MoveRecords;
import io.kintsugi.contract.catalog.CatalogGcContract.RecordMove;
import io.kintsugi.contract.catalog.CatalogGcContract.RecordVerifyStats;
import io.kintsugi.contract.catalog.CatalogGcContract.RecordsMoved;
import io.kintsugi.contract.catalog.CatalogGcContract.SealedPack;
import io.kintsugi.contract.catalog.CatalogGcContract.SparsePack;
import io.kintsugi.contract.catalog.CatalogGcContract.VerifySample;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.catalog.CatalogPackContract;
import io.kintsugi.contract.catalog.CatalogPackContract.BucketScope;
import io.kintsugi.contract.catalog.CatalogPackContract.ListRecords;
import io.kintsugi.contract.catalog.CatalogPackContract.RecordRow;
import io.kintsugi.contract.maintenance.GcContract.CompactionStats;
import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.maintenance.HealContract.DamageReported;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListPacks;
import io.kintsugi.contract.origin.OriginContract.Pack;
import io.kintsugi.contract.origin.OriginGcContract;
import io.kintsugi.contract.origin.OriginGcContract.CopyRecords;
import io.kintsugi.contract.origin.OriginGcContract.RecordCopied;
import io.kintsugi.contract.origin.OriginGcContract.RecordCopy;
import io.kintsugi.contract.origin.OriginGcContract.RecordsCopied;
import io.kintsugi.contract.origin.OriginGcContract.SealPack;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.WriteId;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Compacts the sparse packs of one origin: verifies and copies their live records into an open
/// pack, then updates the locations. The old pack becomes garbage when its last record has moved.
///
/// A crash before the location update leaves only unreferenced bytes, so no progress is stored.
final class PackCompactor {
  private static final Logger LOG = LoggerFactory.getLogger(PackCompactor.class);
  private static final BucketScope EVERYTHING = new BucketScope(List.of(), true);
  private static final int PACKS_PER_REQUEST = 8;
  private static final int RECORDS_PER_PAGE = 1024;
  private static final int RECORDS_PER_BATCH = 64;
  private static final long BYTES_PER_BATCH = 2L << 20;

  /// Each batch costs a remote origin several requests, and may become a pack of its own.
  private static final int RECORDS_PER_REMOTE_BATCH = 1000;

  /// Less is not worth the requests to a remote origin, unless the pool is full.
  private static final long MIN_REMOTE_DEAD_BYTES = 1L << 20;

  /// Keeps compaction from delaying the other GC work.
  private static final long BYTES_PER_PASS = 256L << 20;

  private final RuntimeEnvironment env;
  private final int recordsPerSecond;
  private final WriteSessionManager sessions;
  private final String originId;

  /// Packs that have lost records or are known to be sparse. The set is not stored, because the
  /// surveys find these packs again.
  private final Set<String> candidates = new HashSet<>();

  private long sparsePacks;
  private long reclaimableBytes;
  private @Nullable String currentPack;
  private long movedRecords;
  private long movedBytes;

  PackCompactor(
      RuntimeEnvironment env, int recordsPerSecond, WriteSessionManager sessions, String originId) {
    this.env = env;
    this.recordsPerSecond = recordsPerSecond;
    this.sessions = sessions;
    this.originId = originId;
  }

  CompactionStats stats() {
    return new CompactionStats(
        sparsePacks, reclaimableBytes, currentPack, movedRecords, movedBytes);
  }

  void addCandidate(String pack) {
    candidates.add(pack);
  }

  /// @param livePercent packs with less live data than this are compacted
  /// @param surveySize how many sealed packs, chosen at random, to examine in addition to the
  ///   candidates
  void run(GcTaskContext context, int livePercent, int surveySize) {
    if (surveySize == 0 && candidates.isEmpty()) {
      return;
    }
    long before = movedRecords;
    try {
      compactPacks(context, selectPacks(context, livePercent, surveySize));
    } finally {
      currentPack = null;
      if (movedRecords > before) {
        LOG.info("Packs compacted origin={} records={}", originId, movedRecords - before);
      }
    }
  }

  /// Returns the packs to compact, and seals the open pack if it is sparse. Those with the least
  /// live data come first, because they need the least free space.
  private List<SparsePack> selectPacks(GcTaskContext context, int livePercent, int surveySize) {
    var incarnation = context.incarnation();
    var packs =
        context.call(OriginContract.LIST_PACKS.at(originId), new ListPacks(incarnation)).packs();
    var open = packs.stream().filter(Pack::open).map(Pack::name).toList();
    var examined =
        packs.stream()
            .filter(pack ->
                candidates.contains(pack.name())
                    || (!pack.open() && env.random().nextInt(packs.size()) < surveySize))
            .map(pack -> new SealedPack(pack.name(), pack.sizeBytes()))
            .toList();
    var sparse = new ArrayList<SparsePack>();
    for (var batch : SequentialFutures.partition(examined, PACKS_PER_REQUEST)) {
      var request =
          new FindSparsePacks(originId, incarnation, batch, livePercent, !context.encrypted());
      sparse.addAll(context.call(CatalogGcContract.FIND_SPARSE_PACKS, request).packs());
    }
    var selected =
        sparse.stream()
            .filter(pack -> pack.liveRecords() > 0 && isWorthCompacting(context, pack))
            .sorted(Comparator.comparingLong(SparsePack::liveBytes))
            .toList();
    candidates.retainAll(open);
    selected.forEach(pack -> candidates.add(pack.name()));
    for (var pack : sparse) {
      if (open.contains(pack.name())) {
        context.call(
            OriginGcContract.SEAL_PACK.at(originId), new SealPack(incarnation, pack.name()));
      }
    }
    return selected;
  }

  private static boolean isWorthCompacting(GcTaskContext context, SparsePack pack) {
    return !context.remote()
        || pack.exposed()
        || deadBytes(pack) >= MIN_REMOTE_DEAD_BYTES
        || context.underPressure().getAsBoolean();
  }

  private static long deadBytes(SparsePack sparse) {
    return sparse.sizeBytes() - sparse.liveBytes();
  }

  private void compactPacks(GcTaskContext context, List<SparsePack> sparse) {
    sparsePacks = sparse.size();
    reclaimableBytes = sparse.stream().mapToLong(PackCompactor::deadBytes).sum();
    long limitBytes = movedBytes + BYTES_PER_PASS;
    for (var pack : sparse) {
      if (movedBytes >= limitBytes) {
        return;
      }
      currentPack = pack.name();
      long movedBefore = movedRecords;
      compactPack(context, pack.name());
      // Damaged records stay behind. Reading them in every pass would count them again each time.
      candidates.remove(pack.name());
      if (movedRecords - movedBefore >= pack.liveRecords()) {
        CrashPoint.COMPACT_EMPTIED.hit();
        sparsePacks--;
        reclaimableBytes -= deadBytes(pack);
      }
    }
  }

  private void compactPack(GcTaskContext context, String sourcePack) {
    Long after = -1L;
    while (after != null) {
      var request = new ListRecords(originId, sourcePack, after, RECORDS_PER_PAGE, EVERYTHING);
      var page = context.call(CatalogPackContract.LIST_RECORDS, request);
      var rows =
          page.records().stream()
              .filter(row -> row.incarnation().equals(context.incarnation()))
              .toList();
      while (!rows.isEmpty()) {
        int count = countNextBatch(context, rows);
        long startNanos = env.nanos();
        copyBatch(context, sourcePack, rows.subList(0, count));
        context.pause(count, recordsPerSecond, startNanos, 0);
        rows = rows.subList(count, rows.size());
      }
      after = page.nextAfter();
    }
  }

  private static int countNextBatch(GcTaskContext context, List<RecordRow> rows) {
    int count = 0;
    long bytes = 0;
    int maxCount = context.remote() ? RECORDS_PER_REMOTE_BATCH : RECORDS_PER_BATCH;
    while (count < rows.size() && count < maxCount && bytes < BYTES_PER_BATCH) {
      bytes += rows.get(count++).sizeBytes();
    }
    return count;
  }

  /// Holds the write session's low watermark until the batch is committed.
  private void copyBatch(GcTaskContext context, String sourcePack, List<RecordRow> rows) {
    var session = sessions.acquire().await();
    var hold = session.reserve();
    var attempts = new ArrayList<WriteId>();
    var copies = new ArrayList<RecordCopy>();
    for (var row : rows) {
      var attempt = attempts.isEmpty() ? hold.writeId() : session.nextWriteId();
      attempts.add(attempt);
      var name = StoragePaths.shardPath(WriteId.parse(row.writeId()), row.shardIndex(), attempt);
      copies.add(new RecordCopy(name, row.offset(), row.sizeBytes(), row.footerSha256()));
    }
    var request = new CopyRecords(context.incarnation(), sourcePack, copies, context.ioClass());
    try {
      var copied = context.call(OriginGcContract.COPY_RECORDS.at(originId), request);
      var committed = commitMoves(context, session, sourcePack, toMoves(rows, attempts, copied));
      Future.all(committed, reportFindings(rows, copied)).await();
      failIfCopyRejected(copied);
    } finally {
      hold.release();
    }
  }

  private static List<RecordMove> toMoves(
      List<RecordRow> rows, List<WriteId> attempts, RecordsCopied copied) {
    var moves = new ArrayList<RecordMove>();
    for (int i = 0; i < rows.size(); i++) {
      var row = rows.get(i);
      var packed = copied.markerVerified() ? copied.records().get(i).packLocation() : null;
      if (packed != null && copied.records().get(i).status() == ShardStatus.HEALTHY) {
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

  private Future<?> commitMoves(
      GcTaskContext context, WriteSession session, String sourcePack, List<RecordMove> moves) {
    if (moves.isEmpty()) {
      return Future.succeededFuture();
    }
    var request =
        new MoveRecords(
            context.epoch(),
            session.sessionId(),
            originId,
            context.incarnation(),
            sourcePack,
            moves);
    return context
        .request(CatalogGcContract.MOVE_RECORDS, request)
        // The call is idempotent, so retry once in case the response was lost.
        .recover(cause ->
            KintsugiException.from(cause).is(FailureCode.TIMEOUT)
                ? context.request(CatalogGcContract.MOVE_RECORDS, request)
                : Future.failedFuture(cause))
        .onSuccess(response -> updateStats(response, moves));
  }

  private void updateStats(RecordsMoved response, List<RecordMove> moves) {
    CrashPoint.COMPACT_MOVED.hit();
    movedRecords += response.moved();
    movedBytes += moves.stream().mapToLong(move -> move.packed().sizeBytes()).sum();
  }

  /// Queues damaged records for healing and updates the origin's verification statistics.
  private Future<?> reportFindings(List<RecordRow> rows, RecordsCopied copied) {
    var damages = new ArrayList<Damage>();
    int verified = 0;
    int corrupt = 0;
    for (int i = 0; i < rows.size(); i++) {
      var record = copied.records().get(i);
      boolean isCorrupt =
          record.status() == ShardStatus.CORRUPT || record.status() == ShardStatus.STALE;
      verified += isCorrupt || record.status() == ShardStatus.HEALTHY ? 1 : 0;
      corrupt += isCorrupt ? 1 : 0;
      if (isCorrupt || (record.status() == ShardStatus.MISSING && copied.markerVerified())) {
        damages.add(toDamage(rows.get(i), record));
      }
    }
    var statsRecorded =
        env.bus()
            .request(
                CatalogGcContract.RECORD_VERIFY_STATS,
                new RecordVerifyStats(List.of(new VerifySample(originId, verified, corrupt))));
    return damages.isEmpty() ? statsRecorded : Future.all(statsRecorded, reportDamage(damages));
  }

  private Damage toDamage(RecordRow row, RecordCopied result) {
    var detail = result.detail() == null ? "found during compaction" : result.detail();
    return new Damage(
        row.writeId(),
        row.shardIndex(),
        row.attemptId(),
        originId,
        result.status(),
        result.manifestOnly(),
        detail);
  }

  private Future<?> reportDamage(List<Damage> damages) {
    return env.bus()
        .request(
            CatalogHealContract.REPORT_DAMAGE,
            new ReportDamage(damages, HealCause.SCAN, null, null))
        .onSuccess(response ->
            env.bus()
                .publish(
                    HealContract.DAMAGE_REPORTED,
                    new DamageReported(HealCause.SCAN, response.reported())));
  }

  /// Stops compaction when the origin cannot write copies.
  private static void failIfCopyRejected(RecordsCopied copied) {
    for (var record : copied.records()) {
      if (record.status() == ShardStatus.HEALTHY && record.packLocation() == null) {
        throw KintsugiException.unavailable("Cannot copy pack record: " + record.detail());
      }
    }
  }
}
