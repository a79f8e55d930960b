package io.kintsugi.gateway.s3.http;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.checksum.RunningChecksum;
import io.kintsugi.contract.model.checksum.ChecksumAlgorithm;
import io.kintsugi.core.Pure;
import io.kintsugi.gateway.s3.auth.ChunkSigner;
import io.kintsugi.gateway.s3.auth.PayloadSigningMode;
import io.kintsugi.gateway.s3.protocol.ChecksumHeaders;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.Base64;
import java.util.HexFormat;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Verifies a streamed body against its declared length, chunk signatures, SHA-256, MD5 and
/// checksum. Not thread-safe.
@Pure
public final class RequestBodyVerifier {
  /// @param expected the value from a header, or null if it is in the trailer or was not sent
  private record DeclaredChecksum(
      ChecksumAlgorithm algorithm,
      RunningChecksum checksum,
      @Nullable String expected,
      boolean inTrailer) {
    DeclaredChecksum(ChecksumAlgorithm algorithm, @Nullable String expected, boolean inTrailer) {
      this(algorithm, RunningChecksum.of(algorithm), expected, inTrailer);
    }
  }

  private final long lengthBytes;
  private final PayloadSigningMode payload;
  private final @Nullable AwsChunkedDecoder chunked;
  private final @Nullable MessageDigest sha256;
  private @Nullable MessageDigest md5;
  private final byte @Nullable [] expectedMd5;
  private @Nullable DeclaredChecksum declared;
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
    // Without a decoded length, the body is not framed and the encoding is only dropped.
    if (encoding != null
        && head.header("x-amz-decoded-content-length") != null
        && encoding.toLowerCase(Locale.ROOT).contains("aws-chunked")
        && !(payload instanceof PayloadSigningMode.Streaming)) {
      throw S3GatewayException.invalidRequest(
          "Content-Encoding aws-chunked needs a STREAMING- form of x-amz-content-sha256.");
    }
    return new RequestBodyVerifier(head, payload, signer, lengthBytes, verifyChecksum);
  }

  /// Ensures that the body gets a checksum of the algorithm, even if the client sends none. Throws
  /// if the client sends another one. Call it before the first update.
  public void requireChecksum(ChecksumAlgorithm algorithm) {
    if (declared == null) {
      declared = new DeclaredChecksum(algorithm, null, false);
    } else if (declared.algorithm() != algorithm) {
      throw S3GatewayException.invalidRequest(
          "Checksum type mismatch: expected %s, but the request has %s."
              .formatted(algorithm, declared.algorithm()));
    }
  }

  /// Leaves Content-MD5 to the storage, which computes the same digest for the ETag. Call it before
  /// the first update.
  ///
  /// @return the hex MD5 that the storage must verify, or null if the client sent none
  public @Nullable String delegateMd5() {
    md5 = null;
    return expectedMd5 == null ? null : HexFormat.of().formatHex(expectedMd5);
  }

  /// Returns false if the payload needs at most a CRC that the processor computes, which takes less
  /// time than handing it to another thread.
  boolean isExpensive() {
    return (payload instanceof PayloadSigningMode.Streaming(var signed, _) && signed)
        || sha256 != null
        || md5 != null
        || (declared != null
            && declared.algorithm() != ChecksumAlgorithm.CRC32
            && declared.algorithm() != ChecksumAlgorithm.CRC32C);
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
        throw S3GatewayException.of(
            S3ErrorCode.SHA256_MISMATCH,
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
    if (declared.inTrailer()) {
      var value = trailer.get(header);
      if (value == null) {
        throw S3GatewayException.of(S3ErrorCode.MALFORMED_TRAILER);
      }
      expected = ChecksumHeaders.normalize(declared.algorithm(), value).value();
    }
    var actual = Base64.getEncoder().encodeToString(declared.checksum().value());
    if (expected != null && !Digests.constantTimeEquals(expected, actual)) {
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
    var bytes = ChecksumHeaders.decodeBase64(text);
    if (bytes == null || bytes.length != 16) {
      throw S3GatewayException.of(S3ErrorCode.INVALID_DIGEST);
    }
    return bytes;
  }

  private static @Nullable DeclaredChecksum parseDeclaredChecksum(
      S3RequestHead head, PayloadSigningMode payload) {
    var inHeader = ChecksumHeaders.parseBodyChecksum(head);
    var trailer = head.header("x-amz-trailer");
    if (trailer != null) {
      if (!(payload instanceof PayloadSigningMode.Streaming(_, var hasTrailer) && hasTrailer)) {
        throw S3GatewayException.invalidRequest(
            "x-amz-trailer needs a -TRAILER form of x-amz-content-sha256.");
      }
      if (inHeader != null) {
        throw ChecksumHeaders.multipleChecksums();
      }
      return new DeclaredChecksum(ChecksumHeaders.algorithmOfHeader(trailer.strip()), null, true);
    }
    if (inHeader != null) {
      return new DeclaredChecksum(inHeader.algorithm(), inHeader.value(), false);
    }
    return null;
  }
}
