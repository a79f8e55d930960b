package io.kintsugi.maintenance.heal.repair;

import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ShardWritten;
import io.kintsugi.contract.origin.OriginContract.WriteShard;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.stream.BlockBufferPool;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Streams a rebuilt shard into its own file. An abandoned file is never referenced.
///
/// In a run, the blocks are held back until the run has the disk to itself, or as many of them as
/// its memory allows.
final class FileShardTarget extends ShardTarget {
  /// A smaller file stays in the origin's page cache until it is flushed.
  private static final long MIN_DIRECT_WRITE_BYTES = 1 << 20;

  private final String name;
  private final List<Buffer> held = new ArrayList<>();
  private final Promise<ShardWritten> response = Promise.promise();
  private @Nullable ByteStreamSink sink;

  FileShardTarget(Context context, ShardLocation location, String name, ShardHeader header) {
    super(context, location, header);
    this.name = name;
    // The header waits for the first data so that the origin writes both together.
    held.add(ZeroCopyBuffers.wrap(header.encodePadded()));
    if (!context.pacing().ordersDiskAccess()) {
      open(null);
    }
  }

  private void open(@Nullable String flushGroup) {
    if (failure() != null) {
      return;
    }
    var body = context.env().streams().offer();
    sink = body;
    var request =
        new WriteShard(
            name,
            location().incarnation(),
            header.fileBytes(),
            body.offer(),
            context.ioClass(),
            flushGroup);
    context
        .env()
        .bus()
        .requestWithBody(body, OriginContract.WRITE_SHARD.at(location().originId()), request)
        .onComplete(response::tryComplete, cause -> abandon(KintsugiException.from(cause)));
  }

  @Override
  Future<Void> send(List<byte[]> blocks) {
    blocks.forEach(block -> held.add(BlockBufferPool.lease(block, 0, block.length)));
    var pacing = context.pacing();
    if (sink != null) {
      return sendHeld();
    }
    return held.stream().mapToLong(Buffer::length).sum() < pacing.bufferBytes() / context.targets()
        ? Future.succeededFuture()
        : pacing
            .awaitTarget(location().originId())
            .andThen(_ -> open(null))
            .compose(_ -> sendHeld());
  }

  /// Completes when the stream has room again, or has failed.
  private Future<Void> sendHeld() {
    var body = sink;
    if (body == null || failure() != null) {
      return Future.succeededFuture();
    }
    for (var bytes : held) {
      body.write(bytes).onFailure(cause -> fail(KintsugiException.from(cause)));
    }
    held.clear();
    if (!body.writeQueueFull()) {
      return Future.succeededFuture();
    }
    var drained = Promise.<Void>promise();
    body.drainHandler(_ -> drained.tryComplete());
    return drained.future();
  }

  /// Ends the stream, which starts the flush. Completes when the origin has taken all data.
  private Future<Void> end() {
    sendHeld();
    var body = sink;
    if (body == null || failure() != null) {
      return Future.succeededFuture();
    }
    body.end().onFailure(cause -> fail(KintsugiException.from(cause)));
    return body.done();
  }

  private void endInTurn() {
    var pacing = context.pacing();
    var turn = pacing.awaitTarget(location().originId());
    if (header.fileBytes() < MIN_DIRECT_WRITE_BYTES) {
      // XFS reserves space behind a file that grows, which would leave gaps between the files.
      var whole = BufferLease.join(held);
      held.clear();
      held.add(whole);
      open(pacing.flushGroup());
      sendHeld();
      turn.onSuccess(_ -> end());
    } else {
      turn.onSuccess(_ -> {
        open(pacing.flushGroup());
        pacing.write(location().originId(), this::end);
      });
    }
  }

  @Override
  Future<Void> seal(byte[] footer) {
    held.add(ZeroCopyBuffers.wrap(footer));
    if (sink != null) {
      end();
    } else {
      endInTurn();
    }
    return response
        .future()
        .andThen(written -> {
          if (written.succeeded() && written.result().sizeBytes() != header.fileBytes()) {
            fail(
                KintsugiException.of(
                    FailureCode.INTERNAL_ERROR, "Origin wrote a shard of unexpected size"));
          }
        })
        .otherwiseEmpty()
        .mapEmpty();
  }

  @Override
  void abandon(KintsugiException reason) {
    fail(reason);
    if (sink != null) {
      sink.abort(reason);
    }
    response.tryFail(reason);
  }
}
