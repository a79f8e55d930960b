package io.kintsugi.catalog.changelog;

import io.kintsugi.catalog.db.Database;
import io.kintsugi.catalog.db.SqlIds;
import io.kintsugi.catalog.recovery.CatalogRebuildRepository;
import io.kintsugi.contract.catalog.CatalogJournalContract.ForgetChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.LoadSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.MakeSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotMade;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotPage;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotRow;
import io.kintsugi.contract.model.EmptyResponse;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;

/// Creates consistent snapshots of the journaled tables, and loads them during a rebuild.
public final class SnapshotRepository {
  /// Tables whose contents can be rediscovered (scans, damage, coverage) are not included.
  static final List<String> TABLES =
      List.of(
          "bucket",
          "origin",
          "policy",
          "version",
          "object",
          "segment",
          "location",
          "upload",
          "part",
          "origin_absence",
          "write_session",
          "refused_write",
          "remnant",
          "origin_brake",
          "origin_definition",
          "origin_drain",
          "tree",
          "tree_deed",
          "collected");

  private static final int PAGE_MAX = 10_000;

  /// Limits the duration of one statement, so that a large table does not trigger the idle timeout.
  private static final int BLOCKS_AT_ONCE = 2048;

  private static final int CHANGES_AT_ONCE = 10_000;

  private static final String BLOCKS =
      "SELECT pg_relation_size($1::text::regclass)" + " / current_setting('block_size')::bigint";

  /// Deletes from the start of the log, so that the remainder has no gap.
  private static final String FORGET =
      "DELETE FROM change WHERE seq <= least($1, (SELECT min(seq) FROM change) + $2)";

  /// Lists the columns of the snapshot row `$2`: all of them, and those that table `$1` lacks.
  private static final String COLUMNS =
      """
      SELECT string_agg(quote_ident(key), ', '),
             string_agg(key, ', ' ORDER BY key) FILTER (WHERE attname IS NULL)
        FROM jsonb_object_keys($2::text::jsonb) AS key
        LEFT JOIN pg_attribute
          ON attrelid = to_regclass($1) AND attname = key AND attnum > 0 AND NOT attisdropped
      """;

  private final Database db;
  private final CatalogFence guard;

  public SnapshotRepository(Database db, CatalogFence guard) {
    this.db = db;
    this.guard = guard;
  }

  /// Copies the tables under repeatable read, so that the rows match the returned sequence number.
  public Future<SnapshotMade> make(MakeSnapshot request) {
    return db.unchanging()
        .tx(tx ->
            Database.run(tx, "TRUNCATE snapshot_row")
                .compose(_ -> Database.run(tx, "SELECT seq FROM clock"))
                .compose(rows -> {
                  long seq = rows.iterator().next().getLong(0);
                  var copied = Future.succeededFuture(0L);
                  for (var table : TABLES) {
                    copied = copied.compose(before -> copy(tx, table, before));
                  }
                  return copied.map(count -> new SnapshotMade(seq, count));
                }));
  }

  private static Future<Long> copy(SqlConnection tx, String table, long before) {
    return Database.run(tx, BLOCKS, table)
        .compose(rows -> copy(tx, table, before, 0, rows.iterator().next().getLong(0)));
  }

  /// Returns the total number of rows in the snapshot so far.
  private static Future<Long> copy(
      SqlConnection tx, String table, long before, long block, long end) {
    if (block >= end) {
      return Future.succeededFuture(before);
    }
    long next = block + BLOCKS_AT_ONCE;
    return Database.run(
            tx, piece(table), before, "(%d,0)".formatted(block), "(%d,0)".formatted(next))
        .compose(rows -> copy(tx, table, before + rows.rowCount(), next, end));
  }

  private static String piece(String table) {
    return "INSERT INTO snapshot_row (number, table_name, body)"
        + " SELECT $1 + row_number() OVER (), '%s', to_jsonb(r) FROM %s r".formatted(table, table)
        + " WHERE ctid >= $2::text::tid AND ctid < $3::text::tid"
        + (table.equals("tree_deed") ? " AND noted" : "");
  }

