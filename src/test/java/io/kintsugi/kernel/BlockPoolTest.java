package io.kintsugi.kernel;

import static io.kintsugi.kernel.BlockPool.BLOCK_BYTES;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class BlockPoolTest {

  @Test
  void whatIsGivenBackIsUsedAgainUpToTheBound() {
    int many = BlockPool.IDLE_MAX + 3;
    var taken = Stream.generate(() -> BlockPool.take(BLOCK_BYTES)).limit(many).toList();
    taken.forEach(block -> Loan.giveBack(BlockPool.lend(block, 64, 100)));

    var again = Stream.generate(() -> BlockPool.take(BLOCK_BYTES)).limit(many);
    assertThat(again.filter(taken::contains).count()).isEqualTo(BlockPool.IDLE_MAX);
  }

  /// All other tests rely on it to notice who reads too late.
  @Test
  void inTestsWhatIsGivenBackIsSpoiled() {
    var block = new byte[BLOCK_BYTES];
    BlockPool.giveBack(block);

    assertThat(block[100]).isNotZero();
  }

  @Test
  void onlyWhatWasLentIsTakenOverWithoutACopyAndOnlyOnce() {
    var block = new byte[BLOCK_BYTES];
    assertThat(BlockPool.takeOver(Bytes.of(block), 0, BLOCK_BYTES)).isNotSameAs(block);

    var lent = BlockPool.lend(block, 0, BLOCK_BYTES);
    assertThat(BlockPool.takeOver(lent, 0, BLOCK_BYTES)).isSameAs(block);
    assertThat(BlockPool.takeOver(lent, 0, BLOCK_BYTES)).isNotSameAs(block);
  }
}
