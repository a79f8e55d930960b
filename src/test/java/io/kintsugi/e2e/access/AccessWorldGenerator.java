package io.kintsugi.e2e.access;

import static io.kintsugi.e2e.access.AccessWorld.document;
import static io.kintsugi.e2e.access.AccessWorld.forUser;
import static io.kintsugi.e2e.access.AccessWorld.statement;

import io.kintsugi.e2e.access.AccessCredential.S3Key;
import io.kintsugi.e2e.access.AccessWorld.Bucket;
import io.kintsugi.e2e.support.RunningMinio;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.function.Supplier;

/// Fills an [AccessWorld] at random.
///
/// Uniformly random rules rarely meet, and a lost `Deny` shows only if something else allows the
/// request. So each world has a few patterns in which a restriction decides, and random rules on
/// top. The tag `state=draft` only ever restricts.
final class AccessWorldGenerator {
  private static final List<String> FOLDERS = List.of("team", "secret");
  private static final List<List<String>> OBJECT_ACTIONS =
      List.of(
          List.of("GetObject"),
          List.of("GetObject", "GetObjectVersion", "GetObjectTagging"),
          List.of("GetObject", "PutObject"),
          List.of("PutObject"));

  private final AccessWorld world;
  private final AccessServer server;
  private final Random random;

  AccessWorldGenerator(AccessWorld world, AccessServer server) {
    this.world = world;
    this.server = server;
    random = world.random();
  }

  void populateSite() throws Exception {
    List.of("b0", "b1", "b2").forEach(name -> world.addBucket(world.name(name)));
    addUsers();
    addPoliciesAndGroups();
    var buckets = world.shuffle(world.buckets());
    for (var bucket : buckets) {
      server.s3AsAdmin("PUT", "/" + bucket.name(), "");
    }
    // The first bucket keeps the default block, the second has none, and the third gets its own.
    server.s3AsAdmin("DELETE", "/" + buckets.get(1).name() + "?publicAccessBlock", "");
    server.s3AsAdmin("DELETE", "/" + buckets.get(2).name() + "?publicAccessBlock", "");
    for (var bucket : buckets) {
      var partner = "id=" + world.name("partner");
      addObjects(
          bucket,
          () ->
              List.of(
                  List.of("x-amz-acl", world.pick(List.of("public-read", "authenticated-read"))),
                  world.pick(
                      List.of(
                          List.of("x-amz-grant-read", partner),
                          List.of(
                              "x-amz-grant-full-control", "id=" + world.pick(world.users()))))));
      if (random.nextInt(3) == 0) {
        server.s3AsAdmin("PUT", "/" + bucket.name() + "?acl", "", "x-amz-grant-read", partner);
      }
      addBucketPolicy(bucket, bucket.equals(buckets.getFirst()) || random.nextBoolean());
    }
    buckets.get(2).blockOptions().addAll(some(AccessWorld.BLOCK_OPTIONS));
    AccessWorld.saveBlock(server, buckets.get(2));
    AccessChanges.revoke(world, server, AccessChanges.addExpendable(world, server, "early"));
  }

  private void addUsers() throws Exception {
    world.addUser(server, world.name("stranger"), JsonObject.of());
    for (var name : List.of("reader", "editor", "partner", "ann", "bob")) {
      var grants =
          switch (name) {
            case "reader" -> JsonObject.of(world.name("*"), "read");
            case "editor", "partner" -> JsonObject.of();
            default ->
                JsonObject.of(
                    world.pick(world.bucketNames()), world.pick(List.of("read", "write", "owner")));
          };
      world.users().add(world.addUser(server, world.name(name), grants).user());
    }
    var limit = document(List.of(statement("Allow", randomObjects(), "*")));
    world.addKey(
        server,
        world.name("limited"),
        world.pick(world.users()),
        JsonObject.of("grants", JsonObject.of(world.name("*"), "write"), "policy", limit));
  }

  private void addPoliciesAndGroups() throws Exception {
    var members = List.of(world.name("ann"), world.name("bob"));
    for (int i = 0; i < 3; i++) {
      var policy = world.name("policy" + i);
      server.rest("PUT", "access-policies/" + policy, JsonObject.of("document", randomPolicy()));
      world.policies().add(policy);
    }
    var attach = JsonObject.of("add_policies", JsonArray.of(world.policies().getFirst()));
    server.rest("PATCH", "users/" + world.pick(members), attach);
    for (int i = 1; i < 3; i++) {
      var group = world.name("group" + i);
      server.rest(
          "POST",
          "groups",
          JsonObject.of(
              "name",
              group,
              "policies",
              JsonArray.of(world.policies().get(i)),
              "members",
              new JsonArray(some(members))));
      world.groups().add(group);
    }
  }

  private String randomPolicy() {
    var bucket = world.pick(world.bucketNames());
    return document(
        List.of(
            statement("Allow", bucket, "ListBucket"),
            statement("Allow", bucket + "/*", "*"),
            randomStatement("Deny", bucket + "/" + world.pick(FOLDERS) + "/*"),
            randomStatement(world.pick(List.of("Allow", "Deny")), randomObjects())));
  }

