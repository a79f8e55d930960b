package io.kintsugi.gateway.s3.auth;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.core.Pure;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import org.jspecify.annotations.Nullable;

/// How the request body is signed, as declared by `x-amz-content-sha256`.
@Pure
public sealed interface PayloadSigningMode {
  /// Returns the value used in the canonical request.
  String headerValue();

  record Hashed(String sha256Hex) implements PayloadSigningMode {
    @Override
    public String headerValue() {
      return sha256Hex;
    }
  }

  record Unsigned() implements PayloadSigningMode {
    @Override
    public String headerValue() {
      return "UNSIGNED-PAYLOAD";
    }
  }

  record Streaming(boolean signed, boolean trailer) implements PayloadSigningMode {
    @Override
    public String headerValue() {
      return (signed ? "STREAMING-AWS4-HMAC-SHA256-PAYLOAD" : "STREAMING-UNSIGNED-PAYLOAD")
          + (trailer ? "-TRAILER" : "");
    }
  }

  static PayloadSigningMode of(S3RequestHead head, boolean presigned) {
    var text = head.header("x-amz-content-sha256");
    if (text == null && presigned) {
      text = head.param("X-Amz-Content-Sha256");
    }
    return text == null ? defaultMode(head, presigned) : parse(text);
  }

  /// Returns the mode of a request that has no Version 4 signature to chain chunk signatures to.
  static PayloadSigningMode withoutSigV4(S3RequestHead head) {
    var text = head.header("x-amz-content-sha256");
    var mode = text == null ? new Unsigned() : parse(text);
    if (mode instanceof Streaming(var signed, _) && signed) {
      throw S3GatewayException.invalidRequest("Signed chunks require Signature Version 4.");
    }
    return mode;
  }

  /// Generic signers, such as that of curl, hash an empty body without sending the header.
  private static PayloadSigningMode defaultMode(S3RequestHead head, boolean presigned) {
    if (presigned) {
      return new Unsigned();
    }
    if (head.header("transfer-encoding") == null
        && head.headers().getOrDefault("content-length", "0").equals("0")) {
      return new Hashed(Digests.EMPTY_SHA256);
    }
    throw S3GatewayException.invalidRequest(
        "Missing required header for this request: x-amz-content-sha256");
  }

  private static PayloadSigningMode parse(String text) {
    return switch (text) {
      case "UNSIGNED-PAYLOAD" -> new Unsigned();
      case "STREAMING-AWS4-HMAC-SHA256-PAYLOAD" -> new Streaming(true, false);
      case "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER" -> new Streaming(true, true);
      case "STREAMING-UNSIGNED-PAYLOAD-TRAILER" -> new Streaming(false, true);
      default -> {
        if (Digests.isLowerCaseHex(text, 64)) {
          yield new Hashed(text);
        }
        throw text.startsWith("STREAMING-")
            ? S3GatewayException.notImplemented("This streaming payload format is not implemented.")
            : S3GatewayException.invalidArgument(
                "x-amz-content-sha256 must be UNSIGNED-PAYLOAD, a STREAMING- form, or a valid"
                    + " sha256 value.");
      }
    };
  }

  /// Returns the declared payload length, or null if the request declares none.
  static @Nullable Long lengthBytes(S3RequestHead head, PayloadSigningMode payload) {
    var decoded = head.header("x-amz-decoded-content-length");
    if (payload instanceof Streaming || head.header("content-length") == null) {
      return parseLength(decoded);
    }
    return parseLength(head.header("content-length"));
  }

  static @Nullable Long parseLength(@Nullable String text) {
    if (text == null) {
      return null;
    }
    if (text.isEmpty() || text.length() > 18 || !text.chars().allMatch(Character::isDigit)) {
      throw S3GatewayException.invalidArgument("The length must be a non-negative integer.");
    }
    return Long.parseLong(text);
  }
}
