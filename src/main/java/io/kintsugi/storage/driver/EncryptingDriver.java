package io.kintsugi.storage.driver;

import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.tree.TreeContract.Entry;
import io.kintsugi.core.format.FileCipher;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.stream.BlockBufferPool;
import io.kintsugi.storage.driver.StorageDriver.Identity;
import io.kintsugi.storage.driver.StorageDriver.Listing;
import io.kintsugi.storage.driver.StorageDriver.Page;
import io.kintsugi.storage.driver.StorageDriver.Space;
import io.kintsugi.storage.driver.StorageDriver.WatchHandle;
import java.nio.ByteBuffer;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Encrypts what a shard origin stores, with a [FileCipher] per file. Names, sizes and the number
/// of requests are those of an unencrypted origin, so no caller can tell the difference.
///
/// A file that it does not know how to protect cannot be created or opened.
public final class EncryptingDriver implements StorageDriver {
  /// These hold nothing secret.
  private static final Set<String> PLAIN_FILES =
      Set.of(OriginMarker.FILE_NAME, JournalFileName.BALLAST_PATH);

  private final StorageDriver backend;
  private final KeyRing keys;

  public EncryptingDriver(StorageDriver backend, KeyRing keys) {
    this.backend = backend;
    this.keys = keys;
  }

  private FileCipher cipherFor(String name, boolean writing) throws DriverException {
    var cipher = FileCipher.isAvailable() ? FileCipher.forFile(keys, name) : null;
    if (cipher == null || (writing && !cipher.hasKey())) {
      throw cannotEncrypt(name);
    }
    return cipher;
  }

  private static DriverException cannotEncrypt(String name) {
    return DriverException.io(name, "this node has no key for the file");
  }

  private static boolean isMembership(String name) {
    return name.startsWith(JournalFileName.MEMBERSHIP_PATH);
  }

  @Override
  public WriteHandle createNew(String name, long sizeBytes) throws DriverException {
    var cipher = cipherFor(name, true);
    return new SequentialWriter(backend.createNew(name, sizeBytes), cipher, name, sizeBytes);
  }

  @Override
  public AppendHandle createAppending(String name) throws DriverException {
    if (PLAIN_FILES.contains(name)) {
      return backend.createAppending(name);
    }
    var cipher = cipherFor(name, true);
    return new Appender(backend.createAppending(name), cipher, name);
  }

  @Override
  public ReadHandle openRead(String name) throws DriverException {
    var cipher = PLAIN_FILES.contains(name) ? null : cipherFor(name, false);
    return cipher == null ? backend.openRead(name) : new Reader(backend.openRead(name), cipher);
  }

  @Override
  public ReadHandle openUncached(String name) throws DriverException {
    var cipher = PLAIN_FILES.contains(name) ? null : cipherFor(name, false);
    var file = backend.openUncached(name);
    return cipher == null ? file : new Reader(file, cipher);
  }

  @Override
  public byte[] readSmall(String name, int maxBytes) throws DriverException {
    if (isMembership(name)) {
      return FileCipher.decryptMembership(keys, backend.readSmall(name, maxBytes));
    }
    return PLAIN_FILES.contains(name)
        ? backend.readSmall(name, maxBytes)
        : StorageDriver.super.readSmall(name, maxBytes);
  }

  @Override
  public void createSmall(String name, byte[] content) throws DriverException {
    if (!isMembership(name)) {
      throw cannotEncrypt(name);
    }
    backend.createSmall(name, FileCipher.encryptMembership(keys, content));
  }

  @Override
  public void rewriteSmall(String name, byte[] content) throws DriverException {
    throw cannotEncrypt(name);
  }

  @Override
  public ReplaceHandle createReplacing(String name, long sizeBytes) throws DriverException {
    throw cannotEncrypt(name);
  }

  @Override
  public boolean canAppend() {
    return backend.canAppend();
  }

  @Override
  public @Nullable FlatListing flatListing() {
    return backend.flatListing();
  }

  @Override
  public Identity identity() throws DriverException {
    return backend.identity();
  }

  @Override
  public void createRoot() throws DriverException {
    backend.createRoot();
  }

  @Override
  public List<String> list(String directory) throws DriverException {
    return backend.list(directory);
  }

  @Override
  public List<String> list(String directory, Predicate<String> filter) throws DriverException {
    return backend.list(directory, filter);
  }

  @Override
  public Page list(String directory, String after, int limit) throws DriverException {
    return backend.list(directory, after, limit);
  }

  @Override
  public Listing readListing(String directory, String after, int limit) throws DriverException {
    return backend.readListing(directory, after, limit);
  }

  @Override
  public Entry stat(String name) throws DriverException {
    return backend.stat(name);
  }

  @Override
  public boolean canLocate() {
    return backend.canLocate();
  }

  @Override
  public Map<String, FilePosition> locate(String directory, List<String> fileNames)
      throws DriverException {
    return backend.locate(directory, fileNames);
  }

  @Override
  public long sizeOf(String name) throws DriverException {
    return backend.sizeOf(name);
  }

  @Override
  public boolean hasDirectory(String directory) throws DriverException {
    return backend.hasDirectory(directory);
  }

  @Override
  public void createDirectory(String directory) throws DriverException {
    backend.createDirectory(directory);
  }

  @Override
  public void removeDirectory(String directory) throws DriverException {
    backend.removeDirectory(directory);
  }

  @Override
  public void flushFile(String name) throws DriverException {
    backend.flushFile(name);
  }

