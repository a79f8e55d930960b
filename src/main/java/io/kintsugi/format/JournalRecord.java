package io.kintsugi.format;

import io.kintsugi.format.ClusterKey.Purpose;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.zip.CRC32C;

/// One record of a journal file: a batch of catalog changes or a part of a snapshot.
///
/// A record consists of a 64-byte header, the body and a 36-byte trailer (CRC32C and MAC). Records
/// are contiguous; zeros may follow the last one.
///
/// @param instanceId the process instance that wrote it, as in the file name
/// @param firstSeq sequence number of the first change; for a snapshot, the sequence number it was
///     taken at
/// @param lastSeq sequence number of the last change; for a snapshot, the zero-based part number
/// @param entries the number of entries in the body
/// @param body JSON lines
public record JournalRecord(
    Kind kind, long life, long firstSeq, long lastSeq, int entries, String body) {
  public static final int HEADER_BYTES = 64;
  public static final int TRAILER_BYTES = Integer.BYTES + ClusterKey.MAC_BYTES;
  public static final int BODY_BYTES_MAX = 32 * 1024 * 1024;
  public static final int FORMAT = 1;

  private static final long MAGIC = 0x4b54_5347_4a52_4e4cL; // KTSGJRNL
  private static final int FORMAT_AT = 8;
  private static final int KIND_AT = 10;
  private static final int LIFE_AT = 16;
  private static final int FIRST_AT = 24;
  private static final int LAST_AT = 32;
  private static final int ENTRIES_AT = 40;
  private static final int BODY_AT = 44;
  private static final int KEY_AT = 48;

  public enum Kind {
    CHANGES(1),
    SNAPSHOT_PIECE(2),
    /// The last record of a snapshot. A snapshot without it is incomplete.
    SNAPSHOT_END(3);

    private final int code;

    Kind(int code) {
      this.code = code;
    }
  }

  /// The result of decoding a record.
  public sealed interface Decoded {
    /// The record is intact and authentic.
    ///
    /// @param bytes its encoded length
    record Ok(JournalRecord record, int bytes) implements Decoded {}

    /// The file ends inside the record: the write was interrupted or is still in progress.
    record Torn(int missingBytes) implements Decoded {}

    /// The space is allocated but the trailer is still zero: the write was interrupted.
    record Unfinished() implements Decoded {}

    /// The record is damaged or forged, so its length cannot be used to locate the next one.
    record Bad(String reason) implements Decoded {}

    /// The checksum matches, but the key, format version or record kind is unknown.
    record Unknown(String reason) implements Decoded {}
  }

  public JournalRecord {
    FormatStrings.require(FormatStrings.isUnicode(body), "Journal record body must be well-formed Unicode");
    FormatStrings.require(
        entries >= 0 && firstSeq >= 0 && lastSeq >= 0, "Entry count and sequence numbers must not be negative");
    FormatStrings.require(
        kind != Kind.CHANGES || lastSeq - firstSeq + 1 >= entries, "Entry count exceeds the sequence range");
  }

  public byte[] encode(ClusterKey key) {
    var text = body.getBytes(StandardCharsets.UTF_8);
    FormatStrings.require(text.length <= BODY_BYTES_MAX, "Journal record body is too large");
    var bytes = new byte[HEADER_BYTES + text.length + TRAILER_BYTES];
    var out = ByteBuffer.wrap(bytes).putLong(MAGIC).putShort((short) FORMAT);
    out.put((byte) kind.code).position(LIFE_AT);
    out.putLong(life).putLong(firstSeq).putLong(lastSeq);
    out.putInt(entries).putInt(text.length).putInt(key.keyId());
    out.position(HEADER_BYTES).put(text);
    out.putInt(checksum(bytes, 0, out.position()));
    out.put(key.mac(Purpose.JOURNAL, bytes, 0, out.position()));
    return bytes;
  }

  /// Decodes the record at `offset`. Only the bytes before `end` are available.
  public static Decoded decode(byte[] source, int offset, int end, KeyRing keys) {
    int there = end - offset;
    if (there < HEADER_BYTES) {
      return new Decoded.Torn(HEADER_BYTES - there);
    }
    var header = ByteBuffer.wrap(source, offset, HEADER_BYTES).slice();
    if (header.getLong(0) != MAGIC) {
      return new Decoded.Bad("invalid magic number");
    }
    int bodyBytes = header.getInt(BODY_AT);
    if (bodyBytes < 0 || bodyBytes > BODY_BYTES_MAX) {
      return new Decoded.Bad("invalid body length " + bodyBytes);
    }
    int bytes = HEADER_BYTES + bodyBytes + TRAILER_BYTES;
    if (there < bytes) {
      return new Decoded.Torn(bytes - there);
    }
    int sumAt = HEADER_BYTES + bodyBytes;
    if (isBlank(source, offset + sumAt, offset + bytes)) {
      return new Decoded.Unfinished();
    }
    if (ByteBuffer.wrap(source, offset, bytes).slice().getInt(sumAt)
        != checksum(source, offset, sumAt)) {
      return new Decoded.Bad("checksum mismatch");
    }
    return authentic(source, offset, bytes, header, keys);
  }

  /// Returns whether the range is all zeros, as preallocated space is.
  public static boolean isBlank(byte[] source, int from, int to) {
    for (int at = from; at < to; at++) {
      if (source[at] != 0) {
        return false;
      }
    }
    return true;
  }

  /// Returns the position of the next magic number, including one truncated by the end of the
  /// array, or the array length if there is none.
  public static int find(byte[] source, int offset) {
    for (int at = offset; at < source.length; at++) {
      int same = 0;
      while (same < Long.BYTES
          && at + same < source.length
          && source[at + same] == (byte) (MAGIC >>> (Long.SIZE - Byte.SIZE * (same + 1)))) {
        same++;
      }
      if (same == Long.BYTES || at + same == source.length) {
        return at;
      }
    }
    return source.length;
  }

  private static Decoded authentic(
      byte[] source, int offset, int bytes, ByteBuffer header, KeyRing keys) {
    if (header.getShort(FORMAT_AT) != FORMAT) {
      return new Decoded.Unknown("format " + header.getShort(FORMAT_AT));
    }
    var key = keys.find(header.getInt(KEY_AT));
    if (key == null) {
      return new Decoded.Unknown("key " + Integer.toHexString(header.getInt(KEY_AT)));
    }
    int macAt = bytes - ClusterKey.MAC_BYTES;
    var mac = Arrays.copyOfRange(source, offset + macAt, offset + bytes);
    if (!MessageDigest.isEqual(key.mac(Purpose.JOURNAL, source, offset, macAt), mac)) {
      return new Decoded.Bad("MAC mismatch");
    }
    return parse(source, offset, bytes, header);
  }

  private static Decoded parse(byte[] source, int offset, int bytes, ByteBuffer header) {
    int length = bytes - HEADER_BYTES - TRAILER_BYTES;
    var body = new String(source, offset + HEADER_BYTES, length, StandardCharsets.UTF_8);
    for (var kind : Kind.values()) {
      if (kind.code == header.get(KIND_AT)) {
        try {
          return new Decoded.Ok(
              new JournalRecord(
                  kind,
                  header.getLong(LIFE_AT),
                  header.getLong(FIRST_AT),
                  header.getLong(LAST_AT),
                  header.getInt(ENTRIES_AT),
                  body),
              bytes);
        } catch (IllegalArgumentException e) {
          return new Decoded.Bad(String.valueOf(e.getMessage()));
        }
      }
    }
    return new Decoded.Unknown("kind " + header.get(KIND_AT));
  }

  private static int checksum(byte[] source, int offset, int length) {
    var sum = new CRC32C();
    sum.update(source, offset, length);
    return (int) sum.getValue();
  }

  @Override
  public String toString() {
    return kind + "[" + firstSeq + ".." + lastSeq + ", " + entries + " entries]";
  }
}
