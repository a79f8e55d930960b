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

/// What lies below the prefix of one bucket, spoken to in whole questions by threads that may wait.
final class S3BucketOperations {
  /// Lies in the root, where it tells one root from another, and in every folder that was made, so
  /// that it stays when it is empty. No listing tells of it.
  static final String MARK = ".kintsugi";

  static final int NOT_IMPLEMENTED = 501;
  private static final int KEY_BYTES_MAX = 1024;

  /// What the slowest server copies or joins in a second.
  private static final long SERVER_BYTES_PER_SECOND = 10_000_000;

  /// How much longer than the client itself anyone waits for it.
  private static final Duration MARGIN = Duration.ofSeconds(1);

  /// Until another body has been sent, where too many are being.
  private static final long ROOM_MILLIS = 2_000;

  /// Uploads that are remembered until they can be given up.
  private static final int LEFT_MAX = 10_000;

  private static final Logger LOG = LoggerFactory.getLogger(S3BucketOperations.class);

  private interface Parsing<T> {
    T of(Buffer body) throws IOException;
  }

  private final S3DriverSettings settings;
  private final S3HttpClient client;
  private final S3ErrorMapper faults;

  /// Connections that stay with one body for as long as somebody else takes to bring it, or to take
  /// it, are bounded: the others stay for short questions.
  private final Semaphore uploads;

  private final Semaphore downloads;

  /// As long as the server has not said otherwise.
  private volatile boolean copies = true;

  /// Names of uploads that could not be given up, by their ids.
  private final Map<String, String> left = new ConcurrentHashMap<>();

  /// When somebody was told last that something is not there.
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

  /// Whether nobody was told since then that something is not there.
  boolean missedNothingSince(long nanos) {
    return missedNanos - nanos <= 0;
  }

  /// Whether the server copies ranges of objects by itself, as far as is known.
  boolean copies() {
    return copies;
  }

  void copiesNothing() {
    copies = false;
  }

  /// The key of a file's name; that of the root is the prefix without its slash, and unused.
  String key(String name) throws DriverException {
    PathValidator.require(name);
    var key = settings.prefix() + name;
    if (key.getBytes(UTF_8).length > KEY_BYTES_MAX) {
      throw new DriverException(new DriverError.Unsayable(name, "it is too long for a bucket"));
    }
    return key;
  }

  /// What the keys of all that lies in a folder begin with.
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

  /// Whatever the server answers.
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

  /// An answer of so many bytes at most.
  S3ClientResponse range(String name, S3ClientRequest request, int bytes) throws DriverException {
    try {
      return BlockingFutures.on(client.range(request, bytes), settings.timeout().plus(MARGIN));
    } catch (Exception e) {
      throw silence(name, e);
    }
  }

  /// The answer of a server that did what it was asked.
  S3ClientResponse ask(String name, S3ClientRequest request) throws DriverException {
    return done(name, send(name, request));
  }

  /// As [#send], for what takes the server the longer the more bytes there are.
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

  /// The answer of a server that stored what it was sent. Every such server tells a tag; who does
  /// not is somebody on the way, such as a firewall that refuses with a page and a 200.
  S3ClientResponse stored(String name, S3ClientResponse response) throws DriverException {
    if (done(name, response).etag().isEmpty()) {
      throw stranger(name);
    }
    return response;
  }

  /// The tag of an object that was made of parts, as the answer to that has it.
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
            name, "somebody answers in place of the server: is there a proxy between?"));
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

  /// What an object is, without its bytes.
  S3ClientResponse head(String name) throws DriverException {
    var response = send(name, S3ClientRequest.of(HttpMethod.HEAD, key(name)));
    // Not every server knows the tag of what came there by another way, but all know its time.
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

  /// Whether any key stands in a folder, be it only its mark.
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

  /// Gives up an upload in parts. Never fails: what stays at the server is seen by nobody, but paid
  /// for, so it is tried again by [#abortLeft].
  void abort(String name, String uploadId) {
    try {
      var response =
          send(name, S3ClientRequest.of(HttpMethod.DELETE, key(name)).with("uploadId", uploadId));
      if (!response.isMissing()) {
        done(name, response);
      }
      left.remove(uploadId);
    } catch (DriverException e) {
      LOG.debug("an upload stays at the server: {}", e.fault().text());
      if (left.size() < LEFT_MAX) {
        left.put(uploadId, name);
      }
    }
  }

  /// How many are left no more.
  int abortLeft() {
    var all = Map.copyOf(left);
    all.forEach((uploadId, name) -> abort(name, uploadId));
    return (int) all.keySet().stream().filter(uploadId -> !left.containsKey(uploadId)).count();
  }

  /// Begins to send a body piece by piece.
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

  /// Whether the server has other bytes than were sent, as far as it tells: only where its tag is
  /// that of the bytes, and not of what they were encrypted to.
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
