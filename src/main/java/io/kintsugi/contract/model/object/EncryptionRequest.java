package io.kintsugi.contract.model.object;

import org.jspecify.annotations.Nullable;

/// Requests the encryption of a new object.
///
/// @param customerKey the key for SSE-C, or null for SSE-S3
public record EncryptionRequest(@Nullable CustomerKey customerKey) {
  public static final EncryptionRequest SSE_S3 = new EncryptionRequest(null);
}
