package io.kintsugi.contract.access;

import io.kintsugi.contract.model.LabeledEnum;

/// The protocol for which a credential is valid.
public enum CredentialKind implements LabeledEnum {
  /// A bearer token for REST, gRPC and the dashboard.
  TOKEN,
  /// An access key and secret for S3.
  S3_KEY
}
