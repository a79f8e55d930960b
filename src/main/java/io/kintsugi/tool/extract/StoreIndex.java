package io.kintsugi.tool.extract;

import static java.util.Objects.requireNonNullElse;
import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.mapping;
import static java.util.stream.Collectors.toList;

import com.fasterxml.jackson.annotation.JsonFormat;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.metadata.catalog.object.VersioningMode;
import java.util.AbstractList;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// What the catalog would say about buckets, versions and segments.
///
/// Buckets and sessions are in memory. The rest is in a [SpillingMap], under keys that keep
/// together what is used together:
///
/// | Key | Value |
/// |---|---|
/// | `k` bucket, object key | [KeyState] |
/// | `k` bucket, object key, position | A live [IndexedVersion], the newest first |
/// | `i` id `p` | The position of the version |
/// | `i` id `d` | None; the version was rejected or deleted |
/// | `i` id `o` write id | None; the version or part owns the write |
/// | `i` id `w` | [SegmentWrite], whether its version is live or not |
/// | `i` id `r` | The id of the write that a restripe made of it |
/// | `u` upload id | The number of gaps before it was seen open, or [#ENDED] |
/// | `p` part id | [UploadPart] |
/// | `s` folded path, name | The number of the spelling |
final class StoreIndex {
  private static final long ENDED = -1;

  /// Ends an object key, in which each NUL is escaped, without changing the order of keys.
  private static final String KEY_END = "\0\0";

  final NavigableMap<String, BucketState> buckets = new TreeMap<>();

  /// When each bucket name was last deleted.
  final Map<String, Long> bucketDeletedMillis = new HashMap<>();

  private final Map<Long, Long> lowWatermarks = new HashMap<>();
  private final SpillingMap map;
  private long gaps;
  private long nextNumber;

  @JsonFormat(shape = JsonFormat.Shape.ARRAY)
  private record KeyState(long changedMillis, @Nullable WriteId nullVersion) {}

  @JsonFormat(shape = JsonFormat.Shape.ARRAY)
  private record Position(long order, long number) {}

  private record UploadPart(String uploadId, WriteId partId) {}

  private record Count(long value) {}

  StoreIndex(SpillingMap map) {
    this.map = map;
  }

  final class BucketState {
    private final String prefix = "k" + nextNumber++ + "/";
    long createdMillis = Long.MIN_VALUE;
    VersioningMode versioning = VersioningMode.NEVER;

    private String encode(String key) {
      return prefix + key.replace("\0", "\0\1");
    }

    KeyHistory history(String key) {
      return new KeyHistory(encode(key) + KEY_END);
    }

    /// Returns the keys that start with `start`, including those without a live version.
    Stream<String> keys(String start) {
      return map.scan(encode(start))
          .map(SpillingMap.Entry::key)
          .filter(key -> key.endsWith(KEY_END))
          .map(key -> key.substring(prefix.length(), key.length() - KEY_END.length()))
          .map(key -> key.replace("\0\1", "\0"));
    }

    /// Returns whether a key that starts with `start` has data.
    boolean hasDataUnder(String start) {
      return versionsUnder(encode(start)).anyMatch(version -> !version.marker());
    }
  }

  private Stream<IndexedVersion> versionsUnder(String prefix) {
    return map.scan(prefix)
        .filter(entry -> !entry.key().endsWith(KEY_END))
        .map(entry -> entry.value(IndexedVersion.class));
  }

  /// The live versions of a key. Use only one instance per key at a time.
  final class KeyHistory {
    private final String prefix;
    private KeyState state;

    private KeyHistory(String prefix) {
      this.prefix = prefix;
      state =
          requireNonNullElse(map.get(prefix, KeyState.class), new KeyState(Long.MIN_VALUE, null));
    }

    /// The first one is current.
    Stream<IndexedVersion> versions() {
      return versionsUnder(prefix);
    }

    @Nullable IndexedVersion find(WriteId id) {
      return map.get(keyOf(id), IndexedVersion.class);
    }

    /// Replaces the null version, if this is one: the change that deleted it may be missing. Of
    /// versions with the same order, the one that is added later is newer.
    void add(IndexedVersion version) {
      if (version.nullVersion()) {
        if (state.nullVersion() != null) {
          delete(state.nullVersion());
        }
        state = new KeyState(state.changedMillis(), version.id());
      }
      map.put(prefix, state);
      map.put("i" + version.id() + "p", new Position(version.order(), nextNumber++));
      replace(version);
    }

    void replace(IndexedVersion version) {
      map.put(keyOf(version.id()), version);
    }

    void delete(WriteId id) {
      map.remove(keyOf(id));
      discard(id);
    }

    private String keyOf(WriteId id) {
      var at = requireNonNullElse(map.get("i" + id + "p", Position.class), new Position(0, -1));
      return prefix + sortable(~at.order()) + sortable(~at.number());
    }

    long changedMillis() {
      return state.changedMillis();
    }

    void recordChange(long atMillis) {
      state = new KeyState(Math.max(state.changedMillis(), atMillis), state.nullVersion());
      map.put(prefix, state);
    }
  }

  /// Returns text that sorts like the number.
  static String sortable(long number) {
    return HexFormat.of().toHexDigits(number ^ Long.MIN_VALUE);
  }

