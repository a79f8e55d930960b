package io.kintsugi.metadata.catalog.tree;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.BlockChecksums;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.tree.CatalogTreeContract.FileName;
import io.kintsugi.contract.tree.CatalogTreeContract.FileRecord;
import io.kintsugi.contract.tree.CatalogTreeContract.FileRecords;
import io.kintsugi.contract.tree.CatalogTreeContract.FileRoot;
import io.kintsugi.contract.tree.CatalogTreeContract.FindFileRecords;
import io.kintsugi.contract.tree.CatalogTreeContract.GetBlockChecksums;
import io.kintsugi.contract.tree.CatalogTreeContract.GetFileRoot;
import io.kintsugi.contract.tree.CatalogTreeContract.SaveFileRecord;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// Stores the checksums of tree files and the root identities of their origins. Both can be read
/// again from the origins, so they are not journaled.
public final class FileMetadataRepository {
  private static final int MAX_FILES = 20_000;
  static final String COLUMNS =
      "f.origin_id, f.path, f.size_bytes, f.modified, f.tag, f.sha256, f.verified,"
          + " f.corrupt_sha256";

  /// The checksums in `$7`, or else those of any file whose hash is `$6`.
  static final String NEW_BLOCK_CHECKSUMS =
      "coalesce(decode($7::text, 'hex'), (SELECT block_checksums FROM tree_file"
          + " WHERE sha256 = $6 AND block_checksums IS NOT NULL LIMIT 1))";

  private final Database db;

  public FileMetadataRepository(Database db) {
    this.db = db;
  }

  public Future<FileRecords> find(FindFileRecords request) {
    CatalogErrors.requireAtMost(MAX_FILES, request.files(), "files");
    var storable = request.files().stream().filter(file -> SqlIds.isStorable(file.path())).toList();
    return db.query(
            "SELECT "
                + COLUMNS
                + " FROM unnest($1::text[], $2::text[]) AS u(origin_id, path)"
                + " JOIN tree_file f ON f.origin_id = u.origin_id AND f.path = u.path",
            storable.stream().map(FileName::originId).toArray(String[]::new),
            storable.stream().map(FileName::path).toArray(String[]::new))
        .map(rows -> new FileRecords(SqlRows.map(rows, FileMetadataRepository::toFileRecord)));
  }

  static FileRecord toFileRecord(Row row) {
    return new FileRecord(
        row.getString(0),
        row.getString(1),
        new Fingerprint(row.getLong(2), Instant.parse(row.getString(3)), row.getString(4)),
        row.getString(5),
        row.getOffsetDateTime(6).toInstant(),
        row.getString(7));
  }

  /// Saves a file's checksum. A different checksum with unchanged size and modification time is
  /// recorded as corruption, and the expected checksum is retained.
  public Future<FileRecord> save(SaveFileRecord request) {
    SqlIds.requireText("path", request.path());
    return db.query(
            "INSERT INTO tree_file AS f (origin_id, path, size_bytes, modified, tag, sha256,"
                + " block_checksums) VALUES ($1, $2, $3, $4, $5, $6, "
                + NEW_BLOCK_CHECKSUMS
                + ")"
                + " ON CONFLICT (origin_id, path) DO UPDATE SET"
                + " size_bytes = excluded.size_bytes, modified = excluded.modified,"
                + " tag = excluded.tag,"
                + " block_checksums = CASE WHEN f.size_bytes = excluded.size_bytes"
                + " AND f.modified = excluded.modified AND f.sha256 <> excluded.sha256"
                + " THEN f.block_checksums ELSE excluded.block_checksums END,"
                + " sha256 = CASE WHEN f.size_bytes = excluded.size_bytes"
                + " AND f.modified = excluded.modified THEN f.sha256 ELSE excluded.sha256 END,"
                + " verified = CASE WHEN f.size_bytes = excluded.size_bytes"
                + " AND f.modified = excluded.modified AND f.sha256 <> excluded.sha256"
                + " THEN f.verified ELSE excluded.verified END,"
                + " corrupt_sha256 = CASE WHEN f.size_bytes = excluded.size_bytes"
                + " AND f.modified = excluded.modified AND f.sha256 <> excluded.sha256"
                + " THEN excluded.sha256 END"
                + " RETURNING "
                + COLUMNS,
            toParameters(request))
        .map(rows -> toFileRecord(rows.iterator().next()));
  }

  /// Returns `$1` to `$7` of the statements that insert into `tree_file`.
  static @Nullable Object[] toParameters(SaveFileRecord file) {
    var checksums = file.checksums();
    return new @Nullable Object[] {
      file.originId(),
      file.path(),
      file.fingerprint().sizeBytes(),
      file.fingerprint().modified().toString(),
      file.fingerprint().tag(),
      file.sha256(),
      checksums == null ? null : checksums.hex()
    };
  }

  public Future<BlockChecksums> getBlockChecksums(GetBlockChecksums request) {
    return db.query(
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
