package io.kintsugi.metadata.backup;

import static io.kintsugi.metadata.backup.IdentityRows.names;

import io.kintsugi.contract.metadata.BackupDifference.State;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.notification.CatalogNotificationContract;
import io.kintsugi.contract.notification.CatalogNotificationContract.GetBucketRules;
import io.kintsugi.contract.notification.CatalogNotificationContract.SetBucketRules;
import io.kintsugi.contract.notification.EventFilter;
import io.kintsugi.contract.notification.NotificationContract;
import io.kintsugi.contract.notification.NotificationContract.TargetChange;
import io.kintsugi.contract.notification.NotificationRule;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.SecretCipher;
import io.kintsugi.metadata.backup.RestorePlan.Finding;
import io.kintsugi.metadata.backup.RestorePlan.Phase;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Plans the return of event targets, and then of the notification rules that name them.
///
/// Events reveal the names of objects, so whatever sends more of them, or elsewhere, widens access.
final class NotificationRestore {
  static final String TABLE = "notification_target";

  private static final String KIND = "event-target";

  /// A saved rule.
  ///
  /// @param setBy the user whom the target must list, or null for an administrator
  private record OwnedRule(NotificationRule rule, @Nullable String setBy) {}

  private final RestorePlan plan;
  private final KeyRing keys;

  /// The users of each target, as the restore leaves them.
  private final Map<String, List<String>> usersByTarget = new HashMap<>();

  /// Starts from the rows of the targets that exist.
  NotificationRestore(String presentTargets, KeyRing keys, RestorePlan plan) {
    this.plan = plan;
    this.keys = keys;
    for (var each : new JsonArray(presentTargets)) {
      var row = (JsonObject) each;
      usersByTarget.put(row.getString("name"), names(row, "users"));
    }
  }

  void planTargets(TableComparison table) {
    for (var row : table.differences()) {
      var saved = row.saved();
      if (saved == null) {
        plan.keep(row.finding(), RestorePlan.NEWER);
      } else {
        planTarget(row.finding(), saved, row.present());
      }
    }
  }

  private void planTarget(Finding finding, JsonObject saved, @Nullable JsonObject present) {
    var secrets = decrypt(saved);
    if (present == null) {
      if (secrets == null) {
        plan.keep(finding, "its URL is encrypted with a key that is gone");
      } else {
        var change = toChange(saved, secrets);
        restore(finding, true, saved, bus -> bus.call(NotificationContract.CREATE_TARGET, change));
      }
      return;
    }
    var name = finding.name();
    var presentSecrets = decrypt(present);
    // On the same server, the URL or the token was replaced as a secret.
    var moved = saved.getString("endpoint").equals(present.getString("endpoint")) ? null : secrets;
    if (moved == null && !Objects.equals(secrets, presentSecrets)) {
      plan.keep(
          new Finding(KIND, name, State.CHANGED, "the URL or the token differs"),
          CredentialRestorePlanner.REPLACED);
    }
    var detail =
        DifferenceText.ofFields(
            settingsOf(saved, moved != null), settingsOf(present, moved != null));
    if (detail.isEmpty()) {
      return;
    }
    var users = names(saved, "users");
    var presentUsers = names(present, "users");
    boolean widens =
        moved != null
            || (saved.getBoolean("enabled") && !present.getBoolean("enabled"))
            || !(presentUsers.contains("*") || presentUsers.containsAll(users));
    if (!users.contains("*") && !users.containsAll(presentUsers)) {
      detail += "; the rules of users that it no longer lists are deleted";
    }
    var change = toChange(saved, moved);
    restore(
        new Finding(KIND, name, State.CHANGED, detail),
        widens,
        saved,
        bus -> bus.call(NotificationContract.UPDATE_TARGET, change));
  }

  private void restore(
      Finding finding, boolean widens, JsonObject saved, Consumer<MessageBus> call) {
    if (plan.restoreIndependently(Phase.PROVIDE, finding, widens, call)) {
      usersByTarget.put(finding.name(), names(saved, "users"));
    }
  }