  /// Creates the bucket if necessary, since its creation may be among the missing changes.
  BucketState bucket(String name) {
    return buckets.computeIfAbsent(name, _ -> new BucketState());
  }

  /// Records that a version was rejected or deleted. An abandoned restripe must not bring it back.
  void discard(WriteId versionId) {
    map.add("i" + versionId + "d");
  }

  boolean isDiscarded(WriteId versionId) {
    return map.containsPrefix("i" + versionId + "d");
  }

  @Nullable SegmentWrite findWrite(@Nullable WriteId id) {
    return id == null ? null : map.get("i" + id + "w", SegmentWrite.class);
  }

  /// Adds or replaces a write.
  ///
  /// @param owner a version or part that uses it, or null to add none
  void putWrite(@Nullable WriteId owner, SegmentWrite write) {
    map.put("i" + write.writeId() + "w", write);
    if (owner != null) {
      addOwner(owner, write);
    }
  }

  void addOwner(WriteId owner, SegmentWrite write) {
    map.add("i" + owner + "o" + write.writeId());
  }

  private Stream<SegmentWrite> writesOf(WriteId owner) {
    var prefix = "i" + owner + "o";
    return map.scan(prefix)
        .map(entry -> WriteId.parse(entry.key().substring(prefix.length())))
        .flatMap(id -> Stream.ofNullable(findWrite(id)));
  }

  /// Records a restripe. Both writes hold the same bytes, so a read can use either. If the old
  /// write is among the missing changes, the footers have to describe both.
  void addReplacement(WriteId oldWriteId, SegmentWrite write) {
    if (findWrite(oldWriteId) != null && findWrite(write.writeId()) == null) {
      putWrite(null, write);
      map.put("i" + oldWriteId + "r", write.writeId());
    }
  }

  /// Returns the segments in order. Each is a list of writes, the one with most spare shards first,
  /// and is loaded when it is accessed.
  List<List<SegmentWrite>> segmentsOf(IndexedVersion version) {
    var segments = new ArrayList<List<WriteId>>();
    for (var owner : version.partIds().isEmpty() ? List.of(version.id()) : version.partIds()) {
      var ids = mapping(SegmentWrite::writeId, toList());
      segments.addAll(
          writesOf(owner).collect(groupingBy(SegmentWrite::ordinal, TreeMap::new, ids)).values());
    }
    return new AbstractList<>() {
      @Override
      public List<SegmentWrite> get(int number) {
        return withReplacements(segments.get(number));
      }

      @Override
      public int size() {
        return segments.size();
      }
    };
  }

  private List<SegmentWrite> withReplacements(List<WriteId> originals) {
    var writes = new ArrayList<SegmentWrite>();
    for (var id : originals) {
      for (var write = findWrite(id); write != null; ) {
        if (writes.isEmpty() || write.sizeBytes() == writes.getFirst().sizeBytes()) {
          writes.add(write);
        }
        write = findWrite(map.get("i" + write.writeId() + "r", WriteId.class));
      }
    }
    writes.sort(Comparator.comparingInt(SegmentWrite::spareShards).reversed());
    return writes;
  }

  void setUpload(String uploadId, boolean open) {
    map.put("u" + uploadId, new Count(open ? gaps : ENDED));
  }

  /// Returns whether a missing change can have completed the upload.
  boolean mayHaveCompleted(String uploadId) {
    var seen = map.get("u" + uploadId, Count.class);
    return gaps > 0 && (seen == null || (seen.value() != ENDED && seen.value() < gaps));
  }

  void addPart(String uploadId, WriteId partId) {
    map.put("p" + partId, new UploadPart(uploadId, partId));
  }

  /// Forgets the parts of the uploads that may have completed, so that footers describe them.
  void forgetDoubtfulParts() {
    map.scan("p")
        .map(entry -> entry.value(UploadPart.class))
        .filter(part -> mayHaveCompleted(part.uploadId()))
        .flatMap(part -> writesOf(part.partId()))
        .forEach(write -> map.remove("i" + write.writeId() + "w"));
  }

  /// Numbers the names that a file system treats as one path, in order of appearance.
  int numberSpelling(String foldedPath, String name) {
    var prefix = "s" + foldedPath + "\0";
    var number = map.get(prefix + name, Count.class);
    if (number == null) {
      number = new Count(map.scan(prefix).count());
      map.put(prefix + name, number);
    }
    return (int) number.value();
  }

  /// After a gap, a watermark says nothing about the writes that were committed within the gap.
  void advanceSession(String sessionId, long lowWatermark, boolean closed) {
    if (isJournalComplete()) {
      lowWatermarks.merge(
          HexFormat.fromHexDigitsToLong(sessionId),
          closed ? Long.MAX_VALUE : lowWatermark,
          Math::max);
    }
  }

  /// Returns whether the journal would show the write if it had been committed.
  boolean isSettled(WriteId writeId) {
    return writeId.counter() < lowWatermarks.getOrDefault(writeId.session(), 0L);
  }

  /// Records that changes are missing at this point of the replay.
  void markGap() {
    gaps++;
  }

  boolean isJournalComplete() {
    return gaps == 0;
  }
}
