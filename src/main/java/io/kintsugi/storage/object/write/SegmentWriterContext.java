package io.kintsugi.storage.object.write;

import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.storage.object.read.ObjectReaderFactory;
import io.kintsugi.storage.object.support.DataPathConfig;

/// The settings and state shared by the segment writers of one verticle instance.
public record SegmentWriterContext(
    RuntimeEnvironment env,
    DataPathConfig config,
    KeyRing keys,
    PackPlacementCache packPlacements,
    PackWriteBatcher packBatcher,
    SlowShardMonitor slowShards,
    RemoteShardPlanner remoteShards,
    ObjectReaderFactory readers) {
  /// Returns a context whose shard files are read and written as background work.
  public SegmentWriterContext forRepairs() {
    return new SegmentWriterContext(
        env,
        config,
        keys,
        packPlacements,
        packBatcher,
        slowShards,
        remoteShards,
        readers.forRepairs());
  }

  /// Returns a context that can avoid origins without keeping clients from them.
  public SegmentWriterContext withOwnPackPlacements() {
    return new SegmentWriterContext(
        env,
        config,
        keys,
        new PackPlacementCache(env),
        packBatcher,
        slowShards,
        remoteShards,
        readers);
  }

  IoClass ioClass() {
    return readers.ioClass();
  }
}
