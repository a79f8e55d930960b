package io.kintsugi.storage.origin;

import static io.kintsugi.core.FailureCode.CONFLICT;
import static io.kintsugi.core.FailureCode.NOT_FOUND;
import static io.kintsugi.core.FailureCode.UNAVAILABLE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.FenceState;
import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRow;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.origin.DrainAction;
import io.kintsugi.contract.origin.FileRateLimit;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.PlacementRequest;
import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.FindFile;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.origin.OriginFileReadContract.HashFile;
import io.kintsugi.contract.origin.OriginFileReadContract.ListFileOrigins;
import io.kintsugi.contract.origin.OriginFileReadContract.ListFiles;
import io.kintsugi.contract.origin.OriginFileReadContract.ListedFile;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.ChangeOrigin;
import io.kintsugi.contract.origin.OriginRegistryContract.CreateOrigin;
import io.kintsugi.contract.origin.OriginRegistryContract.DrainOrigin;
import io.kintsugi.contract.origin.OriginRegistryContract.GetPool;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginChange;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginView;
import io.kintsugi.contract.origin.OriginRegistryContract.RemoveOrigin;
import io.kintsugi.contract.origin.OriginRole;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.tree.TreeContract;
import io.kintsugi.contract.tree.TreeContract.ConflictPolicy;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MaintenancePolicy;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MirrorMode;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.InlineBytes;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.junit5.VertxExtension;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.security.MessageDigest;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests registering, listing and reading file origins on real directories (B1, B2, B4).
@ExtendWith(VertxExtension.class)
class FileOriginTest {
  private static final OriginChange PRIORITY =
      new OriginChange(
          null, 7, null, null, null, null, null, null, null, null, null, null, null, null);
  private static final Instant MODIFIED = Instant.parse("2026-01-02T03:04:05.25Z");

  @TempDir Path directory;
  private OriginFixture fixture;
  private Path files;
  private String deployment;

  @BeforeEach
  void setUp(Vertx vertx) throws Exception {
    fixture = new OriginFixture(vertx, directory);
    files = Files.createDirectories(fixture.root("files"));
    deployment = fixture.origin("disk-1").start();
  }

  private static OriginDefinition definition(String id, Path path) {
    return OriginDefinition.of(id, OriginKind.LOCAL, Map.of("path", path.toString())).toBuilder()
        .role(OriginRole.FILES)
        .build();
  }

  private OriginView create(String id, Path path) throws Exception {
    return fixture.request(
        OriginRegistryContract.CREATE_ORIGIN,
        new CreateOrigin(definition(id, path), OriginCredentials.NONE, null));
  }

  private void write(String path, byte[] bytes) throws IOException {
    var file = files.resolve(path);
    Files.createDirectories(file.getParent());
    Files.write(file, bytes);
    Files.setLastModifiedTime(file, FileTime.from(MODIFIED));
    // Wait for the file system clock to tick, so that the next write gets another ctime.
    var time = Files.getAttribute(file, "unix:ctime");
    while (Files.getAttribute(Files.write(directory.resolve("clock"), new byte[1]), "unix:ctime")
        .equals(time)) {
      Thread.onSpinWait();
    }
  }

  private Fingerprint find(String path) throws Exception {
    return fixture
        .request(OriginFileReadContract.FIND_FILE.at("nas"), new FindFile(path))
        .fingerprint();
  }

  @Test
  void lookupReadsOnlySmallPlainFilesAndOnlyOnRequest() throws Exception {
    write("a/b/small", new byte[] {1, 2, 3});
    write("a/b/large", new byte[OriginFileReadContract.MAX_INLINE_BYTES + 1]);
    Files.createSymbolicLink(files.resolve("a/b/link"), Path.of("small"));
    Files.createSymbolicLink(files.resolve("a/c"), Path.of("b"));
    create("nas", files);
    var find = OriginFileReadContract.FIND_FILE.at("nas");

    var small = fixture.request(find, new FindFile("a/b/small", "a", true));

    assertThat(small.content()).isEqualTo(InlineBytes.of(new byte[] {1, 2, 3}));
    assertThat(small.fingerprint()).isEqualTo(find("a/b/small"));
    assertThat(fixture.request(find, new FindFile("a/b/small")).content()).isNull();
    assertThat(fixture.request(find, new FindFile("a/b/large", "a", true)).content()).isNull();
    assertThat(fixture.request(find, new FindFile("a/b/link", "a", true)).linkTarget())
        .isEqualTo("a/b/small");
    for (var path : List.of("a/c/small", "a/b/small/x", "a/b", "a/x/small")) {
      assertFails(NOT_FOUND, () -> fixture.request(find, new FindFile(path, "a", true)));
    }
  }

