package io.kintsugi.metadata.access;

import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.CredentialState;
import io.kintsugi.contract.access.AccessContract.CredentialStatus;
import io.kintsugi.contract.access.AccessContract.CredentialStatuses;
import io.kintsugi.contract.access.AccessContract.CredentialUsed;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import java.util.HashMap;
import java.util.List;

/// Stores when credentials were last used, and tells whether they would be accepted now.
record CredentialStatusTracker(
    RuntimeEnvironment env, FeatureDatabase db, CredentialIssuer issuer, FencedAccess fence) {
  Future<?> storeUses(List<CredentialUsed> uses) {
    return db.query(
        """
        INSERT INTO credential_use
        SELECT id, max(used::timestamptz) FROM unnest($1::text[], $2::text[]) u (id, used)
          JOIN credential USING (id) GROUP BY id ORDER BY id
        ON CONFLICT (id) DO UPDATE SET used = greatest(credential_use.used, excluded.used)
        """,
        uses.stream().map(CredentialUsed::id).toArray(String[]::new),
        uses.stream().map(use -> use.time().toString()).toArray(String[]::new));
  }

  /// Ignores the uses of an earlier key with the same access key.
  Future<CredentialStatuses> describe(AccessContract.CredentialIds request) {
    boolean fenced = fence.mayBeOutdated();
    return db.query(
            """
            SELECT %s, used, i.disabled IS TRUE AS user_disabled,
                   ARRAY(SELECT unnest(i.policies) UNION SELECT unnest(g.policies) FROM identity_group g
                          WHERE g.name = ANY (i.groups) AND NOT g.disabled ORDER BY 1) AS user_policies
              FROM credential c
              LEFT JOIN credential_use u ON u.id = c.id AND used >= created
              LEFT JOIN identity_user i ON name = user_name WHERE c.id = ANY($1)
            """
                .formatted(CredentialRepository.LIST_COLUMNS),
            (Object) IdentityTransaction.toArray(request.ids()))
        .compose(rows -> env.compute(() -> toStatuses(rows, fenced)));
  }

  private CredentialStatuses toStatuses(Iterable<Row> rows, boolean fenced) {
    var statuses = new HashMap<String, CredentialStatus>();
    for (var row : rows) {
      var used = row.getOffsetDateTime("used");
      statuses.put(
          row.getString("id"),
          new CredentialStatus(
              stateOf(row, fenced),
              used == null ? null : used.toInstant(),
              IdentityRepository.names(row, "user_policies")));
    }
    return new CredentialStatuses(statuses);
  }

  private CredentialState stateOf(Row row, boolean fenced) {
    var stored = CredentialRepository.toStored(row);
    if (stored.credential().toPrincipal().hasExpiredAt(env.clock().instant())) {
      return CredentialState.EXPIRED;
    } else if (stored.credential().disabled()) {
      return CredentialState.DISABLED;
    } else if (row.getBoolean("user_disabled")) {
      return CredentialState.USER_DISABLED;
    } else if (!issuer.isUsable(stored)) {
      return CredentialState.UNUSABLE;
    }
    return fenced ? CredentialState.FENCED : CredentialState.ACTIVE;
  }
}
