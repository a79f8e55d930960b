package io.kintsugi.storage.tree.read;

import io.kintsugi.common.transfer.ContentReader;
import io.kintsugi.common.transfer.ContentSource;
import io.kintsugi.contract.origin.BlockChecksums;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.storage.tree.lookup.FileReplica;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.function.Consumer;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/// A byte range of a file of a tree, read from one replica at a time. It remembers from one reader
/// to the next which replicas have failed.
///
/// A replica with the same hash takes over at the current offset. An unverified replica takes over
/// only if it matches all bytes that have been read so far. If no replica qualifies, the read
/// fails. So does a failure before the first data, when the caller can still choose another
/// version.
///
/// If the content has block checksums, every replica is verified against them by its origin, and a
/// mismatch is handled like any other failure. If it may be an edit, it ends the read instead.
///
/// A stalled replica is abandoned only if an identical one exists. It may merely be slow, so it is
/// retried after the others have failed.
///
/// If none can take over after a transient failure, such as a lost connection, the read waits for
/// its origin and resumes at the same offset. The origin refuses that if the file's fingerprint has
/// changed. A replaced file can keep its size and time, so content without checksums must also
/// still have the first and the latest bytes that were read.
final class FailoverContentSource implements ContentSource {
  private static final Logger LOG = LoggerFactory.getLogger(FailoverContentSource.class);

  private static final int MAX_WINDOW_BYTES = 1 << 20;

  /// How long a read tries to resume, each time that it is interrupted.
  private static final long RESUME_MILLIS = 60_000;

  /// An error that concerns only the file is more likely a bad sector than an outage.
  private static final int MAX_FILE_ERRORS = 3;

  private static final int SAMPLE_BYTES = 16 * 1024;

  /// Recognizes a range of the content without keeping it in memory.
  private record Sample(long offset, int lengthBytes, long crc) {
    static Sample ofEnd(long offset, Buffer buffer) {
      int from = Math.max(0, buffer.length() - SAMPLE_BYTES);
      var crc = new CRC32C();
      crc.update(buffer.getBytes(from, buffer.length()));
      return new Sample(offset + from, buffer.length() - from, crc.getValue());
    }
  }

  /// The replicas that may serve a read, each in the order to try them.
  ///
  /// @param unverified those that match by size but have not been compared by hash; used only if
  ///   `identical` has a single element
  record Replicas(List<FileReplica> identical, List<FileReplica> unverified) {}

  /// How long a replica may send nothing.
  ///
  /// @param appliesToFirstData false to wait indefinitely for the first data
  record StallTimeout(Duration duration, boolean appliesToFirstData) {}

  private final RuntimeEnvironment env;
  private final StallTimeout stallTimeout;
  private final Deque<FileReplica> identicalReplicas;
  private final Deque<FileReplica> stalledReplicas = new ArrayDeque<>();
  private final Deque<FileReplica> unverifiedReplicas;

  /// Identical replicas that failed transiently. They get a new turn after progress or a pause.
  private final List<FileReplica> interruptedReplicas = new ArrayList<>();

  /// Of the first and the latest buffer. Empty if the content has checksums.
  private final List<Sample> samples = new ArrayList<>();

  /// Covers the range as far as it has been read. Null unless an unverified replica can take over.
  private final @Nullable StreamPrefixDigest readDigest;

  private final long startOffset;
  private final long sizeBytes;
  private final int blockBytes;
  private final @Nullable BlockChecksumPager checksums;
  private final Consumer<FileReplica> onMismatch;
  private final Runnable onUnverifiedTakeover;
  private FileReplica current;
  private boolean started;

  /// @param checksums null if the content has not been hashed
  /// @param onMismatch receives each replica that fails verification
  FailoverContentSource(
      RuntimeEnvironment env,
      Replicas replicas,
      long startOffset,
      @Nullable BlockChecksumPager checksums,
      StallTimeout stallTimeout,
      Consumer<FileReplica> onMismatch,
      Runnable onUnverifiedTakeover) {
    this.env = env;
    this.startOffset = startOffset;
    this.checksums = checksums;
    this.stallTimeout = stallTimeout;
    this.onMismatch = onMismatch;
    this.onUnverifiedTakeover = onUnverifiedTakeover;
    identicalReplicas = new ArrayDeque<>(replicas.identical());
    unverifiedReplicas = new ArrayDeque<>(replicas.unverified());
    current = identicalReplicas.remove();
    readDigest =
        identicalReplicas.isEmpty() && !unverifiedReplicas.isEmpty()
            ? new StreamPrefixDigest(env)
            : null;
    sizeBytes = current.fingerprint().sizeBytes();
    blockBytes = BlockChecksums.blockBytes(sizeBytes);
  }

