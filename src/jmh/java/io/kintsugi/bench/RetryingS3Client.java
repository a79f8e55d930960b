package io.kintsugi.bench;

import java.io.IOException;
import java.net.ProtocolException;
import java.nio.ByteBuffer;
import java.util.Deque;
import java.util.SplittableRandom;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Supplier;
import java.util.regex.Pattern;

/// A pool of [S3Connection]s for any number of threads. It counts and repeats refused requests.
final class RetryingS3Client {
  private static final int ATTEMPTS = 20;
  private static final Pattern ETAG = Pattern.compile("(?i)\r\netag: (.+)");
  private static final ByteBuffer BODY = randomBytes(64 << 20);

  private final Supplier<BenchS3Client> endpoint;
  private final Deque<S3Connection> idle = new ConcurrentLinkedDeque<>();
  private final AtomicInteger refusals = new AtomicInteger();

  /// @param endpoint may change when the server restarts
  RetryingS3Client(Supplier<BenchS3Client> endpoint) {
    this.endpoint = endpoint;
  }

  private static ByteBuffer randomBytes(int sizeBytes) {
    var bytes = new byte[sizeBytes];
    new SplittableRandom(1).nextBytes(bytes);
    return ByteBuffer.allocateDirect(sizeBytes).put(0, bytes);
  }

  void put(String path, int sizeBytes) throws Exception {
    send("PUT", path, "", sizeBytes);
  }

  void putParts(String path, int parts, int partBytes, int streams) throws Exception {
    var upload = endpoint.get().createUpload(path);
    var etags = new String[parts];
    BenchTasks.repeat(
        parts,
        streams,
        index -> {
          var query = "partNumber=" + (index + 1) + "&uploadId=" + upload;
          var head = send("PUT", path, query, partBytes).head();
          etags[index] = ETAG.matcher(head).results().findFirst().orElseThrow().group(1);
        });
    endpoint.get().completeUpload(path, upload, etags);
  }

  void get(String path, int expectedBytes, String... headers) throws Exception {
    long sizeBytes = send("GET", path, "", 0, headers).bodyBytes();
    if (sizeBytes != expectedBytes) {
      throw new IOException("GET " + path + ": " + sizeBytes + " bytes, not " + expectedBytes);
    }
  }

  void delete(String path) throws Exception {
    send("DELETE", path, "", 0);
  }

  int refusals() {
    return refusals.get();
  }

  /// Closes the idle connections and counts refusals from zero.
  void reset() throws IOException {
    for (var connection = idle.poll(); connection != null; connection = idle.poll()) {
      connection.close();
    }
    refusals.set(0);
  }

  private S3Connection.Response send(
      String method, String path, String query, int sizeBytes, String... headers) throws Exception {
    for (int attempt = 1; ; attempt++) {
      var reused = attempt == 1 ? idle.poll() : null;
      var connection = reused == null ? endpoint.get().connect() : reused;
      try {
        var response = connection.exchange(method, path, query, BODY.slice(0, sizeBytes), headers);
        idle.push(connection);
        return response;
      } catch (IOException e) {
        connection.close();
        if (attempt == ATTEMPTS) {
          throw e;
        }
        // A server may close an idle connection without refusing anything.
        if (reused == null || e instanceof ProtocolException) {
          refusals.incrementAndGet();
          TimeUnit.MILLISECONDS.sleep(200);
        }
      }
    }
  }
}
