package io.kintsugi.e2e.s3;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;
import static software.amazon.awssdk.services.s3.model.MetadataDirective.REPLACE;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.e2e.support.BucketKind;
import io.kintsugi.e2e.support.CommandRunner;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.tool.cli.KintsugiCli;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import software.amazon.awssdk.core.exception.SdkClientException;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.ChecksumAlgorithm;
import software.amazon.awssdk.services.s3.model.ChecksumMode;
import software.amazon.awssdk.services.s3.model.ChecksumType;
import software.amazon.awssdk.services.s3.model.CompleteMultipartUploadRequest;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.CopyObjectRequest;
import software.amazon.awssdk.services.s3.model.CopyObjectResult;
import software.amazon.awssdk.services.s3.model.DeletedObject;
import software.amazon.awssdk.services.s3.model.HeadObjectResponse;
import software.amazon.awssdk.services.s3.model.MultipartUpload;
import software.amazon.awssdk.services.s3.model.ObjectIdentifier;
import software.amazon.awssdk.services.s3.model.PutObjectRequest;
import software.amazon.awssdk.services.s3.model.S3Exception;

/// Runs the same S3 operations on a regular bucket and on a writable tree, and tests what is
/// particular to trees (F6).
@ExtendWith(NodeLogs.class)
class BucketOperationsIT {
  private static final String MD5_OF_HELLO = "\"5d41402abc4b2a76b9719d911017c592\"";
  private static final Map<String, String> METADATA = Map.of("mode", "33188");

  @TempDir private static Path temp;
  private static RunningNode node;
  private static NodeS3Client store;
  private static S3Client s3;
  private static int bucketCount;

  private String bucket = "";

  @BeforeAll
  static void startNode() throws Exception {
    node = RunningNode.start(temp.resolve("data"), "--origins", "2");
    BucketKind.registerFileOrigins(node, temp);
    store = new NodeS3Client(node.s3Url());
    s3 = store.client();
  }

  private static void reconnect() {
    store.close();
    store = new NodeS3Client(node.s3Url());
    s3 = store.client();
  }

  @AfterAll
  static void stopNode() {
    store.close();
    node.close();
  }

  private static String createBucket(BucketKind kind) throws Exception {
    return kind.create(node, temp, "b" + ++bucketCount);
  }

  private Path file(String origin, String key) {
    return temp.resolve(origin).resolve(bucket).resolve(key);
  }

  private String put(String key, String content) {
    return put(key, content, _ -> {});
  }

  private String put(String key, String content, Consumer<PutObjectRequest.Builder> options) {
    return s3.putObject(
            b -> options.accept(b.bucket(bucket).key(key)), RequestBody.fromString(content))
        .eTag();
  }

  private HeadObjectResponse head(String key) {
    return s3.headObject(b -> b.bucket(bucket).key(key));
  }

  private String get(String key) {
    return new String(store.get(bucket, key), UTF_8);
  }

  private void delete(String key) {
    s3.deleteObject(b -> b.bucket(bucket).key(key));
  }

  private CopyObjectResult copy(
      String from, String to, Consumer<CopyObjectRequest.Builder> options) {
    return s3.copyObject(b ->
            options.accept(
                b.sourceBucket(bucket)
                    .sourceKey(from)
                    .destinationBucket(bucket)
                    .destinationKey(to)))
        .copyObjectResult();
  }

  /// Returns keys and common prefixes, the latter with a leading `+`. Every page must be full.
  private List<String> list(String prefix, @Nullable String delimiter) {
    var rows = new ArrayList<String>();
    for (var page :
        s3.listObjectsV2Paginator(
            b -> b.bucket(bucket).prefix(prefix).delimiter(delimiter).maxKeys(1))) {
      page.contents().forEach(object -> rows.add(object.key()));
      page.commonPrefixes().forEach(common -> rows.add("+" + common.prefix()));
      assertThat(page.keyCount()).isEqualTo(rows.isEmpty() ? 0 : 1);
    }
    return rows;
  }

