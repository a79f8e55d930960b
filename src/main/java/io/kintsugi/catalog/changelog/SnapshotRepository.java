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

/// The rows of all tables that a rebuild must bring back, as they are at one moment.
public final class SnapshotRepository {
  /// Whatever changes write; what is found out by looking (scans, damage, coverage) is found again.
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

  /// So much of a table is copied by one statement: nobody waits for ever for a server that says
  /// nothing, however much there is.
  private static final int BLOCKS_AT_ONCE = 2048;

  private static final int CHANGES_AT_ONCE = 10_000;

  private static final String BLOCKS =
      "SELECT pg_relation_size($1::text::regclass)" + " / current_setting('block_size')::bigint";

  /// The first changes that are left, so that what stays has no gap.
  private static final String FORGET =
      "DELETE FROM change WHERE seq <= least($1, (SELECT min(seq) FROM change) + $2)";

  /// The columns of table `$1` that the row `$2` has.
  private static final String COLUMNS =
      "SELECT string_agg(quote_ident(attname), ', ') FROM pg_attribute"
          + " WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped"
          + " AND jsonb_exists($2::text::jsonb, attname)";

  private final Database db;
  private final CatalogFence guard;

  public SnapshotRepository(Database db, CatalogFence guard) {
    this.db = db;
    this.guard = guard;
  }

  /// All statements of the transaction see one moment: the seq is that of the rows.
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

  /// Answers how many rows the snapshot has then.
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
        throw SqlIds.invalid("a snapshot has no table " + row.table());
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

  /// What rows lack that were kept before their table had it is as in any other new row.
  private static Future<?> load(SqlConnection tx, String table, List<String> rows) {
    return Database.run(tx, COLUMNS, table, rows.getFirst())
        .compose(found -> {
          var columns = found.iterator().next().getString(0);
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
