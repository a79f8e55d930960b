package io.kintsugi.storage.object.write;

import io.kintsugi.common.capacity.PoolCapacity;
import io.kintsugi.common.capacity.PoolCapacity.RawSpace;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.origin.OriginCapacityContract;
import io.kintsugi.contract.origin.OriginCapacityContract.GetPoolSpace;
import io.kintsugi.contract.origin.OriginCapacityContract.PoolSpace;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.storage.object.support.BucketConfigCache;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Finds the [WriteDestination] of each write.
///
/// A write skips the classes that it would fill beyond their overflow level. It still tries them
/// last, because a level is no reason to fail.
final class WriteDestinationFinder {
  private static final long SPACE_TTL_NANOS = Duration.ofSeconds(1).toNanos();

  private final RuntimeEnvironment env;
  private final BucketConfigCache buckets;
  private @Nullable Future<Map<String, RawSpace>> spaceByClass;
  private long requestedNanos;

  WriteDestinationFinder(RuntimeEnvironment env, BucketConfigCache buckets) {
    this.env = env;
    this.buckets = buckets;
  }

  Future<WriteDestination> find(WriteJob job) {
    var bucket = buckets.get(job.bucket());
    return buckets
        .storageClasses()
        .compose(classes -> bucket.compose(found -> find(job, found, classes)));
  }

  private Future<WriteDestination> find(WriteJob job, Bucket bucket, StorageClasses classes) {
    if (classes.isEmpty() && bucket.storageClass().equals(StorageClass.STANDARD)) {
      return Future.succeededFuture(WriteDestination.of(bucket));
    }
    var chain =
        classes.overflowChain(classes.target(job.assignedClass(), bucket)).stream()
            .map(name -> classes.apply(name, bucket))
            .toList();
    if (chain.size() == 1) {
      return Future.succeededFuture(WriteDestination.of(chain.getFirst()));
    }
    return loadSpace()
        .map(space ->
            new WriteDestination(
                chain.getFirst().storageClass(),
                chain.stream()
                    .sorted(
                        Comparator.comparing(each ->
                            passesLevel(job, each, classes, space.get(each.storageClass()))))
                    .toList()));
  }

  private static boolean passesLevel(
      WriteJob job, Bucket inClass, StorageClasses classes, @Nullable RawSpace space) {
    var defined = classes.find(inClass.storageClass());
    var overflow = defined == null ? null : defined.overflow();
    if (overflow == null || space == null || space.totalBytes() <= 0) {
      return false;
    }
    var geometry = RedundancyPolicy.of(inClass).geometry(job.storedBytes());
    double addedBytes = (double) job.storedBytes() * geometry.n() / geometry.k();
    return space.totalBytes() - space.freeBytes() + addedBytes
        > space.totalBytes() / 100.0 * overflow.percent();
  }

  /// If the space is unknown, only a refused placement makes a write overflow.
  private Future<Map<String, RawSpace>> loadSpace() {
    var cached = spaceByClass;
    if (cached == null || env.nanos() - requestedNanos > SPACE_TTL_NANOS) {
      requestedNanos = env.nanos();
      cached =
          env.bus()
              .request(OriginCapacityContract.GET_POOL_SPACE, new GetPoolSpace())
              .map(WriteDestinationFinder::sumByClass)
              .otherwise(Map.of());
      spaceByClass = cached;
    }
    return cached;
  }

  private static Map<String, RawSpace> sumByClass(PoolSpace pool) {
    var sums = new HashMap<String, RawSpace>();
    pool.origins().stream()
        .collect(Collectors.groupingBy(origin -> origin.state().storageClass()))
        .forEach((name, origins) ->
            sums.put(
                name, new PoolCapacity(new PoolSpace(origins, pool.minReplicas())).rawSpace()));
    return sums;
  }
}
