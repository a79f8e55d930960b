package io.kintsugi.storage.tree.maintenance;

import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.model.task.TaskSummary;
import io.kintsugi.contract.origin.FileRateLimit;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileSyncContract.IndexTrust;
import io.kintsugi.contract.origin.OriginFileSyncContract.SyncOutcome;
import io.kintsugi.contract.origin.OriginFileSyncContract.SyncResult;
import io.kintsugi.contract.tree.CatalogTreeObjectContract.TreeObject;
import io.kintsugi.contract.tree.TreeContract.ConflictPolicy;
import io.kintsugi.contract.tree.TreeContract.Entry;
import io.kintsugi.contract.tree.TreeContract.EntryPage;
import io.kintsugi.contract.tree.TreeContract.ListEntries;
import io.kintsugi.contract.tree.TreeContract.ReplicaRelation;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.contract.tree.TreeMaintenanceContract;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MirrorMode;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MirrorProgress;
import io.kintsugi.contract.tree.TreeMaintenanceContract.ReplicaRepairKind;
import io.kintsugi.contract.tree.TreeMaintenanceContract.ReplicaRepaired;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.PagingLoop;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.storage.tree.lookup.FileContentVersion;
import io.kintsugi.storage.tree.lookup.FileLocator;
import io.kintsugi.storage.tree.lookup.FileReplica;
import io.kintsugi.storage.tree.maintenance.ReplicaHealPlan.SyncAction;
import io.kintsugi.storage.tree.registry.FileOriginStateCache;
import io.kintsugi.storage.tree.registry.TreePathMapper;
import io.kintsugi.storage.tree.registry.TreeRegistry;
import io.kintsugi.storage.tree.write.WriteIntentClient;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Mirrors trees whose policy is `equal`: walks all keys and copies the primary replica to each
/// source where the file is missing or differs.
///
/// A pass aborts if an origin is unreachable, because missing files cannot be identified then.
public final class ReplicaSynchronizer {
  private static final Logger LOG = LoggerFactory.getLogger(ReplicaSynchronizer.class);
  private static final Duration MAX_BACKOFF = Duration.ofDays(1);
  private static final int PAGE_SIZE = 200;

  /// One key may be a very large file, which is hashed and then copied at a limited rate.
  private static final Duration STALL_LIMIT = Duration.ofDays(1);

  private final RuntimeEnvironment env;
  private final TreeRegistry registry;
  private final FileOriginStateCache origins;
  private final FileLocator locator;
  private final ReplicaVerifier replicaVerifier;
  private final FileSyncClient syncClient;
  private final WriteIntentClient intents;
  private final KeyedSerialExecutor keyQueue;
  private final Map<String, TreeMirror> mirrors = new HashMap<>();
  private final PerKeyBackoff backoff;

  public ReplicaSynchronizer(
      RuntimeEnvironment env,
      TreeRegistry registry,
      FileOriginStateCache origins,
      FileLocator locator,
      ReplicaVerifier replicaVerifier,
      FileSyncClient syncClient,
      WriteIntentClient intents,
      KeyedSerialExecutor keyQueue) {
    this.intents = intents;
    this.keyQueue = keyQueue;
    this.env = env;
    this.registry = registry;
    this.origins = origins;
    this.locator = locator;
    this.replicaVerifier = replicaVerifier;
    this.syncClient = syncClient;
    backoff = new PerKeyBackoff(env::nanos, MAX_BACKOFF);
  }

  public void start(long tickMillis) {
    new PeriodicJob(env, TaskKind.TREE_MIRROR, this::followTrees)
        .every(Duration.ofMillis(tickMillis))
        .withParts(() -> mirrors.values().stream().map(mirror -> mirror.job.summary()).toList())
        .start();
  }

  private static boolean isMirrored(Tree tree) {
    return tree.effectiveMaintenance().mirror() == MirrorMode.EQUAL;
  }

  /// Keeps one job for each mirrored tree, and starts a pass when a definition has changed.
  private Future<Void> followTrees() {
    var trees = registry.cachedTrees().stream().filter(ReplicaSynchronizer::isMirrored).toList();
    for (var name : List.copyOf(mirrors.keySet())) {
      if (trees.stream().noneMatch(tree -> tree.name().equals(name))) {
        Objects.requireNonNull(mirrors.remove(name)).job.stop();
      }
    }
    for (var tree : trees) {
      var mirror = mirrors.get(tree.name());
      if (mirror == null || !mirror.tree.equals(tree)) {
        syncNow(tree);
      }
    }
    return Future.succeededFuture();
  }

