package io.kintsugi.gateway.s3.handler;

import io.kintsugi.common.authorization.BucketAccessRules;
import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.model.checksum.ObjectChecksum;
import io.kintsugi.contract.model.object.ChecksumScheme;
import io.kintsugi.contract.model.object.EncryptionMode;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.UploadCondition;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.s3.auth.PayloadSigningMode;
import io.kintsugi.gateway.s3.http.BufferedRequestBody;
import io.kintsugi.gateway.s3.http.KeepAliveResponse;
import io.kintsugi.gateway.s3.http.S3RequestContext;
import io.kintsugi.gateway.s3.protocol.ChecksumHeaders;
import io.kintsugi.gateway.s3.protocol.DeletePreconditions;
import io.kintsugi.gateway.s3.protocol.ListResponseWriter;
import io.kintsugi.gateway.s3.protocol.ObjectHeaders;
import io.kintsugi.gateway.s3.protocol.ReadPreconditions;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.kintsugi.gateway.s3.protocol.XmlRequestParser;
import io.kintsugi.gateway.s3.protocol.XmlWriter;
import io.kintsugi.gateway.web.NewObjectEncryption;
import io.kintsugi.gateway.web.UploadCompletion;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Instant;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/// Handles creating, completing, aborting and listing multipart uploads. [PutHandlers] receives the
/// part data.
public final class MultipartHandlers {
  private static final String IF_INITIATED_HEADER = "x-amz-if-match-initiated-time";
  private static final int MAX_DOCUMENT_BYTES = 8 * 1024 * 1024;

  /// Sorts after every key with the same prefix.
  private static final String MAX_KEY_SUFFIX = Character.toString(Character.MAX_CODE_POINT);

  private final RuntimeEnvironment env;
  private final KeepAliveResponse keepAlive;

  public MultipartHandlers(RuntimeEnvironment env, KeepAliveResponse keepAlive) {
    this.keepAlive = keepAlive;
    this.env = env;
  }

  public Future<Void> create(S3RequestContext context, S3Operation.CreateUpload create) {
    var info =
        ObjectHeaders.parseUploadInfo(context.head(), env.clock().instant())
            .withAttributes(NewVersionAttributes.of(context));
    var condition = ReadPreconditions.parseWriteCondition(context.head());
    return NewObjectEncryption.createUpload(
            env,
            create.bucket(),
            create.key(),
            UploadCondition.OBJECT.addTo(info, condition),
            RequestEncryption.forNewObject(context))
        .onSuccess(upload -> respondCreated(context, create, upload))
        .mapEmpty();
  }

  public static void respondCreated(
      S3RequestContext context,
      S3Operation.CreateUpload create,
      CatalogMultipartContract.Upload upload) {
    var exchange = context.exchange();
    RequestEncryption.addResponseHeaders(context, upload.info());
    var scheme = ChecksumScheme.fromHeaders(upload.info().headers());
    if (scheme != null) {
      scheme.toHeaders().forEach(exchange::addResponseHeader);
    }
    exchange.respond(
        200,
        XmlWriter.document("InitiateMultipartUploadResult")
            .put("Bucket", create.bucket())
            .put("Key", create.key())
            .put("UploadId", upload.uploadId()));
  }

  /// A completion is one transaction and moves no data, unless copied parts must be written. Only
  /// then does it send an early 200, which names the new version if its first part is written.
  public Future<Void> complete(S3RequestContext context, S3Operation.CompleteUpload complete) {
    var exchange = context.exchange();
    return readCompletion(context, complete, ReadPreconditions.parseWriteCondition(context.head()))
        .compose(request -> {
          var encryption = verifyCustomerKey(context, complete);
          var versionId = new AtomicReference<@Nullable String>();
          Runnable addEarlyHeaders =
              () -> {
                PutHandlers.addVersionHeader(exchange, versionId.get());
                RequestEncryption.addResponseHeaders(context, encryption.result());
              };
          var slow = Promise.<Runnable>promise();
          var completion =
              new UploadCompletion(
                  env,
                  context.caller(),
                  publicId -> {
                    versionId.set(publicId);
                    slow.tryComplete(addEarlyHeaders);
                  },
                  () -> !exchange.isDisconnected());
          var response =
              encryption
                  .compose(_ -> completion.complete(request))
                  .map(committed -> {
                    VersionStateHeaders.addExpiration(context, complete.key(), committed.info());
                    PutHandlers.addVersionHeader(exchange, committed.publicId());
                    var info = committed.info();
                    RequestEncryption.addResponseHeaders(context, info);
                    return completeResult(
                        context, complete, info.etag(), ObjectChecksum.fromHeaders(info.headers()));
                  });
          return keepAlive.respond(exchange, response, slow.future());
        });
  }

