package io.kintsugi.testing;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.DurabilityReport;
import io.kintsugi.contract.catalog.CatalogContract.OpenSession;
import io.kintsugi.contract.catalog.CatalogContract.RenewSession;
import io.kintsugi.contract.catalog.CatalogContract.Session;
import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogGcContract.DiscardShards;
import io.kintsugi.contract.catalog.CatalogGcContract.VerifySample;
import io.kintsugi.contract.catalog.CatalogGcContract.WrittenShard;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.ClaimHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.ClaimedHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.CompleteHeal;
import io.kintsugi.contract.catalog.CatalogHealContract.CompleteHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.CreateHealRequest;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.DamageReported;
import io.kintsugi.contract.catalog.CatalogHealContract.HealBackoffReset;
import io.kintsugi.contract.catalog.CatalogHealContract.HealQueueStats;
import io.kintsugi.contract.catalog.CatalogHealContract.HealRequest;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTask;
import io.kintsugi.contract.catalog.CatalogHealContract.HealedSegment;
import io.kintsugi.contract.catalog.CatalogHealContract.HealsCompleted;
import io.kintsugi.contract.catalog.CatalogHealContract.MoveShards;
import io.kintsugi.contract.catalog.CatalogHealContract.RemapPriorities;
import io.kintsugi.contract.catalog.CatalogHealContract.RenewHeal;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.catalog.CatalogHealContract.ResetHealBackoff;
import io.kintsugi.contract.catalog.CatalogHealContract.ShardMove;
import io.kintsugi.contract.catalog.CatalogHealContract.ShardsMoved;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.Cluster;
import io.kintsugi.contract.catalog.CatalogScanContract;
import io.kintsugi.contract.catalog.CatalogScanContract.ConfirmedOrphans;
import io.kintsugi.contract.catalog.CatalogScanContract.CreateScan;
import io.kintsugi.contract.catalog.CatalogScanContract.Issue;
import io.kintsugi.contract.catalog.CatalogScanContract.ListScans;
import io.kintsugi.contract.catalog.CatalogScanContract.ListShards;
import io.kintsugi.contract.catalog.CatalogScanContract.PartitionList;
import io.kintsugi.contract.catalog.CatalogScanContract.RecordVerified;
import io.kintsugi.contract.catalog.CatalogScanContract.SaveScan;
import io.kintsugi.contract.catalog.CatalogScanContract.ScanRow;
import io.kintsugi.contract.catalog.CatalogScanContract.ScanRows;
import io.kintsugi.contract.catalog.CatalogScanContract.SegmentRow;
import io.kintsugi.contract.catalog.CatalogScanContract.ShardRows;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.heal.HealMode;
import io.kintsugi.contract.model.heal.HealOutcome;
import io.kintsugi.contract.model.heal.HealStatus;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.model.scan.ScanState;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.WriteId;
import io.vertx.core.Future;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The fake catalog for unit tests. This class handles sessions, scans and heals; the other
/// contracts are in the parts it exposes.
///
/// `CatalogConformance` checks it against PostgreSQL. Tests may commit objects and report damage,
/// or supply the segments, heal tasks and garbage directly. The change log is always supplied.
/// There are no grace periods, and a task whose claim was completed is not retried.
public final class InMemoryCatalog {
  private static final int PAGE_ROWS = 3;

  public volatile long sessionLeaseMillis = 60_000;

