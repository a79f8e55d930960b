package io.kintsugi.gateway.s3.handler;

import io.kintsugi.common.job.IdlePacer;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.tree.TreeContract;
import io.kintsugi.contract.tree.TreeContract.ListTrees;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Caches the names of trees for request routing. Regular and trees share one namespace, so a stale
/// cache can fail a request but never route it to the wrong data.
public final class TreeBucketCache {
  private static final Logger LOG = LoggerFactory.getLogger(TreeBucketCache.class);
  private static final Duration RELOAD_INTERVAL = Duration.ofSeconds(5);

  private final RuntimeEnvironment env;
  private Map<String, Instant> creationTimes = Map.of();

  public TreeBucketCache(RuntimeEnvironment env) {
    this.env = env;
    env.bus().subscribe(TreeContract.TREE_CHANGED, _ -> load());
    env.bus().subscribe(CatalogJournalContract.FENCE_CHANGED, _ -> load());
    new IdlePacer(env).every(RELOAD_INTERVAL, this::load);
    load();
  }

  /// Reloads the names. Never fails, because federation may not be deployed on this node.
  public Future<Void> load() {
    return env.bus()
        .request(TreeContract.LIST_TREES, new ListTrees())
        .map(response -> {
          creationTimes =
              response.trees().stream().collect(Collectors.toMap(Tree::name, Tree::created));
          return (Void) null;
        })
        .recover(cause -> {
          LOG.debug("Failed to list trees error={}", KintsugiException.from(cause).text());
          return Future.succeededFuture();
        });
  }

  public boolean contains(String bucket) {
    return creationTimes.containsKey(bucket);
  }

  /// Returns a mutable copy, sorted by bucket name.
  public Map<String, Instant> creationTimes() {
    return new TreeMap<>(creationTimes);
  }
}