  private static void assertFails(FailureCode code, ThrowingCallable call, String... fragments) {
    assertThatThrownBy(call)
        .satisfies(thrown -> {
          var failure = KintsugiException.from(thrown);
          assertThat(failure.code()).as(failure.text()).isEqualTo(code);
          for (var fragment : fragments) {
            assertThat(failure.text()).contains(fragment);
          }
        });
  }

  private OriginState state() throws Exception {
    return fixture
        .request(OriginFileReadContract.LIST_FILE_ORIGINS, new ListFileOrigins())
        .origins()
        .getFirst();
  }

  @Test
  @DisplayName("B2: file origins cannot be nested")
  void nestedOriginsAreRejected() throws Exception {
    var photos = Files.createDirectories(files.resolve("photos"));
    create("nas", photos);
    assertFails(
        CONFLICT, () -> create("inner", Files.createDirectories(photos.resolve("2026"))), "nas");
    assertFails(CONFLICT, () -> create("outer", files), "nas", photos.toString());
    create("beside", Files.createDirectories(files.resolve("photos2")));
  }

  @Test
  @DisplayName("B2: a file origin keeps its files and receives no marker or shards")
  void fileOriginIsUnmodifiedAndExcludedFromPool() throws Exception {
    write("holiday/a.jpg", new byte[7]);
    var created = create("nas", files);
    assertThat(created.state().health()).isEqualTo(HealthStatus.HEALTHY);
    assertThat(created.state().writable()).isFalse();
    assertThat(files.toFile().list()).containsExactly("holiday");
    assertThat(fixture.rows).doesNotContainKey("nas");
    assertThat(fixture.request(OriginContract.LIST_ORIGINS, new ListOrigins()).origins())
        .extracting(OriginState::id)
        .containsExactly("disk-1");
    assertThat(fixture.changes).extracting(OriginState::id).doesNotContain("nas");
    assertThat(
            fixture
                .request(
                    OriginContract.PLACE_SHARDS,
                    new PlacementRequest(2, List.of(), PlacementStrategy.ROUND_ROBIN, 10, 0))
                .origins())
        .hasSize(1);
    assertThat(fixture.request(OriginRegistryContract.GET_POOL, new GetPool()).origins())
        .hasSize(1);
    assertFails(
        CONFLICT,
        () ->
            fixture.request(
                OriginRegistryContract.DRAIN_ORIGIN, new DrainOrigin("nas", DrainAction.START)),
        "is a file origin");
    fixture.request(
        OriginRegistryContract.REMOVE_ORIGIN, new RemoveOrigin("nas", AcceptedRisks.NONE));
    assertThat(
            fixture
                .request(OriginFileReadContract.LIST_FILE_ORIGINS, new ListFileOrigins())
                .origins())
        .isEmpty();
    assertThat(files.resolve("holiday/a.jpg")).exists();
  }

  @Test
  void missingOrShardDirectoriesAreRejected() throws Exception {
    assertFails(CONFLICT, () -> create("nas", fixture.root("nowhere")), "does not exist");
    assertFails(CONFLICT, () -> create("nas", fixture.root("disk-1")), "disk-1");
    assertFails(CONFLICT, () -> create("nas", fixture.root("disk-1").resolve("objects")), "disk-1");
    assertFails(CONFLICT, () -> create("nas", directory), "disk-1");
    Files.copy(
        fixture.root("disk-1").resolve("kintsugi-origin.json"),
        files.resolve("kintsugi-origin.json"));
    assertFails(CONFLICT, () -> create("nas", files), "shard origin");
  }

