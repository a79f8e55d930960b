package io.kintsugi.catalog;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.catalog.CatalogDispatcher.Mode;
import io.kintsugi.catalog.bucket.BucketDocumentRepository;
import io.kintsugi.catalog.bucket.BucketRepository;
import io.kintsugi.catalog.bucket.DurabilityReportQuery;
import io.kintsugi.catalog.changelog.CatalogFence;
import io.kintsugi.catalog.changelog.ChangeLogRepository;
import io.kintsugi.catalog.changelog.VerdictFollower;
import io.kintsugi.catalog.cluster.LeaseRepository;
import io.kintsugi.catalog.cluster.NodeRepository;
import io.kintsugi.catalog.db.CatalogRollbackDetector;
import io.kintsugi.catalog.db.CatalogRollbackDetector.CommittedVersion;
import io.kintsugi.catalog.db.Database;
import io.kintsugi.catalog.federation.FileMetadataRepository;
import io.kintsugi.catalog.federation.TreeObjectRepository;
import io.kintsugi.catalog.federation.TreeRepository;
import io.kintsugi.catalog.federation.TreeVerificationRepository;
import io.kintsugi.catalog.federation.WriteIntentRepository;
import io.kintsugi.catalog.gc.GarbageShardRepository;
import io.kintsugi.catalog.gc.OrphanCandidateRepository;
import io.kintsugi.catalog.gc.OrphanLifecycleRepository;
import io.kintsugi.catalog.gc.PackCompactionRepository;
import io.kintsugi.catalog.gc.SafeModeRepository;
import io.kintsugi.catalog.gc.TaskHistoryPurger;
import io.kintsugi.catalog.heal.BackfillEnqueuer;
import io.kintsugi.catalog.heal.DamageReportRepository;
import io.kintsugi.catalog.heal.DrainObstacleQuery;
import io.kintsugi.catalog.heal.ExcessReplicaRepository;
import io.kintsugi.catalog.heal.HealBatchTransaction;
import io.kintsugi.catalog.heal.HealClaimRepository;
import io.kintsugi.catalog.heal.HealRequestCreator;
import io.kintsugi.catalog.heal.HealRequestRepository;
import io.kintsugi.catalog.heal.HealTaskCompleter;
import io.kintsugi.catalog.heal.RepairHistoryQuery;
import io.kintsugi.catalog.heal.RestripeRepository;
import io.kintsugi.catalog.heal.ShardLocationUpdater;
import io.kintsugi.catalog.object.CommitBatcher;
import io.kintsugi.catalog.object.MultipartCompleter;
import io.kintsugi.catalog.object.MultipartUploadRepository;
import io.kintsugi.catalog.object.ObjectDeleter;
import io.kintsugi.catalog.object.ObjectListQuery;
import io.kintsugi.catalog.object.ObjectRepository;
import io.kintsugi.catalog.object.VersionAttributeUpdater;
import io.kintsugi.catalog.object.VersionListQuery;
import io.kintsugi.catalog.object.WriteSessionRepository;
import io.kintsugi.catalog.origin.DrainRepository;
import io.kintsugi.catalog.origin.HealthOverrideRepository;
import io.kintsugi.catalog.origin.OriginDefinitionRepository;
import io.kintsugi.catalog.origin.OriginOutageRepository;
import io.kintsugi.catalog.origin.OriginOwnerRepository;
import io.kintsugi.catalog.origin.OriginRepository;
import io.kintsugi.catalog.recovery.CatalogRebuildRepository;
import io.kintsugi.catalog.recovery.SnapshotRepository;
import io.kintsugi.catalog.retention.ObjectExpirer;
import io.kintsugi.catalog.retention.RetentionPolicyRepository;
import io.kintsugi.catalog.scan.PackScanRepository;
import io.kintsugi.catalog.scan.PartitionScanRepository;
import io.kintsugi.catalog.scan.ScanRepository;
import io.kintsugi.catalog.scan.SegmentRangeRepository;
import io.kintsugi.catalog.scan.UnitHistoryRepository;
import io.kintsugi.common.BucketDocumentEpoch;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogDirectoryContract;
import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogLeaseContract;
import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.catalog.CatalogNodeContract;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOutageContract;
import io.kintsugi.contract.catalog.CatalogPackContract;
import io.kintsugi.contract.catalog.CatalogPolicyContract;
import io.kintsugi.contract.catalog.CatalogRegistryContract;
import io.kintsugi.contract.catalog.CatalogRepairHistoryContract;
import io.kintsugi.contract.catalog.CatalogRestripeContract;
import io.kintsugi.contract.catalog.CatalogScanContract;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract;
import io.kintsugi.contract.catalog.CatalogTreeContract;
import io.kintsugi.contract.catalog.CatalogTreeObjectContract;
import io.kintsugi.contract.catalog.CatalogTreeVerificationContract;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.sql.PgConnectionConfig;
import io.kintsugi.sql.PgPoolFactory;
import io.kintsugi.sql.SchemaMigrator;
import io.vertx.core.Future;
import io.vertx.core.VerticleBase;
import io.vertx.core.json.JsonObject;
import io.vertx.sqlclient.Pool;
import io.vertx.sqlclient.SqlConnection;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Migrates the database schema, opens the connection pools and handles all catalog RPCs.
///
/// Configuration:
/// - `postgres` (a URI) or `postgresFile` (a file containing it)
/// - `poolSize`: connections in the general pool (8)
/// - `originCount`: determines the default bucket layout
/// - `graceMillis`: how long deleted data is retained (five minutes)
/// - `orphanGraceMillis`: how long orphans are retained (one day)
/// - `leaseMillis`: the lease of write sessions (one minute)
/// - `singletonLeaseMillis`: the lease of services that run on one node (ten seconds)
/// - `idleTimeoutMillis`: how long commits and lookups wait for a silent database (one minute)
/// - `journal`: whether the journal is deployed. If so, the catalog starts fenced, and changes that
///   write no shards wait until they are journaled.
public final class CatalogVerticle extends VerticleBase {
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

