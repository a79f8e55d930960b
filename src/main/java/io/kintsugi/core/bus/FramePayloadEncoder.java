package io.kintsugi.core.bus;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelOutboundHandlerAdapter;
import io.netty.channel.ChannelPromise;
import io.vertx.core.internal.buffer.BufferInternal;

/// Writes the data of a DATA frame before its bus message, without a copy. See [FramePayloads].
///
/// Vert.x starts each message with its length. A payload starts with its negated length.
final class FramePayloadEncoder extends ChannelOutboundHandlerAdapter {
  @Override
  public void write(ChannelHandlerContext context, Object message, ChannelPromise promise) {
    if (message instanceof ByteBuf bytes && bytes.readableBytes() >= Long.BYTES) {
      var payload = FramePayloads.takeOutbound(bytes.getLong(bytes.writerIndex() - Long.BYTES));
      if (payload != null) {
        // If one of these writes fails, so does that of the message.
        var _ = context.write(context.alloc().ioBuffer(Integer.BYTES).writeInt(-payload.length()));
        var _ = context.write(((BufferInternal) payload).getByteBuf());
      }
    }
    var _ = context.write(message, promise);
  }
}
