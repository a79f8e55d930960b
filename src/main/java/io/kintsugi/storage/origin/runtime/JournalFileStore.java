package io.kintsugi.storage.origin.runtime;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.OriginJournalContract.AppendJournal;
import io.kintsugi.contract.origin.OriginJournalContract.JournalAppended;
import io.kintsugi.contract.origin.OriginJournalContract.JournalBytes;
import io.kintsugi.contract.origin.OriginJournalContract.JournalFile;
import io.kintsugi.contract.origin.OriginJournalContract.JournalFiles;
import io.kintsugi.contract.origin.OriginJournalContract.ReadJournal;
import io.kintsugi.contract.origin.OriginJournalContract.RemoveJournal;
import io.kintsugi.contract.origin.OriginJournalContract.WriteMembership;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.JournalRecord;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.support.OperationBudget;
import io.kintsugi.storage.origin.health.IoOperationType;
import io.kintsugi.storage.origin.io.DriverErrorMapper;
import io.kintsugi.storage.origin.io.IoStream;
import io.kintsugi.storage.origin.io.IoTask;
import io.vertx.core.Future;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.EnumMap;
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
  private static final int MAX_READ_BYTES = JournalRecord.recordBytes(JournalRecord.MAX_BODY_BYTES);

  private static final int PAGE_ENTRIES = 1000;
  private static final int MAX_MEMBERSHIP_BYTES = 1024 * 1024;

  /// Zeros written ahead of the last record, so that deletions can still be journaled on a full
  /// disk. Not on a remote origin, where sending them can take longer than an append may.
  private static final int PREALLOCATE_BYTES = 256 * 1024;

  /// A file that is open for appending.
  ///
  /// @param sizeBytes the end of the last record
  /// @param allocatedBytes the end of the preallocated space
  /// @param syncEpoch the origin's sync epoch when the file was created
  private record OpenFile(
      StorageDriver.AppendHandle file, long sizeBytes, long allocatedBytes, int syncEpoch) {
    /// Appends a record and flushes it if the mode requires that. Blocks.
    OpenFile append(ByteBuffer record, AppendMode mode) throws DriverException {
      long end = sizeBytes + record.remaining();
      long allocated = mode.preallocate() ? preallocate(end) : allocatedBytes;
      file.write(record, sizeBytes);
      CrashPoint.JOURNAL_WRITTEN.hit();
      if (mode.flush()) {
        file.flush();
      }
      CrashPoint.JOURNAL_FLUSHED.hit();
      return new OpenFile(file, end, allocated, syncEpoch);
    }

    private long preallocate(long end) throws DriverException {
      if (allocatedBytes - end >= PREALLOCATE_BYTES / 2) {
        return allocatedBytes;
      }
      long start = Math.max(allocatedBytes, end);
      try {
        file.write(ByteBuffer.allocate((int) (end + PREALLOCATE_BYTES - start)), start);
        return end + PREALLOCATE_BYTES;
      } catch (DriverException e) {
        // The record itself may still fit; otherwise its own write fails.
        if (e.error() instanceof DriverError.NoSpace) {
          return allocatedBytes;
        }
        throw e;
      }
    }
  }

  /// How a record is written.
  ///
  /// @param last whether the file is closed afterwards
  private record AppendMode(boolean preallocate, boolean flush, boolean last) {
    /// On a backend that cannot append, a flush completes the file. Each log record then becomes
    /// its own file, and a snapshot is flushed only at its end.
    static AppendMode of(boolean canAppend, boolean remote, boolean snapshot, boolean last) {
      return new AppendMode(
          canAppend && !remote && !snapshot && !last,
          canAppend || !snapshot || last,
          last || !(canAppend || snapshot));
    }
  }

  private final ShardOrigin origin;
  private final Map<String, OpenFile> openFiles = new HashMap<>();
  private final Map<IoClass, IoStream> readStreams = new EnumMap<>(IoClass.class);

  /// A caller that has timed out, or has lost its lease, may overlap with the next one.
  private final KeyedSerialExecutor membershipWrites = new KeyedSerialExecutor();

  public JournalFileStore(ShardOrigin origin) {
    this.origin = origin;
  }

  /// An earlier release would misread the record, so the marker must lock it out first.
  public Future<JournalAppended> append(AppendJournal request) {
    if (!origin.keyState().hasOlderFormat()) {
      return appendRecord(request);
    }
    origin.requireAppendable(request.incarnation());
    return origin
        .check()
        .compose(_ -> {
          if (origin.keyState().hasOlderFormat()) {
            throw origin.unavailable("has not been upgraded: its marker could not be replaced");
          }
          return appendRecord(request);
        });
  }

  /// The file is taken out of the map during the append, which excludes concurrent appends. It is
  /// put back only on success.
  private Future<JournalAppended> appendRecord(AppendJournal request) {
    var name = parseName(request.name());
    origin.requireAppendable(request.incarnation());
    var existing = takeOpenFile(name.fileName());
    long size = existing == null ? 0 : existing.sizeBytes();
    if (size != request.offset()) {
      if (existing != null) {
        origin.closeAsync(existing.file());
      }
      throw KintsugiException.conflict(
          "Cannot append to journal file %s at offset %s: expected offset %s"
              .formatted(request.name(), request.offset(), size));
    }
    if (existing == null) {
      closeSuperseded(name);
    }
    int syncEpoch = origin.syncEpoch();
    boolean remote = origin.liveConfig.remote();
    var mode = AppendMode.of(origin.driver().canAppend(), remote, name.snapshot(), request.last());
    var bytes = request.bytes();
    var written =
        existing == null
            ? origin.runChecked(
                withBallast(name, () -> create(name.path(), bytes, mode, syncEpoch)),
                lateResult -> origin.closeAsync(lateResult.file()))
            : origin.runChecked(
                withBallast(name, () -> appendToFile(name.path(), existing, bytes, mode)));
    return written.transform(result -> {
      if (result.failed()) {
        if (existing != null) {
          origin.closeAsync(existing.file());
        }
        return Future.failedFuture(origin.recordFailure(IoOperationType.WRITE, result.cause()));
      }
      return acknowledge(request, result.result(), mode);
    });
  }

  /// Closes the files that wait for their next record. An append to one of them then fails, and the
  /// journal starts a new file.
  public void closeIdleFiles() {
    openFiles.values().forEach(openFile -> origin.closeAsync(openFile.file()));
    openFiles.clear();
  }

  /// Only change records may use the ballast, because deletes do not wait for snapshots.
  private IoTask<OpenFile> withBallast(JournalFileName name, IoTask<OpenFile> write) {
    return name.snapshot() ? write : () -> BallastFile.releaseIfFull(origin.driver(), write);
  }

  /// Discards a file from an earlier sync epoch. It would accept writes although its name may be
  /// lost or its disk replaced.
  private @Nullable OpenFile takeOpenFile(String fileName) {
    var openFile = openFiles.remove(fileName);
    if (openFile == null || openFile.syncEpoch() == origin.syncEpoch()) {
      return openFile;
    }
    origin.closeAsync(openFile.file());
    return null;
  }

  /// A new log or snapshot file supersedes the open files of the same type, which would otherwise
  /// leak after a caller's timeout.
  private void closeSuperseded(JournalFileName newFile) {
    var superseded =
        openFiles.keySet().stream()
            .filter(file ->
                JournalFileName.parse(file)
                    .filter(n -> n.snapshot() == newFile.snapshot())
                    .isPresent())
            .toList();
    for (var file : superseded) {
      var openFile = openFiles.remove(file);
      if (openFile != null) {
        origin.closeAsync(openFile.file());
      }
    }
  }

  private Future<JournalAppended> acknowledge(
      AppendJournal request, OpenFile openFile, AppendMode mode) {
    try {
      // Never acknowledge a write to a disk that has been replaced.
      origin.requireOwned(request.incarnation());
      if (openFile.syncEpoch() != origin.syncEpoch()) {
        throw origin.unavailable("may have lost journal file " + request.name());
      }
    } catch (KintsugiException e) {
      origin.closeAsync(openFile.file());
      return Future.failedFuture(e);
    }
    // A snapshot is sent in several appends, and ends by itself.
    boolean closes = mode.last() || (origin.isReleased() && !parseName(request.name()).snapshot());
    if (closes) {
      origin.closeAsync(openFile.file());
    } else {
      openFiles.put(request.name(), openFile);
    }
    origin.recordBytesWritten(request.bytes().sizeBytes());
    return Future.succeededFuture(new JournalAppended(openFile.sizeBytes(), closes ? true : null));
  }

  private OpenFile appendToFile(String path, OpenFile existing, InlineBytes bytes, AppendMode mode)
      throws DriverException {
    var openFile = existing.append(bytes.view(), mode);
    // An open file still accepts writes after it is unlinked.
    if (origin.driver().canAppend() && origin.driver().sizeOf(path) < openFile.sizeBytes()) {
      throw DriverException.io(path, "file is missing or truncated after a flush");
    }
    return openFile;
  }

  private OpenFile create(String path, InlineBytes bytes, AppendMode mode, int syncEpoch)
      throws DriverException {
    var driver = origin.driver();
    var file =
        driver.canAppend()
            ? driver.createAppending(path)
            : asSequentialAppender(driver.createNew(path));
    try {
      var openFile = new OpenFile(file, 0, 0, syncEpoch).append(bytes.view(), mode);
      driver.flushDirectory(JournalFileName.DIRECTORY);
      driver.flushDirectory("");
      return openFile;
    } catch (DriverException e) {
      file.close();
      if (e.error() instanceof DriverError.NoSpace) {
        // Nothing in it was acknowledged, and a retry needs the name.
        driver.remove(path);
      }
      throw e;
    }
  }

  /// Ignores positions, because records are written in order.
  private static StorageDriver.AppendHandle asSequentialAppender(StorageDriver.WriteHandle file) {
    return new StorageDriver.AppendHandle() {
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
    return origin
        .runChecked(this::listFiles)
        .compose(files ->
            files.clusterId() == null || origin.keyState().hasSeen(files.markerIncarnation())
                ? Future.succeededFuture(files)
                // The disk is new, and only a probe loads the keys with which it can be read.
                : origin.check().compose(_ -> origin.runChecked(this::listFiles)))
        .recover(this::recordFailure);
  }

  private JournalFiles listFiles() throws DriverException {
    var marker = readMarker(origin.driver());
    var files = new ArrayList<JournalFile>();
    var budget = new OperationBudget(JournalFileName.DIRECTORY);
    for (@Nullable String after = ""; after != null; ) {
      var page = listPage(origin.driver(), after);
      budget.recordResponse(!page.entries().isEmpty());
      for (var entry : page.entries()) {
        if (entry.kind() == StorageDriver.Kind.FILE
            && JournalFileName.parse(entry.name()).isPresent()) {
          files.add(
              new JournalFile(budget.retain(entry.name()), entry.sizeBytes(), entry.modified()));
        }
      }
      after = page.next();
    }
    return marker == null
        ? new JournalFiles(null, null, null, files, readMembership())
        : new JournalFiles(
            marker.clusterId(), marker.originId(), marker.incarnation(), files, readMembership());
  }

  private @Nullable InlineBytes readMembership() {
    var bytes = readIfValid(JournalFileName.MEMBERSHIP_PATH);
    return bytes == null ? readIfValid(JournalFileName.SPARE_MEMBERSHIP_PATH) : bytes;
  }

  /// An unreadable membership file must not make the journal beside it unreadable.
  private @Nullable InlineBytes readIfValid(String path) {
    try {
      var bytes = origin.driver().readSmall(path, MAX_MEMBERSHIP_BYTES);
      return JournalRecord.decode(bytes, 0, bytes.length, origin.keys())
              instanceof JournalRecord.Decoded.Ok
          ? InlineBytes.of(bytes)
          : null;
    } catch (DriverException e) {
      LOG.debug("Membership file not read origin={} error={}", origin.id(), e.error().describe());
      return null;
    }
  }

  /// Keeps a spare file while it replaces the membership file, because not every SFTP server can
  /// rename one file over another. A spare that a crash has left may be the only valid file, so it
  /// is not overwritten.
  public Future<EmptyResponse> writeMembership(WriteMembership request) {
    origin.requireAppendable(request.incarnation());
    var driver = origin.driver();
    var content = request.bytes().toByteArray();
    var spare = JournalFileName.SPARE_MEMBERSHIP_PATH;
    IoTask<EmptyResponse> replace =
        () -> {
          if (readIfValid(spare) == null) {
            driver.remove(spare);
            driver.createSmall(spare, content);
          } else {
            driver.flushFile(spare);
            driver.flushDirectory(JournalFileName.DIRECTORY);
          }
          driver.remove(JournalFileName.MEMBERSHIP_PATH);
          driver.createSmall(JournalFileName.MEMBERSHIP_PATH, content);
          driver.flushDirectory("");
          driver.remove(spare);
          return new EmptyResponse();
        };
    return membershipWrites.submit(() -> origin.runChecked(replace)).recover(this::recordFailure);
  }

  private static StorageDriver.Page listPage(StorageDriver driver, String after)
      throws DriverException {
    return IoTask.unlessMissing(
        () -> driver.list(JournalFileName.DIRECTORY, after, PAGE_ENTRIES),
        new StorageDriver.Page(List.of(), null));
  }

  private @Nullable OriginMarker readMarker(StorageDriver driver) throws DriverException {
    byte[] bytes;
    try {
      bytes = driver.readSmall(OriginMarker.FILE_NAME, OriginMarker.MAX_BYTES + 1);
    } catch (DriverException e) {
      if (e.isNotFound()) {
        return null;
      }
      throw e;
    }
    return OriginMarker.decodeAnyCluster(bytes, origin.keys())
            instanceof OriginMarker.Decoded.Authentic(var verified)
        ? verified
        : null;
  }

  public Future<JournalBytes> read(ReadJournal request) {
    var name = parseName(request.name());
    int length = request.lengthBytes();
    if (request.offset() < 0 || length < 1 || length > MAX_READ_BYTES) {
      throw KintsugiException.invalid(
          "A journal read needs a non-negative offset and a length of 1 to "
              + MAX_READ_BYTES
              + " bytes");
    }
    var ioClass = request.ioClass();
    return readStreams
        .computeIfAbsent(ioClass, origin::newStream)
        .read(length, origin.checked(() -> readRange(name.path(), request, ioClass)))
        .map(bytes -> new JournalBytes(InlineBytes.of(bytes)))
        .recover(cause -> {
          var failure = origin.recordFailure(IoOperationType.WRITE, cause);
          boolean badSector =
              ioClass != IoClass.CLIENT
                  && !origin.liveConfig.remote()
                  && DriverErrorMapper.driverError(cause) instanceof DriverError.Io;
          throw badSector ? KintsugiException.of(FailureCode.CORRUPT, failure.text()) : failure;
        });
  }

  private byte[] readRange(String path, ReadJournal range, IoClass ioClass) throws DriverException {
    var driver = origin.driver();
    try (var file = ioClass == IoClass.CLIENT ? driver.openRead(path) : driver.openUncached(path)) {
      var buffer = ByteBuffer.allocate(range.lengthBytes());
      int read = file.read(buffer, range.offset());
      return read == range.lengthBytes() ? buffer.array() : Arrays.copyOf(buffer.array(), read);
    }
  }

  /// Removes the named journal files, except those that are open for appending.
  public Future<EmptyResponse> remove(RemoveJournal request) {
    origin.requireAppendable(request.incarnation());
    request.names().forEach(JournalFileStore::parseName);
    for (var name : request.names()) {
      // No record can follow in a file of an earlier generation.
      if (parseName(name).generation() < origin.keys().generations().active()
          && openFiles.containsKey(name)) {
        origin.closeAsync(openFiles.remove(name).file());
      }
    }
    var names = request.names().stream().filter(name -> !openFiles.containsKey(name)).toList();
    return origin
        .runChecked(() -> {
          for (var name : names) {
            origin.driver().remove(JournalFileName.DIRECTORY + "/" + name);
          }
          origin.driver().flushDirectory(JournalFileName.DIRECTORY);
          return new EmptyResponse();
        })
        .onSuccess(_ ->
            LOG.info(
                "Journal files removed origin={} names={} reason={}",
                origin.id(),
                names,
                request.reason()))
        .recover(cause -> Future.failedFuture(origin.recordRemovalFailure(cause)));
  }

  private <T> Future<T> recordFailure(Throwable cause) {
    return Future.failedFuture(origin.recordFailure(IoOperationType.WRITE, cause));
  }

  private static JournalFileName parseName(String fileName) {
    return JournalFileName.parse(fileName)
        .orElseThrow(() -> KintsugiException.invalid("Invalid journal file name: " + fileName));
  }
}
