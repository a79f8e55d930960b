package io.kintsugi.metadata.access;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.authorization.BucketPolicyParser;
import io.kintsugi.common.authorization.RefusedCredential;
import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.contract.access.IdentityContract.AccessPolicyList;
import io.kintsugi.contract.access.IdentityContract.AccessPolicyRef;
import io.kintsugi.contract.access.IdentityContract.ChangeGroup;
import io.kintsugi.contract.access.IdentityContract.ChangeUser;
import io.kintsugi.contract.access.IdentityContract.Group;
import io.kintsugi.contract.access.IdentityContract.GroupList;
import io.kintsugi.contract.access.IdentityContract.NameChanges;
import io.kintsugi.contract.access.IdentityContract.NamedPolicy;
import io.kintsugi.contract.access.IdentityContract.PutAccessPolicy;
import io.kintsugi.contract.access.IdentityContract.RemoveGroup;
import io.kintsugi.contract.access.LoginContract.ExternalIdentity;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.access.UserIdentity;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.RowSet;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Stores groups and access policies, and resolves the rights that they give to a user.
record IdentityRepository(FeatureDatabase db, SiteReachResolver reach) {
  /// One statement, so that it sees either all of a change or nothing. The last columns report
  /// damage if a row that was not found is lost.
  private static final String SELECT_RIGHTS =
      """
      WITH account AS (SELECT * FROM app_user LEFT JOIN identity_user USING (name) WHERE name = $1),
           named AS (SELECT unnest(groups) AS name FROM account),
           joined AS (SELECT *, CASE WHEN shared = 'received' AND name = ANY ($2) THEN is_replica_site()
                                     ELSE false END AS denies_only
                        FROM identity_group
                       WHERE name = ANY (ARRAY(SELECT name FROM named) || $2::text[])),
           active AS (SELECT * FROM joined WHERE NOT disabled AND NOT denies_only),
           attached AS (SELECT unnest(policies) AS name FROM account
                        UNION SELECT unnest(policies) FROM active),
           suspended AS (SELECT unnest(policies) AS name FROM joined
                         EXCEPT SELECT name FROM attached),
           received_group AS (SELECT * FROM joined WHERE shared = 'received' AND NOT denies_only),
           received AS (SELECT unnest(policies) AS name FROM received_group
                        UNION SELECT name FROM attached JOIN identity_policy USING (name)
                               WHERE shared = 'received'),
           own AS (SELECT unnest(policies) AS name FROM account
                   UNION SELECT unnest(policies) FROM active WHERE shared IS DISTINCT FROM 'received')
      SELECT EXISTS (SELECT FROM account) AS found,
             (SELECT %s FROM account) AS spelling,
             (SELECT shared FROM account) AS shared,
             EXISTS (TABLE received_group) OR EXISTS (TABLE received) AS uses_received,
             ARRAY(SELECT name FROM received ORDER BY name) AS received_names,
             ARRAY(SELECT document FROM received r LEFT JOIN identity_policy USING (name)
                    ORDER BY r.name) AS received_documents,
             ARRAY(SELECT name FROM own o WHERE EXISTS (TABLE received) AND NOT EXISTS (
                     SELECT FROM identity_policy WHERE name = o.name AND shared = 'received')) AS own_names,
             EXISTS (SELECT FROM account WHERE disabled) AS disabled,
             EXISTS (SELECT FROM named LEFT JOIN identity_group g USING (name)
                      WHERE g.disabled IS NULL) AS lacks_group,
             ARRAY(SELECT unnest(permissions) FROM account
                   UNION SELECT unnest(permissions) FROM active) AS permissions,
             ARRAY(SELECT name FROM attached ORDER BY name) AS names,
             ARRAY(SELECT document FROM attached a LEFT JOIN identity_policy USING (name)
                    ORDER BY a.name) AS documents,
             ARRAY(SELECT name FROM suspended ORDER BY name) AS suspended_names,
             ARRAY(SELECT document FROM suspended s LEFT JOIN identity_policy USING (name)
                    ORDER BY s.name) AS suspended_documents,
             CASE WHEN NOT EXISTS (SELECT FROM account WHERE disabled IS NOT NULL)
                  THEN require_identity_row('identity_user', $1) END,
             CASE WHEN NOT EXISTS (SELECT FROM account) THEN require_identity_row('app_user', $1) END,
             (SELECT bool_and(require_identity_row('identity_group', name)) FROM (
                SELECT unnest(ARRAY(SELECT name FROM named) || $2) COLLATE "C" AS name
                EXCEPT SELECT name FROM joined) absent),
             (SELECT bool_and(require_identity_row('identity_policy', name))
                FROM (TABLE attached UNION ALL TABLE suspended) p
               WHERE (SELECT document IS NOT NULL FROM identity_policy WHERE name = p.name) IS NULL)
      """
          .formatted(UserRepository.SPELLING);

