package io.kintsugi.storage.origin;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.origin.FileRateLimit;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.FindFile;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.origin.OriginFileReadContract.HashFile;
import io.kintsugi.contract.origin.OriginFileReadContract.ListFiles;
import io.kintsugi.contract.origin.OriginFileReadContract.ListedFile;
import io.kintsugi.contract.origin.OriginFileSyncContract.ExpectedTarget;
import io.kintsugi.contract.origin.OriginFileSyncContract.IndexTrust;
import io.kintsugi.contract.origin.UserFileAttributes;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.delta.ChunkIndex;
import io.kintsugi.core.delta.ChunkIndexBuilder;
import io.kintsugi.core.delta.ChunkIndexRecord;
import io.kintsugi.core.delta.ChunkSizes;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.local.LocalDriver;
import io.kintsugi.storage.origin.runtime.UserFilePaths;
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
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.Function;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests the preconditions and the quarantine that protect user data during a file sync (B10).
@ExtendWith(VertxExtension.class)
@Tag("slow")
class FileSyncSafetyTest {
  private static final int BYTES = 4 << 20;
  private static final String NAME = "films/one";
  private static final FileTime LONG_AGO = FileTime.fromMillis(1_000_000_000_000L);

  /// `user::rw-,user:1234:r--,group::---,mask::r--,other::---`
  private static final String ACL = "AgAAAAEABgD/////AgAEANIEAAAEAAAA/////xAABAD/////IAAAAP////8=";

  @TempDir Path directory;
  private OriginFixture fixture;
  private FileSyncTestClient syncClient;

  @BeforeEach
  void setUp(Vertx vertx) throws Exception {
    fixture = new OriginFixture(vertx, directory).origin("disk-1");
    syncClient = new FileSyncTestClient(fixture);
  }

  private void start() throws Exception {
    start(LocalDriver::new);
  }

  private void start(Function<Path, StorageDriver> drivers) throws Exception {
    fixture.start(drivers);
    createOrigins();
  }

  private void createOrigins() throws Exception {
    for (var id : new String[] {"source", "target"}) {
      fixture.createFileOrigin(id);
      Files.createDirectories(fixture.root(id).resolve("films"));
    }
  }

  private Path path(String id) {
    return fixture.root(id).resolve(NAME);
  }

  private void assertFilesEqual() throws Exception {
    assertThat(Files.mismatch(path("source"), path("target"))).isEqualTo(-1);
  }

  private Fingerprint fingerprint(String id) throws Exception {
    return fixture
        .request(OriginFileReadContract.FIND_FILE.at(id), new FindFile(NAME))
        .fingerprint();
  }

  @Test
  @DisplayName("B10: a target that differs from the expected version is not replaced")
  void unexpectedTargetIsNotReplaced() throws Exception {
    start();
    Files.write(path("source"), FileSyncTest.random(1, BYTES));
    Files.write(path("target"), FileSyncTest.random(2, BYTES));
    syncClient.expectedTarget = new ExpectedTarget(null, "", false, false);
    FileSyncTest.assertFails(FailureCode.CONFLICT, () -> syncClient.sync("target", "source", NAME));
    syncClient.expectedTarget = new ExpectedTarget(fingerprint("target"), "", false, false);
    Files.write(path("target"), FileSyncTest.random(3, BYTES));
    FileSyncTest.assertFails(FailureCode.CONFLICT, () -> syncClient.sync("target", "source", NAME));
    assertThat(Files.readAllBytes(path("target"))).isEqualTo(FileSyncTest.random(3, BYTES));
  }

  @Test
  @DisplayName("B10: a target that is open for writing is not replaced")
  void targetOpenForWritingIsNotReplaced() throws Exception {
    start();
    Files.write(path("source"), FileSyncTest.random(1, BYTES));
    Files.write(path("target"), FileSyncTest.random(2, BYTES));
    try (var writer = FileChannel.open(path("target"), StandardOpenOption.APPEND)) {
      FileSyncTest.assertFails(
          FailureCode.UNAVAILABLE, () -> syncClient.sync("target", "source", NAME));
      writer.write(ByteBuffer.allocate(10));
    }
    assertThat(path("target")).hasSize(BYTES + 10);
    try (var _ = FileChannel.open(path("target"), StandardOpenOption.READ)) {
      syncClient.sync("target", "source", NAME);
    }
    assertFilesEqual();
  }

