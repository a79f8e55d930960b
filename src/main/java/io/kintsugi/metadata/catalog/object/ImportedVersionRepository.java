package io.kintsugi.metadata.catalog.object;

import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.contract.importer.CatalogImportContract;
import io.kintsugi.contract.importer.CatalogImportContract.CheckCopies;
import io.kintsugi.contract.importer.CatalogImportContract.CheckedCopies;
import io.kintsugi.contract.importer.CatalogImportContract.FindContent;
import io.kintsugi.contract.importer.CatalogImportContract.FoundContent;
import io.kintsugi.contract.importer.CatalogImportContract.GetKeyHistories;
import io.kintsugi.contract.importer.CatalogImportContract.ImportDeleteMarker;
import io.kintsugi.contract.importer.CatalogImportContract.ImportedMarker;
import io.kintsugi.contract.importer.CatalogImportContract.KeyHistories;
import io.kintsugi.contract.importer.CatalogImportContract.KeyPage;
import io.kintsugi.contract.importer.CatalogImportContract.ListKeys;
import io.kintsugi.contract.importer.CatalogImportContract.LocalVersion;
import io.kintsugi.contract.importer.CatalogImportContract.VisibleVersion;
import io.kintsugi.contract.importer.SiteFeedContract;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer.NewVersion;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.digest.DigestColumns;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper.BucketKey;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper.LockedBucket;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Collectors;

/// Reads the histories of keys for an import, and adds its delete markers.
final class ImportedVersionRepository {
  private static final int MAX_KEYS = 2_000;

  /// The limit on the keys and attributes in one response, whose sizes the source chooses.
  private static final long MAX_HISTORY_BYTES = 24 << 20;

  private static final String KEYS =
      "SELECT known_keys(bucket_id, $2, $3, $4) FROM bucket WHERE name = $1";

  private static final String HISTORIES =
      """
      SELECT * FROM (
      SELECT v.key, v.version_id, v.size_bytes, v.etag, v.marker, v.created, v.attributes, v.seq,
             v.null_version, (v.headers ->> 'x-kintsugi-data-key' ^@ 'c1.') IS TRUE AS customer_key,
             octet_length(v.key) + coalesce(octet_length(v.attributes::text), 0) AS row_bytes,
             sum(octet_length(v.key) + coalesce(octet_length(v.attributes::text), 0))
               OVER (ROWS UNBOUNDED PRECEDING) AS total_bytes
        FROM unnest($2::text[]) AS u(key), LATERAL (
          SELECT * FROM object
           WHERE bucket_id = (SELECT bucket_id FROM bucket WHERE name = $1) AND key = u.key
          OFFSET 0) o, LATERAL (
          SELECT * FROM version WHERE version_id = o.version_id
          UNION ALL
          SELECT * FROM version WHERE bucket_id = o.bucket_id AND key = o.key AND noncurrent
          OFFSET 0) v
       WHERE require_history((SELECT bucket_id FROM bucket WHERE name = $1), u.key, $3)
       LIMIT $3) h
       WHERE total_bytes - row_bytes <= $4
      """;

  private static final String COPIES =
      """
      SELECT v.version_id, NOT EXISTS (
          SELECT FROM owned_segments(ARRAY[coalesce(v.data_id, v.version_id)]) w(id),
            LATERAL (SELECT * FROM segment WHERE write_id = w.id OFFSET 0) s
           WHERE s.live AND (s.m < b.m
             OR s.k + s.m > (
               SELECT least(count(DISTINCT l.shard_index), count(DISTINCT l.origin_id))
                 FROM location l JOIN origin o USING (origin_id)
                WHERE l.write_id = s.write_id AND l.state = 'durable' AND o.state = 'ready'
                  AND o.incarnation = l.origin_incarnation AND l.origin_id = ANY($3::text[]))
             OR EXISTS (SELECT FROM heal_task t JOIN heal_damage USING (task_id)
                         WHERE t.write_id = s.write_id AND t.state = 'open' OFFSET 0)))
        FROM bucket b, unnest($2::uuid[]) u(id),
          LATERAL (SELECT * FROM version WHERE version_id = u.id OFFSET 0) v
       WHERE b.name = $1 AND v.bucket_id = b.bucket_id AND v.deleted_seq IS NULL
      """;

  /// The ETag of an encrypted version can be compared only here, so this selects by size. It looks
  /// at the key's latest 1,000 old and 1,000 retained versions.
  private static final String FIND_BY_SIZE =
      """
      SELECT v.version_id, v.etag FROM bucket b, LATERAL (
        SELECT version_id FROM object WHERE bucket_id = b.bucket_id AND key = $2
        UNION ALL (SELECT version_id FROM version WHERE bucket_id = b.bucket_id AND key = $2
                      AND noncurrent ORDER BY seq DESC LIMIT 1000)
        UNION ALL (SELECT version_id FROM retained_version WHERE bucket_id = b.bucket_id AND key = $2
                    ORDER BY seq DESC LIMIT 1000)) ids,
        LATERAL (SELECT * FROM version WHERE version_id = ids.version_id OFFSET 0) v
       WHERE b.name = $1 AND v.size_bytes = $3 AND NOT v.marker
         AND (v.headers ->> '%s' ^@ '%s') IS NOT TRUE
      """
          .formatted(EncryptionMetadata.KEY_HEADER, EncryptionMetadata.SSE_C_PREFIX);

  private static final String FIND_READABLE =
      "SELECT %s FROM unnest($1::uuid[]) u (id), LATERAL (SELECT * FROM version WHERE version_id = u.id OFFSET 0) v WHERE NOT %s LIMIT 1"
          .formatted(ObjectRowMapper.COLUMNS_WITHOUT_PARTS, ShareTransaction.IS_UNREADABLE);

