package io.kintsugi.common.sql;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/// Looks for damage in every table and index of the embedded database, the system catalogs
/// included.
///
/// Checksums reveal a changed page only when it is read, and never reveal a page of zeros or a
/// truncated file, whose rows simply seem not to exist. The check therefore reads all pages, and
/// verifies that the rows to which the indexes refer are present and have not been replaced.
public final class DatabaseIntegrityCheck {
  /// How much a check examines.
  public enum Depth {
    /// Like [#PAGES], for only the tables that tell whether a bucket or a key exists.
    KEYS,
    /// Like [#PAGES], for the smallest tables, up to [DatabaseIntegrityCheck#STARTUP_BYTES] in all.
    STARTUP,
    /// Like [#PAGES], but slowly for the first 20 seconds, in which a node that has just started
    /// needs the processors to load and compile its code.
    AFTER_START,
    /// Reads all pages, and examines the structure of small or suspicious tables.
    PAGES,
    /// Also examines every row and index entry.
    COMPLETE
  }

  /// How much is read before a node starts. That covers the settings and users of a large store.
  public static final long STARTUP_BYTES = 128 << 20;

  /// One statement checks a whole table, which can take hours.
  private static final int TABLE_TIMEOUT_SECONDS = 86_400;

  /// Omits unlogged tables, which hold nothing that must last.
  private static final String TABLES =
      "SELECT oid, relname FROM pg_class WHERE relkind IN ('r', 't') AND relpersistence = 'p'";

  private static final String KEY_TABLES =
      TABLES + " AND oid IN (to_regclass('bucket'), to_regclass('object'))";

  /// Of the large tables, those whose lost rows would make an object seem absent come first.
  private static final String SMALLEST_FIRST =
      " ORDER BY least(pg_total_relation_size(oid), %d), relname <> 'object', relname <> 'version', oid"
          .formatted(STARTUP_BYTES);

  private static final String STARTUP_TABLES =
      """
      SELECT oid FROM (
        SELECT oid, sum(pg_relation_size(oid) + pg_indexes_size(oid)) OVER (%s) AS bytes FROM (%s) t
      ) sized WHERE bytes <= %d
      """
          .formatted(SMALLEST_FIRST, TABLES, STARTUP_BYTES);

  private DatabaseIntegrityCheck() {}

  /// Returns a description of the first damage found, or null. Blocks.
  ///
  /// @param throttled pauses after each table for as long as its check took
  /// @throws SQLException if the check could not be completed for another reason
  public static @Nullable String findDamage(
      PgConnectionConfig address, Depth depth, boolean throttled) throws SQLException {
    try (var connection = address.connect(TABLE_TIMEOUT_SECONDS);
        var check = connection.prepareStatement("SELECT pg_temp.check_table(?::oid, ?)")) {
      for (long table : prepare(connection, depth)) {
        long startNanos = System.nanoTime();
        check.setLong(1, table);
        check.setBoolean(2, depth == Depth.COMPLETE);
        check.execute();
        if (throttled) {
          LockSupport.parkNanos(System.nanoTime() - startNanos);
        }
      }
      return null;
    } catch (SQLException failure) {
      var damage = DatabaseDamage.describe(failure);
      if (damage == null) {
        throw failure;
      }
      return damage;
    }
  }

  /// Creates the functions and returns the ids of the tables.
  private static List<Long> prepare(Connection connection, Depth depth) throws SQLException {
    try (var script = DatabaseIntegrityCheck.class.getResourceAsStream("/db/integrity-check.sql");
        var statement = connection.createStatement()) {
      statement.execute(new String(requireNonNull(script).readAllBytes(), UTF_8));
      if (depth == Depth.AFTER_START) {
        statement.execute(
            "SELECT set_config('kintsugi.slow_until', (now() + '20 s')::text, false)");
      }
      var tables = new ArrayList<Long>();
      var query =
          switch (depth) {
            case KEYS -> KEY_TABLES;
            case STARTUP -> STARTUP_TABLES;
            case AFTER_START, PAGES, COMPLETE -> TABLES + SMALLEST_FIRST;
          };
      try (var rows = statement.executeQuery(query)) {
        while (rows.next()) {
          tables.add(rows.getLong(1));
        }
      }
      return tables;
    } catch (IOException e) {
      throw new UncheckedIOException("Cannot read the integrity check", e);
    }
  }
}
