package io.kintsugi.monitoring.alert.store;

import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.contract.alert.AlertRule;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.monitoring.alert.rule.BuiltInRules;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlClient;
import java.util.List;
import java.util.function.Function;

/// Runs transactions on the `alert` schema.
public final class AlertStore {
  /// The timeout frees the locks if their holder is paused or cut off. A restore locks the tables
  /// in alphabetical order, so taking `alert` first rules out a deadlock with it.
  private static final String LOCK =
      """
      SET LOCAL idle_in_transaction_session_timeout = '20s';
      LOCK TABLE alert IN ROW EXCLUSIVE MODE;
      LOCK TABLE rule IN EXCLUSIVE MODE
      """;

  /// The repositories, bound to one transaction.
  public record Repositories(
      AlertRepository alerts,
      RuleRepository rules,
      SilenceRepository silences,
      ChannelRepository channels,
      OutboxRepository outbox) {}

  private final FeatureDatabase database;
  private final List<AlertRule> builtInRules;
  private final List<String> safetyRules;
  private final KeyRing keys;

  public AlertStore(FeatureDatabase database, List<AlertRule> builtInRules, KeyRing keys) {
    this.database = database;
    this.builtInRules = builtInRules;
    this.keys = keys;
    safetyRules =
        builtInRules.stream().filter(BuiltInRules::isSafetyRule).map(AlertRule::name).toList();
  }

  public <T> Future<T> inTransaction(Function<Repositories, Future<T>> work) {
    return database.inTransaction(client -> work.apply(bind(client)));
  }

  /// Runs a transaction that excludes all other such transactions in the cluster. Evaluations and
  /// changes to alerts, rules and channels use it, so none of them overwrites another's result.
  public <T> Future<T> exclusively(Function<Repositories, Future<T>> work) {
    return database.inTransaction(
        client -> client.query(LOCK).execute().compose(_ -> work.apply(bind(client))));
  }

  private Repositories bind(SqlClient client) {
    return new Repositories(
        new AlertRepository(client, safetyRules),
        new RuleRepository(client, builtInRules),
        new SilenceRepository(client),
        new ChannelRepository(client, keys),
        new OutboxRepository(client, safetyRules));
  }
}
