package io.kintsugi.metadata.catalog.object;

import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.ID;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.INT;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.LONG;

import io.kintsugi.common.checksum.MultipartChecksum;
import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.common.journal.StoredObjectMapper;
import io.kintsugi.contract.catalog.CatalogContract.CommitResult;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CompleteUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.PartRef;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.contract.model.checksum.BodyChecksum;
import io.kintsugi.contract.model.checksum.ObjectChecksum;
import io.kintsugi.contract.model.object.ChecksumScheme;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.StoredHeaders;
import io.kintsugi.contract.model.object.UploadCondition;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.ObjectChanges.UploadCompleted;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.Logged;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.UnnestParameters;
import io.kintsugi.metadata.catalog.digest.DigestColumns;
import io.kintsugi.metadata.catalog.object.MultipartPartValidator.StoredPart;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper.LockedBucket;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Completes a multipart upload in one transaction by reassigning the segments of its parts to the
/// new version, or as a [SharedCompletion]. No data is copied.
public final class MultipartCompleter {
  private static final String PARTS =
      "SELECT number, part_id, size_bytes, etag, segments, checksum, data_id,"
          + " coalesce(data_offset, 0) AS data_offset,"
          + " (SELECT min(overflow) FROM storage_class) IS NOT NULL AS may_overflow FROM part WHERE upload_id = $1 AND number = ANY($2::int[])";

  /// Finds the furthest storage class to which one of the parts `$2` of upload `$1` has overflowed.
  private static final String FIND_OVERFLOW_CLASS =
      """
      WITH RECURSIVE chain (name, step) AS (
        SELECT target_class(u.attributes ->> 'storage-class', b.settings) COLLATE "C", 0
          FROM upload u JOIN bucket b USING (bucket_id) WHERE u.upload_id = $1
        UNION ALL
        SELECT target_class(c.overflow, '{}') COLLATE "C", step + 1 FROM chain JOIN storage_class c USING (name)
         WHERE c.overflow IS NOT NULL AND step < (SELECT count(name) FROM storage_class))
      SELECT name FROM chain WHERE step > 0 AND name IN (
        SELECT unnest(holding_classes(part_id)) FROM part WHERE upload_id = $1 AND number = ANY($2::int[]))
       ORDER BY step DESC LIMIT 1
      """;

  /// Marks upload `$1` as completed with version `$2`, part list `$3` and part checksums `$4`.
  private static final String MARK_COMPLETED =
      "UPDATE upload SET state = 'completed', version_id = $2, part_list = $3, part_checksums = $4"
          + " WHERE upload_id = $1";

  /// Assigns the segments of each part to version `$1` and shifts their ordinals and offsets. First
  /// and later segments are selected separately, because a combined condition would scan the entire
  /// index once per part.
  public static final String REASSIGN_SEGMENTS =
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

  /// The ETag of so many parts is computed in less time than a hop to another thread takes.
  private static final int MAX_INLINE_PARTS = 100;

  private final Database db;
  private final RetentionCap retentionCap;
  private final RuntimeEnvironment env;

  public MultipartCompleter(Database db, RuntimeEnvironment env, RetentionCap retentionCap) {
    this.retentionCap = retentionCap;
    this.db = db;
    this.env = env;
  }

  /// A completion request with the state read under its locks.
  private record LockedUpload(
      CompleteUpload request,
      UUID uploadId,
      Row upload,
      LockedBucket bucket,
      Map<Integer, StoredPart> storedParts,
      @Nullable String overflowClass) {
    List<StoredPart> parts() {
      var parts = new ArrayList<StoredPart>();
      for (var ref : request.parts()) {
        var part = storedParts.get(ref.number());
        if (part != null) {
          parts.add(part);
        }
      }
      return parts;
    }

    @Nullable BodyChecksum checksumOf(int number) {
      var part = storedParts.get(number);
      return part == null ? null : part.checksum();
    }
  }

  public Future<Logged<CommitResult>> complete(CompleteUpload request) {
    var uploadId = MultipartUploadRepository.parseId(request.uploadId());
    return computeEtag(request.parts())
        .compose(etag ->
            db.withPlansFor(request.parts().size())
                .inTransaction(tx -> completeLocked(tx, request, uploadId, etag)))
        .onSuccess(_ -> CrashPoint.UPLOAD_COMMITTED.hit());
  }

