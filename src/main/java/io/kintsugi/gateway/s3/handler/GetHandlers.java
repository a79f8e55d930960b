package io.kintsugi.gateway.s3.handler;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.model.checksum.BodyChecksum;
import io.kintsugi.contract.model.checksum.ObjectChecksum;
import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.s3.http.ResponseBodyStreamer;
import io.kintsugi.gateway.s3.http.S3RequestContext;
import io.kintsugi.gateway.s3.protocol.ChecksumHeaders;
import io.kintsugi.gateway.s3.protocol.EncryptionHeaders;
import io.kintsugi.gateway.s3.protocol.HttpHeaderFormat;
import io.kintsugi.gateway.s3.protocol.ObjectAttributesQuery;
import io.kintsugi.gateway.s3.protocol.ObjectHeaders;
import io.kintsugi.gateway.s3.protocol.RangeHeader;
import io.kintsugi.gateway.s3.protocol.ReadPreconditions;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import io.kintsugi.gateway.s3.protocol.TagSet;
import io.kintsugi.gateway.web.DownloadWindow;
import io.vertx.core.Future;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Handles GetObject, HeadObject and GetObjectAttributes, including ranges and preconditions.
public final class GetHandlers {
  /// A read restarts if the object changes between the metadata lookup and opening the data.
  private static final int MAX_ATTEMPTS = 3;

  /// The resolved parameters of a read.
  ///
  /// @param expectedVersionId the version that the range was computed for, or null for any
  /// @param partHeaders the additional response headers if one part is requested
  private record ReadPlan(
      S3Operation.GetObject get,
      ByteRange range,
      @Nullable String expectedVersionId,
      Map<String, String> partHeaders) {
    /// An empty part has no range, but must not be treated as a read of the entire object.
    boolean isEmptyPart() {
      return get.partNumber() != null && !range.hasBounds();
    }
  }

  private final RuntimeEnvironment env;
  private final ObjectSource objectSource;

  public GetHandlers(RuntimeEnvironment env, ObjectSource objectSource) {
    this.env = env;
    this.objectSource = objectSource;
  }

  public Future<Void> get(S3RequestContext context, S3Operation.GetObject get) {
    if (get.headOnly()) {
      return find(context, get)
          .compose(object ->
              findPartHeaders(context, get, object)
                  .map(partHeaders -> sendHeaders(context, get, object, partHeaders)));
    }
    return read(context, get, 1).recover(cause -> onReadFailed(context, get, cause));
  }

  /// A denial and unmet preconditions take precedence over an unsatisfiable range, which tells the
  /// size.
  private Future<Void> onReadFailed(
      S3RequestContext context, S3Operation.GetObject get, Throwable cause) {
    if (!KintsugiException.from(cause).is(FailureCode.INVALID_RANGE)) {
      return Future.failedFuture(cause);
    }
    return find(context, get)
        .compose(object -> {
          if (isSuffixOfEmpty(RangeHeader.parse(context.head().header("range")), object.info())) {
            return Future.succeededFuture(sendHeaders(context, get, object, Map.of()));
          }
          return endsAtCondition(context, object.info())
              ? Future.succeededFuture()
              : Future.failedFuture(cause);
        });
  }

  /// S3 answers a request for the last bytes of an empty object with 200 and no content.
  private static boolean isSuffixOfEmpty(ByteRange range, ObjectInfo info) {
    return info.sizeBytes() == 0 && range.suffixBytes() != null && range.suffixBytes() > 0;
  }

  public Future<Void> getAttributes(S3RequestContext context, S3Operation.GetObjectAttributes get) {
    var query = ObjectAttributesQuery.parse(context.head());
    var exchange = context.exchange();
    return find(
            context,
            new S3Operation.GetObject(get.bucket(), get.key(), get.versionId(), null, true))
        .compose(object -> {
          var info = object.info();
          exchange.addResponseHeader(PutHandlers.VERSION_ID_HEADER, object.publicId());
          if (endsAtCondition(context, info)) {
            return Future.succeededFuture();
          }
          return findPartChecksums(object, query.partNumberMarker(), query.partsToList())
              .onSuccess(checksums -> {
                exchange.addResponseHeader(
                    "Last-Modified", HttpHeaderFormat.formatDate(info.created()));
                exchange.respond(200, query.toXml(object, checksums));
              })
              .mapEmpty();
        });
  }

  private Future<List<BodyChecksum>> findPartChecksums(
      CatalogContract.ObjectHead object, int skip, int max) {
    var whole = ObjectChecksum.fromHeaders(object.info().headers());
    if (max == 0 || skip >= object.partSizes().size() || whole == null) {
      return Future.succeededFuture(List.of());
    }
    return env.bus()
        .request(
            CatalogMultipartContract.LIST_PART_CHECKSUMS,
            new CatalogMultipartContract.ListPartChecksums(object.versionId(), skip, max))
        // A copy can have a checksum of another algorithm than the parts of its source.
        .map(page ->
            page.checksums().stream()
                .filter(part -> part.checksum().algorithm() == whole.algorithm())
                .toList());
  }

