package io.kintsugi.storage.importer.pass;

import io.kintsugi.common.throttle.TaskLimiter;
import io.kintsugi.contract.importer.CatalogImportContract;
import io.kintsugi.contract.importer.CatalogImportContract.CheckCopies;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.importer.ImportContract.PendingDeletion;
import io.kintsugi.contract.importer.ImportContract.PendingVersion;
import io.kintsugi.contract.metadata.JournalContract;
import io.kintsugi.contract.metadata.JournalContract.SyncJournal;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.ObjectRetention;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.contract.origin.OriginCapacityContract;
import io.kintsugi.contract.origin.OriginCapacityContract.GetPoolSpace;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.storage.importer.copy.BucketContext;
import io.kintsugi.storage.importer.move.ReleaseRule;
import io.kintsugi.storage.importer.move.ReleaseRule.Copy;
import io.kintsugi.storage.importer.move.ReleaseRule.Original;
import io.kintsugi.storage.importer.move.ReleaseRule.Verdict;
import io.kintsugi.storage.importer.source.ImportFailures;
import io.kintsugi.storage.importer.source.SourceMetadata;
import io.kintsugi.storage.importer.source.SourceVersion;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Deletes the versions of one bucket at the source, in batches, while later ones are being copied.
///
/// It gathers the facts for the [ReleaseRule] in this order: the source's versioning, the
/// original's present state, the journal, and last whether the copy is still here and complete.
final class SourceReleaser {
  private static final int BATCH_VERSIONS = 500;
  static final int CONCURRENT_COMPARISONS = 16;
  private static final Duration GATHER_DELAY = Duration.ofMillis(500);

  /// The versions of a key as the source has listed them, oldest first.
  ///
  /// @param copied the indexes of those that have a copy
  /// @param deleted the indexes of those that the source has confirmed as deleted
  record KeyProgress(List<SourceVersion> versions, BitSet copied, BitSet deleted) {}

  /// A version whose copy has been read back.
  ///
  /// @param copyId the internal id
  /// @param copy null for a delete marker
  record Candidate(KeyProgress key, int index, String copyId, @Nullable ObjectInfo copy) {
    SourceVersion version() {
      return key.versions().get(index);
    }

    boolean isCurrent() {
      return index == key.versions().size() - 1;
    }

    boolean isNullVersion() {
      return version().id().equals(SourceVersion.NULL_ID);
    }
  }

  private final PassContext pass;
  private final BucketContext bucket;
  private final MoveGuard guard;

  /// The batch that still takes versions, or is empty.
  private List<Candidate> open = new ArrayList<>();

  private Promise<Void> openIsDue = Promise.promise();
  private Future<Void> beforeOpen = Future.succeededFuture();
  private Future<Void> last = Future.succeededFuture();

  /// Completes when no full batch is waiting for its turn.
  private Future<Void> hasRoom = Future.succeededFuture();

  private boolean sourceChanged;

  SourceReleaser(PassContext pass, BucketContext bucket, MoveGuard guard) {
    this.pass = pass;
    this.bucket = bucket;
    this.guard = guard;
  }

  static boolean isLocked(SourceMetadata metadata, Instant now) {
    var retention = ObjectRetention.fromAttributes(metadata.attributes());
    return "ON".equals(metadata.attributes().get(VersionAttributes.LEGAL_HOLD))
        || (retention != null && retention.until().isAfter(now));
  }

  /// Returns whether a version was deleted at the source, or was found to be replaced there.
  boolean hasSourceChanged() {
    return sourceChanged;
  }

  /// Queues a version, after the older ones of its key. Completes when there is room for more, and
  /// fails if a batch has failed.
  Future<Void> add(Candidate candidate) {
    if (last.failed()) {
      return last;
    }
    var batch = open;
    batch.add(candidate);
    if (batch.size() == 1) {
      Promise<Void> due = Promise.promise();
      pass.env().after(GATHER_DELAY, due::tryComplete);
      openIsDue = due;
      beforeOpen = last;
      last = beforeOpen.compose(_ -> due.future()).compose(_ -> release(close(batch)));
    } else if (batch.size() == BATCH_VERSIONS) {
      hasRoom = beforeOpen;
      close(batch);
      openIsDue.tryComplete();
    }
    return hasRoom;
  }

  @SuppressWarnings("ReferenceEquality")
  private List<Candidate> close(List<Candidate> batch) {
    open = open == batch ? new ArrayList<>() : open;
    return batch;
  }

  /// Completes when all that has been queued so far is dealt with.
  Future<Void> flush() {
    openIsDue.tryComplete();
    return last;
  }

