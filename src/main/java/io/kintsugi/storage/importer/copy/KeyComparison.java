package io.kintsugi.storage.importer.copy;

import io.kintsugi.contract.importer.CatalogImportContract.LocalVersion;
import io.kintsugi.contract.importer.ImportContract.LossSurvey;
import io.kintsugi.contract.importer.ImportContract.LostKeyRange;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.core.Pure;
import io.kintsugi.storage.importer.source.SourceVersion;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.Objects;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Compares the versions of a key at the source with those here. All lists are oldest first.
///
/// @param copies the local copy of each source version that has one, by the source's id. It is the
///   original if the source has copied it from here.
/// @param obsolete the versions that were imported from this source but match none of its versions
/// @param kept those that would be obsolete, had an operator not decided to keep them
/// @param foreign the other versions that clients wrote here, or that came from another source
/// @param firstMisplaced the index of the oldest source version whose copy is out of order, or the
///   number of source versions
@Pure
public record KeyComparison(
    List<SourceVersion> source,
    Map<String, LocalVersion> copies,
    List<LocalVersion> obsolete,
    List<LocalVersion> kept,
    List<LocalVersion> foreign,
    int firstMisplaced) {
  private static final String KEPT = ":kept:";

  /// How following the source destroys an obsolete version.
  public enum Loss {
    DELETED,
    /// Newer content replaces the null version.
    OVERWRITTEN,
    /// Older content replaces it, or a version with an id has changed.
    REVERTED,
    /// A delete marker is removed.
    MARKER
  }

  public static KeyComparison of(
      List<SourceVersion> source, List<LocalVersion> local, String sourceId) {
    var indexes = new HashMap<String, Integer>();
    for (int i = 0; i < source.size(); i++) {
      indexes.put(source.get(i).id(), i);
    }
    var copies = new HashMap<String, LocalVersion>();
    var obsolete = new ArrayList<LocalVersion>();
    var kept = new ArrayList<LocalVersion>();
    var foreign = new ArrayList<LocalVersion>();
    var order = new ArrayList<Integer>();
    // A delete marker that an import has copied cannot be marked when a move takes it over.
    var movedMark = sourceId + ImportAttributes.MOVED_SUFFIX;
    boolean moved = local.stream().anyMatch(version -> movedMark.equals(version.source()));
    for (var version : local) {
      var index = indexes.get(SourceVersion.idOf(version));
      var mark = Objects.requireNonNullElse(version.source(), "");
      if (index != null && source.get(index).matches(version)) {
        copies.put(source.get(index).id(), version);
        order.add(index);
      } else if (mark.startsWith(sourceId + KEPT)) {
        long keptMillis = Long.parseLong(mark.substring((sourceId + KEPT).length()));
        boolean rewritten =
            index != null && source.get(index).modified().toEpochMilli() > keptMillis;
        (rewritten ? obsolete : kept).add(version);
      } else if (mark.equals(sourceId)) {
        boolean hidesKept =
            version.etag() == null
                && index == null
                && (moved || (!kept.isEmpty() && copies.isEmpty()));
        (hidesKept ? kept : obsolete).add(version);
      } else {
        foreign.add(version);
      }
    }
    var sorted = order.stream().sorted().toList();
    int firstMisplaced =
        IntStream.range(0, order.size())
            .filter(i -> !order.get(i).equals(sorted.get(i)))
            .map(sorted::get)
            .findFirst()
            .orElse(source.size());
    return new KeyComparison(source, copies, obsolete, kept, foreign, firstMisplaced);
  }

  /// Returns the source attribute for a kept version. It holds the key's latest time on either
  /// side, so that only a later write replaces the version.
  public String keptMark(String sourceId) {
    var times =
        Stream.concat(
            source.stream().map(SourceVersion::modified),
            obsolete.stream().map(LocalVersion::modified));
    return sourceId + KEPT + times.mapToLong(Instant::toEpochMilli).max().orElse(0);
  }

  /// Returns a modifiable map. It omits what a client has changed, which is never destroyed, and
  /// what equal content replaces.
  public Map<LocalVersion, Loss> losses() {
    var successors = new HashMap<String, SourceVersion>();
    source.forEach(version -> successors.put(version.id(), version));
    var losses = new LinkedHashMap<LocalVersion, Loss>();
    for (var version : obsolete) {
      var loss = lossOf(version, successors.get(version.importedId()));
      if (loss != null && !version.isChangedByClient()) {
        losses.put(version, loss);
      }
    }
    return losses;
  }

  private static @Nullable Loss lossOf(LocalVersion copy, @Nullable SourceVersion successor) {
    if (copy.etag() == null) {
      return successor == null ? Loss.MARKER : null;
    }
    if (successor == null || successor.isMarker()) {
      return Loss.DELETED;
    }
    if (copy.etag().equals(successor.etag()) && copy.sizeBytes() == successor.sizeBytes()) {
      return null;
    }
    // The time of a hidden key is in whole seconds.
    boolean older =
        successor.modified().isBefore(copy.modified())
            && !successor.modified().equals(copy.modified().truncatedTo(ChronoUnit.SECONDS));
    return older || !successor.id().equals(SourceVersion.NULL_ID)
        ? Loss.REVERTED
        : Loss.OVERWRITTEN;
  }

  public LossSurvey survey(String key, Map<LocalVersion, Loss> losses) {
    var intact = timesOf(copies.values());
    var lost = timesOf(losses.keySet());
    return new LossSurvey(
        intact.getCount() + timesOf(obsolete).getCount(),
        lost.getCount(),
        Collections.frequency(losses.values(), Loss.REVERTED),
        Collections.frequency(losses.values(), Loss.MARKER),
        lost.getMin(),
        intact.getMax(),
        lost.getCount() == 0 ? null : new LostKeyRange(key, key));
  }

  private static LongSummaryStatistics timesOf(Collection<LocalVersion> versions) {
    return versions.stream()
        .filter(version -> version.etag() != null)
        .mapToLong(version -> version.modified().toEpochMilli())
        .summaryStatistics();
  }

  public @Nullable LocalVersion copyOf(SourceVersion version) {
    return copies.get(version.id());
  }

  /// Returns the index after the newest source version that has a copy. The versions from there on
  /// can be appended.
  public int appendFrom() {
    int index = source.size();
    while (index > 0 && copyOf(source.get(index - 1)) == null) {
      index--;
    }
    return index;
  }

  public boolean isInOrder() {
    return firstMisplaced == source.size();
  }

  public boolean isComplete() {
    return copies.size() == source.size() && isInOrder();
  }
}
