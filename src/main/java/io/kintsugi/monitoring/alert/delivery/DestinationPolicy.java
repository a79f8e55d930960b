package io.kintsugi.monitoring.alert.delivery;

import java.net.InetAddress;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// Keeps notifications away from cloud metadata services. Loopback and private networks are
/// allowed, because that is where most receivers run.
final class DestinationPolicy {
  static final String PROBLEM = "must not be a link-local, multicast or cloud metadata address";

  /// The metadata services outside the link-local ranges: AWS, Google, Alibaba and Azure.
  private static final Set<InetAddress> METADATA_SERVICES =
      Stream.of("fd00:ec2::254", "fd20:ce::254", "100.100.100.200", "168.63.129.16")
          .map(InetAddress::ofLiteral)
          .collect(Collectors.toUnmodifiableSet());

  /// 169.254.0.0/16 behind the well-known NAT64 prefix.
  private static final byte[] NAT64_LINK_LOCAL =
      HexFormat.of().parseHex("0064ff9b0000000000000000a9fe");

  private DestinationPolicy() {}

  static boolean isForbidden(InetAddress address) {
    return address.isLinkLocalAddress()
        || address.isMulticastAddress()
        || address.isAnyLocalAddress()
        || METADATA_SERVICES.contains(address)
        || Arrays.equals(
            Arrays.copyOf(address.getAddress(), NAT64_LINK_LOCAL.length), NAT64_LINK_LOCAL);
  }

  /// Returns false for host names, which are checked each time they are resolved.
  static boolean isForbiddenLiteral(String host) {
    try {
      return isForbidden(InetAddress.ofLiteral(host));
    } catch (IllegalArgumentException _) {
      return false;
    }
  }
}