  /// The last column tells whether change `$1` is something other than the commit of version `$2`.
  private static final String CHECK_CONNECTION =
      "SELECT seq, pg_is_in_recovery(), EXISTS (SELECT FROM change c WHERE c.seq = $1"
          + " AND strpos(c.body::text, $2) = 0) FROM change_sequence";

  private static final int DEFAULT_POOL_SIZE = 8;

  /// Commit batches run serially.
  private static final int COMMIT_POOL_SIZE = 1;

  private static final int LOOKUP_POOL_SIZE = 4;

  /// Full-table aggregates can run for minutes, even after the caller times out, so they get their
  /// own pool.
  private static final int COUNT_POOL_SIZE = 4;

  /// Renewals have their own connection, so that they never queue behind other work.
  private static final int LEASE_POOL_SIZE = 1;

  private static final Duration COUNT_IDLE_TIMEOUT = Duration.ofHours(6);

  private static final long DEFAULT_GRACE_MILLIS = 300_000;
  private static final long DEFAULT_ORPHAN_GRACE_MILLIS = 86_400_000;
  private static final long DEFAULT_LEASE_MILLIS = 60_000;
  private static final long DEFAULT_SINGLETON_LEASE_MILLIS = 10_000;
  private static final long DEFAULT_IDLE_TIMEOUT_MILLIS = 60_000;

  private final List<Pool> pools = new ArrayList<>();
  private final CatalogRollbackDetector rollbackDetector = new CatalogRollbackDetector();
  private boolean clustered;

  @Override
  public Future<?> start() {
    var config = config();
    return vertx
        .executeBlocking(() -> migrateSchema(config))
        .compose(connectionConfig -> registerHandlers(requireNonNull(connectionConfig), config));
  }

  @Override
  public Future<?> stop() {
    return Future.join(pools.stream().map(Pool::close).toList());
  }

  private static PgConnectionConfig migrateSchema(JsonObject config) throws IOException {
    var file = config.getString("postgresFile");
    var uri = file == null ? config.getString("postgres") : Files.readString(Path.of(file)).strip();
    if (uri == null) {
      throw new IllegalArgumentException(
          "Cannot start the catalog: set 'postgres' or 'postgresFile'");
    }
    var connectionConfig = PgConnectionConfig.parse(uri);
    SchemaMigrator.migrate(connectionConfig);
    return connectionConfig;
  }

  private Database openDatabase(
      PgConnectionConfig connectionConfig,
      int size,
      Map<String, String> settings,
      Duration idleTimeout,
      RuntimeEnvironment env) {
    return new Database(
        openPool(connectionConfig, size, settings, idleTimeout), env, rollbackDetector);
  }

  private Pool openPool(
      PgConnectionConfig connectionConfig,
      int size,
      Map<String, String> settings,
      Duration idleTimeout) {
    var allSettings = new HashMap<>(settings);
    if (clustered) {
      allSettings.putAll(CLUSTER_SETTINGS);
    }
    var pool =
        PgPoolFactory.open(
            vertx, connectionConfig, size, allSettings, idleTimeout, this::checkNewConnection);
    pools.add(pool);
    return pool;
  }

  /// Checks for a rollback or failover, since each new connection may reach a different server. A
  /// connection to a standby is terminated so that the next one can reach the primary.
  private void checkNewConnection(SqlConnection connection) {
    var watermark = rollbackDetector.watermark();
    var version = requireNonNullElse(rollbackDetector.newestVersion(), new CommittedVersion(0, ""));
    Database.run(connection, CHECK_CONNECTION, version.seq(), version.versionId())
        .compose(rows -> {
          var row = rows.iterator().next();
          if (row.getBoolean(1)) {
            LOG.warn("Connected to a standby database; reconnecting");
            return connection.query("SELECT pg_terminate_backend(pg_backend_pid())").execute();
          }
          rollbackDetector.checkDatabaseSeq(row.getLong(0), watermark);
          if (row.getBoolean(2)) {
            rollbackDetector.onChangeReplaced(version.seq(), watermark);
          }
          return Future.succeededFuture();
        })
        .onComplete(_ -> connection.close());
  }

