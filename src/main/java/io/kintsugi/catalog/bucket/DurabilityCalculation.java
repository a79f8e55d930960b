package io.kintsugi.catalog.bucket;

import static java.util.Objects.requireNonNull;

import io.kintsugi.catalog.db.Database;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogContract.BucketDurability;
import io.kintsugi.contract.catalog.CatalogContract.DurabilityReport;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Computes one durability report in a single pass over the live versions.
///
/// It reads them in pages, so neither memory, temporary files nor the age of a snapshot grow with
/// the catalog. A key that is overwritten between two pages may be counted twice or not at all.
final class DurabilityCalculation {
  private static final int SEGMENTS_PER_PAGE = 2_000;

  private static final UUID MIN_UUID = new UUID(0, 0);

  /// Returns one row per segment, ordered by version. `$3` are the readable origins, `$4` their
  /// incarnations if they are ready, and `$5` the unreachable ones. A page ends after `$2`
  /// segments, but never within a version.
  private static final String PAGE =
      """
      SELECT v.version_id, v.bucket_id, v.size_bytes, v.more, s.k, l.copies, l.unreachable,
             greatest(s.verified, l.covered), CASE WHEN s.format = 1 THEN s.size_bytes ELSE 0 END
        FROM (SELECT *, lead(true, 1, false) OVER w AS more, sum(weight) OVER w - weight AS before
                FROM (SELECT version_id, bucket_id, size_bytes, greatest(segments, 1) AS weight
                        FROM version WHERE version_id > $1 AND deleted_seq IS NULL AND NOT marker
                       ORDER BY version_id LIMIT $2::bigint + 1) page
              WINDOW w AS (ORDER BY version_id ROWS UNBOUNDED PRECEDING)) v
        LEFT JOIN LATERAL (
          SELECT write_id, partition_id, k, created, verified, format, size_bytes FROM segment
           WHERE write_id = v.version_id AND owner_id = v.version_id AND live
          UNION ALL
          SELECT write_id, partition_id, k, created, verified, format, size_bytes FROM segment
           WHERE owner_id = v.version_id AND owner_id <> write_id AND live) s ON true
        LEFT JOIN LATERAL (
          SELECT array_agg(l.attempt_id::text || l.shard_index) AS copies
            FROM heal_task t JOIN heal_damage l USING (task_id)
           WHERE t.write_id = s.write_id AND t.state = 'open') damaged ON true
        LEFT JOIN LATERAL (
          SELECT array_agg((origin - 1) * %d + shard_index)
                   FILTER (WHERE intact AND origin_incarnation = ($4::text[])[origin]) AS copies,
                 array_agg(origin_id) FILTER (WHERE intact AND origin_id = ANY ($5::text[]))
                   AS unreachable,
                 CASE WHEN count(covered) = count(*) THEN min(covered) END AS covered
            FROM (SELECT l.origin_id, l.origin_incarnation, l.shard_index,
                         array_position($3::text[], l.origin_id) AS origin,
                         l.state = 'landed' AND (damaged.copies IS NULL
                           OR l.attempt_id::text || l.shard_index <> ALL (damaged.copies)) AS intact,
                         -- A partition scan covers shard files, but not packed shards.
                         CASE WHEN l.container IS NULL THEN (
                           SELECT at FROM coverage c
                            WHERE c.partition_id = s.partition_id AND c.origin_id = l.origin_id
                              AND c.depth = 'deep' AND c.at >= s.created
                         ) ELSE (
                           SELECT at FROM pack_coverage p
                            WHERE p.origin_id = l.origin_id AND p.pack = l.container
                              AND p.depth = 'deep' AND p.at >= s.created) END AS covered
                    FROM location l WHERE l.write_id = s.write_id OFFSET 0) shard) l ON true
       WHERE v.before < $2::bigint ORDER BY v.version_id
      """
          .formatted(LossTolerance.MAX_SHARDS);

