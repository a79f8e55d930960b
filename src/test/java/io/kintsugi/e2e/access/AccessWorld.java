package io.kintsugi.e2e.access;

import io.kintsugi.e2e.access.AccessCredential.S3Key;
import io.kintsugi.e2e.access.AccessCredential.Token;
import io.kintsugi.e2e.support.RunningMinio;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;

/// The identities, buckets and data of one [AccessTrial]. All names start with its prefix, so that
/// many worlds can share a node. It has no model of authorization: [AccessMatrix] asks the server.
final class AccessWorld {
  /// A bucket with the statements and the options of Block Public Access that its owner has set.
  record Bucket(String name, List<JsonObject> statements, Set<String> blockOptions) {}

  static final List<String> BLOCK_OPTIONS =
      List.of("BlockPublicAcls", "IgnorePublicAcls", "BlockPublicPolicy", "RestrictPublicBuckets");

  private final String prefix;
  private final Random random;
  private final List<Bucket> buckets = new ArrayList<>();
  private final List<String> users = new ArrayList<>();
  private final List<String> groups = new ArrayList<>();
  private final List<String> policies = new ArrayList<>();
  private final List<AccessCredential> credentials = new ArrayList<>();
  private final Set<AccessCredential> revoked = new LinkedHashSet<>();
  private final Set<AccessCredential> newcomers = new HashSet<>();
  private final Map<String, String> contentByEtag = new HashMap<>();
  private String padding = "";

  AccessWorld(String prefix, Random random) {
    this.prefix = prefix;
    this.random = random;
    credentials.add(AccessCredential.ANONYMOUS);
  }

  String name(String suffix) {
    return prefix + "-" + suffix;
  }

  Random random() {
    return random;
  }

  <T> T pick(List<T> choices) {
    return choices.get(random.nextInt(choices.size()));
  }

  <T> List<T> shuffle(List<T> values) {
    var shuffled = new ArrayList<>(values);
    Collections.shuffle(shuffled, random);
    return shuffled;
  }

  List<Bucket> buckets() {
    return buckets;
  }

  List<String> bucketNames() {
    return buckets.stream().map(Bucket::name).toList();
  }

  /// The users that policies and ACLs may name.
  List<String> users() {
    return users;
  }

  List<String> groups() {
    return groups;
  }

  List<String> policies() {
    return policies;
  }

  List<AccessCredential> credentials() {
    return credentials;
  }

  List<S3Key> liveKeys() {
    return credentials.stream()
        .filter(credential -> credential instanceof S3Key && !revoked.contains(credential))
        .map(S3Key.class::cast)
        .toList();
  }

  Set<AccessCredential> revoked() {
    return revoked;
  }

  void markUserRevoked(String user) {
    credentials.stream().filter(credential -> credential.user().equals(user)).forEach(revoked::add);
  }

  /// The key of a user who has no grant, and whom no policy or ACL names.
  S3Key stranger() {
    return keyOf(name("stranger"));
  }

  /// Returns the first key of a user, whose id is the user's name, as in MinIO.
  S3Key keyOf(String user) {
    return new S3Key(user, user, RunningMinio.secretOf(user));
  }

  /// Allows a credential no more on the recorded data than the stranger has.
  void markNewcomer(AccessCredential credential) {
    newcomers.add(credential);
  }

  boolean isNewcomer(AccessCredential credential) {
    return newcomers.contains(credential);
  }

  String contentOf(String etag) {
    return contentByEtag.getOrDefault(etag, etag);
  }

  S3Key addUser(AccessServer server, String user, JsonObject grants) throws Exception {
    server.rest("POST", "users", JsonObject.of("name", user));
    return addKey(server, user, user, JsonObject.of("grants", grants));
  }

  S3Key addKey(AccessServer server, String id, String user, JsonObject options) throws Exception {
    var key = new S3Key(id, user, RunningMinio.secretOf(id));
    var request = JsonObject.of("user", user, "access_key", id, "secret_key", key.secret());
    server.rest("POST", "keys", request.mergeIn(options));
    credentials.add(key);
    return key;
  }

  Token addToken(AccessServer server, String user) throws Exception {
    var request = JsonObject.of("user", user, "grants", JsonObject.of(name("*"), "read"));
    var created = server.rest("POST", "tokens", request);
    var token = new Token(created.getString("id"), user, created.getString("token"));
    credentials.add(token);
    return token;
  }

  Bucket addBucket(String name) {
    var bucket = new Bucket(name, new ArrayList<>(), new TreeSet<>());
    buckets.add(bucket);
    return bucket;
  }

  /// Writes content that no other object has.
  void putObject(AccessServer server, String path, String... headers) throws Exception {
    var content = "write %d, to %s".formatted(contentByEtag.size(), path);
    contentByEtag.put(AccessServer.etagOf(content + padding), content);
    server.s3AsAdmin("PUT", path, content + padding, headers);
  }

  /// Makes later objects too large for a pack, so that their copies share data.
  void useLargeObjects() {
    padding = " ".repeat(131_072);
  }

  static void savePolicy(AccessServer server, Bucket bucket) throws Exception {
    server.s3AsAdmin("PUT", "/" + bucket.name() + "?policy", document(bucket.statements()));
  }

  static void saveBlock(AccessServer server, Bucket bucket) throws Exception {
    var options = new StringBuilder();
    bucket.blockOptions().forEach(option -> options.append("<%1$s>true</%1$s>".formatted(option)));
    server.s3AsAdmin(
        "PUT",
        "/" + bucket.name() + "?publicAccessBlock",
        "<PublicAccessBlockConfiguration>" + options + "</PublicAccessBlockConfiguration>");
  }

  static void deleteBucket(AccessServer server, String bucket) throws Exception {
    for (var version : server.listVersions(bucket)) {
      server.s3AsAdmin("DELETE", version.path() + "?versionId=" + version.id(), "");
    }
    server.s3AsAdmin("DELETE", "/" + bucket, "");
  }

  static String document(List<JsonObject> statements) {
    return JsonObject.of("Version", "2012-10-17", "Statement", new JsonArray(statements)).encode();
  }

  /// The resource is a bucket or `BUCKET/KEY`, and the actions lack their `s3:`.
  static JsonObject statement(String effect, String resource, String... actions) {
    var names = new JsonArray();
    List.of(actions).forEach(action -> names.add("s3:" + action));
    return JsonObject.of("Effect", effect, "Action", names, "Resource", "arn:aws:s3:::" + resource);
  }

  static JsonObject forUser(String user, JsonObject statement) {
    return statement.put("Principal", JsonObject.of("AWS", user));
  }
}
