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
  private static final Duration RECOUNT_INTERVAL = Duration.ofHours(1);

  private final S3BucketOperations bucket;
  private final AtomicBoolean counting = new AtomicBoolean();
  private final AtomicLong writtenBytes = new AtomicLong();
  private volatile long countedBytes;
  private volatile long countedNanos;
  private volatile boolean counted;
  private volatile boolean closed;

  S3UsageTracker(S3BucketOperations bucket) {
    this.bucket = bucket;
  }

  Space space() throws DriverException {
    bucket.requireOpen("");
    long quota = bucket.settings().quotaBytes();
    if (quota == 0) {
      return Space.UNKNOWN;
    }
    boolean due = !counted || System.nanoTime() - countedNanos > RECOUNT_INTERVAL.toNanos();
    if (due && !closed && counting.compareAndSet(false, true)) {
      startRecount();
    }
    return new Space(quota, Math.max(0, quota - countedBytes - writtenBytes.get()), -1);
  }

  private void startRecount() {
    long before = writtenBytes.get();
    sumObjectSizes(null, 0)
        .onSuccess(bytes -> {
          countedBytes = bytes;
          writtenBytes.addAndGet(-before);
          countedNanos = System.nanoTime();
          counted = true;
        })
        .onFailure(cause ->
            LOG.debug(
                "Failed to measure bucket usage bucket={}", bucket.settings().bucket(), cause))
        .onComplete(_ -> counting.set(false));
  }

  private Future<Long> sumObjectSizes(@Nullable String token, long bytes) {
    if (closed) {
      return Future.failedFuture("the driver is closed");
    }
    var request =
        S3ClientRequest.of(HttpMethod.GET, "")
            .withQuery("list-type", "2")
            .withQuery("encoding-type", "url")
            .withQuery("prefix", bucket.settings().prefix());
    return bucket
        .client()
        .send(token == null ? request : request.withQuery("continuation-token", token))
        .compose(response -> {
          if (!response.isSuccess()) {
            return Future.failedFuture("the server returned HTTP " + response.status());
          }
          try {
            var listing = S3ResponseParser.parseListing(response.body());
            long sum =
                bytes
                    + listing.items().stream()
                        .mapToLong(S3ResponseParser.ObjectSummary::sizeBytes)
                        .sum();
            return listing.token() == null
                ? Future.succeededFuture(sum)
                : sumObjectSizes(listing.token(), sum);
          } catch (IOException e) {
            return Future.failedFuture(e);
          }
        });
  }

  void recordWrite(long bytes) {
    writtenBytes.addAndGet(bytes);
  }

  void close() {
    closed = true;
  }
}
