package io.kintsugi.gateway.s3;

import io.kintsugi.common.sigv4.SigV4;
import io.kintsugi.gateway.s3.auth.SigV4Signature;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/// An S3 client that gives tests byte-level control over one connection.
public final class RawS3Client implements AutoCloseable {
  private static final DateTimeFormatter TIMESTAMP_FORMAT =
      DateTimeFormatter.ofPattern("uuuuMMdd'T'HHmmss'Z'", Locale.ROOT).withZone(ZoneOffset.UTC);
  private static final int TIMEOUT_MILLIS = 15_000;

  public record Response(int status, Map<String, String> headers, String body) {}

  final Socket socket;
  private final String host;
  private List<String> unsignedHeaders = List.of("expect", "transfer-encoding");
  private String region = "us-east-1";
  private String accessKey = S3GatewayFixture.ACCESS_KEY;
  private String secretKey = S3GatewayFixture.SECRET_KEY;

  public RawS3Client(int port, int receiveBytes) throws IOException {
    socket = new Socket();
    if (receiveBytes > 0) {
      socket.setReceiveBufferSize(receiveBytes);
    }
    socket.connect(new InetSocketAddress(InetAddress.getLoopbackAddress(), port), TIMEOUT_MILLIS);
    socket.setSoTimeout(TIMEOUT_MILLIS);
    host = "127.0.0.1:" + port;
  }

  public RawS3Client(int port) throws IOException {
    this(port, 0);
  }

  RawS3Client inRegion(String signingRegion) {
    region = signingRegion;
    return this;
  }

  RawS3Client signingAllBut(String... headers) {
    unsignedHeaders = List.of(headers);
    return this;
  }

  public RawS3Client signingAs(String key, String secret) {
    accessKey = key;
    secretKey = secret;
    return this;
  }

  /// Returns a signed request line and headers.
  public String signedHead(
      String method, String target, String payload, Map<String, String> extraHeaders) {
    return signedHead(method, target, payload, extraHeaders, secretKey);
  }

  public String signedHead(
      String method,
      String target,
      String payload,
      Map<String, String> extraHeaders,
      String secret) {
    var timestamp = TIMESTAMP_FORMAT.format(Instant.now());
    var date = timestamp.substring(0, 8);
    var headers = new LinkedHashMap<String, String>();
    headers.put("Host", host);
    headers.put("x-amz-date", timestamp);
    headers.put("x-amz-content-sha256", payload);
    headers.putAll(extraHeaders);
    var signed =
        new ArrayList<>(headers.keySet().stream().map(n -> n.toLowerCase(Locale.ROOT)).toList());
    signed.removeAll(unsignedHeaders);
    signed.sort(null);
    var scope = date + "/" + region + "/s3/aws4_request";
    var signature =
        new SigV4Signature(
            accessKey, date, region, scope, timestamp, Instant.now(), signed, "", false, 0);
    var request =
        signature.canonicalRequest(
            S3RequestHead.parse(method, target, headers.entrySet()), payload);
    var key = SigV4.signingKey(secret, date, region);
    headers.put(
        "Authorization",
        "AWS4-HMAC-SHA256 Credential="
            + accessKey
            + "/"
            + scope
            + ", SignedHeaders="
            + String.join(";", signed)
            + ", Signature="
            + SigV4.sign(key, signature.stringToSign(request)));
    var text = new StringBuilder(method + " " + target + " HTTP/1.1\r\n");
    headers.forEach((name, value) -> text.append(name).append(": ").append(value).append("\r\n"));
    return text.append("\r\n").toString();
  }

  public void send(String text) throws IOException {
    send(text.getBytes(StandardCharsets.UTF_8));
  }

  public void send(byte[] bytes) throws IOException {
    socket.getOutputStream().write(bytes);
    socket.getOutputStream().flush();
  }

  public Response receive() throws IOException {
    return receive(false);
  }

  /// Reads the next response.
  ///
  /// @param headOnly true if the response has no body regardless of its headers
  public Response receive(boolean headOnly) throws IOException {
    var status = Integer.parseInt(readLine().split(" ", 3)[1]);
    var headers = new LinkedHashMap<String, String>();
    for (var line = readLine(); !line.isEmpty(); line = readLine()) {
      int colon = line.indexOf(':');
      headers.put(
          line.substring(0, colon).toLowerCase(Locale.ROOT), line.substring(colon + 1).strip());
    }
    int length = headOnly ? 0 : Integer.parseInt(headers.getOrDefault("content-length", "0"));
    var body = in().readNBytes(length);
    return new Response(status, headers, new String(body, StandardCharsets.UTF_8));
  }

  private InputStream in() throws IOException {
    return socket.getInputStream();
  }

  private String readLine() throws IOException {
    var line = new ByteArrayOutputStream();
    for (int b = in().read(); b != '\n'; b = in().read()) {
      if (b < 0) {
        throw new EOFException("the connection was closed");
      }
      line.write(b);
    }
    return line.toString(StandardCharsets.UTF_8).strip();
  }

  /// Returns whether the server closed the connection without sending more data.
  public boolean isClosed() throws IOException {
    return in().read() < 0;
  }

  @Override
  public void close() throws IOException {
    socket.close();
  }
}
