package io.kintsugi.e2e.dashboard;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.NodeLogs;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.net.URLEncoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.openqa.selenium.By;
import org.openqa.selenium.Keys;

/// Tests the uploads of the dashboard and its System page, which share a node to save its start.
@ExtendWith(NodeLogs.class)
@Tag("long")
class DashboardUploadAndSystemIT extends DashboardFixture {
  private static final String BUCKET = "/api/v1/buckets/files";
  private static final String SECOND_PART = "/parts/2";
  private static final int LOST = 0;
  private static final int ALWAYS = 1_000;

  /// Just over one part of 8 MiB, and different at every offset.
  private static final String TWO_PARTS =
      IntStream.range(1_000_000, 2_200_000)
          .mapToObj(Integer::toString)
          .collect(Collectors.joining());

  /// Records the requests of uploads, and falsifies the status of some after the node has served
  /// them.
  private static final String INTERCEPT_REQUESTS =
      """
      const { open } = XMLHttpRequest.prototype;
      XMLHttpRequest.prototype.open = function (method, path) {
        const request = `${method} ${path}`;
        requests.push(request);
        if (window.fault && request.includes(fault.text) && fault.times-- > 0) {
          Object.defineProperty(this, 'status', { value: fault.status });
        }
        open.call(this, method, path);
      };
      """;

  private Path treeDirectory;

  @BeforeAll
  void createBucketAndTree() throws IOException {
    admin("PUT", BUCKET, "{}");
    treeDirectory = Files.createDirectory(temp.resolve("nas"));
    var origin =
        JsonObject.of(
            "id", "nas", "origin_type", "local", "role", "files", "path", treeDirectory.toString());
    admin("POST", "/api/v1/origins", origin.encode());
    admin("PUT", "/api/v1/trees/album", "{\"sources\": [{\"origin\": \"nas\"}], \"writes\": true}");
    browser.driver().executeScript(INTERCEPT_REQUESTS);
  }

  @BeforeEach
  void openBucket() {
    browser.driver().executeScript("window.requests = []; window.fault = null");
    open("buckets?bucket=files");
    browser.awaitText("h1", "files");
  }

  @AfterEach
  void noPartsAreLeft() {
    browser
        .driver()
        .findElements(By.cssSelector("#uploads .btn-close"))
        .forEach(close -> close.click());
    await().untilAsserted(() -> assertThat(unfinishedUploads()).isEmpty());
    assertPageWasNotReloadedOrTakenOver();
  }

  @Test
  void droppedFolderKeepsHostileNamesAndEmptyEntries() throws IOException {
    var folder = temp.resolve("dropped");
    Files.createDirectories(folder.resolve("empty"));
    var hostile = MARKUP + " #?&%2e+;\n.html";
    Files.writeString(Files.createDirectory(folder.resolve("__proto__")).resolve(hostile), "text");
    Files.createFile(folder.resolve("zero"));

    browser.awaitText("main", "Upload files");
    var data =
        Map.of("items", List.of(), "files", List.of(folder.toString()), "dragOperationsMask", 1);
    for (var type : List.of("dragEnter", "dragOver", "drop")) {
      browser
          .driver()
          .executeCdpCommand(
              "Input.dispatchDragEvent", Map.of("type", type, "x", 600, "y", 300, "data", data));
    }

    awaitTitle("3 files uploaded");
    assertThat(read("dropped/__proto__/" + hostile)).isEqualTo("text");
    assertThat(read("dropped/zero")).isEmpty();
    assertThat(read("dropped/empty/")).isEmpty();
  }

  @Test
  void newFolderNeedsAUsableName() {
    browser.click("New folder");
    browser.type("dialog [name=name]", "..");
    browser.click("Create folder");
    browser.awaitText("dialog [role=alert]", "needs a name");
    browser.type("dialog [name=name]", "2026");
    browser.click("Create folder");
    browser.awaitAbsent("dialog");
    assertThat(read("2026/")).isEmpty();
  }

  @Test
  void existingKeyIsReplacedOnlyByChoiceAndOnceDespiteALostResponse() throws IOException {
    admin("PUT", BUCKET + "/content?key=taken", "old");
    upload("taken", "new");
    browser.awaitText("#uploads", "1 file exists already");
    browser.assertAccessible();
    browser.click("Skip all");
    awaitTitle("1 skipped");
    assertThat(read("taken")).isEqualTo("old");

    upload("taken", "new");
    browser.awaitText("#uploads", "1 file exists already");
    falsify("PUT ", LOST, 1);
    browser.click("Replace");
    awaitTitle("1 file uploaded");
    assertThat(read("taken")).isEqualTo("new");
    assertThat(countRequests("PUT ")).as("two refused, one stored").isEqualTo(3);
  }

