package io.kintsugi.common.sql;

import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.vertx.pgclient.PgException;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.postgresql.util.PSQLException;

/// Recognizes the errors with which PostgreSQL reports damaged files.
public final class DatabaseDamage {
  /// `data_corrupted` and `index_corrupted`.
  private static final Set<String> CORRUPTION_STATES = Set.of("XX001", "XX002");

  /// `undefined_file`, `io_error` and `internal_error`, which have other causes too.
  private static final Set<String> FILE_STATES = Set.of("58P01", "58030", "XX000");

  /// The server's source files that access relations and the status of transactions.
  private static final Set<String> STORAGE_SOURCES = Set.of("md.c", "slru.c");

  private static final String UNDEFINED_TABLE = "42P01";

  /// `undefined_function`, which also stands for a missing operator.
  private static final String UNDEFINED_FUNCTION = "42883";

  private DatabaseDamage() {}

  /// Explains a failure that was caused by a missing table or function, and returns null for any
  /// other. The node does not create the tables again while it runs, because a dump may be being
  /// restored.
  public static @Nullable KintsugiException explainMissingTable(Throwable failure) {
    return failure instanceof PgException pg && isMissingObject(pg)
        ? tablesLost().withCause(failure)
        : null;
  }

  private static boolean isMissingObject(PgException pg) {
    return UNDEFINED_TABLE.equals(pg.getSqlState())
        || (UNDEFINED_FUNCTION.equals(pg.getSqlState())
            && "ParseFuncOrColumn".equals(pg.getRoutine()));
  }

  /// Returns the failure for a database whose tables were dropped or truncated.
  public static KintsugiException tablesLost() {
    return KintsugiException.unavailable(
        "The database has lost its tables or their rows. Unless it is being restored, restart all nodes with a new, empty database and run 'kintsugi rebuild-catalog'.",
        FailureReason.CATALOG_BEHIND);
  }

  /// Returns the server's message if the failure or one of its causes reports damage, or null.
  public static @Nullable String describe(Throwable failure) {
    for (Throwable cause = failure; cause != null; cause = cause.getCause()) {
      if (cause instanceof PgException pg && isDamage(pg.getSqlState(), pg.getFile())) {
        return pg.getErrorMessage();
      }
      if (cause instanceof MisdirectedRowException) {
        return cause.getMessage();
      }
      var error = cause instanceof PSQLException jdbc ? jdbc.getServerErrorMessage() : null;
      if (error != null && isDamage(error.getSQLState(), error.getFile())) {
        return error.getMessage();
      }
    }
    return null;
  }

  private static boolean isDamage(@Nullable String state, @Nullable String sourceFile) {
    return state != null
        && (CORRUPTION_STATES.contains(state)
            || (FILE_STATES.contains(state)
                && STORAGE_SOURCES.contains(Objects.toString(sourceFile))));
  }
}
