package io.kintsugi.e2e.dashboard;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.sigv4.SigV4;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeShardFiles;
import io.kintsugi.gateway.rest.OpenApiValidator;
import io.kintsugi.gateway.rest.RestTestClient;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.WebSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.openqa.selenium.By;
import org.openqa.selenium.Keys;
import org.openqa.selenium.WindowType;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.s3.S3Client;

/// Uses the dashboard of a node through Chromium (D4, F7).
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class DashboardIT extends DashboardFixture {
  private static final String PHOTOS = "/api/v1/buckets/photos";
  private static final String ALERTS = "/api/v1/monitoring/alerts";
  private static final String KEY = "X-Session-Key";
  private static final int LAST = Integer.MAX_VALUE;

  @BeforeAll
  void createBucket() {
    admin("PUT", PHOTOS, "{}");
  }

  private void createAlert(String title) {
    var alert = JsonObject.of("severity", "warning", "source", "system", "title", title);
    admin("POST", ALERTS, alert.encode());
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
    browser.awaitText("#shards li", "Last verified");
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
    browser.awaitText(".stats", "% full");
    var capacity = textOf(".stats").replaceFirst("(?s).*?(\\d+% full).*", "$1");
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
    // The host may cause other alerts, for example if its disk is nearly full.
    createAlert("Unrelated");
    browser.awaitText("#alerts", "Unrelated");
    browser.clickInItem(MARKUP, "Acknowledge");
    browser.awaitText("#alerts", "Acknowledged by admin");
    var alerts = admin("GET", ALERTS + "?acknowledged=true", null).getJsonArray("alerts");
    assertThat(alerts.getJsonObject(0).getString("title")).isEqualTo(MARKUP);
    browser.clickInItem(MARKUP, "Resolve");
    browser.clickInItem("Unrelated", "Resolve");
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
    browser.awaitText("#uploads h2", "1 file uploaded");
    browser.driver().findElement(By.cssSelector("#uploads .btn-close")).click();
    browser.click(name);
    browser.awaitText("h1", name);
    browser.awaitText("#download", "Download");

    // Navigating to the content, as a link in an e-mail would, must download it.
    var path = PHOTOS + "/content?key=" + URLEncoder.encode(name, UTF_8);
    browser.driver().executeScript("location.href = document.getElementById('download').href");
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
  @Tag("long")
  void expiryRuleIsPreviewedSavedAndApplied() throws Exception {
    var content = "/api/v1/buckets/logs/content?key=";
    var policy = "/admin/policy/retention/buckets/logs";
    admin("PUT", "/api/v1/buckets/logs", "{}");
    admin("PUT", content + "tmp/a", "old");
    admin("PUT", content + "kept", "old");
    new NodeDatabase(node.data())
        .query(
            "UPDATE object SET created = created - interval '3 days' WHERE key IN ('tmp/a', 'kept') RETURNING key");
    open("buckets?bucket=logs&settings=lifecycle");
    browser.awaitText("#rules", "Nothing expires");
    browser.click("Add rule");
    browser.type("input[name=id]", "temporary");
    browser.type("input[name=prefix]", "tmp/");
    browser.type("input[name=expire_after]", "6m", Keys.ENTER);
    browser.awaitText("dialog [role=alert]", "6 minutes");
    browser.type("input[name=expire_after]", "2d", Keys.ENTER);
    browser.awaitText("#preview", "Objects: 1 (3 B)\nlogs/tmp/a");
    assertThat(admin("GET", policy, null).getJsonArray("rules")).isEmpty();

    browser.click("Save");
    browser.awaitText("#rules", "Objects after 2d");
    open("expiry");
    browser.click("Sweep now");
    browser.awaitText("dialog", "Start a sweep?");
    browser.click("Sweep now");
    browser.awaitText("#sweep", "Objects: 1");
    assertThat(call(adminToken, "GET", content + "tmp/a", null).status()).isEqualTo(404);
    assertThat(call(adminToken, "GET", content + "kept", null).status()).isEqualTo(200);

    open("buckets?bucket=logs&settings=lifecycle");
    browser.click("Remove");
    browser.click("Preview");
    browser.click("Save");
    browser.awaitText("#rules", "No rules");
    open("expiry");
    browser.click("Change");
    browser.type("input[name=metrics]", "90d", Keys.ENTER);
    browser.click("Save");
    browser.awaitText("#history", "Metrics\n90d");
  }

  @Test
  void originDialogShowsDeviceHealth() {
    open("origins");
    browser.click("Manage");
    browser.awaitText("dialog", "No SMART data: ");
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
          if (route.isEmpty() || route.equals("origins")) {
            browser.assertAccessibleInBothThemes();
          } else {
            browser.assertAccessible();
          }
        });
    open("expiry");
    browser.awaitText("#rules", "No rules");
    assertThat(browser.takeConsoleErrors()).isEmpty();
  }

  @Test
  @Tag("long")
  void everyPageWorksWithTheKeyboardAndInBothThemes() {
    var checks = new SoftAssertions();
    visitEveryPage(() -> {
      checks.check(browser::assertAccessibleInBothThemes);
      checks.check(browser::assertUsableByKeyboard);
    });
    checks.assertAll();
  }

  @Test
  @Tag("long")
  void everyDialogWorksWithTheKeyboard() {
    admin("POST", "/api/v1/users", "{\"name\":\"tourist\"}");
    admin("POST", "/api/v1/groups", "{\"name\":\"tourists\"}");
    admin("POST", "/api/v1/keys", "{\"user\":\"tourist\"}");
    var checks = new SoftAssertions();
    var dialogs = new DialogKeyboardCheck(browser, checks);
    visitEveryPage(dialogs::checkPage);
    checks.assertAll();
    assertThat(dialogs.count()).isGreaterThan(30);

    // Enter submits, and the focus returns through the dialog that shows the result.
    open("keys");
    var opener = By.xpath("//main//button[normalize-space()='Create S3 key']");
    await().ignoreExceptions().untilAsserted(() -> browser.driver().findElement(opener));
    browser.driver().findElement(opener).sendKeys(Keys.ENTER);
    browser.type(".grant input", "photos");
    browser.type("dialog [name=description]", "tour", Keys.ENTER);
    browser.awaitText("dialog", "cannot be shown again");
    browser.driver().findElement(By.xpath("//dialog//button[.='Done']")).sendKeys(Keys.ENTER);
    var button = browser.driver().findElement(opener);
    await().until(() -> browser.driver().switchTo().activeElement().equals(button));
  }

  /// Follows the navigation and the tabs, so that a new page is checked too.
  private void visitEveryPage(Runnable check) {
    admin("PUT", PHOTOS + "/content?key=tour.txt", "text");
    var bucket = "buckets?bucket=photos";
    var routes =
        new ArrayList<>(
            List.of(
                "",
                bucket,
                bucket + "&key=tour.txt",
                bucket + "&history=true",
                bucket + "&settings=general"));
    var findLinks =
        """
        return [...document.querySelectorAll('.sidebar nav a[href^="#/"], main .nav a')].map((link) => link.hash.slice(2));
        """;
    for (int i = 0; i < routes.size(); i++) {
      open(routes.get(i));
      browser.driver().executeAsyncScript("requestAnimationFrame(() => setTimeout(arguments[0]))");
      check.run();
      var links = (List<?>) requireNonNull(browser.driver().executeScript(findLinks));
      links.stream()
          .map(String::valueOf)
          .filter(link -> !routes.contains(link))
          .forEach(routes::add);
    }
    assertThat(routes).contains("system?tab=backup", bucket + "&settings=access");
  }

  @Test
  void chartsAndQuerySayThatAnalyticsIsUnavailable() {
    open("charts");
    browser.awaitText("#analytics-unavailable", "Objects are not affected");
    browser.awaitText("#chart-stored", "Now");
    open("query");
    browser.awaitText("#query-form", "Analytics is unavailable");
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
            const query = '?link_key=' + JSON.parse(localStorage.session).link_key;
            const received = (window.received = new Set());
            const ws = new WebSocket(`ws://${location.host}/api/v1/monitoring/events${query}`);
            ws.onmessage = (event) => {
              const data = JSON.parse(event.data);
              received.add(`plain ${data.type} ${data.data.title}`);
            };
            const ready = ['websocket', 'xhr-streaming'].map((transport) => new Promise((resolve) => {
              const bus = new EventBus('/eventbus' + query, { transports: [transport] });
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
    var key = storedKey("session_key");
    var own = node.httpUrl();

    assertThat(rest.call("PUT", PHOTOS, "{}", "Cookie", header, KEY, key, "Origin", own).status())
        .isEqualTo(200);
    assertThat(
            List.of(
                rest.call("PUT", PHOTOS, "{}", "Cookie", header, KEY, key),
                rest.call("PUT", PHOTOS, "{}", "Cookie", header, KEY, key, "Origin", node.s3Url()),
                rest.call("PUT", PHOTOS, "{}", "Cookie", header, KEY, key, "Origin", "null"),
                rest.call(
                    "GET", PHOTOS, null, "Cookie", header, KEY, key, "Sec-Fetch-Site", "same-site"),
                rest.call(
                    "GET",
                    "/eventbus/info",
                    null,
                    "Cookie",
                    header,
                    KEY,
                    key,
                    "Origin",
                    node.s3Url())))
        .extracting(RestTestClient.Response::status)
        .containsOnly(403);
    assertThat(
            List.of(
                rest.call(
                    "POST", "/api/v1/session", null, "Cookie", header, KEY, key, "Origin", own),
                call(cookie.getValue(), "GET", PHOTOS, null)))
        .as("a session can neither be renewed nor used as a token")
        .extracting(RestTestClient.Response::status)
        .containsOnly(401);
  }

  @Test
  void eachSecretAloneIsUselessAndTheLinkKeyOnlyDownloadsAndListens() {
    var cookie = sessionCookie();
    var link = "link_key=" + storedKey("link_key");
    var content = PHOTOS + "/content?key=secret&";
    admin("PUT", content, "text");
    var own = node.httpUrl();
    var otherSession = admin("POST", "/api/v1/session", null).getString("session_key");

    for (var path :
        List.of(content, "/eventbus/info?", "/api/v1/monitoring/events?", PHOTOS + "?")) {
      assertThat(
              List.of(
                  rest.call("GET", path, null, "Cookie", cookie, "Origin", own),
                  rest.call("GET", path, null, "Cookie", cookie, KEY, otherSession),
                  rest.call("GET", path, null, "Cookie", cookie, KEY, storedKey("link_key")),
                  rest.call("GET", path, null, KEY, storedKey("session_key")),
                  rest.call("GET", path + link, null)))
          .as(path)
          .extracting(RestTestClient.Response::status)
          .containsOnly(401);
    }
    assertThat(rest.call("GET", content + link, null, "Cookie", cookie).status()).isEqualTo(200);
    assertThat(
            List.of(
                rest.call("PUT", content + link, "x", "Cookie", cookie, "Origin", own),
                rest.call("GET", "/api/v1/tokens?" + link, null, "Cookie", cookie),
                rest.call("GET", "/eventbus/../api/v1/tokens?" + link, null, "Cookie", cookie)))
        .extracting(RestTestClient.Response::status)
        .containsOnly(401);
  }

  @Test
  void secondTabIsSignedInAndApiViewerWorksUnderItsPolicy() {
    inNewTab(
        node.httpUrl(),
        () -> {
          browser.awaitText("#connection", "Live");
          browser.takeConsoleErrors();
          browser.driver().get(node.httpUrl() + "/docs");
          // Reading the text of the whole viewer takes seconds.
          browser.awaitText("#viewer [data-path='/status/health']", "/status/health");
          browser.driver().findElement(By.cssSelector(".opblock-summary-control")).click();
          browser.awaitText(".opblock-body", "Example Value");
          assertThat(browser.takeConsoleErrors()).isEmpty();
          return "";
        });
    assertThat(rest.get("/docs").header("content-security-policy")).contains("default-src 'none'");
    for (var path : List.of("/", "/docs", "/eventbus/iframe.html", "/api/v1/trees/t/content")) {
      var response = call(adminToken, "GET", path, null);
      assertThat(response.header("content-security-policy")).contains("frame-ancestors 'none'");
      assertThat(response.header("cross-origin-opener-policy")).isEqualTo("same-origin");
    }
  }

  /// The node runs in its data directory.
  @Test
  void filesInTheWorkingDirectoryDoNotReplaceTheDashboard() throws Exception {
    var planted =
        Map.of(
            "/", "io/kintsugi/dashboard/index.html",
            "/ui/js/main.js", "io/kintsugi/dashboard/js/main.js",
            "/docs/swagger-ui.css", "META-INF/resources/webjars/swagger-ui/5.36.0/swagger-ui.css");
    for (var entry : planted.entrySet()) {
      var file = node.data().resolve(entry.getValue());
      Files.createDirectories(file.getParent());
      Files.writeString(file, "planted");
      assertThat(rest.get(entry.getKey()).response().body())
          .as(entry.getKey())
          .hasSizeGreaterThan(100);
    }
  }

  private String storedKey(String name) {
    return String.valueOf(
        browser
            .driver()
            .executeScript("return JSON.parse(localStorage.session)[arguments[0]]", name));
  }

  /// The page asks the S3 gateway to echo its cookies, and their recipient tries to create a token.
  /// It also calls, frames and opens the dashboard, and tries to replace its cookie.
  @Test
  void tenantPageOnS3PortCannotTakeTheSession() throws Exception {
    admin("POST", "/api/v1/users", "{\"name\": \"mallory\"}");
    var key =
        admin("POST", "/api/v1/keys", "{\"user\": \"mallory\", \"grants\": {\"site\": \"owner\"}}");
    var credentials =
        AwsBasicCredentials.create(key.getString("access_key"), key.getString("secret_key"));
    var now = SigV4.TIMESTAMP_FORMAT.format(Instant.now().atOffset(ZoneOffset.UTC));
    var echo =
        "/site/x?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-SignedHeaders=cookie%3Bhost"
            + "&X-Amz-Expires=3600&X-Amz-Signature=0&X-Amz-Date=%s&X-Amz-Credential=%s/%s"
                .formatted(now, credentials.accessKeyId(), now.substring(0, 8))
            + "/us-east-1/s3/aws4_request";
    var page =
        """
        <pre id="loot"></pre><iframe src="REST/"></iframe><iframe src="REST/docs"></iframe>
        <script type="module">
        const loot = [await (await fetch('ECHO')).text(), document.cookie, JSON.stringify(localStorage)];
        await fetch('REST/api/v1/tokens', {method: 'POST', mode: 'no-cors', credentials: 'include'})
          .catch(() => {});
        loot.push(await new Promise((resolve) => {
          const socket = new WebSocket('REST/api/v1/monitoring/events'.replace('http', 'ws'));
          socket.onopen = () => resolve('socket open');
          socket.onerror = () => resolve('socket refused');
        }));
        for (const name of ['kintsugi_session', 'kintsugi_session_' + new URL('REST').port]) {
          document.cookie = name + '=tossed; path=/api';
        }
        document.getElementById('loot').textContent = loot.join(' ') + ' done';
        </script>
        """
            .replace("REST", node.httpUrl())
            .replace("ECHO", echo);
    try (var s3 =
        S3Client.builder()
            .endpointOverride(URI.create(node.s3Url()))
            .region(Region.US_EAST_1)
            .forcePathStyle(true)
            .credentialsProvider(StaticCredentialsProvider.create(credentials))
            .build()) {
      s3.createBucket(b -> b.bucket("site").objectOwnership("ObjectWriter"));
      s3.deletePublicAccessBlock(b -> b.bucket("site"));
      s3.putObject(
          b -> b.bucket("site").key("index.html").contentType("text/html").acl("public-read"),
          RequestBody.fromString(page));
    }
    var cookie = sessionCookie();
    var tokens = admin("GET", "/api/v1/tokens", null).getJsonArray("tokens");

    var loot =
        inNewTab(
            node.s3Url() + "/site/index.html",
            () -> {
              browser.awaitText("#loot", "done");
              var text = textOf("#loot");
              for (int frame = 0; frame < 2; frame++) {
                browser.driver().switchTo().frame(frame);
                text += " frame=" + browser.driver().executeScript("return location.protocol");
                browser.driver().switchTo().defaultContent();
              }
              return text;
            });

    var stolen = loot.replaceFirst("(?s).*cookie:([^&]*).*", "$1");
    var minted =
        rest.call("POST", "/api/v1/tokens", "{}", "Cookie", stolen, "Origin", node.httpUrl());
    assertThat(minted.status()).as("creating a token with %s", loot).isEqualTo(401);
    assertThat(loot)
        .contains("SignatureDoesNotMatch", "socket refused")
        .doesNotContain(cookie.substring(cookie.indexOf('=') + 1), "frame=http", "link_key");
    assertThat(admin("GET", "/api/v1/tokens", null).getJsonArray("tokens")).hasSameSizeAs(tokens);
    open("keys");
    browser.awaitText("main", "mallory");
  }

  private String sessionCookie() {
    var cookie = browser.driver().manage().getCookies().iterator().next();
    return cookie.getName() + "=" + cookie.getValue();
  }

  private String inNewTab(String url, Supplier<String> action) {
    var first = browser.driver().getWindowHandle();
    browser.driver().switchTo().newWindow(WindowType.TAB).get(url);
    try {
      return action.get();
    } finally {
      browser.driver().close();
      browser.driver().switchTo().window(first);
    }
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
  @Order(LAST - 2)
  @Tag("long")
  void reconnectsAfterRestart() throws Exception {
    open("");
    browser
        .driver()
        .executeAsyncScript(
            "new SockJS(arguments[0], null, {transports: 'xhr-streaming'}).onopen = () => arguments[1]()",
            "/eventbus?link_key=" + storedKey("link_key"));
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
  @Order(LAST - 1)
  void signingOutEndsACopiedSessionAndItsEventConnection() throws Exception {
    var cookie = sessionCookie();
    var key = storedKey("session_key");
    var events = "/api/v1/monitoring/events?link_key=" + storedKey("link_key");
    var closed = new CompletableFuture<Integer>();
    var listener =
        new WebSocket.Listener() {
          @Override
          public CompletionStage<?> onClose(WebSocket socket, int status, String reason) {
            closed.complete(status);
            return closed;
          }
        };
    try (var http = HttpClient.newHttpClient()) {
      var socket =
          http.newWebSocketBuilder()
              .header("Cookie", cookie)
              .buildAsync(URI.create(node.httpUrl().replace("http", "ws") + events), listener)
              .join();
      try {
        browser.click("Sign out");
        browser.awaitText("h1", "Sign in");
        assertThat(closed.get(60, TimeUnit.SECONDS)).isEqualTo(1008);
      } finally {
        socket.abort();
      }
    }
    assertThat(rest.call("GET", PHOTOS, null, "Cookie", cookie, KEY, key).status()).isEqualTo(401);

    browser.type("[name=token]", "wrong", Keys.ENTER);
    browser.awaitText("[role=alert]", "Invalid or expired");
    signInWithToken(browserToken.getString("token"));
    browser.driver().navigate().refresh();
    browser.awaitText("#connection", "Live");
  }

  @Test
  @Order(LAST)
  void endedSessionAsksForANewSignInAndKeepsTheOpenForm() {
    open("buckets");
    browser.click("Create bucket");
    browser.type("dialog [name=name]", "typed-before");
    admin("DELETE", "/api/v1/tokens/" + requireNonNull(browserToken.getString("id")), null);
    browser.awaitText(".session-expired", "Your session has ended");
    assertThat(textOf(".frame")).as("the page behind the login").isEmpty();
    browser.assertAccessibleInBothThemes();

    signInWithToken("KINTSUGI_TOKEN=" + adminToken);
    browser.click("Create");
    browser.awaitAbsent("dialog");
    admin("GET", "/api/v1/buckets/typed-before", null);
  }
}
