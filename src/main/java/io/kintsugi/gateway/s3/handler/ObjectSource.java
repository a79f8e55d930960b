package io.kintsugi.gateway.s3.handler;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.gateway.s3.http.S3Exchange;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.vertx.core.Future;
import org.jspecify.annotations.Nullable;

/// Lists and reads the objects of either a regular or a tree.
public interface ObjectSource {
  Future<CatalogContract.ObjectHead> head(S3Exchange exchange, S3Operation.GetObject get);

  Future<ObjectContract.ObjectOpened> open(S3Exchange exchange, ObjectContract.GetObject request);

  Future<CatalogContract.ObjectPage> list(
      S3Exchange exchange,
      String bucket,
      S3Operation.ListOptions listOptions,
      @Nullable String after);
}
