package io.kintsugi.e2e.dashboard;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.CommandRunner;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.metadata.access.MinioIamFixture;
import io.kintsugi.monitoring.alert.WebhookReceiver;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.net.URLEncoder;
import java.nio.file.Files;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.openqa.selenium.By;
import org.openqa.selenium.Keys;
import org.openqa.selenium.interactions.Actions;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;

/// Manages users, keys, imports and notification targets in the dashboard, and reads the audit log.
@Tag("long")
class AdministrationDashboardIT extends DashboardFixture {
  private static final String PASSWORD = "correct horse battery";
  private static final String AWKWARD_SECRET = "it's $(a) `secret` \"\\!";

  @BeforeAll
  void createBuckets() {
    admin("PUT", "/api/v1/buckets/photos", "{}");
    admin("PUT", "/api/v1/buckets/private", "{}");
  }

  @AfterEach
  void checkPage() {
    assertPageWasNotReloadedOrTakenOver();
  }

  @Test
  void newKeySurvivesEscapeAndComesWithSettingsForTheShell() throws Exception {
    open("keys");
    browser.click("Create S3 key");
    browser.type("[name=description]", MARKUP);
    browser.type(".grant input", "photos");
    click("//summary");
    browser.type("[name=access_key]", "awkward");
    browser.type("[name=secret_key]", AWKWARD_SECRET);
    browser.click("Create");
    browser.click("restic");
    browser.type("[name=bucket]", "photos", Keys.ESCAPE);
    browser.awaitText("dialog[open]", "The secret is lost when this dialog closes");
    browser.assertAccessible();

    var print = "\nprintf '%s|' \"$AWS_SECRET_ACCESS_KEY\" \"$RESTIC_REPOSITORY\"";
    assertThat(shell().runChecked("bash", "-ec", textOf("#settings-restic code") + print))
        .isEqualTo(AWKWARD_SECRET + "|s3:" + node.s3Url() + "/photos|");
    browser.type("[name=endpoint]", "https://s3.example.com");
    assertThat(
            (String)
                browser
                    .driver()
                    .executeScript("return JSON.stringify([localStorage, sessionStorage])"))
        .contains("https://s3.example.com")
        .doesNotContain("$(a)");
    browser.click("Done");

    chooseInMenu("awkward", "Edit");
    click("//dialog//option[@value='read']");
    submit("Save");
    chooseInMenu("awkward", "Disable");
    submit("Disable");
    var key = find("keys", "access_key", "awkward");
    assertThat(key.getJsonObject("grants")).isEqualTo(JsonObject.of("photos", "read"));
    assertThat(key.getBoolean("disabled")).isTrue();
    browser.awaitText("#keys", MARKUP);
    chooseInMenu(browserToken.getString("id"), "Revoke");
    browser.awaitText("dialog", "You are signed in with this token");
    submit("Cancel");
  }

  @Test
  void userGetsBucketAccessInOneDialogAndTheAuditLogNamesWhoDidIt() {
    open("users");
    browser.click("Create user");
    browser.type("[name=name]", "ann");
    browser.type("[name=password]", PASSWORD);
    browser.type(".grant input", "pho*");
    browser.assertAccessible();
    submit("Create");
    assertThat(find("users", "name", "ann").getBoolean("has_password")).isTrue();
    var token = admin("POST", "/api/v1/tokens", "{\"user\": \"ann\"}");
    var secret = token.getString("token");
    assertThat(call(secret, "PUT", "/api/v1/buckets/photos/content?key=a", "a").status())
        .isBetween(200, 201);
    assertThat(call(secret, "PUT", "/api/v1/buckets/private/content?key=a", "a").status())
        .isEqualTo(403);

    chooseInMenu("ann", "Edit");
    click("//dialog//input[@value='monitoring:read']");
    submit("Save");
    var ann = find("users", "name", "ann");
    assertThat(ann.getJsonArray("permissions")).containsExactly("monitoring:read");
    assertThat(ann.getJsonArray("policies")).containsExactly("user-ann");

    chooseInMenu("ann", "Delete");
    browser.awaitText("dialog", token.getString("id"));
    browser.type("[name=confirmation]", "ann");
    submit("Delete");
    assertThat(call(adminToken, "GET", "/api/v1/access-policies/user-ann", null).status())
        .isEqualTo(404);

    open("audit");
    browser.type("[name=search]", "remove user", Keys.ENTER);
    browser.awaitAbsent("#audit tbody tr + tr");
    browser.awaitText("#audit tbody", "Remove user\nann\nadmin");
    browser.assertAccessible();
    browser.click("Details");
    browser.awaitText("dialog", browserToken.getString("id"));
    click("//dialog//button[@aria-label='Close']");
  }

