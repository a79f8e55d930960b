package io.kintsugi.driver.watch;

import static java.nio.file.StandardOpenOption.READ;
import static java.nio.file.StandardOpenOption.WRITE;

import io.kintsugi.driver.DirectoryWalker;
import io.kintsugi.driver.StorageDriver.Change;
import io.kintsugi.driver.StorageDriver.Kind;
import io.kintsugi.driver.Utf8NameOrder;
import io.kintsugi.driver.watch.DirectoryWatchers.Told;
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
  private record Seen(String cursor, long sizeBytes, String version) {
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

  static DirectorySnapshot begin() throws IOException {
    var path = Files.createTempFile("kintsugi-watch-", ".seen");
    try {
      return new DirectorySnapshot(FileChannel.open(path, READ, WRITE));
    } finally {
      Files.delete(path);
    }
  }

  void add(DirectoryWalker.Found found) throws IOException {
    var entry = found.entry();
    boolean directory = entry.kind() == Kind.FOLDER;
    out.writeUTF(found.cursor());
    out.writeLong(entry.sizeBytes());
    // Ignore a directory's time: it changes with its entries, which are reported individually.
    out.writeUTF(directory ? "" : entry.modified() + "#" + entry.tag());
  }

  void end() throws IOException {
    out.flush();
  }

  @Override
  public void close() throws IOException {
    channel.close();
  }

  /// Merges two snapshots and reports their differences.
  static void compare(
      DirectorySnapshot before, DirectorySnapshot now, Told what, Consumer<Change> listener)
      throws IOException {
    var olds = new Rows(before.channel);
    var news = new Rows(now.channel);
    var old = olds.next();
    var found = news.next();
    while (old != null || found != null) {
      int order = order(old, found);
      if (order < 0 && old != null) {
        listener.accept(new Change.Vanished(old.path()));
      } else if (found != null && (order > 0 ? what == Told.ALL : !found.equals(old))) {
        listener.accept(new Change.Appeared(found.path(), found.isDirectory()));
      }
      old = order <= 0 ? olds.next() : old;
      found = order >= 0 ? news.next() : found;
    }
  }

  private static int order(@Nullable Seen old, @Nullable Seen found) {
    if (old == null || found == null) {
      return old == null ? 1 : -1;
    }
    return Utf8NameOrder.INSTANCE.compare(old.cursor(), found.cursor());
  }

  private static final class Rows {
    private final DataInputStream in;

    Rows(FileChannel channel) throws IOException {
      channel.position(0);
      in =
          new DataInputStream(
              new BufferedInputStream(Channels.newInputStream(channel), BUFFER_BYTES));
    }

    @Nullable Seen next() throws IOException {
      String cursor;
      try {
        cursor = in.readUTF();
      } catch (EOFException e) {
        return null;
      }
      return new Seen(cursor, in.readLong(), in.readUTF());
    }
  }
}
