package io.kintsugi.metadata.catalog.object;

import io.kintsugi.contract.catalog.CatalogContract.CommitObject;
import io.kintsugi.contract.catalog.CatalogJournalContract.ImportResult;
import io.kintsugi.contract.catalog.CatalogJournalContract.ImportVersion;
import io.kintsugi.contract.catalog.LostCommitContract;
import io.kintsugi.contract.catalog.LostCommitContract.DoubtedSession;
import io.kintsugi.contract.catalog.LostCommitContract.DoubtedSessions;
import io.kintsugi.contract.catalog.LostCommitContract.ImportLostCommits;
import io.kintsugi.contract.catalog.LostCommitContract.ListDoubtedSessions;
import io.kintsugi.contract.catalog.LostCommitContract.SettleSessions;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.metadata.catalog.db.AdvisoryLocks;
import io.kintsugi.metadata.catalog.db.Database;
import io.kintsugi.metadata.catalog.db.SqlRows;
import io.kintsugi.metadata.catalog.db.TransactionConflictException;
import io.kintsugi.metadata.catalog.dispatch.CatalogDispatcher;
import io.kintsugi.metadata.catalog.dispatch.FenceMode;
import io.kintsugi.metadata.catalog.object.CommitBatcher.Outcome;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.SqlConnection;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Keeps the writes of sessions in doubt from being collected, and commits those that the journal
/// finds complete on the origins. [LostCommitContract] says when a session is in doubt.
///
/// Such a session expires, so it commits nothing more, but it is not closed, so its shards are no
/// orphans and a rebuild would still import them. The catalog serves requests meanwhile. A key that
/// they change keeps its state.
public final class LostCommitRepository {
  /// The caller's own process is alive, and would have noticed a rollback of its commits.
  private static final String CLEAR_OWN =
      "DELETE FROM session_server WHERE session_id IN (SELECT session_id FROM doubted_session"
          + " JOIN write_session USING (session_id) WHERE process_instance_id = $1)";

  private static final String EXPIRE_PREDECESSORS =
      """
      UPDATE write_session SET lease_until = now() - interval '1 ms'
       WHERE session_id IN (SELECT session_id FROM doubted_session)
         AND holder = $1 || '/object' AND lease_until >= now()
      """;

  /// The lock waits for a commit that began before the lease ended.
  private static final String LIST =
      """
      SELECT session_id, held_origins FROM write_session w JOIN doubted_session USING (session_id)
       WHERE closed IS NULL AND lease_until < now() ORDER BY session_id FOR UPDATE OF w
      """;

  private static final String FORGET_DELETIONS =
      "DELETE FROM doubted_deletion WHERE NOT EXISTS (SELECT FROM doubted_session)";

  private static final String RECORD_DELETIONS =
      """
      INSERT INTO doubted_deletion SELECT bucket_id, key FROM bucket, unnest($2::text[]) key
       WHERE name = $1 AND EXISTS (SELECT FROM doubted_session) ORDER BY key ON CONFLICT DO NOTHING
      """;

  /// Reaches the versions that were deleted before the doubt arose through the dead segments,
  /// because only a rebuild has an index of them.
  private static final String FIND_LATER_CHANGE =
      "SELECT 1 FROM doubted_deletion WHERE bucket_id = $1 AND key = $2 UNION ALL ("
          + LaterChangeSql.of(
              """
              version_id = ANY (ARRAY(
                SELECT owner_id FROM segment WHERE NOT live AND NOT retired AND deleted_at > $3
                UNION ALL SELECT version_id FROM retained_version WHERE bucket_id = $1 AND key = $2))
              """)
          + ")";

  private static final String HOLD =
      "UPDATE session_server SET held_origins = $2 WHERE session_id = ANY($1::text[])";

  private static final String CLOSE =
      "UPDATE write_session SET closed = clock_timestamp()"
          + " WHERE session_id = ANY($1::text[]) AND closed IS NULL RETURNING session_id";

  private static final String FIND_HOLD =
      "SELECT FROM doubted_session WHERE held_origins IS NULL OR $1 = ANY (held_origins)";

  private final Database db;
  private final RetentionCap retentionCap;

  private LostCommitRepository(Database db, RetentionCap retentionCap) {
    this.db = db;
    this.retentionCap = retentionCap;
  }

  public static void register(CatalogDispatcher dispatcher, Database db, RetentionCap cap) {
    var repository = new LostCommitRepository(db, cap);
    dispatcher.handle(
        LostCommitContract.LIST_DOUBTED_SESSIONS, FenceMode.CHECK_FENCE, repository::list);
    dispatcher.handle(
        LostCommitContract.IMPORT_LOST_COMMITS, FenceMode.JOURNAL_ASYNC, repository::importKey);
    dispatcher.handle(
        LostCommitContract.SETTLE_SESSIONS, FenceMode.JOURNAL_ASYNC, repository::settle);
  }

