package io.kintsugi.storage.origin;

import io.kintsugi.common.verticle.FeatureVerticle;
import io.kintsugi.common.verticle.FeatureVerticle.NoSettings;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.storage.origin.shard.CachedStripeReader;
import io.vertx.core.Future;

/// Passes requests to the node's [CachedStripeReader]. Every event loop has an instance, so that a
/// request changes threads only to be read.
final class CachedStripeHost extends FeatureVerticle<NoSettings> {
  private final CachedStripeReader reader;

  CachedStripeHost(CachedStripeReader reader) {
    this.reader = reader;
  }

  @Override
  public Future<?> start() {
    var env = createEnvironment();
    env.bus()
        .handle(OriginContract.READ_CACHED_STRIPE, request -> reader.read(env, context, request));
    return env.bus().registered();
  }
}
