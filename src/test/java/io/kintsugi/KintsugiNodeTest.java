package io.kintsugi;

import static org.assertj.core.api.Assertions.assertThat;

import io.vertx.core.Promise;
import java.time.Duration;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/// How a node waits for its parts.
@Timeout(30)
class KintsugiNodeTest {
  /// As when a schema is brought up to date in which a million objects are.
  @Test
  void aPartThatTakesItsTimeIsWaitedFor() throws Exception {
    var deploying = Promise.<String>promise();
    try (var starter = Executors.newSingleThreadExecutor()) {
      var id =
          starter.submit(
              () -> KintsugiNode.awaited("catalog", deploying.future(), Duration.ofMillis(5)));
      deploying.future().timeout(50, TimeUnit.MILLISECONDS).otherwiseEmpty().await();
      assertThat(id.isDone()).isFalse();
      deploying.complete("served");
      assertThat(id.get()).isEqualTo("served");
    }
  }
}