  private Future<Void> registerHandlers(PgConnectionConfig connectionConfig, JsonObject config) {
    var env = VertxEnvironment.of(vertx, config);
    clustered = env.bus().isClustered();
    int size = config.getInteger("poolSize", DEFAULT_POOL_SIZE);
    var idleTimeout =
        Duration.ofMillis(config.getLong("idleTimeoutMillis", DEFAULT_IDLE_TIMEOUT_MILLIS));
    var db =
        openDatabase(
            connectionConfig, size, DEFAULT_SETTINGS, PgPoolFactory.DEFAULT_READ_TIMEOUT, env);
    var lookupDb =
        openDatabase(connectionConfig, LOOKUP_POOL_SIZE, LOOKUP_SETTINGS, idleTimeout, env);
    var commitDb =
        openDatabase(connectionConfig, COMMIT_POOL_SIZE, COMMIT_SETTINGS, idleTimeout, env);
    var countDb =
        openDatabase(connectionConfig, COUNT_POOL_SIZE, DEFAULT_SETTINGS, COUNT_IDLE_TIMEOUT, env);
    LOG.info("Catalog ready database={}", connectionConfig);
    var journalEnabled = config.getBoolean("journal", false);
    var fence = new CatalogFence(db, env, rollbackDetector, journalEnabled);
    var changeLog = new ChangeLogRepository(db, env, fence, rollbackDetector, journalEnabled);
    var dispatcher = new CatalogDispatcher(env, fence, changeLog, Mode.IGNORE_FENCE);
    // Commits share a queue with session renewal and closing, which their overlapping shared row
    // locks would otherwise starve.
    var commitQueue = new KeyedSerialExecutor();
    registerBuckets(dispatcher, db, config);
    registerObjects(dispatcher, db, countDb);
    registerSessions(
        dispatcher,
        new WriteSessionRepository(
            commitDb, commitQueue, env, config.getLong("leaseMillis", DEFAULT_LEASE_MILLIS)));
    var commits = new CommitBatcher(commitDb, commitQueue, env);
    dispatcher
        .withMode(Mode.JOURNAL_ASYNC)
        .handle(
            CatalogContract.COMMIT_OBJECT,
            request -> commits.commit(request).recover(changeLog::failAfterJournal));
    registerLookups(dispatcher.withMode(Mode.CHECK_FENCE), new ObjectRepository(lookupDb));
    registerUploads(dispatcher, db);
    registerAttributes(dispatcher, db, lookupDb);
    registerRetention(dispatcher, db, countDb);
    registerHeals(dispatcher, db, countDb);
    registerOutages(dispatcher, db, countDb);
    registerScans(dispatcher, db, countDb, config);
    registerGc(dispatcher, db, countDb, config);
    registerJournal(dispatcher, db, countDb);
    var policies = new PolicyRepository(db);
    dispatcher.handle(CatalogPolicyContract.LIST_POLICY_ROWS, policies::list);
    dispatcher
        .withMode(Mode.JOURNAL_SYNC)
        .handle(CatalogPolicyContract.SAVE_POLICY_ROW, policies::save);
    var origins = new OriginRepository(db, env, fence);
    dispatcher.handle(CatalogOriginContract.GET_CLUSTER, origins::getCluster);
    dispatcher.handle(CatalogOriginContract.LIST_ORIGIN_ROWS, origins::list);
    // Cannot wait for the journal, which needs an origin to exist first. Origin markers hold the
    // same information.
    dispatcher
        .withMode(Mode.JOURNAL_ASYNC)
        .handle(CatalogOriginContract.SAVE_ORIGIN_ROW, origins::save);
    registerOriginRegistry(dispatcher, db, countDb);
    // Heartbeats use the lookup pool, so that slow background queries cannot delay them.
    var owners = new OriginOwnerRepository(lookupDb);
    dispatcher.handle(CatalogDirectoryContract.LIST_ORIGIN_OWNERS, owners::list);
    dispatcher.handle(CatalogDirectoryContract.CLAIM_ORIGINS, owners::claim);
    registerTrees(dispatcher, db);
    registerLeases(dispatcher, connectionConfig, config);
    if (clustered) {
      new VerdictFollower(env, fence, rollbackDetector).start();
    }
    return origins.initializeCluster().compose(_ -> env.bus().registered());
  }

