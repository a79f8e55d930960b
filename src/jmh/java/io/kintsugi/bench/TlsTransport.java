package io.kintsugi.bench;

import io.netty.buffer.ByteBufAllocator;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import io.netty.handler.ssl.util.InsecureTrustManagerFactory;
import io.netty.util.ReferenceCountUtil;
import java.io.EOFException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLEngineResult.HandshakeStatus;
import javax.net.ssl.SSLEngineResult.Status;
import javax.net.ssl.SSLException;

/// TLS for the [LoadGenerator]. It uses BoringSSL, because the client runs without the optimizing
/// compiler, on which the JDK's ciphers depend. It accepts any certificate.
final class TlsTransport implements LoadGenerator.Transport {
  /// At most the size of the buffer that is passed to [#read], so that no complete record stays
  /// behind, where a selector would not see it.
  private static final int BUFFER_BYTES = 128 << 10;

  private static final SslContext CONTEXT = createContext();

  private final SocketChannel channel;
  private final SSLEngine engine = CONTEXT.newEngine(ByteBufAllocator.DEFAULT);
  private final ByteBuffer incoming = ByteBuffer.allocateDirect(BUFFER_BYTES).limit(0);
  private final ByteBuffer outgoing = ByteBuffer.allocateDirect(BUFFER_BYTES).limit(0);

  /// Performs the handshake, for which the channel must be in blocking mode.
  TlsTransport(SocketChannel channel) throws IOException {
    this.channel = channel;
    var plain = ByteBuffer.allocate(engine.getSession().getPacketBufferSize());
    engine.beginHandshake();
    while (engine.getHandshakeStatus() != HandshakeStatus.NOT_HANDSHAKING) {
      switch (engine.getHandshakeStatus()) {
        case NEED_TASK -> engine.getDelegatedTask().run();
        case NEED_WRAP -> {
          engine.wrap(plain.limit(0), outgoing.clear());
          channel.write(outgoing.flip());
        }
        default -> {
          if (engine.unwrap(incoming, plain.clear()).getStatus() != Status.OK && !receive()) {
            throw new EOFException("The server closed the connection during the TLS handshake");
          }
        }
      }
    }
  }

  private static SslContext createContext() {
    try {
      return SslContextBuilder.forClient()
          .sslProvider(SslProvider.OPENSSL)
          .trustManager(InsecureTrustManagerFactory.INSTANCE)
          .endpointIdentificationAlgorithm(null)
          .build();
    } catch (SSLException e) {
      throw new UncheckedIOException(e);
    }
  }

  /// Returns the cipher suite that a server negotiates with this client.
  static String cipherSuite(URI server) throws IOException {
    try (var channel =
            SocketChannel.open(new InetSocketAddress(server.getHost(), server.getPort()));
        var transport = new TlsTransport(channel)) {
      return transport.engine.getSession().getCipherSuite();
    }
  }

  @Override
  public boolean write(ByteBuffer[] buffers) throws IOException {
    if (!outgoing.hasRemaining()) {
      outgoing.clear();
      var status = Status.OK;
      while (status == Status.OK && LoadGenerator.hasRemaining(buffers)) {
        status = engine.wrap(buffers, outgoing).getStatus();
      }
      outgoing.flip();
    }
    channel.write(outgoing);
    return !outgoing.hasRemaining() && !LoadGenerator.hasRemaining(buffers);
  }

  @Override
  public boolean read(ByteBuffer target) throws IOException {
    boolean open = receive();
    var status = Status.OK;
    while (status == Status.OK && incoming.hasRemaining()) {
      status = engine.unwrap(incoming, target).getStatus();
    }
    return open;
  }

  private boolean receive() throws IOException {
    int read = channel.read(incoming.compact());
    incoming.flip();
    return read >= 0;
  }

  @Override
  public void close() throws IOException {
    ReferenceCountUtil.release(engine);
    channel.close();
  }
}
