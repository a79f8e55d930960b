package io.kintsugi.storage.importer.copy;

import io.kintsugi.common.throttle.TaskLimiter;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.UpdateVersionAttributes;
import io.kintsugi.contract.importer.CatalogImportContract.LocalVersion;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.importer.ImportContract.LossSurvey;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.storage.importer.copy.DeletionPolicy.Hold;
import io.kintsugi.storage.importer.copy.DeletionPolicy.HoldReason;
import io.kintsugi.storage.importer.copy.DeletionPolicy.RecentDeletions;
import io.kintsugi.storage.importer.copy.KeyComparison.Loss;
import io.kintsugi.storage.importer.source.ImportFailures;
import io.kintsugi.storage.importer.source.SourceVersion;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Keeps a copy pass from destroying anything in a bucket before it knows how much that would be.
///
/// The walk adds versions, follows ordinary overwrites, and only counts the rest. [DeletionPolicy]
/// then decides, and the affected keys are visited again. The bucket's identity is read after the
/// listing that it vouches for, so a bucket that is replaced during the pass is noticed.
public final class DeletionGuard {
  /// Bounds the memory. With more, the bucket is listed a second time.
  private static final int MAX_REMEMBERED_VERSIONS = 5_000;

  private static final int SAMPLES = 16;

  private enum Phase {
    SURVEY,
    DELETE,
    KEEP
  }

  private final PassContext pass;
  private final String name;
  private final String initialIdentity;
  private final Supplier<Future<String>> identityReader;
  private final boolean resumed;
  private final Map<String, List<SourceVersion>> deferred = new LinkedHashMap<>();

  /// A uniform sample of the copies that the source has listed.
  private final List<LocalVersion> samples = new ArrayList<>();

  private DeletionPolicy policy = DeletionPolicy.INITIAL;
  private Instant copyCreated = Instant.MAX;
  private Phase phase = Phase.SURVEY;
  private @Nullable Future<String> identity;
  private boolean remembersAll;
  private long deferredVersions;
  private long deferredOverwrites;
  private long sampled;
  private int heldSettings;
  private String decidedIdentity = "";
  private boolean holdsWrites;
  private boolean confirmed;
  private long allowance;
  private Instant countsBefore = Instant.MIN;
  private long deleted;

  /// @param initialIdentity as read before the walk; empty if the source has not revealed it
  /// @param resumed whether an earlier attempt has surveyed some of the keys
  public DeletionGuard(
      PassContext pass,
      String name,
      String initialIdentity,
      Supplier<Future<String>> identityReader,
      boolean resumed) {
    this.pass = pass;
    this.name = name;
    this.initialIdentity = initialIdentity;
    this.identityReader = identityReader;
    this.resumed = resumed;
    remembersAll = pass.tally().survey().lost() + pass.tally().survey().markers() == 0;
    policy = policy.withIdentity(initialIdentity);
  }

  /// Continues with the state of a bucket that existed here before this pass.
  public void restore(DeletionPolicy stored, Instant created) {
    copyCreated = created;
    policy =
        stored.isRecreated(initialIdentity, created)
            ? stored
            : stored.withIdentity(initialIdentity);
  }

  public DeletionPolicy policy() {
    return policy;
  }

  public void markRecreated() {
    policy = policy.withIdentity(DeletionPolicy.LOST_IDENTITY);
  }

  boolean isSurveying() {
    return phase == Phase.SURVEY;
  }

  /// Returns whether this pass has kept copies on an operator's decision.
  public boolean hasKeptCopies() {
    return phase == Phase.KEEP;
  }

