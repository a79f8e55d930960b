package io.kintsugi.e2e.maintenance;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.NodeShardFiles;
import io.kintsugi.e2e.support.RunningNode;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Deletes, truncates and corrupts pack files, then reads, scans and heals their objects (A3, A6,
/// A7, G2).
@ExtendWith(NodeLogs.class)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@Tag("long")
class PacksIT {
  private static final String BUCKET = "small";
  private static final int OBJECTS = Boolean.getBoolean("kintsugi.long") ? 300 : 150;
  private static final int WRITERS = 16;
  private static final int MAX_PACKED_BYTES = 131_072;
  private static final int FLIP_EVERY = 4096;

  @TempDir private static Path data;
  private static RunningNode node;

  @BeforeAll
  static void startNode() throws Exception {
    node = RunningNode.start(data);
    try (var store = new NodeS3Client(node.s3Url());
        var writers = Executors.newFixedThreadPool(WRITERS)) {
      store.createBucket(BUCKET);
      var puts = new ArrayList<Callable<Boolean>>();
      for (int i = 0; i < OBJECTS; i++) {
        int number = i;
        puts.add(() -> {
          store.put(BUCKET, key(number), content(number));
          return true;
        });
      }
      for (var put : writers.invokeAll(puts)) {
        assertThat(put.get()).isTrue();
      }
    }
    node.rest().awaitFullRedundancy();
  }

  @AfterAll
  static void stopNode() {
    node.close();
  }

  private static String key(int number) {
    return "object-" + number;
  }

  private static byte[] content(int number) {
    int bytes = number % 10 == 0 ? 0 : number % 7 == 0 ? MAX_PACKED_BYTES : 37 * number;
    return NodeS3Client.randomBytes(number, bytes);
  }

  private static void assertAllReadable() {
    try (var store = new NodeS3Client(node.s3Url())) {
      for (int i = 0; i < OBJECTS; i++) {
        assertThat(store.get(BUCKET, key(i))).as(key(i)).isEqualTo(content(i));
      }
    }
  }

  /// Returns all non-empty packs, sorted by origin.
  private static List<Path> packs() throws Exception {
    try (var paths = Files.walk(data.resolve("origins"))) {
      return paths
          .filter(path -> path.toString().contains("/packs/") && Files.isRegularFile(path))
          .filter(path -> path.toFile().length() > 0)
          .sorted()
          .toList();
    }
  }

  private static long countLiveRecords(Path pack) throws Exception {
    var origin = data.resolve("origins").relativize(pack).getName(0);
    var rows =
        new NodeDatabase(data)
            .query(
                "SELECT count(*) FROM location JOIN segment USING (write_id) WHERE live"
                    + " AND origin_id = '%s' AND container = 'packs/%s'"
                        .formatted(origin, pack.getFileName()));
    return Long.parseLong(rows.getFirst());
  }

  private static void setAutoHeal(boolean enabled) throws Exception {
    node.rest().put("/admin/policy/heal", "{\"auto_heal_enabled\":" + enabled + "}");
  }

  private static JsonNode runScan(String mode) throws Exception {
    return node.rest().awaitScan(node.rest().startScan(mode));
  }

  private static long countPackIssues(JsonNode scan) {
    long count = 0;
    for (var issue : scan.path("issues")) {
      assertThat(issue.path("description").asText()).contains("packs/");
      count++;
    }
    return count;
  }

  private static void healAndVerify() throws Exception {
    setAutoHeal(true);
    node.rest().awaitFullRedundancy();
    assertThat(node.rest().deepScanIssues()).isEmpty();
    assertAllReadable();
  }

  @Test
  @Order(1)
  @DisplayName("Small objects share pack files and round-trip")
  void smallObjectsSharePacks() throws Exception {
    assertThat(new NodeShardFiles(data).sizes()).isEmpty();
    assertThat(packs()).isNotEmpty().hasSizeLessThan(50);
    long rows = 0;
    for (var pack : packs()) {
      rows += countLiveRecords(pack);
    }
    assertThat(rows).isEqualTo(3L * OBJECTS);
    assertAllReadable();
    for (var mode : List.of("Quick", "Normal", "Deep")) {
      var scan = runScan(mode);
      assertThat(scan.path("complete").asBoolean()).isTrue();
      assertThat(scan.at("/progress/objects_scanned").asInt()).isEqualTo(OBJECTS);
      assertThat(scan.path("issues")).isEmpty();
    }
  }

  @Test
  @Order(2)
  @DisplayName("A3: a quick scan detects a deleted pack, which is then healed")
  void healsDeletedPack() throws Exception {
    setAutoHeal(false);
    var pack = packs().getFirst();
    long rows = countLiveRecords(pack);
    assertThat(rows).isPositive();
    Files.delete(pack);
    var scan = runScan("Quick");
    assertThat(scan.path("complete").asBoolean()).isTrue();
    assertThat(scan.at("/progress/issues_detected").asLong()).isEqualTo(rows);
    assertAllReadable();
    healAndVerify();
  }

  @Test
  @Order(3)
  void healsTruncatedPack() throws Exception {
    setAutoHeal(false);
    var pack = packs().getLast();
    try (var file = FileChannel.open(pack, StandardOpenOption.WRITE)) {
      file.truncate(file.size() / 2);
    }
    var scan = runScan("Quick");
    assertThat(countPackIssues(scan)).isPositive();
    assertAllReadable();
    healAndVerify();
  }

  @Test
  @Order(4)
  void healsBitFlipsInPack() throws Exception {
    setAutoHeal(false);
    var pack = packs().get(packs().size() / 2);
    try (var file = FileChannel.open(pack, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
      var buffer = ByteBuffer.allocate(1);
      for (long offset = 200; offset < file.size(); offset += FLIP_EVERY) {
        file.read(buffer.clear(), offset);
        buffer.put(0, (byte) (buffer.get(0) ^ 4));
        file.write(buffer.rewind(), offset);
      }
    }
    assertThat(runScan("Quick").path("issues")).isEmpty();
    assertThat(countPackIssues(runScan("Deep"))).isPositive();
    assertAllReadable();
    healAndVerify();
  }

  @Test
  @Order(5)
  @DisplayName("Acknowledged objects survive a crash that leaves torn pack tails")
  void toleratesTornPackTailsAfterCrash() throws Exception {
    for (var pack : packs()) {
      try (var file = FileChannel.open(pack, StandardOpenOption.APPEND)) {
        file.write(ByteBuffer.wrap(NodeS3Client.randomBytes(1, 1_000)));
      }
    }
    node.killJvm();
    node.restart();
    var before = packs();
    try (var store = new NodeS3Client(node.s3Url())) {
      store.put(BUCKET, "after", content(1));
      assertThat(store.get(BUCKET, "after")).isEqualTo(content(1));
      store.client().deleteObject(request -> request.bucket(BUCKET).key("after"));
    }
    assertThat(packs())
        .as("a restarted node never appends to old packs")
        .hasSizeGreaterThan(before.size());
    assertThat(node.rest().deepScanIssues()).isEmpty();
    assertAllReadable();
  }
}
