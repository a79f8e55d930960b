package io.kintsugi.testing;

import io.kintsugi.contract.catalog.CatalogLeaseContract;
import io.kintsugi.contract.catalog.CatalogLeaseContract.AcquireLease;
import io.kintsugi.contract.catalog.CatalogLeaseContract.LeaseStatus;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.jspecify.annotations.Nullable;

/// Grants every lease, unless a test names another holder.
public final class FakeLeases {
  public static final long EPOCH = 17;

  public volatile @Nullable String otherHolder;

  /// A short lease makes services notice a change of [#otherHolder] sooner.
  public volatile long leaseMillis = 10_000;

  public volatile long idleLeaseMillis = 120_000;

  public final List<AcquireLease> requests = new CopyOnWriteArrayList<>();

  public void register(MessageBus bus) {
    bus.handle(
        CatalogLeaseContract.ACQUIRE_LEASE,
        request -> {
          requests.add(request);
          var other = otherHolder;
          long millis = request.idle() == null ? leaseMillis : idleLeaseMillis;
          return Future.succeededFuture(
              new LeaseStatus(
                  other == null, EPOCH, millis, other == null ? request.holder() : other));
        });
    bus.handle(
        CatalogLeaseContract.RELEASE_LEASE, _ -> Future.succeededFuture(new EmptyResponse()));
  }
}
