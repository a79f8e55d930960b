package io.kintsugi.e2e;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.monitoring.alert.rule.BuiltInRules;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.openqa.selenium.By;
import org.openqa.selenium.Keys;

/// Tests the overview's verdict, and the controls of tasks, origins and the pool, and what all
/// tables and dialogs share.
class DashboardOverviewIT extends DashboardFixture {
  /// Evaluates the verdict for a healthy system, after the statements at `CHANGE` have changed its
  /// responses `d` or, to make one fail, its inputs `i`.
  private static final String ASSESS =
      """
      const bucket = {bucket: 'b', objects: 9, layout: {k: 4, m: 2}, survives_losses: 2, objects_by_spare: {2: 9}};
      const origin = {id: 'disk-1', health: 'healthy', flags: [], total_bytes: 100, free_bytes: 50};
      const tree = {name: 't', origins: ['a', 'b'], unreachable_origins: [], corrupt: 0, unrecoverable: 0, unreadable: 0,
        verified_at: '2026-01-01T00:00:00Z', replicas: {files: 5, fewest_copies: 2, missing: 0, conflicts: 0}};
      const parts = {heal: {status: 'healthy'}, scanner: {status: 'healthy'}, trees: {status: 'healthy'}};
      const d = {
        durability: {objects: 9, buckets: [bucket], shared_devices: []}, trees: {trees: [tree]},
        health: {components: parts}, status: {subsystems: {heal: {status: 'Idle'}}},
        healPolicy: {auto_heal_enabled: true}, origins: {origins: [origin]}, outages: {origins: []},
        queue: {queued: 0, waiting: 0, running: 0, unrecoverable: 0, completed: 1},
        capacity: {layouts: [{capacity_bytes: 100, usable_bytes: 50}]}, alerts: {alerts: []}, tasks: {tasks: []}};
      const i = {connected: true, ...Object.fromEntries(Object.entries(d).map(([name, data]) => [name, {data}]))};
      const alert = (severity, more) => d.alerts.alerts.push({severity, title: 'Title', ...more});
      const lose = (shards) => Object.assign(bucket, {survives_losses: 2 - shards, objects_by_spare: {[2 - shards]: 9}});
      const outage = (state) => d.outages.origins.push({id: 'disk-1', state, rebuild_in_seconds: 60}) && (origin.health = 'unhealthy');
      const error = new Error('No answer');
      CHANGE;
      const verdict = module.assessSafety(i);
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
          0 | success | Your data is safe. | Empty
          alert('info') | success | Your data is safe. | Empty
          alert('critical', {acknowledged: true}) | danger | 1 critical alert is open. | Empty
          alert('critical', {clear_since: 'now'}) | info | Your data is intact, but 1 alert is still closing. | Empty
          alert('critical', {rule: 'OriginDown', labels: {origin: 'disk-1'}}) | info | Your data is intact, but 1 alert is still closing. | Empty
          alert('critical', {rule: 'OriginDown', labels: {origin: 'disk-2'}}) | danger | 1 critical alert is open. | Empty
          alert('critical', {rule: 'OriginDown', labels: {origin: 'disk-1'}}); outage('down') | danger | 1 critical alert is open. | Waiting
          alert('critical', {rule: 'OriginDown', labels: {origin: 'disk-1'}}); origin.marker = 'blank' | danger | 1 critical alert is open. | Empty
          alert('critical', {rule: 'OriginDown', labels: {origin: 'disk-1'}}); i.origins.error = error | danger | 1 critical alert is open. | Empty
          alert('critical', {rule: 'DeviceFailing', labels: {origin: 'disk-1'}}) | danger | 1 critical alert is open. | Empty
          alert('warning', {rule: 'HealingStopped'}) | info | Your data is intact, but 1 alert is still closing. | Empty
          outage('out'); origin.health = 'healthy' | success | Your data is safe. | Empty
          alert('warning') | warning | Your data is intact, but 1 alert is open. | Empty
          d.status.subsystems.heal.status = 'Stopped' | warning | Your data is intact, but scanning and healing are stopped. | Stopped
          d.healPolicy.auto_heal_enabled = false | warning | Your data is intact, but automatic healing is off. | Off
          d.tasks.tasks.push({state: 'paused'}) | info | Your data is intact, but 1 task is paused. | Empty
          d.tasks.tasks.push({state: 'stalled'}) | warning | Your data is intact, but 1 task keeps failing. | Empty
          outage('down') | warning | Your data is intact, but disk-1 is unavailable. | Waiting
          outage('down'); origin.health = 'healthy' | success | Your data is safe. | Empty
          outage('down'); lose(1) | warning | Your data is readable, but 9 objects have reduced redundancy. | Waiting
          outage('out'); Object.assign(d.outages, {blocked_by: 'X', message: 'X: no'}) | warning | Your data is intact, but disk-1 is out of service. | Blocked
          lose(2); alert('critical'); d.queue.queued = 9 | danger | Your data is readable, but one more failure would lose some of it. | 9 segments
          lose(3) | danger | 9 objects cannot be read. | Empty
          d.queue.unrecoverable = 2 | danger | 2 segments cannot be rebuilt. | Stuck
          origin.free_bytes = 2 | warning | Your data is intact, but disk-1 is almost full. | Empty
          origin.total_bytes = origin.free_bytes = null | success | Your data is safe. | Empty
          origin.safe_mode_reason = 'Corrupt' | warning | Your data is intact, but disk-1 is in safe mode. | Empty
          d.capacity.layouts[0].usable_bytes = 3 | danger | The pool is 97% full. | Empty
          parts.scanner.status = 'degraded' | warning | Your data is intact, but the component "Scanner" is degraded. | Empty
          parts.catalog = parts.database = {status: 'unhealthy'} | danger | The database is down. | unknown
          parts.journal = {status: 'unhealthy'}; i.durability.error = error | danger | The catalog is out of service. | Empty
          i.durability.error = error | secondary | The state of your data is unknown. | Empty
          i.trees.error = error | secondary | The state of your data is unknown. | Empty
          i.trees.error = error; delete parts.trees | success | Your data is safe. | Empty
          i.alerts.error = error | secondary | Your data is intact, but the state of alerts is unknown. | Empty
          i.outages = {} | secondary | Your data is intact, but not everything has been checked yet. | unknown
          i.alerts.error = error; lose(1) | secondary | The state of alerts is unknown. | Empty
          i.connected = false | secondary | The state of your data is unknown. | Empty
          d.durability.buckets = [] | success | Your data is safe. | Empty
          d.durability.buckets = d.trees.trees = [] | info | No objects are stored yet. | Empty
          d.durability.buckets = []; tree.unreachable_origins = ['a', 'b'] | danger | The tree t cannot be reached. | Empty
          tree.unreachable_origins = ['a'] | warning | The tree t cannot reach a. | Empty
          tree.unreachable_origins = ['a']; tree.replicas = null | danger | The tree t cannot reach a, so some of its files may be unavailable. | Empty
          tree.corrupt = tree.unrecoverable = 1 | danger | The tree t has 1 corrupt file without an intact copy. | Empty
          tree.replicas.missing = 2 | warning | The tree t has 2 files with too few copies. | Empty
          tree.replicas.conflicts = 1 | warning | The tree t has 1 file that differs between its sources. | Empty
          tree.replicas.fewest_copies = 1 | info | No damage is known, but the tree t has files that exist only once. | Empty
          tree.verified_at = null | info | No damage is known, but the tree t has not been verified yet. | Empty
          """)
  void verdictFollowsFromAllItsInputs(String change, String tone, String headline, String queue) {
    var result =
        "return [verdict.tone, verdict.headline, module.assessHealing(module.withoutOutdated(i)).value ?? 'unknown'].join('|')";
    assertThat(evaluate("safety.js", ASSESS.replace("CHANGE", change) + result, ""))
        .isEqualTo(String.join("|", tone, headline, queue));
  }

  @ParameterizedTest
  @CsvSource(
      delimiter = '|',
      quoteCharacter = '`',
      textBlock =
          """
          lose(3); tree.verified_at = null | 9 objects cannot be read. Too many of their shards are damaged. The tree t has not been verified yet.
          lose(1); tree.unreachable_origins = ['a', 'b'] | The tree t cannot be reached. 9 objects have reduced redundancy.
          lose(2); tree.unreachable_origins = ['a', 'b'] | The tree t cannot be reached. One more failure would lose objects.
          bucket.survives_node_losses = 0; tree.corrupt = 1 | The tree t has 1 corrupt copy. Every object survives the loss of 2 more origins, but not that of a node.
          """)
  void damageIsNotFollowedByAReassurance(String change, String text) {
    var result = "return verdict.headline + ' ' + verdict.detail";
    assertThat(evaluate("safety.js", ASSESS.replace("CHANGE", change) + result, ""))
        .isEqualTo(text);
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
          Run 'kintsugi system catalog' for the remedy. | Use <a href="#/system">System</a> for the remedy.
          To rewrite them, run: kintsugi policy heal --set a=b | To rewrite them, use <a href="#/policies">Scan and heal</a>.
          if it is new, run 'kintsugi origins replace d' | if it is new, use "Replace"
          Run 'kintsugi recover' on <b> | Run <code>kintsugi recover</code> on &lt;b&gt;
          """)
  void commandsInMessagesBecomeLinks(String message, String markup) {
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
    browser.awaitText("dialog [role=alert]", "is not a size");

    assertUncovered("dialog h2, dialog [role=alert], dialog footer button");
    browser.click(By.name("path_style"));
    assertUncovered("dialog h2, dialog [role=alert], dialog footer button");
    browser.click("Cancel");
    browser.awaitAbsent("dialog");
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
      browser.awaitText("#" + page, "Revoke temporary keys");
      assertUncovered("#" + page + " .row-actions button");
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
      open("");
      browser.awaitText("#verdict", "disk-4 is unavailable. The rebuild starts in 2");
      browser.awaitText("#verdict", "It needs a spare origin");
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
    browser.awaitText("#tree-safety", "1 conflict");
    browser.awaitText("#verdict", "notes has 1 file that differs between its sources");
    admin("DELETE", "/api/v1/trees/notes", null);
  }

  @Test
  @Tag("long")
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
