package io.kintsugi.storage.origin.registry;

import static org.assertj.core.api.Assertions.assertThat;

import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class ServerAddressesTest {
  private final List<Promise<List<String>>> lookups = new ArrayList<>();
  private long nanos;
  private int changes;
  private final ServerAddresses servers =
      new ServerAddresses(_ -> Future.future(lookups::add), () -> nanos, () -> changes++);

  private String completeLater() {
    nanos += Duration.ofHours(1).toNanos();
    return servers.complete("server nas", null);
  }

  @Test
  void nameKeepsItsAddressesUntilItResolvesToOthers() {
    assertThat(completeLater()).isEqualTo("server nas");
    completeLater();
    assertThat(lookups).as("a lookup that hangs is not repeated").hasSize(1);

    lookups.getLast().complete(List.of("server 10.0.0.1"));
    assertThat(completeLater()).isEqualTo("server nas, server 10.0.0.1");
    lookups.getLast().complete(List.of());
    assertThat(completeLater()).isEqualTo("server nas, server 10.0.0.1");
    lookups.getLast().complete(List.of("server 10.0.0.2"));
    assertThat(completeLater()).isEqualTo("server nas, server 10.0.0.2");
    assertThat(changes).isEqualTo(2);
  }

  @Test
  void storedAddressesCountOnlyForTheSameName() {
    var stored = "server nas, server 10.0.0.1";
    assertThat(servers.complete("server nas", stored)).isEqualTo(stored);
    assertThat(servers.complete("server box", stored)).isEqualTo("server box");
  }
}
