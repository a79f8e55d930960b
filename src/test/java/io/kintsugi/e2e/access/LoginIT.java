package io.kintsugi.e2e.access;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.CommandRunner;
import io.kintsugi.e2e.support.HeadlessBrowser;
import io.kintsugi.e2e.support.LoginClient;
import io.kintsugi.e2e.support.LoginClient.Session;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.gateway.rest.OpenApiValidator;
import io.kintsugi.gateway.rest.RestTestClient;
import io.kintsugi.gateway.rest.RestTestClient.Response;
import io.kintsugi.metadata.access.oidc.ExternalOidcProvider;
import io.kintsugi.tool.cli.CliResult;
import io.vertx.core.json.JsonObject;
import java.io.ByteArrayInputStream;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.openqa.selenium.By;
import org.openqa.selenium.Keys;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;

/// Tests passwords, OpenID Connect and temporary keys on a node in `serve` mode, with a real
/// provider and real clients.
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@ExtendWith(NodeLogs.class)
class LoginIT {
  private static final String PASSWORD = "correct horse battery";
  private static final String NEW_PASSWORD = "another long password";

  private Path temp;
  private ExternalOidcProvider provider;
  private RunningNode node;
  private LoginClient client;
  private OpenApiValidator openApi;

  @BeforeAll
  void start(@TempDir Path directory) throws Exception {
    temp = directory;
    provider = new ExternalOidcProvider();
    provider.setDown(true);
    node =
        RunningNode.start(
            temp.resolve("data"),
            List.of(
                "env",
                "KINTSUGI_ADMIN_TOKEN=" + LoginClient.ADMIN_TOKEN,
                "KINTSUGI_OIDC_ISSUER=" + provider.issuer(),
                "KINTSUGI_OIDC_NAME=Example ID",
                "KINTSUGI_OIDC_GROUPS=staff=staff,viewers=viewers,root=root",
                "KINTSUGI_OIDC_CLIENT_ID=" + ExternalOidcProvider.CLIENT_ID,
                "KINTSUGI_OIDC_CLIENT_SECRET=" + ExternalOidcProvider.CLIENT_SECRET),
            "serve",
            "--listen=127.0.0.1",
            "--tls=off",
            "--origins=3");
    provider.setDown(false);
    provider.allowRedirectsTo(node.httpUrl() + "/");
    client = new LoginClient(node);
    openApi = new OpenApiValidator(client.call("GET", "/openapi.json", null).json());
    client.createGroupWithBucket("staff");
    client.admin("PUT", "buckets/private", new JsonObject());
  }

  @AfterAll
  void stop() {
    try (var _ = provider;
        var _ = node) {
      assertThat(String.join("\n", node.outputLines()))
          .doesNotContain(PASSWORD, NEW_PASSWORD, ExternalOidcProvider.CLIENT_SECRET);
    }
  }

  private void awaitEnded(Session session) {
    await().until(() -> client.statusOf(session) == 401);
  }

  private void awaitEnded(String key) {
    await().until(() -> client.tryKey(key), "InvalidToken"::equals);
  }

  private String auditLog() {
    return client.admin("GET", "audit?limit=1000", null).encode();
  }

  private String cli(String input, String token, String... args) {
    var original = System.in;
    System.setIn(new ByteArrayInputStream(input.getBytes(UTF_8)));
    try {
      var result =
          CliResult.run(Map.of("KINTSUGI_URL", node.httpUrl(), "KINTSUGI_TOKEN", token), args);
      assertThat(result.code()).as(result.toString()).isZero();
      return result.out();
    } finally {
      System.setIn(original);
    }
  }

