package io.kintsugi.storage.object;

import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.ReadShard;
import io.kintsugi.contract.origin.OriginContract.RecordWritten;
import io.kintsugi.contract.origin.OriginContract.RecordsWritten;
import io.kintsugi.contract.origin.OriginContract.ShardFinding;
import io.kintsugi.contract.origin.OriginContract.ShardOpened;
import io.kintsugi.contract.origin.OriginContract.ShardRecord;
import io.kintsugi.contract.origin.OriginContract.ShardWritten;
import io.kintsugi.contract.origin.OriginContract.VerifyShard;
import io.kintsugi.contract.origin.OriginContract.WriteRecords;
import io.kintsugi.contract.origin.OriginContract.WriteShard;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.ShardChecker;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.core.stream.StreamTicket;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.testing.ShardChecks;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/// An in-memory origin with fault injection.
final class ObjectFakeOrigin {
  private static final int CHUNK_BYTES = 100_000;

  enum Fault {
    NONE,
    WRITE_REFUSED,
    FULL,
    /// Runs out of space in mid-stream.
    FILLS_UP,
    /// Runs out of space when it flushes.
    FULL_AT_FLUSH,
    /// Never accepts the body.
    WRITE_HANGS,
    /// Accepts only the first buffer.
    WRITE_STALLS,
    /// Accepts all data but never confirms the flush.
    FLUSH_HANGS,
    /// Fails in mid-stream.
    WRITE_BREAKS,
    GONE,
    UNREACHABLE,
    /// Serves only last-resort reads.
    CIRCUIT_OPEN,
    READ_HANGS,
    /// Stalls after the first chunk.
    READ_STALLS,
    /// Fails after the first chunk.
    READ_BREAKS
  }

  final String id;
  final String incarnation;
  final Map<String, Buffer> files = new ConcurrentHashMap<>();

  /// The pack locations of packed shards, by name.
  final Map<String, PackLocation> records = new ConcurrentHashMap<>();

  final List<Integer> batchSizes = new CopyOnWriteArrayList<>();

  final AtomicInteger reads = new AtomicInteger();

  final AtomicInteger openReads = new AtomicInteger();

  final AtomicLong sentBytes = new AtomicLong();
  volatile OriginKind kind = OriginKind.LOCAL;
  volatile Fault fault = Fault.NONE;
  volatile @Nullable String node;
  volatile boolean selectable = true;

  /// The size of the largest shard that placement gives this origin.
  volatile long roomBytes = Long.MAX_VALUE;

  volatile @Nullable String group;

  /// Whether this origin supports packs.
  volatile boolean packs = true;

  volatile long flushMillis = 1;

  volatile long shardFlushMillis;
  volatile long chunkDelayMillis;

  /// Fails the next record without affecting the rest of its batch.
  volatile boolean failsNextRecord;

  volatile HealthStatus health = HealthStatus.HEALTHY;

  volatile boolean failsVerification;

  /// The answer to a writer that suspects a stall.
  volatile boolean confirmsStall;

  /// Set once a stall has been confirmed.
  volatile boolean stalled;

  final AtomicInteger stallChecks = new AtomicInteger();

  private final RuntimeEnvironment env;
  private long packBytes;

  ObjectFakeOrigin(RuntimeEnvironment env, int number) {
    this.env = env;
    id = "disk-" + number;
    incarnation = "%016x".formatted(0xabcdef00L + number);
  }

  void register() {
    env.bus().handle(OriginContract.WRITE_SHARD.at(id), this::write);
    env.bus().handle(OriginContract.WRITE_RECORDS.at(id), this::write);
    env.bus().handle(OriginContract.READ_SHARD.at(id), this::read);
    env.bus().handle(OriginContract.VERIFY_SHARD.at(id), this::verify);
    env.bus()
        .handle(
            OriginContract.CHECK_STALL.at(id),
            _ -> {
              stallChecks.incrementAndGet();
              stalled = confirmsStall;
              return Future.succeededFuture(new OriginContract.StallVerdict(stalled));
            });
  }

