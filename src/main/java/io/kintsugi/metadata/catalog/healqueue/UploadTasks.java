package io.kintsugi.metadata.catalog.healqueue;

import io.kintsugi.contract.model.shard.ShardLocation;

/// SQL for the heal tasks that only upload deferred shards.
///
/// Their `redundancy` is raised by [#RANK]. That puts them at the end of the queue's index, where
/// they are claimed separately and no claim of a repair has to skip over them. Damage that is
/// reported later makes such a task an ordinary repair.
public final class UploadTasks {
  /// Exceeds the redundancy of any layout.
  public static final int RANK = 100;

  /// SQL condition on the `redundancy` of a task.
  public static final String IS_UPLOAD = "redundancy >= " + RANK;

  public static final String IS_REPAIR = "redundancy < " + RANK;

  /// SQL condition: the shard at location `l` is deferred.
  public static final String IS_DEFERRED =
      "l.origin_incarnation = '" + ShardLocation.DEFERRED + "'";

  private UploadTasks() {}
}
