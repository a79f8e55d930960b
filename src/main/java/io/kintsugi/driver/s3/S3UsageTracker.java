package io.kintsugi.driver.s3;

import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver.Space;
import io.kintsugi.driver.s3.client.S3ClientRequest;
import io.kintsugi.driver.s3.client.S3ResponseParser;
import io.vertx.core.Future;
import io.vertx.core.http.HttpMethod;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Estimates a bucket's usage against its configured quota, since S3 has no API for this. Usage is
/// the total from an hourly listing plus this process's writes since then.
final class S3UsageTracker {
  private static final Logger LOG = LoggerFactory.getLogger(S3UsageTracker.class);
  private static final Duration COUNTED_EVERY = Duration.ofHours(1);

  /// The capacity reported for a bucket without a quota: 1 PiB.
  private static final long UNLIMITED_BYTES = 1L << 50;

  private final S3BucketOperations place;
  private final AtomicBoolean counting = new AtomicBoolean();
  private final AtomicLong writtenBytes = new AtomicLong();
  private volatile long countedBytes;
  private volatile long countedNanos;
  private volatile boolean counted;
  private volatile boolean closed;

  S3UsageTracker(S3BucketOperations place) {
    this.place = place;
  }

  Space space() throws DriverException {
    place.requireOpen("");
    long quota = place.settings().quotaBytes();
    if (quota == 0) {
      return new Space(UNLIMITED_BYTES, UNLIMITED_BYTES, -1);
    }
    boolean due = !counted || System.nanoTime() - countedNanos > COUNTED_EVERY.toNanos();
    if (due && !closed && counting.compareAndSet(false, true)) {
      count();
    }
    return new Space(quota, Math.max(0, quota - countedBytes - writtenBytes.get()), -1);
  }

  private void count() {
    long before = writtenBytes.get();
    count(null, 0)
        .onSuccess(bytes -> {
          countedBytes = bytes;
          writtenBytes.addAndGet(-before);
          countedNanos = System.nanoTime();
          counted = true;
        })
        .onFailure(cause -> LOG.debug("Failed to measure bucket usage bucket={}", place.settings().bucket(), cause))
        .onComplete(_ -> counting.set(false));
  }

  private Future<Long> count(@Nullable String token, long bytes) {
    if (closed) {
      return Future.failedFuture("the driver is closed");
    }
    var first =
        S3ClientRequest.of(HttpMethod.GET, "")
            .with("list-type", "2")
            .with("encoding-type", "url")
            .with("prefix", place.settings().prefix());
    return place
        .client()
        .send(token == null ? first : first.with("continuation-token", token))
        .compose(response -> {
          if (!response.isDone()) {
            return Future.failedFuture("the server returned HTTP " + response.status());
          }
          try {
            var found = S3ResponseParser.listing(response.body());
            long sum =
                bytes + found.items().stream().mapToLong(S3ResponseParser.Item::sizeBytes).sum();
            return found.token() == null ? Future.succeededFuture(sum) : count(found.token(), sum);
          } catch (IOException e) {
            return Future.failedFuture(e);
          }
        });
  }

  void landed(long bytes) {
    writtenBytes.addAndGet(bytes);
  }

  void close() {
    closed = true;
  }
}
