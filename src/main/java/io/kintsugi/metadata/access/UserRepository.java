package io.kintsugi.metadata.access;

import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.contract.access.AccessContract.CreateUser;
import io.kintsugi.contract.access.AccessContract.User;
import io.kintsugi.contract.access.AccessContract.UserList;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Creates, lists and removes users. A name is never given to a second user.
final class UserRepository {
  /// The value of `aws:userid` for an unsigned request.
  static final String ANONYMOUS_USER_ID = "anonymous";

  /// The spelling of a row of `app_user`. 1.0.0-rc.2 has kept it only in the id of the first key.
  static final String SPELLING =
      """
      coalesce(spelling, (
        SELECT id FROM credential
         WHERE user_name = name AND lineage IS NULL AND translate(lower(id), '+~', '--') = name
           AND description IN ('Created with mc admin', 'Imported from MinIO')
         ORDER BY created, id LIMIT 1))
      """;

  private static final String SELECT =
      "SELECT *, EXISTS (SELECT FROM user_password WHERE user_name = name) AS has_password"
          + " FROM app_user LEFT JOIN identity_user USING (name)";

  private final FeatureDatabase db;

  UserRepository(FeatureDatabase db) {
    this.db = db;
  }

  Future<User> create(CreateUser request) {
    var name = request.name();
    AccessValidator.requireUserName("name", name);
    if (name.equals(ANONYMOUS_USER_ID)) {
      throw unavailableName(name, "bucket policies use this name for unsigned requests");
    }
    return db.query(
            "WITH claimed AS (INSERT INTO used_user_name VALUES ($1)"
                + " ON CONFLICT DO NOTHING RETURNING name)"
                + " INSERT INTO app_user (name, permissions) SELECT name, $2 FROM claimed"
                + " ON CONFLICT DO NOTHING RETURNING *",
            name,
            toLabels(request.permissions()))
        .compose(rows ->
            rows.size() == 0
                ? explainConflict(name)
                : Future.succeededFuture(toUser(rows.iterator().next())));
  }

  private Future<User> explainConflict(String name) {
    return db.query("SELECT FROM app_user WHERE name = $1", name)
        .compose(rows ->
            Future.failedFuture(
                rows.size() > 0
                    ? KintsugiException.conflict("User " + name + " already exists")
                    : nameOfRemovedUser(name)));
  }

  static KintsugiException nameOfRemovedUser(String name) {
    return unavailableName(
        name, "a removed user had this name, and policies, ACLs and owners may still refer to it");
  }

  private static KintsugiException unavailableName(String name, String reason) {
    return KintsugiException.conflict(
        "Cannot create user %s: %s. Choose another name.".formatted(name, reason),
        FailureReason.NAME_RESERVED);
  }

  Future<User> get(String name) {
    AccessValidator.requireUserName("user", name);
    return db.query(SELECT + " WHERE name = $1", name).map(rows -> requireUser(rows, name));
  }

  Future<UserList> list(@Nullable List<String> names) {
    Object filter = names == null ? null : names.toArray(String[]::new);
    return db.query(SELECT + " WHERE $1::text[] IS NULL OR name = ANY ($1) ORDER BY name", filter)
        .map(rows -> new UserList(rows.stream().map(UserRepository::toUser).toList()));
  }

  Future<User> remove(String name) {
    AccessValidator.requireUserName("name", name);
    if (name.equals(Principal.ADMIN_USER)) {
      throw KintsugiException.conflict(
          "Cannot remove the built-in user admin. Remove its tokens and keys instead.");
    }
    return IdentityTransaction.run(
        db,
        tx ->
            tx.query(
                    """
                    WITH ended AS (SELECT * FROM credential WHERE user_name = $1),
                         revoked AS (%s),
                         removed AS (INSERT INTO removed_identity SELECT 'user', name FROM identity_user
                                     WHERE name = $1 ON CONFLICT DO NOTHING)
                    DELETE FROM app_user WHERE name = $1 RETURNING *
                    """
                        .formatted(CredentialRepository.REMEMBER_REVOKED),
                    name)
                .map(rows -> requireUser(rows, name)));
  }

  private static User requireUser(RowSet<Row> rows, String name) {
    if (rows.size() == 0) {
      throw notFound(name);
    }
    return toUser(rows.iterator().next());
  }

  static KintsugiException notFound(String name) {
    return KintsugiException.notFound("User " + name + " does not exist");
  }

  static User toUser(Row row) {
    return new User(
        row.getString("name"),
        readPermissions(row),
        row.getOffsetDateTime("created").toInstant(),
        IdentityRepository.toIdentity(row),
        row.getColumnIndex("has_password") < 0 ? null : row.getBoolean("has_password"));
  }

  static String[] toLabels(List<Permission> permissions) {
    return permissions.stream().distinct().sorted().map(Permission::label).toArray(String[]::new);
  }

  /// Ignores permissions that only a newer version knows.
  static List<Permission> readPermissions(Row row) {
    return Arrays.stream(row.getArrayOfStrings("permissions"))
        .flatMap(label -> LabeledEnum.find(Permission.class, label).stream())
        .toList();
  }
}
