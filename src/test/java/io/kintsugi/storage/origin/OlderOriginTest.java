package io.kintsugi.storage.origin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.CreateOrigin;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.testing.OlderStore;
import io.vertx.core.Vertx;
import io.vertx.junit5.VertxExtension;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests that an origin of a development build is refused and left unchanged.
@ExtendWith(VertxExtension.class)
class OlderOriginTest {
  private static final String IMPORT = "kintsugi import";

  @TempDir Path directory;
  private OriginFixture fixture;

  enum Remains {
    EVERYTHING,
    TRUNCATED_MARKER,
    EMPTY_MARKER,
    ONLY_JOURNAL,
    ONLY_SHARDS
  }

  @BeforeEach
  void setUp(Vertx vertx) throws Exception {
    fixture = new OriginFixture(vertx, directory);
  }

  @Test
  void storeOfOlderOriginsDoesNotStart() throws Exception {
    var old = OlderStore.writeOrigin(fixture.root("old"));
    var before = OlderStore.fingerprint(old);
    assertThatThrownBy(() -> fixture.origin("old").start()).hasMessageContaining(IMPORT);
    assertThat(OlderStore.fingerprint(old)).isEqualTo(before);
  }

  @ParameterizedTest
  @CsvSource({
    "EVERYTHING,       OTHER_FORMAT, kintsugi import",
    "TRUNCATED_MARKER, OTHER_FORMAT, kintsugi import",
    "EMPTY_MARKER,     UNREADABLE,   marker cannot be read",
    "ONLY_JOURNAL,     FOREIGN,      kintsugi import",
    "ONLY_SHARDS,      FOREIGN,      kintsugi import"
  })
  void isNeitherAddedNorTakenAsReplacement(Remains remains, MarkerState state, String reason)
      throws Exception {
    var running = fixture.origin("disk-1").origin("disk-2").start();
    var old = writeOrigin(fixture.root("old"), remains);
    var before = OlderStore.fingerprint(old);

    var definition = OriginDefinition.of("old", OriginKind.LOCAL, Map.of("path", old.toString()));
    var create = new CreateOrigin(definition, OriginCredentials.NONE, null);
    assertThatThrownBy(() -> fixture.request(OriginRegistryContract.CREATE_ORIGIN, create))
        .hasMessageContaining(reason);

    var known = fixture.root("disk-1");
    Files.move(known, directory.resolve("pulled"));
    Files.move(old, known);
    assertThat(fixture.check("disk-1").marker()).isEqualTo(state);
    assertThatThrownBy(() -> fixture.replace("disk-1")).hasMessageContaining(reason);

    fixture.stop(running);
    fixture.start();
    assertThat(fixture.state("disk-1").reason()).contains(reason);
    assertThat(fixture.state("disk-1").writable()).isFalse();
    assertThat(OlderStore.fingerprint(known)).isEqualTo(before);
  }

  @Test
  void reloadIsRefused() throws Exception {
    fixture.origin("disk-1").start();
    var old = OlderStore.writeOrigin(fixture.root("old"));
    var before = OlderStore.fingerprint(old);
    assertThatThrownBy(() -> fixture.origin("old").reload()).hasMessageContaining(IMPORT);
    assertThat(OlderStore.fingerprint(old)).isEqualTo(before);
  }

  private static Path writeOrigin(Path root, Remains remains) throws Exception {
    var marker = OlderStore.writeOrigin(root).resolve(OriginMarker.FILE_NAME);
    switch (remains) {
      case EVERYTHING -> {}
      case TRUNCATED_MARKER -> Files.writeString(marker, OlderStore.MARKER.substring(0, 40));
      case EMPTY_MARKER -> Files.writeString(marker, "");
      case ONLY_JOURNAL -> {
        Files.delete(marker);
        Files.delete(root.resolve("objects/abc/shard"));
      }
      case ONLY_SHARDS -> {
        Files.delete(marker);
        Files.delete(root.resolve(JournalFileName.MEMBERSHIP_PATH));
      }
    }
    return root;
  }
}
