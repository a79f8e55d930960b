package io.kintsugi.journal.write;

import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.catalog.CatalogJournalContract.Changes;
import io.kintsugi.contract.catalog.CatalogJournalContract.GetJournalState;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadChanges;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.format.ClusterKey;
import io.kintsugi.format.JournalFileName;
import io.kintsugi.format.JournalRecord;
import io.kintsugi.journal.JournalBodyCodec;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Copies catalog changes to the origins in sequence order.
///
/// One round runs at a time: it reads the new changes and appends them as one record to every
/// replica. Callers that arrive during a round share the next one (group commit). Nothing is
/// buffered; after a failure the changes are read from the catalog again.
public final class JournalReplicator {
  private static final Logger LOG = LoggerFactory.getLogger(JournalReplicator.class);
  private static final int CHANGES_MAX = 5_000;
  private static final int BYTES_MAX = 2 * 1024 * 1024;
  private static final Duration TRY_AGAIN = Duration.ofSeconds(1);

  /// After a failure, an origin is chosen last for this long.
  private static final Duration SHUN = Duration.ofSeconds(30);

  private final RuntimeEnvironment env;
  private final ClusterKey key;
  private final long life;
  private final Map<String, Instant> shunned = new HashMap<>();
  private List<JournalAppender> outlets = new ArrayList<>();
  private List<Promise<Long>> waiting = new ArrayList<>();
  private List<Promise<Long>> served = new ArrayList<>();
  private String cluster = "";
  private int parityMax;
  private int wanted = 1;
  private long reached;
  private long repeated;
  private long repeatTo;
  private long writtenBytes;
  private long files;
  private boolean open;
  private boolean busy;
  private boolean retrying;
  private boolean thin;
  private @Nullable String warning;

  public JournalReplicator(RuntimeEnvironment env, ClusterKey key) {
    this.env = env;
    this.key = key;
    life = env.random().nextLong();
  }

  /// Starts after the durable change `from`. Completes when replication has caught up.
  public Future<Long> begin(String clusterId, long from, int parity, int copies) {
    cluster = clusterId;
    reached = from;
    repeatTo = 0;
    parityMax = parity;
    wanted = copies;
    open = true;
    return reach();
  }

  /// Stops after the current round.
  public void pause() {
    open = false;
  }

  public long life() {
    return life;
  }

  public long reachedSeq() {
    return reached;
  }

  public int wanted() {
    return wanted;
  }

  public List<JournalAppender> outlets() {
    return outlets;
  }

  public @Nullable String warning() {
    return warning;
  }

  /// Returns the bytes appended since the last snapshot.
  long writtenBytes() {
    return writtenBytes;
  }

  void noteSnapshot() {
    writtenBytes = 0;
  }

  /// Returns whether some changes may have too few copies.
  boolean isThin() {
    return thin;
  }

  public void noteThin() {
    thin = true;
  }

  /// Copies all changes after `seq` to the current replicas again, one page per round so that new
  /// changes are not delayed.
  void repeat(long seq) {
    thin = false;
    repeated = seq;
    repeatTo = reached;
    kick();
  }

  private boolean isRepeating() {
    return repeated < repeatTo;
  }

  boolean isBusy() {
    return busy || isRepeating();
  }

  JournalFileName newFile(boolean snapshot) {
    return new JournalFileName(life, ++files, snapshot);
  }

  /// Completes when every change committed so far is durable on the replicas.
  public Future<Long> reach() {
    if (!open) {
      return Future.failedFuture(
          KintsugiException.of(FailureCode.UNAVAILABLE, "Cannot sync the journal: replication is stopped"));
    }
    Promise<Long> promise = Promise.promise();
    waiting.add(promise);
    kick();
    return promise.future();
  }

  void kick() {
    if (busy || !open || (waiting.isEmpty() && !isRepeating())) {
      return;
    }
    busy = true;
    served = waiting;
    waiting = new ArrayList<>();
    round()
        .onComplete(done -> {
          var asked = served;
          served = new ArrayList<>();
          if (done.succeeded()) {
            warning = shortage();
            asked.forEach(promise -> promise.complete(reached));
          } else {
            var failure = KintsugiException.from(done.cause());
            warning = failure.text();
            LOG.warn("Journal replication failed durableSeq={} error={}", reached, failure.text());
            asked.forEach(promise -> promise.fail(failure));
            retry();
          }
          repeatPage()
              .onComplete(_ -> {
                busy = false;
                kick();
              });
        });
  }

  private Future<Void> repeatPage() {
    if (!isRepeating()) {
      return Future.succeededFuture();
    }
    return read(repeated)
        .compose(changes -> put(changes.changes()))
        .onSuccess(last -> repeated = last)
        .onFailure(cause -> {
          LOG.warn("Journal re-replication failed error={}", KintsugiException.from(cause).text());
          repeatTo = 0;
          thin = true;
        })
        .mapEmpty();
  }

  private @Nullable String shortage() {
    return outlets.isEmpty() || outlets.size() >= wanted
        ? null
        : "the journal is written to " + outlets.size() + " origins instead of " + wanted;
  }

