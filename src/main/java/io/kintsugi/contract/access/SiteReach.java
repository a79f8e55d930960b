package io.kintsugi.contract.access;

import java.util.Collections;
import java.util.List;

/// The buckets that an identity which two sites share can reach here, whatever its rights say.
///
/// @param confined false if this site wrote the identity and does not follow the other
/// @param following whether this site is a replica
/// @param inverted whether the names are those of the buckets that cannot be reached
/// @param names sorted
public record SiteReach(boolean confined, boolean following, boolean inverted, List<String> names) {
  public static final SiteReach UNCONFINED = new SiteReach(false, false, true, List.of());

  public SiteReach {
    names = List.copyOf(names);
  }

  public boolean includes(String bucket, boolean isTree) {
    boolean named = Collections.binarySearch(names, bucket) >= 0;
    return !confined || (!isTree && !bucket.startsWith(".") && named != inverted);
  }
}
