package io.kintsugi.metadata.journal.write;

import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.contract.catalog.CatalogJournalContract.ChangePage;
import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginJournalContract;
import io.kintsugi.contract.origin.OriginJournalContract.AppendJournal;
import io.kintsugi.contract.origin.OriginJournalContract.ReadJournal;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.metadata.journal.JournalRequests;
import io.kintsugi.metadata.journal.recovery.JournalCoverage;
import io.kintsugi.metadata.journal.recovery.JournalDivergenceDetector;
import io.kintsugi.metadata.journal.recovery.JournalInventory.OriginJournal;
import io.kintsugi.metadata.journal.recovery.JournalInventory.Snapshot;
import io.kintsugi.metadata.journal.recovery.JournalInventoryLoader;
import io.kintsugi.metadata.journal.recovery.JournalInventoryLoader.ReadMode;
import io.kintsugi.metadata.journal.recovery.JournalRecordReader;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps a delayed copy of the journal on the remote origins while its regular copies are all
/// local. No change waits for it. It lets a rebuild go on when every local origin is lost.
///
/// Changes are uploaded in batches. Small ones must not pile up: each repeats the previous one and
/// then removes its file, until a record is full. Changes that have left the change log are read
/// from other origins. Snapshots are copied byte for byte from an origin that has them.
///
/// A crash leaves at most a redundant file or an unfinished snapshot, which the next copy replaces.
final class RemoteJournalCopier {
  private static final Logger LOG = LoggerFactory.getLogger(RemoteJournalCopier.class);
  private static final int SNAPSHOT_CHUNK_BYTES = 1 << 20;
  private static final long UPLOAD_TIMEOUT_MILLIS = 60_000;

  /// What one remote origin holds.
  private static final class RemoteCopy {
    final String originId;
    final String incarnation;
    long snapshotSeq;

    /// The last change that the origin can restore.
    long seq;

    /// The last change before `tailFile`, or `seq` if there is no such file.
    long sealedSeq;

    /// The file that the next batch replaces.
    @Nullable String tailFile;

    RemoteCopy(String originId, String incarnation) {
      this.originId = originId;
      this.incarnation = incarnation;
    }

    void sealAt(long lastSeq) {
      seq = lastSeq;
      sealedSeq = lastSeq;
      tailFile = null;
    }
  }

  private final RuntimeEnvironment env;
  private final KeyRing keys;
  private final JournalReplicator replicator;
  private final JournalInventoryLoader loader;
  private final Duration interval;
  private final KeyedSerialExecutor runs = new KeyedSerialExecutor();
  private final Map<String, RemoteCopy> copies = new HashMap<>();
  private @Nullable Snapshot newestSnapshot;
  private @Nullable Future<Void> queuedRun;
  private Instant nextRun = Instant.MIN;
  private @Nullable String error;

  /// @param interval the least time between two batches
  RemoteJournalCopier(
      RuntimeEnvironment env,
      KeyRing keys,
      JournalReplicator replicator,
      JournalInventoryLoader loader,
      Duration interval) {
    this.env = env;
    this.keys = keys;
    this.replicator = replicator;
    this.loader = loader;
    this.interval = interval;
  }

  /// Returns why the last run failed, or null.
  @Nullable String error() {
    return error;
  }

  /// Continues from what the origins were found to hold.
  void onInventory(List<OriginJournal> journals) {
    copies.clear();
    newestSnapshot = JournalCoverage.newestSnapshot(journals).orElse(null);
    for (var journal : journals) {
      var incarnation = journal.markerIncarnation();
      if (journal.origin().remote() && incarnation != null) {
        var copy = new RemoteCopy(journal.origin().id(), incarnation);
        copy.snapshotSeq = JournalCoverage.durableSnapshotSeq(List.of(journal), 1);
        // The verification finds the gaps in a journal of which only the end was read.
        long floor = journal.partial() ? journal.lastSeq() : copy.snapshotSeq;
        copy.sealAt(JournalCoverage.durableSeq(floor, List.of(journal), 1));
        copies.put(copy.originId, copy);
      }
    }
  }

