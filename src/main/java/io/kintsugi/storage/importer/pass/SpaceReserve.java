package io.kintsugi.storage.importer.pass;

import io.kintsugi.common.capacity.ClassCapacitiesLoader;
import io.kintsugi.common.throttle.TaskLimiter;
import io.kintsugi.common.units.SizeFormat;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.origin.OriginCapacityContract.OriginSpace;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.CheckOrigin;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.storage.importer.move.CopyDestination;
import io.kintsugi.storage.importer.move.SharedDisks;
import io.kintsugi.storage.importer.move.SharedDisks.Disk;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Keeps the copies of a pass from filling disks that a running MinIO writes to as well.
///
/// A copy starts only if each shared disk has room for it above its reserve. Between two
/// measurements, every copy that has started counts in full.
final class SpaceReserve {
  /// MinIO and other clients write too, so a measurement does not last.
  private static final Duration MAX_AGE = Duration.ofSeconds(5);

  /// MinIO empties its trash every five minutes. This allows for two rounds.
  static final Duration TRASH_PATIENCE = Duration.ofMinutes(11);

  private static final int CONCURRENT_PROBES = 16;

  /// The space for the copies of a bucket.
  ///
  /// @param origins the ids of those in service
  /// @param freeBytes with parity and without the reserve; `Long.MAX_VALUE` if there is no limit
  record PoolSurvey(ErasureLayout layout, Set<String> origins, long freeBytes, SharedDisks shared) {
    long roomBytes() {
      return Math.min(freeBytes, shared.roomBytes());
    }
  }

  private final PassContext pass;
  private final MinioSource minio;
  private final TaskLimiter admissions = new TaskLimiter(1);

  /// The sizes of the running copies.
  private final List<Long> running = new ArrayList<>();

  /// What the copies since the last measurement may have taken, by disk.
  private final Map<String, Long> takenBytes = new HashMap<>();

  /// The disks that were found to be shared, also those of another bucket's storage class.
  private final Set<String> sharedIds = new HashSet<>();

  private SharedDisks shared = SharedDisks.NONE;
  private @Nullable Bucket bucket;
  private ErasureLayout layout = new ErasureLayout(1, 0);
  private @Nullable Long measuredNanos;
  private @Nullable Throwable refusal;
  private boolean spareRoomUsed;
  private Promise<Void> copyEnded = Promise.promise();

  /// The number of copies that were running during the last measurement.
  private int counted;

  SpaceReserve(PassContext pass, MinioSource minio) {
    this.pass = pass;
    this.minio = minio;
  }

  /// Sets the bucket of the next copies, whose storage class decides which disks they fill.
  void useBucket(@Nullable Bucket next) {
    bucket = next;
    measuredNanos = null;
  }

  /// Runs a copy once there is room. A move waits for the space that it has freed. Otherwise the
  /// attempt fails with UNAVAILABLE, and the next one looks again.
  <T> Future<T> withRoom(long sizeBytes, Supplier<Future<T>> copy) {
    if (sizeBytes == 0 || !minio.isDetected()) {
      return copy.get();
    }
    return admissions.run(() -> awaitRoom(sizeBytes)).compose(_ -> run(sizeBytes, copy));
  }

  /// Runs a copy that can also wait for the finish, unless it would leave less than twice the
  /// reserve. After the first that does, none runs.
  Future<?> withSpareRoom(long sizeBytes, Supplier<Future<?>> copy) {
    if (!minio.isDetected()) {
      return copy.get();
    }
    return admissions
        .run(() ->
            spareRoomUsed
                ? Future.succeededFuture(false)
                : admit(sizeBytes, 2)
                    .map(full -> {
                      spareRoomUsed = full.isPresent();
                      return !spareRoomUsed;
                    }))
        .compose(admitted ->
            admitted ? run(sizeBytes, () -> copy.get().mapEmpty()) : Future.succeededFuture());
  }

  boolean isSpareRoomUsed() {
    return spareRoomUsed;
  }

  private <T> Future<T> run(long sizeBytes, Supplier<Future<T>> copy) {
    return Future.succeededFuture()
        .compose(_ -> copy.get())
        .recover(cause -> Future.failedFuture(retryIfFull(cause)))
        .andThen(_ -> {
          running.remove(Long.valueOf(sizeBytes));
          var ended = copyEnded;
          copyEnded = Promise.promise();
          ended.complete();
        });
  }

  /// The pool's own figures can lag behind what the source has just freed, so a refused write ends
  /// only this attempt, and needs no operator.
  private Throwable retryIfFull(Throwable cause) {
    var failure = KintsugiException.from(cause);
    return pass.row().source().move() && failure.is(FailureCode.STORAGE_ERROR)
        ? KintsugiException.unavailable(failure.text()).withCause(cause)
        : cause;
  }

  private Future<Void> awaitRoom(long sizeBytes) {
    if (refusal != null) {
      return Future.failedFuture(refusal);
    }
    boolean moves = pass.row().source().move();
    return pass.waitWhile(
            moves ? TRASH_PATIENCE : Duration.ZERO,
            () ->
                admit(sizeBytes, 1).map(full -> full.map(disk -> describe(disk, sizeBytes, moves))))
        .onFailure(cause -> refusal = cause);
  }

