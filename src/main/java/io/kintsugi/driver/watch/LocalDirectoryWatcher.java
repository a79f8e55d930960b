package io.kintsugi.driver.watch;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardWatchEventKinds.ENTRY_CREATE;
import static java.nio.file.StandardWatchEventKinds.ENTRY_DELETE;
import static java.nio.file.StandardWatchEventKinds.ENTRY_MODIFY;
import static java.nio.file.StandardWatchEventKinds.OVERFLOW;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.driver.StorageDriver.Change;
import io.kintsugi.driver.TempFileNames;
import io.kintsugi.driver.support.ErrnoMapper;
import io.kintsugi.driver.support.OpenFileRegistry;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.ClosedWatchServiceException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.NotDirectoryException;
import java.nio.file.Path;
import java.nio.file.WatchEvent;
import java.nio.file.WatchKey;
import java.nio.file.WatchService;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;

/// Watches a local directory tree with a [WatchService] on a dedicated thread.
///
/// A new directory is registered first and then listed, so files created before the registration
/// are reported too, possibly twice.
public final class LocalDirectoryWatcher implements StorageDriver.WatchHandle, Closeable {
  private static final long JOIN_MILLIS = 5_000;

  private final WatchService service;
  private final Path root;
  private final String name;
  private final Consumer<Change> listener;
  private final OpenFileRegistry files;

  /// The current path of each key; a moved directory keeps its key. Confined to the watch thread
  /// after startup.
  private final Map<WatchKey, Path> directories = new HashMap<>();

  private final Thread thread;
  private volatile boolean closed;

  private LocalDirectoryWatcher(
      WatchService service,
      Path root,
      String name,
      Consumer<Change> listener,
      OpenFileRegistry files) {
    this.service = service;
    this.root = root;
    this.name = name;
    this.listener = listener;
    this.files = files;
    thread = Thread.ofPlatform().daemon().name("watch-" + root.getFileName()).unstarted(this::run);
  }

  /// Registers the whole tree before returning.
  public static LocalDirectoryWatcher start(
      Path root, String name, Consumer<Change> listener, OpenFileRegistry files)
      throws IOException {
    var service = root.getFileSystem().newWatchService();
    var watch = new LocalDirectoryWatcher(service, root, name, listener, files);
    try {
      watch.register(root, false);
      if (watch.directories.isEmpty()) {
        throw new NoSuchFileException(root.toString());
      }
    } catch (IOException e) {
      service.close();
      throw e;
    }
    watch.thread.start();
    return watch;
  }

  private void register(Path directory, boolean emitEvents) throws IOException {
    try {
      directories.put(
          directory.register(service, ENTRY_CREATE, ENTRY_MODIFY, ENTRY_DELETE), directory);
    } catch (NoSuchFileException | NotDirectoryException e) {
      // Already deleted. The parent's watch reports that.
      return;
    }
    try (var entries = Files.newDirectoryStream(directory)) {
      for (var entry : entries) {
        visit(entry, emitEvents);
      }
    } catch (NoSuchFileException | NotDirectoryException e) {
      return;
    } catch (DirectoryIteratorException e) {
      throw e.getCause();
    }
  }

  private void visit(Path entry, boolean emitEvents) throws IOException {
    boolean directory = Files.isDirectory(entry, NOFOLLOW_LINKS);
    if (emitEvents) {
      emit(new Change.Updated(toDriverPath(entry), directory));
    }
    if (directory) {
      register(entry, emitEvents);
    }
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
    } catch (IOException e) {
      fail(ErrnoMapper.toException(name, e).error());
    }
  }

  private void handle(Path directory, WatchEvent<?> event) throws IOException {
    if (event.kind().equals(OVERFLOW)) {
      // The lost events may include new directories, so register again before reporting.
      register(directory, false);
      emit(new Change.Overflowed(toDriverPath(directory)));
      return;
    }
    if (!(event.context() instanceof Path child) || TempFileNames.isTemporary(child.toString())) {
      return;
    }
    var path = directory.resolve(child);
    if (event.kind().equals(ENTRY_DELETE)) {
      unregister(path);
      emit(new Change.Deleted(toDriverPath(path)));
    } else if (event.kind().equals(ENTRY_CREATE)) {
      visit(path, true);
    } else {
      emit(new Change.Updated(toDriverPath(path), Files.isDirectory(path, NOFOLLOW_LINKS)));
    }
  }

  /// Stops watching a deleted or moved subtree, unless it was already registered under a new path.
  private void unregister(Path deleted) {
    directories
        .entrySet()
        .removeIf(entry -> {
          boolean below = entry.getValue().startsWith(deleted);
          if (below) {
            entry.getKey().cancel();
          }
          return below;
        });
  }

  private String toDriverPath(Path path) {
    var relativePath = root.relativize(path).toString();
    if (relativePath.isEmpty()) {
      return name;
    }
    return name.isEmpty() ? relativePath : name + "/" + relativePath;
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
