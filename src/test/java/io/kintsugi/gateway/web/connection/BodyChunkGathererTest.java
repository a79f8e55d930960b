package io.kintsugi.gateway.web.connection;

import static io.kintsugi.core.stream.BlockBufferPool.CHUNK_BYTES;
import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.http.DefaultHttpContent;
import io.netty.handler.codec.http.HttpContent;
import io.netty.handler.codec.http.LastHttpContent;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.internal.buffer.BufferInternal;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Test;

class BodyChunkGathererTest {
  private static final int RECORD_BYTES = 16_000;

  private final EmbeddedChannel channel = new EmbeddedChannel(new BodyChunkGatherer());
  private final byte[] body = new byte[16 * RECORD_BYTES];

  BodyChunkGathererTest() {
    new Random(1).nextBytes(body);
  }

  @Test
  void recordsOfOneReadBecomePooledChunks() {
    receiveRecords(16);
    channel.flushInbound();

    var first = nextChunk();
    var second = nextChunk();
    assertThat(channel.inboundMessages()).isEmpty();
    assertThat(Buffer.buffer().appendBuffer(first).appendBuffer(second).getBytes()).isEqualTo(body);
    assertThat(second.length()).isLessThan(CHUNK_BYTES);
    assertThat(ZeroCopyBuffers.takeArray(second)).hasSize(CHUNK_BYTES);
  }

  @Test
  void shortReadIsDeliveredAtOnceInArrayOfItsSize() {
    receiveRecords(2);
    channel.flushInbound();

    assertThat(ZeroCopyBuffers.takeArray(nextChunk()))
        .isEqualTo(Arrays.copyOf(body, 2 * RECORD_BYTES));
  }

  @Test
  void endOfBodyFollowsItsData() {
    receiveRecords(3);
    channel.writeOneInbound(LastHttpContent.EMPTY_LAST_CONTENT).syncUninterruptibly();

    assertThat(nextChunk().length()).isEqualTo(3 * RECORD_BYTES);
    assertThat(channel.inboundMessages()).containsExactly(LastHttpContent.EMPTY_LAST_CONTENT);
  }

  @Test
  void readerOfSliceDoesNotGetTheSharedArray() {
    receiveRecords(8);
    channel.flushInbound();

    assertThat(ZeroCopyBuffers.takeArray(nextChunk().slice(0, 100)))
        .isEqualTo(Arrays.copyOf(body, 100));
  }

  private void receiveRecords(int count) {
    for (int record = 0; record < count; record++) {
      var bytes = Unpooled.copiedBuffer(body, record * RECORD_BYTES, RECORD_BYTES);
      channel.writeOneInbound(new DefaultHttpContent(bytes)).syncUninterruptibly();
      assertThat(bytes.refCnt()).isZero();
    }
  }

  private Buffer nextChunk() {
    return BufferInternal.safeBuffer(channel.<HttpContent>readInbound().content());
  }
}
