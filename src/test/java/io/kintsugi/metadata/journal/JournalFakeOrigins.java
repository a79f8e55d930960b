package io.kintsugi.metadata.journal;

import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRow;
import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRows;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.CatalogRegistryContract;
import io.kintsugi.contract.origin.CatalogRegistryContract.DefinitionList;
import io.kintsugi.contract.origin.CatalogRegistryContract.DefinitionRow;
import io.kintsugi.contract.origin.CatalogRegistryContract.DrainList;
import io.kintsugi.contract.origin.CatalogRegistryContract.RecordedOrigins;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Origins;
import io.kintsugi.contract.origin.OriginContract.Packs;
import io.kintsugi.contract.origin.OriginContract.Partitions;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginJournalContract;
import io.kintsugi.contract.origin.OriginJournalContract.AppendJournal;
import io.kintsugi.contract.origin.OriginJournalContract.JournalAppended;
import io.kintsugi.contract.origin.OriginJournalContract.JournalBytes;
import io.kintsugi.contract.origin.OriginJournalContract.JournalFile;
import io.kintsugi.contract.origin.OriginJournalContract.JournalFiles;
import io.kintsugi.contract.origin.OriginJournalContract.ReadJournal;
import io.kintsugi.contract.origin.OriginJournalContract.RemoveJournal;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.stream.IntStream;

/// Fake origins that keep their journal directories in memory.
final class JournalFakeOrigins {

  final Set<String> full = ConcurrentHashMap.newKeySet();
  final Set<String> hung = ConcurrentHashMap.newKeySet();
  final Set<String> down = ConcurrentHashMap.newKeySet();

  /// Origins removed from the pool.
  final Set<String> removed = ConcurrentHashMap.newKeySet();

  /// Origins whose files are shorter than their listed size.
  final Set<String> shrunk = ConcurrentHashMap.newKeySet();

  final Set<String> nonAppendable = ConcurrentHashMap.newKeySet();

  final Set<String> draining = ConcurrentHashMap.newKeySet();

  /// The node of each origin, if the pool spans several.
  final Map<String, String> nodes = new ConcurrentHashMap<>();

  /// The marker state of the origins that are up.
  volatile MarkerState marker = MarkerState.OURS;

  /// Origins that are listed as down although they answer, as before their node's next heartbeat.
  final Set<String> listedAsDown = ConcurrentHashMap.newKeySet();

  /// Selects the origins that never respond to a health check.
  volatile Predicate<String> checkHangs = _ -> false;

  volatile Predicate<String> listingHangs = _ -> false;

  /// The error of the listings in [#failingSearches]. The default is retried for some seconds.
  volatile FailureCode searchFailure = FailureCode.UNAVAILABLE;

  /// How many more listings of its shards fail on each origin.
  final Map<String, Integer> failingSearches = new ConcurrentHashMap<>();

  final Set<String> searched = ConcurrentHashMap.newKeySet();
  final Map<String, InlineBytes> memberships = new ConcurrentHashMap<>();
  final Map<String, Integer> listings = new ConcurrentHashMap<>();
  final Map<String, Integer> appends = new ConcurrentHashMap<>();
  final AtomicInteger membershipWrites = new AtomicInteger();

  /// Whether snapshots are damaged as they are written, leaving their trailer intact.
  volatile boolean corruptsSnapshots;

  volatile boolean rejectsMemberships;

  /// Whether reads of journal files time out at the moment.
  volatile BooleanSupplier readsTimeOut = () -> false;

  /// Background reads respond once this has completed.
  volatile Future<Void> backgroundTurn = Future.succeededFuture();

  final AtomicLong foregroundReadBytes = new AtomicLong();

  /// The time of the last append, by origin id and file name.
  final Map<String, Instant> modified = new ConcurrentHashMap<>();

  private final AtomicLong clock = new AtomicLong();
  private volatile boolean initialized;
  private final Map<String, Map<String, byte[]>> directories = new ConcurrentSkipListMap<>();

  /// The cluster that the markers name.
  volatile String clusterId;

