package io.kintsugi.metadata.catalog.tree;

import io.kintsugi.common.journal.StoredTreeMapper;
import io.kintsugi.contract.catalog.CatalogLeaseContract;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.tree.CatalogTreeObjectContract.FindTreeObjects;
import io.kintsugi.contract.tree.CatalogTreeObjectContract.SaveTreeObject;
import io.kintsugi.contract.tree.CatalogTreeObjectContract.TreeObjects;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.TreeChanges.StoredTreeObject;
import io.kintsugi.core.changelog.TreeChanges.TreeObjectSaved;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.cluster.LeaseRepository;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;

/// Stores and journals the S3 metadata of keys in trees.
public final class TreeObjectRepository {
  private static final int MAX_KEYS = 20_000;

  /// One statement, so that metadata that moves from its intent to the table is always found.
  private static final String FIND =
      """
      SELECT body::text FROM tree_object WHERE tree = $1 AND key = ANY($2)
      UNION ALL
      SELECT pending_replicas ->> 'object' FROM tree_write_intent
       WHERE tree = $1 AND key = ANY($2) AND open AND pending_replicas ->> 'object' IS NOT NULL
      """;

  private final Database db;

  public TreeObjectRepository(Database db) {
    this.db = db;
  }

  public Future<TreeObjects> find(FindTreeObjects request) {
    CatalogErrors.requireAtMost(MAX_KEYS, request.keys(), "keys");
    var keys = request.keys().stream().filter(SqlIds::isStorable).toArray(String[]::new);
    return db.query(FIND, request.tree(), keys)
        .map(rows ->
            new TreeObjects(
                SqlRows.map(
                    rows,
                    row ->
                        StoredTreeMapper.fromStored(
                            JsonCodec.decode(row.getString(0), StoredTreeObject.class)))));
  }

  public Future<EmptyResponse> save(SaveTreeObject request) {
    SqlIds.requireKey(request.key());
    var object = request.object() == null ? null : StoredTreeMapper.toStored(request.object());
    var event = request.event() == null ? null : request.event().label();
    return db.inTransaction(tx ->
        LeaseRepository.requireNoTakeover(
                tx, CatalogLeaseContract.TREE_WRITER_LEASE, request.epoch())
            .compose(
                _ -> save(tx, new TreeObjectSaved(request.tree(), request.key(), object, event))));
  }

  static Future<EmptyResponse> save(SqlConnection tx, TreeObjectSaved change) {
    return replay(tx, change)
        .compose(rows ->
            rows.rowCount() == 0 && change.event() == null
                ? Future.succeededFuture(new EmptyResponse())
                : ChangeSequencer.appendOne(tx, ChangeKind.TREE_OBJECT_SAVED, change)
                    .map(new EmptyResponse()));
  }

  public static Future<RowSet<Row>> replay(SqlConnection tx, TreeObjectSaved change) {
    var object = change.object();
    if (object == null) {
      return Database.run(
          tx, "DELETE FROM tree_object WHERE tree = $1 AND key = $2", change.tree(), change.key());
    }
    var json = JsonCodec.encodeToString(object);
    SqlIds.requireStorableJson("metadata", json);
    return Database.run(
        tx,
        "INSERT INTO tree_object (tree, key, body) VALUES ($1, $2, $3::text::jsonb)"
            + " ON CONFLICT (tree, key) DO UPDATE SET body = excluded.body",
        change.tree(),
        change.key(),
        json);
  }
}
