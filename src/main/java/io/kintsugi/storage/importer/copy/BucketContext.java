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
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// One bucket in one attempt at a pass.
///
/// @param encrypts whether the bucket here encrypts by default
/// @param locks whether the bucket here has Object Lock
/// @param issues receives the issues instead of the tally, unless it is null
public record BucketContext(
    PassContext pass,
    String name,
    SourceBucket source,
    DeletionGuard guard,
    boolean encrypts,
    boolean locks,
    TaskLimiter largeTransfers,
    @Nullable Consumer<ImportIssue> issues) {
  /// Each holds a stream window and the write path's buffers.
  public static final int LARGE_TRANSFERS = 6;

  public static final long LARGE_BYTES = 1 << 20;

  /// Runs a transfer, which waits for its turn if it is large.
  <T> Future<T> transfer(long sizeBytes, Supplier<Future<T>> task) {
    return sizeBytes < LARGE_BYTES ? task.get() : largeTransfers.run(task);
  }

  public void report(
      ImportIssueCode code, @Nullable String key, @Nullable String versionId, String message) {
    if (issues == null) {
      pass.tally().report(code, name, key, versionId, message);
    } else {
      issues.accept(new ImportIssue(code, name, key, versionId, UntrustedText.sanitize(message)));
    }
  }

  /// Runs an operation on one version, with retries. Returns the issue that it ended with, after
  /// reporting it, or else empty. Fails if the cause is not confined to the version.
  public Future<Optional<ImportIssueCode>> attempt(
      String key, @Nullable String versionId, Supplier<Future<?>> operation) {
    return pass.retry(() -> operation.get().map(Optional.<ImportIssueCode>empty()))
        .recover(cause -> {
          var failure = KintsugiException.from(cause);
          var code = ImportFailures.issueOf(failure);
          if (code == null) {
            return Future.failedFuture(cause);
          }
          // The version is to blame only if the source still works.
          Future<?> working =
              code == ImportIssueCode.UNREADABLE && !pass.isReplica()
                  ? source.probe()
                  : Future.succeededFuture();
          return working.map(_ -> {
            report(code, key, versionId, failure.text());
            return Optional.of(code);
          });
        });
  }
}
