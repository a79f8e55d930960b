package io.kintsugi.storage.origin;

import static io.kintsugi.contract.origin.OriginJournalContract.APPEND_JOURNAL;
import static io.kintsugi.contract.origin.OriginJournalContract.LIST_JOURNAL;
import static io.kintsugi.contract.origin.OriginJournalContract.READ_JOURNAL;
import static io.kintsugi.contract.origin.OriginJournalContract.REMOVE_JOURNAL;
import static io.kintsugi.contract.origin.OriginJournalContract.WRITE_MEMBERSHIP;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginGcContract;
import io.kintsugi.contract.origin.OriginJournalContract.AppendJournal;
import io.kintsugi.contract.origin.OriginJournalContract.JournalAppended;
import io.kintsugi.contract.origin.OriginJournalContract.JournalFile;
import io.kintsugi.contract.origin.OriginJournalContract.ListJournal;
import io.kintsugi.contract.origin.OriginJournalContract.ReadJournal;
import io.kintsugi.contract.origin.OriginJournalContract.RemoveJournal;
import io.kintsugi.contract.origin.OriginJournalContract.WriteMembership;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.JournalRecord;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.local.LocalDriver;
import io.vertx.core.Vertx;
import io.vertx.junit5.VertxExtension;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicBoolean;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/// Tests journal files on a real directory (G1).
@ExtendWith(VertxExtension.class)
class OriginJournalTest {
  private static final String DISK = "disk-1";
  private static final String FIRST = new JournalFileName(1, 1, false).fileName();
  private static final String SECOND = new JournalFileName(1, 2, false).fileName();

  @TempDir Path directory;
  private OriginFixture fixture;
  private FaultyDriver driver;
  private String deployment;

  @BeforeEach
  void setUp(Vertx vertx) throws Exception {
    fixture = new OriginFixture(vertx, directory);
    driver = new FaultyDriver(fixture.root(DISK));
    deployment = fixture.origin(DISK).start(_ -> driver);
  }

  private long append(String name, long offset, String text) throws Exception {
    return append(name, fixture.incarnation(DISK), offset, text);
  }

  private long append(String name, String incarnation, long offset, String text) throws Exception {
    var bytes = InlineBytes.of(text.getBytes(UTF_8));
    var request = new AppendJournal(name, incarnation, offset, bytes, false);
    return fixture.request(APPEND_JOURNAL.at(DISK), request).sizeBytes();
  }

  /// Returns the content without the preallocated zeros.
  private String readText(String name) throws Exception {
    var bytes =
        Files.readString(fixture.root(DISK).resolve(JournalFileName.DIRECTORY).resolve(name));
    return bytes.replaceAll("\\x00+$", "");
  }

  private static void assertFails(FailureCode code, ThrowingCallable task) {
    assertThatThrownBy(task)
        .isInstanceOfSatisfying(
            KintsugiException.class, failure -> assertThat(failure.code()).isEqualTo(code));
  }

  /// Leaves the origin stopped, as 1.0.0-rc.2 would.
  private Path writeMarkerOfFormat3() throws Exception {
    fixture.stop(deployment);
    var incarnation = fixture.incarnation(DISK);
    var marker =
        new OriginMarker(
            OriginFixture.CLUSTER, DISK, incarnation, OriginFixture.CREATED, false, null, 3);
    return Files.write(
        fixture.root(DISK).resolve(OriginMarker.FILE_NAME), marker.encode(ShardFiles.KEY));
  }

  @Test
  void markerOfThePreviousReleaseIsUpgradedBeforeTheFirstRecord() throws Exception {
    var marker = writeMarkerOfFormat3();
    fixture.catalogFenceReason = "checking";
    fixture.start();
    assertFails(FailureCode.UNAVAILABLE, () -> append(FIRST, 0, "one"));
    assertThat(marker).content().startsWith("{\"format\":3,");

    fixture.catalogFenceReason = null;
    assertThat(append(FIRST, 0, "one")).isEqualTo(3);
    assertThat(marker).content().startsWith("{\"format\":5,");
  }

