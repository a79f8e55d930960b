package io.kintsugi.storage.origin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.OriginContract.ShardRecord;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.contract.origin.OriginGcContract;
import io.kintsugi.contract.origin.OriginGcContract.CopyRecords;
import io.kintsugi.contract.origin.OriginGcContract.RecordCopied;
import io.kintsugi.contract.origin.OriginGcContract.RecordCopy;
import io.kintsugi.contract.origin.OriginGcContract.SetSafeMode;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.core.format.StoragePaths.ShardName;
import io.kintsugi.core.format.WriteId;
import io.vertx.core.Vertx;
import io.vertx.junit5.VertxExtension;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests that compaction copies only fully verified records (T13).
@ExtendWith(VertxExtension.class)
class OriginPackCopyTest {
  private static final String ID = "disk-1";
  private static final int COUNT = 20;
  private static final int VICTIM = 7;
  private static final List<ShardFiles> SHARDS = new ArrayList<>();

  static {
    for (int i = 0; i < COUNT; i++) {
      SHARDS.add(ShardFiles.of(ShardFiles.writeId(i), new ErasureGeometry(1, 1), 1 + 317L * i));
    }
  }

  @TempDir Path directory;
  private OriginFixture fixture;
  private FaultyDriver driver;
  private final List<PackLocation> locations = new ArrayList<>();

  @BeforeEach
  void setUp(Vertx vertx) throws Exception {
    fixture = new OriginFixture(vertx, directory);
    var first = fixture.origin(ID).start();
    var records = SHARDS.stream().map(shards -> shards.record(0)).toArray(ShardRecord[]::new);
    for (var written : fixture.writeRecords(ID, records)) {
      locations.add(Objects.requireNonNull(written.packLocation()));
    }
    assertThat(fixture.listPacks(ID)).singleElement().matches(pack -> pack.open());
    fixture.stop(first);
    fixture.catalogEmpty = false;
    driver = new FaultyDriver(fixture.root(ID));
    fixture.start(_ -> driver);
  }

  private static ShardName copyName(int i) {
    return new ShardName(SHARDS.get(i).writeId(), 0, new WriteId(0x99, i + 1));
  }

  private CopyRecords copyRequest(String pack) {
    var copies = new ArrayList<RecordCopy>();
    for (int i = 0; i < COUNT; i++) {
      var location = locations.get(i);
      copies.add(
          new RecordCopy(
              copyName(i).path(),
              location.offset(),
              location.sizeBytes(),
              SHARDS.get(i).footerSha256(0)));
    }
    return new CopyRecords(fixture.incarnation(ID), pack, copies, IoClass.CLEANUP);
  }

  private String sourcePack() {
    return locations.getFirst().pack();
  }

  private List<RecordCopied> copy() throws Exception {
    var copied = fixture.request(OriginGcContract.COPY_RECORDS.at(ID), copyRequest(sourcePack()));
    assertThat(copied.markerVerified()).isTrue();
    return copied.records();
  }

  private void overwrite(int offset, byte... bytes) throws Exception {
    overwrite(fixture.root(ID).resolve(sourcePack()), offset, bytes);
  }

  private static void overwrite(Path file, int offset, byte... bytes) throws IOException {
    var all = Files.readAllBytes(file);
    System.arraycopy(bytes, 0, all, offset, bytes.length);
    Files.write(file, all);
  }

  private static byte[] bytes(Path file, PackLocation location) throws Exception {
    var all = Files.readAllBytes(file);
    return java.util.Arrays.copyOfRange(
        all, (int) location.offset(), (int) (location.offset() + location.sizeBytes()));
  }

  @Test
  void intactRecordsAreCopiedAndOriginalsKept() throws Exception {
    var before = Files.readAllBytes(fixture.root(ID).resolve(sourcePack()));
    var copied = copy();
    for (int i = 0; i < COUNT; i++) {
      var to = Objects.requireNonNull(copied.get(i).packLocation());
      assertThat(to.pack()).isNotEqualTo(sourcePack());
      assertThat(bytes(fixture.root(ID).resolve(to.pack()), to)).isEqualTo(SHARDS.get(i).packed(0));
      assertThat(fixture.verify(ID, SHARDS.get(i), 0, to, VerifyDepth.DEEP).status())
          .isEqualTo(ShardStatus.HEALTHY);
    }
    assertThat(Files.readAllBytes(fixture.root(ID).resolve(sourcePack()))).isEqualTo(before);
  }

