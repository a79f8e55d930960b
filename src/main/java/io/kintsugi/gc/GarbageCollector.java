package io.kintsugi.gc;

import io.kintsugi.contract.GcContract;
import io.kintsugi.contract.GcContract.BrakeMoved;
import io.kintsugi.contract.GcContract.Collection;
import io.kintsugi.contract.GcContract.OriginCollection;
import io.kintsugi.contract.GcContract.OrphansDoubted;
import io.kintsugi.contract.HealContract;
import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogGcContract.CollectionHeld;
import io.kintsugi.contract.catalog.CatalogGcContract.GetLitter;
import io.kintsugi.contract.catalog.CatalogGcContract.Litter;
import io.kintsugi.contract.catalog.CatalogGcContract.OriginLitter;
import io.kintsugi.contract.catalog.CatalogGcContract.RetireSegments;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs periodic garbage collection passes over all origins, one pass at a time.
///
/// A pass acquires the [GcLease], retires segments whose grace period has ended, and runs an
/// [OriginGcTask] and pack compaction on each eligible origin. All pending work is stored in the
/// catalog, so a crash loses nothing.
final class GarbageCollector {
  private static final Logger LOG = LoggerFactory.getLogger(GarbageCollector.class);
  private static final int SEGMENTS_PER_PAGE = 500;

  /// The next pass retires the rest.
  private static final int PAGES_MAX = 1000;

  /// A single failure is usually transient.
  private static final int TOLD_FROM = 3;

  /// Coalesces a burst of damage reports into one safe-mode check.
  private static final Duration BRAKES_DELAY = Duration.ofSeconds(1);

  private final RuntimeEnvironment env;
  private final GcThrottle pace;
  private final Duration period;
  private final SafeModeCoordinator brakes;
  private final GcLease holding;
  private final CompactionScheduler compactors;
  private final Map<String, String> states = new TreeMap<>();
  private final Set<String> doubted = new HashSet<>();

  /// Consecutive failed passes, by origin id.
  private final Map<String, GivenUp> givenUp = new TreeMap<>();

  private RuntimeEnvironment.@Nullable Timer next;
  private @Nullable Instant lastPass;
  private @Nullable String trouble;
  private boolean running;
  private boolean brakesDue;
  private boolean stopped;

  private record GivenUp(int times, String reason) {}

  GarbageCollector(
      RuntimeEnvironment env, GcThrottle pace, Duration period, CompactionScheduler compactors) {
    this.env = env;
    this.pace = pace;
    this.period = period;
    this.compactors = compactors;
    brakes = new SafeModeCoordinator(env);
    holding = new GcLease(env);
  }

  /// Completes after the stored safe-mode states have been sent to the origins.
  Future<Void> start(Duration untilFirst) {
    env.bus().subscribe(HealContract.DAMAGE_REPORTED, _ -> lookAtBrakesSoon());
    next = env.after(untilFirst, () -> pass(null, false));
    return brakes
        .renew()
        .recover(cause -> {
          LOG.warn("Failed to load safe-mode states error={}", KintsugiException.from(cause).text());
          return Future.succeededFuture();
        });
  }

  Future<?> stop() {
    stopped = true;
    return Future.all(holding.release(), compactors.close());
  }

  private void lookAtBrakesSoon() {
    if (brakesDue) {
      return;
    }
    brakesDue = true;
    env.after(
        BRAKES_DELAY,
        () -> {
          brakesDue = false;
          brakes
              .lookAtAll()
              .onFailure(
                  cause -> LOG.warn("Safe-mode check failed error={}", KintsugiException.from(cause).text()));
        });
  }

  /// @param confirmedOriginId the origin whose orphans an operator has confirmed, or null
  void begin(@Nullable String believed) {
    if (!running && !stopped) {
      var timer = next;
      if (timer != null) {
        timer.cancel();
      }
      pass(believed, true);
    }
  }

  /// @param manual whether an operator started the pass, which also forces compaction
  private void pass(@Nullable String believed, boolean asked) {
    running = true;
    brakes
        .lookAtAll()
        .compose(_ -> holding.take())
        .compose(held -> held.held() ? pass(held.epoch(), believed, asked) : leave(held))
        .eventually(holding::release)
        .onComplete(done -> {
          running = false;
          lastPass = env.clock().instant();
          trouble = done.succeeded() ? null : KintsugiException.from(done.cause()).text();
          if (trouble != null) {
            LOG.warn("GC pass failed error={}", trouble);
          }
          if (!stopped) {
            next = env.after(period, () -> pass(null, false));
          }
        });
  }

  private Future<Void> pass(long epoch, @Nullable String believed, boolean asked) {
    compactors.begin(asked);
    return retire(epoch, PAGES_MAX)
        .compose(_ -> situation())
        .compose(situation -> clearAll(situation, epoch, believed));
  }

  private Future<Void> leave(CollectionHeld held) {
    LOG.debug("GC pass skipped, lease is held elsewhere holder={}", held.holder());
    return Future.succeededFuture();
  }

  private boolean goesOn() {
    return !stopped && holding.isHeld();
  }

