package io.kintsugi.federation;

import io.kintsugi.contract.TreeContract.Tree;
import io.kintsugi.contract.catalog.CatalogTreeContract;
import io.kintsugi.contract.catalog.CatalogTreeContract.FileName;
import io.kintsugi.contract.catalog.CatalogTreeContract.FileRecord;
import io.kintsugi.contract.catalog.CatalogTreeContract.FileRecords;
import io.kintsugi.contract.catalog.CatalogTreeContract.LoadedTrees;
import io.kintsugi.contract.catalog.CatalogTreeContract.SaveFileRecord;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Origins;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.FileHash;
import io.kintsugi.contract.origin.OriginFileReadContract.FilePage;
import io.kintsugi.contract.origin.OriginFileReadContract.FileStamp;
import io.kintsugi.contract.origin.OriginFileReadContract.FoundFile;
import io.kintsugi.contract.origin.OriginFileReadContract.ListFiles;
import io.kintsugi.contract.origin.OriginFileReadContract.ListedFile;
import io.kintsugi.contract.origin.OriginFileReadContract.ReadFile;
import io.kintsugi.contract.origin.OriginFileReadContract.UnreadPath;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.federation.lookup.TreeKeyOrder;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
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
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// In-memory file origins with fault injection, and the catalog's tree and file records.
public final class PlayedFiles {
  public static final Instant AT = Instant.parse("2026-01-01T00:00:00.000000001Z");

  record Played(Buffer content, Instant modified) {
    byte[] bytes() {
      return content.getBytes();
    }

    FileStamp stamp() {
      return new FileStamp(content.length(), modified, null);
    }
  }

  public static final class Place {
    public final Map<String, Played> files = new ConcurrentSkipListMap<>(TreeKeyOrder.INSTANCE);
    volatile String health = "healthy";
    volatile int failures;
    volatile double latencyMillis = 1;

    /// If set, every request fails with it.
    volatile @Nullable KintsugiException failing;

    /// If set, only lookups fail with it.
    volatile @Nullable KintsugiException silent;

    /// Negative to disable.
    volatile long breaksAfter = -1;

    volatile KintsugiException breaksWith =
        KintsugiException.of(FailureCode.UNAVAILABLE, "connection reset");

    /// The number of upcoming reads that stop sending after `bytesBeforeStall`.
    final AtomicInteger silences = new AtomicInteger();

    volatile int bytesBeforeSilence;

    /// Error messages by path. Directory paths end in `/`.
    public final Map<String, String> unread = new ConcurrentSkipListMap<>(TreeKeyOrder.INSTANCE);

    public final Set<String> gone = ConcurrentHashMap.newKeySet();

    /// Hashing blocks until this future completes.
    public volatile Future<Void> hashing = Future.succeededFuture();

    final Map<String, Integer> found = new ConcurrentHashMap<>();

    @Nullable String unread(String path) {
      return unread.entrySet().stream()
          .filter(one -> path.equals(one.getKey()) || path.startsWith(directory(one.getKey())))
          .map(Map.Entry::getValue)
          .findFirst()
          .orElse(null);
    }

    private static String directory(String path) {
      return path.endsWith("/") ? path : path + "/";
    }

    public void put(String path, String text) {
      put(path, text.getBytes(java.nio.charset.StandardCharsets.UTF_8), AT);
    }

    void put(String path, byte[] bytes, Instant modified) {
      files.put(path, new Played(Buffer.buffer(bytes), modified));
    }
  }

  final Map<String, Place> places = new ConcurrentHashMap<>();
  public final Map<String, Tree> trees = new ConcurrentHashMap<>();
  public final Map<FileName, FileRecord> records = new ConcurrentHashMap<>();
  final List<String> reads = new CopyOnWriteArrayList<>();
  public final List<String> hashed = new CopyOnWriteArrayList<>();
  final List<ListFiles> listings = new CopyOnWriteArrayList<>();

  final AtomicLong taken = new AtomicLong();

