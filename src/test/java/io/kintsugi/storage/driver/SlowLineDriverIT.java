package io.kintsugi.storage.driver;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.Secret;
import io.kintsugi.storage.driver.s3.S3Driver;
import io.kintsugi.storage.driver.sftp.SftpDriver;
import io.kintsugi.storage.driver.sftp.SftpSettings;
import io.kintsugi.storage.driver.smb.SmbDriver;
import io.kintsugi.storage.driver.smb.SmbSettings;
import io.kintsugi.storage.driver.support.ConnectionPoolSettings;
import io.kintsugi.testing.S3SettingsBuilder;
import io.vertx.core.Vertx;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Transfers that take longer than the timeout, and requests that queue behind them, succeed.
@Tag("long")
class SlowLineDriverIT {
  private static final Duration TIMEOUT = Duration.ofSeconds(3);
  private static final Duration DELAY = Duration.ofMillis(10);
  private static final int BYTES_PER_SECOND = 400_000;
  private static final int FILE_BYTES = 2_000_000;
  private static final ConnectionPoolSettings ONE_CONNECTION =
      new ConnectionPoolSettings(1, TIMEOUT, Duration.ofMinutes(5), Duration.ofHours(1));

  @TempDir private Path temp;

  @Test
  void s3() throws Exception {
    var vertx = Vertx.vertx();
    try (var server = ExternalS3Server.startMinio(temp);
        var line = new SlowLineProxy(server.port(), BYTES_PER_SECOND, DELAY);
        var driver =
            new S3Driver(
                vertx,
                new S3SettingsBuilder(
                        ExternalS3Server.settings(
                            URI.create("http://127.0.0.1:" + line.port()), "root/"))
                    .withTimeout(TIMEOUT)
                    .build())) {
      assertTransfers(new S3Driver(vertx, server.settings("root/")), driver, line);
    } finally {
      vertx.close().await();
    }
  }

  @Test
  void sftp() throws Exception {
    try (var server = SshServer.start(temp);
        var line = new SlowLineProxy(server.port(), BYTES_PER_SECOND, DELAY)) {
      var knownHosts =
          Files.readString(server.file("known_hosts"))
              .replace("]:" + server.port(), "]:" + line.port());
      var settings =
          new SftpSettings(
              "127.0.0.1",
              line.port(),
              SshServer.USER,
              server.data() + "/root",
              null,
              server.file("user"),
              null,
              Files.writeString(temp.resolve("line_hosts"), knownHosts),
              ONE_CONNECTION,
              null,
              null);
      try (var driver = new SftpDriver(settings)) {
        assertTransfers(new SftpDriver(server.settings("root")), driver, line);
      }
    }
  }

  @Test
  void smb() throws Exception {
    try (var server = SambaServer.start(temp);
        var line = new SlowLineProxy(server.port(), BYTES_PER_SECOND, DELAY);
        var driver =
            new SmbDriver(
                new SmbSettings(
                    "127.0.0.1",
                    line.port(),
                    "data",
                    "root",
                    SshServer.USER,
                    null,
                    new Secret(SambaServer.PASSWORD),
                    false,
                    ONE_CONNECTION))) {
      assertTransfers(new SmbDriver(server.settings("root")), driver, line);
    }
  }

  /// @param direct prepares the files with the default timeout, because a new server is slow
  private static void assertTransfers(
      StorageDriver direct, StorageDriver driver, SlowLineProxy line) throws Exception {
    var content = new byte[FILE_BYTES];
    new Random(1).nextBytes(content);
    try (direct) {
      direct.createRoot();
      direct.createSmall("small", new byte[10]);
    }

    try (var file = driver.createNew("large", FILE_BYTES)) {
      file.write(ByteBuffer.wrap(content));
      assertThat(driver.sizeOf("small")).isEqualTo(10);
      file.flush();
    }

    assertThat(driver.sizeOf("large")).isEqualTo(FILE_BYTES);
    assertThat(line.sentBytes()).isLessThan(FILE_BYTES * 11L / 10);
    if (Boolean.getBoolean("kintsugi.long")) {
      assertThat(driver.readSmall("large", FILE_BYTES)).isEqualTo(content);
    }
  }
}
