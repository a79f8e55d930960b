package io.kintsugi.metadata.catalog.dispatch;

/// How a catalog method relates to the fence and the journal.
public enum FenceMode {
  /// Handles the request even while the catalog is fenced, when its rows may be missing or
  /// outdated. Only for what startup and recovery need, and for reports.
  IGNORE_FENCE,
  /// Rejects the request while the catalog is fenced.
  CHECK_FENCE,
  /// Checks the fence and notifies the journal without waiting. For changes that can be recovered
  /// from the data on the origins.
  JOURNAL_ASYNC,
  /// Checks the fence and responds only once the journal is up to date. For changes that leave no
  /// other trace on the origins.
  JOURNAL_SYNC,
  /// Like [#JOURNAL_SYNC], but does not need a second node. For removing what is lost for good.
  JOURNAL_SYNC_ONE_NODE
}
