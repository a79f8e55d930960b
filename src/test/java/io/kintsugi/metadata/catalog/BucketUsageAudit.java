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
        SELECT bucket_id, %1$s AS entries FROM version v WHERE deleted_seq IS NULL
        UNION ALL SELECT bucket_id, %2$s FROM upload u WHERE state = 'open'
        UNION ALL SELECT bucket_id, %2$s FROM upload u JOIN part USING (upload_id)
        UNION ALL SELECT bucket_id, -extra_entries FROM bucket_usage) extra
       WHERE NOT EXISTS (SELECT FROM usage_recount) GROUP BY bucket_id HAVING sum(entries) <> 0
      """
          .formatted(MetadataEntries.ofVersionRow("v"), MetadataEntries.ofUploadRow("u"));

  private BucketUsageAudit() {}

  static long countMismatches(CatalogFixture catalog) {
    return catalog.sql(
        "SELECT count(*) FROM (" + MISMATCHES + " UNION ALL " + EXTRA_ENTRY_MISMATCHES + ") m");
  }
}
