package io.kintsugi.gateway.s3.tree;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.StoredHeaders;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.tree.TreeContract;
import io.kintsugi.contract.tree.TreeContract.Entry;
import io.kintsugi.contract.tree.TreeContract.EntryPage;
import io.kintsugi.contract.tree.TreeContract.FindEntry;
import io.kintsugi.contract.tree.TreeContract.GetTree;
import io.kintsugi.contract.tree.TreeContract.ListEntries;
import io.kintsugi.contract.tree.TreeContract.ReadEntry;
import io.kintsugi.contract.tree.TreeContract.UnreachableOrigin;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.UntrustedText;
import io.kintsugi.gateway.s3.handler.ObjectSource;
import io.kintsugi.gateway.s3.http.S3Exchange;
import io.kintsugi.gateway.s3.protocol.HttpHeaderFormat;
import io.kintsugi.gateway.s3.protocol.ListResponseWriter;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.vertx.core.Future;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Presents the files of a tree as objects. The ETag serves as the version id.
record TreeObjectSource(RuntimeEnvironment env) implements ObjectSource {
  private static final String NULL_VERSION = "null";

  /// Indicates whether all origins of the bucket responded.
  static final String COMPLETE_HEADER = "x-kintsugi-complete";

  /// The time of the last known state, when the current state is unavailable.
  static final String AS_OF_HEADER = "x-kintsugi-as-of";

  /// The number of special files and unfollowed links that a listing page omits.
  static final String SKIPPED_HEADER = "x-kintsugi-skipped";

  static final String UNREACHABLE_ORIGINS_HEADER = "x-kintsugi-unreachable-origins";

  @Override
  public Future<CatalogContract.ObjectHead> head(S3Exchange exchange, S3Operation.GetObject get) {
    requireNoVersion(get.versionId());
    return env.bus()
        .request(TreeContract.FIND_ENTRY, new FindEntry(get.bucket(), get.key()))
        .map(found -> {
          exchange.access().object().requireLinkTarget(found.entry(), found.asOf() != null);
          addCompletenessHeaders(exchange, found.unreachable());
          exchange.addResponseHeader(
              AS_OF_HEADER,
              found.asOf() == null ? null : HttpHeaderFormat.formatDate(found.asOf()));
          var entry = found.entry();
          return new CatalogContract.ObjectHead(
              get.bucket(), get.key(), entry.etag(), toObjectInfo(entry), List.of(), null);
        });
  }

  @Override
  public Future<ObjectContract.ObjectOpened> open(
      S3Exchange exchange, ObjectContract.GetObject request) {
    requireNoVersion(request.versionId());
    return env.bus()
        .request(
            TreeContract.READ_ENTRY,
            new ReadEntry(
                request.bucket(),
                request.key(),
                request.range(),
                request.destination(),
                request.caller()))
        .map(opened -> {
          exchange.access().object().requireLinkTarget(opened.entry(), opened.asOf() != null);
          addCompletenessHeaders(exchange, opened.unreachable());
          exchange.addResponseHeader("x-kintsugi-served-from", opened.servedFrom());
          var entry = opened.entry();
          return new ObjectContract.ObjectOpened(
              entry.etag(),
              toObjectInfo(entry),
              opened.offset(),
              opened.lengthBytes(),
              null,
              opened.asOf());
        });
  }

  static void requireNoVersion(@Nullable String versionId) {
    if (versionId != null && !versionId.equals(NULL_VERSION)) {
      throw S3GatewayException.of(S3ErrorCode.NO_SUCH_VERSION);
    }
  }

  static void addCompletenessHeaders(S3Exchange exchange, List<UnreachableOrigin> unreachable) {
    exchange.addResponseHeader(COMPLETE_HEADER, Boolean.toString(unreachable.isEmpty()));
    exchange.addResponseHeader(
        UNREACHABLE_ORIGINS_HEADER,
        unreachable.isEmpty()
            ? null
            : unreachable.stream()
                .map(UnreachableOrigin::originId)
                .collect(Collectors.joining(",")));
  }

