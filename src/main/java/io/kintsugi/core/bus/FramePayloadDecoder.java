package io.kintsugi.core.bus;

import io.kintsugi.core.stream.BlockBufferPool;
import io.kintsugi.core.stream.BorrowedBuffer;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/// Reads what [FramePayloadEncoder] writes. Payloads go into pooled blocks, and Vert.x gets each
/// message in one piece, so that its parser need not grow a buffer.
final class FramePayloadDecoder extends ChannelInboundHandlerAdapter {
  private enum Part {
    LENGTH,
    PAYLOAD,
    MESSAGE
  }

  private final ByteBuffer length = ByteBuffer.allocate(Integer.BYTES);
  private Part part = Part.LENGTH;

  /// Receives the current part.
  private ByteBuffer target = length;

  /// Belongs to the next message.
  private @Nullable BorrowedBuffer payload;

  @Override
  public void channelRead(ChannelHandlerContext context, Object message) {
    var input = (ByteBuf) message;
    try {
      while (input.isReadable()) {
        int count = Math.min(input.readableBytes(), target.remaining());
        input.readBytes(target.slice(target.position(), count));
        if (!target.position(target.position() + count).hasRemaining()) {
          onPartRead(context);
        }
      }
    } finally {
      input.release();
    }
  }

  private void onPartRead(ChannelHandlerContext context) {
    switch (part) {
      case LENGTH -> onLength(length.getInt(0));
      case PAYLOAD -> expect(Part.LENGTH, length.clear());
      case MESSAGE -> {
        var message = target;
        expect(Part.LENGTH, length.clear());
        if (payload != null) {
          FramePayloads.addInbound(
              message.getLong(message.limit() - Long.BYTES), payload.toBuffer());
          payload = null;
        }
        context.fireChannelRead(Unpooled.wrappedBuffer(message.flip()));
      }
    }
  }

  private void onLength(int lengthBytes) {
    if (lengthBytes < 0) {
      payload = BlockBufferPool.borrowForOutput(-lengthBytes);
      expect(Part.PAYLOAD, payload.bytes().slice());
    } else {
      expect(Part.MESSAGE, ByteBuffer.allocate(Integer.BYTES + lengthBytes).putInt(lengthBytes));
    }
  }

  private void expect(Part next, ByteBuffer buffer) {
    part = next;
    target = buffer;
  }
}
