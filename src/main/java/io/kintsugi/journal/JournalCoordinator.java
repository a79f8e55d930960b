package io.kintsugi.journal;

import io.kintsugi.contract.JournalContract.GetJournal;
import io.kintsugi.contract.JournalContract.JournalView;
import io.kintsugi.contract.JournalContract.Reach;
import io.kintsugi.contract.JournalContract.Reached;
import io.kintsugi.contract.JournalContract.StartRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.GetJournalState;
import io.kintsugi.contract.catalog.CatalogJournalContract.JournalState;
import io.kintsugi.contract.catalog.CatalogJournalContract.SetGuard;
import io.kintsugi.contract.model.SubsystemStatus;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.CheckOrigin;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.format.KeyRing;
import io.kintsugi.journal.recovery.CatalogConsistencyResult;
import io.kintsugi.journal.recovery.CatalogRebuilder;
import io.kintsugi.journal.recovery.JournalCoverage;
import io.kintsugi.journal.recovery.JournalDivergenceDetector;
import io.kintsugi.journal.recovery.JournalInventory;
import io.kintsugi.journal.recovery.JournalInventoryLoader;
import io.kintsugi.journal.write.ConcurrentWriterDetector;
import io.kintsugi.journal.write.JournalAppender;
import io.kintsugi.journal.write.JournalMaintenance;
import io.kintsugi.journal.write.JournalReplicaTracker;
import io.kintsugi.journal.write.JournalReplicator;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Controls the journal's life cycle: compares the catalog with the origins' journals at startup,
/// replicates changes while the two are consistent, and starts rebuilds.
///
/// A catalog that is empty, outdated or diverged is fenced: nothing is served or written until an
/// operator rebuilds it.
final class JournalCoordinator {
  private static final Logger LOG = LoggerFactory.getLogger(JournalCoordinator.class);

  /// Startup continues after this time even if replication has not caught up.
  private static final Duration CATCH_UP = Duration.ofSeconds(15);

  private static final Duration EXAMINE_AGAIN = Duration.ofSeconds(1);

  private final RuntimeEnvironment env;
  private final KeyRing keys;
  private final JournalDivergenceDetector stories;
  private final JournalReplicator scribe;
  private final JournalMaintenance upkeep;
  private final ConcurrentWriterDetector neighbours;
  private CatalogConsistencyResult verdict =
      new CatalogConsistencyResult("unexamined", "the consistency check has not run yet", null);
  private @Nullable CatalogRebuilder restore;

  /// Origins whose journals could not be read and that may hold all copies of the latest changes.
  private Set<String> unheard = Set.of();

  private boolean judging;

  JournalCoordinator(RuntimeEnvironment env, KeyRing keys, long snapshotBytes) {
    this.env = env;
    this.keys = keys;
    stories = new JournalDivergenceDetector(env, keys);
    scribe = new JournalReplicator(env, keys.current());
    upkeep = new JournalMaintenance(env, keys, scribe, snapshotBytes);
    neighbours = new ConcurrentWriterDetector(env, scribe.life());
  }

  /// Completes when the catalog is in service or has been fenced.
  Future<?> start() {
    return examine();
  }

  private Future<?> examine() {
    return examine(judged -> judged);
  }

  private Future<?> examine(UnaryOperator<CatalogConsistencyResult> appeal) {
    // Record the file sizes first, so that writes the inventory misses are detected later.
    var look = neighbours.look();
    var survey = new JournalInventoryLoader(env, keys, false).run();
    var state = env.bus().request(CatalogJournalContract.GET_JOURNAL_STATE, new GetJournalState());
    return Future.all(survey, state, look)
        .compose(_ ->
            stories
                .words(state.result(), survey.result())
                .compose(words -> {
                  var judged = CatalogConsistencyResult.of(state.result(), survey.result(), words);
                  return decide(state.result(), survey.result(), appeal.apply(judged));
                }));
  }

  private Future<?> decide(
      JournalState catalog, JournalInventory found, CatalogConsistencyResult judged) {
    verdict = judged;
    unheard = judged.isFree() && catalog.seq() > 0 ? unheard(catalog, found) : Set.of();
    if (!unheard.isEmpty()) {
      LOG.warn(
          "Cannot confirm that the catalog is current until more origins respond origins={}",
          unheard);
    }
    found.refused().forEach(what -> LOG.warn("Journal data rejected detail={}", what));
    if (!judged.isFree()) {
      LOG.error(
          "CATALOG FENCED, nothing is written or served code={} reason={}. Run 'bin/kintsugi rebuild-catalog --dry-run' to see what the origins hold.",
          judged.code(),
          judged.reason());
    }
    return setGuard(judged)
        .compose(_ -> judged.isFree() ? take(catalog, found) : Future.succeededFuture());
  }

