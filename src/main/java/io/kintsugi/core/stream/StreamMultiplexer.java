package io.kintsugi.core.stream;

import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.ClusterRouter;
import io.kintsugi.core.bus.PeerEvent;
import io.kintsugi.core.bus.VertxMessageBus;
import io.kintsugi.core.diagnostics.TraceContext;
import io.vertx.core.Closeable;
import io.vertx.core.Completable;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.eventbus.DeliveryOptions;
import io.vertx.core.eventbus.EventBus;
import io.vertx.core.internal.ContextInternal;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The production [StreamTransport]. All streams of a verticle share one event bus address, because
/// registering an address costs more than most streams. When the verticle stops, open streams fail
/// and their peers are notified.
///
/// Uses `ContextInternal` because the public API has no close hooks and cannot relate a per-request
/// context to its verticle.
public final class StreamMultiplexer implements StreamTransport, Closeable {
  /// Liveness settings for streams.
  ///
  /// @param tickMillis the interval between timeout checks
  /// @param pingMillis how long an endpoint may send nothing before it sends a ping
  /// @param peerTimeoutMillis how long a peer may send nothing before it is considered dead
  /// @param stallMillis how long a stream with a live peer may transfer no data. There is no
  ///   minimum rate, because streams such as scan findings are inherently slow. Gateways may be
  ///   stricter.
  public record Timeouts(
      long tickMillis, long pingMillis, long peerTimeoutMillis, long stallMillis) {
    public static final Timeouts DEFAULT =
        new Timeouts(1_000, 3_000, 30_000, Duration.ofMinutes(10).toMillis());
  }

  private static final DeliveryOptions OPTIONS = StreamFrame.Codec.options();

  private static final Logger LOG = LoggerFactory.getLogger(StreamMultiplexer.class);
  private static final int MAX_RECENT_FAILURES = 1_024;

  private final EventBus eventBus;
  private final ClusterRouter router;
  private final ContextInternal context;
  private final String address;
  private final Timeouts timeouts;
  private final Future<Void> registered;
  private final Map<Long, StreamEndpoint> streams = new HashMap<>();
  private final Map<Long, KintsugiException> recentFailures =
      new LinkedHashMap<>() {
        @Override
        protected boolean removeEldestEntry(Map.Entry<Long, KintsugiException> eldest) {
          return size() > MAX_RECENT_FAILURES;
        }
      };
  private long lastStreamId;
  private long lastTickNanos;
  private boolean tickScheduled;
  private boolean closed;

  public StreamMultiplexer(Vertx vertx, String node) {
    this(vertx, node, Timeouts.DEFAULT);
  }

  public StreamMultiplexer(Vertx vertx, String node, Timeouts timeouts) {
    this.timeouts = timeouts;
    eventBus = vertx.eventBus();
    context = ((ContextInternal) vertx.getOrCreateContext()).unwrap();
    router = ClusterRouter.of(vertx);
    new VertxMessageBus(vertx).subscribe(PeerEvent.PEER_CHANGED, this::onPeerChanged);
    address = "stream." + node + "." + TraceContext.newId();
    registered =
        eventBus
            .<StreamFrame>localConsumer(address, message -> receive(message.body()))
            .completion();
    context.closeFuture().add(this);
  }

  @Override
  public ByteStreamSink offer() {
    return new BusStreamSink(this, ++lastStreamId);
  }

  @Override
  public ByteStreamSource accept(StreamOffer offer, int windowBytes) {
    var source = new BusStreamSource(this, ++lastStreamId, windowBytes);
    source.accept(new StreamFrame.Address(offer.multiplexer(), offer.streamId()));
    return source;
  }

  @Override
  public ByteStreamSource listen(int windowBytes) {
    return new BusStreamSource(this, ++lastStreamId, windowBytes);
  }

  @Override
  public ByteStreamSink connect(StreamTicket ticket) {
    var sink = new BusStreamSink(this, ++lastStreamId);
    sink.connect(
        new StreamFrame.Address(ticket.multiplexer(), ticket.streamId()), ticket.windowBytes());
    return sink;
  }

