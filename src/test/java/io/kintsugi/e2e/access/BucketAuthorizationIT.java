package io.kintsugi.e2e.access;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNullElse;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.sigv4.SigV4;
import io.kintsugi.contract.model.object.FormerAccess;
import io.kintsugi.e2e.support.LoginClient;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.gateway.rest.RestTestClient;
import io.kintsugi.gateway.s3.RawS3Client;
import io.kintsugi.gateway.s3.SignedForm;
import io.kintsugi.tool.cli.CliResult;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.net.URI;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.security.GeneralSecurityException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.S3Configuration;
import software.amazon.awssdk.services.s3.model.Bucket;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.CopyObjectRequest;
import software.amazon.awssdk.services.s3.model.DeletedObject;
import software.amazon.awssdk.services.s3.model.Grant;
import software.amazon.awssdk.services.s3.model.LifecycleRule;
import software.amazon.awssdk.services.s3.model.ObjectIdentifier;
import software.amazon.awssdk.services.s3.model.ObjectLockRetention;
import software.amazon.awssdk.services.s3.model.OwnershipControlsRule;
import software.amazon.awssdk.services.s3.model.PublicAccessBlockConfiguration;
import software.amazon.awssdk.services.s3.model.PutObjectRequest;
import software.amazon.awssdk.services.s3.model.S3Error;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.model.ServerSideEncryptionRule;
import software.amazon.awssdk.services.s3.model.Tag;
import software.amazon.awssdk.services.s3.presigner.S3Presigner;