  private Future<Void> retire(long epoch, int pages) {
    return env.bus()
        .request(CatalogGcContract.RETIRE_SEGMENTS, new RetireSegments(epoch, SEGMENTS_PER_PAGE))
        .compose(response ->
            response.more() && pages > 1 && goesOn()
                ? retire(epoch, pages - 1)
                : Future.succeededFuture());
  }

  private record Situation(Litter litter, Map<String, OriginState> origins) {}

  private Future<Situation> situation() {
    var litter = env.bus().request(CatalogGcContract.GET_LITTER, new GetLitter());
    var list = env.bus().request(OriginContract.LIST_ORIGINS, new ListOrigins());
    return Future.all(litter, list)
        .map(_ -> {
          var origins = new HashMap<String, OriginState>();
          list.result().origins().forEach(origin -> origins.put(origin.id(), origin));
          return new Situation(litter.result(), origins);
        });
  }

  private Future<Void> clearAll(Situation situation, long epoch, @Nullable String believed) {
    var there = new HashSet<String>();
    situation.litter().origins().forEach(litter -> there.add(litter.originId()));
    List.of(states.keySet(), doubted, givenUp.keySet()).forEach(ids -> ids.retainAll(there));
    var passes = new ArrayList<Future<Void>>();
    for (var litter : situation.litter().origins()) {
      var id = litter.originId();
      var admission = GcEligibility.of(situation.origins().get(id), litter, id.equals(believed));
      switch (admission) {
        case GcEligibility.Refused(var reason) -> {
          givenUp.remove(id);
          states.put(id, "skipped: " + reason);
        }
        case GcEligibility.Doubted doubt -> doubt(id, doubt);
        case GcEligibility.Granted(var incarnation) -> {
          doubted.remove(id);
          passes.add(clear(id, new GcTaskContext(incarnation, epoch, this::goesOn)));
        }
      }
    }
    return Future.all(passes).mapEmpty();
  }

  private void doubt(String id, GcEligibility.Doubted doubt) {
    states.put(id, "skipped: " + doubt.reason());
    if (doubted.add(id)) {
      LOG.warn("GC suspended origin={} reason={}", id, doubt.reason());
      env.bus()
          .publish(
              GcContract.ORPHANS_DOUBTED, new OrphansDoubted(id, doubt.orphans(), doubt.names()));
    }
  }

  /// Never fails, so that one origin does not affect the others.
  private Future<Void> clear(String id, GcTaskContext turn) {
    states.put(id, "running");
    var pass = new OriginGcTask(env, pace, id, turn);
    return pass.run()
        .compose(_ -> compactors.run(id, turn))
        .transform(done -> {
          if (pass.freedNames() > 0) {
            LOG.info(
                "Garbage collected origin={} files={} bytes={}", id, pass.freedNames(), pass.freedBytes());
          }
          if (done.succeeded()) {
            givenUp.remove(id);
            states.put(id, "done");
          } else {
            gaveUp(id, KintsugiException.from(done.cause()).text());
          }
          return Future.succeededFuture();
        });
  }

  private void gaveUp(String id, String reason) {
    int times = givenUp.getOrDefault(id, new GivenUp(0, reason)).times() + 1;
    givenUp.put(id, new GivenUp(times, reason));
    states.put(id, "failed: " + reason);
    if (times == TOLD_FROM) {
      LOG.warn("GC keeps failing origin={} error={}", id, reason);
    }
  }

  Future<BrakeMoved> review(String originId, boolean force) {
    return brakes.review(originId, force);
  }

  Future<Collection> collection() {
    return env.bus()
        .request(CatalogGcContract.GET_LITTER, new GetLitter())
        .map(litter ->
            new Collection(
                running,
                lastPass,
                litter.graceMillis(),
                litter.deadSegments(),
                litter.origins().stream().map(this::origin).toList()));
  }

  private OriginCollection origin(OriginLitter litter) {
    return new OriginCollection(
        litter.originId(),
        states.getOrDefault(litter.originId(), "pending"),
        litter.remnants(),
        litter.remnantBytes(),
        litter.unreferenced(),
        litter.orphans(),
        litter.quarantined(),
        litter.quarantinedBytes(),
        litter.collectedNames(),
        litter.collectedBytes(),
        litter.braked(),
        compactors.figures(litter.originId()));
  }

  boolean isRunning() {
    return running;
  }

  /// Returns the conditions that need an operator's attention.
  List<String> complaints() {
    var complaints = new ArrayList<String>();
    brakes.held().forEach((id, reason) -> complaints.add(id + " is in safe mode: " + reason));
    doubted.stream()
        .sorted()
        .forEach(id -> complaints.add(id + " is " + states.getOrDefault(id, "over the orphan limit")));
    givenUp.forEach((id, last) -> {
      if (last.times() >= TOLD_FROM) {
        complaints.add("GC keeps failing on " + id + ": " + last.reason());
      }
    });
    if (trouble != null) {
      complaints.add("the last GC pass failed: " + trouble);
    }
    return complaints;
  }
}
