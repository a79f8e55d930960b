package io.kintsugi.bench;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.channels.SelectionKey;
import java.nio.channels.Selector;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.LongStream;

/// Sends S3 requests on several connections from one thread, one request at a time per connection.
/// It checks the status and length of every response and discards the body.
final class LoadGenerator {
  private static final String LENGTH_HEADER = "\r\ncontent-length:";
  private static final int MAX_HEAD_BYTES = 1024;
  private static final long STALL_MILLIS = 60_000;

  /// A signed request and its expected response.
  record Request(ByteBuffer head, ByteBuffer body, int status, long responseBytes) {}

  interface RequestSource {
    /// Returns the request with this number, counted from 0 over all connections.
    Request create(BenchS3Client endpoint, int number) throws Exception;
  }

  /// Carries bytes over a non-blocking channel, which it owns.
  interface Transport extends Closeable {
    /// Returns whether everything has been sent.
    boolean write(ByteBuffer[] buffers) throws IOException;

    /// Returns false at the end of the stream.
    boolean read(ByteBuffer target) throws IOException;
  }

  private record PlainTransport(SocketChannel channel) implements Transport {
    @Override
    public boolean write(ByteBuffer[] buffers) throws IOException {
      channel.write(buffers);
      return !hasRemaining(buffers);
    }

    @Override
    public boolean read(ByteBuffer target) throws IOException {
      return channel.read(target) >= 0;
    }

    @Override
    public void close() throws IOException {
      channel.close();
    }
  }

  private record Connection(SelectionKey key, Transport transport, BenchS3Client endpoint) {}

  private final RequestSource source;
  private final int maxRequests;
  private final long deadlineNanos;
  private final ByteBuffer incoming = ByteBuffer.allocateDirect(256 << 10);
  private final LongStream.Builder latencies = LongStream.builder();
  private int started;
  private int inFlight;

  private LoadGenerator(RequestSource source, int maxRequests, Duration duration) {
    this.source = source;
    this.maxRequests = maxRequests;
    deadlineNanos = System.nanoTime() + duration.toNanos();
  }

  /// Starts requests until either limit is reached, and returns their latencies in nanoseconds.
  /// Connections are spread evenly over the endpoints.
  static long[] run(
      List<BenchS3Client> endpoints,
      int clients,
      RequestSource source,
      int maxRequests,
      Duration duration)
      throws Exception {
    return new LoadGenerator(source, maxRequests, duration).run(endpoints, clients);
  }

  private long[] run(List<BenchS3Client> endpoints, int clients) throws Exception {
    var connections = new ArrayList<Connection>();
    try (var selector = Selector.open()) {
      for (int i = 0; i < clients; i++) {
        connections.add(connect(endpoints.get(i % endpoints.size()), selector));
      }
      // Only now, so that no request waits for the TLS handshake of another connection.
      for (var connection : connections) {
        startRequest(connection);
      }
      while (inFlight > 0) {
        if (selector.select(STALL_MILLIS) == 0) {
          throw new IOException("The server did not respond for " + STALL_MILLIS + " ms");
        }
        for (var key : selector.selectedKeys()) {
          ((Exchange) key.attachment()).proceed();
        }
        selector.selectedKeys().clear();
      }
    } finally {
      for (var connection : connections) {
        connection.transport().close();
      }
    }
    return latencies.build().toArray();
  }

  private static Connection connect(BenchS3Client endpoint, Selector selector) throws IOException {
    var channel = SocketChannel.open();
    var transport = connect(channel, endpoint.base());
    return new Connection(
        channel.configureBlocking(false).register(selector, 0), transport, endpoint);
  }

  /// Connects a blocking channel, with TLS if the address asks for it.
  static Transport connect(SocketChannel channel, URI base) throws IOException {
    channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
    channel.connect(new InetSocketAddress(base.getHost(), base.getPort()));
    return base.getScheme().equals("https")
        ? new TlsTransport(channel)
        : new PlainTransport(channel);
  }

  static boolean hasRemaining(ByteBuffer[] buffers) {
    for (var buffer : buffers) {
      if (buffer.hasRemaining()) {
        return true;
      }
    }
    return false;
  }

  private void startRequest(Connection connection) throws Exception {
    if (started == maxRequests || System.nanoTime() > deadlineNanos) {
      connection.key().cancel();
      return;
    }
    inFlight++;
    var exchange = new Exchange(connection, source.create(connection.endpoint(), started++));
    connection.key().attach(exchange);
    exchange.send();
  }

  /// One request in flight.
  private final class Exchange {
    private final Connection connection;
    private final Request request;
    private final ByteBuffer[] outgoing;
    private final long startNanos = System.nanoTime();
    private String head = "";
    private boolean headComplete;
    private long remainingBytes;

    Exchange(Connection connection, Request request) {
      this.connection = connection;
      this.request = request;
      outgoing = new ByteBuffer[] {request.head().duplicate(), request.body().duplicate()};
    }

    void proceed() throws Exception {
      if (connection.key().isReadable()) {
        receive();
      } else {
        send();
      }
    }

    void send() throws IOException {
      boolean sent = connection.transport().write(outgoing);
      connection.key().interestOps(SelectionKey.OP_READ | (sent ? 0 : SelectionKey.OP_WRITE));
    }

    private void receive() throws Exception {
      if (!connection.transport().read(incoming.clear())) {
        throw new EOFException("The server closed the connection: " + describeRequest());
      }
      incoming.flip();
      while (!headComplete && incoming.hasRemaining()) {
        readHead();
      }
      remainingBytes -= incoming.remaining();
      if (remainingBytes < 0) {
        throw new IOException("The response is longer than declared: " + describeRequest());
      }
      if (headComplete && remainingBytes == 0) {
        latencies.add(System.nanoTime() - startNanos);
        inFlight--;
        startRequest(connection);
      }
    }

    private void readHead() throws IOException {
      var bytes = new byte[Math.min(incoming.remaining(), MAX_HEAD_BYTES)];
      incoming.get(bytes);
      head += new String(bytes, ISO_8859_1);
      int end = head.indexOf("\r\n\r\n");
      if (end < 0) {
        return;
      }
      headComplete = true;
      incoming.position(incoming.position() - (head.length() - end - 4));
      int header = head.substring(0, end).toLowerCase(Locale.ROOT).indexOf(LENGTH_HEADER);
      if (header >= 0) {
        int from = header + LENGTH_HEADER.length();
        remainingBytes = Long.parseLong(head.substring(from, head.indexOf('\r', from)).strip());
      }
      if (!head.startsWith("HTTP/1.1 " + request.status())
          || remainingBytes != request.responseBytes()) {
        throw new IOException("Unexpected response to " + describeRequest() + ": " + head);
      }
    }

    private String describeRequest() {
      return ISO_8859_1
          .decode(request.head().duplicate())
          .toString()
          .lines()
          .findFirst()
          .orElse("");
    }
  }
}
