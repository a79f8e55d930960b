package io.kintsugi.storage.importer.pass;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.UpdateVersionAttributes;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.HeadObject;
import io.kintsugi.contract.catalog.CatalogContract.ObjectHead;
import io.kintsugi.contract.catalog.CatalogRetainedContract;
import io.kintsugi.contract.catalog.CatalogRetainedContract.MakeUndoable;
import io.kintsugi.contract.importer.CatalogImportContract.LocalVersion;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.storage.importer.copy.BucketContext;
import io.kintsugi.storage.importer.copy.ContentCrc;
import io.kintsugi.storage.importer.copy.VersionTransfer;
import io.kintsugi.storage.importer.move.KeyAlignment;
import io.kintsugi.storage.importer.pass.SourceReleaser.Candidate;
import io.kintsugi.storage.importer.pass.SourceReleaser.KeyProgress;
import io.kintsugi.storage.importer.source.ImportFailures;
import io.kintsugi.storage.importer.source.SourceVersion;
import io.vertx.core.Future;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// One sweep of a move over one bucket. It appends the missing versions of each key, oldest first,
/// reads the copies back, and hands them to a [SourceReleaser]. It removes nothing here.
final class BucketMover {
  enum Sweep {
    /// Moves what running applications do not read: old versions and delete markers.
    OLD,
    /// Copies current versions while there is spare room, to shorten the finish. A null version
    /// waits, because its deletion by an application would leave no trace to follow.
    AHEAD,
    /// Starts the finish by freeing the space of what was copied ahead.
    COPIED,
    /// Moves everything else.
    REST
  }

  private final PassContext pass;
  private final BucketContext bucket;
  private final BucketPreparation preparation;
  private final SpaceReserve reserve;
  private final MoveGuard guard;
  private final Sweep sweep;
  private final SourceReleaser releaser;
  private final SourceKeyWalker walker;
  private @Nullable Future<?> freezing;
  private Future<?> checkpoint = Future.succeededFuture();
  private boolean copiedAll = true;

  BucketMover(
      PassContext pass,
      BucketContext bucket,
      BucketPreparation preparation,
      SpaceReserve reserve,
      MoveGuard guard,
      Sweep sweep) {
    this.pass = pass;
    this.bucket = bucket;
    this.preparation = preparation;
    this.reserve = reserve;
    this.guard = guard;
    this.sweep = sweep;
    releaser = new SourceReleaser(pass, bucket, guard);
    walker = new SourceKeyWalker(pass, bucket, (source, local) -> new KeyMove(source, local).run());
  }

  /// Like [BucketContext#attempt], where a change of the key here is left to the next pass.
  static Future<Optional<ImportIssueCode>> attempt(
      BucketContext bucket, SourceVersion version, Supplier<Future<?>> operation) {
    return bucket.attempt(
        version.key(),
        version.id(),
        () ->
            operation
                .get()
                .mapEmpty()
                .recover(cause ->
                    Future.failedFuture(
                        ImportFailures.isOutdatedPlan(KintsugiException.from(cause))
                            ? ImportFailures.issue(
                                ImportIssueCode.CHANGED,
                                "The key has changed here, so it stays at the source.")
                            : cause)));
  }

  boolean hasSourceChanged() {
    return releaser.hasSourceChanged();
  }

  /// Returns whether every version that the sweep has seen has a copy.
  boolean hasCopiedAll() {
    return copiedAll;
  }

  /// Walks the bucket without recording a position.
  Future<Void> run() {
    return drainAfter(
        walker.run(
            "", _ -> pass.saveProgress().map(sweep != Sweep.AHEAD || !reserve.isSpareRoomUsed())));
  }

  Future<Void> runNamed() {
    return drainAfter(walker.runNamed());
  }

  /// Walks the bucket from a position, and records the next one whenever a page has been released.
  Future<Void> resume(int bucketsDone, String afterKey) {
    return drainAfter(
        walker.run(
            afterKey,
            histories -> {
              var previous = checkpoint;
              var released = releaser.flush();
              checkpoint =
                  previous
                      .compose(_ -> released)
                      .compose(_ ->
                          MovePass.advance(pass, bucketsDone, bucket.name(), histories).mapEmpty());
              return previous.map(true);
            }));
  }

  /// Even after a failure, nothing may be under way when the attempt ends.
  private Future<Void> drainAfter(Future<Void> walk) {
    return walk.transform(_ -> Future.join(walk, releaser.flush(), checkpoint).mapEmpty());
  }

