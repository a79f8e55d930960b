package io.kintsugi.gateway.rest.support;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.gateway.rest.support.S3EndpointGuess.Approach;
import io.kintsugi.gateway.rest.support.S3EndpointGuess.Listeners;
import org.junit.jupiter.api.Test;

class S3EndpointGuessTest {
  private static final Listeners PLAIN = new Listeners(9000, 9001, false, null);

  @Test
  void directCallerKeepsItsHostAndScheme() {
    assertThat(S3EndpointGuess.of(new Approach("nas", 9000, false, false), PLAIN))
        .isEqualTo(new S3EndpointGuess("http://nas:9001", true));
    var secure = new Listeners(9000, 443, true, "s3.example.com");
    assertThat(S3EndpointGuess.of(new Approach("[::1]", 9000, true, false), secure))
        .isEqualTo(new S3EndpointGuess("https://[::1]", true));
  }

  @Test
  void mappedPortsKeepTheirDistance() {
    var behindHaproxy = new Listeners(9010, 9011, true, null);
    assertThat(S3EndpointGuess.of(new Approach("store", 9000, true, true), behindHaproxy))
        .isEqualTo(new S3EndpointGuess("https://store:9001", false));
    assertThat(S3EndpointGuess.of(new Approach("nas", 19_000, false, false), PLAIN))
        .isEqualTo(new S3EndpointGuess("http://nas:19001", false));
    assertThat(S3EndpointGuess.of(new Approach("nas", 65_535, false, false), PLAIN).url())
        .isEqualTo("http://nas:9001");
  }

  @Test
  void proxyOnTheStandardPortServesS3UnderTheConfiguredDomain() {
    var caller = new Approach("console.example.com", -1, true, true);
    assertThat(S3EndpointGuess.of(caller, new Listeners(9000, 9001, false, "s3.example.com")))
        .isEqualTo(new S3EndpointGuess("https://s3.example.com", false));
    assertThat(S3EndpointGuess.of(caller, PLAIN))
        .isEqualTo(new S3EndpointGuess("http://console.example.com:9001", false));
  }
}
