package io.kintsugi.storage.tree.lookup;

import io.kintsugi.common.filesystem.PathExclusions;
import io.kintsugi.common.key.ConflictAliases;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.FindFile;
import io.kintsugi.contract.origin.OriginFileReadContract.FoundFile;
import io.kintsugi.contract.tree.CatalogTreeContract.FileName;
import io.kintsugi.contract.tree.CatalogTreeObjectContract;
import io.kintsugi.contract.tree.CatalogTreeObjectContract.FindTreeObjects;
import io.kintsugi.contract.tree.CatalogTreeObjectContract.TreeObject;
import io.kintsugi.contract.tree.CatalogTreeObjectContract.TreeObjects;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.WriteIntent;
import io.kintsugi.contract.tree.TreeContract.ConflictPolicy;
import io.kintsugi.contract.tree.TreeContract.Copy;
import io.kintsugi.contract.tree.TreeContract.Entry;
import io.kintsugi.contract.tree.TreeContract.FoundEntry;
import io.kintsugi.contract.tree.TreeContract.ListEntries;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.contract.tree.TreeContract.UnreachableOrigin;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.storage.tree.maintenance.BackgroundFileHasher;
import io.kintsugi.storage.tree.registry.FileOriginStateCache;
import io.kintsugi.storage.tree.registry.TreePathMapper;
import io.kintsugi.storage.tree.registry.TreeRegistry;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Looks up a key on all sources of a tree in parallel, then applies pending write intents and the
/// conflict policy to the replicas found.
public final class FileLocator {
  private static final Logger LOG = LoggerFactory.getLogger(FileLocator.class);
  private static final long TIMEOUT_MILLIS = 5_000;
  private static final TreeObjects NOTHING_RECORDED =
      new TreeObjects(List.of(), List.of(), List.of());

  /// The replicas of a key as stored on the origins.
  ///
  /// @param unreachable the failure reason of each origin that did not respond, by origin id
  /// @param intent the latest write or delete if it has not reached every origin, otherwise null
  /// @param objects the metadata recorded for the key
  public record ReplicaSet(
      List<FileReplica> replicas,
      Map<String, String> unreachable,
      @Nullable WriteIntent intent,
      List<TreeObject> objects) {
    public WriteIntentOverlay overlay() {
      return WriteIntentOverlay.of(intent, replicas, unreachable.keySet());
    }
  }

  /// The state of a key that ends in `/`.
  ///
  /// @param sources the sources that have the directory
  /// @param marker null if the directory is missing or is not a [marker][DirectoryMarkers]
  public record DirectoryState(
      List<Source> sources, @Nullable Entry marker, Map<String, String> unreachable) {}

  /// The version that a key or conflict alias resolves to.
  public record LocatedFile(
      String key, FileContentVersion version, Entry entry, Map<String, String> unreachable) {
    FoundEntry toResponse() {
      return new FoundEntry(
          entry, unreachable.isEmpty(), FileLocator.toUnreachableOrigins(unreachable), null);
    }
  }

  /// Waits for the lookup on one origin.
  public interface LookupAwaiter {
    Future<SourceListEntry> await(String originId, Future<SourceListEntry> lookup);
  }

  private final RuntimeEnvironment env;
  private final FileOriginStateCache origins;
  private final FileMetadataLoader metadataLoader;
  private final BackgroundFileHasher hasher;
  private final TreeRegistry registry;
  private final TreeMetadataCache metadataCache;

  public FileLocator(
      RuntimeEnvironment env,
      FileOriginStateCache origins,
      FileMetadataLoader metadataLoader,
      BackgroundFileHasher hasher,
      TreeRegistry registry,
      TreeMetadataCache metadataCache) {
    this.metadataCache = metadataCache;
    this.env = env;
    this.origins = origins;
    this.metadataLoader = metadataLoader;
    this.hasher = hasher;
    this.registry = registry;
  }

  public TreeLister newLister(Tree tree, ListEntries request) {
    return new TreeLister(env, origins, this, metadataLoader, hasher, tree, request);
  }

  public static List<UnreachableOrigin> toUnreachableOrigins(Map<String, String> unreachable) {
    return unreachable.entrySet().stream()
        .map(entry -> new UnreachableOrigin(entry.getKey(), entry.getValue()))
        .toList();
  }

  /// Fails with NOT_FOUND if the key is known to be absent from every origin, and with UNAVAILABLE
  /// if an unreachable origin might have it.
  public Future<LocatedFile> find(Tree tree, String key) {
    return find(tree, key, null);
  }

