package io.kintsugi.metadata.access;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.contract.access.AccessContract.Credential;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.SecretCipher;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Stores password hashes, encrypted with the cluster key and bound to their user. A copy of the
/// database alone therefore does not allow guessing.
///
/// A user from MinIO signs in with the secret of a key. The row then names that key in place of a
/// hash, so that a secret which is revoked or replaced stops being a password too. A password that
/// is chosen with that secret stays bound to the key.
record PasswordRepository(FeatureDatabase db, KeyRing keys, CredentialIssuer issuer) {
  private static final Logger LOG = LoggerFactory.getLogger(PasswordRepository.class);
  private static final String PURPOSE = "password/";
  private static final String KEY_PREFIX = "key:";
  private static final String SET =
      """
      INSERT INTO user_password (user_name, id, hash, lineage)
      SELECT name, $2, $3, $4 FROM app_user WHERE name = $1 FOR KEY SHARE
      ON CONFLICT (user_name) DO UPDATE
        SET id = excluded.id, hash = excluded.hash, changed = excluded.changed,
            lineage = excluded.lineage, access_key = NULL
      RETURNING *
      """;

  /// The id is new with each change.
  ///
  /// @param accessKey the key with which the password ends, if there is one
  record StoredPassword(
      String id, String hash, Instant changed, @Nullable String accessKey, List<String> lineage) {
    @Override
    public String toString() {
      return "StoredPassword[" + id + "]";
    }
  }

  Future<Optional<StoredPassword>> find(String user) {
    return db.query("SELECT * FROM user_password WHERE user_name = $1", user)
        .map(this::first)
        .compose(found ->
            found.isPresent() && found.get().accessKey() != null
                ? resolveKey(user, found.get())
                : Future.succeededFuture(found));
  }

  /// Also counts a password that does not work at present.
  Future<Boolean> existsForAny(List<String> users) {
    return db.query(
            "SELECT FROM user_password WHERE user_name = ANY ($1)",
            (Object) IdentityTransaction.toArray(users))
        .map(rows -> rows.size() > 0);
  }

  /// Returns the row as it is stored, whatever the state of its key.
  Future<Optional<StoredPassword>> findForUpdate(IdentityTransaction tx, String user) {
    return tx.query("SELECT * FROM user_password WHERE user_name = $1 FOR UPDATE", user)
        .map(this::first);
  }

  /// Adds the secret's digest to the id, so that sessions end when the secret changes. On a
  /// replica, a secret that the primary knows is no password.
  private Future<Optional<StoredPassword>> resolveKey(String user, StoredPassword row) {
    return db.query(
            "SELECT * FROM credential WHERE id = $1 AND kind = 's3-key'"
                + " AND (shared IS NULL OR NOT is_replica_site())",
            requireNonNull(row.accessKey()))
        .map(rows ->
            CredentialRepository.first(rows)
                .filter(key -> hasAllRightsOf(user, key.credential()))
                .map(issuer::decryptS3Secret)
                .map(secret ->
                    !row.hash().startsWith(KEY_PREFIX)
                        ? row
                        : new StoredPassword(
                            row.id() + "#" + Digests.sha256Hex(row.id() + secret),
                            PasswordHash.ofSecret(secret),
                            row.changed(),
                            row.accessKey(),
                            row.lineage())));
  }

  private static boolean hasAllRightsOf(String user, Credential key) {
    return key.user().equals(user)
        && !key.disabled()
        && key.policy() == null
        && key.expires() == null;
  }

  /// Makes the secret of a key the password of a user.
  Future<?> followKey(IdentityTransaction tx, String user, String accessKey) {
    return set(tx, user, KEY_PREFIX + accessKey, List.of());
  }

  /// Returns nothing if the user does not exist.
  Future<Optional<StoredPassword>> set(
      IdentityTransaction tx, String user, String hash, List<String> lineage) {
    return tx.query(SET, user, newId(), encrypt(user, hash), IdentityTransaction.toArray(lineage))
        .map(this::first);
  }

  /// Returns nothing if the user no longer has the current password.
  Future<Optional<StoredPassword>> replace(String user, StoredPassword current, String hash) {
    return db.query(
            "UPDATE user_password SET id = $3, hash = $4, access_key = $5, changed = now()"
                + " WHERE user_name = $1 AND id = split_part($2, '#', 1) RETURNING *",
            user,
            current.id(),
            newId(),
            encrypt(user, hash),
            current.accessKey())
        .map(this::first);
  }

  Future<?> remove(String user) {
    return IdentityTransaction.run(db, tx -> remove(tx, user).map(user));
  }

  Future<?> remove(IdentityTransaction tx, String user) {
    return tx.query("DELETE FROM user_password WHERE user_name = $1", user);
  }

  private static String newId() {
    return PURPOSE + UUID.randomUUID();
  }

  private String encrypt(String user, String hash) {
    return SecretCipher.wrap(keys, PURPOSE + user, hash.getBytes(UTF_8));
  }

  Optional<StoredPassword> first(RowSet<Row> rows) {
    return rows.stream()
        .findFirst()
        .map(row -> {
          var hash = decrypt(row.getString("user_name"), row.getString("hash"));
          return new StoredPassword(
              row.getString("id"),
              hash,
              row.getOffsetDateTime("changed").toInstant(),
              hash.startsWith(KEY_PREFIX)
                  ? hash.substring(KEY_PREFIX.length())
                  : row.getString("access_key"),
              CredentialLineage.read(row));
        });
  }

  private String decrypt(String user, String encrypted) {
    try {
      return new String(SecretCipher.unwrap(keys, PURPOSE + user, encrypted), UTF_8);
    } catch (IllegalArgumentException e) {
      LOG.warn(
          "Cannot decrypt a password hash; restore the cluster key or set the password again"
              + " user={} cause=\"{}\"",
          user,
          e.getMessage());
      return PasswordHash.UNMATCHABLE;
    }
  }
}
