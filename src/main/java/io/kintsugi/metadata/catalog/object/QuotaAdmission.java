package io.kintsugi.metadata.catalog.object;

import io.kintsugi.common.transfer.MetadataEntries;
import io.kintsugi.contract.catalog.CatalogContract.CommitObject;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.contract.model.bucket.QuotaUsage;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.catalog.changelog.BucketUsageCounters;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.object.CommitDecision.Create;
import io.kintsugi.metadata.catalog.object.CommitDecision.LockedState;
import io.kintsugi.metadata.catalog.object.CommitDecision.Raced;
import io.kintsugi.metadata.catalog.object.CommitDecision.Rejected;
import io.kintsugi.metadata.catalog.object.CommitDecision.Replace;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper.BucketKey;
import io.kintsugi.metadata.catalog.quota.MetadataRateLimiter;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.SqlConnection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Decides which commits or delete markers of a transaction fit into their quotas, in request
/// order.
///
/// The usage is read without a lock, so that nodes commit to one bucket concurrently. If another
/// transaction takes the room meanwhile, [BucketUsageCounters] fails this one, and [CommitBatcher]
/// or [ObjectDeleter] has it decided again.
final class QuotaAdmission {
  /// Also returns which of the keys `$2` exist, as of the same moment as the usage, and the extra
  /// entries of the versions that a commit could free.
  private static final String READ =
      """
      SELECT %s,
             ARRAY(SELECT u.key FROM unnest($2::text[]) AS u(key) WHERE (
               SELECT true FROM object o WHERE o.bucket_id = bucket.bucket_id AND o.key = u.key)) AS keys,
             (SELECT coalesce(jsonb_object_agg(version_id, extra_entries), '{}')
                FROM unnest($2::text[]) AS u(key), LATERAL (%s OFFSET 0) n) AS extra_entries
        FROM bucket WHERE name = ANY($1::text[]) AND %s
      """
          .formatted(
              BucketUsageCounters.QUOTAS,
              QuotaCheckQuery.findNullVersion("u.key"),
              BucketUsageCounters.HAS_QUOTA);

  private final Map<String, List<QuotaUsage>> quotas = new HashMap<>();
  private final Map<QuotaUsage, BucketUsage> admitted = new HashMap<>();
  private final Set<BucketKey> existingKeys = new HashSet<>();
  private final Map<UUID, Long> extraEntries = new HashMap<>();

  /// Must follow the locking of the keys, so that the usage includes their current versions.
  Future<?> load(SqlConnection tx, List<CommitObject> requests) {
    return load(
        tx,
        requests.stream().map(CommitObject::bucket).distinct().toArray(String[]::new),
        requests.stream().map(CommitObject::key).toArray(String[]::new));
  }

  Future<?> load(SqlConnection tx, String[] buckets, String[] keys) {
    return Database.run(tx, READ, buckets, keys).onSuccess(rows -> rows.forEach(this::readBucket));
  }

  private void readBucket(Row row) {
    var name = row.getString("name");
    quotas.put(name, BucketUsageCounters.toQuotas(row));
    for (var key : row.getArrayOfStrings("keys")) {
      existingKeys.add(new BucketKey(name, key));
    }
    var extras = row.getJsonObject("extra_entries");
    extras.fieldNames().forEach(id -> extraEntries.put(UUID.fromString(id), extras.getLong(id)));
  }

  /// Only a marker that fits counts towards the rate.
  boolean admitMarker(String bucket, BucketUsage marker, MetadataRateLimiter rate) {
    return admit(bucket, marker) == null
        && rate.tryAcquire(quotas.getOrDefault(bucket, List.of()), marker.entries());
  }

  /// Returns the failure if the growth does not fit. Otherwise it counts for the following calls.
  private @Nullable KintsugiException admit(String bucket, BucketUsage growth) {
    var applied = quotas.getOrDefault(bucket, List.of());
    for (var quota : applied) {
      var used = quota.used().plus(admitted.getOrDefault(quota, BucketUsage.ZERO));
      var failure = new QuotaUsage(quota.holder(), quota.quota(), used).check(growth);
      if (failure != null) {
        return failure;
      }
    }
    applied.forEach(quota -> admitted.merge(quota, growth, BucketUsage::plus));
    return null;
  }

  /// Returns the decision unchanged if the commit fits, and counts it for the following ones.
  CommitDecision admit(CommitObject request, LockedState state, CommitDecision decision) {
    if (!quotas.containsKey(request.bucket())
        || !(decision instanceof Create || decision instanceof Replace)) {
      return decision;
    }
    var info =
        ImportedVersionRules.toStored(
            Objects.requireNonNull(state.bucket()),
            ObjectRowMapper.truncateToMicros(request.info()));
    var growth =
        BucketUsage.ofVersion(info.sizeBytes())
            .withExtraEntries(MetadataEntries.of(request.key(), info));
    if (decision instanceof Replace replace) {
      growth = growth.minus(overwritten(state, replace.transition().deleted()));
    } else if (existingKeys.contains(new BucketKey(request.bucket(), request.key()))) {
      // The key was created after it could not be locked. As an overwrite, the commit may fit.
      return new Raced();
    }
    var failure = admit(request.bucket(), growth);
    return failure == null ? decision : new Rejected(failure);
  }

  private BucketUsage overwritten(LockedState state, List<UUID> deleted) {
    return Stream.concat(Stream.ofNullable(state.head()), Stream.ofNullable(state.noncurrentNull()))
        .filter(version -> deleted.contains(version.versionId()))
        .filter(version -> extraEntries.containsKey(version.versionId()))
        .map(version ->
            (version.etag() == null
                    ? BucketUsage.MARKER
                    : BucketUsage.ofVersion(version.sizeBytes()))
                .withExtraEntries(extraEntries.getOrDefault(version.versionId(), 0L)))
        .reduce(BucketUsage.ZERO, BucketUsage::plus);
  }
}
