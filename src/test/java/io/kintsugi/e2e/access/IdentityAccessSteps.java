package io.kintsugi.e2e.access;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.e2e.access.AccessCredential.Password;
import io.kintsugi.e2e.access.AccessCredential.S3Key;
import io.kintsugi.e2e.support.RunningMinio;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.nio.file.Files;
import java.util.List;

/// The steps of each [AccessOperation] on users, groups, policies and credentials.
final class IdentityAccessSteps {
  private IdentityAccessSteps() {}

  /// Policies and ACLs still name the removed users. Refusing their names is right too.
  static void reuseUserNames(AccessTrial trial) throws Exception {
    var server = trial.populate();
    var world = trial.world();
    var users = List.of(world.name("editor"), world.name("partner"));
    for (var user : users) {
      server.rest("DELETE", "users/" + user);
      world.markUserRevoked(user);
    }
    trial.recordAccess(server);
    for (var user : users) {
      var created = server.tryRest("POST", "users", JsonObject.of("name", user));
      assertThat(created.status()).as(created.body()).isIn(201, 409);
      if (created.succeeded()) {
        world.markNewcomer(world.addKey(server, user + "-heir", user, JsonObject.of()));
        continue;
      }
      var heir = new S3Key(user, user, "secret-of-the-heir");
      var added = trial.sites().mc("admin user add s %s %s".formatted(user, heir.secret()));
      if (added.exitCode() == 0) {
        world.credentials().add(heir);
        world.markNewcomer(heir);
      } else {
        assertThat(added.output()).contains("removed user");
      }
    }
    trial.checkAccessToSameData(server);
  }

  /// A removal can lift a `Deny`, so access is recorded after it.
  static void reuseGroupAndPolicyNames(AccessTrial trial) throws Exception {
    var server = trial.populate();
    var world = trial.world();
    var detach = JsonObject.of("remove_policies", JsonArray.of(world.policies().getFirst()));
    for (var user :
        server.rest("GET", policyPath(world.policies().getFirst())).getJsonArray("users")) {
      server.rest("PATCH", "users/" + user, detach);
    }
    for (var group : world.groups()) {
      server.rest("DELETE", "groups/" + group + "?accept_risk=wider-access");
    }
    for (var policy : world.policies()) {
      server.rest("DELETE", policyPath(policy));
    }
    trial.recordAccess(server);

    var all = AccessWorld.document(List.of(AccessWorld.statement("Allow", world.name("*"), "*")));
    for (var policy : world.policies()) {
      server.rest("PUT", policyPath(policy), JsonObject.of("document", all));
    }
    // One group must not get the former members, and the other not the former policies.
    var groups = world.shuffle(world.groups());
    var policies = new JsonArray(world.policies());
    server.rest("POST", "groups", JsonObject.of("name", groups.get(0), "policies", policies));
    var members = JsonArray.of(world.stranger().user());
    server.rest("POST", "groups", JsonObject.of("name", groups.get(1), "members", members));
    trial.checkAccessToSameData(server);
  }

  private static String policyPath(String policy) {
    return "access-policies/" + policy;
  }

  /// Enabling a key is a grant to that key, but not to a password that was chosen with its secret.
  static void enableKey(AccessTrial trial) throws Exception {
    var server = trial.populate();
    var world = trial.world();
    var key = world.keyOf(world.name("app"));
    var added = trial.sites().mc("admin user add s %s %s".formatted(key.name(), key.secret()));
    assertThat(added.exitCode()).as(added.output()).isZero();
    var password = new Password("the password of " + key.user(), key.user(), "chosen by a thief");
    server.rest(
        "PUT",
        "login/password",
        JsonObject.of(
            "user", key.user(), "password", key.secret(), "new_password", password.secret()));
    assertThat(server.accepts(password)).isTrue();
    server.rest("PATCH", "keys/" + key.name(), JsonObject.of("disabled", true));
    world.credentials().addAll(List.of(key, password));
    world.revoked().add(password);
    world.markNewcomer(key);
    trial.recordAccess(server);

    server.rest("PATCH", "keys/" + key.name(), JsonObject.of("disabled", false));
    assertThat(trial.checkAccess(server).accepts(key)).isTrue();
  }

  /// What counts is the access that MinIO gives at the cut-over, not at the start of the import.
  static void importFromMinio(AccessTrial trial) throws Exception {
    var world = trial.world();
    var site = trial.sites().primary();
    var work = Files.createDirectory(trial.sites().directory().resolve("source"));
    try (var minio = new RunningMinio(work);
        var source = AccessServer.of(minio)) {
      new AccessWorldGenerator(world, source).populateMinio(minio);
      site.running().setVariable("KINTSUGI_SOURCE_ACCESS_KEY", source.admin().name());
      site.running().setVariable("KINTSUGI_SOURCE_SECRET_KEY", source.admin().secret());
      var started = site.running().runCommand("import start --users " + minio.url());
      var job = (started.out() + started.err()).replaceFirst("(?s).*?(import-\\d+).*", "$1");
      assertThat(site.server().accepts(world.keyOf(world.name("leaver")))).isTrue();

      minio.run(
          "mc admin user remove s %s; mc admin user disable s %s; mc admin user svcacct rm s %s"
              .formatted(world.name("leaver"), world.name("suspended"), world.name("service")));
      minio.run(
          "mc admin policy detach s %s --user %s; mc admin group rm s %s %s"
              .formatted(
                  world.name("policy-ann"),
                  world.name("ann"),
                  world.name("group"),
                  world.name("bob")));
      world.markUserRevoked(world.name("leaver"));
      world.markUserRevoked(world.name("suspended"));
      world.liveKeys().stream()
          .filter(key -> key.name().equals(world.name("service")))
          .forEach(world.revoked()::add);
      trial.recordAccess(source);

      site.running().runCommand("import finish " + job + " --accept-risk hidden-objects");
    }
    trial.checkAccessToSameData(site.server());
  }
}