  private final Database db;
  private final List<OriginState> readable;
  private final List<String> readableIds;
  private final Instant startedAt;
  private final @Nullable LossTolerance byDomain;
  private final @Nullable LossTolerance byNode;
  private final @Nullable LossTolerance byZone;
  private final Map<Integer, BucketTotals> totalsByBucket = new HashMap<>();
  private final @Nullable String[] incarnations;
  private final List<String> unreachableIds = new ArrayList<>();
  private final Promise<DurabilityReport> report = Promise.promise();
  private boolean replaced;

  /// @param pool all origins, including those that are down
  DurabilityCalculation(
      Database db, List<OriginState> pool, List<OriginState> readable, Instant startedAt) {
    this.db = db;
    this.readable = readable;
    this.startedAt = startedAt;
    readableIds = readable.stream().map(OriginState::id).toList();
    incarnations = new String[readable.size()];
    var domains = readable.stream().map(OriginState::domain).toList();
    byDomain = Set.copyOf(domains).size() == domains.size() ? null : new LossTolerance(domains);
    byNode = groupBy(pool, OriginState::node);
    byZone = groupBy(pool, OriginState::zone);
  }

  /// Returns null unless the pool's disks are in several nodes or zones. A shared or unlabelled
  /// origin counts as one of its own.
  private @Nullable LossTolerance groupBy(
      List<OriginState> pool, Function<OriginState, @Nullable String> labelOf) {
    Function<OriginState, Optional<String>> groupOf =
        origin ->
            origin.attachedNode() == null
                ? Optional.empty()
                : Optional.ofNullable(labelOf.apply(origin));
    if (pool.stream().map(groupOf).flatMap(Optional::stream).distinct().count() < 2) {
      return null;
    }
    return new LossTolerance(
        readable.stream().map(origin -> groupOf.apply(origin).orElse(ownGroup(origin))).toList());
  }

  private static String ownGroup(OriginState origin) {
    return origin.attachedNode() == null ? "domain " + origin.domain() : "node " + origin.node();
  }

  Future<DurabilityReport> start() {
    var buckets =
        db.query(
            "SELECT bucket_id, name, k, m, EXISTS (SELECT FROM bucket_document d WHERE d.bucket = b.name"
                + " AND d.kind = $1) FROM bucket b",
            BucketDocumentKind.ENCRYPTION.storedName());
    var origins =
        db.query(
            "SELECT origin_id, incarnation, state = 'ready' FROM origin WHERE state <> 'removed'");
    Future.all(buckets, origins)
        .andThen(loaded -> {
          if (loaded.succeeded()) {
            buckets
                .result()
                .forEach(row -> totalsByBucket.put(row.getInteger(0), new BucketTotals(row)));
            origins.result().forEach(this::addOrigin);
            readPage(MIN_UUID);
          }
        })
        .onFailure(report::tryFail);
    return report.future();
  }

  /// Stops reading and responds with another report instead.
  void replaceWith(Future<DurabilityReport> newer) {
    replaced = true;
    newer.onSuccess(report::tryComplete).onFailure(report::tryFail);
  }

  private void addOrigin(Row row) {
    int position = readableIds.indexOf(row.getString(0));
    if (position < 0) {
      unreachableIds.add(row.getString(0));
    } else if (row.getBoolean(2)) {
      incarnations[position] = row.getString(1);
    }
  }

  private void readPage(UUID after) {
    db.withGenericPlans()
        .inTransaction(tx ->
            Database.run(
                tx,
                PAGE,
                after,
                (long) SEGMENTS_PER_PAGE,
                readableIds.toArray(String[]::new),
                incarnations,
                unreachableIds.toArray(String[]::new)))
        .andThen(page -> {
          if (page.succeeded() && !replaced) {
            addPage(page.result());
          }
        })
        .onFailure(report::tryFail);
  }

