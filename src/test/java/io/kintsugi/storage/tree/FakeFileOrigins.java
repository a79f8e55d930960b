package io.kintsugi.storage.tree;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.checksum.FileContentDigest;
import io.kintsugi.common.key.Utf8Order;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.BlockChecksums;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Origins;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.FileHash;
import io.kintsugi.contract.origin.OriginFileReadContract.FilePage;
import io.kintsugi.contract.origin.OriginFileReadContract.FindFile;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.origin.OriginFileReadContract.FoundFile;
import io.kintsugi.contract.origin.OriginFileReadContract.ListFiles;
import io.kintsugi.contract.origin.OriginFileReadContract.ListedFile;
import io.kintsugi.contract.origin.OriginFileReadContract.MountPoints;
import io.kintsugi.contract.origin.OriginFileReadContract.PathAttributes;
import io.kintsugi.contract.origin.OriginFileReadContract.ReadFile;
import io.kintsugi.contract.origin.OriginFileReadContract.UnreadablePath;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.tree.CatalogTreeContract;
import io.kintsugi.contract.tree.CatalogTreeContract.FileName;
import io.kintsugi.contract.tree.CatalogTreeContract.FileRecord;
import io.kintsugi.contract.tree.CatalogTreeContract.FileRecords;
import io.kintsugi.contract.tree.CatalogTreeContract.GetBlockChecksums;
import io.kintsugi.contract.tree.CatalogTreeContract.LoadedTrees;
import io.kintsugi.contract.tree.CatalogTreeContract.SaveFileRecord;
import io.kintsugi.contract.tree.CatalogTreeObjectContract;
import io.kintsugi.contract.tree.CatalogTreeObjectContract.FindTreeObjects;
import io.kintsugi.contract.tree.CatalogTreeObjectContract.TreeObjects;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.testing.FakeLeases;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// In-memory file origins with fault injection, and the catalog's tree and file records.
public final class FakeFileOrigins {
  public static final Instant AT = Instant.parse("2026-01-01T00:00:00.000000001Z");

  public record FakeFile(Buffer content, Instant modified, @Nullable String tag) {
    FakeFile(Buffer content, Instant modified) {
      this(content, modified, "t");
    }

    byte[] bytes() {
      return content.getBytes();
    }

    Fingerprint fingerprint() {
      return new Fingerprint(content.length(), modified, tag);
    }
  }

  public static final class InMemoryOrigin {
    public final Map<String, FakeFile> files = new ConcurrentSkipListMap<>(Utf8Order.COMPARATOR);
    volatile HealthStatus health = HealthStatus.HEALTHY;
    volatile int failures;
    volatile boolean stalled;
    volatile boolean readsWithLookup;

    /// Lookups block until this future completes.
    volatile Future<Void> statGate = Future.succeededFuture();

    volatile double latencyMillis = 1;

    /// If set, every request fails with it.
    volatile @Nullable KintsugiException failure;

    /// If set, only lookups fail with it.
    volatile @Nullable KintsugiException statFailure;

    /// Negative to disable.
    volatile long failAfterBytes = -1;

    /// Runs when a read is aborted.
    volatile Runnable onReadFailed = () -> {};

    volatile KintsugiException readFailure =
        KintsugiException.of(FailureCode.UNAVAILABLE, "connection reset");

    /// The number of upcoming reads that stop sending after `bytesBeforeStall`.
    final AtomicInteger readsToStall = new AtomicInteger();

    volatile int bytesBeforeStall;

    /// Error messages by path. Directory paths end in `/`.
    public final Map<String, String> unreadable = new ConcurrentSkipListMap<>(Utf8Order.COMPARATOR);

    volatile List<String> missingMounts = List.of();

    public final Set<String> missingDirectories = ConcurrentHashMap.newKeySet();

    /// Hashing blocks until this future completes.
    public volatile Future<Void> hashGate = Future.succeededFuture();

    final Map<String, Integer> statCounts = new ConcurrentHashMap<>();

    @Nullable String unreadableReason(String path) {
      return unreadable.entrySet().stream()
          .filter(
              entry -> path.equals(entry.getKey()) || path.startsWith(directory(entry.getKey())))
          .map(Map.Entry::getValue)
          .findFirst()
          .orElse(null);
    }

    private static String directory(String path) {
      return path.endsWith("/") ? path : path + "/";
    }

    /// Changes a file as a program that restores its modification time does.
    ///
    /// @param tag null for a backend without tags
    public void edit(String path, String text, @Nullable String tag) {
      files.put(path, new FakeFile(Buffer.buffer(text), AT, tag));
    }

