package io.kintsugi.gateway.s3.handler;

import io.kintsugi.common.authorization.BucketAccess;
import io.kintsugi.common.authorization.BucketAccessRules;
import io.kintsugi.common.authorization.S3Action;
import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.HeadObject;
import io.kintsugi.contract.model.object.EncryptionMode;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.gateway.s3.http.S3RequestContext;
import io.kintsugi.gateway.s3.protocol.ListResponseWriter;
import io.kintsugi.gateway.s3.protocol.ListedMetadata;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.kintsugi.gateway.s3.protocol.XmlWriter;
import io.vertx.core.Future;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.Predicate;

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
            findMetadata(
                    context,
                    page.objects(),
                    object -> new HeadObject(list.bucket(), object.key(), null))
                .compose(metadata ->
                    respond(
                        context,
                        sizeOf(page),
                        rules -> ListResponseWriter.writeV2(list, page, rules, metadata))));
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
            findMetadata(
                    context,
                    page.versions(),
                    version -> new HeadObject(list.bucket(), version.key(), version.publicId()))
                .compose(metadata ->
                    respond(
                        context,
                        page.versions().size() + page.commonPrefixes().size(),
                        rules -> ListResponseWriter.writeVersions(list, page, rules, metadata))));
  }

  /// Looks up the entries one at a time if the request has `metadata=true`. A tree is exempt,
  /// because each lookup would go to its origins.
  private <T> Future<Map<T, ListedMetadata>> findMetadata(
      S3RequestContext context, List<T> entries, Function<T, HeadObject> toLookup) {
    if (!ListedMetadata.isRequested(context.head())
        || !(objectSource instanceof ShardedObjectSource)) {
      return Future.succeededFuture(Map.of());
    }
    var access = context.exchange().access().bucket();
    access.expectDecisions(2 * entries.size());
    Map<T, ListedMetadata> found = new HashMap<>();
    return SequentialFutures.forEach(
            entries,
            entry -> {
              context.exchange().requireConnected();
              var lookup = toLookup.apply(entry);
              return env.bus()
                  .request(CatalogContract.HEAD_OBJECT, lookup)
                  .map(object -> readable(access, lookup, object.info()))
                  .onSuccess(metadata -> found.put(entry, metadata))
                  .recover(cause ->
                      KintsugiException.from(cause).is(FailureCode.NOT_FOUND)
                          ? Future.succeededFuture()
                          : Future.failedFuture(cause));
            })
        .map(found);
  }

  /// Returns what HeadObject without a customer key and GetObjectTagging would tell the caller.
  private static ListedMetadata readable(BucketAccess access, HeadObject lookup, ObjectInfo info) {
    Predicate<S3Action> allowed =
        action -> {
          var request = access.toRequest(access.action(action, lookup.key(), lookup.versionId()));
          return access.rules().decide(request, info.attributes()).isAllowed();
        };
    boolean needsKey = EncryptionMetadata.mode(info.headers()) == EncryptionMode.SSE_C;
    return new ListedMetadata(
        !needsKey && allowed.test(S3Action.GET_OBJECT) ? info : null,
        allowed.test(S3Action.GET_OBJECT_TAGGING)
            ? VersionAttributes.tags(info.attributes())
            : Map.of());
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