  private static Set<String> unheard(JournalState catalog, JournalInventory found) {
    var origins = found.bearers().stream().map(JournalInventory.Bearer::origin).toList();
    return found.unheard(
        catalog.clusterId(), JournalReplicaTracker.wanted(catalog.parityMax(), origins));
  }

  Future<?> setGuard(CatalogConsistencyResult judged) {
    verdict = judged;
    return env.bus()
        .request(
            CatalogJournalContract.SET_GUARD,
            new SetGuard(judged.code(), judged.reason(), judged.clusterId()));
  }

  /// Rechecks the origins that were waiting for the catalog and replicates its outstanding changes.
  Future<?> take(JournalState catalog, JournalInventory found) {
    long floor = catalog.firstKept() - 1;
    var origins = found.bearers().stream().map(JournalInventory.Bearer::origin).toList();
    int copies = JournalReplicaTracker.wanted(catalog.parityMax(), origins);
    long from = JournalCoverage.reached(floor, found.of(catalog.clusterId()), copies);
    upkeep.count(found.of(catalog.clusterId()));
    return checkOrigins(found)
        .compose(_ -> {
          var caught = scribe.begin(catalog.clusterId(), from, catalog.parityMax(), copies);
          if (floor > JournalCoverage.snapshot(found.of(catalog.clusterId()), copies)) {
            scribe.noteThin();
          }
          caught.onFailure(cause ->
              LOG.warn("Journal catch-up failed error={}", KintsugiException.from(cause).text()));
          return within(CATCH_UP, caught);
        })
        .onSuccess(_ ->
            LOG.info(
                "Journal replication started fromSeq={} durableSeq={} copies={} origins={}",
                from,
                scribe.reachedSeq(),
                scribe.wanted(),
                scribe.outlets().stream().map(JournalAppender::originId).toList()));
  }

  private Future<?> within(Duration limit, Future<?> work) {
    var promise = Promise.<Void>promise();
    var timer = env.after(limit, promise::tryComplete);
    work.onComplete(_ -> {
      timer.cancel();
      promise.tryComplete();
    });
    return promise.future();
  }

  Future<?> checkOrigins(JournalInventory found) {
    var checks =
        found.bearers().stream()
            .map(bearer ->
                env.bus()
                    .request(OriginContract.CHECK_ORIGIN, new CheckOrigin(bearer.origin().id()))
                    .onFailure(cause ->
                        LOG.warn(
                            "Origin check failed origin={} error={}",
                            bearer.origin().id(),
                            KintsugiException.from(cause).text())))
            .toList();
    return checks.isEmpty() ? Future.succeededFuture() : Future.join(checks).otherwiseEmpty();
  }

  /// Replicates changes for which no caller requests a sync.
  void hint() {
    if (verdict.isFree()) {
      scribe.reach().onFailure(this::doubt);
    }
  }

  /// Fences the catalog if it lacks changes that were already journaled, which means that it was
  /// rolled back while in use. The recheck only determines whether it has also diverged.
  private void doubt(Throwable cause) {
    var failure = KintsugiException.from(cause);
    if (!verdict.isFree() || !"behind".equals(failure.detail("what"))) {
      LOG.debug("Journal sync failed", cause);
      return;
    }
    scribe.pause();
    var behind = new CatalogConsistencyResult("behind", failure.text(), null);
    verdict = new CatalogConsistencyResult("unexamined", failure.text(), null);
    setGuard(verdict).onComplete(_ -> examineAgain(behind));
  }

  private void examineAgain(CatalogConsistencyResult atBest) {
    examine(judged -> judged.isFree() ? atBest : judged)
        .onFailure(failed -> {
          LOG.warn("Catalog consistency check failed, retrying error={}", KintsugiException.from(failed).text());
          env.after(EXAMINE_AGAIN, () -> examineAgain(atBest));
        });
  }

  /// An origin that was down at startup may reveal that the catalog is outdated.
  private Future<Void> judgeAgain() {
    if (unheard.isEmpty() || judging) {
      return Future.<Void>succeededFuture();
    }
    judging = true;
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .compose(list ->
            list.origins().stream().anyMatch(this::mayBeHeard)
                ? new JournalInventoryLoader(env, keys, false).run().compose(this::judgeAgain)
                : Future.<Void>succeededFuture())
        .onComplete(_ -> judging = false);
  }

  /// Another writer with the same history shares this database and is accepted.
  private Future<?> heedNeighbours() {
    return neighbours
        .look()
        .compose(origins ->
            origins.isEmpty()
                ? Future.succeededFuture()
                : new JournalInventoryLoader(env, keys, false)
                    .run()
                    .compose(all -> heed(all.without(scribe.life()).of(origins))));
  }

  private Future<?> heed(JournalInventory found) {
    return env.bus()
        .request(CatalogJournalContract.GET_JOURNAL_STATE, new GetJournalState())
        .compose(catalog ->
            stories
                .words(catalog, found)
                .compose(words -> {
                  var judged = CatalogConsistencyResult.of(catalog, found, words);
                  if (judged.isFree() || !verdict.isFree()) {
                    neighbours.heeded(found.heard());
                    return Future.succeededFuture();
                  }
                  scribe.pause();
                  return decide(catalog, found, judged.besideAnother());
                }));
  }

