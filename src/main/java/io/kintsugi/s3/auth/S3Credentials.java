package io.kintsugi.s3.auth;

import io.kintsugi.common.SigV4;
import java.util.LinkedHashMap;
import java.util.Map;

/// The gateway's access key and secret, with a cache of derived signing keys. The secret is never
/// exposed.
public final class S3Credentials {
  private static final int MAX_CACHED_KEYS = 64;

  private final String accessKey;
  private final String secret;
  private final Map<String, byte[]> signingKeys =
      new LinkedHashMap<>() {
        @Override
        protected boolean removeEldestEntry(Map.Entry<String, byte[]> eldest) {
          return size() > MAX_CACHED_KEYS;
        }
      };

  public S3Credentials(String accessKey, String secret) {
    this.accessKey = accessKey;
    this.secret = secret;
  }

  String accessKey() {
    return accessKey;
  }

  byte[] signingKey(String date, String region) {
    return signingKeys.computeIfAbsent(
        date + "/" + region, _ -> SigV4.signingKey(secret, date, region));
  }

  @Override
  public String toString() {
    return "Credentials[" + accessKey + "]";
  }
}
