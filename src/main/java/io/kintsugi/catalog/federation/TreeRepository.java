package io.kintsugi.catalog.federation;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonSetter;
import com.fasterxml.jackson.annotation.Nulls;
import io.kintsugi.catalog.bucket.BucketDocumentRepository;
import io.kintsugi.catalog.bucket.BucketRepository;
import io.kintsugi.catalog.bucket.BucketValidator;
import io.kintsugi.catalog.changelog.ChangeSequencer;
import io.kintsugi.catalog.db.CatalogErrors;
import io.kintsugi.catalog.db.Database;
import io.kintsugi.catalog.db.SqlIds;
import io.kintsugi.catalog.db.SqlRows;
import io.kintsugi.catalog.object.MultipartUploadRepository;
import io.kintsugi.contract.TreeContract.ConflictPolicy;
import io.kintsugi.contract.TreeContract.PutTree;
import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.contract.TreeContract.Tree;
import io.kintsugi.contract.TreeMaintenanceContract.MaintenancePolicy;
import io.kintsugi.contract.catalog.CatalogTreeContract.DropTree;
import io.kintsugi.contract.catalog.CatalogTreeContract.LoadTrees;
import io.kintsugi.contract.catalog.CatalogTreeContract.LoadedTrees;
import io.kintsugi.contract.catalog.ChangeKind;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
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

/// Stores the definitions of trees, which share a namespace with regular buckets.
public final class TreeRepository {
  private static final String COLUMNS = "name, definition::text, created, version";
  private static final int DEFAULT_REPLICAS = 2;

  /// The JSON in the `definition` column.
  ///
  /// @param replicationFactor null in definitions that predate the setting
  /// @param maintenance null if not configured
  private record StoredDefinition(
      List<Source> sources,
      ConflictPolicy conflicts,
      boolean writes,
      @Nullable Integer replicationFactor,
      @JsonProperty("care") @Nullable MaintenancePolicy maintenance,
      @JsonInclude(JsonInclude.Include.NON_DEFAULT) @JsonSetter(nulls = Nulls.AS_EMPTY)
          boolean partialListings) {
    StoredDefinition {
      sources = List.copyOf(sources);
    }

    int effectiveReplicationFactor() {
      return replicationFactor == null
          ? Math.min(DEFAULT_REPLICAS, sources.size())
          : replicationFactor;
    }
  }

  private final Database db;

  public TreeRepository(Database db) {
    this.db = db;
  }

  public Future<Tree> save(PutTree request) {
    var name = request.name();
    BucketValidator.requireName(name);
    var definition =
        new StoredDefinition(
            request.sources(),
            request.conflicts(),
            request.writes(),
            request.replicationFactor(),
            request.maintenance(),
            request.partialListings());
    var json = JsonCodec.encodeToString(definition);
    SqlIds.requireStorableJson("definition", json);
    return db.inTransaction(tx ->
        BucketRepository.lockName(tx, name)
            .compose(_ -> Database.run(tx, "SELECT FROM bucket WHERE name = $1", name))
            .compose(rows -> {
              if (rows.size() > 0) {
                throw CatalogErrors.conflict(
                    FailureReason.BUCKET,
                    "Cannot create tree "
                        + name
                        + ": a regular bucket with this name already exists");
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
    // An unchanged definition retains its version, which makes retries idempotent.
    if (existing != null
        && existing.sources().equals(request.sources())
        && existing.conflicts().equals(request.conflicts())
        && existing.writes() == request.writes()
        && existing.partialListings() == request.partialListings()
        && existing.replicationFactor()
            == JsonCodec.decode(json, StoredDefinition.class).effectiveReplicationFactor()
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
        .compose(savedRows -> {
          var tree = toTree(savedRows.iterator().next());
          return ChangeSequencer.appendOne(tx, ChangeKind.TREE_SAVED, tree);
        });
  }

  private static Tree toTree(Row row) {
    var definition = JsonCodec.decode(row.getString(1), StoredDefinition.class);
    return new Tree(
        row.getString(0),
        definition.sources(),
        definition.conflicts(),
        row.getOffsetDateTime(2).toInstant(),
        row.getLong(3),
        definition.writes(),
        definition.effectiveReplicationFactor(),
        definition.maintenance(),
        definition.partialListings());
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
        drop(tx, request)
            .compose(rows -> {
              if (rows.rowCount() == 0) {
                return Future.succeededFuture(new EmptyResponse());
              }
              return MultipartUploadRepository.abortStaged(tx, request.name())
                  .compose(_ -> ChangeSequencer.appendOne(tx, ChangeKind.TREE_DROPPED, request))
                  .map(_ -> new EmptyResponse());
            }));
  }

  public static Future<RowSet<Row>> drop(SqlConnection tx, DropTree request) {
    return Database.run(tx, "DELETE FROM tree WHERE name = $1", request.name())
        .compose(rows ->
            rows.rowCount() == 0
                ? Future.succeededFuture(rows)
                : BucketDocumentRepository.deleteAll(tx, request.name()).map(rows));
  }

  public static Future<?> replay(SqlConnection tx, Tree tree) {
    return Database.run(
        tx,
        "INSERT INTO tree (name, definition, created, version) VALUES ($1, $2::text::jsonb, $3, $4)"
            + " ON CONFLICT (name) DO UPDATE SET definition = $2::text::jsonb, version = $4",
        tree.name(),
        JsonCodec.encodeToString(
            new StoredDefinition(
                tree.sources(),
                tree.conflicts(),
                tree.writes(),
                tree.replicationFactor(),
                tree.maintenance(),
                tree.partialListings())),
        tree.created().atOffset(ZoneOffset.UTC),
        tree.version());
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
