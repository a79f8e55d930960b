package io.kintsugi.metadata.catalog.bucket;

import io.kintsugi.common.authorization.AccessControlList;
import io.kintsugi.common.authorization.BucketAcl;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract.ClearUserNames;
import io.kintsugi.contract.catalog.CatalogAttributeContract.ClearedPage;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.changelog.BucketChanges.BucketDisowned;
import io.kintsugi.core.changelog.BucketChanges.BucketDocumentSet;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.ObjectChanges.AttributesSet;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.dispatch.CatalogDispatcher;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper;
import io.kintsugi.metadata.catalog.object.VersionAttributeUpdater;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.Set;
import java.util.UUID;

/// Keeps a user whom the primary has given a former user's name from inheriting on the replica.
///
/// The primary gives a name out again once nothing there names it. The replica also has what it
/// retains, keeps or has yet to delete, so it clears the name before it accepts the new user.
///
/// Policies stay as they are, so no Deny is lost. Those of open replica buckets are the primary's,
/// and the Allow statements of a deleted or closed bucket never come back into force.
public final class FormerUserRights {
  private static final int PAGE_VERSIONS = 5_000;

  private static final String PAGE =
      """
      WITH page AS (SELECT version_id, attributes ->> 'acl' AS acl, deleted_seq IS NULL OR retained AS kept
                      FROM version WHERE version_id > $1 ORDER BY version_id LIMIT %s)
      SELECT (SELECT version_id FROM page ORDER BY version_id OFFSET %s),
             ARRAY(SELECT version_id FROM page WHERE kept AND regexp_split_to_array(acl, '=[A-Z_]+,?') && $2::text[])
      """
          .formatted(PAGE_VERSIONS, PAGE_VERSIONS - 1);

  private static final String LOCK_VERSIONS =
      "SELECT v.*, bucket_label(b) AS label FROM version v JOIN bucket b USING (bucket_id)"
          + " WHERE version_id = ANY($1) AND (v.deleted_seq IS NULL OR retained)"
          + " ORDER BY version_id FOR NO KEY UPDATE OF v";

  /// An open replica bucket has the primary's present owner and ACL, which may mean the new user.
  private static final String BUCKETS =
      """
      SELECT b.bucket_id, b.name, bucket_label(b) AS label, b.owner,
             coalesce(d.content, b.deleted_documents ->> 'acl') AS acl
        FROM bucket b LEFT JOIN bucket_document d ON d.bucket = b.name AND d.kind = 'acl'
       WHERE (b.name IS NULL OR EXISTS (SELECT FROM site_bucket s WHERE s.name = b.name AND closed))
      """;

  private static final String FIND_BUCKETS =
      "SELECT bucket_id, label FROM (%s) found WHERE owner = ANY($1::text[])".formatted(BUCKETS)
          + " OR regexp_split_to_array(acl, ';|=[A-Z_]+,?') && $1::text[]";

  private static final String LOCK_BUCKET = BUCKETS + " AND b.bucket_id = $1 FOR UPDATE OF b";

  private static final String DISOWN =
      """
      WITH acl AS (DELETE FROM bucket_document
                    WHERE bucket = $1 AND kind = 'acl' AND split_part(content, ';', 1) = $2)
      UPDATE bucket SET owner = nullif(owner, $2), deleted_documents = deleted_documents -
               CASE WHEN split_part(deleted_documents ->> 'acl', ';', 1) = $2 THEN 'acl' ELSE '' END
      """
          + BucketRepository.whereNamed(/* orDeleted= */ true);

  private final Database db;
  private final CatalogDispatcher dispatcher;

  FormerUserRights(Database db, CatalogDispatcher dispatcher) {
    this.db = db;
    this.dispatcher = dispatcher;
  }

