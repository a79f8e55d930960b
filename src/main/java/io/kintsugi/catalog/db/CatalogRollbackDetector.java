package io.kintsugi.catalog.db;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import org.jspecify.annotations.Nullable;

/// How far a catalog in use has come, as this process knows. A database that ends before that is an
/// older state, put in the place of the one in use: whatever was written into it would be lost to
/// what the origins know, or they to it.
public final class CatalogRollbackDetector {
  /// What was known when the database was asked: answers may overtake one another, and one may come
  /// after another database was taken into use.
  ///
  /// @param use how often the catalog was taken into use, or out of it
  public record Known(long seq, long use) {}

  private long use;
  private boolean watched;
  private long seq;
  private @Nullable String older;

  /// The catalog is in use from now on, and what it holds is what it must not fall behind.
  public void begin() {
    end();
    watched = true;
  }

  /// The catalog is being compared with the origins, or made anew from them: it may go back.
  public void end() {
    use++;
    watched = false;
    seq = 0;
    older = null;
  }

  public Known known() {
    return new Known(seq, use);
  }

  /// Takes note of a change that was committed.
  ///
  /// @param before what was known before it was
  public void made(long change, Known before) {
    if (watched && before.use() == use) {
      seq = Math.max(seq, change);
    }
  }

  /// Takes note of where the database ends.
  ///
  /// @param asked what was known when it was asked for that
  public void met(long last, Known asked) {
    if (watched && asked.use() == use && last < asked.seq() && older == null) {
      older =
          "it ends at change %d, but %d was made: an older state took its place while it was in use"
              .formatted(last, asked.seq());
    }
    made(last, asked);
  }

  /// Why the database must not be used; null if nothing speaks against it.
  public @Nullable String older() {
    return older;
  }

  public void requireCurrent() {
    var why = older;
    if (why != null) {
      throw KintsugiException.of(
          FailureCode.UNAVAILABLE, "the catalog is not in use: " + why, "what", "behind");
    }
  }
}
