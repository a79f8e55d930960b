package io.kintsugi.federation.maintenance;

import io.kintsugi.contract.origin.OriginFileReadContract.FileStamp;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.federation.lookup.FileReplica;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Hashes equally sized replicas in the background to determine whether they are identical, one
/// file at a time per origin. When the queue is full, files are dropped; the next lookup submits
/// them again.
public final class BackgroundFileHasher {
  private static final Logger LOG = LoggerFactory.getLogger(BackgroundFileHasher.class);
  private static final int WAITING_MAX = 10_000;

  private record Wanted(String originId, String path, FileStamp stamp) {
    static Wanted of(FileReplica seen) {
      return new Wanted(seen.source().originId(), seen.path(), seen.stamp());
    }
  }

  private final ReplicaVerifier proving;
  private final long bytesPerSecond;
  private final Map<String, Queue<FileReplica>> waiting = new HashMap<>();
  private final Set<Wanted> known = new HashSet<>();
  private final Set<String> busy = new HashSet<>();

  public BackgroundFileHasher(ReplicaVerifier proving, long bytesPerSecond) {
    this.proving = proving;
    this.bytesPerSecond = bytesPerSecond;
  }

  /// Queues those replicas of one key that need hashing and share their size with another.
  public void want(List<FileReplica> copies) {
    if (copies.size() < 2) {
      return;
    }
    var sizes =
        copies.stream()
            .collect(
                Collectors.groupingBy(seen -> seen.stamp().sizeBytes(), Collectors.counting()));
    for (var copy : copies) {
      if (copy.wantsReading() && sizes.getOrDefault(copy.stamp().sizeBytes(), 0L) > 1) {
        add(copy);
      }
    }
  }

  private void add(FileReplica seen) {
    if (known.size() < WAITING_MAX && known.add(Wanted.of(seen))) {
      var originId = seen.source().originId();
      waiting.computeIfAbsent(originId, _ -> new ArrayDeque<>()).add(seen);
      next(originId);
    }
  }

  private void next(String originId) {
    var queue = waiting.get(originId);
    if (queue == null || busy.contains(originId)) {
      return;
    }
    var seen = queue.poll();
    if (seen == null) {
      waiting.remove(originId);
      return;
    }
    busy.add(originId);
    proving
        .prove(seen, bytesPerSecond)
        .onFailure(cause ->
            LOG.debug(
                "Failed to hash file: origin={} path={} error={}",
                originId,
                seen.path(),
                KintsugiException.from(cause).text()))
        .onComplete(_ -> {
          known.remove(Wanted.of(seen));
          busy.remove(originId);
          next(originId);
        });
  }
}
