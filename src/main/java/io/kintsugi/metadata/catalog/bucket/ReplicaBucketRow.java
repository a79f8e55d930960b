package io.kintsugi.metadata.catalog.bucket;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.authorization.NarrowerRules;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.importer.SiteBucketContract.ApplySiteBucket;
import io.kintsugi.contract.importer.SiteBucketContract.SiteBucket;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.Pure;
import java.util.EnumMap;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;

/// A replica bucket as it is stored, and how it relates to the primary's bucket of its name.
///
/// @param present its identity is the original's when that was last applied, or 0 before that
/// @param sharedIdentity the one that this site would export
/// @param bound whether the shared identity was ever taken from another site
/// @param used whether it has ever held a version
/// @param rejoined whether a rejoin has adopted it since it was last applied
/// @param former the settings that a rejoin has overwritten. A text is empty for an absent one
@Pure
record ReplicaBucketRow(
    SiteBucket present,
    long sharedIdentity,
    boolean bound,
    boolean used,
    boolean closed,
    boolean rejoined,
    Map<String, String> former) {
  boolean isReplacedBy(ApplySiteBucket request) {
    return !isCopyOf(request.bucket())
        && !request.sharesVersions()
        && (used || present.identity() != 0);
  }

  private boolean isCopyOf(SiteBucket wanted) {
    return (bound || present.identity() == 0 ? sharedIdentity : present.identity())
        == wanted.identity();
  }

  boolean isApplied(ApplySiteBucket request) {
    var wanted = request.bucket();
    return !closed
        && wanted.identity() == present.identity()
        && wanted.identity() == sharedIdentity
        && wanted.bucketClass().equals(present.bucketClass())
        && Objects.equals(wanted.versioning(), present.versioning())
        && Objects.equals(wanted.primaryClass(), present.primaryClass())
        && wanted.quota().equals(present.quota())
        && (request.owner() == null || request.owner().equals(present.owner()))
        && documentsAfter(request).equals(present.documents());
  }

  /// Returns the overwritten settings once the request is applied. After a handover there are none,
  /// because the other site has copied the narrower ones.
  Map<String, String> formerAfter(ApplySiteBucket request) {
    if (!rejoined && !request.sharesVersions()) {
      return present.identity() == 0 ? Map.of() : former;
    }
    var all = new TreeMap<>(former);
    var wanted = settingsOf(request.bucket());
    settingsOf(present)
        .forEach((name, text) -> {
          if (!text.equals(wanted.get(name))) {
            all.put(name, text);
          }
        });
    return all;
  }

  Map<BucketDocumentKind, String> documentsAfter(ApplySiteBucket request) {
    var texts = formerAfter(request);
    var overwritten = new EnumMap<BucketDocumentKind, String>(BucketDocumentKind.class);
    for (var kind : BucketDocumentKind.values()) {
      overwritten.compute(kind, (_, _) -> texts.get(kind.storedName()));
    }
    return NarrowerRules.of(present.name(), request.bucket().documents(), overwritten);
  }

  private static Map<String, String> settingsOf(SiteBucket bucket) {
    var settings = new TreeMap<String, String>();
    for (var kind : BucketDocumentKind.values()) {
      settings.put(kind.storedName(), bucket.documents().getOrDefault(kind, ""));
    }
    settings.put("class", bucket.bucketClass());
    settings.put("versioning", requireNonNullElse(bucket.versioning(), ""));
    settings.put(
        "quota", bucket.quota().hasLimit() ? JsonCodec.encodeToString(bucket.quota()) : "");
    return settings;
  }
}
