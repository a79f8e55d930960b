package io.kintsugi.metadata.catalog.restore;

import static io.kintsugi.metadata.catalog.dispatch.FenceMode.CHECK_FENCE;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.JOURNAL_ASYNC;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.JOURNAL_SYNC;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareResults;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareVersions;
import io.kintsugi.contract.catalog.CatalogRetainedContract.SharedVersion;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.retention.BucketRestoreContract;
import io.kintsugi.contract.retention.BucketRestoreContract.ListHistory;
import io.kintsugi.contract.retention.BucketRestoreContract.NewRestore;
import io.kintsugi.contract.retention.BucketRestoreContract.Restore;
import io.kintsugi.contract.retention.BucketRestoreContract.RestoreEffect;
import io.kintsugi.contract.retention.BucketRestoreContract.RestoreId;
import io.kintsugi.contract.retention.BucketRestoreContract.RestoreScope;
import io.kintsugi.contract.retention.BucketRestoreContract.RestoreState;
import io.kintsugi.contract.retention.BucketRestoreContract.Restores;
import io.kintsugi.contract.retention.RetentionContract.SweepPhase;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.metadata.catalog.bucket.DeletedBuckets;
import io.kintsugi.metadata.catalog.db.AdvisoryLocks;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.dispatch.CatalogDispatcher;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper;
import io.kintsugi.metadata.catalog.object.ObjectRowMapper.BucketKey;
import io.kintsugi.metadata.catalog.object.RetentionCap;
import io.kintsugi.metadata.catalog.object.ShareTransaction;
import io.kintsugi.metadata.catalog.object.SiteWriteFence;
import io.kintsugi.metadata.catalog.retention.ObjectExpirer;
import io.kintsugi.metadata.catalog.retention.RetentionPolicyRepository;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Stores restores and runs their pages.
///
/// A page locks the restore's row, and advances it in the transaction that adds the versions. It is
/// therefore safe to repeat, and needs no lease. Each key is a compare-and-set on its head.
public record BucketRestoreRepository(Database db, RuntimeEnvironment env, RetentionCap lockCap) {
  private static final int PAGE_KEYS = 1_000;
  private static final int DRY_RUN_PAGE_KEYS = 2_000;
  private static final int MAX_RUNNING = 20;
  private static final List<String> LEFT_BEHIND =
      List.of(BucketRestoreContract.LEFT_OBJECTS, BucketRestoreContract.LEFT_VERSIONS);

  /// Every page journals the row, and with it the selection.
  private static final int MAX_SELECTION_CHARS = 256 * 1024;

  private static final String OBSTACLES =
      """
      SELECT count(*), min(id) FILTER (WHERE bucket = $1 AND NOT dry_run),
             EXISTS (SELECT FROM version v WHERE version_id = $2 AND bucket_id = $3
                        AND ARRAY[key] = $4::text[] AND NOT marker AND (deleted_seq IS NULL OR retained)),
             site_write_fence($1), require_version($3, ($4::text[])[1], replace($2::text, '-', ''))
        FROM bucket_restore WHERE state = 'running'
      """;

  /// The time is taken after the sequence number, so an undo sees every change up to that number.
  /// The restores of the last week stay, because expiry spares their versions.
  private static final String INSERT =
      """
      WITH trimmed AS (
        DELETE FROM bucket_restore WHERE id IN (SELECT id FROM (
          SELECT id, finished, row_number() OVER (ORDER BY started DESC) AS n FROM bucket_restore
           WHERE state <> 'running' AND dry_run = $8) ended
           WHERE n >= CASE WHEN $8 OR finished < (SELECT trusted_now()) - interval '7 days' THEN 100 ELSE 10000 END)
      )
      INSERT INTO bucket_restore (id, bucket, bucket_created, to_time, prefixes, keys, version_id,
        remove_newer, dry_run, retained_since, has_expiry, started, started_seq, closes, exposes, revives,
        includes_newer)
      SELECT $1, coalesce(name, deleted_name), created, $3, $4, $5, $6, $7, $8, retained_since, $9,
             clock_timestamp(), (SELECT seq FROM change_sequence), $10, $11, $12, $13
        FROM bucket WHERE bucket_id = $2 RETURNING *
      """;

  private static final String SELECT = "SELECT * FROM bucket_restore WHERE bucket = $1 AND id = $2";

  /// Omits what has ended in a former bucket of the name, which must not be undone in this one.
  private static final String LIST =
      "SELECT * FROM bucket_restore WHERE coalesce(bucket = $1, state = 'running')"
          + " AND (state = 'running' OR NOT EXISTS ("
          + "SELECT FROM bucket b WHERE b.name = $1 AND b.created <> bucket_created))"
          + " ORDER BY dry_run, started DESC LIMIT "
          + MAX_RUNNING;

