package io.kintsugi.storage.tree.read;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.common.cache.CacheWriteTee;
import io.kintsugi.common.cache.OfflineCacheClient;
import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.transfer.CacheContentSource;
import io.kintsugi.common.transfer.CacheFillingContentSource;
import io.kintsugi.common.transfer.ContentSource;
import io.kintsugi.common.transfer.DownloadSender;
import io.kintsugi.common.transfer.TransferMemoryLimiter;
import io.kintsugi.common.transfer.TransferMemoryLimiter.Use;
import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.FoundFile;
import io.kintsugi.contract.tree.TreeContract.Copy;
import io.kintsugi.contract.tree.TreeContract.Entry;
import io.kintsugi.contract.tree.TreeContract.OpenedEntry;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.storage.tree.lookup.FileContentVersion;
import io.kintsugi.storage.tree.lookup.FileLocator;
import io.kintsugi.storage.tree.lookup.FileReplica;
import io.kintsugi.storage.tree.lookup.OriginRejections;
import io.kintsugi.storage.tree.maintenance.BackgroundFileHasher;
import io.kintsugi.storage.tree.maintenance.ReplicaHealer;
import io.kintsugi.storage.tree.read.FailoverContentSource.Replicas;
import io.kintsugi.storage.tree.read.FailoverContentSource.StallTimeout;
import io.kintsugi.storage.tree.registry.FileOriginStateCache;
import io.kintsugi.storage.tree.registry.TreePathMapper;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Opens a file of a tree for reading, trying its replicas in order of origin health, priority and
/// latency.
public final class TreeFileReader {
  private static final int MAX_ATTEMPTS = 3;
  private static final int CACHE_ID_BYTES = 16;

  private final RuntimeEnvironment env;
  private final FileOriginStateCache origins;
  private final FileLocator locator;
  private final BlockChecksumLoader checksumLoader;
  private final BackgroundFileHasher hasher;
  private final OfflineCacheClient offlineCache;
  private final TransferMemoryLimiter memoryLimiter;
  private final Duration stallTimeout;

  /// @param stallTimeout how long a replica may send nothing before an identical one is tried
  public TreeFileReader(
      RuntimeEnvironment env,
      FileOriginStateCache origins,
      FileLocator locator,
      BlockChecksumLoader checksumLoader,
      BackgroundFileHasher hasher,
      OfflineCacheClient offlineCache,
      TransferMemoryLimiter memoryLimiter,
      Duration stallTimeout) {
    this.memoryLimiter = memoryLimiter;
    this.env = env;
    this.origins = origins;
    this.locator = locator;
    this.checksumLoader = checksumLoader;
    this.hasher = hasher;
    this.offlineCache = offlineCache;
    this.stallTimeout = stallTimeout;
  }

  /// Returns a replica's key in the offline cache, which changes with its fingerprint.
  private static String cacheId(Copy copy) {
    var fingerprint = copy.fingerprint();
    var text =
        String.join(
            "\0",
            copy.originId(),
            copy.path(),
            Long.toString(fingerprint.sizeBytes()),
            fingerprint.modified().toString(),
            String.valueOf(fingerprint.tag()));
    var digest = Digests.newDigest("SHA-256").digest(text.getBytes(UTF_8));
    return HexFormat.of().formatHex(digest, 0, CACHE_ID_BYTES);
  }

  public Future<OpenedEntry> read(Tree tree, TreeDownload request) {
    return TreePathMapper.isDirectoryKey(request.key())
        ? readMarker(tree, request)
        : read(tree, request, MAX_ATTEMPTS);
  }

  /// Sends a range of a replica's copy in the offline cache, and returns when that was stored.
  public Future<Instant> readCached(Copy copy, ByteRange.Slice slice, TreeDownload request) {
    var cached = new CacheContentSource(env, offlineCache, cacheId(copy));
    return send(cached, slice, request).map(_ -> Objects.requireNonNull(cached.storedAt()));
  }

  /// Completes when the first data has been verified and sent.
  private Future<Void> send(ContentSource content, ByteRange.Slice slice, TreeDownload request) {
    var sender = new DownloadSender(content, slice, memoryLimiter, request.caller());
    return sender
        .open()
        .map(_ -> {
          sender.sendTo(request.sink());
          return null;
        });
  }

  private Future<OpenedEntry> readMarker(Tree tree, TreeDownload request) {
    return locator
        .findMarker(tree, request.key())
        .map(found -> {
          var slice = request.range().resolve(0);
          request.sink().end();
          return new OpenedEntry(
              found.entry(),
              slice.offset(),
              slice.lengthBytes(),
              found.entry().originId(),
              found.complete(),
              found.unreachable(),
              null);
        });
  }

