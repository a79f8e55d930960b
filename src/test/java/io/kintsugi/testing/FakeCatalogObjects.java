package io.kintsugi.testing;

import static io.kintsugi.testing.InMemoryCatalog.handle;
import static java.util.Objects.requireNonNull;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.DocumentDigest;
import io.kintsugi.contract.catalog.CatalogAttributeContract.FindPublicObjects;
import io.kintsugi.contract.catalog.CatalogAttributeContract.GetBucketDocuments;
import io.kintsugi.contract.catalog.CatalogAttributeContract.PublicObjects;
import io.kintsugi.contract.catalog.CatalogAttributeContract.SetBucketDocument;
import io.kintsugi.contract.catalog.CatalogAttributeContract.StoredBucketDocuments;
import io.kintsugi.contract.catalog.CatalogAttributeContract.UpdateVersionAttributes;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.BucketList;
import io.kintsugi.contract.catalog.CatalogContract.CommitObject;
import io.kintsugi.contract.catalog.CatalogContract.CommitResult;
import io.kintsugi.contract.catalog.CatalogContract.CreateBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.DeleteResult;
import io.kintsugi.contract.catalog.CatalogContract.DeletedKey;
import io.kintsugi.contract.catalog.CatalogContract.FindObject;
import io.kintsugi.contract.catalog.CatalogContract.HeadObject;
import io.kintsugi.contract.catalog.CatalogContract.ListObjects;
import io.kintsugi.contract.catalog.CatalogContract.ListVersions;
import io.kintsugi.contract.catalog.CatalogContract.ListedObject;
import io.kintsugi.contract.catalog.CatalogContract.ListedVersion;
import io.kintsugi.contract.catalog.CatalogContract.ObjectEntry;
import io.kintsugi.contract.catalog.CatalogContract.ObjectHead;
import io.kintsugi.contract.catalog.CatalogContract.ObjectPage;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.CatalogContract.VersionPage;
import io.kintsugi.contract.catalog.CatalogRestripeContract;
import io.kintsugi.contract.catalog.CatalogRestripeContract.SegmentSwapped;
import io.kintsugi.contract.catalog.CatalogRestripeContract.SwapSegment;
import io.kintsugi.contract.catalog.CatalogRetainedContract;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ClientCopy;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareOutcome;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareResult;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareResults;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareVersions;
import io.kintsugi.contract.catalog.CatalogRetainedContract.SharedVersion;
import io.kintsugi.contract.catalog.CatalogScanContract.SegmentRow;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.bucket.BucketQuota;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.contract.model.bucket.LayoutMode;
import io.kintsugi.contract.model.bucket.RemoteWritePolicy;
import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.StoredHeaders;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.metadata.catalog.object.ObjectLockDecision;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;

/// The buckets and object versions of [InMemoryCatalog], with fault injection for commits.
public final class FakeCatalogObjects {
  private static final String MIRROR_SUFFIX = ".mirror";

  private static final Comparator<String> BY_BYTES =
      (a, b) ->
          Arrays.compareUnsigned(
              a.getBytes(StandardCharsets.UTF_8), b.getBytes(StandardCharsets.UTF_8));

  /// A version with its segments or, if a fake object layer stored it, with its body.
  public record StoredVersion(
      String versionId,
      ObjectInfo info,
      Buffer body,
      List<Segment> segments,
      List<Long> partSizes,
      boolean marker,
      boolean nullVersion) {
    String publicId() {
      return nullVersion ? "null" : versionId;
    }

    boolean hasId(String id) {
      return id.equals(versionId) || id.equals(publicId());
    }

    StoredVersion withSegments(List<Segment> replacement) {
      return new StoredVersion(versionId, info, body, replacement, partSizes, marker, nullVersion);
    }

    StoredVersion withAttributes(Map<String, String> attributes) {
      return new StoredVersion(
          versionId,
          info.withAttributes(attributes),
          body,
          segments,
          partSizes,
          marker,
          nullVersion);
    }

    public byte[] bytes() {
      return body.getBytes();
    }
  }

