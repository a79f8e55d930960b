package io.kintsugi.tool.extract;

import static java.util.Objects.requireNonNullElse;
import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.mapping;
import static java.util.stream.Collectors.toList;

import com.fasterxml.jackson.annotation.JsonFormat;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.core.changelog.ObjectChanges;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.metadata.catalog.object.VersioningMode;
import java.time.Instant;
import java.util.AbstractList;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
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
/// | `k` bucket, object key, position | An [IndexedVersion], the newest first |
/// | `i` id `p` | The position of the version |
/// | `i` id `d`, `i` id `dx` | None; the write was rejected, the version was deleted |
/// | `i` id `t` | [Retention], until the deleted version is purged |
/// | `i` id `u` | None; the version is retained even without soft delete |
/// | `i` id `x` | None; the version is in a bucket that is not wanted |
/// | `i` id `m` | The [Parts] of a version that outlive it if they are shared |
/// | `i` id `o` write id | None; the version or part owns the write |
/// | `i` id `w` | [SegmentWrite], whether its version is live or not |
/// | `i` id `c` | The [ClassName] of the write, unless that is STANDARD |
/// | `i` id `r` | The id of the write that a restripe made of it |
/// | `u` upload id | The number of gaps before it was seen open, or [#ENDED] |
/// | `p` part id | [UploadPart] |
/// | `s` folded path, name | The number of the spelling |
final class StoreIndex {
  private static final long NOW = Long.MAX_VALUE;
  private static final long ENDED = -1;

  private static final int KNOWN_WRITE_BITS = 1 << 23;

  /// Ends an object key, in which each NUL is escaped, without changing the order of keys.
  private static final String KEY_END = "\0\0";

  final NavigableMap<String, BucketState> buckets = new TreeMap<>();

  /// The buckets that soft delete retains, by the sequence number of their deletion.
  final Map<Long, BucketState> deletedBuckets = new TreeMap<>();

  /// When each bucket name was last deleted.
  final Map<String, Long> bucketDeletedMillis = new HashMap<>();

  /// The buckets that a [Retention] can name.
  private final Map<String, BucketState> retaining = new HashMap<>();

  private final Map<Long, Long> lowWatermarks = new HashMap<>();
  private final SpillingMap map;

  /// Has the bit of each write in the map. Most shards of a disk may belong to other buckets, and a
  /// clear bit saves their search.
  private final BitSet knownWrites = new BitSet();

  private boolean hasClasses;
  private long gaps;
  private long nextNumber;

  @JsonFormat(shape = JsonFormat.Shape.ARRAY)
  private record KeyState(long changedMillis, @Nullable WriteId nullVersion) {}

  @JsonFormat(shape = JsonFormat.Shape.ARRAY)
  private record Position(long order, long number) {}

  private record UploadPart(String uploadId, WriteId partId) {}

  private record Parts(List<WriteId> ids) {}

  private record Retention(String bucket, Instant deleted) {}

  private record Count(long value) {}

  private record ClassName(String name) {}

  StoreIndex(SpillingMap map) {
    this.map = map;
  }

  void clear() {
    List.of(buckets, deletedBuckets, bucketDeletedMillis, retaining, lowWatermarks)
        .forEach(Map::clear);
    map.clear();
    gaps = 0;
  }

  Stream<BucketState> allBuckets() {
    return Stream.concat(buckets.values().stream(), deletedBuckets.values().stream());
  }

  final class BucketState {
    private final String prefix = "k" + nextNumber++ + "/";
    long createdMillis = Long.MIN_VALUE;
    VersioningMode versioning = VersioningMode.NEVER;

    /// All that was deleted later is retained. Null while soft delete is off.
    @Nullable Instant retainedSince;

    /// The name until each deletion, by its sequence number. A live bucket's is under [#NOW].
    final NavigableMap<Long, String> names = new TreeMap<>();

    String lastName() {
      return names.lastEntry().getValue();
    }

