package io.kintsugi.metadata.catalog.object;

import io.kintsugi.common.journal.StoredObjectMapper;
import io.kintsugi.common.sql.MisdirectedRowException;
import io.kintsugi.common.transfer.MetadataEntries;
import io.kintsugi.contract.catalog.CatalogAttributeContract.UpdateVersionAttributes;
import io.kintsugi.contract.catalog.CatalogContract.ObjectHead;
import io.kintsugi.contract.model.bucket.BucketEventType;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.changelog.ChangeKind;
import io.kintsugi.core.changelog.ObjectChanges.AttributeEvent;
import io.kintsugi.core.changelog.ObjectChanges.AttributesSet;
import io.kintsugi.metadata.catalog.changelog.ChangeSequencer;
import io.kintsugi.metadata.catalog.cluster.TrustedTime;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.Logged;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.TransactionConflictException;
import io.kintsugi.metadata.catalog.digest.DigestColumns;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper.BucketKey;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper.LockedBucket;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Changes the attributes of an object version under the lock of its key.
public final class VersionAttributeUpdater {
  /// Returns the growth in entries. The subquery does not see the update.
  private static final String UPDATE =
      """
      UPDATE version v SET attributes = $2::text::jsonb,
             initial_attribute_bytes = coalesce(initial_attribute_bytes, %s)
       WHERE version_id = $1 RETURNING %s - (SELECT %s FROM version o WHERE version_id = $1)
      """
          .formatted(
              MetadataEntries.mapBytesSql("attributes"),
              MetadataEntries.ofVersionRow("v"),
              MetadataEntries.ofVersionRow("o"));

  private final Database db;
  private final RetentionCap retentionCap;
  private final RuntimeEnvironment env;

  public VersionAttributeUpdater(Database db, RuntimeEnvironment env, RetentionCap retentionCap) {
    this.retentionCap = retentionCap;
    this.db = db;
    this.env = env;
  }

  public Future<Logged<ObjectHead>> update(UpdateVersionAttributes request, boolean byReplication) {
    SqlIds.requireText("bucket", request.bucket());
    SqlIds.requireText("key", request.key());
    // A retry after an in-doubt commit could change a version written since.
    return db.inTransactionAtMostOnce(tx -> {
      var locked = ObjectRowMapper.lockWritableBucket(tx, request.bucket(), byReplication);
      var time = TrustedTime.load(tx, env.clock().instant());
      var version = lockVersion(tx, request);
      return locked.compose(bucket ->
          time.compose(t -> version.compose(row -> update(tx, bucket, request, row, t.now()))));
    });
  }

  private static Future<Row> lockVersion(SqlConnection tx, UpdateVersionAttributes request) {
    var key = new BucketKey(request.bucket(), request.key());
    var locked = ObjectRowMapper.lockHeads(tx, Stream.of(key));
    var found =
        ObjectRepository.findVersion(
            (sql, values) -> Database.run(tx, sql, values),
            request.bucket(),
            request.key(),
            request.versionId());
    return locked.compose(heads ->
        found.map(row -> {
          if (!request.key().equals(row.getString("key"))) {
            throw new MisdirectedRowException("version");
          }
          if (heads.size() == 0) {
            // The key was created after the attempt to lock it.
            throw new TransactionConflictException();
          }
          return row;
        }));
  }

  private Future<Logged<ObjectHead>> update(
      SqlConnection tx,
      LockedBucket bucket,
      UpdateVersionAttributes request,
      Row row,
      Instant lockTime) {
    var info = ObjectRowMapper.toObjectInfo(row);
    ImportedVersionRules.requireUnchangedByClients(info.attributes(), request.values());
    var attributes = new HashMap<>(request.applyTo(info.attributes()));
    var acl = bucket.fence() == SiteWriteFence.OPEN ? null : attributes.get(VersionAttributes.ACL);
    if (acl != null && !acl.equals(info.attributes().get(VersionAttributes.ACL))) {
      attributes.put(ImportAttributes.PEER_ACL, "true");
    }
    ObjectLockDecision.requireSupported(bucket, attributes);
    ObjectLockDecision.requireRetentionKept(
        info.attributes(), attributes, lockTime, request.bypassGovernance());
    retentionCap.requireUpdate(info.attributes(), attributes, bucket.databaseTime());
    CommitDecision.requireAttributes(attributes);
    var head = ObjectRepository.toHead(request.bucket(), row, info.withAttributes(attributes));
    if (attributes.equals(info.attributes())) {
      return Future.succeededFuture(Logged.withoutChange(head));
    }
    var change =
        new AttributesSet(
            head.bucket(), head.key(), head.versionId(), attributes, toEvent(request, head));
    var sequencer = bucket.newSequencer();
    return apply(tx, sequencer, bucket.id(), change)
        .compose(_ -> sequencer.append(tx))
        .map(_ -> sequencer.attachTo(head));
  }

  /// Applies the change, and adds it and its effect on the bucket's usage to the sequencer.
  public static Future<?> apply(
      SqlConnection tx, ChangeSequencer sequencer, int bucketId, AttributesSet change) {
    return apply(tx, change)
        .map(rows -> {
          sequencer.addChange(ChangeKind.VERSION_ATTRIBUTES_SET, change);
          long growth = rows.iterator().next().getLong(0);
          if (growth != 0) {
            sequencer.addUsage(bucketId, BucketUsage.ZERO.withExtraEntries(growth));
          }
          return growth;
        });
  }

  private static @Nullable AttributeEvent toEvent(
      UpdateVersionAttributes request, ObjectHead head) {
    if (request.removedPrefixes().contains(ImportAttributes.SOURCE)) {
      return null;
    }
    var info = head.info().withAttributes(Map.of());
    return new AttributeEvent(
        eventTypeOf(request).label(),
        head.publicId() == null || head.publicId().equals(VersioningMode.NULL_ID),
        StoredObjectMapper.toStored(info));
  }

  private static BucketEventType eventTypeOf(UpdateVersionAttributes request) {
    if (request.removedPrefixes().contains(VersionAttributes.TAG_PREFIX)) {
      return request.values().isEmpty()
          ? BucketEventType.DELETE_TAGGING
          : BucketEventType.PUT_TAGGING;
    }
    if (request.removedPrefixes().contains(VersionAttributes.RETENTION_PREFIX)) {
      return BucketEventType.PUT_RETENTION;
    }
    return request.values().containsKey(VersionAttributes.LEGAL_HOLD)
        ? BucketEventType.PUT_LEGAL_HOLD
        : BucketEventType.PUT_ACL;
  }

  public static Future<RowSet<Row>> apply(SqlConnection tx, AttributesSet change) {
    var id = SqlIds.uuid(change.versionId());
    return Database.run(tx, UPDATE, id, DigestColumns.attributes(change.attributes(), id));
  }
}
