package io.kintsugi.origin.health;

import io.kintsugi.core.Pure;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import org.jspecify.annotations.Nullable;

/// What a look at the root of an origin for plain files showed.
public sealed interface FileOriginProbeResult {
  /// The root is there.
  ///
  /// @param renamed it is the place that was registered, which is told by another key now
  record Seen(String identity, StorageDriver.Space space, boolean renamed)
      implements FileOriginProbeResult {}

  record NoRoot() implements FileOriginProbeResult {}

  record Failed(String reason) implements FileOriginProbeResult {}

  /// This process may open no more files; the place itself may be well.
  record Starved(String reason) implements FileOriginProbeResult {}

  /// What it says of the place that was registered.
  enum Verdict {
    OURS,
    /// Another folder stands there: another disk, or none where one should be mounted.
    FOREIGN,
    /// Nobody can tell now.
    UNREADABLE
  }

  /// Looks; blocks.
  ///
  /// @param root as it was registered; null: nobody has yet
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

  /// What a look says of the place.
  ///
  /// @param root as it was registered; null: whatever is there is right
  @Pure
  static Verdict judge(FileOriginProbeResult look, @Nullable String root) {
    return look instanceof Seen(var identity, _, _)
        ? root == null || root.equals(identity) ? Verdict.OURS : Verdict.FOREIGN
        : Verdict.UNREADABLE;
  }

  /// Why it is not what it should be; null if it is.
  @Pure
  static @Nullable String reason(FileOriginProbeResult look, @Nullable String root) {
    return switch (look) {
      case Seen _ ->
          judge(look, root) == Verdict.OURS
              ? null
              : "another folder stands where it was registered: is the right disk mounted? If this"
                  + " is right, replace the origin";
      case NoRoot() -> "its folder is not there; is it mounted?";
      case Failed(var why) -> why;
      case Starved(var why) -> why;
    };
  }
}
