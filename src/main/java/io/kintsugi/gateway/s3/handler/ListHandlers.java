package io.kintsugi.gateway.s3.handler;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.s3.http.S3RequestContext;
import io.kintsugi.gateway.s3.protocol.ListResponseWriter;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.vertx.core.Future;

/// Handles ListObjects, ListObjectsV2 and ListObjectVersions.
public final class ListHandlers {
  private final RuntimeEnvironment env;
  private final ObjectSource objectSource;

  public ListHandlers(RuntimeEnvironment env, ObjectSource objectSource) {
    this.env = env;
    this.objectSource = objectSource;
  }

  public Future<Void> listV1(S3RequestContext context, S3Operation.ListObjectsV1 list) {
    return objectSource
        .list(context.exchange(), list.bucket(), list.listOptions(), list.marker())
        .onSuccess(page ->
            context
                .exchange()
                .respond(
                    200,
                    ListResponseWriter.writeV1(list, page, context.exchange().access().rules())))
        .mapEmpty();
  }

  public Future<Void> listV2(S3RequestContext context, S3Operation.ListObjectsV2 list) {
    var token = list.token();
    var after = token == null ? list.startAfter() : ListResponseWriter.decodeToken(token);
    return objectSource
        .list(context.exchange(), list.bucket(), list.listOptions(), after)
        .onSuccess(page ->
            context
                .exchange()
                .respond(
                    200,
                    ListResponseWriter.writeV2(list, page, context.exchange().access().rules())))
        .mapEmpty();
  }

  public Future<Void> listVersions(S3RequestContext context, S3Operation.ListObjectVersions list) {
    var listOptions = list.listOptions();
    return env.bus()
        .request(
            CatalogContract.LIST_VERSIONS,
            new CatalogContract.ListVersions(
                list.bucket(),
                listOptions.prefix(),
                listOptions.delimiter(),
                list.keyMarker(),
                list.versionMarker(),
                listOptions.max()))
        .onSuccess(page ->
            context
                .exchange()
                .respond(
                    200,
                    ListResponseWriter.writeVersions(
                        list, page, context.exchange().access().rules())))
        .mapEmpty();
  }
}
