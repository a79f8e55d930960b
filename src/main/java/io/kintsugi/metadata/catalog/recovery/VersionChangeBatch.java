package io.kintsugi.metadata.catalog.recovery;

import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.vertx.core.Future;

/// Consecutive changes of one kind that are replayed with a constant number of statements.
interface VersionChangeBatch {
  /// Adds the change unless it has another kind, or its key is already in the batch.
  boolean tryAdd(Change change);

  Future<?> apply();
}
