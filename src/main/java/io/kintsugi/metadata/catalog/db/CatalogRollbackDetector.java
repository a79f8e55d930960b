package io.kintsugi.metadata.catalog.db;

import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// Detects that the database was replaced by an older state, for example by a restore or failover.
///
/// Tracks the highest change sequence number this process has seen. A database that reports a lower
/// one has lost changes, and writing to it would fork its history from the journal.
///
/// In a cluster, other nodes may reuse the lost sequence numbers before this process looks. The
/// detector therefore also remembers the time of the newest change that the journal has read, and
/// the newest version that this process has committed, which the journal may not have read.
public final class CatalogRollbackDetector {
  /// The detector's state, captured before a query because responses can arrive out of order.
  ///
  /// @param generation incremented whenever detection is enabled or disabled; results from earlier
  ///   generations are ignored
  public record Watermark(long seq, long generation) {}

  /// A committed version and the sequence number of its change.
  public record CommittedVersion(long seq, String versionId) {}

  private long generation;
  private boolean enabled;
  private long seq;
  private long newestReadSeq;
  private @Nullable Instant newestReadAt;
  private @Nullable CommittedVersion newestVersion;
  private @Nullable String rollbackReason;

  /// Starts detection from the database's current state.
  public void enable() {
    disable();
    enabled = true;
  }

  /// Suspends detection while the catalog is fenced, since a rebuild may lower the sequence number.
  public void disable() {
    generation++;
    enabled = false;
    seq = 0;
    newestReadSeq = 0;
    newestVersion = null;
    rollbackReason = null;
  }

  public Watermark watermark() {
    return new Watermark(seq, generation);
  }

  /// Advances the watermark; `before` must have been captured before the commit.
  public void recordCommit(long committedSeq, Watermark before) {
    if (enabled && before.generation() == generation) {
      seq = Math.max(seq, committedSeq);
    }
  }

  /// Like [#recordCommit], and remembers the version if it is the newest.
  public void recordVersion(CommittedVersion version, Watermark before) {
    recordCommit(version.seq(), before);
    if (enabled
        && before.generation() == generation
        && (newestVersion == null || version.seq() > newestVersion.seq())) {
      newestVersion = version;
    }
  }

  public @Nullable CommittedVersion newestVersion() {
    return newestVersion;
  }

  /// Records that the database has another change under a sequence number than the committed one.
  public void onChangeReplaced(long changeSeq, Watermark before) {
    if (enabled && before.generation() == generation && rollbackReason == null) {
      rollbackReason =
          "the database was rolled back while in use: change %d was replaced by another"
              .formatted(changeSeq);
    }
  }

  /// Records that tables were dropped or truncated, which is how a restore begins.
  public void onEmptied(String reason) {
    if (enabled && rollbackReason == null) {
      rollbackReason = reason;
    }
  }

  /// Compares the database's last sequence number with the watermark captured before it was
  /// queried.
  ///
  /// @param hasStandby if so, the number is not remembered: a failover may rightly lose a commit
  ///   that was visible but never acknowledged (see [SynchronousReplication])
  public void checkDatabaseSeq(long databaseSeq, boolean hasStandby, Watermark before) {
    if (enabled
        && before.generation() == generation
        && databaseSeq < before.seq()
        && rollbackReason == null) {
      rollbackReason =
          "the database was rolled back while in use: its last change is %d, but change %d was committed"
              .formatted(databaseSeq, before.seq());
    }
    if (!hasStandby) {
      recordCommit(databaseSeq, before);
    }
  }

  /// Compares a change with the one read earlier under its sequence number. The changes of a query
  /// must be passed in ascending order.
  public void checkChange(long changeSeq, Instant at, Watermark before) {
    if (!enabled || before.generation() != generation || rollbackReason != null) {
      return;
    }
    if (changeSeq > newestReadSeq) {
      newestReadSeq = changeSeq;
      newestReadAt = at;
    } else if (changeSeq == newestReadSeq && !at.equals(newestReadAt)) {
      onChangeReplaced(changeSeq, before);
    }
  }

  /// Returns whether this is the newest change that the journal has read.
  public boolean isNewestRead(long changeSeq, Instant at) {
    return enabled
        && rollbackReason == null
        && changeSeq == newestReadSeq
        && at.equals(newestReadAt);
  }

  /// Returns a description of the detected rollback, or null if there is none.
  public @Nullable String rollbackReason() {
    return rollbackReason;
  }

  public void requireNoRollback() {
    var reason = rollbackReason;
    if (reason != null) {
      throw KintsugiException.unavailable(
          "The catalog is fenced: " + reason, FailureReason.CATALOG_BEHIND);
    }
  }
}
