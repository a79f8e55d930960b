package io.kintsugi.origin.runtime;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.OriginJournalContract.AppendJournal;
import io.kintsugi.contract.origin.OriginJournalContract.JournalAppended;
import io.kintsugi.contract.origin.OriginJournalContract.JournalBytes;
import io.kintsugi.contract.origin.OriginJournalContract.JournalFile;
import io.kintsugi.contract.origin.OriginJournalContract.JournalFiles;
import io.kintsugi.contract.origin.OriginJournalContract.ReadJournal;
import io.kintsugi.contract.origin.OriginJournalContract.RemoveJournal;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.format.JournalFileName;
import io.kintsugi.format.JournalRecord;
import io.kintsugi.format.OriginMarker;
import io.kintsugi.origin.health.IoOperationType;
import io.vertx.core.Future;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Appends to, lists, reads and removes the catalog journal files on one origin. Files that this
/// process created stay open for appending; all others are never modified.
public final class JournalFileStore {
  private static final Logger LOG = LoggerFactory.getLogger(JournalFileStore.class);
  private static final int READ_BYTES_MAX =
      JournalRecord.HEADER_BYTES + JournalRecord.BODY_BYTES_MAX + JournalRecord.TRAILER_BYTES;

  private static final int PAGE_ENTRIES = 1000;

  /// Zeros written ahead of the last record, so that deletions can still be journaled on a full
  /// disk.
  private static final int AHEAD_BYTES = 256 * 1024;

  /// A file that is open for appending.
  ///
  /// @param sizeBytes the end of the last record
  /// @param allocatedBytes the end of the preallocated space
  /// @param syncEpoch the origin's sync epoch when the file was created
  private record Open(StorageDriver.Appending file, long sizeBytes, long madeBytes, int losses) {
    /// Appends a record and flushes it if the mode requires that. Blocks.
    Open append(ByteBuffer record, Manner manner) throws DriverException {
      long end = sizeBytes + record.remaining();
      long made = manner.ahead() ? makeRoom(end) : madeBytes;
      file.write(record, sizeBytes);
      CrashPoint.JOURNAL_WRITTEN.pass();
      if (manner.flush()) {
        file.flush();
      }
      CrashPoint.JOURNAL_FLUSHED.pass();
      return new Open(file, end, made, losses);
    }

    private long makeRoom(long end) throws DriverException {
      if (madeBytes - end >= AHEAD_BYTES / 2) {
        return madeBytes;
      }
      long from = Math.max(madeBytes, end);
      try {
        file.write(ByteBuffer.allocate((int) (end + AHEAD_BYTES - from)), from);
        return end + AHEAD_BYTES;
      } catch (DriverException e) {
        // The record itself may still fit; otherwise its own write fails.
        if (e.fault() instanceof DriverError.Full) {
          return madeBytes;
        }
        throw e;
      }
    }
  }

  /// How a record is written.
  ///
  /// @param last whether the file is closed afterwards
  private record Manner(boolean ahead, boolean flush, boolean last) {
    /// On a backend that cannot append, a flush completes the file. Each log record then becomes
    /// its own file, and a snapshot is flushed only at its end.
    static Manner of(boolean grows, boolean snapshot, boolean last) {
      return new Manner(
          grows && !snapshot && !last, grows || !snapshot || last, last || !(grows || snapshot));
    }
  }

  private final ShardOrigin origin;
  private final Map<String, Open> open = new HashMap<>();

  public JournalFileStore(ShardOrigin origin) {
    this.origin = origin;
  }

