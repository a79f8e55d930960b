package io.kintsugi.storage.driver.s3;

import io.kintsugi.common.s3client.S3ClientRequest;
import io.kintsugi.common.s3client.S3ResponseParser;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.support.OperationBudget;
import io.vertx.core.http.HttpMethod;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Aborts abandoned multipart uploads, which are invisible in listings but still billed.
final class S3StaleUploadCleaner {
  private static final Logger LOG = LoggerFactory.getLogger(S3StaleUploadCleaner.class);
  private static final int MAX_PAGES = 1000;

  /// Any further uploads are left to the next sweep.
  private static final int MAX_ABORTS = 1000;

  private final S3BucketOperations bucket;

  S3StaleUploadCleaner(S3BucketOperations bucket) {
    this.bucket = bucket;
  }

  /// Retries this process's failed aborts, then aborts owned uploads that started before the
  /// cutoff. Returns the total.
  int abortStale(Instant before, Predicate<String> isOwned) throws DriverException {
    int retried = bucket.retryPendingAborts();
    var budget = new OperationBudget("");
    var stale = new ArrayList<S3ResponseParser.PendingUpload>();
    S3ResponseParser.@Nullable UploadListing page = null;
    for (int i = 0; i < MAX_PAGES && (page == null || page.isTruncated()); i++) {
      var response = bucket.sendListRequest("", listRequest(page));
      budget.recordResponse(true);
      if (response.status() == 501 || response.status() == 405) {
        return retried;
      }
      page = bucket.parseUploads("", bucket.requireSuccess("", response));
      page.uploads().stream()
          .filter(upload -> isStale(upload, before, isOwned))
          .limit(MAX_ABORTS - stale.size())
          .forEach(stale::add);
    }
    return retried + abort(stale);
  }

  private S3ClientRequest listRequest(S3ResponseParser.@Nullable UploadListing previous) {
    var request =
        S3ClientRequest.of(HttpMethod.GET, "")
            .withQuery("uploads", "")
            .withQuery("prefix", bucket.settings().prefix());
    return previous == null
        ? request
        : request
            .withQuery("key-marker", previous.nextKey())
            .withQuery("upload-id-marker", previous.nextUploadId());
  }

  /// An upload without an initiation time is never considered stale.
  private boolean isStale(
      S3ResponseParser.PendingUpload upload, Instant before, Predicate<String> isOwned) {
    var prefix = bucket.settings().prefix();
    return upload.key().startsWith(prefix)
        && upload.uploadId().length() <= S3ResponseParser.MAX_ID_CHARS
        && isOwned.test(upload.key().substring(prefix.length()))
        && upload.initiated().isAfter(Instant.EPOCH)
        && upload.initiated().isBefore(before);
  }

  private int abort(List<S3ResponseParser.PendingUpload> stale) throws DriverException {
    var budget = new OperationBudget("");
    for (var upload : stale) {
      var name = upload.key().substring(bucket.settings().prefix().length());
      var request =
          S3ClientRequest.of(HttpMethod.DELETE, upload.key())
              .withQuery("uploadId", upload.uploadId());
      bucket.delete(name, request);
      budget.recordResponse(true);
      LOG.debug("Aborted stale multipart upload name={} initiated={}", name, upload.initiated());
    }
    return stale.size();
  }
}
