package io.kintsugi.storage.origin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.CreateOrigin;
import io.kintsugi.core.format.OriginMarker;
import io.vertx.core.Vertx;
import io.vertx.junit5.VertxExtension;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests that a damaged marker is distinguished from a wrong cluster key.
@ExtendWith(VertxExtension.class)
class WrongKeyTest {
  @TempDir Path directory;
  private OriginFixture fixture;

  @BeforeEach
  void setUp(Vertx vertx) throws Exception {
    fixture = new OriginFixture(vertx, directory);
  }

  @Test
  void singleCorruptMarkerDoesNotFailStartup() throws Exception {
    fixture.stop(fixture.origin("disk-1").origin("disk-2").start());
    var marker = fixture.root("disk-2").resolve(OriginMarker.FILE_NAME);
    var text = Files.readString(marker);
    int digit = text.length() - 3;
    var other = text.charAt(digit) == '0' ? "1" : "0";
    Files.writeString(marker, text.substring(0, digit) + other + text.substring(digit + 1));

    fixture.start();

    assertThat(fixture.state("disk-1").marker()).isEqualTo(MarkerState.OURS);
    assertThat(fixture.state("disk-2").marker()).isEqualTo(MarkerState.UNREADABLE);
    assertThat(fixture.state("disk-2").writable()).isFalse();
    Files.writeString(marker, text);
    assertThat(fixture.check("disk-2").marker()).isEqualTo(MarkerState.OURS);
  }

  @Test
  void wrongKeyFailsStartupWithOnlyRuntimeOrigins() throws Exception {
    var running = fixture.start();
    fixture.request(
        OriginRegistryContract.CREATE_ORIGIN,
        new CreateOrigin(
            OriginDefinition.of(
                "late", OriginKind.LOCAL, Map.of("path", fixture.root("late").toString())),
            OriginCredentials.NONE,
            null));
    fixture.stop(running);
    Files.writeString(directory.resolve("cluster.key"), ShardFiles.OTHER_KEY.revealHex() + "\n");

    assertThatThrownBy(() -> fixture.start())
        .hasMessageContaining("key does not verify the marker")
        .hasMessageContaining("late");
  }
}
