package io.kintsugi.metadata.catalog;

import static io.kintsugi.metadata.catalog.dispatch.FenceMode.IGNORE_FENCE;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.JOURNAL_SYNC;
import static java.util.Objects.requireNonNullElse;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.kintsugi.common.capacity.DatabaseSpaceGuard;
import io.kintsugi.common.sql.ListingIndexUpgrade;
import io.kintsugi.common.sql.PgConnectionConfig;
import io.kintsugi.common.sql.PgPoolFactory;
import io.kintsugi.common.sql.SchemaMigrator;
import io.kintsugi.common.verticle.FeatureVerticle;
import io.kintsugi.contract.catalog.CatalogPolicyContract;
import io.kintsugi.contract.metadata.KeyRingContract;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.node.DatabaseContract;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.metadata.catalog.bucket.BucketRepository;
import io.kintsugi.metadata.catalog.bucket.CatalogBucketHandlers;
import io.kintsugi.metadata.catalog.bucket.ClosedBucketLog;
import io.kintsugi.metadata.catalog.bucket.EarlierPublicAcls;
import io.kintsugi.metadata.catalog.bucket.IgnoredAclSweep;
import io.kintsugi.metadata.catalog.changelog.CatalogFence;
import io.kintsugi.metadata.catalog.changelog.ChangeLogRepository;
import io.kintsugi.metadata.catalog.changelog.VerdictFollower;
import io.kintsugi.metadata.catalog.cluster.CatalogClusterHandlers;
import io.kintsugi.metadata.catalog.counter.CounterUpdater;
import io.kintsugi.metadata.catalog.db.CatalogDatabases;
import io.kintsugi.metadata.catalog.db.CatalogIntegrityMonitor;
import io.kintsugi.metadata.catalog.db.CatalogRollbackDetector;
import io.kintsugi.metadata.catalog.db.CatalogRollbackDetector.CommittedVersion;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.DatabaseStatusCache;
import io.kintsugi.metadata.catalog.db.LostRowCheck;
import io.kintsugi.metadata.catalog.db.SynchronousReplication;
import io.kintsugi.metadata.catalog.digest.DigestCipher;
import io.kintsugi.metadata.catalog.digest.DigestUpgrade;
import io.kintsugi.metadata.catalog.dispatch.CatalogDispatcher;
import io.kintsugi.metadata.catalog.gc.CatalogGcHandlers;
import io.kintsugi.metadata.catalog.heal.CatalogHealHandlers;
import io.kintsugi.metadata.catalog.move.ObjectMoveRepository;
import io.kintsugi.metadata.catalog.notification.CatalogNotificationHandlers;
import io.kintsugi.metadata.catalog.notification.EventCollector;
import io.kintsugi.metadata.catalog.object.CatalogObjectHandlers;
import io.kintsugi.metadata.catalog.object.KeyRepository;
import io.kintsugi.metadata.catalog.object.LostCommitRepository;
import io.kintsugi.metadata.catalog.object.RetentionCap;
import io.kintsugi.metadata.catalog.origin.CatalogOriginHandlers;
import io.kintsugi.metadata.catalog.origin.OriginRepository;
import io.kintsugi.metadata.catalog.quota.ExtraEntryRecount;
import io.kintsugi.metadata.catalog.quota.MetadataRateLimiter;
import io.kintsugi.metadata.catalog.recovery.CatalogRecoveryHandlers;
import io.kintsugi.metadata.catalog.restore.BucketRestoreRepository;
import io.kintsugi.metadata.catalog.retention.CatalogRetentionHandlers;
import io.kintsugi.metadata.catalog.scan.CatalogScanHandlers;
import io.kintsugi.metadata.catalog.tree.CatalogTreeHandlers;
import io.vertx.core.Future;
import io.vertx.sqlclient.Pool;
import io.vertx.sqlclient.SqlConnection;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Migrates the database schema, opens the connection pools and registers the handlers of each
/// subpackage.
public final class CatalogVerticle extends FeatureVerticle<CatalogVerticle.Settings> {
  /// The catalog's settings. Those from `originCount` to `maxLockRetentionMillis` are reloadable.
  ///
  /// @param embedded whether the database is the node's own, whose integrity it checks
  /// @param damage what the check at startup has found; the catalog then stays fenced
  /// @param journal whether the journal is deployed. If so, the catalog starts fenced, and changes
  ///   that write no shards wait until they are journaled
  /// @param originCount determines the default bucket layout
  /// @param graceMillis how long deleted data is retained
  /// @param publicAcls whether public ACLs apply in buckets whose owner has not decided that
  /// @param keepEarlierPublicAcls whether that includes those from before format 5
  public record Settings(
      PgConnectionConfig database,
      Path clusterKeyFile,
      boolean embedded,
      @Nullable String damage,
      boolean journal,
      int originCount,
      PlacementStrategy poolStrategy,
      long graceMillis,
      long orphanGraceMillis,
      long defaultSoftDeleteSeconds,
      long maxLockRetentionMillis,
      boolean publicAcls,
      boolean keepEarlierPublicAcls,
      @JsonUnwrapped Tuning tuning) {}