    /// Keeps the tag, so other content of the same size is corruption.
    public void put(String path, String text) {
      put(path, text.getBytes(java.nio.charset.StandardCharsets.UTF_8), AT);
    }

    void put(String path, byte[] bytes, Instant modified) {
      files.put(path, new FakeFile(Buffer.buffer(bytes), modified));
    }
  }

  final Map<String, InMemoryOrigin> origins = new ConcurrentHashMap<>();
  public final Map<String, Tree> trees = new ConcurrentHashMap<>();
  public final Map<FileName, FileRecord> records = new ConcurrentHashMap<>();
  final Map<String, BlockChecksums> checksums = new ConcurrentHashMap<>();
  final List<String> reads = new CopyOnWriteArrayList<>();
  public final List<String> hashed = new CopyOnWriteArrayList<>();
  final List<ListFiles> listings = new CopyOnWriteArrayList<>();

  /// The reads whose stream has not ended.
  final AtomicInteger openReads = new AtomicInteger();

  /// The reads that came without the right checksum for each of their blocks.
  final AtomicInteger unverifiedReads = new AtomicInteger();

  final List<GetBlockChecksums> checksumRequests = new CopyOnWriteArrayList<>();

  final AtomicLong consumedOffset = new AtomicLong();

  public volatile @Nullable KintsugiException catalogReadFailure;

  public volatile @Nullable KintsugiException catalogWriteFailure;

  volatile Supplier<List<String>> treesWithIntents = List::of;

  final AtomicInteger keyLookups = new AtomicInteger();
  volatile Function<FindTreeObjects, Future<TreeObjects>> keyLookup =
      request ->
          Future.succeededFuture(
              new TreeObjects(List.of(), List.of(), findRecords(request.files())));
  private final AtomicLong versions = new AtomicLong();
  private final RuntimeEnvironment env;

  FakeFileOrigins(RuntimeEnvironment env) {
    this.env = env;
    var bus = env.bus();
    new FakeLeases().register(bus);
    bus.handle(OriginFileReadContract.LIST_FILE_ORIGINS, _ -> Future.succeededFuture(states()));
    bus.handle(
        CatalogTreeContract.LOAD_TREES,
        _ ->
            Future.succeededFuture(
                new LoadedTrees(List.copyOf(trees.values()), treesWithIntents.get())));
    bus.handle(
        CatalogTreeContract.SAVE_TREE,
        request -> {
          long version = versions.incrementAndGet();
          int copies = Objects.requireNonNullElse(request.replicationFactor(), 1);
          var tree =
              new Tree(
                  request.name(),
                  request.sources(),
                  request.conflicts(),
                  AT,
                  version,
                  request.writes(),
                  copies,
                  request.maintenance(),
                  request.partialListings(),
                  request.exclude());
          trees.put(request.name(), tree);
          return Future.succeededFuture(tree);
        });
    bus.handle(
        CatalogTreeContract.DROP_TREE,
        request -> {
          trees.remove(request.name());
          return Future.succeededFuture(new EmptyResponse());
        });
    bus.handle(
        CatalogTreeContract.FIND_FILE_RECORDS,
        request -> failOr(catalogReadFailure, () -> new FileRecords(findRecords(request.files()))));
    bus.handle(
        CatalogTreeObjectContract.FIND_TREE_OBJECTS,
        request -> {
          keyLookups.incrementAndGet();
          return failOr(catalogReadFailure, () -> request).compose(keyLookup);
        });
    bus.handle(
        CatalogTreeContract.GET_BLOCK_CHECKSUMS,
        request -> {
          checksumRequests.add(request);
          var found = checksums.get(request.sha256());
          return found == null
              ? Future.failedFuture(KintsugiException.of(FailureCode.NOT_FOUND, "no checksums"))
              : Future.succeededFuture(
                  found.slice(request.firstBlock(), request.firstBlock() + request.blockCount()));
        });
    bus.handle(
        CatalogTreeContract.SAVE_FILE_RECORD,
        request -> failOr(catalogWriteFailure, () -> save(request)));
  }

  List<FileRecord> findRecords(List<FileName> names) {
    return names.stream().map(records::get).filter(Objects::nonNull).toList();
  }

  private static <T> Future<T> failOr(
      @Nullable KintsugiException failure, ResponseSupplier<T> response) {
    return failure == null ? Future.succeededFuture(response.get()) : Future.failedFuture(failure);
  }

