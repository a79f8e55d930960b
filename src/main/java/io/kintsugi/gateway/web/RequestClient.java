package io.kintsugi.gateway.web;

import io.netty.util.NetUtil;
import java.net.Inet6Address;
import java.net.InetAddress;
import java.util.Arrays;
import org.jspecify.annotations.Nullable;

/// The sender of a request, as determined by [TrustedProxies].
///
/// @param address null if a trusted proxy reported something other than an address
/// @param secure whether the client used TLS
/// @param proxied whether the request may have passed through a proxy, trusted or not
public record RequestClient(@Nullable InetAddress address, boolean secure, boolean proxied) {
  private static final String UNKNOWN = "unknown";
  private static final int IPV6_NETWORK_BYTES = 8;

  /// Returns the address for logs, traces and the audit log.
  public String addressText() {
    return address == null ? UNKNOWN : address.getHostAddress();
  }

  /// Returns the IPv4 address or the IPv6 /64 network, which is what one subscriber controls.
  public String network() {
    if (!(address instanceof Inet6Address)) {
      return addressText();
    }
    var bytes = address.getAddress();
    Arrays.fill(bytes, IPV6_NETWORK_BYTES, bytes.length, (byte) 0);
    return NetUtil.bytesToIpAddress(bytes) + "/64";
  }

  public boolean isLoopback() {
    return address != null && address.isLoopbackAddress();
  }

  /// Returns whether the client is a program on this host that connected without a proxy.
  public boolean isDirectLoopback() {
    return isLoopback() && !proxied;
  }
}
