package io.kintsugi.object;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.format.Geometry;
import io.kintsugi.format.Striping;
import io.kintsugi.kernel.BlockPool;
import io.vertx.core.buffer.Buffer;
import java.util.Arrays;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class StripeFillerTest {

  @Test
  void nothingOfAnotherObjectStaysInThePadding() {
    var used = Stream.generate(() -> BlockPool.take(Striping.BLOCK_BYTES)).limit(8).toList();
    used.forEach(block -> Arrays.fill(block, (byte) 7));
    used.forEach(BlockPool::giveBack);
    var zeros = new byte[6 * Striping.PAYLOAD_BYTES - 5];
    var filler = new StripeFiller(new Striping(new Geometry(6, 2), zeros.length));

    filler.take(Buffer.buffer(zeros), 0);

    var last = Objects.requireNonNull(filler.poll()).blocks()[5];
    assertThat(used).anySatisfy(block -> assertThat(block).isSameAs(last));
    assertThat(Arrays.copyOfRange(last, Striping.HEAD_BYTES, last.length))
        .isEqualTo(new byte[Striping.PAYLOAD_BYTES]);
  }
}
