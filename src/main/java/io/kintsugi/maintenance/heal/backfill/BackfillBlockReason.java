package io.kintsugi.maintenance.heal.backfill;

import io.kintsugi.contract.origin.OutageContract;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Tracks why the shards of origins that are out cannot be rebuilt elsewhere.
final class BackfillBlockReason {
  static final String TOO_MANY_OUT = "TOO_MANY_OUT";

  private long segments;
  private @Nullable String code;
  private @Nullable String message;

  long segments() {
    return segments;
  }

  @Nullable String code() {
    return code;
  }

  @Nullable String message() {
    return message;
  }

  /// Records the result of a sweep and returns whether the reason changed.
  boolean update(BackfillScheduler.RebuildCounts counts, List<String> outOrigins) {
    var before = message;

    var originList = String.join(", ", outOrigins);
    if (counts.blocked() > 0) {
      code = TOO_MANY_OUT;
      segments = counts.blocked();
      message =
          "%s: %d origins are out (%s), which exceeds the redundancy of %s; restore an origin to resume rebuilding"
              .formatted(code, counts.needed(), originList, formatSegments(segments));
    } else if (counts.waiting() > 0) {
      code = OutageContract.NO_SPARE_DOMAIN;
      segments = counts.waiting();
      message =
          "%s: cannot rebuild shards of %s (origins out: %s); add an origin in another failure domain"
              .formatted(code, formatSegments(segments), originList);
    } else {
      code = null;
      segments = 0;
      message = null;
    }
    return before == null ? message != null : !before.equals(message);
  }

  private static String formatSegments(long segments) {
    return segments + (segments == 1 ? " segment" : " segments");
  }
}
