package io.kintsugi.storage.driver;

import io.kintsugi.common.s3client.S3DriverSettings;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.io.TempDir;

/// Runs the driver conformance suite (B1) against SeaweedFS.
@Tag("long")
class SeaweedFsDriverIT extends S3ServerConformance {
  @TempDir private static Path directory;
  private static ExternalS3Server server;

  @BeforeAll
  static void start() throws Exception {
    server = ExternalS3Server.startSeaweedFs(directory);
  }

  @AfterAll
  static void stop() {
    server.close();
  }

  @Override
  S3DriverSettings settings(String prefix) {
    return server.settings(prefix);
  }
}
