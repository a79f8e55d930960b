package io.kintsugi.driver.s3;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.driver.s3.S3ObjectWriter.Manner;
import io.kintsugi.driver.s3.client.S3ClientRequest;
import io.kintsugi.driver.s3.client.S3ClientResponse;
import io.kintsugi.driver.s3.client.S3DriverSettings;
import io.kintsugi.driver.s3.client.S3HttpClient;
import io.kintsugi.driver.support.PathValidator;
import io.vertx.core.Vertx;
import io.vertx.core.http.HttpMethod;
import java.nio.ByteBuffer;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// A [StorageDriver] for a prefix of an S3-compatible bucket. Callers block while an event loop
/// performs the HTTP requests.
///
/// Each file is one object. A directory exists while it contains a key; explicitly created
/// directories and the root hold a marker object (see [S3DirectoryEmulator]).
public final class S3Driver implements StorageDriver {
  private static final int KEYS_MAX = 1000;

  /// The status returned for a range request on an empty object.
  private static final int NO_SUCH_RANGE = 416;

  private final S3BucketOperations place;
  private final S3DirectoryEmulator directories;
  private final S3ConditionalWriteProbe probe;
  private final S3UsageTracker usage;
  private final S3ObjectMover moving;

  public S3Driver(Vertx vertx, S3DriverSettings settings) {
    this(vertx, settings, Clock.systemUTC());
  }

  public S3Driver(Vertx vertx, S3DriverSettings settings, Clock clock) {
    place = new S3BucketOperations(settings, new S3HttpClient(vertx, settings, clock));
    directories = new S3DirectoryEmulator(place);
    probe = new S3ConditionalWriteProbe(place);
    usage = new S3UsageTracker(place);
    moving = new S3ObjectMover(place);
  }

  /// Describes the server's deviations from S3 that have been detected so far.
  public List<String> limits() {
    return probe.limits();
  }

  @Override
  public Identity identity() throws DriverException {
    return new Identity(directories.identity());
  }

  @Override
  public void createRoot() throws DriverException {
    if (directories.lookAtRoot() == null) {
      requireWritable("");
      var request = S3ClientRequest.of(HttpMethod.PUT, place.markKey(""));
      var id = UUID.randomUUID().toString().getBytes(UTF_8);
      var response = place.send("", request.header("if-none-match", "*").body(id));
      // 412 means that another client created the root concurrently.
      if (response.status() != 412) {
        place.done("", response.status() == 501 ? place.send("", request.body(id)) : response);
      }
      directories.forget();
    }
  }

  @Override
  public List<String> list(String directory) throws DriverException {
    var names = new ArrayList<String>();
    for (@Nullable String after = ""; after != null; ) {
      var page = list(directory, after, KEYS_MAX);
      page.entries().forEach(entry -> names.add(entry.name()));
      after = page.next();
    }
    return names;
  }

  @Override
  public Page list(String directory, String after, int limit) throws DriverException {
    return new S3DirectoryLister(place, directory, after, limit).page();
  }

  @Override
  public Entry stat(String name) throws DriverException {
    if (!name.isEmpty()) {
      var response = place.head(name);
      if (!response.isMissing()) {
        return file(name, place.done(name, response));
      }
    }
    if (name.isEmpty() ? directories.lookAtRoot() == null : !place.hasKeys(name)) {
      throw notFound(name);
    }
    return new Entry(PathValidator.last(name), Kind.FOLDER, 0, Instant.EPOCH, null);
  }

  private static Entry file(String name, S3ClientResponse response) {
    return new Entry(
        PathValidator.last(name),
        Kind.FILE,
        response.contentLength(),
        response.modified(),
        response.etag().isEmpty() ? null : response.etag());
  }

  @Override
  public void createDirectory(String directory) throws DriverException {
    requireWritable(directory);
    directories.make(directory);
  }

  /// Deletes the marker only if this driver created it; another client may still want it.
  @Override
  public void removeDirectory(String directory) throws DriverException {
    requireWritable(directory);
    if (!list(directory, "", 1).entries().isEmpty()) {
      throw new DriverException(new DriverError.Exists(directory));
    }
    if (directories.unmake(directory)) {
      place.send(directory, S3ClientRequest.of(HttpMethod.DELETE, place.markKey(directory)));
    }
  }

  @Override
  public Writing createNew(String name, long sizeBytes) throws DriverException {
    place.key(name);
    requireWritable(name);
    directories.makeFor(name);
    boolean told = probe.refusesSecond();
    if (!told && place.isFile(name)) {
      throw new DriverException(new DriverError.Exists(name));
    }
    return writing(name, sizeBytes, told ? Manner.IF_NEW : Manner.PLAIN);
  }

  @Override
  public Publishing createReplacing(String name, long sizeBytes) throws DriverException {
    return replacing(name, sizeBytes);
  }

