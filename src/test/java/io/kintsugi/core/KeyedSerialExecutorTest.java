package io.kintsugi.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.util.ArrayList;
import org.junit.jupiter.api.Test;

/// Tests per-key ordering and failure isolation.
class KeyedSerialExecutorTest {
  private final KeyedSerialExecutor executor = new KeyedSerialExecutor();

  @Test
  void serializesOnlyTasksWithTheSameKey() {
    var started = new ArrayList<String>();
    Promise<Void> first = Promise.promise();
    executor.submit("a", first::future);
    executor.submit("a", () -> Future.succeededFuture(started.add("a2")));
    executor.submit("a", () -> Future.succeededFuture(started.add("a3")));
    executor.submit("b", () -> Future.succeededFuture(started.add("b1")));
    assertThat(started).containsExactly("b1");
    first.fail("failed");
    assertThat(started).containsExactly("b1", "a2", "a3");
  }

  @Test
  void thrownExceptionFailsOnlyItsTask() {
    var failure = new IllegalStateException();
    var result =
        executor.submit(() -> {
          throw failure;
        });
    assertThat(result.cause()).isSameAs(failure);
    assertThat(executor.submit(() -> Future.succeededFuture(1)).result()).isEqualTo(1);
  }
}
