package io.kintsugi.gateway.s3.tree;

import io.kintsugi.common.filesystem.PathExclusions;
import io.kintsugi.contract.tree.TreeContract;
import io.kintsugi.contract.tree.TreeContract.GetTree;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.s3.handler.BucketHandlers;
import io.kintsugi.gateway.s3.handler.GetHandlers;
import io.kintsugi.gateway.s3.handler.ListHandlers;
import io.kintsugi.gateway.s3.handler.ObjectAclHandlers;
import io.kintsugi.gateway.s3.http.S3RequestContext;
import io.kintsugi.gateway.s3.protocol.DeletePreconditions;
import io.kintsugi.gateway.s3.protocol.ObjectLockFormat;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.kintsugi.gateway.s3.protocol.S3Region;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import io.kintsugi.gateway.s3.protocol.TagSet;
import io.kintsugi.gateway.s3.protocol.XmlWriter;
import io.vertx.core.Future;

/// Routes S3 operations on trees. These buckets have no versions or tags, and are read-only unless
/// their tree allows writes.
public final class TreeHandlers {
  private final RuntimeEnvironment env;
  private final S3Region region;
  private final GetHandlers getHandlers;
  private final ListHandlers listHandlers;
  private final ObjectAclHandlers aclHandlers;
  private final TreeWriteHandlers writeHandlers;
  private final TreeCopyHandlers copyHandlers;
  private final TreeMultipartHandlers multipartHandlers;

  public TreeHandlers(
      RuntimeEnvironment env,
      S3Region region,
      TreeWriteHandlers writeHandlers,
      TreeCopyHandlers copyHandlers,
      TreeMultipartHandlers multipartHandlers) {
    this.env = env;
    this.region = region;
    this.writeHandlers = writeHandlers;
    this.copyHandlers = copyHandlers;
    this.multipartHandlers = multipartHandlers;
    getHandlers = new GetHandlers(env, new TreeObjectSource(env));
    aclHandlers = new ObjectAclHandlers(env, new TreeObjectSource(env));
    listHandlers = new ListHandlers(env, new TreeObjectSource(env));
  }

  public Future<Void> handle(S3RequestContext context, S3Operation operation) {
    rejectTagsAndLocks(context.head());
    return switch (operation) {
      case S3Operation.HeadBucket(var bucket) ->
          findTree(bucket).onSuccess(_ -> BucketHandlers.respondToHead(context, region)).mapEmpty();
      case S3Operation.GetBucketLocation(var bucket) ->
          findTree(bucket)
              .onSuccess(_ -> BucketHandlers.respondWithLocation(context, region))
              .mapEmpty();
      case S3Operation.GetBucketVersioning(var bucket) ->
          findTree(bucket)
              .onSuccess(_ ->
                  context.exchange().respond(200, XmlWriter.document("VersioningConfiguration")))
              .mapEmpty();
      case S3Operation.GetBucketLifecycle(var bucket) ->
          findTree(bucket)
              .compose(
                  _ -> Future.failedFuture(S3GatewayException.of(S3ErrorCode.NO_SUCH_LIFECYCLE)));
      case S3Operation.GetBucketEncryption(var bucket) ->
          findTree(bucket)
              .compose(
                  _ -> Future.failedFuture(S3GatewayException.of(S3ErrorCode.NO_SUCH_ENCRYPTION)));
      case S3Operation.GetBucketSetting get ->
          findTree(get.bucket())
              .onSuccess(_ -> BucketHandlers.respondWithSetting(context.exchange(), get.setting()))
              .mapEmpty();
      case S3Operation.GetObjectAcl get -> aclHandlers.get(context, get);
      case S3Operation.PutObjectAcl put -> aclHandlers.putOnFile(context, put);
      case S3Operation.GetObjectTagging get -> getHandlers.getTags(context, get);
      case S3Operation.ListObjectsV1 list -> listHandlers.listV1(context, list);
      case S3Operation.ListObjectsV2 list -> listHandlers.listV2(context, list);
      case S3Operation.GetObject get -> getHandlers.get(context, get);
      case S3Operation.GetObjectAttributes get -> getHandlers.getAttributes(context, get);
      case S3Operation.ListObjectVersions list ->
          new TreeObjectSource(env).listVersions(context.exchange(), list);
      case S3Operation.ListUploads list -> multipartHandlers.listUploads(context, list);
      case S3Operation.PutObject put -> writeHandlers.put(context, put);
      case S3Operation.CopyObject copy -> copyHandlers.copyObject(context, copy);
      case S3Operation.DeleteObject _ when DeletePreconditions.isForced(context.head()) ->
          throw S3GatewayException.notImplemented(
              "Trees do not support a forced delete. Use 'mc rm --recursive --force'.");
      case S3Operation.DeleteObject delete -> writeHandlers.delete(context, delete);
      case S3Operation.DeleteObjects(var bucket) -> writeHandlers.deleteMany(context, bucket);
      case S3Operation.CreateUpload create ->
          requireWritable(create.bucket(), create.key())
              .compose(_ -> getHandlers.requireUploadCondition(context, create))
              .compose(_ -> multipartHandlers.create(context, create));
      case S3Operation.UploadPart put -> multipartHandlers.uploadPart(context, put);
      case S3Operation.UploadPartCopy copy -> multipartHandlers.copyPart(context, copy);
      case S3Operation.CompleteUpload complete -> multipartHandlers.complete(context, complete);
      case S3Operation.AbortUpload abort -> multipartHandlers.abort(context, abort);
      case S3Operation.ListParts list -> multipartHandlers.listParts(context, list);
      case S3Operation.DeleteBucket(var bucket) ->
          throw S3GatewayException.notImplemented(
              "A tree cannot be deleted through S3. Run 'kintsugi trees remove " + bucket + "'.");
      case S3Operation.CreateBucket create -> {
        BucketHandlers.respondToRepeatedCreate(context, create.bucket(), region);
        yield Future.succeededFuture();
      }
      default ->
          throw S3GatewayException.notImplemented(
              operation.getClass().getSimpleName() + " is not supported on trees.");
    };
  }

  /// A file has no attributes. Ignoring a lock would leave it unprotected without notice.
  private static void rejectTagsAndLocks(S3RequestHead head) {
    if (!TagSet.fromHeader(head).isEmpty()
        || head.headers().keySet().stream()
            .anyMatch(name -> name.startsWith(ObjectLockFormat.HEADER_PREFIX))) {
      throw S3GatewayException.notImplemented("Trees support neither object tags nor Object Lock.");
    }
  }

  private Future<Tree> findTree(String bucket) {
    return env.bus().request(TreeContract.GET_TREE, new GetTree(bucket));
  }

  /// Rejects an upload that cannot be completed before the client sends any part.
  private Future<Tree> requireWritable(String bucket, String key) {
    return findTree(bucket)
        .map(tree -> {
          if (!tree.writes()) {
            throw S3GatewayException.accessDenied("This tree is read-only.");
          }
          PathExclusions.requireIncluded(tree, key);
          return tree;
        });
  }
}
