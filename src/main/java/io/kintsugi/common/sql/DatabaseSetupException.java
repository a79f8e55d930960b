package io.kintsugi.common.sql;

import io.kintsugi.core.format.FormatMismatch;
import org.jspecify.annotations.Nullable;

/// Failure to start, reach or migrate the database, with a stable code and a hint for the operator.
public final class DatabaseSetupException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  /// Failure category. The names are stable, so scripts may match them.
  public enum Code {
    /// Another node holds the data directory lock.
    DATA_IN_USE,
    /// The embedded PostgreSQL binaries are unavailable or cannot run on this host.
    UNSUPPORTED_PLATFORM,
    /// The database files belong to an account that this process cannot run as.
    WRONG_OWNER,
    /// The database directory is not empty and contains no PostgreSQL database.
    NOT_A_DATABASE,
    /// The database was created by a newer major version of PostgreSQL.
    WRONG_VERSION,
    /// The database was created by an older major version of PostgreSQL.
    OLD_VERSION,
    /// The database files are damaged or incomplete.
    DAMAGED,
    /// `initdb` failed.
    INIT_FAILED,
    START_FAILED,
    /// The server is running but did not become ready in time.
    START_TIMEOUT,
    /// The process in `postmaster.pid` could not be identified.
    OWNER_UNKNOWN,
    /// The server's settings could lose or expose committed data.
    UNSAFE_SETTINGS,
    STOP_FAILED,
    /// The server is unreachable or rejects the credentials.
    UNREACHABLE,
    /// The role lacks a privilege, or the server or the database is unfit.
    UNSUITABLE,
    /// The connection URI is malformed.
    INVALID_ADDRESS,
    MIGRATION_FAILED,
    /// The schema is more than one release ahead of this build.
    SCHEMA_TOO_NEW,
    /// The data directory or the disks have a format that is no longer read.
    OLDER_FORMAT,
    /// The data directory or the disks have a store format that this build does not know yet.
    NEWER_FORMAT,
    /// A file could not be read or written.
    FILE_ERROR
  }

  private final Code code;
  private final String problem;
  private final String hint;

  public DatabaseSetupException(Code code, String message, String hint) {
    this(code, message, hint, null);
  }

  public DatabaseSetupException(Code code, String message, String hint, @Nullable Throwable cause) {
    super(code + ": " + message + (hint.isEmpty() ? "" : "\n" + hint), cause);
    this.code = code;
    this.hint = hint;
    problem = message;
  }

  /// Refuses data in another store format.
  ///
  /// @param subject begins the sentence
  public static DatabaseSetupException of(String subject, FormatMismatch mismatch) {
    return new DatabaseSetupException(
        mismatch.isOlder() ? Code.OLDER_FORMAT : Code.NEWER_FORMAT,
        subject + " " + mismatch.problem() + ".",
        mismatch.remedy() + ".");
  }

  /// Returns the message without the code and the hint.
  public String problem() {
    return problem;
  }

  public Code code() {
    return code;
  }

  /// Returns a suggested fix or the tail of the server log; may be empty.
  public String hint() {
    return hint;
  }
}
