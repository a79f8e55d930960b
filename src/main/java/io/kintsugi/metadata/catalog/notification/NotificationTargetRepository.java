package io.kintsugi.metadata.catalog.notification;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.notification.CatalogNotificationContract;
import io.kintsugi.contract.notification.CatalogNotificationContract.BacklogPage;
import io.kintsugi.contract.notification.CatalogNotificationContract.DeleteTarget;
import io.kintsugi.contract.notification.CatalogNotificationContract.ListTargets;
import io.kintsugi.contract.notification.CatalogNotificationContract.QueuedEvent;
import io.kintsugi.contract.notification.CatalogNotificationContract.ReadBacklog;
import io.kintsugi.contract.notification.CatalogNotificationContract.RecordDelivery;
import io.kintsugi.contract.notification.CatalogNotificationContract.SaveTarget;
import io.kintsugi.contract.notification.CatalogNotificationContract.StoredTarget;
import io.kintsugi.contract.notification.CatalogNotificationContract.TargetList;
import io.kintsugi.contract.notification.CatalogNotificationContract.TargetStatus;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.db.SynchronousReplication;
import io.kintsugi.metadata.catalog.digest.DigestDocuments;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;

/// Stores notification targets, and hands out their backlogs.
final class NotificationTargetRepository {
  private static final int MAX_TARGETS = 50;

  /// The most events in a batch. A page ends with the batch that reaches this number.
  static final int PAGE_EVENTS = 100;

  /// Whether the target `t` permits a rule that the given user has set, or null for administrators.
  /// An anonymous caller has an empty name.
  static final String PERMITS =
      "(%1$s IS NULL OR %1$s = ANY(t.users) OR (%1$s <> '' AND '*' = ANY(t.users)))";

  private static final String DELETE_FORBIDDEN_RULES =
      "DELETE FROM notification_rule r USING notification_target t"
          + " WHERE t.name = $1 AND r.target = $1 AND NOT "
          + PERMITS.formatted("r.set_by");

  private static final String LIST =
      """
      SELECT t.*, coalesce(s.pending, 0) AS pending, coalesce(s.delivered, 0) AS delivered,
             coalesce(s.dropped, 0) AS dropped, s.delivered_at, s.dropped_at, s.drop_reason, s.error,
             (SELECT count(DISTINCT bucket) FROM notification_rule WHERE target = t.name) AS buckets,
             (SELECT queued_at FROM notification_outbox WHERE target = t.name
               ORDER BY last_seq LIMIT 1) AS pending_since
        FROM notification_target t LEFT JOIN notification_status s ON s.target = t.name
       ORDER BY t.name
      """;

  private static final String UPSERT =
      """
      INSERT INTO notification_target
             (name, endpoint, has_token, secrets, enabled, max_backlog, users)
      VALUES ($1, $2, $3, $4, $5, $6, $7)
      ON CONFLICT (name) DO UPDATE
         SET endpoint = $2, has_token = $3, secrets = $4, enabled = $5, max_backlog = $6, users = $7
      """;

  private static final String DUE =
      "SELECT name FROM notification_target t JOIN notification_status s ON s.target = t.name"
          + " WHERE enabled AND pending > 0";

  /// Waits for the standby, so that a failover cannot undo a change that a receiver has seen.
  private static final String READ_BACKLOG =
      """
      SELECT t.*, q.tenant, o.last_seq, o.events, %s
        FROM notification_target t, (
          SELECT tenant FROM notification_queue
           WHERE target = $1 AND pending > 0 AND tenant <> ALL($3)
           ORDER BY tenant <= $2, tenant LIMIT 1) q, LATERAL (
          SELECT last_seq, events, sum(size) OVER (ORDER BY last_seq) - size AS before FROM (
            SELECT last_seq, size, events FROM notification_outbox
             WHERE target = $1 AND tenant = q.tenant ORDER BY last_seq LIMIT %2$d) oldest) o
       WHERE t.name = $1 AND t.enabled AND o.before < %2$d ORDER BY o.last_seq
      """
          .formatted(SynchronousReplication.AWAIT_STANDBY, PAGE_EVENTS);

  /// Locks the status before the queue, as [EventRouter] does.
  private static final String FINISH_PAGE =
      """
      WITH removed AS (
        DELETE FROM notification_outbox WHERE target = $1 AND tenant = $5 AND last_seq <= $2
        RETURNING size
      ), page AS (
        SELECT sum(size) AS events, least(sum(size), $3::int) AS rejected FROM removed
      ), status AS (
        UPDATE notification_status SET
               pending = pending - events, delivered = delivered + events - rejected,
               dropped = dropped + rejected, error = NULL,
               delivered_at = CASE WHEN events > rejected THEN now() ELSE delivered_at END,
               dropped_at = CASE WHEN rejected > 0 THEN now() ELSE dropped_at END,
               drop_reason = CASE WHEN rejected > 0 THEN $4 ELSE drop_reason END
          FROM page WHERE target = $1 AND events > 0
        RETURNING events
      )
      UPDATE notification_queue SET pending = pending - events
        FROM status WHERE target = $1 AND tenant = $5
      RETURNING
      """
          + Database.asyncCommitIf("true");

  /// A target that stays down causes no further writes.
  private static final String RECORD_ERROR =
      "UPDATE notification_status SET error = $2 WHERE target = $1 AND error IS DISTINCT FROM $2";

