package io.kintsugi.catalog.recovery;

import io.kintsugi.catalog.db.Database;
import io.kintsugi.catalog.db.SqlIds;
import io.kintsugi.catalog.db.UnnestParameters;
import io.kintsugi.catalog.object.MultipartCompleter;
import io.kintsugi.catalog.object.MultipartCompleter.Completed;
import io.kintsugi.catalog.object.MultipartPartValidator;
import io.kintsugi.catalog.object.SegmentCommitTimes;
import io.kintsugi.catalog.object.SegmentRowMapper;
import io.kintsugi.catalog.recovery.VersionReplayer.Newcomer;
import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.catalog.CatalogMultipartContract.AbortUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CommitPart;
import io.kintsugi.contract.catalog.CatalogMultipartContract.PartRef;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/// Replays the journaled part commits, completion or abort of a multipart upload.
final class UploadReplayer {
  private static final String PARTS =
      "SELECT number, part_id, size_bytes, etag, segments FROM part WHERE upload_id = $1";

  private static final String REPLACED =
      "WITH gone AS (DELETE FROM part WHERE upload_id = $1 AND number = $2 RETURNING part_id),"
          + " died AS (SELECT part_id AS id, $3::timestamptz AS at FROM gone)"
          + ChangeReplayer.BURY;

  /// Deletes all part rows, and marks dead the segments of parts that are not in `$2`.
  private static final String LEFT_OVER =
      "WITH gone AS (DELETE FROM part WHERE upload_id = $1 RETURNING part_id),"
          + " died AS (SELECT part_id AS id, $3::timestamptz AS at FROM gone"
          + " WHERE part_id <> ALL($2::uuid[]))"
          + ChangeReplayer.BURY;

  private record Kept(UUID partId, long sizeBytes, String etag, int segments) {}

  private final SqlConnection tx;
  private final Change change;

  UploadReplayer(SqlConnection tx, Change change) {
    this.tx = tx;
    this.change = change;
  }

  private Future<RowSet<Row>> run(String sql, @Nullable Object... values) {
    return Database.run(tx, sql, values);
  }

  Future<?> partCommitted(CommitPart part) {
    var uploadId = SqlIds.uuid(part.uploadId());
    var partId = SqlIds.uuid(part.segments().getFirst().writeId());
    var at = ChangeReplayer.at(change);
    var segments = new SegmentRowMapper();
    segments.add(partId, part.segments());
    var times = new SegmentCommitTimes();
    times.add(part.segments(), at);
    return run(REPLACED, uploadId, part.number(), at)
        .compose(_ ->
            run(
                "INSERT INTO part (upload_id, number, part_id, size_bytes, etag, segments,"
                    + " created) VALUES ($1, $2, $3, $4, $5, $6, $7)",
                uploadId,
                part.number(),
                partId,
                part.sizeBytes(),
                part.etag(),
                part.segments().size(),
                at))
        .compose(_ -> segments.insert(tx))
        .compose(_ -> times.set(tx));
  }

  Future<?> aborted(AbortUpload request) {
    var uploadId = SqlIds.uuid(request.uploadId());
    return run("UPDATE upload SET state = 'aborted' WHERE upload_id = $1", uploadId)
        .compose(_ -> run(LEFT_OVER, uploadId, new UUID[0], ChangeReplayer.at(change)));
  }

  Future<?> completed(Completed body) {
    var uploadId = SqlIds.uuid(body.uploadId());
    return run(PARTS, uploadId).compose(rows -> completed(body, uploadId, named(body, rows)));
  }

  private List<Kept> named(Completed body, RowSet<Row> rows) {
    var kept = new HashMap<UUID, Kept>();
    rows.forEach(row ->
        kept.put(
            row.getUUID("part_id"),
            new Kept(
                row.getUUID("part_id"),
                row.getLong("size_bytes"),
                row.getString("etag"),
                row.getInteger("segments"))));
    var parts = new ArrayList<Kept>();
    for (var part : body.parts()) {
      var found = kept.get(SqlIds.uuid(part.partId()));
      if (found == null) {
        throw SqlIds.conflict(
            "change", "Cannot replay change " + change.seq() + ": a part of the completed upload is missing");
      }
      parts.add(found);
    }
    return parts;
  }

  private Future<?> completed(Completed body, UUID uploadId, List<Kept> parts) {
    var versionId = SqlIds.uuid(body.versionId());
    var at = ChangeReplayer.at(change);
    var adoption =
        new UnnestParameters(
            UnnestParameters.Type.ID, UnnestParameters.Type.INT, UnnestParameters.Type.LONG);
    var names = new ArrayList<PartRef>();
    int ordinal = 0;
    long offset = 0;
    for (int i = 0; i < parts.size(); i++) {
      var part = parts.get(i);
      adoption.add(part.partId(), ordinal, offset);
      names.add(new PartRef(body.parts().get(i).number(), part.etag()));
      ordinal += part.segments();
      offset += part.sizeBytes();
    }
    var born =
        new Newcomer(
            body.bucket(),
            body.key(),
            body.versionId(),
            body.info(),
            ordinal,
            parts.stream().map(Kept::sizeBytes).toList(),
            false,
            body.nullVersion(),
            body.died());
    return new VersionReplayer()
        .add(change, born)
        .apply(tx)
        .compose(_ -> run(MultipartCompleter.ADOPT, adoption.values(versionId)))
        .compose(_ ->
            run(LEFT_OVER, uploadId, parts.stream().map(Kept::partId).toArray(UUID[]::new), at))
        .compose(_ ->
            run(
                "UPDATE upload SET state = 'completed', version_id = $2, named = $3"
                    + " WHERE upload_id = $1",
                uploadId,
                versionId,
                MultipartPartValidator.named(names)));
  }
}
