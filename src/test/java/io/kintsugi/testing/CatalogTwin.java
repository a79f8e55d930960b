package io.kintsugi.testing;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.OpenSession;
import io.kintsugi.contract.catalog.CatalogContract.Session;
import io.kintsugi.contract.catalog.CatalogContract.Standing;
import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogGcContract.Verdict;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.ClaimHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.ClaimedHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.DamageReported;
import io.kintsugi.contract.catalog.CatalogHealContract.HastenHeals;
import io.kintsugi.contract.catalog.CatalogHealContract.HealRequest;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTask;
import io.kintsugi.contract.catalog.CatalogHealContract.HealsHastened;
import io.kintsugi.contract.catalog.CatalogHealContract.ManyMended;
import io.kintsugi.contract.catalog.CatalogHealContract.MendMany;
import io.kintsugi.contract.catalog.CatalogHealContract.MoveShards;
import io.kintsugi.contract.catalog.CatalogHealContract.OpenRequest;
import io.kintsugi.contract.catalog.CatalogHealContract.Queue;
import io.kintsugi.contract.catalog.CatalogHealContract.RemapPriorities;
import io.kintsugi.contract.catalog.CatalogHealContract.RenewHeal;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.catalog.CatalogHealContract.SettleHeal;
import io.kintsugi.contract.catalog.CatalogHealContract.ShardsMoved;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.Cluster;
import io.kintsugi.contract.catalog.CatalogScanContract;
import io.kintsugi.contract.catalog.CatalogScanContract.CreateScan;
import io.kintsugi.contract.catalog.CatalogScanContract.Extents;
import io.kintsugi.contract.catalog.CatalogScanContract.Issue;
import io.kintsugi.contract.catalog.CatalogScanContract.ListScans;
import io.kintsugi.contract.catalog.CatalogScanContract.ListShards;
import io.kintsugi.contract.catalog.CatalogScanContract.NoteVerified;
import io.kintsugi.contract.catalog.CatalogScanContract.Orphans;
import io.kintsugi.contract.catalog.CatalogScanContract.SaveScan;
import io.kintsugi.contract.catalog.CatalogScanContract.ScanRow;
import io.kintsugi.contract.catalog.CatalogScanContract.ScanRows;
import io.kintsugi.contract.catalog.CatalogScanContract.SegmentRow;
import io.kintsugi.contract.catalog.CatalogScanContract.ShardRows;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.model.Priority;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.format.WriteId;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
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
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// An in-memory fake of the catalog calls used by scans and heals.
public final class CatalogTwin {
  private static final int PAGE_ROWS = 3;
  private static final long LEASE_MILLIS = 3_000;

  public final Map<String, SegmentRow> rows = new ConcurrentSkipListMap<>();
  public final Map<String, ScanRow> scans = new ConcurrentHashMap<>();
  public final List<Issue> issues = new CopyOnWriteArrayList<>();
  public final List<ReportDamage> reports = new CopyOnWriteArrayList<>();
  public final List<NoteVerified> coverage = new CopyOnWriteArrayList<>();
  public final List<Verdict> verdicts = new java.util.concurrent.CopyOnWriteArrayList<>();
  public final List<String> unreferenced = new CopyOnWriteArrayList<>();
  public final Set<String> orphans = ConcurrentHashMap.newKeySet();
  public final ConcurrentLinkedQueue<HealTask> due = new ConcurrentLinkedQueue<>();
  public final LinkedBlockingQueue<SettleHeal> settled = new LinkedBlockingQueue<>();
  public final LinkedBlockingQueue<ClaimHeals> claims = new LinkedBlockingQueue<>();
  public final List<MoveShards> moves = new CopyOnWriteArrayList<>();
  public final List<RemapPriorities> remaps = new CopyOnWriteArrayList<>();
  public final List<OpenRequest> requests = new CopyOnWriteArrayList<>();

  public final PackRowsTwin packs = new PackRowsTwin(rows);

  public final AbsencesTwin absences = new AbsencesTwin(this);

  private final AtomicLong taskIds = new AtomicLong();

  public volatile Instant created = Instant.EPOCH;

  public final Map<String, OpenSession> sessions = new ConcurrentHashMap<>();

  public final Set<String> closedSessions = ConcurrentHashMap.newKeySet();

  public volatile boolean takesNoWrites;

  public final LinkedBlockingQueue<OpenSession> sessionsRefused = new LinkedBlockingQueue<>();

  public final Map<Long, Held> held = new ConcurrentHashMap<>();
  public final LinkedBlockingQueue<RenewHeal> renewals = new LinkedBlockingQueue<>();
  public final LinkedBlockingQueue<HastenHeals> hastened = new LinkedBlockingQueue<>();

