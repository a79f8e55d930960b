package io.kintsugi.storage.origin.runtime;

import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.storage.origin.io.IoStream;
import io.vertx.core.Future;
import java.util.LinkedHashMap;
import java.util.SequencedMap;
import java.util.function.Function;

/// Relates the requests of scans on one origin to each other. Confined to the origin's context.
public final class ScanStreams {
  private static final int MAX_STREAMS = 256;

  private final Function<IoClass, IoStream> factory;
  private final SequencedMap<Long, IoStream> streams = new LinkedHashMap<>();
  private Future<?> partitionsDone = Future.succeededFuture();

  ScanStreams(Function<IoClass, IoStream> factory) {
    this.factory = factory;
  }

  /// Returns the stream of a scan task, which keeps its turn on the disk between its requests.
  public IoStream forTask(long scanTaskId) {
    if (streams.size() > MAX_STREAMS) {
      streams.pollFirstEntry();
    }
    return streams.computeIfAbsent(scanTaskId, _ -> factory.apply(IoClass.SCAN));
  }

  /// Queues the check of a partition, and returns a future for the end of all earlier ones.
  public Future<?> enqueuePartition(Future<?> done) {
    var earlier = partitionsDone;
    partitionsDone = earlier.compose(_ -> done.otherwiseEmpty());
    return earlier;
  }
}
