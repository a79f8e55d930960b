package io.kintsugi.storage.origin;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.CellRange;
import io.kintsugi.contract.origin.OriginContract.PrefetchShard;
import io.kintsugi.contract.origin.OriginContract.ReadCachedStripe;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.stream.BorrowedBuffer;
import io.kintsugi.storage.driver.StorageDriver.CachedFile;
import io.kintsugi.storage.driver.local.LocalDriver;
import io.kintsugi.testing.BlockForgery;
import io.vertx.core.Vertx;
import io.vertx.junit5.VertxExtension;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.awaitility.Awaitility;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests reading a stripe from the page cache.
@ExtendWith(VertxExtension.class)
class CachedStripeTest {
  private static final int CELL = StripeLayout.PAYLOAD_BYTES;
  private static final int PAYLOAD_OFFSET =
      ShardFiles.blockOffset(1) + StripeLayout.BLOCK_HEADER_BYTES;

  private final ShardFiles shards = ShardFiles.of(ShardFiles.writeId(1));
  private final CompletableFuture<Boolean> released = new CompletableFuture<>();
  private final AtomicInteger hungOpens = new AtomicInteger();
  private final List<Long> advisedBytes = new CopyOnWriteArrayList<>();
  private volatile boolean hanging;
  private volatile boolean hangingRead;
  private volatile boolean evicted;
  private boolean cold;
  private int loadBlocks;
  private OriginFixture fixture;

  @BeforeEach
  void start(Vertx vertx, @TempDir Path directory) throws Exception {
    assumeThat(Files.getFileStore(directory).type())
        .as("a file system with RWF_NOWAIT")
        .isIn("ext4", "xfs", "btrfs");
    fixture = new OriginFixture(vertx, directory).origin("disk-0").origin("disk-1");
    fixture.start(root ->
        new ForwardingDriver(new LocalDriver(root)) {
          private final LocalDriver cache = new LocalDriver(root);

          @Override
          public @Nullable CachedFile openCached(String name) {
            if (hanging && root.endsWith("disk-1")) {
              hungOpens.incrementAndGet();
              released.join();
            }
            var file = cache.openCached(name);
            return file == null ? null : new ObservedFile(file);
          }
        });
    for (int index = 0; index < 2; index++) {
      fixture.write("disk-" + index, shards, index);
      store(index, shards.file(index));
    }
  }

  @AfterEach
  void release() {
    released.complete(true);
  }

  @Test
  void returnsExactlyTheRequestedRanges() {
    assertHit(cell(0, 0, CELL), cell(1, 0, 1));
    assertHit(cell(0, 65_535, 65_537));
    assertHit(cell(0, 200_000, CELL), cell(1, 70_000, 100_000));
  }

  @Test
  void returnsSeveralStripesInOrderOrNone() throws Exception {
    var read =
        Awaitility.await()
            .until(() -> read(0, 2, cell(0, 0, CELL), cell(1, 0, CELL)), found -> !found.isEmpty());
    assertThat(read).hasSize(4);
    for (int i = 0; i < 4; i++) {
      int from = ShardFiles.blockOffset(i / 2) + StripeLayout.BLOCK_HEADER_BYTES;
      assertThat(read.get(i).toByteArray())
          .isEqualTo(Arrays.copyOfRange(shards.file(i % 2), from, from + CELL));
    }

    var file = shards.file(1);
    file[PAYLOAD_OFFSET] ^= 1;
    store(1, file);
    assertThat(read(0, 2, cell(0, 0, CELL), cell(1, 0, CELL))).isEmpty();
  }

  @Test
  void forgedPieceIsMissWhileTheOthersAreStillServed() throws Exception {
    var file = shards.file(1);
    file[PAYLOAD_OFFSET + 140_000] ^= 1;
    BlockForgery.updateChecksum(file, ShardFiles.blockOffset(1));
    store(1, file);

    assertHit(cell(1, 0, 131_072));
    assertThat(read(cell(0, 0, CELL), cell(1, 0, CELL))).isEmpty();
    assertThat(read(cell(1, 131_072, 131_073))).isEmpty();
  }

