package io.kintsugi.gateway.s3.handler;

import io.kintsugi.common.authorization.S3Action;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.CheckCopyTags;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.catalog.CatalogMultipartContract.FindUpload;
import io.kintsugi.contract.model.checksum.ObjectChecksum;
import io.kintsugi.contract.model.object.CopyOptions;
import io.kintsugi.contract.model.object.FormerAccess;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.StoredHeaders;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.object.ObjectContract.CopyRunning;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.gateway.s3.http.KeepAliveResponse;
import io.kintsugi.gateway.s3.http.S3Exchange;
import io.kintsugi.gateway.s3.http.S3RequestContext;
import io.kintsugi.gateway.s3.protocol.ChecksumHeaders;
import io.kintsugi.gateway.s3.protocol.CopySource;
import io.kintsugi.gateway.s3.protocol.EncryptionHeaders;
import io.kintsugi.gateway.s3.protocol.ObjectHeaders;
import io.kintsugi.gateway.s3.protocol.RangeHeader;
import io.kintsugi.gateway.s3.protocol.ReadPreconditions;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import io.kintsugi.gateway.s3.protocol.TagSet;
import io.kintsugi.gateway.s3.protocol.XmlWriter;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Handles CopyObject and UploadPartCopy between regular buckets.
public final class CopyHandlers {
  private static final String SOURCE_CONDITION_PREFIX = "x-amz-copy-source-";
  private static final String SOURCE_VERSION_ID = "x-amz-copy-source-version-id";

  /// A copy restarts if its source is replaced after the tags were authorized.
  private static final int MAX_ATTEMPTS = 5;

  private final RuntimeEnvironment env;
  private final KeepAliveResponse keepAlive;

  /// The copies in progress by request id. Each completes when the copy turns out to be slow.
  private final Map<String, Promise<CopyRunning>> copies = new HashMap<>();

  public CopyHandlers(RuntimeEnvironment env, KeepAliveResponse keepAlive) {
    this.env = env;
    this.keepAlive = keepAlive;
    env.bus().subscribe(ObjectContract.COPY_RUNNING, this::onCopyRunning);
  }

  private void onCopyRunning(CopyRunning running) {
    var copy = copies.get(running.requestId());
    if (copy != null) {
      copy.tryComplete(running);
    }
  }

  private Future<Void> respond(S3RequestContext context, Future<XmlWriter> document) {
    var exchange = context.exchange();
    var slow = Promise.<CopyRunning>promise();
    copies.put(exchange.id(), slow);
    document.onComplete(_ -> copies.remove(exchange.id()));
    return keepAlive.respond(
        exchange, document, slow.future().map(running -> () -> addEarlyHeaders(context, running)));
  }

  private static void addEarlyHeaders(S3RequestContext context, CopyRunning running) {
    PutHandlers.addVersionHeader(context.exchange(), running.publicId());
    context.exchange().addResponseHeader(SOURCE_VERSION_ID, running.sourcePublicId());
    RequestEncryption.addResponseHeaders(context, running.encryption());
  }

  public Future<Void> copyObject(S3RequestContext context, S3Operation.CopyObject copy) {
    var head = context.head();
    boolean replacesMetadata = ObjectHeaders.replacesMetadata(head);
    if (!replacesMetadata && isSelfCopy(copy) && !changesSettings(head)) {
      throw S3GatewayException.invalidRequest(
          "This copy request is illegal because it is trying to copy an object to itself without"
              + " changing the object's metadata, storage class, website redirect location or"
              + " encryption attributes.");
    }
    var info = replacesMetadata ? ObjectHeaders.parseInfo(head, 0, env.clock().instant()) : null;
    var response =
        authorizeAndCopy(context, copy, info)
            .map(stored -> {
              var exchange = context.exchange();
              VersionStateHeaders.addExpiration(context, copy.key(), stored.info());
              PutHandlers.addVersionHeader(exchange, stored.publicId());
              exchange.addResponseHeader(SOURCE_VERSION_ID, stored.sourcePublicId());
              RequestEncryption.addResponseHeaders(context, stored.info());
              return toResult(stored.info());
            })
            .recover(CopyHandlers::translateDeleteMarker);
    return respond(context, response);
  }

  private static boolean isSelfCopy(S3Operation.CopyObject copy) {
    return copy.source().equals(new CopySource(copy.bucket(), copy.key(), null));
  }

  public static boolean changesSettings(S3RequestHead head) {
    return head.header(StoredHeaders.STORAGE_CLASS) != null
        || EncryptionHeaders.parse(head) != null
        || EncryptionHeaders.sourceCustomerKey(head) != null
        || !ObjectHeaders.parseCopyOptions(head).equals(CopyOptions.NONE);
  }