  @Test
  void lostResponseToTheCompletionInATreeIsNoError() throws IOException {
    open("buckets?tree=album");
    browser.awaitText("h1", "album");
    falsify("/complete", LOST, 1);
    upload("film", TWO_PARTS);
    awaitTitle("1 file uploaded");
    assertThat(Files.readString(treeDirectory.resolve("film")).equals(TWO_PARTS)).isTrue();
  }

  @Test
  void retrySendsOnlyTheMissingPart() throws IOException {
    falsify(SECOND_PART, 507, 1);
    upload("resumed", TWO_PARTS);
    awaitTitle("1 failed");
    browser.click("Retry");
    awaitTitle("1 file uploaded");
    assertHasBothParts("resumed");
    assertThat(countRequests("/parts/1")).isEqualTo(1);
    assertThat(countRequests(SECOND_PART)).isEqualTo(2);
  }

  @Test
  void cancelAbortsTheUpload() throws IOException {
    startStuckUpload("cancelled");
    assertThat(unfinishedUploads()).hasSize(1);
    // The panel changes its height with its texts, so a click could miss the button.
    browser.driver().findElement(By.xpath("//button[.='Cancel all']")).sendKeys(Keys.ENTER);
    awaitTitle("1 cancelled");
    assertThat(call(adminToken, "GET", BUCKET + "/content?key=cancelled", null).status())
        .isEqualTo(404);
  }

  @Test
  void fileThatChangesWhileItIsReadIsNotStored() throws IOException {
    var file = startStuckUpload("changed");
    Files.setLastModifiedTime(file, FileTime.from(Instant.EPOCH.plusSeconds(60)));
    browser.awaitText("#uploads", "The file was changed or removed");
    assertThat(call(adminToken, "GET", BUCKET + "/content?key=changed", null).status())
        .isEqualTo(404);
  }

  @Test
  void uploadContinuesOnAnotherPageAndAfterANewSignIn() throws IOException {
    startStuckUpload("patient");
    open("alerts");
    admin("DELETE", "/api/v1/tokens/" + browserToken.getString("id"), null);
    browser.awaitText(".session-expired", "Your session has ended");
    browser.driver().executeScript("window.fault = null");

    // The login covers the panel.
    var describeQueue =
        """
        import('/ui/js/uploads/queue.js').then(({queue}) =>
          arguments[0](queue.get().uploads.map((each) => `${each.status}: ${each.transfer.waitReason}`).join()));
        """;
    await()
        .atMost(Duration.ofSeconds(60))
        .pollInSameThread()
        .until(
            () -> browser.driver().executeAsyncScript(describeQueue),
            "running: Waiting for you to sign in again."::equals);
    assertThat(call(adminToken, "GET", BUCKET + "/content?key=patient", null).status())
        .isEqualTo(404);

    signInWithToken(adminToken);
    awaitTitle("1 file uploaded");
    assertHasBothParts("patient");
  }

  @Test
  void uploadThatAnotherClientHasLeftIsShownAndCanBeDiscarded() {
    var id = admin("POST", BUCKET + "/uploads?key=left", null).getString("id");
    admin("PUT", BUCKET + "/uploads/" + id + "/parts/1?key=left", "12345");
    open("alerts");
    browser.awaitText("h1", "Alerts");
    open("buckets?bucket=files");
    browser.click("1 unfinished upload");
    browser.awaitText("dialog", "5 B");
    browser.assertAccessible();
    browser.click("Discard");
    browser.click("Delete its parts");
    browser.awaitText("dialog", "No unfinished uploads");
    browser.driver().findElement(By.cssSelector("dialog .btn-close")).click();
  }

  @ParameterizedTest
  @ValueSource(
      strings = {"shard.started", "part.committed", "upload.committing", "upload.committed"})
  void uploadSurvivesACrashOfTheNode(String crashPoint) throws Exception {
    node.killJvm();
    assertThat(node.restartWithCrashPoint(crashPoint)).isTrue();
    upload(crashPoint, TWO_PARTS);
    assertThat(node.awaitExit(Duration.ofMinutes(1))).isTrue();
    node.restart();
    awaitTitle("1 file uploaded");
    assertHasBothParts(crashPoint);
  }

  @Test
  void systemPageShowsEveryTabAndChangesALogLevel() {
    for (var tab : Map.of("catalog", "In use", "cleanup", "disk-1", "node", "journal").entrySet()) {
      open("system?tab=" + tab.getKey());
      browser.awaitText("main", tab.getValue());
      browser.assertAccessible();
    }
    open("system?tab=node");
    browser.awaitText("#services", "heal");
    browser.click("Change a level");
    browser.select("feature", "heal");
    browser.select("level", "Warn");
    browser.click("Save");
    browser.awaitText("#logging", "Warn");
    assertThat(admin("GET", "/admin/logging", null).getJsonObject("levels").getString("heal"))
        .isEqualTo("warn");
  }

