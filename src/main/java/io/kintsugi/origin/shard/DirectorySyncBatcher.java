package io.kintsugi.origin.shard;

import io.kintsugi.driver.StorageDriver;
import io.kintsugi.format.StoragePaths;
import io.kintsugi.origin.runtime.ShardOrigin;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Lets concurrent writers share the fsync of a partition directory. Callers that arrive during an
/// fsync share the next one, because the running one may have started before their file was
/// created.
public final class DirectorySyncBatcher {
  private record Flight(@Nullable Promise<Void> next) {}

  private final ShardOrigin origin;
  private final StorageDriver driver;
  private final Map<String, Flight> flights = new HashMap<>();

  /// Partitions whose own directory entry is durable. A crashed process may have created one
  /// without syncing its parent, so the first use also syncs the parent.
  private final Set<String> settled = new HashSet<>();

  public DirectorySyncBatcher(ShardOrigin origin, StorageDriver driver) {
    this.origin = origin;
    this.driver = driver;
  }

  /// Recreates the parent of all partitions after it was deleted.
  public Future<Void> makeRoot() {
    settled.clear();
    return origin
        .open(
            () -> {
              driver.createDirectory(StoragePaths.OBJECTS);
              driver.flushDirectory("");
              return true;
            },
            _ -> {})
        .mapEmpty();
  }

  /// Completes when all files created in the partition so far have durable names. Fails if the disk
  /// was replaced.
  public Future<Void> flush(String leaf) {
    var flight = flights.get(leaf);
    if (flight == null) {
      return begin(leaf);
    }
    if (flight.next() != null) {
      return flight.next().future();
    }
    Promise<Void> next = Promise.promise();
    flights.put(leaf, new Flight(next));
    return next.future();
  }

  private Future<Void> begin(String leaf) {
    flights.put(leaf, new Flight(null));
    boolean known = settled.contains(leaf);
    return origin
        .open(
            () -> {
              driver.flushDirectory(StoragePaths.leafPath(leaf));
              if (!known) {
                driver.flushDirectory(StoragePaths.OBJECTS);
              }
              return true;
            },
            _ -> {})
        .onSuccess(_ -> settled.add(leaf))
        .onFailure(origin::loseFlush)
        .onComplete(_ -> proceed(leaf))
        .mapEmpty();
  }

  private void proceed(String leaf) {
    var flight = flights.remove(leaf);
    if (flight != null && flight.next() != null) {
      begin(leaf).onComplete(flight.next());
    }
  }
}
