package io.kintsugi.gateway.web;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.core.KintsugiException;
import io.kintsugi.gateway.rest.support.PathSuggester;
import io.vertx.core.net.HostAndPort;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests the Host and Origin checks for unauthenticated requests.
class LocalAccessPolicyTest {
  @ParameterizedTest
  @CsvSource({
    "localhost, 9000,",
    "LOCALHOST, 9000,",
    "localhost, 9000, https://localhost:9000",
    "127.0.0.1, 9000, http://127.0.0.1:9000",
    "::1, 9000, http://[::1]:9000",
    "[::1], 9000, http://[::1]:9000",
    "localhost, 80, http://localhost",
    "localhost, -1, http://localhost"
  })
  void allowsLocalSameOriginRequests(String host, int port, @Nullable String origin) {
    assertThatCode(() ->
            LocalAccessPolicy.requireLocalHostAndOrigin(HostAndPort.create(host, port), origin))
        .doesNotThrowAnyException();
  }

  @ParameterizedTest
  @CsvSource({
    "evil.example, 9000,",
    "localhost.evil.example, 9000,",
    "127.0.0.1.evil.example, 9000,",
    "localhost, 9000, http://evil.example",
    "localhost, 9000, http://localhost:3000",
    "localhost, 9000, https://localhost:3000",
    "localhost, 9000, null",
    "127.0.0.1, 9000, http://localhost:9000"
  })
  void rejectsForeignHostOrOrigin(String host, int port, @Nullable String origin) {
    assertThatThrownBy(() ->
            LocalAccessPolicy.requireLocalHostAndOrigin(HostAndPort.create(host, port), origin))
        .isInstanceOf(KintsugiException.class);
  }

  @Test
  void rejectsMissingHost() {
    assertThatThrownBy(() -> LocalAccessPolicy.requireLocalHostAndOrigin(null, null))
        .isInstanceOf(KintsugiException.class);
  }

  @Test
  void suggestsClosestPaths() {
    var paths = List.of("/admin/scan", "/admin/scan/start", "/admin/heal", "/metrics");
    assertThat(PathSuggester.suggest("/admin/scna/start", paths))
        .first()
        .isEqualTo("/admin/scan/start");
    assertThat(PathSuggester.suggest("/", paths)).hasSize(3);
  }
}
