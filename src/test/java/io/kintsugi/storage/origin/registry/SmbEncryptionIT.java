package io.kintsugi.storage.origin.registry;

import static java.nio.file.StandardOpenOption.APPEND;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.CreateOrigin;
import io.kintsugi.contract.origin.OriginRole;
import io.kintsugi.storage.driver.SambaServer;
import io.kintsugi.storage.driver.SshServer;
import io.kintsugi.storage.origin.OriginFixture;
import io.vertx.core.Vertx;
import io.vertx.junit5.VertxExtension;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests that an SMB origin keeps the encryption that it had when it was added.
@ExtendWith(VertxExtension.class)
class SmbEncryptionIT {
  @TempDir Path directory;

  @Test
  void offerOfEncryptionIsRemembered(Vertx vertx) throws Exception {
    try (var server = SambaServer.start(Files.createDirectory(directory.resolve("server")))) {
      var fixture = new OriginFixture(vertx, directory).origin("disk-1");
      fixture.start();
      assertThat(add(fixture, server, "nas", Map.of())).containsEntry("encrypt", "true");
      assertThat(add(fixture, server, "optional", Map.of("encrypt", "false")))
          .containsEntry("encrypt", "false");

      server.kill();
      Files.writeString(server.file("smb.conf"), "\n[global]\nserver smb encrypt = off\n", APPEND);
      server.restart();
      await()
          .untilAsserted(
              () -> assertThat(fixture.check("nas").reason()).contains("not offer encryption"));
      assertThat(add(fixture, server, "plain", Map.of())).doesNotContainKey("encrypt");
    }
  }

  /// Adds a file origin and returns its stored settings.
  private static Map<String, String> add(
      OriginFixture fixture, SambaServer server, String id, Map<String, String> extraSettings)
      throws Exception {
    Files.createDirectory(server.data().resolve(id));
    var settings = new HashMap<>(extraSettings);
    settings.putAll(Map.of("host", "127.0.0.1", "port", String.valueOf(server.port())));
    settings.putAll(Map.of("share", "data", "user", SshServer.USER, "path", id));
    var definition =
        OriginDefinition.of(id, OriginKind.SMB, settings).toBuilder()
            .role(OriginRole.FILES)
            .build();
    var credentials = new OriginCredentials(Map.of("password", SambaServer.PASSWORD));
    return fixture
        .request(
            OriginRegistryContract.CREATE_ORIGIN, new CreateOrigin(definition, credentials, null))
        .definition()
        .settings();
  }
}