  @Test
  void markerOfThePreviousReleaseIsUpgradedOnAFullDisk() throws Exception {
    var marker = writeMarkerOfFormat3();
    Files.createDirectories(fixture.root(DISK).resolve(JournalFileName.DIRECTORY));
    var ballast = Files.writeString(fixture.root(DISK).resolve(JournalFileName.BALLAST_PATH), "x");
    fixture.start(root ->
        new ForwardingDriver(new LocalDriver(root)) {
          @Override
          public ReplaceHandle createReplacing(String name, long sizeBytes) throws DriverException {
            if (Files.exists(ballast)) {
              throw new DriverException(new DriverError.NoSpace(name));
            }
            return super.createReplacing(name, sizeBytes);
          }
        });
    assertThat(marker).content().startsWith("{\"format\":5,");
  }

  @Test
  void readOnlyOriginOfThePreviousReleaseIsUpgradedOnceItIsWritable() throws Exception {
    append(FIRST, 0, "one");
    var marker = writeMarkerOfFormat3();
    var readOnly = new AtomicBoolean(true);
    fixture.start(root ->
        new ForwardingDriver(new LocalDriver(root)) {
          @Override
          public ReplaceHandle createReplacing(String name, long sizeBytes) throws DriverException {
            if (readOnly.get()) {
              throw new DriverException(new DriverError.ReadOnly(name));
            }
            return super.createReplacing(name, sizeBytes);
          }
        });
    assertThat(fixture.request(LIST_JOURNAL.at(DISK), new ListJournal()).files()).hasSize(1);
    assertFails(FailureCode.UNAVAILABLE, () -> append(SECOND, 0, "two"));

    readOnly.set(false);
    assertThat(append(SECOND, 0, "two")).isEqualTo(3);
    assertThat(marker).content().startsWith("{\"format\":5,");
  }

  @Test
  void appendsOnlyAtEndOfFile() throws Exception {
    assertThat(append(FIRST, 0, "one ")).isEqualTo(4);
    assertThat(append(FIRST, 4, "two")).isEqualTo(7);
    assertThat(readText(FIRST)).isEqualTo("one two");
    assertFails(FailureCode.CONFLICT, () -> append(FIRST, 3, "x"));
    // A file accepts no appends after a failure.
    assertFails(FailureCode.CONFLICT, () -> append(FIRST, 7, "x"));
    assertThat(readText(FIRST)).isEqualTo("one two");
    var files = fixture.request(LIST_JOURNAL.at(DISK), new ListJournal());
    assertThat(files.files()).extracting(JournalFile::name).containsExactly(FIRST);
    assertThat(files.files().getFirst().sizeBytes()).isGreaterThanOrEqualTo(7);
    assertThat(files.clusterId()).isEqualTo(OriginFixture.CLUSTER);
    assertThat(files.markerOriginId()).isEqualTo(DISK);
    var read =
        fixture.request(READ_JOURNAL.at(DISK), new ReadJournal(FIRST, 4, 3, IoClass.SCAN)).bytes();
    assertThat(UTF_8.decode(read.view()).toString()).isEqualTo("two");
  }

  @Test
  @DisplayName("G1: an acknowledged record and its file name survive a power loss")
  void appendIsAcknowledgedAfterFileAndDirectorySync() throws Exception {
    int directories = driver.directoryFlushes.get();
    append(FIRST, 0, "one");
    assertThat(driver.flushes).hasValue(1);
    assertThat(driver.directoryFlushes.get() - directories).isEqualTo(2);
    append(FIRST, 3, "two");
    assertThat(driver.flushes).hasValue(2);
    driver.onDirectoryFlush = new DriverError.Io(JournalFileName.DIRECTORY, "lost");
    assertFails(FailureCode.UNAVAILABLE, () -> append(SECOND, 0, "three"));
  }

  private byte[] membership(long seq) throws Exception {
    var key = ShardFiles.KEY;
    return new JournalRecord(JournalRecord.Kind.MEMBERSHIP, 0, seq, seq, 1, "{}\n").encode(key);
  }

