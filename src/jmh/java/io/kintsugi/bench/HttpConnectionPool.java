package io.kintsugi.bench;

import static io.kintsugi.bench.RowInputs.MIB;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.bench.HttpConnection.Response;
import java.io.Closeable;
import java.io.IOException;
import java.net.URI;
import java.net.URLEncoder;
import java.nio.ByteBuffer;
import java.util.Deque;
import java.util.Map;
import java.util.concurrent.ConcurrentLinkedDeque;
import org.jspecify.annotations.NullMarked;

/// Sends requests to one port, on connections that it keeps open as an SDK does.
@NullMarked
final class HttpConnectionPool implements Closeable {
  /// Enough for a page of 1,000 long keys.
  private static final int MAX_TEXT_BYTES = 4 * MIB;

  private final URI base;
  private final Deque<HttpConnection> idle = new ConcurrentLinkedDeque<>();

  HttpConnectionPool(URI base) {
    this.base = base;
  }

  URI base() {
    return base;
  }

  /// Returns the response, whatever its status.
  ///
  /// @param keepsText false to count the body's bytes without copying them
  Response send(
      String method, String target, Map<String, String> headers, Payload body, boolean keepsText)
      throws IOException {
    var head = new StringBuilder(method + " " + target + " HTTP/1.1\r\n");
    head.append("host: " + base.getAuthority() + "\r\n");
    headers.forEach((name, value) -> head.append(name + ": " + value + "\r\n"));
    head.append("content-length: " + body.sizeBytes() + "\r\n\r\n");
    var kept = headers.containsKey("connection") ? null : idle.poll();
    var connection = kept == null ? new HttpConnection(base) : kept;
    Response response;
    try {
      connection.send(body.after(ByteBuffer.wrap(head.toString().getBytes(UTF_8))));
      response = connection.receive(method.equals("HEAD"), keepsText ? MAX_TEXT_BYTES : 0);
    } catch (IOException e) {
      connection.close();
      if (kept == null || Thread.currentThread().isInterrupted()) {
        throw e;
      }
      // The server may close an idle connection, and every client then takes another.
      return send(method, target, headers, body, keepsText);
    }
    if (headers.containsKey("connection") || response.header("connection").equals("close")) {
      connection.close();
    } else {
      idle.push(connection);
    }
    return response;
  }

  /// Returns the response if it reports success, and throws otherwise.
  static Response successful(String request, Response response) {
    // A copy or a completed upload may fail after the status has been sent.
    if (response.status() / 100 != 2 || response.text().contains("<Error>")) {
      throw new IllegalStateException(request + ": " + response.status() + " " + response.text());
    }
    return response;
  }

  /// Escapes a key for a path or a query, as SigV4 requires.
  static String escape(String key) {
    return URLEncoder.encode(key, UTF_8)
        .replace("+", "%20")
        .replace("*", "%2A")
        .replace("%7E", "~");
  }

  @Override
  public void close() throws IOException {
    for (var connection = idle.poll(); connection != null; connection = idle.poll()) {
      connection.close();
    }
  }
}
