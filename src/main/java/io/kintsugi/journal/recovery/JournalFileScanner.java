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
import io.kintsugi.journal.recovery.JournalInventory.Piece;
import io.kintsugi.journal.recovery.JournalInventory.Snapshot;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Scans one journal file and indexes the records with a valid MAC. After an invalid record, it
/// resynchronizes at the next record header.
final class JournalFileScanner {
  private static final int CHUNK_BYTES = 4 * 1024 * 1024;

  private final RuntimeEnvironment env;
  private final KeyRing keys;
  private final String originId;
  private final String clusterId;
  private final JournalFile file;
  private final JournalFileName name;
  private final List<Piece> pieces = new ArrayList<>();
  private long offset;
  private boolean ended;
  private @Nullable String refused;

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
  private record Step(long consumed, int wantedBytes) {}

  Future<JournalFileScanner> run() {
    return next(CHUNK_BYTES);
  }

  /// Checks only the trailer of a snapshot to decide whether it is complete.
  Future<JournalFileScanner> atItsEnd() {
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
          var view = response.bytes().view();
          var bytes = new byte[view.remaining()];
          view.get(bytes);
          if (JournalRecord.decode(bytes, 0, bytes.length, keys) instanceof Decoded.Ok(var end, _)
              && end.life() == name.life()
              && JournalBodyCodec.cluster(end.body()).equals(clusterId)) {
            take(end, offset, length);
          }
          return this;
        });
  }

  private Future<JournalFileScanner> next(int length) {
    if (offset >= file.sizeBytes()) {
      return Future.succeededFuture(this);
    }
    return env.bus()
        .request(
            OriginJournalContract.READ_JOURNAL.at(originId),
            new ReadJournal(file.name(), offset, length))
        .compose(response -> {
          var view = response.bytes().view();
          var bytes = new byte[view.remaining()];
          view.get(bytes);
          // A short read means that the file shrank after it was listed.
          boolean toEnd = bytes.length < length || offset + bytes.length >= file.sizeBytes();
          return env.compute(() -> understand(bytes, toEnd)).compose(step -> go(step, toEnd));
        });
  }

  private Future<JournalFileScanner> go(Step step, boolean toEnd) {
    offset += step.consumed();
    // A partial record at the end is normal: its writer crashed or is still writing.
    return toEnd ? Future.succeededFuture(this) : next(Math.max(CHUNK_BYTES, step.wantedBytes()));
  }

  private Step understand(byte[] bytes, boolean toEnd) {
    int at = 0;
    while (at < bytes.length) {
      if (JournalRecord.isBlank(bytes, at, bytes.length)) {
        return new Step(bytes.length, 0);
      }
      switch (JournalRecord.decode(bytes, at, bytes.length, keys)) {
        case Decoded.Ok(var record, var length) -> {
          var objection = objection(record);
          if (objection == null) {
            take(record, offset + at, length);
          } else {
            refuse(at, objection);
          }
          at += length;
        }
        case Decoded.Torn(var missing) -> {
          int next = JournalRecord.find(bytes, at + 1);
          if (!toEnd || next == bytes.length) {
            return new Step(at, bytes.length - at + missing);
          }
          refuse(at, "record length is invalid");
          at = next;
        }
        // The writer crashed here; its successor uses a new file.
        case Decoded.Unfinished() -> at = JournalRecord.find(bytes, at + 1);
        case Decoded.Bad(var reason) -> {
          refuse(at, reason);
          at = JournalRecord.find(bytes, at + 1);
        }
        case Decoded.Unknown(var reason) -> {
          refuse(at, "unknown " + reason);
          at = JournalRecord.find(bytes, at + 1);
        }
      }
    }
    return new Step(at, 0);
  }

  /// Keeps only the first reason, since later errors may be caused by it.
  private void refuse(int at, String why) {
    if (refused == null) {
      refused = originId + " " + file.name() + " at " + (offset + at) + ": " + why;
    }
  }

  /// Returns why an authentic record does not belong at this position, or null.
  private @Nullable String objection(JournalRecord record) {
    if (record.life() != name.life()) {
      return "record was written by another process instance";
    }
    boolean inSnapshot = record.kind() != JournalRecord.Kind.CHANGES;
    boolean otherState =
        inSnapshot && !pieces.isEmpty() && pieces.getFirst().firstSeq() != record.firstSeq();
    if (inSnapshot != name.snapshot() || otherState) {
      return "record belongs to another file";
    }
    if (ended || (inSnapshot && record.lastSeq() != pieces.size())) {
      return "snapshot record is out of sequence";
    }
    try {
      var cluster = JournalBodyCodec.cluster(record.body());
      return cluster.equals(clusterId) ? null : "record belongs to another cluster, " + cluster;
    } catch (IllegalArgumentException e) {
      return String.valueOf(e.getMessage());
    }
  }

  private void take(JournalRecord record, long at, int length) {
    ended = record.kind() == JournalRecord.Kind.SNAPSHOT_END;
    pieces.add(new Piece(originId, file.name(), at, length, record.firstSeq(), record.lastSeq()));
  }

  JournalFileName name() {
    return name;
  }

  List<Piece> changes() {
    return name.snapshot() ? List.of() : pieces;
  }

  /// Returns null unless the file is a complete snapshot.
  @Nullable Snapshot snapshot() {
    return name.snapshot() && ended
        ? new Snapshot(originId, file.name(), pieces.getFirst().firstSeq(), pieces)
        : null;
  }

  @Nullable String refused() {
    return refused;
  }
}
