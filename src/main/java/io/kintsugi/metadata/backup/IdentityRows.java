package io.kintsugi.metadata.backup;

import io.kintsugi.common.authorization.CannedPolicies;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The users, groups, policies and credentials of a store or a backup, as rows of their tables.
final class IdentityRows {
  static final String ADMIN = Permission.ADMIN.label();

  /// In the order in which rows can be inserted.
  enum Table {
    POLICY("identity_policy", "name", "document"),
    GROUP("identity_group", "name", "disabled", "permissions", "policies"),
    USER("app_user", "name", "permissions"),
    MEMBERSHIP("identity_user", "name", "disabled", "groups", "policies"),
    CREDENTIAL("credential", "id", "description", "grants", "expires", "disabled"),
    PASSWORD("user_password", "user_name"),
    REVOKED("revoked_credential", "id"),
    REMOVED("removed_identity", "name"),
    USED_NAME("used_user_name", "name"),
    DECLARED("declared_user", "name");

    final String sqlName;
    final String key;

    /// The columns that a restore may change in an existing row.
    @SuppressWarnings("ImmutableEnumChecker") // List.of is immutable.
    final List<String> restoredColumns;

    Table(String sqlName, String key, String... restoredColumns) {
      this.sqlName = sqlName;
      this.key = key;
      this.restoredColumns = List.of(restoredColumns);
    }
  }

  private final Map<Table, Map<String, JsonObject>> tables = new EnumMap<>(Table.class);

  /// @param source returns a table as a JSON array
  IdentityRows(Function<Table, String> source) {
    for (var table : Table.values()) {
      for (var each : new JsonArray(source.apply(table))) {
        var row = (JsonObject) each;
        var kind = table == Table.REMOVED ? row.getString("kind") + "/" : "";
        of(table).put(kind + row.getString(table.key), row);
      }
    }
  }

  IdentityRows copy() {
    return new IdentityRows(table -> new JsonArray(List.copyOf(of(table).values())).encode());
  }

  /// Returns the modifiable rows of a table, by key.
  Map<String, JsonObject> of(Table table) {
    return tables.computeIfAbsent(table, _ -> new TreeMap<>());
  }

  @Nullable JsonObject find(Table table, String key) {
    return of(table).get(key);
  }

  JsonObject get(Table table, String key) {
    return Objects.requireNonNull(find(table, key));
  }

  boolean has(Table table, String key) {
    return of(table).containsKey(key);
  }

  /// A user without a row is enabled and has no groups or policies.
  JsonObject membershipOf(String user) {
    var row = find(Table.MEMBERSHIP, user);
    return row != null
        ? row
        : JsonObject.of(
            "name", user, "disabled", false, "groups", JsonArray.of(), "policies", JsonArray.of());
  }

  /// A policy that is missing denies everything.
  PolicyStatements statementsOf(List<String> policies) {
    return PolicyStatements.ofAll(policies.stream().map(this::documentOf).toList());
  }

  private String documentOf(String policy) {
    var row = find(Table.POLICY, policy);
    return row != null
        ? row.getString("document")
        : CannedPolicies.DOCUMENTS.getOrDefault(policy, CannedPolicies.DENY_ALL);
  }

  /// Returns what a user has directly and through enabled groups.
  ///
  /// @param column `permissions` or `policies`
  List<String> effective(String user, String column) {
    var groups =
        names(membershipOf(user), "groups").stream()
            .flatMap(group -> Stream.ofNullable(find(Table.GROUP, group)))
            .filter(group -> !group.getBoolean("disabled"));
    return Stream.concat(Stream.of(get(Table.USER, user), membershipOf(user)), groups)
        .flatMap(row -> names(row, column).stream())
        .toList();
  }

  boolean isAttached(String policy) {
    return Stream.of(Table.GROUP, Table.MEMBERSHIP)
        .flatMap(table -> of(table).values().stream())
        .anyMatch(row -> names(row, "policies").contains(policy));
  }

  /// Returns whether a stored token or password gives the permission `admin`.
  boolean hasAdministrator(Instant now) {
    var tokens =
        of(Table.CREDENTIAL).values().stream()
            .filter(row -> names(row, "permissions").contains(ADMIN))
            .filter(row -> row.getValue("policy") == null && isUsable(row, now));
    var passwords =
        of(Table.PASSWORD).values().stream()
            .filter(row -> {
              var key = find(Table.CREDENTIAL, Objects.toString(row.getValue("access_key"), ""));
              return key == null || isUsable(key, now);
            });
    return Stream.concat(tokens, passwords)
        .map(row -> row.getString("user_name"))
        .anyMatch(user ->
            user.equals(Principal.ADMIN_USER)
                || (!membershipOf(user).getBoolean("disabled")
                    && effective(user, "permissions").contains(ADMIN)));
  }

  private static boolean isUsable(JsonObject credential, Instant now) {
    return !credential.getBoolean("disabled") && expiryOf(credential).isAfter(now);
  }

  static Instant expiryOf(JsonObject credential) {
    return credential.getValue("expires") == null ? Instant.MAX : time(credential, "expires");
  }

  static Instant time(JsonObject row, String column) {
    return OffsetDateTime.parse(row.getString(column)).toInstant();
  }

  static List<String> names(JsonObject row, String column) {
    return row.getJsonArray(column, JsonArray.of()).stream().map(String.class::cast).toList();
  }
}
