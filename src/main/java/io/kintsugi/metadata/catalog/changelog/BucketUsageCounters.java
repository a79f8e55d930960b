package io.kintsugi.metadata.catalog.changelog;

import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.INT;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.LONG;

import io.kintsugi.common.transfer.MetadataEntries;
import io.kintsugi.contract.model.bucket.BucketQuota;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.contract.model.bucket.QuotaUsage;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.TransactionConflictException;
import io.kintsugi.metadata.catalog.db.UnnestParameters;
import io.kintsugi.metadata.catalog.quota.ExtraEntryRecount;
import io.kintsugi.metadata.catalog.quota.GarbageQuota;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/// Collects what one transaction adds to and removes from buckets, applies it to `bucket_usage` and
/// enforces the quotas.
///
/// The counters are written only while the transaction holds the lock on `change_sequence`, which
/// every commit takes anyway. They therefore add no lock to wait for, and the quota is checked
/// against the effects of all earlier commits on all nodes.
public final class BucketUsageCounters {
  /// Selects the quota and usage of the row of `bucket` that is in scope.
  public static final String COLUMNS =
      "quota_bytes, quota_objects, (SELECT ARRAY[objects, bytes, part_bytes, markers, uploads, parts,"
          + " extra_entries, retained_versions, retained_bytes, shared_retained, covered_versions,"
          + " covered_bytes] FROM bucket_usage c WHERE c.bucket_id = bucket.bucket_id) AS usage";

  /// Selects the total usage of that bucket's owner followed by the limit on it, if there is one.
  public static final String OWNER_QUOTA =
      """
      (SELECT (SELECT ARRAY[sum(objects), sum(bytes), sum(part_bytes), sum(markers), sum(uploads),
                            sum(parts), sum(extra_entries), sum(retained_versions),
                            sum(retained_bytes), sum(shared_retained), sum(covered_versions),
                            sum(covered_bytes), q.max_bytes]::bigint[]
                 FROM bucket owned JOIN bucket_usage USING (bucket_id) WHERE owned.owner = q.name)
         FROM user_quota q WHERE q.name = bucket.owner AND q.max_bytes IS NOT NULL) AS owner_quota
      """;

  /// Selects what [#toQuotas] reads.
  public static final String QUOTAS = "name, owner, " + COLUMNS + ", " + OWNER_QUOTA;

  /// A replica must hold what its primary has accepted, so its quotas wait for a promotion.
  public static final String HAS_QUOTA =
      "coalesce(quota_bytes, quota_objects,"
          + " (SELECT max_bytes FROM user_quota q WHERE q.name = bucket.owner)) IS NOT NULL"
          + " AND NOT is_replica_bucket(bucket.name)";

  private static final String IS_COVERED =
      "attributes ->> '%s' IS NOT DISTINCT FROM '1'".formatted(VersionAttributes.COVERED);

  /// Selects the change of the counters for each of the deleted versions `$1`.
  private static final String DELETED =
      """
      SELECT v.bucket_id, v.marker::int - 1, -v.size_bytes, 0, -(v.marker::int), 0, 0,
             CASE WHEN v.retained THEN 0 ELSE -%s END, v.retained::int, 0, 0,
             -covered, -covered * v.size_bytes
        FROM unnest($1::uuid[]) AS u(id), LATERAL (
          SELECT *, (%s)::int AS covered FROM version WHERE version_id = u.id OFFSET 0) v
      """
          .formatted(MetadataEntries.ofVersionRow("v"), IS_COVERED);

  private static final String ADDED_AND_DELETED =
      """
      SELECT * FROM unnest($2::int[], $3::bigint[], $4::bigint[], $5::bigint[], $6::bigint[],
                           $7::bigint[], $8::bigint[], $9::bigint[], $10::bigint[], $11::bigint[],
                           $12::bigint[], $13::bigint[], $14::bigint[])
      UNION ALL
      """
          + DELETED;

