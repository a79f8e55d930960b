package io.kintsugi.bench;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.ByteArrayOutputStream;
import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.util.ArrayList;
import java.util.Locale;
import org.jspecify.annotations.NullMarked;

/// Lightweight blocking HTTP/1.1 connection. When clients share CPUs with the node, the JDK HTTP
/// client's overhead would dominate the measurement.
@NullMarked
final class HttpConnection implements Closeable {
  private static final int MAX_ERROR_BYTES = 4 << 10;

  /// @param text the body, or its beginning
  record Response(int status, String head, long bodyBytes, String text) {
    /// Returns the value of a header, or an empty string.
    String header(String name) {
      return headerOf(head, name);
    }
  }

  private final LoadGenerator.Transport transport;
  private final ByteBuffer incoming = ByteBuffer.allocateDirect(256 << 10).limit(0);

  HttpConnection(URI base) throws IOException {
    transport = LoadGenerator.connect(SocketChannel.open(), base);
  }

  void send(ByteBuffer... buffers) throws IOException {
    boolean sent = false;
    while (!sent) {
      sent = transport.write(buffers);
    }
  }

  /// Reads a whole response.
  ///
  /// @param keptBytes how much of the body to return; the beginning of an error is always returned
  Response receive(boolean answersHead, int keptBytes) throws IOException {
    var lines = new ArrayList<String>();
    for (var line = readLine(); !line.isEmpty(); line = readLine()) {
      lines.add(line);
    }
    var head = String.join("\r\n", lines);
    int status = Integer.parseInt(head.substring(9, 12));
    if (answersHead || status == 204 || status == 304) {
      return new Response(status, head, 0, "");
    }
    int limit = status < 300 ? keptBytes : MAX_ERROR_BYTES;
    var kept = new ByteArrayOutputStream();
    long bodyBytes = 0;
    if (headerOf(head, "transfer-encoding").equals("chunked")) {
      long chunkBytes;
      do {
        chunkBytes = Long.parseLong(readLine(), 16);
        readBody(chunkBytes, kept, limit);
        readLine();
        bodyBytes += chunkBytes;
      } while (chunkBytes > 0);
    } else {
      var length = headerOf(head, "content-length");
      if (length.isEmpty()) {
        throw new IOException("The response has no length: " + head);
      }
      bodyBytes = Long.parseLong(length);
      readBody(bodyBytes, kept, limit);
    }
    return new Response(status, head, bodyBytes, kept.toString(UTF_8));
  }

  private static String headerOf(String head, String name) {
    int at = head.toLowerCase(Locale.ROOT).indexOf("\r\n" + name + ":");
    if (at < 0) {
      return "";
    }
    int end = head.indexOf('\r', at + 2);
    return head.substring(at + name.length() + 3, end < 0 ? head.length() : end).strip();
  }

  private String readLine() throws IOException {
    var line = new StringBuilder();
    while (true) {
      fill();
      char next = (char) (incoming.get() & 0xff);
      if (next == '\n') {
        return line.toString().strip();
      }
      line.append(next);
    }
  }

  private void readBody(long sizeBytes, ByteArrayOutputStream kept, int limit) throws IOException {
    for (long left = sizeBytes; left > 0; ) {
      fill();
      int available = (int) Math.min(left, incoming.remaining());
      var bytes = new byte[Math.min(available, limit - kept.size())];
      incoming.get(incoming.position(), bytes).position(incoming.position() + available);
      kept.writeBytes(bytes);
      left -= available;
    }
  }

  private void fill() throws IOException {
    while (!incoming.hasRemaining()) {
      boolean open = transport.read(incoming.clear());
      if (!incoming.flip().hasRemaining() && !open) {
        throw new EOFException("The server closed the connection");
      }
    }
  }

  @Override
  public void close() throws IOException {
    transport.close();
  }
}
