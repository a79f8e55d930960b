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

/// Copies the catalog's changes to the origins, in their order. One round at a time: it reads what
/// is new, writes it as one record to every outlet, and who asked meanwhile is served by the next.
///
/// The catalog is the truth: what is not known to lie on enough origins is read there again.
public final class JournalReplicator {
  private static final Logger LOG = LoggerFactory.getLogger(JournalReplicator.class);
  private static final int CHANGES_MAX = 5_000;
  private static final int BYTES_MAX = 2 * 1024 * 1024;
  private static final Duration TRY_AGAIN = Duration.ofSeconds(1);

  /// An origin that failed is not chosen before this, if there are others.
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

  /// Begins behind the last change that lies on enough origins; done when it has caught up.
  public Future<Long> begin(String clusterId, long from, int parity, int copies) {
    cluster = clusterId;
    reached = from;
    repeatTo = 0;
    parityMax = parity;
    wanted = copies;
    open = true;
    return reach();
  }

  /// Stops; what is being written is finished.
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

  /// Bytes of records since [#noteSnapshot].
  long writtenBytes() {
    return writtenBytes;
  }

  void noteSnapshot() {
    writtenBytes = 0;
  }

  /// Whether changes lie, or may lie, on fewer origins than they should.
  boolean isThin() {
    return thin;
  }

  public void noteThin() {
    thin = true;
  }

  /// Everything behind this change is written once more, to the origins that are written now: a
  /// page after each round, so that those who wait for a change do not wait for all that was before
  /// it.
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

  /// Done when every change that is committed by now lies on enough origins.
  public Future<Long> reach() {
    if (!open) {
      return Future.failedFuture(
          KintsugiException.of(FailureCode.UNAVAILABLE, "the journal is not being written now"));
    }
    Promise<Long> promise = Promise.promise();
    waiting.add(promise);
    kick();
    return promise.future();
  }

  /// Begins a round, if none is under way.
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
            LOG.warn("journal seq={} not written on: {}", reached, failure.text());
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
          LOG.warn("journal not written again: {}", KintsugiException.from(cause).text());
          repeatTo = 0;
          thin = true;
        })
        .mapEmpty();
  }

  private @Nullable String shortage() {
    return outlets.isEmpty() || outlets.size() >= wanted
        ? null
        : "changes lie on " + outlets.size() + " origins instead of " + wanted;
  }

  private void retry() {
    if (!retrying) {
      retrying = true;
      env.after(
          TRY_AGAIN,
          () -> {
            retrying = false;
            if (open) {
              // Whoever asks is told by then; nobody waits for this one.
              reach().onFailure(cause -> LOG.debug("journal still waits", cause));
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

  /// Answers the last of them, once they lie on enough origins.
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

  /// A bucket that survives more losses needs a journal that does.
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
          // Those that come to the others know nothing of what was written before.
          thin |= wanted > before;
          forget(list.origins());
          return spread(new Spread(record, list.origins(), new HashSet<>(), new HashSet<>()));
        });
  }

  /// An origin that is not what it was takes nothing more.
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
        lose(outlet, "it cannot be written now");
      }
    }
    outlets = kept;
  }

  private void lose(JournalAppender outlet, String why) {
    thin = true;
    LOG.warn("journal leaves origin={} because={}", outlet.originId(), why);
  }

  /// One record on its way.
  private record Spread(
      InlineBytes record,
      List<OriginState> origins,
      Set<JournalAppender> landed,
      Set<String> failed) {}

  /// Writes one record to as many origins as are wanted, moving on to others where one fails.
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

  /// As many as are wanted, or as can be had; but never none.
  private Future<?> enough(Spread spread) {
    int landed = spread.landed().size();
    if (landed == 0) {
      return Future.failedFuture(
          KintsugiException.of(FailureCode.UNAVAILABLE, "no origin takes the journal"));
    }
    if (landed < wanted) {
      thin = true;
      LOG.warn("journal on {} of {} origins", landed, wanted);
    }
    return Future.succeededFuture();
  }
}
