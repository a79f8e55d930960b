package io.kintsugi.common.s3client;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;
import static org.awaitility.Awaitility.await;

import io.kintsugi.core.Secret;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.ExternalS3Server;
import io.kintsugi.storage.driver.FakeS3;
import io.kintsugi.storage.driver.FaultyTcpProxy;
import io.kintsugi.storage.driver.FaultyTcpProxy.FaultMode;
import io.kintsugi.storage.driver.s3.S3Driver;
import io.kintsugi.testing.S3SettingsBuilder;
import io.vertx.core.Vertx;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Tests the S3 driver against slow, disconnected and crashing servers (B6, B9). The tests that
/// kill the server run last, which saves a restart.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class S3DriverFaultsIT {
  /// Shorter than the default, but sufficient for a slow machine.
  private static final Duration TIMEOUT = Duration.ofSeconds(3);

  /// The bound for a whole call; below the default timeout.
  private static final Duration MAX_ELAPSED = Duration.ofSeconds(20);

  private static final byte[] CONTENT = content(24_000_000);

  private static final AtomicInteger ROOTS = new AtomicInteger();

  @TempDir private static Path directory;
  private static Vertx vertx;
  private static ExternalS3Server server;

  private String root = "";
  private FaultyTcpProxy proxy;
  private S3Driver driver;

  @BeforeAll
  static void startServer() throws Exception {
    vertx = Vertx.vertx();
    server = ExternalS3Server.startS3Proxy(directory);
  }

  @AfterAll
  static void stopServer() throws Exception {
    server.close();
    FakeS3.await(vertx.close());
  }

  @BeforeEach
  void start() throws Exception {
    root = "p" + ROOTS.incrementAndGet();
    if (!server.isAlive()) {
      server = ExternalS3Server.startS3Proxy(Files.createDirectories(directory.resolve(root)));
    }
    proxy = new FaultyTcpProxy(vertx, server.port());
    // Set up with the default timeout, because a new server is slow.
    driver = new S3Driver(vertx, server.settings(root + "/"));
    driver.createRoot();
    driver.createDirectory("objects");
    write("objects/0a1/x", CONTENT);
    driver.close();
    driver = new S3Driver(vertx, settings());
    driver.identity();
  }

  @AfterEach
  void stop() throws Exception {
    driver.close();
    proxy.close();
  }

  private S3DriverSettings settings() {
    return new S3SettingsBuilder(ExternalS3Server.settings(proxy.endpoint(), root + "/"))
        .withTimeout(TIMEOUT)
        .build();
  }

  private static byte[] content(int length) {
    var bytes = new byte[length];
    new Random(length).nextBytes(bytes);
    return bytes;
  }

  private void write(String name, byte[] content) throws DriverException {
    try (var file = driver.createNew(name, content.length)) {
      file.write(ByteBuffer.wrap(content));
      file.flush();
    }
  }

  private byte[] readAll(String name) throws DriverException {
    try (var file = driver.openRead(name)) {
      var all = ByteBuffer.allocate((int) file.sizeBytes());
      for (int pos = 0; pos < all.capacity(); pos += 256 << 10) {
        file.read(all.slice(pos, Math.min(256 << 10, all.capacity() - pos)), pos);
      }
      return all.array();
    }
  }

  private static DriverError errorWithinLimit(ThrowingCallable action) {
    long startNanos = System.nanoTime();
    var error = catchThrowableOfType(DriverException.class, action).error();
    assertThat(Duration.ofNanos(System.nanoTime() - startNanos)).isLessThan(MAX_ELAPSED);
    return error;
  }

  @ParameterizedTest
  @EnumSource(names = {"TRICKLE", "BLACK_HOLE", "RESET"})
  @Tag("long")
  void networkFaultFailsPromptlyAndRecovers(FaultMode mode) throws Exception {
    var error =
        mode == FaultMode.RESET ? DriverError.Disconnected.class : DriverError.Timeout.class;
    proxy.setMode(mode);
    assertThat(errorWithinLimit(() -> driver.list("objects"))).isInstanceOf(error);
    assertThat(errorWithinLimit(() -> readAll("objects/0a1/x"))).isInstanceOf(error);
    if (mode != FaultMode.TRICKLE) {
      assertThat(errorWithinLimit(() -> write("objects/0a1/y", CONTENT))).isInstanceOf(error);
    }
    proxy.setMode(FaultMode.NONE);
    assertThat(readAll("objects/0a1/x")).isEqualTo(CONTENT);
    write("objects/0a1/z", CONTENT);
    assertThat(driver.sizeOf("objects/0a1/z")).isEqualTo(CONTENT.length);
  }

  @Test
  void toleratesSlowNetwork() throws Exception {
    proxy.setMode(FaultMode.SLOW);
    assertThat(driver.list("objects")).containsExactly("0a1");
    write("objects/0a1/small", content(100_000));
    assertThat(driver.sizeOf("objects/0a1/small")).isEqualTo(100_000);
  }

  @ParameterizedTest
  @EnumSource(names = {"BLACK_HOLE", "RESET"})
  void interruptedResponseIsNotEndOfFile(FaultMode mode) {
    proxy.setModeAfter(mode, 9_000_000);
    assertThat(errorWithinLimit(() -> readAll("objects/0a1/x")))
        .isInstanceOfAny(DriverError.Timeout.class, DriverError.Disconnected.class);
  }

  @Test
  @Order(Integer.MAX_VALUE)
  void serverCrashDuringReadIsNotEndOfFile() throws Exception {
    try (var file = driver.openRead("objects/0a1/x")) {
      var chunk = ByteBuffer.allocate(256 << 10);
      for (int pos = 0; pos < 3 << 20; pos += chunk.capacity()) {
        file.read(chunk.clear(), pos);
      }
      server.kill();
      var error =
          errorWithinLimit(() -> {
            for (int pos = 3 << 20; pos < CONTENT.length; pos += chunk.capacity()) {
              file.read(chunk.clear(), pos);
            }
          });
      assertThat(error).isInstanceOf(DriverError.Disconnected.class);
    }
  }

  @Test
  @Order(Integer.MAX_VALUE)
  void serverCrashDuringWriteLeavesNoObject() throws Exception {
    try (var file = driver.createNew("objects/0a1/never", CONTENT.length)) {
      file.write(ByteBuffer.wrap(CONTENT, 0, CONTENT.length / 2));
      server.kill();
      var error =
          errorWithinLimit(() -> {
            file.write(ByteBuffer.wrap(CONTENT, CONTENT.length / 2, CONTENT.length / 2));
            file.flush();
          });
      assertThat(error).isInstanceOf(DriverError.Disconnected.class);
    }
    assertThat(Files.exists(server.bucketDirectory().resolve(root + "/objects/0a1/never")))
        .isFalse();
  }

  @Test
  void wrongSecretIsRefusedWithoutLeak() {
    var wrong =
        new S3SettingsBuilder(ExternalS3Server.settings(server.endpoint(), root + "/"))
            .withSecretKey(new Secret("NOTTHATKEY"))
            .build();
    var unauthorized = new S3Driver(vertx, wrong);
    try {
      var error = errorWithinLimit(unauthorized::identity);
      assertThat(error).isInstanceOf(DriverError.CredentialRefused.class);
      assertThat(error.describe()).doesNotContain("NOTTHATKEY");
    } finally {
      unauthorized.close();
    }
  }

  @Test
  void missingBucketIsMisconfiguration() {
    var other =
        new S3Driver(
            vertx,
            new S3SettingsBuilder(server.settings(root + "/")).withBucket("nosuchbucket").build());
    try {
      assertThat(errorWithinLimit(other::identity)).isInstanceOf(DriverError.Misconfigured.class);
      assertThat(errorWithinLimit(other::createRoot)).isInstanceOf(DriverError.Misconfigured.class);
    } finally {
      other.close();
    }
  }

  @Test
  void compensatesForClockSkew() throws Exception {
    var clock = Clock.offset(Clock.systemUTC(), Duration.ofHours(-7));
    var skewed = new S3Driver(vertx, server.settings(root + "/"), clock);
    try {
      skewed.identity();
      assertThat(skewed.sizeOf("objects/0a1/x")).isEqualTo(CONTENT.length);
    } finally {
      skewed.close();
    }
  }

  @Test
  void abortedWritesLeaveNoObject() throws Exception {
    for (int size : new int[] {1000, CONTENT.length, -1}) {
      try (var file = driver.createNew("objects/0a1/never", size)) {
        file.write(ByteBuffer.wrap(CONTENT, 0, size == 1000 ? 500 : CONTENT.length - 1));
      }
    }
    assertThat(driver.list("objects/0a1")).containsExactly("x");
  }

  @Test
  void multipartUploadsRoundTrip() throws Exception {
    var inParts =
        new S3Driver(
            vertx,
            new S3SettingsBuilder(server.settings(root + "/")).withParts(5 << 20, 5 << 20).build());
    var signed =
        new S3Driver(
            vertx,
            new S3SettingsBuilder(server.settings(root + "/"))
                .withPayloads(S3DriverSettings.PayloadSigning.SIGNED)
                .build());
    try {
      for (var variant : new S3Driver[] {inParts, signed}) {
        for (int declaredSize : new int[] {CONTENT.length, -1}) {
          var name = "objects/0a1/" + System.identityHashCode(variant) + "." + declaredSize;
          try (var file = variant.createNew(name, declaredSize)) {
            file.write(ByteBuffer.wrap(CONTENT));
            file.flush();
          }
          assertThat(readAll(name)).isEqualTo(CONTENT);
        }
      }
    } finally {
      inParts.close();
      signed.close();
    }
  }

  @Test
  void closeReleasesAllConnections() throws Exception {
    var file = driver.openRead("objects/0a1/x");
    file.read(ByteBuffer.allocate(1000), 0);
    file.read(ByteBuffer.allocate(1000), 1000);
    driver.close();
    await().untilAsserted(() -> assertThat(proxy.connections()).isZero());
  }
}
