package io.kintsugi.contract.origin;

import java.util.Objects;

/// The [TrafficLimits] that are in effect for an origin. 0 means no limit.
public record TrafficBudget(long bytesPerSecond, long monthlyRequests, long monthlyDownloadBytes) {
  public static final TrafficBudget NONE = new TrafficBudget(0, 0, 0);

  private static final long REMOTE_BYTES_PER_SECOND = 20_000_000;
  private static final long REMOTE_DOWNLOAD_BYTES = 50_000_000_000L;
  private static final long BILLED_REQUESTS = 20_000;

  /// The work on a file origin is limited by its trees instead.
  public static TrafficBudget of(OriginDefinition origin) {
    if (origin.holdsFiles()) {
      return NONE;
    }
    var limits = origin.limitsOrDefault();
    boolean remote = origin.remote();
    return new TrafficBudget(
        Objects.requireNonNullElse(limits.bytesPerSecond(), remote ? REMOTE_BYTES_PER_SECOND : 0),
        Objects.requireNonNullElse(
            limits.monthlyRequests(), origin.billsRequests() ? BILLED_REQUESTS : 0),
        Objects.requireNonNullElse(
            limits.monthlyDownloadBytes(), remote ? REMOTE_DOWNLOAD_BYTES : 0));
  }

  /// Returns the share of the requests or of the bytes, whichever is higher; 0 without a limit.
  public double usedRatio(long requests, long downloadedBytes) {
    return Math.max(
        monthlyRequests == 0 ? 0 : (double) requests / monthlyRequests,
        monthlyDownloadBytes == 0 ? 0 : (double) downloadedBytes / monthlyDownloadBytes);
  }
}
