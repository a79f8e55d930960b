package io.kintsugi.object.support;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.GetBucket;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.util.HashMap;
import java.util.Map;

/// Caches bucket settings for one second. Stale entries are safe, because the commit checks the
/// bucket again.
public final class BucketConfigCache {
  private static final long TTL_NANOS = 1_000_000_000;
  private static final int MAX_ENTRIES = 1_000;

  private final RuntimeEnvironment env;
  private final Map<String, Cached> cached = new HashMap<>();

  private record Cached(Bucket bucket, long requestedNanos) {}

  public BucketConfigCache(RuntimeEnvironment env) {
    this.env = env;
  }

  public Future<Bucket> get(String name) {
    long nowNanos = env.nanos();
    var entry = cached.get(name);
    if (entry != null && nowNanos - entry.requestedNanos() < TTL_NANOS) {
      return Future.succeededFuture(entry.bucket());
    }
    return env.bus()
        .request(CatalogContract.GET_BUCKET, new GetBucket(name))
        .onSuccess(bucket -> put(new Cached(bucket, nowNanos)))
        .onFailure(_ -> cached.remove(name));
  }

  private void put(Cached entry) {
    if (cached.size() >= MAX_ENTRIES) {
      cached.clear();
    }
    cached.put(entry.bucket().name(), entry);
  }
}
