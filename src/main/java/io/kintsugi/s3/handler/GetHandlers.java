package io.kintsugi.s3.handler;

import io.kintsugi.contract.ObjectContract;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.model.ObjectInfo;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.s3.auth.SigV4Signature;
import io.kintsugi.s3.http.ResponseBodyStreamer;
import io.kintsugi.s3.http.S3Exchange;
import io.kintsugi.s3.http.S3RequestContext;
import io.kintsugi.s3.protocol.ByteRange;
import io.kintsugi.s3.protocol.HttpHeaderFormat;
import io.kintsugi.s3.protocol.ObjectHeaders;
import io.kintsugi.s3.protocol.ReadPreconditions;
import io.kintsugi.s3.protocol.RunningChecksum;
import io.kintsugi.s3.protocol.S3ErrorCode;
import io.kintsugi.s3.protocol.S3GatewayException;
import io.kintsugi.s3.protocol.S3Operation;
import io.kintsugi.s3.protocol.S3RequestHead;
import io.kintsugi.s3.protocol.XmlWriter;
import io.vertx.core.Future;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Handles GetObject, HeadObject and GetObjectAttributes, including ranges and preconditions.
public final class GetHandlers {
  /// A read restarts if the object changes between the metadata lookup and opening the data.
  private static final int TRIES_MAX = 3;

  /// The resolved parameters of a read.
  ///
  /// @param expectedVersionId the version that the range was computed for, or null for any
  /// @param partCount the object's number of parts, if one part is requested
  private record Plan(
      S3Operation.GetObject get,
      @Nullable ByteRange range,
      @Nullable String ofVersion,
      @Nullable Integer parts) {
    /// An empty part has no range, but must not be treated as a read of the entire object.
    boolean isEmpty() {
      return get.partNumber() != null && range == null;
    }
  }

  private final RuntimeEnvironment env;
  private final ObjectSource supply;

  public GetHandlers(RuntimeEnvironment env, ObjectSource supply) {
    this.env = env;
    this.supply = supply;
  }

  public Future<Void> get(S3RequestContext requested, S3Operation.GetObject get) {
    if (get.headOnly()) {
      return find(requested, get).map(found -> head(requested, get, found)).mapEmpty();
    }
    return read(requested, get, 1).recover(cause -> missed(requested, get, cause));
  }

  /// Unmet preconditions take precedence over an unsatisfiable range.
  private Future<Void> missed(
      S3RequestContext requested, S3Operation.GetObject get, Throwable cause) {
    var conditions = ReadPreconditions.of(requested.head(), "");
    if (conditions.isEmpty() || !KintsugiException.from(cause).is(FailureCode.INVALID_RANGE)) {
      return Future.failedFuture(cause);
    }
    return find(requested, get)
        .compose(found -> {
          var verdict = conditions.judge(found.info());
          if (verdict == ReadPreconditions.Verdict.GO_ON) {
            return Future.failedFuture(cause);
          }
          refuse(requested.exchange(), verdict, found.info());
          return Future.succeededFuture();
        });
  }

  public Future<Void> attributes(S3RequestContext requested, S3Operation.GetObjectAttributes get) {
    var plain = new S3Operation.GetObject(get.bucket(), get.key(), get.versionId(), null, true);
    return find(requested, plain)
        .onSuccess(found -> {
          var info = found.info();
          var xml =
              XmlWriter.document("GetObjectAttributesResponse")
                  .put("ETag", info.etag())
                  .put("StorageClass", "STANDARD")
                  .put("ObjectSize", info.sizeBytes());
          checksum(xml, info);
          if (!found.partSizes().isEmpty()) {
            xml.open("ObjectParts").put("PartsCount", found.partSizes().size()).close();
          }
          var exchange = requested.exchange();
          exchange.response().putHeader("Last-Modified", HttpHeaderFormat.date(info.created()));
          exchange.announce(PutHandlers.VERSION_ID, found.publicId());
          exchange.answer(200, xml);
        })
        .mapEmpty();
  }

  private static void checksum(XmlWriter xml, ObjectInfo info) {
    info.headers()
        .forEach((name, sum) -> {
          var kind = RunningChecksum.Kind.of(name);
          if (kind != null) {
            xml.open("Checksum")
                .put("Checksum" + kind, sum)
                .put("ChecksumType", "FULL_OBJECT")
                .close();
          }
        });
  }

  /// Handles object sub-resources such as `acl` and `tagging`.
  public Future<Void> setting(S3RequestContext requested, S3Operation.GetObjectSetting get) {
    var plain = new S3Operation.GetObject(get.bucket(), get.key(), get.versionId(), null, true);
    return find(requested, plain)
        .onSuccess(_ -> BucketHandlers.answer(requested.exchange(), get.setting(), true))
        .mapEmpty();
  }

  private Future<CatalogContract.ObjectHead> find(
      S3RequestContext requested, S3Operation.GetObject get) {
    return supply.head(requested.exchange(), get);
  }

  private Future<Void> read(S3RequestContext requested, S3Operation.GetObject get, int attempt) {
    var range = ByteRange.parse(requested.head().header("range"));
    boolean headFirst =
        get.partNumber() != null || (range != null && requested.head().header("if-range") != null);
    return headFirst
        ? find(requested, get)
            .compose(found -> {
              var plan = plan(requested.head(), get, range, found);
              return plan.isEmpty()
                  ? Future.succeededFuture(head(requested, get, found))
                  : open(requested, plan, attempt);
            })
        : open(requested, new Plan(get, range, null, null), attempt);
  }

