package io.kintsugi.metadata.catalog.object;

import static io.kintsugi.contract.tree.TreeWriteContract.STAGING_BUCKET;

import io.kintsugi.common.encryption.EncryptionMetadata;
import io.kintsugi.common.journal.StoredObjectMapper;
import io.kintsugi.common.key.Utf8Order;
import io.kintsugi.common.transfer.MetadataEntries;
import io.kintsugi.contract.catalog.CatalogMultipartContract.AbortUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CommitPart;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CreateUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.FindUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.ListPartChecksums;
import io.kintsugi.contract.catalog.CatalogMultipartContract.ListParts;
import io.kintsugi.contract.catalog.CatalogMultipartContract.ListUploads;
import io.kintsugi.contract.catalog.CatalogMultipartContract.Part;
import io.kintsugi.contract.catalog.CatalogMultipartContract.PartChecksums;
import io.kintsugi.contract.catalog.CatalogMultipartContract.PartPage;
import io.kintsugi.contract.catalog.CatalogMultipartContract.RecordOriginal;
import io.kintsugi.contract.catalog.CatalogMultipartContract.Upload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.UploadLocation;
import io.kintsugi.contract.catalog.CatalogMultipartContract.UploadPage;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.contract.model.checksum.BodyChecksum;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.tree.TreeWriteContract.CopiedEntry;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.ObjectChanges.UploadAborted;
import io.kintsugi.core.changelog.ObjectChanges.UploadCreated;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.metadata.catalog.changelog.BucketUsageCounters;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.db.CatalogDatabases;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.Logged;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.db.TransactionConflictException;
import io.kintsugi.metadata.catalog.digest.DigestColumns;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/// Stores multipart uploads and their parts until they are completed or aborted.
public final class MultipartUploadRepository {
  static final String COLUMNS =
      "u.upload_id, u.key, u.content_type, u.headers, u.metadata, u.created, u.state,"
          + " u.version_id, u.part_list, u.attributes, b.bucket_id, b.name";

  /// Finds an upload only if its id, bucket and key all match.
  static final String FIND =
      "SELECT "
          + COLUMNS
          + " FROM upload u JOIN bucket b USING (bucket_id)"
          + " WHERE u.upload_id = $1 AND b.name = $2 AND u.key = $3";

  private static final String PARTS =
      "SELECT number, size_bytes, etag, created, checksum FROM part"
          + " WHERE upload_id = $1 AND number > $2 ORDER BY number LIMIT $3";

  /// Omits long values, such as an ACL, which no listing shows. With them a page could have 60 MB.
  private static final String LIST =
      "SELECT u.upload_id, u.key, '{}'::jsonb AS metadata, u.created, b.name, CASE WHEN"
          + " octet_length(u.content_type) < 300 THEN u.content_type END AS content_type, "
          + shortValuesOf("headers")
          + ", "
          + shortValuesOf("attributes")
          + " FROM bucket b, LATERAL (SELECT * FROM upload u WHERE u.bucket_id = b.bucket_id"
          + " AND u.state = 'open' AND u.key >= $2 AND (u.key < $3 OR $3 = '')"
          + " AND u.key >= $4 AND (u.key > $4 OR u.upload_id > $5::uuid)"
          + " AND ($8 OR NOT u.attributes ? 'import:id' OR NOT is_replica_bucket(b.name))"
          + " ORDER BY u.key, u.upload_id LIMIT $6) u"
          + " WHERE b.name BETWEEN $1 AND $7 ORDER BY u.key, u.upload_id LIMIT $6";

  private static final String LOCATE =
      "SELECT b.name, o.etag, c.tree, c.key FROM upload u JOIN bucket b USING (bucket_id)"
          + " LEFT JOIN object o USING (bucket_id, key, version_id)"
          + " LEFT JOIN upload_original c ON c.upload_id = u.upload_id"
          + " WHERE u.upload_id = $1 AND starts_with(b.name, $2) AND u.key = $3";