  @Test
  @DisplayName("B4: a replaced root is reported as unavailable, not as missing files")
  void replacedRootIsUnavailable() throws Exception {
    write("a", new byte[1]);
    create("nas", files);
    assertFails(NOT_FOUND, () -> find("b"));
    var movedRoot = files.resolveSibling("away");
    Files.move(files, movedRoot);
    assertFails(UNAVAILABLE, () -> find("a"));
    Files.createDirectory(files);
    assertFails(UNAVAILABLE, () -> find("a"));
    // A probe that was already running may have found no directory.
    await()
        .untilAsserted(
            () -> assertThat(fixture.check("nas").marker()).isEqualTo(MarkerState.FOREIGN));
    var state = fixture.check("nas");
    assertThat(state.health()).isEqualTo(HealthStatus.UNHEALTHY);
    assertThat(state.reason()).contains("different directory");
    assertFails(
        UNAVAILABLE,
        () ->
            fixture.request(
                OriginFileReadContract.LIST_FILES.at("nas"),
                new ListFiles("", "", 10, true, "", false, null, List.of())));
    assertThat(fixture.replace("nas").health()).isEqualTo(HealthStatus.HEALTHY);
    assertFails(NOT_FOUND, () -> find("a"));
    Files.delete(files);
    Files.move(movedRoot, files);
    assertThat(fixture.check("nas").marker()).isEqualTo(MarkerState.FOREIGN);
  }

  @Test
  @DisplayName("B2: a missing required directory is reported as unavailable")
  void missingRequiredDirectoryIsUnavailable() throws Exception {
    write("photos/2026/a", new byte[1]);
    create("nas", files);
    var list = OriginFileReadContract.LIST_FILES.at("nas");
    for (boolean recursive : new boolean[] {true, false}) {
      var below = new ListFiles("photos/2027", "", 9, recursive, "photos", false, null, List.of());
      assertThat(fixture.request(list, below).files()).isEmpty();
      assertFails(
          UNAVAILABLE,
          () ->
              fixture.request(
                  list, new ListFiles("fotos", "", 9, recursive, "fotos", false, null, List.of())),
          "no directory fotos");
    }
    var find = OriginFileReadContract.FIND_FILE.at("nas");
    assertFails(NOT_FOUND, () -> fixture.request(find, new FindFile("photos/b", "photos")));
    assertFails(
        UNAVAILABLE, () -> fixture.request(find, new FindFile("fotos/b", "fotos")), "fotos");
    assertThat(state().health()).isEqualTo(HealthStatus.HEALTHY);
  }

  @Test
  void rootOfRebuiltCatalogReplacesTheOneSeenBeforeTheRebuild() throws Exception {
    create("nas", files);
    var unfenced = new FenceState(FenceCode.READY, null);
    var seen = fixture.roots.remove("nas");
    fixture.publish(CatalogJournalContract.FENCE_CHANGED, unfenced);
    await().untilAsserted(() -> assertThat(fixture.roots).containsEntry("nas", seen));

    fixture.roots.put("nas", "the disk that is not mounted");
    fixture.publish(CatalogJournalContract.FENCE_CHANGED, unfenced);

    await().until(() -> state().marker() == MarkerState.FOREIGN);
    assertFails(UNAVAILABLE, () -> find("a"));
  }

  @Test
  void rootIdentitySurvivesRestart() throws Exception {
    create("nas", files);
    fixture.stop(deployment);
    var movedRoot = files.resolveSibling("away");
    Files.move(files, movedRoot);
    Files.createDirectory(files);
    fixture.start();
    assertThat(state().marker()).isEqualTo(MarkerState.FOREIGN);
    Files.delete(files);
    Files.move(movedRoot, files);
    assertThat(fixture.checkUntil("nas", HealthStatus.HEALTHY).marker())
        .isEqualTo(MarkerState.OURS);
  }