  private void writeMembership(long seq) throws Exception {
    var request = new WriteMembership(fixture.incarnation(DISK), InlineBytes.of(membership(seq)));
    fixture.request(WRITE_MEMBERSHIP.at(DISK), request);
  }

  @ParameterizedTest
  @CsvSource({"0, 0", "0, 1", "1, 0", "1, 1"})
  void validMembershipSurvivesTwoInterruptedWrites(int first, int second) throws Exception {
    writeMembership(1);
    for (int intactFiles : List.of(first, second)) {
      driver.smallFilesUntilTorn.set(intactFiles);
      var _ = catchThrowable(() -> writeMembership(2));
      var stored = fixture.request(LIST_JOURNAL.at(DISK), new ListJournal()).membership();
      assertThat(requireNonNull(stored).toByteArray()).isIn(membership(1), membership(2));
    }
    driver.smallFilesUntilTorn.set(-1);
    writeMembership(3);
    var file = fixture.root(DISK).resolve("journal/membership");
    assertThat(file).hasBinaryContent(membership(3));
    assertThat(file.resolveSibling("membership.spare")).doesNotExist();
  }

  /// Deletions must still be journaled on a full disk.
  @Test
  void spaceIsPreallocated() throws Exception {
    var file = fixture.root(DISK).resolve(JournalFileName.DIRECTORY).resolve(FIRST);
    long end = append(FIRST, 0, "one");
    long allocated = Files.size(file);
    assertThat(allocated).isEqualTo(end + 256 * 1024);
    for (int i = 0; i < 1000; i++) {
      end = append(FIRST, end, "x".repeat(100));
    }
    assertThat(Files.size(file)).as("preallocated size").isEqualTo(allocated);
    for (int i = 0; i < 1000; i++) {
      end = append(FIRST, end, "x".repeat(100));
    }
    assertThat(Files.size(file) - end).isBetween(128L * 1024, 256L * 1024);
    assertThat(readText(FIRST)).hasSize((int) end);
    driver.appends = false;
    append(SECOND, 0, "where files only grow in turn");
    assertThat(Files.size(file.resolveSibling(SECOND))).isEqualTo(29);
  }

  /// Simulates an object store, where a flush completes the file.
  @Test
  void backendWithoutAppendUsesOneFilePerRecordAndFlushesSnapshotAtEnd() throws Exception {
    driver.appends = false;
    var record = appendRecord(FIRST, 0, "one", false);
    assertThat(record.closed()).isTrue();
    assertThat(readText(FIRST)).isEqualTo("one");
    assertFails(FailureCode.CONFLICT, () -> append(FIRST, 3, "two"));
    append(SECOND, 0, "two");

    var snapshot = new JournalFileName(1, 3, true).fileName();
    int flushes = driver.fileFlushes.get();
    assertThat(appendRecord(snapshot, 0, "piece ", false).closed()).isNull();
    assertThat(appendRecord(snapshot, 6, "piece ", false).closed()).isNull();
    assertThat(driver.fileFlushes.get()).isEqualTo(flushes);
    assertThat(appendRecord(snapshot, 12, "end", true).sizeBytes()).isEqualTo(15);
    assertThat(driver.fileFlushes.get()).isEqualTo(flushes + 1);
    assertThat(readText(snapshot)).isEqualTo("piece piece end");
    assertThat(fixture.request(LIST_JOURNAL.at(DISK), new ListJournal()).files())
        .extracting(file -> file.name() + " " + file.sizeBytes())
        .contains(FIRST + " 3", snapshot + " 15");
  }

  private JournalAppended appendRecord(String name, long offset, String text, boolean last)
      throws Exception {
    var bytes = InlineBytes.of(text.getBytes(UTF_8));
    var request = new AppendJournal(name, fixture.incarnation(DISK), offset, bytes, last);
    return fixture.request(APPEND_JOURNAL.at(DISK), request);
  }

