package io.kintsugi.contract.catalog;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.model.scan.IssueType;
import io.kintsugi.contract.model.scan.ScanState;
import io.kintsugi.contract.model.scan.Severity;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.core.bus.RpcMethod;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Catalog RPCs that store scans with their checkpoints and issues, and list the shards a scan
/// should find on the origins. Requests for an unknown scan fail with NOT_FOUND (`what=scan`).
public final class CatalogScanContract {
  public static final RpcMethod<CreateScan, ScanRow> CREATE_SCAN =
      new RpcMethod<>("catalog.call.create-scan.v1", CreateScan.class, ScanRow.class);
  public static final RpcMethod<SaveScan, ScanRow> SAVE_SCAN =
      new RpcMethod<>("catalog.call.save-scan.v1", SaveScan.class, ScanRow.class);
  public static final RpcMethod<FindScan, ScanRow> FIND_SCAN =
      new RpcMethod<>("catalog.call.find-scan.v1", FindScan.class, ScanRow.class);
  public static final RpcMethod<ListScans, ScanRows> LIST_SCANS =
      new RpcMethod<>("catalog.call.list-scans.v1", ListScans.class, ScanRows.class);
  public static final RpcMethod<ListIssues, IssuePage> LIST_ISSUES =
      new RpcMethod<>("catalog.call.list-issues.v1", ListIssues.class, IssuePage.class);
  public static final RpcMethod<ListPartitions, PartitionList> LIST_PARTITIONS =
      new RpcMethod<>("catalog.call.list-partitions.v1", ListPartitions.class, PartitionList.class);
  public static final RpcMethod<GetHorizon, Horizon> GET_HORIZON =
      new RpcMethod<>("catalog.call.get-horizon.v1", GetHorizon.class, Horizon.class);
  public static final RpcMethod<ListShards, ShardRows> LIST_SHARDS =
      new RpcMethod<>("catalog.call.list-shards.v1", ListShards.class, ShardRows.class);
  public static final RpcMethod<RecordVerified, EmptyResponse> RECORD_VERIFIED =
      new RpcMethod<>("catalog.call.record-verified.v2", RecordVerified.class, EmptyResponse.class);
  public static final RpcMethod<RecordOrphanCandidates, ConfirmedOrphans> RECORD_ORPHAN_CANDIDATES =
      new RpcMethod<>(
          "catalog.call.record-orphan-candidates.v1",
          RecordOrphanCandidates.class,
          ConfirmedOrphans.class);

  /// Creates a scan. Not idempotent. The definition is opaque to the catalog.
  public record CreateScan(String definitionJson, Priority priority) {}

  /// A stored scan.
  ///
  /// @param scanId `scan-<n>`
  /// @param stateJson the checkpoint and progress, opaque to the catalog; null until first saved
  public record ScanRow(
      String scanId,
      String definitionJson,
      Priority priority,
      ScanState status,
      @Nullable String stateJson,
      Instant created,
      @Nullable Instant ended,
      long version) {}

  /// Saves the checkpoint and new issues in one transaction. Idempotent. Fails with CONFLICT unless
  /// the scan still has `version`. Issues are unique by scan, type, object version and segment.
  public record SaveScan(
      String scanId, long version, ScanState status, String stateJson, List<Issue> newIssues) {
    public SaveScan {
      newIssues = List.copyOf(newIssues);
    }
  }

  public record FindScan(String scanId) {}

  /// Lists all scans newest first, or only the active ones oldest first.
  public record ListScans(boolean activeOnly, @Nullable String after, int max) {}

  public record ScanRows(List<ScanRow> scans, @Nullable String nextAfter) {
    public ScanRows {
      scans = List.copyOf(scans);
    }
  }

  public record Issue(
      IssueType type,
      Severity severity,
      String bucket,
      String object,
      @Nullable String versionId,
      @Nullable String writeId,
      String description,
      Instant detected) {}

  /// Lists the issues of a scan, continuing after the issue number `after`.
  public record ListIssues(String scanId, long after, int max) {}

  /// One page of issues.
  ///
  /// @param bySeverity totals for the entire scan: low, medium, high, critical
  public record IssuePage(List<Issue> issues, @Nullable Long nextAfter, List<Long> bySeverity) {
    public IssuePage {
      issues = List.copyOf(issues);
      bySeverity = List.copyOf(bySeverity);
    }
  }

  public record ListPartitions() {}

  /// The partitions that contain shard files of live segments.
  ///
  /// @param partitions three hex digits each, ascending
  /// @param objects live versions in the entire store; an estimate above 200,000
  /// @param bytes the stored size of all shards, estimated likewise
  /// @param logicalBytes the size without parity, against which a full scan measures its progress
  public record PartitionList(
      List<String> partitions, long objects, long bytes, long logicalBytes) {
    public PartitionList {
      partitions = List.copyOf(partitions);
    }
  }

  public record GetHorizon() {}

  /// A time such that every later query sees all segments created up to it.
  public record Horizon(Instant at) {}

  /// Lists the live segments of a partition by write id, including those of open multipart uploads.
  ///
  /// @param afterWriteId null for the first page
  public record ListShards(String partition, @Nullable String afterWriteId, int max) {}

  public record ShardRows(List<SegmentRow> segments, @Nullable String nextAfter) {
    public ShardRows {
      segments = List.copyOf(segments);
    }
  }

  /// A live segment and an object or upload that uses it.
  ///
  /// @param created when its version or part was committed
  /// @param names the number of live versions that use it, or null unless there are several
  public record SegmentRow(
      String bucket,
      String bucketClass,
      String key,
      @Nullable String versionId,
      int segmentsInVersion,
      Segment segment,
      Instant created,
      @Nullable Integer names) {
    public int countNames() {
      return names == null ? 1 : names;
    }
  }

  /// Records that a scan checked an entire partition on these origins. Idempotent.
  ///
  /// @param depth quick, normal or deep
  /// @param at the [Horizon] of the segments that were checked
  public record RecordVerified(String partition, List<String> originIds, String depth, Instant at) {
    public RecordVerified {
      originIds = List.copyOf(originIds);
    }
  }

  /// Reports up to 10,000 files on an origin for which a scan found no catalog entry.
  public record RecordOrphanCandidates(String originId, String partition, List<String> names) {
    public RecordOrphanCandidates {
      names = List.copyOf(names);
    }
  }

  /// The reported files that are orphans: no segment, live or deleted, references them, their
  /// session can no longer commit them, and they were first seen more than the grace period ago.
  public record ConfirmedOrphans(List<String> names) {
    public ConfirmedOrphans {
      names = List.copyOf(names);
    }
  }

  private CatalogScanContract() {}
}
