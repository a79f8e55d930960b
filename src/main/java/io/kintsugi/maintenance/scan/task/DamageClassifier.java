package io.kintsugi.maintenance.scan.task;

import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogScanContract.SegmentRow;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.core.Pure;
import io.kintsugi.core.format.StoragePaths;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Classifies shards by comparing their catalog rows with the findings of their origins. A shard
/// that could not be checked is neither healthy nor damaged.
@Pure
public final class DamageClassifier {

  private DamageClassifier() {}

  /// The result of checking one partition on one origin.
  ///
  /// @param trusted whether the check finished and the origin marker was valid afterwards; only
  ///   then is an unlisted file missing
  /// @param findings findings by file name
  record OriginFindings(boolean trusted, Map<String, ShardFinding> findings) {
    static final OriginFindings NONE = new OriginFindings(false, Map.of());
  }

  record ShardAssessment(
      ShardLocation location,
      ShardStatus status,
      boolean manifestOnly,
      boolean manifestMissing,
      String detail) {
    Damage toDamage(String writeId) {
      return new Damage(
          writeId,
          location.index(),
          location.attemptId(),
          location.originId(),
          status,
          manifestOnly,
          detail);
    }

    boolean isConclusive() {
      return status == ShardStatus.HEALTHY || status.isDamage();
    }
  }

  record SegmentAssessment(SegmentRow row, List<ShardAssessment> shards) {
    SegmentAssessment {
      shards = List.copyOf(shards);
    }

    boolean isDamaged() {
      return shards.stream().anyMatch(shard -> shard.status().isDamage());
    }

    /// Returns one origin id for each shard that could not be checked.
    List<String> inconclusiveOrigins() {
      return shards.stream()
          .filter(shard -> !shard.isConclusive())
          .map(shard -> shard.location().originId())
          .toList();
    }

    List<Damage> damages() {
      var writeId = row.segment().writeId();
      return shards.stream()
          .filter(shard -> shard.status().isDamage())
          .map(shard -> shard.toDamage(writeId))
          .toList();
    }
  }

  static String shardName(Segment segment, ShardLocation location) {
    return StoragePaths.shardPath(segment.writeId(), location.index(), location.attemptId());
  }

  /// Returns what a deep check reports for a shard that matches the catalog.
  static ShardFinding intactFinding(Segment segment, ShardLocation location) {
    return healthyFinding(segment, location, segment.shardSha256().get(location.index()));
  }

  static ShardFinding healthyFinding(
      Segment segment, ShardLocation location, @Nullable String shardSha256) {
    return new ShardFinding(
        shardName(segment, location),
        segment.shardBytes(),
        ShardStatus.HEALTHY,
        null,
        false,
        false,
        segment.footerSha256(),
        shardSha256,
        0);
  }

  public static boolean hasValidMarker(@Nullable OriginState origin) {
    return origin != null && origin.owned() && origin.incarnation() != null;
  }

  static SegmentAssessment classify(
      SegmentRow row,
      Map<String, OriginState> origins,
      Map<String, OriginFindings> originResults,
      Function<@Nullable OriginState, VerifyDepth> depthOn) {
    var shards = new ArrayList<ShardAssessment>();
    for (var location : row.segment().locations()) {
      var result = originResults.getOrDefault(location.originId(), OriginFindings.NONE);
      var origin = origins.get(location.originId());
      shards.add(classify(row.segment(), location, origin, result, depthOn.apply(origin)));
    }
    return new SegmentAssessment(row, shards);
  }