  public final AtomicInteger failingScanLookups = new AtomicInteger();
  public final AtomicInteger failingPartitionLists = new AtomicInteger();
  public final Map<String, SegmentRow> rows = new ConcurrentSkipListMap<>();
  public final Map<String, ScanRow> scans = new ConcurrentHashMap<>();
  public final List<Issue> issues = new CopyOnWriteArrayList<>();
  public final List<ReportDamage> reports = new CopyOnWriteArrayList<>();
  public final List<RecordVerified> coverage = new CopyOnWriteArrayList<>();
  public final List<VerifySample> verifyStats = new CopyOnWriteArrayList<>();
  public final List<String> unreferenced = new CopyOnWriteArrayList<>();
  public final Set<String> orphans = ConcurrentHashMap.newKeySet();
  public final ConcurrentLinkedQueue<HealTask> dueTasks = new ConcurrentLinkedQueue<>();
  public final LinkedBlockingQueue<CompleteHeal> healResults = new LinkedBlockingQueue<>();
  public final LinkedBlockingQueue<ClaimHeals> claims = new LinkedBlockingQueue<>();
  public final List<MoveShards> moves = new CopyOnWriteArrayList<>();
  public final List<RemapPriorities> remaps = new CopyOnWriteArrayList<>();
  public final List<CreateHealRequest> requests = new CopyOnWriteArrayList<>();

  public final FakeCatalogPacks packs = new FakeCatalogPacks(rows);

  public final FakeCatalogOutages outages = new FakeCatalogOutages(this);

  private final AtomicLong taskIds = new AtomicLong();

  public volatile Instant created = Instant.EPOCH;

  /// If set, supplies the creation times of scans and the times of their coverage.
  public volatile @Nullable InstantSource scanClock;

  /// Makes the store look larger to scans.
  public volatile long extraObjects;

  public final Map<String, OpenSession> sessions = new ConcurrentHashMap<>();

  public final Set<String> closedSessions = ConcurrentHashMap.newKeySet();

  public final List<RenewSession> sessionRenewals = new CopyOnWriteArrayList<>();
  public final List<WrittenShard> discarded = new CopyOnWriteArrayList<>();
  public volatile boolean discardsFail;
  private final Map<String, Long> lowWatermarks = new ConcurrentHashMap<>();
  private final Set<String> refusedWrites = ConcurrentHashMap.newKeySet();
  public final AtomicLong sessionCount = new AtomicLong();

  public final FakeCatalogObjects objects = new FakeCatalogObjects(this);
  public final FakeCatalogStorageClasses storageClasses =
      new FakeCatalogStorageClasses(objects::usesClass);
  public final FakeCatalogUploads uploads = new FakeCatalogUploads(this);
  public final FakeCatalogGc gc = new FakeCatalogGc(this);
  public final FakeCatalogChangeLog changeLog = new FakeCatalogChangeLog(this);

  public volatile boolean diskFull;

  public final LinkedBlockingQueue<OpenSession> sessionsRefused = new LinkedBlockingQueue<>();

  public final Map<Long, ActiveClaim> activeClaims = new ConcurrentHashMap<>();
  private final Set<Long> claimedTaskIds = ConcurrentHashMap.newKeySet();
  private final Map<Long, Integer> completedAttempts = new ConcurrentHashMap<>();
  public final LinkedBlockingQueue<RenewHeal> renewals = new LinkedBlockingQueue<>();
  public final LinkedBlockingQueue<ResetHealBackoff> backoffResets = new LinkedBlockingQueue<>();

  /// Called before shards are moved.
  public volatile Consumer<MoveShards> beforeMove = _ -> {};

  public record ActiveClaim(String owner, HealTask task) {}

  /// Whether claims honor the requested batch size.
  public volatile boolean claimsBatches;

  public final LinkedBlockingQueue<CompleteHeals> batchCommits = new LinkedBlockingQueue<>();

  public volatile boolean batchCommitsFail;

  /// Rejects every renewal and commit as if another node held the claim.
  public volatile boolean claimsLost;

  /// Delays each scan save until the returned future completes.
  public volatile Function<SaveScan, Future<Void>> beforeScanSave = _ -> Future.succeededFuture();

  public void store(StoredSegment stored) {
    objects.ensureBucket(stored.row().bucket());
    rows.put(stored.writeId(), stored.row());
  }

