package io.kintsugi.driver.s3;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.s3.client.S3ClientRequest;
import io.kintsugi.driver.s3.client.S3ClientResponse;
import io.kintsugi.driver.s3.client.S3RequestSigner;
import io.kintsugi.driver.s3.client.S3ResponseParser;
import io.vertx.core.http.HttpMethod;
import java.util.ArrayList;

/// Renames an object by copying it server-side, checking the copy's length and deleting the source.
/// A crash in between leaves both objects.
final class S3ObjectMover {
  /// Larger objects are copied in parts so that no single request takes long.
  private static final long PART_BYTES = 512L << 20;

  private final S3BucketOperations place;

  S3ObjectMover(S3BucketOperations place) {
    this.place = place;
  }

  void move(String from, String to, S3ClientResponse source) throws DriverException {
    long size = source.contentLength();
    if (size <= PART_BYTES) {
      place.done(to, place.answer(to, copy(from, to, source), size));
    } else {
      copyInParts(from, to, source, size);
    }
    var copied = place.done(to, place.head(to));
    if (copied.contentLength() != size) {
      throw new DriverException(new DriverError.Io(to, "the copy's length differs from the source's"));
    }
    var removed = place.send(from, S3ClientRequest.of(HttpMethod.DELETE, place.key(from)));
    if (!removed.isMissing()) {
      place.done(from, removed);
    }
  }

  private S3ClientRequest copy(String from, String to, S3ClientResponse source)
      throws DriverException {
    var path =
        "/" + place.settings().bucket() + "/" + S3RequestSigner.encode(place.key(from), true);
    var request =
        S3ClientRequest.of(HttpMethod.PUT, place.key(to)).header("x-amz-copy-source", path);
    return source.etag().isEmpty()
        ? request
        : request.header("x-amz-copy-source-if-match", source.etag());
  }

  private void copyInParts(String from, String to, S3ClientResponse source, long size)
      throws DriverException {
    var begun = S3ClientRequest.of(HttpMethod.POST, place.key(to)).with("uploads", "");
    var id = place.text(to, place.ask(to, begun), "UploadId");
    try {
      var parts = new ArrayList<String>();
      for (long at = 0; at < size; at += PART_BYTES) {
        long end = Math.min(size, at + PART_BYTES);
        var part =
            copy(from, to, source)
                .header("x-amz-copy-source-range", "bytes=" + at + "-" + (end - 1))
                .with("partNumber", Integer.toString(parts.size() + 1))
                .with("uploadId", id);
        parts.add(place.text(to, place.done(to, place.answer(to, part, end - at)), "ETag"));
      }
      var whole =
          S3ClientRequest.of(HttpMethod.POST, place.key(to))
              .with("uploadId", id)
              .header("content-type", "application/xml")
              .body(S3ResponseParser.parts(parts));
      place.done(to, place.answer(to, whole, size));
    } catch (DriverException e) {
      place.abort(to, id);
      throw e;
    }
  }
}
