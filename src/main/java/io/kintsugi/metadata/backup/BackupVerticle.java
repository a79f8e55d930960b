package io.kintsugi.metadata.backup;

import static io.kintsugi.core.VirtualThreads.async;
import static java.util.Objects.requireNonNull;

import io.kintsugi.common.capacity.PoolCapacity;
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
import io.kintsugi.contract.metadata.BackupContract.RestoreReport;
import io.kintsugi.contract.metadata.BackupContract.TableRows;
import io.kintsugi.contract.origin.OriginCapacityContract;
import io.kintsugi.contract.origin.OriginCapacityContract.GetPoolSpace;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.ListViews;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginView;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.VirtualThreads;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.metadata.backup.BackupArchive.SchemaDump;
import io.vertx.core.Future;
import io.vertx.core.WorkerExecutor;
import java.io.IOException;
import java.nio.file.Path;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Handles the [BackupContract] calls. Backups and restores run one at a time.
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
  private @Nullable WorkerExecutor worker;
  private @Nullable SingletonRunner runner;

  @Override
  public Future<?> start() {
    VirtualThreads.requireContext();
    var env = createEnvironment();
    var bus = env.bus();
    worker = vertx.createSharedWorkerExecutor("backup", 1, 1, TimeUnit.HOURS);
    bus.handle(
        BackupContract.CREATE_BACKUP, request -> runExclusive(() -> create(env, request.cursor())));
    bus.handle(BackupContract.RESTORE_BACKUP, request -> runExclusive(() -> restore(env, request)));
    bus.handle(
        BackupContract.BACK_UP_METRICS, from -> runExclusive(() -> backUpMetrics(env, from)));
    return loadKeys(settings().keyFile())
        .compose(keys -> {
          var rotation = new KeyRotation(env, keys, settings(), vertx.fileSystem());
          bus.handle(BackupContract.GET_CLUSTER_KEY_STATE, _ -> async(rotation::describe));
          bus.handle(
              BackupContract.CONFIRM_KEY_COPY, request -> async(() -> rotation.confirm(request)));
          bus.handle(BackupContract.ROTATE_CLUSTER_KEY, _ -> async(rotation::rotate));
          bus.handle(BackupContract.RETIRE_KEYS, _ -> async(rotation::retire));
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
  private MetricsPart backUpMetrics(RuntimeEnvironment env, MetricCursor from) {
    var now = env.clock().instant().truncatedTo(ChronoUnit.SECONDS);
    var page = env.bus().call(AnalyticsContract.EXPORT_METRICS, from);
    while (page.data().rows() == 0) {
      if (page.next() == null) {
        return new MetricsPart(0, "", null);
      }
      page = env.bus().call(AnalyticsContract.EXPORT_METRICS, page.next());
    }
    var data = page.data();
    var next = page.next();
    return onWorker(() -> {
      var dump = HistoryBackup.ofUserMetrics(data);
      var archive = new BackupArchive(repository().clusterId(), now, List.of(dump));
      return new MetricsPart(data.rows(), archive.encode(keys()), next);
    });
  }

  /// The history is optional: the backup goes without it if analytics is down or it does not fit.
  private BackupFile create(RuntimeEnvironment env, String cursor) {
    var now = env.clock().instant().truncatedTo(ChronoUnit.SECONDS);
    var history = cursor.isEmpty() ? new HistoryBackup(env).export() : null;
    // A scheduled backup must not replace a good file with that of an empty or outdated database.
    new JournaledWriter(env.bus()).requireUnfenced().await();
    var part = onWorker(() -> repository().read(now, cursor));
    if (history == null) {
      return encode(part.archive(), part.next(), List.of());
    }
    var archive = part.archive().with(OriginSettingsBackup.dump(listOrigins(env)));
    try {
      return encode(archive.with(history.await()), part.next(), List.of());
    } catch (RuntimeException e) {
      LOG.warn("Backup omits the metrics history cause=\"{}\"", e.getMessage());
      return encode(archive, part.next(), List.of(HistoryBackup.FEATURE));
    }
  }

  private BackupFile encode(BackupArchive archive, @Nullable String next, List<String> skipped) {
    var tables = archive.schemas().stream().flatMap(dump -> rowsOf(dump).stream()).toList();
    var summary = new BackupSummary(archive.createdAt(), tables, skipped);
    return onWorker(() -> new BackupFile(summary, archive.encode(keys()), next));
  }

  private static List<TableRows> rowsOf(SchemaDump dump) {
    return dump.tables().stream()
        .map(table -> new TableRows(dump.feature() + "." + table.name(), table.rows()))
        .toList();
  }

  private RestoreReport restore(RuntimeEnvironment env, RestoreBackup request) {
    var archive = onWorker(() -> BackupArchive.decode(request.content(), keys()));
    var history = archive.find(HistoryBackup.FEATURE).orElse(null);
    if (history != null && history.version() > HistoryBackup.VERSION) {
      throw BackupArchive.newerVersion("its metrics history has a newer format");
    }
    var tables = archive.without(HistoryBackup.FEATURE);
    var report =
        request.dryRun() || tables.schemas().isEmpty()
            ? planTables(env, tables, new RestorePlan(request))
            : new JournaledWriter(env.bus())
                .write(() -> async(() -> restoreTables(env, tables, new RestorePlan(request))))
                .await();
    return history == null
        ? report
        : report.withSummary(restoreHistory(env, history, request.dryRun(), report.summary()));
  }

  /// Fills the plan, and commits the tables unless this is a dry run.
  private RestoreReport planTables(
      RuntimeEnvironment env, BackupArchive archive, RestorePlan plan) {
    var now = env.clock().instant();
    var origins = listOrigins(env);
    var changed =
        archive
            .find(OriginSettingsBackup.FEATURE)
            .map(dump -> OriginSettingsBackup.plan(dump, origins, plan))
            .orElse(List.of());
    var definitions = new HashMap<String, OriginDefinition>();
    origins.forEach(view -> definitions.put(view.definition().id(), view.definition()));
    var restricted = new ArrayList<OriginDefinition>();
    for (var next : changed) {
      if (requireNonNull(definitions.put(next.id(), next)).mayBeRestrictedBy(next)) {
        restricted.add(next);
      }
    }
    checkPool(env, archive, restricted, plan);
    var space = env.bus().call(OriginCapacityContract.GET_POOL_SPACE, new GetPoolSpace());
    var pool = new PoolState(definitions, new PoolCapacity(space));
    var tables = archive.without(OriginSettingsBackup.FEATURE);
    return onWorker(() -> repository().write(tables, plan, pool, keys(), now));
  }

  /// Judges the changes of the pool together, so that a refusal comes before the first of them. An
  /// origin that the restore enables does not count yet, because it may not work.
  private void checkPool(
      RuntimeEnvironment env,
      BackupArchive archive,
      List<OriginDefinition> restricted,
      RestorePlan plan) {
    var now = env.clock().instant();
    var accepted = plan.request().accepted();
    // The registry names one risk at a time.
    for (boolean checked = false; !checked; ) {
      var assumed = accepted;
      try {
        onWorker(() -> RestoredPoolChange.find(archive, restricted, now, assumed))
            .ifPresent(change -> env.bus().call(OriginRegistryContract.CHECK_POOL_CHANGE, change));
        checked = true;
      } catch (KintsugiException e) {
        var risk = Risk.refusedBy(e);
        if (risk == null || accepted.contains(risk) || !plan.request().dryRun()) {
          throw e;
        }
        plan.require(risk, e.text());
        accepted = accepted.with(risk);
      }
    }
  }

  private static List<OriginView> listOrigins(RuntimeEnvironment env) {
    return env.bus().call(OriginRegistryContract.LIST_VIEWS, new ListViews()).origins();
  }

  private RestoreReport restoreTables(
      RuntimeEnvironment env, BackupArchive archive, RestorePlan plan) {
    var report = planTables(env, archive, plan);
    env.bus().publish(AccessContract.CREDENTIALS_CHANGED, new CredentialsChanged());
    try {
      plan.runSteps(env.bus());
    } finally {
      env.bus().publish(BackupContract.BACKUP_RESTORED, report.summary());
    }
    LOG.warn(
        "Backup restored createdAt={} differences={}",
        archive.createdAt(),
        report.differences().size());
    return report;
  }

  /// The tables are committed by now, so a failure is reported as a skipped schema.
  private static BackupSummary restoreHistory(
      RuntimeEnvironment env, SchemaDump dump, boolean dryRun, BackupSummary summary) {
    var tables = new ArrayList<>(summary.tables());
    var skipped = new ArrayList<>(summary.skippedSchemas());
    try {
      if (!dryRun) {
        new HistoryBackup(env).restore(dump);
      }
      tables.addAll(rowsOf(dump));
    } catch (RuntimeException e) {
      LOG.warn("Metrics history not restored cause=\"{}\"", e.getMessage());
      skipped.add(dump.feature());
    }
    return new BackupSummary(summary.createdAt(), tables, skipped);
  }

  /// Admits one call at a time, because each holds a whole backup in memory.
  private <T> Future<T> runExclusive(Supplier<T> task) {
    if (busy) {
      throw KintsugiException.conflict("Another backup or restore is running; retry later");
    }
    busy = true;
    return async(task).andThen(_ -> busy = false);
  }

  /// Uses a platform thread, because encoding an archive would keep a carrier of the virtual
  /// threads from the other verticles.
  private <T> T onWorker(Callable<T> task) {
    return requireNonNull(requireNonNull(worker).executeBlocking(task, false).await());
  }

  private BackupRepository repository() {
    return new BackupRepository(settings().database());
  }

  private KeyRing keys() throws IOException {
    return ProcessKeyRings.get(settings().keyFile());
  }
}
