package io.kintsugi.storage.driver.local;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardWatchEventKinds.ENTRY_CREATE;
import static java.nio.file.StandardWatchEventKinds.ENTRY_DELETE;
import static java.nio.file.StandardWatchEventKinds.ENTRY_MODIFY;
import static java.nio.file.StandardWatchEventKinds.OVERFLOW;

import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.StorageDriver.Change;
import io.kintsugi.storage.driver.TempFileNames;
import io.kintsugi.storage.driver.support.OpenFileRegistry;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.ClosedWatchServiceException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.WatchEvent;
import java.nio.file.WatchKey;
import java.nio.file.WatchService;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;

/// Watches a local directory tree with a [WatchService] on a dedicated thread.
///
/// A new directory is registered first and then listed, so files created before the registration
/// are reported too, possibly twice.
final class LocalDirectoryWatcher implements StorageDriver.WatchHandle, Closeable {
  private static final long JOIN_MILLIS = 5_000;

  private final WatchService service;
  private final LocalDriver driver;
  private final String name;
  private final Consumer<Change> listener;
  private final OpenFileRegistry files;

  /// The current path of each key; a moved directory keeps its key. Confined to the watch thread
  /// after startup.
  private final Map<WatchKey, String> directories = new HashMap<>();

  private final Thread thread;
  private volatile boolean closed;

  private LocalDirectoryWatcher(
      WatchService service,
      LocalDriver driver,
      String name,
      Consumer<Change> listener,
      OpenFileRegistry files) {
    this.service = service;
    this.driver = driver;
    this.name = name;
    this.listener = listener;
    this.files = files;
    thread =
        Thread.ofPlatform()
            .daemon()
            .name("watch-" + driver.root().getFileName())
            .unstarted(this::run);
  }

  /// Registers the whole tree before returning.
  static LocalDirectoryWatcher start(
      LocalDriver driver, String name, Consumer<Change> listener, OpenFileRegistry files)
      throws IOException, DriverException {
    var service = driver.root().getFileSystem().newWatchService();
    var watch = new LocalDirectoryWatcher(service, driver, name, listener, files);
    try {
      watch.register(name, false);
      if (watch.directories.isEmpty()) {
        throw new NoSuchFileException(name);
      }
    } catch (DriverException | IOException e) {
      service.close();
      throw e;
    }
    watch.thread.start();
    return watch;
  }

  private void register(String top, boolean emitEvents) throws DriverException {
    var pending = new ArrayDeque<>(List.of(top));
    while (!pending.isEmpty()) {
      var directory = pending.pop();
      try {
        pending.addAll(
            driver.callInDirectory(directory, handle -> register(directory, handle, emitEvents)));
      } catch (DriverException e) {
        // If it is already deleted, the parent's watch reports that.
        if (!e.isNotFound()) {
          throw e;
        }
      }
    }
  }

  /// Returns the subdirectories.
  private List<String> register(String directory, PathHandle handle, boolean emitEvents)
      throws IOException {
    directories.put(
        handle.path().register(service, ENTRY_CREATE, ENTRY_MODIFY, ENTRY_DELETE), directory);
    var subdirectories = new ArrayList<String>();
    try (var entries = Files.newDirectoryStream(handle.path())) {
      for (var entry : entries) {
        var path = childPath(directory, entry);
        boolean isDirectory = Files.isDirectory(entry, NOFOLLOW_LINKS);
        if (emitEvents) {
          emit(new Change.Updated(path, isDirectory));
        }
        if (isDirectory) {
          subdirectories.add(path);
        }
      }
    } catch (DirectoryIteratorException e) {
      throw e.getCause();
    }
    return subdirectories;
  }

  private void run() {
    try {
      while (!closed) {
        var key = service.take();
        var directory = directories.get(key);
        for (var event : key.pollEvents()) {
          if (directory != null) {
            handle(directory, event);
          }
        }
        if (!key.reset()) {
          directories.remove(key);
          if (directories.isEmpty()) {
            fail(new DriverError.NotFound(name));
            return;
          }
        }
      }
    } catch (ClosedWatchServiceException e) {
      // The watch or the driver was closed.
      return;
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      fail(new DriverError.Disconnected(name, "interrupted"));
    } catch (DriverException e) {
      fail(e.error());
    }
  }

  private void handle(String directory, WatchEvent<?> event) throws DriverException {
    if (event.kind().equals(OVERFLOW)) {
      // The lost events may include new directories, so register again before reporting.
      register(directory, false);
      emit(new Change.Overflowed(directory));
      return;
    }
    if (!(event.context() instanceof Path child) || TempFileNames.isTemporary(child.toString())) {
      return;
    }
    var path = childPath(directory, child);
    if (event.kind().equals(ENTRY_DELETE)) {
      unregister(path);
      emit(new Change.Deleted(path));
      return;
    }
    boolean isDirectory = isDirectory(path);
    emit(new Change.Updated(path, isDirectory));
    if (isDirectory && event.kind().equals(ENTRY_CREATE)) {
      register(path, true);
    }
  }

  private boolean isDirectory(String path) {
    try {
      return driver.callInDirectory(path, _ -> true);
    } catch (DriverException _) {
      return false;
    }
  }

  /// Stops watching a deleted or moved subtree, unless it was already registered under a new path.
  private void unregister(String deleted) {
    directories
        .entrySet()
        .removeIf(entry -> {
          boolean below = (entry.getValue() + "/").startsWith(deleted + "/");
          if (below) {
            entry.getKey().cancel();
          }
          return below;
        });
  }

  private static String childPath(String directory, Path entry) {
    var fileName = LocalFileNameCodec.fileName(entry);
    return directory.isEmpty() ? fileName : directory + "/" + fileName;
  }

  private void emit(Change change) {
    if (!closed) {
      listener.accept(change);
    }
  }

  private void fail(DriverError error) {
    emit(new Change.WatchFailed(error));
    closed = true;
    files.remove(this);
    try {
      service.close();
    } catch (IOException e) {
      throw new java.io.UncheckedIOException(e);
    }
  }

  @Override
  public void close() {
    closed = true;
    files.remove(this);
    try {
      service.close();
      if (!thread.equals(Thread.currentThread())) {
        thread.join(JOIN_MILLIS);
      }
    } catch (IOException e) {
      throw new java.io.UncheckedIOException(e);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
