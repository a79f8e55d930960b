package io.kintsugi.monitoring.alert.store;

import io.kintsugi.contract.alert.AlertRule;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlClient;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/// Stores rules. A built-in rule has a row only after it has been changed.
public final class RuleRepository {
  private final SqlClient client;
  private final List<AlertRule> builtInRules;

  RuleRepository(SqlClient client, List<AlertRule> builtInRules) {
    this.client = client;
    this.builtInRules = builtInRules;
  }

  /// Returns all rules by name, the built-in ones first.
  public Future<Map<String, AlertRule>> load() {
    return AlertRows.query(
            client,
            "SELECT definition FROM rule ORDER BY name",
            Map.of(),
            row -> AlertRows.document(row, "definition", AlertRule.class))
        .map(stored -> {
          var rules = new LinkedHashMap<String, AlertRule>();
          builtInRules.forEach(rule -> rules.put(rule.name(), rule));
          stored.forEach(rule -> rules.put(rule.name(), rule));
          return rules;
        });
  }

  /// Returns the built-in rule of this name as it was before any change.
  public Optional<AlertRule> findDefault(String name) {
    return builtInRules.stream().filter(rule -> rule.name().equals(name)).findFirst();
  }

  public Future<?> save(AlertRule rule) {
    return AlertRows.update(
        client,
        """
        INSERT INTO rule (name, definition) VALUES (#{name}, #{definition})
        ON CONFLICT (name) DO UPDATE SET definition = excluded.definition
        """,
        Map.of("name", rule.name(), "definition", AlertRows.document(rule)));
  }

  public Future<?> delete(String name) {
    return AlertRows.update(client, "DELETE FROM rule WHERE name = #{name}", Map.of("name", name));
  }
}