  @Override
  public ContentReader open(long offset, long lengthBytes) {
    return new FailoverReader(offset, lengthBytes);
  }

  /// The origin may exceed the window by one block, and the caller holds another.
  @Override
  public long memoryBytes(long lengthBytes) {
    long wholeBlocksBytes = Math.ceilDiv(lengthBytes, blockBytes) * blockBytes;
    return Math.min(sizeBytes, Math.min(wholeBlocksBytes, MAX_WINDOW_BYTES + 2L * blockBytes));
  }

  @Override
  public long blockEnd(long offset) {
    return offset - offset % blockBytes + blockBytes;
  }

  private @Nullable FileReplica nextIdenticalReplica(KintsugiException failure) {
    // If the file was modified, the data read so far may not match the other replicas.
    if (current.sha256() == null || failure.is(FailureReason.FILE_CHANGED)) {
      return null;
    }
    var next = identicalReplicas.isEmpty() ? stalledReplicas.poll() : identicalReplicas.remove();
    if (failure.is(FailureReason.READ_STALLED)) {
      stalledReplicas.add(current);
    } else if (next != null && RetryPolicy.isRetryable(failure)) {
      interruptedReplicas.add(current);
    }
    return next;
  }

  private void readmitInterruptedReplicas() {
    stalledReplicas.addAll(interruptedReplicas);
    interruptedReplicas.clear();
  }

  private void reportIfCorrupt(FileReplica replica, Throwable cause) {
    if (KintsugiException.from(cause).is(FailureCode.CORRUPT)) {
      onMismatch.accept(replica);
    }
  }

  private final class FailoverReader implements ContentReader {
    private final long endOffset;
    private final int windowBytes;
    private long offset;
    private ContentReader input;
    private int fileErrors;
    private boolean closed;

    FailoverReader(long offset, long lengthBytes) {
      this.offset = offset;
      endOffset = offset + lengthBytes;
      windowBytes = Math.clamp(lengthBytes, 1, MAX_WINDOW_BYTES);
      input = read(current, offset, endOffset);
    }

    private ContentReader read(FileReplica replica, long from, long to) {
      return new ReplicaReader(env, replica, checksums, from, to, windowBytes);
    }

    @Override
    public Future<List<Buffer>> next() {
      return nextFromAnyReplica().recover(cause -> resume(KintsugiException.from(cause)));
    }

    private Future<List<Buffer>> nextFromAnyReplica() {
      return withStallTimeout(input.next())
          .compose(this::advance, cause -> failOver(KintsugiException.from(cause)));
    }

    private Future<List<Buffer>> resume(KintsugiException failure) {
      if (closed || !started) {
        return Future.failedFuture(failure);
      }
      fileErrors = 0;
      var resumed =
          RetryPolicy.isRetryable(failure)
              ? RetryPolicy.runWithDeadline(
                  env, RESUME_MILLIS, () -> !closed && fileErrors < MAX_FILE_ERRORS, this::reopen)
              : Future.<List<Buffer>>failedFuture(failure);
      return resumed.andThen(result ->
          LOG.atLevel(result.succeeded() || closed ? Level.INFO : Level.WARN)
              .log(
                  "Read {}: origin={} path={} offset={} error={}",
                  result.succeeded() ? "resumed" : "aborted",
                  current.originId(),
                  current.path(),
                  offset,
                  (result.succeeded() ? failure : KintsugiException.from(result.cause())).text()));
    }

    private Future<List<Buffer>> reopen() {
      readmitInterruptedReplicas();
      return SequentialFutures.forEach(samples, this::requireUnchanged)
          .compose(_ -> {
            input = read(current, offset, endOffset);
            return nextFromAnyReplica();
          })
          .onFailure(cause ->
              fileErrors +=
                  KintsugiException.from(cause).is(FailureReason.FILE_UNREADABLE) ? 1 : 0);
    }

