package io.kintsugi.metadata.catalog.db;

import static io.kintsugi.contract.tree.TreeWriteContract.STAGING_BUCKET;

import io.kintsugi.common.key.Utf8Order;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets;
import io.kintsugi.contract.catalog.CatalogMultipartContract.ListParts;
import io.kintsugi.contract.catalog.CatalogMultipartContract.ListUploads;
import io.kintsugi.contract.catalog.CatalogMultipartContract.PartPage;
import io.kintsugi.contract.catalog.CatalogMultipartContract.UploadPage;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlClient;
import java.util.List;
import java.util.Objects;
import java.util.UUID;

/// Confirms that the rows which a request did not find are absent and not lost. Otherwise it fences
/// the catalog and fails with UNAVAILABLE.
///
/// A zeroed page hides its rows without an error, so the tables `expected_*` hold a second copy of
/// their keys. Lookups and listings of objects call the same SQL functions within their own
/// statements, which saves a round trip.
public final class LostRowCheck {
  private static final String BUCKET_LIST =
      """
      SELECT require_bucket(name) FROM unnest($1::text[]) p, LATERAL (
        SELECT name FROM expected_bucket WHERE name BETWEEN rtrim(p, '*') AND replace(p, '*', '~')
         ORDER BY name LIMIT $2::int) e
       WHERE name NOT IN (SELECT unnest($3::text[]))
      """;

  private static final String UPLOAD_LIST =
      """
      SELECT require_upload(upload_id) FROM bucket b, LATERAL (
        SELECT upload_id FROM expected_upload WHERE bucket_id = b.bucket_id AND version_id IS NULL
           AND key >= $3 AND key >= $4 AND (key < $5 OR $5 = '') OFFSET 0) e
       WHERE b.name BETWEEN $1 AND $2 AND upload_id NOT IN (SELECT unnest($6::uuid[]))
      """;

  private static final String PARTS = "SELECT require_parts($1, $2, $3)";

  private static final String COMPLETED_UPLOAD =
      "SELECT require_upload(upload_id) FROM expected_upload WHERE version_id ="
          + " (SELECT coalesce(layout_id, data_id, version_id) FROM version WHERE version_id = $1)";

  /// Each deleted version can make one more of the older ones current.
  private static final String DELETED_VERSIONS =
      """
      SELECT bool_and(require_version($1, key, id)), require_history($1, key, count(*))
        FROM unnest($2::text[], $3::text[]) AS u(key, id) GROUP BY key
      """;

  private final Database db;

  /// Anonymous clients choose the names, and must not occupy more than one connection with them.
  private final RequestBatcher<String, String> absentBuckets;

  public LostRowCheck(Database db) {
    this.db = db;
    absentBuckets =
        new RequestBatcher<>((_, names) ->
            db.query(
                    "SELECT require_bucket(name) FROM unnest($1::text[]) name",
                    (Object) names.toArray(String[]::new))
                .map(names));
  }

  /// Passes on a failure, unless it calls a lost bucket absent.
  public <T> Future<T> onFailure(Throwable failure) {
    var bucket = CatalogErrors.absentBucket(failure);
    return bucket == null || !SqlIds.isStorable(bucket)
        ? Future.failedFuture(failure)
        : absentBuckets.submit("", bucket).compose(_ -> Future.failedFuture(failure));
  }

  /// Passes on the response to a request for an upload, unless it refuses the request because the
  /// upload or a part is lost.
  public <T> Future<T> checkUpload(String uploadId, Future<T> response) {
    return response.recover(failure -> {
      var id = SqlIds.uuidOrNull(uploadId);
      var code = KintsugiException.from(failure).code();
      return id == null || (code != FailureCode.NOT_FOUND && code != FailureCode.INVALID_REQUEST)
          ? Future.failedFuture(failure)
          : db.query(PARTS, id, 0, Integer.MAX_VALUE).compose(_ -> Future.failedFuture(failure));
    });
  }

  /// Checks the buckets that a list should have had.
  ///
  /// @param listed the names in the response
  public Future<?> requireAllBuckets(ListBuckets request, List<String> listed) {
    if (request.selection() == ListBuckets.Selection.DELETED) {
      return db.query("SELECT require_deleted_buckets()");
    }
    return request.selection() != ListBuckets.Selection.ALL
        ? Future.succeededFuture()
        : db.query(
            BUCKET_LIST,
            request.names().toArray(String[]::new),
            request.limit(),
            listed.toArray(String[]::new));
  }

  public Future<UploadPage> requireAllUploads(ListUploads request, UploadPage page) {
    if (request.max() == 0) {
      return Future.succeededFuture(page);
    }
    var bucket = request.bucket();
    var end =
        page.truncated()
            ? Utf8Order.successor(page.uploads().getLast().key())
            : Utf8Order.prefixUpperBound(request.prefix());
    return db.query(
            UPLOAD_LIST,
            bucket,
            bucket.equals(STAGING_BUCKET) ? bucket + "." : bucket,
            request.prefix(),
            Objects.requireNonNullElse(request.afterKey(), ""),
            Objects.requireNonNullElse(end, ""),
            page.uploads().stream()
                .map(upload -> SqlIds.uuid(upload.uploadId()))
                .toArray(UUID[]::new))
        .map(page);
  }

  public Future<PartPage> requireAllParts(ListParts request, PartPage page) {
    if (request.max() == 0) {
      return Future.succeededFuture(page);
    }
    int last = page.truncated() ? page.parts().getLast().number() : Integer.MAX_VALUE;
    return db.query(PARTS, SqlIds.uuid(request.uploadId()), request.afterNumber(), last).map(page);
  }

  /// Checks the upload that has the checksums of a version's parts.
  public Future<?> requireCompletedUpload(String versionId) {
    return db.query(COMPLETED_UPLOAD, SqlIds.uuid(versionId));
  }

  /// Checks the versions that a delete names, and those that it can make current.
  public static Future<?> requireVersions(SqlClient tx, int bucketId, List<DeleteKey> keys) {
    var named =
        keys.stream()
            .filter(key -> key.versionId() != null && SqlIds.isStorable(key.versionId()))
            .toList();
    return named.isEmpty()
        ? Future.succeededFuture()
        : Database.run(
            tx,
            DELETED_VERSIONS,
            bucketId,
            named.stream().map(DeleteKey::key).toArray(String[]::new),
            named.stream().map(DeleteKey::versionId).toArray(String[]::new));
  }
}
