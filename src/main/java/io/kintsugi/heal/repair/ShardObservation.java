package io.kintsugi.heal.repair;

import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.contract.origin.OriginContract.Depth;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.core.Pure;
import java.util.Comparator;
import org.jspecify.annotations.Nullable;

/// The observed state of one copy of a shard.
///
/// @param manifestOnly whether the damage is limited to the header or footer
/// @param deep whether every block was verified, not only existence and size
/// @param hasFooter whether the copy has the intact committed footer, regardless of other damage
@Pure
public record ShardObservation(
    ShardLocation location,
    ShardStatus evidence,
    boolean manifestOnly,
    boolean deep,
    boolean hasFooter,
    String detail) {
  private static final String OURS = "ours";

  /// Derives the state without I/O, or returns null if the shard must be verified on its origin.
  public static @Nullable ShardObservation withoutLook(
      ShardLocation location, @Nullable OriginState origin) {
    if (!location.landed()) {
      return of(location, ShardStatus.MISSING, true, "shard was never written");
    }
    if (origin == null || !origin.marker().equals(OURS)) {
      return of(location, ShardStatus.UNREACHABLE, false, "origin is unavailable");
    }
    if (!location.incarnation().equals(origin.incarnation())) {
      return of(location, ShardStatus.MISSING, true, "origin was replaced");
    }
    return null;
  }

  public static ShardObservation of(
      ShardLocation location, ShardStatus evidence, boolean deep, String detail) {
    return new ShardObservation(
        location, evidence, false, deep, evidence == ShardStatus.HEALTHY, detail);
  }

  /// Compares an origin's finding with the size and footer hash in the catalog.
  public static ShardObservation of(
      Segment segment, ShardLocation location, ShardFinding finding, Depth depth) {
    boolean deep = depth == Depth.DEEP || depth == Depth.FORENSIC;
    var detail = finding.detail() == null ? "" : finding.detail();
    if (finding.evidence() != ShardStatus.HEALTHY) {
      boolean gone = finding.evidence() == ShardStatus.MISSING;
      return new ShardObservation(
          location,
          finding.evidence(),
          finding.manifestOnly(),
          deep || gone,
          segment.footerSha256().equals(finding.footerSha256()),
          detail);
    }
    if (finding.sizeBytes() != segment.shardBytes()) {
      return of(location, ShardStatus.CORRUPT, deep, "size does not match the catalog");
    }
    if (depth == Depth.QUICK) {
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
  ShardObservation absent() {
    return of(location, ShardStatus.ABSENT, false, "persistently unreachable: " + detail);
  }

  boolean isAbsent() {
    return evidence == ShardStatus.ABSENT;
  }

  /// Orders the copies of a shard so that the first represents it: healthy, then repairable in
  /// place, with ABSENT last.
  static final Comparator<ShardObservation> TELLING_FIRST =
      Comparator.comparing((ShardObservation copy) -> !copy.isHealthy())
          .thenComparing(copy -> !copy.isDamaged() || copy.isAbsent())
          .thenComparing(ShardObservation::isAbsent)
          .thenComparing(copy -> !copy.manifestOnly())
          .thenComparing(copy -> !copy.deep())
          .thenComparing(copy -> copy.location().attemptId());

  /// Such a shard is repaired in place if no other origin can take it.
  boolean isStranded(OriginState home) {
    return isDamaged() && home.marker().equals(OURS) && home.flags().contains(OriginState.DRAINING);
  }

  public int index() {
    return location.index();
  }

  public boolean isHealthy() {
    return evidence == ShardStatus.HEALTHY;
  }

  public boolean isDamaged() {
    return evidence.isDamage();
  }

  /// Returns whether the copy can be a source. Each block is still verified when it is read.
  boolean hasBlocks() {
    return isHealthy() || (evidence == ShardStatus.CORRUPT && manifestOnly);
  }
}
