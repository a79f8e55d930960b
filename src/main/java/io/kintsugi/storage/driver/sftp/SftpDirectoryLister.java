package io.kintsugi.storage.driver.sftp;

import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.ListingPageBuilder;
import io.kintsugi.storage.driver.StorageDriver.Entry;
import io.kintsugi.storage.driver.StorageDriver.Kind;
import io.kintsugi.storage.driver.StorageDriver.Page;
import io.kintsugi.storage.driver.support.OperationBudget;
import io.kintsugi.storage.driver.support.PathValidator;
import io.kintsugi.storage.driver.support.RemoteValues;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.regex.Pattern;
import org.apache.sshd.sftp.client.SftpClient;
import org.apache.sshd.sftp.client.SftpClient.Attributes;
import org.jspecify.annotations.Nullable;

/// SFTP directory and metadata operations. Paths are server paths, not relative to the origin root.
final class SftpDirectoryLister {

  /// U+FFFD marks a name that is invalid or not UTF-8, as do the escapes of local disks. Such a
  /// file cannot be addressed and is listed as unreadable.
  static final Pattern UNDECODABLE = Pattern.compile("[\\uFFFD\\uEF80-\\uEFFF]+");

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

  interface EntryConsumer {
    void accept(Entry entry) throws DriverException;
  }

  /// Passes on only what an [Entry] holds, since the server can attach much more to a name.
  static void forEachEntry(
      SftpClient client, String path, OperationBudget budget, EntryConsumer consumer)
      throws IOException, DriverException {
    try (var handle = client.openDir(path)) {
      var entries = client.readDir(handle);
      if (entries == null) {
        // OpenSSH omits what it cannot examine, even `.`, so a directory that may be read but not
        // searched would look empty. This lookup fails then.
        statOrNull(client, path + "/.");
      }
      for (; entries != null; entries = client.readDir(handle)) {
        boolean progress = false;
        for (var entry : entries) {
          if (!entry.getFilename().equals(".") && !entry.getFilename().equals("..")) {
            consumer.accept(
                toEntry(RemoteValues.fileName(entry.getFilename()), entry.getAttributes()));
            progress = true;
          }
        }
        budget.recordResponse(progress);
      }
    }
  }

  static Page listPage(
      SftpClient client, String path, OperationBudget budget, String after, int limit)
      throws IOException, DriverException {
    var listing =
        new ListingPageBuilder<Entry>(after, limit, entry -> entry.kind() == Kind.DIRECTORY);
    forEachEntry(client, path, budget, entry -> listing.add(entry, entry.name()));
    return listing.build(entry -> entry);
  }

  /// Returns the result of a lookup, for which an impossible size is an error.
  static Entry toStatEntry(String name, Attributes attributes) throws DriverException {
    if (attributes.isRegularFile()) {
      RemoteValues.requireSize(name, attributes.getSize());
    }
    return toEntry(PathValidator.fileName(name), attributes);
  }

  private static Entry toEntry(String name, Attributes attributes) {
    var kind = UNDECODABLE.matcher(name).find() ? Kind.UNREADABLE : kind(attributes);
    var time = attributes.getModifyTime();
    return RemoteValues.entry(
        name, kind, attributes.getSize(), time == null ? Instant.EPOCH : time.toInstant(), null);
  }

  private static Kind kind(Attributes attributes) {
    if (attributes.isDirectory()) {
      return Kind.DIRECTORY;
    }
    return attributes.isRegularFile() ? Kind.FILE : Kind.OTHER;
  }
}
