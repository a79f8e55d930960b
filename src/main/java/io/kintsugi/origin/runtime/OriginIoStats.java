package io.kintsugi.origin.runtime;

import io.kintsugi.contract.origin.OriginRegistryContract.Work;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;

/// Counts what an origin is asked to do and what comes of it.
public final class OriginIoStats {
  private long reads;
  private long writes;
  private long bytesRead;
  private long bytesWritten;
  private long errors;

  public Work work() {
    return new Work(reads, writes, bytesRead, bytesWritten, errors);
  }

  public <T> Future<T> read(long bytes, Future<T> response) {
    return response
        .onSuccess(_ -> {
          reads++;
          bytesRead += bytes;
        })
        .onFailure(this::failed);
  }

  public <T> Future<T> written(long bytes, Future<T> response) {
    return response
        .onSuccess(_ -> {
          writes++;
          bytesWritten += bytes;
        })
        .onFailure(this::failed);
  }

  /// What is not there, or was called off by who asked, is no error of the origin.
  void failed(Throwable cause) {
    var failure = KintsugiException.from(cause);
    if (!failure.is(FailureCode.NOT_FOUND)
        && !failure.is(FailureCode.CANCELLED)
        && !failure.is(FailureCode.INVALID_REQUEST)) {
      errors++;
    }
  }
}
