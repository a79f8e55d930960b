package io.kintsugi.catalog.db;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import org.jspecify.annotations.Nullable;

/// Detects that the database was replaced by an older state, for example by a restore or failover.
///
/// Tracks the highest change sequence number this process has seen. A database that reports a lower
/// one has lost changes, and writing to it would fork its history from the journal.
public final class CatalogRollbackDetector {
  /// The detector's state, captured before a query because responses can arrive out of order.
  ///
  /// @param generation incremented whenever detection is enabled or disabled; results from earlier
  ///     generations are ignored
  public record Known(long seq, long use) {}

  private long use;
  private boolean watched;
  private long seq;
  private @Nullable String older;

  /// Starts detection from the database's current state.
  public void begin() {
    end();
    watched = true;
  }

  /// Suspends detection while the catalog is fenced, since a rebuild may lower the sequence number.
  public void end() {
    use++;
    watched = false;
    seq = 0;
    older = null;
  }

  public Known known() {
    return new Known(seq, use);
  }

  /// Advances the watermark; `before` must have been captured before the commit.
  public void made(long change, Known before) {
    if (watched && before.use() == use) {
      seq = Math.max(seq, change);
    }
  }

  /// Compares the database's last sequence number with the watermark captured before it was
  /// queried.
  public void met(long last, Known asked) {
    if (watched && asked.use() == use && last < asked.seq() && older == null) {
      older =
          "the database was rolled back while in use: its last change is %d, but change %d was committed"
              .formatted(last, asked.seq());
    }
    made(last, asked);
  }

  /// Returns a description of the detected rollback, or null if there is none.
  public @Nullable String older() {
    return older;
  }

  public void requireCurrent() {
    var why = older;
    if (why != null) {
      throw KintsugiException.of(
          FailureCode.UNAVAILABLE, "The catalog is fenced: " + why, "what", "behind");
    }
  }
}
