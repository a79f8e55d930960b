package io.kintsugi.e2e.access;

import static io.kintsugi.metadata.access.ldap.ExternalOpenLdap.GROUPS;
import static io.kintsugi.metadata.access.ldap.ExternalOpenLdap.group;
import static io.kintsugi.metadata.access.ldap.ExternalOpenLdap.passwordOf;
import static io.kintsugi.metadata.access.ldap.ExternalOpenLdap.person;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.CommandRunner;
import io.kintsugi.e2e.support.HeadlessBrowser;
import io.kintsugi.e2e.support.LoginClient;
import io.kintsugi.e2e.support.LoginClient.Session;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.gateway.rest.OpenApiValidator;
import io.kintsugi.gateway.rest.RestTestClient.Response;
import io.kintsugi.metadata.access.ldap.ExternalOpenLdap;
import io.kintsugi.tool.cli.CliResult;
import io.vertx.core.json.JsonObject;
import java.io.ByteArrayInputStream;
import java.net.URLEncoder;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.openqa.selenium.Keys;

/// Tests sign-ins and temporary keys through OpenLDAP, on a node that checks it every second.
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@ExtendWith(NodeLogs.class)
class LdapLoginIT {
  private static final String LOCAL_PASSWORD = "correct horse battery";
  private static final Duration ALERT_TIMEOUT = Duration.ofSeconds(90);

  /// What one sign-in of each kind has given.
  private record Login(Session session, String key) {}

  private Path temp;
  private ExternalOpenLdap ldap;
  private RunningNode node;
  private LoginClient client;
  private OpenApiValidator openApi;

  @BeforeAll
  void start(@TempDir Path directory) throws Exception {
    temp = directory;
    ldap = new ExternalOpenLdap(temp.resolve("ldap"));
    for (var name : List.of("staff", "operators", "root", "barred", "unmapped")) {
      ldap.addGroup(name);
    }
    ldap.join("staff", group("operators"));
    ldap.addPerson("bystander");
    var variables = ldap.variables();
    variables.put(
        "KINTSUGI_LDAP_GROUPS",
        "%s=staff;%s=root;%s=barred".formatted(group("staff"), group("root"), group("barred")));
    variables.put("KINTSUGI_ADMIN_LOGIN", "boss:" + LOCAL_PASSWORD);
    variables.put("KINTSUGI_LOG_LEVELS", "requests=debug");
    node = LoginClient.serve(temp.resolve("data"), variables);
    client = new LoginClient(node);
    openApi = new OpenApiValidator(client.call("GET", "/openapi.json", null).json());
    client.createGroupWithBucket("staff");
    client.admin("POST", "groups", JsonObject.of("name", "root", "permissions", List.of("admin")));
    client.admin(
        "POST", "groups", JsonObject.of("name", "unmapped", "policies", List.of("readwrite")));
    var deny = AccessWorld.document(List.of(AccessWorld.statement("Deny", "*", "*")));
    client.admin("PUT", "access-policies/barred", JsonObject.of("document", deny));
    client.admin("POST", "groups", JsonObject.of("name", "barred", "policies", List.of("barred")));
    client.createUser("local", LOCAL_PASSWORD);
  }

  @AfterAll
  void stop() {
    try (var _ = ldap;
        var _ = node) {
      assertThat(String.join("\n", node.outputLines()) + auditLog())
          .doesNotContain("directory-secret", ExternalOpenLdap.SERVICE_PASSWORD);
    }
  }

  private String auditLog() {
    return client.admin("GET", "audit?limit=1000", null).encode();
  }

  private Response signIn(String name) {
    return client.signIn(name, passwordOf(name));
  }

  private Login logIn(String name) throws Exception {
    return new Login(Session.of(signIn(name)), client.assumeRoleWithLdap(name, passwordOf(name)));
  }

