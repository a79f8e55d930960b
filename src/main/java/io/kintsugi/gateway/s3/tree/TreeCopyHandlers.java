package io.kintsugi.gateway.s3.tree;

import io.kintsugi.common.checksum.ChecksumCalculator;
import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.CheckCopyTags;
import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.model.checksum.ChecksumAlgorithm;
import io.kintsugi.contract.model.checksum.ObjectChecksum;
import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.model.object.ChecksumScheme;
import io.kintsugi.contract.model.object.FormerAccess;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.StoredHeaders;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.tree.TreeContract.Entry;
import io.kintsugi.contract.tree.TreeWriteContract;
import io.kintsugi.contract.tree.TreeWriteContract.CopiedEntry;
import io.kintsugi.contract.tree.TreeWriteContract.UpdateEntry;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.gateway.s3.handler.CopyHandlers;
import io.kintsugi.gateway.s3.handler.NewVersionAttributes;
import io.kintsugi.gateway.s3.handler.ObjectSource;
import io.kintsugi.gateway.s3.handler.PutHandlers;
import io.kintsugi.gateway.s3.handler.RequestEncryption;
import io.kintsugi.gateway.s3.handler.ShardedObjectSource;
import io.kintsugi.gateway.s3.handler.TreeBucketCache;
import io.kintsugi.gateway.s3.http.KeepAliveResponse;
import io.kintsugi.gateway.s3.http.S3RequestContext;
import io.kintsugi.gateway.s3.protocol.CopySource;
import io.kintsugi.gateway.s3.protocol.EncryptionHeaders;
import io.kintsugi.gateway.s3.protocol.ObjectHeaders;
import io.kintsugi.gateway.s3.protocol.RangeHeader;
import io.kintsugi.gateway.s3.protocol.ReadPreconditions;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import io.kintsugi.gateway.s3.protocol.XmlWriter;
import io.kintsugi.gateway.web.DownloadWindow;
import io.vertx.core.Future;
import java.util.Map;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Handles copies from or to a tree by streaming the data through the gateway.
public final class TreeCopyHandlers {
  private final RuntimeEnvironment env;
  private final TreeBucketCache treeBuckets;
  private final TreeWriteHandlers writeHandlers;
  private final KeepAliveResponse keepAlive;

  public TreeCopyHandlers(
      RuntimeEnvironment env,
      TreeBucketCache treeBuckets,
      TreeWriteHandlers writeHandlers,
      KeepAliveResponse keepAlive) {
    this.env = env;
    this.treeBuckets = treeBuckets;
    this.writeHandlers = writeHandlers;
    this.keepAlive = keepAlive;
  }

  public Future<Void> copyObject(S3RequestContext context, S3Operation.CopyObject copy) {
    var head = context.head();
    boolean replacesMetadata = ObjectHeaders.replacesMetadata(head);
    var source = copy.source();
    boolean selfCopy = source.bucket().equals(copy.bucket()) && source.key().equals(copy.key());
    if (selfCopy
        && !replacesMetadata
        && !CopyHandlers.changesSettings(head)
        && source.versionId() == null) {
      throw S3GatewayException.invalidRequest(
          "This copy request is illegal because it is trying to copy an object to itself.");
    }
    var info = replacesMetadata ? ObjectHeaders.parseInfo(head, 0, env.clock().instant()) : null;
    var options = ObjectHeaders.parseCopyOptions(head);
    var copied =
        selfCopy && !copy.key().endsWith("/") && options.checksumAlgorithm() == null
            ? replaceMetadata(context, copy, info)
            : transfer(
                context,
                source,
                copy.bucket(),
                ByteRange.ALL,
                options::algorithmToCompute,
                (opened, sink) -> writeTarget(context, copy, info, opened, sink));
    return keepAlive.respond(context.exchange(), copied);
  }

