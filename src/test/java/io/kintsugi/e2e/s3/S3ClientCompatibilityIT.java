package io.kintsugi.e2e.s3;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.BucketKind;
import io.kintsugi.e2e.support.CommandRunner;
import io.kintsugi.e2e.support.ExternalS3Clients;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.SharedNode;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.MethodSource;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.model.BucketAlreadyOwnedByYouException;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.NoSuchKeyException;
import software.amazon.awssdk.services.s3.model.S3Exception;

/// Tests put, get, list, copy and delete with real clients on regular buckets and on writable trees
/// (F6).
@ExtendWith(NodeLogs.class)
class S3ClientCompatibilityIT {
  /// Above the 8 MiB at which aws starts to use parts.
  private static final int LARGE_BYTES = 9_000_000;

  private static final int PART_BYTES = 5 * 1024 * 1024;

  private static Path files;
  private static RunningNode node;

  @TempDir private Path workDir;
  private boolean defaultSettings;

  @BeforeAll
  static void useSharedNode() throws Exception {
    node = SharedNode.get();
    files = SharedNode.originDirectory();
    BucketKind.registerFileOrigins(node, files);
  }

  /// Slow clients run on trees only with `-Dkintsugi.long=true`.
  static List<BucketKind> kindsForSlowClients() {
    return Boolean.getBoolean("kintsugi.long")
        ? List.of(BucketKind.values())
        : List.of(BucketKind.REGULAR);
  }

  /// Returns a name for the client to create, which for a tree exists already.
  private static String bucketName(BucketKind kind, String prefix) throws Exception {
    return kind == BucketKind.TREE ? kind.create(node, files, prefix) : prefix;
  }

  private Path createSourceTree() throws Exception {
    var tree = Files.createDirectories(workDir.resolve("tree"));
    Files.createDirectories(tree.resolve("deep/er/still"));
    Files.write(tree.resolve("large.bin"), NodeS3Client.randomBytes(1, LARGE_BYTES));
    Files.write(tree.resolve("deep/er/still/small.bin"), NodeS3Client.randomBytes(2, 70_000));
    Files.write(tree.resolve("deep/empty"), new byte[0]);
    Files.write(tree.resolve("deep/Grüße 金継ぎ +&.txt"), NodeS3Client.randomBytes(3, 1_234));
    return tree;
  }

  private static void assertSameTree(Path left, Path right) throws Exception {
    try (var paths = Files.walk(left)) {
      for (var path : paths.filter(Files::isRegularFile).toList()) {
        var other = right.resolve(left.relativize(path).toString());
        assertThat(other).as("copy of %s", path).exists();
        assertThat(Files.mismatch(path, other)).as("bytes of %s", path).isEqualTo(-1);
      }
    }
  }

  private ExternalS3Clients clients() {
    var clients = new ExternalS3Clients(node, workDir);
    return defaultSettings ? clients.withDefaultAwsSettings() : clients;
  }

  private String aws(String... args) throws Exception {
    var command = new ArrayList<>(java.util.List.of("s3"));
    command.addAll(Arrays.asList(args));
    return clients().aws(command.toArray(String[]::new));
  }

  @ParameterizedTest
  @MethodSource("kindsForSlowClients")
  void awsCliCopiesListsSyncsAndRemoves(BucketKind kind) throws Exception {
    var bucket = bucketName(kind, "aws-round");
    var tree = createSourceTree();
    defaultSettings = true;
    if (kind == BucketKind.REGULAR) {
      aws("mb", "s3://" + bucket);
    }
    aws("sync", tree.toString(), "s3://" + bucket + "/t");

    var listing = aws("ls", "--recursive", "s3://" + bucket + "/");
    assertThat(listing)
        .contains("t/large.bin", "t/deep/er/still/small.bin", "t/deep/empty", "Grüße 金継ぎ +&.txt")
        .contains(Integer.toString(LARGE_BYTES));
    assertThat(aws("ls", "s3://" + bucket + "/t/")).contains("PRE deep/").contains("large.bin");

    var restored = workDir.resolve("back");
    aws("cp", "--recursive", "s3://" + bucket + "/t", restored.toString());
    assertSameTree(tree, restored);

    assertThat(aws("sync", tree.toString(), "s3://" + bucket + "/t")).doesNotContain("upload:");

    aws("cp", "s3://" + bucket + "/t/large.bin", "s3://" + bucket + "/copy/large.bin");
    var copy = workDir.resolve("copy.bin");
    aws("cp", "s3://" + bucket + "/copy/large.bin", copy.toString());
    assertThat(Files.mismatch(tree.resolve("large.bin"), copy)).isEqualTo(-1);

    aws("rm", "--recursive", "s3://" + bucket + "/");
    assertThat(aws("ls", "--recursive", "s3://" + bucket + "/").strip()).isEmpty();
    if (kind == BucketKind.REGULAR) {
      aws("rb", "s3://" + bucket);
    }
  }

