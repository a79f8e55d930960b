package io.kintsugi.storage.origin.config;

import io.kintsugi.common.filesystem.MountCheck;
import io.kintsugi.common.filesystem.MountTable;
import io.kintsugi.common.filesystem.RealPaths;
import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.storage.driver.SecretFileReader;
import io.kintsugi.storage.driver.StorageDriver;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps origins away from the node's own files and from each other. Thread-safe.
///
/// A location is checked when it is requested through the API, and again by the driver on the
/// directory that it has actually opened. The second check also covers the configuration file,
/// stored definitions and links that change later. It tolerates two things, so that existing
/// installations keep working: file origins that expose neither secrets nor shards, and a shard
/// origin that already has a marker when it is first opened.
public final class OriginLocationGuard {
  private static final Logger LOG = LoggerFactory.getLogger(OriginLocationGuard.class);
  private static final int OTHERS_MODE_BITS = 0007;

  /// Per directory, so that adding a large tree on a network mount stays quick.
  private static final int MAX_SEARCHED_ENTRIES = 32;

  /// How long a check waits for the path of another origin, which may be on a hung mount.
  private static final long LOOKUP_TIMEOUT_MILLIS = 1_000;

  /// The origins that a location is compared with.
  ///
  /// @param all those that this node can reach
  /// @param configured those in the configuration file, to which the allowed roots do not apply
  public record KnownOrigins(List<OriginDefinition> all, List<OriginDefinition> configured) {}

  /// A definition with the credentials that are stored for it.
  public record Backend(OriginDefinition definition, OriginCredentials credentials) {}

  /// Lookups in progress. There is one per path, so a hung mount holds only one thread.
  private final Map<Path, CompletableFuture<DiskLocation>> lookups = new ConcurrentHashMap<>();

  private volatile OriginAccessConfig config;

  public OriginLocationGuard(OriginAccessConfig config) {
    this.config = config;
  }

  public void reconfigure(OriginAccessConfig reloaded) {
    config = reloaded;
  }

  /// Checks a definition from the API. Fails with CONFLICT if its location is not permitted, and
  /// with INVALID_REQUEST if it refers to secrets that the caller must not use. Blocks.
  ///
  /// @param previous what it replaces; whatever is unchanged is not checked again
  public void admit(Backend backend, @Nullable Backend previous, KnownOrigins origins) {
    var definition = backend.definition();
    try {
      var mounts = MountTable.entries();
      new CredentialReferenceCheck(config, mounts).run(backend, previous);
      var path = DriverFactory.localPath(definition);
      if (path == null
          || (previous != null && path.equals(DriverFactory.localPath(previous.definition())))) {
        return;
      }
      var problem = findProblem(definition, path, origins, mounts, true);
      if (problem != null) {
        throw refusal(definition, problem);
      }
    } catch (IOException e) {
      throw refusal(definition, "the mount table cannot be read").withCause(e);
    }
  }

  /// Fails with CONFLICT if a remote file origin would expose the shards of another origin.
  public static void requireNoRemoteShards(OriginDefinition definition, KnownOrigins origins) {
    if (definition.holdsFiles() && DriverFactory.localPath(definition) == null) {
      for (var other : origins.all()) {
        if (!other.holdsFiles() && DriverFactory.overlaps(definition, other)) {
          throw refusal(definition, describeOverlap(other));
        }
      }
    }
  }

  /// Makes the driver check its root, and keep the files of a shard origin from other users.
  public void restrict(
      StorageDriver driver, OriginDefinition definition, Supplier<KnownOrigins> origins) {
    StorageDriver.RootCheck check =
        root -> findProblem(definition, root, origins.get(), MountTable.entries(), false);
    if (definition.holdsFiles()) {
      driver.restrict(check, 0);
    } else {
      driver.restrict(tolerateExistingShards(definition.id(), check), OTHERS_MODE_BITS);
    }
  }

  /// Returns a reader that applies the current limits to every file that the API has named.
  public SecretFileReader secretFileReader(
      OriginDefinition definition, Supplier<KnownOrigins> origins) {
    return file ->
        CredentialReferenceCheck.isConfigured(definition, file, origins.get().configured())
            ? SecretFileReader.readAny(file)
            : new CredentialReferenceCheck(config, MountTable.entries()).read(file);
  }

  private static StorageDriver.RootCheck tolerateExistingShards(
      String id, StorageDriver.RootCheck check) {
    var accepted = new AtomicReference<Path>();
    return root -> {
      if (root.equals(accepted.get())) {
        return null;
      }
      var problem = check.findProblem(root);
      if (problem != null) {
        // Another thread may just have accepted this root.
        boolean first = root.equals(Objects.requireNonNullElse(accepted.get(), root));
        if (!first || !hasMarker(root)) {
          return problem;
        }
        LOG.warn("Origin has an unsafe location; move it origin={} reason=\"{}\"", id, problem);
      }
      accepted.set(root);
      return null;
    };
  }

