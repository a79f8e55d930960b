package io.kintsugi.metadata.journal.write;

import static io.kintsugi.core.diagnostics.InvariantCheck.holds;

import io.kintsugi.common.job.IdlePacer;
import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.catalog.CatalogJournalContract.ChangePage;
import io.kintsugi.contract.catalog.CatalogJournalContract.GetJournalState;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadChanges;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.diagnostics.InvariantCheck.ThreadConfinement;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.JournalRecord;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.metadata.journal.JournalBodyCodec;
import io.kintsugi.metadata.journal.JournalCipher;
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
  private static final int MAX_CHANGES_PER_RECORD = 5_000;
  private static final int MAX_RECORD_BYTES = 2 * 1024 * 1024;
  private static final Duration RETRY_DELAY = Duration.ofSeconds(1);

  private static final Duration ACTIVITY_REPORT_INTERVAL = Duration.ofMillis(100);

  /// A change of this size is encoded in less time than a hop to another thread takes.
  private static final int INLINE_BYTES = 4096;

  /// After a failure, an origin is chosen last for this long.
  private static final Duration FAILURE_PENALTY = Duration.ofSeconds(30);

  /// The least time between appends that no caller waits for, if a replica bills its requests.
  private static final Duration BILLED_APPEND_INTERVAL = Duration.ofSeconds(10);

  private final ThreadConfinement confinement = new ThreadConfinement();
  private final RuntimeEnvironment env;
  private final KeyRing keys;
  private final long instanceId;
  private final Map<String, Instant> penalizedUntil = new HashMap<>();
  private final JournalClassPreference classPreference = new JournalClassPreference();
  private @Nullable String preferredClass;
  private List<JournalAppender> appenders = new ArrayList<>();
  private List<Promise<Long>> nextRoundWaiters = new ArrayList<>();
  private List<Promise<Long>> currentRoundWaiters = new ArrayList<>();
  private Promise<Void> recopy = Promise.promise();
  private Set<String> recopySkippedOrigins = Set.of();
  private String cluster = "";
  private int maxParity;
  private int targetCopies = 1;
  private long durableSeq;

  /// The last change whose copies are known to be spread over nodes. If earlier ones are not, their
  /// loss leaves a gap that a rebuild notices.
  private long spreadSeq;

  /// Whether the next round also writes the change `durableSeq` again.
  private boolean repeatLastChange;

  /// The origins that took the last record, sorted. Empty if none was written since the seal.
  private List<String> writers = List.of();

  private long recopiedSeq;
  private long recopyTargetSeq;
  private long writtenBytes;
  private long writtenFiles;
  private long fileCounter;

  /// The key generation of new files. It changes only between rounds, before a record is encoded.
  private int generation;

  /// The change after `durableSeq`, if the only caller of the round that is starting has passed it.
  private @Nullable Change handedOver;

  private Instant activityReportedUntil = Instant.MIN;
  private Instant gatherUntil = Instant.MIN;
  private boolean open;
  private boolean busy;
  private boolean retrying;
  private boolean underReplicated;
  private @Nullable String warning;

  public JournalReplicator(RuntimeEnvironment env, KeyRing keys) {
    this.env = env;
    this.keys = keys;
    generation = keys.generations().active();
    instanceId = env.random().nextLong();
  }

  /// Starts after the durable change `from`. Completes when replication has caught up.
  public Future<Long> start(String clusterId, long from, int parity, int copies) {
    cluster = clusterId;
    durableSeq = from;
    spreadSeq = 0;
    seal();
    recopyTargetSeq = 0;
    maxParity = parity;
    targetCopies = copies;
    open = true;
    return sync();
  }

  /// Stops after the current round.
  public void pause() {
    assert confinement.holds();
    open = false;
    abortRecopy(stopped());
  }

  private static KintsugiException stopped() {
    return KintsugiException.unavailable("Cannot sync the journal: replication is stopped");
  }

  boolean isOpen() {
    return open;
  }

  /// Returns whether changes that no caller waits for should be left to a later round.
  public boolean isGathering() {
    return env.monotonicNow().isBefore(gatherUntil);
  }

  public long instanceId() {
    return instanceId;
  }

  int generation() {
    return generation;
  }

  String clusterId() {
    return cluster;
  }

  List<String> writers() {
    return writers;
  }

  /// Returns the storage class that should hold the copies, or null for any.
  @Nullable String preferredClass() {
    return preferredClass;
  }

  /// Makes the next record count as a change of [#writers], wherever it is written.
  public void seal() {
    writers = List.of();
  }

  public long durableSeq() {
    return durableSeq;
  }

  public int targetCopies() {
    return targetCopies;
  }

  public List<JournalAppender> appenders() {
    return appenders;
  }

  public @Nullable String warning() {
    return warning;
  }

  /// Returns the bytes appended since the last snapshot.
  long writtenBytes() {
    return writtenBytes;
  }

  /// Returns the number of change files since the last snapshot, in all copies.
  long writtenFiles() {
    return writtenFiles;
  }

  void setWritten(long bytes, long files) {
    writtenFiles = files;
    writtenBytes = bytes;
  }

  /// Returns whether some changes may have too few copies.
  boolean isUnderReplicated() {
    return underReplicated;
  }

  public void markUnderReplicated() {
    underReplicated = true;
  }

  void clearUnderReplicated() {
    underReplicated = false;
  }

  /// Copies a range of changes to the current replicas again, one page per round so that new
  /// changes are not delayed. Only one call may be in progress.
  ///
  /// @param completeOrigins origins that already hold the range, and are skipped
  Future<Void> recopy(long afterSeq, long upToSeq, Set<String> completeOrigins) {
    if (!open) {
      return Future.failedFuture(stopped());
    }
    if (afterSeq >= upToSeq) {
      return Future.succeededFuture();
    }
    assert holds(!isRecopying(), "one range is copied again at a time");
    LOG.info("Re-replicating journal fromSeq={} toSeq={}", afterSeq + 1, upToSeq);
    recopy = Promise.promise();
    recopySkippedOrigins = completeOrigins;
    recopiedSeq = afterSeq;
    recopyTargetSeq = upToSeq;
    startRoundIfIdle();
    return recopy.future();
  }

  private void abortRecopy(Throwable cause) {
    recopyTargetSeq = 0;
    recopy.tryFail(cause);
  }

  private boolean isRecopying() {
    return recopiedSeq < recopyTargetSeq;
  }

  private JournalFileName newChangeFile() {
    writtenFiles++;
    return newFile(false);
  }

  JournalFileName newFile(boolean snapshot) {
    return new JournalFileName(
        instanceId,
        WriteId.firstCounter(generation) | WriteId.FORMAT_5_BIT | ++fileCounter,
        snapshot);
  }

  /// Completes when every change committed so far is durable on the replicas.
  public Future<Long> sync() {
    return sync(null);
  }

  /// Like [#sync()]. A caller that passes a committed change waits only for it and earlier ones.
  public Future<Long> sync(@Nullable Change committed) {
    if (!open) {
      return Future.failedFuture(stopped());
    }
    // Other callers and a running round need the catalog's view.
    if (committed != null
        && committed.seq() == durableSeq + 1
        && !busy
        && nextRoundWaiters.isEmpty()
        && !repeatLastChange) {
      handedOver = committed;
    }
    Promise<Long> promise = Promise.promise();
    nextRoundWaiters.add(promise);
    startRoundIfIdle();
    return promise.future();
  }

  /// Like [#sync()], but fails if the loss of one node could take the changes with it unnoticed.
  /// See [JournalPlacementPolicy#requiresTwoNodes].
  public Future<Long> syncAcrossNodes() {
    return sync().compose(this::requireSpread);
  }

  /// Does the second half of [#syncAcrossNodes] for the durable changes up to `seq`.
  public Future<Long> requireSpread(long seq) {
    return spreadSeq >= seq ? Future.succeededFuture(seq) : spread(seq);
  }

  private Future<Long> spread(long seq) {
    var tooFewNodes =
        KintsugiException.unavailable(
            "Cannot write the journal to two nodes. Start another node, or remove those that are"
                + " lost.");
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .compose(list -> {
          if (!JournalPlacementPolicy.requiresTwoNodes(list.origins())) {
            return Future.succeededFuture(seq);
          }
          var usable = list.origins().stream().filter(JournalPlacementPolicy::isUsable).toList();
          if (PoolTopology.countNodes(usable) < 2) {
            throw tooFewNodes;
          }
          // The only other usable node may be one that failed recently.
          penalizedUntil.clear();
          repeatLastChange = true;
          return sync()
              .compose(_ ->
                  spreadSeq >= seq
                      ? Future.succeededFuture(seq)
                      : Future.failedFuture(tooFewNodes));
        });
  }

  void startRoundIfIdle() {
    assert confinement.holds();
    if (busy || !open || (nextRoundWaiters.isEmpty() && !isRecopying())) {
      return;
    }
    assert holds(currentRoundWaiters.isEmpty(), "one round runs at a time");
    busy = true;
    int active = keys.generations().active();
    if (active != generation) {
      generation = active;
      appenders.forEach(JournalAppender::startNewFile);
    }
    currentRoundWaiters = nextRoundWaiters;
    nextRoundWaiters = new ArrayList<>();
    SequentialFutures.repeat(this::replicatePage)
        .onComplete(result -> {
          var waiters = currentRoundWaiters;
          currentRoundWaiters = new ArrayList<>();
          if (result.succeeded()) {
            warning = underReplicationWarning();
            waiters.forEach(promise -> promise.complete(durableSeq));
          } else {
            var failure = KintsugiException.from(result.cause());
            warning = failure.text();
            LOG.warn(
                "Journal replication failed durableSeq={} error={}", durableSeq, failure.text());
            waiters.forEach(promise -> promise.fail(failure));
            scheduleRetry();
          }
          recopyNextPage()
              .onComplete(_ -> {
                busy = false;
                startRoundIfIdle();
              });
        });
  }

  private Future<Void> recopyNextPage() {
    if (!isRecopying()) {
      return Future.succeededFuture();
    }
    return readChanges(recopiedSeq)
        .compose(changes -> writeChanges(changes.changes(), recopySkippedOrigins))
        .onSuccess(last -> {
          // A start looks for the last change at the end of the files.
          recopyTargetSeq = isRecopying() ? durableSeq : 0;
          recopiedSeq = last;
          if (!isRecopying()) {
            recopy.tryComplete();
          }
        })
        .onFailure(this::abortRecopy)
        .mapEmpty();
  }

  private @Nullable String underReplicationWarning() {
    return appenders.isEmpty() || appenders.size() >= targetCopies
        ? null
        : "the journal is written to " + appenders.size() + " origins instead of " + targetCopies;
  }

  private void scheduleRetry() {
    if (!retrying) {
      retrying = true;
      env.after(
          RETRY_DELAY,
          () -> {
            retrying = false;
            if (open) {
              // The waiters have already been failed; this retry has no caller.
              sync().onFailure(cause -> LOG.debug("Journal retry failed", cause));
            }
          });
    }
  }

  /// Returns whether more changes are waiting.
  private Future<Boolean> replicatePage() {
    boolean repeating = repeatLastChange && spreadSeq < durableSeq;
    repeatLastChange = false;
    var page =
        handedOver == null
            ? readChanges(repeating ? durableSeq - 1 : durableSeq)
            : Future.succeededFuture(new ChangePage(List.of(handedOver), false));
    handedOver = null;
    return page.compose(changes -> {
      if (changes.changes().isEmpty()) {
        // A change that has left the change log is in a replicated snapshot.
        spreadSeq = repeating ? durableSeq : spreadSeq;
        return Future.succeededFuture(false);
      }
      return writeChanges(changes.changes(), Set.of())
          .map(last -> {
            assert holds(last >= durableSeq, "durableSeq never falls between starts");
            durableSeq = last;
            reportActivity();
            return changes.more();
          });
    });
  }

  private void reportActivity() {
    var now = env.monotonicNow();
    if (now.isAfter(activityReportedUntil)) {
      activityReportedUntil = now.plus(ACTIVITY_REPORT_INTERVAL);
      IdlePacer.reportActivity(env);
    }
  }

  Future<ChangePage> readChanges(long after) {
    return env.bus()
        .request(
            CatalogJournalContract.READ_CHANGES,
            new ReadChanges(after, MAX_CHANGES_PER_RECORD, MAX_RECORD_BYTES));
  }

  /// Returns the last sequence number once the changes are durable.
  private Future<Long> writeChanges(List<Change> changes, Set<String> skipped) {
    boolean small = changes.size() == 1 && changes.getFirst().bodyJson().length() <= INLINE_BYTES;
    return refreshParity(changes)
        .compose(_ ->
            small
                ? Future.succeededFuture(encodeRecord(changes))
                : env.compute(() -> encodeRecord(changes)))
        .compose(record -> replicate(record, skipped))
        .map(spread -> {
          long last = changes.getLast().seq();
          spreadSeq = spread ? Math.max(spreadSeq, last) : spreadSeq;
          return last;
        });
  }

  InlineBytes encodeRecord(List<Change> changes) {
    return InlineBytes.of(
        new JournalRecord(
                JournalRecord.Kind.CHANGES,
                instanceId,
                changes.getFirst().seq(),
                changes.getLast().seq(),
                changes.size(),
                JournalBodyCodec.encodeChanges(
                    cluster, new JournalCipher(keys, cluster).encryptChanges(changes)))
            .encode(keys.current()));
  }

  /// The journal must survive as many failures as the most redundant bucket or storage class.
  private Future<?> refreshParity(List<Change> changes) {
    boolean bucketsChanged = changes.stream().anyMatch(JournalReplicator::mayChangeParity);
    return bucketsChanged
        ? env.bus()
            .request(CatalogJournalContract.GET_JOURNAL_STATE, new GetJournalState())
            .onSuccess(state -> maxParity = Math.max(maxParity, state.maxParity()))
        : Future.succeededFuture();
  }

  private static boolean mayChangeParity(Change change) {
    var kind = ChangeKind.of(change.kind());
    return kind.isBucketChange()
        || (kind == ChangeKind.ROW_CHANGED && change.bodyJson().contains("\"storage_class\""));
  }

  /// Returns whether the copies are spread over nodes.
  private Future<Boolean> replicate(InlineBytes record, Set<String> skipped) {
    CrashPoint.JOURNAL_PENDING.hit();
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .compose(list -> {
          updateTargetCopies(list.origins());
          dropUnusableAppenders(list.origins());
          var write =
              new ReplicatedWrite(
                  record, list.origins(), skipped, new HashSet<>(), new HashSet<>());
          return replicate(write)
              .map(_ -> {
                writers =
                    write.succeeded().stream().map(JournalAppender::originId).sorted().toList();
                if (list.origins().stream()
                    .anyMatch(origin -> origin.billsRequests() && writers.contains(origin.id()))) {
                  gatherUntil = env.monotonicNow().plus(BILLED_APPEND_INTERVAL);
                }
                return JournalPlacementPolicy.isSpread(writers, list.origins());
              });
        });
  }

  void updateTargetCopies(List<OriginState> origins) {
    int before = targetCopies;
    targetCopies = JournalPlacementPolicy.targetCopies(maxParity, origins);
    // Additional replicas lack the earlier changes.
    underReplicated |= targetCopies > before;
    preferredClass = classPreference.choose(origins, targetCopies);
  }

  private void dropUnusableAppenders(List<OriginState> origins) {
    var now = env.monotonicNow();
    penalizedUntil.values().removeIf(until -> until.isBefore(now));
    var kept = new ArrayList<JournalAppender>();
    for (var appender : appenders) {
      boolean usable =
          origins.stream()
              .anyMatch(origin ->
                  origin.id().equals(appender.originId())
                      && JournalPlacementPolicy.isUsable(origin)
                      && appender.incarnation().equals(origin.incarnation()));
      if (usable) {
        kept.add(appender);
      } else {
        onAppenderLost(appender, "origin is not writable");
      }
    }
    var holders = kept.stream().map(JournalAppender::originId).toList();
    var available =
        origins.stream().filter(origin -> !penalizedUntil.containsKey(origin.id())).toList();
    if (JournalPlacementPolicy.isConcentrated(holders, available)) {
      underReplicated = true;
      var moved = kept.removeLast().originId();
      LOG.info("Journal replica moves to another failure domain from={}", moved);
    } else {
      var remote = JournalPlacementPolicy.findReplaceableRemote(holders, available);
      if (kept.removeIf(appender -> appender.originId().equals(remote))) {
        LOG.info("Journal replica moves to a local origin from={}", remote);
      } else if (preferredClass != null) {
        var outside = JournalPlacementPolicy.findOutsideClass(holders, available, preferredClass);
        if (kept.removeIf(appender -> appender.originId().equals(outside))) {
          LOG.info(
              "Journal replica moves to another storage class from={} class={}",
              outside,
              preferredClass);
        }
      }
    }
    appenders = kept;
  }

  private void onAppenderLost(JournalAppender appender, String reason) {
    underReplicated = true;
    LOG.warn("Journal replica dropped origin={} reason={}", appender.originId(), reason);
  }

  private record ReplicatedWrite(
      InlineBytes record,
      List<OriginState> origins,
      Set<String> skipped,
      Set<JournalAppender> succeeded,
      Set<String> failed) {}

  /// Appends a record to the target number of origins, replacing any that fail.
  private Future<?> replicate(ReplicatedWrite write) {
    assert confinement.holds();
    var currentOrigins = appenders.stream().map(JournalAppender::originId).toList();
    int missing = targetCopies - appenders.size();
    JournalPlacementPolicy.choose(
            write.origins(),
            currentOrigins,
            write.failed(),
            penalizedUntil.keySet(),
            missing,
            preferredClass)
        .forEach(origin -> appenders.add(new JournalAppender(env, origin, this::newChangeFile)));
    assert holds(busy, "records are written only during a round");
    assert holds(
        appenders.stream().map(JournalAppender::originId).distinct().count() == appenders.size(),
        "an origin counts as one replica");
    appenders.stream()
        .filter(appender -> write.skipped().contains(appender.originId()))
        .forEach(write.succeeded()::add);
    var targets =
        appenders.stream().filter(appender -> !write.succeeded().contains(appender)).toList();
    if (targets.isEmpty()) {
      return checkCopyCount(write);
    }
    long startNanos = env.nanos();
    var appends =
        targets.stream()
            .map(appender ->
                appender
                    .append(write.record())
                    .onSuccess(write.succeeded()::add)
                    .onSuccess(_ ->
                        classPreference.recordAppend(appender.originId(), env.nanos() - startNanos))
                    .onFailure(
                        cause -> onAppendFailed(write, appender, KintsugiException.from(cause))))
            .toList();
    return Future.join(appends)
        .transform(_ -> {
          writtenBytes += write.record().sizeBytes();
          if (!write.succeeded().isEmpty()) {
            targets.stream()
                .filter(appender -> !write.succeeded().contains(appender))
                .forEach(JournalAppender::reportLag);
          }
          return replicate(write);
        });
  }

  private void onAppendFailed(
      ReplicatedWrite write, JournalAppender appender, KintsugiException failure) {
    appenders.remove(appender);
    write.failed().add(appender.originId());
    penalizedUntil.put(appender.originId(), env.monotonicNow().plus(FAILURE_PENALTY));
    onAppenderLost(appender, failure.text());
  }

  /// Accepts fewer copies than the target, but at least one.
  private Future<?> checkCopyCount(ReplicatedWrite write) {
    int succeeded = write.succeeded().size();
    if (succeeded == 0) {
      return Future.failedFuture(
          KintsugiException.unavailable(
              "Cannot write the journal to any origin. Check origin health and free space."));
    }
    if (succeeded < targetCopies) {
      underReplicated = true;
      LOG.warn("Journal is under-replicated copies={} target={}", succeeded, targetCopies);
    }
    return Future.succeededFuture();
  }
}
