package io.kintsugi.storage.driver.s3;

import io.kintsugi.common.s3client.S3ClientRequest;
import io.kintsugi.common.s3client.S3ClientResponse;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.vertx.core.http.HttpMethod;
import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// Deletes an object with a presigned request, which expires by the server's clock. That stops a
/// late request even if the server ignores `If-Match`, as MinIO does, or if a newer object has the
/// same ETag.
///
/// It names no version, because that would destroy it and bring back the one before.
final class S3ExpiringRemoval implements StorageDriver.ExpiringRemoval {
  private final S3BucketOperations bucket;
  private final String name;
  private final Duration validity;
  private final Instant start;

  /// Asks the server for its time. Blocks.
  S3ExpiringRemoval(S3BucketOperations bucket, String name, Duration validity)
      throws DriverException {
    this.bucket = bucket;
    this.name = name;
    this.validity = validity;
    start = bucket.client().serverTime(bucket.head(name));
  }

  @Override
  public void remove(@Nullable String tag) throws DriverException {
    var request = S3ClientRequest.of(HttpMethod.DELETE, bucket.key(name));
    var response =
        tag == null
            ? send(request)
            : new S3Precondition(tag).send(bucket, name, request, this::send);
    if (!response.isNotFound()) {
      bucket.requireSuccess(name, response);
    }
  }

  private S3ClientResponse send(S3ClientRequest request) throws DriverException {
    var response = bucket.send(name, request.withExpiry(start, validity));
    if (response.status() != 400 && response.status() != 403) {
      return response;
    }
    if (!bucket.client().serverTime(response).isBefore(start.plus(validity))) {
      throw new DriverException(new DriverError.Timeout(name));
    }
    // A bucket policy can forbid presigned requests.
    return response.status() == 403 ? bucket.send(name, request) : response;
  }
}
