package io.kintsugi.storage.object.write;

import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.PartialManifest;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import org.jspecify.annotations.Nullable;

/// Accepts the data of one segment and writes its shards.
public interface SegmentSink {
  /// Consumes bytes up to the end of the segment and returns their number.
  int append(Buffer bytes, int from);

  /// Completes when more data may be appended.
  Future<Void> whenWritable();

  /// Replaces the attributes in the footer with others of the same length, before [#finish].
  void replaceAttributes(PartialManifest.Attributes attributes);

  /// Seals the fully appended segment. Completes when a quorum of shards is durable.
  Future<Segment> finish(@Nullable String etag, @Nullable String partMd5);

  /// Aborts the write. The reservation lists the shards that were already written.
  void abort(KintsugiException reason);
}