  private static final String SELECT_GROUPS =
      """
      SELECT g.*, coalesce(u.names, '{}') AS members
        FROM identity_group g LEFT JOIN (%s) u ON u.item = g.name
       WHERE $1::text IS NULL OR name = $1 ORDER BY name
      """
          .formatted(namesByItem("identity_user", "groups"));

  private static final String SELECT_POLICIES =
      """
      SELECT name, CASE WHEN name = $1 THEN document END AS document,
             coalesce(u.names, '{}') AS users, coalesce(g.names, '{}') AS groups
        FROM (SELECT name, document FROM identity_policy UNION ALL SELECT unnest($2::text[]), NULL) p
        LEFT JOIN (%s) u ON u.item = p.name LEFT JOIN (%s) g ON g.item = p.name
       WHERE $1::text IS NULL OR name = $1 ORDER BY name
      """
          .formatted(
              namesByItem("identity_user", "policies"), namesByItem("identity_group", "policies"));

  /// Inverts an array column in one pass over its table.
  private static String namesByItem(String table, String column) {
    return """
    SELECT item, array_agg(name ORDER BY name) AS names FROM %s, unnest(%s) item
     WHERE $1::text IS NULL OR $1 = ANY (%s) GROUP BY item
    """
        .formatted(table, column, column);
  }

  /// Returns the current rights of a user. Needs no database for the built-in one.
  ///
  /// A group or policy that the user's row names can be missing after a partial restore. It may
  /// have held a Deny, so the user is then denied all data.
  ///
  /// @param furtherGroups count as the user's; those that do not exist are ignored, and those that
  ///   a replica has received only deny
  Future<UserRights> rightsOf(String user, List<String> furtherGroups) {
    return rightsOf(user, furtherGroups, SharingState.LOCAL);
  }

  Future<UserRights> rightsOf(String user, List<String> furtherGroups, SharingState key) {
    if (user.equals(Principal.ADMIN_USER)) {
      return reach.confine(UserRights.ADMINISTRATOR, SharingState.LOCAL, key, List.of());
    }
    return db.query(SELECT_RIGHTS, user, IdentityTransaction.toArray(furtherGroups))
        .map(rows -> rows.iterator().next())
        .compose(row -> reach.confine(toRights(row), toSharingState(row), key, toOwnPolicies(row)));
  }

  /// A user counts as received if a received group or policy allows them something. If those only
  /// deny, the user is shared, but has no rights other than those that this site has written.
  private static SharingState toSharingState(Row row) {
    var own = SharingState.read(row);
    if (own == SharingState.RECEIVED || !row.getBoolean("uses_received")) {
      return own;
    }
    return readDocuments(row, "received_names", "received_documents").stream()
            .anyMatch(BucketPolicyParser::hasAllowStatement)
        ? SharingState.RECEIVED
        : SharingState.SENT;
  }

  /// Returns the policies with an Allow statement that this site has written and attached, for a
  /// user of its own who also has received ones.
  private static List<String> toOwnPolicies(Row row) {
    var own = List.of(row.getArrayOfStrings("own_names"));
    if (own.isEmpty() || SharingState.read(row) == SharingState.RECEIVED) {
      return List.of();
    }
    var names = List.of(row.getArrayOfStrings("names"));
    var documents = readDocuments(row, "names", "documents");
    return own.stream()
        .map(name -> documents.get(names.indexOf(name)))
        .filter(BucketPolicyParser::hasAllowStatement)
        .toList();
  }

