package io.kintsugi.storage.importer.pass;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.key.Utf8Order;
import io.kintsugi.common.throttle.TaskLimiter;
import io.kintsugi.common.units.SizeFormat;
import io.kintsugi.contract.importer.CatalogImportContract.LocalVersion;
import io.kintsugi.contract.importer.ImportContract.BucketMovePlan;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.importer.ImportContract.ImportStep;
import io.kintsugi.contract.importer.ImportContract.MovePlan;
import io.kintsugi.contract.importer.ImportContract.PassReport;
import io.kintsugi.contract.importer.ImportContract.PendingVersion;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.storage.importer.copy.BucketContext;
import io.kintsugi.storage.importer.copy.VersionTransfer;
import io.kintsugi.storage.importer.move.KeyAlignment;
import io.kintsugi.storage.importer.move.MovePlanner;
import io.kintsugi.storage.importer.pass.BucketMover.Sweep;
import io.kintsugi.storage.importer.pass.ImportPass.BucketWork;
import io.kintsugi.storage.importer.source.HistoryAssembler.History;
import io.kintsugi.storage.importer.source.ImportFailures;
import io.kintsugi.storage.importer.source.RunningUploads;
import io.kintsugi.storage.importer.source.SourceVersion;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.HashSet;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.Supplier;
import java.util.stream.IntStream;

/// What a pass of a move does with the buckets: it plans, moves what applications can do without,
/// moves the rest for the finish, or verifies what is left at the source.
final class MovePass {
  static final String LOCKED = "Object Lock keeps it at the source too.";
  private static final String COVERS_LOCKED =
      "It stays at the source too, or a locked version would become the current one there.";

  private static final String FOLDERS_STAY =
      "Keys that end in a slash are copied, and stay at the source too.";

  /// MinIO lists `a/b` only once `a` is gone, so the finish lists a bucket until nothing more
  /// moves. Writers that were not stopped could keep that going.
  private static final int MAX_LISTINGS = 20;

  private final PassContext pass;
  private final MinioSource minio;
  private final SpaceReserve reserve;
  private final BiFunction<String, BucketWork, Future<?>> opener;
  private final PassReport start;
  private final MovePlans plans;

  /// @param opener prepares a bucket, runs the work and reports what concerns only that bucket
  MovePass(
      PassContext pass,
      MinioSource minio,
      SpaceReserve reserve,
      BiFunction<String, BucketWork, Future<?>> opener) {
    this.pass = pass;
    this.minio = minio;
    this.reserve = reserve;
    this.opener = opener;
    start = pass.tally().checkpoint();
    plans = new MovePlans(pass, reserve);
  }

  private interface ResumableWork {
    Future<?> run(
        BucketContext bucket, BucketPreparation preparation, int bucketsDone, String afterKey);
  }

  /// @param remaining the indexes of the names from the checkpoint on
  Future<?> run(List<String> names, List<Integer> remaining) {
    if (pass.kind() == ImportStep.DRY_RUN) {
      // The planner's sums are not saved, so it records no position.
      return SequentialFutures.forEach(
              names,
              name -> opener.apply(name, (bucket, preparation, _) -> plan(bucket, preparation)))
          .compose(_ -> reportPlan().mapEmpty());
    }
    if (pass.kind().compares()) {
      return resume(
          names, remaining, (bucket, _, done, afterKey) -> verify(bucket, done, afterKey));
    }
    return countInterruptedDeletion()
        .compose(_ ->
            pass.isFinishing()
                ? finish(names, remaining)
                : resume(names, remaining, this::moveOld).compose(_ -> sweep(names, Sweep.AHEAD)));
  }

  /// Returns whether the pass starts with a [FinishSpaceCheck], which also counts the versions.
  static boolean checksSpace(PassContext pass) {
    return pass.row().source().move()
        && pass.isFinishing()
        && pass.writes()
        && pass.tally().checkpoint().bucket() == null
        && !ImportTransitions.isForced(pass.row())
        && !pass.row().lastSearch().accepted().contains(Risk.WRITES_STOP);
  }

