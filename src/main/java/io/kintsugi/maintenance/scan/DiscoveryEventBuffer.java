package io.kintsugi.maintenance.scan;

import io.kintsugi.contract.catalog.CatalogScanSelectionContract;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.DescribeObjects;
import io.kintsugi.contract.maintenance.ScanContract;
import io.kintsugi.contract.maintenance.ScanContract.ObjectsDiscovered;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.vertx.core.Future;
import java.util.ArrayDeque;
import java.util.List;

/// Collects the objects that scans check and publishes them in batches.
///
/// Events are hints and must not slow a scan down, so objects that exceed the capacity between two
/// flushes are only counted.
final class DiscoveryEventBuffer {
  private static final int OBJECTS_PER_EVENT = 500;

  private final RuntimeEnvironment env;
  private final ArrayDeque<String> writeIds = new ArrayDeque<>();
  private long omitted;
  private boolean flushing;

  DiscoveryEventBuffer(RuntimeEnvironment env) {
    this.env = env;
  }

  /// @param firstSegments the write id of each object's first segment
  void add(List<String> firstSegments, int capacity) {
    int accepted = Math.clamp((long) capacity - writeIds.size(), 0, firstSegments.size());
    writeIds.addAll(firstSegments.subList(0, accepted));
    omitted += firstSegments.size() - accepted;
  }

  void flush() {
    if (!flushing) {
      flushing = true;
      var batches = SequentialFutures.partition(List.copyOf(writeIds), OBJECTS_PER_EVENT);
      writeIds.clear();
      SequentialFutures.forEach(batches, this::publish).onComplete(_ -> flushing = false);
    }
  }

  private Future<?> publish(List<String> batch) {
    return env.bus()
        .request(CatalogScanSelectionContract.DESCRIBE_OBJECTS, new DescribeObjects(batch))
        .onSuccess(described -> {
          env.bus()
              .publish(
                  ScanContract.OBJECTS_DISCOVERED,
                  new ObjectsDiscovered(described.objects(), omitted));
          omitted = 0;
        })
        .onFailure(_ -> omitted += batch.size())
        .otherwiseEmpty();
  }
}
