package io.kintsugi.metadata.catalog;

import static io.kintsugi.contract.origin.CatalogRegistryContract.COUNT_USAGE;
import static io.kintsugi.contract.origin.CatalogRegistryContract.LIST_DRAINS;
import static java.util.Objects.requireNonNullElse;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.origin.CatalogRegistryContract.CountUsage;
import io.kintsugi.contract.origin.CatalogRegistryContract.ListDrains;
import io.kintsugi.metadata.catalog.origin.DrainRepository;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;

/// Compares the placement counters, and the reports made from them, with a full recount.
public final class CounterAudit {
  private static final String IS_DAMAGED =
      """
      EXISTS (SELECT FROM heal_task t JOIN heal_damage d USING (task_id)
               WHERE t.write_id = l.write_id AND t.state = 'open'
                 AND d.shard_index = l.shard_index AND d.attempt_id = l.attempt_id)\
      """;

  /// Returns one text for each wrong count, or if some changes have not been counted yet.
  public static final String MISMATCHES =
      """
      WITH counted AS (
        SELECT p.*, split_part(split_part(placement, ' ', 1), ':', 1) AS k, shard.n, copy
          FROM placement_count p
          LEFT JOIN unnest((string_to_array(regexp_replace(placement, ' [^ ]+/deferred', '', 'g'), ' '))[2:]) WITH ORDINALITY shard(copies, n) ON true
          LEFT JOIN unnest(string_to_array(copies, ',')) copy ON true
      ), durable AS (
        SELECT l.*, %s AS damaged FROM location l WHERE state = 'durable'
      ), copy(k, copy, copies, bytes) AS (
        SELECT CASE WHEN live THEN k::text ELSE 'dead' END,
               concat_ws('/', origin_id, origin_incarnation, CASE WHEN damaged THEN 'damaged' END),
               1, length
          FROM durable JOIN segment USING (write_id)
        UNION ALL SELECT 'dead', origin_id || '/' || origin_incarnation, 1, length FROM garbage_shard
                   WHERE origin_incarnation <> 'deferred'
        UNION ALL SELECT k, copy, -segments, -shard_bytes FROM counted WHERE copy IS NOT NULL
      ), spare(bucket_id, spare, versions, bytes) AS (
        SELECT bucket_id, (
                 SELECT min((SELECT count(DISTINCT shard_index) FROM location l
                              WHERE l.write_id = s.write_id AND state = 'durable' AND NOT %1$s) - k)
                   FROM segment s WHERE owner_id = version_id AND live), 1, size_bytes
          FROM version v WHERE holds_data(v)
        UNION ALL
        SELECT bucket_id, (
                 SELECT min(spare) FROM (
                   SELECT count(DISTINCT n) FILTER (WHERE copy NOT LIKE '%%/damaged') - k::int AS spare
                     FROM counted WHERE placement_id = ANY(placement_ids) GROUP BY placement_id, k) p),
               -versions, -size_bytes
          FROM version_count
      )
      SELECT format('%%s with k=%%s lacks %%s copies and %%s bytes', copy, k, sum(copies), sum(bytes))
        FROM copy GROUP BY k, copy HAVING (sum(copies), sum(bytes)) <> (0, 0)
      UNION ALL
      SELECT format('bucket %%s lacks %%s versions and %%s bytes with %%s spare shards',
                    bucket_id, sum(versions), sum(bytes), spare)
        FROM spare GROUP BY bucket_id, spare HAVING (sum(versions), sum(bytes)) <> (0, 0)
      UNION ALL
      SELECT format('%%s lacks %%s items and %%s bytes', what, sum(items), sum(bytes)) FROM (
        SELECT 'garbage on ' || origin_id, 1, length FROM garbage_shard
        UNION ALL SELECT 'dead segments', 1, 0 FROM segment WHERE NOT live AND NOT retired
        UNION ALL SELECT coalesce('garbage on ' || origin_id, 'dead segments'), -items, -bytes
                    FROM garbage_count
        UNION ALL SELECT concat_ws(' ', cause, unrecoverable, date_trunc('second', due) > now(),
                                   owner IS NOT NULL AND lease_until > now()), 1, 0
                    FROM heal_task WHERE state = 'open'
        UNION ALL SELECT concat_ws(' ', cause, unrecoverable, waits_until > now() IS TRUE,
                                   claimed_until > now() IS TRUE), -tasks, 0 FROM heal_task_count
      ) work(what, items, bytes) GROUP BY what HAVING (sum(items), sum(bytes)) <> (0, 0)
      UNION ALL
      SELECT 'changes are not counted yet' FROM counter_state
       WHERE recount_after IS NOT NULL OR EXISTS (SELECT FROM recount_queue)
      """
          .formatted(IS_DAMAGED);

