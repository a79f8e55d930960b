package io.kintsugi.storage.tree.write;

import io.kintsugi.common.job.CounterBatcher;
import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.origin.OriginFileReadContract.PathAttributes;
import io.kintsugi.contract.origin.OriginFileWriteContract.ExpectedFile;
import io.kintsugi.contract.tree.CatalogTreeContract.SaveFileRecord;
import io.kintsugi.contract.tree.CatalogWriteIntentContract;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.ClaimWriteIntents;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.IntentKind;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.PendingReplica;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.ReleaseWriteIntents;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.WriteIntent;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.contract.tree.TreeWriteContract.EntryChange;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.storage.tree.lookup.FileLocator;
import io.kintsugi.storage.tree.lookup.FileReplica;
import io.kintsugi.storage.tree.lookup.WriteIntentOverlay;
import io.kintsugi.storage.tree.read.ReplicaReader;
import io.kintsugi.storage.tree.registry.FileOriginStateCache;
import io.kintsugi.storage.tree.registry.TreePathMapper;
import io.kintsugi.storage.tree.registry.TreeRegistry;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Applies pending writes and deletes to origins that were unreachable, and resolves writes that a
/// crash interrupted. A file that may be newer than the intent is left in place and stays visible.
public final class WriteIntentReplayer {
  private static final Logger LOG = LoggerFactory.getLogger(WriteIntentReplayer.class);
  private static final Duration PERIOD = Duration.ofSeconds(30);

  private static final Duration RETRY_DELAY = Duration.ofMinutes(5);

  /// One intent may copy a very large file.
  private static final Duration STALL_LIMIT = Duration.ofHours(6);

  private static final int BATCH_SIZE = 50;

  private record FailedReplay(String error, long atNanos) {}

  private final LeaseTerm env;
  private final TreeRegistry registry;
  private final FileOriginStateCache origins;
  private final FileLocator locator;
  private final WriteIntentClient intents;
  private final KeyedSerialExecutor keyQueue;
  private final TreeDirectoryWriter directories;
  private final CounterBatcher<Long> metrics;
  private final PeriodicJob job;

  /// The intents whose latest attempt failed, by id. Most runs fall between two attempts.
  private final Map<String, FailedReplay> failures = new HashMap<>();

  private boolean released;

  public WriteIntentReplayer(
      LeaseTerm env,
      TreeRegistry registry,
      FileOriginStateCache origins,
      FileLocator locator,
      WriteIntentClient intents,
      KeyedSerialExecutor keyQueue,
      TreeDirectoryWriter directories,
      CounterBatcher<Long> metrics) {
    this.directories = directories;
    this.env = env;
    this.registry = registry;
    this.origins = origins;
    this.locator = locator;
    this.intents = intents;
    this.keyQueue = keyQueue;
    this.metrics = metrics;
    job = new PeriodicJob(env, TaskKind.TREE_WRITE_REPLAY, this::replayPending);
  }

  public void start() {
    job.every(PERIOD).catchingUp().stalledAfter(STALL_LIMIT).start();
    origins.onOriginRecovered(() -> {
      released = false;
      job.runAgain();
    });
  }

  private Future<Void> replayPending() {
    return replayBatches()
        .compose(_ -> {
          // An intent that was not tried again in time has been superseded or must wait.
          long limitNanos = RETRY_DELAY.plus(PERIOD.multipliedBy(2)).toNanos();
          failures.values().removeIf(failure -> env.nanos() - failure.atNanos() > limitNanos);
          return PeriodicJob.outcome(
              failures.values().stream().map(FailedReplay::error).findFirst().orElse(null));
        });
  }

  private void recordFailure(WriteIntent intent, Throwable cause) {
    var error = intent.tree() + "/" + intent.key() + ": " + KintsugiException.from(cause).text();
    failures.put(intent.id(), new FailedReplay(error, env.nanos()));
  }

  private Future<Void> replayBatches() {
    var reachable = origins.responsiveOrigins();
    if (reachable.isEmpty()) {
      return Future.succeededFuture();
    }
    return releaseAbandonedIntents()
        .compose(_ ->
            env.bus()
                .request(
                    CatalogWriteIntentContract.CLAIM_WRITE_INTENTS,
                    new ClaimWriteIntents(reachable, BATCH_SIZE)))
        .compose(claimed ->
            claimed.intents().isEmpty()
                ? Future.succeededFuture()
                : SequentialFutures.forEach(claimed.intents(), this::tryReplay)
                    .compose(_ -> replayBatches()));
  }

