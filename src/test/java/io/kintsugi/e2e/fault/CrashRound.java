package io.kintsugi.e2e.fault;

import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import java.nio.file.Path;

/// The steps of one round of [CrashPointsIT] that depend on its workload, in their order.
interface CrashRound {
  /// Writes the objects that the workload needs, before the crash point is armed.
  void prepare(NodeS3Client store) throws Exception;

  /// Injects the workload's damage. The node must be stopped.
  default void damage(Path data) throws Exception {}

  /// Sends requests until the node crashes or the workload is exhausted.
  void run(RunningNode node) throws Exception;

  /// False if the node crashed during startup, before any request.
  boolean hasStarted();

  /// Injects damage between the crash and the restart.
  default void damageAfterCrash(Path data) throws Exception {}

  /// Finishes the interrupted work on the restarted node.
  void resume(RunningNode node) throws Exception;

  /// Deletes objects of this round, to keep later rounds fast.
  void cleanUp(NodeS3Client store) throws Exception;
}
