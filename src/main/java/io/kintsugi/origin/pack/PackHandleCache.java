package io.kintsugi.origin.pack;

import io.kintsugi.driver.StorageDriver;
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
    private final StorageDriver.Reading file;
    private int readers;
    private boolean dropped;

    private Handle(String pack, StorageDriver.Reading file) {
      this.pack = pack;
      this.file = file;
    }

    public StorageDriver.Reading file() {
      return file;
    }
  }

  private final Consumer<StorageDriver.Opened> release;

  /// Incremented when the backend changes. Files opened in an earlier generation are not cached.
  private int place;

  private final LinkedHashMap<String, Handle> open = new LinkedHashMap<>(2 * MAX_OPEN, 0.75f, true);

  /// @param closer closes an evicted file once it has no readers
  PackHandleCache(Consumer<StorageDriver.Opened> release) {
    this.release = release;
  }

  /// Returns the cached handle, which the caller must release, or null.
  public @Nullable Handle lend(String pack) {
    var handle = open.get(pack);
    if (handle != null) {
      handle.readers++;
    }
    return handle;
  }

  public int place() {
    return place;
  }

  /// Caches a newly opened pack and returns a handle that the caller must release.
  public Handle keep(String pack, StorageDriver.Reading file, int openedIn) {
    var handle = new Handle(pack, file);
    handle.readers = 1;
    if (openedIn != place) {
      handle.dropped = true;
      return handle;
    }
    var other = open.put(pack, handle);
    if (other != null) {
      drop(other);
    }
    if (open.size() > MAX_OPEN) {
      drop(open.pollFirstEntry().getValue());
    }
    return handle;
  }

  public void giveBack(Handle handle) {
    handle.readers--;
    closeIfIdle(handle);
  }

  /// Evicts a handle, so that the next reader reopens the pack.
  public void forget(Handle handle) {
    if (open.remove(handle.pack, handle)) {
      drop(handle);
    }
  }

  /// Evicts a pack that is being removed. Its space is freed only when it is closed.
  public void close(String pack) {
    var handle = open.remove(pack);
    if (handle != null) {
      drop(handle);
    }
  }

  /// Evicts all handles and starts a new generation.
  void moved() {
    place++;
    var all = new ArrayList<>(open.values());
    open.clear();
    all.forEach(this::drop);
  }

  private void drop(Handle handle) {
    handle.dropped = true;
    closeIfIdle(handle);
  }

  private void closeIfIdle(Handle handle) {
    if (handle.dropped && handle.readers == 0) {
      release.accept(handle.file);
    }
  }
}
