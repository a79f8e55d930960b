package io.kintsugi.storage.origin.runtime;

import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.storage.driver.StorageDriver;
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
  private record RunningSync(@Nullable Promise<Void> next) {}

  private final ShardOrigin origin;
  private final StorageDriver driver;
  private final Map<String, RunningSync> runningSyncs = new HashMap<>();

  /// Partitions whose own directory entry is durable. A crashed process may have created one
  /// without syncing its parent, so the first use also syncs the parent.
  private final Set<String> durablePartitions = new HashSet<>();

  public DirectorySyncBatcher(ShardOrigin origin, StorageDriver driver) {
    this.origin = origin;
    this.driver = driver;
  }

  /// Recreates the parent of all partitions after it was deleted.
  public Future<Void> createObjectsDirectory() {
    durablePartitions.clear();
    return origin
        .runChecked(() -> {
          driver.createDirectory(StoragePaths.OBJECTS);
          driver.flushDirectory("");
          return true;
        })
        .mapEmpty();
  }

  /// Completes when all files created in the partition so far have durable names. Fails if the disk
  /// was replaced.
  public Future<Void> sync(String partition) {
    var running = runningSyncs.get(partition);
    if (running == null) {
      return startSync(partition);
    }
    if (running.next() != null) {
      return running.next().future();
    }
    Promise<Void> next = Promise.promise();
    runningSyncs.put(partition, new RunningSync(next));
    return next.future();
  }

  private Future<Void> startSync(String partition) {
    runningSyncs.put(partition, new RunningSync(null));
    boolean durable = durablePartitions.contains(partition);
    return origin
        .runChecked(() -> {
          driver.flushDirectory(StoragePaths.partitionPath(partition));
          if (!durable) {
            driver.flushDirectory(StoragePaths.OBJECTS);
          }
          return true;
        })
        .onSuccess(_ -> durablePartitions.add(partition))
        .onFailure(origin::onDirectorySyncFailed)
        .onComplete(_ -> startNextSync(partition))
        .mapEmpty();
  }

  private void startNextSync(String partition) {
    var running = runningSyncs.remove(partition);
    if (running != null && running.next() != null) {
      startSync(partition).onComplete(running.next());
    }
  }
}
