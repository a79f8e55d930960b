package io.kintsugi.storage.cache;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.node.MemberContract;
import io.kintsugi.contract.node.MemberContract.ServiceProblem;
import io.kintsugi.contract.object.CacheContract.AdmissionDecision;
import io.kintsugi.contract.object.CacheContract.AdmissionResult;
import io.kintsugi.contract.object.CacheContract.CacheView;
import io.kintsugi.contract.object.CacheContract.CheckAdmission;
import io.kintsugi.contract.object.CacheContract.CopyOpened;
import io.kintsugi.contract.object.CacheContract.ReadCopy;
import io.kintsugi.contract.object.CacheContract.StoreCopy;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.storage.cache.CacheIndex.Entry;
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
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// An LRU cache of object versions on local disk. Coordinates admission, reads, writes and
/// eviction. Its state is confined to the event loop, and file I/O runs on a worker pool.
final class OfflineCache {
  private static final Logger LOG = LoggerFactory.getLogger(OfflineCache.class);

  /// Each write may buffer one stream window.
  private static final int MAX_CONCURRENT_WRITES = 16;

  /// The minimum interval between updates of a file's modification time.
  private static final Duration TOUCH_INTERVAL = Duration.ofMinutes(1);

  private final RuntimeEnvironment env;
  private CacheSettings config;
  private final CacheDirectory directory;
  private final WorkerExecutor diskExecutor;
  private final CacheIndex index;
  private final Set<String> lockedVersions = new HashSet<>();
  private long freeBytes;
  private long hits;
  private long misses;
  private long stored;
  private long evicted;
  private long damaged;
  private boolean diskFailing;

  OfflineCache(
      RuntimeEnvironment env,
      CacheSettings config,
      CacheDirectory directory,
      WorkerExecutor diskExecutor) {
    this.env = env;
    this.config = config;
    this.directory = directory;
    this.diskExecutor = diskExecutor;
    index = new CacheIndex(config.limitBytes());
  }

  /// Rebuilds the index from the files on disk.
  Future<Void> start() {
    return runBlocking(directory::recover)
        .compose(files -> {
          files.forEach(file ->
              index.add(
                  file.versionId(), new Entry(file.fileBytes(), file.lastUsed(), file.lastUsed())));
          return evict();
        })
        .onSuccess(_ ->
            LOG.debug(
                "Offline cache started mode={} entries={} bytes={} limitBytes={}",
                config.mode().label(),
                index.size(),
                index.bytes(),
                config.limitBytes()));
  }

  /// Applies a new mode and size limit, and evicts what no longer fits.
  Future<Void> reconfigure(CacheSettings next) {
    config = next;
    index.setLimitBytes(next.limitBytes());
    return evict();
  }

  /// Wraps a result that may be null.
  private record Result<T>(T value) {}

  <T> Future<T> runBlocking(Callable<T> work) {
    return diskExecutor
        .executeBlocking(() -> new Result<>(work.call()), false)
        .map(result -> Objects.requireNonNull(result).value());
  }

  CacheDirectory directory() {
    return directory;
  }

  RuntimeEnvironment env() {
    return env;
  }

  AdmissionResult checkAdmission(CheckAdmission request) {
    var version = request.versionId();
    if (!CacheDirectory.isVersionId(version) || request.sizeBytes() < 0) {
      throw KintsugiException.invalid("Invalid version id or size for version " + version);
    }
    var decision =
        CacheAdmissionPolicy.decide(
            config,
            request.sizeBytes(),
            request.remote(),
            index.contains(version) || lockedVersions.contains(version),
            lockedVersions.size() >= MAX_CONCURRENT_WRITES,
            freeBytes);
    return new AdmissionResult(decision);
  }

