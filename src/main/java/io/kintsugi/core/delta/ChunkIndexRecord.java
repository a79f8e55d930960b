package io.kintsugi.core.delta;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.Arrays;

/// The stored and transmitted form of a [ChunkIndex], with the path and fingerprint of the file it
/// describes.
///
/// Big-endian layout: `KRCP`, version 1, length-prefixed path, file size, modification time
/// (seconds, nanoseconds), length-prefixed tag (-1 if absent), the three chunk sizes, chunk count,
/// a varint length and SHA-256 per chunk, and a SHA-256 of all preceding bytes.
public record ChunkIndexRecord(String path, FileFingerprint fingerprint, ChunkIndex index) {
  private static final int MAGIC = 0x4b52_4350;
  private static final byte VERSION = 1;
  private static final int HEADER_BYTES = 64;
  private static final int MAX_VARINT_BYTES = 5;

  /// The result of decoding a record.
  public sealed interface Decoded {
    record Ok(ChunkIndexRecord value) implements Decoded {}

    /// The record is corrupt or has an unsupported version.
    record Unreadable(String reason) implements Decoded {}
  }

  /// Returns an upper bound on the encoded length for a file of this size.
  public static long maxEncodedBytes(long sizeBytes) {
    var sizes = ChunkSizes.forFileSize(sizeBytes);
    long minChunkBytes = Math.max(64, sizes.minBytes() / 4);
    return HEADER_BYTES
        + (1 << 16)
        + (sizeBytes / minChunkBytes + 1) * (ChunkIndex.HASH_BYTES + MAX_VARINT_BYTES);
  }

  public byte[] encode() {
    var pathBytes = path.getBytes(UTF_8);
    var tag = fingerprint.tag();
    var tagBytes = tag == null ? new byte[0] : tag.getBytes(UTF_8);
    int capacity =
        HEADER_BYTES
            + pathBytes.length
            + tagBytes.length
            + index.count() * (ChunkIndex.HASH_BYTES + MAX_VARINT_BYTES)
            + ChunkIndex.HASH_BYTES;
    var out = ByteBuffer.allocate(capacity);
    out.putInt(MAGIC).put(VERSION).putInt(pathBytes.length).put(pathBytes);
    out.putLong(fingerprint.sizeBytes());
    var modified = fingerprint.modified();
    out.putLong(modified.getEpochSecond()).putInt(modified.getNano());
    out.putInt(tag == null ? -1 : tagBytes.length).put(tagBytes);
    var sizes = index.sizes();
    out.putInt(sizes.minBytes()).putInt(sizes.normalBytes()).putInt(sizes.maxBytes());
    out.putInt(index.count());
    for (int i = 0; i < index.count(); i++) {
      putVarint(out, index.lengthBytes(i));
      out.put(index.hash(i));
    }
    var digest = ChunkHash.newDigest();
    digest.update(out.array(), 0, out.position());
    out.put(digest.digest());
    return Arrays.copyOf(out.array(), out.position());
  }

  private static void putVarint(ByteBuffer out, int length) {
    int remaining = length;
    while (remaining > 0x7f) {
      out.put((byte) (remaining | 0x80));
      remaining >>>= 7;
    }
    out.put((byte) remaining);
  }

  public static Decoded decode(byte[] bytes) {
    int end = bytes.length - ChunkIndex.HASH_BYTES;
    if (end < 0) {
      return new Decoded.Unreadable("record is truncated");
    }
    var digest = ChunkHash.newDigest();
    digest.update(bytes, 0, end);
    if (!Arrays.equals(digest.digest(), 0, ChunkIndex.HASH_BYTES, bytes, end, bytes.length)) {
      return new Decoded.Unreadable("checksum mismatch");
    }
    try {
      return read(ByteBuffer.wrap(bytes, 0, end));
    } catch (BufferUnderflowException | IllegalArgumentException | DateTimeException e) {
      return new Decoded.Unreadable("malformed record: " + e.getMessage());
    }
  }

  private static Decoded read(ByteBuffer in) {
    if (in.getInt() != MAGIC) {
      return new Decoded.Unreadable("invalid magic number");
    }
    byte version = in.get();
    if (version != VERSION) {
      return new Decoded.Unreadable("unsupported version " + version);
    }
    var path = readString(in, in.getInt());
    long sizeBytes = in.getLong();
    var modified = Instant.ofEpochSecond(in.getLong(), in.getInt());
    int tagBytes = in.getInt();
    var tag = tagBytes < 0 ? null : readString(in, tagBytes);
    var sizes = new ChunkSizes(in.getInt(), in.getInt(), in.getInt());
    var index = readIndex(in, sizes, in.getInt());
    if (in.hasRemaining() || index.sizeBytes() != sizeBytes) {
      return new Decoded.Unreadable("chunk lengths do not match the file size");
    }
    return new Decoded.Ok(
        new ChunkIndexRecord(path, new FileFingerprint(sizeBytes, modified, tag), index));
  }

  private static String readString(ByteBuffer in, int length) {
    var bytes = new byte[checkLength(in, length)];
    in.get(bytes);
    return new String(bytes, UTF_8);
  }

  private static int checkLength(ByteBuffer in, long bytes) {
    if (bytes < 0 || bytes > in.remaining()) {
      throw new IllegalArgumentException("length out of range");
    }
    return (int) bytes;
  }

  private static ChunkIndex readIndex(ByteBuffer in, ChunkSizes sizes, int count) {
    checkLength(in, (long) count * (ChunkIndex.HASH_BYTES + 1));
    var lengths = new int[Math.max(0, count)];
    var hashes = new byte[lengths.length * ChunkIndex.HASH_BYTES];
    for (int i = 0; i < lengths.length; i++) {
      lengths[i] = readVarint(in);
      if (lengths[i] < 1 || lengths[i] > sizes.maxBytes()) {
        throw new IllegalArgumentException("invalid chunk length " + lengths[i]);
      }
      in.get(hashes, i * ChunkIndex.HASH_BYTES, ChunkIndex.HASH_BYTES);
    }
    return new ChunkIndex(sizes, lengths, hashes);
  }

  private static int readVarint(ByteBuffer in) {
    int value = 0;
    for (int shift = 0; shift < Integer.SIZE; shift += 7) {
      byte part = in.get();
      value |= (part & 0x7f) << shift;
      if (part >= 0) {
        return value;
      }
    }
    throw new IllegalArgumentException("unterminated varint");
  }
}
