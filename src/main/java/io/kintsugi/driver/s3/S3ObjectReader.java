package io.kintsugi.driver.s3;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.driver.s3.client.BlockingFutures;
import io.kintsugi.driver.s3.client.S3ClientRequest;
import io.kintsugi.driver.s3.client.S3ClientResponse;
import io.kintsugi.driver.s3.client.S3ResponseBody;
import io.vertx.core.http.HttpMethod;
import java.nio.ByteBuffer;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/// Reads an S3 object. A random read is one range request; sequential reads are served from a
/// prefetch stream whose window grows.
///
/// All requests are pinned to the ETag seen at open, so reads fail if the object is replaced.
final class S3ObjectReader implements StorageDriver.Reading {
  private static final int AHEAD_BYTES_MIN = 1 << 20;

  /// Bounds the memory used per reader.
  private static final int AHEAD_BYTES_MAX = 4 << 20;

  private final S3BucketOperations place;
  private final String name;
  private final String key;
  private final long sizeBytes;
  private final String etag;

  /// This and the following fields are guarded by `this`.
  private @Nullable Ahead ahead;

  private long lastEnd = -1;
  private int aheadBytes = AHEAD_BYTES_MIN;
  private boolean closed;

  /// An open download and its read position.
  ///
  /// @param reused true if it was started by an earlier read
  private record Ahead(S3ResponseBody download, long position, long end, boolean kept) {}

  S3ObjectReader(S3BucketOperations place, String name, String key, long sizeBytes, String etag) {
    this.place = place;
    this.name = name;
    this.key = key;
    this.sizeBytes = sizeBytes;
    this.etag = etag;
  }

  @Override
  public long sizeBytes() {
    return sizeBytes;
  }

  @Override
  public int read(ByteBuffer target, long position) throws DriverException {
    int length = (int) Math.clamp(sizeBytes - position, 0L, (long) target.remaining());
    if (length == 0) {
      return 0;
    }
    var bytes = target.slice(target.position(), length);
    if (!continued(bytes, position)) {
      var whole = fetch(position, length);
      bytes.put(bytes.position(), whole);
    }
    target.position(target.position() + length);
    return length;
  }

  /// Reads from an existing or new prefetch stream. Returns false if a range request is needed.
  private boolean continued(ByteBuffer target, long position) throws DriverException {
    var stream = take(position, target.remaining());
    if (stream == null) {
      return false;
    }
    try {
      var filled = target.slice();
      stream.download().read(filled);
      if (filled.hasRemaining()) {
        throw new DriverException(new DriverError.Io(name, "the response body is truncated"));
      }
      keep(new Ahead(stream.download(), position + filled.position(), stream.end(), true));
      return true;
    } catch (Exception e) {
      release(stream);
      boolean cut = !(e instanceof TimeoutException || e instanceof InterruptedException);
      if (cut && stream.kept()) {
        // The server may have closed an idle stream. Retry with a range request.
        return false;
      }
      throw place.silence(name, e);
    }
  }

  /// Returns a stream that the caller owns exclusively until it calls [#retain].
  private @Nullable Ahead take(long position, int length) throws DriverException {
    Ahead stale;
    synchronized (this) {
      var found = ahead;
      boolean inTurn = position == lastEnd;
      lastEnd = position + length;
      if (found != null && found.position() == position && found.end() >= position + length) {
        ahead = null;
        return found;
      }
      if (!inTurn || position + length == sizeBytes || closed) {
        return null;
      }
      stale = found;
      ahead = null;
    }
    if (stale != null) {
      release(stale);
    }
    return begin(position, length);
  }

  private @Nullable Ahead begin(long position, int length) throws DriverException {
    if (!place.downloads().tryAcquire()) {
      return null;
    }
    int bytes;
    synchronized (this) {
      bytes = Math.ceilDiv(aheadBytes, length) * length;
      aheadBytes = Math.min(AHEAD_BYTES_MAX, aheadBytes * 2);
    }
    long end = Math.min(sizeBytes, position + bytes);
    try {
      var opening = place.client().open(range(position, end));
      try {
        var opened = BlockingFutures.on(opening, place.settings().timeout().plusSeconds(1));
        var download = opened.download();
        check(opened.response(), position);
        if (download == null) {
          throw place.refusal(name, opened.response());
        }
        if (opened.response().contentLength() > end - position) {
          throw new DriverException(
              new DriverError.Io(name, "the server returned more bytes than requested"));
        }
        return new Ahead(download, position, end, false);
      } catch (Exception e) {
        opening.onSuccess(late -> {
          if (late.download() != null) {
            late.download().close();
          }
        });
        throw e;
      }
    } catch (Exception e) {
      place.downloads().release();
      throw place.silence(name, e);
    }
  }

  private void keep(Ahead stream) {
    Ahead surplus = stream;
    synchronized (this) {
      boolean done = stream.position() == stream.end();
      if (!done && !closed) {
        surplus = ahead;
        ahead = stream;
      }
    }
    if (surplus != null) {
      release(surplus);
    }
  }

  private void release(Ahead stream) {
    stream.download().close();
    place.downloads().release();
  }

  private byte[] fetch(long position, int length) throws DriverException {
    var response = place.range(name, range(position, position + length), length);
    check(response, position);
    if (response.body().length() != length) {
      throw new DriverException(new DriverError.Io(name, "the response body is truncated"));
    }
    return response.body().getBytes();
  }

  private S3ClientRequest range(long position, long end) {
    var request =
        S3ClientRequest.of(HttpMethod.GET, key)
            .header("range", "bytes=" + position + "-" + (end - 1));
    return etag.isEmpty() ? request : request.header("if-match", etag);
  }

  private void check(S3ClientResponse response, long position) throws DriverException {
    boolean whole = response.status() == 200 && position == 0;
    if (response.status() == 206 || whole) {
      if (!etag.isEmpty() && !S3MultipartUpload.isSame(etag, response.etag())) {
        throw new DriverException(new DriverError.Io(name, "the response's ETag does not match the opened object"));
      }
      return;
    }
    throw switch (response.status()) {
      case 200 ->
          new DriverException(
              new DriverError.Io(name, "the server ignored the Range header"));
      case 412, 416 ->
          new DriverException(new DriverError.Io(name, "it was replaced while it was being read"));
      default -> place.refusal(name, response);
    };
  }

  @Override
  public void close() {
    Ahead last;
    synchronized (this) {
      closed = true;
      last = ahead;
      ahead = null;
    }
    if (last != null) {
      release(last);
    }
  }
}
