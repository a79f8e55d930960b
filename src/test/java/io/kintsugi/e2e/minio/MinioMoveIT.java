package io.kintsugi.e2e.minio;

import static io.kintsugi.e2e.support.RunningMinio.ROOT;
import static io.kintsugi.e2e.support.RunningMinio.connect;
import static io.kintsugi.e2e.support.RunningMinio.secretOf;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.e2e.support.CommandRunner;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeRestClient;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningMinio;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.SmallDisks;
import java.io.IOException;
import java.io.PipedInputStream;
import java.io.PipedOutputStream;
import java.net.http.HttpClient;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.BinaryOperator;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.model.BucketVersioningStatus;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.EncodingType;
import software.amazon.awssdk.services.s3.model.ObjectLockLegalHoldStatus;
import software.amazon.awssdk.services.s3.model.ServerSideEncryption;

/// Moves buckets from a real MinIO to a node on the same four small file systems.
///
/// MinIO first empties its trash five minutes after its start, so these tests do that for it, once
/// the move says that it waits for it. `-Dkintsugi.move.seed` repeats a run.
@ExtendWith(NodeLogs.class)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class MinioMoveIT {
  private static final int DISKS = 4;

  private static final long SEED = Long.getLong("kintsugi.move.seed", 1);
  private static final boolean LONG = Boolean.getBoolean("kintsugi.long");
  private static final long DISK_BYTES = LONG ? 192 << 20 : 128 << 20;
  private static final List<String> CRASH_POINTS =
      List.of("import.read.back", "import.releasing", "import.released", "object.committed");

  /// A version, or a delete marker if it has no ETag.
  private record Entry(String key, String id, Instant modified, @Nullable String etag) {}

  @TempDir private static Path work;
  private static SmallDisks disks;
  private static RunningMinio minio;
  private static RunningNode node;
  private static NodeS3Client old;

  private final Random random = new Random(SEED);
  private final Map<String, Set<Entry>> expected = new HashMap<>();

  /// The crash points for the node's next starts.
  private final Queue<String> crashes = new ArrayDeque<>();

  private int minioKills;
  private int nodeCrashes;
  private int trashWaits;
  private long leastFreeBytes = Long.MAX_VALUE;

  @BeforeAll
  static void start() throws Exception {
    disks = SmallDisks.mount(work, DISKS, DISK_BYTES);
    var data = Files.createDirectory(work.resolve("node"));
    var drives = new ArrayList<Path>();
    var toml = new StringBuilder();
    for (int disk = 1; disk <= DISKS; disk++) {
      drives.add(disks.mountPoint(disk).resolve("minio"));
      Files.createDirectory(disks.hostPath(disk).resolve("kintsugi"));
      toml.append(
          "[[origins]]\nid = \"disk-%d\"\npath = \"%s/kintsugi\"\nreserve_bytes = 1048576\n"
              .formatted(disk, disks.mountPoint(disk)));
    }
    Files.writeString(data.resolve("kintsugi.toml"), toml);
    minio = new RunningMinio(work, disks.commandPrefix(work), drives);
    old = connect(minio.url(), ROOT);

    var command = disks.commandPrefix(data);
    command.addAll(
        List.of(
            "env",
            "KINTSUGI_ADMIN_TOKEN=" + secretOf("dashboard"),
            "KINTSUGI_S3_ACCESS_KEY=" + ROOT,
            "KINTSUGI_S3_SECRET_KEY=" + secretOf(ROOT),
            "KINTSUGI_TLS=off"));
    var crash = "-D" + CrashPoint.PROPERTY + "=import.released:" + new Random(SEED).nextInt(2, 5);
    node =
        RunningNode.start(
            data, command, List.of(crash), "serve", "--listen=127.0.0.1", "--grpc-port=0");
  }

  @AfterAll
  static void stop() {
    old.close();
    node.close();
    minio.close();
    disks.close();
  }

  @AfterEach
  void freeSpace() throws Exception {
    emptyTrash();
  }

  private static String run(int exitCode, String command) {
    var result = RunningMinio.cli(node, command);
    assertThat(result.code()).as("%s: %s", command, result).isEqualTo(exitCode);
    return result.out() + result.err();
  }

  private static JsonNode status(String id) throws Exception {
    return new NodeRestClient(node.httpUrl(), HttpClient.newBuilder(), secretOf("dashboard"))
        .get("/api/v1/imports/" + id);
  }

  private static String begin(int exitCode, String url, String options) {
    run(0, "cluster-key confirm");
    var result = RunningMinio.cli(node, "--json import start " + url + " " + options);
    assertThat(result.code()).as("%s", result).isEqualTo(exitCode);
    return result.json().path("id").asText();
  }

  private static NodeS3Client here() {
    return connect(node.s3Url(), ROOT);
  }

  private static List<Entry> list(NodeS3Client store, String bucket) {
    var entries = new ArrayList<Entry>();
    for (var page :
        store
            .client()
            .listObjectVersionsPaginator(r -> r.bucket(bucket).encodingType(EncodingType.URL))) {
      page.versions()
          .forEach(v -> entries.add(new Entry(v.key(), v.versionId(), v.lastModified(), v.eTag())));
      page.deleteMarkers()
          .forEach(m -> entries.add(new Entry(m.key(), m.versionId(), m.lastModified(), null)));
    }
    return entries;
  }

  private static List<Entry> listHere(String bucket) {
    try (var here = here()) {
      return list(here, bucket);
    }
  }

  private static String read(String bucket, String key) {
    try (var here = here()) {
      return new String(here.get(bucket, key), UTF_8);
    }
  }

  private static String put(String bucket, String key, String text) {
    return old.client()
        .putObject(r -> r.bucket(bucket).key(key), RequestBody.fromString(text))
        .versionId();
  }

  private static long freeBytes() {
    return IntStream.rangeClosed(1, DISKS)
        .mapToLong(disk -> disks.hostPath(disk).toFile().getUsableSpace())
        .min()
        .orElseThrow();
  }

  private static void emptyTrash() throws Exception {
    for (int disk = 1; disk <= DISKS; disk++) {
      var trash = disks.hostPath(disk).resolve("minio/.minio.sys/tmp/.trash");
      new CommandRunner(work).run("find", trash.toString(), "-mindepth", "1", "-delete");
    }
  }

  /// Fills the disks to 85 %, nine tenths of it with the versioned bucket.
  private void fill() throws Exception {
    minio.run("sh $INIT; mc mb --with-versioning s/archive; mc anonymous set download s/archive");
    for (int i = 0; freeBytes() > DISK_BYTES * 0.915; i++) {
      old.put("public", "page-" + i, NodeS3Client.randomBytes(i, random.nextInt(1 << 20)));
    }
    var upload =
        old.client().createMultipartUpload(r -> r.bucket("archive").key("parts")).uploadId();
    var parts = new ArrayList<CompletedPart>();
    for (int size : List.of(5 << 20, 1_000)) {
      int number = parts.size() + 1;
      var part =
          old.client()
              .uploadPart(
                  r -> r.bucket("archive").key("parts").uploadId(upload).partNumber(number),
                  RequestBody.fromBytes(NodeS3Client.randomBytes(size, size)));
      parts.add(CompletedPart.builder().partNumber(number).eTag(part.eTag()).build());
    }
    old.client()
        .completeMultipartUpload(r ->
            r.bucket("archive")
                .key("parts")
                .uploadId(upload)
                .multipartUpload(done -> done.parts(parts)));
    while (freeBytes() > DISK_BYTES * 0.15) {
      var key = "file-" + random.nextInt(60);
      if (random.nextInt(8) == 0) {
        old.client().deleteObject(r -> r.bucket("archive").key(key));
      } else {
        int size = random.nextInt(4) == 0 ? random.nextInt(20_000) : random.nextInt(3 << 20);
        old.put("archive", key, NodeS3Client.randomBytes(random.nextLong(), size));
      }
    }
    for (var bucket : List.of("archive", "public")) {
      expected.put(bucket, Set.copyOf(list(old, bucket)));
    }
  }

  /// The source is listed first, so a version that is missing in both lists was on neither side.
  private void assertNothingLost() {
    expected.forEach((bucket, entries) -> {
      var gone = new HashSet<>(entries);
      list(old, bucket).forEach(gone::remove);
      if (!gone.isEmpty()) {
        assertThat(listHere(bucket)).as("seed %d", SEED).containsAll(gone);
      }
    });
  }

  /// Watches the import until it has stopped running, and restarts whichever side is killed.
  private JsonNode supervise(String id, int killsOfMinio) throws Exception {
    long deadlineNanos = System.nanoTime() + Duration.ofMinutes(5).toNanos();
    int lastKill = minioKills + killsOfMinio;
    long nextKillAt = -1;
    while (System.nanoTime() < deadlineNanos) {
      leastFreeBytes = Math.min(leastFreeBytes, freeBytes());
      try {
        assertNothingLost();
        var task = status(id);
        if (!task.path("state").asText().equals("running")) {
          return task;
        }
        if (task.path("reason").asText().contains("empties its trash")) {
          trashWaits++;
          emptyTrash();
        }
        long copied = task.at("/pass/copied").asLong();
        nextKillAt = nextKillAt < 0 ? copied + random.nextInt(1, 15) : nextKillAt;
        if (minioKills < lastKill && copied >= nextKillAt) {
          minioKills++;
          nextKillAt = -1;
          minio.restart();
        }
      } catch (IOException | SdkException e) {
        if (!node.awaitExit(Duration.ofSeconds(5))) {
          throw e;
        }
        nodeCrashes++;
        node.restartWithJvmOptions(
            crashes.isEmpty()
                ? List.of()
                : List.of("-D" + CrashPoint.PROPERTY + "=" + crashes.remove()));
      }
      Thread.sleep(200);
    }
    throw new AssertionError("The move does not end: " + status(id));
  }

  @Test
  @Order(1)
  void fullMinioIsMovedDespiteKillsOfBothSides() throws Exception {
    fill();
    assertThat(run(0, "import start --dry-run " + minio.url()))
        .containsPattern("archive .* no")
        .contains("with --move");
    assertThat(run(0, "import start --move --users --dry-run " + minio.url()))
        .contains("UNAVAILABLE FOR", "a reserve of", "It fits", "No copy of the cluster key");
    assertThat(run(1, "import start --move " + minio.url())).contains("No copy of the cluster key");
    if (LONG) {
      CRASH_POINTS.forEach(point -> crashes.add(point + ":" + random.nextInt(1, 4)));
      crashes.add("import.frozen:1");
    }

    var id = begin(0, minio.url(), "--move --users --detach");
    var task = supervise(id, LONG ? 1 : 0);

    assertThat(task.path("state").asText()).as("%s", task).isEqualTo("idle");
    assertThat(task.at("/pass/errors").asInt()).as("%s", task).isZero();
    assertThat(list(old, "public")).hasSameElementsAs(expected.get("public"));
    var current =
        requireNonNull(expected.get("archive")).stream()
            .collect(
                Collectors.toMap(
                    Entry::key,
                    entry -> entry,
                    BinaryOperator.maxBy(Comparator.comparing(Entry::modified))));
    assertThat(list(old, "archive"))
        .hasSameElementsAs(
            current.values().stream().filter(entry -> entry.etag() != null).toList());
    assertThat(RunningMinio.administer(work, node.s3Url(), "curl -s $MINIO_URL/archive/parts"))
        .contains("AccessDenied");

    run(0, "import finish --detach " + id);
    task = supervise(id, LONG ? 2 : 0);

    assertThat(task.path("state").asText()).as("%s", task).isEqualTo("finished");
    assertThat(task.at("/pass/freed").asInt())
        .isEqualTo(expected.values().stream().mapToInt(Set::size).sum());
    try (var here = here();
        var app = connect(node.s3Url(), "app")) {
      expected.forEach((bucket, entries) -> {
        assertThat(list(old, bucket)).isEmpty();
        assertThat(list(here, bucket)).containsExactlyInAnyOrderElementsOf(entries);
        entries.stream()
            .filter(entry -> entry.etag() != null && !entry.key().equals("parts"))
            .forEach(entry -> {
              var bytes =
                  here.client()
                      .getObjectAsBytes(
                          r -> r.bucket(bucket).key(entry.key()).versionId(entry.id()))
                      .asByteArray();
              assertThat(entry.etag())
                  .contains(HexFormat.of().formatHex(Digests.newDigest("MD5").digest(bytes)));
            });
      });
      assertThat(
              here.client().listObjectVersions(r -> r.bucket("archive")).versions().stream()
                  .filter(v -> v.isLatest())
                  .map(v -> v.versionId()))
          .hasSameElementsAs(
              current.values().stream()
                  .filter(entry -> entry.etag() != null)
                  .map(Entry::id)
                  .toList());
      assertThat(here.client().getBucketVersioning(r -> r.bucket("public")).status()).isNull();
      app.put("uploads", "after", new byte[1]);
      assertThatThrownBy(() -> app.put("archive", "after", new byte[1]))
          .hasMessageContaining("403");
    }
    assertThat(
            RunningMinio.administer(work, node.s3Url(), "curl -s $MINIO_URL/archive/parts | wc -c"))
        .contains("5243880");
    System.out.printf(
        "Seed %d: %d versions, %d crashes of the node, %d kills of MinIO, %d waits for the trash, at least %d bytes free%n",
        SEED,
        expected.values().stream().mapToInt(Set::size).sum(),
        nodeCrashes,
        minioKills,
        trashWaits,
        leastFreeBytes);
    assertThat(nodeCrashes).isEqualTo(LONG ? CRASH_POINTS.size() + 2 : 1);
    assertThat(minioKills).isEqualTo(LONG ? 3 : 0);
    assertThat(trashWaits).isPositive();
    // The reserve is 5 %. The journal and MinIO's own files may take a little of it.
    assertThat(leastFreeBytes).isGreaterThan(DISK_BYTES / 25);
    emptyTrash();
  }

  @Test
  @Order(3)
  void oldVersionIsNeverServedAsTheCurrentOne() throws Exception {
    minio.run("mc mb --with-versioning s/ahead");
    var ids = new HashMap<String, String>();
    ids.put("copied ahead", put("ahead", "copied ahead", "old"));
    var id = begin(0, minio.url(), "--move --bucket ahead");
    assertThat(read("ahead", "copied ahead")).isEqualTo("old");
    ids.put("moved", put("ahead", "moved", "old"));
    // A null version stays at the source until the finish.
    minio.run("mc version suspend s/ahead");
    ids.keySet().forEach(key -> put("ahead", key, "current"));
    run(0, "import sync " + id);

    try (var here = here()) {
      ids.forEach((key, oldId) -> {
        assertThatThrownBy(() -> here.get("ahead", key))
            .hasMessageContaining("still at the source of " + id);
        assertThatThrownBy(() -> here.client().headObject(r -> r.bucket("ahead").key(key)))
            .hasMessageContaining("409");
        assertThat(
                here.client()
                    .getObjectAsBytes(r -> r.bucket("ahead").key(key).versionId(oldId))
                    .asUtf8String())
            .isEqualTo("old");
      });

      assertThat(RunningMinio.cli(node, "buckets move ahead/moved ahead/renamed").toString())
          .contains("still at the source");
      run(0, "tasks cancel " + id);
      var other = begin(1, minio.url(), "--move --merge --bucket ahead --prefix other");
      assertThat(run(1, "import finish " + other)).contains("covers all keys");
      run(0, "tasks cancel " + other);
      assertThat(run(1, "import remove " + id)).contains("--accept-risk incomplete-copy");

      run(0, "import finish " + begin(0, minio.url(), "--move --merge --bucket ahead"));
      run(0, "import remove " + id);
      assertThat(read("ahead", "moved")).isEqualTo("current");
      here.client().deleteObject(r -> r.bucket("ahead").key("moved").versionId("null"));
      assertThat(read("ahead", "moved")).isEqualTo("old");
    }
  }

  /// Runs early, because copying ahead needs spare room.
  @Test
  @Order(2)
  void versionThatIsDeletedAfterItsCopyDoesNotReturnUnnoticed() throws Exception {
    minio.run("mc mb --with-versioning s/undone");
    put("undone", "key", "right");
    var wrong = put("undone", "key", "wrong");
    put("undone", "other", "stays");
    var id = begin(0, minio.url(), "--move --bucket undone");
    assertThat(RunningMinio.cli(node, "buckets move undone/other undone/renamed").toString())
        .contains("still at the source");
    assertThat(read("undone", "key")).isEqualTo("wrong");
    old.client().deleteObject(r -> r.bucket("undone").key("key").versionId(wrong));

    assertThat(run(1, "import finish " + id))
        .containsPattern("undone/key " + wrong + ".*deleted at the source")
        .doesNotContain("undone/other");

    try (var here = here()) {
      here.client().deleteObject(r -> r.bucket("undone").key("key").versionId(wrong));
    }
    run(0, "import finish " + id);
    assertThat(read("undone", "key")).isEqualTo("right");
  }

  @Test
  void finishThatCannotSeeRunningUploadsNeedsAnAcceptedRisk() throws Exception {
    old.createBucket("blind");
    put("blind", "key", "text");
    try (var proxy = new InterceptingProxy(minio.url())) {
      proxy.hide("GET /minio/metrics/v3/");
      var id = begin(0, proxy.url(), "--move --bucket blind");

      assertThat(run(1, "import finish " + id)).contains("--accept-risk running-uploads");
      assertThat(run(1, "import finish --force " + id)).contains("--accept-risk running-uploads");
      assertThat(list(old, "blind")).hasSize(1);

      run(0, "import finish --accept-risk running-uploads " + id);
      assertThat(read("blind", "key")).isEqualTo("text");
    }
  }

  @Test
  @Tag("long")
  void objectThatIsUndeletedAtTheSourceIsNotLeftUnderItsMarker() throws Exception {
    minio.run("mc mb --with-versioning s/undeleted");
    put("undeleted", "key", "text");
    var marker = old.client().deleteObject(r -> r.bucket("undeleted").key("key")).versionId();
    run(0, "tasks cancel " + begin(0, minio.url(), "--bucket undeleted"));
    old.client().deleteObject(r -> r.bucket("undeleted").key("key").versionId(marker));

    var id = begin(1, minio.url(), "--move --merge --bucket undeleted");
    assertThat(run(1, "import finish " + id)).contains(marker, "hides the object here");
    assertThat(list(old, "undeleted")).hasSize(1);

    try (var here = here()) {
      here.client().deleteObject(r -> r.bucket("undeleted").key("key").versionId(marker));
    }
    run(0, "import finish " + id);
    assertThat(read("undeleted", "key")).isEqualTo("text");
  }

  @Test
  @Tag("long")
  void finishFailsWithoutItsSourceOrItsBucket() throws Exception {
    minio.run("mc mb --with-versioning s/dropped");
    put("dropped", "key", "old");
    put("dropped", "key", "current");
    String id;
    try (var proxy = new InterceptingProxy(minio.url())) {
      id = begin(0, proxy.url(), "--move --bucket dropped");
      RunningMinio.administer(work, node.s3Url(), "mc rb --force s/dropped");

      assertThat(run(1, "import finish " + id)).contains("was deleted here");
      assertThat(list(old, "dropped")).hasSize(1);
    }
    assertThat(run(1, "import finish --force " + id)).contains("--accept-risk incomplete-copy");
    run(0, "tasks cancel " + id);
  }

  @Test
  @Order(4)
  void importStopsAtTheReserveAndContinuesOnceThereIsRoom() throws Exception {
    old.createBucket("tight");
    old.put("tight", "large", new byte[4 << 20]);
    disks.fill(2, DISK_BYTES / 20 + (1 << 20));
    try {
      assertThat(run(1, "import start --move --dry-run --bucket tight " + minio.url()))
          .contains("It does not fit", "No plan fits", "Add that much space");
      var id = begin(0, minio.url(), "--bucket tight --detach");

      await()
          .untilAsserted(() ->
              assertThat(status(id).path("reason").asText())
                  .contains("reserved for MinIO's writes"));
      assertThat(listHere("tight")).isEmpty();
      old.put("tight", "written meanwhile", new byte[3 << 20]);

      disks.free(2);
      run(0, "import sync " + id);
      assertThat(listHere("tight")).hasSize(2);
      run(0, "tasks cancel " + id);
    } finally {
      disks.free(2);
    }
  }

  @Test
  @Order(5)
  void finishThatWouldStopHalfwayDeletesNothing() throws Exception {
    old.createBucket("halfway");
    put("halfway", "a", "fits");
    old.put("halfway", "b", new byte[300_000]);
    run(0, "buckets add halfway --quota 100KB");
    var options = "--move --merge --bucket halfway";
    assertThat(run(1, "import start --dry-run " + options + " " + minio.url()))
        .contains("would exceed the quota", "It does not fit");
    var id = begin(0, minio.url(), options);
    assertThat(run(1, "import finish " + id)).contains("would exceed the quota");

    run(0, "buckets set halfway --quota none");
    disks.fill(2, DISK_BYTES / 25);
    try {
      run(0, "import finish --detach " + id);
      await()
          .untilAsserted(
              () -> assertThat(status(id).path("reason").asText()).contains("deleted nothing"));
      assertThat(list(old, "halfway")).hasSize(2);
    } finally {
      disks.free(2);
    }
    await()
        .atMost(Duration.ofSeconds(30))
        .until(() -> status(id).path("state").asText().equals("finished"));
    assertThat(listHere("halfway")).hasSize(2);
  }

  @Test
  @Tag("long")
  void movedVersionsAndTheMoveSurviveTheLossOfTheCatalog() throws Exception {
    minio.run("mc mb --with-versioning s/recovered");
    old.put("recovered", "key", NodeS3Client.randomBytes(1, 300_000));
    put("recovered", "key", "old");
    minio.run("mc version suspend s/recovered");
    put("recovered", "key", "current");
    var all = list(old, "recovered");
    var id = begin(0, minio.url(), "--move --bucket recovered");
    assertThat(list(old, "recovered")).hasSize(1);

    node.killJvmAndPostgres();
    TestPostgres.remove(node.data().resolve("postgres"));
    TestPostgres.installTemplate(node.data());
    RunningNode.forgetDatabase(node.data());
    node.restartWithJvmOptions(List.of());
    run(0, "rebuild-catalog");

    await()
        .ignoreExceptions()
        .atMost(Duration.ofSeconds(30))
        .until(() -> listHere("recovered").size() == 2);
    assertThatThrownBy(() -> read("recovered", "key")).hasMessageContaining("still at the source");
    run(0, "import finish " + id);
    assertThat(listHere("recovered")).containsExactlyInAnyOrderElementsOf(all);
    assertThat(read("recovered", "key")).isEqualTo("current");
  }

  @Test
  @Tag("long")
  void objectThatIsOverwrittenJustBeforeItsDeletionSurvives() throws Exception {
    old.createBucket("races");
    put("races", "key", "compared");
    try (var proxy = new InterceptingProxy(minio.url())) {
      var id = begin(0, proxy.url(), "--move --bucket races");
      proxy.before("POST /races", () -> put("races", "key", "written late"));

      assertThat(run(1, "import finish " + id)).contains("enable versioning here");
      assertThat(old.get("races", "key")).asString(UTF_8).isEqualTo("written late");
      assertThat(old.client().getBucketVersioning(r -> r.bucket("races")).status())
          .isEqualTo(BucketVersioningStatus.SUSPENDED);

      RunningMinio.administer(work, node.s3Url(), "mc version enable s/races");
      run(0, "import finish " + id);
      assertThat(read("races", "key")).isEqualTo("written late");
      assertThat(listHere("races")).hasSize(2);
    }
  }

  @Test
  void uploadThatBeganBeforeTheFinishSurvives() throws Exception {
    old.createBucket("slow");
    // With a prefix, the move waits only once it has enabled versioning.
    finishDuringUpload("slow", " --prefix k");
  }

  @Test
  @Tag("long")
  void uploadToAVersionedBucketIsNotLeftBehind() throws Exception {
    minio.run("mc mb --with-versioning s/slower");
    finishDuringUpload("slower", "");
  }

  private static void finishDuringUpload(String bucket, String options) throws Exception {
    put(bucket, "key", "compared");
    var late = NodeS3Client.randomBytes(1, 1 << 20);
    try (var proxy = new InterceptingProxy(minio.url());
        var body = new PipedOutputStream()) {
      var id = begin(0, proxy.url(), "--move --bucket " + bucket + options);
      var sent = new PipedInputStream(body);
      var upload =
          CompletableFuture.runAsync(() ->
              old.client()
                  .putObject(
                      r -> r.bucket(bucket).key("key"),
                      RequestBody.fromContentProvider(() -> sent, late.length, "text/plain")));
      body.write(late, 0, late.length / 2);
      Runnable endUpload =
          () -> {
            assertThatCode(
                    () -> {
                      body.write(late, late.length / 2, late.length / 2);
                      body.flush();
                    })
                .doesNotThrowAnyException();
            upload.join();
          };
      proxy.before(
          "POST /" + bucket,
          () -> {
            if (!upload.isDone()) {
              endUpload.run();
            }
          });

      run(0, "import finish --detach " + id);
      await()
          .atMost(Duration.ofSeconds(30))
          .until(() -> upload.isDone() || status(id).path("reason").asText().contains("uploads"));
      if (!upload.isDone()) {
        endUpload.run();
      }
      await()
          .atMost(Duration.ofSeconds(30))
          .until(() -> !status(id).path("state").asText().equals("running"));
      assertThat(status(id).path("state").asText()).isEqualTo("finished");

      try (var here = here()) {
        assertThat(Arrays.equals(here.get(bucket, "key"), late)).as("The upload arrived").isTrue();
      }
    }
  }

  @Test
  @Tag("long")
  void objectThatChangesOnEitherSideAfterItsCopyIsCopiedAgain() throws Exception {
    minio.run("mc mb --with-versioning s/changing");
    var first = put("changing", "deleted-here", "old");
    put("changing", "deleted-here", "new");
    minio.run("mc version suspend s/changing");
    put("changing", "overwritten", "first");
    try (var proxy = new InterceptingProxy(minio.url());
        var here = here()) {
      proxy.before(
          "HEAD /changing/deleted-here",
          () ->
              here.client()
                  .deleteObject(r -> r.bucket("changing").key("deleted-here").versionId(first)));
      var id = begin(0, proxy.url(), "--move --bucket changing");
      assertThat(list(old, "changing")).hasSize(3);

      // The overwrite slips in just before versioning is enabled.
      proxy.before("PUT /changing", () -> put("changing", "overwritten", "second"));
      var upload =
          old.client()
              .createMultipartUpload(r -> r.bucket("changing").key("overwritten"))
              .uploadId();
      assertThat(run(1, "import finish " + id)).contains("open upload");
      old.client()
          .abortMultipartUpload(r -> r.bucket("changing").key("overwritten").uploadId(upload));
      put("changing", "overwritten", "third");
      var entries = list(old, "changing");

      run(0, "import finish " + id);
      assertThat(listHere("changing")).hasSize(3).containsAll(entries);
      assertThat(read("changing", "overwritten")).isEqualTo("third");
      assertThat(list(old, "changing")).isEmpty();
    }
  }

  @Test
  @Tag("long")
  void lockedVersionsStayAndAreListedAndLateTagsAndHoldsArrive() throws Exception {
    minio.run("mc mb --with-lock s/vault");
    var held = put("vault", "deed", "held late");
    put("vault", "deed", "free");
    var covering = put("vault", "deed", "current");
    var retained = put("vault", "retained", "for a day");
    put("vault", "tagged", "x");
    minio.run("mc retention set governance 1d s/vault/retained");
    try (var proxy = new InterceptingProxy(minio.url());
        var here = here()) {
      proxy.before(
          "POST /vault",
          () ->
              old.client()
                  .putObjectLegalHold(r ->
                      r.bucket("vault")
                          .key("deed")
                          .versionId(held)
                          .legalHold(hold -> hold.status(ObjectLockLegalHoldStatus.ON))));
      var id = begin(1, proxy.url(), "--move --bucket vault");
      minio.run("mc tag set s/vault/tagged late=yes");

      assertThat(run(1, "import finish " + id)).contains("were not looked for");
      assertThat(run(0, "import finish --accept-risk hidden-objects " + id))
          .containsPattern("locked +vault/deed " + held)
          .containsPattern("locked +vault/deed " + covering)
          .containsPattern("locked +vault/retained " + retained);
      assertThat(list(old, "vault"))
          .extracting(Entry::id)
          .containsExactlyInAnyOrder(held, covering, retained);
      assertThat(listHere("vault")).hasSize(5);
      assertThat(
              here.client()
                  .getObjectLegalHold(r -> r.bucket("vault").key("deed").versionId(held))
                  .legalHold()
                  .status())
          .isEqualTo(ObjectLockLegalHoldStatus.ON);
      assertThat(here.client().getObjectTagging(r -> r.bucket("vault").key("tagged")).tagSet())
          .hasSize(1);
    }
  }

  @Test
  @Tag("long")
  void oddHiddenAndEncryptedKeysMove() throws Exception {
    old.createBucket("odd");
    var keys = List.of("a", "a/b", "a/b/c", "a&b<c>'", "bell\u0007", "line\nfeed", "space ", "ü+%");
    keys.reversed().forEach(key -> put("odd", key, key));
    put("odd", "folder/", "");
    put("odd", "folder/file", "below a folder that stays");
    for (var encryption : List.of(ServerSideEncryption.AES256, ServerSideEncryption.AWS_KMS)) {
      old.client()
          .putObject(
              r -> r.bucket("odd").key(encryption.name()).serverSideEncryption(encryption),
              RequestBody.fromString("secret"));
    }

    run(0, "import finish " + begin(0, minio.url(), "--move --bucket odd"));

    // No versioning protects a folder from a write during its deletion.
    assertThat(list(old, "odd")).extracting(Entry::key).containsExactly("folder/");
    assertThat(listHere("odd")).hasSize(keys.size() + 4);
    keys.forEach(key -> assertThat(read("odd", key)).isEqualTo(key));
    assertThat(read("odd", "AWS_KMS")).isEqualTo("secret");
  }

  @Test
  @Tag("long")
  void prefixLimitsBothKindsAndALaterImportDeletesNothingThatWasMoved() throws Exception {
    minio.run("mc mb --with-versioning s/years");
    for (var key : List.of("2025", "2026-a", "2026-a", "2026-gone", "2027")) {
      put("years", key, key);
    }
    old.client().deleteObject(r -> r.bucket("years").key("2026-gone"));
    var all = list(old, "years");
    run(0, "tasks cancel " + begin(0, minio.url(), "--bucket years --prefix 2025"));
    run(0, "tasks cancel " + begin(0, minio.url(), "--bucket years --prefix 2026 --merge"));
    assertThat(listHere("years"))
        .hasSameElementsAs(all.stream().filter(entry -> !entry.key().equals("2027")).toList());

    run(0, "import finish " + begin(0, minio.url(), "--move --bucket years --prefix 2026 --merge"));
    assertThat(list(old, "years")).extracting(Entry::key).containsExactly("2025", "2027");

    run(
        0,
        "import finish --accept-risk hidden-objects "
            + begin(0, minio.url(), "--bucket years --merge"));
    assertThat(listHere("years")).containsExactlyInAnyOrderElementsOf(all);
    assertThat(run(1, "import start --prefix " + "ü".repeat(600) + " " + minio.url()))
        .contains("at most 1024 bytes");
  }

  @Test
  @Tag("long")
  void finishThatReplacesTheFirstPassImportsTheUsers() throws Exception {
    minio.run(
        """
        mc mb --with-versioning s/hurried
        mc admin user add s hasty hasty-secret-key
        """);
    old.put("hurried", "key", new byte[400_000]);
    put("hurried", "key", "current");

    var id = begin(0, minio.url(), "--move --users --bucket hurried --limit 64KiB --detach");
    run(0, "import finish " + id);

    assertThat(run(0, "keys list")).contains("hasty");
    assertThat(listHere("hurried")).hasSize(2);
  }

  @Test
  @Tag("long")
  void moveThatCannotGoOnNeverAdvisesDeletingWhatItHasMoved() throws Exception {
    minio.run("mc mb --with-versioning s/emptied s/renamed");
    put("emptied", "key", "only here");
    old.client().deleteObject(r -> r.bucket("emptied").key("key"));
    put("renamed", "key", "moved");
    put("renamed", "key", "first");
    var id = begin(0, minio.url(), "--move --bucket emptied --bucket renamed");
    minio.run("mc rb s/emptied");

    assertThat(run(1, "import sync " + id)).contains("exists only here");
    run(0, "tasks cancel " + id);

    put("renamed", "key", "second");
    var copy = begin(1, minio.url(), "--merge --bucket renamed");
    assertThat(run(1, "import sync " + copy)).contains("only a move can add");
    run(0, "tasks cancel " + copy);
    var url = minio.url().replace("127.0.0.1", "localhost");
    var again = begin(1, url, "--move --merge --bucket renamed");
    assertThat(run(1, "import sync " + again)).contains("another address");
    run(0, "tasks cancel " + again);
    run(0, "import finish " + begin(0, minio.url(), "--move --merge --bucket renamed"));
    assertThat(listHere("renamed")).hasSize(3);
  }

  @Test
  @Tag("long")
  void finishOfAFolderAsksForHiddenObjectsBeforeItDeletes() throws Exception {
    old.createBucket("folders");
    put("folders", "one/key", "text");
    var id = begin(0, minio.url(), "--move --bucket folders --prefix one/");

    assertThat(run(1, "import finish " + id)).contains("were not looked for");
    assertThat(list(old, "folders")).hasSize(1);

    run(0, "import finish --accept-risk hidden-objects " + id);
    assertThat(read("folders", "one/key")).isEqualTo("text");
  }

  @Test
  @Tag("long")
  void nothingIsDeletedWhileACopyLacksAShard() throws Exception {
    minio.run("mc mb --with-versioning s/degraded");
    old.put("degraded", "key", new byte[300_000]);
    put("degraded", "key", "current");
    try (var proxy = new InterceptingProxy(minio.url())) {
      proxy.before("HEAD /degraded/key", () -> run(0, "origins force disk-3 unhealthy --for 5m"));
      var id = begin(0, proxy.url(), "--move --bucket degraded --detach");

      await()
          .atMost(Duration.ofSeconds(30))
          .untilAsserted(
              () -> assertThat(status(id).path("reason").asText()).contains("all their shards"));
      assertThat(list(old, "degraded")).hasSize(2);

      run(0, "origins force disk-3 measured");
      run(0, "import status --wait " + id);
      assertThat(list(old, "degraded")).hasSize(1);
      run(0, "tasks cancel " + id);
    }
  }

  @Test
  @Tag("long")
  void sourceThatIsThisStoreOrReplicatesLosesNothing() throws Exception {
    minio.run("mc mb --with-versioning s/mirrored s/mirror s/itself");
    for (var bucket : List.of("mirrored", "mirrored", "itself", "itself")) {
      put(bucket, "key", "text");
    }
    minio.run(
        "mc replicate add s/mirrored --remote-bucket $MC_HOST_s/mirror --replicate delete,delete-marker");
    var replicated = begin(1, minio.url(), "--move --bucket mirrored");
    assertThat(run(1, "import finish " + replicated)).contains("Remove the replication");
    assertThat(list(old, "mirrored")).hasSize(2);
    run(0, "tasks cancel " + replicated);

    old.createBucket("uncopied");
    put("uncopied", "key", "text");
    for (var bucket : List.of("itself", "uncopied")) {
      try (var proxy = new InterceptingProxy(minio.url())) {
        var id = begin(0, proxy.url(), "--move --bucket " + bucket);
        var moved = listHere(bucket);
        // This store takes over MinIO's address, and lists only what has been copied so far.
        proxy.forwardTo(node.s3Url());
        assertThat(run(1, "import finish --accept-risk running-uploads " + id))
            .contains("this store itself");
        assertThat(listHere(bucket)).isEqualTo(moved);
        run(0, "tasks cancel " + id);
      }
    }
    assertThat(listHere("itself")).isNotEmpty();
  }
}
