package io.kintsugi.storage.origin.runtime;

import io.kintsugi.contract.origin.FileRateLimit;
import io.kintsugi.contract.tree.TreeContract;
import io.kintsugi.contract.tree.TreeContract.GetTree;
import io.kintsugi.core.RuntimeEnvironment;
import java.time.Duration;
import java.util.function.LongSupplier;

/// Supplies the current rate of a file operation. A large file can take hours, so the limit of its
/// tree is read again every second while the rate is in use. If that fails, the last value stays.
public final class FileRateSupplier implements LongSupplier {
  private static final Duration REFRESH_INTERVAL = Duration.ofSeconds(1);

  private final RuntimeEnvironment env;
  private FileRateLimit limit;
  private long refreshedNanos;

  public FileRateSupplier(RuntimeEnvironment env, FileRateLimit limit) {
    this.env = env;
    this.limit = limit;
    refreshedNanos = env.nanos();
  }

  @Override
  public long getAsLong() {
    var tree = limit.tree();
    if (tree != null && env.nanos() - refreshedNanos >= REFRESH_INTERVAL.toNanos()) {
      refreshedNanos = env.nanos();
      env.bus()
          .request(TreeContract.GET_TREE, new GetTree(tree))
          .onSuccess(current -> limit = current.rateLimit());
    }
    return limit.bytesPerSecond();
  }
}
