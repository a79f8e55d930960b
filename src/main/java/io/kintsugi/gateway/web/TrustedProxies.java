package io.kintsugi.gateway.web;

import io.kintsugi.common.authorization.AddressRange;
import io.netty.util.NetUtil;
import io.vertx.core.MultiMap;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.net.SocketAddress;
import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Determines the client of a request, for policies, logs, traces, the audit log and the throttle.
///
/// Only a configured proxy can speak for a client, and only with `X-Forwarded-For` and
/// `X-Forwarded-Proto`. A proxy appends to what it received, so both are read from the right, and
/// everything left of the first address that is not a trusted proxy is ignored.
public final class TrustedProxies {
  private static final String FORWARDED_FOR = "X-Forwarded-For";
  private static final String FORWARDED_PROTO = "X-Forwarded-Proto";

  /// These reveal a proxy even if it is not configured. They can only take rights away.
  private static final List<String> PROXY_HEADERS =
      List.of(FORWARDED_FOR, FORWARDED_PROTO, "X-Forwarded-Host", "X-Real-IP", "Forwarded", "Via");

  /// Some proxies add the client's port.
  private static final Pattern WITH_PORT = Pattern.compile("([0-9.]+|\\[[^]]+]):[0-9]{1,5}");

  private final List<AddressRange> ranges;
  private final boolean assumesTls;

  /// Throws [IllegalArgumentException] unless each entry is an address or a CIDR range.
  ///
  /// @param assumesTls whether a request counts as secure unless a trusted proxy says otherwise
  public TrustedProxies(List<String> ranges, boolean assumesTls) {
    this.ranges = ranges.stream().map(AddressRange::parse).toList();
    this.assumesTls = assumesTls;
  }

  public RequestClient clientOf(HttpServerRequest request) {
    return clientOf(request.remoteAddress(), request.isSSL(), request.headers());
  }

  /// Like [#clientOf(HttpServerRequest)], for callers without a request object.
  ///
  /// @param peer the other end of the connection
  /// @param tls whether the connection uses TLS
  public RequestClient clientOf(@Nullable SocketAddress peer, boolean tls, MultiMap headers) {
    var host = peer == null ? null : peer.hostAddress();
    var address = host == null ? null : parseAddress(host);
    if (!isTrusted(address)) {
      return new RequestClient(address, tls || assumesTls, hasProxyHeader(headers));
    }
    var hops = entriesOf(headers, FORWARDED_FOR);
    for (int i = hops.size() - 1; i >= 0 && isTrusted(address); i--) {
      address = parseHop(hops.get(i));
    }
    var schemes = entriesOf(headers, FORWARDED_PROTO);
    boolean secure =
        schemes.isEmpty() ? tls || assumesTls : schemes.getLast().equalsIgnoreCase("https");
    return new RequestClient(address, secure, true);
  }

  private static boolean hasProxyHeader(MultiMap headers) {
    for (var name : PROXY_HEADERS) {
      if (headers.contains(name)) {
        return true;
      }
    }
    return false;
  }

  private boolean isTrusted(@Nullable InetAddress address) {
    return address != null
        && !ranges.isEmpty()
        && ranges.stream().anyMatch(range -> range.contains(address));
  }

  /// Several lines of a header form one list.
  private static List<String> entriesOf(MultiMap headers, String name) {
    var lines = headers.getAll(name);
    return lines.isEmpty()
        ? List.of()
        : Stream.of(String.join(",", lines).split(",", -1)).map(String::strip).toList();
  }

  /// Returns null for anything but an address. Falling back to the proxy's address would give the
  /// client the rights of the proxy's network.
  private static @Nullable InetAddress parseHop(String hop) {
    var withPort = WITH_PORT.matcher(hop);
    return parseAddress(withPort.matches() ? withPort.group(1) : hop);
  }

  /// Never resolves a name. Drops an IPv6 zone, and turns an IPv4-mapped address into IPv4.
  private static @Nullable InetAddress parseAddress(String text) {
    var bytes = NetUtil.createByteArrayFromIpAddressString(text);
    try {
      return bytes == null ? null : InetAddress.getByAddress(bytes);
    } catch (UnknownHostException _) {
      return null;
    }
  }
}