  private Future<Void> release(List<Candidate> batch) {
    CrashPoint.IMPORT_READ_BACK.hit();
    var remaining = new ArrayList<>(batch);
    return pass.waitWhile(MoveGuard.PATIENCE, () -> new Round(remaining).run())
        .compose(_ -> pass.saveProgress().mapEmpty());
  }

  /// One look at all facts about a batch. What must wait is left in it for the next round.
  private final class Round {
    private final List<Candidate> batch;
    private final Set<String> equal = new HashSet<>();
    private final Set<String> locked = new HashSet<>();
    private final Set<String> waiting = new HashSet<>();
    private Predicate<String> hasOpenUpload = _ -> true;
    private Map<String, Boolean> redundant = Map.of();
    private boolean frozen;
    private boolean journaled;
    private boolean keySaved;
    private @Nullable String waitReason;

    Round(List<Candidate> batch) {
      this.batch = batch;
    }

    /// Returns why some versions must wait, if they must.
    Future<Optional<String>> run() {
      return guard
          .inspect()
          .onSuccess(_ -> frozen = guard.isFrozen())
          .compose(_ -> guard.awaitsEarlierWrites())
          .compose(waits ->
              waits
                  ? Future.succeededFuture(Optional.of(MoveGuard.WRITES_RUNNING))
                  : compareAndDelete());
    }

    private Future<Optional<String>> compareAndDelete() {
      return listOpenUploads()
          .compose(_ -> TaskLimiter.forEach(batch, CONCURRENT_COMPARISONS, this::compare))
          .compose(_ -> Future.all(guard.requireOtherStore(), syncJournal(), checkKey()))
          .compose(_ -> checkCopies().mapEmpty())
          // A request may fail in part, so current versions go in one of their own.
          .compose(_ -> delete(batch.stream().filter(each -> !each.isCurrent()).toList()))
          .compose(_ -> delete(batch.stream().filter(Candidate::isCurrent).toList()))
          .map(_ -> {
            batch.removeIf(each -> !waiting.contains(each.copyId()));
            return Optional.ofNullable(waitReason);
          });
    }

    /// An upload that began before versioning was enabled still completes as the null version.
    private Future<?> listOpenUploads() {
      return batch.stream().noneMatch(Candidate::isNullVersion)
          ? Future.succeededFuture()
          : pass.retry(() -> bucket.source().writer().listOpenUploads())
              .onSuccess(test -> hasOpenUpload = test);
    }

    private Future<?> compare(Candidate candidate) {
      var version = candidate.version();
      var copy = candidate.copy();
      return BucketMover.attempt(
              bucket,
              version,
              () -> copy == null ? compareMarker(candidate) : compareMetadata(candidate, copy))
          .onSuccess(issue -> {
            sourceChanged |= issue.equals(Optional.of(ImportIssueCode.CHANGED));
            if (issue.isEmpty()) {
              equal.add(candidate.copyId());
            }
          });
    }

    private Future<?> compareMarker(Candidate candidate) {
      var version = candidate.version();
      return candidate.isNullVersion()
          ? bucket
              .source()
              .find(version.key(), version.id())
              .compose(found ->
                  found.isEmpty() || found.get().isMarker()
                      ? Future.succeededFuture()
                      : Future.failedFuture(replaced()))
          : Future.succeededFuture();
    }

    private Future<?> compareMetadata(Candidate candidate, ObjectInfo copy) {
      var version = candidate.version();
      return bucket
          .source()
          .head(version, 0)
          .compose(response -> {
            if (Duration.between(response.lastModified(), version.modified()).abs().toSeconds()
                > 0) {
              throw replaced();
            }
            return bucket.source().describe(version, response, false);
          })
          .compose(metadata -> {
            if (!metadata.describes(copy)) {
              throw ImportFailures.issue(
                  ImportIssueCode.DIFFERENT,
                  "Its content type, headers or metadata differ. Delete the copy here to copy it again.");
            }
            if (isLocked(metadata, pass.env().clock().instant())) {
              locked.add(candidate.copyId());
            }
            var attributes = copy.attributes();
            return new CopyVerifier(pass, bucket)
                .followAttributes(
                    version.key(),
                    candidate.copyId(),
                    attributes.getOrDefault(ImportAttributes.STATE, ""),
                    ImportAttributes.stateOf(attributes),
                    metadata)
                .mapEmpty();
          });
    }

    private Future<?> syncJournal() {
      return pass.request(JournalContract.SYNC, new SyncJournal())
          .map(true)
          .otherwise(false)
          .onSuccess(synced -> journaled = synced);
    }

    private Future<?> checkKey() {
      return MoveGuard.isKeySaved(pass.env()).onSuccess(saved -> keySaved = saved);
    }

