package io.kintsugi.catalog.db;

import io.kintsugi.core.FailureCode;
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

/// What a failed statement means for the one who asked. The text of the database stays in the log.
enum SqlErrorKind {
  /// An answer of ours, not of the database.
  OURS,
  /// Two transactions met; nothing was done, and doing it again is right.
  COLLISION,
  /// The connection went away in the middle: what it was doing may or may not have been done.
  LOST,
  /// The database cannot be reached, or takes nobody in.
  DOWN,
  /// An id that must be new was there already.
  DUPLICATE,
  /// A fault of this program.
  BUG;

  private static final String DISK_FULL = "53100";
  private static final String READ_ONLY = "25006";

  static SqlErrorKind of(Throwable cause) {
    return switch (cause) {
      case KintsugiException _ -> OURS;
      case TransactionConflictException _ -> COLLISION;
      case PgException pg -> ofState(pg);
      case ClosedConnectionException _ -> LOST;
      case ConnectException _, NoRouteToHostException _, UnknownHostException _ -> DOWN;
      case TimeoutException _, ConnectionPoolTooBusyException _ -> DOWN;
      // Such as a reset: the server died, perhaps after it had done what it was asked.
      case IOException _ -> LOST;
      // How the client says that an answer will not come any more.
      case VertxException _ -> LOST;
      default -> BUG;
    };
  }

  private static SqlErrorKind ofState(PgException pg) {
    @Nullable String state = pg.getSqlState();
    if (state == null || state.length() != 5) {
      return BUG;
    }
    // Being refused at the door is final for the connection, whatever the reason.
    boolean fatal = "FATAL".equals(pg.getSeverity()) || "PANIC".equals(pg.getSeverity());
    return switch (state) {
      case "40001", "40P01" -> COLLISION;
      case "23505" -> DUPLICATE;
      case "57P01", "57P02" -> LOST;
      // Its disk may be full, or another server takes over.
      case READ_ONLY -> DOWN;
      default ->
          switch (state.substring(0, 2)) {
            case "08", "53", "57", "58", "28", "3D" -> DOWN;
            default -> fatal ? DOWN : BUG;
          };
    };
  }

  /// What the asker is told.
  ///
  /// @param unknown a COMMIT was sent and its outcome never seen
  static KintsugiException failure(Throwable cause, boolean unknown) {
    if (cause instanceof KintsugiException failure) {
      return failure;
    }
    if (unknown) {
      return KintsugiException.of(
          FailureCode.TIMEOUT,
          "the connection to the database was lost; whether the change was made is unknown");
    }
    return switch (of(cause)) {
      case OURS, BUG ->
          KintsugiException.of(FailureCode.INTERNAL_ERROR, "internal error in the catalog");
      case COLLISION ->
          KintsugiException.of(FailureCode.UNAVAILABLE, "too many changes to the same rows");
      case DUPLICATE ->
          KintsugiException.of(
              FailureCode.CONFLICT, "an id that must be new exists already", "what", "id");
      case LOST ->
          KintsugiException.of(
              FailureCode.UNAVAILABLE, "the connection to the database was lost; try again");
      case DOWN ->
          KintsugiException.of(
              FailureCode.UNAVAILABLE,
              cause instanceof PgException pg && DISK_FULL.equals(pg.getSqlState())
                  ? "the disk of the database is full"
                  : "the database cannot be reached (" + why(cause) + ")");
    };
  }

  private static String why(Throwable cause) {
    return switch (cause) {
      case PgException pg when READ_ONLY.equals(pg.getSqlState()) -> "it takes no changes now";
      case PgException pg -> "it refuses connections, SQLSTATE " + pg.getSqlState();
      case ConnectException _ -> "connection refused";
      case UnknownHostException _ -> "unknown host";
      case TimeoutException _ -> "timeout";
      default -> "no free connection";
    };
  }
}
