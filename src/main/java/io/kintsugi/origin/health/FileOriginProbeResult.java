package io.kintsugi.origin.health;

import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.core.Pure;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import org.jspecify.annotations.Nullable;

/// The result of probing the root directory of a file origin.
public sealed interface FileOriginProbeResult {
  /// The root exists.
  ///
  /// @param legacyIdentity whether this is the registered root, but was registered under an older
  ///   form of identity
  record RootFound(String identity, StorageDriver.Space space, boolean legacyIdentity)
      implements FileOriginProbeResult {}

  record RootMissing() implements FileOriginProbeResult {}

  record Failed(String reason) implements FileOriginProbeResult {}

  /// The process ran out of file descriptors. The backend may be healthy.
  record OutOfDescriptors(String reason) implements FileOriginProbeResult {}

  /// Probes the root. Blocks.
  ///
  /// @param registeredRoot the stored identity, or null if there is none yet
  static FileOriginProbeResult probe(StorageDriver driver, @Nullable String registeredRoot) {
    try {
      var identity = driver.identity().key();
      boolean legacyIdentity =
          registeredRoot != null
              && !registeredRoot.equals(identity)
              && driver.matchesLegacyIdentity(registeredRoot);
      return new RootFound(identity, driver.space(), legacyIdentity);
    } catch (DriverException e) {
      return switch (e.error()) {
        case DriverError.NotFound _ -> new RootMissing();
        case DriverError.TooManyOpenFiles error -> new OutOfDescriptors(error.describe());
        default -> new Failed(e.error().describe());
      };
    }
  }

  /// Compares the result with the registered root. Any root matches if none is registered.
  @Pure
  static MarkerState classify(FileOriginProbeResult result, @Nullable String registeredRoot) {
    return result instanceof RootFound(var identity, _, _)
        ? registeredRoot == null || registeredRoot.equals(identity)
            ? MarkerState.OURS
            : MarkerState.FOREIGN
        : MarkerState.UNREADABLE;
  }

  /// Describes the problem, or returns null if the registered root was found.
  @Pure
  static @Nullable String reason(FileOriginProbeResult result, @Nullable String registeredRoot) {
    return switch (result) {
      case RootFound _ ->
          classify(result, registeredRoot) == MarkerState.OURS
              ? null
              : "the root is a different directory than the registered one; mount the correct disk,"
                  + " or replace the origin if the change is intended";
      case RootMissing() -> "the root directory does not exist; check that it is mounted";
      case Failed(var reason) -> reason;
      case OutOfDescriptors(var reason) -> reason;
    };
  }
}
