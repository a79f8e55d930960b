package io.kintsugi.core.format;

import static java.nio.charset.StandardCharsets.US_ASCII;

import java.lang.foreign.MemorySegment;
import java.nio.ByteBuffer;
import java.util.BitSet;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Encrypts one shard, pack or journal file of an encrypted origin with XTS-AES-256, under a key
/// that is derived from the file's name and the key generation in that name. See ADR 20.
///
/// Every byte keeps its position, and there is neither a header nor a nonce. XTS only hides the
/// content; the tags and MACs within it detect changes. A last block of less than 16 bytes is
/// stored as it is. Only shards have one, and it is the end of their footer's MAC. Thread-safe.
public final class FileCipher {
  public static final int BLOCK_BYTES = 16;

  /// Reads stored bytes. It fills the buffer unless the file ends, and returns the number of bytes.
  public interface Source<E extends Exception> {
    int read(ByteBuffer target, long position) throws E;
  }

  private record StoredBlock(long position, ByteBuffer bytes) {}

  /// Null if the generation is retired or unknown. An origin is in use only while the node has the
  /// generations in its marker, so nothing refers to such a file. It reads as zeros.
  private final byte @Nullable [] key;

  private final boolean journal;

  /// The block in which the last read ended. Reading it again would cost a remote origin a request.
  private volatile @Nullable StoredBlock lastBlock;

  private FileCipher(@Nullable ClusterKey generation, String fileName, boolean journal) {
    this.journal = journal;
    key =
        generation == null
            ? null
            : ByteBuffer.allocate(2 * ClusterKey.MAC_BYTES)
                .put(generation.mac(ClusterKey.Purpose.FILE, ("1" + fileName).getBytes(US_ASCII)))
                .put(generation.mac(ClusterKey.Purpose.FILE, ("2" + fileName).getBytes(US_ASCII)))
                .array();
  }

  /// Returns whether the system's libcrypto can be used, without which no method works.
  public static boolean isAvailable() {
    return LibcryptoGmac.isAvailable();
  }

  /// Returns null if this is no shard, pack or journal file. The directory does not matter, so a
  /// file can be quarantined.
  public static @Nullable FileCipher forFile(KeyRing keys, String path) {
    var name = path.substring(path.lastIndexOf('/') + 1);
    var journal = JournalFileName.parse(name);
    return StoragePaths.parseFileName(name)
        .map(shard -> shard.writeId().generation())
        .or(() -> PackName.parseFileName(name).map(pack -> WriteId.generationOf(pack.number())))
        .or(() -> journal.map(JournalFileName::generation))
        .map(number -> new FileCipher(keys.findGeneration(number), name, journal.isPresent()))
        .orElse(null);
  }

  /// Encrypts a membership file. It is replaced under its name, so it cannot have a key of its own.
  public static byte[] encryptMembership(KeyRing keys, byte[] content) {
    return SecretCipher.wrap(keys, JournalFileName.MEMBERSHIP_PATH, content).getBytes(US_ASCII);
  }

  public static boolean isEncryptedMembership(byte[] stored) {
    return new String(stored, US_ASCII).startsWith(SecretCipher.PREFIX);
  }

  /// Returns no bytes if the file is damaged, or its generation is unknown.
  public static byte[] decryptMembership(KeyRing keys, byte[] stored) {
    try {
      return SecretCipher.unwrap(
          keys, JournalFileName.MEMBERSHIP_PATH, new String(stored, US_ASCII));
    } catch (IllegalArgumentException _) {
      return new byte[0];
    }
  }

  public static long alignDown(long position) {
    return position & -BLOCK_BYTES;
  }

  public static long alignUp(long position) {
    return alignDown(position + BLOCK_BYTES - 1);
  }

  public static boolean isAligned(long position) {
    return position % BLOCK_BYTES == 0;
  }

  public boolean hasKey() {
    return key != null;
  }

  /// Encrypts the whole blocks among the remaining bytes, possibly in place, and moves neither
  /// buffer.
  ///
  /// @param position that of the first byte in the file; aligned
  public void encrypt(ByteBuffer plain, ByteBuffer target, long position) {
    var secret = Objects.requireNonNull(key, "The key generation is unknown");
    LibcryptoXts.crypt(secret, true, blocks(plain), MemorySegment.ofBuffer(target), position);
  }

  /// Reverses [#encrypt] in place.
  public void decrypt(ByteBuffer stored, long position) {
    var blocks = blocks(stored);
    if (key == null) {
      blocks.fill((byte) 0);
      return;
    }
    // What a crash left unwritten must remain zeros, or the journal would look damaged.
    var holes = new BitSet();
    for (int at = 0; journal && at < blocks.byteSize(); at += BLOCK_BYTES) {
      int index = stored.position() + at;
      holes.set(
          at / BLOCK_BYTES, (stored.getLong(index) | stored.getLong(index + Long.BYTES)) == 0);
    }
    LibcryptoXts.crypt(key, false, blocks, blocks, position);
    holes.stream()
        .forEach(hole -> blocks.asSlice((long) hole * BLOCK_BYTES, BLOCK_BYTES).fill((byte) 0));
  }

  private static MemorySegment blocks(ByteBuffer bytes) {
    return MemorySegment.ofBuffer(bytes).asSlice(0, alignDown(bytes.remaining()));
  }

  /// Fills `target` with any range of the plaintext, using one read of `source`. Returns the number
  /// of bytes, which is smaller only at the end of the file.
  public <E extends Exception> int read(Source<E> source, ByteBuffer target, long position)
      throws E {
    int wanted = target.remaining();
    if (isAligned(position) && isAligned(wanted)) {
      var range = target.slice();
      int read = source.read(target, position);
      decrypt(range.limit(read), position);
      return read;
    }
    long start = alignDown(position);
    var whole = ByteBuffer.allocate((int) (alignUp(position + wanted) - start));
    var kept = lastBlock;
    if (kept != null && kept.position == start) {
      whole.put(kept.bytes.duplicate());
    }
    if (whole.hasRemaining()) {
      source.read(whole, start + whole.position());
    }
    if (!whole.hasRemaining()) {
      int last = whole.capacity() - BLOCK_BYTES;
      var copy = ByteBuffer.allocate(BLOCK_BYTES).put(0, whole, last, BLOCK_BYTES);
      lastBlock = new StoredBlock(start + last, copy);
    }
    decrypt(whole.flip(), start);
    int skipped = (int) (position - start);
    int read = Math.clamp((long) whole.limit() - skipped, 0, wanted);
    target.put(whole.array(), skipped, read);
    return read;
  }
}
