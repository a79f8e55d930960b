package io.kintsugi.metadata.backup;

import static io.kintsugi.metadata.backup.IdentityRows.ADMIN;
import static io.kintsugi.metadata.backup.IdentityRows.names;

import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.metadata.BackupDifference.State;
import io.kintsugi.metadata.backup.IdentityRows.Table;
import io.kintsugi.metadata.backup.RestorePlan.Finding;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Decides how users, groups and access policies return to their saved state.
///
/// Each permission, membership and attachment is a difference of its own, so that one can be
/// restored while another is kept. It widens access if it may add an Allow or drop a Deny, judged
/// by both the present and the saved content of what it refers to. Any choice of the differences
/// that do not widen access therefore gives nobody a right.
///
/// What the store lacks without a record of its removal was lost, not withdrawn, and returns
/// freely. That makes the restore into an empty store a single step.
final class IdentityRestorePlanner {
  static final String LAST_ADMINISTRATOR = "no administrator would be left";
  static final String OTHER_USER = "another user has this name now";

  private final IdentityRows saved;
  private final IdentityRows current;
  private final IdentityRows target;
  private final RestorePlan plan;
  private final boolean replica;
  private final boolean sparesCaller;

  /// A user or group, as the subject of its differences.
  ///
  /// @param reused whether it has taken the name of the saved one
  /// @param spared whether it must stay an administrator
  private record Holder(String kind, String name, boolean reused, boolean spared) {}

  private IdentityRestorePlanner(
      IdentityRows saved,
      IdentityRows current,
      RestorePlan plan,
      boolean replica,
      boolean sparesCaller) {
    this.saved = saved;
    this.current = current;
    this.plan = plan;
    this.replica = replica;
    this.sparesCaller = sparesCaller;
    target = current.copy();
  }

  /// Adds the differences to the plan, and returns the rows as the restore leaves them.
  static IdentityRows plan(
      IdentityRows saved, IdentityRows current, RestorePlan plan, boolean replica, Instant now) {
    // No restore takes anything from the built-in user.
    boolean locksOut =
        !plan.request().caller().equals(Principal.ADMIN_USER)
            && !new IdentityRestorePlanner(
                    saved, current, new RestorePlan(plan.request()), replica, false)
                .planAll(now)
                .hasAdministrator(now);
    return new IdentityRestorePlanner(saved, current, plan, replica, locksOut).planAll(now);
  }

  /// Returns whether a name that both have stands for the same user. A new store creates its
  /// declared users before it can be restored, and these count as the saved ones.
  static boolean isSameUser(IdentityRows saved, IdentityRows current, String name) {
    var admin = Principal.ADMIN_USER;
    return name.equals(admin)
        || isSameRow(saved.get(Table.USER, name), current.get(Table.USER, name))
        || (saved.has(Table.DECLARED, name)
            && current.has(Table.DECLARED, name)
            && !isSameRow(saved.get(Table.USER, admin), current.get(Table.USER, admin)));
  }

  static boolean isSameRow(JsonObject saved, JsonObject current) {
    return IdentityRows.time(saved, "created").equals(IdentityRows.time(current, "created"));
  }

  static boolean isReceived(@Nullable JsonObject row) {
    return row != null && "received".equals(row.getString("shared"));
  }

  private IdentityRows planAll(Instant now) {
    saved.of(Table.POLICY).forEach(this::planPolicy);
    listNewer(Table.POLICY, "access-policy");
    saved.of(Table.GROUP).forEach(this::planGroup);
    listNewer(Table.GROUP, "group");
    saved.of(Table.USER).forEach(this::planUser);
    listNewer(Table.USER, "user");
    var spared = sparesCaller ? plan.request().caller() : null;
    new CredentialRestorePlanner(saved, current, target, plan, replica, spared, now).planAll();
    return target;
  }

  private void listNewer(Table table, String kind) {
    for (var name : current.of(table).keySet()) {
      if (!saved.has(table, name)) {
        plan.keep(new Finding(kind, name, State.ONLY_HERE, ""), RestorePlan.NEWER);
      }
    }
  }

  private boolean isReplicated(Table table, String name) {
    return replica
        && (isReceived(saved.find(table, name)) || isReceived(current.find(table, name)));
  }

  private boolean wasRemoved(String kind, String name) {
    return current.has(Table.REMOVED, kind + "/" + name);
  }

