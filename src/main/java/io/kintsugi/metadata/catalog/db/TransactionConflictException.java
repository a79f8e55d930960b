package io.kintsugi.metadata.catalog.db;

/// Signals a race that PostgreSQL does not report as an error, so that [Database] retries the
/// transaction.
public final class TransactionConflictException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  public TransactionConflictException() {
    super("Conflict with a concurrent transaction", null, false, false);
  }
}
