package io.kintsugi.core.bus;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.diagnostics.TraceContext;
import io.kintsugi.core.stream.StreamOffer;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.internal.VertxInternal;
import io.vertx.core.json.JsonObject;
import io.vertx.junit5.VertxExtension;
import io.vertx.junit5.VertxTestContext;
import java.time.Duration;
import java.util.ArrayList;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/// Tests requests, failures and streamed bodies within one JVM (F1, F2).
@ExtendWith(VertxExtension.class)
class MessageBusTest {
  record Ask(String word, StreamOffer body) {}

  record Question(String word) {}

  record Answer(String word) {}

  private static final RpcMethod<Question, Answer> ECHO =
      new RpcMethod<>("test.call.echo.v1", Question.class, Answer.class);
  private static final RpcMethod<Ask, Answer> COUNT =
      new RpcMethod<>("test.call.count.v1", Ask.class, Answer.class);

  @Test
  void aQuestionIsAnswered(Vertx vertx, VertxTestContext test) {
    var env = VertxEnvironment.of(vertx, new JsonObject());
    env.bus().handle(ECHO, q -> Future.succeededFuture(new Answer(q.word() + "!")));
    env.bus()
        .request(ECHO, new Question("hello"))
        .onComplete(
            test.succeeding(response ->
                test.verify(() -> {
                  assertThat(response.word()).isEqualTo("hello!");
                  test.completeNow();
                })));
  }