  @Test
  void awsCliReportsMissingKey() throws Exception {
    node.rest().put("/api/v1/buckets/aws-none", "{}");
    var result =
        clients()
            .tryAws(
                "s3api",
                "get-object",
                "--bucket",
                "aws-none",
                "--key",
                "nothing",
                workDir.resolve("x").toString());
    assertThat(result.exitCode()).isNotZero();
    assertThat(result.output()).contains("NoSuchKey");
  }

  private String rclone(String... args) throws Exception {
    return clients().rclone(args);
  }

  @ParameterizedTest
  @MethodSource("kindsForSlowClients")
  void rcloneCopiesChecksAndLists(BucketKind kind) throws Exception {
    var bucket = bucketName(kind, "rclone-round");
    var tree = createSourceTree();
    var remote = "kintsugi:" + bucket + "/t";
    rclone("mkdir", "kintsugi:" + bucket);
    // rclone also creates the bucket before each copy, so repeating it must succeed.
    rclone("mkdir", "kintsugi:" + bucket);
    // Lower the threshold so that the large file uses multipart upload.
    rclone("copy", "--s3-upload-cutoff", "5Mi", "--s3-chunk-size", "5Mi", tree.toString(), remote);
    assertThat(rclone("check", "--download", tree.toString(), remote)).contains("0 differences");
    assertThat(rclone("check", tree.toString(), remote)).contains("0 differences");
    assertThat(rclone("ls", remote))
        .contains(LARGE_BYTES + " large.bin")
        .contains("Grüße 金継ぎ +&.txt");
    var restored = workDir.resolve("back");
    rclone("copy", remote, restored.toString());
    assertSameTree(tree, restored);
    assertThat(rclone("copy", "-v", tree.toString(), remote))
        .as("times are preserved")
        .doesNotContain("Copied", "Updated");
    rclone("purge", remote);
    assertThat(rclone("lsf", "kintsugi:" + bucket)).isBlank();
    if (kind == BucketKind.REGULAR) {
      rclone("purge", "kintsugi:" + bucket);
      assertThat(rclone("lsd", "kintsugi:").lines()).noneMatch(line -> line.endsWith(" " + bucket));
    }
  }

  @ParameterizedTest
  @MethodSource("kindsForSlowClients")
  void resticBacksUpChecksPrunesAndRestores(BucketKind kind) throws Exception {
    var bucket = bucketName(kind, "backups");
    var tree = createSourceTree();
    var restic = clients();
    restic.resticOn(bucket, "init");
    restic.resticOn(bucket, "backup", tree.toString());
    Files.delete(tree.resolve("large.bin"));
    restic.resticOn(bucket, "backup", tree.toString());
    restic.resticOn(bucket, "forget", "--keep-last", "1", "--prune");
    assertThat(restic.resticOn(bucket, "check", "--read-data")).contains("no errors were found");
    var restored = workDir.resolve("back");
    restic.resticOn(bucket, "restore", "latest", "--target", restored.toString());
    assertSameTree(tree, restored.resolve(tree.toString().substring(1)));
  }

