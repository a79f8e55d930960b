package io.kintsugi.metadata.catalog.tree;

import io.kintsugi.common.journal.StoredTreeMapper;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.tree.CatalogTreeContract.DropTree;
import io.kintsugi.contract.tree.CatalogTreeContract.LoadTrees;
import io.kintsugi.contract.tree.CatalogTreeContract.LoadedTrees;
import io.kintsugi.contract.tree.TreeContract.ConflictPolicy;
import io.kintsugi.contract.tree.TreeContract.PutTree;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.changelog.RowChanged;
import io.kintsugi.core.changelog.TreeChanges.StoredTreeDefinition;
import io.kintsugi.metadata.catalog.bucket.BucketDocumentRepository;
import io.kintsugi.metadata.catalog.bucket.BucketRepository;
import io.kintsugi.metadata.catalog.bucket.BucketValidator;
import io.kintsugi.metadata.catalog.bucket.FormerBucketRights;
import io.kintsugi.metadata.catalog.changelog.JournaledTables;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.object.MultipartUploadRepository;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/// Stores the definitions of trees, which share a namespace with regular buckets.
public final class TreeRepository {
  private static final String COLUMNS = "name, definition::text, created, version";
  private static final int DEFAULT_REPLICAS = 2;

  private static final String RESTORE_MISSING =
      """
      SELECT restore_journaled_row(t, r.body)
        FROM journaled_table t JOIN journaled_row r ON r.table_name = t.name
       WHERE t.name = 'tree' AND NOT EXISTS (SELECT FROM tree WHERE tree.name = r.key ->> 'name')
      """;

  private final Database db;

  public TreeRepository(Database db) {
    this.db = db;
  }

  public Future<Tree> save(PutTree request) {
    var name = request.name();
    BucketValidator.requireName(name);
    var definition =
        new StoredTreeDefinition(
            request.sources().stream().map(StoredTreeMapper::toStored).toList(),
            request.conflicts().label(),
            request.writes(),
            request.replicationFactor(),
            StoredTreeMapper.toStored(request.maintenance()),
            request.partialListings(),
            request.exclude());
    var json = JsonCodec.encodeToString(definition);
    SqlIds.requireStorableJson("definition", json);
    return db.inTransaction(tx ->
        BucketRepository.lockName(tx, name)
            .compose(_ -> Database.run(tx, "SELECT FROM bucket WHERE name = $1", name))
            .compose(rows -> {
              if (rows.size() > 0) {
                throw KintsugiException.conflict(
                    "Cannot create tree "
                        + name
                        + ": a regular bucket with this name already exists",
                    FailureReason.BUCKET);
              }
              return Database.run(tx, "SELECT " + COLUMNS + " FROM tree WHERE name = $1", name);
            })
            .compose(rows -> upsert(tx, request, rows, json)));
  }

  private static Future<Tree> upsert(
      SqlConnection tx, PutTree request, RowSet<Row> rows, String json) {
    var expectedVersion = request.ifVersion();
    var existing = rows.size() == 0 ? null : toTree(rows.iterator().next());
    if (expectedVersion != null && (existing == null || expectedVersion != existing.version())) {
      throw KintsugiException.of(
          FailureCode.PRECONDITION_FAILED,
          "Cannot update tree "
              + request.name()
              + (existing == null ? ": it does not exist" : ": it was modified concurrently"));
    }
    if (existing == null) {
      BucketValidator.requireNotReserved(request.name());
    }
    // An unchanged definition retains its version, which makes retries idempotent.
    if (existing != null
        && existing.sources().equals(request.sources())
        && existing.conflicts().equals(request.conflicts())
        && existing.writes() == request.writes()
        && existing.partialListings() == request.partialListings()
        && existing.exclude().equals(request.exclude())
        && existing.replicationFactor()
            == replicationFactor(JsonCodec.decode(json, StoredTreeDefinition.class))
        && Objects.equals(existing.maintenance(), request.maintenance())) {
      return Future.succeededFuture(existing);
    }
    return Database.run(
            tx,
            "INSERT INTO tree (name, definition) VALUES ($1, $2::text::jsonb)"
                + " ON CONFLICT (name) DO UPDATE SET definition = excluded.definition,"
                + " version = tree.version + 1 RETURNING "
                + COLUMNS,
            request.name(),
            json)
        .compose(savedRows ->
            BucketDocumentRepository.awaitNameReleased(tx, request.name()).map(savedRows))
        // An upload may have been created while an earlier tree of this name was being deleted.
        .compose(savedRows ->
            existing == null
                ? MultipartUploadRepository.abortStaged(tx, request.name()).map(savedRows)
                : Future.succeededFuture(savedRows))
        .compose(savedRows -> JournaledTables.append(tx).map(toTree(savedRows.iterator().next())));
  }

