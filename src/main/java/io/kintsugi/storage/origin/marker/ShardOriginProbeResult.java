package io.kintsugi.storage.origin.marker;

import io.kintsugi.common.filesystem.HousekeepingNames;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.core.format.PackName;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.ShardOriginFiles;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.TempFileNames;
import io.kintsugi.storage.origin.marker.OriginMarkerPolicy.Observation;
import io.kintsugi.storage.origin.marker.OriginMarkerPolicy.RootContent;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// The result of probing a shard origin: its marker, free space and writability.
///
/// @param identity the identity of the root directory, or null if unknown
/// @param space null if unknown
/// @param hasObjects whether the `objects` directory exists
/// @param device the device that stores the root, or null if unknown
/// @param hardware see [StorageDriver#hardware]
public record ShardOriginProbeResult(
    StorageDriver.@Nullable Identity identity,
    Observation observation,
    StorageDriver.@Nullable Space space,
    boolean writable,
    boolean hasObjects,
    @Nullable String device,
    @Nullable String hardware,
    boolean canFlush) {
  private static final Set<String> DATA_DIRECTORIES =
      Set.of(StoragePaths.OBJECTS, PackName.DIRECTORY, "journal");

  public static ShardOriginProbeResult failed(String reason) {
    return withoutRoot(new Observation.Failed(reason, false));
  }

  private static ShardOriginProbeResult withoutRoot(Observation observation) {
    return new ShardOriginProbeResult(null, observation, null, false, false, null, null, true);
  }

  /// Returns whether the backend has shown its root, or that it has none.
  public boolean isAnswered() {
    return identity != null || !(observation instanceof Observation.Failed);
  }

  /// Returns the error if the probe ran out of file descriptors, and otherwise null.
  public @Nullable String inconclusiveReason() {
    return observation instanceof Observation.OutOfDescriptors(var reason) ? reason : null;
  }

  ShardOriginProbeResult withObservation(Observation other) {
    return new ShardOriginProbeResult(
        identity, other, space, writable, hasObjects, device, hardware, canFlush);
  }

  /// Probes the origin. Blocks.
  public static ShardOriginProbeResult probe(
      StorageDriver driver,
      String node,
      String clusterId,
      Function<byte[], Observation> markerDecoder) {
    var result = probeRoot(driver, node, clusterId, markerDecoder);
    boolean unmarked =
        result.observation instanceof Observation.RootMissing
            || result.observation instanceof Observation.MarkerMissing;
    var missingMount = unmarked ? driver.findMissingMount() : null;
    return missingMount == null ? result : withoutRoot(new Observation.NotMounted(missingMount));
  }

  private static ShardOriginProbeResult probeRoot(
      StorageDriver driver,
      String node,
      String clusterId,
      Function<byte[], Observation> markerDecoder) {
    try {
      var identity = driver.identity();
      var observation = readMarker(driver, markerDecoder);
      boolean hasMarker = observation instanceof Observation.MarkerFound;
      boolean isEmpty = observation.equals(new Observation.MarkerMissing(RootContent.EMPTY));
      if (!hasMarker && !isEmpty && OtherStoreDetector.holdsOtherStore(driver, clusterId)) {
        observation = new Observation.OtherStore();
      }
      boolean hasObjects = hasMarker && driver.hasDirectory(StoragePaths.OBJECTS);
      boolean writable = driver.isWritable(hasObjects ? StoragePaths.OBJECTS : "");
      return new ShardOriginProbeResult(
          identity,
          observation,
          driver.space(),
          writable,
          hasObjects,
          driver.device(),
          driver.hardware(node),
          driver.canFlush());
    } catch (DriverException e) {
      return switch (e.error()) {
        case DriverError.NotFound _ -> withoutRoot(new Observation.RootMissing());
        case DriverError.TooManyOpenFiles error ->
            withoutRoot(new Observation.OutOfDescriptors(error.explain()));
        case DriverError.Misconfigured error ->
            withoutRoot(new Observation.Failed(error.explain(), true));
        default -> failed(e.error().explain());
      };
    }
  }

  private static Observation readMarker(
      StorageDriver driver, Function<byte[], Observation> markerDecoder) throws DriverException {
    try {
      return markerDecoder.apply(
          driver.readSmall(OriginMarker.FILE_NAME, OriginMarker.MAX_BYTES + 1));
    } catch (DriverException e) {
      if (e.isNotFound()) {
        return classifyContent(driver.list(""));
      }
      throw e;
    }
  }

  private static Observation classifyContent(List<String> names) {
    var relevant =
        names.stream()
            .filter(name -> !name.equals(ShardOriginFiles.WRITE_TEST))
            .filter(name -> !TempFileNames.isTemporary(name) && !HousekeepingNames.matches(name))
            .toList();
    if (relevant.isEmpty()) {
      return new Observation.MarkerMissing(RootContent.EMPTY);
    }
    return relevant.stream()
        .filter(name -> !DATA_DIRECTORIES.contains(name))
        .min(Comparator.naturalOrder())
        .map(name -> new Observation.MarkerMissing(RootContent.UNRECOGNIZED, name))
        .orElse(new Observation.MarkerMissing(RootContent.DATA_DIRECTORIES_ONLY));
  }
}
