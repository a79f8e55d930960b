package io.kintsugi.storage.driver;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.s3client.S3DriverSettings;
import io.kintsugi.storage.driver.s3.S3Driver;
import io.kintsugi.testing.S3SettingsBuilder;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Runs the driver conformance suite (B1) against MinIO.
class MinioDriverIT extends S3ServerConformance {
  @TempDir private static Path directory;
  private static ExternalS3Server server;

  @BeforeAll
  static void start() throws Exception {
    server = ExternalS3Server.startMinio(directory);
  }

  @AfterAll
  static void stop() {
    server.close();
  }

  @Override
  S3DriverSettings settings(String prefix) {
    return server.settings(prefix);
  }

  @Test
  void completesMultipartUploadWithChecksums() throws Exception {
    var settings =
        new S3SettingsBuilder(settings("checksums/"))
            .withParts(5 << 20, 5 << 20)
            .withChecksums(S3DriverSettings.ChecksumMode.ALWAYS)
            .build();
    try (var checked = new S3Driver(vertx, settings)) {
      checked.createRoot();
      try (var file = checked.createNew("big", 6 << 20)) {
        file.write(ByteBuffer.allocate(6 << 20));
        file.flush();
      }
      assertThat(checked.sizeOf("big")).isEqualTo(6 << 20);
    }
  }

  @Test
  void uploadThatBeganAfterTheTakeoverIsNotAborted() throws Exception {
    driver.createRoot();
    try (var other = newDriverForSameRoot();
        var file = stageRevocable(other, "k", 3)) {
      driver.abortForeignUploads("k", Duration.ofMinutes(1));
      file.publish();
    }
    assertThat(driver.sizeOf("k")).isEqualTo(3);
  }

  @Override
  boolean checksUploads() {
    return true;
  }
}
