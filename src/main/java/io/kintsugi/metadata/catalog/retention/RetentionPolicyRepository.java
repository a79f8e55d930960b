package io.kintsugi.metadata.catalog.retention;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.journal.StoredPolicyCodec;
import io.kintsugi.contract.retention.RetentionContract.ChangeRetentionPolicy;
import io.kintsugi.contract.retention.RetentionContract.GetRetentionPolicy;
import io.kintsugi.contract.retention.RetentionContract.RetentionBuckets;
import io.kintsugi.contract.retention.RetentionPolicy;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.contract.retention.TransitionContract.TransitionWarnings;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.metadata.catalog.changelog.JournaledTables;
import io.kintsugi.metadata.catalog.db.AdvisoryLocks;
import io.kintsugi.metadata.catalog.db.CatalogErrors;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper;
import io.kintsugi.metadata.catalog.object.SiteWriteFence;
import io.kintsugi.metadata.catalog.quota.DocumentQuota;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Stores expiry policies as journaled rows of the `policy` table: `retention` for the global
/// policy and `retention/BUCKET` for a bucket.
///
/// A change takes an exclusive lock that each page of a sweep holds in shared mode. Once a change
/// has been acknowledged, nothing is deleted under the previous rules.
public final class RetentionPolicyRepository {
  /// For a journal that ends between the deletion of a bucket and that of its policy.
  public static final String DELETE_ORPHANED =
      "DELETE FROM policy p WHERE starts_with(p.name, 'retention/')"
          + " AND NOT EXISTS (SELECT FROM bucket b WHERE 'retention/' || b.name = p.name)";

  /// Shares a namespace with bucket names, which cannot contain a slash.
  static final String LOCK = "retention/";

  private static final String FIND = "SELECT json FROM policy WHERE name = $1";
  private static final String SAVE =
      "INSERT INTO policy (name, json, version) VALUES ($1, $2, $3) ON CONFLICT (name) DO UPDATE SET json = $2, version = $3";

  private static final String SAVE_APPROVALS =
      """
      UPDATE policy SET permitted_classes = $2, accepted_classes = $3
       WHERE name = $1 AND (permitted_classes <> $2 OR accepted_classes <> $3)
      """;

  /// Keeps the marks of the unchanged rules `$2`, and adds `$3`.
  private static final String MARK_RESTORED =
      """
      UPDATE policy SET restored_rules = ARRAY(
               SELECT id FROM unnest(restored_rules) id WHERE id = ANY($2::text[])) || $3::text[]
       WHERE name = $1 AND cardinality(restored_rules || $3::text[]) > 0
      """;

  private static final String FIND_RESTORED =
      """
      SELECT restored_rules FROM policy WHERE name IN ('retention', $1) AND rules_digest IS NOT NULL
       ORDER BY name = $1 DESC LIMIT 1
      """;

  /// Any rule of its own exempts a bucket from the global ones.
  private static final RetentionRule EXEMPTION =
      new RetentionRule(
          "exempt-after-restore",
          /* enabled= */ false,
          "",
          null,
          null,
          0,
          /* removeDeleteMarkers= */ true,
          null,
          null,
          null,
          false);

  private static final String LIST_BUCKETS =
      """
      SELECT b.name, p.rules_digest IS NOT NULL
        FROM bucket b LEFT JOIN policy p ON p.name = 'retention/' || b.name
       WHERE NOT starts_with(b.name, '.') ORDER BY b.name
      """;

  /// Backups and journal snapshots contain the rules of all buckets, so each owner's are limited.
  private static final long MAX_BYTES_PER_OWNER = 4 << 20;

  /// A policy of this size does not count. The number of buckets limits those.
  private static final int MAX_UNCOUNTED_BYTES = 8 << 10;

  private static final String SUM_OTHERS_OF_OWNER =
      """
      SELECT coalesce(sum(octet_length(p.json)), 0) FROM policy p, bucket_document d, bucket_document own
       WHERE starts_with(p.name, 'retention/') AND octet_length(p.json) > $2
         AND d.bucket = split_part(p.name, '/', 2) COLLATE "C" AND d.kind = 'acl' AND d.bucket <> $1
         AND own.bucket = $1 AND own.kind = 'acl'
         AND split_part(d.content, ';', 1) = split_part(own.content, ';', 1)
      """;