  /// Clears the backoff and starts a pass, or schedules one to follow the running pass.
  public void syncNow(Tree tree) {
    if (isMirrored(tree)) {
      backoff.clear();
      var mirror = mirrors.computeIfAbsent(tree.name(), _ -> new TreeMirror(tree));
      mirror.tree = tree;
      mirror.job.runAgain();
    }
  }

  public @Nullable MirrorProgress progress(Tree tree) {
    var mirror = mirrors.get(tree.name());
    return mirror == null || !isMirrored(tree) ? null : mirror.pass.snapshot();
  }

  /// Returns the latest pass over the present definition that was not aborted, or null.
  public @Nullable MirrorProgress completedPass(Tree tree) {
    var mirror = mirrors.get(tree.name());
    var pass = mirror == null ? null : mirror.completed;
    return pass == null || !pass.tree.equals(tree) ? null : pass.snapshot();
  }

  public boolean isBusy() {
    return mirrors.values().stream().anyMatch(mirror -> mirror.job.isRunning());
  }

  /// The passes over one tree.
  private final class TreeMirror {
    final PeriodicJob job;
    Tree tree;
    ReplicaSyncProgress pass;
    @Nullable ReplicaSyncProgress completed;

    TreeMirror(Tree initial) {
      tree = initial;
      pass = new ReplicaSyncProgress(initial, env.clock().instant(), () -> {});
      job =
          new PeriodicJob(env, TaskKind.TREE_MIRROR, initial.name(), this::runPass)
              .pausing(() -> pass.pause())
              .stalledAfter(STALL_LIMIT)
              .withProgress(() -> new TaskSummary.Progress(pass.keys, null, "files", null));
    }

    private Future<Void> runPass() {
      pass = new ReplicaSyncProgress(tree, env.clock().instant(), job.monitor()::recordProgress);
      return syncPages(pass)
          .onSuccess(_ -> completed = pass)
          .transform(result -> finish(pass, result.cause()));
    }
  }

  private Future<Void> finish(ReplicaSyncProgress pass, @Nullable Throwable abortCause) {
    pass.ended = env.clock().instant();
    if (abortCause != null) {
      pass.aborted = true;
      pass.reason = KintsugiException.from(abortCause).text();
    }
    if (pass.synced > 0 || pass.reason != null) {
      LOG.info(
          "Mirror pass finished: tree={} keys={} synced={} sizeBytes={} sentBytes={}"
              + " failed={} error={}",
          pass.tree.name(),
          pass.keys,
          pass.synced,
          pass.sizeBytes,
          pass.sentBytes,
          pass.failed,
          pass.reason);
    }
    if (!pass.aborted && pass.failed == 0) {
      return Future.succeededFuture();
    }
    for (var source : pass.tree.sources()) {
      if (origins.unreachableReason(source.originId()) != null) {
        return PeriodicJob.defer("origin " + source.originId() + " is unreachable");
      }
    }
    return abortCause == null ? PeriodicJob.outcome(pass.reason) : Future.failedFuture(abortCause);
  }

  private Future<Void> syncPages(ReplicaSyncProgress pass) {
    return PagingLoop.forEach(
        after -> listPage(pass, after),
        EntryPage::next,
        page -> SequentialFutures.forEach(page.entries(), entry -> syncEntry(pass, entry)));
  }

  private Future<EntryPage> listPage(ReplicaSyncProgress pass, @Nullable String after) {
    if (registry.cachedTrees().stream().noneMatch(pass.tree::equals)) {
      return Future.failedFuture(KintsugiException.cancelled("The tree definition changed"));
    }
    var request = new ListEntries(pass.tree.name(), "", null, after, PAGE_SIZE);
    var lister = locator.newLister(pass.tree, request);
    return lister
        .listPage()
        .compose(page -> {
          if (!page.complete()) {
            var unreachable = page.unreachable().getFirst();
            var reason = unreachable.originId() + ": " + unreachable.reason();
            if (lister.hasFailedSource()) {
              return Future.failedFuture(KintsugiException.unavailable(reason));
            }
            pass.recordSkipped(reason);
            // Unreadable directories are safe to pass: each key is looked up again before it is
            // copied.
          }
          page.skipped().stream()
              .filter(key -> key.endsWith(OriginFileReadContract.UNUSABLE_NAME))
              .forEach(key -> pass.recordSkipped("Skipped " + key + ". Rename it on its origin."));
          return Future.succeededFuture(page);
        });
  }

