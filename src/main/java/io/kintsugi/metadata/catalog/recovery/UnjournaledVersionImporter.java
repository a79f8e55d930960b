package io.kintsugi.metadata.catalog.recovery;

import io.kintsugi.common.journal.StoredObjectMapper;
import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.catalog.CatalogJournalContract.ImportResult;
import io.kintsugi.contract.catalog.CatalogJournalContract.ImportVersion;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.ObjectChanges.ObjectCommitted;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.digest.DigestColumns;
import io.kintsugi.metadata.catalog.object.CommitDecision.VersionRef;
import io.kintsugi.metadata.catalog.object.ImportedVersionRules;
import io.kintsugi.metadata.catalog.object.LaterChangeSql;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper.BucketKey;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper.LockedBucket;
import io.kintsugi.metadata.catalog.object.SegmentRowMapper;
import io.kintsugi.metadata.catalog.object.VersioningMode;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Imports a version that is complete on the origins but missing from the journal. The commit is
/// dated at the start of the write, so that later versions of the key can still be imported.
final class UnjournaledVersionImporter {
  /// Only a rebuild looks up deleted versions by key. Each import would otherwise read all
  /// versions.
  static final String CREATE_INDEX =
      "CREATE INDEX IF NOT EXISTS version_deleted ON version (bucket_id, key)"
          + " WHERE deleted_seq IS NOT NULL";

  static final String DROP_INDEX = "DROP INDEX IF EXISTS version_deleted";

  private static final String FIND_LATER_CHANGE = LaterChangeSql.of("deleted_seq IS NOT NULL");

  /// Inserts a deleted owner, if any version uses its data.
  private static final String INSERT_OWNER =
      """
      INSERT INTO version (version_id, bucket_id, key, size_bytes, etag, headers, metadata, created,
                           segments, part_sizes, seq, deleted_seq, live_references, retained_references,
                           storage_class)
      SELECT $1, $2, $3, $4, $5, $6::text::jsonb, '{}', $7, $8, '{}', min(seq) - 1, min(seq),
             count(*) FILTER (WHERE deleted_seq IS NULL), count(*) FILTER (WHERE retained), nullif($9::text, '')
        FROM version WHERE data_id = $1 AND bucket_id = $2 AND (deleted_seq IS NULL OR retained)
      HAVING count(*) > 0
      """;

  private final SqlConnection tx;
  private final ImportVersion version;
  private final BucketKey key;

  UnjournaledVersionImporter(SqlConnection tx, ImportVersion version) {
    this.tx = tx;
    this.version = version;
    key = new BucketKey(version.bucket(), version.key());
  }

  Future<ImportResult> run() {
    var sequence = Database.run(tx, "SELECT seq FROM change_sequence FOR UPDATE");
    var buckets = ObjectRowMapper.lockBuckets(tx, Stream.of(version.bucket()));
    var existing =
        Database.run(
            tx, "SELECT 1 FROM version WHERE version_id = $1", SqlIds.uuid(version.versionId()));
    return Future.all(sequence, buckets, existing)
        .compose(_ -> {
          var bucket = buckets.result().get(version.bucket());
          if (bucket == null) {
            return Future.succeededFuture(new ImportResult("its bucket does not exist"));
          }
          return existing.result().size() > 0
              ? Future.succeededFuture(new ImportResult(null))
              : importUnlessSuperseded(bucket, sequence.result().iterator().next());
        });
  }

  private Future<ImportResult> importUnlessSuperseded(LockedBucket bucket, Row sequence) {
    return Database.run(
            tx,
            FIND_LATER_CHANGE,
            bucket.id(),
            version.key(),
            ChangeReplayer.toUtc(version.startedAt()))
        .compose(later -> later.size() > 0 ? keepIfShared(bucket) : commit(bucket, sequence));
  }

  /// The version itself must not return, but copies that were made after a gap need its segments.
  private Future<ImportResult> keepIfShared(LockedBucket bucket) {
    var id = SqlIds.uuid(version.versionId());
    var info = version.info();
    var created = ChangeReplayer.toUtc(version.startedAt());
    return Database.run(
            tx,
            INSERT_OWNER,
            id,
            bucket.id(),
            version.key(),
            info.sizeBytes(),
            DigestColumns.etag(info, id),
            DigestColumns.ofVersion(info, id, null).headers(),
            created,
            version.segments().size(),
            info.attributes().get(VersionAttributes.STORAGE_CLASS))
        .compose(inserted -> {
          if (inserted.rowCount() == 0) {
            return Future.succeededFuture(new ImportResult("its key was modified later"));
          }
          var segments = new SegmentRowMapper();
          segments.add(id, version.segments(), created);
          return segments.insert(tx).map(new ImportResult(null));
        });
  }

  private Future<ImportResult> commit(LockedBucket bucket, Row sequence) {
    var heads = ObjectRowMapper.lockHeads(tx, Stream.of(key));
    var noncurrentNulls = ObjectRowMapper.findNoncurrentNulls(tx, Stream.of(key));
    return Future.all(heads, noncurrentNulls)
        .compose(_ -> {
          var head = toHead(heads.result());
          var noncurrentNull = noncurrentNulls.result().get(key);
          var info = version.info();
          var failure = ImportedVersionRules.check(bucket, info, head, noncurrentNull);
          if (failure != null) {
            return Future.succeededFuture(new ImportResult(failure.text()));
          }
          var transition =
              ImportedVersionRules.transition(bucket, info.attributes(), head, noncurrentNull);
          var change =
              new Change(
                  sequence.getLong(0) + 1,
                  ChangeKind.OBJECT_COMMITTED.storedName(),
                  version.startedAt(),
                  JsonCodec.encodeToString(toChangeBody(bucket, transition)));
          return new ChangeReplayer(tx).apply(List.of(change)).map(_ -> new ImportResult(null));
        });
  }

  private static @Nullable VersionRef toHead(RowSet<Row> rows) {
    return rows.size() == 0 ? null : ObjectRowMapper.toVersionRef(rows.iterator().next());
  }

  private ObjectCommitted toChangeBody(
      LockedBucket bucket, VersioningMode.VersionTransition transition) {
    return new ObjectCommitted(
        version.bucket(),
        version.key(),
        version.versionId(),
        StoredObjectMapper.toStored(
            ImportedVersionRules.toStored(
                bucket, ObjectRowMapper.truncateToMicros(version.info()))),
        StoredObjectMapper.toStored(version.segments()),
        transition.nullVersion(),
        transition.deleted().stream().map(SqlIds::hex).toList());
  }
}
