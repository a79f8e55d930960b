package io.kintsugi.contract.origin;

/// The purpose of an I/O operation, which decides when a device serves it. Earlier classes go
/// first.
public enum IoClass {
  /// A client is waiting. Never delayed.
  CLIENT,
  /// A repair of data without redundancy, or the deletion of garbage from a full pool. It competes
  /// with clients on equal terms.
  URGENT,
  /// Heals, drains, rebalances and restripes.
  REPAIR,
  /// Garbage collection and compaction.
  CLEANUP,
  SCAN
}