  private record BucketState(Instant created, long version, @Nullable String versioning) {}

  private final Map<String, BucketState> buckets = new TreeMap<>();

  /// Versions by bucket and key, newest first. Keys without versions are removed.
  private final Map<String, Map<String, List<StoredVersion>>> objects = new TreeMap<>();

  private final Map<String, Map<BucketDocumentKind, String>> documents = new HashMap<>();

  private final Map<String, String> bucketClasses = new HashMap<>();
  private long versions;
  private long finds;

  /// Each queued fault applies to one commit.
  public enum CommitFault {
    /// The commit succeeds, but its response is lost.
    RESPONSE_LOST,
    REFUSED,
    SESSION_CLOSED,
    /// The commit is not applied and never responds.
    HANGS
  }

  public final ConcurrentLinkedQueue<CommitFault> commitFaults = new ConcurrentLinkedQueue<>();
  public final List<CommitObject> commits = new CopyOnWriteArrayList<>();
  public final List<SwapSegment> swaps = new CopyOnWriteArrayList<>();

  // The storage settings of all buckets.
  public volatile ErasureLayout layout = new ErasureLayout(4, 2);
  public volatile PlacementStrategy strategy = PlacementStrategy.ROUND_ROBIN;
  public volatile @Nullable Instant bucketsNamedAt;
  public volatile String onShortage = "degrade";
  public volatile RemoteWritePolicy remoteWrites = RemoteWritePolicy.DEFAULT;

  /// Runs before repeated lookups, to simulate a heal that moves shards during a read.
  public volatile @Nullable Runnable beforeSecondFind;

  public volatile Runnable beforeShare = () -> {};

  private final InMemoryCatalog catalog;
  private final Map<String, CommitResult> committed = new HashMap<>();

  /// The committed segments by write id, until they are retired.
  private final Map<String, Segment> unretired = new LinkedHashMap<>();

  FakeCatalogObjects(InMemoryCatalog catalog) {
    this.catalog = catalog;
  }

  void register(MessageBus bus) {
    catalog.storageClasses.register(bus);
    handle(bus, CatalogContract.CREATE_BUCKET, this::create);
    handle(bus, CatalogContract.GET_BUCKET, request -> bucket(request.name()));
    handle(bus, CatalogContract.LIST_BUCKETS, _ -> buckets());
    handle(bus, CatalogContract.CHECK_QUOTA, _ -> CatalogContract.QuotaChecked.UNLIMITED);
    handle(bus, CatalogContract.UPDATE_BUCKET, this::update);
    handle(
        bus,
        CatalogContract.DELETE_BUCKET,
        request -> {
          var deleted = deleteBucket(request.name());
          catalog.uploads.abortAll(request.name());
          bus.publish(
              CatalogAttributeContract.BUCKET_DOCUMENTS_CHANGED,
              new CatalogAttributeContract.BucketDocumentsChanged(request.name()));
          return deleted;
        });
    handle(bus, CatalogContract.DELETE_OBJECTS, this::delete);
    handle(bus, CatalogContract.HEAD_OBJECT, this::head);
    handle(bus, CatalogContract.FIND_OBJECT, this::findThroughMirror);
    handle(bus, CatalogContract.LIST_OBJECTS, this::list);
    handle(bus, CatalogContract.LIST_VERSIONS, this::listVersions);
    handle(bus, CatalogRestripeContract.SWAP_SEGMENT, this::swap);
    bus.handle(CatalogContract.COMMIT_OBJECT, this::commit);
    handle(bus, CatalogRetainedContract.SHARE_VERSIONS, this::share);
    handle(bus, CatalogAttributeContract.GET_BUCKET_DOCUMENTS, this::getDocuments);
    handle(bus, CatalogAttributeContract.FIND_PUBLIC_OBJECTS, this::findPublicObjects);
    handle(bus, CatalogAttributeContract.SET_BUCKET_DOCUMENT, this::setDocument);
    handle(bus, CatalogAttributeContract.UPDATE_VERSION_ATTRIBUTES, this::updateAttributes);
  }

