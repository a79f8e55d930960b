package io.kintsugi.storage.origin.shard;

import io.kintsugi.storage.driver.StorageDriver;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// An LRU cache of reference-counted read handles for packs, so that a small GET costs one read and
/// no open.
public final class PackHandleCache {
  static final int MAX_OPEN = 64;

  public static final class Handle {
    private final String pack;
    private final StorageDriver.ReadHandle file;
    private int readers;
    private boolean evicted;

    private Handle(String pack, StorageDriver.ReadHandle file) {
      this.pack = pack;
      this.file = file;
    }

    public StorageDriver.ReadHandle file() {
      return file;
    }
  }

  private final Consumer<StorageDriver.Handle> closer;

  /// Incremented when the backend changes. Files opened in an earlier generation are not cached.
  private int generation;

  private final LinkedHashMap<String, Handle> handles =
      new LinkedHashMap<>(2 * MAX_OPEN, 0.75f, true);

  /// @param closer closes an evicted file once it has no readers
  public PackHandleCache(Consumer<StorageDriver.Handle> closer) {
    this.closer = closer;
  }

  /// Returns the cached handle, which the caller must release, or null.
  public @Nullable Handle acquire(String pack) {
    var handle = handles.get(pack);
    if (handle != null) {
      handle.readers++;
    }
    return handle;
  }

  public int generation() {
    return generation;
  }

  /// Caches a newly opened pack and returns a handle that the caller must release.
  public Handle addAndAcquire(String pack, StorageDriver.ReadHandle file, int openedInGeneration) {
    var handle = new Handle(pack, file);
    handle.readers = 1;
    if (openedInGeneration != generation) {
      handle.evicted = true;
      return handle;
    }
    var previous = handles.put(pack, handle);
    if (previous != null) {
      evict(previous);
    }
    if (handles.size() > MAX_OPEN) {
      evict(handles.pollFirstEntry().getValue());
    }
    return handle;
  }

  public void release(Handle handle) {
    handle.readers--;
    closeIfIdle(handle);
  }

  /// Evicts a handle, so that the next reader reopens the pack.
  public void invalidate(Handle handle) {
    if (handles.remove(handle.pack, handle)) {
      evict(handle);
    }
  }

  /// Evicts a pack that is being removed. Its space is freed only when it is closed.
  public void close(String pack) {
    var handle = handles.remove(pack);
    if (handle != null) {
      evict(handle);
    }
  }

  /// Evicts all handles and starts a new generation.
  public void invalidateAll() {
    generation++;
    var all = new ArrayList<>(handles.values());
    handles.clear();
    all.forEach(this::evict);
  }

  private void evict(Handle handle) {
    handle.evicted = true;
    closeIfIdle(handle);
  }

  private void closeIfIdle(Handle handle) {
    if (handle.evicted && handle.readers == 0) {
      closer.accept(handle.file);
    }
  }
}