  @Test
  void requestsPageShowsRefusalsAfterwardsAndSuccessesLive() {
    call(
        "wrong",
        "GET",
        "/api/v1/buckets/photos/content?key=" + URLEncoder.encode(MARKUP, UTF_8),
        null);
    open("requests");
    browser.awaitText("#requests tbody", "photos/" + MARKUP);
    browser.awaitText("#requests tbody", "Invalid or expired authentication token");
    browser.assertAccessible();

    open("requests?tab=live");
    browser.type("[name=bucket]", "private", Keys.ENTER);
    await()
        .untilAsserted(() -> {
          admin("GET", "/api/v1/buckets/private", null);
          assertThat(textOf("#requests")).contains("getBucket").doesNotContain("photos");
        });
  }

  @Test
  void keyThatDeletedABucketIsFoundAndDisabledWithTheKeyboard() {
    admin("POST", "/api/v1/users", "{\"name\": \"backup-operator\"}");
    var request = JsonObject.of("user", "backup-operator", "grants", JsonObject.of("*", "owner"));
    var key = admin("POST", "/api/v1/keys", request.encode());
    var id = key.getString("access_key");
    var secret = AwsBasicCredentials.create(id, key.getString("secret_key"));
    try (var store = new NodeS3Client(node.s3Url(), StaticCredentialsProvider.create(secret))) {
      store.createBucket("payroll");
      assertThatThrownBy(() ->
              store.client().putObjectAcl(r -> r.bucket("payroll").key(MARKUP).acl("private")))
          .hasMessageContaining("404");
      var hold = "/api/v1/buckets/payroll/object/legal-hold?key=a%20name%3Db%0A";
      call(adminToken, "PUT", hold, "{\"enabled\": true}");
      store.client().deleteBucket(r -> r.bucket("payroll"));
    }
    open("audit");
    browser.type("[name=search]", "payroll", Keys.ENTER);
    browser.awaitText("#audit tbody", "Delete bucket\npayroll\nbackup-operator\n" + id);
    browser.awaitText("#audit tbody", "Put object ACL\npayroll/%3Cimg%20src");
    browser.awaitText("#audit tbody", "Put object legal hold\npayroll/a%20name%3Db%0A");

    admin("PATCH", "/api/v1/users/backup-operator", "{\"add_policies\": [\"readonly\"]}");
    open("keys");
    browser.awaitText("#keys", "All buckets: full control\nThe user's policies: readonly");
    clickInRow(id, "Actions");
    assertThat(press(Keys.ARROW_UP)).isEqualTo("Revoke");
    assertThat(press(Keys.ESCAPE)).isEqualTo("Actions for " + id);
    assertThat(press(Keys.ENTER, Keys.ARROW_DOWN, Keys.ARROW_DOWN)).isEqualTo("Disable");
    press(Keys.ENTER);
    submit("Disable");
    await().until(() -> ("Actions for " + id).equals(press(Keys.SHIFT)));
    assertThat(find("keys", "access_key", id).getString("state")).isEqualTo("disabled");
    browser.assertAccessible();
    open("audit");
    browser.awaitText("#audit tbody", "Disable S3 key\n" + id);
    browser.awaitText("#audit tbody", "Change user rights\nbackup-operator");
  }