  private static JsonObject settingsOf(JsonObject row, boolean withEndpoint) {
    return new JsonObject()
        .put("endpoint", withEndpoint ? row.getString("endpoint") : null)
        .put("enabled", row.getValue("enabled"))
        .put("max_backlog", row.getValue("max_backlog"))
        .put("users", row.getValue("users"));
  }

  private static TargetChange toChange(JsonObject row, @Nullable JsonObject secrets) {
    return new TargetChange(
        row.getString("name"),
        secrets == null ? null : secrets.getString("url"),
        secrets == null ? null : secrets.getString("token"),
        row.getBoolean("enabled"),
        row.getInteger("max_backlog"),
        names(row, "users"));
  }

  /// Every change of a target encrypts its secrets anew, so only their plain text can be compared.
  private @Nullable JsonObject decrypt(JsonObject row) {
    var purpose = CatalogNotificationContract.secretsPurpose(row.getString("name"));
    try {
      return new JsonObject(
          Buffer.buffer(SecretCipher.unwrap(keys, purpose, row.getString("secrets"))));
    } catch (IllegalArgumentException _) {
      return null;
    }
  }

  /// Plans the rules of a bucket, given as JSON arrays or as null if there are none.
  void planRules(String bucket, @Nullable String savedText, @Nullable String presentText) {
    var saved = parseRules(savedText);
    var rules = saved.stream().map(OwnedRule::rule).toList();
    var present = parseRules(presentText).stream().map(OwnedRule::rule).toList();
    if (rules.equals(present)) {
      return;
    }
    var detail = DifferenceText.ofValues(describe(rules), describe(present));
    var finding =
        new Finding("bucket-notifications", bucket, State.of(savedText, presentText), detail);
    for (var owned : saved) {
      var target = owned.rule().findTarget();
      var users = usersByTarget.get(target);
      if (users == null) {
        plan.keep(finding, "target %s does not exist".formatted(target));
        return;
      }
      var user = owned.setBy();
      if (user != null && !users.contains(user) && (user.isEmpty() || !users.contains("*"))) {
        plan.keep(finding, "target %s does not list user %s".formatted(target, user));
        return;
      }
    }
    plan.restoreIndependently(
        Phase.CONFIGURE, finding, !present.containsAll(rules), bus -> setRules(bus, bucket, saved));
  }

  /// Adds each rule in the name of the user who had set it, so that it ends with that user's
  /// permission to use the target.
  private static void setRules(MessageBus bus, String bucket, List<OwnedRule> saved) {
    var present =
        bus.call(CatalogNotificationContract.GET_BUCKET_RULES, new GetBucketRules(bucket)).rules();
    var users = new ArrayList<@Nullable String>();
    users.add(null);
    saved.stream().map(OwnedRule::setBy).filter(Objects::nonNull).distinct().forEach(users::add);
    var included = new HashSet<>(present);
    for (var user : users) {
      saved.stream()
          .filter(owned -> Objects.equals(owned.setBy(), user))
          .forEach(owned -> included.add(owned.rule()));
      var next = saved.stream().map(OwnedRule::rule).filter(included::contains).toList();
      if (!next.equals(present)) {
        bus.call(
            CatalogNotificationContract.SET_BUCKET_RULES,
            new SetBucketRules(bucket, next, present, user));
        present = next;
      }
    }
  }

  private static @Nullable List<String> describe(List<NotificationRule> rules) {
    return rules.isEmpty()
        ? null
        : rules.stream()
            .map(rule ->
                "%s of %s*%s to %s"
                    .formatted(
                        String.join(" ", rule.filter().events()),
                        rule.filter().prefix(),
                        rule.filter().suffix(),
                        rule.findTarget()))
            .toList();
  }

  private static List<OwnedRule> parseRules(@Nullable String text) {
    return new JsonArray(Objects.requireNonNullElse(text, "[]"))
        .stream().map(row -> toRule((JsonObject) row)).toList();
  }

  private static OwnedRule toRule(JsonObject row) {
    var rule =
        new NotificationRule(
            row.getString("id"),
            LabeledEnum.parse(NotificationRule.Kind.class, row.getString("kind")),
            row.getString("arn"),
            new EventFilter(
                names(row, "events"), row.getString("prefix"), row.getString("suffix")));
    return new OwnedRule(rule, row.getString("set_by"));
  }
}
