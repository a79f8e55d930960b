package io.kintsugi.metadata.access;

import io.kintsugi.contract.access.AccessContract.Credential;

/// A credential in the form in which it is stored.
///
/// @param protectedSecret the hash of a token, or the encrypted secret of an S3 key
record StoredCredential(Credential credential, String protectedSecret, SharingState sharing) {
  StoredCredential(Credential credential, String protectedSecret) {
    this(credential, protectedSecret, SharingState.LOCAL);
  }

  @Override
  public String toString() {
    return "StoredCredential[" + credential + "]";
  }
}
