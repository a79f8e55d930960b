package io.kintsugi.storage.driver.watch;

import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import io.kintsugi.common.host.HostEnvironment;
import io.kintsugi.common.key.Utf8Order;
import io.kintsugi.storage.driver.DirectoryWalker;
import io.kintsugi.storage.driver.StorageDriver.Change;
import io.kintsugi.storage.driver.StorageDriver.Kind;
import io.kintsugi.storage.driver.watch.DirectoryWatchers.PollScope;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// The sorted result of one directory walk, stored in an unlinked temporary file.
final class DirectorySnapshot implements AutoCloseable {
  private static final int BUFFER_BYTES = 64 << 10;

  /// A path and the metadata used to detect its modification.
  ///
  /// @param cursor ends in `/` for a directory
  private record Row(String cursor, long sizeBytes, String version) {
    boolean isDirectory() {
      return cursor.endsWith("/");
    }

    String path() {
      return isDirectory() ? cursor.substring(0, cursor.length() - 1) : cursor;
    }
  }

  private final FileChannel channel;
  private final DataOutputStream out;

  private DirectorySnapshot(FileChannel channel) {
    this.channel = channel;
    out =
        new DataOutputStream(
            new BufferedOutputStream(Channels.newOutputStream(channel), BUFFER_BYTES));
  }

  static DirectorySnapshot create() throws IOException {
    var path =
        Files.createTempFile(HostEnvironment.temporaryDirectory(), "kintsugi-watch-", ".seen");
    try {
      return new DirectorySnapshot(FileChannel.open(path, READ, WRITE));
    } finally {
      Files.delete(path);
    }
  }

  void add(DirectoryWalker.WalkEntry visited) throws IOException {
    // The counter stops at 2 GiB. A server can present a tree without end.
    if (out.size() == Integer.MAX_VALUE) {
      throw new IOException("The snapshot is too large");
    }
    var entry = visited.entry();
    boolean directory = entry.kind() == Kind.DIRECTORY;
    out.writeUTF(visited.cursor());
    out.writeLong(entry.sizeBytes());
    // Ignore a directory's time: it changes with its entries, which are reported individually.
    out.writeUTF(directory ? "" : entry.modified() + "#" + entry.tag());
  }

  void finish() throws IOException {
    out.flush();
  }

  @Override
  public void close() throws IOException {
    channel.close();
  }

  /// Merges two snapshots and reports their differences.
  static void diff(
      DirectorySnapshot before, DirectorySnapshot after, PollScope scope, Consumer<Change> listener)
      throws IOException {
    var oldRows = new RowReader(before.channel);
    var newRows = new RowReader(after.channel);
    var oldRow = oldRows.next();
    var newRow = newRows.next();
    while (oldRow != null || newRow != null) {
      int order = compareRows(oldRow, newRow);
      if (order < 0 && oldRow != null) {
        listener.accept(new Change.Deleted(oldRow.path()));
      } else if (newRow != null && (order > 0 ? scope == PollScope.ALL : !newRow.equals(oldRow))) {
        listener.accept(new Change.Updated(newRow.path(), newRow.isDirectory()));
      }
      oldRow = order <= 0 ? oldRows.next() : oldRow;
      newRow = order >= 0 ? newRows.next() : newRow;
    }
  }

  private static int compareRows(@Nullable Row oldRow, @Nullable Row newRow) {
    if (oldRow == null || newRow == null) {
      return oldRow == null ? 1 : -1;
    }
    return Utf8Order.compare(oldRow.cursor(), newRow.cursor());
  }

  private static final class RowReader {
    private final DataInputStream in;

    RowReader(FileChannel channel) throws IOException {
      channel.position(0);
      in =
          new DataInputStream(
              new BufferedInputStream(Channels.newInputStream(channel), BUFFER_BYTES));
    }

    @Nullable Row next() throws IOException {
      String cursor;
      try {
        cursor = in.readUTF();
      } catch (EOFException e) {
        return null;
      }
      return new Row(cursor, in.readLong(), in.readUTF());
    }
  }
}
