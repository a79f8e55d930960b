package io.kintsugi.federation.read;

import io.kintsugi.common.CacheWriteTee;
import io.kintsugi.contract.model.ByteRange;
import io.kintsugi.contract.origin.BlockChecksums;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.ReadFile;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.federation.lookup.FileReplica;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Streams a byte range of a file of a tree with backpressure, failing over between replicas
/// mid-read.
///
/// A replica with the same hash takes over at the current offset. An unverified replica is read
/// from the start of the range and takes over only if its prefix matches the bytes already
/// forwarded. If no replica qualifies, the stream is aborted.
///
/// If the content has block checksums, every replica is verified against them by its origin, and a
/// mismatch is handled like any other failure.
///
/// A stalled replica is abandoned only if an identical one exists. It may merely be slow, so it is
/// retried after the others have failed.
final class FailoverReadStream {
  private static final Logger LOG = LoggerFactory.getLogger(FailoverReadStream.class);
  private static final Duration STALL_CHECK_INTERVAL = Duration.ofMillis(500);

  private final RuntimeEnvironment env;
  private final Duration stallTimeout;
  private final Deque<FileReplica> identicalReplicas;

  private final Deque<FileReplica> stalledReplicas = new ArrayDeque<>();

  /// Replicas that match by size but have not been compared by hash.
  private final Deque<FileReplica> unverifiedReplicas;

  /// Null unless failover to an unverified replica is possible.
  private final @Nullable StreamPrefixDigest forwardedDigest;

  private final ByteRange.Slice slice;
  private final @Nullable BlockChecksums checksums;
  private final Consumer<FileReplica> onMismatch;
  private final @Nullable CacheWriteTee tee;
  private final Promise<Void> started = Promise.promise();
  private final RuntimeEnvironment.Timer stallTimer;
  private FileReplica current;

  /// Non-null while the prefix of an unverified replica is being compared.
  private @Nullable StreamPrefixDigest candidateDigest;

  /// The failure of the last replica that supplied data.
  private @Nullable KintsugiException readFailure;

  private @Nullable ByteStreamSource source;
  private @Nullable ByteStreamSink sink;
  private @Nullable Buffer firstBytes;
  private int attempt;
  private long forwardedBytes;
  private long lastProgressNanos;
  private boolean waitForFirstBytes;
  private boolean sourceEnded;
  private boolean closed;

  /// @param copies identical replicas, in the order to try them
  /// @param unverifiedReplicas fallbacks, used only if `copies` has a single element
  /// @param checksums null if the content has not been hashed
  /// @param onMismatch receives each replica that fails verification
  /// @param tee receives the same bytes for the offline cache; may be null
  FailoverReadStream(
      RuntimeEnvironment env,
      List<FileReplica> copies,
      List<FileReplica> unverifiedReplicas,
      ByteRange.Slice slice,
      @Nullable BlockChecksums checksums,
      Consumer<FileReplica> onMismatch,
      Duration stallTimeout,
      @Nullable CacheWriteTee tee) {
    this.env = env;
    this.stallTimeout = stallTimeout;
    this.slice = slice;
    this.checksums = checksums;
    this.onMismatch = onMismatch;
    this.tee = tee;
    identicalReplicas = new ArrayDeque<>(copies);
    this.unverifiedReplicas = new ArrayDeque<>(unverifiedReplicas);
    forwardedDigest =
        unverifiedReplicas.isEmpty() || copies.size() > 1 ? null : new StreamPrefixDigest(env);
    current = identicalReplicas.remove();
    lastProgressNanos = env.nanos();
    stallTimer = env.every(STALL_CHECK_INTERVAL, this::checkForStall);
  }

  /// Opens the first replica and completes when data arrives. Does not fail over, because the
  /// caller can still choose a different version at this point.
  ///
  /// @param waitIndefinitely disables the stall timeout until the first bytes arrive
  Future<Void> start(boolean waitIndefinitely) {
    waitForFirstBytes = waitIndefinitely;
    open();
    return started.future().onFailure(_ -> close());
  }