  /// Copies a file onto itself without rewriting it.
  private Future<XmlWriter> replaceMetadata(
      S3RequestContext context, S3Operation.CopyObject copy, @Nullable ObjectInfo replacement) {
    var head = context.head();
    return new TreeObjectSource(env)
        .head(
            context.exchange(),
            new S3Operation.GetObject(
                copy.bucket(), copy.key(), copy.source().versionId(), null, true))
        .compose(found -> {
          var source = CopyHandlers.requireSourceConditions(head, found.info());
          var info = targetInfo(head, source, replacement);
          var headers =
              StoredHeaders.withChecksum(
                  info.headers(), ObjectChecksum.fromHeaders(source.headers()));
          return env.bus()
              .request(
                  TreeWriteContract.UPDATE_ENTRY,
                  new UpdateEntry(
                      copy.bucket(),
                      copy.key(),
                      source.etag(),
                      ReadPreconditions.parseWriteCondition(head),
                      info.withHeaders(headers)));
        })
        .map(TreeCopyHandlers::toResult);
  }

  /// Returns the metadata of a copy. Its ETag is empty, because it is computed when it is written.
  private static ObjectInfo targetInfo(
      S3RequestHead head, ObjectInfo source, @Nullable ObjectInfo replacement) {
    var info = replacement == null ? source : replacement;
    var headers =
        EncryptionMetadata.strip(
            ObjectHeaders.parseCopyOptions(head).targetHeaders(source, replacement));
    return new ObjectInfo(
        source.sizeBytes(), "", info.contentType(), headers, info.metadata(), info.created());
  }

  private static XmlWriter toResult(Entry entry) {
    return CopyHandlers.toResult(TreeObjectSource.toObjectInfo(entry));
  }

  private Future<XmlWriter> writeTarget(
      S3RequestContext context,
      S3Operation.CopyObject copy,
      @Nullable ObjectInfo info,
      ObjectContract.ObjectOpened opened,
      ByteStreamSink sink) {
    var condition = ReadPreconditions.parseWriteCondition(context.head());
    if (treeBuckets.contains(copy.bucket())) {
      return writeHandlers
          .send(
              context,
              sink,
              copy.bucket(),
              copy.key(),
              targetInfo(context.head(), opened.info(), info),
              condition,
              treeBuckets.contains(copy.source().bucket())
                  ? new CopiedEntry(copy.source().bucket(), copy.source().key())
                  : null,
              null)
          .map(stored -> toResult(stored.entry()));
    }
    var targetInfo = info == null ? opened.info() : info;
    var encryption = RequestEncryption.forNewObject(context);
    return env.bus()
        .requestWithBody(
            sink,
            ObjectContract.PUT_OBJECT,
            new ObjectContract.PutObject(
                copy.bucket(),
                copy.key(),
                opened.lengthBytes(),
                targetInfo.contentType(),
                ObjectHeaders.parseCopyOptions(context.head()).targetHeaders(opened.info(), info),
                targetInfo.metadata(),
                condition,
                sink.offer(),
                NewVersionAttributes.of(context),
                encryption,
                context.caller(),
                context.creationEvent(),
                null))
        .map(stored -> {
          PutHandlers.addVersionHeader(context.exchange(), stored.publicId());
          RequestEncryption.addResponseHeaders(context, stored.info());
          return CopyHandlers.toResult(stored.info());
        });
  }

  /// Copies from an object or file to a part of the upload stored under `bucket` and `key`.
  public Future<Void> copyPart(
      S3RequestContext context, S3Operation.UploadPartCopy copy, String bucket, String key) {
    var head = context.head();
    var range = RangeHeader.parseCopyRange(head);
    var copied =
        env.bus()
            .request(
                CatalogMultipartContract.FIND_UPLOAD,
                new CatalogMultipartContract.FindUpload(bucket, key, copy.uploadId()))
            .compose(upload -> recordOriginal(copy).map(upload))
            .compose(upload -> {
              var scheme = ChecksumScheme.fromHeaders(upload.info().headers());
              return transfer(
                  context,
                  copy.source(),
                  copy.bucket(),
                  range,
                  _ -> scheme == null ? null : scheme.algorithm(),
                  (opened, sink) -> writePart(context, upload, copy.number(), opened, sink));
            });
    return keepAlive.respond(context.exchange(), copied);
  }

