package io.kintsugi.storage.importer.pass;

import io.kintsugi.contract.importer.CatalogImportContract.LocalVersion;
import io.kintsugi.core.Pure;
import io.kintsugi.storage.importer.copy.Removal;
import io.kintsugi.storage.importer.copy.RemovalRules;

/// The removals of an import. A listing cannot tell a deletion from a loss, so each is retained.
/// What a client has written or changed here is never removed.
@Pure
record ImportRules() implements RemovalRules {
  @Override
  public Removal onObsolete(LocalVersion version) {
    return version.importedId() == null || version.isChangedByClient()
        ? Removal.CONFLICT
        : Removal.RETAIN;
  }

  @Override
  public Removal onMisplaced(LocalVersion version) {
    return version.locked() ? Removal.CONFLICT : onObsolete(version);
  }

  @Override
  public boolean trustsListing() {
    return false;
  }
}
