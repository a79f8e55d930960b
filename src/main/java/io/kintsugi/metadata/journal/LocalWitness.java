package io.kintsugi.metadata.journal;

import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import io.kintsugi.core.changelog.JournalBodyFormat;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The copy of the [PoolMembership] in a single node's data directory. Unlike an origin, that
/// directory cannot be away while changes are acknowledged.
public final class LocalWitness {
  private static final Logger LOG = LoggerFactory.getLogger(LocalWitness.class);

  private record Content(String clusterId, PoolMembership membership) {}

  private final Vertx vertx;
  private final @Nullable Path file;
  private volatile @Nullable Content content;

  /// @param file null on a cluster node, which may be down while others run the journal
  LocalWitness(Vertx vertx, @Nullable Path file) {
    this.vertx = vertx;
    this.file = file;
  }

  Future<?> load() {
    return vertx.executeBlocking(() -> content = read());
  }

  private @Nullable Content read() {
    if (file == null || Files.notExists(file)) {
      return null;
    }
    try {
      var text = Files.readString(file);
      return new Content(
          JournalBodyFormat.decodeClusterId(text),
          JournalBodyFormat.decodeEntries(text, PoolMembership.class).getFirst());
    } catch (IOException | RuntimeException e) {
      LOG.warn("Ignoring the unreadable journal witness file={}", file, e);
      return null;
    }
  }

  /// Returns null if the data directory has no membership of this store.
  public @Nullable PoolMembership find(String clusterId) {
    var current = content;
    return current != null && current.clusterId().equals(clusterId) ? current.membership() : null;
  }

  /// Never fails. A file that cannot be updated is removed, because it would vouch for too little.
  ///
  /// @param minSeq see [PoolMembership#matches]
  public Future<Void> update(String clusterId, PoolMembership membership, long minSeq) {
    var path = file;
    if (path == null
        || membership.members().isEmpty()
        || membership.matches(find(clusterId), minSeq)) {
      return Future.succeededFuture();
    }
    return vertx
        .executeBlocking(() -> {
          content = null;
          try {
            OwnerOnlyFiles.write(path, JournalBodyFormat.encode(clusterId, List.of(membership)));
          } catch (IOException e) {
            Files.deleteIfExists(path);
            throw e;
          }
          content = new Content(clusterId, membership);
          return path;
        })
        .onFailure(cause -> LOG.warn("Failed to write the journal witness file={}", path, cause))
        .<Void>mapEmpty()
        .otherwiseEmpty();
  }
}
