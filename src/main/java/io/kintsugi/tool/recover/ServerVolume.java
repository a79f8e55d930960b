package io.kintsugi.tool.recover;

import io.kintsugi.common.config.RootPasswords;
import io.kintsugi.common.config.StartupException;
import io.kintsugi.common.filesystem.MountCheck;
import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import io.kintsugi.common.host.HostEnvironment;
import io.kintsugi.common.placement.OriginHardware;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.node.ClusterKeyCopy;
import io.kintsugi.storage.origin.config.HardwareLookup;
import io.kintsugi.tool.recover.VolumeIdAssignment.Claim;
import io.kintsugi.tool.recover.VolumeIdAssignment.Holding;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/// One directory on the command line of `kintsugi server`. All methods block.
///
/// All state is in `kintsugi_store`, a name that no bucket of MinIO can have:
///
/// - `disk-N` is the origin with that id.
/// - `node` is the data directory, on one of the volumes.
/// - `recovering` exists while that is being recovered.
/// - `cluster.key` is a [copy of the key][ClusterKeyCopy], if there are several volumes.
/// - `escrow` and `escrow-secret` are the halves of the [WrappingKeyEscrow].
///
/// @param claim the origin directory that the volume had when it was examined
record ServerVolume(Path root, Claim claim) {
  static final String STORE = MountCheck.SERVER_STORE;

  static ServerVolume examine(Path root) {
    var store = root.resolve(STORE);
    var names = store.toFile().list((_, name) -> name.matches(VolumeIdAssignment.PREFIX + "\\d+"));
    var claims =
        Stream.of(names == null ? new String[0] : names)
            .map(name -> new Claim(name, findHolding(store.resolve(name))))
            .sorted(Comparator.comparing(Claim::holding).thenComparing(Claim::toString))
            .toList();
    if (claims.size() > 1 && claims.get(1).holding() != Holding.NOTHING) {
      throw new StartupException(
          "%s holds both %s and %s. Move one of them into %s on a volume of its own."
              .formatted(store, claims.get(0).id(), claims.get(1).id(), STORE));
    }
    return new ServerVolume(
        root, claims.isEmpty() ? new Claim(null, Holding.NOTHING) : claims.getFirst());
  }

  private static Holding findHolding(Path disk) {
    if (Files.exists(disk.resolve(OriginMarker.FILE_NAME))) {
      return Holding.MARKER;
    }
    var names = disk.toFile().list();
    return names != null && names.length == 0 ? Holding.NOTHING : Holding.FILES;
  }

  boolean hasMarker() {
    return claim.holding() == Holding.MARKER;
  }

  /// Returns true if the disks of either volume cannot be found.
  boolean sharesDiskWith(ServerVolume other) {
    try {
      return !Collections.disjoint(findHardware(), other.findHardware());
    } catch (IOException _) {
      return true;
    }
  }

  private List<String> findHardware() throws IOException {
    return OriginHardware.knownPartsOf(HardwareLookup.ofDirectory(root));
  }

  Path store() {
    return root.resolve(STORE);
  }

  Path dataDir() {
    return store().resolve("node");
  }

  Path recoveryMarker() {
    return store().resolve("recovering");
  }

  ClusterKeyCopy keyCopy(RootPasswords passwords) {
    return new ClusterKeyCopy(store(), passwords);
  }

  /// Returns the keys of the data directory.
  ClusterKeyCopy dataDirKeys(RootPasswords passwords) {
    return new ClusterKeyCopy(dataDir(), passwords);
  }

  /// Returns when a node last started on this volume's data directory, or 0.
  long lastStartMillis() {
    return dataDir().resolve("node.lock").toFile().lastModified();
  }

  /// Gives the volume the directory of this origin. The directories are flushed, because a power
  /// cut must not lose those in which the node flushes its own.
  void prepare(String originId) {
    if (originId.equals(claim.id())) {
      return;
    }
    var mode = PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rwxr-x---"));
    var disk = store().resolve(originId);
    try {
      if (!Files.isDirectory(root)) {
        Files.createDirectories(root);
        OwnerOnlyFiles.fsync(root.getParent());
      }
      if (claim.id() == null) {
        Files.createDirectories(disk, mode);
      } else {
        Files.move(store().resolve(claim.id()), disk);
      }
      OwnerOnlyFiles.fsync(store());
      OwnerOnlyFiles.fsync(root);
    } catch (IOException e) {
      // The node reports a disk that it cannot use, and runs on the others.
      if (!Files.isWritable(store())) {
        throw new StartupException(
            "User %s cannot write to %s. Change the volume's owner, or the container's user."
                .formatted(HostEnvironment.user(), store()),
            e);
      }
    }
  }
}
