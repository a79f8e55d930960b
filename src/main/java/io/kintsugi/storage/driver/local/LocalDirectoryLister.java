package io.kintsugi.storage.driver.local;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import io.kintsugi.storage.driver.DirectoryWalker;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.ListingPageBuilder;
import io.kintsugi.storage.driver.StorageDriver.Entry;
import io.kintsugi.storage.driver.StorageDriver.FilePosition;
import io.kintsugi.storage.driver.StorageDriver.Kind;
import io.kintsugi.storage.driver.StorageDriver.Listing;
import io.kintsugi.storage.driver.StorageDriver.Page;
import io.kintsugi.storage.driver.support.ErrnoMapper;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Reads directory pages and file metadata from a local file system.
final class LocalDirectoryLister {
  private LocalDirectoryLister() {}

  static Page listPage(
      String directory, PathHandle handle, String after, int limit, boolean includeTags)
      throws IOException, DriverException {
    var listing = new ListingPageBuilder<Path>(after, limit, LocalDirectoryLister::isDirectory);
    try (var names = Files.newDirectoryStream(handle.path())) {
      for (var name : names) {
        listing.add(name, LocalFileNameCodec.fileName(name));
      }
    } catch (DirectoryIteratorException e) {
      throw e.getCause();
    }
    return listing.build(name ->
        ErrnoMapper.<@Nullable Entry>callIo(
            directory,
            () -> readIfPresent(name, () -> readEntry(handle, name, false, includeTags))));
  }

  /// Keeps only names, so that each page has current attributes. It holds no descriptor between
  /// pages, and opens the directory again for each.
  static final class NameListing implements Listing {
    private final LocalDriver driver;
    private final String directory;
    private final Listing names;

    /// Open only during the scan and during [#page].
    private PathHandle handle;

    NameListing(LocalDriver driver, String directory, PathHandle handle, String after, int limit)
        throws IOException {
      this.driver = driver;
      this.directory = directory;
      this.handle = handle;
      var builder = new ListingPageBuilder<String>(after, limit, name -> isDirectory(child(name)));
      try (var children = Files.newDirectoryStream(handle.path())) {
        for (var child : children) {
          var name = LocalFileNameCodec.fileName(child);
          builder.add(name, name);
        }
      } catch (DirectoryIteratorException e) {
        throw e.getCause();
      }
      names = builder.toListing(this::read, null);
    }

    private Path child(String name) {
      return LocalFileNameCodec.resolve(handle.path(), name);
    }

    private @Nullable Entry read(String name) throws DriverException {
      var child = child(name);
      return ErrnoMapper.<@Nullable Entry>callIo(
          directory,
          () -> readIfPresent(child, () -> readEntry(handle, child, false, driver.supportsTags())));
    }

    @Override
    public int size() {
      return names.size();
    }

    @Override
    public @Nullable String end() {
      return names.end();
    }

    @Override
    public synchronized Page page(String after, int limit) throws DriverException {
      return driver.callInDirectory(
          directory,
          opened -> {
            handle = opened;
            return names.page(after, limit);
          });
    }
  }

  static Map<String, FilePosition> locate(PathHandle directory, List<String> fileNames)
      throws IOException {
    var positions = new HashMap<String, FilePosition>();
    for (var name : fileNames) {
      try {
        var file =
            Files.readAttributes(directory.entry(name), BasicFileAttributes.class, NOFOLLOW_LINKS);
        if (file.isRegularFile()) {
          positions.put(name, new FilePosition(directory.deviceOffsetOf(name), file.size()));
        }
      } catch (NoSuchFileException _) {
        // It was deleted after the listing.
      }
    }
    return positions;
  }

  private static boolean isDirectory(Path path) {
    return Files.isDirectory(path, NOFOLLOW_LINKS);
  }

  interface EntryReader {
    Entry read() throws IOException;
  }

  /// Returns null if the entry was concurrently deleted. An unreadable entry is marked as such, so
  /// it does not fail the listing.
  static @Nullable Entry readIfPresent(Path path, EntryReader reader) throws IOException {
    try {
      return reader.read();
    } catch (NoSuchFileException e) {
      return null;
    } catch (IOException e) {
      var name = LocalFileNameCodec.fileName(path);
      if (DirectoryWalker.isPathSpecific(ErrnoMapper.toException(name, e).error())) {
        return new Entry(name, Kind.UNREADABLE, 0, Instant.EPOCH, null);
      }
      throw e;
    }
  }

  static Entry readEntry(PathHandle directory, Path path, boolean isRoot, boolean includeTags)
      throws IOException {
    var status = directory.statusOf(path);
    boolean isFile = status.kind() == Kind.FILE;
    return new Entry(
        isRoot ? "" : LocalFileNameCodec.fileName(path),
        status.kind(),
        isFile ? status.sizeBytes() : 0,
        status.modified().toInstant(),
        isFile && includeTags ? status.tag() : null);
  }
}
