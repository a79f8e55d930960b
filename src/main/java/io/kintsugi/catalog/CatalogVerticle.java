package io.kintsugi.catalog;

import static java.util.Objects.requireNonNull;

import io.kintsugi.catalog.CatalogDispatcher.Mode;
import io.kintsugi.catalog.bucket.BucketRepository;
import io.kintsugi.catalog.bucket.DurabilityReportQuery;
import io.kintsugi.catalog.changelog.CatalogFence;
import io.kintsugi.catalog.changelog.ChangeLogRepository;
import io.kintsugi.catalog.changelog.SnapshotRepository;
import io.kintsugi.catalog.db.CatalogRollbackDetector;
import io.kintsugi.catalog.db.Database;
import io.kintsugi.catalog.db.SerialTaskQueue;
import io.kintsugi.catalog.federation.FileMetadataRepository;
import io.kintsugi.catalog.federation.TreeRepository;
import io.kintsugi.catalog.federation.TreeVerificationRepository;
import io.kintsugi.catalog.federation.WriteIntentRepository;
import io.kintsugi.catalog.gc.GarbageShardRepository;
import io.kintsugi.catalog.gc.GcLeaseRepository;
import io.kintsugi.catalog.gc.OrphanCandidateRepository;
import io.kintsugi.catalog.gc.OrphanLifecycleRepository;
import io.kintsugi.catalog.gc.PackCompactionRepository;
import io.kintsugi.catalog.gc.SafeModeRepository;
import io.kintsugi.catalog.heal.ActiveHealQuery;
import io.kintsugi.catalog.heal.BackfillEnqueuer;
import io.kintsugi.catalog.heal.DamageReportRepository;
import io.kintsugi.catalog.heal.ExcessReplicaRepository;
import io.kintsugi.catalog.heal.HealBatchTransaction;
import io.kintsugi.catalog.heal.HealClaimRepository;
import io.kintsugi.catalog.heal.HealRequestCreator;
import io.kintsugi.catalog.heal.HealRequestRepository;
import io.kintsugi.catalog.heal.HealTaskCompleter;
import io.kintsugi.catalog.heal.RestripeRepository;
import io.kintsugi.catalog.heal.ShardLocationUpdater;
import io.kintsugi.catalog.object.CommitBatcher;
import io.kintsugi.catalog.object.MultipartCompleter;
import io.kintsugi.catalog.object.MultipartUploadRepository;
import io.kintsugi.catalog.object.ObjectDeleter;
import io.kintsugi.catalog.object.ObjectListQuery;
import io.kintsugi.catalog.object.ObjectRepository;
import io.kintsugi.catalog.object.VersionListQuery;
import io.kintsugi.catalog.object.WriteSessionRepository;
import io.kintsugi.catalog.origin.DrainRepository;
import io.kintsugi.catalog.origin.HealthOverrideRepository;
import io.kintsugi.catalog.origin.OriginDefinitionRepository;
import io.kintsugi.catalog.origin.OriginOutageRepository;
import io.kintsugi.catalog.origin.OriginRepository;
import io.kintsugi.catalog.recovery.CatalogRebuildRepository;
import io.kintsugi.catalog.scan.PackScanRepository;
import io.kintsugi.catalog.scan.PartitionScanRepository;
import io.kintsugi.catalog.scan.ScanRepository;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOutageContract;
import io.kintsugi.contract.catalog.CatalogPackContract;
import io.kintsugi.contract.catalog.CatalogPolicyContract;
import io.kintsugi.contract.catalog.CatalogRegistryContract;
import io.kintsugi.contract.catalog.CatalogRestripeContract;
import io.kintsugi.contract.catalog.CatalogScanContract;
import io.kintsugi.contract.catalog.CatalogTreeContract;
import io.kintsugi.contract.catalog.CatalogTreeVerificationContract;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract;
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
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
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
/// - `graceMillis`: how long deleted data is retained (one day)
/// - `leaseMillis`: the lease of write sessions and garbage collection (one minute)
/// - `silenceMillis`: how long commits and lookups wait for an unresponsive database (one minute)
/// - `journal`: whether the journal is deployed. If so, the catalog starts fenced, and changes that
///   write no shards wait until they are journaled.
public final class CatalogVerticle extends VerticleBase {
  private static final Logger LOG = LoggerFactory.getLogger(CatalogVerticle.class);

