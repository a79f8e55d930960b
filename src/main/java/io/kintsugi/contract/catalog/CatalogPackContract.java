package io.kintsugi.contract.catalog;

import io.kintsugi.contract.catalog.CatalogScanContract.ShardRows;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.bus.RpcMethod;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Catalog RPCs that give the scanner the expected contents of packs.
public final class CatalogPackContract {
  public static final RpcMethod<ListPacks, PackPage> LIST_PACKS =
      new RpcMethod<>("catalog.call.list-packs.v1", ListPacks.class, PackPage.class);
  public static final RpcMethod<SummarizePacks, PackSummaries> SUMMARIZE_PACKS =
      new RpcMethod<>(
          "catalog.call.summarize-packs.v1", SummarizePacks.class, PackSummaries.class, 120_000);
  public static final RpcMethod<ListRecords, RecordRows> LIST_RECORDS =
      new RpcMethod<>("catalog.call.list-records.v1", ListRecords.class, RecordRows.class);
  public static final RpcMethod<FindShards, ShardRows> FIND_SHARDS =
      new RpcMethod<>("catalog.call.find-shards.v1", FindShards.class, ShardRows.class);
  public static final RpcMethod<RecordPacksVerified, EmptyResponse> RECORD_PACKS_VERIFIED =
      new RpcMethod<>(
          "catalog.call.record-packs-verified.v1", RecordPacksVerified.class, EmptyResponse.class);

  public record PackRef(String originId, String pack) {}

  /// Lists referenced packs, ordered by origin and name.
  ///
  /// @param originId null for all origins
  /// @param after null for the first page
  public record ListPacks(@Nullable String originId, @Nullable PackRef after, int max) {}

  /// One page of packs. `nextAfter` is null on the last page.
  public record PackPage(List<PackRef> packs, @Nullable PackRef nextAfter) {
    public PackPage {
      packs = List.copyOf(packs);
    }
  }

  /// The buckets covered by a scan. An empty list means all buckets.
  public record BucketScope(List<String> buckets, boolean includeSystem) {
    /// Has a system bucket's name but contains user data, so it is scanned as a user bucket.
    public static final String BLOCKS_BUCKET = ".blocks";

    public BucketScope {
      buckets = List.copyOf(buckets);
    }

    public boolean includes(String bucket) {
      return (buckets.isEmpty() || buckets.contains(bucket))
          && (includeSystem || !bucket.startsWith(".") || bucket.equals(BLOCKS_BUCKET));
    }
  }

  /// Summarizes the expected contents of up to 64 packs on one origin.
  public record SummarizePacks(String originId, List<String> packs, BucketScope scope) {
    public SummarizePacks {
      packs = List.copyOf(packs);
    }
  }

  /// Summaries of the requested packs that should contain shards.
  ///
  /// @param allInScope whether the scope excludes no live data
  public record PackSummaries(List<PackSummary> packs, boolean allInScope) {
    public PackSummaries {
      packs = List.copyOf(packs);
    }
  }

  /// The expected contents of one pack. If the scope excludes nothing, `incarnation`, `endBytes`
  /// and `records` include deleted shards, because packs are append-only.
  ///
  /// @param incarnation the origin's incarnation at write time; null if the shards disagree
  /// @param endBytes the end offset of the last shard, and thus the minimum file size
  /// @param records the number of shards
  /// @param objects the number of live versions whose first shard is in this pack
  /// @param bytes the total size of the live segments whose first shard is in this pack
  public record PackSummary(
      String pack,
      @Nullable String incarnation,
      long endBytes,
      long records,
      long objects,
      long bytes) {}

  /// Lists the live shards of a pack by offset.
  ///
  /// @param after the offset to continue after; -1 for the first page
  /// @param max 1 to 10,000
  public record ListRecords(String originId, String pack, long after, int max, BucketScope scope) {}

  /// One page of a pack's shards.
  ///
  /// @param nextAfter null on the last page
  /// @param allInScope whether the scope excludes no live data
  public record RecordRows(List<RecordRow> records, @Nullable Long nextAfter, boolean allInScope) {
    public RecordRows {
      records = List.copyOf(records);
    }
  }

  /// A live shard in a pack.
  ///
  /// @param incarnation the origin's incarnation at write time
  /// @param firstOfObject whether this is the first shard of a version
  /// @param segmentBytes the segment's size if this is its first shard, otherwise 0
  public record RecordRow(
      String writeId,
      int shardIndex,
      String attemptId,
      String incarnation,
      long offset,
      long sizeBytes,
      String footerSha256,
      boolean firstOfObject,
      long segmentBytes) {}

  /// Looks up at most 10,000 segments by write id. Deleted segments are omitted.
  public record FindShards(List<String> writeIds) {
    public FindShards {
      writeIds = List.copyOf(writeIds);
    }
  }

  /// Records that a scan checked every live shard in these packs. Idempotent.
  ///
  /// @param depth quick, normal or deep
  public record RecordPacksVerified(String originId, List<String> packs, String depth, Instant at) {
    public RecordPacksVerified {
      packs = List.copyOf(packs);
    }
  }

  private CatalogPackContract() {}
}