  /// Moves one key. It stops at the first version that cannot be copied, which could never be
  /// inserted once newer ones have left the source.
  private final class KeyMove {
    private final List<SourceVersion> source;
    private final KeyAlignment alignment;
    private final KeyProgress progress;

    /// The internal id of the key's current version here.
    private @Nullable String newestId;

    /// A version that is released only after the delete marker above it has been copied.
    private @Nullable Candidate held;

    /// What this sweep has received for the version at `index`, or nothing.
    private List<ContentCrc> received = List.of();

    private boolean olderStays;
    private int index;

    KeyMove(List<SourceVersion> source, List<LocalVersion> local) {
      this.source = source;
      alignment = new KeyAlignment(source, local, PassContext.idOf(pass.row()));
      progress = new KeyProgress(source, new BitSet(), new BitSet());
      newestId = local.isEmpty() ? null : local.getLast().versionId();
    }

    Future<?> run() {
      if (!alignment.isInOrder()) {
        copiedAll = false;
        bucket.report(
            ImportIssueCode.CONFLICT,
            source.getFirst().key(),
            null,
            "Its versions are in another order here, so it stays at the source.");
        return Future.succeededFuture();
      }
      var marker = alignment.findRemovedMarker();
      if (marker != null) {
        bucket.report(
            ImportIssueCode.CONFLICT,
            marker.key(),
            SourceVersion.idOf(marker),
            "This delete marker was removed at the source after it was copied, and hides the object here. Delete it here too.");
        return Future.succeededFuture();
      }
      if (freezing == null
          && sweep == Sweep.REST
          && source.stream().anyMatch(BucketMover::isNullVersion)) {
        freezing = guard.freeze();
      }
      Future<?> ready = freezing == null ? Future.succeededFuture() : freezing;
      return ready
          .compose(_ ->
              SequentialFutures.repeat(() -> step().map(more -> more && ++index < source.size())))
          .onSuccess(_ -> copiedAll &= progress.copied().get(source.size() - 1));
    }

    private boolean isCurrent() {
      return index == source.size() - 1;
    }

    /// Returns whether the key's next version may follow.
    private Future<Boolean> step() {
      var version = source.get(index);
      var copy = alignment.copyOf(index);
      received = List.of();
      if (copy != null) {
        return onCopied(version, copy.versionId(), copy.locked());
      }
      boolean wanted =
          switch (sweep) {
            case OLD -> !isCurrent() || version.isMarker();
            case AHEAD -> isCurrent() && !isNullVersion(version);
            case COPIED -> false;
            case REST -> true;
          };
      if (!wanted) {
        return Future.succeededFuture(false);
      }
      if (sweep == Sweep.AHEAD) {
        return reserve
            .withSpareRoom(
                version.sizeBytes(), () -> attempt(bucket, version, () -> append(version)))
            .map(false);
      }
      long sizeBytes = findConflict(version) == null ? version.sizeBytes() : 0;
      return reserve
          .withRoom(sizeBytes, () -> attempt(bucket, version, () -> append(version)))
          .compose(issue -> {
            if (issue.isEmpty()) {
              return onCopied(version, requireNonNull(newestId), false);
            }
            olderStays = true;
            return Future.succeededFuture(issue.get() == ImportIssueCode.CUSTOMER_KEY);
          });
    }

    private @Nullable String findConflict(SourceVersion version) {
      return isNullVersion(version) || preparation.isVersionedHere()
          ? alignment.findConflict(index)
          : "It has a version id, as a write to the source during the finish gets, but the bucket has no versioning here. Stop the writers, enable versioning here, and finish again.";
    }

    private Future<?> append(SourceVersion version) {
      var transfer = new VersionTransfer(bucket, version);
      var conflict = findConflict(version);
      if (conflict != null) {
        // A version with SSE-C is a gap that an earlier pass has left on purpose.
        Future<?> readable = version.isMarker() ? Future.succeededFuture() : transfer.describe();
        return readable.compose(
            _ -> Future.failedFuture(ImportFailures.issue(ImportIssueCode.CONFLICT, conflict)));
      }
      var replaced = alignment.replacedBy(index);
      Future<?> prepared =
          replaced == null
              ? Future.succeededFuture()
              : pass.request(
                  CatalogRetainedContract.MAKE_UNDOABLE,
                  new MakeUndoable(bucket.name(), version.key(), replaced.versionId()));
      return prepared
          .compose(_ -> transfer.copy(newestId, marks()))
          .onSuccess(id -> {
            newestId = id;
            received = transfer.verifiedParts();
            bucket.listener().onCopied(version);
          });
    }

