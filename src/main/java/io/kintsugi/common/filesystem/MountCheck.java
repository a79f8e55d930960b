package io.kintsugi.common.filesystem;

import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Recognizes a mount point without its disk, which looks like any empty directory.
///
/// It is certain only if the machine declares the mount. Otherwise the directory may be meant to be
/// where it is, and an operator can accept that.
public final class MountCheck {
  /// The directory in which `kintsugi server` keeps its state on each volume.
  public static final String SERVER_STORE = "kintsugi_store";

  private static final Duration RESOLVE_TIMEOUT = Duration.ofSeconds(2);
  private static final Path ROOT = Path.of("/");
  private static final List<Path> MOUNT_DIRECTORIES =
      Stream.of("/mnt", "/media", "/run/media").map(Path::of).toList();

  private final List<Path> mountPoints;

  private final boolean inContainer;

  MountCheck(List<Path> mountPoints, boolean inContainer) {
    this.mountPoints = mountPoints;
    this.inContainer = inContainer;
  }

  private static MountCheck of(List<MountTable.Entry> entries) {
    var root = MountTable.findHolder(ROOT, entries);
    return new MountCheck(
        entries.stream().map(MountTable.Entry::mountPoint).toList(),
        root != null && root.mount().type().contains("overlay"));
  }

  /// Ignores the directories that are mounted onto themselves, as systemd does with those that a
  /// service may write to. They are not disks.
  static MountCheck ofDisks(List<MountTable.Entry> entries) {
    return of(entries.stream().filter(entry -> !isBoundToItself(entry, entries)).toList());
  }

  private static boolean isBoundToItself(MountTable.Entry entry, List<MountTable.Entry> entries) {
    var parent = entry.mountPoint().getParent();
    var holder = parent == null ? null : MountTable.findHolder(parent, entries);
    if (holder == null || !holder.device().equals(entry.device())) {
      return false;
    }
    var beneath = holder.mount().root() + "/" + holder.mountPoint().relativize(entry.mountPoint());
    return beneath.replaceFirst("^//", "/").equals(entry.mount().root());
  }

  /// Returns the declared mount point that should hold the path but is not mounted, or null.
  /// Blocks.
  public static @Nullable Path findMissingMount(Path path) {
    try {
      var real = RealPaths.resolve(path);
      // Only ancestors are resolved, because any other mount point may hang.
      var declared =
          readDeclared(Path.of("/etc")).stream()
              .filter(point -> path.startsWith(point) || real.startsWith(point))
              .map(RealPaths::resolve)
              .toList();
      return of(MountTable.entries()).findMissingMount(real, declared);
    } catch (IOException _) {
      return null;
    }
  }

  @Nullable Path findMissingMount(Path path, List<Path> declared) {
    int holderDepth = findHolder(path).getNameCount();
    return declared.stream()
        .filter(point -> path.startsWith(point) && point.getNameCount() > holderDepth)
        .findFirst()
        .orElse(null);
  }

  /// Returns the mount points of `fstab` and of the administrator's systemd units.
  static List<Path> readDeclared(Path etc) {
    var points = new ArrayList<String>();
    readLines(etc.resolve("fstab"))
        .map(line -> line.split("\\s+", -1))
        .filter(fields -> fields.length > 2 && !fields[0].startsWith("#"))
        .forEach(fields -> points.add(MountTable.unescape(fields[1])));
    var units =
        etc.resolve("systemd/system").toFile().listFiles((_, name) -> name.endsWith(".mount"));
    Stream.ofNullable(units)
        .flatMap(Stream::of)
        .flatMap(unit -> readLines(unit.toPath()))
        .filter(line -> line.startsWith("Where="))
        .forEach(line -> points.add(line.substring("Where=".length()).strip()));
    return points.stream()
        .filter(point -> point.startsWith("/"))
        .flatMap(MountCheck::parse)
        .toList();
  }

  private static Stream<String> readLines(Path file) {
    try {
      return new String(Files.readAllBytes(file), StandardCharsets.UTF_8)
          .lines()
          .map(String::strip);
    } catch (IOException _) {
      return Stream.empty();
    }
  }

  private static Stream<Path> parse(String point) {
    try {
      return Stream.of(Path.of(point));
    } catch (InvalidPathException _) {
      return Stream.empty();
    }
  }