  @Test
  void policyEditorSaysWhereTheErrorIs() {
    open("users?tab=policies");
    browser.click("Create policy");
    browser.type("[name=name]", "drop-box");
    browser.select("template", "Custom (JSON)");
    browser.type("[name=document]", "{\n,}");
    browser.click("Create");
    browser.awaitText("dialog [role=alert]", "line 2");
    browser.select("template", "Upload only");
    browser.type("[name=bucket]", "photos");
    submit("Create");
    assertThat(admin("GET", "/api/v1/access-policies/drop-box", null).getString("document"))
        .contains("s3:PutObject", "photos/*")
        .doesNotContain("s3:GetObject");

    var allow = JsonObject.of("Effect", "Allow", "Action", "s3:*", "Resource", "*");
    var policy =
        JsonObject.of("Statement", JsonArray.of(allow, allow.copy().put("Action", "s3:X")));
    var body = JsonObject.of("document", policy.encode()).encode();
    assertThat(call(adminToken, "PUT", "/api/v1/access-policies/bad", body).response().body())
        .contains("s3:X (statement 2)");
  }

  @Test
  void targetKeepsItsUrlAndTokenWhenEdited() {
    try (var receiver = new WebhookReceiver()) {
      open("integrations");
      browser.click("Add target");
      browser.type("[name=name]", "PRIMARY");
      browser.type("[name=url]", receiver.url() + "/hook");
      browser.type("[name=auth_token]", "hidden");
      submit("Add");
      clickInRow("PRIMARY", "Edit");
      browser.type("[name=max_backlog]", "5000");
      submit("Save");
      clickInRow("PRIMARY", "Test");
      browser.awaitText(".toasts", "Delivered a test event");
      browser.assertAccessible();

      assertThat(receiver.requests.getFirst().uri()).isEqualTo("/hook");
      assertThat(receiver.requests.getFirst().headers().getFirst("Authorization"))
          .isEqualTo("Bearer hidden");
      assertThat(
              admin("GET", "/api/v1/notifications/targets/PRIMARY", null).getInteger("max_backlog"))
          .isEqualTo(5000);
    }
  }

  @Test
  void invitationIsShownButNotAuditedAndReplicationCanBeStopped() {
    open("replication");
    browser.awaitText("#site", "No second site");
    browser.click("Invite a replica");
    browser.type("[name=endpoint]", node.s3Url());
    click("//dialog//button[normalize-space()='Create invitation']");
    browser.awaitText("#invitation", "kintsugi-site-1");
    browser.assertAccessible();
    new Actions(browser.driver()).sendKeys(Keys.ESCAPE, Keys.ESCAPE).perform();
    browser.awaitText("#invitation", "kintsugi-site-1");
    click("(//dialog//footer//button)[last()]");
    browser.awaitText("#site", "Not known yet");
    var discard = "{\"bucket\": \"absent\"}";
    assertThat(call(adminToken, "POST", "/api/v1/replication/kept/discard", discard).status())
        .isEqualTo(404);
    browser.click("Stop replication");
    submit("Stop replication");
    browser.awaitText("#site", "No second site");

    assertThat(admin("GET", "/api/v1/audit", null).encode())
        .contains("/invite replication_change={endpoint=" + node.s3Url() + ", identities=false}\"");
  }

  @Test
  void demotedSiteOffersNoWrites() throws Exception {
    admin("POST", "/api/v1/replication/invite", JsonObject.of("endpoint", node.s3Url()).encode());
    var database = new NodeDatabase(node.data());
    database.execute("UPDATE site SET role = 'demoted'");
    try {
      Map.of(
              "buckets?bucket=photos", "Upload",
              "buckets?bucket=photos&settings=general", "Delete bucket")
          .forEach((route, control) -> {
            open("users");
            browser.awaitAbsent("#read-only-notice");
            open(route);
            browser.awaitText("#read-only-notice", "This site is demoted");
            assertThat(browser.driver().findElements(By.cssSelector("main button")))
                .noneMatch(button -> button.getText().contains(control));
          });
      assertThat(admin("GET", "/api/v1/session/buckets", null).getBoolean("may_create")).isFalse();
    } finally {
      database.execute("UPDATE site SET role = 'primary'");
      admin("POST", "/api/v1/replication/stop", "{}");
    }
  }

