package io.kintsugi.metadata.catalog.scan;

import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.AgedSegment;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.DueUnit;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.GetUnitHistory;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.GetVerificationAge;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.ListOldestSegments;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.OldestSegments;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.UnitHistories;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.UnitHistory;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.VerificationAge;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.List;
import java.util.UUID;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Records and reports what is known about each partition and pack of an origin, so that scans can
/// start where damage is most likely.
public final class UnitHistoryRepository {
  private static final Logger LOG = LoggerFactory.getLogger(UnitHistoryRepository.class);
  private static final List<String> DEPTHS = List.of("quick", "normal", "deep");

  /// The unit that holds location `l` of segment `s`.
  private static final String UNIT =
      "coalesce(l.container, lpad(to_hex(s.partition_id::int), 3, '0'))";

  /// Ignores shards that were lost with a replaced disk, which say nothing about the new one.
  private static final String RECORD_FAULTS =
      "INSERT INTO origin_fault AS f (origin_id, unit, faults, at) SELECT l.origin_id, "
          + UNIT
          + """
          , count(*), now()
            FROM unnest($1::uuid[], $2::uuid[], $3::int[]) AS d(write_id, attempt_id, shard_index)
            JOIN location l USING (write_id, attempt_id, shard_index)
            JOIN segment s USING (write_id)
            JOIN origin o ON o.origin_id = l.origin_id AND o.incarnation = l.origin_incarnation
           WHERE s.live AND l.state = 'durable' GROUP BY 1, 2 ORDER BY 1, 2
          ON CONFLICT (origin_id, unit) DO UPDATE SET faults = f.faults + excluded.faults, at = now()
          """;

  private static final String EXPIRE_FAULTS =
      "DELETE FROM origin_fault WHERE origin_id = $1 AND at < now() - interval '30 days'";

  private static final String HISTORY =
      """
      SELECT unit, max(verified), max(written), coalesce(sum(faults), 0)::bigint FROM (
        SELECT lpad(to_hex(partition_id::int), 3, '0') AS unit, at AS verified,
               NULL::timestamptz AS written, NULL::bigint AS faults
          FROM coverage WHERE origin_id = $1 AND depth = ANY($2::text[])
        UNION ALL
        SELECT pack, at, NULL, NULL FROM pack_coverage
         WHERE origin_id = $1 AND depth = ANY($2::text[])
        UNION ALL
        SELECT unit, NULL, NULL, faults FROM origin_fault WHERE origin_id = $1
        UNION ALL
        SELECT
      """
          + UNIT
          + """
          , NULL, s.created, NULL
            FROM (SELECT * FROM segment WHERE live ORDER BY created DESC LIMIT 10000) s
            JOIN location l USING (write_id) WHERE l.origin_id = $1
          ) x GROUP BY unit
          """;

  /// Returns the totals in every row, and a row without a unit if none is due.
  private static final String VERIFICATION_AGE =
      "WITH unit AS MATERIALIZED (SELECT l.origin_id, "
          + UNIT
          + """
           AS name, min(greatest(s.created, s.verified, c.at, pc.at)) AS verified,
                 sum(l.length) AS bytes
            FROM segment s JOIN version v ON v.version_id = s.owner_id
            JOIN location l USING (write_id)
            JOIN origin o ON o.origin_id = l.origin_id AND o.incarnation = l.origin_incarnation
            LEFT JOIN coverage c ON c.partition_id = s.partition_id AND c.origin_id = l.origin_id
                                AND l.container IS NULL AND c.depth = 'deep'
            LEFT JOIN pack_coverage pc ON pc.origin_id = l.origin_id AND pc.pack = l.container
                                      AND pc.depth = 'deep'
           WHERE s.live AND l.state = 'durable' AND o.state = 'ready'
             AND v.bucket_id = (SELECT bucket_id FROM bucket WHERE name = $1)
           GROUP BY 1, 2)
          SELECT total.*, origin_id, name, verified
            FROM (SELECT min(verified) AS oldest, coalesce(sum(bytes), 0)::bigint FROM unit) total
            LEFT JOIN unit ON verified < $2 AND origin_id = ANY($3::text[])
           ORDER BY verified LIMIT 5000
          """;

