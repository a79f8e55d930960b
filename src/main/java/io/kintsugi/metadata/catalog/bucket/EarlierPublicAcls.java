package io.kintsugi.metadata.catalog.bucket;

import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.vertx.core.Future;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Lets the operator decide on the public ACLs from before format 5 while `s3.public_acls` is on.
///
/// 1.0.0-rc.3 stored public entries whether or not that setting was on, and did not record it. The
/// buckets in which it mattered keep the initial block until a start accepts the risk
/// `wider-access`, or until their entries are void: after a start with the setting off, or a change
/// of their block.
public final class EarlierPublicAcls {
  private static final Logger LOG = LoggerFactory.getLogger(EarlierPublicAcls.class);

  private EarlierPublicAcls() {}

  /// Runs now and after each rebuild. After a failure, the buckets stay closed.
  ///
  /// @param keep whether the operator wants the entries to apply
  public static Future<?> start(Database db, RuntimeEnvironment env, boolean keep) {
    env.bus()
        .subscribe(
            CatalogJournalContract.FENCE_CHANGED,
            fence -> {
              if (fence.isUnfenced()) {
                decide(db, keep);
              }
            });
    return decide(db, keep);
  }

  private static Future<?> decide(Database db, boolean keep) {
    Future<?> done =
        keep
            ? db.query("DELETE FROM earlier_public_acl")
            : db.query("SELECT name FROM undecided_public_acl ORDER BY name LIMIT 100")
                .onSuccess(rows -> {
                  if (rows.size() > 0) {
                    LOG.warn(
                        "Public ACLs are ignored in these buckets. If s3.public_acls was on before"
                            + " the upgrade, start once with --accept-risk wider-access; otherwise"
                            + " start once with the setting off buckets={}",
                        SqlRows.map(rows, row -> row.getString(0)));
                  }
                });
    return done.onFailure(
            cause -> LOG.warn("Cannot check earlier public ACLs cause=\"{}\"", cause.getMessage()))
        .otherwiseEmpty();
  }
}