  private static final String ADVANCE =
      """
      UPDATE bucket_restore SET next_page = $2, counts = $3, error = $4, unreadable_keys = $5,
             state = CASE WHEN $4::text IS NOT NULL THEN 'failed'
                          WHEN $2::text IS NULL THEN 'done' ELSE state END,
             finished = CASE WHEN $2::text IS NULL THEN clock_timestamp() END
       WHERE id = $1 RETURNING *
      """;

  private static final String END =
      "UPDATE bucket_restore SET state = $3, error = $4, finished = now()"
          + " WHERE bucket = $1 AND id = $2 AND state = 'running'";

  public void register(CatalogDispatcher dispatcher) {
    dispatcher.handle(
        BucketRestoreContract.LIST_HISTORY,
        CHECK_FENCE,
        request -> db.inTransaction(tx -> BucketHistoryQuery.list(tx, request)));
    dispatcher.handle(
        BucketRestoreContract.GET_ACTIVITY,
        CHECK_FENCE,
        request -> db.inTransaction(tx -> BucketHistoryQuery.activity(tx, request)));
    dispatcher.handle(
        BucketRestoreContract.LIST_BURSTS,
        CHECK_FENCE,
        request -> db.inTransaction(tx -> RemovalQuery.listBursts(tx, request)));
    dispatcher.handle(
        BucketRestoreContract.FIND_PAST_VERSION,
        CHECK_FENCE,
        request -> db.inTransaction(tx -> BucketHistoryQuery.findPastVersion(tx, request)));
    dispatcher.handle(
        BucketRestoreContract.CREATE_RESTORE,
        JOURNAL_SYNC,
        request -> dispatcher.invalidateDocuments(targetName(request), create(request)));
    // A page that is lost with the database runs again after the rebuild. Only the
    // report that a restore is done waits for the journal.
    dispatcher.handle(BucketRestoreContract.RESTORE_PAGE, JOURNAL_ASYNC, this::runPage);
    dispatcher.handle(
        BucketRestoreContract.GET_RESTORE,
        CHECK_FENCE,
        id ->
            get(id)
                .compose(restore ->
                    restore.state() == RestoreState.DONE
                        ? dispatcher.changeLog().awaitJournal(restore)
                        : Future.succeededFuture(restore)));
    dispatcher.handle(BucketRestoreContract.CANCEL_RESTORE, JOURNAL_SYNC, id -> end(id, null));
    dispatcher.handle(
        BucketRestoreContract.LIST_RESTORES,
        CHECK_FENCE,
        request ->
            db.query(LIST, request.bucket())
                .map(rows -> new Restores(SqlRows.map(rows, BucketRestoreRepository::toRestore))));
  }

  private static String targetName(NewRestore request) {
    return requireNonNullElse(request.newName(), request.bucket().split("~", 2)[0]);
  }

  private Future<Restore> create(NewRestore request) {
    var selection = request.scope().prefixes() + " " + request.scope().keys();
    if (selection.length() > MAX_SELECTION_CHARS) {
      throw KintsugiException.invalid("The selection is too long. Restore it in parts.");
    }
    return db.inTransactionAtMostOnce(tx -> {
      AdvisoryLocks.lockExclusive(tx, "/restores");
      boolean wantsNewer = request.scope().to() == null && !request.scope().removeNewer();
      return BucketHistoryQuery.findBucket(tx, request.bucket(), request.scope().to())
          .compose(bucket ->
              resolve(tx, request, bucket)
                  .compose(resolved ->
                      WidenedAccessQuery.run(tx, bucket, resolved.bucket(), resolved.scope())
                          .compose(risk ->
                              insert(tx, resolved, bucket, risk.orElse(null), wantsNewer))));
    });
  }

  /// Returns the request with the bucket's plain name and, if it is deleted, with a time.
  private static Future<NewRestore> resolve(SqlConnection tx, NewRestore request, Row bucket) {
    var scope = request.scope();
    var resolved =
        bucket.getLong("deleted_seq") != null && scope.to() == null && scope.versionId() == null
            ? RemovalQuery.findTimeBeforeEmptying(tx, bucket).map(scope::withTime)
            : Future.succeededFuture(scope);
    var name = BucketHistoryQuery.nameOf(bucket);
    return resolved.map(
        found -> new NewRestore(name, request.newName(), found, request.accepted()));
  }