  private Future<?> syncEntry(ReplicaSyncProgress pass, Entry entry) {
    if (registry.cachedTrees().stream().noneMatch(pass.tree::equals)) {
      return Future.failedFuture(KintsugiException.cancelled("The tree definition changed"));
    }
    if (entry.key().endsWith("/")) {
      return Future.succeededFuture();
    }
    var id = pass.tree.name() + "/" + entry.key();
    pass.keys++;
    pass.onProgress.run();
    if (isInSync(pass.tree, entry)) {
      backoff.reset(id);
      return Future.succeededFuture();
    }
    var lastError = backoff.reason(id);
    if (lastError != null && !backoff.isExpired(id)) {
      pass.recordFailure(lastError);
      pass.retryAfter(backoff.remaining(id));
      return Future.succeededFuture();
    }
    return syncKeyWithBackoff(pass, entry.key(), id);
  }

  /// A key that fails is retried with backoff and does not stop the pass.
  private Future<Void> syncKeyWithBackoff(ReplicaSyncProgress pass, String key, String id) {
    long failedBefore = pass.failed;
    // Serialize with client changes, so that a concurrently deleted file is not resurrected.
    return keyQueue
        .submit(pass.tree.name() + "/" + key, () -> syncKey(pass, key))
        .recover(cause -> {
          pass.recordFailure(key + ": " + KintsugiException.from(cause).text());
          return Future.succeededFuture();
        })
        .onSuccess(_ -> {
          var reason = pass.reason;
          if (pass.failed == failedBefore || reason == null) {
            backoff.reset(id);
          } else {
            backoff.recordAttempt(id, reason);
            pass.retryAfter(backoff.remaining(id));
          }
        });
  }

  private static boolean isInSync(Tree tree, Entry entry) {
    return entry.copies().size() == tree.sources().size()
        && entry.copies().stream()
            .allMatch(copy ->
                copy.relation() == ReplicaRelation.SAME
                    || (copy.relation() == ReplicaRelation.CHOSEN && copy.sha256() != null));
  }

  private Future<Void> syncKey(ReplicaSyncProgress pass, String key) {
    return locator
        .findReplicas(pass.tree, key)
        .compose(found -> {
          if (!found.unreachable().isEmpty()) {
            return Future.failedFuture(
                FileLocator.originsUnavailable(
                    pass.tree, "Not all origins are reachable", found.unreachable()));
          }
          if (found.intent() != null) {
            // The write intent replayer propagates this change.
            return Future.succeededFuture();
          }
          var versions = FileContentVersion.of(found.replicas(), pass.tree.conflicts());
          if (versions.isEmpty() || versions.getFirst().primary().isCorrupt()) {
            return Future.succeededFuture();
          }
          var primary = versions.getFirst().primary();
          var version = versions.getFirst().withObjects(found.objects());
          return resolveSha256(pass, primary)
              .compose(sha256 -> pinEtag(pass.tree, key, version, sha256).map(sha256))
              .compose(
                  sha256 -> syncSources(new KeySync(pass, key, primary, sha256, found.replicas())));
        });
  }

  /// Records the ETag of a file if a copy could become its primary replica. The ETag would
  /// otherwise follow the copy's modification time, which the backend may round or assign.
  private Future<?> pinEtag(Tree tree, String key, FileContentVersion version, String sha256) {
    var primary = version.primary().source();
    boolean copyMayWin =
        tree.conflicts() == ConflictPolicy.NEWEST
            || tree.sources().stream()
                .anyMatch(
                    source -> !source.equals(primary) && source.priority() <= primary.priority());
    if (!copyMayWin || (version.info() != null && version.objects().getFirst().sha256() != null)) {
      return Future.succeededFuture();
    }
    var object = version.toObject(key, version.info());
    return intents.saveObject(
        tree, key, new TreeObject(key, object.info(), sha256, object.modifiedTimes(), false), null);
  }

  /// A key being synchronized, and the content that all its replicas should have.
  private record KeySync(
      ReplicaSyncProgress pass,
      String key,
      FileReplica primary,
      String sha256,
      List<FileReplica> copies) {}