  private Future<Void> finish(List<String> names, List<Integer> remaining) {
    var check = new FinishSpaceCheck(pass, plans);
    return (checksSpace(pass) ? check.run(names, opener) : Future.succeededFuture(true))
        .compose(fits -> {
          if (!fits || remaining.isEmpty()) {
            return Future.succeededFuture();
          }
          if (start.bucket() == null) {
            // It is saved with the first deletion, after which another attempt must go on.
            pass.tally().advance(0, names.getFirst(), null);
          }
          var withCopies = remaining.stream().map(names::get).filter(check::mayHaveCopies).toList();
          return sweep(withCopies, Sweep.COPIED)
              .compose(_ -> resume(names, remaining, this::moveRest));
        });
  }

  /// Asks the source for the outcome of a deletion whose response a crash has lost.
  private Future<?> countInterruptedDeletion() {
    var deletion = pass.tally().pendingDeletion();
    if (deletion == null) {
      return Future.succeededFuture();
    }
    var deleted = new ArrayList<PendingVersion>();
    return opener
        .apply(
            deletion.bucket(),
            (bucket, _, _) ->
                TaskLimiter.forEach(
                    deletion.versions(),
                    SourceReleaser.CONCURRENT_COMPARISONS,
                    version ->
                        pass.retry(() -> bucket.source().isDeleted(version.key(), version.id()))
                            .onSuccess(gone -> {
                              if (gone) {
                                deleted.add(version);
                              }
                            })))
        .onSuccess(_ -> pass.tally().endDeletion(deleted));
  }

  private Future<Void> resume(List<String> names, List<Integer> remaining, ResumableWork work) {
    return SequentialFutures.forEach(
        remaining,
        i -> {
          var name = names.get(i);
          var afterKey = name.equals(start.bucket()) ? start.afterKey() : null;
          return pass.advance(i, name, afterKey)
              .compose(_ ->
                  opener
                      .apply(
                          name,
                          (bucket, preparation, _) ->
                              work.run(bucket, preparation, i, requireNonNullElse(afterKey, "")))
                      .mapEmpty());
        });
  }

  /// Counts a page, and records that its keys are done.
  static Future<?> advance(PassContext pass, int bucketsDone, String bucket, List<History> page) {
    count(pass, page);
    return page.stream()
        .map(History::key)
        .max(Utf8Order.COMPARATOR)
        .<Future<?>>map(key -> pass.advance(bucketsDone, bucket, key))
        .orElse(Future.succeededFuture());
  }

  private static void count(PassContext pass, List<History> page) {
    var now = pass.env().clock().instant();
    page.forEach(
        history -> history.versions().forEach(version -> pass.tally().countExamined(version, now)));
  }

  private Future<MoveGuard> guard(BucketContext bucket, BucketPreparation preparation) {
    var guard = new MoveGuard(pass, minio, bucket, preparation);
    return guard
        .inspect()
        .compose(_ -> guard.awaitUploads())
        .compose(_ ->
            pass.writes() && (pass.isFirst() || pass.isFinishing())
                ? guard.requireOtherStore().map(guard)
                : Future.succeededFuture(guard));
  }

  /// Skips buckets without versioning, whose objects are neither copied ahead nor freed early.
  private Future<Void> sweep(List<String> names, Sweep sweep) {
    return SequentialFutures.forEach(
        names,
        name ->
            reserve.isSpareRoomUsed()
                ? Future.succeededFuture()
                : opener.apply(
                    name,
                    (bucket, preparation, _) ->
                        !bucket.source().isVersioned()
                            ? Future.succeededFuture()
                            : guard(bucket, preparation)
                                .compose(guard ->
                                    new BucketMover(
                                            pass, bucket, preparation, reserve, guard, sweep)
                                        .run())));
  }

  private Future<?> moveOld(
      BucketContext bucket, BucketPreparation preparation, int bucketsDone, String afterKey) {
    noteHidingPrefix();
    return guard(bucket, preparation)
        .compose(guard ->
            new BucketMover(pass, bucket, preparation, reserve, guard, Sweep.OLD)
                .resume(bucketsDone, afterKey));
  }

