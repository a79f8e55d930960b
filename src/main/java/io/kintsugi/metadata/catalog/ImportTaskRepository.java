package io.kintsugi.metadata.catalog;

import static io.kintsugi.metadata.catalog.dispatch.FenceMode.CHECK_FENCE;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.JOURNAL_SYNC;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.importer.CatalogImportContract;
import io.kintsugi.contract.importer.CatalogImportContract.BucketClaim;
import io.kintsugi.contract.importer.CatalogImportContract.BucketClaims;
import io.kintsugi.contract.importer.CatalogImportContract.DeleteImportRow;
import io.kintsugi.contract.importer.CatalogImportContract.HiddenKeys;
import io.kintsugi.contract.importer.CatalogImportContract.ImportRow;
import io.kintsugi.contract.importer.CatalogImportContract.ImportRows;
import io.kintsugi.contract.importer.CatalogImportContract.ListBucketClaims;
import io.kintsugi.contract.importer.CatalogImportContract.ListImportRows;
import io.kintsugi.contract.importer.CatalogImportContract.SaveBucketClaim;
import io.kintsugi.contract.importer.CatalogImportContract.SaveImportProgress;
import io.kintsugi.contract.importer.CatalogImportContract.SaveImportRow;
import io.kintsugi.contract.importer.ImportContract;
import io.kintsugi.contract.importer.ImportContract.ImportPace;
import io.kintsugi.contract.importer.ImportContract.ImportSource;
import io.kintsugi.contract.importer.ImportContract.ImportState;
import io.kintsugi.contract.importer.ImportContract.ImportStep;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.metadata.catalog.bucket.BucketValidator;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.cluster.LeaseRepository;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.dispatch.CatalogDispatcher;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.SqlConnection;
import java.time.ZoneOffset;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;

/// Stores imports and their claims on buckets, in journaled tables.
final class ImportTaskRepository {
  private static final String SAVE =
      """
      INSERT INTO import_task (id, endpoint, region, path_style, ca_certificates, buckets, merges,
                               bytes_per_second, interval_millis, credentials, state, steps, pass,
                               error, created, progress, users, hidden_keys, key_prefix, moves)
      VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16, $17, $18,
        $19, $20)
      ON CONFLICT (id) DO UPDATE SET bytes_per_second = $8, interval_millis = $9,
        credentials = $10, state = $11, steps = $12, pass = $13, error = $14, progress = $16,
        hidden_keys = $18
      """;

  private static final String SAVE_CLAIM =
      "INSERT INTO import_bucket (name, import_id, bucket_created, settings)"
          + " VALUES ($1, $2, $3, $4::text::jsonb) ON CONFLICT (name) DO UPDATE"
          + " SET import_id = $2, bucket_created = $3, settings = excluded.settings";

  private final Database db;

  private ImportTaskRepository(Database db) {
    this.db = db;
  }

  static void register(CatalogDispatcher dispatcher, Database db) {
    var tasks = new ImportTaskRepository(db);
    dispatcher.handle(CatalogImportContract.LIST_IMPORT_ROWS, CHECK_FENCE, tasks::list);
    dispatcher.handle(CatalogImportContract.SAVE_IMPORT_ROW, JOURNAL_SYNC, tasks::save);
    dispatcher.handle(CatalogImportContract.SAVE_IMPORT_PROGRESS, CHECK_FENCE, tasks::saveProgress);
    dispatcher.handle(CatalogImportContract.DELETE_IMPORT_ROW, JOURNAL_SYNC, tasks::delete);
    dispatcher.handle(CatalogImportContract.LIST_BUCKET_CLAIMS, CHECK_FENCE, tasks::listClaims);
    dispatcher.handle(CatalogImportContract.SAVE_BUCKET_CLAIM, JOURNAL_SYNC, tasks::saveClaim);
  }

  private Future<ImportRows> list(ListImportRows request) {
    SqlIds.requireText("id", request.id());
    return db.query(
            "SELECT * FROM import_task WHERE $1::text IS NULL OR id = $1 ORDER BY created, id",
            request.id())
        .map(rows -> new ImportRows(SqlRows.map(rows, ImportTaskRepository::toRow)));
  }