  private void awaitWorking(Login login) {
    // Faster polls would reach the limit on failed logins.
    await()
        .pollInterval(Duration.ofMillis(500))
        .until(() -> client.statusOf(login.session()) == 200);
    await()
        .pollInterval(Duration.ofMillis(500))
        .until(() -> client.tryKey(login.key()), "OK"::equals);
  }

  private void awaitRefused(Login login) {
    await().until(() -> client.statusOf(login.session()) == 401);
    await().until(() -> client.tryKey(login.key()), "InvalidToken"::equals);
  }

  private void awaitCheck(String id, String change) {
    await().until(() -> latestChangeOf(id).contains(change));
  }

  private String latestChangeOf(String id) {
    return client.admin("GET", "audit?search=followLdap&limit=1&user=" + id, null).encode();
  }

  private void awaitJobState(String state) {
    await()
        .atMost(ALERT_TIMEOUT)
        .until(() ->
            client.admin("GET", "tasks", null).getJsonArray("tasks").stream()
                .map(JsonObject.class::cast)
                .anyMatch(task ->
                    task.getString("kind").equals("ldap-check")
                        && task.getString("state").equals(state)));
  }

  private CliResult cli(String input, String token, String command) {
    var original = System.in;
    System.setIn(new ByteArrayInputStream(input.getBytes(UTF_8)));
    try {
      var result =
          CliResult.run(
              Map.of("KINTSUGI_URL", node.httpUrl(), "KINTSUGI_TOKEN", token),
              command.split(" ", -1));
      System.out.println("$ kintsugi " + command + "\n" + result.err() + result.out());
      return result;
    } finally {
      System.setIn(original);
    }
  }

  @Test
  void personOfANestedGroupWorksUntilDisabledAndNothingReturns() throws Exception {
    var id = ldap.addPerson("ann", "operators");
    var signedIn = client.signIn(" Ann ", passwordOf("ann"));
    openApi.assertConforms("POST", "/api/v1/login/password", 200, signedIn.json());
    assertThat(signedIn.data().getMap())
        .containsEntry("user", id)
        .containsEntry("credential", "ldap:ann");
    var login = logIn("ann");
    awaitWorking(login);
    var ownKey = client.call(login.session(), "POST", "/api/v1/session/keys", new JsonObject());
    assertThat(ownKey.response().body()).contains("only temporary keys");

    ldap.setDisabled("ann", true);
    awaitRefused(login);
    assertThat(signIn("ann").status()).isEqualTo(401);

    ldap.setDisabled("ann", false);
    var next = logIn("ann");
    awaitWorking(next);
    awaitRefused(login);
    assertThat(auditLog()).contains("assumeRoleWithLDAPIdentity", "name=ann state=disabled");

    client.admin("DELETE", "users/" + id + "/temporary-keys", null);
    awaitRefused(next);
  }

  @Test
  void groupOfTheSameNameOrAnEmptyPasswordGivesNothing() throws Exception {
    ldap.addPerson("bob", "unmapped");
    assertThat(signIn("bob").status()).isEqualTo(403);
    assertThat(client.assumeRoleWithLdap("bob", passwordOf("bob"))).contains("[ldap.groups]");

    ldap.join("staff", person("bob"));
    assertThat(client.signIn("bob", "").status()).isIn(400, 401);
    assertThat(client.assumeRoleWithLdap("bob", "")).contains("ValidationError");
    assertThat(client.assumeRoleWithLdap("bob", "wrong"))
        .contains("AccessDenied", "name or password is wrong")
        .doesNotContain("ldap:");
    assertThat(client.signIn("bob", "wrong").json().getString("message"))
        .isEqualTo(client.signIn("nobody", "wrong").json().getString("message"));
  }

