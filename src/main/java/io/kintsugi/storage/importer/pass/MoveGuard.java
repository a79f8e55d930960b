package io.kintsugi.storage.importer.pass;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.catalog.CatalogMultipartContract.AbortUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CreateUpload;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.metadata.BackupContract;
import io.kintsugi.contract.metadata.BackupContract.ClusterKeyState;
import io.kintsugi.contract.metadata.BackupContract.GetClusterKeyState;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.origin.OriginCapacityContract;
import io.kintsugi.contract.origin.OriginCapacityContract.GetPoolSpace;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.storage.importer.copy.BucketContext;
import io.kintsugi.storage.importer.source.ImportFailures;
import io.kintsugi.storage.importer.source.SourceBucket;
import io.kintsugi.storage.importer.source.SourceDocuments;
import io.kintsugi.storage.importer.source.SourceVersion;
import io.kintsugi.storage.importer.source.SourceWriter;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Pattern;

/// Checks that deleting in a bucket of the source does no harm elsewhere, and protects its null
/// versions from being replaced while they are deleted.
///
/// MinIO ignores conditions on deletes. But while versioning is enabled, a write gets a new id, so
/// a delete of the id `null` can only hit the version that was compared.
final class MoveGuard {
  static final String KEY_NOT_SAVED =
      "No copy of the cluster key is confirmed, and the moved data would be lost without that key. Save it away from this machine, and confirm the copy (`kintsugi cluster-key confirm COPY`).";

  static final String WRITES_RUNNING =
      "The move deletes nothing at the source until the uploads to the bucket have ended. Stop the applications that write to it.";

  static final Duration PATIENCE = Duration.ofMinutes(2);

  private static final String PROBE_KEY = ".kintsugi-move-probe";

  private final PassContext pass;
  private final MinioSource minio;
  private final BucketContext bucket;
  private final BucketPreparation preparation;
  private boolean frozen;
  private boolean earlierWritesEnded;

  /// The versioning that comes closest to the present one. It cannot be turned off again.
  private String restorable = "";

  MoveGuard(
      PassContext pass, MinioSource minio, BucketContext bucket, BucketPreparation preparation) {
    this.pass = pass;
    this.minio = minio;
    this.bucket = bucket;
    this.preparation = preparation;
  }

  static Future<Boolean> isKeySaved(RuntimeEnvironment env) {
    return env.bus()
        .request(BackupContract.GET_CLUSTER_KEY_STATE, new GetClusterKeyState())
        .map(ClusterKeyState::copyConfirmed);
  }

  /// Returns whether this is the null version of a key that ends in a slash. MinIO never versions
  /// such a key, so no [#freeze] protects it, and it stays at the source.
  static boolean isUnversionedFolder(SourceVersion version) {
    return version.key().endsWith("/") && version.id().equals(SourceVersion.NULL_ID);
  }

  /// Returns whether writes left null versions alone at the last [#inspect].
  boolean isFrozen() {
    return frozen;
  }

  /// Waits for the bucket's running uploads, which a finish would otherwise leave at the source. A
  /// move of a prefix does not, because applications may go on writing to other prefixes.
  Future<Void> awaitUploads() {
    return !pass.isFinishing() || !pass.row().source().prefix().isEmpty()
        ? Future.succeededFuture()
        : pass.waitWhile(
            PATIENCE,
            () ->
                minio
                    .isReceiving(bucket.name())
                    .map(receiving -> receiving ? Optional.of(WRITES_RUNNING) : Optional.empty()));
  }

  /// Returns whether a write that began before the [#freeze] may still be running. MinIO decides at
  /// the start of a PUT whether it replaces the null version.
  Future<Boolean> awaitsEarlierWrites() {
    return !frozen || earlierWritesEnded || preparation.sourceVersioning() == null
        ? Future.succeededFuture(false)
        : minio.isReceiving(bucket.name()).onSuccess(receiving -> earlierWritesEnded = !receiving);
  }

