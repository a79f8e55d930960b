package io.kintsugi.e2e.access;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.access.AccessCredential.S3Key;
import io.kintsugi.e2e.support.RunningMinio;
import io.kintsugi.e2e.support.RunningSite;

/// The steps of each [AccessOperation] on a node as a whole.
final class NodeAccessSteps {
  private NodeAccessSteps() {}

  static void reload(AccessTrial trial) throws Exception {
    var server = trial.populate();
    var site = trial.sites().primary();
    trial.recordAccess(server);
    trial.sites().writeConfig(site.configFile(), AccessSites.DECLARED_KEYS, "8d");
    await("the reload")
        .atMost(RunningSite.TIMEOUT)
        .until(() ->
            site.running().node().outputLines().stream()
                .anyMatch(line -> line.contains("Configuration reloaded")));
    trial.checkAccessToSameData(server);
  }

  /// The backup is from before some revocations and restrictions.
  static void restoreBackup(AccessTrial trial) throws Exception {
    var server = trial.populate();
    var world = trial.world();
    var site = trial.sites().primary().running();
    var file = trial.sites().directory().resolve("settings.backup");
    var expendable = AccessChanges.addExpendable(world, server, "late");
    site.runCommand("backup create " + file);
    LdapAccessSteps.addPeople(trial, server);
    AccessChanges.revoke(world, server, expendable);
    AccessChanges.tightenAll(world, server);
    trial.recordAccess(server);
    var plain = site.tryCommand("backup restore " + file);
    if (plain.code() != 0) {
      assertThat(plain.err()).contains("wider-access");
      site.runCommand("backup restore --keep-restrictions " + file);
    }
    trial.checkAccessToSameData(server);

    // Accepting the risk is a grant, but not to revoked credentials, which recording also checks.
    site.runCommand("backup restore --accept-risk wider-access " + file);
    trial.recordAccess(server);
  }

  /// The start without a database also finds that a key has left the configuration.
  static void rebuildCatalog(AccessTrial trial) throws Exception {
    var server = trial.populate();
    var world = trial.world();
    var site = trial.sites().primary();
    var id = AccessSites.DECLARED_KEYS.getLast();
    var dropped = new S3Key(id, AccessSites.DECLARED_USER, RunningMinio.secretOf(id));
    world.credentials().add(dropped);
    var member = LdapAccessSteps.addPeople(trial, server);
    AccessChanges.tightenAll(world, server);
    var before = trial.recordAccess(server);
    assertThat(before.accepts(dropped)).isTrue();

    trial.sites().writeConfig(site.configFile(), AccessSites.DECLARED_KEYS.subList(0, 1), "7d");
    world.revoked().add(dropped);
    loseAndRebuildCatalog(trial);
    trial.checkAccessToSameData(server);
    assertThat(server.accepts(member)).isEqualTo(before.accepts(member));
  }

  static void rebuildAfterRenames(AccessTrial trial) throws Exception {
    var server = ObjectAccessSteps.populateAndRename(trial);
    loseAndRebuildCatalog(trial);
    trial.checkAccessToSameData(server);
  }

  private static void loseAndRebuildCatalog(AccessTrial trial) throws Exception {
    var site = trial.sites().primary();
    site.running().loseAndRebuildCatalog();
    await("the declared set-up")
        .atMost(RunningSite.TIMEOUT)
        .until(() -> site.running().rest().readiness().contains("\"ready\""));
  }
}
