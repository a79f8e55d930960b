package io.kintsugi.storage.tree.write;

import io.kintsugi.common.filesystem.PathExclusions;
import io.kintsugi.common.job.CounterBatcher;
import io.kintsugi.common.key.ConflictAliases;
import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.contract.origin.OriginRefusal;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.IntentKind;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.WriteIntent;
import io.kintsugi.contract.tree.TreeContract.ConflictPolicy;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.contract.tree.TreeWriteContract.DeleteEntries;
import io.kintsugi.contract.tree.TreeWriteContract.DeleteEntry;
import io.kintsugi.contract.tree.TreeWriteContract.DeletedEntries;
import io.kintsugi.contract.tree.TreeWriteContract.DeletedEntry;
import io.kintsugi.contract.tree.TreeWriteContract.EntryChange;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.diagnostics.LogThrottle;
import io.kintsugi.storage.tree.lookup.FileLocator;
import io.kintsugi.storage.tree.lookup.FileReplica;
import io.kintsugi.storage.tree.registry.FileOriginStateCache;
import io.kintsugi.storage.tree.registry.TreePathMapper;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Deletes keys from a tree. A delete intent (tombstone) is recorded first, then the reachable
/// replicas are removed. The intent hides replicas on unreachable or stalled origins until it is
/// replayed.
public final class TreeFileDeleter {
  private static final Logger LOG = LoggerFactory.getLogger(TreeFileDeleter.class);
  private static final int MAX_KEYS = 1000;
  private static final int CONCURRENCY = 8;

  private final LeaseTerm env;
  private final FileOriginStateCache origins;
  private final FileLocator locator;
  private final WriteIntentClient intents;
  private final KeyedSerialExecutor keyQueue;
  private final TreeDirectoryWriter directories;
  private final CounterBatcher<Long> metrics;
  private final LogThrottle failureLog;

  public TreeFileDeleter(
      LeaseTerm env,
      FileOriginStateCache origins,
      FileLocator locator,
      WriteIntentClient intents,
      KeyedSerialExecutor keyQueue,
      TreeDirectoryWriter directories,
      CounterBatcher<Long> metrics) {
    this.directories = directories;
    this.env = env;
    this.origins = origins;
    this.locator = locator;
    this.intents = intents;
    this.keyQueue = keyQueue;
    this.metrics = metrics;
    failureLog = new LogThrottle(LOG, env::nanos);
  }

  public Future<DeletedEntries> delete(Tree tree, DeleteEntries request) {
    TreeWritePreconditions.requireWritable(tree);
    if (request.entries().size() > MAX_KEYS) {
      throw KintsugiException.invalid("Cannot delete more than " + MAX_KEYS + " keys per request");
    }
    var outcomes = new ArrayList<DeletedEntry>();
    return SequentialFutures.forEach(
            SequentialFutures.partition(request.entries(), CONCURRENCY),
            batch ->
                Future.all(batch.stream().map(entry -> deleteAndReport(tree, entry)).toList())
                    .map(all -> outcomes.addAll(all.<DeletedEntry>list())))
        .map(_ -> new DeletedEntries(outcomes));
  }

  private Future<DeletedEntry> deleteAndReport(Tree tree, DeleteEntry entry) {
    var key = entry.key();
    boolean directory = TreePathMapper.isDirectoryKey(key);
    if (!directory && !TreePathMapper.isValidKey(key)) {
      return Future.succeededFuture(new DeletedEntry(key, false, null, null, null));
    }
    return Future.succeededFuture()
        .compose(_ -> {
          PathExclusions.requireIncluded(tree, key);
          return directory
              ? directories.delete(tree, entry)
              : keyQueue.submit(tree.name() + "/" + key, () -> delete(tree, entry));
        })
        .map(existed -> new DeletedEntry(key, existed, null, null, null))
        .recover(cause -> {
          var failure = KintsugiException.from(cause);
          if (failureLog.tryAcquire()) {
            LOG.warn(
                "Failed to delete key: tree={} key={} error={}", tree.name(), key, failure.text());
          }
          return Future.succeededFuture(
              new DeletedEntry(
                  key, false, failure.code().name(), failure.text(), failure.reason()));
        });
  }