  @Test
  void aFailureKeepsItsCodeWordsAndDetails(Vertx vertx, VertxTestContext test) {
    var env = VertxEnvironment.of(vertx, new JsonObject());
    env.bus()
        .handle(
            ECHO,
            _ ->
                Future.failedFuture(
                    KintsugiException.of(FailureCode.NOT_FOUND, "no bucket b", "what", "bucket")));
    env.bus()
        .request(ECHO, new Question("x"))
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
  void nobodyThereIsUnavailable(Vertx vertx, VertxTestContext test) {
    var env = VertxEnvironment.of(vertx, new JsonObject());
    env.bus()
        .request(ECHO, new Question("x"))
        .onComplete(
            test.failing(cause ->
                test.verify(() -> {
                  assertThat(KintsugiException.from(cause).code())
                      .isEqualTo(FailureCode.UNAVAILABLE);
                  test.completeNow();
                })));
  }

  @Test
  void pushedBytesArriveInOrderAndTheAnswerComesAfterThem(Vertx vertx, VertxTestContext test) {
    vertx.runOnContext(_ -> {
      var env = VertxEnvironment.of(vertx, new JsonObject());
      env.bus().handle(COUNT, ask -> count(env, ask));
      var sink = env.streams().offer();
      var response = env.bus().requestWithBody(sink, COUNT, new Ask("go", sink.offer()));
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
                    assertThat(counted.word()).isEqualTo("1000000");
                    test.completeNow();
                  })));
    });
  }

  private static Future<Answer> count(RuntimeEnvironment env, Ask ask) {
    var promise = Promise.<Answer>promise();
    long[] bytes = {0};
    env.streams()
        .accept(ask.body(), 64 * 1024)
        .handler(buffer -> bytes[0] += buffer.length())
        .exceptionHandler(promise::tryFail)
        .endHandler(_ -> promise.complete(new Answer(Long.toString(bytes[0]))));
    return promise.future();
  }

  @Test
  void anAbortedBodyFailsTheAnswererAndTheAsker(Vertx vertx, VertxTestContext test) {
    vertx.runOnContext(_ -> {
      var env = VertxEnvironment.of(vertx, new JsonObject());
      env.bus().handle(COUNT, ask -> count(env, ask));
      var sink = env.streams().offer();
      var response = env.bus().requestWithBody(sink, COUNT, new Ask("go", sink.offer()));
      var written = sink.write(Buffer.buffer("half"));
      written.onComplete(
          _ -> sink.abort(KintsugiException.of(FailureCode.CANCELLED, "the client went away")));
      response.onComplete(
          test.failing(cause ->
              test.verify(() -> {
                assertThat(KintsugiException.from(cause).code()).isEqualTo(FailureCode.CANCELLED);
                test.completeNow();
              })));
    });
  }

  @Test
  void aBodyAbortedBeforeItWasTakenFailsTheAnswererAtOnce(Vertx vertx, VertxTestContext test) {
    vertx.runOnContext(_ -> {
      var env = VertxEnvironment.of(vertx, new JsonObject());
      env.bus()
          .handle(
              COUNT,
              ask ->
                  count(env, ask)
                      .onComplete(
                          test.failing(cause ->
                              test.verify(() -> {
                                assertThat(KintsugiException.from(cause).code())
                                    .isEqualTo(FailureCode.CANCELLED);
                                test.completeNow();
                              }))));
      var sink = env.streams().offer();
      var response = env.bus().requestWithBody(sink, COUNT, new Ask("go", sink.offer()));
      sink.abort(KintsugiException.of(FailureCode.CANCELLED, "never mind"));
      response.onSuccess(_ -> test.failNow("Request with an aborted body succeeded"));
    });
  }

  @Test
  void anAnswererThatThrowsAnywhereStillAnswers(Vertx vertx, VertxTestContext test) {
    var env = VertxEnvironment.of(vertx, new JsonObject());
    env.bus()
        .handle(
            ECHO,
            q ->
                switch (q.word()) {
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
            fails(env, "at once", FailureCode.INTERNAL_ERROR),
            fails(env, "an error", FailureCode.INTERNAL_ERROR),
            fails(env, "its own", FailureCode.CONFLICT),
            fails(env, "in a chain", FailureCode.INTERNAL_ERROR))
        .onComplete(test.succeedingThenComplete());
  }

  private static Future<Void> fails(RuntimeEnvironment env, String word, FailureCode code) {
    return env.bus()
        .request(ECHO, new Question(word))
        .transform(answered -> {
          assertThat(answered.cause()).isInstanceOf(KintsugiException.class);
          assertThat(KintsugiException.from(answered.cause()).code()).isEqualTo(code);
          return Future.<Void>succeededFuture();
        });
  }

  @Test
  void anAnswererWhoDiesAfterTheBytesLeavesTheOutcomeUnknown(Vertx vertx, VertxTestContext test) {
    var brief = new RpcMethod<>(COUNT.address(), Ask.class, Answer.class, 200);
    vertx.runOnContext(_ -> {
      var env = VertxEnvironment.of(vertx, new JsonObject());
      env.bus()
          .handle(brief, ask -> count(env, ask).compose(_ -> Promise.<Answer>promise().future()));
      var sink = env.streams().offer();
      var response = env.bus().requestWithBody(sink, brief, new Ask("go", sink.offer()));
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
  void anAnswererWhoRefusesEarlyStopsTheBytes(Vertx vertx, VertxTestContext test) {
    vertx.runOnContext(_ -> {
      var env = VertxEnvironment.of(vertx, new JsonObject());
      env.bus()
          .handle(
              COUNT,
              _ -> Future.failedFuture(KintsugiException.of(FailureCode.QUEUE_FULL, "no room")));
      var sink = env.streams().offer();
      var write = sink.write(Buffer.buffer("never taken"));
      env.bus()
          .requestWithBody(sink, COUNT, new Ask("go", sink.offer()))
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
  void aTraceGoesWithQuestionsEventsTimersAndComputation(Vertx vertx, VertxTestContext test) {
    var env = VertxEnvironment.of(vertx, new JsonObject());
    var topic = new Topic<>("test.event.said.v1", Question.class);
    var heard = Promise.<String>promise();
    env.bus().subscribe(topic, _ -> heard.complete("" + TraceContext.current()));
    env.bus()
        .handle(
            ECHO,
            _ -> {
              var later = Promise.<String>promise();
              env.after(Duration.ofMillis(1), () -> later.complete("" + TraceContext.current()));
              return later
                  .future()
                  .compose(timed -> env.compute(() -> timed + " " + TraceContext.current()))
                  .map(both -> new Answer(both + " " + TraceContext.current()));
            });
    onContextOfItsOwn(
        vertx,
        () -> {
          TraceContext.set("t1");
          env.bus().publish(topic, new Question("x"));
          env.bus()
              .request(ECHO, new Question("x"))
              .compose(response -> heard.future().map(event -> response.word() + " " + event))
              .onComplete(
                  test.succeeding(words ->
                      test.verify(() -> {
                        assertThat(words).isEqualTo("t1 t1 t1 t1");
                        assertThat(TraceContext.current()).isEqualTo("t1");
                        test.completeNow();
                      })));
        });
  }

  private static void onContextOfItsOwn(Vertx vertx, Runnable work) {
    ((VertxInternal) vertx).createEventLoopContext().duplicate().runOnContext(_ -> work.run());
  }

  @Test
  void aFailureInUnknownWordsIsAnInternalError() {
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
}