  private final Database db;
  private final RuntimeEnvironment env;

  public RetentionPolicyRepository(Database db, RuntimeEnvironment env) {
    this.db = db;
    this.env = env;
  }

  public Future<RetentionPolicy> get(GetRetentionPolicy request) {
    return db.inTransaction(tx -> lockBucketAndLoad(tx, request.bucket()));
  }

  public Future<RetentionPolicy> preview(ChangeRetentionPolicy change) {
    return inspect(change, (next, _) -> next, Function.identity());
  }

  Future<TransitionWarnings> checkTransitions(ChangeRetentionPolicy change) {
    return inspect(
            change,
            (next, review) ->
                review.listWarnings(next.rules(), review.approve(next.rules(), change.author())),
            _ -> List.<String>of())
        .map(TransitionWarnings::new);
  }

  /// Validates a change, except for its risks, and maps the policy that it would give.
  private <T> Future<T> inspect(
      ChangeRetentionPolicy change,
      BiFunction<RetentionPolicy, TransitionReview, T> withTransitions,
      Function<RetentionPolicy, T> withoutTransitions) {
    return get(new GetRetentionPolicy(change.bucket()))
        .compose(current ->
            env.compute(() -> apply(current, change))
                .compose(next -> {
                  if (!next.hasTransitions()) {
                    return Future.succeededFuture(withoutTransitions.apply(next));
                  }
                  return db.inTransaction(tx ->
                          TransitionReviewQuery.load(env, tx, change.bucket(), current.rules()))
                      .compose(review ->
                          env.compute(() -> {
                            if (change.author() != null) {
                              review.requireUsable(next.rules(), change.author());
                            }
                            return withTransitions.apply(next, review);
                          }));
                }));
  }

  public Future<RetentionPolicy> change(ChangeRetentionPolicy change) {
    return change(change, /* fromBackup= */ false);
  }

  /// Like [#change], and marks the new and changed rules as restored.
  Future<RetentionPolicy> restore(ChangeRetentionPolicy change) {
    return change(change, /* fromBackup= */ true);
  }

  private Future<RetentionPolicy> change(ChangeRetentionPolicy change, boolean fromBackup) {
    return db.inTransactionAtMostOnce(tx -> {
      AdvisoryLocks.lockExclusive(tx, LOCK);
      Future<Void> passed =
          change.bucket() == null
              ? Future.succeededFuture()
              : SiteWriteFence.pass(tx, change.bucket(), /* byReplication= */ false);
      return passed
          .compose(_ -> lockBucketAndLoad(tx, change.bucket()))
          .compose(current ->
              env.compute(() -> apply(current, change))
                  .compose(next ->
                      approve(tx, change, current, next, fromBackup)
                          .compose(approvals ->
                              save(tx, change.bucket(), next)
                                  .compose(_ -> saveApprovals(tx, change.bucket(), approvals)))
                          .compose(
                              _ -> markRestored(tx, change.bucket(), current, next, fromBackup))
                          .compose(_ -> JournaledTables.append(tx))
                          .map(next)));
    });
  }

  private Future<ClassApprovals> approve(
      SqlConnection tx,
      ChangeRetentionPolicy change,
      RetentionPolicy current,
      RetentionPolicy next,
      boolean fromBackup) {
    if (!next.hasTransitions()) {
      return Future.succeededFuture(ClassApprovals.NONE);
    }
    var author = change.author();
    return TransitionReviewQuery.load(env, tx, change.bucket(), current.rules())
        .compose(review ->
            env.compute(() -> {
              if (author != null) {
                review.requireUsable(next.rules(), author);
                review.requireAccepted(next.rules(), author);
              }
              return fromBackup
                  ? review.approveRestored(next.rules())
                  : review.approve(next.rules(), author);
            }));
  }

  private static Future<?> saveApprovals(
      SqlConnection tx, @Nullable String bucket, ClassApprovals approvals) {
    return Database.run(
        tx,
        SAVE_APPROVALS,
        rowName(bucket),
        approvals.permitted().toArray(String[]::new),
        approvals.accepted().toArray(String[]::new));
  }

