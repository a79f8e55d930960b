package io.kintsugi.storage.origin.registry;

import static java.util.Objects.requireNonNull;
import static java.util.stream.Collectors.toSet;

import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.MoveStamp;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.storage.origin.config.DriverFactory;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Reads and writes the files that tie a node to its disks: the node name and the file origins
/// recorded in the data directory, and the marker and move stamp on each disk.
final class NodeIdentityFiles {
  private static final Logger LOG = LoggerFactory.getLogger(NodeIdentityFiles.class);
  private static final String NAME_FILE = "origin-owner";
  private static final String FILE_ORIGINS_FILE = "file-origins";
  private static final String REFUSED_LOGINS_FILE = "refused-logins";
  private static final String STAMP_FILE = "journal/move";
  private static final Pattern STAMP = Pattern.compile("([0-9]{1,18}) ([0-9a-f]{16})\\n");
  private static final long MARKER_TIMEOUT_SECONDS = 10;

  private final Vertx vertx;
  private final @Nullable Path dataDirectory;

  /// The latest read of each disk. One that hangs is shared, so that it holds only one thread.
  private final Map<String, Future<DiskContent>> diskReads = new HashMap<>();

  /// What is at the path of a local disk.
  ///
  /// @param marker empty if it is missing or unreadable
  record DiskContent(Buffer marker, MoveStamp stamp, boolean mountPoint) {
    static DiskContent absent() {
      return new DiskContent(Buffer.buffer(), MoveStamp.NONE, false);
    }
  }

  NodeIdentityFiles(Vertx vertx, @Nullable Path dataDirectory) {
    this.vertx = vertx;
    this.dataDirectory = dataDirectory;
  }

  boolean hasDataDirectory() {
    return dataDirectory != null;
  }

  Future<Optional<String>> readNodeName() {
    return read(NAME_FILE);
  }

  /// Never fails, because the name is needed only if the node is renamed later.
  Future<?> writeNodeName(String node) {
    return write(NAME_FILE, node).otherwiseEmpty();
  }

  /// Returns the ids of the local file origins that this node has owned.
  Future<Set<String>> readFileOrigins() {
    return read(FILE_ORIGINS_FILE).map(ids -> ids.stream().flatMap(String::lines).collect(toSet()));
  }

  Future<?> writeFileOrigins(Set<String> ids) {
    return write(FILE_ORIGINS_FILE, String.join("\n", ids));
  }

  Future<Optional<String>> readRefusedLogins() {
    return read(REFUSED_LOGINS_FILE);
  }

  Future<?> writeRefusedLogins(String json) {
    return write(REFUSED_LOGINS_FILE, json);
  }

  /// Fails if the file is unreadable, because a missing one makes the data directory count as new.
  private Future<Optional<String>> read(String name) {
    return dataDirectory == null
        ? Future.succeededFuture(Optional.empty())
        : vertx
            .fileSystem()
            .readFile(dataDirectory.resolve(name).toString())
            .map(content -> Optional.of(content.toString(StandardCharsets.UTF_8).strip()))
            .recover(cause ->
                cause.getCause() instanceof NoSuchFileException
                    ? Future.succeededFuture(Optional.empty())
                    : Future.failedFuture(cause));
  }

  private Future<?> write(String name, String text) {
    if (dataDirectory == null) {
      return Future.succeededFuture();
    }
    var file = dataDirectory.resolve(name);
    return vertx
        .executeBlocking(
            () -> {
              OwnerOnlyFiles.write(file, text + "\n");
              return true;
            },
            false)
        .onFailure(cause ->
            LOG.warn(
                "Failed to write a file of the node file={} error={}", file, cause.toString()));
  }

  /// Returns the origin that a local disk's marker names, or empty if it is unreadable. The marker
  /// is not authenticated here, but when the origin starts.
  Future<Optional<String>> readMarkerId(OriginDefinition disk) {
    return readDisk(DriverFactory.location(disk))
        .map(
            content -> Optional.ofNullable(new JsonObject(content.marker()).getString("origin_id")))
        .otherwise(Optional.empty());
  }

  /// Never fails; a disk that hangs counts as absent.
  Future<DiskContent> readDisk(String root) {
    var read = diskReads.get(root);
    if (read == null || read.isComplete()) {
      read =
          vertx
              .executeBlocking(() -> inspect(Path.of(root)), false)
              .map(content -> requireNonNull(content));
      diskReads.put(root, read);
    }
    return read.timeout(MARKER_TIMEOUT_SECONDS, TimeUnit.SECONDS).otherwise(DiskContent.absent());
  }

  private static DiskContent inspect(Path root) throws IOException {
    var stamp = STAMP.matcher(readSmall(root.resolve(STAMP_FILE)).toString(StandardCharsets.UTF_8));
    var device = Files.getAttribute(root, "unix:dev");
    return new DiskContent(
        readSmall(root.resolve(OriginMarker.FILE_NAME)),
        stamp.matches()
            ? new MoveStamp(
                Long.parseLong(stamp.group(1)), HexFormat.fromHexDigitsToLong(stamp.group(2)))
            : MoveStamp.NONE,
        !device.equals(Files.getAttribute(root.resolve(".."), "unix:dev")));
  }

  private static Buffer readSmall(Path file) {
    try (var in = Files.newInputStream(file)) {
      return Buffer.buffer(in.readNBytes(OriginMarker.MAX_BYTES + 1));
    } catch (IOException _) {
      return Buffer.buffer();
    }
  }

  /// Replaces the disk's stamp atomically and durably.
  Future<?> writeStamp(String root, MoveStamp stamp) {
    var file = Path.of(root, STAMP_FILE);
    var text = stamp.epoch() + " " + HexFormat.of().toHexDigits(stamp.nonce()) + "\n";
    return vertx
        .executeBlocking(
            () -> {
              var directory = requireNonNull(file.getParent());
              if (Files.isSymbolicLink(directory)) {
                throw new IOException(directory + " is a symbolic link");
              }
              OwnerOnlyFiles.createDirectory(directory);
              OwnerOnlyFiles.fsync(Path.of(root));
              OwnerOnlyFiles.write(file, text);
              return true;
            },
            false)
        .timeout(MARKER_TIMEOUT_SECONDS, TimeUnit.SECONDS);
  }
}
