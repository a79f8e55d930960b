package io.kintsugi.storage.tree.maintenance;

import io.kintsugi.common.key.Utf8Order;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.UnreadablePath;
import io.kintsugi.contract.tree.TreeContract.ListEntries;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.contract.tree.TreeMaintenanceContract.SourceProgress;
import io.kintsugi.core.ByteRateLimiter;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.storage.tree.lookup.FileMetadataLoader;
import io.kintsugi.storage.tree.lookup.FileReplica;
import io.kintsugi.storage.tree.lookup.ListScope;
import io.kintsugi.storage.tree.lookup.SourceListCursor;
import io.kintsugi.storage.tree.registry.FileOriginStateCache;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Verifies the files of one tree source sequentially, keeping a resumable checkpoint.
///
/// An origin or catalog outage pauses the task without skipping any file. An individual unreadable
/// file is counted and skipped.
final class SourceVerificationTask {
  private static final int PAGE_SIZE = 200;
  private static final int MAX_UNREADABLE_SAMPLES = 10;
  private static final Duration STALL_LIMIT = Duration.ofDays(1);

  private final RuntimeEnvironment env;
  private final FileOriginStateCache origins;
  private final ReplicaVerifier replicaVerifier;
  private final FileMetadataLoader metadataLoader;
  private final Tree tree;
  private final Source source;
  private final Instant startedAt;
  private String after;
  private boolean ended;
  private long files;
  private long bytes;
  private long readBytes;
  private long unreadable;
  private long corrupt;
  private final Map<String, UnreadablePath> unreadablePaths = new LinkedHashMap<>();
  private final Set<String> ioErrorPaths = new TreeSet<>(Utf8Order.COMPARATOR);
  private @Nullable String error;

  /// Like `error`, but kept during the next attempt until that has verified a file.
  private @Nullable String unresolvedError;

  private long lastProgressNanos;
  private boolean running;
  private boolean stopped;
  private long retryAtNanos;
  private ByteRateLimiter rateLimiter;

  SourceVerificationTask(
      RuntimeEnvironment env,
      FileOriginStateCache origins,
      ReplicaVerifier replicaVerifier,
      FileMetadataLoader metadataLoader,
      Tree tree,
      Source source,
      Instant startedAt,
      SourceProgress checkpoint) {
    this.env = env;
    this.origins = origins;
    this.replicaVerifier = replicaVerifier;
    this.metadataLoader = metadataLoader;
    this.tree = tree;
    this.source = source;
    this.startedAt = startedAt;
    after = checkpoint.after();
    ended = checkpoint.ended();
    files = checkpoint.files();
    bytes = checkpoint.bytes();
    readBytes = checkpoint.readBytes();
    unreadable = checkpoint.unreadable();
    corrupt = checkpoint.corrupt();
    checkpoint.unreadablePaths().forEach(skipped -> unreadablePaths.put(skipped.path(), skipped));
    ioErrorPaths.addAll(checkpoint.ioErrorPaths());
    rateLimiter = newRateLimiter(env, tree);
    retryAtNanos = env.nanos();
  }

  /// @param ioErrorPaths those of the previous run, which stand until this one has passed them
  static SourceProgress initialProgress(Source source, List<String> ioErrorPaths) {
    return new SourceProgress(
        source.originId(), source.path(), "", false, 0, 0, 0, 0, 0, null, List.of(), ioErrorPaths);
  }

  SourceProgress progress() {
    return new SourceProgress(
        source.originId(),
        source.path(),
        after,
        ended,
        files,
        bytes,
        readBytes,
        unreadable,
        corrupt,
        error,
        List.copyOf(unreadablePaths.values()),
        List.copyOf(ioErrorPaths));
  }

  boolean isEnded() {
    return ended;
  }

  boolean isWaitingForOrigin() {
    return !ended && origins.unreachableReason(source.originId()) != null;
  }

  /// Returns why the task makes no progress although its origin is reachable, or null.
  @Nullable String problem() {
    if (ended || isWaitingForOrigin()) {
      return null;
    }
    boolean stalled = running && env.nanos() - lastProgressNanos > STALL_LIMIT.toNanos();
    var problem = stalled ? "no file was verified for a day" : unresolvedError;
    return problem == null ? null : tree.name() + " on " + source.originId() + ": " + problem;
  }

  boolean isReadyToRun() {
    return !running && !ended && env.nanos() - retryAtNanos >= 0;
  }

  void clearBackoff() {
    retryAtNanos = env.nanos();
  }

  void stop() {
    stopped = true;
  }

  /// Runs until finished, stopped or failed. A failure is recorded and delays the next run by
  /// `retryDelay`; the future still succeeds.
  Future<Void> run(Duration retryDelay) {
    running = true;
    lastProgressNanos = env.nanos();
    error = null;
    Promise<Void> done = Promise.promise();
    var request = new ListEntries(tree.name(), "", null, after.isEmpty() ? null : after, PAGE_SIZE);
    verifyNextPage(new SourceListCursor(env, tree, source, ListScope.of(request), PAGE_SIZE), done);
    return done.future()
        .recover(cause -> {
          error = KintsugiException.from(cause).text();
          unresolvedError = error;
          retryAtNanos = env.nanos() + retryDelay.toNanos();
          return Future.succeededFuture();
        })
        .onComplete(_ -> running = false);
  }

