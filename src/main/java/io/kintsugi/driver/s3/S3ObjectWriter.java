package io.kintsugi.driver.s3;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.driver.s3.client.S3ClientRequest;
import io.kintsugi.driver.s3.client.S3ClientResponse;
import io.kintsugi.driver.s3.client.S3DriverSettings;
import io.kintsugi.driver.s3.client.S3RequestBody;
import io.kintsugi.driver.s3.client.S3ResponseParser;
import io.vertx.core.http.HttpMethod;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/// Uploads an object, which appears atomically on flush or, when replacing, on publish. Closing
/// earlier aborts the upload.
///
/// Large bodies of known length are streamed. Others are buffered one part at a time.
final class S3ObjectWriter implements StorageDriver.Publishing {
  private static final int SMALL_BYTES = 1 << 20;
  private static final int PARTS_MAX = 10_000;

  private static final String SHA256 = "x-amz-checksum-sha256";

  private final S3BucketOperations place;
  private final String name;
  private final String key;
  private final long sizeBytes;
  private final Manner manner;
  private final LongConsumer landed;
  private final boolean streamed;
  private final long pieceBytes;
  private final ByteArrayOutputStream kept = new ByteArrayOutputStream();
  private final List<String> parts = new ArrayList<>();
  private final MessageDigest md5 = S3ClientRequest.digest("MD5");
  private @Nullable String uploadId;
  private @Nullable S3RequestBody upload;
  private long pieceLeft;
  private long writtenBytes;
  private String tag = "";
  private boolean flushed;
  private boolean over;

  /// How the object is committed.
  enum Manner {
    /// The server rejects the write if the key exists.
    IF_NEW,
    PLAIN,
    /// Committed by publish rather than by flush.
    PUBLISHED
  }

  /// @param onStored receives the object's size in bytes once it is committed
  S3ObjectWriter(
      S3BucketOperations place, String name, long sizeBytes, Manner manner, LongConsumer landed)
      throws DriverException {
    this.place = place;
    this.name = name;
    this.sizeBytes = sizeBytes;
    this.manner = manner;
    this.landed = landed;
    key = place.key(name);
    var settings = place.settings();
    streamed = sizeBytes > SMALL_BYTES && !settings.keepsBodies();
    pieceBytes = pieceBytes(settings);
  }

  /// A single streamed PUT commits with its last byte, so it cannot be used when the caller decides
  /// later whether to publish.
  private boolean isWhole(S3DriverSettings settings) {
    return streamed && manner != Manner.PUBLISHED && sizeBytes <= settings.multipartBytes();
  }

  /// Returns the bytes per request: the whole object for a single PUT, otherwise one part.
  private long pieceBytes(S3DriverSettings settings) {
    if (isWhole(settings)) {
      return sizeBytes;
    }
    long least = Math.ceilDiv(Math.max(0, sizeBytes), PARTS_MAX);
    return Math.max(least, streamed ? settings.multipartBytes() : settings.partBytes());
  }

  @Override
  public void write(ByteBuffer bytes) throws DriverException {
    if (over) {
      throw new DriverException(new DriverError.Io(name, "the upload is already finished"));
    }
    if (sizeBytes >= 0 && writtenBytes + bytes.remaining() > sizeBytes) {
      throw new DriverException(new DriverError.Io(name, "more bytes written than declared"));
    }
    try {
      while (bytes.hasRemaining()) {
        int length = streamed ? stream(bytes) : keep(bytes);
        writtenBytes += length;
      }
    } catch (DriverException e) {
      abort();
      throw e;
    }
  }

  private int stream(ByteBuffer bytes) throws DriverException {
    var sending = upload;
    if (sending == null) {
      pieceLeft = Math.min(pieceBytes, sizeBytes - writtenBytes);
      sending = place.upload(name, target(parts.size() + 1).streamed(pieceLeft));
      upload = sending;
    }
    int length = (int) Math.min(pieceLeft, bytes.remaining());
    var piece = bytes.slice(bytes.position(), length);
    md5.update(piece.duplicate());
    try {
      sending.write(piece);
    } catch (Exception e) {
      throw place.silence(name, e);
    }
    bytes.position(bytes.position() + length);
    pieceLeft -= length;
    if (pieceLeft == 0 && uploadId != null) {
      parts.add(sent(finish()).etag());
    }
    return length;
  }

  private S3ClientResponse finish() throws DriverException {
    var sending = upload;
    if (sending == null) {
      throw new IllegalStateException("No upload is in progress");
    }
    try {
      return sending.finish();
    } catch (Exception e) {
      sending.abort();
      throw place.silence(name, e);
    } finally {
      upload = null;
    }
  }