  private Future<ObjectContract.ObjectStored> authorizeAndCopy(
      S3RequestContext context, S3Operation.CopyObject copy, @Nullable ObjectInfo info) {
    var access = context.exchange().access();
    boolean inherits = !TagSet.replacesTags(context.head());
    boolean hasPolicies =
        access.bucket().isSubjectToPolicies() || access.object().isSubjectToPolicies();
    // A copy onto itself changes no tag, and so needs no right for them.
    if (inherits
        && !isSelfCopy(copy)
        && (hasPolicies
            || !access.object().allowsOnObject(S3Action.GET_OBJECT_TAGGING, Map.of()))) {
      return copyWithAuthorizedTags(context, copy, info, MAX_ATTEMPTS);
    }
    List<String> inherited = inherits ? List.of(VersionAttributes.TAG_PREFIX) : List.of();
    var attributes = NewVersionAttributes.of(context);
    boolean removesTags =
        !inherits
            && hasPolicies
            && copy.source().bucket().equals(copy.bucket())
            && copy.source().key().equals(copy.key())
            && VersionAttributes.tags(attributes).isEmpty();
    var sourceCondition =
        removesTags || (isSelfCopy(copy) && access.object().pinVersion(null) != null)
            ? findSource(context, copy.source())
                .map(found -> {
                  if (removesTags) {
                    access
                        .bucket()
                        .requireIfTagged(S3Action.PUT_OBJECT_TAGGING, found.attributes());
                  }
                  return new WritePrecondition(found.etag(), null);
                })
            : checkSourceConditions(context, copy.source());
    return sourceCondition.compose(
        condition -> requestCopy(context, copy, condition, info, attributes, inherited));
  }

  /// Applies the target's policy to the source's tags. The copy gets exactly the tags that were
  /// authorized, and is pinned to the content that had them.
  private Future<ObjectContract.ObjectStored> copyWithAuthorizedTags(
      S3RequestContext context,
      S3Operation.CopyObject copy,
      @Nullable ObjectInfo info,
      int attemptsLeft) {
    var access = context.exchange().access();
    var attributes = new HashMap<>(NewVersionAttributes.of(context));
    return findSource(context, copy.source())
        .compose(found -> {
          attributes.putAll(
              access.bucket().authorizeCopiedTags(access.object(), found.attributes()));
          var condition = new WritePrecondition(found.etag(), null);
          return requestCopy(context, copy, condition, info, attributes, List.of());
        })
        .recover(cause ->
            attemptsLeft > 1 && KintsugiException.from(cause).is(FailureReason.SOURCE)
                ? copyWithAuthorizedTags(context, copy, info, attemptsLeft - 1)
                : Future.failedFuture(cause));
  }

  /// A self-copy is pinned by `condition` only. Naming a version would make it a restore, which
  /// undoes a concurrent overwrite.
  ///
  /// @param inherited the name prefixes of the attributes to take from the source
  private Future<ObjectContract.ObjectStored> requestCopy(
      S3RequestContext context,
      S3Operation.CopyObject copy,
      WritePrecondition condition,
      @Nullable ObjectInfo info,
      Map<String, String> attributes,
      List<String> inherited) {
    var source = copy.source();
    return requestCancellable(
        context.exchange(),
        ObjectContract.COPY_OBJECT,
        new ObjectContract.CopyObject(
            source.bucket(),
            source.key(),
            isSelfCopy(copy)
                ? null
                : context.exchange().access().object().pinVersion(source.versionId()),
            condition,
            copy.bucket(),
            copy.key(),
            info,
            ReadPreconditions.parseWriteCondition(context.head()),
            context.exchange().id(),
            attributes,
            inherited,
            ObjectHeaders.parseCopyOptions(context.head()),
            EncryptionHeaders.sourceCustomerKey(context.head()),
            RequestEncryption.forNewObject(context),
            context.caller()));
  }

  public Future<Void> copyPart(S3RequestContext context, S3Operation.UploadPartCopy copy) {
    var head = context.head();
    var range = RangeHeader.parseCopyRange(head);
    var source = copy.source();
    var response =
        findSource(context, source)
            .compose(found -> requireRestrictingTags(copy, found).map(found))
            .map(found ->
                ReadPreconditions.parse(head, SOURCE_CONDITION_PREFIX).isEmpty()
                    ? WritePrecondition.NONE
                    : new WritePrecondition(found.etag(), null))
            .compose(condition ->
                requestCancellable(
                    context.exchange(),
                    ObjectContract.COPY_PART,
                    new ObjectContract.CopyPart(
                        source.bucket(),
                        source.key(),
                        context.exchange().access().object().pinVersion(source.versionId()),
                        condition,
                        range,
                        copy.bucket(),
                        copy.key(),
                        copy.uploadId(),
                        copy.number(),
                        context.exchange().id(),
                        EncryptionHeaders.sourceCustomerKey(head),
                        EncryptionHeaders.customerKey(head),
                        context.caller())))
            .map(stored -> {
              context.exchange().addResponseHeader(SOURCE_VERSION_ID, stored.sourcePublicId());
              return toResult(context, stored);
            })
            .recover(CopyHandlers::translateDeleteMarker);
    return respond(context, response);
  }

