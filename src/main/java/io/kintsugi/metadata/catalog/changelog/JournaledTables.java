package io.kintsugi.metadata.catalog.changelog;

import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.TEXT;

import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.RowChanged;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.db.UnnestParameters;
import io.vertx.core.Future;
import io.vertx.pgclient.PgException;
import io.vertx.sqlclient.SqlConnection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/// Journals small configuration tables of any schema row by row, encrypted on the origins.
///
/// ## Declaring a table
///
/// A migration declares the table, after the journaled tables that it refers to:
///
/// ```sql
/// SELECT declare_journaled_table('access.app_user');
/// SELECT declare_journaled_table('node', '{last_seen}');
/// ```
///
/// The table needs a primary key and no identity column. An update that changes only the volatile
/// columns in the second argument is not journaled, and a rebuild leaves those columns of existing
/// rows alone. Later migrations may change rows and add columns that have a default. They must not
/// rename or drop a column, because older journals still contain it.
///
/// ## Writing
///
/// Write with ordinary SQL. To acknowledge a write only once it is journaled, a catalog method uses
/// `FenceMode.JOURNAL_SYNC`, and any other feature uses `JournaledWriter`. Other writes follow
/// within a second. A write while the catalog is fenced cannot fork the history, but the rebuild
/// discards it.
///
/// A catalog transaction that has passed the fence ends with [#append] if its writes must keep
/// their place among the other changes, or count as a change of a store without a shard origin.
///
/// ## Implementation
///
/// A trigger copies each write to `pending_row_change` in the writer's transaction. When the
/// journal reads the change log of an unfenced catalog, these rows become changes and are applied
/// to `journaled_row`. Writers therefore need neither the sequence lock nor the state of the fence,
/// and an empty or outdated database keeps its sequence number whatever is written to it.
///
/// Apart from `tree`, snapshots and replay touch only `journaled_row`, so they depend neither on
/// foreign keys nor on which schemas exist yet. The SQL function `attach_journaled_tables` copies
/// from there into the tables, at the end of a replay and after the migration that declares a
/// table. If the journal predates the declaration, it keeps the table's rows and queues them
/// instead.
public final class JournaledTables {
  /// Without a shard origin there is no journal, and the writes stay queued until there is one.
  static final String HAS_ORIGIN = "EXISTS (SELECT FROM origin WHERE state <> 'removed')";

  private static final String TAKE_PENDING =
      """
      WITH taken AS (
        DELETE FROM pending_row_change
         WHERE id IN (SELECT id FROM pending_row_change ORDER BY id LIMIT $1) RETURNING *
      )
      SELECT table_name, key::text, body::text FROM taken ORDER BY id
      """;

  /// Applies the last change of each row.
  private static final String APPLY =
      """
      WITH latest AS (
        SELECT DISTINCT ON (1, 2) t AS table_name, k::jsonb AS key, b::jsonb AS body
          FROM unnest($1::text[], $2::text[], $3::text[]) WITH ORDINALITY AS u(t, k, b, i)
         ORDER BY 1, 2, i DESC
      ), deleted AS (
        DELETE FROM journaled_row j USING latest l
         WHERE j.table_name = l.table_name AND j.key = l.key AND l.body IS NULL
      )
      INSERT INTO journaled_row SELECT * FROM latest WHERE body IS NOT NULL
      ON CONFLICT (table_name, key) DO UPDATE SET body = excluded.body
      """;

  /// The SQL state of the errors that our own functions raise.
  private static final String RAISE_EXCEPTION = "P0001";

  private static final int BATCH_SIZE = 1_000;

  private JournaledTables() {}

  /// Appends every write that was committed before the call to the change log.
  static Future<Void> appendPending(Database db) {
    return db.withGenericPlans()
        .inTransaction(JournaledTables::appendBatch)
        .compose(count -> count == BATCH_SIZE ? appendPending(db) : Future.succeededFuture());
  }

  /// Does the same within a transaction, and includes its own writes. Like
  /// [ChangeSequencer#append], it locks the sequence counter and must come last.
  public static Future<Void> append(SqlConnection tx) {
    return SequentialFutures.repeat(() -> appendBatch(tx).map(count -> count == BATCH_SIZE));
  }

  /// Takes the sequence lock first, so that concurrent calls cannot reorder the writes of a row.
  private static Future<Integer> appendBatch(SqlConnection tx) {
    var locked = Database.run(tx, "SELECT FROM change_sequence FOR UPDATE");
    var taken = Database.run(tx, TAKE_PENDING, (long) BATCH_SIZE);
    return locked
        .compose(_ -> taken)
        .compose(rows -> {
          if (rows.size() == 0) {
            return Future.succeededFuture(0);
          }
          var changes =
              SqlRows.map(
                  rows,
                  row -> new RowChanged(row.getString(0), row.getString(1), row.getString(2)));
          var sequencer = new ChangeSequencer();
          changes.forEach(change -> sequencer.addChange(ChangeKind.ROW_CHANGED, change));
          return Future.all(apply(tx, changes), sequencer.append(tx)).map(changes.size());
        });
  }

  /// Applies changes to `journaled_row`, but not to the tables that they name.
  public static Future<?> apply(SqlConnection tx, List<RowChanged> changes) {
    var parameters = new UnnestParameters(TEXT, TEXT, TEXT);
    changes.forEach(change -> parameters.add(change.table(), change.keyJson(), change.rowJson()));
    return Database.run(tx, APPLY, parameters.values());
  }

  /// Makes the declared tables equal to what has been replayed, and discards their queued writes.
  public static Future<?> restore(SqlConnection tx) {
    return Database.run(tx, "UPDATE journaled_table SET attached = false")
        .compose(_ -> Database.run(tx, "SELECT attach_journaled_tables()"))
        .recover(cause ->
            Future.failedFuture(
                cause instanceof PgException failure
                        && RAISE_EXCEPTION.equals(failure.getSqlState())
                    ? KintsugiException.invalid(failure.getErrorMessage())
                    : cause));
  }

  /// Counts the journaled rows under the names in [CatalogJournalContract#COUNTED_ROWS].
  public static Future<Map<String, Long>> count(Database db) {
    return db.query("SELECT table_name, count(*) FROM journaled_row GROUP BY 1")
        .map(rows -> {
          Map<String, Long> counts = new HashMap<>();
          for (var row : rows) {
            var name = CatalogJournalContract.COUNTED_ROWS.get(row.getString(0));
            if (name != null) {
              counts.put(name, row.getLong(1));
            }
          }
          return counts;
        });
  }
}