  /// Empty names are [CopiedEntry#SEVERAL]. Also forgets the originals of uploads that are gone.
  private static final String RECORD_ORIGINAL =
      """
      WITH forgotten AS (
        DELETE FROM upload_original WHERE upload_id IN (
          SELECT upload_id FROM upload_original c
           WHERE c.upload_id <> $1 AND (SELECT true FROM upload u WHERE u.upload_id = c.upload_id) IS NULL
             FOR UPDATE SKIP LOCKED))
      INSERT INTO upload_original AS c VALUES ($1, $2, $3)
      ON CONFLICT (upload_id) DO UPDATE SET tree = '', key = ''
       WHERE c.tree <> '' AND (c.tree, c.key) <> (excluded.tree, excluded.key)
      """;

  private static final String EXTRA_ENTRIES =
      MetadataEntries.ofUploadRow("u") + " AS extra_entries";

  /// Deletes the parts `$2` to `$3`. Measures the metadata once per upload, not once per part.
  /// Joins by `ctid`, which forces one index lookup per upload.
  private static final String DELETE_PARTS =
      """
      WITH owner AS MATERIALIZED (
        SELECT upload_id, bucket_id, %s FROM upload u WHERE upload_id = ANY($1::uuid[]))
      DELETE FROM part p USING (
        SELECT * FROM owner, LATERAL (
          SELECT ctid AS place FROM part
           WHERE upload_id = owner.upload_id AND number BETWEEN $2 AND $3 OFFSET 0) found OFFSET 0) f
       WHERE p.ctid = f.place
      RETURNING part_id, size_bytes, bucket_id, extra_entries, data_id
      """
          .formatted(EXTRA_ENTRIES);

  private static final String READ_FENCE_AND_QUOTA =
      "SELECT site_write_fence($1), EXISTS (SELECT FROM bucket WHERE name = $1 AND %s)"
          .formatted(BucketUsageCounters.HAS_QUOTA);

  /// Means open, but does not tempt a lookup by id to scan the index of open uploads.
  private static final String NOT_ENDED = "state NOT IN ('completed', 'aborted')";

  private static final SecureRandom UNGUESSABLE = new SecureRandom();
  private static final int MAX_PAGE_SIZE = 1000;
  private static final String LAST_ID = "ffffffff-ffff-ffff-ffff-ffffffffffff";
  private static final String FIRST_ID = "00000000-0000-0000-0000-000000000000";

  enum UploadState implements LabeledEnum {
    OPEN,
    COMPLETED,
    ABORTED;

    static UploadState of(Row upload) {
      return LabeledEnum.parse(UploadState.class, upload.getString("state"));
    }
  }

  private final Database db;
  private final Database lookups;
  private final RetentionCap retentionCap;
  private final RuntimeEnvironment env;

  public MultipartUploadRepository(
      CatalogDatabases databases, RuntimeEnvironment env, RetentionCap retentionCap) {
    this.retentionCap = retentionCap;
    db = databases.general();
    lookups = databases.lookups();
    this.env = env;
  }

  private static String shortValuesOf(String column) {
    return "(SELECT coalesce(jsonb_object_agg(e.key, e.value), '{}') FROM jsonb_each_text(u."
        + column
        + ") e WHERE octet_length(e.value) < 300 AND e.key <> '"
        + EncryptionMetadata.DIGESTS_MEMBER
        + "') AS "
        + column;
  }

