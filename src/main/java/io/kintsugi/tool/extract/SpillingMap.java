package io.kintsugi.tool.extract;

import static java.util.Objects.requireNonNull;

import io.kintsugi.core.JsonCodec;
import io.kintsugi.tool.extract.ScratchFile.Extent;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// A sorted map from text to records that takes a fixed amount of memory.
///
/// It is a B+ tree whose nodes are loaded on demand. Whenever they exceed the budget, the changed
/// ones are written to a [ScratchFile] and all are dropped, which leaves caching to the operating
/// system. A small map never creates the file. Thread-safe.
final class SpillingMap implements AutoCloseable {
  /// The most that `writeUTF` accepts of any characters.
  private static final int MAX_KEY_CHARS = 21_845;

  /// Leaves room in a page for the node's header and the encryption.
  private static final int SPLIT_BYTES = ScratchFile.PAGE_BYTES - 64;

  private final Path directory;
  private final List<SourceDisk> origins;
  private final long budgetBytes;
  private @Nullable ScratchFile file;
  private Node root = new Node();
  private long loadedBytes;

  /// An entry of a leaf has a value. That of an inner node has a child with no lower key.
  ///
  /// @param decoded the value as it was put, until the node is dropped
  record Entry(String key, @Nullable Object content, @Nullable Record decoded)
      implements Comparable<Entry> {
    Entry(String key, @Nullable Object content) {
      this(key, content, null);
    }

    <T> T value(Class<T> type) {
      return type.isInstance(decoded)
          ? type.cast(requireNonNull(decoded))
          : JsonCodec.decode((byte[]) requireNonNull(content), type);
    }

    private int storedBytes() {
      return key.length() + 6 + (content instanceof byte[] value ? value.length : 16);
    }

    @Override
    public int compareTo(Entry other) {
      return key.compareTo(other.key);
    }
  }

  private static final class Node {
    /// Empty while the node is not loaded.
    final List<Entry> entries = new ArrayList<>();

    Extent extent = Extent.NONE;
    boolean changed = true;

    int storedBytes() {
      int bytes = 0;
      for (var entry : entries) {
        bytes += entry.storedBytes();
      }
      return bytes;
    }

    Entry toEntry() {
      return new Entry(entries.getFirst().key(), this);
    }
  }

  /// Creates an empty map.
  ///
  /// @param directory holds the file, unless it is within one of the origins
  /// @param budgetBytes counts the stored form; the heap takes about four times as much
  SpillingMap(Path directory, List<SourceDisk> origins, long budgetBytes) {
    this.directory = directory;
    this.origins = origins;
    this.budgetBytes = budgetBytes;
    clear();
  }

  synchronized void clear() {
    root = new Node();
    loadedBytes = 0;
    // Keeps the root from becoming empty.
    root.entries.add(new Entry("", new byte[0]));
  }

  <T> @Nullable T get(String key, Class<T> type) {
    var entry = ceiling(key, key);
    return entry != null && entry.key().equals(key) ? entry.value(type) : null;
  }

  boolean containsPrefix(String prefix) {
    return ceiling(prefix, prefix) != null;
  }

  /// Returns the entries whose keys start with `prefix`, in order. The map may change meanwhile.
  Stream<Entry> scan(String prefix) {
    return Stream.iterate(
        ceiling(prefix, prefix), Objects::nonNull, last -> ceiling(last.key() + '\0', prefix));
  }

  /// Adds a key without a value.
  void add(String key) {
    update(new Entry(key, new byte[0]));
  }

  void put(String key, Record value) {
    update(new Entry(key, JsonCodec.encode(value), value));
  }

  void remove(String key) {
    update(new Entry(key, null));
  }

  private synchronized @Nullable Entry ceiling(String from, String prefix) {
    spillIfFull();
    var entry = ceiling(root, new Entry(from, null));
    return entry != null && entry.key().startsWith(prefix) ? entry : null;
  }

  private @Nullable Entry ceiling(Node node, Entry from) {
    for (int i = floorIndex(node, from); i < node.entries.size(); i++) {
      var entry = node.entries.get(i);
      var found = entry.content() instanceof Node child ? ceiling(child, from) : entry;
      if (found != null && found.compareTo(from) >= 0) {
        return found;
      }
    }
    return null;
  }

