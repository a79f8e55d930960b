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
import io.kintsugi.metadata.catalog.db.CatalogDatabases;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;

/// Stores and journals the S3 metadata of keys in trees.
public final class TreeObjectRepository {
  private static final int MAX_KEYS = 20_000;

  /// One statement, so that metadata that moves from its intent to the table is always found. The
  /// lateral subqueries force an index lookup per key, even in a plan for an empty table.
  private static final String FIND =
      """
      SELECT w.*, u.wanted, o.stored FROM unnest($2::text[]) AS u(wanted)
        LEFT JOIN LATERAL (SELECT body::text AS stored FROM tree_object
                            WHERE tree = $1 AND key = u.wanted OFFSET 0) o ON true
        LEFT JOIN LATERAL (SELECT %s, CASE WHEN open THEN pending_replicas ->> 'object' END AS pending
                             FROM tree_write_intent
                            WHERE tree = $1 AND key = u.wanted OFFSET 0) w ON true
       WHERE o.stored IS NOT NULL OR w.intent_id IS NOT NULL
      """
          .formatted(WriteIntentRepository.COLUMNS);

  private final Database db;
  private final BatchedLookup<String, TreeObjects> keyLookup;

  TreeObjectRepository(CatalogDatabases databases) {
    db = databases.general().withGenericPlans();
    keyLookup = new BatchedLookup<>(databases, TreeObjectRepository::readKeys);
  }

  public Future<TreeObjects> find(FindTreeObjects request) {
    CatalogErrors.requireAtMost(MAX_KEYS, request.keys(), "keys");
    return keyLookup
        .find(request.tree(), request.keys().stream().filter(SqlIds::isStorable).toList())
        .map(found ->
            new TreeObjects(
                found.stream().flatMap(key -> key.objects().stream()).toList(),
                found.stream().flatMap(key -> key.intents().stream()).toList()));
  }

  private static Future<Map<String, TreeObjects>> readKeys(
      Database db, String tree, List<String> keys) {
    return db.query(FIND, tree, keys.toArray(String[]::new))
        .map(rows -> {
          var found = new HashMap<String, TreeObjects>();
          rows.forEach(row -> found.put(row.getString("wanted"), toObjects(row)));
          return found;
        });
  }

  private static TreeObjects toObjects(Row row) {
    return new TreeObjects(
        Stream.of(row.getString("stored"), row.getString("pending"))
            .filter(Objects::nonNull)
            .map(
                json -> StoredTreeMapper.fromStored(JsonCodec.decode(json, StoredTreeObject.class)))
            .toList(),
        row.getUUID("intent_id") == null
            ? List.of()
            : List.of(WriteIntentRepository.toIntent(row)));
  }

  public Future<EmptyResponse> save(SaveTreeObject request) {
    SqlIds.requireKey(request.key());
    var object = request.object() == null ? null : StoredTreeMapper.toStored(request.object());
    var event = request.event() == null ? null : request.event().label();
    var change = new TreeObjectSaved(request.tree(), request.key(), object, event);
    return db.inTransaction(tx -> {
      var changes = new ChangeSequencer();
      return LeaseRepository.requireNoTakeover(
              tx, CatalogLeaseContract.TREE_WRITER_LEASE, request.epoch())
          .compose(_ -> save(tx, changes, change))
          .compose(_ -> appendIfAny(tx, changes));
    });
  }

  /// Applies a change, and adds it to `changes` unless it has no effect.
  static Future<Void> save(SqlConnection tx, ChangeSequencer changes, TreeObjectSaved change) {
    return replay(tx, change)
        .map(rows -> {
          if (rows.rowCount() > 0 || change.event() != null) {
            changes.addChange(ChangeKind.TREE_OBJECT_SAVED, change);
          }
          return null;
        });
  }

  /// Locks the sequence counter, so it must come last.
  static Future<EmptyResponse> appendIfAny(SqlConnection tx, ChangeSequencer changes) {
    return changes.isEmpty()
        ? Future.succeededFuture(new EmptyResponse())
        : changes.append(tx).map(new EmptyResponse());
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
