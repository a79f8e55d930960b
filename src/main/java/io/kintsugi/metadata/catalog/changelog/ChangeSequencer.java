package io.kintsugi.metadata.catalog.changelog;

import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.BOOL;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.ID;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.INT;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.LONG;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.TEXT;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.TIME;

import io.kintsugi.common.transfer.MetadataEntries;
import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.ObjectChanges.PartCommitted;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.Logged;
import io.kintsugi.metadata.catalog.db.UnnestParameters;
import io.kintsugi.metadata.catalog.digest.DigestColumns;
import io.kintsugi.metadata.catalog.digest.DigestDocuments;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.SqlConnection;
import java.time.ZoneOffset;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Collects the changes of one transaction and appends them to the change log, together with the
/// version rows that carry their sequence numbers and the resulting bucket usage.
///
/// Appending locks the global sequence counter until COMMIT, which makes sequence order equal
/// commit order. It must therefore be the transaction's last statement.
public final class ChangeSequencer {
  private static final String LOG_CHANGES =
      """
      WITH allocated AS (
        UPDATE change_sequence SET seq = seq + $1, written = written OR $2 RETURNING seq - $1
          AS base
      ), logged AS (
        INSERT INTO change (seq, kind, body)
        SELECT base + i, kind, body::json
          FROM allocated, unnest($3::text[], $4::text[]) WITH ORDINALITY AS u(kind, body, i)
      )
      """;

  private static final String INSERT_VERSIONS =
      """
      , inserted AS (
        INSERT INTO version (version_id, bucket_id, key, size_bytes, etag, content_type, headers,
                             metadata, created, segments, part_sizes, marker, null_version, seq,
                             attributes, committed, data_id, storage_class)
        SELECT u.version_id, u.bucket_id, u.key, u.size_bytes, u.etag, u.content_type,
               u.headers::jsonb, u.metadata::jsonb, u.created, u.segments,
               u.part_sizes::bigint[], u.marker, u.null_version, base + u.i, u.attributes::jsonb,
               now(), u.data_id,
               CASE WHEN u.data_id IS NULL THEN nullif(u.attributes::jsonb ->> 'storage-class', '') END
          FROM allocated, unnest($5::uuid[], $6::int[], $7::text[], $8::bigint[], $9::text[],
                            $10::text[], $11::text[], $12::text[], $13::timestamptz[],
                            $14::int[], $15::text[], $16::bool[], $17::bool[], $18::int[],
                            $19::text[], $20::uuid[])
               AS u(version_id, bucket_id, key, size_bytes, etag, content_type, headers,
                    metadata, created, segments, part_sizes, marker, null_version, i, attributes, data_id)
      )
      """;

  /// Deletes the versions in the CTE `removed`, and retains those that are undoable or in a bucket
  /// with soft delete.
  public static final String MARK_DELETED =
      """
      marked AS (
        UPDATE version v SET deleted_seq = r.seq, noncurrent = false, retained = undoable OR (
                 SELECT soft_delete_seconds FROM bucket b WHERE b.bucket_id = v.bucket_id) IS NOT NULL
          FROM removed r WHERE v.version_id = r.id AND v.deleted_seq IS NULL
        RETURNING version_id, bucket_id, key, v.seq, deleted_seq, r.at, retained, attributes, undoable
      ), kept AS (
        INSERT INTO retained_version
        SELECT version_id, bucket_id, key, seq, deleted_seq, at, attributes ->> 'import:kept' IS NOT NULL,
               undoable
          FROM marked WHERE retained
      )
      """;

  private static final String RESULT =
      "SELECT base, now(), (SELECT at FROM change WHERE seq = base) FROM allocated";

  // A write to `version` opens its indexes and runs its triggers even if it has no rows, so each
  // combination has a statement of its own.
  private static final String APPEND = LOG_CHANGES + RESULT;
  private static final String APPEND_INSERTING = LOG_CHANGES + INSERT_VERSIONS + RESULT;
  private static final String APPEND_DELETING = LOG_CHANGES + deleteVersions(5) + RESULT;
  private static final String APPEND_REPLACING =
      LOG_CHANGES + INSERT_VERSIONS + deleteVersions(21) + RESULT;

  private record StoredBody(ChangeKind kind, String json) {}

  private final UnnestParameters changes = new UnnestParameters(TEXT, TEXT);
  private final UnnestParameters newVersions =
      new UnnestParameters(
          ID, INT, TEXT, LONG, TEXT, TEXT, TEXT, TEXT, TIME, INT, TEXT, BOOL, BOOL, INT, TEXT, ID);
  private final UnnestParameters deletedVersions = new UnnestParameters(ID, INT);
  private final BucketUsageCounters usage = new BucketUsageCounters();
  private boolean dataWritten;
  private @Nullable StoredBody lastChange;
  private @Nullable Row appended;

  private static String deleteVersions(int firstParameter) {
    return """
    , removed(id, seq, at) AS (
      SELECT id, base + i, now() FROM allocated, unnest($%s::uuid[], $%s::int[]) AS u(id, i)
    ), %s
    """
        .formatted(firstParameter, firstParameter + 1, MARK_DELETED);
  }

  /// A version or delete marker to insert.
  public record NewVersion(
      UUID versionId,
      int bucketId,
      String key,
      ObjectInfo info,
      int segments,
      List<Long> partSizes,
      boolean marker,
      boolean nullVersion) {
    public BucketUsage usage() {
      return (marker ? BucketUsage.MARKER : BucketUsage.ofVersion(info.sizeBytes()))
          .withExtraEntries(MetadataEntries.of(key, info));
    }
  }