  /// Makes intents left open by an earlier process claimable. Repeated whenever an origin recovers,
  /// because it may reveal their outcome.
  private Future<Void> releaseAbandonedIntents() {
    var processId = env.processId();
    if (released || processId == null) {
      return Future.succeededFuture();
    }
    released = true;
    return env.bus()
        .request(
            CatalogWriteIntentContract.RELEASE_WRITE_INTENTS,
            new ReleaseWriteIntents(env.node(), processId))
        .onFailure(_ -> released = false)
        .mapEmpty();
  }

  private Future<Void> tryReplay(WriteIntent intent) {
    failures.remove(intent.id());
    job.monitor().recordProgress();
    return registry
        .find(intent.tree())
        .compose(tree ->
            keyQueue.submit(
                intent.tree() + "/" + intent.key(),
                () ->
                    locator
                        .findReplicas(tree, intent.key())
                        .compose(replicaSet -> replay(tree, replicaSet, intent))))
        .recover(cause -> {
          recordFailure(intent, cause);
          LOG.warn(
              "Failed to replay write intent: tree={} key={} error={}",
              intent.tree(),
              intent.key(),
              KintsugiException.from(cause).text());
          return Future.succeededFuture();
        });
  }

  private Future<Void> replay(Tree tree, FileLocator.ReplicaSet replicaSet, WriteIntent claimed) {
    var intent = replicaSet.intent();
    if (intent == null || !intent.id().equals(claimed.id())) {
      return Future.succeededFuture();
    }
    if (intent.open()) {
      var overlay = replicaSet.overlay();
      if (overlay.inDoubt()) {
        return Future.succeededFuture();
      }
      boolean published = WriteIntentOverlay.wasPublished(intent, replicaSet.replicas());
      LOG.info(
          "Resolved interrupted write: tree={} key={} outcome={}",
          intent.tree(),
          intent.key(),
          published ? "roll-forward" : "roll-back");
      if (!published) {
        return intents.undo(intent).mapEmpty();
      }
    }
    return new Replay(tree, replicaSet, intent).run();
  }

  /// Returns the replicas that the intent does not supersede.
  private static List<FileReplica> currentReplicas(
      WriteIntent intent, FileLocator.ReplicaSet replicaSet) {
    return replicaSet.replicas().stream()
        .filter(copy -> {
          var location =
              WriteIntentOverlay.findLocation(
                  intent.pendingReplicas(), copy.originId(), copy.path());
          return location == null
              || !WriteIntentOverlay.isSuperseded(location, intent.createdAt(), copy.fingerprint());
        })
        .toList();
  }

  /// One attempt to apply an intent to its remaining locations.
  private final class Replay {
    private final Tree tree;
    private final FileLocator.ReplicaSet replicaSet;
    private final WriteIntent intent;
    private final List<PendingReplica> remaining = new ArrayList<>();
    private final List<SaveFileRecord> written = new ArrayList<>();

    Replay(Tree tree, FileLocator.ReplicaSet replicaSet, WriteIntent intent) {
      this.tree = tree;
      this.replicaSet = replicaSet;
      this.intent = intent;
    }

    Future<Void> run() {
      var done = SequentialFutures.forEach(intent.pendingReplicas(), this::applyTo);
      return done.compose(_ -> {
        if (remaining.equals(intent.pendingReplicas()) && !intent.open()) {
          return Future.succeededFuture();
        }
        var publishedTimes =
            currentReplicas(intent, replicaSet).stream()
                .map(copy -> copy.fingerprint().modified())
                .toList();
        return intents
            .recordProgress(intent, remaining, written, publishedTimes, RETRY_DELAY.toMillis())
            .map(_ -> {
              if (remaining.isEmpty()) {
                LOG.info(
                    "Write intent applied to all origins: tree={} key={} kind={}",
                    intent.tree(),
                    intent.key(),
                    intent.kind());
                intents.publishChange(intent.tree(), intent.key(), EntryChange.REPLICATED);
              }
              return null;
            });
      });
    }

