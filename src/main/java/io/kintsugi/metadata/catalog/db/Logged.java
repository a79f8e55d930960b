package io.kintsugi.metadata.catalog.db;

import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import java.time.Instant;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/// The result of a transaction together with its change, which the journal then need not read from
/// the database. The transaction must not write a journaled table, because only a read appends that
/// write to the change log.
///
/// @param change null unless the transaction has made exactly one
/// @param previousAt the time of the change before it
@NullMarked
public record Logged<A extends Record>(A result, @Nullable Change change, Instant previousAt) {
  public static <A extends Record> Logged<A> withoutChange(A result) {
    return new Logged<>(result, null, Instant.EPOCH);
  }

  public <B extends Record> Logged<B> with(B other) {
    return new Logged<>(other, change, previousAt);
  }
}
