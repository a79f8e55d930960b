package io.kintsugi.e2e.retention;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.ExternalS3Clients;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.SimulatedHardware;
import io.kintsugi.gateway.rest.OpenApiValidator;
import io.kintsugi.tool.cli.CliResult;
import io.vertx.core.json.JsonObject;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.utils.Md5Utils;

/// Tests transitions and overflows on a real node, with the AWS CLI, mc and the command line.
@ExtendWith({NodeLogs.class, SimulatedHardware.class})
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class LifecycleTransitionIT {
  private static final String RULES = "/admin/policy/retention/buckets/";
  private static final byte[] BODY = NodeS3Client.randomBytes(1, 1_000_000);
  private static final Duration TIMEOUT = Duration.ofSeconds(90);

  @TempDir private static Path data;
  @TempDir private static Path work;
  private static RunningNode node;
  private static NodeS3Client store;
  private static ExternalS3Clients clients;

  @BeforeAll
  static void startNode() {
    node = RunningNode.start(data, "--origins", "10");
    store = new NodeS3Client(node.s3Url());
    clients = new ExternalS3Clients(node, work);
    cli("classes create archive disk-4 disk-5 disk-6 --layout 2+1 --s3-name GLACIER");
    cli("classes create fast disk-1 disk-2 disk-3 --layout 2+1");
    for (var origin : List.of("disk-4", "disk-5", "disk-6")) {
      cli("origins set " + origin + " cost_per_gb=100");
    }
  }

  @AfterAll
  static void stopNode() {
    store.close();
    node.close();
  }

  private static CliResult tryCli(String command) {
    return CliResult.run(Map.of("KINTSUGI_URL", node.httpUrl()), command.split(" ", -1));
  }

  private static String cli(String command) {
    var result = tryCli(command);
    assertThat(result.code()).as("%s: %s", command, result).isZero();
    return result.out();
  }

  private static String classOf(String bucket, String key) {
    return String.valueOf(
        store.client().headObject(b -> b.bucket(bucket).key(key)).storageClassAsString());
  }

  private static void sweep() {
    cli("expiry run");
    assertThat(
            await()
                .atMost(TIMEOUT)
                .until(() -> cli("expiry status"), out -> !out.startsWith("running")))
        .startsWith("completed");
  }

  @Test
  void rulesOfTheAwsCliReadBackAndMoveObjects() throws Exception {
    cli("buckets add logs --storage-class fast");
    List.of("now/a", "dated/a", "later/a").forEach(key -> store.put("logs", key, BODY));
    store.put("logs", "now/small", new byte[100]);
    var before = store.client().headObject(b -> b.bucket("logs").key("now/a"));
    var rules =
        """
        {"Rules": [
          {"ID": "now", "Status": "Enabled", "Filter": {"Prefix": "now/"},
           "Transitions": [{"Days": 0, "StorageClass": "GLACIER"}], "Expiration": {"Days": 9}},
          {"ID": "later", "Status": "Enabled", "Filter": {"And": {"Prefix": "later/", "ObjectSizeGreaterThan": 1}},
           "Transitions": [{"Days": 30, "StorageClass": "archive"}, {"Days": 10, "StorageClass": "fast"}],
           "NoncurrentVersionTransitions": [{"NoncurrentDays": 3, "NewerNoncurrentVersions": 2, "StorageClass": "archive"}]}]}
        """;

    clients.aws(
        "s3api",
        "put-bucket-lifecycle-configuration",
        "--bucket",
        "logs",
        "--lifecycle-configuration",
        rules);
    var read =
        new JsonObject(
            clients.aws("s3api", "get-bucket-lifecycle-configuration", "--bucket", "logs"));
    assertThat(read.getJsonArray("Rules")).isEqualTo(new JsonObject(rules).getJsonArray("Rules"));
    var unknown =
        clients.tryAws(
            "s3api",
            "put-bucket-lifecycle-configuration",
            "--bucket",
            "logs",
            "--lifecycle-configuration",
            rules.replace("GLACIER", "DEEP_ARCHIVE"));
    assertThat(unknown.output()).contains("InvalidStorageClass", "'DEEP_ARCHIVE' does not exist");

    var add =
        "expiry add dated --bucket logs --prefix dated/ --transition archive=2020-01-01T00:00:00Z";
    assertThat(cli(add + " --dry-run"))
        .containsPattern("fast +archive +2 ")
        .contains("changes by +0.30");
    assertThat(cli("buckets set logs --storage-class archive --dry-run"))
        .containsPattern("fast +archive +4 ");
    cli(add);
    assertThat(cli("expiry add now --bucket logs --prefix now/ --set expire_after=20d"))
        .contains("20d", "to GLACIER after 0s");
    sweep();

    await()
        .atMost(TIMEOUT)
        .until(() ->
            classOf("logs", "now/a").equals("archive")
                && classOf("logs", "dated/a").equals("archive"));
    assertThat(classOf("logs", "later/a")).isEqualTo("fast");
    assertThat(classOf("logs", "now/small")).isEqualTo("fast");
    assertThat(store.get("logs", "now/a")).isEqualTo(BODY);
    var after = store.client().headObject(b -> b.bucket("logs").key("now/a"));
    assertThat(List.of(after.eTag(), after.lastModified()))
        .containsExactly(before.eTag(), before.lastModified());
    var openApi = new OpenApiValidator(new JsonObject(node.rest().text("/openapi.json")));
    Map.of(
            RULES + "logs",
            RULES + "{name}",
            "/admin/policy/retention/sweep",
            "/admin/policy/retention/sweep",
            "/admin/storage-class-preview?bucket=logs&storage_class=archive",
            "/admin/storage-class-preview")
        .forEach((path, template) -> assertConforms(openApi, path, template));
  }

  @Test
  void objectWithACustomerKeyMovesWithoutThatKey() {
    cli("buckets add secrets --storage-class fast");
    var secret = NodeS3Client.randomBytes(2, 32);
    var key = Base64.getEncoder().encodeToString(secret);
    var md5 = Md5Utils.md5AsBase64(secret);
    store
        .client()
        .putObject(
            b ->
                b.bucket("secrets")
                    .key("a")
                    .sseCustomerAlgorithm("AES256")
                    .sseCustomerKey(key)
                    .sseCustomerKeyMD5(md5),
            RequestBody.fromBytes(BODY));

    cli("buckets set secrets --storage-class archive");

    await()
        .atMost(TIMEOUT)
        .until(() ->
            store
                .client()
                .listObjectsV2(b -> b.bucket("secrets"))
                .contents()
                .getFirst()
                .storageClassAsString()
                .equals("archive"));
    var moved =
        store
            .client()
            .getObjectAsBytes(b ->
                b.bucket("secrets")
                    .key("a")
                    .sseCustomerAlgorithm("AES256")
                    .sseCustomerKey(key)
                    .sseCustomerKeyMD5(md5));
    assertThat(moved.asByteArray()).isEqualTo(BODY);
  }

  private static void assertConforms(OpenApiValidator openApi, String path, String template) {
    try {
      openApi.assertConforms("GET", template, 200, new JsonObject(node.rest().text(path)));
    } catch (Exception e) {
      throw new AssertionError(e);
    }
  }

  @Test
  void mcAddsListsAndImportsRulesOnceAWeakerClassIsAccepted() throws Exception {
    cli("buckets add safe --layout 2+2");
    var add =
        "ilm rule add kintsugi/safe --prefix a/ --transition-days 0 --transition-tier archive"
            + " --noncurrent-transition-days 5 --noncurrent-transition-tier archive --expire-days 400";
    var first =
        "expiry add first --bucket safe --prefix z/ --noncurrent-transition archive=7d,keep=3";

    assertThatThrownBy(() -> mc(add)).hasMessageContaining("S3 cannot accept that risk");
    assertThat(tryCli(first).err()).contains("1 lost disk instead of 2", "weaker-class");
    cli(first + " --accept-risk weaker-class");
    mc(add);

    assertThat(mc("ilm tier ls kintsugi")).contains("ARCHIVE", "FAST");
    assertThat(mc("ilm rule ls kintsugi/safe")).contains("ARCHIVE", "400");
    var exported = mc("ilm rule export kintsugi/safe");
    var stored = node.rest().get(RULES + "safe");
    assertThat(stored.has("warnings")).isFalse();
    assertThat(stored.at("/rules/0/transitions/0/keep_noncurrent").asInt()).isEqualTo(3);
    assertThat(stored.at("/rules/1/transitions")).hasSize(2);
    cli("buckets add copy --storage-class fast");
    clients.mcWithInput(exported, "ilm", "rule", "import", "kintsugi/copy");
    assertThat(node.rest().get(RULES + "copy").path("rules")).isEqualTo(stored.path("rules"));
  }

  private static String mc(String command) throws Exception {
    return clients.mc(command.split(" ", -1));
  }

  /// Runs last, because it fills the class `fast`.
  @Test
  @Order(Integer.MAX_VALUE)
  @Tag("long")
  void classAboveItsLevelPassesOnItsOldestDataAndNoMore() throws Exception {
    var moved =
        "SELECT key FROM version WHERE storage_class = 'archive' AND key LIKE 'build-%' ORDER BY key";
    for (var origin : List.of("disk-1", "disk-2", "disk-3")) {
      cli("origins set " + origin + " reserve_bytes=0 capacity=50000000");
    }
    cli("buckets add builds --storage-class fast");
    var keys = IntStream.range(10, 80).mapToObj(i -> "build-" + i).toList();
    keys.forEach(key -> store.put("builds", key, BODY));
    // Seventy of about a hundred megabytes are used, and the goal is 45.
    await()
        .atMost(TIMEOUT)
        .until(() -> node.rest().get("/api/v1/origins/disk-1").path("used").asLong() > 35_000_000);
    cli("classes set fast --overflow archive --overflow-percent 50");

    await().atMost(TIMEOUT).until(() -> classOf("builds", "build-30").equals("archive"));
    var database = new NodeDatabase(data);
    var first = database.query(moved);
    assertThat(first).hasSizeBetween(24, 32).isEqualTo(keys.subList(0, first.size()));
    await()
        .during(Duration.ofSeconds(15))
        .atMost(TIMEOUT)
        .until(() -> database.query(moved).equals(first));
    assertThat(store.get("builds", "build-10")).isEqualTo(BODY);
  }
}