  static ShardAssessment classify(
      Segment segment,
      ShardLocation location,
      @Nullable OriginState origin,
      OriginFindings result,
      VerifyDepth depth) {
    if (!location.durable()) {
      return assess(location, ShardStatus.MISSING, "shard was never written");
    }
    if (origin == null || !hasValidMarker(origin)) {
      return assess(location, ShardStatus.UNREACHABLE, "origin is unavailable");
    }
    if (!location.incarnation().equals(origin.incarnation())) {
      return assess(location, ShardStatus.MISSING, "origin was replaced");
    }
    var finding = result.findings().get(shardName(segment, location));
    if (finding == null) {
      return result.trusted()
          ? assess(location, ShardStatus.MISSING, "file not found on the origin")
          : assess(location, ShardStatus.UNREACHABLE, "origin did not complete the check");
    }
    var assessment = classifyFinding(segment, location, finding, depth);
    // Without a valid marker, the finding may come from a different disk.
    return assessment.status().isDamage() && !result.trusted()
        ? assess(location, ShardStatus.UNREACHABLE, "origin marker could not be verified")
        : assessment;
  }

  /// Compares a finding with the size and hashes in the catalog.
  static ShardAssessment classifyFinding(
      Segment segment, ShardLocation location, ShardFinding reported, VerifyDepth depth) {
    var finding =
        reported.comparedWith(segment.footerSha256(), segment.shardSha256().get(location.index()));
    var detail = detail(location, finding);
    if (finding.status() != ShardStatus.HEALTHY) {
      // A shard truncated within its blocks has lost more than its manifest.
      boolean blocksPresent =
          finding.manifestOnly()
              || finding.sizeBytes() == segment.shardBytes() - segment.footerBytes();
      return new ShardAssessment(
          location,
          finding.status(),
          finding.manifestOnly(),
          finding.manifestMissing() && blocksPresent,
          detail);
    }
    if (finding.sizeBytes() != segment.shardBytes()) {
      return assess(
          location,
          ShardStatus.CORRUPT,
          "size is " + finding.sizeBytes() + " bytes, expected " + segment.shardBytes());
    }
    if (depth == VerifyDepth.QUICK) {
      return assess(location, ShardStatus.HEALTHY, detail);
    }
    var footer = finding.footerSha256();
    if (footer == null) {
      return assess(location, ShardStatus.UNKNOWN, "footer was not read");
    }
    return footer.equals(segment.footerSha256())
        ? assess(location, ShardStatus.HEALTHY, detail)
        : new ShardAssessment(
            location,
            ShardStatus.CORRUPT,
            depth != VerifyDepth.NORMAL,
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
  static List<String> findUnreferenced(
      String originId, List<SegmentRow> rows, OriginFindings result) {
    var referenced = new HashSet<String>();
    for (var row : rows) {
      for (var location : row.segment().locations()) {
        if (location.originId().equals(originId) && location.packed() == null) {
          referenced.add(shardName(row.segment(), location));
        }
      }
    }
    return result.findings().keySet().stream()
        .filter(name -> !referenced.contains(name))
        .sorted()
        .toList();
  }

  /// Returns the origins whose findings are trusted and conclusive for every expected shard.
  static List<String> coveredOrigins(
      List<SegmentAssessment> assessments, Map<String, OriginFindings> originResults) {
    Set<String> incomplete = new HashSet<>();
    for (var segment : assessments) {
      for (var shard : segment.shards()) {
        if (!shard.isConclusive()) {
          incomplete.add(shard.location().originId());
        }
      }
    }
    return new TreeMap<>(originResults)
        .entrySet().stream()
            .filter(entry -> entry.getValue().trusted() && !incomplete.contains(entry.getKey()))
            .map(Map.Entry::getKey)
            .toList();
  }

  /// Applies the current catalog row. Shards that have moved become UNKNOWN until they are checked
  /// again.
  static SegmentAssessment refresh(SegmentAssessment assessment, SegmentRow current) {
    var shards = new ArrayList<ShardAssessment>();
    for (var location : current.segment().locations()) {
      var previous =
          assessment.shards().stream()
              .filter(shard -> shard.location().equals(location))
              .findFirst();
      shards.add(
          previous.orElseGet(
              () -> assess(location, ShardStatus.UNKNOWN, "shard was moved during the scan")));
    }
    return new SegmentAssessment(current, shards);
  }

  private static ShardAssessment assess(ShardLocation location, ShardStatus status, String detail) {
    return new ShardAssessment(location, status, false, false, detail);
  }
}
