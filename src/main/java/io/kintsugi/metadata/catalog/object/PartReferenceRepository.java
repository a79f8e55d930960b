package io.kintsugi.metadata.catalog.object;

import static io.kintsugi.common.encryption.EncryptionMetadata.KEY_HEADER;
import static java.util.Objects.requireNonNull;

import io.kintsugi.common.journal.StoredObjectMapper;
import io.kintsugi.contract.catalog.CatalogMultipartContract.FindPartDigests;
import io.kintsugi.contract.catalog.CatalogMultipartContract.ListParts;
import io.kintsugi.contract.catalog.CatalogMultipartContract.Part;
import io.kintsugi.contract.catalog.CatalogMultipartContract.PartDigests;
import io.kintsugi.contract.catalog.CatalogMultipartContract.PartReference;
import io.kintsugi.contract.catalog.CatalogMultipartContract.PartReferences;
import io.kintsugi.contract.catalog.CatalogMultipartContract.ReferencePart;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.contract.model.checksum.BodyChecksum;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.changelog.ObjectChanges.PartCommitted;
import io.kintsugi.core.changelog.ObjectChanges.PartSource;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.Logged;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.db.TransactionConflictException;
import io.kintsugi.metadata.catalog.digest.DigestColumns;
import io.kintsugi.metadata.catalog.digest.DigestRows;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper.BucketKey;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.SqlConnection;
import java.time.OffsetDateTime;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Stores the parts that refer to a range of a version instead of having segments. Each is counted
/// in the row of the data's owner, from its commit until its row is deleted.
public final class PartReferenceRepository {
  private static final String PART_COLUMNS = "number, size_bytes, etag, created, checksum";

  private static final String FIND_REPEATED =
      "SELECT " + PART_COLUMNS + " FROM part WHERE part_id = $1";

  private static final String FIND_SOURCE =
      """
      SELECT coalesce(data_id, version_id), size_bytes
        FROM (SELECT * FROM version WHERE version_id = $1 OFFSET 0) v
       WHERE bucket_id = (SELECT bucket_id FROM bucket WHERE name = $2) AND key = $3
         AND deleted_seq IS NULL AND NOT marker AND NOT %s
      """
          .formatted(ShareTransaction.IS_UNREADABLE);

  private static final String ADD_REFERENCE =
      """
      UPDATE version v SET part_references = coalesce(part_references, 0) + 1,
             live_references = coalesce(live_references, (NOT retained)::int),
             retained_references = coalesce(retained_references, retained::int)
       WHERE version_id = $1 AND holds_data(v)
      """;

  private static final String INSERT =
      """
      INSERT INTO part (upload_id, number, part_id, size_bytes, etag, segments, checksum, data_id,
                        data_offset, created)
      VALUES ($1, $2, $3, $4, $5, 0, $6, $7, $8, coalesce($9::timestamptz, now()))
      ON CONFLICT DO NOTHING RETURNING %s
      """
          .formatted(PART_COLUMNS);

  private static final String LIST =
      """
      SELECT p.number, p.part_id, p.data_id, p.data_offset, p.size_bytes, o.key,
             bound_headers(o.headers, o.seq, b.former_names) ->> $6::text AS data_key
        FROM upload u JOIN bucket b USING (bucket_id) JOIN part p USING (upload_id)
        LEFT JOIN version o ON o.version_id = p.data_id
       WHERE u.upload_id = $1 AND b.name = $2 AND u.key = $3 AND p.number > $4 AND p.data_id IS NOT NULL
       ORDER BY p.number LIMIT $5
      """;

  private static final String FIND_DIGESTS =
      """
      SELECT p.n, u.part_list, u.part_checksums[p.n]
        FROM version v JOIN upload u ON u.version_id = coalesce(v.layout_id, v.data_id, v.version_id), LATERAL (
          SELECT n::int, size, (sum(size) OVER (ORDER BY n) - size)::bigint AS start
            FROM unnest(v.part_sizes) WITH ORDINALITY s(size, n)) p
       WHERE v.version_id = $1 AND p.start = $2 AND p.size = $3
      """;

  private final Database db;

  PartReferenceRepository(Database db) {
    this.db = db.withGenericPlans();
  }

  /// Locks the source's key, so that a delete of the source has ended or will find the reference.
  Future<Logged<Part>> commit(ReferencePart request) {
    MultipartUploadRepository.requirePart(request.number(), request.etag());
    var target = request.upload();
    var uploadId = MultipartUploadRepository.parseId(target.uploadId());
    return db.<Logged<Part>>inTransaction(
            tx -> {
              var bucket =
                  ObjectRowMapper.lockWritableBucket(
                      tx, target.bucket(), /* byReplication= */ false);
              var uploads =
                  Database.run(
                      tx,
                      MultipartUploadRepository.FIND + " FOR SHARE OF u",
                      uploadId,
                      target.bucket(),
                      target.key());
              var head =
                  ObjectRowMapper.lockHeads(
                      tx, Stream.of(new BucketKey(target.bucket(), request.sourceKey())));
              var repeated = Database.run(tx, FIND_REPEATED, SqlIds.uuid(request.partId()));
              var sources =
                  Database.run(
                      tx,
                      FIND_SOURCE,
                      SqlIds.uuid(request.sourceId()),
                      target.bucket(),
                      request.sourceKey());
              return Future.all(bucket, uploads, head, repeated, sources)
                  .compose(_ -> {
                    var upload =
                        MultipartUploadRepository.requireOpen(uploads.result(), target.uploadId());
                    for (var row : repeated.result()) {
                      var part = MultipartUploadRepository.toPart(row);
                      return Future.succeededFuture(Logged.withoutChange(part));
                    }
                    var source =
                        sources.result().stream()
                            .findAny()
                            .orElseThrow(PartReferenceRepository::sourceGone);
                    return write(tx, toChange(request, source), upload);
                  });
            })
        .onSuccess(_ -> CrashPoint.REFERENCE_COMMITTED.hit());
  }

