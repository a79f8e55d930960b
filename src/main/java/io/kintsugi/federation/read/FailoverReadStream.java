package io.kintsugi.federation.read;

import io.kintsugi.common.CacheWriteTee;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.ReadFile;
import io.kintsugi.core.FailureCode;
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
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Streams a byte range of a federated file with backpressure, failing over between replicas
/// mid-read.
///
/// A replica with the same hash takes over at the current offset. An unverified replica is read
/// from the start of the range and takes over only if its prefix matches the bytes already
/// forwarded. If no replica qualifies, the stream is aborted.
///
/// A stalled replica is abandoned only if an identical one exists. It may merely be slow, so it is
/// retried after the others have failed.
final class FailoverReadStream {
  private static final Logger LOG = LoggerFactory.getLogger(FailoverReadStream.class);
  private static final Duration LOOK = Duration.ofMillis(500);

  /// The `what` detail of the failure raised for a stalled replica.
  static final String SILENT = "silent";

  private final RuntimeEnvironment env;
  private final Duration silence;
  private final Deque<FileReplica> spares;

  private final Deque<FileReplica> silent = new ArrayDeque<>();

  /// Replicas that match by size but have not been compared by hash.
  private final Deque<FileReplica> doubtful;

  /// Null unless failover to an unverified replica is possible.
  private final @Nullable StreamPrefixDigest given;

  private final FileRangeResolver.Slice slice;
  private final @Nullable CacheWriteTee tee;
  private final Promise<Void> begun = Promise.promise();
  private final RuntimeEnvironment.Timer looking;
  private FileReplica copy;

  /// Non-null while the prefix of an unverified replica is being compared.
  private @Nullable StreamPrefixDigest proof;

  /// The failure of the last replica that supplied data.
  private @Nullable KintsugiException lost;

  private @Nullable ByteStreamSource source;
  private @Nullable ByteStreamSink sink;
  private @Nullable Buffer first;
  private int attempt;
  private long passedBytes;
  private long heardNanos;
  private boolean waits;
  private boolean sourceEnded;
  private boolean over;

  /// @param copies identical replicas, in the order to try them
  /// @param unverifiedReplicas fallbacks, used only if `copies` has a single element
  /// @param tee receives the same bytes for the offline cache; may be null
  FailoverReadStream(
      RuntimeEnvironment env,
      List<FileReplica> copies,
      List<FileReplica> doubtful,
      FileRangeResolver.Slice slice,
      Duration silence,
      @Nullable CacheWriteTee tee) {
    this.env = env;
    this.silence = silence;
    this.slice = slice;
    this.tee = tee;
    spares = new ArrayDeque<>(copies);
    this.doubtful = new ArrayDeque<>(doubtful);
    given = doubtful.isEmpty() || copies.size() > 1 ? null : new StreamPrefixDigest(env);
    copy = spares.remove();
    heardNanos = env.nanos();
    looking = env.every(LOOK, this::look);
  }

  /// Opens the first replica and completes when data arrives. Does not fail over, because the
  /// caller can still choose a different version at this point.
  ///
  /// @param waitIndefinitely disables the stall timeout until the first bytes arrive
  Future<Void> begin(boolean patient) {
    waits = patient;
    open();
    return begun.future().onFailure(_ -> close());
  }

  void into(ByteStreamSink to) {
    sink = to;
    to.done()
        .onComplete(done -> {
          close();
          var from = source;
          if (from != null && done.failed()) {
            from.cancel(KintsugiException.from(done.cause()));
          }
        });
    var held = first;
    first = null;
    if (held != null) {
      pass(held);
    }
    if (sourceEnded) {
      ended();
    } else if (source != null) {
      flow(source);
    }
  }

  private void close() {
    over = true;
    looking.cancel();
    if (tee != null) {
      tee.abort("The read was aborted");
    }
  }

  private void open() {
    var from = env.streams().await(StreamTransport.OBJECT_WINDOW_BYTES);
    source = from;
    int mine = ++attempt;
    sourceEnded = false;
    heardNanos = env.nanos();
    from.exceptionHandler(cause -> failed(mine, KintsugiException.from(cause)));
    from.endHandler(_ -> {
      if (mine == attempt) {
        sourceEnded = true;
        ended();
      }
    });
    from.handler(bytes -> arrived(mine, from, bytes));
    long skippedBytes = proof == null ? passedBytes : 0;
    env.bus()
        .request(
            OriginFileReadContract.READ_FILE.at(copy.source().originId()),
            new ReadFile(
                copy.path(),
                copy.stamp(),
                slice.offset() + skippedBytes,
                slice.lengthBytes() - skippedBytes,
                from.ticket()))
        .onFailure(cause -> failed(mine, KintsugiException.from(cause)));
  }

  private void arrived(int of, ByteStreamSource from, Buffer bytes) {
    if (of != attempt || over) {
      return;
    }
    heardNanos = env.nanos();
    if (sink == null) {
      first = first == null ? bytes : first.copy().appendBuffer(bytes);
      from.pause();
      begun.tryComplete();
    } else if (proof != null && given != null) {
      prove(of, from, bytes, proof, given);
    } else {
      pass(bytes);
    }
  }

