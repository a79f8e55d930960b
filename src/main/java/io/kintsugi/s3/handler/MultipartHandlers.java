package io.kintsugi.s3.handler;

import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.s3.auth.PayloadSigningMode;
import io.kintsugi.s3.http.BufferedRequestBody;
import io.kintsugi.s3.http.KeepAliveResponse;
import io.kintsugi.s3.http.S3RequestContext;
import io.kintsugi.s3.protocol.ListResponseWriter;
import io.kintsugi.s3.protocol.ObjectHeaders;
import io.kintsugi.s3.protocol.ReadPreconditions;
import io.kintsugi.s3.protocol.S3Operation;
import io.kintsugi.s3.protocol.UriEncoding;
import io.kintsugi.s3.protocol.XmlRequestParser;
import io.kintsugi.s3.protocol.XmlWriter;
import io.vertx.core.Future;
import java.util.List;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Handles creating, completing, aborting and listing multipart uploads. [PutHandlers] receives the
/// part data.
public final class MultipartHandlers {
  private static final int DOCUMENT_BYTES_MAX = 8 * 1024 * 1024;

  /// Sorts after every key with the same prefix.
  private static final String LAST_OF_ALL = Character.toString(Character.MAX_CODE_POINT);

  private final RuntimeEnvironment env;
  private final KeepAliveResponse timeout;

  public MultipartHandlers(RuntimeEnvironment env, KeepAliveResponse timeout) {
    this.env = env;
    this.timeout = timeout;
  }

  public Future<Void> create(S3RequestContext requested, S3Operation.CreateUpload create) {
    ObjectHeaders.refuseUnkept(requested.head());
    var info = ObjectHeaders.info(requested.head(), 0, env.clock().instant());
    return env.bus()
        .request(
            CatalogMultipartContract.CREATE_UPLOAD,
            new CatalogMultipartContract.CreateUpload(create.bucket(), create.key(), info))
        .onSuccess(upload -> requested.exchange().answer(200, created(create, upload.uploadId())))
        .mapEmpty();
  }

  public static XmlWriter created(S3Operation.CreateUpload create, String uploadId) {
    return XmlWriter.document("InitiateMultipartUploadResult")
        .put("Bucket", create.bucket())
        .put("Key", create.key())
        .put("UploadId", uploadId);
  }

  public Future<Void> complete(S3RequestContext requested, S3Operation.CompleteUpload complete) {
    return listed(requested)
        .compose(parts -> {
          var response =
              env.bus()
                  .request(
                      CatalogMultipartContract.COMPLETE_UPLOAD,
                      new CatalogMultipartContract.CompleteUpload(
                          complete.bucket(),
                          complete.key(),
                          complete.uploadId(),
                          parts,
                          ReadPreconditions.ofTarget(requested.head()),
                          wholeBytes(requested)))
                  .map(committed -> {
                    requested.exchange().announce(PutHandlers.VERSION_ID, committed.publicId());
                    return completed(requested, complete, committed.info().etag());
                  });
          return timeout.answer(requested.exchange(), response);
        });
  }

  public static @Nullable Long wholeBytes(S3RequestContext requested) {
    return PayloadSigningMode.length(requested.head().header("x-amz-mp-object-size"));
  }

  public Future<List<CatalogMultipartContract.PartRef>> listed(S3RequestContext requested) {
    return BufferedRequestBody.read(env, requested, DOCUMENT_BYTES_MAX, false)
        .map(XmlRequestParser::complete);
  }

  public static XmlWriter completed(
      S3RequestContext requested, S3Operation.CompleteUpload complete, String etag) {
    var host = requested.head().header("host");
    var location =
        "http://"
            + (host == null ? "" : host)
            + "/"
            + UriEncoding.encode(complete.bucket() + "/" + complete.key(), true);
    return XmlWriter.document("CompleteMultipartUploadResult")
        .put("Location", location)
        .put("Bucket", complete.bucket())
        .put("Key", complete.key())
        .put("ETag", ObjectHeaders.quoted(etag));
  }

  public Future<Void> abort(S3RequestContext requested, S3Operation.AbortUpload abort) {
    return env.bus()
        .request(
            CatalogMultipartContract.ABORT_UPLOAD,
            new CatalogMultipartContract.AbortUpload(abort.bucket(), abort.key(), abort.uploadId()))
        .onSuccess(_ -> requested.exchange().answer(204))
        .mapEmpty();
  }

  public Future<Void> parts(S3RequestContext requested, S3Operation.ListParts list) {
    return parts(requested, list, list.bucket(), list.key());
  }

