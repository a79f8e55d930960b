package io.kintsugi.storage.driver;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import io.kintsugi.storage.driver.support.Closeables;
import java.io.BufferedInputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.time.Duration;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Pattern;

/// Puts an HTTP server behind a home line, and records the requests. The downlink is five times as
/// fast as the uplink.
public final class SlowHttpProxy implements AutoCloseable {
  private static final int CHUNK_BYTES = 32 << 10;
  private static final Pattern CONTENT_LENGTH = Pattern.compile("(?im)^content-length: *([0-9]+)");

  private final int serverPort;
  private final Duration latency;
  private final Line uplink;
  private final Line downlink;
  private final ServerSocket listener;
  private final Set<Socket> open = ConcurrentHashMap.newKeySet();
  private final Queue<String> requests = new ConcurrentLinkedQueue<>();
  private volatile boolean down;

  /// One direction, which all connections share.
  private record Line(long bytesPerSecond, AtomicLong freeNanos) {
    Line(long bytesPerSecond) {
      this(bytesPerSecond, new AtomicLong(System.nanoTime()));
    }

    void transmit(int bytes) throws InterruptedException {
      long now = System.nanoTime();
      long nanos = bytes * 1_000_000_000L / bytesPerSecond;
      TimeUnit.NANOSECONDS.sleep(freeNanos.updateAndGet(free -> Math.max(free, now) + nanos) - now);
    }
  }

  public SlowHttpProxy(int serverPort, Duration latency, long uplinkBytesPerSecond)
      throws IOException {
    this.serverPort = serverPort;
    this.latency = latency;
    uplink = new Line(uplinkBytesPerSecond);
    downlink = new Line(5 * uplinkBytesPerSecond);
    listener = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
    Thread.ofVirtual().start(this::accept);
  }

  public String endpoint() {
    return "http://127.0.0.1:" + listener.getLocalPort();
  }

  /// Returns the request lines since the last [#clear] that contain a match.
  public List<String> requests(String regex) {
    return requests.stream().filter(Pattern.compile(regex).asPredicate()).toList();
  }

  public void clear() {
    requests.clear();
  }

  /// While the line is down, every connection is closed.
  public void setDown(boolean value) {
    down = value;
    if (down) {
      open.forEach(Closeables::closeQuietly);
    }
  }

  private void accept() {
    try {
      while (true) {
        var client = listener.accept();
        Thread.ofVirtual().start(() -> serve(client));
      }
    } catch (IOException e) {
      close();
    }
  }

  private void serve(Socket client) {
    open.add(client);
    try (client;
        var server = new Socket(InetAddress.getLoopbackAddress(), serverPort)) {
      client.setTcpNoDelay(true);
      server.setTcpNoDelay(true);
      Thread.ofVirtual().start(() -> forwardResponses(server, client));
      var in = new BufferedInputStream(client.getInputStream());
      while (!down) {
        var head = readHead(in);
        requests.add(head.substring(0, head.indexOf(" HTTP/")));
        Thread.sleep(latency);
        server.getOutputStream().write(head.getBytes(ISO_8859_1));
        var length = CONTENT_LENGTH.matcher(head);
        copy(in, server, length.find() ? Long.parseLong(length.group(1)) : 0, uplink);
      }
    } catch (IOException | InterruptedException e) {
      // Either side may disconnect at any time.
      open.remove(client);
    }
  }

  private void forwardResponses(Socket server, Socket client) {
    try (client) {
      copy(server.getInputStream(), client, Long.MAX_VALUE, downlink);
    } catch (IOException | InterruptedException e) {
      open.remove(client);
    }
  }

  private static String readHead(InputStream in) throws IOException {
    var head = new StringBuilder();
    while (head.indexOf("\r\n\r\n", Math.max(0, head.length() - 4)) < 0) {
      int next = in.read();
      if (next < 0) {
        throw new EOFException();
      }
      head.append((char) next);
    }
    return head.toString();
  }

  private static void copy(InputStream from, Socket to, long bytes, Line line)
      throws IOException, InterruptedException {
    var chunk = new byte[CHUNK_BYTES];
    for (long left = bytes; left > 0; ) {
      int length = from.read(chunk, 0, (int) Math.min(left, chunk.length));
      if (length < 0) {
        throw new EOFException();
      }
      line.transmit(length);
      to.getOutputStream().write(chunk, 0, length);
      left -= length;
    }
  }

  @Override
  public void close() {
    Closeables.closeQuietly(listener);
    open.forEach(Closeables::closeQuietly);
  }
}