  /// Fails with an issue if nothing may be deleted in the bucket.
  Future<?> inspect() {
    var versioning = read("versioning", "VersioningConfiguration");
    var replication = read("replication", "ReplicationConfiguration");
    var notification = read("notification", "NotificationConfiguration");
    var pool = pass.request(OriginCapacityContract.GET_POOL_SPACE, new GetPoolSpace());
    return Future.all(versioning, replication, notification, pool)
        .compose(_ -> {
          if (replication.result().contains("Rule>")) {
            throw refusal(
                "The source replicates the bucket, and may delete the moved versions at its target too. Remove the replication there first.");
          }
          if (notification.result().contains("ObjectRemoved")) {
            throw refusal(
                "The source sends events for deletions, whose receivers would take the moved objects for deleted. Remove those events there first.");
          }
          var location = Pattern.compile("s3://" + Pattern.quote(bucket.name()) + "([/ ].*)?");
          for (var origin : pool.result().states()) {
            if (location.matcher(origin.path()).matches()) {
              throw refusal(
                  "The origin "
                      + origin.id()
                      + " of this store is a bucket of this name, so its objects may be shards. Leave the bucket out.");
            }
          }
          var xml = versioning.result();
          return pass.env()
              .compute(() -> SourceDocuments.parse(Buffer.buffer(xml)))
              .onSuccess(document -> {
                boolean enabled = document.first("Status").equals("Enabled");
                frozen =
                    enabled
                        && document.all("ExcludedPrefixes").isEmpty()
                        && !document.first("ExcludeFolders").equals("true");
                restorable = enabled ? xml : SourceWriter.versioningDocument("Suspended");
              });
        });
  }

  private Future<String> read(String name, String root) {
    return pass.retry(() -> bucket.source().readSetting(name, root))
        .map(setting -> requireNonNullElse(setting.text(), "<None/>"));
  }

  /// Fails if the source is this store under any address, as it is once it has taken over MinIO's
  /// port. Only this store can know the id of an upload that was just created here.
  Future<?> requireOtherStore() {
    var info =
        new ObjectInfo(
            0,
            "",
            null,
            Map.of(),
            Map.of(),
            pass.env().clock().instant(),
            Map.of(
                ImportAttributes.ID,
                SourceVersion.NULL_ID,
                ImportAttributes.SOURCE,
                pass.sourceId()));
    // The source's key may have rights only within the prefix.
    var prefix = pass.row().source().prefix();
    var key = prefix.isEmpty() ? PROBE_KEY : prefix;
    return pass.request(
            CatalogMultipartContract.CREATE_UPLOAD, new CreateUpload(bucket.name(), key, info))
        .compose(upload ->
            pass.retry(() -> bucket.source().writer().hasUpload(key, upload.uploadId()))
                .eventually(() ->
                    pass.request(
                        CatalogMultipartContract.ABORT_UPLOAD,
                        new AbortUpload(bucket.name(), key, upload.uploadId()))))
        .compose(same ->
            same
                ? Future.failedFuture(
                    refusal(
                        "The source is this store itself, so a move would delete the only copy."))
                : Future.succeededFuture());
  }

  /// Enables versioning at the source, unless it is. The claim remembers that first.
  Future<?> freeze() {
    if (frozen) {
      return Future.succeededFuture();
    }
    return requireOtherStore()
        .compose(_ -> preparation.rememberSourceVersioning(restorable))
        .compose(_ ->
            pass.retry(() ->
                    bucket
                        .source()
                        .writer()
                        .setVersioning(SourceWriter.versioningDocument("Enabled")))
                .mapEmpty()
                .recover(cause ->
                    Future.failedFuture(
                        SourceBucket.hasStatus(cause, 400, 403, 405, 409, 501)
                            ? refusal(
                                "The source does not let its versioning be enabled, so an object could be overwritten just before it is deleted. Use an import that only copies. "
                                    + KintsugiException.from(cause).text())
                            : cause)))
        .compose(_ -> {
          CrashPoint.IMPORT_FROZEN.hit();
          bucket.source().configure(true, bucket.locks());
          return inspect().mapEmpty();
        });
  }

  /// Undoes the [#freeze] of this attempt or an earlier one, as far as S3 allows.
  Future<?> thaw() {
    var document = preparation.sourceVersioning();
    return document == null || !frozen
        ? Future.succeededFuture()
        : pass.retry(() -> bucket.source().writer().setVersioning(document));
  }

  private static KintsugiException refusal(String message) {
    return ImportFailures.issue(ImportIssueCode.REFUSED, message);
  }
}