  @Test
  void fileFromEarlierProcessIsNeverModified() throws Exception {
    append(FIRST, 0, "before");
    fixture.stop(deployment);
    fixture.start(_ -> driver);
    assertFails(FailureCode.CONFLICT, () -> append(FIRST, 6, "after"));
    assertThatThrownBy(() -> append(FIRST, 0, "after")).isInstanceOf(KintsugiException.class);
    assertThat(readText(FIRST)).isEqualTo("before");
  }

  @Test
  void ballastLeftIncompleteByCrashIsRewritten() throws Exception {
    var ballast =
        Files.createDirectories(fixture.root(DISK).resolve(JournalFileName.DIRECTORY))
            .resolve("ballast");
    Files.writeString(ballast, "torn");
    fixture.request(
        OriginGcContract.ENSURE_BALLAST.at(DISK),
        new OriginGcContract.EnsureBallast(fixture.incarnation(DISK)));
    assertThat(ballast).hasSize(4 << 20);
  }

  @Test
  void failedWriteClosesFile() throws Exception {
    append(FIRST, 0, "one");
    driver.onWrite = new DriverError.NoSpace(FIRST);
    assertFails(FailureCode.STORAGE_ERROR, () -> append(FIRST, 3, "two"));
    driver.onWrite = null;
    assertFails(FailureCode.CONFLICT, () -> append(FIRST, 3, "two"));
    // An origin that is full for shards still accepts journal records.
    assertThat(append(SECOND, 0, "two")).isEqualTo(3);
  }

  @Test
  void wrongIncarnationAndInvalidNameAreRejected() throws Exception {
    assertFails(FailureCode.UNAVAILABLE, () -> append(FIRST, "0".repeat(16), 0, "x"));
    assertFails(FailureCode.INVALID_REQUEST, () -> append("../escape", 0, "x"));
    assertThat(fixture.root(DISK).resolve(JournalFileName.DIRECTORY).resolve(FIRST)).doesNotExist();
  }

  @Test
  void removalSkipsOpenFiles() throws Exception {
    append(FIRST, 0, "old");
    fixture.stop(deployment);
    fixture.start(_ -> driver);
    append(SECOND, 0, "new");
    fixture.request(
        REMOVE_JOURNAL.at(DISK),
        new RemoveJournal(fixture.incarnation(DISK), List.of(FIRST, SECOND), "test"));
    assertThat(fixture.root(DISK).resolve(JournalFileName.DIRECTORY).resolve(FIRST)).doesNotExist();
    assertThat(readText(SECOND)).isEqualTo("new");
  }

  /// Happens when the writer times out and starts a new file.
  @Test
  void supersededFileIsClosed() throws Exception {
    append(FIRST, 0, "left");
    append(SECOND, 0, "new");
    fixture.request(
        REMOVE_JOURNAL.at(DISK),
        new RemoveJournal(fixture.incarnation(DISK), List.of(FIRST, SECOND), "test"));
    assertThat(fixture.root(DISK).resolve(JournalFileName.DIRECTORY).resolve(FIRST)).doesNotExist();
    assertThat(readText(SECOND)).isEqualTo("new");
  }

  /// An open file accepts writes even after its disk is unmounted.
  @Test
  void appendFailsAfterDiskIsReplaced() throws Exception {
    append(FIRST, 0, "one");
    var incarnation = fixture.incarnation(DISK);
    Files.move(fixture.root(DISK), directory.resolve("elsewhere"));
    Files.createDirectories(fixture.root(DISK).resolve(JournalFileName.DIRECTORY));
    assertFails(FailureCode.UNAVAILABLE, () -> append(FIRST, incarnation, 3, "two"));
  }

  /// The copy has the same marker and the same preallocated file size.
  @Test
  void openFileIsAbandonedAfterDiskIsCloned() throws Exception {
    append(FIRST, 0, "one");
    var root = fixture.root(DISK);
    var old = Files.move(root, directory.resolve("elsewhere"));
    for (var name :
        new String[] {"", OriginMarker.FILE_NAME, "objects", "journal", "journal/" + FIRST}) {
      Files.copy(old.resolve(name), root.resolve(name));
    }
    assertThat(fixture.check(DISK).marker()).isEqualTo(MarkerState.OURS);
    assertFails(FailureCode.CONFLICT, () -> append(FIRST, 3, "two"));
    append(SECOND, 0, "two");
    assertThat(readText(SECOND)).isEqualTo("two");
  }

