package io.kintsugi.monitoring.alert;

import io.kintsugi.common.journal.JournaledWriter;
import io.kintsugi.contract.alert.Alert;
import io.kintsugi.contract.alert.AlertContract;
import io.kintsugi.contract.alert.AlertContract.DryRunResult;
import io.kintsugi.contract.alert.AlertContract.DryRunSeries;
import io.kintsugi.contract.alert.AlertContract.RuleChange;
import io.kintsugi.contract.alert.AlertContract.RuleList;
import io.kintsugi.contract.alert.AlertContract.RuleName;
import io.kintsugi.contract.alert.AlertRule;
import io.kintsugi.contract.metrics.MetricsContract;
import io.kintsugi.contract.metrics.MetricsContract.ListMetricNames;
import io.kintsugi.contract.metrics.MetricsContract.MetricNames;
import io.kintsugi.contract.metrics.MetricsContract.SeriesValue;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.monitoring.alert.rule.AlertTemplate;
import io.kintsugi.monitoring.alert.rule.RuleEditor;
import io.kintsugi.monitoring.alert.rule.RuleEngine;
import io.kintsugi.monitoring.alert.store.AlertStore;
import io.kintsugi.monitoring.alert.store.AlertStore.Repositories;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;

/// Handles the rule calls of [AlertContract].
final class RuleRequestHandler {
  private static final int MAX_RULES = 2_000;
  private static final int MAX_DRY_RUN_SERIES = 1_000;

  private final RuntimeEnvironment env;
  private final AlertStore store;

  RuleRequestHandler(RuntimeEnvironment env, AlertStore store) {
    this.env = env;
    this.store = store;
  }

  void register() {
    var bus = env.bus();
    var journal = new JournaledWriter(bus);
    bus.handle(AlertContract.LIST_RULES, _ -> store.inTransaction(RuleRequestHandler::list));
    bus.handle(AlertContract.GET_RULE, request -> load().map(rules -> find(rules, request.name())));
    bus.handle(AlertContract.CREATE_RULE, journal.journaled(this::create));
    bus.handle(AlertContract.UPDATE_RULE, journal.journaled(this::update));
    bus.handle(AlertContract.DELETE_RULE, journal.journaled(this::delete));
    bus.handle(AlertContract.RESET_RULE, journal.journaled(this::reset));
    bus.handle(AlertContract.DRY_RUN_RULE, this::dryRun);
  }

  private Future<Map<String, AlertRule>> load() {
    return store.inTransaction(db -> db.rules().load());
  }

  private static Future<RuleList> list(Repositories db) {
    return db.rules()
        .load()
        .map(rules ->
            new RuleList(
                List.copyOf(rules.values()),
                rules.values().stream()
                    .filter(rule -> !db.rules().findDefault(rule.name()).orElse(rule).equals(rule))
                    .map(AlertRule::name)
                    .toList()));
  }

  private static AlertRule find(Map<String, AlertRule> rules, String name) {
    var rule = rules.get(name);
    if (rule == null) {
      throw KintsugiException.notFound("No rule is named '" + name + "'");
    }
    return rule;
  }

  /// Skips the request if no metric is named, so that rules can be changed while metrics are down.
  private Future<List<String>> knownMetrics(RuleChange change) {
    return change.metric() == null
        ? Future.succeededFuture(List.of())
        : env.bus()
            .request(MetricsContract.LIST_METRIC_NAMES, new ListMetricNames())
            .map(MetricNames::names);
  }

  private Future<AlertRule> create(RuleChange change) {
    var rule = RuleEditor.create(change, false);
    return knownMetrics(change)
        .compose(metrics ->
            store.exclusively(db ->
                db.rules()
                    .load()
                    .compose(rules -> {
                      if (rules.containsKey(rule.name())) {
                        throw KintsugiException.conflict(
                            "A rule named '" + rule.name() + "' already exists");
                      }
                      AlertRequestHandler.requireBelowLimit(rules.size(), MAX_RULES, "rules");
                      RuleEditor.validate(rule, rules, metrics);
                      return db.rules().save(rule).map(rule);
                    })));
  }

