package io.kintsugi.gateway.s3.notification;

import io.kintsugi.contract.notification.CatalogNotificationContract;
import io.kintsugi.contract.notification.CatalogNotificationContract.ReadEvents;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import java.time.Duration;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;

/// Reads the change log for the event streams of one gateway instance.
///
/// Each stream has its own position in the log, which is its only queue. One that cannot keep up
/// falls behind without using memory or delaying others. One read is under way at a time, for the
/// streams in turn, and serves every stream whose position it covers.

final class EventFeed {
  private static final int MAX_STREAMS = 400;
  private static final int MAX_STREAMS_PER_CALLER = 100;
  private static final Duration TICK = Duration.ofSeconds(1);

  private final RuntimeEnvironment env;

  /// In the order of their turns.
  private final Set<EventStream> streams = new LinkedHashSet<>();

  private RuntimeEnvironment.Timer ticker = () -> false;
  private boolean reading;

  /// Counts the hints. A stream is up to date if it has reached the end of the log since the last.
  private long generation;

  /// Set after a failed read, which the next tick repeats.
  private boolean paused;

  EventFeed(RuntimeEnvironment env) {
    this.env = env;
    env.bus().subscribe(CatalogNotificationContract.EVENTS_AVAILABLE, _ -> onEventsAvailable());
  }

  /// Starts the stream. Throws SlowDown if there are too many.
  void add(EventStream stream) {
    long sameCaller =
        streams.stream().filter(other -> other.caller().equals(stream.caller())).count();
    if (streams.size() >= MAX_STREAMS || sameCaller >= MAX_STREAMS_PER_CALLER) {
      throw S3GatewayException.of(
          S3ErrorCode.SLOW_DOWN, "Too many clients are listening for events.");
    }
    if (streams.isEmpty()) {
      ticker = env.every(TICK, this::tick);
    }
    streams.add(stream);
    stream.start(this::readNext, () -> remove(stream));
    readNext();
  }

  private void remove(EventStream stream) {
    if (streams.remove(stream) && streams.isEmpty()) {
      ticker.cancel();
    }
  }

  private void onEventsAvailable() {
    generation++;
    readNext();
  }

  /// A hint from another node can be lost, so a cluster also polls.
  private void tick() {
    paused = false;
    if (env.bus().isClustered()) {
      generation++;
    }
    List.copyOf(streams).forEach(EventStream::tick);
    readNext();
  }

  private void readNext() {
    if (reading || paused || streams.isEmpty()) {
      return;
    }
    var next =
        streams.stream().filter(stream -> stream.wantsEvents(generation)).findFirst().orElse(null);
    if (next == null) {
      return;
    }
    streams.remove(next);
    streams.add(next);
    reading = true;
    long afterSeq = next.position();
    long readGeneration = generation;
    env.bus()
        .request(CatalogNotificationContract.READ_EVENTS, new ReadEvents(afterSeq))
        .onComplete(read -> {
          if (read.succeeded()) {
            List.copyOf(streams)
                .forEach(stream -> stream.offer(afterSeq, read.result(), readGeneration));
          } else if (RetryPolicy.isRetryable(KintsugiException.from(read.cause()))) {
            paused = true;
          } else {
            next.close();
          }
          reading = false;
          readNext();
        });
  }
}
