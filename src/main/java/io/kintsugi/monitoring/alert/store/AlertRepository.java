package io.kintsugi.monitoring.alert.store;

import io.kintsugi.contract.alert.Alert;
import io.kintsugi.contract.alert.AlertContract.AlertPage;
import io.kintsugi.contract.alert.AlertContract.ListAlerts;
import io.kintsugi.contract.alert.AlertSeverity;
import io.kintsugi.contract.alert.AlertSource;
import io.kintsugi.contract.alert.AlertState;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.retention.RetentionContract.ExpireHistory;
import io.kintsugi.contract.retention.RetentionContract.ExpiredHistory;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import io.vertx.sqlclient.Row;
import io.vertx.sqlclient.SqlClient;
import io.vertx.sqlclient.Tuple;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Stores alerts.
public final class AlertRepository {
  private static final String SAVE =
      """
      INSERT INTO alert (id, rule, state, severity, source, title, message, action, resource_type,
                         resource_id, labels, value, no_data, silenced_by, inhibited_by, created_at,
                         fired_at, clear_since, acknowledged_at, acknowledged_by, resolved_at,
                         resolved_by)
      VALUES (#{id}, #{rule}, #{state}, #{severity}, #{source}, #{title}, #{message}, #{action},
              #{resourceType}, #{resourceId}, #{labels}, #{value}, #{noData}, #{silencedBy},
              #{inhibitedBy}, #{createdAt}, #{firedAt}, #{clearSince}, #{acknowledgedAt},
              #{acknowledgedBy}, #{resolvedAt}, #{resolvedBy})
      ON CONFLICT (id) DO UPDATE
         SET state = #{state}, title = #{title}, message = #{message}, action = #{action},
             value = #{value}, no_data = #{noData}, silenced_by = #{silencedBy},
             inhibited_by = #{inhibitedBy}, created_at = #{createdAt}, fired_at = #{firedAt},
             clear_since = #{clearSince}, acknowledged_at = #{acknowledgedAt},
             acknowledged_by = #{acknowledgedBy}, resolved_at = #{resolvedAt},
             resolved_by = #{resolvedBy}
      """;

  private static final String LIST =
      """
      SELECT * FROM alert
       WHERE (state = #{state} OR (#{state}::text IS NULL AND state <> 'pending'))
         AND (severity = #{severity} OR #{severity}::text IS NULL)
         AND (source = #{source} OR #{source}::text IS NULL)
         AND ((acknowledged_at IS NOT NULL) = #{acknowledged} OR #{acknowledged}::boolean IS NULL)
         AND (rule = #{rule} OR #{rule}::text IS NULL)
         AND (resource_type = #{resourceType} OR #{resourceType}::text IS NULL)
         AND (resource_id = #{resourceId} OR #{resourceId}::text IS NULL)
         AND (#{after}::uuid IS NULL
              OR ($order, id) < (SELECT $order, id FROM alert WHERE id = #{after}))
       ORDER BY $order DESC, id DESC
       LIMIT #{limit}
      """;

  /// The order of firing alerts, in which no number of others pushes an urgent one off the page.
  private static final String URGENCY =
      "ROW((rule = ANY (#{safetyRules})) IS TRUE, severity = 'critical', created_at)";

  private static final String PURGE =
      """
      DELETE FROM alert
       WHERE state = 'resolved' AND id NOT IN (SELECT alert_id FROM notified_alert)
         AND created_at < (SELECT created_at FROM alert ORDER BY 1 DESC OFFSET 100000 LIMIT 1)
      """;

  private static final String FROM_EXPIRED =
      """
       FROM alert WHERE state = 'resolved' AND id NOT IN (SELECT alert_id FROM notified_alert)
        AND resolved_at < now() - $1::bigint * interval '1 millisecond'
      """;

  private static final String DELETE_BATCH =
      "DELETE FROM alert WHERE id = ANY(ARRAY(SELECT id %s LIMIT %s))"
          .formatted(FROM_EXPIRED, ExpireHistory.BATCH_SIZE);

  private final SqlClient client;
  private final List<String> safetyRules;

  AlertRepository(SqlClient client, List<String> safetyRules) {
    this.client = client;
    this.safetyRules = safetyRules;
  }

  /// Fails with NOT_FOUND.
  public Future<Alert> get(String id) {
    return query("SELECT * FROM alert WHERE id = #{id}", Map.of("id", AlertRows.uuid(id)))
        .map(alerts -> {
          if (alerts.isEmpty()) {
            throw KintsugiException.notFound("No alert has the id '" + id + "'");
          }
          return alerts.getFirst();
        });
  }

  public Future<AlertPage> list(ListAlerts filter) {
    var parameters = new HashMap<String, Object>();
    parameters.put("state", label(filter.state()));
    parameters.put("severity", label(filter.severity()));
    parameters.put("source", label(filter.source()));
    parameters.put("acknowledged", filter.acknowledged());
    parameters.put("rule", filter.rule());
    parameters.put("resourceType", filter.resourceType());
    parameters.put("resourceId", filter.resourceId());
    parameters.put("after", filter.after() == null ? null : AlertRows.uuid(filter.after()));
    parameters.put("limit", filter.limit() + 1L);
    parameters.put("safetyRules", safetyRules.toArray(String[]::new));
    var order = filter.state() == AlertState.FIRING ? URGENCY : "created_at";
    return query(LIST.replace("$order", order), parameters)
        .map(alerts ->
            alerts.size() > filter.limit()
                ? new AlertPage(
                    alerts.subList(0, filter.limit()), alerts.get(filter.limit() - 1).id())
                : new AlertPage(alerts, null));
  }

