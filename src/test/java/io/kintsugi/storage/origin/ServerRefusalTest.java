package io.kintsugi.storage.origin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.CheckOrigin;
import io.kintsugi.contract.origin.OriginContract.LoginAttempted;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.CreateOrigin;
import io.kintsugi.storage.driver.FakeS3;
import io.vertx.core.Vertx;
import io.vertx.core.http.HttpMethod;
import io.vertx.junit5.VertxExtension;
import java.nio.file.Path;
import java.util.Map;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests the state of a shard origin whose server refuses its key or its uploads.
@ExtendWith(VertxExtension.class)
class ServerRefusalTest {
  private static final ShardFiles SHARDS = ShardFiles.of(ShardFiles.writeId(1));

  @TempDir Path directory;

  private OriginFixture addCloud(Vertx vertx, FakeS3 server) throws Exception {
    var fixture = new OriginFixture(vertx, directory);
    fixture.start();
    var settings = Map.of("endpoint", server.endpoint().toString(), "bucket", "b", "prefix", "q");
    var key = Map.of("access_key", FakeS3.ACCESS_KEY, "secret_key", FakeS3.SECRET_KEY);
    fixture.request(
        OriginRegistryContract.CREATE_ORIGIN,
        new CreateOrigin(
            OriginDefinition.of("cloud", OriginKind.S3, settings),
            new OriginCredentials(key),
            null));
    fixture.write("cloud", SHARDS, 0);
    // Waits for the inspection of the bucket, which starts in the background.
    fixture.request(OriginContract.CHECK_ORIGIN, new CheckOrigin("cloud", true));
    return fixture;
  }

  @ParameterizedTest
  @CsvSource({"not entitled,read-only", "'Cannot upload files, storage cap exceeded',full"})
  void cloudThatRefusesUploadsKeepsServingReads(String message, String flag, Vertx vertx)
      throws Exception {
    try (var server = new FakeS3(vertx)) {
      var fixture = addCloud(vertx, server);
      var error = "<Error><Code>AccessDenied</Code><Message>" + message + "</Message></Error>";
      server.interceptor =
          request -> {
            boolean upload = request.method().equals(HttpMethod.PUT);
            if (upload) {
              FakeS3.respond(request, 403, error);
            }
            return upload;
          };
      assertThatThrownBy(() -> fixture.write("cloud", SHARDS, 1)).hasMessageContaining(message);
      await().untilAsserted(() -> assertThat(fixture.state("cloud").flags()).contains(flag));
      var state = fixture.state("cloud");
      assertThat(state.health()).isEqualTo(HealthStatus.DEGRADED);
      assertThat(state.reason()).contains("reads continue", message);
      assertThat(fixture.read("cloud", SHARDS, 0, 0, 3)).hasSize(3);
    }
  }

  @Test
  void keyThatIsRefusedDuringAnInspectionIsNoRetentionConflict(Vertx vertx) throws Exception {
    try (var server = new FakeS3(vertx)) {
      var fixture = addCloud(vertx, server);
      server.interceptor =
          request -> {
            boolean refused = request.params().contains("lifecycle");
            if (refused) {
              FakeS3.error(request, 403, "ExpiredToken");
            }
            return refused;
          };
      server.requests.clear();

      var state = fixture.request(OriginContract.CHECK_ORIGIN, new CheckOrigin("cloud", true));

      assertThat(server.requests).anyMatch(request -> request.contains("lifecycle"));
      assertThat(state.flags()).isEmpty();
    }
  }

  @Test
  void refusedKeyIsNotSentAgainUntilTheOperatorChecks(Vertx vertx) throws Exception {
    try (var server = new FakeS3(vertx)) {
      var fixture = addCloud(vertx, server);
      var events = new CopyOnWriteArrayList<LoginAttempted>();
      fixture.subscribe(OriginContract.LOGIN_ATTEMPTED, events::add);
      server.interceptor =
          request -> {
            FakeS3.error(request, 403, "InvalidAccessKeyId");
            return true;
          };
      var state = fixture.checkUntil("cloud", HealthStatus.UNHEALTHY);
      await().until(() -> fixture.check("cloud").flags().contains(OriginState.CREDENTIAL_REFUSED));
      assertThat(state.reason()).contains("login refused", "kintsugi origins set");
      await().until(() -> events.size() == 1);

      server.interceptor = _ -> false;
      server.requests.clear();
      fixture.check("cloud");
      assertThat(server.requests).isEmpty();

      fixture.request(OriginContract.CHECK_ORIGIN, new CheckOrigin("cloud", true));
      assertThat(fixture.checkUntil("cloud", HealthStatus.HEALTHY).flags()).isEmpty();
    }
  }
}
