package io.kintsugi.backup;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.BackupContract;
import io.kintsugi.contract.BackupContract.BackupFile;
import io.kintsugi.contract.BackupContract.BackupSummary;
import io.kintsugi.contract.BackupContract.RestoreBackup;
import io.kintsugi.contract.BackupContract.TableRows;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.CredentialsChanged;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.format.ClusterKey;
import io.kintsugi.format.KeyRing;
import io.kintsugi.sql.PgConnectionConfig;
import io.vertx.core.Future;
import io.vertx.core.VerticleBase;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Handles the [BackupContract] calls on a worker thread, one at a time.
///
/// Like `pg_dump`, it accesses the tables of other features directly. That makes a backup
/// consistent and a restore atomic across all of them.
///
/// Configuration:
/// - `postgresFile`: contains the database URI
/// - `keyFile`: holds the cluster key, which encrypts backups
public final class BackupVerticle extends VerticleBase {
  private static final Logger LOG = LoggerFactory.getLogger(BackupVerticle.class);

  private boolean busy;

  @Override
  public Future<?> start() {
    var env = VertxEnvironment.of(vertx, config());
    var bus = env.bus();
    bus.handle(
        BackupContract.CREATE_BACKUP,
        _ -> {
          var now = env.clock().instant().truncatedTo(ChronoUnit.SECONDS);
          return runExclusive(() -> create(now));
        });
    bus.handle(BackupContract.RESTORE_BACKUP, request -> restore(env, request));
    return bus.registered();
  }

  private BackupFile create(Instant now) throws IOException {
    var archive = repository().read(now);
    var tables = new ArrayList<TableRows>();
    for (var schema : archive.schemas()) {
      schema
          .tables()
          .forEach(table ->
              tables.add(new TableRows(schema.feature() + "." + table.name(), table.rows())));
    }
    return new BackupFile(new BackupSummary(now, tables, List.of()), archive.encode(keys()));
  }

  private Future<BackupSummary> restore(RuntimeEnvironment env, RestoreBackup request) {
    return runExclusive(() ->
            repository().write(BackupArchive.decode(request.content(), keys()), request.dryRun()))
        .onSuccess(summary -> {
          if (!request.dryRun()) {
            LOG.warn("Backup restored createdAt={}", summary.createdAt());
            env.bus().publish(AccessContract.CREDENTIALS_CHANGED, new CredentialsChanged());
            env.bus().publish(BackupContract.BACKUP_RESTORED, summary);
          }
        });
  }

  /// Admits one call at a time, because each holds a whole backup in memory.
  private <T> Future<T> runExclusive(Callable<T> task) {
    if (busy) {
      throw KintsugiException.of(
          FailureCode.CONFLICT, "Another backup or restore is running; retry later");
    }
    busy = true;
    return vertx
        .executeBlocking(task, false)
        .andThen(_ -> busy = false)
        .map(result -> requireNonNull(result));
  }

  private BackupRepository repository() throws IOException {
    return new BackupRepository(PgConnectionConfig.parse(readSetting("postgresFile")));
  }

  private KeyRing keys() throws IOException {
    return KeyRing.of(ClusterKey.parse(readSetting("keyFile")));
  }

  private String readSetting(String name) throws IOException {
    return Files.readString(Path.of(requireNonNull(config().getString(name), name + " is missing")))
        .strip();
  }
}
