package io.kintsugi.storage.importer.site;

import static io.kintsugi.contract.importer.SiteFeedContract.COPIED_ATTRIBUTES;
import static io.kintsugi.contract.model.object.ImportAttributes.SITE_SOURCE;
import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.catalog.CatalogAttributeContract.UpdateVersionAttributes;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.HeadObject;
import io.kintsugi.contract.importer.CatalogImportContract.LocalVersion;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.importer.SiteBucketContract;
import io.kintsugi.contract.importer.SiteFeedContract.SiteHistory;
import io.kintsugi.contract.model.object.FormerAccess;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.contract.model.object.ObjectRetention;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.storage.importer.copy.BucketContext;
import io.kintsugi.storage.importer.copy.KeyComparison;
import io.kintsugi.storage.importer.copy.KeySynchronizer;
import io.kintsugi.storage.importer.source.SourceVersion;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/// The histories of one key at the primary and at its replica.
///
/// No client writes to a replica, so every version here counts as a copy, also one that was written
/// while this site was the primary.
final class ReplicatedKey {
  private final String key;
  private final List<LocalVersion> stored;
  private final List<LocalVersion> local;
  private final KeyComparison comparison;

  ReplicatedKey(SiteHistory history, List<LocalVersion> versions) {
    key = history.key();
    stored = versions;
    local = versions.stream().map(version -> version.asCopyFrom(SITE_SOURCE)).toList();
    var source = history.versions().stream().map(version -> SourceVersion.of(key, version));
    comparison = KeyComparison.of(source.toList(), local, SITE_SOURCE);
  }

  KeyComparison comparison() {
    return comparison;
  }

  /// Returns the versions here as the catalog has them, oldest first.
  List<LocalVersion> stored() {
    return stored;
  }

  /// Returns the primary's current version, unless that is none or a delete marker.
  Optional<SourceVersion> current() {
    return comparison.source().reversed().stream().findFirst().filter(each -> !each.isMarker());
  }

  /// Returns whether the current version here has the content of the primary's.
  boolean hasCurrentContent() {
    return head().isPresent() && outgoing().isEmpty();
  }

  /// Returns the current version here, if following the primary takes the key from its content.
  Optional<LocalVersion> outgoing() {
    var etag = current().map(each -> requireNonNull(each.etag())).orElse("");
    return head().filter(each -> !etag.equals(each.etag()) && !etag.equals(each.visible().etag()));
  }

  private Optional<LocalVersion> head() {
    return local.reversed().stream().findFirst().filter(each -> each.etag() != null);
  }

  /// Returns the primary's versions that have no copy here.
  List<SourceVersion> missing() {
    return comparison.source().stream().filter(each -> comparison.copyOf(each) == null).toList();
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
            .equals(copy.visible().attributesDigest());
  }

  /// Reports to the bucket what it has to skip.
  Future<?> synchronize(BucketContext bucket, ReplicaRules rules) {
    var spared = comparison.losses();
    spared.values().removeIf(loss -> !rules.spares(loss));
    var source = comparison.source();
    return SequentialFutures.forEach(
            source.stream().filter(this::hasOtherAttributes).toList(),
            each -> bucket.attempt(key, each.id(), () -> updateAttributes(bucket, each, rules)))
        .compose(_ ->
            new KeySynchronizer(bucket, key, source, local, spared.keySet(), rules)
                .run()
                .mapEmpty());
  }

  private Future<?> updateAttributes(
      BucketContext bucket, SourceVersion version, ReplicaRules rules) {
    boolean keeps = rules.bindsLocks();
    var context = bucket.context();
    var id = requireNonNull(comparison.copyOf(version)).versionId();
    var wanted = requireNonNull(version.attributes());
    return context
        .request(CatalogContract.HEAD_OBJECT, new HeadObject(bucket.name(), key, id))
        .map(head -> {
          var now = context.env().clock().instant();
          var values = withBindingLock(wanted, head.info().attributes(), now, keeps);
          if (keeps && !values.equals(wanted)) {
            var message =
                "It has a legal hold or retention here that the primary lacks. Set the same there.";
            bucket.report(ImportIssueCode.CONFLICT, key, version.id(), message);
          }
          return rules.keepsAccess()
              ? FormerAccess.remember(head.info().attributes(), values)
              : values;
        })
        .compose(values ->
            context.request(
                SiteBucketContract.UPDATE_REPLICA_ATTRIBUTES,
                new UpdateVersionAttributes(
                    bucket.name(), key, id, COPIED_ATTRIBUTES, values, true)));
  }

  /// Leaves a compliance lock as it is unless the primary extends it. A former primary may have an
  /// extension that never reached the other site, which must not hold back the tags and the ACL.
  ///
  /// @param keeps whether the primary may have missed changes, so that every lock binds
  static Map<String, String> withBindingLock(
      Map<String, String> wanted, Map<String, String> present, Instant now, boolean keeps) {
    var lock = ObjectRetention.fromAttributes(present);
    var next = ObjectRetention.fromAttributes(wanted);
    var values = new HashMap<>(wanted);
    if (keeps && "ON".equals(present.get(VersionAttributes.LEGAL_HOLD))) {
      values.put(VersionAttributes.LEGAL_HOLD, "ON");
    }
    boolean strict = lock != null && lock.mode() == ObjectRetention.Mode.COMPLIANCE;
    if (lock != null
        && (keeps || strict)
        && lock.until().isAfter(now)
        && (next == null
            || (strict && next.mode() != lock.mode())
            || next.until().isBefore(lock.until()))) {
      values.putAll(lock.toAttributes());
    }
    return values;
  }
}