  private String describe(Disk disk, long sizeBytes, boolean moves) {
    var advice =
        moves
            ? "MinIO frees the space of moved versions when it empties its trash, every five minutes. If the wait lasts longer, add space"
                + (pass.isFinishing() ? "." : ", or stop the applications and finish the move.")
            : "It continues once there is room. Add space, or cancel it and start a move that merges into these buckets, which frees space as it goes (`--move --merge`).";
    return "The import waits for space: a disk that it shares with MinIO has %s free, %s of which are reserved for MinIO's writes, and the next copy needs %s. %s"
        .formatted(
            SizeFormat.format(disk.freeBytes()),
            SizeFormat.format(disk.reserveBytes()),
            SizeFormat.format(disk.costOf(sizeBytes, layout)),
            advice);
  }

  /// Counts the copy as started, or returns a disk that lacks room for it.
  private Future<Optional<Disk>> admit(long sizeBytes, int reserves) {
    boolean fresh = measuredNanos != null && pass.env().nanos() - measuredNanos < MAX_AGE.toNanos();
    return (fresh && findFull(sizeBytes, reserves).isEmpty()
            ? Future.succeededFuture()
            : measure(bucket))
        .compose(_ -> {
          var full = findFull(sizeBytes, reserves);
          if (full.isEmpty()) {
            running.add(sizeBytes);
            take(sizeBytes);
          } else if (counted > 0) {
            // What they have written so far was counted twice.
            return awaitRunning().compose(_ -> admit(sizeBytes, reserves));
          }
          return Future.succeededFuture(full);
        });
  }

  private Future<Void> awaitRunning() {
    return running.isEmpty() ? Future.succeededFuture() : copyEnded.future();
  }

  private void take(long sizeBytes) {
    shared
        .disks()
        .forEach(disk -> takenBytes.merge(disk.id(), disk.costOf(sizeBytes, layout), Long::sum));
  }

  private Optional<Disk> findFull(long sizeBytes, int reserves) {
    return shared.disks().stream()
        .filter(disk ->
            disk.freeBytes()
                    - takenBytes.getOrDefault(disk.id(), 0L)
                    - disk.costOf(sizeBytes, layout)
                < reserves * disk.reserveBytes())
        .findFirst();
  }

  /// Surveys the space for a bucket, or with null for a new one.
  Future<PoolSurvey> survey(@Nullable Bucket target) {
    return measure(target)
        .map(destination ->
            new PoolSurvey(
                destination.layout(),
                destination.origins().stream()
                    .map(each -> each.state().id())
                    .collect(Collectors.toSet()),
                destination.freeBytes(),
                shared))
        // The next copy may go to another class.
        .andThen(_ -> measuredNanos = null);
  }

  private Future<CopyDestination> measure(@Nullable Bucket target) {
    var unfinished = List.copyOf(running);
    return ClassCapacitiesLoader.load(pass.env().bus())
        .map(pool -> CopyDestination.of(pool, target))
        .compose(destination -> {
          if (!minio.isDetected()) {
            return Future.succeededFuture(destination);
          }
          // Right after a start, no origin is known to be in service yet.
          var serving = destination.origins();
          var storage = minio.readStorage();
          return probe(serving)
              .compose(disks ->
                  storage.map(source -> {
                    shared =
                        SharedDisks.find(disks, serving.size(), sharedIds, source.orElse(null));
                    shared.disks().forEach(disk -> sharedIds.add(disk.id()));
                    layout = destination.largestShards();
                    measuredNanos = pass.env().nanos();
                    takenBytes.clear();
                    unfinished.forEach(this::take);
                    counted = unfinished.size();
                    return destination;
                  }));
        });
  }

  /// The pool's figures are as old as the last periodic probe.
  private Future<List<Disk>> probe(List<OriginSpace> origins) {
    var byDisk =
        origins.stream()
            .filter(origin -> origin.state().kind() == OriginKind.LOCAL)
            .collect(
                Collectors.groupingBy(origin ->
                    origin.volume() == null ? origin.state().id() : origin.volume().id()));
    var disks = new ArrayList<Disk>();
    return TaskLimiter.forEach(
            List.copyOf(byDisk.entrySet()),
            CONCURRENT_PROBES,
            entry -> {
              var members = entry.getValue();
              var last = members.getFirst().state();
              long floorBytes =
                  members.stream().mapToLong(OriginSpace::reserveBytes).max().orElse(0);
              return pass.request(
                      OriginContract.CHECK_ORIGIN.at(last.id()), new CheckOrigin(last.id()))
                  .otherwise(last)
                  .onSuccess(state -> {
                    if (state.online() && state.reportsCapacity()) {
                      disks.add(
                          new Disk(
                              entry.getKey(),
                              state.totalBytes(),
                              state.freeBytes(),
                              floorBytes,
                              members.size()));
                    }
                  });
            })
        .map(disks);
  }
}
