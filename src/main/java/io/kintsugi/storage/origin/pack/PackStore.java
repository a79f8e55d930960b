package io.kintsugi.storage.origin.pack;

import io.kintsugi.common.shard.WriteSessionManager;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListPacks;
import io.kintsugi.contract.origin.OriginContract.Pack;
import io.kintsugi.contract.origin.OriginContract.RecordWritten;
import io.kintsugi.contract.origin.OriginContract.RecordsWritten;
import io.kintsugi.contract.origin.OriginContract.ShardRecord;
import io.kintsugi.contract.origin.OriginContract.WriteRecords;
import io.kintsugi.contract.origin.OriginGcContract.SealPack;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.PackName;
import io.kintsugi.core.format.PackRecord;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.support.OperationBudget;
import io.kintsugi.storage.origin.health.IoOperationType;
import io.kintsugi.storage.origin.io.IoTask;
import io.kintsugi.storage.origin.runtime.ShardOrigin;
import io.kintsugi.storage.origin.shard.PackHandleCache;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Stores the small shards of one origin in packs. Validates records, bounds pending data and lists
/// the packs.
public final class PackStore {
  private static final long MAX_REQUEST_BYTES = 4L << 20;

  /// Beyond this total, requests are rejected as busy.
  private static final long MAX_PENDING_BYTES = 32L << 20;

  /// If a flush takes longer at shutdown, the write session is left to expire.
  private static final Duration CLOSE_TIMEOUT = Duration.ofSeconds(2);

  private final ShardOrigin origin;
  private final WriteSessionManager sessions;
  private final PackWriter writer;
  private final PackHandleCache handles;
  private long pendingBytes;

  public PackStore(ShardOrigin origin) {
    this.origin = origin;
    sessions =
        new WriteSessionManager(
            origin.env(),
            "origin/" + origin.id(),
            () -> WriteId.firstCounter(origin.keyState().generation()),
            _ -> {});
    writer = new PackWriter(origin, sessions);
    handles = new PackHandleCache(origin::closeAsync);
    origin.setBackendChangeListener(() -> {
      writer.onBackendChanged();
      handles.invalidateAll();
    });
  }

  /// Closes the active pack and the cached handles as soon as they are not in use.
  public void closeIdleFiles() {
    writer.sealIfIdle();
    handles.invalidateAll();
  }

  public PackHandleCache handles() {
    return handles;
  }

  /// Returns whether this process may still append to the pack.
  public boolean isOpen(String name) {
    return writer.isOpen(name);
  }

  public Future<EmptyResponse> seal(SealPack request) {
    origin.requireOwned(request.incarnation());
    if (writer.isOpen(request.pack())) {
      writer.sealAfterFlush();
    }
    return Future.succeededFuture(new EmptyResponse());
  }

  /// Like [#write], but background work first waits for its turn on the device and is charged for
  /// the flush. The flush itself must not wait, because clients may share it.
  public Future<RecordsWritten> writeInTurn(WriteRecords request) {
    var stream = origin.newStream(request.ioClass());
    if (stream.ioClass() == IoClass.CLIENT || origin.kind() != OriginKind.LOCAL) {
      return write(request);
    }
    return stream
        .execute(0, () -> {})
        .compose(_ -> {
          var written = write(request);
          var device = origin.ioExecutor().device();
          var operation = device.begin(stream.ioClass());
          return written.andThen(_ -> device.end(operation, totalBytes(request)));
        });
  }

  /// Writes records to a pack. Completes when each is durable or has failed.
  public Future<RecordsWritten> write(WriteRecords request) {
    long bytes = totalBytes(request);
    if (bytes > MAX_REQUEST_BYTES) {
      throw KintsugiException.invalid("Cannot write more than 4 MiB of records in one request");
    }
    origin.requireWritableInReserve(request.incarnation(), bytes);
    if (pendingBytes + bytes > MAX_PENDING_BYTES) {
      throw KintsugiException.unavailable(
          "Origin " + origin.id() + " has too many pending records; retry later",
          FailureReason.BUSY);
    }
    pendingBytes += bytes;
    var outcomes = new ArrayList<Future<RecordWritten>>(request.records().size());
    for (var record : request.records()) {
      outcomes.add(write(request.incarnation(), record));
    }
    // Flush only after all records are queued, so that they share the fsync.
    writer.flush();
    return Future.all(outcomes)
        .map(_ -> new RecordsWritten(outcomes.stream().map(Future::result).toList()))
        .onComplete(_ -> pendingBytes -= bytes);
  }

