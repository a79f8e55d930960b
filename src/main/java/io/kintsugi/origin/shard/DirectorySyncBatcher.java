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

/// Flushes of leaf folders, shared: whoever asks while one runs shares the next, because the
/// running one may have begun before their name was made.
public final class DirectorySyncBatcher {
  private record Flight(@Nullable Promise<Void> next) {}

  private final ShardOrigin origin;
  private final StorageDriver driver;
  private final Map<String, Flight> flights = new HashMap<>();

  /// Leaves whose own name is known to survive. Another process may have made a leaf and died
  /// before it flushed the folder above, so the first use in this life flushes that too.
  private final Set<String> settled = new HashSet<>();

  public DirectorySyncBatcher(ShardOrigin origin, StorageDriver driver) {
    this.origin = origin;
    this.driver = driver;
  }

  /// Makes the one folder that all leaves lie in. Those that were there are gone with the last one.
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

  /// Done when every name made in this leaf until now survives a loss of power. Fails if another
  /// disk has taken the place of the one they were made on.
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