  @Test
  void changingAPasswordEndsItsOtherSessions() {
    client.createUser("bob", PASSWORD);
    var signedIn = client.signIn("Bob", PASSWORD);
    openApi.assertConforms("POST", "/api/v1/login/password", 200, signedIn.json());
    var current = Session.of(signedIn);
    var other = Session.of(client.signIn("bob", PASSWORD));
    assertThat(client.call(other, "GET", "/api/v1/users", null).status()).isEqualTo(403);

    var change = JsonObject.of("user", "bob", "password", PASSWORD, "new_password", NEW_PASSWORD);
    var changed = client.call(current, "PUT", "/api/v1/login/password", change);

    openApi.assertConforms("PUT", "/api/v1/login/password", 200, changed.json());
    awaitEnded(other);
    awaitEnded(current);
    var renewed = new Session(Session.cookieOf(changed), current.key());
    assertThat(client.statusOf(renewed)).isEqualTo(200);
    assertThat(client.signIn("bob", PASSWORD).status()).isEqualTo(401);

    client.admin("PATCH", "users/bob", JsonObject.of("disabled", true));
    awaitEnded(renewed);
    assertThat(auditLog())
        .contains("setPassword", "signInWithPassword", "changePassword")
        .doesNotContain(PASSWORD, NEW_PASSWORD);
  }

  @Test
  @Tag("long")
  void commandsSetChangeAndRemoveAPassword() {
    var admin = LoginClient.ADMIN_TOKEN;
    cli(PASSWORD + "\n", admin, "users", "passwords", "set", "admin");
    cli(PASSWORD + "\n" + NEW_PASSWORD + "\n", "", "users", "passwords", "change", "admin");
    assertThat(cli("", admin, "--json", "users", "passwords", "show", "admin")).contains("true");
    var session = Session.of(client.signIn("admin", NEW_PASSWORD));
    assertThat(client.call(session, "GET", "/api/v1/users", null).status()).isEqualTo(200);

    cli("", admin, "users", "passwords", "remove", "admin");

    awaitEnded(session);
    var path = "/api/v1/users/admin/password";
    var status = client.call("GET", path, null, "Authorization", "Bearer " + admin);
    openApi.assertConforms("GET", "/api/v1/users/{name}/password", 200, status.json());
    assertThat(status.data().getBoolean("has_password")).isFalse();
  }

  @Test
  void failuresLookAlikeAndAreAudited() {
    client.createUser("carol", PASSWORD);
    client.createUser("disabled", PASSWORD);
    client.admin("PATCH", "users/disabled", JsonObject.of("disabled", true));

    var failures =
        List.of(
            client.signIn("carol", NEW_PASSWORD),
            client.signIn("disabled", PASSWORD),
            client.signIn("made-up\0name", PASSWORD));

    assertThat(failures).allMatch(response -> response.status() == 401);
    assertThat(failures.stream().map(response -> response.json().put("timestamp", "")).distinct())
        .hasSize(1);
    await().untilAsserted(() -> assertThat(auditLog()).contains("reason=wrong-password"));
    assertThat(auditLog()).doesNotContain("made-up");
    awaitDisabledLogins("disabled", "password:disabled");
  }

  private void awaitDisabledLogins(String user, String... credentials) {
    var query = "audit?kind=failed-logins&search=reason%3Ddisabled&user=" + user;
    await()
        .untilAsserted(() ->
            assertThat(client.admin("GET", query, null).getJsonArray("entries"))
                .extracting(entry -> ((JsonObject) entry).getString("credential"))
                .contains(credentials));
  }

