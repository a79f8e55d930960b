package io.kintsugi.e2e.recovery;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// A node replaces its embedded database and rebuilds the catalog without the operator.
@ExtendWith(NodeLogs.class)
@Tag("long")
class DatabaseRepairIT {
  private static final byte[] BODY = NodeS3Client.randomBytes(1, 1_000);
  private static final Duration TIMEOUT = Duration.ofMinutes(2);
  private static final int SIGKILL_EXIT_CODE = 128 + 9;

  @TempDir Path data;

  @Test
  void rebuildsAfterDamageAtRunTimeAndAfterFailedStart() throws Exception {
    try (var node = RunningNode.start(data)) {
      store(node);
      var database = new NodeDatabase(data);
      var file = database.query("SELECT pg_relation_filepath('version')").getFirst();
      // Otherwise a later read sets hint bits, which logs the page, and recovery undoes the damage.
      database.execute("VACUUM FREEZE version");
      database.execute("CHECKPOINT");
      try (var table =
          new RandomAccessFile(data.resolve("postgres/data").resolve(file).toFile(), "rw")) {
        table.seek(5_000);
        table.writeBytes("rot");
      }
      // Empties the server's cache.
      node.killPostgres();

      awaitObject(node);
      assertThat(setAside()).hasSize(1);
      await()
          .atMost(TIMEOUT)
          .ignoreExceptions()
          .untilAsserted(() ->
              assertThat(node.rest().get("/api/v1/monitoring/alerts").toString())
                  .contains(
                      "The database was damaged and has been rebuilt",
                      setAside().getFirst().toString()));
      try (var s3 = new NodeS3Client(node.s3Url())) {
        s3.put("files", "later", BODY);
      }

      node.terminate();
      Files.delete(data.resolve("postgres/data/global/pg_control"));
      node.restart();
      awaitObject(node);
      assertThat(setAside()).hasSize(2);
    }
  }

  @Test
  void rebuildsMissingAndOutdatedDatabaseAndOnRequest(@TempDir Path copy) throws Exception {
    try (var node = RunningNode.start(data)) {
      store(node);
      node.rest().post("/admin/catalog/rebuild", "{\"from_empty\": true}");
      await()
          .atMost(TIMEOUT)
          .until(
              () -> node.rest().get("/admin/catalog").at("/rebuild/phase").asText().equals("done"));
      awaitObject(node);

      node.terminate();
      Files.move(data.resolve("postgres/data"), copy.resolve("data"));
      node.restart();
      awaitObject(node);
      assertThat(setAside()).isEmpty();
      try (var s3 = new NodeS3Client(node.s3Url())) {
        s3.createBucket("later");
      }

      node.terminate();
      TestPostgres.remove(data.resolve("postgres/data"));
      Files.move(copy.resolve("data"), data.resolve("postgres/data"));
      node.restart();
      awaitObject(node);
      assertThat(setAside()).hasSize(1);
    }
  }

  @Test
  void keepsDamagedDatabaseUntilTheOriginsReturn(@TempDir Path away) throws Exception {
    try (var node = RunningNode.start(data)) {
      store(node);
      stopAndZeroObjects(node);
      List<Path> markers;
      try (var origins = Files.list(data.resolve("origins"))) {
        markers = origins.map(origin -> origin.resolve("kintsugi-origin.json")).toList();
      }
      for (int i = 0; i < markers.size(); i++) {
        Files.move(markers.get(i), away.resolve("marker-" + i));
      }
      node.restart();
      awaitCatalog(node, "damaged", "has lost rows", "rebuild-catalog --accept-gap");
      assertThat(setAside()).isEmpty();

      for (int i = 0; i < markers.size(); i++) {
        Files.move(away.resolve("marker-" + i), markers.get(i));
      }
      awaitObject(node);
      assertThat(setAside()).hasSize(1);
    }
  }

  @Test
  void continuesAfterCrashAtEveryStep() throws Exception {
    try (var node = RunningNode.start(data)) {
      store(node);
      node.terminate();
      assertThat(node.restartWithCrashPoint(CrashPoint.ROWS_QUEUED.externalName() + ":1:serving"))
          .isTrue();
      assertThatThrownBy(() -> node.rest().post("/api/v1/users", "{\"name\": \"bob\"}"))
          .isInstanceOf(IOException.class);
      assertThat(node.awaitExit(TIMEOUT)).isTrue();
      var queued = "SELECT body ->> 'name' FROM pending_row_change";
      assertThat(new NodeDatabase(data).query(queued)).contains("bob");
      node.restart();
      await().atMost(TIMEOUT).until(() -> new NodeDatabase(data).query(queued).isEmpty());

      stopAndZeroObjects(node);
      crashAt(node, CrashPoint.REPAIR_RECORDED);
      assertThat(setAside()).isEmpty();
      crashAt(node, CrashPoint.REPAIR_MOVED);
      assertThat(data.resolve("postgres/data")).doesNotExist();
      crashAt(node, CrashPoint.REPAIR_REBUILT);
      node.restart();
      awaitRepair(node, "damaged", 1);

      stopAndZeroObjects(node);
      crashAt(node, CrashPoint.REPAIR_CREATED);
      node.restart();
      awaitRepair(node, "damaged", 2);
      assertThat(node.rest().get("/api/v1/users").toString()).contains("bob");
    }
  }

