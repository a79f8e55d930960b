package io.kintsugi.metadata.access;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.common.journal.JournaledWriter;
import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.contract.access.AccessContract.Credential;
import io.kintsugi.contract.access.AccessContract.IssuedCredential;
import io.kintsugi.contract.access.AccessSyntax;
import io.kintsugi.contract.access.CredentialKind;
import io.kintsugi.contract.access.GrantLevel;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.access.SiteAccessContract;
import io.kintsugi.contract.access.SiteAccessContract.ExportIdentities;
import io.kintsugi.contract.access.SiteAccessContract.IdentitySet;
import io.kintsugi.contract.access.SiteAccessContract.IssueSiteKey;
import io.kintsugi.contract.access.SiteAccessContract.ReusedNames;
import io.kintsugi.contract.access.SiteAccessContract.RevokeSiteKey;
import io.kintsugi.contract.access.SiteAccessContract.SharedIdentity;
import io.kintsugi.contract.access.SiteAccessContract.SiteKey;
import io.kintsugi.contract.access.SiteAccessContract.SkippedIdentities;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.ClearUserNames;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.ListUserQuotas;
import io.kintsugi.contract.catalog.CatalogContract.UserQuotaList;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.metadata.access.SharedIdentityPlan.StoredIdentity;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Collectors;

