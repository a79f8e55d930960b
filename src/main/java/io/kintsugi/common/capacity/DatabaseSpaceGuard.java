package io.kintsugi.common.capacity;

import io.kintsugi.contract.node.DatabaseContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.util.List;
import java.util.function.Supplier;

/// Refuses writes that would enlarge the catalog while the database has no room to fail over to.
/// What is left is kept for reads, deletes and leases. Confined to the environment's context.
public final class DatabaseSpaceGuard {
  private List<String> fullMachines = List.of();

  public DatabaseSpaceGuard(RuntimeEnvironment env) {
    env.bus()
        .subscribe(DatabaseContract.SPACE_REPORTED, space -> fullMachines = space.fullMachines());
  }

  /// Runs the write, or fails with STORAGE_ERROR.
  public <T> Future<T> ifRoom(Supplier<Future<T>> write) {
    return fullMachines.isEmpty()
        ? write.get()
        : Future.failedFuture(
            KintsugiException.of(
                FailureCode.STORAGE_ERROR,
                "The disks of the database are full. Reads and deletes still work. Run 'kintsugi"
                    + " status' for the remedy."));
  }
}
