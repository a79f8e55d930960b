package io.kintsugi.contract.catalog;

import io.kintsugi.core.bus.RpcMethod;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Catalog RPC that measures what fills a bucket.
public final class PrefixUsageContract {
  /// Fails with NOT_FOUND if the bucket does not exist.
  public static final RpcMethod<MeasurePrefixes, PrefixUsagePage> MEASURE_PREFIXES =
      new RpcMethod<>(
          "catalog.call.measure-prefixes.v1", MeasurePrefixes.class, PrefixUsagePage.class);

  /// Adds up one page of the versions under `prefix`, by the folder that follows it.
  ///
  /// @param after null for the first page
  /// @param pageVersions how many versions and delete markers to read
  /// @param maxPrefixes how many of the largest folders to return
  /// @param retained whether to include what soft delete retains
  /// @param dividesShared whether data is divided among the versions that share it. The result then
  ///   depends on keys outside the prefix.
  public record MeasurePrefixes(
      String bucket,
      String prefix,
      @Nullable UsagePosition after,
      int pageVersions,
      int maxPrefixes,
      boolean retained,
      boolean dividesShared) {}

  /// The last version of a page.
  ///
  /// @param rank 0 for a current version, 1 for a noncurrent one and 2 for a retained one
  /// @param folder the sums so far of the folder that contains the key
  public record UsagePosition(String key, int rank, long seq, UsageSums folder) {}

  /// The sizes of some versions, as clients see them.
  ///
  /// @param versions without delete markers
  /// @param sharedBytes the part of the other amounts whose data further versions use too
  public record UsageSums(
      long versions,
      long currentBytes,
      long noncurrentBytes,
      long retainedBytes,
      long sharedBytes) {
    public static final UsageSums ZERO = new UsageSums(0, 0, 0, 0, 0);

    public long totalBytes() {
      return currentBytes + noncurrentBytes + retainedBytes;
    }

    public UsageSums plus(UsageSums other) {
      return new UsageSums(
          versions + other.versions,
          currentBytes + other.currentBytes,
          noncurrentBytes + other.noncurrentBytes,
          retainedBytes + other.retainedBytes,
          sharedBytes + other.sharedBytes);
    }
  }

  public record PrefixUsage(String prefix, UsageSums sums) {}

  /// One page. Its `total` and `direct` cover only its own versions.
  ///
  /// @param largest of the folders that end in this page, with their complete sums
  /// @param unfinished the folder that continues in the next page, with its sums so far
  /// @param direct the versions that are in no folder below the prefix
  public record PrefixUsagePage(
      List<PrefixUsage> largest,
      @Nullable PrefixUsage unfinished,
      UsageSums direct,
      UsageSums total,
      @Nullable UsagePosition next) {
    public PrefixUsagePage {
      largest = List.copyOf(largest);
    }
  }

  private PrefixUsageContract() {}
}
