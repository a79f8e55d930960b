package io.kintsugi.origin.health;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.format.OriginMarker;
import io.kintsugi.format.PackName;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.origin.registry.OriginMarkerPolicy.Content;
import io.kintsugi.origin.registry.OriginMarkerPolicy.Seen;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// The result of probing a shard origin: its marker, free space and writability.
///
/// @param identity the identity of the root directory, or null if unknown
/// @param space null if unknown
/// @param hasObjects whether the `objects` directory exists
public record ShardOriginProbeResult(
    StorageDriver.@Nullable Identity identity,
    Seen seen,
    StorageDriver.@Nullable Space space,
    boolean writable,
    boolean hasObjects) {
  private static final Set<String> FAMILIAR =
      Set.of(StoragePaths.OBJECTS, PackName.DIRECTORY, "journal");

  /// Created by the file system, so a root that contains only this is empty.
  private static final String LOST_AND_FOUND = "lost+found";

  public static ShardOriginProbeResult failed(String reason) {
    return nothing(new Seen.Failed(reason, false));
  }

  private static ShardOriginProbeResult nothing(Seen seen) {
    return new ShardOriginProbeResult(null, seen, null, false, false);
  }

  /// Returns the error if the probe ran out of file descriptors, and otherwise null.
  public @Nullable String starved() {
    return seen instanceof Seen.Starved(var reason) ? reason : null;
  }

  /// Probes the origin. Blocks.
  public static ShardOriginProbeResult take(StorageDriver driver, Function<byte[], Seen> judge) {
    try {
      var identity = driver.identity();
      var seen = seen(driver, judge);
      boolean marked = seen instanceof Seen.Marked;
      boolean hasObjects = marked && exists(driver, StoragePaths.OBJECTS);
      boolean writable = driver.isWritable(hasObjects ? StoragePaths.OBJECTS : "");
      return new ShardOriginProbeResult(identity, seen, driver.space(), writable, hasObjects);
    } catch (DriverException e) {
      return switch (e.fault()) {
        case DriverError.NotFound _ -> nothing(new Seen.NoRoot());
        case DriverError.TooManyFiles fault -> nothing(new Seen.Starved(fault.text()));
        case DriverError.Misconfigured fault -> nothing(new Seen.Failed(fault.text(), true));
        default -> failed(e.fault().text());
      };
    }
  }

  private static Seen seen(StorageDriver driver, Function<byte[], Seen> judge)
      throws DriverException {
    try {
      return judge.apply(driver.readSmall(OriginMarker.FILE_NAME, OriginMarker.MAX_BYTES + 1));
    } catch (DriverException e) {
      if (e.fault() instanceof DriverError.NotFound) {
        return new Seen.NoMarker(content(driver.list("")));
      }
      throw e;
    }
  }

  private static Content content(List<String> names) {
    var rest = names.stream().filter(name -> !name.equals(LOST_AND_FOUND)).toList();
    if (rest.isEmpty()) {
      return Content.EMPTY;
    }
    return FAMILIAR.containsAll(rest) ? Content.FAMILIAR : Content.STRANGE;
  }

  private static boolean exists(StorageDriver driver, String directory) throws DriverException {
    try {
      driver.sizeOf(directory);
      return true;
    } catch (DriverException e) {
      if (e.fault() instanceof DriverError.NotFound) {
        return false;
      }
      throw e;
    }
  }
}
