package io.kintsugi.origin.watch;

import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.FilesChanged;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.driver.StorageDriver.Change;
import io.kintsugi.driver.StorageDriver.Watching;
import io.kintsugi.driver.watch.DirectoryWatchers;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.origin.runtime.OriginIoExecutor;
import io.kintsugi.origin.runtime.ShardOrigin;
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
  private static final Duration AGAIN = Duration.ofSeconds(5);

  /// Starting is slow because every directory must be listed and registered.
  private static final Duration BEGINNING = Duration.ofMinutes(10);

  private final RuntimeEnvironment env;
  private final Context context;
  private final ShardOrigin origin;
  private final OriginIoExecutor threads;
  private final WatchConfig terms;
  private final WatchEventDebouncer settled;
  private @Nullable Watching watching;
  private @Nullable String incarnation;
  private boolean beginning;
  private boolean missed;
  private boolean wanted;
  private boolean closed;

  /// The queue of the current watch. Events from earlier queues are ignored.
  private @Nullable WatchEventQueue inbox;

  public OriginWatcher(
      Context context,
      ShardOrigin origin,
      OriginIoExecutor threads,
      WatchConfig terms,
      SelfWriteFilter own) {
    env = origin.env();
    this.context = context;
    this.origin = origin;
    this.threads = threads;
    this.terms = terms;
    settled = new WatchEventDebouncer(env, own, this::tell);
  }

  /// Starts or stops the watch according to the origin's state.
  public void note(OriginState state) {
    boolean well = state.health().equals("healthy") || state.health().equals("degraded");
    wanted =
        terms.on()
            && !closed
            && well
            && state.marker().equals("ours")
            && state.incarnation() != null;
    if (watching != null && (!wanted || !Objects.equals(incarnation, state.incarnation()))) {
      letGo();
    }
    incarnation = state.incarnation();
    if (wanted && watching == null && !beginning) {
      begin();
    }
  }

  private void begin() {
    beginning = true;
    var ear = new WatchEventQueue(context, StoragePaths.OBJECTS, this::hear);
    inbox = ear;
    threads
        .run(
            BEGINNING,
            () ->
                DirectoryWatchers.begin(
                    origin.driver(),
                    StoragePaths.OBJECTS,
                    terms.interval(),
                    DirectoryWatchers.Told.OF_KNOWN_NAMES,
                    ear),
            Watching::close)
        .onComplete(begun -> {
          beginning = false;
          if (begun.failed()) {
            LOG.debug(
                "Failed to start watch origin={} error={}",
                origin.id(),
                KintsugiException.from(begun.cause()).text());
            again();
          } else if (closed || !wanted || ear != inbox) {
            release(begun.result());
          } else {
            took(begun.result());
          }
        });
  }

  private void took(Watching begun) {
    watching = begun;
    LOG.info("Watch started origin={}", origin.id());
    if (missed) {
      settled.note(new Change.Overflowed(StoragePaths.OBJECTS));
    }
    missed = true;
  }

  private void again() {
    env.after(
        AGAIN,
        () -> {
          if (wanted && !closed && watching == null && !beginning) {
            begin();
          }
        });
  }

  private void hear(WatchEventQueue from, Change change) {
    if (closed || from != inbox) {
      return;
    }
    if (change instanceof Change.Ended(var fault)) {
      LOG.info("Watch ended origin={} reason=\"{}\"", origin.id(), fault.text());
      letGo();
      again();
      return;
    }
    settled.note(change);
  }

  private void tell(WatchEventDebouncer.News news) {
    var life = incarnation;
    if (life != null && !closed) {
      env.bus()
          .publish(
              OriginContract.FILES_CHANGED,
              new FilesChanged(origin.id(), life, news.changed(), news.vanished(), news.unsure()));
    }
  }

  private void letGo() {
    var old = watching;
    watching = null;
    inbox = null;
    if (old != null) {
      release(old);
    }
  }

  private void release(Watching old) {
    threads.release(() -> {
      old.close();
      return true;
    });
  }

  public void close() {
    closed = true;
    wanted = false;
    settled.close();
    letGo();
  }
}
