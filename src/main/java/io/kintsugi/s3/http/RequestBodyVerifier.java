package io.kintsugi.s3.http;

import io.kintsugi.common.Digests;
import io.kintsugi.core.Pure;
import io.kintsugi.s3.auth.ChunkSigner;
import io.kintsugi.s3.auth.PayloadSigningMode;
import io.kintsugi.s3.protocol.RunningChecksum;
import io.kintsugi.s3.protocol.S3ErrorCode;
import io.kintsugi.s3.protocol.S3GatewayException;
import io.kintsugi.s3.protocol.S3RequestHead;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.Base64;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Verifies a streamed body against its declared length, chunk signatures, SHA-256, MD5 and
/// checksum. Not thread-safe.
@Pure
public final class RequestBodyVerifier {
  /// @param expected the Base64 value, or null if it is sent in the trailer
  private record DeclaredChecksum(
      RunningChecksum.Algorithm algorithm, RunningChecksum checksum, @Nullable String expected) {}

  /// Headers with the checksum prefix that do not contain a checksum.
  private static final Set<String> CHECKSUM_OPTION_HEADERS =
      Set.of("x-amz-checksum-algorithm", "x-amz-checksum-mode", "x-amz-checksum-type");

  private final long lengthBytes;
  private final PayloadSigningMode payload;
  private final @Nullable AwsChunkedDecoder chunked;
  private final @Nullable MessageDigest sha256;
  private final @Nullable MessageDigest md5;
  private final byte @Nullable [] expectedMd5;
  private final @Nullable DeclaredChecksum declared;
  private long receivedBytes;

  private RequestBodyVerifier(
      S3RequestHead head,
      PayloadSigningMode payload,
      @Nullable ChunkSigner signer,
      long lengthBytes,
      boolean verifyChecksum) {
    this.lengthBytes = lengthBytes;
    this.payload = payload;
    chunked =
        payload instanceof PayloadSigningMode.Streaming(var signed, var trailer)
            ? new AwsChunkedDecoder(signed ? signer : null, trailer, lengthBytes)
            : null;
    sha256 = payload instanceof PayloadSigningMode.Hashed ? Digests.newDigest("SHA-256") : null;
    expectedMd5 = parseContentMd5(head);
    md5 = expectedMd5 == null ? null : Digests.newDigest("MD5");
    declared = verifyChecksum ? parseDeclaredChecksum(head, payload) : null;
  }

  /// @param verifyChecksum false if `x-amz-checksum-*` describes the object instead of this body
  static RequestBodyVerifier of(
      S3RequestHead head,
      PayloadSigningMode payload,
      @Nullable ChunkSigner signer,
      long lengthBytes,
      boolean verifyChecksum) {
    var encoding = head.header("content-encoding");
    if (encoding != null
        && encoding.toLowerCase(Locale.ROOT).contains("aws-chunked")
        && !(payload instanceof PayloadSigningMode.Streaming)) {
      throw S3GatewayException.of(
          S3ErrorCode.INVALID_REQUEST,
          "Content-Encoding aws-chunked needs a STREAMING- form of x-amz-content-sha256.");
    }
    return new RequestBodyVerifier(head, payload, signer, lengthBytes, verifyChecksum);
  }

  /// Decodes the first `length` bytes in place, hashes the payload and returns its length.
  int update(byte[] bytes, int length) {
    int payloadBytes = chunked == null ? length : chunked.decode(bytes, length);
    receivedBytes += payloadBytes;
    if (receivedBytes > lengthBytes) {
      throw S3GatewayException.of(S3ErrorCode.INCOMPLETE_BODY);
    }
    if (sha256 != null) {
      sha256.update(bytes, 0, payloadBytes);
    }
    if (md5 != null) {
      md5.update(bytes, 0, payloadBytes);
    }
    if (declared != null) {
      declared.checksum().update(bytes, 0, payloadBytes);
    }
    return payloadBytes;
  }

