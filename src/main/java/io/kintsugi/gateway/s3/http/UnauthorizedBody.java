package io.kintsugi.gateway.s3.http;

import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.web.GatewayMemoryLimiter;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.util.function.LongConsumer;

/// Bounds the memory of a paused request while it waits for a lookup that precedes its
/// authorization. Only bytes that have arrived count, because anyone can declare a length.
public final class UnauthorizedBody {
  private long heldBytes;

  private UnauthorizedBody() {}

  /// Returns the result of `lookup`, or fails with SlowDown as soon as the body does not fit. That
  /// failure is not reported as contention, so it cannot end the transfers of other clients.
  public static <T> Future<T> holdDuring(S3Exchange exchange, Future<T> lookup) {
    if (lookup.isComplete() || GatewayMemoryLimiter.bufferedBytes(exchange.request()) == 0) {
      return lookup;
    }
    var body = new UnauthorizedBody();
    var gate = exchange.idleTracker().bodyGate();
    Promise<T> result = Promise.promise();
    LongConsumer onReceived =
        bytes -> {
          body.heldBytes += bytes;
          if (!GatewayMemoryLimiter.SHARED.addUnauthorized(bytes)) {
            result.tryFail(S3GatewayException.of(S3ErrorCode.SLOW_DOWN));
          }
        };
    gate.hold(onReceived);
    lookup.onSuccess(result::tryComplete).onFailure(result::tryFail);
    return result
        .future()
        .andThen(_ -> {
          gate.release(onReceived);
          GatewayMemoryLimiter.SHARED.releaseUnauthorized(body.heldBytes);
        });
  }
}
