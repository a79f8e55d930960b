package io.kintsugi.gateway.web.connection;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import io.netty.util.ReferenceCountUtil;
import io.vertx.core.json.JsonObject;

/// Tells a client that sends plain HTTP to a TLS port what is wrong, instead of closing in silence.
///
/// The rest of the request is discarded until the client closes or the handshake times out, because
/// closing a socket with unread input would destroy the response.
final class PlainHttpResponder extends ChannelInboundHandlerAdapter {
  private static final String MESSAGE =
      "This port uses TLS. Change http:// to https://, or start the node with --tls off.";

  private final boolean s3;
  private boolean responded;

  /// @param s3 whether to send an S3 error, which is all that S3 clients show, or that of the REST
  ///   API
  PlainHttpResponder(boolean s3) {
    this.s3 = s3;
  }

  @Override
  public void channelRead(ChannelHandlerContext context, Object message) {
    if (!responded && message instanceof ByteBuf bytes && bytes.isReadable()) {
      // A TLS record starts with a control character, and a request with its method.
      int first = bytes.getByte(bytes.readerIndex());
      if (first < 'A' || first > 'Z') {
        context.fireChannelRead(message);
        context.pipeline().remove(this);
        return;
      }
      responded = true;
      var body =
          s3
              ? "<Error><Code>InvalidRequest</Code><Message>" + MESSAGE + "</Message></Error>\n"
              : JsonObject.of("success", false, "code", "INVALID_REQUEST", "message", MESSAGE)
                  + "\n";
      var response =
          "HTTP/1.1 400 Bad Request\r\nContent-Type: %s\r\nContent-Length: %d\r\nConnection: close\r\n\r\n%s"
              .formatted(s3 ? "application/xml" : "application/json", body.length(), body);
      var _ = context.writeAndFlush(Unpooled.copiedBuffer(response, US_ASCII));
    }
    ReferenceCountUtil.release(message);
  }
}
