package io.kintsugi.heal.backfill;

import io.kintsugi.common.OriginRank;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.ListOriginRows;
import io.kintsugi.contract.catalog.CatalogOutageContract.Spot;
import io.kintsugi.contract.catalog.CatalogRegistryContract;
import io.kintsugi.contract.catalog.CatalogRegistryContract.CountUsage;
import io.kintsugi.contract.catalog.CatalogRegistryContract.Drain;
import io.kintsugi.contract.catalog.CatalogRegistryContract.ListDrains;
import io.kintsugi.contract.catalog.CatalogRegistryContract.MovesOpened;
import io.kintsugi.contract.catalog.CatalogRegistryContract.OpenDeparted;
import io.kintsugi.contract.catalog.CatalogRegistryContract.OpenMoves;
import io.kintsugi.contract.catalog.CatalogRegistryContract.SaveDrain;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Place;
import io.kintsugi.contract.origin.OriginContract.Placement;
import io.kintsugi.contract.origin.OriginRegistryContract.Usage;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.heal.queue.HealClaim;
import io.kintsugi.heal.repair.PlacementConstraints;
import io.kintsugi.heal.repair.ShardObservation;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Queues heal tasks that move intact shards off draining origins and from full origins to empty
/// ones, and that rebuild the shards of removed origins.
///
/// Drains and rebalances are stored in the catalog and resume after a restart. Tasks are queued in
/// bounded batches.
public final class RebalanceCoordinator {
  private static final Logger LOG = LoggerFactory.getLogger(RebalanceCoordinator.class);
  private static final Duration LOOK = Duration.ofSeconds(2);
  private static final Duration DEPARTED_AGAIN = Duration.ofMinutes(30);
  private static final int DEPARTED_SEGMENTS = 5_000;

  /// The usage query is slow on large pools, so it is followed by a pause this many times as long.
  private static final int PAUSE_PER_COUNT = 10;

  private static final int OPENED_MAX = 500;

  /// A rebalance completes after this many consecutive rounds without a move.
  private static final int FRUITLESS_MAX = 3;

  private final RuntimeEnvironment env;
  private final Runnable wake;
  private final BooleanSupplier idle;
  private Set<String> removed = Set.of();
  private Set<String> leaving = Set.of();

  /// Segments that cannot be drained because they have no spare failure domain.
  private long waiting;

  private PoolImbalance balance = PoolImbalance.EVEN;
  private Instant departedFrom = Instant.EPOCH;

  private @Nullable String departedAfter;

  private Instant evenedFrom = Instant.EPOCH;
  private int fruitless;

  private long movedBefore = -1;

  private boolean looking;
  private boolean closed;

  /// @param idle whether no heal is running
  public RebalanceCoordinator(RuntimeEnvironment env, Runnable wake, BooleanSupplier idle) {
    this.env = env;
    this.wake = wake;
    this.idle = idle;
  }

  public void start() {
    env.every(LOOK, this::look);
    look();
  }

  public void close() {
    closed = true;
  }

  /// Returns whether the origin was permanently removed, which makes its shards missing.
  public boolean isRemoved(String originId) {
    return removed.contains(originId);
  }

  public boolean isLeaving(String originId) {
    return leaving.contains(originId);
  }

  /// Returns `otherProblem` if set, otherwise a description of a blocked drain, or null.
  public @Nullable String complaint(@Nullable String told) {
    return told != null || waiting == 0
        ? told
        : "%s: %d segments cannot be drained from %s; add an origin in another failure domain"
            .formatted(BackfillBlockReason.NO_SPARE_DOMAIN, waiting, leaving);
  }

  /// Chooses the best rebalancing move for a segment and deducts it from the imbalance. Returns
  /// null if no move helps.
  public PoolImbalance.@Nullable Move choose(
      Collection<ShardObservation> shards, Collection<OriginState> origins, long bytes) {
    var move = balance.choose(shards, origins, bytes);
    if (move != null) {
      shards.stream()
          .filter(shard -> shard.index() == move.index())
          .forEach(
              shard -> balance = balance.less(shard.location().originId(), move.to().id(), bytes));
    }
    return move;
  }

  private void look() {
    if (closed || looking) {
      return;
    }
    looking = true;
    env.bus()
        .request(CatalogOriginContract.LIST_ORIGIN_ROWS, new ListOriginRows())
        .compose(rows -> {
          var gone = new HashSet<String>();
          rows.rows().stream()
              .filter(row -> row.state().equals("removed"))
              .forEach(row -> gone.add(row.originId()));
          if (!gone.equals(removed)) {
            departedFrom = Instant.EPOCH;
            departedAfter = null;
          }
          removed = gone;
          return departed();
        })
        .compose(_ -> env.bus().request(CatalogRegistryContract.LIST_DRAINS, new ListDrains(false)))
        .compose(drains -> move(drains.drains()))
        .onFailure(
            cause -> LOG.debug("Failed to check drains and rebalancing error={}", KintsugiException.from(cause).text()))
        .onComplete(_ -> looking = false);
  }

