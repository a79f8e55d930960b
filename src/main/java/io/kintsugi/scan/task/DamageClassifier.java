package io.kintsugi.scan.task;

import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogScanContract.SegmentRow;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.contract.origin.OriginContract.Depth;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.core.Pure;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.format.WriteId;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Classifies shards by comparing their catalog rows with the findings of their origins. A shard
/// that could not be checked is neither healthy nor damaged.
@Pure
public final class DamageClassifier {
  private static final String OURS = "ours";

  private DamageClassifier() {}

  /// The result of checking one partition on one origin.
  ///
  /// @param trusted whether the check finished and the origin marker was valid afterwards; only
  ///     then is an unlisted file missing
  /// @param findings findings by file name
  record OriginLook(boolean trusted, Map<String, ShardFinding> findings) {
    static final OriginLook NONE = new OriginLook(false, Map.of());
  }

  record Shard(
      ShardLocation location,
      ShardStatus evidence,
      boolean manifestOnly,
      boolean manifestMissing,
      String detail) {
    Damage damage(String writeId) {
      return new Damage(
          writeId,
          location.index(),
          location.attemptId(),
          location.originId(),
          evidence,
          manifestOnly,
          detail);
    }

    boolean isJudged() {
      return evidence == ShardStatus.HEALTHY || evidence.isDamage();
    }
  }

  record Judged(SegmentRow row, List<Shard> shards) {
    Judged {
      shards = List.copyOf(shards);
    }

    boolean isDamaged() {
      return shards.stream().anyMatch(shard -> shard.evidence().isDamage());
    }

    /// Returns one origin id for each shard that could not be checked.
    List<String> unjudged() {
      return shards.stream()
          .filter(shard -> !shard.isJudged())
          .map(shard -> shard.location().originId())
          .toList();
    }

    List<Damage> damages() {
      var writeId = row.segment().writeId();
      return shards.stream()
          .filter(shard -> shard.evidence().isDamage())
          .map(shard -> shard.damage(writeId))
          .toList();
    }
  }

  static String name(Segment segment, ShardLocation location) {
    return StoragePaths.shard(
        WriteId.parse(segment.writeId()), location.index(), WriteId.parse(location.attemptId()));
  }

  public static boolean isOurs(@Nullable OriginState origin) {
    return origin != null && origin.marker().equals(OURS) && origin.incarnation() != null;
  }

  static Judged judge(
      SegmentRow row,
      Map<String, OriginState> origins,
      Map<String, OriginLook> looks,
      Depth depth) {
    var shards = new ArrayList<Shard>();
    for (var location : row.segment().locations()) {
      var look = looks.getOrDefault(location.originId(), OriginLook.NONE);
      shards.add(judge(row.segment(), location, origins.get(location.originId()), look, depth));
    }
    return new Judged(row, shards);
  }

  static Shard judge(
      Segment segment,
      ShardLocation location,
      @Nullable OriginState origin,
      OriginLook look,
      Depth depth) {
    if (!location.landed()) {
      return shard(location, ShardStatus.MISSING, "shard was never written");
    }
    if (origin == null || !isOurs(origin)) {
      return shard(location, ShardStatus.UNREACHABLE, "origin is unavailable");
    }
    if (!location.incarnation().equals(origin.incarnation())) {
      return shard(location, ShardStatus.MISSING, "origin was replaced");
    }
    var finding = look.findings().get(name(segment, location));
    if (finding == null) {
      return look.trusted()
          ? shard(location, ShardStatus.MISSING, "file not found on the origin")
          : shard(location, ShardStatus.UNREACHABLE, "origin did not complete the check");
    }
    var found = weigh(segment, location, finding, depth);
    // Without a valid marker, the finding may come from a different disk.
    return found.evidence().isDamage() && !look.trusted()
        ? shard(location, ShardStatus.UNREACHABLE, "origin marker could not be verified")
        : found;
  }

  /// Compares a finding with the size and footer hash in the catalog.
  static Shard weigh(Segment segment, ShardLocation location, ShardFinding finding, Depth depth) {
    var detail = detail(location, finding);
    if (finding.evidence() != ShardStatus.HEALTHY) {
      // A shard truncated within its blocks has lost more than its manifest.
      boolean blocksThere =
          finding.manifestOnly()
              || finding.sizeBytes() == segment.shardBytes() - segment.footerBytes();
      return new Shard(
          location,
          finding.evidence(),
          finding.manifestOnly(),
          finding.manifestMissing() && blocksThere,
          detail);
    }
    if (finding.sizeBytes() != segment.shardBytes()) {
      return shard(
          location,
          ShardStatus.CORRUPT,
          "size is " + finding.sizeBytes() + " bytes, expected " + segment.shardBytes());
    }
    if (depth == Depth.QUICK) {
      return shard(location, ShardStatus.HEALTHY, detail);
    }
    var footer = finding.footerSha256();
    if (footer == null) {
      return shard(location, ShardStatus.UNKNOWN, "footer was not read");
    }
    return footer.equals(segment.footerSha256())
        ? shard(location, ShardStatus.HEALTHY, detail)
        : new Shard(
            location,
            ShardStatus.CORRUPT,
            depth != Depth.NORMAL,
            false,
            "footer does not match the committed hash");
  }

  /// Appends the pack position to the finding's detail.
  private static String detail(ShardLocation location, ShardFinding finding) {
    var detail = finding.detail() == null ? "" : finding.detail();
    var packed = location.packed();
    return packed == null || detail.contains(packed.pack())
        ? detail
        : detail + " (" + packed.pack() + " at " + packed.offset() + ")";
  }

  /// Returns the sorted names of files that no catalog row references.
  static List<String> unreferenced(String originId, List<SegmentRow> rows, OriginLook look) {
    var known = new HashSet<String>();
    for (var row : rows) {
      for (var location : row.segment().locations()) {
        if (location.originId().equals(originId) && location.packed() == null) {
          known.add(name(row.segment(), location));
        }
      }
    }
    return look.findings().keySet().stream()
        .filter(name -> !known.contains(name))
        .sorted()
        .toList();
  }

  /// Returns the origins whose findings are trusted and conclusive for every expected shard.
  static List<String> covered(List<Judged> judged, Map<String, OriginLook> looks) {
    Set<String> open = new HashSet<>();
    for (var segment : judged) {
      for (var shard : segment.shards()) {
        if (!shard.isJudged()) {
          open.add(shard.location().originId());
        }
      }
    }
    return new TreeMap<>(looks)
        .entrySet().stream()
            .filter(look -> look.getValue().trusted() && !open.contains(look.getKey()))
            .map(Map.Entry::getKey)
            .toList();
  }

  /// Applies the current catalog row. Shards that have moved become UNKNOWN until they are checked
  /// again.
  static Judged refresh(Judged judged, SegmentRow present) {
    var shards = new ArrayList<Shard>();
    for (var location : present.segment().locations()) {
      var known =
          judged.shards().stream()
              .filter(shard -> isSamePlace(shard.location(), location))
              .findFirst();
      shards.add(known.orElseGet(() -> shard(location, ShardStatus.UNKNOWN, "shard was moved during the scan")));
    }
    return new Judged(present, shards);
  }

  private static boolean isSamePlace(ShardLocation seen, ShardLocation present) {
    return seen.equals(present);
  }

  private static Shard shard(ShardLocation location, ShardStatus evidence, String detail) {
    return new Shard(location, evidence, false, false, detail);
  }
}
