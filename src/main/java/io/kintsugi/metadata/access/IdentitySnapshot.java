package io.kintsugi.metadata.access;

import io.kintsugi.contract.access.AccessContract.User;
import io.kintsugi.contract.access.IdentityContract.Group;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;

/// All users, groups, policies and credentials, as one [IdentityTransaction] sees them.
///
/// @param groups without their members
/// @param removed `KIND/NAME` of each user, group, policy and key that has been removed
record IdentitySnapshot(
    Map<String, String> policies,
    Map<String, Group> groups,
    Map<String, User> users,
    Map<String, StoredCredential> credentials,
    Set<String> removed) {
  static Future<IdentitySnapshot> read(IdentityTransaction tx) {
    var all =
        new IdentitySnapshot(
            new HashMap<>(), new HashMap<>(), new HashMap<>(), new HashMap<>(), new HashSet<>());
    return forEach(
            tx,
            "SELECT name, document FROM identity_policy",
            row -> all.policies.put(row.getString(0), row.getString(1)))
        .compose(_ ->
            forEach(
                tx,
                "SELECT *, '{}'::text[] AS members FROM identity_group",
                row -> all.groups.put(row.getString("name"), IdentityRepository.toGroup(row))))
        .compose(_ ->
            forEach(
                tx,
                "SELECT * FROM app_user LEFT JOIN identity_user USING (name)",
                row -> all.users.put(row.getString("name"), UserRepository.toUser(row))))
        .compose(_ ->
            forEach(
                tx,
                "SELECT * FROM credential",
                row ->
                    all.credentials.put(row.getString("id"), CredentialRepository.toStored(row))))
        .compose(_ ->
            forEach(
                tx,
                """
                SELECT kind || '/' || name FROM removed_identity
                UNION SELECT 'user/' || name FROM used_user_name
                       WHERE name NOT IN (SELECT name FROM app_user)
                UNION SELECT 'key/' || id FROM revoked_credential
                """,
                row -> all.removed.add(row.getString(0))))
        .map(all);
  }

  private static Future<?> forEach(IdentityTransaction tx, String sql, Consumer<Row> action) {
    return tx.query(sql)
        .map(rows -> {
          rows.forEach(action);
          return rows;
        });
  }

  boolean wasRemoved(String kind, String name) {
    return removed.contains(kind + "/" + name);
  }
}