  /// If access has been widened, a deleted bucket returns closed. Closing a live one would lock out
  /// its clients, so there the caller decides.
  ///
  /// @param consequence null unless access has been widened
  /// @param wantsNewer whether a deleted bucket also gets the objects created during its emptying
  private Future<Restore> insert(
      SqlConnection tx,
      NewRestore request,
      Row bucket,
      @Nullable String consequence,
      boolean wantsNewer) {
    boolean widened = consequence != null;
    var scope = request.scope();
    var name = targetName(request);
    var keys = scope.keys().toArray(String[]::new);
    var versionId = scope.versionId() == null ? null : SqlIds.uuid(scope.versionId());
    var deletedSeq = bucket.getLong("deleted_seq");
    boolean exposes = widened && deletedSeq == null;
    boolean revives = deletedSeq != null && scope.to() != null;
    return Database.run(tx, OBSTACLES, name, versionId, bucket.getInteger("bucket_id"), keys)
        .compose(rows -> {
          requireStartable(request, bucket, rows.iterator().next());
          if (consequence != null && exposes && !scope.dryRun()) {
            request.accepted().require(Risk.WIDER_ACCESS, consequence);
          }
          return RestoreSelectionQuery.requireMatches(tx, bucket, request.bucket(), scope);
        })
        .compose(_ ->
            scope.dryRun() || deletedSeq == null
                ? Future.succeededFuture()
                : DeletedBuckets.revive(tx, deletedSeq, name, widened).mapEmpty())
        .compose(_ -> RetentionPolicyRepository.loadEffectiveRules(env, tx, name))
        .compose(rules ->
            Database.run(
                tx,
                INSERT,
                "%08x".formatted(env.random().nextInt()),
                bucket.getInteger("bucket_id"),
                BucketHistoryQuery.toSql(scope.to()),
                scope.prefixes().toArray(String[]::new),
                keys,
                versionId,
                scope.removeNewer(),
                scope.dryRun(),
                rules.stream().anyMatch(rule -> ObjectExpirer.appliesTo(rule, SweepPhase.CURRENT)),
                DeletedBuckets.returnsClosed(bucket, name, widened),
                exposes,
                revives,
                revives && wantsNewer))
        .map(rows -> toRestore(requireRow(rows)));
  }

  private static void requireStartable(NewRestore request, Row bucket, Row obstacles) {
    if (bucket.getString("name") != null && !targetName(request).equals(request.bucket())) {
      throw KintsugiException.invalid(
          "Only a deleted bucket can get another name, and the request selects the live one.");
    }
    if (request.scope().versionId() != null && !obstacles.getBoolean(2)) {
      throw KintsugiException.notFound("The key has no such version, or it has been purged.");
    }
    if (obstacles.getLong(0) >= MAX_RUNNING) {
      throw KintsugiException.conflict("Too many restores are running. Wait for one to finish.");
    }
    if (!request.scope().dryRun() && obstacles.getString(1) != null) {
      throw KintsugiException.of(
          FailureCode.CONFLICT,
          "The bucket is being restored. Wait, or cancel that ('kintsugi tasks cancel restore/%s')."
              .formatted(obstacles.getString(1)),
          "obstacle",
          "restore");
    }
    var fence = SiteWriteFence.valueOf(obstacles.getString(3));
    if (!request.scope().dryRun() && fence == SiteWriteFence.REPLICA) {
      throw KintsugiException.of(
          FailureCode.CONFLICT,
          "The bucket is a replica. Pause its replication first ('kintsugi replication pause --bucket %s')."
              .formatted(targetName(request)),
          "obstacle",
          "replica");
    }
    if (!request.scope().dryRun() && fence == SiteWriteFence.DEMOTED) {
      throw fence.refusal(targetName(request));
    }
    // The import would take restored versions for a client's writes, and stop following their keys.
    if (!request.scope().dryRun() && bucket.getBoolean("importing")) {
      throw KintsugiException.conflict(
          "An import writes to the bucket. Finish or cancel it first.");
    }
  }

  private Future<Restore> get(RestoreId id) {
    return db.query(SELECT, id.bucket(), id.id()).map(rows -> toRestore(requireRow(rows)));
  }

  /// Fails a running restore, or cancels it if there is no error.
  private Future<Restore> end(RestoreId id, @Nullable String error) {
    var state = error == null ? RestoreState.CANCELLED : RestoreState.FAILED;
    return db.query(END, id.bucket(), id.id(), state.label(), error).compose(_ -> get(id));
  }

