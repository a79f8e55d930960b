package io.kintsugi.core.bus;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.diagnostics.TraceContext;
import io.kintsugi.core.stream.StreamOffer;
import io.kintsugi.testing.ExpectedErrors;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Deployable;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.internal.ContextInternal;
import io.vertx.core.internal.VertxInternal;
import io.vertx.junit5.VertxExtension;
import io.vertx.junit5.VertxTestContext;
import java.time.Duration;
import java.util.ArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/// Tests requests, failures and streamed bodies within one JVM (F1, F2).
@ExtendWith(VertxExtension.class)
@ExpectedErrors("a bug")
class MessageBusTest {
  record CountRequest(String text, StreamOffer body) {}

  record EchoRequest(String text) {}

  record EchoResponse(String text) {}

  private static final RpcMethod<EchoRequest, EchoResponse> ECHO =
      new RpcMethod<>("test.call.echo.v1", EchoRequest.class, EchoResponse.class);
  private static final RpcMethod<CountRequest, EchoResponse> COUNT =
      new RpcMethod<>("test.call.count.v1", CountRequest.class, EchoResponse.class);

  @Test
  void requestReceivesResponse(Vertx vertx, VertxTestContext test) {
    var env = VertxEnvironment.of(vertx, TestVerticles.PROCESS);
    env.bus().handle(ECHO, q -> Future.succeededFuture(new EchoResponse(q.text() + "!")));
    env.bus()
        .request(ECHO, new EchoRequest("hello"))
        .onComplete(
            test.succeeding(response ->
                test.verify(() -> {
                  assertThat(response.text()).isEqualTo("hello!");
                  test.completeNow();
                })));
  }

  @Test
  void stoppedVerticleAnswersItsOpenRequests(Vertx vertx) {
    var received = Promise.<Void>promise();
    Deployable verticle =
        _ -> {
          var own = VertxEnvironment.of(vertx, TestVerticles.PROCESS).bus();
          own.handle(ECHO, _ -> Future.future(_ -> received.complete()));
          return own.registered();
        };
    var id = vertx.deployVerticle(verticle).await();
    var response = new VertxMessageBus(vertx).request(ECHO, new EchoRequest("x"));
    received.future().await();

    vertx.undeploy(id).await();

    assertThatThrownBy(response::await).hasMessageContaining("The service stopped");
  }

  @Test
  void allLocalRequestWaitsForEveryCurrentHandler(Vertx vertx) {
    var bus = VertxEnvironment.of(vertx, TestVerticles.PROCESS).bus();
    var method = ECHO.allLocal();
    var request = new EchoRequest("x");
    assertThatThrownBy(() -> bus.request(method, request).await())
        .hasMessageContaining("No handler");

    var calls = new AtomicInteger();
    bus.handle(
        method, _ -> Future.succeededFuture(new EchoResponse("call " + calls.incrementAndGet())));
    var silent = bus.handle(method, _ -> Promise.<EchoResponse>promise().future());
    assertThatThrownBy(() -> bus.request(method, request, 200).await())
        .hasMessageContaining("timed out");

    silent.cancel();
    assertThat(bus.request(method, request).await().text()).isEqualTo("call 2");
  }

  @Test
  void failurePreservesCodeMessageAndDetails(Vertx vertx, VertxTestContext test) {
    var env = VertxEnvironment.of(vertx, TestVerticles.PROCESS);
    env.bus()
        .handle(
            ECHO,
            _ ->
                Future.failedFuture(
                    KintsugiException.of(FailureCode.NOT_FOUND, "no bucket b", "what", "bucket")));
    env.bus()
        .request(ECHO, new EchoRequest("x"))
        .onComplete(
            test.failing(cause ->
                test.verify(() -> {
                  var failure = KintsugiException.from(cause);
                  assertThat(failure.code()).isEqualTo(FailureCode.NOT_FOUND);
                  assertThat(failure.text()).isEqualTo("no bucket b");
                  assertThat(failure.detail("what")).isEqualTo("bucket");
                  test.completeNow();
                })));
  }

