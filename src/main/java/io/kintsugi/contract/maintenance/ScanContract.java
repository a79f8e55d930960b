package io.kintsugi.contract.maintenance;

import io.kintsugi.contract.catalog.CatalogScanContract.Issue;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.DescribedObject;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.model.scan.ScanMode;
import io.kintsugi.contract.model.scan.ScanSelection;
import io.kintsugi.contract.model.scan.ScanState;
import io.kintsugi.contract.model.scan.ScanStrategy;
import io.kintsugi.contract.model.task.SubsystemStatus;
import io.kintsugi.contract.origin.DeviceCheck;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Event-bus API of the scan service, which verifies stored shards against the catalog.
///
/// Calls that take a scan id fail with NOT_FOUND if it is unknown. Pause, resume and cancel are
/// idempotent, and fail with CONFLICT if the scan has already ended in a different state.
public final class ScanContract {
  /// Published for each issue that a scan finds.
  public static final Topic<IssueFound> ISSUE_FOUND =
      new Topic<>("scan.event.issue-found.v1", IssueFound.class);

  /// Published in batches for the objects that scans check. Quick scans of whole packs do not
  /// enumerate objects and publish none.
  public static final Topic<ObjectsDiscovered> OBJECTS_DISCOVERED =
      new Topic<>("scan.event.objects-discovered.v1", ObjectsDiscovered.class);

  public static final Topic<ScanEnded> SCAN_ENDED =
      new Topic<>("scan.event.scan-ended.v1", ScanEnded.class);

  /// Creates a scan; not idempotent. Fails with INVALID_REQUEST for a bad parameter or an unknown
  /// target, and with NOT_FOUND for an unknown bucket.
  public static final RpcMethod<StartScan, ScanStarted> START_SCAN =
      new RpcMethod<>("scan.call.start-scan.v1", StartScan.class, ScanStarted.class).singleton();

  public static final RpcMethod<ScanId, ScanStatus> GET_SCAN =
      new RpcMethod<>("scan.call.get-scan.v1", ScanId.class, ScanStatus.class).singleton();
  public static final RpcMethod<ListScans, ScanList> LIST_SCANS =
      new RpcMethod<>("scan.call.list-scans.v1", ListScans.class, ScanList.class).singleton();
  public static final RpcMethod<ScanId, ScanStatus> PAUSE_SCAN =
      new RpcMethod<>("scan.call.pause-scan.v1", ScanId.class, ScanStatus.class).singleton();
  public static final RpcMethod<ScanId, ScanStatus> RESUME_SCAN =
      new RpcMethod<>("scan.call.resume-scan.v1", ScanId.class, ScanStatus.class).singleton();
  public static final RpcMethod<ScanId, ScanStatus> CANCEL_SCAN =
      new RpcMethod<>("scan.call.cancel-scan.v1", ScanId.class, ScanStatus.class).singleton();
  public static final RpcMethod<SubsystemStatus.GetStatus, SubsystemStatus> STATUS =
      new RpcMethod<>(
          "scan.call.status.v1", SubsystemStatus.GetStatus.class, SubsystemStatus.class);

  /// Fails with UNAVAILABLE until the ages have been computed.
  public static final RpcMethod<SubsystemStatus.GetStatus, VerificationStatus>
      GET_VERIFICATION_STATUS =
          new RpcMethod<>(
                  "scan.call.get-verification-status.v1",
                  SubsystemStatus.GetStatus.class,
                  VerificationStatus.class)
              .singleton();

  /// Sent by an origin before it reads for a scan task. Responds when the bandwidth limit allows
  /// the read, and fails with CANCELLED if the task is no longer running.
  public static final RpcMethod<AcquireScanBandwidth, EmptyResponse> ACQUIRE_SCAN_BANDWIDTH =
      new RpcMethod<>(
              "scan.call.acquire-scan-bandwidth.v1",
              AcquireScanBandwidth.class,
              EmptyResponse.class,
              600_000)
          .singleton();

  public record AcquireScanBandwidth(long scanTaskId, long bytes) {}

