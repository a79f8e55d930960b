package io.kintsugi.storage.driver.local;

import io.kintsugi.storage.driver.StorageDriver.Entry;
import io.kintsugi.storage.driver.StorageDriver.Kind;
import io.kintsugi.storage.driver.StorageDriver.PlainFile;
import io.kintsugi.storage.driver.support.FoldedNames;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import org.jspecify.annotations.Nullable;

/// Looks a file up with one descent from the root, and reads it if it is small.
///
/// It gives up at a link, and at a name that also exists in another spelling, because only a scan
/// of the directory tells which of them is stored.
record PlainFileFinder(boolean includeTags, int maxContentBytes) {

  /// @param path relative to the directory
  @Nullable PlainFile find(PathHandle directory, String path) throws IOException {
    int slash = path.indexOf('/');
    var name = slash < 0 ? path : path.substring(0, slash);
    for (var spelling : FoldedNames.otherSpellings(name)) {
      if (directory.exists(spelling)) {
        return null;
      }
    }
    if (slash >= 0) {
      try (var child = directory.openDirectory(name)) {
        return find(child, path.substring(slash + 1));
      }
    }
    var entry = stat(directory, name);
    if (entry.kind() != Kind.FILE && entry.kind() != Kind.DIRECTORY) {
      return null;
    }
    boolean wanted = entry.sizeBytes() > 0 && entry.sizeBytes() <= maxContentBytes;
    return new PlainFile(entry, wanted ? readIfUnchanged(directory, name, entry) : null);
  }

  private Entry stat(PathHandle directory, String name) throws IOException {
    return LocalDirectoryLister.readEntry(directory, directory.entry(name), false, includeTags);
  }

  /// A failure does not concern the lookup. The ordinary read that follows will report it.
  private @Nullable ByteBuffer readIfUnchanged(PathHandle directory, String name, Entry entry) {
    var content = ByteBuffer.allocate((int) entry.sizeBytes());
    try (var file = directory.open(name);
        var channel = FileChannel.open(file.path())) {
      boolean complete = channel.read(content) == content.capacity();
      return complete && stat(directory, name).equals(entry) ? content.flip() : null;
    } catch (IOException _) {
      return null;
    }
  }
}