  public Segment segment(StoredSegment stored) {
    var row = rows.get(stored.writeId());
    if (row == null) {
      throw new AssertionError("no row of " + stored.writeId());
    }
    return row.segment();
  }

  public void queueHeal(StoredSegment stored, HealMode mode, List<Damage> damages) {
    queueHeal(stored, mode, damages, 1, 0);
  }

  public void queueHeal(
      StoredSegment stored, HealMode mode, List<Damage> damages, int attempt, int failures) {
    var row = rows.getOrDefault(stored.writeId(), stored.row());
    dueTasks.add(newTask(taskIds.incrementAndGet(), attempt, failures, row, damages, mode));
  }

  private static HealTask newTask(
      long id, int attempt, int failures, SegmentRow row, List<Damage> damages, HealMode mode) {
    return new HealTask(
        id,
        attempt,
        failures,
        row.bucket(),
        row.key(),
        row.versionId(),
        row.segment(),
        damages,
        Priority.NORMAL,
        mode,
        HealCause.SCAN,
        null);
  }

  /// Lets a healer outside the test hold the first claim on a task for a segment.
  public void grantClaim(long taskId, Segment segment) {
    var row = new SegmentRow("", "standard", "", null, 1, segment, Instant.EPOCH, null);
    activeClaims.put(
        taskId,
        new ActiveClaim("healer", newTask(taskId, 1, 0, row, List.of(), HealMode.BACKGROUND)));
  }

  /// Returns a supplied or committed segment, or null if it is not live.
  @Nullable SegmentRow findLive(String writeId) {
    var row = rows.get(writeId);
    return row != null ? row : objects.findLive(writeId);
  }

  /// Gives a live segment other locations, and makes garbage of those that it loses.
  void relocate(SegmentRow row, List<ShardLocation> locations) {
    var segment = row.segment();
    if (rows.replace(segment.writeId(), withLocations(row, locations)) == null) {
      objects.replaceSegment(segment.writeId(), segment.withLocations(locations));
    }
    segment.locations().stream()
        .filter(old -> !locations.contains(old))
        .forEach(old -> gc.addGarbage(segment.writeId(), old, segment.shardBytes()));
  }

  /// Returns the segments that are live, or dead but not retired.
  List<Segment> unretiredSegments() {
    return Stream.concat(
            rows.values().stream().map(SegmentRow::segment), objects.unretiredSegments().stream())
        .toList();
  }

  /// Returns whether the session of a write or an attempt can no longer commit it.
  boolean isUncommittable(WriteId id) {
    var session = HexFormat.of().toHexDigits(id.session());
    return closedSessions.contains(session)
        || (id.counter() >= 0 && id.counter() < lowWatermarks.getOrDefault(session, 0L));
  }

  boolean isRefused(String writeId) {
    return refusedWrites.contains(writeId);
  }

  private static void requireOfSession(String sessionId, List<ShardLocation> locations) {
    if (locations.stream().anyMatch(location -> !location.attemptId().startsWith(sessionId))) {
      throw KintsugiException.of(FailureCode.INVALID_REQUEST, "a shard is of another session");
    }
  }

  private void requireCanCommit(String sessionId, List<ShardLocation> locations) {
    requireOfSession(sessionId, locations);
    if (closedSessions.contains(sessionId)
        || locations.stream().anyMatch(one -> isUncommittable(WriteId.parse(one.attemptId())))) {
      throw sessionClosed();
    }
  }

  void requireCanCommit(String sessionId, Segment segment) {
    requireCanCommit(sessionId, segment.locations());
    if (isRefused(segment.writeId())) {
      throw KintsugiException.of(FailureCode.UNAVAILABLE, "the shards are discarded");
    }
  }

  private @Nullable ActiveClaim findClaim(long taskId, int attempt) {
    var claim = activeClaims.get(taskId);
    return claim != null && claim.task().attempt() == attempt ? claim : null;
  }

