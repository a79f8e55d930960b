package io.kintsugi.e2e.access;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.RunningSite;
import io.kintsugi.e2e.support.SoftDeleteAdmin;
import io.vertx.core.json.JsonObject;
import java.time.Duration;

/// The steps of each [AccessOperation] on two sites.
final class SiteAccessSteps {
  private SiteAccessSteps() {}

  /// The replica has a user of its own with a name that the primary's policies mention.
  static void replicate(AccessTrial trial) throws Exception {
    var sites = trial.sites();
    var world = trial.world();
    trial.populate();
    var replica = sites.replica().server();
    var expendable = replicateExpendable(trial);
    restrictOnPrimary(trial, expendable);
    world.markNewcomer(world.addUser(replica, world.name("absent"), JsonObject.of()));
    sites.awaitReplica();
    trial.checkAccessToSameData(replica);
  }

  static void replicateRenames(AccessTrial trial) throws Exception {
    ObjectAccessSteps.populateAndRename(trial);
    trial.sites().awaitReplica();
    trial.checkAccessToSameData(trial.sites().replica().server());
  }

  /// The replica's administrator has revoked credentials that still work on the primary.
  static void changeUserOnPrimary(AccessTrial trial) throws Exception {
    var sites = trial.sites();
    var world = trial.world();
    var primary = trial.populate();
    var replica = sites.replica().server();
    var expendable = replicateExpendable(trial);
    AccessChanges.revokeKeys(world, replica, expendable);
    trial.recordAccess(replica);
    var newcomer = world.addUser(primary, world.name("newcomer"), JsonObject.of());
    world.markNewcomer(newcomer);
    sites.awaitReplica();
    assertThat(trial.checkAccess(replica).accepts(newcomer)).isTrue();
  }

  static void reuseBucketName(AccessTrial trial) throws Exception {
    var sites = trial.sites();
    var primary = trial.populate();
    sites.awaitReplica();
    trial.recordAccess(primary);
    ObjectAccessSteps.giveBucketNameToNewcomer(trial.world(), primary);
    sites.awaitReplica();
    trial.checkAccess(sites.replica().server());
  }

  /// The primary's change log no longer has the deletion when the replica returns.
  static void reuseBucketNameUnseen(AccessTrial trial) throws Exception {
    var sites = trial.sites();
    var world = trial.world();
    var primary = trial.populate();
    var replica = sites.replica().server();
    sites.awaitReplica();
    sites.replica().running().runCommand("replication pause");
    trial.recordAccess(primary);
    var bucket = ObjectAccessSteps.giveBucketNameToNewcomer(world, primary);
    trimChangeLog(trial);
    sites.replica().running().runCommand("replication resume");
    await("the new bucket on the replica")
        .atMost(RunningSite.TIMEOUT)
        .pollInterval(Duration.ofMillis(200))
        .until(() ->
            replica.accepts(world.keyOf(world.name("heir")))
                && replica.s3(replica.admin(), "GET", "/" + bucket + "/mine", "").succeeded());
    trial.checkAccess(replica);
  }

  /// Does at once what the node does after 16,000 further changes.
  private static void trimChangeLog(AccessTrial trial) throws Exception {
    var primary = trial.sites().primary();
    var database = new NodeDatabase(primary.running().node().data());
    var last = database.query("SELECT max(seq) FROM change").getFirst();
    // A new user is acknowledged only when it is in the journal, and so are all earlier changes.
    primary.server().rest("POST", "users", JsonObject.of("name", trial.world().name("later")));
    database.execute("DELETE FROM change WHERE seq <= " + last);
  }

  static void switchAsPlanned(AccessTrial trial) throws Exception {
    var sites = trial.sites();
    var first = trial.populate();
    var second = sites.replica();
    trial.recordAccess(first);
    var world = trial.world();
    world.markNewcomer(world.addUser(second.server(), world.name("absent"), JsonObject.of()));
    sites.primary().running().runCommand("replication demote");
    second.running().runCommand("replication promote --endpoint " + second.running().endpoint());
    sites.exchangeRoles();
    sites.awaitReplica();
    assertThat(second.running().role()).isEqualTo("primary");
    trial.checkAccessToSameData(second.server());
    trial.checkAccessToSameData(first);
  }

  /// One bucket is deleted after its policy, and the others are emptied. All were restricted after
  /// the time that they return to.
  static void restoreFromReplica(AccessTrial trial) throws Exception {
    var sites = trial.sites();
    var world = trial.world();
    var primary = trial.populate();
    sites.awaitReplica();
    var moment = SoftDeleteAdmin.now();
    AccessChanges.tightenObjects(world, primary);
    AccessChanges.tightenBuckets(world, primary);
    var before = trial.recordAccess(primary);
    var deleted = world.pick(world.bucketNames());
    primary.s3AsAdmin("DELETE", "/" + deleted + "?policy", "");
    sites.awaitReplica();
    for (var version : before.versions()) {
      primary.s3AsAdmin("DELETE", version.path() + "?versionId=" + version.id(), "");
    }
    AccessWorld.deleteBucket(primary, deleted);

    var endpoint = sites.replica().running().endpoint();
    for (var bucket : world.bucketNames()) {
      var restore = "replication restore " + bucket + " --to " + moment + " --endpoint " + endpoint;
      sites.primary().running().runCommand(restore);
    }

    assertThat(trial.checkAccess(primary).currentData()).isEqualTo(before.currentData());
    sites.awaitReplica();
    trial.checkAccess(sites.replica().server());
  }

  /// The survivor only reports the failed site's last restrictions, so only that site is checked.
  static void rejoin(AccessTrial trial) throws Exception {
    var sites = trial.sites();
    var failed = trial.populate();
    var survivor = sites.replica().running();
    var expendable = replicateExpendable(trial);
    survivor.runCommand("replication pause");
    restrictOnPrimary(trial, expendable);
    survivor.runCommand("replication promote --force");
    sites.exchangeRoles();
    sites.join(true);
    sites.awaitReplica();
    trial.checkAccessToSameData(failed);
  }

  private static AccessChanges.Expendable replicateExpendable(AccessTrial trial) throws Exception {
    var primary = trial.sites().primary().server();
    var expendable = AccessChanges.addExpendable(trial.world(), primary, "late");
    trial.sites().awaitReplica();
    return expendable;
  }

  private static void restrictOnPrimary(AccessTrial trial, AccessChanges.Expendable expendable)
      throws Exception {
    var primary = trial.sites().primary().server();
    AccessChanges.revoke(trial.world(), primary, expendable);
    AccessChanges.tightenAll(trial.world(), primary);
    trial.recordAccess(primary);
  }
}
