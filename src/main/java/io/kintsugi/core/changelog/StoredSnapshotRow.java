package io.kintsugi.core.changelog;

/// One row in a snapshot record.
///
/// @param rowJson an object with one member per column
public record StoredSnapshotRow(String table, String rowJson) {}
