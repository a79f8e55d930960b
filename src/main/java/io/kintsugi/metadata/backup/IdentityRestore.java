package io.kintsugi.metadata.backup;

import io.kintsugi.contract.catalog.CatalogContract.UserQuota;
import io.kintsugi.contract.metadata.BackupContract.TableRows;
import io.kintsugi.contract.metadata.BackupDifference.State;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.SecretCipher;
import io.kintsugi.metadata.backup.BackupArchive.SchemaDump;
import io.kintsugi.metadata.backup.BackupArchive.TableDump;
import io.kintsugi.metadata.backup.BackupScope.Planned;
import io.kintsugi.metadata.backup.IdentityRows.Table;
import io.kintsugi.metadata.backup.RestorePlan.Finding;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.sql.SQLException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Restores the [Planned] tables within the caller's transaction: identities as
/// [IdentityRestorePlanner] decides, and the quotas of users. All methods block.
final class IdentityRestore {
  private static final String QUOTAS = "user_quota";

  private final RestorePlan plan;
  private IdentityRows saved = new IdentityRows(_ -> "[]");
  private IdentityRows current = saved;

  IdentityRestore(RestorePlan plan) {
    this.plan = plan;
  }

  /// Must precede the merge of the backup's records of removal, which would look like later ones.
  List<TableRows> restoreIdentities(SchemaTables tables, SchemaDump dump, KeyRing keys, Instant now)
      throws SQLException {
    var present = new HashMap<Table, String>();
    for (var table : Table.values()) {
      present.put(table, tables.read(table.sqlName));
    }
    current = new IdentityRows(table -> Objects.requireNonNull(present.get(table)));
    saved = new IdentityRows(table -> dump.find(table.sqlName).map(TableDump::json).orElse("[]"));
    // Encrypting a secret again gives another text, which is no difference.
    saved
        .of(Table.CREDENTIAL)
        .forEach((id, row) -> {
          var secret =
              Objects.requireNonNullElse(current.find(Table.CREDENTIAL, id), row)
                  .getString("secret");
          if (SecretCipher.haveSamePlaintext(keys, row.getString("secret"), secret)) {
            row.put("secret", secret);
          }
        });
    boolean replica = tables.strings("SELECT access.is_replica_site()").getFirst().equals("t");
    var target = IdentityRestorePlanner.plan(saved, current, plan, replica, now);

    var written = new ArrayList<TableRows>();
    for (var table : Table.values()) {
      var changed =
          target.of(table).entrySet().stream()
              .filter(row -> !row.getValue().equals(current.find(table, row.getKey())))
              .map(Map.Entry::getValue)
              .toList();
      tables.upsert(table.sqlName, table.key, table.restoredColumns, changed);
      if (tables.ruleFor(table.sqlName) instanceof Planned) {
        written.add(new TableRows(dump.feature() + "." + table.sqlName, changed.size()));
      }
    }
    for (var key : current.of(Table.REMOVED).keySet()) {
      if (!target.has(Table.REMOVED, key)) {
        tables.delete(Table.REMOVED.sqlName, "kind || '/' || name", key);
      }
    }
    return written;
  }

  /// A user who is not the saved one keeps their quota.
  List<TableRows> restoreQuotas(SchemaTables tables, SchemaDump dump) throws SQLException {
    var table = dump.find(QUOTAS).orElse(null);
    if (table == null) {
      return List.of();
    }
    var before = byName(table.json());
    var present = byName(tables.read(QUOTAS));
    var users = new TreeSet<>(before.keySet());
    users.addAll(present.keySet());
    long written = 0;
    for (var user : users) {
      var row = before.get(user);
      // A row with the default limits, as the removal of a user leaves it, is the same as none.
      var detail = DifferenceText.ofFields(limits(row), limits(present.get(user)));
      if (detail.isEmpty()) {
        continue;
      }
      var finding = new Finding("user-quota", user, State.of(row, present.get(user)), detail);
      if (current.has(Table.USER, user) && !saved.has(Table.USER, user)) {
        plan.keep(finding, "its user was added since");
      } else if (current.has(Table.USER, user)
          && !IdentityRestorePlanner.isSameUser(saved, current, user)) {
        plan.keep(finding, IdentityRestorePlanner.OTHER_USER);
      } else if (plan.restore(finding, false)) {
        tables.delete(QUOTAS, "name", user);
        tables.upsert(QUOTAS, "name", List.of(), row == null ? List.of() : List.of(row));
        written++;
      }
    }
    return List.of(new TableRows(dump.feature() + "." + QUOTAS, written));
  }

  private static JsonObject limits(@Nullable JsonObject quota) {
    return quota == null
        ? JsonObject.of("max_buckets", UserQuota.DEFAULT_MAX_BUCKETS)
        : JsonObject.of(
            "max_bytes", quota.getLong("max_bytes"), "max_buckets", quota.getLong("max_buckets"));
  }

  private static Map<String, JsonObject> byName(String json) {
    var rows = new TreeMap<String, JsonObject>();
    for (var row : new JsonArray(json)) {
      rows.put(((JsonObject) row).getString("name"), (JsonObject) row);
    }
    return rows;
  }
}