  /// Called before shards are moved.
  public volatile Consumer<MoveShards> beforeMove = _ -> {};

  public record Held(String owner, HealTask task) {}

  /// Whether claims honor the requested batch size.
  public volatile boolean givesMore;

  public final LinkedBlockingQueue<MendMany> mends = new LinkedBlockingQueue<>();

  public volatile boolean mendsFail;

  /// Rejects every renewal and commit as if another node held the claim.
  public volatile boolean claimsLost;

  /// Delays each scan save until the returned future completes.
  public volatile Function<SaveScan, Future<Void>> beforeScanSave = _ -> Future.succeededFuture();

  public void keep(StoredSegment stored) {
    rows.put(stored.writeId(), stored.row());
  }

  public Segment segment(StoredSegment stored) {
    var row = rows.get(stored.writeId());
    if (row == null) {
      throw new AssertionError("no row of " + stored.writeId());
    }
    return row.segment();
  }

  public void damaged(StoredSegment stored, String mode, List<Damage> known) {
    damaged(stored, mode, known, 1, 0);
  }

  public void damaged(
      StoredSegment stored, String mode, List<Damage> known, int attempt, int failures) {
    var row = rows.getOrDefault(stored.writeId(), stored.row());
    due.add(
        new HealTask(
            taskIds.incrementAndGet(),
            attempt,
            failures,
            row.bucket(),
            row.key(),
            row.versionId(),
            row.segment(),
            known,
            Priority.NORMAL,
            mode,
            "scan",
            null));
  }

  public void answer(RuntimeEnvironment env) {
    var bus = env.bus();
    bus.handle(
        CatalogOriginContract.GET_CLUSTER,
        _ -> Future.succeededFuture(new Cluster("c".repeat(32), created, false)));
    bus.handle(
        CatalogContract.GET_STANDING,
        _ -> Future.succeededFuture(new Standing(List.of(), 0, 0, Instant.EPOCH)));
    bus.handle(
        CatalogContract.GET_BUCKET,
        request ->
            rows.values().stream().anyMatch(row -> row.bucket().equals(request.name()))
                ? Future.succeededFuture(bucket(request.name()))
                : Future.failedFuture(
                    KintsugiException.of(
                        FailureCode.NOT_FOUND, "no bucket " + request.name(), "what", "bucket")));
    answerSessions(env, bus);
    answerScans(bus);
    packs.answer(bus);
    absences.answer(bus);
    answerHeals(bus);
  }

  private static Bucket bucket(String name) {
    return new Bucket(
        name, new ErasureLayout(4, 2), "standard", "RoundRobin", "degrade", null, Instant.EPOCH, 1);
  }

  private void answerSessions(RuntimeEnvironment env, MessageBus bus) {
    bus.handle(
        CatalogContract.OPEN_SESSION,
        q -> {
          if (takesNoWrites) {
            sessionsRefused.add(q);
            return Future.failedFuture(
                KintsugiException.of(
                    FailureCode.STORAGE_ERROR, "the disk of the database is full"));
          }
          sessions.forEach((id, other) -> {
            if (other.holder().equals(q.holder()) && !Objects.equals(other.life(), q.life())) {
              closeSession(id);
            }
          });
          var id = "%016x".formatted(env.random().nextLong() >>> 1);
          sessions.put(id, q);
          return Future.succeededFuture(new Session(id, LEASE_MILLIS));
        });
    bus.handle(
        CatalogContract.RENEW_SESSION,
        q ->
            closedSessions.contains(q.sessionId())
                ? Future.failedFuture(sessionClosed())
                : Future.succeededFuture(new Session(q.sessionId(), LEASE_MILLIS)));
    bus.handle(
        CatalogContract.CLOSE_SESSION,
        q -> {
          closeSession(q.sessionId());
          return Future.succeededFuture(new EmptyResponse());
        });
  }

  /// Closes a session and requeues its claimed tasks.
  public void closeSession(String id) {
    closedSessions.add(id);
    held.values().stream()
        .filter(claim -> claim.owner().equals(id))
        .forEach(claim -> {
          held.remove(claim.task().taskId());
          due.add(claim.task());
        });
  }

  private static KintsugiException claimLost() {
    return KintsugiException.of(
        FailureCode.CONFLICT, "the claim is held by another session", "what", "claim");
  }

  private static KintsugiException sessionClosed() {
    return KintsugiException.of(FailureCode.CONFLICT, "the session is closed", "what", "session");
  }