  @Test
  @DisplayName("B10: replaced content is quarantined and hidden from listings")
  void replacedContentIsQuarantinedAndHidden() throws Exception {
    start(path ->
        path.endsWith("target") ? FileSyncTest.driverWithoutTags(path) : new LocalDriver(path));
    for (var trust : List.of(IndexTrust.SOURCE_ONLY, IndexTrust.BOTH)) {
      var source = FileSyncTest.random(1, BYTES);
      var corrupt = source.clone();
      corrupt[BYTES / 2] ^= 1;
      Files.write(path("source"), source);
      Files.write(path("target"), corrupt);
      syncClient.expectedTarget = new ExpectedTarget(fingerprint("target"), "", true, false);
      var result = syncClient.sync("target", "source", NAME, trust);
      assertFilesEqual();
      var quarantined =
          fixture.root("target").resolve(Objects.requireNonNull(result.quarantinePath()));
      assertThat(Files.readAllBytes(quarantined)).isEqualTo(corrupt);
      assertThat(result.fingerprint()).isEqualTo(fingerprint("target"));
    }
    var page =
        fixture.request(
            OriginFileReadContract.LIST_FILES.at("target"),
            new ListFiles("", "", 100, true, "", false, null, List.of()));
    assertThat(page.files()).extracting(ListedFile::path).containsExactly(NAME);
    assertThat(page.next()).isNull();
    var flat =
        fixture.request(
            OriginFileReadContract.LIST_FILES.at("target"),
            new ListFiles("", "", 100, false, "", false, null, List.of()));
    assertThat(flat.files()).extracting(ListedFile::path).containsExactly("films/");
    for (var directory : new String[] {".kintsugi-recipes", ".kintsugi-quarantine"}) {
      try (var names = Files.list(fixture.root("target").resolve(directory))) {
        var name = directory + "/" + names.findFirst().orElseThrow().getFileName();
        FileSyncTest.assertFails(
            FailureCode.NOT_FOUND,
            () ->
                fixture.request(OriginFileReadContract.FIND_FILE.at("target"), new FindFile(name)));
      }
      assertThat(
              fixture
                  .request(
                      OriginFileReadContract.LIST_FILES.at("target"),
                      new ListFiles(directory, "", 9, true, "", false, null, List.of()))
                  .files())
          .isEmpty();
    }
  }

