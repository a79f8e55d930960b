package io.kintsugi.storage.driver.smb;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.core.Secret;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.SambaServer;
import io.kintsugi.storage.driver.SshServer;
import io.kintsugi.storage.driver.support.ConnectionPoolSettings;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests the SMB driver against Samba behind a proxy that alters the responses.
class HostileSmbServerIT {
  private static final int NEGOTIATE = 0;
  private static final int SESSION_SETUP = 1;
  private static final int READ = 8;
  private static final int QUERY_DIRECTORY = 14;
  private static final int QUERY_INFO = 16;
  private static final int BODY = 64;
  private static final int HUGE = Integer.MAX_VALUE - 1;

  @TempDir static Path directory;
  private static SambaServer plainServer;
  private static SambaServer encryptingServer;
  private volatile SambaServer server;

  private ServerSocket proxy;
  private volatile Consumer<ByteBuffer> tamper = _ -> {};

  @BeforeAll
  static void startSamba() throws Exception {
    plainServer = SambaServer.start(directory.resolve("plain"), "server smb encrypt = off");
    encryptingServer = SambaServer.start(directory.resolve("encrypting"));
    Files.writeString(plainServer.data().resolve("x"), "true");
    Files.writeString(encryptingServer.data().resolve("x"), "true");
  }

  @AfterAll
  static void stopSamba() {
    plainServer.close();
    encryptingServer.close();
  }

  @BeforeEach
  void startProxy() throws IOException {
    server = plainServer;
    proxy = new ServerSocket(0, 0, InetAddress.getLoopbackAddress());
    Thread.startVirtualThread(() -> {
      try {
        while (true) {
          var client = proxy.accept();
          var samba = new Socket(InetAddress.getLoopbackAddress(), server.port());
          Thread.startVirtualThread(() -> relay(client, samba, _ -> {}));
          Thread.startVirtualThread(() -> relay(samba, client, packet -> tamper.accept(packet)));
        }
      } catch (IOException _) {
        // The test has ended.
      }
    });
  }

  @AfterEach
  void stopProxy() throws IOException {
    proxy.close();
  }

  private static void relay(Socket from, Socket to, Consumer<ByteBuffer> change) {
    try (from;
        to) {
      var in = new DataInputStream(from.getInputStream());
      while (true) {
        var packet = in.readNBytes(in.readInt());
        change.accept(ByteBuffer.wrap(packet).order(ByteOrder.LITTLE_ENDIAN));
        to.getOutputStream()
            .write(
                ByteBuffer.allocate(4 + packet.length).putInt(packet.length).put(packet).array());
      }
    } catch (IOException _) {
      // One side has closed the connection.
    }
  }

  private SmbDriver driver(boolean encrypt) {
    server = encrypt ? encryptingServer : plainServer;
    return new SmbDriver(
        new SmbSettings(
            "127.0.0.1",
            proxy.getLocalPort(),
            "data",
            "",
            SshServer.USER,
            null,
            new Secret(SambaServer.PASSWORD),
            /* requireEncryption= */ false,
            ConnectionPoolSettings.DEFAULT.withTimeout(Duration.ofSeconds(15))));
  }

  /// Changes the successful responses to a command, and removes their signatures.
  private void alter(int command, Consumer<ByteBuffer> change) {
    tamper =
        packet -> {
          if (packet.getShort(12) == command && packet.getInt(8) == 0) {
            packet.putInt(16, packet.getInt(16) & ~8);
            change.accept(packet);
          }
        };
  }

  private static void assertFails(ThrowingCallable call, String reason) {
    assertThatThrownBy(call).isInstanceOf(DriverException.class).hasMessageContaining(reason);
  }

  @Test
  void trafficIsEncryptedWheneverTheServerCan() throws Exception {
    for (boolean serverEncrypts : new boolean[] {true, false}) {
      var seen = new CopyOnWriteArrayList<String>();
      tamper = packet -> seen.add(StandardCharsets.ISO_8859_1.decode(packet).toString());
      try (var driver = driver(serverEncrypts)) {
        assertThat(driver.readSmall("x", 4)).asString().isEqualTo("true");
        assertThat(seen.stream().noneMatch(packet -> packet.endsWith("true")))
            .isEqualTo(serverEncrypts);
        assertThat(driver.limitations().isEmpty()).isEqualTo(serverEncrypts);
      }
    }
  }

  @Test
  void rejectsUnsignedResponse() throws Exception {
    try (var driver = driver(false)) {
      alter(READ, packet -> packet.put(packet.limit() - 1, (byte) '!'));
      assertFails(() -> driver.readSmall("x", 4), "not signed");
      // SMBJ does not verify the signature of a response without a session.
      alter(READ, packet -> packet.putInt(16, packet.getInt(16) | 8).putLong(40, 0));
      assertFails(() -> driver.readSmall("x", 4), "not signed");
      tamper = _ -> {};
      assertThat(driver.readSmall("x", 4)).asString().isEqualTo("true");
    }
  }

  @Test
  void rejectsDowngradeToGuestOrAnonymous() {
    for (short flag : new short[] {1, 2}) {
      alter(SESSION_SETUP, packet -> packet.putShort(BODY + 2, flag));
      try (var driver = driver(false)) {
        assertFails(driver::identity, "guest access");
      }
    }
  }

  @Test
  void rejectsHugeLengthInSecurityToken() {
    alter(
        NEGOTIATE,
        packet ->
            packet.put(packet.getShort(BODY + 56) + 1, new byte[] {(byte) 0x84, 0x7f, -1, -1, -2}));
    try (var driver = driver(false)) {
      assertFails(driver::identity, "exceeds");
    }
  }

  @Test
  void rejectsHugeDataLength() {
    alter(READ, packet -> packet.putInt(BODY + 4, HUGE));
    try (var driver = driver(false)) {
      assertFails(() -> driver.readSmall("x", 4), "exceeds");
    }
  }

  @Test
  void rejectsHugeNameLength() {
    try (var driver = driver(false)) {
      alter(QUERY_DIRECTORY, packet -> packet.putInt(packet.getShort(BODY + 2) + 60, HUGE));
      assertFails(() -> driver.list(""), "exceeds");
      alter(QUERY_INFO, packet -> packet.putInt(packet.getShort(BODY + 2) + 96, HUGE));
      assertFails(() -> driver.stat("x"), "exceeds");
    }
  }

  @Test
  void rejectsAccessControlEntryWithoutSize() throws Exception {
    try (var driver = driver(false)) {
      assertThat(driver.readAttributes("x")).isNotNull();
      alter(
          QUERY_INFO,
          packet -> {
            int descriptor = packet.getShort(BODY + 2);
            packet.putShort(descriptor + packet.getInt(descriptor + 16) + 10, (short) 0);
          });
      assertFails(() -> driver.readAttributes("x"), "exceeds");
    }
  }

  @Test
  void rejectsHugeLengthOfEncryptedMessage() throws Exception {
    try (var driver = driver(true)) {
      assertThat(driver.readSmall("x", 4)).asString().isEqualTo("true");
      tamper =
          packet -> {
            if (packet.get(0) == (byte) 0xFD) {
              packet.putInt(36, HUGE);
            }
          };
      assertFails(() -> driver.stat("x"), "exceeds");
    }
  }
}
