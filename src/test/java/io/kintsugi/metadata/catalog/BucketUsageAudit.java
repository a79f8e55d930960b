package io.kintsugi.metadata.catalog;

import io.kintsugi.common.transfer.MetadataEntries;

/// Compares the usage counters with what listings would return. It starts from the keys and open
/// uploads, unlike the statements that maintain the counters.
public final class BucketUsageAudit {
  /// Returns one text for each bucket whose counters are wrong or have outlived it.
  public static final String MISMATCHES =
      """
      WITH item(bucket_id, objects, bytes, part_bytes, markers, uploads, parts) AS (
        SELECT bucket_id, (NOT marker)::int, size_bytes, 0::bigint, marker::int, 0, 0 FROM object
        UNION ALL SELECT bucket_id, (NOT marker)::int, size_bytes, 0, marker::int, 0, 0
                    FROM version WHERE noncurrent
        UNION ALL SELECT bucket_id, 0, 0, 0, 0, 1, 0 FROM upload WHERE state = 'open'
        UNION ALL SELECT bucket_id, 0, size_bytes, size_bytes, 0, 0, 1
                    FROM upload JOIN part USING (upload_id) WHERE state = 'open'
        UNION ALL SELECT bucket_id, -objects, -bytes, -part_bytes, -markers, -uploads, -parts
                    FROM bucket_usage),
      lacking(bucket_id, counts) AS (
        SELECT bucket_id, ARRAY[sum(objects), sum(bytes), sum(part_bytes), sum(markers),
                                sum(uploads), sum(parts)]
          FROM item GROUP BY bucket_id)
      SELECT format('bucket %s lacks %s objects, bytes, part bytes, markers, uploads and parts',
                    bucket_id, counts)
        FROM lacking WHERE 0 <> ANY (counts)
      UNION ALL
      SELECT format('deleted bucket %s has counters', bucket_id) FROM bucket_usage
       WHERE bucket_id NOT IN (SELECT bucket_id FROM bucket)
      """;

  /// Is separate, because the schema of the previous release lacks these columns.
  private static final String EXTRA_ENTRY_MISMATCHES =
      """
      SELECT 'bucket ' || bucket_id || ' lacks ' || sum(entries) || ' extra entries' FROM (
        SELECT bucket_id, %1$s AS entries FROM version v WHERE deleted_seq IS NULL OR retained
        UNION ALL SELECT bucket_id, %2$s FROM upload u WHERE state = 'open'
        UNION ALL SELECT bucket_id, %2$s FROM upload u JOIN part USING (upload_id)
        UNION ALL SELECT bucket_id, -extra_entries FROM bucket_usage) extra
       WHERE NOT EXISTS (SELECT FROM usage_recount) GROUP BY bucket_id HAVING sum(entries) <> 0
      """
          .formatted(MetadataEntries.ofVersionRow("v"), MetadataEntries.ofUploadRow("u"));

  /// Searches for the users of all data, and compares them with the counters and the segments.
  public static final String RETAINED_MISMATCHES =
      """
      WITH used AS (
        SELECT id, bucket_id, size_bytes, sum(live) AS lives, sum(kept) AS kept, sum(part) AS parts
          FROM (SELECT coalesce(data_id, version_id), bucket_id, size_bytes,
                       (deleted_seq IS NULL)::int, (deleted_seq IS NOT NULL)::int, 0 FROM version
                 WHERE deleted_seq IS NULL OR version_id IN (SELECT version_id FROM retained_version)
                UNION ALL SELECT version_id, bucket_id, v.size_bytes, 0, 0, 1
                  FROM part p JOIN version v ON version_id = p.data_id
               ) item(id, bucket_id, size_bytes, live, kept, part)
         GROUP BY 1, 2, 3)
      SELECT format('bucket %s lacks %s retained versions and %s bytes', bucket_id, sum(kept), sum(bytes))
        FROM (SELECT bucket_id, kept, size_bytes * (lives = 0)::int AS bytes FROM used
              UNION ALL SELECT bucket_id, -retained_versions, -retained_bytes FROM bucket_usage) item
       GROUP BY bucket_id HAVING sum(kept) <> 0 OR sum(bytes) <> 0
      UNION ALL
      SELECT format('bucket %s lacks %s shared retained versions', bucket_id, sum(shared))
        FROM (SELECT bucket_id, kept - (lives = 0 AND kept > 0)::int AS shared FROM used
              UNION ALL SELECT bucket_id, -shared_retained FROM bucket_usage) item
       GROUP BY bucket_id HAVING sum(shared) <> 0
      UNION ALL
      SELECT format('bucket %s lacks %s covered versions and %s bytes', bucket_id, sum(n), sum(bytes))
        FROM (SELECT bucket_id, 1, size_bytes FROM version
               WHERE deleted_seq IS NULL AND attributes ->> 'covered' = '1'
              UNION ALL SELECT bucket_id, -covered_versions, -covered_bytes FROM bucket_usage)
             item(bucket_id, n, bytes)
       GROUP BY bucket_id HAVING sum(n) <> 0 OR sum(bytes) <> 0
      UNION ALL
      SELECT format('version %s has wrong references or segments', coalesce(id, version_id))
        FROM used FULL JOIN version ON version_id = id
        LEFT JOIN (SELECT DISTINCT owner_id FROM segment WHERE live) s ON owner_id = version_id
       WHERE version_id IS NULL OR (id IS NOT NULL AND NOT marker) <> (owner_id IS NOT NULL)
          OR live_references <> coalesce(lives, 0) OR retained_references <> coalesce(kept, 0)
          OR coalesce(part_references, 0) <> coalesce(parts, 0)
      """;

  private BucketUsageAudit() {}

  static long countMismatches(CatalogFixture catalog) {
    return catalog.sql(
        "SELECT count(*) FROM (%s UNION ALL %s UNION ALL (%s)) m"
            .formatted(MISMATCHES, EXTRA_ENTRY_MISMATCHES, RETAINED_MISMATCHES));
  }
}