  /// @param isNew whether the location is being requested, so that nothing needs to be tolerated
  private @Nullable String findProblem(
      OriginDefinition definition,
      Path root,
      KnownOrigins origins,
      List<MountTable.Entry> mounts,
      boolean isNew) {
    var limits = config;
    var spelled = Objects.requireNonNull(DriverFactory.localPath(definition));
    var location = DiskLocation.resolve(root, mounts);
    // A stored path through /proc is judged by where it leads.
    if (location.isPseudo() || (isNew && DiskLocation.isPseudo(spelled))) {
      return "it is in /proc, /sys, /dev or another pseudo file system";
    }
    var dataDir = limits.dataDir();
    boolean holdsFiles = definition.holdsFiles();
    if (dataDir != null
        && !(isDefaultLocation(location, dataDir) && (!holdsFiles || (!isNew && !hasMarker(root))))
        && location.overlaps(DiskLocation.resolve(dataDir, mounts))) {
      return "it overlaps the node's data directory";
    }
    for (var part : limits.dataParts()) {
      if (Files.isSymbolicLink(part) && location.overlaps(lookUp(part, mounts))) {
        return "it overlaps the target of " + part + ", a part of the node's data directory";
      }
    }
    for (var code : limits.codePaths()) {
      if ((isNew || holdsFiles) && location.overlaps(DiskLocation.resolve(code, mounts))) {
        return "it overlaps " + code + ", a part of the node's installation";
      }
    }
    for (var file : limits.nodeFiles()) {
      // A volume of `kintsugi server` may hang, which must not hold up the shards of the others.
      boolean exposed =
          Objects.requireNonNullElse(file.getParent(), file).endsWith(MountCheck.SERVER_STORE)
              ? holdsFiles && exposes(location, file, path -> lookUp(path, mounts))
              : exposes(location, file, path -> DiskLocation.resolve(path, mounts));
      if (exposed) {
        return "it overlaps " + file + ", which holds secrets or settings of the node";
      }
    }
    for (var file : credentialFiles(limits, origins)) {
      if (exposes(location, file, path -> lookUp(path, mounts))) {
        return "it overlaps " + file + ", which holds credentials of origins";
      }
    }
    for (var other : origins.all()) {
      var path = DriverFactory.localPath(other);
      if (path != null
          && !other.id().equals(definition.id())
          && (isNew || !holdsFiles || !other.holdsFiles())
          && location.overlaps(lookUp(path, mounts))) {
        return describeOverlap(other);
      }
    }
    // The origin may belong to another node, or have left the configuration.
    for (var above = location.path().getParent();
        isNew && above != null;
        above = above.getParent()) {
      if (hasMarker(above)) {
        return "it is inside the shard origin at " + above;
      }
    }
    var below = isNew && holdsFiles ? findMarkerBelow(location.path()) : null;
    if (below != null) {
      return "it contains the shard origin at " + below;
    }
    var allowedRoots = limits.allowedRoots();
    boolean allowed =
        allowedRoots == null
            || origins.configured().stream()
                .anyMatch(configured -> spelled.equals(DriverFactory.localPath(configured)))
            || allowedRoots.stream()
                .anyMatch(parent -> location.path().startsWith(lookUp(parent, mounts).path()));
    return allowed ? null : "it is outside origin_access.allowed_roots " + allowedRoots;
  }

  private static boolean hasMarker(Path directory) {
    return Files.exists(directory.resolve(OriginMarker.FILE_NAME));
  }

  /// Searches two levels, which finds the default origins in the data directory of another node.
  private static @Nullable Path findMarkerBelow(Path directory) {
    return subdirectories(directory).stream()
        .flatMap(child -> Stream.concat(Stream.of(child), subdirectories(child).stream()))
        .filter(OriginLocationGuard::hasMarker)
        .findFirst()
        .orElse(null);
  }

  private static List<Path> subdirectories(Path directory) {
    try (var entries = Files.list(directory)) {
      return entries
          .limit(MAX_SEARCHED_ENTRIES)
          .filter(entry -> Files.isDirectory(entry, LinkOption.NOFOLLOW_LINKS))
          .toList();
    } catch (IOException | UncheckedIOException _) {
      return List.of();
    }
  }

  private static boolean isDefaultLocation(DiskLocation location, Path dataDir) {
    return RealPaths.resolve(dataDir.resolve("origins")).equals(location.path().getParent());
  }

  private static List<Path> credentialFiles(OriginAccessConfig limits, KnownOrigins origins) {
    var files = new ArrayList<>(limits.credentialDirs());
    origins.all().forEach(origin -> files.addAll(CredentialReferenceCheck.secretFiles(origin)));
    return files;
  }

  /// The path may be a link, which its directory controls, or a directory of secrets.
  private static boolean exposes(
      DiskLocation location, Path file, Function<Path, DiskLocation> resolver) {
    var parent = resolver.apply(Objects.requireNonNullElse(file.getParent(), file));
    return location.overlaps(resolver.apply(file)) || parent.path().startsWith(location.path());
  }

  /// Resolves a path on another thread, and takes it as written if that takes too long.
  private DiskLocation lookUp(Path path, List<MountTable.Entry> mounts) {
    var lookup = new CompletableFuture<DiskLocation>();
    var running = lookups.putIfAbsent(path, lookup);
    if (running != null) {
      return running.join();
    }
    Thread.ofPlatform()
        .daemon()
        .name("origin-lookup")
        .start(() -> {
          try {
            lookup.complete(DiskLocation.resolve(path, mounts));
          } finally {
            lookups.remove(path, lookup);
          }
        });
    return lookup
        .completeOnTimeout(
            DiskLocation.asWritten(path, mounts), LOOKUP_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)
        .join();
  }

  private static String describeOverlap(OriginDefinition other) {
    return "it overlaps origin " + other.id() + " at " + DriverFactory.location(other);
  }

  private static KintsugiException refusal(OriginDefinition definition, String problem) {
    return KintsugiException.conflict(
            "Cannot use origin %s at %s: %s"
                .formatted(definition.id(), DriverFactory.location(definition), problem),
            FailureReason.ORIGIN)
        .withDetails(Map.of("hint", "Give the origin a permitted directory of its own."));
  }
}
