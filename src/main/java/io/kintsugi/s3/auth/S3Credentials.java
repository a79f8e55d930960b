package io.kintsugi.s3.auth;

import io.kintsugi.common.SigV4;
import io.kintsugi.contract.access.Principal;
import java.util.LinkedHashMap;
import java.util.Map;

/// An access key with its rights, its secret and a cache of derived signing keys. The secret is
/// never exposed.
public final class S3Credentials {
  private static final int MAX_CACHED_KEYS = 64;

  private final Principal principal;
  private final String secret;
  private final Map<String, byte[]> signingKeys =
      new LinkedHashMap<>() {
        @Override
        protected boolean removeEldestEntry(Map.Entry<String, byte[]> eldest) {
          return size() > MAX_CACHED_KEYS;
        }
      };

  /// Creates the credentials of the configured key, which has all rights.
  public S3Credentials(String accessKey, String secret) {
    this(Principal.administrator(accessKey), secret);
  }

  S3Credentials(Principal principal, String secret) {
    this.principal = principal;
    this.secret = secret;
  }

  String accessKey() {
    return principal.credentialId();
  }

  Principal principal() {
    return principal;
  }

  byte[] signingKey(String date, String region) {
    return signingKeys.computeIfAbsent(
        date + "/" + region, _ -> SigV4.signingKey(secret, date, region));
  }

  @Override
  public String toString() {
    return "Credentials[" + accessKey() + "]";
  }
}