  private void answerScans(MessageBus bus) {
    bus.handle(CatalogScanContract.LIST_EXTENTS, _ -> Future.succeededFuture(extents()));
    bus.handle(
        CatalogScanContract.GET_HORIZON,
        _ -> Future.succeededFuture(new CatalogScanContract.Horizon(Instant.now())));
    bus.handle(CatalogScanContract.LIST_SHARDS, q -> Future.succeededFuture(listShards(q)));
    bus.handle(CatalogScanContract.CREATE_SCAN, q -> Future.succeededFuture(create(q)));
    bus.handle(CatalogScanContract.SAVE_SCAN, this::save);
    bus.handle(
        CatalogScanContract.FIND_SCAN,
        q -> {
          var row = scans.get(q.scanId());
          return row == null
              ? Future.failedFuture(
                  KintsugiException.of(FailureCode.NOT_FOUND, "no such scan", "what", "scan"))
              : Future.succeededFuture(row);
        });
    bus.handle(CatalogScanContract.LIST_SCANS, q -> Future.succeededFuture(listScans(q)));
    bus.handle(
        CatalogScanContract.NOTE_VERIFIED,
        q -> {
          for (var origin : q.originIds()) {
            coverage.add(new NoteVerified(q.leaf(), List.of(origin), q.depth(), q.at()));
          }
          return Future.succeededFuture(new EmptyResponse());
        });
    bus.handle(
        CatalogGcContract.NOTE_VERDICTS,
        q -> {
          verdicts.addAll(q.verdicts());
          return Future.succeededFuture(new EmptyResponse());
        });
    bus.handle(
        CatalogScanContract.NOTE_UNREFERENCED,
        q -> {
          unreferenced.addAll(q.names());
          return Future.succeededFuture(
              new Orphans(q.names().stream().filter(orphans::contains).toList()));
        });
  }

  private Extents extents() {
    var leaves = new TreeSet<String>();
    rows.values().stream()
        .filter(row -> !PackRowsTwin.isPacked(row))
        .forEach(row -> leaves.add(StoragePaths.leaf(WriteId.parse(row.segment().writeId()))));
    long bytes = rows.values().stream().mapToLong(row -> row.segment().sizeBytes()).sum();
    return new Extents(List.copyOf(leaves), rows.size(), bytes);
  }

  private ShardRows listShards(ListShards request) {
    var page = new ArrayList<SegmentRow>();
    int max = Math.min(request.max(), PAGE_ROWS);
    for (var row : rows.values()) {
      var id = row.segment().writeId();
      var after = request.afterWriteId();
      if (StoragePaths.leaf(WriteId.parse(id)).equals(request.leaf())
          && !PackRowsTwin.isPacked(row)
          && (after == null || id.compareTo(after) > 0)) {
        if (page.size() == max) {
          return new ShardRows(page, page.getLast().segment().writeId());
        }
        page.add(row);
      }
    }
    return new ShardRows(page, null);
  }

  private ScanRow create(CreateScan request) {
    var id = "scan-" + (scans.size() + 1);
    var now = Instant.ofEpochSecond(scans.size());
    var row =
        new ScanRow(
            id, request.definitionJson(), request.priority(), "Started", null, now, null, 1);
    scans.put(id, row);
    return row;
  }

  private Future<ScanRow> save(SaveScan request) {
    var row = scans.get(request.scanId());
    if (row == null || row.version() != request.version()) {
      return Future.failedFuture(
          KintsugiException.of(FailureCode.CONFLICT, "changed", "what", "scan"));
    }
    return beforeScanSave.apply(request).map(_ -> keep(row, request));
  }

