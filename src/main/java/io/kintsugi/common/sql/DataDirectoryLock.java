package io.kintsugi.common.sql;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import io.kintsugi.common.host.HostEnvironment;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;

/// Exclusive lock on a data directory, held on `node.lock` until it is closed or the process exits.
/// Unlike PostgreSQL's `postmaster.pid` check, it also works across containers.
public final class DataDirectoryLock implements AutoCloseable {
  private static final String LOCK_FILE = "node.lock";
  private static final int MAX_HOLDER_LENGTH = 200;
  private static final Pattern DISK_FULL = Pattern.compile("No space left|quota exceeded");

  /// Files locked by this JVM. Closing any channel on a file releases the process's POSIX lock, so
  /// a locked file must never be opened a second time.
  private static final Set<Path> LOCKED_FILES = ConcurrentHashMap.newKeySet();

  private final Path file;
  private final FileChannel channel;

  private DataDirectoryLock(Path file, FileChannel channel) {
    this.file = file;
    this.channel = channel;
  }

  /// Returns whether a node has ever been started on the directory.
  public static boolean hasBeenUsed(Path dataDir) {
    return Files.exists(dataDir.resolve(LOCK_FILE));
  }

  /// Refuses to let root work in another user's data directory. It would leave files there and on
  /// the disks that the user's node cannot read. A directory that root has used before is its own.
  ///
  /// @throws DatabaseSetupException with FILE_ERROR
  public static void requireOwnerIfRoot(Path dataDir, String user) {
    if (!user.equals("root") || !Files.exists(dataDir)) {
      return;
    }
    String owner;
    try {
      owner = Files.getOwner(hasBeenUsed(dataDir) ? dataDir.resolve(LOCK_FILE) : dataDir).getName();
    } catch (IOException failure) {
      throw cannotLock(dataDir, failure);
    }
    if (!owner.equals(user)) {
      throw new DatabaseSetupException(
          DatabaseSetupException.Code.FILE_ERROR,
          "Data directory " + dataDir + " belongs to user " + owner + ", not to root",
          "Run this command as that user: sudo -u " + owner + " kintsugi ...");
    }
  }

  /// Acquires the lock, creating and stamping the directory if needed. Fails immediately with
  /// DATA_IN_USE if the lock is held, and before any write if the directory has another format.
  public static DataDirectoryLock acquire(Path dataDir) {
    FormatStamp.requireCurrent(dataDir);
    try {
      OwnerOnlyFiles.createDirectory(dataDir);
      FormatStamp.write(dataDir);
      var file = dataDir.toRealPath().resolve(LOCK_FILE);
      if (!LOCKED_FILES.add(file)) {
        throw inUse(dataDir, "this process");
      }
      try {
        return lockFile(dataDir, file);
      } catch (IOException | RuntimeException failure) {
        LOCKED_FILES.remove(file);
        throw failure;
      }
    } catch (IOException failure) {
      throw cannotLock(dataDir, failure);
    }
  }

  private static DatabaseSetupException cannotLock(Path dataDir, IOException failure) {
    var message = "Cannot lock data directory " + dataDir + ": " + failure.getMessage();
    var hint = "Check that it is writable and that its file system supports file locks.";
    if (DISK_FULL.matcher(String.valueOf(failure.getMessage())).find()) {
      message = "The disk of data directory " + dataDir + " is full";
      hint = "Free some space and start again. Do not delete anything in postgres/data.";
    } else if (failure instanceof AccessDeniedException) {
      message += ": permission denied";
      hint =
          "The directory, the disks and their contents must belong to user "
              + HostEnvironment.user()
              + ". Use chown -R.";
    }
    return new DatabaseSetupException(
        DatabaseSetupException.Code.FILE_ERROR, message, hint, failure);
  }

  @Override
  public void close() {
    try {
      channel.close();
    } catch (IOException failure) {
      throw new DatabaseSetupException(
          DatabaseSetupException.Code.FILE_ERROR, "Cannot release lock " + file, "", failure);
    } finally {
      LOCKED_FILES.remove(file);
    }
  }

  private static DataDirectoryLock lockFile(Path dataDir, Path file) throws IOException {
    var channel = OwnerOnlyFiles.openOrCreate(file);
    try {
      if (channel.tryLock() == null) {
        throw inUse(dataDir, readHolder(file));
      }
      var text =
          ByteBuffer.wrap(("process " + ProcessHandle.current().pid() + "\n").getBytes(UTF_8));
      channel.truncate(0);
      channel.write(text, 0);
      return new DataDirectoryLock(file, channel);
    } catch (IOException | RuntimeException failure) {
      channel.close();
      throw failure;
    }
  }

  private static String readHolder(Path file) throws IOException {
    var holder = Files.readString(file).strip();
    return holder.isEmpty() || holder.length() > MAX_HOLDER_LENGTH ? "another process" : holder;
  }

  private static DatabaseSetupException inUse(Path dataDir, String holder) {
    return new DatabaseSetupException(
        DatabaseSetupException.Code.DATA_IN_USE,
        "Data directory " + dataDir + " is in use by " + holder,
        "Stop the other node or choose another directory with --data.");
  }
}