    private Future<Void> requireUnchanged(Sample sample) {
      var bytes = Buffer.buffer();
      return read(current, sample.offset(), sample.offset() + sample.lengthBytes())
          .transferTo(buffer -> Future.succeededFuture(bytes.appendBuffer(buffer)).mapEmpty())
          .map(_ -> {
            if (closed) {
              throw KintsugiException.cancelled("The read was cancelled");
            }
            if (!Sample.ofEnd(sample.offset(), bytes).equals(sample)) {
              throw KintsugiException.conflict(
                  "File " + current.path() + " was replaced while it was being read",
                  FailureReason.FILE_CHANGED);
            }
            return null;
          });
    }

    private Future<List<Buffer>> withStallTimeout(Future<List<Buffer>> read) {
      if (read.isComplete()
          || identicalReplicas.isEmpty()
          || current.sha256() == null
          || !(started || stallTimeout.appliesToFirstData())) {
        return read;
      }
      Promise<List<Buffer>> result = Promise.promise();
      var timer =
          env.after(
              stallTimeout.duration(),
              () ->
                  result.tryFail(
                      KintsugiException.of(
                          FailureCode.TIMEOUT,
                          "The origin stopped sending data",
                          FailureReason.READ_STALLED)));
      read.onSuccess(result::tryComplete).onFailure(result::tryFail);
      return result.future().andThen(_ -> timer.cancel());
    }

    private Future<List<Buffer>> advance(List<Buffer> buffers) {
      started = true;
      readmitInterruptedReplicas();
      for (var buffer : buffers) {
        if (checksums == null) {
          if (samples.size() > 1) {
            samples.removeLast();
          }
          samples.add(Sample.ofEnd(offset, buffer));
        }
        if (readDigest != null) {
          // An interrupted download reads some bytes a second time.
          long hashedBytes = startOffset + readDigest.lengthBytes() - offset;
          if (hashedBytes < buffer.length()) {
            readDigest.update(buffer.slice((int) hashedBytes, buffer.length()));
          }
        }
        offset += buffer.length();
      }
      return readDigest == null
          ? Future.succeededFuture(buffers)
          : readDigest.whenHashed().map(buffers);
    }

    private Future<List<Buffer>> failOver(KintsugiException failure) {
      input.close();
      reportIfCorrupt(current, failure);
      if (closed || !started || (failure.is(FailureCode.CORRUPT) && current.mayHoldEdit())) {
        return Future.failedFuture(failure);
      }
      var next = nextIdenticalReplica(failure);
      return next == null ? failOverToUnverified(failure) : continueOn(next, failure);
    }

    private Future<List<Buffer>> failOverToUnverified(KintsugiException failure) {
      if (readDigest == null || unverifiedReplicas.isEmpty()) {
        return Future.failedFuture(failure);
      }
      var candidate = unverifiedReplicas.remove();
      return hasPrefix(candidate, readDigest)
          .onFailure(cause -> reportIfCorrupt(candidate, cause))
          .transform(same -> {
            if (closed) {
              return Future.failedFuture(failure);
            }
            if (same.failed() || !same.result()) {
              return failOverToUnverified(failure);
            }
            onUnverifiedTakeover.run();
            return continueOn(candidate, failure);
          });
    }

    private Future<Boolean> hasPrefix(FileReplica candidate, StreamPrefixDigest expected) {
      var digest = new StreamPrefixDigest(env);
      input = read(candidate, startOffset, startOffset + expected.lengthBytes());
      return input
          .transferTo(bytes -> {
            digest.update(bytes);
            return digest.whenHashed();
          })
          .compose(_ -> digest.matches(expected));
    }

    private Future<List<Buffer>> continueOn(FileReplica replica, KintsugiException failure) {
      LOG.warn(
          "Read failed over: from={} to={} path={} offset={} error={}",
          current.originId(),
          replica.originId(),
          current.path(),
          offset,
          failure.text());
      current = replica;
      input = read(replica, offset, endOffset);
      return nextFromAnyReplica();
    }

    @Override
    public void close() {
      closed = true;
      input.close();
    }
  }
}