  static ObjectInfo toObjectInfo(Entry entry) {
    var info = entry.info();
    return new ObjectInfo(
        entry.fingerprint().sizeBytes(),
        entry.etag(),
        info == null ? null : info.contentType(),
        info == null ? Map.of() : info.headers(),
        info == null ? Map.of() : info.metadata(),
        entry.fingerprint().modified());
  }

  @Override
  public Future<CatalogContract.ObjectPage> list(
      S3Exchange exchange,
      String bucket,
      S3Operation.ListOptions listOptions,
      @Nullable String after) {
    return env.bus()
        .request(
            TreeContract.LIST_ENTRIES,
            new ListEntries(
                bucket, listOptions.prefix(), listOptions.delimiter(), after, listOptions.max()))
        .compose(
            page -> page.complete() ? Future.succeededFuture(page) : acceptPartial(bucket, page))
        .map(page -> {
          addCompletenessHeaders(exchange, page.unreachable());
          if (page.asOf() != null) {
            exchange.addResponseHeader(AS_OF_HEADER, HttpHeaderFormat.formatDate(page.asOf()));
          }
          if (!page.skipped().isEmpty()) {
            exchange.addResponseHeader(SKIPPED_HEADER, Integer.toString(page.skipped().size()));
          }
          return toObjectPage(page);
        });
  }

  /// Lists every key as its only version, `null`.
  Future<Void> listVersions(S3Exchange exchange, S3Operation.ListObjectVersions list) {
    requireNoVersion(list.versionMarker());
    return list(exchange, list.bucket(), list.listOptions(), list.keyMarker())
        .onSuccess(page -> {
          var versions =
              page.objects().stream()
                  .map(object ->
                      new CatalogContract.ListedVersion(
                          object.key(),
                          NULL_VERSION,
                          true,
                          false,
                          object.sizeBytes(),
                          object.etag(),
                          object.created(),
                          object.storageClass(),
                          null))
                  .toList();
          var next = page.nextAfter();
          exchange.respond(
              200,
              ListResponseWriter.writeVersions(
                  list,
                  new CatalogContract.VersionPage(
                      versions, page.commonPrefixes(), next, next == null ? null : NULL_VERSION),
                  exchange.access().rules(),
                  Map.of()));
        })
        .mapEmpty();
  }

  /// Fails unless the tree opts in, because S3 clients treat an unlisted file as deleted.
  private Future<EntryPage> acceptPartial(String bucket, EntryPage page) {
    return env.bus()
        .request(TreeContract.GET_TREE, new GetTree(bucket))
        .map(tree -> {
          if (tree.partialListings()) {
            return page;
          }
          var first = page.unreachable().getFirst();
          if (first.unreadableKey() != null) {
            throw S3GatewayException.of(
                S3ErrorCode.SERVICE_UNAVAILABLE,
                ("Cannot list all files of %s: %s is unreadable on origin %s. Make it readable,"
                        + " define the tree with --exclude for it, or list another prefix.")
                    .formatted(
                        bucket, UntrustedText.printable(first.unreadableKey()), first.originId()));
          }
          var origins = page.unreachable().stream().map(UnreachableOrigin::originId).toList();
          throw S3GatewayException.of(
              S3ErrorCode.SERVICE_UNAVAILABLE,
              ("Cannot list all files of %s on origins %s. Run 'kintsugi trees files %s'"
                      + " for the cause, or define the tree with --partial-listings.")
                  .formatted(bucket, origins, bucket));
        });
  }

  private static CatalogContract.ObjectPage toObjectPage(EntryPage page) {
    return new CatalogContract.ObjectPage(
        page.entries().stream()
            .map(entry ->
                new CatalogContract.ListedObject(
                    entry.key(),
                    entry.etag(),
                    entry.fingerprint().sizeBytes(),
                    entry.etag(),
                    entry.fingerprint().modified(),
                    toObjectInfo(entry).headers().get(StoredHeaders.STORAGE_CLASS),
                    null))
            .toList(),
        page.commonPrefixes(),
        page.next());
  }
}
