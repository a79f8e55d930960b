package io.kintsugi.contract.metadata;

import io.kintsugi.contract.analytics.AnalyticsContract.MetricCursor;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Bus API for backing up and restoring settings, alerts and metrics, and for copying and rotating
/// the cluster key.
public final class BackupContract {
  /// The maximum size of one part of a backup file.
  public static final int MAX_BACKUP_BYTES = 16 << 20;

  private static final long TIMEOUT_MILLIS = 55_000;

  /// Tells features to drop what they have cached from the restored tables.
  public static final Topic<BackupSummary> BACKUP_RESTORED =
      new Topic<>("backup.event.backup-restored.v1", BackupSummary.class);

  /// Reads all tables from one database snapshot, or the policies of further buckets.
  public static final RpcMethod<CreateBackup, BackupFile> CREATE_BACKUP =
      new RpcMethod<>(
          "backup.call.create-backup.v1", CreateBackup.class, BackupFile.class, TIMEOUT_MILLIS);

  /// Returns the next part of the user metrics. The parts precede the main one in a backup file.
  /// Fails with UNAVAILABLE if analytics is down.
  public static final RpcMethod<MetricCursor, MetricsPart> BACK_UP_METRICS =
      new RpcMethod<>(
          "backup.call.back-up-metrics.v1", MetricCursor.class, MetricsPart.class, TIMEOUT_MILLIS);

  public static final RpcMethod<GetClusterKeyState, ClusterKeyState> GET_CLUSTER_KEY_STATE =
      new RpcMethod<>(
          "backup.call.get-cluster-key-state.v1", GetClusterKeyState.class, ClusterKeyState.class);

  /// Creates the next cluster key, unless one waits for its confirmation already.
  public static final RpcMethod<RotateClusterKey, ClusterKeyState> ROTATE_CLUSTER_KEY =
      new RpcMethod<>(
          "backup.call.rotate-cluster-key.v1",
          RotateClusterKey.class,
          ClusterKeyState.class,
          TIMEOUT_MILLIS);

  /// Starts to rewrite what the earlier key generations protect. Idempotent.
  public static final RpcMethod<RetireKeys, ClusterKeyState> RETIRE_KEYS =
      new RpcMethod<>(
          "backup.call.retire-keys.v1", RetireKeys.class, ClusterKeyState.class, TIMEOUT_MILLIS);

  public static final RpcMethod<GetRetirement, Retirement> GET_RETIREMENT =
      new RpcMethod<>("backup.call.get-retirement.v1", GetRetirement.class, Retirement.class, 2_000)
          .singleton();

  /// Ends a rotation if the copy is of its new key. Idempotent. Fails with CONFLICT if the copy is
  /// of another key.
  public static final RpcMethod<ConfirmKeyCopy, ClusterKeyState> CONFIRM_KEY_COPY =
      new RpcMethod<>(
          "backup.call.confirm-key-copy.v1",
          ConfirmKeyCopy.class,
          ClusterKeyState.class,
          TIMEOUT_MILLIS);

  /// Restores one part: its tables in one transaction, and then the settings of the catalog one by
  /// one. Idempotent. Fails without changing anything with INVALID_REQUEST if the file is damaged,
  /// and with CONFLICT if it is from another cluster or a newer version, or for a risk.
  public static final RpcMethod<RestoreBackup, RestoreReport> RESTORE_BACKUP =
      new RpcMethod<>(
          "backup.call.restore-backup.v1",
          RestoreBackup.class,
          RestoreReport.class,
          TIMEOUT_MILLIS);

  /// Requests a part of a backup.
  ///
  /// @param cursor empty for the main part, or the `next` of the previous part
  public record CreateBackup(String cursor) {}

  /// A backup and its description.
  ///
  /// @param content ASCII text, encrypted with the cluster key
  /// @param next the first bucket whose policies did not fit, or null
  public record BackupFile(BackupSummary summary, String content, @Nullable String next) {}

