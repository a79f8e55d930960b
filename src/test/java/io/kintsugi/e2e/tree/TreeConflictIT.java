package io.kintsugi.e2e.tree;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests overwriting and deleting a key that has different files on two origins. The file that
/// clients never saw must be quarantined instead of destroyed (B2).
@ExtendWith(NodeLogs.class)
@Tag("long")
class TreeConflictIT {
  private static final String BUCKET = "photos";
  private static final String TREE = "/api/v1/trees/" + BUCKET;
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final Instant MODIFIED_AT = Instant.parse("2026-01-02T03:04:05Z");

  @TempDir private Path temp;

  private static void write(Path file, String text, Instant modifiedAt) throws Exception {
    Files.writeString(file, text);
    Files.setLastModifiedTime(file, FileTime.from(modifiedAt));
  }

  private static List<String> quarantinedContents(Path root) throws Exception {
    var directory = root.resolve(".kintsugi-quarantine");
    if (Files.notExists(directory)) {
      return List.of();
    }
    try (var all = Files.list(directory)) {
      return all.map(TreeConflictIT::text).sorted().toList();
    }
  }

  private static String text(Path file) {
    try {
      return Files.readString(file);
    } catch (java.io.IOException e) {
      throw new java.io.UncheckedIOException(e);
    }
  }

  private static boolean isComplete(RunningNode node) throws Exception {
    return node.rest().get(TREE + "/files").path("complete").asBoolean();
  }

  @Test
  @DisplayName("B2: a hidden conflicting file is quarantined when the visible one is replaced")
  void quarantinesHiddenConflictingFiles() throws Exception {
    var nas = Files.createDirectories(temp.resolve("nas"));
    var box = Files.createDirectories(temp.resolve("box"));
    for (var name : List.of("IMG_1", "IMG_2")) {
      write(nas.resolve(name), "beach " + name, MODIFIED_AT);
      write(box.resolve(name), "the wedding " + name, MODIFIED_AT.minusSeconds(100));
    }
    for (var root : List.of(nas, box)) {
      write(root.resolve("same"), "same", MODIFIED_AT);
      write(root.resolve("away"), "away", MODIFIED_AT);
      write(root.resolve("over"), "over", MODIFIED_AT);
    }
    try (var node = RunningNode.start(temp.resolve("data"), "--origins", "2");
        var store = new NodeS3Client(node.s3Url())) {
      for (var root : List.of(nas, box)) {
        node.rest()
            .post(
                "/api/v1/origins",
                "{\"id\": \"%s\", \"origin_type\": \"local\", \"role\": \"files\", \"path\": \"%s\"}"
                    .formatted(root.getFileName(), root));
      }
      node.rest()
          .put(
              TREE,
              """
              {"sources": [{"origin": "nas", "priority": 10}, {"origin": "box", "priority": 20}],
               "writes": true, "replication_factor": 1}
              """);
      assertThat(store.get(BUCKET, "IMG_1")).asString().isEqualTo("beach IMG_1");
      store.client().deleteObject(d -> d.bucket(BUCKET).key("IMG_1"));
      assertThat(box.resolve("IMG_1")).doesNotExist();
      assertThat(quarantinedContents(box)).containsExactly("the wedding IMG_1");
      store.put(BUCKET, "IMG_2", "beach, cropped".getBytes(UTF_8));
      assertThat(box.resolve("IMG_2")).hasContent("beach, cropped");
      assertThat(quarantinedContents(box))
          .containsExactly("the wedding IMG_1", "the wedding IMG_2");
      store.client().deleteObject(d -> d.bucket(BUCKET).key("same"));
      assertThat(box.resolve("same")).doesNotExist();
      assertThat(quarantinedContents(box)).as("identical replicas are not quarantined").hasSize(2);
      assertThat(quarantinedContents(nas)).isEmpty();
      assertOfflineEditsAreQuarantined(node, store, box);
    }
  }

  /// An old modification time does not prove that a file is stale: copies preserve it, and clocks
  /// differ.
  private void assertOfflineEditsAreQuarantined(RunningNode node, NodeS3Client store, Path box)
      throws Exception {
    for (var key : List.of("away", "over")) {
      await("replicas match")
          .atMost(TIMEOUT)
          .until(() -> node.rest().get(TREE + "/file?key=" + key).toString().contains("\"same\""));
    }
    var offlineDir = Files.move(box, temp.resolve("unplugged"));
    await("outage detected").atMost(TIMEOUT).until(() -> !isComplete(node));
    for (var key : List.of("away", "over", "new")) {
      store.client().deleteObject(d -> d.bucket(BUCKET).key(key));
    }
    store.put(BUCKET, "over", "written over".getBytes(UTF_8));
    write(offlineDir.resolve("over"), "worked on elsewhere", MODIFIED_AT.plusSeconds(100));
    write(offlineDir.resolve("new"), "restored from a backup", MODIFIED_AT.plusSeconds(100));
    Files.move(offlineDir, box);
    await("pending writes replayed")
        .atMost(TIMEOUT)
        .until(
            () -> isComplete(node) && node.rest().get(TREE + "/pending").path("pending").isEmpty());
    assertThat(box.resolve("away")).doesNotExist();
    assertThat(box.resolve("new")).doesNotExist();
    assertThat(box.resolve("over")).hasContent("written over");
    assertThat(quarantinedContents(box))
        .containsExactly(
            "restored from a backup",
            "the wedding IMG_1",
            "the wedding IMG_2",
            "worked on elsewhere");
  }
}
