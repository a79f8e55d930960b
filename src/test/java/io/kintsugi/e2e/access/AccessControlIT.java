package io.kintsugi.e2e.access;

import static io.kintsugi.contract.access.GrantLevel.OWNER;
import static io.kintsugi.contract.access.GrantLevel.READ;
import static io.kintsugi.contract.access.GrantLevel.WRITE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.sigv4.SigV4;
import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.contract.access.GrantLevel;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.gateway.rest.OpenApiValidator;
import io.kintsugi.gateway.rest.RestTestClient;
import io.kintsugi.gateway.rest.grpc.GrpcTestClient;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.kintsugi.metadata.access.MinioIamFixture;
import io.kintsugi.tool.cli.CliResult;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import io.vertx.grpc.common.GrpcStatus;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.BiFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.auth.credentials.AnonymousCredentialsProvider;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.Bucket;
import software.amazon.awssdk.services.s3.model.BucketAlreadyOwnedByYouException;
import software.amazon.awssdk.services.s3.model.CORSRule;
import software.amazon.awssdk.services.s3.model.LifecycleRule;
import software.amazon.awssdk.services.s3.model.ObjectAttributes;
import software.amazon.awssdk.services.s3.model.ObjectIdentifier;
import software.amazon.awssdk.services.s3.model.OwnershipControlsRule;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.model.ServerSideEncryptionRule;