  private static ImportRow toRow(Row row) {
    return new ImportRow(
        row.getString("id"),
        new ImportSource(
            row.getString("endpoint"),
            row.getString("region"),
            row.getBoolean("path_style"),
            row.getString("ca_certificates"),
            List.of(row.getArrayOfStrings("buckets")),
            row.getBoolean("merges"),
            row.getBoolean("users"),
            requireNonNullElse(row.getString("key_prefix"), ""),
            Boolean.TRUE.equals(row.getBoolean("moves"))),
        new ImportPace(row.getLong("bytes_per_second"), row.getLong("interval_millis")),
        row.getString("credentials"),
        row.getValue("hidden_keys") == null
            ? null
            : JsonCodec.decode(row.getString("hidden_keys"), HiddenKeys.class),
        LabeledEnum.parse(ImportState.class, row.getString("state")),
        Stream.of(row.getArrayOfStrings("steps"))
            .map(step -> LabeledEnum.parse(ImportStep.class, step))
            .toList(),
        row.getInteger("pass"),
        row.getString("error"),
        row.getOffsetDateTime("created").toInstant(),
        row.getString("progress"));
  }

  private Future<EmptyResponse> save(SaveImportRow request) {
    var row = request.row();
    var source = row.source();
    SqlIds.requireText("certificates", source.caCertificates());
    return write(
        request.epoch(),
        tx ->
            Database.run(
                    tx,
                    SAVE,
                    row.id(),
                    source.endpoint(),
                    source.region(),
                    source.pathStyle(),
                    source.caCertificates(),
                    source.buckets().toArray(String[]::new),
                    source.merge(),
                    row.pace().bytesPerSecond(),
                    row.pace().intervalMillis(),
                    row.credentials(),
                    row.state().label(),
                    row.steps().stream().map(ImportStep::label).toArray(String[]::new),
                    row.pass(),
                    row.error(),
                    row.created().atOffset(ZoneOffset.UTC),
                    row.progress(),
                    source.users(),
                    row.hiddenKeys() == null ? null : JsonCodec.encodeToString(row.hiddenKeys()),
                    source.prefix(),
                    source.move())
                .compose(rows ->
                    row.state() == ImportState.FINISHED
                        ? Database.run(
                            tx, "DELETE FROM import_bucket WHERE import_id = $1", row.id())
                        : Future.succeededFuture(rows)));
  }

  private Future<EmptyResponse> saveProgress(SaveImportProgress request) {
    var sql = "UPDATE import_task SET progress = $2 WHERE id = $1";
    return write(request.epoch(), tx -> Database.run(tx, sql, request.id(), request.progress()));
  }

  private Future<EmptyResponse> delete(DeleteImportRow request) {
    var sql = "DELETE FROM import_task WHERE id = $1";
    return write(request.epoch(), tx -> Database.run(tx, sql, request.id()));
  }

  private Future<BucketClaims> listClaims(ListBucketClaims request) {
    return db.query(
            "SELECT b.*, t.state = 'cancelled' AS cancelled FROM import_bucket b"
                + " JOIN import_task t ON t.id = b.import_id WHERE $1::text IS NULL OR b.name = $1",
            request.bucket())
        .map(rows -> new BucketClaims(SqlRows.map(rows, ImportTaskRepository::toClaim)));
  }

  private static BucketClaim toClaim(Row row) {
    return new BucketClaim(
        row.getString("name"),
        row.getString("import_id"),
        SqlRows.instantOrNull(row, "bucket_created"),
        ObjectRowMapper.toStringMap(row.getJsonObject("settings")),
        row.getBoolean("cancelled"));
  }

  private Future<EmptyResponse> saveClaim(SaveBucketClaim request) {
    var claim = request.claim();
    BucketValidator.requireName(claim.bucket());
    var created = claim.bucketCreated();
    return write(
        request.epoch(),
        tx ->
            Database.run(
                tx,
                SAVE_CLAIM,
                claim.bucket(),
                claim.importId(),
                created == null ? null : created.atOffset(ZoneOffset.UTC),
                ChangeSequencer.toSortedJson(claim.settings())));
  }

  private Future<EmptyResponse> write(long epoch, Function<SqlConnection, Future<?>> statements) {
    return db.inTransaction(tx ->
        statements
            .apply(tx)
            .compose(_ -> LeaseRepository.requireNoTakeover(tx, ImportContract.LEASE, epoch)));
  }
}
