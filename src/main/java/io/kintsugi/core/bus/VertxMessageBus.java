package io.kintsugi.core.bus;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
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

  private final Vertx vertx;
  private final EventBus eventBus;
  private final List<Future<Void>> registrations = new ArrayList<>();

  public VertxMessageBus(Vertx vertx) {
    this.vertx = vertx;
    eventBus = vertx.eventBus();
    installCodecs(eventBus);
  }

  /// Makes [#registered] also wait for this registration.
  public void addRegistration(Future<Void> registration) {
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
    eventBus.publish(topic.address(), MessageEnvelope.of(event), options());
  }

  @Override
  public <E extends Record> void subscribe(Topic<E> topic, Consumer<E> listener) {
    var consumer =
        eventBus.<MessageEnvelope>consumer(
            topic.address(),
            message -> {
              TraceContext.set(message.headers().get(TraceContext.HEADER));
              listener.accept(message.body().unwrap(topic.type()));
            });
    registrations.add(consumer.completion());
  }

  @Override
  public <Q extends Record, A extends Record> Future<A> request(
      RpcMethod<Q, A> method, Q request, long timeoutMillis) {
    return eventBus
        .<MessageEnvelope>request(
            method.address(), MessageEnvelope.of(request), options().setSendTimeout(timeoutMillis))
        .map(message -> message.body().unwrap(method.responseType()))
        .recover(cause -> Future.failedFuture(translateFailure(method, cause)));
  }

  @Override
  public <Q extends Record, A extends Record> Future<A> requestWithBody(
      ByteStreamSink body, RpcMethod<Q, A> method, Q request) {
    Promise<A> response = Promise.promise();
    request(method, request, STREAMING_TIMEOUT_MILLIS)
        .onSuccess(response::tryComplete)
        .onFailure(cause -> {
          body.abort(KintsugiException.from(cause));
          response.tryFail(cause);
        });
    body.done()
        .onSuccess(_ ->
            failAfter(
                response,
                method.timeoutMillis(),
                KintsugiException.of(
                    FailureCode.TIMEOUT,
                    "Request to " + method.address() + " timed out after its body was sent")))
        .onFailure(
            cause -> failAfter(response, HANDLER_ERROR_WAIT_MILLIS, KintsugiException.from(cause)));
    return response.future();
  }

  private <A> void failAfter(Promise<A> response, long delayMillis, KintsugiException failure) {
    long timer = vertx.setTimer(delayMillis, _ -> response.tryFail(failure));
    response.future().onComplete(_ -> vertx.cancelTimer(timer));
  }

  @Override
  public <Q extends Record, A extends Record> void handle(
      RpcMethod<Q, A> method, Function<Q, Future<A>> handler) {
    var consumer =
        eventBus.<MessageEnvelope>consumer(
            method.address(), message -> dispatch(method, handler, message));
    registrations.add(consumer.completion());
  }

  /// Invokes the handler and replies even if it throws, because a timeout would leave the outcome
  /// unknown to the caller.
  private static <Q extends Record, A extends Record> void dispatch(
      RpcMethod<Q, A> method, Function<Q, Future<A>> handler, Message<MessageEnvelope> message) {
    TraceContext.set(message.headers().get(TraceContext.HEADER));
    Future.succeededFuture(message.body())
        .compose(body -> handler.apply(body.unwrap(method.requestType())))
        .onSuccess(response -> sendResponse(method, message, response))
        .onFailure(cause -> sendFailure(method, message, cause));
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
    message.fail(failure.code().status(), JsonCodec.encodeToString(FailureBody.of(failure)));
  }

  private static KintsugiException translateFailure(RpcMethod<?, ?> method, Throwable cause) {
    if (!(cause instanceof ReplyException reply)) {
      return KintsugiException.from(cause);
    }
    return switch (reply.failureType()) {
      case TIMEOUT ->
          KintsugiException.of(
              FailureCode.TIMEOUT, "Request to " + method.address() + " timed out");
      case NO_HANDLERS ->
          KintsugiException.of(
              FailureCode.UNAVAILABLE, "No handler is registered for " + method.address());
      case RECIPIENT_FAILURE -> parseFailure(reply);
      case ERROR -> KintsugiException.from(cause);
    };
  }

  private static KintsugiException parseFailure(ReplyException reply) {
    var message = reply.getMessage();
    return FailureBody.parse(message == null ? "" : message);
  }

  @Override
  public Future<Void> registered() {
    return Future.all(registrations).mapEmpty();
  }

  private static DeliveryOptions options() {
    var options =
        new DeliveryOptions()
            .setCodecName(MessageEnvelope.Codec.NAME)
            .setTracingPolicy(TracingPolicy.IGNORE);
    var trace = TraceContext.current();
    return trace == null ? options : options.addHeader(TraceContext.HEADER, trace);
  }
}
