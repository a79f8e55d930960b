package io.kintsugi.e2e.support;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Duration;

/// A presigned PUT over a raw socket, whose body need not match its Content-Length.
public final class RawPutRequest implements AutoCloseable {
  private static final int TIMEOUT_MILLIS = 60_000;

  private final Socket socket = new Socket();

  private RawPutRequest() {}

  /// Connects and sends the request headers.
  public static RawPutRequest open(URI url, String contentLength) throws IOException {
    var put = new RawPutRequest();
    put.socket.connect(new InetSocketAddress(url.getHost(), url.getPort()), TIMEOUT_MILLIS);
    put.socket.setSoTimeout(TIMEOUT_MILLIS);
    var head =
        "PUT %s?%s HTTP/1.1\r\nHost: %s:%d\r\nContent-Length: %s\r\n\r\n"
            .formatted(
                url.getRawPath(), url.getRawQuery(), url.getHost(), url.getPort(), contentLength);
    put.send(head.getBytes(StandardCharsets.US_ASCII));
    return put;
  }

  public static URI presignUrl(String s3Url, String bucket, String key) throws Exception {
    try (var presigner = NodeS3Client.presigner(s3Url)) {
      return presigner
          .presignPutObject(p ->
              p.signatureDuration(Duration.ofMinutes(5))
                  .putObjectRequest(b -> b.bucket(bucket).key(key)))
          .url()
          .toURI();
    }
  }

  public void send(byte[] bytes) throws IOException {
    socket.getOutputStream().write(bytes);
    socket.getOutputStream().flush();
  }

  /// Waits until the server asks for the body of a request with `Expect: 100-continue`.
  public void awaitContinue() throws IOException {
    var expected = "HTTP/1.1 100 Continue\r\n\r\n";
    assertThat(socket.getInputStream().readNBytes(expected.length()))
        .asString()
        .isEqualTo(expected);
  }

  /// Reads until the end of the error document or of the connection.
  public String readResponse() throws IOException {
    var text = new StringBuilder();
    var buffer = new byte[8192];
    while (!text.toString().contains("</Error>")) {
      int read = socket.getInputStream().read(buffer);
      if (read < 0) {
        break;
      }
      text.append(new String(buffer, 0, read, StandardCharsets.UTF_8));
    }
    return text.toString();
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
