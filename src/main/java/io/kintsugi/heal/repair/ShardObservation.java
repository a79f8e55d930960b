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

/// What a repair knows of one shard.
///
/// @param manifestOnly its blocks are sound, its header or footer is not
/// @param deep every block was looked at; else it was seen to be there with the right size
/// @param hasFooter it bears the footer that was committed, sound, whatever else is wrong with it
@Pure
public record ShardObservation(
    ShardLocation location,
    ShardStatus evidence,
    boolean manifestOnly,
    boolean deep,
    boolean hasFooter,
    String detail) {
  private static final String OURS = "ours";

  /// What needs no look: null if the shard must be looked at.
  public static @Nullable ShardObservation withoutLook(
      ShardLocation location, @Nullable OriginState origin) {
    if (!location.landed()) {
      return of(location, ShardStatus.MISSING, true, "it was never written there");
    }
    if (origin == null || !origin.marker().equals(OURS)) {
      return of(location, ShardStatus.UNREACHABLE, false, "its origin cannot be used now");
    }
    if (!location.incarnation().equals(origin.incarnation())) {
      return of(location, ShardStatus.MISSING, true, "its origin was replaced");
    }
    return null;
  }

  public static ShardObservation of(
      ShardLocation location, ShardStatus evidence, boolean deep, String detail) {
    return new ShardObservation(
        location, evidence, false, deep, evidence == ShardStatus.HEALTHY, detail);
  }

  /// What a finding says of a shard of this segment.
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
      return of(location, ShardStatus.CORRUPT, deep, "it has the wrong size");
    }
    if (depth == Depth.QUICK) {
      return of(location, ShardStatus.HEALTHY, false, detail);
    }
    if (finding.footerSha256() == null) {
      return of(location, ShardStatus.UNKNOWN, deep, "its footer was not read");
    }
    return segment.footerSha256().equals(finding.footerSha256())
        ? of(location, ShardStatus.HEALTHY, deep, detail)
        : new ShardObservation(
            location,
            ShardStatus.CORRUPT,
            deep,
            deep,
            false,
            "its footer is not the one that was committed");
  }

  /// The same, if it has been out of reach for too long.
  ShardObservation absent() {
    return of(location, ShardStatus.ABSENT, false, "it is absent: " + detail);
  }

  boolean isAbsent() {
    return evidence == ShardStatus.ABSENT;
  }

  /// Of two copies of a shard the one that decides what is done: one that is sound, or else one
  /// that can be mended in its place. A shard is absent only if nothing else is known of it.
  static final Comparator<ShardObservation> TELLING_FIRST =
      Comparator.comparing((ShardObservation copy) -> !copy.isHealthy())
          .thenComparing(copy -> !copy.isDamaged() || copy.isAbsent())
          .thenComparing(ShardObservation::isAbsent)
          .thenComparing(copy -> !copy.manifestOnly())
          .thenComparing(copy -> !copy.deep())
          .thenComparing(copy -> copy.location().attemptId());

  /// Whether it is damaged where it is to leave: there it is mended, if it can go nowhere yet.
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

  /// Whether its blocks may be built from, each after a check of its own.
  boolean hasBlocks() {
    return isHealthy() || (evidence == ShardStatus.CORRUPT && manifestOnly);
  }
}
