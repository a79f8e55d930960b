package io.kintsugi.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.config.StartupException;
import java.net.UnknownHostException;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;

/// Tests which names and addresses a starting node waits for.
class StartupPrerequisitesTest {
  @Test
  void waitsForAHostNameButNotForAnInvalidSetting() {
    var attempts = new AtomicInteger();
    int resolvedAt =
        StartupPrerequisites.resolveConfig(() -> {
          if (attempts.incrementAndGet() == 1) {
            throw new StartupException("Cannot resolve", new UnknownHostException());
          }
          return attempts.get();
        });
    assertThat(resolvedAt).isEqualTo(2);
    assertThatThrownBy(() ->
            StartupPrerequisites.resolveConfig(() -> {
              throw new StartupException("invalid");
            }))
        .hasMessage("invalid");
  }

  @Test
  void waitsForAMissingAddressButForAnIpv6OneOnlyAtFirst() {
    assertThat(StartupPrerequisites.findMissingAddress(List.of("127.0.0.1", "::1"), true)).isNull();
    assertThat(StartupPrerequisites.findMissingAddress(List.of("127.0.0.1", "203.0.113.7"), false))
        .startsWith("Cannot listen on 203.0.113.7");
    var withIpv6 = List.of("127.0.0.1", "2001:db8::7");
    assertThat(StartupPrerequisites.findMissingAddress(withIpv6, true)).isNotNull();
    assertThat(StartupPrerequisites.findMissingAddress(withIpv6, false)).isNull();
  }
}
