package io.kintsugi.metadata.access;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.SimulatedTime;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class PasswordCheckQueueTest {
  private final SimulatedTime time = new SimulatedTime(null);
  private final PasswordCheckQueue queue = new PasswordCheckQueue(time);
  private int checks;

  private Future<?> guess(String client, String user) {
    return queue.submit(
        client,
        user,
        () -> {
          checks++;
          return Future.failedFuture("wrong");
        });
  }

  private long countQueued(IntFunction<Future<?>> attempt) {
    return IntStream.range(0, 100).mapToObj(attempt).filter(result -> !result.isComplete()).count();
  }

  @Test
  void floodLeavesRoomForOtherNamesAndClients() {
    assertThat(countQueued(_ -> guess("a", "admin")))
        .isEqualTo(PasswordCheckQueue.MAX_QUEUED_PER_CLIENT_AND_USER);
    assertThat(countQueued(i -> guess("b", "user-" + i)))
        .isEqualTo(PasswordCheckQueue.MAX_QUEUED_PER_CLIENT);

    var sameClient = queue.submit("a", "ann", Future::succeededFuture);
    var sameUser = queue.submit("c", "admin", Future::succeededFuture);
    time.advance(Duration.ofSeconds(3));

    assertThat(List.of(sameClient, sameUser)).allMatch(Future::succeeded);
  }

  @Test
  void floodFromManyClientsIsBoundedAndPaced() {
    assertThat(countQueued(i -> guess("client-" + i, "admin")))
        .isEqualTo(PasswordCheckQueue.MAX_QUEUED);
    assertThat(checks).isEqualTo(1);

    time.advance(PasswordCheckQueue.FAILURE_PAUSE);
    assertThat(checks).isEqualTo(2);

    time.advance(Duration.ofSeconds(10));
    assertThat(countQueued(i -> guess("client-" + i, "admin")))
        .isEqualTo(PasswordCheckQueue.MAX_QUEUED);
  }

  @Test
  void guessesBeyondTheLimitAreNotChecked() {
    for (int i = 0; i < 2 * PasswordCheckQueue.ATTEMPTS_PER_MINUTE; i++) {
      guess("a", "admin");
      time.advance(PasswordCheckQueue.FAILURE_PAUSE);
    }
    assertThat(checks).isEqualTo(PasswordCheckQueue.ATTEMPTS_PER_MINUTE);

    time.advance(Duration.ofMinutes(1));
    assertThat(queue.submit("a", "admin", Future::succeededFuture).succeeded()).isTrue();
  }
}