  @Test
  void truncatedSwappedMissingOrLinkedShardIsMiss() throws Exception {
    assertHit(cell(1, 0, 10));
    store(1, Arrays.copyOf(shards.file(1), shards.file(1).length - 1));
    assertThat(read(cell(1, 0, 10))).isEmpty();

    store(1, shards.file(0));
    assertThat(read(cell(1, 0, 10))).isEmpty();

    var path = fixture.path(shards, 1, "disk-1");
    Files.delete(path);
    assertThat(read(cell(1, 0, 10))).isEmpty();

    Files.createSymbolicLink(
        path, Files.write(fixture.directory.resolve("elsewhere"), shards.file(1)));
    assertThat(read(cell(1, 0, 10))).isEmpty();
  }

  @Test
  void shardOfAnotherIncarnationIsMiss() throws Exception {
    var attempt = shards.name(0).attemptId().toString();

    assertHit(cell(0, 0, 10));
    assertThat(
            read(
                new CellRange(
                    new ShardLocation(0, attempt, "disk-0", "f".repeat(16), true), 0, 10, 0)))
        .isEmpty();
  }

  @Test
  void hungDiskTakesFewThreadsAndLeavesTheOtherReadable() throws Exception {
    hanging = true;

    for (int i = 0; i < 100; i++) {
      assertThat(read(cell(0, 0, 10), cell(1, 0, 10))).isEmpty();
    }

    assertThat(hungOpens.get()).isBetween(1, 16);
    assertHit(cell(0, 0, CELL));
  }

  @Test
  void prefetchedReadWaitsForEvictedPagesButNotForAHungDisk() throws Exception {
    cold = true;
    assertHit(cell(0, 0, CELL), cell(1, 0, CELL));
    Awaitility.await()
        .atMost(Duration.ofSeconds(30))
        .until(() -> {
          evict(fixture.path(shards, 1, "disk-1"));
          return read(cell(0, 0, CELL), cell(1, 0, CELL)).size() == 2;
        });
    hanging = true;
    assertThat(read(cell(0, 0, CELL), cell(1, 0, CELL))).isEmpty();
  }

  @Test
  void uncachedRangeIsLoadedOnlyIfTheRequestAllowsIt() throws Exception {
    assertHit(cell(0, 0, CELL), cell(1, 0, 10));
    evicted = true;
    assertThat(read(cell(0, 0, CELL), cell(1, 0, 10))).isEmpty();
    assertThat(advisedBytes).isEmpty();

    loadBlocks = 1;
    assertHit(cell(0, 0, CELL), cell(1, 70_000, 70_010));

    long header = StripeLayout.BLOCK_HEADER_BYTES;
    assertThat(advisedBytes).containsOnly(header + CELL, header + 131_072);
  }

  @Test
  void loadAsksEachDiskOnceForTheFollowingBlocksToo() {
    evicted = true;
    loadBlocks = 2;

    Awaitility.await()
        .until(() -> {
          advisedBytes.clear();
          return !read(0, 1, cell(0, 0, CELL), cell(1, 0, CELL)).isEmpty();
        });

    assertThat(advisedBytes).hasSize(2).containsOnly(2L * StripeLayout.BLOCK_BYTES);
  }

  @Test
  void loadedBlockIsVerified() throws Exception {
    evicted = true;
    loadBlocks = 1;
    assertHit(cell(1, 0, 10));
    var file = shards.file(1);
    file[PAYLOAD_OFFSET] ^= 1;
    BlockForgery.updateChecksum(file, ShardFiles.blockOffset(1));
    store(1, file);

    assertThat(read(cell(1, 0, 10))).isEmpty();
  }

  @Test
  void loadDoesNotWaitForAHungDisk() throws Exception {
    evicted = true;
    loadBlocks = 1;
    assertHit(cell(1, 0, 10));
    hangingRead = true;

    assertThat(read(cell(1, 0, 10))).isEmpty();
  }

  @Test
  void hungDiskHoldsOnePrefetchAndReleasesAllCallers() throws Exception {
    hanging = true;

    for (int i = 0; i < 10; i++) {
      assertThat(prefetch(1)).isFalse();
    }

    Awaitility.await().until(() -> prefetch(0));
    assertThat(hungOpens).hasValue(1);
    released.complete(true);
    Awaitility.await().until(() -> prefetch(1));
  }