  /// Lists parts that are stored under `bucket` and `key`, which may be a staging location.
  public Future<Void> parts(
      S3RequestContext requested, S3Operation.ListParts list, String bucket, String key) {
    return env.bus()
        .request(
            CatalogMultipartContract.LIST_PARTS,
            new CatalogMultipartContract.ListParts(
                bucket, key, list.uploadId(), list.afterNumber(), list.max()))
        .onSuccess(parts -> requested.exchange().answer(200, xml(list, parts)))
        .mapEmpty();
  }

  private static XmlWriter xml(S3Operation.ListParts list, CatalogMultipartContract.Parts parts) {
    var xml =
        XmlWriter.document("ListPartsResult")
            .put("Bucket", list.bucket())
            .put("Key", ListResponseWriter.text(list.key(), list.urlEncoded()))
            .put("UploadId", list.uploadId())
            .put("PartNumberMarker", list.afterNumber())
            .put("MaxParts", list.max())
            .put("IsTruncated", parts.truncated())
            .put("EncodingType", list.urlEncoded() ? "url" : null);
    if (parts.truncated() && !parts.parts().isEmpty()) {
      xml.put("NextPartNumberMarker", parts.parts().getLast().number());
    }
    for (var part : parts.parts()) {
      xml.open("Part")
          .put("PartNumber", part.number())
          .put("LastModified", part.created())
          .put("ETag", ObjectHeaders.quoted(part.etag()))
          .put("Size", part.sizeBytes())
          .close();
    }
    ListResponseWriter.owner(xml, "Initiator");
    ListResponseWriter.owner(xml, "Owner");
    return xml.put("StorageClass", "STANDARD");
  }

  public Future<Void> list(S3RequestContext requested, S3Operation.ListUploads list) {
    return env.bus()
        .request(
            CatalogMultipartContract.LIST_UPLOADS,
            new CatalogMultipartContract.ListUploads(
                list.bucket(),
                list.window().prefix(),
                list.keyMarker(),
                list.keyMarker() == null ? null : list.uploadIdMarker(),
                list.window().max()))
        .onSuccess(uploads -> requested.exchange().answer(200, xml(list, uploads)))
        .mapEmpty();
  }

  private static XmlWriter xml(
      S3Operation.ListUploads list, CatalogMultipartContract.Uploads uploads) {
    var window = list.window();
    boolean encoded = window.urlEncoded();
    var marker = list.keyMarker();
    var idMarker = list.uploadIdMarker();
    var xml =
        XmlWriter.document("ListMultipartUploadsResult")
            .put("Bucket", list.bucket())
            .put("KeyMarker", ListResponseWriter.text(marker == null ? "" : marker, encoded))
            .put("UploadIdMarker", idMarker == null ? "" : idMarker)
            .put("Prefix", ListResponseWriter.text(window.prefix(), encoded))
            .put("Delimiter", ListResponseWriter.text(window.delimiter(), encoded))
            .put("MaxUploads", window.max())
            .put("IsTruncated", uploads.truncated())
            .put("EncodingType", encoded ? "url" : null);
    if (uploads.truncated() && !uploads.uploads().isEmpty()) {
      next(xml, window, uploads.uploads().getLast());
    }
    var prefixes = new TreeSet<String>();
    for (var upload : uploads.uploads()) {
      var group = group(window, upload.key());
      if (group == null) {
        upload(xml, upload, encoded);
      } else {
        prefixes.add(group);
      }
    }
    for (var prefix : prefixes) {
      xml.open("CommonPrefixes").put("Prefix", ListResponseWriter.text(prefix, encoded)).close();
    }
    return xml;
  }

  /// If a page ends within a common prefix, the next page starts after that prefix.
  private static void next(
      XmlWriter xml, S3Operation.Window window, CatalogMultipartContract.Upload last) {
    var group = group(window, last.key());
    var key = group == null ? last.key() : group + LAST_OF_ALL;
    xml.put("NextKeyMarker", ListResponseWriter.text(key, window.urlEncoded()));
    xml.put("NextUploadIdMarker", group == null ? last.uploadId() : "");
  }

  private static @Nullable String group(S3Operation.Window window, String key) {
    var delimiter = window.delimiter();
    if (delimiter == null) {
      return null;
    }
    int at = key.indexOf(delimiter, window.prefix().length());
    return at < 0 ? null : key.substring(0, at + delimiter.length());
  }

  private static void upload(
      XmlWriter xml, CatalogMultipartContract.Upload upload, boolean encoded) {
    xml.open("Upload")
        .put("Key", ListResponseWriter.text(upload.key(), encoded))
        .put("UploadId", upload.uploadId());
    ListResponseWriter.owner(xml, "Initiator");
    ListResponseWriter.owner(xml, "Owner");
    xml.put("StorageClass", "STANDARD").put("Initiated", upload.created()).close();
  }
}
