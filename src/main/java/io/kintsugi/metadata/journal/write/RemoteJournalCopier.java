package io.kintsugi.metadata.journal.write;

import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.contract.catalog.CatalogJournalContract.ChangePage;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginJournalContract;
import io.kintsugi.contract.origin.OriginJournalContract.AppendJournal;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.metadata.journal.JournalRequests;
import io.kintsugi.metadata.journal.recovery.JournalCoverage;
import io.kintsugi.metadata.journal.recovery.JournalInventory.OriginJournal;
import io.kintsugi.metadata.journal.recovery.JournalInventory.Snapshot;
import io.kintsugi.metadata.journal.recovery.JournalInventoryLoader;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps a delayed copy of the journal on the remote origins while its regular copies are all
/// local. No change waits for it. It lets a rebuild go on when every local origin is lost.
///
/// Changes are uploaded in batches. A start of the node reads every journal file, so small batches
/// must not pile up: each one repeats the previous one and then removes its file, until a record is
/// full. Snapshots are copied byte for byte from an origin that has them.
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
  private final Duration interval;
  private final KeyedSerialExecutor runs = new KeyedSerialExecutor();
  private final Map<String, RemoteCopy> copies = new HashMap<>();
  private @Nullable Snapshot newestSnapshot;
  private @Nullable Future<Void> queuedRun;
  private Instant nextRun = Instant.MIN;
  private @Nullable String error;

  /// @param interval the least time between two batches
  RemoteJournalCopier(
      RuntimeEnvironment env, KeyRing keys, JournalReplicator replicator, Duration interval) {
    this.env = env;
    this.keys = keys;
    this.replicator = replicator;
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
        copy.sealAt(JournalCoverage.durableSeq(copy.snapshotSeq, List.of(journal), 1));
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
        : JournalInventoryLoader.load(env, keys)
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
    return JournalRequests.catalogState(env)
        .compose(catalog -> {
          long floor = catalog.firstRetainedSeq() - 1;
          if (copy.sealedSeq < floor) {
            copy.sealAt(copy.seq);
          }
          return copy.seq >= floor
              ? copyChanges(copy).compose(_ -> copySnapshot(copy))
              : copySnapshot(copy).compose(_ -> copyChanges(copy));
        });
  }

  private Future<Void> copyChanges(RemoteCopy copy) {
    long targetSeq = replicator.durableSeq();
    return SequentialFutures.repeat(() ->
        copy.seq >= targetSeq || !replicator.isOpen()
            ? Future.succeededFuture(false)
            : replicator.readChanges(copy.sealedSeq).compose(page -> upload(copy, page)));
  }

  /// Returns whether more changes may be waiting.
  private Future<Boolean> upload(RemoteCopy copy, ChangePage page) {
    var changes = page.changes();
    if (changes.isEmpty()) {
      return Future.succeededFuture(false);
    }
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
    var trailer = snapshot.records().getLast();
    long sizeBytes = trailer.offset() + trailer.bytes();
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
    return JournalRequests.readFile(env, snapshot.originId(), snapshot.file(), start, length)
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
