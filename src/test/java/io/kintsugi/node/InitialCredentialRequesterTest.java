package io.kintsugi.node;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.InitialCredentials;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.FenceState;
import io.kintsugi.contract.catalog.CatalogJournalContract.JournalState;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/// Tests in which states of the catalog a node asks for credentials.
class InitialCredentialRequesterTest {
  private final Vertx vertx = Vertx.vertx();
  private final RuntimeEnvironment env = VertxEnvironment.of(vertx, TestVerticles.PROCESS);

  @AfterEach
  void close() {
    vertx.close().await();
  }

  private List<FenceCode> statesWithRequest(boolean clustered, FenceCode... states) {
    var bus = env.bus();
    bus.handle(
        AccessContract.CREATE_INITIAL_CREDENTIALS.at("n1"),
        _ -> Future.succeededFuture(InitialCredentials.NONE));
    bus.registered().await();
    var printed = new CopyOnWriteArrayList<InitialCredentials>();
    var requester = new InitialCredentialRequester(env, "n1", clustered, printed::add);
    return List.of(states).stream()
        .filter(code -> {
          printed.clear();
          requester.request(new FenceState(code, null)).await();
          return !printed.isEmpty();
        })
        .toList();
  }

  @Test
  void clusterNodeThatStartsDuringTheFoundingLeavesTheCredentialsToTheCommand() {
    assertThat(statesWithRequest(true, FenceCode.CHECKING, FenceCode.READY)).isEmpty();
  }

  @Test
  void databaseFailoverDuringTheRequestDelaysItButDoesNotFailTheStart() {
    var bus = env.bus();
    var attempts = new AtomicInteger();
    var lost = new JournalState("cluster", 0, 1, 0, false, new FenceState(FenceCode.LOST, "empty"));
    bus.handle(
        CatalogJournalContract.GET_JOURNAL_STATE,
        _ ->
            attempts.incrementAndGet() <= 2
                ? Future.failedFuture(KintsugiException.of(FailureCode.UNAVAILABLE, "No primary"))
                : Future.succeededFuture(lost));
    bus.handle(
        AccessContract.CREATE_INITIAL_CREDENTIALS.at("n1"),
        _ -> Future.succeededFuture(InitialCredentials.NONE));
    bus.registered().await();
    var printed = new CompletableFuture<InitialCredentials>();

    new InitialCredentialRequester(env, "n1", true, printed::complete).start().await();

    assertThat(printed).succeedsWithin(Duration.ofSeconds(30));
  }

  @Test
  void clusterNodeAsksAfterRebuild() {
    assertThat(statesWithRequest(true, FenceCode.LOST, FenceCode.READY))
        .containsExactly(FenceCode.LOST, FenceCode.READY);
  }

  @Test
  void singleNodeAsksAtItsFirstStart() {
    assertThat(statesWithRequest(false, FenceCode.CHECKING, FenceCode.READY))
        .containsExactly(FenceCode.READY);
  }
}
