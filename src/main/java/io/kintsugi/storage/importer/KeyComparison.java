package io.kintsugi.storage.importer;

import io.kintsugi.contract.importer.CatalogImportContract.LocalVersion;
import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Compares the versions of a key at the source with those here. All lists are oldest first.
///
/// @param copies the local copy of each source version that has one, by the source's id
/// @param obsolete the versions that were imported from this source but match none of its versions
/// @param foreign the versions that clients wrote here, or that came from another source
/// @param firstMisplaced the index of the oldest source version whose copy is out of order, or the
///   number of source versions
@Pure
record KeyComparison(
    List<SourceVersion> source,
    Map<String, LocalVersion> copies,
    List<LocalVersion> obsolete,
    List<LocalVersion> foreign,
    int firstMisplaced) {

  static KeyComparison of(List<SourceVersion> source, List<LocalVersion> local, String sourceId) {
    var indexes = new HashMap<String, Integer>();
    for (int i = 0; i < source.size(); i++) {
      indexes.put(source.get(i).id(), i);
    }
    var copies = new HashMap<String, LocalVersion>();
    var obsolete = new ArrayList<LocalVersion>();
    var foreign = new ArrayList<LocalVersion>();
    var order = new ArrayList<Integer>();
    for (var version : local) {
      var index = indexes.get(version.importedId());
      if (index != null && source.get(index).matches(version)) {
        copies.put(source.get(index).id(), version);
        order.add(index);
      } else {
        (sourceId.equals(version.source()) ? obsolete : foreign).add(version);
      }
    }
    var sorted = order.stream().sorted().toList();
    int firstMisplaced =
        IntStream.range(0, order.size())
            .filter(i -> !order.get(i).equals(sorted.get(i)))
            .map(sorted::get)
            .findFirst()
            .orElse(source.size());
    return new KeyComparison(source, copies, obsolete, foreign, firstMisplaced);
  }

  @Nullable LocalVersion copyOf(SourceVersion version) {
    return copies.get(version.id());
  }

  /// Returns the index after the newest source version that has a copy. The versions from there on
  /// can be appended.
  int appendFrom() {
    int index = source.size();
    while (index > 0 && copyOf(source.get(index - 1)) == null) {
      index--;
    }
    return index;
  }

  boolean isInOrder() {
    return firstMisplaced == source.size();
  }

  boolean isComplete() {
    return copies.size() == source.size() && isInOrder();
  }
}
