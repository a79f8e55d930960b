package io.kintsugi.tool.recover;

import io.kintsugi.common.config.RootPasswords;
import io.kintsugi.common.config.StartupException;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.core.format.SealedKeyRing;
import io.kintsugi.tool.recover.DiskSurvey.Disk;
import java.io.IOException;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// What the volumes of `kintsugi server` are used for. All methods block.
///
/// @param originIds one for each volume
/// @param home the volume that has the data directory, or gets it
/// @param copiedKey the store's cluster key as the volumes have it, or null if they do not
/// @param ring the newest on the volumes, or null if they have none
record VolumeLayout(
    List<ServerVolume> volumes,
    List<String> originIds,
    ServerVolume home,
    @Nullable ClusterKey copiedKey,
    @Nullable SealedKeyRing ring) {
  private static final Logger LOG = LoggerFactory.getLogger(VolumeLayout.class);

  /// Reads the volumes and changes nothing. Throws [StartupException] unless they are one store.
  static VolumeLayout plan(
      List<Path> roots, @Nullable ClusterKey suppliedKey, RootPasswords passwords) {
    var volumes = roots.stream().map(ServerVolume::examine).toList();
    new WrappingKeyEscrow(volumes, passwords).open();
    var copied =
        volumes.stream().flatMap(volume -> volume.keyCopy(passwords).read().stream()).toList();
    copied.forEach(passwords::addKnownKey);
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
    var ring = findNewestRing(survey);
    var layout = new VolumeLayout(volumes, ids, chooseHome(volumes), chooseKey(copied, ring), ring);
    if (suppliedKey == null) {
      layout.requireUnlockedKey(passwords);
    }
    return layout;
  }

  private void requireUnlockedKey(RootPasswords passwords) {
    var own = home.dataDirKeys(passwords);
    if (own.isLocked()
        || (ring != null
            && copiedKey == null
            && chooseKey(own.read(), ring) == null
            && (own.hasLockedKeyOf(ring)
                || volumes.stream()
                    .anyMatch(volume -> volume.keyCopy(passwords).hasLockedKeyOf(ring))))) {
      var advice =
          passwords.hasPrevious()
              ? "The password in %s does not open it either. Set it to the one with which the volumes were last used"
              : "Set %s to the previous password for one start";
      throw new StartupException(
          ("Cannot start: the cluster key on the volumes is encrypted with another root password."
                  + " %s, or supply the saved key with KINTSUGI_CLUSTER_KEY_FILE. Nothing was"
                  + " changed.")
              .formatted(advice.formatted(RootPasswords.PREVIOUS_VARIABLE)));
    }
  }

  /// Puts the keys of the data directory under the present password. After a crash, each of them
  /// still opens with that or the previous one. A full or failing disk does not stop the start.
  void protectKeys(RootPasswords passwords) {
    try {
      home.dataDirKeys(passwords).rewrap();
      new WrappingKeyEscrow(volumes, passwords).renew(home);
    } catch (IOException e) {
      LOG.error(
          "Cannot put the cluster key under the present root password, the next start tries again directory={} cause=\"{}\"",
          home.dataDir(),
          e.toString());
    }
  }

  /// Removes the keys of the data directories that are no longer used. One that may exist nowhere
  /// else is wrapped instead.
  void removeOutdatedKeys(
      @Nullable ClusterKey suppliedKey, RootPasswords passwords, PrintStream err) {
    var inUse = new ArrayList<>(home.dataDirKeys(passwords).read());
    Stream.ofNullable(suppliedKey).forEach(inUse::add);
    var former = ring == null ? List.<Integer>of() : ring.formerKeyIds();
    for (var volume : volumes) {
      try {
        if (!volume.equals(home)) {
          volume
              .dataDirKeys(passwords)
              .remove(key -> inUse.contains(key) || former.contains(key.keyId()));
          volume.dataDirKeys(passwords).rewrap();
        }
      } catch (IOException e) {
        err.printf(
            "kintsugi: warning: cannot remove the cluster key from %s: %s%n", volume.dataDir(), e);
      }
    }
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
  private static @Nullable ClusterKey chooseKey(
      List<ClusterKey> copied, @Nullable SealedKeyRing newest) {
    if (newest == null) {
      return copied.isEmpty() ? null : copied.getFirst();
    }
    return newest.keyIds().stream()
        .flatMap(id -> copied.stream().filter(key -> key.keyId() == id))
        .findFirst()
        .orElse(null);
  }

  private static @Nullable SealedKeyRing findNewestRing(DiskSurvey survey) {
    return survey.disks().stream()
        .map(Disk::marker)
        .filter(Objects::nonNull)
        .map(OriginMarker::keyRing)
        .filter(Objects::nonNull)
        .max(Comparator.comparingInt(SealedKeyRing::version))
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
