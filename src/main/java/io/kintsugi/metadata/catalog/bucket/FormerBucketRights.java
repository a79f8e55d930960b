package io.kintsugi.metadata.catalog.bucket;

import io.kintsugi.common.authorization.BucketPolicyParser;
import io.kintsugi.contract.access.AccessSyntax;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.catalog.CatalogContract.CreateBucket;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.metadata.catalog.db.Database;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps the rights that were given for a bucket from opening another owner's bucket of its name.
///
/// A deletion records the credentials and access policies that name the bucket. While one of them
/// still gives another user access by that name, only the former owner and administrators can
/// create it again. Wildcards and later rights were not given for the former bucket, and do not
/// count.
///
/// A deletion also records the owner for good, because a presigned request need not expire.
public final class FormerBucketRights {
  private static final Logger LOG = LoggerFactory.getLogger(FormerBucketRights.class);
  private static final int MAX_LOGGED_HOLDERS = 20;

  private static final String RECORD =
      """
      WITH owned AS (
        INSERT INTO former_bucket_owner
        SELECT $1::text, coalesce((SELECT split_part(content, ';', 1) FROM bucket_document
                                    WHERE bucket = $1 AND kind = 'acl'), $3)
        ON CONFLICT DO NOTHING)
      SELECT record_former_bucket($1, coalesce((SELECT owner FROM bucket WHERE name = $1), $2), NULL)
      """;

  private static final String OF_ANOTHER_OWNER =
      "SELECT FROM former_bucket WHERE name = $1 AND owner IS DISTINCT FROM $2";

  /// The document is null for a grant. A group can have members at the identity provider. The key
  /// of the other site names what is replicated.
  private static final String HOLDERS =
      """
      SELECT c.kind || ' ' || c.id, CASE WHEN c.grants -> f.name IS NULL THEN c.policy END
        FROM former_bucket f JOIN access.credential c ON c.id = ANY (f.credentials)
       WHERE f.name = $1 AND c.user_name <> $2 AND NOT starts_with(c.id, $3)
         AND (c.expires IS NULL OR c.expires > now())
         AND (c.grants -> f.name IS NOT NULL OR c.policy IS NOT NULL)
      UNION ALL
      SELECT 'policy ' || p.name, p.document
        FROM former_bucket f JOIN access.identity_policy p ON p.name = ANY (f.policies)
       WHERE f.name = $1
         AND (EXISTS (SELECT FROM access.identity_user u WHERE u.name <> $2 AND p.name = ANY (u.policies))
              OR EXISTS (SELECT FROM access.identity_group g WHERE p.name = ANY (g.policies)))
      """;

  private FormerBucketRights() {}

  /// Runs before a bucket is deleted, and also for a tree.
  ///
  /// @param deleter counts as the owner of a bucket that an administrator has created
  public static Future<?> record(SqlConnection tx, String name, @Nullable String deleter) {
    return Database.run(tx, RECORD, name, deleter, Principal.ADMIN_USER);
  }

  /// Fails with FORBIDDEN if rights for a former bucket would open the new one.
  static Future<?> requireNone(RuntimeEnvironment env, SqlConnection tx, CreateBucket request) {
    var name = request.name();
    var owner = request.owner();
    if (owner == null) {
      return Future.succeededFuture();
    }
    return Database.run(tx, OF_ANOTHER_OWNER, name, owner)
        .compose(former ->
            former.size() == 0
                ? Future.succeededFuture(List.<String>of())
                : Database.run(tx, HOLDERS, name, owner, AccessSyntax.SITE_KEY_PREFIX)
                    .compose(rows -> env.compute(() -> findHolders(rows, name))))
        .compose(holders ->
            holders.isEmpty()
                ? Future.succeededFuture()
                : Future.failedFuture(refusal(name, owner, holders)));
  }

  private static List<String> findHolders(RowSet<Row> rows, String name) {
    return rows.stream()
        .filter(row ->
            row.getString(1) == null
                || BucketPolicyParser.parseAccessPolicy(row.getString(1)).allowsByName(name))
        .map(row -> row.getString(0))
        .limit(MAX_LOGGED_HOLDERS)
        .toList();
  }

  /// Only the log names the holders, because they belong to other tenants.
  private static KintsugiException refusal(String name, String user, List<String> holders) {
    LOG.info(
        "Refused a bucket name that others still have rights for bucket={} user={} holders=\"{}\"",
        name,
        user,
        String.join(", ", holders));
    return KintsugiException.forbidden(
        "Cannot create bucket "
            + name
            + ": other users still have rights that were given for an earlier bucket of this name."
            + " Choose another name, or ask an administrator to remove them; the server log lists them.");
  }
}
