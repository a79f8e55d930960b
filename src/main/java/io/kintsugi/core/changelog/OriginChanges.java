package io.kintsugi.core.changelog;

import java.time.Instant;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The bodies of changes to origins.

public final class OriginChanges {
  /// The identity and state of an origin.
  public record OriginSaved(
      String originId,
      String kind,
      String path,
      String state,
      String incarnation,
      Instant created,
      boolean encrypted) {}

  /// A version of an origin's definition, as membership files contain it.
  ///
  /// @param wrappedSecrets its credentials encrypted with the cluster key, or null
  public record StoredDefinitionRow(
      StoredOriginDefinition definition, @Nullable String wrappedSecrets, long version) {}

  /// The configuration of an origin, which is also the column `origin_definition.definition`.
  public record StoredOriginDefinition(
      String id,
      String kind,
      Map<String, String> settings,
      int priority,
      String domain,
      boolean enabled,
      boolean readEnabled,
      boolean writeEnabled,
      long reserveBytes,
      long capacityBytes,
      double costPerGb,
      @Nullable Long sizeThresholdBytes,
      double weight,
      @Nullable String role,
      @Nullable Boolean remote,
      @Nullable Long bandwidthBytesPerSecond,
      @Nullable Long monthlyRequests,
      @Nullable Long monthlyDownloadBytes) {}

  /// The body of changes that only identify an origin.
  public record OriginReference(String originId) {}

  public record LostMarkSet(String originId, boolean lost, Instant at) {}

  private OriginChanges() {}
}
