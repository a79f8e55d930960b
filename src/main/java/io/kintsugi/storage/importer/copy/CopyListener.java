package io.kintsugi.storage.importer.copy;

import io.kintsugi.contract.importer.CatalogImportContract.LocalVersion;
import io.kintsugi.contract.importer.ImportContract.ImportIssue;
import io.kintsugi.storage.importer.source.SourceVersion;

/// Learns what happens to the versions of one bucket.

public interface CopyListener {
  void onIssue(ImportIssue issue);

  default void onCopied(SourceVersion version) {}

  /// Called for a version that the source lacks, not for one that is replaced.
  default void onRemoved(LocalVersion version) {}
}
