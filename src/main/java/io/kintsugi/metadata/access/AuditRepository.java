package io.kintsugi.metadata.access;

import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.contract.access.AccessContract.AuditEntry;
import io.kintsugi.contract.access.AccessContract.AuditPage;
import io.kintsugi.contract.access.AccessContract.ListAuditEntries;
import io.kintsugi.contract.access.AccessSyntax;
import io.kintsugi.contract.access.AuditKind;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.retention.RetentionContract.ExpireHistory;
import io.kintsugi.contract.retention.RetentionContract.ExpiredHistory;
import io.kintsugi.core.SequentialFutures;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.List;

/// Stores the audit log.
record AuditRepository(FeatureDatabase db) {
  private static final int MAX_PAGE_SIZE = 1_000;

  /// A small share of the entries that a backup holds, so that a flood displaces few changes there.
  static final int MAX_FAILED_LOGIN_ENTRIES = 10_000;

  private static final String INSERT =
      """
      INSERT INTO audit_entry AS stored (id, time, node, user_name, credential_id, protocol, client,
                                         action, target, outcome)
      VALUES (%s, $2, $3, $4, $5, $6, $7, $8, $9, $10)
      ON CONFLICT (id) DO UPDATE SET time = $2, credential_id = $5, client = $7, outcome = $10,
      """;

  private static final String DELETE_BATCH =
      "DELETE FROM audit_entry WHERE seq = ANY(ARRAY("
          + "SELECT seq FROM audit_entry WHERE time < $1 ORDER BY time LIMIT %s))"
              .formatted(ExpireHistory.BATCH_SIZE);

  /// An outcome is final, because the two records of one call can arrive in either order.
  Future<?> record(AuditEntry entry) {
    return write(INSERT.formatted("$1") + "target = $9 WHERE stored.outcome IS NULL", entry);
  }

  /// Completes an entry, and merges it with an equal one of that day. Returns whether there is one.
  Future<Boolean> merge(AuditEntry entry) {
    var sql =
        "WITH started AS (DELETE FROM audit_entry WHERE id = $1) "
            + INSERT.formatted("audit_series_id($2, $4, $5, $7, $8, $9, $10)")
            + "seq = excluded.seq, target = audit_series_prefix(stored.target, stored.time) || $9"
            + " RETURNING target <> $9";
    return write(sql, entry).map(rows -> rows.iterator().next().getBoolean(0));
  }

  /// Adds the entries, or replaces those with the same id.
  Future<?> replace(List<AuditEntry> entries) {
    var sql = INSERT.formatted("$1") + "target = $9";
    return SequentialFutures.forEach(entries, entry -> write(sql, entry));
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

  private Future<RowSet<Row>> write(String sql, AuditEntry entry) {
    return db.queryCached(
        sql,
        entry.id(),
        entry.time().atOffset(ZoneOffset.UTC),
        entry.node(),
        entry.user(),
        entry.credentialId(),
        entry.protocol(),
        entry.client(),
        entry.action(),
        entry.target(),
        entry.outcome());
  }

  Future<AuditPage> list(ListAuditEntries request) {
    int limit = request.limit();
    if (limit < 1 || limit > MAX_PAGE_SIZE) {
      throw AccessValidator.invalid("limit", "must be 1 to " + MAX_PAGE_SIZE);
    }
    var user = request.user() == null ? null : AccessSyntax.toSearchedUser(request.user());
    if (user != null && !user.isEmpty() && !user.matches(Principal.EXTERNAL_NAME_SYNTAX)) {
      AccessValidator.requireUserName("user", user);
    }
    if (request.search() != null) {
      AccessValidator.requireShortText("search", request.search());
    }
    return db.query(
            "SELECT * FROM list_audit_entries($1, $2, $3, $4, $5, $6) ORDER BY seq DESC",
            request.cursor() == null ? Long.MAX_VALUE : request.cursor(),
            request.since() == null ? null : request.since().atOffset(ZoneOffset.UTC),
            user,
            limit + 1L,
            request.kind() == null ? null : request.kind() == AuditKind.FAILED_LOGINS,
            request.search() == null ? null : request.search().strip())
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
