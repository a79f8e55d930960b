package io.kintsugi.metadata.backup;

import static io.kintsugi.metadata.backup.IdentityRestorePlanner.isReceived;
import static io.kintsugi.metadata.backup.IdentityRestorePlanner.isSameRow;
import static io.kintsugi.metadata.backup.IdentityRows.expiryOf;

import io.kintsugi.contract.access.AccessContract.ChosenKey;
import io.kintsugi.contract.access.DeclaredKeyDescriptions;
import io.kintsugi.contract.access.GrantLevel;
import io.kintsugi.contract.access.IdentityContract;
import io.kintsugi.contract.access.IdentityContract.ReplaceKey;
import io.kintsugi.contract.metadata.BackupDifference.State;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.metadata.backup.IdentityRows.Table;
import io.kintsugi.metadata.backup.RestorePlan.Finding;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.util.Objects;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Decides how tokens, S3 keys and passwords return to their saved state. A secret that has stopped
/// working never works again, whatever the caller accepts, and no credential is removed.
///
/// @param target has the users as the restore leaves them, and receives the credentials
/// @param spared the user whose credentials must keep working, if any
record CredentialRestorePlanner(
    IdentityRows saved,
    IdentityRows current,
    IdentityRows target,
    RestorePlan plan,
    boolean replica,
    @Nullable String spared,
    Instant now) {
  private static final String REVOKED = "it was revoked";
  static final String REPLACED = "a replaced secret never returns";
  private static final String EXPIRED = "it has expired";

  void planAll() {
    saved.of(Table.CREDENTIAL).forEach(this::planCredential);
    current
        .of(Table.CREDENTIAL)
        .forEach((id, row) -> {
          if (!saved.has(Table.CREDENTIAL, id)) {
            plan.keep(find(row, State.ONLY_HERE, describeOwner(row)), RestorePlan.NEWER);
          }
        });
    saved.of(Table.PASSWORD).forEach(this::planPassword);
    for (var user : current.of(Table.PASSWORD).keySet()) {
      if (!saved.has(Table.PASSWORD, user)) {
        plan.keep(new Finding("password", user, State.ONLY_HERE, ""), RestorePlan.NEWER);
      }
    }
  }

  private static Finding find(JsonObject row, State state, String detail) {
    return new Finding(row.getString("kind"), row.getString("id"), state, detail);
  }

  private static String describeOwner(JsonObject row) {
    return "of user " + row.getString("user_name");
  }

  /// Returns why a missing credential or password must not return, or null.
  private @Nullable String findObstacle(JsonObject row) {
    var user = row.getString("user_name");
    if (current.has(Table.REVOKED, row.getString("id"))) {
      return REVOKED;
    }
    if (!current.has(Table.USER, user)) {
      if (current.has(Table.USED_NAME, user)) {
        // The user may return, and a second restore must not take this for a lost credential.
        target.of(Table.REVOKED).put(row.getString("id"), JsonObject.of("id", row.getString("id")));
        return "its user was removed";
      }
      return target.has(Table.USER, user) ? null : "its user does not return";
    }
    return IdentityRestorePlanner.isSameUser(saved, current, user)
        ? null
        : IdentityRestorePlanner.OTHER_USER;
  }

  private void planPassword(String user, JsonObject row) {
    var present = current.find(Table.PASSWORD, user);
    var finding = new Finding("password", user, State.of(row, present), "");
    if (present != null) {
      // Disabling the user gives the same password a new id.
      if (!present.getString("id").equals(row.getString("id"))
          && !(present.getString("hash").equals(row.getString("hash"))
              && Objects.equals(present.getValue("access_key"), row.getValue("access_key")))) {
        plan.keep(finding, REPLACED);
      }
      return;
    }
    var obstacle = findObstacle(row);
    if (obstacle != null) {
      plan.keep(finding, obstacle);
    } else if (plan.restore(finding, false)) {
      target.of(Table.PASSWORD).put(user, row);
    }
  }

  private void planCredential(String id, JsonObject row) {
    var present = current.find(Table.CREDENTIAL, id);
    if (present == null) {
      planMissing(id, row);
    } else if (!isSameRow(row, present) || !describeOwner(row).equals(describeOwner(present))) {
      plan.keep(
          find(row, State.CHANGED, describeOwner(present)), "another credential has this id now");
    } else {
      planState(row, target.get(Table.CREDENTIAL, id));
      planGrants(row, target.get(Table.CREDENTIAL, id));
      planSecretAndPolicy(row, target.get(Table.CREDENTIAL, id));
    }
  }

  private void planMissing(String id, JsonObject row) {
    var finding = find(row, State.MISSING, describeOwner(row));
    var obstacle = expiryOf(row).isAfter(now) ? findObstacle(row) : EXPIRED;
    var user = row.getString("user_name");
    var owner = current.find(Table.USER, user);
    // A store that has kept the user may have ended the credential: an expired one leaves no trace.
    boolean widens = owner != null && isSameRow(saved.get(Table.USER, user), owner);
    if (obstacle != null) {
      plan.keep(finding, obstacle);
    } else if (replica && isReceived(row)) {
      plan.keep(finding, RestorePlan.REPLICATED);
    } else if (plan.restore(finding, widens)) {
      target.of(Table.CREDENTIAL).put(id, row);
    }
  }

  private void planState(JsonObject row, JsonObject next) {
    boolean disabled = row.getBoolean("disabled");
    if (disabled != next.getBoolean("disabled")) {
      var finding = find(row, State.CHANGED, IdentityRestorePlanner.describeDisabled(disabled));
      if (!disabled) {
        plan.keep(finding, "a restore enables no credential");
      } else if (mayRestrict(next, finding) && plan.restore(finding, false)) {
        next.put("disabled", true);
      }
    }
    if (!expiryOf(row).equals(expiryOf(next))) {
      var finding = findChange(row, next, "expires");
      if (!expiryOf(next).isAfter(now)) {
        plan.keep(finding, EXPIRED);
      } else if (mayRestrict(next, finding)
          && plan.restore(finding, expiryOf(row).isAfter(expiryOf(next)))) {
        next.put("expires", row.getValue("expires"));
      }
    }
    if (!row.getString("description").equals(next.getString("description"))) {
      var finding = findChange(row, next, "description");
      if (DeclaredKeyDescriptions.ALL.contains(row.getString("description"))
          || DeclaredKeyDescriptions.ALL.contains(next.getString("description"))) {
        plan.keep(finding, "the configuration decides whether a key is declared");
      } else if (mayChange(next, finding) && plan.restore(finding, false)) {
        next.put("description", row.getString("description"));
      }
    }
  }

  private static Finding findChange(JsonObject row, JsonObject present, String column) {
    var values = DifferenceText.ofValues(row.getValue(column), present.getValue(column));
    return find(row, State.CHANGED, column + ": " + values);
  }

  private void planGrants(JsonObject row, JsonObject next) {
    var before = row.getJsonObject("grants");
    var held = next.getJsonObject("grants").copy();
    var buckets = new TreeSet<>(before.fieldNames());
    buckets.addAll(held.fieldNames());
    for (var bucket : buckets) {
      var level = before.getString(bucket);
      if (Objects.equals(level, held.getString(bucket))) {
        continue;
      }
      var values = DifferenceText.ofValues(level, held.getString(bucket));
      var finding =
          find(
              row,
              State.CHANGED,
              "%s; grant for %s: %s".formatted(describeOwner(row), bucket, values));
      boolean widens = level != null && !isGranted(held, bucket, level);
      if (mayChange(next, finding) && plan.restore(finding, widens)) {
        if (level == null) {
          next.getJsonObject("grants").remove(bucket);
        } else {
          next.getJsonObject("grants").put(bucket, level);
        }
      }
    }
  }

  /// A pattern does not match internal buckets, whose names start with a dot.
  private static boolean isGranted(JsonObject grants, String bucket, String level) {
    return grants.fieldNames().stream()
        .filter(name ->
            name.equals(bucket)
                || (name.endsWith("*")
                    && !bucket.startsWith(".")
                    && bucket.startsWith(name.substring(0, name.length() - 1))))
        .map(name -> LabeledEnum.parse(GrantLevel.class, grants.getString(name)))
        .anyMatch(held -> held.includes(LabeledEnum.parse(GrantLevel.class, level)));
  }

  /// The encrypted secret of a key is bound to its policy, so only `access` can change that.
  private void planSecretAndPolicy(JsonObject row, JsonObject next) {
    if (!next.getString("secret").equals(row.getString("secret"))) {
      plan.keep(find(row, State.CHANGED, "the secret differs"), REPLACED);
    }
    var policy = row.getString("policy");
    var held = next.getString("policy");
    if (Objects.equals(policy, held)) {
      return;
    }
    var before = PolicyStatements.of(policy);
    var present = PolicyStatements.of(held);
    var finding = find(row, State.CHANGED, "policy: " + before.describeChangeFrom(present));
    var expires = expiryOf(next);
    if (!expires.isAfter(now)) {
      plan.keep(finding, EXPIRED);
    } else if (mayRestrict(next, finding)) {
      var request =
          new ReplaceKey(
              new ChosenKey(row.getString("id"), null),
              next.getString("description"),
              policy,
              expires.equals(Instant.MAX) ? null : expires,
              null);
      plan.restoreLater(
          finding,
          held != null && (policy == null || before.widens(present)),
          bus -> bus.call(IdentityContract.REPLACE_KEY, request));
    }
  }

  /// Like [#mayChange], for a change that can keep the user from signing in.
  private boolean mayRestrict(JsonObject present, Finding finding) {
    if (present.getString("user_name").equals(spared)) {
      plan.keep(finding, IdentityRestorePlanner.LAST_ADMINISTRATOR);
      return false;
    }
    return mayChange(present, finding);
  }

  /// Lists the difference as kept if it returns false.
  private boolean mayChange(JsonObject present, Finding finding) {
    if (replica && isReceived(present)) {
      plan.keep(finding, RestorePlan.REPLICATED);
      return false;
    }
    return true;
  }
}
