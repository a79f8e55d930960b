package io.kintsugi.metadata.catalog.bucket;

import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.SetBucketDocument;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.metadata.catalog.db.Database;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Voids the public ACL entries that a node ignores because `s3.public_acls` is off, so that
/// turning the setting on publishes nothing.
///
/// They were stored by 1.0.0-rc.3, or while the setting was on. Each bucket that has one and no
/// block of its own gets a new `AclGeneration`. A replica bucket gets it from its primary.
public final class IgnoredAclSweep {
  private static final Logger LOG = LoggerFactory.getLogger(IgnoredAclSweep.class);
  private static final Duration RETRY_DELAY = Duration.ofSeconds(5);

  /// Returns each bucket with its stored generation.
  private static final String FIND =
      "SELECT name, generation FROM default_public_acl WHERE site_write_fence(name) = 'OPEN'";

  private IgnoredAclSweep() {}

  /// Runs in the background, now and after each rebuild, until it has succeeded.
  public static void start(Database db, RuntimeEnvironment env) {
    env.bus().subscribe(CatalogJournalContract.FENCE_CHANGED, _ -> sweep(db, env));
    sweep(db, env);
  }

  private static void sweep(Database db, RuntimeEnvironment env) {
    db.query(FIND)
        .compose(rows -> SequentialFutures.forEach(rows.stream().toList(), row -> renew(env, row)))
        .onFailure(cause -> {
          LOG.debug("Public ACLs not voided yet error={}", KintsugiException.from(cause).text());
          env.after(RETRY_DELAY, () -> sweep(db, env));
        });
  }

  /// Fails if the owner has changed the block meanwhile, and with it the generation.
  private static Future<?> renew(RuntimeEnvironment env, Row row) {
    var id = "%016x".formatted(env.random().nextLong());
    var request =
        new SetBucketDocument(
            row.getString(0), BucketDocumentKind.ACL_GENERATION, id, row.getString(1));
    return env.bus().request(CatalogAttributeContract.SET_BUCKET_DOCUMENT, request);
  }
}
