package io.kintsugi.e2e.pool;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeRestClient;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.SimulatedHardware;
import io.kintsugi.tool.cli.CliResult;
import io.kintsugi.tool.extract.ExtractRun;
import java.io.IOException;
import java.net.http.HttpClient;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.ObjectAttributes;
import software.amazon.awssdk.services.s3.model.ObjectVersion;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.model.S3Object;

/// Writes to the storage classes of a real node, and looks at the files on its origins.
@ExtendWith({NodeLogs.class, SimulatedHardware.class})
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class StorageClassIT {
  private static final String CLASSES = "/api/v1/storage-classes";
  private static final List<String> FAST = List.of("f1", "f2", "f3");
  private static final List<String> SLOW = List.of("h1", "h2", "h3", "h4");
  private static final String TOKEN = "a-token-for-the-storage-classes-test";
  private static final byte[] LARGE = NodeS3Client.randomBytes(1, 400_000);
  private static final byte[] SMALL = NodeS3Client.randomBytes(2, 1_000);
  private static final AwsBasicCredentials ROOT =
      AwsBasicCredentials.create("classes", "a-secret-for-classes");

  @TempDir private static Path root;

  @SuppressWarnings("NullAway.Init")
  private static RunningNode node;

  @SuppressWarnings("NullAway.Init")
  private static NodeS3Client store;

  @SuppressWarnings("NullAway.Init")
  private static NodeRestClient rest;

  @BeforeAll
  static void start() throws Exception {
    for (var disk : disks()) {
      Files.createDirectory(disk);
    }
    serve("data");
    createClass();
  }

  private static void createClass() throws Exception {
    rest.post(
        CLASSES, json("{'name':'Fast','origins':['f1','f2','f3'],'s3_names':['ONEZONE_IA']}"));
  }

  @AfterAll
  static void stop() {
    store.close();
    node.close();
  }

  private static List<Path> disks() {
    return Stream.concat(FAST.stream(), SLOW.stream()).map(root::resolve).toList();
  }

  private static void serve(String data) throws IOException {
    var flags = new ArrayList<>(List.of("serve", "--tls=off", "--listen", "127.0.0.1"));
    disks().forEach(disk -> flags.add(disk.getFileName() + "=" + disk));
    var environment =
        List.of(
            "env",
            "KINTSUGI_S3_ACCESS_KEY=" + ROOT.accessKeyId(),
            "KINTSUGI_S3_SECRET_KEY=" + ROOT.secretAccessKey(),
            "KINTSUGI_ADMIN_TOKEN=" + TOKEN);
    node = RunningNode.start(root.resolve(data), environment, flags.toArray(String[]::new));
    connect();
  }

  private static void connect() {
    store = new NodeS3Client(node.s3Url(), StaticCredentialsProvider.create(ROOT));
    rest = new NodeRestClient(node.httpUrl(), HttpClient.newBuilder(), TOKEN);
  }

  private static String json(String text) {
    return text.replace('\'', '"');
  }

  private static void put(
      S3Client s3, String bucket, String key, byte[] body, @Nullable String storageClass) {
    s3.putObject(
        r -> r.bucket(bucket).key(key).storageClass(storageClass), RequestBody.fromBytes(body));
  }

  private static void copy(String bucket, String from, String to, @Nullable String storageClass) {
    store
        .client()
        .copyObject(r ->
            r.sourceBucket(bucket)
                .sourceKey(from)
                .destinationBucket(bucket)
                .destinationKey(to)
                .storageClass(storageClass));
  }

  /// Uploads one part, which is a copy if there is a source.
  private static void upload(
      String bucket, String key, @Nullable String source, @Nullable String storageClass) {
    var s3 = store.client();
    var id =
        s3.createMultipartUpload(r -> r.bucket(bucket).key(key).storageClass(storageClass))
            .uploadId();
    var etag =
        source == null
            ? s3.uploadPart(
                    r -> r.bucket(bucket).key(key).uploadId(id).partNumber(1),
                    RequestBody.fromBytes(LARGE))
                .eTag()
            : s3.uploadPartCopy(r ->
                    r.sourceBucket(bucket)
                        .sourceKey(source)
                        .destinationBucket(bucket)
                        .destinationKey(key)
                        .uploadId(id)
                        .partNumber(1))
                .copyPartResult()
                .eTag();
    var part = CompletedPart.builder().partNumber(1).eTag(etag).build();
    s3.completeMultipartUpload(
        r -> r.bucket(bucket).key(key).uploadId(id).multipartUpload(parts -> parts.parts(part)));
  }

  /// Returns the class of each object, after checking that all listings and HEAD agree on it.
  private static Map<String, String> classesIn(String bucket) throws Exception {
    var s3 = store.client();
    var listed = new TreeMap<String, String>();
    s3.listObjectsV2(r -> r.bucket(bucket))
        .contents()
        .forEach(object -> listed.put(object.key(), object.storageClassAsString()));
    var classes = List.copyOf(listed.values());
    assertThat(s3.listObjectsV2(r -> r.bucket(bucket).delimiter("/")).contents())
        .map(S3Object::storageClassAsString)
        .isEqualTo(classes);
    assertThat(s3.listObjectVersions(r -> r.bucket(bucket)).versions())
        .map(ObjectVersion::storageClassAsString)
        .isEqualTo(classes);
    assertThat(rest.get("/api/v1/buckets/" + bucket + "/objects").findValuesAsText("storage_class"))
        .isEqualTo(classes);
    listed.forEach((key, name) -> {
      var head = s3.headObject(r -> r.bucket(bucket).key(key));
      assertThat(Objects.requireNonNullElse(head.storageClassAsString(), "STANDARD"))
          .as(key)
          .isEqualTo(name);
      assertThat(store.get(bucket, key))
          .as(key)
          .isEqualTo(head.contentLength() == SMALL.length ? SMALL : LARGE);
    });
    return listed;
  }

  private static List<Path> filesOn(List<String> origins, String... directories)
      throws IOException {
    var found = new ArrayList<Path>();
    for (var origin : origins) {
      for (var directory : directories) {
        var path = root.resolve(origin).resolve(directory);
        try (var files = Files.exists(path) ? Files.walk(path) : Stream.<Path>empty()) {
          files.filter(Files::isRegularFile).forEach(found::add);
        }
      }
    }
    return found;
  }

  private static long dataOn(List<String> origins) throws IOException {
    return filesOn(origins, "objects", "packs").stream()
        .mapToLong(file -> file.toFile().length())
        .sum();
  }

  /// Hashes the content, because the files have their size before they are filled.
  private static long journalHashOn(List<String> origins) throws IOException {
    long hash = 0;
    for (var file : filesOn(origins, "journal")) {
      hash += Arrays.hashCode(Files.readAllBytes(file));
    }
    return hash;
  }

  private static void assertRefused(String code, ThrowingCallable request) {
    assertThatThrownBy(request)
        .isInstanceOfSatisfying(
            S3Exception.class, e -> assertThat(e.awsErrorDetails().errorCode()).isEqualTo(code));
  }

  @Test
  @Tag("smoke")
  void bucketOnAClassLeavesTheOtherOriginsAlone() throws Exception {
    rest.put("/api/v1/buckets/builds", json("{'storage_class':'fast'}"));
    long slowBytes = dataOn(SLOW);
    long fastBytes = dataOn(FAST);

    store.put("builds", "large", LARGE);
    store.put("builds", "small", SMALL);
    put(store.client(), "builds", "standard", LARGE, "STANDARD");
    upload("builds", "parts", null, null);

    assertThat(classesIn("builds").values()).containsExactly("fast", "fast", "fast", "fast");
    assertThat(dataOn(SLOW)).isEqualTo(slowBytes);
    assertThat(dataOn(FAST) - fastBytes)
        .as("three objects in 2+1")
        .isGreaterThan(9L * LARGE.length / 2);

    // Each delete waits for the journal, which first compares the classes.
    for (int i = 0; i < 25; i++) {
      putAndDelete("builds");
    }
    long slowJournal = journalHashOn(SLOW);
    long fastJournal = journalHashOn(FAST);
    putAndDelete("builds");
    assertThat(List.of(journalHashOn(SLOW) != slowJournal, journalHashOn(FAST) != fastJournal))
        .as("only one class takes the journal; here both are equally fast")
        .containsExactlyInAnyOrder(true, false);
  }

  private static void putAndDelete(String bucket) {
    store.put(bucket, "temporary", SMALL);
    store.client().deleteObject(r -> r.bucket(bucket).key("temporary"));
  }

  @Test
  void headerChoosesTheClassOfWritesAndCopies() throws Exception {
    var s3 = store.client();
    store.createBucket("photos");
    put(s3, "photos", "default", LARGE, null);
    put(s3, "photos", "by-name", LARGE, "FAST");
    put(s3, "photos", "by-s3-name", SMALL, "ONEZONE_IA");
    put(s3, "photos", "unmapped", SMALL, "STANDARD_IA");
    upload("photos", "parts", null, "fast");
    assertRefused("InvalidStorageClass", () -> put(s3, "photos", "unknown", SMALL, "tape"));

    long bytes = dataOn(FAST) + dataOn(SLOW);
    copy("photos", "by-name", "shared", null);
    copy("photos", "by-name", "shared-by-name", "fast");
    upload("photos", "shared-parts", "by-name", null);
    assertThat(dataOn(FAST) + dataOn(SLOW)).isEqualTo(bytes);

    copy("photos", "default", "up", "fast");
    copy("photos", "by-name", "down", "STANDARD");
    upload("photos", "down-parts", "by-name", "STANDARD");
    put(s3, "photos", "self", LARGE, null);
    copy("photos", "self", "self", "fast");

    var classes = classesIn("photos");
    assertThat(classes).hasSize(12).containsEntry("unmapped", "STANDARD_IA");
    assertThat(classes.keySet().stream().filter(key -> "fast".equals(classes.get(key))))
        .containsExactlyInAnyOrder(
            "by-name",
            "by-s3-name",
            "parts",
            "shared",
            "shared-by-name",
            "shared-parts",
            "up",
            "self");
    assertThat(
            s3.getObjectAttributes(r ->
                    r.bucket("photos").key("up").objectAttributes(ObjectAttributes.STORAGE_CLASS))
                .storageClassAsString())
        .isEqualTo("fast");
  }

  @Test
  void usersNeedPermissionAndCannotEscapeAPolicyByAnotherName() throws Exception {
    store.createBucket("team");
    rest.put("/api/v1/buckets/team-fast", json("{'storage_class':'fast'}"));
    rest.post("/api/v1/users", json("{'name':'ann'}"));
    var key =
        rest.post(
            "/api/v1/keys", json("{'user':'ann','grants':{'team':'write','team-fast':'write'}}"));
    var credentials =
        AwsBasicCredentials.create(
            key.path("access_key").asText(), key.path("secret_key").asText());
    try (var ann = new NodeS3Client(node.s3Url(), StaticCredentialsProvider.create(credentials))) {
      var s3 = ann.client();
      assertRefused("AccessDenied", () -> put(s3, "team", "refused", SMALL, "fast"));
      put(s3, "team-fast", "own-class", SMALL, "fast");
      long fastBytes = dataOn(FAST);
      put(s3, "team", "as-before", LARGE, "ONEZONE_IA");
      assertThat(dataOn(FAST)).isEqualTo(fastBytes);

      rest.patch(CLASSES + "/fast", json("{'add_users':['ann']}"));
      put(s3, "team", "allowed", SMALL, "fast");
      assertThat(classesIn("team")).isEqualTo(Map.of("allowed", "fast", "as-before", "ONEZONE_IA"));

      for (var condition :
          List.of("'StringEquals':{'%s':'Fast'}", "'StringLike':{'%s':'ONEZONE_*'}")) {
        var policy =
            "{'Version':'2012-10-17','Statement':[{'Effect':'Deny','Principal':'*','Action':'s3:PutObject','Resource':'arn:aws:s3:::team/*','Condition':{%s}}]}"
                .formatted(condition.replace("%s", "s3:x-amz-storage-class"));
        store.client().putBucketPolicy(r -> r.bucket("team").policy(json(policy)));
        for (var name : List.of("fast", "FAST", "ONEZONE_IA", "onezone_ia")) {
          assertRefused("AccessDenied", () -> put(s3, "team", "denied", SMALL, name));
        }
        put(s3, "team", "other", SMALL, "STANDARD");
      }
    }
  }

  @Test
  void writesPastTheLevelOverflowAndStayThere() throws Exception {
    rest.put("/api/v1/buckets/spill", json("{'storage_class':'fast'}"));
    // The file system of any test machine is fuller than this.
    rest.patch(CLASSES + "/fast", json("{'overflow':'standard','overflow_percent':1}"));
    try {
      long fastBytes = dataOn(FAST);
      store.put("spill", "large", LARGE);
      store.put("spill", "small", SMALL);
      upload("spill", "parts", null, null);

      assertThat(classesIn("spill").values()).containsExactly("STANDARD", "STANDARD", "STANDARD");
      assertThat(dataOn(FAST)).isLessThanOrEqualTo(fastBytes);
      assertThat(
              query(
                  "SELECT v.storage_class FROM version v JOIN bucket b USING (bucket_id) WHERE b.name = 'spill'"))
          .containsExactly("STANDARD", "STANDARD", "STANDARD");
    } finally {
      rest.patch(CLASSES + "/fast", json("{'overflow':'none'}"));
    }
  }

  private static CliResult cli(String command) {
    var result =
        CliResult.run(
            Map.of("KINTSUGI_URL", node.httpUrl(), "KINTSUGI_TOKEN", TOKEN), command.split(" "));
    assertThat(result.code()).as("%s", result).isZero();
    return result;
  }

  @Test
  void backupRestoresClassesAndThoseOfBucketsButUsersOnlyIfAccepted() throws Exception {
    var bucket = "/api/v1/buckets/saved";
    rest.put(bucket, json("{'storage_class':'fast'}"));
    rest.patch(
        CLASSES + "/fast",
        json("{'add_users':['*'],'overflow':'standard','overflow_percent':100}"));
    var saved = rest.get(CLASSES + "/fast");
    var backup = root.resolve("settings.backup");
    cli("backup create " + backup);
    rest.put(bucket, json("{'storage_class':'standard'}"));
    rest.patch(
        CLASSES + "/fast",
        json("{'remove_users':['*'],'remove_s3_names':['ONEZONE_IA'],'overflow':'none'}"));

    cli("backup restore --keep-restrictions " + backup);
    assertThat(rest.get(bucket).path("storage_class").asText()).isEqualTo("fast");
    assertThat(rest.get(CLASSES + "/fast").toString()).contains("ONEZONE_IA").doesNotContain("*");

    cli("backup restore --accept-risk wider-access " + backup);
    assertThat(rest.get(CLASSES + "/fast")).isEqualTo(saved);
    rest.patch(CLASSES + "/fast", json("{'remove_users':['*'],'overflow':'none'}"));
  }

  @Test
  @Tag("long")
  @Order(Order.DEFAULT + 1)
  void classesSurviveTheLossOfTheNodeInTheMiddleOfAWrite() throws Exception {
    rest.put("/api/v1/buckets/kept", json("{'storage_class':'fast'}"));
    store.put("kept", "by-bucket", SMALL);
    store.createBucket("lost");
    put(store.client(), "lost", "by-header", LARGE, "fast");
    upload("lost", "parts", null, "fast");
    store.put("lost", "default", LARGE);
    var classes = rest.get(CLASSES);
    node.terminate();
    store.close();
    assertThat(node.restartWithCrashPoint(CrashPoint.WRITE_DURABLE.externalName())).isTrue();
    connect();
    assertThatThrownBy(() -> put(store.client(), "lost", "in-footers", LARGE, "fast"))
        .isInstanceOf(SdkException.class);
    assertThat(node.awaitExit(Duration.ofMinutes(1))).isTrue();
    stop();

    var key = root.resolve("data/cluster.key").toString();
    var extracted =
        ExtractRun.of(
            disks(), root.resolve("out"), Map.of(), "--key-file", key, "--bucket", "lost");
    assertThat(extracted.manifest())
        .as("%s", extracted.result())
        .map(entry -> entry.key() + " " + entry.storageClass())
        .containsExactlyInAnyOrder(
            "by-header fast", "default STANDARD", "in-footers null", "parts fast");
    for (var entry : extracted.manifest()) {
      assertThat(extracted.file(entry)).hasBinaryContent(LARGE);
    }

    var arguments = new ArrayList<>(List.of("--key-file", key));
    disks().forEach(disk -> arguments.add(disk.toString()));
    var recovered = RunningNode.recover(root.resolve("recovered"), arguments);
    assertThat(String.join("\n", recovered.lines())).containsPattern("Storage classes +1\\b");
    serve("recovered");

    assertThat(rest.get(CLASSES)).isEqualTo(classes);
    assertThat(classesIn("lost"))
        .isEqualTo(
            Map.of(
                "by-header", "fast", "default", "STANDARD", "in-footers", "fast", "parts", "fast"));
    assertThat(
            query(
                "SELECT key FROM version JOIN bucket USING (bucket_id) WHERE name = 'lost' AND storage_class = 'fast'"))
        .containsExactlyInAnyOrder("by-header", "in-footers", "parts");
    store.put("kept", "later", LARGE);
    assertThat(classesIn("kept").values()).containsExactly("fast", "fast");
  }

  private static List<String> query(String sql) throws Exception {
    return new NodeDatabase(node.data()).query(sql);
  }
}
