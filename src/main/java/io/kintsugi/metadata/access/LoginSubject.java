package io.kintsugi.metadata.access;

import io.kintsugi.contract.access.LoginContract.ExternalIdentity;
import org.jspecify.annotations.Nullable;

/// Who has opened a browser session without a token. Exactly one member is set.

record LoginSubject(@Nullable PasswordRef password, @Nullable ExternalIdentity identity) {
  record PasswordRef(String user, String id) {}
}