  /// Returns a placeholder if an ETag is malformed; part validation rejects the request later.
  private Future<String> computeEtag(List<PartRef> parts) {
    boolean allMd5 = parts.stream().allMatch(ref -> ref.etag().matches("[0-9a-fA-F]{32}"));
    if (!allMd5) {
      return Future.succeededFuture("");
    }
    return parts.size() <= MAX_INLINE_PARTS
        ? Future.succeededFuture(MultipartPartValidator.multipartEtag(parts))
        : env.compute(() -> MultipartPartValidator.multipartEtag(parts));
  }

  private Future<Logged<CommitResult>> completeLocked(
      SqlConnection tx, CompleteUpload request, UUID uploadId, String etag) {
    var bucket = ObjectRowMapper.lockBucket(tx, request.bucket());
    var uploads =
        Database.run(
            tx,
            MultipartUploadRepository.FIND + " FOR UPDATE OF u",
            uploadId,
            request.bucket(),
            request.key());
    var numbers = request.parts().stream().map(PartRef::number).toArray(Integer[]::new);
    var storedParts = Database.run(tx, PARTS, uploadId, numbers);
    Future<@Nullable String> overflowClass =
        storedParts.compose(rows ->
            rows.size() > 0 && rows.iterator().next().getBoolean("may_overflow")
                ? Database.run(tx, FIND_OVERFLOW_CLASS, uploadId, numbers)
                    .map(found -> found.size() == 0 ? null : found.iterator().next().getString(0))
                : Future.succeededFuture());
    return Future.all(bucket, uploads, overflowClass)
        .compose(_ -> {
          if (uploads.result().size() == 0) {
            throw MultipartUploadRepository.uploadNotFound(request.uploadId());
          }
          var row = uploads.result().iterator().next();
          var lockedBucket = bucket.result().get(request.bucket());
          if (lockedBucket == null) {
            throw CatalogErrors.bucketNotFound(request.bucket());
          }
          return switch (MultipartUploadRepository.UploadState.of(row)) {
            case COMPLETED -> findPreviousResult(tx, request, row).map(Logged::withoutChange);
            case OPEN ->
                createVersion(
                    tx,
                    new LockedUpload(
                        request,
                        uploadId,
                        row,
                        lockedBucket,
                        toStoredParts(storedParts.result()),
                        overflowClass.result()),
                    etag);
            case ABORTED -> throw MultipartUploadRepository.uploadNotFound(request.uploadId());
          };
        });
  }

  private static Future<CommitResult> findPreviousResult(
      SqlConnection tx, CompleteUpload request, Row upload) {
    if (!MultipartPartValidator.formatPartList(request.parts())
        .equals(DigestColumns.revealOrNull(upload.getString("part_list")))) {
      throw MultipartUploadRepository.uploadNotFound(request.uploadId());
    }
    var versionId = upload.getUUID("version_id");
    return Database.run(tx, ObjectRowMapper.FIND_VERSIONS, (Object) new UUID[] {versionId})
        .map(rows -> {
          if (rows.size() == 0) {
            // The resulting version has since been deleted and purged.
            throw MultipartUploadRepository.uploadNotFound(request.uploadId());
          }
          var row = rows.iterator().next();
          var info = ObjectRowMapper.toObjectInfo(row);
          MultipartChecksum.verifyObject(request, ObjectChecksum.fromHeaders(info.headers()));
          return new CommitResult(
              SqlIds.hex(versionId), row.getLong("seq"), info, ObjectRowMapper.publicId(row));
        });
  }

  private static Map<Integer, StoredPart> toStoredParts(RowSet<Row> rows) {
    var storedParts = new HashMap<Integer, StoredPart>();
    for (var row : rows) {
      var part =
          new StoredPart(
              row.getInteger("number"),
              row.getUUID("part_id"),
              row.getLong("size_bytes"),
              DigestColumns.reveal(row.getString("etag")),
              row.getInteger("segments"),
              BodyChecksum.decode(DigestColumns.revealOrNull(row.getString("checksum"))),
              row.getUUID("data_id"),
              row.getLong("data_offset"));
      storedParts.put(part.number(), part);
    }
    return storedParts;
  }

