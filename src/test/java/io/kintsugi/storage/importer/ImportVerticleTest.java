package io.kintsugi.storage.importer;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.importer.ImportContract;
import io.kintsugi.contract.importer.ImportContract.ImportPace;
import io.kintsugi.contract.importer.ImportContract.ImportSource;
import io.kintsugi.contract.importer.ImportContract.SourceCredentials;
import io.kintsugi.contract.importer.ImportContract.StartImport;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.storage.importer.source.SourceConnector;
import io.kintsugi.storage.importer.source.SourceVersion;
import io.kintsugi.testing.FakeLeases;
import io.kintsugi.testing.ScriptedS3Source;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests the requests that an import refuses, and a source that stalls, without a catalog (F6).
class ImportVerticleTest {
  private static final SourceCredentials KEYS =
      new SourceCredentials(ScriptedS3Source.ACCESS_KEY, ScriptedS3Source.SECRET_KEY, null);

  private static final String CLUSTER_KEY = "ab".repeat(32);

  private final Vertx vertx = Vertx.vertx();
  private final MessageBus bus = VertxEnvironment.of(vertx, TestVerticles.PROCESS).bus();

  @BeforeEach
  void deploy(@TempDir Path directory) throws IOException {
    new FakeLeases().register(bus);
    var keyFile = Files.writeString(directory.resolve("key"), CLUSTER_KEY);
    var settings =
        TestVerticles.override(
            new ImportVerticle.Settings(keyFile, "", null, null),
            JsonObject.of("sourceTimeoutMillis", 2_000));
    vertx.deployVerticle(new ImportVerticle().configure(TestVerticles.PROCESS, settings)).await();
  }

  @AfterEach
  void close() {
    vertx.close().await();
  }

  private static ImportSource sourceAt(String endpoint) {
    return new ImportSource(endpoint, "us-east-1", true, null, List.of(), false, false);
  }

  private void assertRefused(String endpoint, String message) {
    var request = new StartImport(sourceAt(endpoint), KEYS, new ImportPace(0, 0), false);
    assertThatThrownBy(() -> bus.request(ImportContract.START_IMPORT, request).await())
        .hasMessageContaining(message)
        .hasMessageNotContaining(ScriptedS3Source.SECRET_KEY)
        .matches(cause -> KintsugiException.from(cause).is(FailureCode.INVALID_REQUEST));
  }

  @Test
  void endpointMustBeAPlainServer() {
    assertRefused("file:///etc/passwd", "http or https");
    assertRefused("http://127.0.0.1:1/latest/meta-data", "no path");
    assertRefused("http://127.0.0.1:1?x=y", "a scheme, a host and a port");
    assertRefused("http://a:" + ScriptedS3Source.SECRET_KEY + " @host", "must be a URL");
  }

  @Test
  void errorOfTheSourceIsShownWithoutTheSecret() throws IOException {
    try (var source = new ScriptedS3Source()) {
      source.error = "SignatureDoesNotMatch";
      assertRefused(source.url(), "rejects the credentials");
    }
  }

  @Test
  void sourceThatNeverAnswersTimesOut() throws IOException {
    try (var silent = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      assertRefused("http://127.0.0.1:" + silent.getLocalPort(), "timed out");
    }
  }

  @Test
  void downloadThatStallsFailsAsRetryable() throws IOException {
    try (var source = new ScriptedS3Source()) {
      var entry = source.bucket("data").add("key", "null", new byte[100]);
      entry.fault = ScriptedS3Source.Fault.STALL;
      var etag = SourceVersion.normalizeEtag(entry.quotedEtag());
      var version = new SourceVersion("key", "null", 100, etag, entry.modified, true);
      var context = vertx.getOrCreateContext();
      var env = VertxEnvironment.of(vertx, TestVerticles.PROCESS);
      var keys = KeyRing.of(ClusterKey.parse(CLUSTER_KEY));
      var bucket =
          new SourceConnector(context, env.clock(), keys, Duration.ofSeconds(1))
              .open(env, sourceAt(source.url()), KEYS, "data");
      Promise<Buffer> read = Promise.promise();

      context.runOnContext(_ -> bucket.get(version, 0).compose(bucket::read).onComplete(read));

      assertThatThrownBy(() -> read.future().await())
          .hasMessageContaining("stalled")
          .matches(cause -> RetryPolicy.isRetryable(KintsugiException.from(cause)));
    }
  }
}
