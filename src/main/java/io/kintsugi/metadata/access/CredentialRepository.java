package io.kintsugi.metadata.access;

import static java.util.stream.Collectors.toUnmodifiableSet;

import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.contract.access.AccessContract.Credential;
import io.kintsugi.contract.access.AccessContract.CredentialList;
import io.kintsugi.contract.access.AccessContract.ListCredentials;
import io.kintsugi.contract.access.AccessContract.SetGrants;
import io.kintsugi.contract.access.AccessSyntax;
import io.kintsugi.contract.access.CredentialKind;
import io.kintsugi.contract.access.GrantLevel;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.Tuple;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Stores tokens and S3 keys.
final class CredentialRepository {
  private static final String INSERT =
      "INSERT INTO credential (id, kind, user_name, description, secret, permissions, grants,"
          + " created, expires, policy, disabled, lineage)"
          + " SELECT $1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, '{}'";

  /// For reading many rows. The JSON parser copies its table of member names for each new one, so
  /// grants come as an array.
  static final String LIST_COLUMNS =
      "c.id, kind, user_name, description, secret, permissions, created, expires, policy, c.disabled,"
          + " c.shared, lineage, former_grants, ARRAY(SELECT value || ' ' || key FROM jsonb_each_text(grants)) AS grants";

  /// What a client presents: the hash of a token, or an access key.
  private static final String NAME = "CASE kind WHEN 'token' THEN secret ELSE id END";

  /// Remembers the credentials of the query `ended` as revoked.
  static final String REMEMBER_REVOKED =
      """
      INSERT INTO revoked_credential (id, secret)
      SELECT id, CASE WHEN kind = 's3-key' AND policy IS NULL THEN secret END FROM ended
      ON CONFLICT (id) DO UPDATE SET secret = excluded.secret
      """;

  private final FeatureDatabase db;

  CredentialRepository(FeatureDatabase db) {
    this.db = db;
  }

  /// Returns false if the user does not exist or the id is taken.
  static Future<Boolean> tryInsert(IdentityTransaction tx, StoredCredential stored) {
    return tx.query(
            "WITH owner AS (SELECT FROM app_user WHERE name = $3 FOR KEY SHARE) "
                + INSERT
                + " FROM owner ON CONFLICT DO NOTHING",
            toParameters(stored))
        .map(rows -> rows.rowCount() == 1);
  }

  /// Fails with CONFLICT if the id is taken.
  static Future<?> insert(IdentityTransaction tx, StoredCredential stored) {
    return tx.insert(INSERT, toParameters(stored));
  }

  /// Replaces all that can change about a credential, except whether it is disabled.
  static Future<?> update(IdentityTransaction tx, StoredCredential stored) {
    var credential = stored.credential();
    var expires = credential.expires();
    return tx.query(
        "UPDATE credential SET user_name = $2, secret = $3, grants = $4, description = $5,"
            + " policy = $6, expires = $7 WHERE id = $1",
        credential.id(),
        credential.user(),
        stored.protectedSecret(),
        toJson(credential.grants()),
        credential.description(),
        credential.policy(),
        expires == null ? null : expires.atOffset(ZoneOffset.UTC));
  }

  static Future<Optional<StoredCredential>> findForUpdate(IdentityTransaction tx, String id) {
    return tx.query("SELECT * FROM credential WHERE id = $1 FOR UPDATE", id)
        .map(CredentialRepository::first);
  }

  /// Inserts those credentials whose kind this store has never had an initial one of, and returns
  /// their ids. One transaction keeps concurrent callers from getting one kind each.
  Future<Set<String>> insertInitial(List<StoredCredential> candidates) {
    var sql =
        "WITH claimed AS (INSERT INTO bootstrap VALUES ($2, $1) ON CONFLICT DO NOTHING RETURNING kind) "
            + INSERT
            + " FROM claimed RETURNING id";
    return db.inTransaction(tx -> {
      Set<String> ids = new HashSet<>();
      return SequentialFutures.forEach(
              candidates,
              stored ->
                  tx.preparedQuery(sql)
                      .execute(Tuple.wrap(toParameters(stored)))
                      .onSuccess(rows -> rows.forEach(row -> ids.add(row.getString(0)))))
          .map(ids);
    });
  }

  private static @Nullable Object[] toParameters(StoredCredential stored) {
    var credential = stored.credential();
    var expires = credential.expires();
    return new @Nullable Object[] {
      credential.id(),
      credential.kind().label(),
      credential.user(),
      credential.description(),
      stored.protectedSecret(),
      UserRepository.toLabels(credential.permissions()),
      toJson(credential.grants()),
      credential.created().atOffset(ZoneOffset.UTC),
      expires == null ? null : expires.atOffset(ZoneOffset.UTC),
      credential.policy(),
      credential.disabled()
    };
  }

  Future<Optional<StoredCredential>> findToken(String sha256) {
    return db.query("SELECT * FROM credential WHERE secret = $1 AND kind = 'token'", sha256)
        .map(CredentialRepository::first);
  }

  Future<Optional<StoredCredential>> findInitialToken() {
    return db.query(
            "SELECT c.* FROM credential c JOIN bootstrap b ON b.credential_id = c.id AND b.kind = 'token'")
        .map(CredentialRepository::first);
  }

