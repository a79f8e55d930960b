package io.kintsugi.metadata.journal.write;

import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.CheckOrigin;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginJournalContract;
import io.kintsugi.contract.origin.OriginJournalContract.AppendJournal;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.InlineBytes;
import io.kintsugi.core.format.JournalFileName;
import io.vertx.core.Future;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Appends journal records to one origin, rolling over to a new file at the size limit.
public final class JournalAppender {
  private static final long MAX_FILE_BYTES = 16L * 1024 * 1024;

  /// Short, so that the replicator can switch origins before its callers time out.
  private static final long TIMEOUT_MILLIS = 2_000;

  /// A record may queue behind uploads on a slow line. A remote origin holds a copy only if no
  /// local one can, so there is rarely another to switch to.
  private static final long REMOTE_TIMEOUT_MILLIS = 8_000;

  private final RuntimeEnvironment env;
  private final Supplier<JournalFileName> fileNames;
  private final String originId;
  private final String incarnation;
  private final boolean remote;
  private @Nullable JournalFileName file;
  private long sizeBytes;

  JournalAppender(RuntimeEnvironment env, OriginState origin, Supplier<JournalFileName> fileNames) {
    this.env = env;
    originId = origin.id();
    remote = origin.remote();
    incarnation = Objects.requireNonNull(origin.incarnation(), "origin has no incarnation");
    this.fileNames = fileNames;
  }

  public String originId() {
    return originId;
  }

  String incarnation() {
    return incarnation;
  }

  /// Completes when the record is durable. The appender must not be used after a failure.
  Future<JournalAppender> append(InlineBytes record) {
    var name = file == null ? fileNames.get() : file;
    long offset = sizeBytes;
    long end = offset + record.sizeBytes();
    boolean last = end >= MAX_FILE_BYTES;
    file = last ? null : name;
    sizeBytes = last ? 0 : end;
    return env.bus()
        .request(
            OriginJournalContract.APPEND_JOURNAL.at(originId),
            new AppendJournal(name.fileName(), incarnation, offset, record, last),
            remote ? REMOTE_TIMEOUT_MILLIS : TIMEOUT_MILLIS)
        .map(appended -> {
          if (Boolean.TRUE.equals(appended.closed())) {
            startNewFile();
          }
          return this;
        });
  }

  void startNewFile() {
    file = null;
    sizeBytes = 0;
  }

  /// Lets the origin check whether it has stalled, after it missed a record that others stored. A
  /// remote one also misses records while it logs in again.
  void reportLag() {
    if (!remote) {
      env.bus().request(OriginContract.CHECK_STALL.at(originId), new CheckOrigin(originId));
    }
  }
}