  /// Fails with UNAVAILABLE if the origin may hold lost commits, which would look like unused space
  /// in its packs. For a null origin, fails only until the first search has ended, which needs the
  /// deleted versions that a collection would forget.
  public static Future<?> requireSearched(Database db, @Nullable String originId) {
    return db.query(FIND_HOLD, originId)
        .map(rows -> {
          if (rows.size() > 0) {
            throw KintsugiException.unavailable(
                "The origins are still being searched for commits that the database may have lost",
                FailureReason.CATALOG);
          }
          return rows;
        });
  }

  /// Keeps a lost commit from undoing a delete, even one that found nothing to delete.
  static Future<?> recordDeletions(SqlConnection tx, String bucket, String[] keys) {
    return Database.run(tx, RECORD_DELETIONS, bucket, keys);
  }

  private Future<DoubtedSessions> list(ListDoubtedSessions request) {
    return db.inTransaction(tx ->
            Future.all(
                    Database.run(tx, CLEAR_OWN, request.processId()),
                    Database.run(tx, EXPIRE_PREDECESSORS, request.node()),
                    Database.run(tx, FORGET_DELETIONS))
                .compose(_ -> Database.run(tx, LIST)))
        .map(rows -> new DoubtedSessions(SqlRows.map(rows, LostCommitRepository::toSession)));
  }

  private static DoubtedSession toSession(Row row) {
    var held = row.getArrayOfStrings(1);
    return new DoubtedSession(row.getString(0), held == null ? null : List.of(held));
  }

  /// Locks the whole bucket, because a key that does not exist has no row to lock.
  private Future<ImportResult> importKey(ImportLostCommits request) {
    var bucket = request.versions().getFirst().bucket();
    return db.inTransaction(tx -> {
      AdvisoryLocks.lockExclusive(tx, bucket);
      return Database.run(tx, "SELECT bucket_id FROM bucket WHERE name = $1 FOR UPDATE", bucket)
          .compose(rows ->
              rows.size() == 0
                  ? Future.succeededFuture(new ImportResult("its bucket does not exist"))
                  : importKey(tx, rows.iterator().next().getInteger(0), request.versions()));
    });
  }

  /// Checks all versions first, since each commit is a later change to the next.
  private Future<ImportResult> importKey(
      SqlConnection tx, int bucketId, List<ImportVersion> versions) {
    var newest = new ArrayList<ImportVersion>();
    return SequentialFutures.forEach(
            versions,
            version ->
                Database.run(
                        tx,
                        FIND_LATER_CHANGE,
                        bucketId,
                        version.key(),
                        version.startedAt().atOffset(ZoneOffset.UTC))
                    .map(later -> later.size() == 0 && newest.add(version)))
        .compose(_ -> StorageClassQuery.load(tx))
        .compose(classes ->
            SequentialFutures.forEach(
                newest,
                version -> commit(tx, version.withSegments(classes.classify(version.segments())))))
        .map(_ -> new ImportResult(newest.isEmpty() ? "its key was modified later" : null));
  }

  private Future<?> commit(SqlConnection tx, ImportVersion version) {
    var request =
        new CommitObject(
            version.versionId().substring(0, 16),
            version.bucket(),
            version.key(),
            version.versionId(),
            version.info(),
            version.segments(),
            WritePrecondition.NONE,
            0,
            null);
    return new CommitTransaction(List.of(request), retentionCap)
        .runForExpiredSessions(tx)
        .map(outcomes ->
            switch (outcomes.getFirst()) {
              case Outcome.Success success -> success;
              case Outcome.Rejected(var failure) -> throw failure;
              case Outcome.Retry _ -> throw new TransactionConflictException();
            });
  }

  private Future<EmptyResponse> settle(SettleSessions request) {
    Object ids = request.sessionIds().toArray(String[]::new);
    Future<?> settled =
        request.heldOrigins().isEmpty()
            ? db.inTransaction(tx -> close(tx, ids))
            : db.query(HOLD, ids, request.heldOrigins().toArray(String[]::new));
    return settled.map(new EmptyResponse());
  }

  private static Future<Void> close(SqlConnection tx, Object sessionIds) {
    return Database.run(tx, CLOSE, sessionIds)
        .compose(rows -> WriteSessionRepository.logClosed(tx, List.of(SqlRows.strings(rows))))
        .mapEmpty();
  }
}
