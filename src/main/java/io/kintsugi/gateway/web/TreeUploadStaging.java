package io.kintsugi.gateway.web;

import static io.kintsugi.contract.tree.TreeWriteContract.STAGING_BUCKET;

import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.common.checksum.ChecksumCalculator;
import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.CommitResult;
import io.kintsugi.contract.catalog.CatalogContract.CreateBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CreateUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.FindUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.ListUploads;
import io.kintsugi.contract.catalog.CatalogMultipartContract.Upload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.UploadLocation;
import io.kintsugi.contract.catalog.CatalogMultipartContract.UploadPage;
import io.kintsugi.contract.model.bucket.BucketEventType;
import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.object.ObjectContract.GetObject;
import io.kintsugi.contract.object.ObjectContract.ObjectOpened;
import io.kintsugi.contract.tree.TreeWriteContract;
import io.kintsugi.contract.tree.TreeWriteContract.PutEntry;
import io.kintsugi.contract.tree.TreeWriteContract.StoredEntry;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.util.List;
import java.util.Map;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Stages the multipart uploads to trees, for both gateways. Parts are regular shards in an
/// internal bucket of the user who has started the upload, and so count for that user's quota. On
/// completion, the staged object is written to the tree as one file and deleted.
public final class TreeUploadStaging {
  private static final Logger LOG = LoggerFactory.getLogger(TreeUploadStaging.class);

  private final RuntimeEnvironment env;

  public TreeUploadStaging(RuntimeEnvironment env) {
    this.env = env;
  }

  /// Returns the key in the staging bucket for a file of a tree.
  public static String keyOf(String tree, String key) {
    return tree + "/" + key;
  }

  /// Starts an upload, and creates the caller's staging bucket if this is the first.
  public Future<Upload> create(Principal caller, String stagingKey, ObjectInfo info) {
    var owner = caller.user().isEmpty() ? null : AccessPolicy.quotaOwner(caller);
    var bucket = owner == null ? STAGING_BUCKET : STAGING_BUCKET + "-" + suffixOf(owner);
    var request = new CreateUpload(bucket, stagingKey, info);
    return env.bus()
        .request(CatalogMultipartContract.CREATE_UPLOAD, request)
        .recover(cause ->
            KintsugiException.from(cause).is(FailureReason.BUCKET)
                ? ensureBucket(new CreateBucket(bucket, null, null, null, Map.of(), owner))
                    .compose(
                        _ -> env.bus().request(CatalogMultipartContract.CREATE_UPLOAD, request))
                : Future.failedFuture(cause));
  }

  /// The name of an external identity can be long and have any character.
  private static String suffixOf(String user) {
    return user.matches(Principal.USER_NAME_SYNTAX) ? user : "_" + Digests.sha256Hex(user);
  }

  private Future<?> ensureBucket(CreateBucket request) {
    return env.bus()
        .request(CatalogContract.CREATE_BUCKET, request)
        .mapEmpty()
        .recover(cause ->
            KintsugiException.from(cause).is(FailureCode.CONFLICT)
                ? Future.succeededFuture()
                : Future.failedFuture(cause));
  }

  /// Finds an upload, which another user may have started.
  public Future<UploadLocation> locate(String stagingKey, String uploadId) {
    var request = new FindUpload(STAGING_BUCKET, stagingKey, uploadId);
    return env.bus().request(CatalogMultipartContract.LOCATE_STAGED_UPLOAD, request);
  }

  /// Lists uploads as if the tree that the request names were a bucket.
  public Future<UploadPage> list(ListUploads request) {
    var tree = request.bucket();
    var afterKey = request.afterKey();
    var staged =
        new ListUploads(
            STAGING_BUCKET,
            keyOf(tree, request.prefix()),
            afterKey == null ? null : keyOf(tree, afterKey),
            afterKey == null ? null : request.afterId(),
            request.max());
    return env.bus()
        .request(CatalogMultipartContract.LIST_UPLOADS, staged)
        .map(page ->
            new UploadPage(
                page.uploads().stream().map(upload -> inTree(tree, upload)).toList(),
                page.truncated()));
  }

  private static Upload inTree(String tree, Upload staged) {
    var key = staged.key().substring(keyOf(tree, "").length());
    return new Upload(staged.uploadId(), tree, key, staged.info(), staged.created());
  }

  /// Writes a completed upload to its tree. After a transient failure the staged object remains, so
  /// the client can repeat the completion or abort the upload.
  public Future<StoredEntry> publish(
      UploadLocation at, CommitResult staged, WritePrecondition condition, String caller) {
    var treeAndKey = at.key().split("/", 2);
    return DownloadWindow.runCopy(
            env,
            caller,
            window ->
                open(at, staged, window, caller)
                    .compose(opened -> {
                      var info = opened.info().withAttributes(Map.of());
                      var sink = env.streams().offer();
                      var request =
                          new PutEntry(
                              treeAndKey[0],
                              treeAndKey[1],
                              info.sizeBytes(),
                              condition,
                              info,
                              sink.offer(),
                              caller,
                              BucketEventType.COMPLETE_UPLOAD,
                              at.original(),
                              null);
                      var stored =
                          env.bus().requestWithBody(sink, TreeWriteContract.PUT_ENTRY, request);
                      new ChecksumCalculator(env, null)
                          .pipe(window.source(), sink, window::onWritten);
                      return stored;
                    }))
        .transform(result ->
            result.succeeded() || isRefusal(KintsugiException.from(result.cause()))
                ? deleteAssembled(at, staged.info().etag())
                    .transform(_ -> Future.future(promise -> promise.handle(result)))
                : Future.failedFuture(result.cause()));
  }

  /// Returns whether the tree has refused the file for good.
  private static boolean isRefusal(KintsugiException failure) {
    return failure.is(FailureCode.PRECONDITION_FAILED)
        || failure.is(FailureCode.INVALID_REQUEST)
        || failure.is(FailureCode.STORAGE_ERROR)
        || failure.is(FailureReason.KEY_IS_DIRECTORY)
        || failure.is(FailureReason.PARENT_IS_FILE);
  }

  private Future<ObjectOpened> open(
      UploadLocation at, CommitResult staged, DownloadWindow window, String caller) {
    var request =
        new GetObject(
            at.bucket(), at.key(), null, ByteRange.ALL, window.source().ticket(), null, caller);
    return env.bus()
        .request(ObjectContract.GET_OBJECT, request)
        .recover(cause ->
            Future.failedFuture(
                KintsugiException.from(cause).is(FailureCode.NOT_FOUND)
                    ? KintsugiException.notFound("The upload has ended", FailureReason.UPLOAD)
                    : cause))
        .map(opened -> {
          if (!opened.versionId().equals(staged.versionId())) {
            throw KintsugiException.conflict(
                "Another upload to the same key has completed meanwhile");
          }
          return opened;
        });
  }

  /// Deletes the object that the completion of an upload has assembled.
  public Future<?> deleteAssembled(UploadLocation at, String etag) {
    var key = new DeleteKey(at.key(), null, new WritePrecondition(etag, null));
    return env.bus()
        .request(CatalogContract.DELETE_OBJECTS, new DeleteObjects(at.bucket(), List.of(key)))
        .onFailure(cause ->
            LOG.warn(
                "Failed to delete staged upload key={} error={}",
                at.key(),
                KintsugiException.from(cause).text()));
  }
}
