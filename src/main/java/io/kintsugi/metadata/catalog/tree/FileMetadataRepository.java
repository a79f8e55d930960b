package io.kintsugi.metadata.catalog.tree;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.origin.BlockChecksums;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.tree.CatalogTreeContract.FileName;
import io.kintsugi.contract.tree.CatalogTreeContract.FileRecord;
import io.kintsugi.contract.tree.CatalogTreeContract.FileRecords;
import io.kintsugi.contract.tree.CatalogTreeContract.FileRoot;
import io.kintsugi.contract.tree.CatalogTreeContract.FindFileRecords;
import io.kintsugi.contract.tree.CatalogTreeContract.GetBlockChecksums;
import io.kintsugi.contract.tree.CatalogTreeContract.GetFileRoot;
import io.kintsugi.contract.tree.CatalogTreeContract.Mismatch;
import io.kintsugi.contract.tree.CatalogTreeContract.SaveFileRecord;
import io.kintsugi.contract.tree.CatalogTreeVerificationContract.JournalFileRecords;
import io.kintsugi.contract.tree.CatalogTreeVerificationContract.JournaledFileRecords;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.TreeChanges.StoredFingerprint;
import io.kintsugi.core.changelog.TreeChanges.TreeFileSaved;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.db.CatalogDatabases;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.SqlConnection;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Stores and journals the checksums of tree files and the root identities of their origins.
public final class FileMetadataRepository {
  private static final int MAX_FILES = 20_000;
  static final String COLUMNS =
      "f.origin_id, f.path, f.size_bytes, f.modified, f.tag, f.sha256, f.verified,"
          + " f.corrupt_sha256, f.mismatch";

  private static final int BACKFILL_BATCH_SIZE = 1_000;

  /// Without block checksums in `$10`, takes those of any file with the same hash.
  private static final String UPSERT =
      """
      INSERT INTO tree_file AS f (origin_id, path, size_bytes, modified, tag, sha256, verified,
                                  corrupt_sha256, mismatch, block_checksums)
      VALUES ($1, $2, $3, $4, $5, $6, coalesce($7::timestamptz, now()), $8, $9,
              coalesce(decode($10::text, 'hex'), (SELECT block_checksums FROM tree_file
                WHERE sha256 = $6 AND block_checksums IS NOT NULL LIMIT 1)))
      ON CONFLICT (origin_id, path) DO UPDATE SET
        size_bytes = $3, modified = $4, tag = $5, sha256 = $6, verified = excluded.verified,
        corrupt_sha256 = $8, mismatch = $9, block_checksums = excluded.block_checksums
      RETURNING
      """
          + COLUMNS;

  private static final String TAKE_UNJOURNALED =
      """
      UPDATE tree_file f SET journaled = true
        FROM (SELECT origin_id, path FROM tree_file WHERE NOT journaled
               ORDER BY origin_id, path LIMIT $1 FOR UPDATE SKIP LOCKED) batch
       WHERE f.origin_id = batch.origin_id AND f.path = batch.path RETURNING
      """
          + COLUMNS;

  private static final String FIND =
      "SELECT %s FROM unnest($1::text[], $2::text[]) AS u(origin_id, path) %s WHERE %s"
          .formatted(COLUMNS, joinRecord("true"), hasRecord("true"));

  private final Database db;
  private final Database lookups;
  private final BatchedLookup<List<FileName>, Map<FileName, FileRecord>> recordLookup;

  FileMetadataRepository(CatalogDatabases databases) {
    db = databases.general();
    lookups = databases.lookups();
    recordLookup =
        new BatchedLookup<>(
            databases,
            (pool, _, requests) ->
                readRecords(pool, requests.stream().flatMap(List::stream).toList()));
  }

  /// Joins a file `u` with its record `f`. The lateral subquery forces an index lookup per file,
  /// even in a plan for an empty table.
  ///
  /// @param possible an SQL condition without which no file has a record
  static String joinRecord(String possible) {
    return """
    LEFT JOIN LATERAL (SELECT * FROM tree_file
      WHERE origin_id = u.origin_id AND path = u.path AND %s OFFSET 0) f ON true
    """
        .formatted(possible);
  }

  /// Whether [#joinRecord] has found a record. It raises an error if the record was lost.
  ///
  /// @param expected an SQL condition without which no file is expected to have one
  static String hasRecord(String expected) {
    return """
    CASE WHEN (f.origin_id, f.path) = (u.origin_id, u.path) THEN true
      WHEN %s THEN (SELECT report_lost_row('tree_file') FROM expected_file e
        WHERE e.origin_id = u.origin_id AND e.path = u.path) END
    """
        .formatted(expected);
  }

