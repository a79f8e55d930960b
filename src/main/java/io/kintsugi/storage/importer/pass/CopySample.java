package io.kintsugi.storage.importer.pass;

import io.kintsugi.common.throttle.TaskLimiter;
import io.kintsugi.contract.importer.CatalogImportContract.LocalVersion;
import io.kintsugi.storage.importer.source.SourceBucket;
import io.kintsugi.storage.importer.source.SourceVersion;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.List;
import java.util.random.RandomGenerator;

/// A uniform sample of the copies that the source has listed, to notice a loss that is still going
/// on. A survey has seen only a part of such a loss.
final class CopySample {
  private static final int SIZE = 16;

  private final RandomGenerator random;
  private final List<LocalVersion> copies = new ArrayList<>();
  private long offered;

  CopySample(RandomGenerator random) {
    this.random = random;
  }

  void offer(LocalVersion copy) {
    long slot = random.nextLong(++offered);
    if (copies.size() < SIZE) {
      copies.add(copy);
    } else if (slot < SIZE) {
      copies.set((int) slot, copy);
    }
  }

  /// Returns whether the source has lost a quarter of a full sample since it listed them.
  Future<Boolean> isShrinking(SourceBucket source) {
    int[] gone = {0};
    return TaskLimiter.forEach(
            copies,
            SIZE,
            copy ->
                source
                    .isDeleted(copy.key(), SourceVersion.idOf(copy))
                    .otherwise(true)
                    .onSuccess(missing -> gone[0] += missing ? 1 : 0))
        .map(_ -> gone[0] >= SIZE / 4);
  }
}
