package io.kintsugi.metadata.catalog.counter;

import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.StorageClass;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Where the durable copies of a segment's shards are. Segments with equal placements are counted
/// together, so a placement does not say which shard is which.
///
/// The stored text is `k` or `dead`, followed by one word per shard. Each word lists the shard's
/// copies: `2 a/01 b/01/damaged,d/07 c/01`. Deferred shards follow as `e/deferred`. Where classes
/// are involved, the first word is `k:storageClass` or `k:storageClass:assignedClass`.
///
/// @param dataShards 0 for a deleted segment or a copy that is garbage
/// @param shards the copies of each shard that has any
/// @param deferredOriginIds the destination of each shard that is yet to be uploaded
/// @param storageClass the class in which the segment was written
/// @param assignedClass that of the version which owns it, or null if it follows its bucket
public record SegmentPlacement(
    int dataShards,
    List<List<Copy>> shards,
    List<String> deferredOriginIds,
    String storageClass,
    @Nullable String assignedClass) {
  /// Ends the word of a deferred shard.
  public static final String DEFERRED_SUFFIX = "/" + ShardLocation.DEFERRED;

  /// One copy of a shard.
  ///
  /// @param damaged whether an open heal task has a damage report for the copy
  public record Copy(String originId, String incarnation, boolean damaged) {}

  public static SegmentPlacement parse(String text) {
    var words = text.split(" ", -1);
    var shards = new ArrayList<List<Copy>>(words.length);
    var deferred = new ArrayList<String>();
    for (int i = 1; i < words.length; i++) {
      var word = words[i];
      if (word.endsWith(DEFERRED_SUFFIX)) {
        deferred.add(parseCopy(word).originId());
      } else if (word.indexOf(',') < 0) {
        shards.add(List.of(parseCopy(word)));
      } else {
        shards.add(Stream.of(word.split(",", -1)).map(SegmentPlacement::parseCopy).toList());
      }
    }
    var head = words[0].split(":", -1);
    return new SegmentPlacement(
        head[0].equals("dead") ? 0 : Integer.parseInt(head[0]),
        shards,
        deferred,
        head.length > 1 ? head[1] : StorageClass.STANDARD,
        head.length > 2 ? head[2] : null);
  }

  private static Copy parseCopy(String text) {
    int first = text.indexOf('/');
    int second = text.indexOf('/', first + 1);
    var incarnation = text.substring(first + 1, second < 0 ? text.length() : second);
    return new Copy(text.substring(0, first), incarnation, second >= 0);
  }

  public boolean isLive() {
    return dataShards > 0;
  }
}
