package io.kintsugi.metadata.catalog.origin;

import io.kintsugi.common.journal.StoredOriginMapper;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.CatalogRegistryContract.DefinitionRow;
import io.kintsugi.contract.origin.CatalogRegistryContract.ListRecordedOrigins;
import io.kintsugi.contract.origin.CatalogRegistryContract.RecordOrigins;
import io.kintsugi.contract.origin.CatalogRegistryContract.RecordedOrigin;
import io.kintsugi.contract.origin.CatalogRegistryContract.RecordedOrigins;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.changelog.OriginChanges.StoredOriginDefinition;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.SqlConnection;
import java.util.HashMap;

/// Stores the origins as their nodes run them, so that they outlast the nodes' configuration.
public final class RecordedOriginRepository {
  /// Run at the end of a rebuild. Until a node has restored these origins, their records are kept
  /// although they have no owner.
  public static final String MARK_RECOVERED =
      """
      INSERT INTO recovered_origin
      SELECT origin_id FROM recorded_origin UNION SELECT origin_id FROM origin_definition
      ON CONFLICT DO NOTHING
      """;

  private static final String LIST =
      """
      SELECT node, r.definition::text, wrapped, r.version, origin_id
        FROM recorded_origin r LEFT JOIN origin_definition d USING (origin_id)
       WHERE r.version = coalesce(d.version, 0)
      """;

  private static final String SAVE =
      """
      INSERT INTO recorded_origin (origin_id, node, definition, wrapped, version)
      SELECT $1::text, $2::text, $3::text::jsonb, $4::text, $5::bigint
       WHERE $5 = coalesce((SELECT version FROM origin_definition WHERE origin_id = $1), 0)
         AND NOT EXISTS (SELECT FROM origin WHERE origin_id = $1 AND state = 'removed')
      ON CONFLICT (origin_id) DO UPDATE
         SET node = excluded.node, definition = excluded.definition, wrapped = excluded.wrapped,
             version = excluded.version
      """;

  /// A node releases an origin that has left its configuration, and keeps its origins while down.
  private static final String DELETE_UNCONFIGURED =
      """
      DELETE FROM recorded_origin r
       WHERE NOT EXISTS (SELECT FROM origin_owner x WHERE x.origin_id = r.origin_id)
         AND NOT EXISTS (SELECT FROM origin_definition x WHERE x.origin_id = r.origin_id)
         AND NOT EXISTS (SELECT FROM recovered_origin x WHERE x.origin_id = r.origin_id)
      """;

  private final Database db;

  RecordedOriginRepository(Database db) {
    this.db = db;
  }

  Future<RecordedOrigins> list(ListRecordedOrigins request) {
    var origins = db.query(LIST);
    var recovered = db.query("SELECT origin_id FROM recovered_origin ORDER BY origin_id");
    return Future.all(origins, recovered)
        .map(_ -> {
          var byId = new HashMap<String, RecordedOrigin>();
          origins
              .result()
              .forEach(row -> byId.put(row.getString("origin_id"), toRecordedOrigin(row)));
          return new RecordedOrigins(
              byId, SqlRows.map(recovered.result(), row -> row.getString(0)));
        });
  }

  private static RecordedOrigin toRecordedOrigin(Row row) {
    var definition =
        StoredOriginMapper.fromStored(
            JsonCodec.decode(row.getString(1), StoredOriginDefinition.class));
    return new RecordedOrigin(
        row.getString(0), new DefinitionRow(definition, row.getString(2), row.getLong(3)));
  }

  Future<EmptyResponse> record(RecordOrigins request) {
    var restoredIds = request.restoredIds().toArray(String[]::new);
    return db.inTransaction(tx ->
        SequentialFutures.forEach(request.origins(), origin -> save(tx, origin))
            .compose(_ -> Database.run(tx, DELETE_UNCONFIGURED))
            .compose(_ ->
                Database.run(
                    tx,
                    "DELETE FROM recovered_origin WHERE origin_id = ANY($1::text[])",
                    (Object) restoredIds))
            .map(new EmptyResponse()));
  }

  private static Future<?> save(SqlConnection tx, RecordedOrigin origin) {
    var row = origin.row();
    return Database.run(
        tx,
        SAVE,
        row.definition().id(),
        origin.node(),
        JsonCodec.encodeToString(StoredOriginMapper.toStored(row.definition())),
        row.wrappedSecrets(),
        row.version());
  }
}
