package io.kintsugi.storage.importer.copy;

import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.DeleteResult;
import io.kintsugi.core.ByteRateLimiter;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.storage.importer.source.SourceBucket;
import io.kintsugi.storage.importer.source.SourceClient;
import io.vertx.core.Future;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;

/// What the transfers from one source share: the lease, the bandwidth limit and a way to stop them.
public abstract class CopyContext {
  private final LeaseTerm term;
  private final String sourceId;
  private final ByteRateLimiter bandwidth;
  private final Set<Runnable> stopActions = new HashSet<>();
  private long bytesPerSecond;
  private boolean stopped;

  /// Starts a context.
  ///
  /// @param bytesPerSecond 0 for no limit
  protected CopyContext(LeaseTerm term, String sourceId, long bytesPerSecond) {
    this.term = term;
    this.sourceId = sourceId;
    this.bytesPerSecond = bytesPerSecond;
    bandwidth = new ByteRateLimiter(term, () -> this.bytesPerSecond);
  }

  /// Returns false if the changes are only counted.
  public abstract boolean writes();

  /// Returns whether a version uses the data of an earlier one of its key, if that has its content.
  /// Such a copy is committed as a restore, which no quota limits.
  protected boolean restoresLocalContent() {
    return false;
  }

  /// Returns the method with which this source's copies are deleted.
  protected abstract RpcMethod<DeleteObjects, DeleteResult> deleteMethod();

  /// Fails if the whole source is to blame for a version that could not be read.
  protected abstract Future<?> requireWorking(SourceBucket source);

  /// Counts bytes that were downloaded from the source.
  protected abstract void onDownloaded(int bytes);

  public final LeaseTerm env() {
    return term;
  }

  /// Returns the value of [ImportAttributes#SOURCE] that the copies get.
  public final String sourceId() {
    return sourceId;
  }

  public final void setBytesPerSecond(long limit) {
    bytesPerSecond = limit;
  }

  final Future<Void> throttle(int bytes) {
    onDownloaded(bytes);
    return bandwidth.acquire(bytes, () -> stopped);
  }

  /// Repeats an operation that fails transiently, unless the HTTP client has done so. Fails with
  /// CANCELLED after [#stop].
  public final <T> Future<T> retry(Supplier<Future<T>> operation) {
    Future<Future<T>> settled =
        RetryPolicy.run(
            term,
            RetryPolicy.DELAYS,
            () -> {
              requireActive();
              var attempt =
                  operation.get().recover(cause -> Future.failedFuture(stopped ? stop() : cause));
              return attempt.transform(result ->
                  result.succeeded() || SourceClient.wasRetried(result.cause())
                      ? Future.succeededFuture(attempt)
                      : Future.failedFuture(result.cause()));
            });
    return settled.compose(attempt -> attempt);
  }

  public final <Q extends Record, A extends Record> Future<A> request(
      RpcMethod<Q, A> method, Q request) {
    return term.bus().request(method, request);
  }

  /// Runs `abort` if [#stop] is called before the work has ended.
  public final <T> Future<T> stoppable(Future<T> work, Runnable abort) {
    stopActions.add(abort);
    return work.andThen(_ -> stopActions.remove(abort));
  }

  /// Aborts all work, and returns the failure with which it ends.
  public final KintsugiException stop() {
    if (!stopped) {
      stopped = true;
      List.copyOf(stopActions).forEach(Runnable::run);
    }
    return KintsugiException.cancelled("The import was stopped");
  }

  public final boolean isStopped() {
    return stopped;
  }

  public final void requireActive() {
    if (stopped) {
      throw stop();
    }
  }
}