  /// Adds up the changes that the query `%s` selects.
  private static final String SUM =
      """
      SELECT bucket_id, sum(a) AS objects, sum(b) AS bytes, sum(c) AS part_bytes,
             sum(d) AS markers, sum(e) AS uploads, sum(f) AS parts, sum(g) AS extra,
             sum(h) AS kept, sum(i) AS kept_bytes, sum(j) AS shared,
             sum(k) AS covered, sum(l) AS covered_bytes
        FROM (%s) AS item(bucket_id, a, b, c, d, e, f, g, h, i, j, k, l) GROUP BY bucket_id
      """;

  /// Adds the rows of the query `%s` to the counters.
  private static final String ADD =
      """
      INSERT INTO bucket_usage AS c %s
      ON CONFLICT (bucket_id) DO UPDATE SET objects = c.objects + excluded.objects,
        bytes = c.bytes + excluded.bytes, part_bytes = c.part_bytes + excluded.part_bytes,
        markers = c.markers + excluded.markers, uploads = c.uploads + excluded.uploads,
        parts = c.parts + excluded.parts, extra_entries = c.extra_entries + excluded.extra_entries,
        retained_versions = c.retained_versions + excluded.retained_versions,
        retained_bytes = c.retained_bytes + excluded.retained_bytes,
        shared_retained = c.shared_retained + excluded.shared_retained,
        covered_versions = c.covered_versions + excluded.covered_versions,
        covered_bytes = c.covered_bytes + excluded.covered_bytes
      """;

  /// Returns whether the bucket has a quota.
  private static final String ADD_ONE =
      ADD.formatted("VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13)")
          + "RETURNING EXISTS (SELECT FROM bucket WHERE bucket_id = $1 AND %s)"
              .formatted(HAS_QUOTA);

  private static final String SUBTRACT_DELETED = ADD.formatted(SUM.formatted(DELETED));

  private static final String CHANGED_DELTAS =
      "SELECT * FROM delta WHERE 0 <> ANY (ARRAY[objects, bytes, part_bytes, markers, uploads,"
          + " parts, extra, kept, kept_bytes, shared, covered])";

  /// Subtracts the versions `$1` and adds `$2` to `$14`. Returns the buckets with a quota that
  /// changed. The subqueries of [#QUOTAS] do not see the update, so they yield the previous usage.
  /// The growth omits that a deleted version is no longer covered, which must not fail its
  /// deletion.
  private static final String APPLY =
      """
      WITH delta AS (%s), updated AS (%s)
      SELECT ARRAY[objects, bytes, part_bytes, markers, uploads, parts, extra, kept, kept_bytes, shared]::bigint[]
             AS growth, d.bucket_id, b.*
        FROM delta d, LATERAL (
          SELECT %s FROM bucket WHERE bucket_id = d.bucket_id AND %s OFFSET 0) b
      """
          .formatted(
              SUM.formatted(ADDED_AND_DELETED), ADD.formatted(CHANGED_DELTAS), QUOTAS, HAS_QUOTA);

  private static final String RECOUNT =
      """
      INSERT INTO bucket_usage SELECT * FROM (
        SELECT bucket_id, sum(a), sum(b), sum(c), sum(d), sum(e), sum(f), 0, sum(g), sum(h), sum(i),
               count(covered_bytes), coalesce(sum(covered_bytes), 0)
          FROM (SELECT bucket_id, 1 - marker::int, size_bytes, 0::bigint, marker::int, 0, 0, 0, 0,
                       coalesce(count_shared(live_references, retained_references), 0),
                       CASE WHEN %s THEN size_bytes END
                  FROM version WHERE deleted_seq IS NULL
                UNION ALL SELECT bucket_id, 0, 0, 0, 0, 0, 0, retained::int,
                                 size_bytes * (holds_data(v) AND coalesce(live_references, 0) = 0)::int,
                                 coalesce(count_shared(live_references, retained_references), 0), NULL
                            FROM version v WHERE deleted_seq IS NOT NULL
                UNION ALL SELECT bucket_id, 0, 0, 0, 0, 1, 0, 0, 0, 0, NULL FROM upload WHERE state = 'open'
                UNION ALL SELECT bucket_id, 0, size_bytes, size_bytes, 0, 0, 1, 0, 0, 0, NULL
                            FROM part JOIN upload USING (upload_id))
               AS item(bucket_id, a, b, c, d, e, f, g, h, i, covered_bytes)
         GROUP BY bucket_id OFFSET 0) total
       WHERE bucket_id IN (SELECT bucket_id FROM bucket)
      """
          .formatted(IS_COVERED);

