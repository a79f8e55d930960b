package io.kintsugi.core.stream;

import static io.kintsugi.core.stream.BlockBufferPool.BLOCK_BYTES;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class BlockBufferPoolTest {

  @Test
  void whatIsGivenBackIsUsedAgainUpToTheBound() {
    int many = BlockBufferPool.IDLE_MAX + 3;
    var taken = Stream.generate(() -> BlockBufferPool.take(BLOCK_BYTES)).limit(many).toList();
    taken.forEach(block -> BufferLease.giveBack(BlockBufferPool.lend(block, 64, 100)));

    var again = Stream.generate(() -> BlockBufferPool.take(BLOCK_BYTES)).limit(many);
    assertThat(again.filter(taken::contains).count()).isEqualTo(BlockBufferPool.IDLE_MAX);
  }

  /// Other tests rely on this to detect use after release.
  @Test
  void inTestsWhatIsGivenBackIsSpoiled() {
    var block = new byte[BLOCK_BYTES];
    BlockBufferPool.giveBack(block);

    assertThat(block[100]).isNotZero();
  }

  @Test
  void onlyWhatWasLentIsTakenOverWithoutACopyAndOnlyOnce() {
    var block = new byte[BLOCK_BYTES];
    assertThat(BlockBufferPool.takeOver(ZeroCopyBuffers.of(block), 0, BLOCK_BYTES))
        .isNotSameAs(block);

    var lent = BlockBufferPool.lend(block, 0, BLOCK_BYTES);
    assertThat(BlockBufferPool.takeOver(lent, 0, BLOCK_BYTES)).isSameAs(block);
    assertThat(BlockBufferPool.takeOver(lent, 0, BLOCK_BYTES)).isNotSameAs(block);
  }
}
