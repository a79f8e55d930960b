package io.kintsugi.storage.origin.registry;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.storage.driver.SambaServer;
import io.kintsugi.storage.driver.SshServer;
import io.kintsugi.storage.origin.OriginFixture;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import io.vertx.junit5.VertxExtension;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests rotation of credential files on a running node (B9).
@ExtendWith(VertxExtension.class)
@Tag("long")
class CredentialReloaderIT {
  @TempDir Path directory;

  @Test
  @DisplayName("B9: a changed password file takes effect without a restart")
  void changedPasswordFileIsReloaded(Vertx vertx) throws Exception {
    var old = Files.writeString(directory.resolve("old"), "outdated password");
    var none = directory.resolve("none");
    try (var server = SambaServer.start(Files.createDirectory(directory.resolve("server")))) {
      var fixture = new OriginFixture(vertx, directory);
      for (var file : new Path[] {old, none}) {
        var id = file.getFileName().toString();
        var settings =
            new JsonObject()
                .put("host", "127.0.0.1")
                .put("port", server.port())
                .put("share", "data")
                .put("user", SshServer.USER)
                .put("password_file", file.toString());
        fixture.origin(id, "kind", "smb", "path", id, "settings", settings);
      }
      fixture.start();
      assertThat(fixture.state("old").flags()).contains(OriginState.CREDENTIAL_REFUSED);
      assertThat(fixture.state("none").reason()).contains("cannot be read");
      Files.writeString(old, SambaServer.PASSWORD);
      Files.writeString(none, SambaServer.PASSWORD);
      for (var id : new String[] {"old", "none"}) {
        await()
            .untilAsserted(
                () -> assertThat(fixture.state(id).marker()).isEqualTo(MarkerState.OURS));
        assertThat(fixture.state(id).writable()).isTrue();
      }
    }
  }
}
