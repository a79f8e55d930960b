package io.kintsugi.contract.access;

import java.util.Collections;
import java.util.List;

/// The buckets that an identity which two sites share can reach here, whatever its rights say.
///
/// @param confined false if this site wrote the identity and does not follow the other
/// @param following whether this site is a replica
/// @param inverted whether the names are those of the buckets that cannot be reached
/// @param names sorted
/// @param ownPolicies the documents by which this site allows something to one of its own people.
///   If there are any, only the Allow statements of the other attached policies are confined.
public record SiteReach(
    boolean confined,
    boolean following,
    boolean inverted,
    List<String> names,
    List<String> ownPolicies) {
  public static final SiteReach UNCONFINED = new SiteReach(false, false, true, List.of());

  public SiteReach {
    names = List.copyOf(names);
    ownPolicies = List.copyOf(ownPolicies);
  }

  public SiteReach(boolean confined, boolean following, boolean inverted, List<String> names) {
    this(confined, following, inverted, names, List.of());
  }

  public SiteReach withOwnPolicies(List<String> documents) {
    return documents.isEmpty()
        ? this
        : new SiteReach(confined, following, inverted, names, documents);
  }

  public boolean includes(String bucket, boolean isTree) {
    boolean named = Collections.binarySearch(names, bucket) >= 0;
    return !confined || (!isTree && !bucket.startsWith(".") && named != inverted);
  }
}
