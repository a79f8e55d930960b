package io.kintsugi.origin;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.FileStamp;
import io.kintsugi.contract.origin.OriginFileReadContract.FindFile;
import io.kintsugi.contract.origin.OriginFileReadContract.ListFiles;
import io.kintsugi.contract.origin.OriginFileReadContract.ListedFile;
import io.kintsugi.contract.origin.OriginFileSyncContract.Replaced;
import io.kintsugi.contract.origin.OriginFileSyncContract.Trust;
import io.kintsugi.core.FailureCode;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.driver.local.LocalDriver;
import io.vertx.core.Vertx;
import io.vertx.junit5.VertxExtension;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.FileTime;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Function;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests the preconditions and the quarantine that protect user data during a file sync (B10).
@ExtendWith(VertxExtension.class)
class OriginMirrorGuardsTest {
  private static final int BYTES = 4 << 20;
  private static final String NAME = "films/one";

  @TempDir Path directory;
  private House house;
  private Mirrors mirrors;

  @BeforeEach
  void build(Vertx vertx) throws Exception {
    house = new House(vertx, directory).origin("disk-1");
    mirrors = new Mirrors(house);
  }

  private void start() throws Exception {
    start(LocalDriver::new);
  }

  private void start(Function<Path, StorageDriver> drivers) throws Exception {
    house.start(drivers);
    for (var id : new String[] {"right", "old"}) {
      house.createFiles(id);
      Files.createDirectories(house.root(id).resolve("films"));
    }
  }

  private Path path(String id) {
    return house.root(id).resolve(NAME);
  }

  private void assertEqualNow() throws Exception {
    assertThat(Files.mismatch(path("right"), path("old"))).isEqualTo(-1);
  }

  private FileStamp stamp(String id) throws Exception {
    return house.ask(OriginFileReadContract.FIND_FILE.at(id), new FindFile(NAME)).stamp();
  }

  @Test
  @DisplayName("B10: a target that differs from the expected version is not replaced")
  void aCopyThatIsNotTheOneThatWasJudgedIsLeft() throws Exception {
    start();
    Files.write(path("right"), OriginMirrorTest.random(1, BYTES));
    Files.write(path("old"), OriginMirrorTest.random(2, BYTES));
    mirrors.replaced = new Replaced(null, "", false);
    OriginMirrorTest.assertFails(FailureCode.CONFLICT, () -> mirrors.refresh("old", "right", NAME));
    mirrors.replaced = new Replaced(stamp("old"), "", false);
    Files.write(path("old"), OriginMirrorTest.random(3, BYTES));
    OriginMirrorTest.assertFails(FailureCode.CONFLICT, () -> mirrors.refresh("old", "right", NAME));
    assertThat(Files.readAllBytes(path("old"))).isEqualTo(OriginMirrorTest.random(3, BYTES));
  }

  @Test
  @DisplayName("B10: a target that is open for writing is not replaced")
  void whatSomebodyWritesToIsLeft() throws Exception {
    start();
    Files.write(path("right"), OriginMirrorTest.random(1, BYTES));
    Files.write(path("old"), OriginMirrorTest.random(2, BYTES));
    try (var program = FileChannel.open(path("old"), StandardOpenOption.APPEND)) {
      OriginMirrorTest.assertFails(
          FailureCode.UNAVAILABLE, () -> mirrors.refresh("old", "right", NAME));
      program.write(ByteBuffer.allocate(10));
    }
    assertThat(path("old")).hasSize(BYTES + 10);
    try (var _ = FileChannel.open(path("old"), StandardOpenOption.READ)) {
      mirrors.refresh("old", "right", NAME);
    }
    assertEqualNow();
  }

