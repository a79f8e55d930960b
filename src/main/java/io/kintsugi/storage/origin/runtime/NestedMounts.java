package io.kintsugi.storage.origin.runtime;

import io.kintsugi.contract.tree.CatalogTreeContract;
import io.kintsugi.contract.tree.CatalogTreeContract.RecordMountPoints;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.vertx.core.Future;
import java.util.List;
import java.util.Map;

/// Remembers the file systems that were mounted below the root of a file origin, so that the empty
/// directory that one leaves behind, or another disk in its place, is not taken for the deletion of
/// its files.
///
/// The mount points are read from the catalog only while it is not fenced, because a lost or
/// outdated one could lack some.
public final class NestedMounts {
  private final RuntimeEnvironment env;
  private final String originId;
  private final StorageDriver driver;
  private final boolean visible;

  /// The identity of each file system by its mount point; empty if unknown.
  private volatile Map<String, String> recorded = Map.of();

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

  /// Records new mount points, and returns the recorded ones whose file system is not there.
  public Future<List<String>> findMissing() {
    if (!visible) {
      return Future.succeededFuture(List.of());
    }
    return listMounted()
        .compose(mounted ->
            (loaded && mounted.entrySet().stream().allMatch(this::isRecorded)
                    ? Future.<Void>succeededFuture()
                    : record(mounted, false))
                .map(_ ->
                    recorded.keySet().stream()
                        .filter(path -> isMissing(path, mounted))
                        .sorted()
                        .toList()));
  }

  private Future<Map<String, String>> listMounted() {
    return env.compute(() -> driver.listMountPoints(_ -> true));
  }

  private boolean isRecorded(Map.Entry<String, String> mount) {
    var known = recorded.get(mount.getKey());
    return known != null && (!known.isEmpty() || mount.getValue().isEmpty());
  }

  private boolean isMissing(String mountPoint, Map<String, String> mounted) {
    var known = recorded.getOrDefault(mountPoint, "");
    var found = mounted.get(mountPoint);
    return found == null || (!known.isEmpty() && !found.isEmpty() && !found.equals(known));
  }

  public boolean isEmpty() {
    return recorded.isEmpty();
  }

  /// Accepts that the missing file systems are gone for good.
  Future<Void> forgetMissing() {
    return visible
        ? listMounted().compose(mounted -> record(mounted, true))
        : Future.succeededFuture();
  }

  /// Gives a rebuilt catalog what only this process still knows.
  void recordAgain() {
    if (!recorded.isEmpty()) {
      record(recorded, false);
    }
  }

  private Future<Void> record(Map<String, String> identities, boolean forgetOthers) {
    return env.bus()
        .request(
            CatalogTreeContract.RECORD_MOUNT_POINTS,
            new RecordMountPoints(originId, identities, forgetOthers))
        .map(all -> {
          recorded = all.identities();
          loaded = true;
          return null;
        });
  }

  /// Fails with UNAVAILABLE if the path belongs to a file system that is no longer mounted. Blocks.
  void requireMounted(String path) throws DriverException {
    for (var mountPoint : recorded.keySet()) {
      if ((path + "/").startsWith(mountPoint + "/")
          && isMissing(mountPoint, driver.listMountPoints(mountPoint::equals))) {
        throw toFailure(mountPoint);
      }
    }
  }

  public KintsugiException toFailure(String mountPoint) {
    return KintsugiException.unavailable(
        ("The disk at %s on origin %s is no longer mounted, or another is in its place. Mount it, or run 'kintsugi origins"
                + " replace %s' if it is gone for good")
            .formatted(mountPoint, originId, originId),
        FailureReason.DIRECTORY_MISSING);
  }
}
