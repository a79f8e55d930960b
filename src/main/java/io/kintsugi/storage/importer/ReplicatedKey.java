package io.kintsugi.storage.importer;

import static io.kintsugi.contract.importer.SiteFeedContract.COPIED_ATTRIBUTES;
import static io.kintsugi.contract.model.object.ImportAttributes.SITE_SOURCE;
import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.catalog.CatalogAttributeContract.UpdateVersionAttributes;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.HeadObject;
import io.kintsugi.contract.importer.CatalogImportContract.LocalVersion;
import io.kintsugi.contract.importer.SiteBacklogContract.AbsenceRule;
import io.kintsugi.contract.importer.SiteBucketContract;
import io.kintsugi.contract.importer.SiteFeedContract.SiteHistory;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.contract.model.object.ObjectRetention;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.storage.importer.KeyComparison.Loss;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/// The histories of one key at the primary and at its replica.
///
/// No client writes to a replica, so every version here counts as a copy, also one that was written
/// while this site was the primary.
final class ReplicatedKey {
  private final String key;
  private final List<LocalVersion> local;
  private final KeyComparison comparison;

  ReplicatedKey(SiteHistory history, List<LocalVersion> versions) {
    key = history.key();
    local = versions.stream().map(version -> version.asCopyFrom(SITE_SOURCE)).toList();
    var source = history.versions().stream().map(version -> SourceVersion.of(key, version));
    comparison = KeyComparison.of(source.toList(), local, SITE_SOURCE);
  }

  KeyComparison comparison() {
    return comparison;
  }

  boolean differs() {
    return !comparison.isComplete()
        || !comparison.obsolete().isEmpty()
        || comparison.source().stream().anyMatch(this::hasOtherAttributes);
  }

  private boolean hasOtherAttributes(SourceVersion version) {
    var copy = comparison.copyOf(version);
    return copy != null
        && !version.isMarker()
        && !ImportAttributes.digestOf(requireNonNull(version.attributes()), COPIED_ATTRIBUTES)
            .equals(requireNonNull(copy.visible()).attributesDigest());
  }

  /// Reports to the bucket what it has to skip.
  Future<?> synchronize(BucketContext bucket, AbsenceRule mode) {
    var spared = comparison.losses();
    spared.values().removeIf(loss -> mode != AbsenceRule.SPARE || loss == Loss.OVERWRITTEN);
    var source = comparison.source();
    return SequentialFutures.forEach(
            source.stream().filter(this::hasOtherAttributes).toList(),
            version -> bucket.attempt(key, version.id(), () -> updateAttributes(bucket, version)))
        .compose(_ ->
            new KeySynchronizer(bucket, key, source, local, spared.keySet(), mode)
                .run()
                .mapEmpty());
  }

  private Future<?> updateAttributes(BucketContext bucket, SourceVersion version) {
    var pass = bucket.pass();
    var id = requireNonNull(comparison.copyOf(version)).versionId();
    var wanted = requireNonNull(version.attributes());
    return pass.request(CatalogContract.HEAD_OBJECT, new HeadObject(bucket.name(), key, id))
        .map(
            head -> withBindingLock(wanted, head.info().attributes(), pass.env().clock().instant()))
        .compose(values ->
            pass.request(
                SiteBucketContract.UPDATE_REPLICA_ATTRIBUTES,
                new UpdateVersionAttributes(
                    bucket.name(), key, id, COPIED_ATTRIBUTES, values, true)));
  }

  /// Leaves a compliance lock as it is unless the primary extends it. A former primary may have an
  /// extension that never reached the other site, which must not hold back the tags and the ACL.
  static Map<String, String> withBindingLock(
      Map<String, String> wanted, Map<String, String> present, Instant now) {
    var lock = ObjectRetention.fromAttributes(present);
    var next = ObjectRetention.fromAttributes(wanted);
    var values = new HashMap<>(wanted);
    if (lock != null
        && lock.mode() == ObjectRetention.Mode.COMPLIANCE
        && lock.until().isAfter(now)
        && (next == null || next.mode() != lock.mode() || next.until().isBefore(lock.until()))) {
      values.putAll(lock.toAttributes());
    }
    return values;
  }
}
