package io.kintsugi.e2e.access;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.SharedNode;
import io.kintsugi.gateway.rest.RestTestClient;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.net.URI;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.awscore.AwsRequestOverrideConfiguration;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.model.Tag;

/// Runs one table of callers, policies and operations against the S3 port and the REST port.
///
/// Each row has a key of its own for each port. The callers have the grant that their name says,
/// and the policy of a row applies to all of them.
@ExtendWith(NodeLogs.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class GatewayParityIT {
  private static final String BUCKET = "parity";
  private static final String BASE = "/api/v1/buckets/" + BUCKET;
  private static final RequestBody BODY = RequestBody.fromString("content");
  private static final String SECRET = "{'StringEquals':{'s3:ExistingObjectTag/class':'secret'}}";

  /// The effect, the action and the condition of each policy's statement.
  private static final Map<String, List<String>> POLICIES =
      Map.ofEntries(
          Map.entry("none", List.of("Deny", "GetBucketWebsite", "{}")),
          Map.entry("deny read", List.of("Deny", "GetObject", "{}")),
          Map.entry("allow read", List.of("Allow", "GetObject", "{}")),
          Map.entry("deny secret", List.of("Deny", "GetObject", SECRET)),
          Map.entry("allow secret", List.of("Allow", "GetObject", SECRET)),
          Map.entry("hide tags", List.of("Deny", "GetObjectTagging", SECRET)),
          Map.entry(
              "write once", List.of("Deny", "PutObject", "{'Null':{'s3:if-none-match':true}}")),
          Map.entry(
              "tag once",
              List.of("Deny", "PutObjectTagging", "{'Null':{'s3:if-none-match':true}}")),
          Map.entry("need etag", List.of("Deny", "*Object", "{'Null':{'s3:if-match':true}}")),
          Map.entry(
              "no new secret", List.of("Deny", "PutObject", SECRET.replace("Existing", "Request"))),
          Map.entry(
              "need prefix",
              List.of("Deny", "ListBucket", "{'StringNotLikeIfExists':{'s3:prefix':'home/*'}}")));

  private record Caller(NodeS3Client s3, String token) {}

  private final Map<String, Caller> callers = new HashMap<>();
  private RestTestClient rest;
  private S3Client owner;
  private int keyCount;

  @BeforeAll
  void start() throws IOException {
    var node = SharedNode.get();
    rest = new RestTestClient(URI.create(node.httpUrl()).getPort());
    for (var level : List.of("owner", "write", "read", "none")) {
      var user = "parity-" + level;
      var grants = level.equals("none") ? JsonObject.of() : JsonObject.of(BUCKET, level);
      var request = JsonObject.of("user", user, "grants", grants).encode();
      rest.call("POST", "/api/v1/users", JsonObject.of("name", user).encode());
      var key = rest.call("POST", "/api/v1/keys", request).data();
      var credentials =
          AwsBasicCredentials.create(key.getString("access_key"), key.getString("secret_key"));
      callers.put(
          level,
          new Caller(
              new NodeS3Client(node.s3Url(), StaticCredentialsProvider.create(credentials)),
              rest.call("POST", "/api/v1/tokens", request).data().getString("token")));
    }
    owner = caller("owner").s3().client();
    owner.createBucket(r -> r.bucket(BUCKET));
    owner.putBucketVersioning(
        r -> r.bucket(BUCKET).versioningConfiguration(v -> v.status("Enabled")));
  }

  @AfterAll
  void stop() {
    callers.values().forEach(caller -> caller.s3().close());
    rest.close();
  }

  @ParameterizedTest(name = "{0}, {1}: {2} of {3} object, {4}")
  @CsvSource(
      delimiter = '|',
      textBlock =
          """
          read  | none          | get      | plain   |                 | 200
          read  | none          | get      | missing |                 | 404
          read  | none          | put      | plain   |                 | 403
          none  | none          | get      | plain   |                 | 403
          none  | none          | get      | shared  |                 | 200
          none  | none          | put      | shared  |                 | 403
          none  | none          | get      | public  |                 | 403
          none  | deny read     | get      | shared  |                 | 403
          none  | allow read    | get      | missing |                 | 403
          none  | allow secret  | get      | secret  |                 | 200
          none  | allow secret  | get      | plain   |                 | 403
          read  | deny secret   | get      | plain   |                 | 200
          read  | deny secret   | get      | secret  |                 | 403
          read  | deny secret   | get      | secret  | If-None-Match * | 403
          read  | deny secret   | get      | secret  | Range bytes=99- | 403
          write | deny secret   | put      | plain   | If-Match guess  | 412
          write | deny secret   | put      | secret  | If-Match guess  | 403
          write | deny secret   | complete | secret  | If-Match guess  | 403
          write | deny secret   | delete   | plain   | If-Match guess  | 412
          write | deny secret   | delete   | secret  | If-Match guess  | 403
          write | deny secret   | restore  | plain   |                 | 200
          write | deny secret   | restore  | secret  |                 | 403
          write | deny secret   | tag      | plain   |                 | 200
          write | deny secret   | tag      | secret  |                 | 403
          owner | deny secret   | tag      | secret  |                 | 200
          write | deny read     | tag      | secret  |                 | 200
          write | no new secret | restore  | secret  |                 | 403
          write | hide tags     | restore  | secret  |                 | 403
          write | write once    | put      | missing | If-None-Match * | 200
          write | write once    | put      | plain   | If-None-Match * | 412
          write | write once    | put      | plain   | If-None-Match 0 | 400
          write | write once    | put      | plain   |                 | 403
          write | write once    | complete | missing | If-None-Match * | 200
          write | write once    | complete | plain   | If-None-Match 0 | 400
          write | write once    | complete | plain   |                 | 403
          write | write once    | restore  | plain   | If-None-Match * | 412
          write | write once    | restore  | plain   | If-None-Match 0 | 400
          write | tag once      | tag      | plain   | If-None-Match * | 403
          write | need etag     | put      | plain   | If-Match *      | 403
          write | need etag     | delete   | plain   | If-Match *      | 403
          read  | need prefix   | list     | missing |                 | 403
          """)
  void bothPortsDecideAlike(
      String name,
      String policy,
      String operation,
      String object,
      @Nullable String header,
      int status) {
    var s3Key = "key-" + ++keyCount;
    var restKey = "key-" + ++keyCount;
    owner.deleteBucketPolicy(r -> r.bucket(BUCKET));
    var s3Version = create(s3Key, object);
    var restVersion = create(restKey, object);
    setPolicy(policy);
    var headers = header == null ? new String[0] : header.split(" ", -1);

    assertThat(callS3(caller(name), operation, s3Key, s3Version, headers))
        .as("S3")
        .isEqualTo(status);
    assertThat(callRest(caller(name), operation, restKey, restVersion, headers))
        .as("REST")
        .isEqualTo(status);

    if (status == 200 && List.of("put", "complete", "restore").contains(operation)) {
      owner.deleteBucketPolicy(r -> r.bucket(BUCKET));
      for (var key : List.of(s3Key, restKey)) {
        assertThat(owner.getObjectAcl(r -> r.bucket(BUCKET).key(key)).owner().id())
            .isEqualTo("parity-" + name);
        assertThat(owner.getObjectTagging(r -> r.bucket(BUCKET).key(key)).tagSet()).isEmpty();
      }
    }
  }

  @Test
  void shareLinkFollowsTheTagsOfItsObject() {
    setPolicy("deny secret");
    create("linked", "plain");
    var link =
        send(caller("read"), "POST", "/share?key=linked", "{\"expires_in\":\"1h\"}")
            .data()
            .getString("path");
    assertThat(rest.get(link).status()).isEqualTo(200);
    var tag = Tag.builder().key("class").value("secret").build();
    owner.putObjectTagging(r -> r.bucket(BUCKET).key("linked").tagging(t -> t.tagSet(tag)));
    assertThat(rest.call("GET", link, null, "Range", "bytes=99-").status()).isEqualTo(403);
  }

  @Test
  void administratorOwnsWhatItUploadsOverRest() {
    setPolicy("write once");
    assertThat(rest.call("PUT", BASE + "/content?key=by-admin", "x").status()).isEqualTo(200);
    assertThat(owner.getObjectAcl(r -> r.bucket(BUCKET).key("by-admin")).owner().id())
        .isEqualTo("admin");
  }

  private Caller caller(String name) {
    return Objects.requireNonNull(callers.get(name));
  }

  /// Returns the version id.
  private String create(String key, String kind) {
    if (kind.equals("missing")) {
      return "";
    }
    return owner
        .putObject(
            r ->
                r.bucket(BUCKET)
                    .key(key)
                    .tagging(kind.equals("secret") ? "class=secret" : null)
                    .grantRead(kind.equals("shared") ? "id=parity-none" : null)
                    .acl(kind.equals("public") ? "public-read" : null),
            BODY)
        .versionId();
  }

  private void setPolicy(String name) {
    var parts = Objects.requireNonNull(POLICIES.get(name));
    var policy =
        "{'Statement':{'Effect':'%s','Principal':'*','Action':'s3:%s','Resource':'arn:aws:s3:::parity*','Condition':%s}}"
            .formatted(parts.get(0), parts.get(1), parts.get(2));
    owner.putBucketPolicy(r -> r.bucket(BUCKET).policy(policy.replace('\'', '"')));
  }

  private static int callS3(
      Caller caller, String operation, String key, String version, String[] header) {
    var s3 = caller.s3().client();
    var builder = AwsRequestOverrideConfiguration.builder();
    var extra = (header.length == 0 ? builder : builder.putHeader(header[0], header[1])).build();
    try {
      switch (operation) {
        case "get" ->
            s3.getObjectAsBytes(r -> r.bucket(BUCKET).key(key).overrideConfiguration(extra));
        case "put" ->
            s3.putObject(r -> r.bucket(BUCKET).key(key).overrideConfiguration(extra), BODY);
        case "delete" ->
            s3.deleteObject(r -> r.bucket(BUCKET).key(key).overrideConfiguration(extra));
        case "list" -> s3.listObjectsV2(r -> r.bucket(BUCKET));
        case "tag" ->
            s3.putObjectTagging(r ->
                r.bucket(BUCKET)
                    .key(key)
                    .tagging(t -> t.tagSet(List.of()))
                    .overrideConfiguration(extra));
        case "restore" ->
            s3.copyObject(r ->
                r.sourceBucket(BUCKET)
                    .sourceKey(key)
                    .sourceVersionId(version)
                    .destinationBucket(BUCKET)
                    .destinationKey(key)
                    .overrideConfiguration(extra));
        case "complete" -> {
          var id = s3.createMultipartUpload(r -> r.bucket(BUCKET).key(key)).uploadId();
          var etag =
              s3.uploadPart(r -> r.bucket(BUCKET).key(key).uploadId(id).partNumber(1), BODY).eTag();
          var part = CompletedPart.builder().partNumber(1).eTag(etag).build();
          s3.completeMultipartUpload(r ->
              r.bucket(BUCKET)
                  .key(key)
                  .uploadId(id)
                  .multipartUpload(u -> u.parts(part))
                  .overrideConfiguration(extra));
        }
        default -> throw new IllegalArgumentException(operation);
      }
      return 200;
    } catch (S3Exception e) {
      return e.statusCode();
    }
  }

  private int callRest(
      Caller caller, String operation, String key, String version, String[] header) {
    var query = "?key=" + key;
    var response =
        switch (operation) {
          case "get" -> send(caller, "GET", "/content" + query, null, header);
          case "put" -> send(caller, "PUT", "/content" + query, "content", header);
          case "delete" -> send(caller, "DELETE", "/content" + query, null, header);
          case "list" -> send(caller, "GET", "/objects", null);
          case "tag" -> send(caller, "PUT", "/object/tags" + query, "{\"tags\":{}}", header);
          case "restore" ->
              send(
                  caller,
                  "POST",
                  "/object/restore" + query + "&version_id=" + version,
                  null,
                  header);
          case "complete" -> {
            var upload =
                "/uploads/" + send(caller, "POST", "/uploads" + query, "{}").data().getString("id");
            var etag =
                send(caller, "PUT", upload + "/parts/1" + query, "part").data().getString("etag");
            var body = JsonObject.of("etags", List.of(etag), "size", 4).encode();
            yield send(caller, "POST", upload + "/complete" + query, body, header);
          }
          default -> throw new IllegalArgumentException(operation);
        };
    return response.status();
  }

  private RestTestClient.Response send(
      Caller caller, String method, String path, @Nullable String body, String... header) {
    var headers =
        Stream.concat(Stream.of("Authorization", "Bearer " + caller.token()), Stream.of(header));
    return rest.call(method, BASE + path, body, headers.toArray(String[]::new));
  }
}
