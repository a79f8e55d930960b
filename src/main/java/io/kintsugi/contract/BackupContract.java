package io.kintsugi.contract;

import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import java.time.Instant;
import java.util.List;

/// Bus API for backing up and restoring the state that the origins cannot rebuild. Both calls work
/// while the catalog is fenced.
public final class BackupContract {
  /// The maximum size of a backup file.
  public static final int MAX_BACKUP_BYTES = 16 << 20;

  private static final long TIMEOUT_MILLIS = 55_000;

  /// Tells features to drop what they have cached from the restored tables.
  public static final Topic<BackupSummary> BACKUP_RESTORED =
      new Topic<>("backup.event.backup-restored.v1", BackupSummary.class);

  /// Reads all tables from one database snapshot.
  public static final RpcMethod<CreateBackup, BackupFile> CREATE_BACKUP =
      new RpcMethod<>(
          "backup.call.create-backup.v1", CreateBackup.class, BackupFile.class, TIMEOUT_MILLIS);

  /// Restores all tables in one transaction. Idempotent. Fails without changing anything with
  /// INVALID_REQUEST if the file is damaged, and with CONFLICT if it is from another cluster or a
  /// newer version.
  public static final RpcMethod<RestoreBackup, BackupSummary> RESTORE_BACKUP =
      new RpcMethod<>(
          "backup.call.restore-backup.v1",
          RestoreBackup.class,
          BackupSummary.class,
          TIMEOUT_MILLIS);

  public record CreateBackup() {}

  /// A backup and its description.
  ///
  /// @param content ASCII text, encrypted with the cluster key
  public record BackupFile(BackupSummary summary, String content) {}

  /// Requests a restore.
  ///
  /// @param dryRun whether to roll the transaction back
  public record RestoreBackup(String content, boolean dryRun) {}

  /// Describes a backup, or the result of restoring it.
  ///
  /// @param skippedSchemas schemas that were left out because their feature is not available
  public record BackupSummary(
      Instant createdAt, List<TableRows> tables, List<String> skippedSchemas) {
    public BackupSummary {
      tables = List.copyOf(tables);
      skippedSchemas = List.copyOf(skippedSchemas);
    }
  }

  /// The number of rows that were read from or written to a table, named `schema.table`.
  public record TableRows(String table, long rows) {}

  private BackupContract() {}
}