  void pipeTo(ByteStreamSink output) {
    sink = output;
    output
        .done()
        .onComplete(done -> {
          close();
          var input = source;
          if (input != null && done.failed()) {
            input.cancel(KintsugiException.from(done.cause()));
          }
        });
    var buffered = firstBytes;
    firstBytes = null;
    if (buffered != null) {
      forward(buffered);
    }
    if (sourceEnded) {
      onSourceEnd();
    } else if (source != null) {
      resumeIfWritable(source);
    }
  }

  private void close() {
    closed = true;
    stallTimer.cancel();
    if (tee != null) {
      tee.abort("The read was aborted");
    }
  }

  private void open() {
    var input = env.streams().listen(StreamTransport.OBJECT_WINDOW_BYTES);
    source = input;
    int attemptId = ++attempt;
    sourceEnded = false;
    lastProgressNanos = env.nanos();
    input.exceptionHandler(cause -> onSourceFailure(attemptId, KintsugiException.from(cause)));
    input.endHandler(_ -> {
      if (attemptId == attempt) {
        sourceEnded = true;
        onSourceEnd();
      }
    });
    input.handler(bytes -> onData(attemptId, input, bytes));
    long skippedBytes = candidateDigest == null ? forwardedBytes : 0;
    env.bus()
        .request(
            OriginFileReadContract.READ_FILE.at(current.originId()),
            new ReadFile(
                current.path(),
                current.source().path(),
                current.fingerprint(),
                slice.offset() + skippedBytes,
                slice.lengthBytes() - skippedBytes,
                checksums,
                input.ticket()))
        .onFailure(cause -> onSourceFailure(attemptId, KintsugiException.from(cause)));
  }

  private void onData(int attemptId, ByteStreamSource input, Buffer bytes) {
    if (attemptId != attempt || closed) {
      return;
    }
    lastProgressNanos = env.nanos();
    if (sink == null) {
      firstBytes = firstBytes == null ? bytes : firstBytes.copy().appendBuffer(bytes);
      input.pause();
      started.tryComplete();
    } else if (candidateDigest != null && forwardedDigest != null) {
      comparePrefix(attemptId, input, bytes, candidateDigest, forwardedDigest);
    } else {
      forward(bytes);
    }
  }

  /// Hashes the candidate's bytes up to the failover offset, and resumes forwarding if they match.
  private void comparePrefix(
      int attemptId,
      ByteStreamSource input,
      Buffer bytes,
      StreamPrefixDigest candidate,
      StreamPrefixDigest forwarded) {
    input.pause();
    int prefixBytes = (int) Math.min(bytes.length(), forwardedBytes - candidate.lengthBytes());
    candidate.update(bytes.slice(0, prefixBytes));
    var comparison =
        candidate.lengthBytes() < forwardedBytes
            ? candidate.whenHashed().map(true)
            : candidate.matches(forwarded);
    comparison.onComplete(same -> {
      if (attemptId != attempt || closed) {
        return;
      }
      lastProgressNanos = env.nanos();
      if (same.failed() || !same.result()) {
        onSourceFailure(
            attemptId,
            KintsugiException.of(
                FailureCode.CONFLICT, "The replica differs from the bytes already sent"));
      } else if (candidate.lengthBytes() < forwardedBytes) {
        input.resume();
      } else {
        candidateDigest = null;
        if (prefixBytes < bytes.length()) {
          forward(bytes.slice(prefixBytes, bytes.length()));
        } else {
          resume();
        }
      }
    });
  }

  private void forward(Buffer bytes) {
    var output = sink;
    if (output == null) {
      return;
    }
    forwardedBytes += bytes.length();
    output.write(bytes);
    if (tee != null) {
      tee.write(List.of(bytes));
    }
    if (forwardedDigest != null) {
      forwardedDigest.update(bytes);
    }
    var input = source;
    if (output.writeQueueFull() && input != null) {
      input.pause();
      output.drainHandler(_ -> {
        lastProgressNanos = env.nanos();
        resumeWhenConsumed();
      });
    } else if ((tee != null || forwardedDigest != null) && input != null) {
      input.pause();
      resumeWhenConsumed();
    }
  }

