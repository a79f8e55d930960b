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

/// Compares the catalog with the origins before it is used, keeps the journal while it is, and
/// brings it back when it is lost.
final class JournalCoordinator {
  private static final Logger LOG = LoggerFactory.getLogger(JournalCoordinator.class);

  /// How long a start waits until everything lies on the origins; it goes on all the same.
  private static final Duration CATCH_UP = Duration.ofSeconds(15);

  private static final Duration EXAMINE_AGAIN = Duration.ofSeconds(1);

  private final RuntimeEnvironment env;
  private final KeyRing keys;
  private final JournalDivergenceDetector stories;
  private final JournalReplicator scribe;
  private final JournalMaintenance upkeep;
  private final ConcurrentWriterDetector neighbours;
  private CatalogConsistencyResult verdict =
      new CatalogConsistencyResult("unexamined", "it has not been looked at yet", null);
  private @Nullable CatalogRebuilder restore;

  /// Origins to which the catalog is still to be held: all who know its latest changes may be among
  /// them.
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

  /// Done when the catalog is in use, or known not to be fit for it.
  Future<?> start() {
    return examine();
  }

  private Future<?> examine() {
    return examine(judged -> judged);
  }

  /// @param appeal what becomes of a verdict in the light of what else is known
  private Future<?> examine(UnaryOperator<CatalogConsistencyResult> appeal) {
    // First: whatever others write from now on, the survey may have missed.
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
          "those who know the latest changes may be among these origins, which were not heard: {}."
              + " Whether the catalog is an older state is judged again when they answer",
          unheard);
    }
    found.refused().forEach(what -> LOG.warn("journal not believed: {}", what));
    if (!judged.isFree()) {
      LOG.error(
          "THE CATALOG IS NOT IN USE, nothing is written or served: code={} {}. Run"
              + " 'bin/kintsugi rebuild-catalog --dry-run' to see what the origins hold.",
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

  /// Takes the catalog into use: origins that waited are taken in, and the journal is brought up to
  /// where the catalog is.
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
              LOG.warn("the journal has not caught up: {}", KintsugiException.from(cause).text()));
          return within(CATCH_UP, caught);
        })
        .onSuccess(_ ->
            LOG.info(
                "journal from={} reached={} copies={} origins={}",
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
                            "origin={} check failed: {}",
                            bearer.origin().id(),
                            KintsugiException.from(cause).text())))
            .toList();
    return checks.isEmpty() ? Future.succeededFuture() : Future.join(checks).otherwiseEmpty();
  }

  /// There may be changes that nobody waits for.
  void hint() {
    if (verdict.isFree()) {
      scribe.reach().onFailure(this::doubt);
    }
  }

  /// The catalog lacks what was written to the journal already: an older state took its place while
  /// it was in use. Whether it was written on since, a new look at the origins tells; that it is
  /// fit, nobody can.
  private void doubt(Throwable cause) {
    var failure = KintsugiException.from(cause);
    if (!verdict.isFree() || !"behind".equals(failure.detail("what"))) {
      LOG.debug("journal waits", cause);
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
          LOG.warn("the catalog is not examined yet: {}", KintsugiException.from(failed).text());
          env.after(EXAMINE_AGAIN, () -> examineAgain(atBest));
        });
  }

  /// Who was silent when the catalog was taken into use may know that it is an older state.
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

  /// Who writes beside us is let be if it is the same story: then both have one database.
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

  /// The catalog is asked afterwards: it knows whatever was on an origin by then.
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
            LOG.info("origins know nothing that the catalog does not; still silent: {}", silent);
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
              cause -> LOG.warn("journal not tended: {}", KintsugiException.from(cause).text()));
      heedNeighbours()
          .onFailure(cause ->
              LOG.warn("not known who else writes here: {}", KintsugiException.from(cause).text()));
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
      throw KintsugiException.of(FailureCode.CONFLICT, "a rebuild is under way", "what", "rebuild");
    }
    if (!request.dryRun()) {
      requireRebuildable(request);
    }
    var begun = new CatalogRebuilder(env, keys, request);
    restore = begun;
    begun
        .run(this::examine)
        .onFailure(
            cause -> LOG.error("rebuild failed: {}", KintsugiException.from(cause).text(), cause));
    return Future.succeededFuture(view());
  }

  private void requireRebuildable(StartRebuild request) {
    switch (verdict.code()) {
      case "lost", "behind", "rebuilding" -> {}
      case "forked" -> {
        if (!request.fromEmpty()) {
          throw KintsugiException.of(
              FailureCode.CONFLICT,
              "the catalog has changes that the origins do not know; they are dropped with"
                  + " --from-empty",
              "what",
              "forked");
        }
      }
      case "free" ->
          throw KintsugiException.of(
              FailureCode.CONFLICT,
              "there is nothing to rebuild: the catalog is in use, and the origins that answer know"
                  + " nothing that it lacks",
              "what",
              "free");
      default ->
          throw KintsugiException.of(
              FailureCode.CONFLICT,
              "the catalog cannot be rebuilt while it is " + verdict.code(),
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
        : "too few journals were found; whether the catalog is current is not known until these answer: "
            + String.join(", ", unheard.stream().sorted().toList());
  }

  private String trouble() {
    var text = "the catalog is not in use (" + verdict.code() + "): " + verdict.reason();
    return List.of("lost", "behind", "rebuilding", "forked").contains(verdict.code())
        ? text + "; run 'bin/kintsugi rebuild-catalog'"
        : text;
  }
}
