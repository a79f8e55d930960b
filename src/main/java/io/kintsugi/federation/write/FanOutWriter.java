package io.kintsugi.federation.write;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Copies one byte stream to several staged replicas while hashing it. The slowest replica sets the
/// rate; a stalled one is dropped if enough others remain.
final class FanOutWriter {
  private static final Logger LOG = LoggerFactory.getLogger(FanOutWriter.class);
  private static final Duration LOOK = Duration.ofSeconds(1);
  private static final Duration STALL_MAX = Duration.ofSeconds(10);

  /// Smaller buffers are cheaper to hash on the event loop than to hand to a worker.
  private static final int INLINE_BYTES_MAX = 16 * 1024;

  /// @param sealed the replicas that are complete and flushed
  /// @param failed the failure reason of each dropped origin, by origin id
  record Filled(String sha256, List<StagedReplica> sealed, Map<String, String> failed) {}

  private final RuntimeEnvironment env;
  private final ByteStreamSource from;
  private final long sizeBytes;
  private final int need;
  private final List<StagedReplica> live;
  private final Map<String, String> failed = new LinkedHashMap<>();
  private final Map<StagedReplica, Long> stalledSince = new HashMap<>();
  private final MessageDigest digest;
  private final Promise<Filled> done = Promise.promise();
  private RuntimeEnvironment.Timer looking = () -> false;
  private long passedBytes;
  private boolean hashing;
  private boolean ended;

  FanOutWriter(
      RuntimeEnvironment env,
      ByteStreamSource from,
      long sizeBytes,
      List<StagedReplica> drafts,
      int need) {
    this.env = env;
    this.from = from;
    this.sizeBytes = sizeBytes;
    this.need = need;
    live = new ArrayList<>(drafts);
    try {
      digest = MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("SHA-256 is not available", e);
    }
  }

  /// Fails and discards all staged replicas if fewer than the required origins receive every byte.
  Future<Filled> run() {
    looking = env.every(LOOK, this::look);
    for (var draft : List.copyOf(live)) {
      draft.sink().done().onFailure(cause -> drop(draft, KintsugiException.from(cause)));
    }
    from.exceptionHandler(cause -> fail(KintsugiException.from(cause)));
    from.endHandler(_ -> {
      ended = true;
      if (!hashing) {
        seal();
      }
    });
    from.handler(this::arrived);
    from.fetch(1);
    return done.future().onComplete(_ -> looking.cancel());
  }

  private boolean isOver() {
    return done.future().isComplete();
  }

  private void arrived(Buffer bytes) {
    if (isOver()) {
      return;
    }
    passedBytes += bytes.length();
    if (passedBytes > sizeBytes) {
      fail(
          KintsugiException.of(FailureCode.INVALID_REQUEST, "The body is longer than its declared size"));
      return;
    }
    BufferLease.keep(bytes);
    for (var draft : List.copyOf(live)) {
      draft.sink().write(bytes).onFailure(cause -> drop(draft, KintsugiException.from(cause)));
    }
    if (bytes.length() <= INLINE_BYTES_MAX) {
      digest.update(ZeroCopyBuffers.view(bytes));
      next();
      return;
    }
    hashing = true;
    env.compute(
            () -> {
              digest.update(ZeroCopyBuffers.view(bytes));
              return true;
            })
        .onFailure(cause -> fail(KintsugiException.from(cause)))
        .onSuccess(_ -> {
          hashing = false;
          if (ended) {
            seal();
          } else {
            next();
          }
        });
  }

  private void next() {
    if (isOver() || ended || hashing) {
      return;
    }
    for (var draft : live) {
      if (draft.sink().writeQueueFull()) {
        stalledSince.putIfAbsent(draft, env.nanos());
        draft
            .sink()
            .drainHandler(_ -> {
              stalledSince.remove(draft);
              next();
            });
        return;
      }
    }
    stalledSince.clear();
    from.fetch(1);
  }

  private void look() {
    for (var draft : List.copyOf(live)) {
      var since = stalledSince.get(draft);
      if (since != null
          && StagedReplica.origins(live) > need
          && env.nanos() - since > STALL_MAX.toNanos()
          && draft.sink().writeQueueFull()) {
        drop(draft, KintsugiException.of(FailureCode.TIMEOUT, "The origin accepted no data for 10 s"));
      }
    }
  }

  private void drop(StagedReplica draft, KintsugiException why) {
    if (isOver() || !live.remove(draft)) {
      return;
    }
    stalledSince.remove(draft);
    failed.put(draft.originId(), why.text());
    LOG.info(
        "Dropped origin from write: origin={} path={} error={}",
        draft.originId(),
        draft.path(),
        why.text());
    draft.discard(why);
    if (StagedReplica.origins(live) < need) {
      fail(tooFew(why));
    } else if (!ended) {
      next();
    }
  }

  /// Preserves STORAGE_ERROR, so that clients can distinguish a full disk from an outage.
  private KintsugiException tooFew(KintsugiException last) {
    var details = new LinkedHashMap<>(failed);
    details.put("what", "origins");
    return new KintsugiException(
        last.is(FailureCode.STORAGE_ERROR) ? FailureCode.STORAGE_ERROR : FailureCode.UNAVAILABLE,
        "Too few origins accepted the write: " + TreeFileWriter.said(failed),
        details);
  }

  private void seal() {
    if (isOver()) {
      return;
    }
    if (passedBytes != sizeBytes) {
      fail(
          KintsugiException.of(
              FailureCode.INVALID_REQUEST, "The body is shorter than its declared size"));
      return;
    }
    var sealing = new ArrayList<Future<@Nullable StagedReplica>>();
    for (var draft : List.copyOf(live)) {
      draft.sink().end();
      sealing.add(
          draft
              .seal()
              .<@Nullable StagedReplica>map(_ -> draft)
              .recover(cause -> {
                drop(draft, KintsugiException.from(cause));
                return Future.succeededFuture(null);
              }));
    }
    Future.all(sealing)
        .onSuccess(_ -> {
          if (!isOver()) {
            var hash = HexFormat.of().formatHex(digest.digest());
            done.complete(new Filled(hash, List.copyOf(live), failed));
          }
        });
  }

  /// Cancels the input and discards all staged replicas.
  void stop(KintsugiException why) {
    fail(why);
  }

  private void fail(KintsugiException why) {
    if (done.tryFail(why)) {
      live.forEach(draft -> draft.discard(why));
      from.cancel(why);
    }
  }
}
