package io.kintsugi.storage.tree.maintenance;

import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.model.task.TaskState;
import io.kintsugi.contract.model.task.TaskSummary;
import io.kintsugi.contract.tree.CatalogTreeVerificationContract;
import io.kintsugi.contract.tree.CatalogTreeVerificationContract.LoadVerifications;
import io.kintsugi.contract.tree.CatalogTreeVerificationContract.SaveVerification;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.contract.tree.TreeMaintenanceContract.ReplicaCensus;
import io.kintsugi.contract.tree.TreeMaintenanceContract.SourceProgress;
import io.kintsugi.contract.tree.TreeMaintenanceContract.Verification;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.storage.tree.lookup.FileLocator;
import io.kintsugi.storage.tree.lookup.FileMetadataLoader;
import io.kintsugi.storage.tree.registry.FileOriginStateCache;
import io.kintsugi.storage.tree.registry.TreeRegistry;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs scheduled and on-demand verification of trees, with one [SourceVerificationTask] per
/// source. Progress is checkpointed in the catalog under a lease, so a run resumes after a restart
/// and only one node verifies a tree at a time.
public final class TreeVerifier {
  private static final Logger LOG = LoggerFactory.getLogger(TreeVerifier.class);

  private static final Duration RETRY_DELAY = Duration.ofSeconds(30);

  private static final Duration CHECKPOINT_INTERVAL = Duration.ofSeconds(10);
  private static final Duration RELOAD_INTERVAL = Duration.ofMinutes(1);
  private static final long LEASE_MILLIS = 60_000;

  /// @param lastCensus that of the previous run, which stands until this one has taken its own
  private record Run(
      Tree tree,
      Instant started,
      List<SourceVerificationTask> tasks,
      @Nullable ReplicaCensus lastCensus) {
    Verification progress(@Nullable Instant ended) {
      return progress(ended, lastCensus);
    }

    Verification progress(@Nullable Instant ended, @Nullable ReplicaCensus census) {
      return new Verification(
          tree.name(),
          started,
          ended,
          tasks.stream().map(SourceVerificationTask::progress).toList(),
          census);
    }

    boolean isEnded() {
      return tasks.stream().allMatch(SourceVerificationTask::isEnded);
    }

    TaskSummary summary() {
      boolean waiting =
          !isEnded()
              && tasks.stream().allMatch(task -> task.isEnded() || task.isWaitingForOrigin());
      long files = tasks.stream().mapToLong(task -> task.progress().files()).sum();
      return TaskSummary.of(
              TaskKind.TREE_VERIFICATION,
              tree.name(),
              waiting ? TaskState.WAITING : TaskState.RUNNING,
              waiting ? "an origin is unreachable" : null)
          .withProgress(new TaskSummary.Progress(files, null, "files", null));
    }

    void stop() {
      tasks.forEach(SourceVerificationTask::stop);
    }
  }

  private final RuntimeEnvironment env;
  private final TreeRegistry registry;
  private final FileOriginStateCache origins;
  private final ReplicaVerifier replicaVerifier;
  private final FileMetadataLoader metadataLoader;
  private final FileLocator locator;
  private final Map<String, Run> runs = new HashMap<>();
  private final Set<Run> takingCensus = new HashSet<>();
  private Map<String, Verification> latestByTree = new HashMap<>();
  private @Nullable String checkpointError;
  private boolean loaded;

  public TreeVerifier(
      RuntimeEnvironment env,
      TreeRegistry registry,
      FileOriginStateCache origins,
      ReplicaVerifier replicaVerifier,
      FileMetadataLoader metadataLoader,
      FileLocator locator) {
    this.locator = locator;
    this.env = env;
    this.registry = registry;
    this.origins = origins;
    this.replicaVerifier = replicaVerifier;
    this.metadataLoader = metadataLoader;
  }

  public void start(long tickMillis) {
    load();
    env.every(RELOAD_INTERVAL, this::load);
    new PeriodicJob(env, TaskKind.TREE_VERIFICATION, this::tick)
        .every(Duration.ofMillis(tickMillis))
        .withParts(() -> runs.values().stream().map(Run::summary).toList())
        .start();
    env.every(CHECKPOINT_INTERVAL, () -> runs.values().forEach(this::checkpoint));
  }

