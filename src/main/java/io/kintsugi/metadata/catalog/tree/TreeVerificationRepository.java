package io.kintsugi.metadata.catalog.tree;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.tree.CatalogTreeContract.FileRecords;
import io.kintsugi.contract.tree.CatalogTreeVerificationContract.ListCorruptFiles;
import io.kintsugi.contract.tree.CatalogTreeVerificationContract.LoadVerifications;
import io.kintsugi.contract.tree.CatalogTreeVerificationContract.SaveVerification;
import io.kintsugi.contract.tree.CatalogTreeVerificationContract.VerificationList;
import io.kintsugi.contract.tree.TreeMaintenanceContract.Verification;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;
import java.util.Objects;

/// Stores the verification progress of trees and lists their corrupt files. The progress is not
/// journaled, because a verification can start again.
public final class TreeVerificationRepository {
  private static final int MAX_PAGE_SIZE = 1_000;

  /// The lease runs on PostgreSQL's clock.
  private static final String SAVE =
      "INSERT INTO tree_verification AS v (tree, holder, lease_until, body)"
          + " VALUES ($1, $2, now() + $3 * interval '1 ms', $4::text::jsonb)"
          + " ON CONFLICT (tree) DO UPDATE SET holder = excluded.holder,"
          + " lease_until = excluded.lease_until, body = excluded.body"
          + " WHERE v.holder = excluded.holder OR v.lease_until <= now()";

  private final Database db;

  public TreeVerificationRepository(Database db) {
    this.db = db;
  }

  public Future<EmptyResponse> save(SaveVerification request) {
    var json = JsonCodec.encodeToString(request.verification());
    SqlIds.requireText("verification", json);
    return db.query(
            SAVE,
            request.verification().bucket(),
            request.holder(),
            (double) request.leaseMillis(),
            json)
        .map(rows -> {
          if (rows.rowCount() == 0) {
            throw KintsugiException.conflict(
                "Another node is verifying tree " + request.verification().bucket(),
                FailureReason.LEASE);
          }
          return new EmptyResponse();
        });
  }

  public Future<VerificationList> load(LoadVerifications request) {
    return db.query("SELECT body::text FROM tree_verification ORDER BY tree")
        .map(rows ->
            new VerificationList(
                SqlRows.map(rows, row -> JsonCodec.decode(row.getString(0), Verification.class))));
  }

  public Future<FileRecords> listCorrupt(ListCorruptFiles request) {
    return db.query(
            "SELECT "
                + FileMetadataRepository.COLUMNS
                + " FROM tree_file f WHERE f.corrupt_sha256 IS NOT NULL"
                + " AND (f.origin_id, f.path) > ($1::text, $2::text)"
                + " ORDER BY f.origin_id, f.path LIMIT $3",
            Objects.requireNonNullElse(request.afterOriginId(), ""),
            Objects.requireNonNullElse(request.afterPath(), ""),
            Math.clamp(request.max(), 1, MAX_PAGE_SIZE))
        .map(rows -> new FileRecords(SqlRows.map(rows, FileMetadataRepository::toFileRecord)));
  }
}