  private void retry() {
    if (!retrying) {
      retrying = true;
      env.after(
          TRY_AGAIN,
          () -> {
            retrying = false;
            if (open) {
              // The waiters have already been failed; this retry has no caller.
              reach().onFailure(cause -> LOG.debug("Journal retry failed", cause));
            }
          });
    }
  }

  private Future<Void> round() {
    return read(reached)
        .compose(changes ->
            changes.changes().isEmpty()
                ? Future.succeededFuture()
                : put(changes.changes())
                    .compose(last -> {
                      reached = last;
                      return changes.more() ? round() : Future.succeededFuture();
                    }));
  }

  private Future<Changes> read(long after) {
    return env.bus()
        .request(
            CatalogJournalContract.READ_CHANGES, new ReadChanges(after, CHANGES_MAX, BYTES_MAX));
  }

  /// Returns the last sequence number once the changes are durable.
  private Future<Long> put(List<Change> changes) {
    return parity(changes)
        .compose(_ -> env.compute(() -> record(changes)))
        .compose(this::spread)
        .map(_ -> changes.getLast().seq());
  }

  private InlineBytes record(List<Change> changes) {
    return InlineBytes.of(
        new JournalRecord(
                JournalRecord.Kind.CHANGES,
                life,
                changes.getFirst().seq(),
                changes.getLast().seq(),
                changes.size(),
                JournalBodyCodec.changes(cluster, changes))
            .encode(key));
  }

  /// The journal must survive as many failures as the most redundant bucket.
  private Future<?> parity(List<Change> changes) {
    boolean buckets = changes.stream().anyMatch(change -> change.kind().startsWith("bucket-"));
    return buckets
        ? env.bus()
            .request(CatalogJournalContract.GET_JOURNAL_STATE, new GetJournalState())
            .onSuccess(state -> parityMax = Math.max(parityMax, state.parityMax()))
        : Future.succeededFuture();
  }

  private Future<?> spread(InlineBytes record) {
    CrashPoint.JOURNAL_DUE.pass();
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .compose(list -> {
          int before = wanted;
          wanted = JournalReplicaTracker.wanted(parityMax, list.origins());
          // Additional replicas lack the earlier changes.
          thin |= wanted > before;
          forget(list.origins());
          return spread(new Spread(record, list.origins(), new HashSet<>(), new HashSet<>()));
        });
  }

  private void forget(List<OriginState> origins) {
    var now = env.clock().instant();
    shunned.values().removeIf(until -> until.isBefore(now));
    var kept = new ArrayList<JournalAppender>();
    for (var outlet : outlets) {
      boolean usable =
          origins.stream()
              .anyMatch(o ->
                  o.id().equals(outlet.originId())
                      && JournalReplicaTracker.isUsable(o)
                      && outlet.incarnation().equals(o.incarnation()));
      if (usable) {
        kept.add(outlet);
      } else {
        lose(outlet, "origin is not writable");
      }
    }
    outlets = kept;
  }

  private void lose(JournalAppender outlet, String why) {
    thin = true;
    LOG.warn("Journal replica dropped origin={} reason={}", outlet.originId(), why);
  }

  private record Spread(
      InlineBytes record,
      List<OriginState> origins,
      Set<JournalAppender> landed,
      Set<String> failed) {}

  /// Appends a record to the target number of origins, replacing any that fail.
  private Future<?> spread(Spread spread) {
    var held = outlets.stream().map(JournalAppender::originId).toList();
    int missing = wanted - outlets.size();
    JournalReplicaTracker.choose(spread.origins(), held, spread.failed(), shunned.keySet(), missing)
        .forEach(origin -> outlets.add(new JournalAppender(env, origin, () -> newFile(false))));
    var targets = outlets.stream().filter(outlet -> !spread.landed().contains(outlet)).toList();
    if (targets.isEmpty()) {
      return enough(spread);
    }
    var appends =
        targets.stream()
            .map(outlet ->
                outlet
                    .append(spread.record())
                    .onSuccess(spread.landed()::add)
                    .onFailure(cause -> failed(spread, outlet, KintsugiException.from(cause))))
            .toList();
    return Future.join(appends)
        .transform(_ -> {
          writtenBytes += spread.record().sizeBytes();
          return spread(spread);
        });
  }

  private void failed(Spread spread, JournalAppender outlet, KintsugiException failure) {
    outlets.remove(outlet);
    spread.failed().add(outlet.originId());
    shunned.put(outlet.originId(), env.clock().instant().plus(SHUN));
    lose(outlet, failure.text());
  }

  /// Accepts fewer copies than the target, but at least one.
  private Future<?> enough(Spread spread) {
    int landed = spread.landed().size();
    if (landed == 0) {
      return Future.failedFuture(
          KintsugiException.of(FailureCode.UNAVAILABLE, "Cannot write the journal to any origin. Check origin health and free space."));
    }
    if (landed < wanted) {
      thin = true;
      LOG.warn("Journal is under-replicated copies={} target={}", landed, wanted);
    }
    return Future.succeededFuture();
  }
}
