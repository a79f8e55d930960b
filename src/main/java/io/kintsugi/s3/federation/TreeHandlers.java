package io.kintsugi.s3.federation;

import io.kintsugi.contract.TreeContract;
import io.kintsugi.contract.TreeContract.EntryPage;
import io.kintsugi.contract.TreeContract.GetTree;
import io.kintsugi.contract.TreeContract.ListEntries;
import io.kintsugi.contract.TreeContract.Tree;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.s3.handler.BucketHandlers;
import io.kintsugi.s3.handler.GetHandlers;
import io.kintsugi.s3.http.S3RequestContext;
import io.kintsugi.s3.protocol.HttpHeaderFormat;
import io.kintsugi.s3.protocol.ListResponseWriter;
import io.kintsugi.s3.protocol.S3ErrorCode;
import io.kintsugi.s3.protocol.S3GatewayException;
import io.kintsugi.s3.protocol.S3Operation;
import io.kintsugi.s3.protocol.XmlWriter;
import io.vertx.core.Future;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Routes S3 operations on federated buckets. These buckets have no versions or tags, and are
/// read-only unless their tree allows writes.
public final class TreeHandlers {
  private final RuntimeEnvironment env;
  private final String region;
  private final GetHandlers reads;
  private final TreeWriteHandlers stores;
  private final TreeCopyHandlers copies;
  private final TreeMultipartHandlers uploads;

  public TreeHandlers(
      RuntimeEnvironment env,
      String region,
      TreeWriteHandlers stores,
      TreeCopyHandlers copies,
      TreeMultipartHandlers uploads) {
    this.env = env;
    this.region = region;
    this.stores = stores;
    this.copies = copies;
    this.uploads = uploads;
    reads = new GetHandlers(env, new TreeObjectSource(env));
  }

  public Future<Void> handle(S3RequestContext requested, S3Operation operation) {
    return switch (operation) {
      case S3Operation.HeadBucket(var bucket) ->
          find(bucket)
              .onSuccess(
                  _ -> requested.exchange().answer(200, Map.of("x-amz-bucket-region", region)))
              .mapEmpty();
      case S3Operation.GetBucketLocation(var bucket) ->
          find(bucket)
              .onSuccess(_ -> requested.exchange().answer(200, BucketHandlers.locationXml(region)))
              .mapEmpty();
      case S3Operation.GetBucketVersioning(var bucket) ->
          find(bucket)
              .onSuccess(_ ->
                  requested.exchange().answer(200, XmlWriter.document("VersioningConfiguration")))
              .mapEmpty();
      case S3Operation.GetBucketSetting get ->
          find(get.bucket())
              .onSuccess(_ -> BucketHandlers.answer(requested.exchange(), get.setting(), false))
              .mapEmpty();
      case S3Operation.GetObjectSetting get -> reads.setting(requested, get);
      case S3Operation.ListObjectsV1 list -> v1(requested, list);
      case S3Operation.ListObjectsV2 list -> v2(requested, list);
      case S3Operation.GetObject get -> reads.get(requested, get);
      case S3Operation.GetObjectAttributes get -> reads.attributes(requested, get);
      case S3Operation.ListObjectVersions _, S3Operation.ListUploads _ ->
          throw S3GatewayException.of(
              S3ErrorCode.NOT_IMPLEMENTED,
              "Federated buckets do not support listing versions or uploads.");
      case S3Operation.PutObject put -> stores.put(requested, put);
      case S3Operation.CopyObject copy -> copies.object(requested, copy);
      case S3Operation.DeleteObject delete -> stores.delete(requested, delete);
      case S3Operation.DeleteObjects(var bucket) -> stores.deleteMany(requested, bucket);
      case S3Operation.CreateUpload create ->
          writable(create.bucket()).compose(_ -> uploads.create(requested, create));
      case S3Operation.UploadPart put -> uploads.part(requested, put);
      case S3Operation.UploadPartCopy copy -> uploads.partCopy(requested, copy);
      case S3Operation.CompleteUpload complete -> uploads.complete(requested, complete);
      case S3Operation.AbortUpload abort -> uploads.abort(requested, abort);
      case S3Operation.ListParts list -> uploads.list(requested, list);
      case S3Operation.CreateBucket _ ->
          throw S3GatewayException.of(S3ErrorCode.BUCKET_ALREADY_OWNED_BY_YOU);
      default ->
          throw S3GatewayException.of(
              S3ErrorCode.ACCESS_DENIED,
              "This operation is not supported on federated buckets.");
    };
  }

  private Future<Tree> find(String bucket) {
    return env.bus().request(TreeContract.GET_TREE, new GetTree(bucket));
  }

  /// Rejects an upload to a read-only tree before the client sends any part.
  private Future<Tree> writable(String bucket) {
    return find(bucket)
        .map(tree -> {
          if (!tree.writes()) {
            throw S3GatewayException.of(
                S3ErrorCode.ACCESS_DENIED,
                "This federated bucket is read-only.");
          }
          return tree;
        });
  }

  private Future<Void> v1(S3RequestContext requested, S3Operation.ListObjectsV1 list) {
    return page(requested, list.bucket(), list.window(), list.marker())
        .onSuccess(page -> requested.exchange().answer(200, ListResponseWriter.v1(list, page)))
        .mapEmpty();
  }

  private Future<Void> v2(S3RequestContext requested, S3Operation.ListObjectsV2 list) {
    var token = list.token();
    var after = token == null ? list.startAfter() : ListResponseWriter.afterOf(token);
    return page(requested, list.bucket(), list.window(), after)
        .onSuccess(page -> requested.exchange().answer(200, ListResponseWriter.v2(list, page)))
        .mapEmpty();
  }

  private Future<CatalogContract.ObjectPage> page(
      S3RequestContext requested,
      String bucket,
      S3Operation.Window window,
      @Nullable String after) {
    return env.bus()
        .request(
            TreeContract.LIST_ENTRIES,
            new ListEntries(bucket, window.prefix(), window.delimiter(), after, window.max()))
        .map(page -> {
          TreeObjectSource.announce(requested.exchange(), page.silent());
          if (page.asOf() != null) {
            requested
                .exchange()
                .announce(TreeObjectSource.AS_OF, HttpHeaderFormat.date(page.asOf()));
          }
          return page(page);
        });
  }

  private static CatalogContract.ObjectPage page(EntryPage page) {
    return new CatalogContract.ObjectPage(
        page.entries().stream()
            .map(entry ->
                new CatalogContract.ListedObject(
                    entry.key(),
                    entry.etag(),
                    entry.stamp().sizeBytes(),
                    entry.etag(),
                    entry.stamp().modified()))
            .toList(),
        page.commonPrefixes(),
        page.next());
  }
}
