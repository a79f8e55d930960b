package io.kintsugi.storage.importer.site;

import io.kintsugi.contract.importer.CatalogImportContract.LocalVersion;
import io.kintsugi.contract.importer.SiteBacklogContract.AbsenceRule;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogLane;
import io.kintsugi.core.Pure;
import io.kintsugi.storage.importer.copy.KeyComparison.Loss;
import io.kintsugi.storage.importer.copy.Removal;
import io.kintsugi.storage.importer.copy.RemovalRules;

/// The removals of a replica, for one entry of its backlog.
///
/// @param lane tells whether the feed has named the key, or a comparison has found it
@Pure
record ReplicaRules(AbsenceRule absence, BacklogLane lane) implements RemovalRules {
  /// No other site has a copy of a version with SSE-C. And the primary may have lifted a legal hold
  /// and deleted the version between two visits, so one that is locked here is kept too.
  @Override
  public Removal onObsolete(LocalVersion version) {
    if (absence == AbsenceRule.KEEP_LOCKED) {
      return Removal.KEEP_LOCKED;
    }
    if (absence == AbsenceRule.KEEP || version.locked() || version.visible().customerKey()) {
      return Removal.KEEP;
    }
    return lane == BacklogLane.FOUND ? Removal.RETAIN : Removal.DELETE;
  }

  /// The primary may be lost before the version has been copied again.
  @Override
  public Removal onMisplaced(LocalVersion version) {
    if (absence == AbsenceRule.KEEP_LOCKED) {
      return Removal.KEEP_LOCKED;
    }
    return version.locked() ? Removal.CONFLICT : Removal.KEEP;
  }

  @Override
  public boolean trustsListing() {
    return true;
  }

  /// Returns whether a version must stay until a comparison has counted it.
  boolean spares(Loss loss) {
    return absence == AbsenceRule.SPARE && loss != Loss.OVERWRITTEN;
  }

  /// Returns whether clients may have changed tags and ACLs here, as before a rejoin.
  boolean keepsAccess() {
    return absence == AbsenceRule.KEEP_LOCKED;
  }

  /// Returns whether the primary may have missed changes, so that every lock here binds.
  boolean bindsLocks() {
    return absence == AbsenceRule.KEEP || absence == AbsenceRule.KEEP_LOCKED;
  }
}