    /// Returns a name that no other bucket has: its last one, or else `NAME~ID` if it is deleted.
    String label() {
      boolean ambiguous =
          !names.containsKey(NOW)
              && allBuckets()
                  .anyMatch(other -> other != this && other.lastName().equals(lastName()));
      return ambiguous ? lastName() + "~" + names.lastKey() : lastName();
    }

    /// Returns the name under which a version was committed, and to which its data key is bound.
    String nameOf(IndexedVersion version) {
      var next = version.uncertain() ? null : names.higherEntry(version.order());
      return requireNonNullElse(next, names.lastEntry()).getValue();
    }

    boolean mayRetain() {
      return retainedSince != null || retaining.containsKey(prefix);
    }

    void retain(WriteId versionId, Instant deleted) {
      retaining.put(prefix, this);
      map.put("i" + versionId + "t", new Retention(prefix, deleted));
    }

    private String encode(String key) {
      return prefix + key.replace("\0", "\0\1");
    }

    KeyHistory history(String key) {
      return new KeyHistory(this, encode(key) + KEY_END);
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
    boolean hasDataUnder(String start, ExtractSelection selection) {
      return versionsUnder(encode(start))
          .anyMatch(version -> !version.marker() && exists(version, selection));
    }

    /// Returns whether a version is live or retained, and belongs to the selected time.
    boolean exists(IndexedVersion version, ExtractSelection selection) {
      var deleted = retainedDeletion(version.id());
      return (deleted != null || (names.containsKey(NOW) && !isDeleted(version.id())))
          && selection.includesLifetime(version.committed(), deleted);
    }
  }

  /// Returns when a version was deleted, or null unless it is retained.
  @Nullable Instant retainedDeletion(WriteId versionId) {
    var retention = map.get("i" + versionId + "t", Retention.class);
    return retention == null ? null : retention.deleted();
  }

  /// Replaces the data key of a version. A retained one need not be in the live bucket of that
  /// name.
  void rewrap(ObjectChanges.RewrappedKey change) {
    var id = WriteId.parse(change.id());
    var retention = map.get("i" + id + "t", Retention.class);
    var bucket =
        retention == null ? buckets.get(change.bucket()) : retaining.get(retention.bucket());
    if (bucket != null) {
      var history = bucket.history(change.key());
      var version = history.find(id);
      if (version != null) {
        history.replace(version.withDataKey(change.dataKey()));
      }
    }
  }

  void purge(WriteId versionId) {
    var retention = map.get("i" + versionId + "t", Retention.class);
    if (retention != null) {
      map.remove("i" + versionId + "t");
      var bucket = Objects.requireNonNull(retaining.get(retention.bucket()));
      if (bucket.retainedSince != null && bucket.retainedSince.isBefore(retention.deleted())) {
        bucket.retainedSince = retention.deleted();
      }
    }
  }

  private Stream<IndexedVersion> versionsUnder(String prefix) {
    return map.scan(prefix)
        .filter(entry -> !entry.key().endsWith(KEY_END))
        .map(entry -> entry.value(IndexedVersion.class));
  }

  /// The versions of a key, deleted ones among them. Use only one instance per key at a time.
  final class KeyHistory {
    private final BucketState bucket;
    private final String prefix;
    private KeyState state;

    private KeyHistory(BucketState bucket, String prefix) {
      this.bucket = bucket;
      this.prefix = prefix;
      state =
          requireNonNullElse(map.get(prefix, KeyState.class), new KeyState(Long.MIN_VALUE, null));
    }

