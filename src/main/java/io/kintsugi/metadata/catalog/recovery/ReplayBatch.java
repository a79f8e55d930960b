package io.kintsugi.metadata.catalog.recovery;

import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.ID;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.INT;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.LONG;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.TEXT;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.TIME;
import static io.kintsugi.metadata.catalog.recovery.ChangeReplayer.decode;
import static io.kintsugi.metadata.catalog.recovery.ChangeReplayer.timeOf;

import io.kintsugi.common.journal.StoredObjectMapper;
import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.model.checksum.BodyChecksum;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.ObjectChanges.DeleteMarkerAdded;
import io.kintsugi.core.changelog.ObjectChanges.ObjectCommitted;
import io.kintsugi.core.changelog.ObjectChanges.PartCommitted;
import io.kintsugi.core.changelog.ObjectChanges.SessionAdvanced;
import io.kintsugi.core.changelog.ObjectChanges.VersionAdded;
import io.kintsugi.core.changelog.ObjectChanges.VersionDeleted;
import io.kintsugi.core.changelog.ObjectChanges.VersionShared;
import io.kintsugi.core.changelog.ObjectChanges.VersionUndoable;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.UnnestParameters;
import io.kintsugi.metadata.catalog.digest.DigestColumns;
import io.kintsugi.metadata.catalog.digest.DigestRows;
import io.kintsugi.metadata.catalog.object.SegmentRowMapper;
import io.kintsugi.metadata.catalog.object.UndoableVersions;
import io.kintsugi.metadata.catalog.object.WriteSessionRepository;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.function.Predicate;

/// Consecutive changes that are replayed with a constant number of statements. They concern
/// distinct keys, parts and sessions, so their order does not matter: references to shared data are
/// added before any is released.
final class ReplayBatch {
  /// Small enough that decoding one batch overlaps with the statements of another.
  private static final int MAX_SUBJECTS = 200;

  private static final String RELEASE_REPLACED_PARTS =
      """
      WITH deleted AS MATERIALIZED (
        SELECT owner AS id, (SELECT max(at) FROM unnest($3::timestamptz[]) at) AS at
          FROM release_part_data(ARRAY(
            SELECT p.data_id FROM unnest($1::uuid[], $2::int[]) AS u(upload_id, number), LATERAL (
              SELECT data_id FROM part WHERE upload_id = u.upload_id AND number = u.number OFFSET 0) p
             WHERE p.data_id IS NOT NULL)))
      """
          + ChangeReplayer.MARK_SEGMENTS_DEAD;

  private static final String DELETE_REPLACED_PARTS =
      """
      WITH deleted AS (
        DELETE FROM part USING (
          SELECT p.part_id AS id, u.at
            FROM unnest($1::uuid[], $2::int[], $3::timestamptz[]) AS u(upload_id, number, at),
                 LATERAL (SELECT part_id FROM part
                           WHERE upload_id = u.upload_id AND number = u.number OFFSET 0) p) replaced
         WHERE part_id = id RETURNING id, at)
      """
          + ChangeReplayer.MARK_SEGMENTS_DEAD;

  private static final String INSERT_PARTS =
      """
      INSERT INTO part (upload_id, number, created, part_id, size_bytes, etag, segments, checksum)
      SELECT * FROM unnest($1::uuid[], $2::int[], $3::timestamptz[], $4::uuid[], $5::bigint[],
                           $6::text[], $7::int[], $8::text[])
      """;

  private static final String ADVANCE_SESSION =
      """
      INSERT INTO write_session (session_id, holder, low_watermark, lease_until, closed)
      VALUES ($1, 'before the rebuild', $2, $3::timestamptz, CASE WHEN $4::bool THEN $3::timestamptz END)
      ON CONFLICT (session_id) DO UPDATE
        SET low_watermark = greatest(write_session.low_watermark, excluded.low_watermark),
            closed = coalesce(write_session.closed, excluded.closed)
      """;

  private record AddedPart(UUID uploadId, UUID partId, OffsetDateTime at, PartCommitted body) {}

  private record SessionState(long lowWatermark, boolean closed, OffsetDateTime at) {}

  private final Set<List<Object>> subjects = new HashSet<>();
  private final Set<String> addedVersionIds = new HashSet<>();
  private final List<UUID> undoable = new ArrayList<>();
  private final VersionReplayer versions = new VersionReplayer();
  private final VersionDeletionReplayer deletions = new VersionDeletionReplayer();
  private final SegmentRowMapper segments = new SegmentRowMapper();
  private final List<AddedPart> parts = new ArrayList<>();
  private final Map<String, SessionState> sessions = new HashMap<>();

  /// Adds the change, unless it must follow the batch or its kind is replayed alone.
  boolean tryAdd(Change change) {
    return switch (ChangeKind.of(change.kind())) {
      case OBJECT_COMMITTED -> tryAdd(change, decode(change, ObjectCommitted.class));
      case VERSION_SHARED -> tryAdd(change, decode(change, VersionShared.class));
      case VERSION_UNDOABLE -> tryAdd(decode(change, VersionUndoable.class));
      case OBJECT_DELETED -> tryAdd(change, decode(change, VersionDeleted.class));
      case DELETE_MARKER_ADDED -> tryAdd(change, decode(change, DeleteMarkerAdded.class));
      case PART_COMMITTED -> tryAdd(change, decode(change, PartCommitted.class));
      case SESSION_ADVANCED -> tryAdd(change, decode(change, SessionAdvanced.class));
      default -> false;
    };
  }

