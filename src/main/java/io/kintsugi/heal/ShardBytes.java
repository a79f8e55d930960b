package io.kintsugi.heal;

import io.kintsugi.contract.Location;
import io.kintsugi.contract.OriginContract;
import io.kintsugi.contract.OriginContract.ReadShard;
import io.kintsugi.format.ShardHeader;
import io.kintsugi.kernel.BlobSource;
import io.kintsugi.kernel.Bytes;
import io.kintsugi.kernel.Failure;
import io.kintsugi.kernel.FailureCode;
import io.kintsugi.kernel.Loan;
import io.kintsugi.kernel.World;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Bytes of one shard on their way, taken in pieces of known lengths. What nobody waits for stays
/// on its way: it never holds more than what was asked for, and one window.
final class ShardBytes {
  private final BlobSource source;
  private final Turns turns;
  private final String originId;
  private final ArrayDeque<Buffer> held = new ArrayDeque<>();
  private int heldBytes;

  /// What may still be taken without another turn, because it was read ahead in the first one.
  private long aheadBytes;

  private List<Integer> wantedLengths = List.of();
  private boolean paused;
  private @Nullable Promise<List<Buffer>> wanted;
  private @Nullable Failure failure;

  private ShardBytes(BlobSource source, Turns turns, String originId) {
    this.source = source;
    this.turns = turns;
    this.originId = originId;
  }

  /// Asks an origin for a range of one shard, in its turn: the origin reads ahead as soon as it is
  /// asked.
  static ShardBytes open(
      Bench bench, Location from, String name, long offset, long lengthBytes, int windowBytes) {
    var world = bench.world();
    var bytes = new ShardBytes(world.blobs().await(windowBytes), bench.turns(), from.originId());
    bytes.listen();
    bytes.aheadBytes = Math.min(windowBytes, lengthBytes);
    var ticket = bytes.source.ticket();
    var question =
        new ReadShard(
            name, from.incarnation(), offset, lengthBytes, ticket, from.packed(), true, false);
    bench
        .turns()
        .take(from.originId(), bytes.aheadBytes)
        .onSuccess(_ -> bytes.ask(world, question));
    return bytes;
  }

  /// The blocks of several shards, by index; none of a segment that has no blocks.
  static Map<Integer, ShardBytes> open(
      Bench bench, Shards shards, ShardHeader header, List<Integer> indexes, int windowBytes) {
    var inputs = new HashMap<Integer, ShardBytes>();
    for (int index : header.blocks() == 0 ? List.<Integer>of() : indexes) {
      var from = shards.get(index).location();
      inputs.put(
          index,
          open(
              bench,
              from,
              shards.name(from),
              header.striping().blockOffset(0),
              header.striping().shardBlocksBytes(),
              windowBytes));
    }
    return inputs;
  }

  private void ask(World world, ReadShard question) {
    if (failure == null) {
      world
          .bus()
          .ask(OriginContract.READ_SHARD.at(originId), question)
          .onFailure(cause -> {
            source.cancel(Failure.from(cause));
            fail(Failure.from(cause));
          });
    }
  }

  private void listen() {
    source.exceptionHandler(cause -> fail(Failure.from(cause)));
    source.endHandler(_ -> fail(Failure.of(FailureCode.CORRUPT, "the shard ends too early")));
    source.handler(this::take);
  }

  /// The next piece, in its turn.
  Future<byte[]> next(int length) {
    return next(List.of(length)).map(pieces -> pieces.getFirst().getBytes());
  }

  /// The next pieces, in their turn; to be given back. They are asked for one after the other.
  Future<List<Buffer>> next(List<Integer> lengths) {
    int length = sum(lengths);
    long unpaid = Math.max(0, length - aheadBytes);
    aheadBytes -= length - unpaid;
    return (unpaid == 0 ? Future.<Void>succeededFuture() : turns.take(originId, unpaid))
        .compose(_ -> {
          var promise = Promise.<List<Buffer>>promise();
          wanted = promise;
          wantedLengths = lengths;
          serve();
          if (paused && wanted != null) {
            paused = false;
            source.resume();
          }
          return promise.future();
        });
  }

  private static int sum(List<Integer> lengths) {
    return lengths.stream().mapToInt(Integer::intValue).sum();
  }

  /// Whether somebody waits for its bytes.
  boolean isWaitedFor() {
    return wanted != null;
  }

  void cancel() {
    var reason = Failure.of(FailureCode.CANCELLED, "no more bytes are needed");
    source.cancel(reason);
    held.forEach(Loan::giveBack);
    held.clear();
    heldBytes = 0;
    fail(reason);
  }

  private void take(Buffer bytes) {
    held.add(bytes);
    heldBytes += bytes.length();
    serve();
    if (wanted == null && !paused) {
      paused = true;
      source.pause();
    }
  }

  private void fail(Failure cause) {
    if (failure == null) {
      failure = cause;
    }
    serve();
  }

  private void serve() {
    var promise = wanted;
    if (promise == null) {
      return;
    }
    if (heldBytes >= sum(wantedLengths)) {
      wanted = null;
      promise.complete(wantedLengths.stream().map(this::cut).toList());
    } else if (failure != null) {
      wanted = null;
      promise.fail(failure);
    }
  }

  private Buffer cut(int length) {
    heldBytes -= length;
    if (!held.isEmpty() && held.getFirst().length() == length) {
      // What an origin reads into one array is a block, mostly.
      return held.remove();
    }
    var piece = new byte[length];
    int filled = 0;
    while (filled < length) {
      var first = held.remove();
      int taken = Math.min(first.length(), length - filled);
      first.getBytes(0, taken, piece, filled);
      filled += taken;
      if (taken < first.length()) {
        held.addFirst(first.slice(taken, first.length()));
      }
    }
    return Bytes.of(piece);
  }
}