  HealTask requireClaim(long taskId, int attempt, String writeId) {
    var claim = findClaim(taskId, attempt);
    if (claimsLost || claim == null || !claim.task().segment().writeId().equals(writeId)) {
      throw claimLost();
    }
    return claim.task();
  }

  private boolean isHeld(long taskId, int attempt, String owner) {
    var claim = findClaim(taskId, attempt);
    return claim != null && claim.owner().equals(owner);
  }

  /// Returns the damage from all reports.
  public List<Damage> damages() {
    return reports.stream().flatMap(report -> report.damages().stream()).toList();
  }

  /// Returns the id of the n-th session, counting from 1.
  public static String sessionId(long number) {
    return "%016x".formatted(0x1234_5678_9abcL + number);
  }

  /// Registers a handler that responds synchronously.
  public static <Q extends Record, A extends Record> void handle(
      MessageBus bus, RpcMethod<Q, A> method, Function<Q, A> handler) {
    bus.handle(method, request -> Future.succeededFuture(handler.apply(request)));
  }

  public void register(MessageBus bus) {
    bus.handle(
        CatalogOriginContract.GET_CLUSTER,
        _ -> Future.succeededFuture(new Cluster("c".repeat(32), created, false, null)));
    bus.handle(
        CatalogContract.GET_DURABILITY,
        _ -> Future.succeededFuture(new DurabilityReport(List.of(), 0, 0, Instant.EPOCH)));
    registerSessions(bus);
    objects.register(bus);
    uploads.register(bus);
    gc.register(bus);
    changeLog.register(bus);
    registerScans(bus);
    packs.register(bus);
    outages.register(bus);
    registerHeals(bus);
  }

  public void registerSessions(MessageBus bus) {
    handle(
        bus,
        CatalogGcContract.DISCARD_SHARDS,
        request -> {
          if (discardsFail) {
            throw KintsugiException.of(FailureCode.UNAVAILABLE, "injected failure");
          }
          discard(request);
          return new EmptyResponse();
        });
    bus.handle(
        CatalogContract.OPEN_SESSION,
        request -> {
          if (diskFull) {
            sessionsRefused.add(request);
            return Future.failedFuture(
                KintsugiException.of(
                    FailureCode.STORAGE_ERROR, "the disk of the database is full"));
          }
          sessions.forEach((id, other) -> {
            if (other.holder().equals(request.holder())
                && !Objects.equals(other.processInstanceId(), request.processInstanceId())) {
              closeSession(id);
            }
          });
          var id = sessionId(sessionCount.incrementAndGet());
          sessions.put(id, request);
          return Future.succeededFuture(new Session(id, sessionLeaseMillis));
        });
    bus.handle(
        CatalogContract.RENEW_SESSION,
        request -> {
          sessionRenewals.add(request);
          if (closedSessions.contains(request.sessionId())) {
            throw sessionClosed();
          }
          lowWatermarks.merge(request.sessionId(), request.lowWatermark(), Math::max);
          return Future.succeededFuture(new Session(request.sessionId(), sessionLeaseMillis));
        });
    bus.handle(
        CatalogContract.CLOSE_SESSION,
        request -> {
          closeSession(request.sessionId());
          return Future.succeededFuture(new EmptyResponse());
        });
  }

  private void discard(DiscardShards request) {
    requireOfSession(
        request.sessionId(), request.shards().stream().map(WrittenShard::location).toList());
    discarded.addAll(request.shards());
    for (var shard : request.shards()) {
      var segment =
          unretiredSegments().stream()
              .filter(one -> one.writeId().equals(shard.writeId()))
              .findAny();
      if (segment.stream()
          .flatMap(one -> one.locations().stream())
          .noneMatch(location -> location.attemptId().equals(shard.location().attemptId()))) {
        gc.addGarbage(shard.writeId(), shard.location(), shard.sizeBytes());
      }
      if (segment.isEmpty() && shard.writeId().startsWith(request.sessionId())) {
        refusedWrites.add(shard.writeId());
      }
    }
  }