  /// Creates an upload. Its id starts with a timestamp, so the uploads of a key sort by age.
  public Future<Logged<Upload>> create(CreateUpload request) {
    SqlIds.requireKey(request.key());
    CommitDecision.requireInfo(request.info());
    var info = request.info();
    boolean replicated = SiteWriteFence.isReplicated(info.attributes());
    var random = replicated ? UNGUESSABLE : env.random();
    var id = new UUID(env.clock().millis() << 16 | random.nextInt(0x10000), random.nextLong());
    var maps = DigestColumns.ofUpload(info, id);
    return db.withGenericPlans()
        .inTransaction(tx ->
            ObjectRowMapper.lockWritableBucket(tx, request.bucket(), replicated)
                .compose(bucket -> {
                  var sequencer = bucket.newSequencer();
                  ObjectLockDecision.requireSupported(bucket, info.attributes());
                  retentionCap.requireNewVersion(bucket, info.attributes());
                  var inserted =
                      Database.run(
                              tx,
                              "INSERT INTO upload (upload_id, bucket_id, key, content_type, headers,"
                                  + " metadata, attributes) VALUES ($1, $2, $3, $4, $5::text::jsonb,"
                                  + " $6::text::jsonb, $7::text::jsonb) ON CONFLICT DO NOTHING",
                              id,
                              bucket.id(),
                              request.key(),
                              info.contentType(),
                              maps.headers(),
                              maps.metadata(),
                              maps.attributes())
                          .onSuccess(rows -> {
                            if (rows.rowCount() > 0) {
                              sequencer.addUsage(
                                  bucket.id(),
                                  BucketUsage.UPLOAD.withExtraEntries(
                                      MetadataEntries.of(request.key(), info)));
                            }
                          });
                  var found = Database.run(tx, FIND, id, request.bucket(), request.key());
                  return inserted
                      .compose(_ -> found)
                      .compose(
                          rows -> logCreation(tx, sequencer, toUpload(rows.iterator().next())));
                }));
  }

  private static Future<Logged<Upload>> logCreation(
      SqlConnection tx, ChangeSequencer sequencer, Upload upload) {
    sequencer.addChange(ChangeKind.UPLOAD_CREATED, toChange(upload));
    return sequencer.append(tx).map(_ -> sequencer.attachTo(upload));
  }

  private static UploadCreated toChange(Upload upload) {
    return new UploadCreated(
        upload.uploadId(),
        upload.bucket(),
        upload.key(),
        StoredObjectMapper.toStored(upload.info()),
        upload.created());
  }

  public Future<Upload> find(FindUpload request) {
    var id = parseId(request.uploadId());
    return lookups
        .query(FIND, id, request.bucket(), request.key())
        .map(rows -> toUpload(requireOpen(rows, request.uploadId())));
  }

  public Future<UploadLocation> locateStaged(FindUpload request) {
    return db.query(LOCATE, parseId(request.uploadId()), STAGING_BUCKET, request.key())
        .map(rows -> rows.stream().findAny().orElseThrow(() -> uploadNotFound(request.uploadId())))
        .map(row ->
            new UploadLocation(
                row.getString(0),
                request.key(),
                DigestColumns.revealOrNull(row.getString(1)),
                row.getString(2) == null
                    ? null
                    : new CopiedEntry(row.getString(2), row.getString(3))));
  }

  public Future<EmptyResponse> recordOriginal(RecordOriginal request) {
    var original = request.original();
    SqlIds.requireText("key", original.key());
    return db.query(RECORD_ORIGINAL, parseId(request.uploadId()), original.bucket(), original.key())
        .map(_ -> new EmptyResponse());
  }

  public Future<PartPage> listParts(ListParts request) {
    var id = parseId(request.uploadId());
    return db.query(FIND, id, request.bucket(), request.key())
        .map(rows -> toUpload(requireOpen(rows, request.uploadId())))
        .compose(upload ->
            db.query(PARTS, id, request.afterNumber(), requireMax(request.max()) + 1)
                .map(rows -> toPartPage(upload, rows, request.max())));
  }

  public Future<PartChecksums> listPartChecksums(ListPartChecksums request) {
    return db.query(
            "SELECT c.checksum FROM upload, unnest(part_checksums) WITH ORDINALITY AS c(checksum, n)"
                + " WHERE version_id = (SELECT coalesce(layout_id, data_id, version_id)"
                + " FROM version WHERE version_id = $1) AND c.n > $2 ORDER BY c.n LIMIT $3",
            SqlIds.uuid(request.versionId()),
            (long) request.skip(),
            requireMax(request.max()))
        .map(rows ->
            new PartChecksums(
                SqlRows.map(
                    rows,
                    row ->
                        Objects.requireNonNull(
                            BodyChecksum.decode(DigestColumns.reveal(row.getString(0)))))));
  }

