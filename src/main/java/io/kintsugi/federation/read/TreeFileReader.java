package io.kintsugi.federation.read;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.common.CacheWriteTee;
import io.kintsugi.common.OfflineCacheClient;
import io.kintsugi.contract.TreeContract.Copy;
import io.kintsugi.contract.TreeContract.Entry;
import io.kintsugi.contract.TreeContract.OpenedEntry;
import io.kintsugi.contract.TreeContract.ReadEntry;
import io.kintsugi.contract.TreeContract.Tree;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.federation.lookup.FileContentVersion;
import io.kintsugi.federation.lookup.FileLocator;
import io.kintsugi.federation.lookup.FileReplica;
import io.kintsugi.federation.registry.FileOriginStateCache;
import io.vertx.core.Future;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/// Opens a federated file for reading, trying its replicas in order of origin health, priority and
/// latency.
public final class TreeFileReader {
  private static final int TRIES_MAX = 3;
  private static final int COPY_ID_BYTES = 16;

  private final RuntimeEnvironment env;
  private final FileOriginStateCache origins;
  private final FileLocator finder;
  private final OfflineCacheClient copies;
  private final Duration silence;

  /// @param stallTimeout how long a replica may send nothing before an identical one is tried
  public TreeFileReader(
      RuntimeEnvironment env,
      FileOriginStateCache origins,
      FileLocator finder,
      OfflineCacheClient copies,
      Duration silence) {
    this.env = env;
    this.origins = origins;
    this.finder = finder;
    this.copies = copies;
    this.silence = silence;
  }

  /// Returns a replica's key in the offline cache, which changes with its fingerprint.
  public static String copyId(Copy copy) {
    var stamp = copy.stamp();
    var text =
        String.join(
            "\0",
            copy.originId(),
            copy.path(),
            Long.toString(stamp.sizeBytes()),
            stamp.modified().toString(),
            String.valueOf(stamp.tag()));
    try {
      var digest = MessageDigest.getInstance("SHA-256").digest(text.getBytes(UTF_8));
      return HexFormat.of().formatHex(digest, 0, COPY_ID_BYTES);
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException(e);
    }
  }

  public Future<OpenedEntry> read(Tree tree, ReadEntry wanted) {
    return read(tree, wanted, TRIES_MAX);
  }

  /// Repeats the lookup if the file changed or was deleted before it could be opened.
  private Future<OpenedEntry> read(Tree tree, ReadEntry wanted, int triesLeft) {
    return readOnce(tree, wanted)
        .recover(cause ->
            triesLeft > 1 && hasMoved(KintsugiException.from(cause))
                ? read(tree, wanted, triesLeft - 1)
                : Future.failedFuture(cause));
  }

  private static boolean hasMoved(KintsugiException failure) {
    var what = failure.detail("what");
    return "file-changed".equals(what) || "file".equals(what);
  }

  private Future<OpenedEntry> readOnce(Tree tree, ReadEntry wanted) {
    return finder
        .find(tree, wanted.key())
        .compose(found -> {
          if (found.version().lead().isRotten()) {
            return Future.failedFuture(
                KintsugiException.of(
                    FailureCode.CORRUPT,
                    "Cannot read " + wanted.key() + ": the file is corrupt and no intact replica exists",
                    "what",
                    "key"));
          }
          return open(tree, wanted, found, attempts(found.version()), new TreeMap<>());
        });
  }

  /// A replica to open and the version that it would serve.
  private record Attempt(FileReplica first, FileContentVersion version, boolean patient) {}

  /// Orders verified replicas before unverified ones. An unverified replica is served as a version
  /// of its own, with its own ETag.
  private List<Attempt> attempts(FileContentVersion version) {
    var attempts = new ArrayList<Attempt>();
    version.copies(true).stream()
        .sorted(origins.nearestFirst())
        .forEach(seen -> attempts.add(new Attempt(seen, version, false)));
    version.copies(false).stream()
        .sorted(origins.nearestFirst())
        .forEach(seen -> attempts.add(new Attempt(seen, version.ledBy(seen), false)));
    return attempts;
  }

  private Future<OpenedEntry> open(
      Tree tree,
      ReadEntry wanted,
      FileLocator.Found found,
      List<Attempt> attempts,
      Map<String, String> failed) {
    if (attempts.isEmpty()) {
      return Future.failedFuture(
          FileLocator.unknown(tree, "No replica of " + wanted.key() + " is readable", failed));
    }
    var attempt = attempts.getFirst();
    var version = attempt.version();
    var slice = FileRangeResolver.of(wanted, version.stamp().sizeBytes());
    var same = new ArrayList<>(version.copies(true));
    same.remove(attempt.first());
    same.sort(origins.nearestFirst());
    same.addFirst(attempt.first());
    var doubtful = version.copies(false).stream().sorted(origins.nearestFirst()).toList();
    var entry = version.entry(found.key(), found.entry().conflictOf());
    return tee(entry, slice, attempt.first())
        .compose(tee -> {
          var passage =
              new FailoverReadStream(env, same, doubtful, slice, silence, tee.orElse(null));
          return passage.begin(attempt.patient()).map(passage);
        })
        .map(passage -> {
          passage.into(env.streams().connect(wanted.into()));
          failed.remove(attempt.first().source().originId());
          var silent = new TreeMap<>(found.silent());
          silent.putAll(failed);
          return new OpenedEntry(
              entry,
              slice.offset(),
              slice.lengthBytes(),
              attempt.first().source().originId(),
              silent.isEmpty(),
              FileLocator.told(silent));
        })
        .recover(cause -> {
          if (hasMoved(KintsugiException.from(cause))) {
            return Future.failedFuture(cause);
          }
          failed.put(attempt.first().source().originId(), KintsugiException.from(cause).text());
          return open(
              tree, wanted, found, further(attempts, KintsugiException.from(cause)), failed);
        });
  }

  /// Partial reads are not cached.
  private Future<Optional<CacheWriteTee>> tee(
      Entry entry, FileRangeResolver.Slice slice, FileReplica from) {
    long sizeBytes = entry.stamp().sizeBytes();
    return slice.lengthBytes() < sizeBytes
        ? OfflineCacheClient.NO_TEE
        : copies.tee(
            copyId(entry.copies().getFirst()),
            sizeBytes,
            () -> origins.isRemote(from.source().originId()));
  }

  /// Requeues a stalled replica last and without a stall timeout, so that a read succeeds even if
  /// every origin is slow.
  private static List<Attempt> further(List<Attempt> attempts, KintsugiException failure) {
    var further = new ArrayList<>(attempts);
    var last = further.removeFirst();
    if (FailoverReadStream.SILENT.equals(failure.detail("what"))) {
      further.add(new Attempt(last.first(), last.version(), true));
    }
    return further;
  }
}
