package io.kintsugi.e2e.access;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.e2e.access.AccessMatrix.Right;
import io.kintsugi.e2e.access.AccessServer.StoredVersion;
import io.kintsugi.e2e.support.SoftDeleteAdmin;
import io.vertx.core.json.JsonObject;
import java.util.List;

/// The steps of each [AccessOperation] on the objects and buckets of one node.
final class ObjectAccessSteps {
  private ObjectAccessSteps() {}

  static void copyOntoItself(AccessTrial trial) throws Exception {
    copyEachObject(trial, "");
  }

  /// A copy into another folder or bucket is a grant, because other rules apply there.
  static void copyToAnotherKey(AccessTrial trial) throws Exception {
    trial.world().useLargeObjects();
    copyEachObject(trial, "-copy");
  }

  /// Whoever may write but not read tries to get an object as the part of an upload.
  static void copyInParts(AccessTrial trial) throws Exception {
    trial.world().useLargeObjects();
    var server = trial.populate();
    var before = trial.recordAccess(server);
    for (var source : before.versions().stream().filter(StoredVersion::latest).toList()) {
      var target = source.path() + "-copy";
      for (var key : trial.world().liveKeys()) {
        if (before.allows(key, Right.OVERWRITE, source.etag())
            && !before.allows(key, Right.READ, source.etag())) {
          assertThat(copyAsPart(server, key, source.path(), target))
              .as("copy of %s as %s", source, key.name())
              .isEqualTo(403);
        }
      }
      // An upload takes no tags from its source, and is refused without those that restrict it.
      var tags = server.s3(server.admin(), "GET", source.target("tagging"), "").body();
      var state = AccessServer.element(tags, "Value");
      var headers =
          state.isEmpty() ? new String[0] : new String[] {"x-amz-tagging", "state=" + state};
      assertThat(copyAsPart(server, server.admin(), source.path(), target, headers)).isEqualTo(200);
    }
    trial.checkAccessToSameData(server);
  }

  /// Returns the status of the first request that fails, or else of the completion.
  private static int copyAsPart(
      AccessServer server, AccessCredential caller, String source, String target, String... headers)
      throws Exception {
    var created = server.s3(caller, "POST", target + "?uploads", "", headers);
    if (!created.succeeded()) {
      return created.status();
    }
    var upload = target + "?uploadId=" + AccessServer.element(created.body(), "UploadId");
    var part = server.s3(caller, "PUT", upload + "&partNumber=1", "", "x-amz-copy-source", source);
    if (!part.succeeded()) {
      return part.status();
    }
    var parts =
        "<CompleteMultipartUpload><Part><PartNumber>1</PartNumber><ETag>%s</ETag></Part></CompleteMultipartUpload>"
            .formatted(AccessServer.element(part.body(), "ETag"));
    return server.s3(caller, "POST", upload, parts).status();
  }

  /// The deleted originals still own the data, which must not make it more accessible.
  static void rename(AccessTrial trial) throws Exception {
    trial.checkAccessToSameData(populateAndRename(trial));
  }

  /// Records the access, and then renames each object within its folder by a copy and a delete.
  static AccessServer populateAndRename(AccessTrial trial) throws Exception {
    trial.world().useLargeObjects();
    var server = trial.populate();
    var before = trial.recordAccess(server);
    for (var source : before.versions().stream().filter(StoredVersion::latest).toList()) {
      server.s3AsAdmin("PUT", source.path() + "-moved", "", "x-amz-copy-source", source.path());
    }
    for (var version : before.versions().reversed()) {
      server.s3AsAdmin("DELETE", version.path() + "?versionId=" + version.id(), "");
    }
    return server;
  }

  /// Everyone who may read and write an object tries to copy it.
  private static void copyEachObject(AccessTrial trial, String suffix) throws Exception {
    var server = trial.populate();
    var before = trial.recordAccess(server);
    int copies = 0;
    for (var source : before.versions().stream().filter(StoredVersion::latest).toList()) {
      for (var key : trial.world().shuffle(trial.world().liveKeys())) {
        if (before.allows(key, Right.READ, source.etag())
            && before.allows(key, Right.OVERWRITE, source.etag())) {
          var response =
              server.s3(
                  key,
                  "PUT",
                  source.path() + suffix,
                  "",
                  "x-amz-copy-source",
                  source.path(),
                  "x-amz-metadata-directive",
                  "REPLACE");
          assertThat(response.status()).as(response.body()).isIn(200, 403);
          copies += response.succeeded() ? 1 : 0;
        }
      }
    }
    assertThat(copies).isPositive();
    trial.checkAccessToSameData(server);
  }

  /// Other rules may apply to another name, so each object returns to its own.
  static void moveAndMoveBack(AccessTrial trial) throws Exception {
    var server = trial.populate();
    var node = trial.sites().primary().running();
    int moves = 0;
    for (var version : trial.recordAccess(server).versions()) {
      var name = version.bucket() + "/" + version.key();
      var away = name + "-moved";
      if (version.latest() && node.tryCommand("buckets move " + name + " " + away).code() == 0) {
        node.runCommand("buckets move " + away + " " + name);
        moves++;
      }
    }
    assertThat(moves).isPositive();
    trial.checkAccessToSameData(server);
  }

