package io.kintsugi.storage.driver.s3;

import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver.Space;
import io.kintsugi.storage.driver.support.OperationBudget;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Estimates a bucket's usage against its configured quota, since S3 has no API for this. Usage is
/// the total from a listing plus this process's writes since then.
///
/// A listing costs one request per thousand objects. It is repeated weekly, or daily after
/// removals, and hourly only if those may have freed space that is about to be needed.
final class S3UsageTracker {
  private static final Logger LOG = LoggerFactory.getLogger(S3UsageTracker.class);
  private static final double NEARLY_FULL = 0.8;
  private static final Duration MAX_RECOUNT_DURATION = Duration.ofDays(1);

  private final S3BucketOperations bucket;
  private final AtomicBoolean counting = new AtomicBoolean();
  private final AtomicLong writtenBytes = new AtomicLong();
  private volatile long countedBytes;
  private volatile long countedNanos;
  private volatile boolean counted;
  private volatile boolean removedSinceCount;

  S3UsageTracker(S3BucketOperations bucket) {
    this.bucket = bucket;
  }

  Space space() throws DriverException {
    bucket.requireOpen("");
    long quota = bucket.settings().quotaBytes();
    if (quota == 0) {
      return Space.UNKNOWN;
    }
    var interval = recountInterval(countedBytes + writtenBytes.get() >= quota * NEARLY_FULL);
    boolean due = !counted || System.nanoTime() - countedNanos > interval.toNanos();
    if (due && counting.compareAndSet(false, true)) {
      startRecount();
    }
    return new Space(quota, Math.max(0, quota - countedBytes - writtenBytes.get()), -1);
  }

  private Duration recountInterval(boolean nearlyFull) {
    if (removedSinceCount) {
      return nearlyFull ? Duration.ofHours(1) : Duration.ofDays(1);
    }
    // Another program may have made room.
    return nearlyFull ? Duration.ofDays(1) : Duration.ofDays(7);
  }

  /// The listing has its own thread: it can take hours, and parsing would block an event loop.
  private void startRecount() {
    long before = writtenBytes.get();
    Thread.ofPlatform().daemon().name("s3-usage").start(() -> recount(before));
  }

  private void recount(long writtenBeforeBytes) {
    removedSinceCount = false;
    try {
      countedBytes = sumObjectSizes();
      writtenBytes.addAndGet(-writtenBeforeBytes);
      countedNanos = System.nanoTime();
      counted = true;
    } catch (DriverException e) {
      LOG.debug("Failed to measure bucket usage bucket={}", bucket.settings().bucket(), e);
    } finally {
      counting.set(false);
    }
  }

  /// Stops at the quota, beyond which the sum makes no difference.
  private long sumObjectSizes() throws DriverException {
    long quota = bucket.settings().quotaBytes();
    var budget = new OperationBudget("", MAX_RECOUNT_DURATION, System::nanoTime);
    var params = new HashMap<>(Map.of("prefix", bucket.settings().prefix()));
    long bytes = 0;
    while (true) {
      var listing = bucket.list("", params);
      budget.recordResponse(!listing.items().isEmpty());
      for (var item : listing.items()) {
        bytes += Math.clamp(item.sizeBytes(), 0, quota - bytes);
      }
      if (listing.token() == null || bytes == quota) {
        return bytes;
      }
      params.put("continuation-token", listing.token());
    }
  }

  void recordRemoval() {
    removedSinceCount = true;
  }

  void recordWrite(long bytes) {
    writtenBytes.addAndGet(bytes);
  }
}
