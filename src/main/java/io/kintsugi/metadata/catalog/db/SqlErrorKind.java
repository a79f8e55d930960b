package io.kintsugi.metadata.catalog.db;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.VertxException;
import io.vertx.core.http.ConnectionPoolTooBusyException;
import io.vertx.pgclient.PgException;
import io.vertx.sqlclient.ClosedConnectionException;
import java.io.IOException;
import java.net.ConnectException;
import java.net.NoRouteToHostException;
import java.net.UnknownHostException;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/// Classifies database errors for retrying and for reporting to callers. PostgreSQL's own message
/// is only logged.
enum SqlErrorKind {
  /// A failure raised by catalog code.
  APPLICATION,
  /// The transaction was rolled back because of a concurrent one and can be retried.
  TRANSACTION_CONFLICT,
  /// The connection broke, so the statement may or may not have been executed.
  CONNECTION_LOST,
  /// The database is unreachable or rejects connections or writes.
  UNAVAILABLE,
  UNIQUE_VIOLATION,
  INTERNAL;

  private static final String DISK_FULL = "53100";
  private static final String READ_ONLY = "25006";

  static SqlErrorKind classify(Throwable cause) {
    return switch (cause) {
      case KintsugiException _ -> APPLICATION;
      case TransactionConflictException _ -> TRANSACTION_CONFLICT;
      case PgException pg -> classifySqlState(pg);
      case ClosedConnectionException _ -> CONNECTION_LOST;
      case ConnectException _, NoRouteToHostException _, UnknownHostException _ -> UNAVAILABLE;
      case TimeoutException _, ConnectionPoolTooBusyException _ -> UNAVAILABLE;
      // For example a connection reset, possibly after the statement was executed.
      case IOException _ -> CONNECTION_LOST;
      // The client fails pending requests with this exception.
      case VertxException _ -> CONNECTION_LOST;
      default -> INTERNAL;
    };
  }

  private static SqlErrorKind classifySqlState(PgException pg) {
    @Nullable String state = pg.getSqlState();
    if (state == null || state.length() != 5) {
      return INTERNAL;
    }
    // A fatal error ends the connection regardless of its SQLSTATE.
    boolean fatal = "FATAL".equals(pg.getSeverity()) || "PANIC".equals(pg.getSeverity());
    return switch (state) {
      case "40001", "40P01" -> TRANSACTION_CONFLICT;
      // A migration by another node has added a column to the result of a prepared statement, which
      // the client now prepares again.
      case "0A000" ->
          "RevalidateCachedQuery".equals(pg.getRoutine()) ? TRANSACTION_CONFLICT : INTERNAL;
      case "23505" -> UNIQUE_VIOLATION;
      case "57P01", "57P02", "25P03" -> CONNECTION_LOST;
      // Caused by a full disk or a failover.
      case READ_ONLY -> UNAVAILABLE;
      default ->
          switch (state.substring(0, 2)) {
            case "08", "53", "57", "58", "28", "3D" -> UNAVAILABLE;
            default -> fatal ? UNAVAILABLE : INTERNAL;
          };
    };
  }

  /// Converts an error to the failure returned to the caller.
  ///
  /// @param commitInDoubt whether a COMMIT was sent without receiving its result
  static KintsugiException toException(Throwable cause, boolean commitInDoubt) {
    if (cause instanceof KintsugiException failure) {
      return failure;
    }
    if (commitInDoubt) {
      return KintsugiException.of(
          FailureCode.TIMEOUT,
          "The database connection was lost during commit; the outcome is unknown");
    }
    return switch (classify(cause)) {
      case APPLICATION, INTERNAL ->
          KintsugiException.of(
              FailureCode.INTERNAL_ERROR, "Internal catalog error; see the server log");
      case TRANSACTION_CONFLICT ->
          KintsugiException.unavailable(
              "Too many concurrent updates to the same catalog rows. Try again.");
      case UNIQUE_VIOLATION ->
          KintsugiException.conflict(
              "A catalog entry with this id already exists", FailureReason.ID);
      case CONNECTION_LOST ->
          KintsugiException.unavailable("The database connection was lost. Try again.");
      case UNAVAILABLE ->
          KintsugiException.unavailable(
              cause instanceof PgException pg && DISK_FULL.equals(pg.getSqlState())
                  ? "The database disk is full"
                  : "The database is unavailable (" + describeUnavailability(cause) + ")");
    };
  }

  private static String describeUnavailability(Throwable cause) {
    return switch (cause) {
      case PgException pg when READ_ONLY.equals(pg.getSqlState()) -> "read-only mode";
      case PgException pg -> "rejected with SQLSTATE " + pg.getSqlState();
      case ConnectException _ -> "connection refused";
      case UnknownHostException _ -> "unknown host";
      case TimeoutException _ -> "timeout";
      default -> "no free connection";
    };
  }
}
