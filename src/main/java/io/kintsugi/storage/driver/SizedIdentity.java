package io.kintsugi.storage.driver;

import java.math.BigDecimal;
import java.math.MathContext;
import java.util.regex.Pattern;

/// The identity of a pool of disks that shows the loss of one only in its capacity.
///
/// @param capacityBytes 0 if the identity has none
public record SizedIdentity(long capacityBytes, String key) {
  private static final Pattern PREFIX = Pattern.compile("capacity=(\\d{1,18})\\s");

  /// The capacity of ZFS drifts with its snapshots and other datasets.
  private static final double MAX_DRIFT = 0.01;

  /// Rounding keeps most drift from being stored.
  private static final MathContext PRECISION = new MathContext(4);

  /// Returns what precedes the key, separated from it by a space or a line break.
  public static String prefixOf(long capacityBytes) {
    return "capacity=" + BigDecimal.valueOf(capacityBytes).round(PRECISION).longValue();
  }

  public static SizedIdentity parse(String identity) {
    var prefix = PREFIX.matcher(identity);
    return prefix.lookingAt()
        ? new SizedIdentity(Long.parseLong(prefix.group(1)), identity.substring(prefix.end()))
        : new SizedIdentity(0, identity);
  }

  /// Returns whether this recorded identity has no capacity, or about that of `found`.
  public boolean acceptsCapacityOf(SizedIdentity found) {
    return capacityBytes == 0
        || Math.abs(found.capacityBytes - capacityBytes) <= capacityBytes * MAX_DRIFT;
  }
}