  /// Returns the response headers for a read of one part of a multipart object, otherwise none.
  private Future<Map<String, String>> findPartHeaders(
      S3RequestContext context, S3Operation.GetObject get, CatalogContract.ObjectHead object) {
    var number = get.partNumber();
    if (number == null || object.partSizes().isEmpty()) {
      return Future.succeededFuture(Map.of());
    }
    var objectChecksum = ObjectChecksum.fromHeaders(object.info().headers());
    return findPartChecksums(
            object, number - 1, ChecksumHeaders.isModeEnabled(context.head()) ? 1 : 0)
        .map(checksums -> {
          var headers = new LinkedHashMap<String, String>();
          headers.put("x-amz-mp-parts-count", Integer.toString(object.partSizes().size()));
          if (objectChecksum != null && !checksums.isEmpty()) {
            headers.putAll(
                ChecksumHeaders.forResponse(
                    checksums.getFirst().checksum(), objectChecksum.type()));
          }
          return headers;
        });
  }

  public Future<Void> getTags(S3RequestContext context, S3Operation.GetObjectTagging get) {
    return objectSource
        .head(
            context.exchange(),
            new S3Operation.GetObject(get.bucket(), get.key(), get.versionId(), null, true))
        .onSuccess(object -> {
          context.exchange().addResponseHeader(PutHandlers.VERSION_ID_HEADER, object.publicId());
          context
              .exchange()
              .respond(200, TagSet.toXml(VersionAttributes.tags(object.info().attributes())));
        })
        .mapEmpty();
  }

  /// Refuses an upload whose condition is not met at the start. The completion checks it again.
  public Future<?> requireUploadCondition(
      S3RequestContext context, S3Operation.CreateUpload create) {
    var condition = ReadPreconditions.parseWriteCondition(context.head());
    if (condition.equals(WritePrecondition.NONE)) {
      return Future.succeededFuture();
    }
    var access = context.exchange().access().bucket();
    var get = new S3Operation.GetObject(create.bucket(), create.key(), null, null, true);
    return access
        .requireReadForPrecondition(access.target().withPrecondition(condition))
        .compose(_ -> objectSource.head(context.exchange(), get))
        .transform(found -> {
          if (found.failed()
              && S3GatewayException.from(found.cause()).code() != S3ErrorCode.NO_SUCH_KEY) {
            return Future.failedFuture(found.cause());
          }
          return condition.matchesEtag(found.succeeded() ? found.result().info().etag() : null)
              ? Future.succeededFuture()
              : Future.failedFuture(WritePrecondition.notMet(create.key(), found.succeeded()));
        });
  }

  private Future<CatalogContract.ObjectHead> find(
      S3RequestContext context, S3Operation.GetObject get) {
    return objectSource
        .head(context.exchange(), get)
        .map(object -> RequestEncryption.verifyCustomerKey(context, object));
  }

  private Future<Void> read(S3RequestContext context, S3Operation.GetObject get, int attempt) {
    var range = RangeHeader.parse(context.head().header("range"));
    boolean needsMetadata =
        get.partNumber() != null
            || (range.hasBounds() && context.head().header("if-range") != null);
    return needsMetadata
        ? find(context, get)
            .compose(object ->
                findPartHeaders(context, get, object)
                    .compose(partHeaders -> {
                      var plan = planRead(context.head(), get, range, object, partHeaders);
                      return plan.isEmptyPart()
                          ? Future.succeededFuture(sendHeaders(context, get, object, partHeaders))
                          : open(context, plan, attempt);
                    }))
        : open(context, new ReadPlan(get, range, null, Map.of()), attempt);
  }

  private static ReadPlan planRead(
      S3RequestHead head,
      S3Operation.GetObject get,
      ByteRange range,
      CatalogContract.ObjectHead object,
      Map<String, String> partHeaders) {
    var number = get.partNumber();
    if (number != null) {
      var part = partRange(object.partSizes(), object.info().sizeBytes(), number);
      return new ReadPlan(get, part, object.versionId(), partHeaders);
    }
    boolean applies = matchesIfRange(head, object.info()) && !isSuffixOfEmpty(range, object.info());
    return new ReadPlan(get, applies ? range : ByteRange.ALL, object.versionId(), partHeaders);
  }

  /// Returns the byte range of a part, which has no bounds if the part is empty.
  private static ByteRange partRange(List<Long> sizes, long sizeBytes, int number) {
    if (number > Math.max(1, sizes.size())) {
      throw S3GatewayException.of(
          S3ErrorCode.INVALID_PART_NUMBER,
          Map.of(
              "PartNumberRequested", Integer.toString(number),
              "ActualPartCount", Integer.toString(Math.max(1, sizes.size()))));
    }
    long offset = sizes.stream().limit(number - 1L).mapToLong(Long::longValue).sum();
    long length = sizes.isEmpty() ? sizeBytes : sizes.get(number - 1);
    return length == 0 ? ByteRange.ALL : new ByteRange(offset, offset + length - 1, null);
  }