  @Test
  void disabledUserIsNamedInTheAuditLogAndEnablingRevivesNoLinkOrTemporaryKey() throws Exception {
    client.admin("POST", "users", JsonObject.of("name", "away"));
    var parent = client.createKey("away");
    var temporary = client.assumeRole(parent);
    var token =
        client.admin(
            "POST",
            "tokens",
            JsonObject.of("user", "away", "grants", JsonObject.of("shared", "read")));
    var bearer = "Bearer " + token.getString("token");
    client.admin("PUT", "buckets/shared/content?key=away", new JsonObject());
    var link =
        client
            .call(
                "POST",
                "/api/v1/buckets/shared/share?key=away",
                JsonObject.of("expires_in", "1h"),
                "Authorization",
                bearer)
            .data()
            .getString("path");

    client.admin(
        "PATCH",
        "users/away",
        JsonObject.of("disabled", true, "add_policies", List.of("readonly")));
    awaitEnded(temporary);
    var refused =
        await()
            .until(
                () -> client.call("GET", "/api/v1/session", null, "Authorization", bearer),
                it -> it.status() == 401);
    assertThat(refused.response().body()).doesNotContain("disabled", "away");
    awaitDisabledLogins("away", parent.accessKeyId(), token.getString("id"));

    client.admin("PATCH", "users/away", JsonObject.of("disabled", false));
    assertThat(client.call("GET", "/api/v1/session", null, "Authorization", bearer).status())
        .isEqualTo(200);
    assertThat(client.tryKey(temporary)).isEqualTo("InvalidToken");
    assertThat(client.call("GET", link, null).status()).isEqualTo(403);
    assertThat(client.admin("GET", "audit?search=users/away", null).getJsonArray("entries"))
        .extracting(entry -> ((JsonObject) entry).getString("action"))
        .containsSubsequence("enableUser", "changeUserRights", "disableUser");
  }

  @Test
  void userWithoutAPermissionSignsInButSeesNoStatus() {
    client.admin("POST", "users", JsonObject.of("name", "guest"));
    client.admin("PUT", "users/guest/password", JsonObject.of("password", PASSWORD));

    var session = Session.of(client.signIn("guest", PASSWORD));

    assertThat(client.statusOf(session)).isEqualTo(200);
    for (var path : List.of("/api/v1/buckets", "/api/v1/tasks", "/eventbus/info")) {
      assertThat(client.call(session, "GET", path, null).status()).as(path).isEqualTo(403);
    }
  }

  @Test
  void narrowedTokenCannotSetThePasswordOfItsUser() {
    var policy = "{\"Statement\":[{\"Effect\":\"Allow\",\"Action\":\"s3:*\",\"Resource\":\"*\"}]}";
    for (var narrowing :
        List.of(
            JsonObject.of("permissions", List.of("monitoring:read", "monitoring:write")),
            JsonObject.of("policy", policy))) {
      var bearer = "Bearer " + client.admin("POST", "tokens", narrowing).getString("token");
      var set = JsonObject.of("password", PASSWORD);
      var change = JsonObject.of("user", "admin", "password", "", "new_password", PASSWORD);
      assertThat(
              List.of(
                  client.call("PUT", "/api/v1/users/admin/password", set, "Authorization", bearer),
                  client.call("PUT", "/api/v1/login/password", change, "Authorization", bearer)))
          .extracting(Response::status)
          .containsExactly(403, 401);
    }
  }

  @Test
  void refusesAShortPasswordAndALoginFromAnotherOrigin() {
    var bearer = "Bearer " + LoginClient.ADMIN_TOKEN;
    var login = JsonObject.of("user", "admin", "password", PASSWORD);
    assertThat(
            List.of(
                client.call(
                    "PUT",
                    "/api/v1/users/admin/password",
                    JsonObject.of("password", "short"),
                    "Authorization",
                    bearer),
                client.call("POST", "/api/v1/login/password", login, "Origin", node.s3Url())))
        .extracting(Response::status)
        .containsExactly(400, 403);
  }