  /// Returns the checksum headers for the response. Throws [S3GatewayException] on any mismatch.
  Map<String, String> finish() {
    var trailer = chunked == null ? Map.<String, String>of() : chunked.finish();
    if (receivedBytes != lengthBytes) {
      throw S3GatewayException.of(S3ErrorCode.INCOMPLETE_BODY);
    }
    if (sha256 != null && payload instanceof PayloadSigningMode.Hashed(var expected)) {
      var actual = HexFormat.of().formatHex(sha256.digest());
      if (!Digests.constantTimeEquals(expected, actual)) {
        throw new S3GatewayException(
            S3ErrorCode.SHA256_MISMATCH,
            S3ErrorCode.SHA256_MISMATCH.defaultMessage(),
            Map.of("ClientComputedContentSHA256", expected, "S3ComputedContentSHA256", actual));
      }
    }
    if (md5 != null && !Arrays.equals(md5.digest(), expectedMd5)) {
      throw S3GatewayException.of(
          S3ErrorCode.BAD_DIGEST, "The Content-MD5 you specified did not match what was received.");
    }
    return declared == null ? Map.of() : verifyDeclaredChecksum(declared, trailer);
  }

  private static Map<String, String> verifyDeclaredChecksum(
      DeclaredChecksum declared, Map<String, String> trailer) {
    var header = declared.algorithm().header();
    var expected = declared.expected();
    if (expected == null) {
      var value = trailer.get(header);
      if (value == null) {
        throw S3GatewayException.of(S3ErrorCode.MALFORMED_TRAILER);
      }
      expected = normalizeBase64(value, header, declared.algorithm().widthBytes());
    }
    var actual = Base64.getEncoder().encodeToString(declared.checksum().value());
    if (!Digests.constantTimeEquals(expected, actual)) {
      throw S3GatewayException.of(
          S3ErrorCode.BAD_DIGEST,
          "The " + declared.algorithm() + " you specified did not match the calculated checksum.");
    }
    return Map.of(header, actual);
  }

  private static byte @Nullable [] parseContentMd5(S3RequestHead head) {
    var text = head.header("content-md5");
    if (text == null) {
      return null;
    }
    var bytes = decodeBase64(text);
    if (bytes == null || bytes.length != 16) {
      throw S3GatewayException.of(S3ErrorCode.INVALID_DIGEST);
    }
    return bytes;
  }

  /// Returns the checksums in the request headers, by header name.
  public static Map<String, String> checksumHeaders(S3RequestHead head) {
    var checksums = new HashMap<String, String>();
    for (var header : head.headers().entrySet()) {
      var name = header.getKey();
      if (name.startsWith("x-amz-checksum-") && !CHECKSUM_OPTION_HEADERS.contains(name)) {
        var algorithm = parseAlgorithm(name);
        checksums.put(
            algorithm.header(), normalizeBase64(header.getValue(), name, algorithm.widthBytes()));
      }
    }
    return checksums;
  }

  private static @Nullable DeclaredChecksum parseDeclaredChecksum(
      S3RequestHead head, PayloadSigningMode payload) {
    var found =
        new EnumMap<RunningChecksum.Algorithm, DeclaredChecksum>(RunningChecksum.Algorithm.class);
    checksumHeaders(head)
        .forEach((header, checksum) -> {
          var algorithm = parseAlgorithm(header);
          found.put(algorithm, new DeclaredChecksum(algorithm, algorithm.newChecksum(), checksum));
        });
    var trailer = head.header("x-amz-trailer");
    if (trailer != null
        && payload instanceof PayloadSigningMode.Streaming(_, var hasTrailer)
        && hasTrailer) {
      var algorithm = parseAlgorithm(trailer.strip());
      found.put(algorithm, new DeclaredChecksum(algorithm, algorithm.newChecksum(), null));
    }
    if (found.size() > 1) {
      throw S3GatewayException.of(
          S3ErrorCode.INVALID_REQUEST,
          "Expecting a single x-amz-checksum- header. Multiple checksum types are not allowed.");
    }
    return found.isEmpty() ? null : found.values().iterator().next();
  }

  private static RunningChecksum.Algorithm parseAlgorithm(String header) {
    var algorithm = RunningChecksum.Algorithm.fromHeader(header);
    if (algorithm == null) {
      throw S3GatewayException.of(
          S3ErrorCode.INVALID_REQUEST, "The checksum " + header + " is not supported.");
    }
    return algorithm;
  }

  private static String normalizeBase64(String text, String header, int widthBytes) {
    var bytes = decodeBase64(text);
    if (bytes == null || bytes.length != widthBytes) {
      throw S3GatewayException.of(
          S3ErrorCode.INVALID_REQUEST, "Value for " + header + " header is invalid.");
    }
    return Base64.getEncoder().encodeToString(bytes);
  }

  private static byte @Nullable [] decodeBase64(String text) {
    try {
      return Base64.getDecoder().decode(text.strip());
    } catch (IllegalArgumentException e) {
      return null;
    }
  }
}