  private static Tree toTree(Row row) {
    var definition = JsonCodec.decode(row.getString(1), StoredTreeDefinition.class);
    return new Tree(
        row.getString(0),
        definition.sources().stream().map(StoredTreeMapper::fromStored).toList(),
        LabeledEnum.parse(ConflictPolicy.class, definition.conflicts()),
        row.getOffsetDateTime(2).toInstant(),
        row.getLong(3),
        definition.writes(),
        replicationFactor(definition),
        StoredTreeMapper.fromStored(definition.maintenance()),
        definition.partialListings(),
        Objects.requireNonNullElse(definition.exclude(), List.of()));
  }

  private static int replicationFactor(StoredTreeDefinition definition) {
    return Objects.requireNonNullElse(
        definition.replicationFactor(), Math.min(DEFAULT_REPLICAS, definition.sources().size()));
  }

  public Future<LoadedTrees> load(LoadTrees request) {
    return db.query(
            "SELECT "
                + COLUMNS
                + ", EXISTS (SELECT FROM tree_write_intent WHERE tree = name) FROM tree ORDER BY"
                + " name")
        .map(rows -> {
          var trees = new ArrayList<Tree>();
          var withWriteIntents = new ArrayList<String>();
          for (var row : rows) {
            var tree = toTree(row);
            trees.add(tree);
            if (row.getBoolean(4)) {
              withWriteIntents.add(tree.name());
            }
          }
          return new LoadedTrees(trees, withWriteIntents);
        });
  }

  /// Deletes a tree if it exists, and aborts its multipart uploads.
  public Future<EmptyResponse> drop(DropTree request) {
    return db.inTransaction(tx ->
        delete(tx, request.name())
            .compose(rows ->
                rows.rowCount() == 0
                    ? Future.<Void>succeededFuture()
                    : MultipartUploadRepository.abortStaged(tx, request.name())
                        .compose(_ -> FormerBucketRights.record(tx, request.name(), null))
                        .compose(_ -> JournaledTables.append(tx)))
            .map(new EmptyResponse()));
  }

  private static Future<RowSet<Row>> delete(SqlConnection tx, String name) {
    return Database.run(tx, "DELETE FROM tree WHERE name = $1", name)
        .compose(rows ->
            rows.rowCount() == 0
                ? Future.succeededFuture(rows)
                : BucketDocumentRepository.deleteAll(tx, name).map(rows));
  }

  /// Creates or deletes a tree as soon as its row is replayed, because the metadata of its files,
  /// its write intents and its documents are replayed straight into their tables.
  public static Future<?> replay(SqlConnection tx, RowChanged change) {
    var deleted = change.deletedTree();
    return deleted == null ? restoreMissing(tx) : delete(tx, deleted);
  }

  /// Creates the trees that so far exist only in `journaled_row`.
  public static Future<?> restoreMissing(SqlConnection tx) {
    return Database.run(tx, RESTORE_MISSING);
  }

  public static Future<List<String>> findNamesByOrigin(SqlConnection tx, String originId) {
    return Database.run(
            tx,
            "SELECT name FROM tree, jsonb_array_elements(definition -> 'sources') s"
                + " WHERE s ->> 'originId' = $1 GROUP BY name ORDER BY name",
            originId)
        .map(SqlRows::strings);
  }
}
