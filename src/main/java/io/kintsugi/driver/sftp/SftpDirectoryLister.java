package io.kintsugi.driver.sftp;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver.Entry;
import io.kintsugi.driver.StorageDriver.Kind;
import io.kintsugi.driver.StorageDriver.Page;
import io.kintsugi.driver.support.ListingPageBuilder;
import io.kintsugi.driver.support.PathValidator;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.function.Consumer;
import org.apache.sshd.sftp.client.SftpClient;
import org.apache.sshd.sftp.client.SftpClient.Attributes;
import org.apache.sshd.sftp.client.SftpClient.DirEntry;
import org.jspecify.annotations.Nullable;

/// SFTP directory and metadata operations. Paths are server paths, not relative to the origin root.
final class SftpDirectoryLister {

  /// Marks a name that is not valid UTF-8. Such a file cannot be addressed and is listed as
  /// unreadable.
  private static final char REPLACEMENT_CHAR = '\uFFFD';

  private SftpDirectoryLister() {}

  static @Nullable Attributes statOrNull(SftpClient client, String path) throws IOException {
    try {
      return client.lstat(path);
    } catch (IOException e) {
      if (SftpErrorMapper.classify("", e) instanceof DriverError.NotFound) {
        return null;
      }
      throw e;
    }
  }

  static void createDirectory(SftpClient client, String path) throws IOException {
    try {
      client.mkdir(path);
    } catch (IOException e) {
      rethrowUnlessDirectoryExists(client, path, e);
    }
  }

  static void createPrivateDirectory(SftpConnection connection, String path) throws IOException {
    try {
      connection.raw().createPrivateDirectory(path);
    } catch (IOException e) {
      rethrowUnlessDirectoryExists(connection.sftp(), path, e);
    }
  }

  private static void rethrowUnlessDirectoryExists(
      SftpClient client, String path, IOException failure) throws IOException {
    var existing =
        SftpErrorMapper.classify("", failure) instanceof DriverError.Io
            ? statOrNull(client, path)
            : null;
    if (existing == null || !existing.isDirectory()) {
      throw failure;
    }
  }

  static boolean removeDirectory(SftpClient client, String path) throws IOException {
    client.rmdir(path);
    return true;
  }

  /// Creates a directory and its missing ancestors.
  static void createDirectories(SftpClient client, String path) throws IOException {
    var missing = new ArrayList<String>();
    for (var ancestor = path;
        !ancestor.isEmpty() && statOrNull(client, ancestor) == null;
        ancestor = PathValidator.parent(ancestor)) {
      missing.add(ancestor);
    }
    for (var directory : missing.reversed()) {
      client.mkdir(directory);
    }
  }

  static void forEachEntry(SftpClient client, String path, Consumer<DirEntry> consumer)
      throws IOException {
    try (var handle = client.openDir(path)) {
      var entries = client.readDir(handle);
      while (entries != null) {
        for (var entry : entries) {
          if (!entry.getFilename().equals(".") && !entry.getFilename().equals("..")) {
            consumer.accept(entry);
          }
        }
        entries = client.readDir(handle);
      }
    }
  }

  static Page listPage(SftpClient client, String path, String after, int limit)
      throws IOException, DriverException {
    var listing =
        new ListingPageBuilder<DirEntry>(
            after, limit, entry -> entry.getAttributes().isDirectory());
    forEachEntry(client, path, entry -> listing.add(entry, entry.getFilename()));
    return listing.build(entry -> toEntry(entry.getFilename(), entry.getAttributes()));
  }

  static Entry toEntry(String name, Attributes attributes) {
    var kind = name.indexOf(REPLACEMENT_CHAR) >= 0 ? Kind.UNREADABLE : kind(attributes);
    var time = attributes.getModifyTime();
    return new Entry(
        name,
        kind,
        kind == Kind.FILE ? attributes.getSize() : 0,
        time == null ? Instant.EPOCH : time.toInstant(),
        null);
  }

  private static Kind kind(Attributes attributes) {
    if (attributes.isDirectory()) {
      return Kind.DIRECTORY;
    }
    return attributes.isRegularFile() ? Kind.FILE : Kind.OTHER;
  }
}
