package io.kintsugi.catalog.federation;

import io.kintsugi.catalog.bucket.BucketValidator;
import io.kintsugi.catalog.changelog.ChangeSequencer;
import io.kintsugi.catalog.db.Database;
import io.kintsugi.catalog.db.SqlIds;
import io.kintsugi.contract.TreeContract.PutTree;
import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.contract.TreeContract.Tree;
import io.kintsugi.contract.TreeMaintenanceContract.Care;
import io.kintsugi.contract.catalog.CatalogTreeContract.DropTree;
import io.kintsugi.contract.catalog.CatalogTreeContract.LoadTrees;
import io.kintsugi.contract.catalog.CatalogTreeContract.LoadedTrees;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Stores the definitions of federated buckets (trees), which share a namespace with regular
/// buckets.
public final class TreeRepository {
  private static final String COLUMNS = "name, definition::text, created, version";
  private static final int USUAL_COPIES = 2;

  /// Serializes the creation of trees and buckets with the same name.
  private static final String CLAIM_NAME = "SELECT pg_advisory_xact_lock(hashtextextended($1, 7))";

  /// The JSON in the `definition` column.
  ///
  /// @param replicationFactor null in definitions that predate the setting
  /// @param maintenance null if not configured
  private record Said(
      List<Source> sources,
      String conflicts,
      boolean writes,
      @Nullable Integer replicationFactor,
      @Nullable Care care) {
    Said {
      sources = List.copyOf(sources);
    }

    int copies() {
      return replicationFactor == null ? Math.min(USUAL_COPIES, sources.size()) : replicationFactor;
    }
  }

  private final Database db;

  public TreeRepository(Database db) {
    this.db = db;
  }

  /// Locks the name and fails with CONFLICT if a tree has it. Must run first when creating a
  /// bucket.
  public static Future<?> requireNone(SqlConnection tx, String name) {
    return Database.run(tx, CLAIM_NAME, name)
        .compose(_ -> Database.run(tx, "SELECT FROM tree WHERE name = $1", name))
        .map(rows -> {
          if (rows.size() > 0) {
            throw SqlIds.conflict("bucket", "Bucket " + name + " already exists");
          }
          return rows;
        });
  }

  public Future<Tree> save(PutTree request) {
    var name = request.name();
    BucketValidator.requireName(name);
    var said =
        new Said(
            request.sources(),
            request.conflicts(),
            request.writes(),
            request.replicationFactor(),
            request.care());
    var json = JsonCodec.text(said);
    SqlIds.requireSound("definition", json);
    return db.tx(tx ->
        Database.run(tx, CLAIM_NAME, name)
            .compose(_ -> Database.run(tx, "SELECT FROM bucket WHERE name = $1", name))
            .compose(rows -> {
              if (rows.size() > 0) {
                throw SqlIds.conflict(
                    "bucket", "Cannot create tree " + name + ": a regular bucket with this name already exists");
              }
              return Database.run(tx, "SELECT " + COLUMNS + " FROM tree WHERE name = $1", name);
            })
            .compose(rows -> saved(tx, request, rows, json)));
  }

  private static Future<Tree> saved(
      SqlConnection tx, PutTree request, RowSet<Row> rows, String json) {
    var wanted = request.ifVersion();
    var old = rows.size() == 0 ? null : tree(rows.iterator().next());
    if (wanted != null && (old == null || wanted != old.version())) {
      throw KintsugiException.of(
          FailureCode.PRECONDITION_FAILED,
          "Cannot update tree " + request.name() + (old == null ? ": it does not exist" : ": it was modified concurrently"));
    }
    // An unchanged definition retains its version, which makes retries idempotent.
    if (old != null
        && old.sources().equals(request.sources())
        && old.conflicts().equals(request.conflicts())
        && old.writes() == request.writes()
        && old.replicationFactor() == JsonCodec.decode(json, Said.class).copies()
        && Objects.equals(old.care(), request.care())) {
      return Future.succeededFuture(old);
    }
    return Database.run(
            tx,
            "INSERT INTO tree (name, definition) VALUES ($1, $2::text::jsonb)"
                + " ON CONFLICT (name) DO UPDATE SET definition = excluded.definition,"
                + " version = tree.version + 1 RETURNING "
                + COLUMNS,
            request.name(),
            json)
        .compose(found -> {
          var tree = tree(found.iterator().next());
          var tick = new ChangeSequencer();
          tick.change("tree-saved", tree);
          return tick.take(tx).map(_ -> tree);
        });
  }

  private static Tree tree(Row row) {
    var said = JsonCodec.decode(row.getString(1), Said.class);
    return new Tree(
        row.getString(0),
        said.sources(),
        said.conflicts(),
        row.getOffsetDateTime(2).toInstant(),
        row.getLong(3),
        said.writes(),
        said.copies(),
        said.care());
  }

  public Future<LoadedTrees> load(LoadTrees request) {
    return db.query(
            "SELECT "
                + COLUMNS
                + ", EXISTS (SELECT FROM tree_deed WHERE tree = name) FROM tree ORDER BY name")
        .map(rows -> {
          var trees = new ArrayList<Tree>();
          var withDeeds = new ArrayList<String>();
          for (var row : rows) {
            var tree = tree(row);
            trees.add(tree);
            if (row.getBoolean(4)) {
              withDeeds.add(tree.name());
            }
          }
          return new LoadedTrees(trees, withDeeds);
        });
  }

  /// Deletes a tree if it exists.
  public Future<EmptyResponse> drop(DropTree request) {
    return db.tx(tx ->
        drop(tx, request)
            .compose(rows -> {
              if (rows.rowCount() == 0) {
                return Future.succeededFuture(new EmptyResponse());
              }
              var tick = new ChangeSequencer();
              tick.change("tree-dropped", request);
              return tick.take(tx).map(_ -> new EmptyResponse());
            }));
  }

  public static Future<RowSet<Row>> drop(SqlConnection tx, DropTree request) {
    return Database.run(tx, "DELETE FROM tree WHERE name = $1", request.name());
  }

  public static Future<?> replay(SqlConnection tx, Tree tree) {
    return Database.run(
        tx,
        "INSERT INTO tree (name, definition, created, version) VALUES ($1, $2::text::jsonb, $3, $4)"
            + " ON CONFLICT (name) DO UPDATE SET definition = $2::text::jsonb, version = $4",
        tree.name(),
        JsonCodec.text(
            new Said(
                tree.sources(),
                tree.conflicts(),
                tree.writes(),
                tree.replicationFactor(),
                tree.care())),
        tree.created().atOffset(ZoneOffset.UTC),
        tree.version());
  }

  public static Future<List<String>> on(SqlConnection tx, String originId) {
    return Database.run(
            tx,
            "SELECT name FROM tree, jsonb_array_elements(definition -> 'sources') s"
                + " WHERE s ->> 'originId' = $1 GROUP BY name ORDER BY name",
            originId)
        .map(rows -> {
          var names = new ArrayList<String>();
          rows.forEach(row -> names.add(row.getString(0)));
          return names;
        });
  }
}
