package io.kintsugi.federation.maintenance;

import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.contract.TreeContract.Tree;
import io.kintsugi.contract.TreeMaintenanceContract;
import io.kintsugi.contract.TreeMaintenanceContract.SourceVerified;
import io.kintsugi.contract.TreeMaintenanceContract.Verification;
import io.kintsugi.contract.catalog.CatalogTreeVerificationContract;
import io.kintsugi.contract.catalog.CatalogTreeVerificationContract.LoadVerifications;
import io.kintsugi.contract.catalog.CatalogTreeVerificationContract.SaveVerification;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.federation.lookup.FileMetadataLoader;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs scheduled and on-demand verification of trees, with one [SourceVerificationTask] per
/// source. Progress is checkpointed in the catalog under a lease, so a run resumes after a restart
/// and only one node verifies a tree at a time.
public final class TreeVerifier {
  private static final Logger LOG = LoggerFactory.getLogger(TreeVerifier.class);

  private static final Duration REST = Duration.ofSeconds(30);

  private static final Duration SAVE_EVERY = Duration.ofSeconds(10);
  private static final Duration LOAD_EVERY = Duration.ofMinutes(1);
  private static final long LEASE_MILLIS = 60_000;

  private record Run(Tree tree, Instant started, List<SourceVerificationTask> walks) {
    Verification told(@Nullable Instant ended) {
      return new Verification(
          tree.name(), started, ended, walks.stream().map(SourceVerificationTask::told).toList());
    }

    boolean isEnded() {
      return walks.stream().allMatch(SourceVerificationTask::isEnded);
    }

    void stop() {
      walks.forEach(SourceVerificationTask::stop);
    }
  }

  private final TreeMaintenanceContext trees;
  private final FileMetadataLoader records;
  private final RuntimeEnvironment env;
  private final Map<String, Run> runs = new HashMap<>();
  private Map<String, Verification> known = new HashMap<>();
  private boolean loaded;

  public TreeVerifier(TreeMaintenanceContext trees, FileMetadataLoader records) {
    this.trees = trees;
    this.records = records;
    env = trees.env();
  }

  public void start(long tickMillis) {
    load();
    env.every(LOAD_EVERY, this::load);
    env.every(Duration.ofMillis(tickMillis), this::consider);
    env.every(SAVE_EVERY, () -> runs.values().forEach(this::save));
  }

  private Future<Void> load() {
    return env.bus()
        .request(CatalogTreeVerificationContract.LOAD_VERIFICATIONS, new LoadVerifications())
        .map(found -> {
          var now = new HashMap<String, Verification>();
          found.verifications().forEach(one -> now.put(one.bucket(), one));
          known = now;
          loaded = true;
          return (Void) null;
        })
        .onFailure(
            cause -> LOG.debug("Failed to load verification progress: error={}", KintsugiException.from(cause).text()));
  }

  private @Nullable Verification last(Tree tree) {
    var last = known.get(tree.name());
    return last != null && VerificationSchedule.isOf(tree, last) ? last : null;
  }

  private void consider() {
    var wanted = new HashMap<String, Tree>();
    trees.forest().known().forEach(tree -> wanted.put(tree.name(), tree));
    for (var run : List.copyOf(runs.values())) {
      var tree = wanted.get(run.tree().name());
      if (tree == null || !tree.equals(run.tree())) {
        // The definition changed. Keep the progress, so that unchanged sources resume from it.
        known.put(run.tree().name(), run.told(null));
        runs.remove(run.tree().name());
        run.stop();
      } else {
        goOn(run);
      }
    }
    if (loaded) {
      wanted.values().stream().filter(tree -> !runs.containsKey(tree.name())).forEach(this::meet);
    }
  }

  private void meet(Tree tree) {
    if (isWanted(tree)) {
      // Reload first, because another node may have finished the run.
      load()
          .compose(_ ->
              isWanted(tree) && !runs.containsKey(tree.name())
                  ? begin(tree, open(tree))
                  : Future.<Void>succeededFuture())
          .onFailure(cause ->
              LOG.debug(
                  "Failed to start verification: tree={} error={}", tree.name(), KintsugiException.from(cause).text()));
    }
  }

