package io.kintsugi.storage.origin.file;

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
import io.kintsugi.contract.origin.OriginFileReadContract.FindFile;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.origin.OriginFileReadContract.PathAttributes;
import io.kintsugi.contract.origin.OriginFileWriteContract;
import io.kintsugi.contract.origin.OriginFileWriteContract.BeginFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.DiscardFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.ExpectedFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.PublishFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.RemoveFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.SealFile;
import io.kintsugi.contract.origin.OriginFileWriteContract.StagingHandle;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.CreateOrigin;
import io.kintsugi.contract.origin.OriginRole;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver.Space;
import io.kintsugi.storage.driver.local.LocalDriver;
import io.kintsugi.storage.origin.ForwardingDriver;
import io.kintsugi.storage.origin.OriginFixture;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.junit5.VertxExtension;
import java.io.UncheckedIOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests writing and removing user files on a real directory (B2, F2).
@ExtendWith(VertxExtension.class)
class FileWriteHandlerTest {
  private static final String ID = "nas";

  private final class SyncRecordingDriver extends ForwardingDriver {
    SyncRecordingDriver(Path root) {
      super(new LocalDriver(root));
    }

    @Override
    public ReplaceHandle createReplacing(String name, long sizeBytes) throws DriverException {
      return observed(super.createReplacing(name, sizeBytes));
    }

    @Override
    public ReplaceHandle createPrivateReplacing(String name, long sizeBytes)
        throws DriverException {
      return observed(super.createPrivateReplacing(name, sizeBytes));
    }

    private ReplaceHandle observed(ReplaceHandle file) {
      return (ReplaceHandle)
          Proxy.newProxyInstance(
              getClass().getClassLoader(),
              new Class<?>[] {ReplaceHandle.class},
              (_, method, arguments) -> {
                beforeFileCall.accept(method.getName());
                try {
                  return method.invoke(file, arguments);
                } catch (InvocationTargetException e) {
                  throw e.getCause();
                }
              });
    }