  /// Fails with `failure`. Tells the audit log and the trace if the user or the key is disabled.
  ///
  /// @param credentialId what the caller has presented
  /// @param accessKey the key that this depends on; null for the one that the user is named after
  <T> Future<T> refuse(
      KintsugiException failure, String user, String credentialId, @Nullable String accessKey) {
    return db.query(
            """
            SELECT 'The user is disabled.' FROM identity_user WHERE name = $1 AND disabled
            UNION ALL
            SELECT 'The key is disabled.' FROM credential WHERE user_name = $1 AND disabled
               AND coalesce(id = $2, translate(lower(id), '+~', '--') = $1)
            """,
            user,
            accessKey)
        .transform(
            found -> Future.failedFuture(explain(failure, user, credentialId, found.result())));
  }

  /// Like [#refuse], for an identity whose groups may be disabled.
  <T> Future<T> refuseExternal(KintsugiException failure, ExternalIdentity identity) {
    return db.query(
            "SELECT 'The group ' || name || ' is disabled.' FROM identity_group WHERE name = ANY ($1) AND disabled",
            (Object) IdentityTransaction.toArray(identity.groups()))
        .transform(found ->
            Future.failedFuture(
                explain(failure, identity.user(), identity.user(), found.result())));
  }

  private static KintsugiException explain(
      KintsugiException failure, String user, String credentialId, @Nullable RowSet<Row> states) {
    return states == null || states.size() == 0
        ? failure
        : new RefusedCredential(user, credentialId, states.iterator().next().getString(0))
            .attachTo(failure);
  }

  private static UserRights toRights(Row row) {
    var documents = readDocuments(row, "names", "documents");
    if (row.getBoolean("lacks_group")) {
      documents.add(BuiltInPolicies.DENY_ALL);
    }
    return new UserRights(
        row.getBoolean("found"),
        row.getBoolean("disabled"),
        UserRepository.readPermissions(row).stream().sorted().toList(),
        documents,
        List.of(row.getArrayOfStrings("names")),
        readDocuments(row, "suspended_names", "suspended_documents").stream()
            .flatMap(document -> BucketPolicyParser.keepDenyStatements(document).stream())
            .toList(),
        row.getString("spelling"),
        null);
  }

  private static List<String> readDocuments(Row row, String namesColumn, String documentsColumn) {
    var names = row.getArrayOfStrings(namesColumn);
    var stored = row.getArrayOfStrings(documentsColumn);
    var documents = new ArrayList<String>();
    for (int i = 0; i < names.length; i++) {
      documents.add(
          stored[i] != null
              ? stored[i]
              : BuiltInPolicies.DOCUMENTS.getOrDefault(names[i], BuiltInPolicies.DENY_ALL));
    }
    return documents;
  }

  Future<NamedPolicy> putPolicy(PutAccessPolicy request) {
    var name = requireCustomPolicy(request.name());
    AccessValidator.requirePolicy("document", request.document());
    return IdentityTransaction.run(
        db, tx -> tx.putPolicy(name, request.document()).compose(_ -> getPolicy(tx, name)));
  }

  Future<NamedPolicy> getPolicy(AccessPolicyRef request) {
    var name = AccessValidator.requireGroupOrPolicyName("name", request.name());
    return db.query(SELECT_POLICIES, name, builtInNames())
        .map(rows -> toPolicy(single(rows, "Policy", name)));
  }

  private static Future<NamedPolicy> getPolicy(IdentityTransaction tx, String name) {
    return tx.query(SELECT_POLICIES, name, builtInNames())
        .map(rows -> toPolicy(single(rows, "Policy", name)));
  }

  Future<AccessPolicyList> listPolicies() {
    return db.query(SELECT_POLICIES, null, builtInNames())
        .map(
            rows -> new AccessPolicyList(rows.stream().map(IdentityRepository::toPolicy).toList()));
  }

  Future<NamedPolicy> removePolicy(AccessPolicyRef request) {
    var name = requireCustomPolicy(request.name());
    return IdentityTransaction.run(
        db,
        tx ->
            getPolicy(tx, name)
                .compose(policy -> {
                  if (!policy.users().isEmpty() || !policy.groups().isEmpty()) {
                    throw KintsugiException.conflict(
                        "Cannot remove policy %s: it is attached to %d users and %d groups. Detach it first."
                            .formatted(name, policy.users().size(), policy.groups().size()));
                  }
                  return remove(tx, "policy", name).map(policy);
                }));
  }