  /// Repeats the lookup if the file changed or was deleted before it could be opened.
  private Future<OpenedEntry> read(Tree tree, TreeDownload request, int attemptsLeft) {
    return readOnce(tree, request)
        .recover(cause ->
            attemptsLeft > 1 && isChangedOrDeleted(KintsugiException.from(cause))
                ? read(tree, request, attemptsLeft - 1)
                : Future.failedFuture(cause));
  }

  private static boolean isChangedOrDeleted(KintsugiException failure) {
    return failure.is(FailureReason.FILE_CHANGED) || failure.is(FailureReason.FILE);
  }

  private Future<OpenedEntry> readOnce(Tree tree, TreeDownload request) {
    var prefetched = new ArrayList<FoundFile>();
    // With several sources, a read that stalls must not hold up the lookup.
    var permit =
        tree.sources().size() == 1 && !origins.isRemote(tree.sources().getFirst().originId())
            ? memoryLimiter.tryAcquire(Use.BRIEF, OriginFileReadContract.MAX_INLINE_BYTES)
            : null;
    return locator
        .find(tree, request.key(), permit == null ? null : prefetched::add)
        .andThen(_ -> {
          if (permit != null) {
            permit.release();
          }
        })
        .compose(found -> {
          var primary = found.version().primary();
          if (primary.isCorrupt() && primary.mayHoldEdit()) {
            return Future.failedFuture(changedInPlace(request.key(), primary));
          }
          if (primary.isCorrupt()) {
            return Future.failedFuture(
                KintsugiException.of(
                    FailureCode.CORRUPT,
                    "Cannot read "
                        + request.key()
                        + ": the file is corrupt and no intact replica exists",
                    FailureReason.KEY));
          }
          var sent =
              prefetched.isEmpty() ? null : sendPrefetched(found, prefetched.removeLast(), request);
          return sent != null
              ? Future.succeededFuture(sent)
              : open(tree, request, found, planAttempts(found.version()), new OriginRejections());
        });
  }

  /// Sends the content that came with the lookup. Returns null if an ordinary read is needed: to
  /// report a mismatch, to fill the offline cache or to wait for the receiver.
  private @Nullable OpenedEntry sendPrefetched(
      FileLocator.LocatedFile found, FoundFile file, TreeDownload request) {
    var content = Objects.requireNonNull(file.content());
    var primary = found.version().primary();
    var slice = request.range().resolve(primary.fingerprint().sizeBytes());
    if (!file.fingerprint().equals(primary.fingerprint())
        || !offlineCache.declines(/* remote= */ false)
        || request.sink().creditBytes() < slice.lengthBytes()
        || !matchesKnownHash(found.version(), content)) {
      return null;
    }
    int from = (int) slice.offset();
    request
        .sink()
        .write(BufferLease.narrow(content.buffer(), from, from + (int) slice.lengthBytes()));
    request.sink().end();
    return new OpenedEntry(
        found.entry(),
        slice.offset(),
        slice.lengthBytes(),
        primary.originId(),
        true,
        List.of(),
        null);
  }

  private static boolean matchesKnownHash(FileContentVersion version, InlineBytes content) {
    var hashed = version.primary().expectedSha256();
    var expected = hashed == null ? version.recordedSha256() : hashed;
    if (expected == null) {
      return true;
    }
    var sha256 = Digests.newDigest("SHA-256");
    sha256.update(content.view());
    return HexFormat.of().formatHex(sha256.digest()).equals(expected);
  }

  private static KintsugiException changedInPlace(String key, FileReplica replica) {
    return KintsugiException.unavailable(
        "Cannot read %s: its content on origin %s has changed, but its size and time have not. %s"
            .formatted(key, replica.originId(), ReplicaHealer.HOW_TO_DECIDE),
        FailureReason.KEY);
  }

  /// A replica to open and the version that it would serve.
  private record Attempt(FileReplica first, FileContentVersion version, boolean waitIndefinitely) {}

  /// Orders verified replicas before unverified ones. An unverified replica is served as a version
  /// of its own, with its own ETag.
  private List<Attempt> planAttempts(FileContentVersion version) {
    var attempts = new ArrayList<Attempt>();
    version.matchingReplicas(true).stream()
        .sorted(origins.readPreference())
        .forEach(replica -> attempts.add(new Attempt(replica, version, false)));
    version.matchingReplicas(false).stream()
        .sorted(origins.readPreference())
        .forEach(
            replica -> attempts.add(new Attempt(replica, version.withPrimary(replica), false)));
    return attempts;
  }

