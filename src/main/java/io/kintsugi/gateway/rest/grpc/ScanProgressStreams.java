package io.kintsugi.gateway.rest.grpc;

import com.google.protobuf.Message;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.model.scan.ScanState;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.rest.grpc.proto.AdminProto;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.http.HttpConnection;
import io.vertx.core.json.JsonObject;
import io.vertx.grpc.server.GrpcServerRequest;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;

/// Streams the status of scans until they end.
///
/// The status is polled, because bus events can be lost. Each update replaces the previous one, so
/// a client that reads slowly misses updates instead of filling memory; it always gets the last.
final class ScanProgressStreams {
  static final int MAX_STREAMS = 256;
  private static final Duration INTERVAL = Duration.ofMillis(500);

  private record Watch(
      GrpcServerRequest<Message, Message> call,
      Supplier<Future<JsonObject>> status,
      Promise<Void> done) {}

  private final RuntimeEnvironment env;
  private final Set<Watch> watches = new HashSet<>();

  ScanProgressStreams(RuntimeEnvironment env) {
    this.env = env;
  }

  /// Completes when the stream has ended. On failure, the caller must end the call.
  Future<Void> open(GrpcServerRequest<Message, Message> call, Supplier<Future<JsonObject>> status) {
    if (watches.size() >= MAX_STREAMS) {
      return Future.failedFuture(
          KintsugiException.of(
              FailureCode.QUEUE_FULL,
              "This node already serves " + MAX_STREAMS + " WatchScan streams"));
    }
    var watch = new Watch(call, status, Promise.promise());
    watches.add(watch);
    call.connection().shutdownHandler(_ -> onShutdown(call.connection()));
    poll(watch);
    return watch.done().future().onComplete(_ -> watches.remove(watch));
  }

  /// A stream can last for hours, so it must not hold up a node that is draining its requests.
  private void onShutdown(HttpConnection connection) {
    for (var watch : List.copyOf(watches)) {
      if (watch.call().connection().equals(connection)) {
        watch
            .done()
            .tryFail(
                KintsugiException.unavailable("The connection is closing. Call WatchScan again."));
      }
    }
  }

  private void poll(Watch watch) {
    if (watch.call().response().isCancelled()) {
      watch.done().tryComplete();
    }
    if (!watch.done().future().isComplete()) {
      watch
          .status()
          .get()
          .compose(status -> {
            send(watch, status);
            return Future.succeededFuture();
          })
          .onFailure(watch.done()::tryFail);
    }
  }

  private void send(Watch watch, JsonObject status) {
    var response = watch.call().response();
    if (watch.done().future().isComplete() || response.isCancelled()) {
      watch.done().tryComplete();
      return;
    }
    var message = ProtoJsonMapper.toMessage(status, AdminProto.Scan.getDescriptor());
    if (LabeledEnum.parse(ScanState.class, status.getString("status")).isFinal()) {
      response.end(message);
      watch.done().tryComplete();
      return;
    }
    if (!response.writeQueueFull()) {
      // A write fails only if the client is gone.
      response.write(message).onFailure(_ -> watch.done().tryComplete());
    }
    env.after(INTERVAL, () -> poll(watch));
  }
}