  /// The buckets come last, because a former owner's entries in objects would become grants.
  Future<ClearedPage> clear(ClearUserNames request) {
    request.users().forEach(user -> SqlIds.requireText("user", user));
    var users = Set.copyOf(request.users());
    var after = request.after() == null ? new UUID(0, 0) : SqlIds.uuid(request.after());
    return db.query(PAGE, after, users.toArray(String[]::new))
        .map(rows -> rows.iterator().next())
        .compose(page ->
            clearVersions(page.getArrayOfUUIDs(1), users)
                .compose(_ ->
                    page.getUUID(0) == null
                        ? clearBuckets(users).map(new ClearedPage(null))
                        : Future.succeededFuture(new ClearedPage(SqlIds.hex(page.getUUID(0))))));
  }

  private Future<?> clearVersions(UUID[] ids, Set<String> users) {
    if (ids.length == 0) {
      return Future.succeededFuture();
    }
    return db.inTransaction(tx -> {
      var sequencer = new ChangeSequencer();
      return Database.run(tx, LOCK_VERSIONS, (Object) ids)
          .compose(rows ->
              SequentialFutures.forEach(
                  rows.stream().toList(), row -> clearVersion(tx, sequencer, row, users)))
          .compose(_ -> append(tx, sequencer));
    });
  }

  private static Future<?> clearVersion(
      SqlConnection tx, ChangeSequencer sequencer, Row row, Set<String> users) {
    var present = ObjectRowMapper.toObjectInfo(row).attributes();
    var owner = present.get(VersionAttributes.OWNER);
    var attributes = new HashMap<>(present);
    attributes.computeIfPresent(
        VersionAttributes.ACL,
        (_, acl) -> AccessControlList.decode(acl).without(users, owner).encode());
    if (attributes.equals(present)) {
      return Future.succeededFuture();
    }
    var id = SqlIds.hex(row.getUUID("version_id"));
    var change =
        new AttributesSet(row.getString("label"), row.getString("key"), id, attributes, null);
    return VersionAttributeUpdater.apply(tx, sequencer, row.getInteger("bucket_id"), change);
  }

  private Future<?> clearBuckets(Set<String> users) {
    return db.query(FIND_BUCKETS, (Object) users.toArray(String[]::new))
        .compose(rows ->
            SequentialFutures.forEach(
                rows.stream().toList(),
                found ->
                    dispatcher.invalidateDocuments(
                        found.getString("label"),
                        db.inTransaction(tx -> clearBucket(tx, found.getInteger(0), users)))));
  }

  private static Future<Void> clearBucket(SqlConnection tx, int id, Set<String> users) {
    return Database.run(tx, LOCK_BUCKET, id)
        .compose(rows ->
            SequentialFutures.forEach(rows.stream().toList(), row -> clearBucket(tx, row, users)))
        .mapEmpty();
  }

  private static Future<?> clearBucket(SqlConnection tx, Row bucket, Set<String> users) {
    var label = bucket.getString("label");
    var acl = bucket.getValue("acl") instanceof String text ? BucketAcl.decode(text) : null;
    var sequencer = new ChangeSequencer();
    var steps = new ArrayList<Future<?>>();
    for (var user : users) {
      if (user.equals(bucket.getString("owner")) || (acl != null && user.equals(acl.owner()))) {
        var change = new BucketDisowned(label, user);
        sequencer.addChange(ChangeKind.BUCKET_DISOWNED, change);
        steps.add(disown(tx, change));
      }
    }
    if (acl != null && !users.contains(acl.owner()) && bucket.getString("name") != null) {
      var cleared = new BucketAcl(acl.owner(), acl.acl().without(users, null));
      var change =
          new BucketDocumentSet(label, BucketDocumentKind.ACL.storedName(), cleared.encode());
      sequencer.addChange(ChangeKind.BUCKET_DOCUMENT_SET, change);
      steps.add(BucketDocumentRepository.apply(tx, change));
    }
    return Future.all(steps).compose(_ -> append(tx, sequencer));
  }

  private static Future<Long> append(SqlConnection tx, ChangeSequencer sequencer) {
    return sequencer.isEmpty() ? Future.succeededFuture(0L) : sequencer.append(tx);
  }

  public static Future<?> disown(SqlConnection tx, BucketDisowned change) {
    return Database.run(tx, DISOWN, change.name(), change.user());
  }
}