  @Test
  void missingHandlerFailsWithUnavailable(Vertx vertx, VertxTestContext test) {
    var env = VertxEnvironment.of(vertx, TestVerticles.PROCESS);
    env.bus()
        .request(ECHO, new EchoRequest("x"))
        .onComplete(
            test.failing(cause ->
                test.verify(() -> {
                  assertThat(KintsugiException.from(cause).code())
                      .isEqualTo(FailureCode.UNAVAILABLE);
                  test.completeNow();
                })));
  }

  @Test
  void responseFollowsStreamedBody(Vertx vertx, VertxTestContext test) {
    vertx.runOnContext(_ -> {
      var env = VertxEnvironment.of(vertx, TestVerticles.PROCESS);
      env.bus().handle(COUNT, request -> count(env, request));
      var sink = env.streams().offer();
      var response = env.bus().requestWithBody(sink, COUNT, new CountRequest("go", sink.offer()));
      var writes = new ArrayList<Future<Void>>();
      for (int i = 0; i < 100; i++) {
        writes.add(sink.write(Buffer.buffer("x".repeat(10_000))));
      }
      Future.all(writes)
          .compose(_ -> sink.end())
          .compose(_ -> response)
          .onComplete(
              test.succeeding(counted ->
                  test.verify(() -> {
                    assertThat(counted.text()).isEqualTo("1000000");
                    test.completeNow();
                  })));
    });
  }

  private static Future<EchoResponse> count(RuntimeEnvironment env, CountRequest request) {
    var promise = Promise.<EchoResponse>promise();
    long[] bytes = {0};
    env.streams()
        .accept(request.body(), 64 * 1024)
        .handler(buffer -> bytes[0] += buffer.length())
        .exceptionHandler(promise::tryFail)
        .endHandler(_ -> promise.complete(new EchoResponse(Long.toString(bytes[0]))));
    return promise.future();
  }

  @Test
  void abortedBodyFailsHandlerAndCaller(Vertx vertx, VertxTestContext test) {
    vertx.runOnContext(_ -> {
      var env = VertxEnvironment.of(vertx, TestVerticles.PROCESS);
      env.bus().handle(COUNT, request -> count(env, request));
      var sink = env.streams().offer();
      var response = env.bus().requestWithBody(sink, COUNT, new CountRequest("go", sink.offer()));
      var written = sink.write(Buffer.buffer("half"));
      written.onComplete(
          _ -> sink.abort(KintsugiException.of(FailureCode.CANCELLED, "client disconnected")));
      response.onComplete(
          test.failing(cause ->
              test.verify(() -> {
                assertThat(KintsugiException.from(cause).code()).isEqualTo(FailureCode.CANCELLED);
                test.completeNow();
              })));
    });
  }

  @Test
  void bodyAbortedBeforeAcceptFailsHandlerImmediately(Vertx vertx, VertxTestContext test) {
    vertx.runOnContext(_ -> {
      var env = VertxEnvironment.of(vertx, TestVerticles.PROCESS);
      env.bus()
          .handle(
              COUNT,
              request ->
                  count(env, request)
                      .onComplete(
                          test.failing(cause ->
                              test.verify(() -> {
                                assertThat(KintsugiException.from(cause).code())
                                    .isEqualTo(FailureCode.CANCELLED);
                                test.completeNow();
                              }))));
      var sink = env.streams().offer();
      var response = env.bus().requestWithBody(sink, COUNT, new CountRequest("go", sink.offer()));
      sink.abort(KintsugiException.of(FailureCode.CANCELLED, "never mind"));
      response.onSuccess(_ -> test.failNow("Request with an aborted body succeeded"));
    });
  }