  @ParameterizedTest
  @EnumSource
  void awsSdkPerformsObjectOperations(BucketKind kind) throws Exception {
    var bucket = kind.create(node, files, "sdk-round");
    try (var store = new NodeS3Client(node.s3Url())) {
      var s3 = store.client();
      var body = NodeS3Client.randomBytes(7, 3_000_000);
      s3.putObject(
          b ->
              b.bucket(bucket)
                  .key("a/b c+ü")
                  .contentType("image/x-test")
                  .metadata(java.util.Map.of("mine", "yes")),
          RequestBody.fromBytes(body));
      assertThat(store.get(bucket, "a/b c+ü")).isEqualTo(body);
      var head = s3.headObject(b -> b.bucket(bucket).key("a/b c+ü"));
      assertThat(head.contentLength()).isEqualTo(body.length);
      assertThat(head.contentType()).isEqualTo("image/x-test");
      assertThat(head.metadata()).containsEntry("mine", "yes");

      var range =
          s3.getObjectAsBytes(b -> b.bucket(bucket).key("a/b c+ü").range("bytes=1500000-1600000"));
      assertThat(range.asByteArray()).isEqualTo(Arrays.copyOfRange(body, 1_500_000, 1_600_001));

      s3.copyObject(b ->
          b.sourceBucket(bucket)
              .sourceKey("a/b c+ü")
              .destinationBucket(bucket)
              .destinationKey("z"));
      assertThat(store.get(bucket, "z")).isEqualTo(body);
      for (int i = 0; i < 7; i++) {
        store.put(bucket, "many/" + i, NodeS3Client.randomBytes(i, 10));
      }
      var keys =
          s3
              .listObjectsV2Paginator(b -> b.bucket(bucket).prefix("many/").maxKeys(3))
              .contents()
              .stream()
              .map(object -> object.key())
              .toList();
      assertThat(keys)
          .containsExactly("many/0", "many/1", "many/2", "many/3", "many/4", "many/5", "many/6");
      s3.deleteObject(b -> b.bucket(bucket).key("z"));
      assertThatThrownBy(() -> store.get(bucket, "z")).isInstanceOf(NoSuchKeyException.class);
      store.createBucket(bucket);
      assertThatThrownBy(() -> s3.createBucket(b -> b.bucket(bucket).acl("public-read")))
          .isInstanceOf(BucketAlreadyOwnedByYouException.class);
      assertThatThrownBy(() -> s3.deleteBucket(b -> b.bucket(bucket)))
          .isInstanceOfSatisfying(
              S3Exception.class,
              e ->
                  assertThat(e.awsErrorDetails().errorCode())
                      .isEqualTo(kind == BucketKind.TREE ? "NotImplemented" : "BucketNotEmpty"));
    }
  }

  @ParameterizedTest
  @EnumSource
  void awsSdkPerformsMultipartUpload(BucketKind kind) throws Exception {
    var bucket = kind.create(node, files, "sdk-parts");
    try (var store = new NodeS3Client(node.s3Url())) {
      var s3 = store.client();
      var body = NodeS3Client.randomBytes(8, 2 * PART_BYTES + 123);
      var upload = s3.createMultipartUpload(b -> b.bucket(bucket).key("parts")).uploadId();
      var parts = new ArrayList<CompletedPart>();
      for (int offset = 0; offset < body.length; offset += PART_BYTES) {
        int number = parts.size() + 1;
        var bytes = Arrays.copyOfRange(body, offset, Math.min(body.length, offset + PART_BYTES));
        var etag =
            s3.uploadPart(
                    b -> b.bucket(bucket).key("parts").uploadId(upload).partNumber(number),
                    RequestBody.fromBytes(bytes))
                .eTag();
        parts.add(CompletedPart.builder().partNumber(number).eTag(etag).build());
      }
      var completed =
          s3.completeMultipartUpload(b ->
              b.bucket(bucket).key("parts").uploadId(upload).multipartUpload(u -> u.parts(parts)));
      assertThat(completed.eTag()).endsWith("-3\"");
      assertThat(store.get(bucket, "parts")).isEqualTo(body);
    }
  }

  private String presign(String key, int seconds) throws Exception {
    return aws("presign", "s3://aws-presigned/" + key, "--expires-in", "" + seconds).strip();
  }