  /// Returns a warning, by origin id, for each local shard origin whose disk seems not to be
  /// mounted. Blocks.
  public static Map<String, String> findWarnings(
      Collection<OriginDefinition> origins, Path dataDir) {
    var warnings = new LinkedHashMap<>(findSuspects(origins, dataDir));
    warnings.replaceAll((_, suspicion) ->
        suspicion
            + ". If its disk is not mounted, stop the node, move the directory's content onto the"
            + " disk and mount it there");
    return warnings;
  }

  /// Describes, by origin id, each local shard origin whose disk seems not to be mounted. Blocks,
  /// but omits the origins on a mount that hangs.
  public static Map<String, String> findSuspects(
      Collection<OriginDefinition> origins, Path dataDir) {
    return findSuspectRoots(resolveRoots(origins), dataDir);
  }

  /// Like [#findSuspects(Collection, Path)], but only if most origins are above suspicion. A
  /// configuration that has half of them on the system disk probably means it.
  public static Map<String, String> findOutliers(
      Collection<OriginDefinition> origins, Path dataDir) {
    var roots = resolveRoots(origins);
    return selectOutliers(findSuspectRoots(roots, dataDir), roots.size());
  }

  static Map<String, String> selectOutliers(Map<String, String> suspects, int originCount) {
    return suspects.size() * 2 < originCount ? suspects : Map.of();
  }

  private static Map<String, Path> resolveRoots(Collection<OriginDefinition> origins) {
    var probes = new LinkedHashMap<String, MountProbe<Path>>();
    for (var origin : origins) {
      var path = origin.settings().get("path");
      if (origin.kind() == OriginKind.LOCAL
          && !origin.holdsFiles()
          && origin.enabled()
          && path != null) {
        probes.put(origin.id(), new MountProbe<>(() -> RealPaths.resolve(Path.of(path))));
      }
    }
    var roots = new LinkedHashMap<String, Path>();
    probes.forEach(
        (id, probe) -> probe.await(RESOLVE_TIMEOUT).ifPresent(root -> roots.put(id, root)));
    return roots;
  }

  private static Map<String, String> findSuspectRoots(Map<String, Path> roots, Path dataDir) {
    try {
      return ofDisks(MountTable.entries()).findSuspects(roots, RealPaths.resolve(dataDir));
    } catch (IOException _) {
      return Map.of();
    }
  }

  /// A directory is suspect if it is where disks are usually mounted, or if it shares the file
  /// system of the operating system or data directory while another origin has its own. In a
  /// container, the data directory's file system is a volume like the others.
  Map<String, String> findSuspects(Map<String, Path> roots, Path dataDir) {
    var system =
        List.of(
            ROOT,
            inContainer || isOnOwnVolume(dataDir, roots.values()) ? ROOT : findHolder(dataDir));
    boolean anyOnOwnDisk =
        roots.values().stream().anyMatch(root -> !system.contains(findHolder(root)));
    var warnings = new LinkedHashMap<String, String>();
    roots.forEach((id, root) -> {
      var holder = findHolder(root);
      boolean bareMountPoint =
          MOUNT_DIRECTORIES.stream()
              .anyMatch(parent ->
                  root.startsWith(parent) && holder.getNameCount() < parent.getNameCount());
      if (!root.startsWith(dataDir)
          && !root.equals(holder)
          && (bareMountPoint || (anyOnOwnDisk && system.contains(holder)))) {
        warnings.put(
            id,
            "origin %s at %s is on the file system of %s, not on a disk of its own"
                .formatted(
                    id, root, holder.equals(findHolder(dataDir)) ? "the data directory" : holder));
      }
    });
    return warnings;
  }

  /// `kintsugi server` keeps the data directory on one of its volumes. That file system is a disk
  /// like the others, unless they are mounted below it.
  private boolean isOnOwnVolume(Path dataDir, Collection<Path> roots) {
    var store = dataDir.getParent();
    var holder = findHolder(dataDir);
    return store != null
        && store.endsWith(SERVER_STORE)
        && roots.stream()
            .map(this::findHolder)
            .noneMatch(other -> other.startsWith(holder) && !other.equals(holder));
  }

  /// Returns the mount point of the file system that holds the path.
  private Path findHolder(Path path) {
    return mountPoints.stream()
        .filter(path::startsWith)
        .max(Comparator.comparingInt(Path::getNameCount))
        .orElse(ROOT);
  }
}
