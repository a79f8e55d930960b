package io.kintsugi.maintenance.heal.repair;

import io.kintsugi.contract.catalog.CatalogHealContract.HealResult;
import io.kintsugi.contract.catalog.CatalogHealContract.ShardMove;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.maintenance.heal.repair.HealClaim.RepairOutcome;
import io.vertx.core.Future;
import java.util.Collection;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// The pacing of a repair outside a [RepairRun]: every step starts at once.
record ImmediatePacing(HealClaim claim, SegmentShardSet shards, HealCommitBatcher commits)
    implements RepairPacing {
  @Override
  public Future<RepairOutcome> start(Supplier<Future<RepairOutcome>> plan) {
    return shards
        .refreshOrigins()
        .compose(_ -> shards.verifyInitially(claim.task()))
        .compose(_ -> plan.get());
  }

  @Override
  public Future<RepairOutcome> deviate(Supplier<Future<RepairOutcome>> step) {
    return step.get();
  }

  @Override
  public boolean ordersDiskAccess() {
    return false;
  }

  @Override
  public Future<RepairOutcome> readSources(
      List<Integer> sources,
      Collection<OriginState> destinations,
      Supplier<Future<RepairOutcome>> transfer) {
    return transfer.get();
  }

  @Override
  public long bufferBytes() {
    return 0;
  }

  @Override
  public void onBuffered() {}

  @Override
  public void onSourcesRead() {}

  @Override
  public Future<Void> awaitTarget(String origin) {
    return Future.succeededFuture();
  }

  @Override
  public @Nullable String flushGroup() {
    return null;
  }

  @Override
  public Future<Void> write(String origin, Supplier<Future<Void>> write) {
    return write.get();
  }

  @Override
  public <T> Future<T> readBack(String origin, Supplier<Future<T>> read) {
    return read.get();
  }

  @Override
  public boolean sharesCommit(List<ShardMove> moves) {
    return claim.isRoutineRepair()
        && RepairPlan.isCompleteAfter(claim.task().segment(), shards.observations(), moves)
        && commits.shouldBatch();
  }

  @Override
  public Future<Boolean> commitShared(List<ShardMove> moves, HealResult result) {
    return commits.commit(claim, moves, result);
  }

  @Override
  public <T> Future<T> commitAlone(Supplier<Future<T>> commit) {
    return commit.get();
  }
}
