package io.kintsugi.metadata.catalog.gc;

import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.ID;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.INT;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.TEXT;

import io.kintsugi.contract.catalog.CatalogScanContract.ConfirmedOrphans;
import io.kintsugi.contract.catalog.CatalogScanContract.RecordOrphanCandidates;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.StoragePaths.ShardName;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.db.UnnestParameters;
import io.kintsugi.metadata.catalog.object.WriteSessionRepository;
import io.kintsugi.metadata.catalog.scan.PartitionScanRepository;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;

/// Records unreferenced files found by scans. A candidate becomes an orphan once its session can no
/// longer commit it and the grace period has elapsed on PostgreSQL's clock.
public final class OrphanCandidateRepository {
  private static final int MAX_FILES = 10_000;

  /// Selects the files `$2` on origin `$1` that a location or garbage shard refers to, ignoring
  /// packed shards.
  private static final String REFERENCED =
      """
      SELECT u.name
        FROM unnest($2::text[], $3::uuid[], $4::int[], $5::uuid[])
             AS u(name, write_id, shard_index, attempt_id)
        JOIN location l ON l.write_id = u.write_id AND l.shard_index = u.shard_index
                       AND l.attempt_id = u.attempt_id AND l.origin_id = $1
                       AND l.container IS NULL
      UNION
      SELECT u.name
        FROM unnest($2::text[], $3::uuid[], $4::int[], $5::uuid[])
             AS u(name, write_id, shard_index, attempt_id)
        JOIN garbage_shard d ON d.write_id = u.write_id AND d.shard_index = u.shard_index
                      AND d.attempt_id = u.attempt_id AND d.origin_id = $1
                      AND d.container IS NULL
      """;

  private static final String DELETE_CANDIDATES =
      "DELETE FROM orphan_candidate WHERE origin_id = $1 AND name = ANY($2::text[])"
          + " AND state = 'seen'";

  private static final String INSERT_CANDIDATES =
      "INSERT INTO orphan_candidate (origin_id, name)"
          + " SELECT $1, name FROM unnest($2::text[]) AS u(name) ORDER BY 2 ON CONFLICT DO NOTHING";

  /// `$3` and `$4` are the session and counter of the attempt that wrote each file.
  private static final String ORPHANS =
      """
      SELECT u.name
        FROM unnest($2::text[], $3::text[], $4::bigint[]) AS u(name, session_id, counter)
        JOIN orphan_candidate r ON r.origin_id = $1 AND r.name = u.name
        JOIN write_session w ON w.session_id = u.session_id
       WHERE (w.closed IS NOT NULL OR (u.counter >= 0 AND u.counter < w.low_watermark))
         AND r.first_seen <= now() - $5 * interval '1 ms'
       ORDER BY 1
      """;

  private final Database db;
  private final LongSupplier graceMillis;

  public OrphanCandidateRepository(Database db, LongSupplier graceMillis) {
    this.db = db;
    this.graceMillis = graceMillis;
  }

  /// Records the candidates and returns the orphans among them. Closes expired sessions first, so
  /// that none can commit after the reference check.
  public Future<ConfirmedOrphans> record(RecordOrphanCandidates request) {
    CatalogErrors.requireAtMost(MAX_FILES, request.names(), "names");
    request.names().forEach(name -> SqlIds.requireText("name", name));
    PartitionScanRepository.parsePartition(request.partition());
    return db.inTransaction(tx ->
        WriteSessionRepository.closeExpired(tx)
            .compose(closed ->
                Database.run(tx, REFERENCED, toShardParameters(request).values(request.originId()))
                    .compose(rows -> updateCandidates(tx, request, rows))
                    .compose(orphans ->
                        WriteSessionRepository.logClosed(tx, List.of(closed)).map(orphans))));
  }

  private static UnnestParameters toShardParameters(RecordOrphanCandidates request) {
    var params = new UnnestParameters(TEXT, ID, INT, ID);
    for (var name : request.names()) {
      parse(name)
          .ifPresent(shard ->
              params.add(
                  name,
                  SqlIds.uuid(shard.writeId().toString()),
                  shard.index(),
                  SqlIds.uuid(shard.attemptId().toString())));
    }
    return params;
  }

  private Future<ConfirmedOrphans> updateCandidates(
      SqlConnection tx, RecordOrphanCandidates request, RowSet<Row> referenced) {
    var referencedNames = new HashSet<String>();
    referenced.forEach(row -> referencedNames.add(row.getString(0)));
    var unreferenced =
        request.names().stream().filter(n -> !referencedNames.contains(n)).distinct().toList();
    var originId = request.originId();
    return Database.run(tx, DELETE_CANDIDATES, originId, referencedNames.toArray(String[]::new))
        .compose(
            _ -> Database.run(tx, INSERT_CANDIDATES, originId, unreferenced.toArray(String[]::new)))
        .compose(_ -> findOrphans(tx, originId, unreferenced));
  }

  private Future<ConfirmedOrphans> findOrphans(
      SqlConnection tx, String originId, List<String> names) {
    var shards = new ArrayList<String>();
    var sessions = new ArrayList<String>();
    var counters = new ArrayList<Long>();
    for (var name : names) {
      parse(name)
          .ifPresent(shard -> {
            shards.add(name);
            sessions.add(shard.attemptId().toString().substring(0, 16));
            counters.add(shard.attemptId().counter());
          });
    }
    return Database.run(
            tx,
            ORPHANS,
            originId,
            shards.toArray(String[]::new),
            sessions.toArray(String[]::new),
            counters.toArray(Long[]::new),
            (double) graceMillis.getAsLong())
        .map(rows -> new ConfirmedOrphans(SqlRows.strings(rows)));
  }

  /// Accepts a path relative to the origin or a bare file name.
  private static Optional<ShardName> parse(String name) {
    return name.indexOf('/') < 0 ? StoragePaths.parseFileName(name) : StoragePaths.parse(name);
  }
}