  private void verifyNextPage(SourceListCursor cursor, Promise<Void> done) {
    if (stopped) {
      done.complete();
      return;
    }
    cursor.drainUnreadable().forEach(skipped -> recordUnreadable(skipped.path(), skipped.reason()));
    if (cursor.isExhausted()) {
      ended = true;
      ioErrorPaths.removeIf(this::isAhead);
      done.complete();
      return;
    }
    var unreachableReason = origins.unreachableReason(source.originId());
    if (unreachableReason != null) {
      done.fail(KintsugiException.unavailable(unreachableReason));
      return;
    }
    cursor
        .next()
        .compose(items -> metadataLoader.load(tree, items.stream().map(List::of).toList()))
        .onSuccess(page -> verifyNextFile(cursor, page, 0, done))
        .onFailure(done::fail);
  }

  private void verifyNextFile(
      SourceListCursor cursor, List<List<FileReplica>> page, int from, Promise<Void> done) {
    int index = from;
    while (index < page.size()
        && (page.get(index).isEmpty() || isVerifiedInThisRun(page.get(index).getFirst()))) {
      if (!page.get(index).isEmpty()) {
        advancePast(page.get(index).getFirst(), false);
      }
      index++;
    }
    if (index == page.size() || stopped) {
      verifyNextPage(cursor, done);
      return;
    }
    var replica = page.get(index).getFirst();
    int next = index + 1;
    // The origin limits the rate within a file; this limits it across files.
    var permit = rateLimiter.acquire(replica.fingerprint().sizeBytes());
    verifyFile(replica)
        .onSuccess(ioError -> {
          advancePast(replica, ioError);
          permit.onSuccess(_ -> verifyNextFile(cursor, page, next, done));
        })
        .onFailure(cause -> {
          // The retry must not wait for bytes that were never read.
          rateLimiter = newRateLimiter(env, tree);
          done.fail(cause);
        });
  }

  private boolean isVerifiedInThisRun(FileReplica replica) {
    var record = replica.record();
    return record != null && replica.sha256() != null && !record.verified().isBefore(startedAt);
  }

  private boolean isAhead(String path) {
    return Utf8Order.COMPARATOR.compare(path, after) > 0;
  }

  private void advancePast(FileReplica replica, boolean ioError) {
    var path = relativePath(replica);
    ioErrorPaths.removeIf(
        sample -> isAhead(sample) && Utf8Order.COMPARATOR.compare(sample, path) <= 0);
    if (ioError && ioErrorPaths.size() < MAX_UNREADABLE_SAMPLES) {
      ioErrorPaths.add(path);
    }
    unresolvedError = null;
    lastProgressNanos = env.nanos();
    files++;
    bytes += replica.fingerprint().sizeBytes();
    after = path;
  }

  /// Skips a file that is unreadable or changing, and returns whether it gave an I/O error. Fails
  /// only if the origin or catalog is unavailable.
  private Future<Boolean> verifyFile(FileReplica replica) {
    return replicaVerifier
        .verifyForReport(replica, tree.rateLimit())
        .map(record -> {
          readBytes += replica.fingerprint().sizeBytes();
          corrupt += record.corruptSha256() == null ? 0 : 1;
          return false;
        })
        .recover(cause -> {
          var failure = KintsugiException.from(cause);
          return (isFileLevelFailure(failure)
                  ? Future.<Void>succeededFuture()
                  : requireOriginAndCatalog(replica))
              .onSuccess(_ -> recordUnreadable(relativePath(replica), failure.text()))
              .map(failure.detail(OriginFileReadContract.IO_ERROR) != null);
        });
  }

  /// Returns whether the file was deleted, was modified or is itself unreadable.
  private static boolean isFileLevelFailure(KintsugiException failure) {
    return failure.is(FailureCode.NOT_FOUND)
        || failure.is(FailureCode.CONFLICT)
        || failure.is(FailureReason.FILE_UNREADABLE);
  }

  private Future<Void> requireOriginAndCatalog(FileReplica replica) {
    return replicaVerifier
        .stat(source.originId(), replica.path())
        .<Void>mapEmpty()
        .recover(cause ->
            isFileLevelFailure(KintsugiException.from(cause))
                ? Future.succeededFuture()
                : Future.failedFuture(cause))
        .compose(_ -> replicaVerifier.requireCatalogAvailable());
  }

  /// Ignores paths already sampled, which a resumed run may encounter again.
  private void recordUnreadable(String path, String reason) {
    if (unreadablePaths.containsKey(path)) {
      return;
    }
    unreadable++;
    if (unreadablePaths.size() < MAX_UNREADABLE_SAMPLES) {
      unreadablePaths.put(path, new UnreadablePath(path, reason));
    }
  }

  private String relativePath(FileReplica replica) {
    return replica.path().substring(source.path().isEmpty() ? 0 : source.path().length() + 1);
  }

  private static ByteRateLimiter newRateLimiter(RuntimeEnvironment env, Tree tree) {
    return new ByteRateLimiter(env, tree.effectiveMaintenance()::bytesPerSecond);
  }
}
