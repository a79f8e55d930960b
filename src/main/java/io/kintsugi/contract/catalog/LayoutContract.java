package io.kintsugi.contract.catalog;

import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.core.bus.RpcMethod;

/// Changes of a bucket that must fit the pool. The `origin` verticle judges them and passes them to
/// the catalog, under the lock that changes of origins take.
public final class LayoutContract {
  /// Like [CatalogContract#UPDATE_BUCKET], but refuses a change that would stop writes.
  public static final RpcMethod<ChangeLayout, Bucket> CHANGE_LAYOUT =
      new RpcMethod<>("origin.call.change-layout.v1", ChangeLayout.class, Bucket.class, 60_000);

  /// Creates a bucket with the layout and class of the change, unless the whole change would stop
  /// writes. The caller applies the other settings.
  public static final RpcMethod<ChangeLayout, Bucket> CREATE_WITH_LAYOUT =
      new RpcMethod<>(
          "origin.call.create-with-layout.v1", ChangeLayout.class, Bucket.class, 60_000);

  public record ChangeLayout(UpdateBucket change, AcceptedRisks accepted) {}

  private LayoutContract() {}
}
