package io.kintsugi.driver.s3;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.s3.client.S3ClientRequest;
import io.kintsugi.driver.s3.client.S3RequestSigner;
import io.kintsugi.driver.s3.client.S3ResponseParser;
import io.vertx.core.http.HttpMethod;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// A multipart upload whose parts are uploaded or copied server-side from a base object. Copies are
/// conditional on the ETag that the base had when this instance was created.
final class S3MultipartUpload {
  /// The S3 limit of 10,000 parts is divided among full uploaded parts, full copied parts and one
  /// extra part per delta piece.
  private static final int SENT_MAX = 7_000;

  private static final int COPIED_MAX = 1_000;
  static final int PIECES_MAX = 1_900;

  /// Longer ranges are split so that no single request takes long.
  private static final long COPY_BYTES = 512L << 20;

  private final S3BucketOperations place;
  private final String name;
  private final String key;
  private final String sourcePath;
  private final String sourceTag;
  private final long sizeBytes;
  private final List<String> tags = new ArrayList<>();
  private @Nullable String uploadId;

  S3MultipartUpload(S3BucketOperations place, String name, String base, long sizeBytes)
      throws DriverException {
    this.place = place;
    this.name = name;
    this.sizeBytes = sizeBytes;
    key = place.key(name);
    sourceTag = place.done(base, place.head(base)).etag();
    sourcePath =
        "/" + place.settings().bucket() + "/" + S3RequestSigner.encode(place.key(base), true);
  }

  /// Returns the size of an uploaded part.
  int partBytes() {
    long least = Math.ceilDiv(Math.max(0, sizeBytes), SENT_MAX);
    return Math.toIntExact(Math.max(least, place.settings().partBytes()));
  }

  private S3ClientRequest next() throws DriverException {
    var id = uploadId;
    if (id == null) {
      var begun = S3ClientRequest.of(HttpMethod.POST, key).with("uploads", "");
      id = place.text(name, place.ask(name, begun), "UploadId");
      uploadId = id;
    }
    return S3ClientRequest.of(HttpMethod.PUT, key)
        .with("partNumber", Integer.toString(tags.size() + 1))
        .with("uploadId", id);
  }

  void send(byte[] bytes) throws DriverException {
    var response = place.stored(name, place.send(name, next().body(bytes)));
    if (S3BucketOperations.differs(response, S3ClientRequest.digest("MD5", bytes))) {
      throw new DriverException(
          new DriverError.Io(name, "the ETag does not match the uploaded data"));
    }
    tags.add(response.etag());
  }

  void copy(long position, long lengthBytes) throws DriverException {
    long usual = Math.max(COPY_BYTES, Math.ceilDiv(Math.max(0, sizeBytes), COPIED_MAX));
    long count = Math.max(1, Math.ceilDiv(lengthBytes, usual));
    long each = Math.ceilDiv(lengthBytes, count);
    for (long done = 0; done < lengthBytes; done += each) {
      long length = Math.min(each, lengthBytes - done);
      long from = position + done;
      var part =
          next()
              .header("x-amz-copy-source", sourcePath)
              .header("x-amz-copy-source-range", "bytes=" + from + "-" + (from + length - 1));
      if (!sourceTag.isEmpty()) {
        part = part.header("x-amz-copy-source-if-match", sourceTag);
      }
      var response = place.answer(name, part, length);
      if (response.status() == 412) {
        throw new DriverException(
            new DriverError.Io(name, "the source object was replaced during the copy"));
      }
      if (response.status() == S3BucketOperations.NOT_IMPLEMENTED) {
        place.copiesNothing();
      }
      tags.add(place.text(name, place.done(name, response), "ETag"));
    }
  }

  /// Completes the upload and returns the object's ETag.
  String complete() throws DriverException {
    if (tags.isEmpty()) {
      send(new byte[0]);
    }
    var request =
        S3ClientRequest.of(HttpMethod.POST, key)
            .with("uploadId", String.valueOf(uploadId))
            .header("content-type", "application/xml")
            .body(S3ResponseParser.parts(tags));
    var tag = place.joined(name, place.answer(name, request, sizeBytes));
    uploadId = null;
    return tag;
  }

  /// Compares ETags, ignoring quotes and the weak prefix that compressing proxies add.
  static boolean isSame(String tag, @Nullable String other) {
    return !tag.isEmpty() && other != null && bare(tag).equals(bare(other));
  }

  private static String bare(String tag) {
    return tag.replaceFirst("^W/", "").replace("\"", "").replace("&quot;", "");
  }

  /// Aborts the upload on a best-effort basis.
  void abort() {
    var id = uploadId;
    uploadId = null;
    if (id != null) {
      place.abort(name, id);
    }
  }
}
