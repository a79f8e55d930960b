package io.kintsugi.journal.recovery;

import io.kintsugi.contract.catalog.CatalogJournalContract.JournalState;
import io.kintsugi.core.Pure;
import io.kintsugi.journal.recovery.JournalInventory.Bearer;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// The result of comparing the catalog with the journals on the origins.
///
/// @param code the fence state to set; `free` if the catalog may be used
/// @param clusterId the origins' cluster id if an empty catalog must adopt it, otherwise null
@Pure
public record CatalogConsistencyResult(
    String code, @Nullable String reason, @Nullable String clusterId) {
  static final CatalogConsistencyResult FREE = new CatalogConsistencyResult("free", null, null);

  public boolean isFree() {
    return code.equals("free");
  }

  public CatalogConsistencyResult besideAnother() {
    return new CatalogConsistencyResult(
        code,
        "ANOTHER NODE IS WRITING TO THESE ORIGINS, stop one of the two nodes first; " + reason,
        clusterId);
  }

  /// Origins grouped by whether their last change in common with the catalog is identical. Origins
  /// without a common change are omitted.
  public record Words(List<String> same, List<String> other) {
    public Words {
      same = List.copyOf(same);
      other = List.copyOf(other);
    }
  }

  public static CatalogConsistencyResult of(
      JournalState catalog, JournalInventory found, Words words) {
    if (catalog.rebuilding()) {
      return new CatalogConsistencyResult(
          "rebuilding", "a rebuild was interrupted", null);
    }
    var sealed = found.bearers().stream().filter(b -> b.clusterId() != null).toList();
    var ours = found.of(catalog.clusterId());
    if (catalog.seq() == 0 && !sealed.isEmpty()) {
      return new CatalogConsistencyResult(
          "lost",
          "it is empty, but %d of %d origins hold data (%s)"
              .formatted(sealed.size(), found.bearers().size(), names(sealed)),
          ours.isEmpty() ? mostCommon(sealed) : null);
    }
    if (ours.isEmpty() && !sealed.isEmpty()) {
      return new CatalogConsistencyResult(
          "other-cluster",
          "the origins (%s) belong to cluster %s".formatted(names(sealed), mostCommon(sealed)),
          null);
    }
    // Check for a fork first: changes of a different history must never be replayed.
    if (!words.other().isEmpty()) {
      return new CatalogConsistencyResult("forked", forked(words), null);
    }
    long last = found.lastSeq(catalog.clusterId());
    if (last > catalog.seq()) {
      var ahead = ours.stream().filter(b -> b.lastSeq() > catalog.seq()).toList();
      return new CatalogConsistencyResult(
          "behind",
          "it ends at change %d, but the journal reaches %d (%s): an older state was restored"
              .formatted(catalog.seq(), last, names(ahead)),
          null);
    }
    return FREE;
  }

  private static String forked(Words words) {
    return words.same().isEmpty()
        ? "its changes differ from the journal: an older state was restored and then modified"
        : "its changes match the journals of %s, but not those of %s, which may have been down during a rebuild"
            .formatted(String.join(", ", words.same()), String.join(", ", words.other()));
  }

  private static String names(List<Bearer> bearers) {
    return bearers.stream().map(b -> b.origin().id()).collect(Collectors.joining(", "));
  }

  private static @Nullable String mostCommon(List<Bearer> bearers) {
    var counts = new TreeMap<String, Long>();
    bearers.stream()
        .map(Bearer::clusterId)
        .filter(Objects::nonNull)
        .forEach(id -> counts.merge(id, 1L, Long::sum));
    return counts.entrySet().stream()
        .max(Comparator.comparingLong(java.util.Map.Entry::getValue))
        .map(java.util.Map.Entry::getKey)
        .orElse(null);
  }
}
