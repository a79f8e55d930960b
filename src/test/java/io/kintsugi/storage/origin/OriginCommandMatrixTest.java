package io.kintsugi.storage.origin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRow;
import io.kintsugi.contract.origin.DrainAction;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginGcContract;
import io.kintsugi.contract.origin.OriginHealthContract;
import io.kintsugi.contract.origin.OriginHealthContract.ForceHealth;
import io.kintsugi.contract.origin.OriginHealthContract.GetOriginHealth;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.ChangeOrigin;
import io.kintsugi.contract.origin.OriginRegistryContract.DrainOrigin;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginChange;
import io.kintsugi.contract.origin.OriginRegistryContract.Rebalance;
import io.kintsugi.contract.origin.OriginRegistryContract.RemoveOrigin;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.OriginMarker;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import io.vertx.junit5.VertxExtension;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Runs the operator's commands on an origin in each state. A command must work, or name another
/// after which it does. States and commands are written as steps for [#run].
@ExtendWith(VertxExtension.class)
class OriginCommandMatrixTest {
  private static final List<String> COMMANDS =
      List.of(
          "check",
          "health",
          "force unhealthy",
          "force measured",
          "replace",
          "set enabled=true",
          "set enabled=false",
          "set write_enabled=false",
          "drain",
          "cancel",
          "rebalance",
          "remove",
          "remove --force");
  private static final Pattern ADVICE =
      Pattern.compile("'kintsugi (?:origins|tasks) (\\S+) (?:drain/)?disk-\\d+([^']*)'");

  @TempDir Path directory;
  private OriginFixture fixture;