  @Test
  void throwingHandlerStillResponds(Vertx vertx, VertxTestContext test) {
    var env = VertxEnvironment.of(vertx, TestVerticles.PROCESS);
    env.bus()
        .handle(
            ECHO,
            q ->
                switch (q.text()) {
                  case "at once" -> throw new IllegalStateException("a bug");
                  case "an error" -> throw new AssertionError("a bug");
                  case "its own" -> throw KintsugiException.of(FailureCode.CONFLICT, "not now");
                  default ->
                      Future.succeededFuture()
                          .compose(_ -> {
                            throw new IllegalStateException("a bug");
                          });
                });
    Future.all(
            assertFails(env, "at once", FailureCode.INTERNAL_ERROR),
            assertFails(env, "an error", FailureCode.INTERNAL_ERROR),
            assertFails(env, "its own", FailureCode.CONFLICT),
            assertFails(env, "in a chain", FailureCode.INTERNAL_ERROR))
        .onComplete(test.succeedingThenComplete());
  }

  private static Future<Void> assertFails(RuntimeEnvironment env, String text, FailureCode code) {
    return env.bus()
        .request(ECHO, new EchoRequest(text))
        .transform(result -> {
          assertThat(result.cause()).isInstanceOf(KintsugiException.class);
          assertThat(KintsugiException.from(result.cause()).code()).isEqualTo(code);
          return Future.<Void>succeededFuture();
        });
  }

  @Test
  void timesOutWhenHandlerHangsAfterBody(Vertx vertx, VertxTestContext test) {
    var shortTimeout =
        new RpcMethod<>(COUNT.address(), CountRequest.class, EchoResponse.class, 200);
    vertx.runOnContext(_ -> {
      var env = VertxEnvironment.of(vertx, TestVerticles.PROCESS);
      env.bus()
          .handle(
              shortTimeout,
              request ->
                  count(env, request).compose(_ -> Promise.<EchoResponse>promise().future()));
      var sink = env.streams().offer();
      var response =
          env.bus().requestWithBody(sink, shortTimeout, new CountRequest("go", sink.offer()));
      sink.write(Buffer.buffer("all"));
      sink.end();
      response.onComplete(
          test.failing(cause ->
              test.verify(() -> {
                assertThat(sink.done().succeeded()).isTrue();
                assertThat(KintsugiException.from(cause).code()).isEqualTo(FailureCode.TIMEOUT);
                test.completeNow();
              })));
    });
  }

  @Test
  void earlyRejectionAbortsBody(Vertx vertx, VertxTestContext test) {
    vertx.runOnContext(_ -> {
      var env = VertxEnvironment.of(vertx, TestVerticles.PROCESS);
      env.bus()
          .handle(
              COUNT,
              _ -> Future.failedFuture(KintsugiException.of(FailureCode.QUEUE_FULL, "no room")));
      var sink = env.streams().offer();
      var write = sink.write(Buffer.buffer("never taken"));
      env.bus()
          .requestWithBody(sink, COUNT, new CountRequest("go", sink.offer()))
          .onComplete(
              test.failing(cause ->
                  test.verify(() -> {
                    assertThat(KintsugiException.from(cause).code())
                        .isEqualTo(FailureCode.QUEUE_FULL);
                    assertThat(KintsugiException.from(write.cause()).code())
                        .isEqualTo(FailureCode.QUEUE_FULL);
                    test.completeNow();
                  })));
    });
  }