  private Future<Restore> runPage(RestoreId id) {
    return db.inTransaction(tx ->
            Database.run(tx, SELECT + " FOR UPDATE", id.bucket(), id.id())
                .compose(rows -> runPage(tx, requireRow(rows))))
        .onSuccess(_ -> CrashPoint.RESTORE_PAGE_COMMITTED.hit())
        .recover(cause ->
            KintsugiException.from(cause).is(FailureCode.INVALID_REQUEST)
                    || KintsugiException.from(cause).is(FailureCode.FORBIDDEN)
                ? end(id, KintsugiException.from(cause).text())
                : Future.failedFuture(cause));
  }

  /// The lock on the bucket excludes purges and changes of its settings.
  private Future<Restore> runPage(SqlConnection tx, Row task) {
    var restore = toRestore(task);
    if (restore.state() != RestoreState.RUNNING) {
      return Future.succeededFuture(restore);
    }
    var name = restore.id().bucket();
    var scope = restore.scope();
    AdvisoryLocks.lockShared(tx, name);
    var lock = BucketHistoryQuery.BUCKETS + " AND created = $2 AND (name = $1 OR $3) FOR SHARE";
    return Database.run(tx, lock, name, task.getValue("bucket_created"), scope.dryRun())
        .map(buckets -> requireHistoryKept(buckets, task, scope))
        .compose(bucket ->
            task.getBoolean("revives") || RetainedVersionWalk.isCursor(task.getString("next_page"))
                ? new RetainedVersionWalk(env, lockCap, restore, task, bucket)
                    .runPage(tx)
                    .compose(page -> advance(tx, restore, page.next(), page.tally()))
                : restoreKeys(tx, restore, task, bucket))
        .onSuccess(_ -> CrashPoint.RESTORE_PAGE_COMMITTING.hit())
        .map(rows -> toRestore(requireRow(rows)));
  }

  /// After the last key, a dry run with a time goes on to count what it leaves behind.
  private Future<RowSet<Row>> restoreKeys(SqlConnection tx, Restore restore, Row task, Row bucket) {
    var scope = restore.scope();
    int max = scope.dryRun() ? DRY_RUN_PAGE_KEYS : PAGE_KEYS;
    var after = task.getString("next_page");
    var listing = new ListHistory(restore.id().bucket(), null, null, "", false, false, after, max);
    var sequel = scope.dryRun() && scope.to() != null ? RetainedVersionWalk.START : null;
    return BucketHistoryQuery.readPage(tx, bucket, scope, task.getLong("started_seq"), listing)
        .compose(page ->
            findAccess(tx, restore, bucket, page.rows())
                .compose(access ->
                    ShareTransaction.findUnreadable(
                            tx, access.keySet().stream().map(SqlIds::uuid).toList())
                        .compose(lost -> apply(tx, restore, page.rows(), access, lost)))
                .compose(sums ->
                    advance(tx, restore, page.next() == null ? sequel : page.next(), sums)));
  }

  /// Fails a restore whose selection has turned out to hold no object, then or now.
  private static Future<RowSet<Row>> advance(
      SqlConnection tx, Restore restore, @Nullable String nextPage, RestoreTally tally) {
    var scope = restore.scope();
    var counts = tally.counts();
    boolean unmatched =
        nextPage == null
            && !(scope.prefixes().isEmpty() && scope.keys().isEmpty())
            && counts.fieldNames().stream()
                .allMatch(label -> LEFT_BEHIND.contains(label) || counts.getLong(label) == 0);
    var error = "No object matches the selection, at that time or now. Choose another time.";
    return Database.run(
        tx,
        ADVANCE,
        restore.id().id(),
        nextPage,
        counts,
        unmatched ? error : null,
        tally.unreadableKeys());
  }

  private static Row requireHistoryKept(RowSet<Row> buckets, Row task, RestoreScope scope) {
    if (buckets.size() == 0) {
      throw KintsugiException.invalid("The bucket was deleted during the restore.");
    }
    var bucket = buckets.iterator().next();
    var since = task.getValue("retained_since");
    if (since != null
        && !since.equals(bucket.getValue("retained_since"))
        && (scope.to() == null || !BucketHistoryQuery.isComplete(bucket, scope.to()))) {
      throw KintsugiException.invalid(
          "The bucket's history was purged, or soft delete was turned off, during the restore.");
    }
    return bucket;
  }

  private static RestoreEffect effectOf(Restore restore, Row row) {
    var effect = RestoreEffect.valueOf(row.getString("effect"));
    boolean removed = effect == RestoreEffect.NEWER && restore.scope().removeNewer();
    return removed ? RestoreEffect.REMOVED : effect;
  }