  private static PartPage toPartPage(Upload upload, RowSet<Row> rows, int max) {
    var parts = SqlRows.map(rows, MultipartUploadRepository::toPart);
    return new PartPage(upload, parts.subList(0, Math.min(max, parts.size())), parts.size() > max);
  }

  /// Hides replication's uploads from clients, who could use an id to abort one or add parts.
  public Future<UploadPage> list(ListUploads request, boolean byReplication) {
    SqlIds.requireText("prefix", request.prefix());
    var afterKey = request.afterKey() == null ? "" : request.afterKey();
    SqlIds.requireText("key marker", afterKey);
    var afterId = request.afterId() == null ? null : SqlIds.uuidOrNull(request.afterId());
    var upperBound = Utf8Order.prefixUpperBound(request.prefix());
    // A key marker without an upload id skips all uploads of that key.
    var defaultAfterId = request.afterKey() == null ? FIRST_ID : LAST_ID;
    // The staging buckets are listed as one. A dot sorts after the hyphen in their names.
    var lastBucket = request.bucket() + (request.bucket().equals(STAGING_BUCKET) ? "." : "");
    return db.query("SELECT 1 FROM bucket WHERE name = $1", request.bucket())
        .compose(rows -> {
          if (rows.size() == 0 && !request.bucket().equals(STAGING_BUCKET)) {
            throw CatalogErrors.bucketNotFound(request.bucket());
          }
          return db.query(
              LIST,
              request.bucket(),
              request.prefix(),
              upperBound == null ? "" : upperBound,
              afterKey,
              afterId == null ? UUID.fromString(defaultAfterId) : afterId,
              requireMax(request.max()) + 1,
              lastBucket,
              byReplication);
        })
        .map(rows -> {
          var uploads = SqlRows.map(rows, MultipartUploadRepository::toUpload);
          int size = Math.min(request.max(), uploads.size());
          return new UploadPage(uploads.subList(0, size), uploads.size() > request.max());
        });
  }

  /// Commits a part. Follows the global lock order: session, upload, part.
  public Future<Logged<Part>> commitPart(CommitPart request) {
    requirePart(request.number(), request.etag());
    CommitDecision.requireSegments(request.sessionId(), request.segments());
    var uploadId = parseId(request.uploadId());
    var partId = SqlIds.uuid(request.segments().getFirst().writeId());
    return db.withPlansFor(request.segments().size())
        .<Logged<Part>>inTransaction(tx -> {
          var sessions = WriteSessionRepository.lock(tx, request.sessionId());
          var bucket = Database.run(tx, READ_FENCE_AND_QUOTA, request.bucket());
          var uploads =
              Database.run(tx, FIND + " FOR SHARE OF u", uploadId, request.bucket(), request.key());
          var existing =
              Database.run(tx, "SELECT s.created FROM segment s WHERE s.write_id = $1", partId);
          var markedForDeletion =
              PackDeletionFence.findMarked(
                  tx, request.segments().stream().flatMap(segment -> segment.locations().stream()));
          var refused = WriteSessionRepository.findRefused(tx, request.segments().stream());
          return Future.all(sessions, bucket, uploads, existing, markedForDeletion, refused)
              .compose(_ -> {
                for (var row : existing.result()) {
                  return Future.succeededFuture(
                      Logged.withoutChange(
                          new Part(
                              request.number(),
                              request.sizeBytes(),
                              request.etag(),
                              row.getOffsetDateTime(0).toInstant(),
                              BodyChecksum.checksumOf(request.checksum()))));
                }
                var upload = requireOpen(uploads.result(), request.uploadId());
                CommitDecision.requireSize(
                    request.segments(),
                    EncryptionMetadata.storedBytes(
                        toUpload(upload).info().headers(), request.sizeBytes()));
                requireSession(request, sessions.result());
                if (!refused.result().isEmpty()) {
                  throw WriteSessionRepository.writeRefused();
                }
                if (!markedForDeletion.result().isEmpty()) {
                  throw PackDeletionFence.packMarkedForDeletion();
                }
                var attributes = toUpload(upload).info().attributes();
                var state = bucket.result().iterator().next();
                SiteWriteFence.valueOf(state.getString(0))
                    .require(request.bucket(), SiteWriteFence.isReplicated(attributes));
                var sequencer = new ChangeSequencer();
                if (!state.getBoolean(1)) {
                  sequencer.markWithoutQuota(upload.getInteger("bucket_id"));
                }
                return writePart(tx, sequencer, request, partId, upload);
              });
        })
        .onSuccess(_ -> CrashPoint.PART_COMMITTED.hit());
  }

