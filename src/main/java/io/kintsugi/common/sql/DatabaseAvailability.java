package io.kintsugi.common.sql;

import java.sql.SQLException;
import java.util.ArrayList;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Tells a database that is not up yet from one that will never accept this node.
public final class DatabaseAvailability {
  private static final String DESCRIBE_SERVER =
      "SELECT pg_is_in_recovery(), current_setting('transaction_read_only')::boolean";

  private DatabaseAvailability() {}

  /// Returns why the database cannot be used yet, or null if it can. Fails with UNREACHABLE if
  /// waiting would not help, as when all hosts reject the password or certificate. Blocks.
  public static @Nullable String findProblem(PgConnectionConfig address) {
    var _ = address.tls().load();
    var failures = new ArrayList<PgConnectionFailure>();
    for (var server : address.servers()) {
      try (var connection = server.connect();
          var statement = connection.createStatement();
          var rows = statement.executeQuery(DESCRIBE_SERVER)) {
        rows.next();
        if (rows.getBoolean(1)) {
          failures.add(
              new PgConnectionFailure(
                  server + " is in recovery or a standby", "The URI must list the primary.", true));
        } else if (rows.getBoolean(2)) {
          // Managed databases become read-only while their disk is full.
          failures.add(
              new PgConnectionFailure(
                  server + " is read-only", DatabaseRequirements.READ_ONLY_REMEDY, true));
        } else {
          return null;
        }
      } catch (SQLException e) {
        failures.add(PgConnectionFailure.of(server, e));
      }
    }
    if (failures.stream().noneMatch(PgConnectionFailure::mayPass)) {
      throw failures.getFirst().toException();
    }
    return failures.stream()
        .map(failure -> (failure.problem() + " (" + failure.remedy() + ")").replace('\n', ' '))
        .collect(Collectors.joining("; "));
  }
}