  @Test
  @DisplayName("B11: a file origin from the configuration file survives reloads")
  void configuredFileOriginSurvivesReloads() throws Exception {
    fixture.stop(deployment);
    write("a", new byte[3]);
    fixture.origin("nas", "role", "files", "path", files.toString());
    deployment = fixture.start();
    assertThat(state().health()).isEqualTo(HealthStatus.HEALTHY);
    assertThat(find("a").sizeBytes()).isEqualTo(3);
    assertFails(
        CONFLICT,
        () ->
            fixture.request(
                OriginRegistryContract.REMOVE_ORIGIN,
                new RemoveOrigin("nas", AcceptedRisks.FORCED_REMOVAL)),
        "configuration");
    // Every change reloads all definitions from the catalog.
    create("box", Files.createDirectories(fixture.root("box")));
    fixture.request(
        OriginRegistryContract.REMOVE_ORIGIN, new RemoveOrigin("box", AcceptedRisks.NONE));
    fixture.request(OriginRegistryContract.CHANGE_ORIGIN, new ChangeOrigin("disk-1", PRIORITY));
    assertThat(state().id()).isEqualTo("nas");
    fixture.request(OriginRegistryContract.CHANGE_ORIGIN, new ChangeOrigin("nas", PRIORITY));
    assertThat(state().priority()).isEqualTo(7);
    fixture.stop(deployment);
    fixture.start();
    assertThat(state().priority()).isEqualTo(7);
    assertThat(find("a").sizeBytes()).isEqualTo(3);
  }

  @Test
  @DisplayName("B11: the configuration cannot expose shards as user files")
  void fileOriginInsideShardOriginFailsStartup() throws Exception {
    fixture.stop(deployment);
    var nested = Files.createDirectories(fixture.root("disk-1").resolve("objects/x"));
    fixture.origin("nas", "role", "files", "path", nested.toString());
    assertFails(CONFLICT, fixture::start, "nas", "disk-1");
  }

  @Test
  void shardOriginCannotBecomeFileOrigin() throws Exception {
    fixture.stop(deployment);
    fixture.rows.put(
        "nas",
        new OriginRow(
            "nas",
            OriginKind.LOCAL,
            files.toString(),
            OriginLifecycle.READY,
            "i",
            OriginFixture.CREATED,
            null,
            false));
    fixture.origin("nas", "role", "files");
    assertFails(CONFLICT, fixture::start, "nas holds shards");
  }

  @Test
  void onlyLinksToFilesBelowTheRootAreFollowed() throws Exception {
    write("a/b", new byte[3]);
    Files.createSymbolicLink(files.resolve("link"), files.resolve("a/b"));
    Files.createSymbolicLink(files.resolve("out"), directory);
    create("nas", files);
    for (var path : List.of("out", "out/cluster.key", "a", "a/b/c", "../x", "/etc/passwd", "")) {
      assertFails(NOT_FOUND, () -> find(path));
    }
    assertThat(find("link")).isEqualTo(find("a/b"));
    assertThat(paths(true, "", "", 10)).containsExactly("a/b", "link");
    assertThat(paths(false, "", "", 10)).containsExactly("a/", "link");
    assertThat(paths(true, "out", "", 10)).isEmpty();
    assertThat(paths(true, "a/../..", "", 10)).isEmpty();
  }

  private List<String> paths(boolean recursive, String listed, String after, int max)
      throws Exception {
    var all = new ArrayList<String>();
    @Nullable String next = after;
    while (next != null) {
      var page =
          fixture.request(
              OriginFileReadContract.LIST_FILES.at("nas"),
              new ListFiles(listed, next, max, recursive, "", false, null, List.of()));
      assertThat(page.files()).hasSizeLessThanOrEqualTo(max);
      page.files().stream().map(ListedFile::path).forEach(all::add);
      next = page.next();
    }
    return all;
  }

  @Test
  @DisplayName("B2: recursive listings are in key order for any page size")
  void listingsAreOrderedForAnyPageSize() throws Exception {
    var paths = List.of("a!", "a-b", "a/b/c", "a/b/d", "a/b-", "a/é", "a0", "b", "z/y/x/w/v");
    for (var path : paths) {
      write(path, new byte[1]);
    }
    create("nas", files);
    for (int max : new int[] {1, 2, 3, 100}) {
      assertThat(paths(true, "", "", max))
          .containsExactly("a!", "a-b", "a/b-", "a/b/c", "a/b/d", "a/é", "a0", "b", "z/y/x/w/v");
      assertThat(paths(true, "a", "", max)).containsExactly("b-", "b/c", "b/d", "é");
      assertThat(paths(false, "a", "", max)).containsExactly("b-", "b/", "é");
    }
    assertThat(paths(true, "", "a/b//x", 2)).contains("a/b/d", "a0", "b");
    assertThat(paths(true, "nowhere", "", 2)).isEmpty();
  }

