package io.kintsugi.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.sql.TestPostgres;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// A node replaces its embedded database and rebuilds the catalog without the operator.
class DatabaseRepairIT {
  private static final byte[] BODY = NodeS3Client.randomBytes(1, 1_000);
  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  @TempDir Path data;

  @Test
  void rebuildsAfterDamageAtRunTimeAndAfterFailedStart() throws Exception {
    try (var node = RunningNode.start(data)) {
      store(node);
      var database = new NodeDatabase(data);
      var file = database.query("SELECT pg_relation_filepath('version')").getFirst();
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
  @Tag("long")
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
  @Tag("long")
  void keepsDamagedDatabaseUntilTheOriginsReturn(@TempDir Path away) throws Exception {
    try (var node = RunningNode.start(data)) {
      store(node);
      var file = new NodeDatabase(data).query("SELECT pg_relation_filepath('object')").getFirst();
      node.terminate();
      Files.write(data.resolve("postgres/data").resolve(file), new byte[8192]);
      List<Path> markers;
      try (var origins = Files.list(data.resolve("origins"))) {
        markers = origins.map(origin -> origin.resolve("kintsugi-origin.json")).toList();
      }
      for (int i = 0; i < markers.size(); i++) {
        Files.move(markers.get(i), away.resolve("marker-" + i));
      }
      node.restart();
      await()
          .atMost(TIMEOUT)
          .untilAsserted(() ->
              assertThat(node.rest().get("/admin/catalog").toString())
                  .contains("damaged", "has lost rows", "rebuild-catalog --accept-gap"));
      assertThat(setAside()).isEmpty();

      for (int i = 0; i < markers.size(); i++) {
        Files.move(away.resolve("marker-" + i), markers.get(i));
      }
      awaitObject(node);
      assertThat(setAside()).hasSize(1);
    }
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