  private ScanRow keep(ScanRow row, SaveScan request) {
    issues.addAll(request.newIssues());
    boolean ended = Set.of("Completed", "Cancelled", "Failed").contains(request.status());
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
            .filter(row -> !request.open() || row.ended() == null)
            .sorted(request.open() ? order : order.reversed())
            .limit(request.max())
            .toList(),
        null);
  }

  private void answerHeals(MessageBus bus) {
    bus.handle(
        CatalogHealContract.REPORT_DAMAGE,
        q -> {
          reports.add(q);
          return Future.succeededFuture(
              new DamageReported(
                  (int) q.damages().stream().map(Damage::writeId).distinct().count()));
        });
    bus.handle(
        CatalogHealContract.CLAIM_HEALS,
        q ->
            closedSessions.contains(q.owner())
                ? Future.failedFuture(sessionClosed())
                : Future.succeededFuture(claim(q)));
    bus.handle(
        CatalogHealContract.RENEW_HEAL,
        q -> {
          renewals.add(q);
          return claimsLost
              ? Future.failedFuture(claimLost())
              : Future.succeededFuture(new EmptyResponse());
        });
    bus.handle(
        CatalogHealContract.HASTEN_HEALS,
        q -> {
          hastened.add(q);
          return Future.succeededFuture(new HealsHastened(0));
        });
    bus.handle(CatalogHealContract.MOVE_SHARDS, this::move);
    bus.handle(CatalogHealContract.MEND_MANY, this::mend);
    bus.handle(
        CatalogHealContract.SETTLE_HEAL,
        q -> {
          held.remove(q.taskId());
          settled.add(q);
          return Future.succeededFuture(new EmptyResponse());
        });
    bus.handle(
        CatalogHealContract.GET_QUEUE,
        _ -> Future.succeededFuture(new Queue(due.size(), 1, 2, 3, settled.size(), 4)));
    bus.handle(
        CatalogHealContract.REMAP_PRIORITIES,
        q -> {
          remaps.add(q);
          return Future.succeededFuture(new EmptyResponse());
        });
    bus.handle(CatalogHealContract.OPEN_REQUEST, this::open);
  }

  private Future<HealRequest> open(OpenRequest request) {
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
                "Queued",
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
    for (@Nullable HealTask task = next(request, tasks);
        task != null;
        task = next(request, tasks)) {
      tasks.add(task);
      held.put(task.taskId(), new Held(request.owner(), task));
    }
    claims.add(request);
    return new ClaimedHeals(tasks);
  }

  private @Nullable HealTask next(ClaimHeals request, List<HealTask> taken) {
    var packedMax = request.packedMax();
    int max = request.max() + (packedMax == null || !givesMore ? 0 : packedMax);
    return taken.size() < max && !request.onDemandOnly() ? due.poll() : null;
  }

  private Future<ShardsMoved> move(MoveShards request) {
    beforeMove.accept(request);
    if (closedSessions.contains(request.sessionId())) {
      return Future.failedFuture(sessionClosed());
    }
    if (claimsLost) {
      return Future.failedFuture(claimLost());
    }
    moves.add(request);
    var moved = new ArrayList<Integer>();
    var row = rows.get(request.writeId());
    if (row != null) {
      for (var move : request.moves()) {
        var old = move.oldAttemptId();
        if (old == null
            ? add(request.writeId(), move.location())
            : swap(request.writeId(), old, move.location())) {
          moved.add(move.location().index());
        }
      }
    }
    return Future.succeededFuture(new ShardsMoved(moved));
  }

  private Future<ManyMended> mend(MendMany request) {
    mends.add(request);
    if (mendsFail) {
      return Future.failedFuture(KintsugiException.of(FailureCode.UNAVAILABLE, "injected failure"));
    }
    if (closedSessions.contains(request.sessionId())) {
      return Future.failedFuture(sessionClosed());
    }
    var ended = new ArrayList<Long>();
    for (var mended : request.mended()) {
      boolean whole = !claimsLost;
      for (var move : mended.moves()) {
        var old = Objects.requireNonNull(move.oldAttemptId());
        whole = whole && swap(mended.writeId(), old, move.location());
      }
      if (whole) {
        held.remove(mended.taskId());
        ended.add(mended.taskId());
      }
    }
    return Future.succeededFuture(new ManyMended(ended));
  }

  /// Replaces a shard location by compare-and-set.
  public boolean swap(String writeId, String oldAttemptId, ShardLocation location) {
    var row = rows.get(writeId);
    if (row == null) {
      return false;
    }
    var locations = new ArrayList<>(row.segment().locations());
    for (int i = 0; i < locations.size(); i++) {
      var old = locations.get(i);
      if (old.index() == location.index() && old.attemptId().equals(oldAttemptId)) {
        locations.set(i, location);
        rows.put(writeId, with(row, locations));
        return true;
      }
    }
    return false;
  }

  private boolean add(String writeId, ShardLocation location) {
    var row = rows.get(writeId);
    if (row == null) {
      return false;
    }
    var locations = new ArrayList<>(row.segment().locations());
    locations.add(location);
    rows.put(writeId, with(row, locations));
    return true;
  }

  public static SegmentRow with(SegmentRow row, List<ShardLocation> locations) {
    var s = row.segment();
    var segment = s.withLocations(locations);
    return new SegmentRow(
        row.bucket(),
        row.bucketClass(),
        row.key(),
        row.versionId(),
        row.segmentsInVersion(),
        segment,
        row.created());
  }
}
