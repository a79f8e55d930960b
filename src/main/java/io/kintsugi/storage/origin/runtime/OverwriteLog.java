package io.kintsugi.storage.origin.runtime;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Makes overwriting a user file safe against crashes. Thread-safe and blocking.
///
/// A write changes the file's modification time until the driver restores it. After a crash in
/// between, the half-repaired file would pass for an edit, and be served and mirrored. Each write
/// is therefore preceded by a durable record of the time to restore. With that time back, the file
/// is still known to be corrupt, and its repair starts again.
public final class OverwriteLog {
  private static final Logger LOG = LoggerFactory.getLogger(OverwriteLog.class);
  private static final String DIRECTORY = UserFilePaths.RESERVED_PREFIX + "-repairs";
  private static final int MAX_RECORD_BYTES = 32 * 1024;

  /// A file that was modified longer after its record has been edited by someone else. Both times
  /// come from the clock of the file system.
  private static final Duration MAX_WRITE_DELAY = Duration.ofMinutes(1);

  /// Allows for file systems that round times down.
  private static final Duration MIN_WRITE_DELAY = Duration.ofSeconds(-2);

  private final StorageDriver driver;
  private volatile boolean writeFailed;

  OverwriteLog(StorageDriver driver) {
    this.driver = driver;
  }

  /// Like [StorageDriver#overwrite].
  public synchronized void overwrite(
      String path, StorageDriver.Entry expected, long position, ByteBuffer bytes)
      throws DriverException {
    var record = DIRECTORY + "/" + Digests.sha256Hex(path);
    driver.createPrivateDirectory(DIRECTORY);
    driver.flushDirectory("");
    driver.remove(record);
    driver.createSmall(record, (expected.modified() + "\n" + path + "\n").getBytes(UTF_8));
    try {
      driver.overwrite(path, expected, position, bytes);
    } catch (DriverException e) {
      // NotFound means that the file was changed by someone else, and not written to.
      if (e.isNotFound()) {
        remove(record);
      } else {
        writeFailed = true;
      }
      throw e;
    }
    remove(record);
  }

  private void remove(String record) throws DriverException {
    driver.remove(record);
    driver.flushDirectory(DIRECTORY);
  }

  /// Returns whether a write has failed and may have left its file with a new time. Does not block.
  boolean needsRecovery() {
    return writeFailed;
  }

  /// Restores the times of the files whose write was interrupted.
  synchronized void recover() throws DriverException {
    for (var name : listRecords()) {
      var record = DIRECTORY + "/" + name;
      try {
        restoreTime(record);
      } catch (DriverException e) {
        if (!(e.isNotFound() || e.error() instanceof DriverError.InvalidName)) {
          throw e;
        }
      } catch (DateTimeParseException _) {
        // The record is torn, so its write never started.
      }
      remove(record);
    }
    writeFailed = false;
  }

  /// A directory that this process may not read was not written by it.
  private List<String> listRecords() throws DriverException {
    try {
      return driver.list(DIRECTORY);
    } catch (DriverException e) {
      if (e.isNotFound() || e.error() instanceof DriverError.AccessDenied) {
        return List.of();
      }
      throw e;
    }
  }

  private void restoreTime(String record) throws DriverException {
    var text = new String(driver.readSmall(record, MAX_RECORD_BYTES), UTF_8);
    int separator = text.indexOf('\n');
    if (separator < 0 || separator >= text.length() - 2) {
      return;
    }
    var original = Instant.parse(text.substring(0, separator));
    var path = text.substring(separator + 1, text.length() - 1);
    if (!record.endsWith(Digests.sha256Hex(path))) {
      return;
    }
    var delay = Duration.between(driver.stat(record).modified(), driver.stat(path).modified());
    if (delay.compareTo(MIN_WRITE_DELAY) >= 0 && delay.compareTo(MAX_WRITE_DELAY) <= 0) {
      driver.restoreModifiedTime(path, original);
      LOG.info("Interrupted repair found path={}", path);
    }
  }
}
