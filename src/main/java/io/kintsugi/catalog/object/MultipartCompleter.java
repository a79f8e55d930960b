package io.kintsugi.catalog.object;

import io.kintsugi.catalog.bucket.VersioningMode;
import io.kintsugi.catalog.changelog.ChangeSequencer;
import io.kintsugi.catalog.db.Database;
import io.kintsugi.catalog.db.SqlIds;
import io.kintsugi.catalog.db.TransactionConflictException;
import io.kintsugi.catalog.db.UnnestParameters;
import io.kintsugi.catalog.object.CommitDecision.Head;
import io.kintsugi.catalog.object.MultipartPartValidator.Kept;
import io.kintsugi.catalog.object.ObjectRowMapper.LockedBucket;
import io.kintsugi.contract.catalog.CatalogContract.Committed;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CompleteUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.PartRef;
import io.kintsugi.contract.model.ObjectInfo;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Completes a multipart upload in one transaction by reassigning the segments of its parts to the
/// new version. No data is copied.
public final class MultipartCompleter {
  private static final String PARTS =
      "SELECT number, part_id, size_bytes, etag, segments FROM part WHERE upload_id = $1";

  /// Assigns the segments of each part to version `$1` and shifts their ordinals and offsets. First
  /// and later segments are selected separately, because a combined condition would scan the entire
  /// index once per part.
  public static final String ADOPT =
      """
      WITH u AS (
        SELECT * FROM unnest($2::uuid[], $3::int[], $4::bigint[]) AS u(part_id, ordinal, start)
      ), found AS (
        SELECT f.write_id, u.ordinal, u.start
          FROM u JOIN segment f ON f.write_id = u.part_id AND f.owner_id = u.part_id
        UNION ALL
        SELECT f.write_id, u.ordinal, u.start
          FROM u JOIN segment f ON f.owner_id = u.part_id AND f.owner_id <> f.write_id
      )
      UPDATE segment s
         SET owner_id = $1, ordinal = s.ordinal + f.ordinal, at_offset = s.at_offset + f.start
        FROM found f
       WHERE s.write_id = f.write_id AND s.live
      """;

  private final Database db;
  private final RuntimeEnvironment env;

  public MultipartCompleter(Database db, RuntimeEnvironment env) {
    this.db = db;
    this.env = env;
  }

  /// The change log payload for a completed upload.
  ///
  /// @param nullVersion whether it was completed while versioning was off
  /// @param deletedVersionIds the versions it overwrote
  public record Completed(
      String bucket,
      String key,
      String uploadId,
      String versionId,
      ObjectInfo info,
      List<PartOf> parts,
      @Nullable Boolean nullVersion,
      @Nullable List<String> died) {
    public record PartOf(int number, String partId) {}
  }

  /// A completion request with the state read under its locks.
  private record Draft(
      CompleteUpload request,
      UUID uploadId,
      Row upload,
      LockedBucket bucket,
      Map<Integer, Kept> kept) {
    List<Kept> parts() {
      var parts = new ArrayList<Kept>();
      for (var ref : request.parts()) {
        var part = kept.get(ref.number());
        if (part != null) {
          parts.add(part);
        }
      }
      return parts;
    }
  }

  public Future<Committed> complete(CompleteUpload request) {
    var uploadId = MultipartUploadRepository.id(request.uploadId());
    return etag(request.parts())
        .compose(etag -> db.tx(tx -> completeLocked(tx, request, uploadId, etag)))
        .onSuccess(_ -> CrashPoint.COMPLETE_MADE.pass());
  }

  /// Returns a placeholder if an ETag is malformed; part validation rejects the request later.
  private Future<String> etag(List<PartRef> parts) {
    boolean digests = parts.stream().allMatch(ref -> ref.etag().matches("[0-9a-fA-F]{32}"));
    return digests
        ? env.compute(() -> MultipartPartValidator.etag(parts))
        : Future.succeededFuture("");
  }

