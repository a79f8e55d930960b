package io.kintsugi.object;

import io.kintsugi.contract.HealContract;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.CommitObject;
import io.kintsugi.contract.catalog.CatalogContract.CommitResult;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.catalog.CatalogContract.RenewSession;
import io.kintsugi.contract.catalog.CatalogContract.Session;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.DamageReported;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CommitPart;
import io.kintsugi.contract.catalog.CatalogMultipartContract.FindUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.Part;
import io.kintsugi.contract.catalog.CatalogMultipartContract.Upload;
import io.kintsugi.contract.catalog.CatalogRestripeContract;
import io.kintsugi.contract.catalog.CatalogRestripeContract.SegmentSwapped;
import io.kintsugi.contract.catalog.CatalogRestripeContract.SwapSegment;
import io.kintsugi.contract.model.ByteRange;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.model.ObjectInfo;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/// An in-memory catalog with fault injection for commits.
final class ObjectFakeCatalog {
  static final String BUCKET = "photos";
  static final String UPLOAD = "0123456789abcdef0123456789abcdef";

  /// Each queued fault applies to one commit.
  enum CommitFault {
    /// The commit succeeds, but its response is lost.
    RESPONSE_LOST,
    REFUSED,
    SESSION_CLOSED,
    /// The commit is not applied and never responds.
    HANGS
  }

  final ConcurrentLinkedQueue<CommitFault> commitFaults = new ConcurrentLinkedQueue<>();
  final List<CommitObject> commits = new CopyOnWriteArrayList<>();
  final List<SwapSegment> swaps = new CopyOnWriteArrayList<>();
  final List<CommitPart> parts = new CopyOnWriteArrayList<>();
  final List<Damage> damages = new CopyOnWriteArrayList<>();
  final List<ReportDamage> reports = new CopyOnWriteArrayList<>();
  final List<HealContract.DamageReported> healEvents = new CopyOnWriteArrayList<>();
  final List<RenewSession> renewals = new CopyOnWriteArrayList<>();
  final AtomicLong sessions = new AtomicLong();
  volatile long leaseMillis = 60_000;
  volatile String onShortage = "degrade";
  volatile ErasureLayout layout = new ErasureLayout(3, 2);
  volatile PlacementStrategy strategy = PlacementStrategy.ROUND_ROBIN;

  /// Runs before repeated lookups, to simulate a heal that moves shards during a read.
  volatile @Nullable Runnable beforeSecondFind;

  private final Map<String, ObjectEntry> current = new ConcurrentHashMap<>();
  private final AtomicLong finds = new AtomicLong();

  void register(MessageBus bus) {
    bus.handle(CatalogContract.OPEN_SESSION, _ -> Future.succeededFuture(openSession()));
    bus.handle(
        CatalogContract.RENEW_SESSION,
        renew -> {
          renewals.add(renew);
          return Future.succeededFuture(new Session(renew.sessionId(), leaseMillis));
        });
    bus.handle(CatalogContract.CLOSE_SESSION, _ -> Future.succeededFuture(new EmptyResponse()));
    bus.handle(CatalogContract.GET_BUCKET, get -> bucket(get.name()));
    bus.handle(CatalogContract.COMMIT_OBJECT, this::commit);
    bus.handle(CatalogContract.FIND_OBJECT, this::find);
    bus.handle(CatalogRestripeContract.SWAP_SEGMENT, this::swap);
    bus.handle(CatalogHealContract.REPORT_DAMAGE, this::report);
    bus.handle(CatalogMultipartContract.FIND_UPLOAD, this::findUpload);
    bus.handle(CatalogMultipartContract.COMMIT_PART, this::commitPart);
    bus.subscribe(HealContract.DAMAGE_REPORTED, healEvents::add);
  }

  @Nullable ObjectEntry entry(String key) {
    return current.get(key);
  }

  void replace(String key, ObjectEntry entry) {
    current.put(key, entry);
  }

  private Session openSession() {
    long number = sessions.incrementAndGet();
    return new Session(HexFormat.of().toHexDigits(0x1234_5678_9abcL + number), leaseMillis);
  }

