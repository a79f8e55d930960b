package io.kintsugi.node.cluster;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.hazelcast.core.Hazelcast;
import com.hazelcast.core.HazelcastInstance;
import io.kintsugi.common.config.ClusterCertificates;
import io.kintsugi.common.config.ClusterConfig;
import io.kintsugi.core.bus.ClusterRouter;
import io.kintsugi.storage.driver.ServerProcess;
import io.vertx.core.Vertx;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import javax.net.SocketFactory;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Attacks the membership and bus ports of two real members, which are in the middle of a change of
/// the certificate authority.
@Tag("slow")
class ClusterPortsTest {
  private static final InetAddress LOOPBACK = InetAddress.ofLiteral("127.0.0.1");
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final byte[] MEMBER_PROTOCOL = "HZC".getBytes(US_ASCII);

  @TempDir static Path root;
  private static final List<Vertx> MEMBERS = new ArrayList<>();
  private static ClusterConfig first;

  @BeforeAll
  static void start() throws IOException {
    ClusterCertificates.issue(root.resolve("own"), List.of("a"));
    ClusterCertificates.issue(root.resolve("next"), List.of("b"));
    var both =
        Files.readString(root.resolve("own/ca.pem"))
            + Files.readString(root.resolve("next/ca.pem"));
    Files.writeString(root.resolve("own/a/ca.pem"), both);
    Files.writeString(root.resolve("next/b/ca.pem"), both);
    ClusterCertificates.issue(root.resolve("foreign"), List.of("x"));
    int port = ServerProcess.freePort();
    first = config(port, port, "own/a");
    MEMBERS.add(NodeMembership.joinWithoutDatabase(first, "a", "test"));
    MEMBERS.add(NodeMembership.joinWithoutDatabase(joining("next/b"), "b", "test"));
    // A member that cannot join within two seconds starts alone, and merges with the others later.
    await().atMost(TIMEOUT).ignoreExceptions().untilAsserted(() -> assertClusterIsIntact());
  }

  @AfterAll
  static void stop() {
    MEMBERS.forEach(vertx -> vertx.close().await());
    assertThat(Hazelcast.getAllHazelcastInstances()).isEmpty();
  }

  private static ClusterConfig joining(String certificates) throws IOException {
    return config(ServerProcess.freePort(), first.membershipPort(), certificates);
  }

  private static ClusterConfig config(int port, int peerPort, String certificates)
      throws IOException {
    return new ClusterConfig(
        LOOPBACK,
        port,
        ServerProcess.freePort(),
        new ClusterConfig.StaticPeers(List.of("127.0.0.1:" + peerPort)),
        root.resolve(certificates),
        TIMEOUT,
        null,
        null);
  }

  private static List<HazelcastInstance> instances() {
    return List.copyOf(Hazelcast.getAllHazelcastInstances());
  }

  private static void assertClusterIsIntact() {
    assertThat(instances())
        .hasSize(2)
        .allSatisfy(member -> assertThat(member.getCluster().getMembers()).hasSize(2));
    assertThat(ClusterRouter.of(MEMBERS.getFirst()).surveyMembers().await())
        .extracting(member -> member.node())
        .containsExactly("b");
  }

  @Test
  @Timeout(120)
  void memberOfAnotherAuthorityStaysAlone() throws IOException {
    var config = joining("foreign/x");
    var certificates = ClusterCertificates.load(config.certificatesDir());
    var stranger = new HazelcastMembership(config, certificates, "x").getHazelcastInstance();
    try {
      assertThat(stranger.getCluster().getMembers()).hasSize(1);
    } finally {
      stranger.getLifecycleService().terminate();
    }
    assertClusterIsIntact();
  }

  @Test
  @Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
  void memberStartsWithoutWaitingForMachineThatIsSwitchedOff() throws IOException {
    // Once its backlog is full, the port drops connection requests without an answer.
    try (var silent = new ServerSocket(0, 1, LOOPBACK);
        var _ = new Socket(LOOPBACK, silent.getLocalPort());
        var _ = new Socket(LOOPBACK, silent.getLocalPort())) {
      var config = config(ServerProcess.freePort(), silent.getLocalPort(), "own/a");
      var certificates = ClusterCertificates.load(config.certificatesDir());
      var member = new HazelcastMembership(config, certificates, "c").getHazelcastInstance();
      try {
        assertThat(member.getCluster().getMembers()).hasSize(1);
      } finally {
        member.getLifecycleService().terminate();
      }
    }
  }