  private Future<Boolean> delete(Tree tree, DeleteEntry entry) {
    var key = entry.key();
    var guard = new TreeStallGuard(env, origins, tree, 1);
    var lookups = new ArrayList<Future<?>>();
    return locator
        .findReplicas(
            tree,
            key,
            (id, lookup) -> {
              lookups.add(lookup);
              return guard.await(id, lookup);
            })
        .compose(replicaSet -> {
          requireAddressable(lookups);
          TreeWritePreconditions.requireCondition(entry.condition(), tree, key, replicaSet);
          if (replicaSet.replicas().isEmpty()) {
            if (replicaSet.unreachable().isEmpty()) {
              return deleteAlias(tree, key);
            }
            boolean mayBeAlias =
                tree.conflicts() == ConflictPolicy.KEEP_BOTH
                    && !ConflictAliases.possibleOriginalKeys(key).isEmpty();
            // Renew an existing tombstone, because a repeated delete also covers files written
            // since.
            boolean allUnreachable =
                tree.sources().stream()
                        .allMatch(source -> replicaSet.unreachable().containsKey(source.originId()))
                    && !hasTombstone(replicaSet);
            if (mayBeAlias || allUnreachable) {
              return Future.failedFuture(
                  FileLocator.originsUnavailable(
                      tree, "Cannot delete " + key, replicaSet.unreachable()));
            }
          }
          boolean existed = !replicaSet.overlay().visible().isEmpty();
          boolean mayExist =
              existed || (!replicaSet.unreachable().isEmpty() && !hasTombstone(replicaSet));
          return intents
              .resolveLocations(tree, key, replicaSet, Set.of())
              .compose(locations -> intents.recordDelete(tree, key, mayExist, locations))
              .compose(intent -> {
                CrashPoint.TREE_DELETE_RECORDED.hit();
                return removeReplicas(
                    guard, intent, replicaSet, ConflictingReplicas.find(tree, replicaSet));
              })
              .compose(_ ->
                  directories.pruneParents(
                      tree,
                      key,
                      replicaSet.replicas().stream()
                          .map(FileReplica::source)
                          .filter(source -> !guard.shouldGiveUp(source.originId()))
                          .toList()))
              .map(_ -> {
                metrics.add("deletes_total", 1L);
                intents.publishChange(tree.name(), key, EntryChange.DELETED);
                return existed;
              });
        });
  }

  /// Fails if an origin has a replica that it cannot open by name, which no replay would remove.
  private static void requireAddressable(List<Future<?>> lookups) {
    for (var lookup : lookups) {
      if (lookup.failed() && KintsugiException.from(lookup.cause()).is(FailureCode.CONFLICT)) {
        throw KintsugiException.from(lookup.cause());
      }
    }
  }

  /// Returns whether a delete intent already covers every unreachable origin.
  private static boolean hasTombstone(FileLocator.ReplicaSet replicaSet) {
    var intent = replicaSet.intent();
    if (intent == null || intent.kind() != IntentKind.DELETED) {
      return false;
    }
    var coveredOrigins = new HashSet<String>();
    intent.pendingReplicas().forEach(location -> coveredOrigins.add(location.originId()));
    return coveredOrigins.containsAll(replicaSet.unreachable().keySet());
  }

  private Future<?> removeReplicas(
      TreeStallGuard guard,
      WriteIntent intent,
      FileLocator.ReplicaSet replicaSet,
      Set<FileReplica> conflicting) {
    var appliedPaths = new HashSet<String>();
    var removals = new ArrayList<Future<?>>();
    for (var copy : replicaSet.replicas()) {
      var id = copy.originId();
      if (guard.shouldGiveUp(id)) {
        continue;
      }
      removals.add(
          guard
              .await(id, SupersededFileHandler.remove(env, copy, conflicting.contains(copy)))
              .onSuccess(_ -> appliedPaths.add(id + "/" + copy.path()))
              .onFailure(cause -> {
                var failure = KintsugiException.from(cause);
                // An external writer just replaced the file. Keep the new one.
                if (failure.is(FailureReason.FILE_CHANGED)) {
                  appliedPaths.add(id + "/" + copy.path());
                }
                LOG.warn(
                    "Failed to remove deleted replica, it stays hidden: tree={} key={} origin={}"
                        + " error={}",
                    intent.tree(),
                    intent.key(),
                    id,
                    failure.text());
              }));
    }
    return Future.join(removals)
        .transform(_ -> {
          if (!replicaSet.overlay().visible().isEmpty()
              && removals.size() == replicaSet.replicas().size()
              && removals.stream().allMatch(TreeFileDeleter::isForbidden)) {
            // Nothing has changed, and a replay would be refused too.
            var reason = KintsugiException.from(removals.getFirst().cause()).text();
            var message = "Cannot delete " + intent.key() + ". " + reason;
            return intents
                .undo(intent)
                .compose(_ -> Future.failedFuture(KintsugiException.forbidden(message)));
          }
          var remaining =
              TreeWritePreconditions.remainingLocations(intent.pendingReplicas(), appliedPaths);
          return intents.recordProgress(intent, remaining, List.of(), List.of(), 0);
        });
  }

  private static boolean isForbidden(Future<?> removal) {
    return removal.failed()
        && OriginRefusal.clientCode(KintsugiException.from(removal.cause()))
            == FailureCode.FORBIDDEN;
  }

  /// If the key is a conflict alias, removes the replicas that it refers to.
  private Future<Boolean> deleteAlias(Tree tree, String key) {
    if (tree.conflicts() != ConflictPolicy.KEEP_BOTH) {
      return Future.succeededFuture(false);
    }
    return locator
        .find(tree, key)
        .compose(found ->
            Future.all(
                    found.version().matchingReplicas(true).stream()
                        .map(copy -> SupersededFileHandler.remove(env, copy, false))
                        .toList())
                .map(true))
        .recover(cause ->
            KintsugiException.from(cause).is(FailureCode.NOT_FOUND)
                ? Future.succeededFuture(false)
                : Future.failedFuture(cause));
  }
}