  private Future<Void> load() {
    return env.bus()
        .request(CatalogTreeVerificationContract.LOAD_VERIFICATIONS, new LoadVerifications())
        .map(found -> {
          var latest = new HashMap<String, Verification>();
          found
              .verifications()
              .forEach(verification -> latest.put(verification.bucket(), verification));
          latestByTree = latest;
          loaded = true;
          return (Void) null;
        })
        .onFailure(cause ->
            LOG.debug(
                "Failed to load verification progress: error={}",
                KintsugiException.from(cause).text()));
  }

  private @Nullable Verification lastVerification(Tree tree) {
    var last = latestByTree.get(tree.name());
    return last != null && VerificationSchedule.belongsTo(tree, last, env.clock().instant())
        ? last
        : null;
  }

  /// Starts and resumes runs. Fails while one of them is failing.
  private Future<Void> tick() {
    var currentTrees = new HashMap<String, Tree>();
    registry.cachedTrees().forEach(tree -> currentTrees.put(tree.name(), tree));
    for (var run : List.copyOf(runs.values())) {
      var tree = currentTrees.get(run.tree().name());
      if (tree == null || !tree.equals(run.tree())) {
        // The definition changed. Keep the progress, so that unchanged sources resume from it.
        latestByTree.put(run.tree().name(), run.progress(null));
        runs.remove(run.tree().name());
        run.stop();
      } else {
        resume(run);
      }
    }
    return (loaded ? Future.<Void>succeededFuture() : load())
        .compose(_ -> Future.join(currentTrees.values().stream().map(this::startIfDue).toList()))
        .compose(_ -> PeriodicJob.outcome(problem()));
  }

  private @Nullable String problem() {
    return runs.values().stream()
        .flatMap(run -> run.tasks().stream())
        .map(SourceVerificationTask::problem)
        .filter(Objects::nonNull)
        .findFirst()
        .orElse(runs.isEmpty() ? null : checkpointError);
  }

  private Future<Void> startIfDue(Tree tree) {
    if (runs.containsKey(tree.name()) || !isDue(tree)) {
      return Future.succeededFuture();
    }
    // Reload first, because another node may have finished the run.
    return load()
        .compose(_ ->
            isDue(tree) && !runs.containsKey(tree.name())
                ? startRun(tree, findUnfinished(tree))
                : Future.succeededFuture());
  }

  private boolean isDue(Tree tree) {
    var due =
        VerificationSchedule.nextVerification(tree, lastVerification(tree), env.clock().instant());
    return findUnfinished(tree) != null || (due != null && !due.isAfter(env.clock().instant()));
  }

  private @Nullable Verification findUnfinished(Tree tree) {
    var last = lastVerification(tree);
    return last != null && last.ended() == null ? last : null;
  }

  /// Starts a verification, or resumes the running one without waiting for its retry delay.
  public Future<Void> verify(Tree tree) {
    var run = runs.get(tree.name());
    if (run != null && run.tree().equals(tree)) {
      run.tasks().forEach(SourceVerificationTask::clearBackoff);
      resume(run);
      return Future.succeededFuture();
    }
    return (loaded ? Future.<Void>succeededFuture() : load())
        .compose(_ -> startRun(tree, findUnfinished(tree)));
  }

  /// Ends the tree's verification where it is. Succeeds if none is running.
  public Future<Void> cancel(Tree tree) {
    var current = progress(tree);
    if (current == null || current.ended() != null) {
      return Future.succeededFuture();
    }
    var run = runs.remove(tree.name());
    if (run != null) {
      run.stop();
    }
    var cancelled =
        new Verification(
            tree.name(),
            current.started(),
            env.clock().instant(),
            current.sources(),
            current.census());
    latestByTree.put(tree.name(), cancelled);
    LOG.info("Verification cancelled: tree={}", tree.name());
    return saveProgress(cancelled, 0).mapEmpty();
  }

  /// @param unfinished the run to resume, or null to start from the beginning
  private Future<Void> startRun(Tree tree, @Nullable Verification unfinished) {
    var started = unfinished == null ? env.clock().instant() : unfinished.started();
    var tasks = new ArrayList<SourceVerificationTask>();
    for (var source : tree.sources()) {
      tasks.add(
          new SourceVerificationTask(
              env,
              origins,
              replicaVerifier,
              metadataLoader,
              tree,
              source,
              started,
              checkpointFor(tree, source, unfinished)));
    }
    var last = lastVerification(tree);
    var run =
        new Run(tree, started, tasks, last != null && last.covers(tree) ? last.census() : null);
    runs.put(tree.name(), run);
    return saveProgress(run.progress(null), LEASE_MILLIS)
        .<Void>mapEmpty()
        .onSuccess(_ -> {
          LOG.info("Verification running: tree={} startedAt={}", tree.name(), started);
          resume(run);
        })
        .onFailure(_ -> runs.remove(tree.name(), run));
  }

