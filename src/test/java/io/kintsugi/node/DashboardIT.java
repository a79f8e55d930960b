package io.kintsugi.node;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.rest.OpenApiValidator;
import io.kintsugi.rest.RestTestClient;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.URLEncoder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.io.TempDir;
import org.openqa.selenium.By;
import org.openqa.selenium.Keys;

/// Uses the dashboard of a node in `serve` mode through Chromium (D4, F7). The page is loaded once;
/// [#assertPageWasNotReloadedOrTakenOver] checks that.
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class DashboardIT {
  private static final String MARKUP = "<img src=x onerror=window.intact=false>";
  private static final String PHOTOS = "/api/v1/buckets/photos";
  private static final String ALERTS = "/api/v1/monitoring/alerts";
  private static final int LAST = Integer.MAX_VALUE;

  private Path temp;
  private RunningNode node;
  private RestTestClient rest;
  private HeadlessBrowser browser;
  private String adminToken;
  private JsonObject browserToken;

  @BeforeAll
  void signIn(@TempDir Path directory) throws Exception {
    temp = directory;
    int port;
    try (var socket = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
      port = socket.getLocalPort();
    }
    var flags = "serve --listen=127.0.0.1 --tls=off --origins=4 --s3-port 0 --http-port " + port;
    node = RunningNode.start(temp.resolve("data"), flags.split(" ", -1));
    rest = new RestTestClient(port);
    adminToken =
        node.outputLines().stream()
            .filter(line -> line.contains("KINTSUGI_TOKEN="))
            .map(line -> line.substring(line.indexOf('=') + 1).strip())
            .findFirst()
            .orElseThrow();
    admin("PUT", PHOTOS, "{}");
    browserToken = admin("POST", "/api/v1/tokens", "{}");

    browser = new HeadlessBrowser(Files.createDirectory(temp.resolve("downloads")));
    browser.driver().get(node.httpUrl());
    browser.type("[name=token]", "wrong", Keys.ENTER);
    browser.awaitText("[role=alert]", "Invalid or expired");
    browser.type("[name=token]", browserToken.getString("token"), Keys.ENTER);
    browser.awaitText("#connection", "Live");
    browser.driver().executeScript("window.intact = true");
  }

  @AfterAll
  void stop() {
    // The fields are null if the setup failed part-way.
    try (var _ = node;
        var _ = rest;
        var _ = browser) {}
  }

  private RestTestClient.Response call(
      String token, String method, String path, @Nullable String body) {
    return rest.call(method, path, body, "Authorization", "Bearer " + token);
  }

  private JsonObject admin(String method, String path, @Nullable String body) {
    var response = call(adminToken, method, path, body);
    assertThat(response.status()).as(response.response().body()).isBetween(200, 201);
    return response.data();
  }

  private void createAlert(String title) {
    var alert = JsonObject.of("severity", "warning", "source", "system", "title", title);
    admin("POST", ALERTS, alert.encode());
  }

  private void open(String route) {
    browser.driver().executeScript("location.hash = arguments[0]", "#/" + route);
  }

  private String textOf(String selector) {
    return browser.driver().findElement(By.cssSelector(selector)).getText();
  }

  private void assertPageWasNotReloadedOrTakenOver() {
    assertThat(browser.driver().executeScript("return window.intact")).isEqualTo(true);
    assertThat(browser.driver().findElements(By.cssSelector("main img"))).isEmpty();
  }

  @Test
  @DisplayName("F7: a damaged shard appears and heals without a reload")
  @Tag("smoke")
  void damagedShardAppearsAndHeals() throws Exception {
    admin("PUT", PHOTOS + "/content?key=bowl.jpg", "0123456789".repeat(50_000));
    admin("PUT", "/admin/policy/heal", "{\"auto_heal_enabled\": false}");
    open("");
    browser.awaitText("#verdict", "Your data is intact");

    var shard = new NodeShardFiles(node.data()).shards("photos", "bowl.jpg").getFirst();
    var bytes = Files.readAllBytes(shard);
    bytes[bytes.length / 2] ^= 1;
    Files.write(shard, bytes);
    browser.click("Scan now");
    browser.click("Start scan");
    browser.awaitText("#activity", "Corrupt shards\nphotos/bowl.jpg");
    browser.awaitText("#verdict", "1 object has reduced redundancy");
    browser.awaitText("#activity", "Scan completed");
    assertThat(textOf("#activity")).doesNotContain("Objects discovered");

    // This view does not poll, so only an event can update it.
    open("buckets?bucket=photos&key=bowl.jpg");
    browser.awaitText("#shards li", "Corrupt");
    admin("PUT", "/admin/policy/heal", "{\"auto_heal_enabled\": true}");
    browser.awaitText("#shards li", "Verified");
    browser.awaitText("#shards li", "Last deep check");
    browser.awaitText("#shards tbody", "Healed");
    open("");
    browser.awaitText("#activity", "Healed 1 shard");
    browser.awaitText("#verdict", "Your data is intact");
    assertPageWasNotReloadedOrTakenOver();
  }

  @Test
  void spaceOfPulledDiskIsNotCountedAsFree() throws Exception {
    open("");
    browser.awaitText(".stats", "4 of 4");
    var capacity = textOf(".stats").replaceFirst("(?s).*(% of .* used).*", "$1");
    var disk = node.data().resolve("origins/disk-4");
    var pulled = Files.move(disk, temp.resolve("pulled"));
    try {
      checkDiskUntil("disk-4", "3 of 4");
      assertThat(textOf(".stats")).contains(capacity);
    } finally {
      Files.move(pulled, disk);
      checkDiskUntil("disk-4", "4 of 4");
    }
  }

  /// Health changes only after several consecutive checks.
  private void checkDiskUntil(String origin, String healthyOrigins) {
    await()
        .atMost(Duration.ofSeconds(60))
        .untilAsserted(() -> {
          admin("POST", "/api/v1/origins/" + origin + "/check", null);
          assertThat(textOf(".stats")).contains(healthyOrigins);
        });
  }

  @Test
  void alertWithMarkupIsShownAsTextAndAcknowledged() {
    open("alerts");
    createAlert(MARKUP);
    browser.awaitText("#alerts", MARKUP);
    browser.click("Acknowledge");
    browser.awaitText("#alerts", "Acknowledged by admin");
    var alerts = admin("GET", ALERTS + "?acknowledged=true", null).getJsonArray("alerts");
    assertThat(alerts.getJsonObject(0).getString("title")).isEqualTo(MARKUP);
    browser.click("Resolve");
    open("alerts?tab=history");
    browser.awaitText("#alerts", MARKUP);
    assertPageWasNotReloadedOrTakenOver();
  }

  @Test
  void uploadedHtmlWithMarkupInItsNameStaysInert() throws Exception {
    var name = MARKUP + " #?&ü.html";
    var content = "<script>document.title = 'taken over'</script>";
    open("buckets?bucket=photos");
    browser.type("#upload", Files.writeString(temp.resolve(name), content).toString());
    browser.awaitText("#objects", name);
    browser.click(name);
    browser.awaitText("h1", name);

    // Navigating to the content, as a link in an e-mail would, must download it.
    var path = PHOTOS + "/content?key=" + URLEncoder.encode(name, UTF_8);
    browser.driver().executeScript("location.href = arguments[0]", path);
    await()
        .atMost(Duration.ofSeconds(60))
        .untilAsserted(() ->
            assertThat(temp.resolve("downloads"))
                .isDirectoryContaining(file ->
                    file.toString().endsWith(".html")
                        && file.toFile().length() == content.length()));
    assertPageWasNotReloadedOrTakenOver();
    var response = call(adminToken, "GET", path, null);
    assertThat(response.response().body()).isEqualTo(content);
    assertThat(response.header("content-type")).isEqualTo("application/octet-stream");
    assertThat(response.header("content-security-policy")).startsWith("sandbox");
  }

  @Test
  void formsStartTargetedScanAndSaveScanPolicy() {
    open("tasks");
    browser.awaitText("#tasks", "idle jobs");
    browser.click("Scan now");
    browser.awaitText("select[name=type]", "Targeted");
    browser.driver().findElement(By.name("type")).sendKeys("Targeted");
    browser.type("input[name=bucket]", "photos");
    browser.click("Start scan");
    browser.awaitText(".toasts", "Scan started");
    assertThat(
            admin("GET", "/admin/scan", null)
                .getJsonArray("scans")
                .getJsonObject(0)
                .getString("strategy"))
        .isEqualTo("Targeted");

    open("policies");
    browser.type("input[name=max_verification_age]", "photos=30d", Keys.ENTER);
    browser.awaitText(".toasts", "Scan policy saved");
    assertThat(
            admin("GET", "/admin/policy/scan", null)
                .getJsonObject("max_verification_age")
                .fieldNames())
        .containsExactly("photos");
  }

  @Test
  void retentionRuleIsPreviewedSavedAndApplied() throws Exception {
    var content = "/api/v1/buckets/logs/content?key=";
    var policy = "/admin/policy/retention/buckets/logs";
    admin("PUT", "/api/v1/buckets/logs", "{}");
    admin("PUT", content + "tmp/a", "old");
    admin("PUT", content + "kept", "old");
    new NodeDatabase(node.data())
        .query(
            "UPDATE object SET created = created - interval '3 days' WHERE key IN ('tmp/a', 'kept') RETURNING key");
    open("retention?bucket=logs");
    browser.awaitText("#rules", "The global rules apply");
    browser.click("Add rule");
    browser.type("input[name=id]", "temporary");
    browser.type("input[name=prefix]", "tmp/");
    browser.type("input[name=expire_after]", "2d", Keys.ENTER);
    browser.awaitText("#preview", "Objects: 1 (3 B)\nlogs/tmp/a");
    assertThat(admin("GET", policy, null).getJsonArray("rules")).isEmpty();

    browser.click("Save");
    browser.awaitText("#rules", "Objects after 2d");
    browser.click("Sweep now");
    browser.awaitText("dialog", "Start a sweep?");
    browser.click("Sweep now");
    browser.awaitText("#sweep", "Objects: 1");
    assertThat(call(adminToken, "GET", content + "tmp/a", null).status()).isEqualTo(404);
    assertThat(call(adminToken, "GET", content + "kept", null).status()).isEqualTo(200);

    browser.click("Remove");
    browser.click("Preview");
    browser.click("Save");
    browser.awaitText("#rules", "No rules");
    browser.click("Change");
    browser.type("input[name=metrics]", "90d", Keys.ENTER);
    browser.click("Save");
    browser.awaitText("#history", "Metrics\n90d");
  }

  @Test
  void originDialogShowsDeviceHealth() {
    open("origins");
    browser.click("Manage");
    browser.awaitText("dialog", "SMART");
    browser.driver().findElement(By.cssSelector("dialog .btn-close")).click();
    browser.awaitAbsent("dialog");
  }

  @Test
  @Tag("smoke")
  void everyPageLoadsWithoutErrors() {
    browser.takeConsoleErrors();
    Map.of(
            "", "Redundancy by bucket",
            "origins", "4 of 4 up",
            "tasks", "Recent heals",
            "alerts?tab=rules", "OriginDown",
            "alerts?tab=silences", "No silences",
            "alerts?tab=channels", "Nobody is notified",
            "charts", "Origin latency",
            "buckets", "photos",
            "keys", browserToken.getString("id"),
            "policies", "Rebuild after")
        .forEach((route, text) -> {
          open(route);
          browser.awaitText("main", text);
          browser.awaitAbsent("main .spinner-border");
        });
    open("query");
    browser.awaitText("main", "Run query");
    open("retention");
    browser.awaitText("#rules", "No rules");
    assertThat(browser.takeConsoleErrors()).isEmpty();
  }

  @Test
  @DisplayName("D4: a plain WebSocket and the official event bus client receive events")
  void otherClientsReceiveEvents() throws Exception {
    browser.driver().executeScript(Files.readString(Path.of("target/servers/vertx-eventbus.js")));
    browser
        .driver()
        .executeAsyncScript(
            """
            const done = arguments[0];
            const received = (window.received = new Set());
            const ws = new WebSocket(`ws://${location.host}/api/v1/monitoring/events`);
            ws.onmessage = (event) => {
              const data = JSON.parse(event.data);
              received.add(`plain ${data.type} ${data.data.title}`);
            };
            const ready = ['websocket', 'xhr-streaming'].map((transport) => new Promise((resolve) => {
              const bus = new EventBus('/eventbus', { transports: [transport] });
              // The refusal of the second address shows that the first has been registered.
              bus.onerror = resolve;
              bus.onopen = () => {
                bus.registerHandler('ui.event.alert', (error, { body }) =>
                  received.add(`${transport} ${body.type} ${body.data.title}`));
                bus.registerHandler('alert.event.alert-changed.v1', () => received.add('internal'));
              };
            }));
            Promise.all([...ready, new Promise((resolve) => (ws.onopen = resolve))]).then(() => done());
            """);
    var id =
        admin("POST", ALERTS, "{\"severity\":\"info\",\"source\":\"system\",\"title\":\"Hello\"}")
            .getString("id");
    await()
        .atMost(Duration.ofSeconds(60))
        .untilAsserted(() ->
            assertThat(
                    String.valueOf(browser.driver().executeScript("return [...received].join()")))
                .contains("plain alert Hello", "websocket alert Hello", "xhr-streaming alert Hello")
                .doesNotContain("internal"));
    admin("POST", ALERTS + "/" + id + "/resolve", "{}");
  }

  @Test
  void sessionCookieIsHiddenFromScriptsAndUselessToOtherOrigins() {
    var cookie = browser.driver().manage().getCookies().iterator().next();
    assertThat(cookie.isHttpOnly()).isTrue();
    assertThat(cookie.getSameSite()).isEqualTo("Strict");
    assertThat(cookie.getValue()).doesNotContain(browserToken.getString("token"));
    var header = cookie.getName() + "=" + cookie.getValue();
    var own = node.httpUrl();

    assertThat(rest.call("PUT", PHOTOS, "{}", "Cookie", header, "Origin", own).status())
        .isEqualTo(200);
    assertThat(
            List.of(
                rest.call("PUT", PHOTOS, "{}", "Cookie", header),
                rest.call("PUT", PHOTOS, "{}", "Cookie", header, "Origin", node.s3Url()),
                rest.call("PUT", PHOTOS, "{}", "Cookie", header, "Origin", "null"),
                rest.call("GET", PHOTOS, null, "Cookie", header, "Sec-Fetch-Site", "same-site"),
                rest.call("GET", "/eventbus/info", null, "Cookie", header, "Origin", node.s3Url())))
        .extracting(RestTestClient.Response::status)
        .containsOnly(403);
    assertThat(
            List.of(
                rest.call("POST", "/api/v1/session", null, "Cookie", header, "Origin", own),
                call(cookie.getValue(), "GET", PHOTOS, null)))
        .as("a session can neither be renewed nor used as a token")
        .extracting(RestTestClient.Response::status)
        .containsOnly(401);
  }

  @Test
  void objectRoutesFollowGrantsAndOpenApiDocument() {
    var openApi = new OpenApiValidator(rest.get("/openapi.json").json());
    var rights =
        JsonObject.of(
            "permissions",
            JsonArray.of("monitoring:read"),
            "grants",
            JsonObject.of("photos", "read"));
    var reader = admin("POST", "/api/v1/tokens", rights.encode()).getString("token");
    admin("PUT", "/api/v1/buckets/private", "{}");
    admin("PUT", PHOTOS + "/content?key=notes/a", "first");

    for (var route : List.of("objects?delimiter=/", "shards?key=notes/a", "content?key=notes/a")) {
      assertThat(call(reader, "GET", "/api/v1/buckets/private/" + route, null).status())
          .isEqualTo(403);
      var response = call(reader, "GET", PHOTOS + "/" + route, null);
      assertThat(response.status()).as(route).isEqualTo(200);
      if (!route.startsWith("content")) {
        var template = "/api/v1/buckets/{name}/" + route.substring(0, route.indexOf('?'));
        openApi.assertConforms("GET", template, 200, response.json());
      }
    }
    var content = PHOTOS + "/content?key=notes/a";
    assertThat(call(reader, "PUT", content, "second").status()).isEqualTo(403);
    assertThat(call(reader, "DELETE", content, null).status()).isEqualTo(403);
    var auth = "Bearer " + adminToken;
    assertThat(
            rest.call("PUT", content, "second", "Authorization", auth, "If-None-Match", "*")
                .status())
        .isEqualTo(412);
    assertThat(call(reader, "GET", content, null).response().body()).isEqualTo("first");
    for (var bad :
        List.of(
            "content?key=",
            "content?key=%00",
            "content?key=" + "k".repeat(1_025),
            "objects?prefix=%00")) {
      assertThat(call(reader, "GET", PHOTOS + "/" + bad, null).status()).as(bad).isEqualTo(400);
    }
    assertThat(admin("DELETE", content, null).getBoolean("deleted")).isTrue();
    assertThat(call(reader, "GET", content, null).status()).isEqualTo(404);
  }

  @Test
  @Order(LAST - 1)
  void reconnectsAfterRestart() throws Exception {
    open("");
    browser
        .driver()
        .executeAsyncScript(
            "new SockJS('/eventbus', null, {transports: 'xhr-streaming'}).onopen = () => arguments[0]()");
    assertThat(node.terminate())
        .as("event clients must not delay a shutdown")
        .isLessThan(Duration.ofSeconds(20));
    browser.awaitText("#disconnected", "Reconnecting");
    browser.awaitText("#verdict", "unknown");
    node.restart();
    browser.awaitText("#connection", "Live");
    createAlert("After the restart");
    browser.awaitText("#activity", "After the restart");
    assertPageWasNotReloadedOrTakenOver();
  }

  @Test
  @Order(LAST)
  void revokingTheTokenReturnsToTheLoginPage() {
    admin("DELETE", "/api/v1/tokens/" + requireNonNull(browserToken.getString("id")), null);
    browser.awaitText("h1", "Sign in");
  }
}
