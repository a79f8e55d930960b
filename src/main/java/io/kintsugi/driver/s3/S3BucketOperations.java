package io.kintsugi.driver.s3;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.s3.client.BlockingFutures;
import io.kintsugi.driver.s3.client.S3ClientRequest;
import io.kintsugi.driver.s3.client.S3ClientResponse;
import io.kintsugi.driver.s3.client.S3DriverSettings;
import io.kintsugi.driver.s3.client.S3ErrorMapper;
import io.kintsugi.driver.s3.client.S3HttpClient;
import io.kintsugi.driver.s3.client.S3RequestBody;
import io.kintsugi.driver.s3.client.S3ResponseParser;
import io.kintsugi.driver.support.PathValidator;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpMethod;
import java.io.IOException;
import java.time.Duration;
import java.util.HexFormat;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Blocking S3 operations on one bucket prefix. Maps names to keys, waits for [S3HttpClient] and
/// converts failures to [DriverException].
final class S3BucketOperations {
  /// A hidden object that keeps an empty directory in existence. In the root it also holds the
  /// root's identity.
  static final String MARK = ".kintsugi";

  static final int NOT_IMPLEMENTED = 501;
  private static final int KEY_BYTES_MAX = 1024;

  /// The lowest throughput assumed for server-side copies and multipart completion.
  private static final long SERVER_BYTES_PER_SECOND = 10_000_000;

  /// Added to blocking waits so that the HTTP client's own timeout fires first.
  private static final Duration MARGIN = Duration.ofSeconds(1);

  private static final long ROOM_MILLIS = 2_000;

  private static final int LEFT_MAX = 10_000;

  private static final Logger LOG = LoggerFactory.getLogger(S3BucketOperations.class);

  private interface Parsing<T> {
    T of(Buffer body) throws IOException;
  }

  private final S3DriverSettings settings;
  private final S3HttpClient client;
  private final S3ErrorMapper faults;

  /// Streaming transfers hold a connection for as long as their caller takes. They are limited so
  /// that connections remain for short requests.
  private final Semaphore uploads;

  private final Semaphore downloads;

  /// Assumed until the server rejects a range copy.
  private volatile boolean copies = true;

  /// Multipart uploads whose abort failed: upload id to file name.
  private final Map<String, String> left = new ConcurrentHashMap<>();

  /// When a NotFound error was last returned.
  private volatile long missedNanos = System.nanoTime();

  S3BucketOperations(S3DriverSettings settings, S3HttpClient client) {
    this.settings = settings;
    this.client = client;
    faults = new S3ErrorMapper(settings);
    uploads = new Semaphore(settings.connections() / 2);
    downloads = new Semaphore(settings.connections() / 4);
  }

  S3DriverSettings settings() {
    return settings;
  }

  S3HttpClient client() {
    return client;
  }

  Semaphore downloads() {
    return downloads;
  }

  boolean missedNothingSince(long nanos) {
    return missedNanos - nanos <= 0;
  }

  boolean copies() {
    return copies;
  }

  void copiesNothing() {
    copies = false;
  }

  /// Validates a file name and returns its object key.
  String key(String name) throws DriverException {
    PathValidator.require(name);
    var key = settings.prefix() + name;
    if (key.getBytes(UTF_8).length > KEY_BYTES_MAX) {
      throw new DriverException(new DriverError.Unsayable(name, "too long for an S3 key"));
    }
    return key;
  }

  /// Returns the key prefix of a directory's contents.
  String directoryKey(String directory) throws DriverException {
    return directory.isEmpty() ? settings.prefix() : key(directory) + "/";
  }

  String markKey(String directory) throws DriverException {
    return directoryKey(directory) + MARK;
  }

  void requireOpen(String name) throws DriverException {
    if (client.isClosed()) {
      throw new DriverException(new DriverError.Disconnected(name, "the driver is closed"));
    }
  }

  /// Sends a request and returns the response, whatever its status.
  S3ClientResponse send(String name, S3ClientRequest request) throws DriverException {
    return send(name, request, S3HttpClient.RESPONSE_BYTES_MAX, settings.timeout());
  }

  S3ClientResponse send(String name, S3ClientRequest request, int maxBytes, Duration timeout)
      throws DriverException {
    try {
      return BlockingFutures.on(client.send(request, maxBytes, timeout), timeout.plus(MARGIN));
    } catch (Exception e) {
      throw silence(name, e);
    }
  }

  /// Sends a request whose response body has at most `bytes` bytes.
  S3ClientResponse range(String name, S3ClientRequest request, int bytes) throws DriverException {
    try {
      return BlockingFutures.on(client.range(request, bytes), settings.timeout().plus(MARGIN));
    } catch (Exception e) {
      throw silence(name, e);
    }
  }

  S3ClientResponse ask(String name, S3ClientRequest request) throws DriverException {
    return done(name, send(name, request));
  }

  /// Like [#send], with the timeout extended for the amount of data the server must process.
  S3ClientResponse answer(String name, S3ClientRequest request, long sizeBytes)
      throws DriverException {
    var timeout = settings.timeout().plusSeconds(sizeBytes / SERVER_BYTES_PER_SECOND);
    return send(name, request, S3HttpClient.RESPONSE_BYTES_MAX, timeout);
  }

  S3ClientResponse done(String name, S3ClientResponse response) throws DriverException {
    if (!response.isDone()) {
      throw refusal(name, response);
    }
    return response;
  }

