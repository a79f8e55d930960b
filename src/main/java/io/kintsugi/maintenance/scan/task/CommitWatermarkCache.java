package io.kintsugi.maintenance.scan.task;

import io.kintsugi.contract.catalog.CatalogScanContract;
import io.kintsugi.contract.catalog.CatalogScanContract.GetHorizon;
import io.kintsugi.contract.catalog.CatalogScanContract.Horizon;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// Caches the commit watermark for one second. Every write older than the watermark is visible to
/// later catalog listings, so a stale value is still safe for recording scan coverage.
public final class CommitWatermarkCache {
  private static final long TTL_NANOS = Duration.ofSeconds(1).toNanos();

  private final RuntimeEnvironment env;
  private @Nullable Future<Instant> cached;
  private long requestedNanos;

  public CommitWatermarkCache(RuntimeEnvironment env) {
    this.env = env;
  }

  Future<Instant> get() {
    var current = cached;
    if (current != null && !current.failed() && env.nanos() - requestedNanos < TTL_NANOS) {
      return current;
    }
    requestedNanos = env.nanos();
    var request =
        env.bus().request(CatalogScanContract.GET_HORIZON, new GetHorizon()).map(Horizon::at);
    cached = request;
    return request;
  }
}
