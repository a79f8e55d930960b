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
import io.vertx.core.internal.VertxInternal;
import io.vertx.core.tracing.TracingPolicy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;

/// The production [StreamTransport]: one registered address, many streams. Registering an address
/// per stream would cost more than most streams do. It closes with its verticle, and tells every
/// other end.
public final class StreamMultiplexer implements StreamTransport, Closeable {
  /// When a stream is given up.
  ///
  /// @param tickMillis how often streams are looked after
  /// @param pingMillis a peer is pinged when it has heard nothing for this long
  /// @param silenceMillis a peer that says nothing for this long is dead
  /// @param stallMillis a stream on which no byte moves for this long is given up, however alive
  ///   its ends are. This is also the floor rate, one byte in that time: a higher one would end
  ///   streams that are slow by nature, such as the findings of a scan; an edge that knows its
  ///   client can ask for more.
  public record Limits(long tickMillis, long pingMillis, long silenceMillis, long stallMillis) {
    public static final Limits USUAL =
        new Limits(1_000, 3_000, 30_000, Duration.ofMinutes(10).toMillis());
  }

  private static final DeliveryOptions OPTIONS =
      new DeliveryOptions()
          .setCodecName(StreamFrame.Codec.NAME)
          .setTracingPolicy(TracingPolicy.IGNORE);

  /// How many reasons are kept for those who have not come yet.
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
    context = ((VertxInternal) vertx).getOrCreateContext().unwrap();
    VertxMessageBus.installCodecs(events);
    address = "blob." + node + "." + TraceContext.fresh();
    registered =
        events.<StreamFrame>consumer(address, message -> receive(message.body())).completion();
    vertx.setPeriodic(limits.tickMillis(), _ -> tick());
    context.addCloseHook(this);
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

  /// Done when other nodes can send here.
  public Future<Void> registered() {
    return registered;
  }

  String address() {
    return address;
  }

  Limits limits() {
    return limits;
  }

  /// The context of the caller, which is this verticle's or one derived from it for a request.
  ContextInternal here() {
    var current = ContextInternal.current();
    if (current == null || !context.equals(current.unwrap()) || !current.isRunningOnContext()) {
      throw new IllegalStateException(
          "a byte stream is used on the context of its verticle only, not on "
              + Thread.currentThread());
    }
    return current;
  }

  void add(StreamEndpoint end) {
    streams.put(end.stream, end);
    if (closed) {
      context.runOnContext(
          _ -> end.finish(unavailable("the other end of the stream was stopped"), true));
    }
  }

  void remove(StreamEndpoint end) {
    streams.remove(end.stream, end);
  }

  /// Keeps the reason of a stream that ended before its other end came.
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
          reasons.getOrDefault(frame.stream(), unavailable("the other end of the stream is gone")));
    }
  }

  /// Ends the stream of one who speaks to a stream that does not know it. The last words of a
  /// stream get no answer, or two hubs would answer each other for ever.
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
    // After this process itself stood still, what the others said meanwhile is yet to be read.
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
          .forEach(end -> end.finish(unavailable("the other end of the stream was stopped"), true));
      completion.succeed();
    });
  }

  private static KintsugiException unavailable(String text) {
    return KintsugiException.of(FailureCode.UNAVAILABLE, text);
  }
}
