package io.kintsugi.metadata.access;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.SecretCipher;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import java.time.Instant;
import java.util.Optional;
import java.util.UUID;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Stores password hashes, encrypted with the cluster key and bound to their user. A copy of the
/// database alone therefore does not allow guessing.
final class PasswordRepository {
  private static final Logger LOG = LoggerFactory.getLogger(PasswordRepository.class);
  private static final String PURPOSE = "password/";

  /// The id is new with each change.
  record StoredPassword(String id, String hash, Instant changed) {
    @Override
    public String toString() {
      return "StoredPassword[" + id + "]";
    }
  }

  private final FeatureDatabase db;
  private final KeyRing keys;

  PasswordRepository(FeatureDatabase db, KeyRing keys) {
    this.db = db;
    this.keys = keys;
  }

  Future<Optional<StoredPassword>> find(String user) {
    return db.query("SELECT * FROM user_password WHERE user_name = $1", user).map(this::first);
  }

  /// Returns nothing if the user does not exist.
  Future<Optional<StoredPassword>> set(String user, String hash) {
    return db.query(
            """
            INSERT INTO user_password (user_name, id, hash)
            SELECT name, $2, $3 FROM app_user WHERE name = $1 FOR KEY SHARE
            ON CONFLICT (user_name) DO UPDATE
              SET id = excluded.id, hash = excluded.hash, changed = excluded.changed
            RETURNING *
            """,
            user,
            newId(),
            encrypt(user, hash))
        .map(this::first);
  }

  /// Returns nothing if the user no longer has the password with this id.
  Future<Optional<StoredPassword>> replace(String user, String currentId, String hash) {
    return db.query(
            "UPDATE user_password SET id = $3, hash = $4, changed = now()"
                + " WHERE user_name = $1 AND id = $2 RETURNING *",
            user,
            currentId,
            newId(),
            encrypt(user, hash))
        .map(this::first);
  }

  Future<?> remove(String user) {
    return db.query("DELETE FROM user_password WHERE user_name = $1", user);
  }

  private static String newId() {
    return PURPOSE + UUID.randomUUID();
  }

  private String encrypt(String user, String hash) {
    return SecretCipher.wrap(keys, PURPOSE + user, hash.getBytes(UTF_8));
  }

  private Optional<StoredPassword> first(RowSet<Row> rows) {
    return rows.stream()
        .findFirst()
        .map(row ->
            new StoredPassword(
                row.getString("id"),
                decrypt(row.getString("user_name"), row.getString("hash")),
                row.getOffsetDateTime("changed").toInstant()));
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