  private Future<Logged<CommitResult>> createVersion(
      SqlConnection tx, LockedUpload locked, String etag) {
    var request = locked.request();
    var attributes = MultipartUploadRepository.toUpload(locked.upload()).info().attributes();
    if (ImportAttributes.isImported(attributes) && !Boolean.TRUE.equals(request.byImport())) {
      // A client could otherwise give data of its own an imported id and time.
      throw MultipartUploadRepository.uploadNotFound(request.uploadId());
    }
    var failure =
        MultipartPartValidator.validate(request.parts(), locked.storedParts(), request.sizeBytes());
    if (failure != null) {
      throw failure;
    }
    var key = new ObjectRowMapper.BucketKey(request.bucket(), request.key());
    return DeletePlan.lock(tx, locked.bucket(), key, env)
        .compose(plan -> {
          var info = toObjectInfo(locked, etag);
          var condition = UploadCondition.OBJECT.combine(attributes, request.condition());
          var transition = plan.admit(request.key(), info, condition);
          var id = locked.parts().getFirst().partId();
          var publicId = locked.bucket().versioning().publicId(id, transition.nullVersion());
          var owner = SharedCompletion.ownerOf(locked.parts(), publicId);
          return owner == null
              ? write(tx, locked, plan, transition, toNewVersion(locked, transition, info), null)
              : SharedCompletion.lockAndDescribe(tx, owner, key, info, transition.deleted())
                  .map(shared -> toNewVersion(locked, transition, shared))
                  .compose(version -> writeShared(tx, locked, plan, transition, version, owner));
        });
  }

  /// Adds the version's reference before those of the parts are released.
  private static Future<Logged<CommitResult>> writeShared(
      SqlConnection tx,
      LockedUpload locked,
      DeletePlan plan,
      VersioningMode.VersionTransition transition,
      ChangeSequencer.NewVersion version,
      UUID owner) {
    return ShareTransaction.addReferences(tx, List.of(owner))
        .compose(freed -> {
          plan.sequencer().subtractUsage(version.bucketId(), freed);
          return write(tx, locked, plan, transition, version, owner);
        })
        .compose(result ->
            SharedCompletion.saveLayout(tx, version.versionId(), version.partSizes()).map(result));
  }

  private ObjectInfo toObjectInfo(LockedUpload locked, String etag) {
    var upload = MultipartUploadRepository.toUpload(locked.upload());
    var info =
        VersionAttributes.withStorageClass(
            UploadCondition.OBJECT.removeFrom(upload.info()), locked.overflowClass());
    var checksum =
        MultipartChecksum.resolve(
            locked.request(), ChecksumScheme.fromHeaders(info.headers()), locked::checksumOf);
    long size = locked.parts().stream().mapToLong(StoredPart::sizeBytes).sum();
    var partSizes = new TreeMap<Integer, Long>();
    locked.parts().forEach(part -> partSizes.put(part.number(), part.sizeBytes()));
    return ObjectRowMapper.truncateToMicros(
        new ObjectInfo(
            size,
            etag,
            info.contentType(),
            EncryptionMetadata.withParts(
                StoredHeaders.withChecksum(info.headers(), checksum), partSizes),
            info.metadata(),
            env.clock().instant(),
            info.attributes()));
  }

  private ChangeSequencer.NewVersion toNewVersion(
      LockedUpload locked, VersioningMode.VersionTransition transition, ObjectInfo info) {
    var parts = locked.parts();
    retentionCap.requireNewVersion(locked.bucket(), info.attributes());
    return new ChangeSequencer.NewVersion(
        parts.getFirst().partId(),
        locked.bucket().id(),
        locked.request().key(),
        ImportedVersionRules.toStored(locked.bucket(), info),
        parts.stream().mapToInt(StoredPart::segments).sum(),
        parts.stream().map(StoredPart::sizeBytes).toList(),
        false,
        transition.nullVersion());
  }

