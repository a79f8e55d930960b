package io.kintsugi.storage.importer.site;

import static io.kintsugi.core.diagnostics.InvariantCheck.holds;

import io.kintsugi.common.throttle.TaskLimiter;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.importer.SiteBacklogContract;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogEntries;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogEntry;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogLane;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogOutcome;
import io.kintsugi.contract.importer.SiteBacklogContract.TakeBacklog;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.UntrustedText;
import io.kintsugi.storage.importer.site.BucketApplier.OpenBucket;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Takes the due entries of a replica's backlog, hands each to the applier of its lane, and stores
/// the outcomes.
///
/// An entry says only that something may differ. An applier starts from the present state of both
/// sites, so its work can be repeated after a crash, and many changes to a key cost one visit.
final class BacklogScheduler {
  private static final Logger LOG = LoggerFactory.getLogger(BacklogScheduler.class);

  /// Lets entries and outcomes gather for one transaction.
  private static final Duration GATHER = Duration.ofMillis(50);

  /// Holds twice as many entries as it works on, so that the next histories are read meanwhile.
  private record Lane(int width, TaskLimiter work, TaskLimiter reads) {
    Lane(int width, int reads) {
      this(width, new TaskLimiter(width), new TaskLimiter(reads));
    }
  }

  private final Map<BacklogLane, Lane> lanes =
      Map.of(
          BacklogLane.SETTINGS, new Lane(4, 1),
          BacklogLane.CHANGED, new Lane(32, 4),
          BacklogLane.LARGE, new Lane(6, 1),
          BacklogLane.DELETED, new Lane(32, 4),
          BacklogLane.FOUND, new Lane(24, 1),
          BacklogLane.FULL, new Lane(8, 1),
          BacklogLane.COMPARISON, new Lane(1, 1));

  private final ReplicaContext replica;
  private final Supplier<Optional<FeedState>> feed;
  private final BucketApplier buckets;
  private final IdentityApplier identities;
  private final KeyApplier keys;
  private final Map<Long, BacklogLane> busy = new HashMap<>();
  private final List<BacklogOutcome> outcomes = new ArrayList<>();
  private @Nullable KintsugiException failure;
  private long failedNanos;
  private boolean retry = true;
  private boolean scheduled;
  private boolean woken;

  /// @param feed is empty while the feed fails, and nothing is started then
  BacklogScheduler(
      ReplicaContext replica,
      Supplier<Optional<FeedState>> feed,
      BucketApplier buckets,
      IdentityApplier identities) {
    this.replica = replica;
    this.feed = feed;
    this.buckets = buckets;
    this.identities = identities;
    keys = new KeyApplier(replica, buckets, identities);
  }

  /// Returns a recent failure that was not confined to its entry, such as a full pool.
  @Nullable KintsugiException failure() {
    return replica.term.nanos() - failedNanos < 2 * BacklogOutcomes.MAX_RETRY.toNanos()
        ? failure
        : null;
  }

  boolean isBusy() {
    return !busy.isEmpty();
  }

  void retryNow() {
    retry = true;
    wake();
  }

  void wake() {
    woken = true;
    if (scheduled || replica.copy.isStopped()) {
      return;
    }
    scheduled = true;
    boolean failing = failure != null && replica.term.nanos() - failedNanos < 1_000_000_000;
    replica
        .term
        .timer(failing ? Duration.ofSeconds(2) : GATHER)
        .compose(_ -> take())
        .onFailure(cause -> recordFailure(KintsugiException.from(cause)))
        .onComplete(taken -> {
          scheduled = false;
          if (woken || taken.failed()) {
            wake();
          }
        });
  }

  /// If the outcomes are lost, their work is done again.
  private Future<BacklogEntries> take() {
    woken = false;
    outcomes.forEach(outcome -> busy.remove(outcome.entry().id()));
    var state = feed.get();
    var limits = new EnumMap<BacklogLane, Integer>(BacklogLane.class);
    lanes.forEach((name, lane) -> {
      int held = Collections.frequency(busy.values(), name);
      limits.put(name, state.isEmpty() || held > lane.width() ? 0 : 2 * lane.width() - held);
    });
    var request =
        new TakeBacklog(
            outcomes,
            limits,
            List.copyOf(busy.keySet()),
            replica.paused(),
            retry,
            replica.term.epoch());
    outcomes.clear();
    retry = false;
    return replica
        .write(SiteBacklogContract.TAKE_BACKLOG, request)
        .onFailure(_ -> retry |= request.retry())
        .onSuccess(taken -> {
          taken.entries().forEach(entry -> busy.put(entry.id(), entry.item().lane()));
          taken.entries().stream()
              .collect(Collectors.groupingBy(entry -> entry.item().lane() + entry.item().bucket()))
              .values()
              .forEach(group -> start(group, state.orElseThrow()));
        });
  }

