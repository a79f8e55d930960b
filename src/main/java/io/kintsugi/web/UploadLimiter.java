package io.kintsugi.web;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.MemoryBudgets;
import io.vertx.core.Future;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.http.HttpServerRequest;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;

/// Bounds the memory that request bodies occupy in the gateways of this process. Thread-safe.
///
/// An upload that does not fit is rejected at once. It cannot wait, because the HTTP server keeps
/// reading a paused request until its own queue is full.
public final class UploadLimiter {
  /// Shared by all gateway instances.
  public static final UploadLimiter SHARED = new UploadLimiter(MemoryBudgets.PROCESS.uploadBytes());

  /// The most that the server's queue and the gateway's buffer hold of a streamed body.
  public static final long MAX_BUFFERED_BYTES = 3L << 20;

  private static final long MAX_SMALL_BYTES = 256L << 10;

  /// One eighth of the budget is reserved, so that large uploads cannot starve small ones.
  private static final int SMALL_RESERVE_DIVISOR = 8;

  /// Requests that are not authorized yet can take at most a quarter of the budget.
  private static final int UNAUTHORIZED_DIVISOR = 4;

  private final long budgetBytes;
  private final AtomicLong unauthorizedBytes = new AtomicLong();
  private final AtomicLong usedBytes = new AtomicLong();

  UploadLimiter(long budgetBytes) {
    this.budgetBytes = budgetBytes;
  }

  /// Returns how much of the request's body can accumulate while the request is paused.
  public static long bufferedBytes(HttpServerRequest request) {
    if (request.headers().contains(HttpHeaders.TRANSFER_ENCODING)) {
      return MAX_BUFFERED_BYTES;
    }
    var length = request.getHeader(HttpHeaders.CONTENT_LENGTH);
    try {
      return length == null ? 0 : Math.clamp(Long.parseLong(length), 0, MAX_BUFFERED_BYTES);
    } catch (NumberFormatException e) {
      return MAX_BUFFERED_BYTES;
    }
  }

  /// Counts bytes that have arrived for a request that is not authorized yet, and returns whether
  /// they fit. They must be released with [#releaseUnauthorized] in either case.
  public boolean addUnauthorized(long bytes) {
    long totalBytes = usedBytes.addAndGet(bytes);
    return unauthorizedBytes.addAndGet(bytes) <= budgetBytes / UNAUTHORIZED_DIVISOR
        && totalBytes <= budgetBytes;
  }

  public void releaseUnauthorized(long bytes) {
    unauthorizedBytes.addAndGet(-bytes);
    usedBytes.addAndGet(-bytes);
  }

  /// Reserves memory until the operation has completed.
  ///
  /// @return the operation's result, or UNAVAILABLE with the reason SLOW_DOWN if it does not fit
  public <T> Future<T> run(long costBytes, Supplier<Future<T>> operation) {
    return run(costBytes, costBytes <= MAX_SMALL_BYTES, operation);
  }

  /// Like [#run], but may use the reserve of small uploads, so that large ones cannot block it.
  public <T> Future<T> runUrgent(long costBytes, Supplier<Future<T>> operation) {
    return run(costBytes, true, operation);
  }

  private <T> Future<T> run(long costBytes, boolean urgent, Supplier<Future<T>> operation) {
    if (costBytes == 0) {
      return Future.succeededFuture().compose(_ -> operation.get());
    }
    long reservedBytes = urgent ? 0 : budgetBytes / SMALL_RESERVE_DIVISOR;
    Future<T> result =
        usedBytes.addAndGet(costBytes) > budgetBytes - reservedBytes
            ? Future.failedFuture(
                KintsugiException.of(
                    FailureCode.UNAVAILABLE,
                    "The memory budget for uploads is exhausted. Reduce the request rate.",
                    FailureReason.SLOW_DOWN))
            : Future.succeededFuture().compose(_ -> operation.get());
    return result.andThen(_ -> usedBytes.addAndGet(-costBytes));
  }
}
