package io.kintsugi.storage.tree.write;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.checksum.FileContentDigest;
import io.kintsugi.common.transfer.UploadReceiver;
import io.kintsugi.common.transfer.UploadTarget;
import io.kintsugi.contract.origin.OriginFileReadContract.FileHash;
import io.kintsugi.contract.origin.OriginFileWriteContract;
import io.kintsugi.contract.origin.OriginRefusal;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.RequestWaits;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Writes one body to several staged replicas while hashing it. The slowest replica sets the rate;
/// a stalled one is dropped if enough others remain.
///
/// If fewer than the required origins receive every byte, it fails and discards all replicas. The
/// caller must end with [#finish] or [#abort].
final class FanOutWriter implements UploadTarget {
  private static final Logger LOG = LoggerFactory.getLogger(FanOutWriter.class);
  private static final Duration STALL_TIMEOUT = Duration.ofSeconds(10);

  /// Smaller buffers are cheaper to hash on the event loop than to hand to a worker.
  private static final int MAX_INLINE_HASH_BYTES = 16 * 1024;

  /// More than an open file takes, so that the budget also bounds the number of those.
  private static final long REPLICA_OVERHEAD_BYTES = 64 * 1024;

  /// @param sealed the replicas that are complete and flushed
  /// @param failed the failure reason of each dropped origin, by origin id
  record Result(
      FileHash hash, String md5, List<StagedReplica> sealed, Map<String, String> failed) {}

  private final RuntimeEnvironment env;
  private final TreeStallGuard guard;
  private final Supplier<Future<List<StagedReplica>>> stageReplicas;
  private final long sizeBytes;
  private final int requiredOrigins;
  private final List<StagedReplica> active = new ArrayList<>();
  private final Map<String, String> failed = new LinkedHashMap<>();
  private final Map<StagedReplica, Long> stalledSince = new HashMap<>();
  private final FileContentDigest digest;
  private final MessageDigest md5 = Digests.newDigest("MD5");
  private final Promise<Result> done = Promise.promise();
  private RuntimeEnvironment.Timer stallTimer = () -> false;
  private long forwardedBytes;

  /// The write that waits for the replicas to accept more.
  private @Nullable Promise<Void> writable;

  /// @param stageReplicas called by [#open]
  FanOutWriter(
      RuntimeEnvironment env,
      TreeStallGuard guard,
      long sizeBytes,
      Supplier<Future<List<StagedReplica>>> stageReplicas,
      int requiredOrigins) {
    this.env = env;
    this.guard = guard;
    this.sizeBytes = sizeBytes;
    this.stageReplicas = stageReplicas;
    this.requiredOrigins = requiredOrigins;
    digest = new FileContentDigest(sizeBytes);
  }

  /// Estimates the peak memory use: the windows of the body and of the origins, which share their
  /// buffers.
  static long memoryBytes(long sizeBytes, int replicas) {
    return Math.min(
            sizeBytes, StreamTransport.OBJECT_WINDOW_BYTES + OriginFileWriteContract.WINDOW_BYTES)
        + replicas * REPLICA_OVERHEAD_BYTES;
  }

  @Override
  public Future<Void> open() {
    return stageReplicas
        .get()
        .onSuccess(stagedReplicas -> {
          active.addAll(stagedReplicas);
          stallTimer = env.every(TreeStallGuard.CHECK_INTERVAL, this::dropStalledReplicas);
          for (var staged : List.copyOf(active)) {
            staged.sink().done().onFailure(cause -> drop(staged, KintsugiException.from(cause)));
          }
        })
        .mapEmpty();
  }

  @Override
  public long remainingBytes() {
    return sizeBytes - forwardedBytes;
  }

  private boolean isDone() {
    return done.future().isComplete();
  }

  @Override
  public Future<Void> write(Buffer bytes) {
    forwardedBytes += bytes.length();
    if (forwardedBytes > sizeBytes) {
      abort(UploadReceiver.bodyTooLong());
    }
    if (isDone()) {
      return done.future().mapEmpty();
    }
    BufferLease.detach(bytes);
    for (var staged : List.copyOf(active)) {
      staged.sink().write(bytes).onFailure(cause -> drop(staged, KintsugiException.from(cause)));
    }
    if (bytes.length() <= MAX_INLINE_HASH_BYTES) {
      hash(bytes);
      return whenWritable();
    }
    return env.compute(
            () -> {
              hash(bytes);
              return true;
            })
        .compose(_ -> whenWritable());
  }

