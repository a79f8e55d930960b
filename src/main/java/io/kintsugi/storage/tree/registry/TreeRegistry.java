package io.kintsugi.storage.tree.registry;

import io.kintsugi.common.filesystem.PathExclusions;
import io.kintsugi.common.job.IdlePacer;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.ListFiles;
import io.kintsugi.contract.tree.CatalogTreeContract;
import io.kintsugi.contract.tree.CatalogTreeContract.DropTree;
import io.kintsugi.contract.tree.CatalogTreeContract.LoadTrees;
import io.kintsugi.contract.tree.TreeContract;
import io.kintsugi.contract.tree.TreeContract.PutTree;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.contract.tree.TreeContract.TreeChanged;
import io.kintsugi.contract.tree.TreeContract.Trees;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MirrorMode;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Creates, updates and deletes tree definitions in the catalog, and caches them so that trees stay
/// readable during a catalog outage.
public final class TreeRegistry {
  private static final Logger LOG = LoggerFactory.getLogger(TreeRegistry.class);
  private static final Duration RELOAD_INTERVAL = Duration.ofSeconds(10);

  private static final long TIMEOUT_MILLIS = 5_000;

  private final RuntimeEnvironment env;
  private final FileOriginStateCache origins;
  private final KeyedSerialExecutor updateQueue = new KeyedSerialExecutor();
  private Map<String, Tree> trees = new TreeMap<>();
  private Set<String> treesWithIntents = new HashSet<>();
  private List<String> overlaps = List.of();
  private boolean loaded;

  public TreeRegistry(RuntimeEnvironment env, FileOriginStateCache origins) {
    this.env = env;
    this.origins = origins;
  }

  public Future<Void> start() {
    env.bus().subscribe(TreeContract.TREE_CHANGED, _ -> reload());
    new IdlePacer(env).every(RELOAD_INTERVAL, this::reload);
    return load()
        .recover(cause -> {
          // Do not fail startup if the catalog is not ready. Trees are loaded on demand.
          LOG.debug(
              "Trees not loaded at startup, will retry: error={}",
              KintsugiException.from(cause).text());
          return Future.succeededFuture();
        });
  }

  private void reload() {
    load()
        .onFailure(cause ->
            LOG.debug("Failed to reload trees: error={}", KintsugiException.from(cause).text()));
  }

  private Future<Void> load() {
    return env.bus()
        .request(CatalogTreeContract.LOAD_TREES, new LoadTrees())
        .map(found -> {
          var current = new TreeMap<String, Tree>();
          found.trees().forEach(tree -> current.put(tree.name(), tree));
          trees = current;
          treesWithIntents = new HashSet<>(found.withWriteIntents());
          loaded = true;
          warnAboutOverlaps();
          return null;
        });
  }

  /// Returns whether the tree may have writes or deletes that have not reached every origin.
  public boolean mayHaveIntents(Tree tree) {
    return tree.writes() || treesWithIntents.contains(tree.name());
  }

  private List<Tree> modifyingTrees() {
    return trees.values().stream()
        .filter(tree -> mayHaveIntents(tree) || tree.effectiveMaintenance().healsCorruption())
        .toList();
  }

  /// Overlaps are rejected, but two nodes can save overlapping trees at the same time.
  private void warnAboutOverlaps() {
    var current = TreeOverlapValidator.describeOverlaps(modifyingTrees());
    current.stream().filter(text -> !overlaps.contains(text)).forEach(text -> LOG.warn("{}", text));
    overlaps = current;
  }

  /// Reloads on a cache miss, because another node may just have created the tree.
  public Future<Tree> find(String name) {
    var tree = trees.get(name);
    if (tree != null) {
      return Future.succeededFuture(tree);
    }
    return load()
        .compose(_ -> {
          var found = trees.get(name);
          return found == null
              ? Future.failedFuture(
                  KintsugiException.notFound("Tree " + name + " not found", FailureReason.BUCKET))
              : Future.succeededFuture(found);
        });
  }

  public List<Tree> cachedTrees() {
    return List.copyOf(trees.values());
  }

  /// The key under which a tree exposes a file of an origin.
  public record TreeKey(Tree tree, Source source, String key) {}