    private Future<Void> applyTo(PendingReplica location) {
      var source = findSource(location);
      if (source == null) {
        return Future.succeededFuture();
      }
      if (replicaSet.unreachable().containsKey(location.originId())) {
        remaining.add(location);
        return Future.succeededFuture();
      }
      var copy = findReplica(location);
      if (copy == null
          || !WriteIntentOverlay.isSuperseded(location, intent.createdAt(), copy.fingerprint())) {
        // The file is absent or was written externally after the intent.
        return Future.succeededFuture();
      }
      // An older timestamp alone does not justify destroying a file that was never observed.
      boolean quarantine =
          !WriteIntentOverlay.matchesRecordedFingerprint(location, copy.fingerprint());
      var applied =
          intent.kind() == IntentKind.DELETED
              ? SupersededFileHandler.remove(env, copy, quarantine)
                  .compose(_ -> directories.pruneParents(tree, intent.key(), List.of(source)))
              : replace(source, copy, quarantine);
      return applied
          .onSuccess(_ -> metrics.add("places_caught_up_total", 1L))
          .recover(cause -> {
            remaining.add(location);
            recordFailure(intent, cause);
            LOG.warn(
                "Failed to update stale replica, it stays hidden: tree={} key={} origin={}"
                    + " error={}",
                intent.tree(),
                intent.key(),
                location.originId(),
                KintsugiException.from(cause).text());
            return Future.succeededFuture();
          });
    }

    private @Nullable Source findSource(PendingReplica location) {
      for (var source : tree.sources()) {
        if (source.originId().equals(location.originId())
            && TreePathMapper.toPath(source, intent.key()).equals(location.path())) {
          return source;
        }
      }
      return null;
    }

    private @Nullable FileReplica findReplica(PendingReplica location) {
      for (var copy : replicaSet.replicas()) {
        if (copy.originId().equals(location.originId()) && copy.path().equals(location.path())) {
          return copy;
        }
      }
      return null;
    }

    /// Replaces an old replica with exactly the content recorded in the intent.
    private Future<Void> replace(Source source, FileReplica old, boolean quarantine) {
      var donors =
          currentReplicas(intent, replicaSet).stream()
              .filter(
                  copy -> copy.fingerprint().sizeBytes() == intent.sizeBytes() && !copy.isCorrupt())
              .iterator();
      var noDonor = KintsugiException.unavailable("No replica of the new content is readable");
      return stageFromDonors(source, old, donors, noDonor)
          .compose(staged ->
              (quarantine ? SupersededFileHandler.quarantine(env, old) : Future.succeededFuture())
                  .compose(_ -> staged.publish(new ExpectedFile(old.fingerprint())))
                  .onFailure(cause -> staged.discard(KintsugiException.from(cause)))
                  .map(fingerprint -> {
                    written.add(
                        new SaveFileRecord(
                            staged.originId(),
                            staged.path(),
                            fingerprint,
                            Objects.requireNonNull(intent.sha256())));
                    return null;
                  }));
    }

    /// Stages a copy of the first donor whose hash matches the intent.
    private Future<StagedReplica> stageFromDonors(
        Source source,
        FileReplica old,
        Iterator<FileReplica> donors,
        KintsugiException lastFailure) {
      if (!donors.hasNext()) {
        return Future.failedFuture(lastFailure);
      }
      var donor = donors.next();
      return StagedReplica.begin(
              env,
              source,
              intent.key(),
              intent.sizeBytes(),
              old.replacementModifiedTime(donor),
              PathAttributes.NONE)
          .compose(staged ->
              copyAndVerify(staged, donor)
                  .map(staged)
                  .recover(cause -> {
                    staged.discard(KintsugiException.from(cause));
                    return stageFromDonors(source, old, donors, KintsugiException.from(cause));
                  }));
    }

    private Future<Void> copyAndVerify(StagedReplica staged, FileReplica donor) {
      return copyContent(staged, donor)
          .map(copied -> {
            if (!copied.hash().sha256().equals(intent.sha256())) {
              throw KintsugiException.conflict(
                  "The replica on " + donor.originId() + " does not match the write intent");
            }
            return null;
          });
    }

    private Future<FanOutWriter.Result> copyContent(StagedReplica staged, FileReplica donor) {
      var guard = new TreeStallGuard(env, origins, tree, 1);
      var writer =
          new FanOutWriter(
              env, guard, intent.sizeBytes(), () -> Future.succeededFuture(List.of(staged)), 1);
      var reader =
          new ReplicaReader(
              env, donor, null, 0, intent.sizeBytes(), StreamTransport.OBJECT_WINDOW_BYTES);
      return writer
          .open()
          .compose(_ -> reader.transferTo(writer::write))
          .compose(_ -> writer.finish(null))
          .onFailure(cause -> writer.abort(KintsugiException.from(cause)));
    }
  }
}