  /// Plans each execution separately, because a cached plan may date from when the tables were
  /// empty. The low page cost reflects that rows are mostly in memory.
  private static final Map<String, String> SETTINGS =
      Map.of("plan_cache_mode", "force_custom_plan", "random_page_cost", "1.1");

  /// Caches plans for single-row lookups: the index is always the best plan, and planning would
  /// cost more than the lookup.
  private static final Map<String, String> LOOKUP_SETTINGS =
      Map.of("plan_cache_mode", "force_generic_plan", "enable_seqscan", "off");

  /// Caches plans for commits, whose statements have only one sensible plan. Planning took a
  /// quarter of the server time per small object.
  private static final Map<String, String> COMMIT_SETTINGS =
      Map.of("plan_cache_mode", "force_generic_plan", "random_page_cost", "1.1");

  private static final int POOL_SIZE = 8;

  /// Commit batches run serially.
  private static final int COMMIT_POOL_SIZE = 1;

  private static final int LOOKUP_POOL_SIZE = 4;

  /// Full-table aggregates can run for minutes, even after the caller times out, so they get their
  /// own pool.
  private static final int COUNT_POOL_SIZE = 4;

  private static final Duration COUNT_SILENCE = Duration.ofHours(6);

  private static final long GRACE_MILLIS = 86_400_000;
  private static final long LEASE_MILLIS = 60_000;
  private static final long SILENCE_MILLIS = 60_000;

  private final List<Pool> pools = new ArrayList<>();
  private final CatalogRollbackDetector progress = new CatalogRollbackDetector();

  @Override
  public Future<?> start() {
    var config = config();
    return vertx
        .executeBlocking(() -> migrated(config))
        .compose(address -> serve(requireNonNull(address), config));
  }

  @Override
  public Future<?> stop() {
    return Future.join(pools.stream().map(Pool::close).toList());
  }

  private static PgConnectionConfig migrated(JsonObject config) throws java.io.IOException {
    var file = config.getString("postgresFile");
    var uri = file == null ? config.getString("postgres") : Files.readString(Path.of(file)).strip();
    if (uri == null) {
      throw new IllegalArgumentException("Cannot start the catalog: set 'postgres' or 'postgresFile'");
    }
    var address = PgConnectionConfig.parse(uri);
    SchemaMigrator.apply(address);
    return address;
  }

  private Database open(
      PgConnectionConfig address,
      int size,
      Map<String, String> settings,
      Duration silence,
      RuntimeEnvironment env) {
    var opened = PgPoolFactory.open(vertx, address, size, settings, silence, this::greet);
    pools.add(opened);
    return new Database(opened, env, progress);
  }

  /// Checks for a rollback or failover, since each new connection may reach a different server. A
  /// connection to a standby is terminated so that the next one can reach the primary.
  private void greet(SqlConnection connection) {
    var known = progress.known();
    connection
        .query("SELECT seq, pg_is_in_recovery() FROM clock")
        .execute()
        .compose(rows -> {
          var row = rows.iterator().next();
          if (row.getBoolean(1)) {
            LOG.warn("Connected to a standby database; reconnecting");
            return connection.query("SELECT pg_terminate_backend(pg_backend_pid())").execute();
          }
          progress.met(row.getLong(0), known);
          return Future.succeededFuture();
        })
        .onComplete(_ -> connection.close());
  }

