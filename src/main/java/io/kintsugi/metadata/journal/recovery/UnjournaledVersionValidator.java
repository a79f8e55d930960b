package io.kintsugi.metadata.journal.recovery;

import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.contract.catalog.CatalogJournalContract.ImportVersion;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.core.Pure;
import io.kintsugi.core.format.PartialManifest;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.metadata.journal.recovery.RecoveryFooterReader.VerifiedShard;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Checks whether unjournaled shards form a complete object version: every segment must be present
/// with at least k intact shards that share one footer.
@Pure
final class UnjournaledVersionValidator {
  /// Either the version to adopt or the reason for rejecting it.
  record ValidationResult(
      String name, @Nullable ImportVersion version, @Nullable String rejection) {}

  private static final int ATTEMPT_SHIFT = 58;

  private UnjournaledVersionValidator() {}

  /// @param originIds origins to which missing shards may be assigned
  static ValidationResult validate(List<VerifiedShard> shards, List<String> originIds) {
    var first = shards.getFirst().manifest().draft();
    var name = first.bucket() + "/" + first.key() + " " + first.writeId();
    if (first.upload() != null) {
      return rejected(name, "part of a multipart upload; upload it again");
    }
    var bySegment = groupBy(shards, draft -> draft.segment().ordinal());
    var segments = new ArrayList<Segment>();
    long offset = 0;
    for (var segmentShards : bySegment.values()) {
      // A restriped or rewritten segment has several writes, any of which is sufficient.
      var writes = groupBy(segmentShards, draft -> draft.writeId().toString()).values();
      var segment = mostRedundantSegment(writes, segments.size(), offset, originIds);
      if (segment == null) {
        return rejected(name, "segment " + segments.size() + " is incomplete");
      }
      segments.add(segment);
      offset += segment.sizeBytes();
    }
    var last = bySegment.lastEntry().getValue().getFirst().manifest();
    if (!last.draft().segment().last()) {
      return rejected(name, "the last segment is missing");
    }
    return new ValidationResult(
        name, toAdoptRequest(last.draft(), last.etag(), offset, segments), null);
  }

  /// Returns an attempt id for a shard whose real one is unknown. It is unique within the write and
  /// above any counter that a session reaches.
  static WriteId syntheticAttemptId(WriteId writeId, int index) {
    return new WriteId(writeId.session(), writeId.counter() + ((index + 1L) << ATTEMPT_SHIFT));
  }

  private static ValidationResult rejected(String name, String reason) {
    return new ValidationResult(name, null, name + ": " + reason);
  }

  private static ImportVersion toAdoptRequest(
      PartialManifest draft, @Nullable String etag, long storedBytes, List<Segment> segments) {
    var attributes = draft.attributes();
    return new ImportVersion(
        draft.bucket(),
        draft.key(),
        Objects.requireNonNull(draft.version(), "manifest has no version"),
        VersionAttributes.fromFooterHeaders(
            new ObjectInfo(
                EncryptionMetadata.plaintextBytes(attributes.headers(), storedBytes),
                Objects.requireNonNull(etag, "last segment has no ETag"),
                attributes.contentType(),
                attributes.headers(),
                attributes.metadata(),
                draft.created())),
        segments,
        draft.created());
  }

  private static <K extends Comparable<K>> NavigableMap<K, List<VerifiedShard>> groupBy(
      List<VerifiedShard> shards, Function<PartialManifest, K> key) {
    return new TreeMap<>(
        shards.stream()
            .collect(Collectors.groupingBy(shard -> key.apply(shard.manifest().draft()))));
  }

  private static @Nullable Segment mostRedundantSegment(
      Collection<List<VerifiedShard>> writes, int ordinal, long offset, List<String> originIds) {
    Segment best = null;
    for (var shards : writes) {
      var segment = toSegment(shards, ordinal, offset, originIds);
      if (segment != null && (best == null || spareShards(segment) > spareShards(best))) {
        best = segment;
      }
    }
    return best;
  }

  private static long spareShards(Segment segment) {
    return segment.locations().stream().filter(ShardLocation::durable).count()
        - segment.layout().k();
  }

  private static @Nullable Segment toSegment(
      Collection<VerifiedShard> shards, int ordinal, long offset, List<String> originIds) {
    var reference = shards.iterator().next();
    var draft = reference.manifest().draft();
    boolean consistent =
        shards.stream()
            .allMatch(shard ->
                shard.footerSha256().equals(reference.footerSha256())
                    && shard.stored().sizeBytes() == reference.stored().sizeBytes());
    var layout = new ErasureLayout(draft.geometry().k(), draft.geometry().m());
    Map<Integer, VerifiedShard> byIndex = new HashMap<>();
    shards.forEach(shard -> byIndex.putIfAbsent(shard.stored().name().index(), shard));
    boolean contiguous = draft.segment().ordinal() == ordinal && draft.segment().offset() == offset;
    if (!consistent || !contiguous || byIndex.size() < layout.k()) {
      return null;
    }
    return new Segment(
        ordinal,
        draft.writeId().toString(),
        offset,
        draft.segment().sizeBytes(),
        layout,
        reference.footerBytes(),
        reference.footerSha256(),
        reference.manifest().shardSha256(),
        reference.stored().sizeBytes(),
        locations(byIndex, layout, draft, originIds));
  }

  /// Missing shards get an unwritten location, so that they are healed.
  private static List<ShardLocation> locations(
      Map<Integer, VerifiedShard> byIndex,
      ErasureLayout layout,
      PartialManifest draft,
      List<String> originIds) {
    var free = new ArrayList<>(originIds);
    byIndex.values().forEach(shard -> free.remove(shard.stored().originId()));
    var locations = new ArrayList<ShardLocation>();
    for (int index = 0; index < layout.shards(); index++) {
      var shard = byIndex.get(index);
      locations.add(
          shard == null
              ? new ShardLocation(
                  index,
                  syntheticAttemptId(draft.writeId(), index).toString(),
                  free.isEmpty() ? "none" : free.removeFirst(),
                  "0".repeat(16),
                  false)
              : new ShardLocation(
                  index,
                  shard.stored().name().attemptId().toString(),
                  shard.stored().originId(),
                  shard.stored().incarnation(),
                  true,
                  shard.stored().packed()));
    }
    return locations;
  }
}
