package io.kintsugi.e2e.access;

import static io.kintsugi.e2e.access.AccessWorld.forUser;
import static io.kintsugi.e2e.access.AccessWorld.statement;

import io.kintsugi.e2e.access.AccessCredential.S3Key;
import io.kintsugi.e2e.access.AccessCredential.Token;
import io.kintsugi.e2e.access.AccessWorld.Bucket;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.List;

/// Changes that take access away. An [AccessOperation] tests them, or makes them before a step that
/// could undo them.
final class AccessChanges {
  private static final JsonObject DISABLED = JsonObject.of("disabled", true);

  /// One credential for each way of revoking it.
  record Expendable(
      S3Key removed, S3Key disabled, S3Key ofRemovedUser, S3Key ofDisabledUser, Token token) {}

  private AccessChanges() {}

  static Expendable addExpendable(AccessWorld world, AccessServer server, String label)
      throws Exception {
    var grants = JsonObject.of(world.name("*"), "write");
    var options = JsonObject.of("grants", grants);
    var user = world.name("reader");
    return new Expendable(
        world.addKey(server, world.name(label + "-removed-key"), user, options),
        world.addKey(server, world.name(label + "-disabled-key"), user, options),
        world.addUser(server, world.name(label + "-removed-user"), grants),
        world.addUser(server, world.name(label + "-disabled-user"), grants),
        world.addToken(server, user));
  }

  static void revoke(AccessWorld world, AccessServer server, Expendable credentials)
      throws Exception {
    server.rest("DELETE", "tokens/" + credentials.token().name());
    world.revoked().add(credentials.token());
    revokeKeys(world, server, credentials);
  }

  /// Leaves out the token, which only the site that has issued it knows.
  static void revokeKeys(AccessWorld world, AccessServer server, Expendable credentials)
      throws Exception {
    server.rest("DELETE", "keys/" + credentials.removed().name());
    server.rest("PATCH", "keys/" + credentials.disabled().name(), DISABLED);
    server.rest("DELETE", "users/" + credentials.ofRemovedUser().user());
    server.rest("PATCH", "users/" + credentials.ofDisabledUser().user(), DISABLED);
    world.revoked().addAll(List.of(credentials.removed(), credentials.disabled()));
    world.markUserRevoked(credentials.ofRemovedUser().user());
    world.markUserRevoked(credentials.ofDisabledUser().user());
  }

  /// Makes every other object private, and marks the rest as drafts.
  static void tightenObjects(AccessWorld world, AccessServer server) throws Exception {
    boolean withdrawsAcl = world.random().nextBoolean();
    for (var bucket : world.bucketNames()) {
      for (var version : world.shuffle(server.listVersions(bucket))) {
        if (withdrawsAcl) {
          server.s3AsAdmin("PUT", version.target("acl"), "", "x-amz-acl", "private");
        } else {
          server.s3AsAdmin(
              "PUT",
              version.target("tagging"),
              "<Tagging><TagSet><Tag><Key>state</Key><Value>draft</Value></Tag></TagSet></Tagging>");
        }
        withdrawsAcl = !withdrawsAcl;
      }
    }
  }

  /// Adds a `Deny` to each bucket, and withdraws its ACL or turns ACLs off.
  static void tightenBuckets(AccessWorld world, AccessServer server) throws Exception {
    for (var bucket : world.buckets()) {
      if (!bucket.blockOptions().contains("BlockPublicPolicy")) {
        var deny = statement("Deny", bucket.name() + "/team/*", "GetObject", "PutObject");
        bucket.statements().add(forUser(world.name(world.pick(List.of("reader", "editor"))), deny));
        AccessWorld.savePolicy(server, bucket);
      }
      server.s3AsAdmin("PUT", "/" + bucket.name() + "?acl", "", "x-amz-acl", "private");
    }
    server.s3AsAdmin(
        "PUT",
        "/" + world.pick(world.bucketNames()) + "?ownershipControls",
        "<OwnershipControls><Rule><ObjectOwnership>BucketOwnerEnforced</ObjectOwnership></Rule>"
            + "</OwnershipControls>");
  }

  /// Turns on options of Block Public Access, in addition to those that the owner has set.
  static void tightenBlock(AccessServer server, Bucket bucket, List<String> options)
      throws Exception {
    bucket.blockOptions().addAll(options);
    AccessWorld.saveBlock(server, bucket);
  }

  /// Suspends a group, attaches a policy that denies, and lowers the grant of a key.
  static void tightenIdentities(AccessWorld world, AccessServer server) throws Exception {
    server.rest("PATCH", "groups/" + world.pick(world.groups()), DISABLED);
    var policy = world.name("denial");
    var deny = statement("Deny", world.pick(world.bucketNames()) + "/*", "*");
    var document = JsonObject.of("document", AccessWorld.document(List.of(deny)));
    server.rest("PUT", "access-policies/" + policy, document);
    var attach = JsonObject.of("add_policies", JsonArray.of(policy));
    server.rest("PATCH", "users/" + world.name("reader"), attach);
    var grants = JsonObject.of("grants", JsonObject.of(world.name("*"), "read"));
    server.rest("PUT", "keys/" + world.name("limited") + "/grants", grants);
  }

  static void tightenAll(AccessWorld world, AccessServer server) throws Exception {
    tightenObjects(world, server);
    tightenBuckets(world, server);
    tightenIdentities(world, server);
    tightenBlock(server, world.pick(world.buckets()), AccessWorld.BLOCK_OPTIONS);
  }
}