  private Map<BucketDocumentKind, String> documentsOf(String bucket) {
    return documents.computeIfAbsent(bucket(bucket).name(), _ -> new HashMap<>());
  }

  private synchronized StoredBucketDocuments getDocuments(GetBucketDocuments request) {
    var found = describe(documentsOf(request.bucket()), request.kinds());
    return new StoredBucketDocuments(
        found.owner(), found.documents(), found.digests(), null, null, null, bucketsNamedAt, false);
  }

  /// Returns the catalog's response for a bucket with these documents.
  public static StoredBucketDocuments describe(
      Map<BucketDocumentKind, String> all, List<BucketDocumentKind> wanted) {
    var texts = new HashMap<>(all);
    var digests = new HashMap<BucketDocumentKind, DocumentDigest>();
    all.forEach((kind, text) -> {
      int sizeBytes = text.getBytes(StandardCharsets.UTF_8).length;
      if (sizeBytes > CatalogAttributeContract.MAX_SHORT_BYTES) {
        digests.put(kind, new DocumentDigest(Digests.sha256Hex(text), sizeBytes));
      }
    });
    texts.keySet().removeIf(kind -> digests.containsKey(kind) && !wanted.contains(kind));
    var acl = all.getOrDefault(BucketDocumentKind.ACL, Principal.ADMIN_USER);
    return new StoredBucketDocuments(acl.split(";", 2)[0], texts, digests, null, null);
  }

  private synchronized PublicObjects findPublicObjects(FindPublicObjects request) {
    var pattern = "(.*,)?(AllUsers|AuthenticatedUsers)" + request.stamp() + "=.*";
    return new PublicObjects(
        objects.getOrDefault(request.bucket(), Map.of()).values().stream()
            .flatMap(List::stream)
            .anyMatch(
                stored -> stored.info().attributes().getOrDefault("acl", "").matches(pattern)));
  }

  private synchronized EmptyResponse setDocument(SetBucketDocument request) {
    documentsOf(request.bucket()).compute(request.kind(), (_, _) -> request.content());
    return new EmptyResponse();
  }

  private synchronized ObjectHead updateAttributes(UpdateVersionAttributes request) {
    var stored = find(request.bucket(), request.key(), request.versionId());
    var history = requireNonNull(objectsIn(request.bucket()).get(request.key()));
    history.set(
        history.indexOf(stored),
        stored.withAttributes(request.applyTo(stored.info().attributes())));
    return head(new HeadObject(request.bucket(), request.key(), stored.versionId()));
  }

  public static KintsugiException notFound(String what) {
    return KintsugiException.of(FailureCode.NOT_FOUND, "there is no such " + what, "what", what);
  }

  private synchronized Bucket create(CreateBucket create) {
    if (buckets.containsKey(create.name())) {
      throw KintsugiException.of(FailureCode.CONFLICT, "it exists", "what", "bucket");
    }
    ensureBucket(create.name());
    documentsOf(create.name()).putAll(create.documents());
    if (create.documents().containsKey(BucketDocumentKind.OBJECT_LOCK)) {
      buckets.put(create.name(), new BucketState(Instant.now(), 1, "Enabled"));
    }
    return bucket(create.name());
  }

  public synchronized void ensureBucket(String name) {
    buckets.putIfAbsent(name, new BucketState(Instant.now(), 1, null));
    objects.putIfAbsent(name, new TreeMap<>(BY_BYTES));
  }

