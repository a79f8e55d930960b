package io.kintsugi.metadata.catalog.counter;

import io.kintsugi.contract.model.shard.ShardLocation;
import java.util.List;
import java.util.stream.Stream;

/// Where the durable copies of a segment's shards are. Segments with equal placements are counted
/// together, so a placement does not say which shard is which.
///
/// The stored text is `k` or `dead`, followed by one word per shard. Each word lists the shard's
/// copies: `2 a/01 b/01/damaged,d/07 c/01`. Deferred shards follow as `e/deferred`.
///
/// @param dataShards 0 for a deleted segment or a copy that is garbage
/// @param shards the copies of each shard that has any
/// @param deferredOriginIds the destination of each shard that is yet to be uploaded
public record SegmentPlacement(
    int dataShards, List<List<Copy>> shards, List<String> deferredOriginIds) {
  /// Ends the word of a deferred shard.
  public static final String DEFERRED_SUFFIX = "/" + ShardLocation.DEFERRED;

  /// One copy of a shard.
  ///
  /// @param damaged whether an open heal task has a damage report for the copy
  public record Copy(String originId, String incarnation, boolean damaged) {}

  public static SegmentPlacement parse(String text) {
    var words = List.of(text.split(" ", -1));
    var shards =
        words.stream()
            .skip(1)
            .filter(word -> !word.endsWith(DEFERRED_SUFFIX))
            .map(word -> Stream.of(word.split(",", -1)).map(SegmentPlacement::parseCopy).toList())
            .toList();
    var deferred =
        words.stream()
            .filter(word -> word.endsWith(DEFERRED_SUFFIX))
            .map(word -> parseCopy(word).originId())
            .toList();
    return new SegmentPlacement(
        words.getFirst().equals("dead") ? 0 : Integer.parseInt(words.getFirst()), shards, deferred);
  }

  private static Copy parseCopy(String text) {
    var fields = text.split("/", -1);
    return new Copy(fields[0], fields[1], fields.length > 2);
  }

  public boolean isLive() {
    return dataShards > 0;
  }
}
