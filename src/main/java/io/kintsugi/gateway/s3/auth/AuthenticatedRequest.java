package io.kintsugi.gateway.s3.auth;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.gateway.s3.protocol.RequestOptionNormalizer;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import java.time.Instant;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// A request with a valid signature, or with none if its principal is anonymous.
///
/// @param head includes the headers that a presigned URL carried in its query
/// @param signer computes the expected chunk signatures, or null if chunks are not signed
/// @param key the key whose secret was proven, or null if the request is anonymous
public record AuthenticatedRequest(
    Principal principal,
    S3RequestHead head,
    PayloadSigningMode payload,
    @Nullable ChunkSigner signer,
    @Nullable S3Credentials key) {
  /// Verifies the signature without reading the body. Throws [S3GatewayException] if it is invalid.
  ///
  /// @param region the region that the request must be signed for, or null for any
  public static AuthenticatedRequest authenticate(
      S3RequestHead head,
      SigV4Signature signature,
      S3Credentials credentials,
      @Nullable String region,
      Instant now) {
    if (!Digests.constantTimeEquals(credentials.accessKey(), signature.accessKey())) {
      throw invalidAccessKey(signature.accessKey());
    }
    signature.checkRegion(region);
    signature.checkTime(now);
    var payload = PayloadSigningMode.of(head, signature.presigned());
    var key = credentials.signingKey(signature.date(), signature.region());
    signature.checkSignature(head, payload.headerValue(), key);
    return new AuthenticatedRequest(
        credentials.principalAt(now),
        signature.presigned() ? SigV4Signature.withQueryHeaders(head) : head,
        payload,
        payload instanceof PayloadSigningMode.Streaming(var signed, _) && signed
            ? new ChunkSigner(key, signature.timestamp(), signature.scope(), signature.signature())
            : null,
        credentials);
  }

  /// Returns the caller for the audit log, in which a temporary key acts as its parent.
  public Principal accountable() {
    return key == null ? principal : principal.withCredentialId(key.sourceId());
  }

  public AuthenticatedRequest withNormalizedOptions() {
    return new AuthenticatedRequest(
        principal, RequestOptionNormalizer.normalize(head), payload, signer, key);
  }

  public static AuthenticatedRequest anonymous(S3RequestHead head) {
    return new AuthenticatedRequest(
        Principal.ANONYMOUS, head, PayloadSigningMode.withoutSigV4(head), null, null);
  }

  static S3GatewayException invalidAccessKey(String accessKey) {
    return S3GatewayException.of(
        S3ErrorCode.INVALID_ACCESS_KEY_ID, Map.of("AWSAccessKeyId", accessKey));
  }
}