/// Tests bucket policies, ACLs and anonymous access on a node. Ann's key has the owner grant for
/// all buckets, and Bob's key has no grant.
@ExtendWith(NodeLogs.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class BucketAuthorizationIT {
  private static final RequestBody BODY = RequestBody.fromString("content");
  private static final String OK = "OK";
  private static final String DENIED = "AccessDenied";
  private static final String EVERYONE = "'*'";
  private static final String BOB = "{'AWS':'arn:aws:iam::123456789012:user/bob'}";

  private final List<NodeS3Client> clients = new ArrayList<>();
  private RunningNode node;
  private RestTestClient rest;
  private RestTestClient anonymous;
  private S3Client ann;
  private S3Client bob;
  private Path photos;
  private String bucket;
  private int bucketCount;

  @BeforeAll
  void start(@TempDir Path temp) throws Exception {
    node = RunningNode.start(temp.resolve("data"), "--origins=3");
    rest = new RestTestClient(URI.create(node.httpUrl()).getPort());
    anonymous = new RestTestClient(URI.create(node.s3Url()).getPort());
    admin("POST", "/api/v1/users", JsonObject.of("name", "ann"));
    admin("POST", "/api/v1/users", JsonObject.of("name", "bob"));
    ann = createKey("ann", JsonObject.of("*", "owner"));
    bob = createKey("bob", JsonObject.of());
    var files = temp.resolve("files");
    photos = Files.createDirectories(files.resolve("photos"));
    admin(
        "POST",
        "/api/v1/origins",
        JsonObject.of(
            "id", "nas", "origin_type", "local", "role", "files", "path", files.toString()));
    var sources = JsonArray.of(JsonObject.of("origin", "nas", "path", "photos"));
    admin("PUT", "/api/v1/trees/photos", JsonObject.of("sources", sources, "writes", true));
  }

  @AfterAll
  void stop() {
    clients.forEach(NodeS3Client::close);
    anonymous.close();
    rest.close();
    node.close();
  }

  @BeforeEach
  void createBucket() {
    bucket = "bucket-" + ++bucketCount;
    ann.createBucket(r -> r.bucket(bucket));
    ann.deletePublicAccessBlock(r -> r.bucket(bucket));
    put(ann, "public/a", _ -> {});
    put(ann, "secret/a", _ -> {});
  }

  @Test
  void policyOpensAPrefixToAnonymousReadersUntilItIsDeleted() {
    assertThat(outcome(() -> ann.getBucketPolicy(r -> r.bucket(bucket))))
        .isEqualTo("NoSuchBucketPolicy");
    assertThat(anonymousGet("public/a")).isEqualTo(403);
    var policy = setPolicy(statement("Allow", EVERYONE, "GetObject", "/public/*", "{}"));

    assertThat(ann.getBucketPolicy(r -> r.bucket(bucket)).policy()).isEqualTo(policy);
    assertThat(ann.getBucketPolicyStatus(r -> r.bucket(bucket)).policyStatus().isPublic()).isTrue();
    assertThat(anonymous.get("/" + bucket + "/public/a").response().body()).isEqualTo("content");
    assertThat(anonymousGet("public/a?response-content-type=text/html")).isEqualTo(400);
    assertThat(Stream.of("secret/a", "public/a?acl", "public/a?versionId=null", "", "?policy"))
        .allMatch(target -> anonymousGet(target) == 403);
    assertThat(anonymous.get("/").status()).isEqualTo(403);

    assertThat(outcome(() -> setPolicy(statement("Allow", EVERYONE, "GetObjects", "/*", "{}"))))
        .isEqualTo("MalformedPolicy");
    ann.deleteBucketPolicy(r -> r.bucket(bucket));
    assertThat(anonymousGet("public/a")).isEqualTo(403);
  }

  @Test
  void missingKeyIsRevealedOnlyToCallersWhoMayListIt() {
    ann.putBucketVersioning(
        r -> r.bucket(bucket).versioningConfiguration(v -> v.status("Enabled")));
    ann.deleteObject(r -> r.bucket(bucket).key("secret/a"));
    setPolicy(
        statement("Allow", EVERYONE, "GetObject", "/*", "{}"),
        statement("Allow", EVERYONE, "ListBucket", "", "{'StringLike':{'s3:prefix':'public/*'}}"));

    assertThat(anonymousGet("public/missing")).isEqualTo(404);
    assertThat(anonymousGet("secret/missing")).isEqualTo(403);
    var deleted = anonymous.get("/" + bucket + "/secret/a");
    assertThat(deleted.status()).isEqualTo(403);
    assertThat(deleted.header("x-amz-delete-marker")).isNull();
    assertThat(anonymousGet("?prefix=public/")).isEqualTo(200);
    assertThat(anonymousGet("?prefix=secret/")).isEqualTo(403);
  }

  @Test
  void missingKeyIsRevealedUnderAnAccessPolicyUnlessTheObjectWouldDecide() {
    ann.putBucketVersioning(
        r -> r.bucket(bucket).versioningConfiguration(v -> v.status("Enabled")));
    ann.deleteObject(r -> r.bucket(bucket).key("public/a"));
    var policy =
        """
        {"Statement": [
          {"Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::*/public/*"},
          {"Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::*/tagged/*",
           "Condition": {"StringNotEquals": {"s3:ExistingObjectTag/class": "secret"}}}]}
        """;
    var grants = JsonObject.of(bucket, "read");
    var reader = createKey(JsonObject.of("user", "bob", "grants", grants, "policy", policy));

    assertThat(read(reader, "public/missing")).isEqualTo("NoSuchKey");
    assertThat(read(reader, "tagged/missing")).isEqualTo(DENIED);
    assertThat(read(reader, "secret/missing")).isEqualTo(DENIED);
    assertThatThrownBy(() -> reader.headObject(r -> r.bucket(bucket).key("public/a")))
        .isInstanceOfSatisfying(
            S3Exception.class,
            deleted -> {
              assertThat(deleted.statusCode()).isEqualTo(404);
              assertThat(deleted.awsErrorDetails().sdkHttpResponse().headers())
                  .doesNotContainKeys("x-amz-delete-marker", "x-amz-version-id");
            });
  }

  @Test
  void newBucketIgnoresPublicAclsUntilItsOwnerAllowsThem() {
    bucket = "fresh";
    admin("PUT", "/api/v1/buckets/fresh", JsonObject.of());
    var writer = createKey("bob", JsonObject.of(bucket, "write"));
    assertThat(put(writer, "k", r -> r.acl("public-read"))).isEqualTo(OK);
    assertThat(put(writer, "users", r -> r.acl("authenticated-read"))).isEqualTo(OK);
    assertThat(anonymousGet("k")).isEqualTo(403);
    assertThat(read(bob, "users")).isEqualTo(DENIED);
    assertThat(outcome(() -> writer.deletePublicAccessBlock(r -> r.bucket(bucket))))
        .isEqualTo(DENIED);
    for (var name : List.of(bucket, "photos")) {
      var stored = ann.getPublicAccessBlock(r -> r.bucket(name)).publicAccessBlockConfiguration();
      assertThat(stored.ignorePublicAcls()).isTrue();
    }

    var block =
        rest.get("/api/v1/buckets/fresh/settings").data().getJsonObject("public_access_block");
    admin("PUT", "/api/v1/buckets/fresh/public-access-block", block.put("flags", JsonArray.of()));
    assertThat(anonymousGet("k")).isEqualTo(403);
    assertThat(read(bob, "users")).isEqualTo(DENIED);
    assertThat(put(writer, "k", r -> r.acl("public-read"))).isEqualTo(OK);
    assertThat(anonymousGet("k")).isEqualTo(200);
    assertThat(outcome(() -> ann.getPublicAccessBlock(r -> r.bucket(bucket))))
        .isEqualTo("NoSuchPublicAccessBlockConfiguration");
  }

  @Test
  void tighterBlockPublishesNothing() {
    bucket = "tightened";
    ann.createBucket(r -> r.bucket(bucket).acl("public-read"));
    put(ann, "k", r -> r.acl("public-read"));
    var id =
        ann.createMultipartUpload(r -> r.bucket(bucket).key("big").acl("public-read")).uploadId();
    var etag =
        ann.uploadPart(r -> r.bucket(bucket).key("big").uploadId(id).partNumber(1), BODY).eTag();

    setBlock(c -> c.blockPublicAcls(true).blockPublicPolicy(true));
    var part = CompletedPart.builder().partNumber(1).eTag(etag).build();
    ann.completeMultipartUpload(
        r -> r.bucket(bucket).key("big").uploadId(id).multipartUpload(u -> u.parts(part)));

    assertThat(Stream.of("", "k", "big")).allMatch(target -> anonymousGet(target) == 403);
    assertThat(describe(ann.getObjectAcl(r -> r.bucket(bucket).key("k")).grants()))
        .containsExactly("ann FULL_CONTROL");
    assertPublic(false);
  }

  @Test
  void bucketIsReportedAsPublicWhileAnObjectIs() {
    assertPublic(false);
    put(ann, "k", r -> r.acl("public-read"));
    assertPublic(true);
    setBlock(c -> c.ignorePublicAcls(true));
    assertPublic(false);
    ann.deletePublicAccessBlock(r -> r.bucket(bucket));
    assertPublic(false);
    ann.putObjectAcl(r -> r.bucket(bucket).key("k").acl("authenticated-read"));
    assertPublic(true);
    ann.deleteObject(r -> r.bucket(bucket).key("k"));
    assertPublic(false);
  }

  private void assertPublic(boolean expected) {
    assertThat(ann.getBucketPolicyStatus(r -> r.bucket(bucket)).policyStatus().isPublic())
        .isEqualTo(expected);
    assertThat(rest.get("/api/v1/bucket-exposure?names=" + bucket).data().getJsonArray("public"))
        .hasSize(expected ? 1 : 0);
  }

  @Test
  void copyKeepsTheTagsOrIsRefused() {
    put(ann, "copy", r -> r.tagging("state=draft"));
    put(ann, "draft", r -> r.tagging("state=draft").grantRead("id=bob"));
    ann.putBucketAcl(r -> r.bucket(bucket).grantWrite("id=bob"));
    assertThat(copy(bob, "draft", _ -> {})).isEqualTo(DENIED);

    setPolicy(statement("Allow", BOB, "???Object", "/*", "{}"));
    assertThat(copy(bob, "draft", _ -> {})).isEqualTo(DENIED);
    assertThat(copy(bob, "copy", r -> r.metadataDirective("REPLACE").taggingDirective("REPLACE")))
        .isEqualTo(DENIED);
    assertThat(copy(bob, "copy", r -> r.metadataDirective("REPLACE"))).isEqualTo(OK);
    assertThat(ann.getObjectTagging(r -> r.bucket(bucket).key("copy")).tagSet()).hasSize(1);
    assertThat(copy(bob, "public/a", _ -> {})).isEqualTo(OK);
  }

  @Test
  void copyInPartsCannotShedATagThatRestricts() {
    var secret = "{'StringEquals':{'s3:ExistingObjectTag/class':'secret'}}";
    setPolicy(statement("Deny", BOB, "GetObject", "/*", secret));
    put(ann, "k", r -> r.tagging("class=secret"));
    put(ann, "harmless", r -> r.tagging("color=red"));
    assertThat(
            List.of(copyPart("k", null), copyPart("k", "class=secret"), copyPart("harmless", null)))
        .containsExactly(DENIED, OK, OK);
  }

  private String copyPart(String source, @Nullable String tags) {
    var id = ann.createMultipartUpload(r -> r.bucket(bucket).key("k").tagging(tags)).uploadId();
    return outcome(() ->
        ann.uploadPartCopy(r ->
            r.sourceBucket(bucket)
                .sourceKey(source)
                .destinationBucket(bucket)
                .destinationKey("k")
                .uploadId(id)
                .partNumber(1)));
  }

  @Test
  void tagThatOnlyThePolicyOfAKeyTestsOutlastsCopiesAndRestores() {
    var reader = createKeyThatIsDenied("level", JsonObject.of(bucket, "read"));
    createKeyThatIsDenied("elsewhere", JsonObject.of("another-bucket", "read"));
    put(ann, "k", r -> r.tagging("level=secret"));
    put(ann, "harmless", r -> r.tagging("elsewhere=secret"));
    put(ann, "classified", _ -> {});
    var request = JsonObject.of("to", retainFromNow());
    ann.putObject(
        r -> r.bucket(bucket).key("classified").tagging("level=secret"),
        RequestBody.fromString("other"));

    restore(request);

    assertThat(
            List.of(
                read(reader, "classified"),
                read(ann, "classified"),
                copyPart("k", null),
                copyPart("k", "level=secret"),
                copyPart("harmless", null)))
        .containsExactly(DENIED, OK, DENIED, OK, OK);
  }

  private S3Client createKeyThatIsDenied(String tag, JsonObject grants) {
    var policy =
        """
        {"Statement": [{"Effect": "Allow", "Action": "s3:*", "Resource": "*"},
          {"Effect": "Deny", "Action": "s3:GetObject", "Resource": "*",
           "Condition": {"StringEquals": {"s3:ExistingObjectTag/%s": "secret"}}}]}
        """
            .formatted(tag);
    return createKey(JsonObject.of("user", "bob", "grants", grants, "policy", policy));
  }

  @Test
  void restoreAndCopyHeedTagsThatOnlyATemporaryKeyTests() throws Exception {
    var temporary = assumeRoleThatIsDenied("level", bucket);
    assumeRoleThatIsDenied("color", bucket + "-other");
    put(ann, "overwritten", _ -> {});
    put(ann, "retagged", _ -> {});
    put(ann, "harmless", r -> r.tagging("color=secret"));
    var request = JsonObject.of("to", retainFromNow());
    var other = RequestBody.fromString("other");
    ann.putObject(r -> r.bucket(bucket).key("overwritten").tagging("level=secret"), other);
    put(ann, "retagged", r -> r.tagging("level=secret"));

    assertThat(List.of(copyPart("retagged", null), copyPart("harmless", null)))
        .containsExactly(DENIED, OK);
    restore(request);

    assertThat(Stream.of("overwritten", "retagged", "harmless").map(key -> read(temporary, key)))
        .containsExactly(DENIED, DENIED, OK);
  }

  private S3Client assumeRoleThatIsDenied(String tag, String granted) throws Exception {
    var grants = JsonObject.of(granted, "read");
    var key = admin("POST", "/api/v1/keys", JsonObject.of("user", "bob", "grants", grants));
    var parent =
        AwsBasicCredentials.create(key.getString("access_key"), key.getString("secret_key"));
    var policy =
        """
        {"Statement": [{"Effect": "Allow", "Action": "s3:*", "Resource": "*"},
          {"Effect": "Deny", "Action": "s3:GetObject", "Resource": "*",
           "Condition": {"StringEquals": {"s3:ExistingObjectTag/%s": "secret"}}}]}
        """
            .formatted(tag);
    var form = "Action=AssumeRole&Policy=" + URLEncoder.encode(policy, StandardCharsets.UTF_8);
    var login = new LoginClient(node);
    clients.add(login.s3(login.callSts(parent, form, form)));
    return clients.getLast().client();
  }

  @Test
  void copyIntoATreeCannotShedATagThatRestricts() {
    createKeyThatIsDenied("rank", JsonObject.of("photos", "read"));
    put(ann, "k", r -> r.tagging("rank=secret"));
    put(ann, "harmless", r -> r.tagging("color=red"));

    assertThat(
            Stream.of("k", "harmless")
                .flatMap(key ->
                    Stream.of(
                        outcome(() ->
                            ann.copyObject(r ->
                                r.sourceBucket(bucket)
                                    .sourceKey(key)
                                    .destinationBucket("photos")
                                    .destinationKey("tagged"))),
                        outcome(() -> copyInPartsToTree(bucket, "tagged", key)))))
        .containsExactly(DENIED, DENIED, OK, OK);
    ann.deleteObject(r -> r.bucket("photos").key("tagged"));
  }

  @Test
  void copyInPartsKeepsThePermissionsOfAFile() throws IOException {
    var mode = PosixFilePermissions.fromString("rw-------");
    Files.setPosixFilePermissions(Files.writeString(photos.resolve("diary"), "content"), mode);
    var shared = PosixFilePermissions.fromString("rw-r--r--");
    Files.setPosixFilePermissions(Files.writeString(photos.resolve("poster"), "content"), shared);

    copyInPartsToTree("photos", "diary-copy", "diary");
    copyInPartsToTree("photos", "poster-copy", "poster");
    copyInPartsToTree("photos", "mixed-copy", "poster", "diary");

    var copies = new ArrayList<Object>();
    for (var name : List.of("diary-copy", "poster-copy", "mixed-copy")) {
      copies.add(Files.getPosixFilePermissions(photos.resolve(name)));
    }
    Stream.of("diary", "poster", "diary-copy", "poster-copy", "mixed-copy")
        .forEach(key -> ann.deleteObject(r -> r.bucket("photos").key(key)));
    assertThat(copies).containsExactly(mode, shared, mode);
  }

  /// Each source replaces the only part.
  private void copyInPartsToTree(String sourceBucket, String key, String... sources) {
    var id = ann.createMultipartUpload(r -> r.bucket("photos").key(key)).uploadId();
    var part = CompletedPart.builder().partNumber(1);
    try {
      for (var source : sources) {
        part.eTag(
            ann.uploadPartCopy(r ->
                    r.sourceBucket(sourceBucket)
                        .sourceKey(source)
                        .destinationBucket("photos")
                        .destinationKey(key)
                        .uploadId(id)
                        .partNumber(1))
                .copyPartResult()
                .eTag());
      }
    } catch (S3Exception e) {
      ann.abortMultipartUpload(r -> r.bucket("photos").key(key).uploadId(id));
      throw e;
    }
    ann.completeMultipartUpload(
        r -> r.bucket("photos").key(key).uploadId(id).multipartUpload(u -> u.parts(part.build())));
  }

  @ParameterizedTest
  @ValueSource(strings = {"", "*"})
  void removingAGrantDoesNotLetAnAclAllowMoreThanItDid(String suffix) {
    ann.putBucketAcl(r -> r.bucket(bucket).grantFullControl("id=bob"));
    var key =
        admin(
            "POST",
            "/api/v1/keys",
            JsonObject.of("user", "bob", "grants", JsonObject.of(bucket + suffix, "read")));
    var limited = clientOf(key);

    setGrants(key, JsonObject.of());

    await().until(() -> read(limited, "secret/a").equals(DENIED));
    assertThat(
            List.of(
                put(limited, "k", _ -> {}),
                outcome(() -> limited.listObjectsV2(r -> r.bucket(bucket))),
                put(bob, "k", _ -> {})))
        .containsExactly(DENIED, OK, OK);
  }

  private void setGrants(JsonObject key, JsonObject grants) {
    admin(
        "PUT",
        "/api/v1/keys/" + key.getString("access_key") + "/grants",
        JsonObject.of("grants", grants));
  }

  @Test
  void nameIsRefusedToAnotherOwnerWhileAGrantForTheFormerBucketLasts() {
    var name = bucket + "-reports";
    var grant = JsonObject.of(name, "read");
    var reader = admin("POST", "/api/v1/keys", JsonObject.of("user", "admin", "grants", grant));
    var next = createKey("bob", JsonObject.of(name, "owner"));
    var root = createKey("admin", JsonObject.of("*", "owner"));
    for (var creator : List.of(ann, ann, root)) {
      assertThat(createAndDelete(creator, name)).isEqualTo(OK);
      assertThat(createAndDelete(next, name)).isEqualTo(DENIED);
    }

    setGrants(reader, JsonObject.of());
    createKey("ann", grant);

    assertThat(createAndDelete(next, name)).isEqualTo(OK);
  }

  @ParameterizedTest
  @CsvSource({
    "user, /*, AccessDenied",
    "group, '', AccessDenied",
    "key, /a, AccessDenied",
    "group, *, OK",
    "user, -2/*, OK",
    "nobody, /*, OK"
  })
  void nameIsRefusedToAnotherOwnerWhileAPolicyForTheFormerBucketLasts(
      String holder, String suffix, String expected) {
    var name = bucket + "-reports";
    var document =
        """
        {"Statement": {"Effect": "Allow", "Action": "s3:*", "Resource": "arn:aws:s3:::%s"}}
        """
            .formatted(name + suffix);
    assertThat(
            rest.call(
                    "PUT",
                    "/api/v1/access-policies/" + name,
                    JsonObject.of("document", document).encode())
                .status())
        .isBetween(200, 201);
    var policies = JsonArray.of(name);
    admin("POST", "/api/v1/users", JsonObject.of("name", name));
    switch (holder) {
      case "user" ->
          admin("PATCH", "/api/v1/users/" + name, JsonObject.of("add_policies", policies));
      case "group" ->
          admin("POST", "/api/v1/groups", JsonObject.of("name", name, "policies", policies));
      case "key" ->
          createKey(
              JsonObject.of(
                  "user", name, "grants", JsonObject.of("*", "read"), "policy", document));
      default -> {}
    }
    assertThat(createAndDelete(ann, name)).isEqualTo(OK);

    assertThat(createAndDelete(createKey("bob", JsonObject.of(name, "owner")), name))
        .isEqualTo(expected);
  }

  @Test
  void upgradeFindsTheBucketsThatWereDeletedBeforeIt() throws Exception {
    var names = List.of(bucket + "-s3", bucket + "-rest");
    createKey("ann", JsonObject.of(names.getFirst(), "read", names.getLast(), "read"));
    createAndDelete(ann, names.getFirst());
    ann.createBucket(r -> r.bucket(names.getLast()));
    assertThat(rest.call("DELETE", "/api/v1/buckets/" + names.getLast(), null).status())
        .isEqualTo(200);
    var database = new NodeDatabase(node.data());
    await()
        .until(() ->
            database
                .query("SELECT action FROM access.audit_entry WHERE outcome IS NULL")
                .isEmpty());

    database.execute("DELETE FROM former_bucket; SELECT record_earlier_deletions()");

    var next = createKey("bob", JsonObject.of(bucket + "-*", "owner"));
    assertThat(names.stream().map(name -> createAndDelete(next, name))).containsOnly(DENIED);
    assertThat(createAndDelete(ann, names.getFirst())).isEqualTo(OK);
  }

  private static String createAndDelete(S3Client caller, String name) {
    return outcome(() -> {
      caller.createBucket(r -> r.bucket(name));
      caller.deleteBucket(r -> r.bucket(name));
    });
  }

  @Test
  void restoreNeedsConsentOnceABlockNoLongerCancelsTheNamedUsers() {
    var named = statement("Allow", BOB, "GetObject", "/*", "{}");
    setPolicy(named, statement("Allow", EVERYONE, "GetObject", "/public/*", "{}"));
    setBlock(c -> c.restrictPublicBuckets(true));
    var request = JsonObject.of("to", retainFromNow());
    assertThat(read(bob, "secret/a")).isEqualTo(DENIED);
    ann.deleteObject(r -> r.bucket(bucket).key("secret/a"));

    setPolicy(named);

    assertThat(read(bob, "public/a")).isEqualTo(OK);
    assertThat(
            rest.call("POST", "/api/v1/buckets/" + bucket + "/restores", request.encode()).status())
        .isEqualTo(409);
  }

  @Test
  void blockThatForbidsPublicPoliciesDoesNotPutOneIntoForce() {
    setPolicy(statement("Allow", EVERYONE, "GetObject", "/*", "{}"));
    setBlock(c -> c.restrictPublicBuckets(true));
    assertThatThrownBy(() -> setBlock(c -> c.blockPublicAcls(true).blockPublicPolicy(true)))
        .hasMessageContaining("Keep RestrictPublicBuckets");
    var path = "/api/v1/buckets/" + bucket + "/public-access-block";
    assertThat(rest.call("PUT", path, "{\"flags\": [\"BlockPublicPolicy\"]}").status())
        .isEqualTo(400);
    assertThat(anonymousGet("public/a")).isEqualTo(403);
  }

  @Test
  void restoredBucketKeepsItsRestrictions() {
    var reader = createKey("bob", JsonObject.of(bucket, "read"));
    setPolicy(
        statement("Deny", BOB, "GetObject", "/secret/*", "{}"),
        statement("Allow", EVERYONE, "GetObject", "/public/*", "{}"));
    setBlock(c -> c.blockPublicPolicy(true));
    var moment = deleteBucketAfterAMoment();

    assertThat(restore(JsonObject.of("to", moment)).getJsonArray("warnings")).isEmpty();

    assertThat(read(reader, "secret/a")).isEqualTo(DENIED);
    assertThat(read(reader, "public/a")).isEqualTo(OK);
    assertThat(anonymousGet("public/a")).isEqualTo(403);
    var block = ann.getPublicAccessBlock(r -> r.bucket(bucket)).publicAccessBlockConfiguration();
    assertThat(block.blockPublicPolicy()).isTrue();

    // Terraform removes the settings of a bucket before the bucket.
    List<Runnable> removals =
        List.of(
            () -> ann.deleteBucketPolicy(r -> r.bucket(bucket)),
            () -> ann.deletePublicAccessBlock(r -> r.bucket(bucket)));
    for (var removal : removals) {
      var request = JsonObject.of("to", retainFromNow());
      removal.run();
      deleteBucketAfterAMoment();

      var warnings = restore(request).getJsonArray("warnings");

      assertThat(read(reader, "secret/a")).isEqualTo(DENIED);
      assertThat(warnings.encode()).contains("returns closed");
      assertThat(cli("buckets open " + bucket).code()).isZero();
      assertThat(read(reader, "secret/a")).isEqualTo(OK);
    }
  }

  private CliResult move(String source, String target) {
    return cli("buckets move %s/%s %s/%s".formatted(bucket, source, bucket, target));
  }

  private List<String> keys() {
    return ann.listObjectsV2(r -> r.bucket(bucket)).contents().stream().map(o -> o.key()).toList();
  }

  private String startMove(String[] token, String source, String target) {
    var path = "/api/v1/buckets/" + bucket + "/moves";
    var body = JsonObject.of("source", source, "target", target).encode();
    var started = rest.call("POST", path, body, token);
    assertThat(started.status()).as(started.response().body()).isEqualTo(202);
    return path + "/" + started.data().getString("id");
  }

  private JsonObject awaitMove(String path) {
    return await()
        .atMost(Duration.ofSeconds(30))
        .until(() -> rest.get(path).data(), move -> !move.getString("state").equals("running"));
  }

  @Test
  void movedObjectKeepsItsMetadataAndAccessEvenAtTheQuota() {
    var key = "secret/ü+%\"\\";
    put(
        ann,
        key,
        r ->
            r.contentType("text/x-odd")
                .metadata(Map.of("m", "1"))
                .tagging("t=1")
                .grantRead("id=bob")
                .checksumAlgorithm("SHA256")
                .serverSideEncryption("AES256"));
    var before = ann.headObject(r -> r.bucket(bucket).key(key).checksumMode("ENABLED"));
    var acl = ann.getObjectAcl(r -> r.bucket(bucket).key(key));
    assertThat(cli("buckets set " + bucket + " --quota 21B").code()).isZero();
    assertThat(put(ann, "more", _ -> {})).isNotEqualTo(OK);

    var result = move("secret/", "new");

    assertThat(result.code()).as(result.toString()).isZero();
    var moved = key.replace("secret", "new");
    assertThat(keys()).containsExactly("new/a", moved, "public/a");
    assertThat(ann.headObject(r -> r.bucket(bucket).key(moved).checksumMode("ENABLED")))
        .returns(before.eTag(), after -> after.eTag())
        .returns(before.checksumSHA256(), after -> after.checksumSHA256())
        .returns("text/x-odd", after -> after.contentType())
        .returns(Map.of("m", "1"), after -> after.metadata())
        .returns("AES256", after -> after.serverSideEncryptionAsString());
    assertThat(ann.getObjectTagging(r -> r.bucket(bucket).key(moved)).tagSet()).hasSize(1);
    assertThat(ann.getObjectAcl(r -> r.bucket(bucket).key(moved)).equalsBySdkFields(acl)).isTrue();
    assertThat(List.of(read(bob, moved), read(bob, "new/a"))).containsExactly(OK, DENIED);
  }

  @Test
  void moveLeavesWhatItCannotRenameAndRefusesBadInput() {
    ann.putBucketVersioning(
        r -> r.bucket(bucket).versioningConfiguration(v -> v.status("Enabled")));
    ann.putObjectLockConfiguration(
        r -> r.bucket(bucket).objectLockConfiguration(c -> c.objectLockEnabled("Enabled")));
    var longKey = "f/" + "x".repeat(1_022);
    Stream.of("f/", "folder/")
        .forEach(key -> ann.putObject(r -> r.bucket(bucket).key(key), RequestBody.empty()));
    Stream.of("f/ok", "f/taken", "folder/taken", longKey).forEach(key -> put(ann, key, _ -> {}));
    put(ann, "f/held", r -> r.objectLockLegalHoldStatus("ON"));

    var result = move("f/", "folder");

    assertThat(result.code()).isEqualTo(1);
    assertThat(result.out())
        .contains(
            "2 objects moved, 3 left", "delete markers", "legal hold", "1,024", "--overwrite");
    assertThat(keys())
        .containsExactly(
            "f/held",
            "f/taken",
            longKey,
            "folder/",
            "folder/ok",
            "folder/taken",
            "public/a",
            "secret/a");
    put(ann, "public/public/a", _ -> {});
    assertThat(move("public/", "").out()).contains("1 object moved", "Move it again");
    assertThat(keys()).contains("a", "public/public/a").doesNotContain("public/a");
    assertThat(List.of(move("no/", "b"), move("secret", "b"), move("f/ok", "b")))
        .allMatch(refused -> refused.code() != 0 && refused.err().contains("does not exist"));
    assertThat(cli("buckets move %s/a other/a".formatted(bucket)).err())
        .contains("stays in its bucket");
    assertThat(cli("buckets move photos/a photos/b").err()).contains("trees");
  }

  @Test
  void moveDoesNoMoreThanACopyAndADeleteOfItsCaller() {
    Stream.of("in/ok", "in/kept", "in/barred").forEach(key -> put(ann, key, _ -> {}));
    put(ann, "in/hidden", r -> r.tagging("class=secret"));
    put(ann, "in/open", r -> r.acl("public-read"));
    var secret = "{'StringEquals':{'s3:ExistingObjectTag/class':'secret'}}";
    setPolicy(
        statement("Deny", BOB, "GetObject", "/*", secret),
        statement("Deny", BOB, "DeleteObject", "/in/kept", "{}"),
        statement("Deny", BOB, "PutObject", "/out/barred", "{}"),
        statement(
            "Deny", BOB, "PutObject", "/*", "{'StringEquals':{'s3:x-amz-acl':'public-read'}}"),
        statement(
            "Deny", BOB, "PutObject", "/*", "{'NotIpAddress':{'aws:SourceIp':'127.0.0.0/8'}}"),
        statement("Deny", BOB, "ListBucket", "", "{'StringLike':{'s3:prefix':'secret/*'}}"));
    var token = createToken(bucket);

    var path = startMove(token, "in/", "out/");

    assertThat(awaitMove(path).getJsonObject("left_by_reason"))
        .isEqualTo(JsonObject.of("denied", 4));
    assertThat(keys()).filteredOn(key -> key.startsWith("out/")).containsExactly("out/ok");
    assertThat(rest.call("GET", path, null, token).status()).isEqualTo(200);
    assertThat(rest.call("DELETE", path, null, createToken(bucket)).status()).isEqualTo(404);
    for (var source : List.of("secret/", "secret/missing")) {
      var body = JsonObject.of("source", source, "target", "out/").encode();
      assertThat(rest.call("POST", "/api/v1/buckets/" + bucket + "/moves", body, token).status())
          .isEqualTo(403);
    }
  }

  @Test
  void resumedMoveSparesNewWritesAndEndsWithItsTokenOrItsBucket() throws Exception {
    var grants = JsonObject.of(bucket, "write");
    var issued = admin("POST", "/api/v1/tokens", JsonObject.of("user", "bob", "grants", grants));
    String[] token = {"Authorization", "Bearer " + issued.getString("token")};
    var path = startMove(token, "secret/", "new/");
    awaitMove(path);

    put(ann, "secret/a", _ -> {});
    assertThat(runAgain(path).getJsonObject("left_by_reason"))
        .isEqualTo(JsonObject.of("changed", 1));

    assertThat(rest.call("DELETE", "/api/v1/tokens/" + issued.getString("id"), null).status())
        .isEqualTo(200);
    assertThat(runAgain(path).getString("error")).contains("no longer valid");

    path = startMove(new String[0], "secret/", "other/");
    awaitMove(path);
    keys().forEach(key -> ann.deleteObject(r -> r.bucket(bucket).key(key)));
    ann.deleteBucket(r -> r.bucket(bucket));
    ann.createBucket(r -> r.bucket(bucket));
    put(ann, "secret/a", _ -> {});
    assertThat(runAgain(path).getString("error")).contains("bucket was deleted");
    assertThat(keys()).containsExactly("secret/a");
  }

  /// Puts a move back to its start, as if it had been held up until now.
  private JsonObject runAgain(String path) throws Exception {
    new NodeDatabase(node.data())
        .execute(
            "UPDATE object_move SET state = 'running', next_entry = 0 WHERE id = '%s'"
                .formatted(path.substring(path.lastIndexOf('/') + 1)));
    // Even a refused request wakes the runner.
    move("missing", "b");
    return awaitMove(path);
  }

  private CliResult cli(String command) {
    return CliResult.run(Map.of("KINTSUGI_URL", node.httpUrl()), command.split(" ", -1));
  }

  @Test
  void bucketUnderAnotherNameIsClosedAtFirstAndKeepsTheDenialsOfItsOldName() {
    var name = bucket + "-old";
    var denial =
        """
        {"Statement": [{"Effect": "Allow", "Action": "s3:*", "Resource": "*"},
          {"Effect": "Deny", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::%s/public/*"}]}
        """
            .formatted(bucket);
    var all = JsonObject.of("*", "read");
    var denied = createKey(JsonObject.of("user", "ann", "grants", all, "policy", denial));
    var stranger = createKey("bob", JsonObject.of(name, "owner"));
    var root = createKey("admin", JsonObject.of("*", "owner"));
    setPolicy(statement("Deny", BOB, "GetObject", "/secret/*", "{}"));
    var moment = deleteBucketAfterAMoment();

    var restore = restore(JsonObject.of("to", moment, "as", name));
    bucket = name;

    assertThat(read(stranger, "public/a")).isEqualTo(DENIED);
    assertThat(outcome(() -> stranger.deleteBucketPolicy(r -> r.bucket(name)))).isEqualTo(DENIED);
    assertThat(restore.getJsonArray("warnings").encode()).contains("returns closed");
    assertThat(rest.get("/api/v1/buckets/" + name).data().getString("warning")).contains("Closed");
    assertThat(read(root, "secret/a")).isEqualTo(OK);

    var opened = cli("buckets open " + name);
    assertThat(opened.code()).as(opened.toString()).isZero();
    assertThat(read(stranger, "public/a")).isEqualTo(OK);
    assertThat(read(stranger, "secret/a")).isEqualTo(DENIED);
    assertThat(read(denied, "public/a")).isEqualTo(DENIED);
    assertThat(read(denied, "secret/a")).isEqualTo(OK);
  }

  @Test
  void ownerOfALaterBucketOfTheNameDoesNotReachTheRestoredOne() {
    var moment = deleteBucketAfterAMoment();
    var next = createKey("bob", JsonObject.of(bucket, "owner"));
    next.createBucket(r -> r.bucket(bucket));
    assertThat(next.listObjectVersions(r -> r.bucket(bucket)).versions()).isEmpty();
    next.deleteBucket(r -> r.bucket(bucket));

    restore(JsonObject.of("to", moment));

    assertThat(read(next, "secret/a")).isEqualTo(DENIED);
    var outdated = cli("buckets set " + bucket + "~1 --soft-delete off --confirm-purge");
    assertThat(outdated.code()).isNotZero();
    assertThat(outdated.toString()).contains("buckets list --deleted");
  }

  @Test
  void restoredObjectKeepsItsUsersButNoWithdrawnGrantOrMissingTag() {
    var reader = createKey("ann", JsonObject.of(bucket, "read"));
    var secret = "{'StringEquals':{'s3:ExistingObjectTag/class':'secret'}}";
    setPolicy(statement("Deny", EVERYONE, "GetObject", "/*", secret));
    for (var key : List.of("deleted", "overwritten", "withdrawn")) {
      put(ann, key, r -> r.grantRead("id=bob"));
    }
    put(ann, "published", r -> r.acl("public-read"));
    put(ann, "classified", r -> r.tagging("color=red"));
    put(ann, "declassified", r -> r.tagging("class=secret"));
    var request = JsonObject.of("to", retainFromNow());
    var other = RequestBody.fromString("other");
    for (var key : List.of("overwritten", "withdrawn")) {
      ann.putObject(r -> r.bucket(bucket).key(key), other);
    }
    ann.putObjectAcl(r -> r.bucket(bucket).key("withdrawn").acl("private"));
    ann.putObject(r -> r.bucket(bucket).key("classified").tagging("class=secret&color=x"), other);
    ann.putObject(r -> r.bucket(bucket).key("declassified").tagging("class=open"), other);
    for (var key : List.of("deleted", "published", "withdrawn")) {
      ann.deleteObject(r -> r.bucket(bucket).key(key));
    }

    var counts = restore(request).getJsonObject("counts");

    assertThat(Stream.of("deleted", "overwritten", "withdrawn").map(key -> read(bob, key)))
        .containsExactly(OK, OK, DENIED);
    assertThat(anonymousGet("published")).isEqualTo(403);
    assertThat(counts.getInteger("acl_reduced")).isEqualTo(2);
    assertThat(List.of(read(reader, "classified"), read(reader, "declassified")))
        .containsOnly(DENIED);
    assertThat(ann.getObjectTagging(r -> r.bucket(bucket).key("classified")).tagSet())
        .extracting(Tag::value)
        .containsExactlyInAnyOrder("secret", "red");

    ann.putObjectAcl(r -> r.bucket(bucket).key("deleted").acl("private"));
    assertThat(restore(request).getJsonObject("counts").getInteger("unchanged")).isEqualTo(8);
    assertThat(read(bob, "deleted")).isEqualTo(DENIED);

    // Another Deny needs no consent, but an Allow that came after the deletion does.
    ann.deleteObject(r -> r.bucket(bucket).key("secret/a"));
    var denial = statement("Deny", EVERYONE, "GetObject", "/*", secret);
    setPolicy(statement("Deny", BOB, "PutObject", "/*", "{}"), denial);
    restore(request);
    ann.deleteObject(r -> r.bucket(bucket).key("secret/a"));
    setPolicy(statement("Allow", EVERYONE, "GetObject", "/*", "{}"), denial);
    var path = "/api/v1/buckets/" + bucket + "/restores";
    for (var body : List.of(request, JsonObject.of())) {
      var refused = rest.call("POST", path, body.encode());
      assertThat(refused.status()).isEqualTo(409);
      assertThat(refused.response().body()).contains("wider-access");
    }
    assertThat(restore(request.copy().put("dry_run", true)).getJsonArray("warnings").encode())
        .contains("wider");
    ann.deleteObject(r -> r.bucket(bucket).key("public/a"));
    restore(JsonObject.of("prefixes", JsonArray.of("public/")));
    assertThat(List.of(anonymousGet("public/a"), anonymousGet("secret/a")))
        .containsExactly(200, 403);
    var accepted =
        cli(
            "buckets restore %s --to %s --accept-risk wider-access"
                .formatted(bucket, request.getString("to")));
    assertThat(accepted.code()).as(accepted.toString()).isZero();
    assertThat(anonymousGet("secret/a")).isEqualTo(200);
  }

  @Test
  void copyKeepsTheTagsThatARejoinHasKeptButGetsItsOwnAcl() throws Exception {
    var secret = "{'StringEquals':{'s3:ExistingObjectTag/class':'secret'}}";
    setPolicy(statement("Deny", BOB, "GetObject", "/*", secret));
    var reader = createKey("bob", JsonObject.of(bucket, "read"));
    putAsAfterRejoin("k", Map.of("tag:class", "secret"));
    putAsAfterRejoin("harmless", Map.of("tag:color", "red"));

    assertThat(copy(ann, "k", _ -> {})).isEqualTo(OK);
    assertThat(copy(ann, "copy", r -> r.destinationKey("again").taggingDirective("REPLACE")))
        .isEqualTo(OK);
    assertThat(copy(ann, "k", r -> r.destinationKey("k").metadataDirective("REPLACE")))
        .isEqualTo(OK);
    assertThat(copy(ann, "harmless", r -> r.destinationKey("shared").grantRead("id=bob")))
        .isEqualTo(OK);

    assertThat(Stream.of("copy", "again", "k").map(key -> read(reader, key))).containsOnly(DENIED);
    assertThat(read(bob, "shared")).isEqualTo(OK);
    assertThat(
            List.of(copyPart("k", null), copyPart("k", "class=secret"), copyPart("harmless", null)))
        .containsExactly(DENIED, OK, OK);
  }

  @Test
  void aclThatARejoinHasKeptIsShownAndOutlastsARestore() throws Exception {
    putAsAfterRejoin("k", Map.of("acl", "ann=FULL_CONTROL", "tag:color", "red"));
    var shown = ann.getObjectAcl(r -> r.bucket(bucket).key("k")).grants();
    var request = JsonObject.of("to", retainFromNow());
    copy(ann, "k", r -> r.destinationKey("k").metadataDirective("REPLACE").grantRead("id=bob"));
    ann.deleteObject(r -> r.bucket(bucket).key("k"));

    restore(request);

    assertThat(List.of(read(ann, "k"), read(bob, "k"))).containsExactly(OK, DENIED);
    assertThat(shown).isEmpty();
  }

  @Test
  void restoreTakesTheRestrictionsThatARejoinHasKeptForALaterVersion() throws Exception {
    var secret = "{'StringEquals':{'s3:ExistingObjectTag/class':'secret'}}";
    setPolicy(statement("Deny", BOB, "GetObject", "/*", secret));
    var keys = List.of("tagged", "withdrawn");
    keys.forEach(key -> put(ann, key, r -> r.grantRead("id=bob")));
    var request = JsonObject.of("to", retainFromNow());
    var other = RequestBody.fromString("other");
    keys.forEach(key -> ann.putObject(r -> r.bucket(bucket).key(key), other));
    overwriteByRejoin("tagged", Map.of("acl", "bob=READ", "tag:class", "secret"));
    overwriteByRejoin("withdrawn", Map.of("acl", "ann=FULL_CONTROL"));

    restore(request);

    assertThat(keys.stream().map(key -> read(bob, key))).containsOnly(DENIED);
  }

  private void putAsAfterRejoin(String key, Map<String, String> former) throws Exception {
    put(ann, key, _ -> {});
    overwriteByRejoin(key, former);
  }

  /// Leaves the object without tags and shared with Bob, and with these former attributes.
  private void overwriteByRejoin(String key, Map<String, String> former) throws Exception {
    var attributes = new JsonObject(Map.copyOf(FormerAccess.remember(former, Map.of())));
    new NodeDatabase(node.data())
        .execute(
            """
            UPDATE version SET attributes = attributes || '%s' WHERE version_id = (
              SELECT version_id FROM object JOIN bucket USING (bucket_id)
               WHERE name = '%s' AND key = '%s')
            """
                .formatted(attributes.encode(), bucket, key));
    ann.putObjectAcl(r -> r.bucket(bucket).key(key).grantRead("id=bob"));
  }

  /// Turns on soft delete, and returns a time to restore to.
  private String retainFromNow() {
    admin("PUT", "/api/v1/buckets/" + bucket, JsonObject.of("soft_delete", "1h"));
    return Instant.now().toString();
  }

  private String deleteBucketAfterAMoment() {
    var moment = retainFromNow();
    List.of("public/a", "secret/a")
        .forEach(key -> ann.deleteObject(r -> r.bucket(bucket).key(key)));
    ann.deleteBucket(r -> r.bucket(bucket));
    return moment;
  }

  private JsonObject restore(JsonObject request) {
    var started = rest.call("POST", "/api/v1/buckets/" + bucket + "/restores", request.encode());
    assertThat(started.status()).as(started.response().body()).isEqualTo(202);
    var path =
        "/api/v1/buckets/%s/restores/%s"
            .formatted(started.data().getString("bucket"), started.data().getString("id"));
    var ended =
        await()
            .atMost(Duration.ofMinutes(1))
            .until(() -> rest.get(path).data(), task -> !task.getString("state").equals("running"));
    assertThat(ended.getString("state")).as(ended.encode()).isEqualTo("done");
    return ended;
  }

  @Test
  void deniedWriterCannotShareTheObject() {
    var writer = createKey("bob", JsonObject.of(bucket, "write"));
    setPolicy(statement("Deny", BOB, "GetObject", "/secret/*", "{}"));
    for (var key : List.of("secret/a", "public/a")) {
      Stream<Runnable> calls =
          Stream.of(
              () -> writer.putObjectAcl(r -> r.bucket(bucket).key(key).acl("public-read")),
              () -> writer.putObjectAcl(r -> r.bucket(bucket).key(key).grantWriteACP("id=eve")));
      assertThat(calls.map(BucketAuthorizationIT::outcome))
          .containsOnly(key.startsWith("secret") ? DENIED : OK);
    }
    writer.putObjectAcl(r -> r.bucket(bucket).key("secret/a").acl("private"));
  }

  @Test
  void conditionsOfABatchDeleteAreAuthorizedForEachKey() {
    put(ann, "tagged", r -> r.tagging("class=secret"));
    setPolicy(
        statement(
            "Deny",
            EVERYONE,
            "GetObject",
            "/*",
            "{'StringEquals':{'s3:ExistingObjectTag/class':'secret'}}"),
        statement("Deny", EVERYONE, "DeleteObject", "/*", "{'Null':{'s3:if-match':true}}"));
    var keys =
        List.of(
            ObjectIdentifier.builder().key("tagged").eTag("guess").build(),
            ObjectIdentifier.builder().key("public/a").eTag("guess").build(),
            ObjectIdentifier.builder().key("secret/a").build());
    assertThat(ann.deleteObjects(r -> r.bucket(bucket).delete(d -> d.objects(keys))).errors())
        .extracting(S3Error::key, S3Error::code)
        .containsExactlyInAnyOrder(
            tuple("tagged", DENIED),
            tuple("public/a", "PreconditionFailed"),
            tuple("secret/a", DENIED));
  }

  @Test
  void conditionsSeeTheConnectionAndTheHeaders() {
    var condition =
        "{'IpAddress':{'aws:SourceIp':'%s'},'Bool':{'aws:SecureTransport':false},"
            + "'DateGreaterThan':{'aws:CurrentTime':'2020-01-01T00:00:00Z'},"
            + "'StringLike':{'aws:Referer':'https://example.com/*'}}";
    String[] headers = {"Referer", "https://example.com/page", "X-Forwarded-For", "10.0.0.1"};
    setPolicy(statement("Allow", EVERYONE, "GetObject", "/*", condition.formatted("127.0.0.0/8")));
    assertThat(anonymousGet("public/a", headers)).isEqualTo(200);
    assertThat(anonymousGet("public/a")).isEqualTo(403);
    setPolicy(statement("Allow", EVERYONE, "GetObject", "/*", condition.formatted("10.0.0.0/8")));
    assertThat(anonymousGet("public/a", headers)).isEqualTo(403);
  }

  @Test
  void denyBindsTheOwnerWhoCanStillRemoveThePolicy() {
    setPolicy(statement("Deny", EVERYONE, "*", "*", "{}"));
    assertThat(read(ann, "public/a")).isEqualTo(DENIED);
    assertThat(outcome(() -> ann.deleteBucket(r -> r.bucket(bucket)))).isEqualTo(DENIED);
    ann.deleteBucketPolicy(r -> r.bucket(bucket));
    assertThat(read(ann, "public/a")).isEqualTo(OK);
  }

  @Test
  void prefixGrantsSeparateTenantsWhoCreateTheirOwnBuckets() {
    var red = createKey("ann", JsonObject.of("red-*", "owner"));
    var blue = createKey("bob", JsonObject.of("blue-*", "owner", "red-pub*", "read"));
    Stream.of("red-data", "red-public").forEach(name -> red.createBucket(r -> r.bucket(name)));
    blue.createBucket(r -> r.bucket("blue-data"));

    assertThat(red.listBuckets().buckets())
        .extracting(Bucket::name)
        .containsExactly("red-data", "red-public");
    assertThat(blue.listBuckets().buckets())
        .extracting(Bucket::name)
        .containsExactly("blue-data", "red-public");
    assertThat(Stream.of("red", "redx-data", "x-red-data", "blue-new"))
        .allMatch(name -> outcome(() -> red.createBucket(r -> r.bucket(name))).equals(DENIED));
    assertThat(outcome(() -> blue.listObjectsV2(r -> r.bucket("red-data")))).isEqualTo(DENIED);
    assertThat(outcome(() -> blue.listObjectsV2(r -> r.bucket("red-public")))).isEqualTo(OK);
    assertThat(outcome(() -> blue.putObject(r -> r.bucket("red-public").key("a"), BODY)))
        .isEqualTo(DENIED);
  }

  @Test
  void deleteObjectsAuthorizesEachKey() {
    setPolicy(statement("Allow", BOB, "DeleteObject", "/public/*", "{}"));
    assertDeletesOnlyThePublicKey(bob);
    var version = ObjectIdentifier.builder().key("public/a").versionId("null").build();
    assertThat(bob.deleteObjects(r -> r.bucket(bucket).delete(d -> d.objects(version))).errors())
        .extracting(S3Error::code)
        .containsExactly(DENIED);
  }

  @Test
  void etagConditionNeedsReadAccess() {
    setPolicy(
        statement("Allow", BOB, "*Object", "/public/*", "{}"),
        statement("Allow", BOB, "PutObject", "/*", "{}"),
        statement("Allow", BOB, "DeleteObject", "/*", "{}"));
    assertThat(put(bob, "public/a", r -> r.ifMatch("guess"))).isEqualTo("PreconditionFailed");
    assertThat(put(bob, "secret/a", r -> r.ifMatch("guess"))).isEqualTo(DENIED);
    assertThat(put(bob, "secret/a", r -> r.ifNoneMatch("guess"))).isEqualTo("InvalidRequest");
    assertThat(put(bob, "secret/a", r -> r.ifNoneMatch("*"))).isEqualTo("PreconditionFailed");
    assertThat(
            outcome(() -> bob.deleteObject(r -> r.bucket(bucket).key("secret/a").ifMatchSize(1L))))
        .isEqualTo(DENIED);
    var etag = ObjectIdentifier.builder().key("secret/a").eTag("guess").build();
    var size = ObjectIdentifier.builder().key("secret/a").size(1L).build();
    assertThat(bob.deleteObjects(r -> r.bucket(bucket).delete(d -> d.objects(etag, size))).errors())
        .extracting(S3Error::code)
        .containsExactly(DENIED, DENIED);
  }

  @Test
  void policyCanRequireEncryption() {
    var unencrypted = "{'Null':{'s3:x-amz-server-side-encryption':'true'}}";
    setPolicy(statement("Deny", EVERYONE, "PutObject", "/*", unencrypted));
    assertThat(put(ann, "k", _ -> {})).isEqualTo(DENIED);
    assertThat(put(ann, "k", r -> r.serverSideEncryption(""))).isNotEqualTo(OK);
    assertThat(put(ann, "k", r -> r.serverSideEncryption("AES256").acl("public-read")))
        .isEqualTo(OK);
    assertThat(anonymous.get("/" + bucket + "/k").response().body()).isEqualTo("content");
    assertThat(copy(ann, "k", r -> r.serverSideEncryption("AES256"))).isEqualTo(OK);
    assertThat(anonymousGet("copy")).isEqualTo(403);
    assertThat(copy(ann, "k", r -> r.serverSideEncryption("AES256").acl("public-read")))
        .isEqualTo(OK);
    assertThat(anonymousGet("copy")).isEqualTo(200);
  }

  @Test
  void conditionsSeeExistingAndRequestedTags() {
    var open = "{'StringEquals':{'s3:ExistingObjectTag/class':'open'}}";
    var requested = "{'StringEquals':{'s3:RequestObjectTag/class':'open'}}";
    setPolicy(
        statement("Allow", EVERYONE, "GetObject", "/*", open),
        statement("Allow", BOB, "PutObject", "/*", "{}"),
        statement("Allow", BOB, "PutObjectTagging", "/*", requested));
    assertThat(anonymousGet("public/a")).isEqualTo(403);
    assertThat(tag(bob, "closed")).isEqualTo(DENIED);
    assertThat(tag(bob, "open")).isEqualTo(OK);
    assertThat(anonymousGet("public/a")).isEqualTo(200);
    assertThat(put(bob, "k", r -> r.tagging("class=closed"))).isEqualTo(DENIED);
    assertThat(put(bob, "k", r -> r.tagging("class=op%65n"))).isEqualTo(OK);

    // Bob may read the object, but not its tags.
    assertThat(copy(bob, "k", _ -> {})).isEqualTo(DENIED);
    assertThat(anonymousGet("copy")).isEqualTo(403);
    assertThat(copy(ann, "k", _ -> {})).isEqualTo(OK);
    assertThat(anonymousGet("copy")).isEqualTo(200);
  }

  @Test
  void copyCannotBringInTagsThatThePolicyForbids() {
    put(ann, "open", r -> r.tagging("class=open"));
    put(ann, "closed", r -> r.tagging("class=closed"));
    var read = statement("Allow", BOB, "Get*", "/*", "{}");
    var write = statement("Allow", BOB, "PutObject", "/*", "{}");
    setPolicy(read, write);
    assertThat(copy(bob, "open", _ -> {})).isEqualTo(DENIED);
    assertThat(copy(bob, "open", r -> r.taggingDirective("REPLACE"))).isEqualTo(OK);
    assertThat(copy(bob, "public/a", _ -> {})).isEqualTo(OK);

    var open = "{'StringEquals':{'s3:RequestObjectTag/class':'open'}}";
    for (var action : List.of("PutObject", "PutObjectTagging")) {
      setPolicy(statement("Deny", EVERYONE, action, "/*", open));
      assertThat(copy(ann, "closed", _ -> {})).isEqualTo(OK);
      assertThat(copy(ann, "open", _ -> {})).isEqualTo(DENIED);
      assertThat(ann.getObjectTagging(r -> r.bucket(bucket).key("copy")).tagSet())
          .extracting(Tag::value)
          .containsExactly("closed");
    }
  }

  @Test
  void multipartUploadKeepsTheTagsThatThePolicyRequired() {
    var untagged = "{'StringNotEquals':{'s3:RequestObjectTag/class':'closed'}}";
    setPolicy(statement("Deny", EVERYONE, "PutObject", "/*", untagged));
    var id =
        ann.createMultipartUpload(r ->
                r.bucket(bucket)
                    .key("k")
                    .tagging("class=closed")
                    .overrideConfiguration(
                        c -> c.putHeader("x-amz-copy-source", bucket + "/public/a")))
            .uploadId();
    var etag =
        ann.uploadPart(r -> r.bucket(bucket).key("k").uploadId(id).partNumber(1), BODY).eTag();
    var part = CompletedPart.builder().partNumber(1).eTag(etag).build();
    ann.completeMultipartUpload(
        r -> r.bucket(bucket).key("k").uploadId(id).multipartUpload(u -> u.parts(part)));

    assertThat(ann.getObjectTagging(r -> r.bucket(bucket).key("k")).tagSet())
        .extracting(Tag::value)
        .containsExactly("closed");
  }

  private String tag(S3Client caller, String value) {
    var tag = Tag.builder().key("class").value(value).build();
    return outcome(() ->
        caller.putObjectTagging(r -> r.bucket(bucket).key("public/a").tagging(t -> t.tagSet(tag))));
  }

  @Test
  void policyCanLimitTheRetentionPeriod() {
    bucket = "locked";
    ann.createBucket(r -> r.bucket(bucket).objectLockEnabledForBucket(true));
    var tooLong = "{'NumericGreaterThan':{'s3:object-lock-remaining-retention-days':10}}";
    setPolicy(statement("Deny", EVERYONE, "PutObjectRetention", "/*", tooLong));
    for (int days : new int[] {5, 20}) {
      var until = Instant.now().plus(Duration.ofDays(days));
      var expected = days < 10 ? OK : DENIED;
      assertThat(
              put(ann, "k", r -> r.objectLockMode("GOVERNANCE").objectLockRetainUntilDate(until)))
          .isEqualTo(expected);
      var retention =
          ObjectLockRetention.builder()
              .mode("GOVERNANCE")
              .retainUntilDate(until.plusSeconds(60))
              .build();
      assertThat(
              outcome(() ->
                  ann.putObjectRetention(r -> r.bucket(bucket).key("k").retention(retention))))
          .isEqualTo(expected);
    }
  }

  @Test
  void anonymousFormNeedsWriteAccess() {
    var field = "--b\r\nContent-Disposition: form-data; name=\"%s\"\r\n\r\n%s\r\n";
    var form =
        field.formatted("key", "k")
            + field.formatted("acl", "public-read")
            + field.formatted("file", "content")
            + "--b--\r\n";
    String[] type = {"Content-Type", "multipart/form-data; boundary=b"};
    assertThat(anonymous.call("POST", "/" + bucket, form, type).status()).isEqualTo(403);
    ann.putBucketAcl(r -> r.bucket(bucket).acl("public-read-write"));
    assertThat(anonymous.call("POST", "/" + bucket, form, type).status()).isEqualTo(204);
    assertThat(anonymousGet("k")).isEqualTo(200);
  }

  private void assertDeletesOnlyThePublicKey(S3Client caller) {
    var keys =
        Stream.of("public/a", "secret/a")
            .map(k -> ObjectIdentifier.builder().key(k).build())
            .toList();
    var result = caller.deleteObjects(r -> r.bucket(bucket).delete(d -> d.objects(keys)));
    assertThat(result.deleted()).extracting(DeletedObject::key).containsExactly("public/a");
    assertThat(result.errors())
        .extracting(S3Error::key, S3Error::code)
        .containsExactly(tuple("secret/a", DENIED));
    assertThat(read(ann, "public/a")).isEqualTo("NoSuchKey");
    assertThat(read(ann, "secret/a")).isEqualTo(OK);
  }

  @Test
  void copyNeedsItsSourceAndDoesNotInheritTheAcl() {
    setPolicy(statement("Allow", BOB, "PutObject", "/*", "{}"));
    assertThat(copy(bob, "public/a", _ -> {})).isEqualTo(DENIED);
    assertThat(copy(bob, "missing", _ -> {})).isEqualTo(DENIED);
    ann.putObjectAcl(r -> r.bucket(bucket).key("public/a").acl("public-read"));
    assertThat(copy(bob, "public/a", _ -> {})).isEqualTo(OK);
    assertThat(anonymousGet("copy")).isEqualTo(403);
    assertThat(copy(bob, "public/a", r -> r.acl("public-read"))).isEqualTo(DENIED);
    assertThat(copy(ann, "public/a", r -> r.acl("public-read"))).isEqualTo(OK);
    assertThat(anonymousGet("copy")).isEqualTo(200);

    var source = "{'StringLike':{'s3:x-amz-copy-source':'/" + bucket + "/secret/*'}}";
    setPolicy(statement("Deny", EVERYONE, "PutObject", "/*", source));
    assertThat(copy(ann, "secret/a", _ -> {})).isEqualTo(DENIED);
    assertThat(copy(ann, "public/a", _ -> {})).isEqualTo(OK);
  }

  @Test
  void multipartUploadIsCheckedAndGetsItsAclWhenItIsCreated() {
    setPolicy(
        statement(
            "Deny",
            EVERYONE,
            "PutObject",
            "/*",
            "{'StringNotEquals':{'s3:x-amz-acl':'public-read'}}"));
    assertThat(outcome(() -> ann.createMultipartUpload(r -> r.bucket(bucket).key("k"))))
        .isEqualTo(DENIED);
    var id =
        ann.createMultipartUpload(r -> r.bucket(bucket).key("k").acl("public-read")).uploadId();
    var etag =
        ann.uploadPart(r -> r.bucket(bucket).key("k").uploadId(id).partNumber(1), BODY).eTag();
    assertThat(ann.listParts(r -> r.bucket(bucket).key("k").uploadId(id)).owner().id())
        .isEqualTo("ann");
    var part = CompletedPart.builder().partNumber(1).eTag(etag).build();
    ann.completeMultipartUpload(
        r -> r.bucket(bucket).key("k").uploadId(id).multipartUpload(u -> u.parts(part)));
    assertThat(anonymousGet("k")).isEqualTo(200);
  }

  @Test
  void objectAclBelongsToOneVersion() {
    ann.putBucketVersioning(
        r -> r.bucket(bucket).versioningConfiguration(v -> v.status("Enabled")));
    var shared = ann.putObject(r -> r.bucket(bucket).key("k").acl("public-read"), BODY).versionId();
    assertThat(anonymousGet("k")).isEqualTo(200);
    put(ann, "k", r -> r.acl("private"));
    assertThat(anonymousGet("k")).isEqualTo(403);
    assertThat(anonymousGet("k", "Range", "bytes=100-", "If-None-Match", "*")).isEqualTo(403);
    assertThat(anonymousGet("k?versionId=" + shared)).isEqualTo(200);
    ann.putObjectAcl(r -> r.bucket(bucket).key("k").versionId(shared).acl("authenticated-read"));
    assertThat(anonymousGet("k?versionId=" + shared)).isEqualTo(403);
    bob.getObjectAsBytes(r -> r.bucket(bucket).key("k").versionId(shared));
  }

  @Test
  void explicitAclsAreValidatedAndRoundTrip() {
    assertThat(put(ann, "k", r -> r.grantRead("id=\"bob\"").grantReadACP("id=bob"))).isEqualTo(OK);
    var acl = bob.getObjectAcl(r -> r.bucket(bucket).key("k"));
    assertThat(acl.owner().id()).isEqualTo("ann");
    assertThat(describe(acl.grants())).containsExactly("bob READ", "bob READ_ACP");
    assertThat(outcome(() -> bob.putObjectAcl(r -> r.bucket(bucket).key("k").acl("public-read"))))
        .isEqualTo(DENIED);

    ann.putBucketAcl(
        r -> r.bucket(bucket).accessControlPolicy(p -> p.owner(acl.owner()).grants(acl.grants())));
    assertThat(bob.getBucketAcl(r -> r.bucket(bucket)).grants()).isEqualTo(acl.grants());
    assertThat(bob.listObjectsV2(r -> r.bucket(bucket)).keyCount()).isEqualTo(3);
    assertThat(read(bob, "secret/a")).isEqualTo(DENIED);
    assertThat(read(bob, "missing")).isEqualTo("NoSuchKey");

    assertThat(put(ann, "k", r -> r.acl("public"))).isEqualTo("InvalidArgument");
    assertThat(put(ann, "k", r -> r.grantRead("id=no=body"))).isEqualTo("InvalidArgument");
    assertThat(put(ann, "k", r -> r.grantRead("id=AllUsers"))).isEqualTo("InvalidArgument");
    assertThat(put(ann, "k", r -> r.grantRead("emailAddress=A@b.c")))
        .isEqualTo("UnresolvableGrantByEmailAddress");
    assertThat(put(ann, "k", r -> r.acl("private").grantRead("id=bob")))
        .isEqualTo("InvalidRequest");
    assertThat(outcome(() -> ann.putBucketAcl(r -> r.bucket(bucket))))
        .isEqualTo("MalformedACLError");
  }

  @Test
  void ownershipControlsDecideWhoOwnsNewObjects() {
    ann.putBucketAcl(r -> r.bucket(bucket).acl("public-read-write"));
    put(bob, "by-bob", r -> r.acl("bucket-owner-full-control"));
    assertThat(anonymous.call("PUT", "/" + bucket + "/by-nobody", "x").status()).isEqualTo(200);
    assertThat(setOwnership("BucketOwnerPreferred")).isEqualTo(OK);
    put(bob, "by-transfer", r -> r.acl("bucket-owner-full-control"));
    assertOwners("bob", "ann", "ann");

    assertThat(setOwnership("BucketOwnerEnforced"))
        .isEqualTo("InvalidBucketAclWithObjectOwnership");
    ann.putBucketAcl(r -> r.bucket(bucket).acl("private"));
    put(ann, "k", r -> r.acl("public-read"));
    assertThat(setOwnership("BucketOwnerEnforced")).isEqualTo(OK);
    assertOwners("ann", "ann", "ann");
    assertThat(anonymousGet("k")).isEqualTo(403);
    assertThat(put(ann, "k", r -> r.acl("public-read"))).isEqualTo("AccessControlListNotSupported");
    assertThat(put(ann, "other", r -> r.acl("bucket-owner-full-control"))).isEqualTo(OK);

    ann.deleteBucketOwnershipControls(r -> r.bucket(bucket));
    assertOwners("bob", "ann", "ann");
    assertThat(anonymousGet("k")).isEqualTo(403);
  }

  private void assertOwners(String... owners) {
    assertThat(ann.listObjects(r -> r.bucket(bucket).prefix("by-")).contents())
        .map(object -> object.owner().id())
        .containsExactly(owners);
    assertThat(
            ann.listObjectsV2(r -> r.bucket(bucket).prefix("by-").delimiter("/").fetchOwner(true))
                .contents())
        .map(object -> object.owner().id())
        .containsExactly(owners);
    assertThat(ann.listObjectVersions(r -> r.bucket(bucket).prefix("by-")).versions())
        .map(version -> version.owner().id())
        .containsExactly(owners);
  }

  private String setOwnership(String ownership) {
    var rule = OwnershipControlsRule.builder().objectOwnership(ownership).build();
    return outcome(() ->
        ann.putBucketOwnershipControls(
            r -> r.bucket(bucket).ownershipControls(c -> c.rules(rule))));
  }

  @Test
  void publicAccessBlockRefusesNewAndDisablesExistingPublicAccess() {
    var open = statement("Allow", EVERYONE, "GetObject", "/public/*", "{}");
    setPolicy(open);
    put(ann, "k", r -> r.acl("public-read"));

    setBlock(c -> c.blockPublicAcls(true).blockPublicPolicy(true));
    assertThat(put(ann, "new", r -> r.acl("authenticated-read"))).isEqualTo(DENIED);
    assertThat(outcome(() -> ann.putBucketAcl(r -> r.bucket(bucket).acl("public-read"))))
        .isEqualTo(DENIED);
    assertThat(outcome(() -> setPolicy(open))).isEqualTo(DENIED);
    assertThat(List.of(anonymousGet("k"), anonymousGet("public/a"))).containsOnly(200);

    setBlock(c -> c.ignorePublicAcls(true).restrictPublicBuckets(true));
    var stored = ann.getPublicAccessBlock(r -> r.bucket(bucket)).publicAccessBlockConfiguration();
    assertThat(List.of(stored.blockPublicAcls(), stored.ignorePublicAcls()))
        .containsExactly(false, true);
    assertThat(List.of(anonymousGet("k"), anonymousGet("public/a"))).containsOnly(403);

    ann.deletePublicAccessBlock(r -> r.bucket(bucket));
    assertThat(List.of(anonymousGet("k"), anonymousGet("public/a"))).containsExactly(403, 200);
  }

  private void setBlock(Consumer<PublicAccessBlockConfiguration.Builder> flags) {
    ann.putPublicAccessBlock(r -> r.bucket(bucket).publicAccessBlockConfiguration(flags));
  }

  @Test
  void repeatedCreationSucceedsOnlyWhileTheBucketIsPrivate() {
    assertThat(outcome(() -> ann.createBucket(r -> r.bucket(bucket).acl("private")))).isEqualTo(OK);
    ann.putBucketAcl(r -> r.bucket(bucket).acl("public-read"));
    assertThat(outcome(() -> ann.createBucket(r -> r.bucket(bucket))))
        .isEqualTo("BucketAlreadyOwnedByYou");
  }

  @Test
  void bucketRemembersItsCreator() {
    var otherUser = createKey("bob", JsonObject.of("*", "owner"));
    assertThat(outcome(() -> otherUser.createBucket(r -> r.bucket(bucket))))
        .isEqualTo("BucketAlreadyExists");
    var root = createKey("admin", JsonObject.of("*", "owner"));
    assertThat(outcome(() -> root.createBucket(r -> r.bucket(bucket))))
        .isEqualTo("BucketAlreadyOwnedByYou");
    var writer = createKey("bob", JsonObject.of(bucket, "write"));
    assertThat(outcome(() -> writer.createBucket(r -> r.bucket(bucket))))
        .isEqualTo("BucketAlreadyOwnedByYou");
    assertThat(put(writer, "k", r -> r.expectedBucketOwner("ann"))).isEqualTo(OK);
    assertThat(put(writer, "k", r -> r.expectedBucketOwner("bob"))).isEqualTo(DENIED);
    assertThat(copy(writer, "k", r -> r.expectedSourceBucketOwner("bob"))).isEqualTo(DENIED);
    assertThat(read(bob, "k")).isEqualTo(DENIED);
    assertThat(put(createKey("ann", JsonObject.of(bucket, "read")), "k", _ -> {}))
        .isEqualTo(DENIED);

    otherUser.createBucket(
        r -> r.bucket("bobs").acl("public-read").objectOwnership("ObjectWriter"));
    assertThat(anonymous.get("/bobs").status()).isEqualTo(403);
    otherUser.deletePublicAccessBlock(r -> r.bucket("bobs"));
    assertThat(anonymous.get("/bobs").status()).isEqualTo(403);
    otherUser.putBucketAcl(r -> r.bucket("bobs").acl("public-read"));
    assertThat(anonymous.get("/bobs").status()).isEqualTo(200);
    assertThat(ann.getBucketAcl(r -> r.bucket("bobs")).owner().id()).isEqualTo("bob");
    assertThat(ann.getBucketOwnershipControls(r -> r.bucket("bobs")).ownershipControls().rules())
        .map(OwnershipControlsRule::objectOwnershipAsString)
        .containsExactly("ObjectWriter");
    otherUser.deleteBucket(r -> r.bucket("bobs"));
    ann.createBucket(r -> r.bucket("bobs"));
    assertThat(anonymous.get("/bobs").status()).isEqualTo(403);
  }

  @Test
  void treeHasAPolicyButNoObjectAcls() {
    var regular = bucket;
    bucket = "photos";
    ann.listBuckets();
    assertThat(put(ann, "public/a", r -> r.acl("private"))).isEqualTo(OK);
    assertThat(put(ann, "secret/a", _ -> {})).isEqualTo(OK);
    assertThat(put(ann, "k", r -> r.acl("public-read"))).isEqualTo("AccessControlListNotSupported");
    assertThat(
            outcome(
                () -> ann.putObjectAcl(r -> r.bucket(bucket).key("secret/a").acl("public-read"))))
        .isEqualTo("AccessControlListNotSupported");
    assertThat(describe(ann.getObjectAcl(r -> r.bucket(bucket).key("secret/a")).grants()))
        .containsExactly("admin FULL_CONTROL");
    setPolicy(statement("Allow", EVERYONE, "*Object", "/public/*", "{}"));
    assertThat(anonymousGet("public/a")).isEqualTo(200);
    assertThat(Stream.of("secret/a", "public/missing", "public/%2E%2E/secret/a"))
        .allMatch(key -> anonymousGet(key) == 403);
    ann.copyObject(r ->
        r.sourceBucket(bucket)
            .sourceKey("secret/a")
            .destinationBucket(regular)
            .destinationKey("copy")
            .acl("public-read"));
    assertThat(anonymous.get("/" + regular + "/copy").status()).isEqualTo(200);
    assertDeletesOnlyThePublicKey(bob);
    assertRestObeysDeny("/api/v1/trees/photos", "/files", "/file");
    assertRestUploadsObeyPolicies("/api/v1/trees/photos");
    // The staged uploads of a tree cannot be reached under a longer name.
    assertThat(rest.get("/api/v1/trees/photos%2Fsecret/uploads").status()).isBetween(400, 404);
    assertThat(rest.get("/api/v1/buckets/.trees/uploads").status()).isEqualTo(403);
  }

  @Test
  void denyAlsoAppliesToTheRestDataRoutes() {
    assertRestObeysDeny("/api/v1/buckets/" + bucket, "/objects", "/shards");
  }

  @Test
  void restUploadsObeyPolicies() {
    assertRestUploadsObeyPolicies("/api/v1/buckets/" + bucket);
  }

  private void assertRestUploadsObeyPolicies(String base) {
    setPolicy(
        statement("Deny", BOB, "*", "/secret/*", "{}"),
        statement("Deny", BOB, "PutObject", "/*", "{'Null':{'s3:if-none-match':'true'}}"),
        statement("Deny", BOB, "AbortMultipartUpload", "/*", "{}"),
        statement("Deny", BOB, "ListBucketMultipartUploads", "", "{}"));
    var token = createToken(bucket);
    var create = new String[] {token[0], token[1], "If-None-Match", "*"};
    var secret = startRestUpload(base, "secret/new");
    var completion = completion(secret.formatted("/parts/1"));
    assertThat(
            List.of(
                rest.call("POST", base + "/uploads?key=secret/new", null, token),
                rest.call("POST", base + "/uploads?key=public/new", null, createToken("another")),
                rest.call("GET", base + "/uploads", null, token),
                rest.call("GET", secret.formatted(""), null, token),
                rest.call("PUT", secret.formatted("/parts/1"), "x", token),
                rest.call("POST", secret.formatted("/complete"), completion, create)))
        .extracting(RestTestClient.Response::status)
        .containsOnly(403);
    var underOtherKey = secret.formatted("/complete").replace("secret/", "public/");
    assertThat(rest.call("POST", underOtherKey, completion, create).status()).isEqualTo(404);
    assertThat(rest.call("DELETE", secret.formatted(""), null).status()).isEqualTo(200);

    // The precondition that the policy demands is due only at the completion.
    var upload = startRestUpload(base, "public/new", token);
    completion = completion(upload.formatted("/parts/1"), token);
    assertThat(rest.call("DELETE", upload.formatted(""), null, token).status()).isEqualTo(403);
    assertThat(rest.call("POST", upload.formatted("/complete"), completion, token).status())
        .isEqualTo(403);
    assertThat(rest.call("POST", upload.formatted("/complete"), completion, create).status())
        .isEqualTo(200);
    assertThat(rest.get(base + "/content?key=public/new").response().body()).isEqualTo("part");
    assertThat(rest.call("DELETE", base + "/content?key=public/new", null).status()).isEqualTo(200);
  }

  @Test
  void restUploadGetsTheDefaultsOfItsBucketAndIsValidated() {
    ann.createBucket(r -> r.bucket("defaults").objectLockEnabledForBucket(true));
    ann.putObjectLockConfiguration(r ->
        r.bucket("defaults")
            .objectLockConfiguration(lock ->
                lock.objectLockEnabled("Enabled")
                    .rule(rule -> rule.defaultRetention(d -> d.mode("GOVERNANCE").days(1)))));
    var sse =
        ServerSideEncryptionRule.builder()
            .applyServerSideEncryptionByDefault(d -> d.sseAlgorithm("AES256"))
            .build();
    ann.putBucketEncryption(
        r -> r.bucket("defaults").serverSideEncryptionConfiguration(c -> c.rules(sse)));
    var base = "/api/v1/buckets/defaults";
    admin("PUT", base, JsonObject.of("quota", JsonObject.of("max_bytes", 10)));
    var upload = startRestUpload(base, "key");
    var complete = upload.formatted("/complete");
    var completion = completion(upload.formatted("/parts/1"));

    assertThat(
            rest.call("PUT", upload.formatted("/parts/2"), "over the quota")
                .json()
                .getString("code"))
        .isEqualTo("QUOTA_EXCEEDED");
    assertThat(
            List.of(
                rest.call("POST", base + "/uploads?key=a%00", null),
                rest.call("POST", base + "/uploads?key=a", "{\"content_type\": \"a\\r\\nb: c\"}"),
                rest.call("POST", base + "/uploads?key=a", "{\"content_type\": \"a\\n\"}"),
                rest.call("PUT", upload.formatted("/parts/10001"), "x"),
                rest.call("POST", complete, completion.replace("\"size\":4", "\"size\":5")),
                rest.call(
                    "POST",
                    complete,
                    JsonObject.of("size", 4, "etags", Collections.nCopies(10_000, "0".repeat(32)))
                        .encode())))
        .extracting(RestTestClient.Response::status)
        .containsOnly(400);

    var result = rest.call("POST", complete, completion, "If-None-Match", "*").data();
    assertThat(rest.call("POST", complete, completion, "If-None-Match", "*").data())
        .isEqualTo(result);
    assertThat(ann.listObjectVersions(r -> r.bucket("defaults")).versions()).hasSize(1);
    var stored = ann.getObjectAsBytes(r -> r.bucket("defaults").key("key"));
    assertThat(stored.asUtf8String()).isEqualTo("part");
    assertThat(stored.response().contentType()).isEqualTo("text/plain");
    assertThat(stored.response().serverSideEncryptionAsString()).isEqualTo("AES256");
    assertThat(stored.response().objectLockModeAsString()).isEqualTo("GOVERNANCE");
  }

  /// Returns the path of a new upload, with `%s` in place of a subresource.
  private String startRestUpload(String base, String key, String... headers) {
    var created =
        rest.call(
            "POST", base + "/uploads?key=" + key, "{\"content_type\": \"text/plain\"}", headers);
    assertThat(created.data().getBoolean("expires_when_idle")).isTrue();
    return base + "/uploads/" + created.data().getString("id") + "%s?key=" + key;
  }

  /// Stores the only part of an upload, and returns the body that completes it.
  private String completion(String partPath, String... headers) {
    var etag = rest.call("PUT", partPath, "part", headers).data().getString("etag");
    return JsonObject.of("etags", List.of(etag), "size", 4).encode();
  }

  @Test
  void allowAlsoAppliesToTheRestDataRoutes() {
    var base = "/api/v1/buckets/" + bucket;
    var token = createToken("another-bucket");
    assertThat(rest.call("GET", base + "/objects?prefix=public/", null, token).status())
        .isEqualTo(403);

    setPolicy(
        statement("Allow", BOB, "PutObject", "/public/*", "{}"),
        statement("Allow", BOB, "ListBucket", "", "{'StringEquals':{'s3:prefix':['','public/']}}"));

    assertThat(
            List.of(
                rest.call("PUT", base + "/content?key=public/new", "x", token),
                rest.call("GET", base + "/objects", null, token),
                rest.call("GET", base + "/objects?prefix=public/", null, token),
                rest.call("GET", base + "/objects?prefix=secret/", null, token),
                rest.call("PUT", base + "/content?key=secret/new", "x", token),
                rest.call("GET", base + "/content?key=public/new", null, token),
                rest.call("DELETE", base + "/content?key=public/new", null, token)))
        .extracting(response -> response.status())
        .containsExactly(200, 200, 200, 403, 403, 403, 403);
  }

  private void assertRestObeysDeny(String base, String listing, String details) {
    setPolicy(
        statement("Deny", BOB, "*", "/secret/*", "{}"),
        statement("Deny", BOB, "ListBucket", "", "{'StringNotEquals':{'s3:prefix':'public/'}}"));
    var token = createToken(bucket);
    for (var method : List.of("PUT", "GET", "HEAD", "DELETE")) {
      var body = method.equals("PUT") ? "x" : null;
      assertThat(rest.call(method, base + "/content?key=secret%2Fa", body, token).status())
          .isEqualTo(403);
      assertThat(rest.call(method, base + "/content?key=public/b", body, token).status())
          .isBetween(200, 204);
    }
    assertThat(rest.call("GET", base + details + "?key=secret/a", null, token).status())
        .isEqualTo(403);
    assertThat(rest.call("GET", base + listing, null, token).status()).isEqualTo(403);
    assertThat(rest.call("GET", base + listing + "?prefix=public/", null, token).status())
        .isEqualTo(200);
    assertThat(rest.get(base + "/content?key=secret/a").response().body()).isEqualTo("content");
    var share = base + "/share?key=secret/a";
    var lifetime = "{\"expires_in\":\"1h\"}";
    assertThat(rest.call("POST", share, lifetime, token).status()).isEqualTo(403);
    var linkOfAdministrator = rest.call("POST", share, lifetime).data().getString("path");
    assertThat(rest.get(linkOfAdministrator).response().body()).isEqualTo("content");

    setPolicy(statement("Deny", BOB, "GetObject", "/secret/*", "{}"));
    for (var method : List.of("PUT", "DELETE")) {
      var body = method.equals("PUT") ? "x" : null;
      var secret = base + "/content?key=secret/a";
      for (var header : List.of("If-Match", "If-None-Match")) {
        assertThat(rest.call(method, secret, body, token[0], token[1], header, "\"0\"").status())
            .isEqualTo(header.equals("If-Match") ? 403 : 400);
      }
    }
    var create = new String[] {token[0], token[1], "If-None-Match", "*"};
    assertThat(rest.call("PUT", base + "/content?key=secret/a", "x", create).status())
        .isEqualTo(412);
  }

  @ParameterizedTest
  @ValueSource(strings = {"Unversioned", "Enabled", "Suspended"})
  void denyHoldsWhenTheRequestNamesAVersion(String versioning) {
    if (!versioning.equals("Unversioned")) {
      ann.putBucketVersioning(
          r -> r.bucket(bucket).versioningConfiguration(v -> v.status(versioning)));
    }
    var key = "secret/a";
    var id =
        requireNonNullElse(ann.putObject(r -> r.bucket(bucket).key(key), BODY).versionId(), "null");
    var upload = ann.createMultipartUpload(r -> r.bucket(bucket).key("copy")).uploadId();
    setPolicy(
        Stream.of("GetObject", "DeleteObject", "*ObjectTagging", "*ObjectAcl")
            .map(action -> statement("Deny", EVERYONE, action, "/secret/*", "{}"))
            .toArray(String[]::new));

    var tag = Tag.builder().key("a").value("b").build();
    Stream<Runnable> calls =
        Stream.of(
            () -> ann.getObjectAsBytes(r -> r.bucket(bucket).key(key).versionId(id).partNumber(1)),
            () ->
                ann.getObjectAttributes(r ->
                    r.bucket(bucket).key(key).versionId(id).objectAttributesWithStrings("ETag")),
            () -> ann.getObjectTagging(r -> r.bucket(bucket).key(key).versionId(id)),
            () ->
                ann.putObjectTagging(
                    r -> r.bucket(bucket).key(key).versionId(id).tagging(t -> t.tagSet(tag))),
            () -> ann.deleteObjectTagging(r -> r.bucket(bucket).key(key).versionId(id)),
            () -> ann.getObjectAcl(r -> r.bucket(bucket).key(key).versionId(id)),
            () -> ann.putObjectAcl(r -> r.bucket(bucket).key(key).versionId(id).acl("private")),
            () ->
                ann.uploadPartCopy(r ->
                    r.sourceBucket(bucket)
                        .sourceKey(key)
                        .sourceVersionId(id)
                        .destinationBucket(bucket)
                        .destinationKey("copy")
                        .uploadId(upload)
                        .partNumber(1)),
            () -> ann.deleteObject(r -> r.bucket(bucket).key(key).versionId(id)));
    assertThat(calls.map(BucketAuthorizationIT::outcome)).containsOnly(DENIED);
    assertThat(copy(ann, key, r -> r.sourceVersionId(id))).isEqualTo(DENIED);
    assertThatThrownBy(() -> ann.headObject(r -> r.bucket(bucket).key(key).versionId(id)))
        .hasMessageContaining("403");
    var version = ObjectIdentifier.builder().key(key).versionId(id).build();
    assertThat(ann.deleteObjects(r -> r.bucket(bucket).delete(d -> d.objects(version))).errors())
        .extracting(S3Error::code)
        .containsExactly(DENIED);

    setPolicy(statement("Deny", EVERYONE, "GetObject", "/*", "{'Null':{'s3:VersionId':true}}"));
    assertThat(read(ann, key)).isEqualTo(DENIED);
    ann.getObjectAsBytes(r -> r.bucket(bucket).key(key).versionId(id));
  }

  @Test
  void attributesCanBeDeniedOnTheirOwnButAreAllowedOnlyWithTheObject() {
    Runnable attributes =
        () ->
            bob.getObjectAttributes(
                r -> r.bucket(bucket).key("public/a").objectAttributesWithStrings("ETag"));
    var read = statement("Allow", BOB, "GetObject", "/*", "{}");
    setPolicy(read);
    assertThat(outcome(attributes)).isEqualTo(OK);
    setPolicy(read, statement("Deny", BOB, "GetObjectAttributes", "/*", "{}"));
    assertThat(outcome(attributes)).isEqualTo(DENIED);
    assertThat(read(bob, "public/a")).isEqualTo(OK);
    setPolicy(statement("Allow", BOB, "GetObjectAttributes", "/*", "{}"));
    assertThat(outcome(attributes)).isEqualTo(DENIED);
  }

  @Test
  void denyOfAPrefixHoldsForEveryListingThatWouldShowIt() {
    var open = statement("Allow", EVERYONE, "List*", "", "{}");
    setPolicy(
        open,
        statement("Deny", EVERYONE, "ListBucket", "", "{'StringLike':{'s3:prefix':'secret/*'}}"));
    for (var kind : List.of("?", "?list-type=2&", "?versions&", "?uploads&")) {
      assertThat(
              List.of("prefix=secret/", "prefix=%73ecret%2F", "prefix=sec", "delimiter=a", "x=y"))
          .allMatch(query -> anonymousGet(kind + query) == 403, kind);
      assertThat(List.of("prefix=public/", "delimiter=/", "prefix=sec&delimiter=/"))
          .allMatch(query -> anonymousGet(kind + query) == 200, kind);
    }
    assertThat(anonymous.call("HEAD", "/" + bucket, null).status()).isEqualTo(200);

    setPolicy(
        open,
        statement("Deny", EVERYONE, "ListBucket", "", "{'NumericGreaterThan':{'s3:max-keys':10}}"),
        statement("Deny", EVERYONE, "ListBucket", "", "{'Null':{'s3:prefix':true}}"));
    assertThat(List.of("?prefix=a", "?prefix=&max-keys=5", "?uploads&prefix=a&max-keys=5"))
        .allMatch(query -> anonymousGet(query) == 403);
    assertThat(anonymousGet("?prefix=a&max-keys=5")).isEqualTo(200);
  }

  @Test
  void denyOfAnAclHoldsForItsOtherForms() {
    var everyone = "http://acs.amazonaws.com/groups/global/AllUsers";
    var grant =
        Grant.builder().grantee(g -> g.type("Group").uri(everyone)).permission("READ").build();
    for (var condition :
        List.of(
            "{'StringEquals':{'s3:x-amz-acl':'public-read'}}",
            "{'StringLike':{'s3:x-amz-grant-read':'*AllUsers*'}}")) {
      setPolicy(statement("Deny", EVERYONE, "PutObject*", "/*", condition));
      assertThat(put(ann, "k", r -> r.acl("public-read-write"))).isEqualTo(DENIED);
      assertThat(put(ann, "k", r -> r.grantFullControl("uri=" + everyone))).isEqualTo(DENIED);
      assertThat(
              outcome(() ->
                  ann.putObjectAcl(r ->
                      r.bucket(bucket).key("secret/a").accessControlPolicy(p -> p.grants(grant)))))
          .isEqualTo(DENIED);
      assertThat(put(ann, "k", r -> r.grantRead("id=bob"))).isEqualTo(OK);
    }
  }

  @Test
  void denyThatSpansTheStepsOfAnUploadHolds() {
    var condition =
        "{'StringLike':{'s3:x-amz-copy-source':'*/secret/*'},"
            + "'StringEquals':{'s3:x-amz-acl':'public-read'}}";
    setPolicy(statement("Deny", EVERYONE, "PutObject", "/*", condition));
    var id =
        ann.createMultipartUpload(r -> r.bucket(bucket).key("k").acl("public-read")).uploadId();
    assertThat(
            Stream.of("secret/a", "public/a")
                .map(source ->
                    outcome(() ->
                        ann.uploadPartCopy(r ->
                            r.sourceBucket(bucket)
                                .sourceKey(source)
                                .destinationBucket(bucket)
                                .destinationKey("k")
                                .uploadId(id)
                                .partNumber(1)))))
        .containsExactly(DENIED, OK);
  }

  @Test
  void lifecycleRuleCannotDeleteWhatItsAuthorIsDenied() {
    setPolicy(
        statement("Allow", BOB, "PutLifecycleConfiguration", "", "{}"),
        statement("Deny", EVERYONE, "DeleteObject", "/secret/*", "{}"));
    assertThat(Stream.of("", "sec", "secret/a", "public/").map(prefix -> expire(bob, prefix)))
        .containsExactly(DENIED, DENIED, DENIED, OK);
    // Ann could also remove the policy.
    assertThat(expire(ann, "")).isEqualTo(OK);
  }

  private String expire(S3Client caller, String prefix) {
    var rule =
        LifecycleRule.builder()
            .status("Enabled")
            .filter(f -> f.prefix(prefix))
            .expiration(e -> e.days(1))
            .build();
    return outcome(() ->
        caller.putBucketLifecycleConfiguration(
            r -> r.bucket(bucket).lifecycleConfiguration(c -> c.rules(rule))));
  }

  @Test
  void denyInATreeHoldsForEveryNameOfAFile() throws IOException {
    var regular = bucket;
    bucket = "photos";
    ann.listBuckets();
    Files.writeString(Files.createDirectories(photos.resolve("keys")).resolve("a.pem"), "content");
    Files.writeString(photos.resolve("open"), "content");
    Files.createSymbolicLink(photos.resolve("to-key"), Path.of("keys/a.pem"));
    Files.createSymbolicLink(photos.resolve("to-open"), Path.of("open"));
    setPolicy(
        statement("Deny", EVERYONE, "*Object", "/keys/*.pem", "{}"),
        statement("Deny", EVERYONE, "ListBucket", "", "{'StringLike':{'s3:prefix':'keys/*'}}"));

    assertThat(
            List.of("to-key", "KEYS/A.pem", "keys/a.pem (from nas)", "keys/a.pem.", "keys/A~1.PE"))
        .allMatch(key -> read(ann, key).equals(DENIED));
    assertThat(List.of("keys//a.pem/", "x/../keys/a.pem", "x/./a.pem"))
        .noneMatch(key -> read(ann, key).equals(OK));
    assertThat(read(ann, "to-open")).isEqualTo(OK);
    assertThat(copy(ann, "to-key", r -> r.destinationBucket(regular))).isEqualTo(DENIED);
    assertThat(outcome(() -> ann.deleteObject(r -> r.bucket(bucket).key("keys/a.pem (from nas)"))))
        .isEqualTo(DENIED);
    assertThat(outcome(() -> ann.listObjectsV2(r -> r.bucket(bucket).prefix("KEYS/"))))
        .isEqualTo(DENIED);
    assertThat(List.of("./keys/", "/keys/", "x/../keys/"))
        .allMatch(
            prefix -> ann.listObjectsV2(r -> r.bucket(bucket).prefix(prefix)).keyCount() == 0);

    var token = createToken(bucket);
    for (var route :
        List.of("/api/v1/trees/photos/content?key=", "/api/v1/trees/photos/file?key=")) {
      assertThat(
              Stream.of("to-key", "KEYS/a.pem", "to-open")
                  .map(key -> rest.call("GET", route + key, null, token).status()))
          .containsExactly(403, 403, 200);
    }
    ann.deleteBucketPolicy(r -> r.bucket(bucket));
  }

  @Test
  void policyThatIsTooCostlyDeniesAndCanBeReplaced() {
    var patterns =
        IntStream.range(0, 15)
            .mapToObj(i -> "'*" + "a".repeat(1000) + i + "*'")
            .collect(Collectors.joining(","));
    var open = statement("Allow", EVERYONE, "GetObject", "/*", "{}");
    setPolicy(
        open,
        statement("Deny", EVERYONE, "*", "*", "{'StringLike':{'aws:Referer':[" + patterns + "]}}"));
    var costly = "a".repeat(4096);

    var refused = anonymous.call("GET", "/" + bucket + "/public/a", null, "Referer", costly);
    assertThat(refused.status()).isEqualTo(403);
    assertThat(refused.response().body()).contains("too costly");
    assertThat(anonymousGet("public/a", "Referer", "https://example.com/")).isEqualTo(200);
    ann.deleteBucketPolicy(
        r -> r.bucket(bucket).overrideConfiguration(c -> c.putHeader("Referer", costly)));
  }

  @Test
  void slowUploadIsAuthorizedAgainBeforeItTakesEffect() throws Exception {
    var writable = statement("Allow", EVERYONE, "PutObject", "/*", "{}");
    setPolicy(writable, statement("Allow", EVERYONE, "PutBucketPolicy", "", "{}"));
    var policy = ("{'Statement':" + writable + "}").replace('\'', '"');
    int port = URI.create(node.s3Url()).getPort();
    var request = JsonObject.of("user", "bob", "grants", JsonObject.of(bucket, "write"));
    var revokedKey = admin("POST", "/api/v1/keys", request);
    var expected =
        Map.of(
            "/" + bucket + "/k",
            403,
            "/" + bucket + "?policy",
            403,
            presignPut(revokedKey, "k"),
            403,
            presignPut(admin("POST", "/api/v1/keys", request), "kept"),
            200);
    var held = new HashMap<String, RawS3Client>();
    try {
      for (var target : expected.keySet()) {
        var client = new RawS3Client(port);
        held.put(target, client);
        client.send(
            "PUT %s HTTP/1.1\r\nHost: %s\r\nExpect: 100-continue\r\nContent-Length: %d\r\n\r\n"
                .formatted(target, URI.create(node.s3Url()).getAuthority(), policy.length()));
        assertThat(client.receive().status()).isEqualTo(100);
      }
      ann.deleteBucketPolicy(r -> r.bucket(bucket));
      rest.call("DELETE", "/api/v1/keys/" + revokedKey.getString("access_key"), null);
      await().pollDelay(Duration.ofMillis(5_100)).until(() -> true);

      for (var upload : held.entrySet()) {
        upload.getValue().send(policy);
        assertThat(upload.getValue().receive().status())
            .as(upload.getKey())
            .isEqualTo(expected.get(upload.getKey()));
      }
    } finally {
      for (var client : held.values()) {
        client.close();
      }
    }
    assertThat(read(ann, "k")).isEqualTo("NoSuchKey");
  }

  @Test
  void slowRestUploadIsAuthorizedAgainBeforeItTakesEffect() throws Exception {
    var request = JsonObject.of("user", "bob", "grants", JsonObject.of("*", "write"));
    var valid = admin("POST", "/api/v1/tokens", request).getString("token");
    var revoked = admin("POST", "/api/v1/tokens", request);
    var expected = new HashMap<RawS3Client, Integer>();
    try {
      for (var path : List.of("buckets/" + bucket, "trees/photos")) {
        expected.put(startRestUpload(path, "revoked", revoked.getString("token")), 401);
        expected.put(startRestUpload(path, "valid", valid), path.startsWith("trees") ? 201 : 200);
      }
      expected.put(startRestUpload("buckets/" + bucket, "denied", valid), 403);
      await().pollDelay(Duration.ofMillis(500)).until(() -> true);
      rest.call("DELETE", "/api/v1/tokens/" + revoked.getString("id"), null);
      setPolicy(statement("Deny", BOB, "PutObject", "/denied", "{}"));
      // Longer than a token is cached.
      await().pollDelay(Duration.ofSeconds(2)).until(() -> true);

      for (var upload : expected.entrySet()) {
        upload.getKey().send("b");
        assertThat(upload.getKey().receive().status()).isEqualTo(upload.getValue());
      }
    } finally {
      for (var client : expected.keySet()) {
        client.close();
      }
    }
    assertThat(List.of("revoked", "denied")).allMatch(key -> read(ann, key).equals("NoSuchKey"));
    assertThat(photos.resolve("revoked")).doesNotExist();
    assertThat(photos.resolve("valid")).hasContent("ab");
    ann.deleteObject(r -> r.bucket("photos").key("valid"));
  }

  /// Sends all but the last byte of an upload.
  private RawS3Client startRestUpload(String path, String key, String token) throws Exception {
    var url = URI.create(node.httpUrl());
    var client = new RawS3Client(url.getPort());
    client.send(
        "PUT /api/v1/%s/content?key=%s HTTP/1.1\r\nHost: %s\r\nAuthorization: Bearer %s\r\n"
                .formatted(path, key, url.getAuthority(), token)
            + "Content-Length: 2\r\n\r\na");
    return client;
  }

  @Test
  void uploadDoesNotLandInALaterBucketOfTheSameName() throws Exception {
    setPolicy(statement("Allow", EVERYONE, "PutObject", "/*", "{}"));
    List.of("public/a", "secret/a")
        .forEach(key -> ann.deleteObject(r -> r.bucket(bucket).key(key)));
    var url = URI.create(node.s3Url());
    try (var client = new RawS3Client(url.getPort())) {
      client.send(
          "PUT /%s/k HTTP/1.1\r\nHost: %s\r\nExpect: 100-continue\r\nContent-Length: 1\r\n\r\n"
              .formatted(bucket, url.getAuthority()));
      assertThat(client.receive().status()).isEqualTo(100);
      ann.deleteBucket(r -> r.bucket(bucket));
      ann.createBucket(r -> r.bucket(bucket));

      client.send("a");

      // 403 if these steps took so long that the upload was authorized again.
      assertThat(client.receive().status()).isIn(404, 403);
    }
    assertThat(read(ann, "k")).isEqualTo("NoSuchKey");
    put(ann, "k", _ -> {});
    assertThat(read(ann, "k")).isEqualTo(OK);
  }

  @Test
  void presignedUrlDoesNotOpenALaterBucketOfAnotherOwner() {
    var request = JsonObject.of("user", "ann", "grants", JsonObject.of("*", "write"));
    var key = admin("POST", "/api/v1/keys", request);
    var url = presignPut(key, "public/a");
    var nextSecond = Instant.now().plusSeconds(1);
    assertThat(anonymous.call("PUT", url, "content").status()).isEqualTo(200);
    deleteBucketAfterAMoment();
    await().until(() -> Instant.now().isAfter(nextSecond));

    createKey("bob", JsonObject.of(bucket, "owner")).createBucket(r -> r.bucket(bucket));

    assertThat(anonymous.call("PUT", url, "content").status()).isEqualTo(403);
    assertThat(anonymous.call("PUT", presignPut(key, "k"), "content").status()).isEqualTo(200);
  }

  @Test
  void presignedFormDoesNotOpenALaterBucketOfAnotherOwner() {
    var key = createWriteKey("ann");
    var signedAt = Instant.now().minusSeconds(5);
    deleteBucketAfterAMoment();
    createKey("bob", JsonObject.of(bucket, "owner")).createBucket(r -> r.bucket(bucket));

    assertThat(postFormV4(key, signedAt, "eq")).isEqualTo(403);
    assertThat(postFormV4(key, Instant.now(), "eq")).isEqualTo(204);
    assertThat(postFormV4(key, Instant.now(), "starts-with")).as("unsigned time").isEqualTo(403);
    assertThat(postFormV4(createWriteKey("bob"), signedAt, "eq")).isEqualTo(204);
  }

  @Test
  void version2WorksOnlyForTheOwnerOnceTheNameHasHadAnother() {
    var annsKey = createWriteKey("ann");
    var bobsKey = createWriteKey("bob");
    deleteBucketAfterAMoment();
    ann.createBucket(r -> r.bucket(bucket));
    assertThat(putV2(bobsKey, bucket, null).status()).isEqualTo(200);
    assertThat(postFormV2(bobsKey)).isEqualTo(204);
    ann.deleteObject(r -> r.bucket(bucket).key("k"));
    ann.deleteBucket(r -> r.bucket(bucket));

    var owner = createKey("bob", JsonObject.of(bucket, "owner"));
    // A bucket of his own in between does not make the name forget Ann.
    assertThat(createAndDelete(owner, bucket)).isEqualTo(OK);
    owner.createBucket(r -> r.bucket(bucket));

    var refused = putV2(annsKey, bucket, null);
    assertThat(refused.status()).isEqualTo(403);
    assertThat(refused.response().body()).contains("Version 4");
    assertThat(postFormV2(annsKey)).isEqualTo(403);
    assertThat(putV2(bobsKey, bucket, null).status()).isEqualTo(200);
    assertThat(postFormV2(bobsKey)).isEqualTo(204);
    var copies = bucket + "-copies";
    ann.createBucket(r -> r.bucket(copies));
    assertThat(putV2(annsKey, copies, bucket + "/k").status()).isEqualTo(403);
    assertThat(putV2(bobsKey, copies, bucket + "/k").status()).isEqualTo(200);
  }

  private JsonObject createWriteKey(String user) {
    var request = JsonObject.of("user", user, "grants", JsonObject.of("*", "write"));
    return admin("POST", "/api/v1/keys", request);
  }

  /// Writes the key `k` through a presigned URL with Signature Version 2.
  private RestTestClient.Response putV2(JsonObject key, String target, @Nullable String source) {
    long expires = Instant.now().plusSeconds(300).getEpochSecond();
    var header = source == null ? "" : "x-amz-copy-source:" + source + "\n";
    var text = "PUT\n\n\n" + expires + "\n" + header + "/" + target + "/k";
    var url =
        "/%s/k?AWSAccessKeyId=%s&Expires=%s&Signature=%s%s"
            .formatted(
                target,
                key.getString("access_key"),
                expires,
                URLEncoder.encode(signV2(key, text), UTF_8),
                source == null ? "" : "&x-amz-copy-source=" + source);
    return anonymous.call("PUT", url, null);
  }

  private static String signV2(JsonObject key, String text) {
    try {
      var mac = Mac.getInstance("HmacSHA1");
      mac.init(new SecretKeySpec(key.getString("secret_key").getBytes(UTF_8), "HmacSHA1"));
      return Base64.getEncoder().encodeToString(mac.doFinal(text.getBytes(UTF_8)));
    } catch (GeneralSecurityException e) {
      throw new AssertionError(e);
    }
  }

  private int postFormV2(JsonObject key) {
    var policy = formPolicy("");
    return postForm(
        policy,
        Map.of("AWSAccessKeyId", key.getString("access_key"), "signature", signV2(key, policy)));
  }

  /// @param timeOperator how the policy compares `x-amz-date`
  private int postFormV4(JsonObject key, Instant signedAt, String timeOperator) {
    var time = signedAt.truncatedTo(ChronoUnit.SECONDS).toString().replaceAll("[-:]", "");
    var date = time.substring(0, 8);
    var credential = key.getString("access_key") + "/" + date + "/us-east-1/s3/aws4_request";
    var policy =
        formPolicy(
            "{'x-amz-algorithm':'%s'},{'x-amz-credential':'%s'},['%s','$x-amz-date','%s'],"
                .formatted(
                    SigV4.ALGORITHM,
                    credential,
                    timeOperator,
                    timeOperator.equals("eq") ? time : ""));
    var signingKey = SigV4.signingKey(key.getString("secret_key"), date, "us-east-1");
    return postForm(
        policy,
        Map.of(
            "x-amz-algorithm",
            SigV4.ALGORITHM,
            "x-amz-credential",
            credential,
            "x-amz-date",
            time,
            "x-amz-signature",
            SigV4.sign(signingKey, policy)));
  }

  private String formPolicy(String conditions) {
    var policy =
        "{'expiration':'%s','conditions':[%s{'bucket':'%s'},{'key':'k'}]}"
            .formatted(Instant.now().plusSeconds(300), conditions, bucket);
    return Base64.getEncoder().encodeToString(policy.replace('\'', '"').getBytes(UTF_8));
  }

  private int postForm(String policy, Map<String, String> signature) {
    var fields = new HashMap<>(signature);
    fields.putAll(Map.of("key", "k", "policy", policy));
    var body = new String(SignedForm.body(fields, "content".getBytes(UTF_8)), UTF_8);
    return anonymous
        .call("POST", "/" + bucket, body, "Content-Type", SignedForm.CONTENT_TYPE)
        .status();
  }

  /// Returns the path and query of a presigned upload.
  private String presignPut(JsonObject key, String object) {
    var credentials =
        AwsBasicCredentials.create(key.getString("access_key"), key.getString("secret_key"));
    try (var presigner =
        S3Presigner.builder()
            .endpointOverride(URI.create(node.s3Url()))
            .region(Region.US_EAST_1)
            .credentialsProvider(StaticCredentialsProvider.create(credentials))
            .serviceConfiguration(S3Configuration.builder().pathStyleAccessEnabled(true).build())
            .build()) {
      return presigner
          .presignPutObject(r ->
              r.signatureDuration(Duration.ofMinutes(5))
                  .putObjectRequest(put -> put.bucket(bucket).key(object)))
          .url()
          .getFile();
    }
  }

  @Test
  void aclDoesNotRevealWhichUsersExist() {
    assertThat(put(ann, "k", r -> r.grantRead("id=nobody"))).isEqualTo(OK);
    assertThat(put(ann, "k", r -> r.grantRead("emailAddress=no@body.test"))).isEqualTo(OK);
  }

  @Test
  void wildcardGrantDoesNotCoverTheBlockStore() {
    assertThat(rest.call("GET", "/api/v1/blocks", null, createToken("*")).status()).isEqualTo(403);
  }

  /// Returns the header for a token of Bob with a write grant.
  private String[] createToken(String grant) {
    var request = JsonObject.of("user", "bob", "grants", JsonObject.of(grant, "write"));
    return new String[] {
      "Authorization", "Bearer " + admin("POST", "/api/v1/tokens", request).getString("token")
    };
  }

  /// Returns a statement in single quotes. `resource` follows the bucket's ARN.
  private String statement(
      String effect, String principal, String action, String resource, String condition) {
    return "{'Effect':'%s','Principal':%s,'Action':'s3:%s','Resource':'arn:aws:s3:::%s','Condition':%s}"
        .formatted(effect, principal, action, bucket + resource, condition);
  }

  private String setPolicy(String... statements) {
    var policy =
        ("{'Version':'2012-10-17','Statement':[" + String.join(",", statements) + "]}")
            .replace('\'', '"');
    ann.putBucketPolicy(r -> r.bucket(bucket).policy(policy));
    return policy;
  }

  private String put(S3Client caller, String key, Consumer<PutObjectRequest.Builder> options) {
    return outcome(() -> caller.putObject(r -> options.accept(r.bucket(bucket).key(key)), BODY));
  }

  private String copy(S3Client caller, String source, Consumer<CopyObjectRequest.Builder> options) {
    return outcome(() ->
        caller.copyObject(r ->
            options.accept(
                r.sourceBucket(bucket)
                    .sourceKey(source)
                    .destinationBucket(bucket)
                    .destinationKey("copy"))));
  }

  private String read(S3Client caller, String key) {
    return outcome(() ->
        assertThat(caller.getObjectAsBytes(r -> r.bucket(bucket).key(key)).asString(UTF_8))
            .isEqualTo("content"));
  }

  private int anonymousGet(String target, String... headers) {
    return anonymous.call("GET", "/" + bucket + "/" + target, null, headers).status();
  }

  /// Returns `OK` or the S3 error code.
  private static String outcome(Runnable call) {
    try {
      call.run();
      return OK;
    } catch (S3Exception e) {
      return e.awsErrorDetails().errorCode();
    }
  }

  private static List<String> describe(List<Grant> grants) {
    return grants.stream().map(grant -> grant.grantee().id() + " " + grant.permission()).toList();
  }

  private S3Client createKey(String user, JsonObject grants) {
    return createKey(JsonObject.of("user", user, "grants", grants));
  }

  private S3Client createKey(JsonObject request) {
    return clientOf(admin("POST", "/api/v1/keys", request));
  }

  private S3Client clientOf(JsonObject key) {
    var credentials =
        AwsBasicCredentials.create(key.getString("access_key"), key.getString("secret_key"));
    clients.add(new NodeS3Client(node.s3Url(), StaticCredentialsProvider.create(credentials)));
    return clients.getLast().client();
  }

  private JsonObject admin(String method, String path, JsonObject body) {
    var response = rest.call(method, path, body.encode());
    assertThat(response.status()).as(response.response().body()).isBetween(200, 201);
    return response.data();
  }
}