    @Override
    public Space space() {
      return new Space(1L << 30, 1L << 30, -1);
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

  /// Receives the name of each method that is about to be called on a staged file.
  private volatile Consumer<String> beforeFileCall = _ -> {};

  @TempDir Path directory;
  private OriginFixture fixture;
  private Path files;
  private String deployment;

  @BeforeEach
  void setUp(Vertx vertx) throws Exception {
    fixture = new OriginFixture(vertx, directory);
    files = Files.createDirectories(fixture.root("files"));
    deployment = fixture.origin("disk-1").start(SyncRecordingDriver::new);
    var definition =
        OriginDefinition.of(ID, OriginKind.LOCAL, Map.of("path", files.toString())).toBuilder()
            .role(OriginRole.FILES)
            .build();
    fixture.request(
        OriginRegistryContract.CREATE_ORIGIN,
        new CreateOrigin(definition, OriginCredentials.NONE, null));
  }

  private StagingHandle begin(String path, long size) throws Exception {
    return fixture.request(
        OriginFileWriteContract.BEGIN_FILE.at(ID),
        new BeginFile(path, size, null, "", PathAttributes.NONE));
  }

  private String stage(String path, byte[] bytes) throws Exception {
    return stage(begin(path, bytes.length), bytes);
  }

  private String stage(StagingHandle handle, byte[] bytes) throws Exception {
    fixture.onContext(() -> {
      var sink = fixture.env().streams().connect(handle.ticket());
      for (int offset = 0; offset < bytes.length; offset += 300_000) {
        sink.write(
            Buffer.buffer(
                Arrays.copyOfRange(bytes, offset, Math.min(offset + 300_000, bytes.length))));
      }
      sink.end();
      return io.vertx.core.Future.succeededFuture(true);
    });
    return handle.stagingId();
  }

  private String stageAndSeal(String path, byte[] bytes) throws Exception {
    var stagingId = stage(path, bytes);
    assertThat(
            fixture
                .request(OriginFileWriteContract.SEAL_FILE.at(ID), new SealFile(stagingId))
                .sizeBytes())
        .isEqualTo(bytes.length);
    return stagingId;
  }

  private Fingerprint publish(String stagingId, @Nullable ExpectedFile expected) throws Exception {
    return fixture
        .request(
            OriginFileWriteContract.PUBLISH_FILE.at(ID), new PublishFile(stagingId, expected, 1))
        .fingerprint();
  }

  private Fingerprint find(String path) throws Exception {
    return fixture
        .request(OriginFileReadContract.FIND_FILE.at(ID), new FindFile(path))
        .fingerprint();
  }

  @Test
  @DisplayName("B2: the required directory is never created or removed")
  void requiredDirectoryIsNeverCreatedOrRemoved() throws Exception {
    var beginFile = OriginFileWriteContract.BEGIN_FILE.at(ID);
    var request = new BeginFile("disk/a/k", 1, null, "disk", PathAttributes.NONE);
    assertFails(
        FailureCode.UNAVAILABLE, () -> fixture.request(beginFile, request), "no directory disk");
    assertThat(files.resolve("disk")).doesNotExist();
    Files.createDirectory(files.resolve("disk"));
    var stagingId = fixture.request(beginFile, request).stagingId();
    fixture.request(OriginFileWriteContract.DISCARD_FILE.at(ID), new DiscardFile(stagingId));
    await().until(() -> !Files.exists(files.resolve("disk/a")));
    assertThat(files.resolve("disk")).isEmptyDirectory();
  }

  private static void assertFails(FailureCode code, ThrowingCallable call, String fragment) {
    assertThatThrownBy(call)
        .satisfies(thrown -> {
          var failure = KintsugiException.from(thrown);
          assertThat(failure.code()).as(failure.text()).isEqualTo(code);
          assertThat(failure.text() + failure.details()).contains(fragment);
        });
  }

  private List<String> listFiles() throws Exception {
    try (var all = Files.walk(files)) {
      return all.filter(Files::isRegularFile)
          .map(path -> files.relativize(path).toString())
          .sorted()
          .toList();
    }
  }

  @Test
  @DisplayName("A file is invisible until it is published")
  void stagedFileIsInvisibleUntilPublished() throws Exception {
    var bytes = new byte[2_000_000];
    new Random(1).nextBytes(bytes);
    var stagingId = stageAndSeal("a/new/film.mkv", bytes);
    assertFails(NOT_FOUND, () -> find("a/new/film.mkv"), "film.mkv");
    assertThat(listFiles()).singleElement().asString().endsWith(".part");
    var fingerprint = publish(stagingId, null);
    assertThat(Files.readAllBytes(files.resolve("a/new/film.mkv"))).isEqualTo(bytes);
    assertThat(find("a/new/film.mkv")).isEqualTo(fingerprint);
    assertThat(listFiles()).containsExactly("a/new/film.mkv");
    assertFails(NOT_FOUND, () -> publish(stagingId, null), "staged-file");
  }

  @Test
  @DisplayName("F2: publishing syncs parent directories that other writers created")
  void publishSyncsParentDirectories() throws Exception {
    Files.createDirectory(files.resolve("there"));
    var first = stageAndSeal("there/new/a", new byte[1]);
    var second = stageAndSeal("there/new/b", new byte[1]);
    flushed.clear();
    publish(second, null);
    assertThat(flushed).contains("", "there", "there/new");
    flushed.clear();
    publish(first, null);
    assertThat(flushed).as("parents already synced").containsExactly("there/new");
    for (var name : List.of("a", "b", "")) {
      Files.delete(files.resolve("there/new/" + name));
    }
    var third = stageAndSeal("there/new/c", new byte[1]);
    flushed.clear();
    publish(third, null);
    assertThat(flushed).as("directory recreated").containsExactly("there", "there/new");
  }

  @Test
  @DisplayName("A file gets the requested modification time")
  void fileGetsRequestedModificationTime() throws Exception {
    var time = Instant.parse("2020-02-03T04:05:06.789Z");
    var handle =
        fixture.request(
            OriginFileWriteContract.BEGIN_FILE.at(ID),
            new BeginFile("k", 3, time, "", PathAttributes.NONE));
    var stagingId = stage(handle, new byte[3]);
    fixture.request(OriginFileWriteContract.SEAL_FILE.at(ID), new SealFile(stagingId));
    assertThat(publish(stagingId, null).modified()).isEqualTo(time);
    assertThat(find("k").modified()).isEqualTo(time);
  }

  @Test
  void emptyFileCanBePublished() throws Exception {
    assertThat(publish(stageAndSeal("empty", new byte[0]), null).sizeBytes()).isZero();
    assertThat(files.resolve("empty")).isEmptyFile();
  }

  @Test
  @DisplayName("Discarded and incomplete writes leave no files")
  void unpublishedWritesLeaveNoFiles() throws Exception {
    fixture.request(
        OriginFileWriteContract.DISCARD_FILE.at(ID),
        new DiscardFile(stageAndSeal("a", new byte[10])));
    var handle = begin("b", 10);
    fixture.onContext(() -> {
      var sink = fixture.env().streams().connect(handle.ticket());
      sink.write(Buffer.buffer(new byte[4]));
      sink.end();
      return io.vertx.core.Future.succeededFuture(true);
    });
    assertFails(
        INVALID_REQUEST,
        () ->
            fixture.request(
                OriginFileWriteContract.SEAL_FILE.at(ID), new SealFile(handle.stagingId())),
        "fewer bytes");
    // The listing throws if a file is deleted concurrently.
    await()
        .ignoreExceptionsInstanceOf(UncheckedIOException.class)
        .untilAsserted(() -> assertThat(listFiles()).isEmpty());
  }

  @Test
  @DisplayName("Publishing replaces a file only if the precondition holds")
  void publishChecksPrecondition() throws Exception {
    Files.writeString(files.resolve("k"), "old");
    var stale = find("k");
    Files.writeString(files.resolve("k"), "other");
    var guarded = stageAndSeal("k", "new".getBytes(UTF_8));
    assertFails(CONFLICT, () -> publish(guarded, new ExpectedFile(stale)), "file-changed");
    assertThat(files.resolve("k")).hasContent("other");
    publish(stageAndSeal("k", "new".getBytes(UTF_8)), new ExpectedFile(find("k")));
    assertThat(files.resolve("k")).hasContent("new");
    var second = stageAndSeal("k", "newer".getBytes(UTF_8));
    assertFails(CONFLICT, () -> publish(second, new ExpectedFile(null)), "file-changed");
    publish(stageAndSeal("k", "newest".getBytes(UTF_8)), null);
    assertThat(files.resolve("k")).hasContent("newest");
  }

  /// A call on a closed file would fail and make the origin unhealthy for all clients.
  @ParameterizedTest
  @ValueSource(strings = {"write", "flush", "publish"})
  void discardedFileIsNotClosedDuringACall(String heldCall) throws Exception {
    var calls = new CopyOnWriteArrayList<String>();
    var released = new CompletableFuture<Void>();
    beforeFileCall =
        call -> {
          calls.add(call);
          if (call.equals(heldCall)) {
            released.join();
          }
        };
    var id = stage("k", new byte[10]);
    var bus = fixture.env().bus();
    fixture.onContext(() -> {
      bus.request(OriginFileWriteContract.SEAL_FILE.at(ID), new SealFile(id))
          .onSuccess(_ ->
              bus.request(
                  OriginFileWriteContract.PUBLISH_FILE.at(ID), new PublishFile(id, null, 1)));
      return io.vertx.core.Future.succeededFuture(true);
    });
    try {
      await().until(() -> calls.contains(heldCall));
      fixture.request(OriginFileWriteContract.DISCARD_FILE.at(ID), new DiscardFile(id));
      await().during(Duration.ofMillis(200)).until(() -> calls.getLast().equals(heldCall));
    } finally {
      released.complete(null);
    }

    await().until(() -> calls.getLast().equals("close"));
    publish(stageAndSeal("other", new byte[1]), null);
  }

  @Test
  @DisplayName("A discarded write removes the directories it created")
  void discardRemovesCreatedDirectories() throws Exception {
    Files.createDirectories(files.resolve("there"));
    var stagingId = begin("new/deep/file", 1).stagingId();
    begin("there/new/file", 1);
    assertThat(files.resolve("new/deep")).isDirectory();
    fixture.request(OriginFileWriteContract.DISCARD_FILE.at(ID), new DiscardFile(stagingId));
    await().until(() -> Files.notExists(files.resolve("new")));
    publish(stageAndSeal("new", "x".getBytes(UTF_8)), null);
    assertThat(files.resolve("new")).hasContent("x");
    assertThat(files.resolve("there/new")).isDirectory();
  }

  @Test
  @DisplayName("Conflicting, malformed and reserved paths are rejected")
  void conflictingAndInvalidPathsAreRejected() throws Exception {
    Files.writeString(files.resolve("file"), "x");
    Files.createDirectories(files.resolve("folder/inner"));
    Files.createSymbolicLink(files.resolve("out"), directory);
    assertFails(CONFLICT, () -> begin("file/below", 1), "parent-is-file");
    assertFails(CONFLICT, () -> begin("folder", 1), "key-is-directory");
    assertFails(CONFLICT, () -> begin("out/cluster.key", 1), "parent-is-file");
    assertFails(CONFLICT, () -> begin("out", 1), "key-is-directory");
    for (var path :
        List.of("../x", "a/../../x", "/etc/passwd", "", "a//b", "a/", "a/.kintsugi-0.part")) {
      assertFails(INVALID_REQUEST, () -> begin(path, 1), "Invalid file path");
    }
    // Some backends are case-insensitive.
    for (var reserved : List.of(".kintsugi-recipes/x", ".Kintsugi-quarantine/kept")) {
      assertFails(INVALID_REQUEST, () -> begin(reserved, 1), "reserved");
    }
    assertThat(listFiles()).containsExactly("file");
    publish(stageAndSeal("objects/x", new byte[1]), null);
    assertThat(listFiles()).containsExactly("file", "objects/x");
  }

  @Test
  @DisplayName("A file is removed only if its fingerprint matches")
  void removalRequiresMatchingFingerprint() throws Exception {
    Files.writeString(files.resolve("k"), "old");
    var stale = find("k");
    Files.writeString(files.resolve("k"), "other");
    assertFails(
        CONFLICT,
        () ->
            fixture.request(
                OriginFileWriteContract.REMOVE_FILE.at(ID), new RemoveFile("k", stale, false, 1)),
        "file-changed");
    for (int i = 0; i < 2; i++) {
      var now = i == 0 ? find("k") : stale;
      fixture.request(
          OriginFileWriteContract.REMOVE_FILE.at(ID), new RemoveFile("k", now, false, 1));
      assertThat(files.resolve("k")).doesNotExist();
    }
  }

  @Test
  @DisplayName("Removal quarantines a file even across file systems")
  void removalQuarantinesAcrossFileSystems() throws Exception {
    Files.createDirectory(files.resolve("mounted"));
    for (var path : List.of("k", "mounted/k")) {
      Files.writeString(files.resolve(path), path);
      fixture.request(
          OriginFileWriteContract.REMOVE_FILE.at(ID), new RemoveFile(path, find(path), true, 1));
      assertThat(files.resolve(path)).doesNotExist();
    }
    try (var quarantined = Files.list(files.resolve(".kintsugi-quarantine"))) {
      assertThat(quarantined.map(path -> path.toFile().length())).containsExactlyInAnyOrder(1L, 9L);
    }
  }

  @Test
  @DisplayName("Writes fail after the root is replaced")
  void writesFailAfterRootIsReplaced() throws Exception {
    var stagingId = stageAndSeal("k", new byte[3]);
    var movedRoot = files.resolveSibling("away");
    Files.move(files, movedRoot);
    Files.createDirectory(files);
    assertFails(UNAVAILABLE, () -> begin("x", 1), "");
    assertFails(UNAVAILABLE, () -> publish(stagingId, null), "");
    assertThat(listFiles()).isEmpty();
  }

  @Test
  void fileThatDoesNotFitBesideStagedFilesIsRefusedAtOnce() throws Exception {
    var first = begin("a", 600 << 20);
    assertFails(FailureCode.STORAGE_ERROR, () -> begin("b", 600 << 20), ID);
    fixture.request(
        OriginFileWriteContract.DISCARD_FILE.at(ID), new DiscardFile(first.stagingId()));
    begin("b", 600 << 20);
  }

  @Test
  void unpublishedFileThatACrashWouldLeaveIsPrivate() throws Exception {
    Files.setAttribute(Files.writeString(files.resolve("k"), "old"), "unix:mode", 0600);
    stageAndSeal("k", new byte[3]);
    try (var all = Files.list(files)) {
      assertThat(all)
          .hasSize(2)
          .allSatisfy(file -> assertThat(Files.getAttribute(file, "unix:mode")).isEqualTo(0100600));
    }
  }

  @Test
  void publishDelayedPastTakeoverDoesNotReplaceNewerFile() throws Exception {
    var delayed = stageAndSeal("k", "older".getBytes(UTF_8));
    fixture.treeWriterEpoch = 2;
    var newer = new PublishFile(stageAndSeal("k", "newer".getBytes(UTF_8)), null, 2);
    fixture.request(OriginFileWriteContract.PUBLISH_FILE.at(ID), newer);

    assertFails(CONFLICT, () -> publish(delayed, null), "taken over");

    assertThat(files.resolve("k")).hasContent("newer");
  }

  @Test
  void removalDelayedPastTakeoverAndRestartKeepsFile() throws Exception {
    Files.writeString(files.resolve("k"), "kept");
    var delayed = new RemoveFile("k", find("k"), false, 1);
    fixture.treeWriterEpoch = 2;
    fixture.stop(deployment);
    fixture.start();

    assertFails(
        CONFLICT,
        () -> fixture.request(OriginFileWriteContract.REMOVE_FILE.at(ID), delayed),
        "taken over");

    assertThat(files.resolve("k")).hasContent("kept");
  }

  @Test
  void changeThatPassedTheEpochCheckPrecedesLookupsOfTheNextHolder() throws Exception {
    var request = new PublishFile(stageAndSeal("k", new byte[3]), null, 1);
    Files.writeString(files.resolve("other"), "x");
    Promise<Void> gate = Promise.promise();
    fixture.epochCheckGate = gate.future();
    var find = OriginFileReadContract.FIND_FILE.at(ID);

    var found =
        fixture.onContext(() -> {
          var bus = fixture.env().bus();
          bus.request(OriginFileWriteContract.PUBLISH_FILE.at(ID), request);
          var lookup = bus.request(find, new FindFile("k"));
          return bus.request(find, new FindFile("other"))
              .onComplete(_ -> gate.complete())
              .compose(_ -> lookup);
        });

    assertThat(found.fingerprint().sizeBytes()).isEqualTo(3);
  }
}
