package io.kintsugi.common.config;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.config.OidcConfigParser.OidcTable;
import io.kintsugi.contract.access.OidcSettings;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class OidcConfigParserTest {
  private static final OidcTable NO_TABLE = TomlConfig.orEmpty(null, OidcTable.class);

  private static @Nullable OidcSettings resolve(String issuer, String... more) {
    var env = new HashMap<>(Map.of("KINTSUGI_OIDC_ISSUER", issuer, "KINTSUGI_OIDC_CLIENT_ID", "c"));
    for (int i = 0; i < more.length; i += 2) {
      env.put("KINTSUGI_OIDC_" + more[i], more[i + 1]);
    }
    return OidcConfigParser.resolve(env, NO_TABLE);
  }

  @Test
  void needsBothTheIssuerAndTheClientOrNeither() {
    assertThat(OidcConfigParser.resolve(Map.of(), NO_TABLE)).isNull();
    assertThatThrownBy(() -> resolve("")).hasMessageContaining("needs issuer");
  }

  @Test
  void acceptsTheDiscoveryUrlAndAlwaysAsksForOpenid() {
    var url = "https://id.example/realm/.well-known/openid-configuration";
    var settings = requireNonNull(resolve(url, "SCOPES", "groups, email", "CLIENT_SECRET", "hush"));

    assertThat(settings.issuer()).isEqualTo("https://id.example/realm");
    assertThat(settings.scopes()).containsExactly("openid", "groups", "email");
    assertThat(settings.clientSecret()).isEqualTo("hush");
    assertThat(settings.toString()).doesNotContain("hush");
  }

  @Test
  void plainHttpBeyondLoopbackMustBeAllowed() {
    assertThat(resolve("http://127.0.0.1:8080/realm")).isNotNull();
    assertThat(resolve("http://keycloak:8080", "ALLOW_PLAIN_HTTP", "on")).isNotNull();
    for (var issuer : List.of("http://keycloak:8080", "http://127.0.0.1.example", "id.example")) {
      assertThatThrownBy(() -> resolve(issuer)).hasMessageContaining("https");
    }
  }

  @Test
  void variableMapsClaimValuesToGroups() {
    assertThat(requireNonNull(resolve("https://id", "GROUPS", "/Storage Team=a, cn=b=c")).groups())
        .isEqualTo(Map.of("/Storage Team", "a", "cn=b", "c"));
    assertThatThrownBy(() -> resolve("https://id", "GROUPS", "a")).hasMessageContaining("=GROUP");
  }
}
