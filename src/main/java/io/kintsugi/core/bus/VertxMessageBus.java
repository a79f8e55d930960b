package io.kintsugi.core.bus;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.diagnostics.RequestWaits;
import io.kintsugi.core.diagnostics.TraceContext;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.core.stream.StreamFrame;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.eventbus.DeliveryOptions;
import io.vertx.core.eventbus.EventBus;
import io.vertx.core.eventbus.Message;
import io.vertx.core.eventbus.ReplyException;
import io.vertx.core.tracing.TracingPolicy;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The production [MessageBus], over the Vert.x event bus.
public final class VertxMessageBus implements MessageBus {
  private static final Logger LOG = LoggerFactory.getLogger(VertxMessageBus.class);

  /// Set in tests to serialize local messages as well.
  private static final boolean ALWAYS_JSON = Boolean.getBoolean("kintsugi.bus.json");

  /// The effectively unlimited timeout that applies while a request body is streaming.
  private static final long STREAMING_TIMEOUT_MILLIS = Duration.ofDays(7).toMillis();

  /// How long to wait after a body fails for the handler's error, which is usually more specific.
  private static final long HANDLER_ERROR_WAIT_MILLIS = 500;

  /// Covers the expiry of a lease and the start of its next holder.
  private static final long TAKEOVER_WAIT_MILLIS = 15_000;

  private static final long TAKEOVER_POLL_MILLIS = 100;

  private final Vertx vertx;
  private final ClusterRouter router;
  private final EventBus eventBus;
  private final List<Future<Void>> registrations = new ArrayList<>();
  private final Set<Promise<?>> unanswered = ConcurrentHashMap.newKeySet();

  public VertxMessageBus(Vertx vertx) {
    this.vertx = vertx;
    eventBus = vertx.eventBus();
    router = ClusterRouter.of(vertx);
    installCodecs(eventBus);
  }

  /// Makes [#registered] also wait for this registration.
  public void addRegistration(Future<Void> registration) {
    registrations.removeIf(Future::succeeded);
    registrations.add(registration);
  }

  public static void installCodecs(EventBus eventBus) {
    synchronized (eventBus) {
      try {
        eventBus.registerCodec(new MessageEnvelope.Codec(ALWAYS_JSON));
        eventBus.registerCodec(new StreamFrame.Codec());
      } catch (IllegalStateException e) {
        LOG.trace("Codecs already registered", e);
      }
    }
  }

  @Override
  public <E extends Record> void publish(Topic<E> topic, E event) {
    var envelope = MessageEnvelope.of(event);
    eventBus.publish(topic.address(), envelope, options());
    if (topic.broadcast() && router.isClustered()) {
      router.broadcast(topic.address(), envelope, options());
    }
  }

  @Override
  public <E extends Record> Registration subscribe(Topic<E> topic, Consumer<E> listener) {
    var consumer =
        eventBus.<MessageEnvelope>localConsumer(
            topic.address(),
            message -> {
              if (topic.broadcast() || !message.headers().contains(ClusterRouter.TO_HEADER)) {
                TraceContext.set(message.headers().get(TraceContext.HEADER));
                listener.accept(message.body().unwrap(topic.type()));
              }
            });
    addRegistration(consumer.completion());
    return consumer::unregister;
  }

  @Override
  public <Q extends Record, A extends Record> Future<A> request(
      RpcMethod<Q, A> method, Q request, long timeoutMillis) {
    if (method.scope() == RpcMethod.Scope.ALL_LOCAL) {
      return requestAll(method, request, timeoutMillis);
    }
    if (timeoutMillis < method.timeoutMillis() || method.target() == null) {
      return requestOne(method, request, timeoutMillis);
    }
    Promise<A> response = Promise.promise();
    requestOne(method, request, timeoutMillis + ProgressCheck.MAX_WAIT.toMillis())
        .onComplete(response::tryComplete, response::tryFail);
    failWhenIdle(response, method, timeoutMillis, 0, timeoutMillis);
    return response.future();
  }

  private <Q extends Record, A extends Record> Future<A> requestOne(
      RpcMethod<Q, A> method, Q request, long timeoutMillis) {
    var envelope = MessageEnvelope.of(request);
    var sent = send(method, envelope, options().setSendTimeout(timeoutMillis), 0);
    // A call with a body lasts as long as its client sends.
    boolean timed = envelope.waits != null && timeoutMillis != STREAMING_TIMEOUT_MILLIS;
    return (timed ? countAsWait(method, sent) : sent)
        .map(message -> message.body().unwrap(method.responseType()))
        .recover(cause -> Future.failedFuture(translateFailure(method, cause)));
  }

  private static <T> Future<T> countAsWait(RpcMethod<?, ?> method, Future<T> call) {
    var address = method.address();
    if (address.startsWith("catalog.") || address.startsWith("access.")) {
      return RequestWaits.at(RequestWaits.CATALOG).during(call);
    }
    return address.startsWith("origin.")
        ? RequestWaits.atOrigin(method.target()).during(call)
        : call;
  }

