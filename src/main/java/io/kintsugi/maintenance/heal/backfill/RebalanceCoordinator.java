package io.kintsugi.maintenance.heal.backfill;

import io.kintsugi.common.job.IdlePacer;
import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.common.placement.OriginRank;
import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.ListOriginRows;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.origin.CatalogRegistryContract;
import io.kintsugi.contract.origin.CatalogRegistryContract.CountUsage;
import io.kintsugi.contract.origin.CatalogRegistryContract.Drain;
import io.kintsugi.contract.origin.CatalogRegistryContract.EnqueueMoves;
import io.kintsugi.contract.origin.CatalogRegistryContract.EnqueueRemovedShards;
import io.kintsugi.contract.origin.CatalogRegistryContract.ListDrains;
import io.kintsugi.contract.origin.CatalogRegistryContract.MovesEnqueued;
import io.kintsugi.contract.origin.CatalogRegistryContract.SaveDrain;
import io.kintsugi.contract.origin.DrainState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Placement;
import io.kintsugi.contract.origin.OriginContract.PlacementRequest;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.kintsugi.contract.origin.OutageContract;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.contract.origin.SpaceUsage;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.Schedules;
import io.kintsugi.maintenance.heal.repair.ShardObservation;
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
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(2);
  private static final Duration REMOVED_SWEEP_INTERVAL = Duration.ofMinutes(30);
  private static final int REMOVED_SWEEP_PAGE_SIZE = 5_000;

  /// Exceeds the timeouts of the slow queries of one check.
  private static final Duration STALL_LIMIT = Duration.ofHours(1);

  private static final int MAX_QUEUED_MOVES = 500;

  /// A rebalance completes after this many consecutive rounds without a move.
  private static final int MAX_ROUNDS_WITHOUT_PROGRESS = 3;

  private final RuntimeEnvironment env;
  private final Runnable onTasksQueued;
  private final BooleanSupplier idle;
  private final BooleanSupplier planning;
  private final PeriodicJob job;
  private Set<String> removed = Set.of();
  private Set<String> draining = Set.of();

  /// Segments that cannot be drained because they have no spare failure domain.
  private long blockedSegments;

  private PoolImbalance imbalance = PoolImbalance.BALANCED;
  private Instant nextRemovedSweepAt = Instant.EPOCH;

  private @Nullable String removedSweepCursor;

  private Instant nextRebalanceAt = Instant.EPOCH;
  private Instant nextDrainAt = Instant.EPOCH;
  private int roundsWithoutProgress;

  private long lastMovedSegments = -1;

  /// @param idle whether no heal is running
  /// @param planning whether this node queues tasks. Otherwise it only tracks the origins' states
  public RebalanceCoordinator(
      RuntimeEnvironment env,
      Runnable onTasksQueued,
      BooleanSupplier idle,
      BooleanSupplier planning) {
    this.planning = planning;
    this.env = env;
    this.onTasksQueued = onTasksQueued;
    this.idle = idle;
    job = new PeriodicJob(env, TaskKind.MOVE_PLANNING, this::checkForWork);
  }

  public void start() {
    job.every(CHECK_INTERVAL)
        .whenIdle(IdlePacer.IDLE_INTERVAL)
        .stalledAfter(STALL_LIMIT)
        .start()
        .runNow();
  }

  public void close() {
    job.stop();
  }

  /// Returns whether the origin was permanently removed, which makes its shards missing.
  public boolean isRemoved(String originId) {
    return removed.contains(originId);
  }

  public boolean isDraining(String originId) {
    return draining.contains(originId);
  }

  /// Returns `otherProblem` if set, otherwise a description of a blocked drain, or null.
  public @Nullable String problem(@Nullable String otherProblem) {
    return otherProblem != null || blockedSegments == 0
        ? otherProblem
        : ("%s: %d segments cannot be drained from %s; the status of the drain"
                + " says why ('kintsugi origins drain ORIGIN --status')")
            .formatted(OutageContract.NO_SPARE_DOMAIN, blockedSegments, draining);
  }

  /// Chooses the best rebalancing move for a segment and deducts it from the imbalance. Returns
  /// null if no move helps.
  public PoolImbalance.@Nullable Move reserveMove(
      Collection<ShardObservation> shards,
      Collection<OriginState> origins,
      long bytes,
      int parity) {
    var move = imbalance.chooseMove(shards, origins, bytes, parity);
    if (move != null) {
      shards.stream()
          .filter(shard -> shard.index() == move.index())
          .forEach(shard ->
              imbalance = imbalance.afterMove(shard.location().originId(), move.to().id(), bytes));
    }
    return move;
  }

  private Future<?> checkForWork() {
    return env.bus()
        .request(CatalogOriginContract.LIST_ORIGIN_ROWS, new ListOriginRows())
        .compose(rows -> {
          var removedIds = new HashSet<String>();
          rows.rows().stream()
              .filter(row -> row.state() == OriginLifecycle.REMOVED)
              .forEach(row -> removedIds.add(row.originId()));
          if (!removedIds.equals(removed)) {
            nextRemovedSweepAt = Instant.EPOCH;
            removedSweepCursor = null;
          }
          removed = removedIds;
          return sweepRemovedOrigins();
        })
        .compose(_ -> env.bus().request(CatalogRegistryContract.LIST_DRAINS, new ListDrains(false)))
        .compose(drains -> advanceDrains(drains.drains()));
  }

  /// Processes one page per check, which is still faster than the queued segments can be rebuilt.
  private Future<Void> sweepRemovedOrigins() {
    var now = env.monotonicNow();
    if (!planning.getAsBoolean() || removed.isEmpty() || now.isBefore(nextRemovedSweepAt)) {
      return Future.succeededFuture();
    }
    return env.bus()
        .request(
            CatalogRegistryContract.ENQUEUE_REMOVED_SHARDS,
            new EnqueueRemovedShards(removedSweepCursor, REMOVED_SWEEP_PAGE_SIZE))
        .map(response -> {
          if (response.enqueued() > 0) {
            LOG.info("Queued rebuilds for removed origins segments={}", response.enqueued());
            onTasksQueued.run();
          }
          removedSweepCursor = response.nextAfter();
          if (removedSweepCursor == null) {
            nextRemovedSweepAt = now.plus(REMOVED_SWEEP_INTERVAL);
          }
          return null;
        });
  }

  private Future<?> advanceDrains(List<Drain> drains) {
    var running = drains.stream().filter(drain -> drain.state() == DrainState.RUNNING).toList();
    if (!running.isEmpty() || removedSweepCursor != null) {
      IdlePacer.reportActivity(env);
    }
    var previous = draining;
    draining =
        running.stream()
            .map(Drain::originId)
            .filter(id -> !id.equals(CatalogRegistryContract.REBALANCE))
            .collect(Collectors.toUnmodifiableSet());
    nextDrainAt = draining.equals(previous) ? nextDrainAt : Instant.EPOCH;
    var rebalance =
        running.stream()
            .filter(drain -> drain.originId().equals(CatalogRegistryContract.REBALANCE))
            .findFirst();
    if (!planning.getAsBoolean()) {
      blockedSegments = 0;
      imbalance = PoolImbalance.BALANCED;
      return Future.succeededFuture();
    }
    if (draining.isEmpty()) {
      blockedSegments = 0;
    }
    if (running.isEmpty()) {
      return Future.succeededFuture();
    }
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .compose(response ->
            queueDrainMoves(response.origins())
                .compose(_ ->
                    rebalance.isEmpty()
                        ? Future.succeededFuture()
                        : advanceRebalance(rebalance.get(), response.origins())));
  }

  private Future<?> queueDrainMoves(List<OriginState> origins) {
    var start = env.monotonicNow();
    if (draining.isEmpty() || start.isBefore(nextDrainAt)) {
      return Future.succeededFuture();
    }
    return fetchMinCopies()
        .compose(minCopies ->
            queueMoves(
                HealCause.DRAIN,
                draining,
                origins,
                origin -> OriginRank.acceptsShards(origin) && !draining.contains(origin.id()),
                minCopies))
        .onSuccess(response -> blockedSegments = response.waiting())
        .andThen(response -> {
          // Only a search through all locations can tell that nothing is left to queue.
          if (response.failed() || response.result().enqueued() == 0) {
            nextDrainAt = Schedules.afterCostlyRun(start, env.monotonicNow());
          }
        });
  }

  /// Returns the minimum copy count of the Replicated strategy, or null if it is unavailable.
  private Future<@Nullable Integer> fetchMinCopies() {
    return env.bus()
        .request(
            OriginContract.PLACE_SHARDS,
            new PlacementRequest(
                0, List.of(), PlacementStrategy.REPLICATED, 0, 0, null, true, null))
        .map(Placement::requiredAcks)
        .otherwiseEmpty();
  }

  private Future<MovesEnqueued> queueMoves(
      HealCause cause,
      Collection<String> from,
      List<OriginState> origins,
      Predicate<OriginState> usable,
      @Nullable Integer minCopies) {
    var candidates = PoolTopology.toCandidates(origins, usable, _ -> null);
    return env.bus()
        .request(
            CatalogRegistryContract.ENQUEUE_MOVES,
            new EnqueueMoves(cause, List.copyOf(from), candidates, MAX_QUEUED_MOVES, minCopies))
        .onSuccess(response -> {
          if (response.enqueued() > 0) {
            LOG.info(
                "Queued shard moves segments={} cause={} from={}",
                response.enqueued(),
                cause,
                from);
            onTasksQueued.run();
          }
        });
  }

  private Future<?> advanceRebalance(Drain rebalance, List<OriginState> origins) {
    var now = env.monotonicNow();
    if (now.isBefore(nextRebalanceAt) || !idle.getAsBoolean()) {
      return Future.succeededFuture();
    }
    return env.bus()
        .request(CatalogRegistryContract.COUNT_USAGE, new CountUsage())
        .compose(counted -> {
          nextRebalanceAt = Schedules.afterCostlyRun(now, env.monotonicNow());
          var usage = new HashMap<String, SpaceUsage>();
          counted.origins().forEach(origin -> usage.put(origin.originId(), origin.usage()));
          imbalance = PoolImbalance.compute(origins, usage, rebalance.targetOriginId());
          return imbalance.isBalanced() ? Future.succeededFuture(0L) : queueRebalanceMoves(origins);
        })
        .compose(queued -> {
          // Queued tasks alone are not progress: shards too large to improve the balance never
          // move.
          boolean moved = rebalance.movedSegments() != lastMovedSegments;
          lastMovedSegments = rebalance.movedSegments();
          roundsWithoutProgress = queued > 0 && moved ? 0 : roundsWithoutProgress + 1;
          return roundsWithoutProgress < MAX_ROUNDS_WITHOUT_PROGRESS
              ? Future.succeededFuture()
              : completeRebalance(rebalance);
        });
  }

  private Future<Long> queueRebalanceMoves(List<OriginState> origins) {
    Map<String, Long> deficit = imbalance.deficit();
    var from = imbalance.excess().keySet();
    return queueMoves(
            HealCause.REBALANCE, from, origins, origin -> deficit.containsKey(origin.id()), null)
        .map(MovesEnqueued::enqueued);
  }

  private Future<?> completeRebalance(Drain rebalance) {
    roundsWithoutProgress = 0;
    LOG.info("Rebalance completed movedSegments={}", rebalance.movedSegments());
    return env.bus()
        .request(
            CatalogRegistryContract.SAVE_DRAIN,
            new SaveDrain(
                CatalogRegistryContract.REBALANCE, DrainState.DONE, rebalance.targetOriginId()));
  }
}