  Future<Optional<StoredCredential>> find(CredentialKind kind, String id) {
    if (!AccessSyntax.isCredentialId(id)) {
      return Future.succeededFuture(Optional.empty());
    }
    return db.query("SELECT * FROM credential WHERE id = $1 AND kind = $2", id, kind.label())
        .map(CredentialRepository::first);
  }

  Future<Set<String>> listNames() {
    return db.query("SELECT " + NAME + " FROM credential")
        .map(rows -> rows.stream().map(row -> row.getString(0)).collect(toUnmodifiableSet()));
  }

  /// Returns a value that changes whenever the result of [#listNames] does.
  Future<String> checksumOfNames() {
    return db.query(
            "SELECT coalesce(sum(hashtextextended(" + NAME + ", 0)), 0)::text FROM credential")
        .map(rows -> rows.iterator().next().getString(0));
  }

  Future<CredentialList> list(ListCredentials request) {
    if (request.user() != null) {
      AccessValidator.requireUserName("user", request.user());
    }
    var before = request.expiresBefore();
    return db.query(
            """
            SELECT %s FROM credential c WHERE kind = $1 AND ($2::text IS NULL OR user_name = $2)
               AND ($3::timestamptz IS NULL OR expires < $3)
               AND ($4::text IS NULL OR user_name IN ($5, (SELECT user_name FROM credential WHERE id = $4)))
             ORDER BY user_name, created, id LIMIT $6::int
            """
                .formatted(LIST_COLUMNS),
            request.kind().label(),
            request.user(),
            before == null ? null : before.atOffset(ZoneOffset.UTC),
            request.accessKey(),
            request.accessKey() == null ? null : AccessSyntax.toUserName(request.accessKey()),
            request.limit())
        .map(rows ->
            new CredentialList(rows.stream().map(CredentialRepository::toCredential).toList()));
  }

  Future<Credential> setGrants(SetGrants request) {
    AccessValidator.requireGrants(request.grants());
    return db.query(
            "UPDATE credential SET grants = $3 WHERE id = $1 AND kind = $2 RETURNING *",
            requireId(request.kind(), request.id()),
            request.kind().label(),
            toJson(request.grants()))
        .map(rows -> first(rows).orElseThrow(() -> notFound(request.kind())).credential());
  }

  /// Fails with NOT_FOUND unless the credential exists.
  static Future<StoredCredential> getForUpdate(
      IdentityTransaction tx, CredentialKind kind, String id) {
    return findForUpdate(tx, requireId(kind, id))
        .map(found ->
            found
                .filter(each -> each.credential().kind() == kind)
                .orElseThrow(() -> notFound(kind)));
  }

  static Future<?> remove(IdentityTransaction tx, String id) {
    return tx.query(
        "WITH ended AS (DELETE FROM credential WHERE id = $1 RETURNING *) " + REMEMBER_REVOKED, id);
  }

  Future<?> removeExpiredBefore(Instant cutoff) {
    return db.query(
        "WITH expired AS (DELETE FROM credential WHERE expires < $1) DELETE FROM credential_use u"
            + " WHERE used < $1 AND NOT EXISTS (SELECT FROM credential WHERE id = u.id)",
        cutoff.atOffset(ZoneOffset.UTC));
  }

  private static String requireId(CredentialKind kind, String id) {
    if (!AccessSyntax.isCredentialId(id)) {
      throw notFound(kind);
    }
    return id;
  }

  /// Omits the id, because the caller may have passed the secret by mistake.
  static KintsugiException notFound(CredentialKind kind) {
    return KintsugiException.notFound(
        kind == CredentialKind.TOKEN
            ? "No token has this id. List the tokens to find their ids."
            : "No S3 key has this access key");
  }

  static Optional<StoredCredential> first(RowSet<Row> rows) {
    return rows.stream().findFirst().map(CredentialRepository::toStored);
  }

  static StoredCredential toStored(Row row) {
    return new StoredCredential(
        toCredential(row),
        row.getString("secret"),
        SharingState.read(row),
        readGrants(row, "former_grants"));
  }

  private static Map<String, GrantLevel> readGrants(Row row, String column) {
    var grants = new HashMap<String, GrantLevel>();
    if (row.getValue(column) instanceof JsonObject json) {
      for (var name : json.fieldNames()) {
        grants.put(name, LabeledEnum.parse(GrantLevel.class, json.getString(name)));
      }
    } else if (row.getValue(column) instanceof String[] pairs) {
      for (var grant : pairs) {
        var parts = grant.split(" ", 2);
        grants.put(parts[1], LabeledEnum.parse(GrantLevel.class, parts[0]));
      }
    }
    return grants;
  }

  private static Credential toCredential(Row row) {
    var expires = row.getOffsetDateTime("expires");
    var lineage = CredentialLineage.read(row);
    return new Credential(
        row.getString("id"),
        LabeledEnum.parse(CredentialKind.class, row.getString("kind")),
        row.getString("user_name"),
        row.getString("description"),
        UserRepository.readPermissions(row),
        readGrants(row, "grants"),
        row.getOffsetDateTime("created").toInstant(),
        expires == null ? null : expires.toInstant(),
        row.getString("policy"),
        row.getBoolean("disabled"),
        lineage.isEmpty() ? null : lineage.getLast());
  }

  static JsonObject toJson(Map<String, GrantLevel> grants) {
    var json = new JsonObject();
    grants.forEach((bucket, level) -> json.put(bucket, level.label()));
    return json;
  }
}
