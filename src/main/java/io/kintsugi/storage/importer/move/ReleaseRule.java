package io.kintsugi.storage.importer.move;

import io.kintsugi.core.Pure;

/// Decides whether a move may delete a version at its source. Nothing else does.
///
/// The original is the user's only other copy, so each fact must have been established for this
/// very batch. One that is not known counts against the deletion.
@Pure
public final class ReleaseRule {
  public enum Verdict {
    DELETE,
    /// The copy is gone, or is not known to equal the original.
    NOT_COPIED,
    LOCKED,
    /// Applications may still read it.
    IN_USE,
    /// Its deletion would make an older version the current one at the source.
    COVERS_OLDER,
    /// If the source then expired its lone delete marker, the version would stay visible here.
    MARKER_NOT_COPIED,
    /// A write could take its id between the comparison and the deletion.
    REPLACEABLE,
    AWAITS_REDUNDANCY,
    AWAITS_JOURNAL,
    AWAITS_KEY
  }

  /// A version or delete marker at the source.
  ///
  /// @param current whether it is the newest one of its key
  /// @param olderRemain whether the source may still have older ones
  /// @param belowUncopiedMarker whether the next one is a delete marker that is not here
  /// @param replaceable whether a write can replace it, as it does the null version unless
  ///   versioning is enabled
  public record Original(
      boolean marker,
      boolean current,
      boolean olderRemain,
      boolean belowUncopiedMarker,
      boolean replaceable,
      boolean locked) {}

  /// Its copy here.
  ///
  /// @param equal whether it was read back, and its content, metadata, tags and lock are those that
  ///   the original had after it could no longer be replaced
  /// @param live whether it still existed after that
  /// @param keySaved whether a copy of the cluster key, without which it is lost, is confirmed
  public record Copy(
      boolean equal, boolean live, boolean redundant, boolean journaled, boolean keySaved) {}

  private ReleaseRule() {}

  /// Returns the first reason to keep the original, or [Verdict#DELETE].
  ///
  /// @param finishing whether the operator has declared the applications stopped
  public static Verdict decide(Original original, Copy copy, boolean finishing) {
    if (!copy.equal() || !copy.live()) {
      return Verdict.NOT_COPIED;
    }
    if (original.locked()) {
      return Verdict.LOCKED;
    }
    if (original.current() && !original.marker() && !finishing) {
      return Verdict.IN_USE;
    }
    if (original.current() && original.olderRemain()) {
      return Verdict.COVERS_OLDER;
    }
    if (original.belowUncopiedMarker()) {
      return Verdict.MARKER_NOT_COPIED;
    }
    if (original.replaceable()) {
      return Verdict.REPLACEABLE;
    }
    if (!copy.redundant()) {
      return Verdict.AWAITS_REDUNDANCY;
    }
    if (!copy.journaled()) {
      return Verdict.AWAITS_JOURNAL;
    }
    return copy.keySaved() ? Verdict.DELETE : Verdict.AWAITS_KEY;
  }
}
