package io.kintsugi.metadata.catalog.recovery;

import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.ID;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.INT;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.LONG;

import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.common.journal.StoredObjectMapper;
import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.catalog.CatalogMultipartContract.PartRef;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.changelog.ObjectChanges.UploadAborted;
import io.kintsugi.core.changelog.ObjectChanges.UploadCompleted;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.UnnestParameters;
import io.kintsugi.metadata.catalog.digest.DigestColumns;
import io.kintsugi.metadata.catalog.object.MultipartCompleter;
import io.kintsugi.metadata.catalog.object.SharedCompletion;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/// Replays the journaled completion or abort of a multipart upload.
final class UploadReplayer {
  private static final String PARTS =
      "SELECT number, part_id, size_bytes, etag, segments, checksum FROM part WHERE upload_id = $1";

  /// Deletes all part rows, and marks dead the segments of parts that are not in `$2`.
  private static final String DELETE_PARTS =
      "WITH removed AS (DELETE FROM part WHERE upload_id = $1 RETURNING part_id),"
          + " deleted AS (SELECT part_id AS id, $3::timestamptz AS at FROM removed"
          + " WHERE part_id <> ALL($2::uuid[]))"
          + ChangeReplayer.MARK_SEGMENTS_DEAD;

  private static final String RELEASE_PART_DATA =
      "WITH deleted AS MATERIALIZED (SELECT owner AS id, $2::timestamptz AS at FROM"
          + " release_part_data(ARRAY("
          + "SELECT data_id FROM part WHERE upload_id = $1 AND data_id IS NOT NULL)))"
          + ChangeReplayer.MARK_SEGMENTS_DEAD;

  private record StoredPart(
      UUID partId, long sizeBytes, String etag, int segments, @Nullable String checksum) {}

  private final SqlConnection tx;
  private final Change change;

  UploadReplayer(SqlConnection tx, Change change) {
    this.tx = tx;
    this.change = change;
  }

  private Future<RowSet<Row>> run(String sql, @Nullable Object... values) {
    return Database.run(tx, sql, values);
  }

  Future<?> abort(UploadAborted body) {
    var uploadId = SqlIds.uuid(body.uploadId());
    return run("UPDATE upload SET state = 'aborted' WHERE upload_id = $1", uploadId)
        .compose(_ -> deleteParts(uploadId, List.of()));
  }

  private Future<?> deleteParts(UUID uploadId, List<StoredPart> used) {
    var at = ChangeReplayer.timeOf(change);
    var usedIds = used.stream().map(StoredPart::partId).toArray(UUID[]::new);
    return Future.all(
        run(RELEASE_PART_DATA, uploadId, at), run(DELETE_PARTS, uploadId, usedIds, at));
  }

  Future<?> complete(UploadCompleted body) {
    var uploadId = SqlIds.uuid(body.uploadId());
    return run(PARTS, uploadId).compose(rows -> complete(body, uploadId, selectParts(body, rows)));
  }

  private List<StoredPart> selectParts(UploadCompleted body, RowSet<Row> rows) {
    var stored = new HashMap<UUID, StoredPart>();
    rows.forEach(row ->
        stored.put(
            row.getUUID("part_id"),
            new StoredPart(
                row.getUUID("part_id"),
                row.getLong("size_bytes"),
                DigestColumns.reveal(row.getString("etag")),
                row.getInteger("segments"),
                DigestColumns.revealOrNull(row.getString("checksum")))));
    var parts = new ArrayList<StoredPart>();
    for (var part : body.parts()) {
      var storedPart = stored.get(SqlIds.uuid(part.partId()));
      if (storedPart == null) {
        throw KintsugiException.conflict(
            "Cannot replay change " + change.seq() + ": a part of the completed upload is missing",
            FailureReason.CHANGE);
      }
      parts.add(storedPart);
    }
    return parts;
  }

  private Future<?> complete(UploadCompleted body, UUID uploadId, List<StoredPart> parts) {
    var versionId = SqlIds.uuid(body.versionId());
    var info = StoredObjectMapper.fromStored(body.info());
    var partSizes = parts.stream().map(StoredPart::sizeBytes).toList();
    var partPositions = new UnnestParameters(ID, INT, LONG);
    var partRefs = new ArrayList<PartRef>();
    int ordinal = 0;
    long offset = 0;
    for (int i = 0; i < parts.size(); i++) {
      var part = parts.get(i);
      partPositions.add(part.partId(), ordinal, offset);
      partRefs.add(new PartRef(body.parts().get(i).number(), part.etag()));
      ordinal += part.segments();
      offset += EncryptionMetadata.storedBytes(info.headers(), part.sizeBytes());
    }
    return new VersionReplayer()
        .add(change, body, info, ordinal, partSizes)
        .apply(tx)
        .compose(_ -> run(MultipartCompleter.REASSIGN_SEGMENTS, partPositions.values(versionId)))
        .compose(_ -> deleteParts(uploadId, parts))
        .compose(_ ->
            MultipartCompleter.markCompleted(
                tx, uploadId, versionId, info, partRefs, parts.stream().map(StoredPart::checksum)))
        .compose(_ ->
            body.dataId() == null
                ? Future.succeededFuture()
                : SharedCompletion.saveLayout(tx, versionId, partSizes).mapEmpty());
  }
}