  private Future<Committed> completeLocked(
      SqlConnection tx, CompleteUpload request, UUID uploadId, String etag) {
    var bucket = ObjectRowMapper.lockBucket(tx, request.bucket());
    var uploads =
        Database.run(
            tx,
            MultipartUploadRepository.FIND + " FOR UPDATE OF u",
            uploadId,
            request.bucket(),
            request.key());
    var kept = Database.run(tx, PARTS, uploadId);
    return Future.all(bucket, uploads, kept)
        .compose(_ -> {
          if (uploads.result().size() == 0) {
            throw MultipartUploadRepository.noUpload(request.uploadId());
          }
          var row = uploads.result().iterator().next();
          var locked = bucket.result().get(request.bucket());
          if (locked == null) {
            throw SqlIds.noBucket(request.bucket());
          }
          return switch (row.getString("state")) {
            case "completed" -> again(tx, request, row);
            case "open" ->
                create(tx, new Draft(request, uploadId, row, locked, kept(kept.result())), etag);
            default -> throw MultipartUploadRepository.noUpload(request.uploadId());
          };
        });
  }

  private static Future<Committed> again(SqlConnection tx, CompleteUpload request, Row upload) {
    if (!MultipartPartValidator.named(request.parts()).equals(upload.getString("named"))) {
      throw MultipartUploadRepository.noUpload(request.uploadId());
    }
    var versionId = upload.getUUID("version_id");
    return Database.run(tx, ObjectRowMapper.FIND_VERSIONS, (Object) new UUID[] {versionId})
        .map(rows -> {
          if (rows.size() == 0) {
            // The resulting version has since been deleted and purged.
            throw MultipartUploadRepository.noUpload(request.uploadId());
          }
          var row = rows.iterator().next();
          return new Committed(
              SqlIds.hex(versionId),
              row.getLong("seq"),
              ObjectRowMapper.info(row),
              ObjectRowMapper.publicId(row));
        });
  }

  private static Map<Integer, Kept> kept(RowSet<Row> rows) {
    var kept = new HashMap<Integer, Kept>();
    for (var row : rows) {
      var part =
          new Kept(
              row.getInteger("number"),
              row.getUUID("part_id"),
              row.getLong("size_bytes"),
              row.getString("etag"),
              row.getInteger("segments"));
      kept.put(part.number(), part);
    }
    return kept;
  }

  private Future<Committed> create(SqlConnection tx, Draft draft, String etag) {
    var request = draft.request();
    var refusal =
        MultipartPartValidator.refusal(request.parts(), draft.kept(), request.sizeBytes());
    if (refusal != null) {
      throw refusal;
    }
    var key = new ObjectRowMapper.BucketKey(request.bucket(), request.key());
    var heads =
        Database.run(tx, ObjectRowMapper.LOCK_HEADS, ObjectRowMapper.headsToLock(Stream.of(key)));
    var pastNulls = ObjectRowMapper.pastNulls(tx, Stream.of(key));
    return Future.all(heads, pastNulls)
        .compose(_ -> {
          var head = head(heads.result());
          if (!CommitDecision.holds(request.condition(), head == null ? null : head.etag())) {
            throw KintsugiException.of(
                FailureCode.PRECONDITION_FAILED,
                "The precondition on key " + request.key() + " is not met");
          }
          var succession = draft.bucket().versioning().succeed(head, pastNulls.result().get(key));
          return write(tx, draft, head != null, succession, birth(draft, succession, etag));
        });
  }

  private static @Nullable Head head(RowSet<Row> rows) {
    for (var row : rows) {
      return ObjectRowMapper.head(row);
    }
    return null;
  }

  private ObjectInfo info(Draft draft, String etag) {
    var info = MultipartUploadRepository.upload(draft.upload()).info();
    long size = draft.parts().stream().mapToLong(Kept::sizeBytes).sum();
    return ObjectRowMapper.kept(
        new ObjectInfo(
            size,
            etag,
            info.contentType(),
            info.headers(),
            info.metadata(),
            env.clock().instant()));
  }

