package io.kintsugi.gateway.web;

import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.MemoryBudgets;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.vertx.core.Future;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.http.HttpServerRequest;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;

/// Bounds the memory that request and response bodies occupy in the gateways of this process.
/// Thread-safe.
///
/// A streamed transfer has a [TransferBuffer], whose minimum is so small that the budget has one
/// for every S3 connection. Any other body is reserved with [#run] and rejected at once if it does
/// not fit. It cannot wait, because the HTTP server keeps reading a paused request until its own
/// queue is full.
public final class GatewayMemoryLimiter {
  /// Shared by all gateway instances.
  public static final GatewayMemoryLimiter SHARED =
      new GatewayMemoryLimiter(MemoryBudgets.PROCESS.gatewayBytes());

  /// The most that the server's queue and the gateway's buffer hold of a streamed body.
  public static final long MAX_BUFFERED_BYTES = 3L << 20;

  /// The size of a [TransferBuffer] that has borrowed nothing.
  public static final int MIN_TRANSFER_BYTES = 32 * 1024;

  /// Transfers can borrow at most a third of the budget.
  private static final int LOAN_DIVISOR = 3;

  /// One transfer gets at most a quarter of what the others have left to borrow. Busy transfers
  /// thus converge on equal shares, and something remains for a new one.
  private static final int LOAN_SHARE_DIVISOR = 4;

  /// The transfers of one caller leave an eighth of the loans to the others, even if they stall.
  private static final int OTHER_CALLERS_DIVISOR = 8;

  private static final long MAX_SMALL_BYTES = 256L << 10;

  /// One eighth of the budget is reserved, so that large uploads cannot starve small ones.
  private static final int SMALL_RESERVE_DIVISOR = 8;

  /// A caller whose reservations are within a sixteenth of the budget may use that reserve too.
  private static final int MODEST_CALLER_DIVISOR = 16;

  /// A caller who has reserved more than 1/32 of the budget leaves another eighth to the others.
  private static final int HEAVY_CALLER_DIVISOR = 32;

  /// Requests that are not authorized yet can take at most a quarter of the budget.
  private static final int UNAUTHORIZED_DIVISOR = 4;

  private final long budgetBytes;
  private final AtomicLong unauthorizedBytes = new AtomicLong();
  private final AtomicLong usedBytes = new AtomicLong();
  private final AtomicLong loanedBytes = new AtomicLong();
  private final Map<String, Long> loanedBytesByCaller = new ConcurrentHashMap<>();
  private final Map<String, Long> reservedBytesByCaller = new ConcurrentHashMap<>();
  private final AtomicInteger transfers = new AtomicInteger();
  private final Semaphore receiveBufferBytes =
      new Semaphore((int) MemoryBudgets.PROCESS.offHeapReceiveBufferBytes());