  /// Closes a session and requeues its claimed tasks.
  public void closeSession(String id) {
    closedSessions.add(id);
    activeClaims.values().stream()
        .filter(claim -> claim.owner().equals(id))
        .forEach(claim -> {
          activeClaims.remove(claim.task().taskId());
          var task = claim.task();
          dueTasks.add(
              new HealTask(
                  task.taskId(),
                  task.attempt() + 1,
                  task.failures(),
                  task.bucket(),
                  task.key(),
                  task.versionId(),
                  task.segment(),
                  task.knownDamage(),
                  task.priority(),
                  task.mode(),
                  task.cause(),
                  task.strategy()));
        });
  }

  private static KintsugiException claimLost() {
    return KintsugiException.of(
        FailureCode.CONFLICT, "the claim is held by another session", "what", "claim");
  }

  static KintsugiException sessionClosed() {
    return KintsugiException.of(FailureCode.CONFLICT, "the session is closed", "what", "session");
  }

  private void registerScans(MessageBus bus) {
    bus.handle(
        CatalogScanContract.LIST_PARTITIONS,
        _ ->
            failingPartitionLists.getAndDecrement() > 0
                ? Future.failedFuture(
                    KintsugiException.of(FailureCode.UNAVAILABLE, "injected failure"))
                : Future.succeededFuture(scanUnits()));
    bus.handle(
        CatalogScanContract.GET_HORIZON,
        _ -> Future.succeededFuture(new CatalogScanContract.Horizon(scanTimeOr(Instant.now()))));
    bus.handle(
        CatalogScanContract.LIST_SHARDS, request -> Future.succeededFuture(listShards(request)));
    bus.handle(
        CatalogScanContract.CREATE_SCAN, request -> Future.succeededFuture(createScan(request)));
    bus.handle(CatalogScanContract.SAVE_SCAN, this::saveScan);
    bus.handle(
        CatalogScanContract.FIND_SCAN,
        request -> {
          if (failingScanLookups.getAndDecrement() > 0) {
            return Future.failedFuture(KintsugiException.of(FailureCode.TIMEOUT, "no response"));
          }
          var row = scans.get(request.scanId());
          return row == null
              ? Future.failedFuture(
                  KintsugiException.of(FailureCode.NOT_FOUND, "no such scan", "what", "scan"))
              : Future.succeededFuture(row);
        });
    bus.handle(
        CatalogScanContract.LIST_SCANS, request -> Future.succeededFuture(listScans(request)));
    bus.handle(
        CatalogScanContract.RECORD_VERIFIED,
        request -> {
          for (var origin : request.originIds()) {
            coverage.add(
                new RecordVerified(
                    request.partition(), List.of(origin), request.depth(), request.at()));
          }
          return Future.succeededFuture(new EmptyResponse());
        });
    bus.handle(
        CatalogGcContract.RECORD_VERIFY_STATS,
        request -> {
          verifyStats.addAll(request.samples());
          return Future.succeededFuture(new EmptyResponse());
        });
    bus.handle(
        CatalogScanContract.RECORD_ORPHAN_CANDIDATES,
        request -> {
          unreferenced.addAll(request.names());
          return Future.succeededFuture(
              new ConfirmedOrphans(
                  request.names().stream()
                      .filter(name ->
                          gc.recordCandidate(request.originId(), name) || orphans.contains(name))
                      .toList()));
        });
  }

  private PartitionList scanUnits() {
    var partitions = new TreeSet<String>();
    rows.values().stream()
        .filter(row -> !FakeCatalogPacks.isPacked(row))
        .forEach(
            row -> partitions.add(StoragePaths.partition(WriteId.parse(row.segment().writeId()))));
    long bytes = rows.values().stream().mapToLong(row -> row.segment().sizeBytes()).sum();
    return new PartitionList(List.copyOf(partitions), rows.size() + extraObjects, bytes, bytes);
  }

