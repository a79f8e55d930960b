package io.kintsugi.s3.http;

import io.kintsugi.s3.auth.AuthenticatedRequest;
import io.kintsugi.s3.auth.PayloadSigningMode;
import io.kintsugi.s3.protocol.RunningChecksum;
import io.kintsugi.s3.protocol.S3ErrorCode;
import io.kintsugi.s3.protocol.S3GatewayException;
import io.kintsugi.s3.protocol.S3RequestHead;
import org.jspecify.annotations.Nullable;

/// An authenticated request and its HTTP exchange, as passed to the handlers.
public record S3RequestContext(S3Exchange exchange, AuthenticatedRequest admission) {
  private static final long PUT_BYTES_MAX = 5L * 1024 * 1024 * 1024;

  public S3RequestHead head() {
    return admission.head();
  }

  /// Returns the declared payload length. Throws if it is missing or exceeds 5 GiB.
  public long payloadBytes() {
    var length = PayloadSigningMode.lengthBytes(head(), admission.payload());
    if (length == null) {
      throw S3GatewayException.of(S3ErrorCode.MISSING_CONTENT_LENGTH);
    }
    if (length > PUT_BYTES_MAX) {
      throw new S3GatewayException(
          S3ErrorCode.ENTITY_TOO_LARGE,
          S3ErrorCode.ENTITY_TOO_LARGE.sentence(),
          java.util.Map.of(
              "ProposedSize", Long.toString(length),
              "MaxSizeAllowed", Long.toString(PUT_BYTES_MAX)));
    }
    return length;
  }

  public RequestBodyVerifier checks(long lengthBytes, boolean checksumIsOfBody) {
    return RequestBodyVerifier.of(
        head(), admission.payload(), admission.signer(), lengthBytes, checksumIsOfBody);
  }

  /// Returns whether a signature, MD5 or checksum covers the body.
  public boolean isProtected() {
    return !(admission.payload() instanceof PayloadSigningMode.Unsigned)
        || head().header("content-md5") != null
        || hasChecksum() != null;
  }

  private @Nullable String hasChecksum() {
    for (var kind : RunningChecksum.Kind.values()) {
      if (head().header(kind.header()) != null) {
        return kind.header();
      }
    }
    return null;
  }
}
