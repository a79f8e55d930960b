package io.kintsugi.metadata.catalog.tree;

import static java.util.Collections.max;
import static java.util.Collections.min;

import io.kintsugi.common.journal.StoredTreeMapper;
import io.kintsugi.common.key.Utf8Order;
import io.kintsugi.contract.catalog.CatalogLeaseContract;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.tree.CatalogTreeContract.FileName;
import io.kintsugi.contract.tree.CatalogTreeContract.FileRecord;
import io.kintsugi.contract.tree.CatalogTreeObjectContract.FindTreeObjects;
import io.kintsugi.contract.tree.CatalogTreeObjectContract.SaveTreeObject;
import io.kintsugi.contract.tree.CatalogTreeObjectContract.TreeObject;
import io.kintsugi.contract.tree.CatalogTreeObjectContract.TreeObjects;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.WriteIntent;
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
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/// Stores and journals the S3 metadata of keys in trees.
public final class TreeObjectRepository {
  private static final int MAX_KEYS = 20_000;

  /// One statement, so that metadata that moves from its intent to the table is always found. The
  /// lateral subqueries force an index lookup per key, even in a plan for an empty table.
  ///
  /// The keys and the files of a row are unrelated, and the shorter list is padded with nulls.
  private static final String FIND = toFindStatement(_ -> "true", _ -> "true");

  /// For the many keys of a listing, which are close together. A table is searched for each of them
  /// only if it has a row between the first and the last, `$5` to `$6` or `($7, $8)` to `($9,
  /// $10)`.
  private static final String FIND_PAGE =
      toFindStatement(
          "(SELECT true FROM %s WHERE tree = $1 AND key BETWEEN $5 AND $6 ORDER BY key LIMIT 1)"
              ::formatted,
          """
          (SELECT true FROM %s WHERE (origin_id, path) >= ($7, $8) AND (origin_id, path) <= ($9, $10)
            ORDER BY origin_id, path LIMIT 1)
          """
              ::formatted);

  private static final int MIN_PAGE_KEYS = 100;

  /// The rows of [#FIND] by key, and the records among them.
  private record Found(Map<String, Row> keys, Map<FileName, FileRecord> records) {}

  private final Database db;
  private final BatchedLookup<FindTreeObjects, Found> keyLookup;

  TreeObjectRepository(CatalogDatabases databases) {
    db = databases.general().withGenericPlans();
    keyLookup = new BatchedLookup<>(databases, TreeObjectRepository::readKeys);
  }

  /// The arguments return the condition under which a table of keys or of files is searched.
  private static String toFindStatement(
      UnaryOperator<String> hasKeys, UnaryOperator<String> hasFiles) {
    return """
    SELECT w.*, u.wanted, o.stored, %s
    FROM unnest($2::text[], $3::text[], $4::text[]) AS u(wanted, origin_id, path)
    LEFT JOIN LATERAL (SELECT body::text AS stored FROM tree_object
      WHERE tree = $1 AND key = u.wanted AND %s OFFSET 0) o ON true
    LEFT JOIN LATERAL (SELECT %s, CASE WHEN open THEN pending_replicas ->> 'object' END AS pending
      FROM tree_write_intent
      WHERE tree = $1 AND key = u.wanted AND %s OFFSET 0) w ON true
    %s
    WHERE CASE WHEN %s THEN true ELSE o.stored IS NOT NULL OR w.intent_id IS NOT NULL END
    """
        .formatted(
            FileMetadataRepository.COLUMNS,
            hasKeys.apply("tree_object"),
            WriteIntentRepository.COLUMNS,
            hasKeys.apply("tree_write_intent"),
            FileMetadataRepository.joinRecord(hasFiles.apply("tree_file")),
            FileMetadataRepository.hasRecord(hasFiles.apply("expected_file")));
  }

  public Future<TreeObjects> find(FindTreeObjects request) {
    CatalogErrors.requireAtMost(MAX_KEYS, request.keys(), "keys");
    var keys = request.keys().stream().filter(SqlIds::isStorable).distinct().toList();
    var files = FileMetadataRepository.storable(request.files());
    return keyLookup
        .find(request.tree(), new FindTreeObjects(request.tree(), keys, files), keys.size())
        .map(found -> {
          var objects = new ArrayList<TreeObject>();
          var intents = new ArrayList<WriteIntent>();
          for (var key : keys) {
            var row = found.keys().get(key);
            if (row != null) {
              addObject(objects, row.getString("stored"));
              addObject(objects, row.getString("pending"));
              if (row.getUUID("intent_id") != null) {
                intents.add(WriteIntentRepository.toIntent(row));
              }
            }
          }
          return new TreeObjects(
              objects, intents, FileMetadataRepository.select(files, found.records()));
        });
  }

  private static Future<Found> readKeys(Database db, String tree, List<FindTreeObjects> requests) {
    var keys = new ArrayList<String>();
    var originIds = new ArrayList<String>();
    var paths = new ArrayList<String>();
    for (var request : requests) {
      keys.addAll(request.keys());
      for (var file : request.files()) {
        originIds.add(file.originId());
        paths.add(file.path());
      }
    }
    var values = new ArrayList<Object>(List.of(tree));
    for (var column : List.of(keys, originIds, paths)) {
      values.add(column.toArray(String[]::new));
    }
    boolean isPage = requests.size() == 1 && keys.size() >= MIN_PAGE_KEYS && !paths.isEmpty();
    if (isPage) {
      var order = Utf8Order.COMPARATOR;
      values.addAll(List.of(min(keys, order), max(keys, order)));
      values.addAll(List.of(min(originIds, order), min(paths, order)));
      values.addAll(List.of(max(originIds, order), max(paths, order)));
    }
    return db.query(isPage ? FIND_PAGE : FIND, values.toArray())
        .map(rows -> {
          var found = new Found(new HashMap<>(), new HashMap<>());
          int recordColumn = rows.columnsNames().indexOf("origin_id");
          for (var row : rows) {
            found.keys().put(row.getString("wanted"), row);
            if (row.getString(recordColumn) != null) {
              var record = FileMetadataRepository.toFileRecord(row, recordColumn);
              found.records().put(new FileName(record.originId(), record.path()), record);
            }
          }
          return found;
        });
  }

  private static void addObject(List<TreeObject> objects, @Nullable String json) {
    if (json != null) {
      objects.add(StoredTreeMapper.fromStored(JsonCodec.decode(json, StoredTreeObject.class)));
    }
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