  /// Processes one page per check, which is still faster than the queued segments can be rebuilt.
  private Future<Void> departed() {
    var now = env.clock().instant();
    if (removed.isEmpty() || now.isBefore(departedFrom)) {
      return Future.succeededFuture();
    }
    return env.bus()
        .request(
            CatalogRegistryContract.OPEN_DEPARTED,
            new OpenDeparted(departedAfter, DEPARTED_SEGMENTS))
        .map(found -> {
          if (found.opened() > 0) {
            LOG.info("Queued rebuilds for removed origins segments={}", found.opened());
            wake.run();
          }
          departedAfter = found.nextAfter();
          if (departedAfter == null) {
            departedFrom = now.plus(DEPARTED_AGAIN);
          }
          return null;
        });
  }

  private Future<?> move(List<Drain> drains) {
    var running = drains.stream().filter(drain -> drain.state().equals("running")).toList();
    leaving =
        running.stream()
            .map(Drain::originId)
            .filter(id -> !id.equals(CatalogRegistryContract.REBALANCE))
            .collect(Collectors.toUnmodifiableSet());
    var evening =
        running.stream()
            .filter(drain -> drain.originId().equals(CatalogRegistryContract.REBALANCE))
            .findFirst();
    if (leaving.isEmpty()) {
      waiting = 0;
    }
    if (running.isEmpty()) {
      return Future.succeededFuture();
    }
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .compose(found ->
            drain(found.origins())
                .compose(_ ->
                    evening.isEmpty()
                        ? Future.succeededFuture()
                        : even(evening.get(), found.origins())));
  }

  private Future<?> drain(List<OriginState> origins) {
    if (leaving.isEmpty()) {
      return Future.succeededFuture();
    }
    return enough()
        .compose(enough ->
            open(
                HealClaim.DRAIN,
                leaving,
                origins,
                o -> OriginRank.takesShards(o) && !leaving.contains(o.id()),
                enough))
        .onSuccess(found -> waiting = found.waiting());
  }

  /// Returns the minimum copy count of the Replicated strategy, or null if it is unavailable.
  private Future<@Nullable Integer> enough() {
    return env.bus()
        .request(
            OriginContract.PLACE,
            new Place(0, List.of(), PlacementConstraints.REPLICATED, 0, 0, null, true))
        .map(Placement::acks)
        .otherwiseEmpty();
  }

  private Future<MovesOpened> open(
      String cause,
      Collection<String> from,
      List<OriginState> origins,
      Predicate<OriginState> usable,
      @Nullable Integer enough) {
    var spots = origins.stream().map(o -> new Spot(o.id(), o.domain(), usable.test(o))).toList();
    return env.bus()
        .request(
            CatalogRegistryContract.OPEN_MOVES,
            new OpenMoves(cause, List.copyOf(from), spots, OPENED_MAX, enough))
        .onSuccess(found -> {
          if (found.opened() > 0) {
            LOG.info("Queued shard moves segments={} cause={} from={}", found.opened(), cause, from);
            wake.run();
          }
        });
  }

  private Future<?> even(Drain evening, List<OriginState> origins) {
    var now = env.clock().instant();
    if (now.isBefore(evenedFrom) || !idle.getAsBoolean()) {
      return Future.succeededFuture();
    }
    long began = env.nanos();
    return env.bus()
        .request(CatalogRegistryContract.COUNT_USAGE, new CountUsage())
        .compose(counted -> {
          evenedFrom = now.plusNanos((env.nanos() - began) * PAUSE_PER_COUNT);
          var usage = new HashMap<String, Usage>();
          counted.origins().forEach(origin -> usage.put(origin.originId(), origin.usage()));
          balance = PoolImbalance.of(origins, usage, evening.towards());
          return balance.isEven() ? Future.succeededFuture(0L) : even(origins);
        })
        .compose(opened -> {
          // Queued tasks alone are not progress: shards too large to improve the balance never
          // move.
          boolean moved = evening.movedSegments() != movedBefore;
          movedBefore = evening.movedSegments();
          fruitless = opened > 0 && moved ? 0 : fruitless + 1;
          return fruitless < FRUITLESS_MAX ? Future.succeededFuture() : evened(evening);
        });
  }

  private Future<Long> even(List<OriginState> origins) {
    Map<String, Long> lack = balance.lack();
    var from = balance.excess().keySet();
    return open(HealClaim.REBALANCE, from, origins, o -> lack.containsKey(o.id()), null)
        .map(MovesOpened::opened);
  }

  private Future<?> evened(Drain evening) {
    fruitless = 0;
    LOG.info("Rebalance completed movedSegments={}", evening.movedSegments());
    return env.bus()
        .request(
            CatalogRegistryContract.SAVE_DRAIN,
            new SaveDrain(CatalogRegistryContract.REBALANCE, "done", evening.towards()));
  }
}