  @Test
  void externalIdentityHasTheRightsOfItsGroupsAndNotThoseOfANamesake() throws Exception {
    client.admin(
        "POST",
        "groups",
        JsonObject.of("name", "viewers", "permissions", List.of("monitoring:read")));
    provider.useAccount("admin", "unknown-group");
    assertThat(client.finish(client.visit(provider)).status()).isEqualTo(403);

    provider.useAccount("admin", "unknown-group", "viewers");
    var signedIn = client.finish(client.visit(provider));

    openApi.assertConforms("POST", "/api/v1/login/oidc/callback", 200, signedIn.json());
    assertThat(signedIn.data().getString("user")).isEqualTo("oidc:admin");
    var session = Session.of(signedIn);
    assertThat(client.statusOf(session)).isEqualTo(200);
    assertThat(client.call(session, "GET", "/api/v1/users", null).status()).isEqualTo(403);
    var key = client.assumeRoleWithWebIdentity(provider.issueToken("admin", "viewers"));
    assertThat(client.tryKey(key)).isEqualTo("AccessDenied");

    client.admin("PATCH", "groups/viewers", JsonObject.of("add_policies", List.of("shared")));
    await().until(() -> client.tryKey(key), "OK"::equals);

    client.admin("PUT", "buckets/shared/content?key=lent", new JsonObject());
    var share = "/api/v1/buckets/shared/share?key=lent";
    var issued =
        await()
            .until(
                () -> client.call(session, "POST", share, JsonObject.of("expires_in", "7d")),
                response -> response.status() == 200)
            .data();
    assertThat(Instant.parse(issued.getString("expires_at")))
        .isBeforeOrEqualTo(Instant.now().plus(Duration.ofHours(12)));
    var link = issued.getString("path");
    assertThat(client.call("GET", link, null).status()).isEqualTo(200);

    client.admin("DELETE", "groups/viewers", null);
    await().until(() -> client.call("GET", link, null).status(), status -> status == 403);
    awaitEnded(session);
    awaitEnded(key);

    // A later group of that name is another one.
    client.admin("POST", "groups", JsonObject.of("name", "viewers", "policies", List.of("shared")));
    assertThat(client.statusOf(session)).isEqualTo(401);
    assertThat(client.tryKey(key)).isEqualTo("InvalidToken");
    assertThat(
            client.tryKey(
                client.assumeRoleWithWebIdentity(provider.issueToken("admin", "viewers"))))
        .isEqualTo("OK");

    client.admin("PATCH", "groups/viewers", JsonObject.of("disabled", true));
    assertThat(client.assumeRoleWithWebIdentity(provider.issueToken("admin", "viewers")))
        .contains("AccessDenied");
    awaitDisabledLogins("oidc:admin", "oidc:admin");
  }

  @Test
  void temporaryKeyOfAnAdministratorsGroupHasOnlyItsPolicies() throws Exception {
    client.admin("POST", "groups", JsonObject.of("name", "root", "permissions", List.of("admin")));

    assertThat(client.tryKey(client.assumeRoleWithWebIdentity(provider.issueToken("eve", "root"))))
        .isEqualTo("AccessDenied");
  }

  @Test
  void boto3ObtainsAndUsesTemporaryKeys() throws Exception {
    client.admin("POST", "users", JsonObject.of("name", "python"));
    var parent = client.createKey("python");
    new CommandRunner(temp)
        .withEnv("AWS_CONFIG_FILE", "/dev/null")
        .withEnv("AWS_ACCESS_KEY_ID", parent.accessKeyId())
        .withEnv("AWS_SECRET_ACCESS_KEY", parent.secretAccessKey())
        .runChecked(
            "/usr/bin/python3",
            Path.of("src/test/resources/oidc/sts_client.py").toAbsolutePath().toString(),
            node.s3Url(),
            provider.issueToken("ann", "staff"));
  }

  @Test
  void temporaryKeyEndsWithItsParentAndItsUser() throws Exception {
    client.admin("POST", "users", JsonObject.of("name", "app"));
    var parent = client.createKey("app");
    var first = client.assumeRole(parent);
    var second = client.assumeRole(client.createKey("app"));
    try (var s3 = client.s3(first)) {
      // Over plain HTTP the SDK signs each chunk.
      var content = NodeS3Client.randomBytes(1, 300_000);
      s3.put("shared", "streamed", content);
      assertThat(s3.get("shared", "streamed")).isEqualTo(content);
    }

    client.admin("DELETE", "keys/" + parent.accessKeyId(), null);
    awaitEnded(first);
    assertThat(client.tryKey(second)).isEqualTo("OK");

    client.admin("PATCH", "users/app", JsonObject.of("disabled", true));
    awaitEnded(second);
  }

