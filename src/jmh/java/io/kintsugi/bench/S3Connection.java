package io.kintsugi.bench;

import java.io.IOException;
import java.net.ProtocolException;
import java.net.URI;
import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;

/// Sends S3 requests on one [HttpConnection], and discards the bodies of the responses.
final class S3Connection implements AutoCloseable {
  record Response(String head, long bodyBytes) {}

  private final BenchS3Client signer;
  private final HttpConnection connection;

  S3Connection(BenchS3Client signer, URI base) throws IOException {
    this.signer = signer;
    connection = new HttpConnection(base);
  }

  /// Uploads `chunk` repeated `times` times.
  void put(String path, ByteBuffer chunk, int times) throws IOException, GeneralSecurityException {
    connection.send(signer.head("PUT", path, "", (long) chunk.remaining() * times));
    for (int sent = 0; sent < times; sent++) {
      connection.send(chunk.duplicate());
    }
    readResponse(path);
  }

  /// Downloads and discards an object, returning its size in bytes.
  long get(String path) throws IOException, GeneralSecurityException {
    connection.send(signer.head("GET", path, "", 0));
    return readResponse(path).bodyBytes();
  }

  /// Sends a request and discards the body of the response.
  ///
  /// @throws ProtocolException if the server responds with an error
  Response exchange(String method, String path, String query, ByteBuffer body, String... headers)
      throws IOException, GeneralSecurityException {
    connection.send(signer.head(method, path, query, body.remaining(), headers), body.duplicate());
    return readResponse(path);
  }

  private Response readResponse(String path) throws IOException {
    var response = connection.receive(false, 0);
    if (response.status() / 100 != 2) {
      throw new ProtocolException(path + ": " + response.head() + "\r\n\r\n" + response.text());
    }
    return new Response(response.head(), response.bodyBytes());
  }

  @Override
  public void close() throws IOException {
    connection.close();
  }
}