  private void resumeWhenConsumed() {
    Runnable next = tee == null ? this::resume : () -> tee.whenWritable(this::resume);
    if (forwardedDigest == null) {
      next.run();
    } else {
      forwardedDigest.whenHashed().onComplete(_ -> next.run());
    }
  }

  private void resume() {
    lastProgressNanos = env.nanos();
    if (source != null) {
      resumeIfWritable(source);
    }
  }

  private void resumeIfWritable(ByteStreamSource input) {
    lastProgressNanos = env.nanos();
    // During a prefix comparison, comparePrefix requests the buffers one at a time.
    if (!closed && candidateDigest == null && sink != null && !sink.writeQueueFull()) {
      input.resume();
    }
  }

  private void onSourceEnd() {
    started.tryComplete();
    var output = sink;
    if (output == null || closed) {
      return;
    }
    if (candidateDigest == null && forwardedBytes == slice.lengthBytes()) {
      if (tee != null) {
        tee.end();
      }
      close();
      output.end();
    } else {
      onSourceFailure(
          attempt,
          KintsugiException.of(
              FailureCode.UNAVAILABLE, "The replica returned an unexpected number of bytes"));
    }
  }

  /// Fails over or aborts. Failures of earlier attempts are ignored.
  private void onSourceFailure(int attemptId, KintsugiException failure) {
    var input = source;
    if (attemptId != attempt || input == null || closed) {
      return;
    }
    source = null;
    input.cancel(failure);
    if (failure.is(FailureCode.CORRUPT)) {
      onMismatch.accept(current);
    }
    if (!started.future().isComplete()) {
      started.fail(failure);
      return;
    }
    if (candidateDigest == null) {
      readFailure = failure;
    }
    var next = canResumeAtOffset(failure) ? nextIdenticalReplica(failure) : null;
    if (next == null && forwardedDigest != null && !unverifiedReplicas.isEmpty()) {
      next = unverifiedReplicas.remove();
      candidateDigest = new StreamPrefixDigest(env);
      if (tee != null) {
        tee.abort("The read failed over to an unverified replica");
      }
    }
    if (next == null) {
      LOG.warn(
          "Read aborted: origin={} path={} offset={} error={}",
          current.originId(),
          current.path(),
          slice.offset() + forwardedBytes,
          failure.text());
      close();
      if (sink != null) {
        sink.abort(readFailure == null ? failure : readFailure);
      }
      return;
    }
    LOG.warn(
        "Read failed over: from={} to={} path={} offset={} error={}",
        current.originId(),
        next.originId(),
        current.path(),
        slice.offset() + forwardedBytes,
        failure.text());
    current = next;
    open();
  }

  private @Nullable FileReplica nextIdenticalReplica(KintsugiException failure) {
    var next = identicalReplicas.isEmpty() ? stalledReplicas.poll() : identicalReplicas.remove();
    if (failure.is(FailureReason.READ_STALLED)) {
      stalledReplicas.add(current);
    }
    return next;
  }

  /// Returns whether the forwarded bytes are known to match the identical replicas, which is not
  /// the case if the file was modified during the read.
  private boolean canResumeAtOffset(KintsugiException failure) {
    return current.sha256() != null && !failure.is(FailureReason.FILE_CHANGED);
  }

  private void checkForStall() {
    boolean backpressured = sink != null && sink.writeQueueFull();
    if (source != null
        && !closed
        && !backpressured
        && !(waitForFirstBytes && !started.future().isComplete())
        && !identicalReplicas.isEmpty()
        && current.sha256() != null
        && env.nanos() - lastProgressNanos > stallTimeout.toNanos()) {
      onSourceFailure(
          attempt,
          KintsugiException.of(
              FailureCode.TIMEOUT, "The origin stopped sending data", FailureReason.READ_STALLED));
    }
  }
}
