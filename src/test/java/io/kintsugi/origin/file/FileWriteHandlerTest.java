package io.kintsugi.origin.file;

import static io.kintsugi.core.FailureCode.CONFLICT;
import static io.kintsugi.core.FailureCode.INVALID_REQUEST;
import static io.kintsugi.core.FailureCode.NOT_FOUND;
import static io.kintsugi.core.FailureCode.UNAVAILABLE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.FileStamp;
import io.kintsugi.contract.origin.OriginFileReadContract.FindFile;
import io.kintsugi.contract.origin.OriginFileWriteContract;
import io.kintsugi.contract.origin.OriginFileWriteContract.BeginFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.BegunFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.DiscardFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.PublishFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.RemoveFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.SealFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.Standing;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.CreateOrigin;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.local.LocalDriver;
import io.kintsugi.origin.ForwardingDriver;
import io.kintsugi.origin.House;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.junit5.VertxExtension;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests writing and removing user files on a real directory (B2, F2).
@ExtendWith(VertxExtension.class)
class FileWriteHandlerTest {
  private static final String ID = "nas";

  private static final class Flushes extends ForwardingDriver {
    private final List<String> flushed;

    Flushes(Path root, List<String> flushed) {
      super(new LocalDriver(root));
      this.flushed = flushed;
    }

    /// Simulates a separate file system below `mounted/`.
    @Override
    public void move(String from, String to) throws DriverException {
      if (from.startsWith("mounted/")) {
        throw new DriverException(new DriverError.Io(from, "Invalid cross-device link"));
      }
      super.move(from, to);
    }

    @Override
    public void flushDirectory(String directory) throws DriverException {
      super.flushDirectory(directory);
      flushed.add(directory);
    }
  }

  private final List<String> flushed = new CopyOnWriteArrayList<>();

  @TempDir Path directory;
  private House house;
  private Path files;

  @BeforeEach
  void build(Vertx vertx) throws Exception {
    house = new House(vertx, directory);
    files = Files.createDirectories(house.root("files"));
    house.origin("disk-1").start(root -> new Flushes(root, flushed));
    var definition =
        OriginDefinition.of(ID, "local", Map.of("path", files.toString()))
            .as(OriginDefinition.FILES);
    house.ask(
        OriginRegistryContract.CREATE_ORIGIN, new CreateOrigin(definition, OriginCredentials.NONE));
  }

  private BegunFile begin(String path, long size) throws Exception {
    return house.ask(OriginFileWriteContract.BEGIN_FILE.at(ID), new BeginFile(path, size));
  }

  private String filled(String path, byte[] bytes) throws Exception {
    return filled(begin(path, bytes.length), bytes);
  }

  private String filled(BegunFile begun, byte[] bytes) throws Exception {
    house.on(() -> {
      var sink = house.env().streams().connect(begun.into());
      for (int at = 0; at < bytes.length; at += 300_000) {
        sink.write(
            Buffer.buffer(Arrays.copyOfRange(bytes, at, Math.min(at + 300_000, bytes.length))));
      }
      sink.end();
      return io.vertx.core.Future.succeededFuture(true);
    });
    return begun.draft();
  }

  private String sealed(String path, byte[] bytes) throws Exception {
    var draft = filled(path, bytes);
    assertThat(house.ask(OriginFileWriteContract.SEAL_FILE.at(ID), new SealFile(draft)).sizeBytes())
        .isEqualTo(bytes.length);
    return draft;
  }

  private FileStamp publish(String draft, @Nullable Standing over) throws Exception {
    return house
        .ask(OriginFileWriteContract.PUBLISH_FILE.at(ID), new PublishFile(draft, over))
        .stamp();
  }

  private FileStamp find(String path) throws Exception {
    return house.ask(OriginFileReadContract.FIND_FILE.at(ID), new FindFile(path)).stamp();
  }

  @Test
  @DisplayName("B2: the required directory is never created or removed")
  void theFolderOfATreeIsNotMadeInPassing() throws Exception {
    var begin = OriginFileWriteContract.BEGIN_FILE.at(ID);
    var request = new BeginFile("disk/a/k", 1, null, "disk");
    assertFails(FailureCode.UNAVAILABLE, () -> house.ask(begin, request), "no directory disk");
    assertThat(files.resolve("disk")).doesNotExist();
    Files.createDirectory(files.resolve("disk"));
    var draft = house.ask(begin, request).draft();
    house.ask(OriginFileWriteContract.DISCARD_FILE.at(ID), new DiscardFile(draft));
    await().until(() -> !Files.exists(files.resolve("disk/a")));
    assertThat(files.resolve("disk")).isEmptyDirectory();
  }