  /// A part of a backup that holds user metrics.
  ///
  /// @param content empty if there are no samples at this position
  /// @param next null after the last part
  public record MetricsPart(long samples, String content, @Nullable MetricCursor next) {}

  public record GetClusterKeyState() {}

  /// Describes the cluster key without revealing it.
  ///
  /// @param keyId eight hexadecimal digits
  /// @param file where `node` keeps the key
  /// @param pending the next key, while a rotation waits for its confirmation
  /// @param oldGenerations the key generations that no longer protect new data
  /// @param outdatedOrigins those that a former cluster key may still open
  /// @param retirement null unless the old generations are being retired
  public record ClusterKeyState(
      String keyId,
      String node,
      String file,
      boolean copyConfirmed,
      @Nullable PendingKey pending,
      int oldGenerations,
      List<String> outdatedOrigins,
      @Nullable Retirement retirement) {
    public ClusterKeyState {
      outdatedOrigins = List.copyOf(outdatedOrigins);
    }
  }

  public record PendingKey(String keyId, String file) {}

  public record RotateClusterKey() {}

  public record RetireKeys() {}

  public record GetRetirement() {}

  /// The progress of the rewrite, as of its last pass.
  ///
  /// @param totalSegments the most that were found since the task started on this node
  /// @param waitingFor what is left to do, in words
  public record Retirement(long remainingSegments, long totalSegments, String waitingFor) {}

  /// Records that a copy of the cluster key exists.
  ///
  /// @param keyId that of the copy, or null if it was not checked
  public record ConfirmKeyCopy(@Nullable String keyId) {}

  /// Requests a restore.
  ///
  /// @param dryRun whether to roll the transaction back
  /// @param disableExpiry whether expiry rules that cover existing objects return disabled, and
  ///   longer history periods stay. Otherwise these need the risk `object-expiry` to be accepted
  /// @param keepRestrictions whether what would widen access stays as it is. Otherwise it needs the
  ///   risk `wider-access` to be accepted
  /// @param review that of the dry run whose list the caller has seen, or null
  /// @param caller the user who restores, and must not be locked out as the last administrator
  public record RestoreBackup(
      String content,
      boolean dryRun,
      boolean disableExpiry,
      boolean keepRestrictions,
      @Nullable String review,
      String caller,
      AcceptedRisks accepted) {}

  /// Describes a backup, or the rows that a restore has written.
  ///
  /// @param skippedSchemas schemas that were left out because their feature is not available
  public record BackupSummary(
      Instant createdAt, List<TableRows> tables, List<String> skippedSchemas) {
    public BackupSummary {
      tables = List.copyOf(tables);
      skippedSchemas = List.copyOf(skippedSchemas);
    }
  }

  /// What a restore has done with one part of a backup, or would do.
  ///
  /// @param changedPolicies the policies that a restore changes, such as `retention/photos`
  /// @param refusals the risks for which a dry run found that the restore would be refused
  /// @param review a digest of the differences that widen access
  /// @param page null for a part with metrics, or from a release that did not record it
  public record RestoreReport(
      BackupSummary summary,
      List<BackupDifference> differences,
      List<String> changedPolicies,
      List<String> warnings,
      List<Refusal> refusals,
      String review,
      @Nullable BackupPage page) {
    public RestoreReport {
      differences = List.copyOf(differences);
      changedPolicies = List.copyOf(changedPolicies);
      warnings = List.copyOf(warnings);
      refusals = List.copyOf(refusals);
    }

    public RestoreReport withSummary(BackupSummary value) {
      return new RestoreReport(
          value, differences, changedPolicies, warnings, refusals, review, page);
    }
  }

  public record Refusal(Risk risk, String consequence) {}

  /// The range of bucket names that one part of a backup covers.
  ///
  /// @param first empty for the main part
  /// @param next the `first` of the following page, or null for the last one
  public record BackupPage(String first, @Nullable String next) {}

  /// The number of rows that were read from or written to a table, named `schema.table`.
  public record TableRows(String table, long rows) {}

  private BackupContract() {}
}