  private <Q extends Record, A extends Record> Future<A> requestAll(
      RpcMethod<Q, A> method, Q request, long timeoutMillis) {
    var responses =
        router.localTargets(method.address()).stream()
            .map(target -> requestOne(method.local().at(target), request, timeoutMillis))
            .toList();
    return responses.isEmpty()
        ? Future.failedFuture(noHandler(method))
        : Future.join(responses).map(_ -> responses.getFirst().result());
  }

  /// Sends a request to the node that the method's scope selects.
  ///
  /// @param waitedMillis how long the request has waited for a singleton to start
  private Future<Message<MessageEnvelope>> send(
      RpcMethod<?, ?> method, MessageEnvelope request, DeliveryOptions options, long waitedMillis) {
    var address = method.address();
    var node = method.node();
    if (node != null && router.isRemote(node)) {
      var peer = router.findPeer(node);
      return peer == null
          ? failLater(PeerLink.unreachable(node))
          : router.request(peer, address, request, options);
    }
    if (method.scope() == RpcMethod.Scope.SAME_LOOP_FIRST) {
      var loop = currentLoop();
      if (router.localTargets(address).contains(loop)) {
        return eventBus.request(method.at(loop).address(), request, options);
      }
    }
    if (node == null
        && router.isClustered()
        && method.scope() != RpcMethod.Scope.LOCAL
        && !router.hasLocalHandler(address)) {
      var peer = router.findHandler(address);
      if (peer != null) {
        return router.request(peer, address, request, options);
      }
      if (method.scope() == RpcMethod.Scope.SINGLETON
          && waitedMillis < TAKEOVER_WAIT_MILLIS
          && options.getSendTimeout() > TAKEOVER_POLL_MILLIS) {
        options.setSendTimeout(options.getSendTimeout() - TAKEOVER_POLL_MILLIS);
        return vertx
            .timer(TAKEOVER_POLL_MILLIS)
            .compose(_ -> send(method, request, options, waitedMillis + TAKEOVER_POLL_MILLIS));
      }
    }
    return eventBus.request(address, request, options);
  }

  private static String currentLoop() {
    return Long.toString(Thread.currentThread().threadId());
  }

  private <T> Future<T> failLater(KintsugiException failure) {
    return vertx.timer(1).compose(_ -> Future.failedFuture(failure));
  }

  @Override
  public <Q extends Record, A extends Record> Future<A> requestWithBody(
      ByteStreamSink body, RpcMethod<Q, A> method, Q request) {
    Promise<A> response = Promise.promise();
    requestOne(method, request, STREAMING_TIMEOUT_MILLIS)
        .onSuccess(response::tryComplete)
        .onFailure(cause -> {
          body.abort(KintsugiException.from(cause));
          response.tryFail(cause);
        });
    body.done()
        .onSuccess(
            _ -> failWhenIdle(response, method, method.timeoutMillis(), 0, method.timeoutMillis()))
        .onFailure(cause ->
            runUnlessComplete(
                response,
                HANDLER_ERROR_WAIT_MILLIS,
                () -> response.tryFail(KintsugiException.from(cause))));
    return response.future();
  }

  /// Fails the response once the method's target has made no progress for the timeout.
  ///
  /// @param delayMillis the time until that can be the case
  private void failWhenIdle(
      Promise<?> response,
      RpcMethod<?, ?> method,
      long timeoutMillis,
      long waitedMillis,
      long delayMillis) {
    runUnlessComplete(
        response,
        delayMillis,
        () -> {
          var target = method.target();
          var idle =
              target == null || waitedMillis > ProgressCheck.MAX_WAIT.toMillis()
                  ? Future.succeededFuture(timeoutMillis)
                  : ProgressCheck.getIdleMillis(this, target);
          idle.onSuccess(idleMillis -> {
            if (idleMillis < timeoutMillis) {
              failWhenIdle(
                  response,
                  method,
                  timeoutMillis,
                  waitedMillis + delayMillis,
                  timeoutMillis - idleMillis);
            } else {
              response.tryFail(timedOut(method));
            }
          });
        });
  }

  private void runUnlessComplete(Promise<?> response, long delayMillis, Runnable task) {
    long timer = vertx.setTimer(delayMillis, _ -> task.run());
    response.future().onComplete(_ -> vertx.cancelTimer(timer));
  }

