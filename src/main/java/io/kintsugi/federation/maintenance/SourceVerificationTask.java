package io.kintsugi.federation.maintenance;

import io.kintsugi.contract.TreeContract.ListEntries;
import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.contract.TreeContract.Tree;
import io.kintsugi.contract.TreeMaintenanceContract.SourceVerified;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.UnreadPath;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.federation.lookup.FileMetadataLoader;
import io.kintsugi.federation.lookup.FileReplica;
import io.kintsugi.federation.lookup.ListScope;
import io.kintsugi.federation.lookup.SourceListCursor;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Verifies the files of one tree source sequentially, keeping a resumable checkpoint.
///
/// An origin or catalog outage pauses the task without skipping any file. An individual unreadable
/// file is counted and skipped.
final class SourceVerificationTask {
  private static final int PAGE_ITEMS = 200;
  private static final int NAMED_MAX = 10;
  private static final double NANOS_PER_SECOND = 1e9;

  private final TreeMaintenanceContext trees;
  private final FileMetadataLoader records;
  private final Tree tree;
  private final Source source;
  private final Instant began;
  private String after;
  private boolean ended;
  private long files;
  private long bytes;
  private long readBytes;
  private long unread;
  private long rotten;
  private final Map<String, UnreadPath> named = new LinkedHashMap<>();
  private @Nullable String error;
  private boolean running;
  private boolean stopped;
  private long restUntilNanos;
  private long freeAtNanos;

  SourceVerificationTask(
      TreeMaintenanceContext trees,
      FileMetadataLoader records,
      Tree tree,
      Source source,
      Instant began,
      SourceVerified so) {
    this.trees = trees;
    this.records = records;
    this.tree = tree;
    this.source = source;
    this.began = began;
    after = so.after();
    ended = so.ended();
    files = so.files();
    bytes = so.bytes();
    readBytes = so.readBytes();
    unread = so.unread();
    rotten = so.rotten();
    so.named().forEach(one -> named.put(one.path(), one));
    freeAtNanos = trees.env().nanos();
    restUntilNanos = freeAtNanos;
  }

  static SourceVerified nothing(Source source) {
    return new SourceVerified(source.originId(), source.path(), "", false, 0, 0, 0, 0, 0, null);
  }

  SourceVerified told() {
    return new SourceVerified(
        source.originId(),
        source.path(),
        after,
        ended,
        files,
        bytes,
        readBytes,
        unread,
        rotten,
        error,
        List.copyOf(named.values()));
  }

  boolean isEnded() {
    return ended;
  }

  boolean isIdle() {
    return !running && !ended && trees.env().nanos() - restUntilNanos >= 0;
  }

  void hasten() {
    restUntilNanos = trees.env().nanos();
  }

  void stop() {
    stopped = true;
  }

  /// Runs until finished, stopped or failed. A failure is recorded and delays the next run by
  /// `retryDelay`; the future still succeeds.
  Future<Void> run(Duration rest) {
    running = true;
    error = null;
    Promise<Void> over = Promise.promise();
    var request =
        new ListEntries(tree.name(), "", null, after.isEmpty() ? null : after, PAGE_ITEMS);
    page(new SourceListCursor(trees.env(), source, ListScope.of(request), PAGE_ITEMS), over);
    return over.future()
        .recover(cause -> {
          error = KintsugiException.from(cause).text();
          restUntilNanos = trees.env().nanos() + rest.toNanos();
          return Future.succeededFuture();
        })
        .onComplete(_ -> running = false);
  }

  private void page(SourceListCursor feed, Promise<Void> over) {
    if (stopped) {
      over.complete();
      return;
    }
    feed.takeUnread().forEach(one -> missed(one.path(), one.reason()));
    if (feed.isEnded()) {
      ended = true;
      over.complete();
      return;
    }
    var silence = trees.origins().silence(source.originId());
    if (silence != null) {
      over.fail(KintsugiException.of(FailureCode.UNAVAILABLE, silence));
      return;
    }
    feed.next()
        .compose(items -> records.of(tree, items.stream().map(List::of).toList()))
        .onSuccess(found -> file(feed, found, 0, over))
        .onFailure(over::fail);
  }

  private void file(
      SourceListCursor feed, List<List<FileReplica>> found, int from, Promise<Void> over) {
    int at = from;
    while (at < found.size() && (found.get(at).isEmpty() || isFresh(found.get(at).getFirst()))) {
      if (!found.get(at).isEmpty()) {
        handled(found.get(at).getFirst());
      }
      at++;
    }
    if (at == found.size() || stopped) {
      page(feed, over);
      return;
    }
    var seen = found.get(at).getFirst();
    int next = at + 1;
    long beganNanos = trees.env().nanos();
    read(seen)
        .onSuccess(_ -> {
          handled(seen);
          pace(beganNanos, seen.stamp().sizeBytes(), () -> file(feed, found, next, over));
        })
        .onFailure(over::fail);
  }

  private boolean isFresh(FileReplica seen) {
    var record = seen.record();
    return record != null && seen.sha256() != null && !record.verified().isBefore(began);
  }

  private void handled(FileReplica seen) {
    files++;
    bytes += seen.stamp().sizeBytes();
    after = within(seen);
  }

  /// Skips a file that is unreadable or changing. Fails only if the origin or catalog is
  /// unavailable.
  private Future<Void> read(FileReplica seen) {
    return trees
        .proving()
        .prove(seen, tree.cared().bytesPerSecond())
        .map(record -> {
          readBytes += seen.stamp().sizeBytes();
          rotten += record.rotSha256() == null ? 0 : 1;
          return (Void) null;
        })
        .recover(cause -> {
          var failure = KintsugiException.from(cause);
          return (isOfOne(failure) ? Future.<Void>succeededFuture() : requireAnswering(seen))
              .onSuccess(_ -> missed(within(seen), failure.text()));
        });
  }

  /// Returns whether the file was deleted, was modified or is itself unreadable.
  private static boolean isOfOne(KintsugiException failure) {
    return failure.is(FailureCode.NOT_FOUND)
        || failure.is(FailureCode.CONFLICT)
        || OriginFileReadContract.UNREAD.equals(failure.detail("what"));
  }

  private Future<Void> requireAnswering(FileReplica seen) {
    return trees
        .proving()
        .look(source.originId(), seen.path())
        .<Void>mapEmpty()
        .recover(cause ->
            isOfOne(KintsugiException.from(cause))
                ? Future.succeededFuture()
                : Future.failedFuture(cause))
        .compose(_ -> trees.proving().requireKept());
  }

  /// Ignores paths already sampled, which a resumed run may encounter again.
  private void missed(String path, String reason) {
    if (named.containsKey(path)) {
      return;
    }
    unread++;
    if (named.size() < NAMED_MAX) {
      named.put(path, new UnreadPath(path, reason));
    }
  }

  private String within(FileReplica seen) {
    return seen.path().substring(source.path().isEmpty() ? 0 : source.path().length() + 1);
  }

  /// Enforces the rate limit across files. Idle time does not accumulate credit.
  private void pace(long beganNanos, long sizeBytes, Runnable next) {
    long rate = tree.cared().bytesPerSecond();
    if (rate > 0) {
      freeAtNanos =
          Math.max(freeAtNanos, beganNanos) + (long) (sizeBytes * NANOS_PER_SECOND / rate);
    }
    var wait = Duration.ofNanos(rate > 0 ? freeAtNanos - trees.env().nanos() : 0);
    if (wait.toMillis() < 1) {
      next.run();
    } else {
      trees.env().after(wait, next);
    }
  }
}
