package io.kintsugi.origin.pack;

import io.kintsugi.contract.origin.OriginContract.RecordWritten;
import io.kintsugi.contract.origin.OriginContract.ShardRecord;
import io.kintsugi.driver.DriverException;
import io.kintsugi.format.PackRecord;
import io.kintsugi.format.ShardHeader;
import io.kintsugi.origin.health.IoOperationType;
import io.kintsugi.origin.runtime.ShardOrigin;
import io.kintsugi.origin.shard.ShardFileCreator;
import io.kintsugi.origin.verify.ShardVerifier;
import io.vertx.core.Future;
import java.nio.ByteBuffer;

/// Writes small shards as standalone files on backends that cannot append to packs.
final class StandaloneRecordWriter {
  private final ShardOrigin origin;

  StandaloneRecordWriter(ShardOrigin origin) {
    this.origin = origin;
  }

  /// Completes when the file and its name are durable. Failures are part of the result.
  Future<RecordWritten> write(String incarnation, ShardRecord record) {
    var name = ShardVerifier.parseName(record.name());
    long startNanos = origin.env().nanos();
    int syncEpoch = origin.syncEpoch();
    return origin
        .runChecked(() -> writeFile(record))
        .compose(_ -> origin.syncPartition(name.partition(), syncEpoch))
        .map(_ -> {
          origin.requireOwned(incarnation);
          origin.recordSuccess(IoOperationType.WRITE, origin.env().nanos() - startNanos);
          origin.recordBytesWritten(record.bytes().sizeBytes() + PackRecord.GAP_BYTES);
          return new RecordWritten(null, null, null);
        })
        .recover(cause ->
            Future.succeededFuture(PendingPackRecord.failed(origin.recordCreateFailure(cause))));
  }

  private boolean writeFile(ShardRecord record) throws DriverException {
    var bytes = record.bytes().view();
    try (var file =
        ShardFileCreator.create(
            origin, record.name(), () -> origin.driver().createNew(record.name()))) {
      file.write(bytes.slice(0, ShardHeader.BYTES));
      file.write(ByteBuffer.allocate(PackRecord.GAP_BYTES));
      file.write(bytes.position(ShardHeader.BYTES));
      file.flush();
    }
    return true;
  }
}
