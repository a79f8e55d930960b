package io.kintsugi.storage.object;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogGcContract.HoldData;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.storage.object.read.ReadHoldKeeper;
import io.kintsugi.testing.TestBusClient;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/// Tests which holds the reads of a verticle ask the catalog for.
class ReadHoldTest {
  private final Vertx vertx = Vertx.vertx();
  private final TestBusClient client = TestBusClient.deploy(vertx);
  private final SimulatedTime time = new SimulatedTime(client.env());
  private final ReadHoldKeeper keeper = new ReadHoldKeeper(time);
  private final List<String> requests = new CopyOnWriteArrayList<>();
  private volatile boolean catalogDown;

  @BeforeEach
  void stubCatalog() {
    client.create(() ->
        time.bus()
            .handle(
                CatalogGcContract.HOLD_DATA,
                request -> {
                  if (catalogDown) {
                    throw KintsugiException.unavailable("down");
                  }
                  if (!request.held().contains("barrier")) {
                    requests.add("+" + request.held() + " -" + request.released());
                  }
                  return Future.succeededFuture(new EmptyResponse());
                }));
  }

  @AfterEach
  void close() {
    vertx.close().await();
  }

  private Promise<Void> startRead(String owner) {
    Promise<Void> read = Promise.promise();
    client.create(() -> keeper.holdDuring(owner, read.future()));
    return read;
  }

  /// Advances the time, and waits for the responses to what that has sent.
  private void pass(Duration duration) {
    client.create(() -> {
      time.advance(duration);
      return time;
    });
    try {
      client.request(CatalogGcContract.HOLD_DATA, new HoldData("", List.of("barrier"), List.of()));
    } catch (KintsugiException e) {
      assertThat(catalogDown).isTrue();
    }
  }

  @Test
  void shortReadCausesNoRequest() {
    var read = startRead("a");
    pass(Duration.ofMillis(400));
    client.create(read::tryComplete);
    pass(Duration.ofMinutes(1));

    assertThat(requests).isEmpty();
  }

  @Test
  void dataIsHeldAndRenewedUntilItsLastReadEnds() {
    var first = startRead("a");
    var second = startRead("a");
    pass(Duration.ofSeconds(1));
    client.create(first::tryComplete);
    pass(Duration.ofSeconds(30));
    pass(Duration.ofSeconds(1));
    client.create(second::tryComplete);
    pass(Duration.ofSeconds(1));

    assertThat(requests).containsExactly("+[a] -[]", "+[a] -[]", "+[] -[a]");
  }

  @Test
  void failedRequestIsRepeated() {
    catalogDown = true;
    startRead("a");
    pass(Duration.ofSeconds(1));
    catalogDown = false;
    pass(Duration.ofSeconds(1));

    assertThat(requests).containsExactly("+[a] -[]");
  }

  @Test
  void holdEndsAfterADay() {
    startRead("a");
    pass(Duration.ofSeconds(1));
    pass(Duration.ofHours(24));
    pass(Duration.ofSeconds(1));

    assertThat(requests).last().isEqualTo("+[] -[a]");
  }
}