  void copyIfDue() {
    if (!env.monotonicNow().isBefore(nextRun)) {
      copyNow();
    }
  }

  /// Completes when the changes that are durable now have been copied. Never fails.
  Future<Void> copyNow() {
    var queued = queuedRun;
    if (queued != null) {
      return queued;
    }
    Promise<Void> done = Promise.promise();
    queuedRun = done.future();
    runs.submit(
            () -> {
              queuedRun = null;
              return run();
            })
        .onComplete(result -> {
          error =
              result.succeeded()
                  ? null
                  : "Cannot copy the journal to a remote origin: "
                      + KintsugiException.from(result.cause()).text();
          if (error != null) {
            postpone();
            LOG.warn("Remote journal copy failed error={}", error);
          }
          done.complete();
        });
    return done.future();
  }

  private void postpone() {
    nextRun = env.monotonicNow().plus(interval);
  }

  private Future<Void> run() {
    return JournalRequests.listOrigins(env)
        .compose(origins -> {
          var appending = replicator.appenders().stream().map(JournalAppender::originId).toList();
          // The replicator advances these, so they must be read again when it leaves them.
          appending.forEach(copies::remove);
          var targets =
              JournalPlacementPolicy.chooseBatched(origins, replicator.targetCopies()).stream()
                  .filter(origin -> !appending.contains(origin.id()))
                  .toList();
          return targets.isEmpty() || !replicator.isOpen()
              ? Future.succeededFuture()
              : loadUnknown(targets)
                  .compose(_ -> Future.join(targets.stream().map(this::update).toList()))
                  .mapEmpty();
        });
  }

  private Future<?> loadUnknown(List<OriginState> targets) {
    return targets.stream().allMatch(origin -> find(origin) != null)
        ? Future.succeededFuture()
        : loader
            .load(ReadMode.REPAIR)
            .onSuccess(inventory -> onInventory(inventory.journalsOf(replicator.clusterId())));
  }

  private @Nullable RemoteCopy find(OriginState origin) {
    var copy = copies.get(origin.id());
    return copy != null && copy.incarnation.equals(origin.incarnation()) ? copy : null;
  }

  /// Changes go first if they can, because a snapshot may take long to upload.
  private Future<Void> update(OriginState origin) {
    var copy = find(origin);
    if (copy == null) {
      return PeriodicJob.outcome("the journal on " + origin.id() + " cannot be read");
    }
    if (copy.seq >= replicator.durableSeq() && missingSnapshot(copy) == null) {
      return Future.succeededFuture();
    }
    postpone();
    long targetSeq = replicator.durableSeq();
    return copyChanges(copy, targetSeq, source -> !source.remote())
        .compose(_ -> copySnapshot(copy))
        .compose(_ -> copyChanges(copy, targetSeq, _ -> true))
        .compose(_ ->
            PeriodicJob.outcome(
                isBehind(copy, targetSeq) ? "no origin has change " + (copy.seq + 1) : null));
  }

  private boolean isBehind(RemoteCopy copy, long targetSeq) {
    return copy.seq < targetSeq && replicator.isOpen();
  }

  /// Stops at a change that neither the change log nor the `sources` have.
  private Future<Void> copyChanges(
      RemoteCopy copy, long targetSeq, Predicate<OriginState> sources) {
    return SequentialFutures.repeat(() ->
        isBehind(copy, targetSeq)
            ? replicator
                .readChanges(copy.sealedSeq)
                .compose(page ->
                    page.changes().isEmpty() || page.changes().getFirst().seq() > copy.sealedSeq + 1
                        ? copyFromFiles(copy, sources)
                        : upload(copy, page))
            : Future.succeededFuture(false));
  }

