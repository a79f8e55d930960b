package io.kintsugi.metadata.catalog.recovery;

import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.CreateSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.LoadSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotCreated;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotPage;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.metadata.catalog.changelog.CatalogFence;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.digest.DigestRows;
import io.kintsugi.metadata.catalog.tree.TreeRepository;
import io.vertx.core.Future;
import io.vertx.pgclient.PgException;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Creates consistent snapshots of the journaled tables, and loads them during a rebuild.
public final class SnapshotRepository {
  /// Tables whose contents can be rediscovered (scans, damage, coverage) are not included. The
  /// journaled rows include the trees, and so precede the tables that refer to those. Each needs
  /// the trigger `record_for_snapshot`.
  static final List<String> TABLES =
      List.of(
          "bucket",
          "bucket_document",
          "origin",
          "version",
          "retained_version",
          "object",
          "segment",
          "location",
          "upload",
          "part",
          "origin_outage",
          "write_session",
          "refused_write",
          "garbage_shard",
          "origin_safe_mode",
          CatalogJournalContract.JOURNALED_ROW_TABLE,
          "tree_write_intent",
          "tree_object",
          "tree_file",
          "gc_stats");

  private static final int MAX_PAGE_SIZE = 10_000;
  private static final String UNIQUE_VIOLATION = "23505";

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
  private final RuntimeEnvironment env;
  private final CatalogFence fence;
  private @Nullable SnapshotCursor cursor;

  public SnapshotRepository(Database db, RuntimeEnvironment env, CatalogFence fence) {
    this.db = db;
    this.env = env;
    this.fence = fence;
  }

  public Future<SnapshotCreated> create(CreateSnapshot request) {
    abandonSnapshot("another one has replaced it");
    var opened = new SnapshotCursor(db, env);
    cursor = opened;
    return opened.open();
  }

  /// Ends the snapshot that is being read, if any, which releases its tables.
  void abandonSnapshot(String reason) {
    if (cursor != null) {
      cursor.abandon(reason);
    }
  }

  public Future<SnapshotPage> read(ReadSnapshot request) {
    if (request.max() < 1 || request.max() > MAX_PAGE_SIZE || request.maxBytes() < 1) {
      throw KintsugiException.invalid("max must be 1 to " + MAX_PAGE_SIZE);
    }
    if (cursor == null || cursor.id() != request.snapshotId()) {
      throw SnapshotCursor.abandoned("another one has replaced it, or the catalog has restarted");
    }
    return cursor.read(request);
  }

  public Future<EmptyResponse> load(LoadSnapshot request) {
    fence.requireFenced();
    var byTable = new LinkedHashMap<String, List<String>>();
    for (var row : request.rows()) {
      if (!TABLES.contains(row.table())) {
        throw KintsugiException.invalid("Cannot load snapshot: unknown table " + row.table());
      }
      byTable.computeIfAbsent(row.table(), _ -> new ArrayList<>()).add(row.rowJson());
    }
    var seq = request.seq();
    return CatalogRebuildRepository.inRebuildTransaction(
        db,
        request.epoch(),
        tx -> {
          Future<?> chain = Future.succeededFuture();
          for (var table : byTable.entrySet()) {
            chain =
                chain
                    .compose(_ -> DigestRows.hide(tx, table.getKey(), table.getValue()))
                    .compose(rows -> loadTable(tx, table.getKey(), rows));
            if (table.getKey().equals(CatalogJournalContract.JOURNALED_ROW_TABLE)) {
              chain = chain.compose(_ -> TreeRepository.restoreMissing(tx));
            }
          }
          return (seq == null ? chain : chain.compose(_ -> finishLoad(tx, seq)))
              .map(_ -> new EmptyResponse());
        });
  }

  /// Inserts snapshot rows, which all have the same columns, into a table.
  ///
  /// Columns added since the snapshot get their defaults. An unknown column is an error, because
  /// skipping it would silently lose data. A migration that drops or renames a column of one of
  /// [#TABLES] must therefore also translate the rows of existing snapshots.
  private static Future<?> loadTable(SqlConnection tx, String table, List<String> rows) {
    return Database.run(tx, COLUMNS, table, rows.getFirst())
        .compose(result -> {
          var row = result.iterator().next();
          var columns = row.getString(0);
          var unknown = row.getString(1);
          if (unknown != null) {
            throw KintsugiException.invalid(
                ("Cannot restore snapshot: unknown columns in table \"%s\": %s."
                        + " Use the Kintsugi version that wrote it, or a newer one.")
                    .formatted(table, unknown));
          }
          var selected =
              table.equals("object")
                  ? columns.replaceFirst("\\betag\\b", DigestRows.storedEtagSql("r"))
                  : columns;
          var insert =
              ("INSERT INTO %s (%s) OVERRIDING SYSTEM VALUE SELECT %s FROM unnest($1::text[])"
                      + " AS u(row_json), json_populate_record(null::%s, u.row_json::json) r")
                  .formatted(table, columns, selected, table);
          Object values = rows.toArray(String[]::new);
          // Rows rarely exist already, and expecting that makes the insert a quarter slower.
          return Database.run(tx, "SAVEPOINT page")
              .compose(_ -> Database.run(tx, insert, values))
              .recover(cause ->
                  cause instanceof PgException pg && UNIQUE_VIOLATION.equals(pg.getSqlState())
                      ? Database.run(tx, "ROLLBACK TO page")
                          .compose(
                              _ -> Database.run(tx, insert + " ON CONFLICT DO NOTHING", values))
                      : Future.failedFuture(cause));
        });
  }

  private static Future<?> finishLoad(SqlConnection tx, long seq) {
    return Future.all(
        Database.run(
            tx, "UPDATE change_sequence SET seq = $1, written = EXISTS (SELECT FROM segment)", seq),
        Database.run(tx, CatalogRebuildRepository.RESET_BUCKET_SEQUENCE),
        Database.run(tx, CatalogRebuildRepository.REBASE_SAFE_MODE));
  }
}
