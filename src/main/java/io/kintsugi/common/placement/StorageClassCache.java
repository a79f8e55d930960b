package io.kintsugi.common.placement;

import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogStorageClassContract;
import io.kintsugi.contract.catalog.CatalogStorageClassContract.ListStorageClasses;
import io.kintsugi.contract.catalog.CatalogStorageClassContract.StorageClassList;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// Caches the storage classes for one verticle.
///
/// An event brings each change at once. Since events can be lost, the classes are also read again
/// when they are needed and older than a few seconds.
public final class StorageClassCache {
  private static final long TTL_NANOS = Duration.ofSeconds(5).toNanos();

  private final RuntimeEnvironment env;
  private final Runnable onChanged;
  private StorageClasses classes = StorageClasses.NONE;
  private long expiresAtNanos;
  private @Nullable Future<StorageClasses> loading;

  /// Counts the events, so that a response cannot undo one that overtook it.
  private long generation;

  public StorageClassCache(RuntimeEnvironment env) {
    this(env, () -> {});
  }

  public StorageClassCache(RuntimeEnvironment env, Runnable onChanged) {
    this.env = env;
    this.onChanged = onChanged;
    expiresAtNanos = env.nanos();
    env.bus()
        .subscribe(
            CatalogStorageClassContract.STORAGE_CLASSES_CHANGED,
            list -> {
              invalidate();
              store(list);
            });
    env.bus().subscribe(CatalogJournalContract.FENCE_CHANGED, _ -> invalidate());
  }

  /// Returns the classes that were seen last, or none before the first load.
  public StorageClasses current() {
    return classes;
  }

  public Future<StorageClasses> get() {
    if (env.nanos() - expiresAtNanos < 0) {
      return Future.succeededFuture(classes);
    }
    var pending = loading;
    return pending == null || pending.isComplete() ? reload() : pending;
  }

  /// Reads the classes from the catalog.
  public Future<StorageClasses> reload() {
    long requestedIn = generation;
    var loaded =
        env.bus()
            .request(CatalogStorageClassContract.LIST_STORAGE_CLASSES, new ListStorageClasses())
            .map(list -> {
              if (requestedIn == generation) {
                store(list);
              }
              return env.nanos() - expiresAtNanos < 0
                  ? classes
                  : new StorageClasses(list.classes());
            });
    loading = loaded;
    return loaded;
  }

  private void invalidate() {
    generation++;
    loading = null;
    expiresAtNanos = env.nanos();
  }

  private void store(StorageClassList list) {
    expiresAtNanos = env.nanos() + TTL_NANOS;
    if (!list.classes().equals(classes.defined())) {
      classes = new StorageClasses(list.classes());
      onChanged.run();
    }
  }
}