  /// Returns whether the copy has advanced.
  private Future<Boolean> copyFromFiles(RemoteCopy copy, Predicate<OriginState> sources) {
    long afterSeq = copy.seq;
    copy.sealAt(afterSeq);
    return loader
        .load(ReadMode.REPAIR, sources)
        .compose(inventory -> {
          var spans =
              inventory.records(replicator.clusterId()).stream()
                  .filter(span -> span.lastSeq() > afterSeq)
                  .toList();
          var path = JournalCoverage.replayPath(afterSeq + 1, spans);
          if (path.isEmpty() || !JournalCoverage.gaps(afterSeq + 1, path).isEmpty()) {
            return Future.succeededFuture(false);
          }
          var reader = new JournalRecordReader(env, keys, IoClass.REPAIR);
          return new JournalDivergenceDetector(env, keys)
              .requireSingleHistory(spans)
              .compose(_ ->
                  reader.readChanges(
                      afterSeq, path, all -> upload(copy, new ChangePage(all, true))))
              .map(_ -> copy.seq > afterSeq);
        })
        .onFailure(cause -> {
          if (KintsugiException.from(cause).is(FailureCode.CORRUPT)) {
            loader.forget();
            replicator.markUnderReplicated();
          }
        });
  }

  /// Returns whether more changes may be waiting.
  private Future<Boolean> upload(RemoteCopy copy, ChangePage page) {
    var changes = page.changes();
    long lastSeq = changes.getLast().seq();
    if (lastSeq <= copy.seq) {
      copy.sealAt(copy.seq);
      return Future.succeededFuture(true);
    }
    var name = replicator.newFile(false).fileName();
    var superseded = copy.tailFile;
    return env.compute(() -> replicator.encodeRecord(changes))
        .compose(record -> append(copy, name, 0, record, true))
        .compose(_ -> {
          copy.seq = lastSeq;
          copy.tailFile = name;
          if (page.more()) {
            copy.sealAt(lastSeq);
          }
          return superseded == null
              ? Future.succeededFuture(true)
              : remove(copy, superseded, "repeated in " + name).map(true);
        });
  }

  private @Nullable Snapshot missingSnapshot(RemoteCopy copy) {
    var snapshot = newestSnapshot;
    return snapshot != null && snapshot.seq() > copy.snapshotSeq ? snapshot : null;
  }

  private Future<Void> copySnapshot(RemoteCopy copy) {
    var snapshot = missingSnapshot(copy);
    if (snapshot == null) {
      return Future.succeededFuture();
    }
    long sizeBytes = snapshot.records().endOffset();
    var offset = new AtomicLong();
    return remove(copy, snapshot.file(), "unfinished")
        .compose(_ -> SequentialFutures.repeat(() -> copyChunk(copy, snapshot, offset, sizeBytes)))
        .onSuccess(_ -> {
          copy.snapshotSeq = snapshot.seq();
          copy.sealAt(Math.max(copy.seq, snapshot.seq()));
        })
        // The source may be gone, so the next run looks for another.
        .onFailure(_ -> copies.remove(copy.originId));
  }

  /// Returns whether more chunks follow.
  private Future<Boolean> copyChunk(
      RemoteCopy copy, Snapshot snapshot, AtomicLong offset, long sizeBytes) {
    int length = (int) Math.min(SNAPSHOT_CHUNK_BYTES, sizeBytes - offset.get());
    long start = offset.getAndAdd(length);
    boolean last = offset.get() == sizeBytes;
    var range = new ReadJournal(snapshot.file(), start, length, IoClass.REPAIR);
    return JournalRequests.readFile(env, snapshot.originId(), range)
        .compose(chunk -> {
          if (chunk.sizeBytes() != length) {
            throw KintsugiException.of(
                FailureCode.CORRUPT,
                "snapshot " + snapshot.file() + " on " + snapshot.originId() + " is truncated");
          }
          return append(copy, snapshot.file(), start, chunk, last);
        })
        .map(!last);
  }

  private Future<?> append(
      RemoteCopy copy, String name, long offset, InlineBytes bytes, boolean last) {
    return env.bus()
        .request(
            OriginJournalContract.APPEND_JOURNAL.at(copy.originId),
            new AppendJournal(name, copy.incarnation, offset, bytes, last),
            UPLOAD_TIMEOUT_MILLIS);
  }

  private Future<?> remove(RemoteCopy copy, String name, String reason) {
    return JournalRequests.removeFiles(env, copy.originId, copy.incarnation, List.of(name), reason);
  }
}
