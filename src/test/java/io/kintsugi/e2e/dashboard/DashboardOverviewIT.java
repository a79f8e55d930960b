package io.kintsugi.e2e.dashboard;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.monitoring.alert.rule.BuiltInRules;
import io.kintsugi.tool.cli.CliResult;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.openqa.selenium.By;
import org.openqa.selenium.Keys;

/// Tests the overview's verdict, and the controls of tasks, origins and the pool, and what all
/// tables and dialogs share.
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Tag("long")
class DashboardOverviewIT extends DashboardFixture {
  /// The inputs of the overview for a healthy system. The statements at `CHANGE` change its
  /// responses `d` or, to make one fail, its inputs `i`.
  private static final String ASSESS =
      """
      const origin = {id: 'disk-1', health: 'healthy'};
      const d = {
        health: {components: {}, safety: {level: 'safe'}}, status: {subsystems: {heal: {status: 'Idle'}}},
        healPolicy: {auto_heal_enabled: true}, origins: {origins: [origin]}, outages: {origins: []},
        queue: {queued: 0, waiting: 0, running: 0, unrecoverable: 0, completed: 1}};
      const i = {connected: true, ...Object.fromEntries(Object.entries(d).map(([name, data]) => [name, {data}]))};
      const outage = (state) => d.outages.origins.push({id: 'disk-1', state, rebuild_in_seconds: 60}) && (origin.health = 'unhealthy');
      CHANGE;
      const inputs = module.withoutOutdated(i);
      return module.currentVerdict(inputs).level + '|' + (module.assessHealing(inputs).value ?? 'unknown');
      """;

  @BeforeAll
  void storeObject() {
    admin("PUT", "/api/v1/buckets/photos", "{}");
    admin("PUT", "/api/v1/buckets/photos/content?key=a", "0123456789".repeat(50_000));
  }

