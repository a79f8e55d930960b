package io.kintsugi.federation.read;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.common.CacheWriteTee;
import io.kintsugi.common.Digests;
import io.kintsugi.common.OfflineCacheClient;
import io.kintsugi.contract.TreeContract.Copy;
import io.kintsugi.contract.TreeContract.Entry;
import io.kintsugi.contract.TreeContract.OpenedEntry;
import io.kintsugi.contract.TreeContract.ReadEntry;
import io.kintsugi.contract.TreeContract.Tree;
import io.kintsugi.contract.model.ByteRange;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.federation.lookup.FileContentVersion;
import io.kintsugi.federation.lookup.FileLocator;
import io.kintsugi.federation.lookup.FileReplica;
import io.kintsugi.federation.maintenance.BackgroundFileHasher;
import io.kintsugi.federation.registry.FileOriginStateCache;
import io.kintsugi.federation.registry.TreePathMapper;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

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
  private final Duration stallTimeout;

  /// @param stallTimeout how long a replica may send nothing before an identical one is tried
  public TreeFileReader(
      RuntimeEnvironment env,
      FileOriginStateCache origins,
      FileLocator locator,
      BlockChecksumLoader checksumLoader,
      BackgroundFileHasher hasher,
      OfflineCacheClient offlineCache,
      Duration stallTimeout) {
    this.env = env;
    this.origins = origins;
    this.locator = locator;
    this.checksumLoader = checksumLoader;
    this.hasher = hasher;
    this.offlineCache = offlineCache;
    this.stallTimeout = stallTimeout;
  }

  /// Returns a replica's key in the offline cache, which changes with its fingerprint.
  public static String cacheId(Copy copy) {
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

  public Future<OpenedEntry> read(Tree tree, ReadEntry request) {
    return TreePathMapper.isDirectoryKey(request.key())
        ? readMarker(tree, request)
        : read(tree, request, MAX_ATTEMPTS);
  }

  private Future<OpenedEntry> readMarker(Tree tree, ReadEntry request) {
    return locator
        .findMarker(tree, request.key())
        .map(found -> {
          var slice = request.range().resolve(0);
          env.streams().connect(request.into()).end();
          return new OpenedEntry(
              found.entry(),
              slice.offset(),
              slice.lengthBytes(),
              found.entry().originId(),
              found.complete(),
              found.unreachable());
        });
  }

  /// Repeats the lookup if the file changed or was deleted before it could be opened.
  private Future<OpenedEntry> read(Tree tree, ReadEntry request, int attemptsLeft) {
    return readOnce(tree, request)
        .recover(cause ->
            attemptsLeft > 1 && isChangedOrDeleted(KintsugiException.from(cause))
                ? read(tree, request, attemptsLeft - 1)
                : Future.failedFuture(cause));
  }

  private static boolean isChangedOrDeleted(KintsugiException failure) {
    return failure.is(FailureReason.FILE_CHANGED) || failure.is(FailureReason.FILE);
  }

  private Future<OpenedEntry> readOnce(Tree tree, ReadEntry request) {
    return locator
        .find(tree, request.key())
        .compose(found -> {
          if (found.version().primary().isCorrupt()) {
            return Future.failedFuture(
                KintsugiException.of(
                    FailureCode.CORRUPT,
                    "Cannot read "
                        + request.key()
                        + ": the file is corrupt and no intact replica exists",
                    FailureReason.KEY));
          }
          return open(tree, request, found, planAttempts(found.version()), new TreeMap<>());
        });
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
      ReadEntry request,
      FileLocator.LocatedFile found,
      List<Attempt> attempts,
      Map<String, String> failed) {
    if (attempts.isEmpty()) {
      return Future.failedFuture(
          FileLocator.originsUnavailable(
              tree, "No replica of " + request.key() + " is readable", failed));
    }
    var attempt = attempts.getFirst();
    var version = attempt.version();
    var slice = request.range().resolve(version.fingerprint().sizeBytes());
    var identical = new ArrayList<>(version.matchingReplicas(true));
    identical.remove(attempt.first());
    identical.sort(origins.readPreference());
    identical.addFirst(attempt.first());
    var unverified =
        version.matchingReplicas(false).stream().sorted(origins.readPreference()).toList();
    var entry = version.toEntry(found.key(), found.entry().conflictOf());
    var checksums = checksumLoader.load(attempt.first(), version.recordedSha256(), slice);
    return checksums
        .compose(_ -> openCacheTee(entry, slice, attempt.first()))
        .compose(tee -> {
          var stream =
              new FailoverReadStream(
                  env,
                  identical,
                  unverified,
                  slice,
                  checksums.result().orElse(null),
                  hasher::enqueue,
                  stallTimeout,
                  tee.orElse(null));
          return stream.start(attempt.waitIndefinitely()).map(stream);
        })
        .map(stream -> {
          stream.pipeTo(env.streams().connect(request.into()));
          failed.remove(attempt.first().originId());
          var unreachable = new TreeMap<>(found.unreachable());
          unreachable.putAll(failed);
          return new OpenedEntry(
              entry,
              slice.offset(),
              slice.lengthBytes(),
              attempt.first().originId(),
              unreachable.isEmpty(),
              FileLocator.toUnreachableOrigins(unreachable));
        })
        .recover(cause -> {
          if (isChangedOrDeleted(KintsugiException.from(cause))) {
            return Future.failedFuture(cause);
          }
          failed.put(attempt.first().originId(), KintsugiException.from(cause).text());
          return open(
              tree,
              request,
              found,
              remainingAttempts(attempts, KintsugiException.from(cause)),
              failed);
        });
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
