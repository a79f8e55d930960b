package io.kintsugi.storage.driver;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.core.Secret;
import io.kintsugi.storage.driver.sftp.SftpDriver;
import io.kintsugi.storage.driver.sftp.SftpSettings;
import io.kintsugi.storage.driver.support.ConnectionPoolSettings;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyPairGenerator;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.sshd.common.config.keys.PublicKeyEntry;
import org.apache.sshd.common.file.virtualfs.VirtualFileSystemFactory;
import org.apache.sshd.common.keyprovider.KeyPairProvider;
import org.apache.sshd.core.CoreModuleProperties;
import org.apache.sshd.server.SshServer;
import org.apache.sshd.server.auth.keyboard.UserAuthKeyboardInteractiveFactory;
import org.apache.sshd.server.auth.password.UserAuthPasswordFactory;
import org.apache.sshd.sftp.SftpModuleProperties;
import org.apache.sshd.sftp.server.SftpSubsystemFactory;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests a server with password authentication and without OpenSSH extensions.
class SftpMinimalServerTest {
  private static final String PASSWORD = "correct horse battery staple";

  @TempDir Path directory;

  private final SshServer server = SshServer.setUpDefaultServer();

  @BeforeEach
  void start() throws Exception {
    var generator = KeyPairGenerator.getInstance("EC");
    generator.initialize(256);
    var key = generator.generateKeyPair();
    server.setHost("127.0.0.1");
    server.setPort(0);
    server.setKeyPairProvider(KeyPairProvider.wrap(key));
    server.setUserAuthFactories(List.of(UserAuthPasswordFactory.INSTANCE));
    server.setPasswordAuthenticator((_, password, _) -> password.equals(PASSWORD));
    server.setSubsystemFactories(List.of(new SftpSubsystemFactory()));
    SftpModuleProperties.OPENSSH_EXTENSIONS.set(server, "");
    SftpModuleProperties.CLIENT_EXTENSIONS.set(server, "");
    server.setFileSystemFactory(
        new VirtualFileSystemFactory(Files.createDirectory(directory.resolve("data"))));
    server.start();
    Files.writeString(
        directory.resolve("known_hosts"),
        "[127.0.0.1]:%d %s%n"
            .formatted(server.getPort(), PublicKeyEntry.toString(key.getPublic())));
  }

  @AfterEach
  void stop() throws Exception {
    server.stop(true);
  }

  private SftpDriver driver(String password) {
    return new SftpDriver(
        new SftpSettings(
            "127.0.0.1",
            server.getPort(),
            "user",
            "/root",
            new Secret(password),
            null,
            null,
            directory.resolve("known_hosts"),
            ConnectionPoolSettings.DEFAULT,
            null,
            null));
  }

  @Test
  void answersKeyboardInteractivePromptInAnyLanguage() throws Exception {
    server.setUserAuthFactories(List.of(UserAuthKeyboardInteractiveFactory.INSTANCE));
    CoreModuleProperties.KB_SERVER_INTERACTIVE_PROMPT.set(server, "Passwort: ");
    try (var driver = driver(PASSWORD)) {
      driver.createRoot();
      assertThat(driver.list("")).isEmpty();
    }
  }

  @Test
  void acceptsOnlyCorrectPassword() throws Exception {
    try (var driver = driver(PASSWORD)) {
      driver.createRoot();
      driver.createSmall("x", new byte[] {1, 2, 3});
      assertThat(driver.readSmall("x", 10)).containsExactly(1, 2, 3);
    }
    try (var refused = driver("pa55word")) {
      assertThatThrownBy(refused::identity)
          .isInstanceOfSatisfying(
              DriverException.class,
              e -> {
                assertThat(e.error()).isInstanceOf(DriverError.CredentialRefused.class);
                assertThat(StackTraces.render(e)).doesNotContain("pa55word");
              });
    }
  }

  @Test
  void wrongPasswordIsSentOnce() {
    var attempts = new AtomicInteger();
    server.setUserAuthFactories(
        List.of(UserAuthPasswordFactory.INSTANCE, UserAuthKeyboardInteractiveFactory.INSTANCE));
    server.setPasswordAuthenticator((_, _, _) -> attempts.incrementAndGet() < 0);
    try (var refused = driver("pa55word")) {
      for (int i = 0; i < 3; i++) {
        assertThatThrownBy(refused::identity).hasMessageContaining("login refused");
      }
    }
    assertThat(attempts).hasValue(1);
  }

  @Test
  void reportsMissingExtensions() throws Exception {
    try (var driver = driver(PASSWORD)) {
      driver.createRoot();
      assertThat(driver.limitations())
          .containsExactly(
              "SFTP cannot flush directories",
              "the server does not offer statvfs@openssh.com: capacity is unknown");
      assertThat(driver.space()).isEqualTo(StorageDriver.Space.UNKNOWN);
      replace(driver, "x", "first");
      replace(driver, "x", "second");
      assertThat(driver.readSmall("x", 10)).isEqualTo("second".getBytes(UTF_8));
      assertThat(driver.list("")).containsExactly("x");
    }
  }

  private static void replace(StorageDriver driver, String name, String text)
      throws DriverException {
    try (var file = driver.createReplacing(name, text.length())) {
      file.write(ByteBuffer.wrap(text.getBytes(UTF_8)));
      file.publish();
    }
  }

  @Test
  void opensConnectionPerConcurrentFile() throws Exception {
    var open = new CountDownLatch(2);
    try (var driver = driver(PASSWORD)) {
      driver.createRoot();
      driver.createSmall("x", new byte[] {1});
      assertThat(driver.connectionCount()).isEqualTo(1);
      try (var first = driver.openRead("x");
          var second = driver.openRead("x")) {
        assertThat(first.sizeBytes()).isEqualTo(second.sizeBytes());
        assertThat(driver.connectionCount()).isEqualTo(2);
        for (var session : server.getActiveSessions()) {
          session.addCloseFutureListener(_ -> open.countDown());
        }
      }
    }
    // The server notices the disconnects asynchronously.
    assertThat(open.await(10, TimeUnit.SECONDS)).as("both are closed").isTrue();
  }
}
