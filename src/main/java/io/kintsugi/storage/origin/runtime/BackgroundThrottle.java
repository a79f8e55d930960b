package io.kintsugi.storage.origin.runtime;

import io.kintsugi.contract.maintenance.ScanContract;
import io.kintsugi.contract.maintenance.ScanContract.AcquireScanBandwidth;
import io.kintsugi.contract.metadata.RuntimeSettingsContract;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.GetPolicies;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.HealPolicy;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.Policies;
import io.kintsugi.core.ByteRateLimiter;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.util.function.LongFunction;
import org.jspecify.annotations.Nullable;

/// Applies the operator's limits to the background I/O of one origin. Confined to its context.
///
/// All scans and heals share the heal policy's rate, if it is set, and the origin's own limit,
/// which its [TrafficMeter] holds. Reads for a scan also wait for the scan service, which holds the
/// bandwidth limit of all origins together. These are plain caps: it is the device's scheduler that
/// makes background work yield to clients.
public final class BackgroundThrottle {
  private static final long BYTES_PER_MEGABYTE = 1_000_000;

  /// Accounts for the fixed cost of an I/O operation.
  private static final long MIN_COST_BYTES = 65_536;

  /// Smaller reads are added up, so that a scan of headers does not send a request for each. They
  /// wait for the latest request instead.
  private static final long MIN_SCAN_REQUEST_BYTES = 65_536;

  private final RuntimeEnvironment env;
  private final ByteRateLimiter limiter;
  private final TrafficMeter traffic;
  private @Nullable HealPolicy policy;
  private boolean loadingPolicy;
  private long unreportedScanBytes;
  private Future<?> lastScanRequest = Future.succeededFuture();

  public BackgroundThrottle(RuntimeEnvironment env, TrafficMeter traffic) {
    this.traffic = traffic;
    this.env = env;
    limiter = new ByteRateLimiter(env, this::bytesPerSecond);
  }

  public void start() {
    env.bus().subscribe(RuntimeSettingsContract.POLICIES_CHANGED, this::applyPolicies);
  }

  /// Completes when the caller may transfer this many bytes to or from the origin. Never fails.
  public Future<Void> acquire(long bytes, boolean download) {
    loadPolicyIfUnknown();
    return Future.all(
            limiter.acquire(Math.max(bytes, MIN_COST_BYTES)), traffic.acquire(bytes, download))
        .mapEmpty();
  }

  /// Returns the function that a verification calls with the size of each read. Its result
  /// completes when the read may start, and fails if the scan task has ended.
  ///
  /// @param scanTaskId the scan task whose bandwidth limit applies, or null for none
  /// @param throttled whether the heal policy's rate and the origin's limit apply
  public LongFunction<Future<Void>> readPermits(@Nullable Long scanTaskId, boolean throttled) {
    return bytes -> {
      traffic.recordOperation(bytes, 0);
      return Future.all(
              scanTaskId == null ? Future.succeededFuture() : acquireForScan(scanTaskId, bytes),
              throttled ? acquire(bytes, true) : Future.succeededFuture())
          .mapEmpty();
    };
  }

  private Future<?> acquireForScan(long scanTaskId, long bytes) {
    unreportedScanBytes += bytes;
    if (unreportedScanBytes < MIN_SCAN_REQUEST_BYTES) {
      return lastScanRequest.otherwiseEmpty();
    }
    var request = new AcquireScanBandwidth(scanTaskId, unreportedScanBytes);
    unreportedScanBytes = 0;
    // A lost message must neither fail the shard's check nor count as a timeout of the origin.
    lastScanRequest =
        env.bus()
            .request(ScanContract.ACQUIRE_SCAN_BANDWIDTH, request)
            .recover(cause ->
                KintsugiException.from(cause).is(FailureCode.TIMEOUT)
                    ? Future.succeededFuture()
                    : Future.failedFuture(cause));
    return lastScanRequest;
  }

  /// Returns whether repairs compete with clients instead of yielding to them.
  boolean favorsRepairs() {
    return policy != null && policy.favorRepairs();
  }

  private long bytesPerSecond() {
    var limitMbps = policy == null ? null : policy.throttleMbps();
    return limitMbps == null ? 0 : limitMbps * BYTES_PER_MEGABYTE;
  }

  /// An origin that is added to a running node has missed the publication of the policies.
  private void loadPolicyIfUnknown() {
    if (policy == null && !loadingPolicy) {
      loadingPolicy = true;
      env.bus()
          .request(RuntimeSettingsContract.GET_POLICIES, new GetPolicies())
          .onComplete(loaded -> {
            loadingPolicy = false;
            if (loaded.succeeded() && policy == null) {
              applyPolicies(loaded.result());
            }
          });
    }
  }

  private void applyPolicies(Policies policies) {
    policy = policies.heal();
  }
}
