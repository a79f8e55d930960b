package io.kintsugi.metadata.catalog.object;

/// SQL fragments that relate a segment to its bucket and its name.
public final class SegmentSql {
  /// Joins segment `s` to its bucket `b`, through its version or its upload.
  public static final String JOIN_OWNERS =
      " LEFT JOIN version v ON v.version_id = s.owner_id"
          + " LEFT JOIN part p ON p.part_id = s.owner_id"
          + " LEFT JOIN upload u ON u.upload_id = p.upload_id"
          + " JOIN bucket b ON b.bucket_id = coalesce(v.bucket_id, u.bucket_id)";

  /// Joins version `v`, if its data is shared, to the version `n` by which reports call that data.
  public static final String JOIN_NAME =
      " LEFT JOIN LATERAL (SELECT * FROM data_names(v.version_id, 1)"
          + " WHERE v.live_references IS NOT NULL OFFSET 0) n ON true";

  /// SQL condition: segment `c` is in a bucket with the Replicated strategy.
  public static final String IN_REPLICATED_BUCKET =
      "EXISTS (SELECT FROM segment s"
          + JOIN_OWNERS
          + " WHERE s.write_id = c.write_id AND b.strategy = 'Replicated')";

  /// Returns SQL for the id that owns the segments of a version.
  public static String ownerOf(String versionId) {
    return "(SELECT coalesce(d.data_id, d.version_id) FROM version d WHERE d.version_id = %s)"
        .formatted(versionId);
  }

  /// Returns SQL for the storage class that clients see for a version, or null for STANDARD.
  ///
  /// @param label SQL for its stored header, which is all that a store without classes reads
  public static String reportedClass(String versionId, String label) {
    return "CASE WHEN (SELECT min(name) FROM storage_class) IS NULL THEN %s ELSE reported_class(%s) END"
        .formatted(label, versionId);
  }

  private SegmentSql() {}
}