  @Test
  void claimThatNamesAnUnmappedGroupGivesNothing() throws Exception {
    client.admin(
        "POST", "groups", JsonObject.of("name", "admins", "permissions", List.of("admin")));
    provider.useAccount("eve", "admins");
    var login = client.finish(client.visit(provider));
    assertThat(login.status()).isEqualTo(403);
    assertThat(login.response().body()).contains("[oidc.groups]");
    assertThat(client.assumeRoleWithWebIdentity(provider.issueToken("eve", "admins")))
        .contains("AccessDenied", "[oidc.groups]");
  }

  @Test
  void temporaryKeysAreAuditedAndRevokedSinglyByParentAndByUser() throws Exception {
    client.admin("POST", "users", JsonObject.of("name", "fleet"));
    var parent = client.createKey("fleet");
    var single = client.assumeRole(parent);
    var sibling = client.assumeRole(parent);
    var cousin = client.assumeRole(client.createKey("fleet"));
    var external = client.assumeRoleWithWebIdentity(provider.issueToken("a/b", "staff"));
    var id = LoginClient.element(single, "AccessKeyId");
    assertThat(client.admin("GET", "audit?user=fleet&search=" + id, null).encode())
        .contains("assumeRole", parent.accessKeyId(), "expires_at=");
    assertThat(auditLog())
        .contains(LoginClient.element(external, "AccessKeyId"))
        .doesNotContain(LoginClient.element(single, "SecretAccessKey"));
    try (var s3 = client.s3(single)) {
      assertThatThrownBy(() -> s3.client().deleteBucket(b -> b.bucket("shared")))
          .hasMessageContaining("403");
    }
    await()
        .untilAsserted(() ->
            assertThat(client.admin("GET", "audit?search=temporary_key%3D" + id, null).encode())
                .contains("deleteBucket", "FORBIDDEN", parent.accessKeyId()));

    var admin = LoginClient.ADMIN_TOKEN;
    var removed =
        client.call("DELETE", "/api/v1/keys/" + id, null, "Authorization", "Bearer " + admin);
    openApi.assertConforms("DELETE", "/api/v1/keys/{id}", 200, removed.json());
    awaitEnded(single);
    assertThat(client.tryKey(sibling)).isEqualTo("OK");
    cli("", admin, "keys", "revoke-temporary", parent.accessKeyId());
    awaitEnded(sibling);
    assertThat(client.tryKey(cousin)).isEqualTo("OK");
    cli("", admin, "users", "revoke-temporary", "fleet");
    awaitEnded(cousin);
    assertThat(client.tryKey(external)).isEqualTo("OK");
    cli("", admin, "users", "revoke-temporary", "oidc:a%2Fb");
    awaitEnded(external);
    assertThat(client.tryKey(client.assumeRole(parent))).isEqualTo("OK");
    for (var path :
        List.of("users/unknown/temporary-keys", "keys/KT1/temporary-keys", "keys/KT1")) {
      var response =
          client.call("DELETE", "/api/v1/" + path, null, "Authorization", "Bearer " + admin);
      assertThat(response.status()).as(path).isEqualTo(404);
    }
  }

  @Test
  void tenantCannotOpenAndEndSessionsWithoutLimit() {
    client.createUser("restless", PASSWORD);
    var token =
        client.admin("POST", "tokens", JsonObject.of("user", "restless")).getString("token");
    String[] bearer = {"Authorization", "Bearer " + token};
    var first = Session.of(client.call("POST", "/api/v1/session", null, bearer));
    try (var rest = new RestTestClient(URI.create(node.httpUrl()).getPort())) {
      for (int i = 1; i < 200; i++) {
        assertThat(rest.call("POST", "/api/v1/session", null, bearer).status()).isEqualTo(200);
      }
    }

    var refused = client.call("POST", "/api/v1/session", null, bearer);

    assertThat(refused.status()).isEqualTo(429);
    assertThat(refused.header("Set-Cookie")).isNull();
    assertThat(client.call(first, "DELETE", "/api/v1/session", null).status()).isEqualTo(200);
    awaitEnded(first);
    assertThat(client.signIn("restless", PASSWORD).status()).isEqualTo(200);
  }

