package io.kintsugi.metadata.catalog.object;

import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.catalog.db.Database;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlClient;
import java.util.Map;

/// Who may write to a bucket, given the site's role: its clients or replication, but never both.
///
/// A change of the role waits for every transaction that has read a fence. The change log of a
/// demoted site therefore holds all the writes that it will ever acknowledge.
public enum SiteWriteFence {
  OPEN,
  DEMOTED,
  REPLICA,
  /// A replica bucket that an operator may also restore.
  PAUSED;

  /// The bucket need not exist. [ObjectRowMapper#lockBuckets] reads the fence of one that does.
  public static Future<Void> pass(SqlClient tx, String bucket, boolean byReplication) {
    return Database.run(tx, "SELECT site_write_fence($1)", bucket)
        .map(rows -> {
          valueOf(rows.iterator().next().getString(0)).require(bucket, byReplication);
          return null;
        });
  }

  /// Returns whether replication writes a new version that has these attributes.
  static boolean isReplicated(Map<String, String> attributes) {
    var source = attributes.getOrDefault(ImportAttributes.SOURCE, "");
    return source.startsWith(ImportAttributes.SITE_SOURCE);
  }

  boolean admits(boolean byReplication) {
    return byReplication ? this == REPLICA || this == PAUSED : this == OPEN;
  }

  public void require(String bucket, boolean byReplication) {
    if (!admits(byReplication)) {
      throw refusal(bucket);
    }
  }

  public KintsugiException refusal(String bucket) {
    var reason =
        switch (this) {
          case OPEN -> "it is not a replica.";
          case DEMOTED -> "this site is read-only for a switch. Write to the new primary site.";
          case REPLICA, PAUSED -> "it is a read-only replica. Write to the primary site.";
        };
    var message = "Cannot change bucket " + bucket + ": " + reason;
    return KintsugiException.of(FailureCode.FORBIDDEN, message, FailureReason.READ_ONLY);
  }
}
