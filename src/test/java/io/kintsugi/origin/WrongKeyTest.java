package io.kintsugi.origin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.CreateOrigin;
import io.kintsugi.format.OriginMarker;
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
  private House house;

  @BeforeEach
  void build(Vertx vertx) throws Exception {
    house = new House(vertx, directory);
  }

  @Test
  void oneDigitThatRottedInOneMarkerKeepsNoNodeFromStarting() throws Exception {
    house.stop(house.origin("disk-1").origin("disk-2").start());
    var marker = house.root("disk-2").resolve(OriginMarker.FILE_NAME);
    var text = Files.readString(marker);
    int digit = text.length() - 3;
    var other = text.charAt(digit) == '0' ? "1" : "0";
    Files.writeString(marker, text.substring(0, digit) + other + text.substring(digit + 1));

    house.start();

    assertThat(house.state("disk-1").marker()).isEqualTo("ours");
    assertThat(house.state("disk-2").marker()).isEqualTo("unreadable");
    assertThat(house.state("disk-2").writable()).isFalse();
    Files.writeString(marker, text);
    assertThat(house.check("disk-2").marker()).isEqualTo("ours");
  }

  @Test
  void theWrongKeyStopsTheStartAlsoWhereNoOriginStandsInTheConfiguration() throws Exception {
    var running = house.start();
    house.ask(
        OriginRegistryContract.CREATE_ORIGIN,
        new CreateOrigin(
            OriginDefinition.of("late", "local", Map.of("path", house.root("late").toString())),
            OriginCredentials.NONE));
    house.stop(running);
    Files.writeString(directory.resolve("cluster.key"), ShardFiles.OTHER_KEY.revealHex() + "\n");

    assertThatThrownBy(() -> house.start())
        .hasMessageContaining("key does not verify the marker")
        .hasMessageContaining("late");
  }
}
