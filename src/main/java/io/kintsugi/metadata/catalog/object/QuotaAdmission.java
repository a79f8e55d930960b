package io.kintsugi.metadata.catalog.object;

import io.kintsugi.contract.catalog.CatalogContract.CommitObject;
import io.kintsugi.contract.model.bucket.BucketQuota;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.metadata.catalog.changelog.BucketUsageCounters;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.object.CommitDecision.Create;
import io.kintsugi.metadata.catalog.object.CommitDecision.LockedState;
import io.kintsugi.metadata.catalog.object.CommitDecision.Raced;
import io.kintsugi.metadata.catalog.object.CommitDecision.Rejected;
import io.kintsugi.metadata.catalog.object.CommitDecision.Replace;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper.BucketKey;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.SqlConnection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Stream;

/// Decides which commits of a batch fit into their buckets' quotas, in request order.
///
/// The usage is read without a lock, so that nodes commit to one bucket concurrently. If another
/// transaction takes the room meanwhile, [BucketUsageCounters] fails the batch, and [CommitBatcher]
/// has it decided again.
final class QuotaAdmission {
  /// Also returns which of the keys `$2` exist, as of the same moment as the usage.
  private static final String READ =
      "SELECT name, "
          + BucketUsageCounters.COLUMNS
          + ", ARRAY(SELECT u.key FROM unnest($2::text[]) AS u(key) WHERE (SELECT true FROM object o"
          + " WHERE o.bucket_id = bucket.bucket_id AND o.key = u.key)) AS keys FROM bucket"
          + " WHERE name = ANY($1::text[]) AND coalesce(quota_bytes, quota_objects) IS NOT NULL";

  private final Map<String, BucketQuota> quotas = new HashMap<>();
  private final Map<String, BucketUsage> usages = new HashMap<>();
  private final Set<BucketKey> existingKeys = new HashSet<>();

  /// Must follow the locking of the keys, so that the usage includes their current versions.
  Future<?> load(SqlConnection tx, List<CommitObject> requests) {
    return Database.run(
            tx,
            READ,
            requests.stream().map(CommitObject::bucket).distinct().toArray(String[]::new),
            requests.stream().map(CommitObject::key).toArray(String[]::new))
        .onSuccess(rows -> rows.forEach(this::readBucket));
  }

  private void readBucket(Row row) {
    var name = row.getString("name");
    quotas.put(name, BucketUsageCounters.toQuota(row));
    usages.put(name, BucketUsageCounters.toUsage(row));
    for (var key : row.getArrayOfStrings("keys")) {
      existingKeys.add(new BucketKey(name, key));
    }
  }

  /// Returns the decision unchanged if the commit fits, and counts it for the following ones.
  CommitDecision admit(CommitObject request, LockedState state, CommitDecision decision) {
    var quota = quotas.get(request.bucket());
    if (quota == null || !(decision instanceof Create || decision instanceof Replace)) {
      return decision;
    }
    var growth = BucketUsage.ofVersion(request.info().sizeBytes());
    if (decision instanceof Replace replace) {
      growth = growth.minus(overwritten(state, replace.transition().deleted()));
    } else if (existingKeys.contains(new BucketKey(request.bucket(), request.key()))) {
      // The key was created after it could not be locked. As an overwrite, the commit may fit.
      return new Raced();
    }
    var used = usages.getOrDefault(request.bucket(), BucketUsage.ZERO);
    var failure = quota.check(request.bucket(), used, growth);
    if (failure != null) {
      return new Rejected(failure);
    }
    usages.put(request.bucket(), used.plus(growth));
    return decision;
  }

  private static BucketUsage overwritten(LockedState state, List<UUID> deleted) {
    return Stream.concat(Stream.ofNullable(state.head()), Stream.ofNullable(state.noncurrentNull()))
        .filter(version -> version.etag() != null && deleted.contains(version.versionId()))
        .map(version -> BucketUsage.ofVersion(version.sizeBytes()))
        .reduce(BucketUsage.ZERO, BucketUsage::plus);
  }
}