  public Future<FileRecords> find(FindFileRecords request) {
    var files = storable(request.files());
    return recordLookup
        .find("", files, files.size())
        .map(found -> new FileRecords(select(files, found)));
  }

  /// Returns the distinct names that can have a record.
  static List<FileName> storable(List<FileName> files) {
    CatalogErrors.requireAtMost(MAX_FILES, files, "files");
    return files.stream()
        .filter(file -> SqlIds.isStorable(file.originId()) && SqlIds.isStorable(file.path()))
        .distinct()
        .toList();
  }

  static List<FileRecord> select(List<FileName> files, Map<FileName, FileRecord> found) {
    return found.isEmpty()
        ? List.of()
        : files.stream().map(found::get).filter(Objects::nonNull).toList();
  }

  private static Future<Map<FileName, FileRecord>> readRecords(Database db, List<FileName> files) {
    return db.query(
            FIND,
            files.stream().map(FileName::originId).toArray(String[]::new),
            files.stream().map(FileName::path).toArray(String[]::new))
        .map(rows -> {
          var found = new HashMap<FileName, FileRecord>();
          for (var record : SqlRows.map(rows, FileMetadataRepository::toFileRecord)) {
            found.put(new FileName(record.originId(), record.path()), record);
          }
          return found;
        });
  }

  static FileRecord toFileRecord(Row row) {
    return toFileRecord(row, 0);
  }

  /// @param at the position of the first of the [#COLUMNS]
  static FileRecord toFileRecord(Row row, int at) {
    var mismatch = row.getString(at + 8);
    return new FileRecord(
        row.getString(at),
        row.getString(at + 1),
        new Fingerprint(
            row.getLong(at + 2), Instant.parse(row.getString(at + 3)), row.getString(at + 4)),
        row.getString(at + 5),
        row.getOffsetDateTime(at + 6).toInstant(),
        row.getString(at + 7),
        mismatch == null ? null : LabeledEnum.parse(Mismatch.class, mismatch));
  }

  /// Saves the checksum of a file that was read, as [SaveFileRecord#applyTo] describes.
  public Future<FileRecord> save(SaveFileRecord request) {
    return update(
        request.originId(),
        request.path(),
        (tx, previous) -> {
          var next = request.applyTo(previous, Instant.EPOCH);
          return next.mismatch() == null ? putIntact(tx, request, null) : put(tx, toChange(next));
        });
  }

  /// Stores an unverified checksum, unless a record with the same size and modification time
  /// exists.
  public Future<FileRecord> saveExpectedChecksum(SaveFileRecord request) {
    return update(
        request.originId(),
        request.path(),
        (tx, previous) ->
            previous != null && previous.appliesTo(request.fingerprint())
                ? Future.succeededFuture(previous)
                : putIntact(tx, request, Instant.EPOCH));
  }

  public Future<FileRecord> confirmCorruption(FileRecord seen) {
    return update(
        seen.originId(),
        seen.path(),
        (tx, current) -> {
          if (current == null
              || current.mismatch() == null
              || !current.fingerprint().equals(seen.fingerprint())
              || !Objects.equals(current.corruptSha256(), seen.corruptSha256())) {
            throw KintsugiException.conflict(
                "Cannot mark "
                    + seen.path()
                    + " as corrupt: it has changed again. Verify the tree.",
                FailureReason.FILE_CHANGED);
          }
          return put(
              tx,
              toChange(
                  new FileRecord(
                      current.originId(),
                      current.path(),
                      current.fingerprint(),
                      current.sha256(),
                      current.verified(),
                      current.corruptSha256(),
                      Mismatch.CORRUPTION)));
        });
  }

  private interface RecordUpdate {
    Future<FileRecord> apply(SqlConnection tx, @Nullable FileRecord previous);
  }

  /// A verification that finds a file unchanged adds nothing to the journal.
  private Future<FileRecord> update(String originId, String path, RecordUpdate update) {
    SqlIds.requireText("path", path);
    var lock =
        "SELECT " + COLUMNS + " FROM tree_file f WHERE origin_id = $1 AND path = $2 FOR UPDATE";
    return db.withGenericPlans()
        .inTransaction(tx ->
            Database.run(tx, lock, originId, path)
                .compose(rows -> {
                  var previous = rows.size() == 0 ? null : toFileRecord(rows.iterator().next());
                  return update
                      .apply(tx, previous)
                      .compose(saved ->
                          previous != null && differsOnlyInAge(previous, saved)
                              ? Future.succeededFuture(saved)
                              : journal(tx, List.of(saved)).map(saved));
                }));
  }

