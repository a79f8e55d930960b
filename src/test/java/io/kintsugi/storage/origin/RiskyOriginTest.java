package io.kintsugi.storage.origin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginFinding;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.CreateOrigin;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginView;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.storage.driver.local.LocalDriver;
import io.vertx.core.Vertx;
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
    fixture.start(root ->
        new ForwardingDriver(new LocalDriver(root)) {
          @Override
          public boolean canFlush() {
            return false;
          }

          @Override
          public List<OriginFinding> inspectRetention(boolean mayWrite) {
            return List.of(OriginFinding.problem("It expires.").withRisk(Risk.EXPIRING_ORIGIN));
          }
        });

    assertThatThrownBy(() -> add(fixture)).extracting(Risk::refusedBy).isEqualTo(Risk.NO_FLUSH);
    assertThatThrownBy(() -> add(fixture, Risk.NO_FLUSH))
        .extracting(Risk::refusedBy)
        .isEqualTo(Risk.EXPIRING_ORIGIN);
    assertThat(fixture.registry.definitions).isEmpty();
    assertThat(fixture.root("box")).isEmptyDirectory();

    assertThat(add(fixture, Risk.NO_FLUSH, Risk.EXPIRING_ORIGIN).state().owned()).isTrue();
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
