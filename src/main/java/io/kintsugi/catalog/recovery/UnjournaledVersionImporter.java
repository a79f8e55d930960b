package io.kintsugi.catalog.recovery;

import io.kintsugi.catalog.bucket.VersioningMode;
import io.kintsugi.catalog.db.Database;
import io.kintsugi.catalog.db.SqlIds;
import io.kintsugi.catalog.object.CommitDecision.Head;
import io.kintsugi.catalog.object.CommitTransaction.Entered;
import io.kintsugi.catalog.object.ObjectRowMapper;
import io.kintsugi.catalog.object.ObjectRowMapper.BucketKey;
import io.kintsugi.catalog.object.ObjectRowMapper.LockedBucket;
import io.kintsugi.contract.catalog.CatalogJournalContract.AdoptVersion;
import io.kintsugi.contract.catalog.CatalogJournalContract.Adopted;
import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.core.JsonCodec;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Imports a version that is complete on the origins but missing from the journal. The commit is
/// dated at the start of the write, so that later versions of the key can still be imported.
final class UnjournaledVersionImporter {
  /// Checks whether bucket `$1` was created or key `$2` was changed after `$3`. Restriping a
  /// segment does not count as a change.
  private static final String LATER =
      """
      SELECT 1 FROM bucket WHERE bucket_id = $1 AND created > $3
      UNION ALL
      SELECT 1 FROM version v LEFT JOIN segment s
          ON (s.write_id = v.version_id OR s.owner_id = v.version_id)
       WHERE v.bucket_id = $1 AND v.key = $2
         AND (v.created > $3
           OR (s.died > $3 AND NOT s.relaid)
           OR (s.created > $3 AND NOT EXISTS (
                SELECT FROM segment r
                 WHERE r.relaid AND r.ordinal = s.ordinal AND r.died <= s.created
                   AND r.write_id <> s.write_id AND r.owner_id = s.owner_id
                   AND (r.write_id = s.owner_id OR r.owner_id <> r.write_id))))
       LIMIT 1
      """;

  private final SqlConnection tx;
  private final AdoptVersion version;
  private final BucketKey key;

  UnjournaledVersionImporter(SqlConnection tx, AdoptVersion version) {
    this.tx = tx;
    this.version = version;
    key = new BucketKey(version.bucket(), version.key());
  }

  Future<Adopted> run() {
    var clock = Database.run(tx, "SELECT seq FROM clock FOR UPDATE");
    var buckets = ObjectRowMapper.lockBuckets(tx, Stream.of(version.bucket()));
    var known =
        Database.run(
            tx, "SELECT 1 FROM version WHERE version_id = $1", SqlIds.uuid(version.versionId()));
    return Future.all(clock, buckets, known)
        .compose(_ -> {
          var bucket = buckets.result().get(version.bucket());
          if (bucket == null) {
            return Future.succeededFuture(new Adopted("its bucket does not exist"));
          }
          return known.result().size() > 0
              ? Future.succeededFuture(new Adopted(null))
              : unlessLater(bucket, clock.result().iterator().next());
        });
  }

  private Future<Adopted> unlessLater(LockedBucket bucket, Row clock) {
    return Database.run(tx, LATER, bucket.id(), version.key(), ChangeReplayer.time(version.began()))
        .compose(later ->
            later.size() > 0
                ? Future.succeededFuture(new Adopted("its key was modified later"))
                : enter(bucket, clock));
  }

  private Future<Adopted> enter(LockedBucket bucket, Row clock) {
    var heads =
        Database.run(tx, ObjectRowMapper.LOCK_HEADS, ObjectRowMapper.headsToLock(Stream.of(key)));
    var pastNulls = ObjectRowMapper.pastNulls(tx, Stream.of(key));
    return Future.all(heads, pastNulls)
        .compose(_ -> {
          var succession =
              bucket.versioning().succeed(head(heads.result()), pastNulls.result().get(key));
          var change =
              new Change(
                  clock.getLong(0) + 1,
                  "object-committed",
                  version.began(),
                  JsonCodec.text(entered(succession)));
          return new ChangeReplayer(tx).apply(List.of(change));
        })
        .map(_ -> new Adopted(null));
  }

  private static @Nullable Head head(RowSet<Row> rows) {
    return rows.size() == 0 ? null : ObjectRowMapper.head(rows.iterator().next());
  }

  private Entered entered(VersioningMode.Succession succession) {
    return new Entered(
        version.bucket(),
        version.key(),
        version.versionId(),
        ObjectRowMapper.kept(version.info()),
        version.segments(),
        succession.nullVersion(),
        succession.dead().stream().map(SqlIds::hex).toList());
  }
}