  /// Requires a successful response with an ETag. One without it comes from an intermediary, such
  /// as a firewall that serves a block page with status 200.
  S3ClientResponse stored(String name, S3ClientResponse response) throws DriverException {
    if (done(name, response).etag().isEmpty()) {
      throw stranger(name);
    }
    return response;
  }

  /// Returns the ETag from a CompleteMultipartUpload response.
  String joined(String name, S3ClientResponse response) throws DriverException {
    try {
      return S3ResponseParser.text(done(name, response).body(), "ETag");
    } catch (IOException e) {
      throw stranger(name);
    }
  }

  private static DriverException stranger(String name) {
    return new DriverException(
        new DriverError.Io(
            name, "the response did not come from an S3 server; check for a proxy or firewall"));
  }

  DriverException refusal(String name, S3ClientResponse response) {
    var refusal = faults.refusal(name, response);
    if (refusal.fault() instanceof DriverError.NotFound) {
      missedNanos = System.nanoTime();
    }
    return refusal;
  }

  DriverException silence(String name, Exception cause) {
    if (cause instanceof InterruptedException) {
      Thread.currentThread().interrupt();
    }
    return client.isClosed()
        ? new DriverException(new DriverError.Disconnected(name, "the driver is closed"), cause)
        : faults.silence(name, cause);
  }

  S3ClientResponse head(String name) throws DriverException {
    var response = send(name, S3ClientRequest.of(HttpMethod.HEAD, key(name)));
    // Some servers have no ETag for files added outside S3, but all report Last-Modified.
    if (response.isDone()
        && response.etag().isEmpty()
        && response.header("last-modified").isEmpty()) {
      throw stranger(name);
    }
    return response;
  }

  boolean isFile(String name) throws DriverException {
    var response = head(name);
    if (response.isMissing()) {
      return false;
    }
    done(name, response);
    return true;
  }

  /// Returns whether the directory contains any key, including its marker.
  boolean hasKeys(String directory) throws DriverException {
    var found = list(directory, Map.of("prefix", directoryKey(directory), "max-keys", "1"));
    return !found.items().isEmpty() || !found.prefixes().isEmpty();
  }

  S3ResponseParser.Listing list(String directory, Map<String, String> params)
      throws DriverException {
    var request =
        S3ClientRequest.of(HttpMethod.GET, "")
            .with("list-type", "2")
            .with("encoding-type", "url")
            .with(params);
    return parse(directory, ask(directory, request), S3ResponseParser::listing);
  }

  S3ResponseParser.Uploads uploads(String name, S3ClientResponse response) throws DriverException {
    return parse(name, response, S3ResponseParser::uploads);
  }

  String text(String name, S3ClientResponse response, String element) throws DriverException {
    return parse(name, response, body -> S3ResponseParser.text(body, element));
  }

  private static <T> T parse(String name, S3ClientResponse response, Parsing<T> parsing)
      throws DriverException {
    try {
      return parsing.of(response.body());
    } catch (IOException e) {
      throw new DriverException(new DriverError.Io(name, String.valueOf(e.getMessage())), e);
    }
  }

  /// Aborts a multipart upload without throwing. Leftover parts are invisible but billed, so
  /// failures are queued for [#retryPendingAborts].
  void abort(String name, String uploadId) {
    try {
      var response =
          send(name, S3ClientRequest.of(HttpMethod.DELETE, key(name)).with("uploadId", uploadId));
      if (!response.isMissing()) {
        done(name, response);
      }
      left.remove(uploadId);
    } catch (DriverException e) {
      LOG.debug("Failed to abort multipart upload error={}", e.fault().text());
      if (left.size() < LEFT_MAX) {
        left.put(uploadId, name);
      }
    }
  }

  /// Returns the number of uploads that were aborted successfully.
  int abortLeft() {
    var all = Map.copyOf(left);
    all.forEach((uploadId, name) -> abort(name, uploadId));
    return (int) all.keySet().stream().filter(uploadId -> !left.containsKey(uploadId)).count();
  }

  /// Starts a streaming upload. Fails with [DriverError.Throttled] if too many are in progress.
  S3RequestBody upload(String name, S3ClientRequest request) throws DriverException {
    boolean free = false;
    try {
      free = uploads.tryAcquire(ROOM_MILLIS, TimeUnit.MILLISECONDS);
      if (!free) {
        throw new DriverException(new DriverError.Throttled(name));
      }
      var upload = S3RequestBody.await(client.upload(request), settings.timeout());
      upload.whenOver(uploads::release);
      return upload;
    } catch (Exception e) {
      if (free) {
        uploads.release();
      }
      throw silence(name, e);
    }
  }

  /// Returns whether the ETag shows that the server stored different bytes. ETags that are not a
  /// plaintext MD5, as with SSE-KMS or SSE-C, are not compared.
  static boolean differs(S3ClientResponse response, byte[] md5) {
    var tag = response.etag().replace("\"", "");
    boolean encrypted =
        response.header("x-amz-server-side-encryption").startsWith("aws:kms")
            || !response.header("x-amz-server-side-encryption-customer-algorithm").isEmpty();
    return tag.matches("[0-9a-fA-F]{32}")
        && !encrypted
        && !tag.equalsIgnoreCase(HexFormat.of().formatHex(md5));
  }
}