  private synchronized Bucket update(UpdateBucket request) {
    var old = bucket(request.name());
    var storageClass = request.storageClass();
    if (storageClass != null) {
      bucketClasses.put(
          old.name(),
          StorageClass.normalize(storageClass).equals(StorageClass.STANDARD)
              ? StorageClass.STANDARD
              : catalog.storageClasses.all().require(storageClass));
    }
    var versioning = request.versioning() == null ? old.versioning() : request.versioning();
    buckets.put(old.name(), new BucketState(old.created(), old.version() + 1, versioning));
    return bucket(old.name());
  }

  public synchronized Bucket bucket(String name) {
    var bucket = buckets.get(name);
    if (bucket == null) {
      throw KintsugiException.of(
          FailureCode.NOT_FOUND, "Bucket " + name + " does not exist", FailureReason.BUCKET);
    }
    return new Bucket(
        name,
        layout,
        "standard",
        strategy,
        onShortage,
        null,
        bucket.created(),
        bucket.version(),
        bucket.versioning(),
        BucketQuota.NONE,
        BucketUsage.ZERO,
        remoteWrites,
        LayoutMode.FIXED,
        null,
        null,
        null,
        bucketClasses.getOrDefault(name, StorageClass.STANDARD));
  }

  synchronized boolean usesClass(String name) {
    return bucketClasses.containsValue(name)
        || objects.values().stream()
            .flatMap(keys -> keys.values().stream())
            .flatMap(List::stream)
            .flatMap(version -> version.segments().stream())
            .anyMatch(segment -> segment.storageClass().equals(name));
  }

  private synchronized BucketList buckets() {
    return new BucketList(buckets.keySet().stream().map(this::bucket).toList(), Map.of());
  }

  private synchronized EmptyResponse deleteBucket(String name) {
    if (!objectsIn(name).isEmpty()) {
      throw KintsugiException.of(FailureCode.CONFLICT, "not empty", "what", "bucket-not-empty");
    }
    buckets.remove(name);
    objects.remove(name);
    documents.remove(name);
    bucketClasses.remove(name);
    return new EmptyResponse();
  }

  private Map<String, List<StoredVersion>> objectsIn(String bucket) {
    var keys = objects.get(bucket);
    if (keys == null) {
      throw notFound("bucket");
    }
    return keys;
  }

  public synchronized StoredVersion find(String bucket, String key, @Nullable String versionId) {
    var stored =
        objectsIn(bucket).getOrDefault(key, List.of()).stream()
            .filter(version -> versionId == null || version.hasId(versionId))
            .findFirst()
            .orElseThrow(() -> notFound(versionId == null ? "key" : "version"));
    if (stored.marker()) {
      throw new KintsugiException(
          FailureCode.NOT_FOUND,
          "it is deleted",
          Map.of("what", versionId == null ? "key" : "delete-marker", "marker", stored.publicId()));
    }
    return stored;
  }

  public synchronized @Nullable String publicId(String bucket, StoredVersion stored) {
    return bucket(bucket).versioning() == null ? null : stored.publicId();
  }

  private @Nullable StoredVersion current(String bucket, String key) {
    var versions = objectsIn(bucket).getOrDefault(key, List.of());
    return versions.isEmpty() || versions.getFirst().marker() ? null : versions.getFirst();
  }

  private void add(String bucket, String key, StoredVersion stored) {
    var versions = objectsIn(bucket).computeIfAbsent(key, _ -> new ArrayList<>());
    if (stored.nullVersion()) {
      versions.removeIf(StoredVersion::nullVersion);
    }
    versions.addFirst(stored);
    remember(stored.segments());
  }

  public StoredVersion put(
      String bucket,
      String key,
      byte[] bytes,
      ObjectInfo info,
      List<Long> partSizes,
      WritePrecondition condition) {
    return put(bucket, key, bytes, List.of(), info, partSizes, condition);
  }

  synchronized StoredVersion put(
      String bucket,
      String key,
      byte[] bytes,
      List<Segment> segments,
      ObjectInfo info,
      List<Long> partSizes,
      WritePrecondition condition) {
    check(bucket, key, condition);
    boolean nullVersion = !"Enabled".equals(bucket(bucket).versioning());
    var stored =
        new StoredVersion(
            nextVersionId(), info, Buffer.buffer(bytes), segments, partSizes, false, nullVersion);
    add(bucket, key, stored);
    return stored;
  }