  void onPageListed() {
    identity = null;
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
  public Future<?> changeSetting(Supplier<Future<?>> change, Runnable keep) {
    return readIdentity()
        .compose(current -> {
          var deletes = policy.decisionOn(current, LossSurvey.EMPTY);
          if (!policy.isRecreated(current, copyCreated) || Boolean.TRUE.equals(deletes)) {
            return change.get().mapEmpty();
          }
          if (deletes == null) {
            heldSettings++;
          } else {
            keep.run();
          }
          return Future.succeededFuture();
        });
  }

  /// Brings a key up to date as far as the phase allows.
  ///
  /// @param counts false if the key has been counted with an earlier plan
  public Future<?> synchronize(
      BucketContext bucket,
      String key,
      List<SourceVersion> source,
      List<LocalVersion> local,
      boolean counts) {
    var comparison = KeyComparison.of(source, local, pass.sourceId());
    var losses = comparison.losses();
    Supplier<Future<Void>> follow =
        () ->
            new KeySynchronizer(bucket, key, source, local, losses.keySet(), null).run().mapEmpty();
    if (isSurveying()) {
      return (losses.containsValue(Loss.OVERWRITTEN)
              ? readIdentity()
                  .map(current -> policy.mayHold(key) || policy.isRecreated(current, copyCreated))
              : Future.succeededFuture(false))
          .compose(held -> {
            var lost = new LinkedHashMap<>(losses);
            lost.values().removeIf(loss -> loss == Loss.OVERWRITTEN && !held);
            // After a deletion, an overwrite may be the first write to an emptied bucket.
            if (policy.hold() != null || pass.tally().survey().lost() == 0) {
              losses.keySet().retainAll(lost.keySet());
            }
            holdsWrites |= losses.containsValue(Loss.OVERWRITTEN);
            if (counts) {
              pass.tally().addToSurvey(comparison.survey(key, lost));
              if (losses.size() > lost.size()) {
                deferredOverwrites++;
                pass.tally().addToSurvey(LossSurvey.covering(key));
              }
              remember(key, comparison, losses);
            }
            return follow.get();
          });
    }
    if (losses.isEmpty()) {
      return Future.succeededFuture();
    }
    return readIdentity()
        .compose(current -> {
          if (!current.equals(decidedIdentity)) {
            throw ImportFailures.issue(ImportIssueCode.CONFLICT, HoldReason.RECREATED.describe());
          }
          if (phase == Phase.KEEP) {
            return keep(comparison, losses);
          }
          // A second listing may lack more than the first. That is left to the next pass.
          losses.values().removeIf(this::spendAllowance);
          return follow.get();
        });
  }

  private boolean spendAllowance(Loss loss) {
    return switch (loss) {
      case OVERWRITTEN -> true;
      case REVERTED -> confirmed;
      case DELETED, MARKER -> allowance-- > 0;
    };
  }

  void onDeleted(LocalVersion version) {
    if (version.etag() != null && version.modified().isBefore(countsBefore)) {
      deleted++;
    }
  }

  private void remember(String key, KeyComparison comparison, Map<LocalVersion, Loss> losses) {
    comparison.copies().values().stream().filter(copy -> copy.etag() != null).forEach(this::sample);
    if (!losses.isEmpty()) {
      deferredVersions += 1 + comparison.source().size();
      remembersAll &= deferredVersions <= MAX_REMEMBERED_VERSIONS;
      if (remembersAll) {
        deferred.put(key, comparison.source());
      }
    }
  }

  private void sample(LocalVersion copy) {
    long slot = pass.env().random().nextLong(++sampled);
    if (samples.size() < SAMPLES) {
      samples.add(copy);
    } else if (slot < SAMPLES) {
      samples.set((int) slot, copy);
    }
  }

  private Future<Void> keep(KeyComparison comparison, Map<LocalVersion, Loss> losses) {
    var mark = comparison.keptMark(pass.sourceId());
    return SequentialFutures.forEach(
        losses.keySet().stream().filter(version -> version.etag() != null).toList(),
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

  /// Holds or carries out what the walk has deferred. The caller then stores the [#policy].
  ///
  /// @param walker has not run, and starts at the first key
  public Future<Void> settle(BucketContext bucket, BucketWalker walker) {
    var survey = pass.tally().survey();
    if (survey.lost() + survey.markers() + heldSettings == 0) {
      // An earlier attempt may have surveyed another bucket of this name.
      boolean known =
          !initialIdentity.isEmpty() || policy.identity().equals(DeletionPolicy.LOST_IDENTITY);
      release(known && !resumed ? initialIdentity : policy.identity(), policy.recent());
      return Future.succeededFuture();
    }
    identity = null;
    allowance = survey.lost() + survey.markers();
    return readIdentity()
        .compose(current -> {
          decidedIdentity = current;
          var deletes = policy.decisionOn(current, survey);
          if (deletes != null) {
            confirmed = deletes;
            return revisit(deletes ? Phase.DELETE : Phase.KEEP, walker)
                .onSuccess(_ -> release(current, null));
          }
          var reason =
              policy.isRecreated(current, copyCreated)
                  ? HoldReason.RECREATED
                  : policy.reasonToHold(survey, pass.env().clock().instant());
          if (reason == null) {
            return deleteUnlessShrinking(bucket, walker);
          }
          if (ImportTransitions.isForced(pass.row()) && !holdsWrites) {
            // A hold would end with the import, and a later import might delete the copies.
            var message = reason.describe() + " " + survey.lost() + " versions were kept here.";
            bucket.report(ImportIssueCode.CHANGED, null, null, message);
            return revisit(Phase.KEEP, walker).onSuccess(_ -> release(current, null));
          }
          hold(
              bucket,
              new Hold(reason, survey.lost() + deferredOverwrites, survey.range(), current, null));
          return Future.succeededFuture();
        });
  }

  /// The survey has seen only a part of a loss that began during the walk.
  private Future<Void> deleteUnlessShrinking(BucketContext bucket, BucketWalker walker) {
    int[] gone = {0};
    return TaskLimiter.forEach(
            samples,
            SAMPLES,
            copy ->
                bucket
                    .source()
                    .isDeleted(copy.key(), Objects.requireNonNull(SourceVersion.idOf(copy)))
                    .otherwise(true)
                    .onSuccess(missing -> gone[0] += missing ? 1 : 0))
        .compose(_ -> {
          if (gone[0] >= SAMPLES / 4) {
            if (holdsWrites) {
              pass.tally().recordHeldWrites();
            }
            var message = "The source is still losing versions. Deletions wait for the next pass.";
            bucket.report(ImportIssueCode.CHANGED, null, null, message);
            return Future.succeededFuture();
          }
          var day = policy.recentWith(pass.tally().survey(), pass.env().clock().instant());
          countsBefore = day.since();
          return revisit(Phase.DELETE, walker)
              .onSuccess(_ ->
                  release(
                      decidedIdentity,
                      new RecentDeletions(day.since(), day.peak(), day.deleted() + deleted)));
        });
  }

  private Future<Void> revisit(Phase next, BucketWalker walker) {
    phase = next;
    return remembersAll ? walker.visitKeys(List.copyOf(deferred.keySet()), deferred) : walker.run();
  }

  private void release(String followedIdentity, @Nullable RecentDeletions recent) {
    policy = new DeletionPolicy(followedIdentity, null, recent);
    pass.tally().clearHold(name);
  }

  private void hold(BucketContext bucket, Hold hold) {
    policy = policy.withHold(hold);
    pass.tally().recordHold(name, hold.versions());
    if (holdsWrites) {
      pass.tally().recordHeldWrites();
    }
    var message =
        "%s The deletion or replacement of %s of %s versions%s is held. Restore them at the source, or run `kintsugi import sync %s` with `--confirm-deletions %s:%s` or `--keep-copies %s`."
            .formatted(
                hold.reason().describe(),
                hold.versions(),
                pass.tally().survey().copies(),
                heldSettings > 0 ? " and of the bucket's settings" : "",
                pass.row().id(),
                name,
                hold.versions(),
                name);
    bucket.report(ImportIssueCode.CONFLICT, null, null, message);
  }
}
