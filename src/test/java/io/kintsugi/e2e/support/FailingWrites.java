package io.kintsugi.e2e.support;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.EOFException;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URL;
import java.time.Duration;
import java.util.Map;
import software.amazon.awssdk.core.exception.SdkClientException;

/// Sends PUTs that fail after the node has begun to store them. A node that cannot be reached
/// causes an [SdkClientException].
///
/// @param url the node's S3 endpoint
public record FailingWrites(String url, String bucket) {
  /// Closes the connection after three quarters of the body.
  public void cut(String key, byte[] body) {
    try (var socket = begin(key, body.length, Map.of())) {
      socket.getOutputStream().write(body, 0, body.length / 4 * 3);
    } catch (IOException e) {
      throw SdkClientException.create("Cannot send the PUT", e);
    }
  }

  public void sendWrongChecksum(String key, byte[] body) {
    send(key, body, Map.of("Content-MD5", "1B2M2Y8AsgTpgAmY7PhCfg=="), () -> {}, 400);
  }

  /// Writes all shards of a new key, and is refused at the commit because `winner` has created it.
  public void loseRace(String key, byte[] body, Runnable winner) {
    send(key, body, Map.of("If-None-Match", "*"), winner, 412);
  }

  private void send(
      String key, byte[] body, Map<String, String> headers, Runnable beforeBody, int status) {
    try (var socket = begin(key, body.length, headers)) {
      beforeBody.run();
      socket.getOutputStream().write(body);
      assertThat(readHead(socket)).startsWith("HTTP/1.1 " + status);
    } catch (IOException e) {
      throw SdkClientException.create("Cannot send the PUT", e);
    }
  }

  /// Returns once the node asks for the body.
  private Socket begin(String key, int sizeBytes, Map<String, String> headers) throws IOException {
    URL target;
    try (var presigner = NodeS3Client.presigner(url)) {
      target =
          presigner
              .presignPutObject(request ->
                  request
                      .signatureDuration(Duration.ofMinutes(10))
                      .putObjectRequest(put -> put.bucket(bucket).key(key)))
              .url();
    }
    var head =
        new StringBuilder("PUT " + target.getFile() + " HTTP/1.1\r\n")
            .append("Host: " + target.getAuthority() + "\r\n")
            .append("Expect: 100-continue\r\nContent-Length: " + sizeBytes + "\r\n");
    headers.forEach((name, value) -> head.append(name + ": " + value + "\r\n"));
    var socket = new Socket(InetAddress.getLoopbackAddress(), target.getPort());
    socket.setSoTimeout(60_000);
    socket.getOutputStream().write((head + "\r\n").getBytes(US_ASCII));
    assertThat(readHead(socket)).startsWith("HTTP/1.1 100");
    return socket;
  }

  private static String readHead(Socket socket) throws IOException {
    var head = new StringBuilder();
    while (head.indexOf("\r\n\r\n") < 0) {
      int next = socket.getInputStream().read();
      if (next < 0) {
        throw new EOFException("The node closed the connection");
      }
      head.append((char) next);
    }
    return head.toString();
  }
}
