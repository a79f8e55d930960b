package io.kintsugi.journal.recovery;

import io.kintsugi.contract.origin.OriginJournalContract;
import io.kintsugi.contract.origin.OriginJournalContract.JournalFile;
import io.kintsugi.contract.origin.OriginJournalContract.ReadJournal;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.format.JournalFileName;
import io.kintsugi.format.JournalRecord;
import io.kintsugi.format.JournalRecord.Decoded;
import io.kintsugi.format.KeyRing;
import io.kintsugi.journal.JournalBodyCodec;
import io.kintsugi.journal.SnapshotTrailer;
import io.kintsugi.journal.recovery.JournalInventory.RecordLocation;
import io.kintsugi.journal.recovery.JournalInventory.Snapshot;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Scans one journal file and indexes the records with a valid MAC. After an invalid record, it
/// resynchronizes at the next record header.
///
/// The origin chooses the size of the file, so the scan ends once it has met too much that is not a
/// new authentic record.
final class JournalFileScanner {
  private static final int CHUNK_BYTES = 4 * 1024 * 1024;

  /// Each invalid record may cost a checksum over the largest possible body.
  private static final int MAX_REJECTIONS = 64;

  private static final long MAX_WASTED_BYTES = 4L * JournalRecord.MAX_BODY_BYTES;

  private final RuntimeEnvironment env;
  private final KeyRing keys;
  private final String originId;
  private final String clusterId;
  private final JournalFile file;
  private final JournalFileName name;
  private final List<RecordLocation> records = new ArrayList<>();
  private final Set<JournalCoverage.Span> spans = new HashSet<>();
  private long offset;
  private long wastedBytes;
  private int rejections;
  private boolean snapshotComplete;
  private @Nullable String rejection;

  JournalFileScanner(
      RuntimeEnvironment env,
      KeyRing keys,
      String originId,
      String clusterId,
      JournalFile file,
      JournalFileName name) {
    this.env = env;
    this.keys = keys;
    this.originId = originId;
    this.clusterId = clusterId;
    this.file = file;
    this.name = name;
  }

  /// The bytes consumed from a chunk and the size needed to hold the next record.
  private record ParseResult(long consumed, int neededBytes) {}

  Future<JournalFileScanner> scan() {
    return readChunk(CHUNK_BYTES);
  }

  /// Checks only the trailer of a snapshot to decide whether it is complete.
  Future<JournalFileScanner> readTrailerOnly() {
    int length = SnapshotTrailer.sizeBytes(clusterId, keys.current());
    if (file.sizeBytes() < length) {
      return Future.succeededFuture(this);
    }
    offset = file.sizeBytes() - length;
    return env.bus()
        .request(
            OriginJournalContract.READ_JOURNAL.at(originId),
            new ReadJournal(file.name(), offset, length))
        .map(response -> {
          var bytes = response.bytes().toByteArray();
          if (JournalRecord.decode(bytes, 0, bytes.length, keys)
                  instanceof Decoded.Ok(var trailer, _)
              && trailer.instanceId() == name.instanceId()
              && JournalBodyCodec.decodeClusterId(trailer.body()).equals(clusterId)) {
            accept(trailer, offset, length);
          }
          return this;
        });
  }

  private Future<JournalFileScanner> readChunk(int length) {
    if (offset >= file.sizeBytes()) {
      return Future.succeededFuture(this);
    }
    return env.bus()
        .request(
            OriginJournalContract.READ_JOURNAL.at(originId),
            new ReadJournal(file.name(), offset, length))
        .compose(response -> {
          var bytes = response.bytes().toByteArray();
          // A short read means that the file shrank after it was listed.
          boolean endOfFile = bytes.length < length || offset + bytes.length >= file.sizeBytes();
          return env.compute(() -> parse(bytes, endOfFile))
              .compose(result -> advance(result, endOfFile));
        });
  }