  @Test
  void lostMarkerIsReported() throws Exception {
    driver.afterPackFlush =
        () -> {
          try {
            Files.delete(fixture.root(ID).resolve(OriginMarker.FILE_NAME));
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        };
    var copied = fixture.request(OriginGcContract.COPY_RECORDS.at(ID), copyRequest(sourcePack()));
    assertThat(copied.markerVerified()).isFalse();
  }

  @Test
  void recordWithFlippedBitIsNotCopied() throws Exception {
    var location = locations.get(VICTIM);
    var intact = SHARDS.get(VICTIM).packed(0);
    int end = intact.length - 1;
    for (int offset : new int[] {0, 40, 127, 130, intact.length / 2, end - 200, end}) {
      overwrite((int) location.offset() + offset, (byte) (intact[offset] ^ 4));
      var copied = copy();
      assertThat(copied.get(VICTIM).packLocation()).as("offset " + offset).isNull();
      assertThat(copied.get(VICTIM).status()).isEqualTo(ShardStatus.CORRUPT);
      assertThat(copied).filteredOn(record -> record.packLocation() != null).hasSize(COUNT - 1);
      overwrite((int) location.offset() + offset, intact[offset]);
    }
    assertThat(copy().get(VICTIM).packLocation()).isNotNull();
  }

  @Test
  @DisplayName("T17: a copy that fails read-back does not replace the original")
  void copyThatFailsReadBackIsRejected() throws Exception {
    driver.afterPackFlush =
        () -> {
          try (var packs = Files.list(fixture.root(ID).resolve(sourcePack()).getParent())) {
            var written = packs.filter(pack -> !pack.endsWith(Path.of(sourcePack()).getFileName()));
            overwrite(
                written.findFirst().orElseThrow(), (int) locations.get(VICTIM).offset(), (byte) 1);
          } catch (IOException e) {
            throw new UncheckedIOException(e);
          }
        };
    var copied = copy();
    assertThat(copied.get(VICTIM).packLocation()).isNull();
    assertThat(copied.get(VICTIM).detail()).contains("read-back failed");
    assertThat(copied).filteredOn(record -> record.packLocation() != null).hasSize(COUNT - 1);
  }

  @Test
  void staleTruncatedAndMissingRecordsAreNotCopied() throws Exception {
    var other = ShardFiles.of(ShardFiles.writeId(99), new ErasureGeometry(1, 1), 1 + 317L * VICTIM);
    overwrite((int) locations.get(VICTIM).offset(), other.packed(0));
    assertThat(copy().get(VICTIM).status()).isEqualTo(ShardStatus.STALE);
    var file = fixture.root(ID).resolve(sourcePack());
    var last = locations.getLast();
    var all = Files.readAllBytes(file);
    Files.write(file, java.util.Arrays.copyOf(all, (int) last.offset() + 50));
    assertThat(copy().getLast().packLocation()).isNull();
    assertThat(copy().getLast().status()).isEqualTo(ShardStatus.CORRUPT);
    Files.delete(file);
    assertThat(copy()).extracting(RecordCopied::status).containsOnly(ShardStatus.MISSING);
  }

  @Test
  void fullOriginCompactsIntoReserveButLeavesSpaceForJournal() throws Exception {
    driver.freeBytes = 32 << 20;
    assertThat(fixture.check(ID).writable()).isFalse();
    assertThat(copy()).allMatch(record -> record.packLocation() != null);

    driver.freeBytes = 4 << 20;
    fixture.check(ID);
    assertThat(KintsugiException.from(catchThrowable(this::copy)).code())
        .isEqualTo(FailureCode.STORAGE_ERROR);
  }

  @Test
  void activePackIsNotCopied() throws Exception {
    var open = Objects.requireNonNull(copy().getFirst().packLocation()).pack();
    var failure =
        catchThrowable(
            () -> fixture.request(OriginGcContract.COPY_RECORDS.at(ID), copyRequest(open)));
    assertThat(KintsugiException.from(failure).is(FailureCode.INVALID_REQUEST)).isTrue();
  }

  @Test
  void safeModeBlocksCopying() throws Exception {
    fixture.request(OriginGcContract.SET_SAFE_MODE.at(ID), new SetSafeMode("rot"));
    var failure = catchThrowable(this::copy);
    assertThat(KintsugiException.from(failure).text()).contains("safe mode");
    assertThat(fixture.listPacks(ID)).hasSize(1);
  }
}
