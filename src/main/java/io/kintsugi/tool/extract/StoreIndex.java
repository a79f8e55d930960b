package io.kintsugi.tool.extract;

import io.kintsugi.core.format.WriteId;
import io.kintsugi.metadata.catalog.object.VersioningMode;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// What the catalog would say about buckets, versions and segments, held in memory.
final class StoreIndex {
  final NavigableMap<String, BucketState> buckets = new TreeMap<>();

  /// When each bucket name was last deleted.
  final Map<String, Long> bucketDeletedMillis = new HashMap<>();

  /// Every write that is known, whether its version is live or not.
  final Map<WriteId, SegmentWrite> writes = new HashMap<>();

  /// Versions that were rejected or deleted. An abandoned restripe must not bring one back.
  final Set<WriteId> discardedVersions = new HashSet<>();

  /// Uploads that the journal shows to be completed or aborted.
  final Set<String> endedUploads = new HashSet<>();

  /// Uploads that no missing change can have completed.
  final Set<String> openUploads = new HashSet<>();

  /// The journaled parts of the uploads that have not ended.
  final Map<String, List<WriteId>> partsByUpload = new HashMap<>();

  private final Map<WriteId, List<SegmentWrite>> writesByOwner = new HashMap<>();
  private final Map<WriteId, SegmentWrite> replacements = new HashMap<>();
  private final Map<Long, Long> lowWatermarks = new HashMap<>();
  private boolean journalComplete = true;

  static final class BucketState {
    final NavigableMap<String, KeyHistory> keys = new TreeMap<>();
    long createdMillis = Long.MIN_VALUE;
    VersioningMode versioning = VersioningMode.NEVER;

    KeyHistory history(String key) {
      return keys.computeIfAbsent(key, _ -> new KeyHistory());
    }

    /// Returns whether a key that starts with `prefix` has data.
    boolean hasDataUnder(String prefix) {
      for (var entry : keys.tailMap(prefix).entrySet()) {
        if (!entry.getKey().startsWith(prefix)) {
          break;
        }
        if (entry.getValue().versions.stream().anyMatch(version -> !version.marker())) {
          return true;
        }
      }
      return false;
    }
  }

  static final class KeyHistory {
    /// The live versions; the last one is current.
    final List<IndexedVersion> versions = new ArrayList<>(1);

    long changedMillis = Long.MIN_VALUE;

    void add(IndexedVersion version) {
      int position = versions.size();
      while (position > 0 && versions.get(position - 1).order() > version.order()) {
        position--;
      }
      versions.add(position, version);
    }

    void recordChange(long atMillis) {
      changedMillis = Math.max(changedMillis, atMillis);
    }
  }

  /// Creates the bucket if necessary, since its creation may be among the missing changes.
  BucketState bucket(String name) {
    return buckets.computeIfAbsent(name, _ -> new BucketState());
  }

  /// Adds a write.
  ///
  /// @param owner a version or part, or null for a write that is no longer used
  void addWrite(@Nullable WriteId owner, SegmentWrite write) {
    writes.put(write.writeId(), write);
    if (owner != null) {
      addOwner(owner, write);
    }
  }

  void addOwner(WriteId owner, SegmentWrite write) {
    writesByOwner.computeIfAbsent(owner, _ -> new ArrayList<>(1)).add(write);
  }

  /// Records a restripe. Both writes hold the same bytes, so a read can use either.
  void addReplacement(WriteId oldWriteId, SegmentWrite write) {
    if (writes.putIfAbsent(write.writeId(), write) == null
        && !write.writeId().equals(oldWriteId)
        && writes.containsKey(oldWriteId)) {
      replacements.put(oldWriteId, write);
    }
  }

  /// Releases the memory of a deleted version. Its writes stay known, so they are not imported.
  void releaseSegments(IndexedVersion version) {
    writesByOwner.remove(version.id());
    version.partIds().forEach(writesByOwner::remove);
  }

  /// Forgets a part, so that its footers describe it instead.
  void forgetPart(WriteId partId) {
    writesByOwner.getOrDefault(partId, List.of()).forEach(write -> writes.remove(write.writeId()));
    writesByOwner.remove(partId);
  }

  /// Returns the segments in order. Each is a list of writes, the one with most spare shards first.
  List<List<SegmentWrite>> segmentsOf(IndexedVersion version) {
    var segments = new ArrayList<List<SegmentWrite>>();
    for (var owner : version.partIds().isEmpty() ? List.of(version.id()) : version.partIds()) {
      var byOrdinal = new TreeMap<Integer, List<SegmentWrite>>();
      for (var original : writesByOwner.getOrDefault(owner, List.of())) {
        var alternatives = byOrdinal.computeIfAbsent(original.ordinal(), _ -> new ArrayList<>());
        for (var write = original; write != null; write = replacements.get(write.writeId())) {
          if (alternatives.isEmpty() || write.sizeBytes() == alternatives.getFirst().sizeBytes()) {
            alternatives.add(write);
          }
        }
      }
      byOrdinal
          .values()
          .forEach(
              list -> list.sort(Comparator.comparingInt(SegmentWrite::spareShards).reversed()));
      segments.addAll(byOrdinal.values());
    }
    return segments;
  }

  /// After a gap, a watermark says nothing about the writes that were committed within the gap.
  void advanceSession(String sessionId, long lowWatermark, boolean closed) {
    if (journalComplete) {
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
    journalComplete = false;
    openUploads.clear();
  }

  boolean isJournalComplete() {
    return journalComplete;
  }
}