    private Future<?> checkCopies() {
      var ids = batch.stream().map(Candidate::copyId).toList();
      return pass.request(OriginCapacityContract.GET_POOL_SPACE, new GetPoolSpace())
          .compose(pool -> {
            var origins =
                pool.states().stream()
                    .filter(origin -> origin.online() && origin.safeModeReason() == null)
                    .map(OriginState::id)
                    .toList();
            return pass.request(
                CatalogImportContract.CHECK_COPIES, new CheckCopies(bucket.name(), ids, origins));
          })
          .onSuccess(checked -> redundant = checked.redundant());
    }

    private Verdict decide(Candidate candidate) {
      var key = candidate.key();
      int next = candidate.index() + 1;
      var id = candidate.copyId();
      return ReleaseRule.decide(
          new Original(
              candidate.version().isMarker(),
              candidate.isCurrent(),
              key.deleted().nextClearBit(0) < candidate.index(),
              !candidate.isCurrent()
                  && key.versions().get(next).isMarker()
                  && !key.copied().get(next),
              candidate.isNullVersion()
                  && (!frozen
                      || MoveGuard.isUnversionedFolder(candidate.version())
                      || hasOpenUpload.test(candidate.version().key())),
              locked.contains(id)),
          new Copy(
              equal.contains(id),
              redundant.containsKey(id),
              redundant.getOrDefault(id, false),
              journaled,
              keySaved),
          pass.isFinishing());
    }

    private Future<Void> delete(List<Candidate> candidates) {
      var released = new ArrayList<Candidate>();
      for (var candidate : candidates) {
        var verdict = decide(candidate);
        if (verdict == Verdict.DELETE) {
          released.add(candidate);
        } else {
          keep(candidate, verdict);
        }
      }
      if (released.isEmpty()) {
        return Future.succeededFuture();
      }
      var versions = released.stream().map(Candidate::version).toList();
      pass.tally().beginDeletion(new PendingDeletion(bucket.name(), toPending(versions.stream())));
      return pass.saveProgressNow()
          .compose(_ -> {
            pass.requireActive();
            CrashPoint.IMPORT_RELEASING.hit();
            // It is not repeated, because the facts may be outdated by then.
            return bucket.source().writer().delete(versions);
          })
          .map(refusals -> {
            CrashPoint.IMPORT_RELEASED.hit();
            released.forEach(each -> record(each, refusals.get(each.version())));
            pass.tally()
                .endDeletion(
                    toPending(versions.stream().filter(each -> !refusals.containsKey(each))));
            return refusals;
          })
          .mapEmpty();
    }

    private void record(Candidate candidate, @Nullable String refusal) {
      if (refusal != null) {
        report(
            candidate,
            ImportIssueCode.REFUSED,
            "It is copied, but the source did not delete it: " + refusal);
        return;
      }
      candidate.key().deleted().set(candidate.index());
      sourceChanged = true;
    }

    private void keep(Candidate candidate, Verdict verdict) {
      switch (verdict) {
        case LOCKED -> report(candidate, ImportIssueCode.LOCKED, MovePass.LOCKED);
        case NOT_COPIED -> {
          if (equal.contains(candidate.copyId())) {
            report(
                candidate,
                ImportIssueCode.CHANGED,
                "Its copy was deleted or replaced here, so it stays at the source.");
          }
        }
        case REPLACEABLE ->
            report(
                candidate,
                pass.isFinishing() ? ImportIssueCode.CONFLICT : ImportIssueCode.CHANGED,
                "A write could replace it during its deletion: the source has an open upload for its key, or versioning was suspended. Abort the upload there.");
        case AWAITS_REDUNDANCY ->
            postpone(
                candidate,
                "the copies have all their shards on working origins. Check the origins and the healing (`kintsugi status`).");
        case AWAITS_JOURNAL ->
            postpone(
                candidate, "the copies are in the journal. Check the origins (`kintsugi status`).");
        case AWAITS_KEY ->
            postpone(candidate, "the cluster key is saved. " + MoveGuard.KEY_NOT_SAVED);
        case COVERS_OLDER -> {
          if (waitReason != null) {
            waiting.add(candidate.copyId());
          }
        }
        case IN_USE, MARKER_NOT_COPIED, DELETE -> {}
      }
    }

    private void postpone(Candidate candidate, String condition) {
      waiting.add(candidate.copyId());
      waitReason = "The move deletes nothing at the source until " + condition;
    }

    private void report(Candidate candidate, ImportIssueCode code, String message) {
      bucket.report(code, candidate.version().key(), candidate.version().id(), message);
    }
  }

  private static List<PendingVersion> toPending(Stream<SourceVersion> versions) {
    return versions
        .map(each -> new PendingVersion(each.key(), each.id(), each.sizeBytes()))
        .toList();
  }

  private static KintsugiException replaced() {
    return ImportFailures.issue(
        ImportIssueCode.CHANGED, "It was replaced at the source after it was copied.");
  }
}
