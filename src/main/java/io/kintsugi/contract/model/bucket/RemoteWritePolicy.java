package io.kintsugi.contract.model.bucket;

import io.kintsugi.contract.model.LabeledEnum;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// How a bucket writes to remote origins.
///
/// @param maxBacklogBytes shards are deferred only while the pool's backlog stays within this size
public record RemoteWritePolicy(RemoteWriteMode mode, long maxBacklogBytes) {
  /// The backlog takes about an hour to upload at 20 Mbit/s.
  public static final RemoteWritePolicy DEFAULT =
      new RemoteWritePolicy(RemoteWriteMode.DEFER, 10_000_000_000L);

  /// Fills in the defaults for the stored settings that are null.
  public static RemoteWritePolicy of(@Nullable String mode, @Nullable Long maxBacklogBytes) {
    return new RemoteWritePolicy(
        mode == null ? DEFAULT.mode : LabeledEnum.parse(RemoteWriteMode.class, mode),
        Objects.requireNonNullElse(maxBacklogBytes, DEFAULT.maxBacklogBytes));
  }
}
