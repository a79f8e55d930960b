package io.kintsugi.contract.model.object;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// Conditions on the current version of a key, checked atomically at commit.
///
/// @param ifMatch an unquoted ETag, or `*` to require that the key exists
/// @param ifNoneMatch an unquoted ETag, or `*` to require that the key does not exist
/// @param sizeBytes for deletes only: the size that the object must have, if it exists
/// @param modified for deletes only: the second in which it must have been written, if it exists
public record WritePrecondition(
    @Nullable String ifMatch,
    @Nullable String ifNoneMatch,
    @Nullable Long sizeBytes,
    @Nullable Instant modified) {
  public static final WritePrecondition NONE = new WritePrecondition(null, null);

  public WritePrecondition(@Nullable String ifMatch, @Nullable String ifNoneMatch) {
    this(ifMatch, ifNoneMatch, null, null);
  }

  /// Parses the headers of a client's write. Throws INVALID_REQUEST if `If-None-Match` is not `*`,
  /// because an ETag there would meet a policy against overwriting and still overwrite.
  public static WritePrecondition parse(@Nullable String ifMatch, @Nullable String ifNoneMatch) {
    if (ifNoneMatch != null && !unquote(ifNoneMatch).equals("*")) {
      throw KintsugiException.invalid("If-None-Match on a write accepts only the value *.");
    }
    return new WritePrecondition(
        ifMatch == null ? null : unquote(ifMatch), ifNoneMatch == null ? null : "*");
  }

  /// Strips the quotes and the weak prefix from an ETag.
  public static String unquote(String text) {
    var etag = text.strip();
    if (etag.startsWith("W/")) {
      etag = etag.substring(2);
    }
    return etag.length() >= 2 && etag.startsWith("\"") && etag.endsWith("\"")
        ? etag.substring(1, etag.length() - 1)
        : etag;
  }

  /// Returns whether the outcome tells the caller more about the object than that it exists. Such a
  /// condition needs the right to read the object.
  public boolean revealsObject() {
    return (ifMatch != null && !ifMatch.equals("*"))
        || (ifNoneMatch != null && !ifNoneMatch.equals("*"))
        || sizeBytes != null
        || modified != null;
  }

  /// Evaluates the ETag conditions against the current ETag, which is null if there is no object.
  public boolean matchesEtag(@Nullable String etag) {
    return (ifMatch == null || (etag != null && (ifMatch.equals("*") || ifMatch.equals(etag))))
        && (ifNoneMatch == null
            || etag == null
            || !(ifNoneMatch.equals("*") || ifNoneMatch.equals(etag)));
  }

  /// Evaluates the size and time conditions against an existing object.
  public boolean matchesSizeAndTime(long actualSizeBytes, Instant actualModified) {
    return (sizeBytes == null || sizeBytes == actualSizeBytes)
        && (modified == null || modified.getEpochSecond() == actualModified.getEpochSecond());
  }

  /// Returns the failure for an unmet condition. It has the reason `key` if there is no object,
  /// which S3 reports as `NoSuchKey`.
  public static KintsugiException notMet(String key, boolean exists) {
    var text = "The precondition on key " + key + " is not met";
    return exists
        ? KintsugiException.of(FailureCode.PRECONDITION_FAILED, text)
        : KintsugiException.of(
            FailureCode.PRECONDITION_FAILED, text + ": it does not exist", FailureReason.KEY);
  }
}