  /// Like [#find(Tree, String)], and lets the origins read the file if it is small.
  ///
  /// @param onContent receives each response that has content; null to ask for none
  public Future<LocatedFile> find(Tree tree, String key, @Nullable Consumer<FoundFile> onContent) {
    return findVersions(tree, key, onContent)
        .compose(visible -> {
          if (!visible.versions().isEmpty()) {
            var version = visible.versions().getFirst();
            return Future.succeededFuture(
                new LocatedFile(key, version, version.toEntry(key, null), visible.unreachable()));
          }
          return tree.conflicts() == ConflictPolicy.KEEP_BOTH
              ? findAlias(
                  tree, key, ConflictAliases.possibleOriginalKeys(key), visible.unreachable())
              : Future.failedFuture(notFoundOrUnavailable(tree, key, visible.unreachable()));
        });
  }

  public record VisibleVersions(
      List<FileContentVersion> versions, Map<String, String> unreachable) {}

  Future<VisibleVersions> findVersions(Tree tree, String key) {
    return findVersions(tree, key, null);
  }

  private Future<VisibleVersions> findVersions(
      Tree tree, String key, @Nullable Consumer<FoundFile> onContent) {
    if (!TreePathMapper.isValidKey(key) || PathExclusions.isExcluded(tree.exclude(), key)) {
      return Future.succeededFuture(new VisibleVersions(List.of(), Map.of()));
    }
    return findReplicas(tree, key, (_, lookup) -> lookup, onContent)
        .map(replicaSet -> {
          var overlay = replicaSet.overlay();
          if (overlay.inDoubt()) {
            throw originsUnavailable(
                tree,
                "Cannot determine whether the last write of " + key + " completed",
                replicaSet.unreachable());
          }
          hasher.submit(overlay.visible());
          return visibleVersions(tree, replicaSet, overlay);
        });
  }

  /// A write that started during the lookup may have published a file whose metadata was missed.
  private static ReplicaSet withLaterObjects(
      Tree tree, ReplicaSet found, List<TreeObject> objects) {
    var versions = visibleVersions(tree, found, found.overlay()).versions();
    return !tree.writes() || versions.isEmpty() || versions.getFirst().info() != null
        ? found
        : new ReplicaSet(found.replicas(), found.unreachable(), found.intent(), objects);
  }

  public Future<List<TreeObject>> findObjects(Tree tree, String key) {
    return findKeys(tree, List.of(key)).map(TreeObjects::objects);
  }

  /// Returns the recorded metadata and the pending intents. A catalog outage fails the lookup if
  /// the tree may have intents, because deleted files would otherwise reappear. Any other tree goes
  /// on, so that it can fall back to the cache if its sources are down too.
  Future<TreeObjects> findKeys(Tree tree, List<String> keys) {
    if (keys.isEmpty()) {
      return Future.succeededFuture(NOTHING_RECORDED);
    }
    return askCatalog(tree, keys, List.of()).recover(cause -> goOnWithoutCatalog(tree, cause));
  }

  private Future<TreeObjects> goOnWithoutCatalog(Tree tree, Throwable cause) {
    if (registry.mayHaveIntents(tree)) {
      return Future.failedFuture(cause);
    }
    LOG.debug("Failed to load metadata: error={}", KintsugiException.from(cause).text());
    return Future.succeededFuture(NOTHING_RECORDED);
  }

  /// Fails while the catalog is unavailable, because a file whose hash is unknown would be served
  /// unverified.
  Future<TreeObjects> askCatalog(Tree tree, List<String> keys, List<FileName> files) {
    return keys.isEmpty()
        ? Future.succeededFuture(NOTHING_RECORDED)
        : env.bus()
            .request(
                CatalogTreeObjectContract.FIND_TREE_OBJECTS,
                new FindTreeObjects(tree.name(), keys, files));
  }

  /// Looks up a directory marker. Fails like [#find].
  public Future<FoundEntry> findMarker(Tree tree, String key) {
    return findDirectory(tree, key)
        .map(state -> {
          var marker = state.marker();
          if (marker == null) {
            throw notFoundOrUnavailable(tree, key, state.unreachable());
          }
          return new FoundEntry(
              marker,
              state.unreachable().isEmpty(),
              toUnreachableOrigins(state.unreachable()),
              null);
        });
  }

