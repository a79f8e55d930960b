package io.kintsugi.e2e.pool;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.SimulatedHardware;
import io.kintsugi.gateway.rest.OpenApiValidator;
import io.kintsugi.gateway.rest.RestTestClient;
import io.kintsugi.testing.ExpectedErrors;
import io.kintsugi.tool.cli.CliResult;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Manages the storage classes of a node with nine disks, of which its file declares three as
/// `fast`.
@ExtendWith({NodeLogs.class, SimulatedHardware.class})
@ExpectedErrors("During originDoesNotInheritTheClassOfAFailedAttempt")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Tag("long")
class StorageClassAdministrationIT {
  private static final byte[] CONTENT = NodeS3Client.randomBytes(1, 400_000);
  private static final String CLASSES = "/api/v1/storage-classes";
  private static final String DECLARED =
      """
      [[buckets]]
      name = "builds"
      storage_class = "fast"

      [[storage_classes]]
      name = "fast"
      origins = ["disk-1", "disk-2", "disk-3"]
      """;

  @TempDir private static Path temp;
  private static RunningNode node;
  private static NodeS3Client s3;
  private static RestTestClient rest;

  @BeforeAll
  static void startNode() throws Exception {
    node =
        RunningNode.start(
            temp.resolve("data"), "--origins=9", "--watch", "--config=" + declare(""));
    s3 = new NodeS3Client(node.s3Url());
    rest = new RestTestClient(URI.create(node.httpUrl()).getPort());
  }

  @AfterAll
  static void stopNode() {
    try (var _ = node;
        var _ = s3;
        var _ = rest) {}
  }

  private static Path declare(String more) throws Exception {
    return Files.writeString(temp.resolve("kintsugi.toml"), DECLARED + more);
  }

  private static CliResult run(String command) {
    return CliResult.run(Map.of("KINTSUGI_URL", node.httpUrl()), command.split(" ", -1));
  }

  private static String succeed(String command) {
    var result = run(command);
    assertThat(result.code()).as("%s: %s", command, result.err()).isZero();
    return result.out();
  }

  private static void assertRefused(String command, String... reasons) {
    var result = run(command);
    assertThat(result.code()).as("%s: %s", command, result.out()).isEqualTo(1);
    assertThat(result.err()).contains(reasons);
  }

  private static JsonNode show(String name) throws Exception {
    return node.rest().get(CLASSES + "/" + name);
  }

  @Test
  void declaredBucketWritesToItsDeclaredClass() throws Exception {
    s3.put("builds", "k", CONTENT);

    assertThat(s3.client().headObject(r -> r.bucket("builds").key("k")).storageClassAsString())
        .isEqualTo("fast");
    assertThat(succeed("buckets list")).containsPattern("builds .* 2\\+1 .* fast");
    assertThat(succeed("origins list")).containsPattern("disk-1 .* fast");
    assertThat(succeed("pool explain --storage-class FAST"))
        .contains("disk-1")
        .doesNotContain("disk-4");
    assertRefused("buckets set builds --layout 1+1", "has that of its storage class fast");
    assertRefused("classes remove fast", "Cannot remove storage class fast: it ");
  }

  @Test
  void invalidClassIsRefusedWithTheReason() {
    assertRefused("classes create FAST disk-4,disk-5", "exists already");
    assertRefused("classes create glacier disk-4,disk-5", "one of S3's names");
    assertRefused("classes create x disk-3 disk-4", "disk-3 cannot be in both");
    assertRefused("classes create x disk-4 typo", "Origin 'typo' does not exist");
    assertRefused("classes create x disk-4 disk-5 --layout 2+1", "needs 3 failure domains");
    assertRefused("classes create x disk-4", "no lost disk", "--accept-risk weaker-class");
    assertRefused("classes set fast --overflow fast", "cycle: fast -> fast");
    assertRefused("classes set fast --remove-origin disk-1", "needs 3 failure domains");
    assertRefused("classes set standard --layout 2+1", "built in");
    assertRefused("classes show x", "does not exist");
    assertRefused("buckets add typo --storage-class x", "Storage class 'x' does not exist");
    assertRefused("buckets show typo", "NOT_FOUND");
  }

