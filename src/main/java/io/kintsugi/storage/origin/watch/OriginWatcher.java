package io.kintsugi.storage.origin.watch;

import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.FilesChanged;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.storage.driver.StorageDriver.Change;
import io.kintsugi.storage.driver.StorageDriver.WatchHandle;
import io.kintsugi.storage.driver.watch.DirectoryWatchers;
import io.kintsugi.storage.origin.config.WatchConfig;
import io.kintsugi.storage.origin.io.OriginIoExecutor;
import io.kintsugi.storage.origin.runtime.ShardOrigin;
import io.vertx.core.Context;
import java.time.Duration;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Publishes external changes to the shard files of an origin while it is owned and healthy or
/// degraded.
///
/// An interrupted watch is restarted and reports an overflow, because events may have been missed.
public final class OriginWatcher {
  private static final Logger LOG = LoggerFactory.getLogger(OriginWatcher.class);
  private static final Duration RETRY_DELAY = Duration.ofSeconds(5);

  /// Starting is slow because every directory must be listed and registered.
  private static final Duration START_TIMEOUT = Duration.ofMinutes(10);

  private final RuntimeEnvironment env;
  private final Context context;
  private final ShardOrigin origin;
  private final OriginIoExecutor executor;
  private final WatchConfig watchConfig;
  private final WatchEventDebouncer debouncer;
  private @Nullable WatchHandle watch;
  private @Nullable String incarnation;
  private boolean starting;
  private boolean watchedBefore;
  private boolean shouldWatch;
  private boolean closed;

  /// The queue of the current watch. Events from earlier queues are ignored.
  private @Nullable WatchEventQueue eventQueue;

  public OriginWatcher(
      Context context, ShardOrigin origin, WatchConfig watchConfig, SelfWriteFilter selfWrites) {
    env = origin.env();
    this.context = context;
    this.origin = origin;
    executor = origin.ioExecutor();
    this.watchConfig = watchConfig;
    debouncer = new WatchEventDebouncer(env, selfWrites, this::publish);
  }

  /// Starts or stops the watch according to the origin's state.
  public void onStateChanged(OriginState state) {
    shouldWatch = watchConfig.enabled() && !closed && state.online() && state.incarnation() != null;
    if (watch != null && (!shouldWatch || !Objects.equals(incarnation, state.incarnation()))) {
      stopWatch();
    }
    incarnation = state.incarnation();
    if (shouldWatch && watch == null && !starting) {
      startWatch();
    }
  }

  private void startWatch() {
    starting = true;
    var queue = new WatchEventQueue(context, StoragePaths.OBJECTS, this::onChange);
    eventQueue = queue;
    executor
        .run(
            START_TIMEOUT,
            () ->
                DirectoryWatchers.start(
                    origin.driver(),
                    StoragePaths.OBJECTS,
                    watchConfig.interval(),
                    DirectoryWatchers.PollScope.EXISTING_PATHS,
                    queue),
            WatchHandle::close)
        .onComplete(started -> {
          starting = false;
          if (started.failed()) {
            LOG.debug(
                "Failed to start watch origin={} error={}",
                origin.id(),
                KintsugiException.from(started.cause()).text());
            scheduleRetry();
          } else if (closed || !shouldWatch || queue != eventQueue) {
            closeAsync(started.result());
          } else {
            onStarted(started.result());
          }
        });
  }

  private void onStarted(WatchHandle started) {
    watch = started;
    LOG.debug("Watch started origin={}", origin.id());
    if (watchedBefore) {
      debouncer.add(new Change.Overflowed(StoragePaths.OBJECTS));
    }
    watchedBefore = true;
  }

  private void scheduleRetry() {
    env.after(
        RETRY_DELAY,
        () -> {
          if (shouldWatch && !closed && watch == null && !starting) {
            startWatch();
          }
        });
  }

  private void onChange(WatchEventQueue queue, Change change) {
    if (closed || queue != eventQueue) {
      return;
    }
    if (change instanceof Change.WatchFailed(var error)) {
      LOG.info("Watch ended origin={} reason=\"{}\"", origin.id(), error.describe());
      stopWatch();
      scheduleRetry();
      return;
    }
    debouncer.add(change);
  }

  private void publish(WatchEventDebouncer.ChangeBatch batch) {
    var currentIncarnation = incarnation;
    if (currentIncarnation != null && !closed) {
      env.bus()
          .publish(
              OriginContract.FILES_CHANGED,
              new FilesChanged(
                  origin.id(),
                  currentIncarnation,
                  batch.changed(),
                  batch.deleted(),
                  batch.overflowed()));
    }
  }

  private void stopWatch() {
    var stopped = watch;
    watch = null;
    eventQueue = null;
    if (stopped != null) {
      closeAsync(stopped);
    }
  }

  private void closeAsync(WatchHandle stopped) {
    executor.runCleanup(stopped::close);
  }

  public void close() {
    closed = true;
    shouldWatch = false;
    debouncer.close();
    stopWatch();
  }
}