  /// Completes when other nodes can reach this multiplexer.
  public Future<Void> registered() {
    return registered;
  }

  String address() {
    return address;
  }

  Timeouts timeouts() {
    return timeouts;
  }

  /// Returns the current context, which must be this verticle's or a per-request duplicate of it.
  ContextInternal requireContext() {
    var current = ContextInternal.current();
    if (current == null || !context.equals(current.unwrap()) || !current.isRunningOnContext()) {
      throw new IllegalStateException(
          "A byte stream must be used on its verticle's context, not on " + Thread.currentThread());
    }
    return current;
  }

  void add(StreamEndpoint endpoint) {
    streams.put(endpoint.streamId, endpoint);
    scheduleTick();
    if (closed) {
      context.runOnContext(
          _ -> endpoint.fail(KintsugiException.unavailable("The stream peer was shut down"), true));
    }
  }

  void remove(StreamEndpoint endpoint) {
    streams.remove(endpoint.streamId, endpoint);
  }

  /// Stores the failure of a stream, to answer its peer's later frames with it.
  void recordFailure(long streamId, KintsugiException reason) {
    recentFailures.put(streamId, reason);
  }

  public int openStreamCount() {
    return streams.size();
  }

  Function<StreamFrame, Future<Void>> senderTo(StreamFrame.Address peer, boolean bulk) {
    return router.isRemote(peer.node())
        ? router.frameSender(peer.node(), peer.multiplexer(), bulk)
        : eventBus.<StreamFrame>sender(peer.multiplexer(), OPTIONS)::write;
  }

  private void onPeerChanged(PeerEvent event) {
    if (!event.reachable()) {
      new ArrayList<>(streams.values())
          .forEach(endpoint -> endpoint.onNodeUnreachable(event.node()));
    }
  }

  private void receive(StreamFrame frame) {
    var endpoint = streams.get(frame.streamId());
    if (endpoint != null) {
      endpoint.receive(frame);
    } else {
      reject(
          frame,
          recentFailures.getOrDefault(
              frame.streamId(), KintsugiException.unavailable("The stream peer no longer exists")));
    }
  }

  /// Fails the sender of an unexpected frame. Terminal frames get no reply, or two multiplexers
  /// would reject each other forever.
  void reject(StreamFrame frame, KintsugiException reason) {
    BufferLease.release(frame.data());
    if (!frame.kind().isTerminal()) {
      var from = new StreamFrame.Address(address, frame.streamId());
      var response =
          new StreamFrame(
              frame.kind().rejectionKind(),
              frame.from().streamId(),
              0,
              from,
              StreamFrame.encodeFailure(reason));
      senderTo(frame.from(), /* bulk= */ false)
          .apply(response)
          .onFailure(cause -> LOG.trace("Failed to reject frame", cause));
    }
  }

  /// Ticks only while there are streams, because every verticle has a multiplexer.
  private void scheduleTick() {
    if (!tickScheduled && !closed && !streams.isEmpty()) {
      tickScheduled = true;
      lastTickNanos = System.nanoTime();
      context.setTimer(timeouts.tickMillis(), _ -> tick());
    }
  }

  private void tick() {
    long now = System.nanoTime();
    // After a pause of this process, frames from live peers may still be waiting in the queue.
    boolean processWasPaused = now - lastTickNanos > timeouts.peerTimeoutMillis() * 1_000_000 / 2;
    tickScheduled = false;
    scheduleTick();
    for (var endpoint : new ArrayList<>(streams.values())) {
      if (processWasPaused) {
        endpoint.recordPeerAlive(now);
      }
      endpoint.tick(now);
    }
  }

  @Override
  public void close(Completable<Void> completion) {
    context.runOnContext(_ -> {
      closed = true;
      new ArrayList<>(streams.values())
          .forEach(endpoint ->
              endpoint.fail(KintsugiException.unavailable("The stream peer was shut down"), true));
      completion.succeed();
    });
  }
}