  private void hash(Buffer bytes) {
    digest.update(ZeroCopyBuffers.view(bytes));
    md5.update(ZeroCopyBuffers.view(bytes));
  }

  private Future<Void> whenWritable() {
    Promise<Void> result = Promise.promise();
    writable = result;
    checkWritable();
    return result.future();
  }

  private void checkWritable() {
    var waiting = writable;
    if (waiting == null) {
      return;
    }
    if (isDone()) {
      writable = null;
      waiting.fail(done.future().cause());
      return;
    }
    for (var staged : active) {
      if (staged.sink().writeQueueFull()) {
        var originWait = RequestWaits.atOrigin(staged.originId());
        if (stalledSince.putIfAbsent(staged, env.nanos()) == null) {
          originWait.begin();
        }
        staged
            .sink()
            .drainHandler(_ -> {
              originWait.end();
              stalledSince.remove(staged);
              checkWritable();
            });
        return;
      }
    }
    stalledSince.clear();
    writable = null;
    waiting.complete();
  }

  private void dropStalledReplicas() {
    for (var staged : List.copyOf(active)) {
      var since = stalledSince.get(staged);
      long waitedNanos = since == null || !staged.sink().writeQueueFull() ? 0 : env.nanos() - since;
      if (waitedNanos < TreeStallGuard.CHECK_INTERVAL.toNanos()) {
        continue;
      }
      guard.reportLag(staged.originId());
      if (guard.shouldGiveUp(staged.originId(), this::isActive)) {
        drop(staged, TreeStallGuard.stalled());
      } else if (StagedReplica.countOrigins(active) > requiredOrigins
          && waitedNanos > STALL_TIMEOUT.toNanos()) {
        drop(
            staged,
            KintsugiException.of(FailureCode.TIMEOUT, "The origin accepted no data for 10 s"));
      }
    }
  }

  private boolean isActive(String originId) {
    return StagedReplica.includesOrigin(active, originId);
  }

  private void drop(StagedReplica staged, KintsugiException failure) {
    if (isDone() || !active.remove(staged)) {
      return;
    }
    stalledSince.remove(staged);
    failed.put(staged.originId(), failure.text());
    LOG.info(
        "Dropped origin from write: origin={} path={} error={}",
        staged.originId(),
        staged.path(),
        failure.text());
    staged.discard(failure);
    if (StagedReplica.countOrigins(active) < requiredOrigins) {
      abort(insufficientOrigins(failure));
    } else {
      checkWritable();
    }
  }

  /// Preserves a refusal, so that clients can distinguish a full disk from an outage.
  private KintsugiException insufficientOrigins(KintsugiException lastFailure) {

    return KintsugiException.of(
            OriginRefusal.clientCode(lastFailure),
            "Too few origins accepted the write: " + TreeFileWriter.formatReasons(failed),
            FailureReason.TOO_FEW_ORIGINS)
        .withDetails(failed);
  }

  /// Checks the declared size and MD5, and flushes the replicas. The last write must have
  /// completed.
  Future<Result> finish(@Nullable String expectedMd5) {
    if (forwardedBytes != sizeBytes) {
      abort(KintsugiException.invalid("The body is shorter than its declared size"));
    }
    if (!isDone()) {
      var actualMd5 = HexFormat.of().formatHex(md5.digest());
      if (expectedMd5 == null || expectedMd5.equals(actualMd5)) {
        seal(actualMd5);
      } else {
        abort(UploadReceiver.wrongMd5());
      }
    }
    return done.future();
  }

  private void seal(String bodyMd5) {
    var sealing = new ArrayList<Future<@Nullable StagedReplica>>();
    for (var staged : List.copyOf(active)) {
      staged.sink().end();
      sealing.add(
          guard
              .await(staged.originId(), staged.seal(), this::isActive)
              .<@Nullable StagedReplica>map(_ -> staged)
              .recover(cause -> {
                drop(staged, KintsugiException.from(cause));
                return Future.succeededFuture(null);
              }));
    }
    Future.all(sealing)
        .onSuccess(_ -> {
          if (!isDone()) {
            stallTimer.cancel();
            done.complete(new Result(digest.finish(), bodyMd5, List.copyOf(active), failed));
          }
        });
  }

  /// Discards all staged replicas, unless they have been sealed.
  void abort(KintsugiException failure) {
    if (done.tryFail(failure)) {
      stallTimer.cancel();
      active.forEach(staged -> staged.discard(failure));
      checkWritable();
    }
  }
}
