package io.kintsugi.storage.importer.copy;

/// What happens to a version here that does not fit the source's history.
public enum Removal {
  /// It stays, and is reported.
  CONFLICT,

  /// It is deleted as a client would delete it, because a client has done so at the source.
  DELETE,

  /// It is deleted, and retained for at least seven days.
  RETAIN,

  /// It becomes a kept version, which no purge removes. A compliance lock makes that a conflict.
  KEEP,

  /// Like [#KEEP], whatever its lock.
  KEEP_LOCKED;

  boolean keeps() {
    return this == KEEP || this == KEEP_LOCKED;
  }
}
