package io.kintsugi.storage.origin.pack;

import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.origin.OriginContract.ReadRecords;
import io.kintsugi.contract.origin.OriginContract.RecordsRead;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.health.IoOperationType;
import io.kintsugi.storage.origin.runtime.ShardOrigin;
import io.kintsugi.storage.origin.shard.ShardHandle;
import io.vertx.core.Future;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Reads a batch of packed records in one I/O task, opening each pack once.
public final class PackBatchReader {
  private static final long MAX_REQUEST_BYTES = 4L << 20;
  private static final InlineBytes EMPTY = InlineBytes.of(new byte[0]);

  private final StorageDriver driver;
  private final Map<String, StorageDriver.ReadHandle> packs = new HashMap<>();

  private PackBatchReader(StorageDriver driver) {
    this.driver = driver;
  }

  public static Future<RecordsRead> readAll(ShardOrigin origin, ReadRecords request) {
    long bytes = 0;
    for (var location : request.locations()) {
      ShardHandle.requireValidLocation(location);
      bytes += Math.min(location.sizeBytes(), MAX_REQUEST_BYTES + 1);
    }
    if (bytes > MAX_REQUEST_BYTES) {
      throw KintsugiException.invalid("Cannot read more than 4 MiB of records in one request");
    }
    origin.requireReadable(request.incarnation());
    return origin
        .newStream(request.ioClass())
        .run(
            bytes,
            origin.checked(() -> new PackBatchReader(origin.driver()).read(request.locations())))
        .map(RecordsRead::new)
        .recover(cause -> Future.failedFuture(origin.recordFailure(IoOperationType.READ, cause)));
  }

  private List<InlineBytes> read(List<PackLocation> locations) throws DriverException {
    try {
      var records = new InlineBytes[locations.size()];
      for (int i = 0; i < records.length; i++) {
        records[i] = read(locations.get(i));
      }
      return List.of(records);
    } finally {
      for (var pack : packs.values()) {
        pack.close();
      }
    }
  }

  private InlineBytes read(PackLocation location) throws DriverException {
    var pack = openPack(location.pack());
    if (pack == null) {
      return EMPTY;
    }
    var bytes = new byte[(int) location.sizeBytes()];
    try {
      int read = pack.read(ByteBuffer.wrap(bytes), location.offset());
      return read == bytes.length ? InlineBytes.of(bytes) : EMPTY;
    } catch (DriverException e) {
      // The record is then repaired on its own, which tells a bad sector from a failing disk.
      if (e.error() instanceof DriverError.Io) {
        return EMPTY;
      }
      throw e;
    }
  }

  private StorageDriver.@Nullable ReadHandle openPack(String name) throws DriverException {
    var cached = packs.get(name);
    if (cached != null) {
      return cached;
    }
    try {
      var pack = driver.openRead(name);
      packs.put(name, pack);
      return pack;
    } catch (DriverException e) {
      if (e.isNotFound()) {
        return null;
      }
      throw e;
    }
  }
}