  public volatile @Nullable KintsugiException noFinding;

  public volatile @Nullable KintsugiException noSaving;

  volatile Supplier<List<String>> withDeeds = List::of;

  private final AtomicLong versions = new AtomicLong();
  private final RuntimeEnvironment env;

  PlayedFiles(RuntimeEnvironment env) {
    this.env = env;
    var bus = env.bus();
    bus.handle(OriginFileReadContract.LIST_FILE_ORIGINS, _ -> Future.succeededFuture(states()));
    bus.handle(
        CatalogTreeContract.LOAD_TREES,
        _ -> Future.succeededFuture(new LoadedTrees(List.copyOf(trees.values()), withDeeds.get())));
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
                  request.care());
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
        wanted ->
            unless(
                noFinding,
                () ->
                    new FileRecords(
                        wanted.files().stream()
                            .map(records::get)
                            .filter(Objects::nonNull)
                            .toList())));
    bus.handle(
        CatalogTreeContract.SAVE_FILE_RECORD, request -> unless(noSaving, () -> save(request)));
  }

  private static <T> Future<T> unless(@Nullable KintsugiException failure, Answer<T> response) {
    return failure == null ? Future.succeededFuture(response.get()) : Future.failedFuture(failure);
  }

  FileRecord save(SaveFileRecord request) {
    var name = new FileName(request.originId(), request.path());
    var before = records.get(name);
    boolean rotten =
        before != null
            && before.stamp().sizeBytes() == request.stamp().sizeBytes()
            && before.stamp().modified().equals(request.stamp().modified())
            && !before.sha256().equals(request.sha256());
    var record =
        before != null && rotten
            ? new FileRecord(
                request.originId(),
                request.path(),
                request.stamp(),
                before.sha256(),
                before.verified(),
                request.sha256())
            : new FileRecord(
                request.originId(),
                request.path(),
                request.stamp(),
                request.sha256(),
                env.clock().instant(),
                null);
    records.put(name, record);
    return record;
  }

  void know(String origin, String path) {
    var file = Objects.requireNonNull(place(origin).files.get(path));
    save(new SaveFileRecord(origin, path, file.stamp(), sha256(file.bytes())));
  }

  public static String sha256(byte[] bytes) {
    try {
      return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(bytes));
    } catch (NoSuchAlgorithmException e) {
      throw new AssertionError(e);
    }
  }

  public Place place(String id) {
    return Objects.requireNonNull(places.get(id), id);
  }

  private Origins states() {
    return new Origins(
        places.entrySet().stream().map(e -> state(e.getKey(), e.getValue())).toList());
  }

  static OriginState state(String id, Place place) {
    return new OriginState(
        id,
        "local",
        "/" + id,
        id,
        100,
        place.health,
        "ours",
        null,
        false,
        0,
        0,
        -1,
        place.latencyMillis,
        9,
        place.failures,
        AT,
        place.health.equals("unhealthy") ? "unplugged" : null,
        null,
        List.of());
  }

  Place add(String id) {
    var place = new Place();
    places.put(id, place);
    var bus = env.bus();
    bus.handle(
        OriginFileReadContract.LIST_FILES.at(id),
        request -> told(place, request.within(), () -> list(place, request)));
    bus.handle(
        OriginFileReadContract.FIND_FILE.at(id),
        request -> {
          place.found.merge(request.path(), 1, Integer::sum);
          var silent = place.silent;
          return silent != null
              ? Future.failedFuture(silent)
              : told(
                  place,
                  request.within(),
                  () -> new FoundFile(file(place, request.path()).stamp()));
        });
    bus.handle(
        OriginFileReadContract.HASH_FILE.at(id),
        request ->
            place.hashing.compose(_ ->
                told(
                    place,
                    () -> {
                      var bytes = file(place, request.path()).bytes();
                      hashed.add(id + " " + request.path());
                      return new FileHash(sha256(bytes), bytes.length);
                    })));
    bus.handle(
        OriginFileReadContract.READ_FILE.at(id),
        request -> told(place, () -> read(id, place, request)));
    return place;
  }

  private interface Answer<T> {
    T get();
  }

  private static <T> Future<T> told(Place place, Answer<T> response) {
    return unless(place.failing, response);
  }

  private static <T> Future<T> told(Place place, String within, Answer<T> response) {
    return place.gone.contains(within)
        ? Future.failedFuture(
            KintsugiException.of(
                FailureCode.UNAVAILABLE,
                "no folder " + within,
                "what",
                OriginFileReadContract.NO_DIRECTORY))
        : told(place, response);
  }

  private static Played file(Place place, String path) {
    var unread = place.unread(path);
    if (unread != null) {
      throw KintsugiException.of(
          FailureCode.UNAVAILABLE, unread, "what", OriginFileReadContract.UNREAD);
    }
    var file = place.files.get(path);
    if (file == null) {
      throw KintsugiException.of(FailureCode.NOT_FOUND, "no " + path, "what", "file");
    }
    return file;
  }

  private FilePage list(Place place, ListFiles request) {
    listings.add(request);
    var top = request.directory().isEmpty() ? "" : request.directory() + "/";
    var names = new TreeSet<>(TreeKeyOrder.INSTANCE);
    for (var path : place.files.keySet()) {
      if (path.startsWith(top)
          && place.unread.keySet().stream()
              .noneMatch(one -> one.endsWith("/") && path.startsWith(one))) {
        var name = path.substring(top.length());
        int slash = name.indexOf('/');
        names.add(request.deep() || slash < 0 ? name : name.substring(0, slash + 1));
      }
    }
    var page = new ArrayList<ListedFile>();
    for (var name : names) {
      if (TreeKeyOrder.compare(name, request.after()) > 0) {
        if (page.size() == request.max()) {
          return new FilePage(page, page.getLast().path(), unread(place, top));
        }
        var file = place.files.get(top + name);
        page.add(new ListedFile(name, file == null ? null : file.stamp()));
      }
    }
    return new FilePage(page, null, unread(place, top));
  }

  private static List<UnreadPath> unread(Place place, String top) {
    return place.unread.entrySet().stream()
        .filter(one -> one.getKey().endsWith("/") && one.getKey().startsWith(top))
        .map(one -> new UnreadPath(one.getKey().substring(top.length()), one.getValue()))
        .toList();
  }

  private FoundFile read(String id, Place place, ReadFile request) {
    var file = file(place, request.path());
    if (!file.stamp().equals(request.stamp())) {
      throw KintsugiException.of(FailureCode.CONFLICT, "changed", "what", "file-changed");
    }
    reads.add(id + " " + request.offset());
    var sink = env.streams().connect(request.into());
    int from = (int) request.offset();
    int to = from + (int) request.lengthBytes();
    if (place.silences.getAndUpdate(left -> Math.max(0, left - 1)) > 0) {
      if (place.bytesBeforeSilence > 0) {
        int silentFrom = Math.min(to, from + place.bytesBeforeSilence);
        sink.write(Buffer.buffer(Arrays.copyOfRange(file.bytes(), from, silentFrom)));
      }
      return new FoundFile(file.stamp());
    }
    long end = place.breaksAfter < 0 ? to : Math.min(to, from + place.breaksAfter);
    for (int at = from; at < end; at += 50_000) {
      sink.write(
          Buffer.buffer(Arrays.copyOfRange(file.bytes(), at, (int) Math.min(end, at + 50_000L))));
    }
    if (place.breaksAfter < 0) {
      sink.end();
    } else {
      breakOff(place, sink, end);
    }
    return new FoundFile(file.stamp());
  }

  /// Waits for the reader, because an abort would overtake buffered data.
  private void breakOff(Place place, ByteStreamSink sink, long end) {
    env.after(
        java.time.Duration.ofMillis(50),
        () -> {
          if (taken.get() < end) {
            breakOff(place, sink, end);
          } else {
            sink.abort(place.breaksWith);
          }
        });
  }
}
