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
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// Reads directory pages and file metadata from a local file system.
final class LocalDirectoryLister {
  private LocalDirectoryLister() {}

  static Page listPage(String directory, Path path, String after, int limit, boolean includeTags)
      throws IOException, DriverException {
    var listing = new ListingPageBuilder<Path>(after, limit, LocalDirectoryLister::isDirectory);
    try (var names = Files.newDirectoryStream(path)) {
      for (var name : names) {
        listing.add(name, LocalFileNameCodec.fileName(name));
      }
    } catch (DirectoryIteratorException e) {
      throw e.getCause();
    }
    return listing.build(name ->
        ErrnoMapper.<@Nullable Entry>callIo(
            directory, () -> readIfPresent(name, () -> readEntry(name, false, includeTags))));
  }

  /// Keeps only names, so that each page has current attributes. It holds no descriptor between
  /// pages, and opens the directory again for each.
  static final class NameListing implements Listing {
    private final LocalDriver driver;
    private final String directory;
    private final Listing names;

    /// The path of the directory's handle; valid only during the scan and during [#page].
    private Path path;

    NameListing(LocalDriver driver, String directory, PathHandle handle, String after, int limit)
        throws IOException {
      this.driver = driver;
      this.directory = directory;
      path = handle.path();
      var builder = new ListingPageBuilder<String>(after, limit, name -> isDirectory(child(name)));
      try (var children = Files.newDirectoryStream(path)) {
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
      return LocalFileNameCodec.resolve(path, name);
    }

    private @Nullable Entry read(String name) throws DriverException {
      var child = child(name);
      return ErrnoMapper.<@Nullable Entry>callIo(
          directory,
          () -> readIfPresent(child, () -> readEntry(child, false, driver.supportsTags())));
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
          handle -> {
            path = handle.path();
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
    var name = LocalFileNameCodec.fileName(path);
    try {
      return reader.read();
    } catch (NoSuchFileException e) {
      return null;
    } catch (IOException e) {
      if (DirectoryWalker.isPathSpecific(ErrnoMapper.toException(name, e).error())) {
        return new Entry(name, Kind.UNREADABLE, 0, Instant.EPOCH, null);
      }
      throw e;
    }
  }

  static Entry readEntry(Path path, boolean isRoot, boolean includeTags) throws IOException {
    var name = isRoot ? "" : LocalFileNameCodec.fileName(path);
    if (!includeTags) {
      var attributes = Files.readAttributes(path, BasicFileAttributes.class, NOFOLLOW_LINKS);
      var kind = kind(attributes.isRegularFile(), attributes.isDirectory());
      return new Entry(
          name,
          kind,
          kind == Kind.FILE ? attributes.size() : 0,
          attributes.lastModifiedTime().toInstant(),
          null);
    }
    var attributes =
        Files.readAttributes(
            path, "unix:isRegularFile,isDirectory,size,lastModifiedTime,ctime,ino", NOFOLLOW_LINKS);
    var kind = kind(isTrue(attributes, "isRegularFile"), isTrue(attributes, "isDirectory"));
    return new Entry(
        name,
        kind,
        kind == Kind.FILE && attributes.get("size") instanceof Long size ? size : 0,
        time(attributes, "lastModifiedTime").toInstant(),
        kind == Kind.FILE ? tag(attributes) : null);
  }

  private static boolean isTrue(Map<String, Object> attributes, String attribute) {
    return Boolean.TRUE.equals(attributes.get(attribute));
  }

  private static Kind kind(boolean file, boolean directory) {
    return file ? Kind.FILE : directory ? Kind.DIRECTORY : Kind.OTHER;
  }

  /// Uses ctime, which cannot be set by applications and so reflects every write.
  private static String tag(Map<String, Object> attributes) {
    return attributes.get("ino") + "-" + time(attributes, "ctime").to(TimeUnit.NANOSECONDS);
  }

  private static FileTime time(Map<String, Object> attributes, String attribute) {
    return attributes.get(attribute) instanceof FileTime time ? time : FileTime.fromMillis(0);
  }
}