  @Test
  void appendFailsAfterFileIsDeleted() throws Exception {
    append(FIRST, 0, "one");
    Files.delete(fixture.root(DISK).resolve(JournalFileName.DIRECTORY).resolve(FIRST));
    assertThatThrownBy(() -> append(FIRST, 3, "two")).isInstanceOf(KintsugiException.class);
    assertThat(append(SECOND, 0, "two")).isEqualTo(3);
  }

  @Test
  void journalIsReadableWithoutCatalogRow() throws Exception {
    append(FIRST, 0, "mine");
    fixture.stop(deployment);
    fixture.rows.clear();
    fixture.start(_ -> driver);
    var files = fixture.request(LIST_JOURNAL.at(DISK), new ListJournal());
    assertThat(files.files()).extracting(JournalFile::name).containsExactly(FIRST);
    assertThat(files.clusterId()).isEqualTo(OriginFixture.CLUSTER);
    var read =
        fixture
            .request(READ_JOURNAL.at(DISK), new ReadJournal(FIRST, 0, 4, IoClass.CLIENT))
            .bytes();
    assertThat(UTF_8.decode(read.view()).toString()).isEqualTo("mine");
  }

  private void loseCatalog() throws Exception {
    append(FIRST, 0, "mine");
    fixture.stop(deployment);
    fixture.rows.clear();
    fixture.catalogFenceReason = "lost";
  }

  @Test
  void recoveryWaitsForRemoteOriginThatIsSlowerThanTheProbeTimeout() throws Exception {
    loseCatalog();
    var slow = new CountDownLatch(1);
    driver.hangOnSmall = slow;
    fixture.vertx.executeBlocking(
        () -> {
          driver.awaitHanging();
          return fixture.vertx.setTimer(200, _ -> slow.countDown());
        },
        false);

    fixture.withoutOrigins().origin(DISK, "remoteOverride", true).with("checkTimeoutMillis", 20);
    fixture.start(_ -> driver);

    assertThat(fixture.request(LIST_JOURNAL.at(DISK), new ListJournal()).files()).hasSize(1);
  }

  @Test
  void failedProbeDoesNotHideTheJournalFromARecovery() throws Exception {
    loseCatalog();
    fixture.start(_ -> driver);
    driver.onRead = new DriverError.Disconnected("", "connection reset");
    fixture.check(DISK);
    driver.onRead = null;

    assertThat(fixture.request(LIST_JOURNAL.at(DISK), new ListJournal()).files()).hasSize(1);
  }

  @Test
  void originThatWasNeverReachedSaysWhy() throws Exception {
    loseCatalog();
    driver.onRead = new DriverError.Disconnected("", "connection refused");
    fixture.withoutOrigins().origin(DISK, "remoteOverride", true).start(_ -> driver);

    assertThatThrownBy(() -> fixture.request(LIST_JOURNAL.at(DISK), new ListJournal()))
        .hasMessageContaining("connection refused");
  }

  @Test
  void rootThatIsNewerThanTheLastProbeIsNotCalledReplaced() throws Exception {
    fixture.stop(deployment);
    fixture.rows.clear();
    fixture.catalogFenceReason = "unfounded";
    fixture.origin("new").start();
    Files.createDirectory(fixture.root("new"));

    assertThatThrownBy(() -> fixture.request(LIST_JOURNAL.at("new"), new ListJournal()))
        .hasMessageContaining("has not been probed");

    assertThat(fixture.state("new").consecutiveFailures()).isZero();
    assertThat(fixture.changes).noneMatch(state -> state.toString().contains("replaced"));
    fixture.check("new");
    assertThat(fixture.request(LIST_JOURNAL.at("new"), new ListJournal()).files()).isEmpty();
  }
}