  private ChangeSequencer.Birth birth(
      Draft draft, VersioningMode.Succession succession, String etag) {
    var parts = draft.parts();
    return new ChangeSequencer.Birth(
        parts.getFirst().partId(),
        draft.bucket().id(),
        draft.request().key(),
        info(draft, etag),
        parts.stream().mapToInt(Kept::segments).sum(),
        parts.stream().map(Kept::sizeBytes).toList(),
        false,
        succession.nullVersion());
  }

  private static Future<Committed> write(
      SqlConnection tx,
      Draft draft,
      boolean replaces,
      VersioningMode.Succession succession,
      ChangeSequencer.Birth birth) {
    var parts = draft.parts();
    var versionId = birth.versionId();
    var adoption = adoption(parts);
    var past = succession.past() == null ? List.<UUID>of() : List.of(succession.past());
    return setHead(tx, replaces, birth)
        .compose(_ -> ObjectRowMapper.supersede(tx, past))
        .compose(_ -> Database.run(tx, ADOPT, adoption.values(versionId)))
        .compose(_ -> MultipartUploadRepository.removeParts(tx, draft.uploadId()))
        .compose(ids -> {
          var dead = new ArrayList<>(ids);
          parts.forEach(part -> dead.remove(part.partId()));
          dead.addAll(succession.dead());
          return DeadSegmentMarker.bury(tx, dead);
        })
        .compose(_ ->
            Database.run(
                tx,
                "UPDATE upload SET state = 'completed', version_id = $2, named = $3"
                    + " WHERE upload_id = $1",
                draft.uploadId(),
                versionId,
                MultipartPartValidator.named(draft.request().parts())))
        .compose(_ -> tick(draft, succession, birth).take(tx))
        .onSuccess(_ -> CrashPoint.COMPLETE_OPEN.pass())
        .map(base ->
            new Committed(
                SqlIds.hex(versionId),
                base + 1,
                birth.info(),
                draft.bucket().versioning().publicId(versionId, succession.nullVersion())));
  }

  private static UnnestParameters adoption(List<Kept> parts) {
    var grid =
        new UnnestParameters(
            UnnestParameters.Type.ID, UnnestParameters.Type.INT, UnnestParameters.Type.LONG);
    int ordinal = 0;
    long offset = 0;
    for (var part : parts) {
      grid.add(part.partId(), ordinal, offset);
      ordinal += part.segments();
      offset += part.sizeBytes();
    }
    return grid;
  }

  private static Future<Void> setHead(
      SqlConnection tx, boolean replaces, ChangeSequencer.Birth birth) {
    var grid = ObjectRowMapper.headGrid();
    ObjectRowMapper.addHead(grid, birth);
    if (replaces) {
      return Database.run(tx, ObjectRowMapper.REPLACE_HEADS, grid.values()).mapEmpty();
    }
    return Database.run(tx, ObjectRowMapper.CREATE_HEADS, grid.values())
        .map(rows -> {
          if (rows.size() == 0) {
            throw new TransactionConflictException();
          }
          return null;
        });
  }

  private static ChangeSequencer tick(
      Draft draft, VersioningMode.Succession succession, ChangeSequencer.Birth birth) {
    var request = draft.request();
    var tick = new ChangeSequencer();
    tick.change(
        "upload-completed",
        new Completed(
            request.bucket(),
            request.key(),
            request.uploadId(),
            SqlIds.hex(birth.versionId()),
            birth.info(),
            draft.parts().stream()
                .map(part -> new Completed.PartOf(part.number(), SqlIds.hex(part.partId())))
                .toList(),
            succession.nullVersion(),
            succession.dead().stream().map(SqlIds::hex).toList()));
    tick.birth(birth);
    succession.dead().forEach(tick::death);
    return tick;
  }
}