  @Test
  void readsRangesAndHashesFile() throws Exception {
    var bytes = new byte[1_500_000];
    new Random(5).nextBytes(bytes);
    write("a/b", bytes);
    create("nas", files);
    var fingerprint = find("a/b");
    assertThat(fingerprint.sizeBytes()).isEqualTo(bytes.length);
    assertThat(fingerprint.modified()).isEqualTo(MODIFIED);
    assertThat(fixture.readFile("nas", "a/b", fingerprint, 0, bytes.length)).isEqualTo(bytes);
    assertThat(fixture.readFile("nas", "a/b", fingerprint, 700_000, 3))
        .containsExactly(bytes[700_000], bytes[700_001], bytes[700_002]);
    assertThat(fixture.readFile("nas", "a/b", fingerprint, bytes.length, 0)).isEmpty();
    var hash =
        fixture.request(
            OriginFileReadContract.HASH_FILE.at("nas"),
            new HashFile("a/b", "", fingerprint, FileRateLimit.NONE, 60_000));
    assertThat(hash.sha256())
        .isEqualTo(HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(bytes)));
  }

  @Test
  @DisplayName("A8: a running hash follows the changed bandwidth limit of its tree")
  void runningHashFollowsTreeLimit() throws Exception {
    write("large", new byte[3_000_000]);
    create("nas", files);
    var unlimited = new MaintenancePolicy(MirrorMode.EQUAL, 0, 0);
    var tree =
        new Tree(
            "album",
            List.of(),
            ConflictPolicy.PRIORITY,
            MODIFIED,
            2,
            false,
            1,
            unlimited,
            false,
            List.of());
    fixture.env().bus().handle(TreeContract.GET_TREE, _ -> Future.succeededFuture(tree));
    // At the initial rate, the file would take 50 minutes.
    var request =
        new HashFile("large", "", find("large"), new FileRateLimit(1_000, "album"), 20_000);
    assertThat(fixture.request(OriginFileReadContract.HASH_FILE.at("nas"), request).sha256())
        .isNotEmpty();
  }

  @Test
  @DisplayName("B2: reading with a stale fingerprint fails")
  void staleFingerprintIsRejected() throws Exception {
    write("a", "before".getBytes(UTF_8));
    create("nas", files);
    var fingerprint = find("a");
    write("a", "behind".getBytes(UTF_8));
    assertThat(find("a").modified())
        .as("size and time are the same")
        .isEqualTo(fingerprint.modified());
    assertFails(CONFLICT, () -> fixture.readFile("nas", "a", fingerprint, 0, 6), "changed");
    assertFails(
        CONFLICT,
        () ->
            fixture.request(
                OriginFileReadContract.HASH_FILE.at("nas"),
                new HashFile("a", "", fingerprint, FileRateLimit.NONE, 60_000)));
  }

  @Test
  @DisplayName("B2: a read never completes if the file is modified during it")
  void lastBytesAreWithheldWhenFileChanges() throws Exception {
    int length = 1_500_000;
    write("a", new byte[length]);
    create("nas", files);
    int receivedBytes =
        fixture.bytesUntilFailure("nas", "a", find("a"), () -> writeUnchecked("a", length));
    assertThat(receivedBytes).isPositive().isLessThan(length);
  }

  private void writeUnchecked(String path, int length) {
    try {
      write(path, new byte[length]);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Test
  void missingFileDoesNotAffectHealth() throws Exception {
    write("a", new byte[1]);
    create("nas", files);
    assertFails(NOT_FOUND, () -> find("x".repeat(200) + "/y"));
    assertThat(state().health()).isEqualTo(HealthStatus.HEALTHY);
  }
}
