package io.kintsugi.bench;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.EOFException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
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
    var channels = new ArrayList<SocketChannel>();
    try (var selector = Selector.open()) {
      for (int i = 0; i < clients; i++) {
        var endpoint = endpoints.get(i % endpoints.size());
        var base = endpoint.base();
        var channel = SocketChannel.open(new InetSocketAddress(base.getHost(), base.getPort()));
        channels.add(channel);
        channel.setOption(StandardSocketOptions.TCP_NODELAY, true).configureBlocking(false);
        startRequest(channel.register(selector, 0), endpoint);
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
      for (var channel : channels) {
        channel.close();
      }
    }
    return latencies.build().toArray();
  }

  private void startRequest(SelectionKey key, BenchS3Client endpoint) throws Exception {
    if (started == maxRequests || System.nanoTime() > deadlineNanos) {
      key.cancel();
      return;
    }
    inFlight++;
    var exchange = new Exchange(key, endpoint, source.create(endpoint, started++));
    key.attach(exchange);
    exchange.send();
  }

  /// One request in flight.
  private final class Exchange {
    private final SelectionKey key;
    private final SocketChannel channel;
    private final BenchS3Client endpoint;
    private final Request request;
    private final ByteBuffer[] outgoing;
    private final long startNanos = System.nanoTime();
    private String head = "";
    private boolean headComplete;
    private long remainingBytes;

    Exchange(SelectionKey key, BenchS3Client endpoint, Request request) {
      this.key = key;
      this.endpoint = endpoint;
      this.request = request;
      channel = (SocketChannel) key.channel();
      outgoing = new ByteBuffer[] {request.head().duplicate(), request.body().duplicate()};
    }

    void proceed() throws Exception {
      if (key.isReadable()) {
        receive();
      } else {
        send();
      }
    }

    void send() throws IOException {
      channel.write(outgoing);
      boolean sent = !outgoing[0].hasRemaining() && !outgoing[1].hasRemaining();
      key.interestOps(SelectionKey.OP_READ | (sent ? 0 : SelectionKey.OP_WRITE));
    }

    private void receive() throws Exception {
      int read = channel.read(incoming.clear());
      if (read < 0) {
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
        startRequest(key, endpoint);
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