  /// The catalog decides about an upload that is not open, because a completion can be repeated.
  /// Returns how an open one is encrypted.
  private Future<@Nullable EncryptionMode> verifyCustomerKey(
      S3RequestContext context, S3Operation.CompleteUpload complete) {
    var find =
        new CatalogMultipartContract.FindUpload(
            complete.bucket(), complete.key(), complete.uploadId());
    return env.bus()
        .request(CatalogMultipartContract.FIND_UPLOAD, find)
        .compose(
            upload -> {
              RequestEncryption.verifyUploadKey(context, complete.bucket(), upload);
              return Future.succeededFuture(EncryptionMetadata.mode(upload.info().headers()));
            },
            cause ->
                S3GatewayException.from(cause).code() == S3ErrorCode.NO_SUCH_UPLOAD
                    ? Future.succeededFuture()
                    : Future.failedFuture(cause));
  }

  /// Reads the part list and the expected size and checksum of the object.
  ///
  /// @param stored where the upload is stored, which may be a staging location
  public Future<CatalogMultipartContract.CompleteUpload> readCompletion(
      S3RequestContext context, S3Operation.CompleteUpload stored, WritePrecondition condition) {
    var head = context.head();
    var sizeBytes = PayloadSigningMode.parseLength(head.header("x-amz-mp-object-size"));
    var checksum = ChecksumHeaders.parseObjectChecksum(head);
    var checksumType = ChecksumHeaders.parseType(head);
    return BufferedRequestBody.parse(
            env, context, MAX_DOCUMENT_BYTES, false, XmlRequestParser::parseCompletedParts)
        .map(parts ->
            new CatalogMultipartContract.CompleteUpload(
                stored.bucket(),
                stored.key(),
                stored.uploadId(),
                parts,
                condition,
                sizeBytes,
                checksum,
                checksumType,
                null));
  }

  public static XmlWriter completeResult(
      S3RequestContext context,
      S3Operation.CompleteUpload complete,
      String etag,
      @Nullable ObjectChecksum checksum) {
    var xml =
        XmlWriter.document("CompleteMultipartUploadResult")
            .put("Location", context.url())
            .put("Bucket", complete.bucket())
            .put("Key", complete.key())
            .put("ETag", ObjectHeaders.quote(etag));
    return ChecksumHeaders.writeObject(xml, checksum);
  }

  public Future<Void> abort(S3RequestContext context, S3Operation.AbortUpload abort) {
    var initiated = context.head().header(IF_INITIATED_HEADER);
    var aborted =
        initiated == null
            ? abort(abort)
            : abortIfInitiatedAt(
                abort, DeletePreconditions.parseTime(IF_INITIATED_HEADER, initiated));
    return aborted.onSuccess(_ -> context.exchange().respond(204));
  }

  private Future<Void> abort(S3Operation.AbortUpload abort) {
    return env.bus()
        .request(
            CatalogMultipartContract.ABORT_UPLOAD,
            new CatalogMultipartContract.AbortUpload(abort.bucket(), abort.key(), abort.uploadId()))
        .mapEmpty();
  }

  /// The time of an upload never changes, so the check needs no lock. A missing upload is a
  /// success.
  private Future<Void> abortIfInitiatedAt(S3Operation.AbortUpload abort, Instant initiated) {
    return env.bus()
        .request(
            CatalogMultipartContract.FIND_UPLOAD,
            new CatalogMultipartContract.FindUpload(abort.bucket(), abort.key(), abort.uploadId()))
        .compose(upload ->
            upload.created().getEpochSecond() == initiated.getEpochSecond()
                ? abort(abort)
                : Future.failedFuture(S3GatewayException.of(S3ErrorCode.PRECONDITION_FAILED)))
        .recover(cause ->
            S3GatewayException.from(cause).code() == S3ErrorCode.NO_SUCH_UPLOAD
                ? Future.succeededFuture()
                : Future.failedFuture(cause));
  }

  public Future<Void> listParts(S3RequestContext context, S3Operation.ListParts list) {
    return listParts(context, list, list.bucket(), list.key());
  }

  /// Lists parts that are stored under `bucket` and `key`, which may be a staging location.
  public Future<Void> listParts(
      S3RequestContext context, S3Operation.ListParts list, String bucket, String key) {
    return env.bus()
        .request(
            CatalogMultipartContract.LIST_PARTS,
            new CatalogMultipartContract.ListParts(
                bucket, key, list.uploadId(), list.afterNumber(), list.max()))
        .map(parts -> {
          RequestEncryption.verifyUploadKey(context, bucket, parts.upload());
          return parts;
        })
        .onSuccess(parts ->
            context
                .exchange()
                .respond(200, toXml(list, parts, context.exchange().access().rules())))
        .mapEmpty();
  }