  private void registerLeases(
      CatalogDispatcher dispatcher, PgConnectionConfig connectionConfig, JsonObject config) {
    var lease =
        Duration.ofMillis(config.getLong("singletonLeaseMillis", DEFAULT_SINGLETON_LEASE_MILLIS));
    var pool = openPool(connectionConfig, LEASE_POOL_SIZE, Map.of(), lease);
    // Ignores rollbacks, because the journal needs its lease to recover from one.
    var db = new Database(pool, dispatcher.env(), new CatalogRollbackDetector());
    var leases = new LeaseRepository(db, dispatcher.env().bus(), lease.toMillis());
    dispatcher.handle(CatalogLeaseContract.ACQUIRE_LEASE, leases::acquire);
    dispatcher.handle(CatalogLeaseContract.ACQUIRE_PERMANENT_LEASE, leases::acquirePermanently);
    dispatcher.handle(CatalogLeaseContract.RELEASE_LEASE, leases::release);
    var nodes = new NodeRepository(db);
    dispatcher.handle(CatalogNodeContract.RENEW_NODE, nodes::renew);
    dispatcher.handle(CatalogNodeContract.LIST_NODE_ROWS, nodes::list);
    dispatcher.handle(CatalogNodeContract.DROP_NODE, nodes::drop);
  }

  private static void registerOriginRegistry(
      CatalogDispatcher dispatcher, Database db, Database countDb) {
    var journalAsync = dispatcher.withMode(Mode.JOURNAL_ASYNC);
    var definitions = new OriginDefinitionRepository(db);
    dispatcher.handle(CatalogRegistryContract.LIST_DEFINITIONS, definitions::list);
    dispatcher.handle(CatalogRegistryContract.GET_ORIGIN_SECRETS, definitions::getSecrets);
    // Cannot wait for the journal, because this may define the first origin.
    journalAsync.handle(CatalogRegistryContract.SAVE_DEFINITION, definitions::save);
    dispatcher
        .withMode(Mode.JOURNAL_ASYNC)
        .handle(CatalogRegistryContract.SAVE_DEFINITIONS, definitions::saveAll);
    dispatcher
        .withMode(Mode.JOURNAL_SYNC)
        .handle(CatalogRegistryContract.DROP_ORIGIN, definitions::drop);
    var healthOverrides = new HealthOverrideRepository(db);
    dispatcher.handle(CatalogRegistryContract.GET_HEALTH_OVERRIDE, healthOverrides::get);
    dispatcher.handle(CatalogRegistryContract.SAVE_HEALTH_OVERRIDE, healthOverrides::save);
    var fenceChecked = dispatcher.withMode(Mode.CHECK_FENCE);
    var drains = new DrainRepository(db);
    journalAsync.handle(CatalogRegistryContract.SAVE_DRAIN, drains::save);
    fenceChecked.handle(CatalogRegistryContract.ENQUEUE_MOVES, drains::enqueueMoves);
    var drainCounts = new DrainRepository(countDb);
    dispatcher.handle(CatalogRegistryContract.LIST_DRAINS, drainCounts::list);
    fenceChecked.handle(
        CatalogRegistryContract.FIND_DRAIN_OBSTACLES, new DrainObstacleQuery(countDb)::find);
    fenceChecked.handle(CatalogRegistryContract.COUNT_USAGE, drainCounts::countUsage);
  }

  private void registerTrees(CatalogDispatcher dispatcher, Database db) {
    var trees = new TreeRepository(db);
    var journalSync = dispatcher.withMode(Mode.JOURNAL_SYNC);
    journalSync.handle(CatalogTreeContract.SAVE_TREE, trees::save);
    journalSync.handle(
        CatalogTreeContract.DROP_TREE,
        request -> invalidateDocuments(dispatcher, request.name(), trees.drop(request)));
    var fenceChecked = dispatcher.withMode(Mode.CHECK_FENCE);
    fenceChecked.handle(CatalogTreeContract.LOAD_TREES, trees::load);
    var files = new FileMetadataRepository(db);
    fenceChecked.handle(CatalogTreeContract.FIND_FILE_RECORDS, files::find);
    fenceChecked.handle(CatalogTreeContract.SAVE_FILE_RECORD, files::save);
    fenceChecked.handle(CatalogTreeContract.GET_BLOCK_CHECKSUMS, files::getBlockChecksums);
    var verifications = new TreeVerificationRepository(db);
    fenceChecked.handle(CatalogTreeVerificationContract.SAVE_VERIFICATION, verifications::save);
    fenceChecked.handle(CatalogTreeVerificationContract.LOAD_VERIFICATIONS, verifications::load);
    fenceChecked.handle(
        CatalogTreeVerificationContract.LIST_CORRUPT_FILES, verifications::listCorrupt);
    fenceChecked.handle(
        CatalogTreeVerificationContract.SAVE_EXPECTED_CHECKSUM,
        verifications::saveExpectedChecksum);
    dispatcher.handle(CatalogTreeContract.GET_FILE_ROOT, files::getRoot);
    dispatcher.handle(CatalogTreeContract.SAVE_FILE_ROOT, files::saveRoot);
    dispatcher.handle(
        CatalogLeaseContract.CHECK_LEASE_EPOCH, request -> LeaseRepository.checkEpoch(db, request));
    var treeObjects = new TreeObjectRepository(db);
    fenceChecked.handle(CatalogTreeObjectContract.FIND_TREE_OBJECTS, treeObjects::find);
    dispatcher
        .withMode(Mode.JOURNAL_ASYNC)
        .handle(CatalogTreeObjectContract.SAVE_TREE_OBJECT, treeObjects::save);
    var intents = new WriteIntentRepository(db);
    fenceChecked.handle(CatalogWriteIntentContract.OPEN_WRITE_INTENT, intents::open);
    fenceChecked.handle(CatalogWriteIntentContract.FIND_WRITE_INTENTS, intents::find);
    fenceChecked.handle(CatalogWriteIntentContract.CLAIM_WRITE_INTENTS, intents::claim);
    fenceChecked.handle(CatalogWriteIntentContract.RELEASE_WRITE_INTENTS, intents::release);
    fenceChecked.handle(CatalogWriteIntentContract.LIST_WRITE_INTENTS, intents::list);
    fenceChecked.handle(CatalogWriteIntentContract.UNDO_WRITE_INTENT, intents::undo);
    dispatcher
        .withMode(Mode.JOURNAL_ASYNC)
        .handle(CatalogWriteIntentContract.COMPLETE_WRITE_INTENT, intents::complete);
    journalSync.handle(CatalogWriteIntentContract.RETAIN_WRITE_INTENT, intents::retain);
  }