  /// The file is taken out of the map during the append, which excludes concurrent appends. It is
  /// put back only on success.
  public Future<JournalAppended> append(AppendJournal request) {
    var name = name(request.name());
    origin.requireAppendable(request.incarnation());
    var before = take(name.fileName());
    long size = before == null ? 0 : before.sizeBytes();
    if (size != request.offset()) {
      if (before != null) {
        origin.release(before.file());
      }
      throw KintsugiException.of(
          FailureCode.CONFLICT,
          "Cannot append to journal file " + request.name() + " at offset " + request.offset() + ": expected offset " + size);
    }
    if (before == null) {
      leaveOthers(name);
    }
    int losses = origin.losses();
    var manner = Manner.of(origin.driver().canAppend(), name.snapshot(), request.last());
    var bytes = request.bytes();
    var written =
        before == null
            ? origin.open(
                () -> create(name.path(), bytes, manner, losses),
                late -> origin.release(late.file()))
            : origin.open(() -> grow(name.path(), before, bytes, manner), _ -> {});
    return written.transform(done -> {
      if (done.failed()) {
        if (before != null) {
          origin.release(before.file());
        }
        return Future.failedFuture(origin.fail(IoOperationType.WRITE, done.cause()));
      }
      return appended(request, done.result(), manner);
    });
  }

  /// Discards a file from an earlier sync epoch. It would accept writes although its name may be
  /// lost or its disk replaced.
  private @Nullable Open take(String fileName) {
    var grown = open.remove(fileName);
    if (grown == null || grown.losses() == origin.losses()) {
      return grown;
    }
    origin.release(grown.file());
    return null;
  }

  /// A new log or snapshot file supersedes the open files of the same type, which would otherwise
  /// leak after a caller's timeout.
  private void leaveOthers(JournalFileName begun) {
    var left =
        open.keySet().stream()
            .filter(file ->
                JournalFileName.parse(file)
                    .filter(n -> n.snapshot() == begun.snapshot())
                    .isPresent())
            .toList();
    for (var file : left) {
      var grown = open.remove(file);
      if (grown != null) {
        origin.release(grown.file());
      }
    }
  }

  private Future<JournalAppended> appended(AppendJournal request, Open grown, Manner manner) {
    try {
      // Never acknowledge a write to a disk that has been replaced.
      origin.requireOurs(request.incarnation());
      if (grown.losses() != origin.losses()) {
        throw origin.unavailable("may have lost journal file " + request.name());
      }
    } catch (KintsugiException lost) {
      origin.release(grown.file());
      return Future.failedFuture(lost);
    }
    if (manner.last()) {
      origin.release(grown.file());
    } else {
      open.put(request.name(), grown);
    }
    origin.wrote(request.bytes().sizeBytes());
    return Future.succeededFuture(
        new JournalAppended(grown.sizeBytes(), manner.last() ? true : null));
  }

  private Open grow(String path, Open before, InlineBytes bytes, Manner manner)
      throws DriverException {
    var grown = before.append(bytes.view(), manner);
    // An open file still accepts writes after it is unlinked.
    if (origin.driver().canAppend() && origin.driver().sizeOf(path) < grown.sizeBytes()) {
      throw new DriverException(new DriverError.Io(path, "file is missing or truncated after a flush"));
    }
    return grown;
  }

  private Open create(String path, InlineBytes bytes, Manner manner, int losses)
      throws DriverException {
    var driver = origin.driver();
    var file = driver.canAppend() ? driver.createAppending(path) : inTurn(driver.createNew(path));
    try {
      var grown = new Open(file, 0, 0, losses).append(bytes.view(), manner);
      driver.flushDirectory(JournalFileName.DIRECTORY);
      driver.flushDirectory("");
      return grown;
    } catch (DriverException e) {
      file.close();
      throw e;
    }
  }

  /// Ignores positions, because records are written in order.
  private static StorageDriver.Appending inTurn(StorageDriver.Writing file) {
    return new StorageDriver.Appending() {
      @Override
      public void write(ByteBuffer bytes, long position) throws DriverException {
        file.write(bytes);
      }

      @Override
      public void flush() throws DriverException {
        file.flush();
      }

      @Override
      public void close() throws DriverException {
        file.close();
      }
    };
  }

  /// Does not require ownership. The caller checks the returned marker identity and authenticates
  /// the records.
  public Future<JournalFiles> list() {
    return origin.open(this::look, _ -> {}).recover(this::failed);
  }

