package io.kintsugi.storage.importer.pass;

import static io.kintsugi.core.diagnostics.InvariantCheck.holds;
import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.UpdateVersionAttributes;
import io.kintsugi.contract.importer.CatalogImportContract.LocalVersion;
import io.kintsugi.contract.importer.ImportContract.ImportIssue;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.importer.ImportContract.LossSurvey;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.storage.importer.copy.BucketContext;
import io.kintsugi.storage.importer.copy.CopyListener;
import io.kintsugi.storage.importer.copy.DeletionHold.Decision;
import io.kintsugi.storage.importer.copy.DeletionHold.Reason;
import io.kintsugi.storage.importer.copy.DeletionRound;
import io.kintsugi.storage.importer.copy.DeletionRound.Circumstances;
import io.kintsugi.storage.importer.copy.DeletionRound.Phase;
import io.kintsugi.storage.importer.copy.KeyComparison;
import io.kintsugi.storage.importer.copy.KeyComparison.Loss;
import io.kintsugi.storage.importer.copy.KeySynchronizer;
import io.kintsugi.storage.importer.pass.DeletionPolicy.RecentDeletions;
import io.kintsugi.storage.importer.source.ImportFailures;
import io.kintsugi.storage.importer.source.SourceVersion;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Brings the keys of one bucket up to date in a copy pass, as far as its [DeletionRound] allows.
///
/// The first walk adds versions, follows ordinary overwrites, and only counts the rest. The
/// bucket's identity is read after the listing that it vouches for, so a bucket that is replaced
/// during the pass is noticed.
final class BucketCatchUp implements CopyListener {
  /// Bounds the memory. With more, the bucket is listed a second time.
  private static final int MAX_REMEMBERED_VERSIONS = 5_000;

  private final PassContext pass;
  private final SpaceReserve reserve;
  private final String name;
  private final String initialIdentity;
  private final Supplier<Future<String>> identityReader;
  private final boolean resumed;
  private final CopySample sample;

  /// The source's versions of the keys that the second walk must visit.
  private final Map<String, List<SourceVersion>> deferred = new LinkedHashMap<>();

  private DeletionPolicy policy;
  private DeletionRound round = DeletionRound.start(null);
  private Instant copyCreated = Instant.MAX;
  private @Nullable Future<String> identity;
  private String settledIdentity = "";
  private boolean remembersAll;
  private long deferredVersions;
  private long waitingOverwrites;
  private boolean waitingSettings;
  private boolean holdsWrites;

  /// The versions that this pass has removed, and that were written before `countsBefore`.
  private long removed;

  private Instant countsBefore = Instant.MIN;

  /// @param initialIdentity as read before the walk; empty if the source has not revealed it
  /// @param resumed whether an earlier attempt has surveyed some of the keys
  BucketCatchUp(
      PassContext pass,
      SpaceReserve reserve,
      String name,
      String initialIdentity,
      Supplier<Future<String>> identityReader,
      boolean resumed) {
    this.pass = pass;
    this.reserve = reserve;
    this.name = name;
    this.initialIdentity = initialIdentity;
    this.identityReader = identityReader;
    this.resumed = resumed;
    sample = new CopySample(pass.env().random());
    remembersAll = DeletionRound.removalsOf(pass.tally().survey()) == 0;
    policy = DeletionPolicy.INITIAL.withIdentity(initialIdentity);
  }

  /// Continues with the state of a bucket that existed here before this pass.
  void restore(DeletionPolicy stored, Instant created) {
    copyCreated = created;
    policy =
        stored.isRecreated(initialIdentity, created)
            ? stored
            : stored.withIdentity(initialIdentity);
    round = DeletionRound.start(stored.hold());
  }

  DeletionPolicy policy() {
    return policy;
  }

  Phase phase() {
    return round.phase();
  }

  void markRecreated() {
    policy = policy.withIdentity(DeletionPolicy.LOST_IDENTITY);
  }

  void onPageListed() {
    identity = null;
  }

  @Override
  public void onIssue(ImportIssue issue) {
    pass.tally().report(issue.code(), name, issue.key(), issue.versionId(), issue.message());
  }

  @Override
  public void onCopied(SourceVersion version) {
    pass.tally().countCopied(name, version);
  }

  @Override
  public void onRemoved(LocalVersion version) {
    pass.tally().countDeleted(name, pass.env().clock().instant());
    if (version.etag() != null && version.modified().isBefore(countsBefore)) {
      removed++;
    }
  }

