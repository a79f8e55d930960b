package io.kintsugi.gateway.s3.notification;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.common.notification.BucketEventJson;
import io.kintsugi.common.notification.EventMatcher;
import io.kintsugi.contract.notification.BucketEvent;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.gateway.s3.http.S3RequestContext;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.kintsugi.gateway.web.document.BucketDocuments;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpServerResponse;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Queue;

/// The response to one ListenBucketNotification or ListenNotification: a line of JSON per event.
///
/// The caller is authorized again every ten seconds, and before the events of a bucket are matched.
/// They are matched and encoded on the compute pool, and only while the connection has room.
final class EventStream {
  private static final int DEFAULT_PING_SECONDS = 5;

  private static final int MAX_PING_SECONDS = 10;

  /// Bounds how long a stream without events outlives the rights of its caller.
  private static final int AUTHORIZATION_SECONDS = 10;

  /// A client that reads nothing for this long is disconnected.
  private static final int MAX_STALLED_SECONDS = 60;

  private static final int CHUNK_BYTES = 32 * 1024;

  private final RuntimeEnvironment env;
  private final EventMatcher matcher;
  private final S3RequestContext context;
  private final S3Operation operation;
  private final S3Operation.ListenOptions options;
  private final NotificationHandlers.Authorizer authorizer;
  private final HttpServerResponse response;
  private Runnable onReady = () -> {};
  private Runnable onClosed = () -> {};
  private long position;
  private long upToDateGeneration = -1;
  private int secondsSincePing;
  private int stalledSeconds;
  private int secondsSinceAuthorization;
  private boolean closed;

  EventStream(
      RuntimeEnvironment env,
      S3RequestContext context,
      S3Operation operation,
      S3Operation.ListenOptions options,
      NotificationHandlers.Authorizer authorizer,
      long position) {
    this.env = env;
    this.context = context;
    this.operation = operation;
    this.options = options;
    this.authorizer = authorizer;
    this.position = position;
    matcher = new EventMatcher(options.filter());
    response = context.exchange().response();
  }

  /// Returns the caller's name, which is empty for all anonymous callers.
  String user() {
    return context.authenticated().principal().user();
  }

  boolean hasAllBuckets() {
    return operation.bucket() == null;
  }

  /// Returns the last change that the stream has passed.
  long position() {
    return position;
  }

  /// Starts the response.
  ///
  /// @param ready runs when the stream may want events again
  void start(Runnable ready, Runnable afterClose) {
    onReady = ready;
    onClosed = afterClose;
    if (!context.exchange().tryStartStream("text/event-stream")) {
      close();
      return;
    }
    context.exchange().onDisconnect(this::close);
    response.drainHandler(_ -> {
      stalledSeconds = 0;
      onReady.run();
    });
    // Sends the headers. The space becomes part of the first line, where JSON allows it.
    response.write(" ");
  }

  boolean wantsEvents(long generation) {
    return upToDateGeneration < generation && isReady();
  }

  private boolean isReady() {
    return !closed && !response.writeQueueFull();
  }

  /// Sends the events of a page, unless that would skip any. Never fails.
  Future<Void> offer(EventFeed.IndexedPage page) {
    if (!isReady() || position < page.afterSeq() || position > page.lastSeq()) {
      return Future.succeededFuture();
    }
    var unsent = new PriorityQueue<>(Comparator.comparingLong(BucketEvent::seq));
    return SequentialFutures.forEach(
            page.eventsOf(operation.bucket()), events -> addIfPermitted(events, unsent))
        .compose(_ -> SequentialFutures.repeat(() -> writeChunk(unsent)))
        .andThen(sent -> {
          if (sent.failed()) {
            close();
          } else {
            position = unsent.isEmpty() ? page.lastSeq() : unsent.element().seq() - 1;
            upToDateGeneration = unsent.isEmpty() && !page.more() ? page.generation() : -1;
          }
        })
        .otherwiseEmpty();
  }

  /// A stream of all buckets leaves out those that the caller may not listen to.
  private Future<?> addIfPermitted(List<BucketEvent> events, Queue<BucketEvent> unsent) {
    var last = events.getLast();
    if (closed || last.seq() <= position) {
      return Future.succeededFuture();
    }
    return authorizer
        .authorize(context, new S3Operation.ListenBucketNotification(last.bucket(), options))
        .map(bucket ->
            unsent.addAll(
                events.stream()
                    .filter(event -> event.seq() > position && isCoveredBy(bucket, event))
                    .toList()))
        .recover(cause ->
            hasAllBuckets() && S3GatewayException.from(cause).code() == S3ErrorCode.ACCESS_DENIED
                ? Future.succeededFuture(false)
                : Future.failedFuture(cause));
  }

  /// The right to listen to a bucket does not cover an earlier one of its name, whose events a
  /// stream that has fallen behind may have yet to pass.
  private boolean isCoveredBy(BucketDocuments bucket, BucketEvent event) {
    return !bucket.wasNamedAfter(event.time(), env.clock().instant())
        || AccessPolicy.isAdministratorOrRootKey(context.authenticated().principal());
  }

  /// Returns false if nothing is left or the connection has no room.
  private Future<Boolean> writeChunk(Queue<BucketEvent> unsent) {
    if (unsent.isEmpty() || !isReady()) {
      return Future.succeededFuture(false);
    }
    return env.compute(() -> encodeChunk(unsent))
        .map(lines -> {
          if (!closed && lines.length() > 0) {
            response.write(lines);
          }
          return true;
        });
  }

  private Buffer encodeChunk(Queue<BucketEvent> unsent) {
    var lines = Buffer.buffer();
    while (!unsent.isEmpty() && lines.length() < CHUNK_BYTES) {
      var event = unsent.remove();
      var name = matcher.match(event);
      if (name != null) {
        lines.appendBuffer(BucketEventJson.forListener(name, event).toBuffer()).appendString("\n");
      }
    }
    return lines;
  }

  /// Called once a second.
  void tick() {
    if (closed) {
      return;
    }
    stalledSeconds = response.writeQueueFull() ? stalledSeconds + 1 : 0;
    int pingSeconds =
        Math.min(MAX_PING_SECONDS, requireNonNullElse(options.pingSeconds(), DEFAULT_PING_SECONDS));
    if (stalledSeconds > MAX_STALLED_SECONDS) {
      close();
    } else if (++secondsSincePing >= pingSeconds) {
      secondsSincePing = 0;
      ping();
    }
    if (++secondsSinceAuthorization == AUTHORIZATION_SECONDS) {
      authorizer
          .authorize(context, operation)
          .onComplete(_ -> secondsSinceAuthorization = 0, _ -> close());
    }
  }

  private void ping() {
    if (!closed && !response.writeQueueFull()) {
      response.write(options.pingSeconds() == null ? " " : "{\"Records\":null}\n");
    }
  }

  /// Ends the response. MinIO's clients then connect again, and learn the reason if it persists.
  void close() {
    if (closed) {
      return;
    }
    closed = true;
    onClosed.run();
    if (response.closed()) {
      return;
    }
    if (response.writeQueueFull()) {
      context.exchange().abort();
    } else {
      context.exchange().idleTracker().restart();
      response.end();
    }
  }
}