  /// Returns the replica's hash, reading the file if necessary. Fails if it is corrupt.
  private Future<String> resolveSha256(ReplicaSyncProgress pass, FileReplica copy) {
    var known = copy.sha256();
    return known != null
        ? Future.succeededFuture(known)
        : replicaVerifier
            .verifyNow(copy, pass.tree.rateLimit())
            .map(record -> {
              if (record.corruptSha256() != null) {
                throw KintsugiException.of(
                    FailureCode.CORRUPT, "Replica is corrupt on " + copy.originId());
              }
              return record.sha256();
            });
  }

  private Future<Void> syncSources(KeySync sync) {
    return SequentialFutures.forEach(
        sync.pass().tree.sources(), source -> trySyncSource(sync, source));
  }

  private Future<?> trySyncSource(KeySync sync, Source source) {
    return syncSource(
            sync,
            source,
            ReplicaHealPlan.planSync(source, sync.copies(), sync.primary(), sync.sha256()))
        .recover(cause -> {
          sync.pass()
              .recordFailure(
                  "%s on %s: %s"
                      .formatted(
                          sync.key(), source.originId(), KintsugiException.from(cause).text()));
          return Future.succeededFuture();
        });
  }

  private Future<Void> syncSource(KeySync sync, Source source, SyncAction action) {
    return switch (action) {
      case SyncAction.InSync(), SyncAction.LeaveToHealer() -> Future.succeededFuture();
      case SyncAction.HashFirst(var copy) ->
          resolveSha256(sync.pass(), copy)
              .compose(sha256 ->
                  sha256.equals(sync.sha256())
                      ? Future.succeededFuture()
                      : transfer(sync, source, copy, true));
      case SyncAction.Transfer(var replaced, var quarantine) ->
          transfer(sync, source, replaced, quarantine);
    };
  }

  private Future<Void> transfer(
      KeySync sync, Source source, @Nullable FileReplica replaced, boolean quarantine) {
    var path = TreePathMapper.toPath(source, sync.key());
    var request =
        new FileSyncClient.SyncRequest(
            source, path, replaced, quarantine, sync.primary(), sync.sha256(), IndexTrust.BOTH);
    FileRateLimit rateLimit = sync.pass().tree.rateLimit();
    return verifyPrimary(sync, rateLimit)
        .compose(_ -> syncClient.sync(request, rateLimit))
        .compose(result ->
            result.outcome() == SyncOutcome.SAME
                // The hashes differ, so a cached chunk index must be stale.
                ? syncClient.sync(request.withTrust(IndexTrust.NONE), rateLimit)
                : Future.succeededFuture(result))
        .compose(result ->
            recordHash(sync, source, path, result, rateLimit)
                .map(_ -> reportSynced(sync, source, path, replaced == null, result)));
  }

  /// Hashes the primary again just before copying, to avoid spreading undetected corruption.
  private Future<?> verifyPrimary(KeySync sync, FileRateLimit rateLimit) {
    return replicaVerifier
        .verifyNow(sync.primary(), rateLimit)
        .map(record -> {
          if (record.corruptSha256() != null || !record.sha256().equals(sync.sha256())) {
            throw KintsugiException.of(
                FailureCode.CORRUPT, "The primary replica does not match its expected hash");
          }
          return record;
        });
  }

  /// Records the hash of the new replica. Without the published fingerprint, the path may already
  /// hold a newer external write, so the file is hashed instead.
  private Future<?> recordHash(
      KeySync sync, Source source, String path, SyncResult result, FileRateLimit rateLimit) {
    var originId = source.originId();
    var fingerprint = result.fingerprint();
    return fingerprint != null
        ? replicaVerifier.recordExpectedHash(originId, path, fingerprint, sync.sha256())
        : replicaVerifier
            .stat(originId, path)
            .compose(currentFingerprint ->
                replicaVerifier.verify(
                    new FileReplica(source, 0, path, currentFingerprint, null), rateLimit));
  }

  private Void reportSynced(
      KeySync sync, Source source, String path, boolean created, SyncResult result) {
    var pass = sync.pass();
    pass.synced++;
    pass.sizeBytes += result.sizeBytes();
    pass.sentBytes += result.sentBytes();
    pass.movedBytes += result.transferredBytes();
    env.bus()
        .publish(
            TreeMaintenanceContract.REPLICA_REPAIRED,
            new ReplicaRepaired(
                pass.tree.name(),
                sync.key(),
                source.originId(),
                path,
                created ? ReplicaRepairKind.COPIED : ReplicaRepairKind.UPDATED,
                sync.primary().originId(),
                result.sizeBytes(),
                result.sentBytes(),
                result.transferredBytes(),
                result.quarantinePath()));
    return null;
  }
}
