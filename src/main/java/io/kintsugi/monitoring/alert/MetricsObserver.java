package io.kintsugi.monitoring.alert;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.health.ComponentHealth;
import io.kintsugi.common.health.HealthSurvey;
import io.kintsugi.common.health.ServiceSurvey;
import io.kintsugi.contract.alert.AlertRule;
import io.kintsugi.contract.metrics.MetricsContract;
import io.kintsugi.contract.metrics.MetricsContract.AggregateSeries;
import io.kintsugi.contract.metrics.MetricsContract.SeriesSelector;
import io.kintsugi.contract.metrics.MetricsContract.SeriesValue;
import io.kintsugi.contract.node.MemberContract.ServiceState;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.monitoring.alert.rule.Observations;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Fetches the values that a set of rules needs from the metrics verticle.
final class MetricsObserver {
  private static final Logger LOG = LoggerFactory.getLogger(MetricsObserver.class);

  /// Bounds the size of a response and the time that it occupies the metrics event loop.
  private static final int SELECTORS_PER_REQUEST = 25;

  private static final long TIMEOUT_MILLIS = 10_000;

  /// User rules are skipped once they have taken this much of an evaluation.
  private static final Duration MAX_USER_TIME = Duration.ofSeconds(10);

  private static final int MAX_VALUES = 250_000;

  private static final Map<String, Integer> WORKING_DATABASE =
      Map.of("database_up", 1, "database_commits_blocked", 0);

  private static final String PART_HEALTHY = "part_healthy";

  /// The verticles behind the components. As a label, they limit an inhibition to its own service.
  private static final Map<String, String> SERVICE_BY_PART =
      Map.of(
          "scanner", "scan",
          "heal", "heal",
          "gc", "gc",
          "journal", "journal",
          "trees", "tree",
          "catalog", "catalog");

  private final RuntimeEnvironment env;

  MetricsObserver(RuntimeEnvironment env) {
    this.env = env;
  }

  /// Fails if the metrics verticle does not respond.
  Future<Observations> query(List<AlertRule> rules) {
    return query(rules, rules);
  }

  /// Fetches the required rules first. A failure of the others counts as a missing input.
  private Future<Observations> query(List<AlertRule> rules, List<AlertRule> required) {
    var seen = new Observations(new HashMap<>(), new HashMap<>(), new HashSet<>());
    var selectors = rules.stream().map(AlertRule::selector).distinct().toList();
    var first = required.stream().map(AlertRule::selector).distinct().toList();
    var others = selectors.stream().filter(selector -> !first.contains(selector)).toList();
    return SequentialFutures.forEach(
            SequentialFutures.partition(first, SELECTORS_PER_REQUEST), batch -> fetch(batch, seen))
        .compose(_ -> fetchWithinLimits(others, seen).map(1).otherwise(0))
        .map(up -> {
          var input = List.of(new SeriesValue(Map.of("input", "user-rules"), up, false));
          seen.values()
              .replaceAll((selector, series) ->
                  selector.metric().equals("alert_input_up")
                      ? Stream.concat(series.stream(), select(input, selector).stream()).toList()
                      : series);
          return addDatabaseUp(selectors, seen);
        })
        .compose(observations -> addComponentHealth(selectors, observations));
  }

  private Future<Void> fetchWithinLimits(List<SeriesSelector> selectors, Observations seen) {
    long startNanos = env.nanos();
    return SequentialFutures.forEach(
        SequentialFutures.partition(selectors, SELECTORS_PER_REQUEST),
        batch ->
            env.nanos() - startNanos < MAX_USER_TIME.toNanos()
                    && seen.values().values().stream().mapToInt(List::size).sum() < MAX_VALUES
                ? fetch(batch, seen)
                : Future.failedFuture("The user rules select too much"));
  }

  private Future<?> fetch(List<SeriesSelector> batch, Observations seen) {
    return env.bus()
        .request(MetricsContract.AGGREGATE_SERIES, new AggregateSeries(batch), TIMEOUT_MILLIS)
        .onSuccess(response -> {
          seen.resources().putAll(response.resources());
          seen.userMetrics().addAll(response.userMetrics());
          for (int i = 0; i < batch.size(); i++) {
            seen.values().put(batch.get(i), response.values().get(i));
          }
        });
  }

  /// Takes the health of the components from the survey that also answers the status endpoints.
  private Future<Observations> addComponentHealth(
      List<SeriesSelector> selectors, Observations observations) {
    var wanted = selectors.stream().filter(each -> each.metric().equals(PART_HEALTHY)).toList();
    if (wanted.isEmpty()) {
      return Future.succeededFuture(observations);
    }
    var survey = new HealthSurvey(env);
    return survey
        .addHardware(survey.check())
        .map(snapshot -> {
          var series = snapshot.components().stream().map(MetricsObserver::toSeries).toList();
          wanted.forEach(selector -> observations.values().put(selector, select(series, selector)));
          observations
              .resources()
              .put("part", snapshot.components().stream().map(ComponentHealth::name).toList());
          return observations;
        });
  }

  private static SeriesValue toSeries(ComponentHealth component) {
    var name = component.name();
    var service = SERVICE_BY_PART.get(name);
    return new SeriesValue(
        service == null ? Map.of("part", name) : Map.of("part", name, "service", service),
        component.isImpaired() ? 0 : 1,
        false,
        requireNonNullElse(component.errorMessage(), component.status().toString()));
  }

  private static List<SeriesValue> select(List<SeriesValue> series, SeriesSelector selector) {
    return series.stream()
        .filter(value -> value.labels().entrySet().containsAll(selector.labels().entrySet()))
        .toList();
  }

  /// Like [#query], but after a failure observes only the services that are down: `metrics`, which
  /// cannot report that itself, and those that the nodes report.
  Future<Observations> observe(List<AlertRule> rules) {
    return query(rules, rules.stream().filter(AlertRule::builtIn).toList())
        .recover(cause -> {
          LOG.debug("Metrics are unavailable to alert rules error={}", cause.getMessage());
          return ServiceSurvey.listFailed(env).map(failed -> observeServices(rules, failed));
        });
  }

  private static Observations observeServices(List<AlertRule> rules, List<ServiceState> failed) {
    var down =
        Stream.concat(Stream.of("metrics"), failed.stream().map(ServiceState::name))
            .distinct()
            .map(name -> new SeriesValue(Map.of("service", name), 0, false))
            .toList();
    var selectors = rules.stream().map(AlertRule::selector).toList();
    var values = new HashMap<SeriesSelector, List<SeriesValue>>();
    for (var selector : selectors) {
      var matching = select(down, selector);
      if (selector.metric().equals("service_up") && !matching.isEmpty()) {
        values.put(selector, matching);
      }
    }
    return addDatabaseUp(selectors, new Observations(values, Map.of(), Set.of()));
  }

  /// The rules were just read from the database, so it is up. An evaluation counts only if it
  /// commits, so commits are not blocked either.
  private static Observations addDatabaseUp(
      List<SeriesSelector> selectors, Observations observations) {
    for (var selector : selectors) {
      var value = WORKING_DATABASE.get(selector.metric());
      if (value != null) {
        observations.values().put(selector, List.of(new SeriesValue(Map.of(), value, false)));
      }
    }
    return observations;
  }
}