  @Test
  void dryRunOfChosenBucketsReportsConflicts() {
    var key = admin("POST", "/api/v1/keys", "{\"grants\": {\"*\": \"owner\"}}");
    open("import");
    browser.click("New import");
    browser.type("[name=endpoint]", node.s3Url());
    browser.type("[name=access_key]", key.getString("access_key"));
    browser.type("[name=secret_key]", key.getString("secret_key"));
    browser.click("Choose from the source");
    click("//dialog//input[@value='photos']");
    browser.type("[name=limit]", "5 MB");
    submit("Start dry run");
    browser.awaitText("#conclusion", "Nothing was copied");
    browser.awaitText("#conclusion.alert-warning", "No users or keys were imported");
    browser.awaitText("#issues", "exists here");
    browser.assertAccessible();

    var job = admin("GET", "/api/v1/imports/import-1", null);
    assertThat(job.getJsonArray("buckets")).containsExactly("private");
    assertThat(job.getLong("bytes_per_second")).isEqualTo(5_000_000);

    open("import");
    browser.click("New import");
    browser.type("[name=endpoint]", node.s3Url());
    browser.type("[name=access_key]", key.getString("access_key"));
    browser.type("[name=secret_key]", key.getString("secret_key"));
    browser.type("[name=prefix]", "2026/");
    click("//dialog//input[@name='move']");
    click("//dialog//input[@name='merge']");
    submit("Start dry run");
    browser.awaitText("#plan", "It fits");
    browser.awaitText("#import", "2026/");
    browser.assertAccessible();
  }

  @Test
  void newOperationsCheckPermissionsAndInput() {
    var viewer =
        admin("POST", "/api/v1/tokens", "{\"permissions\": [\"monitoring:read\"]}")
            .getString("token");
    var sources = "/api/v1/import-sources/buckets";
    var source =
        JsonObject.of("endpoint", node.s3Url(), "access_key", "unknown", "secret_key", "x")
            .encode();
    assertThat(call(viewer, "POST", sources, source).status()).isEqualTo(403);
    assertThat(call(adminToken, "POST", sources, source).status()).isEqualTo(400);
    assertThat(call(adminToken, "PATCH", "/api/v1/users/admin", "{\"permissions\": []}").status())
        .isEqualTo(409);
    assertThat(call(adminToken, "GET", "/api/v1/audit?search=%00", null).status()).isEqualTo(400);
    assertThat(admin("GET", "/api/v1/audit?user=oidc:Ann", null).getJsonArray("entries")).isEmpty();
    assertThat(rest.call("GET", "/api/v1/s3-endpoint", null).status()).isEqualTo(401);
    assertThat(call(viewer, "GET", "/api/v1/s3-endpoint", null).data().getString("url"))
        .isEqualTo(node.s3Url());
  }

  @Test
  void administratorIsWarnedBeforeLeavingTheGroupThatMakesThemOne() {
    admin("POST", "/api/v1/users", "{\"name\": \"bob\"}");
    admin(
        "POST",
        "/api/v1/groups",
        "{\"name\": \"ops\", \"permissions\": [\"admin\"], \"members\": [\"bob\"]}");
    switchTo(admin("POST", "/api/v1/tokens", "{\"user\": \"bob\"}").getString("token"));
    try {
      open("users?tab=groups");
      clickInRow("ops", "Edit");
      click("//dialog//input[@value='bob']");
      browser.click("Save");
      browser.awaitText("dialog [role=alert]", "takes away your own administrator access");
      browser.assertAccessible();
      assertThat(find("groups", "name", "ops").getJsonArray("members")).containsExactly("bob");
      click("//input[@name='accept_lockout']");
      submit("Save");
      assertThat(find("groups", "name", "ops").getJsonArray("members")).isEmpty();
    } finally {
      switchTo(browserToken.getString("token"));
    }
  }

  @Test
  void minioArchiveIsImportedOnlyAfterItsDryRun() throws Exception {
    var archive =
        Files.write(temp.resolve("iam.zip"), MinioIamFixture.zip(MinioIamFixture.files()));
    var users = admin("GET", "/api/v1/users", null);
    open("import");
    browser.type("[name=archive]", archive.toString());
    browser.click("Check archive");
    browser.awaitText("#iam-report", "Nothing has been imported yet");
    browser.assertAccessible();
    assertThat(admin("GET", "/api/v1/users", null)).isEqualTo(users);
    click("//*[@id='iam-report']//button");
    submit("Import");
    assertThat(admin("GET", "/api/v1/users", null).getJsonArray("users"))
        .hasSizeGreaterThan(users.getJsonArray("users").size());
  }

