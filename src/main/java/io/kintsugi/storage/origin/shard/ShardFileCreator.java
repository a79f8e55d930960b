package io.kintsugi.storage.origin.shard;

import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.io.IoTask;
import io.kintsugi.storage.origin.runtime.ShardOrigin;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Creates shard files. A link or file in place of a partition directory is damage that would block
/// every write to the partition, so it is replaced. The target of a link is left alone.
public final class ShardFileCreator {
  private static final Logger LOG = LoggerFactory.getLogger(ShardFileCreator.class);

  private ShardFileCreator() {}

  /// Runs `creation`, and once more if the partition of the shard had to be repaired. Blocks.
  public static StorageDriver.WriteHandle create(
      ShardOrigin origin, String name, IoTask<StorageDriver.WriteHandle> creation)
      throws DriverException {
    try {
      return creation.call();
    } catch (DriverException e) {
      var shard = StoragePaths.parse(name);
      if (e.isNotFound()
          && shard.isPresent()
          && repair(origin, StoragePaths.partitionPath(shard.get().partition()))) {
        return creation.call();
      }
      throw e;
    }
  }

  private static boolean repair(ShardOrigin origin, String directory) throws DriverException {
    var driver = origin.driver();
    var kind = driver.stat(directory).kind();
    if (kind != StorageDriver.Kind.FILE && kind != StorageDriver.Kind.OTHER) {
      return false;
    }
    LOG.warn("Replacing a link or file with a directory origin={} path={}", origin.id(), directory);
    driver.remove(directory);
    driver.createDirectory(directory);
    // The name of the previous directory may already count as durable.
    driver.flushDirectory(StoragePaths.OBJECTS);
    return true;
  }
}