  private SourceProgress checkpointFor(
      Tree tree, Source source, @Nullable Verification unfinished) {
    var ioErrors = findProgress(source, lastVerification(tree)).map(SourceProgress::ioErrorPaths);
    return findProgress(source, unfinished)
        .orElseGet(
            () -> SourceVerificationTask.initialProgress(source, ioErrors.orElse(List.of())));
  }

  private static Optional<SourceProgress> findProgress(
      Source source, @Nullable Verification verification) {
    return Optional.ofNullable(verification).map(Verification::sources).orElse(List.of()).stream()
        .filter(progress ->
            progress.originId().equals(source.originId()) && progress.path().equals(source.path()))
        .findFirst();
  }

  private void resume(Run run) {
    for (var task : run.tasks()) {
      if (task.isReadyToRun()) {
        task.run(RETRY_DELAY).onSuccess(_ -> finishIfDone(run));
      }
    }
    finishIfDone(run);
  }

  private void finishIfDone(Run run) {
    if (!run.isEnded() || !isCurrent(run) || !takingCensus.add(run)) {
      return;
    }
    // Every file has its hash by now, so copies that differ can be distinguished from equal ones.
    // The last checkpoint waits for the journal, so that a rebuild keeps the hashes of a completed
    // run.
    saveProgress(run.progress(null), LEASE_MILLIS)
        .transform(
            _ -> new ReplicaCounter(locator, run.tree(), () -> !isCurrent(run)).count(env.clock()))
        .onComplete(census -> {
          takingCensus.remove(run);
          if (census.failed()) {
            LOG.info(
                "Replicas not counted: tree={} error={}",
                run.tree().name(),
                KintsugiException.from(census.cause()).text());
          }
          finish(run, census.succeeded() ? census.result() : run.lastCensus());
        });
  }

  private boolean isCurrent(Run run) {
    return run.equals(runs.get(run.tree().name()));
  }

  private void finish(Run run, @Nullable ReplicaCensus census) {
    if (!runs.remove(run.tree().name(), run)) {
      return;
    }
    var result = run.progress(env.clock().instant(), census);
    latestByTree.put(run.tree().name(), result);
    saveProgress(result, 0)
        .onFailure(cause ->
            LOG.warn(
                "Failed to save verification result: tree={} error={}",
                result.bucket(),
                KintsugiException.from(cause).text()));
    LOG.info(
        "Verification finished: tree={} files={} bytes={} unreadable={} corrupt={}",
        result.bucket(),
        result.sources().stream().mapToLong(SourceProgress::files).sum(),
        result.sources().stream().mapToLong(SourceProgress::bytes).sum(),
        result.sources().stream().mapToLong(SourceProgress::unreadable).sum(),
        result.sources().stream().mapToLong(SourceProgress::corrupt).sum());
  }

  private void checkpoint(Run run) {
    saveProgress(run.progress(null), LEASE_MILLIS)
        .onFailure(cause -> {
          var failure = KintsugiException.from(cause);
          LOG.info(
              "Failed to save verification progress: tree={} error={}",
              run.tree().name(),
              failure.text());
          if (failure.is(FailureReason.LEASE) && runs.remove(run.tree().name(), run)) {
            run.stop();
          }
        });
  }

  private Future<EmptyResponse> saveProgress(Verification verification, long leaseMillis) {
    return env.bus()
        .request(
            CatalogTreeVerificationContract.SAVE_VERIFICATION,
            new SaveVerification(env.node(), leaseMillis, verification))
        .andThen(saved ->
            checkpointError = saved.failed() ? KintsugiException.from(saved.cause()).text() : null);
  }

  public boolean isBusy() {
    return !runs.isEmpty();
  }

  /// Returns the running or most recent verification, or null if there is none.
  public @Nullable Verification progress(Tree tree) {
    var run = runs.get(tree.name());
    return run == null ? lastVerification(tree) : run.progress(null);
  }

  public @Nullable Instant nextVerification(Tree tree) {
    return runs.containsKey(tree.name())
        ? null
        : VerificationSchedule.nextVerification(
            tree, lastVerification(tree), env.clock().instant());
  }
}