  private S3ObjectWriter replacing(String name, long sizeBytes) throws DriverException {
    place.key(name);
    requireWritable(name);
    directories.makeFor(name);
    if (place.hasKeys(name)) {
      throw new DriverException(new DriverError.Exists(name));
    }
    return writing(name, sizeBytes, Manner.PUBLISHED);
  }

  @Override
  public Copying copying() throws DriverException {
    return place.copies()
        ? S3ObjectAssembler.COPYING
        : new Copying.Never("the server does not support UploadPartCopy");
  }

  @Override
  public Assembling createAssembling(String name, @Nullable String base, long sizeBytes)
      throws DriverException {
    var writing = replacing(name, sizeBytes);
    return base == null
        ? new S3FullUploadAssembler(this, name, writing)
        : new S3ObjectAssembler(
            this, name, new S3MultipartUpload(place, name, base, sizeBytes), usage::landed);
  }

  /// Changes are detected by ETag rather than by time.
  @Override
  public Duration timeGrain() {
    return Duration.ZERO;
  }

  private S3ObjectWriter writing(String name, long sizeBytes, Manner manner)
      throws DriverException {
    return new S3ObjectWriter(place, name, sizeBytes, manner, usage::landed);
  }

  @Override
  public boolean canAppend() {
    return false;
  }

  @Override
  public Appending createAppending(String name) throws DriverException {
    throw new DriverException(new DriverError.Io(name, "S3 objects cannot be appended to"));
  }

  @Override
  public Reading openRead(String name) throws DriverException {
    var response = place.done(name, place.head(name));
    long size = response.contentLength();
    if (size < 0) {
      throw new DriverException(new DriverError.Io(name, "the response has no Content-Length"));
    }
    return new S3ObjectReader(place, name, place.key(name), size, response.etag());
  }

  /// S3 reads never use the local page cache.
  @Override
  public Reading openUncached(String name) throws DriverException {
    return openRead(name);
  }

  @Override
  public long sizeOf(String name) throws DriverException {
    return stat(name).sizeBytes();
  }

  @Override
  public void flushFile(String name) throws DriverException {
    place.done(name, place.head(name));
  }

  /// Acknowledged objects are already durable, so this only checks that the directory exists.
  @Override
  public void flushDirectory(String directory) throws DriverException {
    directories.require(directory, directory);
  }

  @Override
  public byte[] readSmall(String name, int maxBytes) throws DriverException {
    // A single request, so that a concurrent replacement cannot produce mixed content.
    var request =
        S3ClientRequest.of(HttpMethod.GET, place.key(name))
            .header("range", "bytes=0-" + (Math.max(1, maxBytes) - 1));
    var response = place.range(name, request, maxBytes);
    return response.status() == NO_SUCH_RANGE
        ? new byte[0]
        : place.done(name, response).body().getBytes();
  }

  @Override
  public void createSmall(String name, byte[] content) throws DriverException {
    write(createNew(name, content.length), content);
  }

  @Override
  public void rewriteSmall(String name, byte[] content) throws DriverException {
    requireWritable(name);
    flushFile(name);
    write(writing(name, content.length, Manner.PLAIN), content);
  }

  private static void write(Writing file, byte[] content) throws DriverException {
    try (file) {
      file.write(ByteBuffer.wrap(content));
      file.flush();
    }
  }

  @Override
  public void remove(String name) throws DriverException {
    requireWritable(name);
    var request = S3ClientRequest.of(HttpMethod.DELETE, place.key(name));
    var response = place.send(name, request);
    if (!response.isMissing()) {
      place.done(name, response);
    }
  }

  @Override
  public void move(String from, String to) throws DriverException {
    place.key(to);
    requireWritable(to);
    var source = place.done(from, place.head(from));
    directories.makeFor(to);
    if (place.isFile(to)) {
      throw new DriverException(new DriverError.Exists(to));
    }
    moving.move(from, to, source);
  }

  @Override
  public int giveUp(Instant before, Predicate<String> own) throws DriverException {
    return place.settings().readOnly() ? 0 : new S3StaleUploadCleaner(place).giveUp(before, own);
  }

  @Override
  public Space space() throws DriverException {
    return usage.space();
  }

  @Override
  public boolean isWritable(String directory) throws DriverException {
    return !place.settings().readOnly()
        && (directory.isEmpty() ? directories.lookAtRoot() != null : place.hasKeys(directory));
  }

  private void requireWritable(String name) throws DriverException {
    if (place.settings().readOnly()) {
      throw new DriverException(new DriverError.ReadOnly(name));
    }
  }

  private static DriverException notFound(String name) {
    return new DriverException(new DriverError.NotFound(name));
  }

  @Override
  public void close() {
    usage.close();
    place.client().close();
  }
}
