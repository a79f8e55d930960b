package io.kintsugi.origin.file;

import io.kintsugi.contract.origin.OriginFileReadContract.FileStamp;
import io.kintsugi.contract.origin.OriginFileWriteContract.BeginFile;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.origin.health.IoOperationType;
import io.kintsugi.origin.runtime.FileOrigin;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Receives a user file into a hidden temporary file until it is published or aborted. Requests
/// each buffer only after the previous one is written.
final class StagedFile {
  private static final Logger LOG = LoggerFactory.getLogger(StagedFile.class);

  /// Writeback starts after this many bytes, which keeps the final flush short.
  private static final long FLUSH_BYTES = 16 << 20;

  private final FileOrigin place;
  private final BeginFile request;
  private final Opened opened;
  private final StorageDriver.Publishing file;
  private final ByteStreamSource from;
  private final Promise<Void> filled = Promise.promise();
  private final Promise<Void> over = Promise.promise();
  private long writtenBytes;
  private long flushedBytes;
  private long touchedNanos;
  private boolean sealed;

  StagedFile(FileOrigin place, BeginFile request, Opened opened, ByteStreamSource from) {
    this.place = place;
    this.request = request;
    this.opened = opened;
    file = opened.file();
    this.from = from;
    touchedNanos = place.env().nanos();
  }

  /// The temporary file and the directories created for it, deepest first. Closing it removes those
  /// directories, which would otherwise block files of the same name.
  record Opened(StorageDriver driver, StorageDriver.Publishing file, List<String> made)
      implements StorageDriver.Opened {
    @Override
    public void close() throws DriverException {
      file.close();
      unmake(driver, made);
    }
  }

  private static void unmake(StorageDriver driver, List<String> made) {
    try {
      for (var directory : made) {
        driver.removeDirectory(directory);
      }
    } catch (DriverException e) {
      LOG.debug("Failed to remove staging directory error={}", e.fault().text());
    }
  }

  /// Fails with CONFLICT if the path or a parent exists with the wrong type. Blocks.
  static Opened open(FileOrigin place, BeginFile request) throws DriverException {
    var made = new ArrayList<String>();
    try {
      return new Opened(place.driver(), create(place, request, made), made);
    } catch (DriverException | KintsugiException e) {
      unmake(place.driver(), made);
      throw e;
    }
  }

  private static StorageDriver.Publishing create(
      FileOrigin place, BeginFile request, List<String> made) throws DriverException {
    var path = request.path();
    var within = request.within();
    FileStat.requireStanding(place, within);
    int from = within.isEmpty() ? 0 : within.length() + 1;
    for (int slash = path.indexOf('/', from); slash >= 0; slash = path.indexOf('/', slash + 1)) {
      var directory = path.substring(0, slash);
      if (makeDirectory(place, directory)) {
        made.addFirst(directory);
      }
    }
    if (place.hasDirectories()) {
      requireNoDirectory(place, path);
    }
    try {
      return place.driver().createReplacing(path, request.sizeBytes());
    } catch (DriverException e) {
      if (e.fault() instanceof DriverError.Exists) {
        throw taken(place, path + " is a directory", "file-is-folder");
      }
      throw e;
    }
  }

  private static KintsugiException taken(FileOrigin place, String why, String what) {
    return KintsugiException.of(
        FailureCode.CONFLICT, "Cannot write to origin " + place.id() + ": " + why, "what", what);
  }

  /// Returns false if the directory already exists.
  private static boolean makeDirectory(FileOrigin place, String directory) throws DriverException {
    if (place.hasDirectories() && isDirectory(place, directory)) {
      return false;
    }
    try {
      place.directories().make(directory);
      return true;
    } catch (DriverException e) {
      if (e.fault() instanceof DriverError.Exists) {
        throw taken(place, directory + " is not a directory", "folder-is-file");
      }
      throw e;
    }
  }

