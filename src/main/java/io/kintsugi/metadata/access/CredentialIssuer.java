package io.kintsugi.metadata.access;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.ChosenKey;
import io.kintsugi.contract.access.AccessContract.CreateCredential;
import io.kintsugi.contract.access.AccessContract.Credential;
import io.kintsugi.contract.access.AccessContract.IssuedCredential;
import io.kintsugi.contract.access.AccessSyntax;
import io.kintsugi.contract.access.CredentialKind;
import io.kintsugi.contract.access.LoginContract;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.SecretCipher;
import java.security.SecureRandom;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.List;

/// Generates tokens and S3 keys and converts their secrets to the stored form.
///
/// A token has 238 random bits, so an unsalted hash protects it. An S3 secret is needed to verify
/// signatures and is therefore encrypted instead, bound to its access key.
final class CredentialIssuer {
  private static final String UPPER_CASE = "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";
  private static final String LOWER_CASE = "abcdefghijklmnopqrstuvwxyz0123456789";
  private static final String MIXED_CASE = "abcdefghijklmnopqrstuvwxyz" + UPPER_CASE;
  private static final int SECRET_LENGTH = 40;

  private final SecureRandom random = new SecureRandom();
  private final KeyRing keys;
  private final InstantSource clock;
  private volatile String configuredKey = "";

  CredentialIssuer(KeyRing keys, InstantSource clock) {
    this.keys = keys;
    this.clock = clock;
  }

  /// @param accessKey that of the node's configuration, or empty
  void setConfiguredKey(String accessKey) {
    configuredKey = accessKey;
  }

  boolean isConfiguredKey(String accessKey) {
    return accessKey.equals(configuredKey);
  }

  /// The configured key would hide a stored one, which would start to work once that is changed.
  void requireNotConfigured(String accessKey) {
    if (isConfiguredKey(accessKey)) {
      throw KintsugiException.conflict(
          "Cannot create the key: its access key is that of KINTSUGI_S3_ACCESS_KEY. Choose another.");
    }
  }

  static boolean isTokenId(String id) {
    return id.matches("token-[a-z0-9]{12}");
  }

  /// Generates a credential with the rights that the request asks for. Does not store it.
  ///
  /// @param userPermissions the permissions of the credential's user
  IssuedCredential generate(CreateCredential request, List<Permission> userPermissions) {
    var now = clock.instant();
    AccessValidator.requireValid(request, now);
    var expires = request.expires();
    boolean token = request.kind() == CredentialKind.TOKEN;
    var chosen = requireNonNullElse(request.chosen(), new ChosenKey(null, null));
    var credential =
        new Credential(
            token
                ? "token-" + randomText(LOWER_CASE, 12)
                : requireNonNullElse(chosen.accessKey(), "KS" + randomText(UPPER_CASE, 18)),
            request.kind(),
            request.user(),
            request.description(),
            token ? tokenPermissions(request, userPermissions) : List.of(),
            request.grants(),
            now.truncatedTo(ChronoUnit.MILLIS),
            expires == null ? null : expires.truncatedTo(ChronoUnit.MILLIS),
            request.policy(),
            false,
            null);
    return new IssuedCredential(
        credential,
        token
            ? newToken()
            : requireNonNullElse(chosen.secretKey(), randomText(MIXED_CASE, SECRET_LENGTH)));
  }

  String newTemporaryAccessKey() {
    return LoginContract.TEMPORARY_KEY_PREFIX + randomText(UPPER_CASE, 18);
  }

  String newSiteAccessKey() {
    return AccessSyntax.SITE_KEY_PREFIX + randomText(UPPER_CASE, 12);
  }

  String newSecret() {
    return randomText(MIXED_CASE, SECRET_LENGTH);
  }

  String newToken() {
    return AccessContract.TOKEN_PREFIX + randomText(MIXED_CASE, SECRET_LENGTH);
  }

  private static List<Permission> tokenPermissions(
      CreateCredential request, List<Permission> userPermissions) {
    var requested = request.permissions();
    if (requested == null) {
      return userPermissions;
    }
    for (var permission : requested) {
      if (!userPermissions.contains(permission) && !userPermissions.contains(Permission.ADMIN)) {
        throw AccessValidator.invalid(
            "permissions",
            "includes %s, which user %s does not have"
                .formatted(permission.label(), request.user()));
      }
    }
    return requested.stream().distinct().sorted().toList();
  }

  StoredCredential protect(IssuedCredential issued) {
    var credential = issued.credential();
    return new StoredCredential(
        credential,
        switch (credential.kind()) {
          case TOKEN -> Digests.sha256Hex(issued.secret());
          case S3_KEY ->
              SecretCipher.wrap(keys, purpose(credential), issued.secret().getBytes(UTF_8));
        });
  }

  /// Returns false for a token, and for a secret that cannot be decrypted.
  boolean hasSecret(StoredCredential stored, String secret) {
    try {
      return stored.credential().kind() == CredentialKind.S3_KEY
          && Digests.constantTimeEquals(decryptS3Secret(stored), secret);
    } catch (IllegalArgumentException _) {
      return false;
    }
  }

  /// Returns false for an S3 key that the configured one hides, or whose secret is unreadable.
  boolean isUsable(StoredCredential stored) {
    try {
      return stored.credential().kind() == CredentialKind.TOKEN
          || (!isConfiguredKey(stored.credential().id()) && !decryptS3Secret(stored).isEmpty());
    } catch (IllegalArgumentException _) {
      return false;
    }
  }

  /// Throws [IllegalArgumentException] if the secret was encrypted with another cluster key.
  String decryptS3Secret(StoredCredential stored) {
    return new String(
        SecretCipher.unwrap(keys, purpose(stored.credential()), stored.protectedSecret()), UTF_8);
  }

  String encrypt(String purpose, String text) {
    return SecretCipher.wrap(keys, purpose, text.getBytes(UTF_8));
  }

  /// Returns the empty string if the text was encrypted with another cluster key.
  String decryptOrEmpty(String purpose, String encrypted) {
    try {
      return new String(SecretCipher.unwrap(keys, purpose, encrypted), UTF_8);
    } catch (IllegalArgumentException _) {
      return "";
    }
  }

  /// A release that would ignore the policy of a key cannot decrypt its secret.
  private static String purpose(Credential credential) {
    return purpose(credential.id(), credential.policy() != null);
  }

  static String purpose(String accessKey, boolean hasPolicy) {
    return (hasPolicy ? "narrowed-s3-key/" : "s3-key/") + accessKey;
  }

  private String randomText(String alphabet, int length) {
    var text = new StringBuilder(length);
    for (int i = 0; i < length; i++) {
      text.append(alphabet.charAt(random.nextInt(alphabet.length())));
    }
    return text.toString();
  }
}
