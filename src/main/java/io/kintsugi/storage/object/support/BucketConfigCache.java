package io.kintsugi.storage.object.support;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.kintsugi.common.placement.StorageClassCache;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.GetBucket;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// Caches bucket settings for one second. Stale entries are safe, because the commit checks the
/// bucket again.
public final class BucketConfigCache {
  private static final Duration TTL = Duration.ofSeconds(1);
  private static final int MAX_ENTRIES = 1_000;

  private final MessageBus bus;
  private final Cache<String, Bucket> cache;
  private final StorageClassCache classes;

  public BucketConfigCache(RuntimeEnvironment env) {
    bus = env.bus();
    cache =
        Caffeine.newBuilder()
            .ticker(env::nanos)
            .executor(Runnable::run)
            .expireAfterWrite(TTL)
            .maximumSize(MAX_ENTRIES)
            .build();
    classes = new StorageClassCache(env);
    bus.subscribe(CatalogContract.LAYOUT_CHANGED, bucket -> cache.invalidate(bucket.name()));
  }

  public Future<StorageClasses> storageClasses() {
    return classes.get();
  }

  /// Returns the bucket with the class and the layout in which data belongs.
  ///
  /// @param assignedClass null for data that follows its bucket
  public Future<Bucket> getInClass(String name, @Nullable String assignedClass) {
    var bucket = get(name);
    return classes.get().compose(all -> bucket.map(found -> all.apply(assignedClass, found)));
  }

  public Future<Bucket> get(String name) {
    var cached = cache.getIfPresent(name);
    return cached != null
        ? Future.succeededFuture(cached)
        : bus.request(CatalogContract.GET_BUCKET, new GetBucket(name))
            .onSuccess(bucket -> cache.put(name, bucket));
  }
}
