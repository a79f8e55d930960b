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

/// Whether the catalog may be used, as far as the origins tell.
///
/// @param code see [io.kintsugi.contract.catalog.CatalogJournalContract.GuardState]
/// @param clusterId the cluster that the origins belong to, where it is not the catalog's
@Pure
public record CatalogConsistencyResult(
    String code, @Nullable String reason, @Nullable String clusterId) {
  static final CatalogConsistencyResult FREE = new CatalogConsistencyResult("free", null, null);

  public boolean isFree() {
    return code.equals("free");
  }

  /// The same, where it came to be while this node was at work.
  public CatalogConsistencyResult besideAnother() {
    return new CatalogConsistencyResult(
        code,
        "ANOTHER NODE WRITES TO THE ORIGINS OF THIS ONE, stop one of the two first; " + reason,
        clusterId);
  }

  /// Origins by whether the last change that they and the catalog know reads the same in both;
  /// those where there is none to compare are in neither.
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
          "rebuilding", "a rebuild of it began and did not end", null);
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
    // First: what an origin with another story knows besides must not be replayed onto this one.
    if (!words.other().isEmpty()) {
      return new CatalogConsistencyResult("forked", forked(words), null);
    }
    long last = found.lastSeq(catalog.clusterId());
    if (last > catalog.seq()) {
      var ahead = ours.stream().filter(b -> b.lastSeq() > catalog.seq()).toList();
      return new CatalogConsistencyResult(
          "behind",
          "it ends at change %d, but the origins know %d (%s): an older state was restored"
              .formatted(catalog.seq(), last, names(ahead)),
          null);
    }
    return FREE;
  }

  private static String forked(Words words) {
    return words.same().isEmpty()
        ? "its changes are not those that the origins know: an older state was restored and"
            + " written on"
        : "its changes are those that %s know, but not those of %s: away when the catalog was rebuilt?"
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
