package io.kintsugi.e2e.access;

/// What a caller of [AccessInvariantIT] presents. The name is unique and appears in failures.
sealed interface AccessCredential {
  AccessCredential ANONYMOUS = new Anonymous("anonymous", "anonymous");

  String name();

  String user();

  record Anonymous(String name, String user) implements AccessCredential {}

  /// The name is the access key.
  record S3Key(String name, String user, String secret) implements AccessCredential {}

  /// The temporary key of a person in the LDAP directory. The name is the access key.
  record LdapKey(String name, String user, String secret, String sessionToken)
      implements AccessCredential {}

  /// The name is the token's id.
  record Token(String name, String user, String secret) implements AccessCredential {}

  record Password(String name, String user, String secret) implements AccessCredential {}
}