  private Future<JournalFileScanner> advance(ParseResult result, boolean endOfFile) {
    offset += result.consumed();
    if (wastedBytes > MAX_WASTED_BYTES || rejections >= MAX_REJECTIONS) {
      reject(0, "too much of the file is invalid");
      return Future.succeededFuture(this);
    }
    // A partial record at the end is normal: its writer crashed or is still writing.
    return endOfFile
        ? Future.succeededFuture(this)
        : readChunk(Math.max(CHUNK_BYTES, result.neededBytes()));
  }

  private ParseResult parse(byte[] bytes, boolean endOfFile) {
    wastedBytes += bytes.length;
    int position = 0;
    while (position < bytes.length && rejections < MAX_REJECTIONS) {
      if (JournalRecord.isBlank(bytes, position, bytes.length)) {
        return new ParseResult(bytes.length, 0);
      }
      switch (JournalRecord.decode(bytes, position, bytes.length, keys)) {
        case Decoded.Ok(var record, var length) -> {
          var problem = validate(record);
          if (problem == null) {
            accept(record, offset + position, length);
          } else {
            reject(position, problem);
          }
          position += length;
        }
        case Decoded.Torn(var missing) -> {
          int next = JournalRecord.findNextMagic(bytes, position + 1);
          if (!endOfFile || next == bytes.length) {
            return new ParseResult(position, bytes.length - position + missing);
          }
          reject(position, "record length is invalid");
          position = next;
        }
        // The writer crashed here; its successor uses a new file.
        case Decoded.Unfinished() -> position = JournalRecord.findNextMagic(bytes, position + 1);
        case Decoded.Corrupt(var reason) -> {
          reject(position, reason);
          position = JournalRecord.findNextMagic(bytes, position + 1);
        }
        case Decoded.Unknown(var reason) -> {
          reject(position, "unknown " + reason);
          position = JournalRecord.findNextMagic(bytes, position + 1);
        }
      }
    }
    return new ParseResult(position, 0);
  }

  /// Keeps only the first reason, since later errors may be caused by it.
  private void reject(int position, String reason) {
    rejections++;
    if (rejection == null) {
      rejection = originId + " " + file.name() + " at " + (offset + position) + ": " + reason;
    }
  }

  /// Returns why an authentic record does not belong at this position, or null.
  private @Nullable String validate(JournalRecord record) {
    if (record.instanceId() != name.instanceId()) {
      return "record was written by another process instance";
    }
    boolean inSnapshot = record.kind() != JournalRecord.Kind.CHANGES;
    boolean otherSnapshot =
        inSnapshot && !records.isEmpty() && records.getFirst().firstSeq() != record.firstSeq();
    if (inSnapshot != name.snapshot() || otherSnapshot) {
      return "record belongs to another file";
    }
    if (snapshotComplete || (inSnapshot && record.lastSeq() != records.size())) {
      return "snapshot record is out of sequence";
    }
    try {
      var recordClusterId = JournalBodyCodec.decodeClusterId(record.body());
      return recordClusterId.equals(clusterId)
          ? null
          : "record belongs to another cluster, " + recordClusterId;
    } catch (IllegalArgumentException e) {
      return String.valueOf(e.getMessage());
    }
  }

  private void accept(JournalRecord record, long position, int length) {
    if (!spans.add(new JournalCoverage.Span(record.firstSeq(), record.lastSeq()))) {
      return;
    }
    // A record that crosses the end of a chunk is read twice.
    wastedBytes -= 2L * length;
    snapshotComplete = record.kind() == JournalRecord.Kind.SNAPSHOT_END;
    records.add(
        new RecordLocation(
            originId, file.name(), position, length, record.firstSeq(), record.lastSeq()));
  }

  JournalFileName name() {
    return name;
  }

  List<RecordLocation> changes() {
    return name.snapshot() ? List.of() : records;
  }

  /// Returns null unless the file is a complete snapshot.
  @Nullable Snapshot snapshot() {
    return name.snapshot() && snapshotComplete
        ? new Snapshot(originId, file.name(), records.getFirst().firstSeq(), records)
        : null;
  }

  @Nullable String rejection() {
    return rejection;
  }
}
