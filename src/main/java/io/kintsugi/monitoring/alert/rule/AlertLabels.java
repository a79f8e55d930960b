package io.kintsugi.monitoring.alert.rule;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.alert.Alert;
import io.kintsugi.contract.alert.AlertContract.Silence;
import io.kintsugi.core.Pure;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// The full label set of an alert, which silences and channels match and notifications carry.
@Pure
public final class AlertLabels {
  public static final String NAME = "alertname";

  /// Marks the alert that stands for all series of a rule that have no room for their own.
  static final Map<String, String> OVERFLOW = Map.of("alert_overflow", "true");

  private static final Set<String> RESERVED = Set.of(NAME, "severity", "source", "alert_id");

  private AlertLabels() {}

  /// Adds the name, severity and source. As in Prometheus, a label that collides with one of these
  /// gets the prefix `exported_`.
  public static SortedMap<String, String> of(Alert alert) {
    var labels = new TreeMap<String, String>();
    alert
        .labels()
        .forEach((name, value) ->
            labels.put(RESERVED.contains(name) ? "exported_" + name : name, value));
    labels.put(NAME, requireNonNullElse(alert.rule(), "Manual"));
    labels.put("severity", alert.severity().label());
    labels.put("source", alert.source().label());
    if (alert.rule() == null) {
      // Alertmanager identifies alerts by their labels alone.
      labels.put("alert_id", alert.id());
    }
    return labels;
  }

  public static boolean matches(Alert alert, Map<String, String> matchers) {
    return matchers.isEmpty() || of(alert).entrySet().containsAll(matchers.entrySet());
  }

  /// Returns the id of a silence that applies to the alert now, or null.
  public static @Nullable String findSilence(Alert alert, List<Silence> silences, Instant now) {
    var labels = of(alert).entrySet();
    return silences.stream()
        .filter(silence -> !now.isBefore(silence.startsAt()) && now.isBefore(silence.endsAt()))
        .filter(silence -> labels.containsAll(silence.matchers().entrySet()))
        .map(Silence::id)
        .findFirst()
        .orElse(null);
  }
}
