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
import org.apache.sshd.sftp.client.SftpClient.Attribute;
import org.apache.sshd.sftp.client.SftpClient.Attributes;
import org.apache.sshd.sftp.client.SftpClient.DirEntry;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// SFTP directory and metadata operations. Paths are server paths, not relative to the origin root.
final class SftpDirectoryLister {
  private static final Logger LOG = LoggerFactory.getLogger(SftpDirectoryLister.class);

  private static final int RIGHTS = 0777;

  /// Marks a name that is not valid UTF-8. Such a file cannot be addressed and is listed as
  /// unreadable.
  private static final char UNREADABLE = '\uFFFD';

  private SftpDirectoryLister() {}

  static @Nullable Attributes lookUp(SftpClient client, String path) throws IOException {
    try {
      return client.lstat(path);
    } catch (IOException e) {
      if (SftpErrorMapper.fault("", e) instanceof DriverError.NotFound) {
        return null;
      }
      throw e;
    }
  }

  /// Copies the mode of a file to its replacement on a best-effort basis.
  static void takeRights(SftpClient client, @Nullable Attributes there, String path) {
    if (there == null || !there.getFlags().contains(Attribute.Perms)) {
      return;
    }
    try {
      client.setStat(path, new Attributes().perms(there.getPermissions() & RIGHTS));
    } catch (IOException e) {
      LOG.debug("Failed to preserve file permissions error={}", e.getMessage());
    }
  }

  static void createDirectory(SftpClient client, String path) throws IOException {
    try {
      client.mkdir(path);
    } catch (IOException e) {
      var there =
          SftpErrorMapper.fault("", e) instanceof DriverError.Io ? lookUp(client, path) : null;
      if (there == null || !there.isDirectory()) {
        throw e;
      }
    }
  }

  static boolean removeDirectory(SftpClient client, String path) throws IOException {
    client.rmdir(path);
    return true;
  }

  /// Creates a directory and its missing ancestors.
  static void createDirectories(SftpClient client, String path) throws IOException {
    var missing = new ArrayList<String>();
    for (var at = path;
        !at.isEmpty() && lookUp(client, at) == null;
        at = PathValidator.directory(at)) {
      missing.add(at);
    }
    for (var directory : missing.reversed()) {
      client.mkdir(directory);
    }
  }

  static void each(SftpClient client, String path, Consumer<DirEntry> taking) throws IOException {
    try (var handle = client.openDir(path)) {
      var entries = client.readDir(handle);
      while (entries != null) {
        for (var entry : entries) {
          if (!entry.getFilename().equals(".") && !entry.getFilename().equals("..")) {
            taking.accept(entry);
          }
        }
        entries = client.readDir(handle);
      }
    }
  }

  static Page page(SftpClient client, String path, String after, int limit)
      throws IOException, DriverException {
    var listing =
        new ListingPageBuilder<DirEntry>(
            after, limit, entry -> entry.getAttributes().isDirectory());
    each(client, path, entry -> listing.add(entry, entry.getFilename()));
    return listing.page(entry -> entry(entry.getFilename(), entry.getAttributes()));
  }

  static Entry entry(String name, Attributes told) {
    var kind = name.indexOf(UNREADABLE) >= 0 ? Kind.UNTOLD : kind(told);
    var time = told.getModifyTime();
    return new Entry(
        name,
        kind,
        kind == Kind.FILE ? told.getSize() : 0,
        time == null ? Instant.EPOCH : time.toInstant(),
        null);
  }

  private static Kind kind(Attributes told) {
    if (told.isDirectory()) {
      return Kind.FOLDER;
    }
    return told.isRegularFile() ? Kind.FILE : Kind.OTHER;
  }
}
