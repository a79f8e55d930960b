package io.kintsugi.e2e.access;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.LoginClient;
import io.kintsugi.e2e.support.LoginClient.Session;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.RunningCluster;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.metadata.access.ldap.ExternalOpenLdap;
import io.kintsugi.metadata.access.oidc.ExternalOidcProvider;
import io.vertx.core.json.JsonObject;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests that passwords, sessions and temporary keys depend on neither a node nor its database.
@Tag("long")
@ExtendWith(NodeLogs.class)
class LoginRecoveryIT {
  private static final String PASSWORD = "correct horse battery";

  @TempDir private Path root;

  @Test
  void loginAndKeysWorkOnAnotherNodeAndEndThere() throws Exception {
    try (var provider = new ExternalOidcProvider();
        var cluster = new RunningCluster(root)) {
      var secret = Files.writeString(root.resolve("secret"), ExternalOidcProvider.CLIENT_SECRET);
      var config =
          Files.writeString(
              root.resolve("kintsugi.toml"),
              """
              [oidc]
              issuer = "%s"
              client_id = "kintsugi"
              client_secret_file = "%s"
              groups = {"/Storage Team" = "staff"}
              """
                  .formatted(provider.issuer(), secret));
      cluster.start(List.of("--origins", "2", "--config", config.toString()), "a", "b");
      var a = new LoginClient(cluster.node("a"));
      var b = new LoginClient(cluster.node("b"));
      // Under `dev`, a request without a token is the administrator's.
      var group = JsonObject.of("name", "staff", "permissions", List.of("monitoring:read"));
      a.call("POST", "/api/v1/groups", group.put("policies", List.of("readwrite")));
      a.call("PUT", "/api/v1/buckets/shared", new JsonObject());
      provider.allowRedirectsTo(a.node().httpUrl() + "/");
      provider.useAccount("ann", "/Storage Team");

      var session = Session.of(b.finish(a.visit(provider)));
      var key = a.assumeRoleWithWebIdentity(provider.issueToken("ann", "/Storage Team"));

      // Through a proxy, so that the session is what counts.
      Callable<Integer> status =
          () ->
              a.call(
                      "GET",
                      "/api/v1/session",
                      null,
                      "Cookie",
                      session.cookie(),
                      "X-Session-Key",
                      session.key(),
                      "X-Forwarded-For",
                      "192.0.2.1")
                  .status();
      assertThat(status.call()).isEqualTo(200);
      assertThat(b.tryKey(key)).isEqualTo("OK");

      a.call("PATCH", "/api/v1/groups/staff", JsonObject.of("disabled", true));
      await().until(() -> b.tryKey(key), "InvalidToken"::equals);
      await().until(status, code -> code == 401);
    }
  }

  @Test
  void ldapKeyWorksOnAnotherNodeAndEndsOnBoth() throws Exception {
    try (var ldap = new ExternalOpenLdap(root.resolve("ldap"));
        var cluster = new RunningCluster(root)) {
      var toml = LdapAccessSteps.configure(ldap, root);
      ldap.addGroup("staff");
      ldap.addPerson("ann", "staff");
      var config =
          Files.writeString(
              root.resolve("kintsugi.toml"),
              toml + "\"%s\" = \"staff\"\n".formatted(ExternalOpenLdap.group("staff")));
      cluster.start(List.of("--origins", "2", "--config", config.toString()), "a", "b");
      var a = new LoginClient(cluster.node("a"));
      var b = new LoginClient(cluster.node("b"));
      var group = JsonObject.of("name", "staff", "policies", List.of("readwrite"));
      a.call("POST", "/api/v1/groups", group);
      a.call("PUT", "/api/v1/buckets/shared", new JsonObject());

      var key = a.assumeRoleWithLdap("ann", ExternalOpenLdap.passwordOf("ann"));
      assertThat(b.tryKey(key)).isEqualTo("OK");

      ldap.setDisabled("ann", true);
      await().until(() -> a.tryKey(key), "InvalidToken"::equals);
      await().until(() -> b.tryKey(key), "InvalidToken"::equals);
    }
  }

  @Test
  void passwordsSessionsAndKeysSurviveTheLossOfTheDatabase() throws Exception {
    var disks = new ArrayList<String>();
    for (var id : List.of("a", "b", "c")) {
      disks.add(id + "=" + Files.createDirectory(root.resolve(id)));
    }
    Session session;
    String key;
    String revoked;
    try (var node = serve(root.resolve("lost"), disks)) {
      var client = new LoginClient(node);
      client.createGroupWithBucket("staff");
      client.createUser("ann", PASSWORD);
      client.createUser("bob", PASSWORD);
      session = Session.of(client.signIn("ann", PASSWORD));
      key = client.assumeRole(client.createKey("ann"));
      revoked = client.assumeRole(client.createKey("ann"));
      client.admin("DELETE", "keys/" + LoginClient.element(revoked, "AccessKeyId"), null);
      client.admin("DELETE", "users/bob/password", null);
      node.killJvmAndPostgres();
    }

    var flags = new ArrayList<>(List.of("--key-file", root + "/lost/cluster.key"));
    flags.addAll(disks);
    var result = RunningNode.recover(root.resolve("data"), flags);
    assertThat(result.exitCode()).as(String.join("\n", result.lines())).isZero();

    try (var node = serve(root.resolve("data"), disks)) {
      var client = new LoginClient(node);
      assertThat(client.statusOf(session)).isEqualTo(200);
      assertThat(client.tryKey(key)).isEqualTo("OK");
      assertThat(client.tryKey(revoked)).isEqualTo("InvalidToken");
      assertThat(client.signIn("ann", PASSWORD).status()).isEqualTo(200);
      assertThat(client.signIn("bob", PASSWORD).status()).isEqualTo(401);
    }
  }

  private static RunningNode serve(Path data, List<String> disks) {
    var flags = new ArrayList<>(List.of("serve", "--tls=off", "--listen=127.0.0.1"));
    flags.addAll(disks);
    return RunningNode.start(
        data,
        List.of("env", "KINTSUGI_ADMIN_TOKEN=" + LoginClient.ADMIN_TOKEN),
        flags.toArray(String[]::new));
  }
}
