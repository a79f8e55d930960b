package io.kintsugi.catalog.bucket;

import io.kintsugi.catalog.db.Database;
import io.kintsugi.contract.catalog.CatalogContract.BucketStanding;
import io.kintsugi.contract.catalog.CatalogContract.GetStanding;
import io.kintsugi.contract.catalog.CatalogContract.Standing;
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
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Computes how many more losses each bucket can tolerate (G5).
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
                 AS sound,
               CASE WHEN bool_and(coalesce(c.at, p.at) IS NOT NULL)
                    THEN min(coalesce(c.at, p.at)) END AS covered
          FROM segment s JOIN location l USING (write_id)
          LEFT JOIN origin o USING (origin_id)
          LEFT JOIN damaged d USING (write_id, shard_index, attempt_id)
          -- a look at a leaf sees files, and nothing of what lies in packs
          LEFT JOIN coverage c ON c.leaf = s.leaf AND c.origin_id = l.origin_id
                              AND l.container IS NULL
                              AND c.depth = 'deep' AND c.at >= s.created
          LEFT JOIN pack_coverage p ON p.origin_id = l.origin_id AND p.pack = l.container
                              AND p.depth = 'deep' AND p.at >= s.created
         WHERE s.live
         GROUP BY s.write_id, s.owner_id, s.k, s.verified
      ), object_spare AS (
        SELECT owner_id, min(sound - k)::int AS spare,
               CASE WHEN bool_and(greatest(verified, covered) IS NOT NULL)
                    THEN min(greatest(verified, covered)) END AS verified
          FROM shard GROUP BY owner_id
      )
      SELECT b.name, b.k, b.m, x.spare, count(o.key) AS objects,
             coalesce(sum(o.size_bytes), 0)::bigint AS bytes,
             count(o.key) FILTER (WHERE x.verified IS NULL) AS unverified,
             min(x.verified) AS verified
        FROM bucket b LEFT JOIN (
          SELECT bucket_id, key, version_id, size_bytes FROM object WHERE NOT marker
          UNION ALL
          SELECT bucket_id, key, version_id, size_bytes FROM version WHERE past AND NOT marker
        ) o USING (bucket_id)
        LEFT JOIN object_spare x ON x.owner_id = o.version_id
       GROUP BY b.bucket_id, b.name, b.k, b.m, x.spare
       ORDER BY b.name, x.spare
      """;

  /// The variant for origins that share failure domains (`$2`), where one loss can take several
  /// shards.
  private static final String SQL_BY_DOMAIN =
      SQL.replace(
              "), object_spare AS (",
              """
              ), together AS (
                SELECT l.write_id, u.domain,
                       bit_count(bit_or(1 << l.shard_index)::bit(32)) AS shards
                  FROM segment s JOIN location l USING (write_id) JOIN origin o USING (origin_id)
                  JOIN unnest($1::text[], $2::text[]) AS u(origin_id, domain) USING (origin_id)
                  LEFT JOIN damaged d USING (write_id, shard_index, attempt_id)
                 WHERE s.live AND l.state = 'landed' AND o.state = 'ready'
                   AND o.incarnation = l.origin_incarnation AND d.write_id IS NULL
                 GROUP BY l.write_id, u.domain
              ), loss AS (
                SELECT t.write_id, s.k, s.sound - sum(t.shards) OVER (
                         PARTITION BY t.write_id ORDER BY t.shards DESC, t.domain) AS left_over
                  FROM together t JOIN shard s USING (write_id)
              ), borne AS (
                SELECT write_id, count(*) FILTER (WHERE left_over >= k) AS losses
                  FROM loss GROUP BY write_id
              ), object_spare AS (\
              """)
          .replace("min(sound - k)", "min(least(sound - k, losses))")
          .replace("FROM shard GROUP", "FROM shard LEFT JOIN borne USING (write_id) GROUP");

  /// Finds, per bucket, the unreachable origins with shards that are not already known to be
  /// damaged.
  private static final String AWAY =
      """
      SELECT b.name, array_agg(DISTINCT l.origin_id ORDER BY l.origin_id) AS origins
        FROM location l JOIN segment s USING (write_id)
        JOIN version x ON x.version_id = s.owner_id
        JOIN bucket b ON b.bucket_id = x.bucket_id
       WHERE s.live AND l.state = 'landed'
         -- mostly there is none, and no shard needs to be looked at
         AND EXISTS (SELECT FROM origin WHERE state <> 'removed' AND NOT origin_id = ANY ($1))
         AND l.origin_id IN (SELECT origin_id FROM origin
                              WHERE state <> 'removed' AND NOT origin_id = ANY ($1))
         AND NOT EXISTS (SELECT FROM heal_task t JOIN heal_damage d USING (task_id)
                          WHERE t.state = 'open' AND t.write_id = l.write_id
                            AND d.attempt_id = l.attempt_id)
       GROUP BY b.name
      """;

  private static final String WEAKEST =
      "SELECT min(redundancy) FROM heal_task WHERE state = 'open' AND completed IS NULL";

  private static final long ORIGINS_MILLIS = 5_000;

  private final Database db;
  private final RuntimeEnvironment env;
  private @Nullable Counting last;

  /// The last successful computation; cleared when the set of readable origins changes.
  private @Nullable Counting whole;

  public DurabilityReportQuery(Database db, RuntimeEnvironment env) {
    this.db = db;
    this.env = env;
  }

  /// A running or finished report query and the origins that were readable when it started.
  private static final class Counting {
    final List<OriginState> present;
    final long beganNanos;
    Future<Standing> outcome = Future.failedFuture("Not started");
    long tookNanos = -1;

    Counting(List<OriginState> present, long beganNanos) {
      this.present = present;
      this.beganNanos = beganNanos;
    }
  }

  /// Returns the report for the currently readable origins. An expensive report is reused while
  /// those origins are unchanged and no heal task shows lower redundancy than its weakest bucket.
  public Future<Standing> get(GetStanding request) {
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins(), ORIGINS_MILLIS)
        .compose(origins -> {
          var present = present(origins);
          var counted = last;
          if (counted == null || !names(counted.present).equals(names(present))) {
            whole = null;
            return count(present);
          }
          var recount =
              counted.outcome.failed()
                  ? DurabilityRefreshDecision.NEEDED
                  : DurabilityRefreshDecision.decide(
                      env.nanos() - counted.beganNanos, counted.tookNanos);
          return switch (recount) {
            case NEEDED -> meanwhile(count(present));
            case JOIN -> meanwhile(counted.outcome);
            case UNLESS_WORSE ->
                isWorse(counted.outcome.result())
                    .compose(worse -> worse ? count(present) : counted.outcome);
          };
        });
  }

  private Future<Standing> meanwhile(Future<Standing> running) {
    var before = whole;
    return before == null || before.tookNanos < DurabilityRefreshDecision.LONG_NANOS
        ? running
        : isWorse(before.outcome.result()).compose(worse -> worse ? running : before.outcome);
  }

  private Future<Boolean> isWorse(Standing counted) {
    return db.query(WEAKEST)
        .map(rows -> {
          var weakest = rows.iterator().next().getInteger(0);
          return weakest != null && weakest < weakest(counted);
        });
  }

  private static int weakest(Standing standing) {
    return standing.buckets().stream()
        .mapToInt(BucketStanding::survivesLosses)
        .min()
        .orElse(Integer.MAX_VALUE);
  }

  private Future<Standing> count(List<OriginState> present) {
    var counting = new Counting(present, env.nanos());
    last = counting;
    Object origins = present.stream().map(OriginState::id).toArray(String[]::new);
    var domains = present.stream().map(OriginState::domain).toArray(String[]::new);
    boolean apart = new HashSet<>(List.of(domains)).size() == domains.length;
    var rows = apart ? db.query(SQL, origins) : db.query(SQL_BY_DOMAIN, origins, domains);
    var away = db.query(AWAY, origins);
    var at = env.clock().instant();
    counting.outcome =
        Future.all(rows, away)
            .map(_ -> standing(rows.result(), away.result(), at))
            .onComplete(done -> {
              counting.tookNanos = env.nanos() - counting.beganNanos;
              if (done.succeeded() && last == counting) {
                whole = counting;
              }
            });
    return counting.outcome;
  }

  private static List<OriginState> present(Origins origins) {
    return origins.origins().stream()
        .filter(origin -> origin.marker().equals("ours") && isReadable(origin.health()))
        .toList();
  }

  /// An origin's identity changes when it is replaced or moved to another failure domain.
  private static Set<String> names(List<OriginState> origins) {
    return origins.stream()
        .map(origin -> origin.id() + "/" + origin.incarnation() + "/" + origin.domain())
        .collect(Collectors.toSet());
  }

  private static boolean isReadable(String health) {
    return health.equals("healthy") || health.equals("degraded");
  }

  /// Accumulates a bucket's result rows, of which there is one per redundancy level.
  private static final class Sum {
    final ErasureLayout layout;
    final Map<String, Long> bySpare = new HashMap<>();
    long objects;
    long bytes;
    long unverified;
    int weakest = Integer.MAX_VALUE;
    Instant oldest = Instant.MAX;

    Sum(ErasureLayout layout) {
      this.layout = layout;
    }

    void add(Row row) {
      long count = row.getLong("objects");
      if (count == 0) {
        return;
      }
      // An object without segments is unreadable.
      int spare = row.getInteger("spare") == null ? -1 : Math.max(-1, row.getInteger("spare"));
      objects += count;
      bytes += row.getLong("bytes");
      unverified += row.getLong("unverified");
      weakest = Math.min(weakest, spare);
      bySpare.merge(String.valueOf(spare), count, Long::sum);
      var verified = row.getOffsetDateTime("verified");
      if (verified != null && verified.toInstant().isBefore(oldest)) {
        oldest = verified.toInstant();
      }
    }

    BucketStanding standing(String name, List<String> away) {
      boolean verified = objects > 0 && unverified == 0;
      return new BucketStanding(
          name,
          layout,
          objects,
          bytes,
          objects == 0 ? layout.m() : weakest,
          bySpare,
          verified ? oldest : null,
          away);
    }
  }

  private static Standing standing(RowSet<Row> rows, RowSet<Row> absences, Instant now) {
    var away = new HashMap<String, List<String>>();
    absences.forEach(
        row -> away.put(row.getString("name"), List.of(row.getArrayOfStrings("origins"))));
    var sums = new TreeMap<String, Sum>();
    for (var row : rows) {
      var layout = new ErasureLayout(row.getInteger("k"), row.getInteger("m"));
      sums.computeIfAbsent(row.getString("name"), _ -> new Sum(layout)).add(row);
    }
    var buckets = new ArrayList<BucketStanding>();
    long objects = 0;
    long bytes = 0;
    for (var sum : sums.entrySet()) {
      var name = sum.getKey();
      buckets.add(sum.getValue().standing(name, away.getOrDefault(name, List.of())));
      objects += sum.getValue().objects;
      bytes += sum.getValue().bytes;
    }
    return new Standing(buckets, objects, bytes, now);
  }
}
