package io.kintsugi.metadata.catalog.object;

/// Decides whether a write that was found in shard footers would replace a newer state of its key.
public final class LaterChangeSql {
  /// Checks whether bucket `$1` was created or key `$2` was changed after `$3`. Restriping a
  /// segment does not count as a change. Nor does a time in the future: it dates from when the
  /// clock was ahead, unless `$3` is in the future too, because the clock is now behind. Nor does
  /// the end of shared data, which the delete of another key may have caused.
  ///
  /// @param deleted the condition that selects the deleted versions of the key
  public static String of(String deleted) {
    return """
    WITH later AS (
      SELECT tstzrange($3, CASE WHEN $3 <= now() THEN now() + interval '1 hour' END, '()') AS times)
    SELECT 1 FROM later, bucket WHERE bucket_id = $1 AND coalesce(revived_at, created) <@ times
    UNION ALL
    SELECT 1 FROM later, (
        SELECT * FROM version
         WHERE version_id = (SELECT version_id FROM object WHERE bucket_id = $1 AND key = $2)
        UNION ALL SELECT * FROM version WHERE bucket_id = $1 AND key = $2 AND noncurrent
        UNION ALL SELECT * FROM version WHERE bucket_id = $1 AND key = $2 AND %s
      ) v LEFT JOIN LATERAL (
        SELECT * FROM segment WHERE write_id = v.version_id
        UNION ALL SELECT * FROM segment WHERE owner_id = v.version_id AND owner_id <> write_id
      ) s ON true
     WHERE (v.created <@ times
         OR (SELECT deleted_at FROM retained_version WHERE version_id = v.version_id) <@ times
         OR (s.deleted_at <@ times AND NOT s.restriped AND v.live_references IS NULL)
         OR (s.created <@ times AND NOT EXISTS (
              SELECT FROM segment r
               WHERE r.restriped AND r.ordinal = s.ordinal AND r.deleted_at <= s.created
                 AND r.write_id <> s.write_id AND r.owner_id = s.owner_id
                 AND (r.write_id = s.owner_id OR r.owner_id <> r.write_id))))
     LIMIT 1
    """
        .formatted(deleted);
  }

  private LaterChangeSql() {}
}