  @Test
  void adviceCoversMoreThanTheKernelAcceptsAtOnceButOnlyItsRange() throws Exception {
    int lengthBytes = 20 << 20;
    var path = Files.write(fixture.directory.resolve("large"), new byte[lengthBytes + 65_536]);
    evict(path);

    try (var file = Objects.requireNonNull(new LocalDriver(fixture.directory).openCached("large"));
        var channel = FileChannel.open(path);
        var arena = Arena.ofShared()) {
      file.prefetch(0, lengthBytes);

      var pages = channel.map(FileChannel.MapMode.READ_ONLY, 0, channel.size(), arena);
      Awaitility.await().until(pages.asSlice(0, lengthBytes)::isLoaded);
      assertThat(file.load(0, lengthBytes)).isTrue();
      assertThat(pages.isLoaded()).isFalse();
    }
  }

  @Test
  void streamAdvisesAllOfASmallShardAtOnce() throws Exception {
    long lengthBytes = ShardFiles.footerOffset() - ShardFiles.blockOffset(0);

    fixture.read("disk-0", shards, 0, ShardFiles.blockOffset(0), lengthBytes);

    assertThat(advisedBytes).containsExactly(lengthBytes);
  }

  /// Records advice, and simulates a file that is not in the page cache.
  private final class ObservedFile implements CachedFile {
    private final CachedFile file;

    ObservedFile(CachedFile file) {
      this.file = file;
    }

    @Override
    public long sizeBytes() {
      return file.sizeBytes();
    }

    @Override
    public @Nullable BorrowedBuffer read(long position, int lengthBytes, boolean wait) {
      if (wait && hangingRead) {
        released.join();
      }
      return evicted && !wait ? null : file.read(position, lengthBytes, wait);
    }

    @Override
    public void prefetch(long position, long lengthBytes) {
      advisedBytes.add(lengthBytes);
      file.prefetch(position, lengthBytes);
    }

    @Override
    public boolean load(long position, long lengthBytes) {
      return file.load(position, lengthBytes);
    }

    @Override
    public void close() {
      file.close();
    }
  }

  private boolean prefetch(int index) throws Exception {
    var id = "disk-" + index;
    var request =
        new PrefetchShard(shards.name(index).path(), fixture.incarnation(id), 0, CELL, true);
    return fixture
        .onContext(() -> fixture.env().bus().request(OriginContract.PREFETCH_SHARD.at(id), request))
        .cached();
  }

  /// Removes a file from the page cache.
  private static void evict(Path file) throws Exception {
    var command = List.of("dd", "of=" + file, "oflag=nocache", "conv=notrunc,fdatasync", "count=0");
    assertThat(new ProcessBuilder(command).start().waitFor()).isZero();
  }

  /// Writes through the page cache.
  private void store(int index, byte[] file) throws IOException {
    Files.write(fixture.path(shards, index, "disk-" + index), file);
  }

  private CellRange cell(int index, int from, int to) {
    var id = "disk-" + index;
    var attempt = shards.name(index).attemptId().toString();
    return new CellRange(
        new ShardLocation(index, attempt, id, fixture.incarnation(id), true), from, to, loadBlocks);
  }

  /// A slow `open` is a miss by design, and the first ones are slow.
  private void assertHit(CellRange... cells) {
    var read =
        Awaitility.await()
            .atMost(Duration.ofSeconds(10))
            .until(() -> read(cells), found -> !found.isEmpty());
    assertThat(read).hasSameSizeAs(cells);
    for (int i = 0; i < cells.length; i++) {
      var file = shards.file(cells[i].location().index());
      assertThat(read.get(i).toByteArray())
          .isEqualTo(
              Arrays.copyOfRange(
                  file, PAYLOAD_OFFSET + cells[i].from(), PAYLOAD_OFFSET + cells[i].to()));
    }
  }

  private List<InlineBytes> read(CellRange... cells) throws Exception {
    return read(1, 1, cells);
  }

  private List<InlineBytes> read(int firstStripe, int stripeCount, CellRange... cells)
      throws Exception {
    var request =
        new ReadCachedStripe(
            shards.writeId().toString(),
            new ErasureLayout(2, 1),
            ShardFiles.SEGMENT_BYTES,
            (int) (shards.file(0).length - ShardFiles.footerOffset()),
            firstStripe,
            stripeCount,
            cold,
            List.of(cells));
    return fixture
        .onContext(
            () -> fixture.env().bus().request(OriginContract.READ_CACHED_STRIPE, request, 60_000))
        .cells();
  }
}
