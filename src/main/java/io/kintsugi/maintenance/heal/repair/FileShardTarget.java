package io.kintsugi.maintenance.heal.repair;

import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ShardWritten;
import io.kintsugi.contract.origin.OriginContract.WriteShard;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.stream.BlockBufferPool;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.util.List;

/// Streams a rebuilt shard into its own file. An abandoned file has no footer and is never valid.
final class FileShardTarget extends ShardTarget {
  private final ByteStreamSink sink;
  private final Future<ShardWritten> response;
  private boolean headerWritten;

  FileShardTarget(RuntimeEnvironment env, ShardLocation location, String name, ShardHeader header) {
    super(location, header);
    sink = env.streams().offer();
    var request = new WriteShard(name, location.incarnation(), header.fileBytes(), sink.offer());
    response =
        env.bus()
            .requestWithBody(sink, OriginContract.WRITE_SHARD.at(location.originId()), request);
    response.onFailure(cause -> fail(KintsugiException.from(cause)));
  }

  @Override
  Future<Void> send(List<byte[]> blocks) {
    if (failure() != null) {
      return Future.succeededFuture();
    }
    writeHeaderOnce();
    blocks.forEach(block -> write(BlockBufferPool.lease(block, 0, block.length)));
    if (!sink.writeQueueFull()) {
      return Future.succeededFuture();
    }
    var drained = Promise.<Void>promise();
    sink.drainHandler(_ -> drained.tryComplete());
    response.onComplete(_ -> drained.tryComplete());
    return drained.future();
  }

  /// The header is deferred until the first data so that the origin writes both together.
  private void writeHeaderOnce() {
    if (!headerWritten) {
      headerWritten = true;
      write(ZeroCopyBuffers.wrap(header.encodePadded()));
    }
  }

  private void write(Buffer bytes) {
    sink.write(bytes).onFailure(cause -> fail(KintsugiException.from(cause)));
  }

  @Override
  Future<Void> seal(byte[] footer) {
    if (failure() != null) {
      return Future.succeededFuture();
    }
    writeHeaderOnce();
    write(ZeroCopyBuffers.wrap(footer));
    sink.end().onFailure(cause -> fail(KintsugiException.from(cause)));
    return response
        .compose(written ->
            written.sizeBytes() == header.fileBytes()
                ? Future.succeededFuture()
                : Future.failedFuture(
                    new IllegalStateException(
                        "Origin wrote a shard of unexpected size: "
                            + written.sizeBytes()
                            + " bytes")))
        .<Void>mapEmpty()
        .recover(cause -> {
          fail(KintsugiException.from(cause));
          return Future.succeededFuture();
        });
  }

  @Override
  void abandon(KintsugiException reason) {
    fail(reason);
    sink.abort(reason);
  }
}
