package io.kintsugi.gateway.web;

import static org.assertj.core.api.Assertions.assertThat;

import io.vertx.core.MultiMap;
import io.vertx.core.net.SocketAddress;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TrustedProxiesTest {
  private static final String FOR = "X-Forwarded-For";
  private static final String PROTO = "X-Forwarded-Proto";

  private TrustedProxies proxies =
      new TrustedProxies(List.of("10.0.0.0/24", "fd00::/16", "127.0.0.2"), false);

  private RequestClient client(String peer, String... headers) {
    var map = MultiMap.caseInsensitiveMultiMap();
    for (int i = 0; i < headers.length; i += 2) {
      map.add(headers[i], headers[i + 1]);
    }
    var address = new InetSocketAddress(InetAddress.ofLiteral(peer), 1234);
    return proxies.clientOf(SocketAddress.inetSocketAddress(address), false, map);
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          192.0.2.9 | 198.51.100.1                     | 192.0.2.9
          10.0.0.1  | 198.51.100.1                     | 198.51.100.1
          fd00::1   | 198.51.100.1                     | 198.51.100.1
          10.0.0.1  | 127.0.0.1, 198.51.100.1,10.0.0.2 | 198.51.100.1
          10.0.0.1  | junk, 198.51.100.1:443           | 198.51.100.1
          10.0.0.1  | ::ffff:198.51.100.1              | 198.51.100.1
          10.0.0.1  | 10.0.0.3, 10.0.0.2               | 10.0.0.3
          10.0.0.1  | [2001:db8::1]:443                | 2001:db8:0:0:0:0:0:1
          10.0.0.1  | fe80::1%eth0                     | fe80:0:0:0:0:0:0:1
          10.0.0.1  | 198.51.100.1, localhost          | unknown
          10.0.0.1  | 198.51.100.1,                    | unknown
          10.0.0.1  | 2130706433                       | unknown
          10.0.0.1  | 198.51.100.0/24                  | unknown
          """)
  void clientIsTheRightmostHopThatIsNotTrusted(String peer, String forwarded, String expected) {
    assertThat(client(peer, FOR, forwarded).addressText()).isEqualTo(expected);
  }

  @Test
  void headerLinesFormOneListAndOtherHeadersAreIgnored() {
    assertThat(client("10.0.0.1", FOR, "1.1.1.1", FOR, "2.2.2.2", FOR, "10.0.0.2").addressText())
        .isEqualTo("2.2.2.2");
    assertThat(client("10.0.0.1", "Forwarded", "for=1.1.1.1", "X-Real-IP", "1.1.1.1").addressText())
        .isEqualTo("10.0.0.1");
  }

  @Test
  void arbitraryHeaderNeverThrows() {
    var random = new Random(1);
    var parts = List.of(":", "::", ".", "[", "]", "%", ",", "1", "ffff", "1.2.3.4", "999", " ");
    for (int i = 0; i < 20_000; i++) {
      var text = new StringBuilder();
      random.ints(random.nextInt(10), 0, parts.size()).forEach(n -> text.append(parts.get(n)));
      assertThat(client("10.0.0.1", FOR, text.toString()).network()).matches("[\\w.:/]+");
    }
  }

  @Test
  void onlyTheNearestTrustedProxyStatesTheScheme() {
    assertThat(client("10.0.0.1", PROTO, "HTTPS").secure()).isTrue();
    assertThat(client("10.0.0.1", PROTO, "https, http").secure()).isFalse();
    assertThat(client("10.0.0.1", PROTO, "https", PROTO, "http").secure()).isFalse();
    assertThat(client("192.0.2.9", PROTO, "https").secure()).isFalse();

    proxies = new TrustedProxies(List.of("10.0.0.1"), true);
    assertThat(client("10.0.0.1").secure()).isTrue();
    assertThat(client("10.0.0.1", PROTO, "http").secure()).isFalse();
  }

  @Test
  void proxiedClientIsNeverDirectLoopback() {
    assertThat(client("127.0.0.1").isDirectLoopback()).isTrue();
    assertThat(client("127.0.0.1", FOR, "127.0.0.1").isDirectLoopback()).isFalse();
    assertThat(client("127.0.0.2").isDirectLoopback()).isFalse();
    assertThat(client("10.0.0.1", FOR, "127.0.0.1").isDirectLoopback()).isFalse();
  }

  @Test
  void ipv6ClientsAreGroupedByTheirNetwork() {
    assertThat(client("2001:db8:1:2:3:4:5:6").network()).isEqualTo("2001:db8:1:2::/64");
    assertThat(client("192.0.2.9").network()).isEqualTo("192.0.2.9");
  }
}