  /// Starts entries of one lane and bucket. Only keys come in groups of more than one.
  private void start(List<BacklogEntry> entries, FeedState state) {
    var first = entries.getFirst();
    switch (first.item().lane()) {
      case SETTINGS ->
          attempt(first, () -> applySettings(first).map(_ -> BacklogOutcomes.done(first, state)));
      case COMPARISON -> attempt(first, () -> compare(first, state));
      case CHANGED, LARGE, DELETED, FOUND, FULL ->
          laneOf(first)
              .reads()
              .run(() -> replica.run(() -> startKeys(entries, state)))
              .onFailure(cause -> entries.forEach(entry -> finish(failed(entry, cause))));
    }
  }

  private Future<?> applySettings(BacklogEntry entry) {
    var bucket = entry.item().bucket();
    return bucket.isEmpty()
        ? replica.listBuckets("").compose(_ -> identities.apply())
        : identities.awaitApplied().compose(_ -> buckets.apply(bucket, entry.item().since()));
  }

  private Future<BacklogOutcome> compare(BacklogEntry entry, FeedState state) {
    var bucket = entry.item().bucket();
    return buckets
        .open(bucket)
        .compose(open ->
            open.isReplaced()
                ? buckets.whileWriting(bucket, () -> keys.removeAbandoned(entry, open))
                : compare(entry, open, state));
  }

  private Future<BacklogOutcome> compare(BacklogEntry entry, OpenBucket open, FeedState state) {
    var bucket = entry.item().bucket();
    if (state.isCrowded().test(bucket)) {
      return Future.succeededFuture(
          new BacklogOutcome(entry, BacklogOutcomes.MAX_RETRY.toMillis()));
    }
    return buckets
        .isUnreplicated(bucket, open.gone())
        .compose(unreplicated ->
            unreplicated
                ? Future.succeededFuture(BacklogOutcomes.done(entry, state))
                : new SiteComparison(replica).advance(entry, state.cursor()));
  }

  /// Completes when the next histories may be read. Fails only if it has started no entry.
  private Future<Void> startKeys(List<BacklogEntry> entries, FeedState state) {
    return keys.prepare(entries, state)
        .compose(batch -> {
          batch.settled().forEach(this::finish);
          var started = new ArrayList<Future<?>>();
          batch
              .pending()
              .forEach(
                  (entry, key) -> started.add(attempt(entry, () -> keys.apply(entry, key, state))));
          return batch.heavy() ? Future.join(started).mapEmpty() : Future.succeededFuture();
        });
  }

  private Lane laneOf(BacklogEntry entry) {
    return Objects.requireNonNull(lanes.get(entry.item().lane()));
  }

  private Future<?> attempt(BacklogEntry entry, Supplier<Future<BacklogOutcome>> work) {
    return laneOf(entry)
        .work()
        .run(() -> replica.run(work))
        .otherwise(cause -> failed(entry, cause))
        .onSuccess(this::finish);
  }

  private void finish(BacklogOutcome outcome) {
    var entry = outcome.entry();
    assert holds(busy.containsKey(entry.id()), "only a taken entry has an outcome");
    outcomes.add(outcome);
    wake();
    // Each response of the feed wakes the scheduler too, which covers the longer delays.
    var delayMillis = outcome.delayMillis();
    if (delayMillis != null
        && delayMillis > 0
        && delayMillis < BacklogOutcomes.MAX_RETRY.toMillis()) {
      replica.term.after(BacklogOutcomes.FIRST_RETRY.plusMillis(delayMillis), this::wake);
    }
  }

  /// Outdated settings of the bucket may have caused the failure, so they are read again.
  private BacklogOutcome failed(BacklogEntry entry, Throwable cause) {
    var error = KintsugiException.from(cause);
    var code = BacklogOutcomes.issueCodeOf(error);
    if (code == null) {
      recordFailure(error);
    }
    if (code != ImportIssueCode.CUSTOMER_KEY) {
      buckets.forget(entry.item().bucket());
    }
    return BacklogOutcomes.failed(entry, error);
  }

  private void recordFailure(KintsugiException error) {
    if (failure() == null && !replica.copy.isStopped()) {
      LOG.warn(
          "Replication cannot copy error=\"{}\"",
          UntrustedText.sanitize(error.text()),
          error.getCause());
    }
    failure = error;
    failedNanos = replica.term.nanos();
  }
}
