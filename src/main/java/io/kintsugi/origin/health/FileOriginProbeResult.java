package io.kintsugi.origin.health;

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
  ///     form of identity
  record Seen(String identity, StorageDriver.Space space, boolean renamed)
      implements FileOriginProbeResult {}

  record NoRoot() implements FileOriginProbeResult {}

  record Failed(String reason) implements FileOriginProbeResult {}

  /// The process ran out of file descriptors. The backend may be healthy.
  record Starved(String reason) implements FileOriginProbeResult {}

  /// Whether the probed root is the registered one.
  enum Verdict {
    OURS,
    /// A different directory is at the path, such as another disk or an empty mount point.
    FOREIGN,
    /// The root could not be examined.
    UNREADABLE
  }

  /// Probes the root. Blocks.
  ///
  /// @param registeredRoot the stored identity, or null if there is none yet
  static FileOriginProbeResult take(StorageDriver driver, @Nullable String root) {
    try {
      var identity = driver.identity().key();
      boolean renamed = root != null && !root.equals(identity) && driver.wasToldAs(root);
      return new Seen(identity, driver.space(), renamed);
    } catch (DriverException e) {
      return switch (e.fault()) {
        case DriverError.NotFound _ -> new NoRoot();
        case DriverError.TooManyFiles fault -> new Starved(fault.text());
        default -> new Failed(e.fault().text());
      };
    }
  }

  /// Compares the result with the registered root. Any root matches if none is registered.
  @Pure
  static Verdict judge(FileOriginProbeResult look, @Nullable String root) {
    return look instanceof Seen(var identity, _, _)
        ? root == null || root.equals(identity) ? Verdict.OURS : Verdict.FOREIGN
        : Verdict.UNREADABLE;
  }

  /// Describes the problem, or returns null if the registered root was found.
  @Pure
  static @Nullable String reason(FileOriginProbeResult look, @Nullable String root) {
    return switch (look) {
      case Seen _ ->
          judge(look, root) == Verdict.OURS
              ? null
              : "the root is a different directory than the registered one; mount the correct disk, or replace the origin if the change is intended";
      case NoRoot() -> "the root directory does not exist; check that it is mounted";
      case Failed(var why) -> why;
      case Starved(var why) -> why;
    };
  }
}
