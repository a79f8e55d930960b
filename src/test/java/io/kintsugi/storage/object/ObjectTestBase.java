package io.kintsugi.storage.object;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.SegmentManifest;
import io.kintsugi.core.format.ShardFooter;
import io.kintsugi.storage.object.support.DataPathConfig;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.DeploymentOptions;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.json.JsonObject;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.HexFormat;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.io.TempDir;

/// The base class for tests that deploy the object verticle against fakes.
public abstract class ObjectTestBase {
  /// Short timeouts, except for the one that fails a write: a busy machine can pause for seconds.
  static final DataPathConfig CONFIG =
      new DataPathConfig(4L << 30, 1_500, 30_000, 1_000, 200, 131_072, 2_000);

  static final int STRIPE = 3 * 262_016;

  final Vertx vertx = Vertx.vertx();
  public final ObjectFixture fixture = new ObjectFixture(7);

  /// Applies to the next deployment.
  final JsonObject extraConfig = new JsonObject();

  @TempDir Path directory;

  String deploymentId = "";

  @BeforeEach
  void deploy() throws Exception {
    await(vertx.deployVerticle(fixture));
    deploy(CONFIG, 64_000_000);
  }

  void redeploy(DataPathConfig dataPathConfig) throws Exception {
    redeploy(dataPathConfig, 64_000_000);
  }

  void redeploy(DataPathConfig dataPathConfig, long budgetBytes) throws Exception {
    await(vertx.undeploy(deploymentId));
    deploy(dataPathConfig, budgetBytes);
  }

  static <T> T await(Future<T> future) throws Exception {
    return future.toCompletionStage().toCompletableFuture().get(60, TimeUnit.SECONDS);
  }

  void deploy(DataPathConfig dataPathConfig, long budgetBytes) throws Exception {
    deploy(dataPathConfig, budgetBytes, 1);
  }

  void deploy(DataPathConfig dataPathConfig, long budgetBytes, int instances) throws Exception {
    var keyFile = directory.resolve("cluster.key");
    Files.writeString(keyFile, ObjectFixture.KEY.revealHex());
    var config =
        extraConfig
            .copy()
            .put("streamBudgetBytes", budgetBytes)
            .put("dataPath", new JsonObject(JsonCodec.encodeToString(dataPathConfig)));
    var settings =
        TestVerticles.override(new ObjectVerticle.Settings(keyFile, TestVerticles.TEMP), config);
    deploymentId =
        await(
            vertx.deployVerticle(
                () -> new ObjectVerticle().configure(TestVerticles.PROCESS, settings),
                new DeploymentOptions().setInstances(instances)));
  }

  @AfterEach
  void close() throws Exception {
    await(vertx.close());
  }

  /// Waits briefly, because damage is reported asynchronously.
  void assertNoDamage() {
    fixture.call(() -> fixture.delay(150));
    assertThat(fixture.catalog.reports).isEmpty();
  }

  void assertContent(String key, Buffer body) {
    var download = fixture.get(key);
    assertThat(download.streamFailure()).isNull();
    assertThat(download.head().lengthBytes()).isEqualTo(body.length());
    assertThat(download.bytes().equals(body)).as("bytes of " + key).isTrue();
  }

  static String md5(Buffer body) throws Exception {
    var digest = MessageDigest.getInstance("MD5").digest(body.getBytes());
    return HexFormat.of().formatHex(digest);
  }

  SegmentManifest manifest(Segment segment) {
    var file = fixture.shardFile(segment, segment.locations().getFirst()).getBytes();
    var decoded =
        ShardFooter.decode(
            file,
            file.length - segment.footerBytes(),
            segment.footerBytes(),
            KeyRing.of(ObjectFixture.KEY));
    assertThat(decoded).isInstanceOf(ShardFooter.Decoded.Ok.class);
    return ((ShardFooter.Decoded.Ok) decoded).manifest();
  }

  KintsugiException failingPut(int size) {
    var body = ObjectFixture.randomBytes(1, size);
    return fixture.expectFailure(() -> fixture.putAsync("k", body, size, WritePrecondition.NONE));
  }
}
