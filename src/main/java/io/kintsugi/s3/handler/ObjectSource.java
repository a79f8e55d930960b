package io.kintsugi.s3.handler;

import io.kintsugi.contract.ObjectContract;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.s3.http.S3Exchange;
import io.kintsugi.s3.protocol.S3Operation;
import io.vertx.core.Future;

/// Reads object metadata and data from either a regular or a federated bucket.
public interface ObjectSource {
  Future<CatalogContract.ObjectHead> head(S3Exchange exchange, S3Operation.GetObject get);

  Future<ObjectContract.ObjectOpened> open(S3Exchange exchange, ObjectContract.GetObject request);
}
