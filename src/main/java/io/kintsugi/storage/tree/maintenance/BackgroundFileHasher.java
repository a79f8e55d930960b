package io.kintsugi.storage.tree.maintenance;

import io.kintsugi.contract.origin.FileRateLimit;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.storage.tree.lookup.FileReplica;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Hashes equally sized replicas in the background to determine whether they are identical, one
/// file at a time per origin. When the queue is full, files are dropped; the next lookup submits
/// them again.
public final class BackgroundFileHasher {
  private static final Logger LOG = LoggerFactory.getLogger(BackgroundFileHasher.class);
  private static final int MAX_QUEUED = 10_000;

  private record HashTaskKey(String originId, String path, Fingerprint fingerprint) {}

  private final ReplicaVerifier replicaVerifier;
  private final FileRateLimit rateLimit;
  private final KeyedSerialExecutor originQueue = new KeyedSerialExecutor();
  private final Set<HashTaskKey> queued = new HashSet<>();

  public BackgroundFileHasher(ReplicaVerifier replicaVerifier, FileRateLimit rateLimit) {
    this.replicaVerifier = replicaVerifier;
    this.rateLimit = rateLimit;
  }

  /// Queues those replicas of one key that need hashing and share their size with another.
  public void submit(List<FileReplica> copies) {
    if (copies.size() < 2) {
      return;
    }
    var sizes =
        copies.stream()
            .collect(
                Collectors.groupingBy(
                    replica -> replica.fingerprint().sizeBytes(), Collectors.counting()));
    for (var copy : copies) {
      if (copy.needsHashing() && sizes.getOrDefault(copy.fingerprint().sizeBytes(), 0L) > 1) {
        enqueue(copy);
      }
    }
  }

  /// Queues a replica even if it has a hash.
  public void enqueue(FileReplica replica) {
    var key = new HashTaskKey(replica.originId(), replica.path(), replica.fingerprint());
    if (queued.size() < MAX_QUEUED && queued.add(key)) {
      originQueue
          .submit(key.originId(), () -> replicaVerifier.verify(replica, rateLimit))
          .onFailure(cause ->
              LOG.debug(
                  "Failed to hash file: origin={} path={} error={}",
                  key.originId(),
                  key.path(),
                  KintsugiException.from(cause).text()))
          .onComplete(_ -> queued.remove(key));
    }
  }
}
