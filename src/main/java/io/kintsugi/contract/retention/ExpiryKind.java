package io.kintsugi.contract.retention;

/// The kinds of data that retention deletes.
public enum ExpiryKind {
  OBJECTS,
  NONCURRENT_VERSIONS,
  DELETE_MARKERS,
  UPLOADS,
  TASKS,
  ALERTS,
  AUDIT
}
