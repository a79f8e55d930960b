package io.kintsugi.gateway.web;

import io.kintsugi.contract.catalog.CatalogContract.CommitResult;
import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CompleteUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.PartRef;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.object.ObjectContract.WriteReferencedParts;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Completes a multipart upload. Copied parts that cannot share their source's data are written
/// first, which can take long.
public final class UploadCompletion {
  /// The first part is written by itself, because it determines the version id.
  private static final int MAX_WRITE_ROUNDS = 2;

  private final RuntimeEnvironment env;
  private final @Nullable String caller;
  private final Consumer<@Nullable String> onWriting;
  private final BooleanSupplier callerWaiting;

  /// Prepares the completion of one request.
  ///
  /// @param onWriting is called if the request is valid and parts must be written, with the S3
  ///   version id as soon as that is known
  /// @param callerWaiting keeps a late completion from overwriting the caller's next write
  public UploadCompletion(
      RuntimeEnvironment env,
      @Nullable String caller,
      Consumer<@Nullable String> onWriting,
      BooleanSupplier callerWaiting) {
    this.env = env;
    this.caller = caller;
    this.onWriting = onWriting;
    this.callerWaiting = callerWaiting;
  }

  public Future<CommitResult> complete(CompleteUpload request) {
    return complete(request, 0);
  }

  private Future<CommitResult> complete(CompleteUpload request, int round) {
    return env.bus()
        .request(CatalogMultipartContract.COMPLETE_UPLOAD, request)
        .recover(cause -> {
          var failure = KintsugiException.from(cause);
          if (!failure.is(FailureReason.UNWRITTEN_PART) || round == MAX_WRITE_ROUNDS) {
            return Future.failedFuture(cause);
          }
          onWriting.accept(failure.detail("version"));
          return writeParts(request, round == 0 ? 1 : request.parts().size())
              .compose(_ ->
                  callerWaiting.getAsBoolean()
                      ? complete(request, round + 1)
                      : Future.failedFuture(
                          KintsugiException.cancelled("The client abandoned the completion")));
        });
  }

  /// The catalog decides about an upload that has ended, because a completion can be repeated.
  private Future<?> writeParts(CompleteUpload request, int count) {
    var numbers = request.parts().stream().limit(count).map(PartRef::number).toList();
    var write =
        new WriteReferencedParts(
            request.bucket(), request.key(), request.uploadId(), numbers, caller);
    return env.bus()
        .request(ObjectContract.WRITE_REFERENCED_PARTS, write)
        .recover(cause ->
            KintsugiException.from(cause).is(FailureReason.UPLOAD)
                ? Future.succeededFuture()
                : Future.failedFuture(cause));
  }
}
