package io.kintsugi.metadata.catalog.heal;

import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.origin.CatalogRegistryContract.DrainObstacle;
import io.kintsugi.contract.origin.CatalogRegistryContract.DrainObstacles;
import io.kintsugi.contract.origin.CatalogRegistryContract.FindDrainObstacles;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.object.SegmentSql;
import io.kintsugi.metadata.catalog.origin.DrainRepository;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.SqlConnection;
import java.util.List;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/// Finds the data on draining origins that the rest of the pool cannot take.
public final class DrainObstacleQuery {
  private static final long PAGE_SEGMENTS = 2_000;

  private static final String PAGE_END =
      "SELECT write_id FROM segment WHERE write_id > $1 ORDER BY write_id OFFSET $2 LIMIT 1";

  /// Parameters: `$1` the draining origins, `$2` to `$5` the pool, `$6` the number of writable
  /// failure domains, `$7` the minimum replica count, `$8` the placement groups, `$9` and `$10` the
  /// bounds of the page, `$11` the storage classes. `leaving` omits segments that fit wherever
  /// their other shards are, which on a single node normally is all.
  private static final String UNPLACEABLE =
      """
      WITH target AS MATERIALIZED (
        SELECT * FROM unnest($2::text[], $3::text[], $4::bool[], $5::bigint[], $8::text[], $11::text[])
          AS s(origin_id, domain, usable, available_bytes, group_name, storage_class)
      ), leaving AS MATERIALIZED (
        SELECT s.write_id, s.k, s.m, s.size_bytes, s.shard_bytes,
               array_agg(l.origin_id) AS origins, count(DISTINCT l.shard_index) AS shards, s.storage_class,
               bool_and(l.origin_id IN (SELECT origin_id FROM target y WHERE y.storage_class <> s.storage_class)) AS strayed
          FROM location l JOIN origin o USING (origin_id) JOIN segment s USING (write_id)
         WHERE (s.k + s.m > $6::int OR EXISTS (SELECT FROM target WHERE group_name IS NOT NULL)
                OR (SELECT count(DISTINCT storage_class) > 1 FROM target)
                OR s.shard_bytes > (SELECT min(available_bytes) FROM target WHERE usable)) AND %s
           AND l.write_id > $9 AND l.write_id <= $10 AND s.write_id > $9 AND s.write_id <= $10
         GROUP BY s.write_id
      )
      SELECT min(bucket_label(b)) AS name, w.k, w.m, array_agg(DISTINCT source.id) AS origins,
             CASE WHEN b.strategy = 'Replicated' AND c.k = 1 THEN 'REPLICA_COUNT'
                  WHEN b.strategy = 'Replicated' THEN 'STRATEGY'
                  WHEN v.version_id IS NULL THEN 'OPEN_UPLOAD' ELSE 'LAYOUT' END AS kind
        FROM leaving c JOIN segment s USING (write_id) %s %s, unnest(c.origins) AS source(id)
       WHERE c.shards > (
               SELECT coalesce(sum(least(s.domains, %s)), 0) FROM (
                 SELECT f.group_name, count(DISTINCT f.domain) AS domains FROM target f
                  WHERE f.usable AND (f.storage_class = c.storage_class OR c.strayed)
              AND f.available_bytes >= c.shard_bytes AND f.domain NOT IN (
                    SELECT y.domain FROM location x JOIN target y USING (origin_id)
                     WHERE x.write_id = c.write_id AND NOT x.origin_id = ANY($1::text[]))
                  GROUP BY f.group_name) s)
         AND NOT (v.version_id IS NOT NULL AND %s AND %s)
         AND NOT (b.strategy = 'Replicated' AND c.k = 1 AND $7::int <= (
               SELECT count(DISTINCT domain) FROM target y WHERE y.usable AND y.storage_class = c.storage_class)) AND NOT (%s)
       GROUP BY b.bucket_id, w.k, w.m, kind ORDER BY b.name, kind
      """
          .formatted(
              DrainRepository.IS_SOLE_COPY,
              SegmentSql.JOIN_OWNERS,
              RestripeRepository.JOIN_WANTED,
              DrainRepository.GROUP_HEADROOM,
              RestripeRepository.LAYOUT_DIFFERS,
              RestripeRepository.LAYOUT_FITS,
              DrainRepository.HAS_ENOUGH_REPLICAS);

  /// A lower bound: replicas may be dropped, and restriped segments change in size.
  private static final String REQUIRED_BYTES =
      """
      SELECT coalesce(sum(l.length), 0)::bigint
        FROM location l JOIN origin o USING (origin_id) JOIN segment s USING (write_id) %s %s,
             LATERAL (SELECT s.k, s.m, s.size_bytes, s.storage_class) c
       WHERE %s AND b.strategy <> 'Replicated' AND NOT %s
         AND l.write_id > $2 AND l.write_id <= $3 AND s.write_id > $2 AND s.write_id <= $3
      """
          .formatted(
              SegmentSql.JOIN_OWNERS,
              RestripeRepository.JOIN_WANTED,
              DrainRepository.IS_SOLE_COPY,
              RestripeRepository.LAYOUT_DIFFERS);

  private final Database db;

  public DrainObstacleQuery(Database db) {
    this.db = db;
  }

  public Future<DrainObstacles> find(FindDrainObstacles request) {
    var after = request.after() == null ? new UUID(0, 0) : SqlIds.uuid(request.after());
    return db.inTransaction(tx -> {
      Database.preferIndexOrder(tx);
      return Database.run(tx, PAGE_END, after, PAGE_SEGMENTS - 1)
          .compose(rows ->
              findInPage(
                  tx, request, after, rows.size() == 0 ? null : rows.iterator().next().getUUID(0)));
    });
  }

  /// @param pageEnd null on the last page
  private static Future<DrainObstacles> findInPage(
      SqlConnection tx, FindDrainObstacles request, UUID after, @Nullable UUID pageEnd) {
    var end = pageEnd == null ? new UUID(-1, -1) : pageEnd;
    Object sources = request.sourceOriginIds().toArray(String[]::new);
    var pool = RestripeRepository.toParameters(request.candidates()).values();
    var obstacles =
        Database.run(
                tx,
                UNPLACEABLE,
                sources,
                pool[0],
                pool[1],
                pool[2],
                pool[3],
                request.writableDomains(),
                request.minReplicas(),
                pool[4],
                after,
                end,
                pool[6])
            .map(rows -> SqlRows.map(rows, DrainObstacleQuery::toObstacle));
    Future<Long> requiredBytes =
        request.countBytes()
            ? Database.run(tx, REQUIRED_BYTES, sources, after, end)
                .map(rows -> rows.iterator().next().getLong(0))
            : Future.succeededFuture(0L);
    return Future.all(obstacles, requiredBytes)
        .map(_ ->
            new DrainObstacles(
                obstacles.result(),
                requiredBytes.result(),
                pageEnd == null ? null : SqlIds.hex(pageEnd)));
  }

  private static DrainObstacle toObstacle(Row row) {
    return new DrainObstacle(
        DrainObstacle.Kind.valueOf(row.getString("kind")),
        row.getString("name"),
        new ErasureLayout(row.getInteger("k"), row.getInteger("m")),
        List.of(row.getArrayOfStrings("origins")));
  }
}