  /// How well the maximum verification ages are met. A ratio above 1 means that they are not.
  ///
  /// @param ageRatio the highest verification age of any bucket, relative to its maximum
  /// @param bandwidthRatio the read rate that the maximum ages require, relative to what the
  ///   bandwidth limit and the scan windows allow; 0 without a limit
  /// @param remoteOldest the earliest time at which a shard on a remote origin was last written or
  ///   read in full; null if there is none
  public record VerificationStatus(
      double ageRatio, double bandwidthRatio, @Nullable Instant remoteOldest) {}

  /// A batch of checked objects.
  ///
  /// @param omitted objects since the previous batch that did not fit into the event buffer
  public record ObjectsDiscovered(List<DescribedObject> objects, long omitted) {
    public ObjectsDiscovered {
      objects = List.copyOf(objects);
    }
  }

  public record IssueFound(String scanId, Issue issue) {}

  public record ScanEnded(String scanId, ScanState status, Progress progress) {}

  /// Parameters of an on-demand scan.
  ///
  /// @param mode null for the policy's default
  /// @param buckets the buckets to scan, or empty for all
  /// @param maxObjects the maximum number of objects to scan, or null for no limit
  /// @param selection the parameters of the strategies other than Full, which take no scope
  public record StartScan(
      ScanStrategy strategy,
      @Nullable ScanMode mode,
      List<String> buckets,
      boolean includeSystemObjects,
      @Nullable Long maxObjects,
      Priority priority,
      ScanSelection selection) {
    public StartScan {
      buckets = List.copyOf(buckets);
    }

    public StartScan(
        ScanStrategy strategy,
        @Nullable ScanMode mode,
        List<String> buckets,
        boolean includeSystemObjects,
        @Nullable Long maxObjects,
        Priority priority) {
      this(strategy, mode, buckets, includeSystemObjects, maxObjects, priority, ScanSelection.NONE);
    }
  }

  /// A new scan.
  ///
  /// @param measured true if the estimate rests on measured rates instead of assumed ones
  public record ScanStarted(
      String scanId,
      ScanState status,
      long estimatedMillis,
      long estimatedObjects,
      boolean measured) {}

  public record ScanId(String scanId) {}

  /// State and progress of a scan.
  ///
  /// @param wholeStore whether the scan covers every bucket in full
  /// @param reason why the scan failed, or what it is waiting for
  /// @param unreachableOrigins origins that hold shards the scan could not verify
  /// @param devices the latest checks of the origins; null or empty until the first has finished
  public record ScanStatus(
      String scanId,
      ScanStrategy strategy,
      boolean wholeStore,
      ScanMode mode,
      Priority priority,
      ScanState status,
      Progress progress,
      Instant created,
      @Nullable Instant ended,
      @Nullable String reason,
      List<String> unreachableOrigins,
      @Nullable List<DeviceCheck> devices) {
    public ScanStatus {
      devices = devices == null ? null : List.copyOf(devices);
      unreachableOrigins = List.copyOf(unreachableOrigins);
    }

    /// Returns whether the scan finished and verified every shard in scope. Only then does a result
    /// without issues mean that the data is intact.
    public boolean complete() {
      return status == ScanState.COMPLETED && progress.unreachableShards() == 0;
    }
  }

  /// Progress counters of a scan.
  ///
  /// @param objectsScanned object versions checked so far
  /// @param bytesScanned logical size of the data checked so far
  /// @param physicalBytes bytes read from origins
  /// @param completionPercentage 0 to 100; 100 only when completed
  /// @param scanRateOps objects per second
  /// @param scanRateBps logical bytes per second
  /// @param remainingMillis estimated time left, or null if unknown
  public record Progress(
      long objectsScanned,
      long objectsTotal,
      long bytesScanned,
      long physicalBytes,
      long issuesDetected,
      double completionPercentage,
      double scanRateOps,
      double scanRateBps,
      long elapsedMillis,
      @Nullable Long remainingMillis,
      long unreachableShards) {}

  public record ListScans(@Nullable ScanState status, @Nullable String after, int max) {}

  public record ScanList(List<ScanStatus> scans, @Nullable String nextAfter) {
    public ScanList {
      scans = List.copyOf(scans);
    }
  }

  private ScanContract() {}
}
