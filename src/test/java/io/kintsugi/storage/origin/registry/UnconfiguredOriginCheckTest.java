package io.kintsugi.storage.origin.registry;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.storage.origin.OriginFixture;
import io.vertx.core.Vertx;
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
  private OriginFixture fixture;

  @BeforeEach
  void setUp(Vertx vertx) throws Exception {
    fixture = new OriginFixture(vertx, directory);
    fixture.stop(fixture.origin("attic").origin("cellar").start());
    fixture.withoutOrigins();
  }

  @Test
  void startupFailsWhenAllOriginsAreUnconfigured() throws Exception {
    fixture.catalogEmpty = false;
    fixture.origin("disk-1");
    assertThatThrownBy(() -> fixture.start())
        .hasMessageContaining("attic, cellar")
        .hasMessageContaining("configuration");
    assertThat(fixture.root("disk-1")).doesNotExist();
  }

  @Test
  void startupSucceedsWhileARebuildHasYetToRestoreTheDefinitions() throws Exception {
    fixture.catalogEmpty = false;
    fixture.catalogFenceReason = FenceCode.REBUILDING.label();
    assertThatCode(() -> fixture.start()).doesNotThrowAnyException();
  }

  @Test
  void startupSucceedsWithOneKnownOriginOrEmptyCatalog() throws Exception {
    fixture.catalogEmpty = false;
    fixture.stop(fixture.origin("cellar").origin("disk-1").start());
    assertThat(fixture.root("disk-1")).exists();
    fixture.catalogEmpty = true;
    fixture.withoutOrigins().origin("disk-2").start();
    assertThat(fixture.root("disk-2")).exists();
  }
}