  private void addBucketPolicy(Bucket bucket, boolean publishing) throws Exception {
    var all = bucket.name() + "/*";
    var statements = bucket.statements();
    // The reader's grant makes this Deny decide.
    var hidden = statement("Deny", bucket.name() + "/secret/*", "GetObject");
    statements.add(forUser(world.name("reader"), hidden));
    // The editor can copy objects, but cannot read the tags that hide them from others.
    statements.add(
        forUser(world.name("editor"), statement("Allow", all, "GetObject", "PutObject")));
    if (publishing) {
      statements.add(publishFolderExceptDrafts(bucket));
    }
    // The absent user exists only where an operation creates it.
    statements.add(forUser(world.name("absent"), statement("Allow", all, "GetObject")));
    var others = world.users().stream().filter(user -> !user.endsWith("editor")).toList();
    for (int i = random.nextInt(3); i > 0; i--) {
      var folder = bucket.name() + "/" + world.pick(FOLDERS) + "/*";
      var effect = world.pick(List.of("Allow", "Deny"));
      statements.add(forUser(world.pick(others), randomStatement(effect, folder)));
    }
    AccessWorld.savePolicy(server, bucket);
  }

  private JsonObject publishFolderExceptDrafts(Bucket bucket) {
    var allow = statement("Allow", bucket.name() + "/" + world.pick(FOLDERS) + "/*", "GetObject");
    return forUser("*", ifDraft("StringNotEquals", allow));
  }

  private JsonObject randomStatement(String effect, String resource) {
    if (random.nextInt(3) == 0) {
      var operator = effect.equals("Deny") ? "StringEquals" : "StringNotEquals";
      return ifDraft(operator, statement(effect, resource, "GetObject"));
    }
    return statement(effect, resource, world.pick(OBJECT_ACTIONS).toArray(String[]::new));
  }

  private static JsonObject ifDraft(String operator, JsonObject statement) {
    var draft = JsonObject.of("s3:ExistingObjectTag/state", "draft");
    return statement.put("Condition", JsonObject.of(operator, draft));
  }

  private String randomObjects() {
    return world.pick(world.bucketNames()) + "/" + world.pick(List.of("*", "team/*", "secret/*"));
  }

  /// Writes a draft and another object into each folder, and deals a pair of ACLs out to them.
  private void addObjects(Bucket bucket, Supplier<List<List<String>>> aclHeaders) throws Exception {
    if (random.nextBoolean()) {
      server.s3AsAdmin(
          "PUT",
          "/" + bucket.name() + "?versioning",
          "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>");
      world.putObject(server, "/%s/%s/final".formatted(bucket.name(), world.pick(FOLDERS)));
    }
    for (var folder : FOLDERS) {
      var acls = world.shuffle(aclHeaders.get()).iterator();
      for (var state : List.of("draft", "final")) {
        var headers = new ArrayList<>(acls.next());
        if (state.equals("draft") || random.nextBoolean()) {
          headers.addAll(List.of("x-amz-tagging", "state=" + state));
        }
        var path = "/%s/%s/%s".formatted(bucket.name(), folder, state);
        world.putObject(server, path, headers.toArray(String[]::new));
      }
    }
  }

  /// MinIO has no grants and ACLs, and applies a bucket policy only to anonymous requests.
  void populateMinio(RunningMinio minio) throws Exception {
    for (var name : List.of("b0", "b1")) {
      var bucket = world.addBucket(world.name(name));
      server.s3AsAdmin("PUT", "/" + bucket.name(), "");
      addObjects(bucket, () -> List.of(List.of(), List.of()));
    }
    var published = world.pick(world.buckets());
    var team = statement("Allow", published.name() + "/team/*", "GetObject");
    published.statements().add(forUser("*", team));
    AccessWorld.savePolicy(server, published);

    var script = new ArrayList<String>();
    for (var name : List.of("stranger", "ann", "bob", "leaver", "suspended", "former")) {
      var key = world.keyOf(world.name(name));
      var policy = world.name("policy-" + name);
      world.credentials().add(key);
      script.add("mc admin user add s %s %s".formatted(key.name(), key.secret()));
      if (!name.equals("stranger")) {
        world.users().add(key.user());
        world.policies().add(policy);
        script.add("echo '%s' > policy.json".formatted(randomPolicy()));
        script.add("mc admin policy create s %s policy.json".formatted(policy));
        script.add("mc admin policy attach s %s --user %s".formatted(policy, key.user()));
      }
    }
    var group = world.name("group");
    script.add("mc admin group add s %s %s".formatted(group, world.name("bob")));
    script.add(
        "mc admin policy attach s %s --group %s".formatted(world.pick(world.policies()), group));
    var service = new S3Key(world.name("service"), world.name("ann"), "service-secret");
    world.credentials().add(service);
    script.add(
        "mc admin user svcacct add s %s --access-key %s --secret-key %s"
            .formatted(service.user(), service.name(), service.secret()));
    script.add("mc admin user disable s " + world.name("former"));
    world.markUserRevoked(world.name("former"));
    minio.run(String.join("\n", script));
  }

  /// Returns a subset that is not empty.
  private <T> List<T> some(List<T> values) {
    return world.shuffle(values).subList(0, 1 + random.nextInt(values.size()));
  }
}
