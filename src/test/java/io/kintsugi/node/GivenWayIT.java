package io.kintsugi.node;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests overwriting and deleting a key that has different files on two origins. The file that
/// clients never saw must be quarantined instead of destroyed (B2).
@ExtendWith(NodeLogs.class)
class GivenWayIT {
  private static final String BUCKET = "photos";
  private static final String TREE = "/api/v1/trees/" + BUCKET;
  private static final Duration LIMIT = Duration.ofSeconds(60);
  private static final Instant EARLY = Instant.parse("2026-01-02T03:04:05Z");

  @TempDir private Path temp;

  private static void write(Path file, String text, Instant at) throws Exception {
    Files.writeString(file, text);
    Files.setLastModifiedTime(file, FileTime.from(at));
  }

  private static List<String> kept(Path root) throws Exception {
    var directory = root.resolve(".kintsugi-quarantine");
    if (Files.notExists(directory)) {
      return List.of();
    }
    try (var all = Files.list(directory)) {
      return all.map(GivenWayIT::text).sorted().toList();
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
  void whatNobodyWasShownIsKeptAside() throws Exception {
    var nas = Files.createDirectories(temp.resolve("nas"));
    var box = Files.createDirectories(temp.resolve("box"));
    for (var name : List.of("IMG_1", "IMG_2")) {
      write(nas.resolve(name), "beach " + name, EARLY);
      write(box.resolve(name), "the wedding " + name, EARLY.minusSeconds(100));
    }
    for (var root : List.of(nas, box)) {
      write(root.resolve("same"), "same", EARLY);
      write(root.resolve("away"), "away", EARLY);
      write(root.resolve("over"), "over", EARLY);
    }
    try (var node = RunningNode.start(temp.resolve("data"), "--origins", "2");
        var store = new Store(node.s3Url())) {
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
      assertThat(kept(box)).containsExactly("the wedding IMG_1");
      store.put(BUCKET, "IMG_2", "beach, cropped".getBytes(UTF_8));
      assertThat(box.resolve("IMG_2")).hasContent("beach, cropped");
      assertThat(kept(box)).containsExactly("the wedding IMG_1", "the wedding IMG_2");
      store.client().deleteObject(d -> d.bucket(BUCKET).key("same"));
      assertThat(box.resolve("same")).doesNotExist();
      assertThat(kept(box)).as("identical replicas are not quarantined").hasSize(2);
      assertThat(kept(nas)).isEmpty();
      whatCameWhileItsOriginWasAway(node, store, box);
    }
  }

  /// An old modification time does not prove that a file is stale: copies preserve it, and clocks
  /// differ.
  private void whatCameWhileItsOriginWasAway(RunningNode node, Store store, Path box)
      throws Exception {
    for (var key : List.of("away", "over")) {
      await("replicas match")
          .atMost(LIMIT)
          .until(() -> node.rest().get(TREE + "/file?key=" + key).toString().contains("\"same\""));
    }
    var away = Files.move(box, temp.resolve("unplugged"));
    await("outage detected").atMost(LIMIT).until(() -> !isComplete(node));
    for (var key : List.of("away", "over", "new")) {
      store.client().deleteObject(d -> d.bucket(BUCKET).key(key));
    }
    store.put(BUCKET, "over", "written over".getBytes(UTF_8));
    write(away.resolve("over"), "worked on elsewhere", EARLY.plusSeconds(100));
    write(away.resolve("new"), "restored from a backup", EARLY.plusSeconds(100));
    Files.move(away, box);
    await("pending writes replayed")
        .atMost(LIMIT)
        .until(
            () -> isComplete(node) && node.rest().get(TREE + "/pending").path("pending").isEmpty());
    assertThat(box.resolve("away")).doesNotExist();
    assertThat(box.resolve("new")).doesNotExist();
    assertThat(box.resolve("over")).hasContent("written over");
    assertThat(kept(box))
        .containsExactly(
            "restored from a backup",
            "the wedding IMG_1",
            "the wedding IMG_2",
            "worked on elsewhere");
  }
}