  static Future<?> remove(IdentityTransaction tx, String kind, String name) {
    return tx.query(
        "WITH removed AS (DELETE FROM identity_"
            + kind
            + " WHERE name = $2) INSERT INTO removed_identity VALUES ($1, $2) ON CONFLICT DO NOTHING",
        kind,
        name);
  }

  private static String requireCustomPolicy(String name) {
    if (BuiltInPolicies.DOCUMENTS.containsKey(name)) {
      throw KintsugiException.conflict(
          "Cannot change the built-in policy " + name + ". Choose another name.",
          FailureReason.NAME_RESERVED);
    }
    return AccessValidator.requireGroupOrPolicyName("name", name);
  }

  private static String[] builtInNames() {
    return BuiltInPolicies.DOCUMENTS.keySet().toArray(String[]::new);
  }

  Future<Group> createGroup(ChangeGroup request, PromotionRecorder promotions) {
    var name = AccessValidator.requireGroupOrPolicyName("name", request.name());
    return IdentityTransaction.run(
        db,
        tx ->
            tx.query(SELECT_GROUPS, name)
                .compose(rows -> {
                  if (rows.size() > 0) {
                    throw KintsugiException.conflict("Group " + name + " already exists");
                  }
                  var empty = new Group(name, false, List.of(), List.of(), List.of());
                  return promotions.record(
                      tx, request.caller(), null, () -> change(tx, empty, request));
                }));
  }

  Future<Group> changeGroup(ChangeGroup request, PromotionRecorder promotions) {
    var name = AccessValidator.requireGroupOrPolicyName("name", request.name());
    return IdentityTransaction.run(
        db,
        tx ->
            getGroup(tx, name)
                .compose(group ->
                    promotions.record(
                        tx, request.caller(), null, () -> change(tx, group, request))));
  }

  private static Future<Group> change(IdentityTransaction tx, Group group, ChangeGroup request) {
    var name = List.of(group.name());
    var members = request.members();
    return tx.requirePolicies(request.policies().add())
        .compose(_ ->
            tx.putGroup(
                group.name(),
                requireNonNullElse(request.disabled(), group.disabled()),
                requireNonNullElse(request.permissions(), group.permissions()),
                request.policies().applyTo(group.policies())))
        .compose(_ -> changeGroups(tx, members.add(), NameChanges.adding(name)))
        .compose(_ -> changeGroups(tx, members.remove(), new NameChanges(List.of(), name)))
        .compose(_ -> getGroup(tx, group.name()));
  }

  private static Future<?> changeGroups(
      IdentityTransaction tx, List<String> users, NameChanges groups) {
    return SequentialFutures.forEach(
        users, user -> changeUser(tx, new ChangeUser(user, null, NameChanges.NONE, groups)));
  }

  private static Future<Group> getGroup(IdentityTransaction tx, String name) {
    return tx.query(SELECT_GROUPS, name).map(rows -> toGroup(single(rows, "Group", name)));
  }

  Future<GroupList> listGroups() {
    return db.query(SELECT_GROUPS, (Object) null)
        .map(rows -> new GroupList(rows.stream().map(IdentityRepository::toGroup).toList()));
  }

  /// @param mappedGroups those that the identity provider can give
  Future<Group> removeGroup(RemoveGroup request, Collection<String> mappedGroups) {
    var name = AccessValidator.requireGroupOrPolicyName("name", request.name());
    return IdentityTransaction.run(
        db,
        tx ->
            getGroup(tx, name)
                .compose(group ->
                    requireNoLiftedDeny(tx, group, mappedGroups.contains(name), request.accepted())
                        .compose(_ ->
                            tx.query(
                                "UPDATE identity_user SET groups = array_remove(groups, $1) WHERE $1 = ANY (groups)",
                                name))
                        .compose(_ -> remove(tx, "group", name))
                        .map(group)));
  }