  Future<EmptyResponse> store(StoreCopy request) {
    var version = request.versionId();
    var admission = checkAdmission(new CheckAdmission(version, request.sizeBytes(), true));
    if (admission.decision() != AdmissionDecision.ADMITTED) {
      return Future.failedFuture(
          KintsugiException.conflict(
              "The cache did not admit the version: " + admission.decision()));
    }
    lockedVersions.add(version);
    var source = env.streams().accept(request.body(), StreamTransport.OBJECT_WINDOW_BYTES);
    return new CacheEntryWriter(this, version, request.sizeBytes(), source)
        .run()
        .onComplete(_ -> lockedVersions.remove(version))
        .onComplete(result -> reportDiskState(result.cause()))
        .recover(cause ->
            Future.failedFuture(
                cause instanceof IOException
                    ? KintsugiException.unavailable("Cannot write the cache entry: " + cause)
                    : cause))
        .compose(_ -> add(version, CacheFile.fileBytes(request.sizeBytes())))
        .map(_ -> new EmptyResponse());
  }

  /// Shows a disk that refuses writes in the node's health until a write succeeds. An aborted
  /// transfer says nothing about the disk.
  private void reportDiskState(@Nullable Throwable writeFailure) {
    boolean failed = writeFailure instanceof IOException;
    if (failed || (diskFailing && writeFailure == null)) {
      diskFailing = failed;
      env.bus()
          .publish(
              MemberContract.SERVICE_PROBLEM_CHANGED,
              new ServiceProblem("cache", failed ? "cannot store copies: " + writeFailure : null));
    }
  }

  private Future<Void> add(String version, long fileBytes) {
    stored++;
    var now = env.clock().instant();
    index.add(version, new Entry(fileBytes, now, now));
    return evict();
  }

  /// Deletes entries beyond the limits and refreshes the free disk space.
  private Future<Void> evict() {
    var evictedIds = index.evict();
    evicted += evictedIds.size();
    return runBlocking(
            () -> {
              for (var version : evictedIds) {
                directory.remove(version);
              }
              return directory.freeBytes();
            })
        .onSuccess(free -> freeBytes = free)
        .mapEmpty();
  }

  Future<CopyOpened> read(ReadCopy request) {
    var version = request.versionId();
    var entry = index.get(version);
    if (entry == null) {
      misses++;
      return Future.failedFuture(
          KintsugiException.notFound(
              "Version " + version + " is not cached", FailureReason.CACHE_ENTRY));
    }
    touch(version, entry);
    return CacheEntryReader.start(this, request, entry.storedAt())
        .onSuccess(_ -> hits++)
        .recover(cause -> handleReadFailure(version, cause).compose(Future::failedFuture));
  }

  private void touch(String version, Entry entry) {
    Instant now = env.clock().instant();
    if (Duration.between(entry.touchedAt(), now).compareTo(TOUCH_INTERVAL) >= 0) {
      index.recordTouch(version, now);
      runBlocking(
              () -> {
                directory.touch(version, now);
                return true;
              })
          .onFailure(
              cause -> LOG.debug("Failed to update cache access time version={}", version, cause));
    }
  }

  /// Drops a missing or corrupt entry and returns the failure to report. After other errors the
  /// entry is kept, because it may be the only readable copy.
  Future<KintsugiException> handleReadFailure(String version, Throwable cause) {
    if (!isCorruptOrMissing(cause)) {
      LOG.warn("Failed to read cache entry version={} error={}", version, cause.toString());
      return Future.succeededFuture(
          cause instanceof IOException
              ? KintsugiException.unavailable("Cannot read the cache entry: " + cause.getMessage())
                  .withCause(cause)
              : KintsugiException.from(cause));
    }
    var damage =
        KintsugiException.of(
                FailureCode.CORRUPT, "The cache entry is corrupt: " + cause.getMessage())
            .withCause(cause);
    // Lock the version, so that the pending delete cannot remove a newly stored file.
    if (!lockedVersions.add(version)) {
      return Future.succeededFuture(damage);
    }
    damaged++;
    index.remove(version);
    LOG.warn("Dropped corrupt cache entry version={} error={}", version, cause.getMessage());
    return runBlocking(
            () -> {
              directory.remove(version);
              return true;
            })
        .onFailure(e -> LOG.warn("Failed to delete cache entry version={}", version, e))
        .onComplete(_ -> lockedVersions.remove(version))
        .transform(_ -> Future.succeededFuture(damage));
  }

  private static boolean isCorruptOrMissing(Throwable cause) {
    return cause instanceof CacheFile.CorruptEntryException
        || cause instanceof EOFException
        || cause instanceof NoSuchFileException;
  }

  CacheView view() {
    return new CacheView(
        config.mode().label(),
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