  private void registerBuckets(CatalogDispatcher dispatcher, Database db, JsonObject config) {
    var buckets =
        new BucketRepository(
            db,
            dispatcher.env().bus(),
            config.getInteger("originCount", 1),
            config.getString("poolStrategy", "RoundRobin"));
    var fenceChecked = dispatcher.withMode(Mode.CHECK_FENCE);
    fenceChecked.handle(CatalogContract.GET_BUCKET, buckets::get);
    fenceChecked.handle(CatalogContract.LIST_BUCKETS, buckets::list);
    var journalSync = dispatcher.withMode(Mode.JOURNAL_SYNC);
    journalSync.handle(CatalogContract.CREATE_BUCKET, buckets::create);
    journalSync.handle(
        CatalogContract.UPDATE_BUCKET,
        request ->
            buckets
                .update(request)
                .onSuccess(bucket -> {
                  if (request.layout() != null || request.strategy() != null) {
                    dispatcher.env().bus().publish(CatalogContract.LAYOUT_CHANGED, bucket);
                  }
                }));
    journalSync.handle(
        CatalogContract.DELETE_BUCKET,
        request -> invalidateDocuments(dispatcher, request.name(), buckets.delete(request)));
  }

  private void registerAttributes(CatalogDispatcher dispatcher, Database db, Database lookupDb) {
    dispatcher
        .withMode(Mode.CHECK_FENCE)
        .handle(
            CatalogAttributeContract.GET_BUCKET_DOCUMENTS,
            new BucketDocumentRepository(lookupDb)::get);
    var documents = new BucketDocumentRepository(db);
    var journalSync = dispatcher.withMode(Mode.JOURNAL_SYNC);
    journalSync.handle(
        CatalogAttributeContract.SET_BUCKET_DOCUMENT,
        request -> invalidateDocuments(dispatcher, request.bucket(), documents.set(request)));
    journalSync.handle(
        CatalogAttributeContract.UPDATE_VERSION_ATTRIBUTES,
        new VersionAttributeUpdater(db, dispatcher.env())::update);
  }

  /// Invalidates cached documents after a change, even a failed one, whose outcome may be unknown.
  private <A> Future<A> invalidateDocuments(
      CatalogDispatcher dispatcher, String bucket, Future<A> change) {
    return change.andThen(_ -> {
      BucketDocumentEpoch.of(vertx).advance();
      dispatcher
          .env()
          .bus()
          .publish(
              CatalogAttributeContract.BUCKET_DOCUMENTS_CHANGED,
              new CatalogAttributeContract.BucketDocumentsChanged(bucket));
    });
  }

  private static void registerSessions(
      CatalogDispatcher dispatcher, WriteSessionRepository sessions) {
    var fenceChecked = dispatcher.withMode(Mode.CHECK_FENCE);
    fenceChecked.handle(CatalogContract.OPEN_SESSION, sessions::open);
    fenceChecked.handle(CatalogContract.RENEW_SESSION, sessions::renew);
    dispatcher.handle(CatalogContract.CLOSE_SESSION, sessions::close);
  }

  private static void registerObjects(CatalogDispatcher dispatcher, Database db, Database countDb) {
    var fenceChecked = dispatcher.withMode(Mode.CHECK_FENCE);
    var env = dispatcher.env();
    dispatcher
        .withMode(Mode.JOURNAL_SYNC)
        .handle(CatalogContract.DELETE_OBJECTS, new ObjectDeleter(db, env)::delete);
    var listing = new ObjectListQuery(db);
    fenceChecked.handle(CatalogContract.LIST_OBJECTS, listing::list);
    fenceChecked.handle(CatalogContract.COUNT_OBJECTS, listing::count);
    fenceChecked.handle(CatalogContract.LIST_VERSIONS, new VersionListQuery(db)::list);
    fenceChecked.handle(
        CatalogContract.GET_DURABILITY, new DurabilityReportQuery(countDb, env)::get);
  }