  private Future<?> moveRest(
      BucketContext bucket, BucketPreparation preparation, int bucketsDone, String afterKey) {
    return guard(bucket, preparation)
        .compose(guard -> {
          Supplier<BucketMover> movers =
              () -> new BucketMover(pass, bucket, preparation, reserve, guard, Sweep.REST);
          var first = movers.get();
          return first
              .resume(bucketsDone, afterKey)
              .compose(_ ->
                  !first.hasSourceChanged() && afterKey.isEmpty()
                      ? Future.succeededFuture(first)
                      : listAgain(movers, 1))
              .compose(last -> last.runNamed().map(last))
              .compose(last ->
                  guard
                      .thaw()
                      .compose(_ ->
                          last.hasCopiedAll() || ImportTransitions.isForced(pass.row())
                              ? preparation
                                  .applyGrants()
                                  .compose(_ -> preparation.applyQuota().mapEmpty())
                              : Future.succeededFuture()));
        });
  }

  /// Returns the mover of the last listing.
  private static Future<BucketMover> listAgain(Supplier<BucketMover> movers, int listings) {
    var mover = movers.get();
    return mover
        .run()
        .compose(_ ->
            !mover.hasSourceChanged() || listings == MAX_LISTINGS
                ? Future.succeededFuture(mover)
                : listAgain(movers, listings + 1));
  }

  /// An object outside the prefix can hide keys within it. The first pass records that, so that the
  /// finish asks for a search before it takes any object from the applications.
  private void noteHidingPrefix() {
    if (minio.isDetected() && pass.row().source().prefix().contains("/")) {
      pass.tally().recordHidingSource();
    }
  }

  /// What has left the source was compared before it did.
  private Future<?> verify(BucketContext bucket, int bucketsDone, String afterKey) {
    noteHidingPrefix();
    var walker =
        new SourceKeyWalker(pass, bucket, (source, local) -> verifyKey(bucket, source, local));
    return walker
        .run(afterKey, page -> advance(pass, bucketsDone, bucket.name(), page).map(true))
        .compose(_ -> walker.runNamed())
        .compose(_ ->
            pass.isFinishing() && (bucket.source().isVersioned() || pass.row().source().merge())
                ? new SourceKeyWalker(
                        pass, bucket, (_, local) -> findUndoneDeletions(bucket, local))
                    .runLocal()
                : Future.succeededFuture());
  }

  /// Reports the newest versions of a key if someone other than the move has deleted their
  /// originals. The finish would otherwise make them current objects again.
  private Future<?> findUndoneDeletions(BucketContext bucket, List<LocalVersion> local) {
    var newest =
        local.reversed().stream()
            .takeWhile(version -> version.etag() != null && isCopiedButNotMoved(version))
            .iterator();
    return SequentialFutures.repeat(() ->
        newest.hasNext() ? reportIfDeleted(bucket, newest.next()) : Future.succeededFuture(false));
  }

  private Future<Boolean> reportIfDeleted(BucketContext bucket, LocalVersion copy) {
    var id = SourceVersion.idOf(copy);
    return pass.retry(() -> bucket.source().isDeleted(copy.key(), id))
        .onSuccess(deleted -> {
          if (deleted) {
            bucket.report(
                ImportIssueCode.CONFLICT,
                copy.key(),
                id,
                "It was deleted at the source after it was copied, and would be the current version here. Delete it here too, or force the finish to keep it.");
          }
        });
  }

  private boolean isCopiedButNotMoved(LocalVersion version) {
    return (version.ahead() ? pass.sourceId() : PassContext.idOf(pass.row()))
        .equals(version.source());
  }

  private Future<?> verifyKey(
      BucketContext bucket, List<SourceVersion> source, List<LocalVersion> local) {
    var key = source.getFirst().key();
    var alignment = new KeyAlignment(source, local, PassContext.idOf(pass.row()));
    var expected = new ArrayList<SourceVersion>();
    var copies = new HashSet<LocalVersion>();
    boolean olderLocked = false;
    for (int i = 0; i < source.size(); i++) {
      var version = source.get(i);
      var copy = alignment.copyOf(i);
      if (copy != null || pass.isFinishing()) {
        expected.add(version);
      }
      if (copy == null) {
        continue;
      }
      copies.add(copy);
      if (copy.locked() || (olderLocked && i == source.size() - 1)) {
        bucket.report(
            ImportIssueCode.LOCKED, key, version.id(), copy.locked() ? LOCKED : COVERS_LOCKED);
        olderLocked = true;
      } else if (MoveGuard.isUnversionedFolder(version)) {
        bucket.report(ImportIssueCode.SETTING, null, null, FOLDERS_STAY);
      } else if (pass.isFinishing()) {
        bucket.report(
            ImportIssueCode.DIFFERENT,
            key,
            version.id(),
            "It is copied, but still at the source. Finish again.");
      }
    }
    if (pass.isFinishing() && minio.isDetected() && !key.endsWith("/")) {
      pass.tally().recordHidingSource();
    }
    return new KeyVerifier(
            pass, bucket, key, expected, local.stream().filter(copies::contains).toList())
        .run();
  }

