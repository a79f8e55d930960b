package io.kintsugi.gateway.s3.handler;

import io.kintsugi.common.authorization.BucketAccessRules;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.s3.http.S3RequestContext;
import io.kintsugi.gateway.s3.protocol.ListResponseWriter;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.kintsugi.gateway.s3.protocol.XmlWriter;
import io.vertx.core.Future;
import java.util.function.Function;

/// Handles ListObjects, ListObjectsV2 and ListObjectVersions.
public final class ListHandlers {
  private static final int MAX_INLINE_ENTRIES = 100;

  private final RuntimeEnvironment env;
  private final ObjectSource objectSource;

  public ListHandlers(RuntimeEnvironment env, ObjectSource objectSource) {
    this.env = env;
    this.objectSource = objectSource;
  }

  public Future<Void> listV1(S3RequestContext context, S3Operation.ListObjectsV1 list) {
    return objectSource
        .list(context.exchange(), list.bucket(), list.listOptions(), list.marker())
        .compose(page ->
            respond(context, sizeOf(page), rules -> ListResponseWriter.writeV1(list, page, rules)));
  }

  public Future<Void> listV2(S3RequestContext context, S3Operation.ListObjectsV2 list) {
    var token = list.token();
    var after = token == null ? list.startAfter() : ListResponseWriter.decodeToken(token);
    return objectSource
        .list(context.exchange(), list.bucket(), list.listOptions(), after)
        .compose(page ->
            respond(context, sizeOf(page), rules -> ListResponseWriter.writeV2(list, page, rules)));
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
        .compose(page ->
            respond(
                context,
                page.versions().size() + page.commonPrefixes().size(),
                rules -> ListResponseWriter.writeVersions(list, page, rules)));
  }

  private static int sizeOf(CatalogContract.ObjectPage page) {
    return page.objects().size() + page.commonPrefixes().size();
  }

  /// Writing a full page of long keys takes tens of milliseconds, so it leaves the event loop.
  private static Future<Void> respond(
      S3RequestContext context, int entries, Function<BucketAccessRules, XmlWriter> writer) {
    var exchange = context.exchange();
    var rules = exchange.access().rules();
    var document =
        entries <= MAX_INLINE_ENTRIES
            ? Future.succeededFuture(writer.apply(rules))
            : exchange.turns().compute(() -> writer.apply(rules));
    return document.onSuccess(xml -> exchange.respond(200, xml)).mapEmpty();
  }
}
