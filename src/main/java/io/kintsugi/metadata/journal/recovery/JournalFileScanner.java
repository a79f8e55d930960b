package io.kintsugi.metadata.journal.recovery;

import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.OriginJournalContract.JournalFile;
import io.kintsugi.contract.origin.OriginJournalContract.ReadJournal;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.JournalRecord;
import io.kintsugi.core.format.JournalRecord.Decoded;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.metadata.journal.JournalRequests;
import io.kintsugi.metadata.journal.SnapshotTrailer;
import io.kintsugi.metadata.journal.recovery.JournalInventoryLoader.ReadMode;
import io.vertx.core.Future;
import java.util.concurrent.atomic.AtomicInteger;

/// Reads journal files from one origin and indexes the records with a valid MAC.
///
/// @param turns keeps the scanners of a background read to one compute thread, because each write
///   needs such a thread for its journal record
record JournalFileScanner(
    RuntimeEnvironment env,
    KeyRing keys,
    String originId,
    boolean remote,
    String clusterId,
    ReadMode mode,
    KeyedSerialExecutor turns) {
  /// Reaches past the zeros that an origin writes ahead of the last record.
  private static final int END_BYTES = 320 * 1024;

  /// Checks only the trailer of a snapshot to decide whether it is complete.
  Future<JournalFileIndexer> scanTrailer(JournalFile file) {
    return scan(file, SnapshotTrailer.sizeBytes(clusterId, keys.current()));
  }

  /// Reads as much of the file's end as it takes to find a change.
  Future<JournalFileIndexer> scanEnd(JournalFile file) {
    return scanEnd(file, END_BYTES);
  }

  private Future<JournalFileIndexer> scanEnd(JournalFile file, long endBytes) {
    return scan(file, endBytes > 2L * JournalRecord.MAX_BODY_BYTES ? file.sizeBytes() : endBytes)
        .compose(index ->
            index.isPartial() && index.changes().isEmpty()
                ? scanEnd(file, 4 * endBytes)
                : Future.succeededFuture(index));
  }

  Future<JournalFileIndexer> scan(JournalFile file) {
    return scan(file, file.sizeBytes());
  }

  private Future<JournalFileIndexer> scan(JournalFile file, long endBytes) {
    var name = JournalFileName.parse(file.name()).orElseThrow();
    var indexer =
        mode == ReadMode.READ_BACK
            ? new JournalFileIndexer(this::decode, originId, clusterId, name)
            : JournalFileIndexer.ofHeaders(keys, originId, clusterId, name);
    indexer.skipTo(Math.max(0, file.sizeBytes() - endBytes));
    var chunkBytes = new AtomicInteger(JournalFileIndexer.CHUNK_BYTES);
    return SequentialFutures.repeat(() ->
            readChunk(file, indexer, chunkBytes.get())
                .map(nextBytes -> chunkBytes.updateAndGet(_ -> nextBytes) > 0))
        .map(indexer)
        .otherwise(cause -> {
          var failure = KintsugiException.from(cause);
          if (mode.ioClass() != IoClass.CLIENT && failure.is(FailureCode.CORRUPT)) {
            // A bad sector must not keep the origin from receiving a new copy.
            indexer.reject(0, failure.text());
          } else if (!failure.is(FailureCode.NOT_FOUND)) {
            throw failure;
          }
          // A file that is not found was pruned after it was listed.
          return indexer;
        });
  }

  private Decoded decode(byte[] source, int offset, int end) {
    return JournalRecord.decode(source, offset, end, keys);
  }

  /// Returns the size of the next chunk, or 0 if there is none.
  private Future<Integer> readChunk(JournalFile file, JournalFileIndexer indexer, int chunkBytes) {
    long remaining = file.sizeBytes() - indexer.offset();
    if (remaining <= 0) {
      return Future.succeededFuture(0);
    }
    // A server may bill each request, and list an outdated size for a file that is open.
    int length =
        remote
            ? Math.max(chunkBytes, 2 * JournalFileIndexer.CHUNK_BYTES)
            : (int) Math.min(chunkBytes, remaining);
    var request = new ReadJournal(file.name(), indexer.offset(), length, mode.ioClass());
    return JournalRequests.readFile(env, originId, request)
        .compose(response -> {
          var bytes = response.toByteArray();
          // A short read means that the file shrank after it was listed.
          boolean endOfFile = bytes.length < length || bytes.length >= remaining;
          return turns.submit(
              mode.ioClass() == IoClass.CLIENT ? originId : "",
              () -> env.compute(() -> indexer.index(bytes, endOfFile)));
        });
  }
}