  GatewayMemoryLimiter(long budgetBytes) {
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
  /// @return the operation's result, or UNAVAILABLE if it does not fit. The reason is SLOW_DOWN
  ///   unless the caller's own reservations are the cause
  public <T> Future<T> run(String caller, long costBytes, Supplier<Future<T>> operation) {
    if (costBytes == 0) {
      return Future.succeededFuture().compose(_ -> operation.get());
    }
    boolean urgent =
        costBytes <= MAX_SMALL_BYTES
            || reservedBytes(caller) + costBytes <= budgetBytes / MODEST_CALLER_DIVISOR;
    return run(caller, costBytes, urgent, operation);
  }

  /// Like [#run], but may use the reserve of small uploads, so that large ones cannot block it.
  public <T> Future<T> runUrgent(String caller, long costBytes, Supplier<Future<T>> operation) {
    return run(caller, costBytes, true, operation);
  }

  private <T> Future<T> run(
      String caller, long costBytes, boolean urgent, Supplier<Future<T>> operation) {
    try {
      take(caller, costBytes, budgetBytes - (urgent ? 0 : budgetBytes / SMALL_RESERVE_DIVISOR));
    } catch (KintsugiException refusal) {
      return Future.failedFuture(refusal);
    }
    add(reservedBytesByCaller, caller, costBytes);
    return Future.succeededFuture()
        .compose(_ -> operation.get())
        .andThen(_ -> {
          add(reservedBytesByCaller, caller, -costBytes);
          usedBytes.addAndGet(-costBytes);
        });
  }

  /// A heavy caller is refused without the reason SLOW_DOWN, which ends the slow transfers of all.
  private void take(String caller, long bytes, long limitBytes) {
    boolean heavy = reservedBytes(caller) > budgetBytes / HEAVY_CALLER_DIVISOR;
    long leftToOthers = heavy ? budgetBytes / OTHER_CALLERS_DIVISOR : 0;
    if (usedBytes.addAndGet(bytes) > limitBytes - leftToOthers) {
      usedBytes.addAndGet(-bytes);
      throw heavy
          ? KintsugiException.unavailable(
              "This user's share of the memory for request and response bodies is exhausted. Reduce the request rate.")
          : slowDown();
    }
  }

  private long reservedBytes(String caller) {
    return reservedBytesByCaller.getOrDefault(caller, 0L);
  }

  private static void add(Map<String, Long> bytesByCaller, String caller, long bytes) {
    bytesByCaller.merge(caller, bytes, (held, added) -> held + added == 0 ? null : held + added);
  }

  /// Returns a buffer of the minimum size. Throws the failure of [#run] if even that does not fit.
  public TransferBuffer openTransfer(String caller) {
    take(caller, MIN_TRANSFER_BYTES, budgetBytes);
    transfers.incrementAndGet();
    return new TransferBuffer(caller);
  }

  int transferCount() {
    return transfers.get();
  }

  /// Returns whether there are too many transfers to let the kernel grow their socket buffers.
  boolean isCrowded() {
    return transferCount() > MemoryBudgets.PROCESS.maxAutoTunedSockets();
  }

  /// Returns whether every transfer could have a send buffer of twice the kernel's limit.
  boolean allowsLargeSendBuffers() {
    return 2L * transferCount() <= MemoryBudgets.PROCESS.maxAutoTunedSockets();
  }

  /// Returns the budget for the growth of receive buffers, which are in the kernel.
  Semaphore receiveBufferBytes() {
    return receiveBufferBytes;
  }

  public long usedBytes() {
    return usedBytes.get();
  }

  public void registerMeters(MeterRegistry registry) {
    Gauge.builder("kintsugi.gateway.transfers", transfers, AtomicInteger::get)
        .description("Downloads and uploads in progress")
        .register(registry);
    Gauge.builder("kintsugi.gateway.memory.bytes", usedBytes, AtomicLong::get)
        .description("Memory reserved for request and response bodies")
        .register(registry);
  }

  private static KintsugiException slowDown() {
    return KintsugiException.unavailable(
        "The memory budget for request and response bodies is exhausted. Reduce the request rate.",
        FailureReason.SLOW_DOWN);
  }

  /// The memory of one streamed transfer: a guaranteed minimum, plus what it has borrowed. Confined
  /// to one thread.
  public final class TransferBuffer {
    private final String caller;
    private long loanBytes;
    private boolean closed;

    private TransferBuffer(String caller) {
      this.caller = caller;
    }

    /// Returns the size to which the buffer may grow now, or should shrink.
    public long allowedBytes() {
      return MIN_TRANSFER_BYTES + lendableBytes() / LOAN_SHARE_DIVISOR;
    }

    /// Grows to this size or not at all. It may take twice the usual share, because it cannot make
    /// do with less.
    public boolean tryResize(long sizeBytes) {
      boolean fits = sizeBytes <= MIN_TRANSFER_BYTES + 2 * lendableBytes() / LOAN_SHARE_DIVISOR;
      if (fits) {
        resize(sizeBytes);
      }
      return fits;
    }

    /// Returns what the other transfers have left to borrow.
    private long lendableBytes() {
      long maxLoanedBytes = budgetBytes / LOAN_DIVISOR;
      long leftToAll = maxLoanedBytes - loanedBytes.get();
      long leftToCaller =
          maxLoanedBytes
              - maxLoanedBytes / OTHER_CALLERS_DIVISOR
              - loanedBytesByCaller.getOrDefault(caller, 0L);
      long leftInBudget = budgetBytes - budgetBytes / SMALL_RESERVE_DIVISOR - usedBytes.get();
      return Math.max(0, loanBytes + Math.min(leftToAll, Math.min(leftToCaller, leftInBudget)));
    }

    public void resize(long sizeBytes) {
      long addedBytes = Math.max(0, sizeBytes - MIN_TRANSFER_BYTES) - loanBytes;
      if (!closed && addedBytes != 0) {
        loanBytes += addedBytes;
        loanedBytes.addAndGet(addedBytes);
        add(loanedBytesByCaller, caller, addedBytes);
        usedBytes.addAndGet(addedBytes);
      }
    }

    /// Idempotent.
    public void close() {
      if (!closed) {
        resize(0);
        closed = true;
        usedBytes.addAndGet(-MIN_TRANSFER_BYTES);
        transfers.decrementAndGet();
      }
    }
  }
}
