package io.kintsugi.storage.importer.copy;

import io.kintsugi.contract.importer.CatalogImportContract.LocalVersion;

/// Decides the [Removal] of single versions. Whether a whole bucket may follow its source is up to
/// [DeletionRound].

public interface RemovalRules {
  /// Decides on a version that the source lacks, or has with other content.
  Removal onObsolete(LocalVersion version);

  /// Decides on a copy that must make way for an older version, and is then copied again.
  Removal onMisplaced(LocalVersion version);

  /// Returns whether the source's histories are complete. If not, the source must confirm that it
  /// lacks a version before that is removed.
  boolean trustsListing();
}