  /// A missing policy denies everything. A member who also has the policy in another way keeps it.
  private static Future<?> requireNoLiftedDeny(
      IdentityTransaction tx, Group group, boolean mapped, AcceptedRisks accepted) {
    return tx.query(
            """
            SELECT p.name, document, (
                     SELECT count(*) FROM identity_user u
                      WHERE $1 = ANY (u.groups) AND p.name <> ALL (u.policies) AND NOT EXISTS (
                        SELECT FROM identity_group g
                         WHERE g.name = ANY (u.groups) AND g.name <> $1 AND p.name = ANY (g.policies))
                   ) AS members
              FROM unnest($2::text[]) p (name) LEFT JOIN identity_policy USING (name) ORDER BY 1
            """,
            group.name(),
            IdentityTransaction.toArray(group.policies()))
        .map(rows -> {
          for (var row : rows) {
            var policy = row.getString("name");
            var document =
                requireNonNullElse(
                    row.getString("document"),
                    BuiltInPolicies.DOCUMENTS.getOrDefault(policy, BuiltInPolicies.DENY_ALL));
            long members = row.getLong("members");
            if ((mapped || members > 0)
                && BucketPolicyParser.keepDenyStatements(document).isPresent()) {
              accepted.require(
                  Risk.WIDER_ACCESS,
                  "Cannot remove group %s: what its policy %s denies would no longer be denied to %d of its members%s. Attach that policy to them first, or disable the group, which keeps its Deny statements."
                      .formatted(
                          group.name(),
                          policy,
                          members,
                          mapped ? " and to those from the identity provider" : ""));
            }
          }
          return rows;
        });
  }

  Future<UserIdentity> changeUser(ChangeUser request, PromotionRecorder promotions) {
    var name = request.name();
    AccessValidator.requireUserName("user", name);
    return IdentityTransaction.run(
        db, tx -> promotions.record(tx, request.caller(), name, () -> changeUser(tx, request)));
  }

  /// Keys belong to the built-in user by default, and would all gain what is attached to it.
  static Future<UserIdentity> changeUser(IdentityTransaction tx, ChangeUser request) {
    var name = request.name();
    AccessValidator.requireUserName("user", name);
    if (name.equals(Principal.ADMIN_USER)) {
      throw KintsugiException.conflict(
          "The built-in user admin cannot be disabled or have groups or policies, and its permissions are fixed. Use another user.");
    }
    return tx.requirePolicies(request.policies().add())
        .compose(_ -> tx.requireGroups(request.groups().add()))
        .compose(_ ->
            tx.query(
                "SELECT * FROM app_user LEFT JOIN identity_user USING (name) WHERE name = $1"
                    + " FOR KEY SHARE OF app_user",
                name))
        .compose(rows -> {
          var current = toIdentity(single(rows, "User", name));
          var changed =
              new UserIdentity(
                  requireNonNullElse(request.disabled(), current.disabled()),
                  request.groups().applyTo(current.groups()),
                  request.policies().applyTo(current.policies()));
          var permissions = request.permissions();
          return tx.putIdentity(name, changed)
              .compose(_ ->
                  tx.query(
                      "UPDATE app_user SET withdrawn = NULL WHERE name = $1 AND withdrawn AND $2",
                      name,
                      request.disabled() != null))
              .compose(_ ->
                  permissions == null
                      ? Future.succeededFuture()
                      : tx.setPermissions(name, permissions).mapEmpty())
              .map(changed);
        });
  }

  private static Row single(RowSet<Row> rows, String kind, String name) {
    if (rows.size() == 0) {
      throw IdentityTransaction.notFound(kind, name);
    }
    return rows.iterator().next();
  }

  /// Reads the columns of `identity_user`, which may be null or absent.
  static UserIdentity toIdentity(Row row) {
    return row.getColumnIndex("disabled") < 0 || row.getBoolean("disabled") == null
        ? UserIdentity.NONE
        : new UserIdentity(
            row.getBoolean("disabled"), names(row, "groups"), names(row, "policies"));
  }

  static Group toGroup(Row row) {
    return new Group(
        row.getString("name"),
        row.getBoolean("disabled"),
        UserRepository.readPermissions(row),
        names(row, "policies"),
        names(row, "members"));
  }

  private static NamedPolicy toPolicy(Row row) {
    var name = row.getString("name");
    var builtIn = BuiltInPolicies.DOCUMENTS.get(name);
    return new NamedPolicy(
        name,
        builtIn == null ? row.getString("document") : builtIn,
        builtIn != null,
        names(row, "users"),
        names(row, "groups"));
  }

  static List<String> names(Row row, String column) {
    return List.of(row.getArrayOfStrings(column));
  }
}
