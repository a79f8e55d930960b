package io.kintsugi.heal.backfill;

import io.kintsugi.common.OriginRank;
import io.kintsugi.contract.OutageContract;
import io.kintsugi.contract.OutageContract.AbsenceReport;
import io.kintsugi.contract.OutageContract.AbsentOrigin;
import io.kintsugi.contract.OutageContract.SetLost;
import io.kintsugi.contract.PolicyContract.HealPolicy;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.ListOriginRows;
import io.kintsugi.contract.catalog.CatalogOutageContract;
import io.kintsugi.contract.catalog.CatalogOutageContract.Absence;
import io.kintsugi.contract.catalog.CatalogOutageContract.DeclareLost;
import io.kintsugi.contract.catalog.CatalogOutageContract.ListAbsences;
import io.kintsugi.contract.catalog.CatalogOutageContract.NoteAbsences;
import io.kintsugi.contract.catalog.CatalogOutageContract.Spot;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.heal.backfill.OutagePolicy.Decision;
import io.kintsugi.heal.backfill.OutagePolicy.State;
import io.kintsugi.heal.backfill.OutagePolicy.Stretch;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Tracks origin outages and stores them in the catalog. Queues rebuilds for the shards of origins
/// that are out, and removal of the excess copies after such an origin returns.
///
/// [OutagePolicy] decides when an origin is down, out or recovered. A sweep is one pass over all
/// segments that queues the resulting heal tasks.
public final class OutageMonitor {
  private static final Logger LOG = LoggerFactory.getLogger(OutageMonitor.class);
  private static final Duration LOOK = Duration.ofSeconds(2);
  private static final Duration TRIMS_LATER = Duration.ofSeconds(30);
  private static final Duration TRIMS_AGAIN = Duration.ofMinutes(10);

  /// Sweeps repeat at this interval even without changes, in case a check missed one.
  private static final Duration SWEEP_AGAIN = Duration.ofMinutes(30);

  /// Applies unless the set of out origins has changed.
  private static final Duration SWEEP_PAUSE = Duration.ofSeconds(10);

  private final RuntimeEnvironment env;
  private final Runnable wake;
  private final Predicate<String> removed;
  private final RestripeScheduler relays;
  private final BackfillScheduler sweep;
  private final BackfillBlockReason stall = new BackfillBlockReason();
  private Map<String, Stretch> seen = Map.of();
  private Map<String, Absence> noted = Map.of();
  private Map<String, State> states = Map.of();
  private Map<String, State> told = Map.of();
  private List<OriginState> origins = List.of();
  private @Nullable HealPolicy policy;
  private @Nullable Occasion swept;
  private Instant sweptAt = Instant.EPOCH;
  private boolean trimsDue = true;

  /// The first trim runs shortly after startup, to finish the work of the previous process.
  private Instant trimsFrom = Instant.MAX;

  /// Whether the needed-origin count in `blockReason` matches the current set of out origins.
  private boolean sure;

  private boolean known;
  private boolean looking;
  private boolean sweeping;
  private boolean closed;

  /// The state a sweep depends on. A change triggers another sweep.
  private record Occasion(Set<String> absent, Set<String> usable, long rebuildAfterMillis) {}

  /// @param removed matches origins that were removed from the pool
  public OutageMonitor(RuntimeEnvironment env, Runnable wake, Predicate<String> removed) {
    this.env = env;
    this.wake = wake;
    this.removed = removed;
    sweep = new BackfillScheduler(env, () -> closed);
    relays = new RestripeScheduler(env, () -> closed);
  }

  public void start() {
    trimsFrom = env.clock().instant().plus(TRIMS_LATER);
    env.every(LOOK, this::look);
    look();
  }

  public void close() {
    closed = true;
  }

  public void apply(HealPolicy changed) {
    policy = changed;
    look();
  }

  /// Returns whether shards on the origin should be rebuilt elsewhere. This is false when more
  /// origins are out than the layout's parity covers.
  public boolean isAbsent(String originId, ErasureLayout layout) {
    var state = states.get(originId);
    return sure && state != null && state.isAbsent() && stall.needed() <= layout.m();
  }

  /// Returns whether the origin has no ongoing outage, including the stabilization period.
  public boolean isSettled(String originId) {
    return known && !noted.containsKey(originId);
  }