  /// Hashes the candidate's bytes up to the failover offset, and resumes forwarding if they match.
  private void prove(
      int of,
      ByteStreamSource from,
      Buffer bytes,
      StreamPrefixDigest mine,
      StreamPrefixDigest all) {
    from.pause();
    int known = (int) Math.min(bytes.length(), passedBytes - mine.seenBytes());
    mine.see(bytes.slice(0, known));
    var told = mine.seenBytes() < passedBytes ? mine.taken().map(true) : mine.agrees(all);
    told.onComplete(same -> {
      if (of != attempt || over) {
        return;
      }
      heardNanos = env.nanos();
      if (same.failed() || !same.result()) {
        failed(of, KintsugiException.of(FailureCode.CONFLICT, "The replica differs from the bytes already sent"));
      } else if (mine.seenBytes() < passedBytes) {
        from.resume();
      } else {
        proof = null;
        if (known < bytes.length()) {
          pass(bytes.slice(known, bytes.length()));
        } else {
          goOn();
        }
      }
    });
  }

  private void pass(Buffer bytes) {
    var to = sink;
    if (to == null) {
      return;
    }
    passedBytes += bytes.length();
    to.write(bytes);
    if (tee != null) {
      tee.write(List.of(bytes));
    }
    if (given != null) {
      given.see(bytes);
    }
    var from = source;
    if (to.writeQueueFull() && from != null) {
      from.pause();
      to.drainHandler(_ -> {
        heardNanos = env.nanos();
        goOnWhenTaken();
      });
    } else if ((tee != null || given != null) && from != null) {
      from.pause();
      goOnWhenTaken();
    }
  }

  private void goOnWhenTaken() {
    Runnable next = tee == null ? this::goOn : () -> tee.whenTaken(this::goOn);
    if (given == null) {
      next.run();
    } else {
      given.taken().onComplete(_ -> next.run());
    }
  }

  private void goOn() {
    heardNanos = env.nanos();
    if (source != null) {
      flow(source);
    }
  }

  private void flow(ByteStreamSource from) {
    heardNanos = env.nanos();
    // During a prefix comparison, comparePrefix requests the buffers one at a time.
    if (!over && proof == null && sink != null && !sink.writeQueueFull()) {
      from.resume();
    }
  }

  private void ended() {
    begun.tryComplete();
    var to = sink;
    if (to == null || over) {
      return;
    }
    if (proof == null && passedBytes == slice.lengthBytes()) {
      if (tee != null) {
        tee.end();
      }
      close();
      to.end();
    } else {
      failed(
          attempt,
          KintsugiException.of(
              FailureCode.UNAVAILABLE, "The replica returned an unexpected number of bytes"));
    }
  }

  /// Fails over or aborts. Failures of earlier attempts are ignored.
  private void failed(int of, KintsugiException failure) {
    var from = source;
    if (of != attempt || from == null || over) {
      return;
    }
    source = null;
    from.cancel(failure);
    if (!begun.future().isComplete()) {
      begun.fail(failure);
      return;
    }
    if (proof == null) {
      lost = failure;
    }
    var next = isTrusted(failure) ? next(failure) : null;
    if (next == null && given != null && !doubtful.isEmpty()) {
      next = doubtful.remove();
      proof = new StreamPrefixDigest(env);
      if (tee != null) {
        tee.abort("The read failed over to an unverified replica");
      }
    }
    if (next == null) {
      LOG.warn(
          "Read aborted: origin={} path={} offset={} error={}",
          copy.source().originId(),
          copy.path(),
          slice.offset() + passedBytes,
          failure.text());
      close();
      if (sink != null) {
        sink.abort(lost == null ? failure : lost);
      }
      return;
    }
    LOG.warn(
        "Read failed over: from={} to={} path={} offset={} error={}",
        copy.source().originId(),
        next.source().originId(),
        copy.path(),
        slice.offset() + passedBytes,
        failure.text());
    copy = next;
    open();
  }

  private @Nullable FileReplica next(KintsugiException failure) {
    var next = spares.isEmpty() ? silent.poll() : spares.remove();
    if (SILENT.equals(failure.detail("what"))) {
      silent.add(copy);
    }
    return next;
  }

  /// Returns whether the forwarded bytes are known to match the identical replicas, which is not
  /// the case if the file was modified during the read.
  private boolean isTrusted(KintsugiException failure) {
    return copy.sha256() != null && !"file-changed".equals(failure.detail("what"));
  }

  private void look() {
    boolean theirs = sink != null && sink.writeQueueFull();
    if (source != null
        && !over
        && !theirs
        && !(waits && !begun.future().isComplete())
        && !spares.isEmpty()
        && copy.sha256() != null
        && env.nanos() - heardNanos > silence.toNanos()) {
      failed(attempt, KintsugiException.of(FailureCode.TIMEOUT, "The origin stopped sending data", "what", SILENT));
    }
  }
}
