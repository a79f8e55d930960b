package io.kintsugi.metadata.catalog.bucket;

import io.kintsugi.metadata.catalog.db.Database;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Names at startup the buckets that a restore or the upgrade to format 5 has closed.
public final class ClosedBucketLog {
  private static final Logger LOG = LoggerFactory.getLogger(ClosedBucketLog.class);

  /// The second part finds the blocks for which `AclGeneration` voids the earlier public ACLs.
  private static final String FIND =
      """
      SELECT bucket, true FROM bucket_document WHERE kind = 'restored' AND content ^@ 'closed'
      UNION ALL
      SELECT d.bucket, false FROM bucket_document d
       WHERE kind = 'public-access-block' AND content LIKE '%Public%' AND content NOT LIKE '%Ignore%'
         AND NOT EXISTS (SELECT FROM bucket_document g WHERE g.bucket = d.bucket AND g.kind = 'acl-generation')
         AND (EXISTS (SELECT FROM bucket_document a WHERE a.bucket = d.bucket AND a.kind = 'acl'
                         AND a.content ~ '(AllUsers|AuthenticatedUsers)=')
              OR EXISTS (SELECT FROM bucket b JOIN version v USING (bucket_id) WHERE b.name = d.bucket
                            AND v.deleted_seq IS NULL AND public_acl_stamp(v.attributes) = ''))
      LIMIT 1000
      """;

  private ClosedBucketLog() {}

  public static void write(Database db) {
    db.query(FIND)
        .onSuccess(rows -> rows.forEach(row -> warn(row.getString(0), row.getBoolean(1))))
        .onFailure(
            cause -> LOG.warn("Cannot look for closed buckets cause=\"{}\"", cause.getMessage()));
  }

  private static void warn(String bucket, boolean restored) {
    if (restored) {
      LOG.warn(
          "Restored bucket is closed to all but administrators; check its policy and run"
              + " 'kintsugi buckets open BUCKET' bucket={}",
          bucket);
    } else {
      LOG.warn(
          "Public ACLs from before the upgrade no longer apply; set those again that you want, or"
              + " save the public access block again to end this warning bucket={}",
          bucket);
    }
  }
}