  /// Returns false if the path is missing. Fails with CONFLICT for a file or symbolic link.
  private static boolean isDirectory(FileOrigin place, String directory) throws DriverException {
    try {
      if (place.driver().stat(directory).kind() == StorageDriver.Kind.FOLDER) {
        return true;
      }
    } catch (DriverException e) {
      if (e.fault() instanceof DriverError.NotFound) {
        return false;
      }
      throw e;
    }
    throw taken(place, directory + " is not a directory", "folder-is-file");
  }

  private static void requireNoDirectory(FileOrigin place, String path) throws DriverException {
    try {
      if (place.driver().stat(path).kind() != StorageDriver.Kind.FILE) {
        throw taken(place, path + " is a directory or a symbolic link", "file-is-folder");
      }
    } catch (DriverException e) {
      if (!(e.fault() instanceof DriverError.NotFound)) {
        throw e;
      }
    }
  }

  String path() {
    return request.path();
  }

  long sizeBytes() {
    return request.sizeBytes();
  }

  long touchedNanos() {
    return touchedNanos;
  }

  /// Completes when the file is closed or aborted.
  Future<Void> over() {
    return over.future();
  }

  void fill() {
    from.pause();
    from.exceptionHandler(cause -> drop(KintsugiException.from(cause)));
    from.endHandler(_ -> filled.tryComplete());
    from.handler(this::arrived);
    from.fetch(1);
  }

  private void arrived(Buffer bytes) {
    touchedNanos = place.env().nanos();
    writtenBytes += bytes.length();
    if (writtenBytes > request.sizeBytes()) {
      drop(
          KintsugiException.of(FailureCode.INVALID_REQUEST, "Received more bytes than declared for " + request.path()));
      return;
    }
    boolean flush = writtenBytes - flushedBytes >= FLUSH_BYTES;
    if (flush) {
      flushedBytes = writtenBytes;
    }
    place
        .run(() -> {
          file.write(ZeroCopyBuffers.view(bytes));
          if (flush) {
            file.flushAhead();
          }
          return true;
        })
        .onSuccess(_ -> {
          touchedNanos = place.env().nanos();
          if (!over.future().isComplete()) {
            from.fetch(1);
          }
        })
        .onFailure(cause -> drop(place.fail(IoOperationType.WRITE, cause)));
  }

  /// Waits for the end of the stream, flushes the file and returns its size in bytes.
  Future<Long> seal() {
    return filled
        .future()
        .compose(_ -> {
          if (writtenBytes != request.sizeBytes()) {
            return Future.failedFuture(
                KintsugiException.of(
                    FailureCode.INVALID_REQUEST, "Received fewer bytes than declared for " + request.path()));
          }
          return place
              .run(() -> {
                file.flush();
                return true;
              })
              .recover(cause -> Future.failedFuture(place.fail(IoOperationType.WRITE, cause)));
        })
        .map(_ -> {
          sealed = true;
          touchedNanos = place.env().nanos();
          return writtenBytes;
        })
        .onFailure(cause -> drop(KintsugiException.from(cause)));
  }

  /// Makes the sealed file visible and its name durable. Blocks.
  FileStamp publish() throws DriverException {
    if (!sealed) {
      throw KintsugiException.of(FailureCode.CONFLICT, "Cannot publish " + request.path() + ": the file is not sealed", "what", "draft");
    }
    if (place.hasDirectories()) {
      place.directories().settle(request.path());
    }
    var time = request.modified();
    if (time != null) {
      FileStat.date(place, request.path(), file, time);
    }
    file.publish();
    try {
      place.driver().flushDirectory(UserFilePaths.directory(request.path()));
      return FileStat.of(place, request.path());
    } catch (DriverException e) {
      // The file is already visible, so the failure code must not imply that nothing was written.
      throw place.unavailable(
          "failed after publishing " + request.path() + ": " + e.fault().text());
    }
  }

  void close() {
    if (over.tryComplete()) {
      place.release(file);
    }
  }

  /// Cancels the stream and removes the temporary file and its new directories.
  void drop(KintsugiException reason) {
    if (over.tryComplete()) {
      place.release(opened);
      from.cancel(reason);
      filled.tryFail(reason);
    }
  }
}
