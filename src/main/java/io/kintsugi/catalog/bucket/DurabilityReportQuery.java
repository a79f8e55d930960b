package io.kintsugi.catalog.bucket;

import io.kintsugi.catalog.db.Database;
import io.kintsugi.contract.catalog.CatalogContract.BucketDurability;
import io.kintsugi.contract.catalog.CatalogContract.DurabilityReport;
import io.kintsugi.contract.catalog.CatalogContract.GetDurability;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Origins;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Computes how many more losses of disks, nodes and zones each bucket can tolerate (G5).
///
/// A shard counts if it is durable, has no reported damage, and its origin is reachable, ready and
/// of the same incarnation. A segment counts as verified only if a deep scan or a heal has read all
/// of it.
public final class DurabilityReportQuery {
  private static final String SQL =
      """
      WITH damaged AS (
        SELECT t.write_id, d.shard_index, d.attempt_id
          FROM heal_task t JOIN heal_damage d USING (task_id) WHERE t.state = 'open'
      ), shard AS (
        SELECT s.write_id, s.owner_id, s.k, s.verified,
               bit_count(coalesce(bit_or(1 << l.shard_index) FILTER (
                 WHERE l.state = 'landed' AND o.state = 'ready'
                   AND o.incarnation = l.origin_incarnation AND d.write_id IS NULL
                   AND l.origin_id = ANY ($1)), 0)::bit(32))
                 AS intact,
               CASE WHEN bool_and(coalesce(c.at, p.at) IS NOT NULL)
                    THEN min(coalesce(c.at, p.at)) END AS covered
          FROM segment s JOIN location l USING (write_id)
          LEFT JOIN origin o USING (origin_id)
          LEFT JOIN damaged d USING (write_id, shard_index, attempt_id)
          -- A partition scan covers shard files, but not packed shards.
          LEFT JOIN coverage c ON c.partition_id = s.partition_id AND c.origin_id = l.origin_id
                              AND l.container IS NULL
                              AND c.depth = 'deep' AND c.at >= s.created
          LEFT JOIN pack_coverage p ON p.origin_id = l.origin_id AND p.pack = l.container
                              AND p.depth = 'deep' AND p.at >= s.created
         WHERE s.live
         GROUP BY s.write_id, s.owner_id, s.k, s.verified
      ), object_redundancy AS (
        SELECT owner_id, min(intact - k)::int AS redundancy,
               CASE WHEN bool_and(greatest(verified, covered) IS NOT NULL)
                    THEN min(greatest(verified, covered)) END AS verified
          FROM shard GROUP BY owner_id
      )
      SELECT b.name, b.k, b.m, x.redundancy, count(o.key) AS objects,
             coalesce(sum(o.size_bytes), 0)::bigint AS bytes,
             count(o.key) FILTER (WHERE x.verified IS NULL) AS unverified,
             min(x.verified) AS verified
        FROM bucket b LEFT JOIN (
          SELECT bucket_id, key, version_id, size_bytes FROM object WHERE NOT marker
          UNION ALL
          SELECT bucket_id, key, version_id, size_bytes FROM version WHERE noncurrent AND NOT marker
        ) o USING (bucket_id)
        LEFT JOIN object_redundancy x ON x.owner_id = o.version_id
       GROUP BY b.bucket_id, b.name, b.k, b.m, x.redundancy
       ORDER BY b.name, x.redundancy
      """;

  /// The variant for origins that share failure domains (`$2`), where one loss can take several
  /// shards.
  private static final String SQL_BY_DOMAIN =
      SQL.replace(
              "), object_redundancy AS (",
              """
              ), per_domain AS (
                SELECT l.write_id, u.domain,
                       bit_count(bit_or(1 << l.shard_index)::bit(32)) AS shards
                  FROM segment s JOIN location l USING (write_id) JOIN origin o USING (origin_id)
                  JOIN unnest($1::text[], $2::text[]) AS u(origin_id, domain) USING (origin_id)
                  LEFT JOIN damaged d USING (write_id, shard_index, attempt_id)
                 WHERE s.live AND l.state = 'landed' AND o.state = 'ready'
                   AND o.incarnation = l.origin_incarnation AND d.write_id IS NULL
                 GROUP BY l.write_id, u.domain
              ), loss AS (
                SELECT t.write_id, s.k, s.intact - sum(t.shards) OVER (
                         PARTITION BY t.write_id ORDER BY t.shards DESC, t.domain) AS remaining
                  FROM per_domain t JOIN shard s USING (write_id)
              ), tolerated AS (
                SELECT write_id, count(*) FILTER (WHERE remaining >= k) AS losses
                  FROM loss GROUP BY write_id
              ), object_redundancy AS (\
              """)
          .replace("min(intact - k)", "min(least(intact - k, losses))")
          .replace("FROM shard GROUP", "FROM shard LEFT JOIN tolerated USING (write_id) GROUP");

