package io.kintsugi.storage.object.write;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.stream.BlockBufferPool;
import io.vertx.core.buffer.Buffer;
import java.util.Arrays;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class StripeFillerTest {

  @Test
  void zeroesPaddingOfReusedBlocks() {
    var used =
        Stream.generate(() -> BlockBufferPool.acquire(StripeLayout.BLOCK_BYTES)).limit(8).toList();
    used.forEach(block -> Arrays.fill(block, (byte) 7));
    used.forEach(BlockBufferPool::release);
    var zeros = new byte[6 * StripeLayout.PAYLOAD_BYTES - 5];
    var filler = new StripeFiller(new StripeLayout(new ErasureGeometry(6, 2), zeros.length));

    filler.append(Buffer.buffer(zeros), 0);

    var last = Objects.requireNonNull(filler.poll()).blocks()[5];
    assertThat(used).anySatisfy(block -> assertThat(block).isSameAs(last));
    assertThat(Arrays.copyOfRange(last, StripeLayout.BLOCK_HEADER_BYTES, last.length))
        .isEqualTo(new byte[StripeLayout.PAYLOAD_BYTES]);
  }
}
