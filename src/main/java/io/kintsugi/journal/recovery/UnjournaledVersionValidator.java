package io.kintsugi.journal.recovery;

import io.kintsugi.contract.catalog.CatalogJournalContract.AdoptVersion;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.model.ObjectInfo;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.core.Pure;
import io.kintsugi.format.PartialManifest;
import io.kintsugi.format.WriteId;
import io.kintsugi.journal.recovery.RecoveryFooterReader.Sound;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Checks whether unjournaled shards form a complete object version: every segment must be present
/// with at least k intact shards that share one footer.
@Pure
final class UnjournaledVersionValidator {
  /// Either the version to adopt or the reason for rejecting it.
  record Judged(String name, @Nullable AdoptVersion version, @Nullable String refusal) {}

  private static final int ATTEMPT_SHIFT = 48;

  private UnjournaledVersionValidator() {}

  /// @param originIds origins to which missing shards may be assigned
  static Judged judge(List<Sound> shards, List<String> spare) {
    var first = shards.getFirst().manifest().draft();
    var name = first.bucket() + "/" + first.key() + " " + first.writeId();
    if (first.upload() != null) {
      return refused(name, "part of a multipart upload; upload it again");
    }
    var bySegment = new TreeMap<Integer, List<Sound>>();
    shards.forEach(shard ->
        bySegment
            .computeIfAbsent(shard.manifest().draft().segment().ordinal(), _ -> new ArrayList<>())
            .add(shard));
    var segments = new ArrayList<Segment>();
    long offset = 0;
    for (var of : bySegment.values()) {
      var segment = firstWhole(writings(of), segments.size(), offset, spare);
      if (segment == null) {
        return refused(name, "segment " + segments.size() + " is incomplete");
      }
      segments.add(segment);
      offset += segment.sizeBytes();
    }
    var last = bySegment.lastEntry().getValue().getFirst().manifest();
    if (!last.draft().segment().last()) {
      return refused(name, "the last segment is missing");
    }
    return new Judged(name, version(first, last.etag(), offset, segments), null);
  }

  /// Returns an attempt id for a shard whose real one is unknown. It is unique within the write and
  /// above any counter that a session reaches.
  static WriteId attempt(WriteId writeId, int index) {
    return new WriteId(writeId.session(), writeId.counter() + ((index + 1L) << ATTEMPT_SHIFT));
  }

  private static Judged refused(String name, String why) {
    return new Judged(name, null, name + ": " + why);
  }

  private static AdoptVersion version(
      PartialManifest draft, @Nullable String etag, long sizeBytes, List<Segment> segments) {
    var attributes = draft.attributes();
    return new AdoptVersion(
        draft.bucket(),
        draft.key(),
        Objects.requireNonNull(draft.version(), "manifest has no version"),
        new ObjectInfo(
            sizeBytes,
            Objects.requireNonNull(etag, "last segment has no ETag"),
            attributes.contentType(),
            attributes.headers(),
            attributes.metadata(),
            draft.created()),
        segments,
        draft.created());
  }

  /// A restriped segment has several writes, any of which is sufficient.
  private static Collection<List<Sound>> writings(List<Sound> shards) {
    var writings = new TreeMap<String, List<Sound>>();
    shards.forEach(shard ->
        writings
            .computeIfAbsent(shard.manifest().draft().writeId().toString(), _ -> new ArrayList<>())
            .add(shard));
    return writings.values();
  }

  private static @Nullable Segment firstWhole(
      Collection<List<Sound>> writings, int ordinal, long offset, List<String> spare) {
    for (var shards : writings) {
      var segment = segment(shards, ordinal, offset, spare);
      if (segment != null) {
        return segment;
      }
    }
    return null;
  }

  private static @Nullable Segment segment(
      Collection<Sound> shards, int ordinal, long offset, List<String> spare) {
    var one = shards.iterator().next();
    var draft = one.manifest().draft();
    boolean alike =
        shards.stream()
            .allMatch(shard ->
                shard.footerSha256().equals(one.footerSha256())
                    && shard.copy().sizeBytes() == one.copy().sizeBytes());
    var layout = new ErasureLayout(draft.geometry().k(), draft.geometry().m());
    Map<Integer, Sound> byIndex = new HashMap<>();
    shards.forEach(shard -> byIndex.putIfAbsent(shard.copy().name().index(), shard));
    boolean follows = draft.segment().ordinal() == ordinal && draft.segment().offset() == offset;
    if (!alike || !follows || byIndex.size() < layout.k()) {
      return null;
    }
    return new Segment(
        ordinal,
        draft.writeId().toString(),
        offset,
        draft.segment().sizeBytes(),
        layout,
        one.footerBytes(),
        one.footerSha256(),
        one.manifest().shardSha256(),
        one.copy().sizeBytes(),
        locations(byIndex, layout, draft, spare));
  }

  /// Missing shards get an unwritten location, so that they are healed.
  private static List<ShardLocation> locations(
      Map<Integer, Sound> byIndex,
      ErasureLayout layout,
      PartialManifest draft,
      List<String> spare) {
    var free = new ArrayList<>(spare);
    byIndex.values().forEach(shard -> free.remove(shard.copy().originId()));
    var locations = new ArrayList<ShardLocation>();
    for (int index = 0; index < layout.shards(); index++) {
      var shard = byIndex.get(index);
      locations.add(
          shard == null
              ? new ShardLocation(
                  index,
                  attempt(draft.writeId(), index).toString(),
                  free.isEmpty() ? "none" : free.removeFirst(),
                  "0".repeat(16),
                  false)
              : new ShardLocation(
                  index,
                  shard.copy().name().attemptId().toString(),
                  shard.copy().originId(),
                  shard.copy().incarnation(),
                  true,
                  shard.copy().packed()));
    }
    return locations;
  }
}
