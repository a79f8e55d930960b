package io.kintsugi.driver.s3;

import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.s3.client.S3ClientRequest;
import io.kintsugi.driver.s3.client.S3ResponseParser;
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
  private static final int PAGES_MAX = 1000;

  private final S3BucketOperations place;

  S3StaleUploadCleaner(S3BucketOperations place) {
    this.place = place;
  }

  /// Retries this process's failed aborts, then aborts owned uploads that started before the
  /// cutoff. Returns the total.
  int giveUp(Instant before, Predicate<String> own) throws DriverException {
    int left = place.abortLeft();
    var stale = new ArrayList<S3ResponseParser.Begun>();
    S3ResponseParser.@Nullable Uploads page = null;
    for (int i = 0; i < PAGES_MAX && (page == null || page.isTruncated()); i++) {
      var response = place.send("", question(page));
      if (response.status() == 501 || response.status() == 405) {
        return left;
      }
      page = place.uploads("", place.done("", response));
      page.begun().stream().filter(one -> isStale(one, before, own)).forEach(stale::add);
    }
    return left + abort(stale);
  }

  private S3ClientRequest question(S3ResponseParser.@Nullable Uploads before) {
    var first =
        S3ClientRequest.of(HttpMethod.GET, "")
            .with("uploads", "")
            .with("prefix", place.settings().prefix());
    return before == null
        ? first
        : first
            .with("key-marker", before.nextKey())
            .with("upload-id-marker", before.nextUploadId());
  }

  /// An upload without an initiation time is never considered stale.
  private boolean isStale(S3ResponseParser.Begun one, Instant before, Predicate<String> own) {
    var prefix = place.settings().prefix();
    return one.key().startsWith(prefix)
        && own.test(one.key().substring(prefix.length()))
        && one.initiated().isAfter(Instant.EPOCH)
        && one.initiated().isBefore(before);
  }

  private int abort(List<S3ResponseParser.Begun> stale) throws DriverException {
    for (var one : stale) {
      var name = one.key().substring(place.settings().prefix().length());
      var request =
          S3ClientRequest.of(HttpMethod.DELETE, one.key()).with("uploadId", one.uploadId());
      var response = place.send(name, request);
      if (!response.isMissing()) {
        place.done(name, response);
      }
      LOG.debug("Aborted stale multipart upload name={} initiated={}", name, one.initiated());
    }
    return stale.size();
  }
}
