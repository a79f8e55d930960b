package io.kintsugi.federation.write;

import io.kintsugi.contract.TreeContract.Tree;
import io.kintsugi.contract.TreeWriteContract.DeleteEntries;
import io.kintsugi.contract.TreeWriteContract.DeleteEntry;
import io.kintsugi.contract.TreeWriteContract.DeletedEntries;
import io.kintsugi.contract.TreeWriteContract.DeletedEntry;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.Deed;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.federation.lookup.ConflictAliases;
import io.kintsugi.federation.lookup.FileContentVersion;
import io.kintsugi.federation.lookup.FileLocator;
import io.kintsugi.federation.lookup.FileReplica;
import io.kintsugi.federation.registry.TreePathMapper;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Deletes keys from a tree. A delete intent (tombstone) is recorded first, then the reachable
/// replicas are removed. The intent hides replicas on unreachable origins until it is replayed.
public final class TreeFileDeleter {
  private static final Logger LOG = LoggerFactory.getLogger(TreeFileDeleter.class);
  private static final int KEYS_MAX = 1000;
  private static final int AT_ONCE = 8;

  private final RuntimeEnvironment env;
  private final FileLocator finder;
  private final WriteIntentClient deeds;
  private final PerKeyTaskQueue turns;
  private final TreeWriteMetrics figures;

  public TreeFileDeleter(
      RuntimeEnvironment env,
      FileLocator finder,
      WriteIntentClient deeds,
      PerKeyTaskQueue turns,
      TreeWriteMetrics figures) {
    this.env = env;
    this.finder = finder;
    this.deeds = deeds;
    this.turns = turns;
    this.figures = figures;
  }

  public Future<DeletedEntries> delete(Tree tree, DeleteEntries request) {
    TreeWritePreconditions.requireWrites(tree);
    if (request.entries().size() > KEYS_MAX) {
      throw KintsugiException.of(
          FailureCode.INVALID_REQUEST, "Cannot delete more than " + KEYS_MAX + " keys per request");
    }
    var entries = request.entries();
    var outcomes = new ArrayList<DeletedEntry>();
    Future<Void> done = Future.succeededFuture();
    for (int from = 0; from < entries.size(); from += AT_ONCE) {
      var some = entries.subList(from, Math.min(entries.size(), from + AT_ONCE));
      done =
          done.compose(_ -> Future.all(some.stream().map(entry -> outcome(tree, entry)).toList()))
              .map(all -> {
                outcomes.addAll(all.list());
                return null;
              });
    }
    return done.map(_ -> new DeletedEntries(outcomes));
  }

  private Future<DeletedEntry> outcome(Tree tree, DeleteEntry entry) {
    var key = entry.key();
    if (!TreePathMapper.isPossible(key)) {
      return Future.succeededFuture(new DeletedEntry(key, false, null, null, null));
    }
    return turns
        .alone(tree.name(), key, () -> delete(tree, entry))
        .map(existed -> new DeletedEntry(key, existed, null, null, null))
        .recover(cause -> {
          var why = KintsugiException.from(cause);
          LOG.warn("Failed to delete key: tree={} key={} error={}", tree.name(), key, why.text());
          return Future.succeededFuture(
              new DeletedEntry(key, false, why.code().name(), why.text(), why.detail("what")));
        });
  }

  private Future<Boolean> delete(Tree tree, DeleteEntry entry) {
    var key = entry.key();
    return finder
        .copies(tree, key)
        .compose(copies -> {
          TreeWritePreconditions.require(entry.condition(), tree, key, copies);
          if (copies.seen().isEmpty()) {
            if (copies.silent().isEmpty()) {
              return alias(tree, key);
            }
            boolean mayBeAlias =
                tree.conflicts().equals(FileContentVersion.KEEP_BOTH)
                    && !ConflictAliases.stems(key).isEmpty();
            // Renew an existing tombstone, because a repeated delete also covers files written
            // since.
            boolean allSilent =
                tree.sources().stream()
                        .allMatch(source -> copies.silent().containsKey(source.originId()))
                    && !isBuried(copies);
            if (mayBeAlias || allSilent) {
              return Future.failedFuture(
                  FileLocator.unknown(tree, "Cannot delete " + key, copies.silent()));
            }
          }
          boolean existed = !copies.covering().shown().isEmpty();
          return deeds
              .places(tree, key, copies, Set.of())
              .compose(places -> deeds.deleted(tree, key, places))
              .compose(deed -> {
                CrashPoint.TREE_BURIED.pass();
                return removed(deed, copies, ConflictingReplicas.of(tree, copies));
              })
              .map(_ -> {
                figures.deleted();
                deeds.tell(tree.name(), key, Deed.DELETED);
                return existed;
              });
        });
  }

  /// Returns whether a delete intent already covers every unreachable origin.
  private static boolean isBuried(FileLocator.Copies copies) {
    var deed = copies.deed();
    if (deed == null || !deed.kind().equals(Deed.DELETED)) {
      return false;
    }
    var noted = new HashSet<String>();
    deed.places().forEach(place -> noted.add(place.originId()));
    return noted.containsAll(copies.silent().keySet());
  }

  private Future<?> removed(Deed deed, FileLocator.Copies copies, Set<FileReplica> strangers) {
    var arrived = new HashSet<String>();
    var removals = new ArrayList<Future<?>>();
    for (var copy : copies.seen()) {
      var id = copy.source().originId();
      removals.add(
          SupersededFileHandler.remove(env, copy, strangers.contains(copy))
              .onSuccess(_ -> arrived.add(id + "/" + copy.path()))
              .onFailure(cause -> {
                var why = KintsugiException.from(cause);
                // An external writer just replaced the file. Keep the new one.
                if ("file-changed".equals(why.detail("what"))) {
                  arrived.add(id + "/" + copy.path());
                }
                LOG.warn(
                    "Failed to remove deleted replica, it stays hidden: tree={} key={} origin={} error={}",
                    deed.tree(),
                    deed.key(),
                    id,
                    why.text());
              }));
    }
    return Future.join(removals)
        .transform(_ ->
            deeds.reached(deed, TreeWritePreconditions.left(deed.places(), arrived), List.of(), 0));
  }

  /// If the key is a conflict alias, removes the replicas that it refers to.
  private Future<Boolean> alias(Tree tree, String key) {
    if (!tree.conflicts().equals(FileContentVersion.KEEP_BOTH)) {
      return Future.succeededFuture(false);
    }
    return finder
        .find(tree, key)
        .compose(found ->
            Future.all(
                    found.version().copies(true).stream()
                        .map(copy -> SupersededFileHandler.remove(env, copy, false))
                        .toList())
                .map(true))
        .recover(cause ->
            KintsugiException.from(cause).is(FailureCode.NOT_FOUND)
                ? Future.succeededFuture(false)
                : Future.failedFuture(cause));
  }
}