  private String nextVersionId() {
    return "%032x".formatted(++versions);
  }

  private void check(String bucket, String key, WritePrecondition condition) {
    var current = current(bucket, key);
    var match = condition.ifMatch();
    var none = condition.ifNoneMatch();
    if ((match != null && !matches(match, current)) || (none != null && matches(none, current))) {
      throw KintsugiException.of(FailureCode.PRECONDITION_FAILED, "the condition does not hold");
    }
  }

  private static boolean matches(String etag, @Nullable StoredVersion stored) {
    return stored != null && (etag.equals("*") || etag.equals(stored.info().etag()));
  }

  private synchronized ObjectHead head(HeadObject request) {
    var stored = find(request.bucket(), request.key(), request.versionId());
    return new ObjectHead(
        request.bucket(),
        request.key(),
        stored.versionId(),
        withHoldingClass(stored),
        stored.partSizes(),
        publicId(request.bucket(), stored));
  }

  private static ObjectInfo withHoldingClass(StoredVersion stored) {
    var headers = new HashMap<>(stored.info().headers());
    stored.segments().stream()
        .map(Segment::storageClass)
        .filter(name -> !name.equals(StorageClass.STANDARD))
        .forEach(name -> headers.putIfAbsent(StoredHeaders.STORAGE_CLASS, name));
    return stored.info().withHeaders(headers);
  }

  private synchronized DeleteResult delete(DeleteObjects request) {
    objectsIn(request.bucket());
    return new DeleteResult(
        request.keys().stream().map(key -> deleteIfAllowed(request.bucket(), key)).toList());
  }

  private DeletedKey deleteIfAllowed(String bucket, DeleteKey request) {
    var versionId = request.versionId();
    var target =
        objectsIn(bucket).getOrDefault(request.key(), List.of()).stream()
            .filter(version -> versionId == null || version.hasId(versionId))
            .findFirst();
    var info = target.filter(version -> !version.marker()).map(StoredVersion::info).orElse(null);
    var condition = request.condition();
    FailureCode refusal = null;
    if (!condition.matchesEtag(info == null ? null : info.etag())
        || (info != null && !condition.matchesSizeAndTime(info.sizeBytes(), info.created()))) {
      refusal = target.isEmpty() ? FailureCode.NOT_FOUND : FailureCode.PRECONDITION_FAILED;
    } else if (versionId != null
        && info != null
        && ObjectLockDecision.preventsDeletion(
            info.attributes(), Instant.now(), request.bypassGovernance())) {
      refusal = FailureCode.FORBIDDEN;
    }
    return refusal == null
        ? delete(bucket, request)
        : new DeletedKey(request.key(), info != null, refusal.name(), versionId, null);
  }

  private DeletedKey delete(String bucket, DeleteKey request) {
    var versionId = request.versionId();
    var versioning = bucket(bucket).versioning();
    if (versionId == null && versioning != null) {
      var info = new ObjectInfo(0, "", null, Map.of(), Map.of(), Instant.now());
      boolean nullVersion = versioning.equals("Suspended");
      var marker =
          new StoredVersion(
              nextVersionId(), info, Buffer.buffer(), List.of(), List.of(), true, nullVersion);
      boolean existed = current(bucket, request.key()) != null;
      add(bucket, request.key(), marker);
      return new DeletedKey(request.key(), existed, null, null, marker.publicId());
    }
    var versions = objectsIn(bucket).getOrDefault(request.key(), new ArrayList<>());
    var removed =
        versions.stream()
            .filter(version -> versionId == null || version.hasId(versionId))
            .findFirst();
    removed.ifPresent(versions::remove);
    if (versions.isEmpty()) {
      objectsIn(bucket).remove(request.key());
    }
    return new DeletedKey(
        request.key(),
        removed.isPresent(),
        null,
        versionId,
        removed.filter(StoredVersion::marker).map(StoredVersion::publicId).orElse(null));
  }

