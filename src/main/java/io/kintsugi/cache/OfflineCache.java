package io.kintsugi.cache;

import io.kintsugi.cache.CacheIndex.Copy;
import io.kintsugi.contract.CacheContract.CacheView;
import io.kintsugi.contract.CacheContract.CopyOpened;
import io.kintsugi.contract.CacheContract.ReadCopy;
import io.kintsugi.contract.CacheContract.StoreCopy;
import io.kintsugi.contract.CacheContract.WantCopy;
import io.kintsugi.contract.CacheContract.Wanted;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.StreamTransport;
import io.vertx.core.Future;
import io.vertx.core.WorkerExecutor;
import java.io.EOFException;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Callable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// An LRU cache of object versions on local disk. Coordinates admission, reads, writes and
/// eviction. Its state is confined to the event loop, and file I/O runs on a worker pool.
final class OfflineCache {
  private static final Logger LOG = LoggerFactory.getLogger(OfflineCache.class);

  /// Each write may buffer one stream window.
  private static final int MAX_STORING = 16;

  /// The minimum interval between updates of a file's modification time.
  private static final Duration TELL_PERIOD = Duration.ofMinutes(1);

  private final RuntimeEnvironment env;
  private final CacheConfig config;
  private final CacheDirectory shelf;
  private final WorkerExecutor disk;
  private final CacheIndex index;
  private final Set<String> storing = new HashSet<>();
  private long freeBytes;
  private long hits;
  private long misses;
  private long stored;
  private long evicted;
  private long damaged;

  OfflineCache(
      RuntimeEnvironment env, CacheConfig config, CacheDirectory shelf, WorkerExecutor disk) {
    this.env = env;
    this.config = config;
    this.shelf = shelf;
    this.disk = disk;
    index = new CacheIndex(config.limitBytes());
  }

  /// Rebuilds the index from the files on disk.
  Future<Void> start() {
    return onDisk(shelf::tidy)
        .compose(found -> {
          found.forEach(copy ->
              index.add(copy.versionId(), new Copy(copy.fileBytes(), copy.used(), copy.used())));
          return settle();
        })
        .onSuccess(_ ->
            LOG.info(
                "Offline cache started mode={} entries={} bytes={} limitBytes={}",
                config.mode().word(),
                index.size(),
                index.bytes(),
                config.limitBytes()));
  }

  /// Wraps a result that may be null.
  private record Result<T>(T value) {}

  <T> Future<T> onDisk(Callable<T> work) {
    return disk.executeBlocking(() -> new Result<>(work.call()), false)
        .map(result -> Objects.requireNonNull(result).value());
  }

  CacheDirectory shelf() {
    return shelf;
  }

  RuntimeEnvironment env() {
    return env;
  }

  Wanted want(WantCopy request) {
    var version = request.versionId();
    if (!CacheDirectory.isVersionId(version) || request.sizeBytes() < 0) {
      throw KintsugiException.of(FailureCode.INVALID_REQUEST, "Invalid version id or size for version " + version);
    }
    var reason =
        CacheAdmissionPolicy.decide(
            config,
            request.sizeBytes(),
            request.remote(),
            index.has(version) || storing.contains(version),
            storing.size() >= MAX_STORING,
            freeBytes);
    return new Wanted(reason == CacheAdmissionPolicy.Reason.WANTED, reason.word());
  }

  Future<EmptyResponse> store(StoreCopy request) {
    var version = request.versionId();
    var verdict = want(new WantCopy(version, request.sizeBytes(), true));
    if (!verdict.wanted()) {
      return Future.failedFuture(
          KintsugiException.of(FailureCode.CONFLICT, "The cache did not admit the version: " + verdict.reason()));
    }
    storing.add(version);
    var source = env.streams().accept(request.body(), StreamTransport.OBJECT_WINDOW_BYTES);
    return new CacheEntryWriter(this, version, request.sizeBytes(), source)
        .run()
        .onComplete(_ -> storing.remove(version))
        .compose(_ -> add(version, CacheFile.fileBytes(request.sizeBytes())))
        .map(_ -> new EmptyResponse());
  }

  private Future<Void> add(String version, long fileBytes) {
    stored++;
    var now = env.clock().instant();
    index.add(version, new Copy(fileBytes, now, now));
    return settle();
  }

  /// Deletes entries beyond the limits and refreshes the free disk space.
  private Future<Void> settle() {
    var gone = index.evict();
    evicted += gone.size();
    return onDisk(
            () -> {
              for (var version : gone) {
                shelf.remove(version);
              }
              return shelf.freeBytes();
            })
        .onSuccess(free -> freeBytes = free)
        .mapEmpty();
  }

  Future<CopyOpened> read(ReadCopy request) {
    var version = request.versionId();
    var copy = index.use(version);
    if (copy == null) {
      misses++;
      return Future.failedFuture(
          KintsugiException.of(
              FailureCode.NOT_FOUND, "Version " + version + " is not cached", "what", "copy"));
    }
    tell(version, copy);
    return new CacheEntryReader(this, request)
        .run(copy.stored())
        .onSuccess(_ -> hits++)
        .recover(cause -> lost(version, cause).compose(Future::failedFuture));
  }

  private void tell(String version, Copy copy) {
    Instant now = env.clock().instant();
    if (Duration.between(copy.told(), now).compareTo(TELL_PERIOD) >= 0) {
      index.told(version, now);
      onDisk(
              () -> {
                shelf.touch(version, now);
                return true;
              })
          .onFailure(cause -> LOG.debug("Failed to update cache access time version={}", version, cause));
    }
  }

  /// Drops a missing or corrupt entry and returns the failure to report. After other errors the
  /// entry is kept, because it may be the only readable copy.
  Future<KintsugiException> lost(String version, Throwable cause) {
    if (!isGone(cause)) {
      LOG.warn("Failed to read cache entry version={} error={}", version, cause.toString());
      return Future.succeededFuture(
          cause instanceof IOException
              ? KintsugiException.of(
                  FailureCode.UNAVAILABLE, "Cannot read the cache entry: " + cause.getMessage())
              : KintsugiException.from(cause));
    }
    var damage =
        KintsugiException.of(FailureCode.CORRUPT, "The cache entry is corrupt: " + cause.getMessage());
    // Lock the version, so that the pending delete cannot remove a newly stored file.
    if (!storing.add(version)) {
      return Future.succeededFuture(damage);
    }
    damaged++;
    index.remove(version);
    LOG.warn("Dropped corrupt cache entry version={} error={}", version, cause.getMessage());
    return onDisk(
            () -> {
              shelf.remove(version);
              return true;
            })
        .onFailure(e -> LOG.warn("Failed to delete cache entry version={}", version, e))
        .onComplete(_ -> storing.remove(version))
        .transform(_ -> Future.succeededFuture(damage));
  }

  private static boolean isGone(Throwable cause) {
    return cause instanceof CacheFile.Damaged
        || cause instanceof EOFException
        || cause instanceof NoSuchFileException;
  }

  CacheView view() {
    return new CacheView(
        config.mode().word(),
        config.limitBytes(),
        index.bytes(),
        index.size(),
        hits,
        misses,
        stored,
        evicted,
        damaged);
  }
}