  private boolean isReused(String kind, Table table, String name) {
    return current.has(table, name)
        && wasRemoved(kind, name)
        && !saved.has(Table.REMOVED, kind + "/" + name);
  }

  private static String noteReuse(boolean reused, String detail) {
    return reused ? "removed and created again since; " + detail : detail;
  }

  private void planPolicy(String name, JsonObject row) {
    var present = current.find(Table.POLICY, name);
    var document = row.getString("document");
    if (present != null && present.getString("document").equals(document)) {
      return;
    }
    var before = PolicyStatements.of(document);
    var now = PolicyStatements.of(present == null ? null : present.getString("document"));
    boolean reused = isReused("policy", Table.POLICY, name);
    var detail = noteReuse(reused, before.describeChangeFrom(now));
    var finding = new Finding("access-policy", name, State.of(row, present), detail);
    // A policy that nobody has gives nothing; attaching it is a difference of its own.
    boolean widens =
        reused
            || (current.isAttached(name)
                && (present == null ? wasRemoved("policy", name) : before.widens(now)));
    if (isReplicated(Table.POLICY, name)) {
      plan.keep(finding, RestorePlan.REPLICATED);
    } else if (plan.restore(finding, widens)) {
      if (present == null) {
        bringBack("policy", Table.POLICY, name);
      } else {
        target.get(Table.POLICY, name).put("document", document);
      }
    }
  }

  private void bringBack(String kind, Table table, String name) {
    target.of(table).put(name, saved.get(table, name));
    target.of(Table.REMOVED).remove(kind + "/" + name);
  }

  private void planGroup(String name, JsonObject row) {
    var present = current.find(Table.GROUP, name);
    if (present == null) {
      var finding = new Finding("group", name, State.MISSING, describeRights(row));
      // An identity provider can name the group, so it gives its rights even without members.
      boolean widens = wasRemoved("group", name) ? givesRights(name) : refersToReused(row);
      if (isReplicated(Table.GROUP, name)) {
        plan.keep(finding, RestorePlan.REPLICATED);
      } else if (plan.restore(finding, widens)) {
        bringBack("group", Table.GROUP, name);
      }
      return;
    }
    var group =
        new Holder("group", name, isReused("group", Table.GROUP, name), makesCallerAdmin(name));
    var next = target.get(Table.GROUP, name);
    boolean disabled = row.getBoolean("disabled");
    if (disabled != present.getBoolean("disabled")
        && decide(group, describeDisabled(disabled), !disabled, disabled)) {
      next.put("disabled", disabled);
    }
    planPermissions(group, row, next, names(present, "permissions"));
    planPolicies(group, row, next, names(present, "policies"));
  }

  private boolean makesCallerAdmin(String group) {
    var caller = plan.request().caller();
    var row = current.find(Table.GROUP, group);
    return sparesCaller
        && row != null
        && names(row, "permissions").contains(ADMIN)
        && (!current.has(Table.USER, caller)
            || names(current.membershipOf(caller), "groups").contains(group));
  }

  private void planUser(String name, JsonObject row) {
    var membership = saved.membershipOf(name);
    if (!current.has(Table.USER, name)) {
      var finding =
          new Finding("user", name, State.MISSING, describeRights(row.copy().mergeIn(membership)));
      if (isReplicated(Table.USER, name)) {
        plan.keep(finding, RestorePlan.REPLICATED);
      } else if (plan.restore(
          finding, current.has(Table.USED_NAME, name) || refersToReused(membership))) {
        bringBack("user", Table.USER, name);
        if (saved.has(Table.MEMBERSHIP, name)) {
          target.of(Table.MEMBERSHIP).put(name, membership);
        }
      }
    } else if (!isSameUser(saved, current, name)) {
      plan.keep(new Finding("user", name, State.CHANGED, ""), OTHER_USER);
    } else if (!name.equals(Principal.ADMIN_USER)) {
      planRightsOfUser(name, row, membership);
    }
  }

