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

/// The bytes of one read on their way from copy to reader, as fast as they are taken. Where a copy
/// fails, another takes over at the very byte, if both are known by hash to be the same. Where that
/// is not known, another is read from where this reading began, and goes on if it has the very
/// bytes that were given out; else the stream breaks off. A copy that falls silent is given up if
/// another can surely go on, and asked again when the others have failed: it may only have been
/// slow.
final class FailoverReadStream {
  private static final Logger LOG = LoggerFactory.getLogger(FailoverReadStream.class);
  private static final Duration LOOK = Duration.ofMillis(500);

  /// What the failure of a copy that was given up for its silence names.
  static final String SILENT = "silent";

  private final RuntimeEnvironment env;
  private final Duration silence;
  private final Deque<FileReplica> spares;

  /// Given up for their silence alone.
  private final Deque<FileReplica> silent = new ArrayDeque<>();

  /// That may be the same, as far as their size tells.
  private final Deque<FileReplica> doubtful;

  /// Of all that was given out; null if nobody will ask.
  private final @Nullable StreamPrefixDigest given;

  private final FileRangeResolver.Slice slice;
  private final @Nullable CacheWriteTee tee;
  private final Promise<Void> begun = Promise.promise();
  private final RuntimeEnvironment.Timer looking;
  private FileReplica copy;

  /// Of what this copy has in the place of that; null once it goes on from there.
  private @Nullable StreamPrefixDigest proof;

  /// Why the copy failed that was given out last.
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

  /// Begins with the first of some copies that are the same.
  ///
  /// @param doubtful others that may be the same, for the case that there is but one of those
  /// @param silence how long a copy may say nothing while there are others
  /// @param tee is given the same bytes; null: nobody else wants them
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

  /// Done when the first bytes are here; fails if this copy cannot give them. No other is tried:
  /// whoever asked may want another one then.
  ///
  /// @param patient however long it says nothing
  Future<Void> begin(boolean patient) {
    waits = patient;
    open();
    return begun.future().onFailure(_ -> close());
  }

  /// Gives the bytes out.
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
      tee.abort("the read was broken off");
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

  /// Takes what a copy has in the place of what was given out, and behind that goes on.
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
        failed(of, KintsugiException.of(FailureCode.CONFLICT, "it has other bytes"));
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
    // While a copy is proved its pieces are asked for one by one.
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
              FailureCode.UNAVAILABLE, "other bytes came than the file should have"));
    }
  }

  /// @param of the attempt that failed; of an earlier one nobody wants to hear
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
        tee.abort("another copy goes on, and may differ in what nobody has compared");
      }
    }
    if (next == null) {
      LOG.warn(
          "read broken off origin={} path={} at={} reason={}",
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
        "read goes on elsewhere from={} to={} path={} at={} reason={}",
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

  /// What was given out so far is known to be what the others have too. A file that was written to
  /// meanwhile may have given out anything.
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
      failed(attempt, KintsugiException.of(FailureCode.TIMEOUT, "fell silent", "what", SILENT));
    }
  }
}
