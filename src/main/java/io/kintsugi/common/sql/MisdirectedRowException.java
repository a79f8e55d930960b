package io.kintsugi.common.sql;

/// A query has returned a row that does not meet its conditions. Once a zeroed page has been filled
/// again, the old index entries lead to other rows, and PostgreSQL does not notice.
public final class MisdirectedRowException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  public MisdirectedRowException(String table) {
    super("an index of " + table + " leads to a missing or wrong row");
  }
}