  /// Locks the keys first, so that no change of an ACL or a tag is overlooked.
  private Future<Map<String, RestoredAccess>> findAccess(
      SqlConnection tx, Restore restore, Row bucket, List<Row> page) {
    var name = restore.id().bucket();
    var written = page.stream().filter(row -> effectOf(restore, row).writes()).toList();
    Future<?> locked =
        restore.scope().dryRun() || written.isEmpty()
            ? Future.succeededFuture()
            : ObjectRowMapper.lockHeads(
                tx, written.stream().map(row -> new BucketKey(name, row.getString("entry"))));
    var targets =
        written.stream().map(row -> row.getUUID("target_id")).filter(Objects::nonNull).toList();
    return locked.compose(
        _ -> RestoredAccessQuery.run(env, tx, bucket.getInteger("bucket_id"), name, targets));
  }

  /// @param unreadable the ids of the targets whose data is unreadable
  private Future<RestoreTally> apply(
      SqlConnection tx,
      Restore restore,
      List<Row> page,
      Map<String, RestoredAccess> accessById,
      Set<String> unreadable) {
    var tally = new RestoreTally(restore);
    var writes = new ArrayList<SharedVersion>();
    var countsOfWrites = new ArrayList<Runnable>();
    var attributes = new HashMap<String, Map<String, String>>();
    for (var row : page) {
      var key = row.getString("entry");
      var target = SqlRows.hexOrNull(row, "target_id");
      var access = target == null ? null : accessById.get(target);
      var planned =
          access != null && access.sameAsHead() ? RestoreEffect.UNCHANGED : effectOf(restore, row);
      var effect =
          planned.writes() && target != null && unreadable.contains(target)
              ? RestoreEffect.UNREADABLE
              : planned;
      Runnable count =
          () -> {
            tally.add(key, effect);
            if (effect.writes() && access != null && access.aclReduced()) {
              tally.add(BucketRestoreContract.ACL_REDUCED);
            }
          };
      if ((effect.writes() || planned == RestoreEffect.RETURNED) && !restore.scope().dryRun()) {
        writes.add(new SharedVersion(key, target, SqlRows.hexOrNull(row, "head_id"), null));
        countsOfWrites.add(count);
      } else {
        count.run();
      }
    }
    accessById.forEach((id, access) -> attributes.put(id, access.attributes()));
    var request = new ShareVersions(restore.id().bucket(), writes, /* restore= */ true);
    var written =
        writes.isEmpty()
            ? Future.succeededFuture(new ShareResults(List.of()))
            : new ShareTransaction(request, env, lockCap, attributes).run(tx);
    return written.map(shared -> {
      for (int i = 0; i < writes.size(); i++) {
        var key = writes.get(i).key();
        switch (shared.results().get(i).outcome()) {
          case COMMITTED -> countsOfWrites.get(i).run();
          case SOURCE_UNREADABLE -> tally.add(key, RestoreEffect.UNREADABLE);
          case KEY_CHANGED, SOURCE_GONE -> tally.add(key, RestoreEffect.SKIPPED);
        }
      }
      return tally;
    });
  }

  private static Row requireRow(RowSet<Row> rows) {
    if (rows.size() == 0) {
      throw KintsugiException.notFound("The bucket has no such restore.");
    }
    return rows.iterator().next();
  }

  private static Restore toRestore(Row row) {
    var to = SqlRows.instantOrNull(row, "to_time");
    var counts = new HashMap<String, Long>();
    var labels = new ArrayList<>(LabeledEnum.labels(RestoreEffect.class));
    labels.addAll(List.of(BucketRestoreContract.ACL_REDUCED, BucketRestoreContract.OLD_VERSIONS));
    labels.add(BucketRestoreContract.HIDDEN);
    labels.addAll(LEFT_BEHIND);
    for (var label : labels) {
      counts.put(label, row.getJsonObject("counts").getLong(label, 0L));
    }
    return new Restore(
        new RestoreId(row.getString("bucket"), row.getString("id")),
        new RestoreScope(
            to,
            List.of(row.getArrayOfStrings("prefixes")),
            List.of(row.getArrayOfStrings("keys")),
            SqlRows.hexOrNull(row, "version_id"),
            row.getBoolean("remove_newer"),
            row.getBoolean("dry_run")),
        LabeledEnum.parse(RestoreState.class, row.getString("state")),
        counts,
        List.of(row.getArrayOfStrings("unreadable_keys")),
        BucketHistoryQuery.isComplete(row, to),
        row.getBoolean("has_expiry"),
        row.getBoolean("closes"),
        row.getBoolean("exposes"),
        BucketHistoryQuery.time(row, "started"),
        SqlRows.instantOrNull(row, "finished"),
        row.getString("error"));
  }
}