  /// Runs the body of a function that can use one of the dashboard's modules as `module`.
  private String evaluate(String module, String body, Object argument) {
    var script =
        "const [argument, done] = arguments; import('/ui/js/%s').then(async (module) => {%s}).then(done, (e) => done(e.stack))"
            .formatted(module, body);
    return String.valueOf(browser.driver().executeAsyncScript(script, argument));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          0 | safe | Empty
          i.connected = false | unknown | Empty
          i.health.error = new Error('No answer') | unknown | Empty
          i.health = {} | unknown | Empty
          delete d.health.components | unknown | Empty
          d.status.subsystems.heal.status = 'Stopped' | safe | Stopped
          d.healPolicy.auto_heal_enabled = false | safe | Off
          outage('down') | safe | Waiting
          outage('down'); origin.health = 'healthy' | safe | Empty
          outage('out'); d.outages.blocked_by = 'X' | safe | Blocked
          d.queue.queued = 9 | safe | 9 segments
          d.queue.unrecoverable = 2 | safe | Stuck
          d.health.components.database = {status: 'unhealthy'} | safe | unknown
          i.outages = {} | safe | unknown
          """)
  void verdictIsTheNodesUnlessItsRequestFails(String change, String level, String queue) {
    assertThat(evaluate("safety.js", ASSESS.replace("CHANGE", change), ""))
        .isEqualTo(level + "|" + queue);
  }

  private String runCommand(String arguments) {
    var environment = Map.of("KINTSUGI_URL", node.httpUrl(), "KINTSUGI_TOKEN", adminToken);
    var result = CliResult.run(environment, arguments.split(" ", -1));
    assertThat(result.code()).as("%s: %s", arguments, result).isZero();
    return result.out().replaceAll(" +", " ");
  }

  /// Runs last, because it changes the pool.
  @Test
  @Order(Integer.MAX_VALUE)
  void storageClassShowsItsDataAndWhyMovesWait() throws Exception {
    runCommand("policy heal --set restripe_paused=true");
    admin(
        "PUT",
        "/api/v1/buckets/builds",
        JsonObject.of("layout", JsonObject.of("k", 1, "m", 1)).encode());
    admin("PUT", "/api/v1/buckets/builds/content?key=old", "x".repeat(300_000));
    for (var id : List.of("ssd-1", "ssd-2")) {
      runCommand(
          "origins add %s local path=%s".formatted(id, Files.createDirectory(temp.resolve(id))));
    }
    runCommand("classes create fast ssd-1 ssd-2 --layout 1+1");
    runCommand("buckets set builds --storage-class fast");
    admin("PUT", "/api/v1/buckets/builds/content?key=new", "x".repeat(200_000));

    assertThat(runCommand("status"))
        .containsSubsequence(
            "more fits as 1+1@fast",
            "fast 1+1 200.0 kB",
            "1 version (300.0 kB): restripes are paused");
    assertThat(runCommand("durability")).contains("200.0 kB in fast as 1+1", "300.0 kB to move in");
    assertThat(runCommand("pool plan --remove ssd-1"))
        .contains("Too few disks or nodes for 1+1@fast", "DOES NOT FIT");
    open("");
    browser.awaitText("#class-status", "Restripes are paused");
    assertThat(textOf("#class-status"))
        .contains("1+1 on 2 origins", "200 kB", "1 version (300 kB)");
    browser.assertAccessible();
    await()
        .atMost(Duration.ofSeconds(30))
        .untilAsserted(() ->
            assertThat(call(adminToken, "GET", "/metrics", null).response().body())
                .containsPattern("storage_class_waiting_bytes\\{.*\"fast\".*} 300000")
                .containsPattern("pool_used_ratio\\{.*\"1\\+1@fast\""));
  }

  @Test
  void onlyAlertsWithoutAControlAdviseACommand() {
    var advised =
        evaluate("advice.js", "return [...module.ALERT_ADVICE.keys()].join()", "").split(",", -1);
    var rules = BuiltInRules.load();
    assertThat(rules).extracting(rule -> rule.name()).contains(advised);
    assertThat(rules)
        .filteredOn(rule -> rule.action().contains("`kintsugi"))
        .filteredOn(rule -> !List.of(advised).contains(rule.name()))
        .extracting(rule -> rule.name())
        .containsExactly("HttpsCertificateExpiring");
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '"',
      textBlock =
          """
          Drain it first ('kintsugi origins drain d'). | Drain it first.
          Set it (`kintsugi origins set`), or go on ('--force'). | Set it, or go on.
          Run 'kintsugi recover' on <b> (twice) | Run <code>kintsugi recover</code> on &lt;b&gt; (twice)
          """)
  void adviceOmitsTheCommandsInParentheses(String message, String markup) {
    var body =
        """
        const element = document.createElement('div');
        preact.render(preact.h(module.Advice, {text: argument}), element);
        return element.firstChild.innerHTML;
        """;
    assertThat(evaluate("advice.js", body, message)).isEqualTo(markup);
  }

  @Test
  void stoppedHealingIsStartedFromTheVerdictAndTasksAreControlled() {
    open("tasks");
    browser.click("Stop scans and heals");
    browser.awaitText("dialog", "neither found nor repaired");
    browser.click("Stop scans and heals");
    browser.awaitText(".stats", "Stopped");

    // Without a spare origin, the drain cannot finish.
    admin("POST", "/api/v1/origins/disk-2/drain", "{}");
    browser.click("Pause");
    browser.awaitText("#tasks", "Resume");
    assertThat(admin("GET", "/api/v1/origins/disk-2/drain", null).getString("state"))
        .isEqualTo("paused");
    browser.assertAccessible();
    browser.click("Cancel task");
    browser.awaitText("dialog", "takes new data again");
    browser.click("Cancel task");
    browser.awaitAbsent("dialog");
    assertThat(admin("GET", "/api/v1/origins/disk-2/drain", null).getString("state"))
        .isEqualTo("none");

    open("");
    browser.awaitText("#verdict", "Scanning and healing are stopped");
    browser.click("Start healing");
    browser.awaitText(".toasts", "Scanning and healing started");
    assertThat(admin("GET", "/status/health", null).encode()).doesNotContain("Stopped");
  }

  @Test
  void writeLowersTheVerifiedShareInsteadOfResettingIt() {
    checkUntil("healthy");
    var content = "/api/v1/buckets/active/content?key=";
    admin("PUT", "/api/v1/buckets/active", "{}");
    admin("PUT", content + "old", "0123456789".repeat(50_000));
    open("");
    browser.awaitText("main table", "\n0%\nOldest");
    var scan = "{'strategy': {'type': 'Full', 'mode': 'Deep', 'scope': {'buckets': ['active']}}}";
    admin("POST", "/admin/scan/start", scan.replace('\'', '"'));
    browser.awaitText("main table", "100%\nOldest");

    admin("PUT", content + "new", "0123456789".repeat(50_000));

    browser.awaitText("main table", "50%\nOldest");
  }

  @Test
  void tableIsSortedByValueWithTheKeyboardAndAdmitsToSortingOnePage() {
    admin("PUT", "/api/v1/buckets/sorted", "{}");
    Map.of("a", 2_000, "b", 30, "c", 100)
        .forEach((key, size) ->
            admin("PUT", "/api/v1/buckets/sorted/content?key=" + key, "x".repeat(size)));
    open("buckets?bucket=sorted");
    browser.awaitText("#objects tbody", "2 kB");
    var heading = browser.driver().findElement(By.xpath("//th/button[.='Size']"));

    heading.sendKeys(Keys.ENTER);
    browser.awaitText("[aria-sort=ascending]", "Size");
    assertThat(textOf("#objects tbody")).containsSubsequence("30 B", "100 B", "2 kB");
    assertThat(textOf("#objects")).doesNotContain("on this page are sorted");
    browser.assertAccessibleInBothThemes();
    heading.sendKeys(Keys.SPACE);
    browser.awaitText("[aria-sort=descending]", "Size");
    assertThat(textOf("#objects tbody")).containsSubsequence("2 kB", "100 B", "30 B");
    heading.sendKeys(Keys.ENTER);
    browser.awaitAbsent("[aria-sort]");
    assertThat(textOf("#objects tbody")).containsSubsequence("2 kB", "30 B", "100 B");

    open("buckets?bucket=sorted&after=a");
    browser.awaitText("#objects", "First page");
    browser.click("Size");
    browser.awaitText("#objects", "Only the rows on this page are sorted");
  }

  @Test
  void listThatIsLoadedWholeIsSortedAcrossItsPages() {
    var body =
        """
        const element = document.createElement('div');
        const rows = Array.from({length: 60}, (_, index) => ({name: `disk-${60 - index}`}));
        const columns = [['Name', (row) => row.name, '', 'name']];
        preact.render(preact.h(module.FilteredTable, {rows, columns, textOf: () => []}), element);
        element.querySelector('th button').click();
        await new Promise((resolve) => setTimeout(resolve));
        return [...element.querySelectorAll('td')].slice(0, 2).map((cell) => cell.textContent).join();
        """;
    assertThat(evaluate("filtered-table.js", body, "")).isEqualTo("disk-1,disk-2");
  }

  @Test
  void longDialogKeepsItsButtonsAndItsErrorInView() {
    open("import");
    browser.click("New import");
    browser.click(By.cssSelector("dialog summary"));
    browser.type("[name=endpoint]", "http://127.0.0.1:1");
    browser.type("[name=access_key]", "key");
    browser.type("[name=secret_key]", "secret");
    browser.type("[name=limit]", "plenty", Keys.ENTER);
    browser.awaitText("dialog [role=alert]", "a size such as");

    assertUncovered("dialog h2, dialog [role=alert], dialog footer button");
    browser.click(By.name("path_style"));
    assertUncovered("dialog h2, dialog footer .alert, dialog footer button");
    browser.click("Cancel");
    browser.awaitAbsent("dialog");
  }

  @Test
  void refusalAppearsAtItsFieldInTheWordsOfThePage() {
    open("expiry");
    browser.click("Add rule");
    browser.type("[name=id]", "old");
    browser.type("[name=expire_after]", "30d");
    browser.type("[name=noncurrent_after]", "soon", Keys.ENTER);

    browser.awaitText("[name=noncurrent_after][aria-invalid]:focus + [role=alert]", "Must be");
    assertThat(textOf("dialog")).doesNotContain("rules[", "noncurrent_after");
    assertThat(textOf("dialog footer")).contains("Check “Delete old versions after”.");
    browser.assertAccessibleInBothThemes();
    browser.click("Cancel");
    browser.awaitAbsent("dialog");
  }

  @Test
  void changeBySomeoneElseIsExplainedAndCanBeLoaded() {
    open("policies");
    browser.type("[name=max_concurrent_heals]", "3");
    admin("PUT", "/admin/policy/heal", "{\"max_concurrent_heals\": 5}");
    browser.type("[name=max_concurrent_heals]", "4", Keys.ENTER);

    browser.awaitText("form [role=alert]", "Someone else has changed this");
    assertThat(textOf("form [role=alert]")).doesNotContain("version");
    browser.click("Reload");
    await()
        .ignoreExceptions()
        .pollInSameThread()
        .until(
            () ->
                browser
                    .driver()
                    .findElement(By.name("max_concurrent_heals"))
                    .getDomProperty("value"),
            "5"::equals);
  }

  @ParameterizedTest
  @CsvSource({"1280, 720", "1366, 768", "1280, 500"})
  void signOutIsVisibleWithoutScrolling(int width, int height) {
    browser
        .driver()
        .executeCdpCommand(
            "Emulation.setDeviceMetricsOverride",
            Map.of("width", width, "height", height, "deviceScaleFactor", 1, "mobile", false));
    try {
      assertThat(textOf(".account")).contains("Sign out");
      assertUncovered(".account button");
    } finally {
      browser.driver().executeCdpCommand("Emulation.clearDeviceMetricsOverride", Map.of());
    }
  }

  @Test
  void firstAdviceForDisabledDisksIsToEnableThem() {
    var disks = List.of("disk-1", "disk-2", "disk-3");
    try {
      for (var disk : disks) {
        admin(
            "PATCH",
            "/api/v1/origins/" + disk + "?accept_risk=unreadable-data,writes-stop",
            "{\"enabled\": false}");
      }
      open("");
      browser.awaitText("#verdict h2", "cannot be read");
      browser.awaitText("#verdict li", "First enable the origins disk-1, disk-2, disk-3, which");
      assertThat(textOf("#verdict")).doesNotContain("kintsugi ");

      browser.click("Enable disk-1, disk-2, disk-3");

      browser.awaitText(".toasts", "Enabled");
      assertThat(admin("GET", "/api/v1/origins/disk-2", null).getBoolean("enabled")).isTrue();
    } finally {
      disks.forEach(disk -> admin("PATCH", "/api/v1/origins/" + disk, "{\"enabled\": true}"));
    }
    await()
        .atMost(Duration.ofSeconds(60))
        .until(() -> !admin("GET", "/status/health", null).encode().contains("objects-unreadable"));
  }

  @Test
  void actionsOfKeysAndUsersAreNotCutOff() {
    admin("POST", "/api/v1/users", "{\"name\": \"backup-operator\"}");
    admin(
        "POST",
        "/api/v1/keys",
        "{\"user\": \"backup-operator\", \"grants\": {\"photos\": \"read\"}}");
    for (var page : List.of("keys", "users")) {
      open(page);
      browser.awaitText("#" + page, "backup-operator");
      assertUncovered("#" + page + " .row-actions .btn");
      browser.click("Actions");
      browser.awaitText("#" + page, "Revoke temporary keys");
      assertUncovered("#" + page + " :popover-open button");
    }
  }

  /// Checks that the left and right ends of the elements can be seen without scrolling.
  private void assertUncovered(String selector) {
    var script =
        """
        return [...document.querySelectorAll(arguments[0])].filter((element) => {
          const {left, right, top, height} = element.getBoundingClientRect();
          return [left + 2, right - 2].some((x) => !element.contains(document.elementFromPoint(x, top + height / 2)));
        }).map((element) => element.textContent).join();
        """;
    assertThat(browser.driver().executeScript(script, selector)).isEqualTo("");
  }

  @Test
  void outageShowsCountdownAndIsRebuiltOnRequest() throws IOException {
    var disk = node.data().resolve("origins/disk-4");
    var pulled = Files.move(disk, temp.resolve("pulled"));
    try {
      checkUntil("unhealthy");
      open("alerts");
      browser.awaitText("#findings", "disk-4 is unavailable");
      open("");
      browser.awaitText("#verdict", "disk-4 is unavailable. The rebuild starts in 2");
      browser.awaitText("#verdict", "A rebuild needs a spare origin");
      browser.awaitText(".stats", "Heal queue\nWaiting");
      browser.assertAccessible();
      browser.click("Mark as lost");
      browser.awaitText("dialog", "marks disk-4 as lost");
      browser.click("Mark as lost");
      browser.awaitText("#verdict", "disk-4 is out of service");
      assertThat(admin("GET", "/api/v1/outages", null).encode()).contains("\"lost\"");
      assertThat(textOf("#activity")).contains("disk-4").doesNotContain("Outages changed");
    } finally {
      Files.move(pulled, disk);
      admin("POST", "/api/v1/origins/disk-4/unmark-lost", null);
      admin("POST", "/api/v1/origins/disk-4/check", null);
    }
  }

  /// Health changes only after several consecutive checks.
  private void checkUntil(String health) {
    await()
        .atMost(Duration.ofSeconds(60))
        .until(() ->
            admin("POST", "/api/v1/origins/disk-4/check", null).getString("health").equals(health));
  }

  @Test
  void originIsAddedAndEditedAndItsTreeIsJudged() throws IOException {
    var first = Files.createDirectory(temp.resolve("first"));
    var second = Files.createDirectory(temp.resolve("second"));
    Files.writeString(first.resolve("note"), "left");
    Files.writeString(second.resolve("note"), "rite");
    open("origins");
    browser.click("Add origin");
    browser.type("[name=id]", "first");
    browser.select("role", "Existing files, for a tree");
    browser.type("[name=path]", first.toString());
    browser.assertAccessible();
    browser.click("Test and add");
    browser.awaitText("#origin-checks", "The root can be reached");
    browser.assertAccessible();
    browser.click("Done");
    browser.awaitAbsent("dialog");
    browser.awaitText("#origins", "Plain files of trees");

    // The form shows this reserve rounded, and must not save it so.
    admin("PATCH", "/api/v1/origins/disk-1", "{\"reserve_bytes\": 1234567}");
    browser
        .driver()
        .findElement(By.cssSelector("[aria-label='Manage disk-1']"))
        .sendKeys(Keys.ENTER);
    browser.click("Edit");
    browser.type("[name=bandwidth_limit]", "5 MB");
    browser.click("Save");
    browser.awaitAbsent("dialog");
    var saved = admin("GET", "/api/v1/origins/disk-1", null);
    assertThat(saved.getLong("bandwidth_limit")).isEqualTo(5_000_000);
    assertThat(saved.getLong("reserve_bytes")).isEqualTo(1_234_567);

    var origin =
        JsonObject.of("id", "second", "kind", "local", "role", "files", "path", second.toString());
    admin("POST", "/api/v1/origins", origin.encode());
    admin(
        "PUT",
        "/api/v1/trees/notes",
        "{\"sources\": [{\"origin\": \"first\"}, {\"origin\": \"second\"}]}");
    open("");
    browser.awaitText("#tree-safety", "Not verified");
    browser.click("Verify now");
    browser.awaitText("#tree-safety", "Conflicts");
    browser.awaitText("#verdict", "notes has 1 file that differs between its sources");
    admin("DELETE", "/api/v1/trees/notes", null);
  }

  @Test
  void refusedChangeIsRepeatedOnceItsRiskIsAccepted() throws Exception {
    open("origins?tab=pool");
    browser.type("[name=min_healthy_backends]", "20");
    browser.click("Save");
    browser.awaitText("#risk", "requires 20 healthy origins");
    browser.assertAccessible();
    browser.click("Cancel");
    browser.awaitAbsent("#risk");
    assertThat(admin("GET", "/api/v1/pool", null).getInteger("min_healthy_backends")).isOne();

    browser.click("Save");
    browser.type("[name=acceptedRisk]", "writes-stop");
    browser.click("Accept the risk");
    browser.awaitText(".toasts", "Pool settings saved");
    assertThat(admin("GET", "/api/v1/pool", null).getInteger("min_healthy_backends")).isEqualTo(20);
    admin("PATCH", "/api/v1/pool", "{\"min_healthy_backends\": 1}");
  }

  @Test
  void poolIsConfiguredAndPlanned() {
    open("origins?tab=pool");
    browser.select("strategy", "Least used first");
    browser.assertAccessible();
    browser.click("Save");
    browser.awaitText(".toasts", "Pool settings saved");
    assertThat(admin("GET", "/api/v1/pool", null).getString("strategy")).isEqualTo("LeastLoaded");

    open("origins?tab=plan");
    browser.click("Calculate");
    browser.awaitText("#plan", "5 origins");
    browser.assertAccessible();
  }
}
