package io.kintsugi.s3.auth;

import io.kintsugi.core.Pure;
import io.kintsugi.s3.protocol.Digests;

/// Computes the SigV4 signatures of an `aws-chunked` body. Each signature is chained to the
/// previous one, starting from the request signature.
@Pure
public final class ChunkSigner {
  private final byte[] signingKey;
  private final String stamp;
  private final String scope;
  private final String seed;

  public ChunkSigner(byte[] signingKey, String stamp, String scope, String seed) {
    this.signingKey = signingKey.clone();
    this.stamp = stamp;
    this.scope = scope;
    this.seed = seed;
  }

  /// The signature of the request.
  public String seed() {
    return seed;
  }

  public String chunk(String previous, String sha256Hex) {
    return SigV4Signature.sign(
        signingKey,
        "AWS4-HMAC-SHA256-PAYLOAD\n"
            + stamp
            + "\n"
            + scope
            + "\n"
            + previous
            + "\n"
            + Digests.SHA256_OF_NOTHING
            + "\n"
            + sha256Hex);
  }

  public String trailer(String previous, String sha256Hex) {
    return SigV4Signature.sign(
        signingKey,
        "AWS4-HMAC-SHA256-TRAILER\n" + stamp + "\n" + scope + "\n" + previous + "\n" + sha256Hex);
  }

  @Override
  public String toString() {
    return "ChunkSigner[" + scope + "]";
  }
}