  @Test
  void operationsConformToTheOpenApiDocumentAndAreAudited() {
    call("POST", CLASSES, "{\"name\":\"Spare\",\"origins\":[\"disk-8\",\"disk-9\"]}", 201);
    call("PATCH", CLASSES + "/spare", "{\"overflow\":\"fast\",\"add_users\":[\"ann\"]}", 200);
    call("GET", CLASSES + "/SPARE", null, 200);
    call("GET", CLASSES, null, 200);
    call("GET", "/api/v1/storage-class-proposals", null, 200);
    call("DELETE", CLASSES + "/spare", null, 200);

    assertThat(succeed("system audit"))
        .contains("createStorageClass", "add_users=[\"ann\"]", "removeStorageClass");
  }

  private static void call(String method, String path, @Nullable String body, int status) {
    var response = rest.call(method, path, body);
    assertThat(response.status()).as(response.response().body()).isEqualTo(status);
    new OpenApiValidator(rest.get("/openapi.json").json())
        .assertConforms(method, path.replaceFirst("(?i)spare$", "{id}"), status, response.json());
  }

  @Test
  void ofConcurrentClassesOverOneOriginOnlyOneIsCreated() throws Exception {
    List<Callable<CliResult>> calls =
        Stream.of("p disk-4,disk-5", "q disk-4,disk-6", "r disk-4,disk-7")
            .<Callable<CliResult>>map(arguments -> () -> run("--json classes create " + arguments))
            .toList();
    try (var callers = Executors.newFixedThreadPool(calls.size())) {
      var created =
          callers.invokeAll(calls).stream()
              .map(call -> call.resultNow())
              .filter(result -> result.code() == 0)
              .toList();
      assertThat(created).hasSize(1);
      succeed("classes remove " + created.getFirst().json().path("name").asText());
    }
  }

  @Test
  void classStaysWhileRetainedDataOrAnOpenUploadIsInIt() {
    succeed("classes create kept disk-8,disk-9");
    succeed("buckets add kept --storage-class kept --soft-delete 1d");
    s3.put("kept", "k", CONTENT);
    s3.client().deleteObject(r -> r.bucket("kept").key("k"));
    succeed("buckets remove kept");
    assertRefused("classes remove kept", "it holds data");
    succeed("buckets purge kept --confirm-purge");

    var upload =
        s3.client().createMultipartUpload(r -> r.bucket("builds").key("u").storageClass("kept"));
    assertRefused("classes remove kept", "an open upload");
    s3.client().abortMultipartUpload(r -> r.bucket("builds").key("u").uploadId(upload.uploadId()));
    succeed("classes remove kept");
  }

  @Test
  void classKeepsWhatALifecycleRuleNames() {
    succeed("classes create cold disk-8,disk-9 --s3-name GLACIER,STANDARD_IA");
    succeed("expiry add old --bucket builds --prefix old/ --transition GLACIER=30d");

    assertRefused("classes remove cold", "a rule of bucket builds moves data to it");
    assertRefused("classes set cold --remove-s3-name glacier", "a rule of bucket builds");
    succeed("classes set cold --remove-s3-name standard_ia");

    s3.client().deleteBucketLifecycle(r -> r.bucket("builds"));
    succeed("classes remove cold");
  }

  @Test
  void originsOfAClassAreJudgedByThatClass() {
    succeed("origins set disk-1 write_enabled=false");
    try {
      assertRefused("origins set disk-2 write_enabled=false", "--accept-risk writes-stop");
      assertRefused("origins drain disk-2", "--accept-risk writes-stop");
    } finally {
      succeed("origins set disk-1 write_enabled=true");
      succeed("origins set disk-2 write_enabled=true");
    }
  }

  @Test
  void deepScanMeasuresTheDisksForProposals() throws Exception {
    for (int i = 0; i < 10; i++) {
      s3.put("builds", "measured-" + i, CONTENT);
    }
    assertThat(node.rest().deepScanIssues()).isEmpty();

    assertThat(succeed("classes propose")).containsPattern("disk-1 +fast +(fast|seeking) +\\d");
  }