  /// Never splits the versions of a key across pages. The catalog tests cover exact paging.
  private synchronized VersionPage listVersions(ListVersions request) {
    var found = new ArrayList<ListedVersion>();
    var prefixes = new TreeSet<String>(BY_BYTES);
    for (var entry : objectsIn(request.bucket()).entrySet()) {
      var key = entry.getKey();
      var commonPrefix = commonPrefix(key, request.prefix(), request.delimiter());
      var after = request.afterKey();
      var name = commonPrefix == null ? key : commonPrefix;
      if (!key.startsWith(request.prefix())
          || (after != null && BY_BYTES.compare(name, after) <= 0)) {
        continue;
      }
      if (commonPrefix != null) {
        prefixes.add(commonPrefix);
        continue;
      }
      if (!found.isEmpty() && found.size() >= request.max()) {
        var last = found.getLast();
        return new VersionPage(found, List.copyOf(prefixes), last.key(), last.publicId());
      }
      for (var stored : entry.getValue()) {
        found.add(
            new ListedVersion(
                key,
                stored.publicId(),
                stored.versionId().equals(entry.getValue().getFirst().versionId()),
                stored.marker(),
                stored.info().sizeBytes(),
                stored.info().etag(),
                stored.info().created(),
                null,
                null));
      }
    }
    return new VersionPage(found, List.copyOf(prefixes), null, null);
  }

  private synchronized ObjectPage list(ListObjects request) {
    var found = new ArrayList<ListedObject>();
    var prefixes = new TreeSet<String>(BY_BYTES);
    String last = null;
    for (var entry : objectsIn(request.bucket()).entrySet()) {
      var key = entry.getKey();
      var commonPrefix = commonPrefix(key, request.prefix(), request.delimiter());
      var name = commonPrefix == null ? key : commonPrefix;
      var after = request.after();
      var stored = current(request.bucket(), key);
      boolean included =
          stored != null
              && key.startsWith(request.prefix())
              && (after == null || BY_BYTES.compare(name, after) > 0)
              && !prefixes.contains(name);
      if (included) {
        if (found.size() + prefixes.size() == request.max()) {
          return new ObjectPage(found, List.copyOf(prefixes), last);
        }
        last = name;
        if (commonPrefix == null) {
          var info = requireNonNull(stored).info();
          found.add(
              new ListedObject(
                  key,
                  stored.versionId(),
                  info.sizeBytes(),
                  info.etag(),
                  info.created(),
                  null,
                  null));
        } else {
          prefixes.add(commonPrefix);
        }
      }
    }
    return new ObjectPage(found, List.copyOf(prefixes), null);
  }

  private static @Nullable String commonPrefix(
      String key, String prefix, @Nullable String delimiter) {
    if (delimiter == null || !key.startsWith(prefix)) {
      return null;
    }
    int index = key.indexOf(delimiter, prefix.length());
    return index < 0 ? null : key.substring(0, index + delimiter.length());
  }

  private synchronized Future<CommitResult> commit(CommitObject request) {
    commits.add(request);
    var fault = commitFaults.poll();
    if (fault == CommitFault.REFUSED) {
      throw KintsugiException.of(FailureCode.PRECONDITION_FAILED, "injected failure");
    }
    if (fault == CommitFault.SESSION_CLOSED) {
      throw InMemoryCatalog.sessionClosed();
    }
    if (fault == CommitFault.HANGS) {
      return Promise.<CommitResult>promise().future();
    }
    var result = committed.computeIfAbsent(request.versionId(), _ -> applyCommit(request));
    if (fault == CommitFault.RESPONSE_LOST) {
      throw KintsugiException.of(FailureCode.UNAVAILABLE, "connection lost");
    }
    return Future.succeededFuture(result);
  }

