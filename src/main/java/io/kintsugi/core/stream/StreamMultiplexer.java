package io.kintsugi.core.stream;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.VertxMessageBus;
import io.kintsugi.core.diagnostics.TraceContext;
import io.vertx.core.Closeable;
import io.vertx.core.Completable;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.eventbus.DeliveryOptions;
import io.vertx.core.eventbus.EventBus;
import io.vertx.core.eventbus.MessageProducer;
import io.vertx.core.internal.ContextInternal;
import io.vertx.core.tracing.TracingPolicy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;

/// The production [StreamTransport]. All streams of a verticle share one event bus address, because
/// registering an address costs more than most streams. When the verticle stops, open streams fail
/// and their peers are notified.
public final class StreamMultiplexer implements StreamTransport, Closeable {
  /// Liveness settings for streams.
  ///
  /// @param tickMillis the interval between timeout checks
  /// @param pingMillis how long an endpoint may send nothing before it sends a ping
  /// @param peerTimeoutMillis how long a peer may send nothing before it is considered dead
  /// @param stallMillis how long a stream with a live peer may transfer no data. There is no
  ///     minimum rate, because streams such as scan findings are inherently slow. Gateways may be
  ///     stricter.
  public record Limits(long tickMillis, long pingMillis, long silenceMillis, long stallMillis) {
    public static final Limits USUAL =
        new Limits(1_000, 3_000, 30_000, Duration.ofMinutes(10).toMillis());
  }

  private static final DeliveryOptions OPTIONS =
      new DeliveryOptions()
          .setCodecName(StreamFrame.Codec.NAME)
          .setTracingPolicy(TracingPolicy.IGNORE);

  private static final int REASONS_MAX = 1_024;

  private final EventBus events;
  private final ContextInternal context;
  private final String address;
  private final Limits limits;
  private final Future<Void> registered;
  private final Map<Long, StreamEndpoint> streams = new HashMap<>();
  private final Map<Long, KintsugiException> reasons =
      new LinkedHashMap<>() {
        @Override
        protected boolean removeEldestEntry(Map.Entry<Long, KintsugiException> eldest) {
          return size() > REASONS_MAX;
        }
      };
  private long lastStream;
  private long tickedNanos = System.nanoTime();
  private boolean closed;

  public StreamMultiplexer(Vertx vertx, String node) {
    this(vertx, node, Limits.USUAL);
  }

  public StreamMultiplexer(Vertx vertx, String node, Limits limits) {
    this.limits = limits;
    events = vertx.eventBus();
    context = ((ContextInternal) vertx.getOrCreateContext()).unwrap();
    VertxMessageBus.installCodecs(events);
    address = "blob." + node + "." + TraceContext.fresh();
    registered =
        events.<StreamFrame>consumer(address, message -> receive(message.body())).completion();
    vertx.setPeriodic(limits.tickMillis(), _ -> tick());
    context.closeFuture().add(this);
  }

  @Override
  public ByteStreamSink offer() {
    return new BusStreamSink(this, ++lastStream);
  }

  @Override
  public ByteStreamSource accept(StreamOffer offer, int windowBytes) {
    var source = new BusStreamSource(this, ++lastStream, windowBytes);
    source.accept(new StreamFrame.Address(offer.hub(), offer.stream()));
    return source;
  }

  @Override
  public ByteStreamSource await(int windowBytes) {
    return new BusStreamSource(this, ++lastStream, windowBytes);
  }

  @Override
  public ByteStreamSink connect(StreamTicket ticket) {
    var sink = new BusStreamSink(this, ++lastStream);
    sink.connect(new StreamFrame.Address(ticket.hub(), ticket.stream()), ticket.windowBytes());
    return sink;
  }

  /// Completes when other nodes can reach this multiplexer.
  public Future<Void> registered() {
    return registered;
  }

  String address() {
    return address;
  }

  Limits limits() {
    return limits;
  }

  /// Returns the current context, which must be this verticle's or a per-request duplicate of it.
  ContextInternal here() {
    var current = ContextInternal.current();
    if (current == null || !context.equals(current.unwrap()) || !current.isRunningOnContext()) {
      throw new IllegalStateException(
          "A byte stream must be used on its verticle's context, not on " + Thread.currentThread());
    }
    return current;
  }

  void add(StreamEndpoint end) {
    streams.put(end.stream, end);
    if (closed) {
      context.runOnContext(
          _ -> end.finish(unavailable("The stream peer was shut down"), true));
    }
  }

  void remove(StreamEndpoint end) {
    streams.remove(end.stream, end);
  }

  /// Stores the failure of a stream whose peer has not connected yet, to report it later.
  void remember(long stream, KintsugiException reason) {
    reasons.put(stream, reason);
  }

  public int open() {
    return streams.size();
  }

  MessageProducer<StreamFrame> road(String hub) {
    return events.sender(hub, OPTIONS);
  }

  private void receive(StreamFrame frame) {
    var end = streams.get(frame.stream());
    if (end != null) {
      end.receive(frame);
    } else {
      turnAway(
          frame,
          reasons.getOrDefault(frame.stream(), unavailable("The stream peer no longer exists")));
    }
  }

  /// Fails the sender of an unexpected frame. Terminal frames get no reply, or two multiplexers
  /// would reject each other forever.
  void turnAway(StreamFrame frame, KintsugiException reason) {
    if (!frame.kind().isLast()) {
      var from = new StreamFrame.Address(address, frame.stream());
      var response =
          new StreamFrame(
              frame.kind().refusal(), frame.from().stream(), 0, from, StreamFrame.reason(reason));
      events.send(frame.from().hub(), response, OPTIONS);
    }
  }

  private void tick() {
    long now = System.nanoTime();
    // After a pause of this process, frames from live peers may still be waiting in the queue.
    boolean stoodStill = now - tickedNanos > limits.silenceMillis() * 1_000_000 / 2;
    tickedNanos = now;
    for (var end : new ArrayList<>(streams.values())) {
      if (stoodStill) {
        end.heard(now);
      }
      end.tick(now);
    }
  }

  @Override
  public void close(Completable<Void> completion) {
    context.runOnContext(_ -> {
      closed = true;
      new ArrayList<>(streams.values())
          .forEach(end -> end.finish(unavailable("The stream peer was shut down"), true));
      completion.succeed();
    });
  }

  private static KintsugiException unavailable(String text) {
    return KintsugiException.of(FailureCode.UNAVAILABLE, text);
  }
}