  @Test
  void downloadedBackupRestoresAPolicyAfterStatingTheConsequence() {
    var policy = "/admin/policy/retention/buckets/files";
    admin(
        "PUT",
        policy,
        "{\"rules\": [{\"id\": \"old\", \"prefix\": \"logs/\", \"expire_after\": \"30d\"}]}");
    admin(
        "POST",
        "/api/v1/groups",
        "{\"name\": \"auditors\", \"permissions\": [\"monitoring:read\"]}");
    open("system?tab=backup");
    browser.click("Download a backup");
    var downloads = temp.resolve("downloads").toFile();
    var backup =
        await()
            .until(
                () -> downloads.listFiles((_, name) -> name.endsWith(".backup")),
                files -> files.length == 1)[0];
    admin("PUT", policy, "{\"rules\": []}");
    admin("DELETE", "/api/v1/groups/auditors", null);

    browser.click("Restore a backup");
    browser.type("dialog [name=file]", backup.toString());
    browser.click("Check the file");
    browser.awaitText("dialog", "A restored expiry rule deletes the objects");
    browser.awaitText(
        "#differences", "Missing here\npermissions: monitoring:read\nRestore\nWidens access");
    browser.assertAccessible();
    assertThat(admin("GET", policy, null).getJsonArray("rules")).isEmpty();
    browser.type("dialog [name=confirmation]", "restore");
    browser.click("Restore");
    browser.awaitText("#risk", "group auditors");
    browser.type("#risk [name=acceptedRisk]", "wider-access");
    browser.click("Accept the risk");
    browser.awaitText("dialog", "The restore undid");
    assertThat(admin("GET", "/api/v1/groups", null).encode()).contains("auditors");
    browser.click("Done");
    browser.awaitAbsent("dialog");
    assertThat(admin("GET", policy, null).getJsonArray("rules")).hasSize(1);
  }

  @Test
  void clusterKeyIsReplacedOnceACopyOfTheNewOneIsChecked() throws IOException {
    open("system?tab=backup");
    browser.click("Rotate");
    browser.click("Rotate");
    browser.awaitText("dialog", "Save the new cluster key");
    browser.assertAccessible();
    var pending = admin("GET", "/admin/cluster-key", null).getJsonObject("pending");
    var copy = Files.copy(Path.of(pending.getString("file")), temp.resolve("copy.key"));
    browser.type("dialog [name=copy]", copy.toString());
    browser.click("I have a copy");
    browser.awaitText("#cluster-key", "Retire old keys");
    assertThat(admin("GET", "/admin/cluster-key", null).getString("key_id"))
        .isEqualTo(pending.getString("key_id"));
  }

  @Test
  void rebuildOfTheCatalogCanBeTestedAndRun() {
    admin("PUT", BUCKET + "/content?key=kept", "kept");
    open("system");
    browser.click("Test a rebuild");
    browser.click("Start the test");
    browser.awaitText("#rebuild", "Nothing was changed");
    browser.click("Rebuild");
    browser.assertAccessible();
    browser.type("dialog [name=confirmation]", "rebuild");
    browser.click("Rebuild");
    browser.awaitText("#rebuild", "The catalog is restored");
    browser.awaitText("#catalog", "In use");
    await().untilAsserted(() -> assertThat(read("kept")).isEqualTo("kept"));
    // Without a retry, although the rebuild has closed the write sessions of writers and origins.
    for (int i = 0; i < 4; i++) {
      admin("PUT", BUCKET + "/content?key=kept", "written after the rebuild");
    }
  }

  private Path upload(String name, String content) throws IOException {
    var file = Files.writeString(temp.resolve(name), content);
    browser.type("#upload", file.toString());
    return file;
  }

  /// Returns once the upload keeps repeating its second part.
  private Path startStuckUpload(String name) throws IOException {
    falsify(SECOND_PART, 503, ALWAYS);
    var file = upload(name, TWO_PARTS);
    browser.awaitText("#uploads", "Trying again");
    return file;
  }

  private void falsify(String requestText, int status, int times) {
    browser
        .driver()
        .executeScript(
            "window.fault = arguments[0]",
            Map.of("text", requestText, "status", status, "times", times));
  }

  private long countRequests(String text) {
    var requests = (List<?>) requireNonNull(browser.driver().executeScript("return requests"));
    return requests.stream().filter(request -> request.toString().contains(text)).count();
  }

  private void awaitTitle(String text) {
    browser.awaitText("#uploads h2", text);
  }

  private String read(String key) {
    var response =
        call(adminToken, "GET", BUCKET + "/content?key=" + URLEncoder.encode(key, UTF_8), null);
    assertThat(response.status()).as(key).isEqualTo(200);
    return response.response().body();
  }

  /// Keeps megabytes of text out of the failure message.
  private void assertHasBothParts(String key) {
    assertThat(read(key).equals(TWO_PARTS)).as("the content of " + key).isTrue();
  }

  private JsonArray unfinishedUploads() {
    return admin("GET", BUCKET + "/uploads", null).getJsonArray("uploads");
  }
}