  private Future<String> readIdentity() {
    if (identity == null) {
      identity =
          initialIdentity.isEmpty() && policy.identity().isEmpty()
              ? Future.succeededFuture("")
              : identityReader.get();
    }
    return identity;
  }

  /// Changes a setting, unless the new value is that of another bucket with the same name.
  Future<?> changeSetting(Supplier<Future<?>> change, Runnable keep) {
    return readIdentity()
        .compose(current -> {
          var hold = policy.hold();
          var decision = hold == null ? Decision.OPEN : hold.decisionOn(current, 0);
          if (!policy.isRecreated(current, copyCreated) || decision == Decision.DELETE) {
            return change.get().mapEmpty();
          }

          if (decision == Decision.KEEP) {
            keep.run();
          } else {
            waitingSettings = true;
          }
          return Future.succeededFuture();
        });
  }

  /// Brings a key up to date as far as the phase allows.
  ///
  /// @param counts false if the key has been counted with an earlier plan
  Future<?> synchronize(
      BucketContext bucket,
      String key,
      List<SourceVersion> source,
      List<LocalVersion> local,
      boolean counts) {
    var comparison = KeyComparison.of(source, local, pass.sourceId());
    var spared = comparison.losses();
    long missingBytes =
        source.stream()
            .filter(version -> comparison.copyOf(version) == null)
            .mapToLong(SourceVersion::sizeBytes)
            .sum();
    Supplier<Future<Void>> follow =
        () ->
            reserve.withRoom(
                comparison.foreign().isEmpty() ? missingBytes : 0,
                () ->
                    new KeySynchronizer(
                            bucket, key, source, local, spared.keySet(), new ImportRules())
                        .run()
                        .mapEmpty());
    if (phase() == Phase.SURVEYING) {
      return survey(key, comparison, spared, counts).compose(_ -> follow.get());
    }

    assert holds(phase().isSecondWalk(), "a held or intact bucket is not walked again");
    if (spared.isEmpty()) {
      return Future.succeededFuture();
    }
    return readIdentity()
        .compose(current -> {
          if (!current.equals(settledIdentity)) {
            throw ImportFailures.issue(ImportIssueCode.CONFLICT, Reason.RECREATED.describe());
          }
          if (phase() == Phase.KEEPING) {
            return keep(comparison, spared.keySet());
          }
          spared.values().removeIf(this::admit);
          return follow.get();
        });
  }

  /// Counts the losses of a key, and takes those out of `spared` that need not wait for the round.
  private Future<?> survey(
      String key, KeyComparison comparison, Map<LocalVersion, Loss> spared, boolean counts) {
    var hold = policy.hold();
    Future<Boolean> overwriteIsLoss =
        spared.containsValue(Loss.OVERWRITTEN)
            ? readIdentity()
                .map(current ->
                    (hold != null && hold.covers(key)) || policy.isRecreated(current, copyCreated))
            : Future.succeededFuture(false);
    return overwriteIsLoss.map(isLoss -> {
      var lost = new LinkedHashMap<>(spared);
      lost.values().removeIf(loss -> loss == Loss.OVERWRITTEN && !isLoss);
      // After a deletion, an overwrite may be the first write to an emptied bucket.
      if (hold != null || pass.tally().survey().lost() == 0) {
        spared.keySet().retainAll(lost.keySet());
      }
      holdsWrites |= spared.containsValue(Loss.OVERWRITTEN);

      if (counts) {
        pass.tally().addToSurvey(comparison.survey(key, lost));
        if (spared.size() > lost.size()) {
          waitingOverwrites++;
          pass.tally().addToSurvey(LossSurvey.covering(key));
        }
        remember(key, comparison, !spared.isEmpty());
      }
      return lost;
    });
  }

  private void remember(String key, KeyComparison comparison, boolean isDeferred) {
    comparison.copies().values().stream()
        .filter(copy -> copy.etag() != null)
        .forEach(sample::offer);
    if (isDeferred) {
      deferredVersions += 1 + comparison.source().size();
      remembersAll &= deferredVersions <= MAX_REMEMBERED_VERSIONS;
      if (remembersAll) {
        deferred.put(key, comparison.source());
      }
    }
  }

  /// Returns whether the second walk may cause this loss, and counts it if so.
  private boolean admit(Loss loss) {
    return switch (loss) {
      case OVERWRITTEN -> true;
      case REVERTED -> phase() == Phase.CONFIRMED;
      case DELETED, MARKER -> {
        boolean allowed = round.allows(1);
        round = allowed ? round.afterRemoving(1) : round;
        yield allowed;
      }
    };
  }