  private Future<Void> serve(PgConnectionConfig address, JsonObject config) {
    var env = VertxEnvironment.of(vertx, config);
    int size = config.getInteger("poolSize", POOL_SIZE);
    var silence = Duration.ofMillis(config.getLong("silenceMillis", SILENCE_MILLIS));
    var db = open(address, size, SETTINGS, PgPoolFactory.SILENCE_MAX, env);
    var lookups = open(address, LOOKUP_POOL_SIZE, LOOKUP_SETTINGS, silence, env);
    var taking = open(address, COMMIT_POOL_SIZE, COMMIT_SETTINGS, silence, env);
    var counts = open(address, COUNT_POOL_SIZE, SETTINGS, COUNT_SILENCE, env);
    LOG.info("Catalog ready database={}", address);
    var journalled = config.getBoolean("journal", false);
    var guard = new CatalogFence(db, env, progress, journalled);
    var changes = new ChangeLogRepository(db, env, guard, progress, journalled);
    var desk = new CatalogDispatcher(env, guard, changes, Mode.ALWAYS);
    var lane = new SerialTaskQueue();
    answerBuckets(desk, db, config);
    answerObjects(desk, db, counts);
    answerSessions(
        desk,
        new WriteSessionRepository(taking, lane, env, config.getLong("leaseMillis", LEASE_MILLIS)));
    var commits = new CommitBatcher(taking, lane, env);
    desk.in(Mode.HINTED)
        .answer(
            CatalogContract.COMMIT_OBJECT,
            request -> commits.commit(request).recover(changes::refused));
    answerLookups(desk.in(Mode.GUARDED), new ObjectRepository(lookups));
    answerUploads(desk, db);
    answerHeals(desk, db, counts);
    answerAbsences(desk, db, counts);
    answerScans(desk, db, config);
    answerCollection(desk, db, counts, config);
    answerJournal(desk, db, counts);
    var policies = new PolicyRepository(db);
    desk.answer(CatalogPolicyContract.LIST_POLICY_ROWS, policies::list);
    desk.in(Mode.LASTING).answer(CatalogPolicyContract.SAVE_POLICY_ROW, policies::save);
    var origins = new OriginRepository(db, env, guard);
    desk.answer(CatalogOriginContract.GET_CLUSTER, origins::cluster);
    desk.answer(CatalogOriginContract.LIST_ORIGIN_ROWS, origins::list);
    // Cannot wait for the journal, which needs an origin to exist first. Origin markers hold the
    // same information.
    desk.in(Mode.HINTED).answer(CatalogOriginContract.SAVE_ORIGIN_ROW, origins::save);
    answerRegistry(desk, db, counts);
    answerTrees(desk, db);
    return origins.found().compose(_ -> env.bus().registered());
  }

  private static void answerRegistry(CatalogDispatcher desk, Database db, Database counts) {
    var hinted = desk.in(Mode.HINTED);
    var definitions = new OriginDefinitionRepository(db);
    desk.answer(CatalogRegistryContract.LIST_DEFINITIONS, definitions::list);
    // Cannot wait for the journal, because this may define the first origin.
    hinted.answer(CatalogRegistryContract.SAVE_DEFINITION, definitions::save);
    desk.in(Mode.LASTING).answer(CatalogRegistryContract.DROP_ORIGIN, definitions::drop);
    var words = new HealthOverrideRepository(db);
    desk.answer(CatalogRegistryContract.GET_FORCED_HEALTH, words::get);
    desk.answer(CatalogRegistryContract.SAVE_FORCED_HEALTH, words::save);
    var guarded = desk.in(Mode.GUARDED);
    var drains = new DrainRepository(db);
    hinted.answer(CatalogRegistryContract.SAVE_DRAIN, drains::save);
    guarded.answer(CatalogRegistryContract.OPEN_MOVES, drains::open);
    var counting = new DrainRepository(counts);
    desk.answer(CatalogRegistryContract.LIST_DRAINS, counting::list);
    guarded.answer(CatalogRegistryContract.COUNT_USAGE, counting::usage);
  }

