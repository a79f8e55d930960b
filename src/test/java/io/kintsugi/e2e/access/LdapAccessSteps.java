package io.kintsugi.e2e.access;

import static io.kintsugi.metadata.access.ldap.ExternalOpenLdap.PEOPLE;
import static io.kintsugi.metadata.access.ldap.ExternalOpenLdap.group;
import static io.kintsugi.metadata.access.ldap.ExternalOpenLdap.passwordOf;
import static io.kintsugi.metadata.access.ldap.ExternalOpenLdap.person;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.access.AccessCredential.LdapKey;
import io.kintsugi.e2e.access.AccessMatrix.Right;
import io.kintsugi.e2e.support.RunningSite;
import io.kintsugi.metadata.access.ldap.ExternalOpenLdap;
import io.vertx.core.json.JsonObject;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;

/// The people of an LDAP directory in an [AccessWorld], and the [AccessOperation] that changes
/// them.
final class LdapAccessSteps {
  /// The worlds with people. Each has these groups in the directory, mapped to its own.
  private static final List<AccessOperation> OPERATIONS =
      List.of(
          AccessOperation.CHANGE_DIRECTORY,
          AccessOperation.RESTORE_BACKUP,
          AccessOperation.REBUILD_CATALOG);

  private static final List<String> GROUPS = List.of("group1", "group2", "visitors");

  private LdapAccessSteps() {}

  /// Creates the groups in the directory, and returns the node's settings in TOML.
  static String configure(ExternalOpenLdap ldap, Path directory) throws Exception {
    var password =
        Files.writeString(directory.resolve("ldap.secret"), ExternalOpenLdap.SERVICE_PASSWORD);
    var toml =
        new StringBuilder(
            """
            [ldap]
            url = "ldaps://127.0.0.1:%d"
            ca_file = "%s"
            bind_dn = "%s"
            bind_password_file = "%s"
            user_base = "%s"
            check_interval = "2s"
            [ldap.groups]
            """
                .formatted(
                    ldap.tlsPort(),
                    ldap.certificate(),
                    ExternalOpenLdap.SERVICE,
                    password,
                    ExternalOpenLdap.BASE));
    ldap.addPerson("bystander");
    for (var operation : OPERATIONS) {
      for (var suffix : GROUPS) {
        var name = AccessTrial.prefixOf(operation.name()) + "-" + suffix;
        ldap.addGroup(name);
        toml.append("\"%s\" = \"%s\"\n".formatted(group(name), name));
      }
    }
    return toml.toString();
  }

  /// Adds a member of both groups, and the key of one who was disabled and is enabled again.
  static LdapKey addPeople(AccessTrial trial, AccessServer server) throws Exception {
    var world = trial.world();
    var ldap = trial.sites().ldap();
    var returner = world.name("returner");
    var ended = addPerson(trial, server, returner, world.name("group1"));
    ldap.setDisabled(returner, true);
    awaitRefused(server, ended);
    ldap.setDisabled(returner, false);
    world.revoked().add(ended);
    world.credentials().add(server.logInWithLdap(returner, passwordOf(returner)));
    return addPerson(
        trial, server, world.name("member"), world.name("group1"), world.name("group2"));
  }

  private static LdapKey addPerson(
      AccessTrial trial, AccessServer server, String name, String... groups) throws Exception {
    trial.sites().ldap().addPerson(name, groups);
    var key = server.logInWithLdap(name, passwordOf(name));
    trial.world().credentials().add(key);
    return key;
  }

  private static void awaitRefused(AccessServer server, LdapKey key) {
    await(key.name()).atMost(RunningSite.TIMEOUT).until(() -> !server.accepts(key));
  }

  /// One person is renamed and leaves a group, whose `Deny` must stay. Another is removed, and an
  /// heir gets the name, and so the group, but not what a policy gave to the first.
  static void changeDirectory(AccessTrial trial) throws Exception {
    var server = trial.populate();
    var world = trial.world();
    var ldap = trial.sites().ldap();
    var member = addPeople(trial, server);
    var name = world.name("leaver");
    var visitors = world.name("visitors");
    var path = "/" + world.bucketNames().getFirst() + "/personal";
    world.putObject(server, path);
    var byName = JsonObject.of("aws:username", ldap.addPerson(name, visitors));
    var personal =
        AccessWorld.statement("Allow", path.substring(1), "GetObject")
            .put("Condition", JsonObject.of("StringEquals", byName));
    var policy = JsonObject.of("document", AccessWorld.document(List.of(personal)));
    server.rest("PUT", "access-policies/" + visitors, policy);
    server.rest("POST", "groups", JsonObject.of("name", visitors, "policies", List.of(visitors)));
    var leaver = server.logInWithLdap(name, passwordOf(name));
    world.credentials().add(leaver);
    assertThat(server.s3(leaver, "GET", path, "").status()).isEqualTo(200);
    var before = trial.recordAccess(server);
    assertThat(before.currentData()).anyMatch(etag -> before.allows(member, Right.LIST, etag));

    var renamed = world.name("renamed");
    ldap.join(world.name("group1"), person(renamed));
    ldap.move(person(world.name("member")), "uid=" + renamed, PEOPLE);
    ldap.delete(person(name));
    world.revoked().add(leaver);
    awaitRefused(server, leaver);
    world.markNewcomer(addPerson(trial, server, name));

    assertThat(trial.checkAccess(server).accepts(member)).isTrue();
    assertThat(server.logInWithLdap(renamed, passwordOf(world.name("member"))).user())
        .isEqualTo(member.user());
  }
}
