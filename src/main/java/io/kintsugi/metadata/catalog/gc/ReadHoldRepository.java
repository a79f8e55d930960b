package io.kintsugi.metadata.catalog.gc;

import io.kintsugi.contract.catalog.CatalogGcContract.HoldData;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.vertx.core.Future;
import java.util.List;
import java.util.UUID;

/// Stores the holds that keep the data of long reads from garbage collection.
///
/// They are neither journaled nor flushed: a reader that survives their loss renews them.
final class ReadHoldRepository {
  /// Whether the row of `segment` that is in scope is held. A reader follows a restripe.
  static final String IS_HELD =
      "(NOT restriped AND EXISTS (SELECT FROM read_hold h WHERE h.owner_id = segment.owner_id))";

  private static final String UPDATE =
      """
      WITH released AS (
        DELETE FROM read_hold WHERE holder = $1 AND owner_id = ANY($3::uuid[])
      ), held AS (
        INSERT INTO read_hold
        SELECT unnest($2::uuid[]), $1, coalesce((SELECT run_millis FROM trusted_clock), 0) + %s
        ON CONFLICT (owner_id, holder) DO UPDATE SET until_run_millis = excluded.until_run_millis
      )
      SELECT %s
      """
          .formatted(HoldData.LIFETIME.toMillis(), Database.asyncCommitIf("true"));

  private static final String DROP_EXPIRED =
      """
      DELETE FROM read_hold WHERE (owner_id, holder) IN (
        SELECT owner_id, holder FROM read_hold
         WHERE until_run_millis < (SELECT run_millis FROM trusted_clock) FOR UPDATE SKIP LOCKED)
      """;

  private ReadHoldRepository() {}

  static Future<EmptyResponse> update(Database db, HoldData request) {
    return db.query(
            UPDATE, SqlIds.uuid(request.holder()), toIds(request.held()), toIds(request.released()))
        .map(new EmptyResponse());
  }

  static Future<?> dropExpired(Database db) {
    return db.query(DROP_EXPIRED);
  }

  private static UUID[] toIds(List<String> ids) {
    return ids.stream().map(SqlIds::uuid).distinct().toArray(UUID[]::new);
  }
}