  private static void registerLookups(CatalogDispatcher fenceChecked, ObjectRepository objects) {
    fenceChecked.handle(CatalogContract.FIND_OBJECT, objects::find);
    fenceChecked.handle(CatalogContract.HEAD_OBJECT, objects::head);
  }

  private void registerRetention(CatalogDispatcher dispatcher, Database db, Database countDb) {
    var policies = new RetentionPolicyRepository(db);
    var expirer = new ObjectExpirer(db, dispatcher.env());
    var fenceChecked = dispatcher.withMode(Mode.CHECK_FENCE);
    fenceChecked.handle(RetentionContract.GET_RETENTION_POLICY, policies::get);
    fenceChecked.handle(RetentionContract.PREVIEW_RETENTION_POLICY, policies::preview);
    fenceChecked.handle(RetentionContract.LIST_RETENTION_BUCKETS, _ -> policies.listBuckets());
    fenceChecked.handle(
        RetentionContract.COUNT_EXPIRED_TASKS,
        request -> TaskHistoryPurger.count(countDb, request.ageMillis()));
    fenceChecked.handle(
        RetentionContract.EXPIRE_PAGE,
        request ->
            expirer
                .expire(request)
                .compose(page ->
                    page.items().isEmpty() || request.dryRunRules() != null
                        ? Future.succeededFuture(page)
                        : dispatcher.changeLog().awaitJournal(page)));
    dispatcher
        .withMode(Mode.JOURNAL_SYNC)
        .handle(
            RetentionContract.CHANGE_RETENTION_POLICY,
            request ->
                request.bucket() == null
                    ? policies.change(request)
                    : invalidateDocuments(dispatcher, request.bucket(), policies.change(request)));
  }

  private static void registerUploads(CatalogDispatcher dispatcher, Database db) {
    var uploads = new MultipartUploadRepository(db, dispatcher.env());
    var fenceChecked = dispatcher.withMode(Mode.CHECK_FENCE);
    fenceChecked.handle(CatalogMultipartContract.FIND_UPLOAD, uploads::find);
    fenceChecked.handle(CatalogMultipartContract.LIST_PARTS, uploads::listParts);
    fenceChecked.handle(CatalogMultipartContract.LIST_PART_CHECKSUMS, uploads::listPartChecksums);
    fenceChecked.handle(CatalogMultipartContract.LIST_UPLOADS, uploads::list);
    var journalSync = dispatcher.withMode(Mode.JOURNAL_SYNC);
    // Shard footers alone are not enough to recover a part, and the wait is short relative to its
    // upload.
    journalSync.handle(CatalogMultipartContract.COMMIT_PART, uploads::commitPart);
    journalSync.handle(CatalogMultipartContract.CREATE_UPLOAD, uploads::create);
    journalSync.handle(
        CatalogMultipartContract.COMPLETE_UPLOAD,
        new MultipartCompleter(db, dispatcher.env())::complete);
    journalSync.handle(CatalogMultipartContract.ABORT_UPLOAD, uploads::abort);
  }

  private static void registerHeals(CatalogDispatcher dispatcher, Database db, Database countDb) {
    var fenceChecked = dispatcher.withMode(Mode.CHECK_FENCE);
    fenceChecked.handle(
        CatalogRepairHistoryContract.GET_SEGMENT_HISTORY,
        request -> RepairHistoryQuery.segmentHistory(db, request));
    fenceChecked.handle(
        CatalogRepairHistoryContract.GET_HEAL_BACKLOG, _ -> RepairHistoryQuery.backlog(countDb));
    var reports = new DamageReportRepository(db);
    var history = new UnitHistoryRepository(db.withAsyncCommit());
    fenceChecked.handle(
        CatalogHealContract.REPORT_DAMAGE,
        request ->
            reports
                .report(request)
                .compose(reported -> history.recordFaults(request).map(reported)));
    fenceChecked.handle(CatalogHealContract.REMAP_PRIORITIES, reports::remapPriorities);
    fenceChecked.handle(
        CatalogHealContract.CREATE_HEAL_REQUEST, new HealRequestCreator(db)::create);
    var requests = new HealRequestRepository(db);
    dispatcher.handle(CatalogHealContract.FIND_HEAL_REQUEST, requests::find);
    dispatcher.handle(CatalogHealContract.LIST_HEAL_REQUESTS, requests::list);
    fenceChecked.handle(CatalogHealContract.CANCEL_HEAL_REQUEST, requests::cancel);
    var claims = new HealClaimRepository(db.withAsyncCommit());
    fenceChecked.handle(CatalogHealContract.CLAIM_HEALS, claims::claim);
    fenceChecked.handle(CatalogHealContract.RENEW_HEAL, claims::renew);
    fenceChecked.handle(CatalogHealContract.RESET_HEAL_BACKOFF, claims::resetBackoff);
    dispatcher.handle(CatalogHealContract.LIST_HEAL_TASKS, claims::listTasks);
    dispatcher.handle(
        CatalogHealContract.GET_HEAL_QUEUE, new HealClaimRepository(countDb)::getQueueStats);
    var journalAsync = dispatcher.withMode(Mode.JOURNAL_ASYNC);
    journalAsync.handle(
        CatalogHealContract.MOVE_SHARDS, new ShardLocationUpdater(db.withGenericPlans())::move);
    journalAsync.handle(CatalogHealContract.COMPLETE_HEALS, new HealBatchTransaction(db)::complete);
    fenceChecked.handle(
        CatalogHealContract.COMPLETE_HEAL,
        new HealTaskCompleter(db.withAsyncCommit().withGenericPlans())::complete);
  }