  /// Finds, per bucket, the unreachable origins with shards that are not already known to be
  /// damaged.
  private static final String UNREACHABLE_ORIGINS =
      """
      SELECT b.name, array_agg(DISTINCT l.origin_id ORDER BY l.origin_id) AS origins
        FROM location l JOIN segment s USING (write_id)
        JOIN version x ON x.version_id = s.owner_id
        JOIN bucket b ON b.bucket_id = x.bucket_id
       WHERE s.live AND l.state = 'landed'
         -- Skips the scan in the common case that all origins are reachable.
         AND EXISTS (SELECT FROM origin WHERE state <> 'removed' AND NOT origin_id = ANY ($1))
         AND l.origin_id IN (SELECT origin_id FROM origin
                              WHERE state <> 'removed' AND NOT origin_id = ANY ($1))
         AND NOT EXISTS (SELECT FROM heal_task t JOIN heal_damage d USING (task_id)
                          WHERE t.state = 'open' AND t.write_id = l.write_id
                            AND d.attempt_id = l.attempt_id)
       GROUP BY b.name
      """;

  private static final String MIN_TASK_REDUNDANCY =
      "SELECT min(redundancy) FROM heal_task WHERE state = 'open' AND completed IS NULL";

  private static final long LIST_ORIGINS_TIMEOUT_MILLIS = 5_000;

  private final Database db;
  private final RuntimeEnvironment env;
  private @Nullable Computation latest;

  /// All origins as of the latest request, including those that are down.
  private List<OriginState> pool = List.of();

  /// The last successful computation; cleared when the set of readable origins changes.
  private @Nullable Computation lastSuccessful;

  public DurabilityReportQuery(Database db, RuntimeEnvironment env) {
    this.db = db;
    this.env = env;
  }

  /// A running or finished report query and the origins that were readable when it started.
  private static final class Computation {
    final List<OriginState> readableOrigins;
    final long startNanos;
    Future<DurabilityReport> report = Future.failedFuture("Not started");
    long durationNanos = -1;

    Computation(List<OriginState> readableOrigins, long startNanos) {
      this.readableOrigins = readableOrigins;
      this.startNanos = startNanos;
    }
  }

