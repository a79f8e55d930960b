package io.kintsugi.contract.origin;

import org.jspecify.annotations.Nullable;

/// The rate limit of one operation on a user file.
///
/// @param bytesPerSecond 0 for none
/// @param tree the tree whose limit the operation follows while it runs, or null for a fixed rate
public record FileRateLimit(long bytesPerSecond, @Nullable String tree) {
  public static final FileRateLimit NONE = fixed(0);

  public static FileRateLimit fixed(long bytesPerSecond) {
    return new FileRateLimit(bytesPerSecond, null);
  }
}
