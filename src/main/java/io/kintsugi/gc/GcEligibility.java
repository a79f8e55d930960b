package io.kintsugi.gc;

import io.kintsugi.contract.catalog.CatalogGcContract.OriginLitter;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.Pure;
import org.jspecify.annotations.Nullable;

/// Decides whether garbage collection may delete files on an origin.
@Pure
sealed interface GcEligibility {
  /// GC may run as long as the origin has this incarnation.
  record Granted(String incarnation) implements GcEligibility {}

  record Refused(String reason) implements GcEligibility {}

  /// More than 1,000 files and more than 20% appear to be orphans, which suggests an outdated
  /// catalog.
  record Doubted(long orphans, long names) implements GcEligibility {
    String reason() {
      return "%d of %d files appear to be orphans; check that the catalog is current, then run 'kintsugi gc --confirm-orphans' for this origin"
          .formatted(orphans, orphans + names);
    }
  }

  long ORPHANS_MAX = 1000;
  int ONE_IN = 5;

  /// @param origin null if the origin is not configured
  static GcEligibility of(@Nullable OriginState origin, OriginLitter litter, boolean believed) {
    if (origin == null) {
      return new Refused("origin is not configured");
    }
    var incarnation = origin.incarnation();
    if (!origin.marker().equals("ours") || incarnation == null) {
      return new Refused("origin marker is " + origin.marker());
    }
    if (litter.braked() != null) {
      return new Refused("origin is in safe mode: " + litter.braked());
    }
    if (origin.health().equals("unhealthy") || origin.health().equals("unknown")) {
      return new Refused("origin health is " + origin.health());
    }
    // Include quarantined files, or a large number could pass the limit in small steps.
    long orphans = litter.orphans() == 0 ? 0 : litter.orphans() + litter.quarantined();
    boolean many = orphans > ORPHANS_MAX;
    boolean most = orphans * ONE_IN > orphans + litter.names();
    return many && most && !believed
        ? new Doubted(orphans, litter.names())
        : new Granted(incarnation);
  }
}
