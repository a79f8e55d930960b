package io.kintsugi.gateway.s3.notification;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.notification.BucketEventJson;
import io.kintsugi.contract.notification.BucketEvent;
import io.kintsugi.contract.notification.CatalogNotificationContract.EventPage;
import io.kintsugi.gateway.s3.http.S3RequestContext;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.vertx.core.Future;
import io.vertx.core.http.HttpServerResponse;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/// The response to one ListenBucketNotification or ListenNotification: a line of JSON per event.
///
/// The caller is authorized again before each page of events and at each ping. The stream takes
/// events only while its connection has room for them.
final class EventStream {
  private static final int DEFAULT_PING_SECONDS = 5;

  /// Also bounds how long a stream without events outlives the rights of its caller.
  private static final int MAX_PING_SECONDS = 10;

  /// A client that reads nothing for this long is disconnected.
  private static final int MAX_STALLED_SECONDS = 60;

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
  private boolean writing;
  private boolean closed;

  EventStream(
      S3RequestContext context,
      S3Operation operation,
      S3Operation.ListenOptions options,
      NotificationHandlers.Authorizer authorizer,
      long position) {
    this.context = context;
    this.operation = operation;
    this.options = options;
    this.authorizer = authorizer;
    this.position = position;
    response = context.exchange().response();
  }

  String caller() {
    return context.caller();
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
    return !closed && !writing && !response.writeQueueFull();
  }

  /// Sends the events of a page that follows `afterSeq`, unless that would skip any.
  ///
  /// @param generation that of the feed when the page was requested
  void offer(long afterSeq, EventPage page, long generation) {
    if (!isReady() || position < afterSeq || position > page.lastSeq()) {
      return;
    }
    var bucket = operation.bucket();
    var selected =
        page.events().stream()
            .filter(event ->
                event.seq() > position && (bucket == null || bucket.equals(event.bucket())))
            .filter(event -> options.filter().match(event) != null)
            .toList();
    writing = true;
    findPermittedBuckets(selected)
        .onComplete(permitted -> {
          writing = false;
          if (permitted.failed()) {
            close();
          } else if (write(selected, permitted.result())) {
            position = page.lastSeq();
            upToDateGeneration = page.more() ? -1 : generation;
          }
          onReady.run();
        });
  }

  /// A stream of all buckets leaves out those that the caller may not listen to.
  private Future<Set<String>> findPermittedBuckets(List<BucketEvent> events) {
    Set<String> permitted = new HashSet<>();
    var checks =
        events.stream()
            .map(BucketEvent::bucket)
            .distinct()
            .map(bucket ->
                authorizer
                    .authorize(context, new S3Operation.ListenBucketNotification(bucket, options))
                    .map(_ -> permitted.add(bucket))
                    .recover(cause ->
                        operation.bucket() == null
                                && S3GatewayException.from(cause).code()
                                    == S3ErrorCode.ACCESS_DENIED
                            ? Future.succeededFuture(false)
                            : Future.failedFuture(cause)))
            .toList();
    return Future.all(checks).map(permitted);
  }

  /// Returns false if the connection has no room for all of them.
  private boolean write(List<BucketEvent> events, Set<String> permitted) {
    for (var event : events) {
      if (!isReady()) {
        upToDateGeneration = -1;
        return false;
      }
      var name = options.filter().match(event);
      if (name != null && permitted.contains(event.bucket())) {
        response.write(BucketEventJson.forListener(name, event).toBuffer().appendString("\n"));
      }
      position = event.seq();
    }
    return true;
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
      authorizer.authorize(context, operation).onComplete(_ -> ping(), _ -> close());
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