  private static boolean differsOnlyInAge(FileRecord a, FileRecord b) {
    return a.fingerprint().equals(b.fingerprint())
        && a.sha256().equals(b.sha256())
        && Objects.equals(a.corruptSha256(), b.corruptSha256())
        && a.mismatch() == b.mismatch();
  }

  /// Replaces a file's record. The caller must pass the result to [#addChange].
  ///
  /// @param verified null for now
  static Future<FileRecord> putIntact(
      SqlConnection tx, SaveFileRecord file, @Nullable Instant verified) {
    var fingerprint = file.fingerprint();
    var checksums = file.checksums();
    return Database.run(
            tx,
            UPSERT,
            file.originId(),
            file.path(),
            fingerprint.sizeBytes(),
            fingerprint.modified().toString(),
            fingerprint.tag(),
            file.sha256(),
            verified == null ? null : verified.atOffset(ZoneOffset.UTC),
            null,
            null,
            checksums == null ? null : checksums.hex())
        .map(rows -> toFileRecord(rows.iterator().next()));
  }

  /// Stores a row as the journal has it.
  public static Future<FileRecord> put(SqlConnection tx, TreeFileSaved file) {
    var fingerprint = file.fingerprint();
    return Database.run(
            tx,
            UPSERT,
            file.originId(),
            file.path(),
            fingerprint.sizeBytes(),
            fingerprint.modified().toString(),
            fingerprint.tag(),
            file.sha256(),
            file.verified().atOffset(ZoneOffset.UTC),
            file.corruptSha256(),
            file.mismatch(),
            null)
        .map(rows -> toFileRecord(rows.iterator().next()));
  }

  /// Appends records to the change log. It locks the sequence counter, so it must come last.
  private static Future<?> journal(SqlConnection tx, List<FileRecord> records) {
    var sequencer = new ChangeSequencer();
    records.forEach(record -> addChange(sequencer, record));
    return sequencer.isEmpty() ? Future.succeededFuture() : sequencer.append(tx);
  }

  static void addChange(ChangeSequencer changes, FileRecord record) {
    changes.addChange(ChangeKind.TREE_FILE_SAVED, toChange(record));
  }

  private static TreeFileSaved toChange(FileRecord record) {
    var fingerprint = record.fingerprint();
    var mismatch = record.mismatch();
    return new TreeFileSaved(
        record.originId(),
        record.path(),
        new StoredFingerprint(fingerprint.sizeBytes(), fingerprint.modified(), fingerprint.tag()),
        record.sha256(),
        record.verified(),
        record.corruptSha256(),
        mismatch == null ? null : mismatch.label());
  }

  public Future<JournaledFileRecords> journalOlderRecords(JournalFileRecords request) {
    return db.inTransaction(tx ->
        Database.run(tx, TAKE_UNJOURNALED, (long) BACKFILL_BATCH_SIZE)
            .map(rows -> SqlRows.map(rows, FileMetadataRepository::toFileRecord))
            .compose(
                records -> journal(tx, records).map(new JournaledFileRecords(records.size()))));
  }

  public Future<BlockChecksums> getBlockChecksums(GetBlockChecksums request) {
    return lookups
        .query(
            "SELECT encode(substr(block_checksums, $2, $3), 'hex') FROM tree_file"
                + " WHERE sha256 = $1 AND block_checksums IS NOT NULL LIMIT 1",
            request.sha256(),
            request.firstBlock() * BlockChecksums.CHECKSUM_BYTES + 1,
            request.blockCount() * BlockChecksums.CHECKSUM_BYTES)
        .map(rows -> {
          if (rows.size() == 0) {
            throw KintsugiException.notFound(
                "No block checksums are recorded for " + request.sha256());
          }
          return new BlockChecksums(request.firstBlock(), rows.iterator().next().getString(0));
        });
  }

  public Future<FileRoot> getRoot(GetFileRoot request) {
    return db.query("SELECT identity FROM file_root WHERE origin_id = $1", request.originId())
        .map(rows ->
            new FileRoot(
                request.originId(), rows.size() == 0 ? null : rows.iterator().next().getString(0)));
  }

  public Future<EmptyResponse> saveRoot(FileRoot root) {
    SqlIds.requireText("identity", root.identity());
    return (root.identity() == null
            ? db.query("DELETE FROM file_root WHERE origin_id = $1", root.originId())
            : db.query(
                "INSERT INTO file_root (origin_id, identity) VALUES ($1, $2)"
                    + " ON CONFLICT (origin_id) DO UPDATE SET identity = $2, detected_at = now()",
                root.originId(),
                root.identity()))
        .map(_ -> new EmptyResponse());
  }
}
