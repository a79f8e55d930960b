package io.kintsugi.origin.pack;

import io.kintsugi.contract.model.PackLocation;
import io.kintsugi.contract.origin.OriginContract.ReadRecords;
import io.kintsugi.contract.origin.OriginContract.RecordsRead;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.origin.health.IoOperationType;
import io.kintsugi.origin.runtime.ShardOrigin;
import io.kintsugi.origin.shard.ShardHandle;
import io.vertx.core.Future;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Reads a batch of packed records in one I/O task, opening each pack once.
public final class PackBatchReader {
  private static final long REQUEST_BYTES_MAX = 4L << 20;
  private static final InlineBytes NOTHING = InlineBytes.of(new byte[0]);

  private final StorageDriver driver;
  private final Map<String, StorageDriver.Reading> packs = new HashMap<>();

  private PackBatchReader(StorageDriver driver) {
    this.driver = driver;
  }

  public static Future<RecordsRead> of(ShardOrigin origin, ReadRecords request) {
    long bytes = 0;
    for (var place : request.places()) {
      ShardHandle.requirePlace(place);
      bytes += Math.min(place.sizeBytes(), REQUEST_BYTES_MAX + 1);
    }
    if (bytes > REQUEST_BYTES_MAX) {
      throw KintsugiException.of(FailureCode.INVALID_REQUEST, "Cannot read more than 4 MiB of records in one request");
    }
    origin.requireReadable(request.incarnation());
    return origin
        .open(() -> new PackBatchReader(origin.driver()).read(request.places()), _ -> {})
        .map(RecordsRead::new)
        .recover(cause -> Future.failedFuture(origin.fail(IoOperationType.READ, cause)));
  }

  private List<InlineBytes> read(List<PackLocation> places) throws DriverException {
    try {
      var records = new InlineBytes[places.size()];
      for (int i = 0; i < records.length; i++) {
        records[i] = read(places.get(i));
      }
      return List.of(records);
    } finally {
      for (var pack : packs.values()) {
        pack.close();
      }
    }
  }

  private InlineBytes read(PackLocation place) throws DriverException {
    var pack = pack(place.pack());
    if (pack == null) {
      return NOTHING;
    }
    var bytes = new byte[(int) place.sizeBytes()];
    int read = pack.read(ByteBuffer.wrap(bytes), place.offset());
    return read == bytes.length ? InlineBytes.of(bytes) : NOTHING;
  }

  private StorageDriver.@Nullable Reading pack(String name) throws DriverException {
    var open = packs.get(name);
    if (open != null) {
      return open;
    }
    try {
      var pack = driver.openRead(name);
      packs.put(name, pack);
      return pack;
    } catch (DriverException e) {
      if (e.fault() instanceof DriverError.NotFound) {
        return null;
      }
      throw e;
    }
  }
}
