package io.kintsugi.storage.origin.registry;

import io.kintsugi.contract.catalog.CatalogLeaseContract;
import io.kintsugi.contract.catalog.CatalogLeaseContract.AcquireLease;
import io.kintsugi.contract.catalog.CatalogLeaseContract.LeaseStatus;
import io.kintsugi.contract.catalog.CatalogLeaseContract.ReleaseLease;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.function.Supplier;

/// Runs one change of the pool at a time. In a cluster, a lease extends that to all nodes.
final class PoolChangeLock {
  private static final String LEASE = "pool-change";
  private static final long MAX_WAIT_MILLIS = 15_000;
  private static final int RENEWALS_PER_LEASE = 3;

  private final RuntimeEnvironment env;
  private final boolean clustered;
  private final String holder;
  private final KeyedSerialExecutor queue = new KeyedSerialExecutor();

  /// The release waits for it, because a late renewal would take the lease again.
  private Future<?> renewal = Future.succeededFuture();

  PoolChangeLock(RuntimeEnvironment env, boolean clustered) {
    this.env = env;
    this.clustered = clustered;
    holder = env.node() + "/" + Long.toHexString(env.random().nextLong());
  }

  <T> Future<T> run(Supplier<Future<T>> task) {
    return queue.submit(() -> clustered ? runWithLease(task) : task.get());
  }

  private <T> Future<T> runWithLease(Supplier<Future<T>> task) {
    return RetryPolicy.runWithDeadline(env, MAX_WAIT_MILLIS, () -> true, this::acquire)
        .compose(lease -> {
          var timer =
              env.every(
                  Duration.ofMillis(lease.leaseMillis() / RENEWALS_PER_LEASE),
                  () -> renewal = renewal.isComplete() ? acquire() : renewal);
          return Future.succeededFuture()
              .compose(_ -> task.get())
              .andThen(_ -> timer.cancel())
              .eventually(() -> renewal.transform(_ -> release()));
        });
  }

  private Future<LeaseStatus> acquire() {
    return env.bus()
        .request(CatalogLeaseContract.ACQUIRE_LEASE, new AcquireLease(LEASE, holder))
        .map(lease -> {
          if (!lease.acquired()) {
            throw KintsugiException.unavailable(
                "Another node is changing the pool; retry later", FailureReason.ORIGIN);
          }
          return lease;
        });
  }

  /// A lease that cannot be released expires.
  private Future<Void> release() {
    return env.bus()
        .request(CatalogLeaseContract.RELEASE_LEASE, new ReleaseLease(LEASE, holder))
        .otherwiseEmpty()
        .mapEmpty();
  }
}
