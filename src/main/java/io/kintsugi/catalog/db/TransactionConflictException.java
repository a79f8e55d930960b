package io.kintsugi.catalog.db;

/// Two transactions met in a way that the database does not call a collision: the one who sees it
/// begins again.
public final class TransactionConflictException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  public TransactionConflictException() {
    super("met another transaction", null, false, false);
  }
}
