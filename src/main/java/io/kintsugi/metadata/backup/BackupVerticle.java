package io.kintsugi.metadata.backup;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.journal.JournaledWriter;
import io.kintsugi.common.lease.SingletonRunner;
import io.kintsugi.common.sql.PgConnectionConfig;
import io.kintsugi.common.verticle.FeatureVerticle;
import io.kintsugi.common.verticle.ProcessKeyRings;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.CredentialsChanged;
import io.kintsugi.contract.analytics.AnalyticsContract;
import io.kintsugi.contract.analytics.AnalyticsContract.MetricCursor;
import io.kintsugi.contract.metadata.BackupContract;
import io.kintsugi.contract.metadata.BackupContract.BackupFile;
import io.kintsugi.contract.metadata.BackupContract.BackupSummary;
import io.kintsugi.contract.metadata.BackupContract.MetricsPart;
import io.kintsugi.contract.metadata.BackupContract.RestoreBackup;
import io.kintsugi.contract.metadata.BackupContract.TableRows;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.metadata.backup.BackupArchive.SchemaDump;
import io.vertx.core.Future;
import java.io.IOException;
import java.nio.file.Path;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Handles the [BackupContract] calls on a worker thread, one at a time.
///
/// Like `pg_dump`, it accesses the tables of other features directly. That makes a backup
/// consistent and a restore atomic across all of them. The metrics history is not in the database
/// and is handled separately, through [HistoryBackup].
public final class BackupVerticle extends FeatureVerticle<BackupVerticle.Settings> {
  /// The database to back up, and the file of the cluster key, which encrypts backups.
  ///
  /// @param newKeyFile where the node puts the next cluster key
  /// @param rotatedKeyFile holds the cluster key instead of `keyFile`, if it exists
  public record Settings(
      PgConnectionConfig database, Path keyFile, Path newKeyFile, Path rotatedKeyFile) {}

  private static final Logger LOG = LoggerFactory.getLogger(BackupVerticle.class);

  private boolean busy;
  private @Nullable SingletonRunner runner;

  @Override
  public Future<?> start() {
    var env = createEnvironment();
    var bus = env.bus();
    bus.handle(
        BackupContract.CREATE_BACKUP, request -> runExclusive(() -> create(env, request.cursor())));
    bus.handle(BackupContract.RESTORE_BACKUP, request -> runExclusive(() -> restore(env, request)));
    bus.handle(
        BackupContract.BACK_UP_METRICS, from -> runExclusive(() -> backUpMetrics(env, from)));
    return blocking(this::keys)
        .compose(keys -> {
          var rotation = new KeyRotation(env, keys, settings(), vertx.fileSystem());
          bus.handle(BackupContract.GET_CLUSTER_KEY_STATE, _ -> rotation.describe());
          bus.handle(BackupContract.CONFIRM_KEY_COPY, rotation::confirm);
          bus.handle(BackupContract.ROTATE_CLUSTER_KEY, _ -> rotation.rotate());
          bus.handle(BackupContract.RETIRE_KEYS, _ -> rotation.retire());
          runner =
              new SingletonRunner(
                  env,
                  KeyRetirement.LEASE,
                  term -> {
                    new KeyRetirement(term, keys, rotation).start();
                    return Future.succeededFuture();
                  });
          return runner.start();
        })
        .compose(_ -> bus.registered());
  }

  @Override
  public Future<?> stop() {
    return runner == null ? Future.succeededFuture() : runner.stop();
  }

  /// Skips empty pages, so that a store without user metrics needs a single call.
  private Future<MetricsPart> backUpMetrics(RuntimeEnvironment env, MetricCursor from) {
    var now = env.clock().instant().truncatedTo(ChronoUnit.SECONDS);
    return env.bus()
        .request(AnalyticsContract.EXPORT_METRICS, from)
        .compose(page -> {
          var next = page.next();
          if (page.data().rows() == 0) {
            return next == null
                ? Future.succeededFuture(new MetricsPart(0, "", null))
                : backUpMetrics(env, next);
          }
          return blocking(() -> {
            var dump = HistoryBackup.ofUserMetrics(page.data());
            var archive = new BackupArchive(repository().clusterId(), now, List.of(dump));
            return new MetricsPart(page.data().rows(), archive.encode(keys()), next);
          });
        });
  }

