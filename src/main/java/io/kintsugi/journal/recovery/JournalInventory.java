package io.kintsugi.journal.recovery;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.format.JournalFileName;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// An index of the journal records and snapshots found on all origins.
///
/// @param rejections invalid files and records, with reasons
public record JournalInventory(List<Bearer> bearers, List<String> refused) {
  public JournalInventory {
    bearers = List.copyOf(bearers);
    refused = List.copyOf(refused);
  }

  /// The journal on one origin.
  ///
  /// @param clusterId the cluster id in the origin's marker, or null if it could not be verified
  /// @param error why the journal could not be read, or null
  public record Bearer(
      OriginState origin,
      @Nullable String clusterId,
      @Nullable String markerIncarnation,
      List<Piece> pieces,
      List<Snapshot> snapshots,
      List<JournalFileName> files,
      @Nullable String failed) {
    public Bearer {
      pieces = List.copyOf(pieces);
      snapshots = List.copyOf(snapshots);
      files = List.copyOf(files);
    }

    static Bearer silent(OriginState origin, String why) {
      return new Bearer(origin, null, null, List.of(), List.of(), List.of(), why);
    }

    Bearer without(long life) {
      return new Bearer(
          origin,
          clusterId,
          markerIncarnation,
          pieces.stream().filter(piece -> !isOf(piece.file(), life)).toList(),
          snapshots.stream().filter(snapshot -> !isOf(snapshot.file(), life)).toList(),
          files.stream().filter(file -> file.life() != life).toList(),
          failed);
    }

    private static boolean isOf(String file, long life) {
      return JournalFileName.parse(file).map(name -> name.life() == life).orElse(false);
    }

    long lastSeq() {
      long last = 0;
      for (var piece : pieces) {
        last = Math.max(last, piece.lastSeq());
      }
      for (var snapshot : snapshots) {
        last = Math.max(last, snapshot.seq());
      }
      return last;
    }
  }

  /// The position and sequence range of a verified record.
  record Piece(String originId, String file, long offset, int bytes, long firstSeq, long lastSeq) {}

  /// A complete snapshot.
  record Snapshot(String originId, String file, long seq, List<Piece> pieces) {
    Snapshot {
      pieces = List.copyOf(pieces);
    }
  }

  /// Returns the origins that showed no journal of this cluster if they could hold all `copies` of
  /// the latest changes, otherwise an empty set.
  public Set<String> unheard(String clusterId, int copies) {
    var silent = bearers.stream().filter(b -> !clusterId.equals(b.clusterId())).toList();
    long domains = silent.stream().map(bearer -> bearer.origin().domain()).distinct().count();
    return lastSeq(clusterId) > 0 && domains < copies
        ? Set.of()
        : silent.stream().map(b -> b.origin().id()).collect(Collectors.toUnmodifiableSet());
  }

  public JournalInventory of(Set<String> originIds) {
    return new JournalInventory(
        bearers.stream().filter(bearer -> originIds.contains(bearer.origin().id())).toList(),
        refused);
  }

  public List<String> heard() {
    return bearers.stream()
        .filter(bearer -> bearer.failed() == null)
        .map(bearer -> bearer.origin().id())
        .toList();
  }

  public JournalInventory without(long life) {
    return new JournalInventory(
        bearers.stream().map(bearer -> bearer.without(life)).toList(), refused);
  }

  public List<Bearer> of(String clusterId) {
    return bearers.stream().filter(b -> clusterId.equals(b.clusterId())).toList();
  }

  List<Piece> pieces(String clusterId) {
    return of(clusterId).stream().flatMap(b -> b.pieces().stream()).toList();
  }

  /// Sorted from oldest to newest.
  List<Snapshot> snapshots(String clusterId) {
    return of(clusterId).stream()
        .flatMap(b -> b.snapshots().stream())
        .sorted(java.util.Comparator.comparingLong(Snapshot::seq))
        .toList();
  }

  public long lastSeq(String clusterId) {
    return of(clusterId).stream().mapToLong(Bearer::lastSeq).max().orElse(0);
  }
}