  @Test
  void passwordForALocalNameNeverReachesTheDirectory() throws Exception {
    for (var name : List.of("local", "boss", "admin")) {
      ldap.addPerson(name, "staff");
    }
    int before = ldap.log().length();
    for (var name : List.of("local", "LOCAL", "ｌocal", "lo\u200Bcal", "boss", "admin")) {
      assertThat(client.signIn(name, passwordOf("local")).status()).as(name).isEqualTo(401);
    }
    assertThat(client.signIn("local", LOCAL_PASSWORD).data().getString("user")).isEqualTo("local");
    assertThat(ldap.log().substring(before))
        .doesNotContain("BIND dn=\"uid=", "(uid=local)", "(uid=boss)", "(uid=admin)");

    var namesake = client.signIn("ldap:admin", passwordOf("admin"));
    assertThat(namesake.data().getString("user")).isEqualTo(ldap.idOf(person("admin")));
    assertThat(client.call(Session.of(namesake), "GET", "/api/v1/users", null).status())
        .isEqualTo(403);
  }

  @Test
  void spellingsAndAliasesOfANameShareOneLimit() throws Exception {
    ldap.addPerson("many", "staff");
    ldap.set(person("many"), "uid", "many", "alias");
    var spellings = List.of("many", "MANY", "ｍany", "alias", "ldap:Alias");
    for (int i = 0; i < 20; i++) {
      var name = spellings.get(i % spellings.size());
      assertThat(client.signIn(name, passwordOf("many")).status()).as(name).isEqualTo(200);
    }
    assertThat(signIn("many").status()).isEqualTo(429);
    assertThat(client.assumeRoleWithLdap("Many", passwordOf("many")))
        .contains("ServiceUnavailable");
  }

  @Test
  void changeOfGroupsOnlyNarrowsAnOpenSession() throws Exception {
    var id = ldap.addPerson("carl", "staff");
    var login = logIn("carl");
    ldap.join("root", person("carl"));
    ldap.join("barred", person("carl"));
    awaitCheck(id, "mapped_groups=3");
    await().until(() -> client.tryKey(login.key()), "AccessDenied"::equals);
    assertThat(client.call(login.session(), "GET", "/api/v1/users", null).status()).isEqualTo(403);

    var barred = logIn("carl");
    assertThat(client.call(barred.session(), "GET", "/api/v1/users", null).status()).isEqualTo(200);
    ldap.leave("root", person("carl"));
    ldap.leave("barred", person("carl"));
    awaitWorking(login);
    await()
        .until(() -> client.call(barred.session(), "GET", "/api/v1/users", null).status() == 403);
    assertThat(client.tryKey(barred.key())).isEqualTo("AccessDenied");
  }

  @Test
  void outageAndLostRightsOfTheServiceAccountTakeNothingForGood() throws Exception {
    ldap.addPerson("dora", "staff");
    var login = logIn("dora");

    ldap.close();
    try {
      awaitJobState("failing");
      awaitWorking(login);
      var refused = signIn("dora");
      assertThat(refused.status()).isEqualTo(503);
      assertThat(refused.response().body()).doesNotContain(String.valueOf(ldap.port()));
      assertThat(client.assumeRoleWithLdap("dora", "any")).contains("IDPCommunicationError");
      assertThat(client.signIn("boss", LOCAL_PASSWORD).status()).isEqualTo(200);
      assertThat(client.signIn("local", LOCAL_PASSWORD).status()).isEqualTo(200);
      var test = cli("", LoginClient.ADMIN_TOKEN, "users ldap test");
      assertThat(test.code()).isEqualTo(1);
      assertThat(test.out()).containsPattern("connect +FAILED");
    } finally {
      ldap.restart();
    }

    ldap.setServiceMayReadPeople(false);
    try {
      awaitRefused(login);
      awaitJobState("failing");
    } finally {
      ldap.setServiceMayReadPeople(true);
    }
    awaitWorking(login);
    await().until(() -> signIn("dora").status() == 200);
  }