  /// The history is optional: the backup goes without it if analytics is down or it does not fit.
  private Future<BackupFile> create(RuntimeEnvironment env, String cursor) {
    var now = env.clock().instant().truncatedTo(ChronoUnit.SECONDS);
    // A scheduled backup must not replace a good file with that of an empty or outdated database.
    var read =
        new JournaledWriter(env.bus())
            .requireUnfenced()
            .compose(_ -> blocking(() -> repository().read(now, cursor)));
    if (!cursor.isEmpty()) {
      return read.compose(part -> encode(part.archive(), part.next(), List.of()));
    }
    var history = new HistoryBackup(env).export();
    return read.compose(part ->
        history
            .compose(dump -> encode(part.archive().with(dump), part.next(), List.of()))
            .recover(cause -> {
              LOG.warn("Backup omits the metrics history cause=\"{}\"", cause.getMessage());
              return encode(part.archive(), part.next(), List.of(HistoryBackup.FEATURE));
            }));
  }

  private Future<BackupFile> encode(
      BackupArchive archive, @Nullable String next, List<String> skipped) {
    var tables = archive.schemas().stream().flatMap(dump -> rowsOf(dump).stream()).toList();
    var summary = new BackupSummary(archive.createdAt(), tables, skipped, List.of());
    return blocking(() -> new BackupFile(summary, archive.encode(keys()), next));
  }

  private static List<TableRows> rowsOf(SchemaDump dump) {
    return dump.tables().stream()
        .map(table -> new TableRows(dump.feature() + "." + table.name(), table.rows()))
        .toList();
  }

  private Future<BackupSummary> restore(RuntimeEnvironment env, RestoreBackup request) {
    return blocking(() -> BackupArchive.decode(request.content(), keys()))
        .compose(archive -> {
          var history = archive.find(HistoryBackup.FEATURE);
          if (history.isPresent() && history.get().version() > HistoryBackup.VERSION) {
            throw BackupArchive.newerVersion("its metrics history has a newer format");
          }
          return restoreTables(env, archive.without(HistoryBackup.FEATURE), request.dryRun())
              .compose(summary ->
                  history
                      .map(dump -> restoreHistory(env, dump, request.dryRun(), summary))
                      .orElseGet(() -> Future.succeededFuture(summary)));
        });
  }

  private Future<BackupSummary> restoreTables(
      RuntimeEnvironment env, BackupArchive archive, boolean dryRun) {
    if (dryRun || archive.schemas().isEmpty()) {
      return blocking(() -> repository().write(archive, true).summary());
    }
    return new JournaledWriter(env.bus())
        .write(() ->
            blocking(() -> repository().write(archive, false))
                .compose(restored -> {
                  var summary = restored.summary();
                  LOG.warn("Backup restored createdAt={}", summary.createdAt());
                  env.bus().publish(AccessContract.CREDENTIALS_CHANGED, new CredentialsChanged());
                  return PolicyBackup.restore(env, restored.policies())
                      .andThen(_ -> env.bus().publish(BackupContract.BACKUP_RESTORED, summary))
                      .map(summary);
                }));
  }

  /// The tables are committed by now, so a failure is reported as a skipped schema.
  private static Future<BackupSummary> restoreHistory(
      RuntimeEnvironment env, SchemaDump dump, boolean dryRun, BackupSummary summary) {
    Future<?> restored = dryRun ? Future.succeededFuture() : new HistoryBackup(env).restore(dump);
    return restored.transform(result -> {
      var tables = new ArrayList<>(summary.tables());
      var skipped = new ArrayList<>(summary.skippedSchemas());
      if (result.succeeded()) {
        tables.addAll(rowsOf(dump));
      } else {
        LOG.warn("Metrics history not restored cause=\"{}\"", result.cause().getMessage());
        skipped.add(dump.feature());
      }
      return Future.succeededFuture(
          new BackupSummary(summary.createdAt(), tables, skipped, summary.changedPolicies()));
    });
  }

  /// Admits one call at a time, because each holds a whole backup in memory.
  private <T> Future<T> runExclusive(Supplier<Future<T>> task) {
    if (busy) {
      throw KintsugiException.of(
          FailureCode.CONFLICT, "Another backup or restore is running; retry later");
    }
    var running = task.get();
    busy = true;
    return running.andThen(_ -> busy = false);
  }

  private <T> Future<T> blocking(Callable<T> task) {
    return vertx.executeBlocking(task, false).map(result -> requireNonNull(result));
  }

  private BackupRepository repository() {
    return new BackupRepository(settings().database());
  }

  private KeyRing keys() throws IOException {
    return ProcessKeyRings.get(settings().keyFile());
  }
}