  private static void registerOutages(CatalogDispatcher dispatcher, Database db, Database countDb) {
    var fenceChecked = dispatcher.withMode(Mode.CHECK_FENCE);
    var outages = new OriginOutageRepository(db);
    fenceChecked.handle(CatalogOutageContract.LIST_OUTAGES, outages::list);
    fenceChecked.handle(CatalogOutageContract.RECORD_OUTAGES, outages::record);
    dispatcher
        .withMode(Mode.JOURNAL_SYNC)
        .handle(CatalogOutageContract.MARK_LOST, outages::markLost);
    fenceChecked.handle(
        CatalogOutageContract.FIND_NEEDED_ORIGINS, new OriginOutageRepository(countDb)::findNeeded);
    var backfills = new BackfillEnqueuer(db, new DamageReportRepository(db));
    fenceChecked.handle(CatalogOutageContract.ENQUEUE_BACKFILLS, backfills::enqueueBackfills);
    fenceChecked.handle(CatalogOutageContract.ENQUEUE_TRIMS, backfills::enqueueTrims);
    fenceChecked.handle(
        CatalogRegistryContract.ENQUEUE_REMOVED_SHARDS, backfills::enqueueRemovedShards);
    var journalAsync = dispatcher.withMode(Mode.JOURNAL_ASYNC);
    journalAsync.handle(CatalogOutageContract.TRIM_SHARDS, new ExcessReplicaRepository(db)::trim);
    var restripes = new RestripeRepository(db);
    fenceChecked.handle(CatalogRestripeContract.ENQUEUE_RESTRIPES, restripes::enqueue);
    journalAsync.handle(CatalogRestripeContract.SWAP_SEGMENT, restripes::swap);
  }

  private static void registerScans(
      CatalogDispatcher dispatcher, Database db, Database countDb, JsonObject config) {
    var fenceChecked = dispatcher.withMode(Mode.CHECK_FENCE);
    var scans = new ScanRepository(db);
    fenceChecked.handle(CatalogScanContract.CREATE_SCAN, scans::create);
    fenceChecked.handle(CatalogScanContract.SAVE_SCAN, scans::save);
    dispatcher.handle(CatalogScanContract.FIND_SCAN, scans::find);
    dispatcher.handle(CatalogScanContract.LIST_SCANS, scans::list);
    dispatcher.handle(CatalogScanContract.LIST_ISSUES, scans::listIssues);
    var partitions = new PartitionScanRepository(db);
    fenceChecked.handle(CatalogScanContract.LIST_PARTITIONS, partitions::list);
    fenceChecked.handle(CatalogScanContract.GET_HORIZON, partitions::getHorizon);
    fenceChecked.handle(CatalogScanContract.LIST_SHARDS, partitions::listShards);
    fenceChecked.handle(CatalogScanContract.RECORD_VERIFIED, partitions::recordVerified);
    fenceChecked.handle(CatalogPackContract.FIND_SHARDS, partitions::findShards);
    fenceChecked.handle(
        CatalogScanSelectionContract.GET_VERIFICATION_AGE,
        new UnitHistoryRepository(countDb)::getVerificationAge);
    var ranges = new SegmentRangeRepository(db);
    fenceChecked.handle(CatalogScanSelectionContract.DESCRIBE_OBJECTS, ranges::describe);
    fenceChecked.handle(CatalogScanSelectionContract.SPLIT_SEGMENTS, ranges::split);
    fenceChecked.handle(CatalogScanSelectionContract.LIST_SEGMENT_RANGE, ranges::list);
    fenceChecked.handle(
        CatalogScanSelectionContract.RECORD_SEGMENTS_VERIFIED, ranges::recordVerified);
    fenceChecked.handle(
        CatalogScanSelectionContract.GET_UNIT_HISTORY, new UnitHistoryRepository(db)::getHistory);

    var packs = new PackScanRepository(db);
    fenceChecked.handle(CatalogPackContract.LIST_PACKS, packs::list);
    fenceChecked.handle(CatalogPackContract.SUMMARIZE_PACKS, packs::summarize);
    fenceChecked.handle(CatalogPackContract.LIST_RECORDS, packs::listRecords);
    fenceChecked.handle(CatalogPackContract.RECORD_PACKS_VERIFIED, packs::recordVerified);
    var orphans =
        new OrphanCandidateRepository(
            db, config.getLong("orphanGraceMillis", DEFAULT_ORPHAN_GRACE_MILLIS));
    fenceChecked.handle(CatalogScanContract.RECORD_ORPHAN_CANDIDATES, orphans::record);
  }

