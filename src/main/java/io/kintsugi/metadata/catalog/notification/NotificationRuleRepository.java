package io.kintsugi.metadata.catalog.notification;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.notification.CatalogNotificationContract.BucketRules;
import io.kintsugi.contract.notification.CatalogNotificationContract.GetBucketRules;
import io.kintsugi.contract.notification.EventFilter;
import io.kintsugi.contract.notification.NotificationRule;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.UntrustedText;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.List;

/// Stores the notification rules of buckets and trees.
///
/// They are a journaled table and not a bucket document, because they refer to targets, and because
/// they must outlive their bucket until its last events have been collected.
final class NotificationRuleRepository {
  private static final int MAX_RULES = 100;
  private static final int MAX_ID_LENGTH = 255;

  private static final String FIND =
      """
      SELECT r.* FROM (SELECT name FROM bucket WHERE name = $1
                       UNION ALL SELECT name FROM tree WHERE name = $1) owner
        LEFT JOIN notification_rule r ON r.bucket = $1 ORDER BY r.position
      """;

  private static final String LOCK_OWNER =
      """
      SELECT EXISTS (SELECT FROM bucket WHERE name = $1 FOR KEY SHARE)
          OR EXISTS (SELECT FROM tree WHERE name = $1 FOR KEY SHARE)
      """;

  private static final String INSERT =
      """
      INSERT INTO notification_rule
             (bucket, position, target, rule_id, kind, arn, events, prefix, suffix)
      SELECT $1, $2, name, $4, $5, $6, $7, $8, $9 FROM notification_target WHERE name = $3
      """;

  private final Database db;
  private final EventCollector collector;

  NotificationRuleRepository(Database db, EventCollector collector) {
    this.db = db;
    this.collector = collector;
  }

  /// Collects first, which removes the rules of an earlier bucket of the same name.
  Future<BucketRules> get(GetBucketRules request) {
    SqlIds.requireText("bucket", request.bucket());
    return collector
        .collect()
        .compose(_ -> db.query(FIND, request.bucket()))
        .map(rows -> {
          if (rows.size() == 0) {
            throw CatalogErrors.bucketNotFound(request.bucket());
          }
          return new BucketRules(request.bucket(), toRules(rows));
        });
  }

  private static List<NotificationRule> toRules(RowSet<Row> rows) {
    return rows.stream()
        .filter(row -> row.getString("target") != null)
        .map(NotificationRuleRepository::toRule)
        .toList();
  }

  static NotificationRule toRule(Row row) {
    return new NotificationRule(
        row.getString("rule_id"),
        LabeledEnum.parse(NotificationRule.Kind.class, row.getString("kind")),
        row.getString("arn"),
        new EventFilter(
            List.of(row.getArrayOfStrings("events")),
            row.getString("prefix"),
            row.getString("suffix")));
  }

  Future<EmptyResponse> set(BucketRules request) {
    SqlIds.requireText("bucket", request.bucket());
    CatalogErrors.requireAtMost(MAX_RULES, request.rules(), "notification rules");
    request.rules().forEach(NotificationRuleRepository::requireValid);
    return collector
        .collect()
        .compose(_ -> db.inTransaction(tx -> replace(tx, request)))
        .map(new EmptyResponse());
  }

  private static void requireValid(NotificationRule rule) {
    SqlIds.requireText("id", rule.id());
    if (rule.id().length() > MAX_ID_LENGTH) {
      throw CatalogErrors.invalid(
          "The id of a rule must not exceed " + MAX_ID_LENGTH + " characters");
    }
    var problem = rule.filter().findProblem();
    if (problem != null) {
      throw CatalogErrors.invalid(problem);
    }
    if (rule.findTarget() == null) {
      throw CatalogErrors.invalid(
          "The destination '%s' is not of the form %s"
              .formatted(UntrustedText.truncate(rule.arn(), 200), NotificationRule.arnOf("NAME")));
    }
  }

  /// Locks the owner first, so that collections do not wait behind a transaction of the bucket.
  private static Future<?> replace(SqlConnection tx, BucketRules request) {
    var bucket = request.bucket();
    return Database.run(tx, LOCK_OWNER, bucket)
        .compose(rows -> {
          if (!rows.iterator().next().getBoolean(0)) {
            throw CatalogErrors.bucketNotFound(bucket);
          }
          return EventCollector.lock(tx);
        })
        .compose(_ -> requireUnchanged(tx, request))
        .compose(_ -> {
          var writes = new ArrayList<Future<?>>();
          writes.add(deleteAll(tx, bucket));
          for (int i = 0; i < request.rules().size(); i++) {
            writes.add(insert(tx, bucket, i, request.rules().get(i)));
          }
          writes.add(EventCollector.adjustCursor(tx));
          return Future.join(writes);
        });
  }

  private static Future<?> requireUnchanged(SqlConnection tx, BucketRules request) {
    if (request.expected() == null) {
      return Future.succeededFuture();
    }
    return Database.run(tx, FIND, request.bucket())
        .map(rows -> {
          if (!toRules(rows).equals(request.expected())) {
            throw KintsugiException.of(
                FailureCode.PRECONDITION_FAILED,
                "Cannot change the notification rules of %s: they were modified concurrently"
                    .formatted(request.bucket()));
          }
          return rows;
        });
  }

  static Future<?> deleteAll(SqlConnection tx, String bucket) {
    return Database.run(tx, "DELETE FROM notification_rule WHERE bucket = $1", bucket);
  }

  private static Future<?> insert(
      SqlConnection tx, String bucket, int position, NotificationRule rule) {
    var filter = rule.filter();
    return Database.run(
            tx,
            INSERT,
            bucket,
            position,
            rule.findTarget(),
            rule.id(),
            rule.kind().label(),
            rule.arn(),
            filter.events().toArray(String[]::new),
            filter.prefix(),
            filter.suffix())
        .map(rows -> {
          if (rows.rowCount() == 0) {
            throw CatalogErrors.invalid(
                "The destination %s does not exist. An administrator adds it with 'kintsugi notifications add %s'"
                    .formatted(rule.arn(), rule.findTarget()));
          }
          return rows;
        });
  }
}
