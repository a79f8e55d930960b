package io.kintsugi.e2e.dashboard;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.RandomLifecycleRules;
import io.kintsugi.e2e.support.SimulatedHardware;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.openqa.selenium.By;
import org.openqa.selenium.Keys;

/// Checks that the pages for policies, expiry rules, drains and repairs say what is true.
@ExtendWith(SimulatedHardware.class)
@Tag("long")
class MaintenanceDashboardIT extends DashboardFixture {
  private static final String SCAN_POLICY = "/admin/policy/scan";
  private static final String RULES = "/admin/policy/retention/buckets/logs";
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  @BeforeAll
  void storeObjects() {
    admin("PUT", "/api/v1/buckets/logs", "{}");
    admin("PUT", "/api/v1/buckets/photos", "{\"layout\":{\"k\":2,\"m\":2}}");
    for (int i = 0; i < 4; i++) {
      admin("PUT", "/api/v1/buckets/photos/content?key=" + i, "0123456789".repeat(30_000));
    }
  }

  @Test
  void rulesAreUnchangedByBeingSavedAndRefusedAtTheirField() {
    var random = new Random(1);
    var rules = IntStream.range(0, 4).mapToObj(i -> RandomLifecycleRules.json("r" + i, random));
    var stored = admin("PUT", RULES, "{\"rules\":" + rules.toList() + "}").getJsonArray("rules");
    open("buckets?bucket=logs&settings=lifecycle");
    for (int row = 1; row <= stored.size(); row++) {
      browser.click(By.xpath("(//*[@id='rules']//button[.='Edit'])[" + row + "]"));
      browser.awaitText("dialog[open]", "Preview");
      previewAndSave();
      assertThat(admin("GET", RULES, null).getJsonArray("rules")).isEqualTo(stored);
    }

    browser.click("Add rule");
    browser.type("[name=id]", "r0", Keys.ENTER);
    browser.awaitText("[name=expire_after] + .field-error", "This rule would delete nothing");
    browser.type("[name=keep_noncurrent]", "3", Keys.ENTER);
    browser.awaitText("[name=id] + .field-error", "Must be unique");
    assertThat(textOf("dialog")).doesNotContain("rules[");
    browser.assertAccessibleInBothThemes();
    browser.type("[name=id]", "newest");
    previewAndSave();
    browser.awaitText("#rules", "Old versions beyond the newest 3");
    var added = admin("GET", RULES, null).getJsonArray("rules").getJsonObject(stored.size());
    assertThat(added.getMap())
        .containsEntry("keep_noncurrent", 3)
        .doesNotContainKey("noncurrent_after");
  }

  @Test
  void editOfARuleKeepsItsTransitionsUntilTheyAreRemoved() {
    var path = "/admin/policy/retention/buckets/photos";
    var rules =
        """
        {"rules": [{"id": "old", "prefix": "old/", "transitions": [
          {"storage_class": "STANDARD", "at": "2030-01-01T06:00:00Z"}]}]}
        """;
    admin("PUT", path, rules);
    open("buckets?bucket=photos&settings=lifecycle");
    browser.click("Edit");
    browser.type("[name=expire_after]", "900d");
    browser.click("Add a transition");
    browser.select("move_kind_1", "Old versions");
    browser.type("[name=move_class_1]", "standard");
    browser.type("[name=move_time_1]", "7d");
    browser.type("[name=move_keep_1]", "2");
    browser.assertAccessibleInBothThemes();
    previewAndSave();
    browser.awaitText("#rules", "Old versions beyond the newest 2 move to standard after 7d");
    browser.awaitText("#rules", "Objects move to STANDARD from 2030-01-01T06:00:00Z");

    browser.click("Edit");
    browser.click("Remove this transition");
    browser.click("Remove this transition");
    previewAndSave();
    assertThat(admin("GET", path, null).getJsonArray("rules").getJsonObject(0).getMap())
        .containsEntry("expire_after", "900d")
        .doesNotContainKey("transitions");
  }

  private void previewAndSave() {
    browser.click("Preview");
    browser.click("Save");
    browser.awaitAbsent("dialog");
  }

  @Test
  void emptiedLimitIsClearedAndTheEstimateFollows() {
    admin("PUT", SCAN_POLICY, "{\"bandwidth_limit_mbps\":1,\"concurrent_scanners\":2}");
    admin("POST", "/admin/scan/start", "{\"strategy\":{\"type\":\"Full\",\"mode\":\"Deep\"}}");
    await().atMost(TIMEOUT).until(() -> secondsToVerify() >= 2);

    open("policies");
    browser.awaitText("main", "Bandwidth limit");
    for (var name : new String[] {"concurrent_scanners", "bandwidth_limit_mbps"}) {
      browser.type("[name=" + name + "]", "1", Keys.BACK_SPACE);
    }
    browser.click("Save");
    browser.awaitText(".toasts", "Scan policy saved");

    var policy = admin("GET", SCAN_POLICY, null);
    assertThat(policy.getInteger("bandwidth_limit_mbps")).isZero();
    assertThat(policy.getString("concurrent_scanners")).isEqualTo("auto");
    await().until(() -> secondsToVerify() < 2);
  }

  /// Returns 0 unless a rate has been measured.
  private int secondsToVerify() {
    var estimates = admin("GET", "/api/v1/pool/capacity", null).getJsonObject("estimates");
    var verification = estimates == null ? null : estimates.getJsonObject("verification");
    return verification == null ? 0 : verification.getInteger("seconds");
  }

  @Test
  void drainEndsWithoutRepairsAndRepairsWithoutADiskAreBlocked() throws IOException {
    var spare = Files.createDirectory(temp.resolve("spare"));
    var origin = JsonObject.of("id", "spare", "kind", "local", "path", spare.toString());
    admin("POST", "/api/v1/origins?accept_risk=unmounted-disk", origin.encode());
    admin("POST", "/api/v1/origins/disk-1/drain", "{}");
    open("origins");
    browser.awaitText("#origins", "Drained, safe to remove");
    browser.awaitText("#nodes", "1 drained");
    assertThat(textOf("main")).doesNotContainIgnoringCase("draining");
    browser.assertAccessibleInBothThemes();
    open("tasks");
    browser.awaitText("#heals", "Moved by a drain");
    browser.awaitText(".stats", "0 heals completed");
    open("");
    browser.awaitText("#activity", "Data moved");
    assertThat(textOf("#activity")).doesNotContain("Healed");

    admin("DELETE", "/api/v1/origins/disk-1", null);
    admin("DELETE", "/api/v1/origins/disk-2?force=true", null);
    browser.awaitText(".stats", "Heal queue\nBlocked: add a disk");
    browser.awaitText("#verdict", "Blocked: add a disk");
    assertThat(textOf(".stats")).doesNotContain(" left");
    open("tasks");
    browser.awaitText("#tasks", "Blocked: add a disk");
    assertThat(textOf("main")).doesNotContain("NO_SPARE_DOMAIN", ", about");
    browser.assertAccessibleInBothThemes();

    var another = Files.createDirectory(temp.resolve("another"));
    origin.put("id", "another").put("path", another.toString());
    admin("POST", "/api/v1/origins?accept_risk=unmounted-disk", origin.encode());
    browser.awaitText(".stats", "4 heals completed");
  }
}