  private final Map<Integer, BucketUsage> deltas = new HashMap<>();

  /// What the transaction has stored anew. Whatever the growth lacks of that has become garbage.
  private final Map<Integer, BucketUsage> written = new HashMap<>();

  private final List<UUID> deletedVersions = new ArrayList<>();
  private BucketUsage exempt = BucketUsage.ZERO;

  /// The id of a bucket that had no quota when the transaction read it.
  private @Nullable Integer withoutQuota;

  BucketUsageCounters() {}

  void add(int bucketId, BucketUsage delta) {
    deltas.merge(bucketId, delta, BucketUsage::plus);
  }

  void addWritten(int bucketId, BucketUsage added) {
    add(bucketId, added);
    written.merge(bucketId, added, BucketUsage::plus);
  }

  void exempt(BucketUsage growth) {
    exempt = exempt.plus(growth);
  }

  void markWithoutQuota(int bucketId) {
    withoutQuota = bucketId;
  }

  void subtractVersion(UUID versionId) {
    deletedVersions.add(versionId);
  }

  /// Fails with QUOTA_EXCEEDED if a counter grows beyond its limit. This is a statement of its own,
  /// so that it reads what was committed while the previous one waited for `change_sequence`.
  Future<Void> apply(SqlConnection tx) {
    if (deltas.isEmpty() && deletedVersions.isEmpty()) {
      return Future.succeededFuture();
    }
    if (withoutQuota != null && deltas.keySet().stream().allMatch(withoutQuota::equals)) {
      return applyWithoutQuota(tx, withoutQuota);
    }
    var params =
        new UnnestParameters(
            INT, LONG, LONG, LONG, LONG, LONG, LONG, LONG, LONG, LONG, LONG, LONG, LONG);
    deltas.forEach((id, delta) -> params.add(toColumns(id, delta)));
    return Database.run(tx, APPLY, params.values((Object) deletedVersions.toArray(UUID[]::new)))
        .compose(rows -> {
          // Buckets with the same owner share a quota.
          var growths = new LinkedHashMap<QuotaUsage, BucketUsage>();
          for (var row : rows) {
            // A write that replaces a restored copy makes its original count again.
            var delta = deltas.getOrDefault(row.getInteger("bucket_id"), BucketUsage.ZERO);
            var growth = toUsage(row, "growth").plus(delta.onlyCovered()).minus(exempt);
            toQuotas(row).forEach(quota -> growths.merge(quota, growth, BucketUsage::plus));
          }
          growths.forEach(BucketUsageCounters::requireRoom);
          return Future.all(rows.stream().map(row -> recordGarbage(tx, row)).toList()).mapEmpty();
        });
  }

  /// Avoids [#APPLY], whose plan takes long to set up. Has the transaction repeated if the bucket
  /// has got a quota meanwhile.
  private Future<Void> applyWithoutQuota(SqlConnection tx, int bucketId) {
    var delta = deltas.getOrDefault(bucketId, BucketUsage.ZERO);
    var statements = new ArrayList<Future<?>>();
    if (!delta.equals(BucketUsage.ZERO)) {
      statements.add(
          Database.run(tx, ADD_ONE, toColumns(bucketId, delta))
              .compose(rows ->
                  rows.iterator().next().getBoolean(0)
                      ? Future.failedFuture(new TransactionConflictException())
                      : Future.succeededFuture()));
    }
    if (!deletedVersions.isEmpty()) {
      Object ids = deletedVersions.toArray(UUID[]::new);
      statements.add(Database.run(tx, SUBTRACT_DELETED, ids));
    }
    return Future.all(statements).mapEmpty();
  }

