package io.kintsugi.e2e.pool;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.tool.cli.CliResult;
import io.vertx.core.json.JsonObject;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import software.amazon.awssdk.services.s3.model.S3Exception;

/// Tests the gate for dangerous actions on a pool of eight disks with a 6+2 object.
@ExtendWith(NodeLogs.class)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class DangerousActionsIT {
  private static final int DISKS = 8;
  private static final byte[] CONTENT = NodeS3Client.randomBytes(1, 1_000_000);

  @TempDir private static Path data;
  @TempDir private static Path files;
  private static RunningNode node;
  private static NodeS3Client store;

  @BeforeAll
  static void startNode() throws Exception {
    node = RunningNode.start(data, "--origins", Integer.toString(DISKS));
    store = new NodeS3Client(node.s3Url());
    store.createBucket("photos");
    store.put("photos", "k", CONTENT);
    node.rest().awaitFullRedundancy();
  }

  @AfterAll
  static void stopNode() {
    store.close();
    node.close();
  }

  @AfterEach
  void restorePool() throws Exception {
    node.rest().patch("/api/v1/pool", "{\"min_healthy_backends\":1}");
    for (int i = 1; i <= DISKS; i++) {
      succeed(
          "origins set disk-%d enabled=true read_enabled=true write_enabled=true reserve_bytes=64MB capacity=0 domain=disk-%d"
              .formatted(i, i));
      succeed("origins force disk-%d measured".formatted(i));
    }
    await()
        .atMost(Duration.ofMinutes(1))
        .untilAsserted(() ->
            assertThat(node.rest().get("/api/v1/origins").findValues("writable"))
                .filteredOn(writable -> writable.asBoolean())
                .hasSize(DISKS));
  }

  private static CliResult run(String command) {
    return CliResult.run(Map.of("KINTSUGI_URL", node.httpUrl()), command.split(" ", -1));
  }

  private static void succeed(String command) {
    var result = run(command);
    assertThat(result.code()).as("%s: %s", command, result.err()).isZero();
  }

  private static void assertRefused(String command, String risk, String consequence) {
    var result = run(command);
    assertThat(result.code()).as(command).isEqualTo(1);
    assertThat(result.err()).contains(consequence, "add --accept-risk " + risk);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {
        "origins set disk-%d enabled=false",
        "origins set disk-%d read_enabled=false",
        "origins force disk-%d unhealthy --for 10m"
      })
  void thirdDiskStaysUnlessUnreadableDataIsAccepted(String command) throws Exception {
    succeed(command.formatted(1));
    succeed(command.formatted(2));

    assertRefused(command.formatted(3), "unreadable-data", "1 object in 1 segment");
    assertRefused(command.formatted(3) + " --accept-risk writes-stop", "unreadable-data", "disk-2");
    assertThat(store.get("photos", "k")).isEqualTo(CONTENT);

    succeed(command.formatted(3) + " --accept-risk unreadable-data");
  }

  @Test
  void ofConcurrentDisablesOnlyTheHarmlessOnesSucceed() throws Exception {
    List<Callable<Integer>> calls =
        IntStream.rangeClosed(1, DISKS)
            .<Callable<Integer>>mapToObj(
                i -> () -> run("origins set disk-" + i + " enabled=false").code())
            .toList();
    try (var callers = Executors.newFixedThreadPool(DISKS)) {
      assertThat(callers.invokeAll(calls)).filteredOn(code -> code.resultNow() == 0).hasSize(2);
    }
    assertThat(store.get("photos", "k")).isEqualTo(CONTENT);
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"write_enabled=false", "reserve_bytes=900TB", "capacity=1MB", "domain=disk-8"})
  void lastOriginsThatWritesNeedAreKept(String setting) {
    for (int i = 1; i <= 5; i++) {
      succeed("origins set disk-%d %s".formatted(i, setting));
    }
    assertRefused("origins set disk-6 " + setting, "writes-stop", "needs 3 writable origins");
    assertRefused("origins drain disk-6", "writes-stop", "would offer 2 (at most 2 count per");
  }

  @Test
  void minimumOfHealthyOriginsMustBeReachable() throws Exception {
    var refusal =
        node.rest().expectError("PATCH", "/api/v1/pool", "{\"min_healthy_backends\":20}", 409);
    assertThat(new JsonObject(refusal).getJsonObject("details").getString("risk"))
        .isEqualTo("writes-stop");
    assertThat(refusal).contains("requires 20 healthy origins and the pool would have 8");

    node.rest().patch("/api/v1/pool", "{\"min_healthy_backends\":8}");
    assertRefused("origins set disk-1 enabled=false", "writes-stop", "would have 7");

    node.rest().patch("/api/v1/pool?accept_risk=writes-stop", "{\"min_healthy_backends\":20}");
    assertThatThrownBy(() -> store.put("photos", "new", CONTENT)).isInstanceOf(S3Exception.class);
    assertThat(node.rest().get("/api/v1/audit?search=updatePool").toString())
        .contains("accept_risk=writes-stop");
    node.rest().expectError("PATCH", "/api/v1/pool?accept_risk=everything", "{}", 400);
  }

  @Test
  void backupThatWouldStopWritesIsRefused(@TempDir Path directory) throws Exception {
    var backup = directory.resolve("backup");
    node.rest().patch("/api/v1/pool", "{\"min_healthy_backends\":7}");
    succeed("origins force disk-1 unhealthy --for 10m");
    succeed("backup create " + backup);
    node.rest().patch("/api/v1/pool", "{\"min_healthy_backends\":1}");
    succeed("origins force disk-1 measured");
    succeed("origins set disk-2 enabled=false");

    assertRefused("backup restore " + backup, "writes-stop", "requires 7 healthy origins");
    assertThat(node.rest().get("/api/v1/pool").path("min_healthy_backends").asInt()).isOne();

    succeed("origins set disk-2 enabled=true");
    await().atMost(Duration.ofMinutes(1)).untilAsserted(() -> succeed("backup restore " + backup));
    // No pause: the next change is judged with the restored minimum and override.
    assertRefused("origins set disk-3 enabled=false", "writes-stop", "would have 6");
  }

  /// It runs last, because the other tests count the objects.
  @Test
  @Order(Integer.MAX_VALUE)
  void backupReturnsOriginsLayoutsLocksTreesAndNotifications(@TempDir Path directory)
      throws Exception {
    var rest = node.rest();
    var backup = directory.resolve("backup");
    var target = "/api/v1/notifications/targets/hook";
    var rules = "/api/v1/notifications/buckets/kept";
    var lock = "/api/v1/buckets/kept/object-lock";
    var retention =
        "{\"enabled\":true,\"default_retention\":{\"mode\":\"GOVERNANCE\",\"days\":%d}}";
    var tree = "{\"sources\":[{\"origin\":\"share\"}],\"exclude\":[%s]}";
    succeed("buckets add kept --layout 2+1");
    store.put("kept", "k", new byte[] {1});
    rest.put("/api/v1/buckets/kept", "{\"versioning\":\"Enabled\"}");
    rest.put("/api/v1/buckets/plain", "{\"versioning\":\"Enabled\"}");
    rest.put(lock, retention.formatted(2));
    rest.post(
        "/api/v1/notifications/targets",
        JsonObject.of("name", "hook", "url", node.httpUrl() + "/hook", "enabled", false).encode());
    rest.put(rules, "{\"rules\":[{\"target\":\"hook\",\"events\":[\"s3:ObjectCreated:*\"]}]}");
    for (var id : List.of("share", "gone")) {
      var path = Files.createDirectory(directory.resolve(id));
      succeed("origins add %s local role=files path=%s".formatted(id, path));
    }
    rest.put("/api/v1/trees/docs", tree.formatted("\"*.tmp\""));
    succeed("backup create " + backup);

    succeed("origins set disk-3 priority=7 enabled=false");
    succeed("origins remove gone");
    succeed("buckets set kept --layout 2+2");
    rest.put(lock, retention.formatted(1));
    rest.put("/api/v1/buckets/plain/object-lock", "{\"enabled\":true}");
    rest.delete(target + "?force=true");
    rest.put("/api/v1/trees/docs", tree.formatted(""));

    var restore = "backup restore %s --accept-risk wider-access".formatted(backup);
    assertRefused(restore, "lower-protection", "bucket kept would survive fewer losses");
    restore += " --accept-risk lower-protection";
    assertThat(run(restore + " --dry-run --keep-restrictions").out())
        .containsPattern("event-target +hook +missing +keep +restrictions are kept")
        .contains("--keep-restrictions wins over")
        .containsPattern("bucket-notifications +kept +missing +keep .*target hook does not exist");
    var result = run(restore);
    assertThat(result.code()).as(result.err()).isZero();
    assertThat(result.out())
        .containsPattern("origin +disk-3 +changed +restored +enabled: false now")
        .containsPattern("origin +gone +missing +kept +a restore adds no origin")
        .containsPattern("bucket-object-lock +kept +changed +restored +GOVERNANCE for 1d now")
        .containsPattern("bucket-object-lock +plain +only here +kept .*cannot be turned off");
    assertThat(rest.get("/api/v1/origins/disk-3").findValue("priority").asInt()).isEqualTo(100);
    assertThat(rest.get("/api/v1/buckets/kept").at("/layout/m").asInt()).isOne();
    assertThat(rest.get(rules).path("rules")).hasSize(1);
    assertThat(rest.get("/api/v1/trees/docs").path("exclude")).hasSize(1);

    rest.patch(target, "{\"max_backlog\":5}");
    assertThat(run(restore).out()).contains("max_backlog: 5 now", "undid 1 of 3 differences");
    assertThat(run(restore).out()).contains("undid 0 of 2 differences");
  }

  @Test
  void layoutMustFitThePool() {
    assertRefused("buckets add wide --layout 2+8", "writes-stop", "needs 9 writable origins");
    assertThat(run("buckets show wide").code()).isEqualTo(1);
    assertRefused(
        "buckets set photos --layout 8+2 --on-shortage refuse", "writes-stop", "needs 10");
    assertRefused("buckets set photos --layout 7+1", "lower-protection", "1 versions");
  }

  @Test
  void onlySourceOfATreeIsKept() throws Exception {
    succeed("origins add nas local role=files path=" + files);
    node.rest().put("/api/v1/trees/notes", "{\"sources\":[{\"origin\":\"nas\"}],\"writes\":true}");
    assertRefused("origins set nas enabled=false", "unreadable-data", "all its files");
    assertRefused("origins set nas write_enabled=false", "writes-stop", "tree notes");
    assertRefused("origins remove nas", "unreadable-data", "notes");
    succeed("origins remove nas --accept-risk unreadable-data");
  }

  /// The only copy belongs to a deleted small object, which soft delete retains in a pack.
  @Test
  @Order(Integer.MAX_VALUE - 1)
  void diskWithTheOnlyCopyIsNeitherReplacedNorRemoved() throws Exception {
    succeed("buckets add scratch --layout 1+0 --soft-delete 7d");
    store.put("scratch", "k", new byte[100]);
    var id = run("buckets explain scratch/k --json").json().findValue("origin").asText();
    store.client().deleteObject(request -> request.bucket("scratch").key("k"));
    var other = id.equals("disk-1") ? "disk-2" : "disk-1";
    assertRefused("origins remove " + other, "lower-protection", "Drain it first");
    assertRefused(
        "origins remove " + id + " --accept-risk lower-protection", "data-loss", "1 segment");

    var root = data.resolve("origins").resolve(id);
    Files.move(root, data.resolve("unmounted"));
    Files.createDirectory(root);
    assertRefused("origins replace " + id, "data-loss", "1 object in 1 segment would be lost");
    assertThat(root).isEmptyDirectory();

    succeed("origins replace " + id + " --accept-risk data-loss");
    assertThat(store.get("photos", "k")).isEqualTo(CONTENT);
  }
}
