package io.kintsugi.gateway.rest.resource.object;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Vertx;
import io.vertx.core.http.HttpServerRequest;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.stream.IntStream;
import java.util.zip.ZipFile;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(60)
class ZipResponseWriterTest {
  private static final int ENTRIES = 65_537;

  private final Vertx vertx = Vertx.vertx();

  @AfterEach
  void close() {
    vertx.close().await();
  }

  @Test
  void archiveHoldsMoreEntriesThanTheClassicFormatCanCount(@TempDir Path directory)
      throws IOException {
    var server =
        vertx.createHttpServer().requestHandler(this::writeArchive).listen(0, "127.0.0.1").await();
    var file = directory.resolve("many.zip");
    try (var body = URI.create("http://127.0.0.1:" + server.actualPort()).toURL().openStream()) {
      Files.copy(body, file);
    }

    try (var zip = new ZipFile(file.toFile())) {
      assertThat(zip.size()).isEqualTo(ENTRIES);
      assertThat(zip.getInputStream(zip.getEntry("65536"))).hasContent("text 65536");
    }
  }

  private void writeArchive(HttpServerRequest request) {
    var env = VertxEnvironment.of(vertx, TestVerticles.PROCESS);
    var zip = new ZipResponseWriter(env, request.response().setChunked(true));
    SequentialFutures.forEach(
            IntStream.range(0, ENTRIES).boxed().toList(),
            i -> zip.add(i.toString(), Instant.EPOCH, "text " + i))
        .compose(_ -> zip.finish())
        .onFailure(_ -> request.connection().close());
  }
}
