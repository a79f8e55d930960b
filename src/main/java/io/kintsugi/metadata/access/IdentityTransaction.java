package io.kintsugi.metadata.access;

import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.UserIdentity;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import io.vertx.sqlclient.SqlConnection;
import io.vertx.sqlclient.Tuple;
import java.util.Arrays;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// A transaction that changes credentials, groups, access policies or what is attached to users.
///
/// These transactions run one at a time in the whole cluster, which takes the place of foreign keys
/// for the names in arrays.
record IdentityTransaction(SqlConnection connection) {
  static final int MAX_ATTACHED_POLICIES = 32;
  static final int MAX_GROUPS_PER_USER = 64;

  static <T> Future<T> run(FeatureDatabase db, Function<IdentityTransaction, Future<T>> work) {
    return db.inTransaction(connection -> {
      var transaction = new IdentityTransaction(connection);
      return transaction
          .query("SELECT pg_advisory_xact_lock(hashtext('access.identity'))")
          .compose(_ -> work.apply(transaction));
    });
  }

  Future<RowSet<Row>> query(String sql, @Nullable Object... parameters) {
    return connection.preparedQuery(sql).execute(Tuple.from(Arrays.asList(parameters)));
  }

  /// Fails with CONFLICT if a call that needs no lock has created the row meanwhile.
  Future<?> insert(String sql, @Nullable Object... parameters) {
    return query(sql + " ON CONFLICT DO NOTHING", parameters)
        .compose(rows ->
            rows.rowCount() == 1
                ? Future.succeededFuture()
                : Future.failedFuture(
                    KintsugiException.conflict(
                        "A user or key of the same name was created meanwhile. Try again.")));
  }

  /// @param spelling the name as its creator wrote it, which policies see
  Future<?> insertUser(String name, String spelling) {
    var noteReuse =
        "INSERT INTO removed_identity SELECT 'user', name FROM used_user_name WHERE name = $1"
            + " ON CONFLICT DO NOTHING";
    var sql = "INSERT INTO app_user (name, permissions, spelling) VALUES ($1, '{}', $2)";
    return query(noteReuse, name).compose(_ -> insert(sql, name, spelling));
  }

  Future<?> setPermissions(String user, List<Permission> permissions) {
    return query(
        "UPDATE app_user SET permissions = $2 WHERE name = $1",
        user,
        UserRepository.toLabels(permissions));
  }

  Future<?> putPolicy(String name, String document) {
    return query(
        "INSERT INTO identity_policy VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET document = $2",
        name,
        document);
  }

  Future<?> putGroup(
      String name, boolean disabled, List<Permission> permissions, List<String> policies) {
    requireAtMost(MAX_ATTACHED_POLICIES, policies, "policies");
    return query(
        "INSERT INTO identity_group VALUES ($1, $2, $3, $4) ON CONFLICT (name)"
            + " DO UPDATE SET disabled = $2, permissions = $3, policies = $4",
        name,
        disabled,
        UserRepository.toLabels(permissions),
        toArray(policies));
  }

  Future<?> putIdentity(String user, UserIdentity identity) {
    requireAtMost(MAX_ATTACHED_POLICIES, identity.policies(), "policies");
    requireAtMost(MAX_GROUPS_PER_USER, identity.groups(), "groups");
    return query(
        "INSERT INTO identity_user VALUES ($1, $2, $3, $4) ON CONFLICT (name)"
            + " DO UPDATE SET disabled = $2, groups = $3, policies = $4",
        user,
        identity.disabled(),
        toArray(identity.groups()),
        toArray(identity.policies()));
  }

  /// Fails with NOT_FOUND unless all policies exist.
  Future<?> requirePolicies(List<String> names) {
    return requireAll(
        "Policy",
        "identity_policy",
        names.stream().filter(name -> !BuiltInPolicies.DOCUMENTS.containsKey(name)).toList());
  }

  /// Fails with NOT_FOUND unless all groups exist.
  Future<?> requireGroups(List<String> names) {
    return requireAll("Group", "identity_group", names);
  }

  private Future<?> requireAll(String kind, String table, List<String> names) {
    names.forEach(name -> AccessValidator.requireGroupOrPolicyName(kind + " name", name));
    return query(
            "SELECT n FROM unnest($1::text[]) n WHERE n NOT IN (SELECT name FROM " + table + ")",
            (Object) toArray(names))
        .compose(rows ->
            rows.size() == 0
                ? Future.succeededFuture()
                : Future.failedFuture(notFound(kind, rows.iterator().next().getString(0))));
  }

  static KintsugiException notFound(String kind, String name) {
    return KintsugiException.notFound(kind + " " + name + " does not exist");
  }

  private static void requireAtMost(int limit, List<String> names, String field) {
    if (names.size() > limit) {
      throw AccessValidator.invalid(field, "must be at most " + limit);
    }
  }

  static String[] toArray(List<String> names) {
    return names.toArray(String[]::new);
  }
}