  @Test
  @Order(Order.DEFAULT + 1)
  void newOriginJoinsItsClassAndKeepsItWhenItIsReplaced() throws Exception {
    var disk = Files.createDirectory(temp.resolve("ssd"));
    var add =
        "origins add ssd local path=" + disk + " --accept-risk unmounted-disk --storage-class ";
    assertRefused(add + "typo", "Storage class 'typo' does not exist");
    assertThat(disk).isEmptyDirectory();

    assertThat(succeed(add + "fast")).containsPattern("ssd .* fast");

    Files.move(disk, temp.resolve("failed"));
    Files.createDirectory(disk);
    succeed("origins check ssd");
    assertThat(succeed("origins replace ssd --accept-risk unmounted-disk"))
        .containsPattern("ssd .* fast");
  }

  @Test
  @Order(Order.DEFAULT + 1)
  void originDoesNotInheritTheClassOfAFailedAttempt() throws Exception {
    var database = new NodeDatabase(temp.resolve("data"));
    var disk = Files.createDirectory(temp.resolve("usb"));
    var add = "origins add usb local path=" + disk + " --accept-risk unmounted-disk";
    database.execute(
        "ALTER TABLE origin_definition ADD CONSTRAINT no_usb CHECK (origin_id <> 'usb')");
    assertThat(run(add + " --storage-class fast").code()).isEqualTo(1);
    database.execute("ALTER TABLE origin_definition DROP CONSTRAINT no_usb");

    succeed(add);

    assertThat(show("fast").path("origins").toString()).doesNotContain("usb");
    succeed("origins remove usb --force");
  }

  @Test
  @Order(Order.DEFAULT + 2)
  void bucketMovesToAWeakerClassOnlyIfThatIsAccepted() throws Exception {
    succeed("buckets add photos");
    s3.put("photos", "k", CONTENT);

    assertRefused(
        "buckets set photos --storage-class fast", "1 lost disk instead of 2", "weaker-class");
    succeed("buckets set photos --storage-class fast --accept-risk weaker-class");

    assertThat(node.rest().get("/api/v1/buckets/photos").path("storage_class").asText())
        .isEqualTo("fast");
    assertThat(s3.get("photos", "k")).isEqualTo(CONTENT);
  }

  @Test
  @Order(Order.DEFAULT + 3)
  void reloadAppliesClassesInTheOrderThatTheyNeed() throws Exception {
    declare(
        """
        overflow = "archive"

        [[storage_classes]]
        name = "archive"
        origins = ["disk-4", "disk-5", "disk-6", "disk-7", "disk-8", "disk-9"]
        s3_names = ["STANDARD"]
        """);

    await().until(() -> show("fast").path("overflow").asText().equals("archive"));
    assertThat(show("fast").path("origins")).hasSize(4);
    assertThat(succeed("classes list")).containsPattern("archive \\(default\\) +4\\+2");
    assertThat(succeed("buckets add logs"))
        .containsPattern("logs .* 4\\+2 .* archive")
        .doesNotContain("redundancy");
    s3.put("logs", "k", CONTENT);
    assertRefused("classes set archive --remove-s3-name STANDARD", "no origin would be left");
  }

  @Test
  @Order(Order.DEFAULT + 4)
  void originOutsideEveryClassIsSaidToGetNoDataAndAddsNoRoom() throws Exception {
    var disk = Files.createDirectory(temp.resolve("idle"));

    var added = run("origins add idle local path=" + disk + " --accept-risk unmounted-disk");

    assertThat(added.err()).contains("gets no data", "classes set archive --add-origin idle");
    assertThat(run("status").out()).contains("in no storage class");
    assertThat(node.rest().get("/api/v1/pool/capacity").path("layouts"))
        .isNotEmpty()
        .allSatisfy(room -> assertThat(room.path("layout").asText()).contains("@"));
  }

  @Test
  @Order(Order.DEFAULT + 5)
  void refusedChangeInTheFileDoesNotKeepTheNodeDown() throws Exception {
    node.terminate();
    declare("layout = \"3+0\"");
    node.restart();

    assertThat(node.outputLines())
        .anyMatch(line -> line.contains("Declared change is not applied"));
    assertThat(show("fast").at("/layout/m").asInt()).isEqualTo(1);
  }
}
