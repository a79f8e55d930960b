package io.kintsugi.contract.model.object;

/// Identifies the key that wraps the data key of an encrypted object.
public enum EncryptionMode {
  /// A key derived from the cluster key.
  SSE_S3,
  /// A [CustomerKey].
  SSE_C
}