  private static KintsugiException sourceGone() {
    return KintsugiException.of(
        FailureCode.PRECONDITION_FAILED, "The copy source has been deleted", FailureReason.SOURCE);
  }

  private static PartCommitted toChange(ReferencePart request, Row source) {
    if (request.offset() < 0 || request.offset() + request.sizeBytes() > source.getLong(1)) {
      throw KintsugiException.invalid("The range of the part is not within its source");
    }
    var owner = SqlIds.hex(source.getUUID(0));
    return StoredObjectMapper.toStored(
        request, new PartSource(request.partId(), owner, request.offset()));
  }

  private static Future<Logged<Part>> write(SqlConnection tx, PartCommitted part, Row upload) {
    boolean encrypted = upload.getJsonObject("headers").containsKey(KEY_HEADER);
    var sequencer = new ChangeSequencer();
    return replace(tx, sequencer, part, encrypted, null)
        .compose(inserted -> {
          sequencer.addPart(part, encrypted);
          sequencer.addUsage(
              upload.getInteger("bucket_id"),
              BucketUsage.ofPart(part.sizeBytes())
                  .withExtraEntries(MultipartUploadRepository.extraEntriesOf(upload)));
          return sequencer
              .append(tx)
              .onSuccess(_ -> CrashPoint.REFERENCE_COMMITTING.hit())
              .map(_ -> sequencer.attachTo(inserted));
        });
  }

  public static Future<?> replay(SqlConnection tx, PartCommitted part, OffsetDateTime at) {
    var uploadId = SqlIds.uuid(part.uploadId());
    return DigestRows.findEncryptedUploads(tx, Stream.of(uploadId))
        .compose(
            encrypted -> replace(tx, new ChangeSequencer(), part, encrypted.test(uploadId), at));
  }

  /// Retries the transaction if a concurrent writer inserted the part first.
  ///
  /// @param created null for now
  private static Future<Part> replace(
      SqlConnection tx,
      ChangeSequencer sequencer,
      PartCommitted part,
      boolean encrypted,
      @Nullable OffsetDateTime created) {
    var source = requireNonNull(part.source());
    var uploadId = SqlIds.uuid(part.uploadId());
    var owner = SqlIds.uuid(source.dataId());
    var checksum = BodyChecksum.encode(StoredObjectMapper.fromStored(part.checksum()));
    var counted = Database.run(tx, ADD_REFERENCE, owner);
    var replaced =
        MultipartUploadRepository.deletePreviousPart(tx, sequencer, uploadId, part.number());
    var inserted =
        Database.run(
            tx,
            INSERT,
            uploadId,
            part.number(),
            SqlIds.uuid(source.partId()),
            part.sizeBytes(),
            DigestColumns.text(part.etag(), encrypted, uploadId),
            DigestColumns.text(checksum, encrypted, uploadId),
            owner,
            source.offset(),
            created);
    return Future.all(counted, replaced, inserted)
        .compose(_ -> DeadSegmentMarker.releaseParts(tx, replaced.result()))
        .map(_ ->
            inserted.result().stream()
                .map(MultipartUploadRepository::toPart)
                .findAny()
                .orElseThrow(TransactionConflictException::new));
  }

  Future<PartReferences> list(ListParts request) {
    return db.query(
            LIST,
            MultipartUploadRepository.parseId(request.uploadId()),
            request.bucket(),
            request.key(),
            request.afterNumber(),
            MultipartUploadRepository.requireMax(request.max()),
            KEY_HEADER)
        .map(rows -> new PartReferences(SqlRows.map(rows, row -> toReference(request, row))));
  }

  private static PartReference toReference(ListParts request, Row row) {
    return new PartReference(
        row.getInteger("number"),
        SqlIds.hex(row.getUUID("part_id")),
        SqlIds.hex(row.getUUID("data_id")),
        row.getLong("data_offset"),
        row.getLong("size_bytes"),
        SharedDataKeys.wrapFor(request.bucket(), request.key(), row, null));
  }

  Future<PartDigests> findDigests(FindPartDigests request) {
    return db.query(
            FIND_DIGESTS, SqlIds.uuid(request.versionId()), request.offset(), request.sizeBytes())
        .map(rows ->
            rows.stream()
                .map(PartReferenceRepository::toDigests)
                .findAny()
                .orElseGet(() -> new PartDigests(null, null)));
  }

  private static PartDigests toDigests(Row row) {
    var partList = DigestColumns.reveal(row.getString(1));
    return new PartDigests(
        MultipartPartValidator.etagAt(partList, row.getInteger(0) - 1),
        BodyChecksum.decode(DigestColumns.revealOrNull(row.getString(2))));
  }
}