  public Future<DirectoryState> findDirectory(Tree tree, String key) {
    if (PathExclusions.isExcluded(tree.exclude(), key)) {
      return Future.succeededFuture(new DirectoryState(List.of(), null, Map.of()));
    }
    var scope = new ListScope(key, key, "/", null, false);
    var lookups = new ArrayList<Future<List<SourceListEntry>>>();
    for (var source : tree.sources()) {
      var reason = origins.unreachableReason(source.originId());
      lookups.add(
          reason == null
              ? new SourceListCursor(env, tree, source, scope, 1, true).nextOfReadableDirectory()
              : Future.failedFuture(KintsugiException.unavailable(reason)));
    }
    return Future.join(lookups)
        .transform(_ -> findObjects(tree, key))
        .map(objects -> {
          var unreachable = new LinkedHashMap<String, String>();
          var directories = new ArrayList<SourceListEntry>();
          for (int i = 0; i < lookups.size(); i++) {
            var lookup = lookups.get(i);
            if (lookup.succeeded()) {
              lookup.result().stream()
                  .filter(item -> item.key().equals(key))
                  .forEach(directories::add);
            } else {
              recordFailure(
                  unreachable, tree.sources().get(i), KintsugiException.from(lookup.cause()));
            }
          }
          return new DirectoryState(
              directories.stream().map(SourceListEntry::source).toList(),
              DirectoryMarkers.toEntry(directories, objects),
              unreachable);
        });
  }

  public static VisibleVersions visibleVersions(
      Tree tree, ReplicaSet replicaSet, WriteIntentOverlay overlay) {
    var unreachable = new LinkedHashMap<>(replicaSet.unreachable());
    if (overlay.visible().isEmpty()) {
      unreachable.keySet().removeAll(overlay.staleOrigins());
    }
    return new VisibleVersions(
        FileContentVersion.of(overlay.visible(), tree.conflicts()).stream()
            .map(version -> version.withObjects(replicaSet.objects()))
            .toList(),
        unreachable);
  }

  /// Resolves a conflict alias by trying each key it could have been derived from.
  private Future<LocatedFile> findAlias(
      Tree tree, String alias, List<String> candidateKeys, Map<String, String> unreachable) {
    if (candidateKeys.isEmpty()) {
      return Future.failedFuture(notFoundOrUnavailable(tree, alias, unreachable));
    }
    var key = candidateKeys.getFirst();
    return findVersions(tree, key)
        .compose(visible -> {
          var allUnreachable = new TreeMap<>(unreachable);
          allUnreachable.putAll(visible.unreachable());
          for (int i = 1; i < visible.versions().size(); i++) {
            var version = visible.versions().get(i);
            if (alias.startsWith(
                ConflictAliases.aliasFor(key, version.primary().originId(), _ -> false))) {
              return Future.succeededFuture(
                  new LocatedFile(alias, version, version.toEntry(alias, key), allUnreachable));
            }
          }
          return findAlias(
              tree, alias, candidateKeys.subList(1, candidateKeys.size()), allUnreachable);
        });
  }

  /// Returns all replicas, including stale ones that a write intent hides.
  public Future<ReplicaSet> findReplicas(Tree tree, String key) {
    return findReplicas(tree, key, (_, lookup) -> lookup);
  }

  /// Lets the caller give up a lookup, whose origin then counts as unreachable.
  public Future<ReplicaSet> findReplicas(Tree tree, String key, LookupAwaiter awaiter) {
    return findReplicas(tree, key, awaiter, null);
  }

  private Future<ReplicaSet> findReplicas(
      Tree tree, String key, LookupAwaiter awaiter, @Nullable Consumer<FoundFile> onContent) {
    var files = new ArrayList<FileName>();
    for (var source : tree.sources()) {
      files.add(new FileName(source.originId(), TreePathMapper.toPath(source, key)));
    }
    var seenEarlier = metadataCache.findCopies(tree, key);
    // Read the intent first, so that any later change is observed on the origins.
    var asked = askCatalog(tree, List.of(key), files);
    return asked
        .recover(cause -> goOnWithoutCatalog(tree, cause))
        .compose(before -> {
          var unreachable = new LinkedHashMap<String, String>();
          return statSources(tree, key, awaiter, onContent, unreachable)
              .compose(items -> {
                var intent = before.intents().isEmpty() ? null : before.intents().getFirst();
                var replicas =
                    metadataLoader.join(tree, List.of(items), before.records()).getFirst();
                if (replicas.isEmpty()
                    || (asked.succeeded() && predateLookup(replicas, seenEarlier))) {
                  return Future.succeededFuture(
                      new ReplicaSet(replicas, unreachable, intent, before.objects()));
                }
                return askCatalog(tree, List.of(key), files)
                    .map(after -> {
                      var current =
                          metadataLoader.join(tree, List.of(items), after.records()).getFirst();
                      return withLaterObjects(
                          tree,
                          new ReplicaSet(current, unreachable, intent, before.objects()),
                          after.objects());
                    });
              });
        });
  }