  private static void answerTrees(CatalogDispatcher desk, Database db) {
    var trees = new TreeRepository(db);
    var lasting = desk.in(Mode.LASTING);
    lasting.answer(CatalogTreeContract.SAVE_TREE, trees::save);
    lasting.answer(CatalogTreeContract.DROP_TREE, trees::drop);
    var guarded = desk.in(Mode.GUARDED);
    guarded.answer(CatalogTreeContract.LOAD_TREES, trees::load);
    var files = new FileMetadataRepository(db);
    guarded.answer(CatalogTreeContract.FIND_FILE_RECORDS, files::find);
    guarded.answer(CatalogTreeContract.SAVE_FILE_RECORD, files::save);
    var care = new TreeVerificationRepository(db);
    guarded.answer(CatalogTreeVerificationContract.SAVE_VERIFICATION, care::save);
    guarded.answer(CatalogTreeVerificationContract.LOAD_VERIFICATIONS, care::load);
    guarded.answer(CatalogTreeVerificationContract.LIST_ROTTEN, care::rotten);
    guarded.answer(CatalogTreeVerificationContract.EXPECT_FILE, care::expect);
    desk.answer(CatalogTreeContract.GET_FILE_ROOT, files::root);
    desk.answer(CatalogTreeContract.SAVE_FILE_ROOT, files::saveRoot);
    var deeds = new WriteIntentRepository(db);
    guarded.answer(CatalogWriteIntentContract.OPEN_DEED, deeds::open);
    guarded.answer(CatalogWriteIntentContract.FIND_DEEDS, deeds::find);
    guarded.answer(CatalogWriteIntentContract.CLAIM_DEEDS, deeds::claim);
    guarded.answer(CatalogWriteIntentContract.RELEASE_DEEDS, deeds::release);
    guarded.answer(CatalogWriteIntentContract.LIST_DEEDS, deeds::list);
    guarded.answer(CatalogWriteIntentContract.UNDO_DEED, deeds::undo);
    desk.in(Mode.HINTED).answer(CatalogWriteIntentContract.SETTLE_DEED, deeds::settle);
    lasting.answer(CatalogWriteIntentContract.KEEP_DEED, deeds::keep);
  }

  private static void answerBuckets(CatalogDispatcher desk, Database db, JsonObject config) {
    var buckets =
        new BucketRepository(
            db,
            config.getInteger("originCount", 1),
            config.getString("poolStrategy", "RoundRobin"));
    var guarded = desk.in(Mode.GUARDED);
    guarded.answer(CatalogContract.GET_BUCKET, buckets::get);
    guarded.answer(CatalogContract.LIST_BUCKETS, buckets::list);
    var lasting = desk.in(Mode.LASTING);
    lasting.answer(CatalogContract.CREATE_BUCKET, buckets::create);
    lasting.answer(CatalogContract.CHANGE_BUCKET, buckets::change);
    lasting.answer(CatalogContract.DELETE_BUCKET, buckets::delete);
  }

  private static void answerSessions(CatalogDispatcher desk, WriteSessionRepository sessions) {
    var guarded = desk.in(Mode.GUARDED);
    guarded.answer(CatalogContract.OPEN_SESSION, sessions::open);
    guarded.answer(CatalogContract.RENEW_SESSION, sessions::renew);
    desk.answer(CatalogContract.CLOSE_SESSION, sessions::close);
  }

  private static void answerObjects(CatalogDispatcher desk, Database db, Database counts) {
    var guarded = desk.in(Mode.GUARDED);
    var env = desk.env();
    desk.in(Mode.LASTING)
        .answer(CatalogContract.DELETE_OBJECTS, new ObjectDeleter(db, env)::delete);
    var listing = new ObjectListQuery(db);
    guarded.answer(CatalogContract.LIST_OBJECTS, listing::list);
    guarded.answer(CatalogContract.COUNT_OBJECTS, listing::count);
    guarded.answer(CatalogContract.LIST_VERSIONS, new VersionListQuery(db)::list);
    guarded.answer(CatalogContract.GET_STANDING, new DurabilityReportQuery(counts, env)::get);
  }

  private static void answerLookups(CatalogDispatcher guarded, ObjectRepository objects) {
    guarded.answer(CatalogContract.FIND_OBJECT, objects::find);
    guarded.answer(CatalogContract.HEAD_OBJECT, objects::head);
  }

  private static void answerUploads(CatalogDispatcher desk, Database db) {
    var uploads = new MultipartUploadRepository(db, desk.env());
    var guarded = desk.in(Mode.GUARDED);
    guarded.answer(CatalogMultipartContract.FIND_UPLOAD, uploads::find);
    guarded.answer(CatalogMultipartContract.LIST_PARTS, uploads::parts);
    guarded.answer(CatalogMultipartContract.LIST_UPLOADS, uploads::list);
    var lasting = desk.in(Mode.LASTING);
    // Shard footers alone are not enough to recover a part, and the wait is short relative to its
    // upload.
    lasting.answer(CatalogMultipartContract.COMMIT_PART, uploads::commitPart);
    lasting.answer(CatalogMultipartContract.CREATE_UPLOAD, uploads::create);
    lasting.answer(
        CatalogMultipartContract.COMPLETE_UPLOAD, new MultipartCompleter(db, desk.env())::complete);
    lasting.answer(CatalogMultipartContract.ABORT_UPLOAD, uploads::abort);
  }