/// Handles the calls of [SiteAccessContract].
///
/// @param exchanges runs one export or apply at a time, so that the peer holds one connection
record SiteAccessHandler(
    RuntimeEnvironment env,
    FeatureDatabase db,
    CredentialIssuer issuer,
    SharedIdentityRepository identities,
    TemporaryKeyRevocations revocations,
    KeyedSerialExecutor exchanges) {
  private static final int MAX_NOTES = 20;

  private record StoredSet(SharedIdentityPlan plan, int revocations) {}

  void register(JournaledWriter journal, AccessRequestHandler handler, CredentialIndex index) {
    var bus = env.bus();
    var issue = journal.journaled(handler.announced(this::issueKey));
    bus.handle(
        SiteAccessContract.ISSUE_SITE_KEY,
        request -> issue.apply(request).eventually(index::refreshAllNodes));
    bus.handle(
        SiteAccessContract.REVOKE_SITE_KEY, journal.journaled(handler.announced(this::revokeKey)));
    bus.handle(
        SiteAccessContract.SUSPEND_IDENTITIES,
        journal.journaled(
            handler.announced(_ -> IdentityTransaction.run(db, tx -> setSuspended(tx, true)))));
    bus.handle(
        SiteAccessContract.EXPORT_IDENTITIES,
        request -> exchanges.submit(() -> journal.write(() -> export(request))));
    bus.handle(SiteAccessContract.LIST_REUSED_NAMES, _ -> listReusedNames());
    var apply = journal.journaled(handler.announced(this::apply));
    bus.handle(
        SiteAccessContract.APPLY_IDENTITIES,
        set -> exchanges.submit(() -> apply.apply(set)).eventually(index::refreshAllNodes));
  }

  private Future<ReusedNames> listReusedNames() {
    return db.query(
            "SELECT name FROM app_user JOIN removed_identity USING (name) WHERE kind = 'user'")
        .map(rows -> new ReusedNames(rows.stream().map(row -> row.getString(0)).toList()));
  }

  /// The policy makes the key useless to a release that does not know site keys.
  private Future<SiteKey> issueKey(IssueSiteKey request) {
    var key = new SiteKey(issuer.newSiteAccessKey(), issuer.newSecret());
    var scope = request.buckets().isEmpty() ? List.of(Principal.ALL_BUCKETS) : request.buckets();
    var credential =
        new Credential(
            key.accessKey(),
            CredentialKind.S3_KEY,
            Principal.ADMIN_USER,
            "Site replication",
            List.of(),
            scope.stream().distinct().collect(Collectors.toMap(name -> name, _ -> GrantLevel.READ)),
            env.clock().instant(),
            null,
            BuiltInPolicies.DENY_ALL,
            false,
            null);
    var stored = issuer.protect(new IssuedCredential(credential, key.secretKey()));
    return IdentityTransaction.run(
        db,
        tx ->
            deleteKey(tx)
                .compose(_ ->
                    request.handover()
                        ? IdentityAgreementRepository.markOwn(tx).mapEmpty()
                        : Future.succeededFuture())
                .compose(_ -> CredentialRepository.insert(tx, stored))
                .map(key));
  }

  private Future<EmptyResponse> revokeKey(RevokeSiteKey request) {
    return IdentityTransaction.run(
        db,
        tx ->
            request.stops()
                ? IdentityAgreementRepository.forgetOwn(tx).compose(_ -> deleteKey(tx))
                : deleteKey(tx));
  }

  private static Future<EmptyResponse> setSuspended(IdentityTransaction tx, boolean value) {
    return tx.query("SELECT suspend_shared_identities($1)", value).map(new EmptyResponse());
  }

  private IdentityAgreementRepository agreements() {
    return new IdentityAgreementRepository(env, issuer);
  }

  private SharedQuotas sharedQuotas() {
    return new SharedQuotas(env, db, agreements());
  }

  private static Future<EmptyResponse> deleteKey(IdentityTransaction tx) {
    return tx.query(
            "WITH ended AS (DELETE FROM credential WHERE starts_with(id, $1) RETURNING *) "
                + CredentialRepository.REMEMBER_REVOKED,
            AccessSyntax.SITE_KEY_PREFIX)
        .map(new EmptyResponse());
  }

  private Future<IdentitySet> export(ExportIdentities request) {
    return listQuotas()
        .compose(quotas ->
            IdentityTransaction.run(
                db,
                tx ->
                    identities
                        .read(tx, quotas)
                        .compose(all -> export(tx, all, request))
                        .compose(sent -> toSet(tx, sent, quotas))));
  }

  private Future<IdentitySet> toSet(
      IdentityTransaction tx, List<SharedIdentity> sent, UserQuotaList quotas) {
    var external = SharedQuotas.listExternal(quotas);
    requireWithinLimit(external, "quotas of people from a directory or an identity provider");
    return revocations
        .export(tx, sent)
        .map(revoked -> new IdentitySet(sent, external, revoked))
        .compose(set -> sharedQuotas().markSent(tx, set, quotas).map(set));
  }

  private static void requireWithinLimit(List<?> items, String what) {
    if (items.size() > SharedIdentityPlan.MAX_IDENTITIES) {
      throw KintsugiException.conflict(
          "Cannot replicate more than %d %s. Join without them (`--identities`)."
              .formatted(SharedIdentityPlan.MAX_IDENTITIES, what));
    }
  }

  private Future<List<SharedIdentity>> export(
      IdentityTransaction tx, SequencedMap<String, StoredIdentity> all, ExportIdentities request) {
    return IdentityAgreementRepository.listOwn(tx)
        .compose(own -> env.compute(() -> select(all, own, request.buckets())))
        .compose(selected ->
            agreements().read(tx, all.keySet()).compose(agreed -> send(tx, selected, agreed)));
  }

  /// Leaves out this site's own users with their keys, and its own groups and policies unless a
  /// shared identity uses them.
  private static List<StoredIdentity> select(
      SequencedMap<String, StoredIdentity> all, Set<String> own, List<String> scope) {
    var selected = new ArrayList<StoredIdentity>();
    var used = new HashSet<String>();
    for (var each : all.sequencedValues().reversed()) {
      var identity = each.identity();
      boolean stays =
          identity.key() == null
              ? own.contains(identity.id()) && !used.contains(identity.id())
              : own.contains(identity.id()) || own.contains(identity.uses().getFirst());
      if (each.isShared()
          || !(each.withheld() || stays || isForOtherBuckets(identity, all, scope))) {
        selected.add(each);
        used.addAll(identity.uses());
      }
    }
    requireWithinLimit(selected, "users, groups, policies and keys");
    return selected.reversed();
  }

  /// An identity gets its incarnation when it is first sent.
  private Future<List<SharedIdentity>> send(
      IdentityTransaction tx,
      List<StoredIdentity> selected,
      Map<String, IdentityAgreement> agreed) {
    var first = new ArrayList<SharedIdentity>();
    var changed = new HashMap<String, IdentityAgreement>();
    return env.compute(
            () -> {
              var exported = new ArrayList<SharedIdentity>();
              for (var each : selected) {
                var old = agreed.getOrDefault(each.identity().id(), IdentityAgreement.UNKNOWN);
                var incarnation =
                    each.isShared() ? old.incarnation() : UUID.randomUUID().toString();
                var identity = each.identity().withIncarnation(incarnation);
                var next = old.afterSending(identity);
                if (!next.equals(old)) {
                  changed.put(identity.id(), next);
                }
                if (!each.isShared()) {
                  first.add(identity);
                }
                exported.add(identity);
              }
              return List.copyOf(exported);
            })
        .compose(set ->
            agreements().save(tx, changed).compose(_ -> identities.markSent(tx, first)).map(set));
  }

  /// Recognizes a key that has only grants, and none in the scope. The peer has no use for it.
  private static boolean isForOtherBuckets(
      SharedIdentity identity, Map<String, StoredIdentity> all, List<String> scope) {
    var key = identity.key();
    if (key == null || key.grants().isEmpty() || scope.isEmpty()) {
      return false;
    }
    var holder = new Principal("", "", List.of(), key.grants(), null);
    return requireNonNull(all.get(identity.uses().getFirst())).identity().uses().isEmpty()
        && scope.stream().noneMatch(name -> AccessPolicy.allows(holder, GrantLevel.READ, name));
  }

  /// The quotas follow in transactions of the catalog. A repeated call completes them.
  private Future<SkippedIdentities> apply(IdentitySet wanted) {
    return env.compute(() -> SharedIdentityPlan.requireValid(wanted))
        .compose(_ -> listQuotas())
        .compose(quotas ->
            store(wanted, quotas, Set.of()).compose(stored -> setQuotas(stored, wanted, quotas)));
  }

  /// A user whose name was another's is stored only once the catalog has cleared that name, so a
  /// crash in between repeats the clearing. That reads every version, and must hold no lock here.
  private Future<StoredSet> store(IdentitySet wanted, UserQuotaList quotas, Set<String> cleared) {
    var reused = new HashSet<>(cleared);
    return IdentityTransaction.<Optional<StoredSet>>run(
            db,
            tx -> {
              var ids = new HashSet<String>();
              return plan(tx, wanted, quotas, ids)
                  .compose(
                      plan -> identities.findReusedNames(tx, plan).map(reused::addAll).map(plan))
                  .compose(plan ->
                      reused.equals(cleared)
                          ? write(tx, plan, ids)
                              .compose(_ -> revoke(tx, wanted, plan))
                              .map(Optional::of)
                          : Future.succeededFuture(Optional.empty()));
            })
        .compose(stored ->
            stored.isPresent()
                ? Future.succeededFuture(stored.get())
                : clearNames(List.copyOf(reused)).compose(_ -> store(wanted, quotas, reused)));
  }

  private Future<?> clearNames(List<String> users) {
    var next = new AtomicReference<ClearUserNames>(new ClearUserNames(users, null));
    return SequentialFutures.repeat(() ->
        env.bus()
            .request(CatalogAttributeContract.CLEAR_USER_NAMES, requireNonNull(next.get()))
            .map(page -> {
              next.set(new ClearUserNames(users, page.next()));
              return page.next() != null;
            }));
  }

  private Future<StoredSet> revoke(
      IdentityTransaction tx, IdentitySet wanted, SharedIdentityPlan plan) {
    return revocations
        .receive(tx, wanted.revocations(), plan.accepted().keySet())
        .map(count -> new StoredSet(plan, count));
  }

  private Future<SkippedIdentities> setQuotas(
      StoredSet stored, IdentitySet wanted, UserQuotaList quotas) {
    var plan = stored.plan();
    var notes = plan.notes().stream().limit(MAX_NOTES).toList();
    return sharedQuotas()
        .receive(wanted, plan.accepted().keySet(), quotas)
        .compose(changed -> env.compute(() -> plan.countChanges() + stored.revocations() + changed))
        .map(count -> new SkippedIdentities(notes, count));
  }

  /// Decides what to change, and adds the ids of both sites' identities to `ids`.
  private Future<SharedIdentityPlan> plan(
      IdentityTransaction tx, IdentitySet wanted, UserQuotaList quotas, Set<String> ids) {
    wanted.identities().forEach(identity -> ids.add(identity.id()));
    return identities
        .read(tx, quotas)
        .compose(stored -> {
          ids.addAll(stored.keySet());
          return agreements()
              .read(tx, ids)
              .compose(agreed ->
                  sharedQuotas().adopt(tx, listUpgraded(stored, agreed), quotas).map(agreed))
              .compose(agreed ->
                  env.compute(() ->
                      SharedIdentityPlan.of(wanted, stored, agreed, issuer::isConfiguredKey)));
        });
  }

  private Future<?> write(IdentityTransaction tx, SharedIdentityPlan plan, Set<String> ids) {
    plan.removed().forEach(identity -> ids.remove(identity.id()));
    return identities
        .apply(tx, plan)
        .compose(_ -> agreements().save(tx, plan.agreed()))
        .compose(_ -> agreements().retain(tx, ids))
        .compose(_ -> setSuspended(tx, false));
  }

  /// Returns the users that 1.0.0-rc.3 has received. It always gave them the primary's quota.
  private static List<String> listUpgraded(
      Map<String, StoredIdentity> stored, Map<String, IdentityAgreement> agreed) {
    return stored.values().stream()
        .filter(each -> each.state() == SharingState.RECEIVED && each.identity().user() != null)
        .map(each -> each.identity().id())
        .filter(id -> agreed.getOrDefault(id, IdentityAgreement.UNKNOWN).rights().isEmpty())
        .map(SharedIdentityPlan::nameOf)
        .toList();
  }

  private Future<UserQuotaList> listQuotas() {
    return env.bus().request(CatalogContract.LIST_USER_QUOTAS, new ListUserQuotas(null));
  }
}