  private Future<ShardFinding> verify(VerifyShard verify) {
    var file = files.get(verify.name());
    if (file == null) {
      return Future.failedFuture(KintsugiException.of(FailureCode.NOT_FOUND, "no such shard"));
    }
    var expected = ShardChecker.ExpectedShard.of(StoragePaths.parse(verify.name()).orElseThrow());
    var report =
        ShardChecks.check(
            ShardChecker.Depth.DEEP, expected, KeyRing.of(ObjectFixture.KEY), file.getBytes());
    var verdict =
        failsVerification ? ShardStatus.CORRUPT : ShardStatus.valueOf(report.status().name());
    return Future.succeededFuture(
        new ShardFinding(
            verify.name(),
            file.length(),
            verdict,
            report.defects().toString(),
            false,
            false,
            report.footerSha256(),
            file.length()));
  }

  OriginRef ref() {
    return new OriginRef(id, incarnation, group, kind.isRemoteByDefault());
  }

  OriginState state() {
    return new OriginState(
            id,
            kind,
            "/" + id,
            id,
            100,
            health,
            MarkerState.OURS,
            incarnation,
            true,
            1,
            1,
            1,
            1,
            1,
            0,
            Instant.EPOCH,
            null,
            null,
            stalled ? List.of(OriginState.STALLED) : List.of(),
            null,
            null,
            null,
            null,
            false)
        .withHost(node, null);
  }

  private KintsugiException full() {
    return KintsugiException.of(FailureCode.STORAGE_ERROR, id + " is full");
  }

  private Future<ShardWritten> write(WriteShard write) {
    return switch (fault) {
      case WRITE_REFUSED ->
          Future.failedFuture(
              KintsugiException.of(FailureCode.UNAVAILABLE, id + " is not writable"));
      case FULL -> Future.failedFuture(full());
      case WRITE_HANGS -> Promise.<ShardWritten>promise().future();
      default -> receive(write);
    };
  }

  private Future<RecordsWritten> write(WriteRecords write) {
    batchSizes.add(write.records().size());
    return switch (fault) {
      case WRITE_REFUSED ->
          Future.failedFuture(
              KintsugiException.of(FailureCode.UNAVAILABLE, id + " is not writable"));
      case FULL ->
          Future.succeededFuture(
              new RecordsWritten(
                  write.records().stream()
                      .map(_ -> new RecordWritten(null, "STORAGE_ERROR", id + " is full"))
                      .toList()));
      case WRITE_HANGS, FLUSH_HANGS -> Promise.<RecordsWritten>promise().future();
      default -> {
        var written = new RecordsWritten(write.records().stream().map(this::storeRecord).toList());
        Promise<RecordsWritten> flushed = Promise.promise();
        env.after(Duration.ofMillis(flushMillis), () -> flushed.complete(written));
        yield flushed.future();
      }
    };
  }

  /// Stores a pack record in the standalone file format.
  private RecordWritten storeRecord(ShardRecord record) {
    if (failsNextRecord) {
      failsNextRecord = false;
      return new RecordWritten(null, "UNAVAILABLE", "injected record failure");
    }
    var bytes = Buffer.buffer(record.bytes().sizeBytes());
    var view = record.bytes().view();
    while (view.hasRemaining()) {
      bytes.appendByte(view.get());
    }
    if (!packs) {
      files.put(record.name(), asFile(bytes));
      return new RecordWritten(null, null, null);
    }
    var packed = new PackLocation("packs/" + incarnation + "-1", packBytes, bytes.length());
    packBytes += (bytes.length() + 63L) / 64 * 64;
    files.put(record.name(), asFile(bytes));
    records.put(record.name(), packed);
    return new RecordWritten(packed, null, null);
  }

  private static Buffer asFile(Buffer record) {
    return Buffer.buffer()
        .appendBuffer(record, 0, ShardHeader.BYTES)
        .appendBytes(new byte[StripeLayout.FILE_HEADER_BYTES - ShardHeader.BYTES])
        .appendBuffer(record, ShardHeader.BYTES, record.length() - ShardHeader.BYTES);
  }