  /// An upload gets its tags when it is created, and clients that copy a large object in parts may
  /// leave them out.
  private Future<?> requireRestrictingTags(S3Operation.UploadPartCopy copy, ObjectInfo source) {
    var sourceTags = VersionAttributes.tags(source.attributes());
    var formerTags = FormerAccess.tagsOf(source.attributes());
    if (sourceTags.isEmpty() && formerTags.isEmpty()) {
      return Future.succeededFuture();
    }
    return env.bus()
        .request(
            CatalogMultipartContract.FIND_UPLOAD,
            new FindUpload(copy.bucket(), copy.key(), copy.uploadId()))
        .map(upload -> VersionAttributes.tags(upload.info().attributes()))
        .compose(tags ->
            env.bus()
                .request(
                    CatalogAttributeContract.CHECK_COPY_TAGS,
                    new CheckCopyTags(copy.bucket(), tags, sourceTags, formerTags)))
        .compose(comparison ->
            comparison.lacksRestriction()
                ? Future.failedFuture(
                    S3GatewayException.accessDenied(
                        formerTags.isEmpty()
                            ? "The source has a tag by which a policy restricts it. Create the upload"
                                + " with the source's tags, or copy it with CopyObject."
                            : "A policy restricts the source by its tags, or by those that it had before a rejoin"
                                + " (see `kintsugi replication kept`). Copy it with CopyObject."))
                : Future.succeededFuture());
  }

  /// Abandons the copy if the client gives up, so that it cannot overwrite the client's next write.
  private <Q extends Record, A extends Record> Future<A> requestCancellable(
      S3Exchange exchange, RpcMethod<Q, A> method, Q request) {
    var response = env.bus().request(method, request);
    exchange.onAbandoned(
        response,
        () ->
            env.bus()
                .publish(
                    ObjectContract.COPY_ABANDONED,
                    new ObjectContract.CopyAbandoned(exchange.id())));
    return response;
  }

  /// Reports a delete marker at the source without the marker headers, which clients would
  /// attribute to the target.
  private static Future<XmlWriter> translateDeleteMarker(Throwable cause) {
    var failure = KintsugiException.from(cause);
    if (!failure.is(FailureCode.NOT_FOUND) || failure.detail("marker") == null) {
      return Future.failedFuture(cause);
    }
    return Future.failedFuture(
        failure.is(FailureReason.DELETE_MARKER)
            ? S3GatewayException.invalidRequest(
                "The source of a copy request may not specifically refer to a delete marker by"
                    + " version id.")
            : S3GatewayException.of(S3ErrorCode.NO_SUCH_KEY));
  }

  /// Evaluates the source conditions, including dates, and pins the copy to the evaluated ETag.
  private Future<WritePrecondition> checkSourceConditions(
      S3RequestContext context, CopySource source) {
    return ReadPreconditions.parse(context.head(), SOURCE_CONDITION_PREFIX).isEmpty()
        ? Future.succeededFuture(WritePrecondition.NONE)
        : findSource(context, source).map(found -> new WritePrecondition(found.etag(), null));
  }

  /// Finds the version that was authorized, so that the conditions tell nothing about another.
  private Future<ObjectInfo> findSource(S3RequestContext context, CopySource source) {
    var versionId = context.exchange().access().object().pinVersion(source.versionId());
    return env.bus()
        .request(
            CatalogContract.HEAD_OBJECT,
            new CatalogContract.HeadObject(source.bucket(), source.key(), versionId))
        .map(found -> requireSourceConditions(context.head(), found.info()));
  }

  /// Returns the source of a copy, or throws PreconditionFailed.
  public static ObjectInfo requireSourceConditions(S3RequestHead head, ObjectInfo source) {
    var conditions = ReadPreconditions.parse(head, SOURCE_CONDITION_PREFIX);
    if (conditions.evaluate(source) != ReadPreconditions.Result.PROCEED) {
      throw S3GatewayException.of(S3ErrorCode.PRECONDITION_FAILED);
    }
    return source;
  }

  public static XmlWriter toResult(ObjectInfo copy) {
    var xml = XmlWriter.document("CopyObjectResult").put("LastModified", copy.created());
    xml.put("ETag", ObjectHeaders.quote(copy.etag()));
    return ChecksumHeaders.writeObject(xml, ObjectChecksum.fromHeaders(copy.headers()));
  }

  public static XmlWriter toResult(S3RequestContext context, ObjectContract.PartStored part) {
    RequestEncryption.addResponseHeaders(context, part.encryption());
    var xml = XmlWriter.document("CopyPartResult").put("LastModified", context.exchange().now());
    xml.put("ETag", ObjectHeaders.quote(part.etag()));
    return ChecksumHeaders.writePart(xml, part.checksum());
  }
}
