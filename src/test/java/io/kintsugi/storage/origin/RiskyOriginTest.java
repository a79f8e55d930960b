package io.kintsugi.storage.origin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ReplaceOrigin;
import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginFinding;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.CreateOrigin;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginView;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.local.LocalDriver;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import io.vertx.junit5.VertxExtension;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests that an origin whose server endangers shards is added only once each risk is accepted.
@ExtendWith(VertxExtension.class)
class RiskyOriginTest {
  @Test
  void eachRiskOfAServerMustBeAccepted(Vertx vertx, @TempDir Path directory) throws Exception {
    var fixture = new OriginFixture(vertx, directory);
    fixture.start(RiskyOriginTest::riskyDriver);

    assertThatThrownBy(() -> add(fixture)).extracting(Risk::refusedBy).isEqualTo(Risk.NO_FLUSH);
    assertThatThrownBy(() -> add(fixture, Risk.NO_FLUSH))
        .extracting(Risk::refusedBy)
        .isEqualTo(Risk.EXPIRING_ORIGIN);
    assertThat(fixture.registry.definitions).isEmpty();
    assertThat(fixture.root("box")).isEmptyDirectory();

    assertThat(add(fixture, Risk.NO_FLUSH, Risk.EXPIRING_ORIGIN).state().owned()).isTrue();
  }

  @Test
  void originThatIsNewAtAStartStaysEmptyUntilItsRisksAreAccepted(
      Vertx vertx, @TempDir Path directory) throws Exception {
    var fixture = new OriginFixture(vertx, directory).origin("old");
    fixture.stop(fixture.start());

    var deployment = fixture.origin("new").start(RiskyOriginTest::riskyDriver);

    assertThat(fixture.state("old").owned()).isTrue();
    var held = fixture.check("new");
    assertThat(held.writable()).isFalse();
    assertThat(held.reason()).contains("--accept-risk no-flush", "origins replace new");
    assertThatThrownBy(() -> replace(fixture, Risk.NO_FLUSH))
        .extracting(Risk::refusedBy)
        .isEqualTo(Risk.EXPIRING_ORIGIN);
    assertThat(fixture.root("new")).isEmptyDirectory();
    assertThat(fixture.rows).doesNotContainKey("new");

    replace(fixture, Risk.NO_FLUSH, Risk.EXPIRING_ORIGIN);
    fixture.stop(deployment);
    fixture.start(RiskyOriginTest::riskyDriver);
    assertThat(fixture.state("new").writable()).isTrue();
  }

  @Test
  void startCanAcceptTheRisksOfANewOrigin(Vertx vertx, @TempDir Path directory) throws Exception {
    var accepted = AcceptedRisks.of(Risk.NO_FLUSH, Risk.EXPIRING_ORIGIN);
    var fixture = new OriginFixture(vertx, directory).origin("new");
    fixture.with("acceptedRisks", new JsonObject(JsonCodec.encodeToString(accepted)));

    fixture.start(RiskyOriginTest::riskyDriver);

    assertThat(fixture.state("new").writable()).isTrue();
  }

  private static void replace(OriginFixture fixture, Risk... accepted) throws Exception {
    fixture.request(
        OriginContract.REPLACE_ORIGIN, new ReplaceOrigin("new", AcceptedRisks.of(accepted)));
  }

  private static StorageDriver riskyDriver(Path root) {
    return new ForwardingDriver(new LocalDriver(root)) {
      @Override
      public boolean canFlush() {
        return false;
      }

      @Override
      public List<OriginFinding> inspectRetention(boolean mayWrite) {
        return List.of(OriginFinding.problem("It expires.").withRisk(Risk.EXPIRING_ORIGIN));
      }
    };
  }

  private static OriginView add(OriginFixture fixture, Risk... accepted) throws Exception {
    var definition =
        OriginDefinition.of(
            "box", OriginKind.LOCAL, Map.of("path", fixture.root("box").toString()));
    return fixture.request(
        OriginRegistryContract.CREATE_ORIGIN,
        new CreateOrigin(definition, OriginCredentials.NONE, null, AcceptedRisks.of(accepted)));
  }
}