  @Test
  @Tag("long")
  void floodOfATenantIsSummarizedAndHidesNoChange() {
    client.admin("POST", "users", JsonObject.of("name", "noisy"));
    client.admin("PUT", "buckets/noisy", new JsonObject());
    client.admin("PUT", "buckets/noisy/content?key=k", new JsonObject());
    var token = JsonObject.of("user", "noisy", "grants", Map.of("noisy", "owner"));
    String[] bearer = {
      "Authorization", "Bearer " + client.admin("POST", "tokens", token).getString("token")
    };
    var bucket = "/api/v1/buckets/noisy";
    try (var rest = new RestTestClient(URI.create(node.httpUrl()).getPort())) {
      for (int i = 0; i < 203; i++) {
        assertThat(
                List.of(
                    rest.call("POST", bucket + "/share?key=k", "{\"expires_in\":\"1h\"}", bearer),
                    rest.call("DELETE", "/api/v1/users/u" + i, null, bearer),
                    rest.call("DELETE", bucket, null, bearer)))
            .extracting(Response::status)
            .containsExactly(200, 403, i < 200 ? 409 : 429);
      }
      assertThat(rest.call("PUT", bucket + "/cors", "{\"rules\":[]}", bearer).status())
          .isEqualTo(200);
    }
    await()
        .until(() ->
            client.admin("GET", "audit?search=calls%3D3", null).getJsonArray("entries").size()
                == 3);
    var entries = client.admin("GET", "audit?user=noisy&limit=1000", null).getJsonArray("entries");
    assertThat(entries.size()).isEqualTo(3 * 201 + 1);
    assertThat(entries.encode()).contains("putBucketCors");
  }

  @Test
  void temporaryKeyDoesNotOutliveItsParent() throws Exception {
    var key = client.admin("POST", "keys", JsonObject.of("expires_in", "5m"));
    var parent =
        AwsBasicCredentials.create(key.getString("access_key"), key.getString("secret_key"));

    assertThat(Instant.parse(LoginClient.element(client.assumeRole(parent), "Expiration")))
        .isBeforeOrEqualTo(Instant.parse(key.getString("expires_at")));
  }

  @Test
  void securityTokenServiceRefusesWithTheCodesOfAws() throws Exception {
    var expired = provider.sign(provider.validClaims().put("exp", 1));
    var form = "Action=AssumeRole";
    assertThat(
            List.of(
                client.assumeRoleWithWebIdentity(expired),
                client.assumeRoleWithWebIdentity(provider.issueToken("ann")),
                client.assumeRoleWithWebIdentity("x".repeat(40_000)),
                client.callSts(null, "", form),
                client.callSts(client.createKey("admin"), form + "&DurationSeconds=900", form)))
        .map(xml -> LoginClient.element(xml, "Code"))
        .containsExactly(
            "ExpiredTokenException",
            "AccessDenied",
            "ValidationError",
            "MissingAuthenticationToken",
            "SignatureDoesNotMatch");
  }

  @Test
  @Tag("long")
  void commandLineClientsUseAnIdentityTokenFile() throws Exception {
    var token =
        Files.writeString(temp.resolve("token"), provider.issueToken("ann", "staff") + "\n");
    var runner =
        new CommandRunner(temp)
            .withEnv("HOME", temp.toString())
            .withEnv("MC_HOST_k", node.s3Url().replace("//", "//:@"))
            .withEnv("MC_STS_ENDPOINT_k", node.s3Url())
            .withEnv("MC_WEB_IDENTITY_TOKEN_FILE_k", token.toString());
    var mc = runner.run("sh", "-c", "command -v minio-client || command -v mc").output().strip();
    runner.runChecked(mc, "cp", token.toString(), "k/shared/from-mc");

    assertThat(
            runner.runChecked(
                "aws",
                "--endpoint-url=" + node.s3Url(),
                "--region=us-east-1",
                "sts",
                "assume-role-with-web-identity",
                "--role-arn=arn:aws:iam::123456789012:role/any",
                "--role-session-name=test",
                "--web-identity-token=file://" + token))
        .contains("SessionToken");
  }