  @Test
  void waitsForTheOperatorAtTheLimitAndAtGap(@TempDir Path away) throws Exception {
    try (var node = RunningNode.start(data)) {
      store(node);
      stopAndZeroObjects(node);
      for (int i = 0; i < 3; i++) {
        Files.createDirectory(data.resolve("postgres/set-aside-" + i));
      }
      List<Path> lost;
      try (var origins = Files.list(data.resolve("origins"))) {
        lost = origins.sorted().limit(3).toList();
      }
      for (var origin : lost) {
        Files.move(origin.resolve("kintsugi-origin.json"), away.resolve(origin.getFileName()));
      }
      node.restart();
      var acceptGap = "{\"accept_gap\": true}";
      awaitCatalog(node, "3 databases have been set aside", "postgres/set-aside-*");
      assertThat(node.rest().expectError("POST", "/admin/catalog/rebuild", acceptGap, 409))
          .contains("postgres/set-aside-*");

      for (var directory : setAside()) {
        Files.delete(directory);
      }
      awaitCatalog(node, "rebuild-catalog --accept-gap");
      assertThat(node.rest().expectError("POST", "/admin/catalog/rebuild", "{}", 409))
          .contains("--accept-gap");
      assertThat(setAside()).isEmpty();

      node.rest().post("/admin/catalog/rebuild", acceptGap);
      awaitCatalog(node, "\"state\":\"ready\"");
      for (var origin : lost) {
        Files.move(away.resolve(origin.getFileName()), origin.resolve("kintsugi-origin.json"));
      }
      awaitRepair(node, "damaged", 1);
    }
  }

  @Test
  void replacesDatabaseOfOlderMajorVersion() throws Exception {
    try (var node = RunningNode.start(data)) {
      store(node);
      node.terminate();
      Files.writeString(data.resolve("postgres/data/PG_VERSION"), "13\n");
      node.restart();
      awaitRepair(node, "incompatible", 1);
      assertThat(setAside().getFirst().resolve("PG_VERSION")).hasContent("13");
    }
  }

  private void stopAndZeroObjects(RunningNode node) throws Exception {
    var file = new NodeDatabase(data).query("SELECT pg_relation_filepath('object')").getFirst();
    node.terminate();
    Files.write(data.resolve("postgres/data").resolve(file), new byte[8192]);
  }

  private static void crashAt(RunningNode node, CrashPoint point) throws Exception {
    node.restartWithCrashPoint(point.externalName());
    assertThat(node.awaitExit(TIMEOUT)).as("node reached %s", point).isTrue();
    assertThat(node.exitCode()).as("exit code at %s", point).isEqualTo(SIGKILL_EXIT_CODE);
  }

  private static void awaitCatalog(RunningNode node, String... texts) {
    await()
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofMillis(500))
        .ignoreExceptions()
        .untilAsserted(
            () -> assertThat(node.rest().get("/admin/catalog").toString()).contains(texts));
  }

  /// Waits until `count` repairs are recorded, each with one old database.
  private void awaitRepair(RunningNode node, String cause, int count) throws Exception {
    awaitObject(node);
    await()
        .atMost(TIMEOUT)
        .untilAsserted(() -> {
          var state = new JsonObject(Files.readString(data.resolve("postgres.state")));
          assertThat(state.getValue("pending")).isNull();
          var completed = state.getJsonArray("completed");
          assertThat(completed).hasSize(count);
          assertThat(completed.getJsonObject(0).getString("cause")).isEqualToIgnoringCase(cause);
        });
    assertThat(setAside()).hasSize(count);
  }

  private void store(RunningNode node) {
    try (var s3 = new NodeS3Client(node.s3Url())) {
      s3.createBucket("files");
      s3.put("files", "key", BODY);
    }
    await().atMost(TIMEOUT).until(() -> Files.exists(data.resolve("postgres.state")));
  }

  /// Requests may fail during the repair, but the object must never appear not to exist.
  private static void awaitObject(RunningNode node) {
    try (var s3 = new NodeS3Client(node.s3Url())) {
      var body =
          await()
              .atMost(TIMEOUT)
              .pollInterval(Duration.ofMillis(500))
              .ignoreExceptions()
              .until(() -> s3.find("files", "key"), _ -> true);
      assertThat(body).isEqualTo(BODY);
    }
  }

  private List<Path> setAside() throws Exception {
    try (var entries = Files.list(data.resolve("postgres").toRealPath())) {
      return entries
          .filter(path -> path.getFileName().toString().startsWith("set-aside-"))
          .toList();
    }
  }
}