  private static void registerGc(
      CatalogDispatcher dispatcher, Database db, Database countDb, JsonObject config) {
    long graceMillis = config.getLong("graceMillis", DEFAULT_GRACE_MILLIS);
    long orphanGraceMillis = config.getLong("orphanGraceMillis", DEFAULT_ORPHAN_GRACE_MILLIS);
    var fenceChecked = dispatcher.withMode(Mode.CHECK_FENCE);
    // Data may be removed from an origin only after its deletion has been journaled.
    var journalSync = dispatcher.withMode(Mode.JOURNAL_SYNC);

    var garbage = new GarbageShardRepository(db, graceMillis, orphanGraceMillis);
    fenceChecked.handle(CatalogGcContract.RETIRE_SEGMENTS, garbage::retire);
    journalSync.handle(CatalogGcContract.LIST_GARBAGE_SHARDS, garbage::list);
    fenceChecked.handle(CatalogGcContract.CONFIRM_DELETED, garbage::confirmDeleted);
    var orphans =
        new OrphanLifecycleRepository(db, orphanGraceMillis, config.getBoolean("journal", false));
    fenceChecked.handle(CatalogGcContract.RECORD_PACKS, orphans::recordPacks);
    fenceChecked.handle(CatalogGcContract.RECORD_QUARANTINE, orphans::recordQuarantine);
    journalSync.handle(CatalogGcContract.CLASSIFY_ORPHANS, orphans::classify);
    fenceChecked.handle(CatalogGcContract.RECORD_ORPHAN_RESULTS, orphans::recordResults);
    var compaction = new PackCompactionRepository(db);
    fenceChecked.handle(CatalogGcContract.FIND_SPARSE_PACKS, compaction::findSparse);
    dispatcher
        .withMode(Mode.JOURNAL_ASYNC)
        .handle(CatalogGcContract.MOVE_RECORDS, compaction::move);
    var safeMode = new SafeModeRepository(db, graceMillis, orphanGraceMillis);
    fenceChecked.handle(
        CatalogGcContract.GET_GARBAGE_STATS,
        new SafeModeRepository(countDb, graceMillis, orphanGraceMillis)::getGarbageStats);
    fenceChecked.handle(CatalogGcContract.RECORD_VERIFY_STATS, safeMode::recordVerifyStats);
    fenceChecked.handle(CatalogGcContract.GET_VERIFY_STATS, safeMode::getVerifyStats);
    fenceChecked.handle(CatalogGcContract.SET_SAFE_MODE, safeMode::setSafeMode);
  }

  private static void registerJournal(CatalogDispatcher dispatcher, Database db, Database countDb) {
    dispatcher.handle(CatalogJournalContract.GET_JOURNAL_STATE, dispatcher.changeLog()::getState);
    dispatcher.handle(CatalogJournalContract.READ_CHANGES, dispatcher.changeLog()::read);
    dispatcher.handle(CatalogJournalContract.SET_FENCE, dispatcher.fence()::set);
    var snapshots = new SnapshotRepository(db, dispatcher.fence());
    dispatcher.handle(CatalogJournalContract.CREATE_SNAPSHOT, snapshots::create);
    dispatcher.handle(CatalogJournalContract.READ_SNAPSHOT, snapshots::read);
    dispatcher.handle(CatalogJournalContract.TRUNCATE_CHANGES, snapshots::truncateChanges);
    // Uses the pool for long queries, because finishing a rebuild reads every shard location.
    var rebuild = new CatalogRebuildRepository(countDb, dispatcher.fence(), dispatcher.changeLog());
    dispatcher.handle(CatalogJournalContract.BEGIN_REBUILD, rebuild::begin);
    dispatcher.handle(CatalogJournalContract.LOAD_SNAPSHOT, snapshots::load);
    dispatcher.handle(CatalogJournalContract.REPLAY_CHANGES, rebuild::replay);
    dispatcher.handle(CatalogJournalContract.FIND_UNKNOWN_WRITES, rebuild::findUnknownWrites);
    dispatcher.handle(CatalogJournalContract.FIND_PACKS_WITH_GAPS, rebuild::findPacksWithGaps);
    dispatcher.handle(CatalogJournalContract.IMPORT_VERSION, rebuild::importVersion);
    dispatcher.handle(CatalogJournalContract.FINISH_REBUILD, rebuild::finish);
  }
}
