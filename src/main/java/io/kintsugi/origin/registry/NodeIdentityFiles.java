package io.kintsugi.origin.registry;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.OwnerOnlyFiles;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.format.OriginMarker;
import io.kintsugi.origin.config.DriverFactory;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.json.JsonObject;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Reads and writes the files that tie a node to its disks: the node name recorded in the data
/// directory, and the origin id in a disk's marker.
final class NodeIdentityFiles {
  private static final Logger LOG = LoggerFactory.getLogger(NodeIdentityFiles.class);
  private static final String NAME_FILE = "origin-owner";
  private static final long MARKER_TIMEOUT_SECONDS = 10;

  private final Vertx vertx;
  private final @Nullable Path nameFile;

  /// The latest read of each marker. One that hangs is shared, so that it holds only one thread.
  private final Map<Path, Future<Buffer>> markerReads = new HashMap<>();

  NodeIdentityFiles(Vertx vertx, @Nullable String dataDirectory) {
    this.vertx = vertx;
    nameFile = dataDirectory == null ? null : Path.of(dataDirectory, NAME_FILE);
  }

  boolean hasDataDirectory() {
    return nameFile != null;
  }

  Future<Optional<String>> readNodeName() {
    return nameFile == null
        ? Future.succeededFuture(Optional.empty())
        : vertx
            .fileSystem()
            .readFile(nameFile.toString())
            .map(content -> Optional.of(content.toString(StandardCharsets.UTF_8).strip()))
            .otherwise(Optional.empty());
  }

  /// Never fails, because the name is needed only if the node is renamed later.
  Future<?> writeNodeName(String node) {
    var file = nameFile;
    return file == null
        ? Future.succeededFuture()
        : vertx
            .executeBlocking(
                () -> {
                  OwnerOnlyFiles.write(file, node + "\n");
                  return true;
                },
                false)
            .onFailure(cause ->
                LOG.warn("Failed to record the node name file={} error={}", file, cause.toString()))
            .otherwiseEmpty();
  }

  /// Returns the origin that a local disk's marker names, or empty if it is unreadable. The marker
  /// is not authenticated here, but when the origin starts.
  Future<Optional<String>> readMarkerId(OriginDefinition disk) {
    var marker = Path.of(DriverFactory.location(disk), OriginMarker.FILE_NAME);
    var read = markerReads.get(marker);
    if (read == null || read.isComplete()) {
      read =
          vertx
              .executeBlocking(() -> Buffer.buffer(Files.readAllBytes(marker)), false)
              .map(content -> requireNonNull(content));
      markerReads.put(marker, read);
    }
    return read.timeout(MARKER_TIMEOUT_SECONDS, TimeUnit.SECONDS)
        .map(content -> Optional.ofNullable(new JsonObject(content).getString("origin_id")))
        .otherwise(Optional.empty());
  }
}