  private static boolean matchesIfRange(S3RequestHead head, ObjectInfo info) {
    var text = head.header("if-range");
    if (text == null) {
      return true;
    }
    var date = HttpHeaderFormat.parseDate(text);
    return date == null
        ? WritePrecondition.unquote(text).equals(info.etag())
        : HttpHeaderFormat.formatDate(info.created()).equals(text.strip());
  }

  private Future<Void> open(S3RequestContext context, ReadPlan plan, int attempt) {
    var exchange = context.exchange();
    var customerKey = EncryptionHeaders.customerKey(context.head());
    var window = new DownloadWindow(env, exchange.request().connection(), context.caller());
    var source = window.source();
    exchange.onDisconnect(
        () -> source.cancel(KintsugiException.cancelled("The client disconnected")));
    var get = plan.get();
    var range = plan.range();
    var request =
        new ObjectContract.GetObject(
            get.bucket(),
            get.key(),
            get.versionId(),
            range,
            source.ticket(),
            customerKey,
            context.caller());
    // Starting from a future ensures that a thrown exception also cancels the stream.
    return Future.succeededFuture()
        .compose(_ -> objectSource.open(exchange, request))
        .compose(opened -> {
          var version = plan.expectedVersionId();
          if (version == null || version.equals(opened.versionId())) {
            sendBody(context, plan, opened, window);
            return Future.<Void>succeededFuture();
          }
          source.cancel(KintsugiException.cancelled("The object changed during the read"));
          return attempt < MAX_ATTEMPTS
              ? read(context, get, attempt + 1)
              : Future.<Void>failedFuture(S3GatewayException.of(S3ErrorCode.OPERATION_ABORTED));
        })
        .onFailure(cause -> source.cancel(KintsugiException.from(cause)));
  }

  private static void sendBody(
      S3RequestContext context,
      ReadPlan plan,
      ObjectContract.ObjectOpened opened,
      DownloadWindow window) {
    var exchange = context.exchange();
    exchange.addResponseHeader(PutHandlers.VERSION_ID_HEADER, opened.publicId());
    if (endsAtCondition(context, opened.info())) {
      window.source().cancel(KintsugiException.cancelled("A precondition is not met"));
      return;
    }
    VersionStateHeaders.addForRead(context, plan.get(), opened.info());
    var slice = new ByteRange.Slice(opened.offset(), opened.lengthBytes());
    var headers = responseHeaders(context.head(), opened.info(), plan.range().hasBounds(), slice);
    headers.putAll(plan.partHeaders());
    if (opened.cachedAt() != null) {
      headers.put("x-kintsugi-served-from", "cache");
      headers.put("x-kintsugi-cached-at", HttpHeaderFormat.formatDate(opened.cachedAt()));
    }
    new ResponseBodyStreamer(
            exchange, window, plan.range().hasBounds() ? 206 : 200, headers, slice.lengthBytes())
        .start();
  }

  private static Void sendHeaders(
      S3RequestContext context,
      S3Operation.GetObject get,
      CatalogContract.ObjectHead object,
      Map<String, String> partHeaders) {
    var exchange = context.exchange();
    var info = object.info();
    exchange.addResponseHeader(PutHandlers.VERSION_ID_HEADER, object.publicId());
    if (endsAtCondition(context, info)) {
      return null;
    }
    var plan =
        planRead(
            context.head(),
            get,
            RangeHeader.parse(context.head().header("range")),
            object,
            partHeaders);
    var range = plan.range();
    var slice = range.resolve(plan.isEmptyPart() ? 0 : info.sizeBytes());
    var headers = responseHeaders(context.head(), info, range.hasBounds(), slice);
    VersionStateHeaders.addForRead(context, get, info);
    headers.put("content-length", Long.toString(slice.lengthBytes()));
    headers.putAll(partHeaders);
    exchange.respond(range.hasBounds() ? 206 : 200, headers);
    return null;
  }

  private static Map<String, String> responseHeaders(
      S3RequestHead head, ObjectInfo info, boolean partial, ByteRange.Slice slice) {
    var headers =
        new LinkedHashMap<>(
            ObjectHeaders.forResponse(info, head, slice.lengthBytes() == info.sizeBytes()));
    if (partial) {
      long last = slice.offset() + slice.lengthBytes() - 1;
      headers.put("content-range", "bytes " + slice.offset() + "-" + last + "/" + info.sizeBytes());
    }
    return headers;
  }

  /// Responds and returns true if a precondition is not met.
  private static boolean endsAtCondition(S3RequestContext context, ObjectInfo info) {
    var result = ReadPreconditions.parse(context.head(), "").evaluate(info);
    var exchange = context.exchange();
    if (result == ReadPreconditions.Result.NOT_MODIFIED) {
      exchange.respond(304, ObjectHeaders.forNotModified(info, context.head()));
    } else if (result != ReadPreconditions.Result.PROCEED) {
      var condition =
          context.head().header("if-match") == null ? "If-Unmodified-Since" : "If-Match";
      exchange.fail(
          S3GatewayException.of(S3ErrorCode.PRECONDITION_FAILED, Map.of("Condition", condition)));
    }
    return result != ReadPreconditions.Result.PROCEED;
  }
}