    /// Returns the newest first.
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
          delete(state.nullVersion(), version.committed());
        }
        state = new KeyState(state.changedMillis(), version.id());
      }
      insert(version);
    }

    void insert(IndexedVersion version) {
      map.put(prefix, state);
      map.put("i" + version.id() + "p", new Position(version.order(), nextNumber++));
      replace(version);
    }

    void replace(IndexedVersion version) {
      map.put(keyOf(version.id()), version);
    }

    void delete(WriteId id, Instant at) {
      if (isDeleted(id)) {
        return;
      }
      if (bucket.retainedSince == null && !map.containsPrefix("i" + id + "u")) {
        map.remove(keyOf(id));
      } else {
        bucket.retain(id, at);
      }
      markDeleted(id);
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
    var bucket = buckets.get(name);
    return bucket == null ? addBucket(name, new BucketState()) : bucket;
  }

  BucketState addBucket(String name, BucketState bucket) {
    bucket.names.put(NOW, name);
    buckets.put(name, bucket);
    return bucket;
  }

  void addDeletedBucket(long deletedSeq, String name, BucketState bucket) {
    bucket.names.remove(NOW);
    bucket.names.put(deletedSeq, name);
    deletedBuckets.put(deletedSeq, bucket);
  }

  /// Records that a write was rejected. A live version has its id if the write was repeated.
  void discard(WriteId versionId) {
    map.add("i" + versionId + "d");
  }

  void markSkipped(WriteId versionId) {
    map.add("i" + versionId + "x");
  }

  boolean isSkipped(WriteId versionId) {
    return map.containsPrefix("i" + versionId + "x");
  }

  void markUndoable(WriteId versionId) {
    map.add("i" + versionId + "u");
  }

  void markDeleted(WriteId versionId) {
    map.add("i" + versionId + "dx");
  }

  private boolean isDeleted(WriteId versionId) {
    return map.containsPrefix("i" + versionId + "dx");
  }

  /// Returns whether it was rejected or deleted. An abandoned restripe must not bring it back.
  boolean isDiscarded(WriteId versionId) {
    return map.containsPrefix("i" + versionId + "d");
  }

  @Nullable SegmentWrite findWrite(@Nullable WriteId id) {
    return id == null || !knownWrites.get(bitOf(id))
        ? null
        : map.get("i" + id + "w", SegmentWrite.class);
  }

  private static int bitOf(WriteId id) {
    return Math.floorMod(id.session() + id.counter(), KNOWN_WRITE_BITS);
  }

  /// Adds or replaces a write.
  ///
  /// @param owner a version or part that uses it, or null to add none
  void putWrite(@Nullable WriteId owner, SegmentWrite write) {
    knownWrites.set(bitOf(write.writeId()));
    map.put("i" + write.writeId() + "w", write);
    if (owner != null) {
      addOwner(owner, write);
    }
  }

  void setStorageClass(WriteId writeId, @Nullable String name) {
    if (name != null && !name.equals(StorageClass.STANDARD)) {
      hasClasses = true;
      map.put("i" + writeId + "c", new ClassName(name));
    }
  }

  /// Returns the class that holds the start of a version, or null if only footers describe it.
  @Nullable String storageClassOf(IndexedVersion version) {
    if (version.marker() || version.uncertain()) {
      return null;
    }
    var owner = version.partIds().isEmpty() ? version.id() : version.partIds().getFirst();
    var first =
        hasClasses
            ? writesOf(owner).min(Comparator.comparingInt(SegmentWrite::ordinal)).orElse(null)
            : null;
    ClassName found = null;
    for (var id = first == null ? null : first.writeId();
        id != null;
        id = map.get("i" + id + "r", WriteId.class)) {
      found = map.get("i" + id + "c", ClassName.class);
    }
    return found == null ? StorageClass.STANDARD : found.name();
  }

  void addOwner(WriteId owner, SegmentWrite write) {
    map.add("i" + owner + "o" + write.writeId());
  }

  void setParts(WriteId versionId, List<WriteId> partIds) {
    map.put("i" + versionId + "m", new Parts(partIds));
  }

  /// Returns the owners of the segments that were written for a version.
  List<WriteId> ownersOf(WriteId versionId) {
    var parts = map.get("i" + versionId + "m", Parts.class);
    return parts == null ? List.of(versionId) : parts.ids();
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
