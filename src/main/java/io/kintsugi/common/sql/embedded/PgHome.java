package io.kintsugi.common.sql.embedded;

import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import io.kintsugi.common.sql.DatabaseSetupException;
import io.kintsugi.common.sql.DatabaseSetupException.Code;
import io.kintsugi.common.sql.FormatStamp;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.Base64;

/// Layout of `<data>/postgres`, which holds the database, its password and port files, and the
/// server log.
///
/// @param root an absolute path without symbolic links
record PgHome(Path root) {
  static final String TEMP_PREFIX = "initializing-";

  private static final int PASSWORD_BYTES = 32;
  static final int MAX_LOG_BYTES = 8 * 1024 * 1024;
  private static final int MAX_TAIL_BYTES = 4 * 1024;

  /// PostgreSQL truncates paths at 1,024 bytes, including the names of its own files.
  private static final int MAX_PATH_BYTES = 900;

  private static final int GROUP_AND_OTHERS_READ_WRITE = 0066;

  static PgHome open(Path dataDir) throws IOException {
    var data = dataDir.toRealPath();
    // The path is one line of postmaster.pid. DuckDB cannot handle a backslash.
    if (data.toString().matches("(?s).*[\\\\\\n\\r].*")
        || data.toString().getBytes(StandardCharsets.UTF_8).length > MAX_PATH_BYTES) {
      throw new DatabaseSetupException(
          Code.FILE_ERROR,
          "The embedded PostgreSQL does not support the path " + data,
          "Choose a data directory whose path has no backslashes or line breaks, and at most "
              + MAX_PATH_BYTES
              + " bytes.");
    }
    var root = data.resolve("postgres");
    OwnerOnlyFiles.createDirectory(root);
    FormatStamp.write(root);
    OwnerOnlyFiles.deleteByPrefix(root, "command-");
    return new PgHome(root.toRealPath());
  }

  /// Closes the directories to other users again, without which PostgreSQL refuses to start.
  /// Kubernetes' `fsGroup` and the tools of a NAS open them.
  void restorePermissions(PgOsAccount account) {
    OwnerOnlyFiles.tryRevoke(databaseDir(), OwnerOnlyFiles.GROUP_AND_OTHERS);
    OwnerOnlyFiles.tryRevoke(logFile(), OwnerOnlyFiles.GROUP_AND_OTHERS);
    boolean needsTraversal =
        account instanceof PgOsAccount.OtherUser other && other.capability() == null;
    OwnerOnlyFiles.tryRevoke(
        root, needsTraversal ? GROUP_AND_OTHERS_READ_WRITE : OwnerOnlyFiles.GROUP_AND_OTHERS);
  }

  Path databaseDir() {
    return root.resolve("data");
  }

  Path logFile() {
    return root.resolve("server.log");
  }

  boolean hasDatabase() {
    return Files.exists(databaseDir().resolve("PG_VERSION"));
  }

  /// Returns whether a server was ever started here.
  boolean wasUsed() {
    return Files.exists(root.resolve("port"));
  }

  /// Returns true also if the directory is missing.
  boolean isDatabaseDirEmpty() throws IOException {
    if (Files.notExists(databaseDir())) {
      return true;
    }
    try (var entries = Files.list(databaseDir())) {
      return entries.findAny().isEmpty();
    }
  }

  /// Returns the database password, after replacing one that is missing or unreadable. A new
  /// password is persisted before the database is given it.
  String loadOrCreatePassword() throws IOException {
    var file = root.resolve("password");
    var stored =
        Files.notExists(file) ? "" : Files.readString(file, StandardCharsets.ISO_8859_1).strip();
    if (stored.matches("[\\w-]{32,}")) {
      return stored;
    }
    var bytes = new byte[PASSWORD_BYTES];
    new SecureRandom().nextBytes(bytes);
    var password = Base64.getUrlEncoder().withoutPadding().encodeToString(bytes);
    OwnerOnlyFiles.write(file, password + "\n");
    return password;
  }

  /// Returns the previous port if it is free, otherwise any free port.
  int choosePort() throws IOException {
    var file = root.resolve("port");
    if (Files.exists(file)) {
      try {
        var savedPort =
            Integer.parseInt(Files.readString(file, StandardCharsets.ISO_8859_1).strip());
        if (isFree(savedPort)) {
          return savedPort;
        }
      } catch (NumberFormatException _) {
        return findFreePort();
      }
    }
    return findFreePort();
  }

  int findFreePort() throws IOException {
    try (var socket = new ServerSocket(0, 1, loopback())) {
      return socket.getLocalPort();
    }
  }

  void savePort(int port) throws IOException {
    OwnerOnlyFiles.write(root.resolve("port"), port + "\n");
  }

  /// Rotates the log if needed, makes it writable by `account` and returns its current size.
  long prepareLog(PgOsAccount account) throws IOException {
    if (Files.exists(logFile()) && Files.size(logFile()) > MAX_LOG_BYTES) {
      OwnerOnlyFiles.renameDurably(logFile(), root.resolve("server.log.1"));
    }
    OwnerOnlyFiles.openOrCreate(logFile()).close();
    if (account instanceof PgOsAccount.OtherUser(var uid, _)) {
      OwnerOnlyFiles.chown(uid, logFile());
    }
    return Files.size(logFile());
  }

  /// Returns the last few lines logged after byte offset `position`.
  String readLogTail(long position) throws IOException {
    try (var file = new RandomAccessFile(logFile().toFile(), "r")) {
      var from = Math.max(Math.min(position, file.length()), file.length() - MAX_TAIL_BYTES);
      var bytes = new byte[(int) (file.length() - from)];
      file.seek(from);
      file.readFully(bytes);
      return new String(bytes, StandardCharsets.UTF_8).strip();
    }
  }

  private static boolean isFree(int port) throws IOException {
    try (var socket = new ServerSocket()) {
      // Like PostgreSQL, ignore connections in TIME_WAIT.
      socket.setReuseAddress(true);
      socket.bind(new InetSocketAddress(loopback(), port), 1);
      return true;
    } catch (java.net.BindException | IllegalArgumentException _) {
      return false;
    }
  }

  private static InetAddress loopback() throws IOException {
    return InetAddress.getByAddress(new byte[] {127, 0, 0, 1});
  }
}
