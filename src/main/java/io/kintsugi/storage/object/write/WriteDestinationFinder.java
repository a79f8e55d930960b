package io.kintsugi.storage.object.write;

import io.kintsugi.common.capacity.OverflowLevel;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.origin.OriginCapacityContract;
import io.kintsugi.contract.origin.OriginCapacityContract.GetPoolSpace;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.storage.object.support.BucketConfigCache;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.Comparator;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Finds the [WriteDestination] of each write.
///
/// A write skips the classes that are past their overflow level. It still tries them last, because
/// a level is no reason to fail.
final class WriteDestinationFinder {
  private static final long SPACE_TTL_NANOS = Duration.ofSeconds(1).toNanos();

  private final RuntimeEnvironment env;
  private final BucketConfigCache buckets;
  private @Nullable Future<Set<String>> pastLevel;
  private StorageClasses judgedClasses = StorageClasses.NONE;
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
    return findClassesPastLevel(classes)
        .map(skipped ->
            new WriteDestination(
                chain.getFirst().storageClass(),
                chain.stream()
                    .sorted(Comparator.comparing(each -> skipped.contains(each.storageClass())))
                    .toList()));
  }

  /// If the space is unknown, only a refused placement makes a write overflow.
  private Future<Set<String>> findClassesPastLevel(StorageClasses classes) {
    var cached = pastLevel;
    if (cached == null
        || !classes.equals(judgedClasses)
        || env.nanos() - requestedNanos > SPACE_TTL_NANOS) {
      requestedNanos = env.nanos();
      judgedClasses = classes;
      cached =
          env.bus()
              .request(OriginCapacityContract.GET_POOL_SPACE, new GetPoolSpace())
              .map(pool ->
                  classes.defined().stream()
                      .filter(each -> OverflowLevel.isExceeded(each, pool))
                      .map(StorageClass::name)
                      .collect(Collectors.toSet()))
              .otherwise(Set.of());
      pastLevel = cached;
    }
    return cached;
  }
}