  public AbsenceReport report() {
    var away = new ArrayList<AbsentOrigin>();
    new TreeMap<>(states)
        .forEach((id, state) -> {
          var absence = noted.get(id);
          if (absence != null) {
            away.add(new AbsentOrigin(id, state.name().toLowerCase(Locale.ROOT), absence.since()));
          }
        });
    return new AbsenceReport(
        away, stall.code(), stall.segments(), stall.message(), env.clock().instant());
  }

  /// Describes a blocked backfill or origins missing from the configuration; null if there is
  /// neither.
  public @Nullable String complaint() {
    var heldUp = stall.message();
    if (heldUp != null || origins.isEmpty()) {
      return heldUp;
    }
    var missed = new TreeSet<>(seen.keySet());
    origins.forEach(origin -> missed.remove(origin.id()));
    missed.removeIf(removed);
    return missed.isEmpty()
        ? null
        : "origins that hold shards are missing from the configuration: " + String.join(", ", missed);
  }

  public Future<AbsenceReport> setLost(SetLost request) {
    return look()
        .compose(_ -> {
          var id = request.originId();
          var stretch = seen.get(id);
          if (stretch == null && !noted.containsKey(id)) {
            throw KintsugiException.of(
                FailureCode.NOT_FOUND, "Origin " + id + " does not exist", "what", "origin");
          }
          if (request.lost() && stretch != null && stretch.here()) {
            throw KintsugiException.of(
                FailureCode.CONFLICT,
                "Cannot mark origin " + id + " as lost: it is responding. Drain it instead.",
                "what",
                "origin");
          }
          return env.bus()
              .request(
                  CatalogOutageContract.DECLARE_LOST,
                  new DeclareLost(id, request.lost(), env.clock().instant()));
        })
        .compose(rows -> {
          learn(rows);
          LOG.info("Lost mark changed origin={} lost={}", request.originId(), request.lost());
          return look();
        })
        .map(_ -> report());
  }

  /// Checks all origins. Never fails; the next check retries.
  Future<Void> look() {
    if (closed || looking || policy == null) {
      return Future.succeededFuture();
    }
    looking = true;
    return (known ? Future.<Void>succeededFuture() : recall())
        .compose(_ -> env.bus().request(OriginContract.LIST_ORIGINS, new ListOrigins()))
        .compose(found -> judge(found.origins()))
        .onComplete(_ -> looking = false)
        .recover(cause -> {
          LOG.debug("Failed to check origins for outages error={}", KintsugiException.from(cause).text());
          return Future.succeededFuture();
        });
  }

  private Future<Void> recall() {
    return env.bus()
        .request(CatalogOutageContract.LIST_ABSENCES, new ListAbsences())
        .compose(rows -> {
          learn(rows);
          return env.bus().request(CatalogOriginContract.LIST_ORIGIN_ROWS, new ListOriginRows());
        })
        .map(rows -> {
          // Start with all origins down, so that those missing from the configuration stay down.
          var now = env.clock().instant();
          var all = new HashMap<String, Stretch>();
          for (var row : rows.rows()) {
            if (row.state().equals("ready")) {
              all.put(row.originId(), new Stretch(false, now));
            }
          }
          seen = all;
          known = true;
          return null;
        });
  }

  private void learn(CatalogOutageContract.Absences rows) {
    var all = new HashMap<String, Absence>();
    rows.absences().forEach(absence -> all.put(absence.originId(), absence));
    noted = all;
  }

  private Future<Void> judge(List<OriginState> found) {
    origins = found;
    noted = new HashMap<>(noted);
    noted.keySet().removeIf(removed);
    var now = env.clock().instant();
    var here = new HashMap<String, Boolean>();
    seen.keySet().stream().filter(removed.negate()).forEach(id -> here.put(id, false));
    found.stream()
        .filter(origin -> isEnrolled(origin) || noted.containsKey(origin.id()))
        .forEach(origin -> here.put(origin.id(), isHere(origin)));
    seen = OutagePolicy.stretches(seen, here, now);
    var policyNow = policy;
    if (policyNow == null) {
      return Future.succeededFuture();
    }
    var decision = OutagePolicy.decide(policyNow, seen, noted, now);
    if (!decision.isNews(noted)) {
      become(decision, policyNow);
      return Future.succeededFuture();
    }
    return env.bus()
        .request(
            CatalogOutageContract.NOTE_ABSENCES, new NoteAbsences(decision.away(), decision.back()))
        .map(rows -> {
          learn(rows);
          if (!decision.back().isEmpty()) {
            trimsDue = true;
            trimsFrom = now;
          }
          become(decision, policyNow);
          return null;
        });
  }

