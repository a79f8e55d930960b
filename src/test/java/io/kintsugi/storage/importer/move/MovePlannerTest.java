package io.kintsugi.storage.importer.move;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.importer.ImportContract.MovePlan;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.storage.importer.move.SharedDisks.Disk;
import io.kintsugi.storage.importer.move.SharedDisks.Drive;
import io.kintsugi.storage.importer.move.SharedDisks.SourceStorage;
import io.kintsugi.storage.importer.source.SourceVersion;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class MovePlannerTest {
  private static final long GB = 1_000_000_000;

  /// Four disks of 100 GB that are 85 % full.
  private static final List<Disk> DISKS =
      IntStream.range(0, 4).mapToObj(i -> new Disk("d" + i, 100 * GB, 15 * GB, 0, 1)).toList();

  private static SharedDisks beside(long totalBytes, long freeBytes, double expansion) {
    return SharedDisks.find(
        DISKS,
        4,
        Set.of(),
        new SourceStorage(Collections.nCopies(4, new Drive(totalBytes, freeBytes)), expansion));
  }

  /// Plans 100 old and 70 current versions of a gigabyte, for the layout 2+2.
  private static MovePlan plan(SharedDisks shared, boolean locked) {
    var planner = new MovePlanner(new ErasureLayout(2, 2), shared, 60 * GB, 0);
    for (int i = 0; i < 170; i++) {
      planner.add(
          "archive",
          new SourceVersion("k" + i, "v", GB, "etag", Instant.EPOCH, false),
          i >= 100,
          false,
          locked);
    }
    return planner.plan();
  }

  @Test
  void bucketOfManyTimesTheFreeSpaceFitsIfTheSourceFreesAsMuchAsItTakes() {
    var plan = plan(beside(100 * GB, 15 * GB, 2), false);

    assertThat(plan.roomBytes()).isEqualTo(40 * GB);
    assertThat(plan.reserveBytes()).isEqualTo(20 * GB);
    assertThat(plan.peakBytes()).isBetween(2 * GB, 3 * GB);
    assertThat(plan.missingBytes()).isZero();
    assertThat(plan.buckets().getFirst().unavailableSeconds()).isEqualTo(900);
    assertThat(plan.seconds()).isBetween(2_400L, 2_600L);
  }

  @Test
  void noPlanFitsIfTheSourceHasLessParityOrLocksOrOtherDisks() {
    assertThat(plan(beside(100 * GB, 15 * GB, 1), false).missingBytes())
        .isBetween(130 * GB, 132 * GB);
    assertThat(plan(beside(100 * GB, 15 * GB, 2), true).missingBytes())
        .isBetween(300 * GB, 301 * GB);
    assertThat(plan(beside(100 * GB, 60 * GB, 2), false).missingBytes())
        .isBetween(280 * GB, 281 * GB);
  }

  @Test
  void versionsThatWereCopiedAheadMakeRoomForThoseListedBeforeThem() {
    var planner =
        new MovePlanner(new ErasureLayout(2, 2), beside(100 * GB, 15 * GB, 2), 60 * GB, 0);
    var large = new SourceVersion("k", "v", 25 * GB, "etag", Instant.EPOCH, true);
    planner.add("archive", large, true, false, false);
    assertThat(planner.plan().missingBytes()).isPositive();

    planner.add("archive", large, true, true, false);

    assertThat(planner.plan().missingBytes()).isZero();
  }

  @Test
  void disksAreSharedIfTheyLookAlikeOrTheSourceDoesNotTell() {
    assertThat(beside(100 * GB, 14 * GB, 2).disks()).hasSize(4);
    assertThat(beside(70 * GB, 15 * GB, 2).disks()).hasSize(4);
    assertThat(beside(70 * GB, 14 * GB, 2).disks()).isEmpty();
    assertThat(SharedDisks.find(DISKS, 4, Set.of(), null).disks()).hasSize(4);
  }

  @Test
  void reserveOfALargeDiskIsLittleMoreThanWhatMinioNeverUses() {
    assertThat(new Disk("d", 10_000 * GB, 0, 0, 1).reserveBytes()).isBetween(120 * GB, 122 * GB);
  }
}