  /// Returns the report for the currently readable origins. An expensive report is reused while
  /// those origins are unchanged and no heal task shows lower redundancy than its weakest bucket.
  public Future<DurabilityReport> get(GetDurability request) {
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins(), LIST_ORIGINS_TIMEOUT_MILLIS)
        .compose(origins -> {
          pool = origins.origins();
          var readableOrigins = filterReadable(origins);
          var cached = latest;
          if (cached == null
              || !identities(cached.readableOrigins).equals(identities(readableOrigins))) {
            lastSuccessful = null;
            return compute(readableOrigins);
          }
          var decision =
              cached.report.failed()
                  ? DurabilityRefreshDecision.RECOMPUTE
                  : DurabilityRefreshDecision.decide(
                      env.nanos() - cached.startNanos, cached.durationNanos);
          return switch (decision) {
            case RECOMPUTE -> usePreviousIfSlow(compute(readableOrigins));
            case JOIN_RUNNING -> usePreviousIfSlow(cached.report);
            case REUSE_UNLESS_WORSE ->
                hasRedundancyDropped(cached.report.result())
                    .compose(worse -> worse ? compute(readableOrigins) : cached.report);
          };
        });
  }

  private Future<DurabilityReport> usePreviousIfSlow(Future<DurabilityReport> running) {
    var previous = lastSuccessful;
    return previous == null || previous.durationNanos < DurabilityRefreshDecision.SLOW_NANOS
        ? running
        : hasRedundancyDropped(previous.report.result())
            .compose(worse -> worse ? running : previous.report);
  }

  private Future<Boolean> hasRedundancyDropped(DurabilityReport cached) {
    return db.query(MIN_TASK_REDUNDANCY)
        .map(rows -> {
          var minRedundancy = rows.iterator().next().getInteger(0);
          return minRedundancy != null && minRedundancy < minRedundancy(cached);
        });
  }

  private static int minRedundancy(DurabilityReport report) {
    return report.buckets().stream()
        .mapToInt(BucketDurability::survivesLosses)
        .min()
        .orElse(Integer.MAX_VALUE);
  }

  private Future<DurabilityReport> compute(List<OriginState> readableOrigins) {
    var computation = new Computation(readableOrigins, env.nanos());
    latest = computation;
    Object origins = readableOrigins.stream().map(OriginState::id).toArray(String[]::new);
    var domains = readableOrigins.stream().map(OriginState::domain).toArray(String[]::new);
    boolean distinctDomains = new HashSet<>(List.of(domains)).size() == domains.length;
    var rows = distinctDomains ? db.query(SQL, origins) : db.query(SQL_BY_DOMAIN, origins, domains);
    var unreachable = db.query(UNREACHABLE_ORIGINS, origins);
    var byNode = queryTolerance(readableOrigins, OriginState::node);
    var byZone = queryTolerance(readableOrigins, OriginState::zone);
    var computedAt = env.clock().instant();
    computation.report =
        Future.all(rows, unreachable, byNode, byZone)
            .map(_ ->
                toReport(
                    rows.result(),
                    unreachable.result(),
                    byNode.result(),
                    byZone.result(),
                    computedAt))
            .onComplete(result -> {
              computation.durationNanos = env.nanos() - computation.startNanos;
              if (result.succeeded() && latest == computation) {
                lastSuccessful = computation;
              }
            });
    return computation.report;
  }

  /// Returns, by bucket, how many nodes or zones the weakest object can lose. Empty unless the
  /// pool's disks are in several. A shared or unlabelled origin counts as one of its own.
  private Future<Map<String, Integer>> queryTolerance(
      List<OriginState> readable, Function<OriginState, @Nullable String> labelOf) {
    Function<OriginState, Optional<String>> unitOf =
        origin ->
            origin.attachedNode() == null
                ? Optional.empty()
                : Optional.ofNullable(labelOf.apply(origin));
    if (pool.stream().map(unitOf).flatMap(Optional::stream).distinct().count() < 2) {
      return Future.succeededFuture(Map.of());
    }
    Object ids = readable.stream().map(OriginState::id).toArray(String[]::new);
    Object units =
        readable.stream()
            .map(origin ->
                unitOf
                    .apply(origin)
                    .orElse(
                        origin.attachedNode() == null
                            ? "domain " + origin.domain()
                            : "node " + origin.node()))
            .toArray(String[]::new);
    return db.query(SQL_BY_DOMAIN, ids, units)
        .map(rows -> {
          var tolerance = new HashMap<String, Integer>();
          for (var row : rows) {
            if (row.getLong("objects") > 0) {
              tolerance.merge(row.getString("name"), redundancyOf(row), Math::min);
            }
          }
          return tolerance;
        });
  }

  /// An object without segments is unreadable.
  private static int redundancyOf(Row row) {
    var redundancy = row.getInteger("redundancy");
    return redundancy == null ? -1 : Math.max(-1, redundancy);
  }

  private static List<OriginState> filterReadable(Origins origins) {
    return origins.origins().stream().filter(OriginState::online).toList();
  }

  /// An origin's identity changes when it is replaced or moved to another failure domain.
  private static Set<String> identities(List<OriginState> origins) {
    return origins.stream()
        .map(origin ->
            String.join(
                "/",
                origin.id(),
                origin.incarnation(),
                origin.domain(),
                origin.node(),
                origin.zone()))
        .collect(Collectors.toSet());
  }

  /// Accumulates a bucket's result rows, of which there is one per redundancy level.
  private static final class BucketTotals {
    final ErasureLayout layout;
    final Map<String, Long> objectsByRedundancy = new HashMap<>();
    long objects;
    long bytes;
    long unverified;
    int minRedundancy = Integer.MAX_VALUE;
    Instant oldestVerified = Instant.MAX;

    BucketTotals(ErasureLayout layout) {
      this.layout = layout;
    }

    void add(Row row) {
      long count = row.getLong("objects");
      if (count == 0) {
        return;
      }
      int redundancy = redundancyOf(row);
      objects += count;
      bytes += row.getLong("bytes");
      unverified += row.getLong("unverified");
      minRedundancy = Math.min(minRedundancy, redundancy);
      objectsByRedundancy.merge(String.valueOf(redundancy), count, Long::sum);
      var verified = row.getOffsetDateTime("verified");
      if (verified != null && verified.toInstant().isBefore(oldestVerified)) {
        oldestVerified = verified.toInstant();
      }
    }

    BucketDurability toDurability(
        String name,
        List<String> unreachable,
        @Nullable Integer nodeLosses,
        @Nullable Integer zoneLosses) {
      boolean verified = objects > 0 && unverified == 0;
      return new BucketDurability(
          name,
          layout,
          objects,
          bytes,
          objects == 0 ? layout.m() : minRedundancy,
          objectsByRedundancy,
          verified ? oldestVerified : null,
          unreachable,
          nodeLosses,
          zoneLosses);
    }
  }

  private static DurabilityReport toReport(
      RowSet<Row> rows,
      RowSet<Row> unreachableRows,
      Map<String, Integer> nodeLosses,
      Map<String, Integer> zoneLosses,
      Instant now) {
    var unreachable = new HashMap<String, List<String>>();
    unreachableRows.forEach(
        row -> unreachable.put(row.getString("name"), List.of(row.getArrayOfStrings("origins"))));
    var totals = new TreeMap<String, BucketTotals>();
    for (var row : rows) {
      var layout = new ErasureLayout(row.getInteger("k"), row.getInteger("m"));
      totals.computeIfAbsent(row.getString("name"), _ -> new BucketTotals(layout)).add(row);
    }
    var buckets = new ArrayList<BucketDurability>();
    long objects = 0;
    long bytes = 0;
    for (var entry : totals.entrySet()) {
      var name = entry.getKey();
      buckets.add(
          entry
              .getValue()
              .toDurability(
                  name,
                  unreachable.getOrDefault(name, List.of()),
                  nodeLosses.get(name),
                  zoneLosses.get(name)));
      objects += entry.getValue().objects;
      bytes += entry.getValue().bytes;
    }
    return new DurabilityReport(buckets, objects, bytes, now);
  }
}