  /// Returns whether all replicas were in place before the catalog was asked. No write has then
  /// published one of them since, and the catalog need not be asked again. Only a tag can prove it.
  private static boolean predateLookup(List<FileReplica> replicas, List<Copy> seenEarlier) {
    for (var replica : replicas) {
      var fingerprint = replica.fingerprint();
      var record = replica.record();
      boolean known = record != null && record.fingerprint().equals(fingerprint);
      for (var copy : seenEarlier) {
        known |=
            copy.fingerprint().equals(fingerprint)
                && copy.originId().equals(replica.originId())
                && copy.path().equals(replica.path());
      }
      if (!known || fingerprint.tag() == null) {
        return false;
      }
    }
    return true;
  }

  /// Returns the files that the sources have, and adds the origins that fail to `unreachable`.
  private Future<List<SourceListEntry>> statSources(
      Tree tree,
      String key,
      LookupAwaiter awaiter,
      @Nullable Consumer<FoundFile> onContent,
      Map<String, String> unreachable) {
    var lookups = new ArrayList<Future<SourceListEntry>>();
    for (var source : tree.sources()) {
      var reason = origins.unreachableReason(source.originId());
      lookups.add(
          reason == null
              ? awaiter.await(source.originId(), statFile(tree, source, key, onContent))
              : Future.failedFuture(KintsugiException.unavailable(reason)));
    }
    return Future.join(lookups)
        .transform(_ -> {
          var items = new ArrayList<SourceListEntry>();
          for (int i = 0; i < lookups.size(); i++) {
            var response = lookups.get(i);
            if (response.succeeded()) {
              items.add(response.result());
            } else {
              recordFailure(
                  unreachable, tree.sources().get(i), KintsugiException.from(response.cause()));
            }
          }
          return Future.succeededFuture(items);
        });
  }

  /// Waits for a source that is busy on a slow line only if there is no other.
  private Future<SourceListEntry> statFile(
      Tree tree, Source source, String key, @Nullable Consumer<FoundFile> onContent) {
    var call = OriginFileReadContract.FIND_FILE.at(source.originId());
    return env.bus()
        .request(
            tree.sources().size() == 1 ? call.withTimeoutMillis(TIMEOUT_MILLIS) : call,
            new FindFile(TreePathMapper.toPath(source, key), source.path(), onContent != null),
            TIMEOUT_MILLIS)
        .map(found -> {
          var target = found.linkTarget();
          var linkedKey = target == null ? null : TreePathMapper.toKey(source, target);
          if (linkedKey != null && PathExclusions.isExcluded(tree.exclude(), linkedKey)) {
            throw KintsugiException.notFound(
                key + " links to an excluded file", FailureReason.FILE);
          }
          if (onContent != null && found.content() != null) {
            onContent.accept(found);
          }
          return new SourceListEntry(source, key, found.fingerprint(), false, linkedKey);
        });
  }

  private static void recordFailure(
      Map<String, String> unreachable, Source source, KintsugiException failure) {
    boolean confirmedAbsent = failure.is(FailureCode.NOT_FOUND) && failure.is(FailureReason.FILE);
    if (!confirmedAbsent) {
      unreachable.putIfAbsent(source.originId(), failure.text());
    }
  }

  public static KintsugiException notFoundOrUnavailable(
      Tree tree, String key, Map<String, String> unreachable) {
    return unreachable.isEmpty()
        ? KintsugiException.notFound(
            "Key " + key + " not found in bucket " + tree.name(), FailureReason.KEY)
        : originsUnavailable(
            tree,
            "Cannot determine whether " + key + " exists in bucket " + tree.name(),
            unreachable);
  }

  /// Extracts the origins from an [#originsUnavailable] failure. Empty for other failures.
  static List<UnreachableOrigin> unreachableOrigins(Tree tree, KintsugiException failure) {
    if (!failure.is(FailureCode.UNAVAILABLE) || !failure.is(FailureReason.TOO_FEW_ORIGINS)) {
      return List.of();
    }
    return tree.sources().stream()
        .map(Source::originId)
        .distinct()
        .filter(failure.details()::containsKey)
        .map(id -> new UnreachableOrigin(id, failure.details().getOrDefault(id, "")))
        .toList();
  }

  /// Builds an UNAVAILABLE failure with one detail per unreachable origin.
  public static KintsugiException originsUnavailable(
      Tree tree, String message, Map<String, String> unreachable) {
    var reasons = new ArrayList<String>();
    unreachable.forEach((origin, reason) -> reasons.add(origin + ": " + reason));
    var details = new LinkedHashMap<>(unreachable);
    details.put("bucket", tree.name());
    return KintsugiException.unavailable(
            message + "; " + String.join("; ", reasons), FailureReason.TOO_FEW_ORIGINS)
        .withDetails(details);
  }
}
