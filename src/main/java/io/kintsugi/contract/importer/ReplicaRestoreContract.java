package io.kintsugi.contract.importer;

import io.kintsugi.contract.importer.ImportContract.ImportIssue;
import io.kintsugi.contract.importer.ReplicationContract.GetSite;
import io.kintsugi.contract.importer.ReplicationContract.SiteAddress;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.retention.BucketRestoreContract;
import io.kintsugi.contract.retention.BucketRestoreContract.RestoreState;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.core.bus.RpcMethod;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The bus API with which a primary restores one bucket from its replica. A site runs one such
/// restore at a time, and remembers the latest.
public final class ReplicaRestoreContract {
  /// Returns when the replica has begun, or after a minute. Fails with the replica's refusal.
  public static final RpcMethod<StartReplicaRestore, LatestRestore> START_REPLICA_RESTORE =
      new RpcMethod<>(
              "import.call.start-replica-restore.v1",
              StartReplicaRestore.class,
              LatestRestore.class,
              120_000)
          .singleton();

  public static final RpcMethod<GetSite, LatestRestore> GET_REPLICA_RESTORE =
      new RpcMethod<>("import.call.get-replica-restore.v1", GetSite.class, LatestRestore.class)
          .singleton();

  /// Fails with NOT_FOUND unless one is running.
  public static final RpcMethod<GetSite, LatestRestore> CANCEL_REPLICA_RESTORE =
      new RpcMethod<>("import.call.cancel-replica-restore.v1", GetSite.class, LatestRestore.class)
          .singleton();

  /// Serves the feed's call `restore`.
  public static final RpcMethod<LoanReport, WantedRestore> REPORT_LOAN =
      new RpcMethod<>("import.call.report-loan.v1", LoanReport.class, WantedRestore.class)
          .singleton();

  public static final RpcMethod<GetSite, StoredRestore> GET_SITE_RESTORE =
      new RpcMethod<>("catalog.call.get-site-restore.v1", GetSite.class, StoredRestore.class);

  /// Fails with CONFLICT (`what=lease`) if another node has taken over.
  public static final RpcMethod<SaveSiteRestore, EmptyResponse> SAVE_SITE_RESTORE =
      new RpcMethod<>(
          "catalog.call.save-site-restore.v1", SaveSiteRestore.class, EmptyResponse.class);

  /// The counts that only the replica's own restore knows, and that the primary passes on.
  public static final List<String> REPLICA_COUNTS =
      List.of(
          BucketRestoreContract.ACL_REDUCED,
          BucketRestoreContract.HIDDEN,
          BucketRestoreContract.RestoreEffect.UNREADABLE.label(),
          BucketRestoreContract.LEFT_OBJECTS,
          BucketRestoreContract.LEFT_VERSIONS);

  /// What has become of a key on the primary.
  public enum KeyOutcome implements LabeledEnum {
    RESTORED,
    REMOVED,
    UNCHANGED,
    /// Created after the time, and kept.
    NEWER,
    /// Written by a client since the restore began.
    SKIPPED,
    FAILED
  }

  /// What the operator of the primary asks for.
  ///
  /// @param to null only for a deleted bucket
  /// @param replica how the primary reaches the replica's S3 port
  public record StartReplicaRestore(
      String bucket,
      @Nullable Instant to,
      boolean removeNewer,
      SiteAddress replica,
      AcceptedRisks accepted) {}

  /// A restore as the replica learns of it.
  ///
  /// @param identity that of the primary's bucket; null if it had none of this name
  /// @param unacceptedLoss a loss of data that the operator has yet to accept. The replica then
  ///   only checks the order, so that nobody is asked to accept a restore that is impossible
  public record RestoreOrder(
      String id,
      StartReplicaRestore request,
      @Nullable Long identity,
      Instant started,
      @Nullable String unacceptedLoss) {}

  /// How far the primary has copied.
  ///
  /// @param identity that of the bucket that is being written
  /// @param historyComplete whether the replica's soft delete covers the time
  /// @param to the time that the replica has returned to
  /// @param after the last key that is done; empty at first
  /// @param counts keys by the label of their [KeyOutcome], and the [#REPLICA_COUNTS]
  /// @param issues those of the first keys that have failed
  public record CopyProgress(
      long identity,
      boolean historyComplete,
      @Nullable Instant to,
      String after,
      Map<String, Long> counts,
      List<ImportIssue> issues) {
    public CopyProgress {
      counts = Map.copyOf(counts);
      issues = List.copyOf(issues);
    }

    public long count(KeyOutcome outcome) {
      return counts.getOrDefault(outcome.label(), 0L);
    }
  }

  /// A restore on the primary.
  ///
  /// @param progress null while the replica prepares
  /// @param reason why it has failed, or why it is waiting
  public record ReplicaRestore(
      RestoreOrder order,
      RestoreState state,
      @Nullable CopyProgress progress,
      @Nullable String reason) {}

  public record LatestRestore(@Nullable ReplicaRestore restore) {}

  /// A replica's part in a restore: it pauses the bucket, restores it and lets the primary read it.
  ///
  /// @param resumes whether the bucket was paused only for this
  /// @param restoreId that of the replica's own restore; null until that has begun
  public record BucketLoan(
      String orderId, String bucket, boolean resumes, @Nullable String restoreId) {}

  /// The column `site.restore`. At most one member is set.
  public record StoredRestore(@Nullable ReplicaRestore own, @Nullable BucketLoan loan) {}

  public record SaveSiteRestore(StoredRestore restore, long epoch) {}

  /// The request of the feed's call `restore`.
  ///
  /// @param orderId null if the replica knows of no order
  /// @param begun whether it has accepted the order
  /// @param offer set once its copy is restored, if the primary has no connection
  /// @param risk the label of the risk that `refusal` is about
  public record LoanReport(
      @Nullable String orderId,
      boolean begun,
      @Nullable LoanOffer offer,
      @Nullable String refusal,
      @Nullable String risk) {
    public static final LoanReport NONE = new LoanReport(null, false, null, null, null);
  }

  /// A restored copy. The invitation's key reads only that bucket.
  ///
  /// @param to the time that the replica has returned to
  /// @param counts those of the replica's own restore
  public record LoanOffer(
      String invitation, boolean historyComplete, @Nullable Instant to, Map<String, Long> counts) {
    @Override
    public String toString() {
      return "***";
    }
  }

  /// The response of `restore`.
  ///
  /// @param order null unless a restore is running
  /// @param connected whether the primary is using an offer
  public record WantedRestore(@Nullable RestoreOrder order, boolean connected) {}

  private ReplicaRestoreContract() {}
}
