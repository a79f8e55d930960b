package io.kintsugi.metadata.access.ldap;

import static io.kintsugi.metadata.access.ldap.ExternalOpenLdap.BASE;
import static io.kintsugi.metadata.access.ldap.ExternalOpenLdap.GROUPS;
import static io.kintsugi.metadata.access.ldap.ExternalOpenLdap.OTHER_ADDRESS;
import static io.kintsugi.metadata.access.ldap.ExternalOpenLdap.PEOPLE;
import static io.kintsugi.metadata.access.ldap.ExternalOpenLdap.group;
import static io.kintsugi.metadata.access.ldap.ExternalOpenLdap.passwordOf;
import static io.kintsugi.metadata.access.ldap.ExternalOpenLdap.person;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.config.LdapConfigParser;
import io.kintsugi.contract.access.LdapContract.LdapStep;
import io.kintsugi.contract.access.LdapContract.LdapStepResult;
import io.kintsugi.storage.driver.ServerProcess;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/// Tests the client against OpenLDAP, without a node.
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class LdapClientIT {
  private final Vertx vertx = Vertx.vertx();
  private ExternalOpenLdap ldap;
  private Path otherAuthority;

  @BeforeAll
  void start(@TempDir Path directory) throws Exception {
    ldap = new ExternalOpenLdap(directory);
    otherAuthority = ExternalOpenLdap.generateCertificate(directory.resolve("other"), "127.0.0.1");
    ldap.addGroup("staff");
    ldap.addPerson("ann", "staff");
  }

  @AfterAll
  void stop() {
    try (var _ = ldap) {
      vertx.close().await();
    }
  }

  /// The arguments are pairs of a variable, without its prefix, and a value.
  private LdapClient client(String... changes) {
    var variables = ldap.variables();
    variables.put("KINTSUGI_LDAP_GROUPS", group("staff") + "=staff");
    for (int i = 0; i < changes.length; i += 2) {
      variables.put("KINTSUGI_LDAP_" + changes[i], changes[i + 1]);
    }
    var settings = requireNonNull(LdapConfigParser.resolve(variables));
    return new LdapClient(vertx, settings, InstantSource.system(), System::nanoTime);
  }

  private LdapPerson describe(String id, String... changes) {
    return client(changes).describe(List.of(id)).await().getFirst();
  }

  private void assertFailsAt(LdapStep step, String detail, String... changes) {
    var steps = client(changes).probe("ann", passwordOf("ann")).await().steps();
    assertThat(steps.getLast())
        .extracting(LdapStepResult::step, LdapStepResult::passed)
        .as(steps.toString())
        .containsExactly(step, false);
    assertThat(steps.getLast().detail()).contains(detail);
    assertThat(steps.subList(0, steps.size() - 1)).allMatch(LdapStepResult::passed);
    assertThat(steps.toString()).doesNotContain("secret");
  }

  @Test
  void allStepsPassOverEachTransport() {
    for (var client :
        List.of(
            client(),
            client("URL", "ldaps://localhost:" + ldap.tlsPort()),
            client("START_TLS", "off"))) {
      var result = client.probe("ann", passwordOf("ann")).await();
      assertThat(result.steps()).hasSize(9).allMatch(LdapStepResult::passed);
      assertThat(requireNonNull(result.person()).tableKeys()).containsExactly(group("staff"));
    }
  }

  @Test
  void noPasswordIsSentUnlessTheCertificateAndItsNameAreVerified() throws Exception {
    var secure = "ldaps://127.0.0.1:" + ldap.tlsPort();
    int before = ldap.log().length();
    assertFailsAt(LdapStep.TLS, "Cannot establish TLS", "CA_FILE", otherAuthority.toString());
    assertFailsAt(LdapStep.TLS, "TLS", "URL", secure, "CA_FILE", otherAuthority.toString());
    assertFailsAt(LdapStep.TLS, "certification path", "CA_FILE", "");
    var otherName = "No subject alternative names matching";
    assertFailsAt(LdapStep.TLS, otherName, "URL", "ldap://" + OTHER_ADDRESS + ":" + ldap.port());
    assertFailsAt(LdapStep.TLS, otherName, "URL", secure.replace("127.0.0.1", OTHER_ADDRESS));
    assertFailsAt(LdapStep.TLS, "TLS", "URL", "ldaps://127.0.0.1:" + ldap.port());
    assertThat(ldap.log().substring(before)).doesNotContain("BIND");
  }

  @Test
  void eachWrongSettingIsNamedByItsStep() throws Exception {
    var closed = "ldap://127.0.0.1:" + ServerProcess.freePort();
    assertFailsAt(LdapStep.CONNECT, "Connection refused", "URL", closed);
    assertFailsAt(LdapStep.SERVICE_ACCOUNT, "invalid credentials", "BIND_PASSWORD", "old-secret");
    assertFailsAt(LdapStep.USER_BASE, "does not exist", "USER_BASE", "ou=none," + BASE);
    assertFailsAt(LdapStep.USER_BASE, "No entry", "USER_FILTER", "(employeeNumber=%s)");
    assertFailsAt(LdapStep.GROUP_BASE, "does not exist", "GROUP_BASE", "ou=none," + BASE);
    assertFailsAt(LdapStep.USER, "No entry", "USER_FILTER", "(sn=%s)");
    assertFailsAt(LdapStep.GROUP_TABLE, "cn=typo", "GROUPS", group("typo") + "=staff");
    assertFailsAt(
        LdapStep.GROUP_TABLE, ldap.idOf(person("ann")), "GROUPS", person("ann") + "=staff");
    assertThat(client().probe("ann", "").await().steps().getLast().step())
        .isEqualTo(LdapStep.PASSWORD);
  }

  @Test
  void nameCannotChangeTheFilterOrMatchTwoEntries() throws Exception {
    ldap.addPerson("a*(x)");
    var client = client();
    for (var name : List.of("*", "an*", "ann)(uid=*", "\\61nn", "%s", "ann)(|(uid=x")) {
      assertThat(client.find(name).await()).as(name).isEmpty();
    }
    assertThat(client.find("a*(x)").await()).isPresent();
    assertThat(client("USER_FILTER", "(sn=%s)").find("Example").await()).isEmpty();
    assertThat(client("USER_BASE", PEOPLE + ";" + BASE).find("ann").await()).isPresent();
  }

  @Test
  void emptyPasswordIsNeverSent() throws Exception {
    var client = client();
    var ann = client.find("ann").await().orElseThrow();
    int before = ldap.log().length();
    assertThat(client.accepts(ann, "").await()).isFalse();
    assertThat(client.accepts(ann, "\0").await()).isFalse();
    assertThat(ldap.log().substring(before)).doesNotContain("BIND");
  }

  @Test
  void nestedGroupsAreFollowedThroughACycle() throws Exception {
    ldap.addGroup("inner");
    ldap.addGroup("middle");
    ldap.join("middle", group("inner"));
    ldap.join("inner", group("middle"));
    ldap.join("staff", group("middle"));
    var id = ldap.addPerson("nested", "inner");

    assertThat(describe(id).tableKeys()).containsExactly(group("staff"));
    assertThat(describe(id, "NESTED_GROUPS", "off").tableKeys()).isEmpty();
    var keys = List.of("CN=Staff, OU=Groups, " + BASE, ldap.idOf(group("middle")), id);
    assertThat(describe(id, "GROUPS", String.join("=a;", keys) + "=a").tableKeys())
        .containsExactlyInAnyOrderElementsOf(keys);
  }

  @Test
  void renamedPersonKeepsTheIdAndNotTheGroupsOfTheOldName() throws Exception {
    var id = ldap.addPerson("eve");
    ldap.add(group("posix"), "objectClass: posixGroup", "gidNumber: 1", "memberUid: eve");
    String[] posix = {"GROUP_FILTER", "(memberUid=%s)", "GROUPS", group("posix") + "=staff"};
    assertThat(describe(id, posix).tableKeys()).containsExactly(group("posix"));

    ldap.add("ou=sales," + PEOPLE, "objectClass: organizationalUnit");
    ldap.move(person("eve"), "uid=eva", "ou=sales," + PEOPLE);

    assertThat(ldap.addPerson("eve")).isNotEqualTo(id);
    assertThat(describe(id, posix))
        .isEqualTo(new LdapPerson(id, "eva", LdapAccountState.ACTIVE, List.of()));
  }

  @Test
  void onlyAnEntryThatSaysSoIsDisabled() throws Exception {
    var id = ldap.addPerson("dan");
    var client = client();
    var dan = client.find("dan").await().orElseThrow();
    for (int i = 0; i < 3; i++) {
      assertThat(client.accepts(dan, "wrong").await()).isFalse();
    }
    assertThat(client.accepts(dan, passwordOf("dan")).await()).as("locked").isFalse();
    assertThat(describe(id).state()).isEqualTo(LdapAccountState.ACTIVE);

    String[] excluding = {"USER_FILTER", "(&(uid=%s)(sn=Other))"};
    assertThat(describe(id, excluding).state()).isEqualTo(LdapAccountState.UNCONFIRMED);
    ldap.setDisabled("dan", true);
    assertThat(describe(id, excluding).state()).isEqualTo(LdapAccountState.DISABLED);
    ldap.setDisabled("dan", false);
    assertThat(describe(id).state()).isEqualTo(LdapAccountState.ACTIVE);
    ldap.set(person("dan"), "shadowExpire", "1");
    assertThat(describe(id).state()).isEqualTo(LdapAccountState.DISABLED);
    ldap.delete(person("dan"));
    assertThat(describe(id).state()).isEqualTo(LdapAccountState.UNCONFIRMED);
  }

  @Test
  void referralIsNotFollowed() throws Exception {
    var elsewhere = "ou=elsewhere," + PEOPLE;
    var target = "ldap://%s:%d/%s".formatted(OTHER_ADDRESS, ldap.port(), GROUPS);
    ldap.add(elsewhere, "objectClass: referral", "objectClass: extensibleObject", "ref: " + target);
    int before = ldap.log().length();

    assertThat(client().find("ann").await()).isPresent();
    assertFailsAt(LdapStep.USER_BASE, "referrals are not followed", "USER_BASE", elsewhere);
    assertThat(ldap.log().substring(before)).doesNotContain("(IP=" + OTHER_ADDRESS);
  }

  @Test
  @Tag("long")
  void personInTooManyGroupsGetsNone() throws Exception {
    var id = ldap.addPerson("joiner", "staff");
    for (int i = 0; i < LdapGroupResolver.MAX_GROUPS; i++) {
      ldap.add(group("many" + i), "objectClass: groupOfNames", "member: " + person("joiner"));
    }
    assertThat(describe(id).state()).isEqualTo(LdapAccountState.UNCONFIRMED);
    ldap.delete(group("many0"));
    assertThat(describe(id).tableKeys()).containsExactly(group("staff"));
  }

  @Test
  @Tag("long")
  void serverThatHangsIsGivenUpOnEachTransport() throws Exception {
    var clients =
        List.of(
            client(),
            client("URL", "ldaps://127.0.0.1:" + ldap.tlsPort()),
            client("START_TLS", "off"));
    ldap.process().freeze();
    try {
      var calls = clients.stream().map(client -> client.find("ann")).toList();
      Future.join(calls).otherwiseEmpty().await(20, TimeUnit.SECONDS);
      calls.forEach(call -> assertThatThrownBy(call::await).hasMessageContaining("LDAP step"));
    } finally {
      ldap.process().thaw();
    }
  }
}