  private static void requireSession(CommitPart request, RowSet<Row> sessions) {
    Long lowWatermark = sessions.size() == 0 ? null : sessions.iterator().next().getLong(1);
    var failure =
        CommitDecision.checkSession(request.sessionId(), request.segments(), lowWatermark);
    if (failure != null) {
      throw failure;
    }
  }

  static void requirePart(int number, String etag) {
    if (number < 1 || number > MultipartPartValidator.MAX_PARTS) {
      throw KintsugiException.invalid(
          "The part number must be between 1 and " + MultipartPartValidator.MAX_PARTS);
    }
    if (!MultipartPartValidator.isMd5(etag)) {
      throw KintsugiException.invalid("The part ETag must be an MD5 digest of 32 hex digits");
    }
  }

  private static void requireReplaced(CommitPart request, List<UUID> replaced) {
    var expected = request.replacedId();
    if (expected != null && !replaced.contains(SqlIds.uuid(expected))) {
      throw KintsugiException.conflict(
          "Part " + request.number() + " has been replaced", FailureReason.PART);
    }
  }

  private static Future<Logged<Part>> writePart(
      SqlConnection tx, ChangeSequencer sequencer, CommitPart request, UUID partId, Row upload) {
    var uploadId = upload.getUUID("upload_id");
    int bucketId = upload.getInteger("bucket_id");
    var segments = new SegmentRowMapper();
    segments.add(partId, request.segments());
    var missed = new MissedShardEnqueuer();
    missed.add(bucketId, request.segments());
    var replaced = deletePreviousPart(tx, sequencer, uploadId, request.number());
    boolean encrypted = upload.getJsonObject("headers").containsKey(EncryptionMetadata.KEY_HEADER);
    var inserted = insertPart(tx, request, uploadId, partId, encrypted);
    return Future.all(replaced, inserted, segments.insert(tx), missed.insert(tx))
        .compose(_ -> DeadSegmentMarker.releaseParts(tx, replaced.result()))
        .compose(_ -> {
          requireReplaced(request, replaced.result());
          sequencer.addPart(StoredObjectMapper.toStored(request), encrypted);
          sequencer.addUsage(
              bucketId,
              BucketUsage.ofPart(request.sizeBytes()).withExtraEntries(extraEntriesOf(upload)));
          sequencer.markDataWritten();
          return sequencer.append(tx);
        })
        .map(_ -> {
          CrashPoint.PART_COMMITTING.hit();
          return sequencer.attachTo(inserted.result());
        });
  }

  /// Returns only the part this transaction deleted, so concurrent writers of the same number never
  /// mark each other's segments dead by mistake.
  static Future<List<UUID>> deletePreviousPart(
      SqlConnection tx, ChangeSequencer sequencer, UUID uploadId, int number) {
    return deleteParts(tx, sequencer, List.of(uploadId), number);
  }

