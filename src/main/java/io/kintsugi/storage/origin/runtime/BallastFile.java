package io.kintsugi.storage.origin.runtime;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.OriginGcContract.EnsureBallast;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.io.DriverErrorMapper;
import io.kintsugi.storage.origin.io.IoTask;
import io.vertx.core.Future;
import java.nio.ByteBuffer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// A file that only occupies space, and is deleted when a disk has no other space left.
///
/// Freeing space requires a journal write. The origin's reserve protects that write from this node,
/// but not from other programs that fill the same disk. The content is never read, and a file that
/// a crash left incomplete is written again.
public final class BallastFile {
  private static final Logger LOG = LoggerFactory.getLogger(BallastFile.class);
  private static final String PATH = JournalFileName.BALLAST_PATH;
  private static final long MAX_BYTES = 4L << 20;

  /// Journal files on a remote origin are not padded, and the line may be slow.
  private static final long MAX_REMOTE_BYTES = 256L << 10;

  private static final int RESERVE_DIVISOR = 16;
  private static final int BLOCK_BYTES = 256 * 1024;

  private BallastFile() {}

  /// Writes the file unless it is complete or the origin cannot take it. Object stores get none.
  public static Future<EmptyResponse> ensure(ShardOrigin origin, EnsureBallast request) {
    origin.requireOwned(request.incarnation());
    var driver = origin.driver();
    long maxBytes = origin.liveConfig.remote() ? MAX_REMOTE_BYTES : MAX_BYTES;
    long sizeBytes = Math.min(maxBytes, origin.liveConfig.reserveBytes() / RESERVE_DIVISOR);
    if (!driver.canAppend()
        || !origin.state().writable()
        || !origin.hasSpaceAboveReserve(sizeBytes)) {
      return Future.succeededFuture(new EmptyResponse());
    }
    // Zeros would occupy no space on a compressing file system.
    var block = new byte[BLOCK_BYTES];
    origin.env().random().nextBytes(block);
    return origin
        .runChecked(() -> {
          long existingBytes = existingBytes(driver);
          if (existingBytes >= sizeBytes) {
            return 0L;
          }
          write(driver, block, sizeBytes);
          return sizeBytes - existingBytes;
        })
        .onSuccess(origin::recordBytesWritten)
        .onFailure(cause ->
            LOG.warn(
                "Failed to write ballast file origin={} error={}",
                origin.id(),
                DriverErrorMapper.toFailure(origin.id(), cause).text()))
        .otherwiseEmpty()
        .map(new EmptyResponse());
  }

  private static void write(StorageDriver driver, byte[] block, long sizeBytes)
      throws DriverException {
    driver.remove(PATH);
    try (var file = driver.createAppending(PATH)) {
      for (long offset = 0; offset < sizeBytes; offset += block.length) {
        file.write(
            ByteBuffer.wrap(block, 0, (int) Math.min(block.length, sizeBytes - offset)), offset);
      }
      file.flush();
    }
  }

  /// Runs a repeatable task. If it runs out of space, deletes the file and runs it again. Blocks.
  public static <T> T releaseIfFull(StorageDriver driver, IoTask<T> task) throws DriverException {
    try {
      return task.call();
    } catch (DriverException e) {
      if (!(e.error() instanceof DriverError.NoSpace) || existingBytes(driver) == 0) {
        throw e;
      }
      driver.remove(PATH);
      driver.flushDirectory(JournalFileName.DIRECTORY);
      return task.call();
    }
  }

  private static long existingBytes(StorageDriver driver) throws DriverException {
    return IoTask.unlessMissing(() -> driver.sizeOf(PATH), 0L);
  }
}