  private final Database db;

  NotificationTargetRepository(Database db) {
    this.db = db;
  }

  Future<TargetList> list(ListTargets request) {
    return db.query(LIST)
        .map(rows -> new TargetList(SqlRows.map(rows, NotificationTargetRepository::toStatus)));
  }

  private static StoredTarget toTarget(Row row) {
    return new StoredTarget(
        row.getString("name"),
        row.getString("endpoint"),
        row.getBoolean("has_token"),
        row.getString("secrets"),
        row.getBoolean("enabled"),
        row.getInteger("max_backlog"),
        List.of(row.getArrayOfStrings("users")));
  }

  private static TargetStatus toStatus(Row row) {
    return new TargetStatus(
        toTarget(row),
        row.getLong("buckets"),
        row.getLong("pending"),
        row.getLong("delivered"),
        row.getLong("dropped"),
        SqlRows.instantOrNull(row, "pending_since"),
        SqlRows.instantOrNull(row, "delivered_at"),
        SqlRows.instantOrNull(row, "dropped_at"),
        row.getString("drop_reason"),
        row.getString("error"));
  }

  Future<EmptyResponse> save(SaveTarget request) {
    var target = request.target();
    return db.inTransaction(tx ->
            EventCollector.lock(tx)
                .compose(_ -> Database.run(tx, "SELECT name, secrets FROM notification_target"))
                .compose(rows -> {
                  var secrets = new HashMap<String, String>();
                  rows.forEach(row -> secrets.put(row.getString(0), row.getString(1)));
                  requireSavable(request, secrets);
                  return Database.run(
                      tx,
                      UPSERT,
                      target.name(),
                      target.endpoint(),
                      target.hasToken(),
                      target.secrets(),
                      target.enabled(),
                      target.maxBacklog(),
                      target.users().toArray(String[]::new));
                })
                .compose(_ -> Database.run(tx, DELETE_FORBIDDEN_RULES, target.name()))
                .compose(_ -> EventCollector.adjustCursor(tx)))
        .map(new EmptyResponse());
  }

  /// Each encryption has a new nonce, so the secrets identify a version of the target.
  private static void requireSavable(SaveTarget request, Map<String, String> secretsByName) {
    var name = request.target().name();
    var stored = secretsByName.get(name);
    if (!Objects.equals(stored, request.replacedSecrets())
        && !request.target().secrets().equals(stored)) {
      throw KintsugiException.conflict(
          request.replacedSecrets() == null
              ? "A notification target named '" + name + "' already exists"
              : "Another request has changed the notification target '" + name + "'. Try again.");
    }
    if (stored == null && secretsByName.size() >= MAX_TARGETS) {
      throw KintsugiException.conflict(
          "There are " + MAX_TARGETS + " notification targets. Remove one first.");
    }
  }

  Future<EmptyResponse> delete(DeleteTarget request) {
    var name = request.name();
    SqlIds.requireText("name", name);
    return db.inTransaction(tx ->
            EventCollector.lock(tx)
                .compose(_ ->
                    Database.run(
                        tx,
                        "SELECT DISTINCT bucket FROM notification_rule WHERE target = $1"
                            + " ORDER BY 1 LIMIT 10",
                        name))
                .compose(users -> {
                  if (users.size() > 0 && !request.force()) {
                    throw KintsugiException.conflict(
                        "Cannot remove the notification target '%s': rules of %s name it. Remove them first, or force the removal."
                            .formatted(name, String.join(", ", SqlRows.strings(users))));
                  }
                  return Database.run(tx, "DELETE FROM notification_target WHERE name = $1", name);
                })
                .compose(deleted -> {
                  if (deleted.rowCount() == 0) {
                    throw CatalogNotificationContract.targetNotFound(name);
                  }
                  return EventCollector.adjustCursor(tx);
                }))
        .map(new EmptyResponse());
  }

  Future<List<String>> listDue() {
    return db.query(DUE).map(SqlRows::strings);
  }

  Future<BacklogPage> readBacklog(ReadBacklog request) {
    var skipped = request.skipped().toArray(String[]::new);
    return db.query(READ_BACKLOG, request.target(), request.afterTenant(), skipped)
        .map(rows -> {
          var events = new ArrayList<QueuedEvent>();
          StoredTarget target = null;
          var tenant = "";
          long lastSeq = 0;
          for (var row : rows) {
            target = target == null ? toTarget(row) : target;
            tenant = row.getString("tenant");
            lastSeq = row.getLong("last_seq");
            var batch = DigestDocuments.revealEvents(row.getString("events"));
            events.addAll(JsonCodec.decode(batch, EventRouter.EventBatch.class).events());
          }
          return new BacklogPage(target, tenant, events, lastSeq);
        });
  }

  /// If a power failure undoes the commit, the page is delivered again.
  Future<EmptyResponse> recordDelivery(RecordDelivery request) {
    var recorded =
        request.lastSeq() == null
            ? db.query(RECORD_ERROR, request.target(), request.error())
            : db.query(
                FINISH_PAGE,
                request.target(),
                request.lastSeq(),
                request.rejected(),
                request.error(),
                request.tenant());
    return recorded.map(new EmptyResponse());
  }
}
