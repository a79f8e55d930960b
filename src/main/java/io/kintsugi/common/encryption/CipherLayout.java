package io.kintsugi.common.encryption;

import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.core.Pure;
import io.kintsugi.core.format.PartialManifest;
import java.util.ArrayList;
import java.util.List;
import java.util.SortedMap;
import java.util.StringJoiner;
import org.jspecify.annotations.Nullable;

/// Maps plaintext positions of an encrypted object to positions in its stored bytes.
///
/// The stored bytes are one Tink ciphertext per part; an object from a single PUT has one part with
/// number 0. A ciphertext consists of chunks that are authenticated separately. Tink calls them
/// segments. Each chunk ends with a tag, and the first one starts with the header, which is needed
/// to decrypt any chunk of the part.
@Pure
public final class CipherLayout {
  public static final int CHUNK_BYTES = 16 * 1024;
  public static final int HEADER_BYTES = 40;
  private static final int TAG_BYTES = 16;
  private static final int PAYLOAD_BYTES = CHUNK_BYTES - TAG_BYTES;

  private final List<Part> parts;

  /// A part and its position in the plaintext and in the stored bytes.
  public record Part(int number, long offset, long sizeBytes, long storedOffset) {
    public int chunkCount() {
      return Math.toIntExact(CipherLayout.chunkCount(sizeBytes));
    }

    /// Returns where a chunk starts in the object's plaintext, or the end of the part.
    public long chunkOffset(int chunk) {
      return offset + Math.clamp((long) chunk * PAYLOAD_BYTES - HEADER_BYTES, 0, sizeBytes);
    }

    /// Returns where a chunk starts in the object's stored bytes, or the end of the part.
    public long storedChunkOffset(int chunk) {
      return storedOffset + Math.min((long) chunk * CHUNK_BYTES, storedBytes(sizeBytes));
    }

    private int chunkAt(long objectOffset) {
      return Math.toIntExact((objectOffset - offset + HEADER_BYTES) / PAYLOAD_BYTES);
    }
  }

  /// The chunks of a part from `first` up to but excluding `end`.
  public record ChunkRange(Part part, int first, int end) {
    public long offset() {
      return part.chunkOffset(first);
    }

    public long sizeBytes() {
      return part.chunkOffset(end) - offset();
    }

    public long storedOffset() {
      return part.storedChunkOffset(first);
    }

    public long storedBytes() {
      return part.storedChunkOffset(end) - storedOffset();
    }
  }

  /// The chunks that hold a range of plaintext. They are contiguous in the stored bytes.
  public record ReadPlan(ByteRange.Slice plaintext, List<ChunkRange> chunks) {
    /// Returns the stored range of the first part's header, or null if [#body] includes it.
    public ByteRange.@Nullable Slice header() {
      var start = chunks.getFirst();
      return start.first() == 0
          ? null
          : new ByteRange.Slice(start.part().storedOffset(), HEADER_BYTES);
    }

    /// Returns the stored range of the chunks.
    public ByteRange.Slice body() {
      long start = chunks.getFirst().storedOffset();
      var last = chunks.getLast();
      return new ByteRange.Slice(start, last.storedOffset() + last.storedBytes() - start);
    }
  }

  private CipherLayout(List<Part> parts) {
    this.parts = parts;
  }

  static CipherLayout ofSinglePart(long sizeBytes) {
    return new CipherLayout(List.of(new Part(0, 0, sizeBytes, 0)));
  }

  /// Formats part sizes by part number. Consecutive parts of equal size share an entry, as in
  /// `1-99:8388608,100-100:42`.
  static String format(SortedMap<Integer, Long> partSizes) {
    var entries = new StringJoiner(",");
    int first = 0;
    for (var part : partSizes.entrySet()) {
      first = first == 0 ? part.getKey() : first;
      if (!part.getValue().equals(partSizes.get(part.getKey() + 1))) {
        entries.add(first + "-" + part.getKey() + ":" + part.getValue());
        first = 0;
      }
    }
    return entries.toString();
  }

  /// Parses the result of [#format].
  static CipherLayout parse(String text) {
    var parts = new ArrayList<Part>();
    long offset = 0;
    long storedOffset = 0;
    for (var entry : text.split(",", -1)) {
      int dash = entry.indexOf('-');
      int colon = entry.indexOf(':');
      int last = Integer.parseInt(entry, dash + 1, colon, 10);
      long sizeBytes = Long.parseLong(entry.substring(colon + 1));
      for (int number = Integer.parseInt(entry, 0, dash, 10); number <= last; number++) {
        if (parts.size() == PartialManifest.Upload.MAX_PART) {
          throw new IllegalArgumentException("The cipher layout has too many parts");
        }
        parts.add(new Part(number, offset, sizeBytes, storedOffset));
        offset += sizeBytes;
        storedOffset += storedBytes(sizeBytes);
      }
    }
    return new CipherLayout(parts);
  }

  private static long chunkCount(long plaintextBytes) {
    return Math.ceilDiv(plaintextBytes + HEADER_BYTES, PAYLOAD_BYTES);
  }

  /// Returns the size of the ciphertext of one part.
  public static long storedBytes(long plaintextBytes) {
    return plaintextBytes + HEADER_BYTES + chunkCount(plaintextBytes) * TAG_BYTES;
  }

  public List<Part> parts() {
    return List.copyOf(parts);
  }

  /// Returns the size of all stored bytes.
  public long storedBytes() {
    var last = parts.getLast();
    return last.storedOffset() + storedBytes(last.sizeBytes());
  }

  /// The inverse of [#storedBytes(long)].
  public static long plaintextBytes(long storedBytes) {
    return storedBytes - HEADER_BYTES - Math.ceilDiv(storedBytes, CHUNK_BYTES) * TAG_BYTES;
  }

  /// Plans the read of a range that is within the object. A range that reaches the end includes an
  /// empty last part, so that a read of the entire object reads all stored bytes.
  public ReadPlan plan(ByteRange.Slice range) {
    long start = range.offset();
    long end = start + range.lengthBytes();
    var chunks = new ArrayList<ChunkRange>();
    for (var part : parts) {
      long from = Math.max(start, part.offset());
      long to = Math.min(end, part.offset() + part.sizeBytes());
      if (from < to) {
        chunks.add(new ChunkRange(part, part.chunkAt(from), part.chunkAt(to - 1) + 1));
      } else if (from == to && part.sizeBytes() == 0) {
        chunks.add(new ChunkRange(part, 0, 1));
      }
    }
    return new ReadPlan(range, chunks);
  }

  /// Returns a range of stored bytes that contains the stored bytes `first` to `last`, and also
  /// everything that is needed to decrypt the plaintext bytes `first` to `last`.
  public ByteRange.Slice widen(long first, long last) {
    var lastPart = parts.getLast();
    long lastByte = lastPart.offset() + lastPart.sizeBytes() - 1;
    if (lastByte < 0 || last < first) {
      return new ByteRange.Slice(0, storedBytes());
    }
    long from = Math.clamp(first, 0, lastByte);
    var plan = plan(new ByteRange.Slice(from, Math.clamp(last, from, lastByte) - from + 1));
    var body = plan.body();
    long start = Math.min(from, plan.chunks().getFirst().part().storedOffset());
    return new ByteRange.Slice(start, body.offset() + body.lengthBytes() - start);
  }
}