  /// Returns the file's key in every tree that contains it, trees with healing enabled first.
  public List<TreeKey> treeKeysOf(String originId, String path) {
    var found = new ArrayList<TreeKey>();
    for (var tree : trees.values()) {
      for (var source : tree.sources()) {
        var prefix = source.path().isEmpty() ? "" : source.path() + "/";
        if (source.originId().equals(originId)
            && path.startsWith(prefix)
            && !PathExclusions.isExcluded(tree.exclude(), path.substring(prefix.length()))) {
          var location = new TreeKey(tree, source, path.substring(prefix.length()));
          found.add(tree.effectiveMaintenance().healsCorruption() ? 0 : found.size(), location);
        }
      }
    }
    return found;
  }

  public Future<Trees> list() {
    return (loaded ? Future.<Void>succeededFuture() : load())
        .map(_ -> new Trees(List.copyOf(trees.values())));
  }

  public Future<Tree> put(PutTree request) {
    // Serialize updates across all trees, because the overlap check compares them.
    return updateQueue.submit(() -> validateAndSave(request));
  }

  private Future<Tree> validateAndSave(PutTree request) {
    return Future.all(origins.load(), load())
        .compose(_ -> {
          var normalized =
              TreeDefinitionValidator.validateAndNormalize(
                  request, id -> origins.state(id) != null);
          var maintenance = request.maintenance();
          boolean heals = maintenance != null && maintenance.healsCorruption();
          if (request.writes()
              || (maintenance != null && maintenance.mirror() == MirrorMode.EQUAL)) {
            TreeOverlapValidator.requireNotNested(normalized.sources(), this::root);
          }
          if (heals || request.writes() || treesWithIntents.contains(request.name())) {
            TreeOverlapValidator.requireNoOverlap(
                request.name(), normalized.sources(), modifyingTrees());
          }
          return requireDirectories(normalized)
              .compose(_ -> env.bus().request(CatalogTreeContract.SAVE_TREE, normalized));
        })
        .map(tree -> {
          var previous = trees.put(tree.name(), tree);
          if (previous != null && previous.writes()) {
            // Assume that intents are pending until the next reload.
            treesWithIntents.add(tree.name());
          }
          env.bus().publish(TreeContract.TREE_CHANGED, new TreeChanged(tree.name()));
          LOG.info("Tree saved: tree={} sources={}", tree.name(), tree.sources());
          return tree;
        });
  }

  private String root(String originId) {
    var state = origins.state(originId);
    return state == null ? originId : state.path();
  }

  /// Rejects new sources whose directory is missing, which indicates a typo or an unmounted disk.
  /// Existing sources and unreachable origins are not checked; listings report their errors.
  private Future<Void> requireDirectories(PutTree request) {
    var previous = trees.get(request.name());
    var existingSources =
        previous == null
            ? Set.of()
            : previous.sources().stream().map(TreeRegistry::sourceKey).collect(Collectors.toSet());
    var errors = new TreeMap<String, String>();
    var checks = new ArrayList<Future<?>>();
    for (int i = 0; i < request.sources().size(); i++) {
      var source = request.sources().get(i);
      var field = "sources[" + i + "].path";
      if (!source.path().isEmpty()
          && !existingSources.contains(sourceKey(source))
          && origins.unreachableReason(source.originId()) == null) {
        checks.add(
            env.bus()
                .request(
                    OriginFileReadContract.LIST_FILES.at(source.originId()),
                    new ListFiles(
                        source.path(), "", 1, false, source.path(), false, null, List.of()),
                    TIMEOUT_MILLIS)
                .onFailure(cause -> {
                  var failure = KintsugiException.from(cause);
                  if (failure.is(FailureReason.DIRECTORY_MISSING)) {
                    errors.put(field, failure.text() + " To use a new directory, create it first.");
                  }
                }));
      }
    }
    return Future.join(checks)
        .transform(_ ->
            errors.isEmpty()
                ? Future.succeededFuture()
                : Future.failedFuture(
                    new KintsugiException(
                        FailureCode.VALIDATION_ERROR, String.join("; ", errors.values()), errors)));
  }

  private static String sourceKey(Source source) {
    return source.originId() + "/" + source.path();
  }

  public Future<EmptyResponse> delete(String name) {
    return find(name)
        .compose(_ -> env.bus().request(CatalogTreeContract.DROP_TREE, new DropTree(name)))
        .map(done -> {
          trees.remove(name);
          env.bus().publish(TreeContract.TREE_CHANGED, new TreeChanged(name));
          LOG.info("Tree deleted: tree={}", name);
          return done;
        });
  }
}