  private Future<RecordWritten> write(String incarnation, ShardRecord record) {
    var violation = validate(record);
    if (violation != null) {
      return Future.succeededFuture(PendingPackRecord.failed(violation));
    }
    return writer.enqueue(incarnation, record.bytes());
  }

  /// Rejects a record whose header does not match its name and size, so that packs stay parseable.
  private @Nullable KintsugiException validate(ShardRecord record) {
    var name = StoragePaths.parse(record.name());
    if (name.isEmpty()) {
      return KintsugiException.invalid("Invalid shard name: " + record.name());
    }
    try {
      origin.requireKeyFor(name.get().writeId());
    } catch (KintsugiException e) {
      return e;
    }
    int size = record.bytes().sizeBytes();
    var header = new byte[Math.min(size, ShardHeader.BYTES)];
    record.bytes().view().get(header);
    var violation = PackRecord.validate(name.get(), header, size);
    return violation == null
        ? null
        : KintsugiException.invalid("Invalid record for shard " + record.name() + ": " + violation);
  }

  public static long totalBytes(WriteRecords request) {
    return request.records().stream().mapToLong(record -> record.bytes().sizeBytes()).sum();
  }

  public Future<OriginContract.Packs> list(ListPacks request) {
    origin.requireOwned(request.incarnation());
    writer.sealIfSessionExpired();
    return origin
        .runChecked(() -> listPacks(origin.driver()))
        .recover(cause -> Future.failedFuture(origin.recordFailure(IoOperationType.LIST, cause)))
        .map(packs ->
            new OriginContract.Packs(
                packs.stream()
                    .map(
                        pack -> new Pack(pack.name(), pack.sizeBytes(), writer.isOpen(pack.name())))
                    .toList()));
  }

  private static List<Pack> listPacks(StorageDriver driver) throws DriverException {
    var flatListing = driver.flatListing();
    if (flatListing != null) {
      return listPacks(flatListing);
    }
    var packs = new ArrayList<Pack>();
    for (var fileName : listFileNames(driver)) {
      var name = PackName.DIRECTORY + "/" + fileName;
      if (PackName.parse(name).isPresent()) {
        try {
          packs.add(new Pack(name, driver.sizeOf(name), false));
        } catch (DriverException e) {
          // Skip packs that were removed after the listing.
          if (!e.isNotFound()) {
            throw e;
          }
        }
      }
    }
    packs.sort(Comparator.comparing(Pack::name));
    return packs;
  }

  /// Takes the sizes from the listing, so that no request is made per pack.
  private static List<Pack> listPacks(StorageDriver.FlatListing listing) throws DriverException {
    var packs = new ArrayList<Pack>();
    var budget = new OperationBudget(PackName.DIRECTORY);
    for (@Nullable String after = PackName.DIRECTORY; after != null; ) {
      var page = listing.listBelow(PackName.DIRECTORY, after);
      budget.recordResponse(!page.entries().isEmpty());
      for (var entry : page.entries()) {
        if (PackName.parse(entry.name()).isPresent()) {
          packs.add(new Pack(budget.retain(entry.name()), entry.sizeBytes(), false));
        }
      }
      after = page.next();
    }
    return packs;
  }

  private static List<String> listFileNames(StorageDriver driver) throws DriverException {
    return IoTask.unlessMissing(() -> driver.list(PackName.DIRECTORY), List.of());
  }

  /// Rejects new records and closes the write sessions once the running flush ends.
  public Future<Void> close() {
    handles.invalidateAll();
    Promise<Void> timedOut = Promise.promise();
    var timer = origin.env().after(CLOSE_TIMEOUT, timedOut::complete);
    var closed = writer.close().compose(_ -> sessions.close()).onComplete(_ -> timer.cancel());
    return Future.any(closed, timedOut.future()).mapEmpty();
  }
}
