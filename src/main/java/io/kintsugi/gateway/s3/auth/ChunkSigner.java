package io.kintsugi.gateway.s3.auth;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.sigv4.SigV4;
import io.kintsugi.core.Pure;

/// Computes the SigV4 signatures of an `aws-chunked` body. Each signature is chained to the
/// previous one, starting from the request signature.
@Pure
public final class ChunkSigner {
  private final byte[] signingKey;
  private final String timestamp;
  private final String scope;
  private final String seedSignature;

  public ChunkSigner(byte[] signingKey, String timestamp, String scope, String seedSignature) {
    this.signingKey = signingKey.clone();
    this.timestamp = timestamp;
    this.scope = scope;
    this.seedSignature = seedSignature;
  }

  /// The signature of the request.
  public String seedSignature() {
    return seedSignature;
  }

  public String signChunk(String previous, String sha256Hex) {
    return SigV4.sign(
        signingKey,
        "AWS4-HMAC-SHA256-PAYLOAD\n"
            + timestamp
            + "\n"
            + scope
            + "\n"
            + previous
            + "\n"
            + Digests.EMPTY_SHA256
            + "\n"
            + sha256Hex);
  }

  public String signTrailer(String previous, String sha256Hex) {
    return SigV4.sign(
        signingKey,
        "AWS4-HMAC-SHA256-TRAILER\n"
            + timestamp
            + "\n"
            + scope
            + "\n"
            + previous
            + "\n"
            + sha256Hex);
  }

  @Override
  public String toString() {
    return "ChunkSigner[" + scope + "]";
  }
}
