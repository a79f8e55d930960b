package io.kintsugi.s3.handler;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.s3.http.S3RequestContext;
import io.kintsugi.s3.protocol.ListResponseWriter;
import io.kintsugi.s3.protocol.S3Operation;
import io.vertx.core.Future;
import org.jspecify.annotations.Nullable;

/// Handles ListObjects, ListObjectsV2 and ListObjectVersions.
public final class ListHandlers {
  private final RuntimeEnvironment env;

  public ListHandlers(RuntimeEnvironment env) {
    this.env = env;
  }

  public Future<Void> v1(S3RequestContext requested, S3Operation.ListObjectsV1 list) {
    return page(list.bucket(), list.window(), list.marker())
        .onSuccess(page -> requested.exchange().answer(200, ListResponseWriter.v1(list, page)))
        .mapEmpty();
  }

  public Future<Void> v2(S3RequestContext requested, S3Operation.ListObjectsV2 list) {
    var token = list.token();
    var after = token == null ? list.startAfter() : ListResponseWriter.afterOf(token);
    return page(list.bucket(), list.window(), after)
        .onSuccess(page -> requested.exchange().answer(200, ListResponseWriter.v2(list, page)))
        .mapEmpty();
  }

  public Future<Void> versions(S3RequestContext requested, S3Operation.ListObjectVersions list) {
    var window = list.window();
    return env.bus()
        .request(
            CatalogContract.LIST_VERSIONS,
            new CatalogContract.ListVersions(
                list.bucket(),
                window.prefix(),
                window.delimiter(),
                list.keyMarker(),
                list.versionMarker(),
                window.max()))
        .onSuccess(
            page -> requested.exchange().answer(200, ListResponseWriter.versions(list, page)))
        .mapEmpty();
  }

  private Future<CatalogContract.ObjectPage> page(
      String bucket, S3Operation.Window window, @Nullable String after) {
    return env.bus()
        .request(
            CatalogContract.LIST_OBJECTS,
            new CatalogContract.ListObjects(
                bucket, window.prefix(), window.delimiter(), after, window.max()));
  }
}