  /// An origin that never had this cluster's marker holds no shards.
  private static boolean isEnrolled(OriginState origin) {
    return origin.incarnation() != null;
  }

  /// An origin is up if it is readable, even if it rejects writes.
  private static boolean isHere(OriginState origin) {
    boolean responses = origin.health().equals("healthy") || origin.health().equals("degraded");
    return responses && origin.marker().equals("ours");
  }

  private void become(Decision decision, HealPolicy policyNow) {
    states = decision.states();
    var worth = new TreeMap<String, State>();
    // Treat RETURNING as down so that a flapping origin publishes only one event.
    states.forEach((id, state) -> worth.put(id, state == State.RETURNING ? State.AWAY : state));
    if (!worth.equals(told)) {
      LOG.info("Origin outages changed states={}", worth);
      told = worth;
      publish();
    }
    sweepIfDue(policyNow);
  }

  private void publish() {
    env.bus().publish(OutageContract.ABSENCES_CHANGED, report());
  }

  private void sweepIfDue(HealPolicy policyNow) {
    if (sweeping) {
      return;
    }
    var absent = new TreeSet<String>();
    states.forEach((id, state) -> {
      if (state.isAbsent()) {
        absent.add(id);
      }
    });
    var usable = new HashSet<String>();
    origins.stream().filter(this::isUsable).forEach(origin -> usable.add(origin.id()));
    var occasion = new Occasion(absent, usable, policyNow.rebuildAfter());
    var last = swept;
    sure &= last != null && last.absent().equals(absent);
    var now = env.clock().instant();
    boolean again = !now.isBefore(sweptAt.plus(SWEEP_AGAIN));
    boolean urgent = last == null || !last.absent().equals(absent);
    boolean changed =
        !occasion.equals(last) && (urgent || !now.isBefore(sweptAt.plus(SWEEP_PAUSE)));
    if (changed || again || isTrimDue(now, absent)) {
      sweeping = true;
      sweep(occasion)
          .onSuccess(_ -> {
            swept = occasion;
            sweptAt = env.clock().instant();
            wake.run();
          })
          .onFailure(cause ->
              LOG.info("Backfill sweep failed error={}", KintsugiException.from(cause).text()))
          .onComplete(_ -> sweeping = false);
    }
  }

  /// Requires stability, so that a flapping origin does not trigger a sweep on every transition.
  private boolean isUsable(OriginState origin) {
    return OriginRank.takesShards(origin)
        && isSettled(origin.id())
        && !origin.flags().contains(OriginState.DRAINING);
  }

  /// Excess copies are kept while any origin is out.
  private boolean isTrimDue(Instant now, Set<String> absent) {
    return trimsDue && absent.isEmpty() && !now.isBefore(trimsFrom);
  }

  private Future<Void> sweep(Occasion occasion) {
    boolean trims = isTrimDue(env.clock().instant(), occasion.absent());
    return rebuilds(occasion)
        .compose(_ -> trims ? trims() : Future.succeededFuture())
        .compose(_ -> relays.consider(origins, this::isUsable));
  }

  private Future<Void> rebuilds(Occasion occasion) {
    if (occasion.absent().isEmpty()) {
      meet(BackfillScheduler.Rebuilds.NONE, List.of());
      return Future.succeededFuture();
    }
    var spots =
        origins.stream()
            .filter(OutageMonitor::isHere)
            .map(origin -> new Spot(origin.id(), origin.domain(), OriginRank.takesShards(origin)))
            .toList();
    var absent = List.copyOf(occasion.absent());
    return sweep
        .rebuilds(
            absent,
            spots,
            needed -> {
              stall.need(needed);
              sure = true;
            })
        .map(found -> {
          meet(found, absent);
          return null;
        });
  }

  private Future<Void> trims() {
    return sweep
        .trims()
        .map(found -> {
          // Damaged segments were skipped; trim them after they have been healed.
          trimsDue = found.skipped() > 0;
          trimsFrom = env.clock().instant().plus(TRIMS_AGAIN);
          if (found.opened() > 0) {
            LOG.info("Queued removal of excess shard copies segments={}", found.opened());
          }
          return null;
        });
  }

  private void meet(BackfillScheduler.Rebuilds found, List<String> absent) {
    if (found.opened() > 0) {
      LOG.info("Queued backfill segments={} outOrigins={}", found.opened(), absent);
    }
    if (stall.meet(found, absent)) {
      var message = stall.message();
      if (message == null) {
        LOG.info("Backfill is no longer blocked");
      } else {
        LOG.warn("{}", message);
      }
      publish();
    }
  }
}