  /// An AWS CLI before 2.13 contacts Amazon unless the endpoint is an option. It does so in any
  /// case to exchange a token that the environment names.
  @Test
  @Tag("long")
  void guideSendsTheIdentityTokenOnlyToTheNode() throws Exception {
    var token = Files.writeString(temp.resolve("token"), provider.issueToken("ann", "staff"));
    var commands =
        Files.readString(Path.of("docs/how-to/set-up-logins.md"))
            .split("With an identity token", 2)[1]
            .split("```(sh)?", 3)[1]
            .replace("https://storage.example.com:9001", node.s3Url())
            .replace("/run/secrets/token", token.toString());
    assertThat(commands).doesNotContain("AWS_WEB_IDENTITY_TOKEN_FILE");
    var guard =
        "aws() { [ \"$1 $2\" = '--endpoint-url %s' ] && command aws \"$@\"; }"
            .formatted(node.s3Url());

    assertThat(
            new CommandRunner(temp)
                .withEnv("HOME", temp.toString())
                .withEnv("AWS_EC2_METADATA_DISABLED", "true")
                .runChecked("sh", "-c", guard + commands))
        .contains("shared");
  }

  @Test
  @Tag("long")
  void browserSignsInWithAPasswordAndThroughTheProvider() throws Exception {
    client.createUser("dora", PASSWORD);
    try (var browser = new HeadlessBrowser(temp)) {
      browser.driver().get(node.httpUrl() + "/?state=planted&code=planted");
      browser.awaitText("[role=alert]", "did not start the login");
      browser.type("[name=user]", "dora");
      browser.type("[name=password]", "wrong", Keys.ENTER);
      browser.awaitText("form [role=alert]", "user name or password is wrong");
      browser.type("[name=password]", PASSWORD, Keys.ENTER);
      browser.awaitText(".account", "dora");
      browser.awaitText("#connection", "Live");
      browser.click("Sign out");

      provider.useAccount("ann", "staff");
      browser.click("Continue with Example ID");
      browser.awaitText(".account", "oidc:ann");
      browser.awaitText("#connection", "Live");
      assertThat(browser.driver().getCurrentUrl()).doesNotContain("code=");
    }
  }

  @Test
  @Tag("long")
  void dashboardAndCliWorkUnderASubPath(@TempDir Path downloads) throws Exception {
    try (var proxy = new SubPathProxy(temp, node.httpUrl());
        var browser = new HeadlessBrowser(downloads)) {
      assertThat(cli("", LoginClient.ADMIN_TOKEN, "buckets", "list", "--url", proxy.url() + "/"))
          .contains("shared");
      provider.allowRedirectsTo(node.httpUrl() + "/", proxy.url() + "/");
      provider.useAccount("paula", "staff");
      browser.driver().get(proxy.url() + "#/buckets?bucket=shared&prefix=proxied/");
      browser.click("Continue with Example ID");
      browser.awaitText("#connection", "Live");
      browser.awaitText("main", "Upload");

      var file = Files.writeString(temp.resolve("note.txt"), "through the proxy");
      var input = By.cssSelector("[type=file]:not([webkitdirectory])");
      browser.driver().findElement(input).sendKeys(file.toString());
      browser.click(By.cssSelector("#objects a.name"));
      browser.awaitText("main", "through the proxy");
      browser.click(By.cssSelector("a[download]"));
      await().until(() -> Files.exists(downloads.resolve("note.txt")));
      browser.click("Share");
      browser.click("Create link");
      browser.awaitText("#share-link", proxy.url() + "/api/v1/shared?");

      browser.driver().get(proxy.url() + "/docs/");
      browser.click(By.cssSelector("#viewer [data-path='/livez']"));
      browser.click(By.cssSelector(".try-out__btn"));
      browser.click(By.cssSelector(".execute"));
      browser.awaitText(".request-url", proxy.url() + "/livez");
    }
    assertThat(client.call("POST", "/api/v1/login/oidc?path=.evil.example/", null).status())
        .isEqualTo(400);
  }
}