  @Override
  public <Q extends Record, A extends Record> Registration handle(
      RpcMethod<Q, A> method, Function<Q, Future<A>> handler) {
    if (method.scope() == RpcMethod.Scope.ALL_LOCAL) {
      return handleAt(UUID.randomUUID().toString(), method, handler);
    }
    var consumer =
        eventBus.<MessageEnvelope>localConsumer(
            method.address(), message -> dispatch(method, handler, message));
    if (method.scope() != RpcMethod.Scope.LOCAL) {
      router.addHandler(method.address());
      var removed = new AtomicBoolean();
      // Runs on cancellation and when the verticle is undeployed.
      consumer.endHandler(_ -> {
        if (!removed.getAndSet(true)) {
          router.removeHandler(method.address());
        }
      });
    }
    addRegistration(consumer.completion());
    if (method.scope() != RpcMethod.Scope.SAME_LOOP_FIRST) {
      return consumer::unregister;
    }
    var onLoop = handleAt(currentLoop(), method, handler);
    return () -> {
      onLoop.cancel();
      consumer.unregister();
    };
  }

  /// Gives the handler an address of its own, because Vert.x delivers a request to any one of the
  /// consumers of an address.
  private <Q extends Record, A extends Record> Registration handleAt(
      String target, RpcMethod<Q, A> method, Function<Q, Future<A>> handler) {
    var consumer =
        eventBus.<MessageEnvelope>localConsumer(
            method.at(target).address(), message -> dispatch(method, handler, message));
    var targets = router.localTargets(method.address());
    targets.add(target);
    consumer.endHandler(_ -> targets.remove(target));
    addRegistration(consumer.completion());
    return () -> {
      targets.remove(target);
      consumer.unregister();
    };
  }

  /// Invokes the handler and replies even if it throws, because a timeout would leave the outcome
  /// unknown to the caller.
  private <Q extends Record, A extends Record> void dispatch(
      RpcMethod<Q, A> method, Function<Q, Future<A>> handler, Message<MessageEnvelope> message) {
    TraceContext.set(message.headers().get(TraceContext.HEADER));
    TraceContext.setWaits(message.body().waits);
    Promise<A> outcome = Promise.promise();
    unanswered.add(outcome);
    Future.succeededFuture(message.body())
        .compose(body -> handler.apply(body.unwrap(method.requestType())))
        .onComplete(outcome::tryComplete, outcome::tryFail);
    outcome
        .future()
        .onComplete(_ -> unanswered.remove(outcome))
        .onSuccess(response -> sendResponse(method, message, response))
        .onFailure(cause -> sendFailure(method, message, cause));
  }

  /// Answers for the handlers of a stopped verticle, which would wait for its cancelled timers.
  public void failUnanswered() {
    var text = "The service stopped; the request may or may not have taken effect";
    unanswered.forEach(outcome -> outcome.tryFail(KintsugiException.of(FailureCode.TIMEOUT, text)));
  }

  private static void sendResponse(
      RpcMethod<?, ?> method, Message<MessageEnvelope> message, Record response) {
    try {
      message.reply(MessageEnvelope.of(response), options());
    } catch (RuntimeException e) {
      sendFailure(method, message, e);
    }
  }

  private static void sendFailure(
      RpcMethod<?, ?> method, Message<MessageEnvelope> message, Throwable cause) {
    var failure = KintsugiException.from(cause);
    if (failure.is(FailureCode.INTERNAL_ERROR)) {
      LOG.atError()
          .setCause(cause)
          .addKeyValue("code", failure.code())
          .log("Request handler failed address={}", method.address());
    }
    message.reply(new FailureReply(failure));
  }

  private static KintsugiException translateFailure(RpcMethod<?, ?> method, Throwable cause) {
    if (!(cause instanceof ReplyException reply)) {
      return KintsugiException.from(cause);
    }
    return switch (reply.failureType()) {
      case TIMEOUT -> timedOut(method);
      case NO_HANDLERS -> noHandler(method);
      case RECIPIENT_FAILURE -> parseFailure(reply);
      case ERROR -> KintsugiException.from(cause);
    };
  }

  private static KintsugiException timedOut(RpcMethod<?, ?> method) {
    return KintsugiException.of(
        FailureCode.TIMEOUT, "Request to " + method.address() + " timed out");
  }

  private static KintsugiException noHandler(RpcMethod<?, ?> method) {
    return KintsugiException.unavailable("No handler is registered for " + method.address());
  }

  private static KintsugiException parseFailure(ReplyException reply) {
    if (reply instanceof FailureReply local && !ALWAYS_JSON) {
      return local.failure();
    }
    var message = reply.getMessage();
    return FailureBody.parse(message == null ? "" : message);
  }

  @Override
  public Future<Void> registered() {
    return Future.all(registrations).mapEmpty();
  }

  @Override
  public boolean isClustered() {
    return router.isClustered();
  }

  @Override
  public List<String> reachablePeers() {
    return router.reachablePeers();
  }

  private static DeliveryOptions options() {
    var options =
        MessageEnvelope.options().setLocalOnly(true).setTracingPolicy(TracingPolicy.PROPAGATE);
    var trace = TraceContext.current();
    return trace == null ? options : options.addHeader(TraceContext.HEADER, trace);
  }
}