  private boolean isWanted(Tree tree) {
    var due = VerificationSchedule.due(tree, last(tree));
    return open(tree) != null || (due != null && !due.isAfter(env.clock().instant()));
  }

  private @Nullable Verification open(Tree tree) {
    var last = last(tree);
    return last != null && last.ended() == null ? last : null;
  }

  /// Starts a verification, or resumes the running one without waiting for its retry delay.
  public Future<Void> verify(Tree tree) {
    var run = runs.get(tree.name());
    if (run != null && run.tree().equals(tree)) {
      run.walks().forEach(SourceVerificationTask::hasten);
      goOn(run);
      return Future.succeededFuture();
    }
    return (loaded ? Future.<Void>succeededFuture() : load()).compose(_ -> begin(tree, open(tree)));
  }

  /// @param unfinished the run to resume, or null to start from the beginning
  private Future<Void> begin(Tree tree, @Nullable Verification open) {
    var started = open == null ? env.clock().instant() : open.started();
    var walks = new ArrayList<SourceVerificationTask>();
    for (var source : tree.sources()) {
      walks.add(
          new SourceVerificationTask(trees, records, tree, source, started, so(source, open)));
    }
    var run = new Run(tree, started, walks);
    runs.put(tree.name(), run);
    return keep(run.told(null), LEASE_MILLIS)
        .<Void>mapEmpty()
        .onSuccess(_ -> {
          LOG.info("Verification running: tree={} startedAt={}", tree.name(), started);
          goOn(run);
        })
        .onFailure(_ -> runs.remove(tree.name(), run));
  }

  private static SourceVerified so(Source source, @Nullable Verification open) {
    return open == null
        ? SourceVerificationTask.nothing(source)
        : open.sources().stream()
            .filter(
                one -> one.originId().equals(source.originId()) && one.path().equals(source.path()))
            .findFirst()
            .orElseGet(() -> SourceVerificationTask.nothing(source));
  }

  private void goOn(Run run) {
    for (var walk : run.walks()) {
      if (walk.isIdle()) {
        walk.run(REST).onSuccess(_ -> ended(run));
      }
    }
    ended(run);
  }

  private void ended(Run run) {
    if (!run.isEnded() || !runs.remove(run.tree().name(), run)) {
      return;
    }
    var all = run.told(env.clock().instant());
    known.put(run.tree().name(), all);
    keep(all, 0)
        .onFailure(cause ->
            LOG.warn(
                "Failed to save verification result: tree={} error={}",
                all.bucket(),
                KintsugiException.from(cause).text()));
    LOG.info(
        "Verification finished: tree={} files={} bytes={} unreadable={} corrupt={}",
        all.bucket(),
        all.sources().stream().mapToLong(SourceVerified::files).sum(),
        all.sources().stream().mapToLong(SourceVerified::bytes).sum(),
        all.sources().stream().mapToLong(SourceVerified::unread).sum(),
        all.sources().stream().mapToLong(SourceVerified::rotten).sum());
    env.bus().publish(TreeMaintenanceContract.TREE_VERIFIED, all);
  }

  private void save(Run run) {
    keep(run.told(null), LEASE_MILLIS)
        .onFailure(cause -> {
          var failure = KintsugiException.from(cause);
          LOG.info("Failed to save verification progress: tree={} error={}", run.tree().name(), failure.text());
          if ("lease".equals(failure.detail("what")) && runs.remove(run.tree().name(), run)) {
            run.stop();
          }
        });
  }

  private Future<EmptyResponse> keep(Verification verification, long leaseMillis) {
    return env.bus()
        .request(
            CatalogTreeVerificationContract.SAVE_VERIFICATION,
            new SaveVerification(env.node(), leaseMillis, verification));
  }

  public boolean isBusy() {
    return !runs.isEmpty();
  }

  /// Returns the running or most recent verification, or null if there is none.
  public @Nullable Verification told(Tree tree) {
    var run = runs.get(tree.name());
    return run == null ? last(tree) : run.told(null);
  }

  public @Nullable Instant due(Tree tree) {
    return runs.containsKey(tree.name()) ? null : VerificationSchedule.due(tree, last(tree));
  }
}
