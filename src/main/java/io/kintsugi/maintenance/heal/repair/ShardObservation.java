package io.kintsugi.maintenance.heal.repair;

import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.core.Pure;
import java.util.Comparator;
import org.jspecify.annotations.Nullable;

/// The observed state of one copy of a shard.
///
/// @param manifestOnly whether the damage is limited to the header or footer
/// @param deep whether every block was compared with the manifest
/// @param hasFooter whether the copy has the intact committed footer, regardless of other damage
@Pure
public record ShardObservation(
    ShardLocation location,
    ShardStatus status,
    boolean manifestOnly,
    boolean deep,
    boolean hasFooter,
    String detail) {

  /// Derives the state without I/O, or returns null if the shard must be verified on its origin.
  public static @Nullable ShardObservation inferFromMetadata(
      ShardLocation location, @Nullable OriginState origin) {
    if (!location.durable()) {
      return of(location, ShardStatus.MISSING, true, "shard was never written");
    }
    if (origin == null || !origin.owned()) {
      return of(location, ShardStatus.UNREACHABLE, false, "origin is unavailable");
    }
    if (!location.incarnation().equals(origin.incarnation())) {
      return of(location, ShardStatus.MISSING, true, "origin was replaced");
    }
    return origin.stalled()
        ? of(location, ShardStatus.UNREACHABLE, false, "origin has stalled")
        : null;
  }

  public static ShardObservation of(
      ShardLocation location, ShardStatus status, boolean deep, String detail) {
    return new ShardObservation(
        location, status, false, deep, status == ShardStatus.HEALTHY, detail);
  }

  /// Compares an origin's finding with the size and hashes in the catalog.
  public static ShardObservation of(
      Segment segment, ShardLocation location, ShardFinding reported, VerifyDepth depth) {
    var finding =
        reported.comparedWith(segment.footerSha256(), segment.shardSha256().get(location.index()));
    boolean deep = depth == VerifyDepth.DEEP;
    var detail = finding.detail() == null ? "" : finding.detail();
    if (finding.status() != ShardStatus.HEALTHY) {
      boolean missing = finding.status() == ShardStatus.MISSING;
      return new ShardObservation(
          location,
          finding.status(),
          finding.manifestOnly(),
          deep || missing,
          finding.status().isDamage() && segment.footerSha256().equals(finding.footerSha256()),
          detail);
    }
    if (finding.sizeBytes() != segment.shardBytes()) {
      return of(location, ShardStatus.CORRUPT, deep, "size does not match the catalog");
    }
    if (depth == VerifyDepth.QUICK) {
      return of(location, ShardStatus.HEALTHY, false, detail);
    }
    if (finding.footerSha256() == null) {
      return of(location, ShardStatus.UNKNOWN, deep, "footer was not read");
    }
    return segment.footerSha256().equals(finding.footerSha256())
        ? of(location, ShardStatus.HEALTHY, deep, detail)
        : new ShardObservation(
            location,
            ShardStatus.CORRUPT,
            deep,
            deep,
            false,
            "footer does not match the committed hash");
  }

  /// Marks a shard that has been unreachable for so long that it should be rebuilt.
  ShardObservation asAbsent() {
    return of(location, ShardStatus.ABSENT, false, "persistently unreachable: " + detail);
  }

  boolean isAbsent() {
    return status == ShardStatus.ABSENT;
  }

  /// Orders the copies of a shard so that the first represents it: healthy, then repairable in
  /// place, with ABSENT last.
  static final Comparator<ShardObservation> BEST_COPY_FIRST =
      Comparator.comparing((ShardObservation copy) -> !copy.isHealthy())
          .thenComparing(copy -> !copy.isDamaged() || copy.isAbsent())
          .thenComparing(ShardObservation::isAbsent)
          .thenComparing(copy -> !copy.manifestOnly())
          .thenComparing(copy -> !copy.deep())
          .thenComparing(copy -> copy.location().attemptId());

  /// Such a shard is repaired in place if no other origin can take it.
  boolean isDamagedOnDrainingOrigin(OriginState origin) {
    return isDamaged() && origin.owned() && origin.flags().contains(OriginState.DRAINING);
  }

  public int index() {
    return location.index();
  }

  public boolean isHealthy() {
    return status == ShardStatus.HEALTHY;
  }

  public boolean isDamaged() {
    return status.isDamage();
  }

  /// Returns whether the copy can be a source. Each block is still verified when it is read.
  boolean hasUsableBlocks() {
    return isHealthy() || (status == ShardStatus.CORRUPT && manifestOnly);
  }
}