  private static Future<?> markRestored(
      SqlConnection tx,
      @Nullable String bucket,
      RetentionPolicy current,
      RetentionPolicy next,
      boolean fromBackup) {
    var before = Set.copyOf(current.rules());
    var unchanged = next.rules().stream().filter(before::contains);
    var added = next.rules().stream().filter(rule -> fromBackup && !before.contains(rule));
    return Database.run(
        tx,
        MARK_RESTORED,
        rowName(bucket),
        unchanged.map(RetentionRule::id).toArray(String[]::new),
        added.map(RetentionRule::id).toArray(String[]::new));
  }

  /// Returns the ids of the rules in force for a bucket that a backup has brought back.
  static Future<List<String>> loadRestoredRuleIds(SqlConnection tx, String bucket) {
    return Database.run(tx, FIND_RESTORED, rowName(bucket))
        .map(rows ->
            rows.size() == 0 ? List.of() : List.of(rows.iterator().next().getArrayOfStrings(0)));
  }

  /// Keeps the global rules away from a bucket that has just been revived, and so has lost its own.
  /// The row is journaled before the revival, so that no end of the journal exposes the bucket.
  public static Future<Void> exemptFromGlobalRules(SqlConnection tx, String bucket) {
    var policy =
        apply(RetentionPolicy.DEFAULT, ChangeRetentionPolicy.ofBucket(bucket, List.of(EXEMPTION)));
    return loadGlobal(tx)
        .compose(global ->
            global.rules().isEmpty()
                ? Future.succeededFuture()
                : Database.run(
                        tx,
                        SAVE,
                        rowName(bucket),
                        StoredPolicyCodec.encode(policy),
                        policy.version())
                    .compose(_ -> JournaledTables.append(tx)));
  }

  private Future<?> save(SqlConnection tx, @Nullable String bucket, RetentionPolicy policy) {
    return env.compute(() -> StoredPolicyCodec.encode(policy))
        .compose(json ->
            requireRoom(tx, bucket, json.getBytes(StandardCharsets.UTF_8).length)
                .compose(_ ->
                    bucket == null
                        ? Future.succeededFuture()
                        : DocumentQuota.requireRoom(tx, bucket, DocumentQuota.LIFECYCLE, json))
                .compose(_ -> Database.run(tx, SAVE, rowName(bucket), json, policy.version())));
  }

  private static Future<?> requireRoom(SqlConnection tx, @Nullable String bucket, int sizeBytes) {
    if (bucket == null || sizeBytes <= MAX_UNCOUNTED_BYTES) {
      return Future.succeededFuture();
    }
    return Database.run(tx, SUM_OTHERS_OF_OWNER, bucket, MAX_UNCOUNTED_BYTES)
        .map(rows -> {
          if (rows.iterator().next().getLong(0) + sizeBytes > MAX_BYTES_PER_OWNER) {
            throw KintsugiException.invalid(
                "The lifecycle rules of one owner's buckets are limited to %d bytes in all. Use fewer rules."
                    .formatted(MAX_BYTES_PER_OWNER));
          }
          return rows;
        });
  }

  /// Stores the policy of a replica bucket, whose rules expire nothing here. The caller journals
  /// the row.
  public static Future<?> replace(
      RuntimeEnvironment env, SqlConnection tx, String bucket, @Nullable String json) {
    if (json == null) {
      return Database.run(tx, "DELETE FROM policy WHERE name = $1", rowName(bucket));
    }
    return env.compute(
            () -> RetentionValidator.requireValid(StoredPolicyCodec.decodeRetentionPolicy(json)))
        .compose(policy -> {
          SqlIds.requireText("lifecycle", String.valueOf(policy.document()));
          var encoded = StoredPolicyCodec.encode(policy);
          return Database.run(tx, SAVE, rowName(bucket), encoded, policy.version());
        });
  }

  /// Deletes the policy of a deleted bucket, so that a later bucket of that name does not inherit
  /// it.
  public static Future<Void> delete(SqlConnection tx, String bucket) {
    return Database.run(tx, "DELETE FROM policy WHERE name = $1", rowName(bucket))
        .compose(
            rows -> rows.rowCount() == 0 ? Future.succeededFuture() : JournaledTables.append(tx));
  }

