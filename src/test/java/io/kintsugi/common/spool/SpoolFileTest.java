package io.kintsugi.common.spool;

import static org.assertj.core.api.Assertions.assertThat;

import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import java.nio.file.Path;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class SpoolFileTest {
  private final Vertx vertx = Vertx.vertx();

  @TempDir private Path directory;

  @AfterEach
  void stop() {
    vertx.close().await();
  }

  @ParameterizedTest
  @ValueSource(ints = {1, 100_000})
  void returnsFlushedAndUnflushedBytesInOrder(int maxBytes) {
    var spool = new SpoolFile(vertx, directory);
    var written = Buffer.buffer();
    for (int size : new int[] {1, 32_768, 32_769, 5, 150_000, 77}) {
      if (spool.unflushedBytes() > 0) {
        spool.flush().await();
      }
      var bytes = new byte[size];
      new Random(size).nextBytes(bytes);
      spool.append(bytes, 0, size);
      written.appendBytes(bytes);
    }

    var read = Buffer.buffer();
    for (var bytes = spool.take(maxBytes).await();
        bytes.length() > 0;
        bytes = spool.take(maxBytes).await()) {
      assertThat(bytes.length()).isLessThanOrEqualTo(Math.max(maxBytes, 32_768));
      read.appendBuffer(bytes);
    }

    assertThat(read.equals(written)).isTrue();
    assertThat(directory).isEmptyDirectory();
    spool.close();
  }
}