  @Test
  @Tag("long")
  void groupThatCannotBeReadDeniesEverybodyAndRaisesTheAlert() throws Exception {
    ldap.addPerson("emil", "staff");
    var login = logIn("emil");
    ldap.move(group("barred"), "cn=renamed", GROUPS);
    try {
      await().until(() -> client.tryKey(login.key()), "AccessDenied"::equals);
      await()
          .atMost(ALERT_TIMEOUT)
          .until(() ->
              client.admin("GET", "monitoring/alerts", null).encode().contains("LdapFailing"));
    } finally {
      ldap.move(group("renamed"), "cn=barred", GROUPS);
    }
    awaitWorking(login);
  }

  @Test
  void passwordInAQueryIsAcceptedAndNeverRepeated() throws Exception {
    ldap.addPerson("fred", "staff");
    var url =
        node.s3Url()
            + "/?Action=AssumeRoleWithLDAPIdentity&Version=2011-06-15&LDAPUsername=fred&LDAPPassword="
            + URLEncoder.encode(passwordOf("fred"), UTF_8);
    var curl = new CommandRunner(temp);
    assertThat(client.tryKey(curl.runChecked("curl", "-s", "-XPOST", url))).isEqualTo("OK");
    for (var broken : List.of("x", "%zz", "%ff", "&LDAPPassword=x", "&DurationSeconds=1")) {
      assertThat(curl.runChecked("curl", "-s", "-XPOST", url + broken))
          .contains("<Error>")
          .doesNotContain("directory-secret");
    }
    assertThat(curl.runChecked("curl", "-s", url)).doesNotContain("directory-secret");
    await().until(() -> String.join("\n", node.outputLines()).contains("AssumeRole"));
  }

  @Test
  void commandsTestTheSettingsAndGetAKey() throws Exception {
    var id = ldap.addPerson("gina", "operators");
    var password = passwordOf("gina") + "\n";
    var test = cli(password, LoginClient.ADMIN_TOKEN, "users ldap test gina --ask-password");
    assertThat(test.code()).isZero();
    assertThat(test.out()).contains(id, group("operators"), "Those of staff");
    assertThat(cli("", LoginClient.ADMIN_TOKEN, "users ldap test bystander").out())
        .containsPattern("rights +FAILED");
    assertThat(client.call("POST", "/api/v1/ldap/test", new JsonObject()).status()).isEqualTo(401);

    var key = cli(password, "", "users ldap login gina --expires-in 1h").out();
    var xml =
        key.replaceAll("AWS_ACCESS_KEY_ID=(.*)", "<AccessKeyId>$1</>")
            .replaceAll("AWS_SECRET_ACCESS_KEY=(.*)", "<SecretAccessKey>$1</>")
            .replaceAll("AWS_SESSION_TOKEN=(.*)", "<SessionToken>$1</>");
    assertThat(client.tryKey(xml)).isEqualTo("OK");
    assertThat(cli(password, "", "users ldap login gina --expires-in 13h").err()).contains("12h");
    var body = JsonObject.of("user", "gina", "password", passwordOf("gina"));
    for (var path : List.of("/api/v1/login/ldap/key", "/api/v1/ldap/test")) {
      var bearer = "Bearer " + LoginClient.ADMIN_TOKEN;
      openApi.assertConforms(
          "POST", path, 200, client.call("POST", path, body, "Authorization", bearer).json());
    }
  }

  @Test
  @Tag("long")
  void administratorFromTheDirectorySignsInAndTestsItInTheBrowser() throws Exception {
    ldap.addPerson("jörg", "root");
    try (var browser = new HeadlessBrowser(temp)) {
      browser.driver().get(node.httpUrl() + "/#/users");
      browser.type("[name=user]", "Jörg");
      browser.type("[name=password]", passwordOf("jörg"), Keys.ENTER);
      browser.awaitText(".account", "ldap:jörg");
      browser.click("Test LDAP");
      browser.type("dialog [name=user]", "bystander", Keys.ENTER);
      browser.awaitText("#ldap-report", "The step rights failed");
      browser.assertAccessible();
      browser.type("dialog [name=user]", "jörg", Keys.ENTER);
      browser.awaitText("#ldap-report", "All steps passed");
    }
  }
}