  private void planRightsOfUser(String name, JsonObject row, JsonObject membership) {
    var user =
        new Holder("user", name, false, sparesCaller && name.equals(plan.request().caller()));
    var next = target.membershipOf(name);
    boolean disabled = membership.getBoolean("disabled");
    if (!disabled && next.getBoolean("disabled")) {
      plan.keep(
          new Finding("user", name, State.CHANGED, describeDisabled(false)),
          "a restore enables no user");
    } else if (disabled
        && !next.getBoolean("disabled")
        && decide(user, describeDisabled(true), false, true)) {
      next.put("disabled", true);
    }
    planPermissions(
        user, row, target.get(Table.USER, name), current.effective(name, "permissions"));
    planPolicies(user, membership, next, current.effective(name, "policies"));
    planList(
        user,
        "group",
        "groups",
        membership,
        next,
        new ListRules(
            this::givesRights,
            group -> {
              var joined = current.find(Table.GROUP, group);
              return joined == null || hasDeny(names(joined, "policies"));
            },
            this::makesCallerAdmin));
    if (!next.equals(current.membershipOf(name))) {
      target.of(Table.MEMBERSHIP).put(name, next);
    }
  }

  private void planPermissions(Holder holder, JsonObject row, JsonObject next, List<String> held) {
    var rules =
        new ListRules(
            added -> !held.contains(ADMIN) && !held.contains(added), _ -> false, ADMIN::equals);
    planList(holder, "permission", "permissions", row, next, rules);
  }

  private void planPolicies(Holder holder, JsonObject row, JsonObject next, List<String> held) {
    var rules =
        new ListRules(
            added ->
                Stream.of(saved, current)
                    .map(rows -> rows.statementsOf(List.of(added)))
                    .anyMatch(statements -> statements.allowsMoreThan(current.statementsOf(held))),
            removed -> hasDeny(List.of(removed)),
            _ -> false);
    planList(holder, "policy", "policies", row, next, rules);
  }

  /// What it means to add an item to a list of names, or to remove one.
  private record ListRules(
      Predicate<String> addingWidens,
      Predicate<String> removingWidens,
      Predicate<String> givesAdmin) {}

  private void planList(
      Holder holder, String noun, String column, JsonObject row, JsonObject next, ListRules rules) {
    var before = names(row, column);
    var now = names(next, column);
    var result = new ArrayList<>(now);
    for (var item : now) {
      if (!before.contains(item)
          && decide(
              holder,
              "has %s %s, which the backup lacks".formatted(noun, item),
              rules.removingWidens().test(item),
              rules.givesAdmin().test(item))) {
        result.remove(item);
      }
    }
    for (var item : before) {
      if (!now.contains(item)
          && decide(
              holder,
              "lacks %s %s, which the backup has".formatted(noun, item),
              rules.addingWidens().test(item),
              false)) {
        result.add(item);
      }
    }
    if (!result.equals(now)) {
      boolean asSaved = result.size() == before.size() && result.containsAll(before);
      next.put(column, new JsonArray(asSaved ? before : result));
    }
  }

  private boolean decide(Holder holder, String detail, boolean widens, boolean takesAdmin) {
    var finding =
        new Finding(
            holder.kind(), holder.name(), State.CHANGED, noteReuse(holder.reused(), detail));
    if (isReplicated(holder.kind().equals("user") ? Table.USER : Table.GROUP, holder.name())) {
      plan.keep(finding, RestorePlan.REPLICATED);
      return false;
    }
    if (takesAdmin && holder.spared()) {
      plan.keep(finding, LAST_ADMINISTRATOR);
      return false;
    }
    return plan.restore(finding, widens || holder.reused());
  }

  private boolean hasDeny(List<String> policies) {
    return !current.statementsOf(policies).denies().isEmpty();
  }

  private boolean givesRights(String group) {
    return Stream.of(saved, current)
        .flatMap(rows -> Stream.ofNullable(rows.find(Table.GROUP, group)))
        .anyMatch(row ->
            !names(row, "permissions").isEmpty()
                || Stream.of(saved, current)
                    .anyMatch(
                        rows -> !rows.statementsOf(names(row, "policies")).allows().isEmpty()));
  }

  private boolean refersToReused(JsonObject row) {
    return names(row, "groups").stream().anyMatch(name -> isReused("group", Table.GROUP, name))
        || names(row, "policies").stream().anyMatch(name -> isReused("policy", Table.POLICY, name));
  }

  static String describeDisabled(boolean savedDisabled) {
    return savedDisabled
        ? DifferenceText.ofValues("disabled", "enabled")
        : DifferenceText.ofValues("enabled", "disabled");
  }

  private static String describeRights(JsonObject row) {
    var rights =
        Stream.of("permissions", "groups", "policies")
            .filter(column -> !names(row, column).isEmpty())
            .map(column -> column + ": " + String.join(", ", names(row, column)))
            .toList();
    return rights.isEmpty() ? "no permissions or policies" : String.join("; ", rights);
  }
}