  private static void assertFails(int status, ThrowingCallable call) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(
            S3Exception.class,
            e -> assertThat(e.statusCode()).as(e.getMessage()).isEqualTo(status));
  }

  private static void assertFails(String code, ThrowingCallable call) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(
            S3Exception.class,
            e -> assertThat(e.awsErrorDetails().errorCode()).as(e.getMessage()).isEqualTo(code));
  }

  @ParameterizedTest
  @EnumSource
  void etagIsTheMd5InEveryResponse(BucketKind kind) throws Exception {
    bucket = createBucket(kind);

    assertThat(put("k", "hello")).isEqualTo(MD5_OF_HELLO);

    assertThat(
            List.of(
                head("k").eTag(),
                s3.getObjectAsBytes(b -> b.bucket(bucket).key("k").range("bytes=1-2"))
                    .response()
                    .eTag(),
                s3.listObjectsV2(b -> b.bucket(bucket)).contents().getFirst().eTag(),
                s3.listObjectVersions(b -> b.bucket(bucket)).versions().getFirst().eTag(),
                copy("k", "copy", _ -> {}).eTag()))
        .containsOnly(MD5_OF_HELLO);
  }

  @ParameterizedTest
  @EnumSource
  void metadataIsStoredCopiedAndReplaced(BucketKind kind) throws Exception {
    bucket = createBucket(kind);
    put(
        "k",
        "hello",
        b ->
            b.contentType("text/x-test")
                .cacheControl("no-store")
                .metadata(METADATA)
                .checksumAlgorithm(ChecksumAlgorithm.SHA256));
    copy("k", "copy", _ -> {});
    for (var key : List.of("k", "copy")) {
      var response =
          s3.getObjectAsBytes(b -> b.bucket(bucket).key(key).checksumMode(ChecksumMode.ENABLED))
              .response();
      assertThat(response.contentType()).isEqualTo("text/x-test");
      assertThat(response.cacheControl()).isEqualTo("no-store");
      assertThat(response.metadata()).isEqualTo(METADATA);
      assertThat(response.checksumSHA256())
          .isEqualTo("LPJNul+wow4m6DsqxbninhsWHlwfp0JecwQzYpOLmCQ=");
    }

    assertFails("InvalidRequest", () -> copy("k", "k", _ -> {}));
    assertFails(
        412, () -> copy("k", "k", b -> b.metadataDirective(REPLACE).copySourceIfMatch("other")));
    assertFails(412, () -> copy("k", "k", b -> b.metadataDirective(REPLACE).ifNoneMatch("*")));
    assertFails("NoSuchKey", () -> copy("none", "none", b -> b.metadataDirective(REPLACE)));
    copy("k", "k", b -> b.metadataDirective(REPLACE).metadata(Map.of("mtime", "7")));
    assertThat(head("k").metadata()).isEqualTo(Map.of("mtime", "7"));
    assertThat(head("k").eTag()).isEqualTo(MD5_OF_HELLO);
    assertThat(get("k")).isEqualTo("hello");

    put("k", "hello");
    assertThat(head("k").metadata()).isEmpty();
  }

  @ParameterizedTest
  @EnumSource
  void directoryMarkerIsAKey(BucketKind kind) throws Exception {
    bucket = createBucket(kind);
    var etag = put("p/d/", "", b -> b.metadata(METADATA));
    assertThat(head("p/d/").eTag()).isEqualTo(etag);
    assertThat(get("p/d/")).isEmpty();
    assertFails(404, () -> head("p/d"));
    assertFails(404, () -> head("p/"));
    assertFails(412, () -> put("p/d/", "", b -> b.ifNoneMatch("*")));

    put("p/d/f", "x");
    copy("p/d/", "p/e/", _ -> {});
    assertThat(head("p/e/").metadata()).isEqualTo(METADATA);
    copy("p/d/", "p/d/", b -> b.metadataDirective(REPLACE).metadata(Map.of("mode", "1")));
    assertThat(head("p/d/").metadata()).containsEntry("mode", "1");
    assertThat(list("", null)).containsExactly("p/d/", "p/d/f", "p/e/");
    assertThat(list("p/d/", null)).containsExactly("p/d/", "p/d/f");
    assertThat(list("p/d/", "/")).containsExactly("p/d/", "p/d/f");
    assertThat(list("p/", "/")).containsExactly("+p/d/", "+p/e/");

    delete("p/d/");
    assertFails(404, () -> head("p/d/"));
    assertThat(list("", null)).containsExactly("p/d/f", "p/e/");
    delete("p/d/f");
    delete("p/e/");
    assertThat(list("", "/")).isEmpty();
  }

  @ParameterizedTest
  @EnumSource
  void prefixDisappearsWithItsLastKeyUnlessItIsAMarker(BucketKind kind) throws Exception {
    bucket = createBucket(kind);
    put("kept/", "");
    put("kept/a/b/f", "x");
    put("gone/a/f", "x");

    delete("kept/a/b/f");
    delete("gone/a/f");

    assertThat(list("", "/")).containsExactly("+kept/");
    assertThat(list("", null)).containsExactly("kept/");
    put("gone", "the name is free");
  }

  @ParameterizedTest
  @EnumSource
  void concurrentWritesAndDeletesInOneDirectorySucceed(BucketKind kind) throws Exception {
    bucket = createBucket(kind);
    try (var threads = Executors.newVirtualThreadPerTaskExecutor()) {
      var results =
          Stream.of("a", "b", "c")
              .map(name ->
                  threads.submit(() -> {
                    for (int i = 0; i < 10; i++) {
                      put("x/y/" + name, name);
                      delete("x/y/" + name);
                    }
                  }))
              .toList();
      for (var result : results) {
        result.get();
      }
    }
    assertThat(list("", "/")).isEmpty();
  }

  @ParameterizedTest
  @EnumSource
  void nullVersionsAreListedReadAndDeleted(BucketKind kind) throws Exception {
    bucket = createBucket(kind);
    List.of("a", "b/c", "d").forEach(key -> put(key, key));

    assertThat(s3.listObjectVersionsPaginator(b -> b.bucket(bucket).maxKeys(2)).versions())
        .extracting(version -> version.key() + " " + version.versionId() + " " + version.isLatest())
        .containsExactly("a null true", "b/c null true", "d null true");
    assertThat(s3.listObjectVersions(b -> b.bucket(bucket).delimiter("/")).commonPrefixes())
        .hasSize(1);
    assertThat(s3.getObjectAsBytes(b -> b.bucket(bucket).key("a").versionId("null")).asUtf8String())
        .isEqualTo("a");

    s3.deleteObject(b -> b.bucket(bucket).key("a").versionId("null"));
    var deleted =
        s3.deleteObjects(b ->
            b.bucket(bucket)
                .delete(d ->
                    d.objects(
                        ObjectIdentifier.builder().key("b/c").versionId("null").build(),
                        ObjectIdentifier.builder().key("d").build())));
    assertThat(deleted.deleted())
        .extracting(DeletedObject::versionId)
        .containsExactly("null", null);
    assertThat(list("", null)).isEmpty();
  }

  @ParameterizedTest
  @EnumSource
  void badVersionIdDoesNotStopOtherDeletes(BucketKind kind) throws Exception {
    bucket = createBucket(kind);
    List.of("a", "b").forEach(key -> put(key, key));
    var malformed = ObjectIdentifier.builder().key("a").versionId("v1").build();
    var unknown = ObjectIdentifier.builder().key("a").versionId("0".repeat(32)).build();
    var valid = ObjectIdentifier.builder().key("b").build();

    var all =
        s3.deleteObjects(b -> b.bucket(bucket).delete(d -> d.objects(malformed, unknown, valid)));
    var alone = s3.deleteObjects(b -> b.bucket(bucket).delete(d -> d.objects(malformed)));

    assertThat(all.errors()).containsAll(alone.errors());
    assertThat(alone.errors()).extracting(error -> error.code()).containsExactly("NoSuchVersion");
    assertThat(list("", null)).containsExactly("a");
  }

  @ParameterizedTest
  @EnumSource
  void conditionalWritesAndDeletesCompareTheEtag(BucketKind kind) throws Exception {
    bucket = createBucket(kind);
    assertFails(404, () -> put("k", "x", b -> b.ifMatch(MD5_OF_HELLO)));
    var first = put("k", "1", b -> b.ifNoneMatch("*"));
    assertFails(412, () -> put("k", "x", b -> b.ifNoneMatch("*")));
    var second = put("k", "2", b -> b.ifMatch(first));
    assertFails(412, () -> put("k", "x", b -> b.ifMatch(first)));
    assertFails(304, () -> s3.getObjectAsBytes(b -> b.bucket(bucket).key("k").ifNoneMatch(second)));
    assertFails(412, () -> s3.deleteObject(b -> b.bucket(bucket).key("k").ifMatch(first)));
    assertFails(412, () -> startUploadIf("k", "If-None-Match", "*"));
    assertFails(404, () -> startUploadIf("none", "If-Match", second));
    startUploadIf("k", "If-Match", second);
    startUploadIf("none", "If-None-Match", "*");
    assertThat(get("k")).isEqualTo("2");

    s3.deleteObject(b -> b.bucket(bucket).key("k").ifMatch(second));

    assertFails(404, () -> head("k"));
  }

  @ParameterizedTest
  @EnumSource
  void conditionOfAnUploadAlsoHoldsAtItsCompletion(BucketKind kind) throws Exception {
    bucket = createBucket(kind);
    var winner = startUploadIf("k", "If-None-Match", "*");
    var loser = startUploadIf("k", "If-None-Match", "*");
    var first = finishUpload(winner, "1", null);
    assertFails(412, () -> finishUpload(loser, "x", null));

    var contradicted = startUploadIf("k", "If-Match", first);
    var outdated = startUploadIf("k", "If-Match", first);
    assertFails(412, () -> finishUpload(contradicted, "x", MD5_OF_HELLO));
    finishUpload(startUploadIf("k", "If-Match", first), "22", first);
    assertFails(412, () -> finishUpload(outdated, "x", null));
    assertThat(get("k")).isEqualTo("22");
  }

  private String startUploadIf(String key, String header, String etag) {
    return s3.createMultipartUpload(
            b -> b.bucket(bucket).key(key).overrideConfiguration(c -> c.putHeader(header, etag)))
        .uploadId();
  }

  private String finishUpload(String id, String content, @Nullable String ifMatch) {
    var part =
        s3.uploadPart(
            b -> b.bucket(bucket).key("k").uploadId(id).partNumber(1),
            RequestBody.fromString(content));
    var completed = CompletedPart.builder().partNumber(1).eTag(part.eTag()).build();
    return s3.completeMultipartUpload(b ->
            b.bucket(bucket)
                .key("k")
                .uploadId(id)
                .ifMatch(ifMatch)
                .multipartUpload(m -> m.parts(completed)))
        .eTag();
  }

  @Test
  void treeRefusesForcedDelete() throws Exception {
    bucket = createBucket(BucketKind.TREE);
    put("folder/k", "x");
    assertFails(
        501,
        () ->
            s3.deleteObject(b ->
                b.bucket(bucket)
                    .key("folder")
                    .overrideConfiguration(c -> c.putHeader("x-minio-force-delete", "true"))));
  }

  @ParameterizedTest
  @EnumSource
  void multipartUploadIsListedVerifiedAndKeepsItsMetadata(BucketKind kind) throws Exception {
    bucket = createBucket(kind);
    assertThat(s3.listMultipartUploads(b -> b.bucket(bucket)).uploads()).isEmpty();
    var id =
        s3.createMultipartUpload(b ->
                b.bucket(bucket)
                    .key("d/k")
                    .metadata(METADATA)
                    .checksumAlgorithm(ChecksumAlgorithm.CRC32)
                    .checksumType(ChecksumType.FULL_OBJECT))
            .uploadId();
    var otherId = s3.createMultipartUpload(b -> b.bucket(bucket).key("e")).uploadId();
    assertThat(s3.listMultipartUploadsPaginator(b -> b.bucket(bucket).maxUploads(1)).uploads())
        .extracting(MultipartUpload::key)
        .containsExactly("d/k", "e");
    assertThat(s3.listMultipartUploads(b -> b.bucket(bucket).prefix("d/")).uploads())
        .extracting(MultipartUpload::uploadId)
        .containsExactly(id);
    s3.abortMultipartUpload(b -> b.bucket(bucket).key("e").uploadId(otherId));
    var part =
        s3.uploadPart(
            b ->
                b.bucket(bucket)
                    .key("d/k")
                    .uploadId(id)
                    .partNumber(1)
                    .checksumAlgorithm(ChecksumAlgorithm.CRC32),
            RequestBody.fromString("hello"));
    var request =
        CompleteMultipartUploadRequest.builder()
            .bucket(bucket)
            .key("d/k")
            .uploadId(id)
            .multipartUpload(
                m -> m.parts(CompletedPart.builder().partNumber(1).eTag(part.eTag()).build()));

    assertFails(
        "BadDigest", () -> s3.completeMultipartUpload(request.checksumCRC32("AAAAAA==").build()));
    assertFails(404, () -> head("d/k"));
    var completed = s3.completeMultipartUpload(request.checksumCRC32(part.checksumCRC32()).build());

    var found = s3.headObject(b -> b.bucket(bucket).key("d/k").checksumMode(ChecksumMode.ENABLED));
    assertThat(found.eTag()).isEqualTo(completed.eTag()).endsWith("-1\"");
    assertThat(found.checksumCRC32()).isEqualTo(part.checksumCRC32());
    assertThat(found.metadata()).isEqualTo(METADATA);
    assertThat(s3.listMultipartUploads(b -> b.bucket(bucket)).uploads()).isEmpty();
  }

  @ParameterizedTest
  @EnumSource
  void creatingTheBucketAgainKeepsIt(BucketKind kind) throws Exception {
    bucket = createBucket(kind);
    put("k", "kept");

    store.createBucket(bucket);
    assertFails(
        "BucketAlreadyOwnedByYou",
        () -> store.client().createBucket(r -> r.bucket(bucket).acl("public-read")));

    assertThat(get("k")).isEqualTo("kept");
  }

  @Test
  void treeRefusesWhatFilesCannotDo() throws Exception {
    bucket = createBucket(BucketKind.TREE);
    put("d/f", "x");
    assertFails("KeyIsFolder", () -> put("d", "x"));
    assertFails("ParentIsFile", () -> put("d/f/", ""));
    for (var key : List.of("content/", "a//b", "n".repeat(256), ".kintsugi-1.part")) {
      assertFails(400, () -> put(key, "x"));
    }
    assertFails("NotImplemented", () -> s3.deleteBucket(b -> b.bucket(bucket)));
    assertFails(
        "NotImplemented",
        () ->
            s3.putBucketVersioning(
                b -> b.bucket(bucket).versioningConfiguration(v -> v.status("Enabled"))));
    assertFails("NotImplemented", () -> put("tagged", "x", b -> b.tagging("a=b")));
    assertThat(list("", null)).containsExactly("d/f");
  }

  @Test
  void etagOfAnExistingFileSurvivesHashingAndChangesWithTheFile() throws Exception {
    bucket = createBucket(BucketKind.TREE);
    for (var origin : List.of("a", "b")) {
      Files.writeString(file(origin, "k"), "hello");
    }
    var etag = head("k").eTag();

    await("replicas hashed")
        .atMost(Duration.ofSeconds(60))
        .until(() ->
            node.rest().get("/api/v1/trees/" + bucket + "/files").toString().contains("\"same\""));
    assertThat(head("k").eTag()).isEqualTo(etag);
    copy("k", "k", b -> b.metadataDirective(REPLACE).metadata(METADATA));
    assertThat(head("k").eTag()).isEqualTo(etag);
    assertThat(head("k").metadata()).isEqualTo(METADATA);

    Files.writeString(file("a", "k"), "edited by another program");
    assertThat(head("k").eTag()).isNotEqualTo(etag);
    assertThat(head("k").metadata()).isEmpty();
  }

  @Test
  void emptyDirectoriesAreMarkersAndPrivateOnesAreNotPruned() throws Exception {
    bucket = createBucket(BucketKind.TREE);
    Files.createDirectories(file("b", "made/outside"));
    Files.setAttribute(Files.createDirectory(file("a", "private")), "unix:mode", 0710);
    put("private/f", "x");

    delete("private/f");

    assertThat(list("", null)).containsExactly("made/outside/", "private/");
    delete("made/outside/");
    delete("private/");
    assertThat(file("a", "")).isEmptyDirectory();
    assertThat(file("b", "")).isEmptyDirectory();
  }

  @Test
  void linksAreServedWithinTheSourceAndReportedOtherwise() throws Exception {
    bucket = createBucket(BucketKind.TREE);
    put("v1", "hello");
    Files.writeString(temp.resolve("a/beside"), "secret");
    Files.createDirectory(file("a", "d"));
    var served =
        Map.of("latest", "v1", "d/up", "../latest", "absolute", file("a", "v1").toString());
    var skipped =
        Map.of(
            "broken",
            "nowhere",
            "loop",
            "loop",
            "self",
            ".",
            "parent",
            "..",
            "sibling",
            "../beside",
            "via",
            "parent/beside",
            "system",
            "/etc/passwd",
            "outside",
            temp.resolve("a/beside").toString());
    for (var links : List.of(served, skipped)) {
      for (var link : links.entrySet()) {
        Files.createSymbolicLink(file("a", link.getKey()), Path.of(link.getValue()));
      }
    }

    assertThat(list("", null)).containsExactly("absolute", "d/up", "latest", "v1");
    served.keySet().forEach(key -> assertThat(get(key)).isEqualTo("hello"));
    skipped.keySet().forEach(key -> assertFails("NoSuchKey", () -> get(key)));
    assertFails("NoSuchKey", () -> get("parent/beside"));
    assertThat(
            s3.listObjectsV2(b -> b.bucket(bucket).delimiter("/"))
                .sdkHttpResponse()
                .firstMatchingHeader("x-kintsugi-skipped"))
        .hasValue("8");
    assertThat(node.rest().get("/api/v1/trees/" + bucket + "/files").path("skipped"))
        .extracting(JsonNode::asText)
        .containsExactlyInAnyOrderElementsOf(skipped.keySet());

    assertFails(409, () -> put("sibling", "x"));
    put("absolute", "replaces the link");
    delete("d/up");
    assertThat(file("a", "v1")).hasContent("hello");
    assertThat(list("", null)).containsExactly("absolute", "latest", "v1");
  }

  @Test
  @Tag("long")
  void treeMetadataSurvivesCrashesAndCatalogLoss() throws Exception {
    bucket = createBucket(BucketKind.TREE);
    put("d/", "", b -> b.metadata(METADATA));
    put("d/k", "hello", b -> b.metadata(METADATA));

    crashAt("tree.published", () -> put("published", "hello", b -> b.metadata(METADATA)));
    assertThat(head("published").metadata()).isEqualTo(METADATA);
    await("interrupted write resolved")
        .atMost(Duration.ofMinutes(3))
        .until(() ->
            node.rest().get("/api/v1/trees/" + bucket + "/pending").path("pending").isEmpty());
    crashAt("tree.directory.created", () -> put("e/", "", b -> b.metadata(METADATA)));
    assertThat(head("e/").metadata()).isEmpty();

    node.terminate();
    TestPostgres.remove(node.data().resolve("postgres"));
    TestPostgres.installTemplate(node.data());
    RunningNode.forgetDatabase(node.data());
    restart();
    new CommandRunner(temp)
        .runChecked(
            Path.of(System.getProperty("java.home"), "bin", "java").toString(),
            "-cp",
            System.getProperty("java.class.path"),
            KintsugiCli.class.getName(),
            "rebuild-catalog",
            "--url",
            node.httpUrl());
    awaitTree();

    assertThat(list("", null)).containsExactly("d/", "d/k", "e/", "published");
    assertThat(List.of("d/", "d/k", "published"))
        .allSatisfy(key -> assertThat(head(key).metadata()).isEqualTo(METADATA));
    assertThat(List.of(head("d/k").eTag(), head("published").eTag())).containsOnly(MD5_OF_HELLO);
  }

  private void crashAt(String point, ThrowingCallable request) throws Exception {
    node.killJvm();
    assertThat(node.restartWithCrashPoint(point + ":1")).isTrue();
    reconnect();
    awaitTree();
    assertThatThrownBy(request).isInstanceOf(SdkClientException.class);
    assertThat(node.awaitExit(Duration.ofSeconds(60))).isTrue();
    restart();
    awaitTree();
  }

  private static void restart() {
    node.restart();
    reconnect();
  }

  private void awaitTree() {
    await("tree is listed")
        .atMost(Duration.ofSeconds(90))
        .ignoreExceptions()
        .until(() -> !list("", null).isEmpty());
  }
}