  JournalFakeOrigins(MessageBus bus, String clusterId, int count) {
    this.clusterId = clusterId;
    for (var id : IntStream.rangeClosed(1, count).mapToObj(i -> "disk-" + i).toList()) {
      directories.put(id, new ConcurrentSkipListMap<>());
      register(bus, id);
    }
    bus.handle(
        OriginContract.CHECK_ORIGIN,
        request ->
            checkHangs.test(request.originId())
                ? Promise.<OriginState>promise().future()
                : Future.succeededFuture(state(request.originId())));
    bus.handle(OriginContract.LIST_ORIGINS, _ -> Future.succeededFuture(new Origins(states())));
    bus.handle(
        CatalogRegistryContract.LIST_DRAINS, _ -> Future.succeededFuture(new DrainList(List.of())));
    bus.handle(
        CatalogRegistryContract.LIST_DEFINITIONS,
        _ ->
            Future.succeededFuture(
                new DefinitionList(
                    directories.keySet().stream()
                        .map(id ->
                            new DefinitionRow(
                                OriginDefinition.of(
                                    id, OriginKind.LOCAL, Map.of("path", "/moved/" + id)),
                                "wrapped-password",
                                1))
                        .toList())));
    bus.handle(
        CatalogRegistryContract.LIST_RECORDED_ORIGINS,
        _ -> Future.succeededFuture(RecordedOrigins.NONE));
    bus.handle(
        OriginRegistryContract.RESTORE_ORIGINS, _ -> Future.succeededFuture(new EmptyResponse()));
    bus.handle(
        CatalogJournalContract.RESTORE_TABLES, _ -> Future.succeededFuture(new EmptyResponse()));
    bus.handle(
        OriginRegistryContract.ATTACH_ORIGINS,
        request -> {
          request.definitions().forEach(row -> removed.remove(row.definition().id()));
          return Future.succeededFuture(new EmptyResponse());
        });
  }

  /// Gives every origin a marker and returns the matching catalog rows.
  OriginRows initialize() {
    initialized = true;
    return new OriginRows(
        directories.keySet().stream()
            .map(id ->
                new OriginRow(
                    id,
                    OriginKind.LOCAL,
                    "/" + id,
                    OriginLifecycle.READY,
                    incarnation(id),
                    Instant.EPOCH,
                    null,
                    false))
            .toList());
  }

  private static String incarnation(String id) {
    return "%016x".formatted(id.hashCode());
  }

  private void register(MessageBus bus, String id) {
    bus.handle(
        OriginJournalContract.LIST_JOURNAL.at(id),
        _ ->
            listingHangs.test(id)
                ? Promise.<JournalFiles>promise().future()
                : respond(id, list(id)));
    bus.handle(
        OriginJournalContract.READ_JOURNAL.at(id),
        request ->
            readsTimeOut.getAsBoolean()
                ? Future.failedFuture(KintsugiException.of(FailureCode.TIMEOUT, "no response"))
                : respond(id, read(id, request)).compose(bytes -> awaitTurn(request, bytes)));
    bus.handle(OriginJournalContract.APPEND_JOURNAL.at(id), request -> append(id, request));
    bus.handle(OriginJournalContract.REMOVE_JOURNAL.at(id), request -> remove(id, request));
    bus.handle(
        OriginJournalContract.WRITE_MEMBERSHIP.at(id),
        request -> {
          if (rejectsMemberships) {
            throw KintsugiException.of(FailureCode.UNAVAILABLE, "rejected");
          }
          if (initialized) {
            membershipWrites.incrementAndGet();
            memberships.put(id, request.bytes());
          }
          return respond(id, new EmptyResponse());
        });
    bus.handle(
        OriginContract.LIST_PARTITIONS.at(id),
        _ -> {
          if (failingSearches.merge(id, -1, Integer::sum) >= 0) {
            throw KintsugiException.of(searchFailure, "busy");
          }
          searched.add(id);
          return respond(id, new Partitions(List.of()));
        });
    bus.handle(OriginContract.LIST_PACKS.at(id), _ -> respond(id, new Packs(List.of())));
  }

  private Future<JournalBytes> awaitTurn(ReadJournal request, JournalBytes response) {
    if (request.ioClass() != IoClass.CLIENT) {
      return backgroundTurn.map(response);
    }
    foregroundReadBytes.addAndGet(response.bytes().sizeBytes());
    return Future.succeededFuture(response);
  }

  private List<OriginState> states() {
    return directories.keySet().stream()
        .filter(id -> !removed.contains(id))
        .map(id -> state(id, down.contains(id) || listedAsDown.contains(id)))
        .toList();
  }

  private OriginState state(String id) {
    return state(id, down.contains(id));
  }