  /// The settings that only `verticles.json` changes.
  ///
  /// @param poolSize connections in the general pool
  /// @param leaseMillis the lease of write sessions
  /// @param singletonLeaseMillis the lease of services that run on one node
  /// @param idleTimeoutMillis how long commits and lookups wait for a silent database
  /// @param counterPauseMillis the pause between background updates of the counters
  public record Tuning(
      int poolSize,
      long leaseMillis,
      long singletonLeaseMillis,
      long idleTimeoutMillis,
      long counterPauseMillis) {
    public static final Tuning DEFAULT =
        new Tuning(
            /* poolSize= */ 8,
            /* leaseMillis= */ 60_000,
            /* singletonLeaseMillis= */ 10_000,
            /* idleTimeoutMillis= */ 60_000,
            /* counterPauseMillis= */ 1_000);
  }

  private static final Logger LOG = LoggerFactory.getLogger(CatalogVerticle.class);

  /// Plans each execution separately, because a cached plan may date from when the tables were
  /// empty. The low page cost reflects that rows are mostly in memory.
  private static final Map<String, String> DEFAULT_SETTINGS =
      Map.of("plan_cache_mode", "force_custom_plan", "random_page_cost", "1.1");

  /// Caches plans for single-row lookups: the index is always the best plan, and planning would
  /// cost more than the lookup.
  private static final Map<String, String> LOOKUP_SETTINGS =
      Map.of("plan_cache_mode", "force_generic_plan", "enable_seqscan", "off");

  /// Caches plans for commits, whose statements have only one sensible plan. Planning took a
  /// quarter of the server time per small object.
  private static final Map<String, String> COMMIT_SETTINGS =
      Map.of("plan_cache_mode", "force_generic_plan", "random_page_cost", "1.1");

  /// Ends the transactions of a paused or disconnected node, whose locks would block all writers.
  private static final Map<String, String> CLUSTER_SETTINGS =
      Map.of("idle_in_transaction_session_timeout", "8s");

  /// The third column tells whether change `$1` is something other than the commit of version `$2`.
  private static final String CHECK_CONNECTION =
      "SELECT seq, pg_is_in_recovery(), EXISTS (SELECT FROM change c WHERE c.seq = $1"
          + " AND strpos(c.body::text, $2) = 0), "
          + SynchronousReplication.IS_CONFIGURED
          + " FROM change_sequence";

  /// Commit batches run serially.
  private static final int COMMIT_POOL_SIZE = 1;

  private static final int LOOKUP_POOL_SIZE = 4;

  /// Full-table aggregates can run for minutes, even after the caller times out, so they get their
  /// own pool.
  private static final int COUNT_POOL_SIZE = 4;

  /// Renewals have their own connection, so that they never queue behind other work.
  private static final int LEASE_POOL_SIZE = 1;

  private static final Duration COUNT_IDLE_TIMEOUT = Duration.ofHours(6);

  private final List<Pool> pools = new ArrayList<>();
  private final CatalogRollbackDetector rollbackDetector = new CatalogRollbackDetector();
  private @Nullable PgPoolFactory poolFactory;
  private boolean clustered;

  @Override
  public Future<?> start() {
    var database = settings().database();
    DigestCipher.install(context, settings().clusterKeyFile());
    return vertx
        .executeBlocking(() -> {
          SchemaMigrator.migrate(database);
          return true;
        })
        .compose(_ -> registerHandlers(database));
  }