  private static Plan plan(
      S3RequestHead head,
      S3Operation.GetObject get,
      @Nullable ByteRange range,
      CatalogContract.ObjectHead found) {
    var number = get.partNumber();
    if (number != null) {
      var part = part(found.partSizes(), found.info().sizeBytes(), number);
      int parts = found.partSizes().size();
      return new Plan(get, part, found.versionId(), parts == 0 ? null : Integer.valueOf(parts));
    }
    return new Plan(get, stillHolds(head, found.info()) ? range : null, found.versionId(), null);
  }

  /// Returns the byte range of a part, or null if it is empty.
  private static @Nullable ByteRange part(List<Long> sizes, long sizeBytes, int number) {
    if (number > Math.max(1, sizes.size())) {
      throw S3GatewayException.of(S3ErrorCode.INVALID_PART_NUMBER);
    }
    long offset = sizes.stream().limit(number - 1L).mapToLong(Long::longValue).sum();
    long length = sizes.isEmpty() ? sizeBytes : sizes.get(number - 1);
    return length == 0 ? null : new ByteRange(offset, offset + length - 1, null);
  }

  private static boolean stillHolds(S3RequestHead head, ObjectInfo info) {
    var text = head.header("if-range");
    if (text == null) {
      return true;
    }
    var date = SigV4Signature.httpDate(text);
    return date == null
        ? ReadPreconditions.etag(text).equals(info.etag())
        : HttpHeaderFormat.date(info.created()).equals(text.strip());
  }

  private Future<Void> open(S3RequestContext requested, Plan plan, int attempt) {
    var exchange = requested.exchange();
    var source = env.streams().await(StreamTransport.OBJECT_WINDOW_BYTES);
    source.pause();
    exchange.onGone(
        () -> source.cancel(KintsugiException.of(FailureCode.CANCELLED, "The client disconnected")));
    var get = plan.get();
    var range = plan.range();
    var request =
        new ObjectContract.GetObject(
            get.bucket(),
            get.key(),
            get.versionId(),
            range == null ? null : range.first(),
            range == null ? null : range.last(),
            range == null ? null : range.suffixBytes(),
            source.ticket());
    return supply
        .open(exchange, request)
        .compose(reading -> {
          var version = plan.ofVersion();
          if (version == null || version.equals(reading.versionId())) {
            begin(requested, plan, reading, source);
            return Future.<Void>succeededFuture();
          }
          source.cancel(
              KintsugiException.of(FailureCode.CANCELLED, "The object changed during the read"));
          return attempt < TRIES_MAX
              ? read(requested, get, attempt + 1)
              : Future.<Void>failedFuture(S3GatewayException.of(S3ErrorCode.OPERATION_ABORTED));
        })
        .onFailure(cause -> source.cancel(KintsugiException.from(cause)));
  }

  private static void begin(
      S3RequestContext requested,
      Plan plan,
      ObjectContract.Reading reading,
      ByteStreamSource source) {
    var exchange = requested.exchange();
    exchange.announce(PutHandlers.VERSION_ID, reading.publicId());
    var verdict = ReadPreconditions.of(requested.head(), "").judge(reading.info());
    if (verdict != ReadPreconditions.Verdict.GO_ON) {
      source.cancel(KintsugiException.of(FailureCode.CANCELLED, "A precondition is not met"));
      refuse(exchange, verdict, reading.info());
      return;
    }
    var slice = new ByteRange.Slice(reading.offset(), reading.lengthBytes());
    var headers = headers(requested.head(), reading.info(), plan.range() != null, slice);
    if (plan.parts() != null) {
      headers.put("x-amz-mp-parts-count", plan.parts().toString());
    }
    if (reading.copied() != null) {
      headers.put("x-kintsugi-served-from", "cache");
      headers.put("x-kintsugi-cached-at", HttpHeaderFormat.date(reading.copied()));
    }
    new ResponseBodyStreamer(
            exchange, source, plan.range() == null ? 200 : 206, headers, slice.lengthBytes())
        .start();
  }

  private static Void head(
      S3RequestContext requested, S3Operation.GetObject get, CatalogContract.ObjectHead found) {
    var exchange = requested.exchange();
    var info = found.info();
    exchange.announce(PutHandlers.VERSION_ID, found.publicId());
    var verdict = ReadPreconditions.of(requested.head(), "").judge(info);
    if (verdict != ReadPreconditions.Verdict.GO_ON) {
      refuse(exchange, verdict, info);
      return null;
    }
    var plan =
        plan(requested.head(), get, ByteRange.parse(requested.head().header("range")), found);
    var range = plan.range();
    long wholeBytes = plan.isEmpty() ? 0 : info.sizeBytes();
    var slice = range == null ? new ByteRange.Slice(0, wholeBytes) : range.within(info.sizeBytes());
    var headers = headers(requested.head(), info, range != null, slice);
    headers.put("content-length", Long.toString(slice.lengthBytes()));
    if (plan.parts() != null) {
      headers.put("x-amz-mp-parts-count", plan.parts().toString());
    }
    exchange.answer(range == null ? 200 : 206, headers);
    return null;
  }

  private static Map<String, String> headers(
      S3RequestHead head, ObjectInfo info, boolean partial, ByteRange.Slice slice) {
    var headers = new LinkedHashMap<>(ObjectHeaders.of(info, head, !partial));
    if (partial) {
      long last = slice.offset() + slice.lengthBytes() - 1;
      headers.put("content-range", "bytes " + slice.offset() + "-" + last + "/" + info.sizeBytes());
    }
    return headers;
  }

  private static void refuse(
      S3Exchange exchange, ReadPreconditions.Verdict verdict, ObjectInfo info) {
    if (verdict == ReadPreconditions.Verdict.NOT_MODIFIED) {
      exchange.answer(304, ObjectHeaders.validators(info));
    } else {
      exchange.fail(S3GatewayException.of(S3ErrorCode.PRECONDITION_FAILED));
    }
  }
}
