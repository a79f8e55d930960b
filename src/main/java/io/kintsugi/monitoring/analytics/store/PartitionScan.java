package io.kintsugi.monitoring.analytics.store;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.analytics.AnalyticsContract;
import io.kintsugi.contract.analytics.AnalyticsContract.AggregateQuery;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/// Translates a query to SQL for one partition. Text from the caller is only ever a bound
/// parameter.
///
/// DuckDB reduces the samples and roll-ups to one row per group, time step and histogram bucket.
/// Within SQL, a group is identified by the lowest id of its series.
final class PartitionScan {
  /// Numbers the logarithmic histogram buckets in the order of their values. The values of one
  /// bucket differ by less than 1 %. The offset exceeds the logarithm of the smallest double.
  static final String BUCKET =
      "CASE WHEN value = 0 THEN 0"
          + " ELSE sign(value) * (ceil(ln(abs(value)) / ln(1.0099))::INTEGER + 100000) END";

  private final String schema;
  private final AggregateQuery query;
  private final QueryCancellation cancellation;
  private final List<String> parameters = new ArrayList<>();
  private final String selection;

  PartitionScan(String schema, AggregateQuery query, QueryCancellation cancellation) {
    this.cancellation = cancellation;
    this.schema = schema;
    this.query = query;
    selection =
        "WITH selected AS (SELECT id, metric, tags, %s AS grp FROM %s.series WHERE %s) "
            .formatted(groupExpression(), schema, seriesCondition());
  }

  private String bind(String text) {
    parameters.add(text);
    return "?::VARCHAR";
  }

  private String tag(String name) {
    return name.equals(AnalyticsContract.KEY_LABEL)
        ? "metric"
        : "map_extract_value(tags, " + bind(name) + ")";
  }

  private String groupExpression() {
    if (query.groupBy().equals(AggregateQuery.EACH_SERIES)) {
      return "id";
    }
    var tags = query.groupBy().stream().map(this::tag).collect(Collectors.joining(", "));
    return "min(id) OVER (" + (tags.isEmpty() ? "" : "PARTITION BY " + tags) + ")";
  }

  private String seriesCondition() {
    var filter = query.filter();
    var conditions = new ArrayList<String>();
    if (filter.metric() != null) {
      conditions.add("metric = " + bind(filter.metric()));
    } else if (!filter.patterns().containsKey(AnalyticsContract.KEY_LABEL)) {
      conditions.add("NOT starts_with(metric, " + bind(AnalyticsContract.SYSTEM_PREFIX) + ")");
    }
    filter.tags().forEach((name, value) -> conditions.add(tag(name) + " = " + bind(value)));
    filter
        .patterns()
        .forEach((name, patterns) ->
            conditions.add(
                patterns.stream()
                    .map(pattern -> matches(name, pattern))
                    .collect(Collectors.joining(" OR ", "(", ")"))));
    return String.join(" AND ", conditions);
  }

  /// Uses a regular expression, because the time of LIKE is exponential in the number of wildcards.
  private String matches(String name, String pattern) {
    var expression =
        Arrays.stream(pattern.split("\\*", -1))
            .map(literal -> literal.replaceAll("\\p{Punct}", "\\\\$0"))
            .collect(Collectors.joining(".*"));
    return "regexp_full_match(" + tag(name) + ", " + bind(expression) + ")";
  }

  void run(Connection connection, AggregateBuilder builder) throws SQLException {
    var labels = new HashMap<Integer, Map<String, String>>();
    try (var statement =
            prepare(connection, "SELECT id, metric, tags FROM selected WHERE id = grp");
        var rows = statement.executeQuery()) {
      while (rows.next()) {
        labels.put(rows.getInt(1), labelsOf(rows.getString(2), (Map<?, ?>) rows.getObject(3)));
        AggregateBuilder.requireAtMost(labels.size(), AggregateBuilder.MAX_SUMMARIES);
      }
    }
    if (labels.isEmpty()) {
      return;
    }
    var cells =
        """
        SELECT grp, %2$s, %3$s, count(*), sum(value), min(value), max(value)
          FROM %1$s.samples JOIN selected ON id = series_id WHERE %5$s GROUP BY 1, 2, 3
        UNION ALL
        SELECT grp, %2$s, %4$s, sum(n)::BIGINT, sum(total), min(low), max(high)
          FROM %1$s.rollups JOIN selected ON id = series_id WHERE %5$s GROUP BY 1, 2, 3
        """
            .formatted(
                schema,
                query.windowMillis() == 0 ? "0::BIGINT" : "ts // " + query.stepMillis(),
                query.percentiles() ? BUCKET : "0::INTEGER",
                query.percentiles() ? "bucket" : "0::INTEGER",
                "ts >= " + query.filter().fromMillis() + " AND ts < " + query.filter().toMillis());
    try (var statement = prepare(connection, cells);
        var rows = statement.executeQuery()) {
      while (rows.next()) {
        cancellation.check();
        builder.add(
            requireNonNull(labels.get(rows.getInt(1))),
            rows.getLong(2),
            new AggregateBuilder.Cell(
                rows.getInt(3),
                rows.getLong(4),
                rows.getDouble(5),
                rows.getDouble(6),
                rows.getDouble(7)));
      }
    }
  }

  private PreparedStatement prepare(Connection connection, String sql) throws SQLException {
    cancellation.check();
    var statement = connection.prepareStatement(selection + sql);
    cancellation.watch(statement);
    for (int i = 0; i < parameters.size(); i++) {
      statement.setString(i + 1, parameters.get(i));
    }
    return statement;
  }

  private Map<String, String> labelsOf(String metric, Map<?, ?> tags) {
    var labels = new HashMap<String, String>();
    tags.forEach((name, value) -> labels.put(String.valueOf(name), String.valueOf(value)));
    if (!query.groupBy().equals(AggregateQuery.EACH_SERIES)) {
      labels.put(AnalyticsContract.KEY_LABEL, metric);
      labels.keySet().retainAll(query.groupBy());
    }
    return labels;
  }
}
