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

/// Decides when the steps of one [SegmentRepair] run. The steps are the same under every pacing.
///
/// [ImmediatePacing] starts each step at once. A member of a [RepairRun] makes it wait for its turn
/// on the disks, and takes the repair out of the run if it deviates from a single regular pass. The
/// methods follow the order of the steps.
interface RepairPacing {
  /// Checks the shards, and then continues with `plan`.
  Future<RepairOutcome> start(Supplier<Future<RepairOutcome>> plan);

  /// Runs a step that one regular pass does not need, or ends the attempt as
  /// [RepairRun#DROPPED_OUT].
  Future<RepairOutcome> deviate(Supplier<Future<RepairOutcome>> step);

  /// Returns whether the disks are accessed in order. A source is then read in one sweep that ends
  /// with its footer, and a target is not opened before [#awaitTarget].
  boolean ordersDiskAccess();

  /// Runs `transfer` when the sources may be read. The turn lasts until [#onSourcesRead].
  Future<RepairOutcome> readSources(
      List<Integer> sources,
      Collection<OriginState> destinations,
      Supplier<Future<RepairOutcome>> transfer);

  /// Returns how many bytes of rebuilt blocks the targets may hold until their turn.
  long bufferBytes();

  /// Reports that no more blocks can be rebuilt until the targets have had their turn.
  void onBuffered();

  void onSourcesRead();

  /// Completes when the origin may be written to.
  Future<Void> awaitTarget(String origin);

  /// Returns the name of the files that are synced together, or null if each is synced alone.
  @Nullable String flushGroup();

  Future<Void> write(String origin, Supplier<Future<Void>> write);

  <T> Future<T> readBack(String origin, Supplier<Future<T>> read);

  /// Returns whether the moves finish the task and should share a transaction with other repairs.
  boolean sharesCommit(List<ShardMove> moves);

  /// Like [HealCommitBatcher#commit].
  Future<Boolean> commitShared(List<ShardMove> moves, HealResult result);

  /// Runs a commit of the repair's own, for which no other repair waits.
  <T> Future<T> commitAlone(Supplier<Future<T>> commit);
}