  private JournalFiles look() throws DriverException {
    var marker = marker(origin.driver());
    var files = new ArrayList<JournalFile>();
    for (@Nullable String after = ""; after != null; ) {
      var page = page(origin.driver(), after);
      page.entries().stream()
          .filter(entry -> entry.kind() == StorageDriver.Kind.FILE)
          .filter(entry -> JournalFileName.parse(entry.name()).isPresent())
          .forEach(entry -> files.add(new JournalFile(entry.name(), entry.sizeBytes())));
      after = page.next();
    }
    return marker == null
        ? new JournalFiles(null, null, null, files)
        : new JournalFiles(marker.clusterId(), marker.originId(), marker.incarnation(), files);
  }

  private static StorageDriver.Page page(StorageDriver driver, String after)
      throws DriverException {
    try {
      return driver.list(JournalFileName.DIRECTORY, after, PAGE_ENTRIES);
    } catch (DriverException e) {
      if (e.fault() instanceof DriverError.NotFound) {
        return new StorageDriver.Page(List.of(), null);
      }
      throw e;
    }
  }

  private @Nullable OriginMarker marker(StorageDriver driver) throws DriverException {
    byte[] bytes;
    try {
      bytes = driver.readSmall(OriginMarker.FILE_NAME, OriginMarker.MAX_BYTES + 1);
    } catch (DriverException e) {
      if (e.fault() instanceof DriverError.NotFound) {
        return null;
      }
      throw e;
    }
    // Decode once to learn the cluster id, and again to verify the marker against it.
    var claimed =
        OriginMarker.decode(bytes, "", origin.keys())
                instanceof OriginMarker.Decoded.Foreign(var marker)
            ? marker.clusterId()
            : "";
    return OriginMarker.decode(bytes, claimed, origin.keys())
            instanceof OriginMarker.Decoded.Ours(var ours)
        ? ours
        : null;
  }

  public Future<JournalBytes> read(ReadJournal request) {
    var name = name(request.name());
    int length = request.lengthBytes();
    if (request.offset() < 0 || length < 1 || length > READ_BYTES_MAX) {
      throw KintsugiException.of(
          FailureCode.INVALID_REQUEST, "A journal read needs a non-negative offset and a length of 1 to " + READ_BYTES_MAX + " bytes");
    }
    return origin
        .open(() -> bytes(name.path(), request.offset(), length), _ -> {})
        .map(bytes -> new JournalBytes(InlineBytes.of(bytes)))
        .recover(this::failed);
  }

  private byte[] bytes(String path, long offset, int length) throws DriverException {
    try (var file = origin.driver().openRead(path)) {
      var buffer = ByteBuffer.allocate(length);
      int read = file.read(buffer, offset);
      return Arrays.copyOf(buffer.array(), read);
    }
  }

  /// Removes the named journal files, except those that are open for appending.
  public Future<EmptyResponse> remove(RemoveJournal request) {
    origin.requireAppendable(request.incarnation());
    request.names().forEach(JournalFileStore::name);
    var names = request.names().stream().filter(name -> !open.containsKey(name)).toList();
    return origin
        .open(
            () -> {
              for (var name : names) {
                origin.driver().remove(JournalFileName.DIRECTORY + "/" + name);
              }
              origin.driver().flushDirectory(JournalFileName.DIRECTORY);
              return new EmptyResponse();
            },
            _ -> {})
        .onSuccess(_ ->
            LOG.info(
                "Journal files removed origin={} names={} reason={}",
                origin.id(),
                names,
                request.evidence()))
        .recover(this::failed);
  }

  private <T> Future<T> failed(Throwable cause) {
    return Future.failedFuture(origin.fail(IoOperationType.WRITE, cause));
  }

  private static JournalFileName name(String fileName) {
    return JournalFileName.parse(fileName)
        .orElseThrow(() ->
            KintsugiException.of(
                FailureCode.INVALID_REQUEST, "Invalid journal file name: " + fileName));
  }
}