  private ShardRows listShards(ListShards request) {
    var page = new ArrayList<SegmentRow>();
    int max = Math.min(request.max(), PAGE_ROWS);
    for (var row : rows.values()) {
      var id = row.segment().writeId();
      var after = request.afterWriteId();
      if (StoragePaths.partition(WriteId.parse(id)).equals(request.partition())
          && !FakeCatalogPacks.isPacked(row)
          && (after == null || id.compareTo(after) > 0)) {
        if (page.size() == max) {
          return new ShardRows(page, page.getLast().segment().writeId());
        }
        page.add(row);
      }
    }
    return new ShardRows(page, null);
  }

  private Instant scanTimeOr(Instant fallback) {
    var source = scanClock;
    return source == null ? fallback : source.instant();
  }

  private ScanRow createScan(CreateScan request) {
    var id = "scan-" + (scans.size() + 1);
    var now = scanTimeOr(Instant.ofEpochSecond(scans.size()));
    var row =
        new ScanRow(
            id,
            request.definitionJson(),
            request.priority(),
            ScanState.STARTED,
            null,
            now,
            null,
            1);
    scans.put(id, row);
    return row;
  }

  private Future<ScanRow> saveScan(SaveScan request) {
    var row = scans.get(request.scanId());
    if (row == null || row.version() != request.version()) {
      return Future.failedFuture(
          KintsugiException.of(FailureCode.CONFLICT, "changed", "what", "scan"));
    }
    return beforeScanSave.apply(request).map(_ -> storeScan(row, request));
  }

  private ScanRow storeScan(ScanRow row, SaveScan request) {
    issues.addAll(request.newIssues());
    boolean ended = request.status().isFinal();
    var saved =
        new ScanRow(
            row.scanId(),
            row.definitionJson(),
            row.priority(),
            request.status(),
            request.stateJson(),
            row.created(),
            ended ? Instant.now() : null,
            row.version() + 1);
    scans.put(row.scanId(), saved);
    return saved;
  }

  private ScanRows listScans(ListScans request) {
    var order = Comparator.comparing(ScanRow::created);
    return new ScanRows(
        scans.values().stream()
            .filter(row -> !request.activeOnly() || row.ended() == null)
            .sorted(request.activeOnly() ? order : order.reversed())
            .limit(request.max())
            .toList(),
        null);
  }

  private void registerHeals(MessageBus bus) {
    bus.handle(
        CatalogHealContract.REPORT_DAMAGE,
        request -> {
          reports.add(request);
          request.damages().stream()
              .collect(Collectors.groupingBy(Damage::writeId))
              .forEach(this::queueIfCommitted);
          return Future.succeededFuture(
              new DamageReported(
                  (int) request.damages().stream().map(Damage::writeId).distinct().count()));
        });
    bus.handle(
        CatalogHealContract.CLAIM_HEALS,
        request ->
            closedSessions.contains(request.owner())
                ? Future.failedFuture(sessionClosed())
                : Future.succeededFuture(claim(request)));
    bus.handle(
        CatalogHealContract.RENEW_HEAL,
        request -> {
          renewals.add(request);
          return claimsLost || !isHeld(request.taskId(), request.attempt(), request.owner())
              ? Future.failedFuture(claimLost())
              : Future.succeededFuture(new EmptyResponse());
        });
    bus.handle(
        CatalogHealContract.RESET_HEAL_BACKOFF,
        request -> {
          backoffResets.add(request);
          return Future.succeededFuture(new HealBackoffReset(0));
        });
    handle(bus, CatalogHealContract.MOVE_SHARDS, this::move);
    handle(bus, CatalogHealContract.COMPLETE_HEALS, this::commitBatch);
    handle(bus, CatalogHealContract.COMPLETE_HEAL, this::complete);
    bus.handle(
        CatalogHealContract.GET_HEAL_QUEUE,
        _ ->
            Future.succeededFuture(
                new HealQueueStats(dueTasks.size(), 1, 2, 3, healResults.size(), 4)));
    bus.handle(
        CatalogHealContract.REMAP_PRIORITIES,
        request -> {
          remaps.add(request);
          return Future.succeededFuture(new EmptyResponse());
        });
    bus.handle(CatalogHealContract.CREATE_HEAL_REQUEST, this::openHealRequest);
  }