    private Future<Boolean> onCopied(SourceVersion version, String copyId, boolean wasLocked) {
      progress.copied().set(index);
      return releaseHeld()
          .compose(_ -> mayBeReleased(version, wasLocked))
          .compose(may -> may ? readBack(version, copyId) : Future.succeededFuture())
          .compose(_ -> {
            olderStays |= held == null;
            return isCurrent() || !source.get(index + 1).isMarker()
                ? releaseHeld()
                : Future.<Void>succeededFuture();
          })
          .map(true);
    }

    private Future<Void> releaseHeld() {
      var candidate = held;
      held = null;
      return candidate == null ? Future.succeededFuture() : releaser.add(candidate);
    }

    /// Only saves reading back what the [ReleaseRule] would keep anyway.
    private Future<Boolean> mayBeReleased(SourceVersion version, boolean wasLocked) {
      if (sweep == Sweep.AHEAD
          || MoveGuard.isUnversionedFolder(version)
          || (isCurrent() && (olderStays || (sweep == Sweep.OLD && !version.isMarker())))
          || (isNullVersion(version) && !guard.isFrozen() && sweep != Sweep.REST)) {
        return Future.succeededFuture(false);
      }
      if (!wasLocked || sweep != Sweep.REST) {
        return Future.succeededFuture(!wasLocked);
      }
      boolean[] unlocked = {false};
      return attempt(
              bucket,
              version,
              () ->
                  new VersionTransfer(bucket, version)
                      .describe()
                      .onSuccess(metadata ->
                          unlocked[0] =
                              !SourceReleaser.isLocked(metadata, pass.env().clock().instant())))
          .map(_ -> unlocked[0]);
    }

    private Future<Void> readBack(SourceVersion version, String copyId) {
      if (version.isMarker()) {
        held = new Candidate(progress, index, copyId, null);
        return Future.succeededFuture();
      }
      return attempt(
              bucket,
              version,
              () ->
                  verify(version, copyId)
                      .onSuccess(copy -> held = new Candidate(progress, index, copyId, copy)))
          .mapEmpty();
    }

    /// Returns the metadata of the copy, or fails if its content differs.
    private Future<ObjectInfo> verify(SourceVersion version, String copyId) {
      var verifier = new CopyVerifier(pass, bucket);
      var lookup = new HeadObject(bucket.name(), version.key(), copyId);
      return verifier
          .readNewCopy(version, copyId, isCurrent(), received)
          .compose(verified ->
              verified.isPresent()
                  ? Future.succeededFuture(verified.get())
                  : pass.request(CatalogContract.HEAD_OBJECT, lookup)
                      .compose(this::addMarks)
                      .compose(copy -> verifier.compareContent(version, copy).map(copy.info())));
    }

    private Map<String, String> marks() {
      if (sweep == Sweep.AHEAD && !source.get(index).isMarker()) {
        return Map.of(ImportAttributes.AHEAD, "true");
      }
      return isCurrent()
          ? Map.of(ImportAttributes.SOURCE, pass.sourceId())
          : Map.of(ImportAttributes.SOURCE, pass.sourceId(), ImportAttributes.SUPERSEDED, "true");
    }

    /// A copy lacks marks if an earlier import made it, or if it was current then.
    private Future<ObjectHead> addMarks(ObjectHead copy) {
      var marks = marks();
      var present = copy.info().attributes();
      return present.entrySet().containsAll(marks.entrySet())
              && !present.containsKey(ImportAttributes.AHEAD)
          ? Future.succeededFuture(copy)
          : pass.request(
                  CatalogAttributeContract.UPDATE_VERSION_ATTRIBUTES,
                  new UpdateVersionAttributes(
                      bucket.name(),
                      copy.key(),
                      copy.versionId(),
                      Stream.concat(marks.keySet().stream(), Stream.of(ImportAttributes.AHEAD))
                          .toList(),
                      marks,
                      false))
              .map(copy);
    }
  }

  private static boolean isNullVersion(SourceVersion version) {
    return version.id().equals(SourceVersion.NULL_ID);
  }
}