  private static void answerHeals(CatalogDispatcher desk, Database db, Database counts) {
    var guarded = desk.in(Mode.GUARDED);
    var reports = new DamageReportRepository(db);
    guarded.answer(CatalogHealContract.REPORT_DAMAGE, reports::report);
    guarded.answer(CatalogHealContract.REMAP_PRIORITIES, reports::remap);
    guarded.answer(CatalogHealContract.OPEN_REQUEST, new HealRequestCreator(db)::open);
    var requests = new HealRequestRepository(db);
    desk.answer(CatalogHealContract.FIND_REQUEST, requests::find);
    desk.answer(CatalogHealContract.LIST_REQUESTS, requests::list);
    guarded.answer(CatalogHealContract.CANCEL_REQUEST, requests::cancel);
    var claims = new HealClaimRepository(db.relaxed());
    guarded.answer(CatalogHealContract.CLAIM_HEALS, claims::claim);
    guarded.answer(CatalogHealContract.RENEW_HEAL, claims::renew);
    guarded.answer(CatalogHealContract.HASTEN_HEALS, claims::hasten);
    desk.answer(CatalogHealContract.LIST_ACTIVE, new ActiveHealQuery(db)::list);
    desk.answer(CatalogHealContract.GET_QUEUE, new HealClaimRepository(counts)::queue);
    var hinted = desk.in(Mode.HINTED);
    hinted.answer(CatalogHealContract.MOVE_SHARDS, new ShardLocationUpdater(db.keyed())::move);
    hinted.answer(CatalogHealContract.MEND_MANY, new HealBatchTransaction(db)::mend);
    guarded.answer(
        CatalogHealContract.SETTLE_HEAL, new HealTaskCompleter(db.relaxed().keyed())::settle);
  }

  private static void answerAbsences(CatalogDispatcher desk, Database db, Database counts) {
    var guarded = desk.in(Mode.GUARDED);
    var absences = new OriginOutageRepository(db);
    guarded.answer(CatalogOutageContract.LIST_ABSENCES, absences::list);
    guarded.answer(CatalogOutageContract.NOTE_ABSENCES, absences::note);
    desk.in(Mode.LASTING).answer(CatalogOutageContract.DECLARE_LOST, absences::declare);
    guarded.answer(CatalogOutageContract.FIND_NEEDED, new OriginOutageRepository(counts)::needed);
    var rebuilds = new BackfillEnqueuer(db, new DamageReportRepository(db));
    guarded.answer(CatalogOutageContract.OPEN_REBUILDS, rebuilds::open);
    guarded.answer(CatalogOutageContract.OPEN_TRIMS, rebuilds::openTrims);
    guarded.answer(CatalogRegistryContract.OPEN_DEPARTED, rebuilds::openDeparted);
    var hinted = desk.in(Mode.HINTED);
    hinted.answer(CatalogOutageContract.TRIM_SHARDS, new ExcessReplicaRepository(db)::trim);
    var relays = new RestripeRepository(db);
    guarded.answer(CatalogRestripeContract.OPEN_RELAYS, relays::open);
    hinted.answer(CatalogRestripeContract.SWAP_SEGMENT, relays::swap);
  }

  private static void answerScans(CatalogDispatcher desk, Database db, JsonObject config) {
    var guarded = desk.in(Mode.GUARDED);
    var scans = new ScanRepository(db);
    guarded.answer(CatalogScanContract.CREATE_SCAN, scans::create);
    guarded.answer(CatalogScanContract.SAVE_SCAN, scans::save);
    desk.answer(CatalogScanContract.FIND_SCAN, scans::find);
    desk.answer(CatalogScanContract.LIST_SCANS, scans::list);
    desk.answer(CatalogScanContract.LIST_ISSUES, scans::issues);
    var extents = new PartitionScanRepository(db);
    guarded.answer(CatalogScanContract.LIST_EXTENTS, extents::list);
    guarded.answer(CatalogScanContract.GET_HORIZON, extents::horizon);
    guarded.answer(CatalogScanContract.LIST_SHARDS, extents::shards);
    guarded.answer(CatalogScanContract.NOTE_VERIFIED, extents::noteVerified);
    guarded.answer(CatalogPackContract.FIND_SHARDS, extents::find);
    var packs = new PackScanRepository(db);
    guarded.answer(CatalogPackContract.LIST_PACKS, packs::list);
    guarded.answer(CatalogPackContract.SUM_PACKS, packs::sum);
    guarded.answer(CatalogPackContract.LIST_RECORDS, packs::records);
    guarded.answer(CatalogPackContract.NOTE_PACKS_VERIFIED, packs::noteVerified);
    var orphans = new OrphanCandidateRepository(db, config.getLong("graceMillis", GRACE_MILLIS));
    guarded.answer(CatalogScanContract.NOTE_UNREFERENCED, orphans::note);
  }

