package io.kintsugi.metadata.catalog;

/// Compares the usage counters with what listings would return. It starts from the keys and open
/// uploads, unlike the statements that maintain the counters.
public final class BucketUsageAudit {
  /// Returns one text for each bucket whose counters are wrong or have outlived it.
  public static final String MISMATCHES =
      """
      WITH item(bucket_id, objects, bytes, part_bytes) AS (
        SELECT bucket_id, 1, size_bytes, 0::bigint FROM object WHERE NOT marker
        UNION ALL SELECT bucket_id, 1, size_bytes, 0 FROM version WHERE noncurrent AND NOT marker
        UNION ALL SELECT bucket_id, 0, size_bytes, size_bytes
                    FROM upload JOIN part USING (upload_id) WHERE state = 'open'
        UNION ALL SELECT bucket_id, -objects, -bytes, -part_bytes FROM bucket_usage)
      SELECT format('bucket %s lacks %s objects, %s bytes and %s part bytes',
                    bucket_id, sum(objects), sum(bytes), sum(part_bytes))
        FROM item GROUP BY bucket_id
      HAVING (sum(objects), sum(bytes), sum(part_bytes)) <> (0, 0, 0)
      UNION ALL
      SELECT format('deleted bucket %s has counters', bucket_id) FROM bucket_usage
       WHERE bucket_id NOT IN (SELECT bucket_id FROM bucket)
      """;

  private BucketUsageAudit() {}

  static long countMismatches(CatalogFixture catalog) {
    return catalog.sql("SELECT count(*) FROM (" + MISMATCHES + ") m");
  }
}