  @Override
  public void flushDirectory(String directory) throws DriverException {
    backend.flushDirectory(directory);
  }

  @Override
  public void remove(String name) throws DriverException {
    backend.remove(name);
  }

  @Override
  public void move(String from, String to) throws DriverException {
    backend.move(from, to);
  }

  @Override
  public Space space() throws DriverException {
    return backend.space();
  }

  @Override
  public boolean isWritable(String directory) throws DriverException {
    return backend.isWritable(directory);
  }

  @Override
  public @Nullable WatchHandle watch(String directory, Consumer<Change> listener)
      throws DriverException {
    return backend.watch(directory, listener);
  }

  @Override
  public int abortStaleUploads(Instant before, Predicate<String> isOwned) throws DriverException {
    return backend.abortStaleUploads(before, isOwned);
  }

  @Override
  public void close() {
    backend.close();
  }

  private static DriverException unaligned(String name) {
    return DriverException.io(name, "cannot encrypt a part of a block");
  }

  private static final class SequentialWriter implements WriteHandle {
    private final WriteHandle file;
    private final FileCipher cipher;
    private final String name;
    private final long sizeBytes;

    /// The start of a block whose rest has not arrived.
    private final ByteBuffer carried = ByteBuffer.allocate(FileCipher.BLOCK_BYTES);

    private long position;

    SequentialWriter(WriteHandle file, FileCipher cipher, String name, long sizeBytes) {
      this.file = file;
      this.cipher = cipher;
      this.name = name;
      this.sizeBytes = sizeBytes;
    }

    @Override
    public void write(ByteBuffer bytes) throws DriverException {
      var array = BlockBufferPool.acquire(BlockBufferPool.BLOCK_BYTES);
      while (bytes.hasRemaining()) {
        int taken = Math.min(bytes.remaining(), array.length - carried.position());
        var stored = encrypt(bytes.slice(bytes.position(), taken), array);
        bytes.position(bytes.position() + taken);
        position += stored.remaining();
        file.write(stored);
      }
      BlockBufferPool.release(array);
    }

    /// Returns the part of `array` that can be written now.
    private ByteBuffer encrypt(ByteBuffer plain, byte[] array) {
      int length = carried.position() + plain.remaining();
      var stored = ByteBuffer.wrap(array, 0, length);
      if (carried.position() == 0 && FileCipher.isAligned(length)) {
        cipher.encrypt(plain, stored, position);
        return stored;
      }
      stored.put(carried.flip()).put(plain).flip();
      cipher.encrypt(stored, stored, position);
      boolean endsShard = position + length == sizeBytes && StoragePaths.parse(name).isPresent();
      int ready = endsShard ? length : (int) FileCipher.alignDown(length);
      carried.clear().put(array, ready, length - ready);
      return stored.limit(ready);
    }

    @Override
    public void flushAhead() throws DriverException {
      file.flushAhead();
    }

    @Override
    public void writeOut(boolean wait) throws DriverException {
      file.writeOut(wait);
    }

    @Override
    public void flush() throws DriverException {
      if (carried.position() > 0) {
        throw unaligned(name);
      }
      file.flush();
    }

    @Override
    public void close() throws DriverException {
      file.close();
    }
  }

  private record Appender(AppendHandle file, FileCipher cipher, String name)
      implements AppendHandle {
    @Override
    public void write(ByteBuffer bytes, long position) throws DriverException {
      if (!FileCipher.isAligned(position | bytes.remaining())) {
        throw unaligned(name);
      }
      var stored = ByteBuffer.allocate(bytes.remaining());
      cipher.encrypt(bytes, stored, position);
      bytes.position(bytes.limit());
      file.write(stored, position);
    }

    @Override
    public void flush() throws DriverException {
      file.flush();
    }

    @Override
    public void close() throws DriverException {
      file.close();
    }
  }

  private record Reader(ReadHandle file, FileCipher cipher) implements ReadHandle {
    @Override
    public int read(ByteBuffer target, long position) throws DriverException {
      FileCipher.Source<DriverException> source = file::read;
      return cipher.read(source, target, position);
    }

    @Override
    public long read(List<ByteBuffer> targets, long position) throws DriverException {
      if (!FileCipher.isAligned(position)
          || !targets.stream().allMatch(target -> FileCipher.isAligned(target.remaining()))) {
        var whole = ByteBuffer.allocate(targets.stream().mapToInt(ByteBuffer::remaining).sum());
        int read = read(whole, position);
        for (int i = 0, copied = 0; copied < read; i++) {
          int length = Math.min(targets.get(i).remaining(), read - copied);
          targets.get(i).put(whole.array(), copied, length);
          copied += length;
        }
        return read;
      }
      var ranges = targets.stream().map(ByteBuffer::slice).toList();
      long read = file.read(targets, position);
      long done = 0;
      for (var range : ranges) {
        cipher.decrypt(range.limit((int) Math.min(range.limit(), read - done)), position + done);
        done += range.limit();
      }
      return read;
    }

    @Override
    public long sizeBytes() throws DriverException {
      return file.sizeBytes();
    }

    @Override
    public boolean prefersLargeReads() {
      return file.prefersLargeReads();
    }

    @Override
    public void adviseSequentialRead(long from, long to) {
      file.adviseSequentialRead(FileCipher.alignDown(from), Math.max(to, FileCipher.alignUp(to)));
    }

    @Override
    public void close() throws DriverException {
      file.close();
    }
  }
}