  private Future<Void> keep(KeyComparison comparison, Set<LocalVersion> lost) {
    var mark = comparison.keptMark(pass.sourceId());
    return SequentialFutures.forEach(
        lost.stream().filter(version -> version.etag() != null).toList(),
        version ->
            pass.request(
                CatalogAttributeContract.UPDATE_VERSION_ATTRIBUTES,
                new UpdateVersionAttributes(
                    name,
                    version.key(),
                    version.versionId(),
                    List.of(ImportAttributes.SOURCE),
                    Map.of(ImportAttributes.SOURCE, mark),
                    false)));
  }

  /// Holds or carries out what the first walk has deferred. The caller then stores the [#policy].
  ///
  /// @param walker has not run, and starts at the first key
  Future<Void> settle(BucketContext bucket, BucketWalker walker) {
    var survey = pass.tally().survey();
    identity = null;
    boolean waits = DeletionRound.removalsOf(survey) > 0 || waitingSettings;
    return (waits ? readIdentity() : Future.succeededFuture(initialIdentity))
        .compose(current -> {
          var day = policy.recentWith(survey, pass.env().clock().instant());
          boolean recreated = policy.isRecreated(current, copyCreated);
          settledIdentity = current;
          round =
              round.settle(
                  survey,
                  new Circumstances(
                      current,
                      recreated,
                      day.peak(),
                      day.deleted(),
                      waitingOverwrites,
                      waitingSettings));
          return switch (phase()) {
            case INTACT -> endIntact();
            case FOLLOWING -> followUnlessShrinking(bucket, walker, day);
            case CONFIRMED, KEEPING -> walkAgain(walker).onSuccess(_ -> release(current, null));
            case HELD -> hold(bucket, walker);
            case SURVEYING -> throw new IllegalStateException("The round is not settled");
          };
        });
  }

  /// An earlier attempt may have surveyed another bucket of this name.
  private Future<Void> endIntact() {
    boolean known =
        !initialIdentity.isEmpty() || policy.identity().equals(DeletionPolicy.LOST_IDENTITY);
    release(known && !resumed ? initialIdentity : policy.identity(), policy.recent());
    return Future.succeededFuture();
  }

  private Future<Void> followUnlessShrinking(
      BucketContext bucket, BucketWalker walker, RecentDeletions day) {
    return sample
        .isShrinking(bucket.source())
        .compose(shrinking -> {
          if (shrinking) {
            reportWaiting(
                bucket,
                ImportIssueCode.CHANGED,
                "The source is still losing versions. Deletions wait for the next pass.");
            return Future.succeededFuture();
          }
          countsBefore = day.since();
          return walkAgain(walker)
              .onSuccess(_ ->
                  release(
                      settledIdentity,
                      new RecentDeletions(day.since(), day.peak(), day.deleted() + removed)));
        });
  }

  private Future<Void> hold(BucketContext bucket, BucketWalker walker) {
    var hold = requireNonNull(round.hold());
    var survey = pass.tally().survey();
    if (ImportTransitions.isForced(pass.row()) && !holdsWrites) {
      // A hold would end with the import, and a later import might delete the copies.
      var message = hold.reason().describe() + " " + survey.lost() + " versions were kept here.";
      bucket.report(ImportIssueCode.CHANGED, null, null, message);
      round = round.keepHeld();
      return walkAgain(walker).onSuccess(_ -> release(settledIdentity, null));
    }

    policy = policy.withHold(hold);
    pass.tally().recordHold(name, hold.versions());
    var message =
        "%s The deletion or replacement of %s of %s versions%s is held. %s"
            .formatted(
                hold.reason().describe(),
                hold.versions(),
                survey.copies(),
                waitingSettings ? " and of the bucket's settings" : "",
                hold.advice("kintsugi import sync " + pass.row().id(), name));
    reportWaiting(bucket, ImportIssueCode.CONFLICT, message);
    return Future.succeededFuture();
  }

  private void reportWaiting(BucketContext bucket, ImportIssueCode code, String message) {
    if (holdsWrites) {
      pass.tally().recordHeldWrites();
    }
    bucket.report(code, null, null, message);
  }

  private Future<Void> walkAgain(BucketWalker walker) {
    return remembersAll ? walker.visitKeys(List.copyOf(deferred.keySet()), deferred) : walker.run();
  }

  private void release(String followedIdentity, @Nullable RecentDeletions recent) {
    policy = new DeletionPolicy(followedIdentity, null, recent);
    pass.tally().clearHold(name);
  }
}
