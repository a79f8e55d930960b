package io.kintsugi.heal.backfill;

import java.util.List;
import org.jspecify.annotations.Nullable;

/// Tracks why the shards of origins that are out cannot be rebuilt elsewhere.
public final class BackfillBlockReason {
  public static final String NO_SPARE_DOMAIN = "NO_SPARE_DOMAIN";
  static final String TOO_MANY_ABSENT = "TOO_MANY_ABSENT";

  private int needed;
  private long segments;
  private @Nullable String code;
  private @Nullable String message;

  /// Returns the number of out origins that hold a shard available on no other origin.
  int needed() {
    return needed;
  }

  void need(int origins) {
    needed = origins;
  }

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
  boolean meet(BackfillScheduler.Rebuilds found, List<String> absent) {
    var before = message;
    needed = found.needed();
    var who = String.join(", ", absent);
    if (found.held() > 0) {
      code = TOO_MANY_ABSENT;
      segments = found.held();
      message =
          "%s: %d origins are out (%s), which exceeds the redundancy of %s; restore an origin to resume rebuilding"
              .formatted(code, needed, who, count(segments));
    } else if (found.waiting() > 0) {
      code = NO_SPARE_DOMAIN;
      segments = found.waiting();
      message =
          "%s: cannot rebuild shards of %s (origins out: %s); add an origin in another failure domain"
              .formatted(code, count(segments), who);
    } else {
      code = null;
      segments = 0;
      message = null;
    }
    return before == null ? message != null : !before.equals(message);
  }

  private static String count(long segments) {
    return segments + (segments == 1 ? " segment" : " segments");
  }
}
