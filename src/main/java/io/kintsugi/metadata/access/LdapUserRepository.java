package io.kintsugi.metadata.access;

import io.kintsugi.common.journal.JournaledWriter;
import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.CredentialsChanged;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.metadata.access.ldap.LdapAccountState;
import io.kintsugi.metadata.access.ldap.LdapPerson;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import java.time.Duration;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// Stores what the directory last said about the people who have signed in lately. Requests go by
/// these rows, so they never wait for the directory, and work while it is away.
///
/// A row is written only when it changes, and at most once a day for its expiry.
record LdapUserRepository(RuntimeEnvironment env, FeatureDatabase db, JournaledWriter journal) {
  static final int PAGE_SIZE = 100;

  /// A session lasts 12 hours, and a share link from its last minute another 12.
  private static final Duration TRACKED_AFTER_DAY_OF_SIGN_IN = Duration.ofDays(3);

  /// One statement, so that a crash cannot leave a disabled row without its revocation.
  private static final String UPDATE =
      """
      WITH changed AS (
        UPDATE ldap_user SET state = $2, table_keys = $3
         WHERE name = $1 AND (state, table_keys) IS DISTINCT FROM ($2, $3) RETURNING name, state
      ), audited AS (
        INSERT INTO audit_entry (id, time, node, user_name, credential_id, protocol, client,
                                 action, target, outcome)
        SELECT gen_random_uuid(), $4, $5, name, 'ldap-check', 'rest', '', 'followLdap', $6, 'OK' FROM changed)
      SELECT CASE WHEN state = 'disabled' THEN revoke_subject('user/' || name)::text END FROM changed
      """;

  record StoredPerson(String id, LdapAccountState state, List<String> tableKeys, Instant expires) {
    boolean agreesWith(LdapPerson person) {
      return state == person.state() && tableKeys.equals(person.tableKeys());
    }
  }

  Future<Optional<StoredPerson>> find(String id) {
    return db.query("SELECT * FROM ldap_user WHERE name = $1", id)
        .map(rows -> rows.stream().findFirst().map(LdapUserRepository::toPerson));
  }

  Future<List<StoredPerson>> listAfter(@Nullable String id) {
    return db.query(
            "SELECT * FROM ldap_user WHERE name > $1 ORDER BY name LIMIT " + PAGE_SIZE,
            id == null ? "" : id)
        .map(rows -> rows.stream().map(LdapUserRepository::toPerson).toList());
  }

  /// Completes when the periodic check will cover the person, also after a rebuild.
  Future<?> recordSignIn(LdapPerson person) {
    var expires =
        env.clock().instant().truncatedTo(ChronoUnit.DAYS).plus(TRACKED_AFTER_DAY_OF_SIGN_IN);
    return find(person.id())
        .compose(stored -> {
          boolean changed = stored.filter(row -> !row.agreesWith(person)).isPresent();
          if (!changed && stored.filter(row -> !row.expires().isBefore(expires)).isPresent()) {
            return Future.succeededFuture();
          }
          return journal
              .write(() ->
                  db.query(
                          """
                          INSERT INTO ldap_user VALUES ($1, $2, $3, $4) ON CONFLICT (name)
                          DO UPDATE SET state = $2, table_keys = $3, expires = greatest(ldap_user.expires, $4)
                          """,
                          person.id(),
                          person.state().label(),
                          IdentityTransaction.toArray(person.tableKeys()),
                          expires.atOffset(ZoneOffset.UTC))
                      .onSuccess(_ -> announceIf(changed)))
              .mapEmpty();
        });
  }

  /// Ends all sessions and keys of a person who has become disabled. The caller must wait for the
  /// journal.
  Future<?> update(LdapPerson person, String auditTarget) {
    return db.query(
            UPDATE,
            person.id(),
            person.state().label(),
            IdentityTransaction.toArray(person.tableKeys()),
            env.clock().instant().atOffset(ZoneOffset.UTC),
            env.node(),
            auditTarget)
        .onSuccess(rows -> announceIf(rows.size() > 0));
  }

  private void announceIf(boolean changed) {
    if (changed) {
      env.bus().publish(AccessContract.CREDENTIALS_CHANGED, new CredentialsChanged());
    }
  }

  Future<?> removeExpiredBefore(Instant time) {
    return db.query("DELETE FROM ldap_user WHERE expires < $1", time.atOffset(ZoneOffset.UTC));
  }

  private static StoredPerson toPerson(Row row) {
    return new StoredPerson(
        row.getString("name"),
        LabeledEnum.parse(LdapAccountState.class, row.getString("state")),
        IdentityRepository.names(row, "table_keys"),
        row.getOffsetDateTime("expires").toInstant());
  }
}
