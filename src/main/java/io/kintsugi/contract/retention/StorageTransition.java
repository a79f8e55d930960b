package io.kintsugi.contract.retention;

import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// Moves the data that a [RetentionRule] selects to another storage class.
///
/// @param storageClass the name of the class or one of its S3 names, as the client wrote it
/// @param noncurrent whether it applies to noncurrent versions instead of current ones
/// @param afterMillis the time since the version was created or, if it is noncurrent, replaced
/// @param at the time from which current versions move at any age
/// @param keepNoncurrent how many of a key's newest noncurrent versions stay where they are
public record StorageTransition(
    String storageClass,
    boolean noncurrent,
    long afterMillis,
    @Nullable Instant at,
    int keepNoncurrent) {

  public static StorageTransition ofCurrent(String storageClass, long afterMillis) {
    return new StorageTransition(storageClass, false, afterMillis, null, 0);
  }

  public static StorageTransition ofNoncurrent(String storageClass, long afterMillis, int keep) {
    return new StorageTransition(storageClass, true, afterMillis, null, keep);
  }
}
