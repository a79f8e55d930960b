package io.kintsugi.storage.importer.move;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.importer.CatalogImportContract.LocalVersion;
import io.kintsugi.core.Pure;
import io.kintsugi.storage.importer.copy.KeyComparison;
import io.kintsugi.storage.importer.source.SourceVersion;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Matches what is left of a key at the source with the versions here, and decides which of the
/// rest can be appended.
///
/// The versions here that the source lacks may have been moved, so they are never removed. Nothing
/// can therefore be inserted before them.
@Pure
public final class KeyAlignment {
  private final List<SourceVersion> source;
  private final KeyComparison comparison;
  private final int appendFrom;
  private final boolean writtenHere;
  private final boolean fromOtherAddress;
  private final Map<String, LocalVersion> unmatched = new HashMap<>();
  private final @Nullable LocalVersion newest;
  private Instant newestUnmatched = Instant.MIN;

  /// Both lists are oldest first.
  ///
  /// @param sourceId also starts the marks of the versions that were kept or moved
  public KeyAlignment(List<SourceVersion> source, List<LocalVersion> local, String sourceId) {
    this.source = source;
    var own =
        local.stream()
            .filter(version -> requireNonNullElse(version.source(), "").startsWith(sourceId))
            .toList();
    writtenHere = own.size() < local.size();
    fromOtherAddress = local.stream().allMatch(version -> version.source() != null);
    comparison = KeyComparison.of(source, own, sourceId);
    appendFrom = comparison.appendFrom();
    newest = own.isEmpty() || writtenHere ? null : own.getLast();
    for (var version : own) {
      var id = SourceVersion.idOf(version);
      if (!version.equals(comparison.copies().get(id))) {
        unmatched.put(id, version);
        newestUnmatched =
            version.modified().isAfter(newestUnmatched) ? version.modified() : newestUnmatched;
      }
    }
  }

  public @Nullable LocalVersion copyOf(int index) {
    return comparison.copyOf(source.get(index));
  }

  public boolean isInOrder() {
    return comparison.isInOrder();
  }

  /// Returns the delete marker that hides the source's current version here, or null. A move
  /// deletes a current marker only after all older versions, so someone else has removed it there.
  public @Nullable LocalVersion findRemovedMarker() {
    var current = copyOf(source.size() - 1);
    return newest != null && newest.etag() == null && current != null && current.etag() != null
        ? newest
        : null;
  }

  /// Returns the earlier null version that a copy of this one would replace, or null.
  public @Nullable LocalVersion replacedBy(int index) {
    return unmatched.get(source.get(index).id());
  }

  /// Returns why a version without a copy cannot be appended, or null if it can.
  public @Nullable String findConflict(int index) {
    var version = source.get(index);
    if (writtenHere) {
      return fromOtherAddress
          ? "The key has versions from a source with another address. If that is the same server, cancel this move, and start one with that address and with merge."
          : "The key was written here, so the source's other versions are not moved.";
    }
    if (index < appendFrom || version.modified().isBefore(newestUnmatched)) {
      return "It belongs before versions that are already here, and cannot be inserted.";
    }
    var replaced = replacedBy(index);
    if (replaced == null) {
      return null;
    }
    if (!version.id().equals(SourceVersion.NULL_ID)) {
      return "It was changed at the source after it was copied. Delete the copy here to copy it again.";
    }
    return replaced.locked() || replaced.isChangedByClient()
        ? "It would replace a version that is locked here, or whose tags were changed here."
        : null;
  }
}