  /// Supports one client's copy per request.
  private synchronized ShareResults share(ShareVersions request) {
    beforeShare.run();
    var version = request.versions().getFirst();
    var copy = Objects.requireNonNull(version.copy());
    var result =
        committed.computeIfAbsent(
            copy.versionId(), _ -> applyShare(request.bucket(), version, copy));
    if (commitFaults.poll() == CommitFault.RESPONSE_LOST) {
      throw KintsugiException.of(FailureCode.UNAVAILABLE, "connection lost");
    }
    return new ShareResults(List.of(new ShareResult(ShareOutcome.COMMITTED, result)));
  }

  private CommitResult applyShare(String bucket, SharedVersion version, ClientCopy copy) {
    var key = version.key();
    check(bucket, key, copy.condition());
    var source = find(bucket, version.keyOfSource(), version.sourceId());
    var info =
        new ObjectInfo(
            source.info().sizeBytes(),
            source.info().etag(),
            copy.info().contentType(),
            copy.info().headers(),
            copy.info().metadata(),
            source.info().created(),
            copy.info().attributes());
    var stored =
        replace(
            key,
            new ObjectEntry(bucket, key, copy.versionId(), info, source.segments(), null, null));
    return new CommitResult(stored.versionId(), ++versions, info, publicId(bucket, stored));
  }

  private CommitResult applyCommit(CommitObject request) {
    request.segments().forEach(segment -> catalog.requireCanCommit(request.sessionId(), segment));
    var bucket = request.bucket();
    check(bucket, request.key(), request.condition());
    var stored =
        replace(
            request.key(),
            new ObjectEntry(
                bucket,
                request.key(),
                request.versionId(),
                request.info(),
                request.segments(),
                null,
                null));
    return new CommitResult(
        stored.versionId(), ++versions, stored.info(), publicId(bucket, stored));
  }

  /// Makes the entry the current version of a key, without any checks.
  public synchronized StoredVersion replace(String key, ObjectEntry entry) {
    boolean nullVersion = !"Enabled".equals(bucket(entry.bucket()).versioning());
    var stored =
        new StoredVersion(
            entry.versionId(),
            entry.info(),
            Buffer.buffer(),
            entry.segments(),
            List.of(),
            false,
            nullVersion);
    add(entry.bucket(), key, stored);
    return stored;
  }

  public synchronized @Nullable ObjectEntry entry(String bucket, String key) {
    var stored = current(bucket, key);
    return stored == null ? null : toEntry(bucket, key, stored);
  }

  private ObjectEntry toEntry(String bucket, String key, StoredVersion stored) {
    return new ObjectEntry(
        bucket,
        key,
        stored.versionId(),
        stored.info(),
        stored.segments(),
        publicId(bucket, stored),
        null);
  }

  public synchronized void resetFindCount() {
    finds = 0;
  }

  /// Returns the name of another bucket, in which reads find the objects of this one.
  public static String mirrorOf(String bucket) {
    return bucket + MIRROR_SUFFIX;
  }

  private ObjectEntry findThroughMirror(FindObject request) {
    var bucket = request.bucket().replace(MIRROR_SUFFIX, "");
    var found =
        findEntry(
            new FindObject(
                bucket, request.key(), request.versionId(), request.range(), request.dataId()));
    if (bucket.equals(request.bucket())) {
      return found;
    }
    // A data key stays bound to the bucket in which it was wrapped.
    var headers = new HashMap<>(found.info().headers());
    headers.computeIfPresent(EncryptionMetadata.KEY_HEADER, (_, key) -> key + "@" + bucket);
    return new ObjectEntry(
        request.bucket(),
        found.key(),
        found.versionId(),
        found.info().withHeaders(headers),
        found.segments(),
        found.publicId(),
        found.dataId());
  }