  private static @Nullable String label(@Nullable LabeledEnum value) {
    return value == null ? null : value.label();
  }

  /// Returns the pending and firing alerts.
  public Future<List<Alert>> listActive() {
    return query("SELECT * FROM alert WHERE state <> 'resolved'", Map.of());
  }

  public Future<Long> countFiringManual() {
    return AlertRows.query(
            client,
            "SELECT count(*) FROM alert WHERE state = 'firing' AND rule IS NULL",
            Map.of(),
            row -> row.getLong(0))
        .map(List::getFirst);
  }

  /// Returns the resolved alerts that some channel still believes are firing.
  public Future<List<Alert>> listUnreportedResolutions() {
    return query(
        "SELECT * FROM alert WHERE state = 'resolved' AND id IN (SELECT alert_id FROM notified_alert)",
        Map.of());
  }

  public Future<Void> save(List<Alert> alerts) {
    return AlertRows.batch(
        client, SAVE, alerts.stream().map(AlertRepository::toParameters).toList());
  }

  /// Saves the alerts of `after` that differ from `before`, and deletes those that it lacks.
  public Future<Void> replace(List<Alert> before, List<Alert> after) {
    var unchanged = Set.copyOf(before);
    var kept = after.stream().map(Alert::id).collect(Collectors.toSet());
    var removed =
        before.stream()
            .map(Alert::id)
            .filter(id -> !kept.contains(id))
            .map(id -> Map.<String, Object>of("id", AlertRows.uuid(id)))
            .toList();
    return save(after.stream().filter(alert -> !unchanged.contains(alert)).toList())
        .compose(_ -> AlertRows.batch(client, "DELETE FROM alert WHERE id = #{id}", removed));
  }

  /// Counts, or deletes a batch of, the resolved alerts that are older than the retention period.
  public Future<ExpiredHistory> expire(ExpireHistory request) {
    return client
        .preparedQuery(request.dryRun() ? "SELECT count(*) " + FROM_EXPIRED : DELETE_BATCH)
        .execute(Tuple.of(request.ageMillis()))
        .map(rows ->
            new ExpiredHistory(
                request.dryRun() ? rows.iterator().next().getLong(0) : rows.rowCount()));
  }

  /// Limits the history to 100,000 alerts.
  public Future<?> purge() {
    return AlertRows.update(client, PURGE, Map.of());
  }

  private Future<List<Alert>> query(String sql, Map<String, Object> parameters) {
    return AlertRows.query(client, sql, parameters, AlertRepository::toAlert);
  }

  private static Map<String, Object> toParameters(Alert alert) {
    var parameters = new HashMap<String, Object>();
    parameters.put("id", AlertRows.uuid(alert.id()));
    parameters.put("rule", alert.rule());
    parameters.put("state", alert.state().label());
    parameters.put("severity", alert.severity().label());
    parameters.put("source", alert.source().label());
    parameters.put("title", alert.title());
    parameters.put("message", alert.message());
    parameters.put("action", alert.action());
    parameters.put("resourceType", alert.resourceType());
    parameters.put("resourceId", alert.resourceId());
    parameters.put("labels", AlertRows.json(alert.labels()));
    parameters.put("value", alert.value());
    parameters.put("noData", alert.noData());
    parameters.put("silencedBy", alert.silencedBy());
    parameters.put("inhibitedBy", alert.inhibitedBy());
    parameters.put("createdAt", AlertRows.timestamp(alert.createdAt()));
    parameters.put("firedAt", AlertRows.timestamp(alert.firedAt()));
    parameters.put("clearSince", AlertRows.timestamp(alert.clearSince()));
    parameters.put("acknowledgedAt", AlertRows.timestamp(alert.acknowledgedAt()));
    parameters.put("acknowledgedBy", alert.acknowledgedBy());
    parameters.put("resolvedAt", AlertRows.timestamp(alert.resolvedAt()));
    parameters.put("resolvedBy", alert.resolvedBy());
    return parameters;
  }

  private static Alert toAlert(Row row) {
    return new Alert(
        row.getUUID("id").toString(),
        row.getString("rule"),
        LabeledEnum.parse(AlertState.class, row.getString("state")),
        LabeledEnum.parse(AlertSeverity.class, row.getString("severity")),
        LabeledEnum.parse(AlertSource.class, row.getString("source")),
        row.getString("title"),
        row.getString("message"),
        row.getString("action"),
        row.getString("resource_type"),
        row.getString("resource_id"),
        AlertRows.labels(row, "labels"),
        row.getDouble("value"),
        row.getBoolean("no_data"),
        row.getString("silenced_by"),
        row.getString("inhibited_by"),
        AlertRows.instant(row, "created_at"),
        AlertRows.optionalInstant(row, "fired_at"),
        AlertRows.optionalInstant(row, "clear_since"),
        AlertRows.optionalInstant(row, "acknowledged_at"),
        row.getString("acknowledged_by"),
        AlertRows.optionalInstant(row, "resolved_at"),
        row.getString("resolved_by"));
  }
}
