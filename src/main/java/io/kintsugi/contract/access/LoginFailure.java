package io.kintsugi.contract.access;

import io.kintsugi.contract.model.LabeledEnum;

/// Why a presented credential was not accepted.
public enum LoginFailure implements LabeledEnum {
  /// The token, session or access key does not exist, or no longer does.
  UNKNOWN,
  /// The access key exists, but the signature is not that of its secret.
  WRONG_SIGNATURE,
  /// The user has a password, but it is another one.
  WRONG_PASSWORD,
  /// The credential exists, but has expired or does not cover the request, like an old presigned
  /// URL.
  REFUSED,
  /// The credential, its user or the groups of an external identity are disabled.
  DISABLED
}