  /// Tests that supply a segment also queue its tasks.
  private void queueIfCommitted(String writeId, List<Damage> damages) {
    var row = objects.findLive(writeId);
    var open =
        Stream.concat(dueTasks.stream(), activeClaims.values().stream().map(ActiveClaim::task));
    if (row != null && open.noneMatch(task -> task.segment().writeId().equals(writeId))) {
      dueTasks.add(newTask(taskIds.incrementAndGet(), 1, 0, row, damages, HealMode.BACKGROUND));
    }
  }

  private Future<HealRequest> openHealRequest(CreateHealRequest request) {
    requests.add(request);
    return rows.values().stream().noneMatch(row -> row.key().equals(request.key()))
        ? Future.failedFuture(
            KintsugiException.of(FailureCode.NOT_FOUND, "no such key", "what", "key"))
        : Future.succeededFuture(
            new HealRequest(
                "heal-1",
                request.bucket(),
                request.key(),
                null,
                request.priority(),
                request.mode(),
                HealStatus.QUEUED,
                1,
                0,
                request.maxRetries(),
                Instant.EPOCH,
                null,
                null,
                null,
                null));
  }

  private ClaimedHeals claim(ClaimHeals request) {
    var tasks = new ArrayList<HealTask>();
    for (@Nullable HealTask task = pollTask(request, tasks);
        task != null;
        task = pollTask(request, tasks)) {
      tasks.add(task);
      claimedTaskIds.add(task.taskId());
      completedAttempts.remove(task.taskId());
      activeClaims.put(task.taskId(), new ActiveClaim(request.owner(), task));
    }
    claims.add(request);
    return new ClaimedHeals(tasks);
  }

  private @Nullable HealTask pollTask(ClaimHeals request, List<HealTask> claimed) {
    var packedMax = request.maxPacked();
    int max = request.max() + (packedMax == null || !claimsBatches ? 0 : packedMax);
    return claimed.size() < max && !request.onDemandOnly() ? dueTasks.poll() : null;
  }

  private EmptyResponse complete(CompleteHeal request) {
    if (request.outcome() == HealOutcome.CLAIM_LOST) {
      throw KintsugiException.of(FailureCode.INVALID_REQUEST, "a lost claim cannot be completed");
    }
    if (!claimedTaskIds.contains(request.taskId())) {
      throw FakeCatalogObjects.notFound("task");
    }
    if (!isCompleted(request.taskId(), request.attempt())) {
      if (!isHeld(request.taskId(), request.attempt(), request.owner())) {
        throw claimLost();
      }
      endClaim(request.taskId(), request.attempt());
      healResults.add(request);
    }
    return new EmptyResponse();
  }

  private boolean isCompleted(long taskId, int attempt) {
    return completedAttempts.getOrDefault(taskId, 0) == attempt;
  }

  private void endClaim(long taskId, int attempt) {
    activeClaims.remove(taskId);
    completedAttempts.put(taskId, attempt);
  }

  private ShardsMoved move(MoveShards request) {
    beforeMove.accept(request);
    requireCanCommit(
        request.sessionId(), request.moves().stream().map(ShardMove::location).toList());
    var moved = new ArrayList<Integer>();
    if (findLive(request.writeId()) != null) {
      var task = requireClaim(request.taskId(), request.attempt(), request.writeId());
      for (var move : request.moves()) {
        var old = move.oldAttemptId();
        if (locationsOf(request.writeId()).contains(move.location())
            || (old == null
                ? add(task, move.location())
                : swap(request.writeId(), old, move.location()))) {
          moved.add(move.location().index());
        }
      }
    }
    moves.add(request);
    return new ShardsMoved(moved);
  }