  private Future<AlertRule> update(RuleChange change) {
    var resolved = new ArrayList<Alert>();
    return knownMetrics(change)
        .compose(metrics ->
            store.exclusively(db ->
                db.rules()
                    .load()
                    .compose(rules -> {
                      var before = find(rules, change.name());
                      var after = RuleEditor.apply(before, change);
                      RuleEditor.validate(after, rules, metrics);
                      Future<Void> ended =
                          RuleEditor.invalidatesAlerts(before, after)
                              ? endAlerts(db, after.name(), resolved)
                              : Future.succeededFuture();
                      return ended.compose(_ -> db.rules().save(after).map(after));
                    })))
        .onSuccess(_ -> publish(resolved));
  }

  /// Deletes the rule's row, so that it also follows the defaults of later releases.
  private Future<AlertRule> reset(RuleName request) {
    var resolved = new ArrayList<Alert>();
    return store
        .exclusively(db ->
            db.rules()
                .load()
                .compose(rules -> {
                  var before = find(rules, request.name());
                  var after =
                      db.rules().findDefault(before.name()).orElseThrow(() -> notBuiltIn(before));
                  RuleEditor.validate(after, rules, List.of());
                  Future<Void> ended =
                      RuleEditor.invalidatesAlerts(before, after)
                          ? endAlerts(db, after.name(), resolved)
                          : Future.succeededFuture();
                  return ended.compose(_ -> db.rules().delete(after.name()).map(after));
                }))
        .onSuccess(_ -> publish(resolved));
  }

  private static KintsugiException notBuiltIn(AlertRule rule) {
    return KintsugiException.conflict(
        "Rule '" + rule.name() + "' is not built in, so it has no defaults");
  }

  private Future<EmptyResponse> delete(RuleName request) {
    var resolved = new ArrayList<Alert>();
    return store
        .exclusively(db ->
            db.rules()
                .load()
                .compose(rules -> {
                  requireDeletable(find(rules, request.name()), rules);
                  return endAlerts(db, request.name(), resolved)
                      .compose(_ -> db.rules().delete(request.name()).map(new EmptyResponse()));
                }))
        .onSuccess(_ -> publish(resolved));
  }

  private static void requireDeletable(AlertRule rule, Map<String, AlertRule> rules) {
    if (rule.builtIn()) {
      throw KintsugiException.conflict(
          "Rule '" + rule.name() + "' is built in and cannot be deleted. Disable it instead.");
    }
    for (var other : rules.values()) {
      if (other.inhibitedBy().contains(rule.name())) {
        throw KintsugiException.conflict(
            "Rule '%s' cannot be deleted while rule '%s' lists it in inhibited_by"
                .formatted(rule.name(), other.name()));
      }
    }
  }

  /// Ends the rule's alerts and adds those that had fired to `resolved`.
  private Future<Void> endAlerts(Repositories db, String rule, List<Alert> resolved) {
    return db.alerts()
        .listActive()
        .compose(active -> {
          var alerts = active.stream().filter(alert -> rule.equals(alert.rule())).toList();
          alerts.forEach(
              alert -> RuleEngine.end(alert, AlertIds.now(env)).ifPresent(resolved::add));
          return db.alerts().replace(alerts, resolved);
        });
  }

  private void publish(List<Alert> alerts) {
    alerts.forEach(alert -> env.bus().publish(AlertContract.ALERT_CHANGED, alert));
  }

  private Future<DryRunResult> dryRun(RuleChange change) {
    var metrics = knownMetrics(change);
    var rules = load();
    return Future.all(metrics, rules)
        .compose(_ -> {
          var existing = rules.result().get(change.name());
          var rule =
              existing == null
                  ? RuleEditor.create(change, false)
                  : RuleEditor.apply(existing, change);
          RuleEditor.validate(rule, rules.result(), metrics.result());
          return new MetricsObserver(env)
              .query(List.of(rule))
              .map(observations ->
                  toResult(rule, observations.values().getOrDefault(rule.selector(), List.of())));
        });
  }

  private static DryRunResult toResult(AlertRule rule, List<SeriesValue> selected) {
    var series =
        selected.stream()
            .sorted(Comparator.comparing(value -> !RuleEngine.isBreaching(rule, value)))
            .limit(MAX_DRY_RUN_SERIES)
            .map(value ->
                new DryRunSeries(
                    value.labels(),
                    value.value(),
                    RuleEngine.isBreaching(rule, value),
                    AlertTemplate.render(rule.title(), value.labels(), value.value())))
            .toList();
    long breaching = selected.stream().filter(value -> RuleEngine.isBreaching(rule, value)).count();
    return new DryRunResult(selected.size(), Math.toIntExact(breaching), series);
  }
}
