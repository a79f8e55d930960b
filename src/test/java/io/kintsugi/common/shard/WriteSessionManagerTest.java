package io.kintsugi.common.shard;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Session;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.FenceState;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/// Tests lease renewal on a simulated clock, against a catalog that responds synchronously.
class WriteSessionManagerTest {
  private boolean catalogAvailable;
  private FailureCode renewalFailure = FailureCode.UNAVAILABLE;
  private final Map<Object, Object> listeners = new HashMap<>();
  private final MessageBus bus =
      proxy(
          MessageBus.class,
          (_, method, arguments) ->
              method.getName().equals("subscribe")
                  ? listeners.put(arguments[0], arguments[1])
                  : respond(arguments[0]));
  private final SimulatedTime time =
      new SimulatedTime(proxy(RuntimeEnvironment.class, (_, _, _) -> bus));
  private final List<WriteSession> lost = new ArrayList<>();
  private final WriteSessionManager sessions = new WriteSessionManager(time, "test", lost::add);

  @Test
  void survivesOutageShorterThanLease() {
    var session = sessions.acquire().result();
    time.advance(Duration.ofSeconds(45));
    catalogAvailable = true;
    time.advance(Duration.ofMinutes(5));
    assertThat(lost).isEmpty();
    assertThat(sessions.acquire().result()).isSameAs(session);
  }

  @Test
  void losesSessionWhenLeaseExpires() {
    var session = sessions.acquire().result();
    time.advance(Duration.ofSeconds(62));
    assertThat(lost).containsExactly(session);
  }

  @Test
  void replacesSessionThatWasClosedWhileTheCatalogWasFenced() {
    var session = sessions.acquire().result();
    renewalFailure = FailureCode.CONFLICT;
    unfenceCatalog();
    assertThat(lost).containsExactly(session);
    assertThat(sessions.acquire().result()).isNotSameAs(session);
  }

  @Test
  void keepsSessionAfterAFenceUnlessTheCatalogRejectsIt() {
    var session = sessions.acquire().result();
    unfenceCatalog();
    catalogAvailable = true;
    unfenceCatalog();
    assertThat(sessions.acquire().result()).isSameAs(session);
  }

  @SuppressWarnings("unchecked")
  private void unfenceCatalog() {
    var listener = (Consumer<FenceState>) listeners.get(CatalogJournalContract.FENCE_CHANGED);
    requireNonNull(listener).accept(new FenceState(FenceCode.READY, null));
  }

  private Future<Session> respond(Object method) {
    return catalogAvailable || method.equals(CatalogContract.OPEN_SESSION)
        ? Future.succeededFuture(new Session("00000000000000aa", 60_000))
        : Future.failedFuture(KintsugiException.of(renewalFailure, "injected failure"));
  }

  private static <T> T proxy(Class<T> type, InvocationHandler handler) {
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
  }
}
