package io.kintsugi.tool.recover;

import io.kintsugi.common.config.StartupException;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.core.format.SealedKeyRing;
import io.kintsugi.tool.recover.DiskSurvey.Disk;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// What the volumes of `kintsugi server` are used for. All methods block.
///
/// @param originIds one for each volume
/// @param home the volume that has the data directory, or gets it
/// @param copiedKey the store's cluster key as the volumes have it, or null if they do not
record VolumeLayout(
    List<ServerVolume> volumes,
    List<String> originIds,
    ServerVolume home,
    @Nullable ClusterKey copiedKey) {

  /// Reads the volumes and changes nothing. Throws [StartupException] unless they are one store.
  static VolumeLayout plan(List<Path> roots, @Nullable ClusterKey suppliedKey) {
    var volumes = roots.stream().map(ServerVolume::examine).toList();
    var copied = volumes.stream().flatMap(volume -> volume.keyCopy().read().stream()).toList();
    // Without a key, the markers are read but not verified.
    var keys = KeyRing.of(ClusterKey.generate(new SecureRandom()));
    Stream.concat(copied.stream(), Stream.ofNullable(suppliedKey)).forEach(keys::addClusterKey);
    var disks =
        volumes.stream()
            .filter(ServerVolume::hasMarker)
            .map(volume -> volume.store().resolve(Objects.requireNonNull(volume.claim().id())))
            .toList();
    var survey = DiskReader.survey(disks, disks, keys);
    survey
        .findSecondStore()
        .ifPresent(problem -> {
          throw new StartupException("Cannot start: " + problem);
        });
    var removed = survey.newestMembership().map(pool -> Set.copyOf(pool.removed()));
    var ids =
        VolumeIdAssignment.decide(
            volumes.stream().map(ServerVolume::claim).toList(), removed.orElse(Set.of()));
    requireDistinct(volumes, ids, survey);
    return new VolumeLayout(volumes, ids, chooseHome(volumes), chooseKey(copied, survey));
  }

  private static void requireDistinct(
      List<ServerVolume> volumes, List<String> ids, DiskSurvey survey) {
    for (int index = 0; index < ids.size(); index++) {
      int first = ids.indexOf(ids.get(index));
      if (first < index) {
        var both =
            "%s and %s both hold origin %s. Leave out the one that was not in use last."
                .formatted(volumes.get(first).root(), volumes.get(index).root(), ids.get(index));
        throw new StartupException(
            "Cannot start: %s To use that volume as a new disk, delete its directory %s."
                .formatted(survey.findReplacedDisk().orElse(both), ServerVolume.STORE));
      }
    }
  }

  /// A volume that was left out for a while returns with an outdated data directory.
  private static ServerVolume chooseHome(List<ServerVolume> volumes) {
    return volumes.stream()
        .filter(volume -> Files.isDirectory(volume.dataDir()))
        .max(Comparator.comparingLong(ServerVolume::lastStartMillis))
        .orElse(volumes.getFirst());
  }

  /// Volumes that were away during a rotation have an old key, so the newest ring decides. While a
  /// rotation waits for its confirmation, the old key is still the store's.
  private static @Nullable ClusterKey chooseKey(List<ClusterKey> copied, DiskSurvey survey) {
    Optional<SealedKeyRing> newest =
        survey.disks().stream()
            .map(Disk::marker)
            .filter(Objects::nonNull)
            .map(OriginMarker::keyRing)
            .filter(Objects::nonNull)
            .max(Comparator.comparingInt(SealedKeyRing::version));
    if (newest.isEmpty()) {
      return copied.isEmpty() ? null : copied.getFirst();
    }
    return newest.get().keyIds().stream()
        .flatMap(id -> copied.stream().filter(key -> key.keyId() == id))
        .findFirst()
        .orElse(null);
  }

  void createDirectories() {
    IntStream.range(0, volumes.size()).forEach(i -> volumes.get(i).prepare(originIds.get(i)));
  }

  /// Returns the arguments of `serve` and `recover` for the data directory and these volumes.
  List<String> toArguments(Predicate<ServerVolume> selected) {
    var arguments = new ArrayList<>(List.of("--data=" + home.dataDir()));
    for (int index = 0; index < volumes.size(); index++) {
      var id = originIds.get(index);
      if (selected.test(volumes.get(index))) {
        arguments.add(id + "=" + volumes.get(index).store().resolve(id));
      }
    }
    return arguments;
  }
}