  /// Returns the response body followed by the status code.
  private String curl(String... args) throws Exception {
    var command = new ArrayList<>(java.util.List.of("curl", "-sS", "-w", " %{http_code}"));
    command.addAll(Arrays.asList(args));
    return new CommandRunner(workDir).runChecked(command.toArray(String[]::new));
  }

  @Test
  void presignedUrlIsBoundToMethodKeyAndExpiry() throws Exception {
    try (var store = new NodeS3Client(node.s3Url())) {
      store.createBucket("aws-presigned");
      for (var key : List.of("a b", "other")) {
        store.put("aws-presigned", key, "hello".getBytes(StandardCharsets.UTF_8));
      }
    }
    var url = presign("a b", 600);
    assertThat(curl(url)).isEqualTo("hello 200");
    assertThat(curl("-r", "1-3", url)).isEqualTo("ell 206");

    assertThat(curl("-X", "PUT", "--data-binary", "x", url))
        .contains("SignatureDoesNotMatch")
        .endsWith(" 403");
    assertThat(curl("-X", "DELETE", url)).contains("SignatureDoesNotMatch").endsWith(" 403");
    assertThat(curl(url.replace("/a%20b", "/other")))
        .contains("SignatureDoesNotMatch")
        .endsWith(" 403");
    assertThat(curl(url.replace("Expires=600", "Expires=6000")))
        .contains("SignatureDoesNotMatch")
        .endsWith(" 403");
    assertThat(curl(url)).as("nothing was changed").isEqualTo("hello 200");

    assertThat(curl(url.replaceAll("\\?.*", "?AWSAccessKeyId=kintsugi&Expires=1&Signature=x")))
        .as("signature version 2, the default of older clients")
        .contains("AccessDenied", "expired")
        .endsWith(" 403");
    var shortLivedUrl = presign("a b", 1);
    await()
        .atMost(Duration.ofSeconds(20))
        .untilAsserted(() ->
            assertThat(curl(shortLivedUrl)).contains("AccessDenied", "expired").endsWith(" 403"));
  }

  @Test
  void presignedUrlsNeedNoCredentials() throws Exception {
    try (var store = new NodeS3Client(node.s3Url());
        var presigner = NodeS3Client.presigner(node.s3Url());
        var http = HttpClient.newHttpClient()) {
      store.createBucket("presigned");
      var body = NodeS3Client.randomBytes(9, 200_000);
      var put =
          presigner.presignPutObject(p ->
              p.signatureDuration(Duration.ofMinutes(5))
                  .putObjectRequest(b -> b.bucket("presigned").key("p q")));
      var stored =
          http.send(
              HttpRequest.newBuilder(put.url().toURI())
                  .PUT(HttpRequest.BodyPublishers.ofByteArray(body))
                  .build(),
              BodyHandlers.ofString());
      assertThat(stored.statusCode()).as(stored.body()).isEqualTo(200);
      var get =
          presigner.presignGetObject(p ->
              p.signatureDuration(Duration.ofMinutes(5))
                  .getObjectRequest(b -> b.bucket("presigned").key("p q")));
      var read =
          http.send(HttpRequest.newBuilder(get.url().toURI()).build(), BodyHandlers.ofByteArray());
      assertThat(read.body()).isEqualTo(body);
      var unsigned =
          http.send(
              HttpRequest.newBuilder(URI.create(node.s3Url() + "/presigned/p%20q")).build(),
              BodyHandlers.ofString());
      assertThat(unsigned.statusCode()).isEqualTo(403);
    }
  }

