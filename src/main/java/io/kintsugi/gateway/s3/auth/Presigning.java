package io.kintsugi.gateway.s3.auth;

import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// Marks a request that was signed in advance, as a URL or a form.
///
/// @param signedAt null if the signature covers no such time, as in Version 2
public record Presigning(@Nullable Instant signedAt) {
  /// Returns null unless the authenticated request has a presigned URL.
  public static @Nullable Presigning ofUrl(S3RequestHead head) {
    var signedAt = SigV4Signature.findTimeOfUrl(head);
    return signedAt != null || SigV2Signature.isPresigned(head) ? new Presigning(signedAt) : null;
  }
}
