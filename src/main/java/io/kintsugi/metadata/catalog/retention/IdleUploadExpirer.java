package io.kintsugi.metadata.catalog.retention;

import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.contract.retention.RetentionContract.ExpireHistory;
import io.kintsugi.contract.retention.RetentionContract.ExpiredHistory;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.metadata.catalog.cluster.ClockLags;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.object.MultipartUploadRepository;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import java.time.Instant;
import java.util.List;
import java.util.UUID;

/// Aborts the multipart uploads of the REST API that no longer receive parts, such as those of a
/// browser that has crashed. Uploads over S3 end only by a lifecycle rule, as their clients expect.
final class IdleUploadExpirer {
  /// The next sweep takes the rest.
  private static final int MAX_PER_SWEEP = 1_000;

  private static final String LONGEST_IDLE =
      """
      SELECT u.upload_id,
             greatest(u.created, (SELECT max(created) FROM part WHERE upload_id = u.upload_id))
               AS last_active,
             now() - $3::bigint * interval '1 millisecond' AS cutoff
        FROM upload u WHERE u.state = 'open' AND u.attributes ->> $1::text IS NOT NULL
       ORDER BY last_active LIMIT $2
      """;

  private record OpenUpload(UUID id, Instant lastActive, Instant cutoff) {
    static OpenUpload of(Row row) {
      return new OpenUpload(
          row.getUUID("upload_id"),
          row.getOffsetDateTime("last_active").toInstant(),
          row.getOffsetDateTime("cutoff").toInstant());
    }

    boolean isIdle(ClockLags lags) {
      return lags.latestMomentOf(lastActive).isBefore(cutoff);
    }
  }

  private final Database db;

  IdleUploadExpirer(Database db) {
    this.db = db;
  }

  Future<ExpiredHistory> expire(ExpireHistory request) {
    return findIdle(request.ageMillis())
        .compose(idle ->
            SequentialFutures.forEach(request.dryRun() ? List.of() : idle, this::abort)
                .map(new ExpiredHistory(idle.size())));
  }

  private Future<List<OpenUpload>> findIdle(long ageMillis) {
    return db.inTransaction(tx ->
        Database.run(
                tx, LONGEST_IDLE, VersionAttributes.REST_UPLOAD, (long) MAX_PER_SWEEP, ageMillis)
            .map(rows -> SqlRows.map(rows, OpenUpload::of))
            .compose(open ->
                ClockLags.load(tx)
                    .map(lags -> open.stream().filter(upload -> upload.isIdle(lags)).toList())));
  }

  private Future<?> abort(OpenUpload upload) {
    return db.inTransaction(tx -> MultipartUploadRepository.abortIfOpen(tx, List.of(upload.id())));
  }
}