  private final Database db;
  private final RuntimeEnvironment env;

  ImportedVersionRepository(Database db, RuntimeEnvironment env) {
    this.db = db;
    this.env = env;
  }

  Future<FoundContent> findContent(FindContent request) {
    var none = new FoundContent(null, null);
    return db.query(FIND_BY_SIZE, request.bucket(), request.key(), request.sizeBytes())
        .map(rows ->
            rows.stream()
                .filter(row -> DigestColumns.reveal(row.getString("etag")).equals(request.etag()))
                .map(row -> row.getUUID("version_id"))
                .toArray(UUID[]::new))
        .compose(ids ->
            ids.length == 0
                ? Future.succeededFuture(none)
                : db.query(FIND_READABLE, (Object) ids)
                    .map(rows ->
                        rows.stream()
                            .findFirst()
                            .map(ImportedVersionRepository::toContent)
                            .orElse(none)));
  }

  private static FoundContent toContent(Row row) {
    return new FoundContent(
        SqlIds.hex(row.getUUID("version_id")), ObjectRowMapper.toObjectInfo(row));
  }

  Future<KeyPage> listKeys(ListKeys request) {
    CatalogErrors.requirePageSize(request.max(), 1, MAX_KEYS);
    long max = request.max();
    return db.query(KEYS, request.bucket(), request.after(), request.through(), max)
        .map(found -> new KeyPage(SqlRows.strings(found)));
  }

  Future<KeyHistories> getHistories(GetKeyHistories request) {
    CatalogErrors.requireAtMost(MAX_KEYS, request.keys(), "keys");
    var keys = request.keys().stream().filter(SqlIds::isStorable).toArray(String[]::new);
    var now = env.clock().instant();
    long limit = CatalogImportContract.MAX_VERSIONS + 1L;
    return db.query(HISTORIES, request.bucket(), keys, limit, MAX_HISTORY_BYTES)
        .compose(rows ->
            rows.size() > CatalogImportContract.MAX_VERSIONS
                    || rows.stream().anyMatch(row -> row.getLong("total_bytes") > MAX_HISTORY_BYTES)
                ? Future.succeededFuture(new KeyHistories(List.of(), true))
                : env.compute(() -> toHistories(rows, now)));
  }

  private static KeyHistories toHistories(RowSet<Row> rows, Instant now) {
    return new KeyHistories(
        rows.stream()
            .sorted(Comparator.comparingLong(row -> row.getLong("seq")))
            .map(row -> toVersion(row, now))
            .toList(),
        false);
  }

  private static LocalVersion toVersion(Row row, Instant now) {
    var attributes = ObjectRowMapper.toStringMap(row.getJsonObject("attributes"));
    return new LocalVersion(
        row.getString("key"),
        SqlIds.hex(row.getUUID("version_id")),
        row.getLong("size_bytes"),
        row.getBoolean("marker")
            ? null
            : attributes.getOrDefault(
                ImportAttributes.ETAG, DigestColumns.reveal(row.getString("etag"))),
        row.getOffsetDateTime("created").toInstant().truncatedTo(ChronoUnit.MILLIS),
        attributes.get(ImportAttributes.ID),
        attributes.get(ImportAttributes.SOURCE),
        attributes.getOrDefault(ImportAttributes.STATE, ""),
        ImportAttributes.stateOf(attributes),
        ObjectLockDecision.preventsDeletion(attributes, now, false),
        attributes.containsKey(ImportAttributes.AHEAD),
        new VisibleVersion(
            ObjectRowMapper.formatId(row),
            ObjectRowMapper.toVersionRef(row).etag(),
            ImportAttributes.digestOf(attributes, SiteFeedContract.COPIED_ATTRIBUTES),
            row.getBoolean("customer_key")));
  }

  Future<CheckedCopies> checkCopies(CheckCopies request) {
    CatalogErrors.requireAtMost(MAX_KEYS, request.versionIds(), "versions");
    var ids = request.versionIds().stream().map(SqlIds::uuid).toArray(UUID[]::new);
    return db.query(COPIES, request.bucket(), ids, request.origins().toArray(String[]::new))
        .map(rows ->
            new CheckedCopies(
                rows.stream()
                    .collect(
                        Collectors.toMap(
                            row -> SqlIds.hex(row.getUUID(0)), row -> row.getBoolean(1)))));
  }

  Future<ImportedMarker> addMarker(ImportDeleteMarker request) {
    SqlIds.requireKey(request.key());
    CommitDecision.requireAttributes(request.attributes());
    var key = new BucketKey(request.bucket(), request.key());
    return db.inTransaction(tx ->
        ObjectRowMapper.lockExistingBucket(tx, request.bucket())
            .compose(bucket ->
                DeletePlan.lock(tx, bucket, key, env)
                    .compose(plan -> addMarker(tx, request, bucket, plan))));
  }

  private static Future<ImportedMarker> addMarker(
      SqlConnection tx, ImportDeleteMarker request, LockedBucket bucket, DeletePlan plan) {
    if (bucket.versioning() == VersioningMode.NEVER) {
      throw KintsugiException.invalid("A bucket without versioning has no delete markers");
    }
    var given =
        new ObjectInfo(0, "", null, Map.of(), Map.of(), Instant.EPOCH, request.attributes());
    var transition = plan.admit(request.key(), given, WritePrecondition.NONE);
    var info = ImportedVersionRules.toStored(bucket, given);
    var id = plan.newVersionId();
    plan.addMarker(
        new NewVersion(
            id, bucket.id(), request.key(), info, 0, List.of(), true, transition.nullVersion()),
        transition);
    return ObjectDeleter.write(tx, bucket, plan, CrashPoint.DELETE_COMMITTING)
        .map(new ImportedMarker(SqlIds.hex(id)));
  }
}