  /// Adds a change and returns its 1-based position. Versions added or deleted next get its
  /// sequence number.
  public int addChange(ChangeKind kind, Record body) {
    return addChange(kind, body, false);
  }

  /// Adds the change for a part, which does not show whether its upload is encrypted.
  public void addPart(PartCommitted part, boolean encrypted) {
    addChange(ChangeKind.PART_COMMITTED, part, encrypted);
  }

  private int addChange(ChangeKind kind, Record body, boolean encryptedPart) {
    var json = JsonCodec.encodeToString(kind.bodyType().cast(body));
    lastChange = new StoredBody(kind, DigestDocuments.hideChange(json, encryptedPart));
    changes.add(kind.storedName(), lastChange.json());
    return changes.size();
  }

  public void addVersion(NewVersion newVersion) {
    addVersion(newVersion, null);
  }

  /// Adds a version that gets its segments and part sizes from `dataId`, unless that is null.
  public void addVersion(NewVersion newVersion, @Nullable UUID dataId) {
    dataWritten |= !newVersion.marker();
    var info = newVersion.info();
    if (newVersion.partSizes().isEmpty()) {
      var shared = new BucketUsage(0, dataId == null ? 0 : info.sizeBytes(), 0, 0, 0, 0);
      usage.addWritten(newVersion.bucketId(), newVersion.usage().minus(shared));
      usage.add(newVersion.bucketId(), shared);
    } else {
      usage.add(newVersion.bucketId(), newVersion.usage());
    }
    var maps = DigestColumns.ofVersion(info, newVersion.versionId(), dataId);
    newVersions.add(
        newVersion.versionId(),
        newVersion.bucketId(),
        newVersion.key(),
        info.sizeBytes(),
        DigestColumns.etag(info, newVersion.versionId()),
        info.contentType(),
        maps.headers(),
        maps.metadata(),
        info.created().atOffset(ZoneOffset.UTC),
        newVersion.segments(),
        newVersion.partSizes().stream()
            .map(String::valueOf)
            .collect(Collectors.joining(",", "{", "}")),
        newVersion.marker(),
        newVersion.nullVersion(),
        changes.size(),
        maps.attributes(),
        dataId);
  }

  public void deleteVersion(UUID versionId) {
    deletedVersions.add(versionId, changes.size());
    usage.subtractVersion(versionId);
  }

  /// Counts a part, an upload or attributes that the transaction has added.
  public void addUsage(int bucketId, BucketUsage added) {
    usage.addWritten(bucketId, added);
  }

  public void subtractUsage(int bucketId, BucketUsage removed) {
    usage.add(bucketId, BucketUsage.ZERO.minus(removed));
  }

  /// Lets this growth exceed the quotas. The transaction must change only one bucket.
  public void exempt(BucketUsage growth) {
    usage.exempt(growth);
  }

  /// Saves the check of quotas if the transaction changes only this bucket, and has read that it
  /// has none. If one is set meanwhile, [#append] fails with a conflict.
  public void markWithoutQuota(int bucketId) {
    usage.markWithoutQuota(bucketId);
  }

  /// Marks the catalog as containing data, for changes that add segments but no version.
  public void markDataWritten() {
    dataWritten = true;
  }

  public boolean isEmpty() {
    return changes.isEmpty();
  }

  /// Writes the changes and returns the sequence number that precedes the first one. Fails with
  /// QUOTA_EXCEEDED if they make a bucket grow beyond its quota.
  public Future<Long> append(SqlConnection connection) {
    var values = changes.values(changes.size(), dataWritten);
    var sql = APPEND;
    if (!newVersions.isEmpty()) {
      values = newVersions.values(values);
      sql = APPEND_INSERTING;
    }
    if (!deletedVersions.isEmpty()) {
      values = deletedVersions.values(values);
      sql = newVersions.isEmpty() ? APPEND_DELETING : APPEND_REPLACING;
    }
    var rows = Database.run(connection, sql, values);
    var counted = usage.apply(connection);
    return rows.compose(result -> {
      var row = result.iterator().next();
      appended = row;
      return counted.map(row.getLong(0));
    });
  }

  /// Attaches the change to the result of the transaction, if [#append] has written exactly one.
  public <A extends Record> Logged<A> attachTo(A result) {
    var row = appended;
    if (changes.size() != 1 || lastChange == null || row == null || row.getValue(2) == null) {
      return Logged.withoutChange(result);
    }
    var at = row.getOffsetDateTime(1).toInstant();
    // Byte for byte what a read of the change log returns.
    var body = DigestDocuments.revealChange(lastChange.json());
    var change = new Change(row.getLong(0) + 1, lastChange.kind().storedName(), at, body);
    return new Logged<>(result, change, row.getOffsetDateTime(2).toInstant());
  }

  public static String toSortedJson(Map<String, String> entries) {
    var json = new JsonObject();
    entries.entrySet().stream()
        .sorted(Comparator.comparing(Map.Entry::getKey))
        .forEach(entry -> json.put(entry.getKey(), entry.getValue()));
    return json.encode();
  }

  /// Appends the only change of a transaction.
  public static Future<Void> appendOne(SqlConnection tx, ChangeKind kind, Record body) {
    var sequencer = new ChangeSequencer();
    sequencer.addChange(kind, body);
    return sequencer.append(tx).mapEmpty();
  }
}
