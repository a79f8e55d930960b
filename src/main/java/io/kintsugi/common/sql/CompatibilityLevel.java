package io.kintsugi.common.sql;

/// Numbers the releases that change the schema, a bus message or a stored format. Builds whose
/// levels differ by at most one can run side by side and replace each other (ADR 19).
public final class CompatibilityLevel {
  /// The first migration of a release writes the same number to `database_identity.level`. A
  /// release that needs a full stop skips a level.
  public static final int CURRENT = 5;

  private CompatibilityLevel() {}

  /// Returns whether a build of `level` is too old for a node or schema of `otherLevel`.
  public static boolean isTooOld(int level, int otherLevel) {
    return level < otherLevel - 1;
  }
}