  @Test
  @DisplayName("B10: equal size and time do not overwrite a quarantined file")
  void fingerprintCollisionKeepsBothQuarantinedFiles() throws Exception {
    start(FileSyncTest::driverWithoutTags);
    Files.write(path("source"), FileSyncTest.random(1, BYTES));
    for (int seed : new int[] {2, 3, 2}) {
      Files.write(path("target"), FileSyncTest.random(seed, BYTES));
      Files.setLastModifiedTime(path("target"), FileTime.fromMillis(1_000_000_000_000L));
      syncClient.expectedTarget = new ExpectedTarget(fingerprint("target"), "", true, false);
      syncClient.sync("target", "source", NAME, IndexTrust.SOURCE_ONLY);
      assertFilesEqual();
    }
    try (var quarantined = Files.list(fixture.root("target").resolve(".kintsugi-quarantine"))) {
      assertThat(quarantined.map(FileSyncSafetyTest::bytes))
          .containsExactlyInAnyOrder(FileSyncTest.random(2, BYTES), FileSyncTest.random(3, BYTES));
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
  void quarantineIsSyncedBeforeReplacement() throws Exception {
    var flushed = new ConcurrentLinkedQueue<String>();
    start(path ->
        new ForwardingDriver(new LocalDriver(path)) {
          @Override
          public void flushDirectory(String directory) throws DriverException {
            super.flushDirectory(directory);
            flushed.add(path.getFileName() + "/" + directory);
          }
        });
    for (boolean quarantine : new boolean[] {false, true}) {
      Files.write(path("source"), FileSyncTest.random(quarantine ? 1 : 2, BYTES));
      Files.write(path("target"), FileSyncTest.random(3, BYTES));
      syncClient.expectedTarget = new ExpectedTarget(fingerprint("target"), "", quarantine, false);
      flushed.clear();
      syncClient.sync("target", "source", NAME);
    }
    assertThat(flushed)
        .containsSubsequence("target/", "target/.kintsugi-quarantine", "target/films");
  }

  @Test
  @DisplayName("B10: missing directories are created only below the required one")
  void missingTargetIsCreatedWithParents() throws Exception {
    start();
    Files.write(path("source"), FileSyncTest.random(1, BYTES));
    Files.delete(path("target").getParent());
    syncClient.expectedTarget = new ExpectedTarget(null, "films", false, false);
    FileSyncTest.assertFails(
        FailureCode.NOT_FOUND, () -> syncClient.sync("target", "source", NAME));
    assertThat(path("target").getParent()).doesNotExist();
    syncClient.expectedTarget = new ExpectedTarget(null, "", false, false);
    syncClient.sync("target", "source", NAME);
    assertFilesEqual();
    Files.delete(path("target"));
    Files.delete(path("target").getParent());
    Files.createSymbolicLink(path("target").getParent(), fixture.root("source").resolve("films"));
    FileSyncTest.assertFails(FailureCode.CONFLICT, () -> syncClient.sync("target", "source", NAME));
    assertThat(Files.readAllBytes(path("source"))).isEqualTo(FileSyncTest.random(1, BYTES));
  }

  @Test
  void copyAndRepairKeepAclsAndExtendedAttributesButOnlyRepairKeepsSetuid() throws Exception {
    start();
    try (var source = new LocalDriver(fixture.root("source"));
        var target = new LocalDriver(fixture.root("target"))) {
      Files.writeString(path("source"), "intact");
      var plain = source.readAttributes(NAME);
      var extended = Map.of(UserFileAttributes.POSIX_ACL, ACL, "user.rating", "NQ==");
      var attributes = new UserFileAttributes(04640, plain.uid(), plain.gid(), extended);
      source.writeAttributes(NAME, attributes);
      Files.setAttribute(path("source"), "unix:mode", attributes.mode());

      syncClient.sync("target", "source", NAME);
      assertThat(target.readAttributes(NAME).portable())
          .isEqualTo(new UserFileAttributes(0640, plain.uid(), plain.gid(), extended));

      Files.writeString(path("target"), "broken");
      target.writeAttributes(NAME, attributes);
      Files.setAttribute(path("target"), "unix:mode", attributes.mode());
      syncClient.expectedTarget = new ExpectedTarget(fingerprint("target"), "", true, true);
      syncClient.sync("target", "source", NAME);
      assertFilesEqual();
      assertThat(target.readAttributes(NAME).portable()).isEqualTo(attributes);
    }
  }

  /// Gives the target a second name and two damaged places, and expects it to be repaired.
  private Path rotLinkedTarget() throws Exception {
    var bytes = FileSyncTest.random(1, BYTES);
    Files.write(path("source"), bytes);
    bytes[10] ^= 1;
    bytes[BYTES - 1] ^= 1;
    Files.setLastModifiedTime(Files.write(path("target"), bytes), LONG_AGO);
    var link = Files.createLink(directory.resolve("link"), path("target"));
    syncClient.expectedTarget = new ExpectedTarget(fingerprint("target"), "", true, true);
    return link;
  }

  @Test
  void repairKeepsHardLinksWithTheirAttributesAndTime() throws Exception {
    start();
    var link = rotLinkedTarget();
    Files.setAttribute(link, "user:rating", new byte[] {5});
    Files.setAttribute(link, "unix:mode", 04750);
    syncClient.expectedTarget = new ExpectedTarget(fingerprint("target"), "", true, true);
    try (var driver = new LocalDriver(fixture.root("target"))) {
      var attributes = driver.readAttributes(NAME);

      syncClient.sync("target", "source", NAME, IndexTrust.SOURCE_ONLY);

      assertFilesEqual();
      assertThat(Files.isSameFile(link, path("target"))).isTrue();
      assertThat(driver.readAttributes(NAME)).isEqualTo(attributes);
      assertThat(Files.getLastModifiedTime(link)).isEqualTo(LONG_AGO);
      assertThat(fixture.root("target").resolve(".kintsugi-repairs")).isEmptyDirectory();
    }
  }

  @Test
  void newVersionDoesNotChangeOtherHardLinks() throws Exception {
    start();
    var link = rotLinkedTarget();
    var old = Files.readAllBytes(link);
    syncClient.expectedTarget = new ExpectedTarget(fingerprint("target"), "", false, false);

    syncClient.sync("target", "source", NAME, IndexTrust.SOURCE_ONLY);

    assertFilesEqual();
    assertThat(link).hasBinaryContent(old);
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void crashDuringRepairOfHardLinkDoesNotLookLikeAnEdit(boolean editedLater) throws Exception {
    var deployment =
        fixture.start(root ->
            new ForwardingDriver(new LocalDriver(root)) {
              @Override
              public void overwrite(String name, Entry expected, long position, ByteBuffer bytes) {
                // Ends after the write, with neither the time restored nor any cleanup.
                try (var file = FileChannel.open(root.resolve(name), StandardOpenOption.WRITE)) {
                  file.write(bytes, position);
                } catch (IOException e) {
                  throw new UncheckedIOException(e);
                }
                throw KintsugiException.of(FailureCode.CANCELLED, "crashed");
              }
            });
    createOrigins();
    var link = rotLinkedTarget();
    assertThatThrownBy(() -> syncClient.sync("target", "source", NAME, IndexTrust.SOURCE_ONLY))
        .hasMessageContaining("crashed");
    fixture.stop(deployment);
    assertThat(Files.getLastModifiedTime(link)).isNotEqualTo(LONG_AGO);
    var editTime = FileTime.fromMillis(System.currentTimeMillis() + 600_000);
    if (editedLater) {
      Files.setLastModifiedTime(link, editTime);
    }

    fixture.start();

    assertThat(Files.getLastModifiedTime(link)).isEqualTo(editedLater ? editTime : LONG_AGO);
    assertThat(fixture.root("target").resolve(".kintsugi-repairs")).isEmptyDirectory();
    syncClient.expectedTarget = new ExpectedTarget(fingerprint("target"), "", true, true);
    syncClient.sync("target", "source", NAME, IndexTrust.SOURCE_ONLY);
    assertThat(Files.mismatch(path("source"), link)).isEqualTo(-1);
  }

  @Test
  void plantedChunkIndexDoesNotChangeWhatIsCopied() throws Exception {
    start();
    var right = FileSyncTest.random(1, BYTES);
    var old = FileSyncTest.random(2, BYTES);
    Files.write(path("source"), right);
    Files.write(path("target"), old);
    // Lists only chunks that the target has, so that the donor supplies nothing.
    plantSourceIndex(swapFirstChunks(old));
    syncClient.sourceSha256 = sha256(right);

    syncClient.sync("target", "source", NAME);

    assertFilesEqual();
  }

  @Test
  void donorCannotRepairASetuidFileWithOtherContent() throws Exception {
    start(FileSyncTest::driverWithoutTags);
    var old = FileSyncTest.random(2, BYTES);
    var forged = FileSyncTest.random(3, BYTES);
    Files.setAttribute(Files.write(path("target"), old), "unix:mode", 06755);
    Files.write(path("source"), forged);
    plantSourceIndex(forged);
    // What the donor supplied when it was hashed.
    syncClient.sourceSha256 = sha256(FileSyncTest.random(1, BYTES));
    syncClient.expectedTarget = new ExpectedTarget(fingerprint("target"), "", false, true);

    FileSyncTest.assertFails(
        FailureCode.CORRUPT,
        () -> syncClient.sync("target", "source", NAME, IndexTrust.SOURCE_ONLY));

    assertThat(sha256(Files.readAllBytes(path("target")))).isEqualTo(sha256(old));
  }

  private static String sha256(byte[] bytes) {
    return HexFormat.of().formatHex(Digests.newDigest("SHA-256").digest(bytes));
  }

  private static ChunkIndex index(byte[] bytes) {
    var builder = new ChunkIndexBuilder(ChunkSizes.forFileSize(bytes.length));
    builder.update(ByteBuffer.wrap(bytes));
    return builder.build();
  }

  /// Returns the same chunks with the first two exchanged.
  private static byte[] swapFirstChunks(byte[] bytes) {
    var index = index(bytes);
    int first = index.lengthBytes(0);
    return ByteBuffer.wrap(bytes.clone())
        .put(bytes, first, index.lengthBytes(1))
        .put(bytes, 0, first)
        .array();
  }

  private void plantSourceIndex(byte[] content) throws Exception {
    var fingerprint = UserFilePaths.toFileFingerprint(fingerprint("source"));
    var cache = Files.createDirectories(fixture.root("source").resolve(".kintsugi-recipes"));
    Files.write(
        cache.resolve(Digests.sha256Hex(NAME)),
        new ChunkIndexRecord(NAME, fingerprint, index(content)).encode());
  }

  @Test
  void linkInPlaceOfIndexCacheDoesNotFailCopy() throws Exception {
    start(LocalDriver::new);
    var outside = Files.createDirectory(fixture.root("outside"));
    for (var id : List.of("source", "target")) {
      Files.createSymbolicLink(fixture.root(id).resolve(".kintsugi-recipes"), outside);
    }
    for (var content : List.of(new byte[10], new byte[3 << 20])) {
      Files.write(path("source"), content);

      syncClient.sync("target", "source", NAME);

      assertThat(path("target")).hasBinaryContent(content);
    }
    assertThat(outside).isEmptyDirectory();
  }

  @Test
  void copyIsNeverSetuidOrSetgid() throws Exception {
    start(path ->
        path.endsWith("target") ? FileSyncTest.driverWithoutTags(path) : new LocalDriver(path));
    Files.delete(path("target").getParent());
    Files.setAttribute(path("source").getParent(), "unix:mode", 06777);
    syncClient.expectedTarget = new ExpectedTarget(null, "", false, false);
    for (var content : List.of("new", "updated")) {
      Files.setAttribute(Files.writeString(path("source"), content), "unix:mode", 06777);

      syncClient.sync("target", "source", NAME);

      assertThat(Files.getAttribute(path("target"), "unix:mode")).isEqualTo(0100777);
      Files.setAttribute(path("target"), "unix:mode", 06777);
      syncClient.expectedTarget = new ExpectedTarget(fingerprint("target"), "", false, false);
    }
  }

  @Test
  void retargetedLinkDoesNotLeadOutOfTheSourceDirectory() throws Exception {
    start(FileSyncTest::driverWithoutTags);
    var inside = Files.writeString(path("source").resolveSibling("inside"), "public");
    var outside = Files.writeString(fixture.root("source").resolve("outside"), "secret");
    Files.setLastModifiedTime(outside, Files.getLastModifiedTime(inside));
    Files.createSymbolicLink(path("source"), Path.of("inside"));
    var fingerprint = fingerprint("source");
    var hash = new HashFile(NAME, "films", fingerprint, FileRateLimit.NONE, 60_000);
    var hashFile = OriginFileReadContract.HASH_FILE.at("source");
    assertThat(fixture.readFile("source", NAME, "films", fingerprint, 0, 6))
        .asString(UTF_8)
        .isEqualTo("public");

    Files.delete(path("source"));
    Files.createSymbolicLink(path("source"), Path.of("../outside"));

    assertThatThrownBy(() -> fixture.readFile("source", NAME, "films", fingerprint, 0, 6))
        .matches(thrown -> KintsugiException.from(thrown).is(FailureCode.NOT_FOUND));
    assertThatThrownBy(() -> fixture.request(hashFile, hash))
        .matches(thrown -> KintsugiException.from(thrown).is(FailureCode.NOT_FOUND));
  }

  @Test
  void deltaDoesNotReuseAFileOutsideTheSourceDirectory() throws Exception {
    start();
    var secret = FileSyncTest.random(1, BYTES);
    Files.write(fixture.root("target").resolve("outside"), secret);
    Files.createSymbolicLink(path("target"), Path.of("../outside"));
    Files.write(path("source"), swapFirstChunks(secret));
    syncClient.expectedTarget = new ExpectedTarget(fingerprint("target"), "films", false, false);

    FileSyncTest.assertFails(
        FailureCode.NOT_FOUND, () -> syncClient.sync("target", "source", NAME));
  }

  @Test
  void updateGrantsOnlyWhatBothFilesGrantedAndIgnoresDefaultAcl() throws Exception {
    start();
    Files.setAttribute(Files.writeString(path("source"), "newer"), "unix:mode", 0660);
    Files.setAttribute(Files.writeString(path("target"), "old"), "unix:mode", 0644);
    try (var target = new LocalDriver(fixture.root("target"))) {
      var old = target.readAttributes(NAME);
      target.writeAttributes(
          "films",
          new UserFileAttributes(
              0755, old.uid(), old.gid(), Map.of("system.posix_acl_default", ACL)));

      syncClient.sync("target", "source", NAME);

      assertThat(target.readAttributes(NAME).portable())
          .isEqualTo(new UserFileAttributes(0640, old.uid(), old.gid(), Map.of()));
    }
  }

  @Test
  void modeIsNarrowedWithoutTheOwnerGroupOrAcl() {
    assertThat(UserFileAttributes.ofMode(06664).safeMode(false, false)).isEqualTo(0644);
    assertThat(UserFileAttributes.ofMode(0604).safeMode(true, false)).isEqualTo(0600);
    var withAcl = new UserFileAttributes(0640, 1, 1, Map.of(UserFileAttributes.POSIX_ACL, ACL));
    assertThat(withAcl.safeMode(true, true)).isEqualTo(0600);
  }

  @Test
  void syncOfAPreviousLeaseHolderDoesNotRecreateADeletedFile() throws Exception {
    start();
    Files.write(path("source"), FileSyncTest.random(1, 100));
    syncClient.expectedTarget = new ExpectedTarget(null, "", false, false);
    fixture.treeWriterEpoch = 2;

    FileSyncTest.assertFails(FailureCode.CONFLICT, () -> syncClient.sync("target", "source", NAME));

    assertThat(path("target")).doesNotExist();
  }
}
