package io.kintsugi.storage.object;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.core.diagnostics.RequestWaits;
import io.kintsugi.core.diagnostics.TraceContext;
import io.kintsugi.storage.object.ObjectFakeOrigin.Fault;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.internal.ContextInternal;
import java.util.function.Supplier;
import org.junit.jupiter.api.Test;

/// Tests that the waits of a request name the origin that has delayed it.
class OriginWaitTest extends ObjectTestBase {
  private final Buffer body = ObjectFixture.randomBytes(7, 2 * STRIPE);

  private <T> String slowestOriginOf(Supplier<Future<T>> request) {
    var waits = new RequestWaits();
    Promise<T> done = Promise.promise();
    fixture.call(() -> {
      requireNonNull(ContextInternal.current())
          .duplicate()
          .runOnContext(_ -> {
            TraceContext.setWaits(waits);
            request.get().onComplete(done);
          });
      return done.future();
    });
    return waits.longestMillis().keySet().stream()
        .filter(place -> place.startsWith("origin "))
        .findFirst()
        .orElseThrow();
  }

  private ObjectFakeOrigin firstOrigin() {
    fixture.put("k", body);
    return fixture.origin(fixture.segment("k", 0).locations().getFirst().originId());
  }

  @Test
  void writeNamesTheOriginThatDoesNotFlush() {
    var slow = firstOrigin();
    slow.fault = Fault.FLUSH_HANGS;
    assertThat(
            slowestOriginOf(
                () -> fixture.putAsync("k", body, body.length(), WritePrecondition.NONE)))
        .isEqualTo("origin " + slow.id);
  }

  @Test
  void readNamesTheOriginThatStalls() {
    var slow = firstOrigin();
    slow.fault = Fault.READ_STALLS;
    assertThat(slowestOriginOf(() -> fixture.getAsync("k", null, null, null)))
        .isEqualTo("origin " + slow.id);
  }
}
