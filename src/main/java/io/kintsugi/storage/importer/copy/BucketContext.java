package io.kintsugi.storage.importer.copy;

import io.kintsugi.common.throttle.TaskLimiter;
import io.kintsugi.contract.importer.ImportContract.ImportIssue;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.UntrustedText;
import io.kintsugi.storage.importer.source.ImportFailures;
import io.kintsugi.storage.importer.source.SourceBucket;
import io.vertx.core.Future;
import java.util.Optional;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// A bucket at the source and its copy here.
///
/// @param encrypts whether the bucket here encrypts by default
/// @param locks whether the bucket here has Object Lock
public record BucketContext(
    CopyContext context,
    String name,
    SourceBucket source,
    boolean encrypts,
    boolean locks,
    TaskLimiter largeTransfers,
    CopyListener listener) {
  /// Each holds a stream window and the write path's buffers.
  public static final int LARGE_TRANSFERS = 6;

  public static final long LARGE_BYTES = 1 << 20;

  /// Runs a transfer, which waits for its turn if it is large.
  public <T> Future<T> transfer(long sizeBytes, Supplier<Future<T>> task) {
    return sizeBytes < LARGE_BYTES ? task.get() : largeTransfers.run(task);
  }

  public void report(
      ImportIssueCode code, @Nullable String key, @Nullable String versionId, String message) {
    listener.onIssue(new ImportIssue(code, name, key, versionId, UntrustedText.sanitize(message)));
  }

  /// Runs an operation on one version, with retries. Returns the issue that it ended with, after
  /// reporting it, or else empty. Fails if the cause is not confined to the version.
  public Future<Optional<ImportIssueCode>> attempt(
      String key, @Nullable String versionId, Supplier<Future<?>> operation) {
    return context
        .retry(() -> operation.get().map(Optional.<ImportIssueCode>empty()))
        .recover(cause -> {
          var failure = KintsugiException.from(cause);
          var code = ImportFailures.issueOf(failure);
          if (code == null) {
            return Future.failedFuture(cause);
          }
          Future<?> working =
              code == ImportIssueCode.UNREADABLE
                  ? context.requireWorking(source)
                  : Future.succeededFuture();
          return working.map(_ -> {
            report(code, key, versionId, failure.text());
            return Optional.of(code);
          });
        });
  }
}