  private boolean mayBeHeard(OriginState origin) {
    return unheard.contains(origin.id()) && origin.marker().equals("ours");
  }

  /// Reads the catalog state after the inventory, so that it includes every inventoried change.
  private Future<Void> judgeAgain(JournalInventory survey) {
    return env.bus()
        .request(CatalogJournalContract.GET_JOURNAL_STATE, new GetJournalState())
        .compose(catalog -> judgeAgain(catalog, survey.without(scribe.life())));
  }

  private Future<Void> judgeAgain(JournalState catalog, JournalInventory found) {
    var heard = found.of(unheard);
    var silent = new TreeSet<>(unheard(catalog, found));
    silent.retainAll(unheard);
    if (heard.lastSeq(catalog.clusterId()) == 0) {
      unheard = silent;
      return Future.<Void>succeededFuture();
    }
    return stories
        .words(catalog, heard)
        .compose(words -> {
          var again = CatalogConsistencyResult.of(catalog, heard, words);
          if (!verdict.isFree()) {
            return Future.<Void>succeededFuture();
          }
          if (again.isFree()) {
            unheard = silent;
            LOG.info("Catalog is consistent with the origins that returned uncheckedOrigins={}", silent);
            return Future.<Void>succeededFuture();
          }
          scribe.pause();
          return decide(catalog, heard, again).<Void>mapEmpty();
        });
  }

  void tend() {
    if (verdict.isFree()) {
      judgeAgain()
          .compose(_ -> verdict.isFree() ? upkeep.tend() : Future.succeededFuture())
          .onFailure(
              cause -> LOG.warn("Journal maintenance failed error={}", KintsugiException.from(cause).text()));
      heedNeighbours()
          .onFailure(cause ->
              LOG.warn("Concurrent writer check failed error={}", KintsugiException.from(cause).text()));
    }
  }

  Future<Reached> reach(Reach request) {
    return scribe.reach().map(Reached::new);
  }

  void stop() {
    scribe.pause();
  }

  Future<JournalView> view(GetJournal request) {
    return Future.succeededFuture(view());
  }

  private JournalView view() {
    var running = restore;
    return new JournalView(
        verdict.code(),
        verdict.reason(),
        scribe.reachedSeq(),
        scribe.wanted(),
        scribe.outlets().stream().map(JournalAppender::originId).toList(),
        scribe.warning(),
        running == null ? null : running.view());
  }

  Future<JournalView> rebuild(StartRebuild request) {
    var running = restore;
    if (running != null && !running.hasEnded()) {
      throw KintsugiException.of(FailureCode.CONFLICT, "A catalog rebuild is already running", "what", "rebuild");
    }
    if (!request.dryRun()) {
      requireRebuildable(request);
    }
    var begun = new CatalogRebuilder(env, keys, request);
    restore = begun;
    begun
        .run(this::examine)
        .onFailure(
            cause -> LOG.error("Catalog rebuild failed error={}", KintsugiException.from(cause).text(), cause));
    return Future.succeededFuture(view());
  }

  private void requireRebuildable(StartRebuild request) {
    switch (verdict.code()) {
      case "lost", "behind", "rebuilding" -> {}
      case "forked" -> {
        if (!request.fromEmpty()) {
          throw KintsugiException.of(
              FailureCode.CONFLICT,
              "Cannot rebuild: the catalog has changes that are not in the journal. Use --from-empty to discard them.",
              "what",
              "forked");
        }
      }
      case "free" ->
          throw KintsugiException.of(
              FailureCode.CONFLICT,
              "There is nothing to rebuild: the catalog is in use and has every change found on the reachable origins",
              "what",
              "free");
      default ->
          throw KintsugiException.of(
              FailureCode.CONFLICT,
              "Cannot rebuild the catalog in state " + verdict.code(),
              "what",
              verdict.code());
    }
  }

  Future<SubsystemStatus> status(SubsystemStatus.Ask request) {
    var trouble = verdict.isFree() ? warning() : trouble();
    return Future.succeededFuture(
        new SubsystemStatus(
            "journal", verdict.isFree() ? "Running" : "Failed", env.clock().instant(), trouble));
  }

  private @Nullable String warning() {
    return unheard.isEmpty()
        ? scribe.warning()
        : "cannot confirm that the catalog is current until these origins respond: " + String.join(", ", unheard.stream().sorted().toList());
  }

  private String trouble() {
    var text = "the catalog is fenced (" + verdict.code() + "): " + verdict.reason();
    return List.of("lost", "behind", "rebuilding", "forked").contains(verdict.code())
        ? text + "; run 'bin/kintsugi rebuild-catalog'"
        : text;
  }
}
