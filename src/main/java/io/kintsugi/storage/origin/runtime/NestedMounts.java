package io.kintsugi.storage.origin.runtime;

import io.kintsugi.contract.tree.CatalogTreeContract;
import io.kintsugi.contract.tree.CatalogTreeContract.RecordMountPoints;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.vertx.core.Future;
import java.util.Collection;
import java.util.List;
import java.util.Set;

/// Remembers the file systems that were mounted below the root of a file origin, so that the empty
/// directory that one leaves behind is not taken for the deletion of its files.
///
/// The mount points are read from the catalog only while it is not fenced, because a lost or
/// outdated one could lack some.
public final class NestedMounts {
  private final RuntimeEnvironment env;
  private final String originId;
  private final StorageDriver driver;
  private final boolean visible;
  private volatile Set<String> recorded = Set.of();
  private boolean loaded;

  /// @param visible whether the origin is on this machine's file system, whose mounts can be seen
  NestedMounts(RuntimeEnvironment env, String originId, StorageDriver driver, boolean visible) {
    this.env = env;
    this.originId = originId;
    this.driver = driver;
    this.visible = visible;
  }

  /// Completes once the recorded mount points are known.
  public Future<?> load() {
    return loaded ? Future.succeededFuture() : findMissing();
  }

  /// Records new mount points, and returns the recorded ones at which nothing is mounted.
  public Future<List<String>> findMissing() {
    if (!visible) {
      return Future.succeededFuture(List.of());
    }
    return env.compute(driver::listMountPoints)
        .compose(mounted ->
            (loaded && recorded.containsAll(mounted)
                    ? Future.<Void>succeededFuture()
                    : record(mounted, false))
                .map(_ ->
                    recorded.stream().filter(path -> !mounted.contains(path)).sorted().toList()));
  }

  public boolean isEmpty() {
    return recorded.isEmpty();
  }

  /// Accepts that the missing file systems are gone for good.
  Future<Void> forgetMissing() {
    return visible
        ? env.compute(driver::listMountPoints).compose(mounted -> record(mounted, true))
        : Future.succeededFuture();
  }

  /// Gives a rebuilt catalog what only this process still knows.
  void recordAgain() {
    if (!recorded.isEmpty()) {
      record(recorded, false);
    }
  }

  private Future<Void> record(Collection<String> paths, boolean forgetOthers) {
    return env.bus()
        .request(
            CatalogTreeContract.RECORD_MOUNT_POINTS,
            new RecordMountPoints(originId, List.copyOf(paths), forgetOthers))
        .map(all -> {
          recorded = Set.copyOf(all.paths());
          loaded = true;
          return null;
        });
  }

  /// Fails with UNAVAILABLE if the path belongs to a file system that is no longer mounted. Blocks.
  void requireMounted(String path) throws DriverException {
    for (var mountPoint : recorded) {
      if ((path + "/").startsWith(mountPoint + "/")
          && !driver.listMountPoints().contains(mountPoint)) {
        throw toFailure(mountPoint);
      }
    }
  }

  public KintsugiException toFailure(String mountPoint) {
    return KintsugiException.unavailable(
        ("The disk at %s on origin %s is no longer mounted. Mount it, or run 'kintsugi origins"
                + " replace %s' if it is gone for good")
            .formatted(mountPoint, originId, originId),
        FailureReason.DIRECTORY_MISSING);
  }
}
