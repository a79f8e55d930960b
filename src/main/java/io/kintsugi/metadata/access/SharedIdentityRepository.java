package io.kintsugi.metadata.access;

import static io.kintsugi.metadata.access.SharedIdentityPlan.nameOf;
import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.access.AccessContract.Credential;
import io.kintsugi.contract.access.AccessContract.IssuedCredential;
import io.kintsugi.contract.access.AccessSyntax;
import io.kintsugi.contract.access.CredentialKind;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.access.SiteAccessContract.SharedIdentity;
import io.kintsugi.contract.access.SiteAccessContract.SharedKey;
import io.kintsugi.contract.access.SiteAccessContract.SharedUser;
import io.kintsugi.contract.access.UserIdentity;
import io.kintsugi.contract.catalog.CatalogContract.UserQuota;
import io.kintsugi.contract.catalog.CatalogContract.UserQuotaList;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.metadata.access.SharedIdentityPlan.Kind;
import io.kintsugi.metadata.access.SharedIdentityPlan.StoredIdentity;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import java.time.ZoneOffset;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SequencedMap;

/// Reads and writes policies, groups, users and keys in the form in which sites exchange them.
record SharedIdentityRepository(
    RuntimeEnvironment env, CredentialIssuer issuer, CredentialLineage lineage) {
  private static final String SELECT_NAMED =
      """
      SELECT 1 AS rank, 'policy/' || name AS id, shared, false AS disabled, document,
             '{}'::text[] AS uses, '{}'::text[] AS permissions, NULL AS spelling
        FROM identity_policy
      UNION ALL
      SELECT 2, 'group/' || name, shared, disabled, NULL,
             ARRAY(SELECT 'policy/' || unnest(policies)), permissions, NULL FROM identity_group
      UNION ALL
      SELECT 3, 'user/' || name, shared, disabled IS TRUE, NULL,
             ARRAY(SELECT 'policy/' || unnest(policies)) || ARRAY(SELECT 'group/' || unnest(groups)),
             permissions, coalesce(%s, name)
        FROM app_user LEFT JOIN identity_user USING (name)
       ORDER BY 1, 2
      """
          .formatted(UserRepository.SPELLING);

  private static final String MARK =
      """
      WITH marked AS (SELECT unnest($1::text[])),
           p AS (UPDATE identity_policy SET shared = $2 WHERE 'policy/' || name IN (TABLE marked)),
           g AS (UPDATE identity_group SET shared = $2 WHERE 'group/' || name IN (TABLE marked)),
           u AS (UPDATE app_user SET shared = $2 WHERE 'user/' || name IN (TABLE marked))
      UPDATE credential SET shared = $2 WHERE 'key/' || id IN (TABLE marked)
      """;

  /// Returns all identities by id, in the order of their kinds.
  Future<SequencedMap<String, StoredIdentity>> read(IdentityTransaction tx, UserQuotaList quotas) {
    var named = tx.query(SELECT_NAMED);
    var keys = tx.query("SELECT " + CredentialRepository.LIST_COLUMNS + " FROM credential c");
    return Future.all(named, keys)
        .compose(_ ->
            env.compute(() -> {
              SequencedMap<String, StoredIdentity> all = new LinkedHashMap<>();
              named.result().forEach(row -> addNamed(all, row, quotas));
              keys.result().forEach(row -> addKey(all, CredentialRepository.toStored(row)));
              return all;
            }));
  }

  private static void addNamed(Map<String, StoredIdentity> all, Row row, UserQuotaList quotas) {
    var id = row.getString("id");
    var quota = quotas.users().getOrDefault(nameOf(id), UserQuota.DEFAULT);
    var spelling = row.getString("spelling");
    var user =
        spelling == null ? null : new SharedUser(spelling, quota.maxBytes(), quota.maxBuckets());
    var uses = IdentityRepository.names(row, "uses");
    var held = UserRepository.readPermissions(row);
    add(
        all,
        new SharedIdentity(
            id, row.getBoolean("disabled"), uses, row.getString("document"), user, null),
        SharingState.read(row),
        held.contains(Permission.ADMIN) || held.contains(Permission.MONITORING_WRITE));
  }

  /// Tokens are included, without their secret, because they occupy their id.
  private void addKey(Map<String, StoredIdentity> all, StoredCredential stored) {
    var key = stored.credential();
    boolean withheld =
        key.kind() == CredentialKind.TOKEN
            || !AccessSyntax.isAccessKey(key.id())
            || !issuer.isUsable(stored);
    var secret = withheld ? "" : issuer.decryptS3Secret(stored);
    var details =
        new SharedKey(
            secret, key.description(), key.grants(), key.expires(), stored.formerGrants());
    var user = List.of("user/" + key.user());
    var identity =
        new SharedIdentity("key/" + key.id(), key.disabled(), user, key.policy(), null, details);
    add(all, identity, stored.sharing(), withheld || SharedIdentityPlan.isRootKey(identity));
  }

  /// An administrator's secret can be a password. That of the built-in user's keys, which
  /// applications have by default, cannot.
  private static void add(
      Map<String, StoredIdentity> all, SharedIdentity next, SharingState state, boolean withheld) {
    boolean inherited =
        next.uses().stream()
            .filter(id -> !id.equals(SharedIdentityPlan.ADMIN))
            .anyMatch(id -> all.containsKey(id) && all.get(id).withheld());
    all.put(next.id(), new StoredIdentity(next, state, withheld || inherited));
  }

  Future<?> markSent(IdentityTransaction tx, List<SharedIdentity> sent) {
    return tx.query(MARK, idsOf(sent), SharingState.SENT.label())
        .compose(_ -> audit(tx, "sendIdentity", sent));
  }

  /// Returns the names of the plan's new users that other users have had here.
  Future<List<String>> findReusedNames(IdentityTransaction tx, SharedIdentityPlan plan) {
    return tx.query(
            """
            SELECT substr(id, 6) FROM unnest($1::text[]) id
            UNION SELECT name FROM used_user_name r
                   WHERE 'user/' || name = ANY ($2::text[])
                     AND NOT EXISTS (SELECT FROM app_user u WHERE u.name = r.name)
            """,
            idsOf(plan.replaced()),
            idsOf(plan.written()))
        .map(rows -> rows.stream().map(row -> row.getString(0)).toList());
  }

  Future<?> apply(IdentityTransaction tx, SharedIdentityPlan plan) {
    return SequentialFutures.forEach(plan.replaced(), each -> remove(tx, each))
        .compose(_ -> SequentialFutures.forEach(plan.written(), each -> write(tx, each)))
        .compose(_ -> tx.query(MARK, idsOf(plan.written()), SharingState.RECEIVED.label()))
        .compose(_ -> SequentialFutures.forEach(plan.disabled(), each -> disable(tx, each)))
        .compose(_ -> SequentialFutures.forEach(plan.removed(), each -> remove(tx, each)))
        .compose(_ -> audit(tx, "removeIdentity", plan.replaced()))
        .compose(_ -> audit(tx, "receiveIdentity", plan.written()))
        .compose(_ -> audit(tx, "disableIdentity", plan.disabled()))
        .compose(_ -> audit(tx, "removeIdentity", plan.removed()));
  }

  private Future<?> disable(IdentityTransaction tx, SharedIdentity old) {
    return Kind.of(old) == Kind.KEY
        ? tx.query("UPDATE credential SET disabled = true WHERE id = $1", nameOf(old.id()))
        : write(tx, old.withDisabled(true));
  }

  private Future<?> write(IdentityTransaction tx, SharedIdentity next) {
    boolean disabled = next.disabled();
    var name = nameOf(next.id());
    var policies = Kind.POLICY.usedBy(next);
    var attached = new UserIdentity(disabled, Kind.GROUP.usedBy(next), policies);
    return switch (Kind.of(next)) {
      case POLICY -> tx.putPolicy(name, requireNonNull(next.document()));
      case GROUP ->
          tx.query("SELECT permissions FROM identity_group WHERE name = $1", name)
              .map(rows -> rows.stream().flatMap(r -> UserRepository.readPermissions(r).stream()))
              .compose(kept -> tx.putGroup(name, disabled, kept.toList(), policies));
      // The insert fails for a local user who was created meanwhile, which takes no lock.
      case USER ->
          tx.query("SELECT FROM app_user WHERE name = $1 AND shared IS NOT NULL", name)
              .compose(rows ->
                  rows.size() > 0
                      ? Future.succeededFuture()
                      : tx.insertUser(name, requireNonNull(next.user()).spelling()).mapEmpty())
              .compose(_ -> tx.putIdentity(name, attached));
      case KEY -> writeKey(tx, next, disabled);
    };
  }

  private Future<?> writeKey(IdentityTransaction tx, SharedIdentity next, boolean disabled) {
    var key = requireNonNull(next.key());
    var id = nameOf(next.id());
    var credential =
        new Credential(
            id,
            CredentialKind.S3_KEY,
            Kind.USER.usedBy(next).getFirst(),
            key.description(),
            List.of(),
            key.grants(),
            env.clock().instant(),
            key.expires(),
            next.document(),
            disabled,
            null);
    var stored = issuer.protect(new IssuedCredential(credential, key.secret()));
    var former = new HashMap<>(requireNonNullElse(key.formerGrants(), Map.of()));
    former.keySet().removeIf(name -> !AccessSyntax.isGrantTarget(name));
    var setState =
        "UPDATE credential SET disabled = $2,"
            + " former_grants = nullif(coalesce(former_grants, '{}') || $3, '{}') WHERE id = $1";
    return endLogin(tx, id, key.secret())
        .compose(_ -> CredentialRepository.tryInsert(tx, stored))
        .compose(_ -> CredentialRepository.update(tx, stored))
        .compose(_ -> tx.query(setState, id, disabled, CredentialRepository.toJson(former)));
  }

  /// A secret that the other site has chosen must not become a password here.
  private Future<?> endLogin(IdentityTransaction tx, String id, String nextSecret) {
    return CredentialRepository.findForUpdate(tx, id)
        .compose(found -> {
          if (found.isEmpty() || issuer.hasSecret(found.get(), nextSecret)) {
            return Future.succeededFuture();
          }
          var old = found.get().credential();
          return lineage
              .isLoginKey(tx, old)
              .compose(login ->
                  login ? lineage.endSecret(tx, old, false).mapEmpty() : Future.succeededFuture());
        });
  }

  private Future<?> remove(IdentityTransaction tx, SharedIdentity old) {
    var name = nameOf(old.id());
    return switch (Kind.of(old)) {
      case POLICY, GROUP -> IdentityRepository.remove(tx, Kind.of(old).label(), name);
      case USER ->
          IdentityRepository.remove(tx, "user", name)
              .compose(_ ->
                  tx.query(
                      "WITH ended AS (DELETE FROM credential WHERE user_name = $1 RETURNING *) "
                          + CredentialRepository.REMEMBER_REVOKED,
                      name))
              .compose(_ -> tx.query("DELETE FROM app_user WHERE name = $1", name));
      case KEY -> endLogin(tx, name, "").compose(_ -> CredentialRepository.remove(tx, name));
    };
  }

  private Future<?> audit(IdentityTransaction tx, String action, List<SharedIdentity> changed) {
    return tx.query(
        """
        INSERT INTO audit_entry (id, time, node, user_name, credential_id, protocol, client,
                                 action, target, outcome)
        SELECT gen_random_uuid(), $1, $2, $3, '', 's3', '', $4, unnest($5::text[]), 'OK'
        """,
        env.clock().instant().atOffset(ZoneOffset.UTC),
        env.node(),
        Principal.SITE_USER,
        action,
        idsOf(changed));
  }

  private static String[] idsOf(List<SharedIdentity> identities) {
    return identities.stream().map(SharedIdentity::id).toArray(String[]::new);
  }
}
