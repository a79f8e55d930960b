package io.kintsugi.storage.importer.site;

import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.DeleteResult;
import io.kintsugi.contract.importer.SiteBucketContract;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.storage.importer.copy.CopyContext;
import io.kintsugi.storage.importer.source.SourceBucket;
import io.vertx.core.Future;

/// The context of a replica's transfers.
final class ReplicaCopyContext extends CopyContext {
  ReplicaCopyContext(LeaseTerm term, long bytesPerSecond) {
    super(term, ImportAttributes.SITE_SOURCE, bytesPerSecond);
  }

  @Override
  public boolean writes() {
    return true;
  }

  @Override
  protected RpcMethod<DeleteObjects, DeleteResult> deleteMethod() {
    return SiteBucketContract.DELETE_REPLICA_OBJECTS;
  }

  /// The feed notices a primary that fails, and the key stays in the backlog either way.
  @Override
  protected Future<?> requireWorking(SourceBucket source) {
    return Future.succeededFuture();
  }

  @Override
  protected void onDownloaded(int bytes) {}
}
