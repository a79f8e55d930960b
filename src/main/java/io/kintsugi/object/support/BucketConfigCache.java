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
  private static final long FRESH_NANOS = 1_000_000_000;
  private static final int CACHED_MAX = 1_000;

  private final RuntimeEnvironment env;
  private final Map<String, Cached> cached = new HashMap<>();

  private record Cached(Bucket bucket, long askedNanos) {}

  public BucketConfigCache(RuntimeEnvironment env) {
    this.env = env;
  }

  public Future<Bucket> get(String name) {
    long nowNanos = env.nanos();
    var known = cached.get(name);
    if (known != null && nowNanos - known.askedNanos() < FRESH_NANOS) {
      return Future.succeededFuture(known.bucket());
    }
    return env.bus()
        .request(CatalogContract.GET_BUCKET, new GetBucket(name))
        .onSuccess(bucket -> remember(new Cached(bucket, nowNanos)))
        .onFailure(_ -> cached.remove(name));
  }

  private void remember(Cached fresh) {
    if (cached.size() >= CACHED_MAX) {
      cached.clear();
    }
    cached.put(fresh.bucket().name(), fresh);
  }
}