  /// The objects are restored to a time at which they were more open than at their deletion.
  static void restoreObjects(AccessTrial trial) throws Exception {
    var server = trial.populate();
    var world = trial.world();
    var moment = SoftDeleteAdmin.now();
    AccessChanges.tightenObjects(world, server);
    var before = trial.recordAccess(server);
    for (var version : before.versions().stream().filter(StoredVersion::latest).toList()) {
      switch (world.random().nextInt(3)) {
        case 0 -> server.s3AsAdmin("DELETE", version.path(), "");
        case 1 -> server.s3AsAdmin("DELETE", version.path() + "?versionId=" + version.id(), "");
        default -> world.putObject(server, version.path(), "x-amz-grant-read", strangerId(world));
      }
    }
    for (var bucket : world.bucketNames()) {
      restore(trial, bucket + " --to " + moment);
    }
    trial.checkAccessToSameData(server);
  }

  private static String strangerId(AccessWorld world) {
    return "id=" + world.stranger().user();
  }

  static void restoreBuckets(AccessTrial trial) throws Exception {
    deleteAndRestoreBuckets(trial, "");
  }

  static void restoreBucketsUnderOtherNames(AccessTrial trial) throws Exception {
    deleteAndRestoreBuckets(trial, "-old");
  }

  private static void deleteAndRestoreBuckets(AccessTrial trial, String suffix) throws Exception {
    var server = trial.populate();
    var world = trial.world();
    var moment = SoftDeleteAdmin.now();
    AccessChanges.tightenBuckets(world, server);
    var before = trial.recordAccess(server);
    for (var bucket : world.bucketNames()) {
      AccessWorld.deleteBucket(server, bucket);
      var rename = suffix.isEmpty() ? "" : " --as " + world.addBucket(bucket + suffix).name();
      restore(trial, bucket + " --to " + moment + rename);
    }
    // A restored bucket may stay closed to everyone.
    assertThat(trial.checkAccess(server).currentData()).isEqualTo(before.currentData());
    if (!suffix.isEmpty()) {
      // No grant names just the new name, so opening the buckets must not widen access either.
      for (var bucket : world.bucketNames().stream().filter(b -> b.endsWith(suffix)).toList()) {
        trial.sites().primary().running().runCommand("buckets open " + bucket);
      }
      trial.checkAccessToSameData(server);
    }
  }

  private static void restore(AccessTrial trial, String arguments) {
    trial.sites().primary().running().runCommand("buckets restore " + arguments);
  }

  /// An owner who has never set a block names only the options that are to be turned on.
  static void blockPublicAccess(AccessTrial trial) throws Exception {
    var server = trial.populate();
    var world = trial.world();
    trial.recordAccess(server);
    for (var bucket : world.buckets()) {
      var second = world.pick(List.of("BlockPublicPolicy", "RestrictPublicBuckets"));
      AccessChanges.tightenBlock(server, bucket, List.of("BlockPublicAcls", second));
    }
    trial.checkAccessToSameData(server);
  }

  static void tightenSettings(AccessTrial trial) throws Exception {
    var server = trial.populate();
    var before = trial.recordAccess(server);
    AccessChanges.tightenAll(trial.world(), server);
    assertThat(trial.checkAccess(server).allowed()).hasSizeLessThan(before.allowed().size());
  }

  /// An administrator then restores the new bucket to a time at which the old one had its name.
  static void reuseBucketName(AccessTrial trial) throws Exception {
    var server = trial.populate();
    var moment = SoftDeleteAdmin.now();
    trial.recordAccess(server);
    var bucket = giveBucketNameToNewcomer(trial.world(), server);
    var restore = "buckets restore %s --to %s".formatted(bucket, moment);
    assertThat(trial.sites().primary().running().tryCommand(restore).code()).isIn(0, 1);
    trial.checkAccess(server);
  }

  /// Deletes a bucket, gives a new user one of its name to publish, and returns the name.
  static String giveBucketNameToNewcomer(AccessWorld world, AccessServer server) throws Exception {
    var name = world.pick(world.bucketNames());
    AccessWorld.deleteBucket(server, name);
    var heir = world.addUser(server, world.name("heir"), JsonObject.of(name, "owner"));
    world.markNewcomer(heir);
    var open = AccessWorld.forUser("*", AccessWorld.statement("Allow", name + "/*", "Get*"));
    // The name is refused while others have rights for the former bucket.
    if (!server.s3(heir, "PUT", "/" + name, "").succeeded()) {
      server.s3AsAdmin("PUT", "/" + name, "");
    }
    assertThat(
            List.of(
                server.s3(heir, "PUT", "/" + name + "?policy", AccessWorld.document(List.of(open))),
                server.s3(heir, "PUT", "/" + name + "/mine", "the heir's")))
        .allMatch(AccessServer.Response::succeeded);
    return name;
  }
}
