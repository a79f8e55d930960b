package io.kintsugi.e2e.dashboard;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.CommandRunner;
import io.kintsugi.e2e.support.HeadlessBrowser;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningCluster;
import io.kintsugi.gateway.rest.RestTestClient;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.openqa.selenium.By;
import org.openqa.selenium.Keys;

/// Takes a new cluster into service with nothing but a browser, and later repairs it. Neither the
/// command line nor the REST API changes anything.
@SuppressWarnings("NullAway.Init")
@ExtendWith(NodeLogs.class)
@Tag("long")
class DashboardJourneyIT {
  private static final String PASSWORD = "correct horse battery";
  private static final String NOTES = "Mend it with gold.";

  @TempDir Path temp;

  private RunningCluster cluster;
  private HeadlessBrowser browser;

  @Test
  @DisplayName("F7: from the first login to a backup, a restored version, a link and a new disk")
  void clusterIsSetUpUsedAndRepairedInTheBrowser() throws Exception {
    try (var nodes = new RunningCluster(temp);
        var chromium = new HeadlessBrowser(temp)) {
      cluster = nodes;
      browser = chromium;
      var flags = "serve --listen=127.0.0.1 --tls=off --origins=2";
      cluster.startUnfounded(List.of(flags.split(" ", -1)), "n1", "n2", "n3");
      foundStore();
      var resticSettings = followGuide();
      backUp(resticSettings);

      signInWithPasswordAt("n2");
      restoreDeletedFile();
      shareFile();
      replaceDisk();

      cluster.node("n2").killJvm();
      restic(resticSettings, "restic restore latest --target restored --verify");
      assertThat(temp.resolve("restored/documents/scan.bin"))
          .hasSameBinaryContentAs(temp.resolve("documents/scan.bin"));
    }
  }

  private void foundStore() {
    var node = cluster.node("n1");
    browser.driver().get(node.httpUrl());
    browser.awaitText("main", "First time here?");
    browser.assertAccessible();
    var printed =
        node.outputLines().stream().filter(line -> line.contains("KINTSUGI_TOKEN=")).findFirst();
    browser.type("[name=token]", printed.orElseThrow(), Keys.ENTER);
    browser.click("Found a new store");
    browser.click("Found the store");
    browser.awaitText("dialog", "Administrator token");
    browser.click("Done");
    browser.awaitText(".stats", "6 of 6");
  }

  /// Returns the settings for restic.
  private String followGuide() throws Exception {
    browser.awaitText("#first-run", "0 of 5 done");
    browser.assertAccessible();

    browser.click("Save the key");
    browser.type(
        "[name=copy]", Files.writeString(temp.resolve("other"), "0".repeat(64)).toString());
    browser.click("I have a copy");
    browser.awaitText("dialog [role=alert]", "not this store's cluster key");
    browser.type("[name=copy]", cluster.data("n1").resolve("cluster.key").toString());
    browser.click("I have a copy");
    browser.awaitText("#first-run", "1 of 5 done");

    browser.click("Set password");
    browser.type("[name=password]", PASSWORD);
    browser.type("[name=repeated]", PASSWORD, Keys.ENTER);
    browser.awaitText("#first-run", "2 of 5 done");

    browser.click("Create bucket");
    browser.type("[name=name]", "backups");
    browser.click(By.name("versioning"));
    browser.click("Create");
    browser.awaitText("#first-run", "3 of 5 done");

    browser.click("Create key");
    browser.click("Create");
    browser.click("restic");
    var settings = contentOf("#settings-restic code");
    browser.click("Done");

    browser.click("Add channel");
    browser.type("[name=name]", "operators");
    browser.type("[name=url]", "http://127.0.0.1:1/alerts", Keys.ENTER);
    browser.awaitAbsent("dialog");
    browser.awaitAbsent("#first-run");
    return settings;
  }

  private String contentOf(String selector) {
    browser.awaitText(selector, "");
    return requireNonNull(
        browser.driver().findElement(By.cssSelector(selector)).getDomProperty("textContent"));
  }

  private void backUp(String settings) throws Exception {
    var documents = Files.createDirectory(temp.resolve("documents"));
    Files.write(documents.resolve("scan.bin"), NodeS3Client.randomBytes(1, 3 << 20));
    restic(settings, "restic init && restic backup documents");
  }

  private void restic(String settings, String commands) throws Exception {
    new CommandRunner(temp)
        .withEnv("HOME", temp.toString())
        .withEnv("RESTIC_PASSWORD", PASSWORD)
        .runChecked("bash", "-ec", settings + "\n" + commands);
  }

  private void signInWithPasswordAt(String node) {
    browser.driver().get(cluster.node(node).httpUrl());
    browser.type("[name=user]", "admin");
    browser.type("[name=password]", PASSWORD, Keys.ENTER);
    browser.awaitText("#connection", "Live");
  }

  private void restoreDeletedFile() throws Exception {
    browser.click("Buckets");
    browser.awaitText("h1", "Buckets");
    browser.click("backups");
    browser.type("#upload", Files.writeString(temp.resolve("notes.txt"), NOTES).toString());
    browser.awaitText("#objects", "notes.txt");
    browser.click(By.cssSelector("#uploads .btn-close"));
    browser.click("notes.txt");
    browser.awaitText("#preview", NOTES);
    browser.click("Delete");
    browser.awaitText("dialog", "Delete this object?");
    browser.click("Delete");
    browser.awaitText(".toasts", "Object deleted");

    browser.click("backups");
    browser.awaitText("#objects", "snapshots");
    assertThat(contentOf("#objects")).doesNotContain("notes.txt");
    browser.click(By.name("deleted"));
    browser.awaitText("#objects", "notes.txt");
    browser.click(By.xpath("//tr[contains(., 'notes.txt')]//button[.='Restore']"));
    browser.awaitText(".toasts", "Restored");
    browser.click("notes.txt");
    browser.awaitText("#preview", NOTES);
  }

  /// The recipient has no credential, and reaches another node.
  private void shareFile() {
    browser.click("Share");
    browser.click("Create link");
    var link = contentOf("#share-link code").replace(cluster.node("n2").httpUrl(), "");
    browser.click(By.cssSelector("dialog .btn-close"));
    try (var recipient = new RestTestClient(URI.create(cluster.node("n3").httpUrl()).getPort())) {
      assertThat(recipient.get(link).response().body()).isEqualTo(NOTES);
    }
  }

  private void replaceDisk() throws Exception {
    var disk = cluster.data("n3").resolve("origins/disk-1");
    Files.move(disk, temp.resolve("broken-disk"));
    Files.createDirectory(disk);
    browser.click("Nodes and origins");
    browser.awaitText("main", "n3-disk-1");
    browser.click(By.cssSelector("[aria-label='Manage n3-disk-1']"));
    browser.click("Check now");
    browser.click("Replace");
    browser.awaitText("dialog", "Use the blank disk");
    browser.click("Replace");
    browser.awaitText(".toasts", "Replaced n3-disk-1");

    browser.click("Overview");
    await()
        .atMost(Duration.ofMinutes(2))
        .untilAsserted(() -> {
          assertThat(contentOf(".stats")).contains("6 of 6", "Empty").doesNotContain(" 0 heals");
          assertThat(contentOf("#verdict")).contains("or of 1 node").doesNotContain("reduced");
        });
  }
}
