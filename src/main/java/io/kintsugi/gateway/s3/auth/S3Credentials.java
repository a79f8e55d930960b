package io.kintsugi.gateway.s3.auth;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.sigv4.SigV4;
import io.kintsugi.contract.access.LoginContract.ParentKey;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import java.time.Instant;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.Map;

/// An access key with its rights, its secret and a cache of derived signing keys. The secret is
/// never exposed.
public final class S3Credentials {
  private static final int MAX_CACHED_KEYS = 64;

  private final Principal principal;
  private final String secret;
  private final String sourceId;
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
    this(principal, secret, principal.credentialId());
  }

  S3Credentials(Principal principal, String secret, String sourceId) {
    this.sourceId = sourceId;
    this.principal = principal;
    this.secret = secret;
  }

  String accessKey() {
    return principal.credentialId();
  }

  /// Returns the access key or, for a temporary key, the key or identity that obtained it.
  String sourceId() {
    return sourceId;
  }

  /// Returns the owner even if the key has expired, for the audit log.
  public Principal owner() {
    return principal;
  }

  boolean hasSameSecret(S3Credentials other) {
    return Digests.constantTimeEquals(secret, other.secret);
  }

  /// Identifies this key in the temporary keys that it obtains.
  public ParentKey asParent() {
    return new ParentKey(accessKey(), Digests.sha256Hex(secret));
  }

  /// Returns the owner of the key. Throws AccessDenied if the key has expired.
  Principal principalAt(Instant now) {
    if (principal.hasExpiredAt(now)) {
      throw S3GatewayException.accessDenied("The access key has expired.");
    }
    return principal;
  }

  /// Returns the Signature Version 2 of the text.
  String signV2(String text) {
    var mac = Digests.newMac("HmacSHA1", secret.getBytes(UTF_8));
    return Base64.getEncoder().encodeToString(mac.doFinal(text.getBytes(UTF_8)));
  }

  /// Returns the cipher for the bodies of `mc admin`, whose password is the secret.
  public AdminBodyCipher adminCipher() {
    return new AdminBodyCipher(secret);
  }

  byte[] stsSigningKey(String date, String region) {
    return SigV4.signingKey(secret, date, region, SigV4Signature.STS_SERVICE);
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
