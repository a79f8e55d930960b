package io.kintsugi.storage.origin.runtime;

import io.kintsugi.contract.origin.OriginRegistryContract.IoCounters;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;

/// Counts the reads, writes, bytes and errors of one origin.
public final class OriginIoStats {
  private final LongAdder reads = new LongAdder();
  private long writes;
  private final LongAdder bytesRead = new LongAdder();
  private long bytesWritten;
  private long errors;
  private @Nullable TrafficMeter meter;

  public void setMeter(TrafficMeter value) {
    meter = value;
  }

  private void recordTraffic(long readBytes, long writtenBytes) {
    if (meter != null) {
      meter.recordOperation(readBytes, writtenBytes);
    }
  }

  public IoCounters snapshot() {
    return new IoCounters(reads.sum(), writes, bytesRead.sum(), bytesWritten, errors);
  }

  public <T> Future<T> trackRead(long bytes, Future<T> response) {
    return response.onSuccess(_ -> recordRead(bytes)).onFailure(this::recordFailure);
  }

  /// May be called on any thread.
  public void recordRead(long bytes) {
    reads.increment();
    bytesRead.add(bytes);
    recordTraffic(bytes, 0);
  }

  public <T> Future<T> trackWrite(long bytes, Future<T> response) {
    return response
        .onSuccess(_ -> {
          writes++;
          bytesWritten += bytes;
          recordTraffic(0, bytes);
        })
        .onFailure(this::recordFailure);
  }

  /// Missing files, cancellations and invalid requests do not count as origin errors.
  void recordFailure(Throwable cause) {
    var failure = KintsugiException.from(cause);
    if (!failure.is(FailureCode.NOT_FOUND)
        && !failure.is(FailureCode.CANCELLED)
        && !failure.is(FailureCode.INVALID_REQUEST)) {
      errors++;
    }
  }
}