  private synchronized ObjectEntry findEntry(FindObject request) {
    var hook = beforeSecondFind;
    if (++finds > 1 && hook != null) {
      hook.run();
    }
    var stored = find(request.bucket(), request.key(), request.versionId());
    return filterSegments(toEntry(request.bucket(), request.key(), stored), request.range());
  }

  private static ObjectEntry filterSegments(ObjectEntry entry, @Nullable ByteRange range) {
    if (range == null
        || range.first() == null
        || EncryptionMetadata.isEncrypted(entry.info().headers())) {
      return entry;
    }
    long first = range.first();
    long last = range.last() == null ? Long.MAX_VALUE : range.last();
    var segments =
        entry.segments().stream()
            .filter(s -> s.offset() + s.sizeBytes() > first && s.offset() <= last)
            .toList();
    return new ObjectEntry(
        entry.bucket(),
        entry.key(),
        entry.versionId(),
        entry.info(),
        segments,
        entry.publicId(),
        null);
  }

  private synchronized SegmentSwapped swap(SwapSegment request) {
    swaps.add(request);
    var segment = request.segment();
    if (unretired.containsKey(segment.writeId())) {
      return new SegmentSwapped(true);
    }
    var row = findLive(request.oldWriteId());
    if (row == null) {
      return new SegmentSwapped(false);
    }
    var old = row.segment();
    catalog.requireCanCommit(request.sessionId(), segment);
    catalog.requireClaim(request.taskId(), request.attempt(), old.writeId());
    if (segment.sizeBytes() != old.sizeBytes()) {
      throw KintsugiException.of(FailureCode.INVALID_REQUEST, "the size differs");
    }
    replaceSegment(old.writeId(), at(segment, old.ordinal(), old.offset()));
    return new SegmentSwapped(true);
  }

  static Segment at(Segment segment, int ordinal, long offset) {
    return new Segment(
        ordinal,
        segment.writeId(),
        offset,
        segment.sizeBytes(),
        segment.layout(),
        segment.footerBytes(),
        segment.footerSha256(),
        segment.shardSha256(),
        segment.shardBytes(),
        segment.locations(),
        segment.storageClass());
  }

  /// Returns null unless the segment belongs to a version.
  synchronized @Nullable SegmentRow findLive(String writeId) {
    for (var bucket : objects.entrySet()) {
      for (var history : bucket.getValue().entrySet()) {
        for (var stored : history.getValue()) {
          for (var segment : stored.segments()) {
            if (segment.writeId().equals(writeId)) {
              return new SegmentRow(
                  bucket.getKey(),
                  "standard",
                  history.getKey(),
                  stored.versionId(),
                  stored.segments().size(),
                  segment,
                  stored.info().created(),
                  null);
            }
          }
        }
      }
    }
    return null;
  }

  synchronized void replaceSegment(String writeId, Segment replacement) {
    var row = requireNonNull(findLive(writeId));
    requireNonNull(objectsIn(row.bucket()).get(row.key()))
        .replaceAll(stored ->
            stored.withSegments(
                stored.segments().stream()
                    .map(old -> old.writeId().equals(writeId) ? replacement : old)
                    .toList()));
    remember(List.of(replacement));
  }

  synchronized void remember(List<Segment> segments) {
    segments.forEach(segment -> unretired.put(segment.writeId(), segment));
  }

  synchronized List<Segment> unretiredSegments() {
    return List.copyOf(unretired.values());
  }

  synchronized boolean hasVersion(String versionId) {
    return committed.containsKey(versionId);
  }

  /// Forgets and returns up to `max` segments that belong neither to a version nor to a part.
  synchronized List<Segment> retire(int max) {
    var dead =
        unretired.values().stream()
            .filter(segment -> findLive(segment.writeId()) == null)
            .filter(segment -> !catalog.uploads.hasSegment(segment.writeId()))
            .limit(max)
            .toList();
    dead.forEach(segment -> unretired.remove(segment.writeId()));
    return dead;
  }
}
