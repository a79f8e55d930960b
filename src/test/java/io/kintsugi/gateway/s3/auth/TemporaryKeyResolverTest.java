package io.kintsugi.gateway.s3.auth;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.access.LoginContract;
import io.kintsugi.contract.access.LoginContract.TemporaryKey;
import io.kintsugi.contract.access.LoginContract.TemporaryKeyScope;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.SimulatedTime;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.testing.TestBusClient;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class TemporaryKeyResolverTest {
  private static final Duration LIFETIME = Duration.ofMinutes(15);

  private final Vertx vertx = Vertx.vertx();
  private final TestBusClient client = TestBusClient.deploy(vertx);
  private final SimulatedTime time = new SimulatedTime(client.env());
  private S3Credentials parent = new S3Credentials("parent", "secret");
  private final TemporaryKeyResolver resolver =
      client.create(() -> {
        var scope =
            new TemporaryKeyScope(
                "admin", parent.asParent(), null, null, time.clock().instant().plus(LIFETIME));
        time.bus()
            .handle(
                LoginContract.OPEN_TEMPORARY_KEY,
                _ -> Future.succeededFuture(new TemporaryKey("temporary", scope, 0, true)));
        return new TemporaryKeyResolver(time, _ -> Future.succeededFuture(parent));
      });

  @AfterEach
  void stop() {
    vertx.close().await();
  }

  private S3Credentials resolve() {
    return client.runOnContext(() -> resolver.resolve("KT1", "token"));
  }

  private void assertRefused(S3ErrorCode code) {
    assertThatThrownBy(this::resolve)
        .isInstanceOfSatisfying(
            S3GatewayException.class, e -> assertThat(e.code()).isEqualTo(code));
  }

  @Test
  void keyExpiresEvenWhileItIsCached() {
    time.advance(LIFETIME.minusMillis(1));
    assertThat(resolve().owner()).isEqualTo(Principal.administrator("KT1"));

    time.advance(Duration.ofMillis(1));
    assertRefused(S3ErrorCode.EXPIRED_TOKEN);
  }

  @Test
  void keyEndsWhenItsParentGetsAnotherSecret() {
    resolve();
    parent = new S3Credentials("parent", "rotated");

    assertRefused(S3ErrorCode.INVALID_TOKEN);
  }
}