  private static Object[] toColumns(int bucketId, BucketUsage delta) {
    return new Object[] {
      bucketId,
      delta.objects(),
      delta.bytes(),
      delta.partBytes(),
      delta.markers(),
      delta.uploads(),
      delta.parts(),
      delta.extraEntries(),
      delta.retainedVersions(),
      delta.retainedBytes(),
      delta.sharedRetained(),
      delta.coveredVersions(),
      delta.coveredBytes()
    };
  }

  private Future<?> recordGarbage(SqlConnection tx, Row row) {
    int bucketId = row.getInteger("bucket_id");
    var discarded = written.getOrDefault(bucketId, BucketUsage.ZERO).minus(toUsage(row, "growth"));
    return GarbageQuota.add(tx, bucketId, row.getString("owner"), discarded);
  }

  public static void requireRoom(QuotaUsage quota, BucketUsage growth) {
    var failure = quota.check(growth);
    if (failure != null) {
      throw failure;
    }
  }

  /// Computes all counters from the versions and uploads, which a rebuild restores without them.
  public static Future<?> recount(SqlConnection tx) {
    return Future.all(
            Database.run(tx, "SELECT FROM usage_recount FOR UPDATE"),
            Database.run(tx, "SELECT FROM change_sequence FOR UPDATE"),
            Database.run(tx, "DELETE FROM bucket_usage"),
            Database.run(tx, RECOUNT))
        .compose(_ -> ExtraEntryRecount.recount(tx));
  }

  /// Reads a row with [#COLUMNS].
  public static BucketQuota toQuota(Row row) {
    return new BucketQuota(row.getLong("quota_bytes"), row.getLong("quota_objects"));
  }

  /// Reads a row with [#COLUMNS].
  public static BucketUsage toUsage(Row row) {
    var usage = toUsage(row, "usage");
    var duplicates =
        row.getColumnIndex("duplicate_bytes") < 0 ? null : row.getLong("duplicate_bytes");
    return duplicates == null ? usage : usage.plus(BucketUsage.ofDuplicates(duplicates));
  }

  private static BucketUsage toUsage(Row row, String column) {
    var counts = row.getArrayOfLongs(column);
    // A growth, and the totals of several buckets, which have no quota, lack the last counters.
    return counts == null || counts[0] == null
        ? BucketUsage.ZERO
        : new BucketUsage(
            counts[0],
            counts[1],
            counts[2],
            counts[3],
            counts[4],
            counts[5],
            counts[6],
            counts[7],
            counts[8],
            counts.length > 9 ? counts[9] : 0,
            counts.length > 11 ? counts[10] : 0,
            counts.length > 11 ? counts[11] : 0);
  }

  /// Returns null unless the row has [#OWNER_QUOTA] and the owner has a limit.
  public static @Nullable QuotaUsage toOwnerQuota(Row row) {
    var values = row.getColumnIndex("owner_quota") < 0 ? null : row.getArrayOfLongs("owner_quota");
    return values == null
        ? null
        : new QuotaUsage(
            "user " + row.getString("owner"),
            new BucketQuota(values[values.length - 1], null),
            toUsage(row, "owner_quota"));
  }

  /// Returns the quotas that apply to the bucket in a row with [#QUOTAS].
  public static List<QuotaUsage> toQuotas(Row row) {
    return toQuota(row).appliedTo(row.getString("name"), toUsage(row), toOwnerQuota(row));
  }
}
