package io.kintsugi.metadata.catalog.scan;

import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.INT;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.TEXT;
import static io.kintsugi.metadata.catalog.db.UnnestParameters.Type.TIME;

import io.kintsugi.contract.catalog.CatalogScanContract.CreateScan;
import io.kintsugi.contract.catalog.CatalogScanContract.FindScan;
import io.kintsugi.contract.catalog.CatalogScanContract.Issue;
import io.kintsugi.contract.catalog.CatalogScanContract.IssuePage;
import io.kintsugi.contract.catalog.CatalogScanContract.ListIssues;
import io.kintsugi.contract.catalog.CatalogScanContract.ListScans;
import io.kintsugi.contract.catalog.CatalogScanContract.SaveScan;
import io.kintsugi.contract.catalog.CatalogScanContract.ScanRow;
import io.kintsugi.contract.catalog.CatalogScanContract.ScanRows;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.model.scan.IssueType;
import io.kintsugi.contract.model.scan.ScanState;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.PriorityCodec;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.db.UnnestParameters;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Stores scans: their definition, checkpoint and issues.
public final class ScanRepository {

  private static final int MAX_PAGE_SIZE = 1000;

  private static final String COLUMNS =
      "scan_id, definition, priority, status, state, created, ended, version";

  /// Inserts issues and adds the new ones to the scan's counts by severity.
  private static final String INSERT_ISSUES =
      """
      WITH added AS (
        INSERT INTO scan_issue (scan_id, type, severity, bucket, object, version_id, write_id,
                                description, detected)
        SELECT $1, u.* FROM unnest($2::text[], $3::int[], $4::text[], $5::text[], $6::text[],
                                   $7::text[], $8::text[], $9::timestamptz[]) AS u
        ON CONFLICT DO NOTHING
        RETURNING severity
      )
      UPDATE scan
         SET issues = (SELECT array_agg(before + (SELECT count(*) FROM added WHERE severity = n - 1)
                                        ORDER BY n)
                         FROM unnest(issues) WITH ORDINALITY AS b(before, n))
       WHERE scan_id = $1
      """;

  private final Database db;

  public ScanRepository(Database db) {
    this.db = db;
  }

  /// Not retried if the outcome is unknown, since that could create a duplicate.
  public Future<ScanRow> create(CreateScan request) {
    SqlIds.requireText("definition", request.definitionJson());
    return db.inTransactionAtMostOnce(tx ->
        Database.run(
                tx,
                "INSERT INTO scan (definition, priority) VALUES ($1, $2) RETURNING " + COLUMNS,
                request.definitionJson(),
                PriorityCodec.encode(request.priority()))
            .map(rows -> toScan(rows.iterator().next())));
  }

  /// Saves a checkpoint. A retry with the same content returns the same result.
  public Future<ScanRow> save(SaveScan request) {

    SqlIds.requireText("state", request.stateJson());
    long id = parseId(request.scanId());
    return db.inTransaction(tx ->
        Database.run(
                tx,
                "UPDATE scan SET status = $3, state = $4, version = version + 1,"
                    + " ended = CASE WHEN $5 THEN coalesce(ended, now()) END"
                    + " WHERE scan_id = $1 AND version = $2 RETURNING "
                    + COLUMNS,
                id,
                request.version(),
                request.status().toString(),
                request.stateJson(),
                request.status().isFinal())
            .compose(rows ->
                rows.size() > 0
                    ? addIssues(tx, id, request.newIssues())
                        .map(_ -> toScan(rows.iterator().next()))
                    : findAlreadySaved(tx, id, request)));
  }

  private static Future<ScanRow> findAlreadySaved(SqlConnection tx, long id, SaveScan request) {
    return Database.run(tx, "SELECT " + COLUMNS + " FROM scan WHERE scan_id = $1", id)
        .map(rows -> {
          var current = requireScan(rows, request.scanId());
          boolean isRetry =
              current.version() == request.version() + 1
                  && current.status().equals(request.status())
                  && request.stateJson().equals(current.stateJson());
          if (!isRetry) {
            throw KintsugiException.conflict(
                "Cannot save %s: expected version %s, but it was modified concurrently"
                    .formatted(request.scanId(), request.version()),
                FailureReason.SCAN);
          }
          return current;
        });
  }

