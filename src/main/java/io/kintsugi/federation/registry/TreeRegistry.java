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

/// All trees, as the catalog has them: they are used as they were last known while it does not
/// answer.
public final class TreeRegistry {
  private static final Logger LOG = LoggerFactory.getLogger(TreeRegistry.class);
  private static final Duration RELOAD = Duration.ofSeconds(10);

  /// An origin that has not told by then is not waited for.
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
          // A catalog that is not in use yet stops nobody: the trees are read when they are needed.
          LOG.info("trees not read yet: {}", KintsugiException.from(cause).text());
          return Future.succeededFuture();
        });
  }

  private void reload() {
    load()
        .onFailure(cause -> LOG.debug("trees not read: {}", KintsugiException.from(cause).text()));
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

  /// Whether something that was done to its keys may not have reached each of its origins.
  public boolean mayHaveDeeds(Tree tree) {
    return tree.writes() || withDeeds.contains(tree.name());
  }

  private List<Tree> changing() {
    return trees.values().stream()
        .filter(tree -> mayHaveDeeds(tree) || tree.cared().mends())
        .toList();
  }

  /// No such trees are made any more; there may be some that were made before.
  private void warn() {
    var now = TreeOverlapValidator.told(changing());
    now.stream().filter(text -> !overlaps.contains(text)).forEach(text -> LOG.warn("{}", text));
    overlaps = now;
  }

  /// One that is not known may have been made by somebody else just now.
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
                      FailureCode.NOT_FOUND, "no federated bucket " + name, "what", "bucket"))
              : Future.succeededFuture(found);
        });
  }

  /// As far as they are known.
  public List<Tree> known() {
    return List.copyOf(trees.values());
  }

  public Future<Trees> list() {
    return (known ? Future.<Void>succeededFuture() : load())
        .map(_ -> new Trees(List.copyOf(trees.values())));
  }

  public Future<Tree> put(PutTree request) {
    // One after the other, whatever their names: they are compared.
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
            // It may have some: the catalog says it when it is asked next.
            withDeeds.add(tree.name());
          }
          env.bus().publish(TreeContract.TREE_CHANGED, new TreeChanged(tree.name()));
          LOG.info("tree={} sources={}", tree.name(), tree.sources());
          return tree;
        });
  }

  private String root(String originId) {
    var state = origins.state(originId);
    return state == null ? originId : state.path();
  }

  /// A folder that is not there is a slip, or on a disk that is not mounted. Of one that the tree
  /// has already, and of one whose origin is silent, its listings will tell.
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
                    wrong.put(field, why.text() + " If it is to be new, make it first");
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
          LOG.info("tree={} forgotten", name);
          return done;
        });
  }
}
