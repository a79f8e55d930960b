package io.kintsugi.metadata.catalog.retention;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.contract.retention.ExpiryKind;
import io.kintsugi.contract.retention.RetentionContract.AbandonedPage;
import io.kintsugi.contract.retention.RetentionContract.ExpireHistory;
import io.kintsugi.contract.retention.RetentionContract.ExpiredHistory;
import io.kintsugi.contract.retention.RetentionContract.ExpiredItem;
import io.kintsugi.contract.retention.RetentionContract.ExpiredPage;
import io.kintsugi.contract.retention.RetentionContract.SweepCursor;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.metadata.catalog.cluster.ClockLags;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.object.MultipartUploadRepository;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;

/// Aborts the multipart uploads of the REST API that no longer receive parts, such as those of a
/// browser that has crashed. Uploads over S3 end only by a lifecycle rule, as their clients expect,
/// or at an operator's request.
final class IdleUploadExpirer {
  /// The next sweep takes the rest.
  private static final int MAX_PER_SWEEP = 1_000;

  private static final String LONGEST_IDLE =
      """
      SELECT u.upload_id,
             greatest(u.created, (SELECT max(created) FROM part WHERE upload_id = u.upload_id))
               AS last_active,
             (SELECT trusted_now()) - $3::bigint * interval '1 millisecond' AS cutoff
        FROM upload u WHERE u.state = 'open' AND u.attributes ->> $1::text IS NOT NULL
       ORDER BY last_active LIMIT $2
      """;

  private static final int MAX_ABORTED_PARTS_PER_PAGE = 5_000;

  /// The staged uploads of trees have a cleanup of their own.
  private static final String PAGE =
      """
      SELECT u.*, b.name, p.parts, p.bytes, greatest(u.created, p.latest) AS last_active,
             (SELECT trusted_now()) - interval '7 days' AS cutoff
        FROM (SELECT bucket_id, key, upload_id, created FROM upload
               WHERE state = 'open' AND (bucket_id, key, upload_id) > ($1, $2, $3)
               ORDER BY 1, 2, 3 LIMIT 50) u
        LEFT JOIN bucket b ON b.bucket_id = u.bucket_id AND NOT starts_with(b.name, '.'),
        LATERAL (SELECT count(*) AS parts, coalesce(sum(size_bytes), 0)::bigint AS bytes,
                        max(created) AS latest
                   FROM part
                  WHERE upload_id = u.upload_id AND u.created < now() - interval '7 days') p
       ORDER BY 1, 2, 3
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

  Future<ExpiredPage> expireAbandoned(AbandonedPage request) {
    var after = requireNonNullElse(request.after(), new SweepCursor("", "0/" + new UUID(0, 0)));
    var ids = after.position().split("/", 2);
    return db.inTransaction(tx ->
        Database.run(tx, PAGE, Integer.valueOf(ids[0]), after.key(), UUID.fromString(ids[1]))
            .compose(rows -> ClockLags.load(tx).map(lags -> select(rows, lags, request.dryRun())))
            .compose(page -> {
              var found = page.items().stream().map(item -> SqlIds.uuid(item.id())).toList();
              return request.dryRun()
                  ? Future.succeededFuture(page)
                  : MultipartUploadRepository.abortIfOpen(tx, found).map(page);
            }));
  }

  private static ExpiredPage select(Iterable<Row> rows, ClockLags lags, boolean dryRun) {
    var items = new ArrayList<ExpiredItem>();
    SweepCursor next = null;
    int examined = 0;
    long parts = 0;
    for (var row : rows) {
      var upload = OpenUpload.of(row);
      var bucket = row.getString("name");
      var key = row.getString("key");
      next = new SweepCursor(key, row.getInteger("bucket_id") + "/" + upload.id());
      examined++;
      if (bucket != null && upload.isIdle(lags)) {
        var id = SqlIds.hex(upload.id());
        items.add(new ExpiredItem(ExpiryKind.UPLOADS, bucket, key, id, row.getLong("bytes"), ""));
        parts += row.getLong("parts");
      }
      if (!dryRun && parts >= MAX_ABORTED_PARTS_PER_PAGE) {
        break;
      }
    }
    return new ExpiredPage(examined, items, next);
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
