package io.kintsugi.metadata.access;

import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.metadata.access.IdentityAgreement.DisabledBy;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import io.vertx.sqlclient.Row;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/// Stores the [IdentityAgreement]s, and which identities a planned switch has left as this site's
/// own. A [QuotaAgreement] is stored like one of them, under `quota/NAME`.
record IdentityAgreementRepository(RuntimeEnvironment env, CredentialIssuer issuer) {
  private static final String QUOTA = "quota/";

  private static final String SAVE =
      """
      INSERT INTO shared_identity (id, incarnation, rights, disabled_by)
      SELECT * FROM json_to_recordset($1::text::json)
          AS a(id text, incarnation text, rights text, disabled_by text)
      ON CONFLICT (id) DO UPDATE SET incarnation = excluded.incarnation, rights = excluded.rights,
                                     disabled_by = excluded.disabled_by, own = false
      """;

  private static final String MARK_OWN =
      """
      INSERT INTO shared_identity (id, own)
      SELECT 'policy/' || name, true FROM identity_policy WHERE shared IS NULL
      UNION ALL SELECT 'group/' || name, true FROM identity_group WHERE shared IS NULL
      UNION ALL SELECT 'user/' || name, true FROM app_user WHERE shared IS NULL AND name <> 'admin'
      UNION ALL SELECT 'key/' || id, true FROM credential WHERE shared IS NULL AND kind = 's3-key'
      ON CONFLICT (id) DO UPDATE SET own = true
      """;

  Future<Map<String, IdentityAgreement>> read(IdentityTransaction tx, Collection<String> ids) {
    return tx.query("SELECT * FROM shared_identity WHERE id = ANY ($1) AND NOT own", toArray(ids))
        .compose(rows ->
            env.compute(() -> {
              Map<String, IdentityAgreement> all = new HashMap<>();
              rows.forEach(row -> all.put(row.getString("id"), toAgreement(row)));
              return all;
            }));
  }

  private IdentityAgreement toAgreement(Row row) {
    var sealed = row.getString("rights");
    var digests = sealed == null ? "" : issuer.decryptOrEmpty(purpose(row.getString("id")), sealed);
    return new IdentityAgreement(
        row.getString("incarnation"),
        digests.isEmpty() ? List.of() : List.of(digests.split(",", -1)),
        LabeledEnum.parse(DisabledBy.class, row.getString("disabled_by")));
  }

  Future<?> save(IdentityTransaction tx, Map<String, IdentityAgreement> changed) {
    return env.compute(
            () -> {
              var rows = new JsonArray();
              changed.forEach((id, agreement) -> rows.add(toJson(id, agreement)));
              return rows.encode();
            })
        .compose(json -> tx.query(SAVE, json));
  }

  private JsonObject toJson(String id, IdentityAgreement agreement) {
    return JsonObject.of("id", id, "disabled_by", agreement.disabledBy().label())
        .put("incarnation", agreement.incarnation())
        .put("rights", issuer.encrypt(purpose(id), String.join(",", agreement.rights())));
  }

  Future<Map<String, QuotaAgreement>> readQuotas(IdentityTransaction tx, Collection<String> users) {
    return read(tx, users.stream().map(user -> QUOTA + user).toList())
        .map(found ->
            found.entrySet().stream()
                .filter(each -> !each.getValue().rights().isEmpty())
                .collect(
                    Collectors.toMap(
                        each -> SharedIdentityPlan.nameOf(each.getKey()),
                        each -> QuotaAgreement.parse(each.getValue().rights()))));
  }

  Future<?> saveQuotas(IdentityTransaction tx, Map<String, QuotaAgreement> byUser) {
    var rows = new HashMap<String, IdentityAgreement>();
    byUser.forEach((user, quota) ->
        rows.put(QUOTA + user, new IdentityAgreement(null, quota.format(), DisabledBy.HERE)));
    return save(tx, rows);
  }

  /// Forgets the identities that neither site has. A quota outlasts its user.
  Future<?> retain(IdentityTransaction tx, Collection<String> ids) {
    return tx.query(
        "DELETE FROM shared_identity s WHERE NOT id ^@ $2"
            + " AND NOT EXISTS (SELECT FROM unnest($1::text[]) k WHERE k = s.id)",
        toArray(ids),
        QUOTA);
  }

  static Future<?> markOwn(IdentityTransaction tx) {
    return tx.query(MARK_OWN);
  }

  static Future<?> forgetOwn(IdentityTransaction tx) {
    return tx.query("DELETE FROM shared_identity WHERE own");
  }

  static Future<Set<String>> listOwn(IdentityTransaction tx) {
    return tx.query("SELECT id FROM shared_identity WHERE own")
        .map(rows -> rows.stream().map(row -> row.getString(0)).collect(Collectors.toSet()));
  }

  private static String purpose(String id) {
    return "shared-identity/" + id;
  }

  private static Object toArray(Collection<String> ids) {
    return ids.toArray(String[]::new);
  }
}