  @Test
  void settingsWorkWithRealClientsAndTheDefaultCertificate() throws Exception {
    try (var secure =
        RunningNode.start(temp.resolve("tls"), "serve", "--listen=127.0.0.1", "--origins=4")) {
      var token =
          secure.outputLines().stream()
              .filter(line -> line.contains("KINTSUGI_TOKEN="))
              .findFirst()
              .orElseThrow()
              .split("=", 2)[1]
              .strip();
      var curl =
          "curl -ksSf -H 'Authorization: Bearer %s' %s/api/v1/".formatted(token, secure.httpUrl());
      var key =
          JsonObject.of(
              "access_key",
              "awkward",
              "secret_key",
              AWKWARD_SECRET,
              "grants",
              Map.of("backups", "write"));
      Files.writeString(temp.resolve("key.json"), key.encode());
      var json = " -H 'Content-Type: application/json' -d ";
      shell()
          .runChecked(
              "bash",
              "-ec",
              curl + "buckets/backups -X PUT" + json + "{}; " + curl + "keys" + json + "@key.json");
      var server = shell().runChecked("bash", "-ec", curl + "s3-endpoint");

      var script =
          (String)
              browser
                  .driver()
                  .executeAsyncScript(
                      """
                      const [response, secretKey, done] = arguments;
                      const { url, region, certificate } = JSON.parse(response).data;
                      const settings = { accessKey: 'awkward', secretKey, endpoint: url, region, bucket: 'backups', pem: certificate.root_pem };
                      import('/ui/js/access/client-settings.js').then(({ CLIENTS }) =>
                        done(Object.values(CLIENTS).map((client) => client.commands(settings).join('\\n')).join('\\0')));
                      """,
                      server,
                      AWKWARD_SECRET);
      var settings = String.valueOf(script).split("\0", -1);
      var commands =
          List.of(
              "aws s3 cp key.json s3://backups/aws",
              "rclone copyto key.json kintsugi:backups/rclone",
              "restic init && restic backup key.json",
              "mc cp key.json kintsugi/backups/mc");
      for (int i = 0; i < commands.size(); i++) {
        shell()
            .withEnv("RESTIC_PASSWORD", PASSWORD)
            .runChecked("bash", "-ec", settings[i] + "\n" + commands.get(i));
      }
      assertThat(
              shell()
                  .runChecked(
                      "bash",
                      "-ec",
                      settings[0] + "\n" + settings[1] + "\nrclone lsf kintsugi:backups"))
          .contains("aws", "rclone", "snapshots/");
    }
  }

  private CommandRunner shell() {
    return new CommandRunner(temp)
        .withEnv("HOME", temp.toString())
        .withEnv("XDG_CONFIG_HOME", temp.toString());
  }

  private void switchTo(String token) {
    browser.click("Sign out");
    signInWithToken(token);
  }

  private JsonObject find(String collection, String field, String value) {
    return admin("GET", "/api/v1/" + collection, null).getJsonArray(collection).stream()
        .map(JsonObject.class::cast)
        .filter(item -> item.getString(field).equals(value))
        .findFirst()
        .orElseThrow();
  }

  /// Clicks a button of the dialog once that is open, and waits until it has closed.
  private void submit(String label) {
    click("//dialog//button[normalize-space()='%s']".formatted(label));
    browser.awaitAbsent("dialog");
  }

  private void chooseInMenu(String name, String label) {
    var labelled = "[@aria-label='Actions for " + name + "']";
    click("//button" + labelled);
    click("//div" + labelled + "/button[normalize-space()='" + label + "']");
  }

  /// Presses keys, and returns the name of the control that has the focus afterwards.
  private @Nullable String press(Keys... keys) {
    new Actions(browser.driver()).sendKeys(keys).perform();
    return browser.driver().switchTo().activeElement().getAccessibleName();
  }

  private void clickInRow(String name, String label) {
    click("//tr[td[1]//*[text()='%s']]//button[normalize-space()='%s']".formatted(name, label));
  }

  private void click(String xpath) {
    browser.click(By.xpath(xpath));
  }
}
