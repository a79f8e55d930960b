package io.kintsugi.federation.registry;

import io.kintsugi.contract.TreeContract;
import io.kintsugi.contract.TreeContract.PutTree;
import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.contract.TreeContract.Tree;
import io.kintsugi.contract.TreeContract.TreeChanged;
import io.kintsugi.contract.TreeContract.Trees;
import io.kintsugi.contract.TreeMaintenanceContract.Care;
import io.kintsugi.contract.catalog.CatalogTreeContract;
import io.kintsugi.contract.catalog.CatalogTreeContract.DropTree;
import io.kintsugi.contract.catalog.CatalogTreeContract.LoadTrees;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.ListFiles;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.federation.write.PerKeyTaskQueue;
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
  private static final Duration RELOAD = Duration.ofSeconds(10);

  private static final long TIMEOUT_MILLIS = 5_000;

  private final RuntimeEnvironment env;
  private final FileOriginStateCache origins;
  private final PerKeyTaskQueue turns = new PerKeyTaskQueue();
  private Map<String, Tree> trees = new TreeMap<>();
  private Set<String> withDeeds = new HashSet<>();
  private List<String> overlaps = List.of();
  private boolean known;

  public TreeRegistry(RuntimeEnvironment env, FileOriginStateCache origins) {
    this.env = env;
    this.origins = origins;
  }

  public Future<Void> start() {
    env.bus().subscribe(TreeContract.TREE_CHANGED, _ -> reload());
    env.every(RELOAD, this::reload);
    return load()
        .recover(cause -> {
          // Do not fail startup if the catalog is not ready. Trees are loaded on demand.
          LOG.info("Trees not loaded at startup, will retry: error={}", KintsugiException.from(cause).text());
          return Future.succeededFuture();
        });
  }

  private void reload() {
    load()
        .onFailure(cause -> LOG.debug("Failed to reload trees: error={}", KintsugiException.from(cause).text()));
  }

  private Future<Void> load() {
    return env.bus()
        .request(CatalogTreeContract.LOAD_TREES, new LoadTrees())
        .map(found -> {
          var now = new TreeMap<String, Tree>();
          found.trees().forEach(tree -> now.put(tree.name(), tree));
          trees = now;
          withDeeds = new HashSet<>(found.withDeeds());
          known = true;
          warn();
          return null;
        });
  }

  /// Returns whether the tree may have writes or deletes that have not reached every origin.
  public boolean mayHaveDeeds(Tree tree) {
    return tree.writes() || withDeeds.contains(tree.name());
  }

  private List<Tree> changing() {
    return trees.values().stream()
        .filter(tree -> mayHaveDeeds(tree) || tree.cared().mends())
        .toList();
  }

  /// New overlaps are rejected, but trees created by earlier versions may still have them.
  private void warn() {
    var now = TreeOverlapValidator.told(changing());
    now.stream().filter(text -> !overlaps.contains(text)).forEach(text -> LOG.warn("{}", text));
    overlaps = now;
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
                  KintsugiException.of(
                      FailureCode.NOT_FOUND, "Federated bucket " + name + " not found", "what", "bucket"))
              : Future.succeededFuture(found);
        });
  }

  public List<Tree> known() {
    return List.copyOf(trees.values());
  }

  public Future<Trees> list() {
    return (known ? Future.<Void>succeededFuture() : load())
        .map(_ -> new Trees(List.copyOf(trees.values())));
  }

  public Future<Tree> put(PutTree request) {
    // Serialize updates across all trees, because the overlap check compares them.
    return turns.alone("", "", () -> saved(request));
  }

  private Future<Tree> saved(PutTree request) {
    return Future.all(origins.load(), load())
        .compose(_ -> {
          var normal = TreeDefinitionValidator.normal(request, id -> origins.state(id) != null);
          var care = request.care();
          boolean mends = care != null && care.mends();
          if (request.writes() || (care != null && care.mirror().equals(Care.EQUAL))) {
            TreeOverlapValidator.refuseNested(normal.sources(), this::root);
          }
          if (mends || request.writes() || withDeeds.contains(request.name())) {
            TreeOverlapValidator.refuse(request.name(), normal.sources(), changing());
          }
          return requireDirectories(normal)
              .compose(_ -> env.bus().request(CatalogTreeContract.SAVE_TREE, normal));
        })
        .map(tree -> {
          var before = trees.put(tree.name(), tree);
          if (before != null && before.writes()) {
            // Assume that intents are pending until the next reload.
            withDeeds.add(tree.name());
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
    var before = trees.get(request.name());
    var had =
        before == null
            ? Set.of()
            : before.sources().stream().map(TreeRegistry::place).collect(Collectors.toSet());
    var wrong = new TreeMap<String, String>();
    var asked = new ArrayList<Future<?>>();
    for (int i = 0; i < request.sources().size(); i++) {
      var source = request.sources().get(i);
      var field = "sources[" + i + "].path";
      if (!source.path().isEmpty()
          && !had.contains(place(source))
          && origins.silence(source.originId()) == null) {
        asked.add(
            env.bus()
                .request(
                    OriginFileReadContract.LIST_FILES.at(source.originId()),
                    new ListFiles(source.path(), "", 1, false, source.path()),
                    TIMEOUT_MILLIS)
                .onFailure(cause -> {
                  var why = KintsugiException.from(cause);
                  if (OriginFileReadContract.NO_DIRECTORY.equals(why.detail("what"))) {
                    wrong.put(field, why.text() + " To use a new directory, create it first.");
                  }
                }));
      }
    }
    return Future.join(asked)
        .transform(_ ->
            wrong.isEmpty()
                ? Future.succeededFuture()
                : Future.failedFuture(
                    new KintsugiException(
                        FailureCode.VALIDATION_ERROR, String.join("; ", wrong.values()), wrong)));
  }

  private static String place(Source source) {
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