  public Future<SnapshotPage> read(ReadSnapshot request) {
    if (request.max() < 1 || request.max() > PAGE_MAX || request.bytesMax() < 1) {
      throw SqlIds.invalid("max must be 1 to " + PAGE_MAX);
    }
    return db.query(
            "SELECT number, table_name, body::text FROM snapshot_row WHERE number > $1"
                + " ORDER BY number LIMIT $2",
            request.after(),
            request.max() + 1L)
        .map(found -> {
          var rows = new ArrayList<SnapshotRow>();
          long bytes = 0;
          long last = request.after();
          for (var row : found) {
            var body = row.getString(2);
            if (rows.size() == request.max()
                || (bytes + body.length() > request.bytesMax() && !rows.isEmpty())) {
              return new SnapshotPage(rows, last);
            }
            last = row.getLong(0);
            bytes += body.length();
            rows.add(new SnapshotRow(row.getString(1), body));
          }
          return new SnapshotPage(rows, null);
        });
  }

  public Future<EmptyResponse> forget(ForgetChanges request) {
    return db.tx(tx -> Database.run(tx, "TRUNCATE snapshot_row"))
        .compose(_ -> forgetFirst(request.upToSeq()))
        .map(_ -> new EmptyResponse());
  }

  private Future<Void> forgetFirst(long upToSeq) {
    return db.tx(tx -> Database.run(tx, FORGET, upToSeq, (long) CHANGES_AT_ONCE))
        .compose(rows -> rows.rowCount() == 0 ? Future.succeededFuture() : forgetFirst(upToSeq));
  }

  public Future<EmptyResponse> load(LoadSnapshot request) {
    guard.requireHeld();
    var byTable = new LinkedHashMap<String, List<String>>();
    for (var row : request.rows()) {
      if (!TABLES.contains(row.table())) {
        throw SqlIds.invalid("Cannot load snapshot: unknown table " + row.table());
      }
      byTable.computeIfAbsent(row.table(), _ -> new ArrayList<>()).add(row.rowJson());
    }
    var seq = request.seq();
    return db.tx(tx -> {
      Future<?> done = Future.succeededFuture();
      for (var table : byTable.entrySet()) {
        done = done.compose(_ -> load(tx, table.getKey(), table.getValue()));
      }
      return (seq == null ? done : done.compose(_ -> end(tx, seq))).map(_ -> new EmptyResponse());
    });
  }

  /// Inserts snapshot rows, which all have the same columns, into a table.
  ///
  /// Columns added since the snapshot get their defaults. An unknown column is an error, because
  /// skipping it would silently lose data. A migration that drops or renames a column of one of
  /// [#TABLES] must therefore also translate older snapshot rows here.
  private static Future<?> load(SqlConnection tx, String table, List<String> rows) {
    return Database.run(tx, COLUMNS, table, rows.getFirst())
        .compose(found -> {
          var row = found.iterator().next();
          var columns = row.getString(0);
          var unknown = row.getString(1);
          if (unknown != null) {
            throw SqlIds.invalid(
                ("Cannot restore snapshot: unknown columns in table \"%s\": %s."
                        + " Use the Kintsugi version that wrote it, or a newer one.")
                    .formatted(table, unknown));
          }
          return Database.run(
              tx,
              ("INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE SELECT %s FROM unnest($1::text[])"
                      + " AS u(body), jsonb_populate_record(null::%s, u.body::jsonb)"
                      + " ON CONFLICT DO NOTHING")
                  .formatted(table, columns, columns, table),
              (Object) rows.toArray(String[]::new));
        });
  }

  private static Future<?> end(SqlConnection tx, long seq) {
    return Future.all(
        Database.run(tx, "UPDATE clock SET seq = $1, written = EXISTS (SELECT FROM segment)", seq),
        Database.run(tx, CatalogRebuildRepository.SET_BUCKET_IDS),
        Database.run(tx, CatalogRebuildRepository.SET_BRAKES));
  }
}
