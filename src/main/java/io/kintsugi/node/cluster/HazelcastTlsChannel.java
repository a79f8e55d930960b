package io.kintsugi.node.cluster;

import com.hazelcast.internal.networking.Channel;
import com.hazelcast.internal.networking.ChannelInitializer;
import com.hazelcast.internal.networking.HandlerStatus;
import com.hazelcast.internal.networking.InboundHandler;
import com.hazelcast.internal.networking.OutboundHandler;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.function.Consumer;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult;
import javax.net.ssl.SSLException;

/// Puts an [SSLEngine] between the socket of one Hazelcast connection and Hazelcast's own handlers,
/// which therefore see no byte from a peer that has not been authenticated.
///
/// Hazelcast runs the two directions on different threads. A step of the handshake in one direction
/// may unblock the other, and therefore wakes it. Between calls, inbound buffers are ready for
/// writing and outbound buffers for reading.
final class HazelcastTlsChannel {
  /// A handshake needs fewer than ten, but the engine would accept warnings without end.
  private static final int MAX_HANDSHAKE_RECORDS = 32;

  private final SSLEngine engine;
  private final Consumer<SSLException> onFailure;
  private volatile boolean authenticated;

  /// @param onFailure receives errors in what the peer sent, before the connection is closed
  HazelcastTlsChannel(SSLEngine engine, Consumer<SSLException> onFailure) {
    this.engine = engine;
    this.onFailure = onFailure;
  }

  /// Builds the pipelines of `channel` around the handlers that `plaintext` adds.
  void initialize(Channel channel, ChannelInitializer plaintext) throws Exception {
    engine.beginHandshake();
    channel.inboundPipeline().addLast(new Decoder());
    plaintext.initChannel(channel);
    channel.outboundPipeline().addLast(new Encoder());
  }

  boolean isAuthenticated() {
    return authenticated;
  }

  /// Runs the tasks that a step left, and returns whether another step could make progress.
  private boolean completeStep(SSLEngineResult result) throws EOFException {
    if (result.getStatus() == SSLEngineResult.Status.CLOSED) {
      throw new EOFException("The peer closed the TLS session");
    }
    if (result.getHandshakeStatus() == SSLEngineResult.HandshakeStatus.FINISHED) {
      authenticated = true;
    }
    boolean progressed = result.bytesConsumed() > 0 || result.bytesProduced() > 0;
    for (var task = engine.getDelegatedTask(); task != null; task = engine.getDelegatedTask()) {
      task.run();
      progressed = true;
    }
    return progressed;
  }

  private final class Decoder extends InboundHandler<ByteBuffer, ByteBuffer> {
    /// The next handler's buffer may be smaller than a TLS record.
    private final ByteBuffer plaintext =
        ByteBuffer.allocate(engine.getSession().getApplicationBufferSize()).flip();

    private int handshakeRecords;

    Decoder() {
      src = ByteBuffer.allocate(engine.getSession().getPacketBufferSize());
    }

    @Override
    public HandlerStatus onRead() throws IOException {
      src.flip();
      try {
        while (forwardPlaintext()) {
          var result = engine.unwrap(src, plaintext.clear());
          plaintext.flip();
          if (!completeStep(result)) {
            return checkNotStuck(result);
          }
          if (!authenticated && ++handshakeRecords > MAX_HANDSHAKE_RECORDS) {
            throw new SSLException("The peer does not finish the TLS handshake");
          }
          if (result.bytesProduced() == 0) {
            channel.outboundPipeline().wakeup();
          }
        }
        return HandlerStatus.DIRTY;
      } finally {
        src.compact();
      }
    }

    /// Returns whether the next handler took everything.
    private boolean forwardPlaintext() {
      int count = Math.min(plaintext.remaining(), dst.remaining());
      dst.put(plaintext.slice(plaintext.position(), count));
      plaintext.position(plaintext.position() + count);
      return !plaintext.hasRemaining();
    }

    /// The engine asks for larger buffers when a record exceeds the standard's limit. Hazelcast
    /// would then poll the socket for ever.
    private HandlerStatus checkNotStuck(SSLEngineResult result) throws SSLException {
      if (result.getStatus() == SSLEngineResult.Status.BUFFER_OVERFLOW
          || (result.getStatus() == SSLEngineResult.Status.BUFFER_UNDERFLOW
              && src.remaining() == src.capacity())) {
        throw new SSLException("The peer sent an oversized TLS record");
      }
      return HandlerStatus.CLEAN;
    }

    @Override
    public void interceptError(Throwable error) {
      report(error);
    }
  }

  private final class Encoder extends OutboundHandler<ByteBuffer, ByteBuffer> {
    Encoder() {
      dst = ByteBuffer.allocate(engine.getSession().getPacketBufferSize()).flip();
    }

    @Override
    public HandlerStatus onWrite() throws IOException {
      dst.compact();
      try {
        while (true) {
          var result = engine.wrap(src, dst);
          if (result.getStatus() == SSLEngineResult.Status.BUFFER_OVERFLOW) {
            return makeRoom();
          }
          if (!completeStep(result)) {
            return src.hasRemaining() ? HandlerStatus.BLOCKED : HandlerStatus.CLEAN;
          }
          if (result.bytesConsumed() == 0) {
            channel.inboundPipeline().wakeup();
          }
        }
      } finally {
        dst.flip();
      }
    }

    /// An empty buffer overflows only after the peer has announced an oversized record.
    private HandlerStatus makeRoom() throws SSLException {
      if (dst.position() == 0) {
        throw new SSLException("The peer sent an oversized TLS record");
      }
      return HandlerStatus.DIRTY;
    }

    @Override
    public void interceptError(Throwable error) {
      report(error);
    }
  }

  private void report(Throwable error) {
    if (error instanceof SSLException failure) {
      onFailure.accept(failure);
    }
  }
}
