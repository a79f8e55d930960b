package io.kintsugi.sql;

import java.io.IOException;
import java.net.UnknownHostException;
import java.security.cert.CertificateException;
import java.security.cert.CertificateExpiredException;
import java.security.cert.CertificateNotYetValidException;
import java.sql.SQLException;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Tells a database that is not up yet from one that will never accept this node.
public final class DatabaseAvailability {
  private DatabaseAvailability() {}

  /// Returns why the database cannot be used yet, or null if it can. Fails with UNREACHABLE if
  /// waiting would not help, as with a wrong password, database name or certificate. Blocks.
  public static @Nullable String findProblem(PgConnectionConfig address) {
    try (var connection = address.connect();
        var statement = connection.createStatement();
        var rows = statement.executeQuery("SELECT pg_is_in_recovery()")) {
      return rows.next() && rows.getBoolean(1) ? address + " is in recovery or a standby" : null;
    } catch (SQLException e) {
      if (!mayPass(e)) {
        throw SchemaMigrator.unreachable(address, e, e);
      }
      return "Cannot connect to %s: %s"
          .formatted(
              address,
              hasCause(e, UnknownHostException.class)
                  ? "the host name does not resolve"
                  : e.getMessage());
    }
  }

  static boolean mayPass(SQLException failure) {
    if (hasCause(failure, CertificateException.class)) {
      // This machine's clock may not be set yet.
      return hasCause(failure, CertificateNotYetValidException.class)
          || hasCause(failure, CertificateExpiredException.class);
    }
    // No server or no primary; too many connections; starting or stopping.
    return String.valueOf(failure.getSQLState()).matches("08001|53300|57P0[123]")
        || hasCause(failure, IOException.class);
  }

  private static boolean hasCause(Throwable failure, Class<? extends Throwable> type) {
    return Stream.iterate(failure, Objects::nonNull, Throwable::getCause)
        .anyMatch(type::isInstance);
  }
}