  private List<ShardLocation> locationsOf(String writeId) {
    var row = findLive(writeId);
    return row == null ? List.of() : row.segment().locations();
  }

  private HealsCompleted commitBatch(CompleteHeals request) {
    batchCommits.add(request);
    if (batchCommitsFail) {
      throw KintsugiException.of(FailureCode.UNAVAILABLE, "injected failure");
    }
    var all = request.segments().stream().flatMap(healed -> healed.moves().stream()).toList();
    if (all.stream().anyMatch(move -> !move.location().durable())) {
      throw KintsugiException.of(FailureCode.INVALID_REQUEST, "a copy is not durable");
    }
    requireCanCommit(request.sessionId(), all.stream().map(ShardMove::location).toList());
    var ended = new ArrayList<Long>();
    for (var healed : request.segments()) {
      if (!claimsLost
          && isHeld(healed.taskId(), healed.attempt(), request.sessionId())
          && healed.moves().stream().filter(move -> !apply(healed, move)).toList().isEmpty()) {
        endClaim(healed.taskId(), healed.attempt());
      }
      if (isCompleted(healed.taskId(), healed.attempt())) {
        ended.add(healed.taskId());
      }
    }
    return new HealsCompleted(ended);
  }

  private boolean apply(HealedSegment healed, ShardMove move) {
    return move.oldAttemptId() == null
        ? findLive(healed.writeId()) != null
            && add(
                requireClaim(healed.taskId(), healed.attempt(), healed.writeId()), move.location())
        : swapInKind(healed.writeId(), move);
  }

  /// Skips a move between a file and a pack. A deferred shard counts as packed.
  private boolean swapInKind(String writeId, ShardMove move) {
    boolean toPack = move.location().packed() != null;
    return locationsOf(writeId).stream()
        .filter(old -> old.attemptId().equals(move.oldAttemptId()))
        .filter(old -> toPack == (old.packed() != null || old.deferred()))
        .anyMatch(old -> swap(writeId, old.attemptId(), move.location()));
  }

  /// Replaces a shard location by compare-and-set.
  public boolean swap(String writeId, String oldAttemptId, ShardLocation location) {
    var row = findLive(writeId);
    if (row == null) {
      return false;
    }
    var locations = new ArrayList<>(row.segment().locations());
    for (int i = 0; i < locations.size(); i++) {
      var old = locations.get(i);
      if (old.index() == location.index() && old.attemptId().equals(oldAttemptId)) {
        locations.set(i, location);
        relocate(row, locations);
        return true;
      }
    }
    return false;
  }

  /// Adds a copy, unless the shard has one that is neither damaged nor on an origin that is out.
  private boolean add(HealTask task, ShardLocation location) {
    var row = Objects.requireNonNull(findLive(task.segment().writeId()));
    var damaged =
        task.knownDamage().stream()
            .filter(damage -> damage.shardIndex() == location.index())
            .map(Damage::attemptId)
            .toList();
    var locations = new ArrayList<>(row.segment().locations());
    if (locations.stream()
        .anyMatch(old ->
            old.index() == location.index()
                && old.durable()
                && !damaged.contains(old.attemptId())
                && !outages.isOut(old.originId()))) {
      return false;
    }
    locations.add(location);
    relocate(row, locations);
    return true;
  }

  public static SegmentRow withLocations(SegmentRow row, List<ShardLocation> locations) {
    var s = row.segment();
    var segment = s.withLocations(locations);
    return new SegmentRow(
        row.bucket(),
        row.bucketClass(),
        row.key(),
        row.versionId(),
        row.segmentsInVersion(),
        segment,
        row.created(),
        row.names());
  }
}
