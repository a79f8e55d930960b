package io.kintsugi.monitoring.alert.rule;

import static java.util.Objects.requireNonNull;

import com.fasterxml.jackson.dataformat.toml.TomlMapper;
import io.kintsugi.contract.alert.AlertContract.RuleChange;
import io.kintsugi.contract.alert.AlertRule;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.List;

/// The rules that every installation has, defined in the resource `alert-rules.toml`.
public final class BuiltInRules {
  /// Evaluated by every node on its own, because the database is needed for all other rules.
  public static final String DATABASE_DOWN = "DatabaseDown";

  /// Also evaluated by every node on its own, because the database may have lost the channels.
  public static final String CATALOG_FENCED = "CatalogFenced";

  /// Evaluated in the same way, because an evaluation of the other rules has to commit.
  public static final String DATABASE_COMMITS_BLOCKED = "DatabaseCommitsBlocked";

  private record Definitions(List<RuleChange> rules) {}

  private BuiltInRules() {}

  /// Returns whether the rule watches the store itself, and therefore goes before those whose
  /// alerts tenants and users can multiply.
  public static boolean isSafetyRule(AlertRule rule) {
    return rule.builtIn() && !rule.selector().metric().startsWith("bucket_");
  }

  /// Reads the definitions. Blocks.
  public static List<AlertRule> load() {
    try (var input = requireNonNull(BuiltInRules.class.getResourceAsStream("/alert-rules.toml"))) {
      return new TomlMapper()
          .readValue(input, Definitions.class).rules().stream()
              .map(definition -> RuleEditor.create(definition, true))
              .toList();
    } catch (IOException e) {
      throw new UncheckedIOException("Cannot read the built-in alert rules", e);
    }
  }
}