  @BeforeEach
  void setUp(Vertx vertx) throws Exception {
    fixture = new OriginFixture(vertx, directory);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "check",
        "drain",
        "force unhealthy",
        "set write_enabled=false",
        "fill",
        "safe-mode",
        "blank, check",
        "missing, check",
        "occupied, check",
        "corrupt, check",
        "interrupted, check",
        "drain, blank, check",
        "set enabled=false",
        "set enabled=false, drain",
        "set enabled=false, blank",
        "set enabled=false, missing",
        "set enabled=false, occupied",
        "set enabled=false, corrupt"
      })
  void everyCommandWorksOrNamesOneThatHelps(String state) throws Exception {
    for (int i = 0; i < COMMANDS.size(); i++) {
      fixture.origin("disk-" + i);
    }
    fixture.start();
    for (int i = 0; i < COMMANDS.size(); i++) {
      run("disk-" + i, state);
      runWithAdvice("disk-" + i, COMMANDS.get(i), 2);
    }
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "set enabled=false, blank, replace",
        "set enabled=false, blank, set enabled=true, replace",
        "drain, blank, replace",
        "force unhealthy, blank, replace",
        "force unhealthy, drain, set enabled=false, blank, replace",
        "missing, check, set path=PATH, replace"
      })
  void replacementReturnsTheOriginToService(String steps) throws Exception {
    var deployment = fixture.origin("disk-1").start();
    var oldIncarnation = fixture.incarnation("disk-1");
    run("disk-1", steps);
    assertThat(fixture.incarnation("disk-1")).isNotEqualTo(oldIncarnation);
    await().until(() -> fixture.state("disk-1").writable());
    fixture.stop(deployment);
    fixture.start();
    assertThat(fixture.state("disk-1").writable()).isTrue();
  }

  @Test
  void refusalsChangeNothing() throws Exception {
    fixture.stop(fixture.origin("disk-1").origin("disk-2").start());
    fixture.withoutOrigins().origin("disk-1", "enabled", false).origin("disk-2").start();
    assertThatThrownBy(() -> run("disk-1", "occupied, replace")).hasMessageContaining("not empty");
    assertThatThrownBy(() -> run("disk-2", "set path=PATH"))
        .hasMessageContaining("marker is missing");
    assertThat(fixture.state("disk-1").reason()).isEqualTo("the origin is disabled");
    assertThat(fixture.registry.definitions).isEmpty();
  }

  @Test
  void disksThatWereSwappedWhileDisabledAreRecognized() throws Exception {
    fixture.origin("a").origin("b").start();
    run("a", "set enabled=false, missing");
    run("b", "set enabled=false");
    Files.move(fixture.root("b"), fixture.root("a"));
    Files.move(fixture.root("a-old"), fixture.root("b"));
    run("a", "set enabled=true");
    run("b", "set enabled=true");
    await().until(() -> fixture.state("a").owned() && fixture.state("b").owned());
  }

  @Test
  void enablingFileOriginDoesNotAdoptBareMountPoint() throws Exception {
    fixture.origin("disk-1").start();
    fixture.createFileOrigin("nas");
    run("nas", "set enabled=false, blank, set enabled=true");
    assertThat(fixture.check("nas").marker()).isEqualTo(MarkerState.FOREIGN);
    run("nas", "set enabled=false, replace");
    assertThat(fixture.check("nas").marker()).isEqualTo(MarkerState.OURS);
  }

  private void runWithAdvice(String id, String command, int refusalsLeft) throws Exception {
    try {
      run(id, command);
    } catch (KintsugiException e) {
      var text = e.text() + " " + e.detail("hint");
      var advice = ADVICE.matcher(text);
      assertThat(refusalsLeft > 0 && advice.find()).as("%s: %s", command, text).isTrue();
      run(id, advice.group(1) + advice.group(2));
      runWithAdvice(id, command, refusalsLeft - 1);
    }
  }

  private void run(String id, String steps) throws Exception {
    var root = fixture.root(id);
    for (var step : steps.split(", ", -1)) {
      switch (step) {
        case "check" -> fixture.check(id);
        case "health" ->
            fixture.request(OriginHealthContract.GET_ORIGIN_HEALTH, new GetOriginHealth(id));
        case "force unhealthy" ->
            fixture.request(
                OriginHealthContract.FORCE_HEALTH,
                new ForceHealth(
                    id,
                    HealthStatus.UNHEALTHY,
                    Instant.now().plusSeconds(600),
                    OriginFixture.STOPPED_WRITES));
        case "force measured" ->
            fixture.request(OriginHealthContract.FORCE_HEALTH, new ForceHealth(id, null, null));
        case "replace" -> fixture.replace(id);
        case "set enabled=true" -> change(id, "enabled", true);
        case "set enabled=false" -> change(id, "enabled", false);
        case "set write_enabled=false" -> change(id, "writeEnabled", false);
        case "set path=PATH" ->
            change(
                id,
                "settings",
                JsonObject.of("path", Files.createDirectory(fixture.root(id + "-new")).toString()));
        case "drain" ->
            fixture.request(
                OriginRegistryContract.DRAIN_ORIGIN,
                new DrainOrigin(id, DrainAction.START, OriginFixture.STOPPED_WRITES));
        case "cancel" ->
            fixture.request(
                OriginRegistryContract.DRAIN_ORIGIN, new DrainOrigin(id, DrainAction.CANCEL));
        case "rebalance" ->
            fixture.request(OriginRegistryContract.REBALANCE, new Rebalance(id, DrainAction.START));
        case "remove", "remove --force" ->
            fixture.request(
                OriginRegistryContract.REMOVE_ORIGIN,
                new RemoveOrigin(
                    id,
                    step.endsWith("force")
                        ? AcceptedRisks.FORCED_REMOVAL
                        : OriginFixture.STOPPED_WRITES));
        case "fill" -> change(id, "reserveBytes", 1L << 50);
        case "safe-mode" ->
            fixture.request(
                OriginGcContract.SET_SAFE_MODE.at(id),
                new OriginGcContract.SetSafeMode("corrupt shards"));
        case "corrupt" -> Files.writeString(root.resolve(OriginMarker.FILE_NAME), "garbage");
        case "missing" -> Files.move(root, fixture.root(id + "-old"));
        case "blank" -> {
          run(id, "missing");
          Files.createDirectory(root);
        }
        case "occupied" -> {
          run(id, "blank");
          Files.createFile(root.resolve("holiday.jpg"));
        }
        case "interrupted" -> {
          Files.delete(root.resolve(OriginMarker.FILE_NAME));
          fixture.rows.put(
              id,
              new OriginRow(
                  id,
                  OriginKind.LOCAL,
                  root.toString(),
                  OriginLifecycle.NEW,
                  "9".repeat(16),
                  OriginFixture.CREATED,
                  null,
                  false));
        }
        default -> throw new AssertionError("Unknown step: " + step);
      }
    }
  }

  private void change(String id, String member, Object value) throws Exception {
    var change = JsonCodec.decode(JsonObject.of(member, value).encode(), OriginChange.class);
    fixture.request(
        OriginRegistryContract.CHANGE_ORIGIN,
        new ChangeOrigin(id, change, OriginFixture.STOPPED_WRITES));
  }
}