  private static void answerCollection(
      CatalogDispatcher desk, Database db, Database counts, JsonObject config) {
    long graceMillis = config.getLong("graceMillis", GRACE_MILLIS);
    var guarded = desk.in(Mode.GUARDED);
    // Data may be removed from an origin only after its deletion has been journaled.
    var lasting = desk.in(Mode.LASTING);
    var lease = new GcLeaseRepository(db, config.getLong("leaseMillis", LEASE_MILLIS));
    guarded.answer(CatalogGcContract.HOLD_COLLECTION, lease::hold);
    var remnants = new GarbageShardRepository(db, graceMillis);
    guarded.answer(CatalogGcContract.RETIRE_SEGMENTS, remnants::retire);
    lasting.answer(CatalogGcContract.LIST_REMNANTS, remnants::list);
    guarded.answer(CatalogGcContract.CONFIRM_GONE, remnants::confirm);
    var litters =
        new OrphanLifecycleRepository(db, graceMillis, config.getBoolean("journal", false));
    guarded.answer(CatalogGcContract.NOTE_PACKS, litters::notePacks);
    guarded.answer(CatalogGcContract.NOTE_QUARANTINE, litters::noteQuarantine);
    lasting.answer(CatalogGcContract.JUDGE_NAMES, litters::judge);
    guarded.answer(CatalogGcContract.SETTLE_NAMES, litters::settle);
    var sparse = new PackCompactionRepository(db);
    guarded.answer(CatalogGcContract.FIND_SPARSE, sparse::find);
    desk.in(Mode.HINTED).answer(CatalogGcContract.MOVE_RECORDS, sparse::move);
    var brakes = new SafeModeRepository(db, graceMillis);
    guarded.answer(
        CatalogGcContract.GET_LITTER, new SafeModeRepository(counts, graceMillis)::litter);
    guarded.answer(CatalogGcContract.NOTE_VERDICTS, brakes::note);
    guarded.answer(CatalogGcContract.LIST_VERDICTS, brakes::list);
    guarded.answer(CatalogGcContract.SET_BRAKE, brakes::set);
  }

  private static void answerJournal(CatalogDispatcher desk, Database db, Database counts) {
    desk.answer(CatalogJournalContract.GET_JOURNAL_STATE, desk.changes()::state);
    desk.answer(CatalogJournalContract.READ_CHANGES, desk.changes()::read);
    desk.answer(CatalogJournalContract.SET_GUARD, desk.guard()::set);
    var snapshots = new SnapshotRepository(db, desk.guard());
    desk.answer(CatalogJournalContract.MAKE_SNAPSHOT, snapshots::make);
    desk.answer(CatalogJournalContract.READ_SNAPSHOT, snapshots::read);
    desk.answer(CatalogJournalContract.FORGET_CHANGES, snapshots::forget);
    // Uses the pool for long queries, because finishing a rebuild reads every shard location.
    var rebuild = new CatalogRebuildRepository(counts, desk.guard(), desk.changes());
    desk.answer(CatalogJournalContract.BEGIN_REBUILD, rebuild::begin);
    desk.answer(CatalogJournalContract.LOAD_SNAPSHOT, snapshots::load);
    desk.answer(CatalogJournalContract.REPLAY_CHANGES, rebuild::replay);
    desk.answer(CatalogJournalContract.FIND_UNKNOWN, rebuild::unknown);
    desk.answer(CatalogJournalContract.FIND_GAPPED, rebuild::gapped);
    desk.answer(CatalogJournalContract.ADOPT_VERSION, rebuild::adopt);
    desk.answer(CatalogJournalContract.FINISH_REBUILD, rebuild::finish);
  }
}