  private static Future<Logged<CommitResult>> write(
      SqlConnection tx,
      LockedUpload locked,
      DeletePlan plan,
      VersioningMode.VersionTransition transition,
      ChangeSequencer.NewVersion newVersion,
      @Nullable UUID dataId) {
    var parts = locked.parts();
    var versionId = newVersion.versionId();
    var partPositions = partPositions(parts, newVersion.info());
    var sequencer = plan.sequencer();
    logCompletion(sequencer, locked, transition, newVersion, dataId);
    plan.addHead(newVersion, dataId, transition);
    var reassigned = Database.run(tx, REASSIGN_SEGMENTS, partPositions.values(versionId));
    var removed = MultipartUploadRepository.removeParts(tx, sequencer, locked.uploadId());
    var marked =
        markCompleted(
            tx,
            locked.uploadId(),
            versionId,
            newVersion.info(),
            locked.request().parts(),
            parts.stream().map(part -> BodyChecksum.encode(part.checksum())));
    return Future.all(reassigned, removed, marked)
        .compose(_ -> {
          var unused = new ArrayList<>(removed.result());
          unused.removeAll(parts.stream().map(StoredPart::partId).collect(Collectors.toSet()));
          return DeadSegmentMarker.releaseParts(tx, unused);
        })
        .compose(_ -> ObjectDeleter.write(tx, locked.bucket(), plan, CrashPoint.UPLOAD_COMMITTING))
        .map(baseSeq ->
            new CommitResult(
                SqlIds.hex(versionId),
                baseSeq + 1,
                newVersion.info(),
                locked.bucket().versioning().publicId(versionId, transition.nullVersion())))
        .map(sequencer::attachTo);
  }

  /// Only an object with a checksum keeps the encoded checksums of its parts.
  public static Future<?> markCompleted(
      SqlConnection tx,
      UUID uploadId,
      UUID versionId,
      ObjectInfo info,
      List<PartRef> parts,
      Stream<@Nullable String> checksums) {
    boolean encrypted = EncryptionMetadata.isEncrypted(info.headers());
    return Database.run(
        tx,
        MARK_COMPLETED,
        uploadId,
        versionId,
        DigestColumns.text(MultipartPartValidator.formatPartList(parts), encrypted, uploadId),
        ObjectChecksum.fromHeaders(info.headers()) == null
            ? null
            : checksums
                .map(checksum -> DigestColumns.text(checksum, encrypted, uploadId))
                .toArray(String[]::new));
  }

  private static UnnestParameters partPositions(List<StoredPart> parts, ObjectInfo info) {
    var params = new UnnestParameters(ID, INT, LONG);
    int ordinal = 0;
    long offset = 0;
    for (var part : parts) {
      params.add(part.partId(), ordinal, offset);
      ordinal += part.segments();
      offset += EncryptionMetadata.storedBytes(info.headers(), part.sizeBytes());
    }
    return params;
  }

  private static void logCompletion(
      ChangeSequencer sequencer,
      LockedUpload locked,
      VersioningMode.VersionTransition transition,
      ChangeSequencer.NewVersion newVersion,
      @Nullable UUID dataId) {
    var request = locked.request();
    sequencer.addChange(
        ChangeKind.UPLOAD_COMPLETED,
        new UploadCompleted(
            request.bucket(),
            request.key(),
            request.uploadId(),
            SqlIds.hex(newVersion.versionId()),
            StoredObjectMapper.toStored(newVersion.info()),
            locked.parts().stream()
                .map(part ->
                    new UploadCompleted.CompletedPart(part.number(), SqlIds.hex(part.partId())))
                .toList(),
            transition.nullVersion(),
            transition.deleted().stream().map(SqlIds::hex).toList(),
            dataId == null ? null : SqlIds.hex(dataId)));
    sequencer.subtractUsage(
        newVersion.bucketId(),
        BucketUsage.UPLOAD.withExtraEntries(
            MultipartUploadRepository.extraEntriesOf(locked.upload())));
    // A completion always fits, although it can add a checksum and a retention.
    sequencer.exempt(BucketUsage.ZERO.withExtraEntries(newVersion.usage().extraEntries()));
  }
}