  private Future<?> plan(BucketContext bucket, BucketPreparation preparation) {
    return guard(bucket, preparation)
        .compose(_ -> plans.plannerOf(preparation.bucket()))
        .compose(sums ->
            new SourceKeyWalker(
                    pass, bucket, (source, local) -> planKey(sums, bucket, source, local))
                .run(
                    "",
                    page -> {
                      count(pass, page);
                      return Future.succeededFuture(true);
                    }));
  }

  private Future<?> planKey(
      MovePlanner sums,
      BucketContext bucket,
      List<SourceVersion> source,
      List<LocalVersion> local) {
    var alignment = new KeyAlignment(source, local, PassContext.idOf(pass.row()));
    var locked = new BitSet();
    return SequentialFutures.forEach(
        IntStream.range(0, source.size()).boxed().toList(),
        i -> {
          var version = source.get(i);
          boolean copied = alignment.copyOf(i) != null;
          Supplier<Future<?>> inspection =
              () -> {
                var conflict = copied ? null : alignment.findConflict(i);
                if (conflict != null) {
                  throw ImportFailures.issue(ImportIssueCode.CONFLICT, conflict);
                }
                return version.isMarker()
                    ? Future.succeededFuture()
                    : new VersionTransfer(bucket, version)
                        .describe()
                        .onSuccess(metadata ->
                            locked.set(
                                i,
                                SourceReleaser.isLocked(metadata, pass.env().clock().instant())));
              };
          return bucket
              .attempt(version.key(), version.id(), inspection)
              .onSuccess(issue -> {
                if (issue.isPresent()) {
                  return;
                }
                boolean current = i == source.size() - 1;
                boolean stays = current ? !locked.isEmpty() : locked.get(i);
                sums.add(
                    bucket.name(),
                    version,
                    current,
                    copied,
                    stays || MoveGuard.isUnversionedFolder(version));
                if (!copied) {
                  bucket.listener().onCopied(version);
                }
                if (stays) {
                  bucket.report(
                      ImportIssueCode.LOCKED,
                      version.key(),
                      version.id(),
                      locked.get(i) ? LOCKED : COVERS_LOCKED);
                }
              });
        });
  }

  private Future<?> reportPlan() {
    return plans
        .combine()
        .compose(plan -> {
          pass.tally().setPlan(plan);
          if (plan.missingBytes() > 0) {
            pass.tally().report(ImportIssueCode.NO_SPACE, "", null, null, describeShortage(plan));
          }
          return MoveGuard.isKeySaved(pass.env());
        })
        .onSuccess(saved -> {
          if (!saved) {
            pass.tally().report(ImportIssueCode.SETTING, "", null, null, MoveGuard.KEY_NOT_SAVED);
          }
        })
        .compose(_ -> minio.showsRunningUploads())
        .onSuccess(visible -> {
          if (!visible) {
            pass.tally().report(ImportIssueCode.SETTING, "", null, null, RunningUploads.INVISIBLE);
          }
        });
  }

  private static String describeShortage(MovePlan plan) {
    long lockedBytes = plan.buckets().stream().mapToLong(BucketMovePlan::lockedBytes).sum();
    return "No plan fits: the move would lack %s. Add that much space, or free it on the disks that are there.%s"
        .formatted(
            SizeFormat.format(plan.missingBytes()),
            lockedBytes == 0
                ? ""
                : " Locks keep %s on both sides; lift the legal holds, or move those buckets when their retention has ended."
                    .formatted(SizeFormat.format(lockedBytes)));
  }
}