  private OriginState state(String id, boolean isDown) {
    var health = isDown ? HealthStatus.UNHEALTHY : HealthStatus.HEALTHY;
    boolean writable = !isDown && !full.contains(id);
    return new OriginState(
            id,
            nonAppendable.contains(id) ? OriginKind.S3 : OriginKind.LOCAL,
            "/" + id,
            id,
            100,
            health,
            isDown ? MarkerState.UNREADABLE : marker,
            isDown ? null : incarnation(id),
            writable,
            1,
            1,
            1,
            1,
            1,
            0,
            Instant.EPOCH,
            null,
            null,
            draining.contains(id) ? List.of(OriginState.DRAINING) : List.of(),
            null,
            null,
            null,
            null,
            false)
        .withHost(nodes.get(id), null);
  }

  private <T> Future<T> respond(String id, T response) {
    if (hung.contains(id)) {
      return Promise.<T>promise().future();
    }
    return down.contains(id)
        ? Future.failedFuture(
            KintsugiException.of(FailureCode.UNAVAILABLE, "origin " + id + " is gone"))
        : Future.succeededFuture(response);
  }

  Map<String, byte[]> files(String id) {
    var files = directories.get(id);
    if (files == null) {
      throw new IllegalArgumentException("no origin " + id);
    }
    return files;
  }

  long sizeBytes(String id) {
    return files(id).values().stream().mapToLong(bytes -> bytes.length).sum();
  }

  List<String> withJournal() {
    return directories.keySet().stream().filter(id -> !files(id).isEmpty()).toList();
  }

  /// Returns a copy of all files, by origin id.
  Map<String, Map<String, byte[]>> copy() {
    var copy = new TreeMap<String, Map<String, byte[]>>();
    directories.forEach((id, files) -> copy.put(id, new TreeMap<>(files)));
    return copy;
  }

  private JournalFiles list(String id) {
    listings.merge(id, 1, Integer::sum);
    var files = files(id);
    return new JournalFiles(
        files.isEmpty() && !initialized ? null : clusterId,
        id,
        incarnation(id),
        files.entrySet().stream()
            .map(file ->
                new JournalFile(
                    file.getKey(),
                    listedBytes(id, file.getValue()),
                    modified.get(id + file.getKey())))
            .toList(),
        memberships.get(id));
  }

  private int listedBytes(String id, byte[] bytes) {
    return shrunk.contains(id) ? bytes.length + 100 : bytes.length;
  }

  private JournalBytes read(String id, ReadJournal request) {
    var bytes = files(id).getOrDefault(request.name(), new byte[0]);
    int from = (int) Math.min(bytes.length, request.offset());
    int to = Math.min(bytes.length, from + request.lengthBytes());
    return new JournalBytes(InlineBytes.of(Arrays.copyOfRange(bytes, from, to)));
  }

  /// Like a real origin, a full one keeps a partial write.
  private Future<JournalAppended> append(String id, AppendJournal request) {
    appends.merge(id, 1, Integer::sum);
    var files = files(id);
    var before = files.getOrDefault(request.name(), new byte[0]);
    boolean exists = request.offset() == 0 && files.containsKey(request.name());
    if (exists || before.length != request.offset()) {
      return Future.failedFuture(
          KintsugiException.of(FailureCode.CONFLICT, request.name() + " is taken"));
    }
    var appended = new byte[request.bytes().sizeBytes()];
    request.bytes().view().get(appended);
    if (corruptsSnapshots && request.name().endsWith(".snapshot") && !request.last()) {
      appended[appended.length / 2] ^= 1;
    }
    int fits = full.contains(id) ? appended.length / 2 : appended.length;
    var after = Arrays.copyOf(before, before.length + fits);
    System.arraycopy(appended, 0, after, before.length, fits);
    if (!down.contains(id)) {
      files.put(request.name(), after);
      modified.put(id + request.name(), Instant.ofEpochSecond(clock.incrementAndGet()));
    }
    return full.contains(id)
        ? Future.failedFuture(
            KintsugiException.of(FailureCode.STORAGE_ERROR, "origin " + id + " is full"))
        : respond(id, new JournalAppended(after.length, nonAppendable.contains(id) ? true : null));
  }

  private Future<EmptyResponse> remove(String id, RemoveJournal request) {
    request.names().forEach(files(id)::remove);
    return respond(id, new EmptyResponse());
  }
}
