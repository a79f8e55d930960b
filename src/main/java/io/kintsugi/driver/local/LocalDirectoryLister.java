package io.kintsugi.driver.local;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;

import io.kintsugi.driver.DirectoryWalker;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver.Entry;
import io.kintsugi.driver.StorageDriver.Kind;
import io.kintsugi.driver.StorageDriver.Page;
import io.kintsugi.driver.support.ErrnoMapper;
import io.kintsugi.driver.support.ListingPageBuilder;
import java.io.IOException;
import java.nio.file.DirectoryIteratorException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.FileTime;
import java.time.Instant;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/// Reads directory pages and file metadata from a local file system.
final class LocalDirectoryLister {
  private LocalDirectoryLister() {}

  static Page page(String directory, Path path, String after, int limit, boolean tags)
      throws IOException, DriverException {
    var listing = new ListingPageBuilder<Path>(after, limit, LocalDirectoryLister::isDirectory);
    try (var names = Files.newDirectoryStream(path)) {
      for (var name : names) {
        listing.add(name, LocalFileNameCodec.of(name));
      }
    } catch (DirectoryIteratorException e) {
      throw e.getCause();
    }
    return listing.page(name ->
        ErrnoMapper.<@Nullable Entry>attempt(
            directory, () -> present(name, () -> entry(name, false, tags))));
  }

  private static boolean isDirectory(Path path) {
    return Files.isDirectory(path, NOFOLLOW_LINKS);
  }

  interface Look {
    Entry take() throws IOException;
  }

  /// Returns null if the entry was concurrently deleted. An unreadable entry is marked as such, so
  /// it does not fail the listing.
  static @Nullable Entry present(Path path, Look look) throws IOException {
    var name = LocalFileNameCodec.of(path);
    try {
      return look.take();
    } catch (NoSuchFileException e) {
      return null;
    } catch (IOException e) {
      if (DirectoryWalker.isOfOne(ErrnoMapper.exception(name, e).fault())) {
        return new Entry(name, Kind.UNTOLD, 0, Instant.EPOCH, null);
      }
      throw e;
    }
  }

  static Entry entry(Path path, boolean root, boolean tags) throws IOException {
    var name = root ? "" : LocalFileNameCodec.of(path);
    if (!tags) {
      var told = Files.readAttributes(path, BasicFileAttributes.class, NOFOLLOW_LINKS);
      var kind = kind(told.isRegularFile(), told.isDirectory());
      return new Entry(
          name,
          kind,
          kind == Kind.FILE ? told.size() : 0,
          told.lastModifiedTime().toInstant(),
          null);
    }
    var told =
        Files.readAttributes(
            path, "unix:isRegularFile,isDirectory,size,lastModifiedTime,ctime,ino", NOFOLLOW_LINKS);
    var kind = kind(is(told, "isRegularFile"), is(told, "isDirectory"));
    return new Entry(
        name,
        kind,
        kind == Kind.FILE && told.get("size") instanceof Long size ? size : 0,
        time(told, "lastModifiedTime").toInstant(),
        kind == Kind.FILE ? tag(told) : null);
  }

  private static boolean is(Map<String, Object> told, String what) {
    return Boolean.TRUE.equals(told.get(what));
  }

  private static Kind kind(boolean file, boolean directory) {
    return file ? Kind.FILE : directory ? Kind.FOLDER : Kind.OTHER;
  }

  /// Uses ctime, which cannot be set by applications and so reflects every write.
  private static String tag(Map<String, Object> told) {
    return told.get("ino") + "-" + time(told, "ctime").to(TimeUnit.NANOSECONDS);
  }

  private static FileTime time(Map<String, Object> told, String what) {
    return told.get(what) instanceof FileTime time ? time : FileTime.fromMillis(0);
  }
}
