package io.kintsugi.gateway.s3;

import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import io.vertx.junit5.VertxExtension;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

@ExtendWith(VertxExtension.class)
class S3SecretTest {
  @Test
  void refusesToStartWithEmptySecretFile(Vertx vertx, @TempDir Path directory) throws Exception {
    var file = Files.writeString(directory.resolve("secret"), "\n");
    var config = new JsonObject().put("accessKey", "operator").put("secretFile", file.toString());

    assertThatThrownBy(
            () -> vertx.deployVerticle(TestVerticles.s3(config)).await(20, TimeUnit.SECONDS))
        .hasMessageContaining("secret")
        .hasMessageContaining(file.toString());
  }
}
