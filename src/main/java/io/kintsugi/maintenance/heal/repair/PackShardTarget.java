package io.kintsugi.maintenance.heal.repair;

import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.RecordsWritten;
import io.kintsugi.contract.origin.OriginContract.ShardRecord;
import io.kintsugi.contract.origin.OriginContract.WriteRecords;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.format.ShardHeader;
import io.vertx.core.Future;
import java.io.ByteArrayOutputStream;
import java.util.List;

/// Buffers a small rebuilt shard and appends it to a pack when sealed. Nothing is written if it is
/// abandoned.
final class PackShardTarget extends ShardTarget {
  private final String name;
  private final ByteArrayOutputStream bytes = new ByteArrayOutputStream();

  PackShardTarget(Context context, ShardLocation location, String name, ShardHeader header) {
    super(context, location, header);
    this.name = name;
    bytes.writeBytes(header.encode());
  }

  @Override
  Future<Void> send(List<byte[]> blocks) {
    blocks.forEach(bytes::writeBytes);
    return Future.succeededFuture();
  }

  @Override
  Future<Void> seal(byte[] footer) {
    return context.pacing().awaitTarget(location().originId()).compose(_ -> write(footer));
  }

  private Future<Void> write(byte[] footer) {
    if (failure() != null) {
      return Future.succeededFuture();
    }
    bytes.writeBytes(footer);
    var record = new ShardRecord(name, InlineBytes.of(bytes.toByteArray()));
    return context
        .env()
        .bus()
        .request(
            OriginContract.WRITE_RECORDS.at(location().originId()),
            new WriteRecords(location().incarnation(), List.of(record), context.ioClass()))
        .<Void>map(response -> {
          onWritten(response);
          return null;
        })
        .recover(cause -> {
          fail(KintsugiException.from(cause));
          return Future.succeededFuture();
        });
  }

  private void onWritten(RecordsWritten response) {
    if (response.records().size() != 1) {
      fail(
          KintsugiException.of(
              FailureCode.INTERNAL_ERROR,
              "Origin returned an unexpected number of results for a single pack record"));
      return;
    }
    var record = response.records().getFirst();
    if (record.failureCode() != null) {
      fail(KintsugiException.unavailable(record.failureCode() + ": " + record.failureMessage()));
      return;
    }
    var target = location();
    setLocation(target.written(target.durable(), record.packLocation()));
  }

  @Override
  void abandon(KintsugiException reason) {
    fail(reason);
  }
}