  private static void assertFails(FailureCode code, ThrowingCallable asking, String word) {
    assertThatThrownBy(asking)
        .satisfies(thrown -> {
          var failure = KintsugiException.from(thrown);
          assertThat(failure.code()).as(failure.text()).isEqualTo(code);
          assertThat(failure.text() + failure.details()).contains(word);
        });
  }

  private List<String> names() throws Exception {
    try (var all = Files.walk(files)) {
      return all.filter(Files::isRegularFile)
          .map(path -> files.relativize(path).toString())
          .sorted()
          .toList();
    }
  }

  @Test
  @DisplayName("A file is invisible until it is published")
  void nothingIsSeenBeforeItIsPublished() throws Exception {
    var bytes = new byte[2_000_000];
    new Random(1).nextBytes(bytes);
    var draft = sealed("a/new/film.mkv", bytes);
    assertFails(NOT_FOUND, () -> find("a/new/film.mkv"), "film.mkv");
    assertThat(names()).singleElement().asString().endsWith(".part");
    var stamp = publish(draft, null);
    assertThat(Files.readAllBytes(files.resolve("a/new/film.mkv"))).isEqualTo(bytes);
    assertThat(find("a/new/film.mkv")).isEqualTo(stamp);
    assertThat(names()).containsExactly("a/new/film.mkv");
    assertFails(NOT_FOUND, () -> publish(draft, null), "draft");
  }

  @Test
  @DisplayName("F2: publishing syncs parent directories that other writers created")
  void whoeverPublishesFlushesTheFoldersAbove() throws Exception {
    Files.createDirectory(files.resolve("there"));
    var first = sealed("there/new/a", new byte[1]);
    var second = sealed("there/new/b", new byte[1]);
    flushed.clear();
    publish(second, null);
    assertThat(flushed).contains("", "there", "there/new");
    flushed.clear();
    publish(first, null);
    assertThat(flushed).as("parents already synced").containsExactly("there/new");
    for (var name : List.of("a", "b", "")) {
      Files.delete(files.resolve("there/new/" + name));
    }
    var third = sealed("there/new/c", new byte[1]);
    flushed.clear();
    publish(third, null);
    assertThat(flushed).as("directory recreated").containsExactly("there", "there/new");
  }

  @Test
  @DisplayName("A file gets the requested modification time")
  void aFileBearsTheTimeThatItIsToldTo() throws Exception {
    var time = Instant.parse("2020-02-03T04:05:06.789Z");
    var begun =
        house.ask(OriginFileWriteContract.BEGIN_FILE.at(ID), new BeginFile("k", 3, time, ""));
    var draft = filled(begun, new byte[3]);
    house.ask(OriginFileWriteContract.SEAL_FILE.at(ID), new SealFile(draft));
    assertThat(publish(draft, null).modified()).isEqualTo(time);
    assertThat(find("k").modified()).isEqualTo(time);
  }

  @Test
  void filesWithoutBytesAreFiles() throws Exception {
    assertThat(publish(sealed("empty", new byte[0]), null).sizeBytes()).isZero();
    assertThat(files.resolve("empty")).isEmptyFile();
  }

  @Test
  @DisplayName("Discarded and incomplete writes leave no files")
  void whatIsNotPublishedLeavesNothing() throws Exception {
    house.ask(
        OriginFileWriteContract.DISCARD_FILE.at(ID), new DiscardFile(sealed("a", new byte[10])));
    var begun = begin("b", 10);
    house.on(() -> {
      var sink = house.env().streams().connect(begun.into());
      sink.write(Buffer.buffer(new byte[4]));
      sink.end();
      return io.vertx.core.Future.succeededFuture(true);
    });
    assertFails(
        INVALID_REQUEST,
        () -> house.ask(OriginFileWriteContract.SEAL_FILE.at(ID), new SealFile(begun.draft())),
        "fewer bytes");
    // The listing throws if a file is deleted concurrently.
    await()
        .ignoreExceptionsInstanceOf(UncheckedIOException.class)
        .untilAsserted(() -> assertThat(names()).isEmpty());
  }