  private void addPage(RowSet<Row> rows) {
    var segments = new ArrayList<Row>();
    for (var row : rows) {
      if (!segments.isEmpty() && !segments.getFirst().getUUID(0).equals(row.getUUID(0))) {
        addVersion(segments);
        segments.clear();
      }
      segments.add(row);
    }
    if (!segments.isEmpty()) {
      addVersion(segments);
    }
    if (!segments.isEmpty() && segments.getFirst().getBoolean(3)) {
      readPage(segments.getFirst().getUUID(0));
    } else {
      report.tryComplete(toReport());
    }
  }

  private void addVersion(List<Row> segments) {
    var totals = totalsByBucket.get(segments.getFirst().getInteger(1));
    if (totals == null) {
      // The bucket is newer than this calculation.
      return;
    }
    int redundancy = Integer.MAX_VALUE;
    for (var segment : segments) {
      redundancy = Math.min(redundancy, totals.addSegment(segment));
    }
    totals.objects++;
    totals.bytes += segments.getFirst().getLong(2);
    totals.objectsByRedundancy.merge(Math.max(-1, redundancy), 1L, Long::sum);
  }

  private DurabilityReport toReport() {
    var buckets =
        totalsByBucket.values().stream()
            .map(BucketTotals::toDurability)
            .sorted(Comparator.comparing(BucketDurability::bucket))
            .toList();
    return new DurabilityReport(
        buckets,
        buckets.stream().mapToLong(BucketDurability::objects).sum(),
        buckets.stream().mapToLong(BucketDurability::bytes).sum(),
        startedAt);
  }

  private final class BucketTotals {
    final String name;
    final ErasureLayout layout;
    final boolean encryptsByDefault;
    final Map<Integer, Long> objectsByRedundancy = new HashMap<>();
    final Set<String> unreachableOrigins = new TreeSet<>();
    long objects;
    long bytes;
    long untaggedBytes;
    boolean allVerified = true;
    Instant oldestVerified = Instant.MAX;
    int nodeLosses = Integer.MAX_VALUE;
    int zoneLosses = Integer.MAX_VALUE;

    BucketTotals(Row bucket) {
      name = requireNonNull(bucket.getString(1));
      layout = new ErasureLayout(bucket.getInteger(2), bucket.getInteger(3));
      encryptsByDefault = bucket.getBoolean(4);
    }

    /// Returns the segment's redundancy. A version without segments counts as unreadable.
    int addSegment(Row row) {
      int k = row.getValue(4) == null ? 1 : row.getInteger(4);
      var boxed = row.getValue(5) == null ? new Integer[0] : row.getArrayOfIntegers(5);
      var copies = new int[boxed.length];
      Arrays.setAll(copies, i -> boxed[i]);
      if (row.getValue(6) != null) {
        unreachableOrigins.addAll(List.of(row.getArrayOfStrings(6)));
      }
      untaggedBytes += row.getLong(8);
      var verified = row.getOffsetDateTime(7);
      allVerified &= verified != null;
      if (verified != null && verified.toInstant().isBefore(oldestVerified)) {
        oldestVerified = verified.toInstant();
      }
      if (byNode != null) {
        nodeLosses = Math.min(nodeLosses, byNode.toleratedLosses(k, copies));
      }
      if (byZone != null) {
        zoneLosses = Math.min(zoneLosses, byZone.toleratedLosses(k, copies));
      }
      return byDomain == null
          ? LossTolerance.spareShards(k, copies)
          : byDomain.toleratedLosses(k, copies);
    }

    BucketDurability toDurability() {
      var histogram = new HashMap<String, Long>();
      objectsByRedundancy.forEach((spare, count) -> histogram.put(spare.toString(), count));
      return new BucketDurability(
          name,
          layout,
          objects,
          bytes,
          objectsByRedundancy.keySet().stream().min(Integer::compare).orElse(layout.m()),
          histogram,
          objects > 0 && allVerified ? oldestVerified : null,
          List.copyOf(unreachableOrigins),
          reported(nodeLosses),
          reported(zoneLosses),
          encryptsByDefault,
          untaggedBytes);
    }

    private static @Nullable Integer reported(int losses) {
      return losses == Integer.MAX_VALUE ? null : (Integer) Math.max(-1, losses);
    }
  }
}