  private static final String OLDEST_SEGMENTS =
      """
      SELECT write_id, verified, shard_bytes,
             ARRAY(SELECT origin_id FROM location l WHERE l.write_id = oldest.write_id),
             EXISTS (SELECT FROM heal_task t WHERE t.write_id = oldest.write_id AND t.state = 'open')
        FROM (SELECT s.write_id, s.shard_bytes::bigint,
                     greatest(s.created, s.verified, c.at, pc.at) AS verified
                FROM location l JOIN segment s USING (write_id)
                JOIN origin o ON o.origin_id = l.origin_id AND o.incarnation = l.origin_incarnation
                LEFT JOIN coverage c ON c.partition_id = s.partition_id AND c.origin_id = l.origin_id
                                    AND l.container IS NULL AND c.depth = 'deep'
                LEFT JOIN pack_coverage pc ON pc.origin_id = l.origin_id AND pc.pack = l.container
                                          AND pc.depth = 'deep'
               WHERE l.origin_id = $1 AND l.state = 'durable' AND s.live
               ORDER BY 3, 1 LIMIT 2000) oldest
       ORDER BY verified, write_id
      """;

  private final Database db;

  public UnitHistoryRepository(Database db) {
    this.db = db;
  }

  /// Never fails, because the history only guides sampling.
  public Future<Void> recordFaults(ReportDamage report) {
    if (report.cause() != HealCause.SCAN && report.cause() != HealCause.READ) {
      return Future.succeededFuture();
    }
    var damages = report.damages();
    return db.query(
            RECORD_FAULTS,
            damages.stream().map(damage -> SqlIds.uuid(damage.writeId())).toArray(UUID[]::new),
            damages.stream().map(damage -> SqlIds.uuid(damage.attemptId())).toArray(UUID[]::new),
            damages.stream().map(Damage::shardIndex).toArray(Integer[]::new))
        .onFailure(cause ->
            LOG.warn(
                "Failed to record fault history error={}", KintsugiException.from(cause).text()))
        .otherwiseEmpty()
        .mapEmpty();
  }

  public Future<UnitHistories> getHistory(GetUnitHistory request) {
    PartitionScanRepository.requireDepth(request.depth());
    var depths =
        DEPTHS.subList(DEPTHS.indexOf(request.depth()), DEPTHS.size()).toArray(String[]::new);
    return db.query(EXPIRE_FAULTS, request.originId())
        .compose(_ -> db.query(HISTORY, request.originId(), depths))
        .map(rows ->
            new UnitHistories(
                SqlRows.map(
                    rows,
                    row ->
                        new UnitHistory(
                            row.getString(0), instant(row, 1), instant(row, 2), row.getLong(3)))));
  }

  public Future<VerificationAge> getVerificationAge(GetVerificationAge request) {
    return db.query(
            VERIFICATION_AGE,
            request.bucket(),
            request.dueBefore().atOffset(ZoneOffset.UTC),
            request.originIds().toArray(String[]::new))
        .map(rows -> {
          var totals = rows.iterator().next();
          var due =
              rows.stream()
                  .filter(row -> row.getString(2) != null)
                  .map(row ->
                      new DueUnit(
                          row.getString(2), row.getString(3), row.getOffsetDateTime(4).toInstant()))
                  .toList();
          return new VerificationAge(instant(totals, 0), totals.getLong(1), due);
        });
  }

  public Future<OldestSegments> listOldestSegments(ListOldestSegments request) {
    return db.query(OLDEST_SEGMENTS, request.originId())
        .map(rows ->
            new OldestSegments(
                SqlRows.map(
                    rows,
                    row ->
                        new AgedSegment(
                            SqlIds.hex(row.getUUID(0)),
                            row.getOffsetDateTime(1).toInstant(),
                            row.getLong(2),
                            List.of(row.getArrayOfStrings(3)),
                            row.getBoolean(4)))));
  }

  private static @Nullable Instant instant(Row row, int column) {
    var time = row.getOffsetDateTime(column);
    return time == null ? null : time.toInstant();
  }
}