  private static XmlWriter toXml(
      S3Operation.ListParts list,
      CatalogMultipartContract.PartPage parts,
      BucketAccessRules rules) {
    var xml =
        XmlWriter.document("ListPartsResult")
            .put("Bucket", list.bucket())
            .put("Key", ListResponseWriter.encodeKey(list.key(), list.urlEncoded()))
            .put("UploadId", list.uploadId())
            .put("PartNumberMarker", list.afterNumber())
            .put("MaxParts", list.max())
            .put("IsTruncated", parts.truncated() && list.max() > 0)
            .put("EncodingType", list.urlEncoded() ? "url" : null);
    xml.put(
        "NextPartNumberMarker",
        parts.parts().isEmpty() ? list.afterNumber() : parts.parts().getLast().number());
    for (var part : parts.parts()) {
      xml.open("Part")
          .put("PartNumber", part.number())
          .put("LastModified", part.created())
          .put("ETag", ObjectHeaders.quote(part.etag()))
          .put("Size", part.sizeBytes());
      ChecksumHeaders.writePart(xml, part.checksum()).close();
    }
    writeOwner(xml, parts.upload(), rules);
    return writeSettings(xml, parts.upload().info());
  }

  private static XmlWriter writeSettings(XmlWriter xml, ObjectInfo info) {
    xml.put("StorageClass", ObjectHeaders.storageClassOfUpload(info));
    return ChecksumHeaders.writeScheme(xml, ChecksumScheme.fromHeaders(info.headers()));
  }

  public Future<Void> listUploads(S3RequestContext context, S3Operation.ListUploads list) {
    return env.bus()
        .request(
            CatalogMultipartContract.LIST_UPLOADS,
            new CatalogMultipartContract.ListUploads(
                list.bucket(),
                list.listOptions().prefix(),
                list.keyMarker(),
                list.keyMarker() == null ? null : list.uploadIdMarker(),
                list.listOptions().max()))
        .onSuccess(uploads ->
            context
                .exchange()
                .respond(200, toXml(list, uploads, context.exchange().access().rules())))
        .mapEmpty();
  }

  public static XmlWriter toXml(
      S3Operation.ListUploads list,
      CatalogMultipartContract.UploadPage uploads,
      BucketAccessRules rules) {
    var listOptions = list.listOptions();
    boolean encoded = listOptions.urlEncoded();
    var marker = list.keyMarker();
    var idMarker = list.uploadIdMarker();
    var xml =
        XmlWriter.document("ListMultipartUploadsResult")
            .put("Bucket", list.bucket())
            .put("KeyMarker", ListResponseWriter.encodeKey(marker == null ? "" : marker, encoded))
            .put("UploadIdMarker", idMarker == null ? "" : idMarker)
            .put("Prefix", ListResponseWriter.encodeKey(listOptions.prefix(), encoded))
            .put("Delimiter", ListResponseWriter.encodeKey(listOptions.delimiter(), encoded))
            .put("MaxUploads", listOptions.max())
            .put("IsTruncated", uploads.truncated() && listOptions.max() > 0)
            .put("EncodingType", encoded ? "url" : null);
    if (uploads.truncated() && !uploads.uploads().isEmpty()) {
      writeNextMarkers(xml, listOptions, uploads.uploads().getLast());
    }
    var prefixes = new TreeSet<String>();
    for (var upload : uploads.uploads()) {
      var commonPrefix = commonPrefix(listOptions, upload.key());
      if (commonPrefix == null) {
        writeUpload(xml, upload, encoded, rules);
      } else {
        prefixes.add(commonPrefix);
      }
    }
    for (var prefix : prefixes) {
      xml.open("CommonPrefixes")
          .put("Prefix", ListResponseWriter.encodeKey(prefix, encoded))
          .close();
    }
    return xml;
  }

  /// If a page ends within a common prefix, the next page starts after that prefix.
  private static void writeNextMarkers(
      XmlWriter xml, S3Operation.ListOptions listOptions, CatalogMultipartContract.Upload last) {
    var commonPrefix = commonPrefix(listOptions, last.key());
    var key = commonPrefix == null ? last.key() : commonPrefix + MAX_KEY_SUFFIX;
    xml.put("NextKeyMarker", ListResponseWriter.encodeKey(key, listOptions.urlEncoded()));
    xml.put("NextUploadIdMarker", commonPrefix == null ? last.uploadId() : "");
  }

  private static @Nullable String commonPrefix(S3Operation.ListOptions listOptions, String key) {
    var delimiter = listOptions.delimiter();
    if (delimiter == null) {
      return null;
    }
    int index = key.indexOf(delimiter, listOptions.prefix().length());
    return index < 0 ? null : key.substring(0, index + delimiter.length());
  }

  private static void writeOwner(
      XmlWriter xml, CatalogMultipartContract.Upload upload, BucketAccessRules rules) {
    var owner = rules.ownerOf(upload.info().attributes());
    ListResponseWriter.writeOwner(xml, "Initiator", owner);
    ListResponseWriter.writeOwner(xml, "Owner", owner);
  }

  private static void writeUpload(
      XmlWriter xml,
      CatalogMultipartContract.Upload upload,
      boolean encoded,
      BucketAccessRules rules) {
    xml.open("Upload")
        .put("Key", ListResponseWriter.encodeKey(upload.key(), encoded))
        .put("UploadId", upload.uploadId());
    writeOwner(xml, upload, rules);
    writeSettings(xml, upload.info()).put("Initiated", upload.created()).close();
  }
}