  /// Takes the ids of the origins that are down. Each origin must be its own failure domain.
  private static final String DURABILITY =
      """
      WITH copy AS (
        SELECT l.*, l.state = 'durable' AND NOT %s AS intact, origin_id = ANY(?::text[]) AS down,
               o.state = 'ready' AND o.incarnation = l.origin_incarnation AS current,
               greatest(s.created, s.verified, c.at, p.at) AS verified, s.owner_id
          FROM location l JOIN segment s USING (write_id) LEFT JOIN origin o USING (origin_id)
          LEFT JOIN (SELECT partition_id, origin_id AS id, at FROM coverage WHERE depth = 'deep') c
            ON (c.partition_id, c.id) = (s.partition_id, l.origin_id)
           AND l.container IS NULL AND c.at >= s.created
          LEFT JOIN (SELECT pack, origin_id AS id, at FROM pack_coverage WHERE depth = 'deep') p
            ON (p.pack, p.id) = (l.container, l.origin_id) AND p.at >= s.created
         WHERE s.live
      ), live AS (
        SELECT v.*, greatest(-1, (
                 SELECT min((SELECT count(DISTINCT shard_index) FROM copy c
                              WHERE c.write_id = s.write_id AND intact AND current AND NOT down) - k)
                   FROM segment s WHERE owner_id = version_id AND live)) AS spare,
               greatest(1, (SELECT count(*) FROM version n WHERE n.deleted_seq IS NULL
                               AND v.version_id IN (n.version_id, n.data_id))) AS names
          FROM version v WHERE holds_data(v)
      )
      SELECT name, coalesce(sum(names), 0), coalesce(sum(size_bytes), 0),
             (SELECT coalesce(string_agg(spare || '=' || n, ', ' ORDER BY spare::text), '') FROM (
                SELECT spare, sum(names) AS n FROM live WHERE bucket_id = b.bucket_id GROUP BY 1) x),
             (SELECT coalesce(string_agg(DISTINCT origin_id, ', ' ORDER BY origin_id), '')
                FROM copy JOIN live ON version_id = owner_id
               WHERE bucket_id = b.bucket_id AND intact AND down),
             (SELECT coalesce(floor(extract(epoch FROM min(verified))), 0)
                FROM copy JOIN live ON version_id = owner_id WHERE bucket_id = b.bucket_id)::bigint
        FROM bucket b LEFT JOIN live USING (bucket_id) GROUP BY bucket_id
      """
          .formatted(IS_DAMAGED);

  private static final String USAGE =
      """
      SELECT origin_id, coalesce(sum(length) FILTER (WHERE live), 0),
             coalesce(sum(length) FILTER (WHERE NOT live), 0), count(*) FILTER (WHERE live)
        FROM (SELECT origin_id, live, length FROM location JOIN segment USING (write_id)
               WHERE state = 'durable'
              UNION ALL SELECT origin_id, false, length FROM garbage_shard) copy
       GROUP BY origin_id
      """;

  private static final String REMAINING =
      ("SELECT l.origin_id, count(*), sum(l.length) FROM location l JOIN origin o USING (origin_id)"
              + " JOIN segment s USING (write_id) WHERE "
              + DrainRepository.IS_SOLE_COPY.replace(" AND a.is_out", "")
              + " GROUP BY 1")
          .replace("$1::text[]", "ARRAY(SELECT origin_id FROM origin_drain)");

  private CounterAudit() {}

  /// Nothing else may change the catalog meanwhile.
  static void assertReportsMatchRecount(CatalogFixture catalog) throws SQLException {
    try (var connection = catalog.connect()) {
      assertReportsMatchRecount(catalog, connection);
    }
  }

  private static void assertReportsMatchRecount(CatalogFixture catalog, Connection connection)
      throws SQLException {
    assertThat(catalog.freshDurability().buckets())
        .map(bucket ->
            join(
                bucket.bucket(),
                bucket.objects(),
                bucket.bytes(),
                strip(new TreeMap<>(bucket.objectsByRedundancy()).toString()),
                strip(String.valueOf(bucket.unreachableOrigins())),
                requireNonNullElse(bucket.oldestVerified(), Instant.EPOCH).getEpochSecond()))
        .containsExactlyInAnyOrderElementsOf(
            query(
                connection,
                DURABILITY.replace("?", "'{" + String.join(",", catalog.downOrigins) + "}'")));
    assertThat(catalog.call(COUNT_USAGE, new CountUsage()).origins())
        .map(origin ->
            join(
                origin.originId(),
                origin.usage().liveBytes(),
                origin.usage().garbageBytes(),
                origin.usage().segments()))
        .containsExactlyInAnyOrderElementsOf(query(connection, USAGE));
    assertThat(catalog.call(LIST_DRAINS, new ListDrains(true)).drains())
        .filteredOn(drain -> drain.segmentsLeft() != 0)
        .map(drain -> join(drain.originId(), drain.segmentsLeft(), drain.bytesLeft()))
        .containsExactlyInAnyOrderElementsOf(query(connection, REMAINING));
    assertThat(query(connection, MISMATCHES)).isEmpty();
  }

  private static String strip(String collection) {
    return collection.substring(1, collection.length() - 1);
  }

  private static String join(Object... values) {
    return List.of(values).toString();
  }

  private static List<String> query(Connection connection, String sql) throws SQLException {
    try (var statement = connection.createStatement();
        var rows = statement.executeQuery(sql)) {
      var result = new ArrayList<String>();
      while (rows.next()) {
        var values = new Object[rows.getMetaData().getColumnCount()];
        for (int i = 0; i < values.length; i++) {
          values[i] = rows.getString(i + 1);
        }
        result.add(join(values));
      }
      return result;
    }
  }
}
