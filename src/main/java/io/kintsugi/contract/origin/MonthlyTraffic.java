package io.kintsugi.contract.origin;

import java.time.Instant;
import java.time.YearMonth;
import java.time.ZoneOffset;

/// The traffic of one origin in one calendar month.
///
/// @param month such as `2026-03`, in UTC
/// @param requests all HTTP requests to an S3 origin; reads and writes for other kinds
/// @param backgroundRequests the estimated share of scans and repairs, which the budget limits
/// @param backgroundDownloadedBytes likewise
public record MonthlyTraffic(
    String originId,
    String month,
    long requests,
    long downloadedBytes,
    long uploadedBytes,
    long backgroundRequests,
    long backgroundDownloadedBytes) {
  /// What it takes to open a shard on S3 and to read its start and its end.
  public static final int REQUESTS_PER_SHARD = 3;

  /// What one request of a sequential read returns.
  public static final int BYTES_PER_REQUEST = 4 << 20;

  public static MonthlyTraffic none(String originId, String month) {
    return new MonthlyTraffic(originId, month, 0, 0, 0, 0, 0);
  }

  public static String monthOf(Instant time) {
    return YearMonth.from(time.atOffset(ZoneOffset.UTC)).toString();
  }

  public MonthlyTraffic plus(MonthlyTraffic other) {
    return new MonthlyTraffic(
        originId,
        month,
        requests + other.requests,
        downloadedBytes + other.downloadedBytes,
        uploadedBytes + other.uploadedBytes,
        backgroundRequests + other.backgroundRequests,
        backgroundDownloadedBytes + other.backgroundDownloadedBytes);
  }
}
