package io.kintsugi.bench;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import java.io.EOFException;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ProtocolException;
import java.net.StandardSocketOptions;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.channels.SocketChannel;
import java.security.GeneralSecurityException;
import java.util.regex.Pattern;

/// Lightweight blocking S3 connection. When clients share CPUs with the node, the JDK HTTP client's
/// overhead would dominate the measurement.
final class S3Connection implements AutoCloseable {
  private static final Pattern LENGTH = Pattern.compile("(?i)\r\ncontent-length: (\\d+)");
  private static final String HEAD_END = "\r\n\r\n";
  private static final int HEAD_READ_BYTES = 8 << 10;

  record Response(String head, long bodyBytes) {}

  private final BenchS3Client signer;
  private final SocketChannel channel;
  private final ByteBuffer incoming = ByteBuffer.allocateDirect(256 << 10);

  S3Connection(BenchS3Client signer, URI base) throws IOException {
    this.signer = signer;
    channel = SocketChannel.open(new InetSocketAddress(base.getHost(), base.getPort()));
    channel.setOption(StandardSocketOptions.TCP_NODELAY, true);
  }

  /// Uploads `chunk` repeated `times` times.
  void put(String path, ByteBuffer chunk, int times) throws IOException, GeneralSecurityException {
    send(signer.head("PUT", path, "", (long) chunk.remaining() * times));
    for (int sent = 0; sent < times; sent++) {
      send(chunk.duplicate());
    }
    readResponse(path);
  }

  /// Downloads and discards an object, returning its size in bytes.
  long get(String path) throws IOException, GeneralSecurityException {
    send(signer.head("GET", path, "", 0));
    return readResponse(path).bodyBytes();
  }

  /// Sends a request and discards the body of the response.
  ///
  /// @throws ProtocolException if the server responds with an error
  Response exchange(String method, String path, String query, ByteBuffer body, String... headers)
      throws IOException, GeneralSecurityException {
    send(signer.head(method, path, query, body.remaining(), headers), body.duplicate());
    return readResponse(path);
  }

  private void send(ByteBuffer... buffers) throws IOException {
    while (LoadGenerator.hasRemaining(buffers)) {
      channel.write(buffers);
    }
  }

  private Response readResponse(String path) throws IOException {
    var text = "";
    while (!text.contains(HEAD_END)) {
      var bytes = new byte[receive(HEAD_READ_BYTES)];
      incoming.get(0, bytes);
      text += new String(bytes, ISO_8859_1);
    }
    var head = text.substring(0, text.indexOf(HEAD_END));
    if (head.startsWith("HTTP/1.1 204")) {
      return new Response(head, 0);
    }
    var length = LENGTH.matcher(head);
    if (!head.startsWith("HTTP/1.1 20") || !length.find()) {
      throw new ProtocolException(path + ": " + text);
    }
    long sizeBytes = Long.parseLong(length.group(1));
    long received = text.length() - head.length() - HEAD_END.length();
    while (received < sizeBytes) {
      received += receive(incoming.capacity());
    }
    return new Response(head, received);
  }

  private int receive(int maxBytes) throws IOException {
    int read = channel.read(incoming.clear().limit(maxBytes));
    if (read < 0) {
      throw new EOFException("The node closed the connection");
    }
    return read;
  }

  @Override
  public void close() throws IOException {
    channel.close();
  }
}