  @Override
  public Future<?> stop() {
    return Future.join(pools.stream().map(Pool::close).toList());
  }

  private Database openDatabase(
      String name,
      int size,
      Map<String, String> settings,
      Duration idleTimeout,
      RuntimeEnvironment env) {
    return new Database(openPool(name, size, settings, idleTimeout), env, rollbackDetector);
  }

  private Pool openPool(String name, int size, Map<String, String> settings, Duration idleTimeout) {
    var allSettings = new HashMap<>(settings);
    if (clustered) {
      allSettings.putAll(CLUSTER_SETTINGS);
    }
    if (poolFactory == null) {
      poolFactory = new PgPoolFactory(vertx, settings().database());
    }
    var pool = poolFactory.open(name, size, allSettings, idleTimeout, this::checkNewConnection);
    pools.add(pool);
    return pool;
  }

  /// Checks for a rollback or failover, since each new connection may reach a different server. A
  /// connection to a standby is terminated so that the next one can reach the primary.
  private Future<?> checkNewConnection(SqlConnection connection) {
    var watermark = rollbackDetector.watermark();
    var version = requireNonNullElse(rollbackDetector.newestVersion(), new CommittedVersion(0, ""));
    return Database.run(connection, CHECK_CONNECTION, version.seq(), version.versionId())
        .compose(rows -> {
          var row = rows.iterator().next();
          if (row.getBoolean(1)) {
            LOG.warn("Connected to a standby database; reconnecting");
            return connection.query("SELECT pg_terminate_backend(pg_backend_pid())").execute();
          }
          rollbackDetector.checkDatabaseSeq(row.getLong(0), row.getBoolean(3), watermark);
          if (row.getBoolean(2)) {
            rollbackDetector.onChangeReplaced(version.seq(), watermark);
          }
          return Future.succeededFuture();
        });
  }

