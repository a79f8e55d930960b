package io.kintsugi.gateway.web.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.LoginFailure;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.gateway.web.RequestClient;
import io.kintsugi.gateway.web.auth.FailedLoginThrottle.Attempt;
import io.kintsugi.testing.TestBusClient;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.net.InetAddress;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class FailedLoginThrottleTest {
  private final Vertx vertx = Vertx.vertx();
  private final TestBusClient client = TestBusClient.deploy(vertx);
  private final SimulatedTime time = new SimulatedTime(client.env());
  private final FailedLoginThrottle throttle = new FailedLoginThrottle(time);

  @AfterEach
  void stop() {
    vertx.close().await();
  }

  private Future<Void> fail(long bodyBytes) {
    var sender = new RequestClient(InetAddress.getLoopbackAddress(), false, false);
    return throttle.onFailure(
        new Attempt("s3", sender, bodyBytes), LoginFailure.UNKNOWN, Principal.ANONYMOUS);
  }

  @Test
  void delaysALimitedNumberOfSmallRequestsOverTheLimit() {
    var refusal = KintsugiException.of(FailureCode.RATE_LIMIT_EXCEEDED, "Too many requests");
    client.create(() ->
        time.bus().handle(AccessContract.RECORD_FAILED_LOGIN, _ -> Future.failedFuture(refusal)));

    var upload = client.create(() -> fail(FailedLoginThrottle.MAX_DELAYED_BODY_BYTES + 1));
    await().until(upload::failed);
    var responses =
        client.create(() ->
            Stream.generate(() -> fail(0)).limit(FailedLoginThrottle.MAX_DELAYED + 1).toList());
    await().until(responses.getLast()::failed);
    assertThat(responses).filteredOn(Future::isComplete).hasSize(1);

    client.create(() -> {
      time.advance(FailedLoginThrottle.DELAY);
      return true;
    });
    await().until(() -> responses.stream().allMatch(Future::failed));
  }
}
