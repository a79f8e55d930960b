package io.kintsugi.metadata.catalog.object;

import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.ObjectChanges.StorageClassAssigned;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.util.List;
import java.util.UUID;

/// Assigns a storage class to the data of versions, and queues the segments that must move.
///
/// The assignment is a journaled change of its own. It changes nothing that a client has stored, so
/// it is no bucket event, and is not in the feed of a replica.
public final class StorageClassAssigner {
  /// Bounds the transaction and its journal record.
  public static final int MAX_OWNERS = 1_000;

  private static final String EXISTS =
      "SELECT WHERE $1::text = 'STANDARD' OR EXISTS (SELECT FROM storage_class WHERE name = $1::text)";

  /// A delete locks the segments of a version before its row, so only the key keeps them apart.
  private static final String LOCK_KEYS =
      """
      SELECT FROM (SELECT DISTINCT b.name, v.bucket_id, v.key FROM version v JOIN bucket b USING (bucket_id)
                    WHERE v.version_id = ANY($1::uuid[]) ORDER BY b.name, v.key) k
       CROSS JOIN LATERAL (
         SELECT FROM object o WHERE o.bucket_id = k.bucket_id AND o.key = k.key FOR UPDATE) locked
      """;

  private static final String ASSIGN =
      """
      UPDATE version SET storage_class = $2 WHERE version_id = ANY(ARRAY(
        SELECT version_id FROM version
         WHERE version_id = ANY($1::uuid[]) AND data_id IS NULL AND NOT marker
           AND storage_class IS DISTINCT FROM $2
         ORDER BY version_id FOR NO KEY UPDATE))
      RETURNING version_id
      """;

  /// Waits for a swap that has checked the previous class. The next statement sees its segment.
  private static final String LOCK_SEGMENTS =
      "SELECT FROM segment WHERE write_id = ANY((SELECT live_segment_ids($1::uuid[]))::uuid[]) ORDER BY write_id FOR SHARE";

  private static final String QUEUE = "SELECT queue_transitions(live_segment_ids($1::uuid[]))";

  private StorageClassAssigner() {}

  /// Returns the owners whose assigned class has changed. Fails with INVALID_REQUEST
  /// (`what=storage-class`) if the class does not exist.
  ///
  /// @param ownerIds versions that own data; other ids are ignored
  /// @param storageClass a resolved name
  /// @param sequencer the caller must append it, unless it is empty
  public static Future<List<UUID>> assign(
      SqlConnection tx, List<UUID> ownerIds, String storageClass, ChangeSequencer sequencer) {
    CatalogErrors.requireAtMost(MAX_OWNERS, ownerIds, "versions");
    Object ids = ownerIds.toArray(UUID[]::new);
    return Database.run(tx, EXISTS, storageClass)
        .compose(found ->
            found.size() == 0
                ? Future.failedFuture(
                    KintsugiException.invalid(
                        "Storage class '%s' does not exist".formatted(storageClass),
                        FailureReason.STORAGE_CLASS))
                : Database.run(tx, LOCK_KEYS, ids))
        .compose(_ -> apply(tx, ids, storageClass))
        .map(changed -> {
          if (!changed.isEmpty()) {
            sequencer.addChange(
                ChangeKind.STORAGE_CLASS_ASSIGNED,
                new StorageClassAssigned(storageClass, changed.stream().map(SqlIds::hex).toList()));
            CrashPoint.ASSIGN_COMMITTING.hit();
          }
          return changed;
        });
  }

  public static Future<?> replay(SqlConnection tx, StorageClassAssigned change) {
    var ids = change.ownerIds().stream().map(SqlIds::uuid).toArray(UUID[]::new);
    return Database.run(tx, ASSIGN, ids, change.storageClass());
  }

  private static Future<List<UUID>> apply(SqlConnection tx, Object ids, String name) {
    return Database.run(tx, ASSIGN, ids, name)
        .compose(rows ->
            Database.run(tx, LOCK_SEGMENTS, ids)
                .compose(_ -> Database.run(tx, QUEUE, ids))
                .map(_ -> SqlRows.uuids(rows)));
  }
}