  @Test
  void propagatesTraceToRequestsEventsTimersAndCompute(Vertx vertx, VertxTestContext test) {
    var env = VertxEnvironment.of(vertx, TestVerticles.PROCESS);
    var topic = new Topic<>("test.event.said.v1", EchoRequest.class);
    var eventTrace = Promise.<String>promise();
    env.bus().subscribe(topic, _ -> eventTrace.complete("" + TraceContext.current()));
    env.bus()
        .handle(
            ECHO,
            _ -> {
              var later = Promise.<String>promise();
              env.after(Duration.ofMillis(1), () -> later.complete("" + TraceContext.current()));
              return later
                  .future()
                  .compose(timed -> env.compute(() -> timed + " " + TraceContext.current()))
                  .map(both -> new EchoResponse(both + " " + TraceContext.current()));
            });
    runOnDuplicateContext(
        vertx,
        () -> {
          TraceContext.set("t1");
          env.bus().publish(topic, new EchoRequest("x"));
          env.bus()
              .request(ECHO, new EchoRequest("x"))
              .compose(response -> eventTrace.future().map(event -> response.text() + " " + event))
              .onComplete(
                  test.succeeding(traces ->
                      test.verify(() -> {
                        assertThat(traces).isEqualTo("t1 t1 t1 t1");
                        assertThat(TraceContext.current()).isEqualTo("t1");
                        test.completeNow();
                      })));
        });
  }

  private static void runOnDuplicateContext(Vertx vertx, Runnable work) {
    ((VertxInternal) vertx).createEventLoopContext().duplicate().runOnContext(_ -> work.run());
  }

  @Test
  void unparseableFailureBecomesInternalError() {
    assertThat(FailureBody.parse("{\"code\":\"FROM_THE_FUTURE\",\"message\":\"m\"}"))
        .satisfies(failure -> {
          assertThat(failure.code()).isEqualTo(FailureCode.INTERNAL_ERROR);
          assertThat(failure.text()).isEqualTo("m");
          assertThat(failure.details()).isEmpty();
        });
    assertThat(FailureBody.parse("not json").code()).isEqualTo(FailureCode.INTERNAL_ERROR);
    assertThat(FailureBody.parse("null").code()).isEqualTo(FailureCode.INTERNAL_ERROR);
    assertThat(FailureBody.parse("{}").text()).isNotBlank();
  }

  @Test
  void sameLoopRequestStaysOnItsLoopAndOtherwiseGoesToAnyHandler(Vertx vertx) {
    var method = ECHO.sameLoopFirst();
    var loops = new ArrayList<ContextInternal>();
    for (int i = 0; i < 3; i++) {
      loops.add(((VertxInternal) vertx).createEventLoopContext());
    }
    for (int i = 0; i < 2; i++) {
      var name = "loop " + i;
      callOn(
          loops.get(i),
          bus -> {
            bus.handle(method, _ -> Future.succeededFuture(new EchoResponse(name)));
            return bus.registered();
          });
    }

    for (int i = 0; i < 4; i++) {
      assertThat(callOn(loops.get(1), bus -> bus.request(method, new EchoRequest(""))).text())
          .isEqualTo("loop 1");
    }
    assertThat(callOn(loops.get(2), bus -> bus.request(method, new EchoRequest(""))).text())
        .startsWith("loop ");
  }

  private static <T> T callOn(ContextInternal loop, Function<MessageBus, Future<T>> call) {
    Promise<T> result = Promise.promise();
    loop.runOnContext(_ -> call.apply(new VertxMessageBus(loop.owner())).onComplete(result));
    return result.future().await();
  }

  @Test
  void requestOutlastsItsTimeoutOnlyWhileTheTargetMakesProgress(Vertx vertx) {
    var bus = VertxEnvironment.of(vertx, TestVerticles.PROCESS).bus();
    var method = ECHO.withTimeoutMillis(20).at("cloud");
    var request = new EchoRequest("x");
    var checks = new AtomicInteger();
    bus.handle(method, _ -> Promise.<EchoResponse>promise().future());
    bus.handle(
        ProgressCheck.GET_PROGRESS.at("cloud"),
        _ ->
            Future.succeededFuture(
                new ProgressCheck.TransferProgress(checks.incrementAndGet() < 3 ? 0 : 20)));

    assertThatThrownBy(() -> bus.request(method, request, 10).await())
        .hasMessageContaining("timed out");
    assertThat(checks).as("A caller in a hurry is not kept waiting").hasValue(0);

    assertThatThrownBy(() -> bus.request(method, request).await())
        .hasMessageContaining("timed out");
    assertThat(checks).hasValue(3);
  }
}