  /// Retries the transaction if a concurrent writer inserted the part first.
  private static Future<Part> insertPart(
      SqlConnection tx, CommitPart request, UUID uploadId, UUID partId, boolean encrypted) {
    return Database.run(
            tx,
            "INSERT INTO part (upload_id, number, part_id, size_bytes, etag, segments, checksum)"
                + " VALUES ($1, $2, $3, $4, $5, $6, $7) ON CONFLICT DO NOTHING"
                + " RETURNING number, size_bytes, etag, created, checksum",
            uploadId,
            request.number(),
            partId,
            request.sizeBytes(),
            DigestColumns.text(request.etag(), encrypted, uploadId),
            request.segments().size(),
            DigestColumns.text(BodyChecksum.encode(request.checksum()), encrypted, uploadId))
        .map(rows -> {
          if (rows.size() == 0) {
            throw new TransactionConflictException();
          }
          return toPart(rows.iterator().next());
        });
  }

  public Future<EmptyResponse> abort(AbortUpload request) {
    var uploadId = parseId(request.uploadId());
    return db.withGenericPlans()
        .inTransaction(tx ->
            Database.run(tx, FIND + " FOR UPDATE OF u", uploadId, request.bucket(), request.key())
                .compose(rows -> {
                  for (var row : rows) {
                    if (UploadState.of(row) == UploadState.ABORTED) {
                      return Future.succeededFuture(new EmptyResponse());
                    }
                  }
                  requireOpen(rows, request.uploadId());
                  return abortIfOpen(tx, List.of(uploadId)).map(new EmptyResponse());
                }));
  }

  /// Aborts those of the uploads that are still open, and returns their ids.
  public static Future<List<UUID>> abortIfOpen(SqlConnection tx, List<UUID> ids) {
    return abortWhere(
        tx, NOT_ENDED + " AND upload_id = ANY($1::uuid[])", (Object) ids.toArray(UUID[]::new));
  }

  /// Aborts uploads of a bucket with about 10,000 parts in all. Returns whether there were any.
  public static Future<Boolean> abortPage(SqlConnection tx, int bucketId) {
    var first =
        """
        upload_id = ANY(ARRAY(SELECT upload_id FROM (
          SELECT upload_id, sum(parts) OVER (ORDER BY upload_id) - parts AS before FROM (
            SELECT upload_id, (SELECT coalesce(max(number), 0) FROM part
                                WHERE upload_id = o.upload_id) AS parts
              FROM upload o WHERE state = 'open' AND bucket_id = $1
             LIMIT 1000) page) summed WHERE before < 10000))
        """;
    Database.useCustomPlans(tx);
    return abortWhere(tx, NOT_ENDED + " AND " + first, bucketId).map(aborted -> !aborted.isEmpty());
  }

  /// Aborts the uploads to a tree, which are staged under its name in internal buckets.
  public static Future<?> abortStaged(SqlConnection tx, String tree) {
    return abortWhere(
        tx,
        "state = 'open' AND starts_with(name, $1) AND starts_with(key, $2)",
        STAGING_BUCKET,
        tree + "/");
  }

  /// @param where must select only open uploads
  private static Future<List<UUID>> abortWhere(SqlConnection tx, String where, Object... values) {
    var sequencer = new ChangeSequencer();
    var sql =
        "UPDATE upload u SET state = 'aborted' FROM bucket b WHERE b.bucket_id = u.bucket_id"
            + " AND %s RETURNING upload_id, key, b.bucket_id, name, %s"
                .formatted(where, EXTRA_ENTRIES);
    return Database.run(tx, sql, values)
        .compose(rows ->
            rows.size() == 0
                ? Future.succeededFuture(List.<UUID>of())
                : discardAborted(tx, sequencer, rows)
                    .compose(_ -> sequencer.append(tx))
                    .map(_ -> SqlRows.uuids(rows)));
  }

  /// Aborts all open uploads of a bucket that is being deleted.
  public static Future<Void> abortAll(
      SqlConnection tx, ChangeSequencer sequencer, int bucketId, String bucket) {
    var sql =
        "UPDATE upload u SET state = 'aborted' WHERE bucket_id = $1 AND state = 'open'"
            + " RETURNING upload_id, key, bucket_id, $2::text AS name, "
            + EXTRA_ENTRIES;
    return Database.run(tx, sql, bucketId, bucket)
        .compose(rows -> discardAborted(tx, sequencer, rows));
  }