  private boolean tryAdd(Change change, ObjectCommitted entry) {
    var info = StoredObjectMapper.fromStored(entry.info());
    if (!tryAddVersion(change, entry, info, entry.segments().size())) {
      return false;
    }
    var versionId = SqlIds.uuid(entry.versionId());
    segments.add(versionId, StoredObjectMapper.fromStored(entry.segments()), timeOf(change));
    return true;
  }

  /// The owner's row must exist before a reference is added to it.
  private boolean tryAdd(Change change, VersionShared entry) {
    return !addedVersionIds.contains(entry.dataId())
        && tryAddVersion(change, entry, StoredObjectMapper.fromStored(entry.info()), 0);
  }

  /// Does not claim the key, so that the removal which follows joins the batch.
  private boolean tryAdd(VersionUndoable entry) {
    return !subjects.contains(List.<Object>of(entry.bucket(), entry.key()))
        && undoable.add(SqlIds.uuid(entry.versionId()));
  }

  private boolean tryAdd(Change change, VersionDeleted entry) {
    if (!claim(entry.bucket(), entry.key())) {
      return false;
    }
    deletions.add(change, entry);
    return true;
  }

  private boolean tryAdd(Change change, DeleteMarkerAdded marker) {
    var attributes = Objects.requireNonNullElse(marker.attributes(), Map.<String, String>of());
    var info = new ObjectInfo(0, "", null, Map.of(), Map.of(), marker.created(), attributes);
    return tryAddVersion(change, marker, info, 0);
  }

  private boolean tryAdd(Change change, PartCommitted part) {
    if (part.source() != null || !claim(part.uploadId(), part.number())) {
      return false;
    }
    var partId = SqlIds.uuid(part.segments().getFirst().writeId());
    parts.add(new AddedPart(SqlIds.uuid(part.uploadId()), partId, timeOf(change), part));
    segments.add(partId, StoredObjectMapper.fromStored(part.segments()), timeOf(change));
    return true;
  }

  /// A slowly written journal has one of these between any two objects. The last one suffices.
  private boolean tryAdd(Change change, SessionAdvanced session) {
    var before = sessions.get(session.sessionId());
    if (before != null && (before.closed() || before.lowWatermark() > session.lowWatermark())) {
      return false;
    }
    var state = new SessionState(session.lowWatermark(), session.closed(), timeOf(change));
    sessions.put(session.sessionId(), state);
    return true;
  }

  private boolean tryAddVersion(Change change, VersionAdded entry, ObjectInfo info, int segments) {
    if (!claim(entry.bucket(), entry.key())) {
      return false;
    }
    addedVersionIds.add(entry.versionId());
    versions.add(change, entry, info, segments, List.of());
    return true;
  }

  private boolean claim(String parent, Object name) {
    return subjects.size() < MAX_SUBJECTS && subjects.add(List.of(parent, name));
  }

  boolean isEmpty() {
    return subjects.isEmpty() && sessions.isEmpty() && undoable.isEmpty();
  }

  Future<?> apply(SqlConnection tx) {
    return DigestRows.findEncryptedUploads(tx, parts.stream().map(AddedPart::uploadId))
        .compose(encryptedUploads -> send(tx, toRows(encryptedUploads)));
  }

  private UnnestParameters toRows(Predicate<UUID> encryptedUploads) {
    var rows = new UnnestParameters(ID, INT, TIME, ID, LONG, TEXT, INT, TEXT);
    for (var added : parts) {
      var part = added.body();
      var checksum = BodyChecksum.encode(StoredObjectMapper.fromStored(part.checksum()));
      boolean encrypted = encryptedUploads.test(added.uploadId());
      rows.add(
          added.uploadId(),
          part.number(),
          added.at(),
          added.partId(),
          part.sizeBytes(),
          DigestColumns.text(part.etag(), encrypted, added.uploadId()),
          part.segments().size(),
          DigestColumns.text(checksum, encrypted, added.uploadId()));
    }
    return rows;
  }

  /// Sends the statements without waiting for each. They run in this order.
  private Future<?> send(SqlConnection tx, UnnestParameters partRows) {
    var sent = new ArrayList<Future<?>>();
    if (!parts.isEmpty()) {
      var replaced = Arrays.copyOf(partRows.values(), 3);
      sent.add(Database.run(tx, RELEASE_REPLACED_PARTS, replaced));
      sent.add(Database.run(tx, DELETE_REPLACED_PARTS, replaced));
      sent.add(Database.run(tx, INSERT_PARTS, partRows.values()));
    }
    sent.add(UndoableVersions.mark(tx, undoable));
    sent.add(versions.apply(tx));
    sent.add(segments.insert(tx));
    sessions.forEach((id, state) -> {
      long watermark = state.lowWatermark();
      sent.add(Database.run(tx, ADVANCE_SESSION, id, watermark, state.at(), state.closed()));
      sent.add(Database.run(tx, WriteSessionRepository.PURGE_REJECTED_WRITES, id, watermark));
    });
    return Future.all(sent).compose(_ -> deletions.apply(tx));
  }
}
