package io.kintsugi.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.vertx.core.Promise;
import java.time.Duration;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// Tests how a node waits for its verticles to deploy.
@Timeout(30)
class VerticleDeployerTest {
  /// Simulates a long schema migration.
  @Test
  void waitsForSlowDeployment() throws Exception {
    var deploying = Promise.<String>promise();
    try (var executor = Executors.newSingleThreadExecutor()) {
      var id =
          executor.submit(() ->
              VerticleDeployer.awaitDeployment(
                  "catalog", deploying.future(), Duration.ofMillis(5)));
      deploying.future().timeout(50, TimeUnit.MILLISECONDS).otherwiseEmpty().await();
      assertThat(id.isDone()).isFalse();
      deploying.complete("served");
      assertThat(id.get()).isEqualTo("served");
    }
  }
}
