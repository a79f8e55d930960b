package io.kintsugi.metadata.catalog.recovery;

import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.BOOL;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.ID;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.INT;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.LONG;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.TEXT;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.TIME;

import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.core.changelog.ObjectChanges.DeleteMarkerAdded;
import io.kintsugi.core.changelog.ObjectChanges.UploadCompleted;
import io.kintsugi.core.changelog.ObjectChanges.VersionAdded;
import io.kintsugi.core.changelog.ObjectChanges.VersionShared;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.UnnestParameters;
import io.kintsugi.metadata.catalog.digest.DigestColumns;
import io.kintsugi.metadata.catalog.object.ShareTransaction;
import io.kintsugi.metadata.catalog.object.SharedCompletion;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Collectors;

/// Inserts a batch of journaled versions and delete markers with distinct keys, and makes them
/// current.
final class VersionReplayer {
  /// Marks the previously current versions as noncurrent, unless they were overwritten.
  private static final String SUPERSEDE_PREVIOUS =
      """
      WITH head AS (
        SELECT o.version_id
          FROM unnest($1::text[], $2::text[]) AS u(bucket, key)
          JOIN bucket b ON b.name = u.bucket
         CROSS JOIN LATERAL (
           SELECT version_id FROM object WHERE bucket_id = b.bucket_id AND key = u.key OFFSET 0) o
      )
      UPDATE version v SET noncurrent = true FROM head h
       WHERE v.version_id = h.version_id AND v.deleted_seq IS NULL
      """;

  private static final String INSERT_VERSIONS =
      """
      WITH inserted AS (
        INSERT INTO version (bucket_id, key, seq, version_id, size_bytes, etag, content_type,
                             headers, metadata, created, segments, part_sizes, marker,
                             null_version, attributes, committed, data_id, storage_class)
        SELECT b.bucket_id, u.key, u.seq, u.version_id, u.size_bytes, u.etag, u.content_type,
               u.headers::jsonb, u.metadata::jsonb, u.created, u.segments,
               u.part_sizes::bigint[], u.marker, u.null_version, u.attributes::jsonb, u.at, u.data_id,
               CASE WHEN u.data_id IS NULL THEN nullif(u.attributes::jsonb ->> 'storage-class', '') END
          FROM unnest($1::text[], $2::text[], $3::bigint[], $4::uuid[], $5::bigint[], $6::text[],
                      $7::text[], $8::text[], $9::text[], $10::timestamptz[], $11::int[],
                      $12::text[], $13::bool[], $14::bool[], $15::text[], $16::timestamptz[], $17::uuid[])
               AS u(bucket, key, seq, version_id, size_bytes, etag, content_type, headers,
                    metadata, created, segments, part_sizes, marker, null_version, attributes,
                    at, data_id)
          JOIN bucket b ON b.name = u.bucket
        RETURNING bucket_id, key, version_id, size_bytes, etag, created, marker, null_version
      )
      INSERT INTO object (bucket_id, key, version_id, size_bytes, etag, created, marker,
                          null_version)
      SELECT * FROM inserted
      ON CONFLICT (bucket_id, key) DO UPDATE SET version_id = excluded.version_id,
        size_bytes = excluded.size_bytes, etag = excluded.etag, created = excluded.created,
        marker = excluded.marker, null_version = excluded.null_version
      """;

  private final UnnestParameters keys = new UnnestParameters(TEXT, TEXT);
  private final UnnestParameters deletedVersions = new UnnestParameters(ID, LONG, TIME);
  private final UnnestParameters newVersions =
      new UnnestParameters(
          TEXT, TEXT, LONG, ID, LONG, TEXT, TEXT, TEXT, TEXT, TIME, INT, TEXT, BOOL, BOOL, TEXT,
          TIME, ID);
  private final List<UUID> sharedOwners = new ArrayList<>();
  private final Map<UUID, UUID> layouts = new HashMap<>();

  VersionReplayer add(
      Change change, VersionAdded version, ObjectInfo info, int segments, List<Long> partSizes) {
    var owner =
        switch (version) {
          case VersionShared shared -> shared.dataId();
          case UploadCompleted upload -> upload.dataId();
          default -> null;
        };
    var dataId = owner == null ? null : SqlIds.uuid(owner);
    if (dataId != null) {
      sharedOwners.add(dataId);
    }
    var at = ChangeReplayer.timeOf(change);
    keys.add(version.bucket(), version.key());
    version
        .deletedVersionIds()
        .forEach(id -> deletedVersions.add(SqlIds.uuid(id), change.seq(), at));
    var versionId = SqlIds.uuid(version.versionId());
    if (version instanceof VersionShared shared && shared.layoutId() != null) {
      layouts.put(versionId, SqlIds.uuid(shared.layoutId()));
    }
    var maps = DigestColumns.ofVersion(info, versionId, dataId);
    newVersions.add(
        version.bucket(),
        version.key(),
        change.seq(),
        versionId,
        info.sizeBytes(),
        DigestColumns.etag(info, versionId),
        info.contentType(),
        maps.headers(),
        maps.metadata(),
        ChangeReplayer.toUtc(info.created()),
        segments,
        partSizes.stream().map(String::valueOf).collect(Collectors.joining(",", "{", "}")),
        version instanceof DeleteMarkerAdded,
        version.nullVersion(),
        maps.attributes(),
        at,
        dataId);
    return this;
  }

  Future<?> apply(SqlConnection tx) {
    return keys.isEmpty()
        ? Future.succeededFuture()
        : Future.all(
            ShareTransaction.addReferences(tx, sharedOwners),
            VersionDeletionReplayer.markDeleted(tx, deletedVersions),
            Database.run(tx, SUPERSEDE_PREVIOUS, keys.values()),
            Database.run(tx, INSERT_VERSIONS, newVersions.values()),
            SharedCompletion.assignLayouts(tx, layouts));
  }
}
