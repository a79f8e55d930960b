package io.kintsugi.origin.registry;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.origin.House;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonArray;
import io.vertx.junit5.VertxExtension;
import java.nio.file.Path;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests startup with a configuration that omits the origins holding the data.
@ExtendWith(VertxExtension.class)
class UnconfiguredOriginCheckTest {
  @TempDir Path directory;
  private House house;

  @BeforeEach
  void build(Vertx vertx) throws Exception {
    house = new House(vertx, directory);
    house.stop(house.origin("attic").origin("cellar").start());
    house.with("origins", new JsonArray());
  }

  @Test
  void nothingIsWrittenElsewhereInThePlaceOfAllOfThem() throws Exception {
    house.catalogEmpty = false;
    house.origin("disk-1");
    assertThatThrownBy(() -> house.start())
        .hasMessageContaining("attic, cellar")
        .hasMessageContaining("configuration");
    assertThat(house.root("disk-1")).doesNotExist();
  }

  @Test
  void oneOfThemIsEnoughAndSoIsACatalogWithoutObjects() throws Exception {
    house.catalogEmpty = false;
    house.stop(house.origin("cellar").origin("disk-1").start());
    assertThat(house.root("disk-1")).exists();
    house.catalogEmpty = true;
    house.with("origins", new JsonArray()).origin("disk-2").start();
    assertThat(house.root("disk-2")).exists();
  }
}