/// Tests access control through REST, S3 and the CLI on a node started with `serve` (E7).
@ExtendWith(NodeLogs.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class AccessControlIT {
  private static final byte[] CONTENT = "content".getBytes(UTF_8);
  private static final String LOOPBACK = "127.0.0.1";
  private static final String FORWARDED_FOR = "X-Forwarded-For";
  private static final List<String> PERMISSIONS =
      List.of("monitoring:read", "monitoring:write", "metrics:write");

  /// Everything else needs a token. Extending this list is a security decision.
  private static final Set<String> OPEN_OPERATIONS =
      Set.of(
          "GET /livez",
          "GET /readyz",
          "GET /health",
          "GET /api/v1/health",
          "GET /openapi.json",
          "GET /docs",
          "GET /docs/{file}",
          // Signing out must work after the token was revoked, and ends only the caller's session.
          "DELETE /api/v1/session",
          "GET /api/v1/login");

  /// These check a password, the identity provider's response or a share link instead; see
  /// [LoginIT] and `ObjectBrowserIT`.
  private static final Set<String> LOGIN_OPERATIONS =
      Set.of(
          "POST /api/v1/login/ldap/key",
          "POST /api/v1/login/password",
          "PUT /api/v1/login/password",
          "GET /api/v1/shared",
          "POST /api/v1/login/oidc",
          "POST /api/v1/login/oidc/callback");

  /// The operations other than GET that change nothing, and so may have a read permission.
  private static final Set<String> READ_ONLY_POSTS =
      Set.of(
          "POST /compute",
          "POST /api/v1/session",
          "POST /api/v1/buckets/{name}/share",
          "POST /api/v1/trees/{name}/share",
          "POST /api/v1/monitoring/rules/dry-run",
          "POST /api/v1/pool/plan");

  private record S3Call(String operation, GrantLevel level, BiConsumer<S3Client, String> call) {}

  private record Key(String accessKey, String secretKey) {
    StaticCredentialsProvider provider() {
      return StaticCredentialsProvider.create(AwsBasicCredentials.create(accessKey, secretKey));
    }
  }

  private final List<String> secrets = new ArrayList<>();
  private final List<String> errorBodies = new ArrayList<>();
  private RunningNode node;
  private RestTestClient rest;
  private OpenApiValidator openApi;
  private String adminToken;
  private Key adminKey;
  private String forwardedFor = LOOPBACK;

  @BeforeAll
  void start(@TempDir Path temp) throws Exception {
    var declared =
        """
        buckets = [{name = "mine"}]
        users = [{name = "declared", policies = ["readonly"], keys = [{secret_key = "from-toml"}]}]
        """;
    node =
        RunningNode.start(
            temp.resolve("data"),
            "serve",
            "--listen=127.0.0.1",
            "--tls=off",
            "--origins=3",
            "--config=" + Files.writeString(temp.resolve("kintsugi.toml"), declared),
            "--trusted-proxies=127.0.0.1");
    rest = new RestTestClient(URI.create(node.httpUrl()).getPort());
    openApi = new OpenApiValidator(rest.get("/openapi.json").json());
    adminToken = printed("KINTSUGI_TOKEN");
    adminKey = new Key(printed("AWS_ACCESS_KEY_ID"), printed("AWS_SECRET_ACCESS_KEY"));
    secrets.addAll(List.of(adminToken, adminKey.secretKey(), "from-toml"));

    var levels = JsonObject.of("root", "trace");
    admin("PUT", "/admin/logging", JsonObject.of("levels", levels));
    var files = temp.resolve("files");
    Files.createDirectories(files.resolve("photos"));
    admin(
        "POST",
        "/api/v1/origins",
        JsonObject.of(
            "id", "nas", "origin_type", "local", "role", "files", "path", files.toString()));
    var sources = JsonArray.of(JsonObject.of("origin", "nas", "path", "photos"));
    admin("PUT", "/api/v1/trees/photos", JsonObject.of("sources", sources, "writes", true));
    try (var store = s3(adminKey)) {
      store.createBucket("private");
      assertThat(bucketNames(store)).containsExactly("mine", "photos", "private");
      for (var bucket : bucketNames(store)) {
        store.put(bucket, "file", CONTENT);
      }
    }
  }

  @AfterAll
  void stop() {
    rest.close();
    node.close();
  }

  @Test
  @Tag("smoke")
  void everyRouteRejectsMissingExpiredRevokedAndInsufficientTokens() {
    var expired = createToken(JsonObject.of("expires_in", "1s"));
    var revoked = createToken(new JsonObject());
    assertThat(status("GET", "/api/v1/users", revoked.getString("token"))).isEqualTo(200);
    admin("DELETE", "/api/v1/tokens/" + revoked.getString("id"), null);
    await().until(() -> status("GET", "/api/v1/users", expired.getString("token")) == 401);
    var invalid =
        Arrays.asList(null, "guessed", expired.getString("token"), revoked.getString("token"));

    int operationCount = 0;
    var lacking = new HashMap<String, String>();
    var ownersOfAnother = new HashMap<String, String>();
    for (var operation : openApi.operations()) {
      var method = operation.substring(0, operation.indexOf(' '));
      var template = operation.substring(operation.indexOf(' ') + 1);
      var path = template.replace("{file}", "swagger-ui.css").replaceAll("\\{\\w+}", "photos");
      if (OPEN_OPERATIONS.contains(operation)) {
        // This node runs without analytics.
        int expected = operation.equals("GET /health") ? 503 : 200;
        assertThat(status(method, path, null)).as(operation).isEqualTo(expected);
        continue;
      }
      if (LOGIN_OPERATIONS.contains(operation)) {
        assertThat(status(method, path, null)).as(operation).isIn(400, 404);
        continue;
      }
      // One client would be throttled after all these failures.
      forwardedFor = "10.1.0." + operationCount++ / 10;
      for (var token : invalid) {
        assertThat(status(method, path, token)).as(operation).isEqualTo(401);
      }
      forwardedFor = LOOPBACK;
      var required = openApi.operation(method, template).getString("x-permission");
      if (required.equals("authenticated")) {
        assertThat(template).matches("/api/v1/(session.*|bucket-exposure|s3-endpoint)");
        continue;
      }
      boolean ownerMay = openApi.operation(method, template).containsKey("x-bucket-action");
      var token =
          ownerMay
              ? ownersOfAnother.computeIfAbsent(required, this::createOwnerOfAnotherBucket)
              : lacking.computeIfAbsent(required, this::createTokenWithEverythingExcept);
      assertThat(status(method, path, token)).as(operation).isEqualTo(403);
      if (method.equals("GET")) {
        assertThat(status("HEAD", path, null)).as(operation).isEqualTo(401);
      } else if (!READ_ONLY_POSTS.contains(operation)) {
        assertThat(required).as(operation).isNotIn("monitoring:read", "data:read");
      }
    }
    assertThat(lacking).containsKeys("admin", "monitoring:read", "data:read", "data:write");
    for (var path :
        List.of(
            "//api/v1/users",
            "/eventbus/../api/v1/users",
            "/docs/../api/v1/users",
            "/api/v1/%75sers/")) {
      assertThat(status("GET", path, null)).as(path).isIn(401, 404);
    }
  }

  private String createOwnerOfAnotherBucket(String lacking) {
    var permissions = PERMISSIONS.stream().filter(name -> !name.equals(lacking)).toList();
    var grants = JsonObject.of("mine", "owner");
    return createToken(JsonObject.of("permissions", permissions, "grants", grants))
        .getString("token");
  }

  private String createTokenWithEverythingExcept(String required) {
    var permissions = PERMISSIONS.stream().filter(name -> !name.equals(required)).toList();
    var grants =
        switch (required) {
          case "data:read" -> JsonObject.of("mine", "owner");
          case "data:write" -> JsonObject.of("*", "read");
          default -> JsonObject.of("*", "owner");
        };
    return createToken(JsonObject.of("permissions", permissions, "grants", grants))
        .getString("token");
  }

  @Test
  void healthShowsComponentsOnlyToMonitoringTokens() {
    var reader = createToken(JsonObject.of("permissions", List.of("monitoring:read")));
    var writer = createToken(JsonObject.of("permissions", List.of("metrics:write")));
    for (var token : Arrays.asList(null, "guessed", writer.getString("token"))) {
      assertThat(call("GET", "/api/v1/health", null, token).json().fieldNames())
          .containsExactlyInAnyOrder("status", "timestamp");
    }
    assertThat(call("GET", "/api/v1/health", null, reader.getString("token")).json().fieldNames())
        .contains("components");
  }

  @Test
  void grantsOfATokenOpenTreeFilesAndBlocksAndNothingElse() {
    var content = "x".repeat(300_000);
    var file = "/api/v1/trees/photos/content?key=by-rest";
    var writer = createToken(JsonObject.of("grants", JsonObject.of("photos", "write")));
    var token = writer.getString("token");
    assertThat(call("PUT", file, content, token).status()).isBetween(200, 201);
    assertThat(call("GET", file, null, token).response().body()).isEqualTo(content);
    var share = "/api/v1/trees/photos/share?key=by-rest";
    var link = call("POST", share, "{\"expires_in\":\"1h\"}", token).data().getString("path");
    secrets.add(link.substring(link.indexOf('=') + 1));
    assertThat(status("GET", link, null)).isEqualTo(200);
    assertThat(status("GET", "/api/v1/blocks", token)).isEqualTo(403);
    assertThat(status("GET", "/api/v1/trees", token)).isEqualTo(403);
    assertThat(status("GET", "/api/v1/buckets/private/content?key=file", token)).isEqualTo(403);

    admin(
        "PUT",
        "/api/v1/tokens/" + writer.getString("id") + "/grants",
        JsonObject.of("grants", JsonObject.of(".blocks", "WRITE")));
    assertThat(call("POST", "/api/v1/blocks", content, token).status()).isBetween(200, 201);
    assertThat(status("GET", file, token)).isEqualTo(403);
    assertThat(call("PUT", "/api/v1/buckets/.blocks/content?key=a", content, token).status())
        .isEqualTo(403);
    assertThat(status("GET", "/api/v1/buckets/.trees/objects", adminToken)).isEqualTo(403);
  }

  @Test
  void everyS3OperationNeedsItsGrantLevel() {
    var calls = s3Calls("0".repeat(32));
    assertThat(calls.stream().map(S3Call::operation).distinct())
        .containsExactlyInAnyOrderElementsOf(
            Stream.of(S3Operation.class.getDeclaredClasses())
                .filter(type -> type.isRecord() && S3Operation.class.isAssignableFrom(type))
                .map(Class::getSimpleName)
                // The SDK has no streams of events; BucketNotificationsIT covers them.
                .filter(name -> !name.equals("ListBuckets") && !name.startsWith("Listen"))
                .toList());
    for (var level : GrantLevel.values()) {
      try (var store = s3(createKey("mine=" + level.label(), "photos=" + level.label()))) {
        assertThat(bucketNames(store)).containsExactly("mine", "photos");
        for (var call : calls) {
          for (var bucket : List.of("mine", "photos", "private", "missing")) {
            boolean granted = bucket.equals("mine") || bucket.equals("photos");
            // Trees support neither tagging nor the operations of an owner.
            boolean refusedByTree =
                bucket.equals("photos")
                    && (call.level() == OWNER || call.operation().endsWith("Tagging"));
            if (!refusedByTree) {
              assertThat(isDenied(() -> call.call().accept(store.client(), bucket)))
                  .as("%s in %s with %s", call.operation(), bucket, level)
                  .isEqualTo(!granted || !level.includes(call.level()));
            }
          }
        }
      }
    }
  }

  /// [#everyS3OperationNeedsItsGrantLevel] checks that the calls cover all operations.
  @Test
  void everyS3OperationIsAuditedUnlessItReadsOrOnlyConcernsData() {
    var unaudited =
        "(Get|Head|List).*|(Put|Copy|Delete)Object(s|Tagging)?|(Create|Complete|Abort)Upload"
            + "|UploadPart(Copy)?";
    var calls = s3Calls("0".repeat(32));
    var changes = calls.stream().map(S3Call::operation).filter(name -> !name.matches(unaudited));
    var expected = changes.map(name -> name.toLowerCase(Locale.ROOT)).toList();
    for (var grant : List.of("audited=owner", "mine=read")) {
      var key = createKey(grant);
      try (var store = s3(key)) {
        var _ = isDenied(() -> store.createBucket("audited"));
        for (var call : calls) {
          var _ = isDenied(() -> call.call().accept(store.client(), "audited"));
        }
      }
      await()
          .untilAsserted(() ->
              assertThat(auditEntries(key.accessKey()))
                  .filteredOn(entry -> entry.getString("credential").equals(key.accessKey()))
                  .allMatch(entry -> entry.getString("target").startsWith("/audited"))
                  .extracting(entry -> entry.getString("action").toLowerCase(Locale.ROOT))
                  .hasSameElementsAs(expected));
    }
    assertThat(cli("system", "audit")).doesNotContain("INTERNAL_ERROR");
    assertThat(auditEntries("declareUser")).isNotEmpty();
    await()
        .untilAsserted(
            () -> assertThat(cli("keys", "list")).containsPattern("audited=owner +- +active +20"));
  }

  private List<JsonObject> auditEntries(String search) {
    return admin("GET", "/api/v1/audit?search=" + search, null).getJsonArray("entries").stream()
        .map(JsonObject.class::cast)
        .toList();
  }

  @Test
  void secondUserCanReachNothingOfTheFirstByAnyOperation() {
    cli("users", "add", "mallory");
    var key = parseKey(cli("keys", "add", "--user=mallory", "--grant=mallorys=owner"));
    var unsigned = AnonymousCredentialsProvider.create().resolveCredentials();
    try (var first = s3(adminKey);
        var second = s3(key);
        var anonymous =
            new NodeS3Client(node.s3Url(), StaticCredentialsProvider.create(unsigned))) {
      first.createBucket("victim");
      first
          .client()
          .putBucketVersioning(
              r -> r.bucket("victim").versioningConfiguration(v -> v.status("Enabled")));
      first.put("victim", "file", CONTENT);
      var version = first.client().headObject(r -> r.bucket("victim").key("file")).versionId();
      // The widest policy on her own bucket must not reach any other.
      second.createBucket("mallorys");
      second.client().putBucketPolicy(r -> r.bucket("mallorys").policy(allowEveryone("*", "*")));
      assertThat(bucketNames(second)).containsExactly("mallorys");

      for (var bucket : List.of("victim", "photos")) {
        var upload =
            first.client().createMultipartUpload(r -> r.bucket(bucket).key("k")).uploadId();
        for (var intruder : List.of(second.client(), anonymous.client())) {
          for (var call : s3Calls(upload)) {
            assertThat(isDenied(() -> call.call().accept(intruder, bucket)))
                .as("%s in %s", call.operation(), bucket)
                .isTrue();
          }
          assertCannotUseForeignIds(intruder, bucket, upload, version);
        }
        assertThat(
                first.client().listParts(r -> r.bucket(bucket).key("k").uploadId(upload)).parts())
            .isEmpty();
        assertThat(first.get(bucket, "file")).isEqualTo(CONTENT);
      }
    }
  }

  private void assertCannotUseForeignIds(
      S3Client s3, String victim, String upload, String version) {
    var own = "mallorys";
    var ownUpload = s3.createMultipartUpload(r -> r.bucket(own).key("k")).uploadId();
    List<Runnable> denied =
        List.of(
            () -> copy(s3, victim, own),
            () -> copyPart(s3, victim, own, ownUpload),
            () ->
                s3.copyObject(r ->
                    r.sourceBucket(victim)
                        .sourceKey("file")
                        .sourceVersionId(version)
                        .destinationBucket(own)
                        .destinationKey("new")),
            () -> s3.getObjectAsBytes(r -> r.bucket(victim).key("file").versionId(version)),
            () ->
                s3.putObjectAcl(
                    r -> r.bucket(victim).key("file").versionId(version).acl("public-read")),
            () -> s3.deleteObject(r -> r.bucket(victim).key("file").versionId(version)));
    assertThat(denied).allMatch(this::isDenied);
    List<Runnable> notFound =
        List.of(
            () -> s3.getObjectAsBytes(r -> r.bucket(own).key("file").versionId(version)),
            () ->
                s3.putObjectAcl(
                    r -> r.bucket(own).key("file").versionId(version).acl("public-read")),
            () -> s3.listParts(r -> r.bucket(own).key("k").uploadId(upload)),
            () ->
                s3.uploadPart(
                    r -> r.bucket(own).key("k").uploadId(upload).partNumber(1),
                    RequestBody.fromBytes(CONTENT)),
            () -> s3.abortMultipartUpload(r -> r.bucket(own).key("k").uploadId(upload)));
    assertThat(notFound)
        .allSatisfy(call ->
            assertThatThrownBy(call::run)
                .isInstanceOfSatisfying(
                    S3Exception.class, e -> assertThat(e.statusCode()).isEqualTo(404)));
    // Deleting a version that does not exist succeeds, and must leave the victim's version alone.
    s3.deleteObject(r -> r.bucket(own).key("file").versionId(version));
  }

  private static String allowEveryone(String action, String resource) {
    var statement =
        JsonObject.of("Effect", "Allow", "Principal", "*", "Action", action, "Resource", resource);
    return JsonObject.of("Version", "2012-10-17", "Statement", statement).encode();
  }

  private static List<S3Call> s3Calls(String upload) {
    var body = RequestBody.fromBytes(CONTENT);
    var object = ObjectIdentifier.builder().key("new").build();
    return List.of(
        new S3Call("HeadBucket", READ, (s3, b) -> s3.headBucket(r -> r.bucket(b))),
        new S3Call("GetBucketLocation", READ, (s3, b) -> s3.getBucketLocation(r -> r.bucket(b))),
        new S3Call(
            "GetBucketVersioning", READ, (s3, b) -> s3.getBucketVersioning(r -> r.bucket(b))),
        new S3Call("GetBucketSetting", READ, (s3, b) -> s3.getBucketLogging(r -> r.bucket(b))),
        new S3Call("GetBucketAcl", READ, (s3, b) -> s3.getBucketAcl(r -> r.bucket(b))),
        new S3Call(
            "PutBucketAcl", OWNER, (s3, b) -> s3.putBucketAcl(r -> r.bucket(b).acl("private"))),
        new S3Call("GetObjectAcl", READ, (s3, b) -> s3.getObjectAcl(r -> r.bucket(b).key("file"))),
        new S3Call(
            "PutObjectAcl",
            WRITE,
            (s3, b) -> s3.putObjectAcl(r -> r.bucket(b).key("file").acl("private"))),
        new S3Call("GetBucketPolicy", OWNER, (s3, b) -> s3.getBucketPolicy(r -> r.bucket(b))),
        new S3Call(
            "PutBucketPolicy", OWNER, (s3, b) -> s3.putBucketPolicy(r -> r.bucket(b).policy("{}"))),
        new S3Call("DeleteBucketPolicy", OWNER, (s3, b) -> s3.deleteBucketPolicy(r -> r.bucket(b))),
        new S3Call(
            "GetBucketPolicyStatus", READ, (s3, b) -> s3.getBucketPolicyStatus(r -> r.bucket(b))),
        new S3Call(
            "GetPublicAccessBlock", READ, (s3, b) -> s3.getPublicAccessBlock(r -> r.bucket(b))),
        new S3Call(
            "PutPublicAccessBlock",
            OWNER,
            (s3, b) ->
                s3.putPublicAccessBlock(r ->
                    r.bucket(b).publicAccessBlockConfiguration(c -> c.blockPublicAcls(false)))),
        new S3Call(
            "DeletePublicAccessBlock",
            OWNER,
            (s3, b) -> s3.deletePublicAccessBlock(r -> r.bucket(b))),
        new S3Call(
            "GetOwnershipControls",
            READ,
            (s3, b) -> s3.getBucketOwnershipControls(r -> r.bucket(b))),
        new S3Call(
            "PutOwnershipControls",
            OWNER,
            (s3, b) ->
                s3.putBucketOwnershipControls(r ->
                    r.bucket(b)
                        .ownershipControls(c ->
                            c.rules(
                                OwnershipControlsRule.builder()
                                    .objectOwnership("ObjectWriter")
                                    .build())))),
        new S3Call(
            "DeleteOwnershipControls",
            OWNER,
            (s3, b) -> s3.deleteBucketOwnershipControls(r -> r.bucket(b))),
        new S3Call("ListObjectsV1", READ, (s3, b) -> s3.listObjects(r -> r.bucket(b))),
        new S3Call("ListObjectsV2", READ, (s3, b) -> s3.listObjectsV2(r -> r.bucket(b))),
        new S3Call("ListObjectVersions", READ, (s3, b) -> s3.listObjectVersions(r -> r.bucket(b))),
        new S3Call("ListUploads", READ, (s3, b) -> s3.listMultipartUploads(r -> r.bucket(b))),
        new S3Call(
            "ListParts", READ, (s3, b) -> s3.listParts(r -> r.bucket(b).key("k").uploadId(upload))),
        new S3Call("GetObject", READ, (s3, b) -> s3.getObjectAsBytes(r -> r.bucket(b).key("file"))),
        new S3Call("GetObject", READ, (s3, b) -> s3.headObject(r -> r.bucket(b).key("file"))),
        new S3Call(
            "GetObjectAttributes",
            READ,
            (s3, b) ->
                s3.getObjectAttributes(
                    r -> r.bucket(b).key("file").objectAttributes(ObjectAttributes.E_TAG))),
        new S3Call("PutObject", WRITE, (s3, b) -> s3.putObject(r -> r.bucket(b).key("new"), body)),
        new S3Call("CopyObject", WRITE, (s3, b) -> copy(s3, "mine", b)),
        new S3Call("DeleteObject", WRITE, (s3, b) -> s3.deleteObject(r -> r.bucket(b).key("new"))),
        new S3Call(
            "DeleteObjects",
            WRITE,
            (s3, b) -> s3.deleteObjects(r -> r.bucket(b).delete(d -> d.objects(object)))),
        new S3Call("GetBucketTagging", READ, (s3, b) -> s3.getBucketTagging(r -> r.bucket(b))),
        new S3Call(
            "PutBucketTagging",
            OWNER,
            (s3, b) -> s3.putBucketTagging(r -> r.bucket(b).tagging(t -> t.tagSet(List.of())))),
        new S3Call(
            "DeleteBucketTagging", OWNER, (s3, b) -> s3.deleteBucketTagging(r -> r.bucket(b))),
        new S3Call(
            "GetObjectTagging", READ, (s3, b) -> s3.getObjectTagging(r -> r.bucket(b).key("file"))),
        new S3Call(
            "PutObjectTagging",
            WRITE,
            (s3, b) ->
                s3.putObjectTagging(
                    r -> r.bucket(b).key("file").tagging(t -> t.tagSet(List.of())))),
        new S3Call(
            "GetObjectLockConfiguration",
            READ,
            (s3, b) -> s3.getObjectLockConfiguration(r -> r.bucket(b))),
        new S3Call(
            "PutObjectLockConfiguration",
            OWNER,
            (s3, b) ->
                s3.putObjectLockConfiguration(
                    r -> r.bucket(b).objectLockConfiguration(c -> c.objectLockEnabled("Enabled")))),
        new S3Call(
            "GetObjectRetention",
            READ,
            (s3, b) -> s3.getObjectRetention(r -> r.bucket(b).key("file"))),
        new S3Call(
            "PutObjectRetention",
            WRITE,
            (s3, b) ->
                s3.putObjectRetention(
                    r -> r.bucket(b).key("file").retention(t -> t.mode("GOVERNANCE")))),
        new S3Call(
            "GetObjectLegalHold",
            READ,
            (s3, b) -> s3.getObjectLegalHold(r -> r.bucket(b).key("file"))),
        new S3Call(
            "PutObjectLegalHold",
            WRITE,
            (s3, b) ->
                s3.putObjectLegalHold(
                    r -> r.bucket(b).key("file").legalHold(h -> h.status("OFF")))),
        new S3Call(
            "DeleteObjectTagging",
            WRITE,
            (s3, b) -> s3.deleteObjectTagging(r -> r.bucket(b).key("file"))),
        new S3Call(
            "CreateUpload", WRITE, (s3, b) -> s3.createMultipartUpload(r -> r.bucket(b).key("k"))),
        new S3Call(
            "UploadPart",
            WRITE,
            (s3, b) ->
                s3.uploadPart(r -> r.bucket(b).key("k").uploadId(upload).partNumber(1), body)),
        new S3Call("UploadPartCopy", WRITE, (s3, b) -> copyPart(s3, "mine", b, upload)),
        new S3Call(
            "CompleteUpload",
            WRITE,
            (s3, b) -> s3.completeMultipartUpload(r -> r.bucket(b).key("k").uploadId(upload))),
        new S3Call(
            "AbortUpload",
            WRITE,
            (s3, b) -> s3.abortMultipartUpload(r -> r.bucket(b).key("k").uploadId(upload))),
        new S3Call("CreateBucket", WRITE, (s3, b) -> s3.createBucket(r -> r.bucket(b))),
        new S3Call("GetBucketCors", READ, (s3, b) -> s3.getBucketCors(r -> r.bucket(b))),
        new S3Call(
            "PutBucketCors",
            OWNER,
            (s3, b) ->
                s3.putBucketCors(r ->
                    r.bucket(b)
                        .corsConfiguration(c ->
                            c.corsRules(
                                CORSRule.builder()
                                    .allowedOrigins("*")
                                    .allowedMethods("GET")
                                    .build())))),
        new S3Call("DeleteBucketCors", OWNER, (s3, b) -> s3.deleteBucketCors(r -> r.bucket(b))),
        new S3Call(
            "GetBucketNotification",
            READ,
            (s3, b) -> s3.getBucketNotificationConfiguration(r -> r.bucket(b))),
        new S3Call(
            "PutBucketNotification",
            OWNER,
            (s3, b) ->
                s3.putBucketNotificationConfiguration(
                    r -> r.bucket(b).notificationConfiguration(_ -> {}))),
        new S3Call("DeleteBucket", OWNER, (s3, b) -> s3.deleteBucket(r -> r.bucket(b))),
        new S3Call(
            "GetBucketEncryption", READ, (s3, b) -> s3.getBucketEncryption(r -> r.bucket(b))),
        new S3Call(
            "PutBucketEncryption",
            OWNER,
            (s3, b) ->
                s3.putBucketEncryption(r ->
                    r.bucket(b)
                        .serverSideEncryptionConfiguration(c ->
                            c.rules(
                                ServerSideEncryptionRule.builder()
                                    .applyServerSideEncryptionByDefault(
                                        d -> d.sseAlgorithm("AES256"))
                                    .build())))),
        new S3Call(
            "DeleteBucketEncryption",
            OWNER,
            (s3, b) -> s3.deleteBucketEncryption(r -> r.bucket(b))),
        new S3Call(
            "GetBucketLifecycle",
            READ,
            (s3, b) -> s3.getBucketLifecycleConfiguration(r -> r.bucket(b))),
        new S3Call(
            "DeleteBucketLifecycle", OWNER, (s3, b) -> s3.deleteBucketLifecycle(r -> r.bucket(b))),
        new S3Call(
            "PutBucketLifecycle",
            OWNER,
            (s3, b) ->
                s3.putBucketLifecycleConfiguration(r ->
                    r.bucket(b)
                        .lifecycleConfiguration(c ->
                            c.rules(
                                LifecycleRule.builder()
                                    .status("Disabled")
                                    .filter(f -> f.prefix("x"))
                                    .expiration(x -> x.days(1))
                                    .build())))),
        new S3Call(
            "PutBucketVersioning",
            OWNER,
            (s3, b) ->
                s3.putBucketVersioning(
                    r -> r.bucket(b).versioningConfiguration(v -> v.status("Suspended")))));
  }

  @Test
  @Tag("smoke")
  void policiesOfUsersAndGroupsHoldOverS3AndRest(@TempDir Path temp) throws Exception {
    cli("users", "add", "gina");
    var secretFile = Files.writeString(temp.resolve("secret"), "eight+/8\n");
    var key =
        parseKey(
            cli(
                "keys",
                "add",
                "--user=gina",
                "--access-key=g_1",
                "--secret-key-file=" + secretFile));
    assertThat(key).isEqualTo(new Key("g_1", "eight+/8"));
    var token = createToken(JsonObject.of("user", "gina")).getString("token");
    var deny = accessPolicy("Deny", "s3:*", "arn:aws:s3:::private*", "arn:aws:s3:::photos/file");
    cli("users", "policies", "set", "fence", Files.writeString(temp.resolve("p"), deny).toString());
    try (var store = s3(key)) {
      var s3 = store.client();
      assertThat(bucketNames(store)).isEmpty();
      cli("users", "groups", "add", "Staff", "--member=gina", "--policy=readwrite");
      await().until(() -> bucketNames(store).containsAll(List.of("mine", "photos", "private")));
      store.createBucket("ginas");
      copy(s3, "private", "ginas");
      assertThat(status("GET", "/api/v1/buckets/private/content?key=file", token)).isEqualTo(200);
      assertThat(status("GET", "/api/v1/blocks", token)).isEqualTo(403);
      assertThat(status("GET", "/api/v1/users", token)).isEqualTo(403);

      cli("users", "policies", "attach", "fence", "--user=gina");
      await().until(() -> !bucketNames(store).contains("private"));
      assertThat(isDenied(() -> copy(s3, "private", "ginas"))).isTrue();
      assertThat(isDenied(() -> s3.createBucket(r -> r.bucket("private-2")))).isTrue();
      assertThat(isDenied(() -> s3.headObject(r -> r.bucket("photos").key("FILE")))).isTrue();
      await().until(() -> status("GET", "/api/v1/buckets/private/content?key=file", token) == 403);
      assertThat(status("GET", "/api/v1/buckets/private/objects", token)).isEqualTo(403);
      assertThat(status("GET", "/api/v1/trees/photos/content?key=file", token)).isEqualTo(403);
      assertThat(status("GET", "/api/v1/trees/photos/files", token)).isEqualTo(200);
      var entry = ObjectIdentifier.builder().key("new").build();
      assertThat(s3.deleteObjects(r -> r.bucket("ginas").delete(d -> d.objects(entry))).deleted())
          .hasSize(1);
      s3.deleteBucket(r -> r.bucket("ginas"));

      assertThat(status("DELETE", "/api/v1/access-policies/fence", adminToken)).isEqualTo(409);
      assertThat(admin("GET", "/api/v1/access-policies/fence", null).getString("document"))
          .isEqualTo(deny);
      admin("GET", "/api/v1/access-policies", null);
      admin("GET", "/api/v1/groups", null);
      admin("PATCH", "/api/v1/groups/Staff", JsonObject.of("remove_members", List.of("gina")));
      await().until(() -> bucketNames(store).isEmpty());
      await().until(() -> status("GET", "/api/v1/trees/photos/files", token) == 403);

      cli("users", "disable", "gina");
      await().until(() -> isDenied(s3::listBuckets));
      await().until(() -> status("GET", "/api/v1/trees/photos/files", token) == 401);
    }
    assertThat(cli("system", "audit", "--kind=changes")).contains("policies=[\"fence\"]");
  }

  @Test
  void policyOfACredentialOnlyNarrowsItsRights() {
    var policy = accessPolicy("Allow", "s3:*", "arn:aws:s3:::mine*", "arn:aws:s3:::private/*");
    var body =
        JsonObject.of("policy", policy, "grants", JsonObject.of("mine", "read", "photos", "read"));
    var created = admin("POST", "/api/v1/keys", body);
    var key = new Key(created.getString("access_key"), created.getString("secret_key"));
    var token = createToken(body).getString("token");
    try (var store = s3(key)) {
      assertThat(bucketNames(store)).containsExactly("mine");
      assertThat(presignedGet(key, "mine").status()).isEqualTo(200);
      assertThat(presignedGet(key, "photos").status()).isEqualTo(403);
      assertThat(presignedGet(key, "private").status()).isEqualTo(403);
      admin("PATCH", "/api/v1/keys/" + key.accessKey(), JsonObject.of("disabled", true));
      await().until(() -> presignedGet(key, "mine").status() == 403);
    }
    assertThat(status("GET", "/api/v1/buckets/mine/content?key=file", token)).isEqualTo(200);
    assertThat(status("GET", "/api/v1/trees/photos/content?key=file", token)).isEqualTo(403);
    assertThat(status("GET", "/api/v1/users", token)).isEqualTo(403);
  }

  @Test
  void denyHoldsForSettingsOfANewBucketAndForLifecycleRules() {
    var statements =
        List.of(
            JsonObject.of("Effect", "Allow", "Action", "s3:*", "Resource", "*"),
            JsonObject.of(
                "Effect",
                "Deny",
                "Action",
                List.of("s3:PutBucketAcl", "s3:DeleteObject"),
                "Resource",
                "*"));
    var policy = JsonObject.of("Statement", statements).encode();
    var created =
        admin(
            "POST",
            "/api/v1/keys",
            JsonObject.of("policy", policy, "grants", JsonObject.of("*", "owner")));
    try (var store =
        s3(new Key(created.getString("access_key"), created.getString("secret_key")))) {
      var s3 = store.client();
      assertThat(isDenied(() -> s3.createBucket(r -> r.bucket("open").acl("public-read"))))
          .isTrue();
      var rule =
          LifecycleRule.builder()
              .status("Enabled")
              .filter(f -> f.prefix(""))
              .expiration(e -> e.days(1))
              .build();
      assertThat(
              isDenied(() ->
                  s3.putBucketLifecycleConfiguration(
                      r -> r.bucket("mine").lifecycleConfiguration(c -> c.rules(rule)))))
          .isTrue();
    }
  }

  @Test
  void keysThatAreImportedFromMinioWork(@TempDir Path temp) throws Exception {
    var files = MinioIamFixture.files();
    // Other tests of this node use some of the names.
    files.replaceAll((_, text) ->
        text.replace("Staff", "minio-staff")
            .replace("\"alice", "\"m-alice")
            .replace("\"bob", "\"m-bob"));
    var archive = Files.write(temp.resolve("iam.zip"), MinioIamFixture.zip(files)).toString();
    secrets.addAll(List.of("carol/Secret+1", "photos-secret"));
    assertThat(importIam(archive, "--dry-run")).contains("Would create", "s3:signatureversion");
    assertThat(importIam(archive)).contains("skipped");
    assertThat(importIam(archive)).contains("Created 0,");
    var account = new Key("m-alice-photos", "photos-secret");
    assertThat(presignedGet(account, "photos").status()).isEqualTo(200);
    assertThat(presignedGet(account, "mine").status()).isEqualTo(403);
    assertThat(call("POST", "/api/v1/iam/import", "no archive", adminToken).status())
        .isEqualTo(400);
  }

  @Test
  void listsMarkWhatIsDeclared() {
    for (var collection : List.of("users", "keys")) {
      assertThat(admin("GET", "/api/v1/" + collection, null).getJsonArray(collection))
          .map(item -> ((JsonObject) item).getBoolean("declared"))
          .containsOnlyOnce(true);
    }
    assertThat(admin("GET", "/api/v1/s3-endpoint", null).getString("url")).isEqualTo(node.s3Url());
  }

  @Test
  void declaredKeyReadsTheDeclaredBucket() {
    assertThat(presignedGet(new Key("declared", "from-toml"), "mine").status()).isEqualTo(200);
  }

  private static String accessPolicy(String effect, String action, String... resources) {
    var statement =
        JsonObject.of("Effect", effect, "Action", action, "Resource", List.of(resources));
    return JsonObject.of("Version", "2012-10-17", "Statement", statement).encode();
  }

  @Test
  void onlyAnOwnerCreatesABucket() {
    try (var writer = s3(createKey("*=write"));
        var owner = s3(createKey("new-bucket=owner"))) {
      assertThat(isDenied(() -> writer.createBucket("new-bucket"))).isTrue();
      owner.createBucket("new-bucket");
      assertThatThrownBy(() -> writer.createBucket("new-bucket"))
          .isInstanceOf(BucketAlreadyOwnedByYouException.class);
      owner.client().deleteBucket(r -> r.bucket("new-bucket"));
    }
  }

  @Test
  void copyNeedsReadAccessToItsSource() {
    var key = createKey("mine=write");
    try (var store = s3(key)) {
      var s3 = store.client();
      var upload = s3.createMultipartUpload(r -> r.bucket("mine").key("k")).uploadId();
      for (var source : List.of("private", "photos")) {
        assertThat(isDenied(() -> copy(s3, source, "mine"))).as(source).isTrue();
        assertThat(isDenied(() -> copyPart(s3, source, "mine", upload))).as(source).isTrue();
      }
      cli("keys", "set", key.accessKey(), "--grant=mine=write", "--grant=*=read");
      for (var source : List.of("private", "photos")) {
        copy(s3, source, "mine");
        copyPart(s3, source, "mine", upload);
        assertThat(store.get("mine", "new")).isEqualTo(CONTENT);
      }
    }
  }

  private static void copy(S3Client s3, String source, String target) {
    s3.copyObject(r ->
        r.sourceBucket(source).sourceKey("file").destinationBucket(target).destinationKey("new"));
  }

  private static void copyPart(S3Client s3, String source, String target, String upload) {
    s3.uploadPartCopy(r ->
        r.sourceBucket(source)
            .sourceKey("file")
            .destinationBucket(target)
            .destinationKey("k")
            .uploadId(upload)
            .partNumber(1));
  }

  @Test
  void presignedUrlHasTheCurrentRightsOfItsKey() {
    var key = createKey("mine=read");
    assertThat(presignedGet(key, "mine").response().body()).isEqualTo("content");
    assertThat(presignedGet(key, "private").status()).isEqualTo(403);
    assertThat(presignedGet(new Key(key.accessKey(), adminKey.secretKey()), "mine").status())
        .isEqualTo(403);
    cli("keys", "remove", key.accessKey());
    assertThat(presignedGet(key, "mine").response().body()).contains("InvalidAccessKeyId");
    assertThat(presignedGet(new Key("kintsugi", "kintsugi-secret"), "mine").status())
        .isEqualTo(403);
  }

  private RestTestClient.Response presignedGet(Key key, String bucket) {
    try (var presigner = NodeS3Client.presigner(node.s3Url(), key.provider());
        var http = new RestTestClient(URI.create(node.s3Url()).getPort())) {
      var url =
          presigner
              .presignGetObject(p ->
                  p.signatureDuration(Duration.ofMinutes(5))
                      .getObjectRequest(r -> r.bucket(bucket).key("file")))
              .url();
      var response = http.call("GET", url.getFile(), null, FORWARDED_FOR, forwardedFor);
      errorBodies.add(response.response().body());
      return response;
    }
  }

  @Test
  void revocationAndExpiryTakeEffectWithinTwoSecondsWithoutAnEvent() throws Exception {
    cli("users", "add", "temporary", "--permission=monitoring:read");
    var token = cli("tokens", "add", "--user=temporary").strip();
    secrets.add(token);
    var key = parseKey(cli("keys", "add", "--user=temporary", "--grant=mine=read"));
    var expiring = parseKey(cli("keys", "add", "--grant=mine=read", "--expires-in=1s"));
    assertThat(status("GET", "/status/health", token)).isEqualTo(200);
    assertThat(presignedGet(key, "mine").status()).isEqualTo(200);

    // This is what a node sees if another node revokes the credentials and its event is lost.
    new NodeDatabase(node.data())
        .query("DELETE FROM access.app_user WHERE name = 'temporary' RETURNING name");
    Thread.sleep(Duration.ofSeconds(2));

    assertThat(status("GET", "/status/health", token)).isEqualTo(401);
    assertThat(presignedGet(key, "mine").status()).isEqualTo(403);
    assertThat(presignedGet(expiring, "mine").response().body()).contains("has expired");
    assertThat(cli("keys", "list")).containsPattern(expiring.accessKey() + " .* expired");
  }

  @Test
  void auditLogRecordsWhoChangedWhatAndTheOutcome() {
    admin("POST", "/api/v1/users", JsonObject.of("name", "ann", "permissions", List.of("admin")));
    var ann = createToken(JsonObject.of("user", "ann")).getString("token");
    var limited = createToken(JsonObject.of("user", "ann", "permissions", List.of()));
    var key = call("POST", "/api/v1/keys", "{\"grants\":{\"mine\":\"read\"}}", ann).data();
    secrets.add(key.getString("secret_key"));
    assertThat(status("DELETE", "/api/v1/tokens/" + ann, ann)).isEqualTo(404);
    assertThat(status("POST", "/admin/system/stop", limited.getString("token"))).isEqualTo(403);
    assertThat(status("GET", "/api/v1/users", ann)).isEqualTo(200);

    assertThat(cli("system", "audit", "--user=ann", "--period=1h").lines().skip(1))
        .satisfiesExactly(
            line ->
                assertThat(line)
                    .contains(limited.getString("id"), "127.0.0.1", "stopSystem", "FORBIDDEN"),
            line -> assertThat(line).contains("removeToken", "NOT_FOUND", "/api/v1/tokens/***"),
            line ->
                assertThat(line)
                    .contains("createS3Key", "OK", key.getString("access_key"), "\"mine\""));
    var first = admin("GET", "/api/v1/audit?user=ann&limit=2", null);
    var last = admin("GET", "/api/v1/audit?user=ann&after=" + first.getLong("next_after"), null);
    assertThat(last.getJsonArray("entries")).hasSize(1);

    admin("DELETE", "/api/v1/users/ann", null);
    assertThat(status("GET", "/api/v1/users", ann)).isEqualTo(401);
  }

  /// Runs first, because an hour has only a few audit entries that name their client.
  @Test
  @Order(1)
  void failedLoginsAreThrottledAndAuditedWithoutLockingOutTheirAddress() {
    var guess = "guessed-secret";
    secrets.add(guess);
    var key = createKey("mine=read");
    var token = createToken(new JsonObject()).getString("token");
    var vertx = Vertx.vertx();
    try (var s3 = new RestTestClient(URI.create(node.s3Url()).getPort())) {
      // All addresses of an IPv6 network and all ports share one limit.
      for (int i = 0; i < 59; i++) {
        var url = "/mine/file?Expires=1&Signature=x&AWSAccessKeyId=" + guess;
        assertThat(s3.call("GET", url, null, FORWARDED_FOR, "2001:db8::" + i).status())
            .isEqualTo(403);
      }
      forwardedFor = "2001:db8::ffff";
      assertThat(status("GET", "/api/v1/users", guess)).isEqualTo(401);
      var throttled = call("GET", "/eventbus/info", null, guess);
      assertThat(throttled.status()).isEqualTo(429);
      assertThat(throttled.header("Retry-After")).isNotNull();
      assertThat(status("GET", "/api/v1/users", token)).isEqualTo(200);
      assertThat(presignedGet(key, "mine").status()).isEqualTo(200);
      assertThat(presignedGet(new Key(key.accessKey(), guess), "mine").status()).isEqualTo(403);

      var ports = admin("GET", "/admin/verticles", null).getJsonObject("ports");
      var grpc = new GrpcTestClient(vertx, ports.getInteger("grpc"));
      var headers = Map.of("authorization", "Bearer " + guess, "x-forwarded-for", forwardedFor);
      assertThat(grpc.call("ListScans", "{}", headers).status())
          .isEqualTo(GrpcStatus.RESOURCE_EXHAUSTED);
    } finally {
      forwardedFor = LOOPBACK;
      vertx.close().await();
    }
    assertThat(status("GET", "/api/v1/users", guess)).isEqualTo(401);

    await()
        .untilAsserted(() ->
            assertThat(cli("system", "audit", "--kind=failed-logins"))
                .containsPattern(
                    "2001:db8::/64 +failedLogin +AUTH_ERROR +reason=unknown attempts=59 ")
                .containsPattern(key.accessKey() + " +2001:db8::/64 .*wrong-signature attempts=1 ")
                .doesNotContain(guess)
                .hasLineCount(6));
    assertThat(cli("system", "audit", "--kind=changes")).doesNotContain("failedLogin");
    assertThat(status("GET", "/api/v1/audit?kind=other", adminToken)).isEqualTo(400);
    assertThat(call("GET", "/metrics", null, adminToken).response().body())
        .contains("kintsugi_failed_logins_total{protocol=\"s3\",reason=\"unknown\"} 59");
    assertThat(node.outputLines()).filteredOn(line -> line.contains("Login failed")).hasSize(6);
  }

  @Test
  void policiesAndTheAuditLogSeeTheClientOfATrustedProxy() {
    var condition =
        JsonObject.of(
            "IpAddress", JsonObject.of("aws:SourceIp", "192.0.2.0/24"),
            "Bool", JsonObject.of("aws:SecureTransport", "true"));
    var policy = new JsonObject(allowEveryone("s3:GetObject", "arn:aws:s3:::mine/file"));
    policy.getJsonObject("Statement").put("Condition", condition);
    try (var store = s3(adminKey);
        var s3 = new RestTestClient(URI.create(node.s3Url()).getPort())) {
      store.client().putBucketPolicy(r -> r.bucket("mine").policy(policy.encode()));
      BiFunction<String, String, Integer> get =
          (hops, scheme) ->
              s3.call("GET", "/mine/file", null, FORWARDED_FOR, hops, "X-Forwarded-Proto", scheme)
                  .status();
      assertThat(get.apply("192.0.2.7", "https")).isEqualTo(200);
      assertThat(get.apply("192.0.2.7", "http")).isEqualTo(403);
      assertThat(get.apply("192.0.2.7, 198.51.100.1", "https")).isEqualTo(403);
      store.client().deleteBucketPolicy(r -> r.bucket("mine"));
    }
    forwardedFor = "192.0.2.7";
    createToken(new JsonObject());
    forwardedFor = LOOPBACK;
    assertThat(cli("system", "audit", "--kind=changes", "--limit=1")).contains("192.0.2.7");
  }

  @Test
  void nameOfARemovedUserIsNotGivenOutAgain() {
    admin("POST", "/api/v1/users", JsonObject.of("name", "carol"));
    admin("DELETE", "/api/v1/users/carol", null);
    for (var name : List.of("carol", "anonymous")) {
      var refused = call("POST", "/api/v1/users", JsonObject.of("name", name).encode(), adminToken);
      assertThat(refused.status()).isEqualTo(409);
      assertThat(refused.json().getJsonObject("details").getString("what"))
          .isEqualTo("name-reserved");
    }
    for (var name : List.of("Carol", "carol ", "AllUsers", "*")) {
      var body = JsonObject.of("name", name).encode();
      assertThat(call("POST", "/api/v1/users", body, adminToken).status()).as(name).isEqualTo(400);
    }
  }

  @Test
  void recreatedBucketOrTreeInheritsNothing() throws Exception {
    Files.createDirectories(node.data().resolveSibling("files/reused"));
    var sources = JsonArray.of(JsonObject.of("origin", "nas", "path", "reused"));
    var tree = JsonObject.of("sources", sources, "writes", true);
    var quota = JsonObject.of("quota", JsonObject.of("max_objects", 12_345));
    try (var store = s3(adminKey)) {
      var s3 = store.client();
      for (var path : List.of("/api/v1/buckets/reused", "/api/v1/trees/reused")) {
        boolean isTree = path.contains("trees");
        admin("PUT", path, isTree ? tree : quota);
        s3.putBucketPolicy(
            r -> r.bucket("reused").policy(allowEveryone("s3:GetObject", "arn:aws:s3:::reused/*")));
        var rule = CORSRule.builder().allowedOrigins("*").allowedMethods("GET").build();
        s3.putBucketCors(r -> r.bucket("reused").corsConfiguration(c -> c.corsRules(rule)));
        s3.createMultipartUpload(r -> r.bucket("reused").key("private"));
        admin("DELETE", path, null);

        assertThat(admin("PUT", path, isTree ? tree : new JsonObject()).encode())
            .doesNotContain("12345");
        assertThatThrownBy(() -> s3.getBucketPolicy(r -> r.bucket("reused")))
            .hasMessageContaining("404");
        assertThatThrownBy(() -> s3.getBucketCors(r -> r.bucket("reused")))
            .hasMessageContaining("404");
        assertThat(s3.listMultipartUploads(r -> r.bucket("reused")).uploads()).as(path).isEmpty();
        admin("DELETE", path, null);
      }
    }
  }

  /// [#noSecretAppearsInLogsErrorsOrListings] looks for the secrets in the responses and the log.
  @Test
  void credentialsInAnyPlaceOfARequestAreNotRepeated() {
    var secret = "misplaced-credential";
    secrets.add(secret);
    var names =
        List.of(
            "cookie",
            "proxy-authorization",
            "x-amz-security-token",
            "x-amz-server-side-encryption-customer-key",
            "x-forwarded-access-token");
    var now = SigV4.TIMESTAMP_FORMAT.format(Instant.now().atOffset(ZoneOffset.UTC));
    var headers =
        new ArrayList<>(List.of("x-amz-date", now, "x-amz-content-sha256", "UNSIGNED-PAYLOAD"));
    names.forEach(name -> headers.addAll(List.of(name, secret)));
    headers.add("Authorization");
    headers.add(
        "AWS4-HMAC-SHA256 Credential=%s/%s/us-east-1/s3/aws4_request, SignedHeaders=authorization;host;%s, Signature=%s"
            .formatted(adminKey.accessKey(), now.substring(0, 8), String.join(";", names), secret));
    try (var s3 = new RestTestClient(URI.create(node.s3Url()).getPort())) {
      for (var method : List.of("GET", "PUT", "OPTIONS", "TRACE")) {
        var path = "/mine/file?X-Amz-Security-Token=" + secret;
        var response = s3.call(method, path, null, headers.toArray(String[]::new)).response();
        errorBodies.add(response.headers().map() + response.body());
      }
    }
    assertThat(errorBodies).anyMatch(body -> body.contains("cookie:REDACTED"));
    for (var path : List.of("/api/v1/users?token=", "/eventbus/info?link_key=", "/admin/scan/")) {
      call("GET", path + adminToken, null, adminToken);
    }
  }

  @Test
  void invalidInputIsRejectedAsAClientError() {
    for (var body :
        List.of(
            "{\"grants\":{\"mine\":\"all\"}}",
            "{\"grants\":{\"mine\":null}}",
            "{\"grants\":{\"Not a bucket\":\"read\"}}",
            "{\"permissions\":[\"root\"]}",
            "{\"permissions\":[null]}",
            "{\"expires_in\":\"0s\"}",
            "{\"expires_in\":\"soon\"}",
            "{\"expires_in\":\"99999999d\"}",
            "{\"description\":\"a\\u0000b\"}",
            "{\"user\":\"a\\u0000b\"}")) {
      assertThat(call("POST", "/api/v1/tokens", body, adminToken).status()).as(body).isEqualTo(400);
    }
    assertThat(status("DELETE", "/api/v1/keys/a%00b", adminToken)).isIn(400, 404);
  }

  @Test
  @Order(Order.DEFAULT + 1)
  void noSecretAppearsInLogsErrorsOrListings() {
    var output = new ArrayList<>(errorBodies);
    for (var listing : List.of("users", "tokens", "keys", "audit?limit=1000", "requests")) {
      output.add(admin("GET", "/api/v1/" + listing, null).encode());
    }
    // Skip the lines that hand the first credentials to the operator.
    node.outputLines().stream()
        .filter(line -> !line.matches(" +(KINTSUGI_TOKEN|AWS_SECRET_ACCESS_KEY)=\\w+"))
        .forEach(output::add);
    assertThat(output)
        .anyMatch(line -> line.contains("Request completed"))
        .filteredOn(text -> secrets.stream().anyMatch(text::contains))
        .isEmpty();
  }

  @Test
  @Order(Order.DEFAULT + 2)
  @Tag("long")
  void administratorCanRebuildTheCatalogAfterTheDatabaseIsLost() throws Exception {
    var lostToken = createToken(new JsonObject()).getString("token");
    var key = createKey("private=read");
    cli("users", "add", "member");
    var deny = accessPolicy("Deny", "s3:GetObject", "arn:aws:s3:::private/*");
    admin("PUT", "/api/v1/access-policies/not-private", JsonObject.of("document", deny));
    cli(
        "users",
        "groups",
        "add",
        "readers",
        "--member=member",
        "--policy=readonly,not-private,writeonly");
    cli("users", "policies", "detach", "writeonly", "--group=readers");
    var membersKey = parseKey(cli("keys", "add", "--user=member"));
    shareSomeObjects();
    node.terminate();
    TestPostgres.remove(node.data().resolve("postgres"));
    TestPostgres.installTemplate(node.data());
    RunningNode.forgetDatabase(node.data());
    node.restart();
    rest.close();
    rest = new RestTestClient(URI.create(node.httpUrl()).getPort());

    assertThat(status("POST", "/admin/catalog/rebuild", null)).isEqualTo(401);
    assertThat(status("POST", "/admin/catalog/rebuild", lostToken)).isEqualTo(401);
    var temporaryToken = valueOf(node.outputLines().reversed().stream(), "KINTSUGI_TOKEN");
    var environment = Map.of("KINTSUGI_URL", node.httpUrl(), "KINTSUGI_TOKEN", temporaryToken);
    assertThat(CliResult.run(environment, "rebuild-catalog").code()).isZero();

    assertThat(status("GET", "/api/v1/users", lostToken)).isEqualTo(200);
    try (var limited = s3(key);
        var member = s3(membersKey);
        var admin = s3(adminKey)) {
      assertThat(member.get("mine", "file")).isEqualTo(CONTENT);
      assertThat(isDenied(() -> member.get("private", "file"))).isTrue();
      assertThat(isDenied(() -> member.put("mine", "file", CONTENT))).isTrue();
      assertThat(limited.get("private", "file")).isEqualTo(CONTENT);
      assertThat(admin.get("mine", "file")).isEqualTo(CONTENT);
    }
    assertThat(node.outputLines()).filteredOn(line -> line.contains("shown only once")).hasSize(1);
    try (var anonymous = new RestTestClient(URI.create(node.s3Url()).getPort())) {
      assertThat(Stream.of("", "by-policy", "by-put", "by-update", "withdrawn"))
          .map(name -> anonymous.get("/shared/" + name).status())
          .containsExactly(200, 200, 200, 200, 403);
    }
  }

  private void shareSomeObjects() {
    try (var store = s3(adminKey)) {
      var s3 = store.client();
      s3.createBucket(r -> r.bucket("shared"));
      s3.deletePublicAccessBlock(r -> r.bucket("shared"));
      s3.putBucketAcl(r -> r.bucket("shared").acl("public-read"));
      s3.putBucketPolicy(r ->
          r.bucket("shared")
              .policy(allowEveryone("s3:GetObject", "arn:aws:s3:::shared/by-policy")));
      store.put("shared", "by-policy", CONTENT);
      store.put("shared", "by-update", CONTENT);
      for (var name : List.of("by-put", "withdrawn")) {
        s3.putObject(
            r -> r.bucket("shared").key(name).acl("public-read"), RequestBody.fromBytes(CONTENT));
      }
      s3.putObjectAcl(r -> r.bucket("shared").key("by-update").acl("public-read"));
      s3.putObjectAcl(r -> r.bucket("shared").key("withdrawn").acl("private"));
    }
  }

  private String printed(String variable) {
    return valueOf(node.outputLines().stream(), variable);
  }

  private static String valueOf(Stream<String> lines, String variable) {
    return lines
        .map(String::strip)
        .filter(line -> line.startsWith(variable + "="))
        .map(line -> line.substring(variable.length() + 1))
        .findFirst()
        .orElseThrow();
  }

  /// Some items of the archive are skipped.
  private String importIam(String... args) {
    var command = Stream.concat(Stream.of("import", "iam"), Stream.of(args)).toArray(String[]::new);
    var result =
        CliResult.run(
            Map.of("KINTSUGI_URL", node.httpUrl(), "KINTSUGI_TOKEN", adminToken), command);
    assertThat(result.code()).as(result.toString()).isOne();
    return result.out();
  }

  private String cli(String... args) {
    var result =
        CliResult.run(Map.of("KINTSUGI_URL", node.httpUrl(), "KINTSUGI_TOKEN", adminToken), args);
    assertThat(result.code()).as(result.toString()).isZero();
    return result.out();
  }

  private Key createKey(String... grants) {
    var options = Stream.of(grants).map(grant -> "--grant=" + grant);
    return parseKey(cli(Stream.concat(Stream.of("keys", "add"), options).toArray(String[]::new)));
  }

  private Key parseKey(String output) {
    var secret = valueOf(output.lines(), "AWS_SECRET_ACCESS_KEY");
    secrets.add(secret);
    return new Key(valueOf(output.lines(), "AWS_ACCESS_KEY_ID"), secret);
  }

  private JsonObject createToken(JsonObject body) {
    var token = admin("POST", "/api/v1/tokens", body);
    secrets.add(token.getString("token"));
    return token;
  }

  /// Asserts success and conformance with the OpenAPI document, and returns the `data` field.
  private JsonObject admin(String method, String target, @Nullable JsonObject body) {
    var response = call(method, target, body == null ? null : body.encode(), adminToken);
    assertThat(response.status()).as(response.response().body()).isBetween(200, 201);
    var template =
        target
            .replaceAll("\\?.*", "")
            .replaceAll("/(users|groups|access-policies|trees|buckets)/[^/]+", "/$1/{name}")
            .replaceAll("/(tokens|keys)/[^/]+", "/$1/{id}");
    openApi.assertConforms(method, template, response.status(), response.json());
    return requireNonNull(response.data());
  }

  private int status(String method, String path, @Nullable String token) {
    return call(method, path, null, token).status();
  }

  private RestTestClient.Response call(
      String method, String path, @Nullable String body, @Nullable String token) {
    var response =
        token == null
            ? rest.call(method, path, body)
            : rest.call(
                method,
                path,
                body,
                "Authorization",
                "Bearer " + token,
                FORWARDED_FOR,
                forwardedFor);
    if (response.status() >= 400) {
      errorBodies.add(response.response().body());
    }
    return response;
  }

  private NodeS3Client s3(Key key) {
    return new NodeS3Client(node.s3Url(), key.provider());
  }

  private static List<String> bucketNames(NodeS3Client store) {
    return store.client().listBuckets().buckets().stream().map(Bucket::name).toList();
  }

  /// Other errors, such as an unknown upload, occur after authorization.
  private boolean isDenied(Runnable call) {
    try {
      call.run();
      return false;
    } catch (S3Exception e) {
      errorBodies.add(e.toString());
      return e.statusCode() == 403;
    }
  }
}
