package io.kintsugi.scan.task;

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
  private static final long KEPT_NANOS = Duration.ofSeconds(1).toNanos();

  private final RuntimeEnvironment env;
  private @Nullable Future<Instant> last;
  private long askedNanos;

  public CommitWatermarkCache(RuntimeEnvironment env) {
    this.env = env;
  }

  Future<Instant> get() {
    var known = last;
    if (known != null && !known.failed() && env.nanos() - askedNanos < KEPT_NANOS) {
      return known;
    }
    askedNanos = env.nanos();
    var asked =
        env.bus().request(CatalogScanContract.GET_HORIZON, new GetHorizon()).map(Horizon::at);
    last = asked;
    return asked;
  }
}
