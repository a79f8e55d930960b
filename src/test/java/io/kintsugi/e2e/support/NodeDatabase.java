package io.kintsugi.e2e.support;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;

/// Queries a running node's database directly, for state that no API exposes.
public final class NodeDatabase {
  private final Path data;

  public NodeDatabase(Path data) {
    this.data = data;
  }

  private Connection connect() throws IOException, SQLException {
    var address =
        io.kintsugi.common.sql.PgConnectionConfig.parse(
            Files.readString(data.resolve("postgres.uri")).strip());
    return DriverManager.getConnection(address.jdbcUrl(), address.user(), address.password());
  }

  public void execute(String sql) throws IOException, SQLException {
    try (var connection = connect();
        var statement = connection.createStatement()) {
      statement.execute(sql);
    }
  }

  /// Returns the first column of each row as text.
  public List<String> query(String sql) throws IOException, SQLException {
    try (var connection = connect();
        var statement = connection.createStatement();
        var rows = statement.executeQuery(sql)) {
      var values = new ArrayList<String>();
      while (rows.next()) {
        values.add(String.valueOf(rows.getString(1)));
      }
      return values;
    }
  }
}