  /// The file gets its permissions when the upload is completed.
  private Future<?> recordOriginal(S3Operation.UploadPartCopy copy) {
    var source = copy.source();
    return treeBuckets.contains(source.bucket()) && treeBuckets.contains(copy.bucket())
        ? env.bus()
            .request(
                CatalogMultipartContract.RECORD_ORIGINAL,
                new CatalogMultipartContract.RecordOriginal(
                    copy.uploadId(), new CopiedEntry(source.bucket(), source.key())))
        : Future.succeededFuture();
  }

  /// The files of a tree have no tags. A source that has some is an object, so the target is a
  /// tree.
  private Future<?> requireNoRestrictingTags(String target, ObjectInfo source) {
    var tags = VersionAttributes.tags(source.attributes());
    var formerTags = FormerAccess.tagsOf(source.attributes());
    if (tags.isEmpty() && formerTags.isEmpty()) {
      return Future.succeededFuture();
    }
    return env.bus()
        .request(
            CatalogAttributeContract.CHECK_COPY_TAGS,
            new CheckCopyTags(target, Map.of(), tags, formerTags))
        .compose(checked ->
            checked.lacksRestriction()
                ? Future.failedFuture(
                    S3GatewayException.accessDenied(
                        "The source has a tag by which a policy restricts it, and the files of a tree have no"
                            + " tags. Copy it to a bucket, or remove the tag first."))
                : Future.succeededFuture());
  }

  private Future<XmlWriter> writePart(
      S3RequestContext context,
      CatalogMultipartContract.Upload upload,
      int number,
      ObjectContract.ObjectOpened opened,
      ByteStreamSink sink) {
    return env.bus()
        .requestWithBody(
            sink,
            ObjectContract.PUT_PART,
            new ObjectContract.PutPart(
                upload.bucket(),
                upload.key(),
                upload.uploadId(),
                number,
                opened.lengthBytes(),
                sink.offer(),
                EncryptionHeaders.customerKey(context.head()),
                context.caller(),
                null))
        .map(stored -> CopyHandlers.toResult(context, stored));
  }

  private Future<XmlWriter> transfer(
      S3RequestContext context,
      CopySource source,
      String targetBucket,
      ByteRange range,
      Function<ObjectInfo, @Nullable ChecksumAlgorithm> algorithmForSource,
      BiFunction<ObjectContract.ObjectOpened, ByteStreamSink, Future<XmlWriter>> store) {
    var customerKey = EncryptionHeaders.sourceCustomerKey(context.head());
    ObjectSource objectSource =
        treeBuckets.contains(source.bucket())
            ? new TreeObjectSource(env)
            : new ShardedObjectSource(env);
    return DownloadWindow.runCopy(
        env,
        context.caller(),
        window ->
            objectSource
                .open(
                    context.exchange(),
                    new ObjectContract.GetObject(
                        source.bucket(),
                        source.key(),
                        source.versionId(),
                        range,
                        window.source().ticket(),
                        customerKey,
                        context.caller()))
                .compose(
                    opened -> requireNoRestrictingTags(targetBucket, opened.info()).map(opened))
                .compose(opened -> {
                  CopyHandlers.requireSourceConditions(context.head(), opened.info());
                  range.requireWithin(opened.info().sizeBytes());
                  var algorithm = algorithmForSource.apply(opened.info());
                  var sink = env.streams().offer();
                  var copied = store.apply(opened, sink);
                  context.exchange().onAbandoned(copied, () -> abandon(sink));
                  // A source failure aborts the write, so that nothing is stored.
                  new ChecksumCalculator(env, algorithm)
                      .pipe(window.source(), sink, window::onWritten);
                  return copied;
                }));
  }

  private void abandon(ByteStreamSink sink) {
    sink.abort(KintsugiException.cancelled("The client disconnected"));
    env.bus().publish(ObjectContract.PUT_ABANDONED, new ObjectContract.PutAbandoned(sink.offer()));
  }
}
