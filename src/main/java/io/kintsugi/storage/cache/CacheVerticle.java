package io.kintsugi.storage.cache;

import io.kintsugi.common.verticle.FeatureVerticle;
import io.kintsugi.contract.object.CacheContract;
import io.vertx.core.Future;
import io.vertx.core.WorkerExecutor;
import org.jspecify.annotations.Nullable;

/// Runs the offline cache and serves [CacheContract].
public final class CacheVerticle extends FeatureVerticle<CacheSettings> {
  /// The cache has its own pool, so a hung disk blocks only these threads.
  private static final int THREADS = 2;

  private @Nullable WorkerExecutor diskExecutor;

  @Override
  public Future<?> start() {
    var env = createEnvironment();
    var executor = vertx.createSharedWorkerExecutor("cache", THREADS);
    diskExecutor = executor;
    var cache =
        new OfflineCache(env, settings(), new CacheDirectory(settings().directory()), executor);
    var bus = env.bus();
    return cache
        .start()
        .compose(_ -> {
          bus.handle(
              CacheContract.CHECK_ADMISSION,
              request -> Future.succeededFuture(cache.checkAdmission(request)));
          bus.handle(CacheContract.STORE_COPY, cache::store);
          bus.handle(CacheContract.READ_COPY, cache::read);
          bus.handle(CacheContract.GET_CACHE, _ -> Future.succeededFuture(cache.view()));
          onReload(cache::reconfigure);
          return bus.registered();
        });
  }

  @Override
  public Future<?> stop() {
    return diskExecutor == null ? Future.succeededFuture() : diskExecutor.close();
  }
}
