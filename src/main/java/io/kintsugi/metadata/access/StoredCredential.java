package io.kintsugi.metadata.access;

import io.kintsugi.contract.access.AccessContract.Credential;
import io.kintsugi.contract.access.GrantLevel;
import java.util.Map;

/// A credential in the form in which it is stored.
///
/// @param protectedSecret the hash of a token, or the encrypted secret of an S3 key
/// @param formerGrants those that it has lost, which a trigger records
record StoredCredential(
    Credential credential,
    String protectedSecret,
    SharingState sharing,
    Map<String, GrantLevel> formerGrants) {
  StoredCredential(Credential credential, String protectedSecret) {
    this(credential, protectedSecret, SharingState.LOCAL, Map.of());
  }

  @Override
  public String toString() {
    return "StoredCredential[" + credential + "]";
  }
}
