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

/// What an SSH server tells of its names, by paths that are its own.
final class SftpDirectoryLister {
  private static final Logger LOG = LoggerFactory.getLogger(SftpDirectoryLister.class);

  /// Of a file's mode, what its owner, its group and others may do.
  private static final int RIGHTS = 0777;

  /// Stands in names that are no UTF-8, and that therefore nobody can ask for: they are missed.
  private static final char UNREADABLE = '\uFFFD';

  private SftpDirectoryLister() {}

  /// Null if nothing bears the path.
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

  /// Who may do what with a file holds for the one that takes its place, too. A server that cannot
  /// say so is no reason not to have it.
  static void takeRights(SftpClient client, @Nullable Attributes there, String path) {
    if (there == null || !there.getFlags().contains(Attribute.Perms)) {
      return;
    }
    try {
      client.setStat(path, new Attributes().perms(there.getPermissions() & RIGHTS));
    } catch (IOException e) {
      LOG.debug("a file has other rights than before: {}", e.getMessage());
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

  /// A folder with all that is missing above it.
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