  private synchronized void update(Entry change) {
    if (change.key().length() > MAX_KEY_CHARS) {
      throw new IllegalArgumentException("The key is too long");
    }
    spillIfFull();
    loadedBytes += change.storedBytes();
    var nodes = update(root, change);
    if (nodes.size() > 1) {
      root = new Node();
      root.entries.addAll(nodes);
    }
  }

  /// Returns what replaces the node in its parent: nothing, the node, or its two halves.
  private List<Entry> update(Node node, Entry change) {
    int i = floorIndex(node, change);
    var entries = node.entries;
    node.changed = true;
    if (entries.get(i).content() instanceof Node child) {
      var children = update(child, change);
      if (children.size() == 1) {
        entries.set(i, children.getFirst());
        return List.of(node.toEntry());
      }
      entries.remove(i);
      entries.addAll(i, children);
    } else {
      int order = change.compareTo(entries.get(i));
      if (order == 0) {
        entries.remove(i);
      }
      if (change.content() != null) {
        entries.add(order > 0 ? i + 1 : i, change);
      }
    }
    if (entries.size() < 4 || node.storedBytes() <= SPLIT_BYTES) {
      return entries.isEmpty() ? List.of() : List.of(node.toEntry());
    }
    var upper = entries.subList(entries.size() / 2, entries.size());
    var sibling = new Node();
    sibling.entries.addAll(upper);
    upper.clear();
    return List.of(node.toEntry(), sibling.toEntry());
  }

  /// Loads the node, and returns the index of the last entry that is not above `wanted`, or 0.
  private int floorIndex(Node node, Entry wanted) {
    if (node.entries.isEmpty()) {
      load(node);
    }
    int found = Collections.binarySearch(node.entries, wanted);
    return found >= 0 ? found : Math.max(0, -found - 2);
  }

  private void load(Node node) {
    try {
      var in = new DataInputStream(new ByteArrayInputStream(file().read(node.extent)));
      while (in.available() > 0) {
        var key = in.readUTF();
        int length = in.readInt();
        if (length < 0) {
          var child = new Node();
          child.extent = new Extent(in.readLong(), in.readInt(), in.readInt());
          child.changed = false;
          node.entries.add(new Entry(key, child));
        } else {
          node.entries.add(new Entry(key, in.readNBytes(length)));
        }
      }
      loadedBytes += node.extent.length();
    } catch (IOException | GeneralSecurityException e) {
      throw failure(e);
    }
  }

  private void spillIfFull() {
    if (loadedBytes > budgetBytes) {
      try {
        store(root);
      } catch (IOException | GeneralSecurityException e) {
        throw failure(e);
      }
      root.entries.clear();
      loadedBytes = 0;
    }
  }

  private void store(Node node) throws IOException, GeneralSecurityException {
    if (!node.changed) {
      return;
    }
    var bytes = new ByteArrayOutputStream(ScratchFile.PAGE_BYTES);
    var out = new DataOutputStream(bytes);
    for (var entry : node.entries) {
      out.writeUTF(entry.key());
      if (entry.content() instanceof Node child) {
        store(child);
        out.writeInt(-1);
        out.writeLong(child.extent.offset());
        out.writeInt(child.extent.length());
        out.writeInt(child.extent.capacity());
      } else if (entry.content() instanceof byte[] value) {
        out.writeInt(value.length);
        out.write(value);
      }
    }
    node.extent = file().write(node.extent, bytes.toByteArray());
    node.changed = false;
  }

  private ScratchFile file() throws IOException, GeneralSecurityException {
    if (file == null) {
      file = new ScratchFile(TargetDirectory.createOutsideOrigins(directory, origins));
    }
    return file;
  }

  private ExtractException failure(Exception cause) {
    return new ExtractException(
        ExtractException.Code.WRITE_FAILED,
        "Cannot keep the index in %s: %s. Set TMPDIR to a directory with room for 2 KB per object."
            .formatted(directory, ExtractException.describe(cause)),
        cause);
  }

  @Override
  public synchronized void close() {
    if (file != null) {
      file.close();
    }
  }
}
