package io.kintsugi.monitoring.analytics.store;

import io.kintsugi.core.KintsugiException;
import java.sql.SQLException;
import java.sql.Statement;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Stops a query whose result no caller waits for, whether it is queued or running. Thread-safe.
public final class QueryCancellation {
  private static final Logger LOG = LoggerFactory.getLogger(QueryCancellation.class);

  private volatile boolean cancelled;
  private volatile @Nullable Statement running;

  public void cancel() {
    cancelled = true;
    var statement = running;
    try {
      if (statement != null) {
        statement.cancel();
      }
    } catch (SQLException e) {
      LOG.debug("The statement ended before it was cancelled", e);
    }
  }

  /// Throws CANCELLED if the query has been cancelled.
  public void check() {
    if (cancelled) {
      throw KintsugiException.cancelled("The caller no longer waits for the query");
    }
  }

  void watch(Statement statement) {
    running = statement;
  }
}