  private int keep(ByteBuffer bytes) throws DriverException {
    if (kept.size() == pieceBytes) {
      parts.add(sendKept(parts.size() + 1).etag());
    }
    int length = (int) Math.min(pieceBytes - kept.size(), bytes.remaining());
    var copy = new byte[length];
    bytes.get(copy);
    kept.writeBytes(copy);
    return length;
  }

  private S3ClientResponse sendKept(int part) throws DriverException {
    var bytes = kept.toByteArray();
    kept.reset();
    md5.update(bytes);
    return sent(place.send(name, vouched(target(part), bytes)));
  }

  private S3ClientRequest vouched(S3ClientRequest request, byte[] bytes) {
    var whole = request.body(bytes);
    return place.settings().checksums() == S3DriverSettings.Checksums.ALWAYS
        ? whole.header(
            SHA256, Base64.getEncoder().encodeToString(S3ClientRequest.digest("SHA-256", bytes)))
        : whole;
  }

  /// @param part the 1-based part number, or 0 for the whole object
  private S3ClientRequest target(int part) throws DriverException {
    boolean whole = part == 0 || isWhole(place.settings());
    if (whole) {
      return conditional(S3ClientRequest.of(HttpMethod.PUT, key));
    }
    if (part > PARTS_MAX) {
      throw new DriverException(new DriverError.Io(name, "the object exceeds the S3 limit of 10,000 parts"));
    }
    if (uploadId == null) {
      var begun = S3ClientRequest.of(HttpMethod.POST, key).with("uploads", "");
      if (place.settings().checksums() == S3DriverSettings.Checksums.ALWAYS) {
        begun = begun.header("x-amz-checksum-algorithm", "SHA256");
      }
      uploadId = place.text(name, place.ask(name, begun), "UploadId");
    }
    return S3ClientRequest.of(HttpMethod.PUT, key)
        .with("partNumber", Integer.toString(part))
        .with("uploadId", uploadId);
  }

  private S3ClientRequest conditional(S3ClientRequest request) {
    return manner == Manner.IF_NEW ? request.header("if-none-match", "*") : request;
  }

  /// Checks the response's ETag against the MD5 of the bytes sent since the previous call.
  private S3ClientResponse sent(S3ClientResponse response) throws DriverException {
    var digest = md5.digest();
    place.stored(name, response);
    if (S3BucketOperations.differs(response, digest)) {
      throw new DriverException(
          new DriverError.Io(name, "the ETag does not match the uploaded data"));
    }
    return response;
  }

  /// Has no effect when replacing, because S3 cannot make an unpublished object durable.
  @Override
  public void flush() throws DriverException {
    if (manner != Manner.PUBLISHED) {
      publish();
    }
  }

  @Override
  public void publish() throws DriverException {
    if (flushed) {
      return;
    }
    if (over) {
      throw new DriverException(new DriverError.Io(name, "the upload was aborted"));
    }
    if (sizeBytes >= 0 && writtenBytes != sizeBytes) {
      abort();
      throw new DriverException(new DriverError.Io(name, "fewer bytes written than declared"));
    }
    try {
      end();
      over = true;
      flushed = true;
      landed.accept(writtenBytes);
    } catch (DriverException e) {
      abort();
      throw e;
    }
  }

  private void end() throws DriverException {
    if (upload != null) {
      tag = sent(finish()).etag();
    } else if (uploadId == null) {
      tag = sendKept(0).etag();
    } else {
      if (kept.size() > 0) {
        parts.add(sendKept(parts.size() + 1).etag());
      }
      complete(uploadId);
    }
  }

  private void complete(String id) throws DriverException {
    var request =
        S3ClientRequest.of(HttpMethod.POST, key)
            .with("uploadId", id)
            .header("content-type", "application/xml")
            .body(S3ResponseParser.parts(parts));
    var response = place.answer(name, conditional(request), writtenBytes);
    if (manner == Manner.IF_NEW && response.status() == 501) {
      response = place.answer(name, request, writtenBytes);
    }
    tag = place.joined(name, response);
    uploadId = null;
  }

  /// Returns the committed object's ETag, or an empty string.
  String tag() {
    return tag;
  }

  @Override
  public void close() {
    if (!over) {
      abort();
    }
  }

  /// Aborts the upload on a best-effort basis.
  private void abort() {
    over = true;
    if (upload != null) {
      upload.abort();
      upload = null;
    }
    kept.reset();
    var id = uploadId;
    if (id != null) {
      uploadId = null;
      place.abort(name, id);
    }
  }
}