  private Future<Bucket> bucket(String name) {
    if (!name.equals(BUCKET)) {
      return Future.failedFuture(notFound("bucket"));
    }
    return Future.succeededFuture(
        new Bucket(name, layout, "standard", strategy, onShortage, null, Instant.EPOCH, 1));
  }

  private Future<CommitResult> commit(CommitObject commit) {
    commits.add(commit);
    var fault = commitFaults.poll();
    if (fault == CommitFault.REFUSED) {
      return Future.failedFuture(KintsugiException.of(FailureCode.PRECONDITION_FAILED, "exists"));
    }
    if (fault == CommitFault.SESSION_CLOSED) {
      return Future.failedFuture(
          KintsugiException.of(FailureCode.CONFLICT, "closed", "what", "session"));
    }
    var expected = commit.condition().ifMatch();
    var existing = current.get(commit.key());
    if (expected != null && (existing == null || !existing.info().etag().equals(expected))) {
      return Future.failedFuture(KintsugiException.of(FailureCode.PRECONDITION_FAILED, "another"));
    }
    if (fault == CommitFault.HANGS) {
      return Promise.<CommitResult>promise().future();
    }
    current.put(
        commit.key(),
        new ObjectEntry(
            commit.bucket(), commit.key(), commit.versionId(), commit.info(), commit.segments()));
    if (fault == CommitFault.RESPONSE_LOST) {
      return Future.failedFuture(KintsugiException.of(FailureCode.UNAVAILABLE, "connection lost"));
    }
    return Future.succeededFuture(new CommitResult(commit.versionId(), 1, commit.info()));
  }

  private Future<ObjectEntry> find(FindObject find) {
    var hook = beforeSecondFind;
    if (finds.incrementAndGet() > 1 && hook != null) {
      hook.run();
    }
    var entry = current.get(find.key());
    return entry == null
        ? Future.failedFuture(notFound("key"))
        : Future.succeededFuture(filterSegments(entry, find.range()));
  }

  private static ObjectEntry filterSegments(ObjectEntry entry, @Nullable ByteRange range) {
    if (range == null || range.first() == null) {
      return entry;
    }
    long first = range.first();
    long last = range.last() == null ? Long.MAX_VALUE : range.last();
    var segments =
        entry.segments().stream()
            .filter(s -> s.offset() + s.sizeBytes() > first && s.offset() <= last)
            .toList();
    return new ObjectEntry(entry.bucket(), entry.key(), entry.versionId(), entry.info(), segments);
  }

  private Future<SegmentSwapped> swap(SwapSegment request) {
    swaps.add(request);
    for (var entry : current.values()) {
      var segments = new ArrayList<>(entry.segments());
      segments.replaceAll(
          segment -> segment.writeId().equals(request.oldWriteId()) ? request.segment() : segment);
      if (!segments.equals(entry.segments())) {
        current.put(
            entry.key(),
            new ObjectEntry(
                entry.bucket(), entry.key(), entry.versionId(), entry.info(), segments));
        return Future.succeededFuture(new SegmentSwapped(true));
      }
    }
    return Future.succeededFuture(new SegmentSwapped(false));
  }

  void resetFindCount() {
    finds.set(0);
  }

  private Future<DamageReported> report(ReportDamage report) {
    reports.add(report);
    damages.addAll(report.damages());
    return Future.succeededFuture(new DamageReported(1));
  }

  private Future<Upload> findUpload(FindUpload find) {
    return find.uploadId().equals(UPLOAD)
        ? Future.succeededFuture(
            new Upload(
                UPLOAD,
                find.bucket(),
                find.key(),
                new ObjectInfo(0, "", "text/plain", Map.of(), Map.of("a", "b"), Instant.EPOCH),
                Instant.EPOCH))
        : Future.failedFuture(notFound("upload"));
  }

  private Future<Part> commitPart(CommitPart commit) {
    parts.add(commit);
    return Future.succeededFuture(
        new Part(commit.number(), commit.sizeBytes(), commit.etag(), Instant.EPOCH));
  }

  private static KintsugiException notFound(String what) {
    return KintsugiException.of(FailureCode.NOT_FOUND, "no such " + what, "what", what);
  }
}
