package io.kintsugi.metadata.access;

import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.access.SiteAccessContract.IdentitySet;
import io.kintsugi.contract.access.SiteAccessContract.SharedUser;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.UserQuota;
import io.kintsugi.contract.catalog.CatalogContract.UserQuotaList;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.metadata.access.SharedIdentityPlan.Kind;
import io.vertx.core.Future;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.BiFunction;
import java.util.function.Predicate;

/// Replicates the quotas of shared users and of external identities. See [QuotaAgreement].
record SharedQuotas(
    RuntimeEnvironment env, FeatureDatabase db, IdentityAgreementRepository agreements) {
  /// Returns the external identities whose quota is not the default.
  static List<SharedUser> listExternal(UserQuotaList local) {
    return local.users().entrySet().stream()
        .filter(each -> Principal.isExternal(each.getKey()))
        .map(each ->
            new SharedUser(each.getKey(), each.getValue().maxBytes(), each.getValue().maxBuckets()))
        .filter(user -> !toQuota(user).equals(UserQuota.DEFAULT))
        .toList();
  }

  Future<?> markSent(IdentityTransaction tx, IdentitySet set, UserQuotaList local) {
    return update(
        tx,
        quotasOf(set, _ -> true, local),
        (user, old) -> old.afterSending(quotaOf(user, local.users())));
  }

  /// Takes the present quotas of these users for the primary's, unless an agreement says otherwise.
  Future<?> adopt(IdentityTransaction tx, List<String> users, UserQuotaList local) {
    return agreements
        .readQuotas(tx, users)
        .compose(stored -> {
          var adopted = new HashMap<String, QuotaAgreement>();
          users.forEach(user -> adopted.put(user, QuotaAgreement.on(quotaOf(user, local.users()))));
          adopted.keySet().removeAll(stored.keySet());
          adopted.values().removeIf(QuotaAgreement.DEFAULT::equals);
          return agreements.saveQuotas(tx, adopted);
        });
  }

  /// Sets the primary's quotas, and returns how many have changed.
  ///
  /// @param accepted the ids of the identities that this site takes from the primary
  Future<Integer> receive(IdentitySet set, Set<String> accepted, UserQuotaList local) {
    var received = quotasOf(set, accepted::contains, local);
    return IdentityTransaction.run(
            db,
            tx ->
                update(
                    tx,
                    received,
                    (user, old) ->
                        old.afterReceiving(quotaOf(user, local.users()), quotaOf(user, received))))
        .compose(pending -> setInCatalog(pending).map(pending.size()));
  }

  private Future<?> setInCatalog(Map<String, QuotaAgreement> pending) {
    var applied = new HashMap<String, QuotaAgreement>();
    pending.forEach((user, agreement) -> applied.put(user, agreement.applied()));
    var changes = pending.entrySet().stream().map(each -> each.getValue().toChange(each.getKey()));
    return SequentialFutures.forEach(
            changes.toList(), change -> env.bus().request(CatalogContract.SET_USER_QUOTA, change))
        .compose(_ -> IdentityTransaction.run(db, tx -> agreements.saveQuotas(tx, applied)));
  }

  /// Stores the agreements that change, and returns those that the catalog must still follow.
  ///
  /// Without an agreement, a user's quota that equals the primary's has come from there. That of an
  /// external identity can be older than the join.
  private Future<Map<String, QuotaAgreement>> update(
      IdentityTransaction tx,
      Map<String, UserQuota> ofPrimary,
      BiFunction<String, QuotaAgreement, QuotaAgreement> step) {
    return agreements
        .readQuotas(tx, ofPrimary.keySet())
        .compose(stored -> {
          var changed = new HashMap<String, QuotaAgreement>();
          var pending = new HashMap<String, QuotaAgreement>();
          ofPrimary.forEach((user, quota) -> {
            var assumed =
                Principal.isExternal(user) ? QuotaAgreement.DEFAULT : QuotaAgreement.on(quota);
            var next = step.apply(user, stored.getOrDefault(user, assumed));
            if (!next.equals(stored.getOrDefault(user, QuotaAgreement.DEFAULT))) {
              changed.put(user, next);
            }
            if (!next.equals(next.applied())) {
              pending.put(user, next);
            }
          });
          return agreements.saveQuotas(tx, changed).map(pending);
        });
  }

  /// Returns the primary's quotas by user. An external identity that it omits has the default.
  private static Map<String, UserQuota> quotasOf(
      IdentitySet set, Predicate<String> accepted, UserQuotaList local) {
    var quotas = new HashMap<String, UserQuota>();
    local.users().keySet().stream()
        .filter(Principal::isExternal)
        .forEach(user -> quotas.put(user, UserQuota.DEFAULT));
    set.externalUsers().forEach(user -> quotas.put(user.spelling(), toQuota(user)));
    for (var each : set.identities()) {
      if (Kind.of(each) == Kind.USER && each.user() != null && accepted.test(each.id())) {
        quotas.put(SharedIdentityPlan.nameOf(each.id()), toQuota(each.user()));
      }
    }
    return quotas;
  }

  private static UserQuota quotaOf(String user, Map<String, UserQuota> quotas) {
    return quotas.getOrDefault(user, UserQuota.DEFAULT);
  }

  private static UserQuota toQuota(SharedUser user) {
    return new UserQuota(user.maxBytes(), user.maxBuckets(), 0, 0);
  }
}
