package io.kintsugi.metadata.catalog.object;

import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.catalog.db.Database;
import io.vertx.core.Future;

/// Keeps a read without a version id from getting an old version that a move has brought ahead of
/// the current one.
///
/// Once the move is finished, such a version is current only because the newer ones were deleted.
final class SupersededVersionCheck {
  private static final String CLAIM = "SELECT import_id FROM import_bucket WHERE name = $1";

  private SupersededVersionCheck() {}

  /// Returns the result, or fails with CONFLICT.
  ///
  /// @param newest the newest version of a key here
  static <T> Future<T> require(Database db, String bucket, ObjectInfo newest, T result) {
    if (!newest.attributes().containsKey(ImportAttributes.SUPERSEDED)) {
      return Future.succeededFuture(result);
    }
    return db.query(CLAIM, bucket)
        .compose(claims ->
            claims.size() == 0
                ? Future.succeededFuture(result)
                : Future.failedFuture(
                    KintsugiException.conflict(
                        "The current version of this object is still at the source of %s. Read it there, or finish that move."
                            .formatted(claims.iterator().next().getString(0)),
                        FailureReason.BUCKET_STATE)));
  }
}