  private Future<OpenedEntry> open(
      Tree tree,
      TreeDownload request,
      FileLocator.LocatedFile found,
      List<Attempt> attempts,
      OriginRejections failed) {
    if (attempts.isEmpty()) {
      return Future.failedFuture(
          failed.toFailure(tree, "No replica of " + request.key() + " is readable", 1));
    }
    var attempt = attempts.getFirst();
    var version = attempt.version();
    var slice = request.range().resolve(version.fingerprint().sizeBytes());
    var entry = version.toEntry(found.key(), found.entry().conflictOf());
    return send(attempt, entry, slice, request)
        .map(_ -> {
          var failures = failed.reasons();
          failures.remove(attempt.first().originId());
          var unreachable = new TreeMap<>(found.unreachable());
          unreachable.putAll(failures);
          return new OpenedEntry(
              entry,
              slice.offset(),
              slice.lengthBytes(),
              attempt.first().originId(),
              unreachable.isEmpty(),
              FileLocator.toUnreachableOrigins(unreachable),
              null);
        })
        .recover(cause -> {
          var failure = KintsugiException.from(cause);
          // Another replica would wait for the same memory.
          if (isChangedOrDeleted(failure) || failure.is(FailureReason.SLOW_DOWN)) {
            return Future.failedFuture(cause);
          }
          if (failure.is(FailureCode.CORRUPT) && attempt.first().mayHoldEdit()) {
            return Future.failedFuture(
                changedInPlace(request.key(), attempt.first()).withCause(cause));
          }
          failed.add(attempt.first().originId(), failure);
          return open(tree, request, found, remainingAttempts(attempts, failure), failed);
        });
  }

  private Future<?> send(
      Attempt attempt, Entry entry, ByteRange.Slice slice, TreeDownload request) {
    Promise<Void> ended = Promise.promise();
    var checksums =
        checksumLoader.load(
            attempt.first(), attempt.version().recordedSha256(), slice, ended.future());
    return checksums
        .compose(_ -> openCacheTee(entry, slice, attempt.first()))
        .compose(cacheTee -> {
          Runnable stopCaching = () -> cacheTee.ifPresent(tee -> tee.abort("The read was aborted"));
          ended.future().onComplete(_ -> stopCaching.run());
          var replicas =
              new FailoverContentSource(
                  env,
                  orderReplicas(attempt),
                  slice.offset(),
                  checksums.result().orElse(null),
                  new StallTimeout(stallTimeout, !attempt.waitIndefinitely()),
                  hasher::enqueue,
                  stopCaching);
          return send(
              cacheTee.isEmpty()
                  ? replicas
                  : new CacheFillingContentSource(replicas, cacheTee.get(), slice.lengthBytes()),
              slice,
              request);
        })
        .onSuccess(_ -> request.sink().done().onComplete(_ -> ended.complete()))
        .onFailure(_ -> ended.complete());
  }

  private Replicas orderReplicas(Attempt attempt) {
    var version = attempt.version();
    var identical = new ArrayList<>(version.matchingReplicas(true));
    identical.remove(attempt.first());
    identical.sort(origins.readPreference());
    identical.addFirst(attempt.first());
    return new Replicas(
        identical,
        version.matchingReplicas(false).stream().sorted(origins.readPreference()).toList());
  }

  /// Partial reads are not cached.
  private Future<Optional<CacheWriteTee>> openCacheTee(
      Entry entry, ByteRange.Slice slice, FileReplica from) {
    long sizeBytes = entry.fingerprint().sizeBytes();
    return slice.lengthBytes() < sizeBytes
        ? OfflineCacheClient.NO_TEE
        : offlineCache.openTee(
            cacheId(entry.copies().getFirst()), sizeBytes, () -> origins.isRemote(from.originId()));
  }

  /// Requeues a stalled replica last and without a stall timeout, so that a read succeeds even if
  /// every origin is slow.
  private static List<Attempt> remainingAttempts(
      List<Attempt> attempts, KintsugiException failure) {
    var remaining = new ArrayList<>(attempts);
    var last = remaining.removeFirst();
    if (failure.is(FailureReason.READ_STALLED)) {
      remaining.add(new Attempt(last.first(), last.version(), true));
    }
    return remaining;
  }
}
