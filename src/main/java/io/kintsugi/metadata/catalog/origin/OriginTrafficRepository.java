package io.kintsugi.metadata.catalog.origin;

import io.kintsugi.contract.catalog.CatalogTrafficContract.ChangedTags;
import io.kintsugi.contract.catalog.CatalogTrafficContract.CompareTags;
import io.kintsugi.contract.catalog.CatalogTrafficContract.LoadTraffic;
import io.kintsugi.contract.catalog.CatalogTrafficContract.SaveTags;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.MonthlyTraffic;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;
import java.util.TreeMap;

/// Stores the monthly traffic of origins, and the checksums that they report for their files.
final class OriginTrafficRepository {
  private static final String LOAD =
      """
      SELECT requests, downloaded_bytes, uploaded_bytes, background_requests,
             background_downloaded_bytes
        FROM origin_traffic WHERE origin_id = $1 AND month = $2
      """;

  private static final String SAVE =
      """
      INSERT INTO origin_traffic AS t (origin_id, month, requests, downloaded_bytes, uploaded_bytes,
                                       background_requests, background_downloaded_bytes)
      VALUES ($1, $2, $3, $4, $5, $6, $7) ON CONFLICT (origin_id, month) DO UPDATE
         SET requests = greatest(t.requests, $3),
             downloaded_bytes = greatest(t.downloaded_bytes, $4),
             uploaded_bytes = greatest(t.uploaded_bytes, $5),
             background_requests = greatest(t.background_requests, $6),
             background_downloaded_bytes = greatest(t.background_downloaded_bytes, $7)
      """;

  private static final String SAVE_TAGS =
      """
      INSERT INTO origin_tag (origin_id, name, tag) SELECT $1, * FROM unnest($2::text[], $3::text[])
          ON CONFLICT (origin_id, name) DO UPDATE SET tag = excluded.tag, recorded = now()
      """;

  /// A recent row is kept, because its file may have been written after the listing.
  private static final String COMPARE_TAGS =
      """
      WITH listed AS (SELECT name COLLATE "C" AS name, tag
                        FROM unnest($2::text[], $3::text[]) AS l(name, tag)),
      stored AS MATERIALIZED (
        SELECT name, tag FROM origin_tag WHERE origin_id = $1 AND name > $4 AND name <= $5
      ), forgotten AS (
        DELETE FROM origin_tag
         WHERE origin_id = $1 AND name > $4 AND name <= $5
           AND recorded < now() - interval '1 hour' AND name NOT IN (SELECT name FROM listed)
      ), learned AS (
        INSERT INTO origin_tag (origin_id, name, tag)
        SELECT $1, name, tag FROM listed WHERE name NOT IN (SELECT name FROM stored)
            ON CONFLICT DO NOTHING
      )
      SELECT name FROM listed l JOIN stored s USING (name) WHERE l.tag <> s.tag
      """;

  private final Database db;

  OriginTrafficRepository(Database db) {
    this.db = db;
  }

  Future<MonthlyTraffic> load(LoadTraffic request) {
    return db.query(LOAD, request.originId(), request.month())
        .map(rows -> {
          if (rows.size() == 0) {
            return MonthlyTraffic.none(request.originId(), request.month());
          }
          var row = rows.iterator().next();
          return new MonthlyTraffic(
              request.originId(),
              request.month(),
              row.getLong(0),
              row.getLong(1),
              row.getLong(2),
              row.getLong(3),
              row.getLong(4));
        });
  }

  Future<EmptyResponse> save(MonthlyTraffic traffic) {
    return db.query(
            SAVE,
            traffic.originId(),
            traffic.month(),
            traffic.requests(),
            traffic.downloadedBytes(),
            traffic.uploadedBytes(),
            traffic.backgroundRequests(),
            traffic.backgroundDownloadedBytes())
        .map(new EmptyResponse());
  }

  Future<EmptyResponse> saveTags(SaveTags request) {
    var tags = new TreeMap<>(request.tags());
    return db.query(
            SAVE_TAGS,
            request.originId(),
            tags.keySet().toArray(String[]::new),
            tags.values().toArray(String[]::new))
        .map(new EmptyResponse());
  }

  Future<ChangedTags> compareTags(CompareTags request) {
    var tags = new TreeMap<>(request.tags());
    return db.query(
            COMPARE_TAGS,
            request.originId(),
            tags.keySet().toArray(String[]::new),
            tags.values().toArray(String[]::new),
            request.after(),
            request.until())
        .map(rows -> new ChangedTags(SqlRows.map(rows, row -> row.getString(0))));
  }
}