  @Test
  @DisplayName("B10: replaced content is quarantined and hidden from listings")
  void whatGivesWayIsKeptAside() throws Exception {
    start(path -> path.endsWith("old") ? OriginMirrorTest.tagless(path) : new LocalDriver(path));
    for (var trust : List.of(Trust.SOURCE_ONLY, Trust.RECIPES)) {
      var right = OriginMirrorTest.random(1, BYTES);
      var rotten = right.clone();
      rotten[BYTES / 2] ^= 1;
      Files.write(path("right"), right);
      Files.write(path("old"), rotten);
      mirrors.replaced = new Replaced(stamp("old"), "", true);
      var told = mirrors.refresh("old", "right", NAME, trust);
      assertEqualNow();
      var kept = house.root("old").resolve(Objects.requireNonNull(told.keptAs()));
      assertThat(Files.readAllBytes(kept)).isEqualTo(rotten);
      assertThat(told.stamp()).isEqualTo(stamp("old"));
    }
    var page =
        house.ask(OriginFileReadContract.LIST_FILES.at("old"), new ListFiles("", "", 100, true));
    assertThat(page.files()).extracting(ListedFile::path).containsExactly(NAME);
    assertThat(page.next()).isNull();
    var flat =
        house.ask(OriginFileReadContract.LIST_FILES.at("old"), new ListFiles("", "", 100, false));
    assertThat(flat.files()).extracting(ListedFile::path).containsExactly("films/");
    for (var directory : new String[] {".kintsugi-recipes", ".kintsugi-quarantine"}) {
      try (var names = Files.list(house.root("old").resolve(directory))) {
        var name = directory + "/" + names.findFirst().orElseThrow().getFileName();
        OriginMirrorTest.assertFails(
            FailureCode.NOT_FOUND,
            () -> house.ask(OriginFileReadContract.FIND_FILE.at("old"), new FindFile(name)));
      }
      assertThat(
              house
                  .ask(
                      OriginFileReadContract.LIST_FILES.at("old"),
                      new ListFiles(directory, "", 9, true))
                  .files())
          .isEmpty();
    }
  }

  @Test
  @DisplayName("B10: equal size and time do not overwrite a quarantined file")
  void whatIsKeptAsideStays() throws Exception {
    start(OriginMirrorTest::tagless);
    Files.write(path("right"), OriginMirrorTest.random(1, BYTES));
    for (int seed : new int[] {2, 3, 2}) {
      Files.write(path("old"), OriginMirrorTest.random(seed, BYTES));
      Files.setLastModifiedTime(path("old"), FileTime.fromMillis(1_000_000_000_000L));
      mirrors.replaced = new Replaced(stamp("old"), "", true);
      mirrors.refresh("old", "right", NAME, Trust.SOURCE_ONLY);
      assertEqualNow();
    }
    try (var kept = Files.list(house.root("old").resolve(".kintsugi-quarantine"))) {
      assertThat(kept.map(OriginMirrorGuardsTest::bytes))
          .containsExactlyInAnyOrder(
              OriginMirrorTest.random(2, BYTES), OriginMirrorTest.random(3, BYTES));
    }
  }

  private static byte[] bytes(Path file) {
    try {
      return Files.readAllBytes(file);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Test
  @DisplayName("B10: the quarantine copy is durable before the target is replaced")
  void theFolderOfWhatIsKeptAsideLasts() throws Exception {
    var flushed = new ConcurrentLinkedQueue<String>();
    start(path ->
        new ForwardingDriver(new LocalDriver(path)) {
          @Override
          public void flushDirectory(String directory) throws DriverException {
            super.flushDirectory(directory);
            flushed.add(path.getFileName() + "/" + directory);
          }
        });
    for (boolean keep : new boolean[] {false, true}) {
      Files.write(path("right"), OriginMirrorTest.random(keep ? 1 : 2, BYTES));
      Files.write(path("old"), OriginMirrorTest.random(3, BYTES));
      mirrors.replaced = new Replaced(stamp("old"), "", keep);
      flushed.clear();
      mirrors.refresh("old", "right", NAME);
    }
    assertThat(flushed).containsSubsequence("old/", "old/.kintsugi-quarantine", "old/films");
  }

  @Test
  @DisplayName("B10: missing directories are created only below the required one")
  void aMissingCopyIsMadeWithItsFolders() throws Exception {
    start();
    Files.write(path("right"), OriginMirrorTest.random(1, BYTES));
    Files.delete(path("old").getParent());
    mirrors.replaced = new Replaced(null, "films", false);
    OriginMirrorTest.assertFails(
        FailureCode.NOT_FOUND, () -> mirrors.refresh("old", "right", NAME));
    assertThat(path("old").getParent()).doesNotExist();
    mirrors.replaced = new Replaced(null, "", false);
    mirrors.refresh("old", "right", NAME);
    assertEqualNow();
    Files.delete(path("old"));
    Files.delete(path("old").getParent());
    Files.createSymbolicLink(path("old").getParent(), house.root("right").resolve("films"));
    OriginMirrorTest.assertFails(FailureCode.CONFLICT, () -> mirrors.refresh("old", "right", NAME));
    assertThat(Files.readAllBytes(path("right"))).isEqualTo(OriginMirrorTest.random(1, BYTES));
  }
}
