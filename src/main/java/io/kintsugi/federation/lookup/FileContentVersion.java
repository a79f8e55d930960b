package io.kintsugi.federation.lookup;

import io.kintsugi.contract.TreeContract.Copy;
import io.kintsugi.contract.TreeContract.Entry;
import io.kintsugi.contract.origin.OriginFileReadContract.FileStamp;
import io.kintsugi.core.Pure;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// One distinct content of a key, and how each replica of the key compares to it.
///
/// @param primary the replica that defines the content
/// @param copies all replicas, starting with the primary
@Pure
public record FileContentVersion(FileReplica lead, List<Related> copies) {
  public static final String PRIORITY = "priority";
  public static final String NEWEST = "newest";
  public static final String KEEP_BOTH = "keep_both";

  /// Deliberately not 32 digits, which S3 clients would interpret as an MD5.
  private static final int ETAG_DIGITS = 40;

  private static final Comparator<FileReplica> PREFERRED =
      Comparator.<FileReplica>comparingInt(seen -> seen.source().priority())
          .thenComparingInt(FileReplica::order);

  /// A replica and its [Copy#relation] to the primary.
  public record Related(FileReplica seen, String relation) {}

  public FileContentVersion {
    copies = List.copyOf(copies);
  }

  /// Applies the conflict policy. Returns the winning version first, followed by the conflicting
  /// versions if the policy is `keep_both`. Returns an empty list if there are no replicas.
  public static List<FileContentVersion> of(List<FileReplica> seen, String conflicts) {
    var versions = new ArrayList<FileContentVersion>();
    var rest = new ArrayList<>(seen);
    rest.sort(order(conflicts));
    var first = first(rest);
    if (first == null) {
      return List.of();
    }
    versions.add(of(first, seen));
    if (conflicts.equals(KEEP_BOTH)) {
      rest.removeIf(copy -> !relation(first, copy).equals(Copy.DIFFERS));
      while (!rest.isEmpty()) {
        var next = rest.getFirst();
        versions.add(of(next, seen));
        rest.removeIf(copy -> !relation(next, copy).equals(Copy.DIFFERS));
      }
    }
    return versions;
  }

  private static Comparator<FileReplica> order(String conflicts) {
    return conflicts.equals(NEWEST)
        ? Comparator.<FileReplica, Instant>comparing(seen -> seen.stamp().modified())
            .reversed()
            .thenComparing(PREFERRED)
        : PREFERRED;
  }

  /// Picks the first intact replica, or a corrupt one if there is no other. A replica whose tag
  /// changed since it was hashed loses to one that is known to have its expected content.
  private static @Nullable FileReplica first(List<FileReplica> ordered) {
    if (ordered.isEmpty()) {
      return null;
    }
    var first =
        ordered.stream().filter(seen -> !seen.isRotten()).findFirst().orElse(ordered.getFirst());
    var expected = first.doubtful();
    return expected == null
        ? first
        : ordered.stream().filter(seen -> expected.equals(seen.sha256())).findFirst().orElse(first);
  }

  private static FileContentVersion of(FileReplica lead, List<FileReplica> seen) {
    var copies = new ArrayList<Related>();
    copies.add(new Related(lead, lead.isRotten() ? Copy.ROTTEN : Copy.CHOSEN));
    seen.stream()
        .filter(copy -> !copy.equals(lead))
        .sorted(PREFERRED)
        .forEach(copy -> copies.add(new Related(copy, relation(lead, copy))));
    return new FileContentVersion(lead, copies);
  }

  private static String relation(FileReplica lead, FileReplica copy) {
    if (copy.isRotten()) {
      return Copy.ROTTEN;
    }
    if (copy.stamp().sizeBytes() != lead.stamp().sizeBytes()) {
      return Copy.DIFFERS;
    }
    var one = lead.sha256();
    var other = copy.sha256();
    if (one == null || other == null) {
      return Copy.UNVERIFIED;
    }
    return one.equals(other) ? Copy.SAME : Copy.DIFFERS;
  }

  public FileContentVersion ledBy(FileReplica other) {
    return of(other, copies.stream().map(Related::seen).toList());
  }

  /// Returns the replicas known to have this content if `verified`, otherwise those that match only
  /// by size.
  public List<FileReplica> copies(boolean certain) {
    return copies.stream()
        .filter(copy ->
            switch (copy.relation()) {
              case Copy.CHOSEN, Copy.SAME -> certain;
              case Copy.UNVERIFIED -> !certain;
              default -> false;
            })
        .map(Related::seen)
        .toList();
  }

  public FileStamp stamp() {
    return lead.stamp();
  }

  private static String etag(@Nullable String sha256, FileStamp stamp) {
    if (sha256 != null) {
      return sha256.substring(0, ETAG_DIGITS);
    }
    var modified = stamp.modified();
    return "%x-%x-%x".formatted(stamp.sizeBytes(), modified.getEpochSecond(), modified.getNano());
  }

  /// Returns the entry to report when `copy` is served. An unverified replica gets its own
  /// fingerprint and ETag, because its content may differ.
  static Entry ledBy(Entry entry, Copy copy) {
    return copy.relation().equals(Copy.UNVERIFIED)
        ? new Entry(
            entry.key(),
            copy.stamp(),
            etag(copy.sha256(), copy.stamp()),
            copy.originId(),
            entry.conflictOf(),
            entry.copies())
        : entry;
  }

  public Entry entry(String key, @Nullable String conflictOf) {
    var told = new ArrayList<Copy>();
    for (var copy : copies) {
      var seen = copy.seen();
      var sha256 = seen.sha256();
      told.add(
          new Copy(
              seen.source().originId(),
              seen.path(),
              seen.stamp(),
              copy.relation(),
              sha256,
              sha256 == null ? null : Objects.requireNonNull(seen.record()).verified()));
    }
    return new Entry(
        key, stamp(), etag(lead.sha256(), stamp()), lead.source().originId(), conflictOf, told);
  }
}
