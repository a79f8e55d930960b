package io.kintsugi.metadata.journal.recovery;

import io.kintsugi.contract.origin.OriginJournalContract.JournalFile;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.changelog.JournalBodyFormat;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.JournalRecord;
import io.kintsugi.core.format.JournalRecord.Decoded;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.metadata.journal.JournalRequests;
import io.kintsugi.metadata.journal.SnapshotTrailer;
import io.vertx.core.Future;

/// Reads one journal file from an origin and indexes the records with a valid MAC.
final class JournalFileScanner {
  private final RuntimeEnvironment env;
  private final KeyRing keys;
  private final String originId;
  private final String clusterId;
  private final JournalFile file;
  private final JournalFileName name;
  private final JournalFileIndexer indexer;
  private int chunkBytes = JournalFileIndexer.CHUNK_BYTES;

  JournalFileScanner(
      RuntimeEnvironment env, KeyRing keys, String originId, String clusterId, JournalFile file) {
    this.env = env;
    this.keys = keys;
    this.originId = originId;
    this.clusterId = clusterId;
    this.file = file;
    name = JournalFileName.parse(file.name()).orElseThrow();
    indexer =
        new JournalFileIndexer(
            (source, offset, end) -> JournalRecord.decode(source, offset, end, keys),
            originId,
            clusterId,
            name);
  }

  Future<JournalFileIndexer> scan(boolean verifySnapshots) {
    return verifySnapshots || !name.snapshot()
        ? SequentialFutures.repeat(this::readChunk).map(indexer)
        : readTrailerOnly();
  }

  /// Checks only the trailer of a snapshot to decide whether it is complete.
  private Future<JournalFileIndexer> readTrailerOnly() {
    int length = SnapshotTrailer.sizeBytes(clusterId, keys.current());
    if (file.sizeBytes() < length) {
      return Future.succeededFuture(indexer);
    }
    long offset = file.sizeBytes() - length;
    return JournalRequests.readFile(env, originId, file.name(), offset, length)
        .map(response -> {
          var bytes = response.toByteArray();
          if (JournalRecord.decode(bytes, 0, bytes.length, keys)
                  instanceof Decoded.Ok(var trailer, _)
              && trailer.instanceId() == name.instanceId()
              && JournalBodyFormat.decodeClusterId(trailer.body()).equals(clusterId)) {
            indexer.accept(trailer, offset, length);
          }
          return indexer;
        });
  }

  /// Returns whether another chunk may follow.
  private Future<Boolean> readChunk() {
    int length = chunkBytes;
    long offset = indexer.offset();
    if (offset >= file.sizeBytes()) {
      return Future.succeededFuture(false);
    }
    return JournalRequests.readFile(env, originId, file.name(), offset, length)
        .compose(response -> {
          var bytes = response.toByteArray();
          // A short read means that the file shrank after it was listed.
          boolean endOfFile = bytes.length < length || offset + bytes.length >= file.sizeBytes();
          return env.compute(() -> indexer.index(bytes, endOfFile))
              .map(nextBytes -> {
                chunkBytes = nextBytes;
                return nextBytes > 0;
              });
        });
  }
}
