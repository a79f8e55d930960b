package io.kintsugi.e2e.dashboard;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.gateway.rest.RestTestClient;
import io.kintsugi.monitoring.alert.WebhookReceiver;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.openqa.selenium.By;
import org.openqa.selenium.Keys;
import org.openqa.selenium.interactions.Actions;

/// Tests the charts, the query page, and the rules, silences and channels of alerts (F7).
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Tag("long")
class DashboardMonitoringIT extends DashboardFixture {
  private static final String API = "/api/v1/monitoring";
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  @Override
  List<String> extraFlags() {
    return List.of("--verticles", Path.of("verticles.json").toAbsolutePath().toString());
  }

  /// The requests come first, so that the node has sampled them by the time they are looked for.
  @BeforeAll
  void sendRefusedRequests() {
    admin("PUT", "/api/v1/buckets/measured", "{}");
    await()
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofSeconds(1))
        .until(() -> scrape().contains("bucket_requests_total{bucket=\"measured\"}"));
    admin("PUT", "/api/v1/buckets/measured/content?key=one", "12345");
    try (var s3 = new RestTestClient(URI.create(node.s3Url()).getPort())) {
      s3.call("GET", "/measured/one", null, "Authorization", "AWS4-HMAC-SHA256 wrong");
      for (int i = 0; i < 7; i++) {
        assertThat(s3.get("/absent/key").status()).isBetween(400, 499);
      }
    }
  }

  @AfterEach
  void checkPage() {
    assertPageWasNotReloadedOrTakenOver();
  }

  private String scrape() {
    return call(adminToken, "GET", "/metrics", null).response().body();
  }

  private List<String> suggestionsOf(String selector) {
    var list = browser.driver().findElement(By.cssSelector(selector)).getDomAttribute("list");
    return browser.driver().findElements(By.cssSelector("[id='" + list + "'] option")).stream()
        .map(option -> String.valueOf(option.getDomAttribute("value")))
        .toList();
  }

  private void awaitSuggestion(String selector, String text) {
    await().atMost(TIMEOUT).ignoreExceptions().until(() -> suggestionsOf(selector).contains(text));
  }

  private void confirm(String action, String consequence) {
    browser.click(action);
    browser.awaitText("dialog", consequence);
    browser.click(action);
    browser.awaitAbsent("dialog");
  }

  @Test
  void chartsShowRequestsAndAlertsAndZoom() {
    admin("POST", API + "/alerts", JsonObject.of("title", MARKUP).encode());
    var errors = API + "/history?metrics=s3_requests_total&statistic=increase&labels=status=4xx";
    await()
        .atMost(TIMEOUT)
        .until(() -> !admin("GET", errors, null).getJsonArray("series").isEmpty());

    open("charts?period=15m");
    browser.awaitText("#operations tbody", "GetObject\n7\n7\n0");
    browser.awaitText("#chart-latency", "p99");
    browser.awaitText("#chart-capacity", "too little history for a forecast");
    browser.awaitText("#marks", MARKUP);
    browser.assertAccessible();

    browser.select("operation", "GetObject");
    browser.awaitText("#chart-requests", "Requests: GetObject\nValues");
    browser.click("Values");
    browser.awaitText("dialog tbody", "/s");
    browser.driver().findElement(By.cssSelector("dialog .btn-close")).click();
    browser.awaitAbsent("dialog");

    var plot = browser.driver().findElement(By.cssSelector("#chart-requests .u-over"));
    new Actions(browser.driver()).clickAndHold(plot).moveByOffset(60, 0).release().perform();
    browser.awaitText(".custom-range", " to ");
    assertThat(browser.driver().getCurrentUrl()).contains("operation=GetObject", "from=", "to=");
  }

  @Test
  void bucketHasItsOwnSeriesAndCharts() {
    await()
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofSeconds(1))
        .untilAsserted(() ->
            assertThat(scrape())
                .contains(
                    "bucket_requests_total{bucket=\"measured\"} 2.0",
                    "bucket_client_errors_total{bucket=\"measured\"} 1.0",
                    "bucket_received_bytes_total{bucket=\"measured\"} 5.0",
                    "bucket_used_bytes{bucket=\"measured\"} 5.0")
                .doesNotContain("bucket=\"absent\""));

    open("buckets?bucket=measured&settings=charts&period=15m");
    browser.awaitText("#chart-size", "Values");
    browser.awaitText("#chart-errors", "Client errors");
    open("buckets");
    browser.awaitAbsent("#chart-size");
  }

  /// Over HTTP/2, a browser requests all charts at once.
  @Test
  void historyIsCompleteForManyChartsAtOnce() {
    var path = API + "/history?metrics=s3_received_bytes_total,s3_sent_bytes_total&statistic=rate";
    Supplier<Boolean> isComplete = () -> admin("GET", path, null).getBoolean("complete");
    await().atMost(TIMEOUT).until(isComplete::get);

    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      var charts =
          Stream.generate(() -> CompletableFuture.supplyAsync(isComplete, threads)).limit(24);
      assertThat(charts.toList().stream().map(CompletableFuture::join)).containsOnly(true);
    }
  }

  @Test
  void historyRejectsWhatItCannotAnswer() {
    for (var query :
        List.of(
            "metrics=stored_bytes&statistic=rate",
            "metrics=s3_requests_total&statistic=percentiles",
            "metrics=a,b,c,d,e&statistic=avg",
            "metrics=stored_bytes&statistic=avg&period=401d",
            "metrics=stored_bytes&statistic=avg&to=%2B999999999-01-01T00:00:00Z",
            "metrics=stored_bytes&statistic=avg&labels=x")) {
      assertThat(call(adminToken, "GET", API + "/history?" + query, null).status())
          .as(query)
          .isEqualTo(400);
    }
  }

  @Test
  void queryCompletesNamesAndDrawsGroups() {
    var samples = new JsonArray();
    var time = Instant.now().minusSeconds(60).toString();
    for (var room : List.of("attic", "attic", MARKUP)) {
      var tags = JsonObject.of("room", room, "floor", "2");
      samples.add(JsonObject.of("key", "heat", "value", 21, "tags", tags, "timestamp", time));
    }
    var batch = JsonObject.of("metrics", samples).encode();
    await()
        .atMost(TIMEOUT)
        .until(() -> call(adminToken, "POST", "/metrics", batch).status() == 200);

    open("query");
    awaitSuggestion("[name=metric]", "heat");
    browser.type("[name=metric]", "heat");
    browser.click("Add tag");
    awaitSuggestion("[name=label-name-0]", "floor");
    browser.type("[name=label-name-0]", "floor");
    awaitSuggestion("[name=label-value-0]", "2");
    browser.type("[name=label-value-0]", "2");
    browser.driver().findElement(By.cssSelector("[name=group_by][value=room]")).click();
    browser.driver().findElement(By.cssSelector("[name=agg][value=sum]")).click();
    browser.click("Run query");

    browser.awaitText("#query-table", "attic\n21\n21\n42");
    browser.awaitText("#query-chart .chart-legend", MARKUP + " 21");
    assertThat(browser.driver().getCurrentUrl()).contains("metric=heat", "tags=floor%3A2");
    browser.assertAccessible();

    open("query?metric=heat&window=1m&period=30d");
    browser.awaitText("main .alert", "Choose a longer time under “One point per”");
  }

  @Test
  void queryKeepsTheDigitsOfItsSamples() {
    var time = Instant.now().minusSeconds(60).toString();
    var samples = new JsonArray();
    for (double value : List.of(99.99, 0.0003, 1_234.567_891)) {
      var tags = JsonObject.of("probe", "p" + samples.size());
      samples.add(JsonObject.of("key", "share", "value", value, "tags", tags, "timestamp", time));
    }
    var batch = JsonObject.of("metrics", samples).encode();
    await()
        .atMost(TIMEOUT)
        .until(() -> call(adminToken, "POST", "/metrics", batch).status() == 200);

    open("query?metric=share&agg=max&group_by=probe");
    browser.awaitText("#query-table", "p2\n1,234.567891\np0\n99.99\np1\n0.0003");
    browser.awaitText("#query-chart .chart-legend", "p0 99.99");
    browser.awaitText("#query-chart .chart-legend", "p1 0.0003");
  }

  @Test
  void filtersOfRequestsAndAuditAreForgivingAndSurviveAReload() {
    call("wrong", "GET", "/api/v1/buckets/measured/content?key=tax%20return.pdf", null);
    open("requests");
    browser.type("[name=bucket]", "measured ", Keys.ENTER);
    browser.type("[name=user]", "Anonymous", Keys.ENTER);
    browser.type("[name=object]", "tax ret", Keys.ENTER);
    await().until(() -> String.valueOf(browser.driver().getCurrentUrl()).contains("object=tax"));
    reload();
    browser.awaitText("#requests tbody", "measured/tax return.pdf");
    browser.awaitAbsent("#requests tbody tr + tr");
    assertThat(valueOf("object")).isEqualTo("tax ret");

    browser.click(By.cssSelector("#requests summary"));
    browser.type("[name=status]", "forbidden", Keys.ENTER);
    browser.awaitText("[name=status] + .field-error", "Must be a status such as 403");
    browser.assertAccessibleInBothThemes();
    browser.driver().navigate().back();
    browser.awaitText("#requests tbody", "measured/tax return.pdf");
    await().until(() -> "".equals(valueOf("status")));

    open("audit");
    browser.type("#audit [name=user]", "Admin ", Keys.ENTER);
    await().until(() -> String.valueOf(browser.driver().getCurrentUrl()).contains("user=Admin"));
    reload();
    browser.awaitText("#audit tbody", "measured");
    assertThat(valueOf("user")).isEqualTo("Admin");
    admin("GET", "/api/v1/audit?user=Anonymous", null);
  }

  private @Nullable String valueOf(String field) {
    return browser.driver().findElement(By.name(field)).getDomProperty("value");
  }

  private void reload() {
    assertPageWasNotReloadedOrTakenOver();
    browser.driver().navigate().refresh();
    browser.driver().executeScript("window.intact = true");
  }

  @Test
  void alertNamesItsSubjectAndShowsItsSilenceAtOnce() {
    var labels = JsonObject.of("rack", "north");
    admin("POST", API + "/alerts", JsonObject.of("title", "Door open", "labels", labels).encode());
    open("alerts?tab=silences");
    browser.click("Create silence");
    browser.type("[name=label-name-0]", "the rack");
    browser.type("[name=label-value-0]", "north ");
    browser.type("[name=comment]", "Cabling", Keys.ENTER);
    browser.awaitText("dialog .label-fields .field-error", "Must use label names");
    browser.type("[name=label-name-0]", "rack", Keys.ENTER);
    browser.awaitAbsent("dialog");

    assertThat(admin("GET", API + "/alerts", null).encode()).contains("\"silenced_by\":\"");
    open("alerts");
    browser.awaitText("#alerts", "Silenced");
    browser.awaitText("#alerts", "Rack: north");
    open("alerts?tab=silences");
    confirm("End", "sent to the channels again");
  }

  /// Runs last, because the restart resets the counters that other tests read.
  @Test
  @Order(Integer.MAX_VALUE)
  void everyRangeCountsTheRequestsAroundARestartOnce() throws Exception {
    sendHeadBucket(60);
    node.terminate();
    node.restart();
    sendHeadBucket(40);
    var count = API + "/history?metrics=s3_requests_total&statistic=increase&labels=method=HEAD";
    await()
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofSeconds(1))
        .ignoreExceptions()
        .untilAsserted(() -> {
          var series = admin("GET", count, null).getJsonArray("series").getJsonObject(0);
          assertThat(Math.round(series.getDouble("overall"))).isEqualTo(100);
        });

    for (var period : List.of("15m", "1h", "6h", "1y")) {
      open("audit");
      browser.awaitAbsent("#operations");
      open("charts?period=" + period);
      browser.awaitText("#operations tbody", "HeadBucket\n100\n");
    }
    browser.awaitText("#chart-stored .chart-legend", "Now");
  }

  private void sendHeadBucket(int count) {
    try (var s3 = new RestTestClient(URI.create(node.s3Url()).getPort())) {
      for (int i = 0; i < count; i++) {
        assertThat(s3.call("HEAD", "/absent", null).status()).isBetween(400, 499);
      }
    }
  }

  @Test
  void channelIsTestedEditedAndDeleted() {
    var path = API + "/channels/ops";
    try (var receiver = new WebhookReceiver()) {
      open("alerts?tab=channels");
      browser.click("Add channel");
      browser.type("[name=name]", "ops");
      receiver.status = 503;
      browser.type("[name=url]", receiver.url() + "/old");
      browser.type("[name=secret]", "signing-key");
      browser.click("Save and send a test");
      browser.awaitText("dialog", "saved, but the test notification was not delivered");
      receiver.status = 200;
      browser.type("[name=url]", "ftp://127.0.0.1/", Keys.ENTER);
      browser.awaitText("[name=url] + .field-error", "Must be an absolute http or https URL");
      browser.type("[name=url]", receiver.url(), Keys.ENTER);
      browser.awaitAbsent("dialog");

      browser.awaitText("#alerts", ":" + receiver.port());
      browser.click("Edit");
      browser.select("min_severity", "Critical alerts");
      browser.select("format", "Slack");
      browser.assertAccessible();
      browser.click("Save");
      browser.awaitAbsent("dialog");
      browser.click("Send test");
      browser.awaitText("#alerts", "The test was delivered.");
      assertThat(receiver.requests.getLast().headers().getFirst("X-Kintsugi-Signature"))
          .isNotNull();
      assertThat(receiver.requests.getLast().body()).contains("Open the dashboard");
      assertThat(admin("GET", path, null).getString("min_severity")).isEqualTo("critical");

      browser.click("Disable");
      browser.awaitText("#alerts", "Disabled");
      assertThat(admin("GET", path, null).getBoolean("enabled")).isFalse();
      confirm("Delete", "nobody will be notified");
      assertThat(call(adminToken, "GET", path, null).status()).isEqualTo(404);
    }
  }

  @Test
  void repairedChannelStopsFailing() {
    try (var receiver = new WebhookReceiver()) {
      receiver.status = 400;
      var channel = JsonObject.of("name", "pager", "type", "webhook", "url", receiver.url());
      admin("POST", API + "/channels", channel.encode());
      // Resolving an alert queues its notification without an evaluation.
      var alert = admin("POST", API + "/alerts", JsonObject.of("title", "Jam").encode());
      admin("POST", API + "/alerts/" + alert.getString("id") + "/resolve", null);
      admin("PATCH", API + "/channels/pager", "{\"enabled\": true}");
      open("alerts?tab=channels");
      browser.awaitText("#alerts", "Failing");

      receiver.status = 200;
      browser.click("Edit");
      browser.type("[name=url]", receiver.url() + "/new", Keys.ENTER);
      browser.awaitText("#alerts", "Enabled");
      confirm("Delete", "nobody will be notified");
    }
  }

  @Test
  void mailChannelKeepsItsPasswordUntilTheLoginIsCleared() {
    var path = API + "/channels/mail";
    open("alerts?tab=channels");
    browser.click("Add channel");
    browser.type("[name=name]", "mail");
    browser.select("type", "E-mail");
    browser.type("[name=to]", "a@example.com, b@example.com");
    browser.type("[name=from]", "storage@example.com");
    browser.type("[name=smtp_host]", "127.0.0.1");
    browser.type("[name=smtp_port]", "1");
    browser.type("[name=username]", "storage");
    browser.type("[name=secret]", "password", Keys.ENTER);
    browser.awaitAbsent("dialog");

    browser.click("Edit");
    browser.type("[name=to]", "c@example.com", Keys.ENTER);
    browser.awaitText("#alerts", "c@example.com");
    assertThat(admin("GET", path, null).getBoolean("has_secret")).isTrue();

    browser.click("Edit");
    browser.type("[name=username]", Keys.ENTER);
    browser.awaitAbsent("dialog");
    assertThat(admin("GET", path, null).getBoolean("has_secret")).isFalse();
    admin("DELETE", path, null);
  }

  @Test
  void ruleIsTriedAndSaved() {
    var series = API + "/series?metric=origin_up";
    await()
        .atMost(TIMEOUT)
        .until(() -> admin("GET", series, null).getJsonArray("series").size() == 4);
    open("alerts?tab=rules");
    browser.click("Create rule");
    browser.type("dialog [name=name]", "AlwaysUp");
    awaitSuggestion("[name=metric]", "origin_up");
    browser.type("[name=metric]", "origin_up");
    browser.click("Add label");
    browser.type("[name=label-name-0]", "origin");
    awaitSuggestion("[name=label-value-0]", "disk-2");
    browser.type("[name=label-value-0]", "disk-2");
    browser.type("[name=threshold]", "0.5");
    browser.click("Dry run");
    browser.awaitText("#dry-run", "1 of 1 series would alert");
    browser.assertAccessible();
    browser.click("Save");
    browser.awaitText("#alerts", "origin_up > 0.5\norigin=disk-2");

    var reset = call(adminToken, "POST", API + "/rules/AlwaysUp/reset", null);
    assertThat(reset.status()).isEqualTo(409);
    confirm("Delete", "Its alerts are resolved");
    assertThat(call(adminToken, "GET", API + "/rules/AlwaysUp", null).status()).isEqualTo(404);
  }

  @Test
  void builtInRuleIsChangedAndReset() {
    var path = API + "/rules/OriginInodesLow";
    var original = admin("GET", path, null);
    open("alerts?tab=rules");
    browser.type("[name=search]", "inodes");
    browser.click("Edit");
    browser.type("[name=threshold]", "5", Keys.ENTER);
    browser.awaitText("#alerts", "Built in, changed");
    assertThat(admin("GET", path, null)).isEqualTo(original.copy().put("threshold", 5.0));

    confirm("Disable", "no one is notified");
    assertThat(admin("GET", path, null).getBoolean("enabled")).isFalse();
    confirm("Reset", "default settings");
    assertThat(admin("GET", path, null)).isEqualTo(original);
    browser.type("[name=search]", " ");
  }

  @Test
  void silenceIsCreatedAndEnded() {
    open("alerts?tab=silences");
    browser.click("Create silence");
    browser.type("[name=comment]", MARKUP, Keys.ENTER);
    browser.awaitText("dialog", "Name at least one label");
    browser.type("[name=label-name-0]", "origin");
    awaitSuggestion("[name=label-value-0]", "disk-3");
    browser.type("[name=label-value-0]", "disk-3", Keys.ENTER);
    browser.awaitText("#alerts", "origin=disk-3\n" + MARKUP);
    confirm("End", "sent to the channels again");
    assertThat(admin("GET", API + "/silences", null).getJsonArray("silences")).isEmpty();
  }
}