  private static Future<Void> addIssues(SqlConnection tx, long id, List<Issue> issues) {
    if (issues.isEmpty()) {
      return Future.succeededFuture();
    }
    var params = new UnnestParameters(TEXT, INT, TEXT, TEXT, TEXT, TEXT, TEXT, TIME);
    for (var issue : issues) {
      SqlIds.requireText("description", issue.description());
      params.add(
          issue.type().name(),
          PriorityCodec.encode(issue.severity()),
          issue.bucket(),
          issue.object(),
          issue.versionId() == null ? "" : issue.versionId(),
          issue.writeId() == null ? "" : issue.writeId(),
          issue.description(),
          issue.detected().atOffset(ZoneOffset.UTC));
    }
    return Database.run(tx, INSERT_ISSUES, params.values(id)).mapEmpty();
  }

  public Future<ScanRow> find(FindScan request) {
    return db.query(
            "SELECT " + COLUMNS + " FROM scan WHERE scan_id = $1", parseId(request.scanId()))
        .map(rows -> requireScan(rows, request.scanId()));
  }

  public Future<ScanRows> list(ListScans request) {
    CatalogErrors.requirePageSize(request.max(), 0, MAX_PAGE_SIZE);
    var after = request.after() == null ? null : (Long) parseId(request.after());
    var sql =
        request.activeOnly()
            ? " WHERE ended IS NULL AND ($1::bigint IS NULL OR scan_id > $1) ORDER BY scan_id"
            : " WHERE ($1::bigint IS NULL OR scan_id < $1) ORDER BY scan_id DESC";
    return db.query(
            "SELECT " + COLUMNS + " FROM scan" + sql + " LIMIT $2", after, request.max() + 1L)
        .map(rows -> {
          var scans = SqlRows.map(rows, ScanRepository::toScan);
          int size = Math.min(request.max(), scans.size());
          boolean more = scans.size() > size && size > 0;
          return new ScanRows(scans.subList(0, size), more ? scans.get(size - 1).scanId() : null);
        });
  }

  public Future<IssuePage> listIssues(ListIssues request) {
    CatalogErrors.requirePageSize(request.max(), 0, MAX_PAGE_SIZE);
    long id = parseId(request.scanId());
    var scan = db.query("SELECT issues FROM scan WHERE scan_id = $1", id);
    var page =
        db.query(
            "SELECT * FROM scan_issue WHERE scan_id = $1 AND number > $2 ORDER BY number LIMIT $3",
            id,
            request.after(),
            request.max() + 1L);
    return Future.all(scan, page)
        .map(_ -> {
          if (scan.result().size() == 0) {
            throw scanNotFound(request.scanId());
          }
          var counts = scan.result().iterator().next().getArrayOfLongs("issues");
          return toIssuePage(page.result(), List.of(counts), request.max());
        });
  }

  private static IssuePage toIssuePage(RowSet<Row> page, List<Long> bySeverity, int max) {
    var issues = new ArrayList<Issue>();
    Long last = null;
    for (var row : page) {
      if (issues.size() == max) {
        return new IssuePage(issues, last, bySeverity);
      }
      issues.add(toIssue(row));
      last = row.getLong("number");
    }
    return new IssuePage(issues, null, bySeverity);
  }

  private static Issue toIssue(Row row) {
    return new Issue(
        IssueType.valueOf(row.getString("type")),
        PriorityCodec.decodeSeverity(row.getInteger("severity")),
        row.getString("bucket"),
        row.getString("object"),
        emptyToNull(row.getString("version_id")),
        emptyToNull(row.getString("write_id")),
        row.getString("description"),
        row.getOffsetDateTime("detected").toInstant());
  }

  private static @Nullable String emptyToNull(String text) {
    return text.isEmpty() ? null : text;
  }

  private static ScanRow toScan(Row row) {
    return new ScanRow(
        "scan-" + row.getLong("scan_id"),
        row.getString("definition"),
        PriorityCodec.decodePriority(row.getInteger("priority")),
        LabeledEnum.parse(ScanState.class, row.getString("status")),
        row.getString("state"),
        row.getOffsetDateTime("created").toInstant(),
        SqlRows.instantOrNull(row, "ended"),
        row.getLong("version"));
  }

  private static ScanRow requireScan(RowSet<Row> rows, String scanId) {
    if (rows.size() == 0) {
      throw scanNotFound(scanId);
    }
    return toScan(rows.iterator().next());
  }

  private static long parseId(String scanId) {
    var number = SqlIds.parseNumberedId("scan", scanId);
    if (number == null) {
      throw scanNotFound(scanId);
    }
    return number;
  }

  private static KintsugiException scanNotFound(String scanId) {
    return KintsugiException.notFound("Scan " + scanId + " does not exist", FailureReason.SCAN);
  }
}