  private Future<ShardWritten> receive(WriteShard write) {
    Promise<ShardWritten> written = Promise.promise();
    var file = Buffer.buffer();
    var source = env.streams().accept(write.body(), StreamTransport.SHARD_WINDOW_BYTES);
    source.exceptionHandler(written::tryFail);
    source.handler(bytes -> {
      file.appendBuffer(bytes);
      if (fault == Fault.WRITE_STALLS) {
        source.pause();
      } else if ((fault == Fault.WRITE_BREAKS || fault == Fault.FILLS_UP)
          && file.length() > CHUNK_BYTES) {
        var broken =
            fault == Fault.FILLS_UP
                ? full()
                : KintsugiException.of(FailureCode.UNAVAILABLE, id + " broke");
        source.cancel(broken);
        written.tryFail(broken);
      }
    });
    source.endHandler(_ -> {
      if (fault == Fault.FULL_AT_FLUSH) {
        written.tryFail(full());
      } else if (fault != Fault.FLUSH_HANGS) {
        files.put(write.name(), file);
        if (shardFlushMillis == 0) {
          written.tryComplete(new ShardWritten(file.length()));
        } else {
          env.after(
              Duration.ofMillis(shardFlushMillis),
              () -> written.tryComplete(new ShardWritten(file.length())));
        }
      }
    });
    return written.future();
  }

  private Future<ShardOpened> read(ReadShard read) {
    reads.incrementAndGet();
    if (fault == Fault.UNREACHABLE || (fault == Fault.CIRCUIT_OPEN && !read.lastResort())) {
      return Future.failedFuture(KintsugiException.of(FailureCode.UNAVAILABLE, id + " is down"));
    }
    if (fault == Fault.READ_HANGS) {
      return Promise.<ShardOpened>promise().future();
    }
    var file = files.get(read.name());
    boolean wrongLocation = !Objects.equals(read.packLocation(), records.get(read.name()));
    if (file == null
        || wrongLocation
        || fault == Fault.GONE
        || !read.incarnation().equals(incarnation)) {
      return Future.failedFuture(
          KintsugiException.of(FailureCode.NOT_FOUND, "none", "what", "shard"));
    }
    int from = (int) Math.min(read.offset(), file.length());
    int to = (int) Math.min(read.offset() + read.lengthBytes(), file.length());
    new ReadPump(file, from, to, read.ticket()).pump();
    return Future.succeededFuture(new ShardOpened(file.length()));
  }

  private final class ReadPump {
    private final Buffer file;
    private final int start;
    private final int to;
    private final ByteStreamSink sink;
    private int position;

    ReadPump(Buffer file, int from, int to, StreamTicket destination) {
      this.file = file;
      this.start = from;
      this.to = to;
      position = from;
      sink = env.streams().connect(destination);
      openReads.incrementAndGet();
      sink.done().onComplete(_ -> openReads.decrementAndGet());
    }

    void pump() {
      while (position < to && !sink.writeQueueFull() && !sink.done().isComplete()) {
        if (position > start && fault == Fault.READ_STALLS) {
          return;
        }
        if (position > start && fault == Fault.READ_BREAKS) {
          sink.abort(KintsugiException.of(FailureCode.UNAVAILABLE, id + " broke"));
          return;
        }
        int end = Math.min(to, position + CHUNK_BYTES);
        sink.write(Buffer.buffer(file.getBytes(position, end)));
        sentBytes.addAndGet(end - position);
        position = end;
        if (chunkDelayMillis > 0) {
          env.after(Duration.ofMillis(chunkDelayMillis), this::pump);
          return;
        }
      }
      if (sink.done().isComplete()) {
        return;
      }
      if (position == to) {
        sink.end();
      } else {
        sink.drainHandler(_ -> pump());
      }
    }
  }
}
