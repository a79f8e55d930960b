package io.kintsugi.metadata.access;

import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.contract.access.AccessContract.AuditEntry;
import io.kintsugi.contract.access.AccessContract.AuditPage;
import io.kintsugi.contract.access.AccessContract.ListAuditEntries;
import io.kintsugi.contract.access.AuditKind;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.retention.RetentionContract.ExpireHistory;
import io.kintsugi.contract.retention.RetentionContract.ExpiredHistory;
import io.kintsugi.core.SequentialFutures;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.List;

/// Stores the audit log.
final class AuditRepository {
  private static final int MAX_PAGE_SIZE = 1_000;

  /// A small share of the entries that a backup holds, so that a flood displaces few changes there.
  static final int MAX_FAILED_LOGIN_ENTRIES = 10_000;

  private static final String DELETE_BATCH =
      "DELETE FROM audit_entry WHERE seq = ANY(ARRAY("
          + "SELECT seq FROM audit_entry WHERE time < $1 ORDER BY time LIMIT %s))"
              .formatted(ExpireHistory.BATCH_SIZE);

  private final FeatureDatabase db;

  AuditRepository(FeatureDatabase db) {
    this.db = db;
  }

  /// An outcome is final, because the two records of one call can arrive in either order.
  Future<EmptyResponse> record(AuditEntry entry) {
    return upsert(entry, false).map(new EmptyResponse());
  }

  /// Adds the entries, or replaces those with the same id.
  Future<?> replace(List<AuditEntry> entries) {
    return SequentialFutures.forEach(entries, entry -> upsert(entry, true));
  }

  /// Like [#replace]. Beyond their limit, removes the oldest failed logins of the busiest clients.
  Future<?> recordFailedLogins(List<AuditEntry> entries) {
    return replace(entries)
        .compose(_ ->
            db.query(
                """
                DELETE FROM audit_entry WHERE seq IN (
                  SELECT seq FROM audit_entry WHERE action = 'failedLogin'
                  ORDER BY row_number() OVER (PARTITION BY client, user_name ORDER BY seq DESC), seq DESC
                  OFFSET $1)
                """,
                (long) MAX_FAILED_LOGIN_ENTRIES));
  }

  private Future<?> upsert(AuditEntry entry, boolean replacesOutcome) {
    return db.query(
        """
        INSERT INTO audit_entry (id, time, node, user_name, credential_id, protocol, client,
                                 action, target, outcome)
        VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)
        ON CONFLICT (id) DO UPDATE SET time = $2, client = $7, target = $9, outcome = $10
        WHERE audit_entry.outcome IS NULL OR $11
        """,
        entry.id(),
        entry.time().atOffset(ZoneOffset.UTC),
        entry.node(),
        entry.user(),
        entry.credentialId(),
        entry.protocol(),
        entry.client(),
        entry.action(),
        entry.target(),
        entry.outcome(),
        replacesOutcome);
  }

  Future<AuditPage> list(ListAuditEntries request) {
    int limit = request.limit();
    if (limit < 1 || limit > MAX_PAGE_SIZE) {
      throw AccessValidator.invalid("limit", "must be 1 to " + MAX_PAGE_SIZE);
    }
    if (request.user() != null && !request.user().matches(Principal.EXTERNAL_NAME_SYNTAX)) {
      AccessValidator.requireUserName("user", request.user());
    }
    if (request.search() != null) {
      AccessValidator.requireShortText("search", request.search());
    }
    var since = request.since() == null ? Instant.EPOCH : request.since();
    return db.query(
            """
            SELECT * FROM audit_entry
            WHERE seq < $1 AND time >= $2 AND ($3::text IS NULL OR user_name = $3)
              AND ($5::boolean IS NULL OR (action = 'failedLogin') = $5)
              AND ($6::text IS NULL
                   OR strpos(lower(action), lower(replace($6, ' ', ''))) > 0
                   OR strpos(lower(concat_ws(' ', target, outcome, credential_id, client)),
                             lower($6)) > 0)
            ORDER BY seq DESC LIMIT $4
            """,
            request.cursor() == null ? Long.MAX_VALUE : request.cursor(),
            since.atOffset(ZoneOffset.UTC),
            request.user(),
            limit + 1L,
            request.kind() == null ? null : request.kind() == AuditKind.FAILED_LOGINS,
            request.search())
        .map(rows -> {
          var page = rows.stream().limit(limit).toList();
          return new AuditPage(
              page.stream().map(AuditRepository::toEntry).toList(),
              rows.size() > limit ? page.getLast().getLong("seq") : null);
        });
  }

  Future<ExpiredHistory> expire(Instant cutoff, boolean dryRun) {
    var sql = dryRun ? "SELECT count(*) FROM audit_entry WHERE time < $1" : DELETE_BATCH;
    return db.query(sql, cutoff.atOffset(ZoneOffset.UTC))
        .map(rows ->
            new ExpiredHistory(dryRun ? rows.iterator().next().getLong(0) : rows.rowCount()));
  }

  private static AuditEntry toEntry(Row row) {
    return new AuditEntry(
        row.getString("id"),
        row.getOffsetDateTime("time").toInstant(),
        row.getString("node"),
        row.getString("user_name"),
        row.getString("credential_id"),
        row.getString("protocol"),
        row.getString("client"),
        row.getString("action"),
        row.getString("target"),
        row.getString("outcome"));
  }
}