  public Future<RetentionBuckets> listBuckets() {
    return db.query(LIST_BUCKETS)
        .map(rows -> {
          var own = new ArrayList<String>();
          var global = new ArrayList<String>();
          rows.forEach(row -> (row.getBoolean(1) ? own : global).add(row.getString(0)));
          return new RetentionBuckets(own, global);
        });
  }

  public static Future<RetentionPolicy> loadGlobal(SqlConnection tx) {
    return Database.run(tx, FIND, rowName(null)).map(RetentionPolicyRepository::toPolicy);
  }

  private static Future<RetentionPolicy> loadOwn(
      RuntimeEnvironment env, SqlConnection tx, String bucket) {
    // A bucket whose rules are lost would fall under the global ones.
    var check = "SELECT require_journaled_row('policy', $1)";
    return Database.run(tx, FIND, rowName(bucket))
        .compose(rows ->
            rows.size() == 0
                ? Database.run(tx, check, rowName(bucket)).map(_ -> toPolicy(rows))
                : env.compute(() -> toPolicy(rows)));
  }

  private static RetentionPolicy toPolicy(RowSet<Row> rows) {
    return rows.size() == 0
        ? RetentionPolicy.DEFAULT
        : StoredPolicyCodec.decodeRetentionPolicy(rows.iterator().next().getString(0));
  }

  public static Future<List<RetentionRule>> loadEffectiveRules(
      RuntimeEnvironment env, SqlConnection tx, String bucket) {
    return loadEffective(env, tx, bucket).map(RetentionPolicy::rules);
  }

  static Future<RetentionPolicy> loadEffective(
      RuntimeEnvironment env, SqlConnection tx, String bucket) {
    return loadOwn(env, tx, bucket)
        .compose(own -> own.rules().isEmpty() ? loadGlobal(tx) : Future.succeededFuture(own));
  }

  /// Refuses internal buckets, whose names start with a dot. They hold content-addressed blocks and
  /// staged uploads, which no rule may delete.
  static Future<ObjectRowMapper.LockedBucket> lockBucket(SqlConnection tx, String name) {
    SqlIds.requireText("bucket", name);
    if (name.startsWith(".")) {
      throw CatalogErrors.bucketNotFound(name);
    }
    return ObjectRowMapper.lockExistingBucket(tx, name);
  }

  private Future<RetentionPolicy> lockBucketAndLoad(SqlConnection tx, @Nullable String bucket) {
    return bucket == null
        ? loadGlobal(tx)
        : lockBucket(tx, bucket).compose(_ -> loadOwn(env, tx, bucket));
  }

  static String rowName(@Nullable String bucket) {
    return bucket == null ? "retention" : "retention/" + bucket;
  }

  private static RetentionPolicy apply(RetentionPolicy current, ChangeRetentionPolicy change) {
    var expected = change.expectedVersion();
    if (expected != null && expected != current.version()) {
      throw KintsugiException.of(
          FailureCode.PRECONDITION_FAILED,
          "The expiry policy is at version %d, not %d. Fetch it again and retry."
              .formatted(current.version(), expected),
          "version",
          Long.toString(current.version()));
    }
    var rules = requireNonNullElse(change.rules(), current.rules());
    var document = change.document();
    if (document == null) {
      // The other APIs know nothing of a rule's S3 form, which stays while the rule does.
      var present = new HashMap<RetentionRule, RetentionRule>();
      current.rules().forEach(rule -> present.put(rule.withoutForm(), rule));
      rules = rules.stream().map(rule -> present.getOrDefault(rule, rule)).toList();
      // The document also says whether small objects move.
      boolean needed =
          !Collections.disjoint(Set.copyOf(rules), current.rules())
              || rules.stream().anyMatch(rule -> !rule.transitions().isEmpty());
      document = needed ? current.document() : null;
    }
    return RetentionValidator.requireValid(
        new RetentionPolicy(
            current.version() + 1,
            rules,
            requireNonNullElse(change.tasksMillis(), current.tasksMillis()),
            requireNonNullElse(change.alertsMillis(), current.alertsMillis()),
            requireNonNullElse(change.auditMillis(), current.auditMillis()),
            requireNonNullElse(change.metricsMillis(), current.metricsMillis()),
            document));
  }
}