  @ParameterizedTest
  @MethodSource("kindsForSlowClients")
  void boto3TransfersPresignsAndEmptiesBucket(BucketKind kind) throws Exception {
    var script =
        """
        import boto3, io, os, sys, urllib.request
        bucket = boto3.resource("s3", endpoint_url=sys.argv[1]).Bucket(sys.argv[2])
        data, restored = os.urandom(9_000_000), io.BytesIO()
        bucket.upload_fileobj(io.BytesIO(data), "a/large", {"Metadata": {"color": "gold"}})
        bucket.copy({"Bucket": bucket.name, "Key": "a/large"}, "b/copy")
        bucket.download_fileobj("b/copy", restored)
        assert restored.getvalue() == data
        bucket.put_object(Key="folder/")
        bucket.put_object(Key="small", Body=b"hello")
        url = bucket.meta.client.generate_presigned_url(
            "get_object", {"Bucket": bucket.name, "Key": "small"})
        print(bucket.Object("a/large").metadata, urllib.request.urlopen(url).read())
        print(*(o.key for o in bucket.objects.all()))
        bucket.object_versions.delete()
        print(list(bucket.objects.all()))
        """;

    assertThat(clients().boto3(kind.create(node, files, "boto3"), script).lines())
        .containsExactly("{'color': 'gold'} b'hello'", "a/large b/copy folder/ small", "[]");
  }

  @ParameterizedTest
  @MethodSource("kindsForSlowClients")
  void s3fsKeepsDirectoriesModesAndTimes(BucketKind kind) throws Exception {
    var bucket = kind.create(node, files, "s3fs");
    clients()
        .s3fs(
            bucket,
            """
            mkdir -p old/sub old/empty
            echo one > old/sub/a
            echo two >> old/sub/a
            mv old/sub/a old/sub/b
            ln -s sub/b old/link
            chmod 640 old/sub/b
            chmod 750 old/sub
            mv old new
            touch -d @1600000000 new/sub/b
            """);

    var output =
        clients()
            .s3fs(
                bucket,
                "find . | sort | xargs; cat new/link; stat -c %a new/sub; stat -c '%a %Y' new/sub/b; rm -r new");

    assertThat(output.lines())
        .containsExactly(
            ". ./new ./new/empty ./new/link ./new/sub ./new/sub/b",
            "one",
            "two",
            "750",
            "640 1600000000");
    try (var store = new NodeS3Client(node.s3Url())) {
      assertThat(store.client().listObjectsV2(b -> b.bucket(bucket).delimiter("/")).keyCount())
          .isZero();
    }
  }

  @ParameterizedTest
  @EnumSource
  @Tag("long")
  void minioClientMirrorsMovesAndRemoves(BucketKind kind) throws Exception {
    var remote = "kintsugi/" + kind.create(node, files, "mc");
    var tree = createSourceTree();
    // mc uses parts above 16 MiB.
    Files.write(tree.resolve("large.bin"), NodeS3Client.randomBytes(1, 20_000_000));
    var restored = workDir.resolve("back");
    var clients = clients();

    clients.mc("mb", "--ignore-existing", remote);
    clients.mc("mirror", tree.toString(), remote + "/t");
    assertThat(clients.mc("diff", tree.toString(), remote + "/t")).isBlank();
    clients.mc("cp", "--recursive", remote + "/t/", remote + "/copy/");
    clients.mc("mv", remote + "/t/large.bin", remote + "/moved.bin");
    assertThat(clients.mc("ls", "--recursive", remote))
        .contains("moved.bin")
        .doesNotContain("t/large.bin");
    assertThat(clients.mc("stat", remote + "/moved.bin")).contains("19 MiB");
    clients.mc("mirror", remote + "/copy", restored.toString());
    assertSameTree(tree, restored);
    if (kind == BucketKind.REGULAR) {
      clients.mc("cp", "--attr", "my-color=red", remote + "/moved.bin", remote + "/t/red.bin");
      clients.mc("tag", "set", remote + "/moved.bin", "a=b c");
      assertThat(clients.mc("find", remote, "--metadata", "X-Amz-Meta-My-Color=red").strip())
          .isEqualTo(remote + "/t/red.bin");
      assertThat(clients.mc("find", remote, "--tags", "a=b c").strip())
          .isEqualTo(remote + "/moved.bin");
      clients.mc("rm", "--force", "--purge", remote + "/t");
      assertThat(clients.mc("ls", remote)).contains("copy/").doesNotContain("t/");
    }
    clients.mc("rm", "--recursive", "--force", "--versions", remote);
    assertThat(clients.mc("ls", remote)).isBlank();
  }
}