  FileRecord save(SaveFileRecord request) {
    if (request.checksums() != null) {
      checksums.put(request.sha256(), request.checksums());
    }
    var name = new FileName(request.originId(), request.path());
    var record = request.applyTo(records.get(name), env.clock().instant());
    records.put(name, record);
    return record;
  }

  void recordHash(String origin, String path) {
    var file = Objects.requireNonNull(origin(origin).files.get(path));
    save(
        new SaveFileRecord(
            origin,
            path,
            file.fingerprint(),
            sha256(file.bytes()),
            hash(file.bytes()).checksums()));
  }

  private static FileHash hash(byte[] bytes) {
    var digest = new FileContentDigest(bytes.length);
    digest.update(ByteBuffer.wrap(bytes));
    return digest.finish();
  }

  public static String sha256(byte[] bytes) {
    try {
      return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(bytes));
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError(e);
    }
  }

  public InMemoryOrigin origin(String id) {
    return Objects.requireNonNull(origins.get(id), id);
  }

  private Origins states() {
    return new Origins(
        origins.entrySet().stream().map(e -> state(e.getKey(), e.getValue())).toList());
  }

  static OriginState state(String id, InMemoryOrigin origin) {
    return new OriginState(
        id,
        OriginKind.LOCAL,
        "/" + id,
        id,
        100,
        origin.health,
        MarkerState.OURS,
        null,
        false,
        0,
        0,
        -1,
        origin.latencyMillis,
        9,
        origin.failures,
        AT,
        origin.health == HealthStatus.UNHEALTHY ? "unplugged" : null,
        null,
        origin.stalled ? List.of(OriginState.STALLED) : List.of(),
        null,
        null,
        null,
        null,
        false);
  }

  InMemoryOrigin add(String id) {
    var origin = new InMemoryOrigin();
    origins.put(id, origin);
    var bus = env.bus();
    bus.handle(
        OriginFileReadContract.LIST_FILES.at(id),
        request -> respond(origin, request.requiredDirectory(), () -> list(origin, request)));
    bus.handle(
        OriginFileReadContract.FIND_FILE.at(id),
        request -> {
          origin.statCounts.merge(request.path(), 1, Integer::sum);
          var statFailure = origin.statFailure;
          return statFailure != null
              ? Future.failedFuture(statFailure)
              : origin.statGate.compose(
                  _ -> respond(origin, request.requiredDirectory(), () -> find(origin, request)));
        });
    bus.handle(
        OriginFileReadContract.HASH_FILE.at(id),
        request ->
            origin.hashGate.compose(_ ->
                respond(
                    origin,
                    () -> {
                      var bytes = file(origin, request.path()).bytes();
                      hashed.add(id + " " + request.path());
                      return hash(bytes);
                    })));
    bus.handle(
        OriginFileReadContract.LIST_MISSING_MOUNTS.at(id),
        _ -> Future.succeededFuture(new MountPoints(origin.missingMounts)));
    bus.handle(
        OriginFileReadContract.GET_PATH_ATTRIBUTES.at(id),
        _ -> respond(origin, () -> PathAttributes.NONE));
    bus.handle(
        OriginFileReadContract.READ_FILE.at(id),
        request -> respond(origin, () -> read(id, origin, request)));
    return origin;
  }

  private interface ResponseSupplier<T> {
    T get();
  }

  private static <T> Future<T> respond(InMemoryOrigin origin, ResponseSupplier<T> response) {
    return failOr(origin.failure, response);
  }

  private static <T> Future<T> respond(
      InMemoryOrigin origin, String within, ResponseSupplier<T> response) {
    return origin.missingDirectories.contains(within)
        ? Future.failedFuture(
            KintsugiException.of(
                FailureCode.UNAVAILABLE, "no directory " + within, "what", "directory-missing"))
        : respond(origin, response);
  }

  private static FakeFile file(InMemoryOrigin origin, String path) {
    var unreadable = origin.unreadableReason(path);
    if (unreadable != null) {
      throw KintsugiException.of(FailureCode.UNAVAILABLE, unreadable, "what", "file-unreadable")
          .withDetails(
              unreadable.startsWith("I/O error")
                  ? Map.of(OriginFileReadContract.IO_ERROR, "true")
                  : Map.of());
    }
    var file = origin.files.get(path);
    if (file == null) {
      throw KintsugiException.of(FailureCode.NOT_FOUND, "no " + path, "what", "file");
    }
    return file;
  }

  private static FoundFile find(InMemoryOrigin origin, FindFile request) {
    var file = file(origin, request.path());
    boolean read = origin.readsWithLookup && request.withContent();
    return new FoundFile(file.fingerprint(), null, read ? InlineBytes.of(file.bytes()) : null);
  }

  private FilePage list(InMemoryOrigin origin, ListFiles request) {
    listings.add(request);
    var prefix = request.directory().isEmpty() ? "" : request.directory() + "/";
    var names = new TreeSet<>(Utf8Order.COMPARATOR);
    for (var path : origin.files.keySet()) {
      if (path.startsWith(prefix)
          && origin.unreadable.keySet().stream()
              .noneMatch(entry -> entry.endsWith("/") && path.startsWith(entry))) {
        var name = path.substring(prefix.length());
        int slash = name.indexOf('/');
        names.add(request.recursive() || slash < 0 ? name : name.substring(0, slash + 1));
      }
    }
    var page = new ArrayList<ListedFile>();
    for (var name : names) {
      if (Utf8Order.compare(name, request.after()) > 0) {
        if (page.size() == request.max()) {
          return new FilePage(
              page, page.getLast().path(), unreadableDirectories(origin, prefix), List.of());
        }
        var file = origin.files.get(prefix + name);
        page.add(new ListedFile(name, file == null ? null : file.fingerprint()));
      }
    }
    return new FilePage(page, null, unreadableDirectories(origin, prefix), List.of());
  }

  private static List<UnreadablePath> unreadableDirectories(InMemoryOrigin origin, String prefix) {
    return origin.unreadable.entrySet().stream()
        .filter(entry -> entry.getKey().endsWith("/") && entry.getKey().startsWith(prefix))
        .map(entry ->
            new UnreadablePath(entry.getKey().substring(prefix.length()), entry.getValue()))
        .toList();
  }

  private FoundFile read(String id, InMemoryOrigin origin, ReadFile request) {
    var file = file(origin, request.path());
    if (!file.fingerprint().equals(request.fingerprint())) {
      throw KintsugiException.of(FailureCode.CONFLICT, "changed", "what", "file-changed");
    }
    reads.add(id + " " + request.offset());
    var sink = env.streams().connect(request.ticket());
    openReads.incrementAndGet();
    sink.done().onComplete(_ -> openReads.decrementAndGet());
    if (!isVerified(file, request)) {
      unverifiedReads.incrementAndGet();
    }
    int from = (int) request.offset();
    int to = from + (int) request.lengthBytes();
    if (origin.readsToStall.getAndUpdate(left -> Math.max(0, left - 1)) > 0) {
      if (origin.bytesBeforeStall > 0) {
        int stallOffset = Math.min(to, from + origin.bytesBeforeStall);
        sink.write(Buffer.buffer(Arrays.copyOfRange(file.bytes(), from, stallOffset)));
      }
      return new FoundFile(file.fingerprint());
    }
    long end = origin.failAfterBytes < 0 ? to : Math.min(to, from + origin.failAfterBytes);
    for (int at = from; at < end; at += 50_000) {
      sink.write(file.content().getBuffer(at, (int) Math.min(end, at + 50_000L)));
    }
    if (origin.failAfterBytes < 0 || origin.failAfterBytes > to - from) {
      sink.end();
    } else {
      // The reader withholds its last data until the stream has ended.
      abortWhenConsumed(origin, sink, end == to ? from : end);
    }
    return new FoundFile(file.fingerprint());
  }

  private static boolean isVerified(FakeFile file, ReadFile request) {
    var expected = request.checksums();
    int sizeBytes = file.content().length();
    int blockBytes = BlockChecksums.blockBytes(sizeBytes);
    int endBlock = (int) Math.ceilDiv(request.offset() + request.lengthBytes(), blockBytes);
    for (int block = (int) (request.offset() / blockBytes); block < endBlock; block++) {
      var sha256 = Digests.newDigest("SHA-256");
      sha256.update(
          file.content()
              .getBytes(block * blockBytes, Math.min(sizeBytes, (block + 1) * blockBytes)));
      if (expected == null || !expected.matches(block, BlockChecksums.finish(sha256))) {
        return false;
      }
    }
    return true;
  }

  /// Waits for the reader, because an abort would overtake buffered data.
  private void abortWhenConsumed(InMemoryOrigin origin, ByteStreamSink sink, long end) {
    env.after(
        java.time.Duration.ofMillis(50),
        () -> {
          if (consumedOffset.get() < end) {
            abortWhenConsumed(origin, sink, end);
          } else {
            origin.onReadFailed.run();
            sink.abort(origin.readFailure);
          }
        });
  }
}
