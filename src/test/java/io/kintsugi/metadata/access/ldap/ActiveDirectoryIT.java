package io.kintsugi.metadata.access.ldap;

import static io.kintsugi.metadata.access.ldap.ExternalSambaDomain.BASE;
import static io.kintsugi.metadata.access.ldap.ExternalSambaDomain.PASSWORD;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.config.LdapConfigParser;
import io.kintsugi.e2e.support.LoginClient;
import io.kintsugi.e2e.support.LoginClient.Session;
import io.kintsugi.e2e.support.NodeLogs;
import io.vertx.core.Vertx;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests what differs in Active Directory, against a Samba domain controller.
@Tag("long")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@ExtendWith(NodeLogs.class)
class ActiveDirectoryIT {
  private static final String STORAGE = "CN=Storage Team,CN=Users," + BASE;
  private static final String EVERYONE = "CN=Everyone Here,CN=Users," + BASE;

  private final Vertx vertx = Vertx.vertx();
  private ExternalSambaDomain domain;
  private Map<String, String> variables;
  private LdapClient client;

  @BeforeAll
  void start(@TempDir Path directory) throws Exception {
    domain = new ExternalSambaDomain(directory);
    for (var group : List.of("Storage Team", "Operators", "Everyone Here")) {
      domain.run("group", "add", group);
    }
    domain.run("group", "addmembers", "Storage Team", "Operators");
    domain.run("group", "addmembers", "Operators", "Storage Team");
    domain.run("group", "addmembers", "Everyone Here", "Domain Users");
    variables = new HashMap<>(domain.variables());
    variables.put("KINTSUGI_LDAP_GROUPS", STORAGE + "=staff;" + EVERYONE + "=everyone");
    client = connect(Map.of());
  }

  @AfterAll
  void stop() {
    try (var _ = domain) {
      vertx.close().await();
    }
  }

  private LdapClient connect(Map<String, String> changes) {
    var all = new HashMap<>(variables);
    all.putAll(changes);
    var settings = requireNonNull(LdapConfigParser.resolve(all));
    return new LdapClient(vertx, settings, InstantSource.system(), System::nanoTime);
  }

  private LdapPerson describe(String id) {
    return client.describe(List.of(id)).await().getFirst();
  }

  @Test
  void personIsFollowedByGuidThroughNestedAndPrimaryGroups() throws Exception {
    domain.run("user", "create", "ann", PASSWORD, "--given-name=Ann (IT)", "--surname=Ørsted");
    domain.run("group", "addmembers", "Operators", "ann");

    var entry = client.find("ANN").await().orElseThrow();
    assertThat(domain.run("user", "show", "ann"))
        .contains("objectGUID: " + entry.id().substring("ldap:".length()));
    assertThat(client.accepts(entry, PASSWORD).await()).isTrue();
    assertThat(client.accepts(entry, "").await()).isFalse();
    assertThat(describe(entry.id()).tableKeys()).containsExactlyInAnyOrder(STORAGE, EVERYONE);

    domain.run("ou", "add", "OU=Sales");
    domain.run("user", "move", "ann", "OU=Sales");
    domain.run("user", "rename", "ann", "--samaccountname=anna");
    assertThat(describe(entry.id()))
        .isEqualTo(
            new LdapPerson(
                entry.id(), "anna", LdapAccountState.ACTIVE, List.of(EVERYONE, STORAGE)));

    domain.run("user", "setexpiry", "anna", "--days=0");
    assertThat(describe(entry.id()).state()).isEqualTo(LdapAccountState.DISABLED);
    domain.run("user", "delete", "anna");
    domain.run("user", "create", "anna", PASSWORD);
    assertThat(describe(entry.id()).state()).isEqualTo(LdapAccountState.UNCONFIRMED);
  }

  @Test
  void lockAfterWrongPasswordsRefusesSignInsButEndsNothing() throws Exception {
    domain.run("domain", "passwordsettings", "set", "--account-lockout-threshold=3");
    domain.run("user", "create", "carl", PASSWORD);
    var entry = client.find("carl").await().orElseThrow();
    for (int i = 0; i < 3; i++) {
      assertThat(client.accepts(entry, "wrong").await()).isFalse();
    }
    assertThat(client.accepts(entry, PASSWORD).await()).isFalse();
    assertThat(describe(entry.id()).state()).isEqualTo(LdapAccountState.ACTIVE);
  }

  @Test
  void startTlsWorksAndPlainTextIsRefusedByTheServer() {
    var url = "ldap://" + domain.address();
    assertThat(connect(Map.of("KINTSUGI_LDAP_URL", url)).survey().await().problem()).isNull();
    var plain = connect(Map.of("KINTSUGI_LDAP_URL", url, "KINTSUGI_LDAP_START_TLS", "off"));
    assertThat(plain.probe(null, null).await().steps().getLast().toString())
        .contains("SERVICE_ACCOUNT", "strong auth");
  }

  @Test
  void disabledPersonLosesSessionAndKeyOnANode(@TempDir Path data) throws Exception {
    domain.run("user", "create", "bob", PASSWORD);
    domain.run("group", "addmembers", "Operators", "bob");
    try (var node = LoginClient.serve(data, variables)) {
      var logins = new LoginClient(node);
      logins.createGroupWithBucket("staff");
      var session = Session.of(logins.signIn("bob", PASSWORD));
      var key = logins.assumeRoleWithLdap("bob", PASSWORD);
      assertThat(logins.tryKey(key)).isEqualTo("OK");

      domain.run("user", "disable", "bob");

      await().until(() -> logins.statusOf(session) == 401);
      await().until(() -> logins.tryKey(key), "InvalidToken"::equals);
      assertThat(logins.signIn("bob", PASSWORD).status()).isEqualTo(401);
    }
  }
}
