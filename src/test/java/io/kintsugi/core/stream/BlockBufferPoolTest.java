package io.kintsugi.core.stream;

import static io.kintsugi.core.stream.BlockBufferPool.BLOCK_BYTES;
import static org.assertj.core.api.Assertions.assertThat;

import io.vertx.core.buffer.Buffer;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class BlockBufferPoolTest {

  @Test
  void reusesReleasedBlocksUpToLimit() {
    int count = BlockBufferPool.MAX_IDLE_BLOCKS + 3;
    var acquired =
        Stream.generate(() -> BlockBufferPool.acquire(BLOCK_BYTES)).limit(count).toList();
    acquired.forEach(block -> BufferLease.release(BlockBufferPool.lease(block, 64, 100)));

    var reacquired = Stream.generate(() -> BlockBufferPool.acquire(BLOCK_BYTES)).limit(count);
    assertThat(reacquired.filter(acquired::contains).count())
        .isEqualTo(BlockBufferPool.MAX_IDLE_BLOCKS);
  }

  /// Other tests rely on this to detect use after release.
  @Test
  void poisonsReleasedBlocksInTests() {
    var block = new byte[BLOCK_BYTES];
    BlockBufferPool.release(block);

    assertThat(block[100]).isNotZero();
  }

  @Test
  void shortRangeDoesNotRetainItsBlock() {
    var block = new byte[BLOCK_BYTES];
    block[70] = 7;

    var narrowed = BufferLease.narrow(BlockBufferPool.lease(block, 0, BLOCK_BYTES), 70, 72);

    assertThat(block[0]).as("poisoned on release").isNotZero();
    assertThat(narrowed.getBytes()).containsExactly(7, 0);
  }

  @Test
  void narrowedBufferTakesOverTheLease() {
    var block = new byte[BLOCK_BYTES];
    block[70] = 7;
    var leased = BlockBufferPool.lease(block, 66, 8);

    var narrowed = BufferLease.narrow(leased, 4, 6);
    BufferLease.release(leased);
    assertThat(narrowed.getBytes()).containsExactly(7, 0);

    BufferLease.release(narrowed);
    assertThat(block[0]).as("poisoned on release").isNotZero();
  }

  @Test
  void blockReturnsOnlyAfterEveryRangeAndTheirFrameAreReleased() {
    var block = new byte[BLOCK_BYTES];
    var leased = BlockBufferPool.lease(block, 0, BLOCK_BYTES);
    var half = BufferLease.retainRange(leased, 0, BLOCK_BYTES / 2);
    var frame = BufferLease.join(List.of(Buffer.buffer("a"), half));

    BufferLease.release(leased);
    assertThat(frame.getBytes(0, 3)).containsExactly('a', 0, 0);
    BufferLease.release(frame);
    assertThat(block[0]).as("poisoned on release").isNotZero();
  }
}