  private static Future<Void> discardAborted(
      SqlConnection tx, ChangeSequencer sequencer, RowSet<Row> rows) {
    if (rows.size() == 0) {
      return Future.succeededFuture();
    }
    var ids = new ArrayList<UUID>();
    for (var row : rows) {
      var id = row.getUUID("upload_id");
      ids.add(id);
      sequencer.subtractUsage(
          row.getInteger("bucket_id"),
          BucketUsage.UPLOAD.withExtraEntries(row.getLong("extra_entries")));
      sequencer.addChange(
          ChangeKind.UPLOAD_ABORTED,
          new UploadAborted(row.getString("name"), row.getString("key"), SqlIds.hex(id)));
    }
    return deleteParts(tx, sequencer, ids, null)
        .compose(parts -> DeadSegmentMarker.releaseParts(tx, parts));
  }

  static Future<List<UUID>> removeParts(
      SqlConnection tx, ChangeSequencer sequencer, UUID uploadId) {
    return deleteParts(tx, sequencer, List.of(uploadId), null);
  }

  /// Deletes one or all parts of the uploads, subtracts them from their bucket's usage, releases
  /// the data that they refer to and returns their ids.
  private static Future<List<UUID>> deleteParts(
      SqlConnection tx, ChangeSequencer sequencer, List<UUID> uploads, @Nullable Integer number) {
    return Database.run(
            tx,
            DELETE_PARTS,
            uploads.toArray(UUID[]::new),
            number == null ? 0 : number,
            number == null ? Integer.MAX_VALUE : number)
        .compose(rows -> {
          rows.forEach(row ->
              sequencer.subtractUsage(
                  row.getInteger(2),
                  BucketUsage.ofPart(row.getLong(1)).withExtraEntries(row.getLong(3))));
          var owners = rows.stream().map(row -> row.getUUID(4)).filter(Objects::nonNull).toList();
          return DeadSegmentMarker.releasePartData(tx, owners, sequencer).map(SqlRows.uuids(rows));
        });
  }

  static long extraEntriesOf(Row upload) {
    return MetadataEntries.of(upload.getString("key"), toUpload(upload).info());
  }

  static UUID parseId(String uploadId) {
    var id = SqlIds.uuidOrNull(uploadId);
    if (id == null) {
      throw uploadNotFound(uploadId);
    }
    return id;
  }

  static KintsugiException uploadNotFound(String uploadId) {
    return KintsugiException.notFound(
        "Upload " + uploadId + " does not exist or has ended", FailureReason.UPLOAD);
  }

  static Row requireOpen(RowSet<Row> rows, String uploadId) {
    for (var row : rows) {
      if (UploadState.of(row) == UploadState.OPEN) {
        return row;
      }
    }
    throw uploadNotFound(uploadId);
  }

  static int requireMax(int max) {
    CatalogErrors.requirePageSize(max, 0, MAX_PAGE_SIZE);
    return max;
  }

  static Upload toUpload(Row row) {
    var created = row.getOffsetDateTime("created").toInstant();
    var info =
        new ObjectInfo(
            0,
            "",
            row.getString("content_type"),
            ObjectRowMapper.toStringMap(row.getJsonObject("headers")),
            ObjectRowMapper.toStringMap(row.getJsonObject("metadata")),
            created,
            ObjectRowMapper.toStringMap(row.getJsonObject("attributes")));
    return new Upload(
        SqlIds.hex(row.getUUID("upload_id")),
        row.getString("name"),
        row.getString("key"),
        info,
        created);
  }

  static Part toPart(Row row) {
    return new Part(
        row.getInteger("number"),
        row.getLong("size_bytes"),
        DigestColumns.reveal(row.getString("etag")),
        row.getOffsetDateTime("created").toInstant(),
        BodyChecksum.checksumOf(
            BodyChecksum.decode(DigestColumns.revealOrNull(row.getString("checksum")))));
  }
}