  private Future<Void> registerHandlers(PgConnectionConfig connectionConfig) {
    var env = createEnvironment();
    clustered = env.bus().isClustered();
    var tuning = settings().tuning();
    var idleTimeout = Duration.ofMillis(tuning.idleTimeoutMillis());
    var lease = Duration.ofMillis(tuning.singletonLeaseMillis());
    var db =
        openDatabase(
            "catalog",
            tuning.poolSize(),
            DEFAULT_SETTINGS,
            PgPoolFactory.DEFAULT_READ_TIMEOUT,
            env);
    var lookupDb =
        openDatabase("catalog-lookup", LOOKUP_POOL_SIZE, LOOKUP_SETTINGS, idleTimeout, env);
    var commitDb =
        openDatabase("catalog-commit", COMMIT_POOL_SIZE, COMMIT_SETTINGS, idleTimeout, env);
    var countDb =
        openDatabase("catalog-count", COUNT_POOL_SIZE, DEFAULT_SETTINGS, COUNT_IDLE_TIMEOUT, env);
    // Ignores rollbacks, because the journal needs its lease to recover from one.
    var leaseDb =
        new Database(
            openPool("catalog-lease", LEASE_POOL_SIZE, Map.of(), lease),
            env,
            new CatalogRollbackDetector());
    boolean embedded = settings().embedded();
    var databases =
        new CatalogDatabases(db, lookupDb, commitDb, countDb, leaseDb, embedded && !clustered);
    LOG.debug("Catalog ready database={}", connectionConfig);
    var journalEnabled = settings().journal();
    var fence = new CatalogFence(db, env, rollbackDetector, journalEnabled);
    var changeLog = new ChangeLogRepository(db, env, fence, rollbackDetector, journalEnabled);
    env.bus().subscribe(DatabaseContract.DAMAGED, event -> fence.onDamage(event.damage()));
    if (settings().damage() != null) {
      fence.onDamage(settings().damage());
    }
    var status = new DatabaseStatusCache(context, env, embedded ? null : connectionConfig);
    var integrity =
        new CatalogIntegrityMonitor(
            context,
            env,
            embedded ? connectionConfig : null,
            embedded || journalEnabled ? countDb : null);
    env.bus().handle(DatabaseContract.GET_STATUS, _ -> status.get(integrity.pendingCheck()));
    var dispatcher =
        new CatalogDispatcher(
            env,
            fence,
            integrity,
            new LostRowCheck(lookupDb),
            changeLog,
            new DatabaseSpaceGuard(env),
            new MetadataRateLimiter(lookupDb, env));
    var origins = new OriginRepository(db, env, fence);
    var counters = new CounterUpdater(db);
    var cap = new RetentionCap(() -> settings().maxLockRetentionMillis());
    var buckets =
        new BucketRepository(
            databases,
            env,
            () -> settings().originCount(),
            () -> settings().poolStrategy().label(),
            () -> settings().defaultSoftDeleteSeconds());
    CatalogBucketHandlers.register(
        dispatcher, databases, counters, buckets, cap, settings().publicAcls());
    CatalogObjectHandlers.register(dispatcher, databases, integrity, cap, tuning.leaseMillis());
    CatalogTreeHandlers.register(dispatcher, databases);
    CatalogRetentionHandlers.register(dispatcher, databases, counters);
    new BucketRestoreRepository(databases.general(), env, cap).register(dispatcher);
    new ObjectMoveRepository(databases.general(), env, cap).register(dispatcher);
    ImportTaskRepository.register(dispatcher, db);
    SiteBacklogRepository.register(dispatcher, db);
    SiteRepository.register(dispatcher, db);
    KeyRepository.register(dispatcher, db);
    LostCommitRepository.register(dispatcher, db, cap);
    CatalogHealHandlers.register(dispatcher, databases, counters);
    CatalogScanHandlers.register(dispatcher, databases);
    CatalogGcHandlers.register(
        dispatcher,
        databases,
        integrity,
        () -> settings().graceMillis(),
        () -> settings().orphanGraceMillis(),
        journalEnabled);
    var events = new EventCollector(db, env);
    CatalogNotificationHandlers.register(dispatcher, databases, events);
    CatalogRecoveryHandlers.register(dispatcher, databases, integrity, events);
    CatalogClusterHandlers.register(dispatcher, databases, lease.toMillis());
    var counterPause = Duration.ofMillis(tuning.counterPauseMillis());
    CatalogOriginHandlers.register(dispatcher, databases, origins, counters, counterPause);
    counters.start(env, counterPause, () -> fence.state().isUnfenced());
    var policies = new PolicyRepository(db);
    dispatcher.handle(CatalogPolicyContract.LIST_POLICY_ROWS, IGNORE_FENCE, policies::list);
    dispatcher.handle(CatalogPolicyContract.SAVE_POLICY_ROW, JOURNAL_SYNC, policies::save);
    var digestUpgrade = new DigestUpgrade(databases, env, integrity, vertx.fileSystem());
    dispatcher.handle(
        KeyRingContract.UPGRADE_DIGESTS,
        IGNORE_FENCE,
        _ -> digestUpgrade.runBeforeServing().map(new EmptyResponse()));
    if (clustered) {
      new VerdictFollower(env, fence, rollbackDetector).start();
    }
    // On a busy machine, loading the code above can outlast the timeout of the first connection.
    return RetryPolicy.run(env, RetryPolicy.DELAYS, origins::initializeCluster)
        .onSuccess(
            _ -> env.awaitNodeStart().onSuccess(_ -> ExtraEntryRecount.start(databases, env)))
        .compose(_ -> startUpkeep(db, integrity))
        .compose(_ ->
            settings().publicAcls()
                ? EarlierPublicAcls.start(db, env, settings().keepEarlierPublicAcls()).mapEmpty()
                : Future.succeededFuture())
        .compose(_ -> env.bus().registered())
        .onSuccess(_ -> {
          env.awaitNodeStart().onSuccess(_ -> digestUpgrade.start());
          if (!settings().publicAcls()) {
            env.awaitNodeStart().onSuccess(_ -> IgnoredAclSweep.start(db, env));
          }
        });
  }

  /// Starts what a large database has kept out of the node's start.
  private Future<?> startUpkeep(Database db, CatalogIntegrityMonitor integrity) {
    return db.query("SELECT pg_database_size(current_database()), " + ListingIndexUpgrade.IS_DUE)
        .map(rows -> rows.iterator().next())
        .onSuccess(row -> {
          integrity.start(
              row.getLong(0), () -> db.query("TABLE rebuild").map(rows -> rows.size() > 0));
          ClosedBucketLog.write(db);
          if (row.getBoolean(1)) {
            ListingIndexUpgrade.start(settings().database());
          }
        });
  }
}