  @Test
  void membershipPortAnswersOnlyTheClustersCertificates() throws Exception {
    assertThat(greetingFor(context("next/b").getSocketFactory())).isEqualTo(MEMBER_PROTOCOL);
    assertThat(greetingFor(SocketFactory.getDefault())).isEmpty();

    // An attacker can trust the cluster's authority, whose certificate is public.
    var foreign = ClusterCertificates.load(root.resolve("foreign/x"));
    var own = ClusterCertificates.load(root.resolve("own/a"));
    var impostor = new ClusterCertificates(foreign.node(), own.authorityPem());
    assertThat(greetingFor(impostor.toSslContext().getSocketFactory())).isEmpty();
  }

  private static SSLContext context(String certificates) {
    return ClusterCertificates.load(root.resolve(certificates)).toSslContext();
  }

  private static byte[] greetingFor(SocketFactory factory) throws SocketTimeoutException {
    try (var socket = factory.createSocket(LOOPBACK, first.membershipPort())) {
      socket.setSoTimeout((int) TIMEOUT.toMillis());
      socket.getOutputStream().write(Arrays.copyOf(MEMBER_PROTOCOL, 5));
      return socket.getInputStream().readNBytes(MEMBER_PROTOCOL.length);
    } catch (SocketTimeoutException e) {
      throw e;
    } catch (IOException _) {
      return new byte[0];
    }
  }

  @Test
  void messagesLargerThanAllBuffersArriveIntact() {
    var value = new byte[3 << 20];
    new Random(1).nextBytes(value);
    // Whichever member owns the only partition, the value crosses the connection in both
    // directions.
    instances().getFirst().getMap("large").put("key", value);
    assertThat(instances().getLast().getMap("large").get("key")).isEqualTo(value);
  }

  @ParameterizedTest
  @ValueSource(ints = {20_000, 0xFFFF})
  void oversizedRecordClosesTheConnection(int size) throws IOException {
    try (var socket = new Socket(LOOPBACK, first.membershipPort())) {
      var record = new byte[size];
      System.arraycopy(new byte[] {22, 3, 3, (byte) (size >> 8), (byte) size}, 0, record, 0, 5);
      socket.getOutputStream().write(record);
      await().atMost(TIMEOUT).until(() -> isClosed(socket));
    }
  }

  @Test
  void handshakeThatNeverAdvancesIsClosed() throws IOException {
    var userCanceledWarning = new byte[] {21, 3, 3, 0, 2, 1, 90};
    var warnings = ByteBuffer.allocate(200 * userCanceledWarning.length);
    while (warnings.hasRemaining()) {
      warnings.put(userCanceledWarning);
    }
    try (var socket = new Socket(LOOPBACK, first.membershipPort())) {
      socket.getOutputStream().write(warnings.array());
      await().atMost(TIMEOUT).until(() -> isClosed(socket));
    }
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void idleStrangersAreBoundedAndDisplaceNoOtherConnection(boolean bus) throws IOException {
    int port = bus ? first.busPort() : first.membershipPort();
    var attacker = InetAddress.ofLiteral("127.0.0.9");
    var factory = context("next/b").getSocketFactory();
    var flood = new ArrayList<Socket>();
    try (var member = factory.createSocket(LOOPBACK, port, attacker, 0);
        var slowMember = factory.createSocket(LOOPBACK, port)) {
      greet(member, bus);
      for (int i = 0; i < 4 * PendingHandshakes.LIMIT; i++) {
        flood.add(new Socket(LOOPBACK, port, attacker, 0));
      }

      // The newest connection shows that the others were displaced and did not time out.
      await()
          .atMost(TIMEOUT)
          .until(() -> isClosed(flood.get(flood.size() - PendingHandshakes.LIMIT - 1)));
      assertThat(isClosed(flood.getLast())).isFalse();
      greet(slowMember, bus);
      assertThat(isClosed(member)).isFalse();
      assertClusterIsIntact();
    } finally {
      for (var socket : flood) {
        socket.close();
      }
    }
  }

  /// Waits for an answer, which shows that the server has finished the handshake too.
  private static void greet(Socket socket, boolean bus) throws IOException {
    var busPing =
        ByteBuffer.allocate(23).putInt(19).put(new byte[] {2, 1, 0}).putInt(19, 4).array();
    socket.setSoTimeout((int) TIMEOUT.toMillis());
    socket.getOutputStream().write(bus ? busPing : MEMBER_PROTOCOL);
    assertThat(socket.getInputStream().read()).isPositive();
  }

  private static boolean isClosed(Socket socket) {
    try {
      socket.setSoTimeout(20);
      return socket.getInputStream().read(new byte[64]) < 0;
    } catch (SocketTimeoutException _) {
      return false;
    } catch (IOException _) {
      return true;
    }
  }
}