  @Test
  @DisplayName(
      "Publishing replaces a file only if the precondition holds")
  void anOldFileIsReplacedInOneStep() throws Exception {
    Files.writeString(files.resolve("k"), "old");
    var seen = find("k");
    Files.writeString(files.resolve("k"), "other");
    var guarded = sealed("k", "new".getBytes(UTF_8));
    assertFails(CONFLICT, () -> publish(guarded, new Standing(seen)), "file-changed");
    assertThat(files.resolve("k")).hasContent("other");
    publish(sealed("k", "new".getBytes(UTF_8)), new Standing(find("k")));
    assertThat(files.resolve("k")).hasContent("new");
    var second = sealed("k", "newer".getBytes(UTF_8));
    assertFails(CONFLICT, () -> publish(second, new Standing(null)), "file-changed");
    publish(sealed("k", "newest".getBytes(UTF_8)), null);
    assertThat(files.resolve("k")).hasContent("newest");
  }

  @Test
  @DisplayName("A discarded write removes the directories it created")
  void noFolderStays() throws Exception {
    Files.createDirectories(files.resolve("there"));
    var draft = begin("new/deep/file", 1).draft();
    begin("there/new/file", 1);
    assertThat(files.resolve("new/deep")).isDirectory();
    house.ask(OriginFileWriteContract.DISCARD_FILE.at(ID), new DiscardFile(draft));
    await().until(() -> Files.notExists(files.resolve("new")));
    publish(sealed("new", "x".getBytes(UTF_8)), null);
    assertThat(files.resolve("new")).hasContent("x");
    assertThat(files.resolve("there/new")).isDirectory();
  }

  @Test
  @DisplayName("Conflicting, malformed and reserved paths are rejected")
  void pathsThatCannotBeAreRefused() throws Exception {
    Files.writeString(files.resolve("file"), "x");
    Files.createDirectories(files.resolve("folder/inner"));
    Files.createSymbolicLink(files.resolve("out"), directory);
    assertFails(CONFLICT, () -> begin("file/below", 1), "folder-is-file");
    assertFails(CONFLICT, () -> begin("folder", 1), "file-is-folder");
    assertFails(CONFLICT, () -> begin("out/cluster.key", 1), "folder-is-file");
    assertFails(CONFLICT, () -> begin("out", 1), "file-is-folder");
    for (var path :
        List.of("../x", "a/../../x", "/etc/passwd", "", "a//b", "a/", "a/.kintsugi-0.part")) {
      assertFails(INVALID_REQUEST, () -> begin(path, 1), "Invalid file path");
    }
    // Some backends are case-insensitive.
    for (var own : List.of(".kintsugi-recipes/x", ".Kintsugi-quarantine/kept")) {
      assertFails(INVALID_REQUEST, () -> begin(own, 1), "reserved");
    }
    assertThat(names()).containsExactly("file");
    publish(sealed("objects/x", new byte[1]), null);
    assertThat(names()).containsExactly("file", "objects/x");
  }

  @Test
  @DisplayName("A file is removed only if its fingerprint matches")
  void onlyTheVeryFileIsRemoved() throws Exception {
    Files.writeString(files.resolve("k"), "old");
    var seen = find("k");
    Files.writeString(files.resolve("k"), "other");
    assertFails(
        CONFLICT,
        () -> house.ask(OriginFileWriteContract.REMOVE_FILE.at(ID), new RemoveFile("k", seen)),
        "file-changed");
    for (int i = 0; i < 2; i++) {
      var now = i == 0 ? find("k") : seen;
      house.ask(OriginFileWriteContract.REMOVE_FILE.at(ID), new RemoveFile("k", now));
      assertThat(files.resolve("k")).doesNotExist();
    }
  }

  @Test
  @DisplayName("Removal quarantines a file even across file systems")
  void whatIsToBeKeptIsKept() throws Exception {
    Files.createDirectory(files.resolve("mounted"));
    for (var path : List.of("k", "mounted/k")) {
      Files.writeString(files.resolve(path), path);
      house.ask(OriginFileWriteContract.REMOVE_FILE.at(ID), new RemoveFile(path, find(path), true));
      assertThat(files.resolve(path)).doesNotExist();
    }
    try (var kept = Files.list(files.resolve(".kintsugi-quarantine"))) {
      assertThat(kept.map(path -> path.toFile().length())).containsExactlyInAnyOrder(1L, 9L);
    }
  }

  @Test
  @DisplayName("Writes fail after the root is replaced")
  void nothingIsWrittenToAnotherDisk() throws Exception {
    var draft = sealed("k", new byte[3]);
    var away = files.resolveSibling("away");
    Files.move(files, away);
    Files.createDirectory(files);
    assertFails(UNAVAILABLE, () -> begin("x", 1), "");
    assertFails(UNAVAILABLE, () -> publish(draft, null), "");
    assertThat(names()).isEmpty();
  }
}
